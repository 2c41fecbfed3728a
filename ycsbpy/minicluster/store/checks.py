"""Checks whether this store can serve a request, with TiKV's region errors in TiKV's order.

The order matters to clients. A request for another store must fail with ``store_not_match`` and not with
``region_not_found``, and a follower reports the leader before it compares epochs.
"""

from typing import TYPE_CHECKING

from ycsbpy.minicluster import wire
from ycsbpy.proto import errorpb_pb2 as errorpb
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from ycsbpy.minicluster.model import Region
    from ycsbpy.minicluster.store.regions import Replica, ReplicaMap

MAX_ENTRY_BYTES = 8 << 20  # raft-entry-max-size
MAX_SIBLINGS = 10


class RegionError(Exception):
    """A request cannot be served by its Region. ``error`` becomes the response's ``region_error``."""

    def __init__(self, error: errorpb.Error) -> None:
        super().__init__(error.message)
        self.error = error


def admit(replicas: ReplicaMap, context: kvrpcpb.Context, *, is_raw_read: bool = False) -> Replica:
    """Return the replica for a request if it can serve it. Raises ``RegionError``.

    Followers serve only raw reads. For a transactional one, the leader would have to learn its timestamp.
    """
    region_id = context.region_id
    if context.peer.store_id != replicas.store_id:
        error = errorpb.Error(message=f"to store id {context.peer.store_id}, mine {replicas.store_id}")
        error.store_not_match.request_store_id = context.peer.store_id
        error.store_not_match.actual_store_id = replicas.store_id
        raise RegionError(error)
    replica = replicas.get(region_id)
    if replica is None:
        raise region_not_found(region_id)
    if context.peer.id != replica.peer.id:
        error = errorpb.Error(message=f"mismatch peer id {context.peer.id} != {replica.peer.id}")
        error.mismatch_peer_id.request_peer_id = context.peer.id
        error.mismatch_peer_id.store_peer_id = replica.peer.id
        raise RegionError(error)
    if not replica.is_leader and not (is_raw_read and context.replica_read):
        replica.group.wake()  # in a sleeping group, nobody notices that the leader is gone
        raise not_leader(replica)
    if context.term and replica.term > context.term + 1:
        raise stale_command()
    if not context.HasField("region_epoch"):
        raise RegionError(errorpb.Error(message="missing epoch!"))
    check_epoch(replicas, replica, context.region_epoch.version)
    return replica


def check_epoch(replicas: ReplicaMap, replica: Replica, version: int) -> None:
    """Raise ``epoch_not_match`` if a request expects another ``version`` of the Region.

    ``conf_ver`` is not compared, because reads and writes depend only on the range. The error contains the current
    Region. If the client is outdated, it also contains the neighbours to the left, which may have been split off.
    """
    region = replica.region
    current = region.epoch.version
    if version == current:
        return
    error = errorpb.Error(
        message=f"current epoch of region {region.id} is conf_ver: {region.epoch.conf_ver} version: {current}, "
        f"but you sent version: {version}"
    )
    siblings = replicas.neighbours(replica, min(current - version, MAX_SIBLINGS)) if version < current else []
    error.epoch_not_match.current_regions.extend(wire.region_to_pb(each) for each in [region, *siblings])
    raise RegionError(error)


def check_key(region: Region, key: bytes) -> None:
    """Raise ``key_not_in_region`` unless the Region holds ``key``."""
    if not region.contains(key):
        raise _key_not_in_region(region, key)


def check_scan_start(region: Region, key: bytes) -> None:
    """Raise ``key_not_in_region`` unless a scan of the Region, in either direction, can start at ``key``."""
    if not region.touches(key):
        raise _key_not_in_region(region, key)


def check_range_end(region: Region, key: bytes) -> None:
    """Raise ``key_not_in_region`` if a range that ends at ``key`` extends beyond the Region. An empty ``key`` means no
    end."""
    if region.end and (not key or key > region.end):
        raise _key_not_in_region(region, key)


def check_entry_size(region: Region, size: int) -> None:
    """Raise ``raft_entry_too_large`` if a write is too large for one log entry."""
    if size > MAX_ENTRY_BYTES:
        error = errorpb.Error(message=f"raft entry is too large, region {region.id}, entry size {size}")
        error.raft_entry_too_large.region_id = region.id
        error.raft_entry_too_large.entry_size = size
        raise RegionError(error)


def region_not_found(region_id: int) -> RegionError:
    """This store has no replica of the Region."""
    error = errorpb.Error(message=f"region {region_id} not found")
    error.region_not_found.region_id = region_id
    return RegionError(error)


def not_leader(replica: Replica) -> RegionError:
    """Another peer is leader. The error names it if this replica knows it."""
    region_id = replica.region.id
    hint = f"Some({replica.leader})" if replica.leader is not None else "None"
    error = errorpb.Error(message=f"peer is not leader for region {region_id}, leader may {hint}")
    error.not_leader.region_id = region_id
    if replica.leader is not None:
        error.not_leader.leader.CopyFrom(wire.peer_to_pb(replica.leader))
    return RegionError(error)


def proposal_dropped() -> RegionError:
    """The write was not proposed because the leadership is being transferred. It can be retried. TiKV reports this only
    as a message."""
    return RegionError(errorpb.Error(message="Raft raft: proposal dropped"))


def stale_command() -> RegionError:
    """The request is from an old term, or its proposal was lost in a change of leader. It is unknown whether it was
    executed."""
    error = errorpb.Error(message="stale command")
    error.stale_command.SetInParent()
    return RegionError(error)


def deadline_exceeded() -> RegionError:
    """The request exceeded its ``max_execution_duration_ms`` and was not executed."""
    error = errorpb.Error(message="Deadline is exceeded")
    error.server_is_busy.reason = "deadline is exceeded"
    return RegionError(error)


def server_is_busy(reason: str) -> RegionError:
    """The store is overloaded and did not execute the request."""
    error = errorpb.Error(message="server is busy")
    error.server_is_busy.reason = reason
    return RegionError(error)


def max_timestamp_not_synced(region_id: int) -> RegionError:
    """A new leader got no timestamp from PD, which it needs for async commits and one-phase commits."""
    error = errorpb.Error(message=f"max timestamp of region {region_id} is not synced")
    error.max_timestamp_not_synced.SetInParent()
    return RegionError(error)


def disk_full(store_id: int, reason: str) -> RegionError:
    """Return the error for a request that is refused because the store's disk is full."""
    error = errorpb.Error(message=f"store ids [{store_id}], errmsg {reason}")
    error.disk_full.store_id.append(store_id)
    error.disk_full.reason = reason
    return RegionError(error)


def _key_not_in_region(region: Region, key: bytes) -> RegionError:
    error = errorpb.Error(
        message=f"key {key.hex().upper()} is not in region key range [{region.start.hex().upper()}, "
        f"{region.end.hex().upper()}) for region {region.id}"
    )
    error.key_not_in_region.key = key
    error.key_not_in_region.region_id = region.id
    error.key_not_in_region.start_key = region.start
    error.key_not_in_region.end_key = region.end
    return RegionError(error)
