# Cython declarations of the C++ code in ext/common/pacing. They generate no code.

from libc.stdint cimport int64_t, uint8_t, uint64_t
from libcpp.vector cimport vector


cdef extern from "common/pacing/schedule.hpp" namespace "ycsbpy::pacing" nogil:
    const int64_t kStartDelayToleranceNs
    const int64_t kNever

    cdef enum class CatchUp(uint8_t):
        burst
        paced
        none

    cdef cppclass RateStage:
        double seconds
        double from_rate "from"
        double to_rate "to"

    cdef cppclass Schedule:
        Schedule()
        Schedule(uint64_t, uint64_t) except +
        Schedule(const vector[RateStage]&) except +
        void use_poisson_arrivals(uint64_t) except +
        int64_t due_ns(uint64_t) except +
        uint64_t count_operations_due_before(int64_t) except +
        int64_t interarrival_ns(uint64_t) except +
        double rate_at(int64_t)
        int64_t end_ns()
