# SQL statements, and requests that bind values to them. Part of sql_channel.pxi. The uncommon cases are in
# ycsbpy/databases/sql/statements/values.py, ycsbpy/databases/sql/statements/rewriting.py and
# ycsbpy/databases/sql/statements/postgres_types.py.

from cpython.long cimport PyLong_AsLongLongAndOverflow
from cpython.unicode cimport PyUnicode_AsUTF8AndSize
from libc.stdint cimport INT32_MAX, INT32_MIN

from cxx_channels cimport is_exact_int64

from datetime import datetime as _datetime

from ycsbpy.wording import format_count as _counted

cdef object datetime = _datetime


cdef enum:  # `ValueKind` in ycsbpy/databases/sql/statements/values.py
    KIND_NULL
    KIND_BOOLEAN
    KIND_INTEGER
    KIND_LARGE_INTEGER
    KIND_FLOAT
    KIND_INTEGER_VALUED_FLOAT
    KIND_DECIMAL
    KIND_INTEGER_VALUED_DECIMAL
    KIND_TEXT
    KIND_BYTES
    KIND_DATETIME = 12
    KIND_LIST = 17  # this and all higher kinds are lists
    KIND_COUNT = 20

cdef enum:
    MAX_INT64_DIGITS = 18  # decimal digits that always fit in an int64


cdef inline bint is_naive_datetime(value) except -1:
    return type(value) is datetime and value.tzinfo is None


cdef bint has_non_primitive_values(tuple values) except -1:
    for value in values:
        kind = type(value)
        if kind is int or kind is str or value is None or kind is float or kind is bytes or kind is Decimal:
            continue
        if kind is not bool and not is_naive_datetime(value):
            return True
    return False


@cython.final
cdef class SqlStatement:
    cdef bytes text
    cdef int effect
    cdef PerStatementStats counts
    cdef uint64_t id
    cdef Py_ssize_t placeholder_count
    cdef vector[Py_ssize_t] parameter_order
    cdef bint returns_modified_rows
    cdef object plain_value
    cdef readonly object parameter_types
    cdef list chosen_types  # cached `parameter_types.chosen`
    cdef vector[Py_ssize_t] origins
    cdef readonly object sql_text_rewriter
    cdef bint is_uncached
    cdef public bint restarts_transaction
    cdef public bint keeps_column_names
    cdef public object unread_row
    cdef object loop  # cached, because asyncio makes a system call to find it

    def __cinit__(
        self, *, bytes text not None, uint64_t id, int effect, parameter_order, bint returns_modified_rows, plain_value,
        PerStatementStats counts not None, parameter_types=None, origins=(), sql_text_rewriter=None,
        bint is_uncached=False,
    ):
        self.loop = _asyncio.get_running_loop()
        self.counts = counts
        self.text = text
        self.id = id
        self.effect = effect
        self.parameter_order = parameter_order
        self.placeholder_count = max(parameter_order, default=-1) + 1
        self.returns_modified_rows = returns_modified_rows
        self.plain_value = plain_value
        self.parameter_types = parameter_types
        self.origins = origins
        self.sql_text_rewriter = sql_text_rewriter
        self.is_uncached = is_uncached
        if parameter_types is not None:
            self.chosen_types = parameter_types.chosen
            if self.origins.size() != self.parameter_order.size():
                raise ValueError("each parameter needs an origin")

    cdef SqlRequest build_request(self, tuple values, int64_t timeout_ns, TransactionErrorState txn_error_state):
        """Bind the values, and return an unsent request. Raises TypeError for wrong values."""
        if len(values) != self.placeholder_count:
            raise TypeError(
                f"the statement has {_counted(self.placeholder_count, 'placeholder')}, "
                f"but got {_counted(len(values), 'value')}; "
                "write $1, $2 and so on, not ? or %s, and pass each value as an argument of its own"
            )
        cdef SqlRequest request
        if (
            self.sql_text_rewriter is not None and has_non_primitive_values(values)
            and (shaped := self.sql_text_rewriter.rewrite_for_values(values)) is not None
        ):
            request = (<SqlStatement?> shaped[0]).build_request(shaped[1], timeout_ns, txn_error_state)
            request.origin = self
            if self.sql_text_rewriter.needs_column_types:
                request.deferred_values = values
            return request
        request = SqlRequest.__new__(SqlRequest)
        cdef size_t position
        request._loop = self.loop
        request.statement = request.origin = self
        request.timeout_ns = timeout_ns
        request.txn_error_state = txn_error_state
        request.values = values
        request.size = len(self.text)
        request.parameters.resize(self.parameter_order.size())
        for position in range(self.parameter_order.size()):
            request.set_parameter(&request.parameters[position], values[self.parameter_order[position]])
        return request


