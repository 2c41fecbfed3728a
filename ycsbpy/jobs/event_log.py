"""Collects the events of a job: those that its database records, and stores that stop responding to the clients."""

import time
from collections import deque
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.progress import CompositeProgressObserver

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ycsbpy.measure.progress import PhaseProgress, ProgressObserver
    from ycsbpy.measure.summary import Summary

type AddEvents = Callable[[Iterable[ClusterEvent]], None]

_RECENT_EVENT_COUNT = 3


class EventLog(CompositeProgressObserver):
    """Collects the cluster events of a job. It wraps an observer, and adds the latest events to progress updates."""

    def __init__(self, observer: ProgressObserver, wall_ns: Callable[[], int] = time.time_ns) -> None:
        super().__init__(observer)
        self._wall_ns = wall_ns
        self._events: list[ClusterEvent] = []
        self._latest: deque[ClusterEvent] = deque(maxlen=_RECENT_EVENT_COUNT)
        self._lost_stores: dict[int, str] = {}

    @property
    def events(self) -> tuple[ClusterEvent, ...]:
        """All events in chronological order."""
        return tuple(sorted(self._events, key=lambda event: event.wall_ns))

    def add(self, events: Iterable[ClusterEvent]) -> None:
        """Add events. Other threads may call this."""
        for event in events:
            self._events.append(event)
            self._latest.append(event)

    def progress(self, progress: PhaseProgress) -> None:
        """Record an event for each store that has stopped or resumed responding, and forward the progress update."""
        lost = {store.store_id: store for store in progress.lost_stores}
        now_ns = self._wall_ns()
        for store_id, store in lost.items():
            if store_id not in self._lost_stores:
                at_ns = now_ns - max(0, time.monotonic_ns() - store.since_ns)
                text = f"store {store_id} at {store.address} does not respond"
                self.add([ClusterEvent(at_ns, "lost", text, store_id)])
        for store_id, address in self._lost_stores.items():
            if store_id not in lost:
                self.add([ClusterEvent(now_ns, "back", f"store {store_id} at {address} responds again", store_id)])
        self._lost_stores = {store_id: store.address for store_id, store in lost.items()}
        super().progress(replace(progress, events=tuple(self._latest)))


def with_ddl_job_events(events: Iterable[ClusterEvent], phases: Iterable[Summary]) -> list[ClusterEvent]:
    """Merge cluster events with the starts and ends of the DDL jobs that the server ran during ``phases``. The result
    is in time order, without duplicates."""
    found = list(events)
    for counters in filter(None, (get_server_counters(phase.diagnosis) for phase in phases if phase.diagnosis)):
        for job in counters.ddl_jobs:
            found.append(ClusterEvent(job.from_wall_ns, "ddl", f"{job.name} is running"))
            if job.has_ended:
                found.append(ClusterEvent(job.until_wall_ns, "ddl", f"{job.name} ended"))
    return sorted(dict.fromkeys(found), key=lambda event: event.wall_ns)
