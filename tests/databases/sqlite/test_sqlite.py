"""The built-in driver for SQLite."""

import asyncio
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from go_ycsb import go_ycsb, needs_go_ycsb
from servers import eventually

import ycsbpy
from ycsbpy import Operation, OpKind, Outcome
from ycsbpy.databases.sqlite import pool
from ycsbpy.databases.sqlite.driver import SqliteDriver
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.testing.driver_contract import DriverContract, Session


@pytest.fixture
def file(tmp_path):
    return tmp_path / "a ?#%.db"


@pytest.fixture
def on_file(file):
    return {"database": "sqlite", "sqlite.db": str(file)}


def config(file, *settings):
    return ycsbpy.load_config([], [f"sqlite.db={file}", "fieldcount=4", *settings], extra=SqliteDriver.properties)


def sql(file, statement):
    with closing(sqlite3.connect(file, isolation_level=None)) as connection:
        return connection.execute(statement).fetchall()


@pytest.mark.parametrize("integrity", [True, False])
def test_updates_with_equal_values_get_a_warning(on_file, integrity):
    ycsbpy.load("workloada", recordcount=10, dataintegrity=integrity, **on_file)
    summary = ycsbpy.run("workloada", recordcount=10, operationcount=10, dataintegrity=integrity, **on_file)
    assert ("equal_values" in [problem.kind for problem in summary.problems]) == integrity


class TestContract(DriverContract):
    @pytest.fixture
    def driver(self, file):
        return SqliteDriver(config(file, "sqlite.maxopenconns=2"))

    @pytest.fixture
    def unreachable_driver(self, file):
        return SqliteDriver(config(file, "sqlite.mode=rw"))

    @pytest.fixture
    def session(self, driver, table, neighbours):
        with Session(driver) as session:
            driver.expect_clients(8)
            for name in (table, *neighbours):
                asyncio.run(driver.catalog().create(name))
            yield session

    def test_a_batch_that_fails_writes_nothing(self, session, table):
        rows = [Operation(0, OpKind.INSERT, name.encode(), values={name: b"x"}) for name in ("field0", "other")]
        assert [result.outcome for result in session.driver.batch_insert(table, rows)] == [Outcome.FAILED] * 2
        assert session.scan(table, b"", 5).rows == []

    def test_a_missing_column_is_an_error(self, session, table):
        session.insert(table, b"key", self.record())
        assert session.read(table, b"key", ["other"]).outcome is Outcome.FAILED


def test_the_table_is_that_of_go_ycsb(file, on_file):
    ycsbpy.load("workloada", recordcount=20, fieldcount=1, **on_file)
    columns = sql(file, "SELECT name, type, pk FROM pragma_table_info('usertable')")
    assert columns == [("YCSB_KEY", "VARCHAR(64)", 1), ("FIELD0", "VARCHAR(100)", 0)]
    assert sql(file, "SELECT DISTINCT typeof(YCSB_KEY), typeof(FIELD0) FROM usertable") == [("text", "blob")]
    assert sql(file, "PRAGMA journal_mode") == [("wal",)]


def test_a_loaded_range_is_run_with_a_larger_recordcount(on_file):
    ycsbpy.load("workloada", recordcount=100, **on_file)
    part = {"recordcount": 105, "insertcount": 100, "operationcount": 300, **on_file}
    assert ycsbpy.run("workloadf", insertstart=0, **part).accounting.ok == 300
    with pytest.raises(UsageError, match="has 100 records"):
        ycsbpy.run("workloadf", insertstart=1, **part)
    inserting = ycsbpy.run("workloadd", **part)
    assert (inserting.accounting.ok, "leave a gap" in str(inserting.problems)) == (300, True)


def test_a_load_with_more_fields_needs_dropdata_which_keeps_the_file(file, on_file):
    sql(file, "CREATE TABLE orders AS SELECT 7 AS id")
    ycsbpy.load("workloada", recordcount=20, fieldcount=2, **on_file)
    with pytest.raises(UsageError, match="no column FIELD2"):
        ycsbpy.load("workloada", recordcount=20, fieldcount=3, **on_file)
    assert ycsbpy.run("workloada", operationcount=50, threadcount=4, **on_file).accounting.ok == 50
    ycsbpy.load("workloada", recordcount=5, fieldcount=3, dropdata=True, **on_file)
    assert sql(file, "SELECT count(FIELD2), count(*), id FROM usertable, orders") == [(5, 5, 7)]


