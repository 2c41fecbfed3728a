"""The performance-critical parts of a workload, compiled from C++ (``ext/common``) and Cython.

The module provides:

- the generation and scheduling of operations;
- checks for lost or corrupted writes;
- base classes for the asyncio clients.

It does no network I/O. Objects are not thread-safe, so each thread must clone the operation generator. The clones share
the state of inserts and deletes.
"""

import builtins
from asyncio import Task
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterable, Iterator, Mapping, Sequence
from contextvars import Context, ContextVar
from typing import Any, Final, NoReturn, final

from ycsbpy._native.channels import Rows

@final
class Operation:
    """A read, update, insert, scan, read-modify-write or delete to execute, with its key and data.

    `kind` is an ``OpKind``. `values` maps the fields to write to their values, in the order of the table's columns. A
    key or a value that is a ``str`` is encoded as UTF-8. `fields` names the fields to read, by default all.
    `scan_length` is the maximum number of records that a scan reads.
    """

    def __init__(
        self,
        number: int,
        kind: int,
        key: bytes | str,
        *,
        key_number: int = 0,
        fields: Sequence[str] | None = None,
        values: Mapping[str, bytes] | dict[str, str] | dict[str, bytes | str] | None = None,
        scan_length: int = 0,
    ) -> None: ...
    number: int
    """Operation number, from 0 (in a load: record number minus ``insertstart``)."""
    kind: int
    """An ``OpKind``, as a plain integer."""
    key: bytes
    """The key without the table's prefix."""
    key_number: int
    """The record number, before hashing."""
    fields: Sequence[str] | None
    """Fields to read; ``None``: all fields."""
    values: Mapping[str, bytes] | None
    """Fields to write."""
    scan_length: int
    def _set_time(self, offset_ns: int) -> None:
        """Set the time since the start of the phase, which a scenario gets as ``draw.seconds``."""

NONEXISTENT_RECORD_ID_BIT: Final[int]
"""A flag bit in ``Operation.key_number`` that makes a read miss on purpose.

The read uses a key that is never written, and that sorts next to the record's real key.
"""
PHASE_LOAD: Final[int]
PHASE_RUN: Final[int]
PHASE_WARMUP: Final[int]

