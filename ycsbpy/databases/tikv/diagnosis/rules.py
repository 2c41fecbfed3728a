"""Rules that detect bottlenecks in a TiKV cluster.

Each rule is a pure function of the recorded metrics, and returns a finding or ``None``. Most rules report an unusual
metric only if it also accounts for a notable fraction of the latency. Three findings are reported regardless: too few
clients, traffic from other programs, and a growing compaction backlog. Each means that the measured throughput is not
the cluster's sustainable capacity.
"""

from statistics import fmean, median
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.diagnosis.cluster_metrics import (
    CPU_SATURATION_THRESHOLD,
    SATURATED_MACHINE_FRACTION,
    TIKV_QUEUE_NAMES,
    thread_pool_size,
)
from ycsbpy.databases.tikv.diagnosis.store_metrics import READ_REQUEST_TYPES, THREAD_POOLS
from ycsbpy.databases.tikv.observe.health import ACCEPTED_LEADER_DIFFERENCE
from ycsbpy.diagnosis.call_profiles import BottleneckCause
from ycsbpy.diagnosis.call_rules import (
    client_finding,
    detect_large_results,
    detect_many_round_trips,
    detect_slow_network,
    detect_too_few_clients,
)
from ycsbpy.diagnosis.common_findings import (
    CONTENTION_ADVICE,
    MIN_BOTTLENECK_TIME_FRACTION,
    SPREAD_WRITES_ADVICE,
    cache_miss_finding,
    format_percent_of_latency,
    other_traffic_finding,
    slow_disk_finding,
)
from ycsbpy.measure.client_cpu import client_bottleneck_of
from ycsbpy.measure.diagnosis import FEW_CLIENTS, SLOW_NETWORK_RULE_ID, Finding
from ycsbpy.measure.outages.stalls import has_outage
from ycsbpy.measure.problems import BUSY_MACHINE_TITLE
from ycsbpy.measure.store_info import SLOW_FSYNC_THRESHOLD_S, is_on_this_machine
from ycsbpy.runner.contention import count_conflict_failures, count_conflicts, time_lost_to_conflicts
from ycsbpy.wording import format_count, format_latency, format_seconds

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.tikv.diagnosis.cluster_metrics import ClusterMetrics, HostLoad
    from ycsbpy.diagnosis.phase_metrics import LatencyComponent
    from ycsbpy.measure.store_info import Store

_NS_PER_MS = 1_000_000
_MIB = 1 << 20
_DOMINANT_CAUSE_TIME_FRACTION = 0.4
"""A bottleneck counts as the main limit on throughput if it accounts for at least this fraction of the mean latency.

The diagnosis then does not suggest adding clients, because they would not help.
"""
_CAUSES_NOT_FIXED_BY_MORE_CLIENTS = (
    *("large_results", "round_trips", "client_cpu"),
    *("full_host", "one_stream", "busy_stores", "compaction_debt"),
)
_SYMPTOM_CAUSE_PAIRS = {
    ("round_trips", "conflicts"),
    ("large_results", "conflicts"),
    (SLOW_NETWORK_RULE_ID, "round_trips"),
    ("slow_timestamps", SLOW_NETWORK_RULE_ID),
}
"""Pairs of diagnosis rules, ``(symptom, cause)``, where the first problem can be a side effect of the second.

If both are detected, only the cause is reported, unless the symptom accounts for over twice as much latency.
"""


def find_tikv_bottlenecks(run: ClusterMetrics) -> list[BottleneckCause]:
    """Apply all TiKV diagnosis rules, and return the most important causes."""
    if not run.has_successful_operations:  # nothing can be tuned
        return []
    costliest = max(
        run.latency_breakdowns,
        key=lambda each: (each.operation in run.operations_to_diagnose, each.count * each.service_ns),
    )
    causes = [rule(run, run.statements_to_diagnose) for rule in (detect_large_results, detect_many_round_trips)]
    if costliest.of("network") >= MIN_BOTTLENECK_TIME_FRACTION * costliest.service_ns:
        is_local = all(is_on_this_machine(store.address) for store in run.stores)
        causes.append(detect_slow_network(run, costliest, run.round_trip_ns, is_local=is_local))
    findings = [rule(run) for rule in TIKV_DIAGNOSIS_RULES]
    return top_bottlenecks([*filter(None, causes), *map(BottleneckCause, filter(None, findings))], run)


