"""Divides a table into key ranges, so that ``load --ingest`` can sort its records in bounded memory.

Hashed keys cannot be listed in order. So one pass hashes all record numbers, and keeps those of the next few hundred
ranges. Ranges are given as positions, which ascend with the keys (``ext/common/ingest/key_positions.hpp``).
"""

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.workload import KEY_POSITION_DIGITS, key_boundaries

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.workload.core import CoreWorkload

_END_OF_POSITIONS = 10**KEY_POSITION_DIGITS
_MAX_RECORDS_PER_PASS = 32_000_000
"""Each takes 8 bytes, and the next pass is made while the ranges of the last one are sent."""
_MAX_RANGES_PER_PASS = 512


class KeyRange(NamedTuple):
    """The keys with the positions from ``start`` up to, but not including, ``end``."""

    start: int
    end: int


def plan_passes(workload: CoreWorkload, parts: int, finished: Sequence[tuple[int, int]]) -> list[list[KeyRange]]:
    """Divide the table into ``parts`` ranges, and return those that are not ``finished``, grouped by pass."""
    cuts = {0, _END_OF_POSITIONS, *key_boundaries(workload.source, parts)}
    cuts.update(edge for bounds in finished for edge in bounds)
    ranges = [
        KeyRange(start, end)
        for start, end in pairwise(sorted(cuts))
        if not any(low <= start < high for low, high in finished)
    ]
    count = min(_MAX_RANGES_PER_PASS, max(1, _MAX_RECORDS_PER_PASS * parts // workload.settings.recordcount))
    return [ranges[at : at + count] for at in range(0, len(ranges), count)]
