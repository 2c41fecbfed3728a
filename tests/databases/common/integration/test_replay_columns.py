"""On every SQL database, a trace declares the fields that it contains."""

import json

import pytest
from mysql_family import MySQL
from serverkit import invoke
from servers import MariaDB, PostgreSQL
from shared_servers import on
from sqlite_file import SQLite

import ycsbpy
from ycsbpy.errors import RunError, UsageError

pytestmark = [
    pytest.mark.long,
    on(SQLite, PostgreSQL, MariaDB, MySQL),
    pytest.mark.in_ci_with(server=[SQLite, PostgreSQL, MariaDB]),
]
READ = {"kind": "read", "key": "a"}


@pytest.fixture
def server(request, shared_servers, tmp_path):
    return SQLite(tmp_path / "db") if request.param is SQLite else shared_servers.of(request.param)


@pytest.fixture
def where(server, table):
    return {"database": server.database, "properties": server.properties, "table": table}


@pytest.fixture
def trace(tmp_path):
    def write(*lines):
        file = tmp_path / "trace.jsonl"
        file.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        return file

    return write


def insert(key="a", **values):
    return {"kind": "insert", "key": key, "values": values}


@pytest.mark.parametrize("flags", ["", "--preload"])
def test_a_trace_that_inserts_what_it_reads_needs_no_load(server, table, trace, tmp_path, flags):
    file, report = trace({"kind": "insert", "key": "a", "size": 300}, READ), tmp_path / "report.json"
    invoke(server, f"replay {file} {flags} --json {report}", table=table)
    assert ycsbpy.read_document(str(report)).phases[-1].accounting.ok == 2
    assert server.sql(f"SELECT length(field0) FROM {table}") == "300"


def test_a_trace_that_only_reads_creates_no_table(server, where, trace):
    try:
        assert ycsbpy.replay(trace(READ), **where).accounting.ok == 0
    except RunError as error:
        assert "no such table" in str(error)  # noqa: PT017  SQLite reports that for each operation
    assert not ycsbpy.drop(**where).is_whole


@pytest.mark.parametrize("engine", ["auto", "python"])
@pytest.mark.parametrize("preload", [False, True])
@pytest.mark.each_value_once
def test_the_fields_of_a_trace_become_columns(server, table, where, trace, engine, preload):
    update = {"kind": "update", "key": "a", "values": {"itemList": "x" * 500}}
    lines = [insert(owner="ann"), update, READ, READ | {"fields": ["owner", "note"]}]
    if preload:
        lines.append({"kind": "read", "key": "earlier"})
    for _ in range(2):
        summary = ycsbpy.replay(trace(*lines), preload=preload, engine=engine, **where)
        assert (summary.accounting.ok, "column" in str(summary.problems)) == (len(lines), False)
    assert server.sql(f"SELECT length(owner) + length(itemList) FROM {table} WHERE YCSB_KEY = 'a'") == "503"
    assert ycsbpy.drop(**where).is_whole


def test_a_loaded_table_gains_the_fields_and_keeps_its_records_whole(server, table, where, trace):
    ycsbpy.load("workloada", recordcount=3, insertorder="ordered", **where)
    update = {"kind": "update", "key": "user1", "values": {"owner": "ann"}}
    assert ycsbpy.replay(trace(update, insert("user2", owner="bob")), **where).accounting.ok == 2
    assert server.sql(f"SELECT 10 * count(owner) + count(field9) FROM {table}") == "22"  # an insert replaces a record
    assert ycsbpy.drop(**where).is_whole


def test_a_table_of_the_user_needs_only_the_fields_of_the_trace(server, table, where, trace):
    server.sql(f"CREATE TABLE {table} (YCSB_KEY VARCHAR(64) PRIMARY KEY, owner VARCHAR(3))")
    with pytest.raises(UsageError, match="has no column note"):
        ycsbpy.replay(trace(insert(owner="ann"), insert(note="new")), **where)
    assert server.sql(f"SELECT count(*) FROM {table}") == "0"
    assert ycsbpy.replay(trace(insert(owner="änn"), READ), **where).accounting.ok == 2


def test_a_new_field_in_the_streamed_part_ends_the_replay(where, trace, monkeypatch):
    monkeypatch.setattr("ycsbpy.commands.replay._MAX_OPERATIONS_VALIDATED_AHEAD", 2)
    file = trace(insert(owner="ann"), READ, insert(owner="bob"), READ, insert(note="new"))
    assert ycsbpy.replay(file, operationcount=4, **where).accounting.ok == 4
    with pytest.raises(UsageError, match=r"field note.* pipe"):
        ycsbpy.replay(file, operationcount=5, **where)
