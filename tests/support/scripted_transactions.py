"""A scripted cluster whose stores answer transactional commands, and a ``LockResolver`` with prepared answers.

By default, reads return the same row, and writes succeed as if nobody else used the cluster. A test prepares other
answers with ``answer``. Stores keep no data; tests look at the requests that have arrived.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict, deque
from concurrent.futures import Future
from typing import TYPE_CHECKING, Any

import grpc
from scripted_cluster import CLUSTER_ID, ScriptedCluster

from ycsbpy._native.workload import encode_row
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.lock_resolver import LockResolution, LockState
from ycsbpy.errors import ClusterError
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


__all__ = ["ScriptedTransactions", "Settled", "locked"]

ROW = encode_row({"field0": b"12345678", "field1": b"12345678"}, {"field0": 0, "field1": 1})


def locked(start_ts: int = 5, **fields: Any) -> kvrpcpb.KeyError:
    """The error for a key that another transaction has locked."""
    lock = kvrpcpb.LockInfo(primary_lock=b"p", lock_version=start_ts, key=b"k", lock_ttl=3000, **fields)
    return kvrpcpb.KeyError(locked=lock)


class ScriptedTransactions(ScriptedCluster):
    """Timestamps are 101, 102, …"""

    def __init__(self, *, splits: tuple[bytes, ...] = (), **arguments: Any) -> None:
        super().__init__(splits=splits, **arguments)
        self.methods |= _METHODS
        self._codec = KeyCodec(is_txn=True)
        self.timestamp = 100
        self.tso_counts: list[int] = []
        """The number of timestamps in each request to PD."""
        self.prepared: dict[str, deque[Any]] = defaultdict(deque)
        self.commits_in_one_phase = True
        self.commits_async = True

    def answer(self, method: str, *answers: Any) -> None:
        """Prepare the next answers to a command. ``None`` stands for the default."""
        self.prepared[method].extend(answers)

    def sent(self, kind: type[Any]) -> list[Any]:
        """All requests of one type."""
        return [request for request in self.seen if isinstance(request, kind)]

    def pd_streams(self, member: int) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        async def timestamps(requests: Any, context: Any) -> None:
            async for data in requests:
                if self.pd_hangs:
                    await asyncio.Event().wait()
                if member != self.pd_leader:
                    await context.abort(grpc.StatusCode.UNAVAILABLE, "not leader")
                request = pdpb.TsoRequest.FromString(data)
                assert request.header.cluster_id == CLUSTER_ID
                self.timestamp += request.count
                self.tso_counts.append(request.count)
                answer = pdpb.TsoResponse(header=self._header(), count=request.count)
                answer.timestamp.physical, answer.timestamp.logical = self.timestamp >> 18, self.timestamp % (1 << 18)
                await context.write(answer.SerializeToString())

        return {"Tso": grpc.stream_stream_rpc_method_handler(timestamps)}


def _prepared(name: str, default: Callable[[ScriptedTransactions, Any, Any], None]) -> Any:
    def apply(cluster: Any, region: Any, request: Any, response: Any) -> None:
        if region is not None and cluster.prepared[name] and (answer := cluster.prepared[name].popleft()) is not None:
            response.CopyFrom(answer)
        else:
            default(cluster, request, response)

    return apply


def _get(_cluster: ScriptedTransactions, _request: Any, response: Any) -> None:
    response.value = ROW


def _scan(_cluster: ScriptedTransactions, request: Any, response: Any) -> None:
    response.pairs.add(key=request.start_key, value=ROW)


def _batch_get(_cluster: ScriptedTransactions, request: Any, response: Any) -> None:
    for key in request.keys:
        response.pairs.add(key=key, value=ROW)


def _prewrite(cluster: ScriptedTransactions, request: Any, response: Any) -> None:
    if request.try_one_pc and cluster.commits_in_one_phase:
        response.one_pc_commit_ts = request.min_commit_ts
    elif request.use_async_commit and cluster.commits_async:
        response.min_commit_ts = request.min_commit_ts


def _lock(_cluster, request, response):
    if request.return_values:
        response.values.extend([ROW] * len(request.mutations))
        response.not_founds.extend([False] * len(request.mutations))


def _nothing(_cluster: ScriptedTransactions, _request: Any, _response: Any) -> None:
    pass


_METHODS = {
    "Get": (kvrpcpb.GetRequest, kvrpcpb.GetResponse, _prepared("Get", _get)),
    "Scan": (kvrpcpb.ScanRequest, kvrpcpb.ScanResponse, _prepared("Scan", _scan)),
    "BatchGet": (kvrpcpb.BatchGetRequest, kvrpcpb.BatchGetResponse, _prepared("BatchGet", _batch_get)),
    "Prewrite": (kvrpcpb.PrewriteRequest, kvrpcpb.PrewriteResponse, _prepared("Prewrite", _prewrite)),
    "PessimisticLock": (
        kvrpcpb.PessimisticLockRequest,
        kvrpcpb.PessimisticLockResponse,
        _prepared("PessimisticLock", _lock),
    ),
    "PessimisticRollback": (
        kvrpcpb.PessimisticRollbackRequest,
        kvrpcpb.PessimisticRollbackResponse,
        _prepared("PessimisticRollback", _nothing),
    ),
    "TxnHeartBeat": (kvrpcpb.TxnHeartBeatRequest, kvrpcpb.TxnHeartBeatResponse, _prepared("TxnHeartBeat", _nothing)),
    "Commit": (kvrpcpb.CommitRequest, kvrpcpb.CommitResponse, _prepared("Commit", _nothing)),
    "BatchRollback": (
        kvrpcpb.BatchRollbackRequest,
        kvrpcpb.BatchRollbackResponse,
        _prepared("BatchRollback", _nothing),
    ),
}


class Settled:
    """A ``LockResolver`` with prepared answers. ``asked`` has the arguments of all questions."""

    def __init__(self, *, locks: Sequence[LockResolution | None] = (), commits: Sequence[int | str] = ()) -> None:
        """``locks`` are the answers of ``resolve``; with ``None``, there is none. ``commits`` are the answers of
        ``resolve_commit``: a commit timestamp, 0, or why it cannot be found out."""
        self._locks = list(locks) or [LockResolution(LockState.REMOVED)]
        self._commits = list(commits)
        self.asked: list[Any] = []

    def resolve(self, lock: bytes, start_ts: int, *, is_write: bool, seconds: float) -> Future[LockResolution]:
        self.asked.append((kvrpcpb.LockInfo.FromString(lock), start_ts, is_write))
        answer: Future[LockResolution] = Future()
        if (prepared := self._locks.pop(0) if len(self._locks) > 1 else self._locks[0]) is not None:
            answer.set_result(prepared)
        return answer

    def resolve_commit(self, start_ts: int, primary: bytes, keys: Sequence[bytes], *, seconds: float) -> Future[int]:
        self.asked.append((start_ts, primary, keys))
        answer: Future[int] = Future()
        commit_ts = self._commits.pop(0)
        if isinstance(commit_ts, str):
            answer.set_exception(ClusterError(commit_ts))
        else:
            answer.set_result(commit_ts)
        return answer

    def close(self) -> None:
        pass
