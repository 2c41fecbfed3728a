"""On every SQL database, a ``Workload`` class gets the columns that it declares, and another field ends its job."""

import re
import sqlite3
from pathlib import Path

import pytest
from mysql_family import MySQL
from serverkit import invoke
from servers import MariaDB, PostgreSQL, ProgramError
from shared_servers import on
from sqlite_file import SQLite

import ycsbpy
from ycsbpy import Fields, Operation, OpKind, Phase, Property
from ycsbpy.config import Kind
from ycsbpy.errors import UsageError

pytestmark = [pytest.mark.long, pytest.mark.in_ci_with(server=[SQLite, PostgreSQL, MySQL])]
on_all = on(SQLite, PostgreSQL, MariaDB, MySQL)
on_servers = on(PostgreSQL, MariaDB, MySQL)
ROOT = Path(__file__).parents[4]
CART = {"ownerName": "ann", "my_field": "book"}
TEN = {f"field{number}": "v" for number in range(10)}
WAYS = [{"engine": "auto"}, {"engine": "python"}, {"workers": 2}]
in_each_way = pytest.mark.parametrize("way", WAYS, ids=["engine", "python", "workers"])


@pytest.fixture
def server(request, shared_servers, tmp_path):
    return SQLite(tmp_path / "db") if request.param is SQLite else shared_servers.of(request.param)


@pytest.fixture
def where(server, table, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    return {"database": server.database, "properties": server.properties, "table": table, "recordcount": 20}


class Carts(ycsbpy.Workload):
    """Its load inserts ``loads``. Its run writes ``updates`` in one operation, and otherwise reads ``reads``."""

    batches = True

    def __init__(self, fields=None, loads=CART, updates=None, reads=None, updates_at=5):
        self.fields, self.loads, self.updates, self.reads, self.updates_at = fields, loads, updates, reads, updates_at
        self.numbers = []

    def draw(self, phase, number):
        self.numbers.append(number)
        if phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, f"k{number}", values=self.loads)
        if self.updates and number == self.updates_at:
            return Operation(number, OpKind.UPDATE, "k1", values=self.updates)
        return Operation(number, OpKind.READ, "k1", fields=self.reads)

    def draw_as(self, kind, phase, number):
        return self.draw(phase, number)


class Reader(Carts):
    def completed(self, phase, operation, result):
        self.row = {name: value.decode() for name, value in result.row.items()}


def read_row(where, **arguments):
    reader = Reader(**arguments)
    assert ycsbpy.run(reader, operationcount=1, **where).accounting.ok == 1
    return reader.row


def advised_fields(command, workload, **arguments):
    """Run a job that must be ended, and return what the line in its message declares."""
    with pytest.raises(UsageError) as raised:
        command(workload, **arguments)
    pasted = {"ycsbpy": ycsbpy}
    exec(str(raised.value).rpartition("): ")[2], pasted)
    return pasted["fields"]


def alterations(summary):
    return [problem.text.split()[0] for problem in summary.problems if " the column" in problem.text]


def has_column(server, table, name):
    try:
        server.sql(f"SELECT count({name}) FROM {table}")
    except ProgramError, sqlite3.OperationalError:
        return False
    return True


# -- with fields


@on_all
@in_each_way
def test_a_new_table_has_just_the_declared_columns(server, table, where, way):
    carts = Carts(Fields(*CART, "note", length=300), updates={"note": "x" * 300})
    load = ycsbpy.load(carts, **where, **way)
    run = ycsbpy.run(carts, operationcount=10, **where, **way)
    assert (load.accounting.ok, run.accounting.ok, alterations(load) + alterations(run)) == (20, 10, [])
    assert carts.numbers == ([] if "workers" in way else [*range(20), *range(10)])
    assert server.sql(f"SELECT sum(length(note)) FROM {table}") == "300"
    assert not has_column(server, table, "field0")
    assert ycsbpy.drop(**where).is_whole


@on_all
@pytest.mark.parametrize("workers", [None, 2])
def test_a_table_of_ours_is_altered_before_the_first_operation(server, table, where, workers):
    ycsbpy.load(Carts(Fields(*CART)), **where)
    carts = Carts(Fields(*CART, "note", length=3000), updates={"note": "new", "my_field": "x" * 3000})
    for expected in (["added"] if isinstance(server, SQLite) else ["added", "widened"], []):
        run = ycsbpy.run(carts, operationcount=10, workers=workers, **where)
        assert (run.accounting.ok, alterations(run)) == (10, expected)
    assert server.sql(f"SELECT length(note) + length(my_field) FROM {table} WHERE YCSB_KEY = 'k1'") == "3003"
    assert ycsbpy.drop(**where).is_whole


