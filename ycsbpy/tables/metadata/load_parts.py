"""Describes which records each load generator has to load, and combines their progress."""

import json
from collections import defaultdict
from hashlib import blake2b
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.settings import RunSettings
from ycsbpy.tables.metadata.manifest import Manifest, with_legacy_secret_masking

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.config import Config

CHECKPOINT_PREFIX = "load-"
"""The name prefix of the metadata entries that hold load checkpoints."""


class ShardLoadRange(NamedTuple):
    """The records that one process (shard) of a load has to write, and its progress. The field names are the JSON keys
    of a checkpoint.

    - ``first``, ``end``: the load's range of record numbers, excluding ``end``.
    - ``next``: this process has written all its records below this number.
    - ``shard``, ``shards``: the index of this process, and the number of processes.
    - ``batch``: the batch size. The processes take batches round-robin.
    """

    first: int
    next: int
    end: int
    shard: int
    shards: int
    batch: int
    recordcount: int

    @classmethod
    def from_config(cls, config: Config) -> ShardLoadRange:
        """Return the record range and shard that the configuration selects for loading, with no progress yet."""
        settings = RunSettings.from_config(config, "load")
        first, shard = config.integer("insertstart"), settings.shard
        end = first + (settings.max_operations or 0)
        return cls(
            first=first,
            next=first,
            end=end,
            shard=shard.index,
            shards=shard.count,
            batch=settings.batch_size,
            recordcount=config._total_records_to_load(),  # noqa: SLF001  ours
        )

    def record_at_offset(self, offset: int) -> int:
        """Return the record number of this shard's n-th record, where n is ``offset``. Shards take batches
        round-robin."""
        turn, index = divmod(offset, self.batch)
        return self.first + (turn * self.shards + self.shard) * self.batch + index

    def offset_of_record(self, record: int) -> int:
        """Return how many of this shard's records come before the record number ``record``."""
        turn, index = divmod(record - self.record_at_offset(0), self.shards * self.batch)
        return turn * self.batch + min(index, self.batch)

    def checkpoint_name(self, config: Config, loaded_with: Mapping[str, str] | None = None) -> str:
        """Return the metadata key under which this shard's checkpoint is stored.

        The key is a hash of the record range, shard and record format, so different loads get different keys.
        ``loaded_with`` gives the record format's properties, and defaults to those in ``config``.
        """
        records = with_legacy_secret_masking(loaded_with or Manifest.from_config(config).data_generation_properties)
        manifest = {**records, "recordcount": str(self.recordcount)}
        text = json.dumps([[self.end, self.shard, self.shards, self.batch], manifest])
        return CHECKPOINT_PREFIX + blake2b(text.encode(), digest_size=8).hexdigest()


def first_unwritten_record(parts: Iterable[ShardLoadRange], start: int) -> int:
    """Return the first record from ``start`` on that the checkpoints do not show as written."""
    loads = defaultdict(list)
    for part in parts:
        loads[part.end, part.shards, part.batch, part.recordcount].append(part)
    with_all_shards = [load for load in loads.values() if len(load) == load[0].shards]
    written = [(max(part.first for part in load), min(part.next for part in load)) for load in with_all_shards]
    for first, behind in sorted(written):
        if first <= start < behind:
            start = behind
    return start
