"""The asyncio runner with a virtual clock: outcomes, pacing, waiting times, and all ways to end a phase."""

from __future__ import annotations

import asyncio
import itertools
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest
from concluding import run_phase
from phasekit import MS, OK, SECOND, Numbered, Scripted, go, taking

from ycsbpy.config.stages import parse_stages
from ycsbpy.config.values import Latency
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.summary import Interval, LatencyStats
from ycsbpy.ops import TOTAL, Operation, OpKind, Outcome, Phase, Result
from ycsbpy.report.export.go_ycsb_styles import build_stats_rows
from ycsbpy.runner.pacing import make_send_schedule
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.stop import StopSignal
from ycsbpy.testing import VirtualClock

if TYPE_CHECKING:
    from ycsbpy.measure.progress import PhaseProgress


class Watching(NullObserver):
    def __init__(self) -> None:
        self.seen: list[PhaseProgress] = []
        self.intervals: list[Interval] = []

    def progress(self, progress: PhaseProgress) -> None:
        self.seen.append(progress)

    def interval(self, interval: Interval) -> None:
        self.intervals.append(interval)


def test_closed_loop_without_a_target() -> None:
    clock = VirtualClock()
    summary = go(clock, PhasePlan(Phase.RUN, 1000, clients=4), taking(clock, 2 * MS))
    assert summary.accounting.ok == summary.accounting.planned == 1000
    assert summary.elapsed_ns == 500 * MS
    assert summary.throughput == 2000
    assert summary.series["READ"].response is None
    stats = LatencyStats.of(summary.series[TOTAL].service)
    assert (stats.count, stats.min_ns, stats.max_ns, stats.mean_ns) == (1000, 2 * MS, 2 * MS, 2 * MS)


def test_each_outcome_is_counted_apart_and_errors_are_named() -> None:
    clock = VirtualClock()
    answers = [
        OK,
        Result(Outcome.NOT_FOUND),
        Result(Outcome.FAILED, error="server_is_busy", detail="try later"),
        Result(Outcome.UNKNOWN, error="timeout"),
    ]

    async def answer(number: int) -> Result:
        await clock.sleep_ns(MS)
        return answers[number % 4]

    workload = Numbered(lambda number: OpKind.UPDATE if number % 4 == 3 else OpKind.READ)
    summary = go(clock, PhasePlan(Phase.RUN, 400, clients=3), answer, workload)
    done = summary.accounting
    assert (done.planned, done.ok, done.not_found, done.failed, done.unknown) == (400, 100, 100, 100, 100)
    assert set(summary.series) == {"READ", "READ-NOT_FOUND", "READ-FAILED", "UPDATE-UNKNOWN", TOTAL}
    assert summary.series[TOTAL].count == 100
    assert [(one.kind, one.outcome, one.error, one.count) for one in summary.errors] == [
        ("READ", "FAILED", "server_is_busy", 100),
        ("UPDATE", "UNKNOWN", "timeout", 100),
    ]
    assert summary.errors[0].example == "try later"
    assert len(workload.ended) == 400


def test_a_driver_that_raises_is_counted_and_the_run_goes_on() -> None:
    clock = VirtualClock()

    async def answer(number: int) -> Result:
        if number % 2:
            raise KeyError("a bug of the driver")
        return OK

    workload = Numbered(lambda number: OpKind.READ if number < 50 else OpKind.INSERT)
    summary = go(clock, PhasePlan(Phase.LOAD, 100, clients=2), answer, workload)
    assert (summary.accounting.ok, summary.accounting.failed, summary.accounting.unknown) == (50, 25, 25)
    assert {one.error for one in summary.errors} == {"raised_KeyError"}


def test_an_answer_that_is_not_a_result_is_a_failure() -> None:
    clock = VirtualClock()

    async def answer(number: int) -> Any:
        return OK if number < 50 else None

    summary = go(clock, PhasePlan(Phase.RUN, 100, clients=2), answer)
    assert (summary.accounting.ok, summary.accounting.failed) == (50, 50)
    assert [one.example for one in summary.errors] == ["the driver returned None, not a Result"]


