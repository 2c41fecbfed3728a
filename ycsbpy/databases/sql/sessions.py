"""The sessions and transactions of a scenario on an SQL server.

An operation keeps one connection from its first statement to its end. Statements are sent in call order, even from
``asyncio.gather``. The hot path is in ``ext/bindings/sql_sender.pxi``.
"""

from __future__ import annotations

import asyncio
import copy
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, Self, cast

from ycsbpy._native.channels import PerStatementStats, SqlSender, SqlStatement, SqlTransactionBase
from ycsbpy.databases.common.calls import take_connection
from ycsbpy.databases.common.connections import Pool
from ycsbpy.databases.sql.statements.builder import StatementBuilder, parse_call
from ycsbpy.databases.sql.statements.literal_texts import LiteralTextBuilder
from ycsbpy.databases.sql.statements.mysql_literals import (
    CHARACTER_SETS_QUERY,
    reject_backslash_quotes,
    require_utf8mb4_charset,
)
from ycsbpy.databases.sql.statements.parsing import SqlStatementCategory, max_cached_statements, parse
from ycsbpy.databases.sql.statements.sent import SentText
from ycsbpy.databases.sql.statements.session_changes import (
    SHARED_SESSION_MESSAGE,
    modifies_session_state,
    outlasts_transaction,
    restarts_transaction,
)
from ycsbpy.drivers.access import ISOLATION_LEVELS, AccessError, unsupported_call_error
from ycsbpy.drivers.catalog import UNMEASURED_S
from ycsbpy.drivers.named_text import NamedText, TransactionTexts, is_literal, name_of, text_of
from ycsbpy.drivers.sessions import (
    NO_KEY_VALUE_API_MESSAGE,
    READ_ONLY_HOOK_MESSAGE,
    Session,
    SessionFactory,
    StatementCountersByText,
    StatementError,
)
from ycsbpy.errors import ClusterError, NotSupportedError, UsageError
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Sequence

    from ycsbpy._native.channels import NativeSqlConnection, SqlRequest
    from ycsbpy.databases.sql.channels import SqlChannelConnector
    from ycsbpy.databases.sql.dialect import Dialect
    from ycsbpy.databases.sql.statements.insert_targets import InsertTarget
    from ycsbpy.databases.sql.statements.parsing import ParsedStatement
    from ycsbpy.databases.sql.statements.postgres_types import ParameterTypes
    from ycsbpy.drivers.access import KeyValueApi, Transaction
    from ycsbpy.drivers.sessions import ExampleStatement

_MIXED_APIS_MESSAGE = "a transaction can use either the key-value API or db.sql; write two transactions"
_SHOW_WARNINGS_SQL = "SHOW WARNINGS /* of ROLLBACK */"
_INCOMPLETE_ROLLBACK_CODE = 1196
"""MySQL's warning code for a rollback that could not undo all changes."""
_EARLY_COMMIT_MESSAGE = "a statement has committed it early; leave that to ycsbpy, and change no schema in it"
_NONTRANSACTIONAL_MESSAGE = "the server cannot undo one of its changes, such as a write to MyISAM; use InnoDB"


@dataclass(frozen=True, slots=True)
class OnConnectHook:
    """Runs the scenario's ``on_connect`` function on each new connection."""

    function: Callable[[Session], Awaitable[None]]
    session_factory: SqlSessionFactory = field(compare=False)

    async def __call__(self, channel: NativeSqlConnection) -> None:
        session = self.session_factory.session()
        session._channel = channel
        await self.function(session)
        channel.has_committed = False


class _SingleUsePool(Pool["NativeSqlConnection"]):
    """A pool that closes each connection after use. It keeps no idle connections, so the caller need not close the
    pool."""

    def give_back(self, connection: NativeSqlConnection) -> None:
        self.discard(connection, is_lost=False)


