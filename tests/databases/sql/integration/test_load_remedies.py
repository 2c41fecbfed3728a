"""Loads and drops in unusual states: each message is true, and names a remedy that works."""

import asyncio
import os
import re
import shutil
import signal

import pytest
from ownershipkit import AppDatabase, scenario_of
from processes import until
from scenariokit import load
from serverkit import invoke, said
from servers import MariaDB, PostgreSQL
from shared_servers import on

import ycsbpy
from ycsbpy.config.builtin_workloads import builtin_scenario_paths
from ycsbpy.databases.mysql.objects import MysqlSchemaObjects
from ycsbpy.databases.sql.schema.scenario_tables import SqlScenarioTableManager
from ycsbpy.errors import UsageError

on_both = on(MariaDB, PostgreSQL)
SMALL_TPCC = {"items": 10, "customers": 2}


@pytest.fixture
def app(server):
    with AppDatabase(server) as database:
        yield database


@on(MariaDB)
@pytest.mark.parametrize("resumes", [False, True])
def test_ctrl_c_while_the_tables_are_marked(app, monkeypatch, resumes):
    mark = MysqlSchemaObjects._add_ownership_marker
    create_guard, guards = SqlScenarioTableManager.create_destructive_sql_guard, []

    def remember_guard(*arguments):
        guards.append(create_guard(*arguments))
        return guards[-1]

    async def interrupted(*arguments):
        monkeypatch.setattr(MysqlSchemaObjects, "_add_ownership_marker", mark)
        os.kill(os.getpid(), signal.SIGINT)
        assert await asyncio.to_thread(until, lambda: guards[-1].is_stopping)
        await mark(*arguments)

    monkeypatch.setattr(SqlScenarioTableManager, "create_destructive_sql_guard", remember_guard)
    monkeypatch.setattr(MysqlSchemaObjects, "_add_ownership_marker", interrupted)
    invoke(app, "load -P oltp --workers 1", 130, tables=3, recordcount=5)
    if resumes:
        assert "--resume" in said(app, "run -P oltp", 1)
        invoke(app, "load -P oltp --resume")
        assert "all 15 rows" in said(app, "verify data -P oltp")
    invoke(app, "drop --yes -P oltp")
    assert not app.tables()


@on(PostgreSQL)
def test_a_load_that_stopped_after_a_schema_with_rows_is_resumed(app):
    shop = scenario_of("CREATE TABLE item AS SELECT 0 AS id", tables=["item"], record="INSERT INTO item VALUES (1)")
    load(app, shop)
    app.sql("DELETE FROM item WHERE id = 1; DELETE FROM ycsbpy_notes WHERE name <> 'created'")
    ycsbpy.load(shop, resume=True, database=app.database, properties=app.properties)
    assert app.sql("SELECT id FROM item ORDER BY id").split() == ["0", "1", "1"]


@on(PostgreSQL)
@pytest.mark.parametrize("workload", ["oltp", "workloada"])
@pytest.mark.in_ci_with(workload=["oltp"])
def test_a_load_is_resumed_without_the_checkpoint_of_a_worker(app, workload):
    invoke(app, f"load -P {workload} --workers 2 --threads 2", recordcount=20)
    app.sql("""DELETE FROM ycsbpy_notes WHERE note LIKE '%"shard": 1%'""")
    invoke(app, f"load -P {workload} --resume")
    invoke(app, f"verify data -P {workload}")


@on(PostgreSQL)
def test_tpcc_is_resumed_after_later_steps_have_run(app):
    invoke(app, "load -P tpcc", **SMALL_TPCC)
    [item] = (name for name in app.tables() if name.endswith("item"))
    app.sql(f"DELETE FROM {item}; DELETE FROM ycsbpy_notes WHERE about LIKE 'blocks of%' AND length(name) = 1")
    invoke(app, "load -P tpcc --resume")
    assert app.sql(f"SELECT COUNT(*) FROM {item}") == "10"


@on(PostgreSQL)
@pytest.mark.parametrize("copy_loads", [False, True])
def test_a_copy_shares_the_tables_of_a_built_in_scenario(app, tmp_path, monkeypatch, copy_loads):
    monkeypatch.chdir(tmp_path)
    copy = shutil.copy(builtin_scenario_paths()["oltp"], tmp_path / "mine.py")
    first, second = (copy, "oltp") if copy_loads else ("oltp", copy)
    invoke(app, f"load -P {first} --target 10", 1, recordcount=50, maxexecutiontime="0.2s", **{"batch.size": 1})
    assert "warning" not in said(app, f"load -P {second} --resume")
    for name in (first, second):
        assert "was loaded" not in said(app, f"run -P {name}", operationcount=1)
    invoke(app, f"sweep -P {second} --repeat 1 --vary range_size=1,2", operationcount=1, test="read_only")


@on(PostgreSQL)
def test_the_suggested_drop_quotes_the_table(app):
    shop = scenario_of("CREATE TABLE item (id int)", tables=["item"])
    load(app, shop, table="my run$(x)")
    invoke(app, "load -P workloada", table="my run$(x)", recordcount=2)
    with pytest.raises(UsageError, match=re.escape("drop --table 'my run$(x)'")):
        load(app, shop, table="my run$(x)")


