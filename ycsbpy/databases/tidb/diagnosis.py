"""Finds the bottlenecks of a TiDB cluster: in TiDB itself, in PD or in the TiKV stores.

TiDB's statistics show how long a statement waited for TiKV, but not why. If the user gives PD's address, ycsbpy can
discover the stores and read their metrics to find the reason.

A store metric with the prefix ``tidb.``, such as ``tidb.kv_get``, is the store's latency as measured by TiDB.
"""

from __future__ import annotations

import math
import re
from dataclasses import dataclass, replace
from statistics import median
from typing import TYPE_CHECKING, ClassVar

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.tidb.plan_cache import find_poorly_cached_statements
from ycsbpy.databases.tikv.diagnosis.breakdown import tikv_latency_by_stage
from ycsbpy.databases.tikv.diagnosis.cluster_metrics import CPU_SATURATION_THRESHOLD, ClusterMetrics
from ycsbpy.databases.tikv.diagnosis.conclusion import (
    describe_missing_metrics,
    describe_store_cpu_headroom,
    describe_unreachable_stores,
)
from ycsbpy.databases.tikv.diagnosis.rules import (
    detect_cache_misses,
    detect_compaction_debt,
    detect_saturated_grpc_thread,
    detect_saturated_host,
    detect_saturated_pool,
    detect_slow_syncs,
    find_overloaded_store,
    format_stores,
    top_bottlenecks,
)
from ycsbpy.databases.tikv.diagnosis.store_cost import compute_store_cost
from ycsbpy.databases.tikv.diagnosis.store_metrics import READ_REQUEST_TYPES, WRITE_REQUEST_TYPES
from ycsbpy.diagnosis.breakdown import compute_latency_breakdowns
from ycsbpy.diagnosis.call_profiles import BottleneckCause
from ycsbpy.diagnosis.common_findings import (
    MIN_BOTTLENECK_TIME_FRACTION,
    format_percent_of_latency,
    format_possible_causes,
)
from ycsbpy.diagnosis.server_diagnosis import diagnose_from_server_metrics
from ycsbpy.diagnosis.server_metrics import MIN_EVENTS_TO_DIAGNOSE, ServerMetrics
from ycsbpy.diagnosis.server_rules import detect_large_results, detect_many_round_trips
from ycsbpy.diagnosis.work_rules import detect_wasteful_scans, is_slow_statement, rows_per_call
from ycsbpy.measure.diagnosis import IN_STORES, SLOW_STORES_RULE_ID, TIDB_WAITING_FOR_TIKV_LABELS, Finding
from ycsbpy.measure.store_info import host_of
from ycsbpy.measure.waits import SessionActivity
from ycsbpy.wording import format_count, format_latency

if TYPE_CHECKING:
    from collections import defaultdict
    from collections.abc import Sequence

    from ycsbpy.diagnosis.phase_metrics import LatencyComponent
    from ycsbpy.diagnosis.server_metrics import RulesByLatencySource
    from ycsbpy.measure.diagnosis import Breakdown, Diagnosis
    from ycsbpy.measure.store_info import Store
    from ycsbpy.measure.summary import Summary

TIDB_AND_TIKV_LATENCY_SOURCES = ("tidb", *TIDB_WAITING_FOR_TIKV_LABELS, *IN_STORES)
"""The names of the latency components that arise inside TiDB or TiKV.

They are diagnosed as one group. TiDB does not time all of its TiKV requests, so some TiKV time appears as TiDB time.
"""

_RPCS_COMPARED_ACROSS_STORES = (*READ_REQUEST_TYPES, "kv_prewrite", "kv_commit")
"""The request types whose latency is compared between stores to find a slow store. Lock requests are excluded, because
their latency depends on other transactions."""
_SLOW_TSO_REQUEST_THRESHOLD_NS, _SLOW_COMMIT_THRESHOLD_NS = 5_000_000, 50_000_000
_SLOWDOWN_TOLERATED_ON_BUSY_HOST, _BUSY_CPU_FRACTION = 4, 0.85
"""The thresholds for reporting a latency as slow are multiplied by 4 if the machine's CPU utilisation is at least 85 %.

Higher latencies are normal on such a machine, because TiDB, PD and TiKV each wait for a core.
"""
_LOCKING_STATEMENT_PATTERN = re.compile(r"^(UPDATE|DELETE)\b|\bFOR UPDATE\b", re.IGNORECASE)
_MAX_KEYS_IN_SMALL_TRANSACTION = 30
_MIN_OLD_MVCC_VERSIONS_TO_REPORT = 3000
_HOTSPOT_THRESHOLD_FRACTION = 0.8
_EXPECTED_SLOWDOWN_VS_OTHER_DBS = 10
"""The factor by which the threshold for reporting a slow statement is raised on TiDB.

TiDB reads from TiKV over the network, so its statements normally take longer than those of a single-node database.
"""


