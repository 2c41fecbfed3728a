"""The session interface through which scenario scripts use databases such as MySQL and Redis.

Each benchmark operation gets a ``Session`` from the driver's ``SessionFactory``. Each driver subclasses ``Session``,
and implements the methods that its database supports. The other methods raise an error that suggests an alternative.
"""

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Self

from ycsbpy._native.channels import PerStatementStats
from ycsbpy.config.masking import make_record_text_printable
from ycsbpy.drivers.access import AccessError, KeyValueApi
from ycsbpy.drivers.call_sites import MAX_CALL_SITE_SAMPLES, record_call_site
from ycsbpy.measure.call_counts import OTHER_STATEMENTS
from ycsbpy.measure.statement_groups import statement_group_key
from ycsbpy.measure.statement_names import statement_name
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

    from ycsbpy.drivers.access import Pair, Transaction
    from ycsbpy.drivers.named_text import NamedText
    from ycsbpy.errors import NotSupportedError

ExampleStatement = tuple[str, tuple[object, ...]]
"""An SQL text with sample parameter values, used to prepare the statement before a run."""

READ_ONLY_HOOK_MESSAGE = "a check cannot write, and neither can a function of before_run without writes=True"
NO_KEY_VALUE_API_MESSAGE = "a scenario with tables= cannot use the key-value API; write db.sql(…), or leave out tables="
MAX_RESULT_BYTES = 256 << 20
"""The maximum size of the response to one call."""

_MAX_TRACKED_SQL_PATTERNS, _MAX_STATEMENTS = 200, 25_000


class StatementError(AccessError):
    """A scenario's statement or command has failed.

    ``is_script_error`` marks a bug in the user's code, such as invalid SQL. The report then shows the source line.
    """

    is_autocommit_conflict = False
    """Whether the error is a conflict, such as a deadlock, in an autocommitted statement. Only that statement then
    needs to be retried."""

    def __init__(self, outcome: int, error: str, detail: str = "", *, is_script_error: bool = False) -> None:
        super().__init__(outcome, error, detail)
        self.is_script_error = is_script_error
        self.line: tuple[str, int] | None = None
        """The scenario's file and line number, if the traceback does not include them."""
        self.may_have_written = outcome == Outcome.UNKNOWN


class StatementCountersByText(dict[str, PerStatementStats]):
    """Per-statement statistics for one operation kind, keyed by statement text.

    To limit its size, the dictionary tracks 200 distinct statements, and all further statements share one counter. The
    same statement on numbered tables, such as ``sbtest1`` and ``sbtest2``, uses up only one of the 200.
    """

    def __init__(self) -> None:
        super().__init__()
        self.call_sites: dict[str, set[str]] = {}
        """The scenario's source lines that sent each statement."""
        self._groups: set[str] = set()

    def counter_for_statement(self, text: str) -> PerStatementStats:
        return self[self.add_statement(text)]

    def add_statement(self, text: str) -> str:
        """Note that the calling line of the scenario sends a statement, and return the statement's key."""
        name = make_record_text_printable(statement_name(text))
        if name not in self:
            if OTHER_STATEMENTS not in self:  # skip the cost of grouping once the limit is reached
                self._groups.add(statement_group_key(name))
            if len(self._groups) > _MAX_TRACKED_SQL_PATTERNS or len(self) >= _MAX_STATEMENTS:
                name = OTHER_STATEMENTS
        counts = self.setdefault(name, PerStatementStats())
        if counts.count < MAX_CALL_SITE_SAMPLES:
            record_call_site(self.call_sites.setdefault(name, set()))
        return name


