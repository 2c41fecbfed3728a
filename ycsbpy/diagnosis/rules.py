"""Diagnosis rules for TiKV and the client. Each is a pure function of recorded metrics that returns a finding or
``None``.

An unusual ratio alone is not reported: the cause must also explain a notable fraction of an operation's time. The
exceptions are too few clients, other traffic and compaction debt, which show that the measured rate is not the
cluster's sustainable capacity.
"""

from __future__ import annotations

from dataclasses import replace
from statistics import fmean, median
from typing import TYPE_CHECKING

from ycsbpy.diagnosis.call_rules import large_results, round_trips, slow_network
from ycsbpy.diagnosis.calls import Blame
from ycsbpy.diagnosis.causes import (
    FEWER_WRITERS,
    MEETING_OR_OTHERS,
    NOTABLE,
    format_time_fraction,
    misses_in_cache,
    other_clients,
    slow_disk,
)
from ycsbpy.diagnosis.client_waits import is_builtin_scenario, load_of, scenario_thread_fraction
from ycsbpy.diagnosis.figures import pool_size
from ycsbpy.diagnosis.metrics import POOLS, READS, SLOW_SYNC_S
from ycsbpy.measure.diagnosis import FEW_CLIENTS, IN_CLIENT, SLOW_NETWORK, Finding
from ycsbpy.measure.problems import BUSY_MACHINE, Kind, has_problem
from ycsbpy.measure.silences import has_outage
from ycsbpy.runner.client_estimate import too_few_clients
from ycsbpy.runner.contention import conflicts_met, failed_by_conflicts, lost_attempts
from ycsbpy.runner.run_problems import client_is_limit, cpu_advice
from ycsbpy.wording import counted, duration, seconds

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.diagnosis.figures import Host, PhaseMetrics, Time
    from ycsbpy.measure.store_facts import Store

__all__ = ["FULL", "RULES", "client_cpu", "few_clients", "named", "overloaded", "store_causes", "top_causes"]

FULL = 0.8
"""The utilisation from which a thread or core counts as saturated, because queues then grow quickly."""
_SMALL_LOAD = 1000
"""The record count of YCSB's sample workloads. Loads up to this size get no advice to add clients."""
_NS_PER_MS = 1_000_000
_MIB = 1 << 20
_QUEUES = ("read_queue", "scheduler", "raft_queue", "apply_queue", "grpc")
_STARVED = 0.6
_LARGE = 0.4
"""The fraction of total time from which a cause is taken to limit the throughput."""
_AGAINST_MORE_CLIENTS = ("large_results", "round_trips", "client_cpu", "full_host", "one_stream")
_SAME_TIME = {
    ("round_trips", "conflicts"),
    ("large_results", "conflicts"),
    (SLOW_NETWORK, "round_trips"),
    ("slow_timestamps", SLOW_NETWORK),
}
"""Pairs of rule names: a symptom and its cause. The symptom is omitted if the cause explains half of its time."""


def store_causes(run: PhaseMetrics) -> list[Blame]:
    """Apply all TiKV diagnosis rules, and return the most important causes."""
    if not run.has_responses:  # nothing can be tuned
        return []
    dearest = max(run.breakdowns, key=lambda each: (each.operation in run.focus, each.count * each.service_ns))
    blames = [rule(run, run.notable_calls) for rule in (large_results, round_trips)]
    if dearest.of("network") >= NOTABLE * dearest.service_ns:
        blames.append(slow_network(run, dearest, run.round_trip_ns))
    findings = [rule(run) for rule in RULES]
    return top_causes([*filter(None, blames), *map(Blame, filter(None, findings))], run)


def top_causes(found: Sequence[Blame], run: PhaseMetrics) -> list[Blame]:
    """Return up to three causes that are not mere symptoms, sorted by the time that they explain."""
    causes = [one for one in found if not any(_is_symptom(one, other, run) for other in found)]
    if has_outage(run.summary):
        causes = [cause for cause in causes if cause.finding.rule != "other_programs"]
    return sorted(causes, key=lambda cause: -cause.finding.explains_ns)[:3]


