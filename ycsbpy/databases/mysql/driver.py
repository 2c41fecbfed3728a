"""The driver for MySQL, MariaDB and TiDB, based on asyncmy."""

from __future__ import annotations

import copy
import re
from collections import Counter
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, ClassVar, Self

from asyncmy.constants import CLIENT, ER
from asyncmy.errors import MySQLError

from ycsbpy.config.database_url import drop_empty_values
from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.origins import Origin, is_setting_source_one_of
from ycsbpy.config.property_class import Property, Tool
from ycsbpy.config.values import Kind
from ycsbpy.databases.common.reconnects import ReconnectTracker
from ycsbpy.databases.common.settings import parse_host_and_port
from ycsbpy.databases.mysql.cancel import (
    SESSION_IDENTITY_QUERY,
    MysqlStatementToCancel,
    SessionIdentity,
    parse_session_identity,
)
from ycsbpy.databases.mysql.connection import AsyncmyConnection, MysqlConnection, int_or_zero, query_text_rows
from ycsbpy.databases.mysql.counters import read_mysql_stats
from ycsbpy.databases.mysql.login import explain_login_error, log_in
from ycsbpy.databases.mysql.session_setup import (
    DEFAULT_SESSION_SETUP,
    SESSION_STATE_QUERY,
    TAG_SESSION_SQL,
    set_up_session,
    sql_to_reset_session_variables,
)
from ycsbpy.databases.mysql.statement_costs import MysqlStatementTable
from ycsbpy.databases.mysql.table_design import OWNER_CLAUSE, parse_table_ddl_options
from ycsbpy.databases.mysql.variables import session_variables, set_and_verify_variable
from ycsbpy.databases.mysql.waits import create_mysql_wait_sampler
from ycsbpy.databases.sql import statement_costs
from ycsbpy.databases.sql.dialect import (
    NO_PRIVILEGE_ERROR,
    NO_TABLE_ERROR,
    Dialect,
    NoTlsError,
    SqlConnection,
    proves_write_not_applied,
)
from ycsbpy.databases.sql.driver import SqlDriver
from ycsbpy.databases.sql.layout import Column, KeyIndexInfo, TableDdlOptions
from ycsbpy.databases.sql.native import SqlNativeEngineAdapter
from ycsbpy.databases.sql.sampler_connection import MonitoringConnection
from ycsbpy.databases.sql.settings import KEY_COLUMN, SqlConnectionSettings, login_properties
from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX
from ycsbpy.databases.tidb import errors as tidb_errors
from ycsbpy.databases.tidb.cancel import GLOBAL_SESSION_ID_QUERY, TidbStatementToCancel
from ycsbpy.databases.tidb.clustered_index import ClusteredIndexSetting
from ycsbpy.databases.tidb.limits import parse_table_limits
from ycsbpy.drivers.connection_log import LoginRejectedError
from ycsbpy.drivers.leader_reads import force_leader_reads, must_read_from_leader
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    import socket
    from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.common.server_adapter import CodecArgs
    from ycsbpy.databases.common.watcher import ServerStatsSnapshot
    from ycsbpy.databases.sql.job_checks import SqlPreflightChecker
    from ycsbpy.databases.sql.layout import TableLayout, TableName
    from ycsbpy.drivers.database import JobToValidate

