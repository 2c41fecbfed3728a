"""The rows of a comparison, and the ``--fail-on`` conditions that are checked against them."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from decimal import Decimal
from itertools import count
from typing import TYPE_CHECKING, Literal, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.ops import TOTAL
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict
from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.statistics.comparison import MetricChange

__all__ = [
    "CAPACITY_METRIC_NAME",
    "CLIENT_LIMITED",
    "CPU_METRIC_NAME",
    "MIN_WRITTEN_BYTES",
    "OVERALL_METRICS",
    "STORE_METRIC_NAMES",
    "WRITTEN_METRIC_NAME",
    "ComparisonRow",
    "PeriodRow",
    "RegressionCheck",
    "RegressionThreshold",
    "describe_change_of_count",
    "format_change_verdict",
    "format_confidence_interval",
    "format_max_plausible_change",
    "format_max_plausible_change_of_rows",
    "format_percent_change",
    "format_row_change",
    "format_row_interval",
    "format_row_verdict",
    "format_value_of_row",
]

CLIENT_LIMITED = "client-limited"
CAPACITY_METRIC_NAME = "capacity"
CPU_METRIC_NAME, WRITTEN_METRIC_NAME = "cpu", "written"
STORE_METRIC_NAMES = (CPU_METRIC_NAME, WRITTEN_METRIC_NAME)
"""The store's CPU time and written bytes per operation, which an interleaved sweep compares."""
MIN_WRITTEN_BYTES = 1.0
"""A store that writes less for each operation counts with this much, because a ratio to 0 does not exist."""
OVERALL_METRICS = ("tps", "qps", "tpmc", "mean", "p95")
"""The names of the metrics for all operations together, as returned by ``NamedReport.estimate_overall_metrics``."""
_REGRESSION_THRESHOLD_PATTERN = re.compile(
    r"(?P<name>rate|capacity|cpu|written|([^\W\d]\w*\.)?p[1-9][0-9]?(\.[0-9]{1,4})?)"
    r"\s*(?P<sign>[+-])\s*(?P<share>[0-9]{1,6}(\.[0-9]+)?)\s*%"
)
_TIME_THRESHOLD_PATTERN = re.compile(
    r"(?P<name>during\.(down)?time)\s*\+\s*(?P<amount>[0-9]{1,6}(\.[0-9]+)?)\s*(?P<unit>[%s])"
)
_UNIT_BY_METRIC = {
    THROUGHPUT_METRIC_KEY: "1/s",
    CAPACITY_METRIC_NAME: "1/s",
    "tps": "1/s",
    "qps": "1/s",
    "tpmc": "1/min",
    WRITTEN_METRIC_NAME: "B",
}
_MAX_SHOWN_UPPER_TO_LOWER_RATIO = 100
"""A confidence interval is too wide to show if its upper bound is more than this many times its lower bound."""


@dataclass(frozen=True, slots=True)
class ComparisonRow:
    """The change of one metric between old and new runs. Latencies are in nanoseconds.

    For an operation's latency percentile, ``kind`` is the operation type and ``rank`` is the percentile, such as
    ``READ`` and 99.

    For all other metrics, ``rank`` is ``None``, and ``kind`` names the metric: ``TOTAL`` for the throughput,
    ``CAPACITY_METRIC_NAME`` for the result of a capacity search, or a name such as ``tps``.
    """

    kind: str
    rank: float | None
    change: MetricChange
    _is_client_limited: bool = field(default=False, repr=False, kw_only=True)
    _decimals: int = field(default=0, repr=False, kw_only=True)
    """The digits after the point with which the change is shown in percent."""

    @property
    def name(self) -> str:
        """The metric's name, as in SLOs: ``rate``, ``capacity`` or ``READ.p99``."""
        if self.rank is None:
            return THROUGHPUT_METRIC_KEY if self.kind == TOTAL else self.kind
        return f"{self.kind}.p{self.rank:g}"

    @property
    def unit(self) -> str:
        """The metric's unit: ``1/s``, ``1/min``, ``B`` or ``ns``."""
        return _UNIT_BY_METRIC.get(self.name, "ns")


@dataclass(frozen=True, slots=True)
class PeriodRow(ComparisonRow):
    """The change of a ``figure`` of a command's period, such as ``during.downtime``. Times are in nanoseconds.

    ``margin`` is the uncertainty of the difference, in the figure's unit. It is 0 if a side has only one sample.
    """

    figure: str = ""
    margin: float = 0.0
    is_one_sample: bool = False

    @property
    def unit(self) -> str:
        return "1/s" if self.figure.endswith(".rate") else "ns"


