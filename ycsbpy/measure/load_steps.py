"""Turns the operations of a scenario's load into records. An operation is a block, and each step has its own size."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.objectives import Timed
    from ycsbpy.measure.summary import Summary

__all__ = ["StepSize", "mean_batch", "mean_blocks", "operations_for", "records_in", "with_loaded_records"]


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


def mean_blocks(steps: Sequence[StepSize]) -> dict[str, float]:
    """The average records in an operation of each step; empty if each record is an operation."""
    if all(step.block == 1 for step in steps):
        return {}
    return {step.name: step.records / step.operations for step in steps if step.records}


def mean_batch(series: Mapping[str, Timed], steps: Sequence[StepSize], batch: int) -> float:
    """The average size of the successful blocks in ``series``; ``batch`` if there are none."""
    sizes = {step.name: step.block for step in steps}
    blocks = {name: series[name].service.total for name in sizes if name in series}
    if not any(blocks.values()):
        return batch
    return sum(count * sizes[name] for name, count in blocks.items()) / sum(blocks.values())


def with_loaded_records(summary: Summary, steps: Sequence[StepSize]) -> Summary:
    """Add the records of each step to the result of a killed process, which has only reported its operations."""
    if not mean_blocks(steps):
        return summary
    blocks = {name: ended.ok for name, ended in summary.by_kind.items()}
    records = {step.name: min(step.records, blocks.get(step.name, 0) * step.block) for step in steps}
    short_batch = summary.accounting.ok * summary.batch - sum(records.values())
    return replace(summary, records_by_kind=records, short_batch=short_batch)
