"""The search for the highest rate, with real phases on a virtual clock."""

from __future__ import annotations

import asyncio
import json
import re
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
from phasekit import OK, SECOND, Numbered, Scripted

from ycsbpy.commands.find_capacity import (
    RateSearch,
    make_capacity_search_executor,
    max_rate_search_from_config,
    validate_slos,
)
from ycsbpy.conclusion.report import conclude
from ycsbpy.config import make_config
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.jobs.job import Job
from ycsbpy.measure.capacity import CapacityLimitReason, CapacityPoint, CapacitySearchResult
from ycsbpy.measure.count_types import ClientLoad
from ycsbpy.measure.dataclass_json import from_json_value, to_json_value
from ycsbpy.measure.objectives import Objective
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.report.formatting.capacity_curve import describe_capacity, format_capacity_result
from ycsbpy.report.summary_json import summary_from_json, summary_to_json
from ycsbpy.runner.phase_runner import RunPhaseArguments, run_in_process
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.stop import StopSignal
from ycsbpy.testing import VirtualClock

if TYPE_CHECKING:
    from collections.abc import Callable

    from phasekit import Answer

    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

HIGHEST = 50
"""Operations per second that the database can do, one after the other."""


def one_at_a_time(clock: VirtualClock, rate: Callable[[], int] = lambda: HIGHEST) -> Answer:
    free_ns = 0

    async def answer(_: int) -> Result:
        nonlocal free_ns
        free_ns = max(free_ns, clock.now_ns()) + SECOND // rate()
        await clock.sleep_until_ns(free_ns)
        return OK

    return answer


def search(
    *objectives: str,
    interrupt_after: int | None = None,
    failing: Callable[[int], bool] = lambda _: False,
    max_rate: float | None = None,
) -> tuple[RateSearch, Summary]:
    """Search on a database that does one operation after the other. ``failing`` says which numbers fail."""
    clock, stop = VirtualClock(), StopSignal()
    found = RateSearch([Objective.parse(text) for text in objectives], 180, lambda _: None, max_rate)
    in_turn = one_at_a_time(clock)

    async def each(number: int) -> Result:
        result = await in_turn(number)
        return Result(Outcome.FAILED, error="write_conflict") if failing(number) else result

    async def with_interrupt() -> Summary:
        async def interrupt(after_s: int) -> None:
            await clock.sleep_ns(after_s * SECOND)
            stop.request()

        interruption = asyncio.ensure_future(interrupt(interrupt_after or 1000))
        driver = Scripted(each)
        summary = await found(
            run_in_process, RunPhaseArguments(PhasePlan(Phase.RUN, None), Numbered(), driver, clock, stop)
        )
        interruption.cancel()
        return summary

    return found, clock.run(with_interrupt())


@pytest.mark.parametrize(
    "setting",
    [
        {},
        {"maxexecutiontime": 5},
        {"operationcount": 50},
        {"target": 100},
        {"stages": "10s:100"},
        {"catchup": "none"},
        {"slo.abort": 5},
    ],
    ids=str,
)
def test_a_search_names_the_settings_that_it_replaces(setting):
    job = max_rate_search_from_config(
        "memory", make_config({"recordcount": 10, "slo": "p99<5ms", **setting}), minutes=1
    )
    assert [warning.split(": ")[1] for warning in job.warnings] == list(setting)


def test_finds_the_highest_rate_of_a_database() -> None:
    found, summary = search("READ.p99 < 100ms")
    capacity = found.capacity
    assert capacity is not None
    assert (capacity.limit, capacity.held) == (CapacityLimitReason.CLUSTER, True)
    assert [problem.title for problem in found.problems] == ["Wide interval"]  # 50 a second are few for three minutes
    assert capacity.rate == pytest.approx(HIGHEST, rel=0.03)
    assert summary.target == capacity.rate
    assert [point.met for point in capacity.points] == sorted((point.met for point in capacity.points), reverse=True)
    assert from_json_value(CapacitySearchResult, json.loads(json.dumps(to_json_value(capacity)))) == capacity
    assert summary_from_json(json.loads(json.dumps(summary_to_json(summary)))).accounting == summary.accounting
    lines = format_capacity_result(capacity)
    assert max(map(len, lines)) <= 80
    assert "operations per second meet READ.p99 < 100ms" in lines[0]


@pytest.mark.parametrize(
    ("missed", "reason"),
    [
        (82, "88.0 per second met the SLOs for 10 s, but is not reliable: the lower rate 82.0 missed them."),
        (88, "88.0 per second met the SLOs for 10 s, but missed them in another step."),
        (95, "88.0 per second met the SLOs for 10 s, which is too short to rely on so near the limit."),
    ],
)
def test_says_why_a_higher_rate_that_was_met_is_not_the_answer(missed: int, reason: str) -> None:
    rates = ((77, True), (88, True), (missed, False))
    points = tuple(CapacityPoint(rate, 10, met, 0.0, {50.0: 1000, 99.0: 2000}) for rate, met in rates)
    capacity = CapacitySearchResult(
        77, 70, 90, CapacityLimitReason.CLUSTER, ("p99 < 5ms",), "p99 < 5ms", "TOTAL", points, held=True
    )
    assert reason in " ".join(line.strip() for line in format_capacity_result(capacity))
    assert "met the SLOs for" not in " ".join(format_capacity_result(replace(capacity, rate=88)))


