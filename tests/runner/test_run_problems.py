"""What a finished phase is told to mean, and the phases that are ended early. On a virtual clock."""

from __future__ import annotations

import threading
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
from phasekit import MS, OK, SECOND, Numbered, go, taking

from ycsbpy.conclusion.phase_problems import find_problems
from ycsbpy.config.stages import parse_stages
from ycsbpy.config.values import AllowedErrors
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.count_types import Accounting, ErrorCount
from ycsbpy.measure.problems import ProblemKind, has_problem
from ycsbpy.measure.skipped_records import SKIPPED_RECORDS_COUNTER_NAME
from ycsbpy.measure.summary import LostStore, summary_from_counts, to_raw_phase_counts
from ycsbpy.ops import OpKind, Outcome, Phase, Result
from ycsbpy.runner.client_estimate import _format_max_rate, has_stall_or_slowdown
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.run_monitor import PhaseMonitor
from ycsbpy.runner.run_problems import commonest_error, describe_top_error
from ycsbpy.runner.stop import StopSignal
from ycsbpy.testing import VirtualClock

if TYPE_CHECKING:
    from ycsbpy.measure.progress import PhaseProgress


class Told:
    """An observer that keeps what it is told."""

    def __init__(self) -> None:
        self.lines: list[str] = []

    def progress(self, progress: PhaseProgress) -> None: ...

    def interval(self, interval: object) -> None: ...

    def problem(self, problem: object) -> None:
        self.lines.append(str(problem))


@pytest.mark.parametrize(("missing", "fails"), [(1000, True), (11, True), (10, False), (0, False)])
def test_a_run_that_finds_no_records_has_failed(missing: int, fails: bool) -> None:
    clock, told = VirtualClock(), Told()

    async def answer(number: int) -> Result:
        await clock.sleep_ns(10 * MS)
        return Result(Outcome.NOT_FOUND) if number < missing else OK

    summary = go(clock, PhasePlan(Phase.RUN, 1000, clients=2, missing_records_are_errors=True), answer, observer=told)
    assert [problem.exit_code for problem in summary.problems] == [1] * fails
    if fails:
        assert f"{missing:,} of 1,000 operations found no record" in str(summary.problems[0])
        assert "recordcount" in str(summary.problems[0])
    if missing in (0, 1000):
        assert len(told.lines) == bool(missing)  # while the run goes on, and once


def test_inserts_do_not_hide_that_reads_find_nothing() -> None:
    clock = VirtualClock()

    async def answer(number: int) -> Result:
        return Result(Outcome.NOT_FOUND) if number % 200 == 0 else OK

    workload = Numbered(lambda number: OpKind.READ if number % 200 == 0 else OpKind.INSERT)
    summary = go(clock, PhasePlan(Phase.RUN, 1000, missing_records_are_errors=True), answer, workload)
    assert "5 of 5 operations found no record" in summary.problems[0].text


def test_records_may_be_missing_where_others_delete_them() -> None:
    clock = VirtualClock()

    async def answer(_: int) -> Result:
        return Result(Outcome.NOT_FOUND)

    assert go(clock, PhasePlan(Phase.RUN, 1000), answer).problems == ()


def test_a_load_that_ends_early_has_failed() -> None:
    clock = VirtualClock()
    summary = go(clock, PhasePlan(Phase.LOAD, 500_000, clients=2, time_limit_s=2), taking(clock, MS))
    assert [problem.exit_code for problem in summary.problems] == [1]
    assert "4,000 of 500,000 records were loaded" in summary.problems[0].text
    assert go(clock, PhasePlan(Phase.RUN, 500_000, clients=2, time_limit_s=2), taking(clock, MS)).problems == ()


def test_failed_operations_are_a_problem_unless_they_are_allowed() -> None:
    clock = VirtualClock()

    async def answer(number: int) -> Result:
        return Result(Outcome.FAILED, error="server_is_busy") if number < 5 else OK

    strict, lenient = (
        go(clock, PhasePlan(Phase.RUN, 100, allowed_errors=AllowedErrors(allowed)), answer) for allowed in (4, 5)
    )
    assert strict.problems[0].text.startswith("5 of 100; the most frequent error: server_is_busy")
    assert strict.problems[0].exit_code == 1
    assert lenient.problems == ()


