"""The steps of an operator: a command for the Region's leader, and how its heartbeats show that it was executed.

Each step is a change of the Region's peers, a leadership transfer or a split. A change of peers increases ``conf_ver``
by ``conf_ver_change``, so that PD notices changes that it did not request. The sequence of steps is PD's with joint
consensus.
"""

import abc
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.minicluster.model import Role
from ycsbpy.minicluster.peerchange import is_joint

if TYPE_CHECKING:
    from ycsbpy.minicluster.model import Peer
    from ycsbpy.minicluster.placement.view import RegionInfo


def _role(info: RegionInfo, peer_id: int) -> Role | None:
    return next((peer.role for peer in info.region.peers if peer.id == peer_id), None)


def _pending(info: RegionInfo, peer_id: int) -> bool:
    return any(peer.id == peer_id for peer in info.pending_peers)


@dataclass(frozen=True, slots=True)
class _Step(abc.ABC):
    """Base class of the steps. ``slow`` steps copy a Region's data and can take minutes."""

    slow = False
    timeout_factor = 1
    """Multiplies the timeout."""
    conf_ver_change = 1

    @abc.abstractmethod
    def done(self, info: RegionInfo) -> bool:
        """Whether a Region's heartbeat shows that the step is done."""

    def applied(self, info: RegionInfo) -> bool:
        """Whether the Region has the change, even if the step is not done yet because the new peer lacks data."""
        return self.done(info)

    def problem(self, info: RegionInfo) -> str:
        """Why the step is no longer possible, or an empty string if it still is."""
        return ""


@dataclass(frozen=True, slots=True)
class AddLearner(_Step):
    """Add a replica as a learner, which has no vote until it has the data."""

    peer_id: int
    store_id: int
    slow = True

    def done(self, info: RegionInfo) -> bool:
        return self.applied(info) and not _pending(info, self.peer_id)

    def applied(self, info: RegionInfo) -> bool:
        return _role(info, self.peer_id) is not None

    def problem(self, info: RegionInfo) -> str:
        existing = info.region.peer_on(self.store_id)
        return f"store {self.store_id} holds peer {existing.id}" if existing and existing.id != self.peer_id else ""

    def __str__(self) -> str:
        return f"add learner peer {self.peer_id} on store {self.store_id}"


@dataclass(frozen=True, slots=True)
class PromoteLearner(_Step):
    """Promote a learner to voter with a simple change."""

    peer_id: int
    store_id: int

    def done(self, info: RegionInfo) -> bool:
        return self.applied(info) and not _pending(info, self.peer_id)

    def applied(self, info: RegionInfo) -> bool:
        return _role(info, self.peer_id) is Role.VOTER

    def problem(self, info: RegionInfo) -> str:
        return "" if _role(info, self.peer_id) is not None else f"peer {self.peer_id} is gone"

    def __str__(self) -> str:
        return f"promote learner peer {self.peer_id} on store {self.store_id} to voter"


@dataclass(frozen=True, slots=True)
class DemoteVoter(_Step):
    """Demote a voter to learner with a simple change, before it is removed."""

    peer_id: int
    store_id: int

    def done(self, info: RegionInfo) -> bool:
        return _role(info, self.peer_id) is Role.LEARNER

    def problem(self, info: RegionInfo) -> str:
        return _leader_problem(info, self.store_id, "demoted")

    def __str__(self) -> str:
        return f"demote voter peer {self.peer_id} on store {self.store_id} to learner"


@dataclass(frozen=True, slots=True)
class _Joint(_Step):
    promote: tuple[tuple[int, int], ...]
    demote: tuple[tuple[int, int], ...]
    """(peer id, store id) of the peers that become voters, and of the voters that become learners."""

    @property
    def conf_ver_change(self) -> int:  # type: ignore[override]
        return len(self.promote) + len(self.demote)

    @property
    def timeout_factor(self) -> int:  # type: ignore[override]
        return self.conf_ver_change + 1

    def changes(self) -> str:
        return ", ".join(
            [f"promote learner peer {peer} on store {store} to voter" for peer, store in self.promote]
            + [f"demote voter peer {peer} on store {store} to learner" for peer, store in self.demote]
        )

    def _roles(self, info: RegionInfo) -> tuple[set[Role | None], set[Role | None]]:
        return {_role(info, peer) for peer, _ in self.promote}, {_role(info, peer) for peer, _ in self.demote}


