# The operations of a scenario: which step each one is, its calls, and their counts. Part of workload.pyx. What is rare
# is in ycsbpy/scenario/.

from cpython.contextvars cimport get_value
from posix.time cimport CLOCK_MONOTONIC, clock_gettime, timespec


cdef enum Asked:  # by a call
    VALUE
    VALUES
    PAIRS
    WRITE
    SWAP
    OTHER_CALLS  # it consists of calls that count by themselves


cdef class StepSource:
    cdef DrawSource _choices
    cdef int _first_kind
    cdef int _load_kind
    cdef object _first
    cdef object _next
    cdef object _first_failed
    cdef set _loading

    def __init__(self, seed, weights, int first_kind, int load_kind, first_record):
        self._choices = DrawSource(seed, DOMAIN_RUN, weights)
        self._first_kind = first_kind
        self._load_kind = load_kind
        self._first = self._next = first_record
        self._first_failed = INFINITY
        self._loading = set()

    def draw(self, int phase, uint64_t number):
        cdef Domain domain = domain_of(phase)
        cdef CxxDraws draws
        cdef Operation operation = Operation.__new__(Operation)
        operation.key = b""
        if domain == Domain.load:
            record = self._first + number
            self._loading.add(record)
            self._next = record + 1
            operation.number = record
            operation.kind = self._load_kind
        else:
            draws.start(self._choices._seed, domain, number)
            operation.number = number
            operation.kind = self._first_kind + draws.weighted(self._choices._sums)
        return operation

    def completed(self, int phase, Operation operation not None, result):
        if domain_of(phase) == Domain.load:
            record = <object> operation.number
            self._loading.discard(record)
            if result.outcome:
                self._first_failed = min(self._first_failed, record)

    def _loaded_records(self):
        return min(self._loading | {self._next, self._first_failed}) - self._first


cdef struct Sums:
    uint64_t calls
    uint64_t keys_found
    uint64_t keys_absent
    uint64_t bytes_read
    uint64_t bytes_written
    uint64_t transactions
    uint64_t repeated_transactions
    uint64_t swaps
    uint64_t lost_swaps
    int64_t own_ns
    int64_t paused_ns


@cython.final
cdef class Tally:
    cdef readonly Sums sums
    cdef readonly dict events

    def __cinit__(self):
        self.events = {}


cdef inline int64_t monotonic_ns() noexcept:
    cdef timespec now
    clock_gettime(CLOCK_MONOTONIC, &now)
    return <int64_t> now.tv_sec * 1_000_000_000 + now.tv_nsec


cdef inline size_t size_of(data) noexcept:
    """The drivers refuse what is not bytes."""
    return PyBytes_GET_SIZE(data) if isinstance(data, bytes) else 0


cdef size_t size_of_pairs(pairs) except? 0:
    cdef size_t size = 0
    for key, value in pairs.items():
        size += size_of(key) + size_of(value)
    return size


