"""The leader lease: the time until which no other node can become leader, by the leader's own clock.

A voter that had contact with its leader votes for no other node during the next ``election_tick`` ticks. So if a quorum
had contact at time t or later, no other node can win an election before those ticks have passed. Until then the leader
can serve reads without asking other nodes.

The leader does not know when a voter received a message, so it counts from when it sent the message, which is earlier
and therefore safe. Two kinds of responses renew the lease: acknowledgements of entries of the leader's term, and
heartbeat responses, which contain the number of their round.

The lease must be shorter than ``election_tick - 1`` ticks, since the first tick may end at once, and must allow for
clocks that run at different rates. The clocks need not show the same time, but the leader's clock must keep running
while its process is suspended. A leadership transfer ends the lease for the rest of the term, because voters accept
that candidate and its messages may be delayed.
"""

from collections import deque

_MAX_SEND_TIMES = 1024
"""Maximum number of send times kept of each kind. If there are more, the lease is only renewed later."""


class Lease:
    """``expires_at`` is when the lease ends, in nanoseconds of the leader's clock. A duration of 0 disables the
    lease."""

    __slots__ = ("_entries", "_renewed_from", "_rounds", "duration_ns", "expires_at", "given_up")

    def __init__(self, duration_ns: int) -> None:
        self.duration_ns = duration_ns
        self.expires_at = 0
        self.given_up = False
        """Whether the leader told another node to campaign in this term."""
        self._renewed_from = -1
        self._entries: deque[tuple[int, int]] = deque()
        self._rounds: deque[tuple[int, int]] = deque()

    def reset(self) -> None:
        """Start a new term without a lease."""
        self.given_up = False
        self.expire()

    def expire(self) -> None:
        """End the lease. Only messages sent from now on can renew it."""
        self.expires_at = 0
        self._renewed_from = -1
        self._entries.clear()
        self._rounds.clear()

    def give_up(self) -> None:
        """End the lease for the rest of this term."""
        self.given_up = True
        self.expire()

    def entry_sent(self, index: int, now_ns: int) -> None:
        """Entries up to ``index`` are sent for the first time."""
        if self.duration_ns and len(self._entries) < _MAX_SEND_TIMES:
            self._entries.append((index, now_ns))

    def round_sent(self, number: int, now_ns: int) -> None:
        """Heartbeat round ``number`` is sent."""
        if self.duration_ns and len(self._rounds) < _MAX_SEND_TIMES:
            self._rounds.append((number, now_ns))

    def entries_acked(self, index: int) -> None:
        """A quorum has acknowledged this term's entries up to ``index``."""
        self._renew(self._entries, index)

    def rounds_acked(self, number: int) -> None:
        """A quorum has answered round ``number`` or a later one."""
        self._renew(self._rounds, number)

    def _renew(self, send_times: deque[tuple[int, int]], reached: int) -> None:
        sent_ns = -1
        while send_times and send_times[0][0] <= reached:
            sent_ns = send_times.popleft()[1]
        if sent_ns > self._renewed_from and not self.given_up:
            self._renewed_from = sent_ns
            self.expires_at = sent_ns + self.duration_ns

    def holds(self, now_ns: int) -> bool:
        """Whether the lease is valid at ``now_ns``. Take the time after the latest calls of the other methods."""
        return now_ns < self.expires_at
