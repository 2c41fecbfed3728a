"""Chooses the workers of a job, and starts them: processes on this machine, or the workers of a Dask cluster."""

from __future__ import annotations

import sys
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.conclusion.report import with_later_warnings
from ycsbpy.config.origins import Origin
from ycsbpy.config.outputs import OutputSettings
from ycsbpy.config.property_class import Section
from ycsbpy.config.shard import MAX_SHARDS
from ycsbpy.drivers.abilities import BuiltFromSource
from ycsbpy.drivers.user_drivers import IsolatedPlugin, unimportable_classes
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.jobs.execute import most_severe_error, run_job_async
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.worker_limits import error_if_job_cannot_use_workers
from ycsbpy.ops import Phase
from ycsbpy.runner.engine_choice import why_native_engine_cannot_run
from ycsbpy.scenario.workers_property import AUTO_WORKERS_KEYWORD, WORKERS_PROPERTY, workers_setting
from ycsbpy.wording import WarningLine, format_count

if TYPE_CHECKING:
    from collections.abc import Callable
    from contextlib import AsyncExitStack

    from ycsbpy.config import Config
    from ycsbpy.drivers.database import Database
    from ycsbpy.fleet.isolated_worker import PhaseStart
    from ycsbpy.fleet.worker_pool import WorkerPool
    from ycsbpy.jobs.job import JobExecutor, Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.report.document import Document

_MAIN_MODULE_PREFIX = "__main__:"


def make_worker_executor(
    workers_spec: str | None, max_auto_workers: int = MAX_SHARDS, on_ready: Callable[[PhaseStart], object] | None = None
) -> JobExecutor:
    """Return a function that runs a job on workers, with the interface of ``run_job_async``.

    ``workers_spec`` is a number of local processes, ``auto``, or a Dask scheduler's address like
    ``tcp://10.0.0.1:8786``. With ``None``, the scenario's ``workers`` property applies.

    With ``on_ready``, the only worker is an isolated one, and that function decides when its phases begin.
    """

    async def run_job(job: Job, *, notify: Notify = lambda _: None, **options: Any) -> Document:
        workers = replace(make_launcher(job, workers_spec), max_auto_workers=max_auto_workers, on_ready=on_ready)

        def notify_and_record(line: str) -> None:
            workers.shown_status_lines.add(line)
            notify(line)

        try:
            return await run_job_async(job, notify=notify_and_record, workers=workers, **options)
        except ClusterError as error:  # such as a server that has no connections to spare for further processes
            if (
                workers.worker_count_or_dask_address != AUTO_WORKERS_KEYWORD
                or job.command != "run"
                or job.declared_database.traits.needs_isolated_worker
                or workers.pool is None
                or workers.pool.has_started
            ):
                raise
            warning = f"--workers auto: one process runs all clients, because several could not begin: {error}"
        notify(WarningLine(warning))
        document = await run_job_async(job, notify=notify, **options)
        return with_later_warnings(document, warning)

    return run_job


def make_launcher(job: Job, workers_spec: str | None) -> _WorkerLauncher:
    """Parse the ``--workers`` value and return a launcher. Raises ``UsageError`` if the job cannot run on those
    workers."""
    workers = _WorkerLauncher((workers_setting(job.config) or "1") if workers_spec is None else workers_spec)
    workers_spec = workers.worker_count_or_dask_address
    if workers_spec != AUTO_WORKERS_KEYWORD and not workers.uses_remote_workers:
        if not (workers_spec.isascii() and workers_spec.isdecimal()):
            raise UsageError(
                f"--workers {workers_spec}: write a number, auto, or a scheduler's address like tcp://10.0.0.1:8786"
            )
        if len(workers_spec) > len(str(MAX_SHARDS)) or not 1 <= int(workers_spec) <= MAX_SHARDS:
            raise UsageError(f"--workers {workers_spec}: there can be 1 to {MAX_SHARDS}")
    if (
        workers_spec not in (AUTO_WORKERS_KEYWORD, "1")
        and (unsupported_reason := error_if_job_cannot_use_workers(job)) is not None
    ):
        raise unsupported_reason
    return workers


async def check_dask_workers_usable(workers_spec: str | None) -> None:
    """If ``workers_spec`` is a Dask scheduler's address, raise an error unless its workers are usable."""
    if workers_spec is not None and _WorkerLauncher(workers_spec).uses_remote_workers:
        from ycsbpy.fleet.dask_workers import connect_to_dask_workers

        async with connect_to_dask_workers(workers_spec):
            pass


