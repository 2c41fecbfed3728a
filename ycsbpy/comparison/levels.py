"""Divides the accepted probability of a false verdict, 5 %, among metrics and comparisons (Bonferroni's correction)."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.comparison.rows import Metric

ERROR_BUDGET = 0.05
LEVEL_OF_PERIODS = 0.01
"""It is strict, because each command of ``--during`` has eight figures."""
_SHARE_OF_THROUGHPUT = _SHARE_OF_LATENCIES = 0.02
"""Together they stay below the budget, because the noise of independent runs can be underestimated."""
_MIN_LATENCY_SHARES = 4
_STRICTNESS_FOR_LATENCIES_OF_ROWS = 20
"""Among the many latencies of several rows, some are far noisier than they seem, which a share of the budget does not
cover. This factor was chosen with the simulations in ``test_error_rates.py``."""
_CANDIDATES_PER_COMPARISON = 5


def levels_of_independent_runs(
    metrics: Sequence[Metric], gated: Collection[Metric], *, runs: int, comparisons: float
) -> dict[Metric, float]:
    """Return the significance level of each metric, for ``runs`` on each side of one of several ``comparisons``.

    Gated metrics have a budget of their own, which the kinds of operation share. Only slowdowns fail a gate, so each
    half of that budget serves two metrics.
    """
    percentiles = [metric for metric in metrics if metric.rank is not None]
    of_gate = ERROR_BUDGET / max(len({metric.kind for metric in percentiles}), len(gated) / 2, 1)
    of_latency = _SHARE_OF_LATENCIES / max(len(percentiles) + 1, _MIN_LATENCY_SHARES)
    if comparisons > 1:
        of_latency /= _STRICTNESS_FOR_LATENCIES_OF_ROWS
    is_one_sample = runs == 1 and comparisons == 1  # then stricter levels would only magnify the assumed noise

    def level(metric: Metric) -> float:
        if is_one_sample or metric in gated:
            return of_gate
        if metric.is_throughput and any(each.is_throughput for each in gated):  # so that TPS has the rate's verdict
            return of_gate
        return _SHARE_OF_THROUGHPUT if metric.is_throughput or metric == metrics[0] else of_latency

    return {metric: level(metric) / comparisons for metric in metrics}


def levels_of_pairs(metrics: Sequence[Metric], *, comparisons: float) -> dict[Metric, float]:
    """Return the significance level of each metric of runs that took turns.

    The throughput and the CPU time each get a third of the budget, and the percentiles share the rest. The written
    bytes give no verdict on speed.
    """
    third, percentiles = ERROR_BUDGET / comparisons / 3, sum(metric.rank is not None for metric in metrics)
    return {metric: third if metric.rank is None else third / percentiles for metric in metrics}


def comparisons_of_ranking(candidates: int, rankings: int) -> float:
    """Return as how many comparisons a ranking counts. Any candidate of any ranking could be ahead by chance.

    A winner must beat each rival in one direction, so the candidates share twice the whole budget.
    """
    return max(1, candidates * rankings / _CANDIDATES_PER_COMPARISON)
