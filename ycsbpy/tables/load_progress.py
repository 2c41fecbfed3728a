"""Stores how far a load has come, so that ``--resume`` can continue it after Ctrl-C, ``kill -9`` or a reboot.

Once a second, each load generator writes a note beside the description of its table (``description``). It
contains the number of the first record that may be missing.
"""

from __future__ import annotations

import asyncio
import json
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.formats import Format
from ycsbpy.measure.progress import Silent
from ycsbpy.tables.description import DELETES, DESCRIPTION, DROPPING, Description, as_in_releases
from ycsbpy.tables.load_parts import PREFIX, Part, first_missing

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.measure.progress import Progress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.tables.table import Table
    from ycsbpy.workload.base import Workload

__all__ = ["ProgressKeeper", "stored_parts"]

FORMAT = Format("load progress", 2, key="format")
"""Version 1 is the list ``[first, next]``. Only the hash in its name tells to which load it belongs."""

_LAST_S = 3.0


def stored_parts(table: Table, config: Config, loaded_with: Mapping[str, str] | None = None) -> dict[str, Part | None]:
    """The progress of the table's loads by its names; ``None`` for loads of other records, and for those of version 1
    with other properties. Raises ``NotSupportedError`` if it is newer."""
    notes = {name: text for name, text in table.notes.items() if name.startswith(PREFIX)}
    return {name: _parsed(config, name, text, loaded_with) for name, text in notes.items()}


def _parsed(config: Config, name: str, text: str, loaded_with: Mapping[str, str] | None) -> Part | None:
    try:
        stored = json.loads(text)
        if isinstance(stored, list):
            first, behind = map(int, stored)
            own = Part.of(config)._replace(first=first, next=behind)
            possible = [own, own._replace(end=own.recordcount, shard=0, shards=1, batch=1)]
        else:
            FORMAT.version_of(stored, f"table {printable(config.text('table'))}")
            possible = [Part(*(int(stored[field]) for field in Part._fields))]
    except (AttributeError, KeyError, TypeError, ValueError, OverflowError, RecursionError):
        return None
    return next((part for part in possible if part.name(config, loaded_with) == name), None)


class ProgressKeeper(Silent):
    """Stores the progress of a load, as an observer of its phase."""

    def __init__(self, table: Table, config: Config, workload: Workload) -> None:
        self._table = table
        self._config = config
        self._workload = workload
        self._part = Part.of(config)
        self._name = self._part.name(config)
        self._writing: asyncio.Task[None] | None = None

    async def begin(self, seed: int, say: Callable[[str], None], warn: Callable[[str], None]) -> None:
        """Describe the table, and note that the load begins."""
        table, config, part = self._table, self._config, self._part
        old, new, parts = table.description, Description.of(config, seed), stored_parts(table, config)
        outdated = [name for name in (DROPPING, DELETES) if name in table.notes]
        if DROPPING in outdated:
            warn(f"the drop of {table} was interrupted; records that this load does not replace may remain")
        shapes = (new.shape, as_in_releases(new.shape))
        if old is not None and old.shape in shapes and not outdated:  # the later records are still there
            new = replace(new, all_records=max(new.all_records, old.all_records))
        else:
            outdated += [name for name, each in parts.items() if each is None or DROPPING in outdated]
            parts = {name: each for name, each in parts.items() if name not in outdated}
        if new.is_scenario and await self._is_shared(old, new):
            new = replace(new, is_shared=True)
            warn(f"{table} has keys that this scenario is not known to have written; it may overwrite them")
        await table.delete(*outdated)
        if reason := await table.write(DESCRIPTION, new.text()):
            warn(f"the description of {table} was not stored ({reason}), so later commands need its properties")
        earlier = [each for each in parts.values() if each is not None and each.end == part.end]
        firsts = [each.first for each in earlier if first_missing(earlier, each.first) >= part.first]
        if (own := parts.get(self._name)) is not None and own.next >= part.first:
            firsts.append(own.first)
        self._part = part._replace(first=min([part.first, *firsts]))  # the records before are there
        await self._write(part.next)
        if new.all_records > (loaded := config.integer("recordcount")):
            say(
                f"the table has {new.all_records:,} records from an earlier load; later commands use the first "
                f"{loaded:,}, and all with -p recordcount={new.all_records}"
            )

    async def _is_shared(self, old: Description | None, new: Description) -> bool:
        if old is not None and old.workload == new.workload:
            return old.is_shared
        if await self._table.is_empty():
            return False
        await self._table.refresh()  # another shard may have described the table meanwhile, and begun
        now = self._table.description
        return now is None or now.workload != new.workload or now.is_shared

    def progress(self, progress: Progress) -> None:
        if self._writing is None or self._writing.done():
            self._writing = asyncio.create_task(self._write(self._next()))

    async def end(self, summary: Summary) -> None:
        """Store the progress for the last time. This takes a few seconds at most, also if the database is gone."""
        is_complete = summary.accounting.ok == summary.accounting.planned
        with suppress(TimeoutError):
            async with asyncio.timeout(_LAST_S):
                if self._writing is not None:
                    await self._writing
                await self._write(self._part.end if is_complete else self._next())

    def _next(self) -> int:
        part = self._part
        return min(part.end, part.next + self._workload.loaded_operations() // part.batch * part.batch * part.shards)

    async def _write(self, next_record: int) -> None:
        text = json.dumps({**FORMAT.marker, **self._part._asdict(), "next": next_record})
        await self._table.write(self._name, text)
