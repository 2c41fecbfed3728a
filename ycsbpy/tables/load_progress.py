"""Stores how far a load has come, so that ``--resume`` can continue it after Ctrl-C, ``kill -9`` or a reboot.

Once a second, each load generator writes a small record beside the description of its table (``table_description``). It
contains the number of the first record that may be missing.
"""

from __future__ import annotations

import asyncio
import json
import re
from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from hashlib import blake2b
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.settings import RunSettings
from ycsbpy.config.values import printable
from ycsbpy.formats import Format
from ycsbpy.measure.progress import Silent
from ycsbpy.tables.description import (
    NOTES,
    Description,
    answered,
    description_of,
    read_stored,
    text_of,
    write_stored,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver
    from ycsbpy.measure.progress import Progress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.workload.base import Workload

__all__ = ["Part", "ProgressKeeper", "first_missing", "is_progress", "progress_prefix", "stored_parts"]

FORMAT = Format("load progress", 2, key="format")
"""Version 1 is the list ``[first, next]``. Only the hash in its name tells to which load it belongs."""

_LAST_S = 3.0
_PAGE = 64


class Part(NamedTuple):
    """One load generator's part of the records from ``first`` to ``end``. It has written those before ``next``."""

    first: int
    next: int
    end: int
    shard: int
    shards: int
    batch: int
    recordcount: int

    @classmethod
    def of(cls, config: Config) -> Part:
        """The part with this configuration, before its first record."""
        settings = RunSettings.from_config(config, "load")
        first, shard = config.integer("insertstart"), settings.shard
        end = first + (settings.operations or 0)
        return cls(first, first, end, shard.index, shard.count, settings.batch, config.integer("recordcount"))

    def name(self, config: Config) -> str:
        """The key of its progress. It also depends on what the records look like."""
        description = {**description_of(config), "recordcount": str(self.recordcount)}
        text = json.dumps([[self.end, self.shard, self.shards, self.batch], description])
        return progress_prefix(config.text("table")) + blake2b(text.encode(), digest_size=8).hexdigest()


def progress_prefix(table: str) -> str:
    """How the keys of a table's progress begin."""
    return f"{table}/load-"


def is_progress(rest: bytes) -> bool:
    """Whether a key that has this after the ``progress_prefix`` is that of a progress."""
    return re.fullmatch(rb"[0-9a-f]{16}", rest) is not None


def first_missing(parts: Iterable[Part], start: int) -> int:
    """The first record from ``start`` on that the parts may not have written."""
    loads = defaultdict(list)
    for part in parts:
        loads[part.end, part.shards, part.batch, part.recordcount].append(part)
    whole = [load for load in loads.values() if len(load) == load[0].shards]
    for first, behind in sorted((max(p.first for p in load), min(p.next for p in load)) for load in whole):
        if first <= start < behind:
            start = behind
    return start


async def stored_parts(driver: Driver, config: Config) -> dict[str, Part | None]:
    """The progress of the table's loads by its keys; ``None`` for loads of other records, and for those of version 1
    with other properties. Raises ``ClusterError`` if it cannot be read, and ``NotSupportedError`` if it is newer."""
    start = prefix = progress_prefix(config.text("table")).encode()
    texts: dict[str, str] = {}
    while True:
        found = answered(await driver.scan(NOTES, start, _PAGE, None))
        if found.keys is None:  # drivers need not return them
            name = Part.of(config).name(config)
            return {name: _parsed(config, name, text)} if (text := await read_stored(driver, name)) else {}
        before = len(texts)
        for key, row in zip(found.keys, found.rows or (), strict=True):
            if key.startswith(prefix) and is_progress(key[len(prefix) :]):
                texts[key.decode()] = text_of(row)
        if len(texts) - before < _PAGE:
            return {name: _parsed(config, name, text) for name, text in texts.items()}
        start = found.keys[-1] + b"\0"


def _parsed(config: Config, name: str, text: str) -> Part | None:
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
    return next((part for part in possible if part.name(config) == name), None)


class ProgressKeeper(Silent):
    """Stores the progress of a load, as an observer of its phase."""

    def __init__(self, driver: Driver, config: Config, workload: Workload) -> None:
        self._driver = driver
        self._config = config
        self._workload = workload
        self._part = Part.of(config)
        self._name = self._part.name(config)
        self._writing: asyncio.Task[None] | None = None

    async def begin(self, seed: int) -> int:
        """Describe the table, and note that the load begins. Return how many records the table will have, with those of
        earlier loads."""
        driver, config, part = self._driver, self._config, self._part
        table, new = config.text("table"), Description.of(config, seed)
        old, parts = Description.parse(await read_stored(driver, table), table), await stored_parts(driver, config)
        if old is not None and old.shape == new.shape:  # the records behind the new ones are still there
            new = replace(new, all_records=max(new.all_records, old.all_records))
        else:
            await asyncio.gather(*(driver.delete(NOTES, name.encode()) for name in parts if parts[name] is None))
        await write_stored(driver, config, table, new.text())
        earlier = [each for each in parts.values() if each is not None and each.end == part.end]
        firsts = [each.first for each in earlier if first_missing(earlier, each.first) >= part.first]
        if (own := parts.get(self._name)) is not None and own.next >= part.first:
            firsts.append(own.first)
        self._part = part._replace(first=min([part.first, *firsts]))  # the records before are there
        await self._write(part.next)
        return new.all_records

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
        await write_stored(self._driver, self._config, self._name, text)
