"""Checks one Region for problems and builds the operator that fixes the most urgent one, like PD's patrol.

The order is PD's: an abandoned joint state, replicas on down stores, replicas on stores that are being removed, missing
replicas, learners left by an earlier operator, too many replicas, a better place by location labels.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.minicluster.model import Role
from ycsbpy.minicluster.peerchange import is_joint, roles_by_store
from ycsbpy.minicluster.placement.filters import can_add_replica
from ycsbpy.minicluster.placement.moving import move_replicas
from ycsbpy.minicluster.placement.operators import ImpossibleError, Kind, Operator, Priority, leave_joint
from ycsbpy.minicluster.placement.scores import region_score

if TYPE_CHECKING:
    from ycsbpy.minicluster.model import Peer
    from ycsbpy.minicluster.placement.view import Cluster, RegionInfo, StoreView


def check_region(cluster: Cluster, info: RegionInfo) -> Operator | None:
    """The most urgent operator for a Region, or ``None``. The caller must check that the Region has no running
    operator."""
    if info.leader is None:
        return None  # only a leader can execute operators
    schedule = cluster.schedule
    for checker, enabled in (
        (_joint_state, True),
        (_down_peers, schedule.enable_remove_down_replica),
        (_offline_peers, schedule.enable_replace_offline_replica),
        (_missing_replicas, schedule.enable_make_up_replica),
        (_leftover_learners, True),
        (_extra_replicas, schedule.enable_remove_extra_replica),
        (_better_location, schedule.enable_location_replacement and schedule.location_labels),
    ):
        try:
            operator = checker(cluster, info) if enabled else None
        except ImpossibleError:
            continue
        if operator is not None:
            return operator
    return None


def _pick_store(cluster: Cluster, info: RegionInfo, instead_of: int = 0) -> StoreView | None:
    """The store for another replica of the Region: the best isolated one, then the one with the lowest score."""
    schedule = cluster.schedule
    taken = {peer.store_id for peer in info.region.peers}
    candidates = [
        store for store in cluster.stores.values() if store.id not in taken and can_add_replica(store, schedule)
    ]
    return min(
        candidates,
        key=lambda store: (
            -cluster.isolation(store.id, taken - {instead_of}),
            region_score(store, store.region_influence),
            store.id,
        ),
        default=None,
    )


def _voters(info: RegionInfo) -> list[Peer]:
    return [peer for peer in info.region.peers if peer.role is Role.VOTER]


def _change(cluster: Cluster, info: RegionInfo, desc: str, target: dict[int, Role]) -> Operator:
    return move_replicas(cluster, info, desc, target, kind=Kind.REPLICA | Kind.REGION, priority=Priority.HIGH)


def _joint_state(_cluster: Cluster, info: RegionInfo) -> Operator | None:
    return leave_joint(info) if is_joint(info.region) else None


def _down_peers(cluster: Cluster, info: RegionInfo) -> Operator | None:
    for down in info.down_peers:
        if info.region.peer_on(down.peer.store_id) is None or down.down_seconds < cluster.schedule.max_store_down_time:
            continue
        if cluster.state_of(down.peer.store_id) in ("Down", "Tombstone"):
            operator = _replace(cluster, info, down.peer.store_id, "down")
            if operator is not None:
                return operator
    return None


def _offline_peers(cluster: Cluster, info: RegionInfo) -> Operator | None:
    for peer in info.region.peers:
        if cluster.state_of(peer.store_id) in ("Offline", "Tombstone"):
            operator = _replace(cluster, info, peer.store_id, "offline")
            if operator is not None:
                return operator
    return None


def _replace(cluster: Cluster, info: RegionInfo, store_id: int, reason: str) -> Operator | None:
    """Replace the replica on a store that is down or being removed. If there are enough other replicas, only remove
    it."""
    target = roles_by_store(info.region, without=store_id)
    if sum(role is Role.VOTER for role in target.values()) >= cluster.schedule.max_replicas:
        return _change(cluster, info, f"remove-orphan-{reason}-peer", target)
    target_store = _pick_store(cluster, info, store_id)
    if target_store is None:
        return None
    target[target_store.id] = Role.VOTER
    return _change(cluster, info, f"replace-rule-{reason}-peer", target)


def _missing_replicas(cluster: Cluster, info: RegionInfo) -> Operator | None:
    if len(info.region.peers) >= cluster.schedule.max_replicas:
        return None
    target_store = _pick_store(cluster, info)
    if target_store is None:
        return None
    return _change(cluster, info, "add-rule-peer", {**roles_by_store(info.region), target_store.id: Role.VOTER})


def _leftover_learners(cluster: Cluster, info: RegionInfo) -> Operator | None:
    """Promote a learner that an abandoned operator left, if a voter is missing; otherwise remove it."""
    learners = [peer for peer in info.region.peers if peer.role is Role.LEARNER]
    if not learners:
        return None
    lagging = {peer.id for peer in info.pending_peers} | {each.peer.id for each in info.down_peers}
    if len(_voters(info)) < cluster.schedule.max_replicas:
        ready = [peer for peer in learners if peer.id not in lagging]
        if not ready:
            return None
        return _change(cluster, info, "fix-peer-role", {**roles_by_store(info.region), ready[0].store_id: Role.VOTER})
    return _change(cluster, info, "remove-orphan-peer", roles_by_store(info.region, without=learners[0].store_id))


def _extra_replicas(cluster: Cluster, info: RegionInfo) -> Operator | None:
    schedule = cluster.schedule
    voters = _voters(info)
    if len(voters) <= schedule.max_replicas:
        return None
    unhealthy = {peer.id for peer in info.pending_peers} | {each.peer.id for each in info.down_peers}
    leader = info.leader.id if info.leader is not None else 0

    def rank(peer: Peer) -> tuple[bool, bool, float, float, int]:
        store = cluster.stores.get(peer.store_id)
        score = region_score(store, store.region_influence) if store else 0.0
        isolation = cluster.isolation(peer.store_id, (voter.store_id for voter in voters))
        return (peer.id not in unhealthy, peer.id == leader, isolation, -score, peer.id)

    removed = min(voters, key=rank)
    return _change(cluster, info, "remove-extra-replica", roles_by_store(info.region, without=removed.store_id))


def _better_location(cluster: Cluster, info: RegionInfo) -> Operator | None:
    """Move the least isolated replica that has a better place."""
    stores = [peer.store_id for peer in _voters(info) if peer.store_id in cluster.stores]
    if len(stores) != len(info.region.peers):
        return None
    for source in sorted(stores, key=lambda store: cluster.isolation(store, stores)):
        store = _pick_store(cluster, info, source)
        if store is not None and cluster.isolation_gain(stores, source, store.id) > 0:
            target = {**roles_by_store(info.region, without=source), store.id: Role.VOTER}
            return move_replicas(
                cluster, info, "move-to-better-location", target, kind=Kind.REPLICA | Kind.REGION, priority=Priority.LOW
            )
    return None
