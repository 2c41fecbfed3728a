"""Speeds up a load by merging single-row inserts into multi-row statements.

Rows with the same SQL text share a buffer (``InsertBatch``), and the oldest buffer is sent first. So a row can overtake
earlier rows: "order 1, item 1, order 2, item 2" is sent as one INSERT of both orders and one of both items.

The rules for overtaking use two terms. A record is one unit of a scenario's load, such as an order with its items. A
table is plain if it has no triggers, rules or column defaults that read data (see ``InsertTarget``).

- A row may overtake a row of another record only if the overtaken row's table is plain.
- A row may overtake a row of the same record only if the two tables are different and both plain. In addition, the
  overtaking row's table must have no foreign key to the other table.

A row that may not overtake starts a new buffer. ``ext/bindings/sql_rows.pxi`` implements these rules.
"""

from __future__ import annotations

import copy
import re
import sys
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy._native.channels import InsertBuffer, PerStatementStats, Rows
from ycsbpy.databases.sql.multi_row_statements import MergeableInsert, parse_mergeable_insert
from ycsbpy.databases.sql.sessions import SqlTransaction
from ycsbpy.databases.sql.statements.builder import StatementBuilder
from ycsbpy.databases.sql.statements.values import TextEncodedValue
from ycsbpy.drivers.sessions import StatementError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from ycsbpy._native.channels import SqlStatement
    from ycsbpy.databases.sql.sessions import SqlSession

    Query = Callable[..., Awaitable[Sequence[tuple[Any, ...]]]]
    """A function that runs an SQL text with parameters, and returns the rows."""

_MAX_BUFFERED_BYTES = 4 << 20
"""The maximum size of the buffered rows. This limits the memory use of the client and of the server's parser."""
_BYTES_PER_NUMERIC_VALUE = 8

_PG_CAN_REORDER_INSERTS_QUERY = """SELECT oid::text FROM pg_class
    WHERE oid = to_regclass($1) AND relkind IN ('r', 'p') AND NOT relhasrules AND NOT relrowsecurity
    AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = pg_class.oid AND NOT tgisinternal)
    AND NOT EXISTS (SELECT FROM pg_attrdef WHERE adrelid = pg_class.oid AND (
        pg_get_expr(adbin, adrelid) ~ 'currval|lastval' OR EXISTS (
            SELECT FROM pg_depend JOIN pg_proc ON pg_proc.oid = refobjid AND refclassid = 'pg_proc'::regclass
            WHERE classid = 'pg_attrdef'::regclass AND objid = pg_attrdef.oid AND provolatile <> 'i' AND probin IS NULL
        )))"""
"""The query that returns a table's OID if inserts into the table can safely be reordered. It returns no row if:

- the table has triggers, rules or row security; or
- a column's DEFAULT may depend on earlier inserts, as with ``currval`` or a user-defined function. Immutable functions
  and C functions count as safe.
"""
_POSTGRES_REFERENCED_TABLES_QUERY = (
    "SELECT confrelid::text FROM pg_constraint WHERE conrelid = $1::oid AND contype = 'f'"
)
_POSTGRES_COLUMNS_QUERY = """SELECT attname, format_type(atttypid, NULL), attidentity = 'a' FROM pg_attribute
    WHERE attrelid = $1::oid AND attnum > 0 AND NOT attisdropped ORDER BY attnum"""
_MYSQL_TARGET_QUERY = """SELECT referenced_table_name FROM information_schema.key_column_usage
    WHERE table_schema = $1 AND table_name = $2 AND referenced_table_name IS NOT NULL
    UNION ALL SELECT NULL FROM information_schema.tables
    WHERE table_schema = $1 AND table_name = $2 AND table_type = 'BASE TABLE' AND NOT EXISTS (
        SELECT 1 FROM information_schema.triggers WHERE event_object_schema = $1 AND event_object_table = $2
    ) AND NOT EXISTS (SELECT 1 FROM information_schema.columns
        WHERE table_schema = $1 AND table_name = $2 AND column_default LIKE '%lastval(%')"""
"""The query that lists the tables which a table references, and a NULL if its inserts can safely be reordered."""


