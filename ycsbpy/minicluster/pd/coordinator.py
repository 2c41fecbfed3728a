"""Runs PD's scheduling: checks the Regions, balances the stores, and sends the steps of operators.

The decisions are made in ``ycsbpy.minicluster.placement``. This module calls them: for each heartbeat, in a periodic
patrol over all Regions, and in the schedulers. It also marks removed stores as tombstones when they are empty. The cost
of a patrol grows with the number of Regions, so if nothing has changed, it runs only once per second.
"""

import asyncio
import logging
import random
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.minicluster.model import StoreState
from ycsbpy.minicluster.pd.commands import command
from ycsbpy.minicluster.pd.removals import Removals
from ycsbpy.minicluster.placement.balance import BALANCE_LEADER, BALANCE_REGION, balance_leader, balance_region
from ycsbpy.minicluster.placement.checkers import check_region
from ycsbpy.minicluster.placement.controller import OperatorController
from ycsbpy.minicluster.placement.limits import StoreLimits
from ycsbpy.minicluster.placement.operators import Kind
from ycsbpy.minicluster.placement.settings import PLAYGROUND, Schedule
from ycsbpy.minicluster.placement.view import Cluster, StoreView

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.minicluster.pd.state import ClusterState, StoreLoad
    from ycsbpy.minicluster.pd.streams import HeartbeatStreams
    from ycsbpy.minicluster.placement.operators import Operator
    from ycsbpy.minicluster.placement.steps import Step
    from ycsbpy.minicluster.placement.view import RegionInfo

log = logging.getLogger(__name__)

IDLE_INTERVAL_NS = NS_PER_SECOND
MIN_REPORTED_SHARE = 0.9
MAX_WAIT_NS = 300 * NS_PER_SECOND
BACKOFF_FACTOR = 1.3


