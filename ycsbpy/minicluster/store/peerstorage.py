"""The durable state of a replica, and its log as the Raft package reads it.

It is stored in the column family ``raft`` of the store's engine, so that one write can contain a Region's log, its
applied index and its data::

    region/ID      RegionLocalState: the Region, and whether the replica was removed (tombstone)
    state/ID       RaftLocalState: term, vote, commit index, and the last index of the log
    apply/ID       RaftApplyState: the applied index, and where the log starts
    log/ID/INDEX   eraftpb.Entry

Numbers have eight bytes, big-endian, so that a Region's log is one range of keys. As in TiKV, the log of a new Region
starts after index 5 in term 5. So an empty replica never matches it and receives a snapshot.
"""

from typing import TYPE_CHECKING

from ycsbpy.minicluster import wire
from ycsbpy.minicluster.peerchange import conf_state_of
from ycsbpy.minicluster.raft import (
    NO_LIMIT,
    CompactedError,
    ConfState,
    Entry,
    HardState,
    LogCorruptionError,
    Snapshot,
    UnavailableError,
)
from ycsbpy.minicluster.store.encoding import varint
from ycsbpy.minicluster.store.engine import CF_RAFT, DELETE, DELETE_RANGE, PUT, KvEngine, Mutation
from ycsbpy.minicluster.store.raftcodec import entry_bytes, entry_from_bytes, hard_state_to_pb
from ycsbpy.proto import raft_serverpb_pb2 as raft_serverpb

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.minicluster.model import Region

FIRST_INDEX = FIRST_TERM = 5
"""Index and term at which the log of a new Region starts."""

NORMAL, APPLYING, TOMBSTONE = raft_serverpb.Normal, raft_serverpb.Applying, raft_serverpb.Tombstone
LAST_ID = (1 << 64) - 1


def region_key(region_id: int) -> bytes:
    """The key of a Region's ``RegionLocalState``."""
    return b"region/" + region_id.to_bytes(8)


def _state_key(region_id: int) -> bytes:
    return b"state/" + region_id.to_bytes(8)


def _apply_key(region_id: int) -> bytes:
    return b"apply/" + region_id.to_bytes(8)


def state_mutation(region: Region, state: raft_serverpb.PeerState) -> Mutation:
    """Store a Region and the state of its replica here."""
    local_state = raft_serverpb.RegionLocalState(state=state, region=wire.region_to_pb(region))
    return (PUT, CF_RAFT, region_key(region.id), local_state.SerializeToString())


def region_states(engine: KvEngine) -> Iterator[raft_serverpb.RegionLocalState]:
    """The stored state of every Region that has or had a replica here."""
    for _, value in engine.rows(CF_RAFT, region_key(0), region_key(LAST_ID) + b"\x00"):
        yield raft_serverpb.RegionLocalState.FromString(value)


def delete_replica_state(region_id: int) -> list[Mutation]:
    """Delete a replica's log and Raft state, but not its ``RegionLocalState``."""
    log = b"log/" + region_id.to_bytes(8)
    return [
        (DELETE, CF_RAFT, _state_key(region_id), b""),
        (DELETE, CF_RAFT, _apply_key(region_id), b""),
        (DELETE_RANGE, CF_RAFT, log, log + b"\xff" * 9),
    ]


