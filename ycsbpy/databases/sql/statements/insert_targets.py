"""Inspects the target table of a load's inserts, to decide whether they may be reordered or sent as a ``COPY``."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    Query = Callable[..., Awaitable[Sequence[tuple[Any, ...]]]]
    """A function that runs an SQL text with parameters, and returns the rows."""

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


async def inspect_postgres_table(query: Query, name: str) -> InsertTarget | None:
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


async def inspect_mysql_table(query: Query, name: str) -> InsertTarget | None:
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