@final
class OperationSource:
    """Generates the operations of a YCSB workload from a seed.

    Raises ``ValueError`` if the parameters are inconsistent; callers should validate them first.
    """

    def __init__(
        self,
        *,
        seed: int,
        proportions: Sequence[float],
        requestdistribution: str,
        scanlengthdistribution: str,
        fieldnames: Sequence[str],
        fieldlengthdistribution: str,
        fieldlengthhistogram: Sequence[int],
        readallfieldsbyname: bool,
        keyprefix: str,
        insertorder: str,
        firstinsert: int = 0,
        gaps: Sequence[range] = (),
        shard: int = 0,
        shards: int = 1,
        batchsize: int = 1,
        go_ycsb_values: bool = False,
        original: str = "",
        zipfian_slots: int = 0,
        zipfian_exponent: float = 0.99,
        absentreadfraction: float = 0,
        blindupdates: bool = False,
        minkeylength: int = 0,
        maxkeylength: int = 0,
        keylengthdistribution: str = "uniform",
        **numbers: float,
    ) -> None:
        """Create a generator of YCSB operations. Most arguments are the workload properties of the same names.

        - `proportions`: the frequency of each operation type, in the order of `OpKind`.
        - `fieldlengthhistogram`: the bucket counts of the field length histogram, if one is used.
        - `insertorder`: ``ordered``, ``hashed`` (as in Java YCSB) or ``hashed-big-endian`` (as in go-ycsb).
        - `firstinsert`: the number of the first record to insert. It is raised to at least `recordcount`.
        - `gaps`: sorted ranges of record numbers to skip, none below `insertstart`. `insertcount` excludes them.
        - `shard`, `shards`: this process's index, and the number of processes. Each process inserts different keys.
        - `go_ycsb_values`: whether `dataintegrity` uses go-ycsb's values instead of Java YCSB's.
        - `original`: `ycsb` or `go-ycsb` to reproduce that tool's generators; see `drawing.md`.
        - `zipfian_slots`: a fixed number of slots for `zipfian`, or 0.
        - `numbers`: all other numeric and boolean properties, such as `recordcount`; see `workload_spec.hpp`.
        """

    def clone(self) -> OperationSource: ...
    def set_value_seed(self, seed: int) -> None:
        """Set a separate seed for the contents of field values (default 0). Copies made later by `clone` inherit it."""

    def draw(self, phase_kind: int, operation_number: int) -> Operation:
        """Generate the operation with the given sequence number in the load, the run or the warm-up.

        The random choices depend only on the seed and the arguments. In a run or warm-up, an insert takes the next
        unused key, and a delete takes the oldest key. Raises ``ValueError`` if `phase_kind` is invalid.
        """

    def generate_of_type(self, kind: int, phase_kind: int, operation_number: int) -> Operation:
        """Generate operation `operation_number` with a fixed type, such as read or update, instead of a random one.

        A batch needs this, because all its rows must have the same type. Raises ``ValueError`` if `kind` is unknown or
        a scan.
        """

    def acknowledge(self, key_number: int, ok: bool) -> None:
        """Report whether the insert of record `key_number` in the run or the warm-up has succeeded.

        Reads and updates can target an inserted record only after its insert and all earlier ones have been reported.
        Ignores records that this generator did not insert.
        """

    def acknowledge_load_insert(self, number: int, ok: bool) -> None:
        """Report whether an insert of the initial data load has succeeded. `number` is the insert's sequence number."""

    @property
    def loaded_record_count(self) -> int:
        """The number of records that the load has written, up to the first failed or pending insert."""

    @property
    def finished_load_insert_count(self) -> int:
        """The count of the load's inserts before the first unfinished one. Failed inserts count as finished.

        For example, the count is 2 if inserts 0, 1 and 3 have finished.
        """

    def failed_load_inserts(self, start: int, stop: int) -> list[range]:
        """Return the sequence numbers of the load's failed inserts within [`start`, `stop`), as ranges.

        Each load generator numbers its inserts from 0. Inserts that are still in flight may yet fail.
        """

    @property
    def finished_insert_count(self) -> int:
        """The number of inserts that this process has finished without a gap, in the warm-up and the run.

        For example, the number is 2 if inserts 0, 1 and 3 have finished.
        """

    def failed_inserts(self, start: int, stop: int) -> list[range]:
        """Return the sequence numbers of the run's failed inserts within [`start`, `stop`), as ranges.

        Each load generator numbers its inserts from 0, including those of the warm-up.
        """

    def records_written_by_inserts(self, start: int, stop: int) -> list[range]:
        """Convert the insert sequence numbers [`start`, `stop`) to ranges of the record numbers that they write.

        Sequence number 0 is this process's first insert. The conversion also works for future inserts.
        """

    @property
    def missing_record_access_count(self) -> int:
        """The number of operations that accessed a record whose insert had failed.

        Key selection normally avoids such records, but gives up after a limited number of random tries.
        """

    @property
    def oldest_live_record(self) -> int:
        """The number of the oldest live record, which the next delete removes."""

    @property
    def readable_range_end(self) -> int:
        """The exclusive upper bound of the record indexes that operations can choose.

        It starts at the number of loaded records, and grows as inserts finish. See
        ``ext/common/generators/drawing.md``, section 4.
        """

    @property
    def issued_insert_count(self) -> int:
        """The number of inserts generated so far."""

    def expected_values(self, key: bytes, fields: Sequence[str]) -> dict[str, bytes]:
        """Return the values that a record's fields must have with ``dataintegrity``."""

    def is_expected_value(self, key: bytes, field: str, value: bytes) -> bool:
        """Return whether a field's value passes the ``dataintegrity`` check. Values from earlier releases pass too."""

    def key(self, record: int) -> bytes:
        """Return the key of a record, without the table's prefix."""

    def compute_workload_checksum(self, phase_kind: int, first: int, count: int, row: bool = False) -> int:
        """Generate `count` operations, and return a 64-bit hash of their bytes to check reproducibility.

        The result is the sum of the operations' hashes modulo 2^64, so a range can be hashed in pieces. If `row` is
        true, values are first encoded as go-ycsb rows. Nothing is sent to a database; all inserts are assumed to
        succeed.

        Releases the GIL. ``ext/common/generators/digest.hpp`` defines the hash.
        """

