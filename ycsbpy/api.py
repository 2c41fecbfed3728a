"""The library interface: load and run workloads from Python, also with your own drivers and workloads.

    import ycsbpy

    driver = ycsbpy.MemoryDriver()
    ycsbpy.load("workloada", driver=driver, recordcount=10_000)
    summary = ycsbpy.run(
        "workloada", driver=driver, recordcount=10_000,
        operationcount=100_000, threadcount=16,
    )
    print(ycsbpy.table(summary))

Pass properties as keyword arguments, or in ``properties={"tikv.pd": "10.0.1.5:2379"}`` if their name contains a dot
or is also that of an argument. Values can be Python values (``target=1000``) or strings; ``None`` sets nothing. Flags
that set a property work as arguments too: ``threads=16``, ``pd="10.0.1.5:2379"``, ``duration="30s"``, ``warmup=10``,
``allow_errors="1%"``.

Invalid settings raise the exceptions of ``ycsbpy.errors``. Failed operations and missed SLOs do not raise, so check the
summary's ``problems`` before you use its metrics.
"""

from __future__ import annotations

import asyncio
import inspect
import time
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.commands.compare_reports import compare
from ycsbpy.commands.find_capacity import build_capacity_job, make_capacity_search_executor
from ycsbpy.commands.replay import prepare_trace_replay
from ycsbpy.commands.verify_data import Verification
from ycsbpy.commands.verify_data import verify_data as verified
from ycsbpy.conclusion.report import with_later_warnings
from ycsbpy.config import Config, Placed
from ycsbpy.config.config import to_property_text
from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.drivers.database_names import DatabaseSource, database_as_text, parse_database_name_or_url
from ycsbpy.drivers.go_bindings import unused_checkout_warning
from ycsbpy.drivers.registry import DATABASE_TIKV, with_checkout
from ycsbpy.errors import Interrupted, UsageError
from ycsbpy.fleet.launcher import make_worker_executor
from ycsbpy.jobs.build import LoadAlreadyComplete, build_job, build_resume_job
from ycsbpy.jobs.command_config import Files, list_workload_sources, read_command_config
from ycsbpy.jobs.during_plan import Action, DuringPlan, plan_during
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.jobs.execute import run_job
from ycsbpy.jobs.finalize import finalize_report, read_baseline, with_report_files
from ycsbpy.jobs.program_control import Progress, with_progress_callback, with_stop_signal
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.script_errors import ScriptError, describe_script_errors, select_user_script_errors
from ycsbpy.measure.summary import Summary, problems_with_those_of_job
from ycsbpy.ops import is_error_from_python_exception
from ycsbpy.report.document import Document, deduplicated_warnings, write_document
from ycsbpy.report.storage.file_messages import wrong_extension_warning
from ycsbpy.runner.stop import StopSignal
from ycsbpy.scenario.definition import Scenario
from ycsbpy.scenario.workers_property import AUTO_WORKERS_KEYWORD
from ycsbpy.workload.base import Workload
from ycsbpy.workload.table_override import override_table
from ycsbpy.workload.user_errors import WorkloadCodeError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from typing import Any

    from ycsbpy.config import Command
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.baseline import Baseline
    from ycsbpy.jobs.job import Job, JobExecutor
    from ycsbpy.report.storage.report_sources import ReportSources
    from ycsbpy.tables.actions.drop import Dropped

__all__ = ["capacity", "compare", "drop", "load", "load_async", "replay", "run", "run_async", "table", "verify_data"]


