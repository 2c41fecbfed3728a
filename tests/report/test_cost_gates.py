"""A gate on the cost fails on a proven rise, and passes only what it has judged."""

import json
from dataclasses import replace
from itertools import count
from xml.etree import ElementTree as ET

import pytest
import reportkit
from click.testing import CliRunner
from nightly_reports import write_night

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.comparison.gate import Gate
from ycsbpy.databases.sql.statement_costs import assign_entries
from ycsbpy.errors import UsageError
from ycsbpy.measure.cost import OTHERS_TRAFFIC, CallCost, Cost
from ycsbpy.measure.dataclass_json import to_json_value
from ycsbpy.measure.diagnosis import Diagnosis, Finding, MostTimeConsumingCall
from ycsbpy.measure.impacts import Impact
from ycsbpy.report.document import Document, write_document
from ycsbpy.report.run_extract import extract_run
from ycsbpy.report.sweep.variants import SweepVariant
from ycsbpy.report.sweep_result import SweepResult

RUN = replace(reportkit.summary(6), target=None, problems=(), client_load=None, clients=1, impacts=())
CLOCK = count(1)
PASSED, FAILED, INCONCLUSIVE = 0, 5, 6
USUAL = CallCost(100_000, {"pages": 4.0})
NO_COUNTS = CallCost(100_000)


def pages(number, calls=10_000, **more):
    return CallCost(calls, {"pages": number}, **more)


def cost_of(operation=NO_COUNTS, basis="PostgreSQL", **statements):
    return Cost(basis, operation, statements)


def report(cost, *, speed=1, impacts=(), **diagnosis):
    times = {"elapsed_ns": round(RUN.elapsed_ns / speed), "started_wall_ns": next(CLOCK) * reportkit.SECOND}
    phase = replace(RUN, **times, impacts=impacts)
    phase = replace(phase, diagnosis=Diagnosis(phase.throughput, _cost=cost, **diagnosis))
    return Document("run", "pg", "", 0, {}, {}, {}, {}, (phase,))


def gated(old, new, fail_on="cost +10%", **options):
    return ycsbpy.compare(report(old), report(new), fail_on=fail_on, **options)


@pytest.mark.parametrize(
    ("old", "new", "exit_code"),
    [
        (pages(10), pages(10.9), PASSED),
        (pages(10), pages(1), PASSED),
        (pages(10), pages(12), FAILED),
        (pages(10), pages(11.2), INCONCLUSIVE),  # it may be chance
        (pages(1), pages(1.49), PASSED),
        (pages(1), pages(1.5), FAILED),
        (pages(0), pages(0.4), PASSED),
        (pages(0), pages(3), FAILED),
        (CallCost(10_000, {"log_bytes": 100}), CallCost(10_000, {"log_bytes": 149}), PASSED),
        (CallCost(10_000, {"log_bytes": 100}), CallCost(10_000, {"log_bytes": 150}), FAILED),
        (pages(3, calls=5), pages(300, calls=5), FAILED),
        (pages(3, calls=5), pages(9, calls=5), PASSED),  # too rare
        (pages(10), pages(100, doubt=OTHERS_TRAFFIC), INCONCLUSIVE),
        (pages(10, doubt=OTHERS_TRAFFIC), pages(10), INCONCLUSIVE),
        (pages(10), CallCost(10_000, doubt="evicted"), INCONCLUSIVE),
        (pages(4, rounding=1), pages(5, rounding=1), PASSED),
        (pages(4, rounding=1), pages(7, rounding=1), FAILED),
    ],
)
def test_each_statement_must_stay_within_the_limit(old, new, exit_code):
    assert gated(cost_of(usual=USUAL, a=old), cost_of(usual=USUAL, a=new)).exit_code == exit_code


@pytest.mark.parametrize(("usual_calls", "exit_code"), [(3960, PASSED), (3950, INCONCLUSIVE)])
def test_rare_statements_may_have_a_hundredth_of_the_calls(usual_calls, exit_code):
    cost = cost_of(usual=pages(4, usual_calls), seldom=pages(4, 40))
    result = gated(cost, cost)
    assert result.exit_code == exit_code
    assert "too rare to judge: seldom" in " ".join(str(result).split())


