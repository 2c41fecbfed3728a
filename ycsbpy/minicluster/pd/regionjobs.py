"""Requests to split or scatter Regions, from gRPC or HTTP.

A split returns when the stores have reported the new Regions, at the latest after a minute. Failed parts are retried as
often as the caller allows, with a pause that doubles each time. A scatter returns when its operators are started.
"""

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.minicluster.placement.filters import is_replicated
from ycsbpy.minicluster.placement.operators import ImpossibleError, Kind, Operator, Priority, Status, split
from ycsbpy.minicluster.placement.scatter import SCATTER, Groups, scatter

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.minicluster.pd.coordinator import Coordinator
    from ycsbpy.minicluster.placement.view import RegionInfo

MAX_RETRIES = 30
POLL_NS = NS_PER_SECOND // 10
SPLIT_TIMEOUT_NS = 60 * NS_PER_SECOND


class JobError(Exception):
    """The request cannot be executed. The message is PD's."""


@dataclass(frozen=True, slots=True)
class SplitResult:
    """``percentage`` is the share of the keys at which a new Region starts; ``region_ids`` are these Regions."""

    percentage: int
    region_ids: list[int]


@dataclass(slots=True)
class ScatterResult:
    """Number of scattered Regions, and the errors of the others by Region id."""

    done: int = 0
    failed: dict[int, str] = field(default_factory=dict)

    @property
    def percentage(self) -> int:
        """The share of the Regions that were scattered."""
        return 100 - 100 * len(self.failed) // max(1, self.done + len(self.failed))


class RegionJobs:
    """Executes the requests of one PD."""

    def __init__(self, coordinator: Coordinator) -> None:
        self._coordinator = coordinator
        self._state = coordinator.state
        self._clock = coordinator.state.clock
        self._groups = Groups()

    # ---- single operators ----

    def start(self, operator: Operator) -> bool:
        """Start an operator that a user requested. It replaces one that PD started by itself."""
        operator.kind |= Kind.ADMIN
        operator.priority = Priority.HIGH
        return self._add(operator)

    def find_operator(self, region_id: int) -> Operator | None:
        """A Region's operator: the running one, or the last one that ended."""
        operators = self._coordinator.operators
        return operators.running.get(region_id) or operators.last_by_region.get(region_id)

    def _add(self, operator: Operator) -> bool:
        info = self._state.regions.get(operator.region_id)
        return info is not None and self._coordinator.operators.add(operator, info, self._clock.wall_ns())

    async def _pause(self, attempt: int) -> None:
        await self._clock.sleep_until_ns(self._clock.now_ns() + min(POLL_NS << attempt, 60 * NS_PER_SECOND))

    # ---- splits ----

    async def split(self, keys: Sequence[bytes], retry_limit: int = 0) -> SplitResult:
        """Split Regions so that new ones start at ``keys``. Keys at which a Region already starts are not counted."""
        remaining = list(dict.fromkeys(keys))
        requested = len(remaining)
        created: dict[bytes, int] = {}
        attempts = min(max(retry_limit, 0), MAX_RETRIES) + 1
        for attempt in range(attempts if requested else 0):
            created |= await self._split_once(remaining)
            remaining = [key for key in remaining if key not in created]
            if not remaining or attempt == attempts - 1:
                break
            await self._pause(attempt)
        return SplitResult(100 - 100 * len(remaining) // requested if requested else 0, list(created.values()))

    async def _split_once(self, keys: Iterable[bytes]) -> dict[bytes, int]:
        """Split once and wait for the new Regions. Returns key → id of the Region that starts there."""
        started: list[tuple[Operator, list[bytes]]] = []
        for info, keys_of_region in self._by_region(keys):
            operator = split(info, "region-splitter", "USEKEY", keys_of_region)
            if self._add(operator):
                started.append((operator, keys_of_region))
        deadline = self._clock.now_ns() + SPLIT_TIMEOUT_NS
        while True:
            requested = [key for _, keys_of_region in started for key in keys_of_region]
            created = {key: region_id for key in requested if (region_id := self._region_starting_at(key))}
            # A finished operator's Regions may not be reported yet. A failed operator creates no more Regions.
            waiting = any(
                operator.status in (Status.RUNNING, Status.SUCCESS) and not created.keys() >= set(keys_of_region)
                for operator, keys_of_region in started
            )
            if not waiting or self._clock.now_ns() >= deadline:
                return created
            await self._clock.sleep_until_ns(self._clock.now_ns() + POLL_NS)

    def _by_region(self, keys: Iterable[bytes]) -> list[tuple[RegionInfo, list[bytes]]]:
        """The keys grouped by the Region that can be split there."""
        cluster = self._coordinator.view()
        groups: dict[int, tuple[RegionInfo, list[bytes]]] = {}
        for key in keys:
            info = self._state.regions.find(key)
            if info is None or info.leader is None or info.region.start == key or not is_replicated(info, cluster):
                continue
            groups.setdefault(info.region.id, (info, []))[1].append(key)
        return list(groups.values())

    def _region_starting_at(self, key: bytes) -> int:
        """The id of the Region that starts at ``key``, or 0."""
        info = self._state.regions.find(key)
        return info.region.id if info is not None and info.region.start == key else 0

    # ---- scatter ----

    async def scatter(self, region_ids: Sequence[int], group: str = "", retry_limit: int = 0) -> ScatterResult:
        """Scatter Regions over the stores. Raises ``JobError`` if none of them exists."""
        existing = [
            region_id for region_id in dict.fromkeys(region_ids) if self._state.regions.get(region_id) is not None
        ]
        if not existing:
            raise JobError(
                f"[PD:region:ErrRegionNotFound]region {region_ids[0]} not found"
                if len(region_ids) == 1
                else "[PD:scatter:ErrEmptyRegion]empty region"
            )
        result = ScatterResult(
            failed={each: f"failed to find region {each}" for each in region_ids if each not in set(existing)}
        )
        remaining = existing
        attempts = min(max(retry_limit, 0), MAX_RETRIES) + 1
        for attempt in range(attempts):
            remaining = [region_id for region_id in remaining if not self._scatter_into(result, region_id, group)]
            if not remaining or attempt == attempts - 1:
                break
            await self._pause(attempt)
        return result

    def _scatter_into(self, result: ScatterResult, region_id: int, group: str) -> bool:
        try:
            self.scatter_one(region_id, group)
        except (ImpossibleError, JobError) as error:
            result.failed[region_id] = str(error)
            return False
        result.failed.pop(region_id, None)
        result.done += 1
        return True

    def scatter_one(self, region_id: int, group: str = "") -> None:
        """Scatter one Region of a group. Raises ``ImpossibleError``, or ``JobError`` if its operator cannot start."""
        info = self._state.regions.get(region_id)
        if info is None:
            raise ImpossibleError(f"failed to find region {region_id}")
        running = self._coordinator.operators.running.get(region_id)
        if running is not None and running.priority >= Priority.HIGH:
            if (running.desc, running.group) == (SCATTER, group):
                return
            raise ImpossibleError(f"the operator of region {region_id} already exist")
        operator = scatter(self._coordinator.view(), info, self._groups.spread_of(group, self._clock.wall_ns()))
        if operator is None:
            return
        operator.group = group
        if not self._add(operator):
            raise JobError("operator canceled because cannot add an operator to the execute queue")
