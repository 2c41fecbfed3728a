"""The interface of a Raft node for its caller.

Contract
========

The caller owns the disk, the network, the clock and the state machine. It passes input to the ``RawNode`` with
``tick``, ``step`` (messages), ``propose``, ``propose_conf_change``, ``read_index``, ``transfer_leader`` and
``campaign``. Then, if ``has_ready()``, it calls ``ready()`` once and does the following:

1. **Send** ``ready.messages``. They can be sent before anything is written.
2. **Write** ``snapshot``, ``hard_state`` and ``entries`` in one atomic batch, in the order of ``ready.number``. A
   snapshot replaces the whole log and the data. Entries replace all stored entries from the first new index on. If
   ``must_sync`` is false, only the commit index changed and the write can wait. Entries that are being written stay in
   memory, so the storage does not need to return them yet.
3. When the write is durable, call ``persisted(ready.number)``, in order; one call covers all earlier numbers. Then
   **send** ``ready.promises``: votes and acknowledgements that must survive a crash. The call can commit entries or
   decide an election, so check ``has_ready()`` again.
4. **Apply** ``committed_entries`` in order, exactly once: store the applied index in the same batch as the data. An
   entry without data changes nothing. For a configuration change, decode it, call ``apply_conf_change``, and store the
   returned ``ConfState`` with the applied index. If that raises ConfChangeError, skip the change; every node does the
   same. To apply a snapshot, take over its data and ``conf_state``.
5. Call ``applied(index)``, after a snapshot with its index. This can propose the end of a joint configuration.
6. **Answer reads**: run each of ``read_states`` once its index is applied. Requests can get lost with a message or a
   change of leader. Fail all pending ones when ``soft_state`` changes, and retry after a timeout.
7. **Answer clients**: a proposal succeeded if its entry is applied with the index *and term* it was proposed with. It
   failed if an entry of another term is applied at its index. After a change of leader, both are still possible.

Writing and applying can run in the background; only the order of the reports matters.

Ticks
-----
A tick means that a period has *passed*. After a pause, tick once instead of catching up, because a follower counts
ticks to know how long it must not vote. An idle group does not need ticks: ``may_sleep()`` tells whether ticks can
stop. Before a leader stops its heartbeats, its followers must stop their ticks too, or they would campaign. Resume the
ticks on any request and on any message other than a heartbeat. ``wake()`` makes a leader send heartbeats at once.

Restart and lease
-----------------
After a restart, create the node from the stored state and ``Config.applied``. It does not vote during the first
``election_tick`` ticks, because it may have acknowledged a heartbeat before. Set ``Config.fresh`` only for a node that
a bootstrap or a split has just created durably. A leader can serve a local read once it has applied
``lease_read_index(now_ns)``. Take the time after the request arrived, from the clock passed to the node. That clock
must keep running while the process is suspended.

Errors
------
``LogCorruptionError`` means that a message or report contradicts the durable state. The node has not changed; stop it
and keep its data. ``ProposalDroppedError`` means that nothing was appended.
"""

from __future__ import annotations

