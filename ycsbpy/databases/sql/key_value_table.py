"""The SQL table that stores the data of key-value calls such as ``db.put``, and the statements on it.

Each write gives its rows a new random version, which lets a transaction detect concurrent changes.

To lock a key that does not exist, a transaction inserts a temporary row with a NULL value. Such rows are never
committed.

The table is created at the first key-value call.
"""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

import asyncio
import secrets
from functools import cache, lru_cache
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.channels import Rows
from ycsbpy.config.values import printable
from ycsbpy.databases.sql.layout import VERSION_COLUMN
from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX, POSTGRES_SYNTAX
from ycsbpy.drivers.access import AccessError
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy.databases.sql.catalog import SqlTableAdmin
    from ycsbpy.databases.sql.dialect import Dialect
    from ycsbpy.databases.sql.layout import TableLayout
    from ycsbpy.databases.sql.sessions import SqlSession

_MAX_KEY_BYTES = 2048
"""The maximum key length, which is a little below the index limits of PostgreSQL and InnoDB."""
_COLUMN_DDL_BY_SYNTAX = {
    POSTGRES_SYNTAX: f"(k BYTEA PRIMARY KEY, v BYTEA, {VERSION_COLUMN} BIGINT NOT NULL)",
    MYSQL_SYNTAX: f"(k VARBINARY({_MAX_KEY_BYTES}) PRIMARY KEY, v LONGBLOB, "
    f"{VERSION_COLUMN} BIGINT NOT NULL) ENGINE=InnoDB",
}
_MAX_ROWS_PER_STATEMENT = 256
_MAX_BYTES_PER_STATEMENT = 1 << 20
"""The maximum data size of one statement, unless it has only one row."""
_MAX_SCAN_LIMIT = 2**62
_DUPLICATE_KEY_ERRORS = ("unique_violation", "dup_entry")


class VersionedRow(NamedTuple):
    key: bytes
    value: bytes
    version: int


