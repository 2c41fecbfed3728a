"""Prometheus metrics of a run."""

from __future__ import annotations

import asyncio
import json
import re
from dataclasses import fields, replace
from pathlib import Path
from socket import create_server
from typing import TYPE_CHECKING

import pytest
from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.parser import text_string_to_metric_families
from tornado.httpclient import AsyncHTTPClient

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.errors import UsageError
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.load_steps import DataLoadStepPlan
from ycsbpy.measure.objectives import Objective
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.progress import PhaseProgress
from ycsbpy.measure.windows import StoreWindow, Window, WindowSeries
from ycsbpy.ops import Phase
from ycsbpy.report.export.prometheus import PrometheusMetrics, serve_metrics

if TYPE_CHECKING:
    from ycsbpy._native.recording import CoarseCounts

MS = 1_000_000
GRAFANA = Path(__file__).parents[2] / "docs" / "grafana" / "benchmark.json"


def coarse(*latencies_ms: float) -> CoarseCounts:
    counts = LatencyCounts()
    for latency in latencies_ms:
        counts.record(round(latency * MS))
    return counts.coarse()


def progress(second: int, phase: Phase = Phase.RUN) -> PhaseProgress:
    """One second with two reads and a failed update."""
    series = {
        "READ": WindowSeries(coarse(2, 40), coarse(3, 60)),
        "UPDATE-FAILED": WindowSeries(coarse(1000), coarse(1000)),
    }
    window = Window(0, 10**9, series, {4: StoreWindow(coarse(2, 40), 1)})
    return PhaseProgress(phase, 3, None, second * 10**9, None, 1, window, target=100.0)


def samples(metrics: PrometheusMetrics) -> dict[tuple[str, str], float]:
    """Name and labels, without the phase → value."""
    registry = CollectorRegistry()
    registry.register(metrics)
    families = text_string_to_metric_families(generate_latest(registry).decode())
    return {
        (sample.name, " ".join(value for name, value in sorted(sample.labels.items()) if name != "phase")): sample.value
        for family in families
        for sample in family.samples
    }


def observed() -> PrometheusMetrics:
    metrics = PrometheusMetrics([Objective.parse("READ.p99<10ms"), Objective.parse("READ.p50<10ms")])
    metrics.progress(progress(1))
    metrics.progress(progress(2))
    return metrics


def test_windows_are_added_up() -> None:
    shown = samples(observed())
    assert shown["ycsbpy_operations_total", "READ ok"] == 4
    assert shown["ycsbpy_operations_total", "UPDATE failed"] == 2
    assert shown["ycsbpy_service_seconds_bucket", "0.01 READ"] == 2
    assert shown["ycsbpy_response_seconds_bucket", "0.05 READ"] == 2
    assert shown["ycsbpy_response_seconds_bucket", "+Inf READ"] == shown["ycsbpy_response_seconds_count", "READ"] == 4
    assert shown["ycsbpy_response_seconds_sum", "READ"] == pytest.approx(0.126)
    assert shown["ycsbpy_store_failed_requests_total", "4"] == 2
    assert shown["ycsbpy_elapsed_seconds", ""] == 2


def test_each_count_of_a_scenario_is_a_counter() -> None:
    metrics = PrometheusMetrics()
    metrics.progress(
        replace(
            progress(1),
            counts=PhaseCounts(
                calls={"buy": CallCounts(lost_swaps=3, own_ns=MS, events={'a "b"': 2}, expected={"rollback": 1})}
            ),
        )
    )
    shown = {key: value for key, value in samples(metrics).items() if key[0].startswith("ycsbpy_scenario_")}
    assert len(shown) == len(fields(CallCounts)) - 3  # statements, kinds of calls and own time in transactions
    assert shown["ycsbpy_scenario_lost_swaps_total", "buy"] == 3
    assert shown["ycsbpy_scenario_own_seconds_total", "buy"] == 0.001
    assert shown["ycsbpy_scenario_events_total", 'a "b" buy'] == 2


def test_objectives_are_judged_until_now() -> None:
    shown = samples(observed())
    assert shown["ycsbpy_objective_met", "READ.p99 < 10ms"] == 0
    assert shown["ycsbpy_objective_met", "READ.p50 < 10ms"] == 1


@pytest.mark.parametrize(("others", "is_met"), [([], 0), (["rate>=1"], 1)])
def test_dropped_operations_miss_a_latency_objective(others, is_met) -> None:
    metrics = PrometheusMetrics([Objective.parse(text) for text in ("p99<1s", *others)])
    two_of_five = WindowSeries(coarse(1, 1), coarse(1, 1, 20, 20, 20))
    metrics.progress(replace(progress(1), target=5, window=Window(0, 1000 * MS, {"READ": two_of_five})))
    assert samples(metrics)["ycsbpy_objective_met", "p99 < 1s"] == is_met


@pytest.mark.parametrize(
    ("batch", "steps"),
    [(50, ()), (500, (DataLoadStepPlan("READ", 1000, 50), DataLoadStepPlan("a later step", 10_000, 500)))],
)
def test_a_rate_is_that_of_records(batch, steps) -> None:
    """Two reads a second, of batches of 50 records."""
    metrics = PrometheusMetrics([Objective.parse(text) for text in ("rate>=100%", "rate>=100", "rate>=101")])
    metrics.progress(replace(progress(1), batch=batch, steps=steps))
    shown = samples(metrics)
    assert [shown["ycsbpy_objective_met", f"rate >= {limit}"] for limit in ("100%", "100", "101")] == [1, 1, 0]
    assert shown["ycsbpy_target_operations_per_second", ""] == 2  # like ycsbpy_operations


def test_the_rate_of_a_load_has_only_the_records_that_it_has_written():
    metrics = PrometheusMetrics([Objective.parse(text) for text in ("rate>=60", "rate>=61")])
    metrics.progress(replace(progress(1), batch=50, counts=PhaseCounts(records_by_kind={"READ": 60})))
    assert [samples(metrics)["ycsbpy_objective_met", f"rate >= {limit}"] for limit in (60, 61)] == [1, 0]


def test_each_phase_starts_from_zero() -> None:
    metrics = PrometheusMetrics()
    assert {name for name, _ in samples(metrics)} == {"ycsbpy_info"}
    metrics.progress(progress(5, Phase.WARMUP))
    metrics.progress(progress(1))
    assert samples(metrics)["ycsbpy_operations_total", "READ ok"] == 2


def test_grafanas_queries_use_metrics_that_exist() -> None:
    names = {name for name, _ in samples(observed())}
    queries = [target["expr"] for panel in json.loads(GRAFANA.read_text())["panels"] for target in panel["targets"]]
    used = {name for query in queries for name in re.findall(r"ycsbpy_[a-z_]+", query)}
    assert used
    assert used <= names


def test_the_server_answers_only_under_local_names() -> None:
    async def ask() -> None:
        fetch = AsyncHTTPClient().fetch
        async with serve_metrics(observed(), "127.0.0.1", 0) as address:
            assert b"ycsbpy_operations_total" in (await fetch(address)).body
            assert (await fetch(address, headers={"Host": "evil.example"}, raise_error=False)).code == 403

    asyncio.run(ask())


def test_an_address_in_use_is_one_clear_line() -> None:
    async def serve(port: int) -> None:
        async with serve_metrics(PrometheusMetrics(), "127.0.0.1", port):
            pass

    with create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(UsageError, match=f"^--metrics-listen 127.0.0.1:{port}: cannot listen: .*in use$"):
            asyncio.run(serve(port))
