"""Follows changes of a TiKV cluster through PD, and decides when each has settled.

No request lists Regions, so the cost does not grow with the cluster. Moves are read from PD's records of finished
operators, because the list of running ones is mostly empty while the store limit admits one move at a time. Replicas
and leaders are counted from the stores' totals, which survive a change of PD's leader.
"""

from __future__ import annotations

import re
import threading
import time
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import ClusterError
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.progress import NullObserver, PhaseProgress
from ycsbpy.measure.server_info import RegionCounts
from ycsbpy.observe.downsampled import DownsampledList
from ycsbpy.observe.health import LATE_HEARTBEAT_S, MAX_EMPTY_REGION_SIZE_MIB
from ycsbpy.observe.snapshot import stores_of, wanted_voters
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ycsbpy.measure.summary import Summary
    from ycsbpy.observe.pd_http import PdHttp
    from ycsbpy.observe.snapshot import StoreFacts
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

__all__ = ["ClusterChange", "SettlingWatcher"]

QUIET_S = 60.0
"""How long PD must move nothing. It is also the time that PD gets to notice a command's effect."""
_POLL_INTERVAL_S = 1.0
_REPLICA_CHECK_S = 10.0
"""The pause before PD is asked to check all Regions' replicas, and between such checks."""
_MAX_SAMPLES = 600
_UNRELATED_OPERATOR = re.compile(r"\S*(hot|merge|split)")
_REPLICA_STEP = re.compile(r"(add) (?:learner )?peer \d+ on store (\d+)|(remove) peer on store (\d+)")
_SMALL_REGION_MIB, _SMALL_REGION_COST = 20, 0.2
_MIN_SHARE_OF_STORE_LIMIT = 0.7


