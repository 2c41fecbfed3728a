"""Reads as much of a user's own SQL as is needed to send it: its marks for values, and whether it can write."""

from __future__ import annotations

import datetime as dt
import itertools
import re
from decimal import Decimal
from enum import IntEnum
from functools import lru_cache
from numbers import Integral, Real
from typing import TYPE_CHECKING, NamedTuple
from uuid import UUID

from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["MYSQL", "POSTGRES", "Effect", "Parsed", "Syntax", "parse"]


class Effect(IntEnum):
    """What a statement can do. ``ext/bindings/sql_channel.pxi`` has the same numbers."""

    READS = 0
    WRITES = 1
    STEERS = 2
    """It begins or rolls back a transaction, or changes the session."""
    COMMITS = 3
    UNKNOWN = 4
    """It may write and commit, as a procedure or a change of the schema does."""


class Syntax(NamedTuple):
    """How a family of servers writes statements and values. ``tokens`` finds marks, words, and the quotes and comments
    in which these do not count."""

    tokens: re.Pattern[str]
    has_question_marks: bool
    plain_value: Callable[[object], object]


class Parsed(NamedTuple):
    """A statement that is ready to be sent. The fields are the arguments of ``SqlStatement``."""

    text: bytes
    id: int
    effect: Effect
    order: tuple[int, ...]
    returns_changed: bool


_EFFECTS = {
    **dict.fromkeys(("select", "with", "values", "table", "show", "explain", "describe", "desc"), Effect.READS),
    **dict.fromkeys(("insert", "update", "delete", "replace", "merge", "upsert"), Effect.WRITES),
    **dict.fromkeys(("begin", "start", "rollback", "abort", "savepoint", "release", "set"), Effect.STEERS),
    **dict.fromkeys(("commit", "end"), Effect.COMMITS),
}
_MOST_VALUES = 65_535
_MARK_OR_WORD = r"\$(?P<mark>[0-9]+)|(?P<word>[^\W0-9][\w$]*)|(?P<end>;)"
_ids = itertools.count(1)


@lru_cache(maxsize=1000)
def parse(text: str, syntax: Syntax) -> Parsed:
    """Find a statement's marks and its effect. Raises ``UsageError`` for a text that cannot be sent."""
    if "\0" in text:
        raise UsageError("db.sql: the statement contains a zero byte; pass bytes as a value, with a mark such as $1")
    tokens = list(syntax.tokens.finditer(text))
    words = [token["word"].lower() for token in tokens if token["word"]]
    effect = _effect(words)
    marks = [token for token in tokens if token["mark"]] if effect is not Effect.UNKNOWN or _has_values(words) else []
    order = [int(mark["mark"]) - 1 for mark in marks]
    if len(order) > _MOST_VALUES or set(order) != set(range(len(set(order)))):
        raise UsageError(f"db.sql: number the marks from $1 without a gap, up to ${_MOST_VALUES}")
    if syntax.has_question_marks:
        starts, ends = [0, *(mark.end() for mark in marks)], [*(mark.start() for mark in marks), len(text)]
        text = "?".join(text[start:end] for start, end in zip(starts, ends, strict=True))
    else:
        order = sorted(set(order))
    is_plain = effect in (Effect.STEERS, Effect.COMMITS) and not order and not any(token["end"] for token in tokens)
    returns_changed = effect is Effect.WRITES and words[0] != "with"
    return Parsed(text.encode(), 0 if is_plain else next(_ids), effect, tuple(order), returns_changed)


def _effect(words: list[str]) -> Effect:
    effect = _EFFECTS.get(words[0], Effect.UNKNOWN) if words else Effect.UNKNOWN
    if effect is Effect.READS and words[0] in ("with", "explain"):
        after_no_lock = (word for before, word in itertools.pairwise(words) if before not in ("for", "key"))
        if any(word in ("insert", "update", "delete", "merge") for word in after_no_lock):
            return Effect.WRITES
    return effect


def _has_values(words: list[str]) -> bool:
    """Whether the marks of a statement stand for values of the caller. In the definition of a function or of a prepared
    statement, marks stand for its own arguments."""
    return "function" not in words[:4] and "procedure" not in words[:4] and words[:1] != ["prepare"]


def _plain_value(value: object, *, zone: str) -> object:
    """Convert a value to one of the types that the engine sends. A moment with a time zone is sent in UTC, followed by
    ``zone``."""
    if isinstance(value, dt.datetime) and value.utcoffset() is not None:
        return value.astimezone(dt.UTC).replace(tzinfo=None).isoformat(" ") + zone
    if isinstance(value, dt.date | dt.time | UUID):
        return str(value)
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value)
    if isinstance(value, Integral):
        return int(value)
    if isinstance(value, Decimal | Real):
        return Decimal(value) if isinstance(value, Decimal) else float(value)
    raise TypeError(
        f"db.sql cannot pass a {type(value).__name__}; pass None, bool, int, float, Decimal, str, bytes, a date, "
        "a time or a UUID, each for a mark of its own"
    )


def _syntax(*skipped: str, has_question_marks: bool, zone: str) -> Syntax:
    tokens = re.compile("|".join((*skipped, _MARK_OR_WORD)), re.DOTALL)
    return Syntax(tokens, has_question_marks, lambda value: _plain_value(value, zone=zone))


POSTGRES = _syntax(
    *(r"[Ee]'(?:[^'\\]|\\.|'')*+'", r"'[^']*+'", r'"[^"]*+"', r"--[^\n]*", r"/\*.*?\*/"),
    r"(?P<quote>\$(?:[^\W0-9]\w*)?\$).*?(?P=quote)",
    has_question_marks=False,
    zone="+00",
)
MYSQL = _syntax(
    *(r"'(?:[^'\\]|\\.)*+'", r'"(?:[^"\\]|\\.)*+"', r"`[^`]*+`", r"(?:--\s|#)[^\n]*", r"/\*.*?\*/"),
    has_question_marks=True,
    zone="",
)
