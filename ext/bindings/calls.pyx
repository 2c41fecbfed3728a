# cython: language_level=3
# cython: binding=False, auto_pickle=False
"""Python bindings of ``ext/tikv/worker/calls.hpp``. Types and docstrings are in ``calls.pyi``."""

cimport cython
from cpython.bytes cimport PyBytes_AS_STRING, PyBytes_FromStringAndSize, PyBytes_GET_SIZE
from cpython.pycapsule cimport PyCapsule_New
from libc.stdint cimport UINT32_MAX, UINT64_MAX, int64_t, uint16_t, uint32_t, uint64_t
from libcpp.memory cimport make_shared, shared_ptr
from libcpp.string cimport string
from libcpp.string_view cimport string_view
from libcpp.vector cimport vector

from cxx_calls cimport KeyValueCall, CallKind, KeyValueCallQueue, KeyValueRow, InteractiveTxnState, RowMutation, now_ns

include "future.pxi"


cdef enum:
    FAILED = 2
    UNKNOWN = 3
    MAX_SEND_DELAY_NS = 500_000  # maximum time that new calls stay queued while other clients are resumed

cdef enum ResultShape:  # the form of a call's result
    NOTHING
    VALUE
    VALUES
    PAIRS
    SWAPPED


cdef inline int require_bytes(data, str what) except -1:
    if not isinstance(data, bytes):
        raise TypeError(f"a {what} must be bytes, not {type(data).__name__}")
    return 0


cdef dict validate_and_deduplicate_keys(keys):
    """Validate the keys, and return a dict that maps each distinct key to None."""
    cdef dict distinct = {}
    for key in keys:
        require_bytes(key, "key")
        distinct[key] = None
    return distinct


cdef dict validate_key_value_pairs(pairs):
    cdef dict plain = pairs if type(pairs) is dict else dict(pairs)
    for key, value in plain.items():
        require_bytes(key, "key")
        require_bytes(value, "value")
    return plain


cdef inline string_view as_string_view(data) noexcept:
    return string_view(PyBytes_AS_STRING(data), PyBytes_GET_SIZE(data))


cdef inline bint is_awaited_by_caller(KeyValueCall* call) noexcept:
    return call.kind != CallKind.roll_back and call.kind != CallKind.renew


cdef inline object row_key_without_prefix(KeyValueCall* call, size_t row):
    cdef string* key = &call.row_buffer[row].key
    return PyBytes_FromStringAndSize(key.data() + call.prefix_size, key.size() - call.prefix_size)


cdef inline object row_value_or_none(KeyValueCall* call, size_t row):
    return <bytes> call.row_buffer[row].value if call.row_buffer[row].exists else None


@cython.final
cdef class _PendingCall(_Future):
    """The future of one key-value call."""

    cdef KeyValueCall* call
    cdef ResultShape shape
    cdef Transaction transaction
    cdef dict local_values  # results of a multi-key read, starting with the values that the transaction has cached
    cdef int64_t ended_ns

    cdef object build_result(self):
        cdef KeyValueCall* call = self.call
        cdef size_t row
        if self.shape == VALUE:
            return row_value_or_none(call, 0)
        if self.shape == SWAPPED:
            return call.has_swapped, row_value_or_none(call, 0)
        if self.shape == VALUES:
            for row in range(call.count):
                if call.row_buffer[row].exists:
                    self.local_values[row_key_without_prefix(call, row)] = row_value_or_none(call, row)
            return self.local_values
        if self.shape == NOTHING:
            return None
        return [(row_key_without_prefix(call, row), row_value_or_none(call, row)) for row in range(call.count)]


set_send_slot(<PyTypeObject*> _PendingCall, poll_future)


cdef _PendingCall make_completed_call(value):
    cdef _PendingCall pending = _PendingCall.__new__(_PendingCall)
    pending.is_done = True
    pending.value = value
    return pending


cdef _PendingCall COMPLETED_CALL = make_completed_call(None)