def _is_symptom(one: Blame, other: Blame, run: PhaseMetrics) -> bool:
    rules = one.finding.rule, other.finding.rule
    if rules in _SAME_TIME and other.finding.explains_ns >= one.finding.explains_ns / 2:
        return True
    return _follows_from(one.finding, other.finding, run)


def _follows_from(finding: Finding, other: Finding, run: PhaseMetrics) -> bool:
    """Return whether ``finding`` is only a symptom of ``other``."""
    if other is finding or other.rule == "other_programs":
        return False
    if finding.rule == "other_programs":  # how much time they cost is a guess, so any measured cause is preferred
        return other.rule != FEW_CLIENTS
    if finding.rule == FEW_CLIENTS:  # all clients are busy whenever something else is the limit
        is_large = other.rule != SLOW_NETWORK and other.explains_ns >= _LARGE * run.service_ns
        return other.rule in _AGAINST_MORE_CLIENTS or is_large
    if finding.rule == "slow_store":
        return other.stores == finding.stores and other.explains_ns >= finding.explains_ns / 2
    return finding.rule == "hot_keys" and other.rule == "conflicts"  # which names the keys


# ---- the client


def few_clients(run: PhaseMetrics, *, knows_writes: bool = False) -> Finding | None:
    """Detect that the number of clients limits throughput: all clients are waiting, but the cluster has no queue.

    ``knows_writes`` means that the server's metrics show what writes wait for, as TiKV's do.
    """
    summary, waited = run.summary, run.time_in("client")
    if (
        summary.phase == "load"
        and not summary.target
        and not summary.stopped_by
        and run.operations * summary.batch - summary.short_batch <= _SMALL_LOAD
    ):
        return None
    missed = {verdict.objective.figure for verdict in summary.objectives if not verdict.met}
    if not summary.target and missed and "rate" not in missed:  # more clients make no operation faster
        return None
    is_behind = waited.ns >= run.service_ns or has_problem(summary.problems, Kind.TARGET_MISSED)
    if (summary.target and not is_behind) or any(host.used >= FULL * host.cores for host in run.hosts):
        return None
    has_capacity = True if run.hosts else None
    if run.time_in(*_QUEUES).ns > run.service_ns / 2:
        has_capacity = False
    finding = too_few_clients(
        summary, len(run.served), has_headroom=has_capacity, knows_writes=knows_writes or bool(run.hosts)
    )
    return finding and replace(finding, explains_ns=waited.ns)


def client_cpu(run: PhaseMetrics) -> Finding | None:
    """Detect a client thread that is saturated or starved of CPU, and so delays responses."""
    summary = run.summary
    load, scenario_fraction = load_of(summary), scenario_thread_fraction(summary)
    is_starved = load.waiting >= _STARVED and run.time_in("core").ns >= NOTABLE * run.service_ns
    if not (client_is_limit(summary) or (is_starved and not run.stores)):
        return None
    title, advice = "Client's CPU", f"Give it {cpu_advice(summary)}"
    evidence = f"its busiest thread runs {load.cpu:.0%} of the time, and waits for a core {load.waiting:.0%}"
    if scenario_fraction >= max(NOTABLE, load.cpu + load.waiting) / 2 and not is_builtin_scenario(summary):
        title, evidence = "Own code", "while it blocks or computes, the responses of all other clients wait for Python"
        advice = "Await instead of blocking, compute less, or use more processes"
        advice += "" if summary.load_generators else " (--workers)"
    elif load.waiting >= load.cpu:
        title, advice = "Client lacks a core", "Stop other programs, or give the client a machine of its own"
    elif has_problem(summary.problems, Kind.DELAYED_BY_PYTHON):
        evidence = f"its Python code keeps {'clients' if summary.engine == 'native' else 'responses'} waiting"
    return Finding("client_cpu", title, evidence, advice, run.time_in(*IN_CLIENT).ns)