_MYSQL_PORT, _TIDB_PORT = 3306, 4000
_ERROR_NAMES = {number: name.lower() for name, number in vars(ER).items() if isinstance(number, int)}
_ERROR_NAMES |= dict.fromkeys((ER.TABLEACCESS_DENIED_ERROR, ER.COLUMNACCESS_DENIED_ERROR), NO_PRIVILEGE_ERROR)
_ERROR_NAMES |= {ER.NO_SUCH_TABLE: NO_TABLE_ERROR, 1615: "need_reprepare", **tidb_errors.ERROR_NAMES}
_NOT_IN_PLACE_ERROR_CODES = (1845, 1846)
_NOT_APPLIED_ERROR_CODES = frozenset({1114, 1205, 1364, 1366, 1615, 3101, *tidb_errors.NOT_APPLIED_CODES})
"""Error codes with the generic SQLSTATE that prove a write was not applied: a full table, a lock wait timeout,
missing or invalid column values, a prepared statement whose table has changed, and a rollback by Group Replication."""
_CLIENT_ERROR_CODES = range(2000, 3000)
_HUNG_UP_CODES = (2006, 2013)
_STALE_READ_VARIABLES = (
    "tidb_read_staleness",
    "tidb_read_consistency",
    "tidb_low_resolution_tso",
    "tidb_enable_external_ts_read",
)
_PRIMARY_QUERY = "SELECT 1 FROM DUAL WHERE CONCAT(@@read_only, @@innodb_read_only) REGEXP '^(0|OFF)+$'"
"""Aurora's replicas set only ``innodb_read_only``. MySQL gives the values as numbers, and MariaDB as words."""
_FAILOVER_ERRORS = {
    1047: "unknown_com_error",
    1290: "option_prevents_statement",
    1792: "mysql_1792",
    1836: "mysql_1836",
}
"""The errors from a read-only server or a Galera node that is not ready. They prove that the write was not applied."""
_DISCONNECT_ERROR_CODES = frozenset({1927, 4031})
"""The error codes after which the server closes the connection, in addition to SQLSTATE class 08."""
_TEXT_TYPE_PATTERN = re.compile(
    r"(?P<name>(?:var)?(?:char|binary)|(?P<size>tiny|medium|long|)(?:text|blob))\b(?:\((?P<length>[0-9]+)\))?"
)
_MAX_BYTES_BY_TEXT_TYPE = {"tiny": 2**8 - 1, "": 2**16 - 1, "medium": 2**24 - 1}
_SERVER_VARIABLES_QUERY = (
    "SHOW VARIABLES WHERE Variable_name IN ('lower_case_table_names', 'max_allowed_packet', 'default_storage_engine', "
    "'innodb_page_size', 'innodb_strict_mode', 'character_set_database', 'max_prepared_stmt_count', "
    "'tidb_txn_entry_size_limit', 'tidb_config', 'tidb_enable_clustered_index')"
)
_HAS_TRIGGER_QUERY = (
    "SELECT 1 FROM information_schema.triggers "
    "WHERE event_object_schema = COALESCE(?, DATABASE()) AND event_object_table = ? LIMIT 1"
)
_PLACEHOLDER_OR_NAME_PATTERN = re.compile(r"\?|(`[^`]*`)")
_CHAR_BYTES_BY_CHARSET = {"utf8mb4": 4, "utf8mb3": 3, "utf8": 3}
_INNODB_MAX_COLUMNS = 1017
_INNODB_POINTER_BYTES = 22
"""The bytes that remain in an InnoDB row for a value stored off-page."""
_INNODB_ALWAYS_INLINE_BYTES = 40
"""InnoDB always stores values of up to this many bytes in the row."""
_INNODB_INLINE_VARCHAR_BYTES = 255
"""InnoDB always stores a VARCHAR in the row if its declared size is at most this many bytes."""


