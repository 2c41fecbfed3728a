"""Sends gRPC requests to Region leaders, with a Region cache, retries and connection pooling.

A read is retried until its deadline. A write is retried only if it certainly had no effect, so it is never applied
twice. Otherwise, it raises ``CallFailed``, and may or may not have been applied.

While a store does not respond, the client polls PD. If the Region has a new leader, the pending request is cancelled.
Writes get more time than reads, because cancelling a write leaves its outcome unknown.
"""

from __future__ import annotations

import asyncio
import bisect
import random
from collections import deque
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING, Any

import grpc
from google.protobuf.message import Message

from ycsbpy.databases.tikv.client.errors import (
    PD_UNREACHABLE_FAILURE,
    Failure,
    WriteOutcome,
    classify_grpc_status,
    classify_region_error,
    classify_store_error,
)
from ycsbpy.databases.tikv.client.pd_client import CHANNEL_OPTIONS, PdResponseError
from ycsbpy.errors import ClusterError
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import metapb_pb2 as metapb

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence

    from ycsbpy.databases.tikv.client.keyspace import KeyCodec
    from ycsbpy.databases.tikv.client.pd_directory import PdDirectory, RegionRoute


MAX_SCAN_ROWS = 10_240
"""The maximum number of rows in one scan request. For a transactional scan, a store preallocates memory for all rows,
and crashes if that fails."""

_INITIAL_BACKOFF_S = 0.002
_MAX_BACKOFF_S = 0.5
_BUSY_ERRORS = frozenset({"server_is_busy", "disk_full"})
_SERVER_BUSY_BACKOFF_S = 0.1
_SLOW_RESPONSE_THRESHOLD_S = 1.0
"""How long to wait for a store's response before asking PD whether the Region has a new leader. PD is then polled at
this same interval."""
_MIN_WRITE_RESPONSE_TIMEOUT_S = 4.0
"""The minimum time to wait for the response to a write, even if the Region's leader has changed meanwhile.

A read can simply be cancelled and sent to the new leader, but a write cannot safely be retried.
"""
_STALLED_STORE_FAILURE = Failure(
    "store_silent", WriteOutcome.MAYBE_APPLIED, "the store did not respond, and another one is now the leader"
)
_MAX_KEYS_PER_REQUEST = 512
_MAX_REQUEST_BYTES = 2**20
"""The maximum size of a multi-key request.

A write becomes one Raft log entry, which TiKV limits to 8 MiB. The large margin is needed because a transaction's entry
contains each key several times.
"""


class CallFailed(Exception):  # noqa: N818  it describes the outcome and need not be an error
    """A TiKV call failed despite any retries. ``failures`` has the errors of all attempts, in order."""

    def __init__(self, failures: list[Failure]) -> None:
        super().__init__(failures[-1].name)
        self.failures = failures


class KeysSpanRegionsError(Exception):
    """The keys of a call are no longer in one Region. ``end`` is the end of the Region that holds the first key."""

    def __init__(self, end: bytes) -> None:
        super().__init__(end)
        self.end = end


class StoreRpc[ResponseT: Message]:
    """One RPC to a TiKV store, and the errors of the attempts to send it.

    - ``request``: a function that builds the message. Each attempt adds the current Region context.
    - ``write``: whether the RPC writes. A write is not retried if it may have been applied.
    - ``last_key``: the last key of a multi-key request.
    """

    def __init__(
        self,
        method: str,
        response: type[ResponseT],
        request: Callable[[], Any],
        *,
        write: bool = False,
        last_key: bytes = b"",
    ) -> None:
        self.last_key = last_key
        self.reverse_scan_end = b""
        """The exclusive upper bound of a reverse scan, which goes to the Region just below this key."""
        self.method = method
        self.response_class = response
        self.request = request
        self.write = write
        self.failures: list[Failure] = []
        """The errors of all failed attempts, in order, even if a later attempt succeeded."""

    @property
    def may_have_run(self) -> bool:
        """Whether one of the failed attempts may have taken effect."""
        return any(failure.write_outcome is WriteOutcome.MAYBE_APPLIED for failure in self.failures)


class _RpcAttempt:
    """An in-flight request to a TiKV store, tracked so that it can be cancelled if the store hangs and another store
    becomes the Region's leader."""

    def __init__(self, rpc: Any, key: bytes, store_id: int, earliest_abandon_time: float) -> None:
        self.rpc = rpc
        self.key = key
        self.store_id = store_id
        self.earliest_abandon_time = earliest_abandon_time
        self.is_abandoned = False


