"""Table management for SQL databases. A table's metadata is stored in the table ``ycsbpy_notes`` in the same schema."""

from __future__ import annotations

# ruff: noqa: S608  the dialect quotes all names, and data are parameters
import json
from dataclasses import replace
from functools import partial
from operator import methodcaller
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.dialect import LOCK_TIMEOUT_ERRORS, NO_PRIVILEGE_ERROR, NO_TABLE_ERROR
from ycsbpy.databases.sql.layout import Column, KeyIndexInfo, TableDdlOptions, TableLayout, TableName
from ycsbpy.databases.sql.optional_queries import BestEffortQueryRunner
from ycsbpy.databases.sql.settings import KEY_COLUMN, MAX_KEY_LENGTH, MAX_NAME_BYTES, schema_and_table
from ycsbpy.drivers.catalog import NOTES, ROWS_AT_EACH_END, UNMEASURED_S, TableSample
from ycsbpy.drivers.columns import (
    UNLIMITED_LENGTH,
    ColumnCatalog,
    LockWaitError,
    TableColumns,
    WorkloadColumns,
    describe_columns,
    view_error,
)
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.errors import UsageError
from ycsbpy.ops import Result
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from ycsbpy.databases.common.calls import DatabaseCallRunner
    from ycsbpy.databases.common.connections import Pool
    from ycsbpy.databases.sql.dialect import Dialect, SqlConnection
    from ycsbpy.databases.sql.record_statements import YcsbSqlBuilder
    from ycsbpy.drivers.catalog import Selection


_CONCURRENT_CREATE_ERRORS = ("unique_violation", "duplicate_table", "duplicate_object")
"""The errors from PostgreSQL's CREATE TABLE IF NOT EXISTS when two commands create the table concurrently."""
_LOCK_TIMEOUT_S = 20
_DDL_TIMEOUT_S = 3600
"""Limits a whole statement on the servers that cannot limit its wait for a lock."""
_FALLBACK_DDL_OPTIONS = TableDdlOptions(
    privileges_and_comments=("any partitions, indexes or options (they could not be read)",)
)
_CHILD_TABLES_QUERY = """WITH RECURSIVE children (oid) AS (SELECT inhrelid FROM pg_inherits
        WHERE inhparent IN (SELECT to_regclass(name) FROM json_array_elements_text($1::text::json) AS given (name))
        UNION SELECT inhrelid FROM pg_inherits JOIN children ON inhparent = children.oid)
    SELECT (pg_identify_object('pg_class'::regclass, oid, 0)).identity FROM children ORDER BY 1"""


