"""Everything that defines a workload natively: the operations, when they are due, and checks of the data.

`OperationSource` draws the operations of YCSB workloads (C++: ``ext/common/generators``; definition: ``drawing.md``
there). `Schedule` knows when each one is due (``ext/common/pacing``). `StrictData` checks that no write was lost
(``ext/common/integrity``).

`Turns`, `ClientLoop`, `StepSource`, `StepCall` and `DbCalls` are the path of an operation whose client is a coroutine.
Each has a subclass in Python for what is rare.

This module does no network I/O. Objects are not thread-safe. Each thread needs its own copy of an
`OperationSource`, made with `clone()`. Copies share the state of inserts and deletes.
"""

import builtins
from asyncio import Task
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterable, Mapping, Sequence
from contextvars import Context, ContextVar
from typing import Any, Final, Generic, NoReturn, TypeVar, final

from ycsbpy._native.channels import Rows

_Item = TypeVar("_Item")

@final
class Operation:
    """One operation. Custom workloads may create operations themselves; `values` must be in field order."""

    def __init__(
        self,
        number: int,
        kind: int,
        key: bytes,
        *,
        key_number: int = 0,
        fields: Sequence[str] | None = None,
        values: Mapping[str, bytes] | None = None,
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

ABSENT: Final[int]
"""Added to `key_number` if a read asks for the absent key next to that record."""
DOMAIN_LOAD: Final[int]
DOMAIN_RUN: Final[int]
DOMAIN_WARMUP: Final[int]

@final
class OperationSource:
    """Draws operations. Raises ``ValueError`` if the parameters are inconsistent; callers should check them before."""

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
        zipfian_exponent: float = 0.99,
        absentreadfraction: float = 0,
        blindupdates: bool = False,
        minkeylength: int = 0,
        maxkeylength: int = 0,
        keylengthdistribution: str = "uniform",
        **numbers: float,
    ) -> None:
        """Names and meanings are those of the properties, with these differences:

        - `proportions` has one number for each `OpKind`, in the same order.
        - `fieldlengthhistogram` has the counts of the buckets. It is empty unless the distribution is ``histogram``.
        - `insertorder` may also be ``hashed-big-endian``, which is the same as ``hashed`` in go-ycsb.
        - `firstinsert` is the first record that the run inserts. If it is less than `recordcount`, that is used.
        - `gaps` are records from `insertstart` on that a run leaves out, in order. They do not count in `insertcount`.
        - `shard` of `shards` is the part of the run for which operations are drawn. It determines the keys of inserts.
        - `go_ycsb_values` selects go-ycsb's values for `dataintegrity`, which are not those of Java YCSB.
        - `numbers` has all fields of `WorkloadNumbers` (`ext/common/generators/workload_spec.hpp`).
        """

    def clone(self) -> OperationSource: ...
    def seed_values(self, seed: int) -> None:
        """Give values other random bytes, and change nothing else. At first, this seed is 0. Clones inherit it."""

    def draw(self, domain: int, number: int) -> Operation:
        """Draw operation `number` of a domain. Inserts and deletes in the run and the warm-up take their keys from
        shared counters, so drawing the same operation again gives another key. Raises ``ValueError`` if the domain is
        unknown."""

    def draw_as(self, kind: int, domain: int, number: int) -> Operation:
        """Draw operation `number` with the given kind instead of a random one. Used for batches, where all rows have
        the kind of the first. Raises ``ValueError`` if the kind is unknown or a scan."""

    def acknowledge(self, key_number: int, ok: bool) -> None:
        """Report whether the insert of record `key_number` in the run or the warm-up has succeeded. Records are read
        only when their own insert and all earlier ones have been reported. Ignores records that were not inserted."""

    def acknowledge_loaded(self, number: int, ok: bool) -> None:
        """Report whether the insert `number` of the load has succeeded."""

    @property
    def loaded(self) -> int:
        """The number of records of the load that were all written. It stops before the first failed one."""

    @property
    def settled_loads(self) -> int:
        """Like `loaded`, but it also passes failed inserts: it stops before the first one that has not ended."""

    def failed_loads(self, start: int, stop: int) -> list[range]:
        """The inserts of the load from `start` to before `stop` that were not acknowledged. They are counted as in
        `loaded`: from 0, and only those of this shard. Below `settled_loads`, the result is final."""

    @property
    def settled_inserts(self) -> int:
        """The number of this shard's inserts in the run and the warm-up before the first one that has not ended."""

    def failed_inserts(self, start: int, stop: int) -> list[range]:
        """Like `failed_loads`, for the inserts that `settled_inserts` counts."""

    def records_of_inserts(self, start: int, stop: int) -> list[range]:
        """The records of these inserts, also of those that are not drawn yet."""

    @property
    def chosen_holes(self) -> int:
        """How many operations have asked for a record whose insert had failed, because no other one was found."""

    @property
    def oldest(self) -> int:
        """The number of the record that the next delete gets."""

    @property
    def limit(self) -> int:
        """End of the range of positions that can be drawn (see ``ext/common/generators/drawing.md``, section 4)."""

    @property
    def inserted(self) -> int:
        """Number of inserts drawn so far."""

    def expected_values(self, key: bytes, fields: Sequence[str]) -> dict[str, bytes]:
        """The values that the fields of a record must have with ``dataintegrity``."""

    def is_expected(self, key: bytes, field: str, value: bytes) -> bool:
        """Whether a value is the expected one, or the one that an earlier release wrote in its place."""

    def key(self, record: int) -> bytes:
        """The key of a record, without the table's prefix."""

    def digest(self, domain: int, first: int, count: int, row: bool = False) -> int:
        """Draw `count` operations without creating Python objects and return a 64-bit digest of all their bytes. With
        `row`, values are encoded as rows, as in the native driver. Inserts are acknowledged immediately. Releases the
        GIL. The sum of the digests of parts, modulo 2^64, is the digest of the whole. For the definition, see
        ``ext/common/generators/digest.hpp``."""

