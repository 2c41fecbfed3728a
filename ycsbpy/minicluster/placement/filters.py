"""Filters for stores that can gain or lose a replica or a leader (PD's ``StoreStateFilter``)."""

from typing import TYPE_CHECKING

from ycsbpy.minicluster.model import Role

if TYPE_CHECKING:
    from ycsbpy.minicluster.placement.settings import Schedule
    from ycsbpy.minicluster.placement.view import Cluster, RegionInfo, StoreView


def can_add_replica(store: StoreView, schedule: Schedule, *, urgent: bool = False) -> bool:
    """Whether the store can receive a replica. ``urgent`` ignores the store limit."""
    return (
        store.up
        and not store.busy
        and (urgent or store.can_add)
        and store.snapshots <= schedule.max_snapshot_count
        and store.pending <= schedule.max_pending_peer_count
    )


def can_remove_replica(store: StoreView, schedule: Schedule) -> bool:
    """Whether balancing can remove a replica from the store."""
    return store.state in ("Up", "Disconnected", "Offline") and (
        not store.busy and store.can_remove and store.snapshots <= schedule.max_snapshot_count
    )


def can_add_leader(store: StoreView) -> bool:
    """Whether the store can receive a leader."""
    return store.up and not store.busy


def can_remove_leader(store: StoreView) -> bool:
    """Whether balancing can move leaders away from the store."""
    return store.state in ("Up", "Offline")


def is_healthy(info: RegionInfo) -> bool:
    """Whether no peer is down or pending."""
    return not info.down_peers and not info.pending_peers


def is_replicated(info: RegionInfo, cluster: Cluster) -> bool:
    """Whether the Region has exactly ``max_replicas`` voters and no other peers."""
    voters = [peer for peer in info.region.peers if peer.role is Role.VOTER]
    return len(voters) == len(info.region.peers) == cluster.schedule.max_replicas
