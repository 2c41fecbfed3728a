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

import copy
import sys
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Any

from ycsbpy._native.channels import InsertBuffer, PerStatementStats, Rows
from ycsbpy.databases.sql.multi_row_statements import MergeableInsert, parse_mergeable_insert
from ycsbpy.databases.sql.sessions import SqlTransaction
from ycsbpy.databases.sql.statements.builder import StatementBuilder
from ycsbpy.databases.sql.statements.insert_targets import inspect_mysql_table, inspect_postgres_table
from ycsbpy.databases.sql.statements.values import TextEncodedValue
from ycsbpy.drivers.sessions import StatementError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Sequence

    from ycsbpy._native.channels import SqlStatement
    from ycsbpy.databases.sql.sessions import SqlSession

_MAX_BUFFERED_BYTES = 4 << 20
"""The maximum size of the buffered rows. This limits the memory use of the client and of the server's parser."""
_BYTES_PER_NUMERIC_VALUE = 8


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
            find = inspect_mysql_table if self.session_factory.dialect.syntax.is_mysql else inspect_postgres_table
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
