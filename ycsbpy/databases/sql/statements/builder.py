"""Turns the SQL text of a ``db.sql`` call into a ``SqlStatement``, which the C++ client can execute."""

from typing import TYPE_CHECKING

from ycsbpy._native.channels import SqlStatement
from ycsbpy.databases.sql.statements.literal_texts import parse_literal_text
from ycsbpy.databases.sql.statements.parsing import (
    TRANSACTION_STATEMENT_IDS,
    PlaceholderSyntaxRole,
    find_placeholders,
    parse,
    reject_unsupported_sql,
)
from ycsbpy.databases.sql.statements.postgres_types import ParameterTypes
from ycsbpy.databases.sql.statements.rewriting import StatementRewriter
from ycsbpy.databases.sql.statements.scripts import split_script
from ycsbpy.databases.sql.statements.sent import SentText
from ycsbpy.drivers.named_text import NamedText, is_literal, text_of
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy._native.channels import PerStatementStats
    from ycsbpy.databases.sql.statements.parsing import ParsedStatement, Syntax

_COMPARISON_CONTEXTS = (
    PlaceholderSyntaxRole.COMPARISON_OPERAND,
    PlaceholderSyntaxRole.OPERAND_OF_IN,
    PlaceholderSyntaxRole.OPERAND_OF_NOT_IN,
)


def parse_call(statement: str | NamedText, syntax: Syntax) -> ParsedStatement:
    """Parse the statement of a call of ``db.sql`` or ``db.sql_as``."""
    if is_literal(statement):
        return parse_literal_text(statement.text, syntax)
    return parse(text_of(statement), syntax)


def validate_sql_call(syntax: Syntax, text: str | NamedText, values: Sequence[object]) -> list[str] | None:
    """Validate a ``db.sql`` call without a server, for a dry run. For a script, return its statements."""
    if not values and not isinstance(text, NamedText) and (steps := split_script(text, syntax)) is not None:
        for step in steps:
            reject_unsupported_sql(step.text, syntax)
        return [step.text for step in steps]
    placeholders = len(set(parse_call(text, syntax).parameter_order))
    if placeholders != len(values):
        raise TypeError(
            f"the statement has {format_count(placeholders, 'placeholder')}, "
            f"but got {format_count(len(values), 'value')}; "
            "write $1, $2 and so on, not ? or %s, and pass each value as an argument of its own"
        )
    for value in values:
        if value is not None:
            syntax.encode_parameter(value)
    return None


class StatementBuilder:
    """Builds executable ``SqlStatement`` objects from SQL texts. The statements record their execution counts and
    latencies in ``counts``."""

    def __init__(
        self,
        syntax: Syntax,
        counts: PerStatementStats,
        types: dict[str, ParameterTypes] | None = None,
        *,
        is_insert_only: bool = False,
        prepares_begin_and_commit: bool = False,
        on_rewrite: Callable[[SentText], None] | None = None,
    ) -> None:
        """Set up the building of ``SqlStatement`` objects for one SQL dialect.

        ``types`` is a shared cache of PostgreSQL parameter types. Pass ``is_insert_only`` for a plain ``INSERT …
        VALUES``, so that parameters can take the types of their columns. ``on_rewrite`` gets each further form of a
        statement, such as that for a longer ``IN`` list.
        """
        self._known_types = {} if types is None else types
        self._syntax, self._counts, self._is_insert_only = syntax, counts, is_insert_only
        self._prepares_begin_and_commit = prepares_begin_and_commit
        self._on_rewrite = on_rewrite

    def build_from_sql(self, text: str) -> SqlStatement:
        return self._build_statement(text, self._parameter_types(text), (), self._make_rewriter(text))

    def _build_rewritten_statement(
        self, text: str, copy_types_from: SqlStatement | None, source_parameter_indexes: Sequence[int]
    ) -> SqlStatement:
        types = self._parameter_types(text) if copy_types_from is None else copy_types_from.parameter_types
        if self._on_rewrite is not None:
            typed_as = "" if types is None else types.text.decode()
            self._on_rewrite(SentText(text, typed_as=typed_as, origins=tuple(source_parameter_indexes)))
        return self._build_statement(text, types, source_parameter_indexes, None)

    def _build_statement(
        self,
        text: str,
        types: ParameterTypes | None,
        source_parameter_indexes: Sequence[int],
        rewriter: StatementRewriter | None,
    ) -> SqlStatement:
        parsed = parse(text, self._syntax)
        if self._prepares_begin_and_commit and text in TRANSACTION_STATEMENT_IDS:
            parsed = parsed._replace(id=TRANSACTION_STATEMENT_IDS[text])
        return SqlStatement(
            **parsed._asdict(),
            plain_value=self._syntax.encode_parameter,
            counts=self._counts,
            parameter_types=types,
            origins=source_parameter_indexes or parsed.parameter_order,
            sql_text_rewriter=rewriter,
        )

    def _parameter_types(self, text: str) -> ParameterTypes | None:
        parsed = parse(text, self._syntax)
        if self._syntax.is_mysql or not parsed.parameter_order:
            return None
        if text in self._known_types:
            return self._known_types[text]
        elsewhere = {
            placeholder.parameter_index
            for placeholder in find_placeholders(text, self._syntax)
            if placeholder.syntax_role not in _COMPARISON_CONTEXTS
        }
        compared = set(parsed.parameter_order) - elsewhere
        types = ParameterTypes(
            parsed.text, len(parsed.parameter_order), compared=compared, is_insert_only=self._is_insert_only
        )
        self._known_types[text] = types
        return types

    def _make_rewriter(self, text: str) -> StatementRewriter | None:
        placeholders = find_placeholders(text, self._syntax) if parse(text, self._syntax).parameter_order else []
        if not any(self._syntax.is_mysql or placeholder.in_clause_column_count for placeholder in placeholders):
            return None
        return StatementRewriter(text, placeholders, self._syntax, self._build_rewritten_statement)
