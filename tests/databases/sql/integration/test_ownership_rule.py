"""A scenario owns only what its load has newly created, and a drop says what it deletes and what it keeps."""

import contextlib
import json

import pytest
from ownershipkit import AppDatabase, scenario_of
from scenariokit import load, run
from serverkit import ask, notes, said
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.commands.drop import drop
from ycsbpy.drivers.registry import driver_properties
from ycsbpy.errors import RunError, UsageError
from ycsbpy.scenario.config import load_config_with_scenario

on_both = on(MariaDB, PostgreSQL)
ITEM, EXTRA = "CREATE TABLE item (id int)", "CREATE TABLE extra (id int)"
RECORD = "INSERT INTO item VALUES (1)"


@pytest.fixture
def app(server):
    with AppDatabase(server) as database:
        database.sql("CREATE TABLE orders (id int); INSERT INTO orders VALUES (7)")
        yield database


def sweep(app, scenario, folder, vary, **options):
    properties = {**app.properties, "diagnosis": False, "operationcount": 1}
    result = ycsbpy.sweep(scenario, vary=vary, out=folder, database=app.database, properties=properties, **options)
    assert result.exit_code == 0, result.problems


def kept(dropped):
    return " ".join(line for line in dropped.remarks if line.startswith("kept"))


def as_released(app, *members):
    """Leave only these members in the note, beside those that all releases have written."""
    stored = json.loads(notes(app, "app")["created"])
    note = {name: stored[name] for name in ("format", "tables", "ready", "unfinished", *members)}
    ask(app, "app", lambda _, table: table.write_metadata("created", json.dumps(note)))


def function(app, result):
    body = f"DETERMINISTIC RETURN {result}" if app.is_mysql else f"LANGUAGE sql AS 'SELECT {result}'"
    return f"CREATE OR REPLACE FUNCTION price() RETURNS int {body}"


@pytest.mark.in_ci_with(server=[MariaDB])
@on_both
def test_a_sweep_keeps_the_snapshot_that_before_run_has_made(app, tmp_path):
    seen = []
    restore = ["CREATE TABLE IF NOT EXISTS snapshot AS SELECT * FROM orders", "DELETE FROM orders"]
    restore += ["INSERT INTO orders SELECT * FROM snapshot", "CREATE INDEX IF NOT EXISTS by_id ON orders (id)"]
    restore += ["DROP TABLE IF EXISTS scratch; CREATE TABLE scratch (id int)"]
    restore += [lambda: seen.append(app.sql("SELECT id FROM orders"))]
    scenario = scenario_of(before_run=restore, operation="DELETE FROM orders")
    sweep(app, scenario, tmp_path, {"threadcount": [1, 2]})
    assert seen == ["7", "7"]
    remarks = kept(app.drop(scenario))
    assert all(name in remarks for name in ("snapshot", "scratch", "by_id"))
    assert app.tables() == {"orders", "snapshot", "scratch"}


@on_both
def test_a_rename_changes_no_owner(app):
    renames = ["ALTER TABLE extra RENAME TO spare", "ALTER TABLE orders RENAME TO extra"]
    renames += ["CREATE TABLE fresh (id int)", "DROP TABLE item", "ALTER TABLE fresh RENAME TO item"]
    scenario = scenario_of(ITEM, EXTRA, tables=["item"], before_run=renames)
    load(app, scenario)
    run(app, scenario)
    app.drop(scenario)
    assert app.tables() == {"extra"}
    assert app.sql("SELECT id FROM extra") == "7"


@on(PostgreSQL)
def test_before_drop_may_remove_what_before_run_has_created(app):
    view = {"before_run": ["CREATE MATERIALIZED VIEW recent AS SELECT * FROM item"]}
    load(app, scenario := scenario_of(ITEM, tables=["item"], **view))
    run(app, scenario)
    with pytest.raises(UsageError, match="before_drop"):
        app.drop(scenario)
    assert not kept(app.drop(scenario_of(ITEM, tables=["item"], before_drop=["DROP MATERIALIZED VIEW recent"], **view)))
    assert app.sql("SELECT * FROM ycsbpy_notes") == ""


@pytest.mark.in_ci_with(server=[MariaDB])
@on_both
def test_a_load_neither_replaces_nor_overwrites_a_table_of_the_user(app):
    dump = scenario_of("DROP TABLE IF EXISTS orders; CREATE TABLE orders (id int)")
    for ignores_notes in (False, True):
        with pytest.raises(UsageError) as refusal:
            load(app, dump, dropdata=True, ignoremanifest=ignores_notes)
        assert "dropdata" not in str(refusal.value)
    create, update = "CREATE TABLE IF NOT EXISTS orders (id int)", "UPDATE orders SET id = 0"
    indirect = "UPDATE (SELECT 1) one, orders SET id = 0" if app.is_mysql else f"WITH one AS (SELECT 1) {update}"
    for schema in ([f"{create}; {update}"], [create, indirect], [create, "INSERT INTO orders VALUES (0)"]):
        with pytest.raises(UsageError, match="orders"):
            load(app, scenario_of(*schema))
    assert 2 in {problem.exit_code for problem in load(app, scenario_of(create, after_load=[update])).problems}
    assert app.sql("SELECT id FROM orders") == "7"


