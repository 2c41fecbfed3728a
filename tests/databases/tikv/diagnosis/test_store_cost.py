"""What the work cost the stores: on made-up figures of three stores, on recordings, and in each kind of result."""

import csv
import io
import json
from dataclasses import replace

import pytest
import recordings
import reportkit
import tidb_recordings
from comparekit import compared, run_of

import ycsbpy
from ycsbpy._native.recording import LatencyCounts
from ycsbpy.databases.tikv.diagnosis.cluster_metrics import ClusterMetrics
from ycsbpy.databases.tikv.diagnosis.conclusion import diagnose
from ycsbpy.databases.tikv.diagnosis.store_cost import count_cost
from ycsbpy.diagnosis.conclusion import diagnose_from_recorded_metrics, metrics_of_merged_shards
from ycsbpy.measure.count_types import Accounting, Attempts, Series
from ycsbpy.measure.store_info import Store, StoreMetricsSample
from ycsbpy.measure.summary import Summary
from ycsbpy.measure.windows import StoreWindow, Window, WindowSeries
from ycsbpy.report.export.comparison_formats import comparison_json, format_comparison_text
from ycsbpy.report.formatting.details import phase_details
from ycsbpy.report.page.run_report import write_html_report
from ycsbpy.report.page.sweep_report import sweep_report
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.report.sweep.variants import SweepVariant

MB, SECOND = 10**6, 10**9
CPU, DISK, AMPLIFICATION, GROWTH = "cpu_ns_per_operation", "disk_mb_s", "write_amplification", "data_growth_bytes"
FIGURES = {"cpu": 50, "requests": 300_000, "applied": 1000 * MB, "data_growth": 900 * MB}
FIGURES |= {"written": 4000 * MB, "written.compaction": 1000 * MB, "cpu.compaction": 10}
COST = {CPU: 150_000, DISK: 120, AMPLIFICATION: 4, GROWTH: 2700 * MB}
SPLIT_COMPACTIONS = {"rocksdb.max-sub-compactions": "3"}


def counts(number):
    made = LatencyCounts()
    made.record(10**6, number)
    return made


def phase(rates=(10_000,) * 101, **more):
    """A phase with these operations in each second. Store 1 has served them all."""
    windows = []
    for second, rate in enumerate(rates):
        coarse = counts(rate).coarse()
        windows.append(
            Window(second * SECOND, (second + 1) * SECOND, {"UPDATE": WindowSeries(coarse)}, {1: StoreWindow(coarse)})
        )
    done = Accounting(sum(rates), sum(rates))
    series = dict.fromkeys(("UPDATE", "TOTAL"), Series(counts(done.ok)))
    summary = Summary("run", 0, len(rates) * SECOND, 0, 16, None, done, {"UPDATE": done}, series)
    return replace(summary, windows=windows, attempts=Attempts(done.ok), **more)


def stores(every=None, first=None, **of_first):
    """Three stores that were scraped from second 1 to 101. ``first`` and the keywords change only one of them."""
    made = [
        Store(
            number,
            f"tikv{number}.invalid:1",
            config={"rocksdb.max-sub-compactions": "1"},
            begin_s=1,
            seconds=100,
            figures=FIGURES | (every or {}),
        )
        for number in (1, 2, 3)
    ]
    return [replace(made[0], figures=made[0].figures | (first or {}), **of_first), *made[1:]]


def cost(of_stores, summary=None, **more):
    summary = summary or phase()
    return replace(summary, diagnosis=diagnose(summary, of_stores, **more)).store_cost


def test_the_figures_are_sums_over_the_stores():
    assert cost(stores()) == COST


def test_the_counts_for_gates_do_not_depend_on_the_times_of_the_scrapes():
    summary = phase(times={"UPDATE": {"raw_scan.count": 505_000}})
    late = [replace(store, seconds=80) for store in stores({"requests": 200_000, "scans": 10, "scanned_keys": 90})]
    assert diagnose(summary, late)._cost.operation.counts == {"log_bytes": 1000 * MB / 200_000, "rows": 5}


@pytest.mark.parametrize(
    ("kinds", "request_type", "has_rows"),
    [
        ("SCAN", "kv_scan", True),
        ("SCAN INSERT", "kv_scan", False),
        ("UPDATE", "kv_scan", False),
        ("SCAN INSERT", "raw_scan", True),
    ],
)
def test_rows_are_left_out_if_the_old_versions_of_heartbeats_are_among_them(kinds, request_type, has_rows):
    summary = phase(times={"SCAN": {f"{request_type}.count": 505_000}})
    summary = replace(summary, by_kind=dict.fromkeys(kinds.split(), summary.accounting))
    counts = count_cost(
        ClusterMetrics(summary, {}, True, stores=stores({"scans": 10, "scanned_keys": 90}))
    ).operation.counts
    assert ("rows" in counts) == has_rows


