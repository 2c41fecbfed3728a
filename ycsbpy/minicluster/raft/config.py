"""The settings of a Raft node, with validation.

Names and meanings follow TiKV's Raft library where it has the same setting, and the defaults are those of TiKV's
stores. Times are in ticks. Only the lease needs the length of a tick, ``tick_ns``.
"""

import enum
from dataclasses import dataclass

from ycsbpy.minicluster.raft.errors import RaftConfigError
from ycsbpy.minicluster.raft.messages import NO_LIMIT, NO_NODE


class ReadOnlyOption(enum.IntEnum):
    """How a leader confirms that it still leads before it answers ``RawNode.read_index``."""

    SAFE = 0
    """Ask a quorum."""
    LEASE_BASED = 1
    """Rely on the lease while it is valid, otherwise ask a quorum."""


@dataclass(frozen=True, slots=True)
class Config:
    """``id`` is the id of this node. It must not be 0, and another node of the group must never reuse it.

    ``election_tick``: a follower campaigns if it has no contact with a leader for this many ticks. The exact tick is
    random: ``min_election_tick <= t < max_election_tick`` (0 means ``election_tick`` and twice that).
    ``heartbeat_tick``: ticks between a leader's heartbeats.

    ``applied``: at a restart, the index up to which the caller has applied the log. ``fresh``: the node was just
    created by a bootstrap or a split and may vote and campaign at once. Never set it for a node that ran before: it may
    have acknowledged a heartbeat, and the leader's lease relies on that.

    ``tick_ns``: length of a tick in nanoseconds; 0 disables leases. ``lease_ns``: length of a lease; 0 means nine
    tenths of the longest safe lease, which allows clock rates to differ by a tenth.

    Sizes are in bytes. ``max_size_per_msg``: entries in one append. ``max_committed_size_per_ready``: committed entries
    in one ``Ready``. ``max_uncommitted_size``: uncommitted entries of a leader, which drops further proposals.
    ``cache_bytes``: applied entries kept in memory for replicas that lag slightly. ``max_inflight_msgs``:
    unacknowledged appends to one node.

    ``skip_bcast_commit``: followers learn the commit index from the next append or heartbeat instead of a separate
    message. ``forward_proposals``: followers forward proposals to the leader instead of dropping them. ``priority``: a
    node does not vote for a candidate of lower priority unless the candidate's log is longer.
    """

    id: int
    election_tick: int = 10
    heartbeat_tick: int = 2
    min_election_tick: int = 0
    max_election_tick: int = 0
    applied: int = 0
    fresh: bool = False
    pre_vote: bool = True
    check_quorum: bool = True
    tick_ns: int = 0
    lease_ns: int = 0
    read_only_option: ReadOnlyOption = ReadOnlyOption.SAFE
    max_size_per_msg: int = 1 << 20
    max_inflight_msgs: int = 256
    max_uncommitted_size: int = NO_LIMIT
    max_committed_size_per_ready: int = NO_LIMIT
    cache_bytes: int = 4 << 20
    skip_bcast_commit: bool = True
    forward_proposals: bool = False
    priority: int = 0

    def __post_init__(self) -> None:
        if self.id <= NO_NODE:
            raise RaftConfigError(f"id must be positive, not {self.id}")
        for name in ("heartbeat_tick", "max_inflight_msgs"):
            if getattr(self, name) < 1:
                raise RaftConfigError(f"{name} must be at least 1, not {getattr(self, name)}")
        for name in (
            "applied",
            "tick_ns",
            "lease_ns",
            "max_size_per_msg",
            "max_committed_size_per_ready",
            "cache_bytes",
        ):
            if getattr(self, name) < 0:
                raise RaftConfigError(f"{name} must not be negative, but is {getattr(self, name)}")
        if self.election_tick <= self.heartbeat_tick:
            self._conflict("election_tick", "must be greater than", "heartbeat_tick")
        if self.first_election_tick < self.election_tick:
            self._conflict("min_election_tick", "must not be less than", "election_tick")
        if self.last_election_tick <= self.first_election_tick:
            raise RaftConfigError(
                f"max_election_tick ({self.last_election_tick}) must be greater than"
                f" min_election_tick ({self.first_election_tick})"
            )
        if self.max_uncommitted_size < self.max_size_per_msg:
            self._conflict("max_uncommitted_size", "must not be less than", "max_size_per_msg")
        self._check_lease()

    def _check_lease(self) -> None:
        if self.lease_ns and not self.tick_ns:
            raise RaftConfigError(f"lease_ns ({self.lease_ns}) needs tick_ns, which is 0")
        if self.lease_ns > self.longest_lease_ns:
            raise RaftConfigError(
                f"lease_ns ({self.lease_ns}) must not be more than {self.longest_lease_ns}:"
                f" (election_tick - 1) * tick_ns, with election_tick {self.election_tick} and tick_ns {self.tick_ns}"
            )
        if self.tick_ns and not self.check_quorum:
            raise RaftConfigError("tick_ns enables leases, which needs check_quorum, but check_quorum is off")
        if self.read_only_option == ReadOnlyOption.LEASE_BASED and not self.tick_ns:
            raise RaftConfigError("read_only_option LEASE_BASED needs tick_ns, which is 0")

    def _conflict(self, name: str, relation: str, other: str) -> None:
        raise RaftConfigError(f"{name} ({getattr(self, name)}) {relation} {other} ({getattr(self, other)})")

    @property
    def first_election_tick(self) -> int:
        """The first tick at which a follower may campaign."""
        return self.min_election_tick or self.election_tick

    @property
    def last_election_tick(self) -> int:
        """The tick by which a follower must have campaigned (exclusive)."""
        return self.max_election_tick or 2 * self.election_tick

    @property
    def longest_lease_ns(self) -> int:
        """The longest safe lease if all clocks run at the same rate."""
        return (self.election_tick - 1) * self.tick_ns

    @property
    def lease_duration_ns(self) -> int:
        """Length of a lease; 0 if leases are disabled."""
        return self.lease_ns or self.longest_lease_ns * 9 // 10
