"""Takes one load or run through its three stages, and returns its report.

1. Resolve: check the job without a server (``offline_checks.py``), connect, and complete its settings from the table
   (``job_connection.py``).
2. Run: all participants (``participants.py``) admit the job, which only reads. Then they surround its phases
   (``job_phases.py``).
3. Conclude: derive the verdict from the facts.

So nothing is written until every check has passed. Each worker takes these steps too (``worker_parent.py``).
"""

import time
from contextlib import (
    AbstractContextManager,
    AsyncExitStack,
    nullcontext,
    suppress,
)
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.conclusion.report import conclude
from ycsbpy.drivers.connection_log import ConnectionLog, use_connection_log
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.errors import DriverError
from ycsbpy.jobs.admission import admit_job
from ycsbpy.jobs.event_loop import JobEventLoop, run_and_close_loop, stop_on_signals
from ycsbpy.jobs.job_connection import connect_job_to_database, find_or_start_database
from ycsbpy.jobs.job_phases import run_phases
from ycsbpy.jobs.memory_check import check_records_fit_in_memory
from ycsbpy.jobs.offline_checks import validate_job_without_connecting
from ycsbpy.jobs.participants import list_participants
from ycsbpy.jobs.running_job import RunningJob
from ycsbpy.jobs.watchers import serve_live_metrics_over_http
from ycsbpy.measure.progress import CompositeProgressObserver, NullObserver, ProgressObserver
from ycsbpy.processes.memory_limit import translate_memory_errors
from ycsbpy.report.export.measurement_writers import MeasurementWriters, open_measurement_writers
from ycsbpy.runner.common_start import PhaseStartBarrier, format_start_time
from ycsbpy.runner.stop import StopSignal
from ycsbpy.workload.user_errors import locate_workload_errors

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from ycsbpy.errors import YcsbpyError
    from ycsbpy.jobs.job import Job, JobExecutor, Notify
    from ycsbpy.jobs.participant import Participant
    from ycsbpy.jobs.worker_parent import WorkerLauncher
    from ycsbpy.report.document import Document


def run_job(
    job: Job,
    *,
    observer: ProgressObserver | None = None,
    notify: Notify = lambda _: None,
    stop: StopSignal | None = None,
    executor: JobExecutor | None = None,
) -> Document:
    """Run a job on a new event loop and return its report. The calling thread must not be running an event loop.

    - ``stop``: ends the job early, with a report of the results so far. On the main thread, Ctrl-C, SIGTERM and SIGHUP
      do the same.
    - ``executor``: the coroutine function that runs the job, by default ``run_job_async``.

    Raises ``YcsbpyError`` if the job cannot start.
    """
    stop, loop = stop or StopSignal(), JobEventLoop()
    if (start_ns := job.settings.start_at_ns) is not None and start_ns > time.time_ns():
        notify(format_start_time(start_ns))
    with stop_on_signals(loop, stop, notify):
        return run_and_close_loop(loop, (executor or run_job_async)(job, observer=observer, notify=notify, stop=stop))


async def run_job_async(
    job: Job,
    *,
    observer: ProgressObserver | None = None,
    notify: Notify = lambda _: None,
    stop: StopSignal | None = None,
    start: PhaseStartBarrier | None = None,
    workers: WorkerLauncher | None = None,
) -> Document:
    """Run a job on the current event loop and return its report.

    - ``stop``: ends the job early, as does cancelling the task. This function installs no signal handlers.
    - ``workers``: given in a parent process, to launch the worker processes that run the job.
    - ``start``: given in a worker process, to synchronise its start with the other workers.
    """
    observers = CompositeProgressObserver(observer or NullObserver(), job.recovery_journal)
    running = RunningJob(
        job,
        observers,
        notify,
        stop or StopSignal(),
        start or _make_start_time_barrier(job),
        is_worker=start is not None,
    )
    reads = force_leader_reads() if job.needs_existing_data else nullcontext()  # a verification must see every write
    with translate_memory_errors(), locate_workload_errors(job.workload), use_connection_log(ConnectionLog()), reads:
        async with AsyncExitStack() as stack:
            await _resolve_and_run(running, workers, stack)
    document = running.build_report()
    return document if running.is_worker else conclude(document)  # a worker's parent concludes for all


