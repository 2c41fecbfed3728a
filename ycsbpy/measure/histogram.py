"""Converts native latency counts to histograms of the ``hdrhistogram`` package, and back.

The counting is native (``ycsbpy._native.recording``), because the package's ``record_value`` takes about a microsecond.
The package computes percentiles and encodes histograms. Its counters are a ctypes array, which is copied as a whole. No
other module imports ``hdrh``.
"""

import base64
import copyreg
import ctypes
import weakref
import zlib
from array import array
from contextlib import suppress
from functools import partial
from itertools import compress
from typing import TYPE_CHECKING

from hdrh.histogram import HdrHistogram

from ycsbpy._native.recording import BUCKET_COUNT, MAX_TRACKABLE_NS, MIN_TRACKABLE_NS, SIGNIFICANT_DIGITS, LatencyCounts

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator


def to_hdr(counts: LatencyCounts) -> HdrHistogram:
    """Convert the counts to an ``HdrHistogram`` of nanoseconds (1 ns to 1 h, 3 digits)."""
    histogram = _without_cycle(HdrHistogram(MIN_TRACKABLE_NS, MAX_TRACKABLE_NS, SIGNIFICANT_DIGITS))
    if not _can_copy_buckets_directly(histogram):
        for index, count in _nonempty_buckets(counts):
            histogram.record_value(histogram.get_value_from_index(index), count)
        return histogram
    ctypes.memmove(histogram.counts, bytes(memoryview(counts)), BUCKET_COUNT * 8)
    histogram.total_count = counts.total
    if counts.total:
        histogram.min_value = counts.min_ns
        histogram.max_value = min(counts.max_ns, MAX_TRACKABLE_NS)
    return histogram


def _without_cycle(histogram: HdrHistogram) -> HdrHistogram:
    """Let a histogram be freed with its last reference, although its encoder refers back to it.

    It takes 270 kB, and a run in the native engine creates too few objects to trigger a full collection.
    """
    with suppress(AttributeError):  # these attributes are undocumented
        histogram.encoder.histogram = weakref.proxy(histogram.encoder.histogram)
    return histogram


def _can_copy_buckets_directly(histogram: HdrHistogram) -> bool:
    """Whether the bucket array of an ``HdrHistogram`` can be copied directly, which is faster than its public API.

    A direct copy relies on undocumented attributes of the ``hdrh`` package.
    """
    counters = getattr(histogram, "counts", None)
    has_members = all(hasattr(histogram, name) for name in ("total_count", "min_value", "max_value"))
    return has_members and isinstance(counters, ctypes.Array) and ctypes.sizeof(counters) == BUCKET_COUNT * 8


def _nonempty_buckets(counts: LatencyCounts) -> Iterator[tuple[int, int]]:
    """Yield the index and count of each non-empty histogram bucket.

    This is faster than the ``hdrh`` package's iterator, which loops over the empty buckets in Python too.
    """
    counters = memoryview(bytes(memoryview(counts))).cast("Q")
    return ((index, counters[index]) for index in compress(range(BUCKET_COUNT), counters))


def percentiles(counts: LatencyCounts, wanted: Iterable[float]) -> dict[float, int]:
    """Return the latency in nanoseconds at each percentile (0 to 100): its bucket's upper end, as in HdrHistogram."""
    return {rank: min(counts.value_at_percentile(rank), counts.max_ns) for rank in wanted}


def encode_histogram_base64(counts: LatencyCounts) -> str:
    """Encode counts in HdrHistogram's compressed V2 format as base64, which the Java, Go, C and Python tools read."""
    return _to_base64(to_hdr(counts))


def encode_histogram_in_us(counts: LatencyCounts) -> str:
    """Encode counts as a base64 HdrHistogram of whole microseconds, rounded down as in YCSB."""
    source, histogram = to_hdr(counts), _without_cycle(HdrHistogram(1, MAX_TRACKABLE_NS // 1000, SIGNIFICANT_DIGITS))
    for index, count in _nonempty_buckets(counts):
        middle_ns = (source.get_value_from_index(index) + source.get_value_from_index(index + 1)) // 2
        histogram.record_value(min(middle_ns, counts.max_ns, MAX_TRACKABLE_NS) // 1000, count)
    return _to_base64(histogram)


def _to_base64(histogram: HdrHistogram) -> str:
    encoded = histogram.encode()
    return encoded.decode("ascii") if isinstance(encoded, bytes) else str(encoded)


def decode_histogram_base64(
    encoded: str, *, sum_ns: int | None = None, min_ns: int | None = None, max_ns: int | None = None
) -> LatencyCounts:
    """Decode a base64 HdrHistogram that ``encode_histogram_base64`` wrote.

    The encoding has only bucket counts, so the sum, minimum and maximum are approximate unless they are passed in.
    Raises ``ValueError`` for invalid text or a different bucket layout.
    """
    try:
        inflater = zlib.decompressobj()
        inflater.decompress(base64.b64decode(encoded)[8:], 10 * BUCKET_COUNT)  # a counter takes at most 9 bytes
        if not inflater.eof:
            raise ValueError("it is too long or cut short")
        histogram = HdrHistogram.decode(encoded)
    except Exception as error:  # the package raises its own, zlib's and struct's errors
        raise ValueError(f"not an encoded HdrHistogram: {error}") from error
    layout = (histogram.lowest_trackable_value, histogram.highest_trackable_value, histogram.significant_figures)
    if layout != (MIN_TRACKABLE_NS, MAX_TRACKABLE_NS, SIGNIFICANT_DIGITS):
        raise ValueError(f"an HdrHistogram of another layout: {layout}")
    counts = LatencyCounts()
    if total := histogram.get_total_count():
        if _can_copy_buckets_directly(histogram):
            counters = histogram.counts
        else:
            counters = array("Q", map(histogram.get_count_at_index, range(BUCKET_COUNT)))
        counts.add_counts(
            counters,
            round(histogram.get_mean_value() * total) if sum_ns is None else sum_ns,
            histogram.get_min_value() if min_ns is None else min_ns,
            histogram.get_max_value() if max_ns is None else max_ns,
        )
    vars(histogram).clear()  # a reference cycle would keep its 270 kB until a collection, which commands put off
    return counts


def _reduce_for_pickle(counts: LatencyCounts) -> tuple[partial[LatencyCounts], tuple[()]]:
    exact = {"sum_ns": counts.sum_ns, "min_ns": counts.min_ns, "max_ns": counts.max_ns}
    return partial(decode_histogram_base64, encode_histogram_base64(counts), **exact), ()


copyreg.pickle(LatencyCounts, _reduce_for_pickle)  # so that summaries can be pickled and copied
