"""Determines which records a table currently holds.

Records are numbered in sequence. Workloads insert at the high end and delete at the low end, so the existing numbers
form a sliding range. Failed inserts leave gaps in that range.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS
from ycsbpy.errors import RunError
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.tables.checks.before_run import are_missing_records_allowed
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.metadata.manifest import DROP_IN_PROGRESS_KEY, is_set_by_user
from ycsbpy.tables.progress.deletes import DeletedRanges, has_deletes, read_deleted_ranges
from ycsbpy.tables.progress.inserts import resolve_unacknowledged_inserts, restore_insert_tracking_state
from ycsbpy.tables.records.lookup import (
    estimate_missing_fraction,
    first_existing_record,
    first_unused_record,
    records_exist,
)
from ycsbpy.wording import format_count
from ycsbpy.workload.core import CoreWorkload, initial_record_range, possibly_missing_records, with_record_range
from ycsbpy.workload.gaps import MissingRecordRanges
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.job_view import ProblemCallback, ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_NUM_PROBES_FOR_NEW_RECORDS = 8
_MAX_UNACKED_INSERTS_TO_CHECK = 20_000
"""The maximum number of records to read before a run, to learn whether earlier unacknowledged inserts were applied. The
run skips any uncertain records beyond this limit."""


async def find_end_of_records(driver: Driver | SyncDriver, workload: Workload, known_count: int) -> int:
    """Return the table's highest record number plus one, searching upward from ``known_count``. This takes only a few
    reads if no records were added."""
    if known_count + _NUM_PROBES_FOR_NEW_RECORDS > MAX_RECORDS_OR_OPERATIONS or not any(
        await records_exist(driver, workload, range(known_count, known_count + _NUM_PROBES_FOR_NEW_RECORDS))
    ):
        return known_count
    return await first_unused_record(driver, workload, known_count)


def _is_record_range_set_by_user(config: Config) -> bool:
    return is_set_by_user(config, "insertstart") or is_set_by_user(config, "insertcount")


def _no_records_error(
    table: BenchmarkTable | None, deleted: DeletedRanges, wanted: range, gaps: MissingRecordRanges
) -> RunError:
    if gaps:
        reason = _format_unacknowledged_inserts(gaps)
    elif table is not None and table.dataset_manifest is not None and table.dataset_manifest.ttl:
        reason = f"they were loaded with tikv.ttl={table.dataset_manifest.ttl}"
    elif not deleted:
        reason = "it was not loaded, or with other keys"
    elif deleted.undeleted_subranges(wanted):
        reason = "more are missing than runs have deleted"
    else:
        reason = deleted.describe_unconfirmed_deletes() or "runs have deleted them"
    return RunError(f"{table or 'the table'} has none of the records to work on: {reason}; load it first")


def _format_unacknowledged_inserts(gaps: MissingRecordRanges) -> str:
    """Return a message about the records skipped because of unacknowledged inserts; empty if there are none."""
    if not gaps:
        return ""
    if all(gap.has_only_unacked_inserts for gap in gaps):
        subject = f"{format_count(gaps.record_count, 'record')} {'is' if gaps.record_count == 1 else 'are'}"
        return f"{subject} in doubt and left out: no insert was acknowledged"
    return f"{gaps.record_count:,} records are left out: inserts among them were not acknowledged"


async def _record_range_after_deletes(
    driver: Driver | SyncDriver, workload: CoreWorkload, deleted: DeletedRanges
) -> range:
    """Return the range of record numbers that a run should use, given that earlier runs have deleted the oldest
    records.

    Only deletes recorded in the metadata are skipped. Records that are missing for another reason stay in the range, so
    that data loss is noticed.
    """
    wanted = initial_record_range(workload)
    start = deleted.first_undeleted_record(wanted.start)
    last = (
        possibly_missing_records(workload).fully_unacknowledged_ranges().advance_skipping_gaps(start, len(wanted) - 1)
    )
    return range(start, min(last + 1, await first_unused_record(driver, workload, max(start, wanted.stop))))


async def _records_to_delete(
    driver: Driver | SyncDriver, workload: CoreWorkload, deleted: DeletedRanges, config: Config
) -> range:
    """Return the range of record numbers that a run may delete.

    It normally starts at the oldest existing record. It also covers any failed inserts just before that record, so that
    it begins exactly where the previous run's deletes ended.
    """
    wanted, has_range = initial_record_range(workload), _is_record_range_set_by_user(config)
    start = deleted.first_undeleted_record(wanted.start)
    oldest = await first_existing_record(driver, workload, start, len(wanted), search_beyond=not has_range)
    if oldest is None:
        return range(0)
    end = wanted.stop if has_range else await first_unused_record(driver, workload, max(oldest, wanted.stop))
    if (
        sum(
            gap.max_missing_record_count
            for gap in possibly_missing_records(workload).clip_to_range(range(start, oldest))
        )
        >= oldest - start
    ):
        return range(start, end)
    return range(oldest, end)


async def _without_unloaded_neighbours(
    driver: Driver | SyncDriver, workload: CoreWorkload, config: Config
) -> CoreWorkload:
    """Keep a run within the user's range if the table lacks the records around it, which its original would request."""
    if not workload.settings.original or not _is_record_range_set_by_user(config):
        return workload
    wanted, first = initial_record_range(workload), config.integer("insertstart")
    given = range(first, first + (config.optional_integer("insertcount") or wanted.stop - first))
    for neighbours in filter(None, (range(wanted.start, given.start), range(given.stop, wanted.stop))):
        if await estimate_missing_fraction(driver, workload, neighbours):
            return with_record_range(workload, given, MissingRecordRanges())
    return workload


