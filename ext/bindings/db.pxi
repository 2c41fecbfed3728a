# Sends and counts a scenario's database calls and transactions. Part of workload.pyx. The uncommon cases are in
# ycsbpy/scenario/db.py.

from posix.time cimport CLOCK_MONOTONIC, clock_gettime, timespec


cdef enum CallCategory:  # determines how a call's result is counted
    VALUE
    VALUES
    PAIRS
    WRITE
    SWAP
    ROWS
    REPLY
    COMPOSITE  # consists of other calls, which are counted separately


cdef enum TransactionState:
    WORKING
    COMMITTING
    BACKING_OFF


cdef struct CallSums:
    uint64_t calls
    uint64_t keys_found
    uint64_t keys_absent
    uint64_t bytes_read
    uint64_t bytes_written
    uint64_t rows_changed
    uint64_t transactions
    uint64_t repeated_transactions
    uint64_t swaps
    uint64_t lost_swaps
    int64_t own_ns
    int64_t paused_ns
    int64_t own_in_transactions_ns


@cython.final
cdef class _KeyCallCounts:
    """Counters for one key-value method, such as `db.get`."""

    cdef readonly uint64_t count
    cdef readonly uint64_t failed
    cdef readonly int64_t sum_ns
    cdef readonly int64_t max_ns
    cdef readonly set places
    cdef bint needs_locations

    def __cinit__(self):
        self.places = set()
        self.needs_locations = True

    cdef void record_call(self, int64_t began_ns, bint has_failed) noexcept:
        cdef int64_t ns = monotonic_ns() - began_ns
        self.count += 1
        self.failed += has_failed
        self.sum_ns += ns
        self.max_ns = max(self.max_ns, ns)


@cython.final
cdef class DbCallCounters:
    cdef readonly CallSums db_call_stats
    cdef readonly dict custom_event_counts
    cdef readonly dict expected_error_counts
    cdef public object statements
    cdef readonly dict stats_by_kv_method

    def __cinit__(self):
        self.custom_event_counts = {}
        self.expected_error_counts = {}
        self.statements = {}
        self.stats_by_kv_method = {}

    def count_retried_statement(self, int64_t backoff_ns):
        self.db_call_stats.calls += 1
        self.db_call_stats.repeated_transactions += 1
        self.db_call_stats.paused_ns += backoff_ns

    cdef _KeyCallCounts counters_for_kv_method(self, str name):
        counts = self.stats_by_kv_method.get(name)
        if counts is None:
            counts = self.stats_by_kv_method[name] = _KeyCallCounts()
        return <_KeyCallCounts> counts


cdef inline int64_t monotonic_ns() noexcept:
    cdef timespec now
    clock_gettime(CLOCK_MONOTONIC, &now)
    return <int64_t> now.tv_sec * 1_000_000_000 + now.tv_nsec


cdef inline size_t bytes_length(data) noexcept:
    """Return the length of a bytes object, or 0 for other types, which the drivers reject."""
    return PyBytes_GET_SIZE(data) if isinstance(data, bytes) else 0


cdef size_t total_key_value_bytes(pairs) except? 0:
    cdef size_t size = 0
    for key, value in pairs.items():
        size += bytes_length(key) + bytes_length(value)
    return size


