"""Hands out operation numbers to the clients of a benchmark phase, and decides when the phase ends.

Each number is handed out once, in order. A phase ends when all numbers are used, when its time is over, or when it is
stopped; after that no operation begins. A planned operation that did not begin counts as *dropped* if it was due before
the end of the phase, and as *not started* otherwise.

Client threads call it without a lock, so its native methods must run no Python code while they change a counter.
"""

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.workload import OperationDispenserBase
from ycsbpy.config.shard import UNSHARDED, Shard

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.runner.pacing import Schedule


class PlannedOperationCounts(NamedTuple):
    """The number of operations planned for a phase, and how many of them were never sent.

    - ``dropped``: were due during the phase, but the clients had fallen behind.
    - ``not_started``: were not yet due when the phase ended.
    """

    planned: int
    dropped: int
    not_started: int


class OperationDispenser(OperationDispenserBase):
    """Hands out operation sequence numbers to the benchmark's clients. For each operation, a client:

    1. Takes a number (``next_operation_number``).
    2. Sleeps until the operation's start time (``rate_limited_start_ns``).
    3. Checks that the benchmark is still running (``try_begin_operation``).

    Arguments:

    - ``count``: the number of operations for this process, or ``None`` for no limit.
    - ``schedule``: the planned start times of the operations, across all processes.
    - ``shard``: selects the operations that belong to this process.
    - ``catch_up``: what to do with late operations: send them at once (``burst``), send them at twice the target rate
      (``paced``), or drop them (``none``).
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
