"""An immutable view of the cluster, on which scheduling decisions are based."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ycsbpy.minicluster.model import Peer, Region
    from ycsbpy.minicluster.placement.settings import Schedule

MIB = 1 << 20


@dataclass(frozen=True, slots=True)
class DownPeer:
    """A peer without contact to its leader for ``down_seconds``."""

    peer: Peer
    down_seconds: int


@dataclass(frozen=True, slots=True)
class RegionInfo:
    """A Region as reported by its leader. Sizes are in bytes; reads and writes are those of the last interval."""

    region: Region
    leader: Peer | None = None
    term: int = 0
    down_peers: tuple[DownPeer, ...] = ()
    pending_peers: tuple[Peer, ...] = ()
    approximate_size: int = 0
    approximate_keys: int = 0
    bytes_written: int = 0
    keys_written: int = 0
    bytes_read: int = 0
    keys_read: int = 0

    @property
    def size_mib(self) -> int:
        """The size in MiB as PD counts it: rounded down, but at least 1 if the Region is not empty."""
        return max(1, self.approximate_size // MIB) if self.approximate_size > 0 else 0


@dataclass(frozen=True, slots=True)
class StoreView:
    """A store. ``state`` is PD's name: Up, Disconnected, Down, Offline or Tombstone. Sizes are in MiB, but ``capacity``
    and ``available`` in bytes. ``can_add`` and ``can_remove`` tell whether the store limits allow another replica to be
    added or removed now."""

    id: int
    state: str = "Up"
    regions: int = 0
    leaders: int = 0
    region_size: int = 0
    pending: int = 0
    snapshots: int = 0
    capacity: int = 0
    available: int = 0
    busy: bool = False
    can_add: bool = True
    can_remove: bool = True
    region_influence: int = 0
    """MiB that running operators will add; negative if they remove data."""
    leader_influence: int = 0
    region_weight: float = 1.0
    leader_weight: float = 1.0
    labels: Mapping[str, str] = field(default_factory=dict)

    @property
    def up(self) -> bool:
        """Whether the store is alive and not being removed."""
        return self.state == "Up"


@dataclass(frozen=True, slots=True)
class Cluster:
    """Stores by id, Regions in key order, the settings, and the source of new ids."""

    stores: Mapping[int, StoreView]
    regions: Sequence[RegionInfo]
    new_id: Callable[[], int]
    schedule: Schedule
    busy_regions: frozenset[int] = frozenset()
    """Regions with a running operator."""

    def state_of(self, store_id: int) -> str:
        """PD's name for the state of a store. Unknown stores count as removed."""
        store = self.stores.get(store_id)
        return store.state if store is not None else "Tombstone"

    def tolerant_size(self) -> int:
        """The difference between stores, in MiB, that PD tolerates: the average size of a Region, or more in large
        clusters."""
        average = max(1.0, sum(info.size_mib for info in self.regions) / max(1, len(self.regions)))
        max_regions = max((store.regions for store in self.stores.values()), default=0)
        return math.floor(average * (self.schedule.tolerant_size_ratio or max(1.0, 0.005 * max_regions)))

    def isolation(self, store_id: int, others: Iterable[int]) -> float:
        """How far a store is from other stores by their location labels, of which the first counts most (PD's
        ``DistinctScore``)."""
        labels = self.schedule.location_labels
        if not labels or store_id not in self.stores:
            return 0.0
        own, score = self.stores[store_id].labels, 0.0
        for other in self.stores.keys() & others:
            differing = [
                level
                for level, name in enumerate(reversed(labels))
                if own.get(name) != self.stores[other].labels.get(name)
            ]
            score += 100.0 ** max(differing) if differing else 0.0
        return score

    def isolation_gain(self, stores: Iterable[int], source: int, target: int) -> float:
        """How much better replicas on ``stores`` are isolated if the one on ``source`` moves to ``target``."""
        others = set(stores) - {source}
        return self.isolation(target, others) - self.isolation(source, others)