@dataclass(frozen=True, slots=True)
class RegressionThreshold:
    """A ``--fail-on`` condition: how much worse a metric may get before a comparison fails.

    For example, ``READ.p99 +5%`` has ``name="READ.p99"`` and ``share=0.05``. ``p99 +5%`` applies to every operation
    type, and ``rate -5%`` limits the drop in throughput. ``during.downtime +2s`` has ``seconds=2`` instead of a share.
    """

    name: str
    share: float
    seconds: float | None = None

    @classmethod
    def parse(cls, text: str) -> RegressionThreshold:
        """Parse a ``--fail-on`` argument, such as ``READ.p99 +5%``. Raises ``UsageError`` if it is invalid."""
        if time := _TIME_THRESHOLD_PATTERN.fullmatch(text.strip()):
            amount = float(time["amount"])
            return cls(time["name"], amount / 100) if time["unit"] == "%" else cls(time["name"], 0.0, amount)
        match = _REGRESSION_THRESHOLD_PATTERN.fullmatch(text.strip())
        if match is None or (match["sign"] == "-") != (match["name"] in (THROUGHPUT_METRIC_KEY, CAPACITY_METRIC_NAME)):
            examples = '"p99 +5%", "READ.p99 +5%", "rate -5%" or "during.downtime +2s"'
            raise UsageError(f'"{printable(text)}" is not a condition for --fail-on; write for example {examples}')
        return cls(match["name"], float(match["share"]) / 100)

    def __str__(self) -> str:
        sign = "-" if self.name in (THROUGHPUT_METRIC_KEY, CAPACITY_METRIC_NAME) else "+"
        percent = Decimal(f"{100 * self.share:g}")  # ``parse`` reads no exponent
        amount = f"{percent:f}%" if self.seconds is None else f"{self.seconds:g}s"
        return f"{self.name} {sign}{amount}"

    @property
    def percentile(self) -> float | None:
        """The latency percentile to check, such as 99 for ``p99 +5%``; ``None`` for any other threshold."""
        if self.name in (THROUGHPUT_METRIC_KEY, CAPACITY_METRIC_NAME, *STORE_METRIC_NAMES) or self.name.endswith(
            "time"
        ):
            return None
        _, _, digits = self.name.rpartition("p")
        return float(digits)

    def applies_to_metric(self, kind: str, rank: float | None) -> bool:
        """Whether this regression threshold applies to the operation type ``kind`` and the percentile ``rank``."""
        if rank is None:
            return self.name == kind or (self.name == THROUGHPUT_METRIC_KEY and kind not in STORE_METRIC_NAMES)
        condition_kind, _, _ = self.name.rpartition(".p")
        return rank == self.percentile and condition_kind.upper() in ("", kind.upper())

    def applies_to_row(self, row: ComparisonRow) -> bool:
        """Whether this regression threshold applies to a row of a comparison."""
        return self.name == row.figure if isinstance(row, PeriodRow) else self.applies_to_metric(row.kind, row.rank)


class RegressionCheck(NamedTuple):
    """A ``--fail-on`` condition, paired with one metric that it applies to."""

    condition: RegressionThreshold
    row: ComparisonRow

    @property
    def result(self) -> Literal["passed", "failed", "inconclusive"]:
        """Whether the metric stayed within the ``--fail-on`` limit.

        The result is ``inconclusive`` if the limit lies inside the confidence interval of the metric's change. Runs
        that did different work never pass, nor does a metric that the client has limited.
        """
        change, limit = self.row.change, self.condition.share
        if isinstance(self.row, PeriodRow):  # in the figure's unit, because the old value can be 0
            limit = limit * change.old + (self.condition.seconds or 0) * NS_PER_SECOND
            min_regression, max_regression = (change.new - change.old + sign * self.row.margin for sign in (-1, 1))
        elif self.row.rank is None and self.row.kind not in STORE_METRIC_NAMES:
            min_regression, max_regression = -change.high, -change.low
        else:
            min_regression, max_regression = change.low, change.high
        if min_regression > limit:
            return "failed"
        is_fair = change.speed is not PerformanceVerdict.DIFFERENT_WORK and not self.row._is_client_limited  # noqa: SLF001
        return "passed" if is_fair and max_regression <= limit else "inconclusive"


