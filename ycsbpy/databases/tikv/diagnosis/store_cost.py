"""Computes what a phase's work cost the TiKV stores: CPU time, writes to disk, and disk space.

Each figure is a sum over all stores. If it would mislead for one store, it is left out altogether.
"""

import math
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.tikv.diagnosis.store_metrics import WRITE_REQUEST_TYPES
from ycsbpy.measure.cost import LOG_BYTES, OTHERS_TRAFFIC, ROWS, CallCost, Cost
from ycsbpy.measure.overview import has_latencies
from ycsbpy.measure.store_info import CPU_PER_OPERATION, DATA_GROWTH, DISK_WRITE_RATE, WRITE_AMPLIFICATION
from ycsbpy.measure.window_index import get_time_series_cache

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.tikv.diagnosis.cluster_metrics import ClusterMetrics
    from ycsbpy.measure.store_info import Store
    from ycsbpy.measure.summary import Summary

_MIN_SCRAPED_S = 2.5
_MIN_SCRAPED_FRACTION = 2 / 3
"""How much of the phase must lie between a store's first and last scrape, and the other way round."""
_MAX_ERROR = 0.1
"""The largest tolerated fraction of a figure that is uncertain, or that is the work of other clients."""
_MAX_SHARE_OF_OTHERS = 0.02
_MIN_COUNTED_SHARE = 1 / 3
"""The share of our requests that must lie between the scrapes for the counts of the cost."""
_MIN_CORES_PER_STORE = 0.1
"""Below this, much of the CPU time is what a store also needs when it is idle."""
_MIN_APPLIED_BYTES_PER_STORE = 256 << 20
"""Two memtables of the default size. With less, the figures depend on whether a memtable happened to be flushed."""
_UNLISTED_CPU_ERROR_S = 0.5
"""The typical error of the CPU time of threads that have ended. TiKV counts its process's time in whole seconds."""
_MIN_SCRAPED_S_FOR_GROWTH = 50.0
"""TiKV measures the size of its data only every 10 s, so the last reading misses up to 10 s of growth."""


def compute_store_cost(run: ClusterMetrics, received: float, of_others: float) -> dict[str, float]:
    """Return the figures of ``Summary.store_cost``. Of the ``received`` requests, ``of_others`` were not ours."""
    summary, stores = run.summary, run.stores
    if not _has_metrics_of_all_stores(summary, stores) or not run.has_successful_operations:
        return {}
    if not run.covers_all_shards or of_others > _MAX_ERROR * received:
        return {}
    cost = {CPU_PER_OPERATION: _cpu_ns_per_operation(summary, stores)}
    has_flushed = _total(stores, "applied") >= _MIN_APPLIED_BYTES_PER_STORE * len(stores)
    written = [_written_bytes(store) for store in stores]
    if all(written):
        rates = (size / _seconds_in_phase(summary, store) for size, store in zip(written, stores, strict=True))
        cost[DISK_WRITE_RATE] = sum(rates) / 1e6
        if has_flushed and _has_kept_up_with_compactions(stores, sum(written)):
            cost[WRITE_AMPLIFICATION] = sum(written) / _total(stores, "applied")
    if has_flushed and all(_can_tell_growth(summary, store) for store in stores):
        cost[DATA_GROWTH] = _total(stores, "data_growth")
    return {name: float(f"{value:.4g}") for name, value in cost.items() if value}


def count_cost(run: ClusterMetrics) -> Cost | None:
    """Return the keys that scans examined, and the bytes that the Raft log gave all stores to apply, per operation.

    A busy store answers a scrape late. So each count is divided by another one of the same scrapes, not by a time.
    """
    summary, stores = run.summary, run.stores
    if not stores or any(map(_is_embedded, stores)) or not run.has_successful_operations:
        return None
    records = summary.records + summary.accounting.not_found * summary.batch
    if doubt := _why_uncountable(summary, stores):
        return Cost("TiKV", CallCost(records, doubt=doubt))
    assert summary.attempts is not None
    counts = {}
    has_writes = any(store.count(kind) for store in stores for kind in WRITE_REQUEST_TYPES)
    if _total(stores, "applied") or not has_writes:  # TiKV counts them since 8.0
        applied, requests = (sum(store.rate(name) for store in stores) for name in ("applied", "requests"))
        counts[LOG_BYTES] = round(applied / requests * summary.attempts.requests / records, 3)
    scans = sum(times.get(f"{kind}.count", 0) for times in summary.times.values() for kind in ("raw_scan", "kv_scan"))
    if scans and _total(stores, "scans") and not _scans_old_heartbeats(summary):
        counts[ROWS] = round((1 + _total(stores, "scanned_keys") / _total(stores, "scans")) * scans / records, 3)
    received, of_others = run.total_and_non_benchmark_qps
    chance = 2 / math.sqrt(_total(stores, "requests"))  # our own requests between the scrapes are an estimate
    is_shared = not run.covers_all_shards or of_others > (_MAX_SHARE_OF_OTHERS + chance) * received
    return Cost("TiKV", CallCost(records, counts, doubt=OTHERS_TRAFFIC if is_shared else ""))


def _scans_old_heartbeats(summary: Summary) -> bool:
    """Whether the job has listed the table's metadata in transactions, as one does that inserts or deletes records.

    Each listing passes several versions of every earlier command's heartbeat, which the stores count like other keys.
    """
    if not summary.times.get("SCAN", {}).get("kv_scan.count"):
        return False
    return "SCAN" not in summary.by_kind or not summary.by_kind.keys().isdisjoint(("INSERT", "DELETE"))


