"""Computes where to split a table so that each Region gets the same number of records."""

from typing import TYPE_CHECKING

from ycsbpy.config.properties import MAX_PRE_SPLIT_REGIONS
from ycsbpy.errors import NotSupportedError
from ycsbpy.workload.explain import OLD_TIKV_REGION_SIZE_MIB

if TYPE_CHECKING:
    from ycsbpy.workload.base import Workload

SCATTER_TIMEOUT_S = 60.0
"""How long a load waits until PD has distributed the Regions."""
DEFAULT_STORE_COUNT = 3
"""The store count to assume when the cluster cannot be queried."""
_MIN_REGIONS_PER_STORE = 4
"""The minimum number of Regions per TiKV store when pre-splitting a table. With fewer, a single extra Region would
noticeably skew a store's load."""


def check_supports_presplit(workload: Workload) -> None:
    """Raise ``NotSupportedError`` for a workload that has no keys to split at."""
    if not workload.load_keys():
        raise NotSupportedError(f"presplit: {type(workload).__name__} does not say which keys it loads (load_keys)")


def suggested_region_count(workload: Workload, stores: int) -> int:
    """Return how many Regions to pre-split a table into: as many as its data would fill, but at least a few per
    store."""
    return region_count_for_table_size(workload.load_bytes(), stores)


def region_count_for_table_size(table_bytes: int, stores: int) -> int:
    """Return how many Regions a table of this size would fill, but at least a few for each store."""
    size = -(-table_bytes // (OLD_TIKV_REGION_SIZE_MIB << 20))
    return min(MAX_PRE_SPLIT_REGIONS, max(size, _MIN_REGIONS_PER_STORE * stores))


def region_boundaries(workload: Workload, regions: int) -> list[bytes]:
    """Return the split keys that divide a table into ``regions`` equal TiKV Regions, without the table prefix.

    The split keys come from a sorted sample of the keys. They cannot be computed from record numbers, because keys sort
    as text: ``user10`` comes before ``user2``.
    """
    keys = sorted(workload.load_keys())
    return sorted({keys[part * len(keys) // regions] for part in range(1, regions)} - set(keys[:1])) if keys else []