class LoadBatchTransaction(SqlTransaction):
    """A transaction that speeds up a scenario's load by merging single-row INSERTs into multi-row statements.

    Call ``end_record`` after the statements of each loaded record, and ``flush_inserts`` before the commit.
    """

    def __init__(self, outer: SqlSession, *arguments: Any) -> None:
        super().__init__(outer, *arguments)
        self._waiting_rows = InsertBuffer(self.session_factory.mergeable_inserts, _MAX_BUFFERED_BYTES)
        self.end_record = self._waiting_rows.group_new_rows_into_batches
        self.try_merge = self._waiting_rows.try_add  # the native fast path, which db.sql tries first
        self.try_merge_rows = self._waiting_rows.try_add_rows
        self._sent: dict[SqlStatement, MergeableInsert] = {}
        self._last_sent: Awaitable[Rows] | None = None

    async def flush_inserts(self) -> None:
        """Send all buffered inserts, and wait for their responses."""
        self.end_record()
        self._send_merged_inserts()
        last_sent, self._last_sent = self._last_sent, None
        if last_sent is not None:
            await last_sent
        if self._last_sent is None:
            self._sent.clear()  # the statements contain their rows

    def attach_source_line(self, error: BaseException) -> None:
        """If a buffered INSERT caused ``error``, record in the error which line of the user's script issued that
        INSERT."""
        guard = self.txn_error_state
        if isinstance(error, StatementError) and guard is not None and guard.failed_statement in self._sent:
            error.line = self._sent[guard.failed_statement].caller

    def release(self) -> None:
        """Release the connection, and free the buffered rows of a failed batch without waiting for the garbage
        collector."""
        self._waiting_rows.close()
        super().release()

    @staticmethod
    def result_for_buffered_insert(bytes_written: int = 0) -> Rows:
        """Build a provisional result for an INSERT that has been buffered but not yet sent. It reports one changed row
        and ``bytes_written`` bytes written."""
        rows = Rows()
        rows.changed, rows._bytes_written = 1, bytes_written  # noqa: SLF001  hidden from users
        return rows

    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]:
        """Buffer a single-row INSERT for merging. For any other statement, send the buffered rows and then the
        statement.

        This is the slow path: native code buffers most rows directly. An INSERT reaches this method only if its SQL
        text is new, a value has an uncommon type, or the row fills the buffer.
        """
        sessions = self.session_factory
        insert = sessions.mergeable_inserts.get(text)
        if insert is None and isinstance(text, str) and (parts := parse_mergeable_insert(text)) is not None:
            sessions.parse_and_cache_statement(text)  # rejects invalid placeholders
            frame = sys._getframe(1)  # noqa: SLF001  an error comes when the caller has long returned
            caller = frame.f_code.co_filename, frame.f_lineno
            insert = MergeableInsert(
                parts, sessions.dialect, sessions.statement_counters.counter_for_statement(text), caller
            )
            sessions.mergeable_inserts[text] = insert
        if insert is None or self.has_ended or insert.placeholder_count != len(values):
            self._send_all_buffered_rows()
            return super().sql(text, values)
        size = sum(map(self._estimate_value_bytes, values))
        self._waiting_rows.add(insert, tuple(map(_copy_if_mutable, values)), size)
        return self._after_row_buffered(self.result_for_buffered_insert(size), insert, values)

    def _estimate_value_bytes(self, value: object) -> int:
        """Estimate a parameter's size in bytes. Raises ``TypeError`` for an unsupported type."""
        plain = None if value is None else self.session_factory.dialect.syntax.encode_parameter(value)
        data = plain.text if isinstance(plain, TextEncodedValue) else plain
        return len(data) if isinstance(data, str | bytes) else _BYTES_PER_NUMERIC_VALUE

    async def _after_row_buffered(self, result: Rows, insert: MergeableInsert, values: Sequence[object]) -> Rows:
        if not insert.is_table_schema_known:
            await self._load_target_table_info(insert, values)
        if self._waiting_rows.is_full:
            of_record = self._waiting_rows.unbatched_row_list
            last_of_record = of_record[-1:]
            del of_record[-1:]
            await self.flush_inserts()
            of_record[:0] = last_of_record
        return result

    async def _load_target_table_info(self, insert: MergeableInsert, values: Sequence[object]) -> None:
        """Fetch the target table's triggers, foreign keys and columns, which determine how its inserts can be merged.
        The result is cached, but concurrent clients may each run the query."""
        table, targets, shapes = (
            insert.parts.table,
            self.session_factory.insert_targets,
            insert.single_row_statement.sql_text_rewriter,
        )
        if table not in targets:
            find = _inspect_mysql_table if self.session_factory.dialect.syntax.is_mysql else _inspect_postgres_table
            targets[table] = await find(self._run_internal_query, table)
        if shapes is not None and any(value is None or isinstance(value, datetime) for value in values):
            lookup = shapes.fetch_column_types()  # the literal of a time with a zone depends on its column
            with suppress(StopIteration):
                lookup.send(await self._run_internal_query(next(lookup).text.decode()))
        insert.set_target_table(targets[table])

    def _run_internal_query(self, text: str, *values: object) -> Awaitable[Rows]:
        """Run an internal query, which the report does not count."""
        return self.submit(
            StatementBuilder(self.session_factory.dialect.syntax, PerStatementStats()).build_from_sql(text), values
        )

    def _send_all_buffered_rows(self) -> None:
        """Send all buffered rows, ahead of a statement that cannot be merged.

        The rows of the record being loaded are sent one by one, so that ``LAST_INSERT_ID()`` and ``lastval()`` stay
        correct.
        """
        self._send_merged_inserts()
        for insert, values in self._waiting_rows.unbatched_row_list:
            self._submit_insert(insert, insert.single_row_statement, values)
        self._waiting_rows.unbatched_row_list.clear()

    def _send_merged_inserts(self) -> None:
        for batch in self._waiting_rows.take_batches():
            for statement, values in batch.insert_statement.statements_for(batch):
                self._submit_insert(batch.insert_statement, statement, values)

    def _submit_insert(self, insert: MergeableInsert, statement: SqlStatement, values: Sequence[object]) -> None:
        """Submit an insert without awaiting it. If it fails, the following statements fail too."""
        self._sent[statement] = insert
        self._last_sent = self.submit(statement, values)


