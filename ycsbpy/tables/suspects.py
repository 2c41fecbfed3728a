"""The places in a load at which the database may have lost acknowledged records. ``holes`` searches them."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from ycsbpy.config.properties import MAX_COUNT

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

__all__ = ["Suspects", "joined"]

_MOST_STORED = 32
"""The most ranges of one kind in a note, which has only a few kB. If there are more, the nearest ones are joined."""


def joined(ranges: Iterable[range], gap: int = 0) -> list[range]:
    """Sort ranges, and join those that have at most ``gap`` numbers between them."""
    result: list[range] = []
    for one in sorted(ranges, key=lambda one: one.start):
        if result and one.start <= result[-1].stop + gap:
            result[-1] = range(result[-1].start, max(result[-1].stop, one.stop))
        else:
            result.append(one)
    return result


@dataclass(frozen=True, slots=True)
class Suspects:
    """Where a load may have lost records, as ranges of their numbers."""

    places: Sequence[range] = ()
    """Where a connection broke, a server changed its role, or a load ended; also holes that were found."""
    stalls: Sequence[range] = ()
    """Where operations took long. Behind a proxy, that can be the only sign of a restart. It seldom is one."""

    def __bool__(self) -> bool:
        return bool(self.places or self.stalls)

    def __add__(self, other: Suspects) -> Suspects:
        return Suspects(joined([*self.places, *other.places]), joined([*self.stalls, *other.stalls], gap=-1))

    @classmethod
    def at(cls, *records: int) -> Suspects:
        """The places of these records."""
        return cls([range(record, record + 1) for record in records])

    def before(self, record: int) -> Suspects:
        """The part that concerns the records before this one."""

        def cut(ranges: Sequence[range]) -> list[range]:
            return [range(one.start, min(one.stop, record)) for one in ranges if one.start < record]

        return Suspects(cut(self.places), cut(self.stalls))

    @classmethod
    def of_note(cls, note: Mapping[str, Any]) -> Suspects:
        """Read the members of a progress note. Notes of earlier releases have none, and damaged ones count as none."""
        try:
            return cls(_ranges(note.get("suspect", ())), _ranges(note.get("stalls", ())))
        except (TypeError, ValueError, OverflowError):
            return cls()

    def for_note(self) -> dict[str, list[list[int]]]:
        members = {"suspect": self.places, "stalls": self.stalls}
        return {
            name: [[one.start, one.stop] for one in _joined_to_fit(ranges)]
            for name, ranges in members.items()
            if ranges
        }


def _ranges(pairs: Iterable[Sequence[int]]) -> list[range]:
    return [range(start, stop) for start, stop in pairs if 0 <= start <= stop <= MAX_COUNT + 1]


def _joined_to_fit(ranges: Sequence[range]) -> Sequence[range]:
    if len(ranges) <= _MOST_STORED:
        return ranges
    gaps = sorted(later.start - earlier.stop for earlier, later in pairwise(ranges))
    return joined(ranges, gap=gaps[-_MOST_STORED])
