"""Checks by a few reads that a table has the records that a run expects, and says why if it has not."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.base import Driver
from ycsbpy.errors import ClusterError, DataIntegrityError, NotSupportedError, RunError
from ycsbpy.measure.problems import Problem
from ycsbpy.ops import OpKind, Outcome, Phase
from ycsbpy.runner.insert_position import exist
from ycsbpy.runner.run_problems import MISSING_SHARE
from ycsbpy.tables.load_progress import Part, first_missing, stored_parts
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import SyncDriver
    from ycsbpy.tables.work import Report, Work
    from ycsbpy.workload.base import Workload

__all__ = ["OTHER_KEYS", "UNFINISHED", "check_finished", "check_records", "has_no_keys", "missing_share"]

UNFINISHED, OTHER_KEYS = "Load unfinished", "Other keys"
"""The titles of the problems that explain missing records."""

_SAMPLE = 32
_WITHIN_S = 5.0


async def missing_share(driver: Driver | SyncDriver, workload: Workload, numbers: range) -> float | None:
    """Read some of these records, with the first and the last one. Return the share that is missing; ``None``
    if the workload does not number its records. Raises ``ClusterError`` if a read fails."""
    sample = {numbers[(len(numbers) - 1) * step // (_SAMPLE - 1)] for step in range(_SAMPLE) if numbers}
    try:
        return (await exist(driver, workload, sample)).count(False) / max(1, len(sample))
    except NotSupportedError:
        return None


async def has_no_keys(driver: Driver, table: str) -> bool:
    """Whether a table is empty. Raises ``ClusterError`` if it cannot be read."""
    found = await driver.scan(table, b"", 1, None)
    if found.outcome is not Outcome.OK and found.error != "bad_row":
        raise ClusterError(f"the table {printable(table)} cannot be read: {found.error}")
    return found.outcome is Outcome.OK and not found.rows


async def check_records(job: Work, report: Report, driver: Driver | SyncDriver) -> None:
    """Raises ``RunError`` if the load is unfinished, or has written other keys: a run would call that wrong data."""
    if not job.follows_properties or not job.config.integer("recordcount") or job.config.value("insertcount") == 0:
        return
    wanted = Part.of(job.config)
    records = range(wanted.first, wanted.end)
    with suppress(ClusterError, TimeoutError):  # the run itself reports what is wrong with the cluster
        async with asyncio.timeout(_WITHIN_S):
            if driver.needs_tikv and isinstance(driver, Driver):
                stored = {} if job.config.boolean("ignoremanifest") else await stored_parts(driver, job.config)
                if parts := [part for part in stored.values() if part is not None]:
                    await _check_load(job, report, driver, parts, records)
                elif job.workload.needs_load and not job.config.boolean("ignoremanifest"):
                    await _check_never_loaded(job, report, driver)
                else:
                    await _check_profile(job, report, driver, records)
            if job.finds_all and OpKind.SCAN.name in job.workload.operation_names(Phase.RUN):
                await _check_scans(job, report, driver, records)


async def _check_load(job: Work, report: Report, driver: Driver, parts: list[Part], records: range) -> None:
    rest = range(first_missing(parts, records.start), records.stop)
    share = await missing_share(driver, job.workload, rest) if rest else 0
    if share == 0:  # an earlier load may have written them
        return
    text = _unfinished(job.workload.table, rest)
    is_checked = job.workload.checks or job.workload.strict_data is not None
    matters = is_checked or (share or 1) * len(rest) > MISSING_SHARE * len(records)
    _tell(job, report, Problem(UNFINISHED, text), is_fatal=matters and (job.finds_all or share is None))


async def check_finished(driver: Driver, config: Config) -> None:
    """Raise ``DataIntegrityError`` if the stored progress says that the table's load is unfinished."""
    if driver.needs_tikv and config.integer("recordcount") and not config.boolean("ignoremanifest"):
        parts = [part for part in (await stored_parts(driver, config)).values() if part is not None]
        wanted = Part.of(config)
        if parts and (rest := range(first_missing(parts, wanted.first), wanted.end)):
            raise DataIntegrityError(_unfinished(config.text("table"), rest))


def _unfinished(table: str, rest: range) -> str:
    return (
        f"the load is unfinished: the table {printable(table)} is complete only up to record {rest.start:,} of "
        f"{rest.stop:,}; load --resume continues it"
    )


async def _check_never_loaded(job: Work, report: Report, driver: Driver) -> None:
    """The run would take each absent key for an answer, and look fast."""
    table = job.workload.table
    is_empty = await has_no_keys(driver, table)
    text = f"the table {printable(table)} {'is empty' if is_empty else 'has keys, but no load is known'}"
    _tell(job, report, Problem("Not loaded", f"{text}; load it first, or write --ignore-manifest"), is_fatal=is_empty)


async def _check_profile(job: Work, report: Report, driver: Driver, records: range) -> None:
    """go-ycsb hashes the numbers of records differently, and describes no table."""
    first = records[:3]
    if job.has_own_workload or await missing_share(driver, job.workload, first[1:] or first) != 1:
        return  # record 0 has the same key in both
    profile, tool = ("ycsb", "YCSB") if job.config.text("profile") == "go-ycsb" else ("go-ycsb", "go-ycsb")
    other = make_workload(job.config.with_value("profile", profile, ""), job.seed)
    if await missing_share(driver, other, first) == 0:
        text = f"the table {printable(other.table)} was loaded with the keys of {tool}; write -p profile={profile}"
        _tell(job, report, Problem(OTHER_KEYS, text), is_fatal=job.finds_all)


def _tell(job: Work, report: Report, problem: Problem, *, is_fatal: bool) -> None:
    """A verification goes on, and counts what is missing. So does a run that reads nothing."""
    reads = set(job.workload.operation_names(Phase.RUN)) - {OpKind.INSERT.name, OpKind.BATCH_INSERT.name}
    if is_fatal and reads and not job.existing_data:
        raise RunError(problem.text)
    report(problem)


async def _check_scans(job: Work, report: Report, driver: Driver | SyncDriver, records: range) -> None:
    """A scan succeeds with any later record, also with one that the run has inserted. So it does not notice this."""
    share = await missing_share(driver, job.workload, records)
    if share is not None and share > 1 / _SAMPLE:
        text = (
            f"{share:.0%} of a sample of the {len(records):,} records are missing, so scans read other ones: perhaps "
            "nothing was loaded into this table, or recordcount is too large"
        )
        report(Problem("Records not found", text, RunError.exit_code))