async def limit_run_to_existing_records(
    job: ReadOnlyJobView,
    workload: CoreWorkload,
    report: ProblemCallback,
    driver: Driver | SyncDriver,
    table: BenchmarkTable | None,
) -> tuple[CoreWorkload, str]:
    """Adjust a run's workload to skip deleted records, and records whose inserts were never acknowledged.

    Return the adjusted workload and a message for the user, which may be empty. Raises ``RunError`` if no record is
    left.
    """
    await restore_insert_tracking_state(driver, table, workload)
    workload = await _without_unloaded_neighbours(driver, workload, job.config)
    records = wanted = initial_record_range(workload)
    deleted = DeletedRanges()
    if wanted and workload.native_source is not None:
        recorded = await read_deleted_ranges(driver, table, workload)
        if has_deletes(workload):
            records, deleted = await _records_to_delete(driver, workload, recorded, job.config), recorded
        elif recorded and not _is_record_range_set_by_user(job.config):
            records, deleted = await _record_range_after_deletes(driver, workload, recorded), recorded
    gaps = await resolve_unacknowledged_inserts(driver, workload, records, _MAX_UNACKED_INSERTS_TO_CHECK)
    if wanted and not gaps.count_records_outside_gaps(records):
        raise _no_records_error(table, deleted, wanted, gaps)
    if doubt := "; ".join(filter(None, (deleted.describe_unconfirmed_deletes(), _format_unacknowledged_inserts(gaps)))):
        report(make_problem(ProblemKind.RECORDS_IN_DOUBT, doubt))
    lost = sum(
        map(
            possibly_missing_records(workload).count_records_outside_gaps,
            deleted.undeleted_subranges(range(wanted.start, records.start)),
        )
    )
    if lost and table is not None and table.uses_metadata:
        text = (
            f"the oldest {format_count(lost, 'record')} of {table} cannot be found, "
            "and no run has recorded such deletes"
        )
        is_allowed = are_missing_records_allowed(job, lost, lost + len(records))
        report(make_problem(ProblemKind.RECORDS_NOT_FOUND, text, is_warning=is_allowed))
    if records == wanted:
        remaining = with_record_range(workload, records, gaps) if gaps else workload
        return remaining, ""
    line = f"earlier runs have changed the table, so this one begins with the records {records[0]:,} to {records[-1]:,}"
    return with_record_range(workload, records, gaps), line


