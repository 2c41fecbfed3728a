"""Recognizes the inserts that a load can merge, and makes the statements for many of their rows.

A plain ``INSERT`` has one row and nothing after it. The row has marks, constants, and calls of functions that read
nothing of earlier statements. So its answer is known beforehand: it changes one row, or the transaction fails.

MySQL gets many rows as one text with literals. PostgreSQL gets them as a ``COPY``, which takes a third of its time, if
that stores exactly the same, and otherwise as an unnamed statement. So no server keeps large prepared statements.
"""

from __future__ import annotations

import datetime as dt
import re
from decimal import Decimal
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple
from uuid import UUID

from ycsbpy._native.channels import Insert, SqlStatement, copy_data, insert_text
from ycsbpy.databases.sql.statements.parsing import Effect
from ycsbpy.databases.sql.statements.preparation import Preparation
from ycsbpy.databases.sql.statements.values import json_text

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy._native.channels import Batch, Statement
    from ycsbpy.databases.sql.dialect import Dialect
    from ycsbpy.databases.sql.statements.insert_targets import Target, TargetColumn

    Writers = dict[type, Callable[[Any], str | bytes | None]]
    """For each type of value, what gives its text for ``COPY``, or ``None`` if only an ``INSERT`` can store it."""
    Call = tuple[SqlStatement, Sequence[object]]

__all__ = ["PlainInsert", "parts_of_insert"]

_INSERT = re.compile(
    r"""(?P<head> \s* insert \s+ into \s+ (?P<table> [\w."`]+ ) \s* (?: \( (?P<columns> [\w\s,"`]* ) \) )?
            \s* values \s* )
        (?P<row> \( (?: [\w\s,.:$+*%|()] | -(?!-) | /(?!\*) | '[^'\\$]*' )* \) ) \s* ;? \s*""",
    re.IGNORECASE | re.VERBOSE,
)
_PIECE_OF_ROW = re.compile(r"'[^']*'|(?P<word>\w+)(?P<call>\s*\()?|[()]")
_HARMLESS_FUNCTIONS = re.compile(
    "now|(current|clock|utc|unix|to)_(timestamp|date|time)|localtimestamp|sysdate|curdate|from_unixtime|make_interval"
    "|date(_add|_sub|_trunc)?|gen_random_uuid|uuid(v4|v7|_to_bin|_generate_v4)?|rand(om)?|nextval|md5|unhex|lower|upper"
    "|concat|repeat|[lr]pad|round|floor|abs|coalesce|nullif|cast|(var)?char|decimal|numeric|point|to_tsvector"
    "|json_object|jsonb?_build_object"
)
_MARK = re.compile(r"\$([0-9]+)")
_FIELD = re.compile(
    r"""\s* (?: \$(?P<mark>[0-9]+) | (?P<integer>-?[0-9]+) | '(?P<text>[^']*)' | (?P<null>null)
              | (?P<boolean>true|false) | (?P<fraction>-?[0-9]+\.[0-9]+)
              | (?P<now>now\(\)|current_timestamp) ) \s* [,)]""",
    re.IGNORECASE | re.VERBOSE,
)
_PACKET_OVERHEAD = 16
"""The part of ``max_allowed_packet`` that is left for the header and the command."""
_FEWEST_ROWS_TO_COPY = 8


class _Parts(NamedTuple):
    head: str
    table: str
    columns: str | None
    row: str


class _Field(NamedTuple):
    """A column of a ``COPY``. It has the value of a mark, or else the constant if the mark is -1."""

    mark: int
    constant: object
    writers: Writers


@lru_cache(maxsize=2000)
def parts_of_insert(text: str) -> _Parts | None:
    """``None`` unless the statement is a plain insert."""
    found = _INSERT.fullmatch(text)
    if found is None or not _is_one_plain_row(found["row"]):
        return None
    return _Parts(*found.group(*_Parts._fields))


def _is_one_plain_row(row: str) -> bool:
    depth = 0
    for piece in _PIECE_OF_ROW.finditer(row):
        word = (piece["word"] or "").lower()
        if word in ("select", "table", "previous") or (piece["call"] and not _HARMLESS_FUNCTIONS.fullmatch(word)):
            return False
        depth += (piece[0] == "(" or bool(piece["call"])) - (piece[0] == ")")
        if depth == 0:
            return piece.end() == len(row)
    return False


