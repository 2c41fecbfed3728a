# A connection to an SQL server, with one statement at a time. Part of channels.pyx. What is rare is in
# ycsbpy/drivers/servers/sql/sessions.py.

from cpython.long cimport PyLong_AsLongLongAndOverflow
from cpython.ref cimport Py_INCREF
from cpython.tuple cimport PyTuple_New, PyTuple_SET_ITEM
from cpython.unicode cimport PyUnicode_AsUTF8AndSize, PyUnicode_DecodeUTF8
from libcpp.memory cimport unique_ptr
from libcpp.vector cimport vector

from cxx_channels cimport Cell, MysqlStatements, Parameter, PostgresStatements, Reply, StatementCodec, Type

from collections import deque as _deque
from decimal import Decimal as _Decimal


cdef extern from "Python.h":
    void PyObject_GC_UnTrack(void*)


cdef enum:  # `Effect` in ycsbpy/drivers/servers/sql/own_statements.py
    READS
    WRITES
    STEERS
    COMMITS
    UNKNOWN_EFFECT


cdef class Rows(list):
    cdef public uint64_t changed
    cdef readonly size_t _bytes_read
    cdef public size_t _bytes_written
    cdef readonly bint _is_query


@cython.final
cdef class Guard:
    cdef public object failure
    cdef readonly object statement


@cython.final
cdef class SqlStatement:
    cdef bytes text
    cdef int effect
    cdef Statement counts
    cdef uint64_t id
    cdef Py_ssize_t marks
    cdef vector[Py_ssize_t] order
    cdef bint returns_changed
    cdef object plain_value
    cdef object loop  # asyncio makes a system call to find it

    def __cinit__(
        self, *, bytes text not None, uint64_t id, int effect, order, bint returns_changed, plain_value,
        Statement counts not None,
    ):
        self.loop = _asyncio.get_running_loop()
        self.counts = counts
        self.text = text
        self.id = id
        self.effect = effect
        self.order = order
        self.marks = max(order, default=-1) + 1
        self.returns_changed = returns_changed
        self.plain_value = plain_value

    cdef Request request(self, tuple values, int64_t limit_ns, Guard guard):
        """A call that is not sent yet. Raises TypeError for wrong values."""
        if len(values) != self.marks:
            raise TypeError(f"the statement has {self.marks} marks such as $1, but the values are {len(values)}")
        cdef Request request = Request.__new__(Request)
        cdef size_t place
        request._loop = self.loop
        request.statement = self
        request.limit_ns = limit_ns
        request.guard = guard
        request.values = values
        request.size = len(self.text)
        request.parameters.resize(self.order.size())
        for place in range(self.order.size()):
            request.set_parameter(&request.parameters[place], values[self.order[place]])
        return request


@cython.final
cdef class Request(_Future):
    cdef SqlStatement statement
    cdef vector[Parameter] parameters
    cdef tuple values  # the parameters point into these objects, so the request keeps them alive
    cdef list converted  # the same for values that were converted first, such as dates
    cdef size_t size  # of the text and the data
    cdef int64_t limit_ns
    cdef Guard guard

    def fail(self, error):
        if self.guard is not None and self.guard.failure is None:
            self.guard.failure = error
        self.end(error)

    cdef int set_parameter(self, Parameter* parameter, value) except -1:
        cdef Py_ssize_t size = 0
        cdef const char* data
        cdef int is_too_large = 0
        kind = type(value)
        if kind is int:
            parameter.type = Type.integer
            parameter.integer = PyLong_AsLongLongAndOverflow(value, &is_too_large)
            if is_too_large:
                self.set_parameter(parameter, _Decimal(value))
        elif kind is str:
            data = PyUnicode_AsUTF8AndSize(value, &size)
            self.set_data(parameter, Type.text, string_view(data, size))
        elif kind is bytes:
            self.set_data(parameter, Type.bytes, view(value))
        elif kind is float:
            parameter.type = Type.real
            parameter.real = value
        elif kind is bool:
            parameter.type = Type.boolean
            parameter.integer = value
        elif kind is _Decimal:
            self.set_data(parameter, Type.decimal, view(self.keep(format(value, "f").encode())))
        elif value is not None:
            self.set_parameter(parameter, self.keep(self.statement.plain_value(value)))
        return 0

    cdef object keep(self, value):
        if self.converted is None:
            self.converted = []
        self.converted.append(value)
        return value

    cdef int set_data(self, Parameter* parameter, Type kind, string_view data) except -1:
        self.size += data.size()
        parameter.type = kind
        parameter.data = data
        return 0


resume_with(<PyTypeObject*> Request, send_to_future)


cdef object value_of(Reply* reply, Cell* cell):
    if cell.type == Type.integer:
        return cell.integer
    if cell.type == Type.null:
        return None
    if cell.type == Type.boolean:
        return cell.integer != 0
    if cell.type == Type.real:
        return cell.real
    cdef string_view data = reply.data_of(cell[0])
    if cell.type == Type.bytes:
        return PyBytes_FromStringAndSize(data.data(), data.size())
    text = PyUnicode_DecodeUTF8(data.data(), data.size(), "replace")
    if cell.type == Type.text:
        return text
    if cell.type == Type.real_text:
        return float(text)
    return int(_Decimal(text)) if text.lstrip("-").isdigit() else _Decimal(text)


