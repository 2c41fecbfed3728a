"""Tracks in the table's metadata which records runs have deleted. Only those records may be missing.

Keys are hashed, so a later command could not work this out. A run updates the entry once a second. If the run is
killed, missing records beyond the recorded range are in doubt.
"""

from __future__ import annotations

import asyncio
import json
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.properties import MAX_COUNT
from ycsbpy.errors import ClusterError
from ycsbpy.formats import Format
from ycsbpy.ops import OpKind
from ycsbpy.tables.description import DELETES
from ycsbpy.tables.insert_position import GAP, exist, first_existing, first_free, sample_missing_fraction
from ycsbpy.tables.suspects import joined
from ycsbpy.tables.users import each_second, users_of
from ycsbpy.wording import counted
from ycsbpy.workload.core import CoreWorkload, known_gaps, next_to_delete, records_of

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.table import Table
    from ycsbpy.tables.work import Work
    from ycsbpy.workload.base import Workload

__all__ = ["Deleted", "deleted_records", "deletes", "noting_deletes"]

FORMAT = Format("note of deletes", key="format")

_MAX_UNRECORDED_INTERVALS = 10
"""A killed run has probably deleted at most this many update intervals' worth of records since its last update."""
_MAX_IN_FLIGHT = 4096
_LAST_S = 2.0


def deletes(workload: Workload) -> bool:
    """Return whether a run of this workload deletes the oldest records."""
    if not isinstance(workload, CoreWorkload) or workload.native_source is None:
        return False
    return workload.settings.proportions[OpKind.DELETE] > 0


@dataclass(frozen=True, slots=True)
class Deleted:
    """The ranges of record numbers that runs have deleted, and those that killed runs may have deleted."""

    done: tuple[range, ...] = ()
    doubtful: tuple[range, ...] = ()
    is_suspect: bool = False
    """Whether more records are missing than the delete rate of a killed run can explain."""

    def __bool__(self) -> bool:
        return bool(self.done or self.doubtful)

    def kept(self, records: range) -> list[range]:
        """Return the subranges of ``records`` that no run can have deleted."""
        parts, start = [], records.start
        for gone in _join_ranges((*self.done, *self.doubtful)):
            parts.append(range(start, min(gone.start, records.stop)))
            start = max(start, gone.stop)
        return [part for part in (*parts, range(start, records.stop)) if part]

    def first_kept(self, start: int) -> int:
        return self.kept(range(start, MAX_COUNT + 1))[0].start

    def doubt(self, records: range = range(MAX_COUNT)) -> str:
        """Return a message that counts the ``records`` which a killed run may have deleted; empty if there are none."""
        count = sum(len(range(max(one.start, records.start), min(one.stop, records.stop))) for one in self.doubtful)
        if not count:
            return ""
        return f"a run that was killed, or still runs, may have deleted {counted(count, 'record')}, now in doubt"


class _UnfinishedRun(NamedTuple):
    """The delete progress of a run that was killed or is still running.

    The records before ``next`` are deleted, and probably at most ``likely`` more. Up to ``in_flight`` deletes were
    pending, and may have completed in any order.
    """

    next: int
    in_flight: int
    likely: int


def _join_ranges(parts: Iterable[range]) -> tuple[range, ...]:
    return tuple(joined(filter(None, parts)))


async def deleted_records(driver: Driver | SyncDriver, table: Table | None, workload: CoreWorkload) -> Deleted:
    """Read from the table's metadata which records runs have deleted.

    Sample reads confirm the result, because another tool may have reloaded the records.
    """
    if table is None or (stored := table.parse_entry(DELETES, FORMAT)) is None:
        return Deleted()
    try:
        recorded, unfinished = _parse_entry(stored, table)
    except (KeyError, TypeError, ValueError):
        return Deleted()
    done = tuple(
        [part for part in recorded.done if await sample_missing_fraction(driver, workload, part, reads_gaps=True)]
    )
    doubtful = tuple(
        [part for part in recorded.doubtful if await sample_missing_fraction(driver, workload, part, reads_gaps=True)]
    )
    is_suspect = recorded.is_suspect and bool(doubtful)
    if unfinished is not None:
        more = range(unfinished.next, await _end_of_doubt(driver, workload, unfinished))
        is_unlikely = known_gaps(workload).only_exact().count_outside(more) > unfinished.likely
        doubtful, is_suspect = _join_ranges((*doubtful, more)), is_suspect or is_unlikely
    return Deleted(done, doubtful, is_suspect)


