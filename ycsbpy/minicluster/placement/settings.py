"""PD's scheduling settings, with the names from the sections ``[schedule]`` and ``[replication]`` of its
configuration."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Schedule:
    """Times are in seconds, sizes in MiB, store limits in replicas per minute. The defaults are PD's."""

    max_replicas: int = 3
    max_snapshot_count: int = 64
    max_pending_peer_count: int = 64
    patrol_region_interval: float = 0.01
    max_store_down_time: float = 1800.0
    leader_schedule_limit: int = 4
    region_schedule_limit: int = 2048
    replica_schedule_limit: int = 64
    add_peer_limit: float = 15.0
    remove_peer_limit: float = 15.0
    low_space_ratio: float = 0.8
    balance_leader_batch: int = 4
    """Number of leaders that balance-leader moves in one round."""
    scheduler_interval_min: float = 0.01
    scheduler_interval_max: float = 5.0
    location_labels: tuple[str, ...] = ()
    merge_schedule_limit: int = 8
    tolerant_size_ratio: float = 0.0
    high_space_ratio: float = 0.7
    enable_remove_down_replica: bool = True
    enable_replace_offline_replica: bool = True
    enable_make_up_replica: bool = True
    enable_remove_extra_replica: bool = True
    enable_location_replacement: bool = True
    enable_joint_consensus: bool = True
    enable_tikv_split_region: bool = True
    halt_scheduling: bool = False
    removed_schedulers: frozenset[str] = frozenset()


PLAYGROUND = Schedule(
    patrol_region_interval=0.1,
    max_store_down_time=60.0,
    add_peer_limit=600.0,
    remove_peer_limit=600.0,
    low_space_ratio=1.0,  # a laptop's disk is often nearly full; TiUP's playground sets the same
    merge_schedule_limit=0,
    scheduler_interval_min=0.1,
    scheduler_interval_max=1.0,
)
"""Faster settings for a playground, so that users see replicas move within seconds. The decisions are the same."""
