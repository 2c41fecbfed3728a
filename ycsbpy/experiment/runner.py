"""Makes the remaining runs of a sweep in sequence, and saves their reports."""

import asyncio
import secrets
import sys
import time
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.commands.find_capacity import make_capacity_search_executor
from ycsbpy.conclusion.report import with_later_problems
from ycsbpy.config.masking import make_record_text_printable, mask_command_line
from ycsbpy.config.property_class import Section
from ycsbpy.drivers.registry import make_database
from ycsbpy.errors import ClusterError, NoScansError, RunError, UsageError, YcsbpyError
from ycsbpy.experiment.before_hook import execute_pre_run_command
from ycsbpy.experiment.clusters import SweepClusterManager
from ycsbpy.experiment.data_plan import config_for_load
from ycsbpy.experiment.equal_clients import EqualClients
from ycsbpy.experiment.own_store import OwnStore
from ycsbpy.experiment.tables import SweepTableManager
from ycsbpy.fleet.launcher import check_dask_workers_usable, make_worker_executor
from ycsbpy.jobs.execute import most_severe_error
from ycsbpy.jobs.job import Job
from ycsbpy.measure.problems import ProblemCause, ProblemKind, make_problem
from ycsbpy.measure.script_errors import ScriptError, select_user_script_errors
from ycsbpy.ops import Phase
from ycsbpy.report.document import write_document
from ycsbpy.report.files import write_or_save_elsewhere
from ycsbpy.report.formatting.capacity_curve import describe_capacity
from ycsbpy.report.sweep.state import describe_skipped_scans
from ycsbpy.runner.stop import StopSignal
from ycsbpy.wording import WarningLine, format_seconds

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import Config
    from ycsbpy.experiment.builds import SweepBuilds
    from ycsbpy.experiment.folder import SweepFolder
    from ycsbpy.experiment.plan import SweepCase, SweepPlan, SweepRun
    from ycsbpy.jobs.job import JobExecutor, Notify
    from ycsbpy.measure.progress import ProgressObserver
    from ycsbpy.report.document import Document