def _parse_entry(stored: dict[str, Any], table: Table) -> tuple[Deleted, _UnfinishedRun | None]:
    if "done" not in stored:  # the legacy format; a killed run has left its heartbeat behind
        oldest = _parse_number(stored["oldest"])
        was_killed = any(user.numbers for name, user in users_of(table).items() if name not in table.written)
        killed_run = _UnfinishedRun(next=oldest, in_flight=GAP, likely=0) if was_killed else None
        return Deleted(_join_ranges([range(oldest)])), killed_run
    done, doubtful = (
        _join_ranges(range(_parse_number(a), _parse_number(b)) for a, b in stored[name])
        for name in ("done", "doubtful")
    )
    unfinished = _UnfinishedRun(*map(_parse_number, stored["unfinished"])) if stored["unfinished"] else None
    return Deleted(done, doubtful, bool(stored["suspect"])), unfinished


def _parse_number(value: object) -> int:
    if type(value) is not int or not 0 <= value <= MAX_COUNT:
        raise ValueError(value)
    return value


async def _end_of_doubt(driver: Driver | SyncDriver, workload: CoreWorkload, run: _UnfinishedRun) -> int:
    """Return the number after the last record that an unfinished run appears to have deleted."""
    records = records_of(workload)
    first = await first_existing(driver, workload, run.next, max(1, len(records)), is_far=True)
    if first is None:
        return records.stop
    end = await first_free(driver, workload, max(first, records.stop))
    gaps = known_gaps(workload)
    following = (gaps.record_after(first, offset) for offset in range(min(2 * run.in_flight, _MAX_IN_FLIGHT)))
    near = [number for number in following if number < end]
    existing = await exist(driver, workload, near)
    return max((number + 1 for number, is_there in zip(near, existing, strict=True) if not is_there), default=first)


class _DeleteTracker:
    """Stores the ranges that this run and earlier runs have deleted in the table's metadata."""

    def __init__(self, table: Table, workload: CoreWorkload, before: Deleted, in_flight: int) -> None:
        self._table, self._workload, self._before, self._in_flight = table, workload, before, in_flight
        self._next_to_delete = records_of(workload).start
        self._max_per_interval = 0
        """The maximum number of records that the run has deleted between two metadata updates."""

    def _advance(self) -> None:
        position = max(self._next_to_delete, next_to_delete(self._workload))
        if position == self._workload.settings.recordcount:  # without inserts, the records end here at the latest
            position = max(self._next_to_delete, records_of(self._workload).stop)
        self._next_to_delete, self._max_per_interval = (
            position,
            max(self._max_per_interval, position - self._next_to_delete),
        )

    async def renew(self) -> None:
        self._advance()
        done = max(records_of(self._workload).start, self._next_to_delete - self._in_flight)
        likely = min(MAX_COUNT, 2 * self._in_flight + _MAX_UNRECORDED_INTERVALS * self._max_per_interval)
        await self._write(done, _UnfinishedRun(done, self._in_flight, likely))

    async def end(self, driver: Driver | SyncDriver) -> None:
        """Store the final deleted range. The last records are read first, as their deletes may have failed or not
        run."""
        self._advance()
        first, done = records_of(self._workload).start, self._next_to_delete
        with suppress(ClusterError, TimeoutError):
            async with asyncio.timeout(_LAST_S):
                while last := range(done - 1, max(first, done - GAP) - 1, -1):
                    existing = await exist(driver, self._workload, last)
                    if not all(existing):
                        done -= existing.index(False)
                        break
                    done -= len(last)
        await self._write(done, None)

    async def _write(self, end: int, unfinished: _UnfinishedRun | None) -> None:
        records = records_of(self._workload)
        loaded, inserted = range(records.start, min(end, records.stop)), range(self._workload.settings.recordcount, end)
        now = replace(self._before, done=_join_ranges((*self._before.done, loaded, inserted)))
        entry = {
            **FORMAT.marker,
            "oldest": end,  # the only key that earlier releases read
            "done": [[part.start, part.stop] for part in now.done],
            "doubtful": [[part.start, part.stop] for part in now.doubtful],
            "suspect": now.is_suspect,
            "unfinished": unfinished,
        }
        await self._table.write(DELETES, json.dumps(entry))


@asynccontextmanager
async def noting_deletes(
    job: Work, driver: Driver | SyncDriver, table: Table, workload: Workload
) -> AsyncIterator[None]:
    """Record the run's deletes in the table's metadata once a second, for the duration of the context."""
    if (
        job.command != "run"
        or not isinstance(workload, CoreWorkload)
        or not deletes(workload)
        or not table.uses_metadata
    ):
        yield
        return
    before = await deleted_records(driver, table, workload)
    tracker = _DeleteTracker(table, workload, before, job.settings.threadcount * job.settings.batch)
    await tracker.renew()
    try:
        async with each_second(tracker.renew):
            yield
    finally:
        await tracker.end(driver)
