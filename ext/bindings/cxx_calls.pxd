# Cython declarations of ext/tikv/worker/calls.hpp. They generate no code.

from libc.stdint cimport int64_t, uint8_t, uint32_t, uint64_t
from libcpp cimport bool
from libcpp.string cimport string
from libcpp.string_view cimport string_view
from libcpp.vector cimport vector


cdef extern from "network/loop/clock.hpp" namespace "ycsbpy::loop" nogil:
    int64_t now_ns()


cdef extern from "tikv/worker/calls.hpp" namespace "ycsbpy::engine" nogil:
    cdef enum class CallKind(uint8_t):
        get
        scan
        write
        swap
        lock
        roll_back
        renew

    cdef enum class RowMutation(uint8_t):
        put
        remove
        none

    cdef cppclass KeyValueRow:
        string key
        string value
        bool exists
        bool is_locked

    cdef cppclass InteractiveTxnState:
        uint64_t start_ts
        int64_t began_ns
        bool is_pessimistic
        bool is_single_call

    cdef cppclass KeyValueCall:
        CallKind kind
        uint32_t operation
        size_t count
        size_t prefix_size
        uint64_t ttl
        uint64_t limit
        bool is_atomic
        bool is_reverse
        bool is_keys_only
        bool expects_value
        bool has_swapped
        size_t number
        vector[KeyValueRow] row_buffer
        string start
        string end
        string expected
        InteractiveTxnState transaction
        int outcome
        string error
        string detail
        int64_t ended_ns
        KeyValueRow* add_row(string_view, string_view, string_view, RowMutation) except +

    cdef cppclass CrossThreadCallQueue:
        int fd()
        void put(vector[KeyValueCall*]&) except +
        void dequeue_all_into(vector[KeyValueCall*]&)

    cdef cppclass KeyValueCallQueue:
        CrossThreadCallQueue sent
        CrossThreadCallQueue ended
        KeyValueCall* allocate_call(CallKind) except +
        void release(KeyValueCall*) except +
