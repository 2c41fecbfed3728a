"""The log of a Raft node: stored entries, entries in memory, and the indexes that describe their state.

::

    storage:   first_index ......................... last_index
    memory:                     offset ............................ last
    indexes:      applied <= applying <= committed           persisted, handed

The part in memory is called the *tail*. It holds all entries that are not yet durable, and recent ones that are not yet
applied or not yet on all replicas. So in normal operation the storage is not read. The two parts overlap.

``committed`` is durable on a quorum. ``applying`` was given to the caller to apply, and ``applied`` was reported as
applied. ``handed`` was given to the caller to write, and ``persisted`` was reported as durable. Entries are applied
only if they are both committed and persisted.

Writes can be in progress while the log changes. If a new leader replaces entries that are being written, the report of
that write must not count for the new entries. So replacing entries also lowers the last index of every write in
progress (``Handover``).
"""

from collections import deque
from typing import TYPE_CHECKING

from ycsbpy.minicluster.raft.errors import CompactedError, LogCorruptionError, StorageError
from ycsbpy.minicluster.raft.messages import ENTRY_OVERHEAD, NO_LIMIT, EntryType, entry_size
from ycsbpy.minicluster.raft.storage import limit_size

if TYPE_CHECKING:
    from ycsbpy.minicluster.raft.messages import Entry, Snapshot
    from ycsbpy.minicluster.raft.storage import Storage


class Handover:
    """A write in progress: what one ``Ready`` gave the caller to write."""

    __slots__ = ("last", "number", "snapshot", "term")

    def __init__(self, number: int, last: int, snapshot: int, term: int) -> None:
        self.number = number
        self.last = last
        self.snapshot = snapshot
        self.term = term