@final
class DrawSource:
    """Makes the `Draw` of each operation of a scenario's phase. `weights` has one number for each named operation.
    Raises ``ValueError`` if one is negative or all are 0."""

    def __new__(cls, seed: int, domain: int, weights: Iterable[float] = (1,)) -> DrawSource: ...
    def draw(self, number: int) -> Draw: ...

@final
class Draw:
    """The random choices of one operation. They depend only on the seed, the phase, the operation's number and the
    calls before. Wrong arguments raise ``TypeError`` or ``ValueError``."""

    def __new__(cls, source: DrawSource, number: int) -> Draw: ...
    @property
    def number(self) -> int:
        """The number of the operation in its phase, from 0."""

    @property
    def operation(self) -> int:
        """Which of the weighted operations this is, as an index."""

    def restart(self) -> None:
        """Restart the random sequence, so that a retried transaction makes the same choices."""

    def uniform(self, n: int) -> int:
        """An integer from 0 to n - 1, all equally often."""

    def between(self, low: int, high: int) -> int:
        """An integer from `low` to `high`, including both."""

    def zipfian(self, n: int, exponent: float = 0.99, *, scattered: bool = False) -> int:
        """An integer from 0 to n - 1 by Zipf's law. 0 is the most popular, unless the popular ones are `scattered`."""

    def latest(self, n: int, exponent: float = 0.99) -> int:
        """Like `zipfian`, but n - 1 is the most popular."""

    def hotspot(self, n: int, data: float = 0.2, operations: float = 0.8) -> int:
        """An integer from 0 to n - 1. The first share `data` of them gets the share `operations` of the draws."""

    def random(self) -> float:
        """A number from 0 to less than 1."""

    def chance(self, probability: float) -> bool:
        """True with this probability."""

    def choice(self, items: Sequence[_Item], weights: Iterable[float] | None = None) -> _Item:
        """One of the items."""

    def sample(self, n: int, count: int, exponent: float = 0) -> list[int]:
        """`count` different integers from 0 to n - 1, unsorted. With an `exponent`, they are drawn like `zipfian`."""

    def text(self, length: int) -> str:
        """Random digits and letters, from A to Z in both cases."""

    def bytes(self, length: int) -> builtins.bytes:
        """Random printable characters, like the values of the core workload."""

