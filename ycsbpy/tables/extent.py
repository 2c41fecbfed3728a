"""Finds the records that a table holds now. Runs and other tools add records after the loaded ones, and runs delete
the oldest ones, so the numbers of the records are a range that moves."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.properties import MAX_COUNT
from ycsbpy.errors import RunError
from ycsbpy.measure.problems import Problem
from ycsbpy.tables.deleted_records import Deleted, deleted_records, deletes
from ycsbpy.tables.description import DELETES, DROPPING, is_explicit
from ycsbpy.tables.insert_position import exist, first_existing, first_free
from ycsbpy.tables.loaded_records import NOT_FOUND, may_miss
from ycsbpy.wording import counted
from ycsbpy.workload.core import CoreWorkload, on_records, records_of
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.table import Table
    from ycsbpy.tables.work import Report, Work
    from ycsbpy.workload.base import Workload

__all__ = ["Undeleted", "after_deletes", "end_of_records", "on_remaining", "undeleted_records"]

_NEXT = 8


async def end_of_records(driver: Driver | SyncDriver, workload: Workload, known: int) -> int:
    """The number after the last record, at least ``known``. If the table has not grown, this takes only a few reads."""
    if known + _NEXT > MAX_COUNT or not any(await exist(driver, workload, range(known, known + _NEXT))):
        return known
    return await first_free(driver, workload, known)


def _has_range(config: Config) -> bool:
    return is_explicit(config, "insertstart") or is_explicit(config, "insertcount")


def _none_left(table: Table | None, deleted: Deleted, wanted: range) -> RunError:
    if not deleted:
        reason = "it was not loaded, or with other keys"
    elif deleted.kept(wanted):
        reason = "more are missing than runs have deleted"
    else:
        reason = deleted.doubt() or "runs have deleted them"
    return RunError(f"{table or 'the table'} has none of the records to work on: {reason}; load it first")


async def _moved(driver: Driver | SyncDriver, workload: CoreWorkload, deleted: Deleted) -> range:
    """As many records as the workload asks for, from the first one that no run has deleted. It may be lost."""
    wanted = records_of(workload)
    start = deleted.first_kept(wanted.start)
    return range(start, min(start + len(wanted), await first_free(driver, workload, max(start, wanted.stop))))


async def _to_delete(driver: Driver | SyncDriver, workload: CoreWorkload, deleted: Deleted, config: Config) -> range:
    """All records, from the oldest one that exists."""
    wanted, has_range = records_of(workload), _has_range(config)
    oldest = await first_existing(driver, workload, deleted.first_kept(wanted.start), len(wanted), is_far=not has_range)
    if oldest is None:
        return range(0)
    return range(oldest, wanted.stop if has_range else await first_free(driver, workload, max(oldest, wanted.stop)))


async def on_remaining(
    job: Work, report: Report, driver: Driver | SyncDriver, table: Table | None
) -> tuple[Workload, str]:
    """Return the workload of a run without the records that earlier runs have deleted, and a line that says so if
    there are such. Raises ``RunError`` if no record is left."""
    workload = job.workload
    if not isinstance(workload, CoreWorkload) or workload.native_source is None or not records_of(workload):
        return workload, ""
    wanted, deleted = records_of(workload), await deleted_records(driver, table, workload)
    if deletes(workload):
        records = await _to_delete(driver, workload, deleted, job.config)
    elif deleted and not _has_range(job.config):
        records = await _moved(driver, workload, deleted)
    else:
        return workload, ""
    if not records:
        raise _none_left(table, deleted, wanted)
    if doubt := deleted.doubt():
        report(Problem("Records in doubt", doubt))
    lost = sum(map(len, deleted.kept(range(wanted.start, records.start))))
    if lost and table is not None and table.keeps_notes:
        text = f"the oldest {counted(lost, 'record')} of {table} cannot be found, and no run has noted such deletes"
        is_allowed = may_miss(job, lost, lost + len(records))
        report(Problem(NOT_FOUND, text, 0 if is_allowed else RunError.exit_code))
    if records == wanted:
        return workload, ""
    line = f"earlier runs have changed the table, so this one begins with the records {records[0]:,} to {records[-1]:,}"
    return on_records(workload, records), line


@dataclass(frozen=True, slots=True)
class Undeleted:
    """What a verification must find: a configuration for each range of records. ``doubt`` is a line about records
    that are left out although they may be lost, and ``is_suspect`` that of ``Deleted``."""

    parts: Sequence[Config]
    doubt: str = ""
    is_suspect: bool = False


async def undeleted_records(driver: Driver | SyncDriver, table: Table, config: Config) -> Undeleted:
    """The records of a configuration, without those that runs have deleted. Raises ``RunError`` if none is left."""
    workload = make_workload(config, 0)
    if DELETES not in table.notes or DROPPING in table.notes or not isinstance(workload, CoreWorkload):
        return Undeleted([config])
    wanted, deleted = records_of(workload), await deleted_records(driver, table, workload)
    if not wanted or not deleted:
        return Undeleted([config])
    if _has_range(config):
        parts, doubt = deleted.kept(wanted), deleted.doubt(wanted)
    else:
        parts, doubt = deleted.kept(await _moved(driver, workload, deleted)), deleted.doubt()
    if not parts:
        raise _none_left(table, deleted, wanted)
    if wanted.start < parts[0].start and not doubt:
        config = config.with_warning(f"runs have deleted the records before {parts[0].start:,}")
    return Undeleted([_on(config, part, table) for part in parts], doubt, deleted.is_suspect and bool(doubt))


def _on(config: Config, records: range, table: Table) -> Config:
    end = max(records.stop, config.integer("recordcount"))
    for name, value in {"recordcount": end, "insertstart": records.start, "insertcount": len(records)}.items():
        config = config.with_value(name, str(value), f"the deletes from {table}")
    return config


async def after_deletes(driver: Driver | SyncDriver, workload: Workload, before: Workload) -> Workload:
    """Return the workload on the records that the phase ``before`` has left. Raises ``RunError`` if there are none."""
    if not (isinstance(workload, CoreWorkload) and isinstance(before, CoreWorkload) and deletes(workload)):
        return workload
    oldest = before.source.oldest
    if records := range(oldest, await first_free(driver, workload, max(oldest, records_of(before).stop))):
        return on_records(workload, records)
    raise RunError("the deletes have emptied the table; load more records, or insert as many as are deleted")
