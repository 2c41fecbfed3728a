"""The rules name the cause that was planted in a recorded run on a real TiDB, and no other."""

import json
from collections import Counter
from dataclasses import replace

import pytest
from tidb_recordings import answers, recorded, statement_counters

from ycsbpy.databases.tidb.statement_summary import SummaryRow, parse_rows, row_deltas, sum_benchmark_statement_stats
from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics
from ycsbpy.measure.diagnosis import get_most_time_consuming_call, get_server_counters
from ycsbpy.measure.statement_names import normalize_statement
from ycsbpy.measure.waits import SessionActivity
from ycsbpy.report.document import from_json, to_json
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.page.run_report import render_run_report

OF_THE_MACHINE = {"few_clients", "other_programs", "full_host"}
CAUSES = {
    "healthy_b": "",
    "healthy_b_pd": "",
    "healthy_oltp": "",
    "healthy_oltp_pd": "",
    "healthy_shop": "",
    "slow_pd_under_reads_by_key_pd": "",
    "full_scan": "full_scan",
    "hot_row": "conflicts",
    "hot_row_in_transaction": "conflicts",
    "hot_row_in_transaction_root": "conflicts",
    "hot_row_rolled_back": "conflicts",
    "foreign_lock_root": "conflicts",
    "deadlocks": "conflicts",
    "sleep": "slow_statement",
    "resource_group": "resource_group",
    "deleted_rows": "old_versions",
    "ascending_keys_pd": "hot_region",
    "slow_pd": "slow_timestamps",
    "slow_pd_under_oltp": "slow_timestamps",
    "slow_store": "slow_stores",
    "slow_store_pd": "slow_store",
    "slow_syncs": "slow_stores",
    "slow_syncs_pd": "slow_syncs",
}


def phase(name):
    return recorded(name).phases[0]


def changed(summary, growth):
    counters = get_server_counters(summary.diagnosis)
    counters = replace(counters, growth={**counters.growth, **growth})
    return diagnose_from_recorded_metrics(summary, replace(summary.diagnosis, _counters=counters))


@pytest.mark.parametrize(("name", "rule"), CAUSES.items())
def test_only_the_planted_cause_is_named(name, rule):
    summary = phase(name)
    assert not summary.diagnosis.is_short
    assert [each.rule for each in summary.findings if each.rule not in OF_THE_MACHINE] == [rule] * bool(rule)
    assert not rule or summary.findings[0].rule == rule
    for each in summary.diagnosis.breakdowns:
        series = [one.latencies() for name, one in summary.series.items() if name.partition("-")[0] == each.operation]
        mean_ns = sum(one.sum_ns for one in series) / sum(one.total for one in series)
        assert each.mean_ns == pytest.approx(mean_ns, rel=1e-3)


@pytest.mark.parametrize(
    ("name", "largest"),
    [
        ("full_scan", "store_reads"),
        ("hot_row", "lock_waits"),
        ("hot_row_rolled_back", "lock_waits"),
        ("slow_pd", "timestamps"),
        ("slow_syncs", "store_writes"),
        ("resource_group", "quota"),
        ("healthy_b", "tidb"),
    ],
)
def test_the_largest_part(name, largest):
    dearest = max(phase(name).diagnosis.breakdowns, key=lambda each: each.count * each.service_ns)
    assert max(dearest.parts_ns, key=dearest.parts_ns.get) == largest


def test_findings_name_their_subjects():
    assert "about 4,900 rows of item" in phase("full_scan").findings[0].evidence
    assert get_most_time_consuming_call(phase("hot_row_in_transaction").diagnosis).text.endswith("FOR UPDATE")
    assert phase("deadlocks").findings[0].title == "Deadlocks"
    holders = {
        name: get_server_counters(phase(name).diagnosis).waits.holders for name in CAUSES if name.endswith("root")
    }
    assert [name for name, found in holders.items() if max(found, key=found.get) == "foreign"] == ["foreign_lock_root"]
    slow = phase("slow_store_pd")
    [behind_the_proxy] = [store.id for store in slow.diagnosis.stores if store.address.endswith(":23170")]
    assert slow.findings[0].stores == (behind_the_proxy,)


