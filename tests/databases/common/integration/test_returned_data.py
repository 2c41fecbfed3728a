"""Each database and engine counts the rows of scans and the bytes of reads that the test has stored."""

import pytest
from driverkit import made
from serverkit import driver_for, session_on
from servers import SERVERS, Redis, RedisCluster
from shared_servers import on
from sqlite_file import SQLite

import ycsbpy
from ycsbpy.testing.driver_contract import Session

on_both_engines = pytest.mark.parametrize("engine", ["native", "python"])
RECORDS = 10
SHAPE = {"recordcount": RECORDS, "fieldcount": 2, "fieldlength": 40, "insertorder": "ordered"}
EACH_ONCE = {"requestdistribution": "sequential", "operationcount": RECORDS, "readproportion": 0, "updateproportion": 0}


def stored_row(number):
    """Both fields have one size, so that a read of either has the same."""
    return {"field0": b"a" * (number + 1), "field1": b"b" * (number + 1)}


def store_rows(session, table):
    for number in range(RECORDS):
        session.insert(table, b"user%d" % number, stored_row(number))


def check_counts(run, *, can_scan=True, can_batch=True):
    one_field = sum(len(stored_row(number)["field0"]) for number in range(RECORDS))
    assert run(readproportion=1) == (0, 2 * one_field)
    assert run(readproportion=1, readallfields=False) == (0, one_field)
    if can_batch:
        assert run(readproportion=1, **{"batch.size": 4}) == (0, 2 * one_field)
        assert run(readproportion=1, readallfields=False, **{"batch.size": 4}) == (0, one_field)
    if can_scan:
        assert run(scanproportion=1, minscanlength=3, maxscanlength=3) == (8 * 3 + 2 + 1, 0)
    assert run(readmodifywriteproportion=1, writeallfields=True) == (0, 2 * one_field)
    assert run(readmodifywriteproportion=1, **{"batch.size": 4 if can_batch else 1}) == (0, RECORDS * 2 * 40)
    assert run(updateproportion=1) == (0, 0)


def runner(database, properties, engine):
    def run(**mix):
        summary = ycsbpy.run(database=database, properties=properties | EACH_ONCE | mix, engine=engine)
        assert (summary.engine, summary.accounting.ok) == (engine, summary.accounting.planned)
        return summary.scanned_rows, summary.read_bytes

    return run


def check_server(server, table, engine, **more):
    properties = {**server.properties, **SHAPE, "table": table, **more}
    ycsbpy.load(database=server.database, properties=properties)
    with session_on(server, table, **SHAPE, **more) as session:
        store_rows(session, table)
    run = runner(server.database, properties, engine)
    check_counts(run, can_scan=server.scans, can_batch=not isinstance(server, RedisCluster))


@on_both_engines
@on(*SERVERS)
def test_on_servers(server, table, engine):
    check_server(server, table, engine)


@on_both_engines
@on(Redis)
def test_on_strings_of_redis(server, table, engine):
    check_server(server, table, engine, **{"redis.datatype": "string"})


@pytest.mark.real
@on_both_engines
@pytest.mark.parametrize("mode", ["raw", "txn"])
def test_on_tikv(tikv_clusters, table, engine, mode):
    with tikv_clusters.shared(mode, max_replicas=1) as cluster:
        properties = {"tikv.pd": cluster.pd_address, "tikv.type": mode, "table": table, **SHAPE}
        with Session(made("python", cluster.pd_address, 2, tikv_type=mode)) as session:
            store_rows(session, table)
        check_counts(runner("tikv", properties, engine))


def test_on_sqlite(tmp_path, table):
    file = SQLite(tmp_path / "test.db")
    properties = {**file.properties, **SHAPE, "table": table}
    ycsbpy.load(database="sqlite", properties=properties)
    with Session(driver_for(file, table=table, **SHAPE)) as session:
        store_rows(session, table)
    check_counts(runner("sqlite", properties, "python"))
