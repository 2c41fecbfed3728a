"""Lets the native engine run a scenario's plans (``ycsbpy/scenario/sql_plans.py``).

Errors and counts have the same meaning as when the scenario runs in Python. The C++ side is
``ext/servers/sql/planned_operations.hpp``.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, cast

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.common.server_adapter import NativeEngineServerAdapter
from ycsbpy.databases.sql.statements.builder import parse_call
from ycsbpy.databases.sql.statements.parsing import TRANSACTION_STATEMENT_IDS
from ycsbpy.databases.sql.statements.values import ValueKind
from ycsbpy.drivers.access import CONFLICT_ERRORS, MAX_BACKOFFS_MS
from ycsbpy.drivers.engine_adapter import RecordEncodingLimits
from ycsbpy.drivers.named_text import NamedText, is_literal, text_of
from ycsbpy.drivers.sessions import MAX_RESULT_BYTES
from ycsbpy.measure.call_counts import CallCounts, StatementCounts
from ycsbpy.measure.windows import added

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ycsbpy._native.engine import OperationQueue
    from ycsbpy._native.workload import OperationSource
    from ycsbpy.databases.common.login_socket import LoginSocket
    from ycsbpy.databases.common.server_adapter import CodecArgs
    from ycsbpy.databases.sql.channels import SqlChannelConnector
    from ycsbpy.databases.sql.sessions import SqlSessionFactory
    from ycsbpy.drivers.engine_adapter import EnginePlan, NativeLoadGenerator, SqlPlanner
    from ycsbpy.drivers.sessions import ExampleStatement
    from ycsbpy.ops import Result

_PLANNED_VALUE_KINDS = (ValueKind.NULL, ValueKind.INTEGER, ValueKind.LARGE_INTEGER, ValueKind.TEXT)
"""In the order of ``Placeholder::oids``."""
_DEFAULT_OID = 0xFFFFFFFF


class CustomSqlAdapter(NativeEngineServerAdapter):
    """Lets the C++ load generator run a scenario's plans instead of the standard YCSB operations."""

    connection_setup_timeout_s = 60.0

    def __init__(
        self, planner: SqlPlanner, record_adapter: NativeEngineServerAdapter, sessions: SqlSessionFactory
    ) -> None:
        self._planner = planner
        self._record_adapter = record_adapter
        self._sessions = sessions
        self._channels = cast("SqlChannelConnector", sessions.pool.connector)
        self._syntax = sessions.dialect.syntax
        self.codec_name = f"{record_adapter.codec_name} statements"
        self.product_name = record_adapter.product_name
        self.server_label = record_adapter.server_label
        self.call_timeout_s = record_adapter.call_timeout_s
        self.connect_timeout_s, self.reconnect_tracker = (
            record_adapter.connect_timeout_s,
            record_adapter.reconnect_tracker,
        )
        self.max_client_threads_per_core = record_adapter.max_client_threads_per_core
        self._connected: set[int] = set()
        self._script_errors = {"result_too_large", "transaction_ended"}
        self._logged_evictions = 0

    def get_record_encoding_limits(self) -> RecordEncodingLimits:
        return RecordEncodingLimits(configured_field_names=("unused",), operations_are_raw_sql=True)

    async def inspect_statements(self) -> None:
        """Ask what Python's clients ask first: the types of PostgreSQL's parameters, or whether MySQL can take values
        as literals. The engine then makes its own connections."""

        async def examples() -> list[ExampleStatement]:
            return list(self._planner.examples)

        sessions = self._sessions
        sessions.pool.close()
        try:
            if not self._syntax.is_mysql or sessions.inlines_parameters:
                await sessions.connect(1)
                await sessions.prepare_statements(examples)
        finally:
            sessions.pool.close()

    def pool_sizes(self, clients: int, threads: int) -> Mapping[int, int]:
        return self._record_adapter.pool_sizes(clients, threads)

    async def prepare_to_connect(self) -> None:
        self._channels.warn_if_statement_cache_too_small(self._planner.prepared_text_count)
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
        self, source: OperationSource | OperationQueue, table: str, plan: EnginePlan
    ) -> NativeLoadGenerator:
        # Each plan has its own kind. This only makes the engine's recorders large enough.
        recorded_as = [max(self._planner.operation_names) for _ in plan.recorded_as]
        plan = plan._replace(recorded_as=recorded_as, backoff_delays_ns=())  # only conflicts are retried
        return super().create_load_generator(source, table, plan)

    def provide_codec_config(self, topic: str, args: Sequence[bytes]) -> CodecArgs:
        match topic:
            case "replan":
                return (self._planner.replan(int(args[0]), int(args[1]), args[2]),)
            case "settings":
                retry_limits = self._planner.max_retries, round(self.call_timeout_s * NS_PER_SECOND)
                return (
                    self._channels.statement_cache_size(),
                    MAX_RESULT_BYTES,
                    *retry_limits,
                    len(self._planner.statements),
                )
            case "conflicts":
                return list(CONFLICT_ERRORS)
            case "max_backoffs_ns":
                return [ms * 1_000_000 for ms in MAX_BACKOFFS_MS]
            case "to_prepare":
                return (self._planner.steps_to_prepare,)
        return list(self._describe_statement(self._planner.statements[int(args[0])].text))

    def _describe_statement(self, statement: str | NamedText) -> Iterator[bytes | int]:
        """Yield the arguments of the engine's ``Statement``."""
        text, parsed = text_of(statement), parse_call(statement, self._syntax)
        types = self._sessions.parameter_types.get(text)
        if self._sessions.prepares_begin_and_commit and text in TRANSACTION_STATEMENT_IDS and not is_literal(statement):
            parsed = parsed._replace(id=TRANSACTION_STATEMENT_IDS[text])
        yield from (parsed.text, parsed.id, parsed.effect, parsed.returns_modified_rows)
        for index in parsed.parameter_order:
            yield index
            for kind in _PLANNED_VALUE_KINDS:
                oid = -1 if types is None else types.chosen[index * len(ValueKind) + kind]
                yield _DEFAULT_OID if oid < 0 else oid

    def classify_error(self, code: str, message: str) -> Result | None:
        index, _, code = code.partition(" ")
        statement = self._planner.statements[int(index)]
        effect = None if statement.is_in_transaction else parse_call(statement.text, self._syntax).effect
        error = self._channels.to_statement_error(code, message, effect, is_reversible=False)
        if error is None:
            return None
        if not error.is_script_error:
            return error.result
        self._script_errors.add(error.result.error)
        place = statement.places[0] if statement.places else self._planner.file_name
        return error.result._replace(detail=f"{place.removeprefix('./')}: {error.result.detail}")

    def is_bug_in_user_script(self, error: str) -> bool:
        return error in self._script_errors or error in self._planner.failure_names

    def sql_call_counts_by_operation(self) -> Mapping[str, CallCounts]:
        threads = self.connections.engine.scenario_counts()
        if new_evictions := sum(thread["evictions"] for thread in threads) - self._logged_evictions:
            self._channels.on_statements_evicted(self.server_label, new_evictions)
            self._logged_evictions += new_evictions
        return added([self._call_counts_of(thread) for thread in threads])

    def _call_counts_of(self, thread: Mapping[str, Any]) -> dict[str, CallCounts]:
        statements: dict[int, dict[str, StatementCounts]] = defaultdict(dict)
        for sent in thread["statements"]:
            statement = self._planner.statements[sent["index"]]
            counts = StatementCounts(sent["count"], sent["failed"], sent["sum_ns"], sent["max_ns"], statement.places)
            by_name = statements[statement.kind]
            by_name[statement.name] = by_name[statement.name] + counts if statement.name in by_name else counts
        return {
            self._planner.operation_names[kind]: CallCounts(
                **counts["sums"],
                events={name.decode(): amount for name, amount in counts["events"].items()},
                statements=statements[kind],
            )
            for kind, counts in thread["by_kind"].items()
        }
