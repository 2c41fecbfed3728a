"""The variables of a Raft node, and the changes of its role.

The protocol is split over a chain of classes, each of which uses only those before it: ``RaftState`` (this module),
``Replication``, ``Reads``, ``Membership``, ``Election``, ``Raft``. Inheritance avoids the cost of delegation on the hot
path.

Outgoing messages go into one of two lists. ``messages`` can be sent at once. ``promises`` must wait until all earlier
changes of the node are durable. These are votes, acknowledgements of entries, and everything else that other nodes must
be able to rely on after a crash.
"""

from typing import TYPE_CHECKING, Final

from ycsbpy.minicluster.raft.confchange import Configuration
from ycsbpy.minicluster.raft.errors import LogCorruptionError
from ycsbpy.minicluster.raft.lease import Lease
from ycsbpy.minicluster.raft.log import RaftLog
from ycsbpy.minicluster.raft.messages import NO_NODE, Entry, Message, MessageType, ReadState, Role
from ycsbpy.minicluster.raft.readonly import ReadQueue
from ycsbpy.minicluster.raft.tracker import Tracker

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.minicluster.raft.config import Config
    from ycsbpy.minicluster.raft.messages import ConfChangeCodec
    from ycsbpy.minicluster.raft.storage import Storage

_WITH_OWN_TERM: Final = frozenset(
    {
        MessageType.REQUEST_VOTE,
        MessageType.REQUEST_VOTE_RESPONSE,
        MessageType.REQUEST_PRE_VOTE,
        MessageType.REQUEST_PRE_VOTE_RESPONSE,
    }
)
"""Messages whose term is set by their creator. It can differ from the node's term."""

_WITHOUT_TERM: Final = frozenset({MessageType.READ_INDEX})
"""Requests that are forwarded to the leader of any term."""

_PROMISE_NOTHING: Final = frozenset({MessageType.HEARTBEAT_RESPONSE, MessageType.READ_INDEX})
"""Messages that a follower may send before its changes are durable. A heartbeat response extends the leader's lease; a
restarted node respects that by not voting at first."""


