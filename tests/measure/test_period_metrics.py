"""The periods before, during and after an operation or an outage, on time lines whose truth is known."""

import json
import pickle
import random
from dataclasses import replace

import pytest
from concluding import concluded
from simulated_timelines import ORIGIN_S, SECOND, command, noisy_sleep, queue, shows_a_cost

import ycsbpy
from ycsbpy.conclusion.phase import with_recovery_stats
from ycsbpy.measure.diagnosis import Diagnosis, Finding
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.measure.objectives import Objective, PeriodObjective, resolve_slo_operations
from ycsbpy.measure.outages.period_metrics import judge_period, measure_impacts
from ycsbpy.report.formatting.impacts import build_period_table
from ycsbpy.report.page.impact_section import render_impacts
from ycsbpy.report.summary_json import summary_from_json, summary_to_json


def measured(summary, impact):
    return measure_impacts(summary, [(impact, 0)], 10)[0]


def slo(text, names=("READ",)):
    return resolve_slo_operations([Objective.parse(text)], names)[0]


@pytest.mark.parametrize("target", [None, 20])
@pytest.mark.parametrize(("start", "length"), [(11.05, 5), (11.5, 5), (11.95, 7.3), (12.3, 2.9)])
def test_a_stall_is_measured_to_half_a_second(target, start, length):
    impact = measured(queue(40, [(start, length)], target), command(11, 0.5))
    assert impact.low_s == pytest.approx(length, abs=0.5)
    caught_up = start - 11 + length * (1.25 if target else 1)
    assert impact.recovered_s == pytest.approx(caught_up, abs=1)
    assert not any(impact.after.changes.values())


def test_catching_up_hides_nothing():
    summary = queue(60, [(11, 5)], target=80)  # the backlog of 400 shrinks by 20 each second
    impact = measured(summary, command(11, 5))
    assert impact.during.seconds == pytest.approx(25, abs=1)
    assert impact.during.rate == pytest.approx(80, abs=1)
    assert judge_period(slo("during.rate>=90%"), impact, summary).value == pytest.approx(50, abs=1)
    assert judge_period(slo("after.rate>=99%"), impact, summary).met
    assert not judge_period(slo("during.READ.p99<1s"), impact, summary).met
    assert judge_period(slo("after.p99<1s"), impact, summary).met
    assert [judge_period(slo(f"during.time<{limit}"), impact, summary).met for limit in ("20s", "1m")] == [False, True]


@pytest.mark.parametrize(("target", "gain"), [(None, 1.0), (150, None)])
def test_only_a_closed_loop_shows_a_gain(target, gain):
    impact = measured(queue(25, target=target, service_s=lambda at: 0.01 if at < 12 else 0.005), command(11, 2))
    assert impact.after.changes.get("rate") == pytest.approx(gain, abs=0.02)


def test_a_latency_within_a_bucket_is_no_change():
    impact = measured(queue(30, target=20, service_s=lambda at: 0.01 if at < 11 else 0.0103), command(11, 5))
    assert set(impact.during.changes.values()) == {0}


def test_a_lasting_loss_of_capacity_is_the_level_after():
    impact = measured(queue(70, [(12, 4)], service_s=lambda at: 0.01 if at < 12 else 0.02), command(11, 2))
    assert (impact.has_ended, impact.recovered_s, impact.during.end_s) == (True, None, 17)
    assert impact.after.changes["rate"] == pytest.approx(-0.5, abs=0.01)


@pytest.mark.parametrize(
    "fault", [{"stalls": [(12, 99)]}, {"target": 80, "service_s": lambda at: 0.01 + 0.01 * (at > 12)}]
)
def test_a_period_that_has_not_ended_meets_no_slo(fault):
    summary = queue(80, **fault)
    impact = measured(summary, command(11, 2))
    assert (impact.has_ended, impact.after, impact.during.end_s) == (False, None, 80)
    for text in ("during.time<1h", "during.p99<999s", "after.rate>1%"):
        assert not judge_period(slo(text), impact, summary).met


