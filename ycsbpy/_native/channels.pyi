"""Native connections for a scenario's SQL statements and Redis commands.

Each connection runs on the event loop that created it.
"""

from asyncio import Task
from collections.abc import Awaitable, Callable, Generator, Sequence
from typing import Any, Self, final

from ycsbpy._native.engine import NonBlockingSocket
from ycsbpy.drivers.access import Transaction

class PerStatementStats:
    """Execution counts and latencies of one SQL statement or Redis command.

    ``sum_ns`` and ``max_ns`` are the total and the highest latency. ``keys_absent`` counts the requested keys that did
    not exist.
    """

    count: int
    failed: int
    sum_ns: int
    max_ns: int
    keys_found: int
    keys_absent: int
    bytes_read: int
    bytes_written: int
    """The total bytes that all executions of this command sent to write data. Updated by the caller."""
    rows_changed: int
    def record_call(self, ns: int, has_failed: bool) -> None: ...

class NativeDbConnection:
    """An authenticated connection to a server. It closes if a reply times out or cannot be parsed."""

    before_closing: Callable[[Any], None] | None
    """A callback that receives the channel just before its socket is closed and its pending calls fail."""

    @property
    def server(self) -> str:
        """The server's name for error messages, such as ``mysql at 127.0.0.1:3306``."""

    @property
    def is_open(self) -> bool: ...
    @property
    def has_timed_out(self) -> bool:
        """Whether the connection has closed itself, because a call got no response in time."""

    def close(self) -> None:
        """Close the connection immediately, and fail its pending calls."""

    def close_when_idle(self) -> None:
        """Close a connection that clients share, as soon as its pending calls have ended."""

@final
class ChannelPoller:
    """Reads the responses of an event loop's connections, and then sends their next requests. Internal."""

class Rows(list[tuple[Any, ...]]):
    """The rows that an SQL statement returned. ``changed`` is the number of rows inserted, updated or deleted.

    MySQL counts a row twice if an upsert changes it.
    """

    changed: int
    _bytes_written: int
    _has_warnings: bool
    _column_names: bytes | None
    """Each name ends with a zero byte. They are there only if the statement ``keeps_column_names``."""

@final
class TransactionErrorState:
    """Stops a transaction from sending more statements after one has failed.

    The error may have made the server end the transaction. Each later statement would then autocommit.
    """

    failure: BaseException | None
    @property
    def failed_statement(self) -> SqlStatement:
        """The statement that failed."""

@final
class SqlStatement:
    """A parsed SQL statement that can be executed with different values.

    - ``id``: identifies the prepared statement on each connection. 0 means that it must never be prepared.
    - ``parameter_order``: the order in which to send the caller's values. For example, (1, 0) swaps two values.
    - ``returns_modified_rows``: whether the statement returns the rows that it changed (``RETURNING``).
    - ``plain_value``: converts a value that the native code cannot encode, or raises ``TypeError``.
    - ``sql_text_rewriter``: adapts the SQL text to special values, such as lists.

    Only for PostgreSQL:

    - ``parameter_types``: the placeholders' SQL types, which are fetched from the server once.
    - ``origins``: each parameter's index in ``parameter_types``.
    - ``is_uncached``: whether the server should not keep the prepared statement.
    """

    restarts_transaction: bool
    """Whether the statement commits the open transaction and immediately begins another.

    The server's reply cannot reveal such a commit, because its status is still "in a transaction".
    """
    keeps_column_names: bool
    unread_row: object
    """If it is not ``None``, it stands for each row of a result, and no value is decoded."""

    @property
    def parameter_types(self) -> Any: ...
    @property
    def sql_text_rewriter(self) -> Any: ...
    def __new__(
        cls,
        *,
        text: bytes,
        id: int,  # noqa: A002
        effect: int,
        parameter_order: Sequence[int],
        returns_modified_rows: bool,
        plain_value: Callable[[object], object],
        counts: PerStatementStats,
        parameter_types: object = None,
        origins: Sequence[int] = (),
        sql_text_rewriter: object = None,
        is_uncached: bool = False,
    ) -> Self: ...