@dataclass(slots=True)
class _WorkerLauncher:
    """Starts the local processes or Dask tasks that ``--workers`` specifies. Implements ``WorkerLauncher``."""

    worker_count_or_dask_address: str
    shown_status_lines: set[str] = field(default_factory=set)
    """The status lines already shown, so that the workers' duplicates can be suppressed."""
    pool: WorkerPool | None = None
    max_auto_workers: int = MAX_SHARDS
    on_ready: Callable[[PhaseStart], object] | None = None

    @property
    def uses_remote_workers(self) -> bool:
        return "://" in self.worker_count_or_dask_address

    async def start(self, running: RunningJob, database: Database, stack: AsyncExitStack) -> WorkerPool | None:
        if self.uses_remote_workers:
            from ycsbpy.fleet.dask_workers import connect_to_dask_workers

            links = await stack.enter_async_context(connect_to_dask_workers(self.worker_count_or_dask_address))
            count = self._limit_worker_count(running, len(links))
        elif self.worker_count_or_dask_address == AUTO_WORKERS_KEYWORD:
            count = _auto_worker_count(running, database, self.max_auto_workers)
        else:
            count = self._limit_worker_count(running, int(self.worker_count_or_dask_address))
        job = running.job = _adjust_job_for_workers(running.job, count, self.worker_count_or_dask_address)
        is_isolated = database.traits.needs_isolated_worker and count == 1
        if count == 1 and not self.uses_remote_workers and not is_isolated and self.on_ready is None:
            return None

        from ycsbpy.fleet.isolated_worker import IsolatedWorker
        from ycsbpy.fleet.local_workers import start_local_workers
        from ycsbpy.fleet.worker import IS_WORKER
        from ycsbpy.fleet.worker_pool import WorkerPool

        if IS_WORKER.get():
            raise UsageError('its module starts workers when it is imported; do that under if __name__ == "__main__":')
        job = replace(job, config=database.with_discovered_address(job.config))
        if database.is_fresh and job.command == "run":
            await _load_data_into_new_cluster(job, running)
        packed = _pack_job(job)
        if isinstance(database, BuiltFromSource):  # only now, so that no refusal waits for a build
            build = await stack.enter_async_context(database.pin_build(running.notify))
            running.driver_info = build.driver_info  # in case of a crash
            packed = _pack_job(replace(job, database=build.database))
        if not self.uses_remote_workers:
            plugin = job.database if isinstance(job.database, IsolatedPlugin) else None
            starting = start_local_workers(count, job.database if is_isolated else "", plugin)
            links = await stack.enter_async_context(starting)
        pool_class = IsolatedWorker if is_isolated or self.on_ready else WorkerPool
        pool = self.pool = pool_class(links[:count], running, partial(self._notify_once, running))
        if isinstance(pool, IsolatedWorker):
            pool.on_ready = self.on_ready
        stack.push_async_callback(pool.close)
        await pool.send_job_to_workers(packed)
        return pool

    def _notify_once(self, running: RunningJob, line: str) -> None:
        if line not in self.shown_status_lines:
            running.notify(line)

    def _limit_worker_count(self, running: RunningJob, count: int) -> int:
        """Limit the worker count so that each worker gets at least one client and one operation."""
        job = running.job
        if job.capacity_search is not None:  # a capacity search chooses its own client count
            return count
        limits = {"operation": phase_plans(job, load_first=False)[-1].shard_operation_count or count}
        if job.config.was_set("threadcount"):
            limits["client"] = job.settings.clients
        what, max_workers = min(limits.items(), key=lambda limit: limit[1])
        if max_workers < count:
            running.warn(
                f"--workers {self.worker_count_or_dask_address}: uses {max_workers} of {count}, "
                f"because of only {format_count(max_workers, what)}"
            )
        return min(max_workers, count)


def _auto_worker_count(running: RunningJob, database: Database, limit: int) -> int:
    """Choose the number of processes for ``--workers auto``."""
    job = running.job
    if (
        error_if_job_cannot_use_workers(job) is not None
        or (count := min(limit, _max_useful_workers(job, database))) == 1
    ):
        return 1
    try:
        _pack_job(job)
    except UsageError as error:
        running.warn(f"{error}, so one process runs it")
        return 1
    running.notify(f"--workers auto: {count} processes")
    return count


def _max_useful_workers(job: Job, database: Database) -> int:
    if not sys.executable or not database.keeps_data:  # each process would have a database of its own
        return 1
    plan, driver = phase_plans(job, load_first=False)[-1], database.driver
    if job.workload.native_source is not None and not why_native_engine_cannot_run(driver, job.workload, plan):
        return 1  # the engine uses all cores by itself
    from ycsbpy.runner.process_count import choose_process_count, max_auto_processes

    if job.capacity_search is not None:  # a search chooses its own clients and rates
        return max_auto_processes(driver)
    return choose_process_count(plan, driver)


