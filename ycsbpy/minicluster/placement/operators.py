"""Operators: the steps that change one Region, and how they are built.

Like PD, the builder adds new replicas as learners. If only one voter changes, it uses a simple change; otherwise it
uses joint consensus, so that the number of voters never drops. It transfers the leadership before it demotes the
leader, and removes old replicas last.
"""

import enum
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.minicluster.model import Epoch, Role
from ycsbpy.minicluster.peerchange import is_joint
from ycsbpy.minicluster.placement.steps import (
    AddLearner,
    DemoteVoter,
    EnterJoint,
    LeaveJoint,
    PromoteLearner,
    RemovePeer,
    SplitRegion,
    Step,
    TransferLeader,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ycsbpy.minicluster.model import Peer
    from ycsbpy.minicluster.placement.view import RegionInfo


class ImpossibleError(Exception):
    """The requested change of a Region is not possible."""


class Kind(enum.Flag):
    """The purpose of an operator, with PD's numbers."""

    ADMIN = 1
    REPLICA = 8
    SPLIT = 16
    REGION = 64
    LEADER = 128


class Priority(enum.IntEnum):
    """An operator replaces a running one of lower priority."""

    LOW = 0
    MEDIUM = 1
    HIGH = 2


class Status(enum.Enum):
    """The state of an operator, with the names of PD's metrics."""

    RUNNING = "create"
    SUCCESS = "finish"
    CANCEL = "cancel"
    REPLACE = "replace"
    TIMEOUT = "timeout"


@dataclass(slots=True)
class Operator:
    """A scheduled change to one Region. Times are wall-clock nanoseconds."""

    desc: str
    brief: str
    region_id: int
    origin: Epoch
    steps: tuple[Step, ...]
    kind: Kind
    priority: Priority = Priority.MEDIUM
    size_mib: int = 0
    current: int = 0
    created_ns: int = 0
    step_started_ns: int = 0
    finished_ns: int = 0
    status: Status = Status.RUNNING
    group: str = ""
    """The group of Regions, for a scatter."""

    @property
    def step(self) -> Step | None:
        """The current step; ``None`` if the operator is done."""
        return self.steps[self.current] if self.current < len(self.steps) else None

    def step_timeout_s(self) -> float:
        """Timeout of the current step."""
        step = self.step
        return self.timeout_s_of(step) if step is not None else 0.0

    def timeout_s_of(self, step: Step) -> float:
        """PD's timeout of a step: for copying data, 6 s per MiB but at least 10 minutes; for other steps a tenth of
        that; for joint changes longer, depending on the number of peers."""
        if step.slow:
            return max(600.0, 6.0 * self.size_mib)
        return max(60.0, 0.6 * self.size_mib) * step.timeout_factor

    def timeout_s(self) -> float:
        """Timeout of all steps together."""
        return sum(self.timeout_s_of(step) for step in self.steps)

    def conf_ver_changed(self, info: RegionInfo) -> int:
        """How much this operator has increased the ``conf_ver`` so far."""
        changed = sum(step.conf_ver_change for step in self.steps[: self.current])
        step = self.step
        if step is not None and step.applied(info):
            changed += step.conf_ver_change
        return changed

    def advance(self, info: RegionInfo, now_ns: int) -> bool:
        """Skip the steps that the Region's state shows as done. Returns whether a step is left."""
        while (step := self.step) is not None and step.done(info):
            self.current += 1
            self.step_started_ns = now_ns
        return self.step is not None

    def kind_text(self) -> str:
        """The kind as PD prints it: ``replica,region``."""
        return ",".join(str(kind.name).lower() for kind in self.kind)


def move(
    info: RegionInfo,
    desc: str,
    target: dict[int, Role],
    *,
    kind: Kind,
    new_id: Callable[[], int],
    priority: Priority = Priority.MEDIUM,
    leader_store: int = 0,
    can_lead: Callable[[int], bool] = lambda _store: True,
    joint: bool = True,
) -> Operator:
    """Build the operator that changes a Region's replicas to those in ``target`` (store id → VOTER or LEARNER).

    ``leader_store`` is the store of the future leader. If it is 0, the leader stays if possible; otherwise it moves to
    a remaining voter on a store for which ``can_lead`` is true. Raises ``ImpossibleError`` if the Region is in a joint
    state, has no leader, or would not change.
    """
    builder = _StepBuilder(info, target, leader_store, can_lead, new_id)
    steps = builder.steps(joint=joint)
    if not steps:
        raise ImpossibleError(f"region {info.region.id} already has this placement")
    if builder.moved_leader:
        kind |= Kind.LEADER
    return Operator(
        desc,
        builder.brief(),
        info.region.id,
        info.region.epoch,
        tuple(steps),
        kind,
        priority,
        info.size_mib,
    )


def transfer_leader(info: RegionInfo, desc: str, to_store: int) -> Operator:
    """Build the operator that transfers the leadership to the voter on ``to_store``. Raises ``ImpossibleError``."""
    if info.leader is None:
        raise ImpossibleError(f"region {info.region.id} has no leader")
    peer = info.region.peer_on(to_store)
    if peer is None or peer.role is not Role.VOTER:
        raise ImpossibleError(f"region {info.region.id} has no voter on store {to_store}")
    origin = info.leader.store_id
    if origin == to_store:
        raise ImpossibleError(f"store {to_store} already leads region {info.region.id}")
    steps = (TransferLeader(peer.id, origin, to_store),)
    brief = f"transfer leader: store {origin} to {to_store}"
    return Operator(desc, brief, info.region.id, info.region.epoch, steps, Kind.LEADER, size_mib=info.size_mib)


def leave_joint(info: RegionInfo) -> Operator:
    """Build the operator that ends a joint state left by an earlier operator. Raises ``ImpossibleError``."""
    promote = tuple((p.id, p.store_id) for p in info.region.peers if p.role is Role.INCOMING_VOTER)
    demote = tuple((p.id, p.store_id) for p in info.region.peers if p.role is Role.DEMOTING_VOTER)
    if not promote and not demote:
        raise ImpossibleError(f"region {info.region.id} is not in a joint state")
    steps: list[Step] = []
    if info.leader is not None and any(store == info.leader.store_id for _, store in demote):
        voters = [p for p in info.region.peers if p.role in (Role.VOTER, Role.INCOMING_VOTER)]
        if not voters:
            raise ImpossibleError(f"region {info.region.id} would be left without a leader")
        steps.append(TransferLeader(voters[0].id, info.leader.store_id, voters[0].store_id))
    steps.append(LeaveJoint(promote, demote))
    return Operator(
        "leave-joint-state", "leave joint state", info.region.id, info.region.epoch, tuple(steps), Kind.REPLICA,
        Priority.HIGH, info.size_mib,
    )  # fmt: skip


def split(info: RegionInfo, desc: str, policy: str = "SCAN", keys: Sequence[bytes] = ()) -> Operator:
    """Build the operator that splits a Region."""
    region = info.region
    keys_text = f" and keys [{' '.join(key.hex().upper() for key in keys)}]" if keys else ""
    return Operator(
        desc,
        f"split: region {region.id} use policy {policy}{keys_text}",
        region.id,
        region.epoch,
        (SplitRegion(region.start, region.end, policy, tuple(keys)),),
        Kind.SPLIT,
        Priority.HIGH,
        info.size_mib,
    )


class _StepBuilder:
    """Computes the steps that lead from a Region's replicas to the target."""

    def __init__(
        self,
        info: RegionInfo,
        target: dict[int, Role],
        leader_store: int,
        can_lead: Callable[[int], bool],
        new_id: Callable[[], int],
    ) -> None:
        region = info.region
        if info.leader is None:
            raise ImpossibleError(f"region {region.id} has no leader")
        if is_joint(region):
            raise ImpossibleError(f"region {region.id} is in a joint state")
        if Role.VOTER not in target.values():
            raise ImpossibleError(f"region {region.id} would be left without a voter")
        self._info = info
        self._can_lead = can_lead
        self._old_leader_store = info.leader.store_id
        self._wanted_leader_store = leader_store
        existing = {peer.store_id: peer for peer in region.peers}
        self.added = {store: (new_id(), role) for store, role in target.items() if store not in existing}
        self.removed: list[Peer] = [peer for peer in region.peers if peer.store_id not in target]
        self._promoted = [
            (peer.id, peer.store_id)
            for peer in region.peers
            if peer.role is Role.LEARNER and target.get(peer.store_id) is Role.VOTER
        ] + [(peer_id, store) for store, (peer_id, role) in self.added.items() if role is Role.VOTER]
        self._demoted = [
            (peer.id, peer.store_id)
            for peer in region.peers
            if peer.role is Role.VOTER and target.get(peer.store_id) is not Role.VOTER
        ]
        self._staying = {
            peer.store_id: peer.id
            for peer in region.peers
            if peer.role is Role.VOTER and target.get(peer.store_id) is Role.VOTER
        }
        self.moved_leader: tuple[int, int] | None = None
        """The stores of the old and the new leader, if they differ."""

    def steps(self, *, joint: bool) -> list[Step]:
        steps: list[Step] = [AddLearner(peer_id, store) for store, (peer_id, _) in self.added.items()]
        incoming = {store: peer_id for peer_id, store in self._promoted}
        new_leader = self._new_leader_store(incoming)
        if joint and len(self._promoted) + len(self._demoted) > 1:
            if new_leader and new_leader in self._staying:
                steps.append(self._transfer(new_leader, self._staying[new_leader]))
            promote, demote = tuple(self._promoted), tuple(self._demoted)
            steps.append(EnterJoint(promote, demote))
            if new_leader and new_leader not in self._staying:
                steps.append(self._transfer(new_leader, incoming[new_leader]))
            steps.append(LeaveJoint(promote, demote))
        else:
            steps += [PromoteLearner(peer_id, store) for peer_id, store in self._promoted]
            if new_leader:
                steps.append(self._transfer(new_leader, self._staying.get(new_leader) or incoming[new_leader]))
            steps += [DemoteVoter(peer_id, store) for peer_id, store in self._demoted]
        steps += [RemovePeer(peer.id, peer.store_id) for peer in self.removed]
        return steps

    def _new_leader_store(self, incoming: dict[int, int]) -> int:
        """The store that the leadership must move to; 0 if it can stay."""
        if self._wanted_leader_store:
            if self._wanted_leader_store not in self._staying and self._wanted_leader_store not in incoming:
                raise ImpossibleError(
                    f"region {self._info.region.id} will have no voter on store {self._wanted_leader_store}"
                )
            return 0 if self._wanted_leader_store == self._old_leader_store else self._wanted_leader_store
        if self._old_leader_store in self._staying:
            return 0
        lagging = {peer.store_id for peer in self._info.pending_peers}
        down = {each.peer.store_id for each in self._info.down_peers}
        candidates = [*self._staying, *incoming]
        suitable = [store for store in candidates if self._can_lead(store) and store not in lagging | down]
        if not suitable:
            raise ImpossibleError(f"region {self._info.region.id} would be left without a leader")
        return suitable[0]

    def _transfer(self, store: int, peer_id: int) -> TransferLeader:
        self.moved_leader = (self._old_leader_store, store)
        return TransferLeader(peer_id, self._old_leader_store, store)

    def brief(self) -> str:
        """PD's short description of the change."""
        added, removed = _stores(self.added), _stores(peer.store_id for peer in self.removed)
        if self.added and self.removed:
            return f"mv peer: store {removed} to {added}"
        if self.added:
            return f"add peer: store {added}"
        if self.removed:
            return f"rm peer: store {removed}"
        if self.moved_leader:
            return "transfer leader: store {} to {}".format(*self.moved_leader)
        return "change peer roles"


def _stores(ids: Iterable[int]) -> str:
    return "[" + " ".join(str(each) for each in ids) + "]"