def top_bottlenecks(found: Sequence[BottleneckCause], run: ClusterMetrics) -> list[BottleneckCause]:
    """Return up to three bottlenecks to report, starting with the one that adds the most latency.

    A bottleneck is omitted if it is only a side effect of another one in ``found``.
    """
    causes = [one for one in found if not any(_is_symptom_of(one, other, run) for other in found)]
    if has_outage(run.summary):
        causes = [cause for cause in causes if cause.finding.rule != "other_programs"]
    return sorted(causes, key=lambda cause: -cause.finding.explains_ns)[:3]


def _is_symptom_of(one: BottleneckCause, other: BottleneckCause, run: ClusterMetrics) -> bool:
    rules = one.finding.rule, other.finding.rule
    if rules in _SYMPTOM_CAUSE_PAIRS and other.finding.explains_ns >= one.finding.explains_ns / 2:
        return True
    return _is_explained_by(one.finding, other.finding, run)


def _is_explained_by(finding: Finding, other: Finding, run: ClusterMetrics) -> bool:
    """Return whether ``finding`` is only a symptom of ``other``."""
    if other is finding:
        return False
    if other.rule == "other_programs":
        return finding.rule == FEW_CLIENTS
    if finding.rule == "other_programs":  # how much time they cost is a guess, so any measured cause is preferred
        return other.rule != FEW_CLIENTS
    if finding.rule == FEW_CLIENTS:  # all clients are busy whenever something else is the limit
        is_large = (
            other.rule != SLOW_NETWORK_RULE_ID
            and other.explains_ns >= _DOMINANT_CAUSE_TIME_FRACTION * run.mean_service_ns
        )
        return other.rule in _CAUSES_NOT_FIXED_BY_MORE_CLIENTS or is_large
    if finding.rule == "slow_store":
        return other.stores == finding.stores and other.explains_ns >= finding.explains_ns / 2
    return finding.rule == "hot_keys" and other.rule == "conflicts"  # which names the keys


# ---- PD and other programs


def detect_slow_timestamps(run: ClusterMetrics) -> Finding | None:
    """Detect slow timestamp requests. PD serves them from memory, so they should take no longer than a read."""
    time = run.time_spent_on("timestamps")
    if (
        time.mean_ns < 2 * _NS_PER_MS
        or time.service_time_fraction < 2 * MIN_BOTTLENECK_TIME_FRACTION
        or client_bottleneck_of(run.summary)
    ):
        return None
    evidence = f"an operation waits {format_latency(time.mean_ns)} for PD, {format_percent_of_latency(time)}"
    advice = "Check the CPU of PD's leader and the network to it"
    return Finding("slow_timestamps", "Slow timestamps", evidence, advice, time.mean_ns)


def detect_non_benchmark_traffic(run: ClusterMetrics) -> Finding | None:
    """Detect that programs other than this benchmark send many requests to the TiKV stores.

    If they send 30 % of all requests, they are blamed for 30 % of the benchmark's latency, not counting waits such as
    for locks, disk or network.
    """
    received, others = run.total_and_non_benchmark_qps
    return other_traffic_finding(
        others - run.probe_qps, received, "requests per second to the stores", _latency_due_to_store_cpu_ns(run)
    )


# ---- keys and their placement


