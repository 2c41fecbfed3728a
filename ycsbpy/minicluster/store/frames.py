"""Encoding of ``RaftMessage``: a Raft message together with its Region, sender and recipient.

Everything except the Raft message is the same for all messages from one peer to another until the Region changes, so
it is encoded once and cached.
"""

from typing import TYPE_CHECKING

from ycsbpy.minicluster import wire
from ycsbpy.minicluster.raft import VOTE_REQUESTS, MessageType
from ycsbpy.minicluster.store.encoding import varint
from ycsbpy.minicluster.store.raftcodec import message_to_pb
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import raft_serverpb_pb2 as raft_serverpb

if TYPE_CHECKING:
    from ycsbpy.minicluster.model import Peer, Region
    from ycsbpy.minicluster.raft import Message


class FrameEncoder:
    """Encodes the Raft messages of a store's replicas."""

    def __init__(self) -> None:
        self._cache: dict[int, tuple[Region, dict[int, bytes]]] = {}
        """Region id → the Region, and the encoded envelope for each recipient."""

    def remove(self, region_id: int) -> None:
        """Remove a Region from the cache."""
        self._cache.pop(region_id, None)

    def encode(self, region: Region, sender: Peer, to: Peer, message: Message) -> bytes:
        """Encode a Raft message. If it can create a replica on the other store, it also contains the Region's range."""
        cached = self._cache.get(region.id)
        if cached is None or cached[0] is not region:
            cached = self._cache[region.id] = (region, {})
        envelope = cached[1].get(to.id)
        if envelope is None:
            envelope = cached[1][to.id] = _envelope(region, sender, to).SerializeToString()
        body = message_to_pb(message).SerializeToString()
        parts = [envelope, b"\x22", varint(len(body)), body]
        kind = message.msg_type
        if region.peers and (kind in VOTE_REQUESTS or (kind == MessageType.HEARTBEAT and not message.commit)):
            parts.append(raft_serverpb.RaftMessage(start_key=region.start, end_key=region.end).SerializeToString())
        return b"".join(parts)


def encode_extra(region: Region, sender: Peer, to: Peer, kind: str) -> bytes:
    """Encode a message between stores that is not part of Raft; ``kind`` names an ``ExtraMessageType``."""
    message = _envelope(region, sender, to)
    message.extra_msg.type = raft_serverpb.ExtraMessageType.Value(kind)  # type: ignore[assignment]
    return message.SerializeToString()


def encode_tombstone(region: Region, sender: Peer, to: Peer) -> bytes:
    """Encode the message that tells a peer that it was removed from its Region."""
    message = _envelope(region, sender, to)
    message.is_tombstone = True
    return message.SerializeToString()


def _envelope(region: Region, sender: Peer, to: Peer) -> raft_serverpb.RaftMessage:
    return raft_serverpb.RaftMessage(
        region_id=region.id,
        from_peer=wire.peer_to_pb(sender),
        to_peer=wire.peer_to_pb(to),
        region_epoch=metapb.RegionEpoch(conf_ver=region.epoch.conf_ver, version=region.epoch.version),
    )
