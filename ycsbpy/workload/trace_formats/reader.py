"""Recognises the format of a trace, and reads it line by line."""

from __future__ import annotations

from contextlib import closing
from itertools import chain, islice
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import MIB, file_name, numbered_lines
from ycsbpy.errors import UsageError
from ycsbpy.workload.trace_formats.basic_db import BasicDb, is_basic_db
from ycsbpy.workload.trace_formats.cache_csv import csv_format
from ycsbpy.workload.trace_formats.own import OwnFormat

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator
    from os import PathLike

    from ycsbpy.workload.trace_formats.request import LineFormat, Request

__all__ = ["TraceReader", "TraceStream"]

_LONGEST_LINE = 65 * MIB  # the largest record, with its names
_LONGEST_PREAMBLE = MIB
_MOST_TITLES = 100
_EXPECTED = (
    'not a trace; expected lines like {"kind": "read", "key": "a"}, '
    "Twitter's CSV (time,key,key size,value size,client,operation,TTL), "
    "CacheLib's CSV with the columns key, op and size, or YCSB's READ TABLE KEY [ … ]"
)


class TraceReader:
    """The operations of a file, which can be read once. Raises ``UsageError`` with the line that is wrong."""

    def __init__(self, path: str | PathLike[str], table: str) -> None:
        self.name = file_name(path)
        self.first_unordered = 0
        """The first line whose time is before that of the line above it; 0 if there is none so far."""
        self._lines = numbered_lines(path, _LONGEST_LINE)
        self.format, self._first = self._recognised(table)

    def __iter__(self) -> Iterator[Request]:
        parse, last = self.format.requests, None
        for number, line in chain(self._first, self._lines):
            try:
                requests = parse(line, number)
            except ValueError as error:
                raise UsageError(f"{self.name}:{number}: {error}") from None
            if not requests:
                continue
            if last is not None and (at := requests[0].at) != last.at:
                if at is None or last.at is None:
                    raise UsageError(f'{self.name}:{number}: expected a time ("at") on all lines or on none')
                if at < last.at:
                    self.first_unordered = self.first_unordered or number
            last = requests[0]
            yield from requests
        if last is None:
            raise UsageError(f"{self.name}: contains no operations")

    def close(self) -> None:
        """Close the file, also if it was not read to its end."""
        self._lines.close()

    def _recognised(self, table: str) -> tuple[LineFormat, list[tuple[int, str]]]:
        """The format, and the lines that it has to read again. Only a header and YCSB's operations may follow other
        text; otherwise the first line is a damaged one."""
        other: list[tuple[int, str]] = []
        size = 0
        for count, (number, line) in enumerate(self._lines):
            first = [*other, (number, line)]
            if is_basic_db(line):
                return BasicDb(table), first[-1:]
            if line.lstrip().startswith("{"):
                return OwnFormat(self.name), first
            if (size := size + len(line) + 16) > _LONGEST_PREAMBLE:
                other = first
                break
            if count < _MOST_TITLES and (found := csv_format(line)) is not None:
                return found, [] if found.has_header else first
            if not line.startswith(("#", "sep=")):
                other = first[:1]
        self.close()
        raise UsageError(f"{self.name}:{other[0][0]}: {_EXPECTED}" if other else f"{self.name}: contains no operations")


class TraceStream:
    """The operations of a file, read while they are replayed. After the last one, it begins again. A wrong line counts
    as the end, so that the run keeps its figures; ``error`` then says what was wrong."""

    def __init__(self, path: str | PathLike[str], table: str) -> None:
        self._path, self._table = path, table
        self._requests, self._next = self._repeated(), 0
        self.error = ""

    def request(self, number: int) -> Request:
        """The operation at a place. This is quick if the places rise."""
        if number < self._next:
            self.close()
            self._requests, self._next = self._repeated(), 0
        skipped, self._next = number - self._next, number + 1
        return next(islice(self._requests, skipped, None))

    def close(self) -> None:
        """Close the file."""
        self._requests.close()

    def _repeated(self) -> Generator[Request, None, None]:
        while True:
            with closing(TraceReader(self._path, self._table)) as reader:
                requests = iter(reader)
                yield next(requests)  # without one, there is nothing to repeat
                try:
                    yield from requests
                except UsageError as error:
                    self.error = str(error)
