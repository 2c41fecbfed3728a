"""Decides, before anything is written, whether a load can be ingested, and into how many Regions."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.cluster.server_config import size_in_bytes
from ycsbpy.config.no_effect_warnings import no_effect_warning
from ycsbpy.config.origins import Origin, is_setting_from_resumed_load
from ycsbpy.config.settings import format_setting
from ycsbpy.databases.tikv.driver import TikvDriver
from ycsbpy.databases.tikv.ingest.key_ranges import count_regions_by_size
from ycsbpy.databases.tikv.ingest.other_data import describe_danger_to_other_data
from ycsbpy.databases.tikv.ingest.sst_client import why_store_is_too_old
from ycsbpy.databases.tikv.pd_directory import PdDirectory
from ycsbpy.diagnosis.scraper import fetch_store_settings
from ycsbpy.drivers.force import is_forced
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.wording import format_count
from ycsbpy.workload.core import CoreWorkload
from ycsbpy.workload.explain import OLD_TIKV_REGION_SIZE_MIB
from ycsbpy.workload.region_boundaries import region_count_for_table_size
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.config import Config, TikvSettings
    from ycsbpy.databases.tikv.find_cluster import Cluster
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.job import Job, Notify
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.proto import metapb_pb2 as metapb

__all__ = ["IngestPlan", "check_job_can_be_ingested", "choose_files_or_batches", "plan_ingest"]

_ADVICE = "use an ordinary load"
_MAX_STORES_ASKED, _SETTINGS_TIMEOUT_S = 8, 2.0
_MAX_REGIONS_IN_FLIGHT_PER_STORE = 3
"""With three replicas, a store then has about one stream for each of its 8 threads for imports."""
_MAX_BATCH_RECORDS, _MAX_BATCH_BYTES = 100, 1 << 20
_CLIENTS_FOR_BATCHES = 16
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


def check_job_can_be_ingested(job: Job, settings: TikvSettings, driver: type[DriverBase]) -> None:
    """Raise ``PropertyError`` if the job asks for something that only an ordinary load does."""
    if type(job.workload) is not CoreWorkload or job.is_workload_user_supplied:
        raise job.config.error("tikv.ingest", f"needs YCSB's core workload, not a class or a scenario; {_ADVICE}")
    if not issubclass(driver, TikvDriver):
        raise job.config.error("tikv.ingest", f"cannot write the rows of the driver {driver.name}; {_ADVICE}")
    for name in _conflicting_properties(job, settings):
        if is_setting_from_resumed_load(job.config.origin(name)):
            raise job.config.error("tikv.ingest", "cannot continue an ordinary load; leave it out")
        conflict = format_setting(job.config, name)
        raise job.config.error("tikv.ingest", f"cannot be combined with {conflict}; leave one of them out")


def _conflicting_properties(job: Job, settings: TikvSettings) -> Iterator[str]:
    config = job.config
    is_conflict = {
        "insertstart": config.integer("insertstart"),
        "insertcount": job.settings.operations != config.integer("recordcount"),
        "shard": not job.settings.shard.is_unsharded,
        "target": job.settings.target,
        "slo": job.slos,
        "dataintegrity": job.workload.strict_data is not None,
        "history": job.outputs.history,
        "tikv.ttl": settings.ttl,  # each store would compute the expiry from its own clock
        "tikv.apiversion": settings.apiversion == "V2",  # an early update could hide beneath an ingested record
        "tikv.cf": settings.cf != "default",
    }
    return (name for name, value in is_conflict.items() if value)


async def choose_files_or_batches(running: RunningJob, cluster: Cluster) -> Job:
    """Return the ingest, or an ordinary load if the cluster takes no files or they would endanger its other data."""
    job = running.job
    if cluster.is_tikv_emulator:
        return _with_batches_instead(job, "the embedded cluster takes no files", running.warn)
    danger = await describe_danger_to_other_data(cluster.tikv_settings, job.workload.table)
    if not danger:
        return job
    if is_forced(job.config):
        running.report_problem(make_problem(ProblemKind.CHECK_OVERRIDDEN, f"{danger} (--force)"))
        return job
    return _with_batches_instead(job, danger, running.warn)


def _with_batches_instead(job: Job, cause: str, warn: Notify) -> Job:
    assert isinstance(job.workload, CoreWorkload)
    reason, setting = f"{cause}, so the load writes batches", format_setting(job.config, "tikv.ingest")
    warn(no_effect_warning("tikv.ingest", reason, f"{setting} has no effect: {reason}"))
    config = job.config.without("tikv.ingest")
    batch_size = min(_MAX_BATCH_RECORDS, max(1, _MAX_BATCH_BYTES // max(1, job.workload.settings.largest_record)))
    for name, value in {"batch.size": batch_size, "threadcount": _CLIENTS_FOR_BATCHES}.items():
        if not config.was_set(name):
            config = config.with_value(name, str(value), "--ingest")
    clients = job.settings.threadcount if job.config.was_set("threadcount") else _CLIENTS_FOR_BATCHES
    settings = replace(job.settings, batch=config.integer("batch.size"), threadcount=clients)
    return replace(job, config=config, settings=settings, workload=make_workload(config, job.seed))


async def plan_ingest(job: Job, settings: TikvSettings, warn: Notify) -> IngestPlan:
    """Size an ingest for the cluster. Raises ``PropertyError`` if a store is too old, and ``ClusterError``."""
    config, workload = job.config, job.workload
    assert isinstance(workload, CoreWorkload)
    with closing(PdDirectory(settings)) as directory:
        stores = await asyncio.to_thread(directory.stores)
    for reason in filter(None, map(why_store_is_too_old, stores)):
        raise config.error("tikv.ingest", f"is unsafe here, because {reason}; {_ADVICE}")
    _warn_of_unused_settings(config, warn)
    needed = count_regions_by_size(workload, await asyncio.to_thread(_fetch_region_bytes, stores, settings))
    wanted = job.settings.pre_split
    if 1 < wanted < needed:
        warn(f"{format_setting(config, 'presplit')} is too low for the stores' Region size, so there are {needed:,}")
    regions = max(needed, wanted if wanted > 1 else region_count_for_table_size(0, len(stores)))
    concurrency = len(stores) + 1
    if config.was_set("threadcount") and config.origin("threadcount") is not Origin.SWEEP_LOAD:
        concurrency = job.settings.threadcount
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
