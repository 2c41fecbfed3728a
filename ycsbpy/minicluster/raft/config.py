"""The settings of a Raft node, with validation.

Names and meanings follow TiKV's Raft library where it has the same setting, and the defaults are those of TiKV's
stores. Times are in ticks. Only the lease needs the length of a tick, ``tick_ns``.
"""

from dataclasses import dataclass

from ycsbpy.minicluster.raft.errors import RaftConfigError
from ycsbpy.minicluster.raft.messages import NO_LIMIT, NO_NODE


@dataclass(frozen=True, slots=True)
class Config:
    """``id`` is the id of this node. It must not be 0, and another node of the group must never reuse it.

    ``election_tick``: a follower campaigns if it has no contact with a leader for this many ticks. The exact tick is
    random: ``election_tick <= t < 2 * election_tick``. ``heartbeat_tick``: ticks between a leader's heartbeats.

    ``applied``: at a restart, the index up to which the caller has applied the log. ``fresh``: the node was just
    created by a bootstrap or a split and may vote and campaign at once. Never set it for a node that ran before: it may
    have acknowledged a heartbeat, and the leader's lease relies on that.

    ``tick_ns``: length of a tick in nanoseconds; 0 disables leases.

    Sizes are in bytes. ``max_size_per_msg``: entries in one append. ``max_committed_size_per_ready``: committed entries
    in one ``Ready``. ``cache_bytes``: applied entries kept in memory for replicas that lag slightly.
    ``max_inflight_msgs``: unacknowledged appends to one node.
    """

    id: int
    election_tick: int = 10
    heartbeat_tick: int = 2
    applied: int = 0
    fresh: bool = False
    pre_vote: bool = True
    check_quorum: bool = True
    tick_ns: int = 0
    max_size_per_msg: int = 1 << 20
    max_inflight_msgs: int = 256
    max_committed_size_per_ready: int = NO_LIMIT
    cache_bytes: int = 4 << 20

    def __post_init__(self) -> None:
        if self.id <= NO_NODE:
            raise RaftConfigError(f"id must be positive, not {self.id}")
        for name in ("heartbeat_tick", "max_inflight_msgs"):
            if getattr(self, name) < 1:
                raise RaftConfigError(f"{name} must be at least 1, not {getattr(self, name)}")
        for name in ("applied", "tick_ns", "max_size_per_msg", "max_committed_size_per_ready", "cache_bytes"):
            if getattr(self, name) < 0:
                raise RaftConfigError(f"{name} must not be negative, but is {getattr(self, name)}")
        if self.election_tick <= self.heartbeat_tick:
            raise RaftConfigError(
                f"election_tick ({self.election_tick}) must be greater than heartbeat_tick ({self.heartbeat_tick})"
            )
        if self.tick_ns and not self.check_quorum:
            raise RaftConfigError("tick_ns enables leases, which needs check_quorum, but check_quorum is off")

    @property
    def lease_duration_ns(self) -> int:
        """Length of a lease; 0 if leases are disabled.

        It is nine tenths of the longest safe lease, which allows clock rates to differ by a tenth.
        """
        return (self.election_tick - 1) * self.tick_ns * 9 // 10