def slow_timestamps(run: PhaseMetrics) -> Finding | None:
    """Detect slow timestamp requests. PD serves them from memory, so they should take no longer than a read."""
    time = run.time_in("timestamps")
    if time.ns < 2 * _NS_PER_MS or time.fraction < 2 * NOTABLE or client_is_limit(run.summary):
        return None
    evidence = f"an operation waits {duration(time.ns)} for PD, {format_time_fraction(time)}"
    advice = "Check the CPU of PD's leader and the network to it"
    return Finding("slow_timestamps", "Slow timestamps", evidence, advice, time.ns)


def other_traffic(run: PhaseMetrics) -> Finding | None:
    """Detect requests to the stores from other clients, which cause a proportional part of the CPU-bound time."""
    received, others = run.request_rates
    return other_clients(others, received, "requests per second to the stores", _needs_cpu(run))


# ---- keys and their placement


def conflicts(run: PhaseMetrics) -> Finding | None:
    """Detect operations that wait, fail or retry because they contend for the same keys."""
    met, failed = conflicts_met(run.summary), failed_by_conflicts(run.summary)
    lost = [each for each in lost_attempts(run.summary) if not run.focus or each.operation in run.focus]
    time = run.time_in("latch", "locks")
    if time.fraction < NOTABLE and failed < run.operations / 10 and not lost:
        return None
    keys = _hot_keys(run)
    title = "Conflicts on hot keys" if keys else "Conflicts and latches"
    evidence = [f"latches, locks and retries take {format_time_fraction(time)}"] if time.fraction >= NOTABLE else []
    if lost:
        title, evidence = "Contention", [lost[0].text, *evidence]
    elif met:
        evidence.append(f"{run.operations:,} operations met {met:,} locks and conflicts")
    wasted_ns = max(run.service_ns * failed, sum(each.wasted_ns for each in lost)) / run.operations
    return Finding(
        "conflicts",
        title,
        "; ".join(filter(None, (*evidence, keys))),
        FEWER_WRITERS if keys else MEETING_OR_OTHERS,
        max(time.ns, min(wasted_ns, run.service_ns)),
        tuple(store for store in run.served if run.share_of_time([store]) > 0.5),
    )


def hot_keys(run: PhaseMetrics) -> Finding | None:
    """Detect queueing on a few keys that get most requests. Splitting Regions cannot spread a single key."""
    store, excess = overloaded(run)
    keys = _hot_keys(run)
    if not keys or not (store or run.in_flight >= max(8, FULL * run.summary.clients)):
        return None
    stores = (store,) if store else ()
    advice = "One store serves each key: use more records or a flatter distribution"
    return Finding("hot_keys", "Hot keys", keys, advice, _needs_cpu(run) * (excess or 0.5), stores)


def uneven_load(run: PhaseMetrics) -> Finding | None:
    """Detect queueing on one store that gets far more requests than the others."""
    store, excess = overloaded(run)
    if not store or _hot_keys(run):
        return None
    share, ns = run.share_of_requests([store]), _needs_cpu(run) * excess
    gets = f"{named(run, [store])} gets {share:.0%} of the requests"
    leaders = {each.id: each.leaders for each in run.stores}
    regions = run.keys.hot_regions if run.keys else ()
    hottest, region = max(((part, region) for region, leader, part in regions if leader == store), default=(0.0, 0))
    if hottest < share / 2 and leaders.get(store, 0) > max(1, 1.5 * fmean(leaders.values() or [0]) + 0.5):
        evidence = f"{gets}, and leads {leaders[store]:,} of {sum(leaders.values()):,} Regions"
        advice = "Check PD's leader schedulers and weights (ycsbpy verify balance)"
        return Finding("uneven_leaders", "Uneven leaders", evidence, advice, ns, (store,))
    evidence = f"{gets}; Region {region} alone gets {hottest:.0%}" if region else gets
    advice = "Split and scatter the table (load --pre-split), and avoid ascending keys"
    return Finding("hot_region", "Hot Region" + "s" * (hottest < share / 2), evidence, advice, ns, (store,))