def test_unknown_outcomes_are_not_called_failures() -> None:
    async def answer(number: int) -> Result:
        return Result(Outcome.UNKNOWN if number < 2 else outcome, error="connection_lost") if number < 3 else OK

    outcome = Outcome.UNKNOWN
    (unknown,) = go(VirtualClock(), PhasePlan(Phase.RUN, 100), answer).problems
    assert str(unknown).startswith("Outcome unknown: 3 of 100; the most frequent error: connection_lost; ")
    outcome = Outcome.FAILED
    (failed,) = go(VirtualClock(), PhasePlan(Phase.RUN, 100), answer).problems
    assert str(failed).startswith("Operations failed: 1 of 100, and 2 with an unknown outcome; ")


def test_write_conflicts_have_a_remedy() -> None:
    async def answer(number: int) -> Result:
        return Result(Outcome.FAILED, error="write_conflict") if number < 5 else OK

    assert "txn.retries" in go(VirtualClock(), PhasePlan(Phase.RUN, 100), answer).problems[0].text


def test_a_phase_in_which_nothing_succeeds_is_ended() -> None:
    clock = VirtualClock()
    dead_from = clock.now_ns() + 5 * SECOND

    async def answer(_: int) -> Result:
        if clock.now_ns() < dead_from:
            await clock.sleep_ns(10 * MS)
            return OK
        await clock.sleep_ns(20 * SECOND)
        return Result(Outcome.FAILED, error="timeout")

    summary = go(clock, PhasePlan(Phase.RUN, 60_000, clients=16, give_up_after_s=60), answer)
    assert 64 <= summary.seconds <= 67
    assert summary.stopped_by == "no progress"
    assert "nothing succeeded for 60 s; the most frequent error: timeout" in summary.problems[0].text
    assert summary.problems[0].exit_code == 1
    assert summary.accounting.adds_up


def test_a_call_that_never_ends_is_given_up_as_well() -> None:
    clock = VirtualClock()
    summary = go(clock, PhasePlan(Phase.RUN, 10, give_up_after_s=5), taking(clock, 10**6 * SECOND))
    assert summary.stopped_by == "no progress"
    assert summary.seconds <= 7


def test_a_slow_schedule_is_no_dead_cluster() -> None:
    clock = VirtualClock()

    async def answer(number: int) -> Result:
        await clock.sleep_ns(MS)
        return Result(Outcome.FAILED, error="timeout") if number % 2 else OK

    summary = go(clock, PhasePlan(Phase.RUN, 6, target_rate=0.01, give_up_after_s=60), answer)
    assert (summary.accounting.ok, summary.stopped_by) == (3, "")


def test_a_missed_target_says_how_many_clients_are_needed() -> None:
    clock = VirtualClock()
    summary = go(clock, PhasePlan(Phase.RUN, 5000, clients=2, target_rate=5000), taking(clock, 2 * MS))
    (problem,) = summary.problems
    assert (problem.title, problem.exit_code) == ("Target missed", 0)
    assert problem.text == (
        "1,000 of 5,000 per second; the clients are too few: "
        "2 clients at 2.0 ms per operation can reach 1,000 per second. "
        "Try --threads 22"
    )


@pytest.mark.parametrize(("block_ms", "causes"), [(9, []), (15, ["few_clients"])])
def test_the_target_of_a_load_is_judged_by_the_real_sizes_of_its_blocks(block_ms, causes):
    """100 blocks are due in a second. Half of them have 10 records, and the others 190."""
    clock, plan = VirtualClock(), PhasePlan(Phase.RUN, 1000, target_rate=100)
    blocks = go(clock, plan, taking(clock, block_ms * MS))
    steps = {"customers": 500 * 10, "purchases": 500 * 190}
    load = replace(blocks, target=10_000, batch=190, short_batch=500 * 180, records_by_kind=steps, problems=())
    problems = find_problems(load)
    assert [problem.cause for problem in problems] == causes
    assert all("per batch of 100 can reach 6,667" in problem.text for problem in problems)


