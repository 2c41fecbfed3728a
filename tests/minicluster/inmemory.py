"""A Raft log and a key-value engine in memory."""

from __future__ import annotations

from bisect import bisect_left, insort
from typing import TYPE_CHECKING

from ycsbpy.minicluster.raft import (
    NO_LIMIT,
    CompactedError,
    ConfState,
    Entry,
    HardState,
    Snapshot,
    TemporarilyUnavailableError,
    UnavailableError,
)
from ycsbpy.minicluster.raft.storage import limit_size
from ycsbpy.minicluster.store.engine import BEYOND_ALL_KEYS, CF_NAMES, DELETE, PUT, KvEngine, Mutation, Row

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

__all__ = ["MemoryEngine", "MemoryStorage"]


class MemoryStorage:
    """A Raft log. In addition to ``Storage``, it has methods for the application: ``append``, ``set_hard_state``,
    ``apply_snapshot`` and ``compact``."""

    __slots__ = ("_entries", "conf_state", "hard_state", "making_snapshot", "snapshot_data", "truncated")

    def __init__(self, conf_state: ConfState | None = None, *, index: int = 0, term: int = 0) -> None:
        self.hard_state = HardState(term=term, commit=index)
        self.conf_state = conf_state or ConfState()
        self.truncated = (index, term)
        self.snapshot_data = b""
        self.making_snapshot = False
        """Set it to have ``snapshot`` answer that it is not ready."""
        self._entries: list[Entry] = []

    @classmethod
    def with_voters(cls, *voters: int) -> MemoryStorage:
        """An empty log whose configuration has these voters."""
        return cls(ConfState(voters=voters))

    def initial_state(self) -> tuple[HardState, ConfState]:
        return self.hard_state, self.conf_state

    def first_index(self) -> int:
        return self.truncated[0] + 1

    def last_index(self) -> int:
        return self.truncated[0] + len(self._entries)

    def term(self, index: int) -> int:
        place = index - self.truncated[0] - 1
        if place == -1:
            return self.truncated[1]
        if place < 0:
            raise CompactedError(f"entry {index} is compacted; the first is {self.first_index()}")
        if place >= len(self._entries):
            raise UnavailableError(f"entry {index} is not there; the last is {self.last_index()}")
        return self._entries[place].term

    def entries(self, low: int, high: int, max_bytes: int = NO_LIMIT) -> list[Entry]:
        first = self.first_index()
        if low < first:
            raise CompactedError(f"entry {low} is compacted; the first is {first}")
        if high > self.last_index() + 1:
            raise UnavailableError(f"entry {high - 1} is not there; the last is {self.last_index()}")
        return limit_size(self._entries[low - first : high - first], max_bytes)

    def snapshot(self, to: int) -> Snapshot:
        """A snapshot at the committed index with the current ``conf_state`` and ``snapshot_data``."""
        index = self.hard_state.commit
        if self.making_snapshot:
            raise TemporarilyUnavailableError("no snapshot at hand")
        return Snapshot(index, self.term(index), self.conf_state, self.snapshot_data)

    def append(self, entries: Sequence[Entry]) -> None:
        """Write entries. They replace existing entries from the first one's index on."""
        if not entries:
            return
        place = entries[0].index - self.first_index()
        if place < 0:
            raise CompactedError(f"entry {entries[0].index} is compacted; the first is {self.first_index()}")
        if place > len(self._entries):
            raise UnavailableError(f"a gap between {self.last_index()} and {entries[0].index}")
        self._entries[place:] = entries

    def set_hard_state(self, hard_state: HardState) -> None:
        self.hard_state = hard_state

    def set_conf_state(self, conf_state: ConfState) -> None:
        """Set the configuration for ``initial_state`` and snapshots."""
        self.conf_state = conf_state

    def apply_snapshot(self, snapshot: Snapshot) -> None:
        """Replace the log with a snapshot. Raises CompactedError if it is older than the first entry."""
        if snapshot.index < self.truncated[0]:
            raise CompactedError(f"snapshot at {snapshot.index} is older than {self.truncated[0]}")
        self.truncated = (snapshot.index, snapshot.term)
        self.conf_state = snapshot.conf_state
        self.snapshot_data = snapshot.data
        self._entries = []
        state = self.hard_state
        self.hard_state = HardState(max(state.term, snapshot.term), state.vote, max(state.commit, snapshot.index))

    def compact(self, index: int) -> None:
        """Delete entries up to and including ``index``."""
        place = index - self.truncated[0]
        if place <= 0:
            return
        self.truncated = (index, self.term(index))
        del self._entries[:place]


class MemoryEngine(KvEngine):
    """A sorted list and a dictionary for each column family. RocksDB is tested against it."""

    def __init__(self) -> None:
        self._keys: list[list[bytes]] = [[] for _ in CF_NAMES]
        self._values: list[dict[bytes, bytes]] = [{} for _ in CF_NAMES]

    def get(self, cf: int, key: bytes) -> bytes | None:
        return self._values[cf].get(key)

    def write(self, mutations: Sequence[Mutation]) -> None:
        for what, cf, key, value in mutations:
            if what == PUT:
                if key not in self._values[cf]:
                    insort(self._keys[cf], key)
                self._values[cf][key] = value
            elif what == DELETE:
                if self._values[cf].pop(key, None) is not None:
                    del self._keys[cf][bisect_left(self._keys[cf], key)]
            else:
                keys = self._keys[cf]
                first, last = bisect_left(keys, key), bisect_left(keys, value or BEYOND_ALL_KEYS)
                for gone in keys[first:last]:
                    del self._values[cf][gone]
                del keys[first:last]

    def rows(self, cf: int, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[Row]:
        keys, values = self._keys[cf], self._values[cf]
        chosen = keys[bisect_left(keys, start) : bisect_left(keys, end) if end else len(keys)]
        return iter([(key, values[key]) for key in (reversed(chosen) if reverse else chosen)])

    def close(self) -> None:
        self._keys, self._values = [], []
