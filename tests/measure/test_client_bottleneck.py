"""The verdict on the client agrees with what was starved in a recorded run, and all views show that verdict."""

from dataclasses import replace
from functools import cache

import pytest
from starved_runs import RUNS, StarvedRun, recorded_json

from ycsbpy.commands.find_capacity import RateSearch
from ycsbpy.conclusion.report import conclude
from ycsbpy.config.values import Latency
from ycsbpy.measure.client_cpu import judge_client
from ycsbpy.measure.count_types import ClientLoad, LoadGenerator
from ycsbpy.measure.facts import facts_of, with_facts
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.server_info import ServerCounters
from ycsbpy.report.document import from_json, to_json
from ycsbpy.report.formatting.brief import brief_phase_details
from ycsbpy.report.run_extract import extract_run

SLO = Objective.parse("p99 < 5ms")


@cache
def stored(run):
    """The report as a release before the verdict would have saved it."""
    data = recorded_json(run)
    data["phases"][-1].pop("client_bottleneck", None)
    return from_json(data)


def concluded(run, **changes):
    document = stored(run)
    phase = replace(document.phases[-1], **changes)
    phase = with_facts(phase, limits=replace(facts_of(phase).limits, slos=(SLO,)))
    return conclude(replace(document, phases=(phase,)))


@pytest.mark.parametrize("run", RUNS, ids=lambda run: run.name)
def test_all_views_blame_the_client_only_if_it_was_starved(run):
    document = concluded(run)
    phase = document.phases[-1]
    causes = [problem.cause for problem in phase.problems if problem.kind == "target_missed"]
    views = {
        "phase": phase.client_bottleneck,
        "older report": stored(run).phases[-1].client_bottleneck,
        "saved report": to_json(document)["phases"][-1]["client_bottleneck"],
        "why": "client_cpu" in [finding.rule for finding in phase.findings],
        "client line": ", which " in dict(brief_phase_details(phase, Latency.BOTH)).get("Client", ""),
        "comparisons": extract_run("", document).is_limited_by_client,
    }
    if causes:
        views["headline"] = causes == ["client_cpu"]
    assert {view for view, blames in views.items() if blames} == (set(views) if run.starved == "client" else set())


def test_headline_and_why_agree_on_a_client_that_still_has_idle_time():
    phase = concluded(StarvedRun("server", "native", 50_000), client_load=ClientLoad(1, 0.09, 0.74)).phases[-1]
    assert phase.client_bottleneck == "core"
    assert [problem.cause for problem in phase.problems if problem.kind == "target_missed"] == ["client_cpu"]
    assert phase.findings[0].title == "Client lacks a core"


@pytest.mark.parametrize(
    ("growth", "verdict"),
    [({"machine_ticks": 1}, ""), ({}, "core"), ({"machine_ticks": 1, "command_s:GET": 1}, "core")],
    ids=["local", "remote", "local with one thread"],
)
def test_a_client_at_full_speed_is_not_blamed_for_the_cores_that_its_server_takes(growth, verdict):
    phase = stored(StarvedRun("server", "native", 0)).phases[-1]
    diagnosis = replace(phase.diagnosis, _counters=ServerCounters(servers=1, growth=growth))
    assert judge_client(replace(phase, diagnosis=diagnosis, client_load=ClientLoad(1, 0.05, 0.7))) == verdict


def test_one_starved_load_generator_is_enough():
    idle, starved = ClientLoad(1, 0.8, 0), ClientLoad(1, 0.05, 0.7)
    shards = (LoadGenerator("0/2", "a", 500, 1, idle), LoadGenerator("1/2", "b", 500, 1, starved))
    run = StarvedRun("neither", "native", 1000)
    phase = concluded(run, client_load=idle.merged(starved), load_generators=shards).phases[-1]
    assert phase.client_bottleneck == "core"
    assert [text[:3] for title, text in brief_phase_details(phase, Latency.BOTH) if title == "Shard"] == ["1/2"]


def test_a_starved_client_is_not_blamed_for_an_slo_that_the_server_cannot_meet():
    trial = stored(StarvedRun("client", "native", 20)).phases[-1]
    verdicts = [RateSearch([Objective.parse(slo)], 1, print)._judge(trial) for slo in ("p99 < 5ms", "p99 < 50us")]
    assert [one.client_bottleneck for one in verdicts] == ["core", ""]