def load(
    files: Files = (),
    *,
    database: DatabaseSource = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | type[Workload] | Scenario | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    stop: StopSignal | None = None,
    on_progress: Callable[[Progress], object] | None = None,
    resume: bool = False,
    go_ycsb: str | Path | None = None,
    **more: Any,
) -> Summary:
    """Load the records of a workload and return a summary.

    - ``files``: property files or names of built-in workloads. Later ones override earlier ones. One of them may be a
      scenario, a ``Workload`` class or object, or a Python file that defines either.
    - ``database``: a database's name, a connection URL, or a driver's class.
    - ``driver``: an open driver to use instead of ``database``. It stays open. If you opened it on an event loop, call
      ``load_async`` on that loop.
    - ``workload``: a class or an object that replaces the ``workload`` property.
    - ``workers``: a number of processes on this machine, ``"auto"``, or the address of a Dask scheduler.
    - ``save``: a file for the complete result. A name that ends with ``.html`` gives an HTML report. Any other name
      gives a JSON report, which ``ycsbpy compare``, ``ycsbpy report`` and ``read_document`` can read.
    - ``stop``: call its ``request()``, from any thread, to end early with the results so far.
    - ``on_progress``: a function that gets each second's ``Progress``. It is called on a thread of its own, so it may
      block. If it raises an exception, the work goes on, and the summary has a warning.
    - ``resume``: continue an interrupted load with its stored properties. If that load is already complete, the summary
      has no operations.
    - ``go_ycsb``: the folder of a checkout of go-ycsb or of a fork. ``database`` may then name any of its bindings.

    Raises ``UsageError``, ``DriverError`` or ``ClusterError`` if the load cannot start. Raises ``RunError``, with the
    file and the line, if the load fails because of a bug in a scenario.

    On the main thread, Ctrl-C, SIGTERM and SIGHUP stop the load instead of your program. The summary then has the
    results so far, and its ``stopped_by`` is ``interrupt``.
    """
    call = _BenchmarkRequest(
        files, database, {**(properties or {}), **more}, driver, workload, workers, save, stop, on_progress, go_ycsb
    )
    try:
        with call.using_workload():
            job = call.build_resume_job() if resume else call.build_job("load")
            return _load_summary(job, call.run(job))
    except LoadAlreadyComplete:
        return _empty_load_summary()


def run(
    files: Files = (),
    *,
    database: DatabaseSource = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | type[Workload] | Scenario | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    stop: StopSignal | None = None,
    on_progress: Callable[[Progress], object] | None = None,
    baseline: ReportSources | None = None,
    fail_on: str | Sequence[str] = (),
    fail_inconclusive: bool = True,
    junit: str | Path | None = None,
    check: bool | None = None,
    during: Action | Sequence[Action] | None = None,
    steady: str | float | None = None,
    go_ycsb: str | Path | None = None,
    **more: Any,
) -> Summary:
    """Run the operations of a workload and return a summary.

    The record count and format default to those that ``load`` stored in the database. See ``load`` for ``files``,
    ``database``, ``driver``, ``workload``, ``workers``, ``save``, ``stop``, ``on_progress`` and ``go_ycsb``.

    - ``baseline``, ``fail_on``, ``fail_inconclusive``: compare the result with earlier runs, as ``compare`` does. A
      gate that has not passed is listed in ``summary.problems``.
    - ``junit``: a file for JUnit XML.
    - ``check``: run the scenario's consistency checks afterwards. A failure is listed in ``summary.problems``, with
      ``exit_code`` set to 3.
    - ``during``: a shell command or a function to run under load, or a list of them. ``summary.impacts`` has what each
      has cost. ``steady`` is the time to measure before and after each, by default a minute.

    With ``check_writes=True``, ``summary.write_check`` says how many acknowledged probe writes the database has lost.
    """
    call = _BenchmarkRequest(
        files,
        database,
        {"check": check, **(properties or {}), **more},
        driver,
        workload,
        workers,
        save,
        stop,
        on_progress,
        go_ycsb,
    )
    earlier = read_baseline(baseline, fail_on, fail_inconclusive=fail_inconclusive)
    with call.using_workload():
        return _last_phase_summary(call.run(call.build_job("run", plan_during(during, steady)), earlier, junit))


