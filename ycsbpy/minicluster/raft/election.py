"""Elections, votes and leadership transfer.

Besides the basic protocol (Raft paper 5.2 and 5.4.1) there are three extensions. **Pre-vote** (thesis 9.6): a node
first asks whether it would win, so a node that returns from a partition does not disrupt the leader. **Check-quorum**
(6.2): a leader without contact to a quorum steps down, and a voter in contact with a leader ignores other candidates.
**Leadership transfer** (3.10): such a voter accepts a candidate that the leader chose.

A rejected vote contains the voter's commit index, so a candidate learns of committed configuration changes that it must
apply first.
"""

from typing import Final

from ycsbpy.minicluster.raft.membership import Membership
from ycsbpy.minicluster.raft.messages import CAMPAIGN_TRANSFER, NO_NODE, Message, MessageType, Role
from ycsbpy.minicluster.raft.progress import ProgressState
from ycsbpy.minicluster.raft.quorum import VoteResult

ANSWER_TO: Final = {
    MessageType.REQUEST_VOTE: MessageType.REQUEST_VOTE_RESPONSE,
    MessageType.REQUEST_PRE_VOTE: MessageType.REQUEST_PRE_VOTE_RESPONSE,
}
"""Type of vote request → type of its response."""


class Election(Membership):
    """Adds campaigns, votes and leadership transfer."""

    __slots__ = ()

    # campaigning

    def hup(self, *, transfer: bool) -> None:
        """Campaign, unless a committed configuration change is not applied yet, because votes would be counted for the
        wrong voters."""
        if self.role == Role.LEADER or not self.promotable:
            return
        log = self.log
        low = log.applied + 1 if log.snapshot is None else log.snapshot.index + 1
        if log.has_conf_change(low, log.committed + 1):
            return
        if transfer:
            self._campaign(pre_vote=False, context=CAMPAIGN_TRANSFER)
        else:
            self._campaign(pre_vote=self.config.pre_vote)

    def _campaign(self, *, pre_vote: bool, context: bytes = b"") -> None:
        if pre_vote:
            self.become_pre_candidate()
            msg_type, term = MessageType.REQUEST_PRE_VOTE, self.term + 1
        else:
            self.become_candidate()
            msg_type, term = MessageType.REQUEST_VOTE, self.term
        log = self.log
        commit, commit_term = self._commit_info()
        for voter in sorted(self.tracker.config.voters()):
            if voter == self.id:
                continue
            self.send(
                Message(
                    msg_type,
                    voter,
                    term=term,
                    log_term=log.last_term(),
                    index=log.last_index(),
                    commit=commit,
                    commit_term=commit_term,
                    context=context,
                )
            )
        if pre_vote:  # a pre-vote needs no durable state, so the node's own vote counts at once
            self.poll(self.id, granted=True)

    def count_own_vote(self) -> None:
        """Count a candidate's vote for itself, now that it is durable."""
        if self.role == Role.CANDIDATE and self.durable_term == self.term and self.id not in self.tracker.votes:
            self.poll(self.id, granted=True)

    def poll(self, voter: int, *, granted: bool) -> None:
        """Count a vote, and change the role if the election is decided."""
        result = self.tracker.record_vote(voter, granted)
        if result == VoteResult.LOST:
            self.become_follower(self.term, NO_NODE)
        elif result == VoteResult.WON:
            if self.role == Role.PRE_CANDIDATE:
                self._campaign(pre_vote=False)
            elif self.durable_term == self.term:
                self.become_leader()

    def handle_vote_response(self, message: Message) -> None:
        """Handle a voter's response. Responses to the other kind of vote request are outdated and ignored."""
        expected = (
            MessageType.REQUEST_PRE_VOTE_RESPONSE
            if self.role == Role.PRE_CANDIDATE
            else MessageType.REQUEST_VOTE_RESPONSE
        )
        if message.msg_type != expected:
            return
        self.poll(message.sender, granted=not message.reject)
        self._commit_by_vote(message)

    # voting

    def in_lease(self) -> bool:
        """Whether this node must not vote for another candidate, because it recently had contact with a leader."""
        if not self.check_quorum:
            return False
        has_leader = self.leader_id != NO_NODE and self.election_elapsed < self.election_timeout
        return has_leader or self.contact_elapsed < self.election_timeout

    def handle_vote_request(self, message: Message) -> None:
        """Respond to a candidate. A granted vote carries the candidate's term, so that the candidate does not treat it
        as outdated."""
        pre_vote = message.msg_type == MessageType.REQUEST_PRE_VOTE
        answer = Message(ANSWER_TO[MessageType(message.msg_type)], message.sender)
        if self._would_vote(message, pre_vote=pre_vote) and self._log_allows(message):
            answer.term = message.term
            if not pre_vote:
                self.election_elapsed = 0
                self.vote = message.sender
            self.send(answer)
            return
        answer.term = self.term
        answer.reject = True
        answer.commit, answer.commit_term = self._commit_info()
        self.send(answer)
        self._commit_by_vote(message)

    def _would_vote(self, message: Message, *, pre_vote: bool) -> bool:
        """Whether this node has not voted yet, or voted for the same candidate."""
        if self.vote == message.sender:
            return True
        if pre_vote and message.term > self.term:
            return True
        return self.vote == NO_NODE and self.leader_id == NO_NODE

    def _log_allows(self, message: Message) -> bool:
        """Whether the candidate's log is up-to-date."""
        return self.log.is_up_to_date(message.index, message.log_term)

    def _commit_info(self) -> tuple[int, int]:
        return self.log.committed, self.log.term(self.log.committed)

    def _commit_by_vote(self, message: Message) -> None:
        """Commit up to the index that a candidate or voter reports as committed, if the logs match there."""
        if not message.commit or not message.commit_term or self.role == Role.LEADER:
            return
        before = self.log.committed
        if not self.log.maybe_commit(message.commit, message.commit_term):
            return
        if self.role == Role.FOLLOWER:
            return
        if self.log.has_conf_change(before + 1, self.log.committed + 1):
            self.become_follower(self.term, NO_NODE)

    # leadership transfer

    def transfer_leader(self, to: int) -> None:
        """Transfer leadership to another voter: bring its log up to date, then tell it to campaign.

        Ignored for learners, for nodes that are receiving a snapshot, and while a configuration change is pending,
        because the node could not campaign then. The transfer times out after one election timeout.
        """
        if self.role != Role.LEADER:
            return
        progress = self.tracker.progress.get(to)
        if progress is None or not self.tracker.config.is_voter(to) or to in {self.id, self.lead_transferee}:
            return
        if progress.state == ProgressState.SNAPSHOT or self.has_pending_conf():
            return
        self.election_elapsed = 0
        self.idle_ticks = 0
        self.lead_transferee = to
        if progress.matched == self.log.last_index():
            self.send_timeout_now(to)
        else:
            self.maybe_send_append(progress, allow_empty=True)

    def handle_timeout_now(self, message: Message) -> None:
        """Campaign immediately, because the leader asked for it. No pre-vote is needed: this node is not returning from
        a partition."""
        self.hup(transfer=True)
