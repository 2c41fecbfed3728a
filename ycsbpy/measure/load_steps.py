"""Turns the operations of a scenario's load into records. An operation is a block, and each step has its own size."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

__all__ = ["StepSize", "mean_blocks", "operations_for", "records_in"]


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
