"""Decides in which time zone to send each timezone-aware ``datetime`` parameter to MySQL.

A value for a ``TIMESTAMP`` column must be in the session's time zone. A value for a ``DATETIME`` or ``DATE`` column is
sent in UTC. MySQL does not report parameter types, so this module infers each placeholder's column from the SQL text
and the table definitions.
"""

import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.statements.parsing import COMPARISON_OPERATORS, MYSQL_SYNTAX, iter_tokens
from ycsbpy.databases.sql.statements.postgres_types import TypeLookupRequest

if TYPE_CHECKING:
    from collections.abc import Generator, Iterator, Sequence
    from typing import Any

_COLUMNS_QUERY = """SELECT CONCAT(LOWER(table_name)), CONCAT(LOWER(column_name)), CONCAT(data_type)
    FROM information_schema.columns
    WHERE table_schema IN (DATABASE(), {names}) AND table_name IN ({names}) ORDER BY ordinal_position"""
_IDENTIFIER_PATTERN = re.compile(r"[^\W0-9][\w$]*")
_TIME_ZONE_AWARE_COLUMN_TYPE = "timestamp"
_TEMPORAL_TYPES = (_TIME_ZONE_AWARE_COLUMN_TYPE, "datetime", "date")


class _Column(NamedTuple):
    table: str
    name: str
    type: str


def find_datetime_placeholders(text: str) -> Generator[TypeLookupRequest, Sequence[tuple[Any, ...]], set[int]]:
    """Return the offsets in ``text`` of the placeholders for ``DATETIME`` and ``DATE`` columns.

    This generator does no I/O. It yields a query for the column types, which the caller runs. The caller passes the
    rows back with ``send``.
    """
    pieces = list(iter_tokens(text, MYSQL_SYNTAX))
    written = [piece[0].strip('`"') for piece in pieces]
    names = ", ".join(f"'{word}'" for word in dict.fromkeys(written) if _IDENTIFIER_PATTERN.fullmatch(word))
    rows = yield TypeLookupRequest(_COLUMNS_QUERY.format(names=names).encode())
    columns = [_Column(*(field.decode() if isinstance(field, bytes) else field for field in row)) for row in rows]
    words = [word.lower() for word in written]
    inserted = dict(_inserted_columns(words, columns))
    in_utc = set()
    for index, piece in enumerate(pieces):
        if piece.lastgroup == "mark":
            met = [inserted[index]] if index in inserted else _date_columns_near_placeholder(words, index, columns)
            if met and all(column.type != _TIME_ZONE_AWARE_COLUMN_TYPE for column in met):
                in_utc.add(piece.start())
    return in_utc


def _inserted_columns(words: Sequence[str], columns: Sequence[_Column]) -> Iterator[tuple[int, _Column]]:
    """Find the column that each value of an ``INSERT … VALUES`` statement goes into.

    ``words`` is the tokenised statement. Yield ``(i, column)`` if ``words[i]`` is part of a value for ``column``.
    """
    if words[0] not in ("insert", "replace") or "values" not in words or "select" in words[: words.index("values")]:
        return
    head = words[: words.index("values")]
    end_of_table = head.index("(") if "(" in head else len(head)
    by_name = {column.name: column for column in columns if column.table == head[end_of_table - 1]}
    filled = [by_name.get(name) for name in head[end_of_table + 1 :: 2] or by_name]
    depth = item = 0
    for index in range(len(head) + 1, len(words)):
        depth += (words[index] == "(") - (words[index] == ")")
        if depth == 0 and words[index] not in (")", ","):
            return
        item = item + (depth == 1 and words[index] == ",") if depth else 0
        if item < len(filled) and (column := filled[item]) is not None:
            yield index, column


def _date_columns_near_placeholder(words: Sequence[str], index: int, columns: Sequence[_Column]) -> list[_Column]:
    """Guess which date or time column the placeholder at ``words[index]`` belongs to.

    The guess is the nearest date or time column to the left, as in ``created > $1``. If the placeholder starts a
    comparison, as in ``$1 < created``, the right side is searched first.

    The result is a list, because several of the statement's tables may have a column of that name.
    """
    before, after = words[:index][::-1], words[index + 1 :]
    is_left_side = bool(after) and after[0] in (*COMPARISON_OPERATORS, "between")
    for word in (*after, *before) if is_left_side else (*before, *after):
        if found := [column for column in columns if column.name == word and column.type in _TEMPORAL_TYPES]:
            return found
    return []