@final
class OperationRngFactory:
    """Creates the random generator (`Draw`) for each operation in a phase of a scenario.

    Each generator first chooses which of the scenario's functions to run, with probabilities proportional to `weights`.
    Raises ``ValueError`` if a weight is negative or all are 0.

    ``Draw.seconds`` raises ``unknown_time_error`` if the generator has no time, as when it is made ahead of time.
    """

    def __new__(
        cls,
        seed: int,
        phase_kind: int,
        weights: Iterable[float] = (1,),
        *,
        unknown_time_error: type[BaseException] = ...,
    ) -> OperationRngFactory: ...
    def rng_for_operation(self, number: int, same_time_as: Draw | None = None) -> Draw: ...

@final
class Draw:
    """The random generator of one operation.

    Its random values depend only on the seed, the phase, the operation's number and the earlier calls. Wrong arguments
    raise ``TypeError`` or ``ValueError``.
    """

    def __new__(cls, source: OperationRngFactory, number: int) -> Draw: ...
    @property
    def number(self) -> int:
        """The number of the operation in its phase, from 0."""

    @property
    def operation(self) -> int:
        """Which of the scenario's operation functions was randomly chosen to run, as an index from 0."""

    @property
    def seconds(self) -> float:
        """The time of the operation, in seconds since its phase began.

        With a target rate, it is when the operation was due, and otherwise when it began. A retry has the same time.
        """

    def restart(self) -> None:
        """Restart the random sequence, so that a retried transaction makes the same choices."""

    def uniform(self, n: int) -> int:
        """Return a uniformly distributed integer from 0 to n - 1."""

    def between(self, low: int, high: int) -> int:
        """Return a random integer from `low` to `high`, including both."""

    def zipfian(self, n: int, exponent: float = 0.99, *, scattered: bool = False) -> int:
        """Return a Zipf-distributed integer from 0 to n - 1. 0 is the most frequent, unless `scattered` is true."""

    def latest(self, n: int, exponent: float = 0.99) -> int:
        """Return a Zipf-distributed integer from 0 to n - 1, where n - 1 is the most frequent."""

    def hotspot(self, n: int, data: float = 0.2, operations: float = 0.8, *, scattered: bool = False) -> int:
        """Return a random integer from 0 to n - 1. The fraction `data` of them gets the share `operations` of draws.

        These hot integers are the lowest, unless `scattered` is true.
        """

    def normal(self, mean: float = 0.0, sigma: float = 1.0) -> float:
        """Return a normally distributed number with the standard deviation `sigma`."""

    def lognormal(self, median: float, sigma: float) -> float:
        """Return a positive number with a long tail, such as a size. Half of the results are below `median`.

        `sigma` is the standard deviation of the natural logarithm. With 1, the 99th percentile is about 10 medians.
        """

    def exponential(self, mean: float = 1.0) -> float:
        """Return an exponentially distributed number with this `mean`, such as an age or a lifetime."""

    def random(self) -> float:
        """Return a random number from 0 to less than 1."""

    def chance(self, probability: float) -> bool:
        """Return true with the given probability."""

    def choice[Item](self, items: Sequence[Item], weights: Iterable[float] | None = None) -> Item:
        """Return a random item, optionally chosen by `weights`."""

    def sample(self, n: int, count: int, exponent: float = 0) -> list[int]:
        """Return `count` distinct random integers from 0 to n - 1, unsorted. An `exponent` skews them like
        `zipfian`."""

    def text(self, length: int) -> str:
        """Return a string of random ASCII digits and letters in both cases."""

    def bytes(self, length: int) -> builtins.bytes:
        """Return random printable bytes, like the values of the core workload."""

