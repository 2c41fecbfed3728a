"""Runs a scenario's commands and transactions on MongoDB through PyMongo.

Outside a transaction, each command borrows a session from the driver's pool. A transaction holds one session from start
to end. Its commands are sent in call order, even if the scenario starts them concurrently with ``asyncio.gather``.
"""

import asyncio
import copy
from time import monotonic_ns
from typing import TYPE_CHECKING, Any, Self, cast

import bson
from bson.errors import InvalidBSON, InvalidDocument
from bson.raw_bson import RawBSONDocument
from pymongo import ReadPreference
from pymongo.asynchronous.client_session import AsyncClientSession
from pymongo.errors import InvalidName, OperationFailure
from pymongo.read_concern import ReadConcern

from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE, DatabaseCallRunner
from ycsbpy.databases.common.connections import ConnectionSource, one_line_message
from ycsbpy.databases.mongodb.checks import check_isolation
from ycsbpy.databases.mongodb.connector import classify_error, classify_server_error
from ycsbpy.databases.mongodb.merged_inserts import InsertBuffer
from ycsbpy.databases.mongodb.scenario_commands import (
    Command,
    ReadWriteKind,
    error_in_response,
    parse_command,
    to_statement_error,
)
from ycsbpy.drivers.access import unsupported_call_error as access_refusal
from ycsbpy.drivers.call_sites import user_frame
from ycsbpy.drivers.catalog import UNMEASURED_S
from ycsbpy.drivers.scenario_tables import ACTIVE_DESTRUCTIVE_SQL_GUARD, ScriptRefusedError
from ycsbpy.drivers.sessions import (
    READ_ONLY_HOOK_MESSAGE,
    Session,
    SessionFactory,
    StatementCountersByText,
    StatementError,
)
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from pymongo.asynchronous.database import AsyncDatabase

    from ycsbpy._native.channels import PerStatementStats
    from ycsbpy.databases.common.connections import Pool
    from ycsbpy.databases.mongodb.connector import Document
    from ycsbpy.databases.mongodb.databases import MongoDatabaseHandles
    from ycsbpy.drivers.access import Transaction

_MAX_RESULT_BYTES = 64 * 2**20
"""The maximum BSON size of a result. The decoded Python objects need several times as much memory."""
_ABORT_TIMEOUT_S = 1.0
_COMMIT_COMMAND = Command("commitTransaction", {"commitTransaction": 1}, "", ReadWriteKind.WRITES)


class MongoPoolAndTimeouts:
    """The MongoDB connection pool and timeouts that all clients of a scenario share.

    The constructor's ``open_sockets`` argument is a callback that opens connections for a given number of clients.
    """

    resumes_load = False

    def __init__(
        self, pool: Pool[AsyncClientSession], seconds: float, open_sockets: Callable[[int], Awaitable[None]]
    ) -> None:
        self.pool, self.open_sockets = pool, open_sockets
        self.measured_calls = DatabaseCallRunner(seconds, classify_error)
        self.unmeasured_calls = DatabaseCallRunner(max(seconds, UNMEASURED_S), classify_error)
        self.abort_calls = DatabaseCallRunner(_ABORT_TIMEOUT_S, classify_error)

    def close(self) -> None:
        for calls in (self.measured_calls, self.unmeasured_calls, self.abort_calls):
            calls.close()


class MongoSessionFactory(SessionFactory):
    def __init__(self, shared: MongoPoolAndTimeouts, table_database: MongoDatabaseHandles) -> None:
        self.shared, self._table_database = shared, table_database
        self.database = table_database.db_for_workload
        self.calls, self.call_timeout_s = shared.measured_calls, shared.measured_calls.timeout_s
        self.statement_counters = StatementCountersByText()
        self.only_reads, self.resumes_load = False, shared.resumes_load

    def session(self) -> _MongoSession:
        return _MongoSession(self, self.shared.pool)

    def counted_as(self, kind: int) -> Self:
        other = copy.copy(self)
        other.statement_counters = StatementCountersByText()
        return other

    def clone_with_long_timeout(self, *, only_reads: bool) -> Self:
        other = self.counted_as(0)
        other.calls, other.call_timeout_s = self.shared.unmeasured_calls, self.shared.unmeasured_calls.timeout_s
        other.database, other.only_reads = self._table_database.primary_handle, only_reads
        other.resumes_load = False
        return other

    async def connect(self, clients: int) -> None:
        await self.shared.open_sockets(clients)
        pool = self.shared.pool
        pool.size = max(pool.size, 2 * clients)  # an operation may use a transaction beside its own commands

    def check_isolation_supported(self, isolation: str) -> None:
        check_isolation(isolation)
        servers = self.database.client.topology_description.server_descriptions().values()
        if any(server.server_type_name == "Standalone" for server in servers):
            raise NotSupportedError(
                "a single MongoDB server has no transactions; start it as a replica set of one member (--replSet), or "
                "change each document with one command, such as findAndModify"
            )


