"""Splits the mean latency of each operation type on TiKV into components, such as network, queueing and fsync time.

The client measures the total latency. The time in each processing stage of a store comes from the time details in
TiKV's responses, or else from the store's metrics. Metrics that contradict the client's measurements are ignored, and
their time is reported as unexplained.
"""

import re
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.diagnosis.cluster_metrics import ping_times_s
from ycsbpy.databases.tikv.diagnosis.store_metrics import READ_REQUEST_TYPES, WRITE_REQUEST_TYPES
from ycsbpy.diagnosis.breakdown import (
    LatencyByComponent,
    compute_latency_breakdown,
    fit_latencies_to_total,
    latencies_by_operation,
    scale_latencies,
)
from ycsbpy.diagnosis.client_waits import with_latency_components
from ycsbpy.diagnosis.phase_metrics import estimate_network_rtt_ns
from ycsbpy.drivers.access import WRITE_CONFLICT
from ycsbpy.measure.diagnosis import IN_STORES, Breakdown
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.store_info import Store
    from ycsbpy.measure.summary import Summary


_MAX_STORE_TO_CLIENT_LATENCY_RATIO = 1.25
"""The factor by which the mean latency in a store's metrics may exceed the latency that the client measured.

Metrics above this limit are ignored as implausible. The limit is above 1 because the store and the client measure over
different periods.
"""
_VERSION_WITH_WRONG_GRPC_WAIT = re.compile(r"v?([0-8]\.|9\.0\.0-(alpha|beta\.1\b))")
"""Before 9.0.0-beta.2, TiKV starts timing the wait for a gRPC thread too early, so it covers the whole call."""
_METRICS_LAG_S = 1.2
"""How long a request may take to appear in the latency metrics of a busy TiKV store.

TiKV's threads publish their measurements once a second. An idle thread publishes nothing until it gets new work.
"""
_REQUESTS_BY_OPERATION = {
    "READ": ["get"],
    "SCAN": ["scan"],
    "INSERT": ["put"],
    "DELETE": ["delete"],
    "UPDATE": ["get", "put"],
    "READ_MODIFY_WRITE": ["get", "put"],
}


def compute_tikv_latency_breakdowns(summary: Summary, stores: Sequence[Store]) -> tuple[Breakdown, ...]:
    """Split the mean latency of each operation type into components, such as network and fsync time.

    If it is unknown which operation type sent which TiKV requests, return one breakdown for all types together.
    """
    series = latencies_by_operation(summary)
    if not series:
        return ()
    times = summary.times
    if TOTAL in times or (
        not times and not _are_standard_ycsb_operations(series) and any(one.figures for one in stores)
    ):
        name = TOTAL if len(series) > 1 else next(iter(series))
        series = {name: [one for each in series.values() for one in each]}
        times = {name: added(times.values())} if times else {}
    sums: Mapping[str, Mapping[str, float]] = times or _estimate_tikv_request_stats(summary, stores, series)
    if not stores or not all(map(_reports_true_grpc_wait, stores)):  # the sums cover the responses of all stores
        sums = {name: _without_grpc_waits(each) for name, each in sums.items()}
    request_types = [
        request_type
        for request_type in (*READ_REQUEST_TYPES, *WRITE_REQUEST_TYPES)
        if any(each.get(f"{request_type}.count") for each in sums.values())
    ]
    current = [store for store in stores if _has_fresh_metrics(store, request_types)]
    stages = {
        request_type: tikv_latency_by_stage(request_type, current, request_types) for request_type in request_types
    }
    trip_ns = estimate_network_rtt_ns(summary, ping_times_s(stores))
    return tuple(
        _split_out_network_time(
            _break_down_operation(summary, name, each, sums.get(name, {}), stages),
            trip_ns * sum(sums.get(name, {}).get(f"{request_type}.count", 0) for request_type in request_types),
        )
        for name, each in series.items()
        if each
    )


def _split_out_network_time(whole: Breakdown, all_round_trips_ns: float) -> Breakdown:
    network_ns = min(whole.of("rest"), all_round_trips_ns / whole.count)
    return with_latency_components(whole, {"network": network_ns, "rest": whole.of("rest") - network_ns})