cdef class DbHandleBase:
    """DbHandleBase(table, calls)\n--\n\n"""

    cdef readonly object _table
    cdef readonly object _session
    cdef readonly DbCallCounters _db_call_counters
    cdef readonly DbHandleBase _non_txn_db  # in a transaction: the db of the enclosing operation
    cdef readonly Py_ssize_t _pending_calls  # calls that were made and have not ended
    cdef public Py_ssize_t _writes_possibly_applied  # writes that may have taken effect
    cdef public object _unhandled_db_error
    cdef public object _pending_script_error  # for a coroutine that nobody has awaited, or a failed rollback
    cdef public dict _txn_event_counts  # a transaction's event counts; discarded if it is retried
    cdef public dict _txn_tolerated_error_counts  # a transaction's expected outcomes; discarded if it is retried
    cdef size_t _written  # bytes written by a transaction; counted when it commits
    cdef uint64_t _rows_changed  # likewise
    cdef Py_ssize_t _in_flight
    cdef int64_t _code_since_ns
    cdef bint _has_called
    cdef object _try_merge  # in a batch of a load: `InsertBuffer.try_add`
    cdef object _merged_result  # the result of each insert that `_try_merge` accepts

    def __cinit__(self, table, calls):
        self._table = table
        self._session = calls

    def get(self, key, *, lock=True):
        """Read a key's value, or ``None`` if it is missing. A pessimistic transaction locks the key, unless ``lock`` is
        false."""
        return self.track_key_value_call("db.get", self._session.get(key, for_update=lock), VALUE, key, 0)

    def get_many(self, keys, *, lock=True):
        """Read several keys, and return those that exist with their values."""
        keys = tuple(keys)
        return self.track_key_value_call("db.get_many", self._session.get_many(keys, for_update=lock), VALUES, keys, 0)

    def put(self, key, value, *, ttl=None):
        """Write a key. On TiKV's raw API, the key expires after ``ttl`` seconds; the default is ``tikv.ttl``."""
        return self.track_key_value_call(
            "db.put", self._session.put(key, value, ttl=ttl), WRITE, bytes_length(key) + bytes_length(value), 1
        )

    def put_many(self, pairs, *, ttl=None):
        """Write several keys. With TiKV's non-transactional API (RawKV), this is not atomic."""
        cdef dict plain = pairs if type(pairs) is dict else dict(pairs)
        return self.track_key_value_call(
            "db.put_many", self._session.put_many(plain, ttl=ttl), WRITE, total_key_value_bytes(plain), 1
        )

    def delete(self, key):
        """Delete a key, if it exists."""
        return self.track_key_value_call("db.delete", self._session.delete(key), WRITE, bytes_length(key), 1)

    def delete_many(self, keys):
        """Delete several keys. With TiKV's non-transactional API (RawKV), this is not atomic."""
        cdef dict different = dict.fromkeys(keys)
        call = self._session.delete_many(list(different))
        return self.track_key_value_call("db.delete_many", call, WRITE, total_key_value_bytes(different), 1)

    def compare_and_swap(self, key, expected, value, *, ttl=None):
        """Write a key only if it has the ``expected`` value, and return whether it was written.

        ``None`` expects a missing key. This needs ``Scenario(atomic=True)`` and, on TiKV, the non-transactional API
        (RawKV).
        """
        call = (self._non_txn_db or self)._session.compare_and_swap(key, expected, value, ttl=ttl)
        return self.track_key_value_call("db.compare_and_swap", call, SWAP, bytes_length(key) + bytes_length(value), 1)

    def sql(self, text, /, *values):
        """Execute a statement on PostgreSQL or MySQL, with ``values`` as the parameters ``$1``, ``$2`` and so on.
        Return the rows as a list of tuples. The list's ``changed`` is the number of rows inserted, updated or
        deleted."""
        if self._try_merge is not None and (size := self._try_merge(text, values)) is not None:
            return self.make_buffered_insert_awaitable(size)
        try:
            request = self._session.sql(text, values)
        except AttributeError:
            if hasattr(self._session, "sql"):
                raise
            raise self._sql_unsupported_error() from None
        cdef _MeasuredDbCall call = self.track_call(request, ROWS, text, 0)
        call.values = values
        return call

    def command(self, *words):
        """Send a Redis or MongoDB command, and return the response.

        - Redis: pass the command and its arguments, as in ``db.command("GET", key)``, or a list of commands to send as
          one pipeline. The response consists of ``bytes``, numbers, lists and ``None``.
        - MongoDB: pass a command document. The response is a document.
        """
        send = getattr(self._session, "command", None)
        if send is None:
            raise self._commands_unsupported_error()
        if self._unhandled_db_error is not None:
            self._raise_if_transaction_aborted()
        return self.track_call(send(words), REPLY, None, 0)

    def _measure_db_request(self, call):
        return self.track_call(call, REPLY, None, 0)

    def _wrap_scan_with_metrics(self, call):
        return self.track_key_value_call("db.scan", call, PAIRS, None, 0)

    def _wrap_with_error_tracking(self, calls, writes):
        return self.track_call(calls, COMPOSITE, None, writes)

    def _run_transaction(self, work, tuple arguments not None, dict mode not None):
        return make_transaction(self, work, arguments, mode)

    cdef _BufferedInsertAwaitable make_buffered_insert_awaitable(self, size_t size):
        cdef _BufferedInsertAwaitable call = _BufferedInsertAwaitable.__new__(_BufferedInsertAwaitable)
        call.db = self
        self._pending_calls += 1
        self._db_call_counters.db_call_stats.calls += 1
        self.count_write(size, 1)
        return call

    cdef _MeasuredDbCall track_key_value_call(self, str name, awaitable, CallCategory category, subject, int writes):
        cdef _MeasuredDbCall call = self.track_call(awaitable, category, subject, writes)
        call.counts = self.call_counters().counters_for_kv_method(name)
        if call.counts.needs_locations:
            call.counts.needs_locations = self._save_caller_location(call.counts.places, call.counts.count)
        return call

    cdef _MeasuredDbCall track_call(self, awaitable, CallCategory category, subject, int writes):
        cdef _MeasuredDbCall call = _MeasuredDbCall.__new__(_MeasuredDbCall)
        call.db = self
        call.awaitable = awaitable
        call.category = category
        call.subject = subject
        call.writes = writes
        self._pending_calls += 1
        return call

    cdef int add_response_to_call_stats(self, CallCategory category, subject, response) except -1:
        cdef CallSums* db_call_stats = &self._db_call_counters.db_call_stats
        if category == VALUE and response is None:
            db_call_stats.keys_absent += 1
        elif category == VALUE:
            db_call_stats.keys_found += 1
            db_call_stats.bytes_read += bytes_length(subject) + bytes_length(response)
        elif category == VALUES:
            db_call_stats.keys_found += len(response)
            db_call_stats.bytes_read += total_key_value_bytes(response)
            if len(response) < len(subject):
                db_call_stats.keys_absent += len(set(subject)) - len(response)
        elif category == PAIRS:
            db_call_stats.keys_found += len(response)
            db_call_stats.keys_absent += not response
            for key, value in response:
                db_call_stats.bytes_read += bytes_length(key) + bytes_length(value)
        elif category == ROWS:
            if len(response) != 0:
                db_call_stats.keys_found += len(response)
                db_call_stats.bytes_read += <size_t> response._bytes_read
            elif response._is_query:
                db_call_stats.keys_absent += 1
            self.count_write(response._bytes_written, response.changed)
        elif category == SWAP:
            db_call_stats.swaps += 1
            if response[0]:
                db_call_stats.bytes_written += <size_t> subject
            else:
                db_call_stats.lost_swaps += 1
        elif category == WRITE:
            self.count_write(subject, 0)
        return 0

    cdef void count_write(self, size_t size, uint64_t rows) noexcept:
        if self._non_txn_db is None:
            self._db_call_counters.db_call_stats.bytes_written += size
            self._db_call_counters.db_call_stats.rows_changed += rows
        else:
            self._written += size
            self._rows_changed += rows

    cdef DbCallCounters call_counters(self):
        if self._db_call_counters is None:  # a scenario's check, whose counters are never read
            self._db_call_counters = DbCallCounters()
        return self._db_call_counters

    cdef void pause_python_code_timer(self) noexcept:
        """Stop timing the scenario's Python code, because the operation now waits for the database."""
        cdef DbHandleBase operation_db = self if self._non_txn_db is None else self._non_txn_db
        cdef int64_t own_ns
        if operation_db._in_flight == 0 and operation_db._code_since_ns != 0:
            own_ns = monotonic_ns() - operation_db._code_since_ns
            operation_db._db_call_counters.db_call_stats.own_ns += own_ns
            if self._non_txn_db is not None and self._has_called:
                operation_db._db_call_counters.db_call_stats.own_in_transactions_ns += own_ns
        self._has_called = True
        operation_db._in_flight += 1

    cdef void resume_python_code_timer(self) noexcept:
        cdef DbHandleBase operation_db = self if self._non_txn_db is None else self._non_txn_db
        operation_db._in_flight -= 1
        if operation_db._in_flight == 0:
            operation_db._code_since_ns = monotonic_ns()

    cdef int check_unhandled_errors(self) except -1:
        if self._pending_calls or self._unhandled_db_error is not None or self._pending_script_error is not None:
            self._raise_unhandled_errors()
        return 0


