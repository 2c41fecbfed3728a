"""Runs the clients of a phase on one OS thread each, for drivers whose calls block.

An ordinary operation takes no lock: the dispenser and the recorder are native, and hold the GIL while they change their
state. A lock would form a convoy, in which each thread gets the lock while it lacks the GIL, and so blocks the next.
"""

import asyncio
import threading
import time
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import RunError, UsageError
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

    from ycsbpy._native.engine import TurnGate
    from ycsbpy.clock import Clock
    from ycsbpy.ops import Operation, Result
    from ycsbpy.runner.driver_calls import HandlersByOperationType
    from ycsbpy.runner.phase_state import PhaseState
    from ycsbpy.workload.base import Workload

_MAX_TURN_NS = 1_000_000
"""How long a client whose calls keep the GIL may run before it lets the others run. After 5 ms, Python would interrupt
it, often within a call, whose latency would then include the turns of all other clients."""
_YIELD_S = 1e-5
_MAX_BACKOFF_S = 0.01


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

    def end(reason: str, *, at_once: bool) -> None:
        phase.dispenser.stop(reason, phase.clock.now_ns())
        shared.stop()
        if phase.retries is not None:
            phase.retries.stopped.set()
        for client in clients if at_once else ():
            client.abandon_call(shared)

    with (
        phase.stop.listening(lambda: end(phase.stop.reason, at_once=phase.stop.forced)),
        phase.waking_at_turns(shared.wake_waiting_for_turn),
        shared.delays,
    ):
        _start_threads(clients, shared)
        try:
            await done
        except asyncio.CancelledError:
            end(INTERRUPT, at_once=True)
            raise
    if (error := shared.first_error) is not None:
        if not isinstance(error, Exception) or isinstance(error, _ThreadLimitError | UsageError):  # such as SystemExit
            raise error
        raise RunError(f"a client thread failed: {type(error).__name__}: {error}") from error
    ended_ns = max(client.ended_ns for client in clients)
    return FinalClientStats(ended_ns, client_bottleneck_detector=shared.delays)


def _start_threads(clients: list[_BlockingBenchmarkClient], shared: _ClientThreadCoordinator) -> None:
    """Start the clients' threads. If the system refuses one, end the phase with an error."""
    for started, client in enumerate(clients):
        try:
            threading.Thread(target=client.run, args=(shared,), daemon=True).start()
        except RuntimeError:
            error = _ThreadLimitError(
                f"each client of a blocking driver needs a thread, but the system has started only {started:,} of "
                f"{len(clients):,}; lower --threads, or raise the limits on processes and memory (ulimit -u, -v)"
            )
            for _ in clients[started:]:
                shared.on_thread_exit(error)
            return


class _ThreadLimitError(RunError):
    """The system has refused to start a client's thread."""


class _CallAbandonedError(Exception):
    """Ends a client thread whose call was abandoned by a forced stop."""


class _ClientThreadCoordinator:
    """The state that all client threads of a phase share."""

    def __init__(self, phase: PhaseState, running: int, all_ended: Callable[[], object]) -> None:
        self.delays = GilContentionWatch(phase.driver, phase.stopwatch)
        self.last_to_finish: _BlockingBenchmarkClient | None = None
        self.lock = threading.Lock()
        self.turnstile = threading.Lock()
        """Clients wait here after a full turn, so that the event loop does not queue behind them all for the GIL."""
        self.stopped = threading.Event()
        self.first_error: BaseException | None = None
        self._running = running
        self._all_ended = all_ended
        self._next_turn = threading.Event()

    def stop(self) -> None:
        self.stopped.set()
        self._next_turn.set()

    def wake_waiting_for_turn(self) -> None:
        waited_for, self._next_turn = self._next_turn, threading.Event()
        waited_for.set()

    def wait_for_turn(self, gate: TurnGate, clock: Clock) -> int:
        """Pass the gate of an interleaved sweep's turns, or wait for a stop, and return the time."""
        while True:
            next_turn, now_ns = self._next_turn, clock.now_ns()
            if self.stopped.is_set() or gate.try_begin(now_ns):
                return now_ns
            next_turn.wait()

    def lock_after_backoff(self) -> threading.Lock:
        """Return the lock once it is free, or has been taken for long. Queueing for it would start a convoy."""
        pause_s = _YIELD_S
        while self.lock.locked() and pause_s < _MAX_BACKOFF_S:
            time.sleep(pause_s := 2 * pause_s)
        return self.lock

    def on_thread_exit(self, error: BaseException | None) -> None:
        with self.lock:
            self._running -= 1
            last = self._running == 0
            self.first_error = self.first_error or error
        if error is not None:
            self.stop()
        if last:
            self._all_ended()


