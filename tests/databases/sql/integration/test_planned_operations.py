"""Operations that read no values send the same and report the same in the native engine as in coroutines."""

import asyncio
import contextlib
import itertools
import os
import re
import runpy
import signal
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest
from generated_operations import OperationWriter
from scenariokit import load, run
from serverkit import invoke
from servers import MariaDB, PostgreSQL, eventually
from shared_servers import on
from slow_proxy import Proxy

import ycsbpy
from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.errors import NotSupportedError
from ycsbpy.scenario import sql_plans

ENGINES = ("native", "python")
SIZES = {"oltp": {"recordcount": 20, "tables": 2}, "tpcb": {"recordcount": 20}}
HOLES = {"oltp": "DELETE FROM oltp_rows WHERE id < 9", "tpcb": "DELETE FROM tpcb_accounts WHERE aid < 9"}
OLTP_TESTS = ("point_select", "update_index", "update_non_index", "delete", "read_only", "write_only", "read_write")
BUILTIN_CASES = [
    *(("oltp", {"test": test}) for test in OLTP_TESTS),
    ("oltp", {"test": "write_only", "skip_trx": True, "delete_inserts": 3}),
    ("oltp", {"test": "update_index", "index_updates": 2, "weight.point_select": 1, "weight.write_only": 1}),
    *(("tpcb", {"test": test}) for test in ("select_only", "simple_update", "tpcb_like")),
]
ADD = "UPDATE {} SET n = n + 1 WHERE id = $1"


@pytest.fixture(autouse=True)
def _without_tables_afterwards(server):
    yield
    for model in SIZES:
        invoke(server, f"drop --yes -P {model}")


def load_with_holes(server, model):
    load(server, model, seed=1, dropdata=True, **SIZES[model])
    server.sql(HOLES[model])


@pytest.fixture
def counters(server, table):
    """A table with the ids 1 to 4."""
    server.sql(f"CREATE TABLE {table} (id int PRIMARY KEY, n int, note varchar(20))")
    reset(server, table)
    yield table
    server.sql(f"DROP TABLE {table}")


def reset(server, table):
    server.sql(f"DELETE FROM {table}; INSERT INTO {table} (id, n) VALUES (1, 0), (2, 0), (3, 0), (4, 0)")


def scenario_of(function, *, stateless=True, **options):
    scenario = ycsbpy.Scenario("planned")
    scenario.operation(name="it", reads_values=False, **options)(function)
    scenario.traits(stateless=stateless)
    return scenario


def without_times(summary):
    all_calls = {}
    for name, calls in summary.calls.items():
        statements = {text: replace(counts, sum_ns=0, max_ns=0) for text, counts in calls.statements.items()}
        assert all(0 < counts.max_ns <= counts.sum_ns for counts in calls.statements.values())
        if not summary.errors:  # which have no service time
            assert sum(counts.sum_ns for counts in calls.statements.values()) <= summary.series[name].service.sum_ns
        assert bool(calls.paused_ns) == bool(calls.repeated_transactions)
        all_calls[name] = replace(calls, own_ns=0, own_in_transactions_ns=0, paused_ns=0, statements=statements)
    verdicts = [problem.text for problem in summary.problems if problem.exit_code or problem.kind == "rows_not_found"]
    return all_calls, summary.by_kind, summary.errors, verdicts, set(summary.series), summary.sql_scenario


def mysql_requests(data):
    """The prepared statements, and each execution with its statement. Their ids count up from the lowest one."""
    packets = []
    while data:
        end = 4 + int.from_bytes(data[:3], "little")
        packets += [data[4:end]] if data[3] == 0 else []
        data = data[end:]
    prepared = [packet[1:] for packet in packets if packet[0] == 0x16]
    ids = sorted({packet[1:5][::-1] for packet in packets if packet[0] == 0x17})
    statements = dict(zip(ids, prepared, strict=False))
    executed = [
        (statements[packet[1:5][::-1]], packet[5:]) if packet[0] == 0x17 else (packet[1:], b"")
        for packet in packets
        if packet[0] == 0x17
        or re.match(rb"\x03(BEGIN|COMMIT|ROLLBACK|SET TRANSACTION|UPDATE|INSERT|SELECT n )", packet)
    ]
    return prepared, executed


