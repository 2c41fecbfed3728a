"""Checks with a few reads that a table has the records that a run expects, and explains any that are missing."""

import asyncio
from contextlib import suppress
from math import ceil
from typing import TYPE_CHECKING

from ycsbpy.config.settings import allowed_misses, database_may_evict_records
from ycsbpy.config.values import printable
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.errors import ClusterError, DataIntegrityError, NotSupportedError, RunError, UsageError
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.ops import OpKind, Phase
from ycsbpy.tables.heartbeat import check_not_dropped
from ycsbpy.tables.lifecycle.factory import adapt, open_table
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY
from ycsbpy.tables.progress.checkpoints import read_checkpoints, read_possibly_lost_record_ranges
from ycsbpy.tables.records.lookup import RECORD_SAMPLE_SIZE, estimate_missing_fraction, records_exist
from ycsbpy.tables.scenarios.catalog import ScenarioTableGroup
from ycsbpy.tables.state import LoadStatus, read_table_state
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.tables.job_view import ProblemCallback, ReadOnlyJobView
    from ycsbpy.tables.state import TableLoadState
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload


_RECORDS_EXIST_CHECK_TIMEOUT_S = 5.0
_SAMPLE_SIZE_FOR_UNFINISHED_LOAD = 256
_EMPTY_TABLE_CHECK_SAMPLE_SIZE = 5


def are_missing_records_allowed(job: ReadOnlyJobView, missing: float, count: int) -> bool:
    """Return whether this many missing records, out of ``count`` in total, are acceptable. They are if the
    ``allowmisses`` setting covers them, or if records have a TTL."""
    return allowed_misses(job.config).allows(ceil(missing), count) or bool(job.config.integer("tikv.ttl"))


async def check_expected_records_exist(
    job: ReadOnlyJobView,
    report: ProblemCallback,
    driver: Driver | SyncDriver,
    table: BenchmarkTable | None,
    records: range,
) -> None:
    """Check before a run that the table has the expected records, and pass any problems to ``report``.

    An unfinished load or a different key format raises ``RunError`` instead. If the run went ahead, it would blame the
    database for the records that it cannot find.
    """
    with suppress(ClusterError, TimeoutError):  # the run itself reports what is wrong with the cluster
        async with asyncio.timeout(_RECORDS_EXIST_CHECK_TIMEOUT_S):
            if table is not None:
                _warn_if_records_expire(job, report, table)
                await _check_load_state(job, report, driver, table, records)
                if database_may_evict_records(job.config) and table.uses_metadata and table.dataset_manifest is None:
                    text = f"{table} has none; if the cache has evicted it, set the properties as for the load"
                    report(
                        make_problem(
                            ProblemKind.NO_DESCRIPTION, f"{text} (now recordcount={job.config.integer('recordcount')})"
                        )
                    )
            scans = job.expects_all_records_to_exist and OpKind.SCAN.name in job.workload.operation_names(Phase.RUN)
            if scans or adapt(job.workload).deletes_oldest_records:
                await _check_record_sample(job, report, driver, records)


def _warn_if_records_expire(job: ReadOnlyJobView, report: ProblemCallback, table: BenchmarkTable) -> None:
    """Explain the missing records in advance to a verification, and to a run that has no TTL of its own."""
    manifest = table.dataset_manifest
    if manifest is not None and manifest.ttl and (job.needs_existing_data or not job.config.integer("tikv.ttl")):
        text = f"{table} was loaded with tikv.ttl={manifest.ttl}, so its records may have expired"
        report(make_problem(ProblemKind.RECORDS_EXPIRE, text))


async def are_all_records_missing(job: ReadOnlyJobView, driver: Driver | SyncDriver, records: range) -> bool:
    """Return whether a few sample reads find none of the records that should have been loaded.

    Only workloads with inserts are checked, because they could read their own new records and never notice a missing
    load. For other workloads, return false.
    """
    if job.expects_all_records_to_exist and job.workload.appends_from:
        with suppress(ClusterError, TimeoutError):
            async with asyncio.timeout(_RECORDS_EXIST_CHECK_TIMEOUT_S):
                return (
                    await estimate_missing_fraction(driver, job.workload, records, _EMPTY_TABLE_CHECK_SAMPLE_SIZE) == 1
                )
    return False