@cython.final
cdef class TikvCallSender:
    cdef shared_ptr[KeyValueCallQueue] queue
    cdef vector[KeyValueCall*] unsent
    cdef vector[KeyValueCall*] ended
    cdef list running  # pending calls, indexed by call number
    cdef set lock_holders  # the transactions that have pessimistic locks
    cdef object renewal_timer  # the timer for the heartbeats of those transactions
    cdef object loop
    cdef object done_future  # a finished future
    cdef object contract
    cdef object overlay_class
    cdef object problem  # the error message after `close`; None while open
    cdef bint will_flush
    cdef int64_t timeout_ns
    cdef readonly size_t pending_call_count
    cdef readonly int64_t total_event_loop_lag_ns

    def __cinit__(self, loop, contract, overlay_class, int64_t timeout_ns):
        self.queue = make_shared[KeyValueCallQueue]()
        self.running = []
        self.lock_holders = set()
        self.loop = loop
        self.done_future = make_finished_future(loop)
        self.contract = contract
        self.overlay_class = overlay_class
        self.timeout_ns = timeout_ns
        loop.add_reader(self.queue.get().ended.fd(), self._receive_completed_calls)

    def _cpp_pointer_capsule(self):
        return PyCapsule_New(&self.queue, "ycsbpy.CallQueue", NULL)

    def flush(self):
        self.will_flush = False
        self.queue.get().sent.put(self.unsent)

    def close(self, str problem not None):
        cdef _PendingCall pending
        if self.problem is not None:
            return
        self.problem = problem
        self.loop.remove_reader(self.queue.get().ended.fd())
        if self.renewal_timer is not None:
            self.renewal_timer.cancel()
        for pending in self.take_completed_calls():
            pending.mark_done(None)
        for pending in self.running:
            if pending is not None:
                is_write = pending.call.kind in (CallKind.write, CallKind.swap)
                pending.call.outcome = UNKNOWN if is_write else FAILED
                pending.call.error = b"interrupted"
                pending.call.detail = problem.encode()
                self.complete_call(pending.call).mark_done(None)

    def _receive_completed_calls(self):
        cdef list completed = self.take_completed_calls()
        cdef _PendingCall pending
        cdef int64_t now, flushed = now_ns()
        self.will_flush = True
        try:
            for pending in completed:
                if pending.callback is None:
                    continue
                now = now_ns()
                if now - flushed > MAX_SEND_DELAY_NS:
                    self.queue.get().sent.put(self.unsent)
                    flushed = now
                self.total_event_loop_lag_ns += now - pending.ended_ns
                pending.resume_task(self.done_future)
        except BaseException:  # tasks pass on SystemExit and KeyboardInterrupt
            for pending in completed:
                pending.mark_done(None)
            raise
        finally:
            self.flush()

    cdef keep_locks_alive(self, Transaction transaction):
        """Renew the locks of a transaction until it ends."""
        self.lock_holders.add(transaction)
        if self.renewal_timer is None and self.problem is None:
            self.renewal_timer = self.loop.call_later(self.contract.LOCK_HEARTBEAT_INTERVAL_S, self._renew_locks)

    def _renew_locks(self):
        cdef Transaction transaction
        lock_holders, self.lock_holders, self.renewal_timer = self.lock_holders, set(), None
        for transaction in lock_holders:
            if not transaction.has_failed():
                transaction.renew_locks()
                self.keep_locks_alive(transaction)

    cdef list take_completed_calls(self):
        self.queue.get().ended.dequeue_all_into(self.ended)
        return [self.complete_call(self.ended[position]) for position in range(self.ended.size())]

    cdef _PendingCall complete_call(self, KeyValueCall* call):
        cdef _PendingCall pending = self.running[call.number]
        self.running[call.number] = None
        self.pending_call_count -= is_awaited_by_caller(call)
        error = None
        if call.outcome != 0:
            error = self.contract.AccessError(
                call.outcome, call.error.decode(), call.detail.decode("utf-8", "replace")
            )
        if not pending.is_done:
            pending.is_done = True
            pending.ended_ns = call.ended_ns
            pending.error = error
            pending.value = pending.build_result() if error is None else None
        if pending.transaction is not None:
            pending.transaction.on_call_completed(call, error)
        self.queue.get().release(call)
        return pending

    cdef _PendingCall send(self, _PendingCall pending):
        cdef KeyValueCall* call = pending.call
        if self.problem is not None:
            return self.complete_without_sending(
                pending, self.contract.AccessError(FAILED, "closed", self.problem)
            )
        while <size_t> len(self.running) <= call.number:
            self.running.append(None)
        self.running[call.number] = pending
        self.pending_call_count += is_awaited_by_caller(call)
        self.unsent.push_back(call)
        if not self.will_flush:
            self.will_flush = True
            self.loop.call_soon(self.flush)
        return pending

    cdef _PendingCall complete_without_sending(self, _PendingCall pending, error):
        """Finish a call that need not or cannot go to TiKV. Its future raises `error`, or succeeds if `error` is
        None."""
        self.queue.get().release(pending.call)
        pending.mark_done(error)
        return pending