class _MongoSession(Session):
    """Sends the MongoDB commands of one scenario operation, in autocommit mode."""

    is_transaction = False
    _has_committed = False
    _insert_buffer: InsertBuffer | None = None

    def __init__(self, sessions: MongoSessionFactory, connections: ConnectionSource[AsyncClientSession]) -> None:
        self._sessions, self._connections = sessions, connections
        self._transactions: list[_MongoTransaction] = []
        self._send_lock = asyncio.Lock()

    def command(self, words: Sequence[object]) -> Awaitable[Document]:
        command = parse_command(words)
        if self._sessions.only_reads and command.read_write_kind is ReadWriteKind.WRITES:
            raise UsageError(READ_ONLY_HOOK_MESSAGE)
        if command.name == "renameCollection":
            _reject_cross_database_rename(command.document, self._sessions.database.name)
        if self._insert_buffer is None:
            return self._execute(command)
        caller = user_frame()  # an error comes when the caller has long returned
        if self._insert_buffer.add(command, (caller.f_code.co_filename, caller.f_lineno)):
            return _as_awaitable({"n": len(command.document["documents"]), "ok": 1.0})
        return self._flush_and_execute(command)

    def start_buffering_inserts(self) -> None:
        """Start buffering ``insert`` commands, so that several can be sent as one.

        The buffer is flushed by ``flush_buffered_inserts``, and before any command that cannot be buffered.
        """
        self._insert_buffer = InsertBuffer(self._sessions.database.codec_options)

    async def flush_buffered_inserts(self) -> None:
        async with self._send_lock:
            for insert in self._insert_buffer.take_all() if self._insert_buffer else ():
                try:
                    await self._execute(insert.command)
                except StatementError as error:
                    error.line = insert.source_location
                    raise

    async def _flush_and_execute(self, command: Command) -> Document:
        await self.flush_buffered_inserts()
        return await self._execute(command)

    def _execute(self, command: Command) -> Awaitable[Document]:
        if self._sessions.resumes_load and command.name == "insert" and (ids := _document_ids(command)):
            return self._insert_missing_documents(command, ids)
        return self._send(command)

    async def _insert_missing_documents(self, command: Command, ids: list[object]) -> Document:
        """Run an ``insert`` command, skipping the documents whose ``_id`` already exists.

        A resumed load needs this, because it repeats some inserts. In a transaction, the existing IDs are looked up
        first, because a duplicate key error would abort the transaction.
        """
        if not self.is_transaction:
            try:
                return await self._send(command)
            except StatementError as error:
                if error.result.error != "duplicate_key":
                    raise
        query = {"find": command.document["insert"], "filter": {"_id": {"$in": ids}}, "projection": {"_id": 1}}
        found = await self._send(Command("find", query, command.database, ReadWriteKind.READS))
        codec = self._sessions.database.codec_options
        present = {bson.encode(document, codec_options=codec) for document in found["cursor"]["firstBatch"]}
        documents = command.document["documents"]
        missing = [one for one in documents if bson.encode({"_id": one["_id"]}, codec_options=codec) not in present]
        if missing:
            await self._send(command._replace(document={**command.document, "documents": missing}))
        return {"n": len(ids), "ok": 1.0}

    async def _send(self, command: Command) -> Document:
        may_commit = command.read_write_kind is not ReadWriteKind.READS and not self.is_transaction
        response: Document = await self._send_and_time_command(
            command,
            WRITE_OUTCOME_IF_NO_RESPONSE if may_commit else READ_OUTCOME_IF_NO_RESPONSE,
            self._run_command_on_session,
        )
        self._has_committed |= may_commit
        return response

    async def _send_and_time_command(
        self, command: Command, if_lost: Outcome, work: Callable[..., Awaitable[Any]]
    ) -> Any:
        """Send a command on a pooled session, record its latency, and return the response.

        - ``if_lost``: the outcome to report if no response arrives.
        - ``work``: the callback that sends the command. It must return server errors, not raise them, because an
          exception can make the pool discard a healthy session.

        Raises ``StatementError`` if the command fails.
        """
        counts, began_ns, has_failed = (
            self._sessions.statement_counters.counter_for_statement(command.text),
            monotonic_ns(),
            True,
        )
        try:
            response = await self._sessions.calls.run(self._connections, if_lost, work, command, counts)
            if isinstance(response, Result):
                raise StatementError(response.outcome, response.error, response.detail)
            if isinstance(response, StatementError):
                raise response
            has_failed = False
            return response
        finally:
            counts.record_call(monotonic_ns() - began_ns, has_failed)

    async def _run_command_on_session(
        self, session: AsyncClientSession, command: Command, counts: PerStatementStats
    ) -> Document | StatementError:
        try:
            database, document = self._database_of(command), self._with_read_write_concerns(command)
            may_use_secondary = command.read_write_kind is ReadWriteKind.READS and not self.is_transaction
            read_preference = database.read_preference if may_use_secondary else ReadPreference.PRIMARY
            if command.has_cursor:
                return await _drain_cursor(database, document, read_preference, session, counts)
            options = database.codec_options
            response: Document = await database.command(
                document, read_preference=read_preference, codec_options=options, session=session
            )
        except OperationFailure as error:
            return to_statement_error(command, error.details or {}, in_transaction=self.is_transaction)
        except InvalidBSON as error:
            outcome = (
                Outcome.FAILED
                if command.read_write_kind is ReadWriteKind.READS or self.is_transaction
                else Outcome.UNKNOWN
            )
            return StatementError(outcome, "bad_reply", one_line_message(error), is_script_error=True)
        except (InvalidDocument, InvalidName, OverflowError, TypeError, ValueError) as error:
            return StatementError(Outcome.FAILED, "bad_document", one_line_message(error)[:200], is_script_error=True)
        for field in ("$clusterTime", "operationTime"):
            response.pop(field, None)
        if problem := error_in_response(command, response, in_transaction=self.is_transaction):
            return problem
        if command.read_write_kind is ReadWriteKind.WRITES:
            changed = response.get("lastErrorObject", response).get("n")  # None if the command does not tell
            counts.rows_changed += int(changed or 0)
            if changed != 0:
                counts.bytes_written += len(bson.encode(command.document, codec_options=options))
        return response

    def _database_of(self, command: Command) -> AsyncDatabase[Document]:
        usual = self._sessions.database
        if not command.database:
            return usual
        return usual.client.get_database(command.database, read_preference=usual.read_preference)

    def _with_read_write_concerns(self, command: Command) -> Document:
        """Return the command document with the URL's read and write concerns as defaults.

        Nothing is added in a transaction, where concerns apply to the whole transaction.
        """
        database, document = self._sessions.database, dict(command.document)
        if self.is_transaction:
            return document
        if command.takes_read_concern and database.read_concern.document:
            document.setdefault("readConcern", database.read_concern.document)
        if command.read_write_kind is ReadWriteKind.WRITES and database.write_concern.document:
            document.setdefault("writeConcern", database.write_concern.document)
        return document

    def begin(self, *, pessimistic: bool = False, isolation: str = "") -> Transaction:
        transaction = _MongoTransaction(self._sessions, self, isolation)
        self._transactions = [*(each for each in self._transactions if not each.has_ended), transaction]
        return cast("Transaction", transaction)

    def _key_value_unsupported_error(self) -> NotSupportedError:
        return NotSupportedError("MongoDB has no key-value API; write db.command({…})")

    @property
    def has_committed(self) -> bool:
        return self._has_committed

    def note_commit(self) -> None:
        self._has_committed = True

    def release(self) -> None:
        for transaction in self._transactions:
            transaction.release()


