"""Turns the operations of a scenario's load into records. An operation is a block, and each step has its own size."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.objectives import Timed

__all__ = ["RecentRecords", "StepSize", "mean_batch", "mean_blocks", "operations_for", "records_in"]


class StepSize(NamedTuple):
    """How many ``records`` a step has to write, and how many of them are one ``block``."""

    name: str
    records: int
    block: int

    @property
    def operations(self) -> int:
        return -(-self.records // self.block)


def records_in(steps: Sequence[StepSize], operations: int) -> int:
    """The records in so many of the first operations of a load."""
    records = 0
    for step in steps:
        records += min(step.records, operations * step.block)
        operations = max(0, operations - step.operations)
    return records


def operations_for(steps: Sequence[StepSize], records: int) -> int:
    """The operations that have one of so many first records of a load."""
    operations = 0
    for step in steps:
        operations += min(step.operations, -(-records // step.block))
        records = max(0, records - step.records)
    return operations


def mean_blocks(records_by_kind: Mapping[str, int], series: Mapping[str, Timed]) -> dict[str, float]:
    """The average records in a successful operation of each step. Both arguments must cover the same period."""
    blocks = {name: part.service.total for name, part in series.items()}
    return {name: records / (blocks.get(name) or 1) for name, records in records_by_kind.items()}


class RecentRecords:
    """Tells how many records each window or interval has loaded. The plan cannot tell that: the last block of a step is
    short, and a continued load leaves out the records that exist."""

    def __init__(self) -> None:
        self._earlier: Mapping[str, int] = {}

    def take(self, records_by_kind: Mapping[str, int]) -> dict[str, int]:
        """The records of each step since the previous call. ``records_by_kind`` counts since the load began."""
        earlier, self._earlier = self._earlier, records_by_kind
        return {name: records - earlier.get(name, 0) for name, records in records_by_kind.items()}


def mean_batch(series: Mapping[str, Timed], steps: Sequence[StepSize], batch: int) -> float:
    """The average planned size of the successful blocks in ``series``; ``batch`` if there are none."""
    sizes = {step.name: step.block for step in steps}
    blocks = {name: series[name].service.total for name in sizes if name in series}
    if not any(blocks.values()):
        return batch
    return sum(count * sizes[name] for name, count in blocks.items()) / sum(blocks.values())
