"""Connects the clients of a phase: in the native engine if it can run them, and otherwise in Python."""

from __future__ import annotations

from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError
from ycsbpy.drivers.registry import database_of
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.runner.blocking import call_lifecycle_method
from ycsbpy.runner.engine_choice import check_python_fallback_allowed, why_native_engine_cannot_run
from ycsbpy.wording import format_count
from ycsbpy.workload.base import hooks_of

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable

    from ycsbpy.drivers.base import Driver
    from ycsbpy.drivers.engine_adapter import NativeEngineAdapter
    from ycsbpy.measure.sinks import MeasurementSinks
    from ycsbpy.runner.engine import NativeEngineRunner, NativeEngineStatsReader
    from ycsbpy.runner.look_ahead import OperationPregenerator
    from ycsbpy.runner.phase_state import FinalClientStats, PhaseState
    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.stop import StopSignal
    from ycsbpy.workload.base import Workload

_SHOW_PROGRESS_AFTER_S = 5.0


@dataclass(slots=True)
class ConnectedClients:
    """Holds a phase's database connections and workload, ready to run. The clients run either in the C++ engine or in
    Python."""

    plan: PhasePlan
    workload: Workload
    driver: Driver | SyncDriver
    engine_adapter: NativeEngineAdapter | None
    stop_signal: StopSignal
    native_engine: NativeEngineRunner | None = None
    operation_pregenerator: OperationPregenerator | None = None
    """Generates operations in Python for the native engine; ``None`` if the engine generates them itself."""
    python_fallback_reason: str = ""
    run_python_clients: Callable[[PhaseState], Awaitable[FinalClientStats]] | None = None
    """Runs the clients, once ``connect_python_clients`` has connected them."""

    async def connect_python_clients(self, reason: str) -> None:
        """Connect the clients through the Python driver, because the native engine cannot run them for ``reason``.
        Raises ``NotSupportedError`` if the settings require the native engine."""
        check_python_fallback_allowed(reason, self.workload, self.plan)
        self.python_fallback_reason = reason
        self.run_python_clients = _import_python_clients(self.driver)
        if self.operation_pregenerator is not None:
            self.workload = self.operation_pregenerator.workload_for_rest_of_phase()
        driver = self.driver.unwrapped
        connect = hooks_of(self.workload).try_open_client_sessions(
            self.driver, self.plan.phase, self.plan.expected_client_count
        )
        if not await self.stop_signal.unless_requested(connect) and database_of(driver).driver_overrides(
            "expect_clients"
        ):
            await self.stop_signal.unless_requested(
                _notify_driver_of_client_count(driver, self.plan.expected_client_count)
            )

    async def start_native_network_layer(self) -> NativeEngineStatsReader | None:
        """Start the C++ engine as the network layer for clients whose logic runs in Python. Return ``None`` if the
        driver does its own networking."""
        if self.engine_adapter is None:
            return None
        from ycsbpy.runner.engine import start_engine_for_network_io

        return await start_engine_for_network_io(
            self.engine_adapter, self.workload.table, self.stop_signal, self.plan.expected_client_count
        )


@asynccontextmanager
async def open_client_connections(
    plan: PhasePlan,
    workload: Workload,
    driver: Driver | SyncDriver,
    adapter: NativeEngineAdapter | None,
    stop: StopSignal,
    sinks: MeasurementSinks,
    notify: Callable[[str], None],
    *,
    prefill: bool = True,
) -> AsyncIterator[ConnectedClients]:
    """Connect a phase's clients to the database for the duration of the ``with`` block.

    ``prefill`` lets the first operations be generated in advance, so that the clients can start at once. Turn it off if
    you only want to test the connections.
    """
    clients = ConnectedClients(plan, workload, driver, adapter, stop)
    reason = why_native_engine_cannot_run(driver, workload, plan)
    async with AsyncExitStack() as stack:
        with report_elapsed_time(
            notify,
            f"connecting {format_count(plan.clients_in_all_processes or plan.clients, 'client')}:",
            _SHOW_PROGRESS_AFTER_S,
        ):
            if adapter is not None and not reason:
                reason = await _try_connect_native_engine(clients, adapter, sinks, stack, prefill=prefill)
            if clients.native_engine is None:
                await clients.connect_python_clients(reason)
        yield clients


async def _try_connect_native_engine(
    clients: ConnectedClients,
    adapter: NativeEngineAdapter,
    sinks: MeasurementSinks,
    stack: AsyncExitStack,
    *,
    prefill: bool,
) -> str:
    """Connect the clients in the native engine. Return the reason if the engine cannot run them, or else an empty
    string."""
    from ycsbpy.runner.engine import connect_native_engine

    plan, workload, ahead, planner = clients.plan, clients.workload, None, None
    hooks = hooks_of(workload)
    if hooks.reads_no_sql_values(clients.driver, plan.phase):
        await clients.stop_signal.unless_requested(hooks.before_phase(clients.driver, plan.phase))
        try:
            planner = hooks.create_sql_planner(clients.driver, plan.phase)
            await clients.stop_signal.unless_requested(planner.try_operations())
        except UnsupportedByNativeEngineError as error:
            return str(error)
        adapter = clients.engine_adapter = adapter.create_adapter_for_custom_sql(planner)
        await clients.stop_signal.unless_requested(adapter.inspect_statements())
    if workload.native_source is None:
        from ycsbpy.runner.look_ahead import OperationPregenerator

        ahead = clients.operation_pregenerator = OperationPregenerator(plan, workload, clients.driver, adapter, planner)
        if prefill and (unsupported_reason := ahead.why_native_engine_cannot_start()):
            return unsupported_reason
    queue = None if ahead is None else ahead.queue
    try:
        clients.native_engine = await stack.enter_async_context(
            connect_native_engine(plan, workload, adapter, clients.stop_signal, sinks, queue)
        )
    except UnsupportedByNativeEngineError as error:
        if planner is not None:  # no fallback: a scenario in Python uses the same login
            raise
        return str(error)
    if prefill and ahead is not None:
        ahead.prefill_queue()
    return ""


def _import_python_clients(driver: Driver | SyncDriver) -> Callable[[PhaseState], Awaitable[FinalClientStats]]:
    """Import and return the function that runs this driver's clients in Python: on threads, or as coroutines."""
    if isinstance(driver, SyncDriver):
        from ycsbpy.runner.threads import run_clients_on_threads

        return run_clients_on_threads
    from ycsbpy.runner.coroutines import run_clients_as_coroutines

    return partial(run_clients_as_coroutines, driver=driver)


async def _notify_driver_of_client_count(driver: Any, count: int) -> None:
    await call_lifecycle_method(partial(driver.expect_clients, count), may_block=isinstance(driver, SyncDriver))