async def load_async(
    files: Files = (),
    *,
    database: DatabaseSource = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | type[Workload] | Scenario | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    stop: StopSignal | None = None,
    on_progress: Callable[[Progress], object] | None = None,
    resume: bool = False,
    go_ycsb: str | Path | None = None,
    **more: Any,
) -> Summary:
    """Load the records of a workload on the running event loop. Use this with a ``Driver`` opened on that loop.

    The arguments are those of ``load``.
    """
    call = _BenchmarkRequest(
        files, database, {**(properties or {}), **more}, driver, workload, workers, save, stop, on_progress, go_ycsb
    )
    try:
        with call.using_workload():
            job = await asyncio.to_thread(call.build_resume_job) if resume else call.build_job("load")
            return _load_summary(job, await call.run_async(job))
    except LoadAlreadyComplete:
        return _empty_load_summary()


async def run_async(
    files: Files = (),
    *,
    database: DatabaseSource = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | type[Workload] | Scenario | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    stop: StopSignal | None = None,
    on_progress: Callable[[Progress], object] | None = None,
    baseline: ReportSources | None = None,
    fail_on: str | Sequence[str] = (),
    fail_inconclusive: bool = True,
    junit: str | Path | None = None,
    check: bool | None = None,
    during: Action | Sequence[Action] | None = None,
    steady: str | float | None = None,
    go_ycsb: str | Path | None = None,
    **more: Any,
) -> Summary:
    """Run a workload on the current event loop and return a summary. This is the async version of ``run``."""
    call = _BenchmarkRequest(
        files,
        database,
        {"check": check, **(properties or {}), **more},
        driver,
        workload,
        workers,
        save,
        stop,
        on_progress,
        go_ycsb,
    )
    earlier = read_baseline(baseline, fail_on, fail_inconclusive=fail_inconclusive)
    with call.using_workload():
        job = await asyncio.to_thread(call.build_job, "run", plan_during(during, steady))
        return _last_phase_summary(await call.run_async(job, earlier, junit))


def capacity(
    files: Files = (),
    *,
    database: DatabaseSource = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | type[Workload] | Scenario | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    minutes: float = 3.0,
    max_rate: float | None = None,
    baseline: ReportSources | None = None,
    fail_on: str | Sequence[str] = (),
    fail_inconclusive: bool = True,
    junit: str | Path | None = None,
    go_ycsb: str | Path | None = None,
    **more: Any,
) -> Document:
    """Find the highest throughput that meets the SLOs in ``slo``, and return the report.

    ``minutes`` is the approximate time budget, and ``max_rate`` is the highest request rate to try. The other arguments
    are those of ``run``, except ``stop`` and ``on_progress``.

    The result is ``report.capacity.rate``. If the search has no result, ``report.capacity`` is ``None``, and the error
    messages in ``report.headlines`` give the reason.
    """
    call = _BenchmarkRequest(
        files, database, {**(properties or {}), **more}, driver, workload, workers, save, go_ycsb=go_ycsb
    )
    earlier = read_baseline(baseline, fail_on, fail_inconclusive=fail_inconclusive)
    search = make_capacity_search_executor(minutes, call.make_job_executor(), max_rate)
    with call.using_workload():
        job = build_capacity_job(
            call.database_name, call.build_workload_config(), minutes, driver=driver, workload=call.custom_workload
        )
        return call.run(job, earlier, junit, search)


def replay(
    trace: str | Path | Sequence[str | Path],
    files: Files = (),
    *,
    database: DatabaseSource = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    properties: Mapping[str, object] | None = None,
    save: str | Path | None = None,
    speed: float | None = None,
    preload: bool = False,
    keep_misses: bool = False,
    go_ycsb: str | Path | None = None,
    **more: Any,
) -> Summary:
    """Replay a recorded log of database operations (a trace), and return a summary.

    - ``trace``: a file, or a list of files.
    - ``speed``: a multiple of the recorded speed.
    - ``preload``: first insert the records that the operations will access.
    - ``keep_misses``: if a read found no record when it was recorded, do not preload that record, so that the read
      misses again.

    The other arguments are those of ``load``.
    """
    call = _BenchmarkRequest(files, database, {**(properties or {}), **more}, driver, report_path=save, go_ycsb=go_ycsb)
    config = call.config_without_workload_object()
    with prepare_trace_replay(
        trace, call.database_name, config, speed=speed, preload=preload, keep_misses=keep_misses, driver=driver
    ) as job:
        return _last_phase_summary(call.run(job))


