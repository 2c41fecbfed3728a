"""Writes HdrHistogram interval logs, from which existing tools can read each time window's latency distribution.

A log starts with comments (the format and the start of the run) and a header line. Each further line covers one
operation type in one time window, as ``Tag=READ,start,length,max,histogram``:

- ``start``, ``length``: the time window, in seconds.
- ``max``: the histogram's largest value, divided by a million.
- ``histogram``: the latencies in nanoseconds or microseconds, in the V2 compressed encoding as base64.

The log has no lines for the total, because tools can merge the tags.

Compressing a histogram takes about a millisecond, so a separate thread does this instead of the event loop.
"""

import re
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from typing import TYPE_CHECKING, TextIO

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import RunError, UsageError
from ycsbpy.measure.histogram import encode_histogram_base64, encode_histogram_in_us
from ycsbpy.measure.summary import INTENDED, with_inner
from ycsbpy.ops import TOTAL
from ycsbpy.report.export.go_ycsb_styles import to_java_ycsb_series_name
from ycsbpy.report.files import check_output_folder_exists, open_for_writing

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.measure.count_types import Series

_LOG_FORMAT_VERSION = "1.3"
_DIVISOR_FOR_INTERVAL_MAX_COLUMN = 1_000_000
_TIME_UNIT_NAMES = {"ns": "nanoseconds", "us": "microseconds"}
_NO_SERIES: Mapping[str, Series] = {}
_COLUMN_HEADER = '"StartTimestamp","Interval_Length","Interval_Max","Interval_Compressed_Histogram"'


class _HdrLogWriter:
    """Base class of the HdrHistogram log writers. Writes in a background thread, and keeps the first error."""

    def __init__(self, unit: str) -> None:
        self._unit = unit
        self._pool = ThreadPoolExecutor(1, thread_name_prefix="ycsbpy-hlog")
        self._started_ns = time.time_ns()
        self._error: OSError | None = None

    def on_phase_start(self, started_wall_ns: int) -> None:
        self._started_ns = started_wall_ns

    def add_window_latencies(
        self,
        start_ns: int,
        end_ns: int,
        series: Mapping[str, Series],
        read_modify_write_steps: Mapping[str, Series] = _NO_SERIES,
    ) -> None:
        self._pool.submit(self._write, start_ns, end_ns, series)

    def _write(self, start_ns: int, end_ns: int, series: Mapping[str, Series]) -> None:
        if self._error is not None:
            return
        try:
            for name, counts in _histograms_by_tag(series):
                self._write_line(name, _format_interval(start_ns, end_ns, counts, self._unit))
        except OSError as error:
            self._error = error
        except UsageError as error:  # the file of a new series cannot be created
            self._error = OSError(0, str(error))

    def _write_line(self, name: str, line: str) -> None:
        raise NotImplementedError

    def _close(self, path: str, files: Iterable[TextIO]) -> None:
        self._pool.shutdown()
        for file in files:
            try:
                file.close()
            except OSError as error:
                self._error = self._error or error
        if self._error is not None:
            raise RunError(f"{path}: could not be written: {self._error.strerror}")


class CombinedHdrLog(_HdrLogWriter):
    """Writes one HdrHistogram log for all operation types. Each line has a tag, such as ``Tag=READ``."""

    def __init__(self, path: str, unit: str = "ns") -> None:
        """Open the log file. Raises ``UsageError`` if it cannot be written."""
        super().__init__(unit)
        self._path = path
        self._file = open_for_writing(path)

    def on_phase_start(self, started_wall_ns: int) -> None:
        super().on_phase_start(started_wall_ns)
        self._file.write(_format_header("all operations, by tag", started_wall_ns, self._unit))

    def _write_line(self, name: str, line: str) -> None:
        tag = re.sub(r'[\s,;"]', "_", name)  # the format has no quotes
        self._file.write(f"Tag={tag},{line}\n")
        self._file.flush()

    def close(self) -> None:
        """Finish the log. Raises ``RunError`` if it is incomplete."""
        self._close(self._path, [self._file])


class PerSeriesHdrLogs(_HdrLogWriter):
    """Writes one HdrHistogram log per operation type and outcome, such as ``<prefix>READ.hdr``, as Java YCSB does."""

    def __init__(self, prefix: str, resolve_path: Callable[[str], str] = str, unit: str = "ns") -> None:
        """Check that files with this prefix can be created, or raise ``UsageError``.

        ``resolve_path`` maps each log's name to the path that is actually written.
        """
        super().__init__(unit)
        self._prefix = prefix
        self._resolve_path = resolve_path
        self._files: dict[str, TextIO] = {}
        check_output_folder_exists(prefix)

    def add_window_latencies(
        self,
        start_ns: int,
        end_ns: int,
        series: Mapping[str, Series],
        read_modify_write_steps: Mapping[str, Series] = _NO_SERIES,
    ) -> None:
        super().add_window_latencies(start_ns, end_ns, with_inner(series, read_modify_write_steps))

    def _write_line(self, name: str, line: str) -> None:
        name = to_java_ycsb_series_name(name)
        file = self._files.get(name)
        if file is None:
            file = self._files[name] = open_for_writing(self._resolve_path(f"{self._prefix}{name}.hdr"))
            file.write(_format_header(name, self._started_ns, self._unit))
        file.write(line + "\n")
        file.flush()

    def close(self) -> None:
        """Finish the logs. Raises ``RunError`` if one is incomplete."""
        self._close(f"{self._prefix}*.hdr", self._files.values())


def _format_header(title: str, started_wall_ns: int, unit: str) -> str:
    started = started_wall_ns / NS_PER_SECOND
    when = datetime.fromtimestamp(started, UTC).isoformat(timespec="milliseconds")
    comments = (
        f"[Logging for: {title}]",
        f"[Histogram log format version {_LOG_FORMAT_VERSION}]",
        f"[StartTime: {started:.3f} (seconds since epoch), {when}]",
        f"[BaseTime: {started:.3f} (seconds since epoch)]",
        f"[Values: {_TIME_UNIT_NAMES[unit]}]",
    )
    return "".join(f"#{comment}\n" for comment in comments) + _COLUMN_HEADER + "\n"


def _histograms_by_tag(series: Mapping[str, Series]) -> Iterator[tuple[str, LatencyCounts]]:
    for name, entry in sorted(series.items()):
        if name != TOTAL:
            if entry.count:  # it is 0 if all due operations were dropped
                yield name, entry.service
            if entry.response is not None:
                yield INTENDED + name, entry.response


def _format_interval(start_ns: int, end_ns: int, counts: LatencyCounts, unit: str) -> str:
    start, length = start_ns / NS_PER_SECOND, (end_ns - start_ns) / NS_PER_SECOND
    if unit == "us":
        largest, encoded = counts.max_ns // 1000, encode_histogram_in_us(counts)
    else:
        largest, encoded = counts.max_ns, encode_histogram_base64(counts)
    return f"{start:.3f},{length:.3f},{largest / _DIVISOR_FOR_INTERVAL_MAX_COLUMN:.3f},{encoded}"