def format_row_change(row: ComparisonRow) -> str:
    """Format a row's change in percent. The times of a period change in seconds, because they can begin at 0."""
    if isinstance(row, PeriodRow) and row.figure.endswith("time"):
        return f"{(row.change.new - row.change.old) / NS_PER_SECOND:+z,.1f} s"
    return format_percent_change(row.change.change, row._decimals) if row.change.old else ""  # noqa: SLF001  this module


def format_row_interval(row: ComparisonRow) -> str:
    return format_confidence_interval(row.change, row._decimals)  # noqa: SLF001  this module


def describe_change_of_count(row: ComparisonRow) -> str:
    """Return "higher" or "lower" for a proven change of ``written``, which says nothing of speed. Otherwise empty."""
    change = row.change
    if (
        row.name != WRITTEN_METRIC_NAME
        or change.speed is not PerformanceVerdict.UNKNOWN
        or change.low * change.high <= 0
    ):
        return ""
    return "higher" if change.low > 0 else "lower"


def format_row_verdict(row: ComparisonRow) -> str:
    if change_of_count := describe_change_of_count(row):
        return change_of_count
    if row._is_client_limited and row.change.speed is PerformanceVerdict.UNKNOWN:  # noqa: SLF001  this module
        return CLIENT_LIMITED
    return format_change_verdict(row.change, row._decimals)  # noqa: SLF001  this module


def format_max_plausible_change_of_rows(rows: Sequence[ComparisonRow]) -> str:
    decimals = max(row._decimals for row in rows)  # noqa: SLF001  this module
    return format_max_plausible_change(*(row.change for row in rows), decimals=decimals)


def format_value_of_row(name: str, value: float) -> str:
    """Format the value of the metric with this name, such as ``rate`` or ``READ.p99``, with its unit."""
    if name == CPU_METRIC_NAME:  # with three digits, so that a change of a few percent shows
        return f"{format_rate(value / 1000)} µs"
    if (unit := _UNIT_BY_METRIC.get(name, "ns")) == "ns":
        return format_latency(value)
    if unit == "B":
        return f"{format_rate(value)} B" if value > MIN_WRITTEN_BYTES else f"≤ {MIN_WRITTEN_BYTES:g} B"
    return format_rate(value) + unit.removeprefix("1")


def format_percent_change(change: float, decimals: int = 0) -> str:
    """Format a relative change in percent. Only a drop to exactly zero is shown as -100 %."""
    if -1 < change < -0.99:
        return f"{max(change, -0.999):+.1%}"
    return f"{change:+z,.{decimals if change < 1 else 0}%}"


def format_confidence_interval(change: MetricChange, decimals: int = 0) -> str:
    """Format a metric change's confidence interval, such as ``-4% to +2%``; empty if it is too wide to be useful."""
    low, high = change.low, change.high
    if 1 + high > _MAX_SHOWN_UPPER_TO_LOWER_RATIO * (1 + low):
        if low > 0:
            return f"{format_percent_change(low)} or more"
        return f"{format_percent_change(high)} or less" if high < 0 else ""
    excludes_zero = low * high > 0  # then rounding must not make it reach zero
    return " to ".join(
        format_percent_change(end, _decimals_to_show(end, decimals) if excludes_zero else decimals)
        for end in (low, high)
    )


def _decimals_to_show(change: float, at_least: int) -> int:
    """Return how many decimals a percentage needs so that it is not rounded to zero."""
    return next(decimals for decimals in count(at_least) if abs(change) > 0.005 / 10**decimals)


def format_max_plausible_change(*changes: MetricChange, decimals: int = 0) -> str:
    """Format the largest change, up or down, that any of the confidence intervals allows.

    For example, an interval from -4 % to +2 % gives ``4%``.
    """
    return f"{max(0.01 / 10**decimals, *(max(-each.low, each.high) for each in changes)):.{decimals}%}"


def format_change_verdict(change: MetricChange, decimals: int = 0) -> str:
    """Describe a metric's change in a word, such as ``faster`` or ``slower``.

    An unchanged metric is shown with its measurement uncertainty, such as ``within ±3%``, because a small difference
    may still exist.
    """
    return (
        f"within ±{format_max_plausible_change(change, decimals=decimals)}"
        if change.speed is PerformanceVerdict.SAME
        else change.speed.value
    )
