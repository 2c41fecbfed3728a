"""Verifies a table: reads each loaded record once, or runs the workload's own checks."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.commands.verify_batches import plan_fast_reads
from ycsbpy.config.settings import WorkloadSettings
from ycsbpy.drivers.columns import ColumnCatalog
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.drivers.registry import DATABASE_TIKV
from ycsbpy.errors import ClusterError, DataIntegrityError, DriverError, Interrupted, RunError, UsageError, YcsbpyError
from ycsbpy.jobs.connection import connect_driver
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.jobs.job import Job, Notify
from ycsbpy.jobs.strict_checks import RecordMismatch, build_data_verification_workload, collect_verification_result
from ycsbpy.jobs.table_queries import fetch_record_ranges_to_verify, fetch_table_config
from ycsbpy.measure.problems import ProblemKind
from ycsbpy.report.storage.overwrite_checks import attach_description_to_paths
from ycsbpy.tables.actions.record_range import RecordsToVerify
from ycsbpy.tables.checks.before_run import check_load_complete, check_workload_data
from ycsbpy.tables.columns import ColumnManager, lengths_of
from ycsbpy.tables.lifecycle.factory import open_table
from ycsbpy.wording import WarningLine, format_count
from ycsbpy.workload.gaps import MissingRecordRanges
from ycsbpy.workload.registry import (
    BANK_TRANSFER_WORKLOAD_NAME,
    CORE_WORKLOAD_NAMES,
    ConfigWithWorkload,
    declared_fields,
    make_workload,
)
from ycsbpy.workload.user_errors import is_defined_by_ycsbpy

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.report.document import Document
    from ycsbpy.workload.base import Workload

FULL_TABLE_READ_PROPERTIES = {
    "requestdistribution": "sequential",
    "readproportion": "1",
    "updateproportion": "0",
    "insertproportion": "0",
    "scanproportion": "0",
    "readmodifywriteproportion": "0",
    "deleteproportion": "0",
    "batch.size": "1",
    "absentreadfraction": "0",
}
"""Properties that make a run read each record once. Callers must also set ``operationcount`` to the record count."""
IGNORED_PROPERTIES = ("stages", "catchup", "maxexecutiontime", "warmuptime", "slo", "slo.abort", "allowmisses")
"""Run properties that verification ignores, because they could skip records, read some twice, or tolerate misses."""


@dataclass(frozen=True, slots=True)
class Verification:
    """The result of verifying a table's records.

    - ``text``: a one-line summary.
    - ``records``: the number of records to check.
    - ``error``: the failure, or ``None`` on success.
    - ``wrong``: the records that have lost an acknowledged write.
    - ``uncertain``: the keys for which more than one value would be correct.

    ``wrong`` and ``uncertain`` are filled only when the table is compared with logs of acknowledged writes.
    """

    text: str
    records: int = 0
    error: YcsbpyError | None = None
    wrong: Sequence[RecordMismatch] = ()
    uncertain: Sequence[str] = ()

    def __str__(self) -> str:
        return self.text


def verify_data(
    database: str,
    config: Config,
    execute_job: Callable[[Job], Document],
    *,
    logs: Sequence[str] = (),
    driver: DriverBase | None = None,
    on_workers: bool = False,
    notify: Notify = lambda _: None,
) -> Verification:
    """Verify that a table's records exist and are correct.

    - ``logs``: files that list acknowledged writes. If given, the table must contain every listed write.
    - ``execute_job``: a callback that runs a benchmark job. Verification uses a read-only job to fetch the records.

    If the workload defines its own data checks and there are no ``logs``, only the workload's checks run. Raises
    ``YcsbpyError`` if one of them fails, or if the job cannot start.
    """
    if logs and on_workers:
        raise UsageError("--log: cannot be used with --workers")
    config = fetch_table_config(database, config, driver=driver, on_workers=on_workers)
    if config.text("workload") not in (*CORE_WORKLOAD_NAMES, BANK_TRANSFER_WORKLOAD_NAME) and not logs:
        if make_workload(config, 0).checks_table:
            for warning in config.warnings:
                notify(WarningLine(warning))
            return Verification(verify_workload_invariants(database, config, notify, driver))
        if isinstance(config, ConfigWithWorkload):
            raise UsageError(f"the {config.text('workload')} has no checks; add one with its decorator check")
    if not config.integer("recordcount") and database == DATABASE_TIKV and driver is None and not on_workers:
        run_blocking(_require_cluster(config))  # its absence would explain the missing count
    config, reads_per_batch = plan_fast_reads(database, config, driver)
    expected_records = RecordsToVerify([config])
    with suppress(ClusterError, DriverError):  # perhaps only workers reach the database; else the job reports it
        expected_records = fetch_record_ranges_to_verify(database, config, notify, driver=driver)
    if logs:  # the logs determine which records must exist
        expected_records = RecordsToVerify([config], unacknowledged_inserts=expected_records.unacknowledged_inserts)
    for warning in expected_records.config_per_record_range[0].warnings:
        notify(WarningLine(warning))
    results = []
    gaps = expected_records.unacknowledged_inserts
    for part in expected_records.config_per_record_range:
        results.append(_verify_record_range(database, part, gaps, execute_job, logs, driver, reads_per_batch))
        if results[-1].error is not None:  # its report must not be replaced by that of the next part
            break
    return _merge_results(results, expected_records)


async def _require_cluster(config: Config) -> None:
    """Raise ``ClusterError`` if there is no TiKV cluster to connect to."""
    async with connect_driver(DATABASE_TIKV, config, lambda _: None, may_start=False, check_access=False):
        pass


def _merge_results(results: Sequence[Verification], expected_records: RecordsToVerify) -> Verification:
    """Combine the verification results for several ranges of a table into one result.

    Verification skips records that earlier runs may have deleted or failed to insert; the combined message mentions
    them first. If more records are missing than those runs recorded, the result has an error about possible data loss.
    """
    texts, error = [result.text for result in results], results[-1].error
    if len(expected_records.config_per_record_range) > 1:
        starts = (part.integer("insertstart") for part in expected_records.config_per_record_range)
        texts = [f"from record {start:,} on, {text}" for start, text in zip(starts, texts, strict=False) if text]
    if error is None and expected_records.is_data_loss_suspected:
        advice = (
            f"-p insertstart={expected_records.config_per_record_range[-1].integer('insertstart')} "
            "verifies only the later ones"
        )
        error = RunError(
            f"{expected_records.skipped_records_message}; that is more than the table's metadata explains, "
            f"so they may be lost ({advice})"
        )
    text = "; ".join(filter(None, (expected_records.skipped_records_message, *texts)))
    return replace(results[-1], text=text, records=sum(result.records for result in results), error=error)


def _verify_record_range(
    database: str,
    config: Config,
    gaps: MissingRecordRanges,
    execute_job: Callable[[Job], Document],
    logs: Sequence[str],
    driver: DriverBase | None,
    reads_per_batch: int,
) -> Verification:
    workload, config = (
        build_data_verification_workload(logs, _config_for_full_read(config), gaps)
        if logs
        else (None, _config_for_full_read(config))
    )
    settings = WorkloadSettings.from_config(config)
    excluded = (
        MissingRecordRanges()
        if logs
        else gaps.clip_to_range(range(settings.insertstart, settings.insertstart + settings.insertcount))
    )
    count = settings.insertcount - excluded.record_count
    config = config.with_value("operationcount", str(count), "verify data")
    job = Job.from_config("run", database, config, driver=driver, workload=workload)
    job = replace(
        job,
        needs_existing_data=True,
        skipped_records=excluded,
        reads_per_batch=reads_per_batch,
        extra_input_files=tuple(attach_description_to_paths("the log of writes", *logs)),
    )
    document, count = execute_job(job), job.settings.shard.operations_in_shard(count)
    if workload is None or workload.strict_data is None:
        text = _format_record_counts(document, count) if document.phases and not document.phases[-1].stopped_by else ""
        return Verification(text, count, _find_data_verification_error(check_all_records_read, document, count))
    result, first = collect_verification_result(workload.strict_data), config.integer("insertstart")
    error, part = (
        _find_data_verification_error(result.raise_if_failed, document, count),
        f", from record {first:,} on" if first else "",
    )
    text = "" if error else f"no acknowledged write is lost; {format_count(count, 'record')} checked{part}"
    return Verification(text, count, error, result.wrong_records, result.keys_with_ambiguous_last_write)


def verify_workload_invariants(
    database: str, config: Config, notify: Notify = lambda _: None, driver: DriverBase | None = None
) -> str:
    """Run the workload's own checks of its table, and return their result. Raises ``DataIntegrityError`` if one
    fails."""
    workload = make_workload(config, config.optional_integer("seed") or 0)

    async def check() -> str:
        async with connect_driver(database, config, notify, may_start=False, existing_driver=driver) as opened:
            if driver is None and not opened.keeps_data:
                raise ClusterError(f"{opened.name} keeps no data between commands, so there is nothing to verify")
            if driver is None and not is_defined_by_ycsbpy(workload.draw):
                await _read_columns_of_class(opened, config, workload)
            if workload.describes_table:
                await check_load_complete(opened, config)
            return await check_workload_data(opened, config, workload, notify)

    with force_leader_reads():
        return run_blocking(check())


async def _read_columns_of_class(driver: DriverBase, config: Config, workload: Workload) -> None:
    """Make an SQL driver read the columns of a user's class, as it does in a run."""
    table = open_table(driver, config, workload.table)
    if table is None or not isinstance(table.catalog, ColumnCatalog):
        return
    with suppress(ClusterError):  # it only has the spelling of the fields
        await table.refresh_metadata()
    await ColumnManager(table, table.catalog, config, lengths_of(declared_fields(workload)), is_run=True).refresh()


