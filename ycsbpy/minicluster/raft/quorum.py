"""Counting of votes and acknowledgements, for normal and joint configurations.

In a joint configuration (Raft thesis 4.3) every decision needs a majority of both halves. An empty half agrees with
everything, so a normal configuration is treated as a joint one with an empty half. The functions are pure. The test
tables in ``testdata`` show examples.
"""

import enum
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

EVERYTHING: Final = (1 << 64) - 1
"""The committed index of an empty half, which never limits the result."""


class VoteResult(enum.IntEnum):
    """State of an election."""

    PENDING = 0
    LOST = 1
    WON = 2


def majority(voters: int) -> int:
    """The number of voters that form a majority."""
    return voters // 2 + 1


def committed_of(acknowledged: list[int]) -> int:
    """The largest index that a majority has acknowledged, given each voter's acknowledged index."""
    count = len(acknowledged)
    if not count:
        return EVERYTHING
    acknowledged.sort()
    return acknowledged[(count - 1) // 2]


def vote_result(voters: Collection[int], votes: Mapping[int, bool]) -> VoteResult:
    """State of an election among ``voters``. Votes of other nodes are ignored."""
    if not voters:
        return VoteResult.WON
    needed = majority(len(voters))
    cast = [votes[voter] for voter in voters if voter in votes]
    granted = sum(cast)
    if granted >= needed:
        return VoteResult.WON
    missing = len(voters) - len(cast)
    return VoteResult.PENDING if granted + missing >= needed else VoteResult.LOST


def joint_vote_result(incoming: Collection[int], outgoing: Collection[int], votes: Mapping[int, bool]) -> VoteResult:
    """State of an election that needs both halves of a configuration."""
    first, second = vote_result(incoming, votes), vote_result(outgoing, votes)
    if first == second:
        return first
    return VoteResult.LOST if VoteResult.LOST in {first, second} else VoteResult.PENDING


def has_quorum(incoming: Collection[int], outgoing: Collection[int], nodes: Collection[int]) -> bool:
    """Whether ``nodes`` include a majority of both halves."""
    return joint_vote_result(incoming, outgoing, dict.fromkeys(nodes, True)) == VoteResult.WON
