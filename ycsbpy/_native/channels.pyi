"""Connections of the engine that carry users' own statements and commands, on the event loop that has made them."""

from asyncio import Task
from collections.abc import Awaitable, Callable, Generator, Iterable, Sequence
from typing import Any, Self, final

from ycsbpy._native.engine import Wire
from ycsbpy.drivers.access import Transaction

class Statement:
    """Counts how often a statement or command was sent, and the time until its answer."""

    count: int
    failed: int
    sum_ns: int
    max_ns: int
    keys_found: int
    keys_absent: int
    bytes_read: int
    bytes_written: int
    """These four are added to the operation's ``CallCounts``. A session fills them for commands, because ``Db`` cannot
    tell what their replies mean."""
    def note(self, ns: int, has_failed: bool) -> None: ...

class Channel:
    """A connection after its login. It is closed if a reply is late or not understood."""

    before_closing: Callable[[Any], None] | None
    """Gets the channel while its socket is still open, and its calls have not failed yet."""

    @property
    def server(self) -> str:
        """For messages, such as ``mysql at 127.0.0.1:3306``."""

    @property
    def is_open(self) -> bool: ...
    def close(self) -> None:
        """Close it at once. Its calls fail."""

@final
class Outbox:
    """Holds the statements of one pass of an event loop, and sends them together. Only channels use it."""

class Rows(list[tuple[Any, ...]]):
    """The rows of a statement. ``changed`` counts those that it has inserted, updated or deleted."""

    changed: int
    _bytes_written: int

@final
class Guard:
    """Belongs to the statements of one transaction. After a ``failure``, none of them is sent any more: the server may
    have ended the transaction, and each would commit by itself."""

    failure: BaseException | None
    @property
    def statement(self) -> SqlStatement:
        """The one that has failed."""

@final
class SqlStatement:
    """``id`` is the same for the same text, or 0 for a statement that is never prepared. ``order`` has the index of the
    value for each parameter. ``returns_changed`` says that the rows of its result are those that it has changed.
    ``plain_value`` converts a value of a rare type, or raises ``TypeError``.

    ``types`` is a ``MarkTypes`` for PostgreSQL, and ``origins`` has the mark in it for each parameter. ``shapes`` is a
    ``Shapes`` if some values need another text. PostgreSQL does not keep a statement that ``is_uncached``."""

    restarts_transaction: bool
    """Whether it commits a transaction and begins the next one at once. No reply shows that."""
    only_counts_rows: bool
    """Whether each row of its result is an empty tuple, because the caller reads no values."""

    @property
    def types(self) -> Any: ...
    @property
    def shapes(self) -> Any: ...
    def __new__(
        cls,
        *,
        text: bytes,
        id: int,  # noqa: A002
        effect: int,
        order: Sequence[int],
        returns_changed: bool,
        plain_value: Callable[[object], object],
        counts: Statement,
        types: object = None,
        origins: Sequence[int] = (),
        shapes: object = None,
        is_uncached: bool = False,
    ) -> Self: ...

@final
class Request:
    def __await__(self) -> Generator[Any, None, Rows]: ...
    def fail(self, error: BaseException) -> None:
        """End a call that was not sent."""

@final
class SqlChannel(Channel):
    """Sends one statement at a time, in the order of ``submit``. ``errors`` makes the exceptions; see
    ``databases/sql/channels.py``."""

    has_committed: bool
    """Set when a statement may have changed something for good."""
    has_prepared: bool
    """Set by the caller of ``prepare``, so that later phases skip this connection."""

    def __init__(
        self,
        wire: Wire,
        fd: int,
        server: str,
        *,
        codec: str,
        login: Sequence[object],
        most_prepared: int,
        most_bytes: int,
        errors: Any,
    ) -> None: ...
    @property
    def is_busy(self) -> bool: ...
    @property
    def is_in_transaction(self) -> bool: ...
    def submit(self, request: Request) -> None: ...
    def prepare(self, statement: SqlStatement, values: tuple[object, ...], seconds: float) -> Awaitable[object]:
        """Look up the types for such values, and prepare the statement if the cache has room. Nothing is executed."""

    def leave(self) -> None:
        """Say goodbye, and close."""

class SqlSender:
    """The native base class of ``SqlSession``, with what every operation does.

    If the pool has no idle connection, it passes the statement to the subclass's ``_connect_for(request)``. It also
    calls ``_stop_connecting()`` and ``_refuse_open_transaction()``, and makes objects of ``_transaction_class``."""

    sessions: Any
    guard: Guard | None
    _channel: SqlChannel | None
    _connecting: Task[None] | None
    _has_committed: bool
    _is_released: bool

    def __init__(self, sessions: object) -> None: ...
    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]:
        """Raises ``TypeError`` for wrong values."""

    def submit(self, statement: SqlStatement, values: Sequence[object]) -> Awaitable[Rows]:
        """Like ``sql``, for a statement that is prepared already."""

    def begin(
        self,
        *,
        pessimistic: bool = False,
        isolation: str = "",
        is_block: bool = False,
        is_expected: Callable[[Any], object] | None = None,
    ) -> Transaction: ...
    def check_ended(self) -> None: ...
    def release(self) -> None: ...
    def _let_go(self) -> SqlChannel | None:
        """Stop using the connection, and return it if another session can use it."""

