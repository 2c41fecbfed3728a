"""What the database ``basic`` of YCSB and go-ycsb prints: a line for each operation, between other output."""

from __future__ import annotations

import re

from ycsbpy.config.values import printable
from ycsbpy.ops import OpKind
from ycsbpy.workload.trace_formats.request import (
    MAX_SCAN,
    MOST_LISTED,
    LineFormat,
    Request,
    checked_key,
    listed,
    packed,
)

__all__ = ["BasicDb", "is_basic_db"]

_BEGINNING = re.compile(r"\s*(READ|SCAN|INSERT|UPDATE|DELETE)\s++(?!- Takes)", re.IGNORECASE | re.ASCII)
_REST = re.compile(r"(\S+)\s+(\S+)(?:\s+([0-9]{1,10}))?(?:\s+\[ ?(.*)\])?", re.ASCII)
_FORMS = {
    OpKind.READ: " [ FIELD … ]",
    OpKind.SCAN: " COUNT [ FIELD … ]",
    OpKind.INSERT: " [ FIELD=VALUE … ]",
    OpKind.UPDATE: " [ FIELD=VALUE … ]",
    OpKind.DELETE: "",
}
_OTHER_OUTPUT = re.compile(r'[*"\[#]|\S+ +- Takes|Run finished|Using request')
_FIRST_FIELD = re.compile(r"([\w.-]{0,1024}?)([0-9]{0,9})=")


def is_basic_db(line: str) -> bool:
    """Whether the line begins like an operation."""
    return _BEGINNING.match(line) is not None


class BasicDb(LineFormat):
    """Reads such output, which is to be replayed on ``table``."""

    name = "output of YCSB's basic database"

    def __init__(self, table: str) -> None:
        self._table = table
        self._tables: set[str] = set()
        self._skipped = self._first_skipped = 0

    def requests(self, line: str, number: int) -> list[Request]:
        if (beginning := _BEGINNING.match(line)) is None:
            if not _OTHER_OUTPUT.match(line):
                self._skipped, self._first_skipped = self._skipped + 1, self._first_skipped or number
            return []
        kind, rest = OpKind[beginning[1].upper()], _REST.fullmatch(line.rstrip(), beginning.end())
        if rest is None or (rest[3] is None) == (kind is OpKind.SCAN) or int(rest[3] or 0) > MAX_SCAN:
            raise _unexpected(kind)
        table, key, count, inside = rest.groups("")
        if len(self._tables) <= MOST_LISTED:
            self._tables.add(table)
        fields, values = None, None
        if kind in (OpKind.INSERT, OpKind.UPDATE):
            values = _values(kind, inside.removesuffix(" "))
        elif inside.strip().lower() != "<all fields>":
            fields = inside.split() or None
        details = packed((fields, values, int(count or 1))) if fields or values or count else None
        return [Request(None, int(kind), checked_key(key.encode(errors="surrogateescape")), details=details)]

    def warnings(self) -> list[str]:
        tables = f"operations on {listed(sorted(self._tables))} go to the table {printable(self._table)} (--table)"
        skipped = f"lines that are no operations are skipped: {self._skipped:,}, from line {self._first_skipped}"
        return [tables] * (self._tables != {self._table}) + [skipped] * bool(self._skipped)


def _values(kind: OpKind, text: str) -> dict[str, bytes]:
    """YCSB's values contain spaces, brackets and equals signs. So if the first field has a number, only the same name
    with a number begins another one."""
    if (first := _FIRST_FIELD.match(text)) is None or first[0] == "=":
        raise _unexpected(kind)
    name = f"{re.escape(first[1])}[0-9]+" if first[2] else r"[\w.-]+"
    parts = re.split(f" ({name})=", f" {text}")
    return {name: value.encode(errors="surrogateescape") for name, value in zip(parts[1::2], parts[2::2], strict=True)}


def _unexpected(kind: OpKind) -> ValueError:
    return ValueError(f"expected {kind.name} TABLE KEY{_FORMS[kind]}")
