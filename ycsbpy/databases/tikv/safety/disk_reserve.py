"""Determines how much disk space each TiKV store reserves.

With less free space than the reserve, a store rejects transactions. With less than half, it rejects all writes.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.tikv.diagnosis.scraper import fetch_store_settings
from ycsbpy.databases.tikv.playground.server_config import GIB, size_in_bytes

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.databases.tikv.client.pd_directory import Disk

MIN_RESERVE_FRACTION = 0.05
"""The minimum fraction of its disk that a TiKV store keeps free, unless ``storage.reserve-space`` is 0."""
_DEFAULT_RESERVE_BYTES = 5 * GIB
_HTTP_TIMEOUT_S = 2.0
_MAX_CONCURRENT_REQUESTS = 32


class ReservedDiskSpace(NamedTuple):
    """The number of bytes that a TiKV store keeps free on its disk, and the setting or rule that determines this
    number."""

    reserved_bytes: int
    source_description: str = "storage.reserve-space"

    def min_free_bytes_for_writes(self, *, is_txn: bool) -> int:
        """Return the free space at or below which the store rejects transactional or raw writes."""
        return self.reserved_bytes if is_txn else self.reserved_bytes // 2


NO_RESERVED_SPACE = ReservedDiskSpace(0)


def compute_reserved_disk_space(disk: Disk, setting: str = "") -> ReservedDiskSpace:
    """Compute how much disk space a TiKV store keeps free. ``setting`` is the store's ``storage.reserve-space``; if it
    is empty, TiKV's default is assumed."""
    size, minimum = size_in_bytes(setting), int(disk.capacity * MIN_RESERVE_FRACTION)
    if size is None:
        return ReservedDiskSpace(max(_DEFAULT_RESERVE_BYTES, minimum), "assuming the default of storage.reserve-space")
    if 0 < size < minimum:
        return ReservedDiskSpace(minimum, "5 % of its capacity")
    return ReservedDiskSpace(size)


def fetch_reserved_disk_space(disks: Sequence[Disk], tls: TlsFiles | None) -> dict[int, ReservedDiskSpace]:
    """Return how much disk space each TiKV store keeps free (``storage.reserve-space``), by store ID. The setting is
    read from each store's HTTP status port."""

    def fetch(disk: Disk) -> ReservedDiskSpace:
        settings = fetch_store_settings(disk.address, disk.status_address, tls, _HTTP_TIMEOUT_S)
        return compute_reserved_disk_space(disk, settings.get("storage.reserve-space", ""))

    with ThreadPoolExecutor(_MAX_CONCURRENT_REQUESTS) as pool:
        return dict(zip((disk.store for disk in disks), pool.map(fetch, disks), strict=True))