@cython.final
cdef class TikvTableClient:
    cdef TikvCallSender caller
    cdef bytes prefix
    cdef bytes end
    cdef bint is_txn
    cdef bint is_atomic
    cdef uint64_t read_ts
    cdef uint64_t ttl
    cdef uint32_t operation

    def __cinit__(
        self,
        TikvCallSender caller not None,
        bytes prefix not None,
        bytes end not None,
        *,
        bint is_txn,
        bint atomic,
        bint read_timestamps,
        uint64_t ttl,
    ):
        self.caller = caller
        self.prefix = prefix
        self.end = end
        self.is_txn = is_txn
        self.is_atomic = atomic
        self.read_ts = 0 if read_timestamps else UINT64_MAX
        self.ttl = ttl
        self.operation = UINT32_MAX  # not counted under any kind of operation

    def counted_as(self, uint16_t kind):
        cdef TikvTableClient copy = TikvTableClient(
            self.caller,
            self.prefix,
            self.end,
            is_txn=self.is_txn,
            atomic=self.is_atomic,
            read_timestamps=self.read_ts == 0,
            ttl=self.ttl,
        )
        copy.operation = kind
        return copy

    def get(self, key, *, for_update=False):
        require_bytes(key, "key")
        return self.send(self.build_get_call(CallKind.get, key))

    def get_many(self, keys, *, for_update=False):
        return self.send(self.build_multi_get_call(CallKind.get, validate_and_deduplicate_keys(keys), {}))

    def scan(self, start, end, count, *, bint reverse=False, bint keys_only=False):
        return self.send(self.build_scan_call(start, end, count, reverse, keys_only))

    def put(self, key, value, *, ttl=None):
        return self.send(self.build_write_call(CallKind.write, key, value, ttl))

    def put_many(self, pairs, *, ttl=None):
        return self.send(self.build_multi_write_call(validate_key_value_pairs(pairs), self.validated_ttl(ttl)))

    def delete(self, key):
        return self.delete_many((key,))

    def delete_many(self, keys):
        return self.send(self.build_multi_write_call(validate_and_deduplicate_keys(keys), 0))

    def compare_and_swap(self, key, expected, value, *, ttl=None):
        if self.is_txn or not self.is_atomic:
            raise self.caller.contract.unsupported_call_error("swap" if self.is_txn else "atomic")
        if expected is not None:
            require_bytes(expected, "value")
        cdef _PendingCall pending = self.build_write_call(CallKind.swap, key, value, ttl)
        pending.shape = SWAPPED
        pending.call.expects_value = expected is not None
        pending.call.expected = expected or b""
        return self.send(pending)

    def begin(self, *, pessimistic=False):
        if not self.is_txn:
            raise self.caller.contract.unsupported_call_error("begin")
        return Transaction.__new__(Transaction, self, pessimistic)

    cdef _PendingCall send(self, _PendingCall pending):
        cdef InteractiveTxnState alone
        if pending.is_done:
            return pending
        if self.is_txn:
            alone.is_single_call = True
            alone.start_ts = self.read_ts if pending.shape == VALUE else 0
            pending.call.transaction = alone
        return self.caller.send(pending)

    cdef uint64_t validated_ttl(self, ttl) except? 1:
        if ttl is None:
            return self.ttl
        if self.is_txn and ttl:
            raise self.caller.contract.unsupported_call_error("ttl")
        if not isinstance(ttl, int) or ttl < 0:
            raise ValueError(f"ttl must be a whole number of seconds, at least 0, not {ttl!r}")
        return ttl

    # The following methods build calls without sending them. A call without keys completes immediately.

    cdef _PendingCall allocate_call(self, CallKind kind, ResultShape shape):
        cdef _PendingCall pending = _PendingCall.__new__(_PendingCall)
        pending._loop = self.caller.loop
        pending.shape = shape
        pending.call = self.caller.queue.get().allocate_call(kind)
        pending.call.prefix_size = len(self.prefix)
        pending.call.is_atomic = self.is_atomic
        pending.call.operation = self.operation
        return pending

    cdef KeyValueRow* add_key(self, KeyValueCall* call, key) except NULL:
        return call.add_row(as_string_view(self.prefix), as_string_view(key), string_view(), RowMutation.none)

    cdef KeyValueRow* add_write(self, KeyValueCall* call, key, value) except NULL:
        if value is None:
            return call.add_row(as_string_view(self.prefix), as_string_view(key), string_view(), RowMutation.remove)
        return call.add_row(as_string_view(self.prefix), as_string_view(key), as_string_view(value), RowMutation.put)

    cdef _PendingCall build_get_call(self, CallKind kind, key):
        cdef _PendingCall pending = self.allocate_call(kind, VALUE)
        self.add_key(pending.call, key)
        return pending

    cdef _PendingCall build_multi_get_call(self, CallKind kind, keys, dict local_values):
        if not keys:
            return make_completed_call(local_values)
        cdef _PendingCall pending = self.allocate_call(kind, VALUES)
        pending.local_values = local_values
        for key in keys:
            self.add_key(pending.call, key)
        return pending

    cdef _PendingCall build_scan_call(self, start, end, count, bint reverse, bint keys_only):
        require_bytes(start, "key")
        require_bytes(end, "key")
        if count < 1 or (end and start >= end):
            return make_completed_call([])
        cdef uint64_t limit = min(count, 2**63)
        cdef _PendingCall pending = self.allocate_call(CallKind.scan, PAIRS)
        pending.call.start = self.prefix + start
        pending.call.end = self.prefix + end if end else self.end
        pending.call.limit = limit
        pending.call.is_reverse = reverse
        pending.call.is_keys_only = keys_only
        return pending

    cdef _PendingCall build_write_call(self, CallKind kind, key, value, ttl):
        require_bytes(key, "key")
        require_bytes(value, "value")
        cdef uint64_t validated_ttl = self.validated_ttl(ttl)
        cdef _PendingCall pending = self.allocate_call(kind, NOTHING)
        pending.call.ttl = validated_ttl
        self.add_write(pending.call, key, value)
        return pending

    cdef _PendingCall build_multi_write_call(self, dict writes, uint64_t validated_ttl):
        if not writes:
            return COMPLETED_CALL
        cdef _PendingCall pending = self.allocate_call(CallKind.write, NOTHING)
        pending.call.ttl = validated_ttl
        for key, value in writes.items():
            self.add_write(pending.call, key, value)
        return pending


