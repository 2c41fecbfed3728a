"""Executes operators, one per Region.

Each heartbeat of a Region shows which steps are done, and the controller sends the next one. It repeats a command after
a while, or when the store of the leader reconnects, because commands can get lost. An operator ends if its last step is
done, if it times out, if a step has become impossible, if the Region's peers were changed by something else, or if an
operator of higher priority replaces it.
"""

import logging
from collections import Counter, deque
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.minicluster.placement.limits import StoreLimits, cost
from ycsbpy.minicluster.placement.operators import Kind, Operator, Status
from ycsbpy.minicluster.placement.steps import AddLearner, RemovePeer, TransferLeader

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.minicluster.placement.settings import Schedule
    from ycsbpy.minicluster.placement.steps import Step
    from ycsbpy.minicluster.placement.view import RegionInfo

RESEND_NS = 2 * NS_PER_SECOND
MAX_ENDED = 4096
"""Number of ended operators to keep."""

log = logging.getLogger(__name__)


class OperatorController:
    """``send`` sends a step to the leader of a Region. Times are wall-clock nanoseconds."""

    def __init__(self, send: Callable[[RegionInfo, Step], None], limits: StoreLimits) -> None:
        self._send = send
        self.limits = limits
        self.running: dict[int, Operator] = {}
        self.records: deque[Operator] = deque(maxlen=MAX_ENDED)
        self.last_by_region: dict[int, Operator] = {}
        self.events: Counter[tuple[str, str]] = Counter()
        """(desc, event) → count. The events are create, cancel, finish, timeout and replace."""
        self._sent_ns: dict[int, int] = {}

    # ---- starting ----

    def add(self, operator: Operator, info: RegionInfo, now_ns: int) -> bool:
        """Start an operator and send its first step. Returns False if the Region has an operator of the same or higher
        priority, or has changed since the operator was built."""
        running = self.running.get(operator.region_id)
        if running is not None:
            if operator.priority <= running.priority and Kind.ADMIN not in operator.kind:
                return False
            self._end(running, Status.REPLACE, now_ns, "replaced by an operator of higher priority")
        if info.region.epoch != operator.origin or info.region.id != operator.region_id:
            return False
        operator.created_ns = operator.step_started_ns = now_ns
        self.running[operator.region_id] = operator
        self.events[operator.desc, operator.status.value] += 1
        for step in operator.steps:
            if isinstance(step, AddLearner):
                self.limits.take(step.store_id, "add-peer", now_ns, cost(operator.size_mib))
            elif isinstance(step, RemovePeer):
                self.limits.take(step.store_id, "remove-peer", now_ns, cost(operator.size_mib))
        self.heartbeat(info, now_ns)
        return True

    def has_room(self, kind: Kind, schedule: Schedule) -> bool:
        """Whether the schedule limits allow another operator of this kind."""
        limit = {
            Kind.LEADER: schedule.leader_schedule_limit,
            Kind.REGION: schedule.region_schedule_limit,
            Kind.REPLICA: schedule.replica_schedule_limit,
        }.get(kind)
        return limit is None or self.count(kind) < limit

    def count(self, kind: Kind) -> int:
        """Number of running operators of a kind. Operators that repair a Region count only as REPLICA."""
        if kind is Kind.REPLICA:
            return sum(Kind.REPLICA in each.kind for each in self.running.values())
        others = [each for each in self.running.values() if Kind.REPLICA not in each.kind]
        if kind is Kind.LEADER:
            return sum(each.kind in (Kind.LEADER, Kind.LEADER | Kind.ADMIN) for each in others)
        return sum(kind in each.kind for each in others)

    # ---- executing ----

    def heartbeat(self, info: RegionInfo, now_ns: int) -> None:
        """Handle the heartbeat of a Region."""
        operator = self.running.get(info.region.id)
        if operator is None:
            return
        if not operator.advance(info, now_ns):
            self._end(operator, Status.SUCCESS, now_ns)
            return
        step = operator.step
        assert step is not None
        changed = info.region.epoch.conf_ver - operator.origin.conf_ver
        if changed > operator.conf_ver_changed(info):
            self._end(operator, Status.CANCEL, now_ns, "the peers of the region were changed by something else")
            return
        problem = "" if step.applied(info) else step.problem(info)
        if problem:
            self._end(operator, Status.CANCEL, now_ns, problem)
            return
        if step.applied(info):
            return  # nothing to send: the new replica is still receiving its data
        self._sent_ns[info.region.id] = now_ns
        self._send(info, step)

    def tick(self, lookup: Callable[[int], RegionInfo | None], now_ns: int) -> None:
        """End operators that time out, and repeat commands that were sent a while ago."""
        for operator in list(self.running.values()):
            info = lookup(operator.region_id)
            if info is None:
                self._end(operator, Status.CANCEL, now_ns, "the region no longer exists")
            elif now_ns - operator.step_started_ns > operator.step_timeout_s() * NS_PER_SECOND:
                self._end(operator, Status.TIMEOUT, now_ns, "timeout")
            elif now_ns - self._sent_ns.get(operator.region_id, 0) > RESEND_NS:
                self._resend(info, now_ns)

    def resend_to_store(
        self, store_id: int, lookup: Callable[[int], RegionInfo | None], now_ns: int, *, except_region: int = 0
    ) -> None:
        """Repeat the commands for a store that has reconnected, because they may be lost. ``besides`` is the Region
        whose heartbeat was just handled."""
        for region_id in list(self.running):
            info = lookup(region_id)
            if info is None or info.leader is None or region_id == except_region:
                continue
            if info.leader.store_id == store_id:
                self._resend(info, now_ns)

    def cancel(self, region_id: int, now_ns: int) -> bool:
        """End a Region's operator without undoing its steps. Returns whether there was one."""
        operator = self.running.get(region_id)
        if operator is not None:
            self._end(operator, Status.CANCEL, now_ns, "by request")
        return operator is not None

    def _resend(self, info: RegionInfo, now_ns: int) -> None:
        self._sent_ns[info.region.id] = now_ns
        self.heartbeat(info, now_ns)

    def _end(self, operator: Operator, status: Status, now_ns: int, reason: str = "") -> None:
        del self.running[operator.region_id]
        self._sent_ns.pop(operator.region_id, None)
        operator.status = status
        operator.finished_ns = now_ns
        self.records.append(operator)
        if reason:
            log.info("region %d: operator %s ended: %s", operator.region_id, operator.desc, reason)
        self.last_by_region[operator.region_id] = operator
        if len(self.last_by_region) > MAX_ENDED:
            del self.last_by_region[next(iter(self.last_by_region))]
        self.events[operator.desc, status.value] += 1

    # ---- influence on the stores ----

    def influence(self) -> tuple[Counter[int], Counter[int]]:
        """How the remaining steps will change each store: MiB of replicas, and number of leaders."""
        sizes: Counter[int] = Counter()
        leaders: Counter[int] = Counter()
        for operator in self.running.values():
            for step in operator.steps[operator.current :]:
                if isinstance(step, AddLearner):
                    sizes[step.store_id] += operator.size_mib
                elif isinstance(step, RemovePeer):
                    sizes[step.store_id] -= operator.size_mib
                elif isinstance(step, TransferLeader):
                    leaders[step.from_store] -= 1
                    leaders[step.to_store] += 1
        return sizes, leaders