class RaftLog:
    """The log of one Raft node."""

    __slots__ = (
        "_tail",
        "_tail_bytes",
        "applied",
        "applying",
        "cache_bytes",
        "committed",
        "handed",
        "in_flight",
        "offset",
        "offset_term",
        "persisted",
        "snapshot",
        "snapshot_handed",
        "storage",
    )

    def __init__(self, storage: Storage, cache_bytes: int) -> None:
        first, last = storage.first_index(), storage.last_index()
        self.storage = storage
        self.cache_bytes = cache_bytes
        self.snapshot: Snapshot | None = None
        """A received snapshot that is not yet durable. It replaces all entries up to its index."""
        self.snapshot_handed = False
        self.offset = last + 1
        self.offset_term = storage.term(last)
        """Term of the entry before ``offset``, which is needed often but is not in the tail."""
        self._tail: list[Entry] = []
        self._tail_bytes = 0
        self.handed = last
        self.persisted = last
        self.committed = first - 1
        self.applying = first - 1
        self.applied = first - 1
        self.in_flight: deque[Handover] = deque()

    # reading

    def last_index(self) -> int:
        return self.offset + len(self._tail) - 1

    def last_term(self) -> int:
        return self._tail[-1].term if self._tail else self.offset_term

    def first_index(self) -> int:
        """Index of the oldest entry that can be read."""
        return self.snapshot.index + 1 if self.snapshot is not None else self.storage.first_index()

    def term(self, index: int) -> int:
        """Term of the entry at ``index``; 0 if the index is outside the log."""
        place = index - self.offset
        if place >= 0:
            return self._tail[place].term if place < len(self._tail) else 0
        if place == -1:
            return self.offset_term
        if index < self.first_index() - 1:
            return 0
        return self.storage.term(index)

    def matches(self, index: int, term: int) -> bool:
        """Whether the log has an entry with this index and term."""
        try:
            return self.term(index) == term and index <= self.last_index()
        except StorageError:
            return False

    def slice(self, low: int, high: int, max_bytes: int = NO_LIMIT) -> list[Entry]:
        """Entries ``low <= index < high``: as many as fit into ``max_bytes``, but at least one.

        Raises CompactedError if ``low`` is compacted, and the errors of the storage.
        """
        offset = self.offset
        if low >= offset:
            return limit_size(self._tail[low - offset : high - offset], max_bytes)
        if low < self.first_index():
            raise CompactedError(f"entry {low} is compacted; the first is {self.first_index()}")
        stored = self.storage.entries(low, min(high, offset), max_bytes)
        if high <= offset or len(stored) < offset - low:
            return stored
        return limit_size(stored + self._tail[: high - offset], max_bytes)

    def is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Whether a log that ends with this index and term is at least as up-to-date as this one (Raft paper 5.4.1)."""
        mine = self.last_term()
        return last_term > mine or (last_term == mine and last_index >= self.last_index())

    def find_conflict(self, entries: list[Entry]) -> int:
        """How many of ``entries``, counted from the first, the log already has."""
        if entries[0].index > self.last_index():
            return 0
        for count, entry in enumerate(entries):
            if not self.matches(entry.index, entry.term):
                return count
        return len(entries)

    def find_conflict_by_term(self, index: int, term: int) -> tuple[int, int]:
        """Index and term of the last entry at or before ``index`` whose term is at most ``term``.

        A log that has an entry of ``term`` at ``index`` cannot match this log after the returned index, because terms
        never decrease along a log. If the term there is compacted, 0 is returned for it.
        """
        index = min(index, self.last_index())
        while True:
            try:
                mine = self.term(index)
            except StorageError:
                return index, 0
            if mine <= term:
                return index, mine
            index -= 1

    def has_conf_change(self, low: int, high: int) -> bool:
        """Whether an entry ``low <= index < high`` changes the configuration. Raises the errors of the storage."""
        page = 1 << 20
        while low < high:
            entries = self.slice(low, high, page)
            if not entries:
                raise LogCorruptionError(f"no entries at {low} of a log that ends at {self.last_index()}")
            if any(entry.entry_type != EntryType.NORMAL for entry in entries):
                return True
            low += len(entries)
        return False

    # writing

    def append(self, entries: list[Entry]) -> None:
        """Append entries. Existing entries from the first new index on are replaced."""
        first = entries[0].index
        if first <= self.committed:
            raise LogCorruptionError(f"entry {first} would replace a committed entry (committed: {self.committed})")
        place = first - self.offset
        if place < len(self._tail) or first <= self.handed:
            self._truncate(first)
            place = first - self.offset
        if place != len(self._tail):
            raise LogCorruptionError(
                f"log entries are missing: the last one is {self.last_index()}, the new ones begin at {first}"
            )
        self._tail.extend(entries)
        size = 0
        for entry in entries:
            size += len(entry.data) + len(entry.context) + ENTRY_OVERHEAD
        self._tail_bytes += size

    def _truncate(self, first: int) -> None:
        """Remove the entries from ``first`` on, and ignore any write of them that is in progress."""
        place = first - self.offset
        if place < 0:
            self.offset_term = self.storage.term(first - 1)
            self.offset = first
            place = 0
        del self._tail[place:]
        self._tail_bytes = sum(entry_size(entry) for entry in self._tail)
        keep = first - 1
        self.handed = min(self.handed, keep)
        self.persisted = min(self.persisted, keep)
        for handover in self.in_flight:
            handover.last = min(handover.last, keep)

    def maybe_append(self, index: int, term: int, committed: int, entries: list[Entry]) -> bool:
        """Append a leader's entries if this log matches the leader's at ``index`` and ``term``; otherwise return False.

        Then commit up to the leader's commit index, but only entries that are known to match the leader's.
        """
        if index == self.offset + len(self._tail) - 1:  # the common case: the entries continue the log
            if self.last_term() != term:
                return False
            if entries:
                self.append(entries)
        else:
            if not self.matches(index, term):
                return False
            if entries:
                known = self.find_conflict(entries)
                if known < len(entries):
                    self.append(entries[known:])
        self.commit_to(min(committed, index + len(entries)))
        return True

    def commit_to(self, index: int) -> None:
        """Raise the commit index to ``index``; it never decreases. Raises LogCorruptionError beyond the end of the
        log."""
        if index <= self.committed:
            return
        if index > self.last_index():
            raise LogCorruptionError(
                f"entry {index} is committed, but the log ends at {self.last_index()}: durable data was lost"
            )
        self.committed = index

    def maybe_commit(self, index: int, term: int) -> bool:
        """Commit up to ``index`` if its entry is of ``term`` (Raft paper 5.4.2). Returns whether the commit index
        rose."""
        if index <= self.committed or not self.matches(index, term):
            return False
        self.commit_to(index)
        return True

    def restore(self, snapshot: Snapshot) -> None:
        """Replace the log by a snapshot that is newer than the commit index."""
        self.persisted = min(self.persisted, self.committed)
        self.snapshot = snapshot
        self.snapshot_handed = False
        self.committed = snapshot.index
        self.offset = snapshot.index + 1
        self.offset_term = snapshot.term
        self.handed = snapshot.index
        self._tail = []
        self._tail_bytes = 0
        for handover in self.in_flight:
            handover.last = 0

    # writing and applying by the caller

    def has_unhanded(self) -> bool:
        """Whether there are entries or a snapshot that the caller was not yet given to write."""
        return self.handed < self.last_index() or (self.snapshot is not None and not self.snapshot_handed)

    def hand_over(self, number: int, term: int) -> tuple[list[Entry], Snapshot | None]:
        """Entries and snapshot for the caller to write now. ``persisted_to(number)`` reports them as durable."""
        snapshot = None
        if self.snapshot is not None and not self.snapshot_handed:
            snapshot = self.snapshot
            self.snapshot_handed = True
            self.applying = snapshot.index
        entries = self._tail[self.handed + 1 - self.offset :] if self.handed < self.last_index() else []
        if entries:
            self.handed = entries[-1].index
        self.in_flight.append(Handover(number, self.handed, snapshot.index if snapshot else 0, term))
        return entries, snapshot

    def persisted_to(self, number: int) -> int:
        """Everything handed over up to ``number`` is durable. Returns the highest term that this made durable."""
        term = 0
        while self.in_flight and self.in_flight[0].number <= number:
            handover = self.in_flight.popleft()
            term = handover.term
            if handover.snapshot and self.snapshot is not None and handover.snapshot == self.snapshot.index:
                self.snapshot = None
                self.persisted = max(self.persisted, handover.snapshot)
            if handover.last > self.persisted and self.snapshot is None:
                self.persisted = handover.last
        return term

    def has_committed(self) -> bool:
        """Whether there are entries to apply that the caller was not yet given."""
        return self.snapshot is None and self.applying < self.committed and self.applying < self.persisted

    def next_committed(self, max_bytes: int) -> list[Entry]:
        """Entries for the caller to apply now."""
        if self.snapshot is not None:
            return []
        high = min(self.committed, self.persisted)
        if high <= self.applying:
            return []
        entries = self.slice(self.applying + 1, high + 1, max_bytes)
        self.applying = entries[-1].index
        return entries

    def applied_to(self, index: int) -> None:
        """The caller has applied all entries up to ``index``."""
        if not self.applied <= index <= self.applying:
            raise LogCorruptionError(
                f"entry {index} was reported as applied, but it must be between {self.applied} and {self.applying}"
            )
        self.applied = index

    def release(self, index: int) -> None:
        """Remove entries up to ``index`` from memory, except those that are not yet durable or applied.

        If the tail is larger than ``cache_bytes``, later entries are removed too; replicas that still need them are
        served from the storage.
        """
        limit = min(self.applied, self.persisted)
        if index < limit and self._tail_bytes <= self.cache_bytes:
            limit = index
        count = limit - self.offset + 1
        if count <= 0:
            return
        tail = self._tail
        size = 0
        for entry in tail[:count]:
            size += len(entry.data) + len(entry.context) + ENTRY_OVERHEAD
        self.offset_term = tail[count - 1].term
        self.offset += count
        self._tail_bytes -= size
        del tail[:count]
