"""On every SQL database, a ``Workload`` class gets its columns from the operations that are really sent."""

import itertools
import json
import sqlite3
import subprocess
import sys
import threading
from dataclasses import asdict
from pathlib import Path

import pytest
from mysql_family import MySQL
from servers import MariaDB, PostgreSQL, ProgramError
from shared_servers import on
from sqlite_file import SQLite

import ycsbpy
from ycsbpy import Fields, Operation, OpKind, Phase, Property
from ycsbpy.config import Kind
from ycsbpy.errors import UsageError, YcsbpyError
from ycsbpy.runner import first_operations
from ycsbpy.tables.heartbeat import HEARTBEAT_FORMAT, WriterProcessInfo

pytestmark = [
    pytest.mark.long,
    on(SQLite, PostgreSQL, MariaDB, MySQL),
    pytest.mark.in_ci_with(server=[SQLite, PostgreSQL, MySQL]),
]


@pytest.fixture
def server(request, shared_servers, tmp_path):
    return SQLite(tmp_path / "db") if request.param is SQLite else shared_servers.of(request.param)


@pytest.fixture
def where(server, table, monkeypatch, tmp_path):
    monkeypatch.setattr(first_operations, "_MAX_SECONDS", 1000)
    monkeypatch.chdir(tmp_path)
    return {"database": server.database, "properties": server.properties, "table": table, "recordcount": 20}


def alterations(summary):
    """The warnings about altered columns, each as its verb, and whether the result advises ``Fields``."""
    texts = [problem.text for problem in summary.problems if " the column" in problem.text]
    return [(text.split()[0], "Fields(" in str(summary.problems)) for text in texts]


def added_and_widened(server, *, is_late):
    return [("added", is_late)] + ([] if isinstance(server, SQLite) else [("widened", is_late)])


class Carts(ycsbpy.Workload):
    """Its run needs another and a longer column from operation ``grows_at`` on."""

    grows_at = 5

    def __init__(self):
        self.calls = []

    def draw(self, phase, number):
        self.calls.append((phase, number))
        if phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, f"k{number}", values={"ownerName": "ann", "my_field": "book"})
        if number == self.grows_at:
            return Operation(number, OpKind.UPDATE, "k1", values={"note": "new", "my_field": "x" * 30_000})
        return Operation(number, OpKind.READ, "k2")


class SeesResults(Carts):
    def completed(self, phase, operation, result):
        self.calls.append("result")
        self.row = result.row


@pytest.mark.parametrize("engine", ["auto", "python"])
def test_each_operation_is_drawn_once_and_the_run_gets_its_columns(server, table, where, engine):
    carts = Carts()
    load = ycsbpy.load(carts, engine=engine, **where)
    assert (load.accounting.ok, alterations(load)) == (20, [])
    assert carts.calls == [(Phase.LOAD, number) for number in range(20)]
    for expected in (added_and_widened(server, is_late=False), []):
        carts.calls.clear()
        run = ycsbpy.run(carts, operationcount=30, threads=3, engine=engine, **where)
        assert (run.accounting.ok, alterations(run)) == (30, expected)
        assert carts.calls == [(Phase.RUN, number) for number in range(30)]
    assert server.sql(f"SELECT length(note) + length(my_field) FROM {table} WHERE YCSB_KEY = 'k1'") == "30003"
    assert ycsbpy.load(Carts, dropdata=True, **where).accounting.ok == 20
    assert ycsbpy.drop(**where).is_whole


@pytest.mark.parametrize("engine", ["auto", "python"])
def test_a_late_operation_gets_its_columns_while_other_clients_read(server, table, where, engine, monkeypatch):
    monkeypatch.setattr("ycsbpy.runner.look_ahead.MAX_QUEUE_BYTES", 1)
    carts = Carts()
    carts.grows_at = 4000 if engine == "auto" else 1100
    ycsbpy.load(Carts, **where)
    run = ycsbpy.run(carts, operationcount=carts.grows_at + 100, threads=4, engine=engine, **where)
    assert (run.accounting.ok, len(carts.calls)) == (carts.grows_at + 100,) * 2
    assert alterations(run) == added_and_widened(server, is_late=True)
    assert run.engine == ("python" if engine == "python" or isinstance(server, SQLite) else "native")
    assert server.sql(f"SELECT length(note) + length(my_field) FROM {table} WHERE YCSB_KEY = 'k1'") == "30003"


