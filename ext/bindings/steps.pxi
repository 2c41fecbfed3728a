# Chooses a scenario's operations and calls their functions. Part of workload.pyx. The uncommon cases are in
# ycsbpy/scenario/step_executor.py.

from cpython.contextvars cimport get_value


cdef class OperationChooser:
    cdef OperationRngFactory _choices
    cdef int _first_kind

    def __init__(self, seed, weights, int first_kind):
        self._choices = OperationRngFactory(seed, PHASE_RUN, weights)
        self._first_kind = first_kind

    def draw(self, int phase, uint64_t number):
        cdef PhaseKind phase_kind = to_phase_enum(phase)
        cdef CxxPerOperationRng draws
        cdef Operation operation = Operation.__new__(Operation)
        assert phase_kind != PhaseKind.load, "only ScenarioDataLoader draws the operations of a load"
        draws.seed_for_operation(self._choices._seed, phase_kind, number)
        operation.key = b""
        operation.number = number
        operation.kind = self._first_kind + draws.weighted_index(self._choices._sums)
        return operation


@cython.final
cdef class CurrentDbHandleHolder:
    cdef public DbHandleBase db


cdef class ScenarioFunctionCaller:
    cdef readonly DbCallCounters call_counters
    cdef object _function
    cdef object _table
    cdef object _access
    cdef OperationRngFactory _source
    cdef dict _mode  # the arguments of `begin`; None without a transaction
    cdef bint _has_sessions
    cdef object _db_type
    cdef object _client
    cdef object _done

    def __init__(self, function, table, OperationRngFactory source not None, dict mode, *, db_type, client, done):
        self.call_counters = DbCallCounters()
        self._function = function
        self._table = table
        self._access = table.backend
        self._source = source
        self._mode = mode
        self._has_sessions = table.has_session_per_client
        self._db_type = db_type
        self._client = client
        self._done = done

    def execute(self, Operation operation not None):
        cdef _ScenarioOperationCoroutine execution = _ScenarioOperationCoroutine.__new__(_ScenarioOperationCoroutine)
        execution.step = self
        execution.number = operation.number
        execution.seconds = operation.seconds if operation.has_time else NAN
        calls = self._access.session() if self._has_sessions else self._access
        execution.db = self._db_type(self._table, calls)
        return execution


@cython.final
cdef class _ScenarioOperationCoroutine(_DelegatingCoroutine):
    """An awaitable that runs one benchmark operation by calling the user's Python function."""

    cdef ScenarioFunctionCaller step
    cdef uint64_t number
    cdef double seconds
    cdef DbHandleBase db
    cdef CurrentDbHandleHolder client

    cdef object start_coroutine(self):
        cdef ScenarioFunctionCaller step = self.step
        cdef _RetryingTransaction transaction
        self.db._db_call_counters = step.call_counters
        self.db._code_since_ns = monotonic_ns()
        self.client = get_value(step._client)
        if self.client is not None:
            self.client.db = self.db
        cdef Draw draw = make_draw(step._source, self.number, self.seconds)
        if step._mode is None:
            return step._function(self.db, draw)
        transaction = make_transaction(self.db, step._function, None, step._mode)
        transaction.draw = draw
        return transaction

    cdef object on_result(self, response):
        self.db.check_unhandled_errors()
        if self.step._has_sessions:
            self.db._session.raise_if_transaction_open()
        self.finish_operation()
        return self.step._done

    cdef object on_error(self, error):
        self.finish_operation()
        return self.step._result_of_error(self.db, error)

    cdef finish_operation(self):
        self.db.pause_python_code_timer()  # never ended, so that leftover calls add no time to the scenario's code
        if self.client is not None:
            self.client.db = None
        if self.step._has_sessions:
            self.db._session.release()


cdef enum:
    MAX_TRANSACTION_BYTES = 8 << 20  # far below TiDB's limit of 100 MiB, which also counts index entries
    MAX_OFFERED_RECORDS = 1000
    MAX_OFFERED_BYTES = 256 << 10


@cython.final
cdef class RecordRangeLoader(_DelegatingCoroutine):
    cdef DbHandleBase db
    cdef object function
    cdef Draw batch_draw  # has the seed and the time
    cdef object end_record
    cdef object size_limits
    cdef uint64_t first  # the number of the first record
    cdef uint64_t size
    cdef uint64_t count  # records loaded so far
    cdef Draw draw  # of the current call
    cdef size_t written_before_call

    def __init__(self, DbHandleBase db not None, function, Draw batch_draw not None, records, size_limits):
        self.db, self.function, self.batch_draw, self.size_limits = db, function, batch_draw, size_limits
        self.end_record = db._session.end_record
        db._try_merge, db._merged_result = db._session.try_merge, db._session.result_for_buffered_insert()
        self.first, self.size = records.start, len(records)

    cdef object start_coroutine(self):
        return self.call_step(1)

    cdef object call_step(self, uint64_t offered):
        self.draw = make_draw(self.batch_draw._source, self.first + self.count, self.batch_draw._seconds)
        self.draw._records_offered, self.written_before_call = offered, self.db._written
        return self.function(self.db, self.draw)

    cdef uint64_t next_offer(self, uint64_t taken) except? 0:
        """Return how many records the next `Batch` may take. Batches grow gradually, and only if the records are small,
        because the size of the transaction is checked only between calls."""
        cdef uint64_t record_bytes = (self.db._written - self.written_before_call) // taken + 1
        return min(4 * taken, <uint64_t> MAX_OFFERED_RECORDS, <uint64_t> MAX_OFFERED_BYTES // record_bytes + 1)

    cdef object on_result(self, response):
        self.db.check_unhandled_errors()
        self.end_record()
        cdef uint64_t taken = self.draw._records_taken or 1
        cdef uint64_t limit = min(self.size, <uint64_t> self.size_limits.max_transaction_records)
        self.count += taken
        if self.count >= limit or self.db._written >= MAX_TRANSACTION_BYTES:
            return self.count
        return self.delegate_to(self.call_step(min(self.next_offer(taken), limit - self.count)))

    cdef object on_error(self, error):
        raise error


set_send_slot(<PyTypeObject*> _ScenarioOperationCoroutine, resume_delegating_coroutine)
set_send_slot(<PyTypeObject*> RecordRangeLoader, resume_delegating_coroutine)
