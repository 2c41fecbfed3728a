"""Counts the reads that a plugin calls successful although it returns no record, which is less work than a real one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ycsbpy.drivers.abilities import BuiltFromSource
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.registry import database_of
from ycsbpy.ops import OpKind, Outcome, Result
from ycsbpy.runner.batches import BatchedWorkload

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.drivers.base import SyncDriver
    from ycsbpy.ops import Operation
    from ycsbpy.runner.driver_calls import HandlersByOperationType
    from ycsbpy.workload.base import Workload


class EmptyReads:
    """The count of one phase. ycsbpy's own drivers report a missing record as such, and a binding counts for itself."""

    def __init__(self, driver: Driver | SyncDriver) -> None:
        self.count = 0
        self._driver = driver
        real = driver.unwrapped
        is_ours = type(real).__module__.startswith("ycsbpy.")
        self._is_plugin = not is_ours and not isinstance(database_of(real), BuiltFromSource)

    def counting(self, handlers: HandlersByOperationType, workload: Workload) -> HandlersByOperationType:
        """Return a dispatch table whose reads are counted."""
        if not self._is_plugin:
            return handlers
        kinds = {OpKind.READ, OpKind.SCAN, OpKind.BATCH_READ}
        if self._driver.modifies_in_two_calls:  # a single call need not return what it has read
            kinds |= {OpKind.READ_MODIFY_WRITE, OpKind.BATCH_READ_MODIFY_WRITE}
        return tuple(self._wrap(call, workload) if kind in kinds else call for kind, call in enumerate(handlers))

    def _wrap(self, call: Callable[[Operation], Any], workload: Workload) -> Callable[[Operation], Any]:
        batches = workload if isinstance(workload, BatchedWorkload) else None

        def counted(operation: Operation, result: object) -> object:
            if workload.absent_share and workload.asks_for_absent(operation):
                return result
            if _is_empty(result) and (batches is None or any(map(_is_empty, batches.results_in_batch(operation)))):
                self.count += 1  # CPython switches no threads within this statement
            return result

        async def call_async(operation: Operation) -> object:
            return counted(operation, await call(operation))

        return call_async if isinstance(self._driver, Driver) else lambda operation: counted(operation, call(operation))


def _is_empty(result: object) -> bool:
    """Return whether a success has no record. A plugin may also return something that is no ``Result``."""
    return isinstance(result, Result) and not result.row and result.outcome is Outcome.OK and not any(result.rows or ())