class _MongoTransaction(_MongoSession):
    """Sends commands in a MongoDB transaction, which begins with the first command."""

    is_transaction = True
    has_ended = False
    _has_written = False

    def __init__(self, sessions: MongoSessionFactory, outer: _MongoSession, isolation: str) -> None:
        self._pinned = _PinnedSession(sessions, ReadConcern("snapshot") if isolation else None)
        super().__init__(sessions, self._pinned)
        self._outer = outer
        self._error: StatementError | None = None

    async def _send(self, command: Command) -> Document:
        async with self._send_lock:
            await self._outer.flush_buffered_inserts()  # the transaction may need these documents
            if self._error is not None:  # the server has rolled the transaction back, and would hide the reason
                raise self._error
            if self.has_ended:
                raise access_refusal("ended")
            self._has_written |= command.read_write_kind is not ReadWriteKind.READS
            try:
                return await super()._send(command)
            except StatementError as error:
                self._error = error
                raise

    async def commit(self) -> None:
        self.has_ended = True
        if self._pinned.session is not None:
            await self._send_and_time_command(
                _COMMIT_COMMAND,
                WRITE_OUTCOME_IF_NO_RESPONSE if self._has_written else READ_OUTCOME_IF_NO_RESPONSE,
                self._commit,
            )
        if self._has_written:
            self._outer.note_commit()
        self.release()

    async def _commit(
        self, session: AsyncClientSession, command: Command, _: PerStatementStats
    ) -> StatementError | None:
        """Commit the transaction. If the response is lost, PyMongo retries once; MongoDB never commits twice."""
        try:
            await session.commit_transaction()
        except OperationFailure as error:
            if error.has_error_label("TransientTransactionError") or not self._has_written:
                return to_statement_error(command, error.details or {}, in_transaction=True)
            result = classify_server_error(error.details or {})
            return StatementError(Outcome.UNKNOWN, result.error, result.detail)
        return None

    async def rollback(self) -> None:
        """Abort the transaction.

        If the abort fails, ``release`` kills the session, because MongoDB would keep the locks for a minute.
        """
        self.has_ended = True
        try:
            async with self._send_lock:
                if self._pinned.session is not None and self._pinned.session.in_transaction:
                    await self._sessions.shared.abort_calls.run(
                        self._pinned, READ_OUTCOME_IF_NO_RESPONSE, AsyncClientSession.abort_transaction
                    )
        finally:
            self.release()

    def release(self) -> None:
        self.has_ended = True
        self._pinned.close()

    def begin(self, **_: Any) -> Transaction:
        raise UsageError("transactions cannot be nested")