class Coordinator:
    """The scheduling of one PD. ``rng`` selects among equal candidates."""

    def __init__(
        self,
        state: ClusterState,
        streams: HeartbeatStreams,
        *,
        schedule: Schedule = PLAYGROUND,
        rng: random.Random | None = None,
    ) -> None:
        self.state = state
        self.schedule = replace(schedule, max_replicas=state.max_replicas)
        self.limits = StoreLimits(schedule.add_peer_limit, schedule.remove_peer_limit)
        self.operators = OperatorController(self._send, self.limits)
        self.paused_until_ns: dict[str, int] = {}
        self.removals = Removals()
        self._streams = streams
        self._rng = rng if rng is not None else random.Random()  # noqa: S311
        self._started_ns = state.clock.now_ns()
        self._to_report = {info.region.id for info in state.regions}
        self._unreported = set(self._to_report)
        self._changed = True
        self._round_ns = 0

    # ---- events ----

    def region_reported(self, info: RegionInfo, before: RegionInfo | None) -> None:
        """A Region's heartbeat was accepted."""
        self._unreported.discard(info.region.id)
        if before is None or before != info:
            self._changed = True
        self.operators.heartbeat(info, self.state.clock.wall_ns())

    def store_reconnected(self, store_id: int, region_id: int) -> None:
        """A store has opened a new heartbeat stream. This Region's heartbeat was the first on it."""
        now_ns = self.state.clock.wall_ns()
        self.operators.resend_to_store(store_id, self.state.regions.get, now_ns, except_region=region_id)

    def mark_changed(self) -> None:
        """A store or a setting has changed, so the next patrol must check all Regions."""
        self._changed = True

    def reconfigure(self, schedule: Schedule) -> None:
        """Use new settings."""
        if schedule.add_peer_limit != self.schedule.add_peer_limit:
            self.limits.set(schedule.add_peer_limit, "add-peer")
        if schedule.remove_peer_limit != self.schedule.remove_peer_limit:
            self.limits.set(schedule.remove_peer_limit, "remove-peer")
        self.schedule = schedule
        self.state.max_replicas = schedule.max_replicas
        self._changed = True

    # ---- patrol and schedulers ----

    async def run(self) -> None:
        """Run the patrol and the schedulers until cancelled."""
        await asyncio.gather(self._run_patrol(), self._run_schedulers())

    async def _run_patrol(self) -> None:
        while True:
            self._run_round(self.patrol)
            await asyncio.sleep(max(self.schedule.patrol_region_interval, 0.02))

    async def _run_schedulers(self) -> None:
        interval = self.schedule.scheduler_interval_min
        while True:
            busy = self._run_round(self.balance)
            shortest, longest = self.schedule.scheduler_interval_min, self.schedule.scheduler_interval_max
            interval = shortest if busy else min(interval * BACKOFF_FACTOR, longest)
            await asyncio.sleep(max(interval, 0.02))

    def _run_round(self, action: Callable[[], int]) -> bool:
        try:
            return action() > 0
        except Exception:  # continue with the next round
            log.exception("a round of scheduling failed")
            return False

    def ready(self) -> bool:
        """Whether enough Regions have sent a heartbeat since the start. Always true for a new cluster."""
        if not self.state.bootstrapped or self.schedule.halt_scheduling:
            return False
        reported = len(self._to_report) - len(self._unreported)
        if reported >= MIN_REPORTED_SHARE * len(self._to_report):
            return True
        return self.state.clock.now_ns() - self._started_ns > MAX_WAIT_NS

    def patrol(self) -> int:
        """Check all Regions once. Returns the number of started operators."""
        now_ns = self.state.clock.wall_ns()
        self.operators.tick(self.state.regions.get, now_ns)
        if not self.ready():
            return 0
        if not self._changed and 0 <= now_ns - self._round_ns < IDLE_INTERVAL_NS:  # the clock may be set back
            return 0
        self._changed = False
        self._round_ns = now_ns
        self._retire_empty_stores()
        started = 0
        cluster = self.view()
        for info in list(self.state.regions):
            if info.region.id in self.operators.running:
                continue
            operator = check_region(cluster, info)
            if operator is None:
                continue
            if not self.operators.has_room(Kind.REPLICA, self.schedule):
                break
            if self.operators.add(operator, info, now_ns):
                started += 1
                cluster = self.view()
        self._changed |= started > 0
        return started

    def balance(self) -> int:
        """Run each scheduler once. Returns the number of started operators."""
        if not self.ready():
            return 0
        started = 0
        for _ in range(self.schedule.balance_leader_batch):
            if not self._is_active(BALANCE_LEADER) or not self.operators.has_room(Kind.LEADER, self.schedule):
                break
            if not self._start(balance_leader(self.view(), self._rng)):
                break
            started += 1
        if self._is_active(BALANCE_REGION) and self.operators.has_room(Kind.REGION, self.schedule):
            started += self._start(balance_region(self.view(), self._rng))
        return started

    def _is_active(self, scheduler: str) -> bool:
        paused = self.paused_until_ns.get(scheduler, 0) > self.state.clock.wall_ns()
        return not paused and scheduler not in self.schedule.removed_schedulers

    def _start(self, operator: Operator | None) -> bool:
        if operator is None:
            return False
        info = self.state.regions.get(operator.region_id)
        return info is not None and self.operators.add(operator, info, self.state.clock.wall_ns())

    def _retire_empty_stores(self) -> None:
        """Mark stores as tombstones that are being removed and are empty."""
        leaving = [info.meta.id for info in self.state.stores.values() if info.meta.state is StoreState.OFFLINE]
        loads = self.state.loads() if leaving else {}
        for store_id in leaving:
            if not loads[store_id].regions:
                self.state.mark_tombstone(store_id)
                log.info("store %d is empty and was removed", store_id)
        remaining = {store_id: loads[store_id].region_size for store_id in leaving if loads[store_id].regions}
        self.removals.note(remaining, self.state.clock.wall_ns())

    # ---- view and commands ----

    def view(self, loads: Mapping[int, StoreLoad] | None = None) -> Cluster:
        """The current view of the cluster. ``loads`` avoids counting again if the caller just did that."""
        now_ns = self.state.clock.wall_ns()
        loads = self.state.loads() if loads is None else loads
        sizes, leaders = self.operators.influence()
        down_ns = int(self.schedule.max_store_down_time * NS_PER_SECOND)
        stores = {}
        for store_id, info in self.state.stores.items():
            load, stats = loads[store_id], info.stats
            stores[store_id] = StoreView(
                store_id,
                info.state_name(now_ns, down_ns),
                load.regions,
                load.leaders,
                load.region_size,
                load.pending,
                (stats.sending_snap_count + stats.receiving_snap_count) if stats else 0,
                stats.capacity if stats else 0,
                stats.available if stats else 0,
                stats.is_busy if stats else False,
                self.limits.available(store_id, "add-peer", now_ns),
                self.limits.available(store_id, "remove-peer", now_ns),
                sizes[store_id],
                leaders[store_id],
                info.region_weight,
                info.leader_weight,
                dict(info.meta.labels),
            )
        return Cluster(
            stores,
            list(self.state.regions),
            self.state.alloc_ids,
            self.schedule,
            frozenset(self.operators.running),
        )

    def _send(self, info: RegionInfo, step: Step) -> None:
        if info.leader is not None:
            self._streams.send(info.leader.store_id, command(self.state.cluster_id, info, step))
