"""The engine sends what a ``Workload`` class or a trace has, exactly as the Python drivers do."""

import itertools
import json
import random
import time
from types import SimpleNamespace

import pytest
from processes import until
from serverkit import driver_for
from servers import SERVERS, MariaDB, MongoDB, PostgreSQL, Redis, RedisCluster
from shared_servers import TIKV, on

import ycsbpy
from ycsbpy import Operation, OpKind
from ycsbpy.errors import NotSupportedError
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.runner import look_ahead
from ycsbpy.testing.driver_contract import Session

pytestmark = pytest.mark.long
PATHS = ("native", "python")
SQL = (MariaDB, PostgreSQL)
KEYS = [b"", b"a b", b"'\"\\%s", "größe".encode(), *(b"key%d" % number for number in range(8))]
CONFIGURED = ["field0", "field1", "field2"]


@pytest.fixture(autouse=True)
def _trial_of_20(monkeypatch):
    """However busy the machine is, the trial has 20 operations."""
    monkeypatch.setattr(look_ahead, "_OPS_TO_CHECK_FOR_NATIVE_SUPPORT", 20)
    monkeypatch.setattr(look_ahead, "_INITIAL_QUEUE_FILL_TIMEOUT_S", 60)


class Drawing(ycsbpy.Workload):
    """Draws with a function of the number, and notes the numbers."""

    batches = True

    def __init__(self, table, operation):
        self.table, self.operation, self.numbers = table, operation, []

    def draw(self, phase, number):
        self.numbers.append(number)
        return self.operation(number)

    def draw_as(self, kind, phase, number):
        self.numbers.append(number)
        return self.operation(number, kind)


def insert(number, _kind=None):
    return Operation(number, OpKind.INSERT, b"key%d" % number, values={"field0": b"%d" % number})


def work(function, server, workload, **more):
    properties = {**server.properties, "table": workload.table, "recordcount": 1, "fieldcount": 3, **more}
    return function(workload=workload, database=server.database, properties={"allowerrors": "100%", **properties})


def write_trace(folder, lines):
    trace = folder / "trace.jsonl"
    trace.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return trace


def rows_of(server, table, keys, fields=None):
    if server.database == "tikv":
        server = SimpleNamespace(database="python", properties=server.properties)
    with Session(driver_for(server, table=table, fieldcount=3)) as session:
        return {key: session.read(table, key, fields).row for key in keys}


def create(server, table):
    """A table that can also hold the fields ``user`` and ``cart``."""
    work(ycsbpy.load, server, Drawing(table, insert))
    if isinstance(server, SQL):
        name = f"test.{table}" if isinstance(server, MariaDB) else table
        quoted = "`user`" if isinstance(server, MariaDB) else '"user"'
        server.sql(f"ALTER TABLE {name} ADD COLUMN {quoted} TEXT, ADD COLUMN cart TEXT")


def any_operations(server, *, batch):
    """A function that draws all kinds of operations on a few keys, with any choice and order of fields."""
    names, keys = [*CONFIGURED, "user", "cart"], list(KEYS)
    values = [b"", b"plain", "ü€".encode(), b"'\"\\,\r\n"]
    if not isinstance(server, SQL):
        values.append(b"\xff\x00\xfe")
    if not isinstance(server, (*SQL, MongoDB)):
        keys.append(b"\xff\x00")
    kinds = [OpKind.INSERT, *list(OpKind)[:6]]
    if batch or not getattr(server, "scans", True):
        kinds.remove(OpKind.SCAN)

    def operation(number, kind=None):
        chance = random.Random(number)
        kind, key = chance.choice(kinds) if kind is None else kind, chance.choice(keys)
        # Redis leaves a batch to Python if it updates one key with different lists of fields.
        chooser = random.Random(key) if batch and isinstance(server, Redis) and kind != OpKind.INSERT else chance
        written = chooser.choice([CONFIGURED, chooser.sample(names, chooser.randint(1, 5))])
        fields = chance.choice([None, chance.sample(names, chance.randint(1, 5))])
        new = {name: chance.choice(values) + b"%d" % number * chance.randint(0, 1) for name in written}
        return Operation(number, kind, key, fields=fields, values=new, scan_length=chance.randint(1, 4))

    return operation, keys, names


