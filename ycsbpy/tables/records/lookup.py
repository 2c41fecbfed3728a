"""Looks up records by number: tests whether they exist, and searches for the first existing or unused number.

A run starts its inserts at the first unused number, so that the table grows. (YCSB always starts at ``recordcount``,
and overwrites the previous run's inserts.) Records are inserted in numerical order, so a binary search finds that
number in tens of reads.

Failed inserts leave gaps that could be mistaken for the end of the table. So the result is confirmed by also probing
higher numbers.

A binding of go-ycsb is never asked. Its answer would prove nothing, and some exit if a record is missing.
"""

from __future__ import annotations

import asyncio
import threading
from typing import TYPE_CHECKING

from ycsbpy.config import make_config
from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS, names_with_role
from ycsbpy.config.property_class import Role
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.ops import Outcome
from ycsbpy.runner.blocking import run_in_thread_until_done
from ycsbpy.workload.core import known_end_of_records, possibly_missing_records
from ycsbpy.workload.gaps import MissingRecordRanges
from ycsbpy.workload.registry import make_workload

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from ycsbpy.drivers.base import SyncDriver
    from ycsbpy.ops import Result
    from ycsbpy.tables.metadata.manifest import Manifest
    from ycsbpy.workload.base import Workload

MAX_CONSECUTIVE_MISSING_RECORDS = 64
"""The number of consecutive unused record numbers that marks the end of a table."""

RECORD_SAMPLE_SIZE = 32
_RECORD_LOOKUPS_PER_BATCH = 64
_MAX_LOOKUP_BATCHES_PAST_RANGE_END = 4
_END_OF_TABLE_PROBE_OFFSETS = [
    round((MAX_CONSECUTIVE_MISSING_RECORDS << step) * (1 + place * 0.618034 % 1))
    for step in range(20)
    for place in range(8)
]

PROBE_OFFSETS_PAST_LAST_RECORD = [*range(MAX_CONSECUTIVE_MISSING_RECORDS), *_END_OF_TABLE_PROBE_OFFSETS]
"""The distances to look ahead from a missing record number, up to about 60 million. If no record exists at any of them,
the table ends there."""


def make_key_generating_workload(manifest: Manifest, table: str) -> Workload:
    """Return a workload that generates keys in the format given by a table's load settings (``manifest``)."""
    values = {name: manifest.properties[name] for name in names_with_role(Role.KEYS) if name in manifest.properties}
    return make_workload(make_config({**values, "table": table, "recordcount": 1}), 0)


async def first_unused_record(
    driver: Driver | SyncDriver, workload: Workload, start: int, room: int = MAX_RECORDS_OR_OPERATIONS
) -> int:
    """Return the first record number from ``start`` on after which the table has no record, or none among the next
    ``room`` numbers. Raises ``ClusterError`` if a read fails."""
    can_look_up = database_of(driver).traits.reports_misses
    # a stub server for tests returns every key, so the search would never end
    if can_look_up and await _record_exists(driver, workload, MAX_RECORDS_OR_OPERATIONS):
        return start
    free = max(start, known_end_of_records(workload))
    if not can_look_up:
        return free
    offsets = [ahead for ahead in PROBE_OFFSETS_PAST_LAST_RECORD if ahead < max(room, MAX_CONSECUTIVE_MISSING_RECORDS)]
    if room < max(PROBE_OFFSETS_PAST_LAST_RECORD):
        offsets.append(room - 1)
    while True:
        free = await _bisect_end_of_records(driver, workload, free)
        existing = await records_exist(driver, workload, [free + ahead for ahead in offsets])
        if not any(existing):
            return free
        free += max(ahead for ahead, exists in zip(offsets, existing, strict=True) if exists) + 1


async def _bisect_end_of_records(driver: Driver | SyncDriver, workload: Workload, start: int) -> int:
    """Binary-search for the first unused record number from ``start`` on, assuming that records are numbered without
    gaps."""
    step = 1
    while start + step < MAX_RECORDS_OR_OPERATIONS and await _record_exists(driver, workload, start + step - 1):
        step *= 2
    low, high = start + step // 2, start + step - 1  # records below low exist, high does not
    while low < high:
        middle = (low + high) // 2
        if await _record_exists(driver, workload, middle):
            low = middle + 1
        else:
            high = middle
    return low


