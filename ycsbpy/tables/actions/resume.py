"""Works out how to resume an interrupted load: with which properties, and from which record.

A resumed load first rewrites any records that the database has lost (``tables/records/lost_records.py``). It then
continues from the last checkpoint, so records sent after that checkpoint are written twice.
"""

from typing import TYPE_CHECKING

from ycsbpy.config.origins import Origin
from ycsbpy.config.settings import RunSettings
from ycsbpy.config.shard import Shard
from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.tables.heartbeat import check_not_dropped
from ycsbpy.tables.lifecycle.factory import adapt, make_data_lifecycle
from ycsbpy.tables.metadata.load_parts import ShardLoadRange, first_unwritten_record
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY, Manifest, is_set_by_user
from ycsbpy.tables.progress.checkpoints import (
    checkpoint_values,
    ranges_to_check_on_resume,
    read_checkpoints,
    read_possibly_lost_record_ranges,
)
from ycsbpy.tables.progress.repair import can_detect_lost_records
from ycsbpy.tables.records.lookup import estimate_missing_fraction
from ycsbpy.tables.records.lost_records import (
    AcknowledgedRecords,
    DataLossScanner,
    can_map_record_number_to_key,
    intact_records_needed_to_end_scan,
)
from ycsbpy.workload.registry import ConfigWithWorkload, make_workload

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.scenarios.resume_point import ResumePoint
    from ycsbpy.tables.table import BenchmarkTable

_HINT_TO_LOAD_WITHOUT_RESUME = "without --resume, a load writes over its records"
_CONFLICTING_SETTING_HINT = "leave it out to continue that load"
_LOAD_RESTART_WARNING = "--resume: the records that the load had written may be gone, so it begins again"


async def build_config_to_resume_load(
    driver: Driver | SyncDriver, table: BenchmarkTable, config: Config
) -> Config | None:
    """Return the configuration that resumes the table's load, or ``None`` if the load is complete.

    A missing table is loaded from the start. Raises ``UsageError`` if resuming could corrupt records.
    """
    await check_not_dropped(table)
    config, manifest = config.without("dropdata"), table.dataset_manifest
    if manifest is not None:
        config = _with_manifest_properties(config, manifest)
    elif await table.is_empty():
        return config if CREATED_TABLES_METADATA_KEY in table.metadata else _warn_that_no_load_was_found(config)
    elif CREATED_TABLES_METADATA_KEY not in table.metadata:  # otherwise a scenario's schema has written the rows
        await make_data_lifecycle(config).check_load_can_resume(table, config)
        raise _make_cannot_resume_error(
            config, f"has records, but no manifest of their load; {_HINT_TO_LOAD_WITHOUT_RESUME}"
        )
    stored = read_checkpoints(table, config)
    parts = [part for part in stored.values() if part is not None]
    config = _with_shorter_range_if_loaded_so(config, parts)
    await make_data_lifecycle(config).check_load_can_resume(table, config)
    matching_parts = [part for part in parts if part.recordcount == config._total_records_to_load()]  # noqa: SLF001  ours
    if manifest and not matching_parts:  # machines that share a load may each have their own recordcount
        manifest.apply_stored_properties(
            config, {"recordcount": manifest.properties["recordcount"]}, _CONFLICTING_SETTING_HINT
        )
        if None in stored.values():
            raise _make_cannot_resume_error(
                config, "was loaded with another batch.size, insertcount or shard; use the same values as the load"
            )
    config = _with_checkpointed_record_range(config, matching_parts, parts)
    this_part = ShardLoadRange.from_config(config)
    start = min(this_part.end, _next_record_to_load(table, config, this_part, parts))
    if (resume_point := await make_data_lifecycle(config).safe_resume_point(table, this_part, start)) is not None:
        return _config_from_resume_point(table, config, this_part, start, resume_point)
    if start > this_part.first:
        if await _are_all_records_missing(driver, table, config, this_part._replace(next=start)):
            return config.with_warning(_LOAD_RESTART_WARNING)
        start = await _resume_position_after_data_loss(driver, table, config, start)
    elif manifest is not None and manifest.is_ingested and not is_set_by_user(config, "load.ingest"):
        config = config.with_value("load.ingest", "true", Origin.RESUME)
    return None if start == this_part.end else _with_record_range(config, start, this_part.end)


