"""Compares builds by their runs: is the new one faster or slower than the old one, equal to it, or is that open?

A figure of a run differs from that of its build for two reasons, both measured in natural logarithms:

- The run is a sample. ``estimates`` finds this *error* from blocks of seconds, because slow operations come in bursts.
- Each run meets other conditions. This *spread* shows only between runs, and two or three runs say little about it. So
  ``compare`` begins with an assumption about it, which the runs correct. So do the other rows of a sweep
  (``SharedNoise``).

``docs/compare.md`` states the assumptions for users.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from enum import Enum
from itertools import pairwise
from statistics import NormalDist, fmean, stdev
from typing import TYPE_CHECKING, NamedTuple, Protocol

from ycsbpy.statistics.spread_prior import FACTORS, SpreadPrior, probabilities
from ycsbpy.statistics.student import critical_value

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

__all__ = [
    "BLOCKS",
    "LEAST_BLOCKS",
    "NARROW",
    "RATE",
    "THROUGHPUT_LEVEL",
    "UNSTEADY",
    "Change",
    "Counts",
    "Estimate",
    "Figure",
    "Range",
    "RunWindows",
    "SharedNoise",
    "Speed",
    "average",
    "compare",
    "estimates",
    "level_of",
    "typical",
]

RATE = "rate"
Figure = str | float
"""What is compared: ``RATE``, or a percentile as its rank from 0 to 100."""

NARROW = 0.1
"""There is "no difference" only if the change is known to be smaller than this share."""
THROUGHPUT_LEVEL = 0.02
"""At most 5 % of the reports on equal builds may name a change. The comparisons of throughput share this part of it.
The rest is for the latencies, and for noise that the model lacks."""
BLOCKS, LEAST_BLOCKS = 20, 5
_LEAST_OPERATIONS = 20
_BURST = 10
"""Without blocks, slow operations are taken to come in bursts of this many."""
_RESOLUTION = 0.003
"""The least error of a figure."""

_STEADY, _STEADY_TAIL, UNSTEADY = 0.02, 0.1, 0.3
"""The expected spread between steady runs, the same for percentiles above the median, and the largest one."""
_POWER = NormalDist().inv_cdf(0.8)
"""A change that is this many standard errors beyond the threshold is found in four cases of five."""


class Counts(Protocol):
    """The latencies of a part of a run."""

    @property
    def total(self) -> int: ...

    def at_or_below(self, value_ns: int, /) -> int:
        """The number of latencies up to this value."""


@dataclass(frozen=True, slots=True)
class RunWindows:
    """A run for the comparison: the latencies and the rate of its seconds or of longer parts, and the percentiles of
    the whole run in nanoseconds. Response times include dropped operations; the rate does not."""

    windows: Sequence[Counts]
    rates: Sequence[float]
    percentile_ns: Callable[[float], int]


class Estimate(NamedTuple):
    """A figure of a run as a natural logarithm, its standard error, and the spread to expect between such runs. The
    error is infinite if the run has too few operations. With ``at_least``, the figure may be any higher one."""

    value: float
    error: float
    spread: float = _STEADY
    at_least: bool = False


class Range(NamedTuple):
    """A figure with its interval."""

    value: float
    low: float
    high: float


class Speed(Enum):
    """How the new runs compare with the old ones."""

    FASTER = "faster"
    SLOWER = "slower"
    SAME = "no difference"
    UNKNOWN = "inconclusive"
    """The runs prove no change, and cannot exclude one that matters."""


@dataclass(frozen=True, slots=True)
class Change:
    """The change of a figure from the old runs to the new ones. ``change`` is 0.05 if the figure rose by 5 %. It is
    between ``low`` and ``high``. ``noise`` is the standard deviation of the figure's logarithm in a single run."""

    old: float
    new: float
    low: float
    high: float
    noise: float
    speed: Speed
    _level: float = field(default=0.05, repr=False)

    @property
    def change(self) -> float:
        return self.new / self.old - 1

    @property
    def detectable_factor(self) -> float:
        """The smallest ratio of two builds that such runs tell from none, in four cases of five."""
        if self.low <= -1:
            return math.inf
        return math.pow((1 + self.high) / (1 + self.low), (1 + _POWER / _normal_value(self._level)) / 2)

    def runs_to_show(self, share: float) -> float:
        """About how many runs of each build tell a change of this share from none, in four cases of five. The last term
        is Guenther's correction for a variance that is estimated from the same runs."""
        z = _normal_value(self._level)
        return 2 * ((z + _POWER) * self.noise / math.log1p(share)) ** 2 + z**2 / 4 if share > 0 else math.inf

    def shown_by(self, runs: int) -> float:
        """Roughly the reverse of ``runs_to_show``."""
        return math.expm1((_normal_value(self._level) + _POWER) * self.noise * math.sqrt(2 / runs))


def level_of(kinds: int, gated: int = 0) -> float:
    """The probability with which each interval of a gate may be wrong, half of it at each end. The kinds of operation
    share 5 %. So do the slower ends of the ``gated`` figures, which can fail a gate."""
    return 0.05 / max(kinds, gated / 2, 1)


