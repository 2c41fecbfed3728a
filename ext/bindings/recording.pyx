# cython: language_level=3
# cython: binding=True, auto_pickle=False
"""Python bindings of ``ext/common/recording``. Types and docstrings are in ``recording.pyi``."""

import base64 as _base64

cimport cython
from cpython.buffer cimport (
    PyBUF_C_CONTIGUOUS,
    PyBUF_FORMAT,
    PyBUF_ND,
    PyBUF_STRIDES,
    PyBUF_WRITABLE,
    PyBuffer_Release,
    PyObject_GetBuffer,
)
from cpython.pycapsule cimport PyCapsule_New
from cython.operator cimport dereference
from libc.stdint cimport int64_t, uint64_t
from libc.string cimport memcpy, strpbrk
from libcpp cimport bool as cbool
from libcpp.memory cimport make_unique, unique_ptr
from libcpp.string cimport string
from libcpp.utility cimport move
from libcpp.vector cimport vector

from cxx_recording cimport (
    CountsSpan,
    CxxLowResolutionHistogram,
    CxxLatencyRecorder,
    CxxLatencySampleQueue,
    HdrCounts,
    PackedHistogram,
    Sample,
    SampleName,
    SampleCsvFormatter,
    Sum128,
    kBucketCount,
    kMaxTrackableNs,
    kMinTrackableNs,
    kSignificantDigits,
    kSlotNs,
)


cdef extern from "common/recording/hdr_counts.hpp" nogil:
    size_t bucket_index_of "ycsbpy::hdr::bucket_index_of"(uint64_t)


MIN_TRACKABLE_NS = kMinTrackableNs
MAX_TRACKABLE_NS = kMaxTrackableNs
SIGNIFICANT_DIGITS = kSignificantDigits
BUCKET_COUNT = kBucketCount

cdef char* COUNTER_FORMAT = b"Q"
cdef int INDEX_BITS = 16  # bucket index bits in an entry of a serialised histogram; the rest is the count


cdef uint64_t require_non_negative(int64_t value_ns) except? 0xFFFFFFFFFFFFFFFF:
    if value_ns < 0:
        raise ValueError(f"a latency cannot be negative: {value_ns} ns")
    return <uint64_t> value_ns


cdef int acquire_uint64_buffer_view(object numbers, Py_buffer* buffer) except -1:
    """Get a buffer view of an array of ``uint64_t``. The caller must release ``buffer``.

    This replaces Cython's typed memoryviews, which take many seconds to compile.
    """
    PyObject_GetBuffer(numbers, buffer, PyBUF_FORMAT | PyBUF_C_CONTIGUOUS)
    if buffer.itemsize != sizeof(uint64_t) or buffer.format == NULL or strpbrk(buffer.format, b"QL") == NULL:
        PyBuffer_Release(buffer)
        raise ValueError("not a buffer of unsigned 64-bit numbers")
    return 0


cdef double validate_percentile(double percentile) except? -1:
    if not 0 <= percentile <= 100:
        raise ValueError(f"percentile: {percentile} is not from 0 to 100")
    return percentile


cdef CoarseCounts histogram_from_bytes(string text):
    cdef CoarseCounts counts = CoarseCounts.__new__(CoarseCounts)
    counts._packed = move(text)
    return counts