def compare_paths(server, table, batch):
    operation, keys, names = any_operations(server, batch=batch > 1)
    seen = []
    for engine in PATHS:
        name = table + engine
        create(server, name)
        workload = Drawing(name, operation)
        summary = work(ycsbpy.run, server, workload, operationcount=200, engine=engine, **{"batch.size": batch})
        assert (summary.engine, summary.errors, workload.numbers) == (engine, (), list(range(200)))
        rows = rows_of(server, name, keys, names)
        assert any(row and "cart" in row for row in rows.values())
        inner = {kind: series.count for kind, series in summary.inner.items()}
        is_one_call = "tikv.type" in server.properties  # Python cannot time the read inside a transaction
        seen.append((summary.by_kind, None if is_one_call else inner, rows))
    assert seen[0] == seen[1]


@on(*SERVERS, TIKV)
def test_both_paths_leave_the_same_table_and_counts(server, table):
    compare_paths(server, table, 1)


@on(*(kind for kind in SERVERS if kind is not RedisCluster), TIKV)
@pytest.mark.release
def test_both_paths_agree_on_batches(server, table):
    compare_paths(server, table, 3)


@pytest.mark.real
@pytest.mark.parametrize("batch", [1, 3])
@pytest.mark.release
def test_both_paths_agree_in_transactions(tikv_clusters, table, batch):
    with tikv_clusters.shared("txn") as cluster:
        properties = {"tikv.pd": cluster.pd_address, "tikv.type": "txn", "diagnosis": False}
        compare_paths(SimpleNamespace(database="tikv", properties=properties), table, batch)


@on(Redis, PostgreSQL, TIKV)
def test_a_replay_keeps_the_order_on_each_key_with_several_threads(server, table, tmp_path):
    """Each read finds its record only between an insert and a delete."""
    steps = ["insert", "read", "read", "delete", "read"] * 20 + ["insert"]
    lines = (
        {"kind": step, "key": f"key{key}", **({"values": {"field0": str(place)}} if step == "insert" else {})}
        for place, step in enumerate(steps)
        for key in range(3)
    )
    trace = write_trace(tmp_path, lines)
    work(ycsbpy.load, server, Drawing(table, insert))
    properties = {**server.properties, "table": table, "fieldcount": 3, "threadcount": 16, "native.threads": 2}
    summary = ycsbpy.replay(trace, database=server.database, properties=properties)
    assert (summary.engine, summary.client_load.threads) == ("native", 2)
    assert (summary.by_kind["READ"].ok, summary.by_kind["READ"].not_found) == (120, 60)
    assert "Popular keys" in [problem.title for problem in summary.problems]
    assert list(rows_of(server, table, [b"key0", b"key1", b"key2"]).values()) == [{"field0": b"100"}] * 3


@on(Redis)
def test_a_replay_keeps_the_times_of_its_trace(server, table, tmp_path):
    """At the average rate, three operations would be due within the time limit."""
    trace = write_trace(tmp_path, ({"at": at, "kind": "read", "key": "k"} for at in [0, *[100] * 1000]))
    properties = {**server.properties, "table": table, "maxexecutiontime": 0.3}
    summary = ycsbpy.replay(trace, database=server.database, properties=properties)
    assert (summary.engine, summary.accounting.done + summary.accounting.dropped) == ("native", 1)


@on(Redis)
def test_shards_send_their_own_operations(server, table):
    workload = Drawing(table, insert)
    summary = work(ycsbpy.run, server, workload, operationcount=10, shard="1/3", seed=1, threadcount=2)
    assert (summary.engine, summary.accounting.ok, workload.numbers) == ("native", 3, [1, 4, 7])
    stored = rows_of(server, table, [b"key%d" % number for number in range(10)])
    assert [key for key, row in stored.items() if row] == [b"key1", b"key4", b"key7"]


