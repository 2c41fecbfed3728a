"""Parses a TiKV store's Prometheus ``/metrics`` page, and accumulates the increases of its counters.

For speed, one regular expression selects the roughly 200 relevant lines out of 20,000. A latency histogram is reduced
to ``NAME.count`` and ``NAME.sum`` (in seconds).
"""

import math
import re
from collections import defaultdict
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.tikv.observe.downsampled import DownsampledList
from ycsbpy.measure.store_info import SLOW_FSYNC_THRESHOLD_S, Store, StoreMetricsSample

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

READ_REQUEST_TYPES = ("raw_get", "raw_batch_get", "raw_scan", "kv_get", "kv_batch_get", "kv_scan", "coprocessor")
WRITE_REQUEST_TYPES = (
    *("raw_put", "raw_batch_put", "raw_delete", "raw_batch_delete", "raw_compare_and_swap"),
    *("kv_prewrite", "kv_commit", "kv_pessimistic_lock"),
)
"""TiKV's gRPC request types that write, as they are named in the stores' latency metrics."""


class TikvThreadPool(NamedTuple):
    """The description of one TiKV thread pool, used to detect that the pool is saturated.

    - ``title``: the pool's name in messages.
    - ``thread_name_pattern``: a regular expression that selects the pool's threads. Their CPU time is recorded in total
      (``cpu.POOL``) and for the busiest thread (``busiest.POOL``).
    - ``size_setting``: the TiKV setting for its number of threads.
    - ``affected_latency_components``: the sources of latency that grow when the pool is busy.
    """

    title: str
    thread_name_pattern: str
    size_setting: str
    affected_latency_components: tuple[str, ...]


THREAD_POOLS = {
    "grpc": TikvThreadPool("gRPC pool", "grpc.server", "server.grpc-concurrency", ("grpc", "store_rest", "rest")),
    "read": TikvThreadPool("read pool", "unified.read", "readpool.unified.max-thread-count", ("read_queue",)),
    "scheduler": TikvThreadPool(
        "scheduler pool", "sched.", "storage.scheduler-worker-pool-size", ("scheduler", "store_rest")
    ),
    "raft": TikvThreadPool(
        "raftstore pool", "raftstore.|rs_", "raftstore.store-pool-size", ("raft_queue", "replication")
    ),
    "log": TikvThreadPool("log writer pool", "store.write", "raftstore.store-io-pool-size", ("replication",)),
    "apply": TikvThreadPool("apply pool", r"apply.\d", "raftstore.apply-pool-size", ("apply_queue",)),
    "loop": TikvThreadPool("event loop", "event_loop", "", ("store_rest", "rest")),  # of an embedded store
}
_THREAD_NAME_PATTERN = re.compile(
    "|".join(f"(?P<{name}>{pool.thread_name_pattern})" for name, pool in THREAD_POOLS.items())
)

_COMPACTION_THREAD_NAMES = ("rocksdb:low", "rocksdb:bottom")

_LATENCY_METRIC_SHORT_NAMES = {
    "tikv_grpc_msg_duration_seconds": "call",
    "tikv_grpc_batch_commands_wait_duration_seconds": "grpc",
    "tikv_scheduler_command_duration_seconds": "work",
    "tikv_coprocessor_request_handle_seconds": "coprocessor.work",
    "tikv_scheduler_latch_wait_duration_seconds": "latch",
    "tikv_scheduler_throttle_duration_seconds": "throttle",
    "tikv_yatp_pool_schedule_wait_duration": "queue",
    "tikv_raftstore_request_wait_time_duration_secs": "raft_queue",
    "tikv_raftstore_store_duration_secs": "raft",
    "tikv_raftstore_append_log_duration_seconds": "append",
    "tikv_raftstore_apply_wait_time_duration_secs": "apply_queue",
    "tikv_raftstore_apply_duration_secs": "apply",
    "raft_engine_sync_log_duration_seconds": "sync",
}
_METRIC_BY_PROMETHEUS_NAME = {
    **{
        f"{metric}_{end}": f"{name}.{end}"
        for metric, name in _LATENCY_METRIC_SHORT_NAMES.items()
        for end in ("sum", "count")
    },
    "raft_engine_sync_log_duration_seconds_bucket": "quick_syncs",
    "process_cpu_seconds_total": "cpu",
    "process_start_time_seconds": "started",
    "tikv_thread_cpu_seconds_total": "thread",
    "tikv_server_cpu_cores_quota": "cores",
    # Threads buffer the samples of most metrics, but not of these two. Old versions lack the second.
    "tikv_server_grpc_req_batch_size_sum": "streamed",
    "tikv_grpc_resource_group_total": "requests",
    "tikv_engine_cache_efficiency": "cache",
    "tikv_engine_sst_read_micros": "block_read_us",
    "tikv_engine_stall_micro_seconds": "stall_us",
    "tikv_engine_pending_compaction_bytes": "debt",
    "tikv_scheduler_too_busy_total": "rejected",
    "tikv_scheduler_discard_ratio": "discarding",  # above 0 while flow control rejects a share of the writes
    "tikv_threads_io_bytes_total": "io",  # the kernel's count for each thread, read at the scrape
    "tikv_raftstore_apply_key_size_sum": "applied",  # of each put, since TiKV 8.0
    "tikv_raftstore_apply_value_size_sum": "applied",
    "tikv_scheduler_kv_scan_details": "scan_details",
    "tikv_engine_compaction_flow_bytes": "compacted",
    "tikv_engine_size_bytes": "data",  # SST files, Titan's blob files and memtables, measured every 10 s
}
_GAUGE_METRICS = ("cores", "started", "debt", "block_read_us", "data", "discarding")
_ROCKSDB_METRICS_REFRESH_S = 10.0
_ROCKSDB_COUNTERS = ("cache_hits", "cache_misses", "stall_us", "compacted")
"""The RocksDB counters, which TiKV updates only every ``_ROCKSDB_METRICS_REFRESH_S``."""
_METRIC_BY_TYPE_LABEL = {
    "block_cache_data_hit": "cache_hits",
    "block_cache_data_miss": "cache_misses",
    "sst_read_micros_average": "block_read_us",
}


