"""Summarises a TiKV cluster's write durability, and the few settings that most affect performance."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.measure.server_info import DatabaseSetup
from ycsbpy.measure.store_info import summarize_stores

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.store_info import Store

_SYNC_LOG_SETTING = "raftstore.sync-log"
"""The setting that can disable Raft log syncs. Only embedded stores and TiKV before 5.0 have it; later ones always
sync."""
_REPORTED_SETTINGS = (
    "stores",
    "storage.block-cache.capacity",
    "raftstore.store-pool-size",
    "raftstore.apply-pool-size",
)


def summarize_store_settings(stores: Sequence[Store], wanted_replicas: int) -> DatabaseSetup | None:
    """Summarise the stores' durability and main settings. ``wanted_replicas`` is PD's configured voters per Region."""
    if not stores:
        return None
    info, replicas = summarize_stores(stores), min(wanted_replicas, len(stores))
    syncs = None
    if any(store.config for store in stores):
        syncs = all(store.config.get(_SYNC_LOG_SETTING) != "false" for store in stores)
    write_settings = {name: info[name] for name in (_SYNC_LOG_SETTING,) if name in info}
    settings = {name: info[name] for name in _REPORTED_SETTINGS if name in info}
    return DatabaseSetup(syncs, replicas // 2 + 1 if replicas else 0, replicas, write_settings, settings)