async def _resolve_and_run(running: RunningJob, workers: WorkerLauncher | None, stack: AsyncExitStack) -> None:
    job, stop = running.job, running.stop
    is_remote = workers is not None and workers.uses_remote_workers
    database = validate_job_without_connecting(job, running.warn, is_local=not is_remote, is_worker=running.is_worker)
    running.database = database
    running.observer = await stack.enter_async_context(
        serve_live_metrics_over_http(running.observer, job, running.notify)
    )
    needs_database = not (is_remote and database.has_address)
    if needs_database:
        await stack.enter_async_context(find_or_start_database(job, database, running.notify))
        running.cluster_info = database.cluster_info
    if database.choice.reason:
        running.notify(f"driver {database.choice.name}: {database.choice.reason}")
    connection = await stack.enter_async_context(AsyncExitStack())
    is_connected = await stop.unless_requested(_connect(running, connection, is_needed=needs_database))
    ingest = None
    if is_connected and running.job.ingests:
        from ycsbpy.jobs.ingest.method import choose_ingest_method

        ingest = await stop.unless_requested(choose_ingest_method(running))
    if stop.reason:
        return
    if job.config_to_complete_from_db is not None and not is_remote:
        check_records_fit_in_memory(running.job, None)  # the table may have larger records
    started = None if workers is None else await stop.unless_requested(workers.start(running, database, stack))
    if stop.reason:
        return
    participants = list(list_participants(running, ingest))
    if started is None:
        await stop.unless_requested(admit_job(running, participants, connection))
        await _run_with(running, participants, run_phases)
        return
    from ycsbpy.jobs.worker_parent import run_on_workers, set_up_database_for_workers

    if is_connected:
        await stop.unless_requested(set_up_database_for_workers(running, participants, connection))
    await connection.aclose()
    await _run_with(running, [each for each in participants if each.acts_in_parent], partial(run_on_workers, started))


async def _connect(running: RunningJob, stack: AsyncExitStack, *, is_needed: bool) -> bool:
    """Open the driver in this process, and complete the job. Return false if only workers connect to the database."""
    database = running.database
    if database.traits.needs_isolated_worker and not running.is_worker:
        if description := database.describe_address():
            running.notify(f"note: {running.job.database} is a {description}")
        return False
    if not is_needed:
        from ycsbpy.jobs.worker_parent import try_connect_to_database

        return await try_connect_to_database(running, stack)
    await connect_job_to_database(running, stack)
    return True


async def _run_with(
    running: RunningJob,
    participants: Sequence[Participant],
    run: Callable[[RunningJob, MeasurementWriters], Awaitable[None]],
) -> None:
    """Run the phases of an admitted job within its participants. Nothing is written before this call."""
    if running.stop.reason:
        return
    with suppress(DriverError):  # only remote workers may have the database's library
        running.timeouts = running.database.timeouts()
    running.watchers = [each.surround_phase for each in participants]
    async with AsyncExitStack() as stack:
        files = stack.enter_context(_open_output_files(running))
        for participant in participants:
            await stack.enter_async_context(participant.surround_job())
        await run(running, files)


def _open_output_files(running: RunningJob) -> AbstractContextManager[MeasurementWriters]:
    job, outputs = running.job, running.job.outputs
    if running.database.traits.needs_isolated_worker and not running.is_worker:  # only that sees single operations
        outputs = replace(outputs, raw=False, history="")
    return open_measurement_writers(outputs, job.settings.shown_latency, job.workload.kind_names)


def _make_start_time_barrier(job: Job) -> PhaseStartBarrier | None:
    return None if job.settings.start_at_ns is None else PhaseStartBarrier.at_wall_time(job.settings.start_at_ns)


def most_severe_error(document: Document) -> YcsbpyError | None:
    """Return the error that determines the exit code of a finished job, or ``None`` if the job succeeded."""
    return document.headlines[0].error() if document.headlines else None
