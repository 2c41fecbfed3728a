"""Runs the clients of a phase as coroutines on one event loop, for drivers whose calls are coroutines.

Only one coroutine runs at a time, so the counters, the schedule and the recorder need no locks. The loop of a client is
native (``ext/bindings/clients.pxi``).
"""

import asyncio
from contextlib import nullcontext
from typing import TYPE_CHECKING

from ycsbpy._native.workload import ClientLoop, DirectlyResumedCoroutine, ScenarioFunctionCaller
from ycsbpy.runner.driver_calls import (
    check_driver_return_type,
    make_dispatch_table,
    result_for_interrupted_op,
    result_from_exception,
    with_custom_operation_handlers,
)
from ycsbpy.runner.pacing import count_due_operations
from ycsbpy.runner.phase_state import NOT_STARTED_RESULT, FinalClientStats
from ycsbpy.runner.python_delays import EventLoopDelayDetector
from ycsbpy.runner.read_modify_write import time_read_and_update_separately
from ycsbpy.scenario.client_count import CLIENT_NUMBER, override_client_count
from ycsbpy.scenario.missing_awaits import detect_missing_awaits
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from ycsbpy.drivers.base import Driver
    from ycsbpy.ops import Result
    from ycsbpy.runner.driver_calls import HandlersByOperationType
    from ycsbpy.runner.phase_state import PhaseState

_ASYNCIO_PRIVATE_FUNCTIONS = ("_enter_task", "_leave_task")
"""The private asyncio functions needed for an optimization: resuming a coroutine without a trip through the event loop.
If this Python version lacks them, each database call takes slightly more CPU time."""


async def run_clients_as_coroutines(phase: PhaseState, driver: Driver) -> FinalClientStats:
    """Run a phase's clients as asyncio tasks, and return after all have ended.

    The first stop request, such as Ctrl-C, ends the sleeping clients, and lets the operations in flight finish. A
    second request cancels those operations.
    """
    plan = phase.plan
    driver_methods = time_read_and_update_separately(make_dispatch_table(driver, phase.workload), phase)
    driver_methods = phase.empty_reads.counting(driver_methods, phase.workload)
    with override_client_count(plan.clients_in_all_processes or plan.clients):
        methods = with_custom_operation_handlers(driver_methods, driver, phase.workload, plan.phase)
    for kind, method in enumerate(methods):
        if isinstance(step := getattr(method, "__self__", None), ScenarioFunctionCaller):
            phase.call_counters[phase.workload.kind_names[kind]] = step.call_counters
    if phase.retries is not None:
        custom_kinds = {kind for kind, method in enumerate(methods) if method not in driver_methods}
        methods = phase.retries.add_retries_to_async_handlers(methods, custom_kinds)
    clients = _CoroutineClients(phase, methods)
    clients.start_clients(plan.expected_client_count)
    starter = asyncio.create_task(clients.start_clients_on_demand()) if plan.has_auto_clients else None
    watchdog = asyncio.create_task(clients.stop_at_deadline()) if phase.dispenser.schedule else None

    def on_stop() -> None:
        phase.dispenser.stop(phase.stop.reason, phase.clock.now_ns())
        if phase.retries is not None:
            phase.retries.stopped.set()
        for task in list(clients.tasks if phase.stop.forced else clients.sleeping_clients):
            task.cancel()
        clients.wake_waiting_for_turn()

    try:
        with (
            phase.stop.listening(on_stop),
            phase.waking_at_turns(clients.wake_waiting_for_turn),
            EventLoopDelayDetector(lambda: phase.dispenser.operations_begun, driver, phase.stopwatch) as watch,
        ):
            await clients.wait_for_all()
    finally:
        for helper in filter(None, (watchdog, starter)):
            helper.cancel()
    return FinalClientStats(
        clients.ended_ns,
        client_cpu_usage=watch.load,
        client_bottleneck_detector=watch,
        has_lacked_clients=clients.has_lacked_clients,
        started_clients=len(clients.tasks),
    )


