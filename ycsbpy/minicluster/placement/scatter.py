"""Scatter: spreads the replicas and leaders of a group of Regions evenly over the stores.

The Regions of a split start on the same stores. A scatter moves them apart at once instead of waiting for balancing. It
handles one Region after the other and chooses for each peer, and then for the leader, the store that has the fewest of
the group so far. Like PD, it remembers a group for three minutes, so Regions that are scattered in separate calls can
share a group.
"""

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.minicluster.model import Role
from ycsbpy.minicluster.placement.filters import can_add_leader, can_add_replica, is_healthy, is_replicated
from ycsbpy.minicluster.placement.operators import ImpossibleError, Kind, Operator, Priority, move

if TYPE_CHECKING:
    from ycsbpy.minicluster.placement.view import Cluster, RegionInfo

SCATTER = "scatter-region"
GROUP_TTL_NS = 180 * NS_PER_SECOND


@dataclass(slots=True)
class Spread:
    """How many replicas and leaders of a group each store has received so far."""

    peers: Counter[int] = field(default_factory=Counter)
    leaders: Counter[int] = field(default_factory=Counter)
    used_ns: int = 0


class Groups:
    """The groups by name. They are forgotten after three minutes without use."""

    def __init__(self) -> None:
        self._by_name: dict[str, Spread] = {}

    def spread_of(self, name: str, now_ns: int) -> Spread:
        for old in [each for each, spread in self._by_name.items() if now_ns - spread.used_ns > GROUP_TTL_NS]:
            del self._by_name[old]
        spread = self._by_name.setdefault(name, Spread())
        spread.used_ns = now_ns
        return spread


def scatter(cluster: Cluster, info: RegionInfo, spread: Spread) -> Operator | None:
    """Build the operator for another Region of a group; ``None`` if the Region is already well placed.

    Raises ``ImpossibleError`` if the Region has no leader, is not fully replicated, or has a peer that is down or
    pending.
    """
    region_id = info.region.id
    if not is_replicated(info, cluster):
        raise ImpossibleError(f"region {region_id} is not fully replicated")
    if info.leader is None:
        raise ImpossibleError(f"region {region_id} has no leader")
    if not is_healthy(info):
        raise ImpossibleError(f"region {region_id} has a peer that is down or lags")
    stores = _choose_stores(cluster, info, spread.peers)
    suitable = [each for each in stores if each in cluster.stores and can_add_leader(cluster.stores[each])]
    current_leader = info.leader.store_id
    leader = min(suitable or stores, key=lambda each: (spread.leaders[each], each != current_leader))
    spread.peers.update(stores)
    spread.leaders[leader] += 1
    if leader == current_leader and set(stores) == {peer.store_id for peer in info.region.peers}:
        return None
    return move(
        info,
        SCATTER,
        dict.fromkeys(stores, Role.VOTER),
        kind=Kind.ADMIN | Kind.REGION,
        priority=Priority.HIGH,
        new_id=cluster.new_id,
        leader_store=leader,
        joint=cluster.schedule.enable_joint_consensus,
    )


def _choose_stores(cluster: Cluster, info: RegionInfo, counts: Counter[int]) -> list[int]:
    """The stores for the Region's replicas."""
    chosen = [peer.store_id for peer in info.region.peers]
    for position, current in enumerate(chosen):
        better = [
            store.id
            for store in cluster.stores.values()
            if store.id not in chosen
            and can_add_replica(store, cluster.schedule, urgent=True)
            and counts[store.id] < counts[current]
            and cluster.isolation_gain(chosen, current, store.id) >= 0
        ]
        if better:
            chosen[position] = min(better, key=lambda each: (counts[each], each))
    return chosen