@cython.final
cdef class _MeasuredDbCall(_DelegatingCoroutine):
    """Wraps one database call of a scenario, and updates the call statistics when it completes.

    The field `subject` describes the request: the keys of a read, the byte size of a write, or the text of an SQL
    statement.
    """

    cdef DbHandleBase db
    cdef object awaitable
    cdef object subject
    cdef tuple values  # a statement's parameters, until its retries begin
    cdef CallCategory category
    cdef int writes
    cdef _KeyCallCounts counts  # None for statements and commands, which their sessions count
    cdef int64_t began_ns

    cdef object start_coroutine(self):
        cdef DbCallCounters call_counters = self.db.call_counters()
        self.db._writes_possibly_applied += self.writes
        if self.category != COMPOSITE:
            call_counters.db_call_stats.calls += 1
            self.db.pause_python_code_timer()
        if self.counts is not None:
            self.began_ns = monotonic_ns()
        awaitable, self.awaitable = self.awaitable, None
        return awaitable

    cdef object on_result(self, response):
        self.db.add_response_to_call_stats(self.category, self.subject, response)
        if self.category == SWAP:
            response = response[0]
        self.record_call_end(False)
        return response

    cdef object on_error(self, error):
        values, self.values = self.values, None
        if values is not None and getattr(error, "is_autocommit_conflict", False):
            return self.delegate_to(self.db._retry_statement(error, self.subject, values))
        self.record_call_end(True)
        self.db._record_failure(error, self.writes)
        raise error

    cdef void record_call_end(self, bint has_failed) noexcept:
        if self.counts is not None:
            self.counts.record_call(self.began_ns, has_failed)
        self.db._pending_calls -= 1
        if self.category != COMPOSITE:
            self.db.resume_python_code_timer()


