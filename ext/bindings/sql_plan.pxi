# Records the statements of a scenario's operation as a plan (`ext/servers/sql/plan.hpp`). `engine.pyx` includes this.
# The uncommon cases are in ycsbpy/scenario/sql_plans.py.

from cpython.long cimport PyLong_AsLongLongAndOverflow
from cpython.object cimport PyObject, PyTypeObject
from cpython.ref cimport Py_INCREF
from libc.stdint cimport uint8_t

from awaitable cimport PYGEN_ERROR, PYGEN_RETURN, PySendResult, set_send_slot
from cxx_servers cimport PlanWriter, kChangedRows, kFoundRows

cdef size_t MAX_PLANNED_CALLS = 10_000  # ends a loop that runs until a statement finds no row


class NeedsPython(BaseException):
    pass


cdef class SqlPlanRecorder:
    cdef PlanWriter _plan
    cdef dict _known  # (index, number of values) by text
    cdef object _some_rows
    cdef bytes _results  # of the calls that the engine has already made
    cdef bint _is_awaited  # the last call
    cdef readonly size_t call_count
    cdef readonly size_t assumption_count
    cdef readonly size_t last_assumed_call
    cdef readonly uint8_t last_assumed_bit
    cdef readonly bint has_used_found_result
    cdef uint64_t _run  # tells a result of this run from one that the function has kept

    def __init__(self, dict known not None, some_rows):
        self._known, self._some_rows = known, some_rows
        self._results = b""
        self._is_awaited = True

    def start(self, uint64_t number, uint32_t kind, uint32_t rollback, bytes results not None):
        self._plan.clear()
        if not results:
            self._plan.add_header(number, kind, rollback)
        self._results, self._is_awaited = results, True
        self.call_count = self.assumption_count = 0
        self.has_used_found_result = False
        self._run += 1

    def sql(self, text, /, *values):
        if not self._is_awaited:
            raise NeedsPython("makes a call without awaiting the one before")
        if self.call_count == MAX_PLANNED_CALLS:
            raise NeedsPython(f"sends more than {MAX_PLANNED_CALLS:,} statements")
        if self.call_count == 0:
            self.on_first_call()
        known = self._known.get(text)
        cdef tuple statement = self.on_new_statement(text) if known is None else known
        if len(values) != <Py_ssize_t> statement[1]:
            raise NeedsPython("passes a wrong number of values")
        cdef _PlannedResult result = _PlannedResult.__new__(_PlannedResult)
        result.recorder, result.run, result.call = self, self._run, self.call_count
        result.position = self.write_statement(statement[0], values)
        self._is_awaited = False
        self.call_count += 1
        if self.call_count <= <size_t> len(self._results):  # the engine needs only the later steps
            self._plan.clear()
        return result

    def add_statement(self, uint32_t index, tuple values=()):
        self.write_statement(index, values)

    def add_event(self, str name not None, uint64_t amount):
        self._plan.add_event(as_utf8_view(name), amount)

    def add_failure(self, str name not None, str detail not None):
        self._plan.add_failure(as_utf8_view(name), as_string_view(detail.encode(errors="replace")))

    def steps(self):
        if not self._is_awaited:
            raise NeedsPython("does not await a call")
        return self._plan.bytes()

    cdef size_t write_statement(self, uint32_t index, tuple values) except? 0:
        cdef size_t position = self._plan.begin_statement(index)
        cdef int is_too_large = 0
        for value in values:
            if type(value) is int:
                self._plan.add_integer(PyLong_AsLongLongAndOverflow(value, &is_too_large))
                if is_too_large:
                    raise NeedsPython("sends an integer of more than 64 bits")
            elif type(value) is str:
                self._plan.add_text(as_utf8_view(value))
            elif value is None:
                self._plan.add_null()
            else:
                raise NeedsPython(f"sends a value of the type {type(value).__name__}")
        self._plan.end_statement(position)
        return position

    cdef bint ask(self, _PlannedResult result, uint8_t bit) except -1:
        """Return whether a call has found or changed rows. If the engine has not made it yet, assume so."""
        if result.run != self._run:
            raise NeedsPython("uses a result of another operation")
        if result.call < <size_t> len(self._results):
            if (<uint8_t> self._results[result.call]) & bit == 0:
                return False
            self.has_used_found_result = True
            return True
        if self._plan.assume(result.position, bit):
            self.assumption_count += 1
            self.last_assumed_call, self.last_assumed_bit = result.call, bit
        return True


@cython.final
@cython.no_gc
@cython.freelist(8)
cdef class _PlannedResult:
    """What `db.sql` returns while an operation is planned: an awaitable that is its own result."""

    cdef SqlPlanRecorder recorder
    cdef uint64_t run
    cdef size_t call
    cdef size_t position

    def __await__(self):
        return self

    def __bool__(self):
        return self.recorder.ask(self, kFoundRows)

    @property
    def changed(self):
        return self.recorder._some_rows if self.recorder.ask(self, kChangedRows) else 0

    def __len__(self):
        raise NeedsPython("counts the rows of a result")

    def __iter__(self):
        raise NeedsPython("uses the rows of a result")

    def __getitem__(self, _):
        raise NeedsPython("uses the rows of a result")

    def __eq__(self, _):
        raise NeedsPython("uses the rows of a result")

    def __repr__(self):
        raise NeedsPython("uses the rows of a result")


cdef PySendResult await_planned_result(result, _, PyObject** result_out) except PYGEN_ERROR:
    (<_PlannedResult> result).recorder._is_awaited = True
    Py_INCREF(result)
    result_out[0] = <PyObject*> result
    return PYGEN_RETURN


set_send_slot(<PyTypeObject*> _PlannedResult, await_planned_result)