class SweepRunner:
    """Gives each run its build and its loaded table or store, runs it, and records its report or its failure."""

    def __init__(
        self,
        plan: SweepPlan,
        folder: SweepFolder,
        builds: SweepBuilds,
        stack: AsyncExitStack,
        stop: StopSignal,
        notify: Notify,
        observer: ProgressObserver | None,
    ) -> None:
        self._plan, self._options, self._folder = plan, plan.options, folder
        self._stop, self._notify, self._observer = stop, notify, observer
        self._builds = builds
        self._clusters = SweepClusterManager(stack, notify)
        self._clients = EqualClients(plan)
        self._invocation = secrets.token_hex(4)
        """Distinguishes the two parts of a block that was interrupted and resumed."""
        self._tables = SweepTableManager(plan, folder, self._run_load_locally, self._notify_indented)
        self._groups_without_script_error = {_settings_that_affect_scenario(case) for case in plan.cases}
        """The groups of variants whose scenario has had no script error so far."""
        self._first_store_began_ns = 0
        self._has_report = bool(folder.saved_runs)

    async def run_all(self, *, is_temporary: bool) -> None:
        """Execute all remaining benchmark runs.

        After an interruption, the loaded tables are kept so that the work can be resumed. Set ``is_temporary`` to drop
        them instead.
        """
        await self._stop.unless_requested(self._run_preflight_checks())
        left, total, began = self._folder.remaining_runs, len(self._plan.runs), time.monotonic()
        last_use, key = {run.case: index for index, run in enumerate(left)}, self._tables.table_key
        for done, run in enumerate(left):
            if self._stop.reason or not (self._groups_without_script_error or self._has_report):
                break
            rest = self._describe_time_left(began, done, len(left))
            self._notify(f"[{total - len(left) + done + 1}/{total}] {run.case.name}{rest}")
            if self._folder.has_variant(run.case):
                await self._run_and_save_report(run)
            if not self._folder.has_variant(run.case):
                self._notify_indented(f"skipped: {describe_skipped_scans([run.case.database])}")
            is_needed = any(index > done and key[case] == key[run.case] for case, index in last_use.items())
            if not is_needed and not self._stop.reason:
                await self._drop_table(run.case)
        for case in self._tables.case_by_table.values():
            if is_temporary or not self._stop.reason or self._clusters.is_started_by_sweep(case):
                await self._drop_table(case)

    @staticmethod
    def _describe_time_left(began_s: float, done: int, count: int) -> str:
        return f" (about {format_seconds((time.monotonic() - began_s) / done * (count - done))} left)" if done else ""

    async def _run_preflight_checks(self) -> None:
        await check_dask_workers_usable(self._options.workers)
        await self._clusters.find_and_validate_clusters(
            self._plan.cases, self._options.gate, may_be_down=bool(self._options.before)
        )
        await asyncio.to_thread(
            self._tables.data_plan.find_and_check_existing_data, self._clusters.config_with_cluster_address
        )
        for warning in self._tables.data_plan.warnings:
            self._notify(WarningLine(warning))
        for line in self._tables.data_plan.describe_planned_data_loads(self._folder.remaining_runs):
            self._notify(line)
        with suppress(ClusterError):  # remaining tables are listed at the end of the sweep
            await self._tables.drop_tables_of_legacy_release(self._clusters.config_with_cluster_address)
        self._folder.save()

    async def _run_and_save_report(self, run: SweepRun) -> None:
        """Execute one run, and save its report or its failure. An interrupted run saves nothing, so it runs again
        later."""
        try:
            document = await self._prepare_and_run(run)
        except YcsbpyError as error:
            if isinstance(error, NoScansError) and self._plan.is_suite and not self._options.needs_every_side:
                self._folder.skip_for_lack_of_scans(run.case)
            elif not self._stop.reason:
                self._record_failure(run, error)
            document = None
        await self._builds.release_after_runs()
        if document is not None and not self._stop.reason:
            self._save_report(run, document)
            self._notify_indented(_format_run_outcome(document))

    def _save_report(self, run: SweepRun, document: Document) -> None:
        environment = {**document.environment, "arguments": _masked_command_line(self._plan)}
        environment["sweep_block"] = f"{self._invocation}-{run.block}"
        if "label" in run.case.varied_settings and not (self._options.before or self._options.server):
            environment["unused_settings"] = {**environment.get("unused_settings", {}), "label": "it needs --before"}
        if run.case.has_own_store:
            environment["own_store"] = True
            document = _with_address_as_written(document)
        if warning := self._plan.plugin_warning:
            document = with_later_problems(document, make_problem(ProblemKind.WARNING, warning))
        document = self._builds.executed_code.record(run.case, replace(document, environment=environment))
        write_or_save_elsewhere(
            str(self._folder.path / run.report_file_name), lambda path: write_document(document, path)
        )
        self._has_report = True

    def _record_failure(self, run: SweepRun, error: YcsbpyError) -> None:
        exit_code = RunError.exit_code if isinstance(error, UsageError) else error.exit_code
        failure = make_problem(ProblemKind.FAILED, make_record_text_printable(str(error)), exit_code)
        if isinstance(error, ScriptError):
            failure = make_problem(
                ProblemKind.FAILED, error.problems[0].text, exit_code, cause=ProblemCause.SCRIPT_ERROR
            )
            self._groups_without_script_error.discard(_settings_that_affect_scenario(run.case))
        self._folder.state.failures[run.report_file_name] = failure
        self._folder.save()
        if self._groups_without_script_error or self._has_report:  # otherwise the sweep ends with this failure
            self._notify_indented(f"✗ {failure}")

    async def _prepare_and_run(self, run: SweepRun) -> Document | None:
        if run.case.has_own_store:
            return await self._run_on_own_store(run)
        case, config = run.case, self._clusters.config_with_cluster_address(run.case)
        await self._run_before_command(run, config, {})
        if not self._stop.reason and case.can_load_and_drop_tables:
            config = await self._tables.prepare_table(case, config)
        elif not make_database(case.database, config).keeps_data:  # each run loads its own data
            config = self._tables.data_plan.fill_config_from_existing_tables(case, config)
        database = await self._stop.unless_requested(self._builds.database_for_run(case))
        return None if database is None or self._stop.reason else await self._measure(case, database, config)

    async def _run_on_own_store(self, run: SweepRun) -> Document | None:
        with OwnStore(self._plan, run, self._folder.path) as store:
            if (database := await self._build_for(store)) is None:
                return None
            with store.blaming_ended_server():
                if not await self._start_store(store):
                    await self._load_store(store, database, make_worker_executor(self._workers_for_load))
                if self._stop.reason:
                    return None
                return await store.with_server_named(await self._measure(run.case, database, store.config))

    async def _run_before_command(self, run: SweepRun, config: Config, store_variables: Mapping[str, str]) -> None:
        if command := self._options.before:
            pd, timeout_s = ",".join(config.items("tikv.pd")), self._options.before_timeout
            await self._stop.unless_requested(execute_pre_run_command(command, run, pd, timeout_s, store_variables))

    async def _build_for(self, store: OwnStore) -> str | None:
        """Run ``--before``, and return the name of the store's database, with its build. ``None`` after a stop."""
        self._first_store_began_ns = self._first_store_began_ns or store.began_ns
        if self._options.before:  # it may build for later runs too
            store.began_ns = self._first_store_began_ns
        await self._run_before_command(store.run, store.config, store.variables)
        return await self._stop.unless_requested(self._builds.database_for_run(store.run.case))

    async def _start_store(self, store: OwnStore) -> bool:
        """Start a run's own store, and return whether it has the table. Raises ``YcsbpyError``."""
        has_table = bool(await self._stop.unless_requested(store.start(self._notify_indented)))
        if files := await self._stop.unless_requested(store.read_executed_files()):
            self._builds.executed_code.check_run(store.run.case, files)
        return has_table

    async def _load_store(self, store: OwnStore, database: str, executor: JobExecutor) -> None:
        """Load a run's own store. Raises ``YcsbpyError``."""
        if self._stop.reason or not store.run.case.job.workload.operation_names(Phase.LOAD):
            return
        job = Job.from_config("load", database, config_for_load(store.config))
        document = await self._run_job(job, executor)
        if script_errors := select_user_script_errors(document.headlines):
            raise ScriptError(script_errors, job.config.files)
        if (error := most_severe_error(document)) is not None:
            raise type(error)(f"its store was not loaded: {error}")

    def _make_job(self, case: SweepCase, database: str, config: Config) -> Job:
        if case.redacted_settings and not config.was_set("label"):
            config = config.with_value("label", case.name, "the sweep")
        return self._options.make_job(database, self._clients.with_engine_threads(config))

    async def _measure(self, case: SweepCase, database: str, config: Config) -> Document:
        options = self._options
        executor = make_worker_executor(options.workers, self._clients.max_auto_workers)
        if options.capacity:
            executor = make_capacity_search_executor(options.minutes, executor, options.max_rate)
        document = await self._run_job(self._make_job(case, database, config), executor)
        if script_errors := select_user_script_errors(document.headlines):
            raise ScriptError(script_errors)
        return document

    @property
    def _workers_for_load(self) -> str | None:
        """``--workers`` is ignored for a load, because the worker count of the measured runs may not suit it."""
        return None if self._options.workers is None else "1"

    async def _run_load_locally(self, job: Job) -> Document:
        return await self._run_job(job, make_worker_executor(self._workers_for_load))

    async def _run_job(self, job: Job, executor: JobExecutor) -> Document:
        stop = StopSignal()  # a job also stops itself, which must not end the sweep
        with self._stop.listening(stop.request):
            return await executor(job, observer=self._observer, notify=self._notify_indented, stop=stop)

    async def _drop_table(self, case: SweepCase) -> None:
        if self._clusters.is_started_by_sweep(case):
            self._tables.untrack_table(case)
        try:
            await self._tables.drop(case, self._clusters.config_with_cluster_address(case))
        except YcsbpyError as error:
            self._notify(WarningLine(str(error)))

    def _notify_indented(self, line: str) -> None:
        self._notify(f"  {line}")


