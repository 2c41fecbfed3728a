"""Remembers the texts in which the clients have sent each statement, so that the server can identify it afterwards.

The texts stay in memory, because they may have values that no report shows.
"""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.statements.parsing import SqlStatementCategory, parse, parse_without_placeholders

if TYPE_CHECKING:
    from ycsbpy.databases.sql.statements.parsing import ParsedStatement, Syntax

_MAX_TEXTS_PER_STATEMENT = 128
_TRANSACTION_CONTROL = (SqlStatementCategory.CONTROLS_TRANSACTION, SqlStatementCategory.COMMITS_TRANSACTION)


class SentText(NamedTuple):
    """One form of a statement, such as that for an ``IN`` list of two items. A literal one has no placeholders.

    On PostgreSQL, the parameters may have the types of those of another text, ``typed_as``, at the indexes ``origins``.
    """

    text: str
    is_literal: bool = False
    typed_as: str = ""
    origins: tuple[int, ...] = ()

    def parse(self, syntax: Syntax) -> ParsedStatement:
        return (parse_without_placeholders if self.is_literal else parse)(self.text, syntax)


class SentStatements:
    """The texts of each statement, by its name in results."""

    def __init__(self, syntax: Syntax) -> None:
        self._syntax = syntax
        self._texts: dict[str, dict[SentText, None]] = {}

    def add(self, name: str, sent: SentText) -> None:
        texts = self._texts.setdefault(name, {})
        if len(texts) < _MAX_TEXTS_PER_STATEMENT:
            texts[sent] = None

    def texts_of(self, name: str) -> list[SentText]:
        return list(self._texts.get(name, ()))

    def controls_transaction(self, name: str) -> bool:
        return self._effect_of(name) in _TRANSACTION_CONTROL

    def only_reads(self, name: str) -> bool:
        return self._effect_of(name) is SqlStatementCategory.READS

    def _effect_of(self, name: str) -> SqlStatementCategory:
        # The engine begins and commits transactions without a word to Python.
        [first, *_] = self.texts_of(name) or [SentText(name, is_literal=True)]
        return first.parse(self._syntax).effect
