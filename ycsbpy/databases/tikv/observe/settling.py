"""Follows changes of a TiKV cluster through PD, and decides when each has settled.

No request lists Regions, so the cost does not grow with the cluster. Moves are read from PD's records of finished
operators, because the list of running ones is mostly empty while the store limit admits one move at a time. Replicas
and leaders are counted from the stores' totals, which survive a change of PD's leader.

What was wrong before a change does not count, and neither does TiFlash.
"""

from __future__ import annotations

import re
import time
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.tikv.observe.downsampled import DownsampledList
from ycsbpy.databases.tikv.observe.health import LATE_HEARTBEAT_S, MAX_EMPTY_REGION_SIZE_MIB
from ycsbpy.databases.tikv.observe.pd_http import PdHttp, parse_stores
from ycsbpy.databases.tikv.observe.snapshot import wanted_voters
from ycsbpy.databases.tikv.observe.store_poller import StoreListing, StorePoller
from ycsbpy.errors import ClusterError
from ycsbpy.measure.facts import with_facts
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.progress import NullObserver, PhaseProgress
from ycsbpy.measure.server_info import RegionCounts
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.observe.pd_http import StoreView
    from ycsbpy.databases.tikv.observe.snapshot import StoreFacts
    from ycsbpy.jobs.job import Job
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

QUIET_S = 60.0
"""How long PD must move nothing. It is also the time that PD gets to notice a command's effect."""
_REPLICA_CHECK_S = 10.0
"""The pause before PD is asked to check all Regions' replicas, and between such checks."""
_MAX_SAMPLES = 600
_UNRELATED_OPERATOR = re.compile(r"\S*(hot|merge|split)")
_REPLICA_STEP = re.compile(r"(add) (?:learner )?peer \d+ on store (\d+)|(remove) peer on store (\d+)")
_SMALL_REGION_MIB, _SMALL_REGION_COST = 20, 0.2
_MIN_SHARE_OF_STORE_LIMIT = 0.7
_EVICTED_STORES_KEYS = (
    "store-id-ranges",
    "evict-stores",
    "evicted-network-slow-stores",
    "evicted-stores",
    "evict-by-trend-stores",
)
"""Where the settings of PD's evicting schedulers list their stores."""


class _Condition(NamedTuple):
    """An abnormal state of a store. ``kind`` is down, leaving, joining, or the name of the scheduler that evicts it."""

    store: int
    kind: str


@dataclass(slots=True)
class ClusterChange:
    """What PD has shown of one operation so far. Times are seconds since 1970.

    - ``active_s``: the last move or unhealthy state; 0 if PD has seen no change.
    - ``quiet_from_s``: the start of the wait for further moves.
    - ``obstacle``: what keeps the cluster from being settled, apart from that wait.
    - ``has_all_replicas``: whether each Region has its replicas, or ``replicas_note`` says why that is not required.
    - ``earlier``: the stores' conditions that have lasted since before the change.
    - ``catching_up``: the stores whose lagging replicas are due to the change.
    - ``ignored``: what is abnormal, but is not waited for.
    - ``tokens``: how much of its store limit each store has used, by store and direction.
    """

    started_s: float
    before: dict[int, StoreFacts]
    after: dict[int, StoreFacts]
    quiet_from_s: float
    active_s: float = 0.0
    polled_s: float = 0.0
    replicas_checked_s: float = 0.0
    has_all_replicas: bool = False
    lacked_replicas_before: bool = False
    replicas_note: str = ""
    earlier: frozenset[_Condition] = frozenset()
    catching_up: frozenset[int] = frozenset()
    ignored: tuple[str, ...] = ()
    obstacle: str = "PD has not responded yet"
    moves: int = 0
    first_move_s: float = 0.0
    tokens: dict[tuple[str, str], float] = field(default_factory=dict)
    store_limit_note: str = ""
    moves_at_store_limit: int = 0

    @property
    def is_at_rest(self) -> bool:
        """Whether nothing is wrong and nothing has moved lately, although the full wait may not be over."""
        return self.has_all_replicas and not self.obstacle

    def is_reversed_by(self, stores: dict[int, StoreFacts]) -> bool:
        """Whether a store now leaves during a scale-out, or joins during a scale-in. That is another operation."""
        first, last, now = map(_members, (self.before, self.after, stores))
        return bool((last - first and last - now) or (first - last and now - last))

    def awaited(self, not_before_s: float = 0.0) -> str:
        """Say what the cluster still lacks; empty once it has settled. The wait begins at ``not_before_s`` or later."""
        quiet_s = max(0.0, self.polled_s - max(self.quiet_from_s, not_before_s))
        if self.is_at_rest and quiet_s >= QUIET_S:
            return ""
        moves = f"{format_count(self.moves, 'move')} so far" if self.active_s else "no change so far"
        return f"{self.obstacle or f'PD has been quiet for {quiet_s:.0f} of {QUIET_S:.0f} s'}; {moves}"

    def add_to(self, impact: Impact) -> Impact:
        """Return ``impact`` with the time at which the cluster settled, and with the stores' counts."""
        if self.replicas_note:
            impact = replace(impact, notes=(*impact.notes, self.replicas_note))
        if self.ignored:
            impact = replace(impact, notes=(*impact.notes, f"not waited for: {'; '.join(self.ignored[:3])}"))
        if not self.active_s:
            return impact
        replicas, leaders = (
            {
                store: (getattr(self.before.get(store), name, 0), getattr(self.after.get(store), name, 0))
                for store in sorted({*self.before, *self.after})
            }
            for name in ("regions", "leaders")
        )
        notes = (*impact.notes, *filter(None, [self.store_limit_note]))
        settled_s = self.active_s - self.started_s if impact.has_ended else None
        return replace(impact, settled_s=settled_s, replicas=replicas, leaders=leaders, notes=notes)


