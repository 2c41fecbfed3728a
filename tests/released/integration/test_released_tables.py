"""A release's probes of killed runs, columns of ``Workload`` classes, claimed tables, and loads in key order."""

import json
import sqlite3
from contextlib import ExitStack, closing
from types import SimpleNamespace

import pytest
from ownershipkit import AppDatabase
from releases import restore, unpacked
from serverkit import ask, invoke, notes
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis, RedisStrings

from ycsbpy import Operation, OpKind, Workload, read_document, run, verify_data
from ycsbpy.cluster import Playground

RELEASE = "6b790a5e"


class SQLite:
    """A file that the kits take for a server."""

    name = database = "sqlite"

    def __init__(self, path):
        self.properties = {"sqlite.db": str(path)}

    def sql(self, statement):
        with closing(sqlite3.connect(self.properties["sqlite.db"])) as connection:
            rows = connection.execute(statement).fetchall()
        return "\n".join(value.decode() if isinstance(value, bytes) else str(value) for [value] in rows)


SQL_KINDS = (SQLite, PostgreSQL, MariaDB)


@pytest.fixture(autouse=True)
def short_wait_for_killed_runs(monkeypatch):
    monkeypatch.setattr("ycsbpy.tables.heartbeat.HEARTBEAT_TIMEOUT_S", 0.5)
    monkeypatch.setattr("ycsbpy.tables.probe_tables.HEARTBEAT_TIMEOUT_S", 0)


@pytest.fixture
def restored(shared_servers, kind, tmp_path):
    """A function that unpacks the release's files into ``tmp_path``, and returns a database with one of its dumps."""

    def database_with(name, release=RELEASE):
        if kind is SQLite:
            return SQLite(unpacked(release, "sqlite", tmp_path) / f"{name}.db")
        database = shared_servers.of(kind)
        if kind in SQL_KINDS:
            database = cleanup.enter_context(AppDatabase(database))
        restore(database, (unpacked(release, "servers", tmp_path) / f"{kind.name}.{name}.dump").read_text())
        return database

    with ExitStack() as cleanup:
        yield database_with


def sql_tables(database):
    query = {
        "sqlite": "SELECT name FROM sqlite_master WHERE type = 'table'",
        "pg": "SELECT tablename FROM pg_tables WHERE schemaname = 'public'",
        "mysql": "SHOW TABLES",
    }[database.database]
    return set(database.sql(query).split()) - {"ycsbpy_notes"}


def probe_tables_of(database, table):
    entries = notes(database, "ycsbpy_probes")
    return [f"ycsbpy_probes_{name}" for name, text in entries.items() if json.loads(text)["table"] == table]


def is_empty(database, table):
    return ask(database, table, lambda _, opened: opened.is_empty())


def assert_probes_are_dropped(database):
    """One table of probes goes with its workload's table, and the other by its own name."""
    [first], [second] = probe_tables_of(database, "probed"), probe_tables_of(database, "probed_too")
    assert not is_empty(database, first)

    assert first in invoke(database, "drop --yes", table="probed").output
    assert [is_empty(database, table) for table in ("probed", first, second)] == [True, True, False]
    assert not notes(database, "probed")
    assert probe_tables_of(database, "probed") == []
    assert probe_tables_of(database, "probed_too") == [second]

    invoke(database, "drop --yes", table=second)
    assert is_empty(database, second)
    assert probe_tables_of(database, "probed_too") == []
    assert "20 of 20 records" in invoke(database, "verify data", table="probed_too").output
    invoke(database, "drop --yes", table="probed_too")


@pytest.mark.parametrize("kind", [*SQL_KINDS, Redis, RedisStrings, Etcd, MongoDB], ids=lambda kind: kind.name)
@pytest.mark.in_ci_with(kind=[SQLite, PostgreSQL, Redis])
def test_the_probes_of_killed_runs_are_dropped(restored, kind):
    database = restored("probes")
    assert_probes_are_dropped(database)
    if kind in SQL_KINDS:
        assert not sql_tables(database)
        assert not database.sql("SELECT name FROM ycsbpy_notes")


@pytest.mark.release
def test_the_probes_of_killed_runs_are_dropped_from_a_playground(tmp_path):
    with Playground(kv=1, backend="minicluster", data_dir=unpacked(RELEASE, "playground", tmp_path)) as playground:
        assert_probes_are_dropped(SimpleNamespace(database="tikv", properties={"tikv.pd": playground.endpoints[0]}))