def fnv64(number: int) -> int: ...
def key_name(number: int, *, prefix: str, zeropadding: int, order: str) -> bytes: ...
def encode_row(values: Mapping[str, bytes], columns: Mapping[str, int], any_names: bool = False) -> bytes:
    """Encode a row in go-ycsb's format. Each field consists of 0x08, the column as a zigzag varint, 0x02, the length as
    a zigzag varint, and the bytes. An empty row is one zero byte. Fields are written in column order. Raises
    ``KeyError`` if a field is not in `columns`.

    With ``any_names``, a field that has no column is stored together with its name."""

def decode_row(
    data: bytes, names: Sequence[str], fields: Sequence[str] | None = None, any_names: bool = False
) -> dict[str, bytes]:
    """Decode a row. The result is in the order of `names`; unknown columns are omitted. With `fields`, returns only
    those. Raises ``ValueError`` with the position of the error if the row is invalid."""

LATE_NS: Final[int]
"""An operation that begins this much after its due time is late."""
NEVER_NS: Final[int]
"""The due time of operations after the last stage."""
CATCH_UP_BURST: Final[int]
CATCH_UP_PACED: Final[int]
CATCH_UP_NONE: Final[int]

@final
class Schedule:
    """The due times of operations 0, 1, 2, … in nanoseconds since the start of the phase.

    The rate is constant, or changes linearly in stages. ``period`` is the time between two operations in nanoseconds,
    as (numerator, denominator). Without it, ``stages`` are (seconds, rate at the start, rate at the end), with rates in
    operations per second. With a ``seed``, arrivals are a Poisson process; otherwise they are uniform. Raises
    ``ValueError`` if a number is invalid or no operation is planned."""

    def __init__(
        self,
        *,
        period: tuple[int, int] | None = None,
        stages: Iterable[tuple[float, float, float]] = (),
        seed: int | None = None,
    ) -> None: ...
    def due_ns(self, number: int) -> int:
        """When an operation is due."""

    def due_before(self, offset_ns: int) -> int:
        """The number of operations that are due before a moment."""

    def gap_before(self, number: int) -> int:
        """The time between an operation, which must be the last one that ``due_ns`` was called for, and the one before
        it."""

    def rate_at(self, offset_ns: int) -> float:
        """The planned rate at a moment, in operations per second; 0 after the last stage."""

    @property
    def end_ns(self) -> int:
        """The end of the last stage; ``NEVER_NS`` for a constant rate."""

STAMP_SIZE: Final[int]
"""The length of a stamp. The first field of each row must be at least as long."""

@final
class StrictData:
    """Stamps the writes of a command, logs which were acknowledged, and checks the rows that are read
    (``dataintegrity=strict``). The engine uses it in all phases.

    ``writer`` is a random number that identifies the command. No record before ``first_record`` is written.
    ``origin_ns`` is the current time of ``time.monotonic_ns()``.
    """

    def __init__(self, *, writer: int, first_record: int, origin_ns: int) -> None: ...
    def save_log(self, path: bytes, *, began_ns: int, ended_ns: int) -> None:
        """Write the log of acknowledged writes into a file. The times are those of the command, in nanoseconds since
        1970. Raises ``RuntimeError`` with the reason if that fails."""

    def expect(self, path: bytes) -> None:
        """Check from now on that the table contains what the log of an earlier command says. Raises ``RuntimeError``
        if the file is not a log."""

    @property
    def expected_end(self) -> int:
        """The number behind the last record in all logs that were given to ``expect``."""

    def set_loaded_end(self, record: int) -> None:
        """Allow that records from this number on are missing, unless a log has them."""

    def findings(self) -> list[tuple[bytes, int, int, str, str]]:
        """What was found after ``expect``: the key, its Region and its store, the expected value and the value that was
        found. Both texts are empty if the value is correct but several writes could have been the last one."""

