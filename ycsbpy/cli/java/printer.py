"""Prints a load or a run on the streams of Java YCSB: results on standard output, and all else on standard error."""

import math
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click

from ycsbpy.cli.java import WRITTEN_WORDS_KEY
from ycsbpy.cli.java.arguments import BASIC_DRIVER, JavaArguments
from ycsbpy.cli.java.results import (
    Counted,
    cleanup_entries,
    final_entries,
    format_decimal,
    format_remaining_time,
    format_status_latencies,
    java_position,
)
from ycsbpy.cli.terminal import echo
from ycsbpy.cli.terminal.printers import ResultPrinter
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.masking import mask_command_line, replace_control_chars, sanitize_for_output
from ycsbpy.measure.summary import with_inner
from ycsbpy.ops import TOTAL
from ycsbpy.report.document import job_facts_of
from ycsbpy.report.export.go_ycsb_output import format_properties
from ycsbpy.report.export.java_ycsb import format_entries
from ycsbpy.report.files import write_file
from ycsbpy.report.formatting.detail_titles import ReportLineTitle
from ycsbpy.report.formatting.details import format_report_footer, phase_details
from ycsbpy.report.formatting.diagnosis import format_diagnosis
from ycsbpy.report.formatting.impacts import format_impacts
from ycsbpy.version import __version__
from ycsbpy.wording import WarningLine, without_warning_prefix
from ycsbpy.workload.registry import ConfigWithWorkload

if TYPE_CHECKING:
    from ycsbpy.cli.flags.options import BenchArguments
    from ycsbpy.jobs.job import Job
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Interval, Summary
    from ycsbpy.report.document import Document

_DETAILS_ALWAYS_SHOWN = (ReportLineTitle.ERRORS, ReportLineTitle.SLOS)


def prepare_link_job(job: Job, arguments: BenchArguments) -> tuple[Job, JavaPrinter | None]:
    """Return the job of ``ycsb load`` or ``ycsb run``, and its printer unless the user has chosen another format."""
    assert isinstance(arguments, JavaArguments)
    if job.database == BASIC_DRIVER:
        job = replace(job, preload_record_count=0)
    if job.outputs.exporter == "none" or arguments.force_human_readable or isinstance(job.config, ConfigWithWorkload):
        return job, None
    return job, JavaPrinter(job, arguments)


