"""What PD knows about each Region, ordered by start key.

A sorted list with binary search is enough, because a mini-cluster has at most some thousand Regions. The Regions never
overlap, but there can be gaps: while a split is being reported, one part can be missing for a moment.
"""

from bisect import bisect_left, bisect_right, insort
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.minicluster.model import Region
    from ycsbpy.minicluster.placement.view import RegionInfo


class StaleRegionError(Exception):
    """A report about a Region is older than what PD knows."""


class RegionTree:
    """Regions by start key and by id."""

    def __init__(self) -> None:
        self._starts: list[bytes] = []
        self._by_start: dict[bytes, RegionInfo] = {}
        self._by_id: dict[int, RegionInfo] = {}

    def __len__(self) -> int:
        return len(self._starts)

    def __iter__(self) -> Iterator[RegionInfo]:
        """The Regions in key order."""
        return (self._by_start[start] for start in self._starts)

    def get(self, region_id: int) -> RegionInfo | None:
        return self._by_id.get(region_id)

    def find(self, key: bytes) -> RegionInfo | None:
        """The Region that contains ``key``, or ``None`` if it is in a gap."""
        index = bisect_right(self._starts, key) - 1
        if index < 0:
            return None
        info = self._by_start[self._starts[index]]
        return info if info.region.contains(key) else None

    def find_previous(self, key: bytes) -> RegionInfo | None:
        """The Region before the one that contains ``key``, or ``None``."""
        current = self.find(key)
        if current is None:
            return None
        index = bisect_left(self._starts, current.region.start) - 1
        if index < 0:
            return None
        info = self._by_start[self._starts[index]]
        return info if info.region.end == current.region.start else None

    def scan(self, start: bytes, end: bytes, limit: int = 0) -> list[RegionInfo]:
        """The Regions that overlap ``[start, end)``, in order. ``limit`` <= 0 means all of them."""
        index = bisect_right(self._starts, start) - 1
        if index < 0 or not self._by_start[self._starts[index]].region.contains(start):
            index += 1
        regions: list[RegionInfo] = []
        while index < len(self._starts) and (limit <= 0 or len(regions) < limit):
            first_key = self._starts[index]
            if end and first_key >= end:
                break
            regions.append(self._by_start[first_key])
            index += 1
        return regions

    def overlapping(self, region: Region) -> list[RegionInfo]:
        """The known Regions with other ids that overlap ``region``."""
        return [info for info in self.scan(region.start, region.end) if info.region.id != region.id]

    def check(self, info: RegionInfo) -> list[RegionInfo]:
        """Return the Regions that ``info`` would replace. Raises ``StaleRegionError`` if ``info`` is outdated.

        PD's rules: a report is outdated if an overlapping Region has a higher version, or if the same Region is known
        with a higher version, ``conf_ver`` or term (0 means that the term is unknown).
        """
        region, epoch = info.region, info.region.epoch
        overlaps = self.overlapping(region)
        for other in overlaps:
            if epoch.version < other.region.epoch.version:
                raise StaleRegionError(_stale(region, other.region))
        known = self._by_id.get(region.id)
        if known is not None:
            older = epoch.version < known.region.epoch.version or epoch.conf_ver < known.region.epoch.conf_ver
            if older or 0 < info.term < known.term:
                raise StaleRegionError(_stale(region, known.region))
        return overlaps

    def put(self, info: RegionInfo) -> list[RegionInfo]:
        """Store ``info`` and return the Regions that it replaced. Raises ``StaleRegionError``."""
        displaced = self.check(info)
        for other in displaced:
            self._remove(other)
        known = self._by_id.get(info.region.id)
        if known is not None and known.region.start != info.region.start:
            self._remove(known)
            known = None
        if known is None:
            insort(self._starts, info.region.start)
        self._by_start[info.region.start] = info
        self._by_id[info.region.id] = info
        return displaced

    def _remove(self, info: RegionInfo) -> None:
        start = info.region.start
        del self._by_id[info.region.id]
        del self._by_start[start]
        del self._starts[bisect_left(self._starts, start)]


def _stale(region: Region, known: Region) -> str:
    return f"region is stale: region {region.id} {region.epoch}, known is region {known.id} {known.epoch}"
