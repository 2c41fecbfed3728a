"""Executes one load or run in three steps, and returns its report.

1. Validate the job without a server (``jobs/offline_checks.py``).
2. Connect, and validate it against the server with reads only (``jobs/job_connection.py``, ``jobs/admission.py``).
3. Prepare the table and run the phases (``jobs/kinds/plain.py``, ``jobs/job_phases.py``).

So nothing is written until every check has passed. Each worker takes these steps too (``jobs/worker_parent.py``).
"""

import time
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager, nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.conclusion.report import conclude
from ycsbpy.drivers.connection_log import ConnectionLog, use_connection_log
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.errors import DriverError
from ycsbpy.jobs.admission import admit_job
from ycsbpy.jobs.event_log import EventLog
from ycsbpy.jobs.event_loop import JobEventLoop, run_and_close_loop, stop_on_signals
from ycsbpy.jobs.fresh_values import set_seed_for_field_values
from ycsbpy.jobs.job_connection import JobConnection, connect_job_to_database, find_or_start_database
from ycsbpy.jobs.job_phases import run_phases
from ycsbpy.jobs.kinds.plain import create_table_and_mark_in_use
from ycsbpy.jobs.memory_check import check_records_fit_in_memory
from ycsbpy.jobs.offline_checks import validate_job_without_connecting
from ycsbpy.jobs.running_job import RunningJob
from ycsbpy.jobs.watchers import list_watchers, serve_live_metrics_over_http
from ycsbpy.jobs.worker_parent import (
    WorkerLauncher,
    run_on_workers,
    set_up_database_for_workers,
    try_connect_to_database,
)
from ycsbpy.measure.facts import facts_of
from ycsbpy.measure.overview import IngestMethod
from ycsbpy.measure.progress import CompositeProgressObserver, NullObserver, ProgressObserver
from ycsbpy.processes.memory_limit import translate_memory_errors
from ycsbpy.report.document import ADDRESS_AT_END
from ycsbpy.report.export.measurement_writers import MeasurementWriters, open_measurement_writers
from ycsbpy.runner.common_start import PhaseStartBarrier, format_start_time
from ycsbpy.runner.stop import StopSignal
from ycsbpy.workload.user_errors import locate_workload_errors

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterator

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.database import Database
    from ycsbpy.errors import YcsbpyError
    from ycsbpy.jobs.job import Job, JobExecutor, Notify
    from ycsbpy.report.document import Document
    from ycsbpy.runner.phase_runner import PhaseRunner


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
            await _validate_and_run_job(running, workers, stack)
    document = running.build_report()
    return document if running.is_worker else conclude(document)  # a worker's parent concludes for all


async def _validate_and_run_job(running: RunningJob, workers: WorkerLauncher | None, stack: AsyncExitStack) -> None:
    job, stop = running.job, running.stop
    is_remote = workers is not None and workers.uses_remote_workers
    database = validate_job_without_connecting(job, running.warn, is_local=not is_remote, is_worker=running.is_worker)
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
    resources = await stop.unless_requested(_connect(running, database, connection, is_needed=needs_database))
    if stop.reason:
        return
    if resources is not None and running.job.ingests:
        from ycsbpy.jobs.ingest.method import choose_ingest_method

        running.job = await stop.unless_requested(choose_ingest_method(running, database)) or running.job
        resources = resources._replace(workload=running.job.workload)
    if job.config_to_complete_from_db is not None and not is_remote:
        check_records_fit_in_memory(running.job, None)  # the table may have larger records
    started = None if workers is None else await stop.unless_requested(workers.start(running, database, stack))
    if resources is not None and not stop.reason:
        if started is None:
            resources = await stop.unless_requested(admit_job(running, database, resources, connection))
        else:
            await stop.unless_requested(set_up_database_for_workers(running, database, resources, connection))
    if stop.reason:
        return
    with suppress(DriverError):  # only remote workers may have the database's library
        running.timeouts = database.timeouts()
    if started is not None:
        await connection.aclose()
        with _open_output_files(running, database) as files:
            await run_on_workers(running, database, started, files)
    elif resources is not None:
        await _prepare_and_run(running, database, resources)


async def _connect(
    running: RunningJob, database: Database, stack: AsyncExitStack, *, is_needed: bool
) -> JobConnection | None:
    """Open the driver in this process. Return ``None`` if only workers connect to the database."""
    if database.needs_isolated_worker and not running.is_worker:
        if description := database.describe_address():
            running.notify(f"note: {running.job.database} is a {description}")
        return None
    return await (connect_job_to_database if is_needed else try_connect_to_database)(running, database, stack)


@asynccontextmanager
async def _record_cluster_events(running: RunningJob, database: Database) -> AsyncIterator[None]:
    """Record cluster events, such as leader changes, for the duration of the context."""
    running.observer = events = EventLog(running.observer)
    async with database.record_cluster_events(running, events.add):
        yield
    running.events += events.events


async def _prepare_and_run(running: RunningJob, database: Database, resources: JobConnection) -> None:
    """Prepare the table and run the benchmark. Nothing is written to the database before this call."""
    set_seed_for_field_values(running.job, resources.workload)
    with _open_output_files(running, database) as files:
        async with (
            _record_cluster_events(running, database),
            create_table_and_mark_in_use(running, database, resources),
        ):
            running.watchers = list_watchers(running, database, resources.driver)
            await run_phases(
                running,
                resources.workload,
                resources.driver,
                resources.table,
                files,
                run=_get_phase_runner(running, database),
                is_new=resources.database_starts_empty,
            )
            _note_address_at_end(running, resources.driver)


def _get_phase_runner(running: RunningJob, database: Database) -> PhaseRunner | None:
    if running.job.ingest_method is not IngestMethod.KEY_ORDER:
        return database.get_phase_runner(running)
    from ycsbpy.jobs.ingest.key_order import run_in_key_order

    return partial(run_in_key_order, running)


def _note_address_at_end(running: RunningJob, driver: DriverBase) -> None:
    """Record where the clients have ended up, if a failover has led them to another server."""
    if any(facts_of(phase).observed for phase in running.phase_summaries) and "address" in running.driver_info:
        address = str(driver.describe().get("address", ""))
        if address != running.driver_info["address"]:
            running.driver_info[ADDRESS_AT_END] = address


@contextmanager
def _open_output_files(running: RunningJob, database: Database) -> Iterator[MeasurementWriters]:
    """Open the output files of the measured phase, and attach the database's live dashboard if it has one."""
    job, outputs = running.job, running.job.outputs
    if database.needs_isolated_worker and not running.is_worker:  # only that sees single operations
        outputs = replace(outputs, raw=False, history="")
    with (
        open_measurement_writers(outputs, job.settings.shown_latency, job.workload.kind_names) as files,
        nullcontext(running.observer)
        if running.is_worker
        else database.attach_dashboard_observer(running.observer) as running.observer,
    ):
        yield files


def _make_start_time_barrier(job: Job) -> PhaseStartBarrier | None:
    return None if job.settings.start_at_ns is None else PhaseStartBarrier.at_wall_time(job.settings.start_at_ns)


def most_severe_error(document: Document) -> YcsbpyError | None:
    """Return the error that determines the exit code of a finished job, or ``None`` if the job succeeded."""
    return document.headlines[0].error() if document.headlines else None
