"""Prints the results of ``load`` and ``run``: for people on a terminal, or in go-ycsb's format or JSON for programs."""

import shutil
import sys
from abc import ABC, abstractmethod
from dataclasses import replace
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.terminal.echo import command_line_warnings, wrap_for_terminal
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.settings import format_setting
from ycsbpy.config.values import Latency
from ycsbpy.drivers.registry import prints_operations
from ycsbpy.errors import UsageError
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.measure.verdict_lines import select_problems_to_show
from ycsbpy.report.document import deduplicated_warnings
from ycsbpy.report.export.go_ycsb_output import (
    format_end_of_run_banner,
    format_interval_metrics,
    format_properties,
    with_go_ycsb_properties,
)
from ycsbpy.report.export.measurement_writers import format_final_metrics
from ycsbpy.report.formatting.details import describe_next_step, format_report_footer, phase_details
from ycsbpy.report.formatting.diagnosis import format_diagnosis
from ycsbpy.report.formatting.impacts import format_impacts
from ycsbpy.report.formatting.stages import format_rate_stage_table
from ycsbpy.report.terminal.live_progress import without_zero_errors
from ycsbpy.runner.stop import MISTAKE
from ycsbpy.wording import WarningLine, format_rate, without_warning_prefix

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Interval, Summary
    from ycsbpy.report.document import Document
    from ycsbpy.report.terminal.live_progress import LiveProgress

_ASSUMED_SCREEN_LINES = 20
_FORMAT_PROPERTIES = ("outputstyle", "exporter", "measurementtype")


def make_result_printer(job: Job, line: LiveProgress | None, *, verbose: bool, summary: bool = False) -> ResultPrinter:
    """Create a human-readable or a machine-readable printer for a job's results.

    By default, the output is human-readable only if it goes to a terminal and the user has chosen no output format.

    ``summary`` (the flag ``--summary``) forces human-readable output. Combining it with an explicit output format
    raises ``UsageError``.
    """
    form_given = _has_explicit_output_format(job)
    if summary and form_given:
        chosen = [format_setting(job.config, name) for name in _FORMAT_PROPERTIES if _sets_format(job, name)]
        settings = " and ".join(["--summary", *chosen[:1]])
        raise UsageError(f"{settings}: standard output can have only one format; leave one of them out")
    kind = HumanReadablePrinter if summary or (sys.stdout.isatty() and not form_given) else MachineReadablePrinter
    return kind(job, line, verbose=verbose)


def _sets_format(job: Job, name: str) -> bool:
    return job.config.was_set(name) and (name == "outputstyle" or not job.config.is_default(name))


def _has_explicit_output_format(job: Job) -> bool:
    return job.config.was_set("outputstyle") or job.outputs.stdout_is_data or not job.outputs.summary


