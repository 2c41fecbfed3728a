"""Linearizable reads, by leader lease or by asking a quorum (Raft thesis 6.4).

A read may run once everything that was committed when the request arrived is applied. A leader with a valid lease knows
that index (``lease_read_index``). Otherwise ``read_index`` confirms the leadership with a round of heartbeats;
followers can use it too. In both cases the leader must first commit an entry of its own term, because until then it
does not know what earlier leaders committed.
"""

from typing import Final

from ycsbpy.minicluster.raft.messages import NO_NODE, Entry, Message, MessageType, ReadState, Role
from ycsbpy.minicluster.raft.progress import ProgressState
from ycsbpy.minicluster.raft.readonly import round_context, round_of
from ycsbpy.minicluster.raft.replication import Replication

_HEARTBEAT: Final = MessageType.HEARTBEAT
_REPLICATE: Final = ProgressState.REPLICATE


class Reads(Replication):
    """Adds heartbeats, the lease and read requests."""

    __slots__ = ()

    # heartbeats

    def send_heartbeats(self) -> None:
        """Start a heartbeat round. Each heartbeat carries the commit index, but no more than the node is known to
        have."""
        self.round_due = False
        self.round_number += 1
        if self.lease.duration_ns:
            self.lease.round_sent(self.round_number, self.clock())
        context = round_context(self.round_number)
        committed = self.log.committed
        for progress in self.tracker.others:
            self.messages.append(
                Message(
                    _HEARTBEAT,
                    progress.id,
                    self.id,
                    self.term,
                    commit=min(progress.matched, committed),
                    context=context,
                )
            )

    def handle_heartbeat_response(self, message: Message) -> None:
        """Send what the node is missing, and use the response to confirm pending reads and renew the lease."""
        progress = self.tracker.progress.get(message.sender)
        if progress is None:
            return
        progress.recent_active = True
        progress.paused = False
        progress.committed_index = max(progress.committed_index, message.commit)
        if progress.state == _REPLICATE and progress.inflights.full():
            progress.inflights.free_first()
        if progress.matched < self.log.last_index():
            self.maybe_send_append(progress, allow_empty=True)
        number = round_of(message.context)
        if progress.acked_round < number <= self.round_number:
            progress.acked_round = number
            self.handle_acked_round()

    def handle_acked_round(self) -> None:
        """Confirm pending reads and renew the lease with the newest round that a quorum acknowledged."""
        number = self.tracker.acked_round(self.round_number)
        self.lease.rounds_acked(number)
        if self.reads:
            for index, request in self.reads.confirmed_by(number):
                self._answer_read(request, index)

    # reads

    def handle_read_index(self, message: Message) -> None:
        """Handle a read request at the leader, from this node or another."""
        self.idle_ticks = 0
        if not self.committed_in_term():
            self.reads.early.append(message)
            return
        committed = self.log.committed
        if self.tracker.config.is_singleton():
            self._answer_read(message, committed)
            return
        self.reads.add(self.round_number + 1, committed, message)
        self.round_due = True

    def release_early_reads(self) -> None:
        """Handle the read requests that arrived before this term's first entry was committed."""
        early, self.reads.early = self.reads.early, []
        for message in early:
            self.handle_read_index(message)

    def handle_read_index_response(self, message: Message) -> None:
        """Handle the leader's response. Its index is committed in the leader's term, so it can be committed here
        too."""
        if len(message.entries) != 1:
            return
        self.read_states.append(ReadState(message.index, message.entries[0].data))
        self.log.maybe_commit(message.index, message.term)

    def _answer_read(self, request: Message, index: int) -> None:
        if request.sender in {NO_NODE, self.id}:
            self.read_states.append(ReadState(index, request.entries[0].data))
        else:
            self.send(Message(MessageType.READ_INDEX_RESP, request.sender, index=index, entries=request.entries))

    def read_index(self, context: bytes) -> bool:
        """Request a read index. The answer is a ``ReadState`` with the same ``context``. Returns False if no leader is
        known."""
        message = Message(MessageType.READ_INDEX, self.leader_id, self.id, entries=[Entry(data=context)])
        if self.role == Role.LEADER:
            self.handle_read_index(message)
        elif self.leader_id:
            self.send(message)
        return self.leader_id != NO_NODE

    # the lease

    def lease_holds(self, now_ns: int) -> bool:
        """Whether the lease is valid, so that no other node can be leader at ``now_ns``. Pass the current time."""
        if self.role != Role.LEADER:
            return False
        return self.lease.holds(now_ns) or (self.tracker.config.is_singleton() and not self.lease.given_up)

    def lease_read_index(self, now_ns: int) -> int:
        """The index that must be applied before a local read at ``now_ns``; 0 if the lease does not allow one.

        This is the commit index and not the applied index: a follower may already have applied more than the leader,
        and a client may have read it there.
        """
        committed = self.log.committed
        return committed if committed >= self.term_start and self.lease_holds(now_ns) else 0