def test_a_statement_of_only_one_side_is_not_passed():
    assert gated(cost_of(usual=USUAL, a=pages(3)), cost_of(usual=USUAL, b=pages(3))).exit_code == INCONCLUSIVE


def test_a_named_count_limits_only_itself_and_must_exist():
    old, new = (cost_of(a=CallCost(10_000, {"pages": number, "log_records": 2})) for number in (10, 20))
    results = [gated(old, new, f"cost{name} +10%").exit_code for name in ("", ".pages", ".log", ".rows")]
    assert results == [FAILED, FAILED, PASSED, INCONCLUSIVE]


def test_the_whole_run_stands_in_for_the_counts_that_statements_lack():
    def cost(rows, doubt=""):
        return cost_of(CallCost(10_000, {"pages": 9 * rows, "rows": rows}, doubt=doubt), usual=USUAL)

    assert [count.name for count in gated(cost(1), cost(9)).cost.changes[0].counts] == ["rows"]
    assert gated(cost(1), cost(9)).exit_code == FAILED
    assert gated(cost(1), cost(9, OTHERS_TRAFFIC)).exit_code == PASSED
    assert gated(cost(1), cost(9, OTHERS_TRAFFIC), "cost.rows +10%").exit_code == INCONCLUSIVE


@pytest.mark.parametrize(
    ("new", "exit_code"),
    [
        (cost_of(pages(4)), PASSED),
        (cost_of(pages(6)), FAILED),
        (cost_of(pages(4), a=pages(4)), PASSED),
        (cost_of(pages(4, doubt=OTHERS_TRAFFIC)), INCONCLUSIVE),
        (cost_of(pages(4, calls=10)), INCONCLUSIVE),
        (cost_of(pages(4), basis="PostgreSQL with other pages"), INCONCLUSIVE),
        (cost_of(), INCONCLUSIVE),
        (None, INCONCLUSIVE),
    ],
)
def test_without_statements_the_whole_run_is_judged(new, exit_code):
    assert gated(cost_of(pages(4)), new).exit_code == exit_code


def test_an_inconclusive_gate_says_why_a_run_has_no_counts():
    result = gated(cost_of(pages(4)), cost_of(CallCost(10_000, doubt="a store was down")))
    assert "a store was down" in result.problems[0].text


def test_times_and_outages_do_not_decide_a_gate_on_the_cost():
    cost = cost_of(usual=USUAL)
    new = report(cost, speed=0.1, impacts=(Impact("outage", "stall", 0),))
    assert ycsbpy.compare(report(cost), new, fail_on="cost +10%").exit_code == PASSED
    assert ycsbpy.compare(report(cost), new, fail_on=["cost +10%", "rate -99%"]).exit_code == FAILED


def test_reports_without_counts_cannot_be_gated():
    with pytest.raises(UsageError, match="no counts"):
        gated(None, None)


@pytest.mark.parametrize(
    "command",
    [
        "run redis://127.0.0.1:1 -P workloada --baseline old --json old/first.json",
        "run postgres://127.0.0.1:1/none -P workloada --baseline old --json old/first.json -p diagnosis=false",
        "sweep -P workloada --vary database=redis://127.0.0.1:1,redis://127.0.0.1:2",
        "sweep -P workloada --vary database=postgres://127.0.0.1:1/a,postgres://127.0.0.1:2/a --capacity --slo p99<1s",
    ],
)
def test_a_gate_that_would_get_no_counts_is_refused_before_connecting(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "old").mkdir()
    done = CliRunner().invoke(app, [*command.split(), "--fail-on", "cost +10%"])
    assert (done.exit_code, "--fail-on 'cost +10%'" in done.stderr) == (2, True), done.output


