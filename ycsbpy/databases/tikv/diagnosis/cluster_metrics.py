"""The recorded metrics of a phase on a TiKV cluster, and derived values that several diagnosis rules share."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from statistics import median
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.databases.tikv.diagnosis.store_metrics import READ_REQUEST_TYPES, THREAD_POOLS, WRITE_REQUEST_TYPES
from ycsbpy.diagnosis.phase_metrics import PhaseMetrics, ServerCapacity, estimate_network_rtt_ns, sum_stall_latencies_ns
from ycsbpy.measure.series_names import denotes_successful_operations
from ycsbpy.measure.store_info import host_of
from ycsbpy.measure.window_index import get_time_series_cache

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ycsbpy._native.recording import CoarseCounts
    from ycsbpy.measure.diagnosis import KeyMap
    from ycsbpy.measure.store_info import Store
    from ycsbpy.measure.windows import StoreWindow

CPU_SATURATION_THRESHOLD = 0.8
"""The utilisation from which a thread or core counts as saturated, because queues then grow quickly."""
TIKV_QUEUE_NAMES = ("read_queue", "scheduler", "raft_queue", "apply_queue", "grpc")
SATURATED_MACHINE_FRACTION = 0.95
_MIN_THROTTLED_FRACTION = 0.02
"""A store that delays writes at all has set their rate, so far less than a bottleneck's share counts."""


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


def ping_times_s(stores: Sequence[Store]) -> list[float]:
    return [store.figures.get("round_trip_s", 0.0) for store in stores]


def thread_pool_size(store: Store, pool: str) -> int:
    """Return the number of threads in one of a store's thread pools, or 0 if it is unknown."""
    size = store.config.get(THREAD_POOLS[pool].size_setting, "") if THREAD_POOLS[pool].size_setting else "1"
    return int(size) if size.isdecimal() else 0


@dataclass(frozen=True)
class ClusterMetrics(PhaseMetrics):
    """The measurements of one benchmark phase, with those of the TiKV stores."""

    stores: Sequence[Store] = ()
    key_heatmap: KeyMap | None = None

    @property
    def has_store_metrics(self) -> bool:
        return bool(self.stores)

    @property
    def server_capacity(self) -> ServerCapacity:
        is_exhausted = (
            (not self.summary.target and self.machine_cpu_fraction >= SATURATED_MACHINE_FRACTION)
            or self._are_writes_throttled
            or any(host.used_cores >= CPU_SATURATION_THRESHOLD * host.total_cores for host in self.host_loads)
        )
        has_headroom = True if self.host_loads else None
        if self.time_spent_on(*TIKV_QUEUE_NAMES).mean_ns > self.mean_service_ns / 2:
            has_headroom = False
        return ServerCapacity(is_exhausted, has_headroom, bool(self.host_loads), len(self.requests_by_store))

    @property
    def _are_writes_throttled(self) -> bool:
        """Whether TiKV's flow control or RocksDB delays or rejects writes."""
        return self.time_spent_on("throttle").service_time_fraction >= _MIN_THROTTLED_FRACTION or any(
            store.figures.get("discarding") or store.rate("stall_us") / 1e6 >= _MIN_THROTTLED_FRACTION
            for store in self.stores
        )

    @property
    def round_trip_ns(self) -> float:
        return estimate_network_rtt_ns(self.summary, ping_times_s(self.stores))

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


def _request_count(served: StoreWindow | None) -> int:
    return 0 if served is None else served.service.total + served.failed
