"""Converts between batch counts and record counts for a scenario's data load.

A load consists of steps, each with its own batch size. Writing one batch counts as one operation.
"""

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.measure.objectives import OperationLatencies


class DataLoadStepPlan(NamedTuple):
    """The number of records that a load step writes, and its batch size."""

    name: str
    records: int
    batch_size: int

    @property
    def batch_count(self) -> int:
        return -(-self.records // self.batch_size)


def batch_count_to_record_count(steps: Sequence[DataLoadStepPlan], operations: int) -> int:
    """Return the number of records in the first ``operations`` batches of a data load."""
    records = 0
    for step in steps:
        records += min(step.records, operations * step.batch_size)
        operations = max(0, operations - step.batch_count)
    return records


def record_count_to_batch_count(steps: Sequence[DataLoadStepPlan], records: int) -> int:
    """Return the number of batches needed to write the first ``records`` records of a data load."""
    operations = 0
    for step in steps:
        operations += min(step.batch_count, -(-records // step.batch_size))
        records = max(0, records - step.records)
    return operations


def mean_batch_sizes(records_by_kind: Mapping[str, int], series: Mapping[str, OperationLatencies]) -> dict[str, float]:
    """Return the mean number of records per successful batch, for each function that loads data.

    The record counts come from ``records_by_kind``, and the batch counts from the latency histograms in ``series``.
    Both are keyed by function name, and must cover the same period.
    """
    batches = {name: part.service.total for name, part in series.items()}
    return {name: records / (batches.get(name) or 1) for name, records in records_by_kind.items()}


class LoadedRecordCounter:
    """Converts a data load's running totals into the number of records written in each measurement interval.

    That number cannot be derived from the operation count, because each operation writes a batch of records. Some
    batches are not full, and a resumed load skips existing records.
    """

    def __init__(self) -> None:
        self._earlier: Mapping[str, int] = {}

    def count_newly_loaded_records(self, records_by_kind: Mapping[str, int]) -> dict[str, int]:
        """Return the number of records written since the previous call, given the running totals.

        Both mappings are keyed by the name of the scenario's load function.
        """
        earlier, self._earlier = self._earlier, records_by_kind
        return {name: records - earlier.get(name, 0) for name, records in records_by_kind.items()}


def mean_planned_batch_size(
    series: Mapping[str, OperationLatencies], steps: Sequence[DataLoadStepPlan], batch: int
) -> float:
    """Estimate the mean number of records per batch in a data load, assuming that every batch is full.

    Each step of the load can have its own batch size. For example, three batches of 100 users and one batch of 500
    orders give a mean of 200. If no batch has succeeded yet, return the default size ``batch``.
    """
    sizes = {step.name: step.batch_size for step in steps}
    batches = {name: series[name].service.total for name in sizes if name in series}
    if not any(batches.values()):
        return batch
    return sum(count * sizes[name] for name, count in batches.items()) / sum(batches.values())