@pytest.mark.parametrize(("rate", "is_doubted"), [(3, False), (10_000, True)])
def test_a_few_more_requests_than_estimated_prove_no_others_traffic(rate, is_doubted):
    received = stores({"requests": 1.06 * rate * 100 / 3})
    assert bool(diagnose(phase([rate] * 101), received)._cost.operation.doubt) == is_doubted


@pytest.mark.parametrize("case", ["a store that only the clients know", "a restart", "other clients"])
def test_counts_that_would_mislead_have_a_doubt(case):
    assert not diagnose(phase(), stores())._cost.operation.doubt
    assert diagnose(phase(), LEFT_OUT[case][0])._cost.operation.doubt


def test_cpu_time_is_divided_by_the_operations_between_the_scrapes():
    summary = phase([90_000] * 20 + [10_000] * 81)
    scraped = [replace(store, begin_s=20.5, seconds=80) for store in stores({"requests": 1})]
    assert cost(scraped, summary)[CPU] == 150 * SECOND / 800_000


def test_batches_count_their_records():
    assert cost(stores(), phase(batch=10))[CPU] == COST[CPU] / 10


def test_the_idle_time_before_the_last_scrape_does_not_lower_the_rate():
    assert cost([replace(store, seconds=110) for store in stores()]) == COST


LEFT_OUT = {
    "no stores": ([], COST),
    "a store that only the clients know": (stores()[1:], COST),
    "an unreachable store": (stores(seconds=0), COST),
    "a store that failed near the end": (stores(seconds=90, problem="refused"), COST),
    "a store that joined late": (stores(begin_s=51, seconds=50), COST),
    "a restart": (stores(first={"gaps": 1}), COST),
    "embedded stores": (stores({"cpu.loop": 40}), COST),
    "other clients": (stores({"requests": 400_000}), COST),
    "idle stores": (stores({"cpu": 9}), [CPU]),
    "a kernel that counts no writes": (stores(first={"written": MB}), [DISK, AMPLIFICATION]),
    "few writes": (stores({"applied": 200 * MB}), [AMPLIFICATION, GROWTH]),
    "a version that does not count applied bytes": (stores({"applied": 0}), [AMPLIFICATION, GROWTH]),
    "no compaction yet": (stores({"written.compaction": 0}), [AMPLIFICATION]),
    "inherited compactions": (stores({"first_debt": 2500 * MB}), [AMPLIFICATION]),
    "deferred compactions": (stores(points=(StoreMetricsSample(50, None, None, 7000 * MB),)), [AMPLIFICATION]),
    "unknown settings": (stores(config={}), [DISK, AMPLIFICATION]),
    "too short to estimate the threads that ended": (
        stores(first={"cpu.compaction": 0.5}, config=SPLIT_COMPACTIONS),
        [DISK, AMPLIFICATION],
    ),
    "the last scrape is missing": (stores(seconds=80), [GROWTH]),
}


@pytest.mark.parametrize("case", LEFT_OUT)
def test_a_figure_that_would_mislead_is_left_out(case):
    of_stores, missing = LEFT_OUT[case]
    assert cost(of_stores).keys() == COST.keys() - set(missing)


@pytest.mark.parametrize(("seconds", "expected"), [(3, set()), (30, {CPU, DISK, AMPLIFICATION}), (60, set(COST))])
def test_a_short_phase_has_fewer_figures(seconds, expected):
    scraped = [replace(store, seconds=seconds - 1) for store in stores({"requests": 1})]
    assert cost(scraped, phase([10_000] * seconds)).keys() == expected


@pytest.mark.parametrize(
    ("evidence", "unseen_mb"),
    [({}, 0), ({"compacted": 1600 * MB}, 600), ({"cpu.unlisted": 9}, 900), ({"compacted": 9000 * MB}, 2000)],
)
def test_the_writes_of_threads_that_ended_are_added(evidence, unseen_mb):
    assert cost(stores(first=evidence, config=SPLIT_COMPACTIONS))[DISK] == COST[DISK] + unseen_mb / 100
    assert cost(stores(first=evidence)) == COST


