"""Recognises the format of a trace, and reads it line by line."""

import os
from contextlib import closing
from itertools import chain, islice
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import MIB, NOT_UTF8, is_utf8, numbered_lines, path_for_display
from ycsbpy.errors import UsageError
from ycsbpy.wording import format_count
from ycsbpy.workload.trace_formats.basic_db import BasicDbFormat, is_basic_db_line
from ycsbpy.workload.trace_formats.cache_csv import detect_csv_format
from ycsbpy.workload.trace_formats.json_lines import JsonLinesFormat
from ycsbpy.workload.trace_formats.server_logs import detect_server_log

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator, Sequence

    from ycsbpy.workload.trace_formats.request import LineFormat, TraceRequest

FilePath = str | os.PathLike[str]

_MAX_LINE_BYTES = 65 * MIB  # the largest record, with its names
_MAX_PREAMBLE_BYTES = MIB
_MAX_LINES_BEFORE_HEADER = 100
_MAX_REPEATS, _MAX_MEAN_OP_COUNT = 1_000_000, 50
_UNKNOWN_FORMAT_MESSAGE = (
    'not a trace; expected lines like {"kind": "read", "key": "a"}, '
    "Twitter's CSV (time,key,key size,value size,client,operation,TTL), "
    "CSV whose header has the columns key and op, or YCSB's READ TABLE KEY [ … ]"
)


def trace_paths(trace: FilePath | Sequence[FilePath]) -> list[FilePath]:
    """Normalize a trace's path or paths to a list."""
    return [trace] if isinstance(trace, str | os.PathLike) else list(trace)


class TraceReader:
    """Reads the operations of one or more trace files in a single pass. Each file's format is detected separately.

    Raises ``UsageError`` with the location of an invalid line.
    """

    def __init__(self, trace: FilePath | Sequence[FilePath], table: str) -> None:
        paths = trace_paths(trace)
        if not paths:
            raise UsageError("a replay needs the file of a trace")
        self._paths, self._table = paths, table
        self.name = path_for_display(paths[0])
        if len(paths) > 1:
            self.name += f" and {format_count(len(paths) - 1, 'more file')}"
        self.first_unordered = ""
        """The location of the first out-of-order timestamp; empty if there is none so far."""
        self.is_at_end = False
        self.limits_repeats = False
        """Whether to refuse an ``op_count`` that makes a few lines into enough operations to fill a disk."""
        self._files: list[_TraceFile] = []
        for path in paths[1:]:  # a run with a limit may reach them late, or never
            if str(path) != "-" and (os.path.isfile(path) or not os.path.exists(path)):  # noqa: PTH110, PTH113
                _TraceFile(path, table).close()

    def __iter__(self) -> Iterator[TraceRequest]:
        is_first, last_at = True, None
        operations_left = _MAX_REPEATS
        for path in self._paths:
            self._files.append(file := _TraceFile(path, self._table))
            for number, requests in file:
                operations_left += _MAX_MEAN_OP_COUNT - len(requests)
                if operations_left < 0 and self.limits_repeats:
                    raise UsageError(
                        f"{file.name}:{number}: op_count adds up to more than the limit of {_MAX_REPEATS:,} plus "
                        f"{_MAX_MEAN_OP_COUNT} for each line; replay a part with operationcount"
                    )
                at = requests[0].timestamp_s
                if at != last_at and not is_first:
                    if at is None or last_at is None:
                        raise UsageError(f'{file.name}:{number}: expected a time ("at") on all lines or on none')
                    if at < last_at and not self.first_unordered:
                        self.first_unordered = f"line {number}{self._file_label(file)}"
                is_first, last_at = False, at
                yield from requests
        if is_first:
            raise UsageError(f"{self.name}: contains no operations")
        self.is_at_end = True

    @property
    def format_name(self) -> str:
        """The names of the trace formats detected so far."""
        return " and ".join(dict.fromkeys(form.name for file in self._files for form in file.formats))

    @property
    def timestamps_are_whole_seconds(self) -> bool:
        """Whether all timestamps so far were truncated to whole seconds."""
        return all(form.timestamps_are_whole_seconds for file in self._files for form in file.formats)

    def warnings(self) -> list[str]:
        """Return warnings about trace content that was ignored so far, such as unknown columns."""
        lines = []
        for file in self._files:
            lines += [line + self._file_label(file) for form in file.formats for line in form.warnings()]
            if file.is_empty:
                lines.append(f"{file.name} contains no operations")
        return list(dict.fromkeys(lines))

    def close(self) -> None:
        """Close the trace files, even if they were not read to the end."""
        for file in self._files:
            file.close()

    def _file_label(self, file: _TraceFile) -> str:
        return f" ({file.name})" if len(self._paths) > 1 else ""


