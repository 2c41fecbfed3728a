"""Protects transactional data, such as TiDB's, from raw data in the same cluster.

With API V1, both kinds share Regions. TiKV splits a Region with raw data at raw keys, and from then on, clients with
transactions cannot use it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.drivers.rowcodec import record_key
from ycsbpy.drivers.tikv.keyspace import from_memcomparable
from ycsbpy.drivers.tikv.tikv_driver import TikvDriver
from ycsbpy.errors import ClusterError, PropertyError
from ycsbpy.runner.blocking import to_its_end

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase

__all__ = ["risk_of_load"]


async def risk_of_load(driver: DriverBase, table: str, *, splits: bool) -> str:
    """Return a warning if raw data in this table could damage transactional data; an empty string if not. If the load
    ``splits`` the table, it certainly would, so ``PropertyError`` is raised."""
    if not isinstance(driver, TikvDriver) or driver.settings.type == "txn" or driver.settings.apiversion != "V1":
        return ""
    directory = driver.directory()
    try:
        region = await to_its_end(lambda: directory.region(record_key(table, b"")), cancel=directory.close)
    except ClusterError:  # the load itself reports what is wrong with PD
        return ""
    finally:
        directory.close()
    if region is None or not any(map(_is_encoded, region[1:3])):
        return ""
    reason = "this cluster has transactional data, perhaps of TiDB, and raw data in several Regions make it unreadable"
    if splits:
        raise PropertyError("presplit", f"{reason}; use another cluster")
    return f"{reason}; use another cluster for large tables"


def _is_encoded(bound: bytes) -> bool:
    """Whether a Region begins or ends at a key of transactions. The bounds of keyspaces (``x`` or ``r``, and a number
    of three bytes) do not count: PD splits there before anything is written."""
    try:
        key = from_memcomparable(bound)
    except ValueError:
        return False
    return bool(key) and not (len(key) == 4 and key[:1] in (b"x", b"r"))