class RegionClient:
    """Sends each request to the leader of its key's Region, with retries. Bound to one event loop.

    Keys include the keyspace prefix (``KeyCodec.add_prefix``). A ``deadline`` is a time on the event loop's clock.
    """

    def __init__(
        self, directory: PdDirectory, codec: KeyCodec, credentials: grpc.ChannelCredentials | None, connections: int = 1
    ) -> None:
        """Create a client that uses ``connections`` connections to each store, round-robin."""
        self.codec = codec
        self.response_count = 0
        """The number of calls that got a response."""
        self.may_use_disk_reserve = False
        """Whether transactions may write to a store whose disk is almost full."""
        self._directory = directory
        self._credentials = credentials
        self._region_start_keys: list[bytes] = []
        self._regions: dict[bytes, RegionRoute] = {}
        self._lookup: asyncio.Task[RegionRoute | None] | None = None
        self._overdue_attempts: set[_RpcAttempt] = set()
        self._leader_poll_task: asyncio.Task[None] | None = None
        self._connections = connections
        self._channels: dict[str, deque[grpc.aio.Channel]] = {}

    async def close(self) -> None:
        """Close all connections, including those to PD."""
        for task in (self._lookup, self._leader_poll_task):
            if task is not None:
                task.cancel()
        await self.disconnect()
        self._directory.close()

    async def disconnect(self) -> None:
        """Close the connections to stores. A later call opens new ones."""
        channels, self._channels = self._channels, {}
        for channel in chain.from_iterable(channels.values()):
            await channel.close()

    # ---- attempts

    async def run_per_region(
        self,
        keys: Iterable[bytes],
        call: Callable[[Sequence[bytes]], Awaitable[None]],
        *,
        size: Callable[[bytes], int] = len,
        target_bytes: int = _MAX_REQUEST_BYTES,
    ) -> None:
        """Group keys by Region, and run ``call`` on all groups concurrently.

        Large groups are divided into requests of about ``target_bytes``, within the request size limits. ``size``
        returns the bytes that one key and its value add to a request.

        If a group turns out to span several Regions, it is divided again.
        """

        async def call_group(group: Sequence[bytes]) -> None:
            try:
                await call(group)
            except KeysSpanRegionsError as error:
                cut = bisect.bisect_left(group, error.end)
                await run_groups(group[:cut], group[cut:])

        async def run_groups(*groups: Sequence[bytes]) -> None:
            """Send the groups of keys concurrently. Errors are raised only after all groups have finished, so that no
            write is still running."""
            for ended in await asyncio.gather(*map(call_group, groups), return_exceptions=True):
                if ended is not None:
                    raise ended

        groups: list[list[bytes]] = []
        filled = 0
        for key in sorted(set(keys)):
            more = size(key)
            if (
                not groups
                or len(groups[-1]) == _MAX_KEYS_PER_REQUEST
                or filled >= target_bytes
                or filled + more > _MAX_REQUEST_BYTES
            ):
                groups.append([])
                filled = 0
            groups[-1].append(key)
            filled += more
        await run_groups(*groups)

    async def run[ResponseT: Message](self, call: StoreRpc[ResponseT], key: bytes, deadline: float) -> ResponseT:
        response, _ = await self.fetch_response_and_region(call, key, deadline)
        return response

    async def run_scan[ResponseT: Message](
        self, call: StoreRpc[ResponseT], start: bytes, end: bytes, deadline: float, *, reverse: bool
    ) -> tuple[ResponseT, tuple[bytes, bytes]]:
        """Scan the first Region of a range, or the last with ``reverse``. Return the response and the remaining
        range."""
        if not reverse:
            response, region = await self.fetch_response_and_region(call, start, deadline)
            return response, (region.end or end, end)
        call.reverse_scan_end = end
        near = end[:-1] + (bytes([end[-1] - 1]) + b"\xff" * 8 if end[-1] else b"")
        response, region = await self.fetch_response_and_region(call, near, deadline)
        return response, (start, region.start)

    async def fetch_response_and_region[ResponseT: Message](
        self, call: StoreRpc[ResponseT], key: bytes, deadline: float
    ) -> tuple[ResponseT, RegionRoute]:
        """Send a call with retries. Return the response and the Region that served it."""
        loop = asyncio.get_running_loop()
        failures = call.failures
        pause = _INITIAL_BACKOFF_S
        while True:
            outcome: ResponseT | Failure
            region: RegionRoute | None = None
            try:
                async with asyncio.timeout_at(deadline):
                    region = await self._locate_region(key)
                if region is None:
                    outcome = Failure("no_region", WriteOutcome.NOT_APPLIED, "PD knows no leader of the Region")
                elif call.reverse_scan_end > region.end > b"":
                    key = region.end
                    continue
                elif call.last_key >= region.end > b"":
                    raise KeysSpanRegionsError(region.end)
                else:
                    outcome = await self._send_once(call, key, region, deadline - loop.time())
            except PdResponseError as error:
                outcome = Failure(error.name.lower(), WriteOutcome.NOT_APPLIED, str(error))
            except ClusterError as error:
                outcome = PD_UNREACHABLE_FAILURE._replace(detail=str(error))
            except TimeoutError:  # while waiting for PD
                outcome = Failure("timeout", WriteOutcome.NOT_APPLIED)
            if not isinstance(outcome, Failure):
                assert region is not None
                self.response_count += 1
                return outcome, region
            failures.append(outcome)
            final = outcome.write_outcome is WriteOutcome.REQUEST_REFUSED or outcome.name in (
                "timeout",
                "store_error",
            )
            wait = (0.5 + random.random() / 2) * max(  # noqa: S311
                pause, _SERVER_BUSY_BACKOFF_S if outcome.name in _BUSY_ERRORS else 0.0
            )
            if (
                final
                or (call.write and outcome.write_outcome is WriteOutcome.MAYBE_APPLIED)
                or loop.time() + wait >= deadline
            ):
                raise CallFailed(failures)
            await asyncio.sleep(wait)
            pause = min(2 * pause, _MAX_BACKOFF_S)

    async def _send_once[ResponseT: Message](
        self, call: StoreRpc[ResponseT], key: bytes, region: RegionRoute, seconds: float
    ) -> ResponseT | Failure:
        peer_id, store_id, role = region.leader
        message = call.request()
        if isinstance(message, kvrpcpb.ScanRequest):  # stores refuse a scan that goes beyond its Region
            end = message.end_key
            message.end_key = max(end, region.start) if message.reverse else min(end, region.end or end)
        message.context.MergeFrom(
            kvrpcpb.Context(
                region_id=region.id,
                region_epoch=metapb.RegionEpoch(conf_ver=region.conf_ver, version=region.version),
                peer=metapb.Peer(id=peer_id, store_id=store_id, role=metapb.PeerRole.Name(role)),
                max_execution_duration_ms=max(1, round(seconds * 1000)),
                api_version=kvrpcpb.APIVersion.Name(self.codec.api_version),
                keyspace_id=self.codec.keyspace_id,
            )
        )
        if self.may_use_disk_reserve:
            message.context.disk_full_opt = kvrpcpb.AllowedOnAlmostFull
        stub: Any = self._channel(region.addresses[store_id]).unary_unary(
            f"/tikvpb.Tikv/{call.method}",
            request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=call.response_class.FromString,
        )
        earliest_abandon_time = asyncio.get_running_loop().time() + (
            _MIN_WRITE_RESPONSE_TIMEOUT_S if call.write else 0.0
        )
        try:
            response = await self._await_response(
                _RpcAttempt(stub(message, timeout=max(0.001, seconds)), key, store_id, earliest_abandon_time)
            )
        except grpc.aio.AioRpcError as error:
            self._evict_region(key)
            self._directory.forget_stores()
            return classify_grpc_status(error.code().name, error.details() or "")
        if response is None:
            return _STALLED_STORE_FAILURE
        if response.HasField("region_error"):
            return self._handle_region_error(key, region, response.region_error)
        text = getattr(response, "error", "")
        if text and isinstance(text, str):  # transactional responses have a KeyError here, for the caller
            return classify_store_error(text)
        parsed: ResponseT = response
        return parsed

    async def _await_response(self, attempt: _RpcAttempt) -> Any:
        """Await an attempt's response. Return ``None`` if the attempt was abandoned because the leader changed."""
        timer = asyncio.get_running_loop().call_later(_SLOW_RESPONSE_THRESHOLD_S, self._mark_overdue, attempt)
        try:
            return await attempt.rpc
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if not attempt.is_abandoned or (task is not None and task.cancelling()):
                raise
            return None
        finally:
            timer.cancel()
            self._overdue_attempts.discard(attempt)

    def _mark_overdue(self, attempt: _RpcAttempt) -> None:
        self._overdue_attempts.add(attempt)
        if self._leader_poll_task is None or self._leader_poll_task.done():
            self._leader_poll_task = asyncio.create_task(self._find_new_leaders())

    async def _find_new_leaders(self) -> None:
        """Poll PD for leader changes while requests are waiting for unresponsive stores. Cancel each request whose
        Region now has its leader on another store."""
        loop = asyncio.get_running_loop()
        while self._overdue_attempts:
            queried = set()
            for attempt in tuple(self._overdue_attempts):
                region = self._cached_region(attempt.key)
                if region is None or (region.leader.store == attempt.store_id and region.id not in queried):
                    with suppress(ClusterError):
                        await self._fetch_region(attempt.key)
                    region = self._cached_region(attempt.key)
                if region is None:
                    continue
                queried.add(region.id)
                if region.leader.store != attempt.store_id and loop.time() >= attempt.earliest_abandon_time:
                    attempt.is_abandoned = True
                    attempt.rpc.cancel()
            await asyncio.sleep(_SLOW_RESPONSE_THRESHOLD_S)

    def _handle_region_error(self, key: bytes, region: RegionRoute, error: Any) -> Failure:
        """Classify a Region error and update the cache: switch to the hinted leader if known, else evict the Region."""
        self._evict_region(key)
        if error.HasField("not_leader") and any(
            peer.id == error.not_leader.leader.id and peer.store in region.addresses for peer in region.peers
        ):
            self._cache_region(region._replace(leader_id=error.not_leader.leader.id))
        kinds = [field.name for field, _ in error.ListFields() if field.name != "message"]
        return classify_region_error(kinds[0] if len(kinds) == 1 else "", error.message)

    # ---- Regions

    async def split_range(self, start: bytes, end: bytes) -> AsyncIterator[tuple[bytes, bytes]]:
        """Split a key range at Region boundaries, caching the Regions on the way.

        The parts cover the range exactly once, even if Regions change meanwhile.
        """
        while start < end:
            page = await asyncio.to_thread(self._directory.regions, start, end)
            for region in page:
                self._cache_region(region)
            for part_end in sorted(region.end for region in page if start < region.end < end) or [end]:
                yield start, part_end
                start = part_end

    async def _locate_region(self, key: bytes) -> RegionRoute | None:
        """Return the Region of a key, or ``None`` if the Region has no known leader.

        Only one PD query runs at a time. Other calls wait for it, because they often need the same Region.
        """
        while (region := self._cached_region(key)) is None:
            is_first = self._lookup is None
            lookup = self._lookup or self._start_region_lookup(key)
            await asyncio.wait([lookup])
            found = lookup.result()  # raises the error of PD's client for every waiting call
            if is_first:
                return found  # another call may have removed it from the cache by now
        return region

    def _start_region_lookup(self, key: bytes) -> asyncio.Task[RegionRoute | None]:
        def ended(task: asyncio.Task[RegionRoute | None]) -> None:
            self._lookup = None
            if not task.cancelled():
                task.exception()  # prevents asyncio's warning if no call is waiting any more

        self._lookup = asyncio.create_task(self._fetch_region(key))
        self._lookup.add_done_callback(ended)
        return self._lookup

    def _cached_region(self, key: bytes) -> RegionRoute | None:
        index = bisect.bisect_right(self._region_start_keys, key) - 1
        if index >= 0:
            known = self._regions[self._region_start_keys[index]]
            if not known.end or key < known.end:
                return known
        return None

    async def _fetch_region(self, key: bytes) -> RegionRoute | None:
        region = await asyncio.to_thread(self._directory.region, key)
        if region is not None:
            self._evict_region(key)
            self._cache_region(region)
        return region

    def _cache_region(self, region: RegionRoute) -> None:
        if region.start not in self._regions:
            bisect.insort(self._region_start_keys, region.start)
        self._regions[region.start] = region

    def _evict_region(self, key: bytes) -> None:
        known = self._cached_region(key)
        if known is not None:
            del self._region_start_keys[bisect.bisect_left(self._region_start_keys, known.start)]
            del self._regions[known.start]

    def _channel(self, address: str) -> grpc.aio.Channel:
        channels = self._channels.get(address)
        if channels is None:
            channels = self._channels[address] = deque(
                connect(address, self._credentials) for _ in range(self._connections)
            )
        channels.rotate()
        return channels[0]


def connect(address: str, credentials: grpc.ChannelCredentials | None) -> grpc.aio.Channel:
    """Create a gRPC channel that does not share its connection with other channels."""
    if credentials is None:
        return grpc.aio.insecure_channel(address, CHANNEL_OPTIONS)
    return grpc.aio.secure_channel(address, credentials, CHANNEL_OPTIONS)
