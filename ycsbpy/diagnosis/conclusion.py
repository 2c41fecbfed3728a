"""Builds the diagnosis of a phase from recorded metrics. Contacts no server, so it also works on saved reports."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.diagnosis.breakdown import compute_latency_breakdowns, latency_breakdown_of
from ycsbpy.diagnosis.call_profiles import choose_most_time_consuming_call
from ycsbpy.diagnosis.client_waits import add_client_side_delays
from ycsbpy.diagnosis.phase_metrics import PhaseMetrics
from ycsbpy.diagnosis.plan_cache import find_poorly_cached_statements
from ycsbpy.diagnosis.rules import find_tikv_bottlenecks
from ycsbpy.diagnosis.server_breakdown import compute_server_latency_breakdowns
from ycsbpy.diagnosis.server_metrics import ServerMetrics
from ycsbpy.diagnosis.server_rules import find_server_bottlenecks, server_event_findings
from ycsbpy.diagnosis.server_time import attribute_server_time
from ycsbpy.diagnosis.store_cost import compute_store_cost
from ycsbpy.diagnosis.store_metrics import READ_REQUEST_TYPES, THREAD_POOLS, WRITE_REQUEST_TYPES
from ycsbpy.measure.diagnosis import (
    CLIENT_LATENCY_COMPONENTS,
    MIN_RUN_SECONDS_FOR_DIAGNOSIS,
    Diagnosis,
    get_server_counters,
)
from ycsbpy.measure.overview import has_latencies
from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.measure.store_info import shift_timestamps
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy.diagnosis.call_profiles import BottleneckCause
    from ycsbpy.measure.diagnosis import Breakdown, Finding, KeyMap, MostTimeConsumingCall
    from ycsbpy.measure.store_info import Store
    from ycsbpy.measure.summary import Summary

_MIN_OPERATIONS_TO_DIAGNOSE = 30
_MIN_SLOW_CALLS_TO_DIAGNOSE, _MIN_TOTAL_WAIT_TO_DIAGNOSE_S = 3, 2.0
"""The thresholds for diagnosing a phase that made only a few slow database calls.