@on(PostgreSQL)
def test_a_table_and_a_scenario_of_one_name_can_both_be_dropped(app):
    shop = scenario_of("CREATE TABLE item (id int)", tables=["item"])
    load(app, shop)
    assert "manifest of the scenario app" in said(app, "load -P workloada --table app", recordcount=2)
    with pytest.raises(UsageError, match="drop --table app"):
        app.drop(shop)
    invoke(app, "drop --yes --table app")
    assert app.tables() == {"item"}
    app.drop(shop)
    assert not app.tables()


@on_both
def test_the_statement_for_restored_tables_drops_all_of_them(app):
    load(app, "oltp", tables=3, recordcount=2)
    app.sql("DROP TABLE ycsbpy_notes")
    app.sql(re.search(r"delete them with: (.*)", said(app, "drop --yes -P oltp", 2))[1])
    assert not app.tables()


@on(PostgreSQL)
def test_a_workload_with_its_own_table_is_told_how_to_resume(app, tmp_path, monkeypatch):
    (tmp_path / "own_table.py").write_text(
        "from ycsbpy.workload.core import CoreWorkload\n"
        "class Own(CoreWorkload):\n"
        "    def __init__(self, *given, **named):\n"
        "        super().__init__(*given, **named)\n"
        "        self.table = 'own'\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    own = {"workload": "own_table:Own", "recordcount": 5}
    assert "--table own" in said(app, "load --resume", 2, **own)
    invoke(app, "load --table own", **own)
    assert "complete" in said(app, "load --table own --resume", **own)


@on(PostgreSQL)
def test_a_check_with_another_size_gives_no_verdict(app):
    invoke(app, "load -P economy", recordcount=50)
    invoke(app, "run -P economy", operationcount=50, seed=1)
    assert "-p recordcount=50" in said(app, "verify data -P economy", 2, recordcount=20)
    assert "-p recordcount=50" in said(app, "run -P economy --check", 1, recordcount=20, operationcount=1)
    invoke(app, "verify data -P economy", recordcount=50)
    app.sql("DELETE FROM economy WHERE k IN (SELECT k FROM economy LIMIT 1)")
    invoke(app, "verify data -P economy", 3)


@on_both
@pytest.mark.parametrize("setting", [{}, {"index_first": False}], ids=["default", "index last"])
def test_tpcb_runs_on_what_a_time_limit_has_loaded(app, setting):
    invoke(app, "load -P tpcb --target 400", 1, maxexecutiontime="0.5s", **{"batch.size": 50}, **setting)
    output = said(app, "run -P tpcb", recordcount=40, operationcount=20)
    assert ("indexes may be missing" in output) == bool(setting)
    assert app.sql("SELECT COUNT(*) FROM tpcb_history") == "20"
    invoke(app, "run -P tpcb", 1, recordcount=5000)


@on(PostgreSQL)
def test_before_run_names_the_tables_of_others_that_it_removes(app):
    removals = ["DROP TABLE IF EXISTS results, absent, totals", "TRUNCATE item CASCADE"]
    shop = scenario_of("CREATE TABLE item (id int PRIMARY KEY)", tables=["item"], before_run=removals)
    load(app, shop)
    app.sql("CREATE TABLE results (); CREATE TABLE totals (); CREATE TABLE reviews (id int REFERENCES item)")
    summary = ycsbpy.run(shop, database=app.database, properties=app.properties, operationcount=1)
    warnings = [problem.text for problem in summary.problems if "before_run" in problem.text]
    assert [re.search(r"(\w+), which", line)[1] for line in warnings] == ["results", "totals", "reviews"]
    assert app.tables() == {"item", "reviews"}


@on(PostgreSQL)
def test_a_drop_names_the_partitions_that_it_deletes(app):
    shop = scenario_of("CREATE TABLE item (id int) PARTITION BY LIST (id)", tables=["item"])
    load(app, shop)
    app.sql("CREATE TABLE mine AS SELECT 1 AS id; ALTER TABLE item ATTACH PARTITION mine DEFAULT")
    assert "public.mine" in str(app.drop(shop))
    invoke(app, "load -P workloada", recordcount=1)
    app.sql("CREATE TABLE heir () INHERITS (usertable)")
    assert "public.heir" in said(app, "load -P workloada", recordcount=1, dropdata=True)


@on_both
def test_a_row_that_arrives_after_the_check_for_emptiness_is_kept(app, monkeypatch):
    shop = scenario_of("CREATE TABLE item (id int)", "CREATE TABLE other (id int)", tables=["item", "other"])
    for _ in range(2):
        load(app, shop)
    drop = SqlScenarioTableManager.drop_if_empty

    def drop_late(*arguments):
        app.sql("INSERT INTO item VALUES (7)")
        return drop(*arguments)

    monkeypatch.setattr(SqlScenarioTableManager, "drop_if_empty", drop_late)
    with pytest.raises(UsageError, match="dropdata=true"):
        load(app, shop)
    assert app.sql("SELECT id FROM item") == "7"