def postgres_requests(data):
    """A statement includes the types of its parameters."""
    statements, executed = {}, []
    while data:
        start = 1 if data[0] else 0  # the first messages have no type
        end = start + int.from_bytes(data[start : start + 4])
        kind, body, data = data[:start], data[start + 4 : end], data[end:]
        if kind == b"P":
            name, statements[name] = body.split(b"\0", 1)
        elif kind == b"B":
            _, name, values = body.split(b"\0", 2)
            executed.append((statements[name], values))
        elif kind == b"Q" and re.match(rb"BEGIN|COMMIT|ROLLBACK\0", body):
            executed.append((body, b""))
    return [statement for name, statement in statements.items() if name], executed


def run_and_listen(server, scenario, **properties):
    """The summary, and what was prepared and executed on the client's connections."""
    with Proxy(server.port) as proxy:
        summary = run(server, scenario, **properties, **server.properties_at(proxy.port))
    parse = mysql_requests if server.database == "mysql" else postgres_requests
    sent = [parse(bytes(data)) for data in proxy.requests.values() if re.search(rb"WHERE a?id = [?$\d]", data)]
    return summary, sent[-1][0], [statement for _, executed in sent for statement in executed]


def run_on_both_paths(server, scenario, prepare, *, first_engine="native", **properties):
    """Assert that both paths send and report the same, and return the first one's summary and statements."""
    summaries, results = [], []
    for engine in (first_engine, "python"):
        prepare()
        summary, _, executed = run_and_listen(server, scenario, engine=engine, seed=7, **properties)
        assert engine in (summary.engine, "auto")
        summaries.append(summary)
        results.append((executed, *without_times(summary)))
    for native, python in zip(*results, strict=True):
        assert native == python
    return summaries[0], [text.split(b"\0")[0].decode() for text, _ in results[0][0]]


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize(("model", "properties"), BUILTIN_CASES, ids=str)
def test_both_paths_send_and_report_the_same(server, model, properties):
    summary, executed = run_on_both_paths(
        server, model, lambda: load_with_holes(server, model), valueseed=0, operationcount=40, **properties
    )
    assert len(executed) == sum(each.count for calls in summary.calls.values() for each in calls.statements.values())
    assert summary.accounting.done == 40
    assert summary.accounting.failed or any(calls.events["missing rows"] for calls in summary.calls.values())


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize("transaction", [False, True, "serializable"])
@pytest.mark.parametrize("prepare", ["auto", "never"])
def test_any_combination_of_results_chooses_the_same_statements(server, counters, transaction, prepare):
    async def it(db, draw):
        first = await db.sql(f"SELECT n FROM {counters} WHERE id = $1", draw.between(1, 8))
        note = draw.choice([None, "it's é"])
        second = await db.sql(f"UPDATE {counters} SET n = n + 1, note = $2 WHERE id = $1", draw.between(1, 8), note)
        db.count("all", 2)
        if not first and not second.changed:
            db.count("neither")
            await db.sql(ADD.format(counters), draw.choice([1, 2**40]))
            assert draw.between(0, 1), "unlucky"
        if second or first.changed:
            db.count("impossible")

    setting = {} if prepare == "auto" else {f"{server.database}.prepare": prepare}
    scenario = scenario_of(it, transaction=transaction)
    summary, _ = run_on_both_paths(server, scenario, lambda: reset(server, counters), operationcount=60, **setting)
    assert summary.calls["it"].events.keys() == {"all", "neither"}
    assert 0 < summary.accounting.failed < summary.calls["it"].events["neither"]


