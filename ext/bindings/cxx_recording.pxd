# Cython declarations of the C++ code in ext/common/recording. They generate no code.

from libc.stdint cimport int64_t, uint64_t
from libcpp cimport bool
from libcpp.memory cimport unique_ptr
from libcpp.string cimport string
from libcpp.vector cimport vector


cdef extern from "common/recording/hdr_counts.hpp" namespace "ycsbpy" nogil:
    const uint64_t kMinTrackableNs "ycsbpy::hdr::kMinTrackableNs"
    const uint64_t kMaxTrackableNs "ycsbpy::hdr::kMaxTrackableNs"
    const int kSignificantDigits "ycsbpy::hdr::kSignificantDigits"
    const size_t kBucketCount "ycsbpy::hdr::kBucketCount"

    cdef cppclass Sum128:
        uint64_t low
        uint64_t high

    cdef cppclass CountsSpan "std::span<const std::uint64_t, ycsbpy::hdr::kBucketCount>":
        CountsSpan(const uint64_t*, size_t)

    cdef cppclass HdrCounts:
        HdrCounts() except +
        HdrCounts(const HdrCounts&) except +
        void record(uint64_t)
        void record(uint64_t, uint64_t)
        void add(const HdrCounts&)
        void add_counts "add"(CountsSpan, Sum128, uint64_t, uint64_t) except +
        void reset()
        uint64_t value_at_percentile(double)
        uint64_t count_at_or_below(uint64_t)
        uint64_t total_count()
        Sum128 sum()
        uint64_t min()
        uint64_t max()
        uint64_t out_of_range_count()
        const uint64_t* counts()


cdef extern from "common/recording/coarse_counts.hpp" namespace "ycsbpy" nogil:
    cdef cppclass PackedHistogram "ycsbpy::coarse::PackedHistogram":
        PackedHistogram()
        PackedHistogram(const string&) except +
        void validate_encoding() except +
        uint64_t total_count()
        uint64_t sum()
        uint64_t max()
        uint64_t value_at_percentile(double) except +
        uint64_t count_at_or_below(uint64_t) except +

    cdef cppclass CxxLowResolutionHistogram "ycsbpy::LowResolutionHistogram":
        CxxLowResolutionHistogram() except +
        void add(const HdrCounts&)
        void add_packed "add"(const PackedHistogram&) except +
        string pack() except +


cdef extern from "common/recording/samples.hpp" namespace "ycsbpy" nogil:
    cdef cppclass Sample:
        pass

    cdef cppclass CxxLatencySampleQueue "ycsbpy::LatencySampleQueue":
        CxxLatencySampleQueue() except +
        bool is_full()
        void wait_while_queue_is_full() except +
        vector[vector[Sample]] take(int64_t) except +
        void close()
        bool is_closed()
        int64_t producer_wait_ns()


cdef extern from "common/recording/sample_csv.hpp" namespace "ycsbpy" nogil:
    cdef cppclass SampleName "ycsbpy::SampleCsvFormatter::Name":
        string text
        string outcome
        bool in_total

    cdef cppclass SampleCsvFormatter:
        SampleCsvFormatter(vector[SampleName], size_t, int64_t, bool, bool, bool) except +
        const char* header()
        void append(string&, const vector[Sample]&) except +


cdef extern from "common/recording/recorder.hpp" namespace "ycsbpy" nogil:
    cdef cppclass CxxLatencyRecorder "ycsbpy::LatencyRecorder":
        CxxLatencyRecorder(size_t, size_t, bool, CxxLatencySampleQueue*) except +
        void record(size_t, size_t, int64_t, int64_t, int64_t) except +
        void record_unsent_operation(size_t, int64_t, int64_t) except +
        void flush_samples() except +
        unique_ptr[HdrCounts] take_histogram(size_t, size_t, bool)
        uint64_t take_slots(size_t, size_t)
        uint64_t operation_count()

    const uint64_t kSlotNs "ycsbpy::LatencyRecorder::kSlotNs"
