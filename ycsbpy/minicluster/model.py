"""Region, Peer, Store and epoch as immutable values, shared by PD and the stores.

A Region is a range of keys that is replicated as a unit. Its peers are the replicas, each on another store. Its epoch
tells which of two descriptions is newer: ``conf_ver`` increases when the peers change, ``version`` when the range
changes. ``wire`` converts these values to protobuf messages.
"""

import enum
import itertools
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

COMPATIBLE_VERSION = "8.5.0"
"""The TiKV version whose protocol is implemented. PD enables features by the versions of its stores."""


class Role(enum.IntEnum):
    """The role of a peer in its Region's Raft group, with the numbers of ``metapb.PeerRole``."""

    VOTER = 0
    LEARNER = 1
    INCOMING_VOTER = 2
    DEMOTING_VOTER = 3


class StoreState(enum.IntEnum):
    """``metapb.StoreState``."""

    UP = 0
    OFFLINE = 1
    TOMBSTONE = 2


class NodeState(enum.IntEnum):
    """``metapb.NodeState``, the newer and more detailed form of ``StoreState``."""

    PREPARING = 0
    SERVING = 1
    REMOVING = 2
    REMOVED = 3


@dataclass(frozen=True, slots=True)
class Epoch:
    """Counts the changes of a Region's peers (``conf_ver``) and of its range (``version``). Both start at 1."""

    conf_ver: int = 1
    version: int = 1


@dataclass(frozen=True, slots=True)
class Peer:
    """A replica of a Region. Ids are never reused: a new replica on the same store is another peer."""

    id: int
    store_id: int
    role: Role = Role.VOTER


@dataclass(frozen=True, slots=True)
class Region:
    """The keys in ``[start, end)`` and their replicas. An empty ``end`` means no end."""

    id: int
    start: bytes = b""
    end: bytes = b""
    epoch: Epoch = Epoch()
    peers: tuple[Peer, ...] = ()

    def contains(self, key: bytes) -> bool:
        """Whether ``key`` is in ``[start, end)``."""
        return self.start <= key and (not self.end or key < self.end)

    def touches(self, key: bytes) -> bool:
        """Whether ``key`` is in ``[start, end]``, where a scan of this Region can start."""
        return self.start <= key and (not self.end or key <= self.end)

    def overlaps(self, start: bytes, end: bytes) -> bool:
        """Whether the Region shares keys with ``[start, end)``. An empty ``end`` means no end."""
        return (not end or self.start < end) and (not self.end or start < self.end)

    def peer_on(self, store_id: int) -> Peer | None:
        """The peer on a store, or ``None``."""
        return next((peer for peer in self.peers if peer.store_id == store_id), None)


@dataclass(frozen=True, slots=True)
class Store:
    """A store as registered with PD, and its state in the cluster. ``start_timestamp`` is in seconds,
    ``last_heartbeat`` in nanoseconds."""

    id: int
    address: str
    state: StoreState = StoreState.UP
    version: str = COMPATIBLE_VERSION
    peer_address: str = ""
    status_address: str = ""
    git_hash: str = ""
    start_timestamp: int = 0
    deploy_path: str = ""
    last_heartbeat: int = 0
    node_state: NodeState = NodeState.PREPARING
    labels: tuple[tuple[str, str], ...] = ()
    physically_destroyed: bool = False


@dataclass(frozen=True, slots=True)
class SplitIds:
    """The ids for a new Region of a split: its own, and those of its peers in the order of the parent's peers."""

    region_id: int
    peer_ids: tuple[int, ...] = field(default=())


def valid_split_keys(region: Region, keys: Sequence[bytes]) -> list[bytes]:
    """The keys at which ``region`` can be split, sorted and without duplicates."""
    return sorted({key for key in keys if key and key > region.start and region.contains(key)})


def split_region(region: Region, keys: Sequence[bytes], ids: Sequence[SplitIds]) -> list[Region]:
    """Split ``region`` at ``keys`` and return the pieces in key order.

    The last piece keeps the Region's id and peers, which is TiKV's default. All pieces have the same stores and roles.
    Their version increases by the number of new pieces, so that it is newer than every known description of the parent.
    Raises ``ValueError`` unless the keys are valid and sorted (``valid_split_keys``), and ``ids`` match the keys and
    peers.
    """
    if not keys or list(keys) != valid_split_keys(region, keys):
        raise ValueError(f"the split keys must be sorted and inside region {region.id}")
    if len(ids) != len(keys) or any(len(each.peer_ids) != len(region.peers) for each in ids):
        raise ValueError(f"region {region.id} needs {len(keys)} new ids with {len(region.peers)} peers each")
    epoch = Epoch(region.epoch.conf_ver, region.epoch.version + len(keys))
    ranges = list(itertools.pairwise([region.start, *keys]))
    pieces = []
    for (start, end), new in zip(ranges, ids, strict=True):
        peers = tuple(replace(peer, id=peer_id) for peer, peer_id in zip(region.peers, new.peer_ids, strict=True))
        pieces.append(Region(new.region_id, start, end, epoch, peers))
    pieces.append(replace(region, start=keys[-1], epoch=epoch))
    return pieces
