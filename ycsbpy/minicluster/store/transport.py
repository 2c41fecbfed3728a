"""Connections to other stores: one ``BatchRaft`` stream per store, and a ``Snapshot`` stream per snapshot.

All messages that a pass queues for a store are sent together. If more than ``MAX_POSTED`` bytes are queued, messages
are dropped and the Raft groups are told. A broken stream is reopened, with the store's current address from PD. An idle
stream carries an empty message every second, so sleeping groups need no heartbeats. If a store is silent for longer,
the groups with a peer there wake up.
"""

import asyncio
import logging
from typing import TYPE_CHECKING, Any

import grpc
from google.protobuf.message import DecodeError
from grpc import aio

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.minicluster.rpc import channel_options
from ycsbpy.minicluster.store.encoding import varint
from ycsbpy.minicluster.store.snapshots import BadSnapshotError, chunks
from ycsbpy.proto import raft_serverpb_pb2 as raft_serverpb
from ycsbpy.proto import tikvpb_pb2 as tikvpb

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from ycsbpy.minicluster.rpc import Context, StreamHandler
    from ycsbpy.minicluster.store.multiraft import MultiRaft
    from ycsbpy.minicluster.store.peer import RaftPeer
    from ycsbpy.minicluster.store.snapshots import SnapshotFile

log = logging.getLogger(__name__)

PEER_OPTIONS = [*channel_options(), ("grpc.keepalive_time_ms", 10_000), ("grpc.keepalive_timeout_ms", 3_000)]
MAX_POSTED = 64 << 20
RETRY_S = 0.1
KEEPALIVE_S = 1.0
LOST_AFTER_S = 2.5


class _WrongStoreError(Exception):
    """The message is for another store. The sender has an outdated address and should ask PD for the new one."""


class _Link:
    """The stream to one store."""

    def __init__(self, transport: Transport, store_id: int) -> None:
        self._transport = transport
        self.store_id = store_id
        self._frames: list[bytes] = []
        self._recipients: set[tuple[int, int]] = set()
        self._size = 0
        self._wake_up = asyncio.Event()
        self.posted = False
        self.connected = False
        self.closed = False
        self.task = asyncio.get_running_loop().create_task(self._run())

    def post(self, frame: bytes, region_id: int, peer_id: int) -> None:
        if self._size > MAX_POSTED:
            self._transport.host.report_unreachable(region_id, peer_id)
            return
        self._frames.append(b"\x0a" + varint(len(frame)))
        self._frames.append(frame)
        self._recipients.add((region_id, peer_id))
        self._size += len(frame)
        self.posted = True

    def flush(self) -> None:
        self.posted = False
        self._wake_up.set()

    async def _run(self) -> None:
        reason = ""
        while not self.closed:
            self.connected = False
            try:
                await self._stream()
            except (aio.AioRpcError, asyncio.InvalidStateError, aio.UsageError, OSError, LookupError) as error:
                if self.connected or _reason(error) != reason:
                    reason = _reason(error)
                    log.info("cannot reach store %d: %s", self.store_id, reason)
            self._handle_loss()
            await asyncio.sleep(RETRY_S)
            if not self._frames and not self._transport.host.has_peer_on(self.store_id):
                self._transport.remove(self)
                return

    async def _stream(self) -> None:
        address = await self._transport.resolve(self.store_id)
        channel = aio.insecure_channel(address, PEER_OPTIONS)
        watch: asyncio.Task[None] | None = None
        try:
            multi: Any = channel.stream_unary("/tikvpb.Tikv/BatchRaft")
            call = multi()
            watch = asyncio.get_running_loop().create_task(self._watch_end(call))
            await call.write(self._transport.keepalive_message(self.store_id))
            self.connected = True
            while not call.done() and not self.closed:
                try:
                    await asyncio.wait_for(self._wake_up.wait(), KEEPALIVE_S)
                except TimeoutError:
                    self._frames = self._frames or [self._transport.keepalive_message(self.store_id)]
                self._wake_up.clear()
                while self._frames:
                    await call.write(self._take_queued())
        finally:
            if watch is not None:
                watch.cancel()
            await channel.close()

    async def _watch_end(self, call: Any) -> None:
        """Wake the sender when the stream ends, so that it reconnects even if there is nothing to send."""
        await call.code()
        self._wake_up.set()

    def _take_queued(self) -> bytes:
        frames, self._frames = self._frames, []
        self._recipients.clear()
        self._size = 0
        return b"".join(frames)

    def _handle_loss(self) -> None:
        recipients, self._recipients = self._recipients, set()
        self._frames = []
        self._size = 0
        for region_id, peer_id in recipients:
            self._transport.host.report_unreachable(region_id, peer_id)
        self._transport.host.handle_lost_store(self.store_id)