@on(MariaDB)
def test_a_dump_does_not_change_replication(app):
    dump = """SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN; SET @@SESSION.SQL_LOG_BIN= 0;
        SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1,b:2'; CREATE TABLE item AS SELECT @@sql_log_bin + 0 AS id;
        SET @@SESSION.SQL_LOG_BIN = @MYSQLDUMP_TEMP_LOG_BIN;"""
    load(app, scenario_of(dump, tables=["item"]))
    assert app.sql("SELECT id FROM item") == "1"


@pytest.mark.in_ci_with(server=[MariaDB])
@on_both
def test_the_question_lists_the_database_and_the_objects(app):
    scenario = scenario_of(ITEM, "CREATE VIEW recent AS SELECT 1 AS id", tables=["item"], before_run=[EXTRA])
    load(app, scenario)
    run(app, scenario)
    questions = []
    flags = [f"{name}={value}" for name, value in app.properties.items()]
    drop(
        app.database,
        load_config_with_scenario([scenario], flags, extra=driver_properties(app.database)),
        confirm=questions.append,
    )
    deleted, _, staying = questions[0].partition("It keeps")
    assert all(name in deleted for name in (app.name, "item", "recent"))
    assert "extra" in staying
    assert app.tables() == {"orders", "extra"}


@on(MariaDB)
def test_a_drop_names_the_tables_that_have_lost_their_proof(app):
    said(app, "load -P oltp", tables=2, recordcount=2)
    load(app, scenario := scenario_of(ITEM))
    app.sql("ALTER TABLE oltp_rows2 FORCE, COMMENT ''; ALTER TABLE item FORCE, COMMENT ''")
    for _ in range(2):
        assert "kept the table oltp_rows2" in said(app, "drop --yes -P oltp")
        assert "item" in kept(app.drop(scenario))
    assert app.tables() == {"orders", "item", "oltp_rows2"}


@pytest.mark.in_ci_with(server=[MariaDB])
@on_both
def test_a_drop_names_what_a_killed_schema_has_left(app):
    scenario = scenario_of(EXTRA, "CREATE TABLE IF NOT EXISTS orders (id int)", app.kill, ITEM, tables=["item"])
    with app.killable(), pytest.raises(RunError):
        load(app, scenario)
    remarks = kept(app.drop(scenario))
    assert "extra" in remarks
    assert "orders" not in remarks
    assert app.tables() == {"orders", "extra"}


@on_both
def test_a_schema_may_replace_what_a_load_of_0_5_0_has_left(app):
    schema = [ITEM, "DROP TABLE IF EXISTS extra", EXTRA]
    load(app, scenario := scenario_of(*schema, function(app, 1), tables=["item"]))
    as_released(app)
    assert "price" in kept(app.drop(scenario))
    load(app, scenario_of(*schema, function(app, 2), tables=["item"]), table="of_a_sweep")
    assert app.sql("SELECT price()") == "2"


@on(MariaDB)
def test_a_plain_load_replaces_no_table_after_a_load_of_0_5_0(app):
    load(app, scenario_of(ITEM, tables=["item"]))
    as_released(app)
    with pytest.raises(UsageError, match="orders"):
        load(app, scenario_of(ITEM, "CREATE OR REPLACE TABLE orders (id int)", tables=["item"]))


@on(MariaDB)
def test_a_table_that_0_6_0_has_swapped_into_a_named_one_stays(app):
    load(app, scenario_of(ITEM, tables=["item"]))
    as_released(app, "objects", "whole", "empty", "sent")
    with pytest.raises(UsageError, match="renamed"):
        app.drop(scenario_of(ITEM, tables=["item"], before_run=["RENAME TABLE item TO old, jobs TO item"]))
    own_swap = ["CREATE TABLE new LIKE item", "RENAME TABLE item TO old, new TO item"]
    app.drop(scenario_of(ITEM, tables=["item"], before_run=own_swap))
    assert app.tables() == {"orders"}


@on_both
def test_a_function_of_the_user_is_replaced_only_by_the_same_code(app):
    app.sql(function(app, 1))
    with pytest.raises(UsageError, match="price"):
        load(app, scenario_of(function(app, 2)))
    load(app, scenario := scenario_of(function(app, 1)))
    app.drop(scenario)
    assert app.sql("SELECT price()") == "1"