@pytest.mark.parametrize("is_whole", [True, False])
def test_only_all_shards_together_have_a_cost(is_whole):
    shard, merged = phase([5000] * 101), phase()
    shard = replace(shard, diagnosis=diagnose(shard, stores(), covers_all_shards=False))
    recorded = metrics_of_merged_shards(merged, [shard], is_expected=True)
    found = diagnose_from_recorded_metrics(merged, recorded, covers_all_shards=is_whole)
    assert shard.store_cost == {}
    assert replace(merged, diagnosis=found).store_cost == (COST if is_whole else {})


def test_a_search_does_not_show_the_cost_of_another_step():
    assert replace(phase([5000] * 101), diagnosis=diagnose(phase(), stores())).store_cost == {}


def test_a_recording_of_writes():
    """In 31 s, the stores used 52 s of CPU time and wrote 48 MB. The run updated too little to compact."""
    (summary,) = recordings.recorded("txn-hot-keys").phases
    assert summary.store_cost.keys() == {CPU, DISK}
    assert summary.store_cost[CPU] == pytest.approx(52 * SECOND / summary.accounting.ok, rel=0.05)
    assert summary.store_cost[DISK] == pytest.approx(48 / summary.seconds, rel=0.05)


def test_the_compaction_of_an_earlier_load_is_no_write_amplification():
    (summary,) = recordings.recorded("light").phases
    figures = summary.diagnosis.stores[0].figures
    assert figures["written"] > 50 * figures["applied"]
    assert AMPLIFICATION not in summary.store_cost


def test_tidb_has_the_cost_only_with_the_metrics_of_the_stores():
    (summary,) = tidb_recordings.recorded("healthy_b_pd").phases
    cores = sum(store.rate("cpu") for store in summary.diagnosis.stores)
    assert summary.store_cost[CPU] == pytest.approx(cores * SECOND / summary.throughput, rel=0.1)
    without = diagnose_from_recorded_metrics(summary, replace(summary.diagnosis, stores=()))
    assert replace(summary, diagnosis=without).store_cost == {}


def report(name, figures):
    document = reportkit.document(20)
    summary = document.phases[-1]
    summary = replace(summary, diagnosis=replace(diagnose(summary), _store_cost=figures))
    return NamedReport(name, replace(document, phases=(summary,)))


def test_the_result_has_one_line_and_the_report_keeps_the_figures(tmp_path):
    document = report("run", COST).document
    line = "150 µs of CPU time per operation, 120 MB/s written to disk, write amplification 4.0, data growth 2.7 GB"
    assert [text for title, text in phase_details(document.phases[0]) if title == "Store cost"] == [line]
    assert "Store cost" not in dict(phase_details(report("run", {}).document.phases[-1]))
    write_html_report(document, str(tmp_path / "run.html"))
    assert line in (tmp_path / "run.html").read_text(encoding="utf-8")
    ycsbpy.write_document(document, str(tmp_path / "run.json"))
    assert json.loads((tmp_path / "run.json").read_bytes())["phases"][0]["diagnosis"]["store_cost"] == COST
    assert ycsbpy.read_document(str(tmp_path / "run.json")).phases[0].store_cost == COST


def test_a_comparison_has_the_means_of_the_figures_that_all_runs_have():
    new = [report("b", {CPU: 80_000, DISK: 50}), report("c", {CPU: 100_000})]
    comparison = compared([report("a", COST)], new)
    assert comparison_json(comparison)["store_cost"] == {"old": COST, "new": {CPU: 90_000}}
    assert "note: the stores' cost: 150 µs → 90 µs of CPU time per operation" in format_comparison_text(comparison)


def test_a_sweep_has_a_table_and_columns():
    runs = {"on": COST, "off": {CPU: 90_000}}
    result = ycsbpy.SweepResult(
        tuple(SweepVariant({"titan": name}, (run_of(report(name, runs[name])),)) for name in runs)
    )
    assert [line.split() for line in repr(result).splitlines()[-2:]] == [
        ["on", "150", "µs", "120", "MB/s", "4.0", "2.7", "GB"],
        ["off", "90", "µs", "-", "-", "-"],
    ]
    assert "2.7 GB" in sweep_report(result)
    rows = csv.DictReader(io.StringIO(result.to_csv()))
    assert [(row[f"stores_{CPU}"], row[f"stores_{DISK}"]) for row in rows] == [("150000.0", "120.0"), ("90000.0", "")]
