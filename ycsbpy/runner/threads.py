"""Runs the clients of a phase on one OS thread each, for drivers whose calls block.

The threads share the phase's counters under one lock. The recorder needs no lock, because recording is one call that
holds the GIL.
"""

from __future__ import annotations

import asyncio
import threading
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import RunError
from ycsbpy.runner.driver_calls import (
    check_driver_return_type,
    make_dispatch_table,
    result_for_interrupted_op,
    result_from_exception,
    with_custom_operation_handlers,
)
from ycsbpy.runner.phase_state import NOT_STARTED_RESULT, FinalClientStats
from ycsbpy.runner.python_delays import GilContentionWatch
from ycsbpy.runner.read_modify_write import time_read_and_update_separately
from ycsbpy.runner.stop import INTERRUPT
from ycsbpy.workload.table_override import inherit_table_override

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.ops import Operation, Result
    from ycsbpy.runner.driver_calls import HandlersByOperationType
    from ycsbpy.runner.phase_state import PhaseState
    from ycsbpy.workload.base import Workload

__all__ = ["run_clients_on_threads"]


async def run_clients_on_threads(phase: PhaseState) -> FinalClientStats:
    """Run each client of a phase on its own thread, and return when all have ended.

    A forced stop (a second Ctrl-C) does not wait for driver calls in flight, and counts them as interrupted. Blocking
    calls cannot be cancelled, so their threads live on until the calls return.
    """
    loop = asyncio.get_running_loop()
    done = loop.create_future()

    def all_ended() -> None:
        with suppress(RuntimeError):  # the phase was cancelled, and its event loop is closed
            loop.call_soon_threadsafe(lambda: None if done.cancelled() else done.set_result(None))

    copies = (
        inherit_table_override(phase.workload, phase.workload.for_thread())
        for _ in range(phase.plan.active_client_count)
    )
    clients = [_BlockingBenchmarkClient(phase, workload) for workload in copies]
    shared = _ClientThreadCoordinator(phase, len(clients), all_ended)
    threads = [threading.Thread(target=client.run, args=(shared,), daemon=True) for client in clients]

    def end(reason: str, *, at_once: bool) -> None:
        with shared.lock:
            phase.dispenser.stop(reason, phase.clock.now_ns())
        shared.stopped.set()
        if phase.retries is not None:
            phase.retries.stopped.set()
        for client in clients if at_once else ():
            client.abandon_call(shared)

    with phase.stop.listening(lambda: end(phase.stop.reason, at_once=phase.stop.forced)), shared.delays:
        for thread in threads:
            thread.start()
        try:
            await done
        except asyncio.CancelledError:
            end(INTERRUPT, at_once=True)
            raise
    if (error := shared.first_error) is not None:
        if not isinstance(error, Exception):  # such as SystemExit, or the outcomes of pytest
            raise error
        raise RunError(f"a client thread failed: {type(error).__name__}: {error}") from error
    return FinalClientStats(shared.ended_ns, client_bottleneck_detector=shared.delays)


class _InFlightCall(NamedTuple):
    """An operation in flight, when it was due, and when it started."""

    operation: Operation
    scheduled_start_ns: int
    start_ns: int


class _CallAbandonedError(Exception):
    """Ends a client thread whose call was abandoned by a forced stop."""


class _ClientThreadCoordinator:
    """The state that all client threads of a phase share."""

    def __init__(self, phase: PhaseState, running: int, all_ended: Callable[[], object]) -> None:
        self.checks = phase.checks
        self.delays = GilContentionWatch(phase.driver)
        self.ended_ns = phase.origin_ns
        self.lock = threading.Lock()
        self.stopped = threading.Event()
        self.first_error: BaseException | None = None
        self._running = running
        self._all_ended = all_ended

    def on_thread_exit(self, error: BaseException | None) -> None:
        with self.lock:
            self._running -= 1
            last = self._running == 0
            self.first_error = self.first_error or error
        if error is not None:
            self.stopped.set()
        if last:
            self._all_ended()


