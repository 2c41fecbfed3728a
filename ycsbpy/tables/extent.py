"""Determines which records a table currently holds.

Runs and other tools append records, and runs delete the oldest ones, so the record numbers form a sliding range.
Unacknowledged inserts leave gaps in that range.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config.properties import MAX_COUNT
from ycsbpy.errors import RunError
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.tables.deleted_records import Deleted, deleted_records, deletes
from ycsbpy.tables.description import DROPPING, is_explicit
from ycsbpy.tables.insert_position import exist, first_existing, first_free
from ycsbpy.tables.inserted_records import narrow_gaps, read_gaps
from ycsbpy.tables.loaded_records import may_miss
from ycsbpy.wording import counted
from ycsbpy.workload.core import CoreWorkload, known_gaps, on_records, records_of
from ycsbpy.workload.gaps import Gaps
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.table import Table
    from ycsbpy.tables.work import Report, Work
    from ycsbpy.workload.base import Workload

__all__ = ["Undeleted", "after_deletes", "end_of_records", "on_remaining", "undeleted_records"]

_NEXT = 8
_MAX_GAP_READS = 20_000
"""The maximum reads that a run spends on resolving unacknowledged inserts. Any further gaps are skipped entirely."""


async def end_of_records(driver: Driver | SyncDriver, workload: Workload, known: int) -> int:
    """Return the number after the last record, at least ``known``. This is cheap if the table has not grown."""
    if known + _NEXT > MAX_COUNT or not any(await exist(driver, workload, range(known, known + _NEXT))):
        return known
    return await first_free(driver, workload, known)


def _has_range(config: Config) -> bool:
    return is_explicit(config, "insertstart") or is_explicit(config, "insertcount")


def _no_records_error(table: Table | None, deleted: Deleted, wanted: range, gaps: Gaps) -> RunError:
    if gaps:
        reason = _gaps_line(gaps)
    elif not deleted:
        reason = "it was not loaded, or with other keys"
    elif deleted.kept(wanted):
        reason = "more are missing than runs have deleted"
    else:
        reason = deleted.doubt() or "runs have deleted them"
    return RunError(f"{table or 'the table'} has none of the records to work on: {reason}; load it first")


def _gaps_line(gaps: Gaps) -> str:
    """Return a message about the records skipped because of unacknowledged inserts; empty if there are none."""
    if not gaps:
        return ""
    if all(gap.is_exact for gap in gaps):
        subject = f"{counted(gaps.size, 'record')} {'is' if gaps.size == 1 else 'are'}"
        return f"{subject} in doubt and left out: no insert was acknowledged"
    return f"{gaps.size:,} records are left out: inserts among them were not acknowledged"


async def _records_after_deletes(driver: Driver | SyncDriver, workload: CoreWorkload, deleted: Deleted) -> range:
    """Shift the workload's record range to start at the first undeleted record, even if that record was lost."""
    wanted = records_of(workload)
    start = deleted.first_kept(wanted.start)
    last = known_gaps(workload).only_exact().record_after(start, len(wanted) - 1)
    return range(start, min(last + 1, await first_free(driver, workload, max(start, wanted.stop))))


async def _records_to_delete(
    driver: Driver | SyncDriver, workload: CoreWorkload, deleted: Deleted, config: Config
) -> range:
    """Return the record range for a run that deletes, starting at the oldest existing record.

    If only unacknowledged inserts precede that record, the range includes them, so that they count as deleted too.
    """
    wanted, has_range = records_of(workload), _has_range(config)
    start = deleted.first_kept(wanted.start)
    oldest = await first_existing(driver, workload, start, len(wanted), is_far=not has_range)
    if oldest is None:
        return range(0)
    end = wanted.stop if has_range else await first_free(driver, workload, max(oldest, wanted.stop))
    if sum(gap.max_missing for gap in known_gaps(workload).within(range(start, oldest))) >= oldest - start:
        return range(start, end)
    return range(oldest, end)


