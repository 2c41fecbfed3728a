"""Objectives: how they are written, and which results meet them."""

from __future__ import annotations

import pytest
from phasekit import MS, OK, SECOND, Numbered, go, taking

from ycsbpy.config import Command, make_config
from ycsbpy.errors import PropertyError, UsageError
from ycsbpy.jobs.job import Job
from ycsbpy.measure.load_steps import DataLoadStepPlan
from ycsbpy.measure.objectives import Objective, parse_slos, resolve_slo_operations
from ycsbpy.measure.progress import NullObserver, PhaseProgress
from ycsbpy.ops import OpKind, Outcome, Phase, Result
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.slo_monitor import SloMonitor
from ycsbpy.runner.stop import StopSignal
from ycsbpy.testing import VirtualClock

COMMANDS: tuple[Command, ...] = ("load", "run")


@pytest.mark.parametrize(
    ("text", "canonical"),
    [
        ("READ.p99<5ms", "READ.p99 < 5ms"),
        (" read.P99.9 <= 0.5 s ", "READ.p99.9 <= 500ms"),
        ("p99 < 5ms", "p99 < 5ms"),
        ("total.median<250µs", "p50 < 250us"),
        ("read-modify-write.max < 1.5s", "READ_MODIFY_WRITE.max < 1.5s"),
        ("avg < 2.1ms", "mean < 2.1ms"),
        ("errors < 0.1%", "errors < 0.1%"),
        ("INSERT.errors<=0", "INSERT.errors <= 0%"),
        ("rate >= 99%", "rate >= 99%"),
        ("rate > 20000 ops/s", "rate > 20000"),
    ],
)
def test_natural_ways_to_write_an_objective(text: str, canonical: str) -> None:
    assert str(Objective.parse(text)) == canonical
    assert Objective.parse(canonical) == Objective.parse(text)


@pytest.mark.parametrize(
    ("text", "example"),
    [
        ("", "READ.p99<5ms"),
        ("fast", "READ.p99<5ms"),
        ("READ.speed<5ms", "READ.p99<5ms"),
        ("READ.p99<5", "write READ.p99<5ms"),
        ("READ.p99>5ms", "write READ.p99<5ms"),
        ("p999<5ms", "write p99.9"),
        ("p0<5ms", "write p99"),
        ("9.p99<5ms", "READ.p99<5ms"),
        ("errors<10", "write errors<0.1%"),
        ("errors>1%", "write errors<0.1%"),
        ("rate<99%", "write rate>=99%"),
        ("READ.rate>=500", "write rate>=500"),
        ("rate>=20 per second", "READ.p99<5ms"),
    ],
)
def test_other_texts_are_rejected_with_an_example(text: str, example: str) -> None:
    with pytest.raises(ValueError, match=r"write|did you mean") as caught:
        Objective.parse(text)
    assert example in str(caught.value)
    assert "\n" not in str(caught.value)


def test_a_rate_in_percent_needs_a_target() -> None:
    assert len(parse_slos(make_config({"slo": "rate>=99%,p99<5ms", "target": 10}))) == 2
    with pytest.raises(PropertyError):
        parse_slos(make_config({"slo": ["p99<5ms", "rate>=99%"]}))


def _run(*objectives: str, target: float | None = None) -> dict[str, tuple[bool, str]]:
    """Judge a run of 1,000 operations of 2 ms by one client: half reads, half updates. The last 20 reads take 10 ms,
    and 5 updates fail."""
    clock = VirtualClock()

    async def answer(number: int) -> Result:
        await clock.sleep_ns(10 * MS if number % 2 == 0 and number >= 960 else 2 * MS)
        return Result(Outcome.FAILED, error="timeout") if number in (1, 3, 5, 7, 9) else OK

    plan = PhasePlan(Phase.RUN, 1000, target_rate=target, slos=tuple(map(Objective.parse, objectives)))
    summary = go(clock, plan, answer, Numbered(lambda number: OpKind.UPDATE if number % 2 else OpKind.READ))
    missed = [verdict.text for verdict in summary.objectives if not verdict.met]
    assert [problem.text for problem in summary.problems if problem.exit_code == 5] == missed
    return {str(verdict.objective): (verdict.met, verdict.text) for verdict in summary.objectives}


