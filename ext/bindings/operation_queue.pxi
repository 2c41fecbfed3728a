# Copies operations generated in Python into blocks for the engine. `engine.pyx` includes this.
#
# An operation that a driver would reject, or send in a special way, is unsupported and left to that driver.

from cpython.unicode cimport PyUnicode_AsUTF8AndSize

from collections.abc import Mapping as _Mapping

from ycsbpy._native.workload import Operation as _Operation

cdef size_t MAX_BLOCK_BYTES = 1 << 16
cdef int64_t MAX_BLOCK_FILL_NS = 1_000_000  # maximum time before control returns to the event loop
cdef uint64_t MAX_SCAN_LENGTH = (1 << 31) - 1
cdef int64_t NO_FIELD = -1


cdef inline string_view as_string_view(bytes data) noexcept:
    return string_view(PyBytes_AS_STRING(data), PyBytes_GET_SIZE(data))


cdef string_view as_utf8_view(text) except *:
    cdef Py_ssize_t size = 0
    cdef const char* data = PyUnicode_AsUTF8AndSize(text, &size)
    return string_view(data, size)


cdef bint is_utf8_without_nul(bytes data) except -1:
    if memchr(PyBytes_AS_STRING(data), 0, PyBytes_GET_SIZE(data)) != NULL:
        return False
    try:
        data.decode()
    except UnicodeDecodeError:
        return False
    return True