def test_a_late_record_of_a_load_gets_its_columns(server, table, where):
    class Late(ycsbpy.Workload):
        batches = True

        def draw(self, phase, number):
            values = {"usual": "v" * 999, "rare": "v"} if number == 1050 else {"usual": "v"}
            return Operation(number, OpKind.INSERT, f"k{number}", values=values)

        def draw_as(self, kind, phase, number):
            return self.draw(phase, number)

    load = ycsbpy.load(Late, **where | {"recordcount": 1100, "batch.size": 30})
    assert alterations(load) == added_and_widened(server, is_late=True)
    assert server.sql(f"SELECT sum(length(usual)) + count(rare) FROM {table}") == str(1099 + 999 + 1)


def test_a_class_sees_each_result_before_its_next_draw(server, where):
    carts = SeesResults()
    assert alterations(ycsbpy.load(carts, threads=1, **where)) == []
    run = ycsbpy.run(carts, operationcount=10, threads=1, **where)
    assert (run.accounting.ok, alterations(run)) == (10, added_and_widened(server, is_late=True))
    assert [call == "result" for call in carts.calls] == [False, True] * 30
    assert carts.row == {"ownerName": b"ann", "my_field": b"book"}


def test_a_timed_run_skips_no_keys(server, table, where):
    class Appends(ycsbpy.Workload):
        ids = itertools.count()

        def draw(self, phase, number):
            key = next(self.ids)
            return Operation(number, OpKind.INSERT, f"{key:09}", values={"later" if key else "first": "v"})

    stop = ycsbpy.StopSignal()
    run = ycsbpy.run(Appends, duration=600, threads=1, stop=stop, on_progress=lambda _: stop.request("enough"), **where)
    assert int(server.sql(f"SELECT max(YCSB_KEY) FROM {table}")) + 1 == run.accounting.ok == run.accounting.done
    assert next(Appends.ids) <= run.accounting.ok + 1  # a client's thread has drawn its next operation


PROGRAM = """
import functools, sqlite3, threading, ycsbpy, helper
print("imported", file=open("log", "a"))
LOCAL = threading.local()
IDS = sqlite3.connect("ids", isolation_level=None, check_same_thread=False)
IDS.execute("CREATE TABLE IF NOT EXISTS ids (id INTEGER PRIMARY KEY)")
helper.FIELD = "owner"

@functools.cache
def name():
    return "ann"

class Mine(ycsbpy.Workload):
    def draw(self, phase, number):
        LOCAL.key = IDS.execute("INSERT INTO ids VALUES (NULL)").lastrowid
        print("drawn", file=open("log", "a"))
        return ycsbpy.Operation(number, ycsbpy.OpKind.INSERT, f"{LOCAL.key:04}", values={helper.FIELD: name()})
"""


@pytest.mark.each_value_once
@pytest.mark.parametrize("start", ["script", "module", "command"])
def test_the_users_state_and_files_see_only_the_real_operations(server, table, where, start):
    Path("helper.py").write_text("FIELD = None")
    Path("mine.py").write_text(PROGRAM)
    flags = [f"-p{name}={value}" for name, value in (server.properties | {"table": table, "recordcount": 20}).items()]
    arguments = {
        "script": ["-c", f"{PROGRAM}\nycsbpy.load(Mine, **{where})"],
        "module": ["-c", f"import mine, ycsbpy; ycsbpy.load(mine.Mine(), **{where})"],
        "command": ["-m", "ycsbpy", "load", server.database, "-Pmine.py", *flags],
    }
    subprocess.run([sys.executable, *arguments[start]], check=True)
    keys = server.sql(f"SELECT YCSB_KEY FROM {table} WHERE length(owner) = 3 ORDER BY 1").split()
    assert keys == [f"{number:04}" for number in range(1, 21)]
    assert Path("log").read_text().split() == ["imported"] + ["drawn"] * 20


def test_workers_agree_on_the_columns_and_draw_nothing_twice(server, table, where, tmp_path):
    class Alternates(ycsbpy.Workload):
        def draw(self, phase, number):
            with (tmp_path / "log").open("a") as log:
                log.write(f"{number}\n")
            return Operation(number, OpKind.INSERT, f"k{number}", values={f"{phase.name.lower()}{number % 2}": "v"})

    load = ycsbpy.load(Alternates(), workers=2, dropdata=True, **where)
    assert (load.accounting.ok, alterations(load)) == (20, [])
    assert ycsbpy.run(Alternates(), workers=2, operationcount=20, **where).accounting.ok == 20
    assert server.sql(f"SELECT count(run0) + count(run1) FROM {table}") == "20"
    assert sorted(map(int, Path("log").read_text().split())) == sorted([*range(20)] * 2)


