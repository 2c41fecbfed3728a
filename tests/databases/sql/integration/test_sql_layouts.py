"""``dropdata`` keeps the layout that the owner has given an SQL table, and reports name that layout."""

import pytest
from mysql_family import MySQL
from serverkit import invoke
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy

SMALL = {"recordcount": 6, "fieldcount": 1, "dropdata": True}
COLUMNS = "(YCSB_KEY VARCHAR(64) PRIMARY KEY, FIELD0 VARCHAR(100))"
BY_KEY = f"CREATE TABLE T {COLUMNS} PARTITION BY KEY (YCSB_KEY) PARTITIONS 4"
BY_HASH = (
    f"CREATE TABLE T {COLUMNS} PARTITION BY HASH (YCSB_KEY);"
    "CREATE TABLE T_0 PARTITION OF T FOR VALUES WITH (MODULUS 2, REMAINDER 0);"
    "CREATE TABLE T_1 PARTITION OF T FOR VALUES WITH (MODULUS 2, REMAINDER 1)"
)


def create(server, table, definition):
    """The definition calls the table ``T``. It gets a row that no load writes."""
    server.sql(definition.replace(" T ", f" {table} ").replace(" T_", f" {table}_"))
    assert server.sql(f"INSERT INTO {table} VALUES ('user1', 'old'); SELECT count(*) FROM {table}") == "1"


def load(server, table, **properties):
    return ycsbpy.load(database=server.database, **{**server.properties, "table": table, **SMALL, **properties})


def load_and_index(server, table):
    load(server, table)
    server.sql(f"CREATE INDEX {table}_index ON {table} (FIELD0)")


@pytest.mark.parametrize(
    ("server", "definition", "layout"),
    [
        (MariaDB, BY_KEY, "4 partitions by key"),
        (MariaDB, f"CREATE TABLE T {COLUMNS} ENGINE=MyISAM", "ENGINE=MyISAM"),
        (MariaDB, f"CREATE TABLE T {COLUMNS} ROW_FORMAT=COMPRESSED", "ROW_FORMAT=COMPRESSED"),
        pytest.param(MySQL, BY_KEY, "4 partitions by key", marks=pytest.mark.release),
        (PostgreSQL, BY_HASH, "2 partitions by hash"),
        (PostgreSQL, f"CREATE UNLOGGED TABLE T {COLUMNS} WITH (fillfactor=50)", "fillfactor=50, UNLOGGED"),
    ],
    indirect=["server"],
    ids=[
        "mariadb-partitions",
        "mariadb-engine",
        "mariadb-format",
        "mysql",
        "postgresql-partitions",
        "postgresql-options",
    ],
)
def test_dropdata_empties_the_table_and_keeps_its_layout(server, table, definition, layout):
    create(server, table, definition)
    told = invoke(server, "load", table=table, **SMALL).output
    assert f"emptied the table {table}\n" in told
    assert f"\nit keeps {layout}\n" in told
    assert f"Layout: {layout}\n" in told
    assert server.sql(f"SELECT count(*) FROM {table}") == "6"
    assert load(server, table).diagnosis.setup.layout == layout  # the server is asked anew


@on(MariaDB, PostgreSQL)
def test_a_table_of_ycsbpy_that_cannot_hold_the_records_is_replaced_with_a_warning(server, table):
    load_and_index(server, table)
    told = invoke(server, "load", table=table, **SMALL | {"fieldcount": 2}).output
    assert f"warning: lost with the table: the index {table}_index; it could not stay" in told
    assert "because it has no column field1" in told
    assert "Layout" not in told


@on(MariaDB, PostgreSQL)
@pytest.mark.parametrize("workers", [None, 2])
def test_the_loss_of_an_index_reaches_the_summary_and_the_report(server, table, tmp_path, workers):
    load_and_index(server, table)
    file = tmp_path / "load.json"
    summary = load(server, table, fieldcount=2, workers=workers, save=file)
    (warning,) = (problem.text for problem in summary.problems if f"{table}_index" in problem.text)
    assert warning in ycsbpy.read_document(file).warnings


@on(MariaDB)
def test_a_comparison_and_a_sweep_say_that_layouts_differ(server, table, tmp_path):
    create(server, f"{table}a", BY_KEY)
    files = [str(tmp_path / f"{end}.json") for end in "ab"]
    for end, file in zip("ab", files, strict=True):
        load(server, table + end, save=file)
    layouts = '"4 partitions by key", none named'
    assert f"the table's layout ({layouts})" in " ".join(ycsbpy.compare(*files).warnings)
    earlier = tmp_path / "earlier.json"  # of a release that did not look at layouts
    earlier.write_text((tmp_path / "a.json").read_text().replace('"layout"', '"unknown"'))
    assert "layout" not in " ".join(ycsbpy.compare(str(earlier), files[0]).warnings)
    sweep = f"sweep -P workloadc --vary table={table}a,{table}b --out {tmp_path}/sweep"
    told = invoke(server, sweep, recordcount=6, fieldcount=1, operationcount=10).output
    assert f"the table's layout ({layouts})" in " ".join(told.split())