def _trie_regex(names: Iterable[str]) -> str:
    """Build a regular expression that matches any of the names, with common prefixes factored out for speed."""
    rests = defaultdict(list)
    for name in names:
        first, gap, rest = name.partition("_")
        rests[first + gap].append(rest)
    return f"(?:{'|'.join(first + (_trie_regex(rest) if any(rest) else '') for first, rest in rests.items())})"


_METRIC_LINE_PATTERN = re.compile(
    rf"\n({_trie_regex(_METRIC_BY_PROMETHEUS_NAME)})(?:(?<=thread_cpu_seconds_total)|(?!.* 0\n))"
    r"(\{.*\})? (\S+)".encode()
)
_LABEL_PATTERN = re.compile(r'(\w+)="([^"]*)"')
_MAX_LINE_BYTES = 1 << 16


def parse_metrics(chunks: Iterable[bytes]) -> dict[str, float]:
    """Parse the text of ``/metrics`` into the metrics for the diagnosis. Zero and non-numeric values are skipped.

    Only a thread's CPU time is kept if it is zero, because it shows that TiKV already lists the thread.
    """
    lines, rest = [], b"\n"
    for chunk in chunks:
        text = rest + chunk
        end = max(0, text.rfind(b"\n"))
        lines += _METRIC_LINE_PATTERN.findall(text, 0, end)
        rest = text[end : end + _MAX_LINE_BYTES]
    metrics: dict[str, float] = defaultdict(float)
    for metric, labels, number in (*lines, *_METRIC_LINE_PATTERN.findall(rest)):
        try:
            name = _metric_name(
                _METRIC_BY_PROMETHEUS_NAME[metric.decode()], dict(_LABEL_PATTERN.findall(labels.decode()))
            )
            value = float(number)
        except ValueError:
            continue
        if value == 0 and name.startswith("thread."):
            metrics.setdefault(name, 0.0)
        elif name and 0 < value < math.inf:
            metrics[name] = max(metrics[name], value) if name == "quick_syncs" else metrics[name] + value
    return dict(metrics)


def _metric_name(name: str, labels: Mapping[str, str]) -> str:
    """Return the internal metric name for a Prometheus series, or an empty string if the series is not needed."""
    timer, _, end = name.partition(".")
    kind = labels.get("type", "").replace("batch_get_command", "get")  # gets that the store has merged
    if timer == "call":
        name = f"{kind}.{end}" if kind in READ_REQUEST_TYPES or kind in WRITE_REQUEST_TYPES else ""
    elif timer == "work":
        kind = kind if kind in READ_REQUEST_TYPES else f"kv_{kind}"
        name = f"{kind}.{name}" if kind in READ_REQUEST_TYPES else ""
    elif timer in ("queue", "thread", "io"):
        pool = _pool_of_thread(labels.get("name", ""))
        if timer == "thread" or labels.get("io") == "write":
            return f"{timer}.{pool}.{labels.get('tid') or labels.get('name')}"
        name = f"{pool}_{name}" if timer == "queue" and pool in ("read", "scheduler") else ""
    elif (name == "data" and kind == "raft") or (name == "compacted" and kind != "bytes_written"):
        name = ""
    elif name == "scan_details":
        name = _scan_metric_name(labels.get("req", ""), labels.get("cf", ""), labels.get("tag", ""))
    elif name == "quick_syncs":
        name = name if float(labels.get("le", "inf")) <= SLOW_FSYNC_THRESHOLD_S else ""
    elif name in ("cache", "block_read_us"):
        name = _METRIC_BY_TYPE_LABEL.get(kind, "")
    return name if labels.get("db", "kv") == "kv" else ""


