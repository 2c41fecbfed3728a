"""Detects whether the clients of a phase competed for the same keys, in which case more clients would only add
conflicts."""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.drivers.access import CONFLICT_ERRORS
from ycsbpy.measure.call_counts import CallCounts, first_attempts
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

_MIN_CONFLICT_FRACTION_TO_REPORT = 0.1
_MIN_CONFLICTS_TO_REPORT = 5
_MIN_LOST_TIME_FRACTION_TO_REPORT = 0.01
_CONFLICT_ERRORS = CONFLICT_ERRORS | {"locked"}


class TimeLostToConflicts(NamedTuple):
    """The estimated time that one type of operation wasted on conflicts with other clients, with a message about it for
    the report."""

    operation: str
    wasted_ns: float
    report_message: str


def describe_contention(summary: Summary) -> str:
    """Describe the evidence that clients competed for keys; empty if there is none."""
    if summary.clients < 2:
        return ""
    all_ns = sum(part.service.sum_ns for name, part in summary.series.items() if name != TOTAL)
    for lost in time_lost_to_conflicts(summary):
        if lost.wasted_ns >= _MIN_LOST_TIME_FRACTION_TO_REPORT * all_ns:
            return lost.report_message
    conflicts, done = count_conflicts(summary), summary.accounting.done
    if conflicts >= max(_MIN_CONFLICTS_TO_REPORT, _MIN_CONFLICT_FRACTION_TO_REPORT * done):
        return f"{done:,} operations met {conflicts:,} locks and conflicts"
    locks_ns = sum(sums.get("locks_ns", 0) for sums in summary.times.values())
    if locks_ns > _MIN_CONFLICT_FRACTION_TO_REPORT * all_ns > 0:
        return f"locks and conflicts took {min(1.0, locks_ns / all_ns):.0%} of the time"
    return ""


def time_lost_to_conflicts(summary: Summary) -> list[TimeLostToConflicts]:
    """Return the operations with many failed compare-and-swaps or transaction retries, the most wasteful first."""
    if summary.clients < 2:  # a single client's swaps fail on purpose, as in insert-if-absent
        return []
    found = []
    for name, counts in summary.calls.items():
        parts = (part for series, part in summary.series.items() if operation_name_of(series) == name)
        calls_ns = max(0, sum(part.service.sum_ns for part in parts) - counts.own_ns)
        attempts = first_attempts(counts) + counts.repeated_transactions
        for lost, tried, what, ending in (
            (counts.lost_swaps, counts.swaps, "swap", "were lost"),
            (counts.repeated_transactions, attempts, "transaction attempt", "had a conflict and were retried"),
        ):
            if lost >= max(_MIN_CONFLICTS_TO_REPORT, _MIN_CONFLICT_FRACTION_TO_REPORT * tried):
                text = f"{lost / tried:.0%} of {name}'s {format_count(tried, what)} {ending}"
                found.append(TimeLostToConflicts(name, calls_ns * lost / tried, text))
    return sorted(found, key=lambda lost: -lost.wasted_ns)


def conflict_fraction(summary: Summary, operation: str) -> float:
    """Return the fraction of an operation's attempts that were retried or failed because of a conflict."""
    counts, done = summary.calls.get(operation, CallCounts()), summary.by_kind[operation].done
    failed = sum(error.count for error in summary.errors if error.error in _CONFLICT_ERRORS and error.kind == operation)
    lost = counts.repeated_transactions + (counts.lost_swaps if summary.clients > 1 else 0)
    return min(1.0, (failed + lost) / max(1, done + lost, counts.swaps, counts.transactions + lost))


def count_conflict_failures(summary: Summary) -> int:
    """Count the operations that failed because of a conflict with another transaction."""
    return sum(error.count for error in summary.errors if error.error in _CONFLICT_ERRORS)


def count_conflicts(summary: Summary) -> int:
    """Count the conflicts with other transactions, whether the operation was then retried or failed."""
    failed = summary.attempts.failed if summary.attempts else {}
    return max(sum(failed.get(name, 0) for name in _CONFLICT_ERRORS), count_conflict_failures(summary))
