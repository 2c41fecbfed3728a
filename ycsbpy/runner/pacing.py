"""The schedule of a phase with a target rate: when each operation is due.

The schedule is fixed before the phase begins, however slow the database is. Response time counts from when an operation
was due, so it includes the delay caused by slow operations before it. Omitting that delay is called *coordinated
omission* (Gil Tene, "How NOT to measure latency", 2013).

The due times are computed in C++ (``ext/common/pacing``), so they are the same for the native engine and for clients in
Python."""

from dataclasses import replace
from fractions import Fraction
from typing import TYPE_CHECKING

from ycsbpy._native import workload as native
from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.load_steps import batch_count_to_record_count, record_count_to_batch_count

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.runner.plan import PhasePlan
    from ycsbpy.runner.trace_schedule import TraceSchedule

UNLIMITED_COUNT = 2**62
CATCH_UP_POLICIES = {
    "burst": native.BACKLOG_POLICY_SEND_AT_ONCE,
    "paced": native.BACKLOG_POLICY_DOUBLE_SEND_RATE,
    "none": native.BACKLOG_POLICY_DROP,
}
"""Maps each catch-up policy to its native constant. Operations more than ``START_DELAY_TOLERANCE_NS`` behind schedule
are sent at once (``burst``), sent at twice the target rate (``paced``), or dropped (``none``)."""

_MAX_WAIT_TIME_BUCKETS = 1000
_INT64_LIMIT = 2**63


def count_due_operations(plan: PhasePlan, *, spare: int = 0) -> int:
    """Return the most operations that this shard can begin, with ``spare`` more that are due after the time limit."""
    count = UNLIMITED_COUNT if plan.shard_operation_count is None else plan.shard_operation_count
    times = plan.trace_schedule or make_send_schedule(plan)
    if times is None or plan.time_limit_s is None:
        return count
    due = times.count_operations_due_before(round(plan.time_limit_s * NS_PER_SECOND))
    return min(count, plan.shard.operations_in_shard(due) + spare)


def make_send_schedule(plan: PhasePlan) -> native.Schedule | _BatchSendSchedule | None:
    """Build the schedule that gives each operation's send time, relative to the start of the phase. Return ``None`` if
    there is no target rate."""
    if len(plan.load_step_sizes) > 1 and plan.batch_size > 1:
        record_schedule = _make_schedule_for_target_rate(replace(plan, batch_size=1))
        return None if record_schedule is None else _BatchSendSchedule(record_schedule, plan)
    return _make_schedule_for_target_rate(plan)


def _make_schedule_for_target_rate(plan: PhasePlan) -> native.Schedule | None:
    if plan.stages:
        stages = [(stage.seconds, stage.start / plan.batch_size, stage.end / plan.batch_size) for stage in plan.stages]
        return native.Schedule(stages=stages, seed=plan.arrival_seed)
    if plan.target_rate is None:
        return None
    if not plan.target_rate > 0:
        raise ValueError(f"a rate has to be positive, not {plan.target_rate}")
    # repr gives the decimal number that the user wrote, not its binary approximation
    period = plan.batch_size * NS_PER_SECOND / Fraction(repr(plan.target_rate))
    if max(period.numerator, period.denominator) >= _INT64_LIMIT:
        period = period.limit_denominator(int(_INT64_LIMIT / (period + 1)))
    return native.Schedule(period=(period.numerator, period.denominator), seed=plan.arrival_seed)


class _BatchSendSchedule:
    """Computes the send times of a rate-limited load whose batches differ in size. Each batch is sent at the scheduled
    time of its first record. The methods match those of the C++ ``Schedule``."""

    def __init__(self, record_schedule: native.Schedule, plan: PhasePlan) -> None:
        self._record_schedule, self._plan = record_schedule, plan
        self.end_ns = record_schedule.end_ns

    def due_ns(self, batch_index: int) -> int:
        return self._record_schedule.due_ns(batch_count_to_record_count(self._plan.load_step_sizes, batch_index))

    def count_operations_due_before(self, offset_ns: int) -> int:
        return record_count_to_batch_count(
            self._plan.load_step_sizes, self._record_schedule.count_operations_due_before(offset_ns)
        )

    def interarrival_ns(self, number: int) -> int:
        return self.due_ns(number) - self.due_ns(number - 1) if number else 0

    def rate_at(self, offset_ns: int) -> float:
        """Return the target rate at ``offset_ns``, in full-size batches per second."""
        return self._record_schedule.rate_at(offset_ns) / self._plan.batch_size


class Schedule:
    """Maps operation numbers to absolute due times, for a phase that starts at ``start_ns``."""

    __slots__ = ("start_ns", "times")

    def __init__(self, times: native.Schedule | _BatchSendSchedule | TraceSchedule, start_ns: int) -> None:
        self.times = times
        self.start_ns = start_ns

    def due_ns(self, number: int) -> int:
        """Return the time at which operation ``number`` is due."""
        return self.start_ns + self.times.due_ns(number)

    def count_operations_due_before(self, now_ns: int) -> int:
        """Count the operations that are due before ``now_ns``."""
        return self.times.count_operations_due_before(now_ns - self.start_ns)

    def backlog_wait_histogram(self, unsent_operations: range, end_ns: int) -> Iterator[tuple[int, int]]:
        """Yield a histogram of how overdue the unsent operations were at ``end_ns``, as ``(wait_ns, count)`` pairs,
        longest first.

        To limit the number of pairs, consecutive operations are grouped, and each group reports its longest wait.
        """
        count = len(unsent_operations)
        groups = min(count, _MAX_WAIT_TIME_BUCKETS)
        for group in range(groups):
            begin, end = count * group // groups, count * (group + 1) // groups
            yield max(0, end_ns - self.due_ns(unsent_operations[begin])), end - begin