import random
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.minicluster.raft.core import Raft
from ycsbpy.minicluster.raft.messages import (
    NO_NODE,
    Entry,
    EntryType,
    HardState,
    Message,
    MessageType,
    Role,
    SoftState,
    is_local,
    is_response,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.minicluster.raft.config import Config
    from ycsbpy.minicluster.raft.messages import ConfChangeCodec, ConfChangeV2, ConfState, ReadState, Snapshot
    from ycsbpy.minicluster.raft.storage import Storage

_RANDOM = random.Random()  # noqa: S311  random election timeouts


@dataclass(slots=True)
class Ready:
    """The work for the caller; see the contract in the module."""

    number: int
    soft_state: SoftState | None = None
    """Set if it changed."""
    hard_state: HardState | None = None
    """Set if it changed."""
    must_sync: bool = False
    entries: list[Entry] = field(default_factory=list)
    snapshot: Snapshot | None = None
    messages: list[Message] = field(default_factory=list)
    promises: list[Message] = field(default_factory=list)
    committed_entries: list[Entry] = field(default_factory=list)
    read_states: list[ReadState] = field(default_factory=list)


class RawNode:
    """A Raft node. ``clock`` returns nanoseconds for the lease; ``random_tick(a, b)`` returns a tick ``a <= t < b``."""

    __slots__ = ("_hard_commit", "_hard_term", "_hard_vote", "_number", "_soft_leader", "_soft_role", "raft")

    def __init__(
        self,
        config: Config,
        storage: Storage,
        codec: ConfChangeCodec,
        *,
        clock: Callable[[], int] = time.monotonic_ns,
        random_tick: Callable[[int, int], int] = _RANDOM.randrange,
        raft_type: type[Raft] = Raft,
    ) -> None:
        self.raft = raft_type(config, storage, codec, clock, random_tick)
        self._number = 0
        self._save_reported_state()

    def _save_reported_state(self) -> None:
        raft = self.raft
        self._soft_leader = raft.leader_id
        self._soft_role = raft.role
        self._hard_term = raft.term
        self._hard_vote = raft.vote
        self._hard_commit = raft.log.committed

    # input

    def tick(self) -> bool:
        """Advance the time by one tick. Returns whether there may be something ready."""
        return self.raft.tick()

    def step(self, message: Message) -> bool:
        """Handle a message from the network. Returns False if it was ignored because it is malformed, of a local type,
        or a response from a node that is not a member. Raises LogCorruptionError."""
        msg_type = message.msg_type
        if message.entries:
            if msg_type == MessageType.APPEND and not _is_consecutive(message):
                return False
        elif msg_type == MessageType.READ_INDEX:
            return False
        if is_local(msg_type) or (is_response(msg_type) and message.sender not in self.raft.tracker.progress):
            return False
        self.raft.step(message)
        return True

    def propose(self, data: bytes) -> int:
        """Append an entry. Returns its index. Raises ProposalDroppedError."""
        return self.raft.propose([Entry(data=data)])

    def propose_entries(self, entries: list[Entry]) -> int:
        """Append entries that have only data. Returns the index of the first one. All are appended or none."""
        return self.raft.propose(entries)

    def propose_conf_change(self, change: ConfChangeV2) -> int:
        """Append a configuration change and return its index. Raises ProposalDroppedError also if the change is not
        allowed, or if an earlier change is not applied yet."""
        data = self.raft.codec.encode(change)
        return self.raft.propose([Entry(entry_type=EntryType.CONF_CHANGE_V2, data=data)])

    def read_index(self, context: bytes) -> bool:
        """Request the index that must be applied before a read. The answer is a ``ReadState`` with the same
        ``context``, which should be unique. Returns False if no leader is known. A request can also get lost."""
        return self.raft.read_index(context)

    def transfer_leader(self, to: int) -> None:
        """On the leader, ask that node ``to`` takes over. This can fail; check ``transferee`` and ``leader_id``."""
        self.raft.transfer_leader(to)

    def campaign(self) -> bool:
        """Campaign now instead of at the election timeout. Returns False if this node has no vote or must respect a
        leader's lease. The only voter of a group can always campaign."""
        raft = self.raft
        if not raft.promotable or raft.role == Role.LEADER:
            return False
        log = raft.log
        alone = raft.tracker.config.is_singleton() and not log.has_conf_change(log.applied + 1, log.last_index() + 1)
        if raft.in_lease() and not alone:
            return False
        raft.hup(transfer=False)
        return True

    def report_unreachable(self, node_id: int) -> None:
        """Report that a message to this node was lost."""
        self.raft.step(Message(MessageType.UNREACHABLE, sender=node_id))

    def report_snapshot(self, node_id: int, *, arrived: bool) -> None:
        """Report whether a snapshot was delivered to this node. Call this once for each snapshot message."""
        self.raft.step(Message(MessageType.SNAP_STATUS, sender=node_id, reject=not arrived))

    # output

    def has_ready(self) -> bool:
        """Whether ``ready`` would return any work."""
        raft = self.raft
        log = raft.log
        return bool(
            raft.messages
            or raft.promises
            or raft.append_due
            or raft.commit_due
            or raft.round_due
            or raft.read_states
            or raft.log.committed != self._hard_commit
            or raft.term != self._hard_term
            or raft.vote != self._hard_vote
            or raft.role != self._soft_role
            or raft.leader_id != self._soft_leader
            or log.has_unhanded()
            or log.has_committed()
        )

    def ready(self) -> Ready:
        """The work for the caller, who must do it and report it with ``persisted`` and ``applied``."""
        raft = self.raft
        raft.settle()
        log = raft.log
        self._number += 1
        ready = Ready(self._number)
        if raft.role != self._soft_role or raft.leader_id != self._soft_leader:
            ready.soft_state = SoftState(raft.leader_id, raft.role)
            self._soft_role = raft.role
            self._soft_leader = raft.leader_id
        if raft.term != self._hard_term or raft.vote != self._hard_vote:
            ready.must_sync = True
            self._hard_commit = -1
        if log.committed != self._hard_commit:
            ready.hard_state = HardState(raft.term, raft.vote, log.committed)
            self._hard_term = raft.term
            self._hard_vote = raft.vote
            self._hard_commit = log.committed
        ready.entries, ready.snapshot = log.hand_over(self._number, raft.term)
        if ready.entries or ready.snapshot is not None:
            ready.must_sync = True
        if log.has_committed():
            ready.committed_entries = log.next_committed(raft.config.max_committed_size_per_ready)
        if raft.messages:
            ready.messages, raft.messages = raft.messages, ready.messages
        if raft.promises:
            ready.promises, raft.promises = raft.promises, ready.promises
        if raft.read_states:
            ready.read_states, raft.read_states = raft.read_states, ready.read_states
        return ready

    def persisted(self, number: int) -> None:
        """Everything to be written up to ready ``number`` is durable."""
        raft = self.raft
        log = raft.log
        before = log.persisted
        term = log.persisted_to(number)
        if term > raft.durable_term:
            raft.durable_term = term
            raft.count_own_vote()
        if raft.role == Role.LEADER and log.persisted > before:
            raft.handle_persisted()

    def applied(self, index: int) -> None:
        """All entries up to ``index`` are applied."""
        raft = self.raft
        raft.log.applied_to(index)
        if raft.role == Role.LEADER:
            raft.leave_joint_if_due()
            raft.log.release(raft.tracker.matched_by_all())
        else:
            raft.log.release(index)

    def apply_conf_change(self, change: ConfChangeV2) -> ConfState:
        """Apply a committed configuration change. Raises ConfChangeError if it is not allowed."""
        return self.raft.apply_conf_change(change)

    # state

    @property
    def id(self) -> int:
        return self.raft.id

    @property
    def role(self) -> Role:
        return self.raft.role

    @property
    def term(self) -> int:
        return self.raft.term

    @property
    def leader_id(self) -> int:
        """The leader of this term; 0 if it is not known."""
        return self.raft.leader_id

    @property
    def transferee(self) -> int:
        """The node that leadership is being transferred to, or 0. Nothing can be proposed during a transfer."""
        return self.raft.lead_transferee

    def lease_read_index(self, now_ns: int) -> int:
        """The index that this leader must have applied before it can serve a local read now.

        Returns 0 if the lease does not allow it; use ``read_index`` then. Usually the index is already applied and the
        read can run at once.
        """
        return self.raft.lease_read_index(now_ns)

    # idle groups

    def may_sleep(self, members_down: Sequence[int] = ()) -> bool:
        """Whether this node's ticks can be stopped, as far as it can tell.

        For a leader: all nodes except ``members_down`` have the whole log and know that it is committed, they are a
        quorum, everything is applied, and no read or leadership transfer is pending. For a follower: it knows the
        leader, and its log ends in this term and is applied. The caller decides how long the group must have been idle
        (``idle_ticks``).
        """
        raft = self.raft
        log = raft.log
        last = log.last_index()
        if log.applied < last or log.persisted < last or log.snapshot is not None:
            return False
        if raft.role != Role.LEADER:
            return raft.role == Role.FOLLOWER and raft.leader_id != NO_NODE and log.last_term() == raft.term
        if raft.reads or raft.lead_transferee or raft.tracker.config.is_joint():
            return False
        return (
            all(
                progress.id in members_down or (progress.matched == last and progress.committed_index == last)
                for progress in raft.tracker.others
            )
            and raft.tracker.committed() >= last
        )

    @property
    def idle_ticks(self) -> int:
        """Ticks since the last event other than heartbeats."""
        return self.raft.idle_ticks

    def wake(self) -> None:
        """Resume an idle group. A leader sends heartbeats at once."""
        raft = self.raft
        raft.idle_ticks = 0
        if raft.role == Role.LEADER:
            raft.round_due = True


def _is_consecutive(message: Message) -> bool:
    """Whether the entries of an append are consecutive and start after ``message.index``."""
    entries = message.entries
    return entries[0].index == message.index + 1 and entries[-1].index == message.index + len(entries)
