"""How ``--during`` steers a run, on simulated time lines, and which settings it refuses."""

import asyncio
from dataclasses import replace

import pytest
from concluding import concluded
from simulated_timelines import ORIGIN_S, SECOND, TimeLine, queue

import ycsbpy
from ycsbpy.config import load_config
from ycsbpy.config.values import AllowedErrors
from ycsbpy.errors import UsageError
from ycsbpy.jobs.build import build_job
from ycsbpy.jobs.during import DuringRun
from ycsbpy.jobs.during_plan import plan_during
from ycsbpy.jobs.running_job import RunningJob
from ycsbpy.measure.facts import Limits, with_facts
from ycsbpy.measure.progress import NullObserver, PhaseProgress
from ycsbpy.ops import OpKind, Phase
from ycsbpy.report.terminal.live_progress import format_progress
from ycsbpy.runner.phase_runner import RunPhaseArguments
from ycsbpy.runner.stop import StopSignal


@pytest.fixture
def steer(monkeypatch):
    """Replay a time line. A command is its duration, optionally followed by its failure."""
    seen, shown = TimeLine(), []

    class Observer(NullObserver):
        def progress(self, progress):
            shown.append(format_progress(progress).split()[0])

    class Command:
        log, whereabouts = "", "process 77"

        def __init__(self, action):
            self.title, self.started_s = action, ORIGIN_S + len(seen) + 0.01
            self.seconds, _, self.failure = action.partition(" ")

        @property
        def returned_s(self):
            return at if (at := self.started_s + float(self.seconds)) <= ORIGIN_S + len(seen) else None

    def run(timeline, *commands, steady_s=10, **properties):
        async def replay(request):
            request.sinks.on_phase_start(ORIGIN_S * SECOND, 0, paced=False)
            for window, activity in zip(timeline.windows, timeline.windows.activities, strict=True):
                if not running.stop.reason:
                    seen.add(window, activity)
                    request.observer.progress(PhaseProgress(Phase.RUN, seconds=999, window=window, _activity=activity))
            summary = replace(timeline, windows=seen, stopped_by=running.stop.reason or "time limit")
            return with_facts(summary, limits=Limits(allowed_errors=AllowedErrors(percent=100)))

        config = load_config(["workloadc"], arguments={"maxexecutiontime": len(timeline.windows), **properties})
        job = build_job("run", "memory", config, during=plan_during(commands, steady_s))
        running = RunningJob(job, NullObserver(), lambda _: None, StopSignal())
        request = RunPhaseArguments(None, None, None, None, observer=Observer())
        return concluded(asyncio.run(DuringRun(job.during, running, None).run(replay, request)))

    monkeypatch.setattr("ycsbpy.jobs.during.UserCommand", Command)
    run.shown = shown
    return run


def failures(summary):
    return [problem.kind for problem in summary.problems if problem.exit_code]


def test_each_command_waits_for_the_backlog_and_a_steady_period(steer):
    summary = steer(queue(99, [(11, 4.7)], target=50), "2", "3", slo="during.p99<1s")
    times = [[(one.start_s, one.end_s) for one in impact.periods.values()] for impact in summary.impacts]
    assert times == [[(1, 11), (11, 21), (21, 31)], [(21, 31), (31, 35), (35, 45)]]
    assert [verdict.met for verdict in summary.objectives] == [False, True]
    assert (summary.stopped_by, failures(summary)) == ("", ["objective_missed"])


def test_a_long_outage_is_waited_for(steer):
    summary = steer(queue(200, [(11, 120.5)]), "1")
    assert (round(summary.impacts[0].recovered_s), failures(summary)) == (121, [])


def test_a_failed_command_ends_the_run_before_the_next(steer):
    summary = steer(queue(60), "2 has failed", "1")
    assert (len(summary.impacts), failures(summary)) == (1, ["command_failed", "not_settled"])


def test_the_time_limit_fails_the_run_and_names_the_running_command(steer):
    summary = steer(queue(30), "99", slo="during.time<1h")
    assert failures(summary) == ["not_settled", "objective_missed"]
    assert "process 77" in summary.problems[0].text


def test_no_command_is_run_on_a_database_that_is_down(steer):
    summary = steer(queue(30, [(0.5, 99)]), "1")
    assert (summary.impacts, set(failures(summary))) == ((), {"not_settled"})


@pytest.mark.parametrize(("target", "expected"), [(None, []), (80, ["not_settled"])])
def test_the_wait_for_a_rate_that_never_returns_ends(steer, target, expected):
    summary = steer(queue(150, target=target, service_s=lambda at: 0.01 if at < 12 else 0.02), "1")
    assert (failures(summary), summary.impacts[0].recovered_s) == (expected, None)
    assert len(summary.windows) < 80