def detect_conflicts(run: ClusterMetrics) -> Finding | None:
    """Detect operations that wait, fail or retry because they contend for the same keys."""
    met, failed = count_conflicts(run.summary), count_conflict_failures(run.summary)
    lost = [
        each
        for each in time_lost_to_conflicts(run.summary)
        if not run.operations_to_diagnose or each.operation in run.operations_to_diagnose
    ]
    time = run.time_spent_on("latch", "locks")
    if time.service_time_fraction < MIN_BOTTLENECK_TIME_FRACTION and failed < run.operation_count / 10 and not lost:
        return None
    keys = _describe_hot_keys(run)
    title = "Conflicts on hot keys" if keys else "Conflicts and latches"
    evidence = (
        [f"latches, locks and retries take {format_percent_of_latency(time)}"]
        if time.service_time_fraction >= MIN_BOTTLENECK_TIME_FRACTION
        else []
    )
    if lost:
        title, evidence = "Contention", [lost[0].report_message, *evidence]
    elif met:
        evidence.append(f"{run.operation_count:,} operations met {met:,} locks and conflicts")
    wasted_ns = max(run.mean_service_ns * failed, sum(each.wasted_ns for each in lost)) / run.operation_count
    return Finding(
        "conflicts",
        title,
        "; ".join(filter(None, (*evidence, keys))),
        SPREAD_WRITES_ADVICE if keys else CONTENTION_ADVICE,
        max(time.mean_ns, min(wasted_ns, run.mean_service_ns)),
        tuple(store for store in run.requests_by_store if run.fraction_of_latency_from([store]) > 0.5),
    )


def detect_hot_keys(run: ClusterMetrics) -> Finding | None:
    """Detect queueing on a few keys that get most requests. Splitting Regions cannot spread a single key."""
    store, excess = find_overloaded_store(run)
    keys = _describe_hot_keys(run)
    if not keys or not (
        store or run.mean_operations_in_flight >= max(8, CPU_SATURATION_THRESHOLD * run.summary.clients)
    ):
        return None
    stores = (store,) if store else ()
    advice = "One store serves each key: use more records or a flatter distribution"
    return Finding("hot_keys", "Hot keys", keys, advice, _latency_due_to_store_cpu_ns(run) * (excess or 0.5), stores)


def detect_uneven_load(run: ClusterMetrics) -> Finding | None:
    """Detect queueing on one store that gets far more requests than the others."""
    store, excess = find_overloaded_store(run)
    if not store or _describe_hot_keys(run):
        return None
    share, ns = run.fraction_of_requests_sent_to([store]), _latency_due_to_store_cpu_ns(run) * excess
    gets = f"{format_stores(run, [store])} gets {share:.0%} of the requests"
    leaders = {each.id: each.leaders for each in run.stores}
    regions = run.key_heatmap.hot_regions if run.key_heatmap else ()
    hottest, region = max(((part, region) for region, leader, part in regions if leader == store), default=(0.0, 0))
    if hottest < share / 2 and leaders.get(store, 0) > max(1, 1.5 * fmean(leaders.values() or [0]) + 0.5):
        evidence = f"{gets}, and leads {leaders[store]:,} of {sum(leaders.values()):,} Regions"
        advice = "Check PD's leader schedulers and weights (ycsbpy verify balance)"
        if leaders[store] - min(leaders.values()) <= ACCEPTED_LEADER_DIFFERENCE:
            advice = (
                f"PD accepts a difference of up to {ACCEPTED_LEADER_DIFFERENCE} leaders by default, so use more "
                "Regions (load --pre-split)"
            )
        return Finding("uneven_leaders", "Uneven leaders", evidence, advice, ns, (store,))
    evidence = f"{gets}; Region {region} alone gets {hottest:.0%}" if region else gets
    advice = "Split and scatter the table (load --pre-split), and avoid ascending keys"
    return Finding("hot_region", "Hot Region" + "s" * (hottest < share / 2), evidence, advice, ns, (store,))


def detect_slow_store(run: ClusterMetrics) -> Finding | None:
    """Detect a store that is much slower than the others, constantly or in stalls.

    Uses the client's timings, because a frozen store cannot time its own pause.
    """
    excess, store = max(
        ((_time_fraction_lost_to_slow_store(run, store), store) for store in run.requests_by_store), default=(0.0, 0)
    )
    if excess < 0.8 * MIN_BOTTLENECK_TIME_FRACTION:
        return None
    served, usual = run.requests_by_store[store], run.latency_on_other_stores_ns(store)
    evidence = f"{format_stores(run, [store])} takes {format_latency(served.mean_latency_ns)} for a request"
    if usual:
        evidence += f", the others {format_latency(usual)}"
    if served.latencies is not None and served.mean_stall_ns > MIN_BOTTLENECK_TIME_FRACTION * served.mean_latency_ns:
        evidence += f"; it stalls for up to {format_latency(served.latencies.max_ns)}"
    advice = "Check its machine for pauses, CPU limits, its disk and its network"
    ns = excess * (run.mean_service_ns - run.time_spent_on("scenario", "timestamps").mean_ns)
    return Finding("slow_store", "Slow store", evidence, advice, ns, (store,))