@final
class SqlRequest:
    """One execution of an SQL statement. Await it to get the rows."""
    def __await__(self) -> Generator[Any, None, Rows]: ...
    def fail(self, error: BaseException) -> None:
        """Fail a request that has not been sent."""

@final
class NativeSqlConnection(NativeDbConnection):
    """A connection to an SQL server that executes one statement at a time, in the order of ``submit``.

    The argument ``errors`` is a factory that turns server errors and disconnects into Python exceptions; see
    ``databases/sql/channels.py``.
    """

    has_committed: bool
    """Whether a statement may have committed a change since the current session took this connection."""
    has_prepared_statements: bool
    """Whether the benchmark's SQL statements have been prepared on this connection. Python sets this flag, so that they
    are prepared only once."""

    def __init__(
        self,
        wire: NonBlockingSocket,
        fd: int,
        server: str,
        *,
        codec: str,
        login: Sequence[object],
        max_prepared: int,
        max_bytes: int,
        errors: Any,
    ) -> None: ...
    @property
    def is_busy(self) -> bool: ...
    @property
    def is_in_transaction(self) -> bool: ...
    def submit(self, request: SqlRequest) -> None: ...
    def prepare(self, statement: SqlStatement, values: tuple[object, ...], seconds: float) -> Awaitable[object]:
        """Prepare a statement without executing it, unless the statement cache is full.

        ``values`` are sample arguments. They are used only to choose the SQL types of the parameters.
        """

    def close_gracefully(self) -> None:
        """Send the protocol's termination message, and close the connection."""

class SqlSender:
    """Sends one scenario operation's SQL statements on a pooled connection.

    The Python subclass, ``SqlSession``, must provide:

    - ``_connect_for(request)``: gets a connection if none is idle.
    - ``_stop_connecting()``: cancels the connection attempt.
    - ``_raise_uncommitted_txn_error()``: raises if the operation left a transaction open.
    - ``_transaction_class``: the type that ``begin`` creates.
    """

    session_factory: Any
    txn_error_state: TransactionErrorState | None
    _channel: NativeSqlConnection | None
    _connect_task: Task[None] | None
    _has_committed: bool
    _is_connection_released: bool

    def __init__(self, session_factory: object) -> None: ...
    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]:
        """Execute an SQL statement. Raises ``TypeError`` if the number or the types of the values are wrong."""

    def submit(self, statement: SqlStatement, values: Sequence[object]) -> Awaitable[Rows]:
        """Execute an SQL statement that is already parsed."""

    def begin(
        self,
        *,
        pessimistic: bool = False,
        isolation: str = "",
        is_bulk_load: bool = False,
        is_expected: Callable[[Any], object] | None = None,
    ) -> Transaction: ...
    def raise_if_transaction_open(self) -> None: ...
    def release(self) -> None: ...
    def _detach_connection(self) -> NativeSqlConnection | None:
        """Detach the connection from this session. Return the connection if it can be reused."""

class SqlTransactionBase(SqlSender):
    """Sends the SQL statements of one transaction.

    The transaction borrows the connection of ``outer``, the session that began it. The Python subclass must provide two
    methods:

    - ``_sql_to_begin_transaction()`` supplies the SQL to send instead of a plain ``BEGIN``, for example to set an
      isolation level. It may raise.
    - ``_commit_empty_or_key_value_txn()`` handles a commit when no SQL transaction is open.
    """

    isolation: str
    is_pessimistic: bool
    has_ended: bool
    _owning_session: Any
    _key_value_transaction: Transaction | None
    _has_begun: bool
    _has_implicitly_committed: bool
    """Whether a statement has implicitly committed this transaction's earlier work and begun a new transaction."""

    def __init__(self, outer: SqlSender, isolation: str) -> None: ...
    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]: ...
    def release(self) -> None: ...
    def commit(self) -> Awaitable[object]:
        """Commit the transaction, and release its connection if the commit succeeds."""

    def _ensure_transaction_begun(self) -> None:
        """Begin the transaction on the server if necessary. Raises if the transaction cannot accept statements."""

    def _send_transaction_control(self, text: str) -> Awaitable[Rows]:
        """Send an internal transaction control statement, such as ``ROLLBACK``."""