@pytest.mark.parametrize(("cores_of_other_node", "advice"), [(7.5, "Add nodes"), (1.0, "Spread the clients")])
def test_a_full_node(cores_of_other_node, advice):
    summary = phase("healthy_oltp_pd")
    seconds = get_server_counters(summary.diagnosis).seconds
    nodes = {"node_cpu_s:node": 7.5 * seconds, "node_cpu_s:other": cores_of_other_node * seconds}
    first = changed(summary, nodes | {"node_cores:node": 8, "node_cores:other": 8}).findings[0]
    assert (first.rule, first.advice[: len(advice)]) == ("full_tidb", advice)


def test_the_executions_of_others_do_not_count_as_our_time():
    summary = phase("slow_pd")
    doubled = {name: 2 * value for name, value in get_server_counters(summary.diagnosis).growth.items() if ":" in name}
    for ours, with_others in zip(summary.diagnosis.breakdowns, changed(summary, doubled).breakdowns, strict=True):
        assert with_others.parts_ns == pytest.approx(ours.parts_ns, rel=0.05, abs=50_000)


def test_only_our_statements_are_kept():
    statement = "UPDATE item SET stock = stock + 1 WHERE id = $1"
    subjects = {name.partition(":")[2] for name in statement_counters("hot_row_in_transaction", [statement])}
    assert subjects == {"", normalize_statement(statement)}
    assert statement_counters("hot_row_in_transaction", ["SELECT 1 FROM elsewhere"]) == {}


@pytest.mark.parametrize(("rows_each", "lock_wait_s"), [(0, 5), (1, 5), (10, 5), (1000, 0)])
def test_the_work_of_a_bulk_write_is_no_lock_wait(rows_each, lock_wait_s):
    write = "update t set n = ?"
    totals = {write: {"ns": 6e9, "changed_rows": 10 * rows_each}, "commit": {"ns": 1e9, "writing_ns": 1e9}}
    rows = [SummaryRow("", "", text, "test.t", True, "", "", Counter(totals[text], executions=10)) for text in totals]
    counters = sum_benchmark_statement_stats(rows, totals, "", {})
    assert counters.get(f"{SessionActivity.ROW_LOCK}_s:{normalize_statement(write)}", 0) == lock_wait_s


def test_a_statement_that_was_evicted_counts_from_zero():
    first, last = map(parse_rows, answers("hot_row_in_transaction")["answers"])
    assert row_deltas(last, last) == []
    anew = {f"{key} later": row for key, row in first.items()}
    assert row_deltas(last, anew) == [*first.values()]


@pytest.mark.parametrize(
    ("ours", "normalised"),
    [
        ("SELECT c FROM t FORCE INDEX(`PRIMARY`) WHERE id=$1", "select `c` from `t` where `id` = ?"),
        ("INSERT INTO t VALUES (1, 'it''s', NULL), (-2.5e3, x'00', TRUE)", "insert into `t` values ( ... )"),
        (
            "SELECT /*+ hint(t) */ COUNT(*) FROM db.t2 WHERE a <= ?",
            "select count ( ? ) from `db` . `t2` where `a` <= ?",
        ),
    ],
)
def test_words_are_those_of_the_normalised_statement(ours, normalised):
    assert (
        normalize_statement(ours)
        == normalize_statement(normalised)
        != normalize_statement(normalised.replace("`t", "`u"))
    )


@pytest.mark.parametrize(("name", "titles"), [("healthy_b", {"Stores"}), ("healthy_b_pd", {"Regions"})])
def test_one_line_has_the_regions_or_says_how_to_get_them(name, titles):
    summary = from_json(json.loads(json.dumps(to_json(recorded(name))))).phases[0]
    assert {title for title, _ in phase_details(summary)} & {"Stores", "Regions", "Writes"} == {*titles, "Writes"}
    assert (summary.diagnosis.setup.copies, summary.diagnosis.setup.replicas) == ((2, 3) if "pd" in name else (0, 0))


def test_regions_that_move_are_drawn():
    document, summary = recorded("healthy_b_pd"), phase("healthy_b_pd")
    counters = get_server_counters(summary.diagnosis)
    first = counters.regions[0]
    moved = replace(first, second=5.0, replicas={**first.replicas, 99: 2})
    pages = []
    for regions in ((first,), (first, moved)):
        diagnosis = replace(summary.diagnosis, _counters=replace(counters, regions=regions))
        pages.append(render_run_report(replace(document, phases=(replace(summary, diagnosis=diagnosis),))))
    assert ["store 99" in page for page in pages] == [False, True]