# ---- CPU


def detect_saturated_host(run: ClusterMetrics) -> Finding | None:
    """Detect a machine whose CPU the stores saturate together, even if no single store looks busy."""
    hosts = _saturated_hosts(run)
    stores = sorted(store for host in hosts for store in host.store_ids)
    ns = _latency_due_to_store_cpu_ns(run) * run.fraction_of_latency_from(stores)
    if ns < MIN_BOTTLENECK_TIME_FRACTION * run.mean_service_ns:
        return None
    evidence = f"{hosts[0].used_cores:.1f} of {hosts[0].total_cores:g} cores are busy on "
    evidence += f"{'the machine of ' * (len(hosts) == 1)}{format_stores(run, stores)}"
    if queued := run.time_spent_on(*TIKV_QUEUE_NAMES).mean_ns:
        evidence += f"; an operation waits {format_latency(queued)} for threads"
    advice = "Give each store a machine of its own" if len(hosts[0].store_ids) > 1 else "Add cores or stores"
    return Finding(
        "full_host",
        "Stores' CPU",
        evidence,
        advice,
        ns * _non_hotspot_load_fraction(run, stores),
        tuple(stores),
    )


def detect_cpu_taken_by_other_programs(run: ClusterMetrics) -> Finding | None:
    """Detect that programs other than the stores and the client saturate the machine's CPU."""
    if (
        run.machine_cpu_fraction < SATURATED_MACHINE_FRACTION
        or not run.host_loads
        or _saturated_hosts(run)
        or not _are_requests_queueing(run, run.host_loads[0].total_cores)
    ):
        return None
    host = run.host_loads[0]
    evidence = (
        f"the machine is {run.machine_cpu_fraction:.0%} busy, "
        f"and the stores and the client get only {host.used_cores:.1f} of its "
        f"{host.total_cores:g} cores"
    )
    ns = _latency_due_to_store_cpu_ns(run) * (1 - host.used_cores / host.total_cores)
    return Finding("other_programs", BUSY_MACHINE_TITLE, evidence, "Stop the other programs", ns)


def detect_saturated_pool(run: ClusterMetrics) -> Finding | None:
    """Detect a TiKV thread pool that is saturated, or has a queue while the machine has idle cores."""
    found = []
    for name, pool in THREAD_POOLS.items():
        full = [store for store in run.stores if _is_pool_saturated(run, store, name)]
        stores, time = [store.id for store in full], run.time_spent_on(*pool.affected_latency_components)
        share = run.fraction_of_latency_from(stores)
        if time.service_time_fraction * share < MIN_BOTTLENECK_TIME_FRACTION:
            continue
        used, size = max((store.rate(f"cpu.{name}"), thread_pool_size(store, name)) for store in full)
        threads = f" with {format_count(size, 'thread')}" if size else ""
        evidence = (
            f"it uses {used:.1f} cores{threads} on {format_stores(run, stores)}, "
            f"and takes up to {format_percent_of_latency(time)}"
        )
        advice = (
            f"Raise {pool.size_setting}" if pool.size_setting else "An embedded store has only one; measure a real TiKV"
        )
        if used < CPU_SATURATION_THRESHOLD * size:
            advice = (
                f"Its threads also wait for cores or the disk: look for other programs, or raise {pool.size_setting}"
            )
        ns = time.mean_ns * share * _non_hotspot_load_fraction(run, stores)
        found.append(Finding("full_pool", f"Full {pool.title}", evidence, advice, ns, tuple(stores)))
    return max(found, key=lambda finding: finding.explains_ns, default=None)