@cython.final
cdef class CoarseCounts:
    cdef string _packed

    def __cinit__(self):
        self._packed = b"\0\0\0"

    @staticmethod
    def decode(str text not None):
        return CoarseCounts.unpack(_base64.b64decode(text, validate=True))

    @staticmethod
    def unpack(bytes packed_counts not None):
        cdef string data = packed_counts
        PackedHistogram(data).validate_encoding()
        return histogram_from_bytes(data)

    def encode(self):
        return _base64.b64encode(self._packed).decode("ascii")

    def __add__(self, CoarseCounts other not None):
        cdef CxxLowResolutionHistogram counts
        counts.add_packed(PackedHistogram(self._packed))
        counts.add_packed(PackedHistogram(other._packed))
        return histogram_from_bytes(counts.pack())

    def value_at_percentile(self, double percentile):
        return PackedHistogram(self._packed).value_at_percentile(validate_percentile(percentile))

    def at_or_below(self, int64_t value_ns):
        return PackedHistogram(self._packed).count_at_or_below(require_non_negative(value_ns))

    @property
    def total(self):
        return PackedHistogram(self._packed).total_count()

    @property
    def sum_ns(self):
        return PackedHistogram(self._packed).sum()

    @property
    def max_ns(self):
        return PackedHistogram(self._packed).max()

    def __eq__(self, other):
        return isinstance(other, CoarseCounts) and self._packed == (<CoarseCounts> other)._packed

    def __hash__(self):
        return hash(<bytes> self._packed)

    def __reduce__(self):
        return CoarseCounts.decode, (self.encode(),)

    def __repr__(self):
        return f"<{self.total} latencies up to {self.max_ns} ns>"


