"""Latency histograms with the buckets of HdrHistogram (C++: ``ext/common/recording``).

Histograms have a range from 1 ns to one hour and 3 significant digits. Larger values are counted as one hour, and also
in `out_of_range_count`. The 33,792 counters have the same indexes as in the ``hdrhistogram`` package.
"""

from collections.abc import Buffer, Sequence
from typing import Final, final

MIN_TRACKABLE_NS: Final[int]
MAX_TRACKABLE_NS: Final[int]
SIGNIFICANT_DIGITS: Final[int]
BUCKET_COUNT: Final[int]

@final
class LatencyCounts:
    """A histogram of latencies in nanoseconds, with the exact sum, minimum and maximum. ``total`` is the number of
    latencies.

    Supports the buffer protocol (read-only, ``BUCKET_COUNT`` unsigned 64-bit integers).
    """

    def __init__(self) -> None: ...
    def __buffer__(self, flags: int, /) -> memoryview: ...
    def record(self, value_ns: int, count: int = 1) -> None:
        """Count a latency `count` times. Raises ``ValueError`` if it is negative."""

    def record_all(self, values_ns: Buffer) -> None:
        """Count each value of a buffer of unsigned 64-bit integers, such as ``array.array("Q")``."""

    def add(self, other: LatencyCounts) -> None:
        """Add the counts of another histogram, without loss of precision."""

    def reset(self) -> None: ...
    def copy(self) -> LatencyCounts: ...
    def add_counts(self, counts: object, sum_ns: int, min_ns: int, max_ns: int) -> None:
        """Merge a histogram that is given as raw bucket counts, for example from the ``hdrhistogram`` package.

        `counts` is a buffer of ``BUCKET_COUNT`` unsigned 64-bit integers. `min_ns` must lie in its first non-empty
        bucket, and `max_ns` in its last. A mismatch raises ``ValueError`` and changes nothing.
        """

    def serialise_nonempty_buckets(self) -> bytes:
        """Serialise the non-empty buckets in native byte order. ``add_sparse_histogram`` reads the result."""

    def coarse(self) -> CoarseCounts:
        """Return a copy of the histogram with fewer, wider buckets."""

    def value_at_percentile(self, percentile: float) -> int:
        """The upper end of the bucket that contains the percentile, like HdrHistogram; 0 if the histogram is empty.
        Raises ``ValueError`` if `percentile` is not from 0 to 100."""

    def at_or_below(self, value_ns: int) -> int:
        """Count the latencies up to `value_ns`, including those in the same bucket."""

    @property
    def total(self) -> int: ...
    @property
    def sum_ns(self) -> int: ...
    @property
    def min_ns(self) -> int:
        """The lowest latency, or 0 if the histogram is empty."""

    @property
    def max_ns(self) -> int: ...
    @property
    def out_of_range_count(self) -> int: ...

def add_sparse_histogram(counters: Buffer, sparse_bytes: bytes) -> None:
    """Add a histogram serialised by ``LatencyCounts.serialise_nonempty_buckets`` to an array of ``BUCKET_COUNT``
    unsigned 64-bit counters.

    The cost depends only on the number of non-empty buckets.
    """

@final
class CoarseCounts:
    """A small, immutable histogram of latencies in nanoseconds.

    Each bucket spans 3 to 6 % of its value, and percentiles are interpolated. The count, the sum and the maximum are
    exact. ``+`` merges two histograms without loss of precision. The constructor creates an empty histogram;
    ``LatencyCounts.coarse`` converts a full-resolution one.
    """

    def __init__(self) -> None: ...
    def __add__(self, other: CoarseCounts) -> CoarseCounts: ...
    @property
    def total(self) -> int: ...
    @property
    def sum_ns(self) -> int: ...
    @property
    def max_ns(self) -> int: ...
    def value_at_percentile(self, percentile: float) -> int:
        """Return the latency at a percentile from 0 to 100, interpolated within its bucket; 0 if there is no data."""

    def at_or_below(self, value_ns: int) -> int:
        """Count the latencies up to ``value_ns``, interpolating within its bucket."""

    def encode(self) -> str:
        """Return the histogram as a short text (base64)."""

    @staticmethod
    def decode(text: str) -> CoarseCounts:
        """Parse a histogram from the output of ``encode``. Raises ``ValueError`` for other text."""

    @staticmethod
    def unpack(packed_counts: bytes) -> CoarseCounts:
        """Create a histogram from its binary encoding (without base64). Raises ``ValueError`` if that is invalid."""

