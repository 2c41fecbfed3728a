# A connection to an SQL server, with one statement at a time. Part of channels.pyx. The uncommon cases are in
# ycsbpy/databases/sql/sessions.py.

from cpython.ref cimport Py_INCREF
from cpython.tuple cimport PyTuple_New, PyTuple_SET_ITEM
from cpython.unicode cimport PyUnicode_DecodeUTF8
from libcpp.memory cimport unique_ptr
from libcpp.vector cimport vector

from cxx_channels cimport Cell, MysqlStatements, Parameter, PostgresStatements, Reply, StatementCodec, Type

from decimal import Decimal as _Decimal
from functools import partial as _partial

cdef object Decimal = _Decimal


cdef extern from "Python.h":
    void PyObject_GC_UnTrack(void*)


cdef enum:
    SQL_TURN_NS = 500_000


cdef enum:  # `SqlStatementCategory` in ycsbpy/databases/sql/statements/parsing.py
    READS
    WRITES
    CONTROLS_TRANSACTION
    COMMITS_TRANSACTION
    UNKNOWN_EFFECT


cdef class Rows(list):
    cdef public uint64_t changed
    cdef readonly size_t _bytes_read
    cdef public size_t _bytes_written
    cdef readonly bint _is_query
    cdef readonly bint _has_warnings
    cdef readonly bytes _column_names


@cython.final
cdef class TransactionErrorState:
    cdef public object failure
    cdef readonly object failed_statement


include "sql_request.pxi"


cdef object decode_cell(Reply* reply, Cell* cell):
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
    return int(Decimal(text)) if "." not in text and text.lstrip("-").isdigit() else Decimal(text)


cdef Rows decode_result_rows(Reply* reply, unread_row=None):
    cdef Rows rows = Rows.__new__(Rows)
    cdef size_t number, column
    cdef tuple row
    for number in range(reply.rows):
        if unread_row is not None:
            (<list> rows).append(unread_row)
            continue
        row = PyTuple_New(reply.columns)
        for column in range(reply.columns):
            value = decode_cell(reply, &reply.cells[number * reply.columns + column])
            Py_INCREF(value)
            PyTuple_SET_ITEM(row, column, value)
        PyObject_GC_UnTrack(<void*> row)  # its values refer to nothing, so the collector need not visit it
        (<list> rows).append(row)
    rows.changed = reply.changed
    rows._bytes_read = reply.value_bytes()
    rows._has_warnings = reply.has_warnings
    if reply.keeps_column_names:
        rows._column_names = reply.column_names
    return rows


