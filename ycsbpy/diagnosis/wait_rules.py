"""Rules that detect long server waits for the write-ahead log, replicas, disk reads and internal queues.

Even a healthy commit spends most of its time waiting for the log or a replica. So these waits are reported only if they
are also long in absolute terms.
"""

from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.call_profiles import BottleneckCause
from ycsbpy.diagnosis.common_findings import (
    MIN_BOTTLENECK_TIME_FRACTION,
    cache_miss_finding,
    format_percent_of_latency,
    format_possible_causes,
    slow_disk_finding,
)
from ycsbpy.diagnosis.server_time import mean_fsync_ns
from ycsbpy.measure.diagnosis import Finding
from ycsbpy.measure.waits import ACTIVITY_LABELS, LOCK_ACTIVITIES, SessionActivity
from ycsbpy.wording import format_count, format_latency

if TYPE_CHECKING:
    from ycsbpy.diagnosis.phase_metrics import LatencyComponent
    from ycsbpy.diagnosis.server_metrics import ServerMetrics
    from ycsbpy.measure.diagnosis import Breakdown

_DOMINANT_WAIT_THRESHOLD = 0.5
_MIN_CACHE_MISSES_TO_REPORT = 500
"""The minimum number of cache misses to report. Even with enough cache, a server reads about this many system pages
after startup or for new connections."""


def _time_lost_to_wait_type(server: ServerMetrics, operation: Breakdown, part: str) -> LatencyComponent:
    """Return the time that an operation type loses to one type of server wait, such as ``log`` or ``disk``.

    Indirect losses are included. For example, if lock holders were mostly waiting for the disk, the time spent waiting
    for their locks also counts as ``disk``.
    """
    parts = (
        (part, "lock_waits")
        if server.sampled_waits.fraction_of_lock_holders_waiting(part) >= _DOMINANT_WAIT_THRESHOLD
        else (part,)
    )
    return server.phase_metrics.summarize_latency_component(lambda each: each.of(*parts) if each is operation else 0.0)


def _mean_wal_or_replica_wait_ns(server: ServerMetrics, operation: Breakdown, part: str) -> float:
    """Return a commit's mean wait for the write-ahead log (``part="log"``) or for replicas (``part="replicas"``).

    On a saturated machine, waits for a CPU can look like these waits. A slow disk or replica would delay every commit,
    so on such a machine, return 0 if any operation finished quickly.
    """
    fastest_ns = min(call.parent_operation_min_ns for call in server.statement_profiles_of(operation))
    if server.is_machine_saturated and fastest_ns < server.slow_sync_threshold_ns:
        return 0.0
    return (
        server.phase_metrics.time_spent_on(part).mean_ns
        * server.phase_metrics.operation_count
        / server.estimated_commit_count
    )