def detect_saturated_grpc_thread(run: ClusterMetrics) -> Finding | None:
    """Detect one saturated gRPC thread among idle ones. This happens because one thread serves a whole connection."""
    full = [
        store
        for store in run.stores
        if store.rate("busiest.grpc") >= CPU_SATURATION_THRESHOLD and not _is_pool_saturated(run, store, "grpc")
    ]
    stores, time = (
        [store.id for store in full],
        run.time_spent_on(*THREAD_POOLS["grpc"].affected_latency_components),
    )
    if time.service_time_fraction * run.fraction_of_latency_from(stores) < MIN_BOTTLENECK_TIME_FRACTION:
        return None
    worst = max(full, key=lambda store: store.rate("busiest.grpc"))
    evidence = (
        f"one gRPC thread is {min(1.0, worst.rate('busiest.grpc')):.0%} "
        f"busy on {format_stores(run, stores)}, while all of "
        f"them use {worst.rate('cpu.grpc'):.1f} cores"
    )
    connections = max(thread_pool_size(worst, "grpc"), 2 * (run.summary.connections_per_store or 1))
    advice = f"One thread serves a whole connection: try -p tikv.conncount={connections}"
    ns = time.mean_ns * run.fraction_of_latency_from(stores)
    return Finding("one_stream", "Too few connections", evidence, advice, ns, tuple(stores))


# ---- disks


def detect_slow_syncs(run: ClusterMetrics) -> Finding | None:
    """Detect that writes are delayed by slow fsyncs of the Raft log.

    A write can wait for two fsyncs: the one already in progress, and the one that includes the write.
    """
    timed = [store for store in run.stores if store.count("sync") >= 10]
    slow = [store for store in timed if store.mean_ns("sync") >= SLOW_FSYNC_THRESHOLD_S * 1e9]
    if len(slow) <= len(timed) / 2:  # a store that stands still has a few very long syncs, without a slow disk
        slow = [
            store
            for store in slow
            if store.figures.get("quick_syncs", 0) < CPU_SATURATION_THRESHOLD * store.count("sync")
        ]
    stores = [store.id for store in slow]
    if slow:
        sync_ns, where = fmean(store.mean_ns("sync") for store in slow), f"on {format_stores(run, stores)}"
    else:  # transactional responses report the sync time too
        sync_ns, where = 0.0 if timed else max(each.of("sync") for each in run.latency_breakdowns), "for an operation"
    time = _raft_log_fsync_wait_time(run)
    # Without a free core, a thread also waits for one after each sync.
    if sync_ns < SLOW_FSYNC_THRESHOLD_S * 1e9 or time.service_time_fraction < MIN_BOTTLENECK_TIME_FRACTION * (
        2 if _saturated_hosts(run) else 1
    ):
        return None
    finding = slow_disk_finding("Raft log", sync_ns, where, time, "raft-engine.dir")
    title = finding.title if len(slow) == 1 else "Slow disks"
    return Finding(finding.rule, title, finding.evidence, finding.advice, finding.explains_ns, tuple(stores))


def detect_cache_misses(run: ClusterMetrics) -> Finding | None:
    """Detect reads that wait for the disk after block cache misses. Misses served by the page cache cost little."""
    misses, hits = (sum(store.rate(name) for store in run.stores) for name in ("cache_misses", "cache_hits"))
    of_reads = _disk_read_fraction(run, run.stores)
    # Threads that wait for the disk also cause their share of the queue.
    time = run.summarize_latency_component(
        lambda each: (
            (each.of("block_read") / each.of("read", "block_read") if each.of("block_read") else of_reads)
            * each.of("read", "block_read", "read_queue")
        )
    )
    if time.service_time_fraction < MIN_BOTTLENECK_TIME_FRACTION:
        return None
    missed = misses / (misses + hits or 1)
    return cache_miss_finding("Block cache misses", "blocks", missed, time, "storage.block-cache.capacity")


