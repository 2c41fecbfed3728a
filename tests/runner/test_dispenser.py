from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from ycsbpy._native import workload as native
from ycsbpy._native.workload import START_DELAY_TOLERANCE_NS
from ycsbpy.runner.dispenser import OperationDispenser, PlannedOperationCounts
from ycsbpy.runner.pacing import Schedule


def per_second(rate: int) -> Schedule:
    return Schedule(native.Schedule(period=(10**9, rate)), 0)


def test_numbers_go_out_once_and_in_order() -> None:
    dispenser = OperationDispenser(3)
    assert [dispenser.next_operation_number() for _ in range(5)] == [0, 1, 2, None, None]


def test_all_done_leaves_nothing() -> None:
    dispenser = OperationDispenser(2)
    while dispenser.next_operation_number() is not None:
        assert dispenser.try_begin_operation(0)
    dispenser.stop("interrupt", 99)
    assert dispenser.stopped_by == ""
    assert dispenser.count_unstarted() == PlannedOperationCounts(2, 0, 0)


def test_an_interrupt_without_a_schedule_drops_nothing() -> None:
    dispenser = OperationDispenser(10)
    dispenser.next_operation_number()
    dispenser.try_begin_operation(0)
    dispenser.next_operation_number()
    dispenser.stop("interrupt", 5)
    assert not dispenser.try_begin_operation(6)
    assert dispenser.next_operation_number() is None
    assert dispenser.count_unstarted() == PlannedOperationCounts(10, 0, 9)


def test_due_and_not_begun_is_dropped() -> None:
    dispenser = OperationDispenser(100, per_second(10), deadline_ns=1_000_000_000)
    for _ in range(4):
        dispenser.next_operation_number()
        assert dispenser.try_begin_operation(900_000_000)
    dispenser.next_operation_number()
    assert not dispenser.try_begin_operation(1_000_000_000)
    assert dispenser.stopped_by == "time limit"
    assert dispenser.count_unstarted() == PlannedOperationCounts(100, 6, 90)


def test_without_a_count_what_was_due_is_what_was_planned() -> None:
    dispenser = OperationDispenser(None, per_second(10), deadline_ns=1_000_000_000)
    for _ in range(4):
        dispenser.next_operation_number()
        dispenser.try_begin_operation(0)
    dispenser.stop("time limit", 1_000_000_000)
    assert dispenser.count_unstarted() == PlannedOperationCounts(10, 6, 0)


def test_late_operations_start_at_once_or_paced_or_never() -> None:
    """Ten operations a second, and at 1 s the first client is free again."""
    burst, paced, none = (OperationDispenser(100, per_second(10), catch_up=name) for name in ("burst", "paced", "none"))
    now = 10**9
    for number in range(9):
        due = number * 10**8
        assert burst.rate_limited_start_ns(number, due, now) == due
        assert paced.rate_limited_start_ns(number, due, now) == now - START_DELAY_TOLERANCE_NS + number * 10**8 // 2
        assert none.rate_limited_start_ns(number, due, now) is None
    assert none.late_operations_dropped == 9
    for dispenser in (paced, none):
        assert (
            dispenser.rate_limited_start_ns(20, now - START_DELAY_TOLERANCE_NS, now) == now - START_DELAY_TOLERANCE_NS
        )


def test_given_up_operations_are_dropped() -> None:
    dispenser = OperationDispenser(3, per_second(10), catch_up="none")
    while (number := dispenser.next_operation_number()) is not None:
        if dispenser.rate_limited_start_ns(number, number * 10**8, 150_000_000) is not None:
            assert dispenser.try_begin_operation(200_000_000)
    assert dispenser.count_unstarted() == PlannedOperationCounts(3, 2, 0)


@given(
    st.one_of(st.none(), st.integers(1, 50)),
    st.one_of(st.none(), st.integers(1, 1000)),
    st.one_of(st.none(), st.integers(0, 10**9)),
    st.lists(st.integers(0, 10**8), max_size=60),
    st.booleans(),
)
def test_what_begun_and_what_did_not_make_up_the_plan(
    count: int | None, rate: int | None, deadline: int | None, steps: list[int], interrupt: bool
) -> None:
    dispenser = OperationDispenser(count, per_second(rate) if rate else None, deadline)
    now = 0
    begun = 0
    for step in steps:
        now += step
        if dispenser.next_operation_number() is None:
            break
        begun += dispenser.try_begin_operation(now)
    if interrupt:
        dispenser.stop("interrupt", now)
    planned, dropped, not_started = dispenser.count_unstarted()
    assert dispenser.operations_begun == begun
    assert min(planned, dropped, not_started) >= 0
    assert planned == begun + dropped + not_started
    assert planned == count if count is not None else not_started == 0