def _adjust_job_for_workers(job: Job, count: int, workers_spec: str) -> Job:
    """Return the job with at least one client per process, and with its ``workers`` property matching ``--workers``."""
    config, clients = job.config, max(count, job.settings.clients)
    if clients > job.settings.clients:
        config = config.with_value("threadcount", str(clients), Origin.WORKERS_FLAG)
    if workers_setting(config) not in (None, workers_spec):
        config = config.with_value(
            WORKERS_PROPERTY,
            AUTO_WORKERS_KEYWORD if workers_spec == AUTO_WORKERS_KEYWORD else str(count),
            Origin.WORKERS_FLAG,
        )
    return replace(job, config=config, settings=replace(job.settings, clients=clients))


def _config_for_workers(job: Job) -> Config:
    """Return the configuration to send to workers.

    The settings for dropping the table, output files and SLOs are removed, because only the parent process handles
    those. A driver that drops its table itself keeps ``dropdata``.
    """
    config = job.config.with_value("seed", str(job.seed), Origin.WORKERS_FLAG)
    outputs = [name for name, entry in config.properties.items() if entry.section is Section.MEASUREMENT]
    config = config.without(*outputs, "startat", "slo", "slo.abort")
    if job.drops_table and not job.declared_database.traits.drops_table_on_open:
        return config.without("dropdata")
    return config


def _fields_for_isolated_worker(job: Job) -> dict[str, Any]:
    """Return the ``Job`` fields with which an isolated worker logs each operation, or replays a trace."""
    wanted = job.outputs
    raw_file = "" if wanted.raw_file == "/dev/stdout" else wanted.raw_file
    outputs = OutputSettings(
        as_go_ycsb=wanted.as_go_ycsb,
        raw=wanted.raw,
        raw_file=raw_file,
        history=wanted.history,
        time_series_ms=wanted.time_series_ms,
    )
    return {"outputs": outputs, "watchers": job.watchers, "preload_record_count": job.preload_record_count}


def _pack_job(job: Job) -> bytes:
    """Pickle a job for the workers. Raises ``UsageError`` if the workload cannot be pickled."""
    from ycsbpy.fleet.messages import JobSpec, pack_with_cloudpickle

    config, main = _config_for_workers(job), vars(sys.modules["__main__"])
    named = (job.database, config.text("workload"), str(config.value("tikv.driver")))
    classes = {
        name: main[name]
        for text in named
        if text.startswith(_MAIN_MODULE_PREFIX) and (name := text[len(_MAIN_MODULE_PREFIX) :]) in main
    }
    is_search = job.capacity_search is not None
    is_isolated = job.declared_database.traits.needs_isolated_worker
    try:
        return pack_with_cloudpickle(
            JobSpec(
                job.command,
                job.database,
                config,
                job.adapter.ready_made,
                classes,
                {text: unimportable_classes[text] for text in named if text in unimportable_classes},
                job.needs_existing_data,
                job.skipped_records,
                job.reads_per_batch,
                is_search,
                _fields_for_isolated_worker(job) if is_isolated else {},
            )
        )
    except Exception as error:  # pickling a user's object can raise anything
        advice = "pass the scenario's file instead" if job.can_remake_workload else "name it as workload=MODULE:CLASS"
        problem = "workers: the workload cannot be sent to them"
        if is_isolated:
            problem = f"{job.database} runs in a worker process, to which the workload cannot be sent"
        raise UsageError(f"{problem} ({error}); {advice}") from error


async def _load_data_into_new_cluster(job: Job, running: RunningJob) -> None:
    """Fill a newly started, empty cluster with the records that the benchmark needs.

    The parent process does this, because it started the cluster. Workers cannot detect that the data still has to be
    loaded.
    """
    if not job.workload.operation_names(Phase.LOAD):
        return
    running.notify("loading the records first, unmeasured")
    config = _config_for_workers(job).without("target", "stages", "maxexecutiontime", "warmuptime", "allowerrors")
    if job.has_auto_clients:  # they need a rate
        config = config.with_value("threadcount", str(config.integer("threadcount")), Origin.WORKERS_FLAG)
    load = Job.from_config("load", job.database, config, workload=job.adapter.ready_made)
    load = replace(load, settings=replace(load.settings, report_interval_s=0.0))
    if (error := most_severe_error(await run_job_async(load, observer=running.observer))) is not None:
        raise ClusterError(f"the load has failed: {error}")
