"""Rewrites a statement for values that a single placeholder cannot carry. The values themselves never enter the text.

- A list in ``IN ($1)`` gets a placeholder for each item.
- MySQL has no interval type, so ``now() - $1`` gets ``INTERVAL $1 MICROSECOND``.
- MySQL interprets timestamps in the session's time zone. So a timezone-aware ``datetime`` is sent in UTC and wrapped in
  ``CONVERT_TZ``, unless its column has no time zone.
"""

from __future__ import annotations

import datetime as dt
import re
from decimal import Decimal
from enum import Enum, auto
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.statements.mysql_time_zones import find_datetime_placeholders
from ycsbpy.databases.sql.statements.parsing import MAX_PARAMETERS, PlaceholderSyntaxRole, iter_tokens
from ycsbpy.databases.sql.statements.values import MICROSECOND, UNEXPECTED_LIST_ERROR_HINT
from ycsbpy.drivers.connection_log import current_connection_log

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Sequence

    from ycsbpy._native.channels import SqlStatement
    from ycsbpy.databases.sql.statements.parsing import Placeholder, Syntax

    ParameterShape = str | tuple[str, ...]
    """The placeholder template for a value, or one template per item for a list."""
    MakeStatement = Callable[[str, SqlStatement | None, Sequence[int]], SqlStatement]

_PLAIN_PLACEHOLDER_TEMPLATE, _CONVERT_TZ_TEMPLATE, _INTERVAL_TEMPLATE = (
    "{}",
    "CONVERT_TZ({}, '+00:00', @@session.time_zone)",
    "INTERVAL {} MICROSECOND",
)
"""The SQL that wraps an ordinary parameter, a timezone-aware ``datetime`` and a ``timedelta``. ``{}`` stands for the
placeholder, such as ``$1``."""
_NOT_OPERATOR_PATTERN = re.compile(r"\bnot\b(?!\s+(?:null|in|like)\b)", re.IGNORECASE)
_STARTS_CONDITION = {"where": True, "having": True, "on": True, "set": False, "update": False}
_IN_CLAUSE_PADDING_THRESHOLD = 16
_MAX_CACHED_SQL_REWRITES = 256


class _BindMode(Enum):
    SINGLE_VALUE = auto()
    ONE_PARAMETER_PER_ITEM = auto()
    CONVERT_TO_MICROSECONDS = auto()


class _RewrittenStatement(NamedTuple):
    statement: SqlStatement
    first_placeholder_by_parameter: dict[tuple[int, _BindMode], int]
    """Maps each (original parameter index, bind mode) to the index of its first placeholder in the rewritten SQL.

    A parameter can have two entries. For example, a list may be bound once as an array and once item by item.
    """


