"""Reading metrics, and the map of keys."""

import random

import pytest

from ycsbpy.databases.tikv.diagnosis.key_heatmap import KeySamples
from ycsbpy.databases.tikv.diagnosis.scraper import scrape_interval_s, status_address
from ycsbpy.databases.tikv.diagnosis.store_metrics import MetricDeltas, parse_metrics
from ycsbpy.measure.store_info import Store, diff_stores, summarize_stores

TEXT = b"""process_cpu_seconds_total 27
# TYPE tikv_grpc_msg_duration_seconds histogram
tikv_grpc_msg_duration_seconds_bucket{type="raw_get",le="1"} 5
tikv_grpc_msg_duration_seconds_count{priority="low",type="raw_get"} 5\r
tikv_grpc_msg_duration_seconds_count{type="raw_batch_get_command"} 2e1 1700000000
tikv_grpc_msg_duration_seconds_sum{type="raw_get"} NaN
tikv_grpc_msg_duration_seconds_sum{type="\xff"} many
tikv_engine_pending_compaction_bytes{cf="default",db="raft"} 9
tikv_thread_cpu_seconds_total{name="unified_read_po",tid="7"} 0.5"""


@pytest.mark.parametrize("size", [1, 7, 100, 10_000])
def test_figures_do_not_depend_on_the_pieces(size):
    figures = parse_metrics(TEXT[at : at + size] for at in range(0, len(TEXT), size))
    assert figures == {"cpu": 27, "raw_get.count": 25, "thread.read.7": 0.5}


def test_the_time_of_a_restart_does_not_count():
    growth = MetricDeltas()
    for at_s, cpu in enumerate((100, 102, 1, 3)):
        growth.add(at_s, {"cpu": cpu})
    store = growth.attach_metrics_to_store(Store(1, ""), 0)
    assert (store.rate("cpu"), [point.cpu for point in store.points]) == (2, [2, None, 2])
    assert store.figures["gaps"] == 1


def test_a_long_run_keeps_few_points_and_exact_sums():
    growth = MetricDeltas(20)
    for at_s in range(1, 1002):
        growth.add(at_s, {"sync.count": 10 * at_s, "sync.sum": at_s / 100})
    store = growth.attach_metrics_to_store(Store(1, ""), 0)
    assert len(store.points) <= 20
    assert (store.count("sync"), {point.sync_ns for point in store.points}) == (10_000, {1_000_000})


@pytest.mark.parametrize("first_step_s", [1, 9])
@pytest.mark.parametrize(("seconds", "rate"), [(10, 0), (20, 7), (25, 7), (60, 7)])
def test_counters_of_rocksdb_move_every_ten_seconds(first_step_s, seconds, rate):
    """The first step has the many misses of the load before the run."""
    growth = MetricDeltas()
    for at_s in range(0, seconds + 1, 5):
        steps = len(range(first_step_s, at_s + 1, 10))
        growth.add(at_s, {"cpu": 1 + at_s, "cache_misses": 90_000 * min(steps, 1) + 70 * steps})
    assert growth.attach_metrics_to_store(Store(1, ""), 0).rate("cache_misses") == pytest.approx(rate)