def detect_compaction_debt(run: ClusterMetrics) -> Finding | None:
    """Detect that RocksDB's compaction is falling behind, from throttled writes or a growing backlog. TiKV does not
    throttle raw writes, so raw workloads show only the backlog."""
    growing = [store for store in run.stores if _is_compaction_debt_growing(store)]
    stalled = max((store.rate("stall_us") / 1e6 for store in run.stores), default=0.0)
    time = run.summarize_latency_component(
        lambda each: each.of("throttle") + (each.of("apply", "apply_queue") if stalled > 0.05 else 0.0)
    )
    evidence = (
        [f"the stores hold writes back for {format_percent_of_latency(time)}"]
        if time.service_time_fraction >= MIN_BOTTLENECK_TIME_FRACTION
        else []
    )
    if growing:
        worst = max(growing, key=lambda store: store.points[-1].debt_bytes)
        first, last = worst.figures.get("first_debt", 0.0) / _MIB, worst.points[-1].debt_bytes / _MIB
        evidence.append(
            f"data that waits for compaction grew from {first:,.0f} to "
            f"{last:,.0f} MiB in {format_seconds(worst.seconds)} on "
            f"{format_stores(run, [worst.id])}, so this throughput will not last"
        )
    if not evidence:
        return None
    advice = "Run longer to see the sustained throughput; faster disks or more rocksdb.max-background-jobs raise it"
    stores = tuple(store.id for store in growing)
    return Finding("compaction_debt", "Compaction debt", "; ".join(evidence), advice, time.mean_ns, stores)


def detect_busy_stores(run: ClusterMetrics) -> Finding | None:
    """Detect stores that reject requests with ``ServerIsBusy``, so that the clients pause before they retry.

    The cause is flow control, which rejects writes while too much data waits for compaction, or else a full queue.
    """
    failed = run.summary.attempts.failed if run.summary.attempts else {}
    rejected, time = failed.get("server_is_busy", 0), run.time_spent_on("retries")
    other_retries = sum(failed.values()) - rejected - count_conflicts(run.summary)
    if rejected <= max(0, other_retries) or time.service_time_fraction < MIN_BOTTLENECK_TIME_FRACTION:
        return None
    stores = [store.id for store in run.stores if store.figures.get("rejected")]
    evidence = (
        f"{format_stores(run, stores) if stores else 'the stores'} rejected {format_count(rejected, 'request')} "
        f"as busy, and the pauses before the retries take {format_percent_of_latency(time)}"
    )
    if any(store.figures.get("discarding") for store in run.stores):
        title = "Flow control"
        advice = "Too much data waits for compaction: use faster disks, or raise rocksdb.max-background-jobs"
    elif stores:
        title = "Full scheduler"
        advice = "Use fewer clients or smaller batches, or raise storage.scheduler-pending-write-threshold"
    else:  # the read pool and raftstore reject requests too, and the scheduler does not count those
        title, advice = "Busy stores", "Use fewer clients or smaller batches, or add stores"
    return Finding("busy_stores", title, evidence, advice, time.mean_ns, tuple(stores))


TIKV_DIAGNOSIS_RULES = (
    *(
        detect_conflicts,
        detect_hot_keys,
        detect_uneven_load,
        detect_slow_store,
        detect_slow_syncs,
        detect_cache_misses,
        detect_compaction_debt,
        detect_busy_stores,
    ),
    *(
        detect_saturated_host,
        detect_cpu_taken_by_other_programs,
        detect_saturated_pool,
        detect_saturated_grpc_thread,
        detect_non_benchmark_traffic,
        detect_slow_timestamps,
        client_finding,
        detect_too_few_clients,
    ),
)


# ---- shared helpers


def _raft_log_fsync_wait_time(run: ClusterMetrics) -> LatencyComponent:
    return run.summarize_latency_component(
        lambda each: min(2 * each.of("sync"), each.of("sync", "replication", "raft_queue", "apply_queue"))
    )


def _latency_due_to_store_cpu_ns(run: ClusterMetrics) -> float:
    """Return the mean latency minus the waits that more store CPU would not shorten, such as for locks, disk or
    network."""
    other_ns = run.time_spent_on(
        "scenario", "timestamps", "locks", "retries", "latch", "throttle", "block_read", "network"
    ).mean_ns
    return max(0.0, run.mean_service_ns - other_ns - _raft_log_fsync_wait_time(run).mean_ns)


def _non_hotspot_load_fraction(run: ClusterMetrics, stores: Sequence[int]) -> float:
    """Return the fraction of the stores' load that is caused neither by hotspots nor by other programs.

    Only this part counts as a CPU shortage. Hotspots and other programs are reported as separate bottlenecks.
    """
    (received, others), (busiest, excess) = run.total_and_non_benchmark_qps, find_overloaded_store(run)
    return (1 - others / (received or 1)) * (1 - excess if [*stores] == [busiest] else 1)