class SqlSessionFactory(SessionFactory):
    supports_multi_row_inserts = txn_survives_expected_errors = True

    def __init__(
        self,
        dialect: Dialect,
        pool: Pool[NativeSqlConnection],
        batch_transaction_class: type[SqlTransaction],
        recoverable_transaction_class: Callable[[SqlSession, str, Callable[[StatementError], object]], SqlTransaction],
        script_session_class: type[SqlSession],
        make_key_value_api: Callable[[SqlSession], KeyValueApi],
        parameter_types: dict[str, ParameterTypes],
    ) -> None:
        self.recoverable_transaction_class, self.script_session_class = (
            recoverable_transaction_class,
            script_session_class,
        )
        self.dialect, self.pool, self.batch_transaction_class, self.make_key_value_api = (
            dialect,
            pool,
            batch_transaction_class,
            make_key_value_api,
        )
        self.call_timeout_s = self.connect_seconds = dialect.login.statement_timeout_s
        self.statement_counters = StatementCountersByText()
        self.known: dict[str | NamedText, SqlStatement] = {}
        self._literal_texts: dict[str, LiteralTextBuilder] = {}
        """The statements that ``db.sql_as`` sends unprepared, by name."""
        self.mergeable_inserts: dict[str, Any] = {}
        """A load's mergeable inserts, keyed by SQL text."""
        self.insert_targets: dict[str, InsertTarget | None] = {}
        self.parameter_types = parameter_types
        """The PostgreSQL parameter types of each statement, shared by all operations and phases."""
        self.takes_scripts = False
        self.only_reads = False
        self.first_session_change = ""
        """The first statement seen that changes session state, such as SET or CREATE TEMPORARY TABLE."""

    def session(self) -> SqlSession:
        return self.script_session_class(self) if self.takes_scripts else SqlSession(self)

    def counted_as(self, kind: int) -> Self:
        """Return a copy of this factory that shares the connections, but keeps separate statistics."""
        other = copy.copy(self)
        other.statement_counters, other.known, other.mergeable_inserts, other.insert_targets = (
            StatementCountersByText(),
            {},
            {},
            {},
        )
        other.first_session_change = ""
        other._literal_texts = {}
        return other

    def clone_with_long_timeout(self, *, only_reads: bool) -> Self:
        other = self.counted_as(0)
        other.call_timeout_s, other.only_reads = max(self.call_timeout_s, UNMEASURED_S), only_reads
        other.takes_scripts = not only_reads
        other.parameter_types = {}
        if not only_reads:  # it may change the types of columns
            self.parameter_types.clear()
        if self._channel_connector.on_connect is not None:
            plain = copy.copy(self._channel_connector)
            plain.on_connect = None
            other.pool = _SingleUsePool(plain)
        else:
            self._channel_connector.may_have_dirty_session_state = True
        return other

    @property
    def _channel_connector(self) -> SqlChannelConnector:
        return cast("SqlChannelConnector", self.pool.connector)

    def set_on_connect(self, function: Callable[[Session], Awaitable[None]] | None) -> None:
        set_up = None if function is None else OnConnectHook(function, self.counted_as(0))
        if set_up != self._channel_connector.on_connect:
            self._channel_connector.on_connect = set_up
            self.parameter_types.clear()
            self.pool.close()

    async def connect(self, clients: int) -> None:
        if self._channel_connector.may_have_dirty_session_state:  # only some of the clients would get them
            self._channel_connector.may_have_dirty_session_state = False
            self.pool.close()
        await self.pool.fill(self.dialect.connection_count_for(clients))
        self.pool.size = max(self.pool.size, 2 * clients)  # an operation may use a transaction beside its own calls
        if self.inlines_parameters:
            with self.counted_as(0)._borrow_idle_sessions() as sessions, suppress(StatementError):
                for session in sessions[:1]:
                    require_utf8mb4_charset(*(await session.sql(CHARACTER_SETS_QUERY))[0])

    @property
    def inlines_parameters(self) -> bool:
        return self.dialect.syntax.is_mysql and not self.dialect.prepares_statements

    @property
    def prepares_begin_and_commit(self) -> bool:
        """Whether to spare PostgreSQL the parsing of each ``BEGIN`` and ``COMMIT``, as pgbench and sysbench do. MySQL
        would need a round trip to prepare each, and a script may discard prepared statements between transactions."""
        return self.dialect.prepares_statements and not self.dialect.syntax.is_mysql and not self.takes_scripts

    def statements_to_begin(self, isolation: str) -> Sequence[str]:
        return self.dialect.sql_to_begin_transaction(isolation.upper()) if isolation else ("BEGIN",)

    def value_count_for_engine(self, statement: str | NamedText) -> int | None:
        text, syntax = text_of(statement), self.dialect.syntax
        parsed = parse_call(statement, syntax)
        if parsed.effect > SqlStatementCategory.WRITES or outlasts_transaction(text, syntax):
            return None
        if is_literal(statement):
            return 1  # the text
        if not parsed.id:
            return None
        if self.inlines_parameters and parsed.parameter_order:
            reject_backslash_quotes(text)
        return len(set(parsed.parameter_order))

    async def prepare_statements(self, find_examples: Callable[[], Awaitable[list[ExampleStatement]]]) -> None:
        with self._borrow_idle_sessions() as sessions:
            channels = [
                each._channel for each in sessions if each._channel and not each._channel.has_prepared_statements
            ]
            if not channels:
                return
            preparation = StatementBuilder(self.dialect.syntax, PerStatementStats(), self.parameter_types)
            found = await find_examples()
            shapes = {(text, *(len(each) for each in values if isinstance(each, list))) for text, values in found}
            self._channel_connector.warn_if_statement_cache_too_small(len(shapes))
            examples = [(preparation.build_from_sql(text), values) for text, values in found]

            async def prepare_on(channel: NativeSqlConnection) -> None:
                with suppress(StatementError):
                    for statement, values in examples:
                        await channel.prepare(statement, values, self.call_timeout_s)
                    channel.has_prepared_statements = True

            await asyncio.gather(*map(prepare_on, channels))

    async def send_on_idle_connections(self, text: str) -> None:
        with self._borrow_idle_sessions() as sessions:
            await asyncio.gather(*(session.sql(text) for session in sessions), return_exceptions=True)

    @contextmanager
    def _borrow_idle_sessions(self) -> Iterator[list[SqlSession]]:
        sessions = []
        while (channel := self.pool.take_idle()) is not None:
            sessions.append(SqlSession(self))
            sessions[-1]._channel = channel
        try:
            yield sessions
        finally:
            for session in sessions:
                session.release()

    def parse_and_cache_statement(
        self, statement: str | NamedText, *, report_label: str = "", is_key_value: bool = False
    ) -> SqlStatement:
        """Parse and cache a new SQL text. ``report_label``, if given, replaces the text in the report.

        Pass ``is_key_value`` for SQL that ycsbpy itself generates for calls such as ``db.get``.
        """
        if is_literal(statement):
            return self._literal_text_builder(statement).build(statement.text)
        text = text_of(statement)
        if not isinstance(text, str):
            raise TypeError(f"a statement must be a str, not {type(text).__name__}")
        syntax = self.dialect.syntax
        parsed = parse(text, syntax)
        name = self._admit(statement, parsed, report_label)
        counts = self.statement_counters[name]
        if len(self.known) >= max_cached_statements(text):
            self.known.clear()
            self.mergeable_inserts.clear()
        if len(self.parameter_types) >= max_cached_statements(text):
            self.parameter_types.clear()
        if not is_key_value:
            builder = StatementBuilder(
                syntax,
                counts,
                self.parameter_types,
                prepares_begin_and_commit=self.prepares_begin_and_commit,
                on_rewrite=partial(self.dialect.sent_statements.add, name),
            )
            built = self.known[statement] = builder.build_from_sql(text)
            built.unread_row = self.unread_row
            built.keeps_column_names = isinstance(statement, NamedText)
            built.restarts_transaction = restarts_transaction(text, syntax)
            return built
        if parsed.effect is SqlStatementCategory.READS:
            # Unlike a user's SELECT, this one cannot write, so a lost response is a plain failure.
            parsed = parsed._replace(effect=SqlStatementCategory.CONTROLS_TRANSACTION)
        self.known[text] = SqlStatement(**parsed._asdict(), plain_value=syntax.encode_parameter, counts=counts)
        return self.known[text]

    def effect_of(self, statement: str | NamedText) -> SqlStatementCategory:
        if is_literal(statement):
            return self._literal_text_builder(statement).parsed.effect
        return parse(text_of(statement), self.dialect.syntax).effect

    def _literal_text_builder(self, statement: NamedText) -> LiteralTextBuilder:
        builder = self._literal_texts.get(statement.name)
        if builder is None:
            if len(self._literal_texts) >= max_cached_statements(statement.text):
                self._literal_texts.clear()
            syntax = self.dialect.syntax
            name = self._admit(statement, parse_call(statement, syntax))
            note = partial(self.dialect.sent_statements.add, name)
            builder = LiteralTextBuilder(statement.text, syntax, self.statement_counters[name], self.unread_row, note)
            self._literal_texts[statement.name] = builder
        return builder

    def _admit(self, statement: str | NamedText, parsed: ParsedStatement, report_label: str = "") -> str:
        """Refuse a new statement that these sessions must not send. Otherwise note it, and return its name."""
        text, syntax = text_of(statement), self.dialect.syntax
        if self.takes_scripts and isinstance(statement, NamedText):  # it would bypass the checks of DROP and the like
            raise UsageError("db.sql_as is for operations; write db.sql here")
        if self.only_reads and parsed.effect in (SqlStatementCategory.WRITES, SqlStatementCategory.UNKNOWN):
            raise UsageError(READ_ONLY_HOOK_MESSAGE)
        if self.dialect.shares_sessions and outlasts_transaction(text, syntax):
            raise NotSupportedError(SHARED_SESSION_MESSAGE)
        if self.inlines_parameters and parsed.parameter_order:
            reject_backslash_quotes(text)
        if not self.first_session_change and modifies_session_state(text, syntax):
            self.first_session_change = name_of(statement)
        name = self.statement_counters.add_statement(report_label or name_of(statement))
        if not report_label:  # the key-value API leaves its types to the engine, so the server cannot be asked
            self.note_statement(name, statement)
        return name

    def note_statement(self, name: str, statement: str | NamedText) -> None:
        self.dialect.sent_statements.add(name, SentText(text_of(statement), is_literal(statement)))
        if isinstance(statement, NamedText) and statement.is_secret:
            self._channel_connector.hides_error_messages = True


