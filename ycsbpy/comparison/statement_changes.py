"""Finds the statement whose time differs most between runs."""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.measure.call_counts import CallCounts, timed_calls
from ycsbpy.measure.statement_groups import sum_across_numbered_tables
from ycsbpy.measure.statement_names import to_legacy_statement_name
from ycsbpy.measure.windows import added
from ycsbpy.wording import format_latency

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.comparison.run import Run
    from ycsbpy.measure.call_counts import StatementCounts

_MIN_REPORTED_CHANGE_FRACTION = 0.1
"""A change in a statement's time is reported only if it is at least this fraction of the total time in database
calls."""
_MAX_STATEMENT_CHARS = 160


class DatabaseCallTotals(NamedTuple):
    """The database call statistics of a group of compared runs, such as all old runs or all new runs.

    ``name`` labels the group in messages, such as ``before`` or ``now``. ``bottleneck_command`` is the command that the
    server's statistics show as the bottleneck, if any.
    """

    name: str
    call_counts: CallCounts
    workload_operation_count: int
    bottleneck_command: str = ""

    @classmethod
    def from_runs(cls, name: str, runs: Sequence[Run]) -> DatabaseCallTotals:
        measured = [run for run in runs if run.figures]
        calls = sum((run.database_call_counts for run in measured if run.database_call_counts), CallCounts())
        blocking = max((run.bottleneck_command for run in measured), default="")
        return cls(name, calls, sum(run.operation_count for run in measured), blocking)

    @property
    def timings_by_statement(self) -> dict[str, StatementCounts]:
        """The execution count and latency of each statement.

        Before ycsbpy 0.7.0, reports stored only the first 300 characters of a statement. The keys are truncated in the
        same way, so that old and new reports can be compared.
        """
        timed = timed_calls(self.call_counts).items()
        return sum_across_numbered_tables(
            added({to_legacy_statement_name(text): each} for text, each in timed), keep_slow=False
        )

    def ns_per_operation_by_statement(self) -> dict[str, float]:
        """Return each statement's mean time per operation."""
        return {
            text: counts.sum_ns / self.workload_operation_count for text, counts in self.timings_by_statement.items()
        }


def describe_largest_change(sides: Sequence[DatabaseCallTotals], *, min_factor: float) -> str:
    """Describe the statement whose time per operation differs most between the compared sets of runs.

    Return an empty string if no statement's time differs by a factor of at least ``min_factor``.
    """
    sides = [side for side in sides if side.workload_operation_count and side.timings_by_statement]
    if len(sides) < 2:
        return ""
    times_by_side = [side.ns_per_operation_by_statement() for side in sides]
    times = {text: [each.get(text, 0.0) for each in times_by_side] for known in times_by_side for text in known}
    blocking = [side.bottleneck_command for side in sides if side.bottleneck_command in times]
    changed = [text for text, ns in times.items() if max(ns) >= min_factor * min(ns)]
    if not changed:
        return ""
    text = max(changed, key=lambda text: (text in blocking, max(times[text]) - min(times[text])))
    ns = times[text]
    all_ns = max(sum(each.values()) for each in times_by_side)
    if text not in blocking and max(ns) - min(ns) < _MIN_REPORTED_CHANGE_FRACTION * all_ns:
        return ""
    extremes = [sides[index] for index in sorted({ns.index(min(ns)), ns.index(max(ns))})]
    locations = next(
        (side.timings_by_statement[text].places for side in reversed(extremes) if text in side.timings_by_statement), ()
    )
    where = f" ({locations[0]})" if locations else ""
    values = ", ".join(f"{_format_statement_time(side, text, extremes)} {side.name}" for side in extremes)
    return f"the time of this call{where} differs most, {values}: {printable(text, _MAX_STATEMENT_CHARS)}"


def _format_statement_time(side: DatabaseCallTotals, text: str, both: Sequence[DatabaseCallTotals]) -> str:
    """Format a statement's mean latency on one side of a comparison.

    If the two sides sent it a different number of times per operation, that number is included: ``3 x 2 ms``.
    """
    counts = side.timings_by_statement.get(text)
    if counts is None:
        return "not sent"
    frequencies = [
        each.timings_by_statement[text].count / each.workload_operation_count
        for each in both
        if text in each.timings_by_statement
    ]
    mean = format_latency(counts.sum_ns / max(1, counts.count))
    return (
        f"{counts.count / side.workload_operation_count:.3g} x {mean}"
        if max(frequencies) > 1.25 * min(frequencies)
        else mean
    )
