"""Recognises the single-row INSERTs that a load can merge, and builds multi-row statements from them.

A mergeable ``INSERT`` has no further clause such as ``RETURNING``. It can be delayed, because its result is known in
advance: it adds one row, or the transaction fails. Its values are placeholders, constants, or functions that do not
depend on earlier statements, such as ``now()``.

The merged rows are sent in forms that leave no large prepared statement on the server:

- MySQL gets one ``INSERT`` with the values as literals.
- PostgreSQL gets a ``COPY``, which is three times as fast. If ``COPY`` cannot express the rows or might store different
  data, they go into an ``INSERT`` as an unnamed statement.
"""

import datetime as dt
import re
from decimal import Decimal
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple
from uuid import UUID

from ycsbpy._native.channels import BufferedInsert, SqlStatement, build_multirow_insert, encode_copy_data
from ycsbpy.databases.sql.statements.builder import StatementBuilder
from ycsbpy.databases.sql.statements.parsing import SqlStatementCategory
from ycsbpy.databases.sql.statements.values import json_text

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy._native.channels import InsertBatch, PerStatementStats
    from ycsbpy.databases.sql.dialect import Dialect
    from ycsbpy.databases.sql.statements.insert_targets import InsertTarget, TargetColumn

    CopyEncoders = dict[type, Callable[[Any], str | bytes | None]]
    """Maps each Python type to a function that encodes a value for ``COPY``, or returns ``None`` if the value needs an
    ``INSERT``."""
    StatementWithValues = tuple[SqlStatement, Sequence[object]]

_INSERT_PATTERN = re.compile(
    r"""(?P<head> \s* insert \s+ into \s+ (?P<table> [\w."`]+ ) \s* (?: \( (?P<columns> [\w\s,"`]* ) \) )?
            \s* values \s* )
        (?P<row> \( (?: [\w\s,.:$+*%|()] | -(?!-) | /(?!\*) | '[^'\\$]*' )* \) ) \s* ;? \s*""",
    re.IGNORECASE | re.VERBOSE,
)
_ROW_TOKEN_PATTERN = re.compile(r"'[^']*'|(?P<word>\w+)(?P<call>\s*\()?|[()]")
_BATCH_SAFE_SQL_FUNCTIONS = re.compile(
    "now|(current|clock|utc|unix|to)_(timestamp|date|time)|localtimestamp|sysdate|curdate|from_unixtime|make_interval"
    "|date(_add|_sub|_trunc)?|gen_random_uuid|uuid(v4|v7|_to_bin|_generate_v4)?|rand(om)?|nextval|md5|unhex|lower|upper"
    "|concat|repeat|[lr]pad|round|floor|abs|coalesce|nullif|cast|(var)?char|decimal|numeric|point|to_tsvector"
    "|json_object|jsonb?_build_object"
)
_PLACEHOLDER_PATTERN = re.compile(r"\$([0-9]+)")
_LITERAL_OR_PLACEHOLDER_PATTERN = re.compile(
    r"""\s* (?: \$(?P<mark>[0-9]+) | (?P<integer>-?[0-9]+) | '(?P<text>[^']*)' | (?P<null>null)
              | (?P<boolean>true|false) | (?P<fraction>-?[0-9]+\.[0-9]+)
              | (?P<now>now\(\)|current_timestamp) ) \s* [,)]""",
    re.IGNORECASE | re.VERBOSE,
)
_PACKET_OVERHEAD_BYTES = 16
"""The part of ``max_allowed_packet`` that is left for the header and the command."""
_MIN_ROWS_FOR_COPY = 8


class _InsertParts(NamedTuple):
    """The pieces of a single-row INSERT's text. ``head`` is the SQL up to and including ``VALUES``, and ``row`` is the
    rest, such as ``($1, $2)``."""

    head: str
    table: str
    columns: str | None
    row: str


class _PgCopyColumn(NamedTuple):
    """The source of one ``COPY`` column's value: a statement parameter, or ``literal_value`` if ``parameter_index`` is
    -1."""

    parameter_index: int
    literal_value: object
    encoders: CopyEncoders


@lru_cache(maxsize=2000)
def parse_mergeable_insert(text: str) -> _InsertParts | None:
    """Parse a single-row INSERT that a load can merge into a multi-row statement. Return ``None`` for any other
    statement."""
    found = _INSERT_PATTERN.fullmatch(text)
    if found is None or not _is_safe_for_multi_row_insert(found["row"]):
        return None
    return _InsertParts(*found.group(*_InsertParts._fields))