class TransactionSender(SqlSender):
    """The native base class of ``SqlTransaction``. It borrows the connection of ``outer`` until it is released.

    Unless a plain ``BEGIN`` is right, it sends the subclass's ``_begin_statements()``, which may raise instead. If it
    has sent no statement, or has ended, ``commit`` is the subclass's ``_commit_without_statements()``."""

    isolation: str
    is_pessimistic: bool
    has_ended: bool
    _outer: Any
    _on_keys: Transaction | None
    _has_begun: bool
    _has_restarted: bool
    """Whether one of the user's statements has committed those before it."""

    def __init__(self, outer: SqlSender, isolation: str) -> None: ...
    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]: ...
    def release(self) -> None: ...
    def commit(self) -> Awaitable[object]:
        """If that succeeds, the transaction is released."""

    def _ensure_begun(self) -> None:
        """Raises if the transaction can have no statement."""

    def _steer(self, text: str) -> Awaitable[Rows]:
        """Send a statement that is not the user's, such as ``ROLLBACK``."""

class Insert:
    """A text whose rows can wait. It is the native base class of ``PlainInsert``."""

    marks: int
    row_bytes: int
    table: str | None
    """``None`` unless its rows may change places with those of other tables."""
    follows: frozenset[str] | None
    """The tables whose rows it never overtakes."""
    knows_table: bool
    """Whether the server was asked about the table. Until then, ``try_add`` accepts no row."""

@final
class Batch:
    """Rows of one insert, with all their values in one list."""

    insert: Any
    values: list[object]
    rows: int

@final
class WaitingRows:
    """The rows that a block has not sent yet."""

    def __init__(self, inserts: dict[str, Any], most_bytes: int) -> None: ...
    @property
    def of_record(self) -> list[tuple[Any, tuple[object, ...]]]:
        """The inserts and rows of the current record, which are in no batch yet. The caller may change the list."""

    @property
    def is_full(self) -> bool: ...
    def try_add(self, text: str, values: tuple[object, ...]) -> int | None:
        """Add a usual row of one of the ``inserts``, and return its size. Otherwise return ``None``."""

    def add(self, insert: Insert, values: tuple[object, ...], size: int) -> None:
        """Add a row to the current record."""

    def close(self) -> None:
        """Free the batches, and let ``try_add`` accept no more rows."""

    def end_record(self) -> None:
        """Put the rows of the current record into batches."""

    def take_batches(self) -> list[Batch]:
        """All batches, in the order in which they must be sent."""

def insert_text(batch: Batch, first: int, single: SqlStatement, head: bytes, max_bytes: int) -> tuple[bytes, int]:
    """MySQL's multi-row ``INSERT`` from the row ``first`` on, and its number of rows. It ends before a row that does
    not fit or has no literals. ``single`` inserts one row, and ``head`` is its text before that row."""

def copy_data(batch: Batch, fields: list[tuple[int, object, Any]]) -> bytes | None:
    """The rows in the text format of PostgreSQL's ``COPY``, or ``None`` if a value has no writer. A field is a mark or
    -1, the constant for that case, and the writers by the types of values."""

def command_word(word: object) -> bytes:
    """A word of a command as Redis gets it. Raises ``TypeError`` unless it is a text, bytes or a number."""

def packed_command(words: Iterable[object]) -> bytes:
    """A command in the protocol of Redis. Raises ``TypeError`` as ``command_word`` does."""

@final
class Exchange:
    """Commands that were asked together. Awaiting it gives one reply for each, or raises if the connection is lost."""

    def __await__(self) -> Generator[Any, None, list[Any]]: ...
    @property
    def has_errors(self) -> bool:
        """Whether an error is among the replies, or inside of one."""

    @property
    def bytes_read(self) -> int:
        """Of all texts in the replies."""

@final
class RedisChannel(Channel):
    """Sends what is asked in one turn of the event loop with one write. The replies to one exchange may take
    ``seconds`` and have ``most_bytes``. ``errors`` makes the exceptions; see ``databases/redis/channels.py``."""

    def __init__(self, wire: Wire, fd: int, server: str, *, seconds: float, most_bytes: int, errors: Any) -> None: ...
    def ask(self, commands: bytes, count: int) -> Exchange:
        """``commands`` are ``count`` packed commands, at least one."""

    def close_when_answered(self) -> None: ...