async def _check_load_state(
    job: ReadOnlyJobView, report: ProblemCallback, driver: Driver | SyncDriver, table: BenchmarkTable, records: range
) -> None:
    """Report a problem, or raise ``RunError``, if the table is not completely loaded.

    In a multi-process run, process 0 may truncate and refill the tables during setup. The other processes could see
    them empty, so they check only the saved load progress.
    """
    inspect_tables = table.uses_metadata and job.settings.shard.index == 0
    _check_schema_is_unchanged(job, report, table)
    state = await read_table_state(table, job.config, records, inspect_tables=inspect_tables)
    if state.status is LoadStatus.CREATED_BY_SOMEONE_ELSE:
        text, is_empty = f"{state.problem_message}, and the run takes the data as they are", await table.is_empty()
        if is_empty and isinstance(table.catalog, ScenarioTableGroup) and state.ownership is not None:
            consequence = "and there are no rows (--ignore-manifest runs all the same)"
            text = str(await table.catalog.inventory.ownership_error(state.ownership, consequence))
        _report_or_raise(job, report, make_problem(ProblemKind.NOT_LOADED, text), is_fatal=is_empty)
    elif state.status is LoadStatus.DATA_LOST:
        is_fatal = not are_missing_records_allowed(job, 1, 1)
        _report_or_raise(
            job, report, make_problem(ProblemKind.TABLE_LOST, state.problem_message, is_warning=True), is_fatal=is_fatal
        )
    elif state.status is LoadStatus.EMPTIED_BY_WORKLOAD:
        report(make_problem(ProblemKind.NOT_LOADED, state.problem_message))
    elif state.status is LoadStatus.USABLE_PART:
        text = f"after_load has not run, so indexes may be missing; {state.problem_message}"
        report(make_problem(ProblemKind.LOAD_UNFINISHED, text))
    elif state.status is not LoadStatus.NOT_LOADED:
        if state.status is LoadStatus.PARTLY_LOADED:
            await _check_incomplete_load(job, report, driver, state, records)
        await _warn_if_failover_lost_records(job, report, driver, table, records)
    elif job.workload.needs_load and table.uses_metadata:
        await _report_table_never_loaded(job, report, table)
    else:
        await _check_key_hashing_matches(job, report, driver, records)


def _check_schema_is_unchanged(job: ReadOnlyJobView, report: ProblemCallback, table: BenchmarkTable) -> None:
    """Refuse to measure the tables of a scenario whose script now creates other ones."""
    if not isinstance(table.catalog, ScenarioTableGroup) or not table.uses_metadata:
        return
    from ycsbpy.tables.metadata.created_objects import CreatedObjects
    from ycsbpy.tables.scenarios.schema import hooks_changed_since_load

    created = CreatedObjects.parse(table.metadata.get(CREATED_TABLES_METADATA_KEY, ""), table.name)
    if created is None or not (changed := hooks_changed_since_load(created, table.catalog.inventory.workload.config)):
        return
    danger = f"the scenario's {' and '.join(changed)} changed after the load, so the database may lack that change"
    if job.needs_existing_data:  # it measures nothing
        report(make_problem(ProblemKind.SCHEMA_CHANGED, danger))
    else:
        advice = "load it again with -p dropdata=true, unless you have changed the tables by hand"
        report(refuse_unless_forced(job.config, danger, advice))


async def _check_incomplete_load(
    job: ReadOnlyJobView, report: ProblemCallback, driver: Driver | SyncDriver, state: TableLoadState, records: range
) -> None:
    if not (rest := state.unwritten_records):
        _report_or_raise(job, report, make_problem(ProblemKind.LOAD_UNFINISHED, state.problem_message), is_fatal=True)
        return
    fraction = await estimate_missing_fraction(driver, job.workload, rest)
    if fraction == 0:  # the load may have gone on after a few failed inserts, which are the first of the rest
        fraction = (await records_exist(driver, job.workload, rest[:_SAMPLE_SIZE_FOR_UNFINISHED_LOAD])).count(
            False
        ) / len(rest)
    if fraction == 0:  # an earlier load may have written them
        return
    is_checked = job.workload.checks or job.workload.strict_data is not None
    matters = is_checked or not are_missing_records_allowed(job, (fraction or 1) * len(rest), len(records))
    _report_or_raise(
        job,
        report,
        make_problem(ProblemKind.LOAD_UNFINISHED, state.problem_message),
        is_fatal=matters and (job.expects_all_records_to_exist or fraction is None),
    )


async def _warn_if_failover_lost_records(
    job: ReadOnlyJobView, report: ProblemCallback, driver: Driver | SyncDriver, table: BenchmarkTable, records: range
) -> None:
    """Spot-check the records that the load was writing during a possible failover, and warn if any are missing.

    ``ycsbpy verify data`` skips this check, because it reads every record anyway.
    """
    if job.needs_existing_data or database_may_evict_records(job.config) or adapt(job.workload).deletes_oldest_records:
        return
    if table.dataset_manifest is not None and table.dataset_manifest.ttl:
        return
    names = [name for name, part in read_checkpoints(table, job.config).items() if part is not None]
    suspects = [
        span.start
        for span in read_possibly_lost_record_ranges(table, names).written_during_outages
        if span.start in records
    ]
    with suppress(NotSupportedError):  # the workload does not number its records
        if not all(await records_exist(driver, job.workload, suspects)):
            text = f"the database has lost records of {table} during its load; load --resume writes them"
            report(make_problem(ProblemKind.LOAD_UNFINISHED, text))


