"""What the reader of each kind of log provides."""

import re
from abc import ABC, abstractmethod
from enum import StrEnum
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

type Entry = tuple[str, str, str, str, str | None, float | None, Omission | None]
"""A logged statement. It is a plain tuple, because a log has millions:

1. a text that contains its time, or an empty one
2. its session
3. its database, or an empty string if the log does not tell
4. its text; for Redis, the command's name
5. its values as the log has them, or ``None`` if it was sent as plain text
6. how many seconds it took, if the log tells
7. why it cannot be imported, if the reader knows a reason
"""
type Call = tuple[str, list[object] | None]
"""A text to send, and its values if it is to be prepared. For Redis, a command's name and its arguments."""


class Omission(StrEnum):
    """Why a statement is not imported. Each value continues the words "12 statements"."""

    ADMINISTRATION = "for the schema or for administration, or of an unknown kind"
    CATALOG = "about the server, its catalog or the connection"
    SESSION = "with settings of the session; set those that matter in on_connect"
    PASSWORD = "with a password, or in a transaction with one"  # noqa: S105
    SCRIPT = "for Lua scripts, whose own commands are imported"
    WAITING = "that wait for other clients, such as BLPOP and SUBSCRIBE"
    FAILED = "that failed, or whose transaction did"
    INCOMPLETE = "cut off, or in a transaction whose end is not in the log"
    EMPTY = "to begin or end a transaction with nothing to import"
    NO_VALUES = "whose values are not in the log, or not in full"
    NOT_TEXT = "with bytes that are not UTF-8"
    TOO_LONG = "in transactions beyond the limits of size"
    RARE = "of shapes beyond the 100 most frequent"
    OTHER_DATABASE = "of other databases; choose one with --database"


class BadLogError(Exception):
    """A whole file is refused. The message follows the file's name."""


class UnusableStatementError(Exception):
    """A logged statement cannot be sent again. The argument is an ``Omission``."""


class LogFormat(ABC):
    """Reads one kind of log. Readers search whole chunks with one pattern, which is much faster than line by line."""

    dialect: str
    """``postgres``, ``mysql`` or ``redis``."""
    record_start = re.compile(r"\n")
    """Matches at the line break before each record."""
    marks_end_of_statement = True
    """Whether it shows if a statement has lost its last lines."""

    @abstractmethod
    def entries(self, chunk: str) -> Iterator[Entry]:
        """Yield the statements of whole records. ``chunk`` has a line break before each record."""

    @abstractmethod
    def decode(self, text: str, values: str | None) -> Call:
        """Return what to send for an entry. Only sampled entries are decoded. Raises ``UnusableStatementError``."""
