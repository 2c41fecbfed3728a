"""Runs the phase of a load that sends files: reports its progress, stops it when it stalls, and sums it up.

Its operations are records, and they have no latencies. So its summary has neither histograms nor a time line.
"""

import asyncio
import math
import time
from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.tikv.ingest.checks import plan_ingest
from ycsbpy.databases.tikv.ingest.loader import TableLoader
from ycsbpy.databases.tikv.ingest.sst_client import RETRY_DELAYS_S, IngestStoppedError
from ycsbpy.jobs.participant import Participant
from ycsbpy.measure.count_types import Accounting, Attempts, ErrorCount, merge_errors
from ycsbpy.measure.facts import with_observed
from ycsbpy.measure.overview import INGEST_ENGINE
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.progress import PhaseProgress
from ycsbpy.measure.summary import LostStore
from ycsbpy.measure.windows import Window
from ycsbpy.ops import OpKind, Outcome
from ycsbpy.runner.driver_calls import INTERRUPTED_ERROR_NAME
from ycsbpy.runner.run_monitor import PhaseMonitor
from ycsbpy.runner.stop import NO_PROGRESS, monitored_by
from ycsbpy.tables.progress.ingested_ranges import IngestCheckpointer, wrong_progress_error
from ycsbpy.wording import format_count
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.key_ranges import plan_passes

if TYPE_CHECKING:
    from collections.abc import Sequence
    from contextlib import AsyncExitStack

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.ingest.checks import IngestPlan
    from ycsbpy.databases.tikv.ingest.loader import AbandonedUploads
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.summary import Summary
    from ycsbpy.proto import metapb_pb2 as metapb
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments

_INSERT = OpKind.INSERT.name
_ERRORS_OF_LOST_STORES = ("store_unreachable", "connection_lost", "timeout")


class FileIngest(Participant):
    """Sends a load's records as SST files, instead of running its clients."""

    _plan: IngestPlan

    def __init__(self, running: RunningJob, settings: TikvSettings, stores: Sequence[metapb.Store]) -> None:
        super().__init__(running)
        self._settings, self._stores = settings, stores

    async def admit(self, stack: AsyncExitStack) -> None:
        self._plan = await plan_ingest(self.running.job, self._settings, self._stores, self.running.warn)

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        return await run_ingest_phase(self.running, self._settings, self._plan, request)


async def run_ingest_phase(
    running: RunningJob, settings: TikvSettings, ingest: IngestPlan, request: RunPhaseArguments
) -> Summary:
    """Ingest the key ranges that the job's checkpointer does not list as finished, and add each to it."""
    workload, stop = request.workload, request.stop
    checkpointer = running.checkpointer
    assert isinstance(checkpointer, IngestCheckpointer)
    assert isinstance(workload, CoreWorkload)
    if request.start_barrier is not None:
        await stop.unless_requested(request.start_barrier.wait_for_start_time(request.plan, request.clock))
    passes = await asyncio.to_thread(plan_passes, workload, ingest.regions, checkpointer.finished.ranges)
    loader = TableLoader(settings, workload, request.notify, checkpointer.add_range)
    phase = _IngestPhase(request, loader, workload.settings.recordcount - checkpointer.finished.records, ingest)
    why_stopped = ""
    async with monitored_by(phase.report_every_second(), stop):
        try:
            await stop.unless_requested(loader.load(passes, ingest.concurrency))
        except* IngestStoppedError as errors:
            why_stopped = str(errors.exceptions[0])
    if not why_stopped:
        return phase.build_summary()
    stop.request(NO_PROGRESS)
    text = f"{why_stopped}; load --resume tries again, and with -p load.ingest=false it sends no files"
    return with_observed(phase.build_summary(), make_problem(ProblemKind.GAVE_UP, text))


