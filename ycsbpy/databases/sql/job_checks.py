"""Validates a job against the server's limits, the table's columns and the user's privileges, before anything is
written."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.dialect import NO_PRIVILEGE_ERROR
from ycsbpy.databases.sql.settings import KEY_COLUMN, schema_and_table
from ycsbpy.errors import NotSupportedError, RunError, UsageError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.databases.sql.catalog import SqlTableAdmin
    from ycsbpy.databases.sql.dialect import Dialect
    from ycsbpy.databases.sql.layout import TableLayout
    from ycsbpy.databases.sql.record_statements import YcsbSqlBuilder
    from ycsbpy.drivers.database import JobToValidate

_READ_OPERATIONS = frozenset({"READ", "SCAN", "READ_MODIFY_WRITE"})
_UPDATE_OPERATIONS = frozenset({"UPDATE", "READ_MODIFY_WRITE"})
_ALL_OPERATIONS = _READ_OPERATIONS | _UPDATE_OPERATIONS | {"INSERT", "DELETE"}
_DATABASES_WITHOUT_COLUMN_LIMIT = ("cockroach", "cdb")
"""The databases that use PostgreSQL's protocol, but do not have its table width limits."""
_SERVER_IS_READ_ONLY_ERRORS = ("option_prevents_statement", "mysql_1792", "mysql_1836")