class SqlTableAdmin(ColumnCatalog):
    is_drop_atomic = True

    def __init__(
        self,
        dialect: Dialect,
        calls: DatabaseCallRunner,
        admin_pool: Pool[SqlConnection],
        clients: Pool[SqlConnection],
        statements: YcsbSqlBuilder,
        length: int,
    ) -> None:
        """Set up table management. ``length`` is the field size in bytes for new tables.

        Metadata queries use ``admin_pool``. Slow statements such as ``DROP TABLE`` use the pool ``clients``, so that
        they do not block metadata writes.
        """
        self._dialect = dialect
        self._calls = calls
        self._admin_pool = admin_pool
        self._clients = clients
        self._statements = statements
        self.value_length = length
        self.fields_of_new_table: Sequence[str] = statements.fields
        self._workload_columns: WorkloadColumns | None = None
        self._names: dict[str, TableName] = {}
        self._recreate_reasons: dict[str, str] = {}
        """The reason why ``decide_whether_to_truncate`` decided to recreate each table; empty if the table is only
        truncated."""
        self._is_reloading = False
        """Whether the job is a load with ``dropdata``."""
        self.reloads_users_table = False
        """Whether ``dropdata`` empties a table of the user's. It then gets the columns that the records need."""
        self.optional_queries = BestEffortQueryRunner(dialect, calls, admin_pool)
        self.check_new_table: Callable[[TableName], Awaitable[None]] | None = None
        """Is called before ycsbpy creates a table, and raises ``ClusterError`` if that would do harm."""
        self.check_alteration: Callable[[TableName], Awaitable[None]] | None = None
        """Is called before ycsbpy changes a table's columns, and raises ``UsageError`` if that would do harm."""

    async def notes(self, table: str) -> dict[str, str]:
        metadata_table, about = await self.metadata_location(table)
        sql = f"SELECT name, note FROM {metadata_table} WHERE about = {self._dialect.placeholder(1)} AND note <> ''"

        async def read(connection: SqlConnection) -> dict[str, str]:
            return {name.decode(): note.decode() for name, note in await connection.fetch_rows(sql, [about])}

        found = await self.run_admin_call(read, NO_TABLE_ERROR, NO_PRIVILEGE_ERROR)
        return {} if isinstance(found, Result) else found

    async def write_note(self, table: str, name: str, text: str) -> None:
        dialect = self._dialect
        metadata_table, about = await self.metadata_location(table)
        sql = f"INSERT INTO {metadata_table} (about, name, note) VALUES ({dialect.placeholders(3)}) "
        sql += dialect.upsert_clause(["about", "name"], ["note"])

        def write(connection: SqlConnection) -> Awaitable[int]:
            return connection.execute_write(sql, [about, name, text])

        if isinstance(await self.run_admin_call(write, NO_TABLE_ERROR), Result):
            columns = (
                f"about {dialect.key_column_type(64)}, name {dialect.key_column_type(32)}, "
                f"note {dialect.long_text_column_type}"
            )
            schema = (await self._resolve_name_cached(table)).schema
            await self.create_table_if_missing(TableName(NOTES, schema), f"({columns}, PRIMARY KEY (about, name))")
            await self.run_admin_call(write)

    async def create_table_if_missing(self, name: TableName, definition: str) -> None:
        """Create a table unless it exists."""
        if self.check_new_table is not None:
            await self.check_new_table(name)
        create = f"CREATE TABLE IF NOT EXISTS {self._dialect.qualified_name(name)} {definition}"
        await self.run_admin_call(lambda connection: connection.execute_unprepared(create), *_CONCURRENT_CREATE_ERRORS)

    async def delete_note(self, table: str, name: str) -> None:
        """Delete a metadata entry. Without the DELETE privilege, set it to an empty string, which counts as deleted."""
        metadata_table, about = await self.metadata_location(table)
        where = f"WHERE about = {self._dialect.placeholder(1)} AND name = {self._dialect.placeholder(2)}"
        delete, empty = f"DELETE FROM {metadata_table} {where}", f"UPDATE {metadata_table} SET note = '' {where}"
        deleted = await self.run_admin_call(
            lambda connection: connection.execute_write(delete, [about, name]), NO_TABLE_ERROR, NO_PRIVILEGE_ERROR
        )
        if isinstance(deleted, Result) and deleted.error == NO_PRIVILEGE_ERROR:
            await self.run_admin_call(lambda connection: connection.execute_write(empty, [about, name]), NO_TABLE_ERROR)

    async def is_empty(self, table: str) -> bool:
        sql = f"SELECT 1 FROM {self._dialect.qualified_name(await self._resolve_name_cached(table))} LIMIT 1"
        rows = await self.run_admin_call(lambda connection: connection.fetch_rows(sql, []), NO_TABLE_ERROR)
        return isinstance(rows, Result) or not rows

    async def sample(self, table: str) -> TableSample:
        """Read the first and the last rows. A table without the key column is refused by the check of the columns."""
        layout = await self._fetch_layout(await self._resolve_name_cached(table))
        if KEY_COLUMN.lower() not in layout.columns or await self.is_empty(table):
            return TableSample(is_empty=not layout.exists or KEY_COLUMN.lower() in layout.columns)
        names = [name for name in layout.columns if name != KEY_COLUMN.lower()]
        columns = ", ".join([KEY_COLUMN, *(self._select_for_sample(name, layout.columns[name]) for name in names)])
        orders = [f"ORDER BY {KEY_COLUMN}", f"ORDER BY {KEY_COLUMN} DESC"] if layout.key_index.is_unique else [""]
        found: list[Any] = []
        for order in orders:
            sql = f"SELECT {columns} FROM {self._dialect.qualified_name(layout.name)} {order} LIMIT {ROWS_AT_EACH_END}"
            rows = await self.optional_queries.try_query("the table's rows", methodcaller("fetch_rows", sql, []))
            found += () if isinstance(rows, Result) else rows
        return TableSample.from_sql_rows(names, found)

    def _select_for_sample(self, name: str, column: Column) -> str:
        """Select a column as text. Of other types, it only matters whether they are ``NULL``."""
        quoted = self._dialect.quoted(name)
        return quoted if column.holds_text else f"CASE WHEN {quoted} IS NOT NULL THEN 'x' END"

    async def create(self, table: str) -> None:
        """Create the table unless it exists. Raises ``UsageError`` if an existing table cannot hold the records."""
        layout = await self.refresh_table_definition(table)
        if not layout.exists:
            if self.check_new_table is not None:
                await self.check_new_table(layout.name)
            fields = self.fields_of_new_table
            create = partial(self._dialect.create_table, table=layout.name, fields=fields, length=self.value_length)
            await self.run_admin_call(create, *_CONCURRENT_CREATE_ERRORS)
            await self.refresh_table_definition(table)
        self.check_columns(table, writes=True)
        await self.choose_insert_or_upsert(table)

    async def analyze(self, table: str) -> None:
        name = self._dialect.qualified_name(await self._resolve_name_cached(table))
        await self.analyze_reference(name)

    async def analyze_reference(self, reference: str) -> None:
        """Update the statistics of a table, given as in SQL. Servers without a lock timeout take no lock for that."""
        execute = self.execute_ddl if self._dialect.has_ddl_lock_timeout else self.execute_with_long_timeout
        await execute(f"{self._dialect.analyze_table_sql} {reference}")

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        layout = await self.refresh_table_definition(table)
        if not layout.exists:
            return []
        await self._refuse_view(layout.name)
        if not layout.is_key_value_table:
            fields = self._statements.fields if self._workload_columns is None else self._workload_columns.fields
            _check_is_ycsb_table(layout, selection, set(map(self._dialect.fold_column_case, fields)))
        why_replaced = self._recreate_reasons.get(table)
        if why_replaced == "":
            return await self._empty_before_load(table, selection)
        remarks = await self._name_child_tables(layout)
        await self._run_command_on_table("DROP TABLE IF EXISTS", table)
        selection.dropped_whole()
        if why_replaced:
            remarks += _warn_of_lost_customisations(layout, why_replaced) + self._name_what_goes_with_rows()
        return remarks

    async def _refuse_view(self, name: TableName) -> None:
        """Raise ``UsageError`` for a view, which MySQL's ``DROP TABLE IF EXISTS`` would skip without an error."""
        dialect = self._dialect
        schema = f"COALESCE({dialect.placeholder(1)}, {dialect.current_schema_sql})"
        sql = (
            f"SELECT 1 FROM information_schema.views WHERE table_schema = {schema} "
            f"AND table_name = {dialect.placeholder(2)}"
        )
        names = [dialect.fold_case(name.schema) or None, dialect.fold_case(name.name)]
        rows = await self.optional_queries.try_query("the views", lambda connection: connection.fetch_rows(sql, names))
        if rows and not isinstance(rows, Result):
            raise view_error(name.name)

    async def _name_child_tables(self, layout: TableLayout) -> list[str]:
        children = await self.child_tables([self._dialect.qualified_name(layout.name)])
        if not children:
            return []
        return [f"that includes the rows of {', '.join(printable(name, 300) for name in children)}"]

    def _name_what_goes_with_rows(self) -> list[str]:
        lost = self._dialect.what_truncate_also_discards
        return [f"if it had {lost}, they are lost"] if lost else []

    async def child_tables(self, references: Sequence[str]) -> list[str]:
        """Return the partitions and inheriting tables whose rows PostgreSQL deletes together with these tables."""
        if self._dialect.syntax.is_mysql or not references:
            return []
        rows: Any = await self.optional_queries.try_query(
            "the partitions", lambda connection: connection.fetch_rows(_CHILD_TABLES_QUERY, [json.dumps(references)])
        )
        return [] if isinstance(rows, Result) else [row[0].decode(errors="replace") for row in rows]

    async def _empty_before_load(self, table: str, selection: Selection) -> list[str]:
        """Empty a table that stays. A user's table is altered first, so that it keeps its rows if that fails."""
        warnings = await self._fit_columns(table) if self.reloads_users_table else []
        remarks = await self._empty(table)
        selection.emptied_whole()
        return [*remarks, *warnings]

    async def _empty(self, table: str) -> list[str]:
        layout = self._statements.layout(table)
        remarks = await self._name_child_tables(layout)
        if self._dialect.what_truncate_also_discards and await self.is_empty(table):
            return remarks
        await self._run_command_on_table("TRUNCATE TABLE", table)
        if layout.customisations:
            remarks.append(f"it keeps {_describe_customisations(layout)}")
        return remarks + self._name_what_goes_with_rows()

    async def _fit_columns(self, table: str) -> list[str]:
        """Widen and add the columns that the records are known to need. Return a warning for each change."""
        columns = self._statements.layout(table).columns
        short, missing = [], []
        for name, needed in self._needed_lengths().items():
            column = columns.get(self._dialect.fold_column_case(name))
            if column is None:
                missing.append(name)
            elif column.max_length is not None and column.max_length < needed:
                short.append(name)
        warnings: list[str] = []
        for verb, change, names in (("widened", self.widen_columns, short), ("added", self.add_columns, missing)):
            if names:
                await change(table, names)
                await self.refresh_table_definition(table)
                warnings.append(WarningLine(f"{verb} {describe_columns(names)} in the table {printable(table)}"))
        return warnings

    # -- the columns of a user's workload

    def expect_columns(self, table: str, columns: WorkloadColumns) -> None:
        self._workload_columns = columns
        self.fields_of_new_table = columns.fields
        self.value_length = max(self.value_length, columns.length)
        self._use_layout(table, self._statements.layout(table))

    async def read_columns(self, table: str) -> TableColumns:
        before = self._statements.layout(table)
        layout = await self._fetch_layout(await self._resolve_name_cached(table))
        self._use_layout(table, replace(layout, can_upsert=layout.can_upsert and before.can_upsert))
        columns = dict(layout.columns)
        if columns.pop(KEY_COLUMN.lower(), None) is None:
            return TableColumns({})
        return TableColumns(
            {name.lower(): column.max_length or UNLIMITED_LENGTH for name, column in columns.items()},
            fields=list(self._text_columns(layout).values()),
            is_created_by_ycsbpy=layout.ddl_options.has_owner_comment,
            has_legacy_definition=layout.has_legacy_definition,
            belongs_to_user=layout.belongs_to_user,
        )

    async def add_columns(self, table: str, names: Sequence[str]) -> None:
        await self._alter(self._dialect.add_columns, table, names)

    async def widen_columns(self, table: str, names: Sequence[str]) -> None:
        layout = self._statements.layout(table)
        if layout.belongs_to_user and layout.ddl_options.has_column_attributes:
            raise UsageError(
                f"the table {printable(table)} needs more room in {describe_columns(names)}; widen it yourself, "
                "because ycsbpy's statement could reset a default, NOT NULL or a collation"
            )
        await self._alter(self._dialect.widen_columns, table, names)

    async def _alter(self, change: Callable[..., Awaitable[None]], table: str, names: Sequence[str]) -> None:
        layout = self._statements.layout(table)
        if self.check_alteration is not None:
            await self.check_alteration(layout.name)
        await self.run_ddl(lambda connection: change(connection, layout, names, self.value_length))

    @property
    def serves_trace(self) -> bool:
        return self._workload_columns is not None and self._workload_columns.is_trace

    # -- for the driver and its checks

    def decide_whether_to_truncate(self, table: str, max_key_bytes: int) -> bool:
        """Decide how to clear a table before a load. Return true to truncate it, or false to drop and recreate it.

        Truncating is preferred, because it keeps all indexes, grants and options. A table of the user's is never
        recreated, and raises ``UsageError`` if it cannot be emptied. One of ycsbpy's is recreated if:

        - the records do not fit its columns;
        - it contradicts a setting, such as the requested type of primary key; or
        - its columns differ from the workload's, and it has no custom indexes, grants or options to lose.
        """
        self._is_reloading = True
        layout = self._statements.layout(table)
        if layout.belongs_to_user:
            if not layout.ddl_options.can_be_emptied:
                raise UsageError(f"the table {printable(table)} cannot be emptied, because it keeps a history; drop it")
            self._recreate_reasons[table] = ""
            self.reloads_users_table = True
            return True
        reason = self._why_table_is_unusable(layout, writes=True) or self.why_inserts_would_fail(layout, max_key_bytes)
        why_replaced = f"it {reason}" if reason else layout.ddl_options.why_table_must_be_recreated
        if not (why_replaced or layout.customisations or self._columns_match_workload(layout)):
            why_replaced = "it has other columns"
        self._recreate_reasons[table] = why_replaced
        return not why_replaced

    def _columns_match_workload(self, layout: TableLayout) -> bool:
        lengths = {KEY_COLUMN: MAX_KEY_LENGTH} | dict.fromkeys(self.fields_of_new_table, self.value_length)
        wanted = {self._dialect.fold_column_case(name): length for name, length in lengths.items()}
        return wanted == {name: column.max_length for name, column in layout.columns.items()}

    async def refresh_table_definition(self, table: str) -> TableLayout:
        """Fetch and cache a table's definition (columns, key and options). The SQL for YCSB operations is then
        generated from the new definition."""
        layout = await self._fetch_layout(await self._resolve_name_cached(table))
        self._use_layout(table, layout)
        return layout

    def _use_layout(self, table: str, layout: TableLayout) -> None:
        statements = self._statements
        workload = self._workload_columns
        if workload is not None:
            statements.set_fields(self._fields_of_record(layout, workload, with_others=workload.reads_other_columns))
            if workload.reads_whole_rows:
                statements.row_fields[table] = tuple(self._fields_of_record(layout, workload, with_others=True))
        statements.set_layout(table, layout)

    def _fields_of_record(self, layout: TableLayout, workload: WorkloadColumns, *, with_others: bool) -> Sequence[str]:
        """Return those of a table's columns that belong to a workload's records, as the workload spells them."""
        fold = self._dialect.fold_column_case
        fields = {fold(name): name for name in (*workload.fields, *workload.optional_fields)}
        fields = {column: name for column, name in fields.items() if column in layout.columns}
        fields |= {fold(name): name for name in workload.needed_lengths if fold(name) in fields}
        if with_others or not fields:
            for column, name in self._text_columns(layout).items():
                fields.setdefault(column, name)
        return list(fields.values()) or workload.fields

    def _text_columns(self, layout: TableLayout) -> dict[str, str]:
        """Return the spelling of each column that can hold a field, by its normalised name."""
        return {
            name: column.spelling or name
            for name, column in layout.columns.items()
            if column.holds_text and name == self._dialect.fold_column_case(name) and name != KEY_COLUMN.lower()
        }

    def cached_table_definition(self, table: str) -> TableLayout:
        """Return a table's definition (columns, key and options), as cached by the last
        ``refresh_table_definition``."""
        return self._statements.layout(table)

    def check_columns(self, table: str, *, writes: bool) -> None:
        """Raise ``UsageError`` if the table cannot hold the workload's records, for example because a column is missing
        or too short."""
        layout = self._statements.layout(table)
        if problem := self._why_table_is_unusable(layout, writes=writes, may_alter=self.reloads_users_table):
            advice = "choose another with --table"
            is_hopeless = layout.belongs_to_user and self._why_table_is_unusable(layout, writes=True, may_alter=True)
            if KEY_COLUMN.lower() in layout.columns and not is_hopeless:
                advice += ", or load it again with -p dropdata=true"
            raise UsageError(f"the table {printable(table)} {problem}; {advice}")

    def why_inserts_would_fail(self, layout: TableLayout, max_key_bytes: int) -> str:
        """Return why inserts would fail although the table has all columns, or an empty string if they would work."""
        fields = self._needed_lengths() if self._is_reloading else self._statements.fields
        written = {self._dialect.fold_column_case(name) for name in (KEY_COLUMN, *fields)}
        for name, column in layout.columns.items():
            if column.is_required and name not in written:
                return f"needs a value for {printable(name)}, which records lack"
        key = layout.columns.get(KEY_COLUMN.lower())
        if key is not None and key.max_length is not None and key.max_length < max_key_bytes:
            return f"holds {key.max_length:,} bytes in {KEY_COLUMN}, but keys have up to {max_key_bytes:,}"
        return ""

    async def choose_insert_or_upsert(self, table: str) -> None:
        """Fall back from upserts to plain inserts if the user lacks the UPDATE privilege."""
        statements = self._statements
        rejection = await self.probe_privileges_via_explain(
            statements.insert(table, statements.fields, 1), 1 + len(statements.fields)
        )
        if rejection is not None and rejection.error == NO_PRIVILEGE_ERROR:
            statements.set_layout(table, replace(statements.layout(table), can_upsert=False))

    async def may_create_table(self, table: str) -> bool:
        """Return whether the user has the privilege to create the table.

        On MySQL, a very wide table also needs the privilege to disable ``innodb_strict_mode``. Raises
        ``NotSupportedError`` if that second privilege is missing.
        """
        width = partial(
            self._dialect.check_user_may_create_wide_table,
            count=len(self.fields_of_new_table),
            length=self.value_length,
        )
        await self.optional_queries.try_query("the width of a row", width)
        query = partial(self._dialect.may_create_table, table=await self._resolve_name_cached(table))
        return await self.optional_queries.try_query("the privilege to create a table", query) is not False

    async def probe_privileges_via_explain(self, sql: str, parameters: int) -> Result | None:
        """Run EXPLAIN on a statement with the given number of parameters, and return the server's error, if any."""
        explain = partial(self._dialect.check_privileges_via_explain, sql=sql, parameters=parameters)
        return await self.optional_queries.try_query("the user's privileges", explain)

    def _why_table_is_unusable(self, layout: TableLayout, *, writes: bool, may_alter: bool = False) -> str:
        if not layout.columns:
            return ""
        if KEY_COLUMN.lower() not in layout.columns:
            return f"has no column {KEY_COLUMN}, so it is not a benchmark table"
        if writes and layout.ddl_options.storage_engine == "BLACKHOLE":
            return "has the engine BLACKHOLE, which stores nothing"
        declares_fields = self._workload_columns is not None and bool(self._workload_columns.needed_lengths)
        may_alter = may_alter or (declares_fields and layout.ddl_options.has_owner_comment)
        return self._why_columns_are_unusable(layout, writes=writes, may_alter=may_alter)

    def _needed_lengths(self) -> Mapping[str, int]:
        """Return the columns that the job needs. A class that declares none takes what the table has, unless it is to
        be loaded anew."""
        workload = self._workload_columns
        if workload is not None and (workload.needed_lengths or not self._is_reloading):
            return workload.needed_lengths
        return dict.fromkeys(self.fields_of_new_table, self.value_length)

    def _why_columns_are_unusable(self, layout: TableLayout, *, writes: bool, may_alter: bool) -> str:
        lengths = self._needed_lengths()
        if writes and may_alter:  # the job will add and widen columns
            lengths = {name: 0 for name in lengths if self._dialect.fold_column_case(name) in layout.columns}
        for name, needed in {KEY_COLUMN: 0, **lengths}.items():
            column = layout.columns.get(self._dialect.fold_column_case(name))
            if column is None:
                return f"has no column {printable(name)}"
            if not column.holds_text or (name == KEY_COLUMN and column.type.startswith("binary")):
                return f"has the type {printable(column.type)} for {printable(name)}, which needs VARCHAR"
            if writes and column.max_length is not None and column.max_length < needed:
                return f"holds {column.max_length:,} bytes in {printable(name)}, but values have up to {needed:,}"
        return ""

    async def _resolve_name_cached(self, table: str) -> TableName:
        """Resolve a table name. The result is cached while the driver is open, even if the table is dropped."""
        if table not in self._names:
            name = await self._resolve_name(table)
            if name != self._statements.layout(table).name:
                self._statements.set_layout(table, TableLayout(name))
            self._names[table] = name
        return self._names[table]

    async def _resolve_name(self, table: str) -> TableName:
        """Resolve ``a.b`` to table b in schema a, unless a table is literally named ``a.b`` or there is no such
        schema."""
        if (parts := schema_and_table(table)) is None:
            return TableName(table)
        whole, in_schema = TableName(table), TableName(parts.table, schema=parts.schema)
        if len(table.encode()) > MAX_NAME_BYTES:
            return in_schema
        if (await self._fetch_layout(whole)).columns:
            return whole
        sql, schema = self._dialect.schema_exists_query, self._dialect.fold_case(in_schema.schema)
        return (
            in_schema if await self.run_admin_call(lambda connection: connection.fetch_rows(sql, [schema])) else whole
        )

    async def _fetch_layout(self, name: TableName) -> TableLayout:
        dialect, try_query = self._dialect, self.optional_queries.try_query
        columns = await try_query("the table's columns", partial(dialect.fetch_columns, table=name))
        if isinstance(columns, Result):
            return TableLayout(
                name, exists=columns.error == NO_PRIVILEGE_ERROR or await self._table_exists(name, columns)
            )
        key = await try_query("the table's key", partial(dialect.fetch_key_index, table=name))
        if isinstance(key, Result):
            key = KeyIndexInfo()
        design = await try_query("the table's layout", partial(dialect.fetch_table_ddl_options, table=name))
        if isinstance(design, Result):
            design = _FALLBACK_DDL_OPTIONS
        return TableLayout(
            name, exists=True, columns=columns, key_index=key, can_upsert=key.is_unique, ddl_options=design
        )

    async def _table_exists(self, name: TableName, failure: Result) -> bool:
        """Return whether a table exists, after the query for its columns has failed with ``failure``."""
        if failure.error == NO_TABLE_ERROR:
            return False
        sql = f"SELECT 1 FROM {self._dialect.qualified_name(name)} LIMIT 1"
        rows = await self.run_admin_call(
            lambda connection: connection.fetch_rows(sql, []), NO_TABLE_ERROR, NO_PRIVILEGE_ERROR
        )
        return not isinstance(rows, Result) or rows.error == NO_PRIVILEGE_ERROR

    async def metadata_location(self, table: str) -> tuple[str, str]:
        """Return the qualified name of the metadata table, and the key under which it stores ``table``."""
        name = await self._resolve_name_cached(table)
        return self._dialect.qualified_name(TableName(NOTES, name.schema)), self._dialect.fold_case(name.name)

    async def _run_command_on_table(self, command: str, table: str) -> None:
        await self.execute_ddl(f"{command} {self._dialect.qualified_name(await self._resolve_name_cached(table))}")

    async def execute_ddl(self, sql: str) -> None:
        """Run one statement with ``run_ddl``."""
        await self.run_ddl(lambda connection: connection.execute_unprepared(sql))

    async def run_ddl[T](self, work: Callable[[SqlConnection], Awaitable[T]]) -> T:
        """Run statements that lock a whole table. They may work for long, but a long wait raises ``LockWaitError``."""

        async def with_lock_timeout(connection: SqlConnection) -> T:
            async with self._dialect.limit_lock_waits(connection, _LOCK_TIMEOUT_S):
                return await work(connection)

        try:
            if self._dialect.has_ddl_lock_timeout:
                return await self.run_with_long_timeout(with_lock_timeout)
            return await self._calls.run_admin_call(self._clients, work, seconds=_DDL_TIMEOUT_S)
        except DatabaseCallError as error:
            if error.error_name in LOCK_TIMEOUT_ERRORS:
                raise LockWaitError(_LOCK_TIMEOUT_S) from error
            raise

    async def execute_with_long_timeout(self, sql: str) -> None:
        """Run a statement that may process a whole table, with a very long timeout."""
        await self.run_with_long_timeout(lambda connection: connection.execute_unprepared(sql))

    async def run_with_long_timeout[T](self, work: Callable[[SqlConnection], Awaitable[T]]) -> T:
        """Run ``work`` on a client connection, with a timeout long enough for whole-table statements."""
        return await self._calls.run_admin_call(self._clients, work, seconds=UNMEASURED_S)

    async def run_admin_call[T](
        self, work: Callable[[SqlConnection], Awaitable[T]], *expected_errors: str
    ) -> T | Result:
        """Run ``work`` on the catalog's dedicated connection. Errors named in ``expected_errors`` are returned instead
        of raised."""

        async def attempt(connection: SqlConnection) -> T | Result:
            try:
                return await work(connection)
            except Exception as error:
                rejection = self._dialect.classify_error(error)
                if rejection is None or rejection.error not in expected_errors:
                    raise
                return rejection

        with force_leader_reads():
            return await self._calls.run_admin_call(self._admin_pool, attempt)


def _describe_customisations(layout: TableLayout) -> str:
    return printable(", ".join(layout.customisations), 400)


def _warn_of_lost_customisations(layout: TableLayout, reason: str) -> list[str]:
    if not layout.customisations:
        return []
    return [
        WarningLine(f"lost with the table: {_describe_customisations(layout)}; it could not stay, because {reason}")
    ]


def _check_is_ycsb_table(layout: TableLayout, selection: Selection, workload_fields: set[str]) -> None:
    """Refuse to drop a table whose columns are not those of a benchmark's records."""
    columns = layout.columns
    if not columns:
        selection.refuse("the user may not see its columns")
    if KEY_COLUMN.lower() not in columns or len(columns) == 1:
        selection.refuse(f"it lacks the column {KEY_COLUMN} or fields")
    selection.check_fields(name for name in columns if name != KEY_COLUMN.lower() and name not in workload_fields)
