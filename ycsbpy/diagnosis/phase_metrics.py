"""The recorded metrics of a phase, and derived values that several diagnosis rules share."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.call_profiles import build_statement_profiles
from ycsbpy.diagnosis.store_metrics import READ_REQUEST_TYPES, THREAD_POOLS, WRITE_REQUEST_TYPES
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.measure.store_info import host_of
from ycsbpy.measure.window_index import get_time_series_cache

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence

    from ycsbpy._native.recording import CoarseCounts
    from ycsbpy.diagnosis.call_profiles import StatementProfile
    from ycsbpy.measure.diagnosis import Breakdown, KeyMap
    from ycsbpy.measure.store_info import Store
    from ycsbpy.measure.summary import Summary
    from ycsbpy.measure.windows import StoreWindow

_PROBE_WRITES_PER_S = 21
"""The probes, and the renewal of their metadata entry."""
_MAX_REQUESTS_PER_PROBE = 4
_MIN_STALL_NS = 100_000_000
_MIN_FRACTION_OF_TOTAL_LATENCY = 0.05


class LatencyComponent(NamedTuple):
    """The time that operations spent on one source of latency, such as lock waits.

    - ``mean_ns``: the mean time per operation, over all operation types.
    - ``most_affected_operation``, ``service_time_fraction``: the worst-hit operation type, and how much of its latency
      has this source. For example, ``UPDATE`` and 0.6 if updates spent 60 % of their time waiting for locks.
    """

    mean_ns: float
    service_time_fraction: float
    most_affected_operation: str


class HostLoad(NamedTuple):
    """The CPU load of a machine that runs one or more TiKV stores. ``used_cores`` includes the load generator's CPU use
    if it runs on the same machine."""

    store_ids: tuple[int, ...]
    total_cores: float
    used_cores: float


class StoreRequestStats(NamedTuple):
    """The request count and latencies of one TiKV store.

    ``mean_stall_ns`` is the part of the mean latency that comes from extremely slow requests, as when the store
    freezes.
    """

    request_count: float
    mean_latency_ns: float
    mean_stall_ns: float = 0.0
    latencies: CoarseCounts | None = None


def estimate_network_rtt_ns(summary: Summary, times_s: Iterable[float]) -> float:
    """Estimate the network round-trip time from the ping times ``times_s``, or return 0 if there are none.

    The estimate is the fastest ping. On an overloaded machine every ping can be slow, so the estimate is capped at the
    latency of the fastest operation that contacted the database.
    """
    fastest_ns = (
        summary.series[name].service.min_ns
        for name, ended in summary.by_kind.items()
        if name in summary.series and (name not in summary.calls or summary.calls[name].calls >= ended.done)
    )
    return min([min(filter(None, times_s), default=0.0) * NS_PER_SECOND, *fastest_ns])


def ping_times_s(stores: Sequence[Store]) -> list[float]:
    return [store.figures.get("round_trip_s", 0.0) for store in stores]


def thread_pool_size(store: Store, pool: str) -> int:
    """Return the number of threads in one of a store's thread pools, or 0 if it is unknown."""
    size = store.config.get(THREAD_POOLS[pool].size_setting, "") if THREAD_POOLS[pool].size_setting else "1"
    return int(size) if size.isdecimal() else 0


