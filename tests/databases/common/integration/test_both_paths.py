"""The native engine and the Python drivers do the same work, and count it in the same way."""

from base64 import b64encode

import pytest
from mysql_family import MySQL
from serverkit import invoke, session_on
from servers import SERVERS, MariaDB, Redis, RedisCluster
from shared_servers import on
from slow_proxy import Proxy
from tidb_cluster import with_tidb

import ycsbpy
from ycsbpy.ops import Outcome

pytestmark = pytest.mark.long
KINDS = with_tidb((*SERVERS, MySQL))
on_each = on(*KINDS)
without_redis_cluster = on(*(kind for kind in KINDS if kind is not RedisCluster))
"""The engine leaves a batch for several nodes to Python. A proxy is of no use, because the nodes name each other."""
PATHS = ("native", "python")
RECORDS = 60
SHAPE = {"recordcount": RECORDS, "fieldcount": 3, "fieldlength": 20, "insertorder": "ordered"}
MIX = {f"{kind}proportion": 1 for kind in ("read", "update", "insert", "readmodifywrite", "delete")}


def on_each_with(name, **cases):
    """Run a test on each kind of server with each of these settings, but without batches on Redis Cluster."""
    pairs = [
        pytest.param(kind, settings, id=f"{kind.name}-{case}")
        for kind in KINDS
        for case, settings in cases.items()
        if kind is not RedisCluster or "batch.size" not in settings
    ]
    return pytest.mark.parametrize(("server", name), pairs, indirect=["server"])


def work(function, server, table, engine, **properties):
    properties = {**server.properties, **SHAPE, "seed": 7, "valueseed": 0, **properties}
    properties |= {"table": table, "engine": engine, "allowerrors": "100%"}
    summary = function("workloada", database=server.database, properties=properties)
    assert summary.engine == engine
    return summary


def contents(server, table, count):
    with session_on(server, table, **SHAPE) as session:
        return {number: session.read(table, b"user%d" % number)[:2] for number in range(count)}


def remove(server, table, numbers):
    with session_on(server, table, **SHAPE) as session:
        for number in numbers:
            assert session.delete(table, b"user%d" % number).outcome is Outcome.OK


@on_each_with(
    "settings",
    single={"absentreadfraction": 0.3},
    other_fields={"readallfields": False, "writeallfields": True, "fieldlengthdistribution": "uniform"},
    batches={"batch.size": 7, "readallfields": False},
    blind_batches={"batch.size": 7, "blindupdates": True},
)
@pytest.mark.sanitized
@pytest.mark.each_value_once
def test_one_seed_gives_the_same_outcomes_and_the_same_table(server, table, settings):
    scans = {"scanproportion": 1, "maxscanlength": 5} if server.scans and "batch.size" not in settings else {}
    outcomes, tables = [], []
    for engine in PATHS:
        name = table + engine
        work(ycsbpy.load, server, name, engine, threadcount=4, **settings)
        remove(server, name, range(20, 40, 2))
        summary = work(
            ycsbpy.run, server, name, engine, operationcount=210, allowmisses="100%", **MIX, **scans, **settings
        )
        assert not summary.errors
        assert summary.accounting.not_found > 0
        inner = {kind: series.count for kind, series in summary.inner.items()}
        outcomes.append((summary.by_kind, inner, summary.scanned_rows, summary.read_bytes))
        tables.append(contents(server, name, 3 * RECORDS))
    assert outcomes[0] == outcomes[1]
    assert tables[0] == tables[1]


