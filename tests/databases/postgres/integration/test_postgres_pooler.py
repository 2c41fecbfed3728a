"""PostgreSQL behind a pooler, which gives each statement to any of its sessions."""

import json

from pgbouncer import PgBouncer
from serverkit import invoke, started
from shared_servers import on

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
