"""A store's connection to PD: calls with retries, and heartbeats.

A store sends a heartbeat for itself every ten seconds. For each Region that it leads, it sends one every minute and
after every change. The Region heartbeats share one stream, on which PD sends its commands.
"""

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Any, Protocol

import grpc
from grpc import aio

from ycsbpy.clock import NS_PER_SECOND, Clock
from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.rpc import channel_options
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

log = logging.getLogger(__name__)

CALL_TIMEOUT_S = 3.0
LINK_OPTIONS = [*channel_options(), ("grpc.keepalive_time_ms", 10_000), ("grpc.keepalive_timeout_ms", 3_000)]
STORE_HEARTBEAT_S = 10.0
RETRY_S = 0.2
LOGICAL_BITS = 18


class PdRefusedError(Exception):
    """PD's response contains an error. ``kind`` is a ``pdpb.ErrorType``."""

    def __init__(self, method: str, error: pdpb.Error) -> None:
        super().__init__(f"PD refused {method}: {error.message}")
        self.kind = error.type


class Reporter(Protocol):
    """The contents of a store's heartbeats, and the handler for PD's commands."""

    def store_stats(self) -> pdpb.StoreStats:
        """The store's statistics since the last call."""
        ...

    def region_reports(self, *, all_regions: bool = False) -> Iterable[pdpb.RegionHeartbeatRequest]:
        """A heartbeat without header for each led Region that has changed or is due; with ``anew``, for all of them."""
        ...

    def command(self, command: pdpb.RegionHeartbeatResponse) -> None:
        """Execute a command of PD for a Region."""
        ...


class _Answer(Protocol):
    @property
    def header(self) -> pdpb.ResponseHeader: ...


