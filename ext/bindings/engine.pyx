# cython: language_level=3
# cython: binding=False, auto_pickle=False
"""Python bindings of ``ext/tikv/worker``, ``ext/servers/worker`` and ``ext/go``, documented in ``engine.pyi``."""

cimport cython
from cpython.bytes cimport PyBytes_AS_STRING, PyBytes_AsStringAndSize, PyBytes_GET_SIZE
from cpython.pycapsule cimport PyCapsule_GetPointer, PyCapsule_IsValid, PyCapsule_New
from cython.operator cimport dereference
from libc.stdint cimport int64_t, uint32_t, uint64_t
from libc.string cimport memchr
from libcpp cimport bool as cbool
from libcpp.map cimport map as cppmap
from libcpp.memory cimport make_unique, shared_ptr, unique_ptr
from libcpp.optional cimport optional
from libcpp.string cimport string
from libcpp.string_view cimport string_view
from libcpp.vector cimport vector

from cxx_engine cimport (
    KeyValueCallQueue,
    CxxTikvLoadGenerator,
    CxxOperationSource,
    CxxLoadGeneratorBase,
    CxxLatencyRecorder,
    CxxLatencySampleQueue,
    CxxIntegrityChecker,
    CxxTurnGate,
    Overtime,
    PhaseKind,
    ErrorReportEntry,
    RegionScanSummary,
    LockResolution,
    LockResolveRequest,
    LockState,
    LockWaiterId,
    LostStore,
    PhasePlan,
    TikvPhasePlan,
    ReplicaRead,
    SampledRequest,
    StoreStatsRow,
    ThreadCpuUsage,
    TimeBreakdownRow,
    TlsFiles,
    PhaseTotals,
    PdQueryBatch,
    has_tls,
    merge_ranges,
    kNoCount,
)
from cxx_pacing cimport CatchUp, Schedule as CxxSchedule
from cxx_queue cimport CxxOperationQueue, OperationBlock, QueuedOperationInfo, OpKind, QueueSettings, now_ns
from cxx_servers cimport (
    QueryCallback, ByteStream, CxxNonTikvLoadGenerator, CxxNonBlockingSocket, DatabaseBenchmarkSettings, TlsCheck,
    TlsContext, TlsOptions, make_tls,
)


HAS_TLS = <bint> has_tls()

include "operation_queue.pxi"
include "sql_plan.pxi"
include "turn_gate.pxi"
include "phase_engine.pxi"
include "server_engine.pxi"
include "go_engine.pxi"