def with_loaded_records(summary, records_by_kind):
    return summary_from_counts(replace(to_raw_phase_counts(summary), records_by_kind=records_by_kind))


@pytest.mark.parametrize(("block_us", "share", "is_missed"), [(10_020, 0.998, False), (20_000, 0.5, True)])
def test_dropped_blocks_of_a_small_step_do_not_count_as_large_ones(block_us, share, is_missed):
    """100 blocks of 10 records are due in a second. The time limit comes before a step with blocks of 1,000."""
    clock, plan = VirtualClock(), PhasePlan(Phase.RUN, 5000, target_rate=100, time_limit_s=10)
    blocks = go(clock, plan, taking(clock, block_us * 1000))
    loaded = with_loaded_records(replace(blocks, target=1000, batch=1000, problems=()), {"READ": 10 * blocks.records})
    assert loaded.accounting.dropped
    assert loaded.target_share == pytest.approx(share, abs=0.002)
    assert has_problem(find_problems(loaded), ProblemKind.TARGET_MISSED) is is_missed


@pytest.mark.parametrize("count", [500, 5000], ids=["to its end", "until the time limit"])
@pytest.mark.parametrize(("block_us", "share", "is_missed"), [(10_020, 1, False), (20_000, 0.5, True)])
def test_records_that_were_there_already_do_not_make_a_load_late(count, block_us, share, is_missed):
    """100 blocks of 10 records are due in a second. An earlier load has committed 7 records of each."""
    clock, plan = VirtualClock(), PhasePlan(Phase.RUN, count, target_rate=100, time_limit_s=11)
    blocks = go(clock, plan, taking(clock, block_us * 1000))
    calls = {"READ": CallCounts(events={SKIPPED_RECORDS_COUNTER_NAME: 7 * blocks.records})}
    continued = replace(blocks, target=1000, batch=10, problems=(), calls=calls)
    loaded = with_loaded_records(continued, {"READ": 3 * blocks.records})
    assert loaded.throughput == pytest.approx(300 * share, rel=0.01)
    assert loaded.target_share == pytest.approx(share, abs=0.005)
    assert has_problem(find_problems(loaded), ProblemKind.TARGET_MISSED) is is_missed


def test_a_slower_step_of_a_load_does_not_show_that_the_cluster_has_become_slower():
    clock = VirtualClock()

    async def answer(number):
        await clock.sleep_ns((2 if number < 200 else 20) * MS)
        return OK

    one_step = go(clock, PhasePlan(Phase.LOAD, 1000, target_rate=100), answer)
    steps = {"customers": Accounting(planned=200, ok=200), "purchases": Accounting(planned=800, ok=800)}
    assert (has_stall_or_slowdown(one_step), has_stall_or_slowdown(replace(one_step, by_kind=steps))) == (True, False)


def test_the_reach_of_clients_with_batches_names_their_size() -> None:
    assert _format_max_rate(2, 2 * MS, batch=10) == "2 clients at 2.0 ms per batch of 10 can reach 10,000 per second"


@pytest.mark.parametrize("clients", [3, 8, 64])
def test_clients_that_queue_in_the_database_are_not_too_few(clients: int) -> None:
    clock, told, free_ns = VirtualClock(), Told(), 0

    async def one_at_a_time(_: int) -> Result:
        nonlocal free_ns
        free_ns = max(free_ns, clock.now_ns()) + 2 * MS
        await clock.sleep_until_ns(free_ns)
        return OK

    plan = PhasePlan(Phase.RUN, None, clients=clients, target_rate=1000, time_limit_s=4)
    (problem,) = go(clock, plan, one_at_a_time, observer=told).problems
    assert "the fastest 2.0 ms, so they may queue in the cluster" in problem.text
    assert told.lines == []


def test_clients_that_compete_for_keys_are_not_too_few() -> None:
    clock, told = VirtualClock(), Told()

    async def answer(number: int) -> Result:
        await clock.sleep_ns(2 * MS)
        return Result(Outcome.FAILED, error="write_conflict") if number % 2 else OK

    plan = PhasePlan(Phase.RUN, 3000, clients=2, target_rate=5000, allowed_errors=AllowedErrors(percent=100))
    (problem,) = go(clock, plan, answer, observer=told).problems
    assert "; contention: 3,000 operations met 1,500 locks and conflicts" in problem.text
    assert told.lines == []


