"""The step that derives a verdict from facts, and the views that show it."""

import html
import json
import pickle
import re
from dataclasses import replace

import pytest
from concluding import report_of
from phasekit import MS, OK, SECOND, go
from simulated_timelines import ORIGIN_S, queue

import ycsbpy
from ycsbpy.api import _last_phase_summary
from ycsbpy.cli.terminal.printers import HumanReadablePrinter
from ycsbpy.conclusion.report import conclude
from ycsbpy.errors import UsageError
from ycsbpy.fleet.merge import validate_and_merge_reports
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.running_job import RunningJob
from ycsbpy.measure.count_types import Accounting, ErrorCount
from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.facts import ConnectionBreak, Limits, with_facts, with_observed
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.server_info import ServerCounters, WriteCheck
from ycsbpy.ops import OpKind, Phase
from ycsbpy.report.document import from_json, to_json
from ycsbpy.report.page.run_report import render_run_report
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.stop import TABLE_LOST, StopSignal
from ycsbpy.testing import VirtualClock

BREAK = ConnectionBreak("redis at a:1", *[(ORIGIN_S + 12) * SECOND] * 2)
CONNECTIONS_LOST = make_problem(ProblemKind.CONNECTIONS_LOST, "some")
SPLIT_BRAIN = WriteCheck(20, unknown=9, unknown_reason="two servers accept writes", is_split_brain=True)


def writing(seconds=3, stalls=(), **fields):
    summary = queue(seconds, stalls, kinds=(OpKind.READ, OpKind.UPDATE))
    by_kind = {name: Accounting(ok=series.count) for name, series in summary.series.items() if name != "TOTAL"}
    return replace(summary, by_kind=by_kind, **fields)


def restarted():
    summary = writing(30, [(12, 3)], diagnosis=Diagnosis(0, _counters=ServerCounters(restarted=("a:1",))))
    return with_facts(summary, observed=(CONNECTIONS_LOST,), breaks=(BREAK,))


def kinds(document):
    return [problem.kind for problem in document.headlines]


PHASES = {
    "✓ Run finished in 3.0 s": writing,
    "✗ Split brain": lambda: writing(write_check=SPLIT_BRAIN),
    "✗ SLO missed": lambda: with_facts(writing(), limits=Limits(slos=(Objective.parse("p99<1us"),))),
    "! Started late": lambda: with_observed(writing(), make_problem(ProblemKind.STARTED_LATE, "by 2 s")),
    "! Run finished in 30.0 s, with 1 outage": restarted,
}


@pytest.mark.parametrize("verdict", PHASES)
def test_each_view_begins_with_the_same_verdict(verdict, capsys):
    document = conclude(report_of(PHASES[verdict](), warnings=("a setting has no effect",)))
    summary = _last_phase_summary(document)
    job = Job.from_config("run", "memory", ycsbpy.load_config(["workloada"]))
    HumanReadablePrinter(job, None, verbose=False).print_result(document)
    level, heading = re.search(r'<h1 class="(\w+)">(.*?)</h1>', render_run_report(document)).groups()
    views = {
        "terminal": capsys.readouterr().out.lstrip(),
        "table": ycsbpy.table(summary),
        "print": str(summary),
        "notebook": html.unescape(re.sub("<.*?>", "", summary._repr_html_())),
        "page": {"bad": "✗ ", "warn": "! ", "good": "✓ "}[level] + heading,
    }
    assert [name for name, text in views.items() if not text.startswith(verdict)] == []
    assert repr(summary).startswith(f"<{verdict}") != verdict.startswith("✓")
    if summary.write_check is not None:
        assert [name for name in ("terminal", "table", "notebook") if "Probes" not in views[name]] == []


@pytest.mark.parametrize("problems", [(), (make_problem(ProblemKind.WRITES_LOST, "the heartbeat is gone", 3),)])
def test_a_stored_phase_begins_with_the_verdict_of_its_job(problems):
    stored = from_json(json.loads(json.dumps(to_json(conclude(report_of(writing()), observed=problems)))))
    phase = stored.phases[-1]
    notebook = html.unescape(re.sub("<.*?>", "", phase._repr_html_()))
    views = [str(phase), str(pickle.loads(pickle.dumps(phase))), notebook, ycsbpy.table(phase), ycsbpy.table(stored)]
    assert {text[0] for text in views} == {"✗" if problems else "✓"}
    assert repr(phase).startswith("<✗") == bool(problems)


def test_a_report_without_measurements_has_no_table():
    with pytest.raises(UsageError, match="no measurements"):
        ycsbpy.table(replace(report_of(writing()), phases=()))


@pytest.mark.parametrize("verdict", PHASES)
def test_the_verdict_depends_only_on_the_facts(verdict):
    document = conclude(report_of(PHASES[verdict]()), leaves_writes_unchecked=True, passed_checks=("sums agree",))
    assert conclude(document) == document