def verify_data(
    files: Files = (),
    *,
    database: DatabaseSource = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    logs: str | Path | Sequence[str | Path] = (),
    go_ycsb: str | Path | None = None,
    **more: Any,
) -> Verification:
    """Verify the data: read every loaded record, or run the checks of a scenario.

    Pass the ``logs`` that loads and runs have written (property ``writelog``) to prove that no acknowledged write was
    lost. The other arguments are those of ``load``.

    Raises ``DataIntegrityError`` if a record is missing or wrong, and ``ClusterError`` if a record cannot be read.
    """
    call = _BenchmarkRequest(
        files, database, {**(properties or {}), **more}, driver, None, workers, save, go_ycsb=go_ycsb
    )
    if driver is not None and not driver.needs_tikv:
        _reject_loop_bound_driver(driver, "name the database instead")
    names = [str(log) for log in ((logs,) if isinstance(logs, str | Path) else logs)]
    result = verified(
        call.database_name,
        call.config_without_workload_object(),
        call.run,
        logs=names,
        driver=driver,
        on_workers=workers not in (None, 1, AUTO_WORKERS_KEYWORD),
    )
    if result.error is not None:
        raise result.error
    return result


def drop(
    files: Files = (),
    *,
    database: DatabaseSource = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    properties: Mapping[str, object] | None = None,
    all_keys: bool = False,
    go_ycsb: str | Path | None = None,
    **more: Any,
) -> Dropped:
    """Delete the benchmark table and ycsbpy's metadata about it, without asking for confirmation.

    The property ``table`` names the table. Keys that merely share the table's prefix are kept, unless
    ``all_keys`` is set.

    The result has the ``table``, the numbers of ``deleted`` and ``kept`` keys, the first kept key as ``example``, and
    ``remarks`` for the user. ``is_whole`` means that the table was dropped in one step, without counting keys, and
    ``was_described`` that it had a manifest.

    Raises ``ClusterError`` if there is no cluster or the cluster fails. If a drop fails halfway, call ``drop`` again to
    finish it.
    """
    from ycsbpy.commands import drop as dropping

    call = _BenchmarkRequest(files, database, {**(properties or {}), **more}, driver, go_ycsb=go_ycsb)
    if driver is not None and not driver.needs_tikv:
        _reject_loop_bound_driver(driver, "name the database instead")
    return dropping.drop(call.database_name, call.config_without_workload_object(), all_keys=all_keys, driver=driver)


def table(summary: Summary | Document) -> str:
    """Format a benchmark's results as a text table, as on the command line but without colours."""
    from ycsbpy.report.formatting.details import format_report_footer
    from ycsbpy.report.terminal.result_view import ResultView, as_text

    if isinstance(summary, Document):
        if not summary.phases:
            raise UsageError("table: this report has no measurements; its headlines say why")
        summary = _last_phase_summary(summary)
    report = summary._report  # noqa: SLF001  hidden from users
    return as_text(
        ResultView(summary, problems_with_those_of_job(summary), notes=format_report_footer(report) if report else ())
    )


