"""Gives each key range of an ingest its Region, and finds the records of these ranges."""

from functools import partial
from typing import TYPE_CHECKING

from ycsbpy._native.workload import KEY_POSITION_DIGITS, RecordsInRange, collect_records
from ycsbpy.drivers.rowcodec import table_prefix
from ycsbpy.runner.blocking import run_in_thread_until_done

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.workload.core import CoreWorkload
    from ycsbpy.workload.key_ranges import KeyRange

_MIN_RECORD_BYTES = 105
"""TiKV also splits a Region by its number of keys: by default, at 10,000 for each MiB of its size limit."""
_MAX_RECORDS_PER_REGION = 2_560_000
_RECORDS_PER_CALL = 1 << 24
"""A pass can be interrupted after this many records."""


def count_regions_by_size(workload: CoreWorkload, region_bytes: int) -> int:
    """Return how many Regions the table needs, so that TiKV will not split them."""
    records = workload.settings.recordcount
    size = max(workload.load_bytes(), records * _MIN_RECORD_BYTES)
    return max(-(-size // region_bytes), -(-records // _MAX_RECORDS_PER_REGION))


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