def fnv64(number: int) -> int: ...
def format_record_key(number: int, *, prefix: str, zeropadding: int, order: str) -> bytes: ...
def encode_row(values: Mapping[str, bytes], columns: Mapping[str, int], any_names: bool = False) -> bytes:
    """Encode field values as a row in go-ycsb's format.

    `columns` maps field names to column numbers. A field that it does not list raises ``KeyError``. With `any_names`,
    such a field is instead stored together with its name.

    Fields are written in column order, each as: 0x08, column number, 0x02, value length, value. Both numbers are zigzag
    varints. An empty row is one zero byte.
    """

def decode_row(
    data: bytes, names: Sequence[str], fields: Sequence[str] | None = None, any_names: bool = False
) -> dict[str, bytes]:
    """Decode a row in go-ycsb's format, and return its values by field name, in column order.

    - `names`: the field name for each column number. Other columns are skipped.
    - `fields`: the fields to return, or ``None`` for all.
    - `any_names`: also decode the fields that were stored with a name instead of a column number.

    Raises ``ValueError`` with the position of the error if the row is invalid.
    """

START_DELAY_TOLERANCE_NS: Final[int]
"""The delay after its scheduled start beyond which an operation counts as late."""
NEVER_NS: Final[int]
"""The due time that means "never", for operations beyond the end of the schedule."""
BACKLOG_POLICY_SEND_AT_ONCE: Final[int]
BACKLOG_POLICY_DOUBLE_SEND_RATE: Final[int]
BACKLOG_POLICY_DROP: Final[int]

@final
class Schedule:
    """Computes each operation's scheduled start, in nanoseconds since the start of the phase.

    - ``period``: for a constant rate, the nanoseconds between two operations, as (numerator, denominator).
    - ``stages``: without ``period``, linear ramps as (seconds, start rate, end rate), in operations per second.
    - ``seed``: if given, operations arrive as a Poisson process instead of at even intervals.

    Raises ``ValueError`` if a number is invalid or no operation is planned.
    """

    def __init__(
        self,
        *,
        period: tuple[int, int] | None = None,
        stages: Iterable[tuple[float, float, float]] = (),
        seed: int | None = None,
    ) -> None: ...
    def due_ns(self, operation_number: int) -> int:
        """Return an operation's scheduled start, in nanoseconds since the start of the phase."""

    def count_operations_due_before(self, offset_ns: int) -> int:
        """Return the number of operations that are scheduled before ``offset_ns``."""

    def interarrival_ns(self, operation_number: int) -> int:
        """Return the nanoseconds between the scheduled starts of an operation and the previous one.

        The most recent call of ``due_ns`` must have been for the same operation, because this method reuses its cached
        times.
        """

    def rate_at(self, offset_ns: int) -> float:
        """Return the target rate at ``offset_ns`` in operations per second, or 0 after the last stage."""

    @property
    def end_ns(self) -> int:
        """The time at which the schedule ends, relative to its start; ``NEVER_NS`` for a constant rate."""

INTEGRITY_HEADER_BYTES: Final[int]
"""The bytes of write id and checksum that ``dataintegrity=strict`` embeds in each row. The row's first field must be at
least this long."""

