"""The raw counters of a phase, from which ``summary_of`` builds every ``Summary``.

The runner updates the counters once a second and passes them on in ``Progress``. A killed run's journal and a lost
worker's parent therefore have the same metrics as a completed phase. Each field declares how to merge the values of two
load generators.
"""

# ruff: noqa: RUF009  these calls make fields

from __future__ import annotations

import operator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.measure.adding_up import add_fields, adds_up, first_given, gained, if_both, summed, summed_by_key
from ycsbpy.measure.count_types import Accounting, ClientLoad, merge_errors
from ycsbpy.measure.problems import worst_first
from ycsbpy.measure.series_names import kind_of
from ycsbpy.measure.windows import added, merged_windows

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.count_types import Attempts, ErrorCount, LoadGenerator, Series
    from ycsbpy.measure.problems import Problem
    from ycsbpy.measure.windows import Window

    _Points = tuple[tuple[float, float], ...]
    _Times = Mapping[str, Mapping[str, int]]

__all__ = ["PhaseCounts"]


def _add_rates(left: _Points, theirs: _Points) -> _Points:
    return tuple((second, rate + more) for (second, rate), (_, more) in zip(left, theirs, strict=False))


def _add_times(left: _Times, theirs: _Times) -> _Times:
    return {kind: added((left.get(kind, {}), theirs.get(kind, {}))) for kind in {**left, **theirs}}


def _common_engine(left: str, theirs: str) -> str:
    return "mixed" if left and theirs and left != theirs else left or theirs


def _cap_call_maxima(calls: CallCounts, series: Mapping[str, Series], kind: str) -> CallCounts:
    """Cap each call's maximum latency at its operation's maximum in ``series``.

    This corrects the counts for a part of a phase, whose call maxima still cover the whole phase.
    """
    max_ns = max((one.service.max_ns for name, one in series.items() if kind_of(name) == kind), default=0)
    statements, key_calls = (
        {text: replace(each, max_ns=min(each.max_ns, max_ns)) for text, each in timed.items() if each.count}
        for timed in (calls.statements, calls.key_calls)
    )
    return replace(calls, statements=statements, key_calls=key_calls)


@dataclass(frozen=True, slots=True)
class PhaseCounts:
    """The cumulative counters of a phase. ``Summary`` has the same fields, and documents them."""

    # From the plan: see ``PhasePlan.summary``.
    phase: str = first_given("")
    clients: int = summed(default=0)
    target: float | None = if_both(operator.add)
    targets: _Points = adds_up(_add_rates, default=())
    batch: int = adds_up(max, default=1)
    # Counted while the phase runs.
    begun: int = summed(default=0)
    """The operations that have ended or are in flight. Only this field is not in ``Summary``."""
    started_wall_ns: int = adds_up(min, default=0)
    elapsed_ns: int = adds_up(max, default=0)
    cpu_ns: int = summed(default=0)
    accounting: Accounting = summed(default=Accounting())
    by_kind: Mapping[str, Accounting] = adds_up(lambda *both: dict(sorted(added(both).items())), default_factory=dict)
    errors: tuple[ErrorCount, ...] = adds_up(merge_errors, default=())
    integrity_violations: int = summed(default=0)
    integrity_example: str = first_given("")
    attempts: Attempts | None = if_both(operator.add)
    times: _Times = adds_up(_add_times, default_factory=dict)
    calls: Mapping[str, CallCounts] = summed_by_key()
    records_by_kind: Mapping[str, int] = summed_by_key()
    engine: str = adds_up(_common_engine, default="")
    why_python: str = first_given("")
    sql_scenario: str = first_given("")
    tpmc_operation: str = first_given("")
    # Too large for ``Progress``. A ``WindowSink`` receives them once a second.
    series: Mapping[str, Series] = summed_by_key()
    inner: Mapping[str, Series] = summed_by_key()
    windows: Sequence[Window] = adds_up(merged_windows, default=())
    # Known when the phase has ended.
    stopped_by: str = first_given("")
    scheduled_ns: int = adds_up(max, default=0)
    short_batch: int = summed(default=0)
    client_load: ClientLoad | None = if_both(ClientLoad.merged)
    stores: Mapping[int, str] = adds_up(operator.or_, default_factory=dict)
    load_generators: tuple[LoadGenerator, ...] = summed(default=())
    problems: tuple[Problem, ...] = adds_up(lambda left, theirs: worst_first((*left, *theirs)), default=())

    def __add__(self, other: PhaseCounts) -> PhaseCounts:
        """Merge the counts of two load generators that ran at the same time."""
        return add_fields(self, other)

    def since(self, earlier: PhaseCounts, series: Mapping[str, Series], inner: Mapping[str, Series]) -> PhaseCounts:
        """Return the counts since an ``earlier`` snapshot of the same phase.

        Histograms cannot be subtracted, so the caller supplies ``series`` and ``inner`` for that period.
        """
        start_ns = earlier.elapsed_ns
        part: PhaseCounts = gained(self, earlier)
        errors = merge_errors(self.errors, (replace(error, count=-error.count) for error in earlier.errors))
        windows = (window for window in self.windows if window.start_ns + window.end_ns > 2 * start_ns)
        return replace(
            part,
            batch=self.batch,
            started_wall_ns=self.started_wall_ns + start_ns,
            scheduled_ns=max(0, self.scheduled_ns - start_ns),
            by_kind={kind: ended for kind, ended in part.by_kind.items() if ended.done},
            errors=tuple(error for error in errors if error.count),
            calls={kind: _cap_call_maxima(calls, series, kind) for kind, calls in part.calls.items()},
            series=series,
            inner=inner,
            windows=[
                replace(one, start_ns=max(0, one.start_ns - start_ns), end_ns=one.end_ns - start_ns) for one in windows
            ],
        )

    def cut_off(self, *, planned: int | None, due: int) -> PhaseCounts:
        """Return the final counts of an aborted phase. Operations in flight get an unknown outcome.

        ``planned`` is the total number of operations (``None`` for no limit), of which ``due`` should have started.
        """
        ended = self.accounting
        begun = max(self.begun, ended.done)
        planned = max(begun, due if planned is None else planned)
        dropped = max(0, min(due, planned) - begun)
        rest = Accounting(unknown=begun - ended.done, dropped=dropped, not_started=planned - begun - dropped)
        return replace(self, accounting=replace(ended + rest, planned=planned))
