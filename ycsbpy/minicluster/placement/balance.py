"""Reduces imbalance between stores: PD's balance-region and balance-leader schedulers.

A replica moves from the store with the highest score to the one with the lowest, unless the difference is within the
tolerance. Running operators count against a move, so that balancing comes to an end. If there are at least a hundred
Regions, empty ones are not moved (tikv/pd#8285). Leaders move only if the difference in their number exceeds ten.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from ycsbpy.minicluster.model import Role
from ycsbpy.minicluster.peerchange import roles_by_store
from ycsbpy.minicluster.placement.filters import (
    can_add_leader,
    can_add_replica,
    can_remove_leader,
    can_remove_replica,
    is_healthy,
    is_replicated,
)
from ycsbpy.minicluster.placement.moving import move_replicas
from ycsbpy.minicluster.placement.operators import ImpossibleError, Kind, Operator, transfer_leader
from ycsbpy.minicluster.placement.scores import leader_score, region_score

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.minicluster.placement.view import Cluster, RegionInfo, StoreView

BALANCE_REGION = "balance-region-scheduler"
BALANCE_LEADER = "balance-leader-scheduler"
EMPTY_MIB = 1
EMPTY_MOVES_BELOW = 100
"""Empty Regions are balanced only if the cluster has fewer Regions than this."""
LEADER_TOLERANCE = 5
MAX_SAMPLES = 10


class Sampler(Protocol):
    """The part of ``random.Random`` that balancing uses."""

    def sample(self, population: Sequence[RegionInfo], k: int) -> list[RegionInfo]: ...


def balance_region(cluster: Cluster, sampler: Sampler) -> Operator | None:
    """Build the operator that moves one replica from a fuller store to an emptier one, or return ``None``."""

    def score(store: StoreView) -> float:
        return region_score(store, store.region_influence)

    tolerance = cluster.tolerant_size()
    stores = sorted((s for s in cluster.stores.values() if s.state != "Tombstone"), key=lambda s: (-score(s), s.id))
    for position, source in enumerate(stores[:-1]):
        if not can_remove_replica(source, cluster.schedule):
            continue
        for info in _candidates(cluster, source, sampler):
            for target in reversed(stores[position + 1 :]):
                free = info.region.peer_on(target.id) is None and can_add_replica(target, cluster.schedule)
                isolated = cluster.isolation_gain(roles_by_store(info.region), source.id, target.id) >= 0
                if free and isolated and _reduces_imbalance(source, target, tolerance):
                    return _move(cluster, info, source, target)
    return None


def _candidates(cluster: Cluster, source: StoreView, sampler: Sampler) -> list[RegionInfo]:
    """A sample of the Regions that can be moved from a store. Those with a follower there come first."""
    followers: list[RegionInfo] = []
    leaders: list[RegionInfo] = []
    for info in cluster.regions:
        if info.region.peer_on(source.id) is None or info.region.id in cluster.busy_regions or info.leader is None:
            continue
        if not is_healthy(info) or not is_replicated(info, cluster):
            continue
        if info.size_mib <= EMPTY_MIB and len(cluster.regions) >= EMPTY_MOVES_BELOW:
            continue
        (leaders if info.leader.store_id == source.id else followers).append(info)
    chosen = sampler.sample(followers, min(MAX_SAMPLES, len(followers)))
    return chosen + sampler.sample(leaders, min(MAX_SAMPLES - len(chosen), len(leaders)))


def _reduces_imbalance(source: StoreView, target: StoreView, tolerance: int) -> bool:
    """PD's ``shouldBalance``: whether the source would still be fuller after the move, including running operators and
    the tolerance."""
    source_influence, target_influence = source.region_influence, target.region_influence
    if source_influence > 0:
        source_influence = -source_influence
    if target_influence < 0:
        target_influence = -target_influence
    source_score = region_score(source, source_influence * 5 - tolerance)
    return source_score > region_score(target, target_influence * 5 + tolerance)


def _move(cluster: Cluster, info: RegionInfo, source: StoreView, target: StoreView) -> Operator | None:
    roles = roles_by_store(info.region, without=source.id)
    try:
        return move_replicas(cluster, info, BALANCE_REGION, {**roles, target.id: Role.VOTER}, kind=Kind.REGION)
    except ImpossibleError:
        return None


def balance_leader(cluster: Cluster, sampler: Sampler) -> Operator | None:
    """Build the operator that moves one leader from the store with the most to one with fewer, or return ``None``."""
    stores = [store for store in cluster.stores.values() if store.state in ("Up", "Offline", "Disconnected")]

    def score(store: StoreView) -> tuple[float, int]:
        return (leader_score(store, store.leader_influence), store.id)

    sources = sorted((s for s in stores if can_remove_leader(s)), key=score, reverse=True)
    targets = sorted((s for s in stores if can_add_leader(s)), key=score)
    for source, target in zip(sources, targets, strict=False):  # like PD, alternate between both ends
        operator = _move_leader_from(cluster, source, targets, sampler) or _move_leader_to(cluster, target, sampler)
        if operator is not None:
            return operator
    return None


def _move_leader_from(
    cluster: Cluster, source: StoreView, targets: Iterable[StoreView], sampler: Sampler
) -> Operator | None:
    led = [info for info in _movable(cluster) if info.leader is not None and info.leader.store_id == source.id]
    for info in sampler.sample(led, min(MAX_SAMPLES, len(led))):
        for target in targets:
            operator = _transfer(cluster, info, source, target)
            if operator is not None:
                return operator
    return None


def _move_leader_to(cluster: Cluster, target: StoreView, sampler: Sampler) -> Operator | None:
    followed = [
        info
        for info in _movable(cluster)
        if info.leader is not None and info.leader.store_id != target.id and info.region.peer_on(target.id) is not None
    ]
    for info in sampler.sample(followed, min(MAX_SAMPLES, len(followed))):
        assert info.leader is not None
        source = cluster.stores.get(info.leader.store_id)
        if source is not None and can_remove_leader(source):
            operator = _transfer(cluster, info, source, target)
            if operator is not None:
                return operator
    return None


def _movable(cluster: Cluster) -> list[RegionInfo]:
    return [info for info in cluster.regions if info.region.id not in cluster.busy_regions and is_healthy(info)]


def _transfer(cluster: Cluster, info: RegionInfo, source: StoreView, target: StoreView) -> Operator | None:
    peer = info.region.peer_on(target.id)
    if peer is None or peer.role is not Role.VOTER or target.id == source.id:
        return None
    tolerance = cluster.schedule.tolerant_size_ratio or LEADER_TOLERANCE
    source_leaders = leader_score(source, -abs(source.leader_influence) - tolerance)
    target_leaders = leader_score(target, abs(target.leader_influence) + tolerance)
    if source_leaders <= target_leaders:
        return None
    try:
        return transfer_leader(info, BALANCE_LEADER, target.id)
    except ImpossibleError:
        return None