@final
class IntegrityChecker:
    """Detects lost and corrupted writes (``dataintegrity=strict``). The engine uses one object in all phases.

    It embeds a write id and a checksum in each row, logs the acknowledged writes, and checks the rows that are read.

    - ``writer``: a random number that identifies this invocation of ycsbpy.
    - ``first_record``: the lowest record number that may be written.
    - ``origin_ns``: the current ``time.monotonic_ns()``.
    """

    def __init__(self, *, writer: int, first_record: int, origin_ns: int) -> None: ...
    def save_log(self, path: bytes, *, began_ns: int, ended_ns: int) -> None:
        """Save the log of acknowledged writes to a file. Raises ``RuntimeError`` if that fails.

        ``began_ns`` and ``ended_ns`` are the Unix times at which the load or run began and ended.
        """

    def load_write_log(self, path: bytes) -> None:
        """Load an earlier command's write log, and verify later reads against it.

        Raises ``RuntimeError`` if the file is not a log.
        """

    @property
    def last_logged_record_plus_one(self) -> int:
        """One more than the highest record number that earlier runs wrote, according to their log files."""

    def set_loaded_range_end(self, record: int) -> None:
        """Set the exclusive end of the record numbers that the initial load wrote.

        Verification requires all lower records to exist. Other records must exist only if a write to them was logged.
        """

    def findings(self) -> list[tuple[bytes, int, int, str, str]]:
        """Return the records that are wrong or could not be verified exactly.

        Each is (key, Region id, store id, expected, found). The last two describe the mismatch. Both are empty if
        several values would be valid, for example after concurrent writes.
        """

@final
class ReadResultDecoder[Item]:
    """Converts a key-value store's encoded rows to a driver's read results.

    - ``names``: the configured field names. A row may have additional fields.
    - ``found``: the template for a successful result, into which the decoded row is copied.
    - ``missing``: the result for an absent key.
    - ``bad_row``: builds the result for a row that cannot be decoded.
    """

    def __new__(
        cls, names: Iterable[str], *, found: Item, missing: Item, bad_row: Callable[[ValueError], Item]
    ) -> ReadResultDecoder[Item]: ...
    def to_result(self, value: bytes | None, fields: Sequence[str] | None) -> Item: ...

class OperationDispenserBase:
    """Hands out operation numbers to the clients of a phase. The native base class of ``OperationDispenser``.

    ``schedule`` has the operations' planned start times. ``stopped_by`` is the reason for stopping, such as "time
    limit".
    """

    max_operations: Final[int | None]
    shard: Any
    schedule: Any
    deadline_ns: Final[int | None]
    issued_operation_count: int
    operations_begun: int
    late_operations_dropped: int
    """The number of operations that were dropped because they were late."""
    stopped_by: Final[str]
    stopped_at_ns: Final[int]

    def __init__(
        self, count: int | None, schedule: object, deadline_ns: int | None, shard: object, catch_up: str
    ) -> None: ...
    def next_operation_number(self) -> int | None:
        """Return the next operation number, or ``None`` when the phase has ended."""

    def rate_limited_start_ns(self, number: int, due_ns: int, now_ns: int) -> int | None:
        """Return the time at which an operation may start, or ``None`` if it is dropped for being late."""

    def try_begin_operation(self, now_ns: int) -> bool:
        """Count an operation as started and return True, or return False if the phase is stopped or past its deadline.

        After True, the caller must start the operation.
        """

    def stop(self, reason: str, now_ns: int) -> None:
        """Stop the phase, so that no more operations begin. Does nothing if it is already stopped or no operation is
        left."""

def bind_driver_methods(
    table: str,
    read: Callable[..., Any],
    update: Callable[..., Any],
    insert: Callable[..., Any],
    scan: Callable[..., Any],
    modify: Callable[..., Any],
    delete: Callable[..., Any],
) -> tuple[Callable[[Operation], Any], ...]:
    """Wrap each driver method in a function that takes an ``Operation`` and passes on its key, fields and values."""

