"""Compares what the same commands or outages have cost in old and new runs, period by period.

A failover happens once in a run, so a run is one sample of its cost. With several runs on each side, the difference has
a confidence interval (Welch's t-test). Otherwise only the observed difference is known.
"""

import math
from statistics import fmean, variance
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.comparison.levels import LEVEL_OF_PERIODS
from ycsbpy.comparison.rows import PeriodRow
from ycsbpy.config.shell_commands import program_of
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.statistics.comparison import EQUIVALENCE_MARGIN, MetricChange, PerformanceVerdict
from ycsbpy.statistics.student_t import critical_value

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.comparison.run import Run
    from ycsbpy.measure.impacts import Impact

_DOWNTIME_ERROR_NS = 0.6 * NS_PER_SECOND
"""How far two measurements of the same downtime can differ."""
_FIGURES = (
    *("before.rate", "before.p99"),
    *("during.rate", "during.p99", "during.time", "during.downtime"),
    *("after.rate", "after.p99"),
)


def compare_periods(old: Sequence[Run], new: Sequence[Run]) -> Iterator[PeriodRow]:
    """Yield a row for each figure that all runs have. Commands are paired in their order."""
    impacts = [compared_impacts(each.impacts) for each in (*old, *new)]
    if len(set(map(len, impacts))) > 1:
        return
    for number, same in enumerate(zip(*impacts, strict=True), 1):
        for figure in _FIGURES:
            values = [value for impact in same if (value := _value_of(figure, impact)) is not None]
            if len(values) == len(same):
                name = f"{figure} ({number})" if len(impacts[0]) > 1 else figure
                yield _compare(name, figure, values[: len(old)], values[len(old) :])


def period_warnings(runs: Sequence[Run]) -> Iterator[str]:
    """Yield the reasons why the runs' periods are not compared, or may differ for another cause."""
    impacts = [compared_impacts(each.impacts) for each in runs]
    if len(set(map(len, impacts))) > 1:
        counts = ", ".join(dict.fromkeys(str(len(each)) for each in impacts))
        yield f"the runs differ in their number of commands or outages ({counts}), so their periods are not compared"
        return
    for same in zip(*impacts, strict=True):
        # The reports of earlier releases have whole commands.
        if len(programs := dict.fromkeys(program_of(one.title) for one in same if one.kind == "command")) > 1:
            yield f"the runs differ in the command: {', '.join(programs)}"


def unrecovered_runs(old: Sequence[Run], new: Sequence[Run]) -> Iterator[Problem]:
    """Yield a regression for each new run that ended within "during", unless an old run did so too."""
    if all(impact.has_ended for run in old for impact in compared_impacts(run.impacts)):
        for run in new:
            if not all(impact.has_ended for impact in compared_impacts(run.impacts)):
                text = f"{run.file} had not recovered when it ended"
                yield make_problem(ProblemKind.GOT_SLOWER, text)


def compared_impacts(impacts: Sequence[Impact]) -> list[Impact]:
    """Return a run's commands, or else its outages and changes of stores."""
    return [one for one in impacts if one.kind == "command"] or list(impacts)


def _value_of(figure: str, impact: Impact) -> float | None:
    """Return a figure per second or in nanoseconds; ``None`` if it is unknown."""
    name, _, metric = figure.partition(".")
    if (period := impact.periods.get(name)) is None or (name == "during" and not impact.has_ended):
        return None
    if metric == "rate":
        return period.rate
    if metric == "p99":
        return period.p99_ns or None
    seconds = period.seconds if metric == "time" else period.downtime_s
    return None if seconds is None else seconds * NS_PER_SECOND


def _compare(name: str, figure: str, old: Sequence[float], new: Sequence[float]) -> PeriodRow:
    before, now = fmean(old), fmean(new)
    is_one_sample = min(len(old), len(new)) == 1
    margin = 0.0 if is_one_sample else _margin_of_difference(old, new)
    is_different = abs(now - before) > margin and not is_one_sample
    if figure == "during.downtime":  # even one sample shows that this failover took longer
        is_different = abs(now - before) > max(margin, _DOWNTIME_ERROR_NS, EQUIVALENCE_MARGIN * before)
    speed = PerformanceVerdict.UNKNOWN
    if is_different:
        is_faster = (now > before) == figure.endswith(".rate")
        speed = PerformanceVerdict.FASTER if is_faster else PerformanceVerdict.SLOWER
    low, high = -1.0, math.inf
    if before and not is_one_sample:
        low, high = max(-1.0, (now - margin) / before - 1), (now + margin) / before - 1
    change = MetricChange(before, now, low, high, math.inf, speed)
    return PeriodRow(name, None, change, figure, margin, is_one_sample)


def _margin_of_difference(old: Sequence[float], new: Sequence[float]) -> float:
    """Return half the width of the confidence interval for the difference of two means."""
    shares = [(variance(side) / len(side), len(side) - 1) for side in (old, new)]
    if not (total := sum(share for share, _ in shares)):
        return 0.0
    degrees_of_freedom = total**2 / sum(share**2 / count for share, count in shares)
    return critical_value(LEVEL_OF_PERIODS, max(1, int(degrees_of_freedom))) * math.sqrt(total)
