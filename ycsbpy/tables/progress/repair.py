"""Plans how a resumed load rewrites previously loaded records that the database has lost."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.origins import Origin
from ycsbpy.config.settings import database_may_evict_records
from ycsbpy.config.shard import UNSHARDED, Shard
from ycsbpy.ops import Phase
from ycsbpy.tables.records.lost_records import (
    AcknowledgedRecords,
    DataLossScanner,
    can_map_record_number_to_key,
    intact_records_needed_to_end_scan,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.job_view import ReadOnlyJobView
    from ycsbpy.tables.metadata.load_parts import ShardLoadRange
    from ycsbpy.tables.progress.checkpointer import Checkpointer
    from ycsbpy.tables.records.lost_records import LostRecords
    from ycsbpy.workload.base import Workload


class RepairPlan(NamedTuple):
    """The ranges of lost records, and the configurations of the small loads that rewrite them."""

    lost_records: LostRecords
    repair_job_configs: list[Config]


def records_have_ttl(config: Config, workload: Workload) -> bool:
    """Return whether the loaded records have a TTL."""
    return bool(config.integer("tikv.ttl")) or workload.sets_ttl(Phase.LOAD)


def can_detect_lost_records(config: Config, workload: Workload) -> bool:
    """Return whether lost records can be detected: they can be looked up, and neither expire nor get evicted."""
    return (
        can_map_record_number_to_key(workload)
        and not database_may_evict_records(config)
        and not records_have_ttl(config, workload)
    )


async def plan_repair(
    job: ReadOnlyJobView,
    driver: Driver | SyncDriver,
    checkpointer: Checkpointer,
    kept: list[range],
    notify: Callable[[str], None],
) -> RepairPlan | None:
    """Find the records that this shard loaded but the database has lost, and plan small loads that rewrite them.

    ``kept`` are those that no run has deleted. Return ``None`` if no loss is found. Raises ``ClusterError`` if reads
    fail.
    """
    search = DataLossScanner(
        driver,
        job.workload,
        AcknowledgedRecords(checkpointer.load_range, kept),
        intact_records_needed_to_end_scan(job.settings),
        notify,
    )
    holes = await search.find_all(checkpointer.failover_watch.possibly_lost_ranges)
    if not checkpointer.failover_watch.server_loss_count:  # otherwise, the suspect ranges are read again after the load
        await checkpointer.save_lost_record_ranges(holes.ranges)
    loads = [
        _config_to_reinsert_records(
            job.config, checkpointer.load_range, range(max(hole.start, run.start), min(hole.stop, run.stop)), run.start
        )
        for hole in holes.ranges
        for run in kept
        if hole.start < run.stop and run.start < hole.stop
    ]
    return RepairPlan(holes, loads) if holes else None


def _config_to_reinsert_records(config: Config, part: ShardLoadRange, records: range, min_record: int) -> Config:
    """Return the configuration for a small load that reinserts this process's share of the lost ``records``.

    Processes take batches round-robin, so a multi-process load must start at a batch boundary. Records below
    ``min_record`` may have been deleted on purpose. If the boundary is below it, the load instead reinserts exactly
    ``records``, including the other processes' shares.
    """
    batches, index = divmod(records.start - part.first, part.batch)
    start, shard = records.start - index, Shard((part.shard - batches) % part.shards, part.shards)
    if part.shards == 1 or start < min_record:
        start, shard = records.start, UNSHARDED
    for name, value in {"insertstart": start, "insertcount": records.stop - start, "shard": shard}.items():
        config = config.with_value(name, str(value), Origin.RESUME)
    return config
