"""Keeps the tables that ycsbpy creates from stopping a logical replication.

PostgreSQL does not replicate ``CREATE TABLE``. Yet a publication of all tables, or of a schema, sends the rows of a new
table, and a subscriber that lacks the table applies nothing from then on.
"""

import re
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.layout import TableName
from ycsbpy.databases.sql.settings import schema_and_table
from ycsbpy.drivers.catalog import NOTES
from ycsbpy.drivers.force import is_forced, refuse_unless_forced
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.databases.sql.catalog import SqlTableAdmin
    from ycsbpy.databases.sql.dialect import Dialect
    from ycsbpy.drivers.database import JobToValidate

_CONSUMERS_QUERY = """SELECT slot_name::text, plugin::text, coalesce(application_name, ''), coalesce(query, '')
    FROM pg_catalog.pg_replication_slots LEFT JOIN pg_catalog.pg_stat_activity ON pid = active_pid
    WHERE slot_type = 'logical' AND database = current_database() ORDER BY 1"""
_IS_MISSING_QUERY = "SELECT 1 WHERE to_regclass($1::text) IS NULL"
_ALL_TABLES_QUERY = "SELECT pubname::text FROM pg_catalog.pg_publication WHERE puballtables"
_SCHEMA_QUERY = """SELECT pubname::text FROM pg_catalog.pg_publication_namespace
    JOIN pg_catalog.pg_publication p ON p.oid = pnpubid JOIN pg_catalog.pg_namespace n ON n.oid = pnnspid
    WHERE nspname::text = coalesce(nullif($1::text, ''), current_schema()::text)"""
"""It fails before PostgreSQL 15, which has no publications of schemas."""
_TABLE_QUERY = """SELECT pubname::text FROM pg_catalog.pg_publication_tables
    JOIN pg_catalog.pg_namespace n ON nspname = schemaname
    JOIN pg_catalog.pg_class c ON relnamespace = n.oid AND relname = tablename WHERE c.oid = to_regclass($1::text)"""
_CREATE_ON_BOTH_SERVERS = (
    "first create the table on both servers, and then send the subscriber: ALTER SUBSCRIPTION {} REFRESH PUBLICATION"
)
"""Without the refresh, the subscriber silently ignores the table's rows."""
_SUBSCRIPTION_COMMAND = re.compile(r"""START_REPLICATION SLOT ".*\(proto_version .* publication_names '(".*")'""")


class Consumer(NamedTuple):
    """The reader of a logical slot. Its name and command are empty while it is away, and few users see the command."""

    slot: str
    plugin: str
    application_name: str
    command: str

    @property
    def is_subscription(self) -> bool:
        """Whether it looks like another PostgreSQL, which by default gives its slot and its connection one name."""
        has_signs = self.application_name == self.slot or _SUBSCRIPTION_COMMAND.match(self.command)
        return self.plugin == "pgoutput" and bool(has_signs)

    def may_read(self, publications: Sequence[str]) -> bool:
        """Return whether it may read one of these publications."""
        if (command := _SUBSCRIPTION_COMMAND.match(self.command)) is None:
            return bool(publications)
        quoted = (name.replace('"', '""').replace("'", "''") for name in publications)
        return any(f'"{name}"' in command[1] for name in quoted)