def test_merged_shards_have_the_verdict_of_one_process():
    everything = ycsbpy.make_config({"slo": "p99<1us"}).everything()
    phase = with_facts(restarted(), limits=Limits(slos=(Objective.parse("p99<1us"),)))
    alone = conclude(report_of(phase, everything=everything, config={"shard": "0/1"}), leaves_writes_unchecked=True)
    merged = validate_and_merge_reports({"0.json": from_json(json.loads(json.dumps(to_json(alone))))})
    assert {(one.kind, one.cause, one.exit_code) for one in merged.headlines} == {
        (one.kind, one.cause, one.exit_code) for one in alone.headlines
    }
    assert [one.servers for one in merged.phases[0].impacts] == ["a:1 restarted"]


TIMEOUT, LOST = (ErrorCount("READ", "FAILED", name, 1, "") for name in ("timeout", "connection_lost"))


@pytest.mark.parametrize(
    ("errors", "facts", "is_warned"),
    [
        ((), {}, False),
        ((TIMEOUT, LOST), {"observed": (CONNECTIONS_LOST,)}, False),  # we have closed a shared connection
        ((TIMEOUT, LOST), {"observed": (CONNECTIONS_LOST,), "breaks": (BREAK,)}, True),
        ((), {"observed": (CONNECTIONS_LOST,), "breaks": (BREAK,)}, True),  # it was idle
        ((TIMEOUT, LOST), {}, True),  # a plugin, which logs no connections
        ((ErrorCount("UPDATE", "FAILED", "readonly", 1),), {}, True),
        ((), {"observed": (make_problem(ProblemKind.MEMBER_LEFT_OUT, ""),)}, True),
    ],
)
@pytest.mark.parametrize("is_unchecked", [False, True])
def test_unchecked_writes_get_a_warning_after_any_sign_of_a_failover(errors, facts, is_warned, is_unchecked):
    document = conclude(report_of(with_facts(writing(errors=errors), **facts)), leaves_writes_unchecked=is_unchecked)
    assert ("writes_not_checked" in kinds(document)) == (is_warned and is_unchecked)


@pytest.mark.parametrize(
    ("properties", "is_warned"), [({}, True), ({"check_writes": True}, False), ({"dataintegrity": "strict"}, False)]
)
def test_a_run_with_a_check_of_its_writes_gets_no_such_warning(properties, is_warned):
    job = Job.from_config("run", "memory", ycsbpy.load_config(["workloada"], arguments=properties))
    running = RunningJob(job, NullObserver(), print, StopSignal(), phase_summaries=[restarted()])
    assert ("writes_not_checked" in kinds(conclude(running.build_report()))) == is_warned


@pytest.mark.parametrize(
    ("kind", "is_qualified"),
    [
        (ProblemKind.SHARED_TABLE, False),
        (ProblemKind.WRITES_NOT_CHECKED, True),
        (ProblemKind.WRITES_LOST, True),
        (ProblemKind.WRITES_UNKNOWN, True),
    ],
)
def test_a_proof_is_qualified_beside_lost_or_unchecked_writes(kind, is_qualified):
    document = conclude(
        report_of(writing()), observed=(make_problem(kind, "seen", is_warning=True),), passed_checks=("sums agree",)
    )
    assert (document.proofs != ("sums agree",)) == is_qualified


@pytest.mark.parametrize(("stopped_by", "effects"), [(TABLE_LOST, []), ("", ["slower_updates"])])
def test_a_table_whose_loss_has_stopped_the_run_is_reported_without_its_effects(stopped_by, effects):
    phase = with_observed(writing(stopped_by=stopped_by), make_problem(ProblemKind.SLOWER_UPDATES, ""))
    document = conclude(report_of(phase), observed=(make_problem(ProblemKind.TABLE_LOST, "gone", 1),))
    assert kinds(document) == ["table_lost", *effects]


def test_a_split_brain_supersedes_the_loss_that_the_heartbeat_has_seen():
    lost = make_problem(ProblemKind.WRITES_LOST, "", 3)
    assert kinds(conclude(report_of(writing(write_check=SPLIT_BRAIN)), observed=(lost,))) == ["split_brain"]


def test_an_outage_is_blamed_for_the_waits_of_the_operations_that_it_has_dropped():
    clock = VirtualClock()
    frozen = range(clock.now_ns() + 30 * SECOND, clock.now_ns() + 34 * SECOND)

    async def answer(_):
        await clock.sleep_ns(frozen.stop - clock.now_ns() if clock.now_ns() in frozen else MS)
        return OK

    plan = PhasePlan(Phase.RUN, None, clients=2, target_rate=200, time_limit_s=50, catch_up="none")
    [phase] = conclude(report_of(replace(go(clock, plan, answer), diagnosis=Diagnosis(0)))).phases
    assert phase.accounting.dropped > 300
    assert phase.findings[0].explains_ns == pytest.approx(phase.glance().mean_ns - MS, rel=0.02)