class _IngestPhase:
    """Turns the state of a ``TableLoader`` into a phase's progress and summary."""

    def __init__(self, request: RunPhaseArguments, loader: TableLoader, records: int, ingest: IngestPlan) -> None:
        self._request = request
        self._loader = loader
        self._records = records
        self._plan = replace(
            request.plan,
            clients=ingest.concurrency,
            batch_size=1,
            insert_retries=replace(request.plan.insert_retries, backoff_delays_s=RETRY_DELAYS_S),
            give_up_after_s=request.plan.max_outage_s or 0.0,  # the manifest has shown that the cluster works
        )
        self._clock = request.clock
        self._began_ns, self._began_wall_ns = self._clock.now_ns(), self._clock.wall_ns()
        self._cpu_at_start_ns = time.process_time_ns()
        self._monitor = PhaseMonitor(self._plan, request.stop, request.observer, self._began_ns)
        self._lost_since_ns: dict[tuple[int, str], int] = {}

    async def report_every_second(self) -> None:
        """Report the records that have been sent, because a file takes too long to show progress by."""
        request, last = self._request, PhaseProgress(self._plan.phase)
        next_line_s = self._plan.report_interval_s
        while True:
            await self._clock.sleep_until_ns(self._began_ns + (last.elapsed_ns // NS_PER_SECOND + 1) * NS_PER_SECOND)
            last = self._build_progress(last)
            self._check_for_stalls(last)
            request.observer.progress(last)
            seconds = last.elapsed_ns / NS_PER_SECOND
            if 0 < next_line_s <= seconds:
                next_line_s += self._plan.report_interval_s
                request.notify(f"{last._glance().line(seconds)}   {last.ended / self._records:.0%}")  # noqa: SLF001  ours
            if self._plan.time_limit_s and seconds >= self._plan.time_limit_s and not request.stop.reason:
                request.stop.request("time limit")

    def _build_progress(self, last: PhaseProgress) -> PhaseProgress:
        counts = self._count()
        sent = self._loader.finished_records + sum(state.sent for state in self._loader.in_flight)
        return PhaseProgress(
            phase=self._plan.phase,
            ended=sent,
            planned=self._records,
            elapsed_ns=counts.elapsed_ns,
            seconds=self._plan.time_limit_s,
            window=Window(last.elapsed_ns, counts.elapsed_ns),
            counts=counts,
            lost_stores=self._update_lost_stores(),
            records_in_window={_INSERT: sent - last.ended},
        )

    def _update_lost_stores(self) -> tuple[LostStore, ...]:
        """Return the stores that ranges are waiting for, each with the records of those ranges."""
        waiting = Counter[tuple[int, str]]()
        for state in self._loader.in_flight:
            error = state.error
            if error is not None and error.store is not None and error.failure.name in _ERRORS_OF_LOST_STORES:
                waiting[error.store.id, error.store.address] += state.size - state.ingested
        self._lost_since_ns = {store: self._lost_since_ns.get(store, self._clock.now_ns()) for store in waiting}
        return tuple(LostStore(*store, self._lost_since_ns[store], records) for store, records in waiting.items())

    def _check_for_stalls(self, progress: PhaseProgress) -> None:
        """Let the monitor of all loads warn and give up. Only records sent for the first time count as progress."""
        waiting = len(self._loader.in_flight) + (self._loader.splitting.error is not None)
        self._monitor.check_for_stalls_and_errors(
            self._began_ns + progress.elapsed_ns,
            {_INSERT: Accounting(ok=progress.ended + self._loader.files)},
            progress.ended + self._loader.files + waiting,
            (),
            progress.lost_stores,
            progress.counts.attempts,
        )

    def _count(self) -> PhaseCounts:
        loader = self._loader
        ingested = loader.finished_records + sum(state.ingested for state in loader.in_flight)
        return PhaseCounts(
            begun=ingested,
            started_wall_ns=self._began_wall_ns,
            elapsed_ns=self._clock.now_ns() - self._began_ns,
            cpu_ns=time.process_time_ns() - self._cpu_at_start_ns,
            accounting=Accounting(planned=ingested, ok=ingested),
            attempts=Attempts(loader.files + loader.retries.total(), dict(loader.retries)),
            records_by_kind={_INSERT: ingested},
            engine=INGEST_ENGINE,
            ingest_method=self._plan.ingest_method,
        )

    def _list_errors(self) -> list[ErrorCount]:
        """Account for the records that were in flight when the load stopped: in doubt, or failed if it gave up."""
        errors = []
        for state in self._loader.in_flight:
            name, detail = INTERRUPTED_ERROR_NAME, ""
            if state.error is not None:
                name, detail = state.error.failure.name, state.error.failure.detail
            errors.append(ErrorCount(_INSERT, Outcome.UNKNOWN.name, name, state.in_doubt, detail))
            if state.error is not None and self._request.stop.reason == NO_PROGRESS:
                rest = state.size - state.ingested - state.in_doubt
                errors.append(ErrorCount(_INSERT, Outcome.FAILED.name, name, rest, detail))
        return [error for error in errors if error.count]

    def build_summary(self) -> Summary:
        counts, errors = self._count(), merge_errors(self._list_errors())
        unknown = sum(error.count for error in errors if error.outcome == Outcome.UNKNOWN.name)
        ended = replace(counts.accounting, unknown=unknown, failed=sum(error.count for error in errors) - unknown)
        stopped_by = self._request.stop.reason
        if ended.done > self._records or (ended.ok < self._records and not stopped_by):
            raise wrong_progress_error(ended.done, self._records)
        counts = replace(
            counts,
            accounting=replace(ended, planned=self._records, not_started=self._records - ended.done),
            by_kind={_INSERT: replace(ended, planned=ended.done)},
            errors=errors,
            stopped_by=stopped_by,
        )
        problems = list(self._monitor.problems(self._clock.now_ns()))
        if self._loader.abandoned.count:
            problems.append(_warn_of_files_left(self._loader.abandoned))
        return with_observed(self._plan.build_summary(counts), *problems)


def _warn_of_files_left(uploads: AbandonedUploads) -> Problem:
    stores = ", ".join(map(str, sorted(uploads.store_ids)))
    return make_problem(
        ProblemKind.FILES_LEFT,
        f"{format_count(uploads.count, 'upload')} did not end in an ingest, so up to "
        f"{math.ceil(uploads.sent_bytes / 1e6):,} MB may be left in the folder import of each of the stores {stores}; "
        "a store deletes unfinished files when it restarts, and whole ones after their Region splits, merges or moves",
    )