def _operation_time_spent_on(server: TidbMetrics, operation: Breakdown, *parts: str) -> LatencyComponent:
    return server.phase_metrics.summarize_latency_component(lambda each: each.of(*parts) if each is operation else 0.0)


def _latency_threshold_multiplier(server: TidbMetrics) -> int:
    return _SLOWDOWN_TOLERATED_ON_BUSY_HOST if server.machine_cpu_fraction >= _BUSY_CPU_FRACTION else 1


def detect_slow_timestamps(server: TidbMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect that TiDB waits too long for transaction timestamps from PD.

    PD serves timestamps from memory, so a request should take about one network round trip. Much slower requests are
    reported if they make up a notable part of the operation's latency.

    TiDB's statement statistics hide this wait for queries other than point reads. So the server-wide mean wait is
    checked too, and reported if it is at least half of the operation's latency.
    """
    counters, time = server.counters, _operation_time_spent_on(server, operation, "timestamps")
    waited_s = counters.counter_delta("all_timestamps_s") or sum(
        counters.counter_increase_by_label("timestamp_s").values()
    )
    each_ns = (
        waited_s
        * NS_PER_SECOND
        / (counters.counter_delta("all_timestamps") or counters.counter_delta("timestamps") or math.inf)
    )
    fastest_ns = min(call.parent_operation_min_ns for call in server.statement_profiles_of(operation))
    may_be_hidden = fastest_ns >= each_ns / 2 and min(each_ns, operation.of("tidb")) >= operation.service_ns / 2
    if each_ns < _SLOW_TSO_REQUEST_THRESHOLD_NS * _latency_threshold_multiplier(server) or (
        time.service_time_fraction < MIN_BOTTLENECK_TIME_FRACTION / 2 and not may_be_hidden
    ):
        return None
    evidence = f"TiDB waits {format_latency(each_ns)} for a timestamp from PD"
    if time.service_time_fraction >= MIN_BOTTLENECK_TIME_FRACTION / 2:
        evidence += f", which explains {format_percent_of_latency(time)}"
    advice = "Check the CPU of PD's leader, the network to it, and whether TiDB lacks cores"
    return BottleneckCause(Finding("slow_timestamps", "Slow timestamps", evidence, advice))


def diagnose_throttling(server: TidbMetrics, operation: Breakdown) -> BottleneckCause:
    """Report that TiDB throttles statements because their resource group has used up its request units."""
    evidence = (
        f"{format_percent_of_latency(_operation_time_spent_on(server, operation, 'quota'))} "
        "is spent waiting for request units"
    )
    advice = "Raise RU_PER_SEC of the user's resource group, or read the result as what that group allows"
    return BottleneckCause(Finding("resource_group", "Resource group", evidence, advice))


def diagnose_retry_backoff(server: TidbMetrics, operation: Breakdown) -> BottleneckCause:
    """Report the time that TiDB spends backing off before it retries store requests."""
    evidence = (
        f"{format_percent_of_latency(_operation_time_spent_on(server, operation, 'retries'))} "
        "is spent in TiDB's backoff between retries"
    )
    causes = "a store is down or busy", "Regions split or move", "reads meet the locks of long transactions"
    return BottleneckCause(
        Finding(
            "retries", "Retries", evidence, format_possible_causes(*causes, test="See BACKOFF_TYPES in the slow log")
        )
    )


def detect_old_mvcc_versions(server: TidbMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect reads that skip many deleted or old MVCC versions which garbage collection has not yet removed."""
    call = max(
        server.statement_profiles_of(operation),
        key=lambda call: server.time_in_session_states_ns(call, SessionActivity.TIKV_READ_WAIT),
    )
    skipped = rows_per_call(server, call, "skipped_rows")
    if (
        skipped < _MIN_OLD_MVCC_VERSIONS_TO_REPORT
        or server.time_in_session_states_ns(call, SessionActivity.TIKV_READ_WAIT)
        < MIN_BOTTLENECK_TIME_FRACTION * call.parent_operation_total_ns
    ):
        return None
    evidence = f"the stores skip about {float(f'{skipped:.2g}'):,.0f} deleted or old versions for each call"
    advice = "Begin the range after the deleted rows, or lower tidb_gc_life_time"
    return BottleneckCause(Finding("old_versions", "Old versions", evidence, advice), call)


def detect_cluster_bottleneck(server: TidbMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Return the most important bottleneck in the TiKV stores or the TiDB nodes."""
    if not server.counters.is_tidb:
        return None
    run, found = server.phase_metrics, [_detect_saturated_node(server)]
    if run.stores:
        tikv_rules = (
            detect_cache_misses,
            detect_compaction_debt,
            detect_saturated_host,
            detect_saturated_pool,
            detect_saturated_grpc_thread,
        )
        found += [
            _detect_slow_fsyncs(server),
            _detect_slow_store(server),
            _detect_hot_store(server),
            *(rule(run) for rule in tikv_rules),
        ]
    if not any(found) and not any(store.seconds for store in run.stores):
        found.append(_detect_slow_commits(server, operation))
    causes = top_bottlenecks([BottleneckCause(one) for one in found if one], run)
    return (
        causes[0] if causes else detect_slow_timestamps(server, operation) or _detect_slow_statement(server, operation)
    )


def _detect_slow_commits(server: TidbMetrics, operation: Breakdown) -> Finding | None:
    """Detect that TiKV commits transactions slowly although they write few keys (at most 30 on average)."""
    counters, time = server.counters, _operation_time_spent_on(server, operation, "store_writes")
    commits = counters.counter_delta("commits")
    each_ns = sum(counters.counter_increase_by_label("store_write_s").values()) * NS_PER_SECOND / (commits or math.inf)
    is_small = counters.counter_delta("written_keys") <= _MAX_KEYS_IN_SMALL_TRANSACTION * commits
    if (
        time.service_time_fraction < MIN_BOTTLENECK_TIME_FRACTION
        or not is_small
        or each_ns < _SLOW_COMMIT_THRESHOLD_NS * _latency_threshold_multiplier(server)
    ):
        return None
    evidence = f"a commit waits {format_latency(each_ns)} for them, which explains {format_percent_of_latency(time)}"
    test = "The stores' metrics show which" if server.phase_metrics.stores else "--pd shows which"
    advice = format_possible_causes("slow disks", "one slow store", "a hot Region", "too little CPU", test=test)
    return Finding(SLOW_STORES_RULE_ID, "Slow stores", evidence, advice, time.mean_ns)


def _detect_slow_statement(server: TidbMetrics, operation: Breakdown) -> BottleneckCause | None:
    busy = (SessionActivity.RUNNING, SessionActivity.TIKV_READ_WAIT)
    call = max(server.statement_profiles_of(operation), key=lambda call: server.time_in_session_states_ns(call, *busy))
    ns = server.time_in_session_states_ns(call, *busy)
    if ns < MIN_BOTTLENECK_TIME_FRACTION * call.parent_operation_total_ns or not is_slow_statement(
        server, call, ns / _EXPECTED_SLOWDOWN_VS_OTHER_DBS
    ):
        return None
    evidence = f"{call.name} takes {format_latency(ns / call.call_stats.count)} in TiDB and its reads from the stores"
    causes = ["a costly function, sort or join"] * bool(call.statement) + [
        "too few cores in TiDB",
        "a slow store or PD",
    ]
    if _LOCKING_STATEMENT_PATTERN.search(call.statement or call.operation):
        causes.insert(0, "a lock whose holder does not commit")
    test = "Its EXPLAIN ANALYZE shows which" if server.phase_metrics.stores else "--pd shows more"
    return BottleneckCause(
        Finding("slow_statement", "Slow statement", evidence, format_possible_causes(*causes, test=test)), call
    )


def _detect_saturated_node(server: TidbMetrics) -> Finding | None:
    """Detect a TiDB node that saturates its CPU cores."""
    counters = server.counters
    used = {node: cpu_s / counters.seconds for node, cpu_s in counters.counter_increase_by_label("node_cpu_s").items()}
    cores = counters.counter_increase_by_label("node_cores")
    full = [node for node in used if used[node] >= CPU_SATURATION_THRESHOLD * cores.get(node, math.inf)]
    if not full:
        return None
    evidence = f"the node {full[0]} uses {used[full[0]]:.1f} of its {cores[full[0]]:g} cores"
    advice = "Add nodes of TiDB, or give them more cores"
    if len(full) < len(used):
        evidence += f", and {len(used) - len(full)} of the {len(used)} nodes have room"
        advice = "Spread the clients over all nodes, with a balancer or tidb.instances"
    return Finding(
        "full_tidb",
        "TiDB's CPU",
        evidence,
        advice,
        server.phase_metrics.time_spent_on(*TIDB_AND_TIKV_LATENCY_SOURCES).mean_ns,
    )


def _detect_slow_fsyncs(server: TidbMetrics) -> Finding | None:
    finding = detect_slow_syncs(server.phase_metrics)
    slowest_ns = max(store.mean_ns("sync") for store in server.phase_metrics.stores)
    return finding if slowest_ns >= server.slow_sync_threshold_ns else None


def _detect_slow_store(server: TidbMetrics) -> Finding | None:
    """Detect a store for which TiDB waits much longer than for the others."""
    run, factor = server.phase_metrics, max(2, _latency_threshold_multiplier(server))
    all_ns = sum(
        store.mean_ns(f"tidb.{kind}") * store.count(f"tidb.{kind}")
        for store in run.stores
        for kind in _RPCS_COMPARED_ACROSS_STORES
    )
    worst = None
    for store in run.stores:
        others = [other for other in run.stores if other is not store]
        kinds = [
            kind for kind in _RPCS_COMPARED_ACROSS_STORES if store.count(f"tidb.{kind}") >= MIN_EVENTS_TO_DIAGNOSE / 2
        ]
        count = sum(store.count(f"tidb.{kind}") for kind in kinds) or math.inf
        seen_ns = sum(store.mean_ns(f"tidb.{kind}") * store.count(f"tidb.{kind}") for kind in kinds)
        usual_ns = sum(_latency_on_other_stores_ns(store, others, kind) * store.count(f"tidb.{kind}") for kind in kinds)
        share = (seen_ns - usual_ns) / (all_ns or 1)
        if (
            seen_ns > factor * usual_ns
            and share >= MIN_BOTTLENECK_TIME_FRACTION
            and (worst is None or share * run.mean_service_ns > worst.explains_ns)
        ):
            evidence = (
                f"TiDB waits {format_latency(seen_ns / count)} for a request to "
                f"{format_stores(run, [store.id])}, and would "
                f"wait {format_latency(usual_ns / count)} for the others"
            )
            advice = "Check its machine for pauses, CPU limits, its disk and its network"
            worst = Finding("slow_store", "Slow store", evidence, advice, share * run.mean_service_ns, (store.id,))
    return worst


def _latency_on_other_stores_ns(store: Store, others: Sequence[Store], kind: str) -> float:
    """Estimate the latency that TiDB would see for one request type if ``store`` were as fast as the other stores.

    This is the median latency of the other stores.

    If they get too few such requests (for example, they hold only system tables), only network delays can be compared.
    The result is then ``this store's processing time + the others' median network delay``.
    """
    seen = f"tidb.{kind}"
    if alike := [other for other in others if other.count(seen) >= max(MIN_EVENTS_TO_DIAGNOSE, store.count(seen) / 5)]:
        return median(other.mean_ns(seen) for other in alike)
    network_ns = [
        max(0.0, other.mean_ns(f"tidb.{each}") - other.mean_ns(each))
        for other in others
        for each in _RPCS_COMPARED_ACROSS_STORES
        if other.count(f"tidb.{each}") and other.count(each)
    ]
    return store.mean_ns(kind) + median(network_ns) if network_ns and store.count(kind) else store.mean_ns(seen)


def _detect_hot_store(server: TidbMetrics) -> Finding | None:
    """Detect a TiKV store that is a hotspot for TiDB's requests. There are two cases:

    - The store gets nearly all inserts. This is typical of ascending keys, which all go to the same Region.
    - The store gets so many requests that they queue. This case is ignored if all stores run on one machine, because
      spreading the requests would gain no CPU.
    """
    run, counters = server.phase_metrics, server.counters
    writes = {store.id: store.count("tidb.kv_prewrite") or store.count("kv_prewrite") for store in run.stores}
    store = max(writes, key=writes.__getitem__)
    share, what = writes[store] / (sum(writes.values()) or 1), "writes"
    time = run.time_spent_on(*TIDB_AND_TIKV_LATENCY_SOURCES)
    only_inserts = counters.counter_delta("inserts") >= max(
        MIN_EVENTS_TO_DIAGNOSE,
        _HOTSPOT_THRESHOLD_FRACTION * counters.counter_delta("requests") * server.benchmark_traffic_fraction,
    )
    if not (
        only_inserts and len(writes) > 1 and share >= _HOTSPOT_THRESHOLD_FRACTION and run.mean_operations_in_flight >= 2
    ):
        store, _ = find_overloaded_store(run)
        if not store or len({host_of(each.address) for each in run.stores}) == 1:
            return None
        share, what = run.fraction_of_requests_sent_to([store]), "requests"
    evidence = f"{format_stores(run, [store])} gets {share:.0%} of the {what}"
    advice = "Avoid ascending keys (insertorder=hashed, AUTO_RANDOM), also in indexes"
    leaders = counters.regions[-1].leaders if counters.regions else {}
    if leaders:
        evidence += (
            f", and leads {leaders.get(store, 0):,} of the tables' {format_count(sum(leaders.values()), 'Region')}"
        )
    if leaders.get(store, 0) >= _HOTSPOT_THRESHOLD_FRACTION * sum(leaders.values()):
        advice = "Split and scatter the table (load --pre-split, SPLIT TABLE), and avoid ascending keys"
    return Finding("hot_region", "Hot Region", evidence, advice, time.mean_ns * share * (1 - 1 / len(writes)), (store,))


@dataclass(frozen=True)
class TidbMetrics(ServerMetrics):
    """The measurements of one phase on TiDB, with those of its TiKV stores if ``--pd`` was given."""

    phase_metrics: ClusterMetrics

    work_components = (*ServerMetrics.work_components, *TIDB_AND_TIKV_LATENCY_SOURCES)
    own_rules: ClassVar[RulesByLatencySource] = {
        TIDB_AND_TIKV_LATENCY_SOURCES: (
            detect_wasteful_scans,
            detect_old_mvcc_versions,
            detect_large_results,
            detect_cluster_bottleneck,
            detect_many_round_trips,
        ),
        ("timestamps",): (detect_slow_timestamps,),
        ("retries",): (detect_cluster_bottleneck, diagnose_retry_backoff),
        ("quota",): (diagnose_throttling,),
    }

    def refine_server_time(self, parts: defaultdict[str, float]) -> None:
        """Split the time that TiDB waited for TiKV into stages such as queueing, fsync and apply.

        Statement execution time is attributed to TiDB, although it can include TiKV requests that TiDB does not time.
        """
        if not self.counters.is_tidb:  # only the stores could be read
            return
        stores = self.phase_metrics.stores
        parts["tidb"] = parts.pop("running", 0.0)
        for part, kinds in (("store_reads", READ_REQUEST_TYPES), ("store_writes", ("kv_prewrite", "kv_commit"))):
            seen_s = {kind: sum(store.figures.get(f"tidb.{kind}.sum", 0.0) for store in stores) for kind in kinds}
            whole_ns = parts[part]
            for kind in filter(seen_s.__getitem__, kinds):
                stages = tikv_latency_by_stage(kind, stores, (*READ_REQUEST_TYPES, *WRITE_REQUEST_TYPES))
                seen_ns = seen_s[kind] * NS_PER_SECOND / sum(store.count(f"tidb.{kind}") for store in stores)
                factor = whole_ns * seen_s[kind] / sum(seen_s.values()) / max(seen_ns, sum(stages.values()))
                for stage, ns in stages.items():
                    parts[stage] += ns * factor
                    parts[part] -= ns * factor

    def describe_gap(self) -> str:
        return describe_unreachable_stores(self.phase_metrics.stores) or describe_missing_metrics(self.phase_metrics)

    def complete_diagnosis(self, diagnosis: Diagnosis, causes: Sequence[BottleneckCause]) -> Diagnosis:
        run, counters = self.phase_metrics, self.counters
        poorly_cached = find_poorly_cached_statements(run.summary, counters) if run.covers_all_shards else ()
        diagnosis = replace(diagnosis, _counters=replace(counters, low_plan_cache=poorly_cached))
        if diagnosis.is_short or not run.stores:
            return diagnosis
        others = self.request_count_of_other_programs("requests")
        return replace(
            diagnosis,
            ruled_out=describe_store_cpu_headroom(run, [cause.finding for cause in causes]),
            _store_cost=compute_store_cost(run, counters.counter_delta("requests"), others),
        )


def diagnose_tidb(summary: Summary, recorded: Diagnosis, *, covers_all_shards: bool) -> Diagnosis:
    run = ClusterMetrics(summary, compute_latency_breakdowns(summary), covers_all_shards, stores=recorded.stores)
    return diagnose_from_server_metrics(TidbMetrics.from_recorded(run, recorded), recorded)
