"""Observes the TiKV cluster behind TiDB, through the PD that the user has specified. It only reads.

The Regions of the workload's tables are counted by PD's totals for each table's key range, which avoids listing them.
"""

import asyncio
import threading
import time
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING
from urllib.parse import quote

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.values import printable
from ycsbpy.databases.tidb.nodes import node_metric_deltas, read_node_metrics, registered_nodes, with_tidb_request_times
from ycsbpy.databases.tikv.diagnosis.phases import ScrapeResult, StoreWatcher
from ycsbpy.databases.tikv.observe.downsampled import DownsampledList
from ycsbpy.databases.tikv.observe.pd_http import PdHttp
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.server_info import DatabaseSetup, RegionCounts
from ycsbpy.measure.store_info import shift_timestamps
from ycsbpy.proto.memcomparable import memcomparable

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.mysql.driver import MysqlDriver
    from ycsbpy.databases.tidb.nodes import NodeMetrics
    from ycsbpy.drivers.database import ServerStatsWatcher
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Summary

_QUERY_TIMEOUT_S = 10.0
_TABLE_IDS_QUERY = """SELECT table_name, tidb_table_id FROM information_schema.tables WHERE table_schema = {schema}
AND create_options NOT LIKE '%partitioned%' UNION ALL SELECT table_name, tidb_partition_id
FROM information_schema.partitions WHERE table_schema = {schema} AND tidb_partition_id IS NOT NULL"""

_POLL_INTERVAL_S, _MAX_TABLE_POLLS_PER_SECOND = 2.0, 5
_THREAD_JOIN_TIMEOUT_S = 1.0
_MAX_REGION_SAMPLES = 240


async def check_same_cluster(driver: MysqlDriver, tikv: TikvSettings) -> None:
    """Raise ``UsageError`` unless the PD given with ``--pd`` belongs to the connected TiDB. The test is whether the
    TiDB node's random ``server_id`` is registered in that PD."""
    try:
        async with asyncio.timeout(_QUERY_TIMEOUT_S):
            status = await driver.execute_then_query([], "SHOW STATUS LIKE 'server_id'")
    except TimeoutError:
        raise ClusterError(f"--pd: TiDB has not reported its server_id within {_QUERY_TIMEOUT_S:g} s") from None
    try:
        nodes = await asyncio.to_thread(registered_nodes, PdHttp(tikv.pd, tls=tikv.tls_files))
    except ClusterError as error:
        raise ClusterError(f"--pd: {error}") from None
    if not any(server_id in nodes for _, server_id in status):
        pd, tidb = printable(",".join(tikv.pd)), printable(driver.dialect.address)
        raise UsageError(f"--pd: the PD at {pd} belongs to another cluster than the TiDB at {tidb}")


