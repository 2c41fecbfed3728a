"""The metrics of a comparison, its rows, and their words."""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.sql_throughput import THROUGHPUT_TITLES
from ycsbpy.ops import TOTAL
from ycsbpy.statistics.comparison import THROUGHPUT_METRIC_KEY, PerformanceVerdict
from ycsbpy.wording import format_latency, format_rate

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.statistics.comparison import MetricChange

CLIENT_LIMITED = "client-limited"
CAPACITY_METRIC_NAME = "capacity"
CPU_METRIC_NAME, WRITTEN_METRIC_NAME = "cpu", "written"
STORE_METRIC_NAMES = (CPU_METRIC_NAME, WRITTEN_METRIC_NAME)
"""The store's CPU time and written bytes per operation, which an interleaved sweep compares."""
MIN_WRITTEN_BYTES = 1.0
"""A store that writes less for each operation counts with this much, because a ratio to 0 does not exist."""
OVERALL_METRICS = ("tps", "qps", "tpmc", "mean", "p95")
"""The names of the metrics for all operations together."""
PERCENTILES = (50.0, 99.0, 99.9)
"""The percentiles that are compared for each kind of operation, besides those of a gate."""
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


class Metric(NamedTuple):
    """What a row compares. ``ComparisonRow`` explains the fields."""

    kind: str
    rank: float | None = None

    @property
    def name(self) -> str:
        if self.rank is None:
            return THROUGHPUT_METRIC_KEY if self.kind == TOTAL else self.kind
        return f"{self.kind}.p{self.rank:g}"

    @property
    def figure(self) -> str:
        """Its key in ``Run.figures``."""
        return THROUGHPUT_METRIC_KEY if self.name == CAPACITY_METRIC_NAME else self.name

    @property
    def is_throughput(self) -> bool:
        return self.figure == THROUGHPUT_METRIC_KEY or self.name in THROUGHPUT_TITLES

    @property
    def is_of_store(self) -> bool:
        return self.name in STORE_METRIC_NAMES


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
        return Metric(self.kind, self.rank).name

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


def name_of_verdict(row: ComparisonRow) -> str:
    """Return a row's verdict as files have it, without the bound of "no difference"."""
    if row._is_client_limited and row.change.speed is PerformanceVerdict.UNKNOWN:  # noqa: SLF001  this module
        return CLIENT_LIMITED
    return describe_change_of_count(row) or row.change.speed.value


def format_row_verdict(row: ComparisonRow) -> str:
    """Describe a row's verdict. An unchanged metric may still differ, so it has a bound: ``within ±3%``."""
    if row.change.speed is PerformanceVerdict.SAME:
        return f"within ±{format_max_plausible_change([row])}"
    return name_of_verdict(row)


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


def format_max_plausible_change(rows: Sequence[ComparisonRow]) -> str:
    """Format the largest change, up or down, that any of the confidence intervals allows.

    For example, an interval from -4 % to +2 % gives ``4%``.
    """
    decimals = max(row._decimals for row in rows)  # noqa: SLF001  this module
    return f"{max(0.01 / 10**decimals, *(max(-row.change.low, row.change.high) for row in rows)):.{decimals}%}"