@cython.final
cdef class SqlRequest(_Future):
    cdef SqlStatement statement
    cdef SqlStatement origin  # the caller's statement, before its text was rewritten for the values
    cdef vector[Parameter] parameters
    cdef tuple values  # the parameters point into these objects, so the request keeps them alive
    cdef list converted  # keeps converted values alive, such as dates
    # the caller's values, while rewriting the statement waits for column types from the server
    cdef tuple deferred_values
    cdef size_t size  # bytes of the text and the parameters
    cdef int64_t timeout_ns
    cdef TransactionErrorState txn_error_state
    cdef bint only_prepares
    cdef object commits  # the transaction that is released when this request succeeds

    def fail(self, error):
        if self.txn_error_state is not None and self.txn_error_state.failure is None:
            self.txn_error_state.failure = error
        self.mark_done(error)

    cdef int set_parameter(self, Parameter* parameter, value) except -1:
        cdef int is_too_large = 0
        cdef str digits
        kind = type(value)
        if kind is int:
            parameter.type = Type.integer
            parameter.integer = PyLong_AsLongLongAndOverflow(value, &is_too_large)
            parameter.kind = KIND_INTEGER if INT32_MIN <= parameter.integer <= INT32_MAX else KIND_LARGE_INTEGER
            if is_too_large:
                self.set_parameter(parameter, Decimal(value))
        elif kind is str:
            self.set_text_parameter(parameter, value)
            parameter.kind = KIND_TEXT
        elif kind is bytes:
            self.set_parameter_bytes(parameter, Type.bytes, as_string_view(value))
            parameter.kind = KIND_BYTES
        elif kind is float:
            parameter.type = Type.real
            parameter.real = value
            parameter.kind = KIND_INTEGER_VALUED_FLOAT if is_exact_int64(parameter.real) else KIND_FLOAT
        elif kind is bool:
            parameter.type = Type.boolean
            parameter.integer = value
            parameter.kind = KIND_BOOLEAN
        elif kind is Decimal:
            digits = str(value)  # several times as fast as format
            if "E" in digits or "e" in digits:
                digits = format(value, "f")
            self.set_text_parameter(parameter, self.keep_parameter_value_alive(digits))
            parameter.type = Type.decimal
            is_integer = len(digits) <= MAX_INT64_DIGITS and "." not in digits and digits.lstrip("-").isdigit()
            parameter.kind = KIND_INTEGER_VALUED_DECIMAL if is_integer else KIND_DECIMAL
        elif is_naive_datetime(value):
            self.set_text_parameter(parameter, self.keep_parameter_value_alive(value.isoformat(" ")))
            parameter.kind = KIND_DATETIME
        elif value is not None:
            self.set_custom_type_parameter(
                parameter, self.keep_parameter_value_alive(self.statement.plain_value(value))
            )
        return 0

    cdef int set_custom_type_parameter(self, Parameter* parameter, plain) except -1:
        if not isinstance(plain, tuple):
            return self.set_parameter(parameter, plain)
        parameter.kind, text = plain
        return self.set_text_parameter(parameter, text)

    cdef int set_text_parameter(self, Parameter* parameter, text) except -1:
        cdef Py_ssize_t size = 0
        cdef const char* data = PyUnicode_AsUTF8AndSize(text, &size)
        return self.set_parameter_bytes(parameter, Type.text, string_view(data, size))

    cdef bint assign_parameter_types(self) except -1:
        """Assign the known PostgreSQL types to the parameters. Return whether every parameter has a type."""
        if self.deferred_values is not None:
            return self.try_adapt_sql_to_column_types()
        cdef SqlStatement statement = self.statement
        cdef Parameter* parameter
        cdef size_t position
        cdef int64_t chosen
        cdef bint is_complete = True
        for position in range(statement.origins.size() if statement.parameter_types is not None else 0):
            parameter = &self.parameters[position]
            chosen = statement.chosen_types[statement.origins[position] * KIND_COUNT + parameter.kind]
            if chosen < 0:
                is_complete = False
                continue
            parameter.oid = chosen
            if (
                parameter.kind >= KIND_LIST
                and (text := statement.parameter_types.encode_list_parameter(self.values[position], chosen))
            ):
                self.set_text_parameter(parameter, self.keep_parameter_value_alive(text))
        return is_complete

    cdef bint try_adapt_sql_to_column_types(self) except -1:
        """Rewrite a MySQL statement to suit the types of the table columns that it uses.

        For example, the column's type decides whether the SQL must convert a datetime to another time zone. Return
        False if the column types have not been fetched yet.
        """
        if self.origin.sql_text_rewriter.needs_column_types:
            return False
        cdef SqlRequest fitted = self.origin.build_request(self.deferred_values, self.timeout_ns, self.txn_error_state)
        self.statement, self.values, self.converted = fitted.statement, fitted.values, fitted.converted
        self.parameters.swap(fitted.parameters)
        self.deferred_values = None
        return True

    cdef object make_type_lookup_queries(self, bint is_in_transaction):
        if self.deferred_values is not None:
            return self.origin.sql_text_rewriter.fetch_column_types()
        cdef size_t position
        cdef SqlStatement statement = self.statement
        kinds = [
            (statement.origins[position], self.parameters[position].kind) for position in range(self.parameters.size())
        ]
        return statement.parameter_types.resolve_and_cache_types(kinds, is_in_transaction)

    cdef object keep_parameter_value_alive(self, value):
        if self.converted is None:
            self.converted = []
        self.converted.append(value)
        return value

    cdef int set_parameter_bytes(self, Parameter* parameter, Type kind, string_view data) except -1:
        self.size += data.size()
        parameter.type = kind
        parameter.data = data
        return 0


set_send_slot(<PyTypeObject*> SqlRequest, poll_future)