def test_waiting_counts_one_stall() -> None:
    """1,000 operations per second for 10 s, with a database that does not respond for 2 s. Operations that were due in
    this time waited up to 2 s."""
    clock = VirtualClock()
    stall_from = clock.now_ns() + 4 * SECOND

    async def answer(_: int) -> Result:
        if stall_from <= clock.now_ns() < stall_from + 2 * SECOND:
            await clock.sleep_until_ns(stall_from + 2 * SECOND)
        await clock.sleep_ns(2_000)
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, 10_000, clients=1, target_rate=1000), answer)
    assert summary.accounting.ok == 10_000
    response = summary.series["READ"].response
    assert response is not None
    assert response.total == 10_000
    stats = LatencyStats.of(response, (50, 90, 99))
    assert stats.percentiles_ns[90] == pytest.approx(1.0 * SECOND, rel=0.02)
    assert stats.percentiles_ns[99] == pytest.approx(1.9 * SECOND, rel=0.02)
    service = LatencyStats.of(summary.series["READ"].service, (50, 99, 99.99))
    assert service.max_ns == pytest.approx(2 * SECOND, rel=0.01)
    assert service.percentiles_ns[99] == pytest.approx(2_000, rel=0.01)  # what omits the waiting sees nothing


@pytest.mark.parametrize("rate", [1, 10, 1000, 100_000])
@pytest.mark.parametrize("clients", [1, 7])
def test_the_rate_is_kept_in_every_second(rate: int, clients: int) -> None:
    clock = VirtualClock()
    starts: list[int] = []

    async def answer(_: int) -> Result:
        starts.append(clock.now_ns())
        await clock.sleep_ns(1000)
        return OK

    origin = clock.now_ns()
    count = min(rate * 10, 5_000)
    summary = go(clock, PhasePlan(Phase.RUN, count, clients=clients, target_rate=rate), answer)
    assert summary.accounting.ok == count
    assert starts == [origin + number * SECOND // rate for number in range(count)]
    response = summary.series["READ"].response
    assert response is not None
    assert response.max_ns == 1000


@pytest.mark.parametrize("seed", [None, 7])
def test_stages_start_operations_when_they_are_due(seed: int | None) -> None:
    clock = VirtualClock()
    starts: list[int] = []

    async def answer(_: int) -> Result:
        starts.append(clock.now_ns())
        await clock.sleep_ns(MS)
        return OK

    watching, origin = Watching(), clock.now_ns()
    stages = parse_stages(["2s:100", "0s:0", "3s:0", "0s:50", "2s:50"])
    plan = PhasePlan(Phase.RUN, None, clients=50, time_limit_s=7, stages=stages, arrival_seed=seed)
    times = make_send_schedule(plan)
    assert times is not None
    plan = replace(plan, max_operations=times.count_operations_due_before(times.end_ns))
    summary = go(clock, plan, answer, observer=watching)
    assert starts == [origin + times.due_ns(number) for number in range(summary.accounting.ok)]
    assert summary.accounting.ok == summary.accounting.planned == (200 if seed is None else pytest.approx(200, abs=60))
    assert (summary.stopped_by, summary.problems, summary.seconds) == ("", (), 7)
    assert summary.due_rate == summary.throughput == summary.accounting.ok / 7
    assert summary.targets == ((0, 0), (2, 100), (2, 0), (5, 0), (5, 50), (7, 50))
    assert [summary.target_at(at) for at in (1, 3, 6, 8)] == [50, 0, 50, 0]
    assert [progress.target for progress in watching.seen[:6]] == [25, 75, 0, 0, 0, 50]


@pytest.mark.parametrize(("catch_up", "in_next_second"), [("burst", 3000), ("paced", 2000), ("none", 1000)])
@pytest.mark.parametrize("clients", [1, 16])
@pytest.mark.long
def test_after_a_stall_operations_catch_up_as_wished(catch_up: str, in_next_second: int, clients: int) -> None:
    """1000 a second for 6 s, and the database stands still from 1 s to 3 s."""
    clock = VirtualClock()
    origin = clock.now_ns()
    starts: list[int] = []

    async def answer(_: int) -> Result:
        starts.append(clock.now_ns() - origin)
        if SECOND <= clock.now_ns() - origin < 3 * SECOND:
            await clock.sleep_until_ns(origin + 3 * SECOND)
        return OK

    workload = Numbered(lambda _: OpKind.INSERT)
    plan = PhasePlan(Phase.RUN, 6000, clients=clients, target_rate=1000, catch_up=catch_up)
    summary = go(clock, plan, answer, workload)
    assert sum(3 * SECOND <= start < 4 * SECOND for start in starts) == pytest.approx(in_next_second, rel=0.02)
    done = summary.accounting
    assert (done.planned, done.dropped, done.not_started) == (6000, 6000 - done.ok, 0)
    assert done.dropped == (2000 - clients - 10 if catch_up == "none" else 0)
    assert len(workload.ended) == 6000
    response = summary.series[TOTAL].response
    assert response is not None
    assert response.total == 6000
    assert response.max_ns == pytest.approx(2 * SECOND, rel=0.01)


def test_a_short_run_is_not_faster_than_its_target() -> None:
    clock = VirtualClock()
    summary = go(clock, PhasePlan(Phase.RUN, 10, target_rate=10), taking(clock, MS))
    assert summary.throughput == 10


def test_too_few_clients_for_the_rate_show_as_waiting_and_as_dropped() -> None:
    clock = VirtualClock()
    plan = PhasePlan(Phase.RUN, None, clients=1, target_rate=1000, time_limit_s=10)
    summary = go(clock, plan, taking(clock, 2 * MS))
    assert summary.stopped_by == "time limit"
    assert summary.accounting.ok == 5000
    assert summary.accounting.dropped == 5000
    assert summary.accounting.planned == 10_000
    response = summary.series["READ"].response
    assert response is not None
    assert response.max_ns == pytest.approx(5 * SECOND, rel=0.01)


def test_dropped_operations_count_for_latencies_but_not_for_the_rate() -> None:
    clock, watching = VirtualClock(), Watching()
    plan = PhasePlan(
        Phase.RUN, None, clients=1, target_rate=1000, time_limit_s=10, catch_up="none", report_interval_s=5
    )
    summary = go(clock, plan, taking(clock, 10 * MS), observer=watching)
    assert summary.accounting.dropped > 8000
    figures = [summary.glance(), *summary.glances(), *(window.glance() for window in summary.windows[:10])]
    figures += [interval.glance() for interval in watching.intervals]
    rates = [each.rate for each in figures] + [row["rate"] for row in summary._build_operation_stats_rows()]
    assert rates == [pytest.approx(100, abs=1)] * len(rates)
    assert "100 ops/s" in repr(summary)


def test_a_stall_at_the_end_is_in_the_response_times() -> None:
    """1,000 operations per second for 5 s. The database does not respond in the second half, so half of the operations
    waited."""
    clock = VirtualClock()
    stall_from = clock.now_ns() + 2500 * MS

    async def answer(_: int) -> Result:
        await clock.sleep_ns(MS)
        if clock.now_ns() >= stall_from:
            await clock.sleep_until_ns(stall_from + 2500 * MS)
        return OK

    workload = Numbered(lambda number: OpKind.UPDATE if number % 4 == 0 else OpKind.READ)
    summary = go(clock, PhasePlan(Phase.RUN, None, clients=10, target_rate=1000, time_limit_s=5), answer, workload)
    dropped = summary.accounting.dropped
    assert dropped == pytest.approx(2490, abs=5)
    response = summary.series[TOTAL].response
    assert response is not None
    assert response.total == 5000
    stats = LatencyStats.of(response, (50, 75, 99))
    assert stats.percentiles_ns[75] == pytest.approx(1250 * MS, rel=0.02)
    assert stats.percentiles_ns[99] == pytest.approx(2450 * MS, rel=0.02)
    reads = summary.series["READ"].response
    assert reads is not None
    assert reads.total == pytest.approx(3750, abs=5)
    [row] = [row for row in build_stats_rows(summary.series, 5, Latency.INTENDED, (50,)) if TOTAL in row.name]
    assert row.rate == summary.accounting.ok / 5


@pytest.mark.parametrize("target", [None, 0.1, 1.0, 300.0])
def test_the_time_limit_ends_a_run_on_time(target: float | None) -> None:
    clock = VirtualClock()
    plan = PhasePlan(Phase.RUN, 10**9, clients=5, target_rate=target, time_limit_s=3)
    summary = go(clock, plan, taking(clock, 10 * MS))
    assert summary.stopped_by == "time limit"
    assert 3 * SECOND <= summary.elapsed_ns <= 3 * SECOND + 10 * MS
    assert summary.accounting.adds_up
    assert summary.accounting.planned == 10**9
    assert summary.accounting.ok == (1500 if target is None else max(1, target * 3))
    assert summary.accounting.dropped == 0


def test_an_interrupt_waits_for_what_is_in_flight() -> None:
    clock = VirtualClock()
    stop = StopSignal()

    async def answer(number: int) -> Result:
        await clock.sleep_ns(10 * MS)
        if number == 20:
            stop.request()
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, 1000, clients=4), answer, stop=stop)
    assert summary.stopped_by == "interrupt"
    assert summary.accounting.ok == 24
    assert summary.accounting.not_started == 1000 - 24