@dataclass(frozen=True, slots=True)
class EnterJoint(_Joint):
    """Enter the joint state, in which both configurations must agree."""

    def done(self, info: RegionInfo) -> bool:
        return self.applied(info) and not any(_pending(info, peer) for peer, _ in self.promote)

    def applied(self, info: RegionInfo) -> bool:
        incoming, leaving = self._roles(info)
        # The joint state may have been left already.
        return incoming <= {Role.INCOMING_VOTER, Role.VOTER} and leaving <= {Role.DEMOTING_VOTER, Role.LEARNER, None}

    def problem(self, info: RegionInfo) -> str:
        missing = [peer for peer, _ in self.promote if _role(info, peer) is None]
        return f"peer {missing[0]} is gone" if missing else ""

    def __str__(self) -> str:
        return f"use joint consensus, {self.changes()}"


@dataclass(frozen=True, slots=True)
class LeaveJoint(_Joint):
    """Leave the joint state, so that only the new configuration remains."""

    def done(self, info: RegionInfo) -> bool:
        incoming, leaving = self._roles(info)
        return incoming <= {Role.VOTER} and leaving <= {Role.LEARNER, None} and not is_joint(info.region)

    def problem(self, info: RegionInfo) -> str:
        if info.leader is not None and any(info.leader.id == peer for peer, _ in self.demote):
            return f"the leader, peer {info.leader.id}, would be demoted"
        return ""

    def __str__(self) -> str:
        return f"leave joint state, {self.changes()}"


@dataclass(frozen=True, slots=True)
class RemovePeer(_Step):
    """Remove a replica and its data."""

    peer_id: int
    store_id: int

    def done(self, info: RegionInfo) -> bool:
        return _role(info, self.peer_id) is None

    def problem(self, info: RegionInfo) -> str:
        return _leader_problem(info, self.store_id, "removed")

    def __str__(self) -> str:
        return f"remove peer on store {self.store_id}"


@dataclass(frozen=True, slots=True)
class TransferLeader(_Step):
    """Transfer the leadership to ``peer_id`` on ``to_store``."""

    peer_id: int
    from_store: int
    to_store: int
    conf_ver_change = 0

    def done(self, info: RegionInfo) -> bool:
        return info.leader is not None and info.leader.store_id == self.to_store

    def problem(self, info: RegionInfo) -> str:
        role = _role(info, self.peer_id)
        return "" if role in (Role.VOTER, Role.INCOMING_VOTER) else f"peer {self.peer_id} is not a voter"

    def __str__(self) -> str:
        return f"transfer leader from store {self.from_store} to store {self.to_store}"


@dataclass(frozen=True, slots=True)
class SplitRegion(_Step):
    """Split the Region at ``keys`` (policy USEKEY), or in the middle of its data (SCAN, APPROXIMATE)."""

    start: bytes
    end: bytes
    policy: str = "SCAN"
    keys: tuple[bytes, ...] = ()
    conf_ver_change = 0

    def done(self, info: RegionInfo) -> bool:
        return (info.region.start, info.region.end) != (self.start, self.end)

    def __str__(self) -> str:
        return f"split region with policy {self.policy}"


type Step = (
    AddLearner | PromoteLearner | DemoteVoter | EnterJoint | LeaveJoint | RemovePeer | TransferLeader | SplitRegion
)


def _leader_problem(info: RegionInfo, store_id: int, action: str) -> str:
    leader: Peer | None = info.leader
    return f"the leader on store {store_id} cannot be {action}" if leader and leader.store_id == store_id else ""