class _BlockingBenchmarkClient:
    """One client on its own thread."""

    def __init__(self, phase: PhaseState, workload: Workload) -> None:
        self.phase = phase
        self.workload = workload
        self._key_order_slot = None if workload.key_order is None else workload.key_order.new_client_handle()
        self._in_flight: list[_InFlightCall] = []
        """The call in flight, if any. Whoever pops it, this thread or ``abandon_call``, records its result."""

    def run(self, shared: _ClientThreadCoordinator) -> None:
        error: BaseException | None = None
        try:
            self._run(shared)
        except _CallAbandonedError:
            return
        except BaseException as raised_here:  # noqa: BLE001  the caller raises it
            error = raised_here
        finally:
            if self._key_order_slot is not None:
                with shared.lock:
                    self._key_order_slot.finish_operation()
        shared.delays.on_thread_exit()
        shared.on_thread_exit(error)

    def abandon_call(self, shared: _ClientThreadCoordinator) -> None:
        """Record the call in flight, if any, as interrupted. Its eventual response is ignored."""
        try:
            call = self._in_flight.pop()
        except IndexError:
            return
        self._record_result(shared, call, result_for_interrupted_op(call.operation.kind))
        shared.on_thread_exit(None)

    def _run(self, shared: _ClientThreadCoordinator) -> None:
        phase, workload = self.phase, self.workload
        dispenser, now_ns, phase_kind = phase.dispenser, phase.clock.now_ns, phase.plan.phase
        methods = time_read_and_update_separately(make_dispatch_table(phase.driver, workload), phase)
        methods = with_custom_operation_handlers(methods, phase.driver, workload, phase_kind)
        if phase.retries is not None:
            methods = phase.retries.add_retries_to_blocking_handlers(methods)
        while True:
            with shared.lock:
                number = None if shared.first_error else dispenser.next_operation_number()
                if number is None:
                    return
                if self._key_order_slot is not None:
                    self._key_order_slot.enqueue_operation(operation := workload.draw(phase_kind, number))
            if self._key_order_slot is None:
                operation = workload.draw(phase_kind, number)
            intended = 0
            if dispenser.schedule is not None:
                with shared.lock:
                    intended = dispenser.schedule.due_ns(number)
                    begins = dispenser.rate_limited_start_ns(number, intended, now_ns())
                if begins is None:
                    phase.record_dropped_operation(operation, intended)
                    workload.completed(phase_kind, operation, NOT_STARTED_RESULT)
                    continue
                self._sleep_until(shared, begins)
            if self._key_order_slot is not None and self._key_order_slot.is_blocked_by_earlier_ops:
                self._key_order_slot.wait_blocking(shared.stopped)
            start = now_ns()
            with shared.lock:
                begins = dispenser.try_begin_operation(start)
            if not begins:
                workload.completed(phase_kind, operation, NOT_STARTED_RESULT)
                return
            self._call_driver(shared, methods, _InFlightCall(operation, intended, start))

    def _sleep_until(self, shared: _ClientThreadCoordinator, deadline_ns: int) -> None:
        limit = self.phase.dispenser.deadline_ns
        if limit is not None:
            deadline_ns = min(deadline_ns, limit)
        while (left := deadline_ns - self.phase.clock.now_ns()) > 0:
            if shared.stopped.wait(left / NS_PER_SECOND):
                return

    def _call_driver(
        self, shared: _ClientThreadCoordinator, methods: HandlersByOperationType, call: _InFlightCall
    ) -> None:
        operation = call.operation
        self._in_flight.append(call)
        try:
            result = check_driver_return_type(methods[operation.kind](operation))
        except Exception as error:  # noqa: BLE001  an error in a driver must not end the run
            result = result_from_exception(operation.kind, error)
        finally:
            try:
                self._in_flight.pop()
            except IndexError:
                raise _CallAbandonedError from None
        self._record_result(shared, call, result)

    def _record_result(self, shared: _ClientThreadCoordinator, call: _InFlightCall, result: Result) -> None:
        phase, operation = self.phase, call.operation
        end = phase.clock.now_ns()
        with shared.lock:
            if result.outcome or self.workload.checks:
                result = shared.checks.verify_and_log_errors(self.workload, operation, result)
            shared.ended_ns = max(shared.ended_ns, end)
        phase.recorder.record(operation.kind, result.outcome, call.scheduled_start_ns, call.start_ns, end)
        self.workload.completed(phase.plan.phase, operation, result)