def test_a_second_interrupt_gives_up_what_is_in_flight() -> None:
    clock = VirtualClock()
    stop = StopSignal()

    async def answer(number: int) -> Result:
        if number == 9:
            stop.request()
            stop.request()
        if number > 5:
            await clock.sleep_ns(3600 * SECOND)
        return OK

    workload = Numbered(lambda number: OpKind.INSERT if number % 2 else OpKind.READ)
    summary = go(clock, PhasePlan(Phase.RUN, 1000, clients=4), answer, workload, stop=stop)
    done = summary.accounting
    assert (done.ok, done.failed, done.unknown) == (6, 2, 2)
    assert {one.error for one in summary.errors} == {"interrupted"}
    assert done.adds_up


def test_a_second_interrupt_between_two_operations_ends_the_phase_normally() -> None:
    clock = VirtualClock()
    stop = StopSignal()

    async def answer(number: int) -> Result:
        await clock.sleep_ns(10 * MS)
        if number == 3:
            stop.request()
            stop.request()
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, 1000, clients=1), answer, stop=stop)
    assert (summary.stopped_by, summary.accounting.ok, summary.accounting.not_started) == ("interrupt", 4, 996)


def test_an_interrupt_wakes_those_who_wait_for_their_turn() -> None:
    clock = VirtualClock()
    stop = StopSignal()
    workload = Numbered(lambda _: OpKind.INSERT)

    async def answer(number: int) -> Result:
        if number == 3:
            stop.request()
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, 100, clients=8, target_rate=1), answer, workload, stop=stop)
    assert summary.accounting.ok == 4
    assert summary.accounting.not_started == 96
    assert summary.elapsed_ns == 3 * SECOND
    # inserts that were drawn and never began are handed back, or their keys would hold up the acknowledged ones
    assert sorted(number for number, outcome in workload.ended if outcome is Outcome.FAILED) == list(range(4, 11))


