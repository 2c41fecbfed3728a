"""The parent process's part of a job that runs on several worker processes.

Each worker runs its share of the operations. The parent does only what must happen once: it reads the table's metadata,
drops the table, writes the output files, and merges the results.
"""

from contextlib import closing, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Protocol

from ycsbpy.clock import SystemClock
from ycsbpy.errors import ClusterError, DriverError, Interrupted
from ycsbpy.jobs.admission import admit_job, check_clients_can_connect
from ycsbpy.jobs.job_connection import connect_job_to_database
from ycsbpy.jobs.job_phases import finish_output_files
from ycsbpy.jobs.kinds.plain import drop_data
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.table_queries import add_unreadable_manifest_warning
from ycsbpy.report.document import deduplicated_warnings, job_facts_of
from ycsbpy.runner.phase_runner import RunPhaseArguments

if TYPE_CHECKING:
    from collections.abc import Sequence
    from contextlib import AsyncExitStack

    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.participant import Participant
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document
    from ycsbpy.report.export.measurement_writers import MeasurementWriters


class WorkerLauncher(Protocol):
    """The interface for starting a job's worker processes."""

    @property
    def uses_remote_workers(self) -> bool:
        """Whether the workers are on other machines. If so, the parent may be unable to reach the database."""

    async def start(self, running: RunningJob, database: Database, stack: AsyncExitStack) -> WorkerPoolProtocol | None:
        """Start the workers and let them validate the job. They run until ``stack`` closes.

        Return ``None`` if this process should run the job alone.
        """


class WorkerPoolProtocol(Protocol):
    """The interface through which the parent process controls its running worker processes."""

    async def run_phase(self, order: RunPhaseArguments) -> Summary:
        """Run one phase on the workers. Raises ``Interrupted`` if the job was stopped before any phase."""

    async def finish(self) -> Document:
        """Wait for the workers to finish, and return a report with their warnings, problems and events."""


async def try_connect_to_database(running: RunningJob, stack: AsyncExitStack) -> bool:
    """Connect the coordinator of a distributed benchmark to the database, to read table metadata or drop the table.

    Return false without connecting if the job needs neither.

    The database may be reachable only from the workers' machines. If the connection fails:

    - for a run, add a warning and return false, so that the run continues without the metadata;
    - for a load, raise the error.
    """
    job = running.job
    if job.config_to_complete_from_db is None and not job.drops_table:
        return False
    try:
        await stack.enter_async_context(running.database.find_or_start_cluster(running.notify, may_start=False))
        await connect_job_to_database(running, stack)
    except (ClusterError, DriverError) as error:
        if job.command == "load" or job.config_to_complete_from_db is None:
            raise
        running.job = job.with_resolved_config(
            add_unreadable_manifest_warning(job.config_to_complete_from_db.user_supplied_config, error)
        )
        return False
    return True


async def set_up_database_for_workers(
    running: RunningJob, participants: Sequence[Participant], stack: AsyncExitStack
) -> None:
    """Do the setup that must happen in the parent process, before the workers load any records.

    - Drop the table, if requested. A worker doing so could delete rows that other workers have loaded.
    - Check that the server accepts a connection for every client. A worker could test only its own clients.
    """
    job = running.job
    if job.drops_table and running.table is not None:
        await admit_job(running, participants, stack)
        await drop_data(running, running.table)
    elif job.command == "load":
        await check_clients_can_connect(running)


async def run_on_workers(workers: WorkerPoolProtocol, running: RunningJob, files: MeasurementWriters) -> None:
    """Run the job's phases on the workers, and collect their results in ``running``."""
    job = running.job
    plan = phase_plans(job, load_first=False)[-1]
    sinks = job.recovery_journal.attach_to_phase(
        files.sinks, plan, replace(running.build_report(), driver={}), running.notify
    )
    with closing(SystemClock()) as clock, suppress(Interrupted):
        request = RunPhaseArguments(
            plan, job.workload, None, clock, running.stop, running.observer, sinks, notify=running.notify
        )
        await running.run_measured_phase(workers.run_phase, request)
    shards = await workers.finish()
    running.cluster_info = {**shards.cluster, **running.cluster_info}
    running.driver_info = dict(shards.driver or running.driver_info)
    for warning in deduplicated_warnings(shards):
        if warning not in job.warnings:  # those are shown before a job starts
            running.warn(warning)
    running.problems += job_facts_of(shards).observed
    running.passed_checks += job_facts_of(shards).passed_checks
    running.closing_ns = job_facts_of(shards).closing_ns
    running.records_left = shards.environment.get("records_left", ())
    running.table_size = shards.environment.get("table_size", 0)
    running.is_table_ingested = shards.environment.get("ingested", False)
    running.events += shards.events
    if running.has_run_measured_phase:
        await finish_output_files(running, files, running.phase_summaries[-1])
