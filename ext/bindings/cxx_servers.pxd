# Cython declarations of the C++ code in ext/servers/worker. They generate no code.

from libc.stdint cimport int64_t, uint8_t, uint32_t, uint64_t
from libcpp cimport bool
from libcpp.map cimport map
from libcpp.memory cimport shared_ptr
from libcpp.string cimport string
from libcpp.string_view cimport string_view
from libcpp.utility cimport pair
from libcpp.vector cimport vector

from cxx_engine cimport CxxOperationSource, CxxLoadGeneratorBase, PhasePlan, TlsFiles


cdef extern from "servers/worker/server_engine.hpp" namespace "ycsbpy::loop" nogil:
    cdef enum class TlsCheck(uint8_t):
        pass

    cdef cppclass TlsOptions:
        TlsCheck check
        bool is_http2
        string ca_folder

    cdef cppclass TlsContext:
        pass


cdef extern from "servers/worker/server_engine.hpp" namespace "ycsbpy::servers" nogil:
    cdef cppclass QueryCallback:
        pass

    cdef cppclass DatabaseBenchmarkSettings(PhasePlan):
        string codec
        uint64_t max_message_bytes

    shared_ptr[TlsContext] make_tls(const TlsFiles&, const TlsOptions&) except +

    cdef cppclass ByteStream:
        pass

    cdef cppclass CxxNonBlockingSocket "ycsbpy::servers::NonBlockingSocket"(ByteStream):
        void start_tls(const TlsContext&, const string&) except +
        bool handshake() except +
        string read(size_t) except +
        size_t write(const string&) except +
        bool has_unsent_bytes()
        string peer_certificate() except +

    cdef struct StatementCounts:
        uint32_t index
        uint64_t count, failed
        int64_t sum_ns, max_ns

    cdef struct CallSums:
        uint64_t calls, keys_found, keys_absent, bytes_read, bytes_written, rows_changed
        uint64_t transactions, repeated_transactions
        int64_t paused_ns, own_ns, own_in_transactions_ns

    cdef struct OperationCounts:
        CallSums sums
        map[string, uint64_t] events

    cdef struct ScenarioCounts:
        map[uint32_t, OperationCounts] by_kind
        vector[StatementCounts] statements
        uint64_t evictions

    cdef cppclass CxxNonTikvLoadGenerator "ycsbpy::servers::NonTikvLoadGenerator"(CxxLoadGeneratorBase):
        CxxNonTikvLoadGenerator(const DatabaseBenchmarkSettings&, const CxxOperationSource&, QueryCallback) except +
        void add(uint32_t, uint32_t, uint64_t, CxxNonBlockingSocket&, const vector[string]&) except +
        int lost_connection_event_fd()
        vector[pair[uint64_t, bool]] take_lost_connections() except +
        vector[pair[uint64_t, int]] take_interrupted_connections() except +
        void set_connect_error(uint32_t, const string&) except +
        void broadcast_cluster_change(const vector[string]&) except +
        vector[ScenarioCounts] scenario_counts() except +
        void disconnect() except +


cdef extern from "servers/sql/plan.hpp" namespace "ycsbpy::sql" nogil:
    const uint8_t kFoundRows
    const uint8_t kChangedRows

    cdef cppclass PlanWriter:
        void clear()
        const string& bytes()
        void add_header(uint64_t, uint32_t, uint32_t) except +
        size_t begin_statement(uint32_t) except +
        void add_null() except +
        void add_integer(int64_t) except +
        void add_text(string_view) except +
        void end_statement(size_t)
        bool assume(size_t, uint8_t)
        void add_event(string_view, uint64_t) except +
        void add_failure(string_view, string_view) except +
