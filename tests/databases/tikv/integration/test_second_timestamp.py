"""``txn.timestamps=2``: a fast commit takes another timestamp before it writes, as client-go does."""

import asyncio

import pytest
from enginekit import run_engine, source_of
from scripted_cluster import run
from scripted_transactions import ScriptedTransactions, Settled

from ycsbpy._native.workload import PHASE_RUN
from ycsbpy.config import make_config
from ycsbpy.drivers.registry import driver_class
from ycsbpy.ops import Outcome
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb


@pytest.mark.parametrize("kind", ["insert", "update", "delete"])
@pytest.mark.parametrize("rows", [1, 30])
@pytest.mark.parametrize("is_fast", [True, False])
def test_a_phase_takes_two_in_all_for_any_number_of_regions(kind, rows, is_fast):
    async def test():
        async with ScriptedTransactions(splits=(b"usertable:user5",)) as cluster:
            source = source_of(**{f"{kind}proportion": 1})
            plan = {
                "phase": PHASE_RUN,
                "max_operations": rows,
                "batch_size": rows,
                "transactions": (is_fast, is_fast, 0),
            }
            ended = await asyncio.to_thread(run_engine, cluster.pd, source, None, Settled(), txn_timestamps=2, **plan)
            assert (ended.errors, cluster.timestamp) == ([], 102)
            sent = {(one.start_version, one.min_commit_ts) for one in cluster.sent(kvrpcpb.PrewriteRequest)}
            assert sent == {(101, 103 if is_fast else 102)}

    run(test())


@pytest.mark.parametrize("name", ["native", "python"])
@pytest.mark.parametrize("timestamps", [1, 2])
def test_single_calls(name, timestamps):
    async def test():
        cluster = ScriptedTransactions()
        cluster.methods |= {f"Kv{method}": cluster.methods[method] for method in ("Get", "Prewrite")}
        async with cluster:
            config = make_config({"tikv.pd": cluster.pd, "tikv.type": "txn", "txn.timestamps": timestamps})
            driver = driver_class(name).from_config(config)
            await driver.open()
            try:
                assert (await driver.update("usertable", b"k", {"field0": b"v"})).outcome is Outcome.OK
            finally:
                await driver.close()
            (sent,) = cluster.sent(kvrpcpb.PrewriteRequest)
            assert sent.min_commit_ts == sent.start_version + timestamps == cluster.timestamp + 1

    run(test())
