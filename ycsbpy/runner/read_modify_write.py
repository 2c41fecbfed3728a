"""Measures the read and the update of a read-modify-write separately.

ycsbpy's own report shows one latency for the whole operation. Output in the format of YCSB or go-ycsb also needs the
latencies of the two halves.
"""

from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.base import Driver
from ycsbpy.ops import Operation, OpKind, Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.drivers.base import SyncDriver
    from ycsbpy.runner.driver_calls import HandlersByOperationType
    from ycsbpy.runner.phase_state import PhaseState


def time_read_and_update_separately(methods: HandlersByOperationType, phase: PhaseState) -> HandlersByOperationType:
    """Return the operation handlers ``methods``, changed so that a read-modify-write also records separate latencies
    for its read and its update.

    Nothing changes if the driver reads and writes in one call.
    """
    driver = phase.driver
    if not driver.modifies_in_two_calls or phase.plan.batch_size > 1:
        return methods
    modify = (
        _make_async_rmw_handler(driver, phase)
        if isinstance(driver, Driver)
        else _make_blocking_rmw_handler(driver, phase)
    )
    return tuple(modify if kind == OpKind.READ_MODIFY_WRITE else method for kind, method in enumerate(methods))


def _make_async_rmw_handler(driver: Driver, phase: PhaseState) -> Callable[[Operation], Any]:
    table, now_ns, record = phase.workload.table, phase.clock.now_ns, _make_latency_recorder(phase)

    async def modify(op: Operation) -> Result:
        start = now_ns()
        read = await driver.read(table, op.key, op.fields)
        middle = now_ns()
        record(op, OpKind.READ, read, start, middle)
        if read.outcome is not Outcome.OK:
            return read
        written = await driver.update(table, op.key, op.values or {})
        record(op, OpKind.UPDATE, written, middle, now_ns())
        return written._replace(row=read.row)

    return modify


def _make_blocking_rmw_handler(driver: SyncDriver, phase: PhaseState) -> Callable[[Operation], Any]:
    table, now_ns, record = phase.workload.table, phase.clock.now_ns, _make_latency_recorder(phase)

    def modify(op: Operation) -> Result:
        start = now_ns()
        read = driver.read(table, op.key, op.fields)
        middle = now_ns()
        record(op, OpKind.READ, read, start, middle)
        if read.outcome is not Outcome.OK:
            return read
        written = driver.update(table, op.key, op.values or {})
        record(op, OpKind.UPDATE, written, middle, now_ns())
        return written._replace(row=read.row)

    return modify


def _make_latency_recorder(phase: PhaseState) -> Callable[[Operation, OpKind, Result, int, int], None]:
    """Return a function that records the latency of one half of a read-modify-write: the read or the update.

    As in YCSB, the response time of either half is measured from the scheduled start of the whole operation.
    """
    schedule, recorder = phase.dispenser.schedule, phase.inner_recorder

    def record(op: Operation, kind: OpKind, result: Result, start: int, end: int) -> None:
        intended = schedule.due_ns(op.number) if schedule is not None else 0
        recorder.record(kind, result.outcome, intended, start, end)

    return record