def _config_for_full_read(config: Config) -> Config:
    if not config.integer("recordcount"):
        raise UsageError("recordcount is not set; write the number of loaded records as -p recordcount=N")
    for name, text in FULL_TABLE_READ_PROPERTIES.items():
        config = config.with_value(name, text, "verify data")
    return config.without(*IGNORED_PROPERTIES, "core_workload_insertion_retry_limit")  # it would prevent the engine


def _find_data_verification_error(
    check: Callable[[Document, int], object], document: Document, count: int
) -> YcsbpyError | None:
    try:
        check(document, count)
    except YcsbpyError as error:
        explaining = (ProblemKind.LOAD_UNFINISHED, ProblemKind.OTHER_KEYS, ProblemKind.RECORDS_EXPIRE)
        reasons = [problem.text for problem in document.problems if problem.kind in explaining]
        return (
            DataIntegrityError(f"{reasons[0]}; {error}") if reasons and isinstance(error, DataIntegrityError) else error
        )
    return next((problem.error() for problem in document.problems if problem.exit_code), None)


def _format_record_counts(document: Document, count: int) -> str:
    """Summarize how many of ``count`` records were found, wrong, missing or unreadable."""
    phase = document.phases[-1]
    ended, wrong = phase.accounting, phase.integrity_violations
    good = f"{ended.ok:,} of {format_count(count, 'record')} {'is' if count == 1 else 'are'}"
    missing, unread = f"{ended.not_found:,} missing", f"{ended.failed - wrong:,} could not be read"
    if wrong or phase.integrity_missing:
        return f"{good} correct, {missing}, {wrong:,} wrong, {unread}"
    return f"{good} there, {missing}, {unread}"


def check_all_records_read(document: Document, expected: int) -> int:
    """Check that the run has read all ``expected`` records, and return their number.

    Raises ``DataIntegrityError`` if a record is missing or wrong, ``ClusterError`` if one could not be read, and
    ``Interrupted`` if the run was interrupted.
    """
    if not document.phases:
        raise Interrupted("interrupted before the first record was read")
    phase = document.phases[-1]
    ended = phase.accounting
    if phase.integrity_violations or ended.not_found:
        example = f"; the first: {phase.integrity_example}" if phase.integrity_example else ": they are missing"
        wrong = ended.not_found + phase.integrity_violations
        raise DataIntegrityError(
            f"{format_count(wrong, 'record')} {'is' if wrong == 1 else 'are'} not as loaded{example}"
        )
    if phase.stopped_by == "interrupt":
        raise Interrupted(f"interrupted after {ended.done:,} of {format_count(expected, 'record')}, all as loaded")
    if ended.ok != expected:
        first = f": {phase.errors[0].error}" if phase.errors else ""
        raise ClusterError(f"{format_count(expected - ended.ok, 'record')} could not be read{first}")
    return ended.ok
