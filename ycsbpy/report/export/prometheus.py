"""Serves a running benchmark's metrics to Prometheus over HTTP, for ``--metrics-listen``.

The totals are updated once a second. Histogram buckets are computed only during a scrape, so the overhead is tiny. The
HTTP endpoint closes when the run ends.
"""

from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Any

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.errors import UsageError
from ycsbpy.measure.load_steps import mean_planned_batch_size
from ycsbpy.measure.objectives import TimeSpanMetrics, count_responses
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.series_names import denotes_successful_operations, split_series_name
from ycsbpy.measure.target_rate.target_lag import has_dropped_too_many
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL
from ycsbpy.version import __version__

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterator, Mapping, Sequence

    from prometheus_client.core import Metric

    from ycsbpy._native.recording import CoarseCounts
    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.objectives import Objective
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.windows import StoreWindow, WindowSeries

_BUCKETS_NS = [factor * 10**power for power in range(4, 10) for factor in (10, 15, 20, 30, 50, 70)]
"""Histogram bucket bounds from 0.1 ms to 70 s. Quantiles computed from them are accurate to within 20 %."""

_CALL_COUNTER_HELP_TEXTS = {
    "calls": "Calls of a scenario's operations.",
    "keys_found": "Keys that reads and scans have found.",
    "keys_absent": "Keys that reads have not found, and empty scans.",
    "bytes_read": "Bytes of the keys and values that were found.",
    "bytes_written": "Bytes of the keys and values that were written.",
    "rows_changed": "Rows that SQL statements or MongoDB commands have changed.",
    "transactions": "Transactions, not counting retries.",
    "repeated_transactions": "Retries of transactions after conflicts.",
    "swaps": "Calls of compare-and-swap that got a response.",
    "lost_swaps": "Calls of compare-and-swap that found another value.",
    "own_ns": "Time in which operations waited for no call.",
    "paused_ns": "Time between conflicts and the next attempts.",
}
"""The ``CallCounts`` fields that are exported as counters, with their help texts."""


