# Cython declarations of the queue of operations in ext/common/phase. They generate no code.

from libc.stdint cimport int64_t, uint8_t, uint32_t, uint64_t
from libcpp cimport bool
from libcpp.string cimport string
from libcpp.string_view cimport string_view
from libcpp.vector cimport vector


cdef extern from "common/phase/operation_queue.hpp" namespace "ycsbpy" nogil:
    cdef enum class OpKind(uint8_t):
        read
        update
        insert
        scan
        read_modify_write
        remove

    cdef cppclass ExternalSource "ycsbpy::OperationSource":
        pass

    int64_t now_ns "ycsbpy::loop::now_ns"()


cdef extern from "common/phase/operation_queue.hpp" namespace "ycsbpy::engine" nogil:
    cdef cppclass QueuedOperationInfo:
        uint64_t number
        int64_t due_ns
        int64_t gap_ns
        size_t rows
        uint8_t scenario_kind

    cdef cppclass OperationBlock:
        void add_row_with_key(OpKind, string_view, uint64_t, uint64_t) except +
        void add_field_to_read(uint32_t) except +
        void add_value(uint32_t, string_view) except +
        void add_named_value(string_view, string_view) except +
        void sort_columns_of_last_row()
        void finish_adding_operation(const QueuedOperationInfo&) except +
        size_t size()

    cdef cppclass QueueSettings:
        vector[string] fields
        size_t max_bytes
        bool blind_updates
        bool keeps_key_order
        bool has_due_times

    cdef cppclass CxxOperationQueue "ycsbpy::engine::OperationQueue":
        CxxOperationQueue(QueueSettings) except +
        const ExternalSource& source()
        int64_t add_field(string) except +
        int64_t put(OperationBlock&) except +
        void close() except +
        void discard() except +
        uint64_t count_taken_operations() except +
        bool is_full() except +
        int not_full_event_fd()
        bool is_exhausted() except +
        uint64_t count_ops_delayed_by_busy_key() except +
