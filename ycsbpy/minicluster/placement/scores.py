"""PD's score of how full a store is."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.minicluster.placement.view import StoreView

__all__ = ["leader_score", "region_score"]

GIB = 1 << 30
_K, _M = 1.0, 256.0
MIN_WEIGHT = 1e-6


def region_score(store: StoreView, delta: float = 0.0, low_space_ratio: float = 0.8) -> float:
    """PD's ``region-score-formula-version`` v2: proportional to the size of the Regions, and higher if little disk
    space is free.

    ``delta`` is added to the size, in MiB.
    """
    size = store.region_size + delta
    capacity, available = store.capacity / GIB, store.available / GIB
    floor = max(50.0, capacity * (1 - low_space_ratio))
    if available >= capacity or capacity < 1:
        score = size
    elif available > floor:
        slope = (math.log(capacity) - math.log(available - floor + 1)) / (capacity - available + floor - 1)
        score = (_K + _M * slope) * size
    else:
        score = (_K + _M * math.log(capacity) / capacity) * size + 1e10 * (floor - available) / floor
    return score / max(store.region_weight, MIN_WEIGHT)


def leader_score(store: StoreView, delta: float = 0.0) -> float:
    """The number of leaders plus ``delta``, divided by the store's weight."""
    return (store.leaders + delta) / max(store.leader_weight, MIN_WEIGHT)