def slow_store(run: PhaseMetrics) -> Finding | None:
    """Detect a store that is much slower than the others, constantly or in stalls.

    Uses the client's timings, because a frozen store cannot time its own pause.
    """
    excess, store = max(((_slowness(run, store), store) for store in run.served), default=(0.0, 0))
    if excess < 0.8 * NOTABLE:
        return None
    served, usual = run.served[store], run.usual_ns(store)
    evidence = f"{named(run, [store])} takes {duration(served.mean_ns)} for a request"
    if usual:
        evidence += f", the others {duration(usual)}"
    if served.latencies is not None and served.stalled_ns > NOTABLE * served.mean_ns:
        evidence += f"; it stalls for up to {duration(served.latencies.max_ns)}"
    advice = "Check its machine for pauses, CPU limits, its disk and its network"
    ns = excess * (run.service_ns - run.time_in("scenario", "timestamps").ns)
    return Finding("slow_store", "Slow store", evidence, advice, ns, (store,))


# ---- CPU


def full_host(run: PhaseMetrics) -> Finding | None:
    """Detect a machine whose CPU the stores saturate together, even if no single store looks busy."""
    hosts = _full_hosts(run)
    stores = sorted(store for host in hosts for store in host.stores)
    ns = _needs_cpu(run) * run.share_of_time(stores)
    if ns < NOTABLE * run.service_ns:
        return None
    evidence = f"{hosts[0].used:.1f} of {hosts[0].cores:g} cores are busy on "
    evidence += f"{'the machine of ' * (len(hosts) == 1)}{named(run, stores)}"
    if queued := run.time_in(*_QUEUES).ns:
        evidence += f"; an operation waits {duration(queued)} for threads"
    advice = "Give each store a machine of its own" if len(hosts[0].stores) > 1 else "Add cores or stores"
    return Finding(
        "full_host", "Stores' CPU", evidence, advice, ns * _inherent_load_fraction(run, stores), tuple(stores)
    )


def other_programs(run: PhaseMetrics) -> Finding | None:
    """Detect that programs other than the stores and the client saturate the machine's CPU."""
    if run.machine_busy < 0.95 or not run.hosts or _full_hosts(run) or not _has_queue(run, run.hosts[0].cores):
        return None
    host = run.hosts[0]
    evidence = (
        f"the machine is {run.machine_busy:.0%} busy, and the stores and the client get only {host.used:.1f} of its "
        f"{host.cores:g} cores"
    )
    ns = _needs_cpu(run) * (1 - host.used / host.cores)
    return Finding("other_programs", BUSY_MACHINE, evidence, "Stop the other programs", ns)


def full_pool(run: PhaseMetrics) -> Finding | None:
    """Detect a TiKV thread pool that is saturated, or has a queue while the machine has idle cores."""
    found = []
    for name, pool in POOLS.items():
        full = [store for store in run.stores if _is_full(run, store, name)]
        stores, time = [store.id for store in full], run.time_in(*pool.stages)
        share = run.share_of_time(stores)
        if time.fraction * share < NOTABLE:
            continue
        used, size = max((store.rate(f"cpu.{name}"), pool_size(store, name)) for store in full)
        threads = f" with {counted(size, 'thread')}" if size else ""
        evidence = (
            f"it uses {used:.1f} cores{threads} on {named(run, stores)}, and takes up to {format_time_fraction(time)}"
        )
        advice = f"Raise {pool.setting}" if pool.setting else "An embedded store has only one; measure a real TiKV"
        if used < FULL * size:
            advice = f"Its threads also wait for cores or the disk: look for other programs, or raise {pool.setting}"
        ns = time.ns * share * _inherent_load_fraction(run, stores)
        found.append(Finding("full_pool", f"Full {pool.title}", evidence, advice, ns, tuple(stores)))
    return max(found, key=lambda finding: finding.explains_ns, default=None)