def _with_address_as_written(document: Document) -> Document:
    """Leave the run's port out of what names its cluster, so that runs on new stores compare as equal."""
    if "pd" not in document.cluster:
        return document
    return replace(document, cluster={**document.cluster, "pd": document.everything["tikv.pd"]})


def _settings_that_affect_scenario(case: SweepCase) -> tuple[str, ...]:
    """Return a key for grouping the runs that would all hit the same bug in a scenario script.

    The key ignores settings such as the client count, rate and duration.
    """
    run_properties = {name for name, entry in case.config.properties.items() if entry.section is Section.RUN}
    return tuple(value for name, value in case.varied_settings.items() if name not in run_properties)


def _masked_command_line(plan: SweepPlan) -> list[str]:
    """Return the command line with its secrets masked, for reports; empty if called through the Python API."""
    arguments = sys.argv[1:]
    if arguments[:1] != ["sweep"]:
        return []
    tokens: list[str] = []
    for argument in arguments:
        tokens += argument.split("=", 1) if argument.startswith("--vary=") else [argument]
    configs = [case.job.config for case in plan.cases]
    secret = set.intersection(*(config.secret_names() for config in configs))  # known properties vary by variant
    secret |= {name for config in configs for name, entry in config.properties.items() if entry.secret}
    return mask_command_line(tokens, secret)


def _format_run_outcome(document: Document) -> str:
    if document.exit_code:
        return f"✗ {document.headlines[0]}"
    return (
        describe_capacity(document.capacity)[0]
        if document.capacity
        else document.phases[-1].glance(records=True).text()
    )