def compare_generated_operation(server, counters, folder, seed):
    writer, path = OperationWriter(seed, counters), folder / f"generated_{seed}.py"
    path.write_text(writer.source)
    scenario = scenario_of(runpy.run_path(str(path))["it"], transaction=seed % 2 == 0)
    settings = {"mysql.prepare": "never"} if server.database == "mysql" else {}  # some statements may never be executed
    settings["first_engine"] = "auto" if writer.needs_python else "native"
    # No statement depends on the values in the rows, so the table needs no reset.
    run_on_both_paths(server, scenario, lambda: None, operationcount=30, **settings)


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("first_seed", [0, 4])
def test_generated_operations_send_and_report_the_same(server, counters, tmp_path, first_seed):
    for seed in range(first_seed, first_seed + 4):
        compare_generated_operation(server, counters, tmp_path, seed)


@on(MariaDB, PostgreSQL)
@pytest.mark.release
@pytest.mark.parametrize("first_seed", range(100, 400, 20))
def test_many_generated_operations_send_and_report_the_same(server, counters, tmp_path, first_seed):
    for seed in range(first_seed, first_seed + 20):
        compare_generated_operation(server, counters, tmp_path, seed)


@on(PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize(("lookups", "engine"), [(2, "native"), (10, "mixed")])
def test_python_takes_over_if_operations_test_more_than_one_empty_result(server, counters, lookups, engine):
    async def it(db, draw):
        for _ in range(lookups):
            if not await db.sql(f"SELECT n FROM {counters} WHERE id = $1", draw.between(1, 8)):
                db.count("missing")

    summary, _ = run_on_both_paths(server, scenario_of(it), lambda: None, first_engine="auto", operationcount=80)
    assert (summary.engine, summary.accounting.ok) == (engine, 80)


@on(MariaDB)
@pytest.mark.sanitized
def test_a_rollback_that_leaves_rows_makes_the_outcome_unknown(server, counters):
    server.sql(f"ALTER TABLE {counters} ENGINE = MyISAM")

    async def it(db, draw):
        await db.sql(ADD.format(counters), 1 if draw.number < 2 else 9)
        await db.sql(f"INSERT INTO {counters} (id) VALUES ($1)", 2)

    scenario = scenario_of(it, transaction=True)
    summary, _ = run_on_both_paths(server, scenario, lambda: reset(server, counters), operationcount=3)
    ended, total = summary.accounting, server.sql(f"SELECT SUM(n) FROM {counters}")
    assert (ended.unknown, ended.failed, total) == (2, 1, "2")


@on(PostgreSQL)
@pytest.mark.sanitized
def test_python_plans_both_outcomes_ahead_if_rows_are_often_missing(server, counters, monkeypatch):
    monkeypatch.setattr("ycsbpy.runner.look_ahead.MAX_QUEUE_BYTES", 1)
    monkeypatch.setattr("ycsbpy.runner.look_ahead._OPS_TO_CHECK_FOR_NATIVE_SUPPORT", 1)

    async def it(db, draw):
        query = f"SELECT n FROM {counters} WHERE id = $1"
        if not await db.sql(query, draw.between(1, 8)) and not await db.sql(query, draw.between(1, 5)):
            db.count("twice")

    run_on_both_paths(server, scenario_of(it), lambda: None, operationcount=3000)


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize("transaction", [False, True])
def test_an_error_rolls_back_or_leaves_the_outcome_unknown(server, counters, transaction):
    async def it(db, draw):
        await db.sql(ADD.format(counters), 1)
        db.count("added")
        await db.sql(f"INSERT INTO {counters} (id) VALUES ($1)", 2)

    scenario = scenario_of(it, transaction=transaction)
    summary, executed = run_on_both_paths(server, scenario, lambda: reset(server, counters), operationcount=3)
    expected = (3, 0, 3, "0") if transaction else (0, 3, 0, "3")
    ended, total = summary.accounting, server.sql(f"SELECT SUM(n) FROM {counters}")
    assert (ended.failed, ended.unknown, executed.count("ROLLBACK"), total) == expected


@on(PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize("retries", [1, 2])
@pytest.mark.parametrize(("transaction", "timing"), [(False, "IMMEDIATE"), (True, "IMMEDIATE"), (True, "DEFERRED")])
def test_a_conflict_in_a_statement_or_in_the_commit_is_retried(server, counters, transaction, timing, retries):
    body = f"BEGIN IF nextval('{counters}_s') % 3 > 0 THEN RAISE serialization_failure; END IF; RETURN NEW; END"
    server.sql(
        f"CREATE SEQUENCE {counters}_s OWNED BY {counters}.n;"
        f"CREATE FUNCTION {counters}() RETURNS trigger LANGUAGE plpgsql AS $$ {body} $$;"
        f"CREATE CONSTRAINT TRIGGER conflict AFTER UPDATE ON {counters} INITIALLY {timing} FOR EACH ROW "
        f"WHEN (NEW.id = 2) EXECUTE FUNCTION {counters}()"
    )

    async def it(db, draw):
        for row in (1, 9, 2):
            if not (await db.sql(ADD.format(counters), row)).changed:
                db.count("missing")

    def prepare():
        server.sql(f"ALTER SEQUENCE {counters}_s RESTART")

    scenario = scenario_of(it, transaction=transaction)
    summary, _ = run_on_both_paths(server, scenario, prepare, operationcount=4, **{"txn.retries": retries})
    server.sql(f"DROP FUNCTION {counters} CASCADE")
    calls = summary.calls["it"]
    assert (summary.accounting.ok, calls.repeated_transactions) == {1: (2, 2), 2: (4, 8)}[retries]
    assert calls.events == {"missing": 4}


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize("engine", ENGINES)
def test_real_deadlocks_are_retried_and_each_transaction_counts_once(server, counters, engine):
    pause = "SELECT SLEEP(0.01)" if server.database == "mysql" else "SELECT pg_sleep(0.01)"

    async def it(db, draw):
        first = draw.between(1, 2)
        await db.sql(ADD.format(counters), first)
        db.count("begun")
        await db.sql(pause)
        await db.sql(ADD.format(counters), 3 - first)

    settings = {"txn.retries": 1000, "native.threads": 1}
    settings |= {"pg.options": "-c deadlock_timeout=10"} if server.database == "pg" else {}
    scenario = scenario_of(it, transaction=True)
    summary = run(server, scenario, engine=engine, seed=1, threadcount=3, operationcount=24, **settings)
    calls = summary.calls["it"]
    sent = {text: counts.count for text, counts in calls.statements.items()}
    assert (summary.accounting.ok, calls.transactions, calls.events["begun"], calls.rows_changed) == (24, 24, 24, 48)
    assert server.sql(f"SELECT SUM(n) FROM {counters}") == "48"
    assert sent["BEGIN"] - sent["COMMIT"] == sent["ROLLBACK"] == calls.repeated_transactions > 0


@on(PostgreSQL)
@pytest.mark.sanitized
def test_a_retried_statement_stays_on_its_connection(server, counters):
    body = "BEGIN IF random() < 0.5 THEN RAISE serialization_failure; END IF; RETURN NEW; END"
    server.sql(
        f"CREATE SEQUENCE {counters}_s START 5 OWNED BY {counters}.n;"
        f"CREATE FUNCTION {counters}() RETURNS trigger LANGUAGE plpgsql AS $$ {body} $$;"
        f"CREATE TRIGGER conflict BEFORE INSERT ON {counters} FOR EACH ROW EXECUTE FUNCTION {counters}()"
    )

    async def it(db, draw):
        await db.sql(f"SELECT nextval('{counters}_s')")
        await db.sql(f"INSERT INTO {counters} (id) VALUES (lastval())")

    settings = {"txn.retries": 1000, "native.threads": 1}
    summary = run(server, scenario_of(it), engine="native", threadcount=4, operationcount=60, **settings)
    server.sql(f"DROP FUNCTION {counters} CASCADE")
    assert summary.accounting.ok == 60


@on(MariaDB, PostgreSQL)
@pytest.mark.long
def test_each_statement_has_its_own_timeout(server, counters):
    pause = "SELECT SLEEP($1 / 10)" if server.database == "mysql" else "SELECT pg_sleep($1 / 10.0)"

    async def it(db, draw):
        await db.sql(ADD.format(counters), 1)
        for tenths in (4, 4, 4, 300):
            await db.sql(pause, tenths)

    scenario = scenario_of(it, transaction=True)
    summary, _ = run_on_both_paths(server, scenario, lambda: None, **{f"{server.database}.timeout": 1})
    assert [(error.outcome, error.error) for error in summary.errors] == [("FAILED", "timeout")]
    assert (summary.calls["it"].calls, server.sql(f"SELECT SUM(n) FROM {counters}")) == (5, "0")


@on(PostgreSQL)
@pytest.mark.sanitized
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    ("lost", "expected"), [(b"BEGIN", (1, 0, 2)), (b"UPDATE 1", (1, 0, 2)), (b"COMMIT", (0, 1, 3))]
)
def test_only_a_lost_commit_is_unknown(server, counters, engine, lost, expected):
    async def it(db, draw, listen):
        await db.sql(ADD.format(counters), 1)

    scenario = ycsbpy.Scenario("planned")
    with Proxy(server.port) as proxy:

        @scenario.before_run
        async def listen(db):
            proxy.replace_reply(containing=b"C\0\0\0%c%s\0" % (len(lost) + 5, lost), by=b"\x01\0\0\x09garbage")

        scenario.operation(transaction=True, reads_values=False)(it)
        scenario.traits(stateless=True)
        summary = run(server, scenario, engine=engine, operationcount=3, **server.properties_at(proxy.port))
    total = int(server.sql(f"SELECT SUM(n) FROM {counters}"))
    assert (summary.accounting.failed, summary.accounting.unknown, total) == expected
    assert (summary.calls["it"].calls, summary.calls["it"].rows_changed) == (3, 2)


@pytest.mark.long
@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("engine", ENGINES)
def test_a_killed_server_has_each_acknowledged_transaction_and_no_failed_one(server, engine):
    def payments():
        return int(own.sql("SELECT COUNT(*) FROM tpcb_history"))

    with type(server)() as own, ThreadPoolExecutor(1) as background:
        load(own, "tpcb", recordcount=100)
        settings = {"threadcount": 4, "operationcount": 3000, "giveupafter": 60}
        running = background.submit(run, own, "tpcb", engine=engine, target=1000, **settings)
        assert eventually(lambda: payments() > 100)
        with own.killed():
            pass
        summary, total = running.result(), payments()
        invoke(own, "verify data -P tpcb")
    ended = summary.accounting
    assert ended.done == 3000
    assert 0 < ended.failed + ended.unknown < 1000
    assert ended.unknown <= 4
    assert ended.ok <= total <= ended.ok + ended.unknown
    assert summary.calls["pay"].rows_changed == 4 * ended.ok


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
def test_a_rejected_statement_is_the_same_programming_error(server):
    load_with_holes(server, "oltp")
    server.sql("ALTER TABLE oltp_rows DROP COLUMN c; ALTER TABLE oltp_rows2 DROP COLUMN c")
    # With two tables, the statement that failed most often would depend on when the run stops.
    native, python = (invoke(server, "run -P oltp_point_select", 1, engine=each, seed=1, tables=1) for each in ENGINES)
    assert "oltp.py:" in native.stderr
    assert native.stderr == python.stderr


@on(MariaDB, PostgreSQL)
@pytest.mark.sanitized
def test_a_lost_response_is_unknown_and_the_client_reconnects(server):
    load_with_holes(server, "oltp")
    server.sql("UPDATE oltp_rows2 SET c = 'to be lost'")
    for engine in ENGINES:
        with Proxy(server.port) as proxy:
            proxy.replace_reply(containing=b"to be lost", by=b"\x01\0\0\x09garbage")
            place = server.properties_at(proxy.port)
            summary = run(server, "oltp_point_select", engine=engine, seed=1, operationcount=20, **place)
        statements = summary.calls["point_select"].statements.values()
        assert (summary.accounting.ok, summary.accounting.unknown) == (19, 1)
        assert (sum(each.count for each in statements), sum(each.failed for each in statements)) == (20, 1)


@on(MariaDB, PostgreSQL)
def test_the_engine_prepares_the_statements_of_all_tables_first(server):
    load_with_holes(server, "oltp")
    _, prepared, executed = run_and_listen(server, "oltp_update_non_index", engine="native")
    assert (len(prepared), len(executed)) == (2, 1)


@on(MariaDB, PostgreSQL)
def test_the_counts_of_threads_add_up_to_what_the_server_did(server):
    load(server, "oltp", recordcount=200, dropdata=True)
    before = int(server.sql("SELECT SUM(k) FROM oltp_rows"))
    summary = run(server, "oltp_update_index", operationcount=300, threadcount=6, **{"native.threads": 3})
    [counts] = summary.calls["update_index"].statements.values()
    assert counts.count == summary.accounting.ok == int(server.sql("SELECT SUM(k) FROM oltp_rows")) - before == 300


@on(PostgreSQL)
def test_a_copy_of_a_builtin_scenario_runs_in_the_engine(server, tmp_path):
    load_with_holes(server, "oltp")
    copy = tmp_path / "oltp.py"
    copy.write_text(builtin_scenario_paths()["oltp"].read_text())
    assert run(server, copy).engine == "native"
    assert run(server, copy, test="insert").engine == run(server, copy, test="select_random_points").engine == "python"


async def with_float(db, draw):
    await db.sql("SELECT $1 + 1", 0.5)


async def with_client(db, draw):
    await db.sql("SELECT $1 + 1", db.client)


async def with_row_count(db, draw):
    assert len(await db.sql("SELECT 1 UNION SELECT 2")) == 2


async def with_changed_count(db, draw):
    assert (await db.sql("SELECT 1")).changed == 0


async def with_sleep(db, draw):
    await db.sql("SELECT 1")
    await asyncio.sleep(0)


async def with_gather(db, draw):
    await asyncio.gather(db.sql("SELECT 1"), db.sql("SELECT 2"))


async def with_finally(db, draw):
    try:
        await db.sql("SELECT 1")
    finally:
        await db.sql("SELECT 2")


async def with_match(db, draw):
    match await db.sql("SELECT 1 WHERE 1 = 0"):
        case []:
            await db.sql("SELECT 2")


async def with_try_in_a_branch_that_no_trial_reaches(db, draw):
    if not await db.sql("SELECT 1 WHERE 1 = 0") and draw.number == 10**9:
        with contextlib.suppress(Exception):
            await db.sql("SELECT 2")


async def with_try_around_a_helper(db, draw):
    while True:
        with contextlib.suppress(BaseException):
            return await with_nothing_special(db, draw)


async def with_float_after_two_empty_results(db, draw):
    if not await db.sql("SELECT 1 WHERE 1 = 0") and not await db.sql("SELECT 2 WHERE 1 = 0"):
        await with_float(db, draw)


async def with_own_begin(db, draw):
    await db.sql("BEGIN")
    await db.sql("COMMIT")


async def with_inner_transaction(db, draw):
    await db.transaction(with_own_state, draw)


async def with_own_state(db, draw, numbers=itertools.count()):  # noqa: B008
    await db.sql("SELECT $1 + 1", next(numbers))


async def with_float_after_no_row(db, draw):
    if not await db.sql("SELECT 1 WHERE 1 = 0"):
        await with_float(db, draw)


async def with_loop_until_no_row(db, draw):
    while await db.sql("SELECT 1 WHERE 1 = 0"):
        pass


async def with_nothing_special(db, draw):
    await db.sql("SELECT 1")


NEED_PYTHON = [
    *(
        (each, {})
        for name, each in [*globals().items()]
        if name.startswith("with_") and each is not with_nothing_special
    ),
    (with_nothing_special, {"expect": ["duplicate_key"]}),
    (with_nothing_special, {"stateless": False}),
]


@on(PostgreSQL)
@pytest.mark.parametrize(("function", "options"), NEED_PYTHON)
def test_an_operation_that_needs_more_stays_in_python(server, function, options):
    summary = run(server, scenario_of(function, **options), operationcount=3)
    assert (summary.engine, summary.accounting.ok) == ("python", 3)
    assert "its own calls" not in summary.why_python
    with pytest.raises(NotSupportedError, match="engine=native"):
        run(server, scenario_of(function, **options), engine="native")


@on(PostgreSQL)
def test_python_takes_over_at_the_first_operation_that_needs_it(server, counters):
    async def it(db, draw):
        await db.sql(ADD.format(counters), 1.0 if draw.number == 1500 else 1)

    summary = run(server, scenario_of(it, transaction=True), operationcount=1600)
    calls = summary.calls["it"]
    assert (summary.engine, server.sql(f"SELECT SUM(n) FROM {counters}")) == ("mixed", "1600")
    assert summary.accounting.ok == calls.transactions == calls.statements["COMMIT"].count == 1600


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize(("first", "engine"), [(0, "python"), (1500, "mixed")])
def test_an_operation_that_uses_the_time_is_not_planned(server, counters, first, engine):
    times = {}

    async def it(db, draw):
        await db.sql(ADD.format(counters), 1)
        if draw.number >= first:
            times.setdefault(draw.number, []).append(draw.seconds)

    summary = run(server, scenario_of(it), operationcount=first + 3, target=10_000)
    assert (summary.engine, summary.accounting.ok) == (engine, first + 3)
    assert "uses draw.seconds" in summary.why_python
    assert [(number, time) for number, each in sorted(times.items()) for time in each] == [
        (number, number / 10_000) for number in range(first, first + 3)
    ]


@on(PostgreSQL)
def test_the_time_is_right_after_an_empty_result(server):
    times = []

    async def it(db, draw):
        if not await db.sql("SELECT 1 WHERE 1 = 0"):
            times.append(draw.seconds)

    assert run(server, scenario_of(it), operationcount=3, target=1000).engine == "python"
    assert times == [0, 0.001, 0.002]


@on(PostgreSQL)
def test_a_rare_branch_that_needs_python_is_a_script_error_and_rolled_back(server, counters):
    async def it(db, draw):
        await db.sql(ADD.format(counters), 1)
        if not await db.sql("SELECT 1 WHERE 1 = 0") and draw.number >= 310:
            await with_float(db, draw)

    summary = run(server, scenario_of(it, transaction=True), operationcount=315)
    [error] = summary.errors
    assert (summary.engine, error.count, server.sql(f"SELECT SUM(n) FROM {counters}")) == ("mixed", 1, "314")
    assert "engine=python" in error.example


@on(PostgreSQL)
def test_a_long_operation_is_tried_only_a_few_times(server):
    numbers = []

    async def it(db, draw):
        numbers.append(draw.number)
        for row in range(2000):
            await db.sql("SELECT $1 + 1", row)

    assert run(server, scenario_of(it, transaction=True)).engine == "native"
    assert len(numbers) < 20


@on(PostgreSQL)
def test_ctrl_c_ends_the_trial_of_an_operation(server, monkeypatch):
    cancellations, original = [], sql_plans._Trial

    def interrupted_trial(operation, is_cancelled):
        os.kill(os.getpid(), signal.SIGINT)
        cancellations.append(is_cancelled.wait(60))
        return original(operation, is_cancelled)

    monkeypatch.setattr(sql_plans, "_Trial", interrupted_trial)
    summary = run(server, scenario_of(with_nothing_special))
    assert (summary.stopped_by, summary.accounting.done) == ("interrupt", 0)
    assert eventually(lambda: cancellations == [True])


async def unpacks(db, draw):
    [(_,)] = await db.sql("SELECT 1")


async def indexes(db, draw):
    db.count("sum", (await db.sql("SELECT 1"))[0][0])


async def compares(db, draw):
    assert await db.sql("SELECT 1") != [(1,)]


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("function", [unpacks, indexes, compares])
def test_reading_a_value_is_a_script_error_with_its_line(server, function):
    [error] = run(server, scenario_of(function)).errors
    assert error.example.startswith(f"test_planned_operations.py:{function.__code__.co_firstlineno + 1}: ")
    assert "reads_values=False" in error.example