A diagnosis normally needs ``_MIN_OPERATIONS_TO_DIAGNOSE`` calls. Three calls are enough if they took at least two
seconds in total.
"""
_MIN_DURATION_FOR_METRICS_S = 2.0
"""How long a phase must run to get metrics from the TiKV stores. Rates need two scrapes of ``/metrics``, and a shorter
phase may end after the first."""
_HIGH_CPU_USAGE_THRESHOLD = 0.7
_SESSION_NAME_COLLISION_MESSAGE = "what the clients waited for (sessions of others have the same name)"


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
    parts = add_client_side_delays(compute_latency_breakdowns(summary, stores), summary, "rest")
    late = _operations_violating_slo(summary)
    missed = tuple(latency_breakdown_of(summary, name, parts) for name in late if name != TOTAL)
    run = PhaseMetrics(
        summary, parts, stores, keys, covers_all_shards, () if TOTAL in late else _operation_types_to_diagnose(missed)
    )
    diagnosis = Diagnosis(summary.throughput, (), parts, tuple(stores), keys, missed=missed)
    if not has_latencies(summary):  # the rules for bottlenecks rest on latencies
        gap = problem or _describe_unreachable_stores(stores)
        return replace(diagnosis, gap=gap, _store_cost=compute_store_cost(run, received=0.0, of_others=0.0))
    if _is_too_short_to_diagnose(run, few_slow_calls_are_enough=bool(summary.calls)):
        return replace(diagnosis, is_short=True, gap=problem or _describe_unreachable_stores(stores))
    causes = find_tikv_bottlenecks(run)
    found = tuple(cause.finding for cause in causes)
    gap = problem or _describe_unreachable_stores(stores) or _describe_missing_metrics(run)
    return replace(
        diagnosis,
        findings=found,
        ruled_out=_describe_store_cpu_headroom(run, found),
        gap=gap,
        _subject=_find_most_time_consuming_call(run, causes),
        _store_cost=compute_store_cost(run, *run.total_and_non_benchmark_qps),
    )


def diagnose_from_recorded_metrics(
    summary: Summary, recorded: Diagnosis, *, covers_all_shards: bool = True
) -> Diagnosis:
    """Find the bottlenecks of a benchmark phase without contacting the database.

    ``summary`` has the client's measurements. ``recorded`` has the server metrics that were collected during the phase.
    """
    counters = get_server_counters(recorded)
    if counters is None:
        found = diagnose(
            summary, recorded.stores, recorded.keys, covers_all_shards=covers_all_shards, problem=recorded.gap
        )
        return replace(found, setup=recorded.setup)
    undivided = PhaseMetrics(
        summary,
        compute_latency_breakdowns(replace(summary, times={}), ()),
        recorded.stores,
        covers_all_shards=covers_all_shards,
    )
    if not undivided.latency_breakdowns or not undivided.mean_service_ns:
        findings = server_event_findings(counters)
        return replace(
            recorded, rate=summary.throughput, findings=findings, is_short=True, _subject=None, _store_cost={}
        )
    server = ServerMetrics(undivided, counters, recorded.setup or DatabaseSetup())
    server = replace(server, execution_and_wait_times=attribute_server_time(server))
    parts, late = compute_server_latency_breakdowns(server), _operations_violating_slo(summary)
    missed = tuple(each for each in parts if each.operation in late)
    run = replace(
        undivided,
        latency_breakdowns=parts,
        operations_to_diagnose=() if TOTAL in late else _operation_types_to_diagnose(missed),
    )
    is_short = _is_too_short_to_diagnose(run, few_slow_calls_are_enough=True)
    causes = [] if is_short or counters.restarted else find_server_bottlenecks(replace(server, phase_metrics=run))
    further = (
        _SESSION_NAME_COLLISION_MESSAGE * server.has_application_name_collision,
        _describe_unreachable_stores(run.stores) or _describe_missing_metrics(run),
    )
    cost = {}
    if run.stores and not is_short:
        others = replace(server, phase_metrics=run).request_count_of_other_programs("requests")
        cost = compute_store_cost(run, counters.counter_delta("requests"), others)
    gap = ", and ".join(filter(None, (recorded.gap, *(text for text in further if text not in recorded.gap))))
    return replace(
        recorded,
        rate=summary.throughput,
        findings=(*server_event_findings(counters), *(cause.finding for cause in causes))[:3],
        breakdowns=parts,
        missed=missed,
        ruled_out="" if is_short else _describe_store_cpu_headroom(run, [cause.finding for cause in causes]),
        gap=gap,
        is_short=is_short,
        _subject=None if is_short or counters.restarted else _find_most_time_consuming_call(run, causes),
        _store_cost=cost,
        _operation=causes[0].operation if causes else "",
        _counters=replace(
            counters, low_plan_cache=find_poorly_cached_statements(summary, counters) if covers_all_shards else ()
        ),
    )


def _find_most_time_consuming_call(
    run: PhaseMetrics, causes: Sequence[BottleneckCause]
) -> MostTimeConsumingCall | None:
    """Choose the statement that the diagnosis names as the main consumer of time.

    Return ``None`` if most of the latency arises in the client or the network, which delay all statements alike.
    """
    blame = next((cause for cause in causes if cause.blamed_statement), None)
    explained = [cause.operation for cause in causes[:1] if cause.operation] or run.operations_to_diagnose
    operation = max(run.latency_breakdowns, key=lambda each: (each.operation in explained, each.count * each.mean_ns))
    is_outside = operation.of(*CLIENT_LATENCY_COMPONENTS, "network", "scenario") >= operation.service_ns / 2
    if blame is None and is_outside and not any(cause.finding.rule == "conflicts" for cause in causes):
        return None
    return choose_most_time_consuming_call(run.statement_profiles, blame, explained or [operation.operation])


def metrics_of_merged_shards(merged: Summary, shards: Collection[Summary], *, is_expected: bool) -> Diagnosis | None:
    """Return the server's metrics that one of the ``shards`` has recorded, on the time line of the ``merged`` phase."""
    first = next((shard for shard in shards if shard.diagnosis), None)
    if first is None or first.diagnosis is None:
        return Diagnosis(0.0, gap="the shard that reads the stores has no result") if is_expected else None
    late_s = (first.started_wall_ns - merged.started_wall_ns) / 1e9
    stores = tuple(shift_timestamps(store, late_s) for store in first.diagnosis.stores)
    if (counters := get_server_counters(first.diagnosis)) is not None:
        # A shard that began later may have been warming up until then.
        apart_s = (max(shard.started_wall_ns for shard in shards) - first.started_wall_ns) / 1e9
        return replace(first.diagnosis, stores=stores, _counters=replace(counters, lag_s=counters.lag_s + apart_s))
    keys = first.diagnosis.keys
    if keys is not None:
        factor = merged.accounting.done / max(1, first.accounting.done)
        keys = replace(keys, rates=tuple(tuple(round(rate * factor, 1) for rate in column) for column in keys.rates))
    return replace(first.diagnosis, stores=stores, keys=keys, gap="" if stores else first.diagnosis.gap)


