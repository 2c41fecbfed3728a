"""The parts into which load generators divide a load, and what these have written together."""

from __future__ import annotations

import json
from collections import defaultdict
from hashlib import blake2b
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.settings import RunSettings
from ycsbpy.tables.description import Description, as_in_releases

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.config import Config

__all__ = ["PREFIX", "Part", "first_missing"]

PREFIX = "load-"
"""How the name of the note with a part's progress begins."""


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
        return cls(
            first=first,
            next=first,
            end=end,
            shard=shard.index,
            shards=shard.count,
            batch=settings.batch,
            recordcount=config._end_of_load(),  # noqa: SLF001  ours
        )

    def record_at(self, offset: int) -> int:
        """The number of a record of this shard, which counts its own records from 0. Shards take batches in turn."""
        turn, place = divmod(offset, self.batch)
        return self.first + (turn * self.shards + self.shard) * self.batch + place

    def offset_of(self, record: int) -> int:
        """The reverse of ``record_at``. For a record of another shard, it is the offset of the next own record."""
        turn, place = divmod(record - self.record_at(0), self.shards * self.batch)
        return turn * self.batch + min(place, self.batch)

    def name(self, config: Config, loaded_with: Mapping[str, str] | None = None) -> str:
        """The name of its note. It also depends on what the records look like, by default as in the configuration."""
        records = as_in_releases(loaded_with or Description.of(config).of_records)
        description = {**records, "recordcount": str(self.recordcount)}
        text = json.dumps([[self.end, self.shard, self.shards, self.batch], description])
        return PREFIX + blake2b(text.encode(), digest_size=8).hexdigest()


def first_missing(parts: Iterable[Part], start: int) -> int:
    """The first record from ``start`` on that the parts may not have written."""
    loads = defaultdict(list)
    for part in parts:
        loads[part.end, part.shards, part.batch, part.recordcount].append(part)
    with_all_shards = [load for load in loads.values() if len(load) == load[0].shards]
    written = [(max(part.first for part in load), min(part.next for part in load)) for load in with_all_shards]
    for first, behind in sorted(written):
        if first <= start < behind:
            start = behind
    return start
