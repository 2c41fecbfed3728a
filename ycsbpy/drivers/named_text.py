"""An SQL text that is sent under a statement's name, as ``db.sql_as`` hands it to a session."""

from typing import NamedTuple, TypeGuard

from ycsbpy.errors import UsageError


class NamedText(NamedTuple):
    """An SQL text, and the name under which results list it. The arguments of ``db.sql_as`` explain the fields."""

    name: str
    text: str
    is_prepared: bool
    is_secret: bool

    def __repr__(self) -> str:
        return f"NamedText({self.name!r})"


class TransactionTexts(NamedTuple):
    """The statements with which a pgbench script begins and ends its transaction. They stand in place of an operation's
    isolation level, and are sent in place of ``BEGIN`` and ``COMMIT``."""

    begin: NamedText
    end: NamedText


def make_named_text(name: str, text: str, values: tuple[object, ...], *, prepare: bool, secret: bool) -> NamedText:
    """Check the arguments of ``db.sql_as``, and combine them."""
    if not (isinstance(name, str) and isinstance(text, str)):
        raise TypeError("db.sql_as: the name and the text must be of the type str")
    if values and not prepare:
        raise TypeError("db.sql_as: only a prepared statement takes values; add prepare=True")
    if "\0" in text:
        raise UsageError("db.sql_as: the text contains a zero byte")
    return NamedText(name, text, prepare, secret)


def is_literal(statement: str | NamedText) -> TypeGuard[NamedText]:
    """Whether a statement is sent exactly as it is, without placeholders and without preparing."""
    return isinstance(statement, NamedText) and not statement.is_prepared


def name_of(statement: str | NamedText) -> str:
    """Return what results may show of a statement."""
    return statement.name if isinstance(statement, NamedText) else statement


def text_of(statement: str | NamedText) -> str:
    """Return what the server gets for a statement."""
    return statement.text if isinstance(statement, NamedText) else statement