def _is_too_short_to_diagnose(run: PhaseMetrics, *, few_slow_calls_are_enough: bool) -> bool:
    samples = max(run.operation_count, sum(counts.calls for counts in run.summary.calls.values()))
    if not run.latency_breakdowns or run.summary.seconds < MIN_RUN_SECONDS_FOR_DIAGNOSIS or not run.mean_service_ns:
        return True
    has_slow_calls = (
        few_slow_calls_are_enough
        and run.mean_operations_in_flight * run.summary.seconds >= _MIN_TOTAL_WAIT_TO_DIAGNOSE_S
    )
    return samples < (_MIN_SLOW_CALLS_TO_DIAGNOSE if has_slow_calls else _MIN_OPERATIONS_TO_DIAGNOSE)


def _operations_violating_slo(summary: Summary) -> list[str]:
    """Return the operation types that missed a latency or throughput SLO. A missed throughput SLO is returned as
    ``TOTAL``, which stands for all operations."""
    missed = [each.objective for each in summary.objectives if not each.met and each.value is not None]
    kinds = {objective.kind.upper() for objective in missed if objective.figure != "errors"}
    ended = [name for name, accounting in summary.by_kind.items() if accounting.done]
    return [name for name in (*sorted(ended), TOTAL) if name.upper() in kinds]


def _operation_types_to_diagnose(missed: Sequence[Breakdown]) -> list[str]:
    """Return the operation types on which the diagnosis should focus, or an empty list for all types.

    The focus is normally on the types that missed an SLO (``missed``). But if one of them mostly waited for a free
    client, all types are diagnosed, because any type may have kept the clients busy.
    """
    if any(each.of("client") > each.service_ns for each in missed):
        return []
    return [each.operation for each in missed]


def _describe_store_cpu_headroom(run: PhaseMetrics, found: Sequence[Finding]) -> str:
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


def _describe_unreachable_stores(stores: Sequence[Store]) -> str:
    silent = [store for store in stores if store.problem and not store.seconds]
    return f"no metrics from {_format_stores(silent)} ({silent[0].problem})" if silent else ""


def _describe_missing_metrics(run: PhaseMetrics) -> str:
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
    is_idle = store.figures.get("requests", 0) < _MIN_OPERATIONS_TO_DIAGNOSE
    syncs = (
        sum(map(store.count, WRITE_REQUEST_TYPES)) >= _MIN_OPERATIONS_TO_DIAGNOSE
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