def _is_safe_for_multi_row_insert(row: str) -> bool:
    depth = 0
    for piece in _ROW_TOKEN_PATTERN.finditer(row):
        word = (piece["word"] or "").lower()
        if word in ("select", "table", "previous") or (piece["call"] and not _BATCH_SAFE_SQL_FUNCTIONS.fullmatch(word)):
            return False
        depth += (piece[0] == "(" or bool(piece["call"])) - (piece[0] == ")")
        if depth == 0:
            return piece.end() == len(row)
    return False


class MergeableInsert(BufferedInsert):
    """Combines repeated executions of one single-row INSERT into multi-row statements, to load data faster. All
    transactions of a load share the instance."""

    def __init__(
        self, parts: _InsertParts, dialect: Dialect, counts: PerStatementStats, caller: tuple[str, int]
    ) -> None:
        """Set up merging for a parsed INSERT. ``caller`` is the file and line that first used the statement."""
        self.parts, self.caller = parts, caller
        self.placeholder_count, self.row_bytes = len(set(_PLACEHOLDER_PATTERN.findall(parts.row))), len(parts.row)
        self._dialect, self._counts = dialect, counts
        self.single_row_statement = StatementBuilder(dialect.syntax, counts, is_insert_only=True).build_from_sql(
            parts.head + parts.row
        )
        """The prepared statement for one row."""
        self._copy: tuple[SqlStatement, list[tuple[int, object, CopyEncoders]]] | None = None

    def set_target_table(self, target: InsertTarget | None) -> None:
        """Record the definition of the table that this INSERT writes to, and enable the optimisations that are safe for
        it.

        The optimisations are reordering rows, and sending them with ``COPY``. Neither is used if ``target`` is
        ``None``, which means that inserts may have side effects such as triggers.
        """
        self.is_table_schema_known = True
        if target is None:
            return
        self.table, self.tables_to_insert_first = target.table, target.referenced_tables | {target.table}
        columns = _resolve_column_list(self.parts.columns, target.columns)
        fields = _parse_values_row_for_pg_copy(self.parts.row, columns)
        if fields and (self.parts.columns is None or len(fields) == len(columns)):
            names = ", ".join('"' + column.name.replace('"', '""') + '"' for column in columns[: len(fields)])
            statement = self._build_statement(
                f"COPY {self.parts.table} ({names}) FROM STDIN".encode(), id=0, parameter_order=[0]
            )
            self._copy = statement, [(field.parameter_index, field.literal_value, field.encoders) for field in fields]

    def statements_for(self, batch: InsertBatch) -> Iterator[StatementWithValues]:
        """Yield the statements and parameters that insert the buffered rows. Rows are split over several statements if
        necessary, for example to stay within the server's limits."""
        if self._copy is not None and batch.rows >= _MIN_ROWS_FOR_COPY:
            statement, fields = self._copy
            if (data := encode_copy_data(batch, fields)) is not None:
                yield statement, (data,)
                return
        merge = (
            self._build_insert_with_literals if self._dialect.syntax.is_mysql else self._build_insert_with_parameters
        )
        sent = 0
        while sent < batch.rows:
            merged = merge(batch, sent) if batch.rows - sent > 1 else None
            call, rows = merged or ((self.single_row_statement, self._parameters_for_rows(batch, sent, 1)), 1)
            yield call
            sent += rows

    def _build_insert_with_literals(self, batch: InsertBatch, first_row: int) -> tuple[StatementWithValues, int] | None:
        """Build a MySQL multi-row INSERT for the batch's rows, starting at index ``first_row``. Return the statement
        and its row count.

        Return ``None`` if not even the first row can be included, for example because it exceeds the packet size limit.
        """
        max_bytes = self._dialect.max_statement_bytes - _PACKET_OVERHEAD_BYTES
        text, rows = build_multirow_insert(
            batch, first_row, self.single_row_statement, self.parts.head.encode(), max_bytes
        )
        return ((self._build_statement(text, id=0, parameter_order=()), ()), rows) if rows else None

    def _build_insert_with_parameters(self, batch: InsertBatch, first_row: int) -> tuple[StatementWithValues, int]:
        """Build a PostgreSQL multi-row INSERT for the batch's rows, starting at index ``first_row``. Return the
        statement and its row count.

        Each row reuses the parameter types of the original single-row INSERT.
        """
        placeholder_count = self.placeholder_count
        rows = max(1, min(batch.rows - first_row, self._dialect.max_parameters // max(1, placeholder_count)))
        statement = self._build_statement(
            self.parts.head.encode() + _build_multi_row_values_sql(self.parts.row, placeholder_count, rows),
            id=1,
            is_uncached=True,
            parameter_order=range(rows * placeholder_count),
            parameter_types=self.single_row_statement.parameter_types,
            origins=[*range(placeholder_count)] * rows,
        )
        return (statement, self._parameters_for_rows(batch, first_row, rows)), rows

    def _parameters_for_rows(self, batch: InsertBatch, first_row: int, rows: int) -> Sequence[object]:
        return batch.values[first_row * self.placeholder_count : (first_row + rows) * self.placeholder_count]

    def _build_statement(self, text: bytes, **options: Any) -> SqlStatement:
        options |= {"plain_value": self._dialect.syntax.encode_parameter, "counts": self._counts}
        return SqlStatement(text=text, effect=SqlStatementCategory.WRITES, returns_modified_rows=False, **options)


@lru_cache(maxsize=16)
def _build_multi_row_values_sql(row: str, placeholder_count: int, count: int) -> bytes:
    """Repeat a row with new placeholders: ``($1, $2),($3, $4)``."""
    template = _PLACEHOLDER_PATTERN.sub(r"${\1}", row.replace("{", "{{").replace("}", "}}"))
    return ",".join(
        template.format(*range(each * placeholder_count, (each + 1) * placeholder_count + 1)) for each in range(count)
    ).encode()


def _resolve_column_list(names: str | None, columns: Sequence[TargetColumn]) -> Sequence[TargetColumn]:
    """Return the columns that an INSERT's column list names, or an empty list if one is unknown."""
    if names is None:
        return columns
    by_name = {column.name: column for column in columns}
    written = (name.strip() for name in names.split(","))
    wanted = [name.strip('"') if name.startswith('"') else name.lower() for name in written]
    return [by_name[name] for name in wanted] if by_name.keys() >= set(wanted) else []


def _parse_values_row_for_pg_copy(row: str, columns: Sequence[TargetColumn]) -> list[_PgCopyColumn]:
    """Translate an INSERT's VALUES row into fields for PostgreSQL's ``COPY``.

    Return an empty list if ``COPY`` would behave differently. For example, ``COPY`` accepts a value for a GENERATED
    ALWAYS column, but ``INSERT`` does not.
    """
    fields, start = [], 1
    for column in columns:
        if start == len(row):
            break
        found = _LITERAL_OR_PLACEHOLDER_PATTERN.match(row, start)
        if found is None or column.is_always_generated or (found["now"] and not column.type.startswith("timestamp")):
            return []
        encoders = _encoders_for_copy(column.type)
        fields.append(
            _PgCopyColumn(int(found["mark"]) - 1, None, encoders)
            if found["mark"]
            else _PgCopyColumn(-1, _parse_constant(found), encoders)
        )
        start = found.end()
    return fields if start == len(row) else []


def _parse_constant(field: re.Match[str]) -> object:
    """Convert an SQL constant to a value for ``COPY``. ``now()`` becomes the text ``now``, which PostgreSQL treats the
    same."""
    if field["integer"]:
        return int(field["integer"])
    if field["fraction"]:
        return Decimal(field["fraction"])
    if field["boolean"]:
        return field["boolean"].lower() == "true"
    return "now" if field["now"] else field["text"]


def _encoders_for_copy(column_type: str) -> CopyEncoders:
    """Return the functions that encode values for PostgreSQL's ``COPY`` into a column of this type, keyed by Python
    type. ``None``, ``int`` and ``str`` need no encoder."""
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
            return {dt.datetime: _format_timestamp}
    encoders: dict[str, CopyEncoders] = {"boolean": {bool: str}, "date": {dt.date: str}, "uuid": {UUID: str}}
    return encoders.get(column_type, {})


def _format_timestamp(moment: dt.datetime) -> str:
    """Format a datetime for ``COPY``. An aware value is converted to UTC, because a column without a time zone ignores
    the offset."""
    return str(moment if moment.utcoffset() is None else moment.astimezone(dt.UTC))
