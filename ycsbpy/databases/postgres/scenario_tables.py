"""The tables, views and other objects that a scenario creates on PostgreSQL.

Objects are identified by OID, and drops are transactional.
"""

from __future__ import annotations

# ruff: noqa: S608  the dialect quotes all names, and data are parameters
import json
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.schema.objects import (
    OBJECT_KINDS_KEPT_IF_IN_USE,
    DependentObject,
    SchemaObjectManager,
    SqlSessionSettings,
    build_drop_sql,
    drop_until_no_progress,
    table_references,
)
from ycsbpy.databases.sql.schema.scenario_tables import SqlScenarioTableManager, query_on_client_connection
from ycsbpy.drivers.scenario_tables import DatabaseObject
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.databases.sql.dialect import SqlConnection
    from ycsbpy.drivers.sessions import SessionFactory

_JSON_TO_ROWS_SQL = "json_array_elements_text($1::text::json) AS given (name)"
"""A FROM item that expands the JSON list in ``$1`` into one row per name."""
_RELATIONS_QUERY = """SELECT name, CASE relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view'
    WHEN 'S' THEN 'sequence' WHEN 'f' THEN 'foreign table' ELSE 'table' END, nspname::text, relname::text,
    quote_ident(nspname) || '.' || quote_ident(relname), pg_class.oid::text
    FROM {names} JOIN pg_class ON {condition} JOIN pg_namespace ON pg_namespace.oid = relnamespace"""
_NAME_COLUMN_BY_CATALOG = {
    "pg_class": "relname",
    "pg_type": "typname",
    "pg_trigger": "tgname",
    "pg_rewrite": "rulename",
    "pg_policy": "polname",
    "pg_collation": "collname",
    "pg_statistic_ext": "stxname",
    "pg_publication": "pubname",
    "pg_event_trigger": "evtname",
    "pg_foreign_server": "srvname",
    **dict.fromkeys(("pg_operator", "pg_opclass", "pg_opfamily", "pg_cast", "pg_ts_config", "pg_ts_dict"), "''"),
}
_USER_DEFINED_OBJECTS_SQL = " ".join(
    f"UNION ALL SELECT tableoid, oid, {name}, '' FROM {catalog} WHERE oid >= 16384"
    for catalog, name in _NAME_COLUMN_BY_CATALOG.items()
)
_FIND_OBJECTS_QUERY = f"""\
SELECT it.type, coalesce(it.schema, parent.schema), listed.name, it.identity, listed.oid::text || version,
        parent.name, parent.identity
    FROM (SELECT tableoid, oid, proname::text, '/' || hashtext(prosrc) FROM pg_proc WHERE oid >= 16384
        UNION ALL SELECT tableoid, oid, nspname, '' FROM pg_namespace
        UNION ALL SELECT tableoid, oid, extname, '' FROM pg_extension
        {_USER_DEFINED_OBJECTS_SQL}
    ) AS listed (catalog, oid, name, version)
    CROSS JOIN LATERAL pg_identify_object(catalog, listed.oid, 0) AS it
    LEFT JOIN LATERAL (SELECT deptype, (pg_identify_object(refclassid, refobjid, 0)).* FROM pg_depend
        WHERE classid = catalog AND objid = listed.oid AND objsubid = 0 AND deptype IN ('a', 'i', 'e')
        ORDER BY deptype DESC LIMIT 1) AS parent ON true
    WHERE (listed.name IN (SELECT name FROM {_JSON_TO_ROWS_SQL}) OR '' IN (SELECT name FROM {_JSON_TO_ROWS_SQL}))
        AND it.type IS NOT NULL AND parent.deptype IS DISTINCT FROM 'i'"""