def _copy_if_mutable(value: object) -> object:
    """Copy a mutable value, because the caller may change it while its row is buffered."""
    if isinstance(value, bytearray | memoryview):
        return bytes(value)
    return copy.deepcopy(value) if isinstance(value, dict | list | tuple) else value


class TargetColumn(NamedTuple):
    name: str
    type: str
    is_always_generated: bool


class InsertTarget(NamedTuple):
    """The columns and foreign keys of a table whose inserts can safely be reordered and merged.

    This excludes views, and tables with triggers, rules or column defaults that read data.
    """

    table: str
    """A canonical table identifier, independent of how the name is spelled."""
    referenced_tables: frozenset[str]
    """The tables that this table's foreign keys reference."""
    columns: Sequence[TargetColumn] = ()
    """The table's columns; empty unless the server supports ``COPY``."""


async def _inspect_postgres_table(query: Query, name: str) -> InsertTarget | None:
    """Fetch a PostgreSQL table's columns and foreign keys, so that a bulk load can use ``COPY`` and insert parent rows
    first.

    Return ``None`` in two cases:

    - Inserts into the table may have side effects, such as triggers.
    - The server is another product, such as CockroachDB. The catalog queries might fail there, which would abort the
      load's transaction.
    """
    [(version,)] = await query("SELECT version()")
    if not re.match(r"PostgreSQL \d\d(?!.*-YB-)", version):
        return None
    for (table,) in await query(_PG_CAN_REORDER_INSERTS_QUERY, name):
        parents = frozenset(parent for (parent,) in await query(_POSTGRES_REFERENCED_TABLES_QUERY, table))
        columns = [TargetColumn(*row) for row in await query(_POSTGRES_COLUMNS_QUERY, table)]
        return InsertTarget(table, parents, columns)
    return None


async def _inspect_mysql_table(query: Query, name: str) -> InsertTarget | None:
    """Fetch the tables that a MySQL table's foreign keys reference, so that a load can insert parent rows first. Return
    ``None`` if inserts may have side effects, such as triggers.

    The names are in lower case and have no database prefix. So ``a.t`` and ``b.t`` count as one table, which at worst
    slows the load.
    """
    *given_schema, table = (part.strip('"`') for part in name.split("."))
    sql = _MYSQL_TARGET_QUERY if given_schema else _MYSQL_TARGET_QUERY.replace("$1", "DATABASE()").replace("$2", "$1")
    parents = [parent for (parent,) in await query(sql, *given_schema[:1], table)]
    if None not in parents:
        return None
    names = (parent.decode() if isinstance(parent, bytes) else parent for parent in parents if parent)
    return InsertTarget(table.lower(), frozenset(map(str.lower, names)))