@pytest.mark.parametrize("kind", [SQLite])
def test_the_probes_of_a_killed_run_do_not_disturb_the_next(restored, tmp_path):
    database, report = restored("probes"), tmp_path / "run.json"
    invoke(database, f"run -P workloada --check-writes --target 50 --json {report}", table="probed", operationcount=40)
    [summary] = read_document(str(report)).phases
    assert (summary.accounting.ok, summary.write_check.lost, summary.write_check.unknown) == (40, 0, 0)


@pytest.mark.parametrize("kind", SQL_KINDS, ids=lambda kind: kind.name)
@pytest.mark.parametrize(("name", "other"), [("declared", "sampled"), ("sampled", "declared")], ids=["Fields", "none"])
@pytest.mark.parametrize("release", ["6b790a5e", "2271ee0c"])
def test_a_table_with_the_columns_of_a_workload_is_run_and_dropped(restored, tmp_path, release, name, other):
    """Only the run writes ``coupon``. 6b790a5e has created that column, but left no note. 2271ee0c has not created it
    without ``Fields``, but has marked the table as one that may be altered once the class declares it."""
    database, workload, report = restored("columns", release), f"-P {tmp_path / name}.py", tmp_path / "run.json"
    if (release, name) == ("2271ee0c", "sampled"):
        ended = invoke(database, f"run {workload}", 2, recordcount=20, operationcount=20)
        line = ended.stderr.splitlines()[-1].rpartition("): ")[2]
        (tmp_path / "pasted.py").write_text(f"{(tmp_path / 'sampled.py').read_text()}\n    {line}\n")
        workload = f"-P {tmp_path}/pasted.py"
    invoke(database, f"run {workload} --json {report}", recordcount=20, operationcount=20)
    assert read_document(str(report)).phases[0].accounting.ok == 20
    for column, prefix in (("owner", "user"), ("itemList", "book"), ("coupon", "off")):
        values = database.sql(f"SELECT {column} FROM {name} WHERE coupon IS NOT NULL")
        assert set(values.split()) == {f"{prefix}{number}" for number in (4, 9, 14, 19)}
    assert database.sql(f"SELECT COUNT(owner) FROM {name}") == "20"

    invoke(database, f"drop {workload} --yes")
    assert sql_tables(database) == {other}
    invoke(database, f"drop -P {tmp_path / other}.py --yes")  # which no run has opened
    assert not sql_tables(database)
    assert not database.sql("SELECT name FROM ycsbpy_notes")


@pytest.mark.parametrize("kind", SQL_KINDS, ids=lambda kind: kind.name)
@pytest.mark.parametrize("release", ["2271ee0c", "e1329192", "6ced4072", "059bea54"])
def test_the_noted_fields_give_a_row_its_names_and_let_the_table_be_dropped(restored, tmp_path, release):
    """PostgreSQL has the column ``itemlist``, and only the run's note says that ``coupon`` is not the user's."""
    database, rows = restored("columns-run", release), []

    class Reader(Workload):
        table = "sampled"

        def draw(self, phase, number):
            return Operation(number, OpKind.READ, "cart4")

        def completed(self, phase, operation, result):
            rows.append(dict(result.row))

    run(workload=Reader, database=database.database, properties=database.properties, recordcount=20, operationcount=1)
    assert rows == [{"owner": b"user4", "itemList": b"book4", "coupon": b"off4"}]

    for name in ("sampled", "declared"):
        invoke(database, f"drop -P {tmp_path / name}.py --yes")
    assert not sql_tables(database)
    assert not database.sql("SELECT name FROM ycsbpy_notes")


@pytest.mark.parametrize("kind", SQL_KINDS, ids=lambda kind: kind.name)
@pytest.mark.parametrize("is_run", [False, True], ids=["loaded", "run"])
def test_a_table_with_adopted_columns_is_dropped(restored, tmp_path, is_run):
    """Until a run writes ``coupon``, only the list ``columns`` of a note says that it is not the user's."""
    database, workload = restored("columns-adopted", "e1329192"), f"-P {tmp_path}/sampled.py"
    if is_run:
        invoke(database, f"run {workload}", recordcount=20, operationcount=20)
        coupons = database.sql("SELECT coupon FROM sampled WHERE coupon IS NOT NULL")
        assert set(coupons.split()) == {"off4", "off9", "off14", "off19"}
    invoke(database, f"drop {workload} --yes")
    assert not sql_tables(database)
    assert not database.sql("SELECT name FROM ycsbpy_notes")


