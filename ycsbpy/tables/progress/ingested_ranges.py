"""Stores how far ``load --ingest`` has got, so that ``--resume`` can continue it.

Such a load goes by keys, not by record numbers. So its checkpoint stays at the first record until the end, and any
release can resume it as an ordinary load. Meanwhile, a metadata entry lists the key ranges that are finished.
"""

from __future__ import annotations

import json
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.origins import is_setting_from_resumed_load
from ycsbpy.formats import VersionedFormat
from ycsbpy.tables.metadata.load_parts import CHECKPOINT_PREFIX
from ycsbpy.tables.metadata.manifest import INGESTED_RANGES_METADATA_KEY
from ycsbpy.tables.progress.checkpoints import Checkpointer

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.tables.table import BenchmarkTable

__all__ = ["IngestCheckpointer", "IngestedRanges", "check_table_can_be_ingested"]

_FORMAT = VersionedFormat("progress of an ingest", version_key="format")
_END_OF_POSITIONS = 10**19


@dataclass(frozen=True, slots=True)
class IngestedRanges:
    """The finished key ranges of a table, and the number of their ``records``.

    A range is a start and an excluded end. Each is the first 19 digits of a key's number, padded with zeros.
    """

    ranges: tuple[tuple[int, int], ...] = ()
    records: int = 0

    @classmethod
    def read(cls, table: BenchmarkTable) -> IngestedRanges:
        """Return the stored ranges; none if the entry is missing or corrupt, because repeating a range is safe."""
        stored = table.parse_metadata_entry(INGESTED_RANGES_METADATA_KEY, _FORMAT) or {}
        try:
            found = cls(tuple((int(start), int(end)) for start, end in stored["ranges"]), int(stored["records"]))
        except (KeyError, TypeError, ValueError, OverflowError):
            return cls()
        return found if all(0 <= start < end <= _END_OF_POSITIONS for start, end in found.ranges) else cls()

    def with_range(self, start: int, end: int, records: int) -> IngestedRanges:
        """Add a range, and join it with its neighbours."""
        joined: list[tuple[int, int]] = []
        for low, high in sorted([*self.ranges, (start, end)]):
            if joined and joined[-1][1] == low:
                joined[-1] = joined[-1][0], high
            else:
                joined.append((low, high))
        return IngestedRanges(tuple(joined), self.records + records)

    def serialize(self) -> str:
        return json.dumps({**_FORMAT.version_field, "ranges": self.ranges, "records": self.records})


class IngestCheckpointer(Checkpointer):
    """Stores the finished key ranges together with each checkpoint."""

    is_ingest = True
    finished = IngestedRanges()

    async def store_initial_checkpoint(
        self, seed: int, notify: Callable[[str], None], warn: Callable[[str], None]
    ) -> None:
        table = self._table
        if await table.is_empty():  # whatever the metadata says of earlier loads
            await table.delete_metadata(*(name for name in table.metadata if name.startswith(CHECKPOINT_PREFIX)))
        else:
            self.finished = IngestedRanges.read(table)
        await super().store_initial_checkpoint(seed, notify, warn)

    def add_range(self, start: int, end: int, records: int) -> None:
        self.finished = self.finished.with_range(start, end, records)

    async def _write_checkpoint(self) -> None:
        table, key = self._table, INGESTED_RANGES_METADATA_KEY
        is_complete = self._position_to_store() == self.load_range.end
        if not is_complete and table.last_known_metadata.get(key) != self.finished.serialize():
            await table.write_metadata(key, self.finished.serialize())
        await super()._write_checkpoint()
        if is_complete:
            await table.delete_metadata(key)


async def check_table_can_be_ingested(table: BenchmarkTable, config: Config) -> None:
    """Raise ``PropertyError`` if the table has other records than those of the ingest that is being resumed."""
    manifest = table.dataset_manifest
    is_ingested = manifest is not None and manifest.is_ingested
    if (is_ingested and is_setting_from_resumed_load(config.origin("insertstart"))) or await table.is_empty():
        return
    advice = "-p dropdata=true deletes a benchmark's records first, or choose another --table"
    if is_ingested and INGESTED_RANGES_METADATA_KEY in table.metadata:
        advice = "--resume continues its unfinished load"
    raise config.error("tikv.ingest", f"needs an empty table, but {table} has records; {advice}")
