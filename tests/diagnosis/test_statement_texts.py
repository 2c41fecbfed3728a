"""The terminal, the page and comparisons name the statement of a recorded run."""

import json
import re
from dataclasses import replace

import pytest
import reportkit
from planted_causes import recorded

from ycsbpy.comparison.statement_changes import DatabaseCallTotals, describe_largest_change
from ycsbpy.conclusion.missed_target import detect_missed_target_rate
from ycsbpy.diagnosis.call_profiles import StatementProfile, choose_most_time_consuming_call
from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics
from ycsbpy.measure.call_counts import OTHER_STATEMENTS, StatementCounts
from ycsbpy.measure.diagnosis import get_most_time_consuming_call, get_server_counters
from ycsbpy.measure.problems import ProblemCause
from ycsbpy.report.document import Document
from ycsbpy.report.formatting.diagnosis import describe_latency_breakdown, format_diagnosis
from ycsbpy.report.page.diagnosis_sections import render_diagnosis_section, render_session_activity_section
from ycsbpy.report.page.run_report import render_run_report
from ycsbpy.report.storage.report_sources import read_runs
from ycsbpy.runner.client_estimate import _may_have_expensive_operations

ONE_BRANCH = "one_branch-postgresql-untimed"


def diagnosed(name, *, is_whole=True, **changed_waits):
    summary = recorded(name)
    counters = get_server_counters(summary.diagnosis)
    if changed_waits:
        counters = replace(counters, waits=replace(counters.waits, **changed_waits))
    recording = replace(summary.diagnosis, _counters=counters, gap="")
    return replace(summary, diagnosis=diagnose_from_recorded_metrics(summary, recording, covers_all_shards=is_whole))


@pytest.mark.parametrize("name", [ONE_BRANCH, "one_branch_with_workers-postgresql-untimed"])
def test_why_begins_with_the_statement_and_its_line(name):
    lead, statement, finding = (text for _, text in format_diagnosis(diagnosed(name)))
    assert re.fullmatch(
        r"pay takes \d+ ms on average: \d+ ms waiting in the server for locks.* is this statement \(tpcb.py:\d+\):",
        lead,
    )
    assert statement == "  UPDATE tpcb_tellers SET tbalance = tbalance + $1 WHERE tid = $2"
    assert finding.startswith("Locks: ")


def test_on_redis_the_cause_is_named_and_not_its_victim():
    summary = diagnosed("rare_keys_command-redis")
    times = {name: counts.statements for name, counts in summary.calls.items()}
    assert times["get"]["GET"].sum_ns > times["find"]["KEYS"].sum_ns
    assert get_most_time_consuming_call(summary.diagnosis).operation == "find"
    assert format_diagnosis(summary)[0][1].startswith("find takes")


@pytest.mark.parametrize("name", ["no_index_with_a_target", "one_branch_with_a_target"])
def test_a_missed_target_advises_no_clients_against_a_measured_cause(name):
    summary = diagnosed(f"{name}-postgresql-untimed")
    assert detect_missed_target_rate(summary).cause == ProblemCause.CLUSTER
    assert _may_have_expensive_operations(summary)  # so there is no early warning either


def test_the_long_statements_of_a_load_are_no_cause():
    load = replace(recorded("computing_statement-postgresql-untimed"), phase="load")
    assert "slow_statement" not in [
        finding.rule for finding in diagnose_from_recorded_metrics(load, load.diagnosis).findings
    ]


def test_a_few_samples_prove_nothing():
    waits = get_server_counters(recorded(ONE_BRANCH).diagnosis).waits.waits
    rare = tuple(replace(wait, hits=1) for wait in waits)
    assert "conflicts" not in [finding.rule for finding in diagnosed(ONE_BRANCH, waits=rare).findings]


def test_a_slow_statement_that_no_sample_has_met_is_not_said_to_run():
    summary = diagnosed("computing_statement-postgresql-untimed", waits=())
    assert [finding.rule for finding in summary.findings] == ["unexplained_time"]
    assert not summary.diagnosis.breakdowns[0].of("running")


