"""Benchmarks on the page of a playground."""

from __future__ import annotations

from typing import Any

import pytest

from ycsbpy.databases.tikv.observe.benchmarks import MAX_SAMPLES, BenchmarkMetrics
from ycsbpy.errors import UsageError


def report(at: float, benchmark: str = "a", name: str = "run", **more: Any) -> dict[str, Any]:
    return {"id": benchmark, "name": name, "at": at, "rate": 100.0, "p50_us": 1000, "p99_us": 5000, **more}


def lines(benchmarks: BenchmarkMetrics) -> dict[str, list[float | None]]:
    rate, _latency = benchmarks.build_chart_panels(1000.0, 60.0)
    return {line.name: [value for _, value in line.points] for line in rate.lines}


def test_no_charts_before_the_first_report() -> None:
    assert BenchmarkMetrics().build_chart_panels(0.0, 1.0) == []


def test_a_later_run_continues_the_line_after_a_gap() -> None:
    benchmarks = BenchmarkMetrics()
    for each in (report(1001), report(1002), report(1030, "b", rate=50)):
        benchmarks.add_one_second_sample(each)
    assert lines(benchmarks) == {"run": [100, 100, None, 50]}


def test_a_second_without_a_success_has_no_latency() -> None:
    benchmarks = BenchmarkMetrics()
    for each in (report(1001), report(1002, rate=0, p50_us=0, p99_us=0)):
        benchmarks.add_one_second_sample(each)
    _rate, latency = benchmarks.build_chart_panels(1000.0, 2.0)
    assert lines(benchmarks) == {"run": [100, 0]}
    assert [(line.points, line.legend_value) for line in latency.lines] == [
        ([(1, 5000), (2, None)], None),
        ([(1, 1000), (2, None)], None),
    ]


def test_runs_at_the_same_time_have_their_own_lines() -> None:
    benchmarks = BenchmarkMetrics()
    for each in (report(1001), report(1001.5, "b", rate=50), report(1002), report(1002.5, "b", rate=50)):
        benchmarks.add_one_second_sample(each)
    assert lines(benchmarks) == {"run": [100, 100], "run 2": [50, 50]}


def test_a_long_history_gets_coarser() -> None:
    """The first tenth of the time has a tenth of the points, and the pause after it stays."""
    benchmarks = BenchmarkMetrics()
    for second in range(10 * MAX_SAMPLES):
        first = second < MAX_SAMPLES
        benchmarks.add_one_second_sample(report(1000 + second, rate=1) if first else report(1010 + second, "b", rate=2))
    rates = lines(benchmarks)["run"]
    assert len(rates) <= MAX_SAMPLES + 1
    assert (rates.count(1), rates.count(None), rates.count(2)) == (MAX_SAMPLES / 16, 1, 9 * MAX_SAMPLES / 16 + 1)


@pytest.mark.parametrize("wrong", [{"rate": "1"}, {"p99_us": None}, {"at": float("nan")}, {"rate": -1}])
def test_a_wrong_report_is_refused(wrong: dict[str, Any]) -> None:
    with pytest.raises(UsageError, match="as numbers"):
        BenchmarkMetrics().add_one_second_sample({**report(1), **wrong})