@cython.final
@cython.no_gc
@cython.freelist(8)
cdef class _BufferedInsertAwaitable:
    """The awaitable that `db.sql` returns when a load only buffers the row for a later bulk insert.

    It completes at once, which avoids the overhead of tracking a real database call.
    """

    cdef DbHandleBase db  # None once the call was awaited

    def __await__(self):
        return self

    def send(self, _):
        raise StopIteration(self.result())

    def throw(self, error, *_):
        raise error

    def close(self):
        pass

    cdef object result(self):
        db, self.db = self.db, None
        if db is None:
            raise RuntimeError("cannot reuse already awaited coroutine")
        db._pending_calls -= 1
        return db._merged_result


cdef PySendResult await_buffered_insert(call, _, PyObject** result_out) except PYGEN_ERROR:
    result_out[0] = NULL
    result = (<_BufferedInsertAwaitable> call).result()
    Py_INCREF(result)
    result_out[0] = <PyObject*> result
    return PYGEN_RETURN


@cython.final
cdef class _RetryingTransaction(_DelegatingCoroutine):
    """Runs `work` in a new transaction and commits, retrying after conflicts."""

    cdef DbHandleBase outer
    cdef DbHandleBase db
    cdef object work
    cdef tuple arguments
    cdef Draw draw  # if set, replaces the arguments; restarted for each attempt
    cdef dict mode  # the arguments of `begin`
    cdef object response
    cdef TransactionState state
    cdef Py_ssize_t conflicts
    cdef int64_t began_ns
    cdef int64_t failed_ns
    cdef int64_t commit_began_ns

    cdef object start_coroutine(self):
        cdef DbCallCounters call_counters = self.outer.call_counters()
        call_counters.db_call_stats.transactions += 1
        self.began_ns = monotonic_ns()
        return self.start_attempt()

    cdef object start_attempt(self):
        table = self.outer._table
        self.state = WORKING
        self.db = None
        self.db = type(self.outer)(table, self.outer._session.begin(**self.mode))
        self.db._non_txn_db = self.outer
        self.db._db_call_counters = self.outer._db_call_counters
        if self.draw is None:
            return self.work(self.db, *self.arguments)
        if self.conflicts:
            self.draw._restart_rng()
        return self.work(self.db, self.draw)

    cdef object on_result(self, response):
        cdef CallSums* db_call_stats = &self.outer._db_call_counters.db_call_stats
        if self.state == WORKING:
            self.db.check_unhandled_errors()
            if self.outer._pending_script_error is not None:
                raise self.outer._pending_script_error
            self.response = response
            self.state = COMMITTING
            self.db.pause_python_code_timer()
            self.commit_began_ns = monotonic_ns()
            return self.delegate_to(self.db._session.commit())
        self.outer.resume_python_code_timer()
        if self.state == COMMITTING:
            self.outer._db_call_counters.counters_for_kv_method("commit").record_call(self.commit_began_ns, False)
            db_call_stats.bytes_written += self.db._written
            db_call_stats.rows_changed += self.db._rows_changed
            self.record_event_and_error_counts()
            return self.response
        self.conflicts += 1
        db_call_stats.repeated_transactions += 1
        db_call_stats.paused_ns += monotonic_ns() - self.failed_ns
        self.outer._pending_script_error = None  # the conflict may have come between making a coroutine and awaiting it
        return self.delegate_to(self.start_attempt())

    cdef object on_error(self, error):
        if self.db is None:
            raise error
        if self.state == BACKING_OFF:
            self.outer.resume_python_code_timer()
            self.record_event_and_error_counts()
            raise error
        if self.state == WORKING:
            self.db.pause_python_code_timer()
        else:
            self.outer._db_call_counters.counters_for_kv_method("commit").record_call(self.commit_began_ns, True)
        self.state = BACKING_OFF
        self.failed_ns = monotonic_ns()
        seconds = (self.failed_ns - self.began_ns) / 1e9
        return self.delegate_to(self.db._roll_back_and_back_off(error, self.conflicts, seconds))

    cdef int record_event_and_error_counts(self) except -1:
        if self.db._txn_event_counts is not None:
            merge_counter_dicts(self.outer._db_call_counters.custom_event_counts, self.db._txn_event_counts)
        if self.db._txn_tolerated_error_counts is not None:
            merge_counter_dicts(self.outer._db_call_counters.expected_error_counts, self.db._txn_tolerated_error_counts)
        return 0


cdef int merge_counter_dicts(dict totals, dict counts) except -1:
    for name, amount in counts.items():
        totals[name] = totals.get(name, 0) + amount
    return 0


cdef _RetryingTransaction make_transaction(DbHandleBase outer, work, tuple arguments, dict mode):
    cdef _RetryingTransaction transaction = _RetryingTransaction.__new__(_RetryingTransaction)
    transaction.outer = outer
    transaction.work = work
    transaction.arguments = arguments
    transaction.mode = mode
    return transaction


set_send_slot(<PyTypeObject*> _MeasuredDbCall, resume_delegating_coroutine)
set_send_slot(<PyTypeObject*> _RetryingTransaction, resume_delegating_coroutine)
set_send_slot(<PyTypeObject*> _BufferedInsertAwaitable, await_buffered_insert)
