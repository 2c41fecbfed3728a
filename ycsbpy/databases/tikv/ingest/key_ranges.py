"""Divides a table into key ranges of one Region each, and finds the records of these ranges in bounded memory.

Hashed keys cannot be listed in order. So one pass hashes all record numbers, and keeps those of the next few hundred
ranges. Ranges are given as positions, which ascend with the keys (``ext/tikv/ingest/key_positions.hpp``).
"""

from __future__ import annotations

from functools import partial
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.workload import KEY_POSITION_DIGITS, RecordsInRange, collect_records, key_boundaries
from ycsbpy.drivers.rowcodec import table_prefix
from ycsbpy.runner.blocking import run_in_thread_until_done

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.workload.core import CoreWorkload

__all__ = ["KeyRange", "count_regions_by_size", "find_records", "first_key_of", "plan_passes"]

_END_OF_POSITIONS = 10**KEY_POSITION_DIGITS
_MIN_RECORD_BYTES = 105
"""TiKV also splits a Region by its number of keys: by default, at 10,000 for each MiB of its size limit."""
_MAX_RECORDS_PER_REGION = 2_560_000
_MAX_RECORDS_PER_PASS = 32_000_000
"""Each takes 8 bytes, and the next pass is made while the ranges of the last one are sent."""
_MAX_RANGES_PER_PASS = 512
_RECORDS_PER_CALL = 1 << 24
"""A pass can be interrupted after this many records."""


class KeyRange(NamedTuple):
    """The keys with the positions from ``start`` up to, but not including, ``end``."""

    start: int
    end: int


def count_regions_by_size(workload: CoreWorkload, region_bytes: int) -> int:
    """Return how many Regions the table needs, so that TiKV will not split them."""
    records = workload.settings.recordcount
    size = max(workload.load_bytes(), records * _MIN_RECORD_BYTES)
    return max(-(-size // region_bytes), -(-records // _MAX_RECORDS_PER_REGION))


def plan_passes(workload: CoreWorkload, regions: int, finished: Sequence[tuple[int, int]]) -> list[list[KeyRange]]:
    """Divide the table into ``regions`` ranges, and return those that are not ``finished``, grouped by pass."""
    cuts = {0, _END_OF_POSITIONS, *key_boundaries(workload.source, regions)}
    cuts.update(edge for bounds in finished for edge in bounds)
    ranges = [
        KeyRange(start, end)
        for start, end in pairwise(sorted(cuts))
        if not any(low <= start < high for low, high in finished)
    ]
    count = min(_MAX_RANGES_PER_PASS, max(1, _MAX_RECORDS_PER_PASS * regions // workload.settings.recordcount))
    return [ranges[at : at + count] for at in range(0, len(ranges), count)]


def first_key_of(workload: CoreWorkload, keys: KeyRange) -> bytes:
    """Return the key at which the Region of a range begins, with the table's prefix."""
    settings = workload.settings
    number = f"{keys.start:0{max(settings.zeropadding, KEY_POSITION_DIGITS)}}".rstrip("0")
    return table_prefix(workload.table) + f"{settings.keyprefix}{number}".encode()


async def find_records(workload: CoreWorkload, ranges: Sequence[KeyRange]) -> list[RecordsInRange]:
    """Make one pass over the table, and return the unsorted records of each range."""
    found = [RecordsInRange(workload.source, table_prefix(workload.table), *keys) for keys in ranges]
    count = workload.settings.recordcount
    for first in range(0, count, _RECORDS_PER_CALL):
        stop = min(count, first + _RECORDS_PER_CALL)
        await run_in_thread_until_done(partial(collect_records, workload.source, found, first, stop))
    return found
