"""Calls the driver's method for each kind of operation, and turns exceptions and interruptions into results."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import bind_driver_methods
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.user_drivers import locate_mistake
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Operation, OpKind, Outcome, Phase, Result, error_name_for_exception
from ycsbpy.runner.batches import BatchedWorkload

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from ycsbpy.drivers.base import SyncDriver
    from ycsbpy.workload.base import Workload

INTERRUPTED_ERROR_NAME = "interrupted"
"""The error name of operations that were interrupted in flight."""

HandlersByOperationType = tuple["Callable[[Operation], Any]", ...]
"""The function that calls the driver for each operation kind, indexed by ``OpKind``. Each returns a coroutine or a
``Result``."""

_READ_KINDS = (OpKind.READ, OpKind.SCAN, OpKind.BATCH_READ)


def make_dispatch_table(driver: Driver | SyncDriver, workload: Workload) -> HandlersByOperationType:
    """Return a dispatch table with one function per operation kind, which calls the matching driver method."""
    if isinstance(workload, BatchedWorkload):
        return _make_batch_dispatch_table(driver, workload)
    update = driver.insert if workload.blind_updates else driver.update
    methods = bind_driver_methods(
        workload.table, driver.read, update, driver.insert, driver.scan, driver.read_modify_write, driver.delete
    )
    return tuple(
        _treat_empty_scan_as_not_found(driver, call) if kind == OpKind.SCAN else call
        for kind, call in enumerate(methods)
    )


def with_custom_operation_handlers(
    methods: HandlersByOperationType, driver: Driver | SyncDriver, workload: Workload, phase: Phase
) -> HandlersByOperationType:
    """Return the dispatch table, extended with the handlers for the operation types that the workload implements
    itself."""
    by_kind = {**dict(enumerate(methods)), **get_custom_operation_handlers(driver, workload, phase)}
    return tuple(by_kind.get(kind, _raise_unhandled_kind) for kind in range(len(workload.kind_names)))


def get_custom_operation_handlers(
    driver: Driver | SyncDriver, workload: Workload, phase: Phase
) -> Mapping[int, Callable[[Operation], Any]]:
    """Return the workload's replacements for the driver's standard methods, keyed by operation type. Raises
    ``NotSupportedError`` if there are any and the driver is not async."""
    custom = workload.own_calls(driver, phase)
    if custom and not isinstance(driver, Driver):
        raise NotSupportedError(f"the calls of {driver.name} block, and this workload needs coroutines")
    return custom


def _treat_empty_scan_as_not_found(
    driver: Driver | SyncDriver, scan: Callable[[Operation], Any]
) -> Callable[[Operation], Any]:
    async def call_async(op: Operation) -> Result:
        return _not_found_if_empty(await scan(op))

    return call_async if isinstance(driver, Driver) else lambda op: _not_found_if_empty(scan(op))


def _not_found_if_empty(result: Result) -> Result:
    """Convert an empty scan result to ``NOT_FOUND``. Scans start at a key that should exist, so at least one row is
    expected."""
    if result.outcome is Outcome.OK and result.rows is not None and not result.rows:
        return Result(Outcome.NOT_FOUND)
    return result


def _make_batch_dispatch_table(driver: Driver | SyncDriver, workload: BatchedWorkload) -> HandlersByOperationType:
    calls = {
        OpKind.BATCH_READ: driver.batch_read,
        OpKind.BATCH_UPDATE: driver.batch_insert if workload.blind_updates else driver.batch_update,
        OpKind.BATCH_INSERT: driver.batch_insert,
        OpKind.BATCH_READ_MODIFY_WRITE: driver.batch_read_modify_write,
        OpKind.BATCH_DELETE: driver.batch_delete,
    }
    table = workload.table

    async def call_async(op: Operation, call: Callable[..., Awaitable[Sequence[Result]]]) -> Result:
        return workload.collect_batch_results(op, await call(table, workload.operations_in_batch(op)))

    def blocking(op: Operation, call: Callable[..., Sequence[Result]]) -> Result:
        return workload.collect_batch_results(op, call(table, workload.operations_in_batch(op)))

    finish: Callable[..., Any] = call_async if isinstance(driver, Driver) else blocking

    def method(call: Callable[..., Any]) -> Callable[[Operation], Any]:
        return lambda op: finish(op, call)

    return tuple(method(calls[kind]) if kind in calls else _raise_unhandled_kind for kind in OpKind)


def _raise_unhandled_kind(op: Operation) -> Any:
    raise AssertionError(f"no call does operations of kind {op.kind}")


def check_driver_return_type(returned: object) -> Result:
    """Return a driver's return value unchanged, or raise ``TypeError`` if it is not a ``Result``."""
    if not isinstance(returned, Result):
        raise TypeError(f"the driver returned {returned!r:.80}, not a Result")
    return returned


def result_for_interrupted_op(kind: int) -> Result:
    """Return the result for an operation interrupted in flight: failed for a read, unknown for a write."""
    return Result(Outcome.FAILED if kind in _READ_KINDS else Outcome.UNKNOWN, error=INTERRUPTED_ERROR_NAME)


def result_from_exception(kind: int, error: BaseException) -> Result:
    """Convert a driver's exception to a result: failed for a read, unknown for a write.

    The driver contract forbids exceptions, but the run continues.
    """
    outcome = Outcome.FAILED if kind in _READ_KINDS else Outcome.UNKNOWN
    detail = locate_mistake(error) or str(error)
    if isinstance(error, TypeError) and "Result" in detail and "await" in detail:
        detail = "the methods of a Driver are coroutines; write async def, or subclass SyncDriver"
    return Result(outcome, error=error_name_for_exception(type(error).__name__), detail=detail)