class _BlockingBenchmarkClient:
    """One client on its own thread."""

    def __init__(self, phase: PhaseState, workload: Workload) -> None:
        self.phase = phase
        self.workload = workload
        self._key_order_slot = None if workload.key_order is None else workload.key_order.new_client_handle()
        self.ended_ns = phase.origin_ns
        self._in_flight: list[tuple[Operation, int, int]] = []
        """The operation in flight, if any, with its due time and its start. Whoever pops it, this thread or
        ``abandon_call``, records its result."""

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
            operation, intended, start = self._in_flight.pop()
        except IndexError:
            return
        self._record_result(shared, operation, result_for_interrupted_op(operation.kind), intended, start)
        shared.on_thread_exit(None)

    def _run(self, shared: _ClientThreadCoordinator) -> None:
        phase, workload, slot, in_flight = self.phase, self.workload, self._key_order_slot, self._in_flight
        dispenser, now_ns, phase_kind = phase.dispenser, phase.clock.now_ns, phase.plan.phase
        methods = self._make_handlers()
        is_alone = phase.plan.active_client_count == 1
        gate = None if phase.turns is None else phase.turns.gate
        intended = turn_began = cpu_before_turn = 0
        while shared.first_error is None:
            if slot is None:
                if (number := dispenser.next_operation_number()) is None:
                    return
                operation = workload.draw(phase_kind, number)
            else:
                with shared.lock_after_backoff():
                    if (number := dispenser.next_operation_number()) is None:
                        return
                    slot.enqueue_operation(operation := workload.draw(phase_kind, number))
            if dispenser.schedule is not None:
                intended = dispenser.schedule.due_ns(number)
                if (begins := dispenser.rate_limited_start_ns(number, intended, now_ns())) is None:
                    phase.record_dropped_operation(operation, intended)
                    workload.completed(phase_kind, operation, NOT_STARTED_RESULT)
                    continue
                self._sleep_until(shared, begins)
            if slot is not None and slot.is_blocked_by_earlier_ops:
                slot.wait_blocking(shared.stopped)
            start = now_ns() if gate is None else shared.wait_for_turn(gate, phase.clock)
            if not dispenser.try_begin_operation(start):
                workload.completed(phase_kind, operation, NOT_STARTED_RESULT)
                return
            in_flight.append((operation, intended, start))
            self._record_result(shared, operation, self._call_driver(methods, operation), intended, start)
            if gate is not None:
                gate.finish(self.ended_ns)
            if shared.last_to_finish is not self:
                shared.last_to_finish, turn_began, cpu_before_turn = self, self.ended_ns, time.thread_time_ns()
            elif not is_alone and start - turn_began > _MAX_TURN_NS:
                shared.last_to_finish = None
                shared.delays.on_yield((time.thread_time_ns() - cpu_before_turn) / (self.ended_ns - turn_began))
                with shared.turnstile:
                    time.sleep(_YIELD_S)

    def _make_handlers(self) -> HandlersByOperationType:
        phase = self.phase
        methods = time_read_and_update_separately(make_dispatch_table(phase.driver, self.workload), phase)
        methods = phase.empty_reads.counting(methods, self.workload)
        methods = with_custom_operation_handlers(methods, phase.driver, self.workload, phase.plan.phase)
        return methods if phase.retries is None else phase.retries.add_retries_to_blocking_handlers(methods)

    def _sleep_until(self, shared: _ClientThreadCoordinator, deadline_ns: int) -> None:
        limit = self.phase.dispenser.deadline_ns
        if limit is not None:
            deadline_ns = min(deadline_ns, limit)
        while (left := deadline_ns - self.phase.clock.now_ns()) > 0:
            if shared.stopped.wait(left / NS_PER_SECOND):
                return

    def _call_driver(self, methods: HandlersByOperationType, operation: Operation) -> Result:
        try:
            return check_driver_return_type(methods[operation.kind](operation))
        except Exception as error:  # noqa: BLE001  an error in a driver must not end the run
            return result_from_exception(operation.kind, error)
        finally:
            try:
                self._in_flight.pop()
            except IndexError:
                raise _CallAbandonedError from None

    def _record_result(
        self, shared: _ClientThreadCoordinator, operation: Operation, result: Result, intended: int, start: int
    ) -> None:
        phase, workload = self.phase, self.workload
        end = self.ended_ns = phase.clock.now_ns()
        if result.outcome or workload.checks:
            with shared.lock_after_backoff():
                result = phase.checks.verify_and_log_errors(workload, operation, result)
        if not result.outcome:
            phase.returned.count(workload, operation, result)
        phase.recorder.record(operation.kind, result.outcome, intended, start, end)
        workload.completed(phase.plan.phase, operation, result)
