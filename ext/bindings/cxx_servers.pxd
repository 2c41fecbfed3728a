# Cython declarations of the C++ code in ext/servers/worker. They generate no code.

from libc.stdint cimport uint8_t, uint32_t, uint64_t
from libcpp cimport bool
from libcpp.memory cimport shared_ptr
from libcpp.string cimport string
from libcpp.utility cimport pair
from libcpp.vector cimport vector

from cxx_engine cimport CxxOperationSource, CxxPhaseEngine, PhasePlan, TlsFiles


cdef extern from "servers/worker/server_engine.hpp" namespace "ycsbpy::loop" nogil:
    cdef enum class TlsCheck(uint8_t):
        pass

    cdef cppclass TlsRules:
        TlsCheck check
        bool is_http2
        string ca_folder

    cdef cppclass TlsContext:
        pass


cdef extern from "servers/worker/server_engine.hpp" namespace "ycsbpy::servers" nogil:
    cdef cppclass Ask:
        pass

    cdef cppclass ServerPlan(PhasePlan):
        string codec
        uint64_t longest_message

    shared_ptr[TlsContext] make_tls(const TlsFiles&, const TlsRules&) except +

    cdef cppclass ByteStream:
        pass

    cdef cppclass CxxWire "ycsbpy::servers::Wire"(ByteStream):
        void start_tls(const TlsContext&, const string&) except +
        bool handshake() except +
        string read(size_t) except +
        size_t write(const string&) except +
        bool has_unsent()
        string peer_certificate() except +

    cdef cppclass CxxServerEngine "ycsbpy::servers::ServerEngine"(CxxPhaseEngine):
        CxxServerEngine(const ServerPlan&, const CxxOperationSource&, Ask) except +
        void add(uint32_t, uint32_t, uint64_t, CxxWire&, const vector[string]&) except +
        int lost_fd()
        vector[uint64_t] take_lost() except +
        vector[pair[uint64_t, int]] take_unanswered() except +
        void set_problem(uint32_t, const string&) except +
        void tell(const vector[string]&) except +
        void disconnect() except +
