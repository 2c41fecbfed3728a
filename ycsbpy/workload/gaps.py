"""Sets of record numbers whose inserts were not acknowledged. Such a record is in doubt: it may be missing, and that
is no loss."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.properties import MAX_COUNT

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

__all__ = ["Gap", "Gaps"]


class Gap(NamedTuple):
    """The records from ``start`` to before ``stop``, of which ``most_missing`` may be missing. If it ``is_exact``, no
    insert of them was acknowledged. Otherwise only reading them tells which are in doubt."""

    start: int
    stop: int
    most_missing: int
    is_exact: bool

    @classmethod
    def of(cls, records: range, *, is_exact: bool = True) -> Gap:
        """The gap in which each of these records may be missing."""
        return cls(records.start, records.stop, len(records), is_exact)

    @property
    def records(self) -> range:
        return range(self.start, self.stop)

    def join(self, later: Gap) -> Gap:
        """One gap for this one, one that does not begin before it, and the records between them."""
        stop = max(self.stop, later.stop)
        most_missing = min(self.most_missing + later.most_missing, stop - self.start)
        return Gap(self.start, stop, most_missing, self.is_exact and later.is_exact and later.start <= self.stop)


@dataclass(frozen=True, slots=True)
class Gaps:
    """Gaps in the order of their records. They do not overlap."""

    gaps: tuple[Gap, ...] = ()

    @classmethod
    def of(cls, gaps: Iterable[Gap]) -> Gaps:
        joined: list[Gap] = []
        for gap in sorted(gap for gap in gaps if gap.records):
            if joined and _belong_together(joined[-1], gap):
                joined[-1] = joined[-1].join(gap)
            else:
                joined.append(gap)
        return cls(tuple(joined))

    def __iter__(self) -> Iterator[Gap]:
        return iter(self.gaps)

    def __bool__(self) -> bool:
        return bool(self.gaps)

    def __or__(self, other: Gaps) -> Gaps:
        return Gaps.of((*self, *other))

    @property
    def size(self) -> int:
        """How many record numbers the gaps cover."""
        return sum(len(gap.records) for gap in self)

    def only_exact(self) -> Gaps:
        return Gaps(tuple(gap for gap in self if gap.is_exact))

    def within(self, records: range) -> Gaps:
        """The parts of the gaps that lie among these records."""
        parts = []
        for gap in self:
            start, stop = max(gap.start, records.start), min(gap.stop, records.stop)
            if start < stop:
                parts.append(Gap(start, stop, min(gap.most_missing, stop - start), gap.is_exact))
        return Gaps(tuple(parts))

    def without(self, records: range) -> Gaps:
        if not records:
            return self
        return self.within(range(records.start)) | self.within(range(records.stop, MAX_COUNT))

    def count_outside(self, records: range) -> int:
        """How many of these records are in no gap."""
        return len(records) - self.within(records).size

    def record_after(self, start: int, count: int) -> int:
        """The record that is reached from ``start`` by passing ``count`` records that are in no gap. It is in none."""
        record = start + count
        for gap in self:
            if gap.start > record:
                break
            record += max(0, gap.stop - max(gap.start, start))
        return record

    def at_most(self, count: int) -> Gaps:
        """No more than ``count`` gaps: the nearest ones are joined, and keep how many records may be missing."""
        gaps = self.gaps
        if len(gaps) <= count:
            return self
        by_distance = sorted(range(1, len(gaps)), key=lambda index: gaps[index].start - gaps[index - 1].stop)
        to_join = set(by_distance[: len(gaps) - count])
        joined: list[Gap] = []
        for index, gap in enumerate(gaps):
            if index in to_join:
                joined[-1] = joined[-1].join(gap)
            else:
                joined.append(gap)
        return Gaps(tuple(joined))


def _belong_together(gap: Gap, later: Gap) -> bool:
    """An exact gap is not joined with a neighbour that has to be read."""
    return later.start < gap.stop or (later.start == gap.stop and gap.is_exact and later.is_exact)
