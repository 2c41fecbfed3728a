"""Reads the time series of old reports (schema 1), which stored a count, a mean and six percentiles per second."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, cast

from ycsbpy.errors import UsageError
from ycsbpy.measure.dataclass_json import from_json_value, to_json_value
from ycsbpy.measure.summary import INTENDED, LatencyStats
from ycsbpy.measure.windows import Window, WindowSeries
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy._native.recording import CoarseCounts


class WindowStats(Window):
    """One time window from an old report (schema 1), which has summary statistics instead of histograms.

    ``stats`` has service times under names such as ``READ``, and response times under ``Intended-READ``.
    """

    has_histograms = False
    stats: Mapping[str, LatencyStats]

    def __init__(self, start_ns: int, end_ns: int, stats: Mapping[str, LatencyStats]) -> None:
        object.__setattr__(self, "stats", stats)
        names = (name for name in stats if name != TOTAL and not name.startswith(INTENDED))
        super().__init__(start_ns, end_ns, {name: self._get_operation_latencies(name) for name in names})

    def get(self, name: str = TOTAL) -> WindowSeries | None:
        """Return the latencies recorded under a name such as ``READ`` or ``READ-FAILED``; ``None`` if there are
        none."""
        return self._get_operation_latencies(name) if name in self.stats else None

    def until(self, other: Window) -> Window:
        """Merge this time interval's statistics with those of the following interval, ``other``.

        Percentiles cannot be merged exactly, so the higher value is kept as an upper bound.
        """
        assert isinstance(other, WindowStats)
        both = {
            name: _merge_stats(self.stats[name], stats) for name, stats in other.stats.items() if name in self.stats
        }
        return WindowStats(self.start_ns, other.end_ns, {**self.stats, **other.stats, **both})

    def to_json(self) -> list[Any]:
        """Return ``[start, end, {series: statistics}]``."""
        return [self.start_ns, self.end_ns, to_json_value(self.stats)]

    @classmethod
    def from_json(cls, data: Sequence[Any]) -> Window:
        """Parse the output of ``to_json``. Raises ``ValueError`` for invalid data."""
        return cls(*from_json_value(tuple[int, int, dict[str, LatencyStats]], data))

    def __reduce__(self) -> tuple[Any, ...]:
        return WindowStats, (self.start_ns, self.end_ns, self.stats)

    def _get_operation_latencies(self, name: str) -> WindowSeries:
        stored = (self.stats[key] for key in (name, INTENDED + name) if key in self.stats)
        return WindowSeries(*(cast("CoarseCounts", _LegacyHistogramAdapter(stats)) for stats in stored))


@dataclass(frozen=True, slots=True)
class _LegacyHistogramAdapter:
    """Gives the latency statistics of an old report the interface of a histogram.

    Methods that need bucket counts raise ``UsageError``.
    """

    stats: LatencyStats

    @property
    def total(self) -> int:
        """The number of recorded latencies."""
        return self.stats.count

    @property
    def sum_ns(self) -> int:
        return round(self.stats.mean_ns * self.stats.count)

    @property
    def max_ns(self) -> int:
        return self.stats.max_ns

    def value_at_percentile(self, percentile: float) -> int:
        if percentile not in self.stats.percentiles_ns:
            raise _no_histogram_error(f"p{percentile:g}")
        return self.stats.percentiles_ns[percentile]

    def at_or_below(self, value_ns: int) -> int:
        """Raise ``UsageError``: old reports lack the data to count the latencies up to ``value_ns``."""
        raise _no_histogram_error("the share of slow operations")

    def __add__(self, other: _LegacyHistogramAdapter) -> _LegacyHistogramAdapter:
        return _LegacyHistogramAdapter(_merge_stats(self.stats, other.stats))


def _merge_stats(one: LatencyStats, other: LatencyStats) -> LatencyStats:
    count = one.count + other.count
    mean_ns = (one.mean_ns * one.count + other.mean_ns * other.count) / max(1, count)
    highest = {rank: max(ns, other.percentiles_ns.get(rank, other.max_ns)) for rank, ns in one.percentiles_ns.items()}
    return LatencyStats(count, mean_ns, min(one.min_ns, other.min_ns), max(one.max_ns, other.max_ns), highest)


def _no_histogram_error(what: str) -> UsageError:
    return UsageError(f"{what} of a second cannot be computed: a report of schema 1 has no histograms for each second")
