"""Attributes each operation's time to the SQL statements, commands and key-value calls that it made."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.drivers.catalog import NOTES
from ycsbpy.measure.call_counts import BEGINNINGS, OTHER_STATEMENTS, StatementCounts, timed_calls
from ycsbpy.measure.diagnosis import MostTimeConsumingCall
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.statement_groups import group_ignoring_table_numbers, sum_across_numbered_tables
from ycsbpy.measure.waits import SessionActivity
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ycsbpy.measure.diagnosis import Finding
    from ycsbpy.measure.summary import Summary

_STATEMENT_PATTERN_BY_LOCK_TYPE = {
    SessionActivity.TABLE_LOCK: re.compile(
        r"^(LOCK|ALTER|TRUNCATE|OPTIMIZE|REFRESH|createIndexes|collMod)\b", re.IGNORECASE
    ),
    SessionActivity.GLOBAL_LOCK: re.compile(r"^(FLUSH|BACKUP|fsync)\b", re.IGNORECASE),
}
_MONGODB_COMMAND_PATTERN = re.compile(
    r"(find|aggregate|count|distinct|findAndModify|insert|update|delete) ([^\s:]+)($|:| by )"
)
_MIN_TIME_FRACTION_TO_REPORT = 0.2
_MAX_LABEL_CHARS = 40


class StatementProfile(NamedTuple):
    """The timing statistics of one SQL statement or command within one operation type, such as TPC-C's payment.

    - ``statement``: the statement's text. Empty if only whole operations are timed, as in YCSB workloads.
    - ``call_stats``: the statement's call count and summed latency.
    - ``time_in_statement_ns``: the total wait for the statement. Less than the summed latency if calls overlapped.
    - ``parent_operation_count``, ``parent_operation_total_ns``, ``parent_operation_min_ns``: statistics of the
      enclosing operations.

    Statements that differ only in a table number (``sbtest1``, ``sbtest2``) share one profile. ``statement_texts``
    lists these variants.
    """

    operation: str
    statement: str
    call_stats: StatementCounts
    time_in_statement_ns: float
    parent_operation_count: int
    parent_operation_total_ns: float
    parent_operation_min_ns: float
    statement_texts: tuple[str, ...] = ()

    @property
    def fraction_of_operation_time(self) -> float:
        return self.time_in_statement_ns / self.parent_operation_total_ns

    @property
    def mean_ns(self) -> float:
        return self.call_stats.sum_ns / self.call_stats.count

    @property
    def calls_per_operation(self) -> float:
        return self.call_stats.count / self.parent_operation_count

    @property
    def is_commit(self) -> bool:
        return self.statement.lower() in ("commit", "committransaction")

    @property
    def is_mongodb_command(self) -> bool:
        return _MONGODB_COMMAND_PATTERN.match(self.statement) is not None

    def takes_lock(self, kind: SessionActivity) -> bool:
        """Return whether the statement explicitly takes the given type of lock, as ``LOCK TABLES`` takes a table lock.

        Only table locks and global locks are recognised.
        """
        return (
            kind in _STATEMENT_PATTERN_BY_LOCK_TYPE
            and _STATEMENT_PATTERN_BY_LOCK_TYPE[kind].match(self.statement) is not None
        )

    @property
    def name(self) -> str:
        """A short label for the statement in diagnostic messages."""
        if not self.statement:
            return self.operation
        if self.statement == OTHER_STATEMENTS:
            return f"a statement of {self.operation}"
        if len(self.statement) <= _MAX_LABEL_CHARS and " " not in self.statement:
            return self.statement
        if self.call_stats.places:
            return f"the statement ({self.call_stats.places[0]})"
        return (
            f'"{self.statement[:_MAX_LABEL_CHARS]}…"'
            if len(self.statement) > _MAX_LABEL_CHARS
            else f'"{self.statement}"'
        )


class BottleneckCause(NamedTuple):
    """A diagnosed bottleneck, and the statement that is responsible for it.

    - ``finding``: the evidence and advice for the user.
    - ``blamed_statement``: the responsible statement, if known.
    - ``server_time_fraction``: the fraction of the server's time that the statement used, or 0 if not reported.
    - ``operation``: the affected operation type, or empty if the bottleneck is not specific to one type.
    """

    finding: Finding
    blamed_statement: StatementProfile | None = None
    server_time_fraction: float = 0.0
    operation: str = ""


def build_statement_profiles(summary: Summary) -> list[StatementProfile]:
    """Return the timings of all statements in a phase, sorted by descending total time."""
    calls = [call for name in summary.by_kind for call in _profile_operation(summary, name)]
    return sorted(calls, key=lambda call: -call.time_in_statement_ns)


def _profile_operation(summary: Summary, operation: str) -> Iterator[StatementProfile]:
    series = [
        each.service for name, each in summary.series.items() if name != TOTAL and operation_name_of(name) == operation
    ]
    count, all_ns = sum(each.total for each in series), sum(each.sum_ns for each in series)
    if not count or not all_ns:
        return
    fastest_ns = min(each.min_ns for each in series if each.total)
    counts = summary.calls.get(operation)
    if counts is None:
        yield StatementProfile(operation, "", StatementCounts(count, sum_ns=all_ns), all_ns, count, all_ns, fastest_ns)
        return
    named, groups = sum_across_numbered_tables(timed_calls(counts)), group_ignoring_table_numbers(timed_calls(counts))
    if OTHER_STATEMENTS in named:  # merge rare statements, which are listed only because they came first
        for text in [text for text, each in named.items() if each.count < count / 20 and text != OTHER_STATEMENTS]:
            named[OTHER_STATEMENTS] += named.pop(text)
    waited_ns = max(0, all_ns - counts.own_ns - counts.paused_ns)
    for text, each in counts.statements.items():
        left_ns = waited_ns - sum(other.sum_ns for other in named.values())
        if text.startswith(BEGINNINGS) and left_ns > each.sum_ns / 2 > 0:  # it was not sent with the next statement
            named[text] = each
    fitted = min(1.0, waited_ns / (sum(each.sum_ns for each in named.values()) or 1))
    for text, each in named.items():
        texts = tuple(groups.get(text, [text]))
        yield StatementProfile(operation, text, each, each.sum_ns * fitted, count, all_ns, fastest_ns, texts)


def choose_most_time_consuming_call(
    calls: Sequence[StatementProfile], cause: BottleneckCause | None, operations: Collection[str]
) -> MostTimeConsumingCall | None:
    """Choose the statement that a diagnosis shows as the main consumer of time, or return ``None``.

    If the bottleneck ``cause`` was traced to a statement, that statement is chosen. Otherwise, the choice is the
    statement on which the given operation types spent the most time.
    """
    if cause is not None and cause.blamed_statement is not None:
        call, server_share = cause.blamed_statement, cause.server_time_fraction
    else:
        candidates = (call for call in calls if call.operation in operations or TOTAL in operations)
        call, server_share = next(candidates, None), 0.0  # type: ignore[assignment]
        if call is None or call.fraction_of_operation_time < _MIN_TIME_FRACTION_TO_REPORT or NOTES in call.statement:
            # Skip metadata queries.
            return None
    if call.statement in ("", OTHER_STATEMENTS):
        return None
    share, per_operation = round(call.fraction_of_operation_time, 4), round(call.calls_per_operation, 2)
    return MostTimeConsumingCall(
        call.operation, call.statement, call.call_stats.places, share, per_operation, round(server_share, 4)
    )
