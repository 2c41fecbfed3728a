"""Runs a load or benchmark job from the command line: shows progress, prints the result and saves the reports."""

from __future__ import annotations

import errno
from contextlib import contextmanager, nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.java import runs_job_for_java_link
from ycsbpy.cli.terminal.echo import CliError, command_line_warnings
from ycsbpy.cli.terminal.printers import MachineReadablePrinter, make_result_printer
from ycsbpy.cli.terminal.signals import exit_immediately, ignore_first_interrupt, sigterm_as_interrupt
from ycsbpy.cli.terminal.streams import tolerate_output_errors
from ycsbpy.conclusion.report import with_later_problems, with_later_warnings
from ycsbpy.errors import ClusterError
from ycsbpy.fleet.launcher import make_worker_executor
from ycsbpy.jobs.build import LoadAlreadyComplete, build_job, build_resume_job
from ycsbpy.jobs.execute import most_severe_error, run_job
from ycsbpy.jobs.finalize import finalize_report, with_report_files
from ycsbpy.jobs.running_job import file_write_problem
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.measure.script_errors import ScriptError, select_user_script_errors
from ycsbpy.report.storage.file_messages import files_written_message
from ycsbpy.report.terminal.live_progress import make_live_progress
from ycsbpy.runner.stop import StopSignal
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.cli.flags.options import BenchArguments
    from ycsbpy.cli.terminal.printers import ResultPrinter
    from ycsbpy.jobs.baseline import Baseline
    from ycsbpy.jobs.during_plan import DuringPlan
    from ycsbpy.jobs.job import Job, JobExecutor
    from ycsbpy.measure.problems import Problem
    from ycsbpy.report.document import Document
    from ycsbpy.report.terminal.live_progress import LiveProgress

_CLOSED_OUTPUT_ERRNOS = (errno.EPIPE, errno.EIO)
_LONG_RUN_MIN_TIME_SERIES_POINTS = 10_000
"""The number of time-series samples above which a run's summary is printed before its reports are saved.

Saving so many samples takes seconds, and the user should not have to wait. If the process dies while saving, ``ycsbpy
report`` can recover the result from the run's journal file.
"""


def execute_load(arguments: BenchArguments, workers: str | None, *, resume: bool) -> None:
    """Execute ``ycsbpy load``: start or resume the load, and print its result."""
    if not resume:
        run_and_report(
            build_job("load", arguments.database, arguments.config()), arguments, make_worker_executor(workers)
        )
        return
    try:
        job = build_resume_job(arguments.database, arguments.config())
        run_and_report(job, arguments, make_worker_executor(workers), format_opening_message=_format_resume_position)
    except LoadAlreadyComplete:
        click.echo("the load is complete; nothing was written")


def _format_resume_position(job: Job) -> str:
    if job.ingests and not job.config.integer("insertstart"):
        return "--resume: the load ingests the records that are left"
    return f"--resume: the load begins at {job.config._format_record_number(job.config.integer('insertstart'))}"  # noqa: SLF001  ours


def execute_run(
    arguments: BenchArguments,
    workers: str | None,
    baseline: Baseline | None,
    junit_file: str,
    during: DuringPlan | None,
) -> None:
    """Execute ``ycsbpy run``: run the benchmark, and print its result."""
    job = build_job("run", arguments.database, arguments.config(), during=during)
    run_and_report(job, arguments, make_worker_executor(workers), baseline, junit_file=junit_file)


@contextmanager
def _print_warnings_on_failure(warnings: Sequence[str], notify: Callable[[str], None]) -> Iterator[None]:
    """Print the configuration's warnings if the ``with`` block raises ``ClusterError``.

    A warning may explain why connecting failed, for example that the password refers to an unset variable.
    """
    try:
        yield
    except ClusterError:
        for warning in warnings:
            notify(WarningLine(warning))
        raise


def _script_errors_that_failed_job(document: Document) -> list[Problem]:
    """Return the errors in the user's scenario script if they alone made the command fail, else an empty list."""
    script_errors = select_user_script_errors(document.headlines)
    consequences = (
        ProblemKind.LOAD_INCOMPLETE,
        ProblemKind.GAVE_UP,
        ProblemKind.SHARD_MISSING,
        ProblemKind.NOT_COMPARED,
    )
    others = (one for one in document.headlines if one.exit_code and one.kind not in consequences)
    return script_errors if all(problem in script_errors for problem in others) else []


def _announce_written_files(job: Job, document: Document, notify: Callable[[str], None]) -> None:
    """Tell the user which report files were written.

    Prints nothing if any report was not saved at its requested path, because the list would be wrong.
    """
    are_elsewhere = any(
        problem.kind in (ProblemKind.FILE_NOT_WRITTEN, ProblemKind.BASELINE_KEPT) for problem in document.headlines
    )
    if not are_elsewhere and (line := files_written_message([job.html_file, job.json_file, job.junit_file])):
        notify(line)


def _keep_or_remove_recovery_journal(job: Job, document: Document, *, was_printed: bool) -> None:
    """Update or delete the crash-recovery file of a finished run.

    - If the result could not be printed, save it in that file, from which ``ycsbpy report`` can recover it.
    - Otherwise, if a JSON or HTML report was requested, do nothing: saving the report deletes the file.
    - Otherwise, delete the file.
    """
    if not was_printed:
        with ignore_first_interrupt():
            job.recovery_journal.save_final_report(document)
    elif not (job.json_file or job.html_file):
        job.recovery_journal.remove()


