"""The YCSB operations for all SQL drivers.

As in go-ycsb, each client has a connection with prepared statements, and statements autocommit. A missing table is
treated as having no records.
"""

import asyncio
import importlib.metadata
import pkgutil
from abc import abstractmethod
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, cast

from ycsbpy.config.shard import Shard
from ycsbpy.config.values import printable
from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE, DatabaseCallRunner
from ycsbpy.databases.common.connections import Pool
from ycsbpy.databases.sql.catalog import SqlTableAdmin
from ycsbpy.databases.sql.dialect import NO_PRIVILEGE_ERROR, NO_TABLE_ERROR, NotCommittedError, UnsendableError
from ycsbpy.databases.sql.job_checks import SqlPreflightChecker
from ycsbpy.databases.sql.layout import TableLayout, TableName
from ycsbpy.databases.sql.record_statements import YcsbSqlBuilder
from ycsbpy.databases.sql.settings import MAX_KEY_LENGTH, check_table_and_field_names, max_value_length
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.catalog import NOTES
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import ClusterError
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping, Sequence

    from ycsbpy._native.channels import NativeSqlConnection
    from ycsbpy.config import Config
    from ycsbpy.databases.common.server_adapter import NativeEngineServerAdapter
    from ycsbpy.databases.common.watcher import ServerStatsSnapshot
    from ycsbpy.databases.sql.dialect import Dialect, SqlConnection
    from ycsbpy.databases.sql.record_statements import FieldNames
    from ycsbpy.databases.sql.schema.scenario_tables import SqlScenarioTableManager
    from ycsbpy.databases.sql.statements.postgres_types import ParameterTypes
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.ops import Operation, Row

_OK = Outcome.OK
_OK_RESULT, _NOT_FOUND_RESULT = Result(_OK), Result(Outcome.NOT_FOUND)
_NOT_UTF8_RESULT = Result(Outcome.FAILED, error="not_text", detail="keys and values in SQL must be UTF-8")
_NO_TABLE_RESULT = Result(Outcome.FAILED, error=NO_TABLE_ERROR, detail="the table does not exist")
_NOT_SENT_RESULT = Result(Outcome.FAILED, error="not_sent", detail="an earlier part of the batch got no response")
_NOT_STORED_RESULT = Result(
    Outcome.UNKNOWN,
    error="not_stored",
    detail="the server has inserted fewer rows than were sent; look at the table's triggers and rules",
)
_NO_RESPONSE_ERRORS = ("timeout", "no_connection")
_CLOSE_TIMEOUT_S = 1.0


