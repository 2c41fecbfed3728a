"""Lets the database update its statistics of a table, once all parts of the load are complete."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.measure.long_work import telling_time
from ycsbpy.tables.load_parts import Part, first_missing
from ycsbpy.tables.load_progress import stored_parts
from ycsbpy.tables.outage import retry_after_outage
from ycsbpy.tables.which_life import life_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.tables.table import Table

__all__ = ["analyze"]

_FIRST_S = 2.0
"""The pause before the first line about the wait."""


async def analyze(table: Table, config: Config, say: Callable[[str], None], warn: Callable[[str], None]) -> None:
    """Let the database update its statistics of the table. Call this after a load has stored its progress. Of several
    load generators, the last one does the work."""
    try:
        if table.is_lost or await _others_are_loading(table, config):
            return
        with telling_time(say, "updating the statistics, which may wait for a lock:", _FIRST_S):
            await retry_after_outage(partial(life_of(config).analyze, table, say), table, config, say)
    except ClusterError as error:
        warn(f"the statistics of {table} were not updated: {error}")


async def _others_are_loading(table: Table, config: Config) -> bool:
    """Whether another part of this load is unfinished. Without notes that is unknown, so each shard does the work."""
    own = Part.of(config)
    if own.shards == 1 and (own.first, own.end) == (0, own.recordcount):
        return False
    await table.refresh()
    stored = stored_parts(table, config).values()
    parts = [part for part in stored if part is not None and part.recordcount == own.recordcount]
    return any(first_missing(parts, part.first) < part.end for part in parts)