def _save_and_print_result(
    job: Job, document: Document, printer: ResultPrinter, *, show_before_saving: bool
) -> Document:
    def show(result: Document, comparison: list[str]) -> None:
        if _script_errors_that_failed_job(result):
            printer.print_result_after_workload_bug(result)
        else:
            printer.print_result(result)
            if comparison:
                click.echo("\n" + "\n".join(comparison), err=not printer.prints_failure_reason)
        if show_before_saving and (job.json_file or job.html_file):
            printer.notify("writing the report …")

    with ignore_first_interrupt():
        saved, comparison = finalize_report(
            job, document, is_printed_later=True, before_saving=show if show_before_saving else None
        )
    if not show_before_saving:  # so that problems with standard output cannot prevent saving
        show(saved, comparison)
    return saved


def _choose_output(job: Job, arguments: BenchArguments) -> tuple[Job, ResultPrinter, LiveProgress | None]:
    """Return the job to run, its printer, and the live line if there is one."""
    if runs_job_for_java_link():
        from ycsbpy.cli.java.printer import prepare_link_job

        job, java_printer = prepare_link_job(job, arguments)
        if java_printer is not None:
            return job, java_printer, None
    line = make_live_progress(as_go_ycsb=job.outputs.as_go_ycsb)
    printer = make_result_printer(job, line, verbose=arguments.verbose, summary=arguments.force_human_readable)
    if job.config.as_go_ycsb and isinstance(printer, MachineReadablePrinter):
        from ycsbpy.cli.terminal.go_ycsb_printer import GoYcsbPrinter

        printer = GoYcsbPrinter(job, line, verbose=arguments.verbose)
        job = printer.divert_raw_lines(job)
    return job, printer, line


def _print_ending_of_link(printer: ResultPrinter, document: Document) -> None:
    """Print the warnings and the reason for a failure, which other printers leave for after the results."""
    printer.print_warnings(document)
    if (error := most_severe_error(document)) is not None:
        CliError(error).show()


def run_and_report(
    job: Job,
    arguments: BenchArguments,
    executor: JobExecutor | None = None,
    baseline: Baseline | None = None,
    add_checks: Callable[[Document], Document] = lambda document: document,
    junit_file: str = "",
    format_opening_message: Callable[[Job], str] | None = None,
) -> None:
    """Run a job, show its progress and result, and write its reports.

    - ``executor``: the function that runs the job, for example on worker processes.
    - ``add_checks``: called after the run, to add the results of further checks to the report.
    - ``baseline``: earlier results to compare with. A regression can fail the job.

    If the job fails, its most severe problem is raised as an exception.
    """
    job = with_report_files(job, arguments.json_file, arguments.html_file, baseline, junit_file)
    job, printer, line = _choose_output(job, arguments)

    unprinted_warnings = list(job.config.warnings)

    def begin(complete: Job) -> None:
        """Print the opening messages, once the job's properties have been completed from the table's manifest."""
        unprinted_warnings.clear()
        printer.set_job(complete)
        if format_opening_message is not None:
            printer.notify(format_opening_message(complete))
        for warning in complete.warnings:
            printer.notify(WarningLine(warning))

    if job.config_to_complete_from_db is None:
        begin(job)
        job = replace(job, on_config_completed=printer.set_job)
    else:
        job = replace(job, on_config_completed=begin)
    stop = StopSignal(last_resort=exit_immediately)
    output_errors: list[OSError] = []

    def on_lost_output(error: OSError) -> None:
        output_errors.append(error)
        if error.errno in _CLOSED_OUTPUT_ERRNOS and not stop.reason:
            # A second request would interrupt the operations in flight.
            stop.request()

    with sigterm_as_interrupt(), tolerate_output_errors(on_lost_output):
        with line or nullcontext(), _print_warnings_on_failure(unprinted_warnings, printer.notify):
            document = run_job(job, observer=printer, notify=printer.notify, stop=stop, executor=executor)
        document = with_later_warnings(add_checks(document), *command_line_warnings())
        is_long = sum(len(phase.windows) for phase in document.phases) > _LONG_RUN_MIN_TIME_SERIES_POINTS
        document = _save_and_print_result(job, document, printer, show_before_saving=is_long)
        if not (script_errors := _script_errors_that_failed_job(document)):
            _announce_written_files(job, document, printer.notify)
            if printer.ends_with_results:
                _print_ending_of_link(printer, document)
        printer.print_held_results()
    _keep_or_remove_recovery_journal(job, document, was_printed=not output_errors)
    if script_errors:
        raise ScriptError(script_errors, job.config.files)
    reasons = [error.strerror for error in output_errors if error.errno not in _CLOSED_OUTPUT_ERRNOS]
    problems = [file_write_problem(f"standard output: {reason}") for reason in reasons]
    has_unprinted_problem = is_long and has_problem(document.problems, ProblemKind.FILE_NOT_WRITTEN)
    is_all_printed = printer.ends_with_results or (printer.prints_failure_reason and not has_unprinted_problem)
    if is_all_printed and not problems:
        raise click.exceptions.Exit(document.exit_code)
    document = with_later_problems(document, *problems)
    printer.print_warnings(document)
    problem = most_severe_error(document)
    if problem is not None:
        raise problem