def _with_shorter_range_if_loaded_so(config: Config, parts: list[ShardLoadRange]) -> Config:
    """Let a link continue a load that ends before record ``recordcount``, as the link's loads did up to 0.12.0."""
    if config.origin("recordcount") is not Origin.RANGE_THROUGH_LINK:
        return config
    first, count = config.integer("insertstart"), config.integer("insertcount")
    if any((part.first, part.end, part.recordcount) == (first, count, count) for part in parts):
        return config.with_value("recordcount", str(count), Origin.RESUME).without("insertcount")
    return config


def _warn_that_no_load_was_found(config: Config) -> Config:
    """Add the warning that ``--resume`` begins a new load, whose size may differ from that of a lost one."""
    everything = config.everything()
    parameters = config.params_affecting_loaded_data() if isinstance(config, ConfigWithWorkload) else ()
    sizes = [name for name in ("recordcount", *sorted(parameters)) if everything[name].isdecimal()]
    used = ", ".join(f"{name}={everything[name]}" for name in sizes if everything[name] != "0")
    return config.with_warning(
        f"--resume: no earlier load of the table {printable(config.text('table'))} was found, so a new one begins"
        + (f" with {printable(used, 400)}; if that load had other properties, pass them again" if used else "")
    )


def _config_from_resume_point(
    table: BenchmarkTable, config: Config, this_part: ShardLoadRange, start: int, resume_point: ResumePoint
) -> Config | None:
    if resume_point.start_record == this_part.end:
        return None
    first = (
        resume_point.start_record
        if resume_point.start_record == start
        else _round_down_to_batch_boundary(this_part, resume_point.start_record)
    )
    continued = _with_record_range(config, first, this_part.end)
    if resume_point.may_write_records_twice and not config.boolean("force"):
        if table.dataset_manifest is not None and table.dataset_manifest.seed not in (None, config.value("seed")):
            raise _make_cannot_resume_error(
                config, f"was loaded with the seed {table.dataset_manifest.seed}; {_CONFLICTING_SETTING_HINT}"
            )
        continued = continued.with_value("insertcount", str(this_part.end - first), Origin.RESUME_WITH_REPEATED_INSERTS)
    return continued.with_warning(_LOAD_RESTART_WARNING) if this_part.first == first < start else continued


def _with_manifest_properties(config: Config, manifest: Manifest) -> Config:
    """Fill in ``config`` with the settings that the interrupted load saved (``manifest``). Raises ``UsageError`` if the
    two conflict."""
    if not manifest.matches_workload(config) or manifest.workload not in ("", Manifest.from_config(config).workload):
        workload = printable(manifest.workload or "core")
        raise _make_cannot_resume_error(config, f"was loaded by the workload {workload}; name that one")
    if changes := manifest.describe_parameter_changes(config):
        has_tables = make_data_lifecycle(config).tables_listed_in_script
        hint = "start over with load -p dropdata=true" if has_tables else _HINT_TO_LOAD_WITHOUT_RESUME
        raise _make_cannot_resume_error(config, f"was loaded {changes}; {hint}")
    if names := manifest.secret_params_missing_from_config(config):
        raise _make_cannot_resume_error(
            config, f"has not stored the secret value of {' and '.join(names)}; pass it again with -p"
        )
    if (names := manifest.secret_params_changed_since_load(config)) and not config.boolean("force"):
        raise _make_cannot_resume_error(
            config,
            f"was loaded with another value of {names[0]}; --force continues with it, and skips the safety checks",
        )
    values = {**manifest.properties, **manifest.properties_for_load_phase}
    if is_set_by_user(config, "recordcount"):
        del values["recordcount"]
    if config.value("seed") is None and manifest.seed is not None:
        config = config.with_value("seed", str(manifest.seed), Origin.RESUME)
    return manifest.apply_stored_properties(config, values, _CONFLICTING_SETTING_HINT)


def _with_checkpointed_record_range(
    config: Config, matching_parts: list[ShardLoadRange], parts: list[ShardLoadRange]
) -> Config:
    """Take the record range and the batch size from the checkpoints, unless the user has set them."""
    if not is_set_by_user(config, "insertstart") and not is_set_by_user(config, "insertcount"):
        firsts = {part.end: part.first for part in sorted(matching_parts, reverse=True)}
        unfinished = {end: first for end, first in firsts.items() if first_unwritten_record(parts, first) < end}
        if len(unfinished) > 1:
            raise _make_cannot_resume_error(
                config, "has several unfinished loads; choose one by its insertstart and insertcount"
            )
        if len(unfinished or firsts) == 1:
            [(end, first)] = (unfinished or firsts).items()
            config = _with_record_range(config, first, end)
    end = ShardLoadRange.from_config(config).end
    latest = max((part for part in matching_parts if part.end == end), key=lambda part: part.next, default=None)
    if latest is not None and not is_set_by_user(config, "batch.size"):
        config = config.with_value("batch.size", str(latest.batch), Origin.RESUME)
    return config