async def first_existing_record(
    driver: Driver | SyncDriver, workload: Workload, start: int, size: int, *, search_beyond: bool
) -> int | None:
    """Return the number of the first existing record from ``start`` on, or ``None`` if probing finds none.

    - ``size``: how many record numbers to search.
    - ``search_beyond``: also probe higher numbers, in larger steps, in case the whole range has been deleted.
    """
    if not database_of(driver).traits.reports_misses:
        return start
    gaps = possibly_missing_records(workload).fully_unacknowledged_ranges()

    async def exist_at(offsets: Iterable[int]) -> list[bool]:
        return await records_exist(driver, workload, [gaps.advance_skipping_gaps(start, offset) for offset in offsets])

    if await _record_exists(driver, workload, first := gaps.advance_skipping_gaps(start, 0)):
        return first
    rounds = _MAX_LOOKUP_BATCHES_PAST_RANGE_END if search_beyond else 0
    near = sorted(
        {(size - 1) * step // _RECORD_LOOKUPS_PER_BATCH for step in range(_RECORD_LOOKUPS_PER_BATCH + 1)} | {size}
    )
    far = range(
        size,
        min(MAX_RECORDS_OR_OPERATIONS - start, size * (1 + rounds * _RECORD_LOOKUPS_PER_BATCH // 2)),
        max(1, size // 2),
    )
    low = 0
    for offsets in (
        near,
        *(far[at : at + _RECORD_LOOKUPS_PER_BATCH] for at in range(0, len(far), _RECORD_LOOKUPS_PER_BATCH)),
    ):
        for offset, is_there in zip(offsets, await exist_at(offsets), strict=True):
            if is_there:
                return gaps.advance_skipping_gaps(start, await _bisect_first_existing(exist_at, low, offset))
            low = offset
    return None


async def _bisect_first_existing(
    exist_at: Callable[[list[int]], Awaitable[list[bool]]], missing: int, existing: int
) -> int:
    """Binary-search for the first position at which a record exists. ``missing`` is the lower bound, which has no
    record, and ``existing`` is the upper bound, which has one."""
    while existing - missing > 1:
        middle = (missing + existing) // 2
        (is_there,) = await exist_at([middle])
        if is_there:
            existing = middle
        else:
            missing = middle
    return existing


async def estimate_missing_fraction(
    driver: Driver | SyncDriver,
    workload: Workload,
    numbers: range,
    size: int = RECORD_SAMPLE_SIZE,
    *,
    include_gaps: bool = False,
) -> float | None:
    """Read an evenly spaced sample of the records, including both ends, and return the fraction that is missing.

    Return ``None`` if the workload cannot compute a key from a record number. Unacknowledged inserts are skipped unless
    ``include_gaps`` is set. Raises ``ClusterError`` if a read fails.
    """
    gaps = (
        MissingRecordRanges()
        if include_gaps or numbers.step != 1
        else possibly_missing_records(workload).clip_to_range(numbers)
    )
    count = gaps.count_records_outside_gaps(numbers)
    offsets = {(count - 1) * step // (size - 1) for step in range(size) if count}
    sample = [gaps.advance_skipping_gaps(numbers.start, offset * numbers.step) for offset in offsets]
    try:
        return (await records_exist(driver, workload, sample)).count(False) / max(1, len(sample))
    except NotSupportedError:
        return None


async def records_exist(driver: Driver | SyncDriver, workload: Workload, numbers: Iterable[int]) -> list[bool]:
    """Return whether each of the numbered records exists. Raises ``ClusterError`` if a read fails."""
    if not database_of(driver).traits.reports_misses:
        raise NotSupportedError(f"{driver.name} cannot tell which records exist")
    keys = [workload.key(number) for number in numbers]
    if isinstance(driver, Driver):
        # An SQL table may have other fields than are configured so far.
        fields = () if driver.has_server else None
        with force_leader_reads():
            results = await asyncio.gather(*(driver.read(workload.table, key, fields) for key in keys))
    else:
        given_up = threading.Event()
        results = await run_in_thread_until_done(
            lambda: [driver.read(workload.table, key, None) for key in keys if not given_up.is_set()],
            cancel=given_up.set,
        )
    return [_is_found(result) for result in results]


async def _record_exists(driver: Driver | SyncDriver, workload: Workload, number: int) -> bool:
    (is_there,) = await records_exist(driver, workload, [number])
    return is_there


def _is_found(result: Result) -> bool:
    if result.outcome not in (Outcome.OK, Outcome.NOT_FOUND):
        raise ClusterError(f"cannot find the existing records: {result.error}: {result.detail}")
    return result.outcome is Outcome.OK
