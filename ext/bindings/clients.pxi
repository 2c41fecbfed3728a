# The loop of a client that runs as a coroutine. Part of workload.pyx. The subclasses in ycsbpy/runner/dispenser.py and
# ycsbpy/runner/coroutines.py handle the uncommon cases.

from cpython.tuple cimport PyTuple_GET_ITEM

cdef object CoroutineType, length_hint
from operator import length_hint
from types import CoroutineType

cdef int64_t YIELD_AFTER_NS = 1_000_000

cdef enum:  # as in `ycsbpy.ops.OpKind`
    READ_KIND = 0
    SCAN_KIND = 3
    READ_MODIFY_WRITE_KIND = 4
    BATCH_READ_KIND = 6
    BATCH_READ_MODIFY_WRITE_KIND = 9


cdef class OperationDispenserBase:
    cdef readonly object max_operations
    cdef readonly object shard
    cdef readonly object schedule
    cdef readonly object deadline_ns
    cdef public uint64_t issued_operation_count
    cdef public uint64_t operations_begun
    cdef public uint64_t late_operations_dropped
    cdef readonly str stopped_by
    cdef readonly object stopped_at_ns
    cdef uint64_t _max_count
    cdef uint64_t _first
    cdef uint64_t _step
    cdef str _catch_up
    cdef object _late_start_ns

    def __init__(self, count, schedule, deadline_ns, shard, str catch_up not None):
        self.max_operations = count
        self.shard = shard
        self.schedule = schedule
        self.deadline_ns = deadline_ns
        self.stopped_by = ""
        self.stopped_at_ns = 0
        self._max_count = UINT64_MAX if count is None or count > UINT64_MAX else count
        self._first = shard.index
        self._step = shard.count
        self._catch_up = catch_up
        self._late_start_ns = 0

    cpdef next_operation_number(self):
        if self.stopped_by or self.issued_operation_count == self._max_count:
            return None
        self.issued_operation_count += 1
        return self._first + (self.issued_operation_count - 1) * self._step

    cpdef rate_limited_start_ns(self, number, due_ns, now_ns):
        if (
            self._catch_up == "burst" or now_ns - due_ns <= kStartDelayToleranceNs or self.stopped_by
            or self.is_past_deadline(now_ns)
        ):
            return due_ns
        if self._catch_up == "none":
            self.late_operations_dropped += 1
            return None
        gap = self.schedule.times.interarrival_ns(number) * self._step
        # Catch up at twice the planned rate, and compensate for timers that fire late.
        self._late_start_ns = max(now_ns - kStartDelayToleranceNs, self._late_start_ns + gap // 2)
        return self._late_start_ns

    cpdef bint try_begin_operation(self, now_ns) except -1:
        if self.stopped_by:
            return False
        if self.is_past_deadline(now_ns):
            self.stop("time limit", self.deadline_ns)
            return False
        self.operations_begun += 1
        return True

    def stop(self, str reason not None, now_ns):
        if not self.stopped_by and self.operations_begun + self.late_operations_dropped != self._max_count:
            self.stopped_by = reason
            self.stopped_at_ns = now_ns

    cdef bint is_past_deadline(self, now_ns) except -1:
        return self.deadline_ns is not None and now_ns >= self.deadline_ns


def bind_driver_methods(table, read, update, insert, scan, modify, delete):
    return (
        lambda op: read(table, op.key, op.fields),
        lambda op: update(table, op.key, op.values or {}),
        lambda op: insert(table, op.key, op.values or {}),
        lambda op: scan(table, op.key, op.scan_length, op.fields),
        lambda op: modify(table, op.key, op.fields, op.values or {}),
        lambda op: delete(table, op.key),
    )


cdef inline object operation_type_of(operation):
    if type(operation) is Operation:
        return (<Operation> operation).kind
    return operation.kind


cdef inline object status_code_of_result(result):
    return <object> PyTuple_GET_ITEM(result, 0)


cdef uint64_t size_of_values(row):
    """Return the bytes of a record's values. A plugin may return anything, so what has no size counts as 0."""
    cdef uint64_t size = 0
    try:
        if type(row) is dict:
            for value in (<dict> row).values():
                size += PyBytes_GET_SIZE(value) if type(value) is bytes else length_hint(value)
        else:
            size = sum(map(length_hint, row.values()))
    except Exception:
        pass
    return size


@cython.final
cdef class ReturnedData:
    cdef readonly uint64_t scanned_rows
    cdef readonly uint64_t read_bytes

    cpdef int count(self, workload, operation, result) except -1:
        cdef Py_ssize_t kind = operation_type_of(operation)
        cdef uint64_t size = 0  # added in one step, because another thread may run during a call
        if kind == READ_KIND or kind == READ_MODIFY_WRITE_KIND:
            if (row := <object> PyTuple_GET_ITEM(result, 1)) is not None:
                size = size_of_values(row)
            self.read_bytes += size
        elif kind == SCAN_KIND:
            size = length_hint(<object> PyTuple_GET_ITEM(result, 2))
            self.scanned_rows += size
        elif kind == BATCH_READ_KIND or kind == BATCH_READ_MODIFY_WRITE_KIND:
            for part in workload.results_in_batch(operation) if hasattr(workload, "results_in_batch") else ():
                size += size_of_values(part.row)
            self.read_bytes += size
        return 0


@cython.final
cdef class _CoroutineAwaiter:
    """A reusable adapter with which Cython code awaits Python coroutines cheaply, one at a time.

    A plain `await` in Cython would allocate a wrapper for each coroutine, and receive the result via StopIteration.
    """

    cdef object coroutine

    cdef object wrap_if_python_coroutine(self, awaitable):
        if type(awaitable) is not CoroutineType:
            return awaitable
        self.coroutine = awaitable
        return self

    def __await__(self):
        return self

    def throw(self, *error):
        return self.coroutine.throw(*error)

    def close(self):
        self.coroutine.close()


cdef PySendResult send_to_wrapped_coroutine(awaiter, sent_value, PyObject** result_out) except PYGEN_ERROR:
    return PyIter_Send((<_CoroutineAwaiter> awaiter).coroutine, sent_value, result_out)


set_send_slot(<PyTypeObject*> _CoroutineAwaiter, send_to_wrapped_coroutine)


cdef class ClientLoop:
    cdef readonly object ended_ns
    cdef readonly set sleeping_clients
    cdef object _shared
    cdef tuple _methods
    cdef object _completed
    cdef object _check
    cdef object _not_started
    cdef int64_t _yielded_ns

    def __init__(self, shared, tuple methods not None, completed, check, not_started):
        self.ended_ns = self._yielded_ns = shared.origin_ns
        self.sleeping_clients = set()
        self._shared = shared
        self._methods = methods
        self._completed = completed
        self._check = check
        self._not_started = not_started

    async def run(self, same_key_waiter):
        from asyncio import CancelledError, current_task, sleep  # `ycsbpy --help` imports this module

        cdef OperationDispenserBase dispenser = self._shared.dispenser
        cdef ReturnedData returned = self._shared.returned
        cdef _CoroutineAwaiter awaiter = _CoroutineAwaiter()
        cdef uint64_t operations_begun
        cdef bint is_cancelled = False
        cdef int64_t origin_ns = self._shared.origin_ns
        cdef bint draws_late = self._shared.generates_ops_lazily
        phase, workload, clock = self._shared.plan.phase, self._shared.workload, self._shared.clock
        draw, checks, now_ns, record = workload.draw, workload.checks, clock.now_ns, self._shared.recorder.record
        task, result_type, intended = current_task(), type(self._not_started), 0
        gate = None if self._shared.turns is None else self._shared.turns.gate
        while not is_cancelled and (number := dispenser.next_operation_number()) is not None:
            operation = None if draws_late else draw(phase, number)
            if same_key_waiter is not None:
                same_key_waiter.enqueue_operation(operation)
            if dispenser.schedule is not None:
                intended, start = dispenser.schedule.due_ns(number), now_ns()
                begins = dispenser.rate_limited_start_ns(number, intended, start)
                if begins is None:
                    if draws_late:
                        operation = draw(phase, number)
                    self._shared.record_dropped_operation(operation, intended)
                    self.notify_completed(phase, operation, self._not_started)
                    await sleep(0)
                    continue
                if begins > start:
                    self.sleeping_clients.add(task)
                    try:
                        await clock.sleep_until_ns(begins)
                    except CancelledError:
                        self.notify_completed(phase, operation, self._not_started)
                        return
                    finally:
                        self.sleeping_clients.discard(task)
            if same_key_waiter is not None and same_key_waiter.is_blocked_by_earlier_ops:
                await same_key_waiter.wait()
            start = now_ns()
            if gate is not None and not gate.try_begin(start):
                start = await self._wait_for_turn()
            if not dispenser.try_begin_operation(start):
                self.notify_completed(phase, operation, self._not_started)
                return
            if draws_late:
                operation = draw(phase, number)
                start = now_ns()
            if gate is not None:
                origin_ns = self._shared.turns.origin_ns
            if type(operation) is Operation:
                (<Operation> operation)._set_time(
                    <int64_t> (start if dispenser.schedule is None else intended) - origin_ns
                )
            operations_begun, kind = dispenser.operations_begun, operation_type_of(operation)
            try:
                result = await awaiter.wrap_if_python_coroutine(self._methods[kind](operation))
                if type(result) is not result_type:
                    result = self._validate_result(result)
            except (CancelledError, Exception) as error:  # an error in a driver must not end the run
                result = self._result_of_error(kind, error)
                is_cancelled = isinstance(error, CancelledError)
            end = self.ended_ns = now_ns()
            if checks or status_code_of_result(result):
                result = self._check(workload, operation, result)
            if not status_code_of_result(result):
                returned.count(workload, operation, result)
            record(operation_type_of(operation), status_code_of_result(result), intended, start, end)
            self.notify_completed(phase, operation, result)
            if gate is not None:
                gate.finish(end)
            if dispenser.operations_begun != operations_begun:  # another client has run, so this one has waited
                self._yielded_ns = end
            elif <int64_t> end - self._yielded_ns >= YIELD_AFTER_NS and not is_cancelled:
                await sleep(0)
                if self._yielded_ns < <int64_t> end:  # otherwise another client has set it meanwhile
                    self._yielded_ns = now_ns()

    cdef int notify_completed(self, phase, operation, result) except -1:
        if self._completed is not None and operation is not None:
            self._completed(phase, operation, result)
        return 0