def test_a_removal_and_each_outage_get_figures_and_explain_the_latency(monkeypatch):
    summary = queue(100, [(50, 4), (57, 6)], target=20)
    removal = replace(command(20, None, settled_s=10), kind="stores")
    blamed = Diagnosis(20, (Finding("full_host", "Stores' CPU", "", ""),))
    monkeypatch.setattr("ycsbpy.diagnosis.conclusion.diagnose_from_recorded_metrics", lambda *_, **__: blamed)
    times = [(50, "lost", 1), (54, "back", 1), (57, "lost", 2), (63, "back", 2)]
    events = [ClusterEvent((ORIGIN_S + at) * SECOND, kind, "", store) for at, kind, store in times]
    summary = concluded(replace(summary, impacts=(removal,), diagnosis=blamed), events)
    assert [(one.kind, round(one.low_s)) for one in summary.impacts] == [("stores", 0), ("outage", 4), ("outage", 6)]
    assert all(one.before.p99_ns < SECOND / 50 for one in summary.impacts)
    assert [finding.rule for finding in summary.findings] == ["disruption"]
    assert summary.recovery.first_error_ns == pytest.approx(50 * SECOND, abs=SECOND / 10)
    assert concluded(summary, events) == summary


def test_a_stall_without_errors_is_an_outage_and_a_healthy_run_has_none():
    assert [round(one.low_s) for one in with_recovery_stats(queue(30, [(12.4, 4)]), ()).impacts] == [4]
    assert not with_recovery_stats(queue(30), ()).impacts


def test_every_form_of_the_result_has_the_periods():
    summary, moved = queue(40, [(11, 5)], 20), {1: (90, 60), 4: (0, 30)}
    impact = measured(summary, replace(command(11, 5, replicas=moved, leaders=moved), title="<b>[red]" + "x" * 99))
    verdicts = tuple(judge_period(slo(text), impact, summary) for text in ("during.p99<1s", "during.time<90m"))
    summary = replace(summary, impacts=(impact,), objectives=verdicts)
    for copy in (
        summary_from_json(json.loads(json.dumps(summary_to_json(summary)))),
        pickle.loads(pickle.dumps(summary)),
    ):
        assert (copy.impacts, copy.objectives) == (summary.impacts, verdicts)
    text = ycsbpy.table(summary)
    assert "<b>[red]" in text
    assert "store 1 gave 30" in text
    assert "<b>[red]" not in render_impacts(summary, summary.impacts)
    assert list(summary.to_pandas(periods=True)["period"]) == ["before", "during", "after"]


@pytest.mark.parametrize(
    "text", ["during.p99.9 < 5ms", "after.READ.max <= 1s", "during.time < 2h", "after.rate >= 95%"]
)
def test_an_slo_can_name_a_period(text):
    assert isinstance(slo(text), PeriodObjective)
    assert str(slo(text)) == text


@pytest.mark.parametrize(
    "text", ["during.time>2h", "during.time<2", "after.time<2h", "during.rate<5", "during.after.rate>1"]
)
def test_a_senseless_slo_on_a_period_is_refused(text):
    with pytest.raises(ValueError, match="is not an SLO"):
        Objective.parse(text)


def test_an_operation_keeps_the_name_of_a_period():
    assert slo("after.p99.9<5ms", ["after"]) == Objective("p99.9", 5e6, "after")
    assert slo("after.TOTAL.p99<5ms", ["after"]) == PeriodObjective("p99", 5e6, period="after")


@pytest.mark.parametrize("runs", [20, pytest.param(400, marks=pytest.mark.release)])
def test_correlated_noise_is_no_cost_and_hides_no_drop(runs):
    rng = random.Random(5)
    assert sum(shows_a_cost(noisy_sleep(rng, 0.8, 0.05)) for _ in range(runs)) <= 0.05 * runs
    assert sum(noisy_sleep(rng, 0.8, 0.05, 0.2).during.changes["rate"] < 0 for _ in range(runs)) >= 0.9 * runs


def test_a_large_difference_that_the_noise_hides_is_not_shown_as_none():
    impact = measure_impacts(queue(40), [(command(15, 5), 0)])[0]
    hidden = replace(impact, during=replace(impact.during, p99_ns=4 * impact.before.p99_ns))
    changes = {row[0]: row[3] for row in build_period_table(hidden)}
    assert (changes["p50"], changes["p99"]) == ("within noise", "too noisy")


@pytest.mark.parametrize(("settled_s", "includes_outage"), [(31, False), (60, True)])
def test_a_scale_out_is_not_blamed_for_an_outage_that_overlaps_it(settled_s, includes_outage):
    joining = replace(command(20, None, settled_s=settled_s), kind="stores")
    summary = replace(queue(100, [(50, 6)], target=20), impacts=(joining,), diagnosis=Diagnosis(20))
    summary = concluded(summary)
    scaling, outage = summary.impacts
    assert (scaling.low_s > 5, len(scaling.notes), round(outage.low_s)) == (includes_outage, 1, 6)
    assert summary.findings[0].title == "Outage"