def _are_requests_queueing(run: ClusterMetrics, parallelism: float) -> bool:
    """Return whether requests queue for a resource with ``parallelism`` threads or cores.

    They do if more than two operations per thread are in flight, or if much of the latency is spent in TiKV's queues.
    Utilisation is ignored, because one client can keep a thread busy without queueing.
    """
    return (
        run.mean_operations_in_flight > 2 * parallelism
        or run.time_spent_on(*TIKV_QUEUE_NAMES).service_time_fraction >= 2 * MIN_BOTTLENECK_TIME_FRACTION
    )


def _saturated_hosts(run: ClusterMetrics) -> list[HostLoad]:
    return [
        host
        for host in run.host_loads
        if host.used_cores >= CPU_SATURATION_THRESHOLD * host.total_cores
        and _are_requests_queueing(run, host.total_cores)
    ]


def _is_pool_saturated(run: ClusterMetrics, store: Store, pool: str) -> bool:
    size = thread_pool_size(store, pool)
    if size and store.rate(f"cpu.{pool}") >= CPU_SATURATION_THRESHOLD * size:
        return _are_requests_queueing(run, size)
    # By Little's law, the waiting time per second is the mean length of the queue.
    if store.rate(f"{pool}_queue.sum") < 2 * (size or 4) or store.mean_ns(f"{pool}_queue") < _NS_PER_MS:
        return False
    waits_for_disk = pool == "read" and _disk_read_fraction(run, [store]) > 0.5
    return not waits_for_disk and not _is_on_saturated_host(run, store.id)


def find_overloaded_store(run: ClusterMetrics) -> tuple[int, float]:
    """Find a TiKV store that is a bottleneck because it gets far more requests than the others.

    Return the store's ID and the fraction of total request time that an even distribution would save. Return ``(0,
    0.0)`` if there is no such store.
    """
    busiest = max(run.requests_by_store, key=lambda store: run.requests_by_store[store].request_count, default=0)
    share = run.fraction_of_requests_sent_to([busiest])
    fair = 1 / _count_lasting_stores(run)
    if share < 1.75 * fair or (
        run.requests_by_store[busiest].latencies is None and not all(one.seconds for one in run.stores)
    ):
        return 0, 0.0
    served, of_time = run.requests_by_store[busiest], run.fraction_of_latency_from([busiest])
    is_full = any(
        _is_pool_saturated(run, store, pool) for store in run.stores if store.id == busiest for pool in THREAD_POOLS
    )
    is_slower = 0 < 1.5 * run.latency_on_other_stores_ns(busiest) < served.mean_latency_ns - served.mean_stall_ns
    queues = (
        is_slower
        or run.time_spent_on(*TIKV_QUEUE_NAMES).service_time_fraction >= MIN_BOTTLENECK_TIME_FRACTION
        or _is_on_saturated_host(run, busiest)
    )
    excess = of_time * (1 - fair / share)
    if (
        not (is_full or (queues and run.mean_operations_in_flight * of_time >= 4))
        or served.mean_stall_ns > served.mean_latency_ns / 2
    ):
        return 0, 0.0
    return (
        (busiest, excess)
        if excess * _latency_due_to_store_cpu_ns(run) >= MIN_BOTTLENECK_TIME_FRACTION * run.mean_service_ns
        else (0, 0.0)
    )


def _count_lasting_stores(run: ClusterMetrics) -> int:
    """Count the stores without those that joined or left during the run, which cannot have had their full share."""
    changed = {store for impact in run.summary.impacts for store, counts in impact.replicas.items() if 0 in counts}
    return max(1, len({*(store.id for store in run.stores), *run.requests_by_store} - changed))


def _is_on_saturated_host(run: ClusterMetrics, store: int) -> bool:
    return any(store in host.store_ids for host in _saturated_hosts(run))


