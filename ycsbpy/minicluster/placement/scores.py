"""PD's score of how full a store is."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ycsbpy.minicluster.placement.view import StoreView

MIN_WEIGHT = 1e-6


def region_score(store: StoreView, delta: float = 0.0) -> float:
    """The size of the store's Regions plus ``delta``, in MiB, divided by its weight.

    This is PD's formula v1 for a store with enough space. Free space does not count, because embedded stores share one
    disk, on which no move gains any.
    """
    return (store.region_size + delta) / max(store.region_weight, MIN_WEIGHT)


def leader_score(store: StoreView, delta: float = 0.0) -> float:
    """The number of leaders plus ``delta``, divided by the store's weight."""
    return (store.leaders + delta) / max(store.leader_weight, MIN_WEIGHT)
