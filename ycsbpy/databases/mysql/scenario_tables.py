"""The tables and views that a scenario creates on MySQL, MariaDB and TiDB."""

from typing import TYPE_CHECKING, cast

from ycsbpy.config.values import printable
from ycsbpy.databases.mysql.objects import MysqlSchemaObjects
from ycsbpy.databases.sql.schema.objects import split_table_name
from ycsbpy.databases.sql.schema.scenario_tables import SqlScenarioTableManager, query_on_client_connection

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.drivers.sessions import SessionFactory


class MysqlTableManager(SqlScenarioTableManager):
    keeps_rows_in_key_order = True
    _schema_objects_class = MysqlSchemaObjects

    async def manual_drop_statement(self, names: Sequence[str]) -> str:
        """Return SQL with which the user can drop the tables manually. The SQL disables foreign key checks, because
        MariaDB would otherwise refuse to drop a parent table that is listed before its child."""
        statement = await super().manual_drop_statement(names)
        if len(names) == 1:
            return statement
        return f"SET foreign_key_checks = 0; {statement}; SET foreign_key_checks = 1"

    async def why_not_durable(self, names: Sequence[str]) -> str:
        engines = await self._fetch_storage_engines(names)
        if set(engines.values()) <= {"InnoDB"}:
            return ""
        lacking = await self._rows("SELECT engine FROM information_schema.engines WHERE transactions <> 'YES'")
        for name, engine in engines.items():
            if [engine] in lacking:
                return f"the table {printable(name)} has the engine {engine}, which has no transactions"
        return ""

    async def why_less_durable_than_new_table(self, names: Sequence[str]) -> str:
        engines = await self._fetch_storage_engines(names)
        if others := {name: engine for name, engine in engines.items() if engine and engine != "InnoDB"}:
            [(default,)] = await self._rows("SELECT @@default_storage_engine")
            for name, engine in others.items():
                if engine != default:
                    return f"the table {printable(name)} has the engine {engine}"
        return ""

    async def tables_share_storage_engine(self, names: Sequence[str]) -> bool:
        engines = await self._fetch_storage_engines(names)
        return len(engines) == len(names) and len(set(engines.values())) == 1

    async def _fetch_storage_engines(self, names: Sequence[str]) -> dict[str, str]:
        resolved, folded = (
            await cast("MysqlSchemaObjects", self._objects).to_schema_and_table_names(names),
            self._dialect.fold_case,
        )
        engines: dict[str, str] = {}
        for schema in {schema for schema, _ in resolved.values()}:
            wanted = {folded(table): name for name, (there, table) in resolved.items() if there == schema}
            sql = "SELECT table_name, engine FROM information_schema.tables WHERE table_schema = ? AND table_name IN "
            rows = await self._rows(f"{sql}({self._dialect.placeholders(len(wanted))})", schema, *wanted)
            engines |= {wanted[folded(table)]: engine for table, engine in rows if folded(table) in wanted}
        return engines

    async def tables_shadowed_by_search_path(self, names: Sequence[str], clients: SessionFactory) -> list[str]:
        [(database,)] = await query_on_client_connection(clients, "SELECT DATABASE()")
        has_left = (database or "") != (await self._objects.session_state()).database
        return [name for name in names if has_left and len(split_table_name(name)) == 1]
