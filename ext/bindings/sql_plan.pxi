# Records the statements of a scenario's operation as a plan (`ext/servers/sql/plan.hpp`). `engine.pyx` includes this.
# The uncommon cases are in ycsbpy/scenario/sql_plans.py.

from cpython.long cimport PyLong_AsLongLongAndOverflow
from cpython.object cimport PyObject, PyTypeObject
from cpython.ref cimport Py_INCREF
from libc.stdint cimport uint8_t
from libcpp.unordered_set cimport unordered_set

from awaitable cimport PYGEN_ERROR, PYGEN_RETURN, PySendResult, set_send_slot
from cxx_servers cimport PlanWriter, kChangedRows, kFoundRows

import threading as _threading


cdef extern from "Python.h":
    ctypedef struct PyFrameObject
    ctypedef struct PyCodeObject:
        int co_flags

    enum:
        CO_COROUTINE
        CO_GENERATOR
        CO_ASYNC_GENERATOR

    PyFrameObject* PyEval_GetFrame()
    PyFrameObject* PyFrame_GetBack(PyFrameObject*)
    PyCodeObject* PyFrame_GetCode(PyFrameObject*)
    void Py_XDECREF(PyObject*)


cdef size_t MAX_PLANNED_CALLS = 10_000  # ends a loop that runs until a statement finds no row
cdef object refusal = _threading.local()  # `reason` ends this thread's plan, even if the function catches the exception


class NeedsPython(BaseException):
    def __init__(self, reason):
        super().__init__(reason)
        refusal.reason = refusal.__dict__.get("reason") or reason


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
    cdef unordered_set[size_t] _accepted_addresses  # of `_accepted_code`, because hashing a code object is slow
    cdef list _accepted_code

    def __init__(self, dict known not None, some_rows):
        self._known, self._some_rows = known, some_rows
        self._results = b""
        self._accepted_code = []
        self._is_awaited = True

    def start(self, uint64_t number, uint32_t kind, uint32_t rollback, bytes results not None):
        self._plan.clear()
        if not results:
            self._plan.add_header(number, kind, rollback)
        self._results, self._is_awaited = results, True
        self.call_count = self.assumption_count = 0
        self.has_used_found_result = False
        self._run += 1
        refusal.reason = None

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
        if not self._is_awaited:
            raise NeedsPython("counts an event before it awaits a call")
        self._plan.add_event(as_utf8_view(name), amount)

    def add_failure(self, str name not None, str detail not None):
        self._plan.add_failure(as_utf8_view(name), as_string_view(detail.encode(errors="replace")))

    def steps(self):
        if (reason := refusal.reason) is not None:
            raise NeedsPython(reason)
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

    cdef int check_awaiting_functions(self) except -1:
        """Show the subclass each function that an error of the awaited statement would pass through."""
        cdef PyFrameObject* frame = PyEval_GetFrame()
        cdef PyCodeObject* code
        while frame != NULL:
            code = PyFrame_GetCode(frame)
            Py_XDECREF(<PyObject*> code)  # the frame keeps it
            if code.co_flags & (CO_COROUTINE | CO_GENERATOR | CO_ASYNC_GENERATOR) == 0:
                break
            if not self._accepted_addresses.count(<size_t> code):
                if reason := self.why_function_needs_python(<object> code):
                    refusal.reason = reason  # an exception could make the function's handler try again forever
                    break
                self._accepted_code.append(<object> code)
                self._accepted_addresses.insert(<size_t> code)
            frame = PyFrame_GetBack(frame)
            Py_XDECREF(<PyObject*> frame)  # it is still running
        return 0

    cdef bint ask(self, _PlannedResult result, uint8_t bit) except -1:
        """Return whether a call has found or changed rows. If the engine has not made it yet, assume so."""
        if result.run != self._run:
            raise NeedsPython("uses a result of another operation")
        if not result.is_awaited:
            raise NeedsPython("does not await a call")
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
@cython.collection_type("sequence")  # otherwise, `match` would skip a pattern for a list without asking
cdef class _PlannedResult:
    """What `db.sql` returns while an operation is planned: an awaitable that is its own result.

    It allows a truth test and the attribute `changed`. Everything else that a list allows ends the plan.
    """

    cdef SqlPlanRecorder recorder
    cdef uint64_t run
    cdef size_t call
    cdef size_t position
    cdef bint is_awaited

    cdef refuse(self):
        if not self.is_awaited:
            raise NeedsPython("does not await a call directly")
        raise NeedsPython("uses a result for more than a truth test")

    def __await__(self):
        return self

    def __bool__(self):
        return self.recorder.ask(self, kFoundRows)

    def __getattribute__(self, name):  # `isinstance` comes here too, for `__class__`
        if name != "changed":
            self.refuse()
        return self.recorder._some_rows if self.recorder.ask(self, kChangedRows) else 0

    def __setattr__(self, _name, _value):
        self.refuse()

    def __len__(self):
        self.refuse()

    def __iter__(self):
        self.refuse()

    def __getitem__(self, _index):
        self.refuse()

    def __setitem__(self, _index, _value):
        self.refuse()

    def __delitem__(self, _index):
        self.refuse()

    def __richcmp__(self, _other, int _operator):
        self.refuse()

    def __add__(self, _other):
        self.refuse()

    def __radd__(self, _other):
        self.refuse()

    def __mul__(self, _other):
        self.refuse()

    def __rmul__(self, _other):
        self.refuse()

    def __repr__(self):
        self.refuse()


cdef PySendResult await_planned_result(awaited, _, PyObject** result_out) except PYGEN_ERROR:
    cdef _PlannedResult result = <_PlannedResult> awaited
    result_out[0] = NULL
    if result.is_awaited:
        result.refuse()
    result.recorder.check_awaiting_functions()
    result.is_awaited = result.recorder._is_awaited = True
    Py_INCREF(result)
    result_out[0] = <PyObject*> result
    return PYGEN_RETURN


set_send_slot(<PyTypeObject*> _PlannedResult, await_planned_result)