class PeerStorage:
    """The durable state of one replica. It implements ``Storage`` for the Raft package.

    Methods ending in ``_mutations`` return changes and assume that the caller writes them. ``make_snapshot`` is called
    with the id of the recipient.
    """

    def __init__(self, engine: KvEngine, region_id: int) -> None:
        self.region_id = region_id
        self.hard_state = HardState()
        self.conf_state = ConfState()
        self.truncated = (0, 0)
        self.last = 0
        self.applied = 0
        self.make_snapshot: Callable[[int], Snapshot]
        self._engine = engine
        self._prefix = b"log/" + region_id.to_bytes(8)
        self._state_key = _state_key(region_id)
        self._apply_key = _apply_key(region_id)

    def load(self, region: Region) -> None:
        """Read the stored state. Raises ``LogCorruptionError`` if it is inconsistent."""
        state = raft_serverpb.RaftLocalState.FromString(self._engine.get(CF_RAFT, self._state_key) or b"")
        apply = raft_serverpb.RaftApplyState.FromString(self._engine.get(CF_RAFT, self._apply_key) or b"")
        hard = state.hard_state
        self.hard_state = HardState(hard.term, hard.vote, hard.commit)
        self.conf_state = conf_state_of(region)
        self.truncated = (apply.truncated_state.index, apply.truncated_state.term)
        self.last = max(state.last_index, self.truncated[0])
        self.applied = apply.applied_index
        if self.applied < self.truncated[0] or self.applied > self.last:
            raise LogCorruptionError(
                f"region {self.region_id}: the applied index {self.applied} is outside the log, which has the entries"
                f" after {self.truncated[0]} up to {self.last}"
            )

    # ---- writing ----

    def initial_mutations(self, region: Region) -> list[Mutation]:
        """The initial state of a new Region. If an empty replica of it has already voted, its vote is kept."""
        before = self.hard_state
        vote = before.vote if before.term > FIRST_TERM else 0
        self.hard_state = HardState(max(before.term, FIRST_TERM), vote, FIRST_INDEX)
        self.truncated = (FIRST_INDEX, FIRST_TERM)
        self.last = self.applied = FIRST_INDEX
        self.conf_state = conf_state_of(region)
        return [state_mutation(region, NORMAL), self._state(), self.apply_mutation(FIRST_INDEX)]

    def append_mutations(self, entries: list[Entry], hard_state: HardState | None) -> list[Mutation]:
        """Append entries, replacing existing ones, and store the hard state."""
        if hard_state is not None:
            self.hard_state = hard_state
        mutations: list[Mutation] = []
        if entries:
            prefix = self._prefix
            mutations = [(PUT, CF_RAFT, prefix + entry.index.to_bytes(8), entry_bytes(entry)) for entry in entries]
            last = entries[-1].index
            if last < self.last:
                mutations.append((DELETE_RANGE, CF_RAFT, self._log_key(last + 1), self._log_key(self.last + 1)))
            self.last = last
        mutations.append(self._state())
        return mutations

    def apply_mutation(self, applied: int) -> Mutation:
        """Store the applied index. Write this together with the applied changes."""
        self.applied = applied
        index, term = self.truncated
        truncated = b"\x08" + varint(index) + b"\x10" + varint(term)
        value = b"\x08" + varint(applied) + b"\x12" + varint(len(truncated)) + truncated
        return (PUT, CF_RAFT, self._apply_key, value)

    def compact_mutations(self, index: int, term: int) -> list[Mutation]:
        """Delete the log up to ``index``, if that is not done yet."""
        first = self.truncated[0] + 1
        if index < first:
            return []
        self.truncated = (index, term)
        return [(DELETE_RANGE, CF_RAFT, self._log_key(first), self._log_key(index + 1))]

    def restore_mutations(self, snapshot: Snapshot, hard_state: HardState | None) -> list[Mutation]:
        """Replace the whole log by a snapshot."""
        first, last = self.truncated[0] + 1, self.last
        state = hard_state or self.hard_state
        self.hard_state = HardState(state.term, state.vote, max(state.commit, snapshot.index))
        self.truncated = (snapshot.index, snapshot.term)
        self.last = snapshot.index
        self.conf_state = snapshot.conf_state
        mutations = [self._state(), self.apply_mutation(snapshot.index)]
        if last >= first:
            mutations.append((DELETE_RANGE, CF_RAFT, self._log_key(first), self._log_key(last + 1)))
        return mutations

    def _state(self) -> Mutation:
        state = raft_serverpb.RaftLocalState(hard_state=hard_state_to_pb(self.hard_state), last_index=self.last)
        return (PUT, CF_RAFT, self._state_key, state.SerializeToString())

    def _log_key(self, index: int) -> bytes:
        return self._prefix + index.to_bytes(8)

    # ---- ``Storage`` ----

    def initial_state(self) -> tuple[HardState, ConfState]:
        """See ``Storage``."""
        return self.hard_state, self.conf_state

    def first_index(self) -> int:
        """See ``Storage``."""
        return self.truncated[0] + 1

    def last_index(self) -> int:
        """See ``Storage``."""
        return self.last

    def term(self, index: int) -> int:
        """See ``Storage``."""
        if index == self.truncated[0]:
            return self.truncated[1]
        if index < self.truncated[0]:
            raise CompactedError(f"entry {index} is compacted; the first is {self.truncated[0] + 1}")
        return self._entry(index).term

    def _entry(self, index: int) -> Entry:
        if index > self.last:
            raise UnavailableError(f"there is no entry {index}; the last is {self.last}")
        stored = self._engine.get(CF_RAFT, self._log_key(index))
        if stored is None:
            raise LogCorruptionError(f"region {self.region_id}: entry {index} is missing; the log ends at {self.last}")
        return entry_from_bytes(stored)

    def entries(self, low: int, high: int, max_bytes: int = NO_LIMIT) -> list[Entry]:
        """See ``Storage``."""
        if low <= self.truncated[0]:
            raise CompactedError(f"entry {low} is compacted; the first is {self.truncated[0] + 1}")
        if high > self.last + 1:
            raise UnavailableError(f"there is no entry {high - 1}; the last is {self.last}")
        entries: list[Entry] = []
        size = 0
        for _, stored in self._engine.rows(CF_RAFT, self._log_key(low), self._log_key(high)):
            size += len(stored)
            if entries and size > max_bytes:
                return entries
            entries.append(entry_from_bytes(stored))
        if len(entries) != high - low:
            raise LogCorruptionError(
                f"region {self.region_id}: only {len(entries)} of the entries {low} to {high - 1} exist"
                + (f": {entries[0].index} to {entries[-1].index}" if entries else "")
            )
        return entries

    def snapshot(self, to: int) -> Snapshot:
        """See ``Storage``."""
        return self.make_snapshot(to)