class KeyValueTable:
    """Reads and writes a scenario's key-value table.

    Each method takes the session or transaction that sends its statements. Keys must be sorted, so that all statements
    lock them in the same order.
    """

    def __init__(self, dialect: Dialect, catalog: SqlTableAdmin, name: str) -> None:
        self._dialect, self._catalog, self._name = dialect, catalog, name
        self._quoted_name = ""
        """The quoted table name; empty until the table is known to exist."""
        self._create_task: asyncio.Task[None] | None = None

    # -- the table

    async def create(self) -> None:
        """Create the key-value table unless it exists.

        Raises ``UsageError`` if an existing table does not have exactly the key, value and version columns. Raises
        ``ClusterError`` if a statement fails.
        """
        layout = await self._catalog.refresh_table_definition(self._name)
        if not layout.exists:
            definition = _COLUMN_DDL_BY_SYNTAX[self._dialect.syntax]
            await self._catalog.create_table_if_missing(layout.name, definition)
            layout = await self._catalog.refresh_table_definition(self._name)
        self._validate_table(layout)

    def _validate_table(self, layout: TableLayout) -> None:
        if not layout.is_key_value_table:
            raise UsageError(
                f"the table {printable(self._name)} is not a scenario's key-value table, because it has other "
                "columns; choose another with --table"
            )
        self._quoted_name = self._dialect.qualified_name(layout.name)

    async def _ensure_exists(self, session: SqlSession) -> bool:
        """Create the table if it is missing and the session may write, and return whether it exists. Concurrent callers
        share one attempt."""
        if not self._quoted_name and (layout := self._catalog.cached_table_definition(self._name)).exists:
            self._validate_table(layout)
        if self._quoted_name or session.session_factory.only_reads:
            return bool(self._quoted_name)
        if self._create_task is None or self._create_task.done():
            self._create_task = asyncio.create_task(self.create())
        creating = self._create_task
        await asyncio.wait([creating])
        try:
            creating.result()
        except ClusterError as error:
            raise AccessError(Outcome.FAILED, "no_such_table", f"the table cannot be created: {error}") from None
        return True

    async def _send_statement(
        self, session: SqlSession, text: str, values: Sequence[object], placeholders: str = ""
    ) -> Rows:
        """Fill a statement template with the table name and the placeholders, and send it.

        Statements that differ only in their number of placeholders share one entry in the report.
        """
        if not self._quoted_name and not await self._ensure_exists(session):
            # Raises for a write.
            session.session_factory.parse_and_cache_statement(_fill_sql_template(text, "missing", placeholders))
            return Rows()
        whole = _fill_sql_template(text, self._quoted_name, placeholders)
        statement = session.session_factory.known.get(whole)
        if statement is None:
            statement = session.statement_for_key_value_call(
                whole, report_label=_fill_sql_template(text, self._quoted_name, "(…)")
            )
        return await session.submit(statement, values)

    # -- reads

    async def get_value(self, session: SqlSession, key: bytes) -> bytes | None:
        """Return a key's value, or ``None`` if the key is missing. For speed, the row's version column is not
        fetched."""
        rows = await self._send_statement(session, "SELECT v FROM {table} WHERE k = $1", (key,))
        return rows[0][0] if rows else None

    async def read(self, session: SqlSession, keys: Sequence[bytes], *, locks: bool = False) -> list[VersionedRow]:
        """Return the rows of the keys that exist, optionally locking them."""
        text = f"SELECT k, v, {VERSION_COLUMN} FROM {{table}}{self._dialect.index_hint} WHERE k IN {{marks}}"
        if locks:
            text += " ORDER BY k FOR UPDATE"
        rows = await self._execute_in_key_batches(session, text, keys)
        return [VersionedRow(key, value, version) for key, value, version in rows if value is not None]

    async def scan(
        self, session: SqlSession, start: bytes, end: bytes, count: int, *, reverse: bool, keys_only: bool
    ) -> list[VersionedRow]:
        columns = f"k, NULL, {VERSION_COLUMN}" if keys_only else f"k, v, {VERSION_COLUMN}"
        bounds = [start, end] if end else [start]
        where = "k >= $1 AND k < $2" if end else "k >= $1"
        order = "k DESC" if reverse else "k"
        text = f"SELECT {columns} FROM {{table}}{self._dialect.index_hint} WHERE {where} ORDER BY {order}"
        rows = await self._send_statement(
            session, f"{text} LIMIT ${len(bounds) + 1}", [*bounds, min(count, _MAX_SCAN_LIMIT)]
        )
        return [VersionedRow(key, value or b"", version) for key, value, version in rows]

    # -- writes

    async def insert(self, session: SqlSession, values: Mapping[bytes, bytes | None]) -> bool:
        """Add rows. Returns False if one of the keys exists; a transaction can then only be rolled back."""
        try:
            await self._insert(session, values, "")
        except AccessError as error:
            if error.result.error not in _DUPLICATE_KEY_ERRORS:
                raise
            return False
        return True

    async def put(self, session: SqlSession, values: Mapping[bytes, bytes | None]) -> None:
        await self._insert(session, values, self._dialect.upsert_clause(["k"], ["v", VERSION_COLUMN]))

    async def lock_absent_keys(self, session: SqlSession, keys: Sequence[bytes]) -> None:
        """Lock keys that a read did not find, by inserting rows with a NULL value. If another client has inserted a key
        meanwhile, its row is locked but not changed."""
        await self._insert(session, dict.fromkeys(keys), self._dialect.upsert_clause(["k"], ["k"]))

    async def replace_if_equal(self, session: SqlSession, key: bytes, expected: bytes, value: bytes) -> bool:
        """Write ``value`` if the key has the ``expected`` value, and return whether it was written."""
        text = f"UPDATE {{table}} SET v = $1, {VERSION_COLUMN} = $2 WHERE k = $3 AND v = $4"
        return bool((await self._send_statement(session, text, [value, _random_row_version(), key, expected])).changed)

    async def delete(self, session: SqlSession, keys: Sequence[bytes]) -> None:
        await self._execute_in_key_batches(session, "DELETE FROM {table} WHERE k IN {marks}", keys)

    async def _insert(self, session: SqlSession, values: Mapping[bytes, bytes | None], on_conflict: str) -> None:
        if (longest := max(map(len, values), default=0)) > _MAX_KEY_BYTES:
            detail = f"a key has {longest:,} bytes, but the limit on an SQL server is {_MAX_KEY_BYTES:,}"
            raise AccessError(Outcome.FAILED, "key_too_large", detail)
        text = f"INSERT INTO {{table}} (k, v, {VERSION_COLUMN}) VALUES {{marks}} {on_conflict}"
        version = _random_row_version()
        for keys in _chunk_keys(values):
            parameters = [version, *(each for key in keys for each in (key, values[key]))]
            await self._send_statement(session, text, parameters, _placeholders_for_rows(len(keys)))

    async def _execute_in_key_batches(self, session: SqlSession, text: str, keys: Sequence[bytes]) -> Rows:
        """Send a statement for a list of keys, in chunks.

        Each chunk is padded to a power of two by repeating its last key, which limits the number of prepared
        statements.
        """
        rows = Rows()
        for first in range(0, len(keys), _MAX_ROWS_PER_STATEMENT):
            part = list(keys[first : first + _MAX_ROWS_PER_STATEMENT])
            part += part[-1:] * ((1 << (len(part) - 1).bit_length()) - len(part))
            rows += await self._send_statement(session, text, part, _placeholders_for_keys(len(part)))
        return rows


def fits_one_statement(values: Mapping[bytes, bytes | None]) -> bool:
    return len(values) <= 1 or len(next(_chunk_keys(values))) == len(values)


def _chunk_keys(values: Mapping[bytes, bytes | None]) -> Iterator[list[bytes]]:
    """Split the keys into chunks that each fit into one statement."""
    part: list[bytes] = []
    part_bytes = 0
    for key, value in values.items():
        row_bytes = len(key) + len(value or b"")
        if part and (len(part) == _MAX_ROWS_PER_STATEMENT or part_bytes + row_bytes > _MAX_BYTES_PER_STATEMENT):
            yield part
            part, part_bytes = [], 0
        part.append(key)
        part_bytes += row_bytes
    if part:
        yield part


@lru_cache(maxsize=1000)
def _fill_sql_template(text: str, table: str, placeholders: str) -> str:
    return text.format(table=table, marks=placeholders)


@cache
def _placeholders_for_keys(count: int) -> str:
    return "(" + ", ".join(f"${number + 1}" for number in range(count)) + ")"


@cache
def _placeholders_for_rows(count: int) -> str:
    """Return the placeholders for a VALUES list of ``count`` rows, such as ``($2, $3, $1), ($4, $5, $1)``. Each row has
    a key, a value, and the shared row version ``$1``."""
    return ", ".join(f"(${2 * row + 2}, ${2 * row + 3}, $1)" for row in range(count))


def _random_row_version() -> int:
    """Generate a random row version. ``random`` is avoided, because a scenario may seed it identically in each
    process."""
    return secrets.randbits(63)