@cython.final
cdef class NativeSqlConnection(NativeDbConnection):
    cdef public bint has_committed
    cdef public bint has_prepared_statements
    cdef unique_ptr[StatementCodec] codec
    cdef object errors
    cdef SqlRequest current
    cdef list queued
    cdef int64_t sent_ns
    cdef bint cannot_commit  # whether the current statement cannot commit anything
    cdef bint was_in_transaction  # when the current statement was sent
    cdef object type_queries  # generator of the queries that look up the current statement's parameter types
    cdef object lookup  # the future that other connections wait for, while this connection looks up types
    cdef object lookup_timer  # while this connection waits for the lookup of another connection
    cdef str problem  # why the connection was closed

    def __init__(self, wire, int fd, str server, *, str codec, login, size_t max_prepared, size_t max_bytes, errors):
        if codec == "postgres":
            self.codec.reset(new PostgresStatements(login[0].encode(), max_prepared))
        else:
            self.codec.reset(new MysqlStatements(max_prepared, login[0]))
        self.codec.get().reply.max_bytes = max_bytes
        self.errors = errors
        self.queued = []
        self.attach_socket(wire, fd, server, max_bytes, SQL_TURN_NS)

    @property
    def is_busy(self):
        return self.current is not None

    @property
    def is_in_transaction(self):
        return self.codec.get().reply.is_in_transaction

    cdef bint is_reusable(self) noexcept:
        return self.is_open and self.current is None and not self.codec.get().reply.is_in_transaction

    cpdef submit(self, SqlRequest request):
        if self.current is None:
            self.start_request(request)
        else:
            self.queued.append(request)

    def prepare(self, SqlStatement statement not None, tuple values not None, double seconds):
        if statement.id == 0:
            return self.done_future
        cdef SqlRequest request = statement.build_request(values, <int64_t> (seconds * 1e9), None)
        request.only_prepares = True
        self.submit(request)
        return request

    def close_gracefully(self):
        if self.is_open and self.current is None:
            self.codec.get().write_disconnect_message()
            self.send_output()
        self.close()

    cdef start_request(self, SqlRequest request):
        """Start executing a request's SQL statement.

        Fail the request instead if it was cancelled, its transaction has failed or ended, or the connection is closed.
        """
        cdef StatementCodec* codec = self.codec.get()
        cdef SqlStatement statement = request.statement
        if request.txn_error_state is not None and request.txn_error_state.failure is not None:
            return request.mark_done(request.txn_error_state.failure)
        if not self.is_open:
            return request.fail(self.errors.make_connection_lost_error("connection_lost", self.problem, True))
        if request.is_done:  # it was cancelled
            return request.fail(request.error)
        if (
            request.txn_error_state is not None
            and not codec.reply.is_in_transaction
            and statement.effect != CONTROLS_TRANSACTION
        ):
            return request.fail(self.errors.make_transaction_ended_error())
        self.current = request
        self.was_in_transaction = codec.reply.is_in_transaction
        self.sent_ns = now_ns()
        self.set_deadline(self.sent_ns, request.timeout_ns)
        if request.assign_parameter_types():
            return self.send_current_statement()
        self.cannot_commit = True
        if statement.parameter_types is None or statement.parameter_types.lookup is None:
            self.look_up_parameter_types()
        else:
            self.wait_for_type_lookup(statement.parameter_types)

    cdef wait_for_type_lookup(self, types):
        """Delay the current statement while another connection asks the server for the SQL types of its parameters."""
        seconds = min(types.type_lookup_timeout_s, self.timeout_ns / 1e9 / 4)
        resume = _partial(self._resume_after_type_lookup, self.current)
        self.lookup_timer = self.loop.call_later(seconds, resume, None)
        types.lookup.add_done_callback(resume)

    def _resume_after_type_lookup(self, SqlRequest request, _lookup):
        if request is not self.current or self.lookup_timer is None:
            return
        self.lookup_timer.cancel()
        self.lookup_timer = None
        if request.assign_parameter_types():
            self.send_current_statement()
        else:
            self.look_up_parameter_types()

    cdef look_up_parameter_types(self):
        types = self.current.statement.parameter_types
        if types is not None and types.lookup is None:
            self.lookup = types.lookup = self.loop.create_future()
        self.type_queries = self.current.make_type_lookup_queries(self.was_in_transaction)
        self.continue_parameter_type_lookup(None)

    cdef finish_parameter_type_lookup(self):
        if self.lookup is not None:
            self.lookup.set_result(None)
            self.lookup = self.current.statement.parameter_types.lookup = None

    cdef send_current_statement(self):
        cdef StatementCodec* codec = self.codec.get()
        cdef SqlStatement statement = self.current.statement
        self.cannot_commit = statement.effect == CONTROLS_TRANSACTION or (
            self.was_in_transaction and statement.effect < CONTROLS_TRANSACTION
        )
        codec.parameters.swap(self.current.parameters)
        codec.only_prepares = self.current.only_prepares
        codec.is_uncached = statement.is_uncached
        codec.reply.keeps_column_names = self.current.origin.keeps_column_names
        codec.send(statement.id, as_string_view(statement.text))
        if codec.reply.is_complete:  # the codec has rejected the statement, or has nothing to prepare
            self.loop.call_soon(self._complete_without_round_trip)
        elif self.poller.is_deferring_sends:
            self.deadline_ns = 0  # until it is sent
            self.poller.pending_channels.append(self)
        else:
            self.send_output()

    cdef prepare_deferred_send(self, int64_t sent_ns):
        if self.current is not None:  # otherwise it was closed
            self.set_deadline(sent_ns, self.current.timeout_ns)

    cdef continue_parameter_type_lookup(self, response):
        """Send the next of the queries that determine the SQL types of a statement's parameters.

        `response` is the result of the preceding query, or None at the start. Once all types are known, send the
        statement itself.
        """
        cdef StatementCodec* codec = self.codec.get()
        cdef size_t position
        try:
            text, types = self.type_queries.send(response)
        except StopIteration:
            self.type_queries = None
            self.finish_parameter_type_lookup()
            self.current.assign_parameter_types()
            return self.send_current_statement()
        # only the release of its savepoint is left
        if self.lookup is not None and self.current.assign_parameter_types():
            self.finish_parameter_type_lookup()
        if types is None:
            codec.send(0, as_string_view(text))
        else:
            codec.parameters.resize(len(types))
            for position in range(codec.parameters.size()):
                codec.parameters[position].oid = types[position]
            codec.request_statement_types(as_string_view(text))
        self.send_output()

    cdef bint handle_type_lookup_reply(self, Reply* reply) except -1:
        """Process the reply to an internal query that probes the SQL types of a statement's parameters.

        Return False if the reply is an unexpected error, which must fail the user's statement. Syntax and type errors
        are expected, because the types are found by trial and error.
        """
        code = reply.error_code.decode("utf-8", "replace")
        if code and (reply.has_run or not code.startswith(("0/42", "0/22", "0/0A"))):
            return False
        self.continue_parameter_type_lookup(code or decode_result_rows(reply))
        return True

    def _complete_without_round_trip(self):
        self.complete_answered_requests()

    cdef SendBuffer* output(self) except NULL:
        return &self.codec.get().out

    cdef Py_ssize_t parse_received_bytes(self, string_view arrived) except -1:
        return self.codec.get().receive(arrived)

    cdef bint has_last_reply(self) except -1:
        return self.current is not None and self.codec.get().reply.is_complete

    cdef complete_answered_requests(self):
        cdef SqlRequest request = self.current
        cdef Reply* reply = &self.codec.get().reply
        if request is None or not reply.is_complete:
            return
        if self.type_queries is not None and self.handle_type_lookup_reply(reply):
            return
        if self.codec.get().statements_evicted != 0:
            self.errors.on_statements_evicted(self.server, self.codec.get().statements_evicted)
            self.codec.get().statements_evicted = 0
        rows, error = None, self.error_from_reply(reply)
        if not self.is_open:
            return
        if error is None:
            try:
                rows = self.build_result(request, reply)
            except (ValueError, ArithmeticError):
                return self.close_with_error("connection_lost", "a number in a reply has wrong digits")
        reply.clear()
        self.finish_current_statement(request, error)
        if not request.is_done:
            request.is_done, request.value, request.error = True, rows, error
            if request.commits is not None and error is None:
                request.commits.release()
        while self.current is None and self.queued:
            self.start_request(self.queued.pop(0))
        request.resume_task(self.done_future)

    cdef object error_from_reply(self, Reply* reply):
        """Return the exception for an error reply, or None. Close the connection if the error is fatal."""
        if not reply.error_code.empty():
            code, text = reply.error_code.decode("utf-8", "replace"), reply.error_text.decode("utf-8", "replace")
            effect = None if self.was_in_transaction else self.current.statement.effect
            error = self.errors.on_server_error(self.server, code, text, self.cannot_commit, effect)
            if error is None:
                self.close_with_error("connection_lost", text)
            elif reply.has_run and self.type_queries is None and self.current.statement.effect == UNKNOWN_EFFECT:
                return self.errors.mark_error_if_maybe_committed(
                    error, self.current.statement.text, self.was_in_transaction
                )
            return error
        return None

    cdef Rows build_result(self, SqlRequest request, Reply* reply):
        cdef Rows rows = decode_result_rows(reply, request.origin.unread_row)
        cdef int effect = request.statement.effect
        if request.statement.returns_modified_rows and reply.rows != 0:  # MariaDB does not count them with RETURNING
            rows.changed = reply.rows
        rows._is_query = effect == READS and reply.columns != 0
        rows._bytes_written = request.size if rows.changed != 0 else 0
        if (
            not reply.is_in_transaction and effect != READS and effect != CONTROLS_TRANSACTION
            and not request.only_prepares
        ):
            self.has_committed = True
        return rows

    cdef finish_current_statement(self, SqlRequest request, error):
        """Record the latency and the outcome of the current statement, and make the connection idle."""
        self.finish_parameter_type_lookup()
        self.current = self.type_queries = None
        self.deadline_ns = 0
        request.statement.counts.record_call(now_ns() - self.sent_ns, error is not None)
        if error is not None:
            self.has_committed |= error.may_have_written
            if request.txn_error_state is not None and request.txn_error_state.failure is None:
                request.txn_error_state.failure, request.txn_error_state.failed_statement = error, request.origin

    cdef fail_pending_requests(self, str error, str detail):
        cdef SqlRequest request = self.current
        self.problem = detail
        if request is not None:
            failure = self.errors.make_connection_lost_error(error, detail, self.cannot_commit)
            self.finish_current_statement(request, failure)
            request.mark_done(failure)
        while self.queued:
            self.start_request(self.queued.pop(0))
