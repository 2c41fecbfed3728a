"""Computes where to split a table so that each Region gets the same number of records."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.properties import MAX_PRE_SPLIT
from ycsbpy.workload.explain import EARLIER_REGION_MIB

if TYPE_CHECKING:
    from ycsbpy.workload.base import Workload

__all__ = ["region_boundaries", "suggested_regions"]

_PER_STORE = 4
"""With a few Regions on each store, one more or less does not matter."""


def suggested_regions(workload: Workload, stores: int) -> int:
    """Return the number of Regions that the records would fill anyway, but at least a few for each store."""
    size = -(-workload.load_bytes() // (EARLIER_REGION_MIB << 20))
    return min(MAX_PRE_SPLIT, max(size, _PER_STORE * stores))


def region_boundaries(workload: Workload, regions: int) -> list[bytes]:
    """Return the first keys of all Regions except the first one, without the table's name.

    Keys are decimal numbers without leading zeros by default, and the database sorts them as text. So the boundaries
    are taken from sorted keys, not computed from the range of the numbers.
    """
    keys = sorted(workload.load_keys())
    return sorted({keys[part * len(keys) // regions] for part in range(1, regions)} - set(keys[:1])) if keys else []