def test_one_interrupt_is_enough_if_the_stores_do_not_answer() -> None:
    clock = VirtualClock()
    stop = StopSignal()

    async def answer(number: int) -> Result:
        if number == 3:
            stop.request()
        if number >= 3:
            await clock.sleep_ns(100 * SECOND)
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, 100, clients=2), answer, stop=stop)
    assert summary.elapsed_ns < 10 * SECOND
    assert (summary.stopped_by, summary.accounting.ok, summary.accounting.failed) == ("interrupt", 3, 1)


def test_a_request_from_before_stops_the_phase_at_once() -> None:
    clock = VirtualClock()
    stop = StopSignal()
    stop.request()
    summary = go(clock, PhasePlan(Phase.RUN, 100, clients=8), taking(clock, MS), stop=stop)
    assert summary.accounting.not_started == 100


@pytest.mark.parametrize("target", [None, 500.0])
def test_windows_and_intervals_add_up_to_the_total(target: float | None) -> None:
    clock = VirtualClock()
    watching = Watching()
    plan = PhasePlan(Phase.RUN, 6400, clients=5, target_rate=target, report_interval_s=2.5)
    summary = go(clock, plan, taking(clock, 7 * MS), observer=watching)
    windows = summary.windows
    assert sum(window.series["READ"].count for window in windows if window.series) == 6400
    assert windows[0].start_ns == 0
    assert all(one.end_ns == other.start_ns for one, other in itertools.pairwise(windows))
    if target is not None:
        assert all(window.series["READ"].response is not None for window in windows)
        assert {window.series["READ"].count for window in windows[1:-1] if window.seconds == 1} == {500}
    assert [round(one.end_ns / SECOND, 1) for one in watching.intervals][:3] == [2.5, 5.0, 7.5]
    seen = 0
    for one in watching.intervals:
        seen += one.window["READ"].count
        assert one.total["READ"].count == seen
    assert watching.seen[-1].planned == 6400