class ClusterWatcher(NullObserver):
    """Monitors a whole TiDB cluster during a benchmark phase. It collects SQL statistics, the metrics of TiKV stores
    and TiDB nodes, and the Region counts of the benchmark's tables."""

    def __init__(self, sql: ServerStatsWatcher, driver: MysqlDriver, tikv: TikvSettings, tables: Sequence[str]) -> None:
        self._sql, self._driver, self._tikv, self._tables = sql, driver, tikv, tables
        self._stores: StoreWatcher | None = None
        self._regions: _RegionWatcher | None = None
        self._scraped = ScrapeResult()
        self._metrics_before: Mapping[str, NodeMetrics] = {}
        self._metrics_after: Mapping[str, NodeMetrics] = {}

    @property
    def server_count(self) -> int:
        return self._sql.server_count

    async def unresponsive_servers(self) -> tuple[str, ...]:
        return await self._sql.unresponsive_servers()

    def progress(self, progress: PhaseProgress) -> None:
        if self._stores is not None:
            self._stores.progress(progress)

    async def read_baseline_stats(self, *, reads: bool) -> None:
        table_ids = await self._table_ids() if reads else ()
        await self._sql.read_baseline_stats(reads=reads)
        if reads:
            with suppress(ClusterError):  # the scraper reports why PD does not respond
                addresses = [*(await asyncio.to_thread(registered_nodes, self._create_pd_client())).values()]
                self._metrics_before = await asyncio.to_thread(read_node_metrics, addresses, self._create_pd_client())
            self._regions = _RegionWatcher(self._create_pd_client(), table_ids)
            self._stores = StoreWatcher(self._tikv.pd, self._tikv.tls_files)

    async def stop(self) -> None:
        try:
            await self._sql.stop()
            if self._stores is not None and self._regions is not None:
                self._scraped, self._metrics_after, _ = await asyncio.gather(
                    asyncio.to_thread(self._stores.finish_scraping, 0.0),
                    asyncio.to_thread(read_node_metrics, [*self._metrics_before], self._create_pd_client()),
                    asyncio.to_thread(self._regions.finish_polling),
                )
        finally:
            for watcher in (self._stores, self._regions):
                if watcher is not None:
                    watcher.close()

    async def add_stats_to_summary(self, summary: Summary) -> Summary:
        summary = await self._sql.add_stats_to_summary(summary)
        found = summary.diagnosis
        if found is None or (counters := get_server_counters(found)) is None or self._regions is None:
            return summary
        origin_s, nodes = (
            summary.started_wall_ns / NS_PER_SECOND,
            node_metric_deltas(self._metrics_before, self._metrics_after),
        )
        stores = tuple(
            with_tidb_request_times(shift_timestamps(store, -origin_s), nodes.tikv_request_metrics)
            for store in self._scraped.stores
        )
        counters = replace(
            counters, growth={**counters.growth, **nodes.counters}, regions=self._regions.region_count_history(origin_s)
        )
        setup = found.setup or DatabaseSetup()
        if (of_stores := self._scraped.server_config) is not None:
            setup = replace(setup, syncs=of_stores.syncs or setup.syncs, copies=of_stores.copies)
            setup = replace(setup, replicas=of_stores.replicas)
        gap = ", and ".join(filter(None, (found.gap, nodes.missing_data_reason, self._scraped.error_message)))
        return replace(summary, diagnosis=replace(found, stores=stores, setup=setup, gap=gap, _counters=counters))

    def _create_pd_client(self) -> PdHttp:
        return PdHttp(self._tikv.pd, tls=self._tikv.tls_files)

    async def _table_ids(self) -> list[int]:
        """Return the ids of the workload's tables or their partitions; empty if the query fails."""
        names: dict[str, set[str]] = {}
        for table in self._tables:
            schema, _, name = table.lower().rpartition(".")
            names.setdefault(f"_utf8mb4 x'{schema.encode().hex()}'" if schema else "DATABASE()", set()).add(name)
        ids: list[int] = []
        with suppress(ClusterError, TimeoutError):
            async with asyncio.timeout(_QUERY_TIMEOUT_S):
                for schema, wanted in names.items():
                    rows = await self._driver.execute_then_query([], _TABLE_IDS_QUERY.format(schema=schema))
                    ids += [int(number) for name, number in rows if name.lower() in wanted]
        return ids


def _table_start_key(table_id: int) -> str:
    """Return the URL-encoded start key of a table."""
    return quote(memcomparable(b"t" + (table_id + 2**63).to_bytes(8, "big")), safe="")


def count_regions(pd: PdHttp, table_ids: Collection[int]) -> RegionCounts:
    """Fetch the tables' replica and leader counts per store, with the current Unix time. Raises ``ClusterError``."""
    replicas, leaders = Counter[int](), Counter[int]()
    for table_id in table_ids:
        response = pd.get(
            f"/stats/region?start_key={_table_start_key(table_id)}&end_key={_table_start_key(table_id + 1)}"
        )
        try:
            for counts, name in ((replicas, "store_peer_count"), (leaders, "store_leader_count")):
                counts.update({int(store): int(count) for store, count in (response[name] or {}).items()})
        except AttributeError, KeyError, TypeError, ValueError:
            raise ClusterError("PD sent an unexpected response: /stats/region") from None
    return RegionCounts(time.time(), dict(sorted(replicas.items())), dict(sorted(leaders.items())))


class _RegionWatcher:
    """Polls PD for Region counts in a background thread until ``finish_polling``, and records each change."""

    def __init__(self, pd: PdHttp, table_ids: Collection[int]) -> None:
        self._counts: DownsampledList[RegionCounts] = DownsampledList(_MAX_REGION_SAMPLES)
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._poll_loop, args=(pd, table_ids), name="regions", daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._ended.set()

    def finish_polling(self) -> None:
        """Poll one last time, and stop the thread."""
        self.close()
        self._thread.join(_THREAD_JOIN_TIMEOUT_S)

    def region_count_history(self, origin_s: float) -> tuple[RegionCounts, ...]:
        """Return the recorded Region counts, with times relative to the phase start ``origin_s``."""
        return tuple(replace(each, second=round(max(0.0, each.second - origin_s), 1)) for each in [*self._counts])

    def _poll_loop(self, pd: PdHttp, table_ids: Collection[int]) -> None:
        is_last = False
        while table_ids:
            with suppress(ClusterError):  # PD outages are reported as events
                now = count_regions(pd, table_ids)
                if not self._counts or replace(self._counts[-1], second=now.second) != now:
                    self._counts.add(now)
            if is_last:
                return
            is_last = self._ended.wait(max(_POLL_INTERVAL_S, len(table_ids) / _MAX_TABLE_POLLS_PER_SECOND))
