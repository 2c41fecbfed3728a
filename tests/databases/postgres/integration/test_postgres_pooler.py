"""PostgreSQL behind a pooler, which gives each statement to any of its sessions."""

import json

import pytest
from pgbouncer import PgBouncer, SessionPgBouncer
from serverkit import invoke, started
from shared_servers import on

import ycsbpy

pytestmark = on(PgBouncer)


def contents(server, table):
    return server.sql(f"SELECT count(*), md5(string_agg(t::text, '' ORDER BY ycsb_key)) FROM {table} t")


def run_in_own_process(server, table, **properties):
    """Processes could give the same names to their statements."""
    with started(server, "run -P workloada --threads 8", table=table, operationcount=300, **properties) as run:
        output, _ = run.communicate()
    return run.returncode, output


def test_a_run_never_reaches_the_table_of_an_earlier_one(server, table):
    first, second = f"{table}a", f"{table}b"
    for name in (first, second):
        invoke(server, "load", table=name, recordcount=20)
    for name, other in ((first, second), (second, first)):
        before = contents(server, name), contents(server, other)
        code, output = run_in_own_process(server, name)
        assert code == 0, output
        assert contents(server, name) != before[0]
        assert contents(server, other) == before[1]
    assert server.sql("SELECT count(*) FROM pg_prepared_statements") == "0"


def test_all_commands_work_and_the_result_says_how(server, table, tmp_path):
    invoke(server, "load --threads 8 -p batch.size=5 -p dataintegrity=true", table=table, recordcount=50)
    run = invoke(server, f"run -P workloade --threads 8 --json {tmp_path}/r.json", table=table, operationcount=50)
    assert "through a pooler, so statements are not prepared" in run.stderr
    assert json.loads((tmp_path / "r.json").read_text())["driver"]["statements"] == "sent with each call"
    invoke(server, "verify data", table=table)
    invoke(server, "load -P closedeconomy -p dropdata=true", table=table, recordcount=4)
    invoke(server, "run -P closedeconomy --threads 8", table=table, operationcount=100)
    invoke(server, "verify economy -P closedeconomy", table=table)
    invoke(server, "drop --yes", table=table)


def test_statements_that_the_user_wants_prepared_reach_no_other_table(server, table):
    """This pooler cannot pass them on, so many fail."""
    first, second = f"{table}a", f"{table}b"
    for name in (first, second):
        invoke(server, "load", table=name, recordcount=20)
    try:
        run_in_own_process(server, first, **{"pg.prepare": "always"})
        before = contents(server, first)
        _, output = run_in_own_process(server, second, **{"pg.prepare": "always"})
        assert "through a pooler, with prepared statements" in output
        assert contents(server, first) == before
    finally:
        with server.killed():  # its sessions forget the statements
            pass


def scenario_with(statement, hook):
    """A scenario that sends ``statement`` in a hook or, if that is ``operation``, in a transaction."""
    scenario = ycsbpy.Scenario("pooled", recordcount=2, tables=["pooled"])

    @scenario.schema
    async def create(db):
        await db.sql("CREATE TABLE pooled (n int)")

    @scenario.load
    async def fill(db, draw):
        await db.sql("INSERT INTO pooled VALUES (1)")

    @scenario.operation(transaction=True)
    async def work(db, draw):
        await db.sql(statement if hook == "operation" else "SELECT 1")

    async def configure(db):
        await db.sql(statement)

    if hook != "operation":
        getattr(scenario, hook)(configure)
    return scenario


def load_and_run(server, scenario):
    arguments = {"database": "pg", "properties": server.properties}
    try:
        loaded = ycsbpy.load(scenario, **arguments)
        if any(problem.exit_code for problem in loaded.problems):
            return loaded
        return ycsbpy.run(scenario, operationcount=4, **arguments)
    finally:
        ycsbpy.drop(scenario, **arguments)


def lock_timeouts(server):
    return {server.sql("SHOW lock_timeout") for _ in range(4)}


def test_a_setting_of_on_connect_is_refused_before_the_first_write(server, tmp_path):
    (tmp_path / "pooled.py").write_text(
        "import ycsbpy\npooled = ycsbpy.Scenario('pooled')\n"
        "@pooled.on_connect\nasync def configure(db): await db.sql('SET lock_timeout = 77')\n"
        "@pooled.operation\nasync def work(db, draw): await db.sql('SELECT 1')\n"
    )
    assert "write SET LOCAL" in invoke(server, f"run -P {tmp_path}/pooled.py", 2, operationcount=4).stderr
    with pytest.raises(ycsbpy.YcsbpyError, match="write SET LOCAL"):
        ycsbpy.load(scenario_with("SET lock_timeout = 77", "on_connect"), database="pg", properties=server.properties)
    assert server.sql("SELECT count(*) FROM pg_tables WHERE tablename = 'pooled'") == "0"
    assert lock_timeouts(server) == {"0"}


@pytest.mark.parametrize("hook", ["before_run", "after_load", "operation"])
@pytest.mark.parametrize("statement", ["SET lock_timeout = 77", "SELECT 1, set_config('lock_timeout', '77', false)"])
@pytest.mark.each_value_once
def test_no_setting_reaches_other_applications(server, hook, statement):
    try:
        said = str(load_and_run(server, scenario_with(statement, hook)).problems)
    except ycsbpy.YcsbpyError as error:
        said = str(error)
    assert "pooler" in said
    assert lock_timeouts(server) == {"0"}


@pytest.mark.parametrize(
    ("statement", "hook"),
    [
        ("SELECT pg_advisory_lock(7)", "operation"),
        ("LISTEN jobs", "on_connect"),
        ("SELECT 1; SELECT pg_advisory_lock(7)", "after_load"),
    ],
)
def test_no_lock_or_listener_stays_in_a_shared_session(server, statement, hook):
    try:
        said = str(load_and_run(server, scenario_with(statement, hook)).problems)
    except ycsbpy.YcsbpyError as error:
        said = str(error)
    assert "pooler" in said
    assert server.sql("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'") == "0"
    assert not any(server.sql("SELECT pg_listening_channels()") for _ in range(4))


@pytest.mark.parametrize(
    ("statement", "hook"),
    [
        ("SELECT 1", "on_connect"),
        ("SELECT pg_advisory_xact_lock(7)", "operation"),
        ("SET LOCAL lock_timeout = 77", "operation"),
        ("SELECT pg_catalog.set_config('lock_timeout', (70 + 7)::text, true)", "operation"),
        ("CREATE TEMPORARY TABLE scratch (a int, b int, c int, d int) ON COMMIT DROP", "operation"),
    ],
)
def test_what_ends_with_its_transaction_is_allowed(server, statement, hook):
    assert load_and_run(server, scenario_with(statement, hook)).accounting.ok == 4


def test_a_pooler_in_session_mode_takes_settings(server):
    with SessionPgBouncer() as other:
        assert load_and_run(other, scenario_with("SET lock_timeout = 77", "on_connect")).accounting.ok == 4
        assert lock_timeouts(other) == {"0"}
