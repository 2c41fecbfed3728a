"""Records in the metadata that a scenario's run may have emptied its tables, as a queue consumer does. The next run
then does not mistake the empty tables for data loss."""

from __future__ import annotations

import asyncio
import json
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.formats import Format
from ycsbpy.tables.metadata.manifest import EMPTIED_MARKER

if TYPE_CHECKING:
    from ycsbpy.tables.scenarios.ownership import ObjectInventory
    from ycsbpy.tables.table import Table

__all__ = ["record_load_end", "record_run_end", "record_run_start"]

_MARKER_JSON = json.dumps(Format("note of emptied tables", key="format").version_field)
_CHECK_TIMEOUT_S = 5.0


async def record_run_start(table: Table) -> None:
    """Record that this run may empty the tables. This is done in advance, because the run may be killed."""
    await table.write(EMPTIED_MARKER, _MARKER_JSON)


async def record_run_end(table: Table) -> None:
    """After a run, delete the metadata entry that allows the tables to be empty, if they still have rows.

    Raises ``ClusterError`` or ``TimeoutError``.
    """
    if EMPTIED_MARKER not in table.written_metadata or table.is_lost:
        return
    async with asyncio.timeout(_CHECK_TIMEOUT_S):
        if not await table.is_empty():
            await table.delete(EMPTIED_MARKER)
        if await table.is_empty():  # another load generator may have just deleted the marker or the last row
            await table.write(EMPTIED_MARKER, _MARKER_JSON)


async def record_load_end(table: Table, inventory: ObjectInventory) -> None:
    if EMPTIED_MARKER in table.metadata:
        await table.delete(EMPTIED_MARKER)
    created = await inventory.read_created_objects()
    if created is not None and created.is_schema_ready and created.was_left_empty != await table.is_empty():
        await inventory.write(replace(created, was_left_empty=not created.was_left_empty))