@final
class DirectlyResumedCoroutine(Coroutine[Any, Any, None]):
    """Wraps a coroutine so that a database response resumes it directly, bypassing asyncio's task scheduling.

    This only saves CPU time; the coroutine behaves as it would without the wrapper.
    """

    def __init__(self, coroutine: Coroutine[Any, Any, None]) -> None: ...
    def __await__(self) -> NoReturn: ...
    def send(self, value: object, /) -> object: ...
    def throw(self, *error: Any) -> object: ...
    def close(self) -> None: ...
    def add_done_callback(self, callback: Callable[[Any], object], *, context: Context) -> None: ...
    def result(self) -> None: ...
    def cancel(self, msg: object = None) -> bool: ...

@final
class ReturnedData:
    """Counts what the reads and scans of Python clients return, as the engine's client loop does for its own."""

    scanned_rows: Final[int]
    read_bytes: Final[int]

    def count(self, workload: object, operation: Operation, result: object) -> int:
        """Add a successful operation's ``Result``. Any thread may call this."""

class ClientLoop:
    """The main loop of an asyncio benchmark client: generate the next operation, execute it, and record its latency.

    - ``shared``: the workload, schedule and recorder that all clients share.
    - ``not_started``: the result to report for an operation that was never sent.

    The Python subclass must provide these methods:

    - ``_validate_result``: called if a driver returns an unexpected type.
    - ``_result_of_error``: converts a driver's exception to a result.
    - ``_wait_for_turn``: waits until an interleaved sweep lets an operation begin, and returns that time.
    """

    ended_ns: Final[int]
    sleeping_clients: Final[set[Task[None]]]
    """The tasks of the clients that sleep until their next operation is due. Cancelling such a task ends its client."""

    def __init__(
        self,
        shared: object,
        methods: tuple[Callable[[Operation], Any], ...],
        completed: Callable[..., None] | None,
        check: Callable[..., object],
        not_started: object,
    ) -> None: ...
    async def run(self, same_key_waiter: object) -> None:
        """Run one client, which executes operations one after another until the phase ends.

        ``same_key_waiter`` keeps operations on the same key in order: the client waits on it until the earlier ones
        have finished. Pass ``None`` if the order does not matter.

        The client yields after occupying the event loop for a millisecond. This keeps the progress display and Ctrl-C
        working with a driver that never waits for I/O, such as ``memory``.
        """

class OperationChooser:
    """Randomly chooses which of the user's benchmark functions to run next. ``weights`` are their relative frequencies.

    Each function is identified by an operation type id. The ids are consecutive, and start at the argument
    ``first_kind``.
    """

    def __init__(self, seed: int, weights: Iterable[float], first_kind: int) -> None: ...
    def draw(self, phase: int, number: int) -> Operation: ...

@final
class DbCallCounters:
    """Counts the database calls, keys, bytes and retries of one scenario function. See ``measure.call_counts``."""

    db_call_stats: Final[dict[str, int]]
    custom_event_counts: Final[dict[str, int]]
    expected_error_counts: Final[dict[str, int]]
    statements: Mapping[str, Any]
    """The ``PerStatementStats`` of each statement or command, by its text."""
    stats_by_kv_method: Final[dict[str, Any]]
    """The counters of each key-value method: ``count``, ``failed``, ``sum_ns``, ``max_ns`` and ``places`` (call
    sites)."""
    def count_retried_statement(self, backoff_ns: int) -> None: ...

@final
class CurrentDbHandleHolder:
    """Holds the database handle of a client's current operation. Tasks that the client starts share this object."""

    db: DbHandleBase | None

