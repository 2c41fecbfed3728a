"""When TiKV acknowledges a write, and the few of its settings that decide figures."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.measure.server_facts import Setup
from ycsbpy.measure.store_facts import overview

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.store_facts import Store

__all__ = ["setup_of_stores"]

_SYNC = "raftstore.sync-log"
"""Only embedded stores and TiKV before 5.0 have it. Later versions always sync."""
_SETTINGS = ("stores", "storage.block-cache.capacity", "raftstore.store-pool-size", "raftstore.apply-pool-size")


def setup_of_stores(stores: Sequence[Store], wanted_replicas: int) -> Setup | None:
    """``wanted_replicas`` is the number of voters that PD gives each Region, if there are enough stores."""
    if not stores:
        return None
    facts, replicas = overview(stores), min(wanted_replicas, len(stores))
    syncs = None
    if any(store.config for store in stores):
        syncs = all(store.config.get(_SYNC) != "false" for store in stores)
    deciding = {name: facts[name] for name in (_SYNC,) if name in facts}
    settings = {name: facts[name] for name in _SETTINGS if name in facts}
    return Setup(syncs, replicas // 2 + 1 if replicas else 0, replicas, deciding, settings)