def test_clients_go_on_if_an_interval_takes_longer_to_print_than_it_lasts() -> None:
    clock = VirtualClock()

    class Slow(Watching):
        def interval(self, interval: Interval) -> None:
            super().interval(interval)
            assert len(self.intervals) < 100
            clock.advance(15 * MS)

    watching = Slow()
    summary = go(clock, PhasePlan(Phase.RUN, 20, report_interval_s=0.01), taking(clock, 2 * MS), observer=watching)
    assert summary.accounting.ok == 20
    assert watching.intervals


def test_an_interval_that_ends_while_progress_is_shown_is_printed() -> None:
    clock = VirtualClock()

    class Slow(Watching):
        def progress(self, progress: PhaseProgress) -> None:
            if progress.elapsed_ns == 9 * SECOND:
                clock.advance(2 * SECOND)

    watching = Slow()
    go(clock, PhasePlan(Phase.RUN, 200, target_rate=10, report_interval_s=10), taking(clock, MS), observer=watching)
    assert [round(one.end_ns / SECOND) for one in watching.intervals] == [9]


@pytest.mark.release
def test_a_long_run_keeps_all_windows() -> None:
    clock, watching = VirtualClock(), Watching()
    plan = PhasePlan(Phase.RUN, None, clients=1, time_limit_s=5000)
    summary = go(clock, plan, taking(clock, 10 * SECOND), observer=watching)
    assert 4999 <= len(summary.windows) <= 5001
    assert all(one.end_ns == other.start_ns for one, other in itertools.pairwise(summary.windows))
    assert sum(window.glance().count for window in summary.windows) == 500
    assert len(watching.seen) >= 4999


def test_data_that_is_wrong_is_a_failure() -> None:
    class Checking(Numbered):
        checks = True

        def check(self, operation: Operation, result: Result) -> str:
            return "should be seven" if operation.number == 7 else ""

    clock = VirtualClock()
    summary = go(clock, PhasePlan(Phase.RUN, 10), taking(clock, MS), Checking())
    assert summary.integrity_violations == 1
    assert summary.integrity_example == "should be seven"
    assert (summary.accounting.ok, summary.accounting.failed) == (9, 1)


@pytest.mark.parametrize(("takes_ns", "operations"), [(MS // 10, 10 + 3), (20 * MS, 1 + 3)])
def test_a_driver_that_never_waits_leaves_room_for_others(takes_ns: int, operations: int) -> None:
    """For example for Ctrl-C. The first client runs for a millisecond, and then each client ends its operation."""
    clock = VirtualClock()
    stop = StopSignal()

    async def answer(number: int) -> Result:
        if number == 0:
            asyncio.get_running_loop().call_soon(stop.request)
        clock.advance(takes_ns)
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, 1000, clients=4), answer, stop=stop)
    assert summary.accounting.ok == operations


def test_cancelling_the_phase_ends_its_clients() -> None:
    clock = VirtualClock()

    async def main() -> None:
        phase = asyncio.create_task(
            run_phase(PhasePlan(Phase.RUN, 100, clients=3), Numbered(), Scripted(taking(clock, SECOND)), clock)
        )
        await clock.sleep_ns(SECOND // 2)
        phase.cancel()
        with pytest.raises(asyncio.CancelledError):
            await phase
        assert len(asyncio.all_tasks()) == 1

    clock.run(main())


def test_a_phase_does_not_go_on_without_its_monitor() -> None:
    class Broken(NullObserver):
        def progress(self, progress: PhaseProgress) -> None:
            raise KeyError("a bug")

    clock = VirtualClock()
    workload = Numbered()
    with pytest.raises(KeyError, match="a bug"):
        go(clock, PhasePlan(Phase.RUN, 1000, clients=1), taking(clock, 300 * MS), workload, observer=Broken())
    assert len(workload.ended) == 4  # the last was in flight at the first report