@cython.final
@cython.no_gc_clear
cdef class TikvLoadGenerator(LoadGeneratorBase):
    def __init__(
        self,
        source,
        plan,
        *,
        int64_t timeout_ns,
        uint32_t connections,
        uint32_t batch_limit,
        bytes key_prefix not None=b"",
        bytes key_end not None=b"",
        bytes column_family not None=b"",
        uint64_t api_version=0,
        uint64_t keyspace_id=0,
        str replica_read not None="leader",
        uint64_t ttl=0,
        tls=(b"", b"", b""),
        transactions=None,
        uint32_t txn_timestamps=1,
    ):
        cdef TikvPhasePlan native
        self.copy_plan(&native, plan, source, timeout_ns)
        native.connections = connections
        native.batch_limit = batch_limit
        native.retries_inserts = plan.retries_inserts
        native.key_prefix = key_prefix
        native.key_end = key_end
        native.column_family = column_family
        native.api_version = api_version
        native.keyspace_id = keyspace_id
        native.replica_read = <ReplicaRead> <unsigned char> ("leader", "follower", "mixed").index(replica_read)
        native.ttl = ttl
        native.transactions.enabled = transactions is not None
        if transactions is not None:
            native.transactions.one_pc, native.transactions.async_commit, native.transactions.retries = transactions
            native.transactions.timestamps = txn_timestamps
        if plan.strict is not None:
            self._keep_alive.append(plan.strict)
            native.strict = <CxxIntegrityChecker*> PyCapsule_GetPointer(
                plan.strict._cpp_pointer_capsule(), "ycsbpy.StrictData"
            )
        native.tls.ca, native.tls.cert, native.tls.key = tls
        capsule = source._cpp_pointer_capsule()
        if PyCapsule_IsValid(capsule, "ycsbpy.CallQueue"):
            native.calls = dereference(
                <shared_ptr[KeyValueCallQueue]*> PyCapsule_GetPointer(capsule, "ycsbpy.CallQueue")
            )
            self._engine.reset(new CxxTikvLoadGenerator(native))
            return
        cdef CxxOperationSource* drawn = <CxxOperationSource*> PyCapsule_GetPointer(capsule, "ycsbpy.OperationSource")
        self._engine.reset(new CxxTikvLoadGenerator(native, dereference(drawn)))

    cdef CxxTikvLoadGenerator* require_native(self) except NULL:
        return <CxxTikvLoadGenerator*> self.require_engine()

    def update_regions(self, bytes response not None, uint32_t protobuf_field):
        cdef CxxTikvLoadGenerator* engine = self.require_native()
        cdef char* text
        cdef Py_ssize_t size
        cdef RegionScanSummary summary
        PyBytes_AsStringAndSize(response, &text, &size)
        cdef string_view message = string_view(text, size)
        with nogil:
            summary = engine.update_regions(message, protobuf_field)
        return summary.count, <bytes> summary.end

    def set_store_address(self, uint64_t store_id, str address not None):
        self.require_native().set_store_address(store_id, address.encode())

    def stores_without_address(self):
        return self.require_native().stores_without_address()

    def dequeue_pd_queries_to_send(self, int64_t wait_ns):
        cdef CxxTikvLoadGenerator* engine = self.require_native()
        cdef PdQueryBatch wanted
        with nogil:
            wanted = engine.dequeue_pd_queries_to_send(wait_ns)
        ranges = [(<bytes> one.start, <bytes> one.end) for one in merge_ranges(wanted.ranges)]
        return ranges, wanted.stores, wanted.pd_leader

    def notify_pd_queries_finished(self, str problem not None=""):
        self.require_native().notify_pd_queries_finished(problem.encode())

    def set_pd_leader(self, str address not None, uint64_t cluster_id):
        self.require_native().set_pd_leader(address.encode(), cluster_id)

    def take_lock_resolver_request(self, int64_t wait_ns):
        cdef CxxTikvLoadGenerator* engine = self.require_native()
        cdef optional[LockResolveRequest] taken
        with nogil:
            taken = engine.take_lock_resolver_request(wait_ns)
        if not taken.has_value():
            return None
        cdef LockResolveRequest query = taken.value()
        cdef LockWaiterId lock_ticket = query.lock_ticket
        return (
            (lock_ticket.thread, lock_ticket.client, lock_ticket.turn, lock_ticket.lock_ts),
            query.start_ts,
            <bytes> query.lock,
            query.is_write,
            <bytes> query.primary,
            <list> query.keys,
            query.deadline_ns,
        )

    def resume_txn_after_lock_resolution(
        self, lock_ticket, state, *, int64_t pause_ns=0, uint64_t commit_ts=0, str problem not None=""
    ):
        cdef LockResolution response
        (
            response.lock_ticket.thread, response.lock_ticket.client, response.lock_ticket.turn,
            response.lock_ticket.lock_ts,
        ) = lock_ticket
        response.state = LockState.unresolved if state is None else <LockState> <unsigned char> state
        response.pause_ns = pause_ns
        response.commit_ts = commit_ts
        response.problem = problem.encode()
        self.require_native().resume_txn_after_lock_resolution(response)

    def unresponsive_stores(self):
        cdef CxxTikvLoadGenerator* engine = self.require_native()
        cdef vector[LostStore] stores
        with nogil:
            stores = engine.unresponsive_stores()
        return [
            (store.id, store.address.decode(errors="replace"), store.since_ns, store.operations) for store in stores
        ]

    def addresses_by_store_id(self):
        return {one.first: one.second.decode(errors="replace") for one in self.require_native().addresses_by_store_id()}

    def connections_per_store(self):
        return self.require_native().connections_per_store()

    def drain_request_stats_by_store(self):
        cdef CxxTikvLoadGenerator* engine = self.require_native()
        cdef vector[StoreStatsRow] rows
        with nogil:
            rows = engine.drain_request_stats_by_store()
        return [(row.id, <bytes> row.service, row.failed) for row in rows]

    def take_latency_breakdown(self):
        cdef CxxTikvLoadGenerator* engine = self.require_native()
        cdef vector[TimeBreakdownRow] rows
        with nogil:
            rows = engine.take_latency_breakdown()
        return [(row.kind, row.name.decode(), row.sum) for row in rows]

    def take_key_sample(self):
        cdef CxxTikvLoadGenerator* engine = self.require_native()
        cdef vector[SampledRequest] keys
        with nogil:
            keys = engine.take_key_sample()
        return [(<bytes> one.key, one.region_id, one.store_id) for one in keys]