class ResultPrinter(ABC):
    """The base class of result printers. It handles the live status line and messages on standard error."""

    prints_failure_reason = False
    """Whether this printer's output includes the reason for a failure. If not, the caller must report the reason."""
    ends_with_results = False
    """Whether the results wait for ``print_held_results``, because no other line may follow them."""

    def __init__(self, job: Job, line: LiveProgress | None, *, verbose: bool) -> None:
        self._job = job
        self._live_line = line
        self._verbose = verbose
        self._printed_messages = set(map(sanitize_for_output, command_line_warnings()))
        self._has_warned_of_few_clients = False
        self._queries: int | None = None
        """The queries so far, in a run of an SQL scenario."""
        self._queries_before_interval = 0

    def set_job(self, job: Job) -> None:
        """Replace the job whose settings are printed.

        Settings can change after connecting: for example, an unset ``recordcount`` is read from the table's metadata.
        """
        self._job = job

    @abstractmethod
    def interval(self, interval: Interval) -> None:
        """Print the metrics of one reporting interval."""

    @abstractmethod
    def print_result(self, document: Document) -> None:
        """Print the final result."""

    def print_held_results(self) -> None:  # noqa: B027  most printers hold nothing back
        """Print the results that must be the command's last lines."""

    def print_result_after_workload_bug(self, document: Document) -> None:  # noqa: B027  people need nothing
        """Called instead of ``print_result`` if a bug in the scenario script failed the job. The default prints
        nothing."""

    def notify(self, text: str) -> None:
        """Print a message to standard error."""
        self._printed_messages.add(sanitize_for_output(without_warning_prefix(text)))
        text = sanitize_for_output(text)
        if self._live_line is not None:
            self._live_line.print(wrap_for_terminal(text, sys.stderr), whole=True)
        else:
            click.echo(wrap_for_terminal(text, sys.stderr), err=True)

    def progress(self, progress: PhaseProgress) -> None:
        """Update the live status line."""
        click.echo(nl=False)  # flush standard output, which ends the run if nobody can read it any more
        self._queries = progress.queries if progress.counts.sql_scenario and self._job.command == "run" else None
        if self._live_line is not None:
            self._live_line.progress(progress)

    def problem(self, problem: Problem) -> None:
        """Print a problem as soon as it occurs."""
        if problem.kind in (ProblemKind.TOO_FEW_CLIENTS, ProblemKind.FEW_CLIENTS):
            if self._has_warned_of_few_clients:  # the warm-up and each worker report this separately
                return
            self._has_warned_of_few_clients = True
        self.notify(WarningLine(str(problem)))

    def print_warnings(self, document: Document) -> None:
        """Print the report's problems and warnings that have not been printed yet.

        The problem that fails the command is skipped, because the caller raises it as an error.
        """
        problems = document.headlines[1:] if document.exit_code else document.headlines
        for text in (*map(str, select_problems_to_show(problems)), *deduplicated_warnings(document)):
            if text not in self._printed_messages:
                self.notify(WarningLine(text))

    def _print_stdout(self, text: str) -> None:
        """Print to standard output. On a terminal, the text appears above the live progress line."""
        if self._live_line is not None and sys.stdout.isatty():
            self._live_line.print(text, whole=True)
        else:
            click.echo(text)

    def _format_interval(self, interval: Interval) -> str:
        glance = interval.glance(service=self._job.settings.shown_latency is Latency.OP, records=True)
        target = "" if interval.target is None else f"   target {format_rate(interval.target)}"
        qps = ""
        if self._queries is not None and interval.seconds:
            qps = f"   {format_rate((self._queries - self._queries_before_interval) / interval.seconds)} QPS"
            self._queries_before_interval = self._queries
        line = glance.line(interval.end_ns / NS_PER_SECOND) + qps + target
        return without_zero_errors(line) if self._job.outputs.as_go_ycsb else line


class HumanReadablePrinter(ResultPrinter):
    """Prints human-readable results for a terminal."""

    prints_failure_reason = True

    def __init__(self, job: Job, line: LiveProgress | None, *, verbose: bool) -> None:
        super().__init__(job, line, verbose=verbose)
        self._lines_since_message: dict[str, int] = {}
        """Maps each printed message to the number of lines printed after it, to detect that it has scrolled away."""

    def interval(self, interval: Interval) -> None:
        self._print_stdout(self._format_interval(interval))
        self._lines_since_message = {
            text: self._lines_since_message.get(text, 0) + 1 for text in self._printed_messages
        }

    def _was_recently_printed(self, warning: object) -> bool:
        """Return whether the warning was printed during the run and has not scrolled off the screen."""
        text = sanitize_for_output(str(warning))
        return text in self._printed_messages and self._lines_since_message.get(text, 0) < _ASSUMED_SCREEN_LINES

    def print_result(self, document: Document) -> None:
        from ycsbpy.report.formatting.brief import brief_report_footer
        from ycsbpy.report.terminal.result_view import ResultView, render_notices, show

        if self._verbose:
            properties = format_properties(self._job.properties_for_display(include_defaults=True))
            click.echo("\n".join(properties))
        shown = select_problems_to_show(document.headlines)
        problems = [one for one in shown if one is shown[0] or one.exit_code or not self._was_recently_printed(one)]
        known = set(map(sanitize_for_output, self._job.warnings))
        warnings = [
            text
            for text in deduplicated_warnings(document)
            if text not in known and not self._was_recently_printed(text)
        ]
        if document.capacity is not None:
            from ycsbpy.report.formatting.capacity_curve import capacity_report_lines

            show(render_notices(problems, warnings))
            click.echo("\n" * bool(problems) + "\n".join(capacity_report_lines(document)))
            return
        click.echo()
        is_brief = sys.stdout.isatty() and not self._verbose
        footer = brief_report_footer(document) if is_brief else format_report_footer(document)
        footer += describe_next_step(document)
        for phase in document.phases:
            show(ResultView(phase, problems, warnings, footer, self._job.settings.shown_latency, is_brief))
        if not document.phases:
            show(render_notices(problems, warnings))