def test_a_table_of_the_user_is_never_altered(server, table, where):
    columns = "YCSB_KEY VARCHAR(64) PRIMARY KEY, ownerName VARCHAR(9) NOT NULL, my_field VARCHAR(9)"
    server.sql(f"CREATE TABLE {table} ({columns})")
    with pytest.raises(UsageError, match="not a benchmark table"):
        ycsbpy.drop(Carts, **where)
    assert ycsbpy.load(Carts, **where).accounting.ok == 20
    late = ycsbpy.run(SeesResults, operationcount=10, **where)
    assert (late.accounting.failed, "has no column note" in str(late.problems)) == (1, True)
    with pytest.raises(UsageError, match="has no column note"):
        ycsbpy.run(Carts, operationcount=10, **where)
    assert ycsbpy.drop(Carts, **where).is_whole


def test_drop_draws_nothing_and_spares_a_column_of_the_user(server, table, where, monkeypatch):
    ycsbpy.load(Carts, **where)
    monkeypatch.setattr(Carts, "__init__", None)
    server.sql(f"ALTER TABLE {table} ADD COLUMN email VARCHAR(100)")
    with pytest.raises(UsageError, match="email"):
        ycsbpy.drop(Carts, **where)
    server.sql(f"ALTER TABLE {table} DROP COLUMN email")
    assert ycsbpy.drop(Carts, **where).is_whole


def test_a_table_without_metadata_is_altered_and_dropped(where):
    ycsbpy.load(Carts, ignoremanifest=True, **where)
    assert ycsbpy.run(Carts, operationcount=10, ignoremanifest=True, **where).accounting.ok == 10
    assert ycsbpy.drop(Carts, **where).is_whole


def test_a_class_that_declares_no_fields_reads_those_of_the_table(where):
    reader = SeesResults()
    reader.fields = Fields()
    ycsbpy.load(Carts, **where)
    assert ycsbpy.run(reader, operationcount=3, **where).accounting.ok == 3
    assert reader.row == {"ownerName": b"ann", "my_field": b"book"}


@pytest.mark.parametrize("is_declared", [False, True])
def test_a_sweep_lengthens_the_values_in_a_class_s_own_table(server, where, is_declared):
    class Sized(ycsbpy.Workload):
        table = where.pop("table")
        properties = (Property("carts.size", Kind.INT, "1", "The length of a value."),)

        @classmethod
        def from_config(cls, config, seed):
            workload = cls()
            workload.size = config.integer("carts.size")
            workload.fields = Fields("items", length=workload.size) if is_declared else None
            return workload

        def draw(self, phase, number):
            return Operation(number, OpKind.INSERT, f"k{number}", values={"items": "x" * self.size})

    result = ycsbpy.sweep(Sized, vary={"carts.size": [5, 500]}, operationcount=5, quiet=True, **where)
    assert result.exit_code == 0
    assert server.sql(f"SELECT min(length(items)) FROM {Sized.table}") == "500"


def test_the_first_operations_are_drawn_on_the_thread_that_goes_on(server, where):
    class PerThread(Carts):
        batches = True

        def for_thread(self):
            instances.append(PerThread())
            return instances[-1]

        def draw(self, phase, number):
            self.calls.append(threading.current_thread())
            return Operation(number, OpKind.UPDATE, "k1", values={"note": "new"})

        def draw_as(self, kind, phase, number):
            return self.draw(phase, number)

    instances = [PerThread()]
    ycsbpy.load(Carts, **where)
    ycsbpy.run(instances[0], operationcount=1200, threads=3, **where | {"batch.size": 50})
    assert sum(len(instance.calls) for instance in instances) == 1200
    assert max(len(set(instance.calls)) for instance in instances) == 1


def test_a_load_does_not_replace_a_table_that_another_load_uses(server, table, where):
    class Waits(Carts):
        def draw(self, phase, number):
            if number == 0:
                server.sql(f"INSERT INTO ycsbpy_notes VALUES ('{table}', 'user-0', '{other}')")
            return super().draw(phase, number)

    other = json.dumps({**HEARTBEAT_FORMAT.version_field, **asdict(WriterProcessInfo("load"))})
    assert ycsbpy.load(Waits(), **where).accounting.ok == 20
    assert server.sql(f"SELECT count(my_field) - count(field0) FROM {table}") == "20"


