# The gate of an interleaved sweep's turns, for the engine and for Python's clients. `engine.pyx` includes this.


@cython.final
cdef class TurnGate:
    cdef unique_ptr[CxxTurnGate] _gate

    def __cinit__(self):
        self._gate.reset(new CxxTurnGate())

    def open(self, int64_t now_ns, int64_t length_ns):
        self._gate.get().open(now_ns, length_ns)

    def close(self):
        self._gate.get().close()

    def try_begin(self, int64_t now_ns):
        return self._gate.get().try_begin(now_ns)

    def finish(self, int64_t now_ns):
        self._gate.get().finish(now_ns)

    def drained_fd(self):
        return self._gate.get().drained_fd()

    def take_overtime(self):
        cdef Overtime overtime = self._gate.get().take_overtime()
        return overtime.sum_ns, overtime.max_ns