class MachineReadablePrinter(ResultPrinter):
    """Prints machine-readable results to standard output, by default in go-ycsb's format.

    Messages go to standard error. The header, which lists the properties, is delayed until the first measurements
    arrive. A job that cannot connect therefore prints only its error.
    """

    def __init__(self, job: Job, line: LiveProgress | None, *, verbose: bool) -> None:
        super().__init__(job, line, verbose=verbose)
        width = shutil.get_terminal_size().columns if sys.stdout.isatty() else None
        self._outputs = replace(job.outputs, width=width)
        self._header_printed = False

    def set_job(self, job: Job) -> None:
        super().set_job(job)
        if prints_operations(job.database, job.config):  # they follow the header
            self._print_header_once()

    def _print_header_once(self) -> None:
        if not self._header_printed:
            self._header_printed = True
            properties = self._job.properties_for_display(include_defaults=self._verbose)
            if self._outputs.as_go_ycsb:
                properties = with_go_ycsb_properties(properties, self._job.config)
            self._print_info_lines(format_properties(properties))

    def progress(self, progress: PhaseProgress) -> None:
        # A script error may end the run before its first result.
        if not any(error.is_mistake for error in progress.error_counts):
            self._print_header_once()
        super().progress(progress)

    def print_result_after_workload_bug(self, document: Document) -> None:
        """Print the metrics of a job that failed because of a bug in the user's scenario script.

        If the bug aborted the run or no operation succeeded, the metrics mean little. They are then printed only if the
        user explicitly chose an output format. The same applies to a failed load.
        """
        has_metrics = document.command == "run" and any(
            phase.accounting.ok and phase.stopped_by != MISTAKE for phase in document.phases
        )
        if has_metrics or _has_explicit_output_format(self._job):
            self._print_header_once()
            for phase in document.phases:
                self._print_metrics(phase)

    def interval(self, interval: Interval) -> None:
        outputs, show = self._outputs, self._job.settings.shown_latency
        self._print_header_once()
        if outputs.exporter == "none" and outputs.summary:  # other formats have no interval lines
            self._print_stdout("\n".join(format_interval_metrics(interval, show, outputs)))
        if self._live_line is None:
            self.notify(self._format_interval(interval))

    def print_result(self, document: Document) -> None:
        show = self._job.settings.shown_latency
        self._print_header_once()
        if document.capacity is not None:
            from ycsbpy.report.formatting.capacity_curve import capacity_report_lines

            self._print_info_lines(capacity_report_lines(document))
            return
        for phase in document.phases:
            self._print_metrics(phase)
            stages = format_rate_stage_table(phase, service=show is Latency.OP)
            for line in (*format_impacts(phase), *stages):
                click.echo(line, err=True)
            for title, text in [*phase_details(phase, show), *format_report_footer(document)]:
                click.echo(wrap_for_terminal(f"{title}: {text}", sys.stderr), err=True)
            for index, (title, text) in enumerate(format_diagnosis(phase)):
                label = f"{title}:" if index == 0 else ""
                click.echo(wrap_for_terminal(f"{label:{len(title) + 1}} {text}", sys.stderr), err=True)
            for title, text in describe_next_step(document):
                click.echo(wrap_for_terminal(f"{title}: {text}", sys.stderr), err=True)

    def _print_metrics(self, phase: Summary) -> None:
        self._print_banner(phase)
        self._print_tables(phase)

    def _print_banner(self, phase: Summary) -> None:
        self._print_info_lines(format_end_of_run_banner(phase))

    def _print_tables(self, phase: Summary) -> None:
        if self._outputs.summary and not self._outputs.tables_file:
            click.echo(format_final_metrics(self._outputs, phase, self._job.settings.shown_latency), nl=False)

    def _print_info_lines(self, lines: list[str]) -> None:
        click.echo("\n".join(lines), err=self._job.outputs.stdout_is_data)