def create_settling_watcher(job: Job, cluster: TikvSettings, poller: StorePoller | None) -> SettlingWatcher | None:
    try:
        pd = PdHttp(cluster.pd, tls=cluster.tls_files)
    except ClusterError:  # the certificates may exist only on the workers' machines
        return None
    return SettlingWatcher(pd, finds_changes=job.during is None, poller=poller)


class SettlingWatcher(NullObserver):
    """Follows PD, and keeps a ``ClusterChange`` for each operation up to date.

    With ``finds_changes``, a change begins whenever a store joins or leaves. Otherwise, call ``begin_change``.
    """

    def __init__(
        self,
        pd: PdHttp,
        *,
        finds_changes: bool,
        poller: StorePoller | None = None,
        now_s: Callable[[], float] = time.time,
    ) -> None:
        self.stores: dict[int, StoreFacts] = {}
        self._poller = poller or StorePoller(pd)
        self._tiflash_stores: set[int] = set()
        self._conditions: dict[_Condition, str] = {}
        self._evicted: dict[str, list[int]] = {}
        self._lacks_replicas = False
        self._baseline_due_s = 0.0
        self._has_lost_store = False
        """Whether the clients cannot reach a store. PD is slower to tell such a failure from an earlier change."""
        self._pd, self._finds_changes, self._now_s = pd, finds_changes, now_s
        self._changes: list[ClusterChange] = []
        self._current: ClusterChange | None = None
        self._samples = DownsampledList[RegionCounts](_MAX_SAMPLES)
        self._start_times: dict[int, int] = {}
        self._records: set[str] = set()
        self._records_from_s = 0
        self._had_schedulers = False

    async def watch_phase(self, run_phase: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run a phase while PD is polled, and add what has changed to its summary."""
        with self._poller.subscribe(self.update):
            summary = await run_phase(request.with_observer(self))
        origin_s = summary.started_wall_ns / NS_PER_SECOND
        if not any(change.active_s > origin_s for change in self._changes):
            return summary
        counts = (replace(one, second=max(0.0, round(one.second - origin_s, 1))) for one in tuple(self._samples))
        if self._finds_changes:
            summary = with_facts(summary, store_changes=tuple(self.found_impacts(origin_s)))
        return replace(summary, region_counts=tuple(counts))

    def progress(self, progress: PhaseProgress) -> None:
        self._has_lost_store = bool(progress.lost_stores)

    def begin_change(self) -> ClusterChange:
        """Follow a new operation, which begins now."""
        now_s = self._now_s()
        change = ClusterChange(now_s, self.stores, self.stores, now_s, lacked_replicas_before=self._lacks_replicas)
        change.earlier = frozenset(self._conditions | self._evictions())
        self._changes.append(change)
        self._current = change
        return change

    def found_impacts(self, since_s: float) -> Iterator[Impact]:
        """Yield an ``Impact``, still without periods, for each time that stores joined or left."""
        for change in [one for one in self._changes if one.active_s > since_s]:
            old, new = (_members(stores) for stores in (change.before, change.after))
            title = ", ".join(
                f"store{'s' * (len(ids) > 1)} {', '.join(map(str, sorted(ids)))} {verb}"
                for verb, ids in (("joined", new - old), ("left", old - new))
                if ids
            )
            notes = (f"the cluster was not watched until it had settled: {change.awaited()}",) * bool(change.awaited())
            start_ns = round(change.started_s * NS_PER_SECOND)
            yield change.add_to(
                Impact("stores", title or "stores changed", start_ns, has_ended=change.is_at_rest, notes=notes)
            )

    def update(self, listing: StoreListing) -> None:
        """Read the rest of the cluster's state. While PD cannot be read, the cluster does not count as quiet."""
        problem = listing.problem
        try:
            if not problem:
                self._update(listing)
        except ClusterError as error:
            problem = str(error)
        except AttributeError, KeyError, TypeError, ValueError:
            problem = "PD sent an unexpected response"
        if problem and (change := self._current) is not None:
            change.quiet_from_s = self._now_s()
            change.obstacle = problem

    def _update(self, listing: StoreListing) -> None:
        self._tiflash_stores.update(one.id for one in listing.stores if one.tiflash)
        stores = {one.id: one for one in listing.stores if one.state != "Tombstone" and not one.tiflash}
        entries = {one.id: one for one in parse_stores(listing.response)}
        start_times = {store: entries[store].started_at for store in stores}
        has_other_members = bool(self.stores) and _members(stores) != _members(self.stores)
        restarted = {store for store, at in start_times.items() if self._start_times.get(store, at) != at}
        if self._finds_changes:
            is_next = has_other_members or restarted or self._has_lost_store
            if (change := self._current) and (
                change.is_reversed_by(stores) or (change.is_at_rest and (is_next or not change.awaited()))
            ):
                self._current, self._records_from_s = None, 0
            if has_other_members and self._current is None:
                self._read_evictions()
                self.begin_change()
        if [(one.regions, one.leaders) for one in stores.values()] != [
            (one.regions, one.leaders) for one in self.stores.values()
        ]:
            replicas = {one.id: one.regions for one in stores.values()}
            self._samples.add(RegionCounts(self._now_s(), replicas, {one.id: one.leaders for one in stores.values()}))
        self.stores, self._start_times = stores, start_times
        self._conditions = _conditions_of(stores, entries)
        change = self._current
        if change is not None and (has_other_members or restarted):
            change.catching_up |= restarted
            self._mark_active(change)
        if change is not None or not self._finds_changes:
            self._read_evictions()
        if change is not None:
            self._follow(change)
        is_before_commands = not self._finds_changes and (change is None or not change.before)
        if is_before_commands and self._now_s() >= self._baseline_due_s:
            self._baseline_due_s = self._now_s() + QUIET_S
            self._read_replication()

    def _mark_active(self, change: ClusterChange) -> None:
        change.has_all_replicas = False
        change.replicas_note = ""
        change.active_s = change.quiet_from_s = self._now_s()

    def _follow(self, change: ClusterChange) -> None:
        change.after = self.stores
        has_moved, now_s = self._count_moves(change), self._now_s()
        conditions = self._conditions | self._evictions()
        ended = change.earlier - conditions.keys()
        change.earlier -= ended
        faults, obstacles, ignored = [], [], []
        for condition, text in conditions.items():
            if condition in change.earlier:
                ignored.append(f"{text}, as before")
            elif condition.kind == "joining" and now_s - change.quiet_from_s >= QUIET_S and not has_moved:
                ignored.append(f"{text}, but PD is idle")  # a small store may never get the share that PD expects
            elif condition.kind in ("joining", "leaving"):
                obstacles.append(text)
            elif condition.kind != "down" or self._is_needed(change, condition.store):
                faults.append(text)
        returned = {one.store for one in ended if one.kind == "down"}
        change.catching_up |= returned
        if has_moved:
            change.catching_up |= self.stores.keys() - change.before.keys()
        if lagging := self._count_lagging_replicas(change):
            faults.append(f"{format_count(lagging, 'replica')} catching up")
        if has_moved or faults or returned:
            self._mark_active(change)
        obstacles += faults
        if not obstacles and not change.has_all_replicas:
            if now_s - max(change.quiet_from_s, change.replicas_checked_s) >= min(_REPLICA_CHECK_S, QUIET_S):
                self._read_replication()
                change.replicas_note = self._excuse_for_lacking_replicas(change) if self._lacks_replicas else ""
                change.has_all_replicas = not self._lacks_replicas or bool(change.replicas_note)
                change.replicas_checked_s = now_s
            if not change.has_all_replicas and change.replicas_checked_s > change.quiet_from_s:
                obstacles.append("some Regions lack replicas")
        change.ignored = tuple(ignored)
        change.obstacle, change.polled_s = "; ".join(obstacles[:2]), now_s

    def _is_needed(self, change: ClusterChange, store: int) -> bool:
        """Whether a store has replicas, or has joined to receive some."""
        return bool(self.stores[store].regions) or store not in change.before

    def _count_lagging_replicas(self, change: ClusterChange) -> int:
        """Count the lagging replicas of the stores that have yet to catch up after a start or a failure.

        Under load some replica always lags, so a store that has caught up once no longer counts.
        """
        down = {one.store for one in self._conditions.keys() - change.earlier if one.kind == "down"}
        lagging = {}
        for store in (change.catching_up & self.stores.keys()) - down:
            before = change.before.get(store)
            usual = before._pending_replicas if before and not _is_down(before) else 0  # noqa: SLF001
            if (count := self.stores[store]._pending_replicas - usual) > 0:  # noqa: SLF001
                lagging[store] = count
        change.catching_up = frozenset(down | lagging.keys())
        return sum(lagging.values())

    def _read_replication(self) -> None:
        self._lacks_replicas = self._pd.get("/regions/replicated?startKey=&endKey=") != "REPLICATED"

    def _excuse_for_lacking_replicas(self, change: ClusterChange) -> str:
        """Say why the change has settled although PD's placement rules are not met. Empty if it has not."""
        voters = wanted_voters(self._pd)
        if min(len(change.before), len(change.after)) < voters:
            has_all_regions_everywhere = len({store.regions for store in change.after.values()}) == 1
            if len(change.before) <= len(change.after) < voters and has_all_regions_everywhere:
                return "Regions lack replicas, because the cluster has too few stores"
            return ""
        if _count_missing_replicas(change.after, voters) > _count_missing_replicas(change.before, voters):
            return ""
        if change.lacked_replicas_before:
            return "some Regions do not meet PD's placement rules, as before"
        if self._tiflash_stores:  # PD's verdict includes TiFlash's rules
            return "some Regions do not meet PD's placement rules, which may be those for TiFlash"
        return ""

    def _read_evictions(self) -> None:
        """Read which stores each scheduler keeps leaders off. Those for slow and stopping stores exist even if idle."""
        schedulers = self._pd.get("/schedulers") or []
        if self._had_schedulers and not schedulers:
            raise ClusterError("PD's new leader has not begun to schedule")
        self._had_schedulers = bool(schedulers)
        evicted = {}
        for name in schedulers:
            if not name.startswith("evict-"):
                continue
            evicted[name] = self._evicted.get(name, [0] if name.startswith("evict-leader") else [])
            with suppress(ClusterError, AttributeError):  # older versions do not tell
                settings = self._pd.get(f"/scheduler-config/{name}/list")
                evicted[name] = [int(store) for key in _EVICTED_STORES_KEYS for store in settings.get(key) or ()]
        self._evicted = evicted

    def _evictions(self) -> dict[_Condition, str]:
        return {
            _Condition(store, name): f"{f'store {store}' if store else 'a store'} has its leaders evicted ({name})"
            for name, stores in self._evicted.items()
            for store in stores
            if not store or store in self.stores
        }

    def _is_related(self, operator: str) -> bool:
        """Whether an operator may be part of a change of TiKV's stores."""
        stores = {int(store) for store in re.findall(r"store (\d+)", operator)}
        is_for_tiflash = bool(stores) and stores <= self._tiflash_stores
        return not is_for_tiflash and not _UNRELATED_OPERATOR.match(operator)

    def _count_moves(self, change: ClusterChange) -> bool:
        """Count the operators that have finished since the last poll. Return whether any has finished or is running."""
        running = [one for one in self._pd.get("/operators") or [] if self._is_related(one)]
        from_s = int(self._pd.date.timestamp() if self._pd.date else self._now_s()) - 2
        try:
            records = set(self._pd.get(f"/operators/records?from={self._records_from_s or from_s}") or [])
        except ClusterError as error:
            if "operator not found" not in str(error):  # PD's way to say that there are none
                raise
            records = set()
        moves = [one for one in records - self._records if " finished" in one and self._is_related(one)]
        self._records, self._records_from_s = records, from_s
        change.moves += len(moves)
        if tokens := _store_limit_tokens(moves):
            self._check_store_limit(change, tokens)
        return bool(running or moves)

    def _check_store_limit(self, change: ClusterChange, tokens: dict[tuple[str, str], float]) -> None:
        """Note it if a store has received or given replicas about as fast as its limit allows."""
        change.first_move_s = change.first_move_s or self._now_s()
        change.tokens = dict(Counter(change.tokens) + Counter(tokens))
        minutes, schedule = (self._now_s() - change.first_move_s) / 60, self._pd.get("/config/schedule")
        limits = schedule.get("store-limit") or {} if schedule.get("store-limit-version", "v1") == "v1" else {}
        needed = [
            (used / limit, store, direction, limit)
            for (store, direction), used in change.tokens.items()
            if (limit := limits.get(store, {}).get(direction))
        ]
        needed_minutes, store, direction, limit = max(needed, default=(0.0, "", "", 0))
        if needed_minutes >= max(1 / 6, _MIN_SHARE_OF_STORE_LIMIT * minutes):
            change.moves_at_store_limit = change.moves
            change.store_limit_note = (
                f"PD's store limit has set the pace: store {store} has {direction} = {limit:g} per minute; "
                f"raise it with pd-ctl store limit all N {direction}"
            )
        elif change.moves_at_store_limit < _MIN_SHARE_OF_STORE_LIMIT * change.moves:  # more than a few late moves
            change.store_limit_note = ""


def _members(stores: dict[int, StoreFacts]) -> set[int]:
    return {store.id for store in stores.values() if store.state != "Offline"}


def _is_down(store: StoreFacts) -> bool:
    return not store.up or (store.heartbeat_age_s or 0) > LATE_HEARTBEAT_S


def _conditions_of(stores: dict[int, StoreFacts], entries: dict[int, StoreView]) -> dict[_Condition, str]:
    """Describe each store that is leaving, down or joining."""
    has_node_states = any(entry.node_state is not None for entry in entries.values())
    conditions = {}
    for one in stores.values():
        replicas = format_count(one.regions, "replica")
        if one.state == "Offline":
            conditions[_Condition(one.id, "leaving")] = f"store {one.id} is leaving, with {replicas}"
        elif _is_down(one):
            conditions[_Condition(one.id, "down")] = f"store {one.id} is {'silent' if one.up else one.state}"
        elif has_node_states and not entries[one.id].node_state:
            conditions[_Condition(one.id, "joining")] = f"store {one.id} is joining, with {replicas}"
    return conditions


def _count_missing_replicas(stores: dict[int, StoreFacts], voters: int) -> int:
    """Estimate from the stores' totals how many replicas are missing. Each Region has one leader."""
    return max(0, sum(voters * store.leaders - store.regions for store in stores.values()))


def _store_limit_tokens(operators: list[str]) -> dict[tuple[str, str], float]:
    """Return what these operators have cost of each store's limit. Small Regions cost less, and empty ones nothing."""
    tokens: dict[tuple[str, str], float] = {}
    for operator in operators:
        size_mib = int(size[1]) if (size := re.search(r"size:(\d+)", operator)) else 0
        for step in _REPLICA_STEP.finditer(operator) if size_mib > MAX_EMPTY_REGION_SIZE_MIB else ():
            key = step[2] or step[4], f"{step[1] or step[3]}-peer"
            tokens[key] = tokens.get(key, 0.0) + (1.0 if size_mib > _SMALL_REGION_MIB else _SMALL_REGION_COST)
    return tokens