class _PinnedSession(ConnectionSource[AsyncClientSession]):
    """Pins one pooled session to a transaction, so that all of the transaction's calls use that session."""

    session: AsyncClientSession | None = None
    _is_broken = _is_lost = False

    def __init__(self, sessions: MongoSessionFactory, read_concern: ReadConcern | None) -> None:
        self._pool, self._read_concern = sessions.shared.pool, read_concern
        super().__init__(self._pool.connector)

    def take_idle(self) -> AsyncClientSession | None:
        return self.session

    async def take(self) -> AsyncClientSession:
        self.session = await self._pool.take()
        await self.session.start_transaction(self._read_concern, read_preference=ReadPreference.PRIMARY)
        return self.session

    def give_back(self, connection: AsyncClientSession) -> None:
        pass

    def discard(self, connection: AsyncClientSession, *, is_lost: bool = True) -> None:
        self._is_broken, self._is_lost = True, self._is_lost or is_lost

    def close(self) -> None:
        session, self.session = self.session, None
        if session is None:
            return
        has_server = session.client.topology_description.has_writable_server()  # PyMongo hides that an abort has failed
        if self._is_broken or session.in_transaction or not has_server:
            self._pool.cancel_and_discard(session, is_lost=self._is_lost)
        else:
            self._pool.give_back(session)


async def _drain_cursor(
    database: AsyncDatabase[Document],
    command: Document,
    read_preference: Any,
    session: AsyncClientSession,
    counts: PerStatementStats,
) -> Document | StatementError:
    """Run a cursor command to its end, and return a response whose first batch holds all documents."""
    undecoded = database.codec_options.with_options(document_class=RawBSONDocument)
    cursor = await database.with_options(undecoded).cursor_command(
        command, read_preference=read_preference, codec_options=undecoded, session=session
    )
    documents, size = [], 0
    async for document in cursor:
        size += len(document.raw)
        if size > _MAX_RESULT_BYTES:
            await cursor.close()
            problem = f"the result has more than {_MAX_RESULT_BYTES >> 20} MiB; give it a limit"
            return StatementError(Outcome.FAILED, "result_too_large", problem, is_script_error=True)
        documents.append(bson.decode(document.raw, database.codec_options))
    counts.keys_found += len(documents)
    counts.keys_absent += not documents
    counts.bytes_read += size
    return {"cursor": {"firstBatch": documents, "id": 0}, "ok": 1.0}


async def _as_awaitable(response: Document) -> Document:
    return response


def _document_ids(insert: Command) -> list[object]:
    """Return the ``_id`` of each document in an ``insert`` command, or an empty list if any document lacks one.

    When an interrupted load is resumed, the IDs are used to skip documents that were already inserted. Inserts without
    IDs are not repeated, because that could create duplicates.
    """
    try:
        return [document["_id"] for document in insert.document["documents"]]
    except KeyError, TypeError:
        return []


def _reject_cross_database_rename(rename: Document, database: str) -> None:
    """Reject a ``renameCollection`` that could lead ycsbpy to drop the user's data.

    An example is renaming ``shop.orders`` to ``bench.orders``, where the latter is a table that the benchmark drops.
    ycsbpy normally recognises the user's collections by UUID and keeps them, but a move between databases changes the
    UUID.
    """
    guard = ACTIVE_DESTRUCTIVE_SQL_GUARD.get()
    if (
        guard is None
        or guard.permissions.may_remove_user_objects
        or str(rename["renameCollection"]).startswith(f"{database}.")
    ):
        return
    if rename.get("to") in [f"{database}.{name}" for name in guard.permissions.declared_tables]:
        raise ScriptRefusedError(
            "renameCollection would move a collection from another database into tables=, where a drop would delete "
            "it; copy it with $out instead"
        )