class StatementRewriter:
    """Rewrites one SQL statement to fit its parameter values, such as ``IN ($1)`` to ``IN ($1, $2)`` for a list of two.

    The callback ``make`` builds an executable statement, which is then cached. Its arguments are:

    1. The rewritten SQL.
    2. The statement for one-item lists, whose parameter types are reused; or ``None``.
    3. For each new placeholder, the index of the reused type. In the example above, this is ``[0, 0]``.
    """

    def __init__(self, text: str, placeholders: Sequence[Placeholder], syntax: Syntax, make: MakeStatement) -> None:
        self._text, self._placeholders, self._is_mysql, self._make = text, placeholders, syntax.is_mysql, make
        self._widths = {
            placeholder.parameter_index: placeholder.in_clause_column_count
            for placeholder in placeholders
            if placeholder.in_clause_column_count
        }
        self._syntax, self._has_warned = syntax, False
        self._variants: dict[tuple[ParameterShape, ...], _RewrittenStatement] = {}
        self._utc_placeholders: set[int] | None = None
        self.needs_column_types = False
        """Whether the last rewrite is provisional, because a datetime's time zone conversion depends on its column's
        type. The connection must then run ``fetch_column_types`` and call ``rewrite_for_values`` again."""

    def fetch_column_types(self) -> Generator[Any, Any]:
        self._utc_placeholders = yield from find_datetime_placeholders(self._text)
        self._variants.clear()
        self.needs_column_types = False

    def rewrite_for_values(self, values: Sequence[Any]) -> tuple[SqlStatement, tuple[object, ...]] | None:
        """Adapt the SQL to its parameter values, for example by giving each item of an ``IN`` list a placeholder.

        Return the new statement and parameters, or ``None`` if no change is needed. Raises ``TypeError``.
        """
        if self._is_mysql and not self._has_warned and self._has_list_instead_of_scalar(values):
            self._has_warned = True
            current_connection_log().parameter_warning = (
                f'a list or tuple was sent as JSON in "{printable(" ".join(self._text.split()), 100)}"; '
                f"if you mean that, pass json.dumps(value); otherwise {UNEXPECTED_LIST_ERROR_HINT}"
            )
        lists = {
            number: _parameters_for_in_clause(values[number], width)
            for number, width in self._widths.items()
            if isinstance(values[number], list | tuple)
        }
        shapes: list[ParameterShape] = [*self._sql_templates_for_parameters(values)]
        if not lists and shapes.count(_PLAIN_PLACEHOLDER_TEMPLATE) == len(shapes):
            return None
        for number, items in lists.items():
            shapes[number] = tuple(self._sql_templates_for_parameters(items))
        shaped = self._cached_rewrite(tuple(shapes))
        new_values: list[object] = []
        for number, use in shaped.first_placeholder_by_parameter:
            if use is _BindMode.ONE_PARAMETER_PER_ITEM:
                new_values += lists[number]
            else:
                new_values.append(values[number] if use is _BindMode.SINGLE_VALUE else values[number] // MICROSECOND)
        return shaped.statement, tuple(new_values)

    @cached_property
    def _in_conditions(self) -> list[int]:
        """The indexes of the parameters that are compared with something, rather than assigned."""
        is_condition, by_offset = False, {}
        for token in iter_tokens(self._text, self._syntax):
            is_condition = by_offset[token.start()] = _STARTS_CONDITION.get(token[0].lower(), is_condition)
        compared = (one for one in self._placeholders if one.syntax_role is PlaceholderSyntaxRole.COMPARISON_OPERAND)
        return [one.parameter_index for one in compared if by_offset[one.start]]

    def _has_list_instead_of_scalar(self, values: Sequence[Any]) -> bool:
        """Return whether the user probably passed a list where one value was meant. Examples are a list for ``id =
        $1``, and DB-API style ``db.sql(text, (value,))``."""
        if len(values) == 1 and isinstance(values[0], tuple) and len(values[0]) == 1 and not self._widths:
            return "json" not in self._text.lower()
        return any(isinstance(values[number], list | tuple) for number in self._in_conditions)

    def _sql_templates_for_parameters(self, values: Sequence[object]) -> list[str]:
        if not self._is_mysql:
            return [_PLAIN_PLACEHOLDER_TEMPLATE] * len(values)
        return [
            _mysql_template_for_time_value(value)
            if isinstance(value, dt.datetime | dt.timedelta)
            else _PLAIN_PLACEHOLDER_TEMPLATE
            for value in values
        ]

    def _cached_rewrite(self, shapes: tuple[ParameterShape, ...]) -> _RewrittenStatement:
        if shapes not in self._variants:
            if len(self._variants) >= _MAX_CACHED_SQL_REWRITES:
                self._variants.clear()
            self._variants[shapes] = self._build_rewritten_statement(shapes)
        return self._variants[shapes]

    def _build_rewritten_statement(self, shapes: tuple[ParameterShape, ...]) -> _RewrittenStatement:
        """Rewrite the statement's placeholders, for example ``IN ($1)`` to ``IN ($1, $2)``.

        ``shapes`` has a format string for each parameter, such as ``"{}"`` or ``"INTERVAL {} MICROSECOND"``. A list
        parameter has one string per item.

        All items of a list reuse the SQL type information of the first item, which saves round trips.
        """
        text, first_placeholders = self._render_sql(shapes)
        short_shapes = tuple(
            shape if isinstance(shape, str) else shape[: self._widths[number]] for number, shape in enumerate(shapes)
        )
        if short_shapes == shapes:
            return _RewrittenStatement(self._make(text, None, ()), first_placeholders)
        short = self._cached_rewrite(short_shapes)
        origins: list[int] = []
        for (number, use), first in short.first_placeholder_by_parameter.items():
            if use is _BindMode.ONE_PARAMETER_PER_ITEM:
                origins += (first + item % self._widths[number] for item in range(len(shapes[number])))
            else:
                origins.append(first)
        return _RewrittenStatement(self._make(text, short.statement, origins), first_placeholders)

    def _render_sql(self, shapes: Sequence[ParameterShape]) -> tuple[str, dict[tuple[int, _BindMode], int]]:
        pieces: list[str] = []
        first_placeholders: dict[tuple[int, _BindMode], int] = {}
        count = written = 0
        for placeholder in self._placeholders:
            shape = shapes[placeholder.parameter_index]
            use, forms = _choose_placeholder_binding(placeholder, shape)
            if self._utc_placeholders is None:
                self.needs_column_types |= _CONVERT_TZ_TEMPLATE in forms
            elif placeholder.start in self._utc_placeholders:
                forms = [_PLAIN_PLACEHOLDER_TEMPLATE if form == _CONVERT_TZ_TEMPLATE else form for form in forms]
            if (placeholder.parameter_index, use) not in first_placeholders:
                first_placeholders[placeholder.parameter_index, use] = count
                count += len(forms)
            first = first_placeholders[placeholder.parameter_index, use]
            new_placeholders = [form.format(f"${number}") for number, form in enumerate(forms, first + 1)]
            if use is _BindMode.ONE_PARAMETER_PER_ITEM:
                pieces += (
                    self._text[written : placeholder.start],
                    self._sql_for_in_clause(new_placeholders, placeholder),
                )
                written = placeholder.in_clause_end_offset
            else:
                pieces += self._text[written : placeholder.start], *new_placeholders
                written = placeholder.end
        if count > MAX_PARAMETERS:
            raise TypeError(f"the lists for IN have more than the {MAX_PARAMETERS:,} values that a statement can have")
        return "".join(pieces) + self._text[written:], first_placeholders

    def _sql_for_in_clause(self, placeholders: Sequence[str], placeholder: Placeholder) -> str:
        """Build the SQL after ``IN (``: the placeholders and the closing parenthesis."""
        width = placeholder.in_clause_column_count
        items = placeholders or ["NULL"] * width
        if width > 1:
            items = [f"({', '.join(items[first : first + width])})" for first in range(0, len(items), width)]
        return f"{', '.join(items)})" if placeholders else self._sql_for_empty_in_clause(items[0], placeholder)

    def _sql_for_empty_in_clause(self, nulls: str, placeholder: Placeholder) -> str:
        """Build the end of an ``IN`` condition for an empty list, because ``x IN ()`` is invalid SQL.

        The result is the text after ``IN (``. It makes ``IN`` always false and ``NOT IN`` always true, as in ``x IN
        (NULL) IS TRUE``. The server can evaluate such a constant condition without reading the table.

        ``nulls`` is ``NULL``, or a tuple such as ``(NULL, NULL)`` if several columns are compared.
        """
        if placeholder.syntax_role is PlaceholderSyntaxRole.OPERAND_OF_NOT_IN:
            return f"{nulls}) IS NOT FALSE"
        if not self._is_mysql:
            return f"{nulls}) IS TRUE"
        if _NOT_OPERATOR_PATTERN.search(self._text, 0, placeholder.start) is None:
            # NOT would bind more strongly than this AND.
            return f"{nulls}) AND FALSE"
        return f"SELECT {nulls.strip('()')} FROM (SELECT 1) AS nothing WHERE FALSE)"  # noqa: S608  no data


def _mysql_template_for_time_value(value: dt.datetime | dt.timedelta) -> str:
    if isinstance(value, dt.timedelta):
        return _INTERVAL_TEMPLATE
    return _PLAIN_PLACEHOLDER_TEMPLATE if value.utcoffset() is None else _CONVERT_TZ_TEMPLATE


def _choose_placeholder_binding(placeholder: Placeholder, shape: ParameterShape) -> tuple[_BindMode, Sequence[str]]:
    """Decide whether to bind a parameter unchanged, item by item (a list in ``IN``), or as microseconds (a
    ``timedelta`` in date arithmetic).

    Return that mode, and a format string for each new placeholder, such as ``"INTERVAL {} MICROSECOND"``.
    """
    if isinstance(shape, tuple) and placeholder.in_clause_column_count:
        return _BindMode.ONE_PARAMETER_PER_ITEM, [
            _CONVERT_TZ_TEMPLATE if form == _CONVERT_TZ_TEMPLATE else _PLAIN_PLACEHOLDER_TEMPLATE for form in shape
        ]
    if shape == _INTERVAL_TEMPLATE and placeholder.syntax_role is PlaceholderSyntaxRole.PLUS_OR_MINUS_OPERAND:
        return _BindMode.CONVERT_TO_MICROSECONDS, [_INTERVAL_TEMPLATE]
    return _BindMode.SINGLE_VALUE, [
        _CONVERT_TZ_TEMPLATE if shape == _CONVERT_TZ_TEMPLATE else _PLAIN_PLACEHOLDER_TEMPLATE
    ]


def _parameters_for_in_clause(items: Sequence[Any], width: int) -> Sequence[object]:
    """Convert the items of an SQL ``IN`` list to a flat list of parameters. ``width`` is the number of columns per
    item, such as 2 for ``(a, b) IN (…)``.

    Each list length needs its own prepared statement. To need fewer, long lists are padded by repeating the last item,
    for example from 17 items to 20.
    """
    if len(items) > _IN_CLAUSE_PADDING_THRESHOLD:
        step = 1 << (len(items).bit_length() - 3)
        missing = -len(items) % step
        if (len(items) + missing) * width <= MAX_PARAMETERS // 2:
            items = [*items, *[items[-1]] * missing]
    if width == 1:
        types = set(map(type, items))
        if float in types and len(types) > 1:  # MariaDB uses no index for floats among other numbers
            return [Decimal(repr(item)) if type(item) is float else item for item in items]
        return items
    if not all(isinstance(item, list | tuple) and len(item) == width for item in items):
        raise TypeError(f"IN compares {width} columns here, so each item of its list must be a tuple of {width} values")
    return [value for item in items for value in item]
