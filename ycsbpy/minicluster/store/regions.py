"""The replicas on a store, with their leaders and their write statistics.

``ReplicaMap`` finds replicas by Region id and in key order. It notifies its listeners of every change, so that they can
drop what they cached about a Region.
"""

from bisect import bisect_left, insort
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Callable, Iterator

    from ycsbpy.minicluster.model import Peer, Region


class FlowStats:
    """The estimated size of a Region, and the writes since the last report to PD, in bytes and keys."""

    __slots__ = ("bytes_written", "keys_written", "size", "size_at_check", "size_known", "total_keys")

    def __init__(self) -> None:
        self.size = 0
        self.total_keys = 0
        self.bytes_written = 0
        self.keys_written = 0
        self.size_known = True
        """Whether ``size`` is a valid estimate. After a restart it is not, until the rows are counted."""
        self.size_at_check = 0
        """The size at the last check whether to split the Region."""

    def add_write(self, size: int, keys: int) -> None:
        """Count a write. Overwritten and deleted data is not subtracted, so the size is an upper bound."""
        self.size += size
        self.total_keys += keys
        self.bytes_written += size
        self.keys_written += keys

    def set_counted(self, size: int, keys: int) -> None:
        """Set the size after the rows were counted."""
        self.size, self.total_keys, self.size_known = size, keys, True
        self.size_at_check = size

    def split(self, pieces: int, *, share: bool) -> None:
        """The Region was split into ``pieces``. With ``share`` they get equal parts of the size; otherwise the size
        becomes unknown."""
        if share:
            self.size //= pieces
            self.total_keys //= pieces
        else:
            self.size_known = False
        self.size_at_check = 0


class Group(Protocol):
    """The Raft group of a replica, as the services need it."""

    def may_read(self) -> bool:
        """Whether this replica can serve a read now."""
        ...

    def read_barrier(self) -> asyncio.Future[None]:
        """Resolved when a read that arrived now can run. Raises ``RegionError`` if no leader is known."""
        ...

    def wake(self) -> None:
        """Resume a sleeping group, because a client uses the Region."""
        ...


class Replica:
    """A Region's replica on this store. ``leader`` is the leader as far as this replica knows."""

    __slots__ = ("group", "leader", "peer", "region", "stats", "term")

    def __init__(self, region: Region, peer: Peer, *, group: Group, leader: Peer | None = None, term: int = 0) -> None:
        self.region = region
        self.group = group
        self.peer = peer
        self.leader = leader
        self.term = term
        self.stats = FlowStats()

    @property
    def is_leader(self) -> bool:
        return self.leader is not None and self.leader.id == self.peer.id


class ReplicaMap:
    def __init__(self, store_id: int) -> None:
        self.store_id = store_id
        self._by_id: dict[int, Replica] = {}
        self._order: list[tuple[bytes, int]] = []
        self._listeners: list[Callable[[], None]] = []

    def __len__(self) -> int:
        return len(self._by_id)

    def __iter__(self) -> Iterator[Replica]:
        """The replicas in key order."""
        return (self._by_id[region_id] for _, region_id in self._order)

    def on_change(self, listener: Callable[[], None]) -> None:
        """Call ``listener`` after every change of a Region, leader or term, and when a replica is added or removed."""
        self._listeners.append(listener)

    def get(self, region_id: int) -> Replica | None:
        return self._by_id.get(region_id)

    def add(self, replica: Replica) -> None:
        """Add a replica. Raises ``ValueError`` if the Region already has one."""
        region = replica.region
        if region.id in self._by_id:
            raise ValueError(f"store {self.store_id} already has a replica of region {region.id}")
        self._by_id[region.id] = replica
        insort(self._order, (region.start, region.id))
        self.notify()

    def remove(self, region_id: int) -> Replica:
        """Remove a replica. Raises ``KeyError`` if there is none."""
        replica = self._by_id.pop(region_id)
        self._remove_from_order(replica)
        self.notify()
        return replica

    def update(self, replica: Replica, region: Region) -> None:
        """Update a replica's Region."""
        self._remove_from_order(replica)
        replica.region = region
        peer = region.peer_on(self.store_id)
        if peer is not None:
            replica.peer = peer
        insort(self._order, (region.start, region.id))
        self.notify()

    def put(self, replica: Replica, region: Region) -> None:
        """Update a replica's Region, or add the replica."""
        if self._by_id.get(region.id) is replica:
            self.update(replica, region)
        else:
            replica.region = region
            self.add(replica)

    def overlapping(self, start: bytes, end: bytes, except_id: int) -> Replica | None:
        """A replica whose range overlaps ``[start, end)``, except that of Region ``but``; ``None`` if there is none."""
        for replica in self:
            region = replica.region
            if end and region.start >= end:
                break
            if region.id != except_id and region.overlaps(start, end):
                return replica
        return None

    def set_leader(self, replica: Replica, leader: Peer | None, term: int) -> None:
        """Set the leader and term of a replica's Region."""
        replica.leader = leader
        replica.term = term
        if replica.region.id in self._by_id:
            self.notify()

    def neighbours(self, replica: Replica, count: int) -> list[Region]:
        """Up to ``count`` Regions on this store to the left of ``replica``, nearest first."""
        index = bisect_left(self._order, (replica.region.start, replica.region.id))
        return [self._by_id[region_id].region for _, region_id in reversed(self._order[max(0, index - count) : index])]

    def notify(self) -> None:
        """Notify the listeners of a change."""
        for listener in self._listeners:
            listener()

    def _remove_from_order(self, replica: Replica) -> None:
        position = (replica.region.start, replica.region.id)
        del self._order[bisect_left(self._order, position)]
