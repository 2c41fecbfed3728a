"""Configurations of a group, and the allowed changes (Raft thesis, chapter 4).

A **simple** change adds or removes at most one voter, so every old majority overlaps with every new one. Any larger
change goes through a **joint** configuration: both the old voters (``outgoing``) and the new ones (``incoming``) must
agree, until a second change ends it. Unlike in the paper, a change takes effect when its entry is *applied*, not when
it is appended. So there can be at most one unapplied change at a time.

A voter that becomes a learner in a joint change still votes in the outgoing half. It is listed in ``learners_next``
until the joint configuration ends, so that no node is voter and learner at once.

All functions here are pure: they return a new configuration.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.minicluster.raft.errors import ConfChangeError
from ycsbpy.minicluster.raft.messages import ConfChangeType, ConfState

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.minicluster.raft.messages import ConfChangeSingle, ConfChangeV2

_NOBODY: frozenset[int] = frozenset()


@dataclass(frozen=True, slots=True)
class Configuration:
    """The members of a group and their roles."""

    incoming: frozenset[int] = _NOBODY
    outgoing: frozenset[int] = _NOBODY
    learners: frozenset[int] = _NOBODY
    learners_next: frozenset[int] = _NOBODY
    auto_leave: bool = False

    @classmethod
    def of(cls, state: ConfState) -> Configuration:
        """The configuration for a stored ``ConfState``. Raises ConfChangeError if it is inconsistent."""
        config = cls(
            frozenset(state.voters),
            frozenset(state.voters_outgoing),
            frozenset(state.learners),
            frozenset(state.learners_next),
            state.auto_leave,
        )
        check(config)
        return config

    def state(self) -> ConfState:
        """The configuration in the form that is stored."""
        return ConfState(
            tuple(sorted(self.incoming)),
            tuple(sorted(self.learners)),
            tuple(sorted(self.outgoing)),
            tuple(sorted(self.learners_next)),
            self.auto_leave,
        )

    def is_joint(self) -> bool:
        return bool(self.outgoing)

    def is_singleton(self) -> bool:
        """Whether there is only one voter."""
        return len(self.incoming) == 1 and not self.outgoing

    def is_voter(self, node_id: int) -> bool:
        return node_id in self.incoming or node_id in self.outgoing

    def voters(self) -> frozenset[int]:
        """The voters of both halves."""
        return self.incoming | self.outgoing

    def members(self) -> frozenset[int]:
        """All nodes that receive entries."""
        return self.incoming | self.outgoing | self.learners

    def __str__(self) -> str:
        def ids(nodes: frozenset[int]) -> str:
            return "(" + " ".join(map(str, sorted(nodes))) + ")"

        text = f"voters={ids(self.incoming)}"
        if self.outgoing:
            text += f"&&{ids(self.outgoing)}"
        if self.learners:
            text += f" learners={ids(self.learners)}"
        if self.learners_next:
            text += f" learners_next={ids(self.learners_next)}"
        return text + (" autoleave" if self.auto_leave else "")


def check(config: Configuration) -> None:
    """Raise ConfChangeError if a configuration is inconsistent. An empty one is valid."""
    both = config.learners & config.voters()
    if both:
        raise ConfChangeError(f"{min(both)} is both a learner and a voter")
    invalid = config.learners_next - config.outgoing
    if invalid:
        raise ConfChangeError(f"{min(invalid)} is in learners_next but is not an outgoing voter")
    kept = config.learners_next & config.incoming
    if kept:
        raise ConfChangeError(f"{min(kept)} is in learners_next but is also an incoming voter")
    if config.outgoing and not config.incoming:
        raise ConfChangeError("a joint configuration needs incoming voters")
    if config.auto_leave and not config.outgoing:
        raise ConfChangeError("only a joint configuration can be left")


def after(config: Configuration, change: ConfChangeV2) -> Configuration:
    """The configuration after a change. Raises ConfChangeError if the change is not allowed."""
    if change.leaves_joint():
        return leave_joint(config)
    if change.enters_joint():
        return enter_joint(config, change.changes, auto_leave=change.auto_leave())
    return simple(config, change.changes)


def simple(config: Configuration, changes: Sequence[ConfChangeSingle]) -> Configuration:
    """Change any number of learners and at most one voter."""
    if config.is_joint():
        raise ConfChangeError("a simple change is not possible in a joint configuration")
    changed = _apply(config, changes)
    if len(config.incoming ^ changed.incoming) > 1:
        raise ConfChangeError("changing more than one voter needs a joint configuration")
    check(changed)
    return changed


def enter_joint(config: Configuration, changes: Sequence[ConfChangeSingle], *, auto_leave: bool) -> Configuration:
    """Enter a joint configuration: the current voters become ``outgoing``, the changed ones ``incoming``."""
    if config.is_joint():
        raise ConfChangeError("the configuration is already joint")
    if not config.incoming:
        raise ConfChangeError("a configuration without voters cannot become joint")
    base = Configuration(config.incoming, config.incoming, config.learners, _NOBODY, auto_leave)
    changed = _apply(base, changes)
    check(changed)
    return changed


def leave_joint(config: Configuration) -> Configuration:
    """Leave the joint configuration: only the incoming voters remain."""
    if not config.is_joint():
        raise ConfChangeError("the configuration is not joint")
    changed = Configuration(config.incoming, learners=config.learners | config.learners_next)
    check(changed)
    return changed


def _apply(config: Configuration, changes: Sequence[ConfChangeSingle]) -> Configuration:
    """Apply the steps to the incoming half, in order. Steps for node 0 are ignored."""
    incoming, learners, learners_next = set(config.incoming), set(config.learners), set(config.learners_next)
    for change in changes:
        node = change.node_id
        if not node:
            continue
        if change.change_type == ConfChangeType.ADD_LEARNER_NODE and node in learners:
            continue
        incoming.discard(node)
        learners.discard(node)
        learners_next.discard(node)
        if change.change_type == ConfChangeType.ADD_NODE:
            incoming.add(node)
        elif change.change_type == ConfChangeType.ADD_LEARNER_NODE:
            (learners_next if node in config.outgoing else learners).add(node)
    if not incoming:
        raise ConfChangeError("the change would leave no voter")
    return Configuration(
        frozenset(incoming), config.outgoing, frozenset(learners), frozenset(learners_next), config.auto_leave
    )
