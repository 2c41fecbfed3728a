"""A table that has rows is deleted only on request, and is named when that happens."""

import pytest
from ownershipkit import AppDatabase, scenario_of
from scenariokit import load, run
from serverkit import invoke, said
from servers import MariaDB, PostgreSQL
from shared_servers import on

from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.errors import RunError, UsageError

pytestmark = on(MariaDB, PostgreSQL)
ITEM, RECORD = "CREATE TABLE item (id int)", "INSERT INTO item VALUES (1)"
ORDERS = "CREATE TABLE IF NOT EXISTS orders (id int)"


@pytest.fixture
def app(server):
    with AppDatabase(server) as database:
        database.sql("CREATE TABLE orders (id int); INSERT INTO orders VALUES (7)")
        yield database


def test_a_copy_with_other_tables_needs_dropdata(app, tmp_path):
    copy = tmp_path / "copy.py"
    copy.write_text(builtin_scenario_paths()["oltp"].read_text().replace("oltp_rows", "my_rows"))
    load(app, "oltp", recordcount=3)
    for flags in ("", "--ignore-manifest", "-p insertcount=2"):
        assert "dropdata" in invoke(app, f"load -P {copy} {flags}", 2, recordcount=3).output
    invoke(app, "verify data -P oltp")
    assert "dropped the table oltp_rows" in said(app, f"load -P {copy}", recordcount=3, dropdata=True)


def test_empty_tables_do_not_take_a_full_one_along(app):
    scenario = scenario_of(ITEM, "CREATE TABLE queue (id int)", tables=["queue"], record=RECORD)
    load(app, scenario)
    with pytest.raises(UsageError, match="dropdata"):
        load(app, scenario)
    assert app.sql("SELECT COUNT(*) FROM item") == "2"


def test_the_rows_of_a_failed_schema_stay(app):
    with pytest.raises(RunError):
        load(app, scenario_of(ITEM, RECORD, "SELECT nonsense"))
    with pytest.raises(UsageError, match="dropdata"):
        load(app, scenario_of(ITEM))
    assert app.sql("SELECT id FROM item") == "1"


def test_a_table_that_the_schema_has_tried_to_create_keeps_its_rows(app):
    load(app, scenario_of(ITEM))
    for edited in (
        scenario_of(ITEM, before_run=[ORDERS, "TRUNCATE orders"]),
        scenario_of(ITEM, ORDERS, before_run=["TRUNCATE orders"]),
    ):
        with pytest.raises(UsageError, match="orders"):
            run(app, edited, force=True)  # which overrides only the check for a changed schema
    load(app, scenario_of(ITEM, ORDERS), dropdata=True)
    for statement in ("TRUNCATE orders", "DELETE FROM orders WHERE id > 0", "DROP TABLE orders"):
        with pytest.raises(UsageError, match="orders"):
            run(app, scenario_of(ITEM, ORDERS, before_run=[statement]))
    with pytest.raises(UsageError, match="orders"):
        run(app, scenario_of(ITEM, ORDERS, operation="DELETE FROM orders WHERE id > 0"))
    run(app, scenario_of(ITEM, ORDERS, before_run=["TRUNCATE item"], operation="SELECT * FROM orders"))
    app.drop(scenario_of(ITEM, ORDERS, before_drop=["DELETE FROM orders WHERE id > 0"]))
    assert app.sql("SELECT id FROM orders") == "7"


@pytest.mark.parametrize("tables", [["item"], []])
def test_before_drop_can_save_a_table_by_a_rename(app, tables):
    scenario = scenario_of(ITEM, tables=tables, record=RECORD, before_drop=["ALTER TABLE item RENAME TO saved"])
    load(app, scenario)
    assert "dropped" not in str(app.drop(scenario))
    app.drop(scenario)
    assert app.sql("SELECT COUNT(*) FROM saved") == "2"
