"""What the engine measures besides latencies: where the time goes, a sample of the keys, and each store's times."""

import asyncio
from collections import Counter

import grpc
import pytest
from enginekit import run_engine, source_of
from scripted_cluster import ScriptedCluster, run
from scripted_transactions import ROW, ScriptedTransactions, Settled, locked

from ycsbpy._native.recording import CoarseCounts
from ycsbpy._native.workload import PHASE_RUN, encode_row
from ycsbpy.minicluster import NullCluster
from ycsbpy.minicluster.store.encoding import varint
from ycsbpy.ops import OpKind, Outcome
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

MS = 1_000_000


def one_operation(cluster, kind, **arguments):
    """Return how it ended, and the sums of its times."""
    source = source_of(recordcount=1, insertorder="ordered", **{f"{kind.name.lower()}proportion": 1})
    arguments |= {"phase": PHASE_RUN, "max_operations": 1, "connects_first": True}
    ended, sums = [], Counter()

    async def test():
        async with cluster:
            ended.append(await asyncio.to_thread(run_engine, cluster.pd, source, **arguments))

    run(test())
    for of_kind, name, value in ended[0].engine.take_latency_breakdown():
        assert of_kind == kind
        sums[name] += value
    assert ended[0].engine.take_latency_breakdown() == []
    return ended[0], sums


def message(fields):
    """Encode nested fields by their numbers in kvrpcpb.proto."""
    data = b""
    for number, value in fields.items():
        is_number = isinstance(value, int)
        data += varint(number << 3 | (0 if is_number else 2))
        data += varint(value) if is_number else varint(len(message(value))) + message(value)
    return data


def test_the_stages_in_transactional_answers():
    cluster = ScriptedTransactions()
    read = kvrpcpb.GetResponse(value=ROW)
    read.MergeFromString(message({6: {4: {5: 50, 2: 20, 7: 3}, 2: {13: 11, 9: 4}}}))
    stages = {14: 1, 17: 2, 15: 4, 16: 5, 1: 6, 7: 30, 5: 21, 8: 2**64 - 7, 9: 9}  # one has underflowed
    cluster.answer("Get", read)
    cluster.answer("Prewrite", kvrpcpb.PrewriteResponse.FromString(message({4: 102, 5: {1: {4: 90}, 3: stages}})))
    _, sums = one_operation(cluster, OpKind.UPDATE, resolver=Settled())
    assert sums.pop("timestamps_ns") > 0
    expected = {
        "kv_get": {"store": 50, "read": 20, "grpc": 3, "read_queue": 11, "block_read": 4},
        "kv_prewrite": {"store": 90, "latch": 3, "scheduler": 4, "throttle": 5, "raft_queue": 6, "commit": 30}
        | {"sync": 21, "apply": 9},
    }
    for request in expected:
        assert sums.pop(f"{request}.count") == sums.pop(f"{request}.detailed") == 1
        assert sums.pop(f"{request}.ns") == sums.pop(f"{request}.detailed_ns") > 0
    assert sums == {f"{request}.{name}_ns": ns for request, parts in expected.items() for name, ns in parts.items()}


def test_a_stage_on_the_coarse_clock_counts_although_it_seems_longer_than_its_call():
    cluster = ScriptedTransactions()
    details = {4: {5: 126 * MS}, 3: {16: 128 * MS}}
    cluster.answer("Prewrite", kvrpcpb.PrewriteResponse.FromString(message({4: 102, 5: details})))
    _, sums = one_operation(cluster, OpKind.INSERT, resolver=Settled())
    assert sums["kv_prewrite.throttle_ns"] == 128 * MS


def test_locks_and_retries_count_with_their_pauses():
    cluster = ScriptedTransactions()
    cluster.inject("Get", region_error="server_is_busy", backoff_ms=30)
    cluster.answer("Get", kvrpcpb.GetResponse(error=locked()))
    _, sums = one_operation(cluster, OpKind.READ, resolver=Settled())
    assert sums["retries_ns"] >= 30 * MS
    assert sums["locks_ns"] >= 2 * MS
    assert sums["kv_get.count"] == 1


def test_an_abandoned_attempt_counts_in_the_times_of_its_store():
    cluster = ScriptedCluster()
    cluster.inject("RawGet", silence=True)
    ended, sums = one_operation(cluster, OpKind.READ, timeout_ns=200 * MS)
    ((_, service, failed),) = ended.engine.drain_request_stats_by_store()
    assert failed == 1
    assert CoarseCounts.unpack(service).max_ns == sums.pop("retries_ns") >= 200 * MS
    assert not sums


def test_the_sample_of_keys_is_small_and_covers_the_whole_time():
    source = source_of(recordcount=40_000, insertorder="ordered", readproportion=1)
    with NullCluster() as cluster:
        engine = run_engine(cluster.endpoint, source, max_operations=40_000, threads=2, clients=64).engine
    quarters = Counter(int(key.removeprefix(b"usertable:user")) // 10_000 for key, _, _ in engine.take_key_sample())
    assert 64 <= quarters.total() <= 256
    assert all(0.05 < quarters[part] / quarters.total() < 0.5 for part in range(4))
    assert engine.take_key_sample() == []


@pytest.mark.parametrize("compression", [grpc.Compression.Gzip, grpc.Compression.Deflate])
def test_a_compressed_answer_needs_no_retry(compression):
    cluster = ScriptedCluster()
    cluster.compression = compression
    cluster.data[b"usertable:user0"] = encode_row({"field0": bytes(100_000)}, {"field0": 0})
    ended, _ = one_operation(cluster, OpKind.READ)
    assert (ended.counts, ended.attempts) == ({(OpKind.READ, Outcome.OK): 1}, {})
