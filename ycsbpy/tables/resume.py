"""Works out how to resume an interrupted load: with which properties, and from which record.

A resumed load rewrites a few records: those since the last checkpoint, and those that were in flight. Before that, it
rewrites any earlier records that the database has lost (``tables/holes.py``).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.resumed import RESUME_ORIGIN, RESUME_REWRITE_ORIGIN
from ycsbpy.config.settings import RunSettings
from ycsbpy.config.shard import Shard
from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.tables.description import Manifest, is_explicit
from ycsbpy.tables.holes import Acknowledged, HoleSearch, numbers_its_records, stretch_of
from ycsbpy.tables.insert_position import sample_missing_fraction
from ycsbpy.tables.load_parts import Part, first_missing
from ycsbpy.tables.load_progress import stored_parts, stored_suspects, suspects_of_resume
from ycsbpy.tables.refill import can_find_holes, kept_records
from ycsbpy.tables.users import check_not_dropped
from ycsbpy.tables.which_life import lifecycle_for
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.load_proof import Rest
    from ycsbpy.tables.table import Table

__all__ = ["rest_of_load"]

_ADVICE_TO_LOAD_ANEW = "without --resume, a load writes over its records"
_ADVICE_TO_KEEP = "leave it out to continue that load"
_RESTART_WARNING = "--resume: the records that the load had written may be gone, so it begins again"


async def rest_of_load(driver: Driver | SyncDriver, table: Table, config: Config) -> Config | None:
    """Return the configuration that resumes the table's load, or ``None`` if the load is complete.

    A missing table is loaded from the start. Raises ``UsageError`` if resuming could corrupt records.
    """
    await check_not_dropped(table)
    config, manifest = config.without("dropdata"), table.manifest
    if manifest is None:
        if not await table.is_empty():
            raise _resume_error(config, f"has records, but no manifest of their load; {_ADVICE_TO_LOAD_ANEW}")
        return config
    config = _with_manifest(config, manifest)
    stored = stored_parts(table, config)
    parts = [part for part in stored.values() if part is not None]
    await lifecycle_for(config).check_resume(table, config)
    same = [part for part in parts if part.recordcount == config._total_load_count()]  # noqa: SLF001  ours
    if not same:  # machines that share a load may each have their own recordcount
        manifest.taken(config, {"recordcount": manifest.properties["recordcount"]}, _ADVICE_TO_KEEP)
        if None in stored.values():
            raise _resume_error(
                config, "was loaded with another batch.size, insertcount or shard; use the same values as the load"
            )
    config = _with_range(config, same, parts)
    this_part = Part.from_config(config)
    start = min(this_part.end, _next_record(config, this_part, parts))
    if (rest := await lifecycle_for(config).proven_rest(table, this_part, start)) is not None:
        return _config_for_rest(table, config, this_part, start, rest)
    if start > this_part.first:
        if await _are_all_gone(driver, table, config, this_part._replace(next=start)):
            return config.with_warning(_RESTART_WARNING)
        start = await _start_for_holes(driver, table, config, start)
    return None if start == this_part.end else _with_records(config, start, this_part.end)


def _config_for_rest(table: Table, config: Config, this_part: Part, start: int, rest: Rest) -> Config | None:
    if rest.start == this_part.end:
        return None
    first = rest.start if rest.start == start else _turn_of(this_part, rest.start)
    continued = _with_records(config, first, this_part.end)
    if rest.may_rewrite and not config.boolean("force"):
        if table.manifest is not None and table.manifest.seed not in (None, config.value("seed")):
            raise _resume_error(config, f"was loaded with the seed {table.manifest.seed}; {_ADVICE_TO_KEEP}")
        continued = continued.with_value("insertcount", str(this_part.end - first), RESUME_REWRITE_ORIGIN)
    return continued.with_warning(_RESTART_WARNING) if this_part.first == first < start else continued


def _with_manifest(config: Config, manifest: Manifest) -> Config:
    """Return the configuration with the manifest's properties. Raises ``UsageError`` if the two conflict."""
    if not manifest.applies_to(config) or manifest.workload not in ("", Manifest.from_config(config).workload):
        workload = printable(manifest.workload or "core")
        raise _resume_error(config, f"was loaded by the workload {workload}; name that one")
    if changes := manifest.changed_parameters(config):
        raise _resume_error(config, f"was loaded {changes}; {_ADVICE_TO_LOAD_ANEW}")
    if names := manifest.missing_secrets(config):
        raise _resume_error(config, f"has not stored the secret value of {' and '.join(names)}; pass it again with -p")
    if (names := manifest.other_secrets(config)) and not config.boolean("force"):
        raise _resume_error(config, f"was loaded with another value of {names[0]}; --force continues with this one")
    values = {**manifest.properties, **manifest.of_load}
    if is_explicit(config, "recordcount"):
        del values["recordcount"]
    if config.value("seed") is None and manifest.seed is not None:
        config = config.with_value("seed", str(manifest.seed), RESUME_ORIGIN)
    return manifest.taken(config, values, _ADVICE_TO_KEEP)