class PrometheusMetrics(NullObserver):
    """Exposes the running phase's operation counts and latencies as Prometheus metrics. Resets with each phase."""

    def __init__(self, slos: Sequence[Objective] = ()) -> None:
        self._slos = slos
        self._last: PhaseProgress | None = None
        self._records_due = 0.0
        """The number of records that were due so far, if there is a target rate."""
        self._series: dict[str, WindowSeries] = {}
        self._stores: dict[int, StoreWindow] = {}

    def progress(self, progress: PhaseProgress) -> None:
        """Add the counts and latencies from a progress update to the exported totals."""
        if self._last is None or progress.phase != self._last.phase:
            self._series, self._stores, self._records_due = {}, {}, 0.0
        self._last = progress
        if progress.window is None:
            return
        self._records_due += (progress.target or 0.0) * progress.window.seconds
        self._series = added((self._series, progress.window.series))
        self._stores = added((self._stores, progress.window.stores))

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics. The registry of ``prometheus_client`` calls this on each scrape."""
        from prometheus_client.core import GaugeMetricFamily, InfoMetricFamily

        yield InfoMetricFamily("ycsbpy", "The version of ycsbpy.", value={"version": __version__})
        if self._last is None:
            return
        phase = self._last.phase.name.lower()
        elapsed = GaugeMetricFamily("ycsbpy_elapsed_seconds", "Time since the phase began.", labels=["phase"])
        elapsed.add_metric([phase], self._last.elapsed_ns / NS_PER_SECOND)
        yield elapsed
        if self._last.target is not None:
            latest = self._last.window.series if self._last.window else {}
            target = self._last.target / mean_planned_batch_size(latest, self._last.steps, self._last.batch)
            yield GaugeMetricFamily("ycsbpy_target_operations_per_second", "The current target rate.", value=target)
        yield self._slo_gauges(self._last)
        yield self._build_operation_counters(phase)
        yield from self._build_latency_histograms(phase)
        yield from self._build_per_store_metrics(phase)
        if self._last.counts.calls:
            yield from _build_database_call_counters(phase, self._last.counts.calls)

    def _slo_gauges(self, last: PhaseProgress) -> Metric:
        from prometheus_client.core import GaugeMetricFamily

        family = GaugeMetricFamily(
            "ycsbpy_objective_met", "1 if the phase meets the SLO so far, 0 if not.", labels=["objective"]
        )
        successful = [part for name, part in self._series.items() if denotes_successful_operations(name)]
        if successful and last.elapsed_ns:
            first, *others = successful
            total = sum(others, first)
            batch, loaded = mean_planned_batch_size(self._series, last.steps, last.batch), last.counts.records_by_kind
            records = sum(loaded.values()) if loaded else total.count * batch
            series = {**self._series, TOTAL: total}
            share = count_responses(series) * batch / self._records_due if self._records_due else None
            period = TimeSpanMetrics(series, records * NS_PER_SECOND / last.elapsed_ns, share)
            due_rate = self._records_due / batch * NS_PER_SECOND / last.elapsed_ns
            has_rate_slo = any(slo.figure == "rate" for slo in self._slos)
            is_behind = due_rate > 0 and not has_rate_slo and has_dropped_too_many(series, due_rate)
            for slo in self._slos:
                family.add_metric([str(slo)], slo.judge(period).met and not (is_behind and slo.is_for_latency))
        return family

    def _build_operation_counters(self, phase: str) -> Metric:
        from prometheus_client.core import CounterMetricFamily

        family = CounterMetricFamily(
            "ycsbpy_operations", "Operations that have ended.", labels=["phase", "operation", "outcome"]
        )
        for name, series in self._series.items():
            operation, outcome = split_series_name(name)
            family.add_metric([phase, operation, outcome.lower() or "ok"], series.count)
        return family

    def _build_latency_histograms(self, phase: str) -> Iterator[Metric]:
        """Yield the latency histograms of the successful operations."""
        from prometheus_client.core import HistogramMetricFamily

        labels = ["phase", "operation"]
        service = HistogramMetricFamily("ycsbpy_service_seconds", "Time from sending to the response.", labels=labels)
        response = HistogramMetricFamily(
            "ycsbpy_response_seconds",
            "Time from the moment at which an operation was due to the response. Without a target rate, it is the "
            "service time.",
            labels=labels,
        )
        for name, series in self._series.items():
            if denotes_successful_operations(name):
                _add_histogram(service, [phase, name], series.service)
                _add_histogram(response, [phase, name], series.latencies())
        yield service
        yield response

    def _build_per_store_metrics(self, phase: str) -> Iterator[Metric]:
        from prometheus_client.core import CounterMetricFamily, HistogramMetricFamily

        labels = ["phase", "store"]
        service = HistogramMetricFamily(
            "ycsbpy_store_service_seconds", "Service time of each store for the Regions that it leads.", labels=labels
        )
        failed = CounterMetricFamily("ycsbpy_store_failed_requests", "Failed requests to each store.", labels=labels)
        for store, counts in sorted(self._stores.items()):
            _add_histogram(service, [phase, str(store)], counts.service)
            failed.add_metric([phase, str(store)], counts.failed)
        yield service
        yield failed


def _build_database_call_counters(phase: str, calls: Mapping[str, CallCounts]) -> Iterator[Metric]:
    from prometheus_client.core import CounterMetricFamily

    for field, meaning in _CALL_COUNTER_HELP_TEXTS.items():
        name, unit = field, 1
        if field.endswith("_ns"):
            name, unit = field.removesuffix("_ns") + "_seconds", NS_PER_SECOND
        family = CounterMetricFamily(f"ycsbpy_scenario_{name}", meaning, labels=["phase", "operation"])
        for operation, counts in calls.items():
            family.add_metric([phase, operation], getattr(counts, field) / unit)
        yield family
    events = CounterMetricFamily(
        "ycsbpy_scenario_events", "Events of db.count.", labels=["phase", "operation", "event"]
    )
    for operation, counts in calls.items():
        for event, count in counts.events.items():
            events.add_metric([phase, operation, event], count)
    yield events
    expected = CounterMetricFamily(
        "ycsbpy_scenario_expected", "Expected errors and rollbacks.", labels=["phase", "operation", "outcome"]
    )
    for operation, counts in calls.items():
        for outcome, count in counts.expected.items():
            expected.add_metric([phase, operation, outcome], count)
    yield expected


def _add_histogram(family: Any, labels: list[str], counts: CoarseCounts) -> None:
    buckets = [(f"{ns / NS_PER_SECOND:g}", counts.at_or_below(ns)) for ns in _BUCKETS_NS]
    family.add_metric(labels, [*buckets, ("+Inf", counts.total)], counts.sum_ns / NS_PER_SECOND)


@asynccontextmanager
async def serve_metrics(metrics: PrometheusMetrics, host: str, port: int) -> AsyncIterator[str]:
    """Serve Prometheus metrics over HTTP on the running event loop, and yield their URL.

    Port 0 selects a free port. Raises ``UsageError`` if the server cannot listen on the address.
    """
    from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, generate_latest

    from ycsbpy import webserver

    registry = CollectorRegistry()
    registry.register(metrics)

    shown = webserver.page_router(
        {"/metrics": lambda _: webserver.Response(generate_latest(registry), CONTENT_TYPE_LATEST)}
    )
    try:
        listener = webserver.listen(host, port)
    except OSError as error:
        raise UsageError(f"--metrics-listen {host}:{port}: cannot listen: {error.strerror}") from None
    async with webserver.serve_http(listener, shown, host):
        _, bound_port, *_ = listener.getsockname()
        yield f"http://{host}:{bound_port}/metrics"
