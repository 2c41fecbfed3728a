"""Finds the functions whose CPU time per operation differs between the two sides of an interleaved sweep."""

from __future__ import annotations

import math
from collections import Counter
from dataclasses import dataclass
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.report.sweep.function_samples import CLIENT, KERNEL, STORE
from ycsbpy.statistics.paired_runs import MIN_PAIRS, half_width_of_mean

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.report.sweep.function_samples import FunctionSamples

    _Function = tuple[str, str]
    """An owner and a name."""

_MIN_TESTED_SHARE = 0.001
_LEVEL_OF_SUMS = 0.05
"""The sums prove nothing, so they take no part of the error budget."""


@dataclass(frozen=True, slots=True)
class FunctionChange:
    """How a function's own CPU time per operation, without the functions that it calls, has changed."""

    variant: str
    """The name of the new side's variant."""
    name: str
    """The function. Code without symbols has the name of its file, in brackets."""
    owner: str
    """``store``, ``kernel``, or ``client`` for ycsbpy's own code in the process of an embedded store."""
    old_ns: float
    new_ns: float
    change: float
    """The change as a share of the old store's whole CPU time per operation: 0.01 is a rise by 1 % of that."""
    low: float
    """The lower end of the confidence interval of ``change``."""
    high: float


class FunctionComparison(NamedTuple):
    """The functions of one row. ``proven`` has the largest change first, and ``unexplained`` sums up all others.

    ``subtotals`` divide the total among the owners, if there are several.
    """

    proven: list[FunctionChange]
    unexplained: FunctionChange
    total: FunctionChange
    tested_names: list[str]
    subtotals: Sequence[FunctionChange] = ()

    @property
    def with_sums(self) -> list[FunctionChange]:
        return [*self.proven, self.unexplained, self.total, *self.subtotals]


def compare_functions(
    variant: str, pairs: Sequence[tuple[FunctionSamples, FunctionSamples]], error_budget: float
) -> FunctionComparison | None:
    """Compare those pairs of old and new samples that are complete. Return ``None`` if they are too few.

    ``error_budget`` is the accepted probability that any function is named although it has not changed.
    """
    complete = [(old, new) for old, new in pairs if old.is_complete and new.is_complete]
    if len(complete) < MIN_PAIRS:
        return None
    sides = _Sides(variant, complete)
    tested = sides.functions_above(_MIN_TESTED_SHARE)
    changes = (sides.compare(name, owner, [(owner, name)], error_budget / len(tested)) for owner, name in tested)
    proven = sorted((one for one in changes if one.low * one.high > 0), key=lambda one: -abs(one.change))
    others = sides.functions - {(one.owner, one.name) for one in proven}
    unexplained = sides.compare("unexplained", "", others, _LEVEL_OF_SUMS)
    total = sides.compare("total", "", sides.functions, _LEVEL_OF_SUMS)
    by_owner = {owner: [one for one in sides.functions if one[0] == owner] for owner in (STORE, KERNEL, CLIENT)}
    subtotals = [sides.compare(f"total ({owner})", "", own, _LEVEL_OF_SUMS) for owner, own in by_owner.items() if own]
    names = [name for _, name in tested]
    return FunctionComparison(proven, unexplained, total, names, subtotals if len(subtotals) > 1 else ())


class _Run:
    """One side of one pair."""

    def __init__(self, samples: FunctionSamples) -> None:
        self.counts = Counter(
            {(owner, name): count for owner, by_name in samples.counts.items() for name, count in by_name.items()}
        )
        self._ns_per_sample = samples.period_ns / samples.operations

    def time_ns(self, functions: Collection[_Function]) -> float:
        """Return the CPU time per operation of some functions."""
        return self._ns_per_sample * sum(self.counts[one] for one in functions)

    def variance(self, functions: Collection[_Function]) -> float:
        """Return the variance of that time from sampling alone, which is that of a Poisson count."""
        return self._ns_per_sample * self.time_ns(functions)


class _Sides:
    def __init__(self, variant: str, pairs: Sequence[tuple[FunctionSamples, FunctionSamples]]) -> None:
        self._variant = variant
        self._old, self._new = ([_Run(samples) for samples in side] for side in zip(*pairs, strict=True))
        self.functions = {one for run in (*self._old, *self._new) for one in run.counts}
        self._old_total_ns = fmean(run.time_ns(run.counts) for run in self._old)

    def functions_above(self, share: float) -> list[_Function]:
        """Return the functions that have more than this share of either side's samples."""
        found = set()
        for side in (self._old, self._new):
            counts = sum((run.counts for run in side), Counter())
            least = share * counts.total()
            found |= {one for one, count in counts.items() if count > least}
        return sorted(found)

    def compare(self, name: str, owner: str, functions: Collection[_Function], level: float) -> FunctionChange:
        """Compare the sum of some functions, with a paired t-interval.

        A few small counts can agree by chance, so their spread is taken to be at least that of sampling.
        """
        old, new = ([run.time_ns(functions) for run in side] for side in (self._old, self._new))
        differences = [after - before for before, after in zip(old, new, strict=True)]
        spread = math.sqrt(sum(fmean(run.variance(functions) for run in side) for side in (self._old, self._new)))
        change = fmean(differences) / self._old_total_ns
        half_width = half_width_of_mean(differences, level, spread) / self._old_total_ns
        return FunctionChange(
            self._variant, name, owner, fmean(old), fmean(new), change, change - half_width, change + half_width
        )
