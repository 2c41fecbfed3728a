"""Logs which batches of rows a data load has committed, so that an interrupted load can resume.

Each batch's transaction also inserts the batch's range of record numbers into ycsbpy's metadata table. Adjacent ranges
are merged from time to time, so the log does not grow with the data.
"""
# ruff: noqa: S608  the dialect quotes all names, and the values are numbers or parameters

from __future__ import annotations

import hashlib
from contextlib import asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.dialect import NO_TABLE_ERROR
from ycsbpy.drivers.scenario_tables import CommittedBatchLog
from ycsbpy.ops import Result
from ycsbpy.tables.metadata.suspect_ranges import merge_ranges

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from ycsbpy.databases.sql.catalog import SqlTableAdmin
    from ycsbpy.databases.sql.dialect import Dialect, SqlConnection

_LOG_ROWS_PER_QUERY = 2000
_MIN_ROWS_TO_COMPACT = 64
"""The threshold for compacting the log of loaded batches: rows are merged only if that removes at least this many."""
_REPEATABLE_READ_SQL = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"


class SqlLoadProgressLog(NamedTuple):
    """The log of the batches that a load has committed, from which an interrupted load resumes. It is stored in
    ``log_table_name``, under ``key_of_log_rows``."""

    dialect: Dialect
    sql_catalog: SqlTableAdmin
    log_table_name: str
    key_of_log_rows: str

    @classmethod
    async def open_for_table(cls, dialect: Dialect, catalog: SqlTableAdmin, table: str) -> SqlLoadProgressLog:
        metadata_table, name = await catalog.metadata_location(table)
        return cls(dialect, catalog, metadata_table, f"blocks of {hashlib.sha256(name.encode()).hexdigest()[:32]}")

    async def read(self) -> CommittedBatchLog:
        entries = await self._read_page_of_log_rows()
        if len(entries) == _LOG_ROWS_PER_QUERY:
            entries = await self.sql_catalog.run_with_long_timeout(self._read_all_loaded_ranges)
        insert = f"INSERT INTO {self.log_table_name} (about, name, note) VALUES ($1, $2, $3)"
        update = f"UPDATE {self.log_table_name} SET note = $3 WHERE about = $1 AND name = $2"
        return CommittedBatchLog(
            merge_ranges(filter(None, entries)),
            has_partly_committed_batch=not all(entries),
            sql_to_mark_batch_started=lambda first: (insert, (self.key_of_log_rows, str(first), str(first))),
            sql_to_mark_batch_done=lambda batch: (update, (self.key_of_log_rows, str(batch.start), str(batch.stop))),
            reload=self.read,
            merge_adjacent_entries=self.compact,
        )

    async def compact(self) -> None:
        """Shrink the log of loaded record ranges by merging adjacent ranges; for example, 0-100 and 100-200 become
        0-200.

        Other processes may read, extend or compact the log at the same time.
        """
        after = ""
        while True:
            page = await self._read_page_of_log_rows(after)
            entries = list(filter(None, page))
            if len(entries) - len(merge_ranges(entries)) >= _MIN_ROWS_TO_COMPACT:
                await self.sql_catalog.run_with_long_timeout(partial(self._merge_rows, entries))
            if len(page) < _LOG_ROWS_PER_QUERY:
                return
            after = str(page[-1].start)

    async def clear(self) -> None:
        if await self._read_page_of_log_rows():
            await self.sql_catalog.execute_with_long_timeout(
                f"DELETE FROM {self.log_table_name} WHERE about = '{self.key_of_log_rows}'"
            )

    async def _read_page_of_log_rows(self, after: str = "") -> list[range]:
        page = await self.sql_catalog.run_admin_call(
            partial(self._select_page_of_log_rows, after=after), NO_TABLE_ERROR
        )
        return [] if isinstance(page, Result) else page

    async def _select_page_of_log_rows(self, connection: SqlConnection, after: str) -> list[range]:
        where = f"about = {self.dialect.placeholder(1)} AND name > {self.dialect.placeholder(2)}"
        sql = f"SELECT name, note FROM {self.log_table_name} WHERE {where} ORDER BY name LIMIT {_LOG_ROWS_PER_QUERY}"
        return [
            range(int(first), int(end))
            for first, end in await connection.fetch_rows(sql, [self.key_of_log_rows, after])
        ]

    async def _read_all_loaded_ranges(self, connection: SqlConnection) -> list[range]:
        """Read all record ranges that have been loaded so far, merging adjacent ranges to limit memory use.

        All pages are read in one snapshot, because a concurrent compaction could move a range to a page that was
        already read.
        """
        ranges, unfinished, after = list[range](), list[range](), ""
        async with self._transaction(connection):
            while page := await self._select_page_of_log_rows(connection, after):
                ranges, after = merge_ranges([*ranges, *filter(None, page)]), str(page[-1].start)
                unfinished = unfinished or [entry for entry in page if not entry]
        return ranges + unfinished

    async def _merge_rows(self, entries: Sequence[range], connection: SqlConnection) -> None:
        """Merge adjacent record ranges in the table that tracks a load's progress. For example, 0-100 and 100-200
        become 0-200.

        Do nothing if the stored ranges no longer equal ``entries``, which another process or a failover can cause.
        """
        names = [str(entry.start) for entry in entries]
        names += names[-1:] * (_LOG_ROWS_PER_QUERY - len(names))  # so that the server prepares each statement only once
        chosen = (
            f"FROM {self.log_table_name} WHERE about = '{self.key_of_log_rows}' AND "
            f"name IN ({self.dialect.placeholders(_LOG_ROWS_PER_QUERY)})"
        )
        rows = ", ".join(
            f"('{self.key_of_log_rows}', '{entry.start}', '{entry.stop}')" for entry in merge_ranges(entries)
        )
        async with self._transaction(connection):
            locked = await connection.fetch_rows(f"SELECT name, note {chosen} FOR UPDATE", names)
            if {range(int(first), int(end)) for first, end in locked} == set(entries):
                await connection.execute_write(f"DELETE {chosen}", names)
                await connection.execute_unprepared(
                    f"INSERT INTO {self.log_table_name} (about, name, note) VALUES {rows}"
                )

    @asynccontextmanager
    async def _transaction(self, connection: SqlConnection) -> AsyncIterator[None]:
        """Open a ``REPEATABLE READ`` transaction for the ``async with`` block. After an error, close the connection,
        which rolls back."""
        try:
            if self.dialect.syntax.is_mysql:
                await connection.execute_unprepared(_REPEATABLE_READ_SQL)
                await connection.begin()
            else:
                await connection.begin()
                await connection.execute_unprepared(_REPEATABLE_READ_SQL)
            yield
            await connection.end_transaction("COMMIT")
        except BaseException:
            connection.abort()
            raise