"""The query that finds objects by name. It skips internal objects, such as a table's row type, which cannot be dropped
separately. The condition ``oid >= 16384`` excludes built-in objects."""
_DEPENDENTS_QUERY = f"""WITH RECURSIVE parts (number) AS (SELECT name::oid FROM {_JSON_TO_ROWS_SQL}
        UNION SELECT objid FROM pg_depend JOIN parts ON refobjid = number WHERE deptype <> 'n')
    SELECT DISTINCT regexp_replace(pg_describe_object(classid, objid, objsubid), '^rule _RETURN on ', ''),
        classid = 'pg_constraint'::regclass
    FROM pg_depend WHERE deptype = 'n' AND refobjid IN (SELECT number FROM parts)
        AND objid NOT IN (SELECT number FROM parts)
    UNION SELECT 'partition ' || inhrelid::regclass, true FROM pg_inherits JOIN pg_class ON oid = inhrelid
    WHERE inhparent IN (SELECT number FROM parts) AND relispartition AND relkind IN ('r', 'p') AND inhrelid < inhparent
        AND inhrelid NOT IN (SELECT name::oid FROM {_JSON_TO_ROWS_SQL}) ORDER BY 1"""
"""The query for the objects that depend on the given OIDs, such as views on a table.

A partition normally counts as part of its table, not as a dependent object. The exception is a partition that is older
than its parent: it was created as a separate table and attached later.
"""
_HAS_DEPENDENTS_ERROR = "dependent_objects_still_exist"


class _PostgresSchemaObjects(SchemaObjectManager):
    listable_object_types = frozenset(
        """table index function type schema extension trigger rule policy collation statistics publication event server
        operator cast text""".split()  # noqa: SIM905  shorter
    )

    async def session_state(self) -> SqlSessionSettings:
        [[database, path, conforms]] = await self.fetch_text_rows(
            "SELECT current_database()::text, to_json(current_schemas(false))::text, "
            "current_setting('standard_conforming_strings')"
        )
        return SqlSessionSettings(database, tuple(json.loads(path)), "" if conforms == "on" else "'")

    async def fetch_tables(self, names: Sequence[str]) -> dict[str, DatabaseObject]:
        quoted = {name: self.quoted_name(name) for name in names}
        sql = _RELATIONS_QUERY.format(names=_JSON_TO_ROWS_SQL, condition="pg_class.oid = to_regclass(name)")
        rows = await self.fetch_text_rows(sql, json.dumps(list(quoted.values()))) if names else []
        found = {name: DatabaseObject(*fields) for name, *fields in rows}
        return {name: found[quoted[name]] for name in names if quoted[name] in found}

    async def find(
        self, object_types: Collection[str], names: Collection[str], schemas: Collection[str]
    ) -> list[DatabaseObject]:
        listed = json.dumps(sorted(names))
        rows = await self.try_fetch_text_rows("the objects of the database", _FIND_OBJECTS_QUERY, listed)
        if rows is None:  # the server only speaks PostgreSQL's protocol
            self.listable_object_types = frozenset({"table"})
            sql = _RELATIONS_QUERY.format(names=_JSON_TO_ROWS_SQL, condition="name IN (relname, '') AND relkind <> 'i'")
            rows = [fields for _, *fields in await self.fetch_text_rows(sql, listed)]
        return [DatabaseObject(kind.removesuffix(" object"), *fields) for kind, *fields in rows]

    async def table_ids(self) -> set[str]:
        return {
            oid
            for (oid,) in await self.fetch_text_rows("SELECT oid::text FROM pg_class WHERE relkind NOT IN ('i', 't')")
        }

    def extract_internal_table_id(self, identity: str) -> str:
        return identity.partition("/")[0]

    async def routine_body(self, routine: DatabaseObject) -> str:
        rows = await self.fetch_text_rows(
            "SELECT prosrc FROM pg_proc WHERE oid = $1::text::oid", self.extract_internal_table_id(routine.identity)
        )
        return rows[0][0] if rows else ""

    async def dependents(self, objects: Sequence[DatabaseObject]) -> list[DependentObject]:
        numbers = json.dumps([self.extract_internal_table_id(each.identity) for each in objects])
        rows = await self.try_fetch_text_rows("what depends on the tables", _DEPENDENTS_QUERY, numbers)
        return [DependentObject(f"the {text}", bool(is_constraint)) for text, is_constraint in rows or ()]

    async def drop(self, objects: Sequence[DatabaseObject], *, all_or_nothing: bool, only_if_empty: bool) -> None:
        async def in_one_transaction(connection: SqlConnection) -> str:
            """Drop the objects. Return the error message if a dependency blocks one, otherwise an empty string."""
            reasons: dict[DatabaseObject, str] = {}

            async def try_to_drop(group: Sequence[DatabaseObject]) -> bool:
                try:
                    await connection.execute_unprepared(
                        f"SAVEPOINT attempt; {build_drop_sql(group)}; RELEASE SAVEPOINT attempt"
                    )
                except Exception as error:
                    if (
                        rejection := self.dialect.classify_error(error)
                    ) is None or rejection.error != _HAS_DEPENDENTS_ERROR:
                        connection.abort()  # which ends its transaction
                        raise
                    await connection.execute_unprepared("ROLLBACK TO SAVEPOINT attempt; RELEASE SAVEPOINT attempt")
                    reasons[group[0]] = rejection.detail
                    return False
                return True

            if not connection.is_in_transaction():  # the limit on waits for locks has begun one
                await connection.begin()
            if only_if_empty and (tables := table_references(objects)):
                await self._lock_empty_tables(connection, tables, f"LOCK TABLE {', '.join(tables)}")
            rest = [
                each
                for each in await drop_until_no_progress(objects, try_to_drop)
                if each.kind not in OBJECT_KINDS_KEPT_IF_IN_USE
            ]
            await connection.end_transaction("ROLLBACK" if rest and all_or_nothing else "COMMIT")
            return reasons[rest[0]] if rest else ""

        if reason := await self._catalog.run_ddl(in_one_transaction):
            raise ClusterError(reason)


