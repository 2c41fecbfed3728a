"""All servers of a sweep get the same data. Two databases of one server stand for two servers."""

import json
import re

import pytest
from click.testing import CliRunner
from comparekit import server_changes
from servers import MariaDB, PostgreSQL
from shared_servers import on
from slow_proxy import Proxy

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.errors import UsageError

pytestmark = on(MariaDB, PostgreSQL)
only_one = pytest.mark.in_ci_with(server=[MariaDB])


def url_of(server, name, port=None):
    return f"{'postgres' if server.database == 'pg' else 'mysql'}://root@127.0.0.1:{port or server.port}/{name}"


@pytest.fixture
def urls(server, table):
    for end in "ab":
        server.sql(f"CREATE DATABASE {table}{end}")
    return [url_of(server, table + end) for end in "ab"]


@pytest.fixture
def sweep(tmp_path):
    """Runs a sweep, and returns the settings of its runs and the number of its loads."""

    def perform(workload, vary, **options):
        result = ycsbpy.sweep(workload, vary=vary, out=tmp_path, operationcount=2, diagnosis=False, **options)
        state = json.loads((tmp_path / "sweep.json").read_text())
        assert (result.exit_code, state["tables"]) == (0, {}), str(result)
        return [point.settings for point in result.points], state["loads"]

    return perform


def sql(url, statement):
    scenario, rows = ycsbpy.Scenario("probe"), []

    @scenario.operation
    async def send(db, draw):
        rows.extend(map(tuple, await db.sql(statement)))

    ycsbpy.run(scenario, database=url, operationcount=1, diagnosis=False, ignoremanifest=True)
    return rows


@only_one
@pytest.mark.parametrize("options", [{"test": "insert"}, {"test": "insert", "reload": "never"}, {"reload": "always"}])
def test_growing_tables_do_not_compete_with_fresh_ones(urls, sweep, tmp_path, options):
    ycsbpy.load("oltp", database=urls[1], recordcount=5)
    with pytest.raises(UsageError, match="ycsbpy drop"):
        sweep("oltp", {"database": urls}, repeat=2, **options)
    assert not list(tmp_path.iterdir())


@only_one
@pytest.mark.parametrize(("loaded", "before"), [(0, None), (1, None), (1, "true")])
def test_an_empty_server_is_loaded_like_the_other(urls, sweep, capsys, loaded, before):
    ycsbpy.load("oltp", database=urls[loaded], recordcount=5, tables=2)
    runs, loads = sweep("oltp", {"database": urls}, before=before)
    assert ({(run["tables"], run["recordcount"]) for run in runs}, loads) == ({("2", "5")}, 1)
    assert re.findall(r"dropped the tables ([\w, ]+)", capsys.readouterr().err) == ["oltp_rows, oltp_rows2"]
    assert sql(urls[loaded], "SELECT COUNT(*) FROM oltp_rows2") == [(5,)]


@only_one
def test_a_table_of_records_is_used_on_all_servers_or_on_none(urls, sweep, capsys):
    ycsbpy.load("workloada", database=urls[1], recordcount=5)
    runs, loads = sweep("workloada", {"database": [*urls, "memory"]})
    assert ({run["recordcount"] for run in runs}, loads) == ({"5"}, 2)
    assert "2 loads of 5 records" in capsys.readouterr().err


@only_one
@pytest.mark.parametrize("workload", ["oltp", "workloada"])
def test_tables_of_different_sizes_are_refused(urls, sweep, workload):
    for url, size in zip(urls, (5, 6), strict=True):
        ycsbpy.load(workload, database=url, recordcount=size)
    with pytest.raises(UsageError, match=r"recordcount=5 on \S+a, but recordcount=6 on \S+b"):
        sweep(workload, {"database": urls})


def test_session_variables_share_one_load(server, urls, sweep):
    vary = {
        "mysql": {"mysql.session.tx_read_only": [1, 0]},
        "pg": {"pg.options": ["-cdefault_transaction_read_only=on", "-cwork_mem=2MB"]},
    }
    _, loads = sweep("oltp_point_select", vary[server.database], database=urls[0], recordcount=5, repeat=2)
    assert loads == 1


@only_one
@pytest.mark.parametrize(
    ("more", "expected"),
    [({}, 1), ({"test": ["insert"]}, 4), pytest.param({"tables": [1, 2]}, 4, marks=pytest.mark.release)],
)
def test_two_addresses_of_one_database_share_its_tables(server, table, urls, sweep, more, expected):
    with Proxy(server.port) as proxy:
        vary = {"database": [urls[0], url_of(server, f"{table}a", proxy.port)], **more}
        _, loads = sweep("oltp", vary, recordcount=5, repeat=2)
    assert loads == expected