def test_the_run_of_the_result_has_the_figures_that_were_judged() -> None:
    """The first operations of each step are slow, or fail."""
    clock = VirtualClock()
    found = RateSearch([Objective.parse("p99 < 100ms")], 60, lambda _: None, 20)

    async def each(number: int) -> Result:
        await clock.sleep_ns(SECOND // 5 if number < 2 and clock.now_ns() > began_ns else SECOND // 1000 + number)
        return Result(Outcome.FAILED, error="cold") if number == 0 else OK

    began_ns = clock.now_ns() + SECOND
    summary = clock.run(
        found(run_in_process, RunPhaseArguments(PhasePlan(Phase.RUN, None), Numbered(), Scripted(each), clock))
    )
    assert found.capacity is not None
    point = found.capacity.points[-1]
    assert (point.rate, point.met, point.percentiles_ns[99.0] / 1e6) == (20, True, summary.p99())
    assert summary.series["READ"].response.max_ns < SECOND // 10
    assert (summary.errors, summary.problems, summary.accounting.adds_up) == ((), (), True)
    in_windows = sum(window.glance().count for window in summary.windows)
    assert summary.accounting.done == summary.series["READ"].count == in_windows
    assert (summary.throughput, summary.seconds) == pytest.approx((20, point.seconds), rel=0.02)


def test_says_if_no_rate_is_low_enough() -> None:
    found, _ = search("p99 < 10ms")
    assert found.capacity is not None
    assert (found.capacity.limit, found.capacity.rate) == (CapacityLimitReason.TOO_STRICT, 0)
    assert found.problems[0].exit_code == 5


def test_an_interrupt_keeps_the_best_result() -> None:
    found, _ = search("p99 < 100ms", interrupt_after=60)
    assert found.capacity is not None
    assert found.capacity.limit is CapacityLimitReason.INTERRUPT
    assert 5 <= found.capacity.rate <= HIGHEST
    assert found.problems[0].exit_code == 130


def test_a_rate_that_the_client_cannot_reach_is_no_limit_of_the_cluster() -> None:
    """The client is not quite busy in the first step that misses, and shows its limit only in the next one."""
    clock, too_fast = VirtualClock(), []

    def highest():
        return 41 if too_fast else HIGHEST

    async def run(order):
        plan, summary = order.plan, await run_in_process(order)
        if plan.target_rate and plan.target_rate > highest():
            too_fast.append(plan.target_rate)
        return replace(summary, client_load=ClientLoad(1, 1.0 if len(too_fast) > 1 else 0.85, 0.0))

    found = RateSearch([Objective.parse("p99 < 100ms")], 180, lambda _: None)
    plan, driver = PhasePlan(Phase.RUN, None), Scripted(one_at_a_time(clock, highest))
    clock.run(found(run, RunPhaseArguments(plan, Numbered(), driver, clock)))
    assert len(too_fast) == 2
    assert (found.capacity.limit, found.capacity.high) == (CapacityLimitReason.CLIENT, None)
    assert all(point.met for point in found.capacity.points)
    assert describe_capacity(found.capacity)[0] == "At least 40.0 operations per second meet p99 < 100ms."
    assert [problem.title for problem in found.problems] == ["This client is the limit"]


@pytest.mark.parametrize(("slo", "has_rate"), [("p99 < 100ms", True), ("p99 < 1ms", False)])
def test_a_client_that_lacks_a_core_gives_only_a_lower_bound(slo: str, *, has_rate: bool) -> None:
    clock = VirtualClock()

    async def run(order):
        return replace(await run_in_process(order), client_load=ClientLoad(1, 0.05, 0.9))

    found = RateSearch([Objective.parse(slo)], 60, lambda _: None)
    plan, driver = PhasePlan(Phase.RUN, None), Scripted(one_at_a_time(clock, lambda: HIGHEST))
    clock.run(found(run, RunPhaseArguments(plan, Numbered(), driver, clock)))
    assert [(one.kind, one.exit_code) for one in found.problems] == [("this_client_is_the_limit", not has_rate)]
    if has_rate:
        assert (found.capacity.limit, found.capacity.high) == (CapacityLimitReason.CLIENT, None)
        assert HIGHEST / 2 <= found.capacity.rate <= 1.05 * HIGHEST
    else:
        assert found.capacity is None


def test_an_objective_for_operations_that_do_not_occur() -> None:
    with pytest.raises(UsageError, match="because no SCAN succeeded"):
        search("SCAN.p99 < 5ms")


def test_failed_operations_are_judged_by_their_own_objective() -> None:
    """Two of a hundred fail."""
    found, summary = search("p99 < 100ms", "errors < 5%", failing=lambda number: number % 50 == 0)
    assert found.capacity is not None
    assert found.capacity.rate == pytest.approx(HIGHEST, rel=0.05)
    assert not any(problem.exit_code for problem in (*found.problems, *summary.problems))
    strict, _ = search("p99 < 100ms", failing=lambda number: number % 50 == 0)
    assert strict.capacity is not None
    assert strict.capacity.rate < HIGHEST / 2


def test_all_operations_fail() -> None:
    found, _ = search("p99 < 100ms", failing=lambda _: True)
    assert found.capacity is None
    assert [str(problem) for problem in found.problems] == [
        (
            "Operations failed: none succeeded in 2 s; the most frequent error: write_conflict "
            "(on TiKV, txn.retries says how often such a transaction is retried)"
        )
    ]
    assert found.problems[0].exit_code == 1


def test_without_a_result_no_rate_is_shown() -> None:
    """An interruption in the first step."""
    job = Job.from_config("run", "memory", make_config({"recordcount": 1, "maxexecutiontime": 180, "slo": "p99<100ms"}))
    _, summary = search("p99 < 100ms", interrupt_after=4)

    async def interrupted(job: Job, **_: object) -> Document:
        return conclude(job.build_report([summary]))

    document = asyncio.run(make_capacity_search_executor(executor=interrupted)(job))
    assert (document.capacity, document.phases) == (None, ())
    assert [str(problem) for problem in document.headlines] == ["Interrupted: no rate was tested to its end"]
    assert document.exit_code == 130


def test_only_a_rate_that_was_held_is_said_to_meet_the_objectives() -> None:
    found, _ = search("p99 < 100ms")
    assert found.capacity is not None
    assert "About" not in describe_capacity(found.capacity)[0]
    sentence, interval = describe_capacity(replace(found.capacity, held=False))
    assert re.fullmatch("About [0-9.]+ operations per second may meet p99 < 100ms.", sentence)
    assert "95 % interval" in interval


def test_the_latencies_are_those_of_the_objective_that_limits_the_rate() -> None:
    found, _ = search("READ.p50 < 900ms", "TOTAL.p99 < 10ms")
    capacity = found.capacity
    assert capacity is not None
    assert (capacity.kind, str(capacity.shown_objective)) == ("TOTAL", "p99 < 10ms")
    errors = replace(capacity, objective="errors < 1%")
    assert str(errors.shown_objective) == "READ.p50 < 900ms"


def test_an_interruption_before_the_limit_was_narrowed_down() -> None:
    found, _ = search("p99 < 100ms")
    assert found.capacity is not None
    capacity = replace(found.capacity, limit=CapacityLimitReason.INTERRUPT, held=False)
    assert describe_capacity(replace(capacity, rate=0, low=0, high=100)) == ["No tested rate met p99 < 100ms."]
    sentence, interval = describe_capacity(replace(capacity, rate=10, low=10, high=100))
    assert sentence == "10.0 operations per second meet p99 < 100ms."
    assert interval.startswith("The limit is between 10.0 and 100; ")


@pytest.mark.parametrize(
    "texts", [[], ["rate>=99%"], ["errors<1%"], ["max<5ms"], ["mean<5ms"], ["p99<10s"], ["p99<5ms", "errors<=0%"]]
)
def test_objectives_that_do_not_suit_a_search(texts: list[str]) -> None:
    with pytest.raises(UsageError, match="--slo"):
        validate_slos([Objective.parse(text) for text in texts])


@pytest.mark.parametrize(("most", "limit"), [(30, CapacityLimitReason.MAX_RATE), (55, CapacityLimitReason.CLUSTER)])
def test_no_step_is_above_the_highest_allowed_rate(most: float, limit: CapacityLimitReason) -> None:
    capacity = search("p99 < 100ms", max_rate=most)[0].capacity
    assert (capacity.limit, capacity.points[-1].rate) == (limit, most)
    assert capacity.rate <= min(most, HIGHEST) <= (capacity.high or capacity.rate)


@pytest.mark.parametrize(("more", "reason"), [([], "failed or took over 100 ms"), (["errors<1%"], "operations failed")])
def test_a_step_within_the_limit_says_why_it_missed(more: list[str], reason: str) -> None:
    capacity = search("p99 < 100ms", *more, failing=lambda number: number % 5 == 0)[0].capacity
    assert format_capacity_result(capacity)[-1].endswith(reason)


def test_a_search_stays_within_the_connections_of_the_server():
    class Limited(Scripted):
        async def expect_clients(self, count):
            if count > 20:
                raise ClusterError("too many clients")

    clock, lines = VirtualClock(), []
    found = RateSearch([Objective.parse("p99<500ms")], 60, lines.append)
    plan, driver = PhasePlan(Phase.RUN, None, clients=10), Limited(one_at_a_time(clock))
    clock.run(found(run_in_process, RunPhaseArguments(plan, Numbered(), driver, clock, notify=lines.append)))
    assert lines[0] == "warning: too many clients; the search goes on with 10 clients (--threads)"
    assert (found.capacity.clients, found.capacity.rate > 0) == (10, True)
