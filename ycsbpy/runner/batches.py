"""Groups consecutive operations into batches, each sent as one driver call.

A batch has ``batch.size`` operations; the last batch can have fewer. The first operation decides the kind (read,
insert, …) of the whole batch. Keys and values are generated as usual, so a load writes the same rows with or without
batching.

A batch is measured as one operation, such as ``BATCH_READ``. It gets the worst outcome among its records, except that a
partly applied write is ``UNKNOWN``.
"""

from typing import TYPE_CHECKING

from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import Operation, OpKind, Outcome, Result
from ycsbpy.workload.base import Workload
from ycsbpy.workload.table_override import inherit_table_override

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.ops import Phase


def check_batch_support(driver: DriverBase | type[DriverBase], workload: Workload) -> None:
    """Raise ``NotSupportedError`` if the driver or the workload does not support batches."""
    if not workload.batches:
        raise NotSupportedError("batch.size: this workload generates no batches; leave the setting out")
    if not driver.batches:
        raise NotSupportedError(f"batch.size: {driver.name} cannot send records in batches; leave the setting out")


def generate_batch(workload: Workload, phase: Phase, number: int, size: int, count: int | None) -> list[Operation]:
    """Generate the ``size`` single-record operations that make up batch ``number``.

    ``count``, if given, is the total number of records in the phase. The last batch is shortened so as not to exceed
    it.
    """
    first = number * size
    end = first + size if count is None else min(first + size, count)
    leading = workload.draw(phase, first)
    kind = OpKind(leading.kind)
    return [leading, *(workload.draw_as(kind, phase, later) for later in range(first + 1, end))]


def combine_results(results: Sequence[Result], *, is_write: bool) -> Result:
    """Combine the per-record results into one result for the batch."""
    worst = max(results, key=lambda result: result.outcome)
    some_done = any(result.outcome is Outcome.OK for result in results)
    if is_write and some_done and worst.outcome is Outcome.FAILED:
        return Result(Outcome.UNKNOWN, error=worst.error, detail=worst.detail)
    return Result(worst.outcome, error=worst.error, detail=worst.detail)


class BatchedWorkload(Workload):
    """Wraps a workload and groups its operations into batches."""

    def __init__(self, workload: Workload, size: int, count: int | None) -> None:
        """Group the operations of ``workload`` into batches of ``size``. ``count`` is the total number of records to
        process, or ``None`` for no limit."""
        self._workload = workload
        self._size = size
        self._count = count
        self._rows: dict[int, list[Operation]] = {}
        self._results: dict[int, Sequence[Result]] = {}
        self.table = workload.table
        self.checks = workload.checks
        self.blind_updates = workload.blind_updates

    def draw(self, phase: Phase, number: int) -> Operation:
        rows = self._rows[number] = generate_batch(self._workload, phase, number, self._size, self._count)
        return Operation(number, OpKind(rows[0].kind).batch, rows[0].key)

    def operations_in_batch(self, operation: Operation) -> list[Operation]:
        """Return the single-record operations in a batch."""
        return self._rows[operation.number]

    def results_in_batch(self, operation: Operation) -> Sequence[Result]:
        """Return the per-record results of a batch that has just ended."""
        return self._results[operation.number]

    def collect_batch_results(self, operation: Operation, results: Sequence[Result]) -> Result:
        """Combine a batch's per-record results into one result. The individual results are saved, to be passed to the
        wrapped workload later."""
        self._results[operation.number] = results
        if self._workload.absent_share:
            is_absent, rows = self._workload.asks_for_absent, self.operations_in_batch(operation)
            results = [
                Result(Outcome.OK) if result.outcome is Outcome.NOT_FOUND and is_absent(row) else result
                for row, result in zip(rows, results, strict=True)
            ]
        return combine_results(results, is_write=operation.kind != OpKind.BATCH_READ)

    def completed(self, phase: Phase, operation: Operation, result: Result) -> None:
        rows, results = self._rows.pop(operation.number), self._results.pop(operation.number, None)
        for index, row in enumerate(rows):
            self._workload.completed(phase, row, result if results is None else results[index])

    def check_rows(self, operation: Operation) -> list[tuple[Result, str]]:
        """Return the result of each answered record in a batch, with what is wrong with it, if anything."""
        answered = zip(self._rows[operation.number], self._results.get(operation.number, ()), strict=False)
        return [
            (result, self._workload.check(row, result))
            for row, result in answered
            if result.outcome in (Outcome.OK, Outcome.NOT_FOUND)
        ]

    def for_thread(self) -> BatchedWorkload:
        copy = inherit_table_override(self._workload, self._workload.for_thread())
        return BatchedWorkload(copy, self._size, self._count)
