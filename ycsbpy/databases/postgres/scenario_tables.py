"""The tables and views that a scenario creates on PostgreSQL."""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.postgres.objects import JSON_TO_ROWS_SQL, PostgresSchemaObjects
from ycsbpy.databases.sql.schema.scenario_tables import SqlScenarioTableManager, query_on_client_connection

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.drivers.sessions import SessionFactory


class PostgresTableManager(SqlScenarioTableManager):
    _schema_objects_class = PostgresSchemaObjects

    def _names_as_json(self, names: Sequence[str]) -> str:
        """Encode the quoted table names as the JSON list that ``JSON_TO_ROWS_SQL`` expects."""
        return json.dumps(list(map(self._objects.quoted_name, names)))

    async def why_not_durable(self, names: Sequence[str]) -> str:
        sql = f"""WITH RECURSIVE parts (oid) AS (SELECT to_regclass(name)::oid FROM {JSON_TO_ROWS_SQL}
            UNION ALL SELECT inhrelid FROM pg_inherits JOIN parts ON inhparent = parts.oid)
            SELECT relname::text FROM pg_class JOIN parts USING (oid) WHERE relpersistence = 'u' OR relkind = 'f'"""
        for (part,) in await self._rows(sql, self._names_as_json(names)):
            return f"the table {printable(part)} is unlogged or foreign"
        return ""

    async def tables_share_storage_engine(self, names: Sequence[str]) -> bool:
        sql = f"SELECT relpersistence::text FROM {JSON_TO_ROWS_SQL} JOIN pg_class ON oid = to_regclass(name)"
        kinds = [kind for (kind,) in await self._rows(sql, self._names_as_json(names))]
        return len(kinds) == len(names) and len(set(kinds)) == 1

    async def are_empty(self, names: Sequence[str]) -> bool:
        """Return whether all tables are certainly empty.

        The result is false if row-level security may be hiding rows. A materialized view created ``WITH NO DATA``, as
        in a dump, cannot be queried and counts as empty.
        """
        named = f"FROM {JSON_TO_ROWS_SQL} JOIN pg_class ON oid = to_regclass(name)"
        hiding = f"SELECT 1 {named} WHERE row_security_active(oid) AND (relhassubclass OR pg_relation_size(oid) > 0)"
        if await self._objects.try_fetch_text_rows("row security", hiding, self._names_as_json(names)):
            return False
        readable = await self._rows(f"SELECT name {named} WHERE relispopulated", self._names_as_json(names))
        return await self._have_no_visible_rows([name for (name,) in readable])

    async def tables_shadowed_by_search_path(self, names: Sequence[str], clients: SessionFactory) -> list[str]:
        sql = f"SELECT name, to_regclass(name)::oid::text FROM {JSON_TO_ROWS_SQL}"
        theirs = {row[0]: row[1] for row in await query_on_client_connection(clients, sql, self._names_as_json(names))}
        ours = await self.fetch_unique_table_ids(names)
        return [name for name in names if theirs[self._objects.quoted_name(name)] not in (None, ours.get(name))]