cdef class DbCalls:
    cdef readonly object _table
    cdef readonly object _calls
    cdef readonly Tally _tally
    cdef readonly DbCalls _outer  # of a transaction: that of its operation
    cdef readonly Py_ssize_t _open  # calls that were made and have not ended
    cdef public Py_ssize_t _writes  # that may have taken effect
    cdef public object _failure
    cdef public object _forgotten  # the exception for a coroutine that nobody has awaited
    cdef public dict _events  # of a transaction; they count unless it is repeated
    cdef size_t _written  # bytes of a transaction; they count when it is committed
    cdef Py_ssize_t _in_flight
    cdef int64_t _own_since_ns

    def __cinit__(self, table, calls):
        self._table = table
        self._calls = calls

    def get(self, key, *, lock=True):
        return self.begun(self._calls.get(key, to_write=lock), VALUE, key, 0)

    def get_many(self, keys, *, lock=True):
        keys = tuple(keys)
        return self.begun(self._calls.get_many(keys, to_write=lock), VALUES, keys, 0)

    def put(self, key, value, *, ttl=None):
        return self.begun(self._calls.put(key, value, ttl=ttl), WRITE, size_of(key) + size_of(value), 1)

    def put_many(self, pairs, *, ttl=None):
        cdef dict plain = pairs if type(pairs) is dict else dict(pairs)
        return self.begun(self._calls.put_many(plain, ttl=ttl), WRITE, size_of_pairs(plain), 1)

    def delete(self, key):
        return self.begun(self._calls.delete(key), WRITE, size_of(key), 1)

    def delete_many(self, keys):
        cdef dict different = dict.fromkeys(keys)
        return self.begun(self._calls.delete_many(list(different)), WRITE, size_of_pairs(different), 1)

    def compare_and_swap(self, key, expected, value, *, ttl=None):
        call = self._table.access.compare_and_swap(key, expected, value, ttl=ttl)
        return self.begun(call, SWAP, size_of(key) + size_of(value), 1)

    def _scanned(self, call):
        return self.begun(call, PAIRS, None, 0)

    def _combined(self, calls, writes):
        return self.begun(calls, OTHER_CALLS, None, writes)

    cdef object begun(self, call, Asked asked, subject, int writes):
        self._open += 1
        return self._answer(call, asked, subject, writes)

    async def _answer(self, call, int asked, subject, int writes):
        """`subject` is what a read asks for, or the size of a write."""
        cdef Tally tally = self.tally()
        self._writes += writes
        if asked != OTHER_CALLS:
            tally.sums.calls += 1
            self.begin_waiting()
        try:
            answer = await call
        except BaseException as error:
            self._note_failure(error, writes)
            raise
        finally:
            self._open -= 1
            if asked != OTHER_CALLS:
                self.end_waiting()
        self.count_answer(<Asked> asked, subject, answer)
        return answer[0] if asked == SWAP else answer

    cdef int count_answer(self, Asked asked, subject, answer) except -1:
        cdef Sums* sums = &self._tally.sums
        if asked == VALUE and answer is None:
            sums.keys_absent += 1
        elif asked == VALUE:
            sums.keys_found += 1
            sums.bytes_read += size_of(subject) + size_of(answer)
        elif asked == VALUES:
            sums.keys_found += len(answer)
            sums.bytes_read += size_of_pairs(answer)
            if len(answer) < len(subject):
                sums.keys_absent += len(set(subject)) - len(answer)
        elif asked == PAIRS:
            sums.keys_found += len(answer)
            sums.keys_absent += not answer
            for key, value in answer:
                sums.bytes_read += size_of(key) + size_of(value)
        elif asked == SWAP:
            sums.swaps += 1
            if answer[0]:
                sums.bytes_written += <size_t> subject
            else:
                sums.lost_swaps += 1
        elif asked == WRITE and self._outer is not None:
            self._written += <size_t> subject
        elif asked == WRITE:
            sums.bytes_written += <size_t> subject
        return 0

    cdef Tally tally(self):
        if self._tally is None:  # nobody asks what a check has done
            self._tally = Tally()
        return self._tally

    cdef void begin_waiting(self) noexcept:
        """The operation's own time is that in which it waits for no call."""
        cdef DbCalls whole = self if self._outer is None else self._outer
        if whole._in_flight == 0 and whole._own_since_ns != 0:
            whole._tally.sums.own_ns += monotonic_ns() - whole._own_since_ns
        whole._in_flight += 1

    cdef void end_waiting(self) noexcept:
        cdef DbCalls whole = self if self._outer is None else self._outer
        whole._in_flight -= 1
        if whole._in_flight == 0:
            whole._own_since_ns = monotonic_ns()

    cdef int check(self) except -1:
        if self._open or self._failure is not None or self._forgotten is not None:
            self._raise_overlooked()
        return 0

    async def _committed(self, work, tuple arguments, pessimistic):
        cdef DbCalls db
        cdef Tally tally = self.tally()
        cdef int64_t began_ns = monotonic_ns()
        cdef int64_t failed_ns
        cdef Py_ssize_t conflicts = 0
        tally.sums.transactions += 1
        while True:
            transaction = self._table.access.begin(pessimistic=pessimistic)
            db = type(self)(self._table, transaction)
            db._outer = self
            db._tally = tally
            try:
                answer = await work(db, *arguments)
                db.check()
                if self._forgotten is not None:
                    raise self._forgotten
                self.begin_waiting()
                try:
                    await transaction.commit()
                finally:
                    self.end_waiting()
                tally.sums.bytes_written += db._written
                return answer
            except BaseException as error:
                failed_ns = monotonic_ns()
                self.begin_waiting()
                try:
                    await db._prepare_repetition(error, conflicts, (failed_ns - began_ns) / 1e9)
                finally:
                    self.end_waiting()
                conflicts += 1
                tally.sums.repeated_transactions += 1
                tally.sums.paused_ns += monotonic_ns() - failed_ns
                db._events = None
                self._forgotten = None  # the conflict may have come between making a coroutine and awaiting it
            finally:
                if db._events is not None:
                    for name, amount in db._events.items():
                        tally.events[name] = tally.events.get(name, 0) + amount


cdef class StepCall:
    cdef readonly Tally tally
    cdef object _function
    cdef object _table
    cdef object _access
    cdef DrawSource _source
    cdef object _pessimistic  # None: the step is no transaction
    cdef object _db_type
    cdef object _client
    cdef object _done

    def __init__(self, function, table, DrawSource source not None, pessimistic, *, db_type, client, done):
        self.tally = Tally()
        self._function = function
        self._table = table
        self._access = table.access
        self._source = source
        self._pessimistic = pessimistic
        self._db_type = db_type
        self._client = client
        self._done = done

    async def perform(self, Operation operation not None):
        cdef DbCalls db = self._db_type(self._table, self._access)
        db._tally = self.tally
        db._own_since_ns = monotonic_ns()
        client = get_value(self._client)
        if client is not None:
            client.db = db
        try:
            if self._pessimistic is None:
                await self._function(db, Draw.__new__(Draw, self._source, operation.number))
                db.check()
            else:
                await db._committed(self._attempt, (operation.number,), self._pessimistic)
        except (Exception, SystemExit) as error:  # it is counted, and the run continues
            return self._failed(db, error)
        finally:
            db.begin_waiting()
            if client is not None:
                client.db = None
        return self._done

    def _attempt(self, db, number):
        return self._function(db, Draw.__new__(Draw, self._source, number))