@cython.final
cdef class OperationQueue:
    cdef unique_ptr[CxxOperationQueue] _queue
    cdef OperationBlock _block
    cdef dict _field_numbers  # field numbers by name
    cdef object _is_plain_name
    cdef object _unsupported_batch_reason
    cdef object _due_ns
    cdef int64_t _last_due_ns
    cdef size_t _record_bytes
    cdef bint _names_in_values, _text_keys, _text_values, _scans, _has_ttls, _are_sql_plans
    cdef readonly uint64_t added_operation_count
    cdef readonly str last_rejection_reason
    cdef readonly object last_rejected_operation

    def __cinit__(self, record_constraints, limits, *, size_t max_bytes, cbool blind_updates, cbool keeps_key_order,
                  bint has_ttls, due_ns):
        cdef QueueSettings settings
        settings.fields = [name.encode() for name in record_constraints.configured_field_names]
        settings.max_bytes = max_bytes
        settings.blind_updates = blind_updates
        settings.keeps_key_order = keeps_key_order
        settings.has_due_times = due_ns is not None
        self._queue.reset(new CxxOperationQueue(settings))
        self._field_numbers = {name: number for number, name in enumerate(record_constraints.configured_field_names)}
        self._is_plain_name, self._unsupported_batch_reason = (
            record_constraints.is_supported_field_name, record_constraints.unsupported_batch_reason
        )
        self._names_in_values, self._text_values = (
            record_constraints.stores_extra_field_names, record_constraints.needs_utf8_values
        )
        self._text_keys, self._scans = not limits.any_bytes, limits.scans
        self._record_bytes = limits.record_bytes or 1 << 30
        self._has_ttls, self._due_ns = has_ttls, due_ns
        self._are_sql_plans = record_constraints.operations_are_raw_sql
        self.last_rejection_reason = ""

    def _cpp_pointer_capsule(self):
        """Return a PyCapsule with the C++ object that the engine uses to serialise this queue's keys and values."""
        return PyCapsule_New(<void*> &dereference(self._queue).source(), "ycsbpy.OperationSource", NULL)

    def generate_operations(self, draw, phase, numbers, bint are_batches):
        cdef QueuedOperationInfo head
        cdef int64_t until_ns = now_ns() + MAX_BLOCK_FILL_NS
        for number in numbers:
            drawn = draw(phase, number)
            if self._are_sql_plans:
                unsupported_reason = self.try_add_sql_plan(drawn, &head)
            else:
                unsupported_reason = self.try_add_batch(drawn) if are_batches else self.try_add_operation(drawn, None)
            if unsupported_reason is not None:
                self.last_rejection_reason, self.last_rejected_operation = unsupported_reason, drawn
                return
            head.number = number
            head.rows = len(drawn) if are_batches else 1
            if self._due_ns is not None:
                head.due_ns = self._due_ns(number)
                head.gap_ns, self._last_due_ns = head.due_ns - self._last_due_ns, head.due_ns
            self._block.finish_adding_operation(head)
            self.added_operation_count += 1
            if self._block.size() >= MAX_BLOCK_BYTES or now_ns() >= until_ns:
                return

    cdef str try_add_sql_plan(self, planned, QueuedOperationInfo* head):
        """Buffer a result of `SqlPlanner.plan` for `ext/servers/sql/planned_operations.hpp`."""
        if type(planned) is str:
            return planned
        kind, plan, alternative = <tuple?> planned
        head.scenario_kind = kind
        self._block.add_row_with_key(OpKind.update, as_string_view(<bytes?> plan), 0, 0)
        if alternative is not None:
            self._block.add_value(0, as_string_view(<bytes?> alternative))
        return None

    cdef str try_add_batch(self, list rows):
        kind = rows[0].kind
        if kind == <int> OpKind.scan:
            return "is a batch of scans"
        for row in rows:
            if (unsupported_reason := self.try_add_operation(row, kind)) is not None:
                return unsupported_reason
        return self._unsupported_batch_reason(rows) or None

    cdef str try_add_operation(self, op, kind_of_batch):
        """Buffer one operation, or one row of a batch, for the native engine.

        Return None on success, or the reason why the engine cannot run the operation.
        """
        if type(op) is not _Operation or (key := op.key) is None:
            return "is no Operation with a key"
        cdef int number_of_kind = op.kind if kind_of_batch is None else kind_of_batch
        if not 0 <= number_of_kind <= <int> OpKind.remove:
            return "has a kind of its own"
        cdef OpKind kind = <OpKind> <unsigned char> number_of_kind
        cdef uint64_t scan_length = op.scan_length if kind == OpKind.scan else 0
        cdef uint64_t ttl = op.key_number if self._has_ttls and kind == OpKind.insert else 0
        if kind == OpKind.scan and not self._scans:
            return "is a scan"
        if kind == OpKind.scan and not 0 < scan_length <= MAX_SCAN_LENGTH:
            return f"scans {scan_length:,} records"
        if self._text_keys and not is_utf8_without_nul(<bytes> key):
            return "has a key that is no text"
        self._block.add_row_with_key(kind, as_string_view(<bytes> key), scan_length, ttl)
        if kind == OpKind.read or kind == OpKind.scan or kind == OpKind.read_modify_write:
            if (
                (fields := op.fields) is not None
                and (unsupported_reason := self.try_add_fields_to_read(fields)) is not None
            ):
                return unsupported_reason
        if kind == OpKind.insert or kind == OpKind.update or kind == OpKind.read_modify_write:
            return self.try_add_values_to_write(op.values)
        return None

    cdef str try_add_fields_to_read(self, fields):
        if not isinstance(fields, (tuple, list)) or not fields:
            return "names no list of fields to read"
        if self._names_in_values:  # the whole row is read in any case
            return None
        cdef int64_t field
        for name in fields:
            if (field := self.field_number(name)) == NO_FIELD:
                return self.unsupported_field_reason(name)
            self._block.add_field_to_read(field)
        return "reads a field twice" if len(fields) > 1 and len(set(fields)) != len(fields) else None

    cdef str try_add_values_to_write(self, values):
        if type(values) is not dict:
            values = dict(values) if isinstance(values, _Mapping) else {}
        if not values:
            return "writes no values"
        cdef size_t size = 0
        cdef int64_t field
        for name, value in (<dict> values).items():
            if type(value) is not bytes:
                return f"has a value of the type {type(value).__name__}"
            if self._text_values and not is_utf8_without_nul(<bytes> value):
                return "has a value that is no text"
            size += PyBytes_GET_SIZE(value)
            if size > self._record_bytes:
                return f"has more than {self._record_bytes:,} bytes"
            if self._names_in_values and name not in self._field_numbers and self.is_valid_field_name(name):
                self._block.add_named_value(as_string_view((<str> name).encode()), as_string_view(<bytes> value))
            elif (field := self.field_number(name)) != NO_FIELD:
                self._block.add_value(field, as_string_view(<bytes> value))
            else:
                return self.unsupported_field_reason(name)
        if self._names_in_values:
            self._block.sort_columns_of_last_row()
        return None

    cdef bint is_valid_field_name(self, name) except -1:
        return type(name) is str and name != "" and name.isprintable() and self._is_plain_name(name)

    cdef int64_t field_number(self, name) except -2:
        if type(name) is str and (number := self._field_numbers.get(name)) is not None:
            return number
        if not self.is_valid_field_name(name):
            return NO_FIELD
        cdef int64_t added = dereference(self._queue).add_field((<str> name).encode())
        if added != NO_FIELD:
            self._field_numbers[name] = added
        return added

    cdef str unsupported_field_reason(self, name):
        if self.is_valid_field_name(name):
            return f"has one more field name after {len(self._field_numbers):,} others"
        return f"has the field name {name!a:.40}"

    def submit_buffered_operations(self):
        return dereference(self._queue).put(self._block)

    def close(self):
        dereference(self._queue).close()

    def discard(self):
        dereference(self._queue).discard()

    def count_taken_operations(self):
        return dereference(self._queue).count_taken_operations()

    def is_full(self):
        return dereference(self._queue).is_full()

    def not_full_event_fd(self):
        return dereference(self._queue).not_full_event_fd()

    def is_exhausted(self):
        return dereference(self._queue).is_exhausted()

    def count_ops_delayed_by_busy_key(self):
        return dereference(self._queue).count_ops_delayed_by_busy_key()
