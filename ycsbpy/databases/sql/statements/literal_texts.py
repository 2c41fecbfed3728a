"""Sends SQL texts exactly as they are, for ``db.sql_as``.

Each text of a statement may be new, because it contains its values. So only the first one is examined, and only a few
of the others are kept.
"""

from typing import TYPE_CHECKING

from ycsbpy._native.channels import SqlStatement
from ycsbpy.databases.sql.statements.parsing import ParsedStatement, Syntax, parse_without_placeholders
from ycsbpy.databases.sql.statements.scripts import split_script
from ycsbpy.databases.sql.statements.sent import SentText
from ycsbpy.databases.sql.statements.session_changes import restarts_transaction
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy._native.channels import PerStatementStats


def parse_literal_text(text: str, syntax: Syntax) -> ParsedStatement:
    """Find out what a text does. Raises ``UsageError``, without quoting the text, if it is not one statement."""
    try:
        statements = split_script(text, syntax) or ()
    except UsageError:
        statements = ()  # the server rejects it
    if len(statements) > 1:
        raise UsageError("db.sql_as: the text has several statements; send them one by one")
    return parse_without_placeholders(text, syntax)


class LiteralTextBuilder:
    """Builds a ``SqlStatement`` for each text of one named statement."""

    def __init__(
        self,
        first_text: str,
        syntax: Syntax,
        counts: PerStatementStats,
        unread_row: object,
        on_new_form: Callable[[SentText], None],
    ) -> None:
        self.parsed = parse_literal_text(first_text, syntax)
        self._restarts_transaction = restarts_transaction(first_text, syntax)
        self._counts = counts
        self._unread_row = unread_row
        self._on_new_form = on_new_form
        self._comma_counts: set[int] = set()

    def build(self, text: str) -> SqlStatement:
        if (commas := text.count(",")) not in self._comma_counts:  # a server may count each length of a list apart
            self._comma_counts.add(commas)
            self._on_new_form(SentText(text, is_literal=True))
        statement = SqlStatement(
            text=text.encode(),
            id=0,
            effect=self.parsed.effect,
            parameter_order=(),
            returns_modified_rows=self.parsed.returns_modified_rows,
            plain_value=repr,  # there are no values
            counts=self._counts,
        )
        statement.unread_row = self._unread_row
        statement.keeps_column_names = True
        statement.restarts_transaction = self._restarts_transaction
        return statement
