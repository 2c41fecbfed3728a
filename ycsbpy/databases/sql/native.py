"""Lets the native (C++) engine run YCSB workloads on SQL servers, by supplying SQL texts and classifying errors."""

from typing import TYPE_CHECKING

from ycsbpy.databases.common.server_adapter import NativeEngineServerAdapter
from ycsbpy.databases.sql.dialect import NO_TABLE_ERROR, STATEMENT_CACHE_SIZE
from ycsbpy.drivers.engine_adapter import RecordEncodingLimits
from ycsbpy.measure.store_info import is_on_this_machine
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.databases.common.server_adapter import CodecArgs
    from ycsbpy.databases.sql.driver import SqlDriver
    from ycsbpy.drivers.engine_adapter import SqlPlanner
    from ycsbpy.ops import Result

_MAX_CLIENT_THREADS_PER_CORE = {"mysql": 8, "postgres": 4}
"""The number of clients per CPU core up to which each client gets its own thread, by database protocol.

For example, on 2 cores, 16 MySQL clients get a thread each, but 17 clients share threads. With a remote server, clients
always share threads (``docs/reference/engine.md``).
"""


class SqlNativeEngineAdapter(NativeEngineServerAdapter):
    """Adapts an SQL driver to the native (C++) engine. The MySQL and PostgreSQL subclasses implement the login."""

    def __init__(self, driver: SqlDriver) -> None:
        self._driver, self._dialect = driver, driver.dialect
        self.product_name = self._dialect.product_name
        self.server_label, self.call_timeout_s = self._dialect.server_label, self._dialect.login.statement_timeout_s
        self.connect_timeout_s = self._dialect.connect_timeout_s
        self.reconnect_tracker = self._dialect.reconnect_tracker
        # With several servers, clients must share their connections to spread the load evenly.
        if "," not in self._dialect.address and is_on_this_machine(self._dialect.address):
            self.max_client_threads_per_core = _MAX_CLIENT_THREADS_PER_CORE[self.codec_name]

    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        return RecordEncodingLimits(configured_field_names=self._driver.statements.fields, needs_utf8_values=True)

    def pool_sizes(self, clients: int, threads: int) -> Mapping[int, int]:
        return {0: self._dialect.connection_count_for(clients)}

    async def prepare_to_connect(self) -> None:
        await self._driver.release_connections()

    def create_adapter_for_custom_sql(self, planner: SqlPlanner) -> NativeEngineServerAdapter:
        from ycsbpy.databases.sql.native_statements import CustomSqlAdapter

        return CustomSqlAdapter(planner, self, self._driver.access(""))

    def classify_error(self, code: str, message: str) -> Result | None:
        if code == "fewer_rows":  # from ``ext/servers/sql/sql_session.hpp``
            return self._driver.result_if_fewer_rows_inserted(self.table)
        number, _, sqlstate = code.partition("/")
        result = self._dialect.error_result(int(number), sqlstate, message)
        if result is not None and result.error == NO_TABLE_ERROR:
            return result._replace(outcome=Outcome.NOT_FOUND)
        return result

    def provide_codec_config(self, topic: str, args: Sequence[bytes]) -> CodecArgs:
        """Supply the C++ engine with its settings, or with the SQL for a YCSB operation.

        ``topic`` is ``"settings"``, or an operation such as ``"read"``. For an operation, ``args`` has the row count
        and the field names. The calling code is in ``ext/servers/sql/statements.hpp``.
        """
        dialect, statements, table = self._dialect, self._driver.statements, self.table
        if topic == "settings":
            prepared = STATEMENT_CACHE_SIZE if dialect.prepares_statements else 0
            inserts = self._driver.rows_per_insert
            return (
                self.is_load_phase,
                self.batch_size > 1,
                dialect.max_parameters,
                inserts,
                prepared,
                self.max_message_bytes,
            )
        rows, fields = int(args[0]), tuple(word.decode() for word in args[1:])
        match topic:
            case "read":
                text, _ = statements.read(table, fields)
            case "read_many":
                text, _ = statements.read_many(table, fields, rows)
            case "scan":
                text, _ = statements.scan(table, fields)
            case "insert":
                text = statements.insert(table, fields, rows)
            case "update":
                text = statements.update(table, fields)
            case _:
                text = statements.delete(table, rows)
        return (text,)