@dataclass(frozen=True, slots=True)
class _BenchmarkRequest:
    """Turns the arguments that all API functions share into a job, and runs it."""

    workload_sources: Files
    database: DatabaseSource
    property_values: Mapping[str, object]
    driver: Driver | SyncDriver | None = None
    workload: Workload | type[Workload] | Scenario | None = None
    worker_count_or_dask_address: str | int | None = None
    report_path: str | Path | None = None
    stop: StopSignal | None = None
    on_progress: Callable[[Progress], object] | None = None
    go_ycsb: str | Path | None = None

    def __post_init__(self) -> None:
        driver, workload = self.driver, self.workload
        if driver is not None and not isinstance(driver, Driver | SyncDriver):
            to_name = 'to name one, write database="memory", or database=MyStore for a class'
            raise UsageError(f"driver: pass an open driver, not {driver!r:.80}; {to_name}")
        if workload is not None and not isinstance(workload, Workload | Scenario | type):
            to_name = 'write properties={"workload": "closedeconomy"}'
            raise UsageError(f"workload: pass a Workload object, not {workload!r:.80}; to name one, {to_name}")
        if not isinstance(self.stop, StopSignal | None):
            raise UsageError(f"stop: pass a ycsbpy.StopSignal, not {self.stop!r:.80}")
        if self.on_progress is not None and not callable(self.on_progress):
            raise UsageError(f"on_progress: pass a function, not {self.on_progress!r:.80}")
        if inspect.iscoroutinefunction(self.on_progress):
            raise UsageError("on_progress: is called on a thread of its own; write def instead of async def")

    @property
    def database_name(self) -> str:
        if self.driver is not None:
            return self.driver.name
        return with_checkout(parse_database_name_or_url(database_as_text(self.database))[0], self.go_ycsb)

    @property
    def _sources(self) -> list[str | Scenario | Workload | type[Workload]]:
        return list_workload_sources(self.workload_sources, self.workload)

    @property
    def custom_workload(self) -> Workload | None:
        workloads = [source for source in self._sources if isinstance(source, Workload)]
        if len(workloads) > 1:
            raise UsageError(f"a command runs one workload, not {len(workloads)}")
        return workloads[0] if workloads else None

    def build_workload_config(self, *, may_be_endless: bool = False) -> Config:
        values = dict(self.property_values)
        duration, check = values.pop("duration", None), values.pop("check", None)
        flags: dict[str, str] = {}
        database: str | DriverBase | None = self.driver
        if database is None:
            database, flags = self.database_name, parse_database_name_or_url(database_as_text(self.database))[1]
        if duration is not None:
            flags["maxexecutiontime"] = Placed(to_property_text(duration), "duration")
        config = read_command_config(
            database, self._sources, flags=flags, arguments=values, may_be_endless=may_be_endless
        )
        if self.go_ycsb is not None and (warning := unused_checkout_warning(self.database_name)):
            config = config.with_warning(warning)
        if check is None:
            return config
        name = "check" if "check" in config.properties else "check.after"  # a scenario may have such a parameter
        return config.with_value(name, str(check).lower(), "check")

    def config_without_workload_object(self) -> Config:
        """Build the configuration for a function that would ignore a ``Workload`` object, and its table."""
        if self.custom_workload is not None:
            raise UsageError("only load, run and capacity take a Workload object; pass its class or its file")
        return self.build_workload_config()

    @contextmanager
    def using_workload(self) -> Iterator[None]:
        """Point a workload object at the configured table, and let the program catch its workload's own exceptions."""
        workload = self.custom_workload
        try:
            with nullcontext() if workload is None else override_table(workload, self.build_workload_config()):
                yield
        except WorkloadCodeError as error:
            original = error.__cause__ or error  # a worker sends only the message
            raise original from original.__cause__

    def build_job(self, command: Command, during: DuringPlan | None = None) -> Job:
        return build_job(
            command,
            self.database_name,
            self.build_workload_config(may_be_endless=command == "run"),
            driver=self.driver,
            workload=self.custom_workload,
            during=during,
        )

    def build_resume_job(self) -> Job:
        if self.custom_workload is not None:
            raise UsageError("resume: the workload is made from the stored properties; name it instead of passing it")
        return build_resume_job(self.database_name, self.build_workload_config(), driver=self.driver)

    def make_job_executor(self) -> JobExecutor:
        executor = make_worker_executor(
            None if self.worker_count_or_dask_address is None else str(self.worker_count_or_dask_address)
        )
        if self.stop is not None:
            executor = with_stop_signal(executor, self.stop)
        return executor if self.on_progress is None else with_progress_callback(executor, self.on_progress)

    def run(
        self,
        job: Job,
        baseline: Baseline | None = None,
        junit: str | Path | None = None,
        executor: JobExecutor | None = None,
    ) -> Document:
        job = self._job_with_report_paths(job, baseline, junit)
        return _finalize_report(job, _run_and_wait(job, executor or self.make_job_executor()))

    async def run_async(self, job: Job, baseline: Baseline | None = None, junit: str | Path | None = None) -> Document:
        job = self._job_with_report_paths(job, baseline, junit)
        return _finalize_report(job, await self.make_job_executor()(job))

    def _job_with_report_paths(self, job: Job, baseline: Baseline | None, junit: str | Path | None) -> Job:
        file = "" if self.report_path is None else str(self.report_path)
        json_file, html_file = ("", file) if file.endswith(".html") else (file, "")
        return with_report_files(job, json_file, html_file, baseline, str(junit or ""))