@dataclass(frozen=True)
class PhaseMetrics:
    """The measurements of one benchmark phase, from which the diagnosis rules find bottlenecks.

    ``covers_all_shards`` is false if the measurements come from only some of the run's workers. If
    ``operations_to_diagnose`` is not empty, only those operation types are diagnosed.
    """

    summary: Summary
    latency_breakdowns: Sequence[Breakdown]
    stores: Sequence[Store] = ()
    key_heatmap: KeyMap | None = None
    covers_all_shards: bool = True
    operations_to_diagnose: Collection[str] = ()

    @cached_property
    def operation_count(self) -> int:
        return sum(each.count for each in self.latency_breakdowns)

    @cached_property
    def mean_service_ns(self) -> float:
        return self.summarize_latency_component(lambda each: each.service_ns).mean_ns

    @property
    def total_service_ns(self) -> float:
        return self.mean_service_ns * self.operation_count

    @property
    def has_successful_operations(self) -> bool:
        return self.summary.accounting.ok + self.summary.accounting.not_found > 0

    @property
    def mean_operations_in_flight(self) -> float:
        """The mean number of operations waiting for the database, by Little's law."""
        return (
            (self.mean_service_ns - self.time_spent_on("scenario").mean_ns)
            * self.operation_count
            / self.summary.elapsed_ns
        )

    @cached_property
    def statement_profiles(self) -> list[StatementProfile]:
        """The timings of all statements, sorted by descending total time."""
        return build_statement_profiles(self.summary)

    @cached_property
    def statements_to_diagnose(self) -> list[StatementProfile]:
        """The timings of the statements that the diagnosis examines.

        These are the statements of every operation type that takes at least 5 % of the total time. If
        ``operations_to_diagnose`` is set, it selects the operation types instead.
        """
        if self.operations_to_diagnose:
            return [call for call in self.statement_profiles if call.operation in self.operations_to_diagnose]
        min_ns = _MIN_FRACTION_OF_TOTAL_LATENCY * self.mean_service_ns * self.operation_count
        return [call for call in self.statement_profiles if call.parent_operation_total_ns >= min_ns]

    @property
    def round_trip_ns(self) -> float:
        return estimate_network_rtt_ns(self.summary, ping_times_s(self.stores))

    def summarize_latency_component(self, extract_ns: Callable[[Breakdown], float]) -> LatencyComponent:
        """Return the mean time that operations spent on one activity, such as lock waits, and the most affected
        operation type.

        The callback ``extract_ns`` selects the activity's time from an operation's latency breakdown.
        """
        mean = sum(extract_ns(each) * each.count for each in self.latency_breakdowns) / self.operation_count
        frequent = [
            each for each in self.latency_breakdowns if each.count >= self.operation_count / 100
        ] or self.latency_breakdowns
        relevant = [
            each for each in self.latency_breakdowns if each.operation in self.operations_to_diagnose
        ] or frequent
        return LatencyComponent(
            mean, *max((extract_ns(each) / max(1.0, each.service_ns), each.operation) for each in relevant)
        )

    def time_spent_on(self, *latency_sources: str) -> LatencyComponent:
        return self.summarize_latency_component(lambda each: each.of(*latency_sources))

    @cached_property
    def requests_by_store(self) -> dict[int, StoreRequestStats]:
        """The request statistics of each store, as measured by the driver, or else by the store itself."""
        totals = get_time_series_cache(self.summary.windows).stores
        medians = (
            one.service.value_at_percentile(50)
            for name, one in self.summary.series.items()
            if denotes_successful_operations(name)
        )
        usual_ns = max(medians, default=0)
        served = {
            store: StoreRequestStats(
                counts.total,
                counts.sum_ns / counts.total,
                sum_stall_latencies_ns(counts, usual_ns) / counts.total,
                counts,
            )
            for store, total in totals.items()
            if (counts := total.service).total
        }
        for store in () if served else self.stores:
            if rate := sum(store.rate(f"{kind}.count") for kind in (*READ_REQUEST_TYPES, *WRITE_REQUEST_TYPES)):
                busy = sum(store.rate(f"{kind}.sum") for kind in (*READ_REQUEST_TYPES, *WRITE_REQUEST_TYPES))
                served[store.id] = StoreRequestStats(rate * self.summary.seconds, busy / rate * NS_PER_SECOND)
        return served

    def fraction_of_requests_sent_to(self, stores: Collection[int]) -> float:
        served = self.requests_by_store
        return sum(served[each].request_count for each in stores if each in served) / (
            sum(each.request_count for each in served.values()) or 1
        )

    def fraction_of_latency_from(self, stores: Collection[int]) -> float:
        """Return the fraction of total request time that was spent on these stores."""
        times = {store: each.request_count * each.mean_latency_ns for store, each in self.requests_by_store.items()}
        return sum(times.get(store, 0.0) for store in stores) / (sum(times.values()) or 1)

    def latency_on_other_stores_ns(self, store: int) -> float:
        """Estimate the mean latency that a TiKV store should have, judging by the other stores.

        The estimate is raised if the store gets more expensive requests than the others, such as more writes. Return 0
        if the other stores got too few requests for a comparison.
        """
        others = [
            other for other, each in self.requests_by_store.items() if other != store and each.request_count >= 10
        ]
        if not others:
            return 0.0
        usual = median(self.requests_by_store[other].mean_latency_ns for other in others)
        costs = [
            self._best_case_latency_ns_by_store[other]
            for other in others
            if other in self._best_case_latency_ns_by_store
        ]
        return usual * max(1.0, self._best_case_latency_ns_by_store.get(store, 0.0) / median(costs)) if costs else usual

    @cached_property
    def _best_case_latency_ns_by_store(self) -> dict[int, float]:
        """The mean latency that each store would have if it served every request type as fast as the fastest store
        does. Used to compare stores that get different mixes of reads and writes."""
        best = {
            kind: min(means)
            for kind in (*READ_REQUEST_TYPES, *WRITE_REQUEST_TYPES)
            if (means := [store.mean_ns(kind) for store in self.stores if store.mean_ns(kind)])
            and (not self.summary.times or any(f"{kind}.count" in each for each in self.summary.times.values()))
        }
        return {
            store.id: sum(store.count(kind) * ns for kind, ns in best.items()) / calls
            for store in self.stores
            if (calls := sum(map(store.count, best)))
        }

    @cached_property
    def host_loads(self) -> list[HostLoad]:
        """The CPU load of each machine that runs TiKV stores, highest first."""
        groups = defaultdict(list)
        for store in self.stores:
            if store.cores and store.rate("cpu"):
                groups[host_of(store.address)].append(store)
        hosts = []
        for name, stores in groups.items():
            cores, used = max(store.cores for store in stores), sum(store.rate("cpu") for store in stores)
            if used > 1.1 * cores or any(store.cores != cores for store in stores):  # each has cores of its own
                hosts += [HostLoad((store.id,), store.cores, store.rate("cpu")) for store in stores]
            else:
                client = self.summary.cpu_ns / self.summary.elapsed_ns if name == "localhost" else 0.0
                hosts.append(HostLoad(tuple(store.id for store in stores), cores, min(cores, used + client)))
        return sorted(hosts, key=lambda host: -host.used_cores / host.total_cores)

    @property
    def machine_cpu_fraction(self) -> float:
        """The CPU utilisation of the whole machine, from 0 to 1. Always 0 unless the stores share the client's
        machine."""
        busy, ticks = (sum(one.rate(name) for one in self.stores) for name in ("machine_busy_ticks", "machine_ticks"))
        return busy / (ticks or 1)

    @cached_property
    def total_and_non_benchmark_qps(self) -> tuple[float, float]:
        """The requests per second that the TiKV stores received: in total, and from programs other than this benchmark.

        The rate of other programs is a lower bound. Both rates are 0 if they cannot be determined.
        """
        stores = [store for store in self.stores if store.rate("requests")]
        if not self.covers_all_shards or self.summary.attempts is None or not stores:
            return 0.0, 0.0
        windows, sent = self.summary.windows, 0.0
        index = get_time_series_cache(windows)
        timed = sum(map(_request_count, index.stores.values()))
        for store in stores:
            uncertainty_s = store.figures.get("doubt_s", 0.0)  # a busy store takes long for a scrape
            first = bisect_right(index.ends_ns, (store.begin_s - uncertainty_s) * NS_PER_SECOND)
            end = bisect_left(index.starts_ns, (store.begin_s + store.seconds + uncertainty_s) * NS_PER_SECOND)
            # A window that overlaps the time between the scrapes counts in full.
            outside = (windows[number].stores.get(store.id) for number in chain(range(first), range(end, len(windows))))
            sent += (_request_count(index.stores.get(store.id)) - sum(map(_request_count, outside))) / store.seconds
        if not timed:
            return 0.0, 0.0
        sent *= max(1.0, self.summary.attempts.requests / timed)  # some requests run in the background, untimed
        received = sum(store.rate("requests") for store in stores)
        return received, max(0.0, received - sent)

    @property
    def probe_qps(self) -> float:
        """An upper bound for the requests per second of ``--check-writes``, which are no other program's."""
        return 0.0 if self.summary.write_check is None else _PROBE_WRITES_PER_S * _MAX_REQUESTS_PER_PROBE


def _request_count(served: StoreWindow | None) -> int:
    return 0 if served is None else served.service.total + served.failed


def sum_stall_latencies_ns(counts: CoarseCounts, usual_ns: int) -> float:
    """Estimate the total duration of the stalled requests in a latency histogram.

    A request counts as stalled if it took more than 100 ms, and more than ten times the normal latency, ``usual_ns``.
    """
    total, low = 0.0, max(_MIN_STALL_NS, 10 * usual_ns)
    while low < counts.max_ns:
        high = low * 9 // 8
        total += (counts.at_or_below(high) - counts.at_or_below(low)) * (low + high) / 2
        low = high
    return min(total, counts.sum_ns)