class _CoroutineClients(ClientLoop):
    """Runs the clients of one phase as asyncio tasks."""

    def __init__(self, phase: PhaseState, methods: HandlersByOperationType) -> None:
        self._phase = phase
        self.tasks: list[asyncio.Task[None]] = []
        self.has_lacked_clients = False
        self._ended_tasks: asyncio.Queue[asyncio.Task[None]] = asyncio.Queue()
        self._is_aborted = False
        self._next_turn = asyncio.Event()
        self._cancelled_by_others: set[object] = set()
        """The tasks of the clients whose last operation was cancelled by a driver or by the user's code."""
        completed = phase.workload.completed
        does_nothing = getattr(completed, "__func__", None) is Workload.completed
        super().__init__(
            phase, methods, None if does_nothing else completed, phase.checks.verify_and_log_errors, NOT_STARTED_RESULT
        )

    async def stop_at_deadline(self) -> None:
        """Stop the phase at its time limit, and wake the sleeping clients. At a low target rate, they could otherwise
        sleep long past the limit."""
        dispenser = self._phase.dispenser
        if dispenser.deadline_ns is not None:
            await self._phase.clock.sleep_until_ns(dispenser.deadline_ns)
            dispenser.stop("time limit", dispenser.deadline_ns)
            for task in list(self.sleeping_clients):
                task.cancel()

    def start_clients(self, count: int) -> None:
        for number in self._phase.plan.shard.to_global_operation_numbers(len(self.tasks), count):
            task = self._start_client_task(number)
            task.add_done_callback(self._ended_tasks.put_nowait)
            self.tasks.append(task)

    async def start_clients_on_demand(self) -> None:
        """Start a client for each operation that is due and that no client has taken, up to the plan's limit."""
        plan, dispenser, clock = self._phase.plan, self._phase.dispenser, self._phase.clock
        schedule = dispenser.schedule
        assert schedule is not None
        planned = count_due_operations(plan)
        while (taken := dispenser.issued_operation_count) < planned:
            await clock.sleep_until_ns(schedule.due_ns(plan.shard.to_global_operation_numbers(taken, 1)[0]))
            if dispenser.stopped_by or self._is_aborted:
                return
            due = plan.shard.operations_in_shard(schedule.count_operations_due_before(clock.now_ns() + 1))
            lacking = max(0, min(due, planned) - dispenser.issued_operation_count)
            allowed = plan.active_client_count - len(self.tasks)
            self.start_clients(min(lacking, allowed))
            if lacking > allowed:
                self.has_lacked_clients = True
                return
            await asyncio.sleep(0)  # the new clients take their operations

    def _start_client_task(self, number: int) -> asyncio.Task[None]:
        """Create the asyncio task that runs one client. In scripted workloads, the task saves CPU time by resuming
        directly on a database response, bypassing asyncio's scheduler."""
        client = self.run_client(number)
        if self._phase.call_counters and all(hasattr(asyncio, name) for name in _ASYNCIO_PRIVATE_FUNCTIONS):
            return asyncio.create_task(DirectlyResumedCoroutine(client))
        return asyncio.create_task(client)

    async def run_client(self, number: int) -> None:
        """Run one client: take operations and call the driver until the phase ends.

        ``EventLoopDelayDetector`` looks for this function in stack traces to find where the user's code begins.
        """
        CLIENT_NUMBER.set(number)
        order = self._phase.workload.key_order
        slot = None if order is None else order.new_client_handle()
        try:
            with detect_missing_awaits() if self._phase.call_counters else nullcontext() as client:
                # Only a scenario has tallies.
                if client is not None:
                    self._phase.scenario_clients.append(client)
                task = asyncio.current_task()
                while True:
                    try:
                        if task in self._cancelled_by_others:  # the cancellation ended the native loop
                            self._cancelled_by_others.remove(task)
                            await asyncio.sleep(0)
                        await self.run(slot)
                    except asyncio.CancelledError:  # between two operations
                        if self._phase.stop.reason or not self._try_uncancel_current_task():
                            raise
                    if task not in self._cancelled_by_others:
                        break
        finally:
            if slot is not None:
                slot.finish_operation()

    def wake_waiting_for_turn(self) -> None:
        self._next_turn.set()
        self._next_turn.clear()

    async def _wait_for_turn(self) -> int:
        """Pass the gate of the turns, or wait for a stop, and return the time. Called from the Cython client loop."""
        phase = self._phase
        assert phase.turns is not None
        while True:
            now_ns = phase.clock.now_ns()
            if phase.dispenser.stopped_by or phase.turns.gate.try_begin(now_ns):
                return now_ns
            await self._next_turn.wait()

    def _validate_result(self, returned: object) -> Result:
        """Raise ``TypeError`` unless a driver's return value is a ``Result``. Called from the Cython client loop."""
        return check_driver_return_type(returned)

    def _result_of_error(self, kind: int, error: Exception | asyncio.CancelledError) -> Result:
        """Convert an exception or cancellation of a driver call to a result. Called from the Cython client loop."""
        if isinstance(error, asyncio.CancelledError) and not self._try_uncancel_current_task():
            return result_for_interrupted_op(kind)
        return result_from_exception(kind, error)

    def _try_uncancel_current_task(self) -> bool:
        """Undo the cancellation of the current client's task, and return whether the client may continue.

        A cancellation by a driver or by user code is undone. A cancellation by ycsbpy, to stop the phase, is not.
        """
        task = asyncio.current_task()
        if self._phase.stop.forced or self._is_aborted or task is None:
            return False
        task.uncancel()
        self._cancelled_by_others.add(task)
        return True

    async def wait_for_all(self) -> None:
        """Wait until all client tasks have ended. A task that a forced stop has cancelled is not an error.

        If a task raises an exception, or this wait is cancelled, all tasks are cancelled and awaited before the
        exception propagates.
        """
        try:
            for _ in self.tasks:  # the list may grow meanwhile
                task = await self._ended_tasks.get()
                if not task.cancelled():
                    task.result()
        except BaseException:
            self._is_aborted = True
            for task in self.tasks:
                task.cancel()
            await asyncio.gather(*self.tasks, return_exceptions=True)
            raise