class BufferedInsert:
    """The base class of ``INSERT`` statements whose rows can be buffered and sent in bulk."""

    placeholder_count: int
    row_bytes: int
    table: str | None
    """The table that the statement inserts into. A bulk load uses it to decide which inserts it may reorder.

    It is ``None`` if the insert may have other effects, such as a trigger, that make reordering unsafe.
    """
    tables_to_insert_first: frozenset[str] | None
    """The table of this ``INSERT``, and the tables that its foreign keys reference.

    A bulk load uses this set to reorder inserts without violating foreign keys.
    """
    is_table_schema_known: bool
    """Whether the table's definition was fetched from the server. The native code buffers no rows until then."""

@final
class InsertBatch:
    """Buffered rows of one ``INSERT`` statement, with all their values in one flat list."""

    insert_statement: Any
    values: list[object]
    rows: int

@final
class InsertBuffer:
    """Buffers the rows that a load inserts, so that they can be sent in bulk."""

    def __init__(self, inserts: dict[str, Any], max_bytes: int) -> None: ...
    @property
    def unbatched_row_list(self) -> list[tuple[Any, tuple[object, ...]]]:
        """The buffered rows that have not yet been grouped into bulk inserts, as (statement, values).

        The caller may modify the list.
        """

    @property
    def is_full(self) -> bool: ...
    def try_add(self, text: str, values: tuple[object, ...]) -> int | None:
        """Buffer the row of an ``INSERT`` for bulk loading, and return its size in bytes.

        Return ``None`` if the statement is not known to support bulk loading, a value has an unsupported type, or the
        buffer is full.
        """

    def try_add_rows(self, text: str, values: list[object], rows: int) -> int | None:
        """Like ``try_add``, for the values of several rows, one row after another."""

    def add(self, insert: BufferedInsert, values: tuple[object, ...], size: int) -> None:
        """Buffer one row of an ``INSERT`` for bulk loading. ``size`` is the size of the values in bytes."""

    def close(self) -> None:
        """Discard the buffered batches, and make ``try_add`` reject further rows."""

    def group_new_rows_into_batches(self) -> None:
        """Group the newly buffered rows into batches by ``INSERT`` statement.

        Call this after adding all rows of one logical record, such as an order and its order lines.
        """

    def take_batches(self) -> list[InsertBatch]:
        """Remove and return all batches, in the order in which they must be sent."""

def build_multirow_insert(
    batch: InsertBatch, first: int, single: SqlStatement, head: bytes, max_bytes: int
) -> tuple[bytes, int]:
    """Build a multi-row MySQL ``INSERT`` from a batch. Return the SQL text and the number of rows in it.

    Rows are added from index ``first`` on, as long as the text fits in ``max_bytes`` and their values can be written as
    SQL literals.

    - ``single``: the equivalent single-row statement.
    - ``head``: the SQL before the first row, such as ``INSERT INTO t VALUES``.
    """

def encode_copy_data(batch: InsertBatch, fields: list[tuple[int, object, Any]]) -> bytes | None:
    """Encode a batch's rows in the text format of PostgreSQL's ``COPY``. Return ``None`` if a value cannot be encoded.

    ``fields`` describes each output column as a tuple:

    - the index of the column's value in a row, or -1 for a constant column;
    - the value of a constant column;
    - a map from Python types to the functions that format their values.
    """

def encode_argument(word: object) -> bytes:
    """Encode one argument of a Redis command. Raises ``TypeError`` unless it is a string, bytes or a number."""

def encode_command(words: Sequence[object]) -> bytes:
    """Encode a command in the Redis protocol. Raises ``TypeError`` as ``encode_argument`` does."""

