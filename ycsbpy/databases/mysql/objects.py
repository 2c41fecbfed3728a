"""Lists and drops MySQL schema objects, and detects whether an object was replaced by another with the same name.

MySQL has no table id that is both permanent and unique. So ycsbpy records three values for each table:

- A random marker in the table's comment. It never changes, but ``CREATE TABLE … LIKE`` copies it.
- The storage engine's table id. ``TRUNCATE`` and a rebuilding ``ALTER`` change it, and reading it requires the
  ``PROCESS`` privilege.
- The creation time in seconds. Each ``ALTER`` or new index changes it, and a copy made in the same second shares it.

An object is still the recorded one if these values match:

- for a table: the marker, and either the id or the creation time;
- for a view: its query;
- for a routine, trigger or event: its definition and its creation time.
"""

from __future__ import annotations

# ruff: noqa: S608  the dialect quotes all names, and data are parameters
import hashlib
import re
import secrets
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.databases.sql.dialect import NO_PRIVILEGE_ERROR
from ycsbpy.databases.sql.schema.objects import (
    OBJECT_KINDS_KEPT_IF_IN_USE,
    DependentObject,
    SchemaObjectManager,
    SqlSessionSettings,
    build_drop_sql,
    drop_until_no_progress,
    object_key,
    split_table_name,
    table_references,
)
from ycsbpy.drivers.columns import LockWaitError
from ycsbpy.drivers.scenario_tables import DatabaseObject
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from ycsbpy.databases.sql.dialect import SqlConnection

_OWNERSHIP_MARKER_PATTERN = re.compile(r"\(ycsbpy [0-9a-f]{12}\)$")
_FINGERPRINT_TAG_FOR_VIEWS = "a view"
_INFORMATION_SCHEMA_FROM_CLAUSE = "FROM information_schema.tables"
_TABLE_ID_QUERIES = (
    "SELECT name, table_id FROM information_schema.innodb_tables WHERE name LIKE CONCAT(?, '/%')",  # MySQL 8
    "SELECT name, table_id FROM information_schema.innodb_sys_tables WHERE name LIKE CONCAT(?, '/%')",  # MariaDB, 5.7
    "SELECT CONCAT(table_schema, '/', table_name), tidb_table_id FROM information_schema.tables WHERE table_schema = ?",
)
_CREATION_TIME_SQL = "CAST(UNIX_TIMESTAMP(created) AS CHAR)"
"""The SQL expression for an object's creation time. It is cast to text, because asyncmy cannot read fractional
numbers."""
_OBJECT_LIST_QUERIES = {
    "function": f"""SELECT routine_type, routine_name, '', {_CREATION_TIME_SQL}, routine_definition
        FROM information_schema.routines WHERE routine_schema = ?""",
    "trigger": f"""SELECT 'trigger', trigger_name, event_object_table, {_CREATION_TIME_SQL}, action_statement
        FROM information_schema.triggers WHERE trigger_schema = ?""",
    "event": """SELECT 'event', event_name, '', '', event_definition
        FROM information_schema.events WHERE event_schema = ?""",
    "index": """SELECT 'index', index_name, table_name, '', GROUP_CONCAT(column_name ORDER BY seq_in_index)
        FROM information_schema.statistics WHERE table_schema = ? GROUP BY index_name, table_name""",
    "schema": "SELECT 'schema', schema_name, '', '', '' FROM information_schema.schemata WHERE schema_name = ?",
    "placement": """SELECT 'placement policy', policy_name, '', policy_id, ''
        FROM information_schema.placement_policies WHERE ? <> ''""",  # TiDB only; policies belong to no database
}
"""The catalog queries that list schema objects other than tables, by object type.

The result columns are: type, name, parent table, creation time or id, and definition. A changed time, id or definition
shows that the object was recreated.
"""
_FOREIGN_KEYS_QUERY = """SELECT DISTINCT table_schema, table_name, constraint_name, referenced_table_schema,
    referenced_table_name FROM information_schema.key_column_usage WHERE referenced_table_name IS NOT NULL"""


class _TableFingerprint(NamedTuple):
    """A table's comment tag, internal id and creation time. Together they distinguish it from a later table of the same
    name.

    Unknown values are empty. For a view, a hash of its query serves as the id.
    """

    tag_in_table_comment: str
    table_id: str = ""
    creation_time: str = ""

    @classmethod
    def parse(cls, identity: str) -> _TableFingerprint:
        return cls(*identity.split("/", 2))


class _ForeignKey(NamedTuple):
    name: str
    table: str
    referenced_table: str
    """The referenced table. Like ``table``, it is quoted and schema-qualified."""


