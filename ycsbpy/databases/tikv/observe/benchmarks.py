"""Collects the per-second throughput and latency of running benchmarks, for the web dashboard of a local TiKV
cluster."""

import math
import threading
from dataclasses import dataclass, field
from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.observe.downsampled import DownsampledList
from ycsbpy.errors import UsageError
from ycsbpy.report.chart import COLOUR_COUNT, ChartLine, ChartPanel

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

MAX_SAMPLES = 3600
BENCHMARK_IDLE_TIMEOUT_S = 3.0
"""A benchmark counts as finished if it has not reported for this long."""
MAX_BENCHMARK_NAME_LENGTH = 40
REQUIRED_SAMPLE_FIELDS = ("at", "rate", "p50_us", "p99_us")
_ThroughputAndLatencySample = tuple[float, float, float | None, float | None]


@dataclass(slots=True)
class _ThroughputAndLatencySeries:
    """The throughput and latency samples for one line of a dashboard chart.

    Runs with the same name share a line. Each sample carries the id of its run, so that the chart can leave a gap
    between runs. ``benchmark_id`` is the id of the latest run.
    """

    benchmark_id: str
    samples: DownsampledList[tuple[str, _ThroughputAndLatencySample]] = field(
        default_factory=lambda: DownsampledList(MAX_SAMPLES)
    )

    @property
    def last_report_time(self) -> float:
        return self.samples[-1][1][0] if self.samples else -math.inf


class BenchmarkMetrics:
    """Collects and charts the live metrics of benchmarks. One thread may add metrics while others read."""

    def __init__(self) -> None:
        self._series: dict[str, _ThroughputAndLatencySeries] = {}
        self._lock = threading.Lock()

    def add_one_second_sample(self, report: Mapping[str, Any]) -> None:
        """Add the metrics that a benchmark has reported for one second.

        ``report`` has the keys ``id``, ``name``, ``at`` (Unix seconds), ``rate``, ``p50_us`` and ``p99_us``. A latency
        of 0 means that no operation succeeded, and leaves a gap in the chart. Raises ``UsageError`` if a number is
        missing or invalid.
        """
        values = [report.get(name) for name in REQUIRED_SAMPLE_FIELDS]
        if not all(isinstance(value, int | float) and math.isfinite(value) and value >= 0 for value in values):
            raise UsageError(f"a report of a benchmark needs {', '.join(REQUIRED_SAMPLE_FIELDS)} as numbers")
        name, benchmark = str(report.get("name", ""))[:MAX_BENCHMARK_NAME_LENGTH], str(report.get("id", ""))
        at, rate, p50, p99 = (float(value) for value in values if value is not None)
        with self._lock:
            self._get_or_create_series(name, benchmark, at).samples.add(
                (benchmark, (at, rate, p50 or None, p99 or None))
            )

    def _get_or_create_series(self, name: str, benchmark: str, at: float) -> _ThroughputAndLatencySeries:
        """Return the chart line for a benchmark. Concurrent benchmarks get separate lines."""
        number = 1
        while True:
            title = f"{name} {number}" if number > 1 else name
            line = self._series.setdefault(title, _ThroughputAndLatencySeries(benchmark))
            if line.benchmark_id == benchmark:
                return line
            if at - line.last_report_time > BENCHMARK_IDLE_TIMEOUT_S:
                line.benchmark_id = benchmark
                return line
            number += 1

    def build_chart_panels(self, started_at: float, now_s: float) -> list[ChartPanel]:
        """Return the throughput and latency charts, whose time axis begins at ``started_at``. The list is empty until a
        benchmark has reported metrics."""
        with self._lock:
            lines = {name: _with_gaps_between_benchmarks(line.samples) for name, line in self._series.items()}
        rates, latencies = [], []
        for colour, (name, samples) in enumerate(lines.items()):
            at = _sample_times(samples, started_at)
            now = samples[-1] if now_s - at[-1] < BENCHMARK_IDLE_TIMEOUT_S else None
            values = [[(time, second[place] if second else None) for time, second in zip(at, samples, strict=True)]
                      for place in (1, 2, 3)]  # fmt: skip
            rate, p50, p99 = now[1:] if now else (None, None, None)
            rates.append(ChartLine(name, values[0], colour, rate))
            latencies.append(ChartLine(f"{name} p99", values[2], colour, p99))
            latencies.append(ChartLine(f"{name} p50", values[1], f"c{colour % COLOUR_COUNT} dashed", p50))
        if not lines:
            return []
        return [ChartPanel("Operations per second", rates), ChartPanel("Latency", latencies, unit="us", log_scale=True)]


def _with_gaps_between_benchmarks(
    samples: Sequence[tuple[str, _ThroughputAndLatencySample]],
) -> list[_ThroughputAndLatencySample | None]:
    """Return the per-second samples, with ``None`` inserted between benchmarks to break the chart line."""
    values: list[_ThroughputAndLatencySample | None] = []
    for _, part in groupby(samples, key=itemgetter(0)):
        values += [None] * bool(values) + [second for _, second in part]
    return values


def _sample_times(samples: Sequence[_ThroughputAndLatencySample | None], started_at: float) -> list[float]:
    """Return each sample's position on the chart's time axis, in seconds since ``started_at``.

    A ``None`` in ``samples`` marks a gap in the line. It has no time, so it is placed 0.1 s after the preceding sample.
    """
    positions: list[float] = []
    for second in samples:
        positions.append(second[0] - started_at if second else positions[-1] + 0.1)
    return positions