@pytest.mark.parametrize("columns", ["1 AS field0", "1 AS YCSB_KEY, 2 AS price"])
def test_a_refused_drop_leaves_an_applications_file_unchanged(file, on_file, columns):
    sql(file, f"CREATE TABLE usertable AS SELECT {columns}")
    before = file.read_bytes()
    with pytest.raises(UsageError):
        ycsbpy.load("workloada", dropdata=True, **on_file)
    assert file.read_bytes() == before


def test_a_workloads_own_fields_become_columns(file, on_file):
    class Carts(ycsbpy.Workload):
        fields = ycsbpy.Fields("Owner", "order")

        def draw(self, phase, number):
            return Operation(number, OpKind.INSERT, f"cart{number}", values={"Owner": "ann", "order": "7"})

    for count in (5, 3):
        ycsbpy.load(workload=Carts(), recordcount=count, dropdata=True, **on_file)
    assert sql(file, "SELECT count(*), Owner, `order` FROM usertable") == [(3, b"ann", b"7")]


def test_another_kind_of_file_is_refused(file, on_file):
    file.write_text("my notes\n")
    with pytest.raises(ClusterError, match="not a database"):
        ycsbpy.load("workloada", dropdata=True, **on_file)
    assert file.read_text() == "my notes\n"


def test_a_write_to_a_locked_file_fails(file, monkeypatch):
    monkeypatch.setattr(pool, "_BUSY_TIMEOUT_S", 0)
    with Session(SqliteDriver(config(file))) as session, closing(sqlite3.connect(file)) as other:
        asyncio.run(session.driver.catalog().create("t"))
        other.execute("BEGIN IMMEDIATE")
        result = session.insert("t", b"key", {"field0": b"x"})
    assert (result.outcome, result.error) == (Outcome.FAILED, "busy")


def test_a_waiting_client_is_not_overtaken(file):
    with closing(pool.ConnectionPool(config(file))) as connections, ThreadPoolExecutor() as threads:
        connections.grow(2)
        first, served = connections.acquire(), []

        def use(name):
            connection = connections.acquire()
            served.append(name)
            connections.release(connection)

        threads.submit(use, "waiting")
        assert eventually(lambda: connections._waiters)
        connections.release(first)
        use("later")
    assert served == ["waiting", "later"]


@needs_go_ycsb
@pytest.mark.parametrize("loader", ["ycsbpy", "go-ycsb"])
def test_records_are_exchanged_with_go_ycsb(tmp_path, loader):
    """go-ycsb must be built with ``-tags libsqlite3``. It counts a missing record as a success, so its updates are
    looked for in the file."""
    file = tmp_path / "records.db"
    given = {"sqlite.db": str(file), "recordcount": 20, "operationcount": 1000, "requestdistribution": "sequential"}
    checked = {**given, "dataintegrity": "true"}
    if loader == "ycsbpy":
        ycsbpy.load("workloada", database="sqlite", profile="go-ycsb", **checked)
    else:
        go_ycsb("load", "sqlite", "workloada", checked)
    assert ycsbpy.run("workloada", database="sqlite", profile="go-ycsb", **checked).accounting.ok == 1000
    assert go_ycsb("run", "sqlite", "workloadc", checked) == {"READ": 1000, "TOTAL": 1000}
    before = set(sql(file, "SELECT * FROM usertable"))
    go_ycsb("run", "sqlite", "workloada", {**given, "readproportion": 0})
    assert len(set(sql(file, "SELECT * FROM usertable")) - before) == 20
    with pytest.raises(subprocess.CalledProcessError):  # those values were random, so both checks must notice
        go_ycsb("run", "sqlite", "workloadc", checked)
    assert ycsbpy.run("workloadc", database="sqlite", profile="go-ycsb", **checked).accounting.ok == 0


def test_a_load_retries_the_locks_of_a_shared_cache(file, on_file):
    settings = {"sqlite.cache": "shared", "sqlite.maxopenconns": 8, "batch.size": 5}
    summary = ycsbpy.load("workloada", recordcount=400, threads=8, properties=settings, **on_file)
    assert (summary.accounting.ok, sql(file, "SELECT COUNT(*) FROM usertable")) == (80, [(400,)])