def test_all_views_lead_to_the_statements_with_the_largest_effect_first(tmp_path):
    hostile = "SELECT '<b>|*'"
    old = Cost("PostgreSQL", NO_COUNTS, {"steep": pages(1, 100), hostile: pages(10), "same": USUAL})
    dearer = pages(20, places=("./shop.py:12",), time_ns=5000)
    new = Cost("PostgreSQL", NO_COUNTS, {"steep": pages(50, 100), hostile: dearer, "same": USUAL})
    scan = Finding("full_scan", "Full scan of customers", "", "")
    blamed = MostTimeConsumingCall("READ", hostile, (), 1.0, 1.0)
    write_document(report(new, findings=(scan,), _subject=blamed), str(tmp_path / "new.json"))
    files = {"html_file": tmp_path / "page.html", "junit_file": tmp_path / "gate.xml"}
    result = ycsbpy.compare(report(old), tmp_path / "new.json", fail_on="cost +10%", **files)

    assert [(each.statement, bool(each.finding)) for each in result.cost.changes] == [(hostile, True), ("steep", False)]
    assert [problem.kind for problem in result.problems] == ["costs_more"]
    data = json.loads(json.dumps(result.to_json()))
    assert data["verdict"] == "costs more"
    assert data["cost"]["statements"][0]["counts"] == {"pages": {"old": 10, "new": 20, "verdict": "costs more"}}
    page = files["html_file"].read_text()
    for view in (str(result), result.to_markdown(), page):
        assert all(text in view for text in ("shop.py:12", "Full scan of customers", "costs more"))
        assert "slower" not in view.partition("<body")[2 if view is page else 0]
    assert "'<b>" not in page + result.to_markdown()
    assert max(map(len, str(result).splitlines())) <= 80
    cases = ET.parse(files["junit_file"]).iter("testcase")
    assert [case.get("name") for case in cases if case.findall("failure")] == ["cost +10%"]


def test_a_sweep_gates_each_server_against_the_first():
    def variant(name, number):
        run = extract_run(name, report(cost_of(orders=pages(number))))
        return SweepVariant({"database": name}, (run,), 0, _side_setting="database")

    gate = Gate.parse("cost +10%")
    result = SweepResult((variant("a", 4), variant("b", 4), variant("c", 8)), _gate=gate)
    assert [comparison.exit_code for comparison in result.comparisons] == [PASSED, FAILED]
    assert result.exit_code == FAILED
    assert all("orders" in view for view in (str(result), result.to_markdown()))


def test_a_history_finds_a_step_in_the_cost_of_a_statement(tmp_path):
    for day in range(10):
        path = tmp_path / f"{day}.json"
        write_night(path, day, label=f"c{day}")
        stored = json.loads(path.read_text())
        wobble = 1 + day % 3 / 500
        cost = cost_of(dearer=pages(wobble * (4 if day < 6 else 6)), tiny=pages(0.1 if day < 6 else 0.3), same=USUAL)
        diagnosis = stored["phases"][0]["diagnosis"]
        diagnosis |= {"cost": to_json_value(cost), "rate": ycsbpy.read_document(path).phases[0].throughput}
        path.write_text(json.dumps(stored))
    [step] = ycsbpy.trend(tmp_path).steps
    assert (step.metric, step.statement, step.at, step.is_slower) == ("cost.pages", "dearer", "c6", False)
    assert step.change == pytest.approx(0.5, abs=0.01)
    done = CliRunner().invoke(app, ["report", str(tmp_path), "-o", str(tmp_path / "trend.html")])
    assert "cost.pages of dearer" in done.output


def test_statements_that_the_server_cannot_tell_apart_are_counted_once():
    entries = {1: {"calls": 5}, 2: {"calls": 7}, 3: {"calls": 11}, 4: {"calls": 1000}}
    found = assign_entries({"b": [1, 2], "a": [1], "c": [3], "d": [9]}, entries, ["COMMIT"])
    assert (found.totals, found.counted_with) == ({"a": {"calls": 12}, "c": {"calls": 11}}, {"b": "a"})


@pytest.mark.parametrize(("together", "exit_code"), [(10, PASSED), (15, FAILED)])
def test_statements_that_one_server_counts_together_are_compared_together(together, exit_code):
    old = cost_of(short=pages(5), long=pages(15))
    new = replace(cost_of(short=pages(together, calls=20_000)), counted_with={"long": "short"})
    assert gated(old, new).exit_code == exit_code