@pytest.mark.parametrize("kind", [PostgreSQL])
def test_an_adopted_column_is_the_users_without_its_note(restored, tmp_path):
    database = restored("columns-adopted", "e1329192")
    database.sql("DELETE FROM ycsbpy_notes WHERE note LIKE '%columns%'")
    assert "coupon" in invoke(database, f"drop -P {tmp_path}/sampled.py --yes", 2).output
    assert sql_tables(database) == {"sampled"}


def values_of_others(database, table):
    """The value of ``user77``, which is an application's key although it looks like a benchmark's."""
    if database.database == "redis":
        return database.cli("hget", f"{table}/user77", "email")
    return database.cli("get", f"{table}:user77", "--print-value-only")


@pytest.mark.parametrize("kind", [*SQL_KINDS, Redis, Etcd, MongoDB], ids=lambda kind: kind.name)
@pytest.mark.in_ci_with(kind=[SQLite, PostgreSQL, Redis, Etcd])
def test_claimed_and_examined_tables_are_loaded_again_run_and_dropped(restored, tmp_path, kind):
    database = restored("claims", "61359fa8")
    workloads = {"claimed": f"-P {tmp_path}/baskets.py", "examined": "-P workloada"}
    if kind in SQL_KINDS:
        workloads["declared"] = f"-P {tmp_path}/declared.py"
    for table, workload in workloads.items():
        sizes = {"fieldcount": 2, "fieldlength": 40, "dataintegrity": "true"} if table == "examined" else {}
        for command in ("run", "load", "run"):
            done = invoke(database, f"{command} {workload}", table=table, recordcount=20, operationcount=20, **sizes)
            assert "all successful" in done.output
        invoke(database, f"drop {workload} --yes", table=table)
        assert not notes(database, table)
        assert table not in sql_tables(database) if kind in SQL_KINDS else is_empty(database, table)

    if kind in (Redis, Etcd):  # the release has forced these loads into an application's tables
        for table in ("claimed", "examined"):
            invoke(database, f"drop {workloads[table]} --yes", table=f"{table}_shared")
            assert values_of_others(database, f"{table}_shared") == "ann@example.com"
            keys = (
                ("keys", f"{table}_shared/*")
                if kind is Redis
                else ("get", f"{table}_shared:", "--prefix", "--keys-only")
            )
            assert len(database.cli(*keys).split()) == 1
    if kind is Etcd:  # only the claim shows that the keys of a scenario without a load are its own
        invoke(database, f"run -P {tmp_path}/visits.py", table="visits", operationcount=5)
        invoke(database, f"drop -P {tmp_path}/visits.py --yes", table="visits")
        assert is_empty(database, "visits")


@pytest.mark.parametrize("kind", [*SQL_KINDS, MongoDB], ids=lambda kind: kind.name)
@pytest.mark.in_ci_with(kind=[SQLite, MariaDB])
def test_loads_in_key_order_are_run_resumed_and_dropped(restored, tmp_path, kind):
    database, report = restored("key-order", "61359fa8"), tmp_path / "resumed.json"
    [load] = read_document(str(tmp_path / f"{kind.name}.ingest.json")).phases
    assert (load.records, load.ingest_method) == (200, "key_order")
    baseline = f"--baseline {tmp_path / kind.name}.sorted.json"
    compared = invoke(database, f"run -P workloadc --threads 1 {baseline}", table="sorted", operationcount=90).output
    assert ("READ.p99" in compared, "different work" in compared) == (True, False)

    unfinished = ["sorted_half"] if kind is SQLite else ["sorted_half", "sorted_suspect"]
    for table in unfinished:
        finished = json.loads(notes(database, table)["ingested"])["records"]
        invoke(database, f"load -P workloada --resume --json {report}", table=table)
        [resumed] = read_document(str(report)).phases
        assert (resumed.records, resumed.ingest_method) == (200 - finished, "key_order")
    for table in ("sorted", *unfinished):
        verified = verify_data("workloada", database=database.database, properties=database.properties, table=table)
        assert (verified.records, verified.error) == (200, None)
        invoke(database, "drop --yes", table=table)
        assert not notes(database, table)


@pytest.mark.parametrize("kind", [MariaDB])
def test_a_resumed_load_in_key_order_reads_all_records_after_signs_of_a_failover(restored):
    database = restored("key-order", "61359fa8")
    database.sql("DELETE FROM sorted_suspect ORDER BY ycsb_key LIMIT 1")
    invoke(database, "load -P workloada --resume", 1, table="sorted_suspect")
    assert database.sql("SELECT COUNT(*) FROM sorted_suspect") == "199"
    invoke(database, "load -P workloada --resume", table="sorted_suspect")
    assert database.sql("SELECT COUNT(*) FROM sorted_suspect") == "200"
