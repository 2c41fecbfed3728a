"""A scripted cluster that keeps the rows of transactions. Each transaction writes to one Region and is committed in one
phase, so there are no locks."""

from __future__ import annotations

from typing import Any

import grpc
from scripted_cluster import ScriptedCluster

from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import pdpb_pb2 as pdpb

__all__ = ["OnePhaseCluster"]


class OnePhaseCluster(ScriptedCluster):
    def __init__(self, **arguments: Any) -> None:
        super().__init__(**arguments)
        self.methods |= _METHODS | {f"Kv{name}": method for name, method in _METHODS.items()}
        self.rows: dict[bytes, bytes] = {}
        self.timestamp = 100

    def pd_streams(self, member: int) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        async def timestamps(requests: Any, context: Any) -> None:
            async for data in requests:
                request = pdpb.TsoRequest.FromString(data)
                self.timestamp += request.count
                timestamp = pdpb.Timestamp(logical=self.timestamp)
                answer = pdpb.TsoResponse(header=self._header(), count=request.count, timestamp=timestamp)
                await context.write(answer.SerializeToString())

        return {"Tso": grpc.stream_stream_rpc_method_handler(timestamps)}


def _get(cluster: OnePhaseCluster, _region: Any, request: Any, response: Any) -> None:
    response.not_found = request.key not in cluster.rows
    response.value = cluster.rows.get(request.key, b"")


def _scan(cluster: OnePhaseCluster, region: Any, request: Any, response: Any) -> None:
    end = min(filter(None, (region.end, request.end_key)))
    keys = sorted(key for key in cluster.rows if request.start_key <= key < end)
    response.pairs.extend(kvrpcpb.KvPair(key=key, value=cluster.rows[key]) for key in keys[: request.limit])


def _prewrite(cluster: OnePhaseCluster, _region: Any, request: Any, response: Any) -> None:
    assert request.try_one_pc
    for mutation in request.mutations:
        if mutation.op == kvrpcpb.Del:
            cluster.rows.pop(mutation.key, None)
        else:
            cluster.rows[mutation.key] = mutation.value
    response.one_pc_commit_ts = request.min_commit_ts


_METHODS = {
    "Get": (kvrpcpb.GetRequest, kvrpcpb.GetResponse, _get),
    "Scan": (kvrpcpb.ScanRequest, kvrpcpb.ScanResponse, _scan),
    "Prewrite": (kvrpcpb.PrewriteRequest, kvrpcpb.PrewriteResponse, _prewrite),
}