def test_a_stall_after_a_command_that_returned_at_once_is_its_cost(steer):
    summary = steer(queue(99, [(19, 5)], target=50), "0.1", slo="during.downtime<4s,after.p99<1s")
    (impact,) = summary.impacts
    assert impact.during.downtime_s == pytest.approx(5, abs=0.1)
    assert impact.after.seconds == 10
    assert [verdict.met for verdict in summary.objectives] == [False, True]
    assert list(dict.fromkeys(steer.shown)) == ["before", "during", "after"]


@pytest.mark.parametrize("start", [35.5, 42.5])
def test_the_run_does_not_end_within_a_later_outage(steer, start):
    summary = steer(queue(99, [(21.2, 1.3), (start, 20)]), "1", steady_s=20)
    assert sum(one.during.downtime_s for one in summary.impacts) == pytest.approx(21.3, abs=0.1)
    assert (all(one.has_ended for one in summary.impacts), failures(summary)) == (True, [])


@pytest.mark.parametrize(
    ("later", "settings", "expected"),
    [
        ([(36, 999)], {}, ["not_settled"]),
        ([(36, 999)], {"giveupafter": 20}, ["gave_up"]),
        ([(at + 0.2, 1.5) for at in range(36, 200, 5)], {}, []),
    ],
)
def test_the_wait_for_later_outages_ends(steer, later, settings, expected):
    assert (
        failures(steer(queue(200, [(21.2, 2), *later], service_s=lambda _: 0.05), "1", steady_s=20, **settings))
        == expected
    )


def writes_fail_for_good(seconds, share=1):
    def fails(kind, at):
        return kind == OpKind.UPDATE and at > 12 and at * 10 % 1 < share

    return queue(
        seconds, service_s=lambda at: 0.02 if at < 12 else 0.01, fails=fails, kinds=(OpKind.READ, OpKind.UPDATE)
    )


def test_lasting_errors_are_no_new_level(steer):
    summary = steer(writes_fail_for_good(150, share=0.5), "1", slo="during.time<10s", allowerrors="100%")
    assert (failures(summary), summary.impacts[0].has_ended) == (["not_settled", "objective_missed"], False)
    assert len(summary.windows) < 80


@pytest.mark.parametrize(
    ("timeline", "settings", "seconds"),
    [
        (lambda: queue(700, [(12, 999)], service_s=lambda _: 0.05), {"maxexecutiontime": 0}, 612),
        (lambda: queue(99, [(12, 999)], target=2), {"giveupafter": 20}, 33),
        (lambda: writes_fail_for_good(99), {"giveupafter": 20}, 33),
    ],
)
def test_a_run_gives_up_if_the_database_stays_down(steer, timeline, settings, seconds):
    summary = steer(timeline(), "1", **settings)
    assert failures(summary) == ["gave_up"]
    assert len(summary.windows) == pytest.approx(seconds, abs=1)


def test_the_time_of_a_running_command_does_not_count_towards_giving_up(steer):
    assert failures(steer(queue(99, [(12, 40)]), "39", giveupafter=5)) == []


def test_an_slo_for_errors_allows_them_only_in_its_period(steer):
    summary = steer(queue(30), "1", slo="during.errors<5%")
    assert [one.objective.name for one in summary.objectives] == ["during.errors", "before.errors", "after.errors"]


@pytest.mark.parametrize(
    ("arguments", "named"),
    [
        ({"during": "true", "stages": "5s:10"}, "stages"),
        ({"during": "true", "shard": "0/2"}, "shard"),
        ({"during": "true", "operationcount": 5}, "operationcount"),
        ({"during": "true", "duration": "90s"}, "--steady"),
        ({"during": "true", "steady": "soon"}, "--steady"),
        ({"during": "true", "steady": 0}, "--steady"),
        ({"during": " "}, "--during"),
        ({"during": [None]}, "--during"),
        ({"steady": 5}, "--during"),
        ({"slo": "during.p99<5ms"}, "--during"),
        ({"properties": {"during": "true"}}, "during"),
    ],
)
def test_what_cannot_work_is_refused(arguments, named):
    with pytest.raises(UsageError, match=named):
        ycsbpy.run("workloadc", database="memory", **arguments)


def test_a_scenario_keeps_its_parameters():
    scenario, seen = ycsbpy.Scenario("s"), set()
    scenario.parameter("during", "day")
    scenario.parameter("steady", 1)

    @scenario.operation
    async def look(db, draw, during, steady):
        seen.add((during, steady))
        await db.get(b"a")

    summary = ycsbpy.run(scenario, database="memory", properties={"during": "night", "steady": 3}, operationcount=2)
    assert (seen, summary.impacts) == ({("night", 3)}, ())