def _break_down_operation(
    summary: Summary,
    name: str,
    series: Sequence[Series],
    sums: Mapping[str, float],
    stages: Mapping[str, LatencyByComponent],
) -> Breakdown:
    waits = {part: sums.get(f"{part}_ns", 0) for part in ("timestamps", "locks", "retries")}
    return compute_latency_breakdown(summary, name, series, waits, partial(_split_request_time, sums, stages))


def _split_request_time(
    sums: Mapping[str, float], stages: Mapping[str, LatencyByComponent], total_ns: float
) -> LatencyByComponent:
    requests = []
    for request_type, from_metrics in stages.items():
        parts = scale_latencies(
            _time_per_stage_from_responses(request_type, sums, from_metrics) or from_metrics,
            sums.get(f"{request_type}.count", 0),
        )
        seen = sums.get(f"{request_type}.ns")
        if sum(parts.values()) > _MAX_STORE_TO_CLIENT_LATENCY_RATIO * (seen or total_ns):
            parts = {}
        requests.append(fit_latencies_to_total(parts, seen, "rest") if seen else parts)
    return added(requests)


def _time_per_stage_from_responses(
    request_type: str, sums: Mapping[str, float], from_metrics: LatencyByComponent
) -> LatencyByComponent:
    """Return the mean time that one request type spent in each stage inside TiKV, such as queueing, fsync and apply.

    The source is the time details that TiKV attaches to responses. The result is empty if no response had them.
    """
    responses = sums.get(f"{request_type}.detailed")
    if not responses:
        return {}
    parts = {stage: sums.get(f"{request_type}.{stage}_ns", 0) for stage in IN_STORES}
    grpc_wait_ns = parts.pop("grpc")
    commit = sums.get(f"{request_type}.commit_ns", 0)
    parts["sync"] = min(parts["sync"], commit or parts["sync"])  # the leader syncs while the followers do
    parts["replication"] = commit - parts["sync"]
    parts["read"] -= parts["block_read"]
    # The scheduler's clock runs until the write is applied.
    parts["scheduler"] -= commit + sum(parts[stage] for stage in ("throttle", "raft_queue", "apply_queue", "apply"))
    # The detailed responses are a sample, whose mean a single slow response can push above the true mean.
    sampled_ns = sums.get(f"{request_type}.detailed_ns", 0)
    weight = max(responses, sums[f"{request_type}.count"] * sampled_ns / (sums.get(f"{request_type}.ns") or 1))
    parts = scale_latencies(
        fit_latencies_to_total(parts, sums.get(f"{request_type}.store_ns", 0), "store_rest"), 1 / weight
    )
    # If the read pool has a queue, TiKV merges gets, and their responses report neither queue nor read time.
    unreported = {stage: from_metrics.get(stage, 0) - parts.get(stage, 0) for stage in ("read_queue", "read")}
    unreported["read"] -= parts.get("block_read", 0)
    unexplained = parts.pop("store_rest", 0)
    parts = added([parts, fit_latencies_to_total(unreported, unexplained, "store_rest")])
    return _split_out_grpc_wait(parts, grpc_wait_ns / weight)


def _reports_true_grpc_wait(store: Store) -> bool:
    return bool(store.version) and not _VERSION_WITH_WRONG_GRPC_WAIT.match(store.version)


def _without_grpc_waits(sums: Mapping[str, float]) -> dict[str, float]:
    return {name: value for name, value in sums.items() if not name.endswith(".grpc_ns")}


def _split_out_grpc_wait(parts: LatencyByComponent, wait_ns: float) -> LatencyByComponent:
    """Move the reported wait for a gRPC thread out of the store's unexplained time. The other stages stay unchanged."""
    wait_ns = min(wait_ns, parts["store_rest"])
    return parts | {"grpc": wait_ns, "store_rest": parts["store_rest"] - wait_ns}


def tikv_latency_by_stage(
    request_type: str, stores: Sequence[Store], request_types: Collection[str]
) -> LatencyByComponent:
    """Return the mean time that one request type spent in each stage inside TiKV, such as queueing, fsync and apply.

    The source is the stores' Prometheus metrics.
    """
    rate = sum(store.rate(f"{request_type}.count") for store in stores)
    weighted = []
    for store in stores:
        if store.count(request_type):
            parts = _time_per_stage_from_store_metrics(request_type, store, request_types)
            parts = fit_latencies_to_total(parts, store.mean_ns(request_type), "store_rest")
            if _reports_true_grpc_wait(store):
                parts = _split_out_grpc_wait(parts, store.mean_ns("grpc"))
            weighted.append(scale_latencies(parts, store.rate(f"{request_type}.count") / rate))
    return added(weighted)


