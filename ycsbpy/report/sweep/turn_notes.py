"""The notes and warnings of an interleaved sweep, which say how far its figures can be trusted."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.comparison.notes import describe_batches
from ycsbpy.comparison.rows import WRITTEN_METRIC_NAME
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.report.sweep.turn_totals import MIN_OPERATIONS_BY_RANK
from ycsbpy.statistics.comparison import PerformanceVerdict
from ycsbpy.statistics.paired_runs import MIN_PAIRS
from ycsbpy.wording import format_count, format_seconds, format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.comparison.result import Comparison
    from ycsbpy.measure.problems import Problem
    from ycsbpy.report.sweep.function_changes import FunctionComparison
    from ycsbpy.report.sweep.function_samples import FunctionSamples
    from ycsbpy.report.sweep.turn_totals import TurnTotals
    from ycsbpy.report.sweep.variants import SweepVariant

_MAX_UNNAMED_GAP_S = 1.0


class Pair(NamedTuple):
    """The totals of two runs that took turns with each other."""

    old: TurnTotals
    new: TurnTotals


class InterleavedRow(NamedTuple):
    """Two variants that took turns, their pairs and their comparison, and the same for ``--functions``."""

    old: SweepVariant
    new: SweepVariant
    pairs: Sequence[Pair]
    comparison: Comparison
    samples: Sequence[tuple[FunctionSamples, FunctionSamples]] = ()
    functions: FunctionComparison | None = None

    def changes(self, metric: str) -> list[float]:
        """Return the relative change of a metric in each pair; 0 where a side lacks it."""
        values = ((pair.old.metrics.get(metric), pair.new.metrics.get(metric)) for pair in self.pairs)
        return [new / old - 1 if old and new else 0.0 for old, new in values]


def list_warnings(rows: Sequence[InterleavedRow]) -> Iterator[Problem]:
    """Yield a warning for each kind of pair whose figures may be wrong."""
    pairs = [pair for row in rows for pair in row.pairs]
    if any(pair.old.has_cut_turns for pair in pairs):
        text = (
            "version 0.12.0 made these runs, and its turns did not wait for responses, so they hide a change in a "
            "store's waits; repeat the sweep with another --out"
        )
        yield make_problem(ProblemKind.UNEQUAL_RUNS, text)
    if late := sum(pair.old.was_sweep_late for pair in pairs):
        text = (
            f"in {format_count(late, 'pair')}, the sweep itself was suspended or lacked a core in all three attempts; "
            "the last one counts, and may widen the intervals"
        )
        yield make_problem(ProblemKind.BUSY_MACHINE, text)


def list_notes(rows: Sequence[InterleavedRow]) -> Iterator[str]:
    """Yield the notes for the rows that have figures."""
    pairs = [pair for row in rows for pair in row.pairs]
    count = min(len(row.pairs) for row in rows)
    yield f"{format_count(count, 'pair')} took turns; cpu is the store's CPU time per operation"
    if any(one.name == WRITTEN_METRIC_NAME for row in rows for one in row.comparison.rows):
        yield (
            "written is the page cache that the store has dirtied per operation; the kernel counts whole pages or "
            "larger folios, so it can differ although the disk gets the same bytes"
        )
    if repeats := sum(pair.old.repeats for pair in pairs):
        yield f"{format_count(repeats, 'repeat')} of a pair, because the sweep itself was suspended or lacked a core"
    yield from _describe_gaps(rows, "start", lambda side: side.start_seconds)
    yield from _describe_gaps(rows, "load", lambda side: side.load_seconds)
    if any(pair.old.clients != pair.new.clients for pair in pairs):
        yield "the sides have unequal numbers of clients, so rate's interval also covers the turns' whole length"
    yield from filter(None, [describe_batches(side.work.batch_size for pair in pairs for side in pair)])
    yield from _describe_rare_kinds(rows)
    yield from _describe_precision(rows, count)
    yield "these figures are for comparing, not for quoting, and short runs on fresh stores miss a steady state"


def _describe_gaps(rows: Sequence[InterleavedRow], step: str, seconds: Callable[[TurnTotals], float]) -> Iterator[str]:
    """Name each side that has kept the other waiting, because an idle store can get ahead with its periodic work."""
    gaps_s: dict[str, list[float]] = {}
    for row in rows:
        for pair in row.pairs:
            gap_s = seconds(pair.new) - seconds(pair.old)
            if abs(gap_s) > _MAX_UNNAMED_GAP_S:
                gaps_s.setdefault(row.comparison.labels[gap_s > 0], []).append(abs(gap_s))
    for side, gaps in gaps_s.items():
        yield (
            f"{side} took up to {format_seconds(max(gaps))} longer to {step}, in {format_count(len(gaps), 'pair')}; "
            "the other store waited, and may have done periodic work meanwhile"
        )


def _describe_rare_kinds(rows: Sequence[InterleavedRow]) -> Iterator[str]:
    for rank, needed in MIN_OPERATIONS_BY_RANK.items():
        names = dict.fromkeys(
            one.name
            for row in rows
            for one in row.comparison.rows
            if one.rank == rank and not all(side.has_enough(one.kind, rank) for pair in row.pairs for side in pair)
        )
        if names:
            listed = format_truncated_list(names)
            yield f"a precise verdict on {listed} needs {needed} operations in each run; raise --duration"


def _describe_precision(rows: Sequence[InterleavedRow], pairs: int) -> Iterator[str]:
    if pairs < MIN_PAIRS:
        yield f"an interval needs {MIN_PAIRS} pairs"
    rates = [row.comparison.rows[0].change for row in rows]
    proven = (PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER)
    unproven = [rate.min_detectable_change_ratio for rate in rates if rate.speed not in proven]
    if unproven and math.isfinite(max(unproven)):
        yield (
            f"such a sweep finds a drop in throughput of {1 - 1 / max(unproven):.1%} four times in five; "
            f"--repeat {4 * pairs} would halve that"
        )
