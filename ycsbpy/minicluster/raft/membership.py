"""Proposals, including configuration changes (Raft thesis, chapter 4).

A node applies a configuration change when it applies its entry. No other change can be proposed until then. So the
configurations of any two nodes differ by at most one change, and their quorums overlap. A leader that loses its vote by
applying a change steps down.
"""

from typing import TYPE_CHECKING

from ycsbpy.minicluster.raft import confchange
from ycsbpy.minicluster.raft.errors import ConfChangeError, ProposalDroppedError
from ycsbpy.minicluster.raft.messages import NO_NODE, Entry, EntryType, Role
from ycsbpy.minicluster.raft.reads import Reads

if TYPE_CHECKING:
    from ycsbpy.minicluster.raft.messages import ConfChangeV2, ConfState


class Membership(Reads):
    """Adds proposals and configuration changes."""

    __slots__ = ()

    # proposing

    def propose(self, entries: list[Entry]) -> int:
        """Append entries on the leader. Returns the index of the first one.

        A configuration change must be the only entry. If this raises ProposalDroppedError, nothing was appended.
        """
        if self.role != Role.LEADER:
            if not self.leader_id:
                raise ProposalDroppedError(f"no leader is known in term {self.term}")
            raise ProposalDroppedError(f"node {self.leader_id} leads, not this one")
        if self.tracker.own is None:
            raise ProposalDroppedError("this node is no longer a member of the group")
        if self.lead_transferee:
            raise ProposalDroppedError(f"leadership is being transferred to node {self.lead_transferee}")
        first = self.log.last_index() + 1
        for index, entry in enumerate(entries, first):
            if entry.entry_type != EntryType.NORMAL:
                self._admit_conf_change(entry, index)
        self.append_entries(entries)
        return first

    def _admit_conf_change(self, entry: Entry, index: int) -> None:
        """Record a configuration change as pending. Raises ProposalDroppedError if it is not allowed now."""
        reason = self._reason_against(entry)
        if reason:
            raise ProposalDroppedError(reason)
        self.pending_conf_index = index

    def _reason_against(self, entry: Entry) -> str:
        """Why a configuration change cannot be proposed now; empty if it can."""
        try:
            change = self.codec.decode(entry.entry_type, entry.data)
        except ValueError as error:
            return f"not a configuration change: {error}"
        if self.has_pending_conf():
            return f"a configuration change at or before {self.pending_conf_index} is not applied yet"
        try:
            confchange.after(self.tracker.config, change)
        except ConfChangeError as error:
            return str(error)
        return ""

    # changing

    def apply_conf_change(self, change: ConfChangeV2) -> ConfState:
        """Apply a committed configuration change.

        Raises ConfChangeError if the change is not allowed. That is the same on all nodes, and nothing changes.
        """
        config = confchange.after(self.tracker.config, change)
        self.tracker.switch(config, self.log.last_index())
        self.idle_ticks = 0
        self.promotable = config.is_voter(self.id)
        if self.role == Role.LEADER:
            if self.promotable:
                self._continue_leading()
            else:
                self.flush()  # tell followers the commit index before stepping down
                self.become_follower(self.term, NO_NODE)
        return config.state()

    def _continue_leading(self) -> None:
        """Continue as leader after a configuration change, which can commit entries and confirm reads."""
        if self.maybe_commit():
            self.commit_due = True
        self.append_due = True
        if self.tracker.config.is_singleton() or self.round_number:
            self.handle_acked_round()
        if self.lead_transferee and not self.tracker.config.is_voter(self.lead_transferee):
            self.lead_transferee = NO_NODE

    def leave_joint_if_due(self) -> None:
        """Propose the end of a joint configuration that ends automatically, unless a change is pending.

        This is checked after every applied entry, so a new leader continues where the old one stopped.
        """
        config = self.tracker.config
        if config.auto_leave and self.role == Role.LEADER and not self.has_pending_conf():
            self.append_entries([Entry(entry_type=EntryType.CONF_CHANGE_V2)])
            self.pending_conf_index = self.log.last_index()