@cython.final
@cython.freelist(64)
cdef class Transaction:
    """A TiKV transaction that buffers its writes until the commit.

    Its methods may be called concurrently. Two kinds of call change the transaction's state, so later calls wait until
    they complete:

    - the first call, which fetches the start timestamp;
    - any call that takes pessimistic locks.
    """

    cdef TikvTableClient access
    cdef InteractiveTxnState state
    cdef dict writes  # buffered values by key; None deletes the key
    cdef dict locked  # values of the locked keys; None if the key is absent
    cdef object local_values  # written and locked values as `UncommittedWrites`; None until a scan needs them
    cdef list waiting  # calls queued behind a state-changing call; None if there is no such call
    cdef object failure  # if set, the transaction can only be rolled back
    cdef bint has_ended

    def __cinit__(self, TikvTableClient access not None, bint pessimistic):
        self.access = access
        self.state.is_pessimistic = pessimistic
        self.writes = {}
        self.locked = {}

    def get(self, key, *, bint for_update=False):
        self.check_open()
        require_bytes(key, "key")
        if self.is_key_written_or_locked(key):
            return make_completed_call(self.locally_cached_value(key))
        return self.send(self.access.build_get_call(self.call_kind_for_read(for_update), key))

    def get_many(self, keys, *, bint for_update=False):
        self.check_open()
        local_values, others = {}, []
        for key in validate_and_deduplicate_keys(keys):
            if not self.is_key_written_or_locked(key):
                others.append(key)
            elif (value := self.locally_cached_value(key)) is not None:
                local_values[key] = value
        return self.send(self.access.build_multi_get_call(self.call_kind_for_read(for_update), others, local_values))

    def scan(self, start, end, count, *, bint reverse=False, bint keys_only=False):
        if not self.writes and not self.locked:
            return self._scan_on_server(start, end, count, reverse=reverse, keys_only=keys_only)
        self.check_open()
        require_bytes(start, "key")
        require_bytes(end, "key")
        if self.local_values is None:
            self.local_values = self.access.caller.overlay_class()
            self.local_values.update(self.locked | self.writes)
        return self.local_values.scan(self._scan_on_server, start, end, count, reverse=reverse, keys_only=keys_only)

    def _scan_on_server(self, start, end, count, *, bint reverse, bint keys_only):
        self.check_open()
        return self.send(self.access.build_scan_call(start, end, count, reverse, keys_only))

    def put(self, key, value, *, ttl=None):
        require_bytes(key, "key")
        require_bytes(value, "value")
        self.check_open()
        self.access.validated_ttl(ttl)
        self.writes[key] = value
        if self.local_values is not None:
            self.local_values.update({key: value})
        return COMPLETED_CALL

    def put_many(self, pairs, *, ttl=None):
        self.check_open()
        self.access.validated_ttl(ttl)
        self.write(validate_key_value_pairs(pairs))
        return COMPLETED_CALL

    def delete(self, key):
        return self.delete_many((key,))

    def delete_many(self, keys):
        self.check_open()
        self.write(validate_and_deduplicate_keys(keys))
        return COMPLETED_CALL

    def commit(self):
        self.check_open()
        if not self.writes and not self.locked and self.waiting is None and self.failure is None:
            return self.rollback()
        self.has_ended = True
        return self.send(self.access.allocate_call(CallKind.write, NOTHING))

    def rollback(self):
        if not self.has_ended:
            self.has_ended = True
            self.release_locks()
        return COMPLETED_CALL

    cdef int check_open(self) except -1:
        if self.has_ended:
            raise self.access.caller.contract.unsupported_call_error("ended")
        return 0

    cdef write(self, dict values):
        self.writes.update(values)
        if self.local_values is not None:
            self.local_values.update(values)

    cdef bint is_key_written_or_locked(self, key) except -1:
        return key in self.writes or key in self.locked

    cdef object locally_cached_value(self, key):
        return self.writes[key] if key in self.writes else self.locked[key]

    cdef CallKind call_kind_for_read(self, bint for_update) noexcept:
        return CallKind.lock if for_update and self.state.is_pessimistic else CallKind.get

    cdef release_locks(self):
        if self.state.is_pessimistic:
            self.send(self.access.allocate_call(CallKind.roll_back, NOTHING))

    cdef renew_locks(self):
        cdef _PendingCall pending = self.access.allocate_call(CallKind.renew, NOTHING)
        pending.call.transaction = self.state
        self.access.caller.send(pending)

    cdef _PendingCall send(self, _PendingCall pending):
        cdef TikvCallSender caller = self.access.caller
        cdef KeyValueCall* call = pending.call
        if call == NULL:
            return pending
        if self.waiting is not None:
            self.waiting.append(pending)
            return pending
        if self.locked and call.kind in (CallKind.roll_back, CallKind.write):
            caller.lock_holders.discard(self)
        if call.kind == CallKind.roll_back:
            if not self.locked:
                return caller.complete_without_sending(pending, None)
            self.add_txn_keys_to_request(call, {})
        elif self.has_failed():
            if call.kind == CallKind.write:
                self.release_locks()
            return caller.complete_without_sending(pending, self.failure)
        elif call.kind == CallKind.write:
            self.add_txn_keys_to_request(call, self.writes)
            if call.count == 0:
                return caller.complete_without_sending(pending, None)
        elif (call.kind == CallKind.lock or self.state.start_ts == 0) and caller.problem is None:
            pending.transaction = self
            self.waiting = []
        call.transaction = self.state
        return caller.send(pending)

    cdef bint has_failed(self) except -1:
        cdef TikvCallSender caller = self.access.caller
        if self.failure is None and self.state.began_ns != 0 and now_ns() - self.state.began_ns > caller.timeout_ns:
            self.failure = caller.contract.AccessError(
                FAILED, "timeout", "the transaction is older than tikv.timeout"
            )
        return self.failure is not None

    cdef add_txn_keys_to_request(self, KeyValueCall* call, dict writes):
        for key, value in writes.items():
            self.access.add_write(call, key, value).is_locked = key in self.locked
        for key in self.locked:
            if key not in writes:
                self.access.add_key(call, key).is_locked = True

    cdef on_call_completed(self, KeyValueCall* call, error):
        """Store the timestamps and locks that a completed call acquired, and send the calls queued behind it."""
        cdef size_t row
        self.state = call.transaction
        self.failure = error
        if call.kind == CallKind.lock and error is None:  # otherwise the engine removes the locks of this call
            self.access.caller.keep_locks_alive(self)
            for row in range(call.count):
                key = row_key_without_prefix(call, row)
                self.locked[key] = row_value_or_none(call, row)
                if self.local_values is not None:
                    self.local_values.update({key: self.locally_cached_value(key)})
        waiting, self.waiting = self.waiting, None
        for pending in waiting:
            self.send(pending)
