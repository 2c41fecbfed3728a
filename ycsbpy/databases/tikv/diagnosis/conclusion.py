"""Builds the diagnosis of a phase on TiKV from the recorded metrics of its stores."""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.diagnosis.breakdown import compute_tikv_latency_breakdowns
from ycsbpy.databases.tikv.diagnosis.cluster_metrics import ClusterMetrics
from ycsbpy.databases.tikv.diagnosis.rules import find_tikv_bottlenecks
from ycsbpy.databases.tikv.diagnosis.store_cost import compute_store_cost, count_cost
from ycsbpy.databases.tikv.diagnosis.store_metrics import READ_REQUEST_TYPES, THREAD_POOLS, WRITE_REQUEST_TYPES
from ycsbpy.diagnosis.breakdown import latency_breakdown_of
from ycsbpy.diagnosis.client_waits import add_client_side_delays
from ycsbpy.diagnosis.phase_metrics import (
    MIN_OPERATIONS_TO_DIAGNOSE,
    find_most_time_consuming_call,
    is_too_short_to_diagnose,
    operation_types_to_diagnose,
    operations_violating_slo,
)
from ycsbpy.measure.diagnosis import (
    Diagnosis,
)
from ycsbpy.measure.overview import has_latencies
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.diagnosis import Finding, KeyMap
    from ycsbpy.measure.store_info import Store
    from ycsbpy.measure.summary import Summary

_MIN_DURATION_FOR_METRICS_S = 2.0
"""How long a phase must run to get metrics from the TiKV stores. Rates need two scrapes of ``/metrics``, and a shorter
phase may end after the first."""
_HIGH_CPU_USAGE_THRESHOLD = 0.7


def diagnose_tikv(summary: Summary, recorded: Diagnosis, *, covers_all_shards: bool) -> Diagnosis:
    found = diagnose(summary, recorded.stores, recorded.keys, covers_all_shards=covers_all_shards, problem=recorded.gap)
    return replace(found, setup=recorded.setup)


def diagnose(
    summary: Summary,
    stores: Sequence[Store] = (),
    keys: KeyMap | None = None,
    *,
    covers_all_shards: bool = True,
    problem: str = "",
) -> Diagnosis:
    """Find the bottlenecks of a benchmark phase on TiKV, from the phase's summary and the stores' metrics.

    ``covers_all_shards`` is false if the summary has the results of only one of several workers. ``problem`` is the
    error message to show if the stores' metrics could not be read.
    """
    parts = add_client_side_delays(compute_tikv_latency_breakdowns(summary, stores), summary, "rest")
    late = operations_violating_slo(summary)
    missed = tuple(latency_breakdown_of(summary, name, parts) for name in late if name != TOTAL)
    focus = () if TOTAL in late else operation_types_to_diagnose(missed)
    run = ClusterMetrics(summary, parts, covers_all_shards, focus, stores, keys)
    diagnosis = Diagnosis(summary.throughput, (), parts, tuple(stores), keys, missed=missed)
    if not has_latencies(summary):  # the rules for bottlenecks rest on latencies
        gap = problem or describe_unreachable_stores(stores)
        return replace(diagnosis, gap=gap, _store_cost=compute_store_cost(run, received=0.0, of_others=0.0))
    diagnosis = replace(diagnosis, _cost=count_cost(run))
    if is_too_short_to_diagnose(run, few_slow_calls_are_enough=bool(summary.calls)):
        return replace(diagnosis, is_short=True, gap=problem or describe_unreachable_stores(stores))
    causes = find_tikv_bottlenecks(run)
    found = tuple(cause.finding for cause in causes)
    gap = problem or describe_unreachable_stores(stores) or describe_missing_metrics(run)
    return replace(
        diagnosis,
        findings=found,
        ruled_out=describe_store_cpu_headroom(run, found),
        gap=gap,
        _subject=find_most_time_consuming_call(run, causes),
        _store_cost=compute_store_cost(run, *run.total_and_non_benchmark_qps),
    )


def describe_store_cpu_headroom(run: ClusterMetrics, found: Sequence[Finding]) -> str:
    if not run.host_loads or not all(store.seconds for store in run.stores):
        return ""
    host = run.host_loads[0]
    thread = max(store.rate(f"busiest.{pool}") for store in run.stores for pool in THREAD_POOLS)
    if max(thread, host.used_cores / host.total_cores, run.machine_cpu_fraction) > _HIGH_CPU_USAGE_THRESHOLD or any(
        finding.rule == "full_pool" for finding in found
    ):
        return ""
    where = " on the busiest machine" * (len(run.host_loads) > 1)
    return f"The stores' CPU is not the bottleneck ({host.used_cores:.1f} of {host.total_cores:g} cores{where})"


def describe_unreachable_stores(stores: Sequence[Store]) -> str:
    silent = [store for store in stores if store.problem and not store.seconds]
    return f"no metrics from {_format_stores(silent)} ({silent[0].problem})" if silent else ""


def describe_missing_metrics(run: ClusterMetrics) -> str:
    if late := [store for store in run.stores if not store.seconds]:
        if run.summary.seconds < _MIN_DURATION_FOR_METRICS_S:
            return f"the stores' metrics need a run of {_MIN_DURATION_FOR_METRICS_S:g} s"
        return f"the metrics of {_format_stores(late)} were read only once"
    lacks = {store.id: names for store in run.stores if (names := _missing_metric_names(store))}
    if not lacks:
        return ""
    names = [*dict.fromkeys(name for each in lacks.values() for name in each)]
    return f"no {', '.join(names)} from {_format_stores([store for store in run.stores if store.id in lacks])}"


def _missing_metric_names(store: Store) -> list[str]:
    is_idle = store.figures.get("requests", 0) < MIN_OPERATIONS_TO_DIAGNOSE
    syncs = (
        sum(map(store.count, WRITE_REQUEST_TYPES)) >= MIN_OPERATIONS_TO_DIAGNOSE
        and store.config.get("raftstore.sync-log") != "false"
    )
    has = {
        "/config": store.config,
        "tikv_server_cpu_cores_quota": store.cores,
        "tikv_thread_cpu_seconds_total": is_idle or any(store.rate(f"cpu.{pool}") for pool in THREAD_POOLS),
        "tikv_grpc_msg_duration_seconds": is_idle or any(map(store.count, (*READ_REQUEST_TYPES, *WRITE_REQUEST_TYPES))),
        "raft_engine_sync_log_duration_seconds": not syncs or store.count("sync"),
    }
    return [name for name, value in has.items() if not value]


def _format_stores(stores: Sequence[Store]) -> str:
    return f"store {stores[0].id}" if len(stores) == 1 else format_count(len(stores), "store")
