# cython: language_level=3
# cython: binding=True, auto_pickle=False
"""Python bindings of ``ext/engine``. Types and docstrings are in ``engine.pyi``."""

cimport cython
from cpython.bytes cimport PyBytes_AsStringAndSize
from cpython.pycapsule cimport PyCapsule_GetPointer, PyCapsule_IsValid
from cython.operator cimport dereference
from libc.stdint cimport int64_t, uint32_t, uint64_t
from libcpp cimport bool as cbool
from libcpp.memory cimport make_unique, shared_ptr, unique_ptr
from libcpp.optional cimport optional
from libcpp.string_view cimport string_view
from libcpp.vector cimport vector

from cxx_engine cimport (
    CallQueue,
    CxxEngine,
    CxxOperationSource,
    CxxRecorder,
    CxxSampleQueue,
    CxxStrictData,
    Domain,
    ErrorRow,
    Learnt,
    LockAnswer,
    LockQuestion,
    LockState,
    LockTicket,
    LostStore,
    Plan,
    ReplicaRead,
    SentKey,
    StoreRow,
    TimeRow,
    Totals,
    Wanted,
    has_tls,
    joined,
    kNoCount,
)
from cxx_pacing cimport CatchUp, Schedule as CxxSchedule


HAS_TLS = <bint> has_tls()


