"""An SQL text that is sent under a statement's name, as ``db.sql_as`` hands it to a session."""

from typing import NamedTuple


class NamedText(NamedTuple):
    """An SQL text, and the name under which results list it. The arguments of ``db.sql_as`` explain the fields."""

    name: str
    text: str
    is_prepared: bool
    is_secret: bool

    def __repr__(self) -> str:
        return f"NamedText({self.name!r})"


def name_of(statement: str | NamedText) -> str:
    """Return what results may show of a statement."""
    return statement.name if isinstance(statement, NamedText) else statement


def text_of(statement: str | NamedText) -> str:
    """Return what the server gets for a statement."""
    return statement.text if isinstance(statement, NamedText) else statement