def test_too_few_clients_are_reported_after_two_seconds() -> None:
    """The rate is reached at first, so only the estimate can know."""
    clock, told = VirtualClock(), Told()
    plan = PhasePlan(Phase.RUN, 1000, clients=4, time_limit_s=3, stages=parse_stages(["60s:6000"]))
    go(clock, plan, taking(clock, 2 * MS), observer=told)
    assert told.lines == [
        (
            "Target out of reach: 4 clients at 2.0 ms per operation can reach 2,000 per second; "
            "6,000 per second need 25 (--threads)"
        )
    ]
    told.lines.clear()
    go(clock, PhasePlan(Phase.RUN, 3000, clients=4, target_rate=1000), taking(clock, 2 * MS), observer=told)
    assert told.lines == []
    go(
        clock,
        PhasePlan(Phase.RUN, 3000, clients=4, target_rate=1000, arrival_seed=1),
        taking(clock, 2 * MS),
        observer=told,
    )
    assert "random arrivals; 1,000 per second need 9" in told.lines[0]


def test_a_cluster_that_becomes_slower_is_the_limit() -> None:
    clock = VirtualClock()
    slow_from = clock.now_ns() + 3 * SECOND

    async def answer(_: int) -> Result:
        await clock.sleep_ns(20 * MS if clock.now_ns() >= slow_from else 2 * MS)
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, None, clients=4, target_rate=1000, time_limit_s=20), answer)
    assert "the cluster was the bottleneck" in summary.problems[0].text


@pytest.mark.parametrize("usual_ms", [1, 25])
def test_a_target_that_is_missed_because_the_cluster_stands_still(usual_ms: int) -> None:
    clock = VirtualClock()
    stalls_at = clock.now_ns() + 2 * SECOND

    async def answer(_: int) -> Result:
        await clock.sleep_ns(usual_ms * MS)
        if clock.now_ns() >= stalls_at:
            await clock.sleep_ns(3 * SECOND)
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, None, clients=16, target_rate=1000, time_limit_s=5), answer)
    assert summary.accounting.dropped > 2000
    assert "the cluster was the bottleneck" in summary.problems[0].text


def test_a_stall_in_the_middle_is_not_taken_for_a_slow_end() -> None:
    """5,000 operations are planned for 5 s. One client does 1,111 a second, and after 2 s it waits for 2 s."""
    clock = VirtualClock()

    async def answer(number: int) -> Result:
        await clock.sleep_ns(2 * SECOND if number == 2000 else 9 * MS // 10)
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, 5000, target_rate=1000), answer)
    assert [problem.title for problem in summary.problems] == ["Target missed"]
    assert summary.target_share == pytest.approx(5 / 6.7, abs=0.01)


@pytest.mark.parametrize("count", [5, 1000])
def test_a_target_that_is_kept_is_no_problem(count: int) -> None:
    clock = VirtualClock()

    async def answer(number: int) -> Result:
        await clock.sleep_ns(500 * MS if number == count - 1 else MS)  # the last one may take its time
        return OK

    assert go(clock, PhasePlan(Phase.RUN, count, clients=8, target_rate=1000), answer).problems == ()


def test_a_running_phase_tells_its_counts_once_and_leaves_the_advice_to_the_result() -> None:
    told = Told()
    watch = PhaseMonitor(PhasePlan(Phase.RUN, 1000, missing_records_are_errors=True), StopSignal(), told, 0)
    for second in (1, 2):
        ended = Accounting(200 * second, ok=100 * second, not_found=90 * second, failed=10 * second)
        errors = [ErrorCount("READ", "FAILED", "timeout", ended.failed)]
        watch.check_for_stalls_and_errors(second * SECOND, {"READ": ended}, ended.done, errors)
    assert told.lines == [
        "Records not found: 90 of 200 operations so far; is the table loaded?",
        "Operations failed: 10 of 200 so far; the most frequent error: timeout",
    ]