def _next_record_to_load(
    table: BenchmarkTable, config: Config, this_part: ShardLoadRange, parts: list[ShardLoadRange]
) -> int:
    """Return the record at which this load generator resumes, according to the checkpoints."""
    start = first_unwritten_record(parts, this_part.first)
    begun = [part for part in parts if part.end == this_part.end and part.first <= this_part.first < part.next]
    if start >= this_part.end or (this_part.shards == 1 and start > this_part.first):
        return start
    alike = [part for part in begun if (part.shards, part.batch) == (this_part.shards, this_part.batch)]
    had_workers = any(checkpoint_values(table, "workers") + checkpoint_values(table, "steps"))  # steps allow no --shard
    if begun and not alike and (this_part.shards > 1 or (len(parts) < begun[0].shards and not had_workers)):
        shard, batch = Shard(begun[0].shard, begun[0].shards), begun[0].batch
        raise _make_cannot_resume_error(
            config, f"was loaded with --shard {shard} and batch.size={batch}; use the same values"
        )
    return max((part.next for part in alike if part.shard == this_part.shard), default=this_part.first)


async def _are_all_records_missing(
    driver: Driver | SyncDriver, table: BenchmarkTable, config: Config, part: ShardLoadRange
) -> bool:
    """Return whether all records that this shard has loaded are gone (deleted, lost or expired), judging by a
    sample."""
    written = range(part.record_at_offset(0), part.next, part.shards * part.batch)
    try:
        fraction = await estimate_missing_fraction(driver, make_workload(config, 0), written)
    except ClusterError:
        if await table.is_empty():  # an SQL table may be gone too
            return True
        raise
    return await table.is_empty() if fraction is None else fraction == 1


async def _resume_position_after_data_loss(
    driver: Driver | SyncDriver, table: BenchmarkTable, config: Config, start: int
) -> int:
    """Return the record number at which to resume an interrupted load.

    This is normally the checkpoint, ``start``. It can be earlier if a failover may have lost records that were already
    loaded.
    """
    this_part, workload = ShardLoadRange.from_config(config), make_workload(config, 0)
    margin = intact_records_needed_to_end_scan(RunSettings.from_config(config, "load"))
    if not can_map_record_number_to_key(workload):  # no lookups, so rewrite the records before a lost connection
        spans = (
            read_possibly_lost_record_ranges(table, read_checkpoints(table, config))
            .truncate_at_record(start)
            .written_during_outages
        )
        spans = [span for span in spans if span.stop > this_part.first]
        return _round_down_to_batch_boundary(this_part, spans[0].start - margin) if spans else start
    if not can_detect_lost_records(config, workload) or (start < this_part.end and workload.strict_data is None):
        return start
    records = AcknowledgedRecords(
        this_part, await adapt(workload).undeleted_ranges(driver, table, range(this_part.first, start))
    )
    search, suspects = (
        DataLossScanner(driver, workload, records, margin),
        ranges_to_check_on_resume(table, config, start),
    )
    if workload.strict_data is not None:  # strict verification needs one contiguous range of writes
        holes = await search.find_all(suspects)
        return _round_down_to_batch_boundary(this_part, holes.ranges[0].start) if holes else start
    has_holes = await search.is_any_lost(suspects)
    # Lost records are repaired separately, but a load with nothing to write would not start.
    return (
        _round_down_to_batch_boundary(this_part, records.index_to_record_number(len(records) - 1))
        if has_holes
        else start
    )


def _round_down_to_batch_boundary(part: ShardLoadRange, record: int) -> int:
    """Round a record number down to a multiple of ``batch size * process count``, counted from the load's first record.

    The loading processes take batches round-robin. A load that resumes at such a number gives each record to the same
    process as before.
    """
    return max(part.first, record - (record - part.first) % (part.batch * part.shards))


def _with_record_range(config: Config, first: int, end: int) -> Config:
    config = config.with_value("insertstart", str(first), Origin.RESUME)
    return config.with_value("insertcount", str(end - first), Origin.RESUME)


def _make_cannot_resume_error(config: Config, reason: str) -> UsageError:
    return UsageError(f"--resume: the table {printable(config.text('table'))} {reason}")