def test_samples_with_the_sessions_of_others_are_not_used():
    waits = get_server_counters(recorded(ONE_BRANCH).diagnosis).waits.waits
    summary = diagnosed(ONE_BRANCH, sessions=100, waits=tuple(replace(one, seconds=3 * one.seconds) for one in waits))
    assert "the same name" in summary.diagnosis.gap
    for each in (summary, diagnosed(ONE_BRANCH, is_whole=False)):
        assert "conflicts" not in [finding.rule for finding in each.findings]


def test_the_time_in_a_pooler_is_not_the_servers():
    (wait,) = diagnosed("more_clients_than_sessions-pgbouncer").diagnosis.breakdowns
    assert wait.of("unexplained") > 0.6 * wait.mean_ns


def test_the_page_has_the_statement_as_text_and_the_waits_as_layers():
    summary = diagnosed(ONE_BRANCH)
    subject = replace(get_most_time_consuming_call(summary.diagnosis), text="SELECT '<b>'")
    page = render_diagnosis_section(replace(summary, diagnosis=replace(summary.diagnosis, _subject=subject)))
    assert "<code>SELECT &#x27;&lt;b&gt;&#x27;</code>" in page
    (panel,) = json.loads(re.search(r'json">(.*?)</script>', render_session_activity_section(summary))[1])["panels"]
    assert panel["stacked"]
    assert max(panel["lines"], key=lambda line: line["whole"])["name"] == "locks on rows"


@pytest.mark.parametrize(
    ("old", "new", "ending"),
    [
        ("healthy_lookups-postgresql-untimed", "rare_query_without_an_index-postgresql-untimed", "WHERE code = $1"),
        ("one_branch_with_a_target-postgresql-untimed", ONE_BRANCH, "WHERE tid = $2"),
        ("healthy_gets-redis", "rare_keys_command-redis", "KEYS"),
        (ONE_BRANCH, ONE_BRANCH, ""),
        ("nothing-redis", "healthy_gets-redis", ""),
    ],
)
def test_the_statement_whose_time_differs_most(old, new, ending):
    sides = [DatabaseCallTotals.from_runs(name, list(read_runs(recorded(name)))) for name in (old, new)]
    text = describe_largest_change(sides, min_factor=1.5)
    assert text.endswith(ending)
    assert bool(text) == bool(ending)


@pytest.mark.parametrize(
    ("text", "is_named"),
    [
        ("INSERT INTO purchase VALUES ($1)", True),
        ('INSERT INTO "ycsbpy_notes" VALUES ($1)', False),
        (OTHER_STATEMENTS, False),
    ],
)
def test_only_a_statement_that_the_user_has_written_is_named(text, is_named):
    counts = StatementCounts(1, sum_ns=50)
    call = StatementProfile(
        "add",
        text,
        counts,
        time_in_statement_ns=50,
        parent_operation_count=1,
        parent_operation_total_ns=100,
        parent_operation_min_ns=100,
    )
    assert (choose_most_time_consuming_call([call], None, ["add"]) is not None) == is_named


@pytest.mark.parametrize(("running_ms", "is_named"), [(8, True), (1, False)])
def test_on_a_busy_machine_the_only_statement_is_named_if_the_server_works_long(running_ms, is_named):
    summary = diagnosed("computing_statement-postgresql-untimed")
    (time,) = summary.diagnosis.breakdowns
    time = replace(time, parts_ns={"running": running_ms * 10**6, "core": (9 - running_ms) * 10**6})
    busy = replace(summary.findings[0], rule="other_programs")
    summary = replace(summary, diagnosis=replace(summary.diagnosis, breakdowns=(time,), findings=(busy,)))
    assert bool(describe_latency_breakdown(summary).most_time_consuming_query) == is_named


def test_throughput_and_latency_come_before_the_chart_of_sessions():
    run = replace(reportkit.summary(6), diagnosis=diagnosed(ONE_BRANCH).diagnosis)
    page = render_run_report(Document("run", "pg", "", 0, {}, {}, {}, {}, (run,)))
    assert page.index('id="time"') < page.index('id="waits-')
