"""Finds the records that a table holds now. Runs and other tools add records after the loaded ones, and runs delete
the oldest ones, so the numbers of the records are a range that moves."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from ycsbpy.config.properties import MAX_COUNT
from ycsbpy.errors import RunError
from ycsbpy.formats import Format
from ycsbpy.measure.problems import Problem
from ycsbpy.ops import OpKind
from ycsbpy.tables.description import DELETES, is_explicit
from ycsbpy.tables.insert_position import exist, first_free
from ycsbpy.tables.loaded_records import missing_share
from ycsbpy.workload.core import CoreWorkload, on_records

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.measure.summary import Summary
    from ycsbpy.tables.table import Table
    from ycsbpy.workload.base import Workload

__all__ = [
    "after_deletes",
    "deletes",
    "end_of_records",
    "note_deletes",
    "on_remaining",
    "records_of",
    "remaining",
    "vain_deletes",
]

FORMAT = Format("note of deletes", key="format")

_NEXT = 8
_PROBES = 64
_FAR_ROUNDS = 4


def deletes(workload: Workload) -> bool:
    """Whether a run of this workload deletes the oldest records."""
    if not isinstance(workload, CoreWorkload) or workload.native_source is None:
        return False
    return workload.settings.proportions[OpKind.DELETE] > 0


def records_of(workload: CoreWorkload) -> range:
    """The numbers of the records that a workload begins with."""
    return range(workload.settings.insertstart, workload.settings.insertstart + workload.settings.insertcount)


async def end_of_records(driver: Driver | SyncDriver, workload: Workload, known: int) -> int:
    """The number after the last record, at least ``known``. If the table has not grown, this takes only a few reads."""
    if known + _NEXT > MAX_COUNT or not any(await exist(driver, workload, range(known, known + _NEXT))):
        return known
    return await first_free(driver, workload, known)


async def remaining(driver: Driver | SyncDriver, table: Table | None, workload: CoreWorkload, config: Config) -> range:
    """The records for a run, without those that earlier runs have deleted. Raises ``RunError`` if none is left.

    A run that deletes gets all records, so that it always takes the oldest one. Other runs get as many as they ask
    for. Unless a run has left a note of its deletes, missing records are not passed over for them: they may be lost.
    """
    wanted, noted = records_of(workload), _noted_oldest(table)
    has_range = is_explicit(config, "insertstart") or is_explicit(config, "insertcount")
    if not wanted or not (deletes(workload) or (noted is not None and not has_range)):
        return wanted
    start = wanted.start
    if noted and not has_range and (await missing_share(driver, workload, range(noted)) or 0) > 0.5:
        start = noted  # otherwise another tool has loaded the table again
    oldest = await _oldest(driver, workload, start, len(wanted), rounds=0 if has_range else _FAR_ROUNDS)
    if oldest is None or (has_range and oldest >= wanted.stop):
        reason = "runs have deleted them" if noted is not None else "it was not loaded, or with other keys"
        raise RunError(f"{table or 'the table'} has none of the records to work on: {reason}; load it first")
    if has_range:
        return range(oldest, wanted.stop)
    end = await first_free(driver, workload, max(oldest, wanted.stop))
    return range(oldest, end if deletes(workload) else min(end, oldest + len(wanted)))


async def on_remaining(
    driver: Driver | SyncDriver, table: Table | None, workload: Workload, config: Config
) -> tuple[Workload, str]:
    """Return the workload on the ``remaining`` records, and a line that says so if these are other ones."""
    if not isinstance(workload, CoreWorkload) or workload.native_source is None:
        return workload, ""
    records = await remaining(driver, table, workload, config)
    if records == records_of(workload):
        return workload, ""
    line = f"earlier runs have changed the table, so this one begins with the records {records[0]:,} to {records[-1]:,}"
    return on_records(workload, records), line


async def after_deletes(driver: Driver | SyncDriver, workload: Workload, before: Workload) -> Workload:
    """Return the workload on the records that the phase ``before`` has left. Raises ``RunError`` if there are none."""
    if not (isinstance(workload, CoreWorkload) and isinstance(before, CoreWorkload) and deletes(workload)):
        return workload
    oldest = before.source.oldest
    if records := range(oldest, await first_free(driver, workload, max(oldest, records_of(before).stop))):
        return on_records(workload, records)
    raise RunError("the deletes have emptied the table; load more records, or insert as many as are deleted")


async def _oldest(driver: Driver | SyncDriver, workload: Workload, start: int, size: int, *, rounds: int) -> int | None:
    """The first record from ``start`` on. It is searched closely among the next ``size`` numbers, and then in some
    ``rounds`` further ahead, where a run that was killed may have left the records."""
    if (await exist(driver, workload, [start]))[0]:
        return start
    near = sorted({start + (size - 1) * step // _PROBES for step in range(_PROBES + 1)} | {start + size})
    far = range(start + size, min(MAX_COUNT, start + size * (1 + rounds * _PROBES // 2)), max(1, size // 2))
    low = start
    for numbers in (near, *(far[at : at + _PROBES] for at in range(0, len(far), _PROBES))):
        for number, is_there in zip(numbers, await exist(driver, workload, numbers), strict=True):
            if is_there:
                return await _first_between(driver, workload, low, number)
            low = number
    return None


async def _first_between(driver: Driver | SyncDriver, workload: Workload, missing: int, existing: int) -> int:
    while existing - missing > 1:
        middle = (missing + existing) // 2
        if (await exist(driver, workload, [middle]))[0]:
            existing = middle
        else:
            missing = middle
    return existing


def _noted_oldest(table: Table | None) -> int | None:
    stored = None if table is None else table.note(DELETES, FORMAT)
    oldest = None if stored is None else stored.get("oldest")
    return oldest if type(oldest) is int and 0 <= oldest < MAX_COUNT else None


async def note_deletes(table: Table, workload: Workload) -> None:
    """Store how far a run has deleted. Keys are hashed, so a later command could not find where the records begin."""
    if isinstance(workload, CoreWorkload) and deletes(workload):
        await table.write(DELETES, json.dumps({**FORMAT.marker, "oldest": workload.source.oldest}))


def vain_deletes(workload: Workload, summary: Summary) -> Problem | None:
    """A problem if a run went on deleting when no record was left. Many databases call such a delete a success."""
    if not isinstance(workload, CoreWorkload) or not deletes(workload):
        return None
    done = {name.removeprefix("BATCH_"): ended.done * summary.batch for name, ended in summary.by_kind.items()}
    inserted = max(workload.source.inserted, done.get(OpKind.INSERT.name, 0))
    vain = done.get(OpKind.DELETE.name, 0) - summary.short_batch - len(records_of(workload)) - inserted
    if vain <= 0:
        return None
    text = f"at least {vain:,} deletes had no record left to delete; load more records, or run fewer operations"
    return Problem("Table emptied", text, RunError.exit_code)