class PostgresTableManager(SqlScenarioTableManager):
    _schema_objects_class = _PostgresSchemaObjects

    def _names_as_json(self, names: Sequence[str]) -> str:
        """Encode the quoted table names as the JSON list that ``_JSON_TO_ROWS_SQL`` expects."""
        return json.dumps(list(map(self._objects.quoted_name, names)))

    async def why_not_durable(self, names: Sequence[str]) -> str:
        sql = f"""WITH RECURSIVE parts (oid) AS (SELECT to_regclass(name)::oid FROM {_JSON_TO_ROWS_SQL}
            UNION ALL SELECT inhrelid FROM pg_inherits JOIN parts ON inhparent = parts.oid)
            SELECT relname::text FROM pg_class JOIN parts USING (oid) WHERE relpersistence = 'u' OR relkind = 'f'"""
        for (part,) in await self._rows(sql, self._names_as_json(names)):
            return f"the table {printable(part)} is unlogged or foreign"
        return ""

    async def tables_share_storage_engine(self, names: Sequence[str]) -> bool:
        sql = f"SELECT relpersistence::text FROM {_JSON_TO_ROWS_SQL} JOIN pg_class ON oid = to_regclass(name)"
        kinds = [kind for (kind,) in await self._rows(sql, self._names_as_json(names))]
        return len(kinds) == len(names) and len(set(kinds)) == 1

    async def are_empty(self, names: Sequence[str]) -> bool:
        """Return whether all tables are certainly empty.

        The result is false if row-level security may be hiding rows. A materialized view created ``WITH NO DATA``, as
        in a dump, cannot be queried and counts as empty.
        """
        named = f"FROM {_JSON_TO_ROWS_SQL} JOIN pg_class ON oid = to_regclass(name)"
        hiding = f"SELECT 1 {named} WHERE row_security_active(oid) AND (relhassubclass OR pg_relation_size(oid) > 0)"
        if await self._objects.try_fetch_text_rows("row security", hiding, self._names_as_json(names)):
            return False
        readable = await self._rows(f"SELECT name {named} WHERE relispopulated", self._names_as_json(names))
        return await self._have_no_visible_rows([name for (name,) in readable])

    async def tables_shadowed_by_search_path(self, names: Sequence[str], clients: SessionFactory) -> list[str]:
        sql = f"SELECT name, to_regclass(name)::oid::text FROM {_JSON_TO_ROWS_SQL}"
        theirs = {row[0]: row[1] for row in await query_on_client_connection(clients, sql, self._names_as_json(names))}
        ours = await self.fetch_unique_table_ids(names)
        return [name for name in names if theirs[self._objects.quoted_name(name)] not in (None, ours.get(name))]
