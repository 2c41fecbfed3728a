"""The remarks below a comparison's table: what changed most, and how much the runs could have shown."""

import math
from typing import TYPE_CHECKING

from ycsbpy.comparison.result import runs_of
from ycsbpy.comparison.statement_changes import DatabaseCallTotals, describe_largest_change
from ycsbpy.statistics.comparison import PerformanceVerdict
from ycsbpy.wording import format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.comparison.result import Comparison
    from ycsbpy.statistics.comparison import MetricChange

_MIN_RUNS_FOR_VARIANCE = 3
_RELATIVE_SLOWDOWN_TO_DETECT = 0.05
"""A typical slowdown between two database releases. Reports state how many repetitions could detect a slowdown of this
size."""
_MAX_ADVISED_RUNS = 30
_RECOMMENDED_DURATION_S = 120
_ONE_SAMPLE_NOTE = (
    "a run is one sample of each period, so their changes are as observed, and gates use them as they are"
)


def list_notes(comparison: Comparison) -> list[str]:
    """Return the notes of a comparison that has rows."""
    old, new = runs_of(comparison)
    repetitions = min(len(old), len(new))
    speeds = {row.change.speed for row in comparison.rows}
    # A statement whose time has not doubled is noise, unless the benchmark itself has changed.
    is_proven = bool(speeds & {PerformanceVerdict.SLOWER, PerformanceVerdict.FASTER})
    calls = [DatabaseCallTotals.from_runs("before", old), DatabaseCallTotals.from_runs("now", new)]
    notes = [describe_largest_change(calls, min_factor=1.1 if is_proven else 2)]
    if comparison.cost and any(each.statement and each.counts for each in comparison.cost.changes):
        notes.clear()  # the counts name the statement, and noisy times might name another
    if comparison.periods:  # the noise of runs with an outage says nothing about what they could detect
        notes.insert(0, _ONE_SAMPLE_NOTE if repetitions == 1 else "")
    elif not comparison.is_service and (p95 := comparison.row("p95")):  # the throughput is just the target
        notes.append(describe_min_detectable_regression([p95.change], repetitions, "p95"))
    else:
        notes.append(describe_min_detectable_regression([comparison.rows[0].change], repetitions))
    is_open = PerformanceVerdict.UNKNOWN in speeds
    if comparison.conditions:
        is_open = any(check.result == "inconclusive" for check in comparison.checks)
    shortest_s = min(run.duration_s for run in (*old, *new))
    if is_open and shortest_s < 0.9 * _RECOMMENDED_DURATION_S and not new[0].capacity:
        notes.append(f"the shortest run took {format_seconds(shortest_s)}; runs of 2 minutes show more (--duration 2m)")
    notes += [too_few_runs_warning(repetitions), describe_batches(run.work.batch_size for run in (*old, *new))]
    return list(filter(None, notes))


def describe_batches(batch_sizes: Iterable[int]) -> str:
    """Return a note on the units of compared runs, if the operations of any of them are batches."""
    if max(batch_sizes, default=1) == 1:
        return ""
    return "rates count records, but each latency is that of a whole batch"


def too_few_runs_warning(runs: int) -> str:
    """Return a warning if there are too few runs to measure the variance between them; otherwise an empty string."""
    if runs >= _MIN_RUNS_FOR_VARIANCE:
        return ""
    basis = "one run, the intervals rest" if runs == 1 else "two runs, the intervals rest mostly"
    return f"with {basis} on an assumption about how much runs differ"


def describe_min_detectable_regression(
    changes: Iterable[MetricChange], runs: int, latency: str = "", *, needs_reloads: bool = False
) -> str:
    """Return a sentence on how large a regression must be for these runs to detect it.

    The sentence also estimates the repetitions needed to detect a regression of 5 %.

    - ``changes``: the measured changes. Only those that are not statistically significant are used.
    - ``runs``: the number of runs of each build.
    - ``latency``: the percentile that ``changes`` refer to, such as ``p95``; empty for throughput.
    - ``needs_reloads``: whether all runs of each side share one load, which repetitions cannot average out.
    """
    unproven = [each for each in changes if each.low <= 0 <= each.high]
    if not (bounded := [each for each in unproven if math.isfinite(each.min_detectable_change_ratio)]):
        is_short = any(math.isinf(each.noise) for each in unproven)
        return "these runs have too few operations to detect any change" if is_short else ""
    sizes = sorted(
        each.min_detectable_change_ratio - 1 if latency else 1 - 1 / each.min_detectable_change_ratio
        for each in bounded
    )
    best, worst = (f"{math.ceil(100 * size):,}%" for size in (sizes[0], sizes[-1]))
    regression = f"rise in {latency}" if latency else "drop in throughput"
    text = f"the smallest {regression} that these runs could detect is {best}"
    if best != worst:
        text += f" to {worst}, depending on the row"
    if sizes[-1] <= _RELATIVE_SLOWDOWN_TO_DETECT:
        return text
    needed = max(runs + 1, *(math.ceil(each.runs_needed_to_detect(_RELATIVE_SLOWDOWN_TO_DETECT)) for each in bounded))
    means = "--reload always and about" if needs_reloads else "about"
    text += f"; {_RELATIVE_SLOWDOWN_TO_DETECT:.0%} would need {means} {float(f'{needed:.2g}'):,.0f} repetitions"
    return text if needed <= _MAX_ADVISED_RUNS else f"{text}, so try longer runs or quieter machines"
