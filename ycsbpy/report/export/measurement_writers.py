"""Opens, writes and closes the measurement files of a benchmark phase, such as histogram logs."""

from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import RunError
from ycsbpy.measure.sinks import MeasurementSinks
from ycsbpy.measure.summary import with_inner
from ycsbpy.ops import KIND_NAMES
from ycsbpy.report.export.go_ycsb_output import summary_table
from ycsbpy.report.export.go_ycsb_styles import regroup_by_go_ycsb_name
from ycsbpy.report.files import (
    StreamedOutputFiles,
    check_output_folder_exists,
    check_write_permission,
    open_for_writing,
    write_file,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.config import Latency, OutputSettings
    from ycsbpy.history.recorder import HistoryFile
    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.sinks import HistogramSink
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.export.hdrlog import CombinedHdrLog, PerSeriesHdrLogs
    from ycsbpy.report.export.raw_latencies import RawLatencyWriter


_SLOW_OUTPUT_THRESHOLD_NS = 50_000_000


@dataclass(slots=True)
class FileWriteResults:
    """Messages about a phase's output files: which were written, warnings, and write errors."""

    success_messages: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)


def check_outputs_writable(settings: OutputSettings) -> None:
    """Check that all files can be written, without changing those that exist. Raises ``UsageError``."""
    for path in (settings.tables_file, settings.write_log, settings.hlog, settings.history, settings.raw_file):
        if path:
            check_write_permission(path)
    for prefix in (settings.percentile_files, settings.hgrm, settings.logs):
        if prefix is not None:
            check_output_folder_exists(prefix)


class MeasurementWriters:
    """The open measurement files of one phase, such as histogram logs and raw latencies."""

    def __init__(self, settings: OutputSettings, show: Latency, names: Sequence[str] = KIND_NAMES) -> None:
        self._settings = settings
        self._latency_mode = show
        self._open_writers: list[tuple[Callable[[], None], StreamedOutputFiles]] = []
        self._raw: RawLatencyWriter | None = None
        self.history: HistoryFile | None = None
        sinks: list[HistogramSink] = []
        try:
            if settings.hlog:
                from ycsbpy.report.export.hdrlog import CombinedHdrLog

                sinks.append(
                    self._open_writer(
                        lambda files: CombinedHdrLog(files.register_output_file(settings.hlog), settings.log_unit)
                    )
                )
            if (prefix := settings.logs) is not None:
                from ycsbpy.report.export.hdrlog import PerSeriesHdrLogs

                sinks.append(
                    self._open_writer(
                        lambda files: PerSeriesHdrLogs(prefix, files.register_output_file, settings.log_unit)
                    )
                )
            if path := settings.history:
                from ycsbpy.history.recorder import HistoryFile

                self.history = self._open_writer(
                    lambda files: HistoryFile(path, open_for_writing(files.register_output_file(path)))
                )
            if settings.raw:
                from ycsbpy.report.export.raw_latencies import RawLatencyWriter

                lines = partial(RawLatencyWriter, as_go_ycsb=settings.as_go_ycsb, names=names)
                self._raw = self._open_writer(
                    lambda files: lines(settings.raw_file and files.register_output_file(settings.raw_file))
                )
        except BaseException:
            self.close()
            raise
        queue = self._raw.queue if self._raw is not None else None
        self.sinks = MeasurementSinks(queue, tuple(sinks), logs_read_modify_write_steps=settings.as_go_ycsb)

    def _open_writer[Writer: CombinedHdrLog | PerSeriesHdrLogs | HistoryFile | RawLatencyWriter](
        self, make: Callable[[StreamedOutputFiles], Writer]
    ) -> Writer:
        files = StreamedOutputFiles()
        writer = make(files)
        self._open_writers.append((writer.close, files))
        return writer

    def finish(self, summary: Summary) -> FileWriteResults:
        """Write the files that need the results of the whole phase, and close all files. Errors are returned, not
        raised, so that the result of the run is not lost."""
        messages = FileWriteResults()
        while self._open_writers:
            close, files = self._open_writers.pop()
            try:
                close()
                files.commit()
            except RunError as error:
                messages.problems.append(str(error))
        for write in (self._write_percentile_files, self._write_summary_file):
            try:
                write(summary, messages)
            except RunError as error:
                messages.problems.append(str(error))
        if self._raw is not None and self._raw.clients_blocked_ns > _SLOW_OUTPUT_THRESHOLD_NS:
            seconds = self._raw.clients_blocked_ns / NS_PER_SECOND
            messages.warnings.append(
                f"clients waited {seconds:.1f} s for raw lines to be written, which is included in the results"
            )
        return messages

    def _write_percentile_files(self, summary: Summary, messages: FileWriteResults) -> None:
        settings, series = self._settings, self._series_for_export(summary)
        if settings.percentile_files is not None:
            from ycsbpy.report.export.percentile_files import format_go_ycsb_percentiles, write_percentile_files

            written = write_percentile_files(
                series, settings.percentile_files, "-percentiles.txt", format_go_ycsb_percentiles
            )
            messages.success_messages += [f"latency spectrum of {name}: {path}" for name, path in written]
        if settings.hgrm is not None:
            from ycsbpy.report.export.percentile_files import format_hgrm, write_percentile_files

            written = write_percentile_files(series, settings.hgrm, ".hgrm", format_hgrm)
            messages.success_messages += [f"latency spectrum of {name}: {path}" for name, path in written]

    def _write_summary_file(self, summary: Summary, _done: FileWriteResults) -> None:
        if self._settings.tables_file and self._settings.summary:
            write_file(self._settings.tables_file, format_final_metrics(self._settings, summary, self._latency_mode))

    def abandon_blocked_writes(self) -> None:
        """Stop waiting for blocked writes, so that ``finish`` and ``close`` cannot hang. Thread-safe.

        Writes block if the per-operation latency log is piped to a program that has stopped reading.
        """
        if self._raw is not None:
            self._raw.abandon_blocked_writes()

    def close(self) -> None:
        """Close and discard any unfinished output files. Files from an earlier run at the same paths are kept."""
        while self._open_writers:
            close, files = self._open_writers.pop()
            with suppress(RunError):  # a more important exception is being raised
                close()
            files.discard()

    def _series_for_export(self, summary: Summary) -> dict[str, Series]:
        series = with_inner(summary.series, summary.inner)
        return regroup_by_go_ycsb_name(series) if self._settings.as_go_ycsb else dict(series)


@contextmanager
def open_measurement_writers(
    settings: OutputSettings, show: Latency, names: Sequence[str] = KIND_NAMES
) -> Iterator[MeasurementWriters]:
    """Open a phase's output files, such as histogram logs and raw latencies, for a ``with`` block.

    Raises ``UsageError`` if a file cannot be written.
    """
    check_outputs_writable(settings)
    writers = MeasurementWriters(settings, show, names)
    try:
        yield writers
    finally:
        writers.close()


def format_final_metrics(settings: OutputSettings, summary: Summary, show: Latency) -> str:
    """Format a phase's metrics in the configured style or exporter format, with a final newline."""
    if settings.exporter != "none":
        from ycsbpy.report.export.java_ycsb import export_summary

        return export_summary(settings.exporter, summary, show, settings.percentiles, settings.time_series_ms)
    return "".join(f"{line}\n" for line in summary_table(summary, show, settings))