def _scan_metric_name(request: str, column_family: str, tag: str) -> str:
    """Sort the steps of scans' iterators into the keys that they examined, and the number of scans.

    Threads publish them late, so only their ratio is of use. A raw scan seeks once, and so does a transactional one
    among the locks. Its other steps there, and among long values, depend on earlier transactions.
    """
    if request not in ("raw_scan", "scan") or not tag.startswith(("next", "prev", "seek", "raw_value")):
        return ""
    if tag in ("seek", "seek_for_prev") and (request == "raw_scan" or column_family == "lock"):
        return "scans"
    return "scanned_keys" if request == "raw_scan" or column_family == "write" else ""


def _pool_of_thread(name: str) -> str:
    if found := _THREAD_NAME_PATTERN.match(name):
        return str(found.lastgroup)
    return "compaction" if name.startswith(_COMPACTION_THREAD_NAMES) else "other"


def _is_of_new_thread(name: str, last: Mapping[str, float]) -> bool:
    """Whether a metric belongs to a thread that the previous scrape did not list."""
    kind, _, thread = name.partition(".")
    return kind in ("thread", "io") and name not in last and f"thread.{thread}" not in last


class _CumulativeStoreMetrics(NamedTuple):
    """A store's cumulative metrics at one scrape."""

    scraped_at_s: float
    monitored_duration_s: float
    cpu_s: float
    fsync_count: float
    total_fsync_s: float
    compaction_debt: float


class _RocksdbDeltas:
    """Accumulates the increases of RocksDB's counters, which TiKV updates every ten seconds.

    Updates in the first ten seconds are ignored, because they may belong to a preceding load or warm-up.
    """

    def __init__(self) -> None:
        self._deltas: dict[str, float] = defaultdict(float)
        self._updates_seen = 0
        self._seconds = 0.0

    def add(self, deltas: Mapping[str, float], begin_s: float, seconds: float) -> None:
        """Accumulate the increases of RocksDB's counters during one scrape interval.

        The interval lasts ``seconds``, and starts ``begin_s`` seconds after scraping began.
        """
        if begin_s >= _ROCKSDB_METRICS_REFRESH_S:
            self._seconds += seconds
            if deltas:
                self._updates_seen += max(1, int(seconds / _ROCKSDB_METRICS_REFRESH_S))
            for name, value in deltas.items():
                self._deltas[name] += value

    def extrapolate_to(self, seconds: float) -> dict[str, float]:
        """Estimate how much each RocksDB counter grows in ``seconds``, at the average rate observed so far.

        TiKV publishes these counters only every 10 s, so the period that the observed growth covers is not exactly
        known. The larger of two lower bounds is used:

        - 10 s for each update that was seen. Updates can be missed, for example if they change nothing.
        - The time spent observing, minus 10 s.
        """
        covered_s = max(self._updates_seen * _ROCKSDB_METRICS_REFRESH_S, self._seconds - _ROCKSDB_METRICS_REFRESH_S)
        return {name: value * seconds / covered_s for name, value in self._deltas.items()}


