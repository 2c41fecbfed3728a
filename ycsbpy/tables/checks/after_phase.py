"""Detects data loss after a load or run: a table that has vanished, or missing records that the workload did not
delete."""

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.measure.facts import count_misses
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.ops import OpKind
from ycsbpy.tables.checks.before_run import are_missing_records_allowed
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.records.lookup import estimate_missing_fraction, first_unused_record
from ycsbpy.workload.core import CoreWorkload, get_insert_tracker, initial_record_range, next_record_to_delete

if TYPE_CHECKING:
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.measure.summary import Summary
    from ycsbpy.tables.job_view import ReadOnlyJobView
    from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_DATA_LOSS_CHECK_TIMEOUT_S = 10.0
_DATA_LOSS_CHECK_SAMPLE_SIZE = 1000


async def detect_data_loss(
    job: ReadOnlyJobView,
    driver: Driver | SyncDriver,
    table: BenchmarkTable | None,
    workload: Workload,
    summary: Summary,
) -> Problem | None:
    """Check for missing data after a load or run. Return a problem if records have vanished without being deleted by
    the workload, if the run tried to delete more records than existed, or if a scenario's load wrote nothing."""
    adapter = adapt(workload)
    with suppress(ClusterError, TimeoutError):  # the phase itself reports what is wrong with the database
        async with asyncio.timeout(_DATA_LOSS_CHECK_TIMEOUT_S):
            if table is not None and await _was_table_emptied(job, table, adapter, summary):
                text = f"{table} was dropped or emptied during this {job.command}; load it again"
                return make_problem(ProblemKind.TABLE_LOST, text)
            if job.command == "load" and await adapter.tables.has_loaded_nothing(table, summary):
                text = f"no call of {' or '.join(summary.by_kind)} wrote anything; --dry-run shows the calls"
                is_allowed = are_missing_records_allowed(job, summary.accounting.ok, summary.accounting.ok)
                return make_problem(ProblemKind.NOTHING_WRITTEN, text, is_warning=is_allowed)
            if job.command == "run" and adapter.core is not None and adapter.deletes_oldest_records:
                return _detect_more_deletes_than_records(adapter.core, summary) or await _detect_vanished_records(
                    job, driver, adapter.core, summary
                )
    return None


async def _was_table_emptied(
    job: ReadOnlyJobView, table: BenchmarkTable, adapter: WorkloadAdapter, summary: Summary
) -> bool:
    """Return whether another program emptied the table during the load or run.

    The table itself must be queried, because other programs leave ycsbpy's metadata intact.
    """
    if (
        table.is_lost
        or adapter.core is None
        or adapter.deletes_oldest_records
        or are_missing_records_allowed(job, 1, 1)
    ):
        return False
    has_signs = summary.accounting.not_found or any(one.error == "no_such_table" for one in summary.errors)
    has_lasting_records = table.dataset_manifest is not None and not table.dataset_manifest.ttl
    return bool(has_signs and summary.accounting.ok and has_lasting_records) and await table.is_empty()


def _detect_more_deletes_than_records(workload: CoreWorkload, summary: Summary) -> Problem | None:
    """Return a problem if the run kept deleting after no record was left. Many databases report that as a success."""
    inserted = max(workload.source.issued_insert_count, _count_affected_records(summary, OpKind.INSERT))
    excess = (
        _count_affected_records(summary, OpKind.DELETE)
        - summary.short_batch
        - len(initial_record_range(workload))
        - inserted
    )
    if excess <= 0:
        return None
    text = f"at least {excess:,} deletes had no record left to delete; load more records, or run fewer operations"
    return make_problem(ProblemKind.TABLE_EMPTIED, text)


def _count_affected_records(summary: Summary, kind: OpKind) -> int:
    names = (kind.name, kind.batch.name)
    return sum(ended.done for name, ended in summary.by_kind.items() if name in names) * summary.batch


def _count_ops_on_uninserted_records(workload: CoreWorkload) -> int:
    """Return the number of operations that accessed a record whose insert had failed.

    Their "not found" results do not indicate data loss. Most are deletes, which try every record number in order.
    """
    results = get_insert_tracker(workload)
    results.update_from_finished_inserts()
    passed_gaps = results.unacked_inserts_of_this_job().clip_to_range(range(next_record_to_delete(workload)))
    return workload.source.missing_record_access_count + sum(gap.max_missing_record_count for gap in passed_gaps)


async def _detect_vanished_records(
    job: ReadOnlyJobView, driver: Driver | SyncDriver, workload: CoreWorkload, summary: Summary
) -> Problem | None:
    """Return an error to report if a run's "not found" results suggest data loss; otherwise ``None``.

    Some are normal: each delete can race with one read from every other client. Data loss is reported if such races
    cannot explain them all, or if a sampled record is missing although it was never deleted.
    """
    not_found, lookups = count_misses(summary.by_kind)
    not_found += summary.empty_reads
    misses = not_found - _count_ops_on_uninserted_records(workload)
    if are_missing_records_allowed(job, misses, lookups):
        return None
    overtaken = _count_affected_records(summary, OpKind.DELETE) * (summary.clients - 1)
    if are_missing_records_allowed(job, misses - overtaken, lookups):
        oldest, end = next_record_to_delete(workload), initial_record_range(workload).stop
        may_have_unknown_gaps = bool(summary.errors) and job.settings.shard.count > 1  # those of the other shards
        if oldest >= end and not may_have_unknown_gaps:
            end = await first_unused_record(driver, workload, oldest)
        if not await estimate_missing_fraction(driver, workload, range(oldest, end), _DATA_LOSS_CHECK_SAMPLE_SIZE):
            return None
    text = f"{not_found:,} of {lookups:,} operations found no record, and the run's deletes do not explain that"
    return make_problem(ProblemKind.RECORDS_NOT_FOUND, f"{text}; ycsbpy verify data counts the missing records")