@pytest.mark.parametrize("declared", [None, Fields("ownerName", "my_field")], ids=["drawn", "declared"])
def test_reads_of_a_missing_field_get_one_warning(server, where, declared):
    class Misspells(Carts):
        fields = declared

        def draw(self, phase, number):
            kind = OpKind.SCAN if number % 2 else OpKind.READ
            return Operation(number, kind, "k1", fields=["ownr", "my_field"][: 1 + number % 3], scan_length=2)

    ycsbpy.load(Carts, **where)
    run = ycsbpy.run(Misspells, operationcount=12, threads=2, **where)
    assert (run.accounting.ok, [problem.text.count("ownr") for problem in run.problems if "ownr" in problem.text]) == (
        12,
        [1],
    )


class Writes(ycsbpy.Workload):
    def __init__(self, **values):
        self.values = values

    def draw(self, phase, number):
        if not self.values:
            raise ValueError("not written yet")
        return Operation(number, OpKind.INSERT, f"k{number}", values=self.values)


def has_column(server, table, name):
    try:
        server.sql(f"SELECT count({name}) FROM {table}")
    except (ProgramError, sqlite3.OperationalError):
        return False
    return True


@pytest.mark.each_value_once
@pytest.mark.parametrize(("has_index", "workers"), [(False, None), (True, None), (False, 2)])
def test_dropdata_keeps_the_users_columns_for_any_class(server, table, where, has_index, workers):
    note = "VARCHAR(500)" if workers else "TEXT"
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, email VARCHAR(50), note {note})")
    server.sql(f"INSERT INTO {table} VALUES ('old', 'a', 'b')")
    if has_index:
        server.sql(f"CREATE INDEX {table}_email ON {table} (email)")
    for field in ("owner", "field0", "city"):
        ycsbpy.load(Writes(**{field: "v"}), dropdata=True, workers=workers, **where)
        assert server.sql(f"SELECT count({field}) - count(email) - count(note) FROM {table}") == "20"
    with pytest.raises((ValueError, YcsbpyError), match="not written yet"):
        ycsbpy.load(Writes(), dropdata=True, **where)
    assert has_column(server, table, "email")


@pytest.mark.parametrize("rows", [0, 1])
def test_dropdata_spares_a_table_of_the_user_with_a_number(server, table, where, rows):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, email VARCHAR(50), visits INTEGER)")
    if rows:
        server.sql(f"INSERT INTO {table} VALUES ('old', 'a', 1)")
    with pytest.raises(UsageError, match="visits"):
        ycsbpy.load(Writes(email="v"), dropdata=True, **where)
    assert server.sql(f"SELECT count(visits) FROM {table}") == str(rows)


@pytest.mark.parametrize("command", [ycsbpy.load, ycsbpy.run], ids=["load", "run"])
def test_a_first_draw_that_raises_leaves_no_provisional_table(server, table, where, command):
    with pytest.raises((ValueError, YcsbpyError), match="not written yet"):
        command(Writes(), operationcount=3, **where)
    assert not has_column(server, table, "YCSB_KEY")
    if server.database == "mysql":
        server.sql(f"CREATE USER {table}; GRANT SELECT, INSERT, CREATE, DROP ON test.* TO {table}")
        where |= {"properties": server.properties | {"mysql.user": table}}
    assert ycsbpy.load(Writes(owner="ann"), **where).accounting.ok == 20
    assert not has_column(server, table, "field0")


def test_a_first_draw_that_raises_leaves_an_older_table(server, table, where):
    ycsbpy.load(Writes(owner="ann"), **where)
    server.sql(f"DELETE FROM {table}")
    with pytest.raises((ValueError, YcsbpyError), match="not written yet"):
        ycsbpy.load(Writes(), **where)
    assert has_column(server, table, "owner")


def test_workers_warn_if_the_provisional_columns_leave_no_room_for_varchar(server, table, where):
    loaded = ycsbpy.load(Writes(a="v", b="v"), workers=2, fieldlength=6000, **where)
    is_long = server.database == "mysql" and "longtext" in server.sql(f"SHOW COLUMNS FROM {table} LIKE 'a'")
    assert ("LONGTEXT" in str(loaded.problems)) == is_long
    assert is_long or type(server) is not MariaDB