@pytest.mark.parametrize("interval_s", [10.1, 30.1])
def test_counters_of_rocksdb_have_their_rate_between_rare_scrapes(interval_s):
    growth = MetricDeltas()
    for at_s in (number * interval_s for number in range(8)):
        growth.add(at_s, {"cpu": 1 + at_s, "cache_misses": 70 * (1 + at_s // 10)})
    assert growth.attach_metrics_to_store(Store(1, ""), 0).rate("cache_misses") == pytest.approx(7)


def test_many_stores_and_long_runs_are_scraped_less_often():
    assert [round(scrape_interval_s(stores, 1_800_000)) for stores in (3, 20, 100)] == [10, 10, 33]
    assert [scrape_interval_s(3, 1_800_000, elapsed_s) for elapsed_s in (60, 200, 3600)] == [10, 20, 30]
    assert scrape_interval_s(3, 2000) == 1


def test_only_writes_to_disk_and_the_size_of_the_data_count():
    page = b"""tikv_threads_io_bytes_total{io="read",name="apply_0",tid="1"} 1
tikv_threads_io_bytes_total{io="write",name="apply_0",tid="1"} 2
tikv_threads_io_bytes_total{io="write",name="rocksdb:low",tid="2"} 4
tikv_engine_size_bytes{db="kv",type="default"} 8
tikv_engine_size_bytes{db="kv",type="write"} 16
tikv_engine_size_bytes{db="kv",type="raft"} 32
tikv_engine_size_bytes{db="raft",type="default"} 64
tikv_engine_compaction_flow_bytes{db="kv",type="bytes_read"} 128
tikv_engine_compaction_flow_bytes{db="kv",type="bytes_written"} 256
"""
    assert parse_metrics([page]) == {"io.apply.1": 2, "io.compaction.2": 4, "data": 24, "compacted": 256}


def test_a_thread_that_ends_keeps_its_writes_and_data_can_shrink():
    growth = MetricDeltas()
    growth.add(0, {"io.apply.1": 10, "io.compaction.2": 500, "data": 90})
    growth.add(1, {"io.apply.1": 20, "io.compaction.2": 600, "data": 95})
    growth.add(2, {"io.apply.1": 30, "data": 70})
    figures = growth.attach_metrics_to_store(Store(1, ""), 0).figures
    assert figures == {"written": 120, "written.compaction": 100, "data_growth": -20}


def scrape_of(process_s, *threads_s):
    """Each thread has written 1,000 bytes for each second of its CPU time."""
    page = f"process_cpu_seconds_total {process_s}\n"
    for tid, seconds in enumerate(threads_s):
        page += f'tikv_thread_cpu_seconds_total{{name="apply_0",tid="{tid}"}} {seconds}\n'
        page += f'tikv_threads_io_bytes_total{{io="write",name="apply_0",tid="{tid}"}} {1000 * seconds}\n'
    return parse_metrics([page.encode()])


@pytest.mark.parametrize(
    ("scrapes", "used_s"),
    [
        pytest.param([(900, 10), (905, 15, 500), (912, 20, 502)], 12, id="listed late, and idle until then"),
        pytest.param([(900, 10), (913, 15, 500), (920, 20, 502)], 20, id="listed late, and busy"),
        pytest.param([(900, 10), (908, 15, 3)], 8, id="started during the run"),
        pytest.param([(900, 10, 0), (907, 15, 3)], 8, id="listed before its first work"),
    ],
)
def test_a_new_thread_counts_only_with_its_work_during_the_run(scrapes, used_s):
    growth = MetricDeltas()
    for number, scrape in enumerate(scrapes):
        growth.add(10 * number, scrape_of(*scrape))
    figures = growth.attach_metrics_to_store(Store(1, ""), 0).figures
    assert (figures["cpu"], figures["cpu.apply"], figures["written"]) == (used_s, used_s, 1000 * used_s)


def test_only_the_hash_of_a_build_is_shortened():
    old, new = ([Store(1, "", git_hash=build)] for build in ("ycsbpy-0.10.0", "0123456789abcdef"))
    assert diff_stores(summarize_stores(old), summarize_stores(new)) == [("build", "ycsbpy-0.10.0", "0123456789")]


@pytest.mark.parametrize("host", ["0.0.0.0", "[::]", "127.0.0.1", "a.invalid"])
def test_the_status_port_of_a_remote_store_is_not_on_this_machine(host):
    assert status_address("a.invalid:20160", f"{host}:20180") == "a.invalid:20180"


def test_the_map_shows_a_range_that_becomes_hot():
    draw, samples = random.Random(1), KeySamples()
    for second in range(400):
        low, requests = (0, 1000) if second < 200 else (90_000, 3000)
        numbers = [draw.randrange(low, 100_000) for _ in range(64)]
        samples.add(second + 1, requests, [(b"user%05d" % number, number // 10_000, 1) for number in numbers])
    keys = samples.build_heatmap()
    assert (len(keys.rates), len(keys.first_keys), keys.ends_s[-1]) == (96, 24, 400)
    assert sum(keys.rates[0]) == pytest.approx(1000, rel=0.01)
    assert max(keys.rates[0]) < 100
    assert sum(keys.rates[-1][-3:]) == pytest.approx(3000, rel=0.01)
    assert keys.hot_regions[0] == (9, 1, pytest.approx(0.775, abs=0.01))


def test_keys_are_shown_as_harmless_text():
    samples = KeySamples()
    samples.add(1, 1, [("é\x1b".encode() + b"\xff", 1, 1)])
    assert samples.build_heatmap().hot_keys == ((r"é\x1b\xff", 1),)


def test_the_steps_of_scans_are_told_from_their_number():
    steps = {
        ("raw_scan", "default"): {"seek": 2, "next": 18, "next_tombstone": 40, "processed_keys": 1000},
        ("scan", "lock"): {"seek": 3, "seek_tombstone": 1000},
        ("scan", "write"): {"seek": 3, "next": 100},
        ("scan", "default"): {"next": 1000},
        ("prewrite", "write"): {"seek": 1000},
    }
    lines = (
        f'tikv_scheduler_kv_scan_details{{cf="{family}",req="{request}",tag="{tag}"}} {number}\n'.encode()
        for (request, family), numbers in steps.items()
        for tag, number in numbers.items()
    )
    assert parse_metrics(lines) == {"scans": 5, "scanned_keys": 161}