class _TraceFile:
    """Reads one trace file. In concatenated CSV files, each header defines the columns of the rows after it."""

    def __init__(self, path: FilePath, table: str) -> None:
        self.name = path_for_display(path)
        self._lines = numbered_lines(path, _MAX_LINE_BYTES)
        self.formats, self._peeked_lines = self._detect_format(table)
        self.is_empty = True

    def __iter__(self) -> Iterator[tuple[int, Sequence[TraceRequest]]]:
        """Yield the line number and the operations of each line that has any."""
        if not self.formats:
            return
        parse = self.formats[0].parse_line
        for number, line in chain(self._peeked_lines, self._lines):
            try:
                requests = parse(line, number)
            except ValueError as error:
                following = detect_csv_format(line)
                if following is None or not following.has_header:
                    raise UsageError(f"{self.name}:{number}: {error if is_utf8(line) else NOT_UTF8}") from None
                self.formats.append(following)
                parse = following.parse_line
                continue
            if requests:
                self.is_empty = False
                yield number, requests

    def close(self) -> None:
        """Close the trace file, even if it was not read to the end."""
        self._lines.close()

    def _detect_format(self, table: str) -> tuple[list[LineFormat], list[tuple[int, str]]]:
        """Detect the trace format from the file's first lines, and return ``(parsers, lines)``.

        - ``parsers``: the matching parser, or none for an empty file. The caller appends to this list if the format
          changes later in the file.
        - ``lines``: the ``(line number, text)`` pairs that were read here and must still be parsed.

        A preamble of unrelated text is skipped if a CSV header or YCSB's output follows it.
        """
        other: list[tuple[int, str]] = []
        size = 0
        for count, (number, line) in enumerate(self._lines):
            first = [*other, (number, line)]
            if log := detect_server_log(line):
                self.close()
                raise UsageError(f"{self.name}: is {log}, not a trace; make a scenario from it with ycsbpy import")
            if is_basic_db_line(line):
                return [BasicDbFormat(table)], first[-1:]
            if line.lstrip().startswith("{"):
                return [JsonLinesFormat(self.name)], first
            if (size := size + len(line) + 16) > _MAX_PREAMBLE_BYTES:
                other = first
                break
            if count < _MAX_LINES_BEFORE_HEADER and (found := detect_csv_format(line)) is not None:
                return [found], [] if found.has_header else first
            if not line.startswith(("#", "sep=")):
                other = first[:1]
        self.close()
        if other:
            raise UsageError(f"{self.name}:{other[0][0]}: {_UNKNOWN_FORMAT_MESSAGE}")
        return [], []


class TraceStream:
    """Reads operations directly from trace files during a replay, starting over after the last one.

    An invalid line is treated as the end of the trace, so that the run is not aborted. Its message is stored in
    ``error``.
    """

    def __init__(self, paths: Sequence[FilePath], table: str) -> None:
        self._paths, self._table = paths, table
        self._requests, self._next = self._repeat_trace_forever(), 0
        self.error = ""
        self.operations_before_error = 0
        """The number of operations before the invalid line."""

    def __reduce__(self) -> tuple[type, tuple[Sequence[FilePath], str]]:
        return TraceStream, ([os.path.realpath(path) for path in self._paths], self._table)  # also /dev/stdin

    def request_at_index(self, number: int) -> TraceRequest:
        """Return the operation at an index. Access is fast as long as the indexes increase."""
        if number < self._next:
            self.close()
            self._requests, self._next = self._repeat_trace_forever(), 0
        skipped, self._next = number - self._next, number + 1
        return next(islice(self._requests, skipped, None))

    def close(self) -> None:
        """Close the file."""
        self._requests.close()

    def _repeat_trace_forever(self) -> Generator[TraceRequest]:
        while True:
            with closing(TraceReader(self._paths, self._table)) as reader:
                requests = iter(reader)
                yield next(requests)  # without one, there is nothing to repeat
                count = 1
                try:
                    for request in requests:
                        count += 1
                        yield request
                except UsageError as error:
                    self.error, self.operations_before_error = str(error), count
