"""Keeps raw follower reads away from the versions of TiKV that they crash.

A follower asks its leader for a read index. If a later response overtakes an earlier one, or that is lost, these
versions ask again only for a read that checks locks, as each transactional read does. For a raw read, they panic
(tikv/tikv#20000).
"""

import asyncio
import re
from contextlib import closing
from typing import TYPE_CHECKING

from ycsbpy.config.settings import format_setting
from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.safety.guard import ClusterSafetyChecker
    from ycsbpy.drivers.database import JobToValidate

_FIRST_CRASHING_PATCH = {(6, 5): 12, (7, 1): 7, (7, 5): 5, (8, 1): 2, (8, 5): 0}
"""The fix (tikv/tikv#20447) is in none of these release branches, and in only the latest previews of 9.0."""
_READS_OF_FOLLOWERS = frozenset({"READ", "SCAN", "READ_MODIFY_WRITE"})


def raw_follower_reads_crash(version: str) -> bool:
    """Return whether raw follower reads can crash a store with this version of TiKV."""
    if (found := re.match(r"v?(\d+)\.(\d+)\.(\d+)(-?)", version)) is None:
        return False
    major, minor, patch = map(int, found.groups()[:3])
    is_preview_of_9 = (major, minor, patch) == (9, 0, 0) and bool(found[4])
    return is_preview_of_9 or patch >= _FIRST_CRASHING_PATCH.get((major, minor), patch + 1)


async def check_follower_reads_are_safe(guard: ClusterSafetyChecker, intent: JobToValidate) -> None:
    """Refuse a job whose reads go to followers, if they can crash a store. A scenario reads only from leaders."""
    cluster = guard.cluster
    has_reads = not intent.is_scenario and not _READS_OF_FOLLOWERS.isdisjoint(intent.operations)
    if not has_reads or cluster.tikv_settings.type == "txn" or cluster.is_tikv_emulator:
        return
    with closing(guard.new_pd_lookup_client()) as directory:
        stores = await asyncio.to_thread(directory.stores)
    crashing = [store.version for store in stores if raw_follower_reads_crash(store.version)]
    if crashing and len(stores) > 1:
        setting = format_setting(cluster.config, "tikv.replica_read")
        guard.reject_unless_forced(
            f"{setting}: raw follower reads can crash the stores of TiKV {printable(crashing[0])} (tikv/tikv#20000)",
            "write -p tikv.replica_read=leader",
        )