cdef Rows rows_of(Reply* reply):
    cdef Rows rows = Rows.__new__(Rows)
    cdef size_t number, column
    cdef tuple row
    for number in range(reply.rows):
        row = PyTuple_New(reply.columns)
        for column in range(reply.columns):
            value = value_of(reply, &reply.cells[number * reply.columns + column])
            Py_INCREF(value)
            PyTuple_SET_ITEM(row, column, value)
        PyObject_GC_UnTrack(<void*> row)  # its values refer to nothing, so the collector need not visit it
        (<list> rows).append(row)
    rows.changed = reply.changed
    rows._bytes_read = reply.value_bytes()
    return rows


@cython.final
cdef class SqlChannel(Channel):
    cdef public bint has_committed
    cdef unique_ptr[StatementCodec] codec
    cdef object errors
    cdef Request current
    cdef object queued
    cdef int64_t sent_ns
    cdef bint is_reversible  # whether the current statement cannot commit anything
    cdef str problem  # why it is closed

    def __init__(self, wire, int fd, str server, *, str codec, login, size_t most_prepared, size_t most_bytes, errors):
        if codec == "postgres":
            self.codec.reset(new PostgresStatements(login[0].encode(), most_prepared))
        else:
            self.codec.reset(new MysqlStatements(most_prepared))
        self.codec.get().reply.most_bytes = most_bytes
        self.errors = errors
        self.queued = _deque()
        self.open(wire, fd, server, most_bytes)

    @property
    def is_busy(self):
        return self.current is not None

    @property
    def is_in_transaction(self):
        return self.codec.get().reply.is_in_transaction

    @property
    def is_reusable(self):
        return self.can_be_reused()

    cdef bint can_be_reused(self) noexcept:
        return self.is_open and self.current is None and not self.codec.get().reply.is_in_transaction

    cpdef submit(self, Request request):
        if self.current is None:
            self.begin(request)
        else:
            self.queued.append(request)

    def leave(self):
        if self.is_open and self.current is None:
            self.codec.get().leave()
            self.send_output()
        self.close()

    cdef begin(self, Request request):
        """Send a request, or end it."""
        cdef StatementCodec* codec = self.codec.get()
        cdef SqlStatement statement = request.statement
        if request.guard is not None and request.guard.failure is not None:
            return request.end(request.guard.failure)
        if not self.is_open:
            return request.fail(self.errors.lost("connection_lost", self.problem, True))
        if request.is_done:  # it was cancelled
            return request.fail(request.error)
        if request.guard is not None and not codec.reply.is_in_transaction and statement.effect != STEERS:
            return request.fail(self.errors.outside_of_transaction())
        self.is_reversible = statement.effect == STEERS or (codec.reply.is_in_transaction and statement.effect < STEERS)
        self.current = request
        self.sent_ns = now_ns()
        codec.parameters.swap(request.parameters)
        codec.send(statement.id, view(statement.text))
        self.expect_answer(self.sent_ns, request.limit_ns)
        if codec.reply.is_complete:  # the codec has refused it
            self.loop.call_soon(self._finish)
        else:
            self.send_output()

    def _finish(self):
        self.finish_calls()

    cdef Output* output(self) except NULL:
        return &self.codec.get().out

    cdef Py_ssize_t use(self, string_view arrived) except -1:
        return self.codec.get().receive(arrived)

    cdef finish_calls(self):
        cdef Request request = self.current
        cdef Reply* reply = &self.codec.get().reply
        if request is None or not reply.is_complete:
            return
        rows, error = None, self.error_in(reply)
        if not self.is_open:
            return
        if error is None:
            try:
                rows = self.answer_to(request, reply)
            except (ValueError, ArithmeticError):
                return self.lose("connection_lost", "a number in a reply has wrong digits")
        reply.clear()
        self.settle(request, error)
        if not request.is_done:
            request.is_done, request.value, request.error = True, rows, error
        while self.current is None and self.queued:
            self.begin(self.queued.popleft())
        request.resume_task(self.go_on)

    cdef object error_in(self, Reply* reply):
        """The exception for a reply, or None. An error after which the server ends the connection closes it."""
        if not reply.error_code.empty():
            code, text = reply.error_code.decode("utf-8", "replace"), reply.error_text.decode("utf-8", "replace")
            error = self.errors.refused(self.server, code, text, self.is_reversible)
            if error is None:
                self.lose("connection_lost", text)
            return error
        return None

    cdef Rows answer_to(self, Request request, Reply* reply):
        cdef Rows rows = rows_of(reply)
        cdef int effect = request.statement.effect
        if request.statement.returns_changed and reply.rows != 0:  # MariaDB does not count them with RETURNING
            rows.changed = reply.rows
        rows._is_query = effect == READS and reply.columns != 0
        rows._bytes_written = request.size if rows.changed != 0 else 0
        if not reply.is_in_transaction and effect != READS and effect != STEERS:
            self.has_committed = True
        return rows

    cdef settle(self, Request request, error):
        """The current statement has ended."""
        self.current = None
        self.deadline_ns = 0
        request.statement.counts.note(now_ns() - self.sent_ns, error is not None)
        if error is not None:
            self.has_committed |= error.may_have_written
            if request.guard is not None and request.guard.failure is None:
                request.guard.failure, request.guard.statement = error, request.statement

    cdef fail_calls(self, str error, str detail):
        cdef Request request = self.current
        self.problem = detail
        if request is not None:
            failure = self.errors.lost(error, detail, self.is_reversible)
            self.settle(request, failure)
            request.end(failure)
        while self.queued:
            self.begin(self.queued.popleft())