def _run_and_wait(job: Job, executor: JobExecutor) -> Document:
    """Run a job and block until it ends. Ctrl-C stops the job, and the results so far are returned.

    If an event loop is already running, as in a notebook, the job runs on another thread.
    """
    if not _is_event_loop_running():
        return run_job(job, executor=executor)
    _reject_loop_bound_driver(job.driver, f"write await ycsbpy.{job.command}_async(...)")
    stop = StopSignal()
    return run_blocking(executor(job, stop=stop), stop.request)


def _reject_loop_bound_driver(driver: DriverBase | None, advice: str) -> None:
    if _is_event_loop_running() and isinstance(driver, Driver) and not driver.any_loop:
        raise UsageError(f"this driver belongs to the running event loop: {advice}")


def _is_event_loop_running() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


def _finalize_report(job: Job, document: Document) -> Document:
    own = {**document.environment, "arguments": []}  # sys.argv belongs to the program that uses the library
    if warning := wrong_extension_warning(job.json_file, "JSON"):
        document = with_later_warnings(document, f"save={warning}")
    return finalize_report(job, replace(document, environment=own))[0]


def _load_summary(job: Job, document: Document) -> Summary:
    """Return the summary of a load, or raise the bugs that have failed it, because resuming would only repeat them.

    Those are the scenario's exceptions, and statements that always fail. A single rejected one may be due to the data.
    """
    summary = _last_phase_summary(document)
    raising = [one.kind for one in summary.errors if one.is_mistake and is_error_from_python_exception(one.error)]
    script_errors = select_user_script_errors(document.headlines) or describe_script_errors(summary, raising)
    if document.exit_code and script_errors:
        raise ScriptError(script_errors, job.config.files)
    return summary


def _last_phase_summary(document: Document) -> Summary:
    """Return the summary of the report's last phase, with all of the report's problems and warnings."""
    if not document.phases:
        raise Interrupted("interrupted before the first operation")
    problems = list(document.headlines)
    if document.is_embedded:
        problems.append(make_problem(ProblemKind.NOT_A_BENCHMARK, "the stores were embedded ones"))
    problems += [make_problem(ProblemKind.WARNING, text) for text in deduplicated_warnings(document)]
    summary = replace(document.phases[-1], problems=tuple(problems), _job_problems=())
    object.__setattr__(summary, "_report", document)
    return summary


def save_report(document: Document, path: str) -> None:
    """Write the report for ``Summary.save``."""
    from ycsbpy.report.page.run_report import write_html_report

    (write_html_report if path.endswith(".html") else write_document)(document, path)


def _empty_load_summary() -> Summary:
    note = make_problem(ProblemKind.LOAD_COMPLETE, "nothing was written")
    return Summary("load", time.time_ns(), 0, 0, 0, None, Accounting(), {}, {}, problems=(note,))