@pytest.mark.parametrize("engine", PATHS)
@on_each_with("batch", single={}, batches={"batch.size": 4})
@pytest.mark.in_ci_with(server=SERVERS, engine=["native"])  # in Python, one check serves all drivers
@pytest.mark.each_value_once
def test_wrong_and_missing_records_are_found(server, table, engine, batch):
    work(ycsbpy.load, server, table, engine, dataintegrity=True, **batch)
    remove(server, table, [30])
    with session_on(server, table, **SHAPE) as session:
        assert session.update(table, b"user10", {"field2": b"x" * 20}).outcome is Outcome.OK
    reads = {"readproportion": 1, "updateproportion": 0, "requestdistribution": "sequential", "operationcount": RECORDS}
    summary = work(ycsbpy.run, server, table, engine, dataintegrity=True, **reads, **batch)
    assert summary.integrity_violations == summary.accounting.failed == 1
    assert summary.integrity_missing == summary.accounting.not_found == 1
    assert summary.integrity_example.startswith("user10: field field2 is ")


@pytest.mark.parametrize("engine", PATHS)
@without_redis_cluster
def test_a_batch_of_deletes_that_misses_one_record_is_no_success(server, table, engine):
    work(ycsbpy.load, server, table, "python")
    remove(server, table, [2])
    deletes = {"readproportion": 0, "updateproportion": 0, "deleteproportion": 1, "batch.size": 4}
    ended = work(ycsbpy.run, server, table, engine, operationcount=8, allowmisses="100%", **deletes).accounting
    assert (ended.not_found, ended.ok) == (1, 1)


@pytest.fixture
def proxied(server):
    """A proxy, and the properties that lead through it."""
    with Proxy(server.port) as proxy:
        yield proxy, server.properties_at(proxy.port)


@pytest.mark.parametrize("engine", PATHS)
@without_redis_cluster
@pytest.mark.each_value_once
def test_latencies_include_the_delay_of_a_proxy_and_the_wait_for_a_client(server, table, engine, proxied):
    proxy, through = proxied
    work(ycsbpy.load, server, table, engine)
    proxy.delay_s = 0.01
    reads = {"readproportion": 1, "updateproportion": 0, "operationcount": 20, "target": 1000}
    series = work(ycsbpy.run, server, table, engine, **reads, **through).series["READ"]
    assert series.service.min_ns >= 10_000_000
    assert series.response.max_ns >= 20 * 10_000_000 - 19 * 1_000_000


@without_redis_cluster
@pytest.mark.sanitized
def test_a_reply_that_is_not_understood_is_no_success_and_costs_its_connection(server, table, proxied):
    proxy, through = proxied
    work(ycsbpy.load, server, table, "native")
    marker = b"a" * 18
    with session_on(server, table, **SHAPE) as session:
        assert session.update(table, b"user10", {"field1": marker}).outcome is Outcome.OK
    reads = {"readproportion": 1, "updateproportion": 0, "requestdistribution": "sequential", "operationcount": 20}
    in_base64 = server.name in ("etcd", "redis-strings")
    nonsense = b"\x05\x00\x00\x09\x00\x00\x00\x00\x00\r\n" * 9
    proxy.replace_reply(containing=b64encode(marker) if in_base64 else marker, by=nonsense)
    summary = work(ycsbpy.run, server, table, "native", **reads, **through)
    assert (summary.accounting.ok, summary.accounting.failed) == (19, 1)
    assert [error.error for error in summary.errors] == ["bad_reply"]


@on_each
@pytest.mark.in_ci_with(server=[MariaDB, Redis])
def test_the_engine_is_the_default_and_the_result_says_why_it_did_not_run(server, table):
    assert "in the native engine" in invoke(server, "load", table=table, recordcount=5).stderr
    retries = {"table": table, "recordcount": 5, "core_workload_insertion_retry_limit": 1}
    assert "in Python, because the engine leaves retries" in invoke(server, "load", **retries).stderr
    for command in ("load", "load --dry-run"):
        assert "engine=native cannot be used" in invoke(server, command, 2, **retries, engine="native").stderr


@pytest.mark.parametrize("engine", ["native", "python"])
@on_each
@pytest.mark.each_value_once
def test_a_report_names_the_client_that_was_measured(server, table, engine, tmp_path):
    invoke(server, f"load --json {tmp_path}/r.json", table=table, recordcount=5, engine=engine)
    client = ycsbpy.read_document(tmp_path / "r.json").driver["client"]
    assert client.endswith("native engine") == (engine == "native")