def _reason(error: Exception) -> str:
    return str(error.details()) if isinstance(error, aio.AioRpcError) else str(error) or type(error).__name__


class Transport:
    """Sends messages to other stores; the ``Network`` of a ``MultiRaft``. ``resolve`` returns a store's address."""

    def __init__(self, host: MultiRaft, resolve: Callable[[int], Awaitable[str]]) -> None:
        self.host = host
        self.resolve = resolve
        self._links: dict[int, _Link] = {}
        self._posted: list[_Link] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self.last_contact_ns: dict[int, int] = {}

    def post(self, store_id: int, frame: bytes, region_id: int, peer_id: int) -> None:
        """See ``Network``."""
        link = self._links.get(store_id)
        if link is None:
            link = self._links[store_id] = _Link(self, store_id)
        if not link.posted:
            self._posted.append(link)
        link.post(frame, region_id, peer_id)

    def remove(self, link: _Link) -> None:
        """Remove the link to an unreachable store on which no Region here has a peer."""
        self._links.pop(link.store_id, None)

    def keepalive_message(self, store_id: int) -> bytes:
        """A message without a Region, which shows that this store is alive."""
        message = raft_serverpb.RaftMessage()
        message.from_peer.store_id, message.to_peer.store_id = self.host.store_id, store_id
        return tikvpb.BatchRaftMessage(msgs=[message]).SerializeToString()

    def flush(self) -> None:
        """See ``Network``."""
        if self._posted:
            for link in self._posted:
                link.flush()
            self._posted.clear()

    def tick(self) -> None:
        """Detect stores that are silent."""
        now_ns = self.host.clock.now_ns()
        for store_id, contact_ns in list(self.last_contact_ns.items()):
            if now_ns - contact_ns > LOST_AFTER_S * NS_PER_SECOND:
                self.last_contact_ns[store_id] = now_ns
                self.host.handle_lost_store(store_id)
                if not self.host.has_peer_on(store_id):
                    del self.last_contact_ns[store_id]

    def send_snapshot(self, store_id: int, first: bytes, peer: RaftPeer, to: int) -> None:
        """See ``Network``."""
        task = asyncio.get_running_loop().create_task(self._send_snapshot(store_id, first, peer, to))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _send_snapshot(self, store_id: int, first: bytes, peer: RaftPeer, to: int) -> None:
        snapshots = self.host.snapshots
        arrived = False
        snapshots.sending += 1
        try:
            arrived = await self._stream_snapshot(store_id, first, peer, to)
        except (aio.AioRpcError, asyncio.InvalidStateError, aio.UsageError, OSError, LookupError) as error:
            log.info("region %d: cannot send the snapshot to store %d: %s", peer.region.id, store_id, _reason(error))
        finally:
            snapshots.sending -= 1
        if not peer.stopped and to in peer.raw.raft.tracker.progress:
            peer.raw.report_snapshot(to, arrived=arrived)
            self.host.schedule(peer)

    async def _stream_snapshot(self, store_id: int, first: bytes, peer: RaftPeer, to: int) -> bool:
        views = self.host.snapshots.take_views(peer.region.id, to)
        if views is None:
            return False
        address = await self.resolve(store_id)
        async with aio.insecure_channel(address, PEER_OPTIONS) as channel:
            multi: Any = channel.stream_unary("/tikvpb.Tikv/Snapshot")
            call = multi()
            await call.write(b"\x0a" + varint(len(first)) + first)
            for chunk in chunks(views):
                await call.write(b"\x12" + varint(len(chunk)) + chunk)
                await asyncio.sleep(0)
            await call.done_writing()
            await call
        return True

    async def close(self) -> None:
        """Close the streams."""
        for link in self._links.values():
            link.closed = True  # wait_for can lose a cancellation
        tasks = [*self._tasks, *(link.task for link in self._links.values())]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


