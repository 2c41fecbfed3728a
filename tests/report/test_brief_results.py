"""A result on a terminal keeps what changes how to read it, and its sentences agree with its tables."""

from dataclasses import replace

import pytest
import reportkit
from result_rules import changes_in_table, claims_against_table, why
from simulated_store import Outage, Store, simulate

from ycsbpy.config.values import Latency
from ycsbpy.measure.count_types import Attempts, ClientLoad, ErrorCount
from ycsbpy.measure.diagnosis import PARTS, Breakdown, Diagnosis
from ycsbpy.measure.impacts import Impact
from ycsbpy.measure.problems import ProblemCause, ProblemKind, make_problem
from ycsbpy.report.document import ADDRESS_AT_END
from ycsbpy.report.formatting.brief import brief_phase_details, brief_report_footer
from ycsbpy.report.formatting.details import describe_next_step
from ycsbpy.report.formatting.impacts import build_period_table, describe_cost
from ycsbpy.report.page.diagnosis_sections import render_diagnosis_section
from ycsbpy.report.terminal.result_view import ResultView, as_text


@pytest.fixture(scope="module")
def healthy():
    return replace(simulate(Store(), threadcount=2, duration=2), client_load=ClientLoad(1, 0.3, 0))


@pytest.fixture(scope="module")
def failover():
    store = Store(outages=(Outage(13.5, 16.5),))
    return simulate(store, during=lambda: None, steady=12, threadcount=1000, target=100)


@pytest.mark.parametrize(
    ("changes", "titles"),
    [
        ({}, set()),
        ({"target": 100}, {"Latency"}),
        ({"client_load": ClientLoad(1, 0.8, 0)}, {"Client"}),
        ({"client_load": ClientLoad(1, 0.1, 0.3)}, {"Client"}),
        ({"errors": (ErrorCount("READ", "FAILED", "timeout", 1),)}, {"Errors"}),
        ({"attempts": Attempts(9, {"not_leader": 1})}, {"Requests"}),
    ],
)
def test_details_are_shown_if_they_matter(healthy, changes, titles):
    assert set(dict(brief_phase_details(replace(healthy, **changes), Latency.BOTH))) == {"Operations", *titles}


@pytest.mark.parametrize(
    ("changes", "titles"),
    [
        ({}, set()),
        ({"cluster": {"kind": "embedded"}}, {"Cluster"}),
        ({"cluster": {"pd": "pd:1", "version": "8.5.0+ycsbpy"}}, {"Cluster"}),
        ({"cluster": {"pd": "pd:1", "version": "8.5.0"}}, set()),
        ({"driver": {"server": "Redis", "address": "a:1"}}, set()),
        ({"driver": {"server": "Redis", "address": "a:1", ADDRESS_AT_END: "b:1"}}, {"Server"}),
        ({"proofs": ("nothing is lost",)}, {"Proven"}),
    ],
)
def test_the_footer_is_shown_if_it_matters(healthy, changes, titles):
    document = replace(reportkit.document(), phases=(healthy,), cluster={}, driver={})
    assert set(dict(brief_report_footer(replace(document, **changes)))) == titles


def test_wrong_data_come_with_the_seed_that_repeats_them(healthy):
    document = replace(reportkit.document(), phases=(replace(healthy, integrity_violations=1),))
    assert "Seed" in dict(brief_report_footer(document))


def test_each_slo_is_told_once():
    summary = simulate(Store(), threadcount=2, duration=2, slo="p99<1us,p50<1s")
    text = as_text(ResultView(summary, summary.problems, is_brief=True))
    assert (text.count("p99 was"), text.count("p50 was")) == (1, 1)


@pytest.mark.parametrize(("command", "kind"), [("load", "embedded"), ("load", "playground"), ("run", "embedded")])
def test_only_a_load_whose_records_are_gone_has_a_next_step(command, kind):
    document = replace(reportkit.document(), command=command, cluster={"kind": kind})
    steps = [text for _, text in describe_next_step(document) if "ycsbpy playground -d" in text]
    assert len(steps) == ((command, kind) == ("load", "embedded"))


@pytest.mark.parametrize(
    ("problems", "ending"),
    [
        ((), "No bottleneck stands out."),
        ((make_problem(ProblemKind.TARGET_MISSED, "", cause=ProblemCause.UNKNOWN),), "is not known."),
        ((make_problem(ProblemKind.TARGET_MISSED, "", cause=ProblemCause.SENT_LATE),), "in the stores."),
        ((make_problem(ProblemKind.LOGINS_REJECTED, ""),), "in the stores."),
    ],
)
def test_why_finds_nothing_only_if_nothing_is_wrong(healthy, problems, ending):
    diagnosis = Diagnosis(healthy.throughput, breakdowns=(Breakdown("READ", 100, {"read": 5e6}),))
    assert why(replace(healthy, diagnosis=diagnosis, problems=problems)).endswith(ending)


def test_a_wait_has_the_same_figure_in_the_sentence_and_in_the_legend(healthy):
    diagnosis = Diagnosis(healthy.throughput, breakdowns=(Breakdown("READ", 100, {"log": 598e3, "disk": 18e3}),))
    page = render_diagnosis_section(replace(healthy, diagnosis=diagnosis))
    assert "598 µs waiting in the server for the log" in page
    assert f"{PARTS['log']} <b>598 µs</b>" in page


def test_a_brief_account_keeps_the_rows_that_show_the_cost(failover):
    [impact] = failover.impacts
    brief, whole = (build_period_table(impact, is_brief=is_brief) for is_brief in (True, False))
    assert {"ops/s", "p99", "worst 10 s: ops/s", "longest latency", "downtime"} <= {row[0] for row in brief}
    assert len(brief) <= len(whole) - 4
    assert all(row in whole for row in brief)


def test_errors_outside_the_command_keep_their_row(failover):
    impact = replace(failover.impacts[0], after=replace(failover.impacts[0].after, errors=3))
    assert build_period_table(impact, is_brief=True)[-1][0] == "errors"


@pytest.mark.parametrize("recovered_s", [0, 4])
@pytest.mark.parametrize("change", [0.0, -0.34])
def test_a_lower_level_is_asserted_only_if_the_table_shows_it(failover, change, recovered_s):
    before = failover.impacts[0].before
    after = replace(before, rate=0.66 * before.rate, changes={"rate": change})
    impact = Impact("command", "", 0, before=before, during=before, after=after, recovered_s=recovered_s)
    assert ("66%" in describe_cost(impact), "noise may hide" in describe_cost(impact)) == (bool(change), not change)
    assert bool(claims_against_table(impact, "The throughput afterwards was 66%")) == (not change)


def test_a_figure_that_before_lacks_has_no_change(failover):
    impact = failover.impacts[0]
    assert "worst 10 s: p99" in changes_in_table(impact, "after")
    short = replace(impact.before, start_s=impact.before.end_s - 5)
    assert "worst 10 s: p99" not in changes_in_table(replace(impact, before=short), "after")