@only_one
@pytest.mark.parametrize("ignoremanifest", [False, True])
def test_restored_tables_are_used_with_their_size(urls, sweep, capsys, ignoremanifest):
    ycsbpy.load("oltp", database=urls[0], recordcount=5, tables=2)
    sql(urls[0], "DROP TABLE ycsbpy_notes")
    runs, loads = sweep("oltp", {"database": urls}, ignoremanifest=ignoremanifest, repeat=2)
    assert ({(run["tables"], run["recordcount"]) for run in runs}, loads) == ({("2", "5")}, 1)
    assert "recordcount=5" in capsys.readouterr().err
    assert sql(urls[0], "SELECT COUNT(*) FROM oltp_rows2") == [(5,)]


@only_one
def test_tables_that_the_user_has_loaded_in_between_stay(urls, sweep):
    def replace_tables(values):
        if values["threadcount"] == "2":
            sql(urls[0], "DROP TABLE oltp_rows")
            ycsbpy.load("oltp", database=urls[0], recordcount=5)

    sweep("oltp", {"threadcount": [1, 2]}, database=urls[0], recordcount=5, before=replace_tables)
    assert sql(urls[0], "SELECT COUNT(*) FROM oltp_rows") == [(5,)]


@only_one
@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.parametrize(("valueseed", "unchanged"), [(None, 0), (3, 3)])
def test_a_second_run_with_the_same_seed_writes_other_values(urls, engine, valueseed, unchanged):
    ycsbpy.load("oltp", database=urls[0], recordcount=3)
    contents = []
    for _ in range(2):
        options = {"seed": 7, "valueseed": valueseed, "engine": engine, "operationcount": 30}
        ycsbpy.run("oltp_update_non_index", database=urls[0], **options)
        contents.append(set(sql(urls[0], "SELECT c FROM oltp_rows")))
    assert len(set.intersection(*contents)) == unchanged


def verdicts_of(result):
    return {each.verdict for each in server_changes(result.variants)}


def test_a_server_that_rejects_updates_does_not_win(urls, tmp_path):
    for url in urls:
        ycsbpy.load("workloada", database=url, recordcount=20, fieldcount=1)
    sql(urls[1], "UPDATE usertable SET field0 = 'x'")
    sql(urls[1], "ALTER TABLE usertable ADD CHECK (field0 = 'x')")
    result = ycsbpy.sweep("workloada", vary={"database": urls}, operationcount=200, allowerrors="100%", out=tmp_path)
    assert (verdicts_of(result), result.best) == ({"different work"}, [])
    old, new = (point.file for point in result.points)
    assert CliRunner().invoke(app, ["compare", old, new, "--fail-on", "rate -5%"]).exit_code == 5


@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.release)])
@pytest.mark.parametrize(
    ("workload", "deletes", "reads"),
    [("oltp", {"test": "delete"}, {"test": "select_random_ranges"}), ("workloadc", {"deleteproportion": 1}, {})],
)
def test_rows_that_a_run_has_deleted_are_different_work(urls, workload, deletes, reads, workers):
    def verdicts():
        options = {"operationcount": 4, "workers": workers, "allowmisses": "100%", **reads}
        return verdicts_of(ycsbpy.sweep(workload, vary={"database": urls}, **options))

    for url in urls:
        ycsbpy.load(workload, database=url, recordcount=200)
    assert verdicts().isdisjoint({"different work", "failed", "not run"})
    ycsbpy.run(workload, database=urls[1], operationcount=150, allowmisses="100%", **deletes)
    assert verdicts() == {"different work"}


@pytest.mark.parametrize(
    ("workload", "limit"),
    [("workloadc", {"operationcount": 50}), pytest.param("oltp_read_only", {"duration": 3}, marks=pytest.mark.release)],
)
def test_hosts_run_back_to_back_with_equal_clients(server, urls, workload, limit):
    """The name in capitals does not count as a local one."""
    hosts = ["127.0.0.1", "LOCALHOST"]
    result = ycsbpy.sweep(
        workload, vary={f"{server.database}.host": hosts, "threads": [4, 8]}, database=urls[0], recordcount=5, **limit
    )
    runs = sorted(result.points, key=lambda point: point.started_s)
    assert [run.settings[f"{server.database}.host"] for run in runs] == hosts + hosts[::-1]
    sizes = [run.client_size for run in runs]
    assert sizes[0] == sizes[1] != sizes[2] == sizes[3]