@final
class LatencySampleQueue:
    """A queue of samples, one per operation, from the recorders to the writer of a CSV file.

    It holds about a million samples. If it is full, recorders wait for the writer. Samples are never dropped.
    """

    def __init__(self, names: Sequence[Sequence[tuple[str, str, bool]]], *, wide: bool, totals: bool) -> None:
        """Create a queue that formats each operation's latency as a CSV line.

        - ``wide``: adds columns for the response time and the outcome.
        - ``totals``: repeats lines with the label ``TOTAL``, like go-ycsb.

        ``names[operation_type][outcome]`` describes a line as a tuple of:

        - the operation's label, such as ``READ``, or an empty string to omit the line;
        - the outcome's label;
        - whether to repeat the line as ``TOTAL``.
        """

    def set_clock_offset_and_pacing(self, offset_ns: int, *, paced: bool) -> None:
        """Configure the timestamps of the CSV lines. Call this before anything is recorded.

        ``offset_ns`` is the wall clock minus the recorder's clock. ``paced`` is whether operations have scheduled start
        times.
        """

    @property
    def csv_header(self) -> str:
        """The header line of the CSV file."""

    def take_csv_lines(self, wait_ns: int) -> bytes | None:
        """Remove all queued samples, and return them as CSV lines.

        Waits up to ``wait_ns`` for samples to accumulate. Returns ``None`` if the queue is closed and empty.
        """

    def close(self) -> None:
        """Close the queue when no more samples will be recorded."""

    @property
    def producer_wait_ns(self) -> int:
        """The total time for which recorders were blocked because the queue was full."""

SLOT_NS: int

@final
class LatencyRecorder:
    """Records the latencies of one event loop or thread, by kind of operation and outcome.

    It records service times and, with ``response``, also response times. It has no locks: call `take_histograms` from
    the same thread, or while that thread is stopped.
    """

    def __init__(
        self, kinds: int, outcomes: int, *, response: bool, samples: LatencySampleQueue | None = None
    ) -> None: ...
    def record(self, kind: int, outcome: int, intended_ns: int, start_ns: int, end_ns: int) -> None:
        """Record one operation's service time (from ``start_ns``) and response time (from ``intended_ns``).

        If the queue of CSV samples is full, this releases the GIL and waits briefly for free space.

        Raises ``ValueError`` and records nothing if ``kind`` or ``outcome`` is out of range, or if the end is before
        the start.
        """

    def record_unsent_operation(self, kind: int, intended_ns: int, now_ns: int) -> None:
        """Record an operation that was scheduled but never sent.

        Its wait since the scheduled start counts as its response time, and no service time is recorded. Raises
        ``ValueError`` if the operation type is unknown or the recorder does not record response times.
        """

    def flush_samples(self) -> None:
        """Pass the buffered per-operation samples to the CSV writer. This also happens every few thousand samples."""

    def take_histograms(self) -> dict[tuple[int, int, bool], LatencyCounts]:
        """Return the non-empty latency histograms, and reset the recorder.

        Each key is (operation type, outcome, whether the histogram holds response times instead of service times).
        """

    def take_slots(self, outcome: int) -> list[int]:
        """Return when each operation type has ended with an outcome since the last call, as a mask of 64 bits.

        Bit ``n`` is set if one ended at a time for which ``end_ns // SLOT_NS % 64 == n``.
        """

    @property
    def operation_count(self) -> int:
        """Number of operations recorded since the recorder was created."""
