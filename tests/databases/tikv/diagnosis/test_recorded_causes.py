"""The diagnosis of recordings of a real TiKV, and how reports show it."""

import json
from dataclasses import replace

import pytest
from comparekit import compared
from recordings import recorded

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.databases.tikv.diagnosis.breakdown import tikv_latency_by_stage
from ycsbpy.databases.tikv.diagnosis.conclusion import diagnose
from ycsbpy.databases.tikv.diagnosis.key_heatmap import KeySamples
from ycsbpy.measure.count_types import Series
from ycsbpy.measure.diagnosis import CLIENT_LATENCY_COMPONENTS, IN_STORES
from ycsbpy.measure.server_info import DatabaseSetup, WriteCheck
from ycsbpy.measure.store_info import diff_stores, summarize_stores
from ycsbpy.report.document import from_json, to_json
from ycsbpy.report.page.run_report import render_run_report
from ycsbpy.report.storage.report_sources import NamedReport
from ycsbpy.report.terminal.result_view import ResultView, as_text

CAUSES = {
    "light": [],
    "txn-light": [],
    "slow-sync": ["slow_syncs"],
    "cpu-bound": ["full_host"],
    "paused-store": ["slow_store"],
    "txn-hot-keys": ["conflicts", "full_host"],
}


def phase(name):
    return recorded(name).phases[0]


@pytest.mark.parametrize("name", CAUSES)
def test_the_planted_cause_comes_first(name):
    assert [finding.rule for finding in phase(name).findings] == CAUSES[name]
    assert not phase(name).diagnosis.gap


@pytest.mark.parametrize("name", CAUSES)
def test_the_parts_add_up_to_the_mean(name):
    read, latencies = phase(name).diagnosis.breakdowns[0], phase(name).series["READ"].latencies()
    assert read.mean_ns == pytest.approx(latencies.sum_ns / latencies.total, abs=20)


def test_samples_of_an_earlier_load_explain_nothing():
    read, _ = phase("paused-store").diagnosis.breakdowns  # the metrics give 9 ms
    assert read.of(*IN_STORES) < 1.5e6
    assert read.of("rest") > 8e6
    _, update = phase("txn-light").diagnosis.breakdowns  # the metrics give 24 ms
    assert 9e6 < update.of(*IN_STORES) < 10e6


def test_the_clients_findings_remain_without_metrics():
    (finding,) = diagnose(phase("paused-store")).findings
    assert "store 4 at 127.0.0.1:32162" in finding.evidence
    assert diagnose(phase("light")).findings == diagnose(phase("cpu-bound")).findings == ()


def test_our_probes_are_not_other_traffic(monkeypatch):
    summary = phase("cpu-bound")
    for check, others, is_found in ((None, 42, True), (WriteCheck(200), 42, False), (WriteCheck(200), 420, True)):
        rates = (others + 10, others)
        monkeypatch.setattr(
            "ycsbpy.databases.tikv.diagnosis.cluster_metrics.ClusterMetrics.total_and_non_benchmark_qps", rates
        )
        findings = diagnose(replace(summary, write_check=check), summary.diagnosis.stores).findings
        assert ("other_traffic" in [finding.rule for finding in findings]) == is_found


def test_a_burst_of_our_own_between_two_scrapes_is_not_other_traffic():
    summary = phase("cpu-bound")
    store = summary.diagnosis.stores[0]
    ours = summary.windows[5].stores[store.id].service.total
    for requests, is_found in ((ours, False), (2 * ours, True)):
        scraped = replace(store, begin_s=5.3, seconds=0.5, figures={"requests": requests})
        assert ("other_traffic" in [finding.rule for finding in diagnose(summary, [scraped]).findings]) == is_found


def test_the_round_trips_to_far_stores_are_the_cause():
    light = phase("light")
    far = {}
    for name, series in light.series.items():
        far[name] = Series(LatencyCounts())
        far[name].service.record(
            series.service.sum_ns // series.count + (30 if name == "READ" else 60) * 10**6, series.count
        )
    stores = [replace(one, figures={**one.figures, "round_trip_s": 0.03}) for one in light.diagnosis.stores]
    diagnosis = diagnose(replace(light, series=far), stores)
    assert [round(each.of("network") / 1e6) for each in diagnosis.breakdowns] == [30, 60]
    assert [finding.rule for finding in diagnosis.findings] == ["slow_network"]
    assert not diagnose(light, stores).findings  # the pings were slower than the fastest operation