@dataclass(slots=True)
class ClusterChange:
    """What PD has shown of one operation so far. Times are seconds since 1970.

    - ``active_s``: the last move or unhealthy state; 0 if PD has seen no change.
    - ``quiet_from_s``: the start of the wait for further moves.
    - ``obstacle``: what keeps the cluster from being settled, apart from that wait.
    - ``has_all_replicas``: whether each Region has its replicas, as far as there are stores for them.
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
    has_too_few_stores: bool = False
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
        if self.has_too_few_stores:
            note = "Regions lack replicas, because the cluster has too few stores"
            impact = replace(impact, notes=(*impact.notes, note))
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


class SettlingWatcher(NullObserver):
    """Polls PD, and keeps a ``ClusterChange`` for each operation up to date.

    With ``finds_changes``, a change begins whenever a store joins or leaves. Otherwise, call ``begin_change``.
    """

    def __init__(self, pd: PdHttp, *, finds_changes: bool, now_s: Callable[[], float] = time.time) -> None:
        self.stores: dict[int, StoreFacts] = {}
        self._has_lost_store = False
        """Whether the clients cannot reach a store. PD is slower to tell such a failure from an earlier change."""
        self._pd, self._finds_changes, self._now_s = pd, finds_changes, now_s
        self._changes: list[ClusterChange] = []
        self._current: ClusterChange | None = None
        self._samples = DownsampledList[RegionCounts](_MAX_SAMPLES)
        self._start_times: dict[int, object] = {}
        self._records: set[str] = set()
        self._records_from_s = 0
        self._had_schedulers = False

    async def watch_phase(self, run_phase: PhaseRunner, request: RunPhaseArguments) -> Summary:
        """Run a phase while a thread polls PD. The thread is not joined, because PD may be unresponsive."""
        ended = threading.Event()

        def poll_until_ended() -> None:
            while not ended.is_set():
                self.poll()
                ended.wait(_POLL_INTERVAL_S)

        threading.Thread(target=poll_until_ended, name="settling", daemon=True).start()
        try:
            summary = await run_phase(request.with_observer(self))
        finally:
            ended.set()
        origin_s = summary.started_wall_ns / NS_PER_SECOND
        if not any(change.active_s > origin_s for change in self._changes):
            return summary
        counts = (replace(one, second=max(0.0, round(one.second - origin_s, 1))) for one in tuple(self._samples))
        impacts = tuple(self.found_impacts(origin_s)) if self._finds_changes else summary.impacts
        return replace(summary, impacts=impacts, region_counts=tuple(counts))

    def progress(self, progress: PhaseProgress) -> None:
        self._has_lost_store = bool(progress.lost_stores)

    def begin_change(self) -> ClusterChange:
        """Follow a new operation, which begins now."""
        now_s = self._now_s()
        self._current = change = ClusterChange(now_s, self.stores, self.stores, now_s)
        self._changes.append(change)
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

    def poll(self) -> None:
        """Read the cluster's state once. While PD cannot be read, the cluster does not count as quiet."""
        try:
            self._poll()
        except (ClusterError, AttributeError, KeyError, TypeError, ValueError) as error:
            if (change := self._current) is not None:
                change.quiet_from_s = self._now_s()
                change.obstacle = str(error) if isinstance(error, ClusterError) else "PD sent an unexpected response"

    def _poll(self) -> None:
        response = self._pd.get("/stores")
        stores = {one.id: one for one in stores_of(response, self._pd.date) if one.state != "Tombstone"}
        entries = {int(one["store"]["id"]): {**one["store"], **one.get("status", {})} for one in response["stores"]}
        start_times = {store: entries[store].get("start_timestamp") for store in stores}
        has_other_members = bool(self.stores) and _members(stores) != _members(self.stores)
        has_restart = any(self._start_times.get(store, at) != at for store, at in start_times.items())
        if self._finds_changes:
            is_next = has_other_members or has_restart or self._has_lost_store
            if (change := self._current) and (
                change.is_reversed_by(stores) or (change.is_at_rest and (is_next or not change.awaited()))
            ):
                self._current, self._records_from_s = None, 0
            if has_other_members and self._current is None:
                self.begin_change()
        if [(one.regions, one.leaders) for one in stores.values()] != [
            (one.regions, one.leaders) for one in self.stores.values()
        ]:
            replicas = {one.id: one.regions for one in stores.values()}
            self._samples.add(RegionCounts(self._now_s(), replicas, {one.id: one.leaders for one in stores.values()}))
        self.stores, self._start_times = stores, start_times
        if (change := self._current) is not None:
            if has_other_members or has_restart:
                self._mark_active(change)
            self._follow(change, entries)

    def _mark_active(self, change: ClusterChange) -> None:
        change.has_all_replicas = change.has_too_few_stores = False
        change.active_s = change.quiet_from_s = self._now_s()

    def _follow(self, change: ClusterChange, entries: dict[int, dict[str, Any]]) -> None:
        schedulers, stores = self._pd.get("/schedulers") or [], self.stores
        if self._had_schedulers and not schedulers:
            raise ClusterError("PD's new leader has not begun to schedule")
        self._had_schedulers, change.after = bool(schedulers), stores
        has_moved, now_s = self._count_moves(change), self._now_s()
        faults = [
            f"store {one.id} is {'silent' if one.up else one.state}"
            for one in stores.values()
            if one.regions and one.state != "Offline" and (not one.up or (one.heartbeat_age_s or 0) > LATE_HEARTBEAT_S)
        ]
        faults += [f"a store's leaders are evicted ({name})" for name in schedulers if self._is_evicting(name)]
        # Under load, some replica always lags for a moment. So this counts only right after a change.
        lagging = sum(entry.get("pending_peer_count", 0) for entry in entries.values())
        if lagging and change.active_s and change.active_s >= change.polled_s:
            faults.append(f"{format_count(lagging, 'replica')} catching up")
        if has_moved or faults:
            self._mark_active(change)
        has_node_states = any("node_state" in entry for entry in entries.values())  # PD omits 0, which is Preparing
        obstacles = [
            f"store {one.id} is {'leaving' if one.state == 'Offline' else 'joining'}, "
            f"with {format_count(one.regions, 'replica')}"
            for one in stores.values()
            if one.state == "Offline" or (has_node_states and not entries[one.id].get("node_state"))
        ] + faults
        if not obstacles and not change.has_all_replicas:
            if now_s - max(change.quiet_from_s, change.replicas_checked_s) >= min(_REPLICA_CHECK_S, QUIET_S):
                is_replicated = self._pd.get("/regions/replicated?startKey=&endKey=") == "REPLICATED"
                change.has_too_few_stores = not is_replicated and self._only_lacks_stores(change)
                change.has_all_replicas = is_replicated or change.has_too_few_stores
                change.replicas_checked_s = now_s
            if not change.has_all_replicas and change.replicas_checked_s > change.quiet_from_s:
                obstacles.append("some Regions lack replicas")
        change.obstacle, change.polled_s = "; ".join(obstacles[:2]), now_s

    def _only_lacks_stores(self, change: ClusterChange) -> bool:
        """Whether PD cannot add replicas, because each store has all Regions. A cluster that shrank does not count."""
        before, after = (
            [store.regions for store in stores.values() if not store.tiflash]
            for stores in (change.before, change.after)
        )
        return len(before) <= len(after) < wanted_voters(self._pd) and len(set(after)) == 1

    def _is_evicting(self, scheduler: str) -> bool:
        """Whether a scheduler keeps leaders off a store. Those for slow and stopping stores are listed even if idle."""
        if scheduler.startswith("evict-leader"):
            return True
        if scheduler.startswith("evict-") and not all(store.leaders for store in self.stores.values()):
            with suppress(ClusterError, AttributeError):  # older versions do not tell
                return bool(self._pd.get(f"/scheduler-config/{scheduler}/list").get("evict-stores"))
        return False

    def _count_moves(self, change: ClusterChange) -> bool:
        """Count the operators that have finished since the last poll. Return whether any has finished or is running."""
        running = [one for one in self._pd.get("/operators") or [] if not _UNRELATED_OPERATOR.match(one)]
        from_s = int(self._pd.date.timestamp() if self._pd.date else self._now_s()) - 2
        try:
            records = set(self._pd.get(f"/operators/records?from={self._records_from_s or from_s}") or [])
        except ClusterError as error:
            if "operator not found" not in str(error):  # PD's way to say that there are none
                raise
            records = set()
        moves = [one for one in records - self._records if " finished" in one and not _UNRELATED_OPERATOR.match(one)]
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


def _store_limit_tokens(operators: list[str]) -> dict[tuple[str, str], float]:
    """Return what these operators have cost of each store's limit. Small Regions cost less, and empty ones nothing."""
    tokens: dict[tuple[str, str], float] = {}
    for operator in operators:
        size_mib = int(size[1]) if (size := re.search(r"size:(\d+)", operator)) else 0
        for step in _REPLICA_STEP.finditer(operator) if size_mib > MAX_EMPTY_REGION_SIZE_MIB else ():
            key = step[2] or step[4], f"{step[1] or step[3]}-peer"
            tokens[key] = tokens.get(key, 0.0) + (1.0 if size_mib > _SMALL_REGION_MIB else _SMALL_REGION_COST)
    return tokens
