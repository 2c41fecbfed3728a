"""Replication of entries and snapshots, and the responses (Raft paper 5.3, 5.4, 7).

A leader does not send a proposal at once. It sends when the caller asks for the next ``Ready``, so that all proposals
of one pass go to each node in one message. Handlers therefore only set ``append_due`` and ``commit_due``. The exception
is a response that lets the leader send more to the same node.
"""

from typing import TYPE_CHECKING, Final

from ycsbpy.minicluster.raft.confchange import Configuration
from ycsbpy.minicluster.raft.errors import (
    CompactedError,
    ConfChangeError,
    LogCorruptionError,
    TemporarilyUnavailableError,
)
from ycsbpy.minicluster.raft.messages import Message, MessageType, Role
from ycsbpy.minicluster.raft.progress import ProgressState
from ycsbpy.minicluster.raft.state import RaftState

if TYPE_CHECKING:
    from ycsbpy.minicluster.raft.messages import Snapshot
    from ycsbpy.minicluster.raft.progress import Progress

_APPEND: Final = MessageType.APPEND
_APPEND_RESPONSE: Final = MessageType.APPEND_RESPONSE
_HEARTBEAT_RESPONSE: Final = MessageType.HEARTBEAT_RESPONSE
_PROBE: Final = ProgressState.PROBE
_REPLICATE: Final = ProgressState.REPLICATE
_SNAPSHOT: Final = ProgressState.SNAPSHOT


