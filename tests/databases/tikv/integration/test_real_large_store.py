"""As many connections as a large store gets by default must reach all of its gRPC threads."""

import re

import pytest
from realcluster import metrics_of

import ycsbpy

pytestmark = pytest.mark.real(only=True)

GRPC_THREADS = 14


def cpu_s_of_grpc_threads(store):
    pattern = r'^tikv_thread_cpu_seconds_total\{name="grpc.server.*tid="(\d+)"\} (\S+)'
    lines = re.findall(pattern, metrics_of(store), re.MULTILINE)
    return {thread: float(seconds) for thread, seconds in lines}


def test_every_grpc_thread_gets_work(tikv_clusters):
    with tikv_clusters.own(settings={"server": {"grpc-concurrency": GRPC_THREADS}}) as cluster:
        table = {"tikv.pd": cluster.pd_address, "recordcount": 1000, "tikv.conncount": GRPC_THREADS}
        ycsbpy.load("workloadc", threads=16, **table)
        before = cpu_s_of_grpc_threads(cluster.stores[0])
        summary = ycsbpy.run("workloadc", threads=256, operationcount=50_000, **table)
        after = cpu_s_of_grpc_threads(cluster.stores[0])
    used = [after[thread] - before.get(thread, 0) for thread in after]
    assert summary.connections_per_store == len(used) == GRPC_THREADS
    assert min(used) > max(used) / 4, used
