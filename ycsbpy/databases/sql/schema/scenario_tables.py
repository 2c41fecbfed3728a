"""The tables and views that a scenario creates on an SQL server. ``objects.py`` finds and drops them."""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

import re
from abc import abstractmethod
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, cast

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.key_value_table import KeyValueTable
from ycsbpy.databases.sql.schema.actions import SqlEffectKind, SqlEffectOnObject, normalize_object_type
from ycsbpy.databases.sql.schema.batch_log import SqlLoadProgressLog
from ycsbpy.databases.sql.schema.objects import (
    OBJECT_KINDS_KEPT_IF_IN_USE,
    build_drop_sql,
    group_by_drop_statement,
    table_references,
)
from ycsbpy.databases.sql.schema.script_guard import DestructiveSqlGuard
from ycsbpy.databases.sql.schema.source_analysis import find_objects_named_in_ddl
from ycsbpy.drivers.scenario_tables import ScenarioTableManager
from ycsbpy.errors import UsageError
from ycsbpy.measure.statement_progress import run_concurrently

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy._native.channels import Rows
    from ycsbpy.databases.sql.catalog import SqlTableAdmin
    from ycsbpy.databases.sql.dialect import Dialect
    from ycsbpy.databases.sql.schema.objects import SchemaObjectManager
    from ycsbpy.databases.sql.sessions import SqlSession
    from ycsbpy.drivers.database import JobToValidate
    from ycsbpy.drivers.scenario_tables import (
        CommittedBatchLog,
        DatabaseObject,
        DestructiveStatementGuard,
        ObjectsNamedInDdl,
        ScriptDdlPermissions,
    )
    from ycsbpy.drivers.sessions import SessionFactory

_MAX_TABLES_PER_QUERY = 50
_INSERT_IF_ABSENT_PATTERN = re.compile(
    r"\s*insert\b.*\bon\s+conflict\s*\([^;]*\)\s*do\s+nothing[\s;]*", re.IGNORECASE | re.DOTALL
)
"""Matches ``INSERT … ON CONFLICT (…) DO NOTHING``, which a resumed load can safely send twice.

The server accepts this form only if the listed columns have a unique key. ``INSERT IGNORE`` is not matched, because it
also runs on a table without a unique key, and would insert duplicates there.
"""


