# Cython declarations of the C++ code in ext/servers/worker. They generate no code.

from libc.stdint cimport int64_t, uint8_t, uint32_t, uint64_t
from libcpp cimport bool
from libcpp.memory cimport shared_ptr
from libcpp.string cimport string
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

    cdef struct SqlStatementMetrics:
        string text
        uint64_t calls, sent, succeeded
        int64_t sum_ns, max_ns, backoff_ns
        uint64_t rows, empty_queries, empty_writes, bytes_read, bytes_written, evictions, retries

    cdef cppclass CxxNonTikvLoadGenerator "ycsbpy::servers::NonTikvLoadGenerator"(CxxLoadGeneratorBase):
        CxxNonTikvLoadGenerator(const DatabaseBenchmarkSettings&, const CxxOperationSource&, QueryCallback) except +
        void add(uint32_t, uint32_t, uint64_t, CxxNonBlockingSocket&, const vector[string]&) except +
        int lost_connection_event_fd()
        vector[pair[uint64_t, bool]] take_lost_connections() except +
        vector[pair[uint64_t, int]] take_interrupted_connections() except +
        void set_connect_error(uint32_t, const string&) except +
        void broadcast_cluster_change(const vector[string]&) except +
        vector[SqlStatementMetrics] statement_counts() except +
        void disconnect() except +


cdef extern from "servers/sql/scenario_statements.hpp" nogil:
    cdef enum class ParameterType "ycsbpy::sql::Type"(uint8_t):
        integer
        text
