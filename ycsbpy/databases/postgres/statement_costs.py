"""Reads the cost of our statements from ``pg_stat_statements``, which needs PostgreSQL 14.

Its key is a hash of the parsed statement, with the types of its parameters. ``EXPLAIN VERBOSE`` shows that hash.
"""

from __future__ import annotations

import re
from contextlib import suppress
from itertools import islice, product
from typing import TYPE_CHECKING, Any

import asyncpg

from ycsbpy.databases.sql.statement_costs import CumulativeStatementTable
from ycsbpy.databases.sql.statements.parsing import POSTGRES_SYNTAX, SqlStatementCategory
from ycsbpy.measure.cost import CALLS, LOG_RECORDS, PAGES, TIME_NS

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Hashable, Mapping, Sequence

    from ycsbpy.databases.sql.dialect import SqlConnection
    from ycsbpy.databases.sql.statement_costs import Entries
    from ycsbpy.databases.sql.statements.postgres_types import ParameterTypes
    from ycsbpy.databases.sql.statements.sent import SentStatements, SentText

    type Rows = Sequence[Sequence[Any]]
    type RunOrEmpty = Callable[[Callable[[SqlConnection], Awaitable[Rows]]], Awaitable[Rows]]
    """Runs a function on the driver's own connection. It returns no rows if the server rejects a statement."""

_SCHEMA_QUERY = "SELECT extnamespace::regnamespace::text FROM pg_catalog.pg_extension WHERE extname = $1"
_TOTALS = {
    CALLS: "calls",
    PAGES: "shared_blks_hit + shared_blks_read + local_blks_hit + local_blks_read + temp_blks_read + temp_blks_written",
    LOG_RECORDS: "wal_records",
    TIME_NS: "total_exec_time * 1e6",
}
_ARE_OURS = """toplevel AND userid = (SELECT oid FROM pg_catalog.pg_roles WHERE rolname = current_user)
AND dbid = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())"""
_TYPE_NAMES_QUERY = (
    "SELECT oid::int8, format_type(oid, NULL) FROM pg_catalog.pg_type WHERE oid = ANY(string_to_array($1, ' ')::oid[])"
)
_IDENTIFIER_PATTERN = re.compile(rb"Query Identifier: (-?\d+)")
_MAX_TYPE_COMBINATIONS = 8
_UNSPECIFIED_TYPE = 0


class PostgresStatementTable(CumulativeStatementTable):
    hint = "the extension pg_stat_statements gives the cost of each statement"

    def __init__(self, sent: SentStatements, types: Mapping[str, ParameterTypes], run: RunOrEmpty) -> None:
        super().__init__(sent)
        self._types = types
        self._run = run
        self._function = ""

    async def _query(self, sql: str, *parameters: str) -> Rows:
        return await self._run(lambda connection: connection.fetch_rows(sql, parameters))

    async def read_entries(self) -> Entries:
        if not (schemas := await self._query(_SCHEMA_QUERY, "pg_stat_statements")):
            return {}
        self._function = f"{schemas[0][0].decode()}.pg_stat_statements"
        columns = ", ".join(_TOTALS.values())
        rows = await self._query(f"SELECT queryid, {columns} FROM {self._function}(false) WHERE {_ARE_OURS}")  # noqa: S608  the server has quoted the schema
        return {key: dict(zip(_TOTALS, totals, strict=True)) for key, *totals in rows}

    async def identify(self, texts: Sequence[SentText]) -> Mapping[SentText, Collection[Hashable]]:
        keys: dict[SentText, list[int]] = {sent: [] for sent in texts}
        others = [sent for sent in texts if sent.parse(POSTGRES_SYNTAX).effect is SqlStatementCategory.UNKNOWN]
        for sent in others:  # EXPLAIN refuses statements such as CALL, but the table has their text
            query = f"SELECT queryid FROM {self._function}(true) WHERE {_ARE_OURS} AND query = $1"  # noqa: S608  as above
            keys[sent] += (key for (key,) in await self._query(query, sent.text.strip()))
        explainable = (sent for sent in texts if sent not in others)
        forms = [(sent, types) for sent in explainable for types in _list_parameter_types(sent, self._types)]
        oids = " ".join({str(oid) for _, types in forms for oid in types})
        names = {oid: name.decode() for oid, name in await self._query(_TYPE_NAMES_QUERY, oids)}

        async def explain_all(connection: SqlConnection) -> Rows:
            await connection.begin()
            try:
                # Planning can call a user's function, and it waits for locks.
                await connection.execute_unprepared(
                    "SET TRANSACTION READ ONLY; SET LOCAL lock_timeout = '200ms'; SAVEPOINT ycsbpy_cost"
                )
                for sent, types in forms:
                    keys[sent] += await _explain(connection, sent, [names.get(oid, "unknown") for oid in types])
            finally:
                if connection.is_open():
                    await connection.end_transaction("ROLLBACK")
            return ()

        await self._run(explain_all)
        return keys


def _list_parameter_types(sent: SentText, known: Mapping[str, ParameterTypes]) -> list[tuple[int, ...]]:
    """Return the combinations of types with which the clients may have sent a text."""
    origins = sent.origins or sent.parse(POSTGRES_SYNTAX).parameter_order
    if (types := known.get(sent.typed_as or sent.text)) is None:
        return [(_UNSPECIFIED_TYPE,) * len(origins)]
    choices = (types.types_of_parameter(origin) or [_UNSPECIFIED_TYPE] for origin in origins)
    return list(islice(product(*choices), _MAX_TYPE_COMBINATIONS))


async def _explain(connection: SqlConnection, sent: SentText, types: Sequence[str]) -> list[int]:
    """Return the identifiers in a statement's plan; none if the server rejects it. The statement is not executed."""
    declared = f"({', '.join(types)})" if types else ""
    values = f"({', '.join('NULL' for _ in types)})" if types else ""
    plan: Rows = ()
    clean_up = "ROLLBACK TO ycsbpy_cost"
    with suppress(asyncpg.PostgresError):
        # Unlike an unprepared text, this one cannot have a second statement.
        await connection.fetch_rows(f"PREPARE ycsbpy_cost{declared} AS {sent.text}", ())
        clean_up += "; DEALLOCATE ycsbpy_cost"
        plan = await connection.fetch_rows(f"EXPLAIN (VERBOSE) EXECUTE ycsbpy_cost{values}", ())
    await connection.execute_unprepared(clean_up)
    return [int(found[1]) for (line,) in plan if (found := _IDENTIFIER_PATTERN.fullmatch(line))]
