"""Loads and runs on tables that are unfinished, missing, or loaded by something else."""

import json

import pytest

import ycsbpy
from ycsbpy.errors import DataIntegrityError, NotSupportedError, PropertyError, RunError, UsageError
from ycsbpy.jobs.table_queries import query_table
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.tables.metadata.manifest import properties_that_define_dataset

SHAPE = {"recordcount": 240, "fieldcount": 2, "dataintegrity": True}


@pytest.fixture
def table(cluster, request):
    return {"tikv.pd": cluster.pd_address, "table": request.node.name, "threadcount": 16}


def begin(table, **more):
    """Load the first records."""
    loaded = ycsbpy.load(properties={**table, **SHAPE}, target=60, maxexecutiontime=0.5, **more).records
    assert 0 < loaded < 60
    return loaded


def store(table, name, value):
    config = ycsbpy.make_config(table)
    query_table("tikv", config, None, lambda _, opened: opened.write_metadata(name, json.dumps(value)), None)


def resume(table, **more):
    return ycsbpy.load("workloada", properties=table, resume=True, **more).records


@pytest.mark.parametrize("batch", [1, 4])
def test_resume_takes_the_stored_properties(table, batch):
    loaded = begin(table, **{"batch.size": batch})
    with pytest.raises(RunError, match="the load is unfinished"):
        ycsbpy.run("workloadc", properties=table)
    with pytest.raises(DataIntegrityError, match=r"^the load is unfinished"):
        ycsbpy.verify_data(properties=table)
    assert ycsbpy.run("workloadc", properties=table, recordcount=loaded, operationcount=20).accounting.ok == 20
    for name, value in {"recordcount": 100, "fieldcount": 3, "maxkeylength": 60, "tikv.ttl": 9}.items():
        with pytest.raises(PropertyError, match=f"{name}={value}: the table .* was loaded with"):
            resume(table, **{name: value})
    with pytest.raises(UsageError, match="was loaded by the workload core"):
        ycsbpy.load("closedeconomy", properties=table, resume=True)
    assert resume(table) == 240 - loaded
    assert ycsbpy.verify_data(properties=table).records == 240
    assert resume(table) == 0


def test_a_scenario_is_continued(table, txn_cluster):
    table |= {"tikv.pd": txn_cluster.pd_address}
    loaded = ycsbpy.load("filesystem", properties=table, recordcount=60, directories=7, target=40, duration=0.5).records
    with pytest.raises(PropertyError, match="was loaded with 7"):
        ycsbpy.load("filesystem", properties=table, directories=8, resume=True)
    with pytest.raises(DataIntegrityError, match="the load is unfinished"):
        ycsbpy.verify_data("filesystem", properties=table)
    assert ycsbpy.load("filesystem", properties=table, resume=True).records == 60 - loaded
    assert "holds" in ycsbpy.verify_data("filesystem", properties=table).text


def test_resume_stays_in_the_range_of_the_load(table):
    loaded = begin(table, insertstart=100, insertcount=80)
    assert resume(table) == 80 - loaded


def test_shards_continue_alone_or_together(table):
    first = begin(table, shard="1/2", seed=1)
    with pytest.raises(UsageError, match="--shard 1/2"):
        resume(table)
    second = begin(table, shard="0/2", seed=1)
    assert resume(table, shard="1/2") == 120 - first
    assert resume(table) == 240 - 2 * second
    assert ycsbpy.verify_data(properties=table).records == 240


def test_an_interrupted_second_load_leaves_a_usable_table(table):
    ycsbpy.load(properties=table, **SHAPE)
    begin(table)
    assert ycsbpy.run("workloadc", properties=table, operationcount=20).accounting.ok == 20


def test_a_table_whose_records_were_deleted_is_not_complete(table):
    ycsbpy.load(properties=table, recordcount=20)
    ycsbpy.run("workloadc", properties=table, readproportion=0, deleteproportion=1, operationcount=20)
    assert resume(table) == 20


def test_what_earlier_releases_stored_is_continued(table):
    config = ycsbpy.make_config({**table, **SHAPE})
    ycsbpy.load(properties=table, **SHAPE, insertcount=100, ignoremanifest=True)
    with pytest.raises(UsageError, match="has records, but no manifest"):
        resume(table)
    store(table, "", {**properties_that_define_dataset(config), "allrecords": 240, "seed": 2**62, "version": "0.1.0"})
    store(table, ShardLoadRange.from_config(config).checkpoint_name(config), [0, 100])
    assert resume(table) == 140


@pytest.mark.parametrize("what", ["table description", "load progress"])
def test_newer_formats_are_refused(table, what):
    ycsbpy.load(properties=table, recordcount=5)
    store(table, "load-0123456789abcdef" if what == "load progress" else "", {"format": 3})
    for command in (ycsbpy.load, ycsbpy.run):
        with pytest.raises(NotSupportedError, match=f"this {what} has version 3"):
            command("workloada", properties=table)


def test_a_table_of_go_ycsb_is_recognised(table):
    ycsbpy.load(properties=table, recordcount=20, profile="go-ycsb", ignoremanifest=True)
    assert ycsbpy.run("workloada", properties=table, recordcount=20, operationcount=30).accounting.ok == 30


def test_scans_do_not_pass_on_a_table_that_was_never_loaded(table):
    def failures():
        summary = ycsbpy.run("workloade", properties=table, recordcount=50, operationcount=30)
        return [problem.title for problem in summary.problems if problem.exit_code]

    ycsbpy.load(properties=table, recordcount=1, keyprefix="z", ignoremanifest=True)  # every scan finds this one
    assert failures() == ["Records not found"]
    ycsbpy.load(properties=table, recordcount=50)
    assert failures() == []