class Session(KeyValueApi):
    """The database session for one benchmark operation, such as one TPC-C payment. Subclasses add an ``sql`` method, or
    a ``command`` method for databases such as Redis.

    After a successful operation, call ``raise_if_transaction_open``. Always call ``release`` at the end.
    """

    has_used_key_value_api = False
    """Whether the operation has used the key-value API."""

    def _key_value_api(self) -> KeyValueApi:
        """Return the object that implements the key-value API."""
        raise self._key_value_unsupported_error()

    def _key_value_unsupported_error(self) -> NotSupportedError:
        """Build the error for an unsupported key-value call."""
        raise NotImplementedError

    @property
    def has_committed(self) -> bool:
        """Whether a statement or command in this session may have committed a change."""
        return False

    def raise_if_transaction_open(self) -> None:
        """Raise ``UsageError`` if the operation has left something unfinished, such as a transaction."""

    def abandon_call(self) -> None:
        """Abandon the call in flight, and try to cancel it on the server."""

    def release(self) -> None:
        """Return the connection to the pool, or close it if it cannot be reused."""

    def begin(self, *, pessimistic: bool = False, isolation: str = "") -> Transaction:
        """Begin a transaction. ``pessimistic`` selects locking rather than optimistic concurrency control.

        ``isolation`` is the text of the user's ``transaction=`` option, such as ``"serializable"``.
        """
        raise self._key_value_unsupported_error()

    def get(self, key: bytes, *, for_update: bool = False) -> Awaitable[bytes | None]:
        return self._key_value_api().get(key, for_update=for_update)

    def get_many(self, keys: Iterable[bytes], *, for_update: bool = False) -> Awaitable[dict[bytes, bytes]]:
        return self._key_value_api().get_many(keys, for_update=for_update)

    def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> Awaitable[list[Pair]]:
        return self._key_value_api().scan(start, end, count, reverse=reverse, keys_only=keys_only)

    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Awaitable[None]:
        return self._key_value_api().put(key, value, ttl=ttl)

    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Awaitable[None]:
        return self._key_value_api().put_many(pairs, ttl=ttl)

    def delete(self, key: bytes) -> Awaitable[None]:
        return self._key_value_api().delete(key)

    def delete_many(self, keys: Iterable[bytes]) -> Awaitable[None]:
        return self._key_value_api().delete_many(keys)

    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Awaitable[tuple[bool, bytes | None]]:
        return self._key_value_api().compare_and_swap(key, expected, value, ttl=ttl)


class SessionFactory(ABC):
    """Creates the database sessions that a scenario script uses, and keeps statistics on the SQL statements or
    commands that they send."""

    call_timeout_s: float
    """The timeout of one call, and of a transaction including its retries."""
    statement_counters: StatementCountersByText
    script_declares_own_tables = False
    """Whether the scenario script declares its own tables with ``tables=``.

    On an SQL server, this disables key-value calls such as ``db.get``. Those calls need an extra table, which ycsbpy's
    metadata cannot track alongside the declared tables.
    """
    unread_row: object = None
    """If set, it stands for each row of a result, which saves decoding values that the scenario never reads."""
    txn_survives_expected_errors = False
    """Whether a transaction can continue after one of its statements fails.

    If so, ``Session.begin`` takes a predicate, ``is_expected``, that selects the errors to recover from.
    """
    supports_multi_row_inserts = False
    """Whether a load's transactions can merge single-row INSERTs into multi-row statements (see
    ``scenario/batch_loader.py``)."""

    @abstractmethod
    def session(self) -> Session: ...

    def check_isolation_supported(self, isolation: str) -> None:  # noqa: B027  optional
        """Raise ``NotSupportedError`` if the server does not support transactions with this ``isolation`` (see
        ``Session.begin``). This is called before a job writes anything."""

    @abstractmethod
    def counted_as(self, kind: int) -> Self:
        """Return a copy of this factory that shares the connections, but has its own statement statistics. Each
        operation type, such as TPC-C's payment, gets one copy."""

    @abstractmethod
    def clone_with_long_timeout(self, *, only_reads: bool) -> Self:
        """Return a copy of this factory with a timeout of days, for schema setup and consistency checks, which may
        process whole tables.

        With ``only_reads``, a call that is recognised as a write raises ``UsageError``, and reads see every
        acknowledged write.
        """

    def set_on_connect(self, function: Callable[[Session], Awaitable[None]] | None) -> None:  # noqa: B027  only for SQL
        """Set the function that initialises each new client connection.

        If the function changes, all existing connections are closed. So call this only while no connection is in use.
        """

    async def prepare_statements(self, find_examples: Callable[[], Awaitable[list[ExampleStatement]]]) -> None:  # noqa: B027  only for SQL
        """Prepare statements, without executing them, on each idle connection that has not done so yet.

        A connection stops preparing at its first error. The error is not raised until the benchmark executes that
        statement.
        """

    def statements_to_begin(self, isolation: str) -> Sequence[str]:
        """Return the SQL that begins a transaction. ``isolation`` is a level, or empty for the server's default."""
        raise NotImplementedError

    def value_count_for_engine(self, statement: str | NamedText) -> int | None:
        """Return how many values a statement takes, or ``None`` if the native engine cannot send it."""
        return None

    def note_statement(self, name: str, statement: str | NamedText) -> None:  # noqa: B027  only for SQL
        """Take note of a statement that is about to be sent for the first time. ``name`` is its key in results."""

    @abstractmethod
    async def connect(self, clients: int) -> None:
        """Open a phase's connections before measurement starts. Raises ``ClusterError``."""