class MetricDeltas:
    """Accumulates the increases of one store's metrics between scrapes, in constant memory."""

    MIN_SCRAPE_INTERVAL_S = 0.5
    """The minimum interval between scrapes. A scrape that comes sooner is ignored, because thread CPU times have a
    resolution of only 10 ms."""

    def __init__(self, max_points: int = 240) -> None:
        self._last: Mapping[str, float] = {}
        self._deltas: dict[str, float] = defaultdict(float)
        self._rocksdb = _RocksdbDeltas()
        self._seconds = 0.0
        self._totals: DownsampledList[_CumulativeStoreMetrics] = DownsampledList(max_points)

    def add(self, at_s: float, scraped: Mapping[str, float], uncertainty_s: float = 0.0) -> None:
        """Record one reading of the store's metrics, and add each counter's increase since the previous reading to its
        total.

        If the store restarted in between, only ``gaps`` grows. The reading was taken at ``at_s``, give or take
        ``uncertainty_s``.
        """
        if self._totals and at_s - self._totals[-1].scraped_at_s < self.MIN_SCRAPE_INTERVAL_S:
            return
        self._deltas["doubt_s"] = max(self._deltas["doubt_s"], uncertainty_s)
        self._deltas["discarding"] = max(self._deltas["discarding"], scraped.get("discarding", 0.0))
        last, self._last = self._last, scraped
        restarted = scraped.get("started") != last.get("started") or scraped.get("cpu", 0) < last.get("cpu", 0)
        if last and scraped and not restarted:
            seconds = at_s - self._totals[-1].scraped_at_s
            deltas = {
                name: value - last.get(name, 0.0) for name, value in scraped.items() if value > last.get(name, 0.0)
            }
            self._rocksdb.add(
                {name: deltas.pop(name) for name in _ROCKSDB_COUNTERS if name in deltas}, self._seconds, seconds
            )
            histories = {name: deltas.pop(name) for name in list(deltas) if _is_of_new_thread(name, last)}
            self._seconds += seconds
            for name, value in deltas.items():
                if name not in _GAUGE_METRICS:
                    self._deltas[name] += value
            self._add_share_of_new_threads(histories)
            if "data" in last and "data" in scraped:
                self._deltas["data_growth"] += scraped["data"] - last["data"]
        elif self._totals:
            self._deltas["gaps"] += 1
        metrics = self._aggregate_metrics()
        cpu, syncs, sync_s = (metrics.get(name, 0.0) for name in ("cpu", "sync.count", "sync.sum"))
        self._totals.add(_CumulativeStoreMetrics(at_s, self._seconds, cpu, syncs, sync_s, scraped.get("debt", 0.0)))

    def _add_share_of_new_threads(self, histories: Mapping[str, float]) -> None:
        """Add the run's share of the counters of threads that TiKV lists for the first time.

        TiKV renews its list only every 15 s to 10 min, so they may have worked long before the run. Their share is
        estimated from the process's CPU time that no listed thread has used.
        """
        new_cpu_s = [value for name, value in histories.items() if name.startswith("thread.")]
        if not new_cpu_s:
            return
        listed_s = sum(value for name, value in self._deltas.items() if name.startswith("thread."))
        unlisted_s = max(0.0, self._deltas["cpu"] - listed_s)  # give or take a second
        share = min(1.0, unlisted_s / sum(new_cpu_s), self._seconds / max(new_cpu_s))
        for name, value in histories.items():
            self._deltas[name] += share * value

    def attach_metrics_to_store(self, store: Store, phase_start_s: float) -> Store:
        """Return a copy of ``store`` with the accumulated metrics. Timestamps are made relative to the start of the
        phase."""
        store = replace(store, cores=self._last.get("cores", 0.0))
        if not self._seconds:
            return store
        metrics = self._aggregate_metrics() | {
            **self._rocksdb.extrapolate_to(self._seconds),
            "block_read_us": self._last.get("block_read_us", 0.0),
            "first_debt": self._totals[0].compaction_debt,
        }
        return replace(
            store,
            begin_s=round(self._totals[0].scraped_at_s - phase_start_s, 3),
            seconds=round(self._seconds, 3),
            figures={name: round(value, 6) for name, value in sorted(metrics.items()) if value},
            points=tuple(_timeline_point(first, last, phase_start_s) for first, last in pairwise(self._totals)),
        )

    def _aggregate_metrics(self) -> dict[str, float]:
        metrics: dict[str, float] = defaultdict(float)
        threads = 0.0
        for name, value in self._deltas.items():
            if name.startswith("thread."):
                pool = name.split(".")[1]
                metrics[f"cpu.{pool}"] += value
                metrics[f"busiest.{pool}"] = max(metrics[f"busiest.{pool}"], value)
                threads += value
            elif name.startswith("io."):
                metrics["written"] += value
                if name.startswith("io.compaction."):
                    metrics["written.compaction"] += value
            else:
                metrics[name] = value
        if threads and metrics["cpu"].is_integer():  # TiKV counts the time of its process in whole seconds
            metrics["cpu.unlisted"] = max(0.0, metrics["cpu"] - threads)  # threads that ended, give or take a second
            metrics["cpu"] = max(threads, metrics["cpu"] - 1)
        metrics["requests"] = max(metrics["requests"], metrics.pop("streamed", 0.0))
        for end in ("count", "sum"):  # without Raft Engine, only the whole write of the log is timed
            metrics.setdefault(f"sync.{end}", metrics.pop(f"append.{end}", 0.0))
        return dict(metrics)


def _timeline_point(
    first: _CumulativeStoreMetrics, last: _CumulativeStoreMetrics, phase_start_s: float
) -> StoreMetricsSample:
    seconds, syncs = last.monitored_duration_s - first.monitored_duration_s, last.fsync_count - first.fsync_count
    return StoreMetricsSample(
        round((first.scraped_at_s + last.scraped_at_s) / 2 - phase_start_s, 1),
        round(max(0.0, last.cpu_s - first.cpu_s) / seconds, 2) if seconds and last.cpu_s else None,
        round((last.total_fsync_s - first.total_fsync_s) / syncs * 1e9) if syncs > 0 else None,
        last.compaction_debt,
    )