class JavaPrinter(ResultPrinter):
    """Prints Java YCSB's opening lines, status lines and final block."""

    ends_with_results = True

    def __init__(self, job: Job, arguments: JavaArguments) -> None:
        super().__init__(job, None, verbose=arguments.verbose)
        self._binding = arguments.binding
        self._progress: PhaseProgress | None = None
        self._reported = Counted({}, {})
        self._reported_ns = 0
        self._reported_records = 0
        self._reported_short_batch = 0
        self._final_blocks: list[str] = []
        secrets = job.config.secret_names() - arguments.java_property_names(job.config)
        words = mask_command_line(click.get_current_context().meta[WRITTEN_WORDS_KEY], secrets)
        opening = f"Command line: {' '.join(words)}\nYCSB Client ycsbpy {__version__}\n\nLoading workload..."
        click.echo(replace_control_chars(opening), err=True)

    def set_job(self, job: Job) -> None:
        super().set_job(job)
        click.echo("Starting test.", err=True)
        if job.database == BASIC_DRIVER and job.config.boolean("basicdb.verbose"):
            click.echo("\n".join(format_properties(job.properties_for_display())))
        if job.settings.batch_size > 1:
            self.notify(WarningLine("each record is shown with the latency of its whole batch"))
        if job.settings.report_interval_s:
            self._print_status(0, "0 operations; ")

    def notify(self, text: str) -> None:
        """Print a message. Parsers take any line that has ``", "`` twice for a result, so it gets no-break spaces."""
        self._printed_messages.add(sanitize_for_output(without_warning_prefix(text)))
        text = sanitize_for_output(text)
        echo.notify(text.replace(", ", ",\N{NO-BREAK SPACE}") if text.count(", ") > 1 else text)

    def progress(self, progress: PhaseProgress) -> None:
        super().progress(progress)
        self._progress = progress

    def interval(self, interval: Interval) -> None:
        batch = interval.batch
        short_batch = self._progress.counts.short_batch if self._progress else 0
        self._reported = Counted.of(with_inner(interval.total, interval.total_inner), batch, short_batch)
        short_in_window = short_batch - self._reported_short_batch
        self._reported_short_batch = short_batch
        window = Counted.of(with_inner(interval.window, interval.window_inner), batch, short_in_window)
        records = interval.total[TOTAL].count * batch - short_batch if TOTAL in interval.total else 0
        self._print_interval(interval.end_ns, records, window, self._estimate_completion())

    def _print_interval(self, end_ns: int, records: int, window: Counted, estimate: str) -> None:
        text = f"{records} operations; "
        if records:
            rate = max(0, records - self._reported_records) * NS_PER_SECOND / max(1, end_ns - self._reported_ns)
            text += f"{format_decimal(rate)} current ops/sec; "
        only_mean = not self._job.config.text("measurementtype").startswith("hdrhistogram")
        text += estimate + format_status_latencies(window, self._job.settings.shown_latency, only_mean=only_mean)
        self._print_status(end_ns, text)
        self._reported_ns, self._reported_records = end_ns, records

    def _estimate_completion(self) -> str:
        progress, limits = self._progress, []
        if progress is None:
            return ""
        elapsed = progress.elapsed_ns / NS_PER_SECOND
        if progress.planned and progress.ended:
            limits.append(elapsed * progress.planned / progress.ended)
        if progress.seconds:
            limits.append(progress.seconds)
        remaining = math.ceil(min(limits, default=0) - elapsed)
        return f"est completion in {format_remaining_time(remaining)} " if remaining > 0 else ""

    def _print_status(self, elapsed_ns: int, text: str) -> None:
        now = datetime.now().astimezone()
        time = f"{now:%Y-%m-%d %H:%M:%S}:{now.microsecond // 1000:03}"
        line = f"{sanitize_for_output(self._job.config.text('label'))}{time} {elapsed_ns // NS_PER_SECOND} sec: {text}"
        click.echo(line, err=True)
        if self._job.outputs.time_series_ms:
            click.echo(line)

    def print_result(self, document: Document) -> None:
        for phase in document.phases:
            counted = Counted.of(with_inner(phase.series, phase.inner), phase.batch, phase.short_batch)
            if self._job.settings.report_interval_s and (rest := counted.since(self._reported)).series:
                self._print_interval(phase.elapsed_ns, phase.records, rest, "")
            self._write_final_block(phase, counted, job_facts_of(document).closing_ns)
            self._print_details(document, phase)

    def print_held_results(self) -> None:
        click.echo("".join(self._final_blocks), nl=False)

    def _write_final_block(self, phase: Summary, counted: Counted, closing_ns: int) -> None:
        job, outputs = self._job, self._job.outputs
        verifies = not job.config.is_default("dataintegrity")
        show = job.settings.shown_latency
        entries = [
            *final_entries(phase, counted, self._binding, show, outputs, verifies=verifies),
            *cleanup_entries(closing_ns, phase.clients, show, outputs.percentiles),
        ]
        text = format_entries(outputs.exporter, sorted(entries, key=lambda entry: java_position(entry[0])))
        if not outputs.tables_file:
            self._final_blocks.append(text)
        elif Path(outputs.tables_file).is_file() and not outputs.tables_file.startswith(("/dev/", "/proc/")):
            write_file(outputs.tables_file, text)  # the job has checked the file, and written it with ycsbpy's names

    def _print_details(self, document: Document, phase: Summary) -> None:
        """Print what the user has asked for or must know. With ``-v``, print all that ycsbpy's result has."""
        for line in format_impacts(phase):
            self.notify(line)
        details = [*phase_details(phase, self._job.settings.shown_latency), *format_report_footer(document)]
        for title, text in [*details, *format_diagnosis(phase)]:
            if self._verbose or title in _DETAILS_ALWAYS_SHOWN:
                self.notify(f"{title}: {text}")
