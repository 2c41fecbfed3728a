"""The stores' heartbeat streams, on which PD sends its commands.

PD uses the stream on which a store last sent a heartbeat. Commands are lost if a store has no stream, or opens a new
one before it has received them. So the current steps must be sent again after a store has opened a new stream.
"""

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable


class HeartbeatStream:
    """The outgoing messages of one stream: a bounded queue, and a keep-alive message after a minute without any."""

    KEEP_ALIVE_S = 60.0
    MAX_QUEUED = 1024

    def __init__(self, keep_alive: bytes) -> None:
        self._queue: asyncio.Queue[bytes] = asyncio.Queue(self.MAX_QUEUED)
        self._keep_alive = keep_alive
        self.bound: set[int] = set()

    def put(self, message: bytes) -> None:
        """Queue a message. It is dropped if the queue is full."""
        if not self._queue.full():
            self._queue.put_nowait(message)

    async def send_to(self, write: Callable[[bytes], Awaitable[object]]) -> None:
        """Send the queued messages until cancelled."""
        while True:
            try:
                message = await asyncio.wait_for(self._queue.get(), self.KEEP_ALIVE_S)
            except TimeoutError:
                message = self._keep_alive
            await write(message)


class HeartbeatStreams:
    """Store id → the stream of its last heartbeat."""

    def __init__(self, cluster_id: int) -> None:
        header = pdpb.ResponseHeader(cluster_id=cluster_id)
        self._keep_alive = pdpb.RegionHeartbeatResponse(header=header).SerializeToString()
        self._by_store: dict[int, HeartbeatStream] = {}

    def open(self) -> HeartbeatStream:
        """Create a stream that does not belong to a store yet."""
        return HeartbeatStream(self._keep_alive)

    def bind(self, store_id: int, stream: HeartbeatStream) -> bool:
        """Use this stream for a store from now on. Returns whether the stream is new for this store."""
        is_new = store_id not in stream.bound
        self._by_store[store_id] = stream
        stream.bound.add(store_id)
        return is_new

    def close(self, stream: HeartbeatStream) -> None:
        """Remove a stream."""
        for store_id in stream.bound:
            if self._by_store.get(store_id) is stream:
                del self._by_store[store_id]

    def send(self, store_id: int, command: pdpb.RegionHeartbeatResponse) -> bool:
        """Send a command to a store. Returns whether the store has a stream."""
        stream = self._by_store.get(store_id)
        if stream is None:
            return False
        stream.put(command.SerializeToString())
        return True