def one_stream(run: PhaseMetrics) -> Finding | None:
    """Detect one saturated gRPC thread among idle ones. This happens because one thread serves a whole connection."""
    full = [store for store in run.stores if store.rate("busiest.grpc") >= FULL and not _is_full(run, store, "grpc")]
    stores, time = [store.id for store in full], run.time_in(*POOLS["grpc"].stages)
    if time.fraction * run.share_of_time(stores) < NOTABLE:
        return None
    worst = max(full, key=lambda store: store.rate("busiest.grpc"))
    evidence = (
        f"one gRPC thread is {min(1.0, worst.rate('busiest.grpc')):.0%} busy on {named(run, stores)}, while all of "
        f"them use {worst.rate('cpu.grpc'):.1f} cores"
    )
    advice = f"One thread serves a whole connection: try -p tikv.conncount={max(16, 4 * pool_size(worst, 'grpc'))}"
    ns = time.ns * run.share_of_time(stores)
    return Finding("one_stream", "Too few connections", evidence, advice, ns, tuple(stores))


# ---- disks


def slow_syncs(run: PhaseMetrics) -> Finding | None:
    """Detect slow Raft log syncs. A write waits for the sync in progress, and then for its own."""
    timed = [store for store in run.stores if store.count("sync") >= 10]
    slow = [store for store in timed if store.mean_ns("sync") >= SLOW_SYNC_S * 1e9]
    if len(slow) <= len(timed) / 2:  # a store that stands still has a few very long syncs, without a slow disk
        slow = [store for store in slow if store.figures.get("quick_syncs", 0) < FULL * store.count("sync")]
    stores = [store.id for store in slow]
    if slow:
        sync_ns, where = fmean(store.mean_ns("sync") for store in slow), f"on {named(run, stores)}"
    else:  # transactional responses report the sync time too
        sync_ns, where = 0.0 if timed else max(each.of("sync") for each in run.breakdowns), "for an operation"
    time = _waits_for_syncs(run)
    # Without a free core, a thread also waits for one after each sync.
    if sync_ns < SLOW_SYNC_S * 1e9 or time.fraction < NOTABLE * (2 if _full_hosts(run) else 1):
        return None
    finding = slow_disk("Raft log", sync_ns, where, time, "raft-engine.dir")
    return replace(finding, title=finding.title if len(slow) == 1 else "Slow disks", stores=tuple(stores))


def cache_misses(run: PhaseMetrics) -> Finding | None:
    """Detect reads that wait for the disk after block cache misses. Misses served by the page cache cost little."""
    misses, hits = (sum(store.rate(name) for store in run.stores) for name in ("cache_misses", "cache_hits"))
    of_reads = _disk_read_fraction(run, run.stores)
    # Threads that wait for the disk also cause their share of the queue.
    time = run.time(
        lambda each: (
            (each.of("block_read") / each.of("read", "block_read") if each.of("block_read") else of_reads)
            * each.of("read", "block_read", "read_queue")
        )
    )
    if time.fraction < NOTABLE:
        return None
    missed = misses / (misses + hits or 1)
    return misses_in_cache("Block cache misses", "blocks", missed, time, "storage.block-cache.capacity")


def compaction_debt(run: PhaseMetrics) -> Finding | None:
    """Detect compaction falling behind. Flow control does not slow raw writes, so there only the backlog shows it."""
    growing = [store for store in run.stores if _debt_grows(store)]
    stalled = max((store.rate("stall_us") / 1e6 for store in run.stores), default=0.0)
    time = run.time(lambda each: each.of("throttle") + (each.of("apply", "apply_queue") if stalled > 0.05 else 0.0))
    evidence = [f"the stores hold writes back for {format_time_fraction(time)}"] if time.fraction >= NOTABLE else []
    if growing:
        worst = max(growing, key=lambda store: store.points[-1].debt_bytes)
        first, last = worst.figures.get("first_debt", 0.0) / _MIB, worst.points[-1].debt_bytes / _MIB
        evidence.append(
            f"data that waits for compaction grew from {first:,.0f} to {last:,.0f} MiB in {seconds(worst.seconds)} on "
            f"{named(run, [worst.id])}, so this throughput will not last"
        )
    if not evidence:
        return None
    advice = "Run longer to see the sustained throughput; faster disks or more rocksdb.max-background-jobs raise it"
    stores = tuple(store.id for store in growing)
    return Finding("compaction_debt", "Compaction debt", "; ".join(evidence), advice, time.ns, stores)