class SqlDriver(Driver):
    batches = True
    has_server = True
    data_limits = DataLimits(any_bytes=False, key_bytes=MAX_KEY_LENGTH)

    table_manager_class_path: ClassVar[str]
    """The import path of the ``SqlScenarioTableManager`` subclass, which is imported only for scenarios."""

    def __init__(self, dialect: Dialect, config: Config) -> None:
        check_table_and_field_names(config)
        self.dialect = dialect
        self.config = config
        if config.value("shard"):
            dialect.worker_index_and_count = Shard.parse(config.text("shard"))
        self.statements = YcsbSqlBuilder(dialect, field_names(config))
        self._calls = DatabaseCallRunner(dialect.login.statement_timeout_s, self._classify_error)
        self._pool = Pool(dialect)
        self._admin_pool = Pool(dialect, 1)
        """A dedicated connection for the catalog, so that metadata queries and clients do not block each other."""
        self._catalog = SqlTableAdmin(
            dialect, self._calls, self._admin_pool, self._pool, self.statements, max_value_length(config)
        )
        self._table = config.text("table")
        self._scenario_table_names: Sequence[str] = ()
        self._channels: Pool[NativeSqlConnection] | None = None
        self._types: dict[str, ParameterTypes] = {}
        self._server = ""
        self._has_clients = False
        self._total_clients = 1

    async def open(self) -> None:
        await self.dialect.leave_out_unavailable_servers()
        self._server = await self._detect_server_version()
        await self._catalog.refresh_table_definition(self._table)

    async def _detect_server_version(self) -> str:
        with force_leader_reads():
            return await self._calls.run_admin_call(self._admin_pool, self.dialect.detect_server)

    async def expect_clients(self, count: int) -> None:
        """Grow the connection pool to serve ``count`` clients.

        The first call starts by closing all idle connections. Opening the whole pool afresh lets a load balancer spread
        it evenly.
        """
        if not self._has_clients:
            await self.release_connections()
        connections = self.dialect.connection_count_for(count)
        self.dialect.assign_servers_to_connections(range(len(self._pool), connections))
        await self._pool.fill(connections)
        self._has_clients = True

    async def release_connections(self) -> None:
        """Close the idle client connections."""
        await _close_idle_connections(self._pool)

    async def close(self) -> None:
        pools = (self._pool, self._admin_pool)
        try:
            await asyncio.gather(*map(_close_idle_connections, pools))
        finally:
            self._calls.close()
            if self._channels is not None:
                self._channels.close()
            for pool in pools:
                pool.close()
            await self.dialect.cancellations.wait_for_cancellations()

    @property
    def rows_per_insert(self) -> int:
        """The maximum number of records that fit into one INSERT."""
        count = len(self.statements.fields)
        record_bytes = self.statements.estimate_insert_bytes(count * self._catalog.value_length)
        by_size = self.dialect.max_statement_bytes // record_bytes
        return max(1, min(by_size, self.dialect.max_parameters // (1 + count)))

    def describe(self) -> Mapping[str, str]:
        """Return the server version and connection details for the report."""
        dialect = self.dialect
        info = {
            "server": self._server,
            "address": dialect.address,
            "client": f"{dialect.client_library_name} {importlib.metadata.version(dialect.client_library_name)}",
            "tls": "off" if dialect.tls is None else "on",
            "statements": "prepared" if dialect.prepares_statements else "sent with each call",
        }
        if dialect.has_pooler and dialect.prepares_statements:
            info["remark"] = "through a pooler, with prepared statements"
        elif dialect.has_pooler:
            info["remark"] = "through a pooler, so statements are not prepared, but sent with each call (pg.prepare)"
        return info

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> Any:
        """Return a ``SqlSessionFactory``, through which scenario scripts send SQL statements and key-value calls."""
        from ycsbpy.databases.sql.channels import SqlChannelConnector
        from ycsbpy.databases.sql.expected_errors import ErrorTolerantTransaction
        from ycsbpy.databases.sql.key_value_api import SqlKeyValueApi
        from ycsbpy.databases.sql.key_value_table import KeyValueTable
        from ycsbpy.databases.sql.merged_inserts import LoadBatchTransaction
        from ycsbpy.databases.sql.schema.script_session import ScriptSession
        from ycsbpy.databases.sql.sessions import SqlSessionFactory

        if self._channels is None:
            adapter = cast("NativeEngineServerAdapter", database_of(self).create_engine_adapter())
            self._channels = Pool(SqlChannelConnector(self.dialect, adapter, self._total_clients))
        key_calls = partial(SqlKeyValueApi, table=KeyValueTable(self.dialect, self._catalog, table), atomic=atomic)
        return SqlSessionFactory(
            self.dialect,
            self._channels,
            LoadBatchTransaction,
            ErrorTolerantTransaction,
            ScriptSession,
            key_calls,
            self._types,
        )

    def catalog(self) -> SqlTableAdmin:
        """Return the object that creates and drops tables, and stores their metadata."""
        return self._catalog

    def create_table_manager(self) -> SqlScenarioTableManager:
        tables: SqlScenarioTableManager = pkgutil.resolve_name(self.table_manager_class_path)(
            self.dialect, self.catalog()
        )
        return tables

    def create_preflight_checker(self, intent: JobToValidate) -> SqlPreflightChecker:
        self.dialect.is_benchmark_run_phase = intent.command == "run" and not intent.verifies_data
        self._scenario_table_names = intent.scenario_tables
        self._total_clients = max(1, intent.config.integer("threadcount"))
        return SqlPreflightChecker(
            self.dialect, self._catalog, self.statements, intent, is_connected=bool(self._server)
        )

    @abstractmethod
    async def read_server_stats(self) -> ServerStatsSnapshot:
        """Read the server's settings and counters. Raises ``ClusterError``."""

    async def ping(self) -> None:
        with force_leader_reads():
            await self._calls.run_admin_call(
                self._admin_pool, lambda connection: connection.execute_unprepared("SELECT 1")
            )

    async def read_stats_and_table_options(self) -> ServerStatsSnapshot:
        reading = await self.read_server_stats()
        layout = self.statements.layout(self._table)
        if not self._scenario_table_names and (
            traits := (*layout.ddl_options.default_options_to_report, *layout.non_default_ddl_options)
        ):
            return replace(
                reading,
                server_settings=replace(
                    reading.server_settings or DatabaseSetup(), layout=printable(", ".join(traits), 400)
                ),
            )
        return reading

    async def _fetch_workload_table_layout(self) -> TableLayout:
        """Return the definition of the benchmark's table, whose storage type determines how durable writes are. The
        storage type is the engine on MySQL, and logged or unlogged on PostgreSQL.

        If the benchmark has several tables, return the first. If their storage types differ, return an empty
        definition, so that durability is reported as unknown.
        """
        usual = self.statements.layout(self._table)
        if usual.exists and not self._scenario_table_names:
            return usual
        names = self._scenario_table_names or [self._table]
        if len(names) > 1 and not await self.create_table_manager().tables_share_storage_engine(names):
            return TableLayout(TableName("ycsbpy: several tables"))
        return await self._catalog.refresh_table_definition(names[0])

    async def _send_to_idle_sessions(self, sql: str) -> None:
        """Send a statement on each idle connection in the pool that scenario scripts use. Errors are ignored."""
        if self._channels is not None:
            await self.access(self._table).send_on_idle_connections(sql)

    async def _query_or_empty(
        self, pool: Pool[SqlConnection], query: Callable[[SqlConnection], Awaitable[Sequence[Sequence[Any]]]]
    ) -> Sequence[Sequence[Any]]:
        """Run a query, and return no rows if the server rejects it. Raises ``ClusterError`` if the server does not
        respond."""
        try:
            with force_leader_reads():
                return await self._calls.run_admin_call(pool, query)
        except ClusterError as error:
            if isinstance(error.__cause__, Exception) and self.dialect.classify_error(error.__cause__):
                return ()
            raise

    def _classify_error(self, error: Exception) -> Result | None:
        if isinstance(error, UnsendableError):
            return Result(Outcome.FAILED, error=error.args[0], detail=error.args[1])
        if isinstance(error, NotCommittedError):
            return Result(Outcome.UNKNOWN, error="not_committed", detail=str(error))
        rejection = _NOT_UTF8_RESULT if isinstance(error, UnicodeError) else self.dialect.classify_error(error)
        if rejection is not None and rejection.error == NO_PRIVILEGE_ERROR and NOTES in rejection.detail:
            grant = f"GRANT SELECT, INSERT, UPDATE, DELETE ON {NOTES} TO {printable(self.dialect.login.user)}"
            return rejection._replace(detail=f"{rejection.detail}; that table has ycsbpy's metadata, and needs {grant}")
        return _NOT_FOUND_RESULT if rejection is not None and rejection.error == NO_TABLE_ERROR else rejection

    # -- single records; the hottest calls return the inner coroutine, because each wrapper costs CPU time

    def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Coroutine[Any, Any, Result]:
        sql, names = self.statements.read(table, fields if fields is None else tuple(fields))
        return self._calls.run(self._pool, READ_OUTCOME_IF_NO_RESPONSE, _read, sql, names, key)

    def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Coroutine[Any, Any, Result]:
        return self._calls.run(self._pool, WRITE_OUTCOME_IF_NO_RESPONSE, self._update, table, key, values)

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        sql, names = self.statements.scan(table, fields if fields is None else tuple(fields))
        result = await self._calls.run(self._pool, READ_OUTCOME_IF_NO_RESPONSE, _scan, sql, names, start_key, count)
        return Result(_OK, rows=[], keys=[]) if result == _NOT_FOUND_RESULT else result

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        result = await self._calls.run(self._pool, WRITE_OUTCOME_IF_NO_RESPONSE, self._insert, table, {key: values})
        return _NO_TABLE_RESULT if result == _NOT_FOUND_RESULT else result

    async def delete(self, table: str, key: bytes) -> Result:
        return (await self._delete_chunk(table, [key]))[0]

    async def _insert(self, connection: SqlConnection, table: str, records: Mapping[bytes, Row]) -> Result:
        """Insert records in one statement, in key order, so that two batches cannot deadlock."""
        names = self.statements.fields
        if any(tuple(row) != names for row in records.values()):
            names = self.statements.sort_fields([*names, *(name for row in records.values() for name in row)])
        parameters: list[str | None] = []
        for key in sorted(records):
            parameters += key.decode(), *_field_texts(records[key], names)
        inserted = await connection.execute_write(self.statements.insert(table, names, len(records)), parameters)
        return _OK_RESULT if inserted >= len(records) else self.result_if_fewer_rows_inserted(table)

    def result_if_fewer_rows_inserted(self, table: str) -> Result:
        """Return the result for an INSERT whose affected row count is lower than the number of rows sent.

        The outcome is normally ``UNKNOWN``, because the server does not report which rows are missing. It is ``OK`` if
        triggers may route rows to child tables, because such rows are stored without being counted.
        """
        return (
            _NOT_STORED_RESULT
            if self.statements.layout(table).ddl_options.reports_inserted_rows_reliably
            else _OK_RESULT
        )

    async def _update(self, connection: SqlConnection, table: str, key: bytes, values: Row) -> Result:
        parameters = [*_field_texts(values, values), key.decode()]
        matched = await connection.execute_write(self.statements.update(table, tuple(values)), parameters)
        return _OK_RESULT if matched else _NOT_FOUND_RESULT

    # -- several records

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await _send_in_chunks(table, rows, self.dialect.max_parameters, self._read_chunk)

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await _send_in_chunks(table, rows, self.rows_per_insert, self._insert_chunk)

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        """Update the rows with one statement each, as go-ycsb does."""
        return await _send_in_chunks(table, rows, 1, self._update_chunk)

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await _send_in_chunks(table, [row.key for row in rows], self.dialect.max_parameters, self._delete_chunk)

    async def _read_chunk(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        fields = None
        if all(row.fields is not None for row in rows):
            fields = self.statements.sort_fields(name for row in rows for name in row.fields or ())
        sql, names = self.statements.read_many(table, fields, len(rows))
        found = await self._calls.run(
            self._pool, READ_OUTCOME_IF_NO_RESPONSE, _read_many, sql, names, [row.key for row in rows]
        )
        if isinstance(found, Result):
            return [found] * len(rows)
        return [_build_read_result(found.get(row.key), row.fields) for row in rows]

    async def _insert_chunk(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        records = {row.key: row.values or {} for row in rows}
        result = await self._calls.run(self._pool, WRITE_OUTCOME_IF_NO_RESPONSE, self._insert, table, records)
        return [_NO_TABLE_RESULT if result == _NOT_FOUND_RESULT else result] * len(rows)

    async def _update_chunk(self, table: str, rows: Sequence[Operation]) -> list[Result]:
        return [await self.update(table, row.key, row.values or {}) for row in rows]

    async def _delete_chunk(self, table: str, keys: Sequence[bytes]) -> list[Result]:
        """Delete records in one statement, and return one result per key.

        The server reports how many rows it deleted, but not which. If N keys did not exist, the first N get
        ``NOT_FOUND``. They are the most likely to be gone, because workloads delete the oldest records first.
        """
        deleted = await self._calls.run(
            self._pool, WRITE_OUTCOME_IF_NO_RESPONSE, _delete, self.statements.delete(table, len(keys)), keys
        )
        if isinstance(deleted, Result):
            return [deleted] * len(keys)
        return [_NOT_FOUND_RESULT] * (len(keys) - deleted) + [_OK_RESULT] * deleted

    # -- a transaction

    async def change(
        self, table: str, keys: Sequence[bytes], change: Callable[[Sequence[Row]], Sequence[Row]]
    ) -> Result:
        result = await self._calls.run(
            self._pool, WRITE_OUTCOME_IF_NO_RESPONSE, self._modify_in_transaction, table, keys, change
        )
        if isinstance(result, ValueError):
            raise result
        return result

    async def _modify_in_transaction(
        self,
        connection: SqlConnection,
        table: str,
        keys: Sequence[bytes],
        change: Callable[[Sequence[Row]], Sequence[Row]],
    ) -> Result | ValueError:
        sql, names = self.statements.read(table, None)
        await connection.begin()
        try:
            reads = {key: await _read(connection, f"{sql} FOR UPDATE", names, key) for key in sorted(keys)}
            if _NOT_FOUND_RESULT in reads.values():
                await connection.end_transaction("ROLLBACK")
                return _NOT_FOUND_RESULT
            for key, row in zip(keys, change([reads[key].row or {} for key in keys]), strict=True):
                await self._update(connection, table, key, row)
        except Exception as error:
            if connection.is_open():
                await connection.end_transaction("ROLLBACK")
            if type(error) is ValueError:  # raised by the callback, so it is for the caller
                return error
            raise
        await connection.end_transaction("COMMIT")
        return _OK_RESULT


async def _close_idle_connections(pool: Pool[SqlConnection]) -> None:
    idle = list(iter(pool.take_idle, None))
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(_CLOSE_TIMEOUT_S):
                await asyncio.gather(*(connection.close_gracefully() for connection in idle), return_exceptions=True)
    finally:
        for connection in idle:
            pool.discard(connection, is_lost=False)


async def _read(connection: SqlConnection, sql: str, names: FieldNames, key: bytes) -> Result:
    rows = await connection.fetch_rows(sql, (key.decode(),))
    return Result(_OK, _row_to_record(names, rows[0])) if rows else _NOT_FOUND_RESULT


async def _scan(connection: SqlConnection, sql: str, names: FieldNames, start_key: bytes, count: int) -> Result:
    rows = await connection.fetch_rows(sql, (start_key.decode(), count))
    return Result(_OK, rows=[_row_to_record(names, row) for row in rows], keys=[row[-1] for row in rows])


async def _read_many(connection: SqlConnection, sql: str, names: FieldNames, keys: Sequence[bytes]) -> dict[bytes, Row]:
    return {
        row[-1]: _row_to_record(names, row) for row in await connection.fetch_rows(sql, [key.decode() for key in keys])
    }


async def _delete(connection: SqlConnection, sql: str, keys: Sequence[bytes]) -> int:
    return await connection.execute_write(sql, [key.decode() for key in keys])


def _field_texts(row: Row, names: Iterable[str]) -> list[str | None]:
    try:
        return [row[name].decode() if name in row else None for name in names]
    except AttributeError as error:
        raise UnsendableError("not_bytes", f"a field's value must be bytes, not {type(error.obj).__name__}") from None


def _row_to_record(names: FieldNames, row: Sequence[Any]) -> Row:
    """Convert a result row to a record, omitting NULL fields, which were never written."""
    if all(row):
        return dict(zip(names, row))  # noqa: B905  a key may follow, and the keyword costs time
    return {name: value for name, value in zip(names, row, strict=False) if value is not None}


def _build_read_result(row: Row | None, fields: Sequence[str] | None) -> Result:
    if row is None:
        return _NOT_FOUND_RESULT
    return Result(_OK, row if fields is None else {name: value for name, value in row.items() if name in fields})


async def _send_in_chunks(
    table: str, rows: Sequence[Any], size: int, call: Callable[[str, Sequence[Any]], Awaitable[list[Result]]]
) -> list[Result]:
    """Send a batch in chunks of ``size`` rows. After a timeout, the remaining rows fail without being sent."""
    results: list[Result] = []
    for start in range(0, len(rows), size):
        results += await call(table, rows[start : start + size])
        if results[-1].error in _NO_RESPONSE_ERRORS:
            break
    return results + [_NOT_SENT_RESULT] * (len(rows) - len(results))