class Replication(RaftState):
    """Adds the replication of the log."""

    __slots__ = ()

    # sending, as the leader

    def flush(self) -> None:
        """Send each node the entries it lacks, or only the new commit index if it has all entries."""
        commit_due = self.commit_due
        self.append_due = self.commit_due = False
        last = self.log.last_index()
        for progress in self.tracker.others:
            if progress.next_index <= last:
                self.send_entries(progress)
            elif commit_due:
                self.maybe_send_append(progress, allow_empty=True)

    def send_entries(self, progress: Progress) -> None:
        """Send a node all entries it lacks, within the limits on message size and unacknowledged messages."""
        last = self.log.last_index()
        while progress.next_index <= last and self.maybe_send_append(progress, allow_empty=False):
            pass

    def maybe_send_append(self, progress: Progress, *, allow_empty: bool) -> bool:
        """Send one append, or a snapshot if the entries are compacted. Returns whether a message was sent."""
        if progress.is_paused():
            return False
        log = self.log
        previous = progress.next_index - 1
        if previous + 1 < log.offset and previous + 1 < log.first_index():
            return self._send_snapshot(progress)
        try:
            entries = log.slice(previous + 1, log.last_index() + 1, self.config.max_size_per_msg)
            if not entries and not allow_empty:
                return False
            term = log.term(previous)
        except CompactedError:
            return self._send_snapshot(progress)
        self.messages.append(Message(_APPEND, progress.id, self.id, self.term, term, previous, entries, log.committed))
        if entries:
            progress.sent(entries[-1].index)
        return True

    def _send_snapshot(self, progress: Progress) -> bool:
        """Send a snapshot, but only to a node that responded recently."""
        if not progress.recent_active:
            return False
        try:
            snapshot = self.log.storage.snapshot(progress.id)
        except TemporarilyUnavailableError:
            return False
        if not snapshot.index:
            raise LogCorruptionError("the storage returned an empty snapshot")
        self.send(Message(MessageType.SNAPSHOT, progress.id, snapshot=snapshot))
        progress.become_snapshot(snapshot.index)
        return True

    # handling responses, as the leader

    def handle_append_response(self, message: Message) -> None:
        """Handle a node's acknowledgement or rejection of an append."""
        progress = self.tracker.progress.get(message.sender)
        if progress is None:
            return
        progress.recent_active = True
        progress.committed_index = max(progress.committed_index, message.commit)
        if message.reject:
            self._handle_rejection(progress, message)
            return
        was_paused = progress.is_paused()
        index = message.index
        if not progress.maybe_update(index) and not (progress.state == _PROBE and progress.matched == index):
            return
        if progress.state == _REPLICATE:
            progress.inflights.free_to(index)
        elif progress.state == _PROBE:
            progress.become_replicate()
        elif progress.matched >= progress.pending_snapshot:
            progress.become_probe()
        if self.maybe_commit():
            self._announce_conf_commit()
        elif was_paused and progress.next_index > self.log.last_index():
            self.maybe_send_append(progress, allow_empty=True)
        if progress.next_index <= self.log.last_index():
            self.send_entries(progress)
        if progress.id == self.lead_transferee and progress.matched == self.log.last_index():
            self.send_timeout_now(progress.id)

    def _handle_rejection(self, progress: Progress, message: Message) -> None:
        """Step back to an index where the logs may match. The node's term there excludes our entries of higher terms,
        so one probe per term is enough, no matter how far the logs differ."""
        hint = message.reject_hint
        if message.log_term > 0:
            hint = self.log.find_conflict_by_term(hint, message.log_term)[0]
        if progress.maybe_decrease(message.index, hint):
            if progress.state == _REPLICATE:
                progress.become_probe()
            self.maybe_send_append(progress, allow_empty=True)

    def maybe_commit(self) -> bool:
        """Commit what a quorum has acknowledged. Returns whether the commit index rose. Entries of earlier terms are
        committed only together with one of this term (Raft paper 5.4.2)."""
        index = self.tracker.committed()
        if not self.log.maybe_commit(index, self.term):
            return False
        own = self.tracker.own
        if own is not None:
            own.committed_index = index
        self.lease.entries_acked(index)
        return True

    def _announce_conf_commit(self) -> None:
        """Send a new commit index at once for a configuration change. Otherwise, the next message carries it."""
        self.commit_due = self.commit_due or self.has_pending_conf()

    def handle_persisted(self) -> None:
        """More of the leader's own log is durable, so it may commit more."""
        own = self.tracker.own
        if own is not None and own.maybe_update(self.log.persisted) and self.maybe_commit():
            self._announce_conf_commit()

    def handle_snapshot_status(self, message: Message) -> None:
        """The transport delivered a snapshot or failed. After a failure, wait for a heartbeat response before the next
        try; after a success, wait for the node's acknowledgement."""
        progress = self.tracker.progress.get(message.sender)
        if progress is None or progress.state != _SNAPSHOT:
            return
        if message.reject:
            progress.pending_snapshot = 0
        progress.become_probe()
        progress.paused = True

    def handle_unreachable(self, message: Message) -> None:
        """The transport lost a message. Later ones are probably lost as well, so go back to probing."""
        progress = self.tracker.progress.get(message.sender)
        if progress is not None and progress.state == _REPLICATE:
            progress.become_probe()

    def send_timeout_now(self, to: int) -> None:
        """Tell a node to campaign immediately. It may become leader at any time, so the lease ends here."""
        self.lease.give_up()
        self.send(Message(MessageType.TIMEOUT_NOW, to))

    # receiving, as a follower

    def record_leader_contact(self, leader_id: int) -> None:
        """Record the contact with this term's leader."""
        self.leader_id = leader_id
        self.election_elapsed = 0
        self.contact_elapsed = 0

    def handle_append(self, message: Message) -> None:
        """Append the leader's entries and respond."""
        self.record_leader_contact(message.sender)
        if message.entries:
            self.idle_ticks = 0
        log = self.log
        answer = Message(_APPEND_RESPONSE, message.sender, self.id, self.term)
        if message.index < log.committed:
            answer.index = log.committed
        elif log.maybe_append(message.index, message.log_term, message.commit, message.entries):
            answer.index = message.index + len(message.entries)
        else:
            answer.index = message.index
            answer.reject = True
            answer.reject_hint, answer.log_term = log.find_conflict_by_term(message.index, message.log_term)
        answer.commit = log.committed
        self.promises.append(answer)

    def handle_heartbeat(self, message: Message) -> None:
        """Take over the commit index that the leader sent, and respond."""
        self.record_leader_contact(message.sender)
        self.log.commit_to(message.commit)
        self.messages.append(
            Message(
                _HEARTBEAT_RESPONSE,
                message.sender,
                self.id,
                self.term,
                commit=self.log.committed,
                context=message.context,
            )
        )

    def handle_snapshot(self, message: Message) -> None:
        """Handle a snapshot, which the leader sends if it no longer has the entries."""
        self.record_leader_contact(message.sender)
        self.idle_ticks = 0
        snapshot = message.snapshot
        if snapshot is None:
            return
        restored = self.restore(snapshot)
        index = self.log.last_index() if restored else self.log.committed
        self.send(Message(_APPEND_RESPONSE, message.sender, index=index, commit=self.log.committed))

    def restore(self, snapshot: Snapshot) -> bool:
        """Replace the log by a snapshot. Returns False if the snapshot is not needed or not meant for this node."""
        log = self.log
        if snapshot.index < log.committed or self.role != Role.FOLLOWER:
            return False
        try:
            config = Configuration.of(snapshot.conf_state)
        except ConfChangeError as error:
            raise LogCorruptionError(f"the snapshot at {snapshot.index} has an impossible configuration") from error
        if self.id not in config.members():
            return False
        if log.matches(snapshot.index, snapshot.term):
            # This node already has the entries. Keep the log: the leader may count later entries as acknowledged.
            log.commit_to(snapshot.index)
            return False
        log.restore(snapshot)
        self.tracker.switch(config, log.last_index())
        self.promotable = config.is_voter(self.id)
        return True