async def check_load_complete(driver: Driver | SyncDriver, config: Config) -> None:
    """Check that the table is fully loaded.

    Raises ``DataIntegrityError`` if its load is unfinished or its data were lost, ``UsageError`` if it is being
    dropped, and ``RunError`` if a drop was interrupted.
    """
    if (table := open_table(driver, config)) is None:
        return
    await table.refresh_metadata()
    await check_not_dropped(table)
    if config.integer("recordcount"):
        wanted = ShardLoadRange.from_config(config)
        state = await read_table_state(
            table, config, range(wanted.first, wanted.end), inspect_tables=table.uses_metadata
        )
        if state.status in (LoadStatus.DATA_LOST, LoadStatus.PARTLY_LOADED):
            raise DataIntegrityError(state.problem_message)


async def check_workload_data(
    driver: DriverBase, config: Config, workload: Workload, notify: Callable[[str], None]
) -> str:
    """Run the workload's own checks of its data, and return their summary.

    If a check fails that was told another size than the table has, that proves nothing, and raises ``UsageError``.
    """
    try:
        return await workload.check_table(driver, notify)
    except DataIntegrityError as error:
        if not workload.describes_table or (table := open_table(driver, config, workload.table)) is None:
            raise
        with suppress(ClusterError):
            await table.refresh_metadata()
        stored, wanted = table.dataset_manifest, config.integer("recordcount")
        if stored is None or not stored.matches_workload(config) or stored.total_records == wanted:
            raise
        raise UsageError(
            f"the checks prove nothing with recordcount={wanted}, because {table} was loaded with "
            f"{stored.total_records:,} records; run verify data with -p recordcount={stored.total_records}"
        ) from error


async def _report_table_never_loaded(job: ReadOnlyJobView, report: ProblemCallback, table: BenchmarkTable) -> None:
    """Report that the table has no recorded load: as an error if it is empty, and otherwise as a warning. A run on an
    unloaded table would look misleadingly fast."""
    is_empty = await table.is_empty()
    text = adapt(job.workload).tables.message_for_unloaded_table(table, is_empty=is_empty)
    advice = "load it first" if is_empty else "load it first, or write --ignore-manifest"
    _report_or_raise(job, report, make_problem(ProblemKind.NOT_LOADED, f"{text}; {advice}"), is_fatal=is_empty)


async def _check_key_hashing_matches(
    job: ReadOnlyJobView, report: ProblemCallback, driver: Driver | SyncDriver, records: range
) -> None:
    """Reject or warn about a table that was loaded with a different key hashing scheme than this run uses.

    go-ycsb and Java YCSB hash record numbers into different keys. Neither tool records its scheme, so a few keys of
    each kind are read.
    """
    first = records[:3]
    if not job.can_remake_workload or await estimate_missing_fraction(driver, job.workload, first[1:] or first) != 1:
        return  # record 0 has the same key in both
    profile, tool = ("ycsb", "YCSB") if job.config.text("profile") == "go-ycsb" else ("go-ycsb", "go-ycsb")
    other = make_workload(job.config.with_value("profile", profile, ""), job.seed)
    if await estimate_missing_fraction(driver, other, first) == 0:
        text = f"the table {printable(other.table)} was loaded with the keys of {tool}; write -p profile={profile}"
        _report_or_raise(
            job, report, make_problem(ProblemKind.OTHER_KEYS, text), is_fatal=job.expects_all_records_to_exist
        )


def _report_or_raise(job: ReadOnlyJobView, report: ProblemCallback, problem: Problem, *, is_fatal: bool) -> None:
    """Pass a problem with the table's data to ``report``, or raise it as ``RunError`` if ``is_fatal`` is set.

    ``is_fatal`` is ignored for:

    - insert-only runs, which need no existing data;
    - verifications, which must go on to count the missing records.
    """
    reads = set(job.workload.operation_names(Phase.RUN)) - {OpKind.INSERT.name, OpKind.BATCH_INSERT.name}
    if is_fatal and reads and not job.needs_existing_data:
        raise RunError(problem.text)
    report(problem)


async def _check_record_sample(
    job: ReadOnlyJobView, report: ProblemCallback, driver: Driver | SyncDriver, records: range
) -> None:
    """Read a sample of the records before a run, and report a problem if too many are missing.

    Scans and deletes need this check, because they do not notice missing records: a scan returns later records instead,
    and many databases report success for deleting a missing record.
    """
    fraction = await estimate_missing_fraction(driver, job.workload, records)
    if (
        fraction is not None
        and fraction > 1 / RECORD_SAMPLE_SIZE
        and not are_missing_records_allowed(job, fraction * len(records), len(records))
    ):
        text = (
            f"{fraction:.0%} of a sample of the {len(records):,} records are missing: perhaps nothing was loaded into "
            "this table, or recordcount is too large"
        )
        report(make_problem(ProblemKind.RECORDS_NOT_FOUND, text))
