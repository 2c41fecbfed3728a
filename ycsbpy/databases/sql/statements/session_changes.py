"""Tells from the text of a user's statement what it does to its session, where the server's reply does not."""

from __future__ import annotations

import re
from itertools import islice
from typing import TYPE_CHECKING

from ycsbpy.databases.sql.statements.parsing import split_pieces

if TYPE_CHECKING:
    from ycsbpy.databases.sql.statements.parsing import Syntax

__all__ = ["changes_session", "restarts_transaction"]

_MOST_PIECES = 12
_CHAINED_COMMIT = re.compile(r"(commit|end) (work |transaction )?and chain\b")
_BEGIN = re.compile(r"begin\b(?! not atomic)|start transaction\b")
_SETTING = re.compile(
    r"set (?!(@ @ )?(local|global|persist|persist_only|transaction|constraints|statement|password)\b)"
    r"|(use|prepare|load) (?!data\b|xml\b|index\b|transaction\b)"
    r"|create (or replace |global |local )?temp(orary)? "
    r"|select (pg_catalog \. )?set_config \((?!.*, true \))"
)
_MYSQL_SETTING = re.compile(r"set (@ @ )?local\b")
"""On PostgreSQL, this lasts only for a transaction."""


def restarts_transaction(text: str, syntax: Syntax) -> bool:
    """Whether a statement commits the open transaction and begins another one. On MySQL, ``BEGIN`` does that."""
    beginning = _beginning(text, syntax)
    return bool(_CHAINED_COMMIT.match(beginning) or (syntax.is_mysql and _BEGIN.match(beginning)))


def changes_session(text: str, syntax: Syntax) -> bool:
    """Whether a statement sets or creates something that only its own connection has."""
    beginning = _beginning(text, syntax)
    return bool(_SETTING.match(beginning) or (syntax.is_mysql and _MYSQL_SETTING.match(beginning)))


def _beginning(text: str, syntax: Syntax) -> str:
    """The first words and signs, without comments, in lower case, and with a space between any two."""
    return " ".join(piece[0] for piece in islice(split_pieces(text, syntax), _MOST_PIECES)).lower()
