"""Follows PD during a job on TiKV or TiDB."""

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from ycsbpy.jobs.participant import Participant

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.observe.store_poller import StorePoller
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments


class PdEvents(Participant):
    """Records the cluster's events, such as leader changes."""

    poller: StorePoller | None = None
    """Lists the stores while the events are recorded."""

    def __init__(self, running: RunningJob, cluster: TikvSettings) -> None:
        super().__init__(running)
        self.cluster = cluster

    @asynccontextmanager
    async def surround_job(self) -> AsyncIterator[None]:
        from ycsbpy.databases.tikv.observe.events import record_pd_events

        with record_pd_events(self.running.job, self.cluster, self.running.add_events) as self.poller:
            yield


class Settling(Participant):
    """Follows the stores as they change, with the polls of ``events`` if those are recorded in this process."""

    acts_in_parent = True

    def __init__(self, events: PdEvents) -> None:
        super().__init__(events.running)
        self._events = events

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        from ycsbpy.databases.tikv.observe.settling import create_settling_watcher

        watcher = create_settling_watcher(self.running.job, self._events.cluster, self._events.poller)
        self.running.cluster_changes = watcher
        return await (run(request) if watcher is None else watcher.watch_phase(run, request))
