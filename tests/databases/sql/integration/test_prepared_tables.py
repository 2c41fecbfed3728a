"""The built-in scenarios use tables without a manifest: those of the original tools, and those from a backup."""

import pytest
from ownershipkit import AppDatabase
from scenariokit import load, run
from serverkit import invoke, said
from servers import MariaDB, PostgreSQL
from shared_servers import on

from ycsbpy.config.builtin_workloads import builtin_scenario_paths

pytestmark = [on(MariaDB, PostgreSQL), pytest.mark.long]
SIZES = {
    "oltp": {"tables": 2, "recordcount": 30},
    "tpcb": {"recordcount": 30},
    "tpcc": {"warehouses": 2, "items": 20, "customers": 6},
}


@pytest.fixture
def app(server, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with AppDatabase(server) as database:
        yield database


def prepare(app, model, rename):
    """Make the tables of another tool, which have other names and another order of the columns."""
    load(app, model, **SIZES[model])
    for table in app.tables():
        where = f"table_schema IN ('{app.name}', 'public') AND table_name = '{table}'"
        columns = app.sql(f"SELECT column_name FROM information_schema.columns WHERE {where}").split()
        app.sql(f"CREATE TABLE {rename(table)} AS SELECT {', '.join(sorted(columns))} FROM {table}")
    app.drop(model)
    app.sql("DROP TABLE ycsbpy_notes")


def as_in_sysbench(table):
    return "sbtest2" if table.endswith("2") else "sbtest1"


@pytest.mark.each_value_once
@pytest.mark.parametrize(
    ("model", "tool", "rename"),
    [
        ("oltp", "sysbench", as_in_sysbench),
        ("tpcb", "pgbench", lambda table: table.replace("tpcb_", "pgbench_")),
        ("tpcc", "go-tpc", lambda table: table.removeprefix("tpcc_")),
    ],
    ids=list(SIZES),
)
def test_the_tables_of_another_tool_are_measured_and_used_but_never_loaded_or_dropped(app, model, tool, rename):
    invoke(app, f"run -P {model}", 1, prepared_by=tool)
    prepare(app, model, rename)
    tables = app.tables()
    output = said(app, f"run -P {model} --check", prepared_by=tool, operationcount=30)
    assert all(f"{name}={size}" in output for name, size in SIZES[model].items())
    invoke(app, f"sweep -P {model} --repeat 2", prepared_by=tool, operationcount=5)
    invoke(app, f"verify data -P {model}", prepared_by=tool)
    for name, size in SIZES[model].items():
        invoke(app, f"run -P {model}", 1, prepared_by=tool, **{name: 2 * size})
    for command in ("load", "load -p dropdata=true", "load --resume", "drop --yes --all-keys"):
        invoke(app, f"{command} -P {model}", 2, prepared_by=tool)
    assert app.tables() == tables


@pytest.mark.in_ci_with(server=[PostgreSQL])
def test_simple_updates_on_the_tables_of_pgbench_are_no_damage(app):
    prepare(app, "tpcb", lambda table: table.replace("tpcb_", "pgbench_"))
    invoke(app, "run -P tpcb --check", prepared_by="pgbench", test="simple_update", operationcount=9, seed=1)
    invoke(app, "verify data -P tpcb", prepared_by="pgbench")
    app.sql("DELETE FROM pgbench_history")  # as pgbench does before a run
    assert "test=simple_update" in invoke(app, "verify data -P tpcb", 3, prepared_by="pgbench").output
    invoke(app, "verify data -P tpcb", prepared_by="pgbench", test="simple_update")


@pytest.mark.in_ci_with(server=[MariaDB])
def test_gaps_in_the_ids_of_sysbench_are_no_missing_rows(app):
    prepare(app, "oltp", as_in_sysbench)
    app.sql("UPDATE sbtest1 SET id = id + 30000 WHERE id > 9; UPDATE sbtest2 SET id = id + 60000 WHERE id > 9")
    assert "recordcount=30," in said(app, "verify data -P oltp", prepared_by="sysbench")
    invoke(app, "verify data -P oltp", table_prefix="sbtest", recordcount=30)
    app.sql("DELETE FROM sbtest2 WHERE id = 5")
    invoke(app, "verify data -P oltp", 3, table_prefix="sbtest", recordcount=30)
    for command in ("load", "run", "verify data"):
        assert "prepared_by=sysbench" in invoke(app, f"{command} -P oltp --table sbtest1", 2).output


@pytest.mark.in_ci_with(server=[PostgreSQL])
def test_restored_tables_are_used_with_their_size(app):
    load(app, "oltp", **SIZES["oltp"])
    app.sql("DROP TABLE ycsbpy_notes")
    for command in ("run", "run --ignore-manifest", "sweep --repeat 2 --ignore-manifest"):
        output = said(app, f"{command} -P oltp", operationcount=2)
        assert all(f"{name}={size}" in output for name, size in SIZES["oltp"].items())
    assert "all 60 rows" in said(app, "verify data -P oltp")


@pytest.mark.in_ci_with(server=[MariaDB])
def test_a_renamed_copy_of_tpcc_reports_tpmc(app, tmp_path):
    (tmp_path / "mine.py").write_text(builtin_scenario_paths()["tpcc"].read_text().replace("tpcc", "mine"))
    load(app, "mine.py", **SIZES["tpcc"])
    summary = run(app, "mine.py", operationcount=10, seed=1)
    assert summary.tpmc == pytest.approx(60 * summary.by_kind["new_order"].ok / summary.seconds)
