"""The space that TiKV keeps free on its disk. Below it, a store refuses transactions; below half of it, all writes."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.cluster.tikv import GIB, size_in_bytes
from ycsbpy.diagnosis.scraper import settings_of_store

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config.tls import TlsFiles
    from ycsbpy.databases.tikv.pd_directory import Disk

__all__ = ["NO_RESERVE", "SHARE", "Reserve", "reserve_of", "reserves_of"]

SHARE = 0.05
"""Unless the reserve is switched off, it is at least this share of the capacity."""
_DEFAULT = 5 * GIB
_ANSWER_S = 2.0
_AT_ONCE = 32


class Reserve(NamedTuple):
    """A store's reserve in bytes, and where that figure comes from."""

    size: int
    origin: str = "storage.reserve-space"

    def limit(self, *, is_txn: bool) -> int:
        """With no more free space than this, the store refuses writes of that kind."""
        return self.size if is_txn else self.size // 2


NO_RESERVE = Reserve(0)


def reserve_of(disk: Disk, setting: str = "") -> Reserve:
    """The reserve of a store with this ``storage.reserve-space``; TiKV's default if that is not known."""
    size, share = size_in_bytes(setting), int(disk.capacity * SHARE)
    if size is None:
        return Reserve(max(_DEFAULT, share), "assuming the default of storage.reserve-space")
    if 0 < size < share:
        return Reserve(share, "5 % of its capacity")
    return Reserve(size)


def reserves_of(disks: Sequence[Disk], tls: TlsFiles | None) -> dict[int, Reserve]:
    """Ask the status ports of the stores for their reserves."""

    def ask(disk: Disk) -> Reserve:
        settings = settings_of_store(disk.address, disk.status_address, tls, _ANSWER_S)
        return reserve_of(disk, settings.get("storage.reserve-space", ""))

    with ThreadPoolExecutor(_AT_ONCE) as pool:
        return dict(zip((disk.store for disk in disks), pool.map(ask, disks), strict=True))
