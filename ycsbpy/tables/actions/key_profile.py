"""Finds out whether a table has the keys of go-ycsb or of YCSB.

The two tools hash a record's number differently, and neither stores which of them has loaded a table. With the other
tool's keys, a load would write each record a second time, and a run would find none.
"""

import asyncio
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.tables.metadata.manifest import Manifest
from ycsbpy.tables.records.lookup import make_key_generating_workload, records_exist
from ycsbpy.workload.registry import ConfigWithWorkload

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.table import BenchmarkTable

_TIMEOUT_S = 5.0


async def with_profile_of_table(
    driver: Driver | SyncDriver, table: BenchmarkTable, config: Config, *, may_change: bool = True
) -> Config:
    """Return ``config`` with the ``profile`` whose keys the table has, and with a warning if that is a change.

    Raises ``PropertyError`` if the table has no manifest, and the user has chosen the other profile or ``may_change``
    is false. A link keeps the keys of its original.
    """
    if config.is_through_link or isinstance(config, ConfigWithWorkload) or config.text("insertorder") != "hashed":
        return config
    profile, tool = ("ycsb", "YCSB") if config.text("profile") == "go-ycsb" else ("go-ycsb", "go-ycsb")
    is_fixed = config.was_set("profile") or not may_change
    if is_fixed and table.dataset_manifest is not None:  # the checks of the manifest apply
        return config
    if not await _has_only_keys_of(profile, driver, table, config):
        return config
    if is_fixed:
        raise config.error("profile", f"{table} was loaded with the keys of {tool}; write -p profile={profile}")
    config = config.with_value("profile", profile, f"the keys of {table}")
    return config.with_warning(f"{table} has the keys of {tool}, so profile={profile} is used")


async def _has_only_keys_of(profile: str, driver: Driver | SyncDriver, table: BenchmarkTable, config: Config) -> bool:
    """Return whether some records exist under the keys of ``profile``, and none of them under the configured keys."""
    first, end = config.integer("insertstart"), config.integer("recordcount")
    ends_of_ranges = {1, 2, first - 1, first, end - 1}
    numbers = [number for number in ends_of_ranges if number > 0]  # record 0 has the same key in both
    configured = Manifest.from_config(config)
    other = replace(configured, properties={**configured.properties, "profile": profile})

    async def has_keys(manifest: Manifest) -> bool:
        return any(await records_exist(driver, make_key_generating_workload(manifest, table.name), numbers))

    with suppress(ClusterError, NotSupportedError, TimeoutError):  # the job itself reports what is wrong
        async with asyncio.timeout(_TIMEOUT_S):
            return await has_keys(other) and not await has_keys(configured)
    return False