class PlainInsert(Insert):
    """One text of the user. All blocks share it."""

    def __init__(self, parts: _Parts, dialect: Dialect, counts: Statement, caller: tuple[str, int]) -> None:
        """``caller`` is the file and the line that has first used the text."""
        self.parts, self.caller = parts, caller
        self.marks, self.row_bytes = len(set(_MARK.findall(parts.row))), len(parts.row)
        self._dialect, self._counts = dialect, counts
        self.single = Preparation(dialect.syntax, counts, only_stores=True).statement(parts.head + parts.row)
        """The prepared statement for one row."""
        self._copy: tuple[SqlStatement, list[tuple[int, object, Writers]]] | None = None

    def learn(self, target: Target | None) -> None:
        """Until this is called, or without a target, its rows overtake no others and are not copied."""
        self.knows_table = True
        if target is None:
            return
        self.table, self.follows = target.table, target.parents | {target.table}
        columns = _named_columns(self.parts.columns, target.columns)
        fields = _fields_to_copy(self.parts.row, columns)
        if fields and (self.parts.columns is None or len(fields) == len(columns)):
            names = ", ".join('"' + column.name.replace('"', '""') + '"' for column in columns[: len(fields)])
            statement = self._statement(f"COPY {self.parts.table} ({names}) FROM STDIN".encode(), id=0, order=[0])
            self._copy = statement, [(field.mark, field.constant, field.writers) for field in fields]

    def calls_for(self, batch: Batch) -> Iterator[Call]:
        """The statements for these rows. There are several only if one would exceed the server's limit."""
        if self._copy is not None and batch.rows >= _FEWEST_ROWS_TO_COPY:
            statement, fields = self._copy
            if (data := copy_data(batch, fields)) is not None:
                yield statement, (data,)
                return
        merge = self._with_literals if self._dialect.syntax.is_mysql else self._with_parameters
        sent = 0
        while sent < batch.rows:
            merged = merge(batch, sent) if batch.rows - sent > 1 else None
            call, rows = merged or ((self.single, self._values(batch, sent, 1)), 1)
            yield call
            sent += rows

    def _with_literals(self, batch: Batch, first: int) -> tuple[Call, int] | None:
        """MySQL's statement for the next rows, and their number; ``None`` if the first row must be sent alone."""
        max_bytes = self._dialect.statement_bytes - _PACKET_OVERHEAD
        text, rows = insert_text(batch, first, self.single, self.parts.head.encode(), max_bytes)
        return ((self._statement(text, id=0, order=()), ()), rows) if rows else None

    def _with_parameters(self, batch: Batch, first: int) -> tuple[Call, int]:
        """PostgreSQL's statement for the next rows, and their number. Each row has the types of ``single``."""
        marks = self.marks
        rows = max(1, min(batch.rows - first, self._dialect.most_parameters // max(1, marks)))
        statement = self._statement(
            self.parts.head.encode() + _numbered_rows(self.parts.row, marks, rows),
            id=1,
            is_uncached=True,
            order=range(rows * marks),
            types=self.single.types,
            origins=[*range(marks)] * rows,
        )
        return (statement, self._values(batch, first, rows)), rows

    def _values(self, batch: Batch, first: int, rows: int) -> Sequence[object]:
        return batch.values[first * self.marks : (first + rows) * self.marks]

    def _statement(self, text: bytes, **options: Any) -> SqlStatement:
        options |= {"plain_value": self._dialect.syntax.plain_value, "counts": self._counts}
        return SqlStatement(text=text, effect=Effect.WRITES, returns_changed=False, **options)


@lru_cache(maxsize=16)
def _numbered_rows(row: str, marks: int, count: int) -> bytes:
    """Repeat a row with new placeholders: ``($1, $2),($3, $4)``."""
    template = _MARK.sub(r"${\1}", row.replace("{", "{{").replace("}", "}}"))
    return ",".join(template.format(*range(each * marks, (each + 1) * marks + 1)) for each in range(count)).encode()


def _named_columns(names: str | None, columns: Sequence[TargetColumn]) -> Sequence[TargetColumn]:
    """The columns that an insert fills; none if it names an unknown one."""
    if names is None:
        return columns
    by_name = {column.name: column for column in columns}
    written = (name.strip() for name in names.split(","))
    wanted = [name.strip('"') if name.startswith('"') else name.lower() for name in written]
    return [by_name[name] for name in wanted] if by_name.keys() >= set(wanted) else []


def _fields_to_copy(row: str, columns: Sequence[TargetColumn]) -> list[_Field]:
    """Empty if ``COPY`` cannot do what the row says. It would also fill a column that refuses an ``INSERT``."""
    fields, start = [], 1
    for column in columns:
        if start == len(row):
            break
        found = _FIELD.match(row, start)
        if found is None or column.is_always_generated or (found["now"] and not column.type.startswith("timestamp")):
            return []
        writers = _writers(column.type)
        fields.append(
            _Field(int(found["mark"]) - 1, None, writers) if found["mark"] else _Field(-1, _constant(found), writers)
        )
        start = found.end()
    return fields if start == len(row) else []


def _constant(field: re.Match[str]) -> object:
    """PostgreSQL reads the text ``now`` as the time of ``now()``."""
    if field["integer"]:
        return int(field["integer"])
    if field["fraction"]:
        return Decimal(field["fraction"])
    if field["boolean"]:
        return field["boolean"].lower() == "true"
    return "now" if field["now"] else field["text"]


def _writers(column_type: str) -> Writers:
    """The values that need no conversion for such a column, besides ``None``, ``int`` and ``str``."""
    match column_type:
        case "numeric" | "real" | "double precision":
            return {float: lambda number: repr(number).removesuffix(".0"), Decimal: str}
        case "text" | "character varying" | "character":
            return {bytes: bytes, UUID: str}
        case "bytea":
            return {bytes: lambda data: "\\x" + data.hex()}
        case "json" | "jsonb":
            return {dict: json_text, list: json_text}
        case "timestamp with time zone" | "timestamp without time zone":
            return {dt.datetime: _time_text}
    writers: dict[str, Writers] = {"boolean": {bool: str}, "date": {dt.date: str}, "uuid": {UUID: str}}
    return writers.get(column_type, {})


def _time_text(moment: dt.datetime) -> str:
    """A column without a zone ignores that of a text, so it gets the time in UTC."""
    return str(moment if moment.utcoffset() is None else moment.astimezone(dt.UTC))