class SqlSession(SqlSender, Session):
    """Sends SQL statements in autocommit mode. A session keeps one pooled connection until the current benchmark
    operation ends."""

    session_factory: SqlSessionFactory
    _requests_awaiting_connection: list[SqlRequest]
    """The requests that are waiting for a connection to open."""
    _transaction_class: type[SqlTransaction]

    def statement_for_key_value_call(self, text: str, *, report_label: str) -> SqlStatement:
        """Build and cache the executable ``SqlStatement`` for the SQL text that implements a key-value call, such as
        ``db.get``."""
        return self.session_factory.parse_and_cache_statement(text, report_label=report_label, is_key_value=True)

    def _key_value_api(self) -> KeyValueApi:
        if self.session_factory.script_declares_own_tables:
            raise NotSupportedError(NO_KEY_VALUE_API_MESSAGE)
        self.has_used_key_value_api = True
        return self.session_factory.make_key_value_api(self)

    @property
    def has_committed(self) -> bool:
        return self._has_committed or (self._channel is not None and self._channel.has_committed)

    def abandon_call(self) -> None:
        """Cancel the statement in flight by closing its connection. A later statement gets another connection."""
        if self._channel is not None and self._channel.is_busy:
            self._detach_connection()

    # -- called by the native part

    def _raise_uncommitted_txn_error(self) -> None:
        raise UsageError("its transaction was not committed; write transaction=True instead of BEGIN")

    def _connect_for(self, request: SqlRequest) -> None:
        """Acquire a connection in the background, and queue ``request`` to be sent on it."""
        if self._is_connection_released:
            raise UsageError("this db belongs to an operation that has ended; await all of its calls before it returns")
        if self._connect_task is None:
            self._requests_awaiting_connection = []
            self._connect_task = asyncio.create_task(self._connect())
        self._requests_awaiting_connection.append(request)

    def _stop_connecting(self) -> None:
        assert self._connect_task is not None
        self._connect_task.cancel()
        self._fail_waiting_requests("the operation has ended")

    async def _connect(self) -> None:
        try:
            self._channel = await take_connection(self.session_factory.pool, self.session_factory.connect_seconds)
        except ClusterError as error:
            self._fail_waiting_requests(str(error))
        else:
            while self._requests_awaiting_connection:
                self._channel.submit(self._requests_awaiting_connection.pop(0))
        finally:
            self._connect_task = None

    def _fail_waiting_requests(self, reason: str) -> None:
        while self._requests_awaiting_connection:
            self._requests_awaiting_connection.pop(0).fail(StatementError(Outcome.FAILED, "no_connection", reason))