class ScenarioFunctionCaller:
    """Calls one of the user's benchmark functions, each time with a new database handle and random generator.

    The constructor's arguments include:

    - ``db_type``: the class of the database handle.
    - ``mode``: transaction options, such as the isolation level, or ``None`` for no transaction.
    - ``client``: a context variable that exposes the database handle while the function runs.
    - ``done``: the success result, which ``execute`` returns instead of the function's own return value.

    A subclass must define ``_result_of_error``, which converts the function's exceptions to failure results.
    """

    call_counters: Final[DbCallCounters]

    def __init__(
        self,
        function: Callable[..., Awaitable[object]],
        table: object,
        source: OperationRngFactory,
        mode: dict[str, object] | None,
        *,
        db_type: type[DbHandleBase],
        client: ContextVar[CurrentDbHandleHolder | None],
        done: object,
    ) -> None: ...
    async def execute(self, operation: Operation) -> Any: ...

@final
class Batch:
    """Consecutive records that a load step writes in one call, column by column.

    The batch begins with ``draw.number``, and the step is not called for its other records. ycsbpy chooses its length,
    from 1 to ``limit``. Each record has its own random generator, so its values do not depend on that length.
    Iterating yields these generators, beginning with ``draw``.
    """

    def __new__(cls, draw: Draw, limit: int | None = None) -> Batch: ...
    def __len__(self) -> int: ...
    def __iter__(self) -> Iterator[Draw]: ...
    def between(self, low: int, high: int) -> list[int]:
        """Return ``draw.between(low, high)`` of each record."""

    def text(self, length: int, table: bytes | None = None) -> list[str]:
        """Return ``draw.text(length)`` of each record, or with a ``table`` of 256 ASCII characters,
        ``draw.bytes(length).translate(table).decode()``."""

    def sql(self, db: DbHandleBase, text: str, /, *columns: object) -> Coroutine[Any, Any, None]:
        """Execute a statement once for each record. A list or a range has one value for each record; any other value
        is the same for all."""

@final
class RecordRangeLoader:
    """Loads a non-empty range of records in one transaction, by calling a load step for each record or ``Batch``.

    Awaiting it returns the number of records loaded. It stops early after ``size_limits.max_transaction_records``
    records, or once the transaction has written 8 MiB. Each record has the seed and the time of ``batch_draw``.
    """

    def __init__(
        self, db: DbHandleBase, function: object, batch_draw: Draw, records: range, size_limits: object
    ) -> None: ...
    def __await__(self) -> Generator[Any, None, int]: ...

