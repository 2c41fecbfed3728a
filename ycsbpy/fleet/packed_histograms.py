"""Packs latency histograms without loss for transfer, and sums the histograms of many workers.

A histogram has 33,792 counters, and few are used in one second. Only the nonzero counters are sent and added.
"""

import mmap
from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.recording import BUCKET_COUNT, LatencyCounts, add_sparse_histogram
from ycsbpy.measure.count_types import Series
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Mapping


class _PackedHistogram(NamedTuple):
    nonzero_buckets: bytes
    sum_ns: int
    min_ns: int
    max_ns: int


type PackedHistogramsByOperation = dict[str, list[_PackedHistogram]]
"""Serialised latency histograms, keyed by operation name such as ``READ``.

Each list has the histogram of service times. A run with a target rate adds a second one, for response times.
"""


def pack_series(series: Mapping[str, Series]) -> PackedHistogramsByOperation:
    """Pack latency histograms for transfer. The total is skipped, because the receiver can compute it."""
    return {
        name: [
            _PackedHistogram(counts.serialise_nonempty_buckets(), counts.sum_ns, counts.min_ns, counts.max_ns)
            for counts in (part.service, part.response)
            if counts is not None
        ]
        for name, part in series.items()
        if name != TOTAL
    }


def add_total_across_operations(series: Mapping[str, Series]) -> dict[str, Series]:
    """Return the latency series plus a ``TOTAL`` series that sums all successful operations."""
    return {**series, **added({TOTAL: one} for name, one in series.items() if denotes_successful_operations(name))}


class LatencySeriesAccumulator:
    """Accumulates the packed latency histograms that workers send."""

    def __init__(self) -> None:
        self._sums: dict[str, dict[int, _HistogramSum]] = defaultdict(lambda: defaultdict(_HistogramSum))

    def add(self, series: PackedHistogramsByOperation) -> None:
        for name, parts in series.items():
            for index, counts in enumerate(parts):
                self._sums[name][index].add(counts)

    def series(self) -> dict[str, Series]:
        return {name: Series(*(one.counts() for one in sums.values())) for name, sums in self._sums.items()}


class _HistogramSum:
    def __init__(self) -> None:
        self._counters = mmap.mmap(-1, BUCKET_COUNT * 8, mmap.MAP_PRIVATE)  # only the used pages take memory
        self._sum_ns = self._max_ns = 0
        self._min_ns: int | None = None

    def add(self, packed: _PackedHistogram) -> None:
        if packed.nonzero_buckets:
            add_sparse_histogram(self._counters, packed.nonzero_buckets)
            self._sum_ns += packed.sum_ns
            self._max_ns = max(self._max_ns, packed.max_ns)
            if self._min_ns is None or packed.min_ns < self._min_ns:
                self._min_ns = packed.min_ns

    def counts(self) -> LatencyCounts:
        counts = LatencyCounts()
        if self._min_ns is not None:
            counts.add_counts(memoryview(self._counters).cast("Q"), self._sum_ns, self._min_ns, self._max_ns)
        return counts