class MysqlSchemaObjects(SchemaObjectManager):
    listable_object_types = frozenset({"table", *_OBJECT_LIST_QUERIES})
    _table_id_queries: Sequence[str] = _TABLE_ID_QUERIES
    """The candidate queries for reading the storage engine's table ids, one per server type. A query is removed once
    the server rejects it."""
    _cached_session_state: SqlSessionSettings | None = None

    async def session_state(self) -> SqlSessionSettings:
        if self._cached_session_state is None:
            [[database, mode]] = await self.fetch_text_rows("SELECT DATABASE(), @@sql_mode")
            quotes = "'\"" if "NO_BACKSLASH_ESCAPES" in mode else '"' if "ANSI_QUOTES" in mode else ""
            self._cached_session_state = SqlSessionSettings(database, (database,), quotes)
        return self._cached_session_state

    async def to_schema_and_table_names(self, names: Sequence[str]) -> dict[str, tuple[str, str]]:
        """Resolve each table name to its database and unquoted name."""
        database = (await self.session_state()).database if names else ""
        parts = {name: [part.strip('"`') for part in split_table_name(name)] for name in names}
        return {name: ([database, *each][-2], each[-1]) for name, each in parts.items()}

    async def fetch_tables(self, names: Sequence[str]) -> dict[str, DatabaseObject]:
        resolved, folded = await self.to_schema_and_table_names(names), self.dialect.fold_case
        found: dict[tuple[str, str], DatabaseObject] = {}
        for schema in {schema for schema, _ in resolved.values()}:
            listed = await self._fetch_tables_in_schema(
                schema, {table for there, table in resolved.values() if there == schema}
            )
            found |= {(schema, folded(each.name)): each for each in listed}
        keys = {name: (schema, folded(table)) for name, (schema, table) in resolved.items()}
        return {name: found[key] for name, key in keys.items() if key in found}

    async def find(
        self, object_types: Collection[str], names: Collection[str], schemas: Collection[str]
    ) -> list[DatabaseObject]:
        found, wanted = [], {name.lower() for name in names}
        for schema in schemas:
            found += await self._fetch_tables_in_schema(schema, names) if "table" in object_types else []
            for family in sorted(_OBJECT_LIST_QUERIES.keys() & object_types & self.listable_object_types):
                rows = await self.try_fetch_text_rows(f"each {family}", _OBJECT_LIST_QUERIES[family], schema)
                self.listable_object_types -= {family} if rows is None else set()
                found += [self._build_non_table_object(schema, *row) for row in rows or ()]
        return [each for each in found if "" in wanted or each.name.lower() in wanted]

    def _build_non_table_object(
        self, schema: str, kind: str, name: str, table: str, *identity_parts: str
    ) -> DatabaseObject:
        parent = self._qualified_name(schema, table) if table else ""
        if kind in OBJECT_KINDS_KEPT_IF_IN_USE:
            schema, reference = "", self.dialect.quoted(name)
        else:
            reference = (
                f"{self.dialect.quoted(name)} ON {parent}" if kind == "index" else self._qualified_name(schema, name)
            )
        return DatabaseObject(kind.lower(), schema, name, reference, _checksum("/".join(identity_parts)), table, parent)

    async def _fetch_tables_in_schema(self, schema: str, names: Collection[str]) -> list[DatabaseObject]:
        """Return the schema's tables, views and sequences with these names, ignoring case."""
        names = [] if "" in names else sorted(name.lower() for name in names)
        chosen = "table_schema = ?" + (
            f" AND LOWER(table_name) IN ({self.dialect.placeholders(len(names))})" if names else ""
        )
        columns = "table_schema, table_name, table_type, table_comment, UNIX_TIMESTAMP(create_time)"
        listed = await self.fetch_text_rows(
            f"SELECT {columns} {_INFORMATION_SCHEMA_FROM_CLAUSE} WHERE {chosen}", schema, *names
        )
        kinds, queries = {row[2] for row in listed}, {}
        if "VIEW" in kinds:
            sql = f"SELECT table_name, view_definition FROM information_schema.views WHERE {chosen}"
            queries = {row[0]: row[1] for row in await self.fetch_text_rows(sql, schema, *names)}
        numbers = await self._fetch_table_ids(schema) if kinds - {"VIEW"} else {}
        found = []
        for found_in, name, table_type, comment, created_s in listed:
            kind = table_type.lower() if table_type in ("VIEW", "SEQUENCE") else "table"
            marker = _OWNERSHIP_MARKER_PATTERN.search(comment)
            identity_parts = _TableFingerprint(
                marker[0] if marker else "", numbers.get(f"{found_in}/{name}", ""), _strip_fractional_seconds(created_s)
            )
            if kind == "view":
                identity_parts = _TableFingerprint(_FINGERPRINT_TAG_FOR_VIEWS, _checksum(queries.get(name, "")))
            found.append(
                DatabaseObject(kind, found_in, name, self._qualified_name(found_in, name), "/".join(identity_parts))
            )
        return found

    async def _fetch_table_ids(self, schema: str) -> dict[str, str]:
        while self._table_id_queries:
            if (
                rows := await self.try_fetch_text_rows(self._table_id_queries[0], self._table_id_queries[0], schema)
            ) is not None:
                return {row[0]: row[1] for row in rows}
            self._table_id_queries = self._table_id_queries[1:]
        return {}

    def _qualified_name(self, schema: str, name: str) -> str:
        return f"{self.dialect.quoted(schema)}.{self.dialect.quoted(name)}"

    def is_same_name(self, object_type: str, first: str, second: str) -> bool:
        if object_type in ("table", "schema"):
            return self.dialect.fold_case(first) == self.dialect.fold_case(second)
        return first.lower() == second.lower()

    async def table_ids(self) -> set[str]:
        """Return the storage engine's ids of all tables, for detecting renames: a table with a new name but a known id
        was renamed, not created.

        On TiDB, the result is empty. The ids are needed only to detect renames made by stored routines, which TiDB does
        not have.
        """
        return set((await self._fetch_table_ids("%")).values())

    def extract_internal_table_id(self, identity: str) -> str:
        identity_parts = _TableFingerprint.parse(identity)
        return "" if identity_parts.tag_in_table_comment == _FINGERPRINT_TAG_FOR_VIEWS else identity_parts.table_id

    def table_id_that_survives_alter(self, identity: str) -> str:
        """Return an identifier for a table that does not change with ``ALTER TABLE``.

        ``identity`` combines the table's id, its creation time, and a random tag that ycsbpy put into its comment.
        Return the tag, or all of ``identity`` if there is no tag.
        """
        marker = _TableFingerprint.parse(identity).tag_in_table_comment
        return marker if _OWNERSHIP_MARKER_PATTERN.fullmatch(marker) else identity

    async def routine_body(self, routine: DatabaseObject) -> str:
        rows = await self.fetch_text_rows(_OBJECT_LIST_QUERIES["function"], routine.schema)
        return next((body for kind, name, *_, body in rows if (kind.lower(), name) == (routine.kind, routine.name)), "")

    async def objects_with_unchanged_id(self, recorded: Mapping[Any, str], present: Mapping[Any, str]) -> list[Any]:
        same, doubtful = set(), {}
        for key in present.keys() & recorded.keys():
            then, now = _TableFingerprint.parse(recorded[key]), _TableFingerprint.parse(present[key])
            has_only_mark = then == _TableFingerprint(then.tag_in_table_comment)  # as recorded by version 0.4.0
            if then.tag_in_table_comment != now.tag_in_table_comment:
                continue
            if (then.table_id and then.table_id == now.table_id) or (
                now.tag_in_table_comment == _FINGERPRINT_TAG_FOR_VIEWS and has_only_mark
            ):
                same.add(key)
            elif now.tag_in_table_comment != _FINGERPRINT_TAG_FOR_VIEWS and (
                has_only_mark or then.creation_time == now.creation_time
            ):
                doubtful[key] = now
        copies = await self._find_possibly_cloned_tables(doubtful.values())
        return [key for key in present if key in same or (key in doubtful and doubtful[key] not in copies)]

    async def _find_possibly_cloned_tables(self, tables: Iterable[_TableFingerprint]) -> set[_TableFingerprint]:
        """Return those of ``tables`` that may be clones made with ``CREATE TABLE … LIKE``.

        ycsbpy puts a unique tag into the comment of each table that it creates, and a clone inherits that tag. If
        several tables share a tag, all but the oldest are suspected clones. If they are equally old, all are.
        """
        if not (
            marked := [
                identity_parts
                for identity_parts in tables
                if _OWNERSHIP_MARKER_PATTERN.fullmatch(identity_parts.tag_in_table_comment)
            ]
        ):
            return set()
        times: dict[str, list[int]] = {}
        sql = (
            "SELECT table_comment, UNIX_TIMESTAMP(create_time) "
            f"{_INFORMATION_SCHEMA_FROM_CLAUSE} WHERE table_comment LIKE ?"
        )
        for comment, created_s in await self.fetch_text_rows(sql, "%(ycsbpy %)"):
            if marker := _OWNERSHIP_MARKER_PATTERN.search(comment):
                times.setdefault(marker[0], []).append(int(_strip_fractional_seconds(created_s)))
        return {
            each
            for each in marked
            if sum(time <= int(each.creation_time) for time in times.get(each.tag_in_table_comment, ())) > 1
        }

    async def add_ownership_markers(self, objects: Iterable[DatabaseObject]) -> bool:
        """Append a random tag to each table's comment, so that later commands can recognise the tables that ycsbpy
        created.

        Views, and tables that the user may not alter, are skipped. Return whether any comment may have changed.
        """
        tables = {each.reference: each for each in objects if each.kind == "table"}
        for schema in {each.schema for each in tables.values()}:
            names = [each.name for each in tables.values() if each.schema == schema]
            chosen = f"table_schema = ? AND table_name IN ({self.dialect.placeholders(len(names))})"
            for name, comment in await self.fetch_text_rows(
                f"SELECT table_name, table_comment {_INFORMATION_SCHEMA_FROM_CLAUSE} WHERE {chosen}", schema, *names
            ):
                if self._qualified_name(schema, name) in tables:
                    await self._add_ownership_marker(self._qualified_name(schema, name), comment)
        return bool(tables)

    async def _add_ownership_marker(self, table: str, comment: str) -> None:
        plain = re.sub(r"['\\\0]", " ", comment)[:1000]  # so that sql_mode cannot change its meaning
        marked = f"{plain} (ycsbpy {secrets.token_hex(6)})".strip()
        sql = f"ALTER TABLE {table} COMMENT = '{marked}'"
        await self._catalog.run_admin_call(lambda connection: connection.execute_unprepared(sql), NO_PRIVILEGE_ERROR)

    async def dependents(self, objects: Sequence[DatabaseObject]) -> list[DependentObject]:
        """Return the other objects that depend on ``objects``.

        Views are not included: on MySQL, a view does not block a drop, and works again once its table is recreated.
        """
        tables = {each.reference for each in objects if each.kind == "table"}
        keys = [key for key in await self._foreign_keys_to(tables) if key.table not in tables]
        found = [DependentObject(f"the foreign key {key.name} of the table {key.table}", True) for key in keys]
        schemas, ours = [each.name for each in objects if each.kind == "schema"], set(map(object_key, objects))
        inside = await self.find({"table", "function", "event"}, [""], schemas)
        return found + [DependentObject(str(each), False) for each in inside if object_key(each) not in ours]

    async def _foreign_keys_to(self, tables: Collection[str]) -> list[_ForeignKey]:
        rows = await self.try_fetch_text_rows("the foreign keys", _FOREIGN_KEYS_QUERY) if tables else None
        keys = (
            _ForeignKey(name, self._qualified_name(schema, table), self._qualified_name(*target))
            for schema, table, name, *target in rows or ()
        )
        return [key for key in keys if key.referenced_table in tables]

    async def drop(self, objects: Sequence[DatabaseObject], *, all_or_nothing: bool, only_if_empty: bool) -> None:
        """Drop the objects. If necessary, first drop the foreign keys between them, because MariaDB cannot drop tables
        that reference each other.

        Foreign key checks stay enabled, to protect referencing tables that the user has no privilege to see.
        """
        errors: list[ClusterError] = []

        async def try_to_drop(group: Sequence[DatabaseObject]) -> bool:
            try:
                await self._catalog.run_ddl(partial(self._drop_group, group, only_if_empty))
            except LockWaitError:  # another order would not help
                raise
            except ClusterError as error:
                if not isinstance(error.__cause__, Exception) or self.dialect.classify_error(error.__cause__) is None:
                    raise
                errors.append(error)
                return False
            return True

        rest = await drop_until_no_progress(
            [each for each in objects if each.kind not in OBJECT_KINDS_KEPT_IF_IN_USE], try_to_drop
        )
        tables = {each.reference for each in rest}
        keys = await self._foreign_keys_to(tables)
        if keys and all(key.table in tables for key in keys):
            for key in keys:
                sql = f"ALTER TABLE {key.table} DROP FOREIGN KEY {self.dialect.quoted(key.name)}"
                await self._catalog.execute_ddl(sql)
            rest = await drop_until_no_progress(rest, try_to_drop)
        if rest:
            raise errors[-1]
        for each in sorted(objects, key=lambda each: each.kind != "schema"):  # a database can have a policy
            if each.kind in OBJECT_KINDS_KEPT_IF_IN_USE and not await self.dependents([each]):
                # They would be dropped too.
                await try_to_drop([each])

    async def _drop_group(
        self, group: Sequence[DatabaseObject], only_if_empty: bool, connection: SqlConnection
    ) -> None:
        locked = table_references((await self.refetch(group)).values()) if only_if_empty else []
        try:
            if locked:
                await self._lock_empty_tables(connection, locked, f"LOCK TABLES {' WRITE, '.join(locked)} WRITE")
            await connection.execute_unprepared(build_drop_sql(group, if_exists=group[0].kind != "index"))
        except Exception:
            if locked:  # a successful drop releases the locks itself
                await connection.execute_unprepared("UNLOCK TABLES")
            raise


def _checksum(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def _strip_fractional_seconds(seconds: str) -> str:
    return seconds.partition(".")[0] or "0"