async def on_remaining(
    job: Work, report: Report, driver: Driver | SyncDriver, table: Table | None
) -> tuple[Workload, str]:
    """Adjust a run's workload to skip the records that earlier runs have deleted or left in doubt.

    Return the workload, and a notice if its record range has moved. Raises ``RunError`` if no record is left.
    """
    workload = job.workload
    if not isinstance(workload, CoreWorkload):
        return workload, ""
    await read_gaps(driver, table, workload)
    records = wanted = records_of(workload)
    deleted = Deleted()
    if wanted and workload.native_source is not None:
        recorded = await deleted_records(driver, table, workload)
        if deletes(workload):
            records, deleted = await _records_to_delete(driver, workload, recorded, job.config), recorded
        elif recorded and not _has_range(job.config):
            records, deleted = await _records_after_deletes(driver, workload, recorded), recorded
    gaps = await narrow_gaps(driver, workload, records, _MAX_GAP_READS)
    if wanted and not gaps.count_outside(records):
        raise _no_records_error(table, deleted, wanted, gaps)
    if doubt := "; ".join(filter(None, (deleted.doubt(), _gaps_line(gaps)))):
        report(make_problem(ProblemKind.RECORDS_IN_DOUBT, doubt))
    lost = sum(map(known_gaps(workload).count_outside, deleted.kept(range(wanted.start, records.start))))
    if lost and table is not None and table.uses_metadata:
        text = f"the oldest {counted(lost, 'record')} of {table} cannot be found, and no run has recorded such deletes"
        is_allowed = may_miss(job, lost, lost + len(records))
        report(make_problem(ProblemKind.RECORDS_NOT_FOUND, text, 0 if is_allowed else RunError.exit_code))
    if records == wanted:
        remaining = on_records(workload, records, gaps) if gaps else workload
        return remaining, ""
    line = f"earlier runs have changed the table, so this one begins with the records {records[0]:,} to {records[-1]:,}"
    return on_records(workload, records, gaps), line


@dataclass(frozen=True, slots=True)
class Undeleted:
    """The records that a verification must find: one configuration for each record range, minus ``gaps``.

    ``doubt`` is a message about skipped records that may be lost. ``is_suspect`` means that more records are missing
    than a killed run can explain.
    """

    parts: Sequence[Config]
    doubt: str = ""
    is_suspect: bool = False
    gaps: Gaps = field(default_factory=Gaps)


async def undeleted_records(
    driver: Driver | SyncDriver, table: Table, config: Config, notify: Callable[[str], None]
) -> Undeleted:
    """Return the records that must still exist, excluding those that runs have deleted or left in doubt.

    Raises ``RunError`` if none is left.
    """
    workload = make_workload(config, 0)
    if DROPPING in table.metadata or not isinstance(workload, CoreWorkload) or not records_of(workload):
        return Undeleted([config])
    await read_gaps(driver, table, workload)
    wanted, deleted = records_of(workload), await deleted_records(driver, table, workload)
    if _has_range(config) or not deleted:
        parts, doubt = deleted.kept(wanted), deleted.doubt(wanted)
    else:
        parts, doubt = deleted.kept(await _records_after_deletes(driver, workload, deleted)), deleted.doubt()
    gaps = Gaps()
    for part in parts:
        gaps |= await narrow_gaps(driver, workload, part, notify=notify)
    if not (parts := [part for part in parts if gaps.count_outside(part)]):
        raise _no_records_error(table, deleted, wanted, gaps)
    if not deleted:
        return Undeleted([config], _gaps_line(gaps), gaps=gaps)
    if wanted.start < parts[0].start and not doubt:
        config = config.with_warning(f"runs have deleted the records before {parts[0].start:,}")
    line = "; ".join(filter(None, (doubt, _gaps_line(gaps))))
    return Undeleted(
        [_config_for_records(config, part, table) for part in parts], line, deleted.is_suspect and bool(doubt), gaps
    )


def _config_for_records(config: Config, records: range, table: Table) -> Config:
    end = max(records.stop, config.integer("recordcount"))
    for name, value in {"recordcount": end, "insertstart": records.start, "insertcount": len(records)}.items():
        config = config.with_value(name, str(value), f"the deletes from {table}")
    return config


async def after_deletes(driver: Driver | SyncDriver, workload: Workload, previous: Workload) -> Workload:
    """Restrict the workload to the records that the previous phase did not delete. Raises ``RunError`` if none is
    left."""
    if not (isinstance(workload, CoreWorkload) and isinstance(previous, CoreWorkload) and deletes(workload)):
        return workload
    oldest = previous.source.oldest
    records = range(oldest, await first_free(driver, workload, max(oldest, records_of(previous).stop)))
    gaps = await narrow_gaps(driver, workload, records, _MAX_GAP_READS)
    if gaps.count_outside(records):
        return on_records(workload, records, gaps)
    raise RunError("the deletes have emptied the table; load more records, or insert as many as are deleted")
