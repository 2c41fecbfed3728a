"""The record ranges in which the database may have lost acknowledged writes. ``DataLossScanner`` checks them."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

_MAX_STORED_RANGES = 32
"""The maximum length of a list of record ranges in a load checkpoint, which must fit in a few kB. Beyond this length,
neighbouring ranges are merged."""


def merge_ranges(ranges: Iterable[range], gap: int = 0) -> list[range]:
    """Sort ranges, and merge those that are at most ``gap`` apart."""
    result: list[range] = []
    for one in sorted(ranges, key=lambda one: one.start):
        if result and one.start <= result[-1].stop + gap:
            result[-1] = range(result[-1].start, max(result[-1].stop, one.stop))
        else:
            result.append(one)
    return result


@dataclass(frozen=True, slots=True)
class PossiblyLostRecords:
    """The ranges of record numbers in which a load may have lost records."""

    written_during_outages: Sequence[range] = ()
    """The record ranges most at risk of loss: those being written when a connection broke, a server failed over, or a
    load stopped (perhaps in a crash). Ranges with confirmed losses are listed here too."""
    written_during_stalls: Sequence[range] = ()
    """The record ranges that were being written when operations stalled. Most stalls are harmless, but behind a proxy a
    stall can be the only sign of a server restart."""

    def __bool__(self) -> bool:
        return bool(self.written_during_outages or self.written_during_stalls)

    def __add__(self, other: PossiblyLostRecords) -> PossiblyLostRecords:
        return PossiblyLostRecords(
            merge_ranges([*self.written_during_outages, *other.written_during_outages]),
            merge_ranges([*self.written_during_stalls, *other.written_during_stalls], gap=-1),
        )

    @classmethod
    def from_record_numbers(cls, *records: int) -> PossiblyLostRecords:
        """Return ranges that mark each of the given record numbers as possibly lost."""
        return cls([range(record, record + 1) for record in records])

    def truncate_at_record(self, record: int) -> PossiblyLostRecords:
        """Return a copy that covers only the record numbers below ``record``."""

        def cut(ranges: Sequence[range]) -> list[range]:
            return [range(one.start, min(one.stop, record)) for one in ranges if one.start < record]

        return PossiblyLostRecords(cut(self.written_during_outages), cut(self.written_during_stalls))

    @classmethod
    def from_checkpoint(cls, checkpoint: Mapping[str, Any]) -> PossiblyLostRecords:
        """Parse the ranges of possibly lost records from a checkpoint. Older or corrupt checkpoints have none."""
        try:
            return cls(_parse_ranges(checkpoint.get("suspect", ())), _parse_ranges(checkpoint.get("stalls", ())))
        except TypeError, ValueError, OverflowError:
            return cls()

    def to_checkpoint(self) -> dict[str, list[list[int]]]:
        members = {"suspect": self.written_during_outages, "stalls": self.written_during_stalls}
        return {
            name: [[one.start, one.stop] for one in _merge_ranges_to_max_count(ranges)]
            for name, ranges in members.items()
            if ranges
        }


def _parse_ranges(pairs: Iterable[Sequence[int]]) -> list[range]:
    return [range(start, stop) for start, stop in pairs if 0 <= start <= stop <= MAX_RECORDS_OR_OPERATIONS + 1]


def _merge_ranges_to_max_count(ranges: Sequence[range]) -> Sequence[range]:
    if len(ranges) <= _MAX_STORED_RANGES:
        return ranges
    gaps = sorted(later.start - earlier.stop for earlier, later in pairwise(ranges))
    return merge_ranges(ranges, gap=gaps[-_MAX_STORED_RANGES])
