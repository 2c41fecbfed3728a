"""Records in the metadata that a scenario's run may have emptied its tables, as a queue consumer does. The next run
then does not mistake the empty tables for data loss."""

from __future__ import annotations

import asyncio
import json
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.formats import VersionedFormat
from ycsbpy.tables.metadata.manifest import TABLES_EMPTIED_METADATA_KEY

if TYPE_CHECKING:
    from ycsbpy.tables.scenarios.ownership import ScenarioObjectInventory
    from ycsbpy.tables.table import Table

__all__ = ["mark_tables_as_possibly_emptied", "save_whether_load_wrote_rows", "save_whether_tables_are_empty"]

_TABLES_EMPTIED_FLAG_JSON = json.dumps(VersionedFormat("note of emptied tables", version_key="format").version_field)
_EMPTY_TABLE_CHECK_TIMEOUT_S = 5.0


async def mark_tables_as_possibly_emptied(table: Table) -> None:
    """Save a flag that this run may delete all rows, so that later runs do not mistake empty tables for data loss. The
    flag is saved in advance, because the run may be killed."""
    await table.write_metadata(TABLES_EMPTIED_METADATA_KEY, _TABLES_EMPTIED_FLAG_JSON)


async def save_whether_tables_are_empty(table: Table) -> None:
    """Update the "tables were emptied" flag after a run: clear it if rows remain, and set it otherwise.

    The flag keeps later commands from reporting empty tables as data loss. Nothing is done unless this run set the flag
    when it started. Raises ``ClusterError`` or ``TimeoutError``.
    """
    if TABLES_EMPTIED_METADATA_KEY not in table.written_metadata or table.is_lost:
        return
    async with asyncio.timeout(_EMPTY_TABLE_CHECK_TIMEOUT_S):
        if not await table.is_empty():
            await table.delete_metadata(TABLES_EMPTIED_METADATA_KEY)
        if await table.is_empty():  # another load generator may have just deleted the marker or the last row
            await table.write_metadata(TABLES_EMPTIED_METADATA_KEY, _TABLES_EMPTIED_FLAG_JSON)


async def save_whether_load_wrote_rows(table: Table, inventory: ScenarioObjectInventory) -> None:
    if TABLES_EMPTIED_METADATA_KEY in table.metadata:
        await table.delete_metadata(TABLES_EMPTIED_METADATA_KEY)
    created = await inventory.read_created_objects()
    if created is not None and created.is_schema_ready and created.load_wrote_no_rows != await table.is_empty():
        await inventory.write_created_objects(replace(created, load_wrote_no_rows=not created.load_wrote_no_rows))