@pytest.mark.each_value_once
@pytest.mark.parametrize(
    ("before_run", "staying"),
    [
        ([], {"saved"}),
        (["ALTER TABLE jobs RENAME TO saved"], {"saved"}),
        (["ALTER TABLE extra RENAME TO saved", "ALTER TABLE jobs RENAME TO extra"], {"saved", "extra"}),
    ],
    ids=["removed", "rename", "swap"],
)
@on_both
def test_a_table_of_the_user_in_the_list_of_0_6_0_stays(app, before_run, staying):
    """That release has listed a table that ``before_run`` had renamed just like one that the schema had created."""
    load(app, scenario_of(ITEM, EXTRA, "CREATE TABLE saved (id int)", tables=["item"]))
    as_released(app, "objects", "whole", "empty", "sent")
    functions = {"before_run": before_run} if before_run else {}
    remarks = kept(app.drop(scenario_of(ITEM, EXTRA, tables=["item"], **functions)))
    assert all(name in remarks for name in staying)
    with pytest.raises(UsageError):
        load(app, scenario_of("DROP TABLE saved"), dropdata=True)
    assert app.tables() == {"orders", *staying}


@on(PostgreSQL)
def test_a_sweep_works_without_named_tables(app, tmp_path):
    seen = []
    count = [lambda: seen.append(app.sql("SELECT COUNT(*) FROM item"))]
    scenario = scenario_of("DROP TABLE IF EXISTS item", ITEM, record=RECORD, before_run=count)
    sweep(app, scenario, tmp_path / "first", {"recordcount": [1, 3]}, repeat=2)
    assert (sorted(seen), app.tables()) == (["1", "1", "3", "3"], {"orders"})
    load(app, scenario)
    sweep(app, scenario, tmp_path / "second", {"threadcount": [1, 2]})
    run(app, scenario)
    assert seen[4:] == ["2", "2", "2"]
    app.drop(scenario)
    assert app.tables() == {"orders"}


@on_both
def test_a_table_that_the_schema_tries_to_create_may_be_read_but_not_loaded(app):
    create = "CREATE TABLE IF NOT EXISTS orders (id int)"
    with pytest.raises(UsageError, match=r"load step.*orders"):
        load(app, scenario_of(ITEM, create, record="UPDATE orders SET id = 0"))
    copy = "UPDATE item SET id = (SELECT MAX(id) FROM orders)"
    load(app, scenario_of(ITEM, create, RECORD, copy, record=copy))
    assert app.sql("SELECT id FROM orders") == app.sql("SELECT id FROM item") == "7"


@on(MariaDB)
def test_an_ignored_error_of_create_table_allows_no_write(app):
    scenario = scenario_of(ITEM)

    @scenario.schema
    async def create_if_absent(db):
        with contextlib.suppress(Exception):
            await db.sql("CREATE TABLE orders (id int)")
        await db.sql("UPDATE orders SET id = 0")

    with pytest.raises(UsageError, match="orders"):
        load(app, scenario)
    assert app.sql("SELECT id FROM orders") == "7"


@on(PostgreSQL)
def test_only_the_views_of_before_run_that_need_our_table_go_with_it(app, tmp_path):
    sources = {"recent": "item", "newest": "recent", "paid": "orders"}
    views = [f"CREATE OR REPLACE VIEW {view} AS SELECT * FROM {source}" for view, source in sources.items()]
    add = "INSERT INTO item (id) SELECT count(*) FROM item"
    sweep(app, scenario_of(ITEM, tables=["item"], record=add, before_run=views), tmp_path, {"recordcount": [1, 2]})
    assert app.tables() == {"orders", "paid"}


@on_both
def test_a_table_of_the_user_does_not_become_our_partition(app):
    create, move = f"{ITEM} PARTITION BY RANGE (id)", "ALTER TABLE item ATTACH PARTITION orders DEFAULT"
    if app.is_mysql:
        create += " (PARTITION p VALUES LESS THAN (9))"
        move = "ALTER TABLE item EXCHANGE PARTITION p WITH TABLE orders"
    load(app, scenario := scenario_of(create, before_run=[move]))
    with pytest.raises(UsageError, match="orders"):
        run(app, scenario)
    app.drop(scenario)
    assert app.sql("SELECT id FROM orders") == "7"


@on(MariaDB)
def test_without_the_privilege_process_a_load_calls_no_procedure_that_renames(app):
    account = f"{app.name}@'127.0.0.1'"
    app.sql(f"CREATE USER {account}; GRANT ALL ON {app.name}.* TO {account}")
    bodies = {"take": "RENAME TABLE orders TO item", "migrate": "CALL take()", "build": ITEM}
    app.sql("; ".join(f"CREATE DEFINER = {account} PROCEDURE {name}() {body}" for name, body in bodies.items()))
    app.properties["mysql.user"] = app.name
    with pytest.raises(UsageError, match="PROCESS"):
        load(app, scenario_of("CALL migrate()", tables=["item"]))
    load(app, scenario := scenario_of("CALL build()", tables=["item"]))
    app.drop(scenario)
    app.sql(f"DROP USER {account}")
    assert app.tables() == {"orders"}
