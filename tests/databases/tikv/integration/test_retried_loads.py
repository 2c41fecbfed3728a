"""A load on TiKV retries inserts that have timed out."""

import asyncio

import pytest
from scripted_cluster import ScriptedCluster

import ycsbpy


def load(method, fault, **properties):
    async def with_fault():
        async with ScriptedCluster() as cluster:
            cluster.inject(method, **fault)
            values = {"tikv.pd": cluster.pd, "tikv.timeout": "1s", "ignoremanifest": True, "diagnosis": False}
            return await ycsbpy.load_async(recordcount=30, threadcount=2, **values, **properties), len(cluster.data)

    return asyncio.run(with_fault())


@pytest.mark.parametrize(("method", "batch"), [("RawPut", 1), ("RawBatchPut", 7)])
@pytest.mark.parametrize("driver", ["native", "python"])
def test_an_insert_that_times_out_is_retried(method, batch, driver):
    summary, stored = load(method, {"silence": True}, **{"batch.size": batch, "tikv.driver": driver})
    assert (summary.records, summary.errors, stored) == (30, (), 30)
    assert summary.attempts.failed["timeout"] > 0
    assert summary.series["TOTAL"].service.max_ns > 0.9e9


def test_the_time_limit_ends_the_pause_before_a_retry():
    pause = {"core_workload_insertion_retry_interval": "1h", "maxexecutiontime": 2}
    summary, _ = load("RawPut", {"silence": True, "times": 2}, **pause)
    assert (summary.accounting.unknown, summary.accounting.adds_up, summary.errors[0].error) == (2, True, "timeout")
