"""Comparisons and gates on what a failover has cost."""

import json
from dataclasses import replace

import pytest
from comparekit import compared
from simulated_timelines import command, queue

import ycsbpy
from ycsbpy.errors import UsageError
from ycsbpy.measure.outages.period_metrics import measure_impacts
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.report.document import read_document
from ycsbpy.report.export.comparison_formats import comparison_json, format_comparison_text
from ycsbpy.report.export.junit import comparison_junit
from ycsbpy.report.page.comparison_report import comparison_report
from ycsbpy.report.storage.report_sources import NamedReport


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    path = tmp_path_factory.mktemp("report") / "run.json"
    ycsbpy.run("workloadc", database="memory", operationcount=1, save=path)
    document = read_document(str(path))

    def make(down_s, *, commands=1, fails=False, target=None, problems=(), late_error=False, is_known=True):
        fault = (
            {"fails": lambda _, at: 12 < at < 12 + down_s or (late_error and 38 < at < 38.1)}
            if fails
            else {"stalls": [(12, down_s)]}
        )
        summary = replace(
            queue(40, target=target, **fault), problems=tuple(make_problem(one, "", 1) for one in problems)
        )
        impacts = measure_impacts(summary, [(command(11, 1), 0)] * commands, 10)
        if not is_known:  # as in merged shards
            impacts = tuple(replace(one, during=replace(one.during, downtime_s=None)) for one in impacts)
        return NamedReport(f"{down_s}.json", replace(document, phases=(replace(summary, impacts=impacts),)))

    return make


def gate(old, new, condition):
    return compared(old, new, condition)


@pytest.mark.parametrize("fails", [False, True])
@pytest.mark.parametrize(
    ("condition", "exit_code"),
    [
        *[("during.downtime +7s", 5), ("during.downtime +9s", 0), ("during.downtime +300%", 5)],
        *[("during.time +5s", 5), ("during.time +400%", 0), ("during.p99 +10%", 0)],
    ],
)
def test_one_run_a_side_is_gated_on_the_observed_difference(run, fails, condition, exit_code):
    comparison = gate([run(2, fails=fails)], [run(10, fails=fails)], condition)
    assert (comparison.exit_code, str(comparison.conditions[0])) == (exit_code, condition)


def test_every_format_has_the_periods_even_if_the_old_run_had_no_downtime(run):
    old, new = [run(0)], [run(10)]
    comparison = gate(old, new, "during.downtime +50%")
    data = json.loads(json.dumps(comparison_json(comparison), allow_nan=False))
    row = next(row for row in data["periods"] if row["name"] == "during.downtime")
    assert (data["verdict"], data["exit_code"], row["old"], round(row["new"] / 1e9)) == ("slower", 5, 0, 10)
    lines = format_comparison_text(comparison)
    assert max(map(len, lines)) <= 80
    for text in ("\n".join(lines), comparison_report(comparison), comparison_junit(comparison)):
        assert "during.downtime" in text


@pytest.mark.parametrize(
    ("new", "result"), [((9, 10, 11), "failed"), ((2, 2.1, 2.2), "passed"), ((1, 4, 9), "inconclusive")]
)
def test_several_runs_give_an_interval(run, new, result):
    comparison = gate([run(one) for one in (2, 2.1, 2.2)], [run(one) for one in new], "during.downtime +1s")
    assert [check.result for check in comparison.checks] == [result]


@pytest.mark.parametrize("other", [{"commands": 0}, {"is_known": False}])
def test_a_gate_on_an_unknown_figure_fails(run, other):
    comparison = gate([run(2)], [run(**{"down_s": 2, **other})], "during.downtime +1s")
    assert (comparison.exit_code, comparison.problems[0].kind) == (5, ProblemKind.NOT_COMPARED)


def test_a_target_in_percent_points_to_capacity():
    with pytest.raises(UsageError, match="capacity"):
        ycsbpy.run("workloadc", database="memory", target="50%")


@pytest.mark.parametrize(
    ("condition", "more", "exit_code"),
    [
        ("during.downtime +2s", {}, 0),
        ("during.downtime +2s", {"late_error": True}, 5),
        ("during.downtime +2s", {"problems": [ProblemKind.OUTCOME_UNKNOWN, ProblemKind.WRITES_UNKNOWN]}, 5),
        ("p99 +500%", {}, 5),
    ],
)
def test_errors_within_during_decide_no_gate_on_a_period(run, condition, more, exit_code):
    errors = {"fails": True, "problems": [ProblemKind.OPERATIONS_FAILED]}
    assert gate([run(8, **errors)], [run(5, **errors | more)], condition).exit_code == exit_code


@pytest.mark.parametrize("condition", ["during.downtime +99s", "during.time +5%", "during.p99 +5%"])
def test_a_new_run_that_never_recovered_fails_the_gate(run, condition):
    comparison = gate([run(2)], [run(99)], condition)
    assert comparison.exit_code == comparison_json(comparison)["exit_code"] == 5
    assert "<failure" in comparison_junit(comparison)
    assert [one.kind for one in gate([run(99)], [run(2)], condition).problems] == [ProblemKind.NOT_COMPARED]