class DbHandleBase:
    """The native base class of ``scenario.db.Db``, which sends and counts database calls."""

    _table: Any
    _session: Any
    _db_call_counters: DbCallCounters | None
    _non_txn_db: DbHandleBase | None
    _pending_calls: int
    _writes_possibly_applied: int
    _unhandled_db_error: Any
    _pending_script_error: Exception | None
    _txn_event_counts: dict[str, int] | None
    _txn_tolerated_error_counts: dict[str, int] | None

    def __init__(self, table: object, calls: object) -> None: ...
    def get(self, key: bytes, *, lock: bool = True) -> Coroutine[Any, Any, bytes | None]:
        """Read a key's value, or ``None`` if it is missing. A pessimistic transaction locks the key, unless ``lock`` is
        false."""

    def get_many(self, keys: Iterable[bytes], *, lock: bool = True) -> Coroutine[Any, Any, dict[bytes, bytes]]:
        """Read several keys, and return those that exist with their values."""

    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Coroutine[Any, Any, None]:
        """Write a key. On TiKV's raw API, the key expires after ``ttl`` seconds; the default is ``tikv.ttl``."""

    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Coroutine[Any, Any, None]:
        """Write several keys. With TiKV's non-transactional API (RawKV), this is not atomic."""

    def delete(self, key: bytes) -> Coroutine[Any, Any, None]:
        """Delete a key, if it exists."""

    def delete_many(self, keys: Iterable[bytes]) -> Coroutine[Any, Any, None]:
        """Delete several keys. With TiKV's non-transactional API (RawKV), this is not atomic."""

    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Coroutine[Any, Any, bool]:
        """Write a key only if it has the ``expected`` value, and return whether it was written.

        ``None`` expects a missing key. This needs ``Scenario(atomic=True)`` and, on TiKV, the non-transactional API
        (RawKV).
        """

    def sql(self, text: str, /, *values: object) -> Coroutine[Any, Any, Rows]:
        """Execute a statement on PostgreSQL or MySQL, with ``values`` as the parameters ``$1``, ``$2`` and so on.
        Return the rows as a list of tuples. The list's ``changed`` is the number of rows inserted, updated or
        deleted."""

    def command(self, *words: object) -> Coroutine[Any, Any, Any]:
        """Send a Redis or MongoDB command, and return the response.

        - Redis: pass the command and its arguments, as in ``db.command("GET", key)``, or a list of commands to send as
          one pipeline. The response consists of ``bytes``, numbers, lists and ``None``.
        - MongoDB: pass a command document. The response is a document.
        """

    def _measure_db_request[Item](self, call: Awaitable[Item]) -> Coroutine[Any, Any, Item]: ...
    def _wrap_scan_with_metrics[Item](self, call: Awaitable[Item]) -> Coroutine[Any, Any, Item]: ...
    def _wrap_with_error_tracking[Item](self, calls: Awaitable[Item], writes: int) -> Coroutine[Any, Any, Item]:
        """Wrap a coroutine, so that the operation reports an error if the coroutine fails or is never awaited.

        The wrapper records no statistics, because the coroutine's database calls record their own. Pass the number of
        writes that the coroutine attempts as ``writes``, so that a failure is known to have possibly changed data.
        """

    async def _run_transaction[Item](
        self, work: Callable[..., Awaitable[Item]], arguments: tuple[object, ...], mode: dict[str, object]
    ) -> Item:
        """Run ``work`` in a transaction, retrying after conflicts. Raises ``AccessError`` if a call or the commit
        fails."""

KEY_POSITION_DIGITS: Final[int]
"""A key's position is this many digits of its number (``ext/common/ingest/key_positions.hpp``). Positions ascend with
the keys."""

def key_boundaries(source: OperationSource, parts: int) -> list[int]:
    """Return the positions that divide the table into `parts` ranges of about equal size. They may repeat."""

def collect_records(source: OperationSource, ranges: list[RecordsInRange], first: int, stop: int) -> None:
    """Add each record from `first` up to `stop` to the range that has its key, if any. The ranges must ascend."""

@final
class RecordsInRange:
    """The numbers of the records whose keys have a position from `start` up to `end`. It is empty at first.

    One thread at a time may use it. Its methods, like the two functions above, do their work without the GIL.
    """

    def __new__(cls, source: OperationSource, table_prefix: bytes, start: int, end: int) -> RecordsInRange: ...
    def __len__(self) -> int: ...
    def sort(self) -> None:
        """Sort the records by key. Of several with the same key, only the one with the highest number stays."""

    def key(self, index: int) -> bytes:
        """Return the key of the record at this index, with the table's prefix."""

    def batches(self, first: int, stop: int, commit_ts: int, target_bytes: int) -> Iterator[tuple[bytes, int]]:
        """Generate the records with these indexes as messages for TiKV's ``Write``, or for ``RawWrite`` if `commit_ts`
        is 0. Yield each message with the index of the record that follows it."""

@final
class SortedRecords:
    """Makes `source`, and its later clones, load the records of these key ranges in the order of their keys.

    The ranges must ascend. They are grouped into passes, of which only the current and the next one are in memory.
    """

    def __new__(cls, source: OperationSource, passes: Sequence[Sequence[tuple[int, int]]]) -> SortedRecords: ...
    def wait_for_first_pass(self) -> None:
        """Block until the first records are sorted, or until ``cancel`` is called."""

    def cancel(self) -> None:
        """Stop sorting. Call it when the load has ended."""

    def range_sizes(self) -> list[int]:
        """Return the number of records in each range of the passes that the load has begun."""
