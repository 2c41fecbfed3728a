"""Fetches timestamps from PD's timestamp oracle (TSO). Concurrent callers are batched into one request.

A timestamp has 46 bits for milliseconds since 1970 and 18 bits for a counter. Timestamps never decrease.
"""

import asyncio
from typing import TYPE_CHECKING, Any

import grpc

from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome
from ycsbpy.databases.tikv.client.pd_client import InFlightPdCalls
from ycsbpy.databases.tikv.client.region_client import CallFailed, connect
from ycsbpy.errors import ClusterError
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.client.pd_client import PdClient

MAX_TS = 2**64 - 1
"""A timestamp later than any that PD can issue."""

_LOGICAL_COUNTER_BITS = 18
_MAX_BATCH_SIZE = 10_000
"""The maximum number of timestamps in one request."""
_RESPONSE_TIMEOUT_S = 3.0
_INITIAL_BACKOFF_S = 0.01
_MAX_BACKOFF_S = 0.5


def ms_between(earlier: int, later: int) -> int:
    """Return the milliseconds between two PD timestamps."""
    return (later >> _LOGICAL_COUNTER_BITS) - (earlier >> _LOGICAL_COUNTER_BITS)


def add_ms(timestamp: int, milliseconds: int) -> int:
    """Add milliseconds to a PD timestamp."""
    return timestamp + (milliseconds << _LOGICAL_COUNTER_BITS)


class TsoClient:
    """Fetches timestamps from PD in batches, following leader changes. Bound to one event loop."""

    def __init__(self, client: PdClient, credentials: grpc.ChannelCredentials | None) -> None:
        self._client = client
        self._credentials = credentials
        self._calls = InFlightPdCalls()
        self._waiting: list[asyncio.Future[int]] = []
        self._fetch_task: asyncio.Task[None] | None = None
        self._channel: grpc.aio.Channel | None = None
        self._stream: Any = None
        self._last_error = ""

    async def close(self) -> None:
        """Close the connection. Callers that still wait are cancelled."""
        self._calls.cancel()
        if self._fetch_task is not None:
            self._fetch_task.cancel()
        for waiter in self._waiting:
            waiter.cancel()
        await self._disconnect()

    async def next(self, deadline: float) -> int:
        """Return a timestamp that is larger than all that PD gave out before this call. Raises ``CallFailed``."""
        waiter: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self._waiting.append(waiter)
        if self._fetch_task is None or self._fetch_task.done():
            self._fetch_task = asyncio.create_task(self._serve_waiters())
        try:
            async with asyncio.timeout_at(deadline):
                return await waiter
        except TimeoutError:
            raise CallFailed([Failure("no_timestamp", WriteOutcome.NOT_APPLIED, self._last_error)]) from None

    async def _serve_waiters(self) -> None:
        pause = _INITIAL_BACKOFF_S
        while self._waiting:
            group, self._waiting = self._waiting[:_MAX_BATCH_SIZE], self._waiting[_MAX_BATCH_SIZE:]
            try:
                async with asyncio.timeout(_RESPONSE_TIMEOUT_S):
                    last = await self._fetch_timestamps(len(group))
            except (ClusterError, grpc.aio.AioRpcError, grpc.aio.UsageError, asyncio.InvalidStateError) as error:
                self._last_error = str(getattr(error, "details", lambda: None)() or error)
            except TimeoutError:
                self._last_error = "PD did not respond in time"
            else:
                for timestamp, waiter in enumerate(group, last - len(group) + 1):
                    if not waiter.done():
                        waiter.set_result(timestamp)
                pause = _INITIAL_BACKOFF_S
                continue
            self._waiting[:0] = [waiter for waiter in group if not waiter.done()]
            await self._disconnect()
            self._client.forget_leader()
            await asyncio.sleep(pause)
            pause = min(2 * pause, _MAX_BACKOFF_S)

    async def _fetch_timestamps(self, count: int) -> int:
        """Request ``count`` timestamps from PD, and return the largest."""
        if self._stream is None:
            leader = await asyncio.to_thread(self._client.find_leader, self._calls)
            self._channel = connect(leader, self._credentials)
            method: Any = self._channel.stream_stream(
                "/pdpb.PD/Tso",
                request_serializer=pdpb.TsoRequest.SerializeToString,
                response_deserializer=pdpb.TsoResponse.FromString,
            )
            self._stream = method()
        header = pdpb.RequestHeader(cluster_id=self._client.cluster_id)
        await self._stream.write(pdpb.TsoRequest(header=header, count=count))
        response = await self._stream.read()
        if response is grpc.aio.EOF:
            raise ClusterError("PD has closed the stream of timestamps")
        if response.header.error.type:
            raise ClusterError(response.header.error.message)
        return int(response.timestamp.physical << _LOGICAL_COUNTER_BITS) + int(response.timestamp.logical)

    async def _disconnect(self) -> None:
        channel, self._channel, self._stream = self._channel, None, None
        if channel is not None:
            await channel.close()
