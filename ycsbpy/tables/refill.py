"""Plans how a resumed load rewrites previously loaded records that the database has lost."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.resumed import RESUME_ORIGIN
from ycsbpy.config.settings import is_cache
from ycsbpy.config.shard import UNSHARDED, Shard
from ycsbpy.ops import Phase
from ycsbpy.tables.deleted_records import deleted_records
from ycsbpy.tables.holes import Acknowledged, HoleSearch, numbers_its_records, stretch_of
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.holes import Holes
    from ycsbpy.tables.load_parts import Part
    from ycsbpy.tables.load_progress import Checkpointer
    from ycsbpy.tables.table import Table
    from ycsbpy.tables.work import Work
    from ycsbpy.workload.base import Workload

__all__ = ["Refill", "can_find_holes", "expires", "kept_records", "plan_refill"]


class Refill(NamedTuple):
    """The ranges of lost records, and the configurations of the small loads that rewrite them."""

    holes: Holes
    loads: list[Config]


def expires(config: Config, workload: Workload) -> bool:
    """Return whether the loaded records have a TTL."""
    return bool(config.integer("tikv.ttl")) or workload.sets_ttl(Phase.LOAD)


def can_find_holes(config: Config, workload: Workload) -> bool:
    """Return whether lost records can be detected: they can be looked up, and neither expire nor get evicted."""
    return numbers_its_records(workload) and not is_cache(config) and not expires(config, workload)


async def kept_records(driver: Driver | SyncDriver, table: Table, workload: Workload, records: range) -> list[range]:
    """Return the subranges of ``records`` that no run has deleted."""
    if not records or not isinstance(workload, CoreWorkload):
        return [records]
    return (await deleted_records(driver, table, workload)).kept(records)


async def plan_refill(
    job: Work, driver: Driver | SyncDriver, table: Table, checkpointer: Checkpointer, notify: Callable[[str], None]
) -> Refill | None:
    """Search this shard's previously loaded records, and plan the loads that rewrite the lost ones.

    Return ``None`` if none is missing. Raises ``ClusterError`` if reads fail.
    """
    if not can_find_holes(job.config, job.workload):
        return None
    kept = await kept_records(driver, table, job.workload, checkpointer.earlier)
    search = HoleSearch(driver, job.workload, Acknowledged(checkpointer.part, kept), stretch_of(job.settings), notify)
    holes = await search.find_all(checkpointer.failover_watch.suspects)
    if not checkpointer.failover_watch.servers_lost:  # otherwise, the suspect ranges are read again after the load
        await checkpointer.replace_suspects(holes.ranges)
    loads = [
        _load_of(job.config, checkpointer.part, range(max(hole.start, run.start), min(hole.stop, run.stop)), run.start)
        for hole in holes.ranges
        for run in kept
        if hole.start < run.stop and run.start < hole.stop
    ]
    return Refill(holes, loads) if holes else None


def _load_of(config: Config, part: Part, records: range, lowest: int) -> Config:
    """Return the configuration of a load that writes this shard's part of ``records``, and nothing below ``lowest``."""
    batches, index = divmod(records.start - part.first, part.batch)
    start, shard = records.start - index, Shard((part.shard - batches) % part.shards, part.shards)
    if part.shards == 1 or start < lowest:
        start, shard = records.start, UNSHARDED
    for name, value in {"insertstart": start, "insertcount": records.stop - start, "shard": shard}.items():
        config = config.with_value(name, str(value), RESUME_ORIGIN)
    return config
