"""``dropdata`` never re-creates a table of the user's, and deletes none of its rows before a refusal."""

import pytest
from mysql_family import MySQL
from serverkit import invoke
from servers import MariaDB, PostgreSQL
from shared_servers import on
from sqlite_file import SQLite

import ycsbpy
from ycsbpy import Fields, Operation, OpKind
from ycsbpy.errors import UsageError

KEY = "YCSB_KEY VARCHAR(64) PRIMARY KEY"
CUSTOMERS = f"({KEY}, email VARCHAR(80) NOT NULL UNIQUE, note VARCHAR(90) DEFAULT 'none', story TEXT)"
with_workers = pytest.mark.parametrize("workers", [None, 2])


pytestmark = [pytest.mark.long, pytest.mark.in_ci_with(server=[SQLite, PostgreSQL, MariaDB])]
on_servers = on(PostgreSQL, MariaDB, MySQL)
on_all = on(SQLite, PostgreSQL, MariaDB, MySQL)


@pytest.fixture
def server(request, shared_servers, tmp_path):
    return SQLite(tmp_path / "db") if request.param is SQLite else shared_servers.of(request.param)


@pytest.fixture
def reload(server, table):
    def load(workload, **more):
        place = {"database": server.database, "properties": server.properties, "table": table}
        return ycsbpy.load(workload, recordcount=20, dropdata=True, **place, **more)

    return load


class Writes(ycsbpy.Workload):
    def __init__(self, *names, length=1):
        self.names = names
        self.length = length
        self.fields = Fields(*names, length=length)

    def draw(self, phase, number):
        values = dict.fromkeys(self.names, str(number).ljust(self.length, "x"))
        return Operation(number, OpKind.INSERT, f"k{number}", values=values)


def definition_of(server, table):
    """The table's columns, constraints, indexes and triggers, as the server describes them."""
    if server.database == "sqlite":
        text = server.sql(f"SELECT name, sql FROM sqlite_master WHERE tbl_name = '{table}'")
        return {part.strip(")") for line in text.splitlines() for part in line.split(", ")}
    if server.database == "mysql":
        return {line.rstrip(",") for line in server.sql(f"SHOW CREATE TABLE {table}").split("\\n")}
    columns = "SELECT column_name, data_type, character_maximum_length, is_nullable, column_default"
    columns += f" FROM information_schema.columns WHERE table_name = '{table}'"
    indexes = f"SELECT indexdef FROM pg_indexes WHERE tablename = '{table}'"
    return {*server.sql(columns).splitlines(), *server.sql(indexes).splitlines()}


def create_with_row(server, table, columns):
    server.sql(f"CREATE TABLE {table} {columns}")
    first_field = columns.split(", ")[1].split()[0]
    server.sql(f"INSERT INTO {table} (YCSB_KEY, {first_field}) VALUES ('user100', 'a')")
    return definition_of(server, table)


def count(server, table, condition="1 = 1"):
    return int(server.sql(f"SELECT count(*) FROM {table} WHERE {condition}"))


@on_all
@with_workers
def test_the_table_keeps_its_definition_and_gains_a_missing_column(server, table, reload, workers):
    before = create_with_row(server, table, CUSTOMERS)
    warnings = [
        problem.text
        for problem in reload(Writes("email", "note", "story", "owner", length=2), workers=workers).problems
    ]
    [added] = definition_of(server, table) - before
    assert "owner" in added
    assert before < definition_of(server, table)
    assert (count(server, table), count(server, table, "owner IS NOT NULL")) == (20, 20)
    assert sum("added the column owner" in text for text in warnings) == 1


@on_all
@with_workers
def test_records_without_a_required_column_are_refused_before_any_deletion(server, table, reload, workers):
    before = create_with_row(server, table, CUSTOMERS)
    for _ in range(2):
        with pytest.raises(UsageError, match="email"):
            reload(Writes("owner"), workers=workers)
        assert (definition_of(server, table), count(server, table, "YCSB_KEY = 'user100'")) == (before, 1)