class _MysqlDialect(Dialect):
    client_library_name = "asyncmy"
    connection_errors = (MySQLError,)
    syntax = MYSQL_SYNTAX
    max_parameters = 65535
    analyze_table_sql = "ANALYZE TABLE"
    long_text_column_type = "MEDIUMTEXT CHARACTER SET utf8mb4"
    schema_exists_query = "SELECT 1 FROM information_schema.schemata WHERE schema_name = ?"
    current_schema_sql = "DATABASE()"
    session_setup_statements = DEFAULT_SESSION_SETUP
    is_tidb = False
    """Whether the server is TiDB. Set by ``detect_server``."""
    session_id_query = ""
    """The query that identifies a connection's session; empty unless the server is known to support it."""
    _are_session_vars_validated = False

    def __init__(self, config: Config) -> None:
        socket = str(Path(config.text("mysql.socket")).expanduser()) if config.value("mysql.socket") else ""
        is_in_url = is_setting_source_one_of(config.origin("mysql.port"), Origin.URL, Origin.URL_SCHEME)
        port = _TIDB_PORT if is_in_url and config.integer("mysql.port") == _TIDB_PORT else _MYSQL_PORT
        instances = [parse_host_and_port(config, "tidb.instances", one, port) for one in config.items("tidb.instances")]
        if socket and instances:
            raise config.error("mysql.socket", "names another server than tidb.instances; set only one")
        super().__init__("mysql", SqlConnectionSettings.from_config(config, "mysql", socket, instances), instances)
        self.variables = session_variables(config)
        self._key_clustering = ClusteredIndexSetting(
            config.boolean("tidb.cluster_index"), config.was_set("tidb.cluster_index")
        )
        self.reconnect_tracker = ReconnectTracker(
            _FAILOVER_ERRORS.values(), reaches_primary=lambda: self.has_row_on_new_connection(_PRIMARY_QUERY)
        )
        self._version = ""
        self._default_engine = "InnoDB"
        self._ignores_case = False
        self._max_columns = 4096
        self._page_bytes = 0
        """InnoDB's page size, or 0 if InnoDB is not the default storage engine."""
        self._is_strict = False
        self._character_bytes = 1
        self._tidb_row_bytes = 0
        if config.boolean("mysql.force_index"):
            self.index_hint = " FORCE INDEX(`PRIMARY`)"

    async def connect_to(self, host: str, port: int) -> MysqlConnection:
        return await self._log_in(host, port, self.session_id_query)

    async def _log_in(self, host: str, port: int, identity_query: str) -> MysqlConnection:
        login = self.login
        library = AsyncmyConnection(  # type: ignore[no-untyped-call]
            host=host,
            port=port,
            unix_socket=self.socket or None,
            user=login.user,
            password=login.password.encode(),
            database=login.database,
            ssl=self.tls,
            autocommit=None,  # the library would trust the login response
            use_unicode=False,
            client_flag=CLIENT.FOUND_ROWS,  # count matched rows, even if unchanged
            enable_cleartext_plugin=True,  # the library still demands TLS or a Unix socket
            allow_public_key_retrieval=login.allows_cleartext_password,
        )
        try:
            await library.connect()
        except (MySQLError, RuntimeError) as error:
            offers_tls = bool(getattr(library, "server_capabilities", CLIENT.SSL) & CLIENT.SSL)
            if self.tls is not None and not offers_tls:
                raise NoTlsError from error
            if message := explain_login_error(
                error, self, getattr(library, "server_version", ""), offers_tls=offers_tls
            ):
                raise LoginRejectedError(message) from None
            if isinstance(error, MySQLError) and error.args[0] not in _CLIENT_ERROR_CODES:
                raise LoginRejectedError(self.error_message(error)) from error
            raise
        connection = MysqlConnection(library, host, port, self.max_statement_bytes)
        try:
            await self._set_up_session(connection, self.session_setup_statements)
            if set_variables := self.sql_to_set_session_variables():
                await connection.execute_unprepared(set_variables)
            if identity_query:
                await _fetch_and_store_session_id(connection, identity_query)
        except BaseException:
            connection.abort()
            raise
        return connection

    async def fetch_and_store_session_id(self, connection: SqlConnection) -> None:
        """Fetch and store the session id and server id that are needed to ``KILL`` this connection.

        If the server can supply these ids, each later connection also fetches them at login.
        """
        assert isinstance(connection, MysqlConnection)
        for identity_query in (
            (SESSION_IDENTITY_QUERY, GLOBAL_SESSION_ID_QUERY) if self.is_tidb else (SESSION_IDENTITY_QUERY,)
        ):
            await _fetch_and_store_session_id(connection, identity_query)
            if connection.session is not None:
                self.session_id_query = identity_query
        if self.session_id_query and not self.is_tidb:  # with a lock, a proxy would stop sharing its sessions
            self.session_setup_statements = (*self.session_setup_statements, TAG_SESSION_SQL)

    def cancel_call(self, connection: SqlConnection) -> None:
        assert isinstance(connection, MysqlConnection)
        self.kill_session(connection.host, connection.port, connection.session)

    def kill_session(self, host: str, port: int, session: SessionIdentity | None) -> None:
        """Kill one of this driver's sessions in the background."""

        async def connect() -> tuple[SqlConnection, SessionIdentity | None]:
            try:
                connection = await self._log_in(host, port, SESSION_IDENTITY_QUERY)
            except MySQLError as error:
                if isinstance(error.__cause__, ConnectionRefusedError | FileNotFoundError):
                    raise ConnectionRefusedError from error
                if error.args[0] in _HUNG_UP_CODES:
                    raise ConnectionResetError from error
                raise ConnectionError(self.explain_connect_error(error)) from error
            except RuntimeError as error:  # the library's report of a socket that was closed at once
                raise ConnectionResetError from error
            return connection, connection.session

        call_class = TidbStatementToCancel if self.is_tidb else MysqlStatementToCancel
        self.cancellations.add(call_class(self.server_label_at(host, port), session, connect))

    async def _set_up_session(self, connection: MysqlConnection, statements: Sequence[str]) -> None:
        async def status_after(sql: str) -> int:
            try:
                await connection.execute_unprepared(sql)
            except MySQLError as error:
                if self.classify_error(error) is None:
                    raise
                return 0
            return connection.library.server_status  # type: ignore[no-any-return]

        await set_up_session(status_after, statements)

    async def override_session_defaults(self, connection: SqlConnection) -> None:
        """Override server defaults that would distort the benchmark, such as a ``sql_select_limit`` that cuts results
        short. This applies to this connection and all later ones."""
        assert isinstance(connection, MysqlConnection)
        for state in await query_text_rows(connection, SESSION_STATE_QUERY):
            needed = sql_to_reset_session_variables(*state)
            await self._set_up_session(connection, needed)
            self.session_setup_statements = (*DEFAULT_SESSION_SETUP, *needed)

    async def set_session_variables(self, connection: SqlConnection) -> str:
        """Set the user's variables in this session and all later ones. Returns their values for reports."""
        shown = [
            await set_and_verify_variable(connection, variable, is_tidb=self.is_tidb) for variable in self.variables
        ]
        self._are_session_vars_validated = True
        return "; ".join(shown)

    def sql_to_set_session_variables(self) -> str:
        is_client_of_run = self.is_benchmark_run_phase and not must_read_from_leader()
        assignments = [
            each.assignment_sql for each in self.variables if is_client_of_run or not each.applies_only_to_run_phase
        ]
        return "SET " + ", ".join(assignments) if assignments and self._are_session_vars_validated else ""

    def error_message(self, error: Exception) -> str:
        cause = error.__cause__
        if isinstance(cause, OSError):
            return cause.strerror or super().error_message(cause)
        return (
            sanitize_for_output(" ".join(str(error.args[-1]).split())) if error.args else super().error_message(error)
        )

    def classify_error(self, error: Exception) -> Result | None:
        sqlstate = getattr(error, "sqlstate", None)
        if not isinstance(error, MySQLError) or not sqlstate:
            return None
        return self.error_result(error.args[0], sqlstate, str(error.args[-1]))

    def error_result(self, number: int, sqlstate: str, message: str) -> Result | None:
        detail = sanitize_for_output(" ".join(message.split()))
        if number in _FAILOVER_ERRORS:
            return Result(Outcome.FAILED, error=_FAILOVER_ERRORS[number], detail=detail)
        if number == ER.NET_PACKET_TOO_LARGE:
            return Result(Outcome.FAILED, error=_ERROR_NAMES[number], detail=detail)
        if sqlstate.startswith("08") or number in _DISCONNECT_ERROR_CODES:
            return None
        if self.is_tidb and (name := tidb_errors.error_name_if_write_not_applied(number, message)):
            return Result(Outcome.FAILED, error=name, detail=detail)
        outcome = (
            Outcome.FAILED
            if proves_write_not_applied(sqlstate) or number in _NOT_APPLIED_ERROR_CODES
            else Outcome.UNKNOWN
        )
        return Result(outcome, error=_ERROR_NAMES.get(number, f"mysql_{number}"), detail=detail)

    async def detect_server(self, connection: SqlConnection) -> str:
        ((self._version,),) = await query_text_rows(connection, "SELECT VERSION()")
        self.apply_server_info(self._version, {})
        assert isinstance(connection, MysqlConnection)
        connection.server_label = self.server_label_at(connection.host, connection.port)  # the label may now say TiDB
        return product_and_version(sanitize_for_output(self._version))

    async def fetch_server_limits(self, connection: SqlConnection) -> None:
        self.apply_server_info(
            self._version,
            {name: value for name, value, *_ in await query_text_rows(connection, _SERVER_VARIABLES_QUERY)},
        )

    def apply_server_info(self, version: str, variables: Mapping[str, str]) -> None:
        """Set the server's type and limits from its version string and whichever variables it has."""
        self.is_tidb = "-TiDB-" in version
        self._ignores_case = int_or_zero(variables.get("lower_case_table_names")) != 0
        self.max_statement_bytes = int_or_zero(variables.get("max_allowed_packet")) or self.max_statement_bytes
        self.max_prepared_statements = int_or_zero(variables.get("max_prepared_stmt_count")) or None  # TiDB says -1
        self._default_engine = variables.get("default_storage_engine", "InnoDB")
        if self.is_tidb:
            self.set_display_name("TiDB")
            self.has_ddl_lock_timeout = False
            self.what_truncate_also_discards = "Regions from SPLIT TABLE"
            self._key_clustering = replace(
                self._key_clustering, is_clustered_by_default=variables.get("tidb_enable_clustered_index") == "ON"
            )
        if self.is_tidb and variables:
            self._max_columns, self._tidb_row_bytes = parse_table_limits(variables)
        elif variables.get("default_storage_engine") == "InnoDB":
            self._max_columns, self._page_bytes = _INNODB_MAX_COLUMNS, int_or_zero(variables.get("innodb_page_size"))
            self._is_strict = variables.get("innodb_strict_mode") == "ON"
            self._character_bytes = _CHAR_BYTES_BY_CHARSET.get(variables.get("character_set_database", ""), 1)

    def sql_to_begin_transaction(self, level: str) -> Sequence[str]:
        return [f"SET TRANSACTION ISOLATION LEVEL {level}", "BEGIN"]

    def fold_case(self, table: str) -> str:
        return table.lower() if self._ignores_case else table

    def fold_column_case(self, name: str) -> str:
        return name.lower()

    def sql_to_trim_padding(self, column: str) -> str:
        return f"TRIM(TRAILING x'00' FROM {column})"

    def quoted(self, name: str) -> str:
        return "`" + name.replace("`", "``") + "`"

    def placeholder(self, number: int) -> str:
        return "?"

    def key_column_type(self, length: int) -> str:
        return f"VARCHAR({length}) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"

    def upsert_clause(self, keys: Sequence[str], others: Sequence[str]) -> str:
        """Return the upsert clause. REPLACE is not used, because it requires the DELETE privilege."""
        return "ON DUPLICATE KEY UPDATE " + ", ".join(f"{name} = VALUES({name})" for name in others)

    async def fetch_columns(self, connection: SqlConnection, table: TableName) -> dict[str, Column]:
        rows = await query_text_rows(connection, f"SHOW COLUMNS FROM {self.qualified_name(table)}")
        columns = {}
        for name, kind, nullable, _, default, extra, *_ in rows:
            is_required = nullable == "NO" and default is None and not extra
            spelling = "" if re.fullmatch("FIELD[0-9]+", name) else name  # go-ycsb writes FIELD0 for field0
            columns[name.lower()] = _parse_column_type(kind, is_required=is_required)._replace(spelling=spelling)
        return columns

    async def fetch_key_index(self, connection: SqlConnection, table: TableName) -> KeyIndexInfo:
        unique: dict[str, list[str]] = {}
        for _, is_not_unique, index, _, column, *_ in await query_text_rows(
            connection, f"SHOW INDEX FROM {self.qualified_name(table)}"
        ):
            if not int_or_zero(is_not_unique):
                unique.setdefault(index, []).append(str(column).upper())
        return KeyIndexInfo(
            is_unique=[KEY_COLUMN] in unique.values(), is_primary=unique.get("PRIMARY", [])[:1] == [KEY_COLUMN]
        )

    async def fetch_table_ddl_options(self, connection: SqlConnection, table: TableName) -> TableDdlOptions:
        ((_, definition, *_),) = await query_text_rows(connection, f"SHOW CREATE TABLE {self.qualified_name(table)}")
        design = parse_table_ddl_options(definition, self._default_engine)
        if not self.is_tidb:  # TiDB has no triggers
            has_trigger = await connection.fetch_rows(_HAS_TRIGGER_QUERY, [table.schema or None, table.name])
            return (
                replace(design, non_default_options=(*design.non_default_options, "triggers"))
                if has_trigger
                else design
            )
        return self._key_clustering.add_clustered_key_info(design, definition)

    def warning_if_ddl_contradicts_config(self, ddl_options: TableDdlOptions | None) -> str:
        return self._key_clustering.warning_if_setting_not_applied(ddl_options) if self.is_tidb else ""

    async def check_privileges_via_explain(self, connection: SqlConnection, sql: str, parameters: int) -> None:
        """Run EXPLAIN on a statement, to test the user's privileges. It is sent unprepared, because TiDB 6.0 to 6.4
        close the connection on a prepared EXPLAIN."""
        await connection.execute_unprepared(
            "EXPLAIN " + _PLACEHOLDER_OR_NAME_PATTERN.sub(lambda found: found[1] or "''", sql)
        )

    def why_table_is_too_wide(self, field_count: int, field_bytes: int) -> str:
        if field_count >= self._max_columns:
            return f"a table has at most {self._max_columns - 1:,} fields"
        if not self._fields_fit_in_innodb_row(field_count, min(field_bytes + 1, _INNODB_POINTER_BYTES)):
            return "InnoDB keeps a part of each field in the row, which must fit into half a page"
        return ""

    def why_row_exceeds_default_limits(self, field_count: int, field_bytes: int) -> str:
        usual = copy.copy(self)
        usual.apply_server_info("", {"default_storage_engine": "InnoDB", "innodb_page_size": "16384"})
        return usual.why_table_is_too_wide(field_count, field_bytes)

    def why_record_is_too_large(self, size: int) -> str:
        if 0 < self._tidb_row_bytes < size:
            return f"a row in TiDB has at most {self._tidb_row_bytes:,}; raise tidb_txn_entry_size_limit"
        if size > self.max_statement_bytes:
            return (
                f"the server accepts at most {self.max_statement_bytes:,} per statement; raise its max_allowed_packet"
            )
        return ""

    def wide_row_warning(self, field_count: int, field_bytes: int) -> str:
        if self._fields_fit_in_innodb_row(field_count, field_bytes + 1) or field_bytes * 10 > self._page_bytes:
            return ""
        return (
            f"{field_count:,} fields of {field_bytes:,} bytes do not fit into a row of InnoDB, "
            "which moves some to pages of their "
            f"own: each of these takes {self._page_bytes:,} bytes"
        )

    def _fields_fit_in_innodb_row(self, count: int, field_bytes: int) -> bool:
        """Return whether ``count`` fields of the given size fit into an InnoDB row.

        A row may use half a page. The overhead is one bit per field, plus about 50 bytes with a typical key.
        """
        return not self._page_bytes or count * (field_bytes + 1 / 8) + 50 < min(self._page_bytes // 2 - 66, 2**14)

    async def check_user_may_create_wide_table(self, connection: SqlConnection, count: int, length: int) -> None:
        """Raise ``NotSupportedError`` if creating the table requires disabling ``innodb_strict_mode``, and the user may
        not do so.

        The table has ``count`` fields of ``length`` bytes. Strict mode rejects a table with so many fields that a row
        might exceed InnoDB's size limit.
        """
        in_row = min(length * self._character_bytes, _INNODB_ALWAYS_INLINE_BYTES) + 1
        if self._is_strict and not self._fields_fit_in_innodb_row(count, in_row):
            await _set_strict_mode(connection, "ON", count)  # a no-op that needs the same privilege

    async def may_create_table(self, connection: SqlConnection, table: TableName) -> bool:
        """Test the CREATE privilege by preparing the statement. Always true on TiDB, which checks privileges only at
        execution."""
        assert isinstance(connection, MysqlConnection)
        if self.is_tidb:
            return True
        try:
            await (await connection.library.prepare(self.create_table_sql(table, (), ""))).close()
        except MySQLError as error:
            if error.args[0] not in (ER.TABLEACCESS_DENIED_ERROR, ER.DBACCESS_DENIED_ERROR):
                raise
            return False
        return True

    async def create_table(
        self, connection: SqlConnection, table: TableName, fields: Sequence[str], length: int
    ) -> None:
        """Create the YCSB table, with VARCHAR fields as in go-ycsb, or LONGTEXT fields if the row would be too wide."""
        key_option = self._key_clustering.sql_clause + OWNER_CLAUSE
        make_sql = partial(self.create_table_sql, table, fields, key_option=key_option)
        if not await self._try_varchar(connection, make_sql, len(fields), length):
            await self._use_longtext(connection, make_sql, len(fields), length)

    async def _try_varchar(
        self, connection: SqlConnection, make_sql: Callable[[str], str], count: int, length: int
    ) -> bool:
        """Define columns as VARCHAR, if that suits a table of ``count`` fields. ``make_sql`` takes the type."""
        if length <= _INNODB_INLINE_VARCHAR_BYTES and not self._fields_fit_in_innodb_row(count, length + 1):
            return False
        return await _try_definition(connection, make_sql(f"VARCHAR({length})"))

    async def _use_longtext(
        self, connection: SqlConnection, make_sql: Callable[[str], str], count: int, length: int
    ) -> None:
        long_type = "LONGTEXT"
        if length <= _INNODB_ALWAYS_INLINE_BYTES and not self._fields_fit_in_innodb_row(count, length + 1):
            long_type += " CHARACTER SET utf16"  # doubles the size, so that values can be stored off-page
        if not await _try_definition(connection, make_sql(long_type)):
            await _set_strict_mode(connection, "OFF", count)
            await connection.execute_unprepared(make_sql(long_type))

    @asynccontextmanager
    async def limit_lock_waits(self, connection: SqlConnection, seconds: int) -> AsyncIterator[None]:
        ((usual,),) = await query_text_rows(connection, "SELECT @@SESSION.lock_wait_timeout")
        restore = f"SET SESSION lock_wait_timeout = {int(usual)}"
        await connection.execute_unprepared(f"SET SESSION lock_wait_timeout = {seconds}")
        try:
            yield
        except MySQLError, NotSupportedError:
            if connection.is_open():
                await connection.execute_unprepared(restore)
            raise
        await connection.execute_unprepared(restore)

    async def add_columns(
        self, connection: SqlConnection, table: TableLayout, names: Sequence[str], length: int
    ) -> None:
        actions = dict.fromkeys(names, "ADD")
        count = len(table.columns) - 1 + len(names)
        if not await self._try_varchar(connection, partial(self.alter_table_sql, table.name, actions), count, length):
            await self._alter_to_longtext(connection, table, actions, count, length)

    async def widen_columns(
        self, connection: SqlConnection, table: TableLayout, names: Sequence[str], length: int
    ) -> None:
        """Widen the columns in place, which cannot shrink them except on TiDB, or else make them LONGTEXT."""
        actions = dict.fromkeys(names, "MODIFY")
        count = len(table.columns) - 1
        make_sql = partial(self.alter_table_sql, table.name, actions)

        def in_place(value_type: str) -> str:
            return make_sql(value_type) + ", ALGORITHM=INPLACE"

        if table.belongs_to_user:  # as close to the user's type as possible, even if that copies the table
            is_done = await self._try_varchar(connection, make_sql, count, length)
        else:
            is_done = not self.is_tidb and await self._try_varchar(connection, in_place, count, length)
        if not is_done:
            await self._alter_to_longtext(connection, table, actions, count, length)

    async def _alter_to_longtext(
        self, connection: SqlConnection, table: TableLayout, actions: Mapping[str, str], count: int, length: int
    ) -> None:
        """Give columns the type LONGTEXT. If the other VARCHAR columns leave no room in the row, convert them too,
        although that copies the table."""
        changed = {name.lower() for name in actions}
        others = {
            column.spelling or name: column.max_length or 0
            for name, column in table.columns.items()
            if column.type.startswith("varchar") and not column.is_required and name not in changed
        }
        if table.belongs_to_user:  # its other columns must stay as they are
            await connection.execute_unprepared(self.alter_table_sql(table.name, actions, "LONGTEXT"))
            return
        inline = [size + 1 for size in others.values() if size <= _INNODB_INLINE_VARCHAR_BYTES]
        row_bytes = sum(inline) + (count - len(inline)) * (_INNODB_ALWAYS_INLINE_BYTES + 1)
        has_room = self._fields_fit_in_innodb_row(count, row_bytes // count + 1)
        if has_room and await _try_definition(connection, self.alter_table_sql(table.name, actions, "LONGTEXT")):
            return
        make_sql = partial(self.alter_table_sql, table.name, {**dict.fromkeys(others, "MODIFY"), **actions})
        await self._use_longtext(connection, make_sql, count, length)


async def _fetch_and_store_session_id(connection: MysqlConnection, identity_query: str) -> None:
    for (identity,) in await query_text_rows(connection, identity_query):
        connection.session = parse_session_identity(str(identity), connection.library.thread_id())


async def _set_strict_mode(connection: SqlConnection, value: str, field_count: int) -> None:
    try:
        await connection.execute_unprepared(f"SET SESSION innodb_strict_mode = {value}")
    except MySQLError as error:
        raise NotSupportedError(
            f"MySQL takes {field_count:,} such fields only without innodb_strict_mode, and the user may not turn "
            "that off; grant SESSION_VARIABLES_ADMIN, or lower fieldcount"
        ) from error


async def _try_definition(connection: SqlConnection, definition: str) -> bool:
    """Try to create or alter a table. Return false if its rows would be too wide, or it cannot be altered in place."""
    try:
        await connection.execute_unprepared(definition)
    except MySQLError as error:
        if error.args[0] not in (ER.TOO_BIG_FIELDLENGTH, ER.TOO_BIG_ROWSIZE, *_NOT_IN_PLACE_ERROR_CODES):
            raise
        return False
    return True


def _parse_column_type(kind: str, *, is_required: bool) -> Column:
    """Parse a MySQL column type, such as ``varchar(100)``, into a ``Column``.

    The result has ``is_padded`` set for BINARY but not for CHAR, because MySQL strips the padding from CHAR values.
    """
    text = _TEXT_TYPE_PATTERN.match(kind)
    if text is None:
        return Column(kind, holds_text=False, max_length=None, is_padded=False, is_required=is_required)
    length = int(text["length"]) if text["length"] else _MAX_BYTES_BY_TEXT_TYPE.get(text["size"])
    return Column(kind, holds_text=True, max_length=length, is_padded=text["name"] == "binary", is_required=is_required)


def product_and_version(version: str) -> str:
    """Extract the product name and version from the result of ``VERSION()``."""
    if "-TiDB-" in version:
        return f"TiDB {version.partition('-TiDB-')[2]}"
    if "-MariaDB" in version:
        return f"MariaDB {version.partition('-MariaDB')[0]}"
    return f"MySQL {version}"


class MysqlAdapter(SqlNativeEngineAdapter):
    codec_name = "mysql"
    _dialect: _MysqlDialect

    def __init__(self, driver: SqlDriver) -> None:
        super().__init__(driver)
        self._failures: Counter[int] = Counter()

    async def log_in(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs:
        """Connect and log in for the native engine. After a failure, the next attempt goes to the next server."""
        host, port = self._dialect.address_for_connection(connection_index, self._failures[connection_index])
        self._failures[connection_index] += 1
        with self._dialect.log_connect_failure(host, port):
            await login_socket.connect(self._dialect.socket or (host, port))
            session = await log_in(login_socket, self._dialect, host, identity_query=self._dialect.session_id_query)
        del self._failures[connection_index]

        def cancel_call(duplicate: socket.socket | None) -> None:
            if duplicate is not None:
                duplicate.close()
            self._dialect.kill_session(host, port, session)

        login_socket.cancel_call = cancel_call
        return (self._dialect.max_statement_bytes,)


class MysqlDriver(SqlDriver):
    dialect: _MysqlDialect
    name: ClassVar[str] = "mysql"
    table_manager_class_path = "ycsbpy.databases.mysql.scenario_tables:MysqlTableManager"
    _session_variables_for_report = ""
    properties: ClassVar[Sequence[Property]] = (
        *login_properties(
            "mysql", _MYSQL_PORT, go_ycsb_has_tls=False, host_help="The server's name or address, perhaps with :PORT."
        ),
        Property("mysql.socket", Kind.PATH, None, "The server's Unix socket. It replaces mysql.host and mysql.port."),
        Property(
            "mysql.session.*",
            Kind.TEXT,
            None,
            "A session variable for all connections, such as mysql.session.tidb_txn_mode=optimistic.",
        ),
        Property(
            "mysql.prepare",
            Kind.CHOICE,
            "auto",
            "Whether a scenario uses prepared statements. never sends the SQL with its values in each execution, like "
            "sysbench's --db-ps-mode=disable. auto is always.",
            choices=("auto", "always", "never"),
        ),
        Property(
            "mysql.force_index", Kind.BOOL, "true", "Tell reads and scans to use the primary key.", tools=(Tool.GO,)
        ),
        Property(
            "tidb.instances",
            Kind.LIST,
            None,
            "Addresses of several servers, which get connections round-robin. They replace mysql.host and mysql.port.",
            tools=(Tool.GO,),
            example="10.0.0.1:4000,10.0.0.2:4000",
        ),
        Property(
            "tidb.cluster_index",
            Kind.BOOL,
            "true",
            "Whether a new table in TiDB gets a clustered primary key. With false, it usually gets one too: the server "
            "decides.",
            tools=(Tool.GO,),
        ),
    )

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(_MysqlDialect(config), config)

    @property
    def is_tidb(self) -> bool:
        """Whether the server is TiDB. Valid once the driver is open."""
        return self.dialect.is_tidb

    def create_preflight_checker(self, intent: JobToValidate) -> SqlPreflightChecker:
        if intent.config.text("mysql.prepare") == "never":
            if intent.is_scenario:
                self.dialect.prepares_statements = False
            else:
                intent.warn(no_effect_warning("mysql.prepare", "it is for scenarios, such as oltp"))
        return super().create_preflight_checker(intent)

    async def execute_then_query(self, statements: Sequence[str], query: str) -> Sequence[Sequence[Any]]:
        """Run statements that may take long, and then a query on the same connection. Raises ``ClusterError``."""

        async def work(connection: SqlConnection) -> Sequence[Sequence[Any]]:
            for sql in statements:
                await connection.execute_unprepared(sql)
            return await query_text_rows(connection, query)

        return await self._catalog.run_with_long_timeout(work)

    async def _detect_server_version(self) -> str:
        dialect, try_query = self.dialect, self._catalog.optional_queries.try_query
        await try_query("the session's state", dialect.override_session_defaults)
        server = await super()._detect_server_version()
        await try_query("the session's number", dialect.fetch_and_store_session_id)
        self._session_variables_for_report = await self._calls.run_admin_call(
            self._admin_pool, dialect.set_session_variables
        )
        await try_query("the server's limits", dialect.fetch_server_limits)
        return server

    def describe(self) -> Mapping[str, str]:
        return {**super().describe(), **drop_empty_values(session=self._session_variables_for_report)}

    async def may_read_stale_data(self) -> bool:
        """Whether the server is a replica, or the clients of TiDB read an earlier state."""
        if any(each.name in _STALE_READ_VARIABLES for each in self.dialect.variables):
            return True
        return not await self._query_or_empty(
            self._admin_pool, lambda connection: query_text_rows(connection, _PRIMARY_QUERY)
        )

    async def read_server_stats(self) -> ServerStatsSnapshot:
        def query(sql: str) -> Awaitable[Sequence[Sequence[Any]]]:
            return self._query_or_empty(self._admin_pool, lambda connection: query_text_rows(connection, sql))

        async def strict_query(sql: str) -> Sequence[Sequence[Any]]:
            with force_leader_reads():
                return await self._calls.run_admin_call(self._admin_pool, query_text_rows, sql)

        if self.dialect.is_tidb:
            from ycsbpy.databases.tidb.counters import read_tidb_stats

            table = self.statements.layout(self._table).name.name
            samples = MonitoringConnection(self._calls, self._admin_pool)
            sent = self.dialect.sent_statements
            return await read_tidb_stats(query, strict_query, self.dialect.address, table, samples, sent)
        reading = await read_mysql_stats(
            query, self.dialect.address, (await self._fetch_workload_table_layout()).ddl_options.storage_engine
        )
        if reading.server_settings is None:  # it is neither MySQL nor MariaDB
            return reading
        if reading.cost_basis == "MySQL":  # MariaDB cannot say which digest a text has
            statements = MysqlStatementTable(self.dialect.sent_statements, query)
            reading = replace(reading, extra_stats_collectors={statement_costs.TOPIC: statements})
        return replace(reading, sampler=create_mysql_wait_sampler(self._calls, self._admin_pool))