@dataclass(frozen=True, slots=True)
class RecordsToVerify:
    """The records that ``ycsbpy verify data`` must find in a table.

    - ``config_per_record_range``: one configuration for each range of records to read.
    - ``skipped_records_message``: a message about the records that are skipped because they may or may not exist.
    - ``is_data_loss_suspected``: whether more records are missing than the deletes of earlier runs are likely to
      explain.
    - ``unacknowledged_inserts``: the record ranges to skip because their inserts were never acknowledged.
    """

    config_per_record_range: Sequence[Config]
    skipped_records_message: str = ""
    is_data_loss_suspected: bool = False
    unacknowledged_inserts: MissingRecordRanges = field(default_factory=MissingRecordRanges)


async def find_records_to_verify(
    driver: Driver | SyncDriver, table: BenchmarkTable, config: Config, notify: Callable[[str], None]
) -> RecordsToVerify:
    """Return the records that a verification must find in the table. Deleted records and unacknowledged inserts are
    excluded.

    Raises ``RunError`` if no record is left.
    """
    workload = adapt(make_workload(config, 0)).core
    if DROP_IN_PROGRESS_KEY in table.metadata or workload is None or not initial_record_range(workload):
        return RecordsToVerify([config])
    await restore_insert_tracking_state(driver, table, workload)
    wanted, deleted = initial_record_range(workload), await read_deleted_ranges(driver, table, workload)
    if _is_record_range_set_by_user(config) or not deleted:
        parts, doubt = deleted.undeleted_subranges(wanted), deleted.describe_unconfirmed_deletes(wanted)
    else:
        parts, doubt = (
            deleted.undeleted_subranges(await _record_range_after_deletes(driver, workload, deleted)),
            deleted.describe_unconfirmed_deletes(),
        )
    gaps = MissingRecordRanges()
    for part in parts:
        gaps |= await resolve_unacknowledged_inserts(driver, workload, part, notify=notify)
    if not (parts := [part for part in parts if gaps.count_records_outside_gaps(part)]):
        raise _no_records_error(table, deleted, wanted, gaps)
    if not deleted:
        return RecordsToVerify([config], _format_unacknowledged_inserts(gaps), unacknowledged_inserts=gaps)
    if wanted.start < parts[0].start and not doubt:
        config = config.with_warning(f"runs have deleted the records before {parts[0].start:,}")
    line = "; ".join(filter(None, (doubt, _format_unacknowledged_inserts(gaps))))
    return RecordsToVerify(
        [_limit_config_to_record_range(config, part, table) for part in parts],
        line,
        deleted.has_unexplained_missing_records and bool(doubt),
        gaps,
    )


def _limit_config_to_record_range(config: Config, records: range, table: BenchmarkTable) -> Config:
    end = max(records.stop, config.integer("recordcount"))
    for name, value in {"recordcount": end, "insertstart": records.start, "insertcount": len(records)}.items():
        config = config.with_value(name, str(value), f"the deletes from {table}")
    return config


async def workload_without_deleted_records(
    driver: Driver | SyncDriver, workload: Workload, previous: Workload
) -> Workload:
    """Restrict the workload to the records that the previous phase did not delete. Raises ``RunError`` if none is
    left."""
    core, earlier = adapt(workload).core, adapt(previous).core
    if core is None or earlier is None or not has_deletes(core):
        return workload
    oldest = earlier.source.oldest_live_record
    records = range(oldest, await first_unused_record(driver, core, max(oldest, initial_record_range(earlier).stop)))
    gaps = await resolve_unacknowledged_inserts(driver, core, records, _MAX_UNACKED_INSERTS_TO_CHECK)
    if gaps.count_records_outside_gaps(records):
        return with_record_range(core, records, gaps)
    raise RunError("the deletes have emptied the table; load more records, or insert as many as are deleted")
