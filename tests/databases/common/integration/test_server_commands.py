"""The commands work on each database server as on TiKV."""

import json
import re

import pytest
from serverkit import invoke, session_on, started
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis, RedisCluster

import ycsbpy
from ycsbpy.ops import Outcome

RECORDS = 60


def load(server, table, **more):
    return invoke(server, "load -P workloada --threads 4", table=table, **({"recordcount": RECORDS} | more))


def is_empty(server, table):
    with session_on(server, table) as session:
        return session.finish(session.driver.catalog().is_empty(table))


@pytest.mark.long
@pytest.mark.parametrize("batch", [1, 7])
@pytest.mark.each_value_once
def test_the_workloads_run_and_keep_the_data(server, table, batch):
    properties = {**server.properties, "table": table, "dataintegrity": True, "threadcount": 4}
    batches = {**properties, "batch.size": batch}
    loaded = ycsbpy.load("workloada", database=server.database, properties=batches, recordcount=RECORDS)
    assert loaded.accounting.ok == loaded.accounting.planned
    for name in "afd":
        run = ycsbpy.run(f"workload{name}", database=server.database, properties=batches, operationcount=100)
        assert run.accounting.ok == run.accounting.planned
    invoke(server, "verify data", **properties)


def test_scans_run_or_are_refused_before_the_run(server, table):
    load(server, table)
    result = invoke(server, "run -P workloade", 0 if server.scans else 2, table=table, operationcount=30)
    assert ("SCAN " in result.stdout) == server.scans


def test_the_report_names_the_version_of_the_server(server, table, tmp_path):
    invoke(server, f"load -P workloada --json {tmp_path}/report.json", table=table, recordcount=5)
    assert re.search(
        r'"server[ _a-z]*": "[^"]*\d+\.\d+', json.dumps(json.loads((tmp_path / "report.json").read_text()))
    )


def test_a_run_on_an_empty_table_fails(server, table):
    invoke(server, "run -P workloadc", 1, table=table, recordcount=20, operationcount=20)


def test_a_missing_record_is_found_out(server, table):
    load(server, table, insertorder="ordered")
    with session_on(server, table) as session:
        assert session.read(table, b"user7").outcome is Outcome.OK
        session.delete(table, b"user7")
    invoke(server, "verify data", 3, table=table)


def test_drop_deletes_one_table(server, table):
    for name in (table, f"{table}0"):
        load(server, name)
    invoke(server, "drop --yes", table=table)
    assert is_empty(server, table)
    invoke(server, "verify data", table=f"{table}0")
    load(server, table, fieldcount=3)  # the description is gone too


@pytest.mark.in_ci_with(server=[MariaDB, PostgreSQL, RedisCluster, Etcd, MongoDB])
def test_dropdata_drops_one_table_and_only_before_a_load(server, table):
    for name in (table, f"{table}0"):
        load(server, name)
    load(server, table, dropdata=True, recordcount=10, fieldcount=12)
    invoke(server, "run -P workloadc", table=table, dropdata=True, operationcount=20)
    assert "10 of 10 records are there" in invoke(server, "verify data", table=table).stdout
    invoke(server, "verify data", table=f"{table}0")


@pytest.mark.long
@pytest.mark.in_ci_with(server=[PostgreSQL, Redis])
def test_a_killed_load_is_resumed(server, table):
    properties = {"table": table, "recordcount": 1000, "fieldcount": 1}
    with started(server, "load --threads 4 --target 100", **properties) as killed:
        for line in killed.stdout:
            if (count := re.match(r"TOTAL .*?Count: (\d+)", line)) and int(count[1]) > 150:
                break
    resumed = invoke(server, "load --resume --threads 32", **properties)
    assert re.search(r"--resume: the load begins at record [1-9]", resumed.stderr)
    assert "1,000 of 1,000 records are there" in invoke(server, "verify data --threads 8", table=table).stdout


@pytest.mark.in_ci_with(server=[MariaDB, Etcd])
def test_a_sweep_over_databases_loads_and_drops_its_table(server, tmp_path, capsys):
    arguments = {"properties": server.properties, "recordcount": 20, "operationcount": 50, "out": tmp_path}
    result = ycsbpy.sweep("workloada", vary={"database": ["memory", server.database]}, repeat=2, **arguments)
    assert result.exit_code == 0
    assert [point.settings["cluster"] == "memory" for point in result.points] == [True, True, False, False]
    assert not [problem for problem in result.problems if problem.title == "Unequal runs"]
    told = capsys.readouterr().err
    assert "another database" not in told
    (loaded,) = re.findall(r"loading 20 records into the table (\w+)", told)
    assert is_empty(server, loaded)