def test_a_store_that_cannot_be_reached_is_reported_at_once_and_in_the_end() -> None:
    told = Told()
    watch = PhaseMonitor(PhasePlan(Phase.RUN, 1000), StopSignal(), told, 0)

    def look(second: int, *lost: LostStore) -> None:
        watch.check_for_stalls_and_errors(second * SECOND, {"READ": Accounting(second, ok=second)}, second, (), lost)

    look(2, LostStore(4, "127.0.0.1:20161", SECOND, 16))
    look(3, LostStore(4, "127.0.0.1:20161", SECOND, 20))
    line = "Store unreachable: store 4 at 127.0.0.1:20161 has been unreachable for 1 s; 16 operations affected"
    assert told.lines == [line]
    look(9, LostStore(5, "127.0.0.1:20162", 5 * SECOND, 1))
    assert [problem.text for problem in watch.problems(10 * SECOND)] == [
        "store 4 at 127.0.0.1:20161 was unreachable for 8 s; 20 operations affected",
        "store 5 at 127.0.0.1:20162 has been unreachable for 5 s; 1 operation affected",
    ]


def test_stores_are_looked_at_when_nothing_succeeds_any_more() -> None:
    """Without the dead stores a Region has no leader, and then nobody sends them anything."""
    told, asked = Told(), threading.Event()

    def unreachable() -> list[tuple[int, str]]:
        if not asked.is_set():
            asked.set()
            raise RuntimeError("cannot schedule new futures after interpreter shutdown")
        return [(5, "127.0.0.1:20162")]

    watch = PhaseMonitor(PhasePlan(Phase.RUN, 1000), StopSignal(), told, 0, unreachable)
    watch.check_for_stalls_and_errors(SECOND, {"READ": Accounting(10, ok=10)}, 26, ())
    assert not asked.is_set()
    second = 3
    while not told.lines:  # the question is asked on a thread, which may take its time
        watch.check_for_stalls_and_errors(second * SECOND, {"READ": Accounting(10, ok=10)}, 26, ())
        second += 1
        asked.wait()
    assert "store 5 at 127.0.0.1:20162 has been unreachable for" in told.lines[0]
    assert told.lines[0].endswith("16 operations affected")


def test_failures_are_reported_while_the_run_goes_on() -> None:
    clock, told = VirtualClock(), Told()

    async def answer(_: int) -> Result:
        await clock.sleep_ns(SECOND)
        return Result(Outcome.FAILED, error="timeout")

    go(clock, PhasePlan(Phase.RUN, 10), answer, observer=told)
    assert [line.partition(":")[0] for line in told.lines] == ["Operations failed"]


def test_wrong_data_comes_before_everything_else() -> None:
    class Checking(Numbered):
        checks = True

        def check(self, operation: object, result: Result) -> str:
            return "should be seven"

    clock = VirtualClock()
    summary = go(clock, PhasePlan(Phase.RUN, 10), taking(clock, MS), Checking(lambda _: OpKind.READ))
    assert [problem.exit_code for problem in summary.problems] == [3, 1]


def test_the_commonest_error_counts_all_kinds_of_operations_and_outcomes():
    single = ErrorCount("pay", "FAILED", "deadlock", 23)
    spread = [ErrorCount(kind, outcome, "timeout", 16) for kind in ("buy", "view") for outcome in ("FAILED", "UNKNOWN")]
    assert commonest_error([single, *spread]).error == "timeout"
    lines = [
        ErrorCount(f"op{line}", "FAILED", "raised_KeyError", 16, f"shop.py:{line}: KeyError", True) for line in (1, 2)
    ]
    assert commonest_error([single, *lines]) == single


@pytest.mark.parametrize(
    ("calls", "advice"),
    [
        ({}, "on TiKV, txn.retries"),
        ({"buy": CallCounts(calls=5)}, "write transaction=True"),
        ({"buy": CallCounts(transactions=5)}, "outside the transaction"),
        ({"buy": CallCounts(transactions=5, repeated_transactions=500)}, "fewer clients"),
    ],
)
def test_the_advice_on_a_conflict_fits_what_was_repeated(calls, advice):
    assert advice in describe_top_error([ErrorCount("buy", "FAILED", "deadlock", 5)], calls)