def test_a_missing_metric_is_named():
    stores = phase("slow-sync").diagnosis.stores
    stores = [replace(one, figures={k: v for k, v in one.figures.items() if "sync" not in k}) for one in stores]
    diagnosis = diagnose(phase("slow-sync"), stores)
    assert (diagnosis.findings, diagnosis.gap) == ((), "no raft_engine_sync_log_duration_seconds from 3 stores")


def with_answers(name, operation, kind, versions=("9.0.0-beta.2",) * 3, **ms):
    """The parts in ms if each operation was one request with these time details."""
    count = phase(name).series[operation].count
    times = {f"{kind}.{part}": value * 10**6 * count for part, value in ms.items()}
    times |= {f"{kind}.count": count, f"{kind}.detailed": count, "timestamps_ns": 10**6 * count}
    summary = replace(phase(name), times={operation: times})
    stores = [replace(store, version=text) for store, text in zip(summary.diagnosis.stores, versions, strict=False)]
    (found,) = (each for each in diagnose(summary, stores).breakdowns if each.operation == operation)
    parts = {part: ns for part, ns in found.parts_ns.items() if part not in CLIENT_LATENCY_COMPONENTS}
    parts["rest"] = found.of("rest", *CLIENT_LATENCY_COMPONENTS)
    return {part: round(ns / 1e6) for part, ns in parts.items() if ns > 5e5}


@pytest.mark.parametrize("sample_is_slower", [1, 3])
def test_the_time_details_of_a_write_count_each_stage_once(sample_is_slower):
    ms = {"detailed": 9, "store": 8, "latch": 1, "scheduler": 6, "commit": 4, "sync": 3, "apply": 1}
    details = {f"{name}_ns": value * sample_is_slower for name, value in ms.items()}
    expected = dict.fromkeys(("timestamps", "latch", "scheduler", "replication", "apply", "store_rest"), 1)
    assert with_answers("txn-light", "UPDATE", "kv_prewrite", ns=9, **details) == expected | {"sync": 3, "rest": 2}


def test_the_metrics_tell_the_queue_of_merged_gets():
    parts = with_answers("cpu-bound", "READ", "raw_get", ns=47, store_ns=24, grpc_ns=8, read_queue_ns=2)
    assert parts == {"timestamps": 1, "read_queue": 14, "read": 1, "grpc": 8, "store_rest": 1, "rest": 23}


@pytest.mark.parametrize(("wait", "left"), [(1, {"grpc": 1, "store_rest": 1}), (3, {"grpc": 2})])
def test_the_wait_for_grpc_shortens_no_other_stage(wait, left):
    details = {"store_ns": 8, "scheduler_ns": 6, "throttle_ns": 6, "grpc_ns": wait}
    parts = with_answers("txn-light", "UPDATE", "kv_prewrite", ns=9, **details)
    assert parts == {"timestamps": 1, "throttle": 6, "rest": 2} | left


IS_GRPC_WAIT_TRUE = {
    **dict.fromkeys(("", "8.1.0", "8.5.4", "v8.5.7", "9.0.0-alpha", "9.0.0-beta.1"), False),
    **dict.fromkeys(("9.0.0-beta.2", "9.0.0-beta.10", "9.0.0", "v9.1.0", "10.0.0"), True),
}


@pytest.mark.parametrize("wait", [3, 8])
@pytest.mark.parametrize(("version", "is_true"), IS_GRPC_WAIT_TRUE.items())
def test_a_response_tells_the_wait_for_grpc_only_if_all_stores_time_it_rightly(version, is_true, wait):
    versions = ("9.0.0", version, "9.0.0")
    parts = with_answers("txn-light", "UPDATE", "kv_prewrite", versions, ns=9, store_ns=8, grpc_ns=wait)
    expected = wait if is_true else 0
    assert (parts.get("grpc", 0), parts.get("store_rest", 0)) == (expected, 8 - expected)