@cython.final
cdef class LatencyCounts:
    cdef unique_ptr[HdrCounts] _counts
    cdef Py_ssize_t _shape[1]
    cdef Py_ssize_t _strides[1]

    def __cinit__(self):
        self._counts = make_unique[HdrCounts]()
        self._shape[0] = kBucketCount
        self._strides[0] = sizeof(uint64_t)

    def record(self, int64_t value_ns, uint64_t count=1):
        dereference(self._counts).record(require_non_negative(value_ns), count)

    def record_all(self, values_ns):
        cdef Py_ssize_t i
        cdef Py_buffer buffer
        cdef HdrCounts* counts = self._counts.get()
        acquire_uint64_buffer_view(values_ns, &buffer)
        for i in range(buffer.len // buffer.itemsize):
            counts.record((<const uint64_t*> buffer.buf)[i])
        PyBuffer_Release(&buffer)

    def add(self, LatencyCounts other not None):
        dereference(self._counts).add(dereference(other._counts))

    def reset(self):
        dereference(self._counts).reset()

    def copy(self):
        cdef LatencyCounts other = LatencyCounts.__new__(LatencyCounts)
        dereference(other._counts).add(dereference(self._counts))
        return other

    def add_counts(self, counts, sum_ns, int64_t min_ns, int64_t max_ns):
        cdef Py_buffer buffer
        cdef Sum128 wide
        if sum_ns < 0 or sum_ns >> 128:
            raise ValueError("sum_ns: not in 128 bits")
        wide.low = sum_ns & 0xFFFFFFFFFFFFFFFF
        wide.high = sum_ns >> 64
        acquire_uint64_buffer_view(counts, &buffer)
        try:
            if buffer.len != <Py_ssize_t> (kBucketCount * sizeof(uint64_t)):
                raise ValueError(f"counts: {buffer.len // buffer.itemsize} numbers, not {kBucketCount}")
            dereference(self._counts).add_counts(
                CountsSpan(<const uint64_t*> buffer.buf, kBucketCount), wide,
                require_non_negative(min_ns), require_non_negative(max_ns)
            )
        finally:
            PyBuffer_Release(&buffer)

    def serialise_nonempty_buckets(self):
        cdef HdrCounts* histogram = self._counts.get()
        cdef const uint64_t* counts = histogram.counts()
        cdef vector[uint64_t] used
        cdef size_t index
        for index in range(
            bucket_index_of(min(histogram.min(), kMaxTrackableNs)),
            bucket_index_of(min(histogram.max(), kMaxTrackableNs)) + 1
        ):
            if counts[index]:
                used.push_back(counts[index] << INDEX_BITS | index)
        return (<const char*> used.data())[:used.size() * sizeof(uint64_t)] if used.size() else b""

    def coarse(self):
        cdef CxxLowResolutionHistogram joined
        joined.add(dereference(self._counts))
        return histogram_from_bytes(joined.pack())

    def value_at_percentile(self, double percentile):
        return dereference(self._counts).value_at_percentile(validate_percentile(percentile))

    def at_or_below(self, int64_t value_ns):
        return dereference(self._counts).count_at_or_below(require_non_negative(value_ns))

    @property
    def total(self):
        return dereference(self._counts).total_count()

    @property
    def sum_ns(self):
        cdef Sum128 wide = dereference(self._counts).sum()
        return (<object> wide.high << 64) | wide.low if wide.high else wide.low

    @property
    def min_ns(self):
        return dereference(self._counts).min()

    @property
    def max_ns(self):
        return dereference(self._counts).max()

    @property
    def out_of_range_count(self):
        return dereference(self._counts).out_of_range_count()

    def __getbuffer__(self, Py_buffer* buffer, int flags):
        if flags & PyBUF_WRITABLE:
            raise BufferError("the counters are read-only")
        buffer.buf = <void*> dereference(self._counts).counts()
        buffer.obj = self
        buffer.len = kBucketCount * sizeof(uint64_t)
        buffer.itemsize = sizeof(uint64_t)
        buffer.readonly = 1
        buffer.ndim = 1
        buffer.format = NULL
        buffer.shape = NULL
        buffer.strides = NULL
        buffer.suboffsets = NULL
        buffer.internal = NULL
        if flags & PyBUF_FORMAT:
            buffer.format = COUNTER_FORMAT
        if flags & PyBUF_ND:
            buffer.shape = self._shape
        if (flags & PyBUF_STRIDES) == PyBUF_STRIDES:
            buffer.strides = self._strides


def add_sparse_histogram(counters, bytes sparse_bytes not None):
    cdef Py_buffer buffer
    cdef const char* entries = sparse_bytes
    cdef size_t position, index
    cdef uint64_t entry = 0
    PyObject_GetBuffer(counters, &buffer, PyBUF_WRITABLE)
    try:
        for position in range(<size_t> len(sparse_bytes) // sizeof(uint64_t)):
            memcpy(&entry, entries + position * sizeof(uint64_t), sizeof(uint64_t))
            index = entry & ((1 << INDEX_BITS) - 1)
            if index >= <size_t> buffer.len // sizeof(uint64_t):
                raise ValueError(f"sparse: there is no counter {index}")
            (<uint64_t*> buffer.buf)[index] += entry >> INDEX_BITS
    finally:
        PyBuffer_Release(&buffer)


@cython.final
cdef class LatencySampleQueue:
    cdef unique_ptr[CxxLatencySampleQueue] _queue
    cdef unique_ptr[SampleCsvFormatter] _text
    cdef vector[SampleName] _names
    cdef size_t _outcomes
    cdef cbool _wide
    cdef cbool _totals

    def __cinit__(self, names, *, cbool wide, cbool totals):
        cdef vector[SampleName] made
        cdef SampleName one
        for kind in names:
            if len(kind) != len(names[0]):
                raise ValueError("names: as many outcomes for each kind")
            for title, outcome, in_total in kind:
                one.text = title.encode()
                one.outcome = outcome.encode()
                one.in_total = in_total
                made.push_back(one)
        self._names = made
        self._outcomes = len(names[0]) if names else 0
        self._wide = wide
        self._totals = totals
        self._queue = make_unique[CxxLatencySampleQueue]()
        self.set_clock_offset_and_pacing(0, paced=False)

    def set_clock_offset_and_pacing(self, int64_t offset_ns, *, cbool paced):
        self._text = make_unique[SampleCsvFormatter](
            self._names, <size_t> self._outcomes, offset_ns, self._wide, paced, self._totals
        )

    @property
    def csv_header(self):
        return (<bytes> dereference(self._text).header()).decode()

    def take_csv_lines(self, int64_t wait_ns):
        cdef CxxLatencySampleQueue* queue = self._queue.get()
        cdef vector[vector[Sample]] blocks
        cdef string made
        cdef cbool ended
        with nogil:
            ended = queue.is_closed()
            blocks = queue.take(wait_ns)
        # read it after waiting, because ``set_clock_offset_and_pacing`` may have replaced it
        cdef SampleCsvFormatter* text = self._text.get()
        with nogil:
            for i in range(blocks.size()):
                text.append(made, blocks[i])
        return None if ended and blocks.empty() else <bytes> made

    def close(self):
        dereference(self._queue).close()

    @property
    def producer_wait_ns(self):
        return dereference(self._queue).producer_wait_ns()

    def _cpp_pointer_capsule(self):
        """Return a PyCapsule that passes the C++ sample queue to the engine. It must not outlive this object."""
        return PyCapsule_New(self._queue.get(), "ycsbpy.SampleQueue", NULL)


SLOT_NS = kSlotNs


@cython.final
cdef class LatencyRecorder:
    cdef unique_ptr[CxxLatencyRecorder] _recorder
    cdef LatencySampleQueue _samples
    cdef int _kinds
    cdef int _outcomes
    cdef cbool _response

    def __cinit__(self, int kinds, int outcomes, *, cbool response, LatencySampleQueue samples=None):
        if kinds < 1 or outcomes < 1 or kinds > 1000 or outcomes > 1000:
            raise ValueError("kinds, outcomes: must be from 1 to 1000")
        self._kinds = kinds
        self._outcomes = outcomes
        self._response = response
        self._samples = samples
        cdef CxxLatencySampleQueue* queue = samples._queue.get() if samples is not None else NULL
        self._recorder = make_unique[CxxLatencyRecorder](<size_t> kinds, <size_t> outcomes, response, queue)

    def record(self, int kind, int outcome, int64_t intended_ns, int64_t start_ns, int64_t end_ns):
        if kind < 0 or kind >= self._kinds or outcome < 0 or outcome >= self._outcomes:
            raise ValueError(f"there is no kind {kind} with outcome {outcome}")
        if end_ns < start_ns or (self._response and end_ns < intended_ns):
            raise ValueError(f"ended at {end_ns} ns, before its start ({start_ns} ns, meant to be {intended_ns} ns)")
        dereference(self._recorder).record(kind, outcome, intended_ns, start_ns, end_ns)
        if self._samples is not None and dereference(self._samples._queue).is_full():
            self.wait_while_queue_is_full()

    def record_unsent_operation(self, int kind, int64_t intended_ns, int64_t now_ns):
        if kind < 0 or kind >= self._kinds or not self._response:
            raise ValueError(f"there are no response times of a kind {kind}")
        dereference(self._recorder).record_unsent_operation(kind, intended_ns, now_ns)

    cdef wait_while_queue_is_full(self):
        """Wait for the CSV writer to free space in the sample queue.

        The wait is brief, so that the event loop can still be stopped. It releases the GIL, which the writer needs.
        """
        cdef CxxLatencySampleQueue* queue = self._samples._queue.get()
        with nogil:
            queue.wait_while_queue_is_full()

    def flush_samples(self):
        dereference(self._recorder).flush_samples()

    def _cpp_pointer_capsule(self):
        """Return a PyCapsule with a pointer to this recorder, so that the C++ load generator can add latencies to
        it."""
        return PyCapsule_New(self._recorder.get(), "ycsbpy.Recorder", NULL)

    def take_histograms(self):
        cdef unique_ptr[HdrCounts] taken
        cdef LatencyCounts counts
        cdef int kind, outcome
        cdef cbool response
        taken_counts = {}
        for kind in range(self._kinds):
            for outcome in range(self._outcomes):
                for response in (False, True):
                    taken = dereference(self._recorder).take_histogram(kind, outcome, response)
                    if taken != NULL:
                        counts = LatencyCounts.__new__(LatencyCounts)
                        counts._counts = move(taken)
                        taken_counts[kind, outcome, response] = counts
        return taken_counts

    def take_slots(self, size_t outcome):
        if outcome >= <size_t>self._outcomes:
            raise IndexError("no such outcome")
        return [dereference(self._recorder).take_slots(kind, outcome) for kind in range(self._kinds)]

    @property
    def operation_count(self):
        return dereference(self._recorder).operation_count()