@dataclass(frozen=True, slots=True)
class SqlPreflightChecker:
    """Validates one job before it starts. ``check_record_size_limits`` works offline, and ``check_server_can_run_job``
    queries the server."""

    dialect: Dialect
    table_admin: SqlTableAdmin
    sql_builder: YcsbSqlBuilder
    planned_job: JobToValidate
    is_connected: bool
    """Whether the driver has connected and fetched the server's limits."""

    def check_record_size_limits(self) -> None:
        """Reject the job if its records are too large or its table is too wide.

        This can be called before connecting. The server's settings are then unknown, so the job is rejected only if it
        exceeds a limit that no setting can raise.
        """
        if self.planned_job.is_scenario:
            return
        operations, config = self._planned_operation_types(), self.planned_job.config
        if "INSERT" in operations or (operations & _UPDATE_OPERATIONS and config.boolean("writeallfields")):
            self._check_record_size()
        if (
            self.planned_job.loads_records
            and not self.is_connected
            and self.planned_job.database not in _DATABASES_WITHOUT_COLUMN_LIMIT
        ):
            self._check_table_width()
            if self.planned_job.is_dry_run:
                self._warn_if_table_too_wide()

    def _planned_operation_types(self) -> set[str]:
        """Return the operation types that the job is known to use, such as ``READ``.

        A workload that does not declare its operations lists all types by default, so such a list is ignored.
        """
        operations = set() if self.planned_job.operations >= _ALL_OPERATIONS else set(self.planned_job.operations)
        return operations | {"INSERT"} if self.planned_job.loads_records else operations

    async def check_server_can_run_job(self) -> None:
        if self.planned_job.is_scenario:
            return
        await self._check_table_and_privileges()
        self.warn_of_skipped_checks()

    def warn_of_skipped_checks(self) -> None:
        for topic, reason in self.table_admin.optional_queries.failed_topics.items():
            self.planned_job.warn(f"going on without a check of {topic}: {reason}")

    async def _check_table_and_privileges(self) -> None:
        operations = self._planned_operation_types()
        if self.dialect.server_is_read_only and operations - {"READ", "SCAN"}:
            raise UsageError(
                f"{self.dialect.server_label} is read-only, and this workload writes; connect to the primary"
            )
        layout = await self.table_admin.refresh_table_definition(self.planned_job.table)
        is_replaced = self.planned_job.drops_table and not self.table_admin.decide_whether_to_truncate(
            self.planned_job.table, self.planned_job.max_key_bytes
        )
        is_new = is_replaced or not layout.exists
        if unmet := self.dialect.warning_if_ddl_contradicts_config(None if is_new else layout.ddl_options):
            self.planned_job.warn(unmet)
        if is_new:
            await self._check_new_table(layout, operations)
            return
        if operations or self.planned_job.writes_data:
            self.table_admin.check_columns(self.planned_job.table, writes=self.planned_job.writes_data)
        await self._check_privileges(operations)
        if "INSERT" in operations:
            await self._check_table_accepts_inserts(layout)

    def _check_record_size(self) -> None:
        if reason := self.dialect.why_record_is_too_large(
            self.sql_builder.estimate_insert_bytes(self.planned_job.max_record_bytes)
        ):
            raise NotSupportedError(f"records have up to {self.planned_job.max_record_bytes:,} bytes, and {reason}")

    def _check_table_width(self) -> None:
        count, length = len(self.table_admin.fields_of_new_table), self.table_admin.value_length
        if reason := self.dialect.why_table_is_too_wide(count, length):
            raise NotSupportedError(f"{count:,} fields of {length:,} bytes are too many: {reason}; lower fieldcount")

    def _warn_if_table_too_wide(self) -> None:
        count, length = len(self.table_admin.fields_of_new_table), self.table_admin.value_length
        if reason := self.dialect.why_row_exceeds_default_limits(count, length):
            self.planned_job.warn(
                f"a server with the usual settings rejects {count:,} fields of {length:,} bytes: {reason}; lower "
                "fieldcount"
            )

    async def _check_new_table(self, layout: TableLayout, operations: set[str]) -> None:
        table, parts = printable(self.planned_job.table), schema_and_table(self.planned_job.table)
        no_schema = ""
        if parts and not layout.name.schema and not layout.exists:
            no_schema = f"there is no schema {printable(parts.schema)} that the user can see"
        may_start_empty = self.table_admin.serves_trace or not self.planned_job.config.integer("recordcount")
        inserts_own_records = "INSERT" in operations and may_start_empty
        if operations - {"INSERT"} and not (
            self.planned_job.loads_records or self.planned_job.verifies_data or inserts_own_records
        ):
            advice = no_schema or "load it first, or name another with --table"
            raise RunError(f"no such table: {table}; {advice}")
        if not self.planned_job.writes_data:
            return
        self._check_table_width()
        if self.dialect.syntax.is_mysql:  # it says that it is read-only before it looks for the table
            await self._probe(self.sql_builder.delete(self.planned_job.table, 1), 1)
        if not await self.table_admin.may_create_table(self.planned_job.table):
            user = printable(self.dialect.login.user)
            raise UsageError(
                f"the user {user} may not create the table {table}; grant CREATE, or let another user load it"
            )
        cost = self.dialect.wide_row_warning(len(self.table_admin.fields_of_new_table), self.table_admin.value_length)
        if cost:
            self.planned_job.warn(cost)
        if no_schema:
            self.planned_job.warn(f"{no_schema}, so the new table has the name {table}, with the dot")

    async def _check_privileges(self, operations: set[str]) -> None:
        table, lacking = printable(self.planned_job.table), []
        for right, sql, parameters in self._required_privileges(operations):
            if await self._probe(sql, parameters) == NO_PRIVILEGE_ERROR:
                lacking.append(right)
        if lacking:
            user, rights = printable(self.dialect.login.user), ", ".join(lacking)
            raise UsageError(
                f"this workload needs privileges that the user {user} lacks; grant {rights} on the table {table}"
            )

    async def _probe(self, sql: str, parameters: int) -> str:
        """Return the error with which the server would reject a statement. Raises ``UsageError`` if it is read-only."""
        rejection = await self.table_admin.probe_privileges_via_explain(sql, parameters)
        if rejection is not None and rejection.error in _SERVER_IS_READ_ONLY_ERRORS:
            raise UsageError(
                f"{self.dialect.server_label} is read-only, and this workload writes ({rejection.detail}); "
                "connect to the primary"
            )
        return "" if rejection is None else rejection.error

    def _required_privileges(self, operations: set[str]) -> Iterator[tuple[str, str, int]]:
        """Yield each required privilege, with a statement that tests it and the statement's parameter count."""
        statements, table, field = self.sql_builder, self.planned_job.table, self.sql_builder.fields[:1]
        if operations - {"INSERT"}:
            query, _ = statements.read(table, None)
            yield "SELECT", query, 1
        if "INSERT" in operations:
            yield "INSERT", statements.insert_sql_without_upsert(table, field, 1), 2
        if operations & _UPDATE_OPERATIONS:
            yield "UPDATE", statements.update(table, field), 2
        if "DELETE" in operations:
            yield "DELETE", statements.delete(table, 1), 1

    async def _check_table_accepts_inserts(self, layout: TableLayout) -> None:
        table, catalog = f"the table {printable(self.planned_job.table)}", self.table_admin
        if reason := catalog.why_inserts_would_fail(layout, self.planned_job.max_key_bytes):
            raise UsageError(f"{table} {reason}; change that column, or choose another table with --table")
        if not layout.key_index.is_unique:
            problem = f"{table} has no primary key {KEY_COLUMN}, so a record that is inserted again is there twice"
            if (
                self.planned_job.loads_records
                and not self.planned_job.drops_table
                and not catalog.reloads_users_table
                and not self.planned_job.config.value("shard")
                and not await catalog.is_empty(self.planned_job.table)
            ):
                raise UsageError(f"{problem}; add the key, or empty the table with -p dropdata=true")
            self.planned_job.warn(problem)
            return
        await catalog.choose_insert_or_upsert(self.planned_job.table)
        if not self.sql_builder.layout(self.planned_job.table).can_upsert:
            self.planned_job.warn(f"the user may not update {table}, so an insert fails if its record exists")