RULES = (
    *(conflicts, hot_keys, uneven_load, slow_store, slow_syncs, cache_misses, compaction_debt),
    *(full_host, other_programs, full_pool, one_stream, other_traffic, slow_timestamps, client_cpu, few_clients),
)


# ---- shared helpers


def _waits_for_syncs(run: PhaseMetrics) -> Time:
    return run.time(lambda each: min(2 * each.of("sync"), each.of("sync", "replication", "raft_queue", "apply_queue")))


def _needs_cpu(run: PhaseMetrics) -> float:
    """Return the part of the mean service time that grows when the stores lack CPU."""
    other_ns = run.time_in(
        "scenario", "timestamps", "locks", "retries", "latch", "throttle", "block_read", "network"
    ).ns
    return max(0.0, run.service_ns - other_ns - _waits_for_syncs(run).ns)


def _inherent_load_fraction(run: PhaseMetrics, stores: Sequence[int]) -> float:
    """Return the fraction of these stores' load that is caused neither by other clients nor by skew."""
    (received, others), (busiest, excess) = run.request_rates, overloaded(run)
    return (1 - others / (received or 1)) * (1 - excess if [*stores] == [busiest] else 1)


def _has_queue(run: PhaseMetrics, servers: float) -> bool:
    """Return whether requests queue at all. A single client can keep a thread busy without ever waiting for it."""
    return run.in_flight > 2 * servers or run.time_in(*_QUEUES).fraction >= 2 * NOTABLE


def _full_hosts(run: PhaseMetrics) -> list[Host]:
    return [host for host in run.hosts if host.used >= FULL * host.cores and _has_queue(run, host.cores)]


def _is_full(run: PhaseMetrics, store: Store, pool: str) -> bool:
    size = pool_size(store, pool)
    if size and store.rate(f"cpu.{pool}") >= FULL * size:
        return _has_queue(run, size)
    # By Little's law, the waiting time per second is the mean length of the queue.
    if store.rate(f"{pool}_queue.sum") < 2 * (size or 4) or store.mean_ns(f"{pool}_queue") < _NS_PER_MS:
        return False
    waits_for_disk = pool == "read" and _disk_read_fraction(run, [store]) > 0.5
    return not waits_for_disk and not _on_full_host(run, store.id)


def overloaded(run: PhaseMetrics) -> tuple[int, float]:
    """Return the store that skew overloads, and the fraction of time that an even load would save. Zeros if none."""
    busiest = max(run.served, key=lambda store: run.served[store].requests, default=0)
    share, fair = run.share_of_requests([busiest]), 1 / max(len(run.stores), len(run.served), 1)
    if share < 1.75 * fair or (run.served[busiest].latencies is None and not all(one.seconds for one in run.stores)):
        return 0, 0.0
    served, of_time = run.served[busiest], run.share_of_time([busiest])
    is_full = any(_is_full(run, store, pool) for store in run.stores if store.id == busiest for pool in POOLS)
    is_slower = 0 < 1.5 * run.usual_ns(busiest) < served.mean_ns - served.stalled_ns
    queues = is_slower or run.time_in(*_QUEUES).fraction >= NOTABLE or _on_full_host(run, busiest)
    excess = of_time * (1 - fair / share)
    if not (is_full or (queues and run.in_flight * of_time >= 4)) or served.stalled_ns > served.mean_ns / 2:
        return 0, 0.0
    return (busiest, excess) if excess * _needs_cpu(run) >= NOTABLE * run.service_ns else (0, 0.0)