def _time_fraction_lost_to_slow_store(run: ClusterMetrics, store: int) -> float:
    """Return the fraction of total request time that is lost because this store is slower than the others."""
    served, usual = run.requests_by_store[store], run.latency_on_other_stores_ns(store)
    stalls = median([each.mean_stall_ns for other, each in run.requests_by_store.items() if other != store] or [0.0])
    excess = served.mean_stall_ns - stalls if served.mean_stall_ns > 4 * stalls else 0.0
    # On a full machine, the clients pile up at whichever store has a little more to do.
    may_be_full = (
        _is_on_saturated_host(run, store)
        if run.host_loads
        else run.mean_operations_in_flight >= 16 * len(run.requests_by_store)
    )
    factor = 4 if may_be_full else 2
    is_often = served.latencies is None or served.latencies.value_at_percentile(90) > factor * usual
    if (
        usual
        and served.request_count >= 10
        and served.mean_latency_ns > max(factor * usual, usual + _NS_PER_MS)
        and (is_often or excess)
    ):
        excess = served.mean_latency_ns - usual
    return run.fraction_of_latency_from([store]) * excess / max(1.0, served.mean_latency_ns)


def _disk_read_fraction(run: ClusterMetrics, stores: Sequence[Store]) -> float:
    """Estimate the fraction of the stores' read time that is spent waiting for the disk after block cache misses.

    The disk wait is the larger of two estimates:

    - Cache misses times RocksDB's mean block read time. RocksDB's value can be up to a minute old, and so too low.
    - The reads' elapsed time minus their CPU time. This is skipped on a saturated machine, where it would include waits
      for a core.
    """
    working = waiting = 0.0
    for store in stores:
        work, reads = (sum(store.rate(f"{kind}.work.{end}") for kind in READ_REQUEST_TYPES) for end in ("sum", "count"))
        misses = store.rate("cache_misses")
        working += work
        if misses >= max(reads, store.rate("cache_hits")) / 10:
            off_cpu = work - store.rate("cpu.read") if store.rate("cpu.read") else 0.0
            blocks = misses * store.figures.get("block_read_us", 0.0) / 1e6
            waiting += min(work, blocks if _is_on_saturated_host(run, store.id) else max(blocks, off_cpu))
    return waiting / (working or 1)


def _is_compaction_debt_growing(store: Store) -> bool:
    """Return whether a store's compaction backlog (pending compaction bytes) grows during the phase.

    Single readings are unreliable: the backlog fluctuates with each compaction, and is updated only every 10 s. So
    every reading in the last third of the phase must clearly exceed every reading in the first third.
    """
    debts = [store.figures.get("first_debt", 0.0), *(point.debt_bytes for point in store.points)]
    third = max(1, len(debts) // 3)
    early, late = max(debts[:third]), min(debts[-third:])
    is_rising = debts[-1] > max(debts[:-third], default=0.0)
    return store.seconds >= 20 and is_rising and late - early >= max(128, store.seconds) * _MIB


def _describe_hot_keys(run: ClusterMetrics) -> str:
    """Describe the hot keys, or return an empty string if there are none.

    Keys are hot if one gets at least 30 % of the requests, or up to ten get 50 % together and at least 3 % each. This
    excludes YCSB's usual skewed distributions, whose top ten keys get at most 40 %.
    """
    if run.key_heatmap is None or run.key_heatmap.samples < 50:
        return ""
    hot = [(key, share) for key, share in run.key_heatmap.hot_keys if share >= 0.03]
    together = sum(share for _, share in hot)
    if together < 0.5 and not (hot and hot[0][1] >= 0.3):
        return ""
    first = f"{hot[0][0]} gets {hot[0][1]:.0%}"
    return f"{len(hot)} keys get {together:.0%} of the requests, {first}" if hot[1:] else f"{first} of the requests"


def format_stores(run: ClusterMetrics, stores: Sequence[int]) -> str:
    if len(stores) == 1:
        addresses = {**{store.id: store.address for store in run.stores}, **run.summary.stores}
        return f"store {stores[0]}" + (f" at {addresses[stores[0]]}" if stores[0] in addresses else "")
    if len(stores) == len(run.stores):
        return f"all {len(stores)} stores"
    return f"stores {', '.join(map(str, stores[:5]))}" + (f" and {len(stores) - 5} more" if stores[5:] else "")
