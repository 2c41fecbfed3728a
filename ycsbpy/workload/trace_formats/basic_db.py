"""Parses the output of the ``basic`` database of YCSB and go-ycsb, which prints one line per operation amid other
text."""

import re
from functools import lru_cache

from ycsbpy.config.input_files import require_utf8
from ycsbpy.config.values import printable
from ycsbpy.ops import OpKind
from ycsbpy.workload.trace_formats.request import (
    MAX_FIELD_NAMES_IN_WARNING,
    MAX_SCAN_LENGTH,
    LineFormat,
    TraceRequest,
    format_name_list,
    pack_request_arguments,
    validate_key,
)

_OPERATION_PREFIX_PATTERN = re.compile(r"\s*(READ|SCAN|INSERT|UPDATE|DELETE)\s++(?!- Takes)", re.IGNORECASE | re.ASCII)
_OPERATION_PATTERN = re.compile(
    _OPERATION_PREFIX_PATTERN.pattern + r"(\S++)\s++(\S++)(?:\s++([0-9]{1,10}))?(?:\s++\[ ?(.*)\])?",
    _OPERATION_PREFIX_PATTERN.flags,
)
_KIND_BY_NAME = {kind.name: int(kind) for kind in OpKind}
_SYNTAX_HINTS = {
    "READ": " [ FIELD … ]",
    "SCAN": " COUNT [ FIELD … ]",
    "INSERT": " [ FIELD=VALUE … ]",
    "UPDATE": " [ FIELD=VALUE … ]",
    "DELETE": "",
}
_IGNORED_LINE_PATTERN = re.compile(r'[*"\[#]|\S+ +- Takes|Run finished|Using request')
_FIELD_NAME_PATTERN = re.compile(r"([\w.-]{0,1024}?)([0-9]{0,9})")
_MAX_FIELD_NAME_LENGTH = 1024 + 9


def is_basic_db_line(line: str) -> bool:
    """Whether a line starts like an operation printed by YCSB's ``basic`` database."""
    return _OPERATION_PREFIX_PATTERN.match(line) is not None


class BasicDbFormat(LineFormat):
    """Parses the output of YCSB's ``basic`` database, for replay on ``table``."""

    name = "output of YCSB's basic database"

    def __init__(self, table: str) -> None:
        self._table = table
        self._tables: set[str] = set()
        self._skipped = self._first_skipped = 0

    def parse_line(self, line: str, number: int) -> list[TraceRequest]:
        if (operation := _OPERATION_PATTERN.fullmatch(line.rstrip())) is None:
            if beginning := _OPERATION_PREFIX_PATTERN.match(line):
                raise _syntax_error(beginning[1].upper())
            if not _IGNORED_LINE_PATTERN.match(line):
                self._skipped, self._first_skipped = self._skipped + 1, self._first_skipped or number
            return []
        require_utf8(line)
        word, table, key, count, inside = operation.groups("")
        kind, scan_length = word.upper(), int(count) if count else 1
        if bool(count) != (kind == "SCAN") or scan_length > MAX_SCAN_LENGTH:
            raise _syntax_error(kind)
        if len(self._tables) <= MAX_FIELD_NAMES_IN_WARNING:
            self._tables.add(table)
        fields, values = None, None
        if kind in ("INSERT", "UPDATE"):
            values = _parse_field_value_pairs(kind, inside.removesuffix(" "))
        elif inside.strip().lower() != "<all fields>":
            fields = inside.split() or None
        details = pack_request_arguments((fields, values, scan_length)) if fields or values or count else None
        return [TraceRequest(None, _KIND_BY_NAME[kind], validate_key(key.encode()), None, 0, details)]

    def warnings(self) -> list[str]:
        tables = (
            f"operations on {format_name_list(sorted(self._tables))} go to the table {printable(self._table)} (--table)"
        )
        skipped = f"lines that are not operations are skipped: {self._skipped:,}, from line {self._first_skipped}"
        return [tables] * (self._tables != {self._table}) + [skipped] * bool(self._skipped)


def _parse_field_value_pairs(kind: str, text: str) -> dict[str, bytes]:
    first_field, equals, _ = text[: _MAX_FIELD_NAME_LENGTH + 1].partition("=")
    if not equals or (beginning_of_field := _field_start_pattern(first_field)) is None:
        raise _syntax_error(kind)
    parts = iter(beginning_of_field.split(f" {text}"))
    next(parts)  # nothing is before the first field
    return {name: next(parts).encode() for name in parts}


@lru_cache(maxsize=256)
def _field_start_pattern(first_field: str) -> re.Pattern[str] | None:
    """Return a regex that finds the start of each ``name=value`` pair in YCSB's output; ``None`` if ``first_field`` is
    not a valid name.

    Values can themselves contain spaces and equals signs. So if the first field has a name like ``field0``, only
    ``field<number>=`` starts a new pair.
    """
    if not first_field or (first := _FIELD_NAME_PATTERN.fullmatch(first_field)) is None:
        return None
    name = f"{re.escape(first[1])}[0-9]+" if first[2] else r"[\w.-]+"
    return re.compile(f" ({name})=")


def _syntax_error(kind: str) -> ValueError:
    return ValueError(f"expected {kind} TABLE KEY{_SYNTAX_HINTS[kind]}")
