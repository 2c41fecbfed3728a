"""Runs the clients of a phase as coroutines on one event loop, for drivers whose calls are coroutines.

Only one coroutine runs at a time, so the counters, the schedule and the recorder need no locks.
"""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ycsbpy.ops import Operation, Result
from ycsbpy.runner.calls import abandoned, checked, method_table, raised, with_own_calls
from ycsbpy.runner.phase_state import NOT_STARTED, AnswerChecks, ClientsResult
from ycsbpy.runner.python_delays import DelayWatch
from ycsbpy.runner.read_modify_write import with_inner_times

if TYPE_CHECKING:
    from ycsbpy.drivers.base import Driver
    from ycsbpy.runner.calls import Methods
    from ycsbpy.runner.phase_state import PhaseState
    from ycsbpy.workload.key_order import Place

__all__ = ["run_coroutines"]

_YIELD_AFTER_NS = 1_000_000
"""After this time, each client yields to the event loop when its operation ends. Without that, a driver that answers
without waiting (``memory``) would block the progress display and Ctrl-C."""


async def run_coroutines(phase: PhaseState, driver: Driver) -> ClientsResult:
    """Run the clients of a phase and return when all have ended.

    A stop wakes the clients that wait for their next operation. A second stop also cancels the operations in flight.
    """
    methods = with_inner_times(method_table(driver, phase.workload), phase)
    methods = with_own_calls(methods, driver, phase.workload, phase.plan.phase)
    if phase.retries is not None:
        methods = phase.retries.coroutines(methods)
    clients = _Clients(phase, methods)
    tasks = [asyncio.create_task(clients.run_one()) for _ in range(phase.plan.busy_clients)]
    watchdog = asyncio.create_task(clients.stop_at_deadline()) if phase.dispenser.schedule else None

    def stopped() -> None:
        phase.dispenser.stop(phase.stop.reason, phase.clock.now_ns())
        if phase.retries is not None:
            phase.retries.stopped.set()
        for task in tasks if phase.stop.forced else list(clients.waiting):
            task.cancel()

    try:
        with phase.stop.listening(stopped), DelayWatch(lambda: phase.dispenser.begun, driver) as watch:
            await _all_done(tasks)
    finally:
        if watchdog is not None:
            watchdog.cancel()
    checks = clients.checks
    return ClientsResult(
        clients.ended_ns, checks.violations, checks.violation_example, client_load=watch.load, delays=watch
    )


class _Clients:
    """The clients of one phase."""

    def __init__(self, phase: PhaseState, methods: Methods) -> None:
        self.checks = AnswerChecks(phase.errors)
        self.ended_ns = phase.origin_ns
        self.waiting: set[asyncio.Task[None]] = set()
        """Clients that wait until their next operation is due."""
        self._phase = phase
        self._methods = methods
        self._yielded_ns = phase.origin_ns

    async def stop_at_deadline(self) -> None:
        """Wake the waiting clients at the time limit: with a low target, the next operation may be due long after."""
        dispenser = self._phase.dispenser
        if dispenser.deadline_ns is not None:
            await self._phase.clock.sleep_until_ns(dispenser.deadline_ns)
            dispenser.stop("time limit", dispenser.deadline_ns)
            for task in list(self.waiting):
                task.cancel()

    async def run_one(self) -> None:
        """Run one client: take operations and call the driver until the phase ends."""
        order = self._phase.workload.key_order
        place = None if order is None else order.place()
        try:
            await self._run(place)
        finally:
            if place is not None:
                place.leave()

    async def _run(self, place: Place | None) -> None:  # noqa: C901, PLR0912  more calls cost CPU
        shared, phase = self._phase, self._phase.plan.phase
        dispenser, workload, clock = shared.dispenser, shared.workload, shared.clock
        methods, check = self._methods, self.checks.check
        now_ns, record, schedule = clock.now_ns, shared.recorder.record, dispenser.schedule
        this_task = asyncio.current_task()
        assert this_task is not None
        while (number := dispenser.take()) is not None:
            operation = workload.draw(phase, number)
            kind = operation.kind
            if place is not None:
                place.take(operation)
            intended = 0
            if schedule is not None:
                intended = schedule.due_ns(number)
                if not await self._wait_until_due(this_task, operation, number, intended):
                    workload.completed(phase, operation, NOT_STARTED)
                    if this_task.cancelling():
                        return
                    await asyncio.sleep(0)
                    continue
            if place is not None and place.must_wait:
                await place.wait()
            start = now_ns()
            if not dispenser.begin(start):
                workload.completed(phase, operation, NOT_STARTED)
                return
            cancelled, begun = False, dispenser.begun
            try:
                result = await methods[kind](operation)
                result = result if type(result) is Result else checked(result)
            except asyncio.CancelledError:
                result, cancelled = abandoned(kind), True
            except Exception as error:  # noqa: BLE001  an error in a driver must not end the run
                result = raised(kind, error)
            end = now_ns()
            if result.outcome or workload.checks:
                result = check(workload, operation, result)
            record(operation.kind, result.outcome, intended, start, end)
            workload.completed(phase, operation, result)
            self.ended_ns = end
            if cancelled:
                return
            if dispenser.begun != begun:  # another client has run, so this one has waited
                self._yielded_ns = end
            elif end - self._yielded_ns >= _YIELD_AFTER_NS:
                await self._yield(end)

    async def _wait_until_due(self, task: asyncio.Task[None], operation: Operation, number: int, due_ns: int) -> bool:
        """Return False if the operation is too late to begin, or the task is cancelled."""
        phase = self._phase
        now_ns = phase.clock.now_ns()
        begins = phase.dispenser.start_ns(number, due_ns, now_ns)
        if begins is None:
            phase.give_up(operation, due_ns)
            return False
        if begins > now_ns:
            self.waiting.add(task)
            try:
                await phase.clock.sleep_until_ns(begins)
            except asyncio.CancelledError:
                return False
            finally:
                self.waiting.discard(task)
        return True

    async def _yield(self, now_ns: int) -> None:
        await asyncio.sleep(0)
        if self._yielded_ns < now_ns:  # otherwise another client has set it meanwhile
            self._yielded_ns = self._phase.clock.now_ns()


async def _all_done(tasks: list[asyncio.Task[None]]) -> None:
    """Wait for all tasks. A second stop may have cancelled some, also between two operations. If one raises (which is a
    bug) or the caller is cancelled, end the others first."""
    try:
        ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)
        for task in ended:
            if not task.cancelled():
                task.result()
    except BaseException:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        raise