def _time_per_stage_from_store_metrics(
    request_type: str, store: Store, request_types: Collection[str]
) -> LatencyByComponent:
    calls = sum(
        store.count(each)
        for each in (READ_REQUEST_TYPES if request_type in READ_REQUEST_TYPES else WRITE_REQUEST_TYPES)
        if each in request_types
    )

    def mean(timer: str) -> float:
        """Return the mean of one of the store's timer metrics, in nanoseconds.

        Return 0 if the mean is well above the latency of a whole request. The timer must then include other request
        types.
        """
        return (
            store.mean_ns(timer)
            if store.mean_ns(timer) <= _MAX_STORE_TO_CLIENT_LATENCY_RATIO * store.mean_ns(request_type)
            else 0.0
        )

    def per_call(timer: str) -> float:
        return store.mean_ns(timer) * min(1.0, store.count(timer) / calls)

    if request_type in READ_REQUEST_TYPES:
        return {"read_queue": mean("read_queue"), "read": mean(f"{request_type}.work")}
    raft = {"raft_queue": store.mean_ns("raft_queue"), "sync": store.mean_ns("sync")}
    raft = fit_latencies_to_total(raft, store.mean_ns("raft") or sum(raft.values()), "replication")
    raft |= fit_latencies_to_total({"apply_queue": store.mean_ns("apply_queue")}, store.mean_ns("apply"), "apply")
    proposed = min(1.0, (store.count("apply") or calls) / calls)  # a write that meets a conflict is not proposed
    parts = {"latch": per_call("latch"), "throttle": per_call("throttle")}
    parts |= scale_latencies(raft, proposed)
    return parts | {"scheduler": min(mean("scheduler_queue"), store.mean_ns(request_type) - sum(parts.values()))}


def _has_fresh_metrics(store: Store, request_types: Collection[str]) -> bool:
    """Return whether a store's latency metrics contain only this run's requests.

    TiKV buffers latency measurements, so those of an earlier run can appear during this run. Return ``False`` if the
    store reports clearly more measurements than it received requests.
    """
    received = store.figures.get("requests", 0.0) + _METRICS_LAG_S * store.rate("requests")
    return not received or sum(map(store.count, request_types)) <= received + 20


def _are_standard_ycsb_operations(names: Collection[str]) -> bool:
    return all(name.removeprefix("BATCH_") in _REQUESTS_BY_OPERATION for name in names)


def _estimate_tikv_request_stats(
    summary: Summary, stores: Sequence[Store], names: Collection[str]
) -> dict[str, LatencyByComponent]:
    """Estimate how many TiKV requests of each type were sent per operation type. Used if the driver does not count
    them."""
    seen = {
        request_type: sum(store.rate(f"{request_type}.count") for store in stores) * summary.seconds
        for request_type in (*READ_REQUEST_TYPES, *WRITE_REQUEST_TYPES)
    }
    if not _are_standard_ycsb_operations(names):
        return {name: {f"{request_type}.count": count for request_type, count in seen.items()} for name in names}
    is_raw = max(seen, key=seen.__getitem__).startswith("raw")
    done = {name: summary.by_kind[name].done for name in names}
    usual = {name: _REQUESTS_BY_OPERATION[name.removeprefix("BATCH_")] for name in names}
    writers = {name: count for name, count in done.items() if usual[name][-1] in ("put", "delete")}
    conflicts = summary.attempts.failed.get(WRITE_CONFLICT, 0) if summary.attempts else 0
    other_reads = (
        sum(seen[request_type] for request_type in READ_REQUEST_TYPES) - sum(done.values()) + sum(writers.values())
    )
    sums: dict[str, LatencyByComponent] = {name: {} for name in names}
    for name in names:
        batch = "batch_" * name.startswith("BATCH_")
        tries = 1 + conflicts / sum(writers.values()) if name in writers else 1
        for call in usual[name]:
            request_type = f"{'raw' if is_raw else 'kv'}_{batch}{call}"
            request_type = request_type if is_raw or request_type in READ_REQUEST_TYPES else "kv_prewrite"
            if not (name.endswith("UPDATE") and call == "get" and other_reads < done[name] / 2):  # writeallfields
                sums[name][f"{request_type}.count"] = done[name] * tries
    return sums