@final
class RedisRequest:
    """Redis commands that are sent together. Awaiting it returns their replies, or raises if the connection is lost."""

    def __await__(self) -> Generator[Any, None, list[Any]]: ...
    @property
    def has_errors(self) -> bool:
        """Whether any reply is an error or contains a nested error."""

    @property
    def bytes_read(self) -> int:
        """The total size of the strings in the replies."""

@final
class NativeRedisConnection(NativeDbConnection):
    """A Redis connection that pipelines all commands of one event loop iteration in one write.

    - ``seconds``: the timeout of a request.
    - ``max_bytes``: the size limit for a request's replies.
    - ``errors``: a factory for the exceptions to raise; see ``databases/redis/channels.py``.
    """

    def __init__(
        self, wire: NonBlockingSocket, fd: int, server: str, *, seconds: float, max_bytes: int, errors: Any
    ) -> None: ...
    def send_commands(self, commands: bytes, count: int) -> RedisRequest:
        """Queue ``count`` encoded commands (at least one), and return an awaitable for their replies."""

def is_key_found(reply: object, is_position: bool) -> bool:
    """Return whether a read's reply shows that the key, field or member exists.

    0 and -2, which ``TTL`` returns, mean a miss, unless the reply ``is_position``, such as a rank.
    """

@final
class CountedCommand:
    """A type of Redis command, such as ``GET``, with its statistics. ``info`` is its ``CommandInfo``."""

    def __init__(self, info: Any, stats: PerStatementStats) -> None: ...
    @property
    def info(self) -> Any: ...
    @property
    def stats(self) -> PerStatementStats: ...
    @property
    def may_write(self) -> bool: ...

def count_replies(
    commands: list[CountedCommand], sizes: list[int], replies: list[Any], ns_each: int, has_failed: bool
) -> None:
    """Add commands that were sent together to their statistics. ``has_failed`` is about their whole call."""

class RedisSender:
    """Sends one scenario operation's Redis commands.

    ``release`` appends ``connections`` to ``idle_connection_sets``, if that is given. The Python subclass,
    ``RedisSession``, must provide ``_cluster_node_for``, ``_check_multi_exec_pairs``, ``_validate_and_send``,
    ``_pipeline_type`` and ``_handle_failure``.
    """

    _sessions: Any
    _connections: Any
    _possible_write_count: int
    """The number of commands that may have written something."""

    def __init__(
        self, sessions: object, connections: object, idle_connection_sets: list[Any] | None = None
    ) -> None: ...
    def command(self, arguments: tuple[object, ...]) -> Awaitable[Any]:
        """Send a command or a pipeline when the result is awaited, and return the reply."""

    def release(self) -> None: ...

@final
class GrpcMethod:
    """The encoded headers of a gRPC method's requests. ``token`` is etcd's auth token, or empty."""

    def __init__(self, path: bytes, authority: bytes, is_secure: bool, token: bytes) -> None: ...

@final
class GrpcRequest:
    """A unary gRPC call. Awaiting it returns the response's message, and cancelling it resets its stream.

    It raises the server's status if that is an error, and ``ConnectionError`` if the call has ended without one.
    """

    def __await__(self) -> Generator[Any, None, bytes]: ...
    def cancel(self, msg: str | None = None) -> bool: ...

@final
class NativeGrpcConnection(NativeDbConnection):
    """An HTTP/2 connection that sends all gRPC calls of one event loop iteration in one write. It has no timeouts.

    ``make_status_error`` converts the code and the message of a status to an exception.
    """

    def __init__(
        self, wire: NonBlockingSocket, fd: int, server: str, make_status_error: Callable[[int, str], Exception]
    ) -> None: ...
    @property
    def is_usable(self) -> bool:
        """Whether the connection is open, and the server has not announced its end."""

    def try_send(self, method: GrpcMethod, message: bytes) -> GrpcRequest | None:
        """Queue a call, or return ``None`` if the connection has no stream for it now."""
