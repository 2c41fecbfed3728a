"""ycsbpy uses the rows that go-ycsb was recorded to load, and loads the same ones."""

import pytest
from serverkit import invoke
from servers import MariaDB, PostgreSQL, Redis
from shared_servers import on
from stored_rows import RECORDS, ROWS_ON, SHAPE, recorded, restore, rows_on

from ycsbpy.report.document import read_document

AS_GO_YCSB = {**SHAPE, "profile": "go-ycsb"}
COMPLETE = f"{RECORDS} of {RECORDS} records are there"


@on(*ROWS_ON)
def test_its_rows_are_checked_updated_and_dropped_here(server, table):
    restore(server, table)
    invoke(server, "run -P workloada", table=table, operationcount=50, **AS_GO_YCSB)
    assert COMPLETE in invoke(server, "verify data", table=table, **AS_GO_YCSB).stdout
    assert rows_on(server, table).read() == recorded(server.name)["rows"]
    invoke(server, "drop --yes", table=table)
    assert COMPLETE not in invoke(server, "verify data", 3, table=table, **AS_GO_YCSB).stdout


@on(*ROWS_ON)
@pytest.mark.in_ci_with(server=[PostgreSQL, Redis])
def test_its_command_lines_need_only_the_name_of_the_program_changed(server, table, tmp_path):
    restore(server, table)
    for command in ("load", "run"):
        result = invoke(server, f"{command} -P workloada", 2, table=table, profile="ycsb", **SHAPE)
        assert "-p profile=go-ycsb" in result.stderr
    for command in ("run --ignore-manifest", "run", "verify data", "load --ignore-manifest", "load", "load"):
        invoke(server, f"{command} -P workloada --json {tmp_path}/r.json", table=table, operationcount=20, **SHAPE)
        document = read_document(f"{tmp_path}/r.json")
        assert document.profile == "go-ycsb"
        assert any("keys of go-ycsb" in warning for warning in document.warnings), command
        assert rows_on(server, table).read() == recorded(server.name)["rows"]


@on(*ROWS_ON)
@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.release
def test_the_same_rows_are_loaded_here(server, table, engine):
    invoke(server, "load -P workloada", table=table, engine=engine, **AS_GO_YCSB)
    assert rows_on(server, table).read() == recorded(server.name)["rows"]


@on(MariaDB, PostgreSQL)
def test_a_description_does_not_outlive_a_table_that_go_ycsb_replaces(server, table):
    """go-ycsb drops single tables only in SQL."""
    run = {"table": table, "operationcount": 50, **AS_GO_YCSB}
    invoke(server, "load", table=table, recordcount=50, fieldcount=3)
    invoke(server, "run -P workloada", 2, **run)
    server.sql(f"DROP TABLE {table}")
    restore(server, table)
    assert "its manifest is not used" in invoke(server, "run -P workloada", **run).stderr
    assert COMPLETE in invoke(server, "verify data", **run).stdout