def test_a_slow_last_operation_does_not_miss_a_rate() -> None:
    clock = VirtualClock()

    async def answer(_: int) -> Result:
        await clock.sleep_ns(150 * MS)
        return OK

    objective = Objective.parse("rate >= 100%")
    summary = go(clock, PhasePlan(Phase.RUN, 100, clients=32, target_rate=100, slos=(objective,)), answer)
    assert summary.throughput < 90
    assert summary.objectives[0].met


def test_an_objective_for_errors_replaces_the_allowed_errors_of_a_run_only() -> None:
    config = make_config({"recordcount": 10, "operationcount": 10, "slo": "errors<10%"})
    allowed = {command: Job.from_config(command, "memory", config).settings.allowed_errors for command in COMMANDS}
    assert (allowed["load"].allows(1, 10), allowed["run"].allows(1, 10)) == (False, True)


def test_a_narrow_miss_is_told_from_the_limit() -> None:
    """200 of 199,999 operations fail, and 0.1 % may."""
    objective = Objective.parse("errors < 0.1%")
    assert objective._format_verdict(200 / 1999.99, met=False) == "errors were 0.100001%, above the limit of 0.1%"
    assert objective._format_verdict(0.1, met=False) == "errors were 0.1%, above the limit of 0.1%"


def test_verdicts_say_by_how_much_an_objective_is_missed() -> None:
    assert _run("READ.p99 < 5ms", "UPDATE.p99 < 5ms", "p99.9 < 500us", "errors < 0.1%", "rate >= 500") == {
        "READ.p99 < 5ms": (False, "READ.p99 was 10 ms, 100% above the limit of 5ms"),
        "UPDATE.p99 < 5ms": (True, "UPDATE.p99 was 2.0 ms, within the limit of 5ms"),
        "p99.9 < 500us": (False, "p99.9 was 10 ms, 20 times the limit of 500us"),
        "errors < 0.1%": (False, "errors were 0.5%, above the limit of 0.1%"),
        "rate >= 500": (False, "throughput was 461 ops/s, 7.9% below the limit of 500"),
    }


def test_an_objective_that_cannot_be_judged_is_missed() -> None:
    assert _run("SCAN.p99 < 5ms") == {
        "SCAN.p99 < 5ms": (False, "SCAN.p99 < 5ms cannot be judged, because no SCAN succeeded")
    }


def test_with_a_target_latencies_include_waiting() -> None:
    verdicts = _run("READ.p50 < 5ms", "rate >= 99%", target=1000)
    assert not verdicts["READ.p50 < 5ms"][0]
    assert _run("rate >= 400") == {"rate >= 400": (True, "throughput was 461 ops/s, above the limit of 400")}
    assert verdicts["rate >= 99%"] == (False, "throughput was 46.1% of the target, below the limit of 99%")


def test_a_run_ends_if_it_misses_an_objective_for_too_long() -> None:
    clock = VirtualClock()
    origin = clock.now_ns()

    async def answer(_: int) -> Result:
        second = (clock.now_ns() - origin) // SECOND
        await clock.sleep_ns(20 * MS if second in (2, 3) or second >= 6 else 2 * MS)
        return OK

    seen: list[PhaseProgress] = []

    class Watching(NullObserver):
        def progress(self, progress: PhaseProgress) -> None:
            seen.append(progress)

    objectives = (Objective.parse("READ.p99<10ms"), Objective.parse("SCAN.p99<10ms"))
    plan = PhasePlan(Phase.RUN, None, clients=4, time_limit_s=60, slos=objectives, slo_abort_after_s=3)
    summary = go(clock, plan, answer, observer=Watching())
    assert summary.stopped_by == "a missed objective"
    assert summary.seconds == pytest.approx(9, abs=0.1)
    assert [problem.exit_code for problem in summary.problems] == [5, 5, 5]
    reason = "an SLO was missed for 3 s (--slo-abort); in the end, READ.p99 was 20 ms, 100% above the limit of 10ms"
    assert reason in [problem.text for problem in summary.problems]
    assert [progress.objectives[0].met for progress in seen[:7]] == [True, True, False, False, True, True, False]


