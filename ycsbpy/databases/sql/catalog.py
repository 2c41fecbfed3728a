"""Table management for SQL databases. A table's metadata is stored in the table ``ycsbpy_notes`` in the same schema."""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, TypeVar

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.dialect import NO_TABLE, NOT_ALLOWED
from ycsbpy.databases.sql.layout import Design, KeyIndex, Layout, TableName
from ycsbpy.databases.sql.optional import OptionalQueries
from ycsbpy.databases.sql.settings import KEY, KEY_LENGTH, NAME_BYTES, NOTES, schema_and_table
from ycsbpy.drivers.catalog import UNMEASURED_S, Catalog
from ycsbpy.drivers.own_reads import reading_the_leader
from ycsbpy.errors import UsageError
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from ycsbpy.databases.common.calls import Calls
    from ycsbpy.databases.common.connections import Pool
    from ycsbpy.databases.sql.dialect import Dialect, SqlConnection
    from ycsbpy.databases.sql.record_statements import Statements
    from ycsbpy.drivers.catalog import Selection

__all__ = ["SqlCatalog"]

T = TypeVar("T")

_CREATED_MEANWHILE = ("unique_violation", "duplicate_table", "duplicate_object")
"""The errors from PostgreSQL's CREATE TABLE IF NOT EXISTS when two commands create the table concurrently."""
_UNKNOWN_DESIGN = Design(belongings=("any partitions, indexes or options (they could not be read)",))


