"""Maintains a flag that distinguishes data loss from tables that a workload emptied on purpose, as a queue consumer
does."""

import asyncio
import json
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.formats import VersionedFormat
from ycsbpy.tables.metadata.manifest import TABLES_EMPTIED_METADATA_KEY

if TYPE_CHECKING:
    from ycsbpy.tables.scenarios.ownership import ScenarioDbObjectInventory
    from ycsbpy.tables.table import BenchmarkTable

_TABLES_EMPTIED_FLAG_JSON = json.dumps(VersionedFormat("note of emptied tables", version_key="format").version_field)
_EMPTY_TABLE_CHECK_TIMEOUT_S = 5.0


async def mark_tables_as_possibly_emptied(table: BenchmarkTable) -> None:
    """Save a flag that keeps later runs from reporting empty tables as data loss.

    Some workloads, such as queue consumers, delete all rows on purpose. The flag is saved before the run, in case the
    process is killed.
    """
    await table.write_metadata(TABLES_EMPTIED_METADATA_KEY, _TABLES_EMPTIED_FLAG_JSON)


async def save_whether_tables_are_empty(table: BenchmarkTable) -> None:
    """Record whether a run has left its tables empty, so that later commands do not mistake that for data loss.

    Does nothing unless ``mark_tables_as_possibly_emptied`` was called before the run. Raises ``ClusterError`` or
    ``TimeoutError``.
    """
    if TABLES_EMPTIED_METADATA_KEY not in table.written_metadata or table.is_lost:
        return
    async with asyncio.timeout(_EMPTY_TABLE_CHECK_TIMEOUT_S):
        if not await table.is_empty():
            await table.delete_metadata(TABLES_EMPTIED_METADATA_KEY)
        if await table.is_empty():  # another load generator may have just deleted the marker or the last row
            await table.write_metadata(TABLES_EMPTIED_METADATA_KEY, _TABLES_EMPTIED_FLAG_JSON)


async def save_whether_load_wrote_rows(table: BenchmarkTable, inventory: ScenarioDbObjectInventory) -> None:
    if TABLES_EMPTIED_METADATA_KEY in table.metadata:
        await table.delete_metadata(TABLES_EMPTIED_METADATA_KEY)
    created = await inventory.read_created_objects()
    if created is not None and created.is_schema_ready and created.load_wrote_no_rows != await table.is_empty():
        await inventory.write_created_objects(replace(created, load_wrote_no_rows=not created.load_wrote_no_rows))