@on_all
@with_workers
def test_a_class_without_fields_empties_only_a_table_with_ycsbs_columns(server, table, reload, workers):
    undeclared = Writes("field1")
    undeclared.fields = None
    before = create_with_row(server, table, f"({KEY}, email TEXT)")
    with pytest.raises(UsageError, match=r'Fields\("email"\)'):
        reload(undeclared, workers=workers)
    assert (definition_of(server, table), count(server, table)) == (before, 1)
    server.sql(f"ALTER TABLE {table} RENAME COLUMN email TO field0")
    reload(undeclared, workers=workers)
    assert (count(server, table), count(server, table, "field1 IS NOT NULL")) == (20, 20)


@with_workers
@on_servers
def test_a_short_column_with_attributes_is_left_to_the_user(server, table, reload, workers):
    before = create_with_row(server, table, CUSTOMERS)
    with pytest.raises(UsageError, match="more room in the column email"):
        reload(Writes("email", "note", "story", length=81), workers=workers)
    assert (definition_of(server, table), count(server, table)) == (before, 1)


@on_all
@with_workers
def test_the_table_of_another_tool_gets_room_for_ycsbs_records(server, table, reload, workers):
    create_with_row(server, table, f"({KEY}, FIELD0 VARCHAR(10))")
    server.sql(f"CREATE INDEX {table}_index ON {table} (FIELD0)")
    summary = reload("workloada", fieldcount=2, fieldlength=300, workers=workers)
    assert (count(server, table), count(server, table, "length(FIELD0) + length(FIELD1) = 600")) == (20, 20)
    assert f"{table}_index" in str(definition_of(server, table))
    assert "without a check" not in str(summary.problems)


@on_servers
def test_a_column_of_the_wrong_type_is_refused_before_any_deletion(server, table, reload):
    before = create_with_row(server, table, f"({KEY}, field0 VARCHAR(100), field1 INTEGER)")
    with pytest.raises(UsageError, match="field1"):
        reload("workloada", fieldcount=2)
    assert (definition_of(server, table), count(server, table)) == (before, 1)


@on_all
def test_a_class_finds_the_table_empty(server, table, reload):
    rows_at_first_draw = []

    class Counts(Writes):
        def draw(self, phase, number):
            if number == 0:
                rows_at_first_draw.append(count(server, table))
            return super().draw(phase, number)

    create_with_row(server, table, f"({KEY}, email TEXT)")
    for _ in range(2):
        reload(Counts("email"))
    assert rows_at_first_draw == [0, 0]


@on_servers
def test_what_the_user_has_added_to_a_replaced_table_of_ycsbpy_is_named_once(server, table, reload):
    reload(Writes("owner"))
    change = "ALTER owner SET" if server.database == "pg" else "MODIFY owner VARCHAR(100)"
    server.sql(f"ALTER TABLE {table} {change} NOT NULL")
    [lost] = (problem.text for problem in reload(Writes("city")).problems if "attributes" in problem.text)
    assert lost.startswith("lost with the table")


@on(SQLite)
@pytest.mark.parametrize("workload", ["workloada", Writes("field0", "owner")], ids=["core", "class"])
def test_sqlite_keeps_indexes_and_triggers_and_fires_none(server, table, reload, workload):
    reload("workloada")
    server.sql("CREATE TABLE orders AS SELECT 1 AS id")
    server.sql(f"CREATE INDEX mine ON {table} (FIELD0)")
    server.sql(f"CREATE TRIGGER cascades AFTER DELETE ON {table} BEGIN DELETE FROM orders; END")
    server.sql(f"INSERT INTO {table} (YCSB_KEY) VALUES ('old')")
    before = definition_of(server, table)
    reload(workload)
    assert before <= definition_of(server, table)
    assert (count(server, table), count(server, "orders")) == (20, 1)


@on_all
@pytest.mark.parametrize("command", ["drop --yes", "drop --yes --all-keys", "load -p dropdata=true -p recordcount=2"])
def test_a_view_is_neither_dropped_nor_called_dropped(server, table, command):
    create_with_row(server, f"{table}_base", f"({KEY}, field0 VARCHAR(100))")
    server.sql(f"CREATE VIEW {table} AS SELECT * FROM {table}_base")
    assert "is a view" in invoke(server, command, 2, table=table, fieldcount=1).stderr
    assert count(server, table) == 1
