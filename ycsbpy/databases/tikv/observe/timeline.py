"""Records in memory how a TiKV cluster changes over time.

The thread ``PdSampler`` polls PD for each store's number of Regions and leaders; nothing else here does I/O. Events
such as splits are derived by comparing consecutive samples. To bound memory, a long history is downsampled rather than
truncated.
"""

import threading
import time
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.observe.downsampled import DownsampledList
from ycsbpy.databases.tikv.observe.snapshot import StoreFacts, stores_of
from ycsbpy.errors import ClusterError
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable
    from types import TracebackType
    from typing import Self

    from ycsbpy.databases.tikv.observe.pd_http import PdHttp
    from ycsbpy.databases.tikv.observe.snapshot import Snapshot

MAX_SAMPLES = 1_800
MAX_EVENTS = 200
REBALANCE_DONE_AFTER_IDLE_S = 10.0
"""Balancing counts as finished once PD has moved nothing for this long."""
REGION_SPLIT_EVENT_DEBOUNCE_S = 5.0
"""Splits that follow each other within this time are one event."""

_monotonic_including_suspend = (
    partial(time.clock_gettime, time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic
)
"""A clock that also counts the time in which a laptop sleeps. On Linux, ``time.monotonic`` does not."""


@dataclass(frozen=True, slots=True)
class ClusterStateSample:
    """The state of a cluster ``at_s`` seconds after monitoring began.

    ``operators`` is the number of scheduling tasks that PD is running, such as Region moves.
    """

    at_s: float
    stores: tuple[StoreFacts, ...]
    regions: int
    operators: int

    @classmethod
    def from_snapshot(cls, snapshot: Snapshot, at_s: float = 0.0) -> ClusterStateSample:
        """Reduce a full snapshot of a TiKV cluster to the per-store statistics and totals that the timeline charts
        need."""
        stores = tuple(sorted(snapshot.stores.values(), key=lambda store: store.id))
        return cls(at_s, stores, len(snapshot.regions), len(snapshot.operators))

    def to_json(self) -> dict[str, Any]:
        """Return the sample in the JSON format of reports and the dashboard."""
        return {
            "at_s": round(self.at_s, 3),
            "regions": self.regions,
            "operators": self.operators,
            "stores": [store.to_json() for store in self.stores],
        }


@dataclass(frozen=True, slots=True)
class Event:
    """A change in the cluster. ``kind`` is "split", "merge", "store", "balance", or "step" for a step of the tutorial
    command ``ycsbpy walk``."""

    at_s: float
    kind: str
    text: str


def fetch_region_counts(pd: PdHttp) -> ClusterStateSample:
    """Fetch from PD the number of Regions, in total and per store, and the number of running scheduling operators.

    The Regions are not listed, so this is cheap even on a large cluster. Raises ``ClusterError`` if PD fails.
    """
    stores = stores_of(pd.get("/stores"))
    stats = pd.get("/stats/region?count")
    operators = pd.get("/operators")
    if not isinstance(stats, dict):
        raise ClusterError("PD sent an unexpected response: /stats/region")
    return ClusterStateSample(0.0, stores, int(stats.get("count", 0)), len(operators or []))


class Timeline:
    """The history of a cluster as samples and events. One thread may add to it while others read."""

    def __init__(
        self, now: Callable[[], float] = _monotonic_including_suspend, wall: Callable[[], float] = time.time
    ) -> None:
        self._now = now
        self._began = now()
        self.started_at = wall()
        """The start of the timeline, in Unix seconds."""
        self._samples = DownsampledList[ClusterStateSample](MAX_SAMPLES)
        self._events: list[Event] = []
        self._lock = threading.Lock()
        self._is_balancing = False
        self._joining_store_ids: set[int] = set()
        self._idle_since: float | None = None
        self._last_split_s = float("-inf")
        self._regions_before_splits = 0

    @property
    def samples(self) -> tuple[ClusterStateSample, ...]:
        with self._lock:
            return tuple(self._samples)

    @property
    def events(self) -> tuple[Event, ...]:
        with self._lock:
            return tuple(self._events)

    def now_s(self) -> float:
        """Return the seconds since the timeline began."""
        return self._now() - self._began

    def add(self, sample: ClusterStateSample) -> None:
        """Add a sample that was taken now."""
        sample = replace(sample, at_s=self.now_s())
        with self._lock:
            if self._samples:
                self._record_changes(self._samples[-1], sample)
            self._samples.add(sample)

    def mark(self, kind: str, text: str) -> None:
        """Add a custom event to the timeline, at the current time."""
        with self._lock:
            self._add_event(Event(self.now_s(), kind, text))

    def until(self, at_s: float) -> Timeline:
        """Return a copy of the timeline that ends at ``at_s``."""
        earlier = Timeline()
        earlier.started_at = self.started_at
        earlier._samples.extend(sample for sample in self.samples if sample.at_s <= at_s)
        earlier._events = [event for event in self.events if event.at_s <= at_s]
        return earlier

    def to_json(self) -> dict[str, Any]:
        """Return all samples and events in JSON form."""
        return {
            "started_at": self.started_at,
            "samples": [sample.to_json() for sample in self.samples],
            "events": [{"at_s": round(event.at_s, 3), "kind": event.kind, "text": event.text} for event in self.events],
        }

    # ---- events from differences between samples ----

    def _record_changes(self, before: ClusterStateSample, after: ClusterStateSample) -> None:
        if before.regions and after.regions > before.regions:
            self._add_region_split_event(before.regions, after)
        elif after.regions and after.regions < before.regions:
            self._add_event(Event(after.at_s, "merge", f"{before.regions} Regions merged into {after.regions}"))
        previous = {store.id: store for store in before.stores}
        for store in after.stores:
            old = previous.pop(store.id, None)
            if old is None:
                self._add_event(Event(after.at_s, "store", f"store {store.id} joined ({store.address})"))
                self._joining_store_ids.add(store.id)
            elif store._has_changed_state(old):  # noqa: SLF001  ours
                self._add_event(Event(after.at_s, "store", f"store {store.id} is {store.state}"))
        for gone in previous.values():
            self._add_event(Event(after.at_s, "store", f"store {gone.id} left the cluster"))
        self._record_rebalancing_end(before, after)

    def _add_region_split_event(self, before: int, after: ClusterStateSample) -> None:
        """Add a Region split to the timeline. Splits in quick succession are combined into one event, which shows the
        final number of Regions."""
        last = next((event for event in reversed(self._events) if event.kind == "split"), None)
        if last is not None and after.at_s - self._last_split_s <= REGION_SPLIT_EVENT_DEBOUNCE_S:
            text = _format_split_event(self._regions_before_splits, after.regions)
            self._events[self._events.index(last)] = replace(last, text=text)
        else:
            self._regions_before_splits = before
            self._add_event(Event(after.at_s, "split", _format_split_event(before, after.regions)))
        self._last_split_s = after.at_s

    def _record_rebalancing_end(self, before: ClusterStateSample, after: ClusterStateSample) -> None:
        """Add a timeline event once PD has stopped moving Regions.

        PD counts as busy while it has scheduling operators, or while the stores' replica counts change. The counts
        reveal moves that start and finish between two samples.
        """
        held = [{store.id: store.regions for store in sample.stores} for sample in (before, after)]
        joining = bool(self._joining_store_ids)  # balancing is not done while a new store is joining
        self._joining_store_ids -= {store.id for store in after.stores if store.up} | (held[0].keys() - held[1].keys())
        moved = any(held[0][store] != count for store, count in held[1].items() if store in held[0])
        if after.operators or (before.regions == after.regions and moved):
            self._is_balancing, self._idle_since = True, None
        elif joining:
            self._idle_since = None
        elif self._is_balancing:
            if self._idle_since is None:
                self._idle_since = after.at_s
            elif after.at_s - self._idle_since >= REBALANCE_DONE_AFTER_IDLE_S:
                empty = sum(store._is_unexpectedly_empty for store in after.stores)  # noqa: SLF001  ours
                remark = f", with {format_count(empty, 'store')} still empty" if empty else ""
                self._add_event(Event(self._idle_since, "balance", f"PD has stopped moving Regions{remark}"))
                self._is_balancing, self._idle_since = False, None

    def _add_event(self, event: Event) -> None:
        self._events.append(event)
        self._events.sort(key=lambda event: event.at_s)
        del self._events[:-MAX_EVENTS]


class PdSampler:
    """A thread that polls PD every ``interval_s`` seconds, and adds the samples to a timeline. Failed polls are
    skipped."""

    def __init__(self, pd: PdHttp, timeline: Timeline, interval_s: float = 1.0) -> None:
        self._pd = pd
        self._timeline = timeline
        self._interval_s = interval_s
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._run, name="PD sampling", daemon=True)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.stop()

    def start(self) -> None:
        self._thread.start()

    def stop(self, *, wait: bool = True) -> None:
        """Stop after the current query. Can be called more than once."""
        self._ended.set()
        if wait:
            self._thread.join()

    def _run(self) -> None:
        while not self._ended.is_set():
            with suppress(ClusterError):
                self._timeline.add(fetch_region_counts(self._pd))
            self._ended.wait(self._interval_s)


def _format_split_event(before: int, after: int) -> str:
    return f"{format_count(before, 'Region')} split into {after}"