class RaftService:
    """The server side: streams that other stores open to this one."""

    SNAPSHOT_TIMEOUT_S = 30.0

    def __init__(self, host: MultiRaft, last_contact_ns: dict[int, int]) -> None:
        self._host = host
        self._last_contact_ns = last_contact_ns

    def streams(self) -> dict[str, StreamHandler]:
        """Path → handler."""
        return {
            "/tikvpb.Tikv/Raft": self._raft,
            "/tikvpb.Tikv/BatchRaft": self._batch_raft,
            "/tikvpb.Tikv/Snapshot": self._snapshot,
        }

    async def _raft(self, _requests: object, context: Context) -> None:
        await self._handle_stream(context, lambda data: [raft_serverpb.RaftMessage.FromString(data)])

    async def _batch_raft(self, _requests: object, context: Context) -> None:
        await self._handle_stream(context, lambda data: tikvpb.BatchRaftMessage.FromString(data).msgs)

    async def _handle_stream(
        self, context: Context, parse: Callable[[bytes], Sequence[raft_serverpb.RaftMessage]]
    ) -> None:
        try:
            while (data := await _read(context)) is not None:
                self._handle(parse(data))
            await context.write(b"")
        except DecodeError:
            await context.abort(grpc.StatusCode.INTERNAL, "a message cannot be decoded")
        except _WrongStoreError as error:
            await context.abort(grpc.StatusCode.FAILED_PRECONDITION, str(error))

    def _handle(self, messages: Sequence[raft_serverpb.RaftMessage]) -> None:
        host = self._host
        for message in messages:
            if message.to_peer.store_id != host.store_id:
                raise _WrongStoreError(f"the message is for store {message.to_peer.store_id}, not {host.store_id}")
            host.receive(message)
        if messages:
            self._last_contact_ns[messages[0].from_peer.store_id] = host.clock.now_ns()

    async def _next_chunk(self, context: Context) -> bytes | None:
        """Return the next message of a snapshot. Raises an error if the sender sends nothing for too long, because an
        unfinished snapshot blocks other snapshots of the Region."""
        try:
            return await asyncio.wait_for(_read(context), self.SNAPSHOT_TIMEOUT_S)
        except TimeoutError:
            raise BadSnapshotError(f"the sender was silent for {self.SNAPSHOT_TIMEOUT_S:g} s") from None

    async def _snapshot(self, _requests: object, context: Context) -> None:
        snapshots = self._host.snapshots
        file: SnapshotFile | None = None
        try:
            while (data := await self._next_chunk(context)) is not None:
                chunk = raft_serverpb.SnapshotChunk.FromString(data)
                if file is None:
                    file = snapshots.start_receiving(chunk.message)
                else:
                    file.add(chunk.data)
            if file is None:
                raise BadSnapshotError("the snapshot does not begin with a Raft message")
            complete, file = file, None
            snapshots.finish_receiving(complete)
            await context.write(b"")
        except (BadSnapshotError, DecodeError, OSError) as error:
            await context.abort(grpc.StatusCode.FAILED_PRECONDITION, f"the snapshot was rejected: {error}")
        finally:
            if file is not None:
                snapshots.abort_receiving(file)


async def _read(context: Context) -> bytes | None:
    """The next message of a stream; ``None`` at its end."""
    data: Any = await context.read()
    return None if data is aio.EOF else data