@final
class RowResults(Generic[_Item]):
    """Makes the results of reads. ``found`` is copied with the row, and ``bad_row`` gets the error of a value that is
    no row. Fields can have any names."""

    def __new__(
        cls, names: Iterable[str], *, found: _Item, missing: _Item, bad_row: Callable[[ValueError], _Item]
    ) -> RowResults[_Item]: ...
    def of(self, value: bytes | None, fields: Sequence[str] | None) -> _Item: ...

class Turns:
    """The part of ``runner.dispenser.Dispenser`` that each operation uses."""

    count: Final[int | None]
    shard: Any
    schedule: Any
    deadline_ns: Final[int | None]
    taken: int
    begun: int
    given_up: int
    """Operations that were not begun because they were late."""
    stopped_by: Final[str]
    stopped_ns: Final[int]

    def __init__(
        self, count: int | None, schedule: object, deadline_ns: int | None, shard: object, catch_up: str
    ) -> None: ...
    def take(self) -> int | None:
        """The next number, or ``None`` when the phase has ended."""

    def start_ns(self, number: int, due_ns: int, now_ns: int) -> int | None:
        """When an operation that was taken may start, or ``None`` if it is too late and counts as dropped."""

    def begin(self, now_ns: int) -> bool:
        """Return whether an operation that was taken may begin now. If True, the caller must start it."""

    def stop(self, reason: str, now_ns: int) -> None:
        """Let no more operations begin. Only the first reason is kept. No-op if no operation is left."""

def record_calls(
    table: str,
    read: Callable[..., Any],
    update: Callable[..., Any],
    insert: Callable[..., Any],
    scan: Callable[..., Any],
    modify: Callable[..., Any],
    delete: Callable[..., Any],
) -> tuple[Callable[[Operation], Any], ...]:
    """For each of these methods of a driver, a function that calls it with the parts of an operation."""

@final
class Shortcut(Coroutine[Any, Any, None]):
    """Give this to a task instead of its coroutine. The engine's answers then resume the coroutine without a step of
    the task. The coroutine notices no difference."""

    def __init__(self, coroutine: Coroutine[Any, Any, None]) -> None: ...
    def __await__(self) -> NoReturn: ...
    def send(self, value: object, /) -> object: ...
    def throw(self, *error: Any) -> object: ...
    def close(self) -> None: ...
    def add_done_callback(self, callback: Callable[[Any], object], *, context: Context) -> None: ...
    def result(self) -> None: ...
    def cancel(self, msg: object = None) -> bool: ...

class ClientLoop:
    """The clients of a phase. ``shared`` is its ``PhaseState``, and ``not_started`` the result of an operation that
    was drawn in vain. A subclass has ``_result_of_answer(answer)`` for an answer whose type is not that of a result,
    and ``_result_of_error(kind, error)`` for an exception."""

    ended_ns: Final[int]
    waiting: Final[set[Task[None]]]
    """Clients that wait until their next operation is due. They end if they are cancelled."""

    def __init__(
        self,
        shared: object,
        methods: tuple[Callable[[Operation], Any], ...],
        completed: Callable[..., None] | None,
        check: Callable[..., object],
        not_started: object,
    ) -> None: ...
    async def run(self, place: object) -> None:
        """Take operations and call their methods until the phase ends. ``place`` is that in a ``KeyOrder``, if any.

        A client yields to the event loop when no other one has run for a millisecond. Without that, a driver that
        answers without waiting (``memory``) would block the progress display and Ctrl-C."""

class StepSource:
    """The operations of a scenario's run. They have the kinds from ``first_kind`` on, by their ``weights``."""

    def __init__(self, seed: int, weights: Iterable[float], first_kind: int) -> None: ...
    def draw(self, phase: int, number: int) -> Operation: ...

@final
class Tally:
    """What the calls of a step have done. ``measure.call_counts`` explains the sums."""

    sums: Final[dict[str, int]]
    events: Final[dict[str, int]]
    expected: Final[dict[str, int]]
    statements: Mapping[str, Any]
    """A ``channels.Statement`` for each text."""
    key_calls: Final[dict[str, Any]]
    """For each kind of call on keys: its ``count``, ``failed``, ``sum_ns``, ``max_ns`` and ``places``."""
    def count_retried_statement(self, backoff_ns: int) -> None: ...