def _with_range(config: Config, same: list[Part], parts: list[Part]) -> Config:
    """Take the record range and the batch size from the checkpoints, unless the user has set them."""
    if not is_explicit(config, "insertstart") and not is_explicit(config, "insertcount"):
        firsts = {part.end: part.first for part in sorted(same, reverse=True)}
        unfinished = {end: first for end, first in firsts.items() if first_missing(parts, first) < end}
        if len(unfinished) > 1:
            raise _resume_error(config, "has several unfinished loads; choose one by its insertstart and insertcount")
        if len(unfinished or firsts) == 1:
            [(end, first)] = (unfinished or firsts).items()
            config = _with_records(config, first, end)
    end = Part.from_config(config).end
    latest = max((part for part in same if part.end == end), key=lambda part: part.next, default=None)
    if latest is not None and not is_explicit(config, "batch.size"):
        config = config.with_value("batch.size", str(latest.batch), RESUME_ORIGIN)
    return config


def _next_record(config: Config, this_part: Part, parts: list[Part]) -> int:
    """Return the record at which this load generator resumes, according to the checkpoints."""
    start = first_missing(parts, this_part.first)
    begun = [part for part in parts if part.end == this_part.end and part.first <= this_part.first < part.next]
    if start >= this_part.end or (this_part.shards == 1 and start > this_part.first):
        return start
    alike = [part for part in begun if (part.shards, part.batch) == (this_part.shards, this_part.batch)]
    if begun and not alike and (this_part.shards > 1 or len(parts) < begun[0].shards):
        shard, batch = Shard(begun[0].shard, begun[0].shards), begun[0].batch
        raise _resume_error(config, f"was loaded with --shard {shard} and batch.size={batch}; use the same values")
    return max((part.next for part in alike if part.shard == this_part.shard), default=this_part.first)


async def _are_all_gone(driver: Driver | SyncDriver, table: Table, config: Config, part: Part) -> bool:
    """Return whether all records that this part of the load wrote have been deleted, lost or expired."""
    written = range(part.record_at(0), part.next, part.shards * part.batch)
    try:
        fraction = await sample_missing_fraction(driver, make_workload(config, 0), written)
    except ClusterError:
        if await table.is_empty():  # an SQL table may be gone too
            return True
        raise
    return await table.is_empty() if fraction is None else fraction == 1


async def _start_for_holes(driver: Driver | SyncDriver, table: Table, config: Config, start: int) -> int:
    """Return the record at which to resume, moving back from ``start`` if lost records require it.

    The result is usually ``start``, because the job finds and rewrites lost records itself.
    """
    this_part, workload = Part.from_config(config), make_workload(config, 0)
    stretch = stretch_of(RunSettings.from_config(config, "load"))
    if not numbers_its_records(workload):  # no lookups, so rewrite the records before a lost connection
        spans = stored_suspects(table, stored_parts(table, config)).before(start).interruptions
        spans = [span for span in spans if span.stop > this_part.first]
        return _turn_of(this_part, spans[0].start - stretch) if spans else start
    if not can_find_holes(config, workload) or (start < this_part.end and workload.strict_data is None):
        return start
    records = Acknowledged(this_part, await kept_records(driver, table, workload, range(this_part.first, start)))
    search, suspects = HoleSearch(driver, workload, records, stretch), suspects_of_resume(table, config, start)
    if workload.strict_data is not None:  # the log of a load has one range of records
        holes = await search.find_all(suspects)
        return _turn_of(this_part, holes.ranges[0].start) if holes else start
    has_holes = await search.finds_any(suspects)
    return (
        _turn_of(this_part, records.record(len(records) - 1)) if has_holes else start
    )  # a job needs a record to write


def _turn_of(part: Part, record: int) -> int:
    """Round a record number down to the start of its round. In one round, each shard writes one batch."""
    return max(part.first, record - (record - part.first) % (part.batch * part.shards))


def _with_records(config: Config, first: int, end: int) -> Config:
    config = config.with_value("insertstart", str(first), RESUME_ORIGIN)
    return config.with_value("insertcount", str(end - first), RESUME_ORIGIN)


def _resume_error(config: Config, reason: str) -> UsageError:
    return UsageError(f"--resume: the table {printable(config.text('table'))} {reason}")