# ---- one run


def estimates(run: RunWindows, ranks: Sequence[float], level: float) -> dict[Figure, Estimate]:
    """Estimate the rate and the percentiles of a run, for intervals that are wrong with the probability ``level``."""
    count = min(BLOCKS, len(run.windows))
    parts = [slice(*ends) for ends in pairwise(len(run.windows) * block // count for block in range(count + 1))]
    blocks = _Blocks([run.windows[part] for part in parts], run.percentile_ns)
    figures: dict[Figure, Estimate] = {RATE: average([fmean(run.rates[part]) for part in parts])}
    figures.update({rank: blocks.estimate(rank, level) for rank in ranks})
    if blocks.total < _LEAST_OPERATIONS:
        return {figure: estimate._replace(error=math.inf) for figure, estimate in figures.items()}
    return figures


def average(values: Sequence[float]) -> Estimate:
    """Estimate a rate or a mean latency from its values in the blocks of a run."""
    mean = fmean(values)
    if not mean:
        return Estimate(0.0, math.inf)
    if len(values) < LEAST_BLOCKS:
        return Estimate(math.log(mean), _STEADY, UNSTEADY / 2)
    wander = stdev(values) / mean
    return Estimate(math.log(mean), wander / math.sqrt(len(values)), math.hypot(_STEADY, wander))


class _Blocks:
    """The latencies of a run in consecutive blocks, which are taken to be independent."""

    def __init__(self, blocks: Sequence[Sequence[Counts]], percentile_ns: Callable[[float], int]) -> None:
        self._blocks = [block for block in blocks if any(window.total for window in block)]
        self._totals = [sum(window.total for window in block) for block in self._blocks]
        self._percentile_ns = percentile_ns
        self._are_enough = len(self._blocks) >= LEAST_BLOCKS
        self.total = sum(self._totals)

    def estimate(self, rank: float, level: float) -> Estimate:
        """The share of operations above a percentile is uncertain, so the percentile could be that of a lower rank. The
        distance to it gives the error. Higher ranks are not used: a few operations decide them, or there are none."""
        z = _normal_value(level)
        t = critical_value(level, len(self._blocks) - 1) if self._are_enough else z
        lowest = rank
        for _ in range(2):  # the share above the lower rank varies more, most of all if it is one stall
            lowest = max(0.0, min(lowest, rank - 100 * t * self._error_of_share(lowest)))
        value = self._log_percentile(rank)
        error = (value - self._log_percentile(lowest)) / z
        if rank <= 50:
            return Estimate(value, error, math.hypot(_STEADY, self._wander()))
        # A tail that is uncertain within a run comes from disturbances, and the next run meets other ones.
        return Estimate(value, error, math.hypot(_STEADY_TAIL, 1.5 * self._wander(), 3 * error))

    def _error_of_share(self, rank: float) -> float:
        """The standard error of the share of operations above a percentile."""
        share = 1 - rank / 100
        by_chance = math.sqrt(self.total * share * (1 - share) + 1) / max(self.total, 1)
        if not self._are_enough:
            return max(math.sqrt(_BURST) * by_chance, min(share / 4, 0.02))
        below = self._below(rank)
        usual = sum(below) / self.total
        squares = sum((part - usual * total) ** 2 for part, total in zip(below, self._totals, strict=True))
        return max(by_chance, math.sqrt(squares * len(below) / (len(below) - 1)) / self.total)

    def _wander(self) -> float:
        """How much the median differs between the blocks. Runs are expected to differ as much as their parts do."""
        if not self._are_enough:
            return UNSTEADY / 2
        shares = (part / total for part, total in zip(self._below(50), self._totals, strict=True))
        return stdev(self._log_percentile(100 * min(max(share, 0.1), 0.9)) for share in shares)

    def _below(self, rank: float) -> list[int]:
        value_ns = self._percentile_ns(rank)
        return [sum(window.at_or_below(value_ns) for window in block) for block in self._blocks]

    def _log_percentile(self, rank: float) -> float:
        return math.log(max(self._percentile_ns(rank), 1))


# ---- several runs


class SharedNoise:
    """What all rows of a report show about the spread of one figure. A row has the runs of one test, as a side for each
    server. Rows must be independent, so two figures of the same runs are not two rows."""

    def __init__(self, rows: Iterable[Sequence[Sequence[Estimate]]]) -> None:
        self._row_of: dict[tuple[float, ...], int] = {}
        likelihoods: list[list[float]] = []
        for row in rows:
            if sides := [side for side in map(_usable, row) if len(side) > 1]:
                self._row_of |= dict.fromkeys(map(_values, sides), len(likelihoods))
                likelihoods.append(probabilities(sum(side.fit for side in case) for case in _fits(sides).values()))
        self._prior = SpreadPrior(likelihoods)

    def prior_for(self, sides: Sequence[Sequence[Estimate]]) -> list[float]:
        """The probability of each of the ``FACTORS`` for these sides, by the other rows."""
        return self._prior.without({self._row_of[key] for key in map(_values, sides) if key in self._row_of})


def compare(
    old: Sequence[Estimate],
    new: Sequence[Estimate],
    level: float,
    *,
    more_is_faster: bool = False,
    narrow: float = NARROW,
    shared: SharedNoise | None = None,
) -> Change:
    """Compare one figure of the old runs with that of the new ones. ``more_is_faster`` is for rates."""
    plain = [fmean(run.value for run in side) for side in (old, new)]
    old, new = _usable(old), _usable(new)
    if not old or not new:
        return Change(math.exp(plain[0]), math.exp(plain[1]), -1.0, math.inf, math.inf, Speed.UNKNOWN)
    cases, weights = _cases((old, new), shared)
    before, after = (fmean([side.mean for side in each], weights) for each in zip(*cases, strict=True))
    below = _half_width([theirs.error_above(ours) for ours, theirs in cases], weights, level)
    above = _half_width([ours.error_above(theirs) for ours, theirs in cases], weights, level)
    low = -math.inf if any(run.at_least for run in old) else after - before - below
    high = math.inf if any(run.at_least for run in new) else after - before + above
    noise = fmean([math.sqrt(fmean(side.variance * side.runs for side in case)) for case in cases], weights)
    if low <= 0 <= high:
        # A run with a stall has little weight. It proves nothing, but must not be overlooked either.
        low, high = min(low, plain[1] - plain[0]), max(high, plain[1] - plain[0])
        speed = Speed.SAME if max(-math.expm1(low), math.expm1(high)) <= narrow else Speed.UNKNOWN
    else:
        speed = Speed.FASTER if (low > 0) == more_is_faster else Speed.SLOWER
    return Change(math.exp(before), math.exp(after), math.expm1(low), math.expm1(high), noise, speed, level)


def typical(runs: Sequence[Estimate], level: float = 0.05) -> Range:
    """The figure of a build, from one or more of its runs."""
    if not _usable(runs):
        return Range(math.exp(fmean(run.value for run in runs)), 0.0, math.inf)
    cases, weights = _cases((_usable(runs),))
    value = math.exp(fmean([side.mean for (side,) in cases], weights))
    factor = math.exp(_half_width([math.sqrt(side.variance) for (side,) in cases], weights, level))
    return Range(value, value / factor, math.inf if any(run.at_least for run in runs) else value * factor)


class _Side(NamedTuple):
    """The runs of a build, if their spread is known. ``fit`` is the logarithm of their likelihood."""

    mean: float
    variance: float
    fit: float
    runs: int

    @classmethod
    def of(cls, runs: Sequence[Estimate], spread: float) -> _Side:
        weighted = [(1 / (spread**2 + max(run.error, _RESOLUTION) ** 2), run.value) for run in runs]
        total = sum(weight for weight, _ in weighted)
        mean = sum(weight * value for weight, value in weighted) / total
        fit = sum(math.log(weight) - weight * (value - mean) ** 2 for weight, value in weighted) - math.log(total)
        return cls(mean, 1 / total, fit / 2, len(runs))

    def error_above(self, other: _Side) -> float:
        """The standard error of how far this mean is above the other one, which could be too low by chance. The other's
        runs say little about that, because errors are measured downwards. Equal builds vary alike, so these runs do."""
        alike = self.variance * self.runs / other.runs
        return math.sqrt(self.variance + max(alike, min(other.variance, UNSTEADY**2 / other.runs)))


def _usable(runs: Sequence[Estimate]) -> list[Estimate]:
    return [run for run in runs if math.isfinite(run.error)]


def _values(runs: Sequence[Estimate]) -> tuple[float, ...]:
    return tuple(run.value for run in runs)


def _fits(sides: Sequence[Sequence[Estimate]]) -> dict[float, list[_Side]]:
    """Fit each side at every candidate spread."""
    expected = fmean(min(run.spread, UNSTEADY) for side in sides for run in side)
    return {expected * factor: [_Side.of(side, expected * factor) for side in sides] for factor in FACTORS}


def _cases(
    sides: Sequence[Sequence[Estimate]], shared: SharedNoise | None = None
) -> tuple[list[list[_Side]], list[float]]:
    """The fits at every candidate spread, and their posterior weights. The prior falls steeply above ``UNSTEADY``."""
    fits, prior = _fits(sides), (shared or SharedNoise([sides])).prior_for(sides)
    weights = probabilities(
        math.log(probability) - math.log1p((spread / UNSTEADY) ** 4) + sum(side.fit for side in case)
        for probability, (spread, case) in zip(prior, fits.items(), strict=True)
    )
    return list(fits.values()), weights


def _half_width(errors: Sequence[float], weights: Sequence[float], level: float) -> float:
    """Half the interval of a mixture of normal distributions with these standard deviations."""
    low, high = 0.0, _normal_value(level) * max(errors)
    while high - low > 1e-3 * high:
        middle = (low + high) / 2
        outside = fmean([math.erfc(middle / error / math.sqrt(2)) for error in errors], weights)
        low, high = (middle, high) if outside > level else (low, middle)
    return high


def _normal_value(level: float) -> float:
    return NormalDist().inv_cdf(1 - level / 2)