@on(MariaDB, MySQL)
@pytest.mark.parametrize(("loaded", "declared", "length"), [(2, 202, 50), (70, 170, 50), (70, 70, 120)])
def test_columns_are_added_and_widened_beyond_the_limit_of_a_row(where, loaded, declared, length):
    old, new = (
        {f"c{number}": "x" * size for number in range(count)} for count, size in ((loaded, 1), (declared, length))
    )
    ycsbpy.load(Carts(Fields(*old), loads=old), **where)
    assert ycsbpy.run(Carts(Fields(*new, length=length), updates=new), operationcount=9, **where).accounting.ok == 9


@on_all
def test_a_table_of_the_user_is_never_altered(server, table, where):
    columns = "YCSB_KEY VARCHAR(64) PRIMARY KEY, ownerName VARCHAR(9) NOT NULL, my_field VARCHAR(9)"
    server.sql(f"CREATE TABLE {table} ({columns})")
    with pytest.raises(UsageError, match="not a benchmark table"):
        ycsbpy.drop(Carts, **where)
    assert ycsbpy.load(Carts(Fields(*CART)), **where).accounting.ok == 20
    with pytest.raises(UsageError, match="has no column note"):
        ycsbpy.run(Carts(Fields(*CART, "note")), operationcount=10, **where)
    assert not has_column(server, table, "note")


@on_servers
def test_a_user_who_may_not_alter_tables_loads_shards(server, table, where):
    privileges = "CREATE ON SCHEMA public" if server.database == "pg" else "SELECT, INSERT, CREATE ON test.*"
    server.sql(f"CREATE USER {table}; GRANT {privileges} TO {table}")
    where |= {"properties": server.properties | {f"{server.database}.user": table}, "ignoremanifest": True}
    for shard in ("0/2", "1/2"):
        assert ycsbpy.load(Carts(Fields(*CART)), shard=shard, threads=2, seed=1, **where).accounting.ok == 10


@on_all
@pytest.mark.parametrize("command", [ycsbpy.drop, ycsbpy.load], ids=["drop", "dropdata"])
def test_a_drop_spares_a_column_of_the_user(server, table, where, command):
    class Declares(Carts):
        fields = Fields(*CART)

        def __init__(self):
            super().__init__(Declares.fields)

    ycsbpy.load(Declares, **where)
    server.sql(f"ALTER TABLE {table} ADD COLUMN email VARCHAR(100)")
    with pytest.raises(UsageError, match="email"):
        command(Declares, dropdata=True, **where)
    assert server.sql(f"SELECT count(*) FROM {table}") == "20"
    server.sql(f"ALTER TABLE {table} DROP COLUMN email")
    command(Declares, dropdata=True, **where)


@on_all
def test_a_sweep_lengthens_the_values_in_a_class_s_own_table(server, where):
    class Sized(ycsbpy.Workload):
        table = where.pop("table")
        properties = (Property("carts.size", Kind.INT, "1", "The length of a value."),)

        @classmethod
        def from_config(cls, config, seed):
            workload = cls()
            workload.fields = Fields("items", length=config.integer("carts.size"))
            return workload

        def draw(self, phase, number):
            return Operation(number, OpKind.INSERT, f"k{number}", values={"items": "x" * self.fields.length})

    result = ycsbpy.sweep(Sized, vary={"carts.size": [5, 500]}, operationcount=5, quiet=True, **where)
    assert result.exit_code == 0
    assert server.sql(f"SELECT min(length(items)) FROM {Sized.table}") == "500"


@on_all
@pytest.mark.parametrize("source", ["examples/own_workload.py", "examples/moving_hot_range.py", "the manual"])
@pytest.mark.each_value_once
def test_the_published_classes_run(server, table, where, source):
    file = ROOT / source
    if source == "the manual":
        file = Path("carts.py")
        page = (ROOT / "docs/reference/workload-classes.md").read_text()
        file.write_text(re.search(r"```python\n(.*?)```", page, re.DOTALL)[1])
    invoke(server, f"load -P {file}", table=table, recordcount=20)
    invoke(server, f"run -P {file}", table=table, recordcount=20, operationcount=3)
    invoke(server, f"drop -P {file} --yes", table=table)
    assert not has_column(server, table, "YCSB_KEY")


# -- another field


@on_all
@in_each_way
def test_a_load_ends_with_a_line_that_makes_it_work(server, table, where, way):
    loads = CART | {"story": "é" * 300}
    fields = advised_fields(ycsbpy.load, Carts(loads=loads), **where, **way)
    assert fields.names == tuple(loads)
    assert server.sql(f"SELECT count(*) + count(field9) FROM {table}") == "0"
    assert ycsbpy.load(Carts(fields, loads=loads), **where, **way).accounting.ok == 20
    assert read_row(where, fields=fields) == loads


