# The base class of the engines for all databases. `engine.pyx` includes this.

cdef extern from "common/phase/phase_plan.hpp":
    # The plain values of a `PhasePlan`. Cython converts a dict to a struct, so each comes from the field of
    # `EnginePlan` that has its name.
    cdef struct PlainValues "ycsbpy::engine::PhasePlan":
        PhaseKind phase
        uint64_t max_operations
        uint32_t threads
        uint64_t clients
        uint64_t max_clients
        uint64_t shard
        uint64_t shards
        uint64_t batch_size
        uint64_t reads_per_batch
        CatchUp catch_up
        vector[int64_t] backoff_delays_ns
        vector[string] transient
        vector[string] transient_from_start
        unsigned char absent_as
        cbool samples_inner


@cython.no_gc_clear
cdef class LoadGeneratorBase:
    cdef unique_ptr[CxxLoadGeneratorBase] _engine
    cdef list _keep_alive  # objects that must outlive the threads that use them

    def __cinit__(self):
        self._keep_alive = []

    def __dealloc__(self):
        with nogil:  # a thread may wait for the GIL
            self._engine.reset()

    cdef copy_plan(self, PhasePlan* native, plan, source, int64_t timeout_ns):
        values = plan._asdict()
        if plan.max_operations is None:
            values["max_operations"] = kNoCount
        (<PlainValues*> native)[0] = values
        native.timeout_ns = timeout_ns
        native.paced = plan.schedule is not None
        if plan.schedule is not None:
            native.schedule = dereference(
                <CxxSchedule*> PyCapsule_GetPointer(plan.schedule._cpp_pointer_capsule(), "ycsbpy.Schedule")
            )
        if type(source) is OperationQueue:
            self._keep_alive.append(source)
            native.queue = (<OperationQueue> source)._queue.get()
        if plan.samples is not None:
            self._keep_alive.append(plan.samples)
            native.samples = <CxxLatencySampleQueue*> PyCapsule_GetPointer(
                plan.samples._cpp_pointer_capsule(), "ycsbpy.SampleQueue"
            )
        if len(plan.recorded_as) != <Py_ssize_t> native.recorded_as.size():
            raise ValueError(f"recorded_as: {native.recorded_as.size()} kinds have a number each")
        for kind, number in enumerate(plan.recorded_as):
            native.recorded_as.data()[<size_t> kind] = number

    cdef CxxLoadGeneratorBase* require_engine(self) except NULL:
        if self._engine == NULL:
            raise ValueError("the engine was made without its parameters")
        return self._engine.get()

    def connect(self, int64_t until_ns):
        cdef CxxLoadGeneratorBase* engine = self.require_engine()
        with nogil:
            engine.connect(until_ns)

    def start(self, int64_t origin_ns, int64_t deadline_ns=-1, TurnGate turns=None):
        cdef CxxTurnGate* gate = NULL
        if turns is not None:
            self._keep_alive.append(turns)
            gate = turns._gate.get()
        self.require_engine().start(origin_ns, deadline_ns, gate)

    def wake(self):
        self.require_engine().wake()

    def stop(self, *, cbool at_once=False):
        self.require_engine().stop(at_once)

    def join(self):
        cdef CxxLoadGeneratorBase* engine = self.require_engine()
        with nogil:
            engine.join()

    @property
    def is_running(self):
        return self.require_engine().is_running()

    @property
    def thread_error(self):
        return self.require_engine().thread_error().decode(errors="replace")

    def operation_and_error_counts(self):
        cdef CxxLoadGeneratorBase* engine = self.require_engine()
        cdef PhaseTotals totals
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
            "missing_records": totals.missing_records,
            "scanned_rows": totals.scanned_rows,
            "read_bytes": totals.read_bytes,
            "ended_ns": totals.ended_ns,
            "worst_lag_ns": totals.worst_lag_ns,
            "clients": totals.clients,
            "has_lacked_clients": totals.has_lacked_clients,
        }

    def thread_cpu_times(self):
        cdef CxxLoadGeneratorBase* engine = self.require_engine()
        cdef vector[ThreadCpuUsage] thread_cpu_times
        with nogil:
            thread_cpu_times = engine.thread_cpu_times()
        return [(load.lifetime_ns, load.cpu_ns, load.waited_ns) for load in thread_cpu_times]

    def errors(self):
        cdef CxxLoadGeneratorBase* engine = self.require_engine()
        cdef vector[ErrorReportEntry] rows
        with nogil:
            rows = engine.errors()
        return [
            (row.kind, row.outcome, row.name.decode(errors="replace"), row.count, row.example.decode(errors="replace"))
            for row in rows
        ]

    def failed_attempts_by_error(self):
        cdef CxxLoadGeneratorBase* engine = self.require_engine()
        cdef cppmap[string, uint64_t] counts
        with nogil:
            counts = engine.attempts()
        return {one.first.decode(): one.second for one in counts}

    def merge_latencies_into(self, recorder):
        cdef CxxLatencyRecorder* into = <CxxLatencyRecorder*> PyCapsule_GetPointer(
            recorder._cpp_pointer_capsule(), "ycsbpy.Recorder"
        )
        cdef CxxLoadGeneratorBase* engine = self.require_engine()
        with nogil:  # an engine thread may wait for the writer of samples, which needs the GIL
            engine.merge_into(dereference(into))

    def merge_rmw_latencies_into(self, recorder):
        cdef CxxLatencyRecorder* into = <CxxLatencyRecorder*> PyCapsule_GetPointer(
            recorder._cpp_pointer_capsule(), "ycsbpy.Recorder"
        )
        cdef CxxLoadGeneratorBase* engine = self.require_engine()
        with nogil:
            engine.merge_rmw_latencies_into(dereference(into))

    # Only TiKV has stores.

    def unresponsive_stores(self):
        return []

    def addresses_by_store_id(self):
        return {}

    def connections_per_store(self):
        return 0

    def drain_request_stats_by_store(self):
        return []

    def take_latency_breakdown(self):
        return []

    def take_key_sample(self):
        return []
