"""What the calls of a scenario's operations did: an operation can succeed although they find nothing."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any

from ycsbpy.measure.problems import Kind, Problem, make_problem
from ycsbpy.measure.statement_words import name_in_0_6
from ycsbpy.measure.windows import added

__all__ = [
    "BEGINNINGS",
    "OTHER_STATEMENTS",
    "CallCounts",
    "StatementCounts",
    "first_attempts",
    "missing_share",
    "reads_rows",
    "rows_not_found",
    "timed_calls",
]

OTHER_STATEMENTS = "(all others)"
"""The name of the statements of an operation that has too many different ones."""

BEGINNINGS = ("BEGIN", "START TRANSACTION", "SET TRANSACTION")
_MISSING_ROWS = "missing rows"
"""The event with which a scenario counts a statement that should have found a row."""
_MAX_MISSING_SHARE = 0.01
_REDIS_COMMAND = re.compile(r"[A-Z_.]+( [A-Z_…-]+)?")


@dataclass(frozen=True, slots=True)
class StatementCounts:
    """How often a statement or command was sent, how often it ``failed``, and the times until its answers.
    ``places`` are the lines of the scenario that sent it first, such as ``shop.py:12``."""

    count: int = 0
    failed: int = 0
    sum_ns: int = 0
    max_ns: int = 0
    places: tuple[str, ...] = ()

    def __add__(self, other: StatementCounts) -> StatementCounts:
        count, failed, sum_ns = self.count + other.count, self.failed + other.failed, self.sum_ns + other.sum_ns
        places = tuple(sorted({*self.places, *other.places}))
        return StatementCounts(count, failed, sum_ns, max(self.max_ns, other.max_ns), places)


class _Statements(dict[str, StatementCounts]):
    """Lets programs also look up a statement by the name that earlier releases gave it."""

    def __missing__(self, name: str) -> StatementCounts:
        if name not in self:
            raise KeyError(name)
        return sum((each for text, each in self.items() if name_in_0_6(text) == name), StatementCounts())

    def __contains__(self, name: object) -> bool:
        return super().__contains__(name) or any(name == name_in_0_6(text) for text in self)

    def get(self, name: str, default: Any = None) -> Any:
        return self[name] if name in self else default  # noqa: SIM401  this is get


@dataclass(frozen=True, slots=True)
class CallCounts:
    """The sums for all operations of one name, however they ended.

    ``calls`` are those of ``db``, in all attempts. A scan has found each key that it returns; if it returns none, that
    is one absent key. The bytes are those of keys and values, and written ones count when they are acknowledged or
    committed. ``repeated_transactions`` are the attempts after a conflict, and ``lost_swaps`` those of the ``swaps``
    that found another value.

    ``own_ns`` is the time in which an operation waited for no call: the scenario's own code, or its sleep.
    ``paused_ns`` is the time between a conflict and the next attempt. ``events`` are those of ``db.count``.
    ``statements`` are those of ``db.sql`` and ``db.command``, by their texts; each row that they return is a key.
    ``key_calls`` are the calls on keys, by names such as ``db.get``. ``own_in_transactions_ns`` is the part of the own
    time that lies between the calls of a transaction. ``expected`` counts the refusals that ``expect=`` names, and
    each ``rollback`` on purpose.
    """

    calls: int = 0
    keys_found: int = 0
    keys_absent: int = 0
    bytes_read: int = 0
    bytes_written: int = 0
    transactions: int = 0
    repeated_transactions: int = 0
    swaps: int = 0
    lost_swaps: int = 0
    own_ns: int = 0
    paused_ns: int = 0
    events: Mapping[str, int] = field(default_factory=dict)
    statements: Mapping[str, StatementCounts] = field(default_factory=dict)
    key_calls: Mapping[str, StatementCounts] = field(default_factory=dict)
    own_in_transactions_ns: int = 0
    expected: Mapping[str, int] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if any(name != name_in_0_6(name) for name in self.statements):
            object.__setattr__(self, "statements", _Statements(self.statements))

    @property
    def finds_nothing(self) -> bool:
        """Whether there were reads, and none found its key."""
        return self.keys_absent > 0 and self.keys_found == 0

    def __add__(self, other: CallCounts) -> CallCounts:
        sums: dict[str, Any] = {}
        for one in fields(self):
            ours, theirs = getattr(self, one.name), getattr(other, one.name)
            sums[one.name] = added((ours, theirs)) if isinstance(ours, Mapping) else ours + theirs
        return CallCounts(**sums)


def reads_rows(counts: CallCounts) -> bool:
    """Whether ``keys_found`` counts the rows of SQL or the documents of MongoDB, and ``keys_absent`` empty results.
    These give no hit ratio. It is told from the statements, so that it holds for stored reports too."""
    return not counts.key_calls and not all(map(_REDIS_COMMAND.fullmatch, counts.statements))


def first_attempts(counts: CallCounts) -> int:
    """The transactions without their retries. In an operation that begins none, each call is one."""
    return counts.transactions or counts.calls - counts.repeated_transactions


def timed_calls(counts: CallCounts) -> dict[str, StatementCounts]:
    """The calls whose times add up. An SQL server has statements for the calls on keys too, and a statement that begins
    a transaction may be sent together with the next one, whose time then includes it."""
    named = counts.key_calls or counts.statements
    return {text: each for text, each in named.items() if each.count and not text.startswith(BEGINNINGS)}


def missing_share(calls: Mapping[str, CallCounts]) -> float:
    """The share of a phase's statements that the scenario has counted as ``missing rows``."""
    missing = sum(counts.events.get(_MISSING_ROWS, 0) for counts in calls.values())
    return missing / max(1, missing, sum(counts.calls for counts in calls.values()))


def rows_not_found(calls: Mapping[str, CallCounts]) -> Problem | None:
    """Warn if so many statements found no row that the phase has measured other work than intended."""
    if (share := missing_share(calls)) <= _MAX_MISSING_SHARE:
        return None
    return make_problem(
        Kind.ROWS_NOT_FOUND,
        f"{share:.0%} of the statements found no row, so the server did less work; the IDs have gaps, or this run or "
        "an earlier one deleted rows",
    )