class RaftState:
    """The Raft state of one node: its term, vote, role, log and view of the group."""

    __slots__ = (
        "append_due",
        "check_quorum",
        "clock",
        "codec",
        "commit_due",
        "config",
        "contact_elapsed",
        "durable_term",
        "election_elapsed",
        "election_timeout",
        "heartbeat_elapsed",
        "id",
        "idle_ticks",
        "lead_transferee",
        "leader_id",
        "lease",
        "log",
        "messages",
        "pending_conf_index",
        "promises",
        "promotable",
        "random_tick",
        "randomized_timeout",
        "read_states",
        "reads",
        "role",
        "round_due",
        "round_number",
        "term",
        "term_start",
        "tracker",
        "vote",
    )

    def __init__(
        self,
        config: Config,
        storage: Storage,
        codec: ConfChangeCodec,
        clock: Callable[[], int],
        random_tick: Callable[[int, int], int],
    ) -> None:
        hard_state, conf_state = storage.initial_state()
        self.config = config
        self.codec = codec
        self.clock = clock
        self.random_tick = random_tick
        self.id = config.id
        self.log = RaftLog(storage, config.cache_bytes)
        self.tracker = Tracker(config.id, Configuration.of(conf_state), self.log.last_index(), config.max_inflight_msgs)
        self.term = hard_state.term
        self.vote = hard_state.vote
        self.durable_term = hard_state.term
        """The term in which the newest durable data was written. The node's own vote counts once this reaches
        ``term``."""
        self.leader_id = NO_NODE
        self.role = Role.FOLLOWER
        self.promotable = self.tracker.config.is_voter(config.id)
        self.check_quorum = config.check_quorum
        self.election_timeout = config.election_tick
        self.election_elapsed = 0
        self.heartbeat_elapsed = 0
        self.idle_ticks = 0
        """Ticks since the last event other than heartbeats."""
        self.contact_elapsed = self.election_timeout if config.fresh else 0
        """Ticks since the last contact with a leader of any term. Until they reach the election timeout, this node
        votes for no other node. After a restart the time of the last contact is unknown, so counting starts at 0."""
        self.randomized_timeout = 0
        self.lead_transferee = NO_NODE
        self.pending_conf_index = 0
        """Upper bound for the index of the last configuration change. No other change is proposed until it is
        applied."""
        self.term_start = 0
        """Index of the first entry that this node added as leader."""
        self.messages: list[Message] = []
        self.promises: list[Message] = []
        self.read_states: list[ReadState] = []
        self.reads = ReadQueue()
        self.round_number = 0
        self.round_due = False
        self.append_due = False
        self.commit_due = False
        self.lease = Lease(config.lease_duration_ns)
        self._load(hard_state.commit)
        self.become_follower(self.term, NO_NODE)

    def _load(self, committed: int) -> None:
        """Restore the indexes after a restart. The applied index can be ahead of the stored commit index."""
        log, applied = self.log, self.config.applied
        committed = max(committed, applied, log.committed)
        if committed > log.last_index():
            raise LogCorruptionError(
                f"the log ends at {log.last_index()}, but entry {committed} was committed or applied: entries were lost"
            )
        if applied and applied < log.committed:
            raise LogCorruptionError(
                f"the applied index {applied} is older than the log's start at {log.committed + 1}"
            )
        log.committed = committed
        log.applying = log.applied = max(applied, log.applied)

    # sending

    def send(self, message: Message) -> None:
        """Queue a message, with sender and term filled in."""
        if message.sender == NO_NODE:
            message.sender = self.id
        if message.msg_type not in _WITH_OWN_TERM and message.msg_type not in _WITHOUT_TERM:
            message.term = self.term
        if self.role == Role.LEADER or message.msg_type in _PROMISE_NOTHING:
            self.messages.append(message)
        else:
            self.promises.append(message)

    # roles

    def reset(self, term: int) -> None:
        """Reset the state for a term."""
        if term != self.term:
            self.term = term
            self.vote = NO_NODE
        if self.role == Role.LEADER:
            self.contact_elapsed = self.election_timeout  # it followed no leader
        self.leader_id = NO_NODE
        self.election_elapsed = 0
        self.heartbeat_elapsed = 0
        self.idle_ticks = 0
        self.randomized_timeout = self.random_tick(self.election_timeout, 2 * self.election_timeout)
        self.lead_transferee = NO_NODE
        self.tracker.votes = {}
        self.pending_conf_index = 0
        self.term_start = 0
        self.reads.clear()
        self.lease.reset()
        self.round_due = self.append_due = self.commit_due = False
        next_index = self.log.last_index() + 1
        for progress in self.tracker.progress.values():
            progress.reset(next_index)
        own = self.tracker.own
        if own is not None:
            own.matched = self.log.persisted
            own.committed_index = self.log.committed

    def become_follower(self, term: int, leader_id: int) -> None:
        """Follow ``leader_id``; 0 if the leader is not known yet."""
        self.reset(term)
        self.leader_id = leader_id
        self.role = Role.FOLLOWER

    def become_pre_candidate(self) -> None:
        """Start a pre-vote. Term and vote do not change."""
        self.role = Role.PRE_CANDIDATE
        self.tracker.votes = {}
        self.leader_id = NO_NODE

    def become_candidate(self) -> None:
        """Start an election in a new term. The node's own vote counts once it is durable."""
        self.reset(self.term + 1)
        self.vote = self.id
        self.role = Role.CANDIDATE

    def become_leader(self) -> None:
        """Become leader and append an empty entry. Committing it also commits entries of earlier terms (Raft paper
        5.4.2, 8)."""
        log = self.log
        if log.persisted != log.last_index():
            raise LogCorruptionError(f"a new leader's log to {log.last_index()} is durable only up to {log.persisted}")
        self.reset(self.term)
        self.leader_id = self.id
        self.role = Role.LEADER
        last = log.last_index()
        own = self.tracker.own
        if own is not None:
            own.become_replicate()
            own.recent_active = True
        self.pending_conf_index = last  # assume a pending change; reading the log could be slow
        self.term_start = last + 1
        self.append_entries([Entry()])

    # the log

    def append_entries(self, entries: list[Entry]) -> None:
        """Set term and index of entries and append them to the leader's log."""
        log, term = self.log, self.term
        index = log.last_index()
        for entry in entries:
            index += 1
            entry.term = term
            entry.index = index
        log.append(entries)
        if self.lease.duration_ns:
            self.lease.entry_sent(index, self.clock())
        self.append_due = True
        self.idle_ticks = 0

    def has_pending_conf(self) -> bool:
        """Whether there may be a configuration change that is not applied yet."""
        return self.pending_conf_index > self.log.applied

    def committed_in_term(self) -> bool:
        """Whether this leader has committed an entry of its own term. Only then does it know everything that was
        committed before."""
        return self.role == Role.LEADER and self.log.committed >= self.term_start
