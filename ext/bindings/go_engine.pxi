# The engine for go-ycsb's bindings (`ext/go`). `engine.pyx` includes this.

cdef extern from "go/go_engine.hpp" namespace "ycsbpy::go" nogil:
    cdef cppclass GoPhasePlan(PhasePlan):
        int wakeup_fd
        cbool are_empty_reads_misses

    cdef cppclass CxxGoLoadGenerator "ycsbpy::go::GoLoadGenerator"(CxxLoadGeneratorBase):
        CxxGoLoadGenerator(const GoPhasePlan&, const CxxOperationSource&, QueryCallback) except +
        uint64_t empty_read_count() except +


@cython.final
@cython.no_gc_clear
cdef class GoLoadGenerator(LoadGeneratorBase):
    def __init__(
        self, source, plan, classify_error, *, int64_t timeout_ns, int wakeup_fd, cbool are_empty_reads_misses
    ):
        cdef GoPhasePlan native
        self.copy_plan(&native, plan, source, timeout_ns)
        native.wakeup_fd = wakeup_fd
        native.are_empty_reads_misses = are_empty_reads_misses
        self._keep_alive.append(classify_error)
        cdef QueryCallback callback = make_query_callback(call_python_handler, <void*> classify_error)
        cdef CxxOperationSource* drawn = <CxxOperationSource*> PyCapsule_GetPointer(
            source._cpp_pointer_capsule(), "ycsbpy.OperationSource"
        )
        self._engine.reset(new CxxGoLoadGenerator(native, dereference(drawn), callback))

    def empty_read_count(self):
        cdef CxxGoLoadGenerator* engine = <CxxGoLoadGenerator*> self.require_engine()
        cdef uint64_t count
        with nogil:
            count = engine.empty_read_count()
        return count

    def thread_cpu_times(self):
        return []  # the engine's threads only keep timers, and Go's also run an embedded database
