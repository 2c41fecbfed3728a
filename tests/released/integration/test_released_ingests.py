"""The tables, notes and reports of a release's ``load --ingest`` are run, resumed, shown and dropped."""

import asyncio
import json

import pytest
from click.testing import CliRunner
from releases import unpacked

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.minicluster import MiniCluster
from ycsbpy.tables.lifecycle.factory import open_table
from ycsbpy.tables.progress.ingested_ranges import IngestedRanges


@pytest.fixture
def files(tmp_path):
    return unpacked("059bea54", "ingest", tmp_path)


@pytest.fixture(scope="module")
def pd():
    with MiniCluster(stores=1) as cluster:
        yield cluster.pd_address


def restore(dump, where):
    """Write a dump's keys and values, and return the key ranges that its notes list as finished."""

    async def write():
        config = make_config(where)
        driver = TikvPythonDriver.from_config(config)
        async with open_driver(driver, print):
            for table, rows in json.loads(dump.read_text()).items():
                await driver.access(table).put_many({key.encode(): bytes.fromhex(row) for key, row in rows.items()})
            opened = open_table(driver, config)
            await opened.refresh_metadata()
            return IngestedRanges.read(opened)

    return asyncio.run(write())


def verify_and_drop(where):
    verified = ycsbpy.verify_data("workloada", properties=where)
    assert (verified.records, verified.error) == (40, None)
    ycsbpy.drop(properties=where)
    assert ycsbpy.load("workloada", properties=where, recordcount=5).records == 5


def test_an_ingested_table_is_run_against_its_baseline(files, pd):
    where = {"tikv.pd": pd, "table": "whole"}
    restore(files / "whole.dump", where)
    ycsbpy.run("workloadc", properties=where, operationcount=90, save=files / "now.json")
    assert ycsbpy.read_document(str(files / "now.json")).environment["ingested"]
    assert "different work" not in str(ycsbpy.compare(files / "run.json", files / "now.json"))
    verify_and_drop(where)


def test_an_interrupted_ingest_is_completed(files, pd):
    where = {"tikv.pd": pd, "table": "half"}
    assert restore(files / "half.dump", where) == IngestedRanges(((0, 5327322251431469830),), 20)
    ycsbpy.load("workloada", properties=where, resume=True)
    verify_and_drop(where)


def test_the_report_of_an_ingest_is_shown(files):
    [summary] = ycsbpy.read_document(str(files / "ingest.json")).phases
    assert (summary.records, summary.engine) == (40, "ingest")
    assert CliRunner().invoke(app, ["report", str(files / "ingest.json")]).exit_code == 0
    assert "40 ingested as SST files" in (files / "ingest.html").read_text()