def _on_full_host(run: PhaseMetrics, store: int) -> bool:
    return any(store in host.stores for host in _full_hosts(run))


def _slowness(run: PhaseMetrics, store: int) -> float:
    """Return the fraction of total request time that is lost because this store is slower than the others."""
    served, usual = run.served[store], run.usual_ns(store)
    stalls = median([each.stalled_ns for other, each in run.served.items() if other != store] or [0.0])
    excess = served.stalled_ns - stalls if served.stalled_ns > 4 * stalls else 0.0
    # On a full machine, the clients pile up at whichever store has a little more to do.
    may_be_full = _on_full_host(run, store) if run.hosts else run.in_flight >= 16 * len(run.served)
    factor = 4 if may_be_full else 2
    is_often = served.latencies is None or served.latencies.value_at_percentile(90) > factor * usual
    if (
        usual
        and served.requests >= 10
        and served.mean_ns > max(factor * usual, usual + _NS_PER_MS)
        and (is_often or excess)
    ):
        excess = served.mean_ns - usual
    return run.share_of_time([store]) * excess / max(1.0, served.mean_ns)


def _disk_read_fraction(run: PhaseMetrics, stores: Sequence[Store]) -> float:
    """Estimate the fraction of read time that is spent loading blocks after cache misses.

    RocksDB's mean block read time covers up to a minute, so the readers' off-CPU time is also considered, unless the
    machine is saturated.
    """
    working = waiting = 0.0
    for store in stores:
        work, reads = (sum(store.rate(f"{kind}.work.{end}") for kind in READS) for end in ("sum", "count"))
        misses = store.rate("cache_misses")
        working += work
        if misses >= max(reads, store.rate("cache_hits")) / 10:
            off_cpu = work - store.rate("cpu.read") if store.rate("cpu.read") else 0.0
            blocks = misses * store.figures.get("block_read_us", 0.0) / 1e6
            waiting += min(work, blocks if _on_full_host(run, store.id) else max(blocks, off_cpu))
    return waiting / (working or 1)


def _debt_grows(store: Store) -> bool:
    """Return whether the compaction backlog stays above its earlier peaks.

    The backlog rises and falls with each compaction, and is updated every 10 s.
    """
    debts = [store.figures.get("first_debt", 0.0), *(point.debt_bytes for point in store.points)]
    third = max(1, len(debts) // 3)
    early, late = max(debts[:third]), min(debts[-third:])
    is_rising = debts[-1] > max(debts[:-third], default=0.0)
    return store.seconds >= 20 and is_rising and late - early >= max(128, store.seconds) * _MIB


def _hot_keys(run: PhaseMetrics) -> str:
    """Describe the hot keys if up to ten keys get most requests. YCSB's skewed distributions give them at most 40 %."""
    if run.keys is None or run.keys.samples < 50:
        return ""
    hot = [(key, share) for key, share in run.keys.hot_keys if share >= 0.03]
    together = sum(share for _, share in hot)
    if together < 0.5 and not (hot and hot[0][1] >= 0.3):
        return ""
    first = f"{hot[0][0]} gets {hot[0][1]:.0%}"
    return f"{len(hot)} keys get {together:.0%} of the requests, {first}" if hot[1:] else f"{first} of the requests"


def named(run: PhaseMetrics, stores: Sequence[int]) -> str:
    if len(stores) == 1:
        addresses = {**{store.id: store.address for store in run.stores}, **run.summary.stores}
        return f"store {stores[0]}" + (f" at {addresses[stores[0]]}" if stores[0] in addresses else "")
    if len(stores) == len(run.stores):
        return f"all {len(stores)} stores"
    return f"stores {', '.join(map(str, stores[:5]))}" + (f" and {len(stores) - 5} more" if stores[5:] else "")