def _why_uncountable(summary: Summary, stores: Sequence[Store]) -> str:
    if summary.attempts is None:
        return "this driver does not count its requests"
    has_all_stores = get_time_series_cache(summary.windows).stores.keys() <= {store.id for store in stores}
    is_whole = has_all_stores and all(one.seconds and not one.problem and "gaps" not in one.figures for one in stores)
    if not is_whole or _total(stores, "requests") <= _MIN_COUNTED_SHARE * summary.attempts.requests:
        return "the counts need the metrics of all stores, and a run of 5 s"
    return ""


def _is_embedded(store: Store) -> bool:
    return "cpu.loop" in store.figures or "+ycsbpy" in store.version


def _total(stores: Sequence[Store], name: str) -> float:
    return sum(store.figures.get(name, 0.0) for store in stores)


def _seconds_in_phase(summary: Summary, store: Store) -> float:
    """Return the time between a store's first and last scrape, without the idle time after the end of the phase."""
    return min(store.seconds, summary.seconds - store.begin_s)


def _has_metrics_of_all_stores(summary: Summary, stores: Sequence[Store]) -> bool:
    """Whether all stores are real ones, and were scraped for most of the phase without a restart."""
    if not stores or not get_time_series_cache(summary.windows).stores.keys() <= {store.id for store in stores}:
        return False
    for store in stores:
        needed_s = max(_MIN_SCRAPED_S, _MIN_SCRAPED_FRACTION * max(summary.seconds, store.seconds))
        is_whole = not store.problem and "gaps" not in store.figures and _seconds_in_phase(summary, store) >= needed_s
        if _is_embedded(store) or not is_whole:
            return False
    return True


def _cpu_ns_per_operation(summary: Summary, stores: Sequence[Store]) -> float:
    """Divide each store's CPU time by the operations between its own scrapes, and add up. Return 0 if unknown."""
    operations = [_operations_between(summary, store.begin_s, store.begin_s + store.seconds) for store in stores]
    if not all(operations) or sum(store.rate("cpu") for store in stores) < _MIN_CORES_PER_STORE * len(stores):
        return 0.0
    cpu_s = (store.figures.get("cpu", 0.0) / count for store, count in zip(stores, operations, strict=True))
    return sum(cpu_s) * NS_PER_SECOND


def _operations_between(summary: Summary, begin_s: float, end_s: float) -> float:
    """Estimate how many operations, or records of batches, were completed in a part of the phase."""
    if not has_latencies(summary):  # nor a time line
        return summary.records * (min(end_s, summary.seconds) - max(0.0, begin_s)) / summary.seconds
    index = get_time_series_cache(summary.windows)
    if not any(index.successes):
        return 0.0
    first, last = index.window_at(begin_s), index.window_at(end_s)

    def successes_until(number: int, second: float) -> float:
        elapsed_ns = min(second * NS_PER_SECOND, index.ends_ns[number]) - index.starts_ns[number]
        return index.rate(number) * max(0.0, elapsed_ns) / NS_PER_SECOND

    inside = sum(index.successes[first:last]) - successes_until(first, begin_s) + successes_until(last, end_s)
    return (summary.records + summary.accounting.not_found * summary.batch) * inside / sum(index.successes)


def _written_bytes(store: Store) -> float:
    """Return the bytes that a store wrote to disk, or 0 if that is unknown.

    TiKV reports the kernel's count for each living thread. But RocksDB splits some compactions over threads that end
    with them. Their bytes are estimated in two ways, both of which tend to be too low: from RocksDB's own count, which
    lags by 10 to 30 s, and from the CPU time that no living thread has used.
    """
    figures = store.figures
    written, seen = figures.get("written", 0.0), figures.get("written.compaction", 0.0)
    if written < figures.get("applied", 0.0) / 2:  # the kernel does not count writes to this file system
        return 0.0
    threads = store.config.get("rocksdb.max-sub-compactions", "")
    if not seen or threads == "1":
        return written
    if not threads.isdecimal():
        return 0.0
    most = seen * max(0, int(threads) - 1)
    per_cpu_second = seen / max(0.01, figures.get("cpu.compaction", 0.0))
    unseen = min(most, max(figures.get("compacted", 0.0) - seen, figures.get("cpu.unlisted", 0.0) * per_cpu_second))
    if min(most, _UNLISTED_CPU_ERROR_S * per_cpu_second) > _MAX_ERROR * (written + unseen):
        return 0.0
    return written + unseen


def _has_kept_up_with_compactions(stores: Sequence[Store], written: float) -> bool:
    """Whether the stores have compacted, and have neither put off nor inherited half as much as they wrote."""
    last_debt = sum(point.debt_bytes for store in stores for point in store.points[-1:])
    return _total(stores, "written.compaction") > 0 and abs(last_debt - _total(stores, "first_debt")) < written / 2


def _can_tell_growth(summary: Summary, store: Store) -> bool:
    """Whether a store's scrapes span nearly the whole phase. Unlike the other figures, the growth is not a rate."""
    return _seconds_in_phase(summary, store) >= max(_MIN_SCRAPED_S_FOR_GROWTH, (1 - _MAX_ERROR) * summary.seconds)