@pytest.mark.parametrize(("target", "batch", "reason"), [(0.05, 1, ""), (5, 100, ""), (1, 1, "a missed objective")])
def test_seconds_in_which_nothing_is_due_miss_no_objective(target: float, batch: int, reason: str) -> None:
    objectives = (Objective.parse("rate>=99%"), Objective.parse("READ.p99<10ms"))
    plan, stop = PhasePlan(Phase.RUN, None, batch_size=batch, slos=objectives, slo_abort_after_s=3), StopSignal()
    live = SloMonitor(plan, stop, lambda _: target)
    for second in range(10):
        live.add_window_latencies(second * SECOND, (second + 1) * SECOND, {}, {})
    assert stop.reason == reason


def test_a_window_of_a_load_counts_each_block_with_the_size_of_its_step():
    clock = VirtualClock()
    five_blocks = go(clock, PhasePlan(Phase.RUN, 5), taking(clock, MS)).series["TOTAL"]
    objectives = (Objective.parse("rate>=99%"), Objective.parse("rate>=100"))
    steps = (DataLoadStepPlan("small", 1000, 10), DataLoadStepPlan("large", 20_000, 200))
    plan = PhasePlan(Phase.LOAD, 21_000, batch_size=200, load_step_sizes=steps, slos=objectives)
    live = SloMonitor(plan, StopSignal(), lambda _: 125)
    live.add_window_latencies(0, SECOND, {"small": five_blocks, "TOTAL": five_blocks}, {})
    assert [(verdict.value, verdict.met) for verdict in live.verdicts] == [(40, False), (50, False)]


def test_late_and_failed_operations_are_counted() -> None:
    clock = VirtualClock()

    async def answer(number: int) -> Result:
        await clock.sleep_ns((1 + number) * MS)
        return Result(Outcome.UNKNOWN, error="timeout") if number == 0 else OK

    summary = go(clock, PhasePlan(Phase.RUN, 10, clients=10), answer, Numbered(lambda _: OpKind.UPDATE))
    assert Objective.parse("p90<7ms").count_violations(summary.series) == (4, 10)
    assert Objective.parse("UPDATE.p90<7ms").count_violations(summary.series) == (4, 10)
    assert Objective.parse("READ.p90<7ms").count_violations(summary.series) == (0, 0)
    assert Objective.parse("errors<1%").count_violations(summary.series) == (1, 10)
    assert Objective.parse("p99.9<7ms").allowed_violation_fraction == 0.001
    with pytest.raises(ValueError, match="cannot be evaluated"):
        Objective.parse("mean<7ms").count_violations(summary.series)


def test_records_that_are_not_found_count_for_the_rate() -> None:
    async def answer(number: int) -> Result:
        return Result(Outcome.NOT_FOUND) if number % 2 else OK

    objectives = tuple(map(Objective.parse, ("rate>=99%", "rate>=99")))
    summary = go(
        VirtualClock(), PhasePlan(Phase.RUN, 400, target_rate=100, slos=objectives, slo_abort_after_s=2), answer
    )
    assert [verdict.met for verdict in summary.objectives] == [True, True]
    assert not summary.stopped_by


def test_objectives_take_the_names_of_the_workload() -> None:
    objectives = [Objective.parse(text) for text in ("create.p99<5ms", "read.p99.9<5ms", "get2.errors<1%", "p99.9<1s")]
    kinds = [each.kind for each in resolve_slo_operations(objectives, ["create", "read", "get2"])]
    assert kinds == ["create", "read", "get2", "TOTAL"]
    for text, hint in (("REED.p99<5ms", 'did you mean "READ"'), ("SCAN.p99<5ms", "it has READ, UPDATE")):
        with pytest.raises(UsageError, match=hint):
            resolve_slo_operations([Objective.parse(text)], ["READ", "UPDATE"])
