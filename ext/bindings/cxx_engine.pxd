# Cython declarations of the C++ code in ext/tikv/worker. They generate no code.

from libc.stdint cimport int64_t, uint8_t, uint32_t, uint64_t
from libcpp cimport bool
from libcpp.map cimport map as cppmap
from libcpp.memory cimport shared_ptr
from libcpp.optional cimport optional
from libcpp.string cimport string
from libcpp.string_view cimport string_view
from libcpp.vector cimport vector

from cxx_pacing cimport Schedule
from cxx_queue cimport CxxOperationQueue


cdef extern from "tikv/regions/key_range.hpp" namespace "ycsbpy::tikv" nogil:
    cdef cppclass KeyRange:
        string start
        string end

    vector[KeyRange] merge_ranges(vector[KeyRange]) except +


cdef extern from "network/loop/tls_files.hpp" namespace "ycsbpy::loop" nogil:
    cdef cppclass TlsFiles:
        string ca
        string cert
        string key


# The other modules declare these classes with their headers. The engine's bindings only pass pointers and references to
# them, so they compile without those headers.
cdef extern from "tikv/worker/plan.hpp" namespace "ycsbpy" nogil:
    cdef enum class PhaseKind(uint8_t):
        pass

    cdef cppclass CxxOperationSource "ycsbpy::OperationSource":
        pass

    cdef cppclass CxxLatencyRecorder "ycsbpy::LatencyRecorder":
        pass

    cdef cppclass CxxLatencySampleQueue "ycsbpy::LatencySampleQueue":
        pass

    cdef cppclass CxxIntegrityChecker "ycsbpy::integrity::IntegrityChecker":
        pass


cdef extern from "tikv/worker/plan.hpp" namespace "ycsbpy::engine" nogil:
    const uint64_t kNoCount

    cdef cppclass KeyValueCallQueue:
        pass

    cdef cppclass RecorderIndexByKind:
        size_t size()
        uint8_t* data()

    cdef cppclass TransactionOptions:
        bool enabled
        uint32_t timestamps
        bool one_pc
        bool async_commit
        uint64_t retries

    cdef enum class ReplicaRead(uint8_t):
        pass

    cdef cppclass PhasePlan:  # `phase_engine.pxi` declares its plain values
        bool paced
        Schedule schedule
        int64_t timeout_ns
        CxxOperationQueue* queue
        CxxLatencySampleQueue* samples
        RecorderIndexByKind recorded_as

    cdef cppclass TikvPhasePlan(PhasePlan):
        ReplicaRead replica_read
        uint32_t connections
        uint32_t batch_limit
        bool retries_inserts
        string key_prefix
        string key_end
        string column_family
        uint64_t api_version
        uint64_t keyspace_id
        uint64_t ttl
        TransactionOptions transactions
        CxxIntegrityChecker* strict
        TlsFiles tls
        shared_ptr[KeyValueCallQueue] calls


cdef extern from "tikv/worker/messages.hpp" namespace "ycsbpy::engine" nogil:
    cdef cppclass PdQueryBatch:
        vector[KeyRange] ranges
        vector[uint64_t] stores
        bool pd_leader

    cdef cppclass LockWaiterId:
        uint32_t thread
        uint32_t client
        uint64_t turn
        uint64_t lock_ts

    cdef cppclass LockResolveRequest:
        LockWaiterId lock_ticket
        uint64_t start_ts
        string lock
        bool is_write
        string primary
        vector[string] keys
        int64_t deadline_ns

    cdef enum class LockState(unsigned char):
        unresolved

    cdef cppclass LockResolution:
        LockWaiterId lock_ticket
        LockState state
        int64_t pause_ns
        uint64_t commit_ts
        string problem

    cdef cppclass ErrorReportEntry:
        int kind
        int outcome
        string name
        uint64_t count
        string example

    cdef cppclass LostStore:
        uint64_t id
        string address
        int64_t since_ns
        uint64_t operations

    cdef cppclass StoreStatsRow:
        uint64_t id
        string service
        uint64_t failed

    cdef cppclass TimeBreakdownRow:
        uint32_t kind
        string name
        uint64_t sum

    cdef cppclass SampledRequest:
        string key
        uint64_t region_id
        uint64_t store_id

    cdef cppclass ThreadCpuUsage:
        int64_t lifetime_ns
        int64_t cpu_ns
        int64_t waited_ns

    cdef cppclass PhaseTotals:
        uint64_t begun
        uint64_t dropped
        uint64_t requests
        uint64_t recorded
        uint64_t errors
        uint64_t violations
        uint64_t missing_records
        string violation
        uint64_t scanned_rows
        uint64_t read_bytes
        int64_t ended_ns
        int64_t worst_lag_ns
        uint64_t clients
        bool has_lacked_clients

    cdef cppclass RegionScanSummary:
        size_t count
        string end


cdef extern from "common/phase/turn_gate.hpp" namespace "ycsbpy::engine" nogil:
    cdef cppclass Overtime:
        int64_t sum_ns
        int64_t max_ns

    cdef cppclass CxxTurnGate "ycsbpy::engine::TurnGate":
        CxxTurnGate() except +
        void open(int64_t, int64_t) except +
        void close()
        bool try_begin(int64_t)
        void finish(int64_t) except +
        int drained_fd()
        Overtime take_overtime() except +


cdef extern from "tikv/worker/engine.hpp" namespace "ycsbpy::engine" nogil:
    bool has_tls "ycsbpy::engine::TikvLoadGenerator::has_tls"()

    cdef cppclass CxxLoadGeneratorBase "ycsbpy::engine::LoadGeneratorBase":
        void connect(int64_t) except +
        void start(int64_t, int64_t, CxxTurnGate*) except +
        void wake()
        bool is_running()
        void stop(bool)
        void join()
        PhaseTotals totals() except +
        vector[ThreadCpuUsage] thread_cpu_times() except +
        vector[ErrorReportEntry] errors() except +
        cppmap[string, uint64_t] attempts() except +
        void merge_into(CxxLatencyRecorder&) except +
        void merge_rmw_latencies_into(CxxLatencyRecorder&) except +
        string thread_error()

    cdef cppclass CxxTikvLoadGenerator "ycsbpy::engine::TikvLoadGenerator"(CxxLoadGeneratorBase):
        CxxTikvLoadGenerator(const TikvPhasePlan&) except +
        CxxTikvLoadGenerator(const TikvPhasePlan&, const CxxOperationSource&) except +
        RegionScanSummary update_regions(string_view, uint32_t) except +
        void set_store_address(uint64_t, const string&) except +
        vector[uint64_t] stores_without_address() except +
        PdQueryBatch dequeue_pd_queries_to_send(int64_t) except +
        void notify_pd_queries_finished(string) except +
        void set_pd_leader(const string&, uint64_t) except +
        optional[LockResolveRequest] take_lock_resolver_request(int64_t) except +
        void resume_txn_after_lock_resolution(LockResolution) except +
        vector[LostStore] unresponsive_stores() except +
        cppmap[uint64_t, string] addresses_by_store_id() except +
        uint32_t connections_per_store()
        vector[StoreStatsRow] drain_request_stats_by_store() except +
        vector[TimeBreakdownRow] take_latency_breakdown() except +
        vector[SampledRequest] take_key_sample() except +