class PdLink:
    """The connection to PD's leader. ``endpoints`` are host:port of any members of the PD cluster."""

    def __init__(
        self,
        endpoints: Sequence[str],
        clock: Clock,
        *,
        region_heartbeat_s: float = 60.0,
    ) -> None:
        self._endpoints = [endpoint.removeprefix("http://") for endpoint in endpoints]
        self._clock = clock
        self._region_heartbeat_s = region_heartbeat_s
        self._channel: aio.Channel | None = None
        self._leader = ""
        self._reconnect = False
        self._old_channels: list[aio.Channel] = []
        self.cluster_id = 0
        self._report_due = asyncio.Event()
        self._tasks: list[asyncio.Task[None]] = []

    # ---- calls ----

    async def connect(self, timeout_s: float) -> None:
        """Find PD's leader and the cluster id. Raises ``ClusterError`` if no PD answers within ``timeout_s``."""
        deadline_ns = self._clock.now_ns() + int(timeout_s * NS_PER_SECOND)
        reason = "there is no endpoint"
        while True:
            for endpoint in self._endpoints:
                try:
                    await self._connect_to(endpoint)
                except (aio.AioRpcError, ClusterError) as error:
                    reason = error.details() or "" if isinstance(error, aio.AioRpcError) else str(error)
                else:
                    return
            if self._clock.now_ns() >= deadline_ns:
                raise ClusterError(f"no PD responds at {', '.join(self._endpoints)}: {reason}")
            await asyncio.sleep(RETRY_S)

    async def _connect_to(self, endpoint: str) -> None:
        async with aio.insecure_channel(endpoint, channel_options()) as channel:
            members = await self._send(channel, "GetMembers", pdpb.GetMembersRequest(), pdpb.GetMembersResponse)
        cluster_id = members.header.cluster_id
        if self.cluster_id not in (0, cluster_id):
            raise ClusterError(f"{endpoint} belongs to cluster {cluster_id}, not {self.cluster_id}")
        if not members.leader.client_urls:
            raise ClusterError(f"PD at {endpoint} has no leader")
        self.cluster_id = cluster_id
        leader = members.leader.client_urls[0].removeprefix("http://")
        if leader != self._leader:
            # Closing the old channel would cancel calls that are still in progress, so keep it open.
            self._old_channels += [self._channel] if self._channel is not None else []
            self._channel, self._leader = aio.insecure_channel(leader, LINK_OPTIONS), leader
        self._reconnect = False

    async def _leader_channel(self, timeout_s: float) -> aio.Channel:
        """The channel to PD's leader. After a failed call, the leader is searched again."""
        if self._channel is None or self._reconnect:
            await self.connect(timeout_s)
        assert self._channel is not None
        return self._channel

    async def call[Answer: _Answer](
        self, method: str, request: Any, response_class: type[Answer], *, timeout_s: float = 60.0
    ) -> Answer:
        """Call PD's leader, with retries while PD is unavailable. Raises ``PdRefusedError`` and ``ClusterError``."""
        deadline_ns = self._clock.now_ns() + int(timeout_s * NS_PER_SECOND)
        while True:
            channel = await self._leader_channel(max(0.0, (deadline_ns - self._clock.now_ns()) / NS_PER_SECOND))
            request.header.cluster_id = self.cluster_id
            try:
                return await self._send(channel, method, request, response_class)
            except aio.AioRpcError as error:
                log.warning("%s: %s %s", method, error.code().name, error.details())
                if self._clock.now_ns() >= deadline_ns or error.code() is grpc.StatusCode.FAILED_PRECONDITION:
                    raise ClusterError(f"PD does not respond to {method}: {error.details()}") from None
                self._reconnect = True
                await asyncio.sleep(RETRY_S)

    async def take_timestamp(self) -> int:
        """Get a timestamp. Raises ``ClusterError`` if PD does not answer within three seconds."""
        channel = await self._leader_channel(CALL_TIMEOUT_S)
        request = pdpb.TsoRequest(header=pdpb.RequestHeader(cluster_id=self.cluster_id), count=1)
        stream: Any = channel.stream_stream("/pdpb.PD/Tso")(timeout=CALL_TIMEOUT_S)
        try:
            await stream.write(request.SerializeToString())
            data = await stream.read()
        except aio.AioRpcError as error:
            self._reconnect = True
            raise ClusterError(f"PD does not respond to Tso: {error.details()}") from None
        finally:
            stream.cancel()
        if data is aio.EOF:
            raise ClusterError("PD has ended the stream Tso")
        stamp = pdpb.TsoResponse.FromString(data).timestamp
        return stamp.physical << LOGICAL_BITS | stamp.logical

    @staticmethod
    async def _send[Answer: _Answer](
        channel: aio.Channel, method: str, request: Any, response_class: type[Answer]
    ) -> Answer:
        multi: Any = channel.unary_unary(
            f"/pdpb.PD/{method}",
            request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=response_class.FromString,  # type: ignore[attr-defined]
        )
        response: Answer = await multi(request, timeout=CALL_TIMEOUT_S)
        if response.header.HasField("error") and response.header.error.type != pdpb.OK:
            raise PdRefusedError(method, response.header.error)
        return response

    # ---- heartbeats ----

    def report_soon(self) -> None:
        """A Region or its leader has changed: send its heartbeat now."""
        self._report_due.set()

    def start(self, reporter: Reporter) -> None:
        """Start sending heartbeats."""
        for send_heartbeats in (self._store_heartbeats, self._region_heartbeats):
            self._tasks.append(asyncio.ensure_future(self._run_forever(send_heartbeats, reporter)))

    async def close(self) -> None:
        """Stop the heartbeats and close the connection."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        for channel in [*self._old_channels, *([self._channel] if self._channel is not None else [])]:
            await channel.close()

    async def _run_forever(self, send_heartbeats: Callable[[Reporter], Any], reporter: Reporter) -> None:
        while True:
            try:
                await send_heartbeats(reporter)
            except (PdRefusedError, ClusterError, aio.AioRpcError) as error:
                log.warning("%s: %s", send_heartbeats.__name__.strip("_"), error)
            except Exception:
                log.exception("%s failed", send_heartbeats.__name__.strip("_"))
            self._reconnect = True
            await asyncio.sleep(RETRY_S)

    async def _store_heartbeats(self, reporter: Reporter) -> None:
        while True:
            request = pdpb.StoreHeartbeatRequest(stats=reporter.store_stats())
            await self.call("StoreHeartbeat", request, pdpb.StoreHeartbeatResponse)
            await asyncio.sleep(STORE_HEARTBEAT_S)

    async def _region_heartbeats(self, reporter: Reporter) -> None:
        channel = await self._leader_channel(CALL_TIMEOUT_S)
        multi: Any = channel.stream_stream(
            "/pdpb.PD/RegionHeartbeat",
            request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=pdpb.RegionHeartbeatResponse.FromString,
        )
        stream = multi()
        # Stop both tasks together, so that a reconnect never leaves two tasks sending reports.
        tasks = {
            asyncio.ensure_future(self._send_reports(reporter, stream)),
            asyncio.ensure_future(self._handle_commands(reporter, stream)),
        }
        try:
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            stream.cancel()
        for task in done:
            task.result()

    @staticmethod
    async def _handle_commands(reporter: Reporter, stream: Any) -> None:
        while (response := await stream.read()) is not aio.EOF:
            if response.header.HasField("error"):
                log.warning("PD refused a heartbeat: %s", response.header.error.message)
            elif response.region_id:
                reporter.command(response)

    async def _send_reports(self, reporter: Reporter, stream: Any) -> None:
        all_regions = True
        while True:
            self._report_due.clear()
            for report in reporter.region_reports(all_regions=all_regions):
                report.header.cluster_id = self.cluster_id
                await stream.write(report)
            all_regions = False
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._report_due.wait(), self._region_heartbeat_s)