class SqlCatalog(Catalog):
    _ycsbpy_drops_whole = True

    def __init__(
        self,
        dialect: Dialect,
        calls: Calls,
        spare: Pool[SqlConnection],
        clients: Pool[SqlConnection],
        statements: Statements,
        length: int,
    ) -> None:
        """Create a catalog whose new tables hold values of up to ``length`` bytes.

        Whole-table statements use a connection from ``clients``, so that they do not block metadata writes.
        """
        self._dialect = dialect
        self._calls = calls
        self._spare = spare
        self._clients = clients
        self._statements = statements
        self._length = length
        self._names: dict[str, TableName] = {}
        self._why_replaced: dict[str, str] = {}
        """The reason why ``plan_reload`` decided to recreate each table; empty if the table is only truncated."""
        self.optional = OptionalQueries(dialect, calls, spare)

    async def notes(self, table: str) -> dict[str, str]:
        metadata_table, about = await self.metadata_location(table)
        sql = f"SELECT name, note FROM {metadata_table} WHERE about = {self._dialect.placeholder(1)} AND note <> ''"

        async def read(connection: SqlConnection) -> dict[str, str]:
            return {name.decode(): note.decode() for name, note in await connection.rows(sql, [about])}

        found = await self.run_admin(read, NO_TABLE, NOT_ALLOWED)
        return {} if isinstance(found, Result) else found

    async def write_note(self, table: str, name: str, text: str) -> None:
        dialect = self._dialect
        metadata_table, about = await self.metadata_location(table)
        sql = f"INSERT INTO {metadata_table} (about, name, note) VALUES ({dialect.placeholders(3)}) "
        sql += dialect.on_conflict(["about", "name"], ["note"])

        def write(connection: SqlConnection) -> Awaitable[int]:
            return connection.change(sql, [about, name, text])

        if isinstance(await self.run_admin(write, NO_TABLE), Result):
            columns = f"about {dialect.key_type(64)}, name {dialect.key_type(32)}, note {dialect.metadata_column_type}"
            await self.create_once(f"{metadata_table} ({columns}, PRIMARY KEY (about, name))")
            await self.run_admin(write)

    async def create_once(self, definition: str) -> None:
        """Create a table unless it exists. The definition begins with the table's name."""
        create = f"CREATE TABLE IF NOT EXISTS {definition}"
        await self.run_admin(lambda connection: connection.command(create), *_CREATED_MEANWHILE)

    async def delete_note(self, table: str, name: str) -> None:
        """Delete a metadata entry. Without the DELETE privilege, set it to an empty string, which counts as deleted."""
        metadata_table, about = await self.metadata_location(table)
        where = f"WHERE about = {self._dialect.placeholder(1)} AND name = {self._dialect.placeholder(2)}"
        delete, empty = f"DELETE FROM {metadata_table} {where}", f"UPDATE {metadata_table} SET note = '' {where}"
        deleted = await self.run_admin(
            lambda connection: connection.change(delete, [about, name]), NO_TABLE, NOT_ALLOWED
        )
        if isinstance(deleted, Result) and deleted.error == NOT_ALLOWED:
            await self.run_admin(lambda connection: connection.change(empty, [about, name]), NO_TABLE)

    async def is_empty(self, table: str) -> bool:
        sql = f"SELECT 1 FROM {self._dialect.qualified(await self._name(table))} LIMIT 1"
        rows = await self.run_admin(lambda connection: connection.rows(sql, []), NO_TABLE)
        return isinstance(rows, Result) or not rows

    async def create(self, table: str) -> None:
        """Create the table unless it exists. Raises ``UsageError`` if an existing table cannot hold the records."""
        layout = await self.refresh_layout(table)
        if not layout.exists:
            fields = self._statements.fields
            create = partial(self._dialect.create, table=layout.name, fields=fields, length=self._length)
            await self.run_admin(create, *_CREATED_MEANWHILE)
            await self.refresh_layout(table)
        self.check_columns(table, writes=True)
        await self.choose_insert(table)

    async def analyze(self, table: str) -> None:
        await self._command_on_table(self._dialect.analyze, table)

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        layout = await self.refresh_layout(table)
        if not layout.exists:
            return []
        if not layout.holds_keys:
            _check_has_records(layout, selection)
        if table in self._why_replaced:
            return await self._drop_for_load(table, selection, self._why_replaced[table])
        await self._command_on_table("DROP TABLE IF EXISTS", table)
        selection.dropped_whole()
        return []

    async def _drop_for_load(self, table: str, selection: Selection, why_replaced: str) -> list[str]:
        """Truncate or drop the table before a load. Return messages about the customisations that are kept or lost."""
        layout, lost_with_rows = self._statements.layout(table), self._dialect.lost_with_rows
        parts = printable(", ".join((*layout.traits, *layout.design.belongings)), 400)
        remarks = []
        if why_replaced:
            await self._command_on_table("DROP TABLE IF EXISTS", table)
            selection.dropped_whole()
            if parts:
                remarks += [f"warning: lost with the table: {parts}", f"it could not stay, because {why_replaced}"]
        elif lost_with_rows and await self.is_empty(table):
            selection.emptied_whole()
            return []
        else:
            await self._command_on_table("TRUNCATE TABLE", table)
            selection.emptied_whole()
            if parts:
                remarks.append(f"it keeps {parts}")
        if lost_with_rows:
            remarks.append(f"if it had {lost_with_rows}, they are lost")
        return remarks

    # -- for the driver and its checks

    def plan_reload(self, table: str, max_key_bytes: int) -> bool:
        """Return whether ``dropdata`` will truncate the table rather than recreate it, based on its cached layout.

        The table is kept if a new one would have the same columns, because it may have settings that the user cannot
        see. With different columns, it is kept if it has customisations and can hold the records.
        """
        layout = self._statements.layout(table)
        misfit = self._misfit(layout, writes=True) or self.misfit_for_inserts(layout, max_key_bytes)
        why_replaced = f"it {misfit}" if misfit else layout.design.why_not_emptied
        if not (why_replaced or layout.traits or layout.design.belongings or self._has_default_columns(layout)):
            why_replaced = "it has other columns"
        self._why_replaced[table] = why_replaced
        return not why_replaced

    def _has_default_columns(self, layout: Layout) -> bool:
        lengths = {KEY: KEY_LENGTH} | dict.fromkeys(self._statements.fields, self._length)
        wanted = {self._dialect.column_name(name): length for name, length in lengths.items()}
        return wanted == {name: column.length for name, column in layout.columns.items()}

    async def refresh_layout(self, table: str) -> Layout:
        """Fetch the table's current layout from the server, and adapt the statements to it."""
        layout = await self._layout(await self._name(table))
        self._statements.use(table, layout)
        return layout

    def last_layout(self, table: str) -> Layout:
        """Return the layout cached by the last ``refresh_layout``."""
        return self._statements.layout(table)

    def check_columns(self, table: str, *, writes: bool) -> None:
        """Raise ``UsageError`` if the table's cached layout cannot hold the records."""
        layout = self._statements.layout(table)
        if problem := self._misfit(layout, writes=writes):
            advice = "choose another with --table"
            if KEY.lower() in layout.columns:
                advice += ", or load it again with -p dropdata=true"
            raise UsageError(f"the table {printable(table)} {problem}; {advice}")

    def misfit_for_inserts(self, layout: Layout, max_key_bytes: int) -> str:
        """Return why inserts would fail although the table has all columns, or an empty string if they would work."""
        written = {self._dialect.column_name(name) for name in (KEY, *self._statements.fields)}
        for name, column in layout.columns.items():
            if column.is_required and name not in written:
                return f"needs a value for {printable(name)}, which records lack"
        key = layout.columns.get(KEY.lower())
        if key is not None and key.length is not None and key.length < max_key_bytes:
            return f"holds {key.length:,} bytes in {KEY}, but keys have up to {max_key_bytes:,}"
        return ""

    async def choose_insert(self, table: str) -> None:
        """Fall back from upserts to plain inserts if the user lacks the UPDATE privilege."""
        statements = self._statements
        rejection = await self.probe_statement(
            statements.insert(table, statements.fields, 1), 1 + len(statements.fields)
        )
        if rejection is not None and rejection.error == NOT_ALLOWED:
            statements.use(table, replace(statements.layout(table), replaces=False))

    async def may_create(self, table: str) -> bool:
        """Return whether the user may create the table. Raises ``NotSupportedError`` if only narrower tables are
        allowed."""
        width = partial(self._dialect.check_width, count=len(self._statements.fields), length=self._length)
        await self.optional.try_query("the width of a row", width)
        query = partial(self._dialect.may_create, table=await self._name(table))
        return await self.optional.try_query("the privilege to create a table", query) is not False

    async def probe_statement(self, sql: str, parameters: int) -> Result | None:
        """Run EXPLAIN on a statement with the given number of parameters, and return the server's error, if any."""
        explain = partial(self._dialect.explain, sql=sql, parameters=parameters)
        return await self.optional.try_query("the user's privileges", explain)

    def _misfit(self, layout: Layout, *, writes: bool) -> str:
        if not layout.columns:
            return ""
        if KEY.lower() not in layout.columns:
            return f"has no column {KEY}, so it is not a benchmark table"
        if writes and layout.design.engine == "BLACKHOLE":
            return "has the engine BLACKHOLE, which stores nothing"
        return self._misfit_of_columns(layout, writes=writes)

    def _misfit_of_columns(self, layout: Layout, *, writes: bool) -> str:
        for name in (KEY, *self._statements.fields):
            column = layout.columns.get(self._dialect.column_name(name))
            if column is None:
                return f"has no column {printable(name)}"
            if not column.holds_text or (name == KEY and column.type.startswith("binary")):
                return f"has the type {printable(column.type)} for {printable(name)}, which needs VARCHAR"
            if writes and name != KEY and column.length is not None and column.length < self._length:
                return f"holds {column.length:,} bytes in {printable(name)}, but values have up to {self._length:,}"
        return ""

    async def _name(self, table: str) -> TableName:
        """Resolve a table name. The result is cached while the driver is open, even if the table is dropped."""
        if table not in self._names:
            name = await self._resolve_name(table)
            if name != self._statements.layout(table).name:
                self._statements.use(table, Layout(name))
            self._names[table] = name
        return self._names[table]

    async def _resolve_name(self, table: str) -> TableName:
        """Resolve ``a.b`` to table b in schema a, unless a table is literally named ``a.b`` or there is no such
        schema."""
        if (parts := schema_and_table(table)) is None:
            return TableName(table)
        whole, in_schema = TableName(table), TableName(parts.table, schema=parts.schema)
        if len(table.encode()) > NAME_BYTES:
            return in_schema
        if (await self._layout(whole)).columns:
            return whole
        sql, schema = self._dialect.find_schema, self._dialect.folded(in_schema.schema)
        return in_schema if await self.run_admin(lambda connection: connection.rows(sql, [schema])) else whole

    async def _layout(self, name: TableName) -> Layout:
        dialect, try_query = self._dialect, self.optional.try_query
        columns = await try_query("the table's columns", partial(dialect.columns, table=name))
        if isinstance(columns, Result):
            return Layout(name, exists=columns.error == NOT_ALLOWED or await self._exists(name, columns))
        key = await try_query("the table's key", partial(dialect.key_index, table=name))
        if isinstance(key, Result):
            key = KeyIndex()
        design = await try_query("the table's layout", partial(dialect.design, table=name))
        if isinstance(design, Result):
            design = _UNKNOWN_DESIGN
        return Layout(name, exists=True, columns=columns, key=key, replaces=key.is_unique, design=design)

    async def _exists(self, name: TableName, failure: Result) -> bool:
        """Return whether a table exists, given the ``failure`` of the query for its columns."""
        if failure.error == NO_TABLE:
            return False
        sql = f"SELECT 1 FROM {self._dialect.qualified(name)} LIMIT 1"
        rows = await self.run_admin(lambda connection: connection.rows(sql, []), NO_TABLE, NOT_ALLOWED)
        return not isinstance(rows, Result) or rows.error == NOT_ALLOWED

    async def metadata_location(self, table: str) -> tuple[str, str]:
        """Return the qualified name of the metadata table, and the key under which it stores ``table``."""
        name = await self._name(table)
        return self._dialect.qualified(TableName(NOTES, name.schema)), self._dialect.folded(name.name)

    async def _command_on_table(self, command: str, table: str) -> None:
        await self.command_on_whole(f"{command} {self._dialect.qualified(await self._name(table))}")

    async def command_on_whole(self, sql: str) -> None:
        """Run a statement that may process a whole table, with a very long timeout."""
        await self.work_on_whole(lambda connection: connection.command(sql))

    async def work_on_whole(self, work: Callable[[SqlConnection], Awaitable[T]]) -> T:
        """Run ``work`` on a client connection, with a timeout long enough for whole-table statements."""
        return await self._calls.run_admin(self._clients, work, seconds=UNMEASURED_S)

    async def run_admin(self, work: Callable[[SqlConnection], Awaitable[T]], *expected: str) -> T | Result:
        """Run ``work`` on the catalog's dedicated connection. Errors named in ``expected`` are returned instead of
        raised."""

        async def attempt(connection: SqlConnection) -> T | Result:
            try:
                return await work(connection)
            except Exception as error:
                rejection = self._dialect.classify_error(error)
                if rejection is None or rejection.error not in expected:
                    raise
                return rejection

        with reading_the_leader():
            return await self._calls.run_admin(self._spare, attempt)


def _check_has_records(layout: Layout, selection: Selection) -> None:
    """Refuse to drop a table whose columns are not those of a benchmark's records."""
    columns = layout.columns
    if not columns:
        selection.refuse("the user may not see its columns")
    if KEY.lower() not in columns or len(columns) == 1:
        selection.refuse(f"it lacks the column {KEY} or fields")
    selection.check_fields(name for name in columns if name != KEY.lower())
