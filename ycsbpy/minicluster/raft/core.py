"""The complete Raft state machine. It performs no I/O and uses only the clock that it was given.

``step`` first handles a difference in terms. It then calls the handler for the node's role and the message type.
Messages that are not in the role's table are ignored.
"""

from typing import Final

from ycsbpy.minicluster.raft.election import ANSWER_TO, Election
from ycsbpy.minicluster.raft.messages import CAMPAIGN_TRANSFER, NO_NODE, VOTE_REQUESTS, Message, MessageType, Role

_FROM_LEADER: Final = frozenset({MessageType.APPEND, MessageType.HEARTBEAT, MessageType.SNAPSHOT})

_FOLLOWER: Final[dict[int, str]] = {
    MessageType.APPEND: "handle_append",
    MessageType.HEARTBEAT: "handle_heartbeat",
    MessageType.SNAPSHOT: "handle_snapshot",
    MessageType.TIMEOUT_NOW: "handle_timeout_now",
    MessageType.READ_INDEX_RESP: "handle_read_index_response",
}
_CANDIDATE: Final[dict[int, str]] = {
    MessageType.APPEND: "follow_and_handle",
    MessageType.HEARTBEAT: "follow_and_handle",
    MessageType.SNAPSHOT: "follow_and_handle",
    MessageType.REQUEST_VOTE_RESPONSE: "handle_vote_response",
    MessageType.REQUEST_PRE_VOTE_RESPONSE: "handle_vote_response",
}
_LEADER: Final[dict[int, str]] = {
    MessageType.APPEND_RESPONSE: "handle_append_response",
    MessageType.HEARTBEAT_RESPONSE: "handle_heartbeat_response",
    MessageType.READ_INDEX: "handle_read_index",
    MessageType.SNAP_STATUS: "handle_snapshot_status",
    MessageType.UNREACHABLE: "handle_unreachable",
}
HANDLERS: Final[dict[int, dict[int, str]]] = {
    Role.FOLLOWER: _FOLLOWER,
    Role.PRE_CANDIDATE: _CANDIDATE,
    Role.CANDIDATE: _CANDIDATE,
    Role.LEADER: _LEADER,
}
"""Role and message type → method name. Vote requests are missing because all roles handle them alike.

Followers forward only their own requests to the leader, not those of other nodes. Otherwise two followers that each
believe the other is leader could forward a request forever.
"""


class Raft(Election):
    """A node of a Raft group. Callers use ``RawNode`` instead."""

    __slots__ = ()

    # time

    def tick(self) -> bool:
        """Advance the time by one tick. Returns whether there may be something to do."""
        self.idle_ticks += 1
        self.election_elapsed += 1
        if self.role == Role.LEADER:
            return self._tick_leader()
        self.contact_elapsed += 1
        if self.election_elapsed < self.randomized_timeout or not self.promotable:
            return False
        self.election_elapsed = 0
        self.hup(transfer=False)
        return True

    def _tick_leader(self) -> bool:
        if self.election_elapsed >= self.election_timeout:
            self.election_elapsed = 0
            if self.check_quorum and not self.tracker.quorum_was_active():
                self.become_follower(self.term, NO_NODE)
                return True
            self.lead_transferee = NO_NODE  # the transfer timed out
        self.heartbeat_elapsed += 1
        if self.heartbeat_elapsed < self.config.heartbeat_tick:
            return False
        self.heartbeat_elapsed = 0
        self.send_heartbeats()
        return True

    # messages

    def step(self, message: Message) -> None:
        """Handle a message from this node or another one.

        Raises LogCorruptionError if the message contradicts this node's durable state.
        """
        term = message.term
        if term != self.term and term and not self._handle_other_term(message):
            return
        msg_type = message.msg_type
        if msg_type in VOTE_REQUESTS:
            self.handle_vote_request(message)
            return
        name = HANDLERS[self.role].get(msg_type)
        if name is not None:
            getattr(self, name)(message)

    def _handle_other_term(self, message: Message) -> bool:
        """Handle a message of another term. Returns whether its handler should still run."""
        if message.term < self.term:
            self._respond_to_old_term(message)
            return False
        msg_type = message.msg_type
        if msg_type in VOTE_REQUESTS:
            if message.context != CAMPAIGN_TRANSFER and self.in_lease():
                return False
            if msg_type == MessageType.REQUEST_PRE_VOTE:
                return True
        elif msg_type == MessageType.REQUEST_PRE_VOTE_RESPONSE and not message.reject:
            return True  # it carries the term of the pre-vote request, not of an election
        self.become_follower(message.term, message.sender if msg_type in _FROM_LEADER else NO_NODE)
        return True

    def _respond_to_old_term(self, message: Message) -> None:
        """Respond to a message of an earlier term, so that an outdated leader or candidate learns the current term.
        Without a response it might never rejoin the group. Other messages are ignored."""
        msg_type = message.msg_type
        if msg_type in {MessageType.HEARTBEAT, MessageType.APPEND}:
            if self.check_quorum or self.config.pre_vote:
                self.send(Message(MessageType.APPEND_RESPONSE, message.sender))
        elif msg_type in VOTE_REQUESTS:
            answer = ANSWER_TO[MessageType(msg_type)]
            self.send(Message(answer, message.sender, term=self.term, reject=True))

    def follow_and_handle(self, message: Message) -> None:
        """Become a follower of the sender, which leads this term, and handle its message as one."""
        self.become_follower(message.term, message.sender)
        getattr(self, _FOLLOWER[message.msg_type])(message)

    # between messages and Ready

    def settle(self) -> None:
        """Do the work that handlers deferred, once for all messages of this pass."""
        if self.role != Role.LEADER:
            return
        if self.reads.early and self.log.committed >= self.term_start:
            self.release_early_reads()
        if self.append_due or self.commit_due:
            self.flush()
        if self.round_due:
            self.send_heartbeats()