@cython.final
cdef class Engine:
    cdef unique_ptr[CxxEngine] _engine
    cdef object _samples
    cdef object _strict

    def __init__(
        self,
        source,
        *,
        uint32_t threads=1,
        uint32_t clients_per_store=1,
        uint64_t clients=0,
        uint32_t connections,
        uint32_t batch_limit,
        int domain=0,
        count=None,
        schedule=None,
        int catch_up=0,
        int64_t timeout_ns,
        cbool repeats_writes=False,
        bytes key_prefix not None=b"",
        bytes key_end not None=b"",
        bytes column_family not None=b"",
        uint64_t api_version=0,
        uint64_t keyspace_id=0,
        str replica_read not None="leader",
        uint64_t ttl=0,
        samples=None,
        strict=None,
        cbool samples_inner=False,
        uint64_t batch_size=1,
        recorded_as=(0, 1, 2, 3, 4, 5),
        unsigned char absent_as=0,
        shard=(0, 1),
        tls=(b"", b"", b""),
        transactions=None,
        uint32_t txn_timestamps=1,
    ):
        cdef Plan plan
        plan.threads = threads
        plan.clients_per_store = clients_per_store
        plan.clients = clients
        plan.connections = connections
        plan.batch_limit = batch_limit
        plan.domain = <Domain> <unsigned char> domain
        plan.count = kNoCount if count is None else count
        plan.shard, plan.shards = shard
        plan.paced = schedule is not None
        if schedule is not None:
            plan.schedule = dereference(
                <CxxSchedule*> PyCapsule_GetPointer(schedule._capsule(), "ycsbpy.Schedule")
            )
        plan.catch_up = <CatchUp> <unsigned char> catch_up
        plan.timeout_ns = timeout_ns
        plan.repeats_writes = repeats_writes
        plan.key_prefix = key_prefix
        plan.key_end = key_end
        plan.column_family = column_family
        plan.api_version = api_version
        plan.keyspace_id = keyspace_id
        plan.replica_read = <ReplicaRead> <unsigned char> ("leader", "follower", "mixed").index(replica_read)
        plan.ttl = ttl
        plan.transactions.are_on = transactions is not None
        if transactions is not None:
            plan.transactions.one_pc, plan.transactions.async_commit, plan.transactions.retries = transactions
            plan.transactions.timestamps = txn_timestamps
        plan.samples = NULL
        if samples is not None:
            self._samples = samples  # the threads use it, so it must outlive them
            plan.samples = <CxxSampleQueue*> PyCapsule_GetPointer(samples._capsule(), "ycsbpy.SampleQueue")
        plan.samples_inner = samples_inner
        plan.strict = NULL
        if strict is not None:
            self._strict = strict
            plan.strict = <CxxStrictData*> PyCapsule_GetPointer(strict._capsule(), "ycsbpy.StrictData")
        plan.batch_size = batch_size
        plan.tls.ca, plan.tls.cert, plan.tls.key = tls
        plan.absent_as = absent_as
        if len(recorded_as) != <Py_ssize_t> plan.recorded_as.size():
            raise ValueError(f"recorded_as: {plan.recorded_as.size()} kinds have a number each")
        for kind, number in enumerate(recorded_as):
            plan.recorded_as.data()[<size_t> kind] = number
        capsule = source._capsule()
        if PyCapsule_IsValid(capsule, "ycsbpy.CallQueue"):
            plan.calls = dereference(<shared_ptr[CallQueue]*> PyCapsule_GetPointer(capsule, "ycsbpy.CallQueue"))
            self._engine = make_unique[CxxEngine](plan)
            return
        cdef CxxOperationSource* drawn = <CxxOperationSource*> PyCapsule_GetPointer(capsule, "ycsbpy.OperationSource")
        self._engine = make_unique[CxxEngine](plan, dereference(drawn))

    cdef CxxEngine* checked(self) except NULL:
        if self._engine == NULL:
            raise ValueError("the engine was made without its parameters")
        return self._engine.get()

    def learn(self, bytes answer not None, uint32_t field):
        cdef CxxEngine* engine = self.checked()
        cdef char* text
        cdef Py_ssize_t size
        cdef Learnt learnt
        PyBytes_AsStringAndSize(answer, &text, &size)
        cdef string_view message = string_view(text, size)
        with nogil:
            learnt = engine.learn(message, field)
        return learnt.count, <bytes> learnt.end

    def set_address(self, uint64_t store_id, str address not None):
        self.checked().set_address(store_id, address.encode())

    def stores_without_address(self):
        return self.checked().stores_without_address()

    def connect(self, int64_t until_ns):
        cdef CxxEngine* engine = self.checked()
        with nogil:
            engine.connect(until_ns)

    def start(self, int64_t origin_ns, int64_t deadline_ns=-1):
        self.checked().start(origin_ns, deadline_ns)

    def stop(self, *, cbool at_once=False):
        self.checked().stop(at_once)

    def questions(self, int64_t wait_ns):
        cdef CxxEngine* engine = self.checked()
        cdef Wanted wanted
        with nogil:
            wanted = engine.questions(wait_ns)
        ranges = [(<bytes> one.start, <bytes> one.end) for one in joined(wanted.ranges)]
        return ranges, wanted.stores, wanted.pd_leader

    def answered(self, str problem not None=""):
        self.checked().answered(problem.encode())

    def set_pd_leader(self, str address not None, uint64_t cluster_id):
        self.checked().set_pd_leader(address.encode(), cluster_id)

    def lock_question(self, int64_t wait_ns):
        cdef CxxEngine* engine = self.checked()
        cdef optional[LockQuestion] taken
        with nogil:
            taken = engine.lock_question(wait_ns)
        if not taken.has_value():
            return None
        cdef LockQuestion question = taken.value()
        cdef LockTicket ticket = question.ticket
        return (
            (ticket.thread, ticket.client, ticket.turn, ticket.lock_ts),
            question.start_ts,
            <bytes> question.lock,
            question.is_write,
            <bytes> question.primary,
            <list> question.keys,
            question.deadline_ns,
        )

    def lock_answered(self, ticket, state, *, int64_t pause_ns=0, uint64_t commit_ts=0, str problem not None=""):
        cdef LockAnswer answer
        answer.ticket.thread, answer.ticket.client, answer.ticket.turn, answer.ticket.lock_ts = ticket
        answer.state = LockState.not_found_out if state is None else <LockState> <unsigned char> state
        answer.pause_ns = pause_ns
        answer.commit_ts = commit_ts
        answer.problem = problem.encode()
        self.checked().lock_answered(answer)

    def join(self):
        cdef CxxEngine* engine = self.checked()
        with nogil:
            engine.join()

    @property
    def running(self):
        return self.checked().is_running()

    @property
    def broken(self):
        return self.checked().broken().decode(errors="replace")

    def totals(self):
        cdef CxxEngine* engine = self.checked()
        cdef Totals totals
        with nogil:
            totals = engine.totals()
        return {
            "begun": totals.begun,
            "dropped": totals.dropped,
            "requests": totals.requests,
            "recorded": totals.recorded,
            "errors": totals.errors,
            "violations": totals.violations,
            "violation": totals.violation.decode(errors="replace"),
            "ended_ns": totals.ended_ns,
            "worst_lag_ns": totals.worst_lag_ns,
        }

    def loads(self):
        return [(load.lived_ns, load.cpu_ns, load.waited_ns) for load in self.checked().loads()]

    def errors(self):
        cdef CxxEngine* engine = self.checked()
        cdef vector[ErrorRow] rows
        with nogil:
            rows = engine.errors()
        return [
            (row.kind, row.outcome, row.name.decode(errors="replace"), row.count, row.example.decode(errors="replace"))
            for row in rows
        ]

    def attempts(self):
        counts = {}
        for one in self.checked().attempts():
            counts[one.first.decode()] = one.second
        return counts

    def lost_stores(self):
        cdef CxxEngine* engine = self.checked()
        cdef vector[LostStore] stores
        with nogil:
            stores = engine.lost_stores()
        return [
            (store.id, store.address.decode(errors="replace"), store.since_ns, store.operations) for store in stores
        ]

    def addresses(self):
        return {one.first: one.second.decode(errors="replace") for one in self.checked().addresses()}

    def take_store_counts(self):
        cdef CxxEngine* engine = self.checked()
        cdef vector[StoreRow] rows
        with nogil:
            rows = engine.take_store_counts()
        return [(row.id, <bytes> row.service, row.failed) for row in rows]

    def take_times(self):
        cdef CxxEngine* engine = self.checked()
        cdef vector[TimeRow] rows
        with nogil:
            rows = engine.take_times()
        return [(row.kind, row.name.decode(), row.sum) for row in rows]

    def take_keys(self):
        cdef CxxEngine* engine = self.checked()
        cdef vector[SentKey] keys
        with nogil:
            keys = engine.take_keys()
        return [(<bytes> one.key, one.region_id, one.store_id) for one in keys]

    def merge_into(self, recorder):
        cdef CxxRecorder* into = <CxxRecorder*> PyCapsule_GetPointer(recorder._capsule(), "ycsbpy.Recorder")
        cdef CxxEngine* engine = self.checked()
        with nogil:  # an engine thread may wait for the writer of samples, which needs the GIL
            engine.merge_into(dereference(into))

    def merge_inner_into(self, recorder):
        cdef CxxRecorder* into = <CxxRecorder*> PyCapsule_GetPointer(recorder._capsule(), "ycsbpy.Recorder")
        cdef CxxEngine* engine = self.checked()
        with nogil:
            engine.merge_inner_into(dereference(into))