def test_the_wait_for_grpc_of_unknown_stores_is_ignored():
    assert "grpc" not in with_answers("txn-light", "UPDATE", "kv_prewrite", (), ns=9, store_ns=8, grpc_ns=3)


@pytest.mark.parametrize("share", [0.4, 0.95])
@pytest.mark.parametrize(("version", "is_true"), IS_GRPC_WAIT_TRUE.items())
def test_a_metric_tells_the_wait_for_grpc_only_if_its_store_times_it_rightly(version, is_true, share):
    figures = {"raw_put.count": 1000, "raw_put.sum": 10, "grpc.count": 2000, "grpc.sum": 20 * share}
    store = replace(phase("light").diagnosis.stores[0], version=version, figures=figures)
    found = tikv_latency_by_stage("raw_put", [store], ["raw_get", "raw_put"])
    assert found.get("grpc", 0) == pytest.approx(10e6 * share * is_true)
    assert sum(found.values()) == pytest.approx(10e6)


def test_the_terminal_ends_with_the_cause():
    why = " ".join(as_text(ResultView(phase("slow-sync"))).partition("  Why ")[2].split())
    assert why.startswith("UPDATE takes 40 ms on average: 39 ms in the stores.")
    assert "CPU is not the bottleneck (0.8 of 2 cores)" in why
    assert "Slow disks: syncing the Raft log takes 21 ms on all 3 stores" in why


def test_the_document_and_the_page_have_all_of_it():
    keys = KeySamples()
    keys.add(1.0, 100, [(b"<img>", 7, 1)] * 100)
    summary = phase("slow-sync")
    summary = replace(summary, diagnosis=replace(summary.diagnosis, keys=keys.build_heatmap()))
    text = json.dumps(to_json(replace(recorded("slow-sync"), phases=(summary,))))
    assert text.count("server.grpc-concurrency") == 1
    document = from_json(json.loads(text))
    assert document.phases[0].diagnosis == summary.diagnosis
    page = render_run_report(document)
    for part in ("Slow disks", '<rect class="part-sync"', "CPU of each store", "Mean sync", "&lt;img&gt;", "9.0.0"):
        assert part in page
    assert "<img>" not in page


def test_a_page_has_no_bar_of_one_part_and_has_the_settings_at_its_end():
    summary = phase("slow-sync")
    whole = replace(summary.diagnosis.breakdowns[0], parts_ns={"server": 1000})
    diagnosis = replace(summary.diagnosis, breakdowns=(whole,), setup=DatabaseSetup(settings={"cache": "1 GiB"}))
    page = render_run_report(replace(recorded("slow-sync"), phases=(replace(summary, diagnosis=diagnosis),)))
    results, setup = page.split("<h2>What was run</h2>")
    assert '<figure class="parts">' not in results
    for text in ("cache=1 GiB", "settings of the stores"):
        assert (text in results, text in setup) == (False, True)


def test_what_differs_between_two_clusters():
    first, *others = old = phase("light").diagnosis.stores
    config = {**first.config, "server.grpc-concurrency": "8", "server.addr": "elsewhere:1"}
    assert differences(old, [replace(first, cores=4, config=config, labels={"zone": "a"}), *others]) == [
        ("cores", "2", "2 on 2, 4 on 1"),
        ("server.grpc-concurrency", "5", "5 on 2, 8 on 1"),
        ("label zone", "unset", "a on 1, unset on 2"),
    ]
    assert differences(old, [replace(store, cores=0, config={}) for store in old]) == differences(old, []) == []


def test_a_comparison_names_what_differs():
    old = phase("light")
    stores = tuple(replace(store, cores=8) for store in old.diagnosis.stores)
    new = replace(old, started_wall_ns=1, diagnosis=replace(old.diagnosis, stores=stores))
    sides = ([NamedReport(name, replace(recorded("light"), phases=(run,)))] for name, run in (("a", old), ("b", new)))
    assert [line for line in compared(*sides).warnings if "clusters" in line] == ["the clusters differ in cores: 2 → 8"]


def differences(old, new):
    return diff_stores(*(summarize_stores(stores) if stores else {} for stores in (old, new)))
