"""Parses the CSV logs of cache requests that Twitter and Meta have published. The logs have the sizes of keys and
values, but not the values themselves.

Sources: ``README.md`` of github.com/twitter/cache-trace, and ``KVReplayGenerator.h`` of github.com/facebook/CacheLib.
"""

import csv
import re
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.config.settings import MAX_KEY_BYTES, MAX_ROW_BYTES
from ycsbpy.config.values import printable
from ycsbpy.ops import OpKind
from ycsbpy.workload.trace_formats.request import (
    MAX_TIMESTAMP,
    MAX_TTL,
    LineFormat,
    TraceRequest,
    format_name_list,
    parse_iso_timestamp,
    validate_key,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

_TWITTER_COLUMNS = ("timestamp", "key", "key_size", "value_size", "client_id", "operation", "ttl")
_CACHELIB_COLUMNS = ("key", "op", "size", "op_count", "key_size", "ttl")
_COLUMN_ALIASES = {
    "timestamp": "optime",
    "time": "optime",
    "anonymizedkey": "key",
    "valuesize": "size",
    "operation": "op",
}
_FALLBACK_ALIASES = {"at": "optime", "kind": "op", "command": "op"}
"""Further names of columns, which apply only if no column has the usual name."""
_KNOWN_COLUMNS = {
    "key",
    "op",
    "optime",
    "size",
    "keysize",
    "ttl",
    "opcount",
    "clientid",
    "cachehits",
    "usecase",
    "subusecase",
    "",
}
_KIND_BY_COMMAND = {
    **dict.fromkeys(("get", "gets", "get_lease", "read"), int(OpKind.READ)),
    **dict.fromkeys(("set", "set_lease", "add", "replace", "cas", "insert", "put"), int(OpKind.INSERT)),
    **dict.fromkeys(("append", "prepend", "incr", "decr", "update"), int(OpKind.UPDATE)),
    **dict.fromkeys(("delete", "del"), int(OpKind.DELETE)),
}
_WRITE_KINDS = (int(OpKind.INSERT), int(OpKind.UPDATE))
_MAX_REQUESTS_PER_CSV_ROW = 1_000_000
_MAX_PARSE_CACHE_ENTRIES, _MAX_CACHED_CELL_LENGTH = 4096, 32
_KEY_PADDING_BYTE = b"."
"""The byte that pads a key to the key size given in the trace.

CacheLib pads with "0", but that would make the keys "1" and "10" identical.
"""


def detect_csv_format(line: str) -> CacheCsvFormat | None:
    """Detect a CSV trace format from a header or first row, and return its parser; ``None`` if it is not recognised."""
    for separator in ",;\t|":
        cells = _split_cells(line, separator)
        tokens = [cell.strip().lower() for cell in cells]
        if {"key", "op"} <= set(_canonical_column_names(cells)):
            return CacheCsvFormat("CSV with a header", cells, separator, has_header=True)
        if len(cells) >= len(_TWITTER_COLUMNS) and tokens[-2] in _KIND_BY_COMMAND:
            return CacheCsvFormat("Twitter's CSV", _TWITTER_COLUMNS, separator)
        if len(cells) > len(_TWITTER_COLUMNS) and tokens[-3] in _KIND_BY_COMMAND and not tokens[-1]:
            return CacheCsvFormat("Twitter's CSV", (*_TWITTER_COLUMNS, ""), separator)
        if 3 <= len(cells) <= len(_CACHELIB_COLUMNS) and tokens[1] in _KIND_BY_COMMAND:
            return CacheCsvFormat("CacheLib's CSV", _CACHELIB_COLUMNS[: len(cells)], separator)
    return None


class CacheCsvFormat(LineFormat):
    """Parses a Twitter or CacheLib CSV trace with the given columns."""

    timestamps_are_whole_seconds = True

    def __init__(self, name: str, columns: Sequence[str], separator: str, *, has_header: bool = False) -> None:
        self.name, self.has_header = name, has_header
        self._columns, self._separator = [column.strip() for column in columns], separator
        indexes = {name: index for index, name in enumerate(_canonical_column_names(columns))}
        self._key, self._op = indexes["key"], indexes["op"]
        self._time = self._column_parser(indexes.get("optime"), self._parse_seconds)
        self._size = self._column_parser(indexes.get("size"), self._parse_size)
        self._key_size = self._column_parser(indexes.get("keysize"), partial(_parse_int, maximum=MAX_KEY_BYTES))
        self._ttl = self._column_parser(indexes.get("ttl"), partial(_parse_int, maximum=MAX_TTL))
        self._count = self._column_parser(
            indexes.get("opcount"), partial(_parse_int, maximum=_MAX_REQUESTS_PER_CSV_ROW, default=1)
        )
        self._has_times = "optime" in indexes
        self._has_sizes = "size" in indexes
        self._first_write_without_size = 0
        """The line of the first write whose size is empty; 0 if there is none."""

    def parse_line(self, line: str, number: int) -> list[TraceRequest]:
        cells = _split_cells(line, self._separator)
        if (extra := len(cells) - len(self._columns)) > 0:  # Twitter's keys can contain commas, without quotes
            parts = slice(self._key, self._key + extra + 1)
            cells[parts] = [self._separator.join(cells[parts])]
        kind = _KIND_BY_COMMAND.get(cells[self._op].strip().lower()) if extra >= 0 else None
        if kind is None:
            cells = [cell.strip() for cell in cells]
            if cells == self._columns or not any(cells) or line.startswith(("#", "sep=")):  # as in joined files
                return []
            if extra:
                expected = printable(", ".join(self._columns))
                raise ValueError(f"expected {len(self._columns)} columns, not {len(self._columns) + extra}: {expected}")
            raise _invalid_cell_error(self._columns[self._op], cells[self._op], f"one of {', '.join(_KIND_BY_COMMAND)}")
        if not (text := cells[self._key].strip()):
            raise _invalid_cell_error(self._columns[self._key], cells[self._key], "a string")
        cells.append("")  # the cell of each column that this trace does not have
        time, size, key_size, ttl, count = self._time, self._size, self._key_size, self._ttl, self._count
        key = text.encode().ljust(key_size[cells[key_size.index]], _KEY_PADDING_BYTE)
        request = TraceRequest(
            time[cells[time.index]], kind, validate_key(key), size[cells[size.index]], ttl[cells[ttl.index]]
        )
        if not request.value_size and kind in _WRITE_KINDS and not cells[size.index].strip():
            self._first_write_without_size = self._first_write_without_size or number
        return [request] * count[cells[count.index]]

    def warnings(self) -> list[str]:
        names = zip(self._columns, _canonical_column_names(self._columns), strict=True)
        unknown = [column for column, name in names if name not in _KNOWN_COLUMNS]
        lines = [f"unknown columns are ignored: {format_name_list(unknown)}"] if unknown else []
        if self._first_write_without_size and not self._has_sizes:
            lines.append('there is no column "size", so each write stores fieldcount fields of fieldlength bytes')
        elif self._first_write_without_size:
            lines.append(f"writes with an empty size store 0 bytes (from line {self._first_write_without_size})")
        return lines

    def _column_parser[Number](
        self, index: int | None, parse: Callable[[str, str], Number]
    ) -> _MemoizingColumnParser[Number]:
        if index is None:
            return _MemoizingColumnParser(-1, partial(parse, ""))
        return _MemoizingColumnParser(index, partial(parse, self._columns[index]))

    def _parse_size(self, column: str, cell: str) -> int | None:
        return _parse_int(column, cell, MAX_ROW_BYTES) if self._has_sizes else None

    def _parse_seconds(self, column: str, cell: str) -> float | None:
        if not self._has_times:
            return None
        try:
            at: float | None = float(cell)
        except ValueError:
            at = parse_iso_timestamp(cell)
        if at is None or not abs(at) <= MAX_TIMESTAMP:
            raise _invalid_cell_error(column, cell, "a number of seconds or an ISO 8601 time")
        if not at.is_integer():
            self.timestamps_are_whole_seconds = False
        return at


class _MemoizingColumnParser[Number](dict[str, Number]):
    """A memoizing parser for one numeric CSV column: ``parser[text]`` returns the number. Caching pays because traces
    repeat their values."""

    __slots__ = ("_parse", "index")

    def __init__(self, index: int, parse: Callable[[str], Number]) -> None:
        self.index, self._parse = index, parse

    def __missing__(self, cell: str) -> Number:
        number = self._parse(cell)
        if len(self) == _MAX_PARSE_CACHE_ENTRIES:
            self.clear()
        if len(cell) <= _MAX_CACHED_CELL_LENGTH:
            self[cell] = number
        return number


def _parse_int(column: str, cell: str, maximum: int, default: int = 0) -> int:
    try:
        number = int(cell.removesuffix(".0"))
    except ValueError:
        number = _parse_scientific_int(cell) if cell.strip() else default
    if not 0 <= number <= maximum:
        raise _invalid_cell_error(column, cell, f"a whole number from 0 to {maximum}")
    return number


def _invalid_cell_error(column: str, cell: str, expected: str) -> ValueError:
    return ValueError(f'{printable(column, 40)} is "{printable(cell, 40)}"; expected {expected}')


def _parse_scientific_int(text: str) -> int:
    """Parse an integer in a spreadsheet's scientific notation, such as ``1.0E+01``. Return -1 for anything else,
    including the ambiguous ``1.000``."""
    with suppress(ValueError):
        if "e" in text.lower() and (number := float(text)).is_integer():
            return int(number)
    return -1


def _canonical_column_names(columns: Sequence[str]) -> list[str]:
    plain = (re.sub(r"[\W_]", "", column.lower()) for column in columns)
    names = [_COLUMN_ALIASES.get(name, name) for name in plain]
    aliases = {alias: name for alias, name in _FALLBACK_ALIASES.items() if name not in names}
    return [aliases.get(name, name) for name in names]


def _split_cells(line: str, separator: str) -> list[str]:
    if '"' in line:
        try:
            return next(csv.reader([line], delimiter=separator, skipinitialspace=True, strict=True))
        except csv.Error:
            pass  # the quotes are part of a key
    return line.removesuffix("\n").split(separator)