class ReplicationGuard:
    """Finds out what logical replication does with a table, and keeps a job from creating one that would stop it."""

    def __init__(self, dialect: Dialect, catalog: SqlTableAdmin) -> None:
        self._dialect, self._catalog = dialect, catalog

    async def check_job(self, job: JobToValidate) -> None:
        """Refuse a job whose new tables would stop a subscription. Other consumers need no such table, so only warn."""
        self._catalog.check_new_table = None if is_forced(job.config) else self._refuse_creation
        self._catalog.check_alteration = partial(self._check_alteration, job)
        tables = dict(self._tables_to_create(job))
        if not tables or self._dialect.server_is_read_only or not await self._fetch_consumers():
            return
        for table, advice in tables.items():
            for consumer in await self._receivers_of_new_table(table):
                subscription = self._dialect.quoted(consumer.slot)
                _refuse_or_warn(job, consumer, _describe_harm(table, consumer), advice.format(subscription))

    async def protect(self, table: str) -> None:
        """Raise ``UsageError`` if creating this table would stop a subscription, and check all later tables too."""
        self._catalog.check_new_table = self._refuse_creation
        await self._refuse_creation(self._catalog.cached_table_definition(table).name, UsageError)

    async def why_not_replicated(self, table: str) -> str:
        """Return why a logical replica may lack a table's rows; empty if none does."""
        if consumers := await self._fetch_consumers():
            publications = await self._fetch_names(_TABLE_QUERY, self._dialect.qualified_name(_parse_name(table)))
            for consumer in consumers:
                if not consumer.may_read(publications):
                    return f"logical replication (slot {printable(consumer.slot)}) may leave out {printable(table)}"
        return ""

    def _tables_to_create(self, job: JobToValidate) -> Iterator[tuple[TableName, str]]:
        """Yield the tables that a job creates if they are missing, each with a way to avoid the harm. ``{}`` in
        that stands for the subscription."""
        table = self._catalog.cached_table_definition(job.table).name
        if job.command == "run" and job.config.boolean("check.writes"):
            yield TableName("ycsbpy_probes_…", table.schema), "run without --check-writes"
        if job.writes_data and not job.config.boolean("ignoremanifest"):
            yield TableName(NOTES, table.schema), "add --ignore-manifest, which needs no such table"
        if job.loads_records or (job.writes_data and not job.is_scenario):
            for name in list(map(_parse_name, job.scenario_tables)) or [table]:
                yield name, _CREATE_ON_BOTH_SERVERS

    async def _check_alteration(self, job: JobToValidate, table: TableName) -> None:
        """Refuse a job that would change the columns of a subscribed table."""
        publications = await self._fetch_names(_TABLE_QUERY, self._dialect.qualified_name(table))
        for consumer in await self._fetch_consumers():
            if consumer.may_read(publications):
                harm = (
                    f"a new or longer column in {printable(table.name)} may stop the consumer of the replication slot "
                    f"{printable(consumer.slot)}"
                )
                _refuse_or_warn(job, consumer, harm, "alter the table on both servers first")

    async def _refuse_creation(self, table: TableName, error: type[Exception] = ClusterError) -> None:
        for consumer in await self._receivers_of_new_table(table):
            if consumer.is_subscription:
                raise error(_describe_harm(table, consumer))

    async def _receivers_of_new_table(self, table: TableName) -> list[Consumer]:
        """Return who may get the rows of a table, if it is missing and the user can create it."""
        consumers = await self._fetch_consumers()
        if not consumers or not await self._fetch(_IS_MISSING_QUERY, self._dialect.qualified_name(table)):
            return []
        may_create = await self._catalog.optional_queries.try_query(
            "the privilege to create a table", lambda connection: self._dialect.may_create_table(connection, table)
        )
        if may_create is False:
            return []
        publications = await self._fetch_names(_ALL_TABLES_QUERY)
        publications += await self._fetch_names(_SCHEMA_QUERY, self._dialect.fold_case(table.schema))
        return [one for one in consumers if one.plugin != "pgoutput" or one.may_read(publications)]

    async def _fetch_consumers(self) -> list[Consumer]:
        rows = await self._fetch(_CONSUMERS_QUERY)
        return [Consumer(*(text.decode(errors="replace") for text in row)) for row in rows]

    async def _fetch_names(self, sql: str, *parameters: str) -> list[str]:
        return [name.decode(errors="replace") for (name,) in await self._fetch(sql, *parameters)]

    async def _fetch(self, sql: str, *parameters: str) -> Sequence[Sequence[Any]]:
        rows = await self._catalog.optional_queries.try_query(
            "logical replication", lambda connection: connection.fetch_rows(sql, parameters)
        )
        return () if isinstance(rows, Result) else rows


def _refuse_or_warn(job: JobToValidate, consumer: Consumer, harm: str, advice: str) -> None:
    job.warn(refuse_unless_forced(job.config, harm, advice).text if consumer.is_subscription else harm)


def _parse_name(table: str) -> TableName:
    parts = schema_and_table(table)
    return TableName(table) if parts is None else TableName(parts.table, parts.schema)


def _describe_harm(table: TableName, consumer: Consumer) -> str:
    name, slot = printable(table.name), printable(consumer.slot)
    if consumer.is_subscription:
        return f"a new table {name} is published, and stops the subscription {slot} if the subscriber lacks it"
    return f"a new table {name} may reach the consumer of the replication slot {slot}, which may stop at it"