# ruff: noqa: SLF001  a transaction borrows the connection of its operation's session


class SqlTransaction(SqlTransactionBase, SqlSession):
    """An SQL transaction, which begins lazily at its first statement.

    It accepts either SQL statements or key-value calls such as ``get`` and ``put``, but not both. The first call
    decides.
    """

    _owning_session: SqlSession
    _must_read_rollback_warnings = False
    _incomplete_rollback_reason = ""

    def statement_for_key_value_call(self, text: str, *, report_label: str) -> SqlStatement:
        if not self.has_ended:
            self._ensure_transaction_begun()  # so that results list BEGIN first
        return super().statement_for_key_value_call(text, report_label=report_label)

    def _key_value_api(self) -> KeyValueApi:
        if self.has_ended:
            raise unsupported_call_error("ended")
        if self._key_value_transaction is None:
            single_calls = self._owning_session._key_value_api()
            if self._has_begun:
                raise NotSupportedError(_MIXED_APIS_MESSAGE)
            if self.isolation in ISOLATION_LEVELS:
                raise NotSupportedError(
                    f'transaction="{self.isolation}" is for db.sql; with the key-value API, write "optimistic" or '
                    '"pessimistic"'
                )
            self._key_value_transaction = single_calls.begin(pessimistic=self.is_pessimistic)
        return cast("KeyValueApi", self._key_value_transaction)  # a swap goes to the operation's own session

    def _sql_to_begin_transaction(self) -> Sequence[str | NamedText]:
        if self.has_ended:
            raise unsupported_call_error("ended")
        if self._key_value_transaction is not None:
            raise NotSupportedError(_MIXED_APIS_MESSAGE)
        if isinstance(self.isolation, TransactionTexts):
            return (self.isolation.begin,)
        if self.isolation not in ISOLATION_LEVELS:
            raise NotSupportedError(
                f'transaction="{self.isolation}" is for the key-value API; with db.sql, write True or a level such as '
                '"repeatable read"'
            )
        return self.session_factory.statements_to_begin(self.isolation)

    async def _commit_empty_or_key_value_txn(self) -> None:
        if self.has_ended:
            raise unsupported_call_error("ended")
        self.has_ended = True
        if self._key_value_transaction is not None:
            await self._key_value_transaction.commit()
        self.release()

    async def rollback(self) -> None:
        """Roll back. If a statement is still in flight, close the connection instead, which also rolls back."""
        self.has_ended, self.txn_error_state = True, None
        channel = self._channel
        try:
            if self._key_value_transaction is not None:
                await self._key_value_transaction.rollback()
            elif channel is not None and channel.is_open and not channel.is_busy and channel.is_in_transaction:
                with suppress(AccessError):
                    reply = await self._send_transaction_control("ROLLBACK")
                    if self._must_read_rollback_warnings and self.session_factory.dialect.syntax.is_mysql:
                        await self._read_warnings_of_rollback()
                    elif reply._has_warnings:  # MySQL could not undo a change, as on MyISAM
                        self._has_committed = True
        finally:
            self.release()

    async def roll_back_and_explain_failure(self) -> str:
        """Roll back, and return why some changes could not be undone, or an empty string if all were."""
        self._must_read_rollback_warnings = True
        await self.rollback()
        return (
            _EARLY_COMMIT_MESSAGE
            if self.has_committed or self._has_implicitly_committed
            else self._incomplete_rollback_reason
        )

    async def _read_warnings_of_rollback(self) -> None:
        sessions, syntax = self.session_factory, self.session_factory.dialect.syntax
        if _SHOW_WARNINGS_SQL not in sessions.known:
            parsed = parse(_SHOW_WARNINGS_SQL, syntax)._replace(id=0)  # MySQL cannot prepare it
            counts = sessions.statement_counters.counter_for_statement(_SHOW_WARNINGS_SQL)
            sessions.known[_SHOW_WARNINGS_SQL] = SqlStatement(
                **parsed._asdict(), plain_value=syntax.encode_parameter, counts=counts
            )
        if any(
            int(number) == _INCOMPLETE_ROLLBACK_CODE
            for _, number, _ in await self._send_transaction_control(_SHOW_WARNINGS_SQL)
        ):
            self._incomplete_rollback_reason = _NONTRANSACTIONAL_MESSAGE

    def begin(self, **_: Any) -> Transaction:
        raise UsageError("transactions cannot be nested")


SqlSession._transaction_class = SqlTransaction
