"""Hands out operation numbers to the clients of a benchmark phase, and decides when the phase ends. Not thread-safe.

Each number is handed out once, in order. A phase ends when all numbers are used, when its time is over, or when it is
stopped; after that no operation begins. A planned operation that did not begin counts as *dropped* if it was due before
the end of the phase, and as *not started* otherwise.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.workload import OperationDispenserBase
from ycsbpy.config.shard import UNSHARDED, Shard

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.runner.pacing import Schedule

__all__ = ["OperationDispenser", "PlannedOperationCounts"]


class PlannedOperationCounts(NamedTuple):
    """The number of operations planned for a phase, and how many of them were never sent.

    - ``dropped``: were due during the phase, but the clients had fallen behind.
    - ``not_started``: were not yet due when the phase ended.
    """

    planned: int
    dropped: int
    not_started: int


class OperationDispenser(OperationDispenserBase):
    """Hands out operation numbers to the clients of a phase.

    A client calls ``next_operation_number`` for a number, and waits until ``rate_limited_start_ns``. It then calls
    ``try_begin_operation``, which fails if the phase has ended.

    - ``shard``: this process's share of the phase. Only its operations are handed out and counted.
    - ``count``: the number of operations in the shard, or ``None`` for no limit.
    - ``schedule``: the due times of the operations of all shards.
    - ``catch_up``: whether operations more than ``LATE_THRESHOLD_NS`` late are sent at once (``burst``), sent at twice
      the target rate (``paced``), or dropped (``none``).
    """

    __slots__ = ()
    schedule: Schedule | None
    shard: Shard

    def __init__(
        self,
        count: int | None,
        schedule: Schedule | None = None,
        deadline_ns: int | None = None,
        shard: Shard = UNSHARDED,
        catch_up: str = "burst",
    ) -> None:
        super().__init__(count, schedule, deadline_ns, shard, catch_up)

    def count_unstarted(self) -> PlannedOperationCounts:
        """Count the operations that did not begin. Call this after the end of the phase."""
        due = self.operations_begun + self.late_operations_dropped
        if self.schedule is not None and self.stopped_by:
            due = max(
                due, self.shard.operations_in_shard(self.schedule.count_operations_due_before(self.stopped_at_ns))
            )
            if self.max_operations is not None:
                due = min(due, self.max_operations)
        planned = due if self.max_operations is None else self.max_operations
        return PlannedOperationCounts(planned, due - self.operations_begun, planned - due)

    def backlog_wait_histogram(self) -> Iterable[tuple[int, int]]:
        """Return how long the overdue, unsent operations had waited when the phase ended, as ``(wait_ns, count)``
        pairs.

        Operations that were already discarded during the phase for being late are excluded.
        """
        if self.schedule is None:
            return ()
        numbers = self.shard.to_global_operation_numbers(
            self.operations_begun + self.late_operations_dropped,
            self.count_unstarted().dropped - self.late_operations_dropped,
        )
        return self.schedule.backlog_wait_histogram(numbers, self.stopped_at_ns)