@final
class Client:
    """``db`` belongs to the operation that a task is doing now. The tasks that it starts share it."""

    db: DbCalls | None

class StepCall:
    """Calls the function of a step, with a new ``db_type`` and a draw. ``mode`` has the arguments of ``begin``, and is
    ``None`` if the step is no transaction. Meanwhile, the value of ``client`` has the ``db``. A subclass has
    ``_result_of_error(db, error)``, which returns the result after an exception. Otherwise it is ``done``."""

    tally: Final[Tally]

    def __init__(
        self,
        function: Callable[..., Awaitable[object]],
        table: object,
        source: DrawSource,
        mode: dict[str, object] | None,
        *,
        db_type: type[DbCalls],
        client: ContextVar[Client | None],
        done: object,
    ) -> None: ...
    async def perform(self, operation: Operation) -> Any: ...

@final
class RecordLoop:
    """Calls the function of a load for these records, of which there must be one at least, in the transaction of a
    block. It ends early after ``blocks.most_in_transaction`` records, and gives how many it has loaded."""

    def __init__(self, db: DbCalls, function: object, source: DrawSource, records: range, blocks: object) -> None: ...
    def __await__(self) -> Generator[Any, None, int]: ...

class DbCalls:
    """The part of ``scenario.db.Db`` that makes and counts calls."""

    _table: Any
    _calls: Any
    _tally: Tally | None
    _outer: DbCalls | None
    _open: int
    _writes: int
    _failure: Any
    _forgotten: Exception | None
    _events: dict[str, int] | None
    _expected: dict[str, int] | None

    def __init__(self, table: object, calls: object) -> None: ...
    def get(self, key: bytes, *, lock: bool = True) -> Coroutine[Any, Any, bytes | None]:
        """Read a key's value, or ``None`` if it is missing. A pessimistic transaction locks the key, unless ``lock`` is
        false."""

    def get_many(self, keys: Iterable[bytes], *, lock: bool = True) -> Coroutine[Any, Any, dict[bytes, bytes]]:
        """Read several keys, and return those that exist with their values."""

    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Coroutine[Any, Any, None]:
        """Write a key. Raw data expire after ``ttl`` seconds; the default is ``tikv.ttl``."""

    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Coroutine[Any, Any, None]:
        """Write several keys. With raw data, this is not atomic."""

    def delete(self, key: bytes) -> Coroutine[Any, Any, None]:
        """Delete a key, if it exists."""

    def delete_many(self, keys: Iterable[bytes]) -> Coroutine[Any, Any, None]:
        """Delete several keys. With raw data, this is not atomic."""

    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Coroutine[Any, Any, bool]:
        """Write a key only if it has the ``expected`` value, and return whether it was written. ``None`` expects a
        missing key. This needs raw data and ``Scenario(atomic=True)``."""

    def sql(self, text: str, /, *values: object) -> Coroutine[Any, Any, Rows]:
        """Execute a statement on PostgreSQL or MySQL, with ``values`` as the parameters ``$1``, ``$2`` and so on.
        Return the rows as a list of tuples. The list's ``changed`` is the number of rows inserted, updated or
        deleted."""

    def _with_reply(self, call: Awaitable[_Item]) -> Coroutine[Any, Any, _Item]: ...
    def _scanned(self, call: Awaitable[_Item]) -> Coroutine[Any, Any, _Item]: ...
    def _combined(self, calls: Awaitable[_Item], writes: int) -> Coroutine[Any, Any, _Item]:
        """A call that consists of others, which count by themselves."""

    async def _committed(
        self, work: Callable[..., Awaitable[_Item]], arguments: tuple[object, ...], mode: dict[str, object]
    ) -> _Item:
        """Do the work in a transaction, again after conflicts. Raises ``AccessError`` if a call or the commit fails."""