class SqlScenarioTableManager(ScenarioTableManager):
    supports_non_table_objects = True
    _schema_objects_class: ClassVar[type[SchemaObjectManager]]

    def __init__(self, dialect: Dialect, catalog: SqlTableAdmin) -> None:
        self._dialect, self._catalog = dialect, catalog
        self._objects = self._schema_objects_class(dialect, catalog)
        self._rows = self._objects.fetch_text_rows

    async def fetch_unique_table_ids(self, names: Sequence[str]) -> dict[str, str]:
        return {name: table.identity for name, table in (await self._objects.fetch_tables(names)).items()}

    async def tables_with_unchanged_id(self, recorded: Mapping[str, str], present: Mapping[str, str]) -> list[str]:
        return await self._objects.objects_with_unchanged_id(recorded, present)

    def table_id_that_survives_alter(self, identity: str) -> str:
        return self._objects.table_id_that_survives_alter(identity)

    async def table_ids(self) -> set[str]:
        return await self._objects.table_ids()

    def extract_internal_table_id(self, identity: str) -> str:
        return self._objects.extract_internal_table_id(identity)

    async def database_name(self) -> str:
        return (await self._objects.session_state()).database

    async def mark_tables_as_created_by_ycsbpy(self, names: Sequence[str]) -> dict[str, str]:
        await self._objects.add_ownership_markers((await self._objects.fetch_tables(names)).values())
        return await self.fetch_unique_table_ids(names)

    def create_destructive_sql_guard(self, permissions: ScriptDdlPermissions) -> DestructiveStatementGuard:
        return DestructiveSqlGuard(permissions, self._objects)

    async def objects_that_still_exist(self, recorded: Sequence[DatabaseObject]) -> list[DatabaseObject]:
        return await self._objects.objects_that_still_exist(recorded)

    async def find_objects_with_same_names(self, objects: Sequence[DatabaseObject]) -> list[DatabaseObject]:
        if not objects:
            return []
        names = [
            SqlEffectOnObject(
                SqlEffectKind.CREATES, normalize_object_type(each.kind), each.name, each.schema, each.table
            )
            for each in objects
        ]
        found = await self._objects.find_by_names(objects, await self.database_name())
        return [each for each in found if any(self._objects.statement_may_target_object(name, each) for name in names)]

    async def dependent_views(
        self, candidates: Sequence[DatabaseObject], names: Sequence[str], objects: Sequence[DatabaseObject]
    ) -> list[DatabaseObject]:
        views = [each for each in candidates if each.kind == "view"]
        if not views:
            return []
        to_drop = [each for each in objects if each.kind not in OBJECT_KINDS_KEPT_IF_IN_USE]
        to_drop += (await self._objects.fetch_tables(names)).values()
        blockers = set(await self._objects.dependents(to_drop))
        for view in views:
            if blockers.difference(await self._objects.dependents([*to_drop, view])):  # the view was a blocker
                others = [each for each in views if each != view]
                return [view, *await self.dependent_views(others, (), [*to_drop, view])]
        return []

    async def find_objects_named_in_ddl(self, texts: Sequence[str]) -> ObjectsNamedInDdl:
        return await find_objects_named_in_ddl(texts, self._objects)

    async def metadata_of_all_tables_except(self, table: str, metadata_key: str) -> dict[str, str]:
        metadata_table, about = await self._catalog.metadata_location(table)
        rows = await self._rows(
            f"SELECT about, note FROM {metadata_table} WHERE name = {self._dialect.placeholder(1)}", metadata_key
        )
        return {row[0]: row[1] for row in rows if row[0] != about}

    @abstractmethod
    async def tables_share_storage_engine(self, names: Sequence[str]) -> bool:
        """Return whether all these tables exist and are stored alike: with the same engine (MySQL), or all logged or
        all unlogged (PostgreSQL)."""

    async def are_empty(self, names: Sequence[str]) -> bool:
        return await self._have_no_visible_rows(
            [table.reference for table in (await self._objects.fetch_tables(names)).values()]
        )

    async def _have_no_visible_rows(self, tables: Sequence[str]) -> bool:
        for first in range(0, len(tables), _MAX_TABLES_PER_QUERY):
            tests = (f"EXISTS (SELECT 1 FROM {table})" for table in tables[first : first + _MAX_TABLES_PER_QUERY])
            if await self._rows(f"SELECT 1 FROM (SELECT 1 AS one) AS once WHERE {' OR '.join(tests)}"):
                return False
        return True

    async def drop(
        self,
        names: Sequence[str],
        objects: Sequence[DatabaseObject],
        notify: Callable[[str], None],
        *,
        all_or_nothing: bool,
        only_if_empty: bool = False,
    ) -> None:
        if not (to_drop := [*objects, *(await self._objects.fetch_tables(names)).values()]):
            return
        unshared = [each for each in to_drop if each.kind not in OBJECT_KINDS_KEPT_IF_IN_USE]
        if all_or_nothing and (dependents := await self._objects.dependents(unshared)):
            texts = printable(", ".join(each.description for each in dependents), 400)
            raise UsageError(
                f"nothing is dropped, because others need what this scenario has created: {texts}; drop or detach "
                "that first, by hand or in a function with before_drop"
            )
        await self._objects.drop(to_drop, all_or_nothing=all_or_nothing, only_if_empty=only_if_empty)

    async def drop_if_empty(
        self, names: Sequence[str], objects: Sequence[DatabaseObject], notify: Callable[[str], None]
    ) -> None:
        await self.drop(names, objects, notify, all_or_nothing=True, only_if_empty=True)

    async def unlisted_partitions(self, names: Sequence[str], objects: Sequence[DatabaseObject]) -> list[str]:
        tables = table_references([*objects, *(await self._objects.fetch_tables(names)).values()])
        return sorted(set(await self._catalog.child_tables(tables)).difference(tables))

    async def manual_drop_statement(self, names: Sequence[str]) -> str:
        return "; ".join(
            map(build_drop_sql, group_by_drop_statement((await self._objects.fetch_tables(names)).values()))
        )

    async def analyze(self, names: Sequence[str], clients: int, notify: Callable[[str], None]) -> None:
        tables = [table for table in (await self._objects.fetch_tables(names)).values() if table.kind == "table"]
        calls = [partial(self._catalog.analyze_reference, table.reference) for table in tables]
        await run_concurrently(calls, clients, notify, "updating the statistics")

    async def create_key_value_table(self, table: str) -> None:
        await KeyValueTable(self._dialect, self._catalog, table).create()

    async def tables_of_job(self, intent: JobToValidate) -> Sequence[str]:
        """Return the tables that a job may write. A scenario that lists none may write any in its schema."""
        dialect = self._dialect
        if intent.scenario_tables:
            return intent.scenario_tables
        if not intent.is_scenario or await self.has_key_value_table(intent.table):
            return [dialect.qualified_name(self._catalog.cached_table_definition(intent.table).name)]
        sql = f"SELECT table_name FROM information_schema.tables WHERE table_schema = {dialect.current_schema_sql}"
        return [dialect.quoted(name) for (name,) in await self._rows(sql)]

    async def why_less_durable_than_new_table(self, names: Sequence[str]) -> str:
        """Describe a table that may lose writes which a new table would keep; empty if there is none."""
        return await self.why_not_durable(names)

    async def has_key_value_table(self, table: str) -> bool:
        return (await self._catalog.refresh_table_definition(table)).is_key_value_table

    async def drop_key_value_table(self, table: str) -> None:
        name = self._dialect.qualified_name(self._catalog.cached_table_definition(table).name)
        await self._catalog.execute_ddl(f"DROP TABLE IF EXISTS {name}")
        await self._catalog.refresh_table_definition(table)

    async def read_committed_batch_log(self, table: str) -> CommittedBatchLog:
        return await (await SqlLoadProgressLog.open_for_table(self._dialect, self._catalog, table)).read()

    async def make_is_idempotent_predicate(self) -> Callable[[Any], bool]:
        return lambda text: isinstance(text, str) and _INSERT_IF_ABSENT_PATTERN.fullmatch(text) is not None

    async def clear_committed_batch_log(self, table: str) -> None:
        await (await SqlLoadProgressLog.open_for_table(self._dialect, self._catalog, table)).clear()


async def query_on_client_connection(clients: SessionFactory, sql: str, *values: object) -> Rows:
    """Run a query on one of the connections that carry the benchmark's traffic, rather than on the admin connection.
    The query is not measured."""
    session = cast("SqlSession", clients.counted_as(0).session())
    try:
        return await session.sql(sql, values)
    finally:
        session.release()