@pytest.mark.parametrize(
    ("odd_one", "batch", "engine", "first_in_python"), [(5, 1, "python", 5), (31, 1, "mixed", 31), (51, 2, "mixed", 25)]
)
@on(PostgreSQL)
def test_python_takes_over_where_only_its_driver_knows_the_outcome(
    server, table, odd_one, batch, engine, first_in_python
):
    reused = {}

    def operation(number, _kind=None):
        values = reused if batch == 1 else {}
        values["field0"] = b"\xff" if number == odd_one else b"%d" % number
        return Operation(number, OpKind.INSERT, b"key%d" % number, values=values)

    workload = Drawing(table, operation)
    summary = work(ycsbpy.load, server, workload, recordcount=60, **{"batch.size": batch})
    assert (summary.engine, summary.why_python) == (engine, f"operation {first_in_python} has a value that is no text")
    assert (summary.accounting.ok, summary.accounting.failed) == (60 // batch - 1, 1)
    assert ([error.error for error in summary.errors], workload.numbers) == (["not_text"], list(range(60)))
    assert rows_of(server, table, [b"key2", b"key59"]) == {b"key2": {"field0": b"2"}, b"key59": {"field0": b"59"}}


@on(Redis, TIKV)
def test_engine_native_refuses_an_operation_that_needs_python(server, table):
    def operation(number):
        return Operation(number, OpKind.INSERT, b"k", values={"field0": bytearray(1) if number == 25 else "text"})

    with pytest.raises(NotSupportedError, match="because operation 25 has a value of the type bytearray"):
        work(ycsbpy.run, server, Drawing(table, operation), operationcount=30, engine="native")
    summary = work(ycsbpy.run, server, Drawing(table, operation), operationcount=30)
    assert (summary.engine, summary.accounting.done) == ("mixed", 30)


@on(Redis)
def test_an_exception_in_draw_ends_the_run_after_the_operations_before_it(server, table):
    def operation(number):
        return insert(number) if number < 30 else 1 / 0

    with pytest.raises(ZeroDivisionError):
        work(ycsbpy.run, server, Drawing(table, operation), operationcount=50, threadcount=4, engine="native")
    assert all(rows_of(server, table, [b"key%d" % number for number in range(30)]).values())


@on(Redis)
def test_a_run_that_stops_early_counts_only_what_it_sent(server, table, monkeypatch):
    monkeypatch.setattr(look_ahead, "MAX_QUEUE_BYTES", 200_000)

    def operation(number):
        return Operation(number, OpKind.INSERT, b"key%d" % number, values={"field0": b"x" * 1000})

    workload = Drawing(table, operation)
    summary = work(ycsbpy.run, server, workload, operationcount=10**9, maxexecutiontime=0.1, engine="native")
    sent = summary.accounting.ok
    assert summary.accounting.not_started == 10**9 - sent
    assert len(server.cli("KEYS", f"{table}/*").split()) == sent
    assert sent <= len(workload.numbers) <= sent + 270  # the queue, and one more block


@pytest.mark.parametrize("target", [0, 1000])
@on(Redis)
def test_a_slow_draw_is_said_and_lengthens_no_service_time(server, table, target, monkeypatch):
    """A draw blocks until the only client has had the answers to 19 operations, and then for some more time.

    The reads are drawn after that wait. However busy the machine is, one client does them between its end and the end
    of the run. If their service times included the wait, they would not fit in there.
    """
    monkeypatch.setattr(look_ahead.OperationPregenerator, "prefill_queue", lambda _: None)
    wait_ended_ns = []

    def operation(number):
        if number == 20:
            assert until(lambda: server.cli("EXISTS", f"{table}/key19").strip() == "1")
            time.sleep(0.6)
            wait_ended_ns.append(time.monotonic_ns())
        return insert(number) if number < 20 else Operation(number, OpKind.READ, b"key0")

    summary = work(ycsbpy.run, server, Drawing(table, operation), operationcount=30, target=target, threadcount=1)
    assert 0 < summary.series["READ"].service.sum_ns <= time.monotonic_ns() - wait_ended_ns[0]
    [delayed] = [problem.text for problem in summary.problems if problem.kind == ProblemKind.DELAYED_BY_PYTHON]
    assert (summary.engine, summary.accounting.ok) == ("native", 30)
    assert ("response times include that wait" if target else "the throughput is not the database's") in delayed
    assert not target or summary.series["READ"].response.max_ns >= 500_000_000


@pytest.mark.parametrize(
    ("members", "reason"),
    [
        ({"completed": lambda *_: None}, "the workload needs each result (completed)"),
        ({"checks": True}, "the workload checks each response (check)"),
        ({"own_calls": lambda self, driver, phase: {}}, "the workload makes its own calls"),
        ({"kind_names": ("GET", "SET", "ADD")}, "the workload names only some kinds of operations (kind_names)"),
    ],
)
@on(Redis)
def test_a_workload_that_needs_each_result_stays_in_python(server, table, members, reason):
    summary = work(ycsbpy.run, server, type("Own", (Drawing,), members)(table, insert), operationcount=3)
    assert (summary.engine, summary.why_python, summary.accounting.ok) == ("python", reason, 3)


@on(Redis)
def test_a_warm_up_leaves_no_gap_among_numbered_inserts(server, table):
    class Appending(Drawing):
        appends_from = 1

        def key(self, number):
            return b"key%d" % number

        def with_inserts_from(self, number):
            return self

    numbers = itertools.count(1)
    workload = Appending(table, lambda _: insert(next(numbers)))
    summary = work(ycsbpy.run, server, workload, operationcount=5, warmuptime=0.05, threadcount=1)
    stored = len(server.cli("KEYS", f"{table}/*").split())
    assert summary.engine == "native"
    assert len(workload.numbers) - stored <= 1  # the client has drawn one when the warm-up ends


def counting(table, *, first_insert=0):
    """A workload that numbers its inserts in the order of the calls, and the keys that it has given out."""
    keys = []

    def operation(number, kind=None):
        if kind != OpKind.INSERT and number < first_insert:
            return Operation(number, OpKind.READ, b"absent")
        keys.append(b"key%d" % len(keys))
        return Operation(number, OpKind.INSERT, keys[-1], values={"field0": b"x"})

    return Drawing(table, operation), keys


@pytest.mark.parametrize(
    "limits",
    [
        {"warmuptime": 0.2, "operationcount": 50},
        {"warmuptime": 0.2, "operationcount": 50, "target": 200, "threadcount": 16},
        {"maxexecutiontime": 0.2, "operationcount": 10**9, "threadcount": 4},
        {"maxexecutiontime": 0.2, "operationcount": 10**9, "batch.size": 3},
    ],
    ids=["warm-up", "paced warm-up", "time limit", "batches"],
)
@on(Redis)
def test_a_time_limit_leaves_no_counted_insert_unsent(server, table, limits):
    workload, keys = counting(table)
    summary = work(ycsbpy.run, server, workload, **limits)
    assert sorted(server.cli("KEYS", f"{table}/*").split()) == sorted(f"{table}/{key.decode()}" for key in keys)
    assert summary.engine == ("native" if "warmuptime" in limits else "python")


@on(Redis)
def test_python_takes_over_at_a_late_counted_insert(server, table):
    workload, keys = counting(table, first_insert=30)
    summary = work(ycsbpy.run, server, workload, maxexecutiontime=600, operationcount=50)
    assert (summary.engine, summary.accounting.done) == ("mixed", 50)
    assert len(server.cli("KEYS", f"{table}/*").split()) == len(keys) == 20


@on(Redis)
def test_inserts_that_depend_only_on_their_number_stay_in_the_engine(server, table):
    summary = work(ycsbpy.run, server, Drawing(table, insert), maxexecutiontime=600, operationcount=50)
    assert (summary.engine, summary.accounting.ok) == ("native", 50)
