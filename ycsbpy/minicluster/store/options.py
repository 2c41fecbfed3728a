"""Settings of the Raft groups on a store."""

from dataclasses import dataclass

from ycsbpy.clock import NS_PER_SECOND


@dataclass(frozen=True)
class RaftOptions:
    """The defaults suit a playground: a leader that was killed is replaced within a second.

    ``tick_ms``: length of a tick. ``election_ticks``: a follower campaigns after one to two times this many ticks
    without contact to a leader. ``heartbeat_ticks``: interval of a leader's heartbeats. ``sleep_ticks``: an idle group
    stops its heartbeats after this time. TiKV's defaults for the first three are 1000, 10 and 2.

    ``max_peer_down_s``: a peer without contact for this long is reported to PD as down (TiKV: 600). ``gc_ticks``:
    interval of the checks whether a log should be compacted. It is compacted if ``gc_entries`` entries are on all
    peers, or if it has ``gc_force_bytes`` although a peer lags. ``stale_ticks``: interval at which a replica without a
    leader asks PD whether it was removed. ``max_queued`` and ``max_queued_bytes`` limit the commands in progress.
    """

    tick_ms: int = 100
    election_ticks: int = 7
    heartbeat_ticks: int = 2
    sleep_ticks: int = 30
    max_peer_down_s: float = 10.0
    gc_ticks: int = 10
    gc_entries: int = 50
    gc_force_bytes: int = 72 << 20
    stale_ticks: int = 100
    max_queued_bytes: int = 64 << 20
    max_queued: int = 65536

    @classmethod
    def for_election(cls, timeout_s: float) -> RaftOptions:
        """The defaults, with a tick length that gives this election timeout."""
        return cls(tick_ms=max(1, round(timeout_s * 1000 / cls.election_ticks)))

    @property
    def tick_ns(self) -> int:
        return self.tick_ms * 1_000_000

    @property
    def max_peer_down_ns(self) -> int:
        return int(self.max_peer_down_s * NS_PER_SECOND)
