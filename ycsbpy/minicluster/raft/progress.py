"""The replication progress of a node, as its leader tracks it.

**Probe**: the leader does not know where the node's log ends. It sends one append and waits for a response.
**Replicate**: the logs match. Appends are pipelined up to ``max_inflight``, and ``next_index`` advances as they are
sent. **Snapshot**: the node needs compacted entries, so a snapshot is being sent and nothing else.
"""

import enum
from collections import deque


class ProgressState(enum.IntEnum):
    """How a leader replicates to a node."""

    PROBE = 0
    REPLICATE = 1
    SNAPSHOT = 2


_PROBE = ProgressState.PROBE
_REPLICATE = ProgressState.REPLICATE
_SNAPSHOT = ProgressState.SNAPSHOT


class Inflights:
    """Appends without a response, each identified by the index of its last entry, in order."""

    __slots__ = ("_indexes", "capacity")

    def __init__(self, capacity: int) -> None:
        self.capacity = capacity
        self._indexes: deque[int] = deque()

    def __len__(self) -> int:
        return len(self._indexes)

    def full(self) -> bool:
        return len(self._indexes) >= self.capacity

    def add(self, index: int) -> None:
        """Record that an append message whose last entry is ``index`` was sent. The limit of unacknowledged messages
        must not have been reached."""
        self._indexes.append(index)

    def free_to(self, index: int) -> None:
        """Remove the appends that end at or before ``index``: they were acknowledged."""
        indexes = self._indexes
        while indexes and indexes[0] <= index:
            indexes.popleft()

    def free_first(self) -> None:
        """Treat the oldest append as lost, so that another one can be sent."""
        if self._indexes:
            self._indexes.popleft()

    def clear(self) -> None:
        self._indexes.clear()


class Progress:
    """One node's state as its leader knows it.

    ``matched``: the node has the leader's entries up to here, durably. ``next_index``: the next entry to send.
    ``committed_index``: the commit index that the node reported. ``acked_round``: the newest heartbeat round it
    answered.
    """

    __slots__ = (
        "acked_round",
        "committed_index",
        "id",
        "inflights",
        "matched",
        "next_index",
        "paused",
        "pending_snapshot",
        "recent_active",
        "state",
    )

    def __init__(self, node_id: int, next_index: int, max_inflight: int) -> None:
        self.id = node_id
        self.matched = 0
        self.next_index = next_index
        self.state: int = _PROBE
        self.paused = False
        self.pending_snapshot = 0
        self.recent_active = False
        self.committed_index = 0
        self.acked_round = 0
        self.inflights = Inflights(max_inflight)

    def __repr__(self) -> str:
        flags = "".join(text for text, on in ((" paused", self.paused), (" inactive", not self.recent_active)) if on)
        snapshot = f" snapshot={self.pending_snapshot}" if self.pending_snapshot else ""
        return f"{ProgressState(self.state).name} matched={self.matched} next={self.next_index}{snapshot}{flags}"

    def reset(self, next_index: int) -> None:
        """Discard what was learned in an earlier term."""
        self.matched = 0
        self.next_index = next_index
        self.recent_active = False
        self.committed_index = 0
        self.acked_round = 0
        self._enter(_PROBE)

    def _enter(self, state: int) -> None:
        self.state = state
        self.paused = False
        self.pending_snapshot = 0
        self.inflights.clear()

    def become_probe(self) -> None:
        """Start to probe where the node's log ends. After a snapshot, it ends at the snapshot's index or later."""
        behind = self.pending_snapshot if self.state == _SNAPSHOT else 0
        self._enter(_PROBE)
        self.next_index = max(self.matched, behind) + 1

    def become_replicate(self) -> None:
        self._enter(_REPLICATE)
        self.next_index = self.matched + 1

    def become_snapshot(self, index: int) -> None:
        self._enter(_SNAPSHOT)
        self.pending_snapshot = index

    def is_paused(self) -> bool:
        """Whether nothing may be sent to the node now."""
        if self.state == _REPLICATE:
            return self.inflights.full()
        return self.state == _SNAPSHOT or self.paused

    def maybe_update(self, index: int) -> bool:
        """The node acknowledged all entries up to ``index``. Returns whether ``matched`` rose."""
        if self.next_index <= index:
            self.next_index = index + 1
        if self.matched >= index:
            return False
        self.matched = index
        self.paused = False
        return True

    def sent(self, last_index: int) -> None:
        """An append that ends at ``last_index`` was sent."""
        if self.state == _REPLICATE:
            self.next_index = last_index + 1
            self.inflights.add(last_index)
        else:
            self.paused = True

    def maybe_decrease(self, rejected: int, hint: int) -> bool:
        """The node rejected the append after ``rejected``. Returns False for an outdated rejection.

        ``hint`` is the last index where the logs may match. A rejection is outdated if the node has acknowledged more
        since.
        """
        if self.state == _REPLICATE:
            if rejected <= self.matched or hint < self.matched:
                return False
            self.next_index = self.matched + 1
            return True
        if self.next_index - 1 != rejected:
            return False
        self.next_index = max(min(rejected, hint + 1), self.matched + 1)
        self.paused = False
        return True
