"""Runs a scenario script in the C++ load generator, if the script's only operation is a single SQL statement.

Errors and counts have the same meaning as when the script runs in Python. The C++ side is
``ext/servers/sql/single_statements.hpp``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.common.server_adapter import NativeEngineServerAdapter
from ycsbpy.databases.sql.statements.parsing import parse
from ycsbpy.drivers.access import CONFLICT_ERRORS, MAX_BACKOFFS_MS
from ycsbpy.drivers.engine_adapter import RecordEncodingLimits
from ycsbpy.drivers.sessions import MAX_RESULT_BYTES
from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.measure.statement_names import statement_name
from ycsbpy.measure.windows import added
from ycsbpy.ops import Outcome, Phase, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy._native.engine import OperationQueue
    from ycsbpy._native.workload import OperationSource
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.common.server_adapter import CodecArgs
    from ycsbpy.databases.sql.channels import SqlChannelConnector
    from ycsbpy.databases.sql.statements.parsing import Syntax
    from ycsbpy.drivers.engine_adapter import NativeLoadGenerator, SingleStatementOperation

__all__ = ["CustomSqlAdapter"]

_SAMPLES_PER_DISTINCT_STATEMENT = 20
"""Controls how many random statements to generate before a run, to find out which SQL texts to prepare.

For example, if a workload picks one of 8 tables at random, sampling stops after about 8 * 20 statements. A text that is
missed is prepared at its first use.
"""


class CustomSqlAdapter(NativeEngineServerAdapter):
    """Lets the C++ load generator run a custom SQL statement instead of the standard YCSB operations."""

    connection_setup_timeout_s = 60.0

    def __init__(
        self,
        operation: SingleStatementOperation,
        record_adapter: NativeEngineServerAdapter,
        channels: SqlChannelConnector,
        syntax: Syntax,
    ) -> None:
        self._operation, self._record_adapter, self._channels, self._syntax = (
            operation,
            record_adapter,
            channels,
            syntax,
        )
        self.codec_name = f"{record_adapter.codec_name} statements"
        self.product_name = record_adapter.product_name
        self.server_label, self.call_timeout_s = record_adapter.server_label, record_adapter.call_timeout_s
        self.connect_timeout_s, self.reconnect_tracker = (
            record_adapter.connect_timeout_s,
            record_adapter.reconnect_tracker,
        )
        self.max_client_threads_per_core = record_adapter.max_client_threads_per_core
        self._names = {text: statement_name(text) for text in _sample_distinct_statements(operation)}
        self._effect = parse(next(iter(self._names)), syntax).effect
        self._connected: set[int] = set()
        self._failure_without_rows = operation.failure_if_no_rows or Result(Outcome.OK)
        self._script_errors = {self._failure_without_rows.error}
        self._logged_evictions = 0

    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        return RecordEncodingLimits(configured_field_names=("unused",), operations_are_raw_sql=True)

    def pool_sizes(self, clients: int, threads: int) -> Mapping[int, int]:
        return self._record_adapter.pool_sizes(clients, threads)

    async def prepare_to_connect(self) -> None:
        self._channels.warn_if_statement_cache_too_small(len(self._names))
        await self._record_adapter.prepare_to_connect()

    async def log_in(self, login_socket: LoginSocket, pool: int, connection_index: int) -> CodecArgs:
        """Log in, and return the values that the C++ load generator needs to take over the connection.

        The last value is whether to prepare all statements up front. After a reconnect, they are prepared on demand
        instead, so that the running benchmark is not held up.
        """
        login = await self._record_adapter.log_in(login_socket, pool, connection_index)
        prepares_ahead = connection_index not in self._connected and self._channels.statement_cache_size() > 0
        self._connected.add(connection_index)
        return *login, prepares_ahead

    def create_load_generator(
        self, source: OperationSource | OperationQueue, table: str, threads: int = 0, **plan: Any
    ) -> NativeLoadGenerator:
        plan["recorded_as"] = [self._operation.operation_type_id for _ in plan["recorded_as"]]
        return super().create_load_generator(source, table, threads, **plan)

    def provide_codec_config(self, topic: str, args: Sequence[bytes]) -> CodecArgs:
        if topic == "settings":
            failure = self._failure_without_rows
            retry_limits = self._operation.max_retries, round(self.call_timeout_s * NS_PER_SECOND)
            return self._channels.statement_cache_size(), MAX_RESULT_BYTES, failure.error, failure.detail, *retry_limits
        if topic == "conflicts":
            return list(CONFLICT_ERRORS)
        if topic == "max_backoffs_ns":
            return [ms * 1_000_000 for ms in MAX_BACKOFFS_MS]
        if topic == "to_prepare":
            return list(self._names)
        return (parse(args[0].decode(), self._syntax).text,)

    def classify_error(self, code: str, message: str) -> Result | None:
        error = self._channels.to_statement_error(code, message, self._effect, is_reversible=False)
        if error is None:
            return None
        if not error.is_script_error:
            return error.result
        self._script_errors.add(error.result.error)
        return error.result._replace(detail=f"{self._operation.source_location}: {error.result.detail}")

    def is_bug_in_user_script(self, error: str) -> bool:
        return error in self._script_errors

    def sql_call_counts_by_operation(self) -> Mapping[str, CallCounts]:
        counted = self.connections.engine.statement_counts()

        def total(name: str) -> int:
            return sum(counts[name] for counts in counted)

        if new_evictions := total("evictions") - self._logged_evictions:
            self._channels.on_statements_evicted(self.server_label, new_evictions)
            self._logged_evictions += new_evictions
        if not total("calls"):
            return {}
        without_rows = total("empty_queries") + total("empty_writes")
        calls = CallCounts(
            calls=total("calls"),
            keys_found=total("rows"),
            keys_absent=total("empty_queries"),
            bytes_read=total("bytes_read"),
            bytes_written=total("bytes_written"),
            rows_changed=total("succeeded") - without_rows if total("bytes_written") else 0,  # one row each
            repeated_transactions=total("retries"),
            paused_ns=total("backoff_ns"),
            events={
                name: each * without_rows
                for name, each in self._operation.events_to_count_on_empty_result.items()
                if without_rows
            },
            statements=added([self._to_stats_by_statement(counts) for counts in counted if counts["sent"]]),
        )
        return {self._operation.name: calls}

    def _to_stats_by_statement(self, counts: Mapping[str, Any]) -> dict[str, StatementCounts]:
        text, failed = counts["text"].decode(), counts["sent"] - counts["succeeded"]
        name = self._names.get(text) or statement_name(text)
        return {
            name: StatementCounts(
                counts["sent"], failed, counts["sum_ns"], counts["max_ns"], (self._operation.source_location,)
            )
        }


def _sample_distinct_statements(operation: SingleStatementOperation) -> list[str]:
    """Return the distinct SQL texts that an operation sends, so that they can be prepared before the run.

    The text can vary, for example with a random table name. So this function generates statements, without sending
    them, until further texts are unlikely to appear.
    """
    texts: dict[str, None] = {}
    number = 0
    while number <= _SAMPLES_PER_DISTINCT_STATEMENT * len(texts):
        texts[str(operation.generate_sql_call(Phase.RUN, number)[0])] = None
        number += 1
    return list(texts)
