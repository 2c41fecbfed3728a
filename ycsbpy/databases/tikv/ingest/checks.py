"""Decides, before anything is written, whether an ingest can send files, and into how many Regions."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.origins import Origin, is_setting_from_resumed_load
from ycsbpy.config.settings import format_setting
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.diagnosis.scraper import fetch_store_settings
from ycsbpy.databases.tikv.driver import TikvDriver
from ycsbpy.databases.tikv.ingest.key_ranges import count_regions_by_size
from ycsbpy.databases.tikv.ingest.other_data import describe_danger_to_other_data
from ycsbpy.databases.tikv.ingest.sst_client import why_store_is_too_old
from ycsbpy.databases.tikv.playground.server_config import size_in_bytes
from ycsbpy.drivers.force import is_forced
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.wording import format_count
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.explain import OLD_TIKV_REGION_SIZE_MIB
from ycsbpy.workload.region_boundaries import region_count_for_table_size

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config, TikvSettings
    from ycsbpy.databases.tikv.find_cluster import Cluster
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.proto import metapb_pb2 as metapb

_MAX_STORES_ASKED, _SETTINGS_TIMEOUT_S = 8, 2.0
_MAX_REGIONS_IN_FLIGHT_PER_STORE = 3
"""With three replicas, a store then has about one stream for each of its 8 threads for imports."""
_UNUSED_PROPERTIES = {
    "ingests send files, and retry them as needed": ("batch.size", "core_workload_insertion_retry_limit"),
    "ingests have no latencies": (
        *("measurementtype", "measurement.hlog", "measurement.hgrm"),
        *("hdrhistogram.fileoutput", "histogram.percentiles.export"),
    ),
}


class IngestPlan(NamedTuple):
    """The number of Regions for the table, and how many of them are in flight at a time."""

    regions: int
    concurrency: int


async def find_stores_for_files(
    running: RunningJob, cluster: Cluster, driver: type[DriverBase]
) -> Sequence[metapb.Store]:
    """Return the cluster's stores if they can safely take files. Otherwise say why not, and return none.

    Raises ``ClusterError``.
    """
    job, settings = running.job, cluster.tikv_settings
    if cluster.is_tikv_emulator:
        running.notify("note: the embedded cluster takes no files, so the load writes batches")
        return ()
    reason = _why_settings_allow_no_files(job.config, settings, driver)
    stores = () if reason else await _list_stores(settings)
    reason = reason or next(filter(None, map(why_store_is_too_old, stores)), "")
    if not reason:
        reason = await describe_danger_to_other_data(settings, stores, job.workload.table)
        if reason and is_forced(job.config):
            running.report_problem(make_problem(ProblemKind.CHECK_OVERRIDDEN, f"{reason} (--force)"))
            return stores
        if reason:
            running.side_effects_of_force.append(f"sends files, although {reason}")
    if reason:
        running.warn(f"{reason}, so the load writes batches instead of files")
        return ()
    return stores


def _why_settings_allow_no_files(config: Config, settings: TikvSettings, driver: type[DriverBase]) -> str:
    """Return why files cannot be sent, even with ``--force``, or an empty string."""
    if not issubclass(driver, TikvDriver):
        return f"the driver {driver.name} writes rows of its own"
    if settings.ttl:
        return f"with {format_setting(config, 'tikv.ttl')}, each replica of a file would expire at another time"
    if settings.apiversion == "V2":
        return "on API V2, an early update could hide beneath an ingested record"
    if settings.cf != "default":
        return f"files cannot go to the column family {settings.cf}"
    return ""


async def _list_stores(settings: TikvSettings) -> Sequence[metapb.Store]:
    with closing(PdDirectory(settings)) as directory:
        return await asyncio.to_thread(directory.stores)


async def plan_ingest(job: Job, settings: TikvSettings, stores: Sequence[metapb.Store], warn: Notify) -> IngestPlan:
    """Size an ingest for the cluster's stores."""
    config, workload = job.config, job.workload
    assert isinstance(workload, CoreWorkload)
    _warn_of_unused_settings(config, warn)
    needed = count_regions_by_size(workload, await asyncio.to_thread(_fetch_region_bytes, stores, settings))
    wanted = job.settings.pre_split
    if 1 < wanted < needed:
        warn(f"{format_setting(config, 'presplit')} is too low for the stores' Region size, so there are {needed:,}")
    regions = max(needed, wanted if wanted > 1 else region_count_for_table_size(0, len(stores)))
    concurrency = len(stores) + 1
    if config.origin("threadcount") is not Origin.INGEST:
        concurrency = job.settings.clients
    if concurrency > (limit := _MAX_REGIONS_IN_FLIGHT_PER_STORE * len(stores)):
        warn(
            f"{format_setting(config, 'threadcount')} would overload {format_count(len(stores), 'store')}, "
            f"so {limit} Regions are ingested at a time"
        )
    return IngestPlan(regions, max(1, min(concurrency, limit)))


def _warn_of_unused_settings(config: Config, warn: Notify) -> None:
    for reason, names in _UNUSED_PROPERTIES.items():
        for name in names:
            if not config.is_default(name) and not is_setting_from_resumed_load(config.origin(name)):
                warn(no_effect_warning(name, reason, f"{format_setting(config, name)} has no effect: {reason}"))


def _fetch_region_bytes(stores: Sequence[metapb.Store], settings: TikvSettings) -> int:
    """Return the size at which the stores split Regions, or the smaller of TiKV's defaults if none tells it."""

    def fetch(store: metapb.Store) -> int | None:
        found = fetch_store_settings(store.address, store.status_address, settings.tls_files, _SETTINGS_TIMEOUT_S)
        return size_in_bytes(found.get("coprocessor.region-split-size", ""))

    with ThreadPoolExecutor(_MAX_STORES_ASKED) as pool:
        return min(filter(None, pool.map(fetch, stores[:_MAX_STORES_ASKED])), default=OLD_TIKV_REGION_SIZE_MIB << 20)
