"""A store's gRPC service ``tikvpb.Tikv``."""

from __future__ import annotations

import asyncio
from functools import partial
from time import perf_counter
from typing import TYPE_CHECKING, Any

import grpc
from google.protobuf.message import DecodeError, Message

from ycsbpy.minicluster.store.admission import BadRequestError, ForeignClusterError
from ycsbpy.minicluster.store.batch import BatchStream
from ycsbpy.minicluster.store.checks import RegionError
from ycsbpy.minicluster.store.rawkv import StorageError
from ycsbpy.minicluster.store.rawservice import DONE, PlannedWrite, RawCalls, error_response
from ycsbpy.minicluster.store.timers import CALLS
from ycsbpy.minicluster.store.unsupported import UNARY_RESPONSES
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import storepb_pb2 as storepb

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable

    from ycsbpy.minicluster.rpc import Context, StreamHandler, UnaryHandler
    from ycsbpy.minicluster.store.health import HealthReporter
    from ycsbpy.minicluster.store.txnservice import TransactionCalls

type SplitCall = Callable[[kvrpcpb.SplitRegionRequest], Awaitable[bytes]]
"""Handles a client's ``SplitRegion`` call and returns the encoded response."""

READS: dict[str, type[Message]] = {
    "RawGet": storepb.GetRequest,
    "RawBatchGet": storepb.BatchGetRequest,
    "RawScan": storepb.ScanRequest,
    "RawBatchScan": storepb.BatchScanRequest,
}
WRITES: dict[str, type[Message]] = {
    "RawPut": storepb.PutRequest,
    "RawBatchPut": storepb.BatchPutRequest,
    "RawDelete": storepb.DeleteRequest,
    "RawBatchDelete": storepb.BatchDeleteRequest,
    "RawDeleteRange": storepb.DeleteRangeRequest,
}


class StoreService:
    """The handlers of the service by path."""

    def __init__(
        self, calls: RawCalls, transactions: TransactionCalls, health: HealthReporter, split: SplitCall
    ) -> None:
        self._calls = calls
        self._transactions = transactions
        self._health = health
        self._split = split

    def unary(self) -> dict[str, UnaryHandler]:
        """Path → handler of a unary call."""
        calls = self._calls
        table: dict[str, UnaryHandler] = {name: _constant_handler(body) for name, body in UNARY_RESPONSES.items()}
        for name, request_class in READS.items():
            table[name] = _handler_for(name, request_class, self._read(calls.reads[name]))
        for name, request_class in WRITES.items():
            table[name] = _handler_for(name, request_class, self._write(calls.writes[name]))
        for name in self._transactions.commands:
            method = "KVPessimisticRollback" if name == "PessimisticRollback" else f"Kv{name}"
            table[method] = _handler_for(
                method, getattr(kvrpcpb, f"{name}Request"), partial(self._run_transactional, name)
            )
        table["RawGetKeyTTL"] = _handler_for("RawGetKeyTTL", storepb.GetKeyTTLRequest, self._read(calls.get_key_ttl))
        table["RawCompareAndSwap"] = _handler_for("RawCompareAndSwap", storepb.CASRequest, calls.compare_and_swap)
        table["RawChecksum"] = _handler_for("RawChecksum", storepb.ChecksumRequest, calls.checksum)
        table["SplitRegion"] = _handler_for("SplitRegion", kvrpcpb.SplitRegionRequest, self._split)
        table["GetHealthFeedback"] = self._get_health_feedback
        return {f"/tikvpb.Tikv/{name}": handler for name, handler in table.items()}

    def streams(self) -> dict[str, StreamHandler]:
        """Path → handler of a stream."""
        return {"/tikvpb.Tikv/BatchCommands": self._batch_commands}

    def _read(self, call: Callable[[Any], bytes]) -> Callable[[Any], Awaitable[bytes]]:
        return partial(self._calls.read, call)

    def _write(self, plan: Callable[[Any], PlannedWrite]) -> Callable[[Any], Awaitable[bytes]]:
        async def call(request: Any) -> bytes:
            await self._calls.propose(plan(request))
            return DONE

        return call

    async def _run_transactional(self, name: str, request: Any) -> bytes:
        return await asyncio.shield(self._transactions.start(name, request))  # noqa: TID251  it returns its errors

    async def _get_health_feedback(self, _data: bytes, _context: Context) -> bytes:
        feedback = kvrpcpb.HealthFeedback.FromString(self._health.now())
        return kvrpcpb.GetHealthFeedbackResponse(health_feedback=feedback).SerializeToString()

    async def _batch_commands(self, _requests: AsyncIterator[bytes], context: Context) -> None:
        await BatchStream(self._calls, self._transactions, self._health).run(context)


def _constant_handler(body: bytes) -> UnaryHandler:
    async def handler(_data: bytes, _context: Context) -> bytes:
        return body

    return handler


def _handler_for(name: str, request_class: type[Message], call: Callable[[Any], Awaitable[bytes]]) -> UnaryHandler:
    """Create a handler that decodes the request, calls ``call`` and encodes errors in the response. An invalid request
    aborts the call."""
    parse = request_class.FromString

    async def handler(data: bytes, context: Context) -> bytes:
        began = perf_counter()
        try:
            return await call(parse(data))
        except (RegionError, StorageError) as refused:
            return error_response(name, refused)
        except ForeignClusterError as error:
            await context.abort(grpc.StatusCode.INVALID_ARGUMENT, str(error))
        except BadRequestError, DecodeError:
            await context.abort(grpc.StatusCode.INTERNAL, f"cannot decode the {name} request")
        finally:
            CALLS[name].add(began)
        raise AssertionError  # abort raises

    return handler