def detect_slow_syncs(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect that commits are delayed by slow fsyncs of the server's log.

    If the fsync duration is unknown, it is inferred from the commits' wait, assuming at most two fsyncs per commit.
    """
    if server.database_setup.syncs is False:
        return None
    time, counters = _time_lost_to_wait_type(server, operation, "log"), server.counters
    sampled_ns = server.sampled_waits.seconds_in_activities(SessionActivity.LOG_FSYNC) * NS_PER_SECOND
    if sync_ns := mean_fsync_ns(server) or (
        sampled_ns / counters.counter_delta("syncs") if counters.counter_delta("syncs") else 0.0
    ):
        finding = slow_disk_finding("log", sync_ns, "" if "syncs" in counters.growth else "or more", time)
        if sync_ns >= server.slow_sync_threshold_ns:
            return BottleneckCause(finding)
    wait_ns = _mean_wal_or_replica_wait_ns(server, operation, "log")
    if wait_ns < 2 * server.slow_sync_threshold_ns + 4 * sync_ns:
        return None
    evidence = f"a commit waits {format_latency(wait_ns)} for the log, which explains {format_percent_of_latency(time)}"
    if sync_ns:
        advice = format_possible_causes(
            "a delay for group commits", "a second log", test="The log's own syncs are quick"
        )
        return BottleneckCause(Finding("slow_commits", "Slow commits", evidence, advice))
    advice = format_possible_causes(
        "a slow disk under the log", "a delay for group commits", test="Time a sync on that disk"
    )
    return BottleneckCause(Finding("slow_syncs", "Slow log", evidence, advice))


def detect_slow_replicas(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect commits that wait long for synchronous replicas."""
    wait_ns = _mean_wal_or_replica_wait_ns(server, operation, "replicas")
    if wait_ns < 2 * server.slow_sync_threshold_ns:  # a replica has to receive the write, and to sync it
        return None
    whom = "a replica" if server.database_setup.copies > 1 else "a replica or the log"
    share = format_percent_of_latency(_time_lost_to_wait_type(server, operation, "replicas"))
    evidence = f"a commit waits {format_latency(wait_ns)} for {whom}, which explains {share}"
    advice = "Check the replicas' disks and the network to them, or wait for fewer replicas"
    return BottleneckCause(Finding("slow_replicas", "Slow replica", evidence, advice))


def diagnose_cache_misses(server: ServerMetrics, operation: Breakdown) -> BottleneckCause:
    """Report the time that statements wait for pages to be read from disk."""
    time = _time_lost_to_wait_type(server, operation, "disk")
    return BottleneckCause(
        cache_miss_finding("Cache misses", "pages", _cache_miss_ratio(server), time, server.counters.cache_setting)
    )


def detect_frequent_cache_misses(server: ServerMetrics, _: Breakdown) -> BottleneckCause | None:
    """Detect frequent buffer cache misses on a server that counts misses but does not time them.

    The threshold is one miss for every four records that the benchmark accessed.
    """
    counters = server.counters
    if "miss_s" in counters.growth or not _cache_miss_ratio(server):
        return None
    if counters.counter_delta("untimed_misses") * server.benchmark_traffic_fraction < max(
        _MIN_CACHE_MISSES_TO_REPORT, MIN_BOTTLENECK_TIME_FRACTION * server.accessed_record_count
    ):
        return None
    return BottleneckCause(
        cache_miss_finding("Cache misses", "pages", _cache_miss_ratio(server), None, counters.cache_setting)
    )


def _cache_miss_ratio(server: ServerMetrics) -> float:
    """Return the server's cache miss ratio, or 0 if it is below 1 %."""
    misses = server.counters.counter_delta("misses")
    share = misses / max(1.0, misses, server.counters.counter_delta("pages"))
    return share if share >= 0.01 else 0.0


def detect_latch_contention(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect contention on the server's internal latches.

    Nothing is reported if the machine's CPU is saturated, because latches are then held longer only for lack of CPU.
    """
    time = _time_lost_to_wait_type(server, operation, "queues")
    if (
        not server.sampled_waits.samples
        or time.service_time_fraction < _DOMINANT_WAIT_THRESHOLD
        or server.is_machine_saturated
    ):
        return None
    evidence = f"{format_percent_of_latency(time)} is spent waiting for {ACTIVITY_LABELS[SessionActivity.LATCH]}"
    return BottleneckCause(Finding("inner_locks", "Crowded server", evidence, "Use fewer clients"))


def detect_exhausted_pooler(server: ServerMetrics, _: Breakdown) -> BottleneckCause | None:
    """Detect a connection pooler with far fewer server sessions than there are calls in flight."""
    run, waits = server.phase_metrics, server.sampled_waits
    sessions = waits.sessions + 1  # the sample itself takes one
    if not waits.has_pooler or not waits.samples or sessions > _DOMINANT_WAIT_THRESHOLD * run.mean_operations_in_flight:
        return None
    queued = min(run.summary.clients, round(run.mean_operations_in_flight)) - sessions
    evidence = f"about {queued:,} of {run.summary.clients:,} clients wait for its {format_count(sessions, 'session')}"
    advice = "Give it more sessions (default_pool_size) if the server has room, or use fewer clients"
    if waits.seconds_in_activities(*LOCK_ACTIVITIES) >= MIN_BOTTLENECK_TIME_FRACTION * sessions * run.summary.seconds:
        evidence += ", which wait for locks"
        advice = "More sessions would only wait too; run without the pooler to see the locks"
    return BottleneckCause(Finding("full_pooler", "Full pooler", evidence, advice))
