"""The cause is about what the user asked, and its advice is given once."""

from dataclasses import replace

import pytest
from comparekit import compared, run_of
from explaining import explained, why
from phasekit import MS, go, taking
from recordings import recorded

import ycsbpy
from ycsbpy.cli.terminal.printers import MachineReadablePrinter
from ycsbpy.conclusion.report import conclude
from ycsbpy.config import make_config
from ycsbpy.jobs.baseline import Baseline
from ycsbpy.jobs.job import Job
from ycsbpy.measure.capacity import CapacityLimitReason, CapacitySearchResult
from ycsbpy.measure.diagnosis import Diagnosis
from ycsbpy.measure.problems import Problem, ProblemCause
from ycsbpy.ops import TOTAL, Phase
from ycsbpy.report.formatting.capacity_curve import capacity_report_lines
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock


def paced(ms):
    clock = VirtualClock()
    return go(clock, PhasePlan(Phase.RUN, None, clients=2, target_rate=500, time_limit_s=6), taking(clock, ms * MS))


def document_of(summary):
    return replace(recorded("light"), phases=(summary,), warnings=tuple(map(str, summary.problems)))


def test_the_operation_that_missed_its_objective_is_explained():
    slow_disks = recorded("slow-sync").phases[0]
    reads = explained(slow_disks, "READ.p99 < 1us", "UPDATE.p99 < 10s")
    assert why(reads).startswith("READ takes")
    assert "UPDATE" not in why(reads)
    assert Diagnosis.from_json(reads.diagnosis.to_json()).missed == reads.diagnosis.missed
    for objectives in (["READ.p99 < 10s"], ["UPDATE.p99 < 1us"], ["p99 < 1us"], ["READ.p99 < 1us", "UPDATE.p50 < 1us"]):
        assert "UPDATE takes" in why(explained(slow_disks, *objectives))
        assert "Slow disks" in why(explained(slow_disks, *objectives))


def test_the_headline_of_an_exception_has_its_line():
    scenario = ycsbpy.Scenario("s")

    @scenario.operation
    async def visit(db, draw):
        raise KeyError("price")

    summary = ycsbpy.run(scenario, database="memory", operationcount=5)
    assert summary.problems[0].text.startswith("test_the_question.py:")
    assert "KeyError: 'price'" in summary.problems[0].text
    assert summary.recovery is None


def test_a_missed_target_and_the_diagnosis_advise_once():
    summary = explained(paced(8))
    (finding,) = summary.findings
    assert summary.problems[0].text.endswith(finding.advice)
    assert "--threads" not in why(summary)


@pytest.mark.parametrize(
    ("cluster", "target", "rules"),
    [
        ({"version": "v8.5.0"}, None, ["few_clients"]),
        ({"version": "v8.5.0+ycsbpy.1"}, None, []),
        ({"kind": "embedded"}, None, []),
        ({"kind": "embedded"}, 500, ["few_clients"]),
    ],
)
def test_an_embedded_cluster_lacks_clients_only_for_a_target(cluster, target, rules):
    job = Job.from_config("run", "memory", make_config({"recordcount": 1, "operationcount": 1}))
    clock = VirtualClock()
    summary = go(clock, PhasePlan(Phase.RUN, None, target_rate=target, time_limit_s=3), taking(clock, 8 * MS))
    (phase,) = conclude(job.build_report([explained(summary)], cluster=cluster)).phases
    assert [finding.rule for finding in phase.findings] == rules


def test_a_build_that_is_slower_than_its_baseline_does_not_lack_clients():
    slower = document_of(explained(paced(8)))
    document, _ = Baseline((run_of(NamedReport("old", document_of(paced(2)))),)).compare(slower)
    assert document.phases[0].findings == ()
    assert document.warnings == ("Target missed: 250 of 500 per second; the baseline was faster without more clients",)
    assert Baseline((run_of(NamedReport("old", slower)),)).compare(slower)[0].phases == slower.phases


@pytest.mark.parametrize("cause", [ProblemCause.TOO_FEW_CLIENTS, ProblemCause.CLUSTER])
def test_the_early_warning_is_shown_once_and_leaves_the_cause_to_the_result(cause, capsys):
    printer = MachineReadablePrinter(
        Job.from_config("run", "memory", make_config({"recordcount": 1, "operationcount": 1})), None, verbose=False
    )
    printer.problem(Problem("Target out of reach", "need 8", kind="too_few_clients"))
    printer.problem(Problem("Target out of reach", "need 9", kind="too_few_clients"))
    document, missed = recorded("light"), Problem("Target missed", "1 of 2 per second", cause=cause)
    phase = replace(document.phases[-1], problems=(missed,))
    printer.print_warnings(replace(document, phases=(phase,), problems=(), warnings=(str(missed),)))
    assert capsys.readouterr().err.splitlines() == ["warning: Target out of reach: need 8", f"warning: {missed}"]


def test_searches_and_comparisons_of_embedded_stores_are_no_benchmarks():
    real = recorded("light")
    embedded = replace(real, cluster={"kind": "embedded"})
    capacity = CapacitySearchResult(77, 70, 90, CapacityLimitReason.CLUSTER, ("p99 < 5ms",), "p99 < 5ms", TOTAL, ())
    for document in (real, embedded):
        comparison = compared([NamedReport("a", real)], [NamedReport("b", document)])
        assert ("not a benchmark" in " ".join(comparison.warnings)) == (document is embedded)
        assert ("not a benchmark" in capacity_report_lines(replace(document, capacity=capacity))[0]) == (
            document is embedded
        )