@on_all
@in_each_way
@pytest.mark.parametrize("declared", [None, Fields(*CART)], ids=["none", "some"])
@pytest.mark.each_value_once
def test_a_late_field_ends_a_timed_run_and_alters_nothing(server, table, where, way, declared):
    """With workers, only one meets the field, and the other must not run on."""
    ycsbpy.load(Carts(Fields(*CART)), **where)
    updates = {"my_field": "pen", "note": "new"}
    carts = Carts(declared, updates=updates, updates_at=1100)
    fields = advised_fields(ycsbpy.run, carts, duration=3600, threads=2, **where, **way)
    assert sorted(fields.names) == sorted([*CART, "note"])
    assert (has_column(server, table, "note"), read_row(where)) == (False, CART)
    assert ycsbpy.run(Carts(fields, updates=updates), operationcount=9, **where, **way).accounting.ok == 9
    assert read_row(where) == CART | updates


@on_all
def test_a_field_in_a_batch_or_a_warm_up_ends_the_job(where):
    assert advised_fields(ycsbpy.load, Carts(), **where | {"batch.size": 4}).names == tuple(CART)
    ycsbpy.load(Carts(loads=TEN), **where)
    carts = Carts(updates={"note": "new"})
    assert advised_fields(ycsbpy.run, carts, warmuptime=3600, operationcount=1, **where).names == (*TEN, "note")


@on_all
def test_an_undeclared_field_is_not_written_to_a_column_that_reads_would_omit(where):
    ycsbpy.load(Carts(Fields(*CART)), **where)
    assert advised_fields(ycsbpy.load, Carts(Fields("ownerName")), **where).names == tuple(CART)


@on_all
def test_a_read_of_a_field_without_a_column_ends_the_run(where):
    ycsbpy.load(Carts(Fields(*CART)), **where)
    assert read_row(where, reads=["YCSB_KEY", "ownerName"]) == {"YCSB_KEY": "k1", "ownerName": "ann"}
    carts = Carts(Fields(*CART), reads=["my_field", "ownr"])
    assert advised_fields(ycsbpy.run, carts, operationcount=3, **where).names == (*CART, "ownr")


@on_servers
def test_a_value_that_is_too_long_ends_the_job(server, table, where):
    assert ycsbpy.load(Carts(loads={"field0": "é" * 100}), **where).accounting.ok == 20
    loads = {"field0": "é" * 101}
    fields = advised_fields(ycsbpy.load, Carts(loads=loads), **where)
    assert ycsbpy.load(Carts(fields, loads=loads), **where).accounting.ok == 20
    assert server.sql(f"SELECT min(char_length(field0)) FROM {table}") == "101"


# -- without fields


@on_all
@in_each_way
def test_a_class_with_ycsbs_fields_declares_nothing(where, way):
    carts = Carts(loads={"field0": "v"}, updates={"field9": "new"})
    for dropdata in (False, False, True):
        assert ycsbpy.load(carts, dropdata=dropdata, **where, **way).accounting.ok == 20
    assert ycsbpy.run(carts, operationcount=10, **where, **way).accounting.ok == 10
    assert read_row(where) == {"field0": "v", "field9": "new"}
    assert ycsbpy.drop(**where).is_whole


@on_all
@pytest.mark.parametrize("fields", [None, Fields()], ids=["none", "empty"])
def test_a_class_that_names_no_fields_reads_those_of_the_table(where, fields):
    ycsbpy.load(Carts(Fields(*CART)), **where)
    assert read_row(where, fields=fields) == CART


@on_all
def test_a_table_without_metadata_is_read_whole_and_dropped(where):
    loads = TEN | {"tenant": "v"}
    ycsbpy.load(Carts(Fields(*loads), loads=loads), ignoremanifest=True, **where)
    assert read_row(where) == loads
    assert ycsbpy.drop(Carts, **where).is_whole


@on_all
def test_a_check_of_the_table_reads_the_columns_of_the_class(where):
    class Checks(Carts):
        checks_table = True

        def __init__(self):
            super().__init__(Fields(*CART))

        async def check_table(self, driver, say):
            result = driver.read(self.table, b"k1", None)
            rows.append(dict((result if isinstance(result, ycsbpy.Result) else await result).row))
            return "fine"

    rows = []
    ycsbpy.load(Checks, **where)
    ycsbpy.verify_data(Checks, **where)
    assert rows == [{"ownerName": b"ann", "my_field": b"book"}]
