"""Draws the first operations of a phase early, so that the table can be prepared for them, and then hands them out.

``draw`` may advance counters, consume input or write files. So it is never called on trial: the clients send the very
operations that were held. It may also use objects that belong to its thread, so the same thread goes on calling it.
"""

from __future__ import annotations

import time
from copy import copy
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import RunError
from ycsbpy.ops import Operation, OpKind, Phase
from ycsbpy.runner.drawing_thread import DrawingThread
from ycsbpy.runner.engine_choice import why_workload_needs_db_results
from ycsbpy.runner.pacing import UNLIMITED_COUNT, count_due_operations
from ycsbpy.workload.table_override import inherit_table_override

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.workload.base import ColumnWatch, Workload

__all__ = ["HeldWorkload", "clone_operation_or_batch"]

_MAX_OPERATIONS = 1000
_MAX_BYTES = 16 << 20
_FIELD_OVERHEAD_BYTES = 100
_MAX_SECONDS = 0.5
"""Limits the wait for a slow ``draw``. It must fit into the shards' pause after a warm-up."""


class HeldWorkload:
    """Stands in for a workload during one phase. It returns the held operations, and shows all to ``columns``."""

    def __init__(self, workload: Workload, columns: ColumnWatch, *, uses_threads: bool = False) -> None:
        self.workload = workload
        self.checks = workload.checks
        self.completed = workload.completed
        self._ycsbpy_column_watch = columns
        self._observe = columns.observe
        self._held: dict[int, Operation | BaseException] = {}
        """The held operations by number. An exception of ``draw`` is raised when its operation is due."""
        self._held_bytes = 0
        self._holds_insert = False
        self._may_hold_more = True
        self._of_first_thread = self._copy_for_thread() if uses_threads else None
        self._ycsbpy_drawing_thread = DrawingThread() if uses_threads else None

    def __getattr__(self, name: str) -> Any:
        return getattr(self.workload, name)

    async def hold_first_operations(self, plan: PhasePlan) -> None:
        """Draw and hold operations: on the thread of the first client if clients have threads, or else on this one."""
        if self._ycsbpy_drawing_thread is None:
            self._hold_operations(plan)
        else:
            await self._ycsbpy_drawing_thread.call(partial(self._hold_operations, plan))

    def close(self) -> None:
        """Stop drawing, and end the thread unless a client has taken it over."""
        self._may_hold_more = False
        if self._ycsbpy_drawing_thread is not None:
            self._ycsbpy_drawing_thread.end_after(lambda: None)

    def _hold_operations(self, plan: PhasePlan) -> None:
        may_end_early = plan.time_limit_s is not None or plan.max_operations is None
        # A client's thread draws each operation after the one before is done, so a key may depend on the table's rows.
        ends_at_insert = may_end_early or self._ycsbpy_drawing_thread is not None
        limit = _MAX_OPERATIONS
        if why_workload_needs_db_results(self.workload) or (self.workload.appends_from and plan.phase == Phase.WARMUP):
            limit = 1  # the first operation follows no result, and is certain to be sent
        deadline_s = None
        for number in _record_numbers(plan):
            if not self._may_hold_more or len(self._held) >= limit or (ends_at_insert and self._holds_insert):
                return
            self._hold(plan, number, is_last=limit == 1)
            deadline_s = deadline_s or time.monotonic() + _MAX_SECONDS  # the first call may fill the user's caches
            if self._held_bytes >= _MAX_BYTES or time.monotonic() > deadline_s:
                self._may_hold_more = False

    def _hold(self, plan: PhasePlan, number: int, *, is_last: bool) -> None:
        source = self.workload if self._of_first_thread is None else self._of_first_thread
        first_of_batch = self._held.get(number - number % plan.batch_size)
        try:
            if isinstance(first_of_batch, Operation):
                operation = source.draw_as(OpKind(first_of_batch.kind), plan.phase, number)
            else:
                operation = source.draw(plan.phase, number)
            self._holds_insert |= operation.kind == OpKind.INSERT
        except (Exception, SystemExit) as error:
            if self._held:
                self._held[number] = error
                self._may_hold_more = False
                return
            if self._of_first_thread is not None and isinstance(error, Exception):  # as from a client's thread
                raise RunError(f"{type(error).__name__}: {error}") from error
            raise
        self._observe(operation)
        if is_last or not _can_be_cloned(operation):  # the next call may reuse its objects
            self._held[number] = operation
            self._may_hold_more = False
            return
        self._held[number] = clone_operation_or_batch(operation)
        self._held_bytes += len(operation.key)
        self._held_bytes += sum(len(value) + _FIELD_OVERHEAD_BYTES for value in (operation.values or {}).values())

    # -- for the clients

    def draw(self, phase: Phase, number: int) -> Operation:
        if number in self._held:
            return self._release(number)
        operation = self.workload.draw(phase, number)
        self._observe(operation)
        return operation

    def draw_as(self, kind: OpKind, phase: Phase, number: int) -> Operation:
        if number in self._held:
            return self._release(number)
        operation = self.workload.draw_as(kind, phase, number)
        self._observe(operation)
        return operation

    def _release(self, number: int) -> Operation:
        held = self._held.pop(number)
        if isinstance(held, BaseException):
            raise held
        return held

    def for_thread(self) -> HeldWorkload:
        """Return a thread's instance. The first gets the instance and the thread that drew the held operations."""
        own = self._copy_for_thread() if self._of_first_thread is None else self._of_first_thread
        other = HeldWorkload(own, self._ycsbpy_column_watch)
        other._held = self._held
        if self._of_first_thread is not None:
            other._ycsbpy_drawing_thread = self._ycsbpy_drawing_thread
        self._of_first_thread = None
        return other

    def _copy_for_thread(self) -> Workload:
        return inherit_table_override(self.workload, self.workload.for_thread())


def _record_numbers(plan: PhasePlan) -> Iterator[int]:
    """Yield the first numbers that this shard passes to ``draw``, and with batches to ``draw_as``."""
    for batch in plan.shard.to_global_operation_numbers(0, min(_MAX_OPERATIONS, count_due_operations(plan))):
        first = batch * plan.batch_size
        yield from range(first, min(first + plan.batch_size, plan.max_operations or UNLIMITED_COUNT))


def _can_be_cloned(operation: Operation) -> bool:
    if type(operation) is not Operation or operation.key is None:
        return False
    values = {} if operation.values is None else operation.values
    return isinstance(values, dict) and all(type(value) is bytes for value in values.values())


def clone_operation_or_batch(generated: Any) -> Any:
    """Copy an operation or a batch, because the workload may reuse its objects for the next operation."""
    if type(generated) is list:
        return [clone_operation_or_batch(row) for row in generated]
    if type(generated) is not Operation or generated.key is None:
        return generated
    return Operation(
        generated.number,
        generated.kind,
        generated.key,
        key_number=generated.key_number,
        fields=copy(generated.fields) if isinstance(generated.fields, list) else generated.fields,
        values=copy(generated.values) if isinstance(generated.values, dict) else generated.values,
        scan_length=generated.scan_length,
    )
