"""Reads load checkpoints, from which ``--resume`` continues after Ctrl-C, ``kill -9`` or a reboot.

Once a second, each load generator writes a checkpoint to the table's metadata. It holds the number of the first
unacknowledged record, and the earlier ranges in which the database may have lost records (``PossiblyLostRecords``).
"""

import json
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.formats import VersionedFormat
from ycsbpy.scenario.load_config import DataLoadingConfig
from ycsbpy.tables.metadata.load_parts import CHECKPOINT_PREFIX, ShardLoadRange
from ycsbpy.tables.metadata.manifest import (
    Manifest,
)
from ycsbpy.tables.metadata.suspect_ranges import PossiblyLostRecords

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.tables.table import BenchmarkTable

CHECKPOINT_FORMAT = VersionedFormat("load progress", 2, version_key="format")
"""The storage format of a load checkpoint. Version 2 is a JSON object. Version 1 was a list of two record numbers,
``[first, next]``."""


def read_checkpoints(
    table: BenchmarkTable, config: Config, loaded_with: Mapping[str, str] | None = None
) -> dict[str, ShardLoadRange | None]:
    """Return the saved checkpoints of the table's data loads, by metadata key.

    The value is ``None`` if a checkpoint is corrupt or was written for another record format than ``loaded_with`` (by
    default, that of ``config``). A checkpoint in format version 1 also needs the same record range, shard and batch
    size.

    Raises ``NotSupportedError`` for a newer format version.
    """
    entries = {name: text for name, text in table.metadata.items() if name.startswith(CHECKPOINT_PREFIX)}
    if entries and loaded_with is None:
        loaded_with = manifest_of_load(table, config).data_generation_properties
    return {name: _parse_checkpoint(config, name, text, loaded_with) for name, text in entries.items()}


def manifest_of_load(table: BenchmarkTable, config: Config, seed: int | None = None) -> Manifest:
    return Manifest.from_config(config, seed).spell_like(table.dataset_manifest, config)


def _parse_checkpoint(
    config: Config, name: str, text: str, loaded_with: Mapping[str, str] | None
) -> ShardLoadRange | None:
    try:
        stored = json.loads(text)
        if isinstance(stored, list):
            first, behind = map(int, stored)
            own = ShardLoadRange.from_config(config)._replace(first=first, next=behind)
            possible = [own, own._replace(end=own.recordcount, shard=0, shards=1, batch=1)]
        else:
            CHECKPOINT_FORMAT.check_version(stored, f"table {printable(config.text('table'))}")
            possible = [ShardLoadRange(*(int(stored[field]) for field in ShardLoadRange._fields))]
            if (
                stored.get("after")
                and isinstance(config, DataLoadingConfig)
                and {*config.after_load_hook_names} - {*stored["after"]}
            ):
                possible = [part._replace(next=min(part.next, part.end - 1)) for part in possible]  # rerun after_load
    except AttributeError, KeyError, TypeError, ValueError, OverflowError, RecursionError:
        return None
    return next((part for part in possible if part.checkpoint_name(config, loaded_with) == name), None)


def checkpoint_values(table: BenchmarkTable, field: str) -> list[Any]:
    """Return the value of an optional field in each of the table's checkpoints; ``None`` where it is absent."""
    names = (name for name in table.metadata if name.startswith(CHECKPOINT_PREFIX))
    return [(table.parse_metadata_entry(name, CHECKPOINT_FORMAT) or {}).get(field) for name in names]


def read_possibly_lost_record_ranges(table: BenchmarkTable, names: Iterable[str]) -> PossiblyLostRecords:
    """Return the record ranges that the named checkpoints mark as possibly lost."""
    return sum(
        (
            PossiblyLostRecords.from_checkpoint(table.parse_metadata_entry(name, CHECKPOINT_FORMAT) or {})
            for name in names
        ),
        PossiblyLostRecords(),
    )


def ranges_to_check_on_resume(table: BenchmarkTable, config: Config, start: int) -> PossiblyLostRecords:
    """Return the record ranges to check for data loss before a load resumes at ``start``.

    They cover the records written:

    - during a suspected failover;
    - just before the load was interrupted, in case the database crashed at the same time.
    """
    parts = {name: part for name, part in read_checkpoints(table, config).items() if part is not None}
    ends = PossiblyLostRecords.from_record_numbers(
        start - 1, *(part.next - 1 for part in parts.values() if part.next > part.first)
    )
    return (read_possibly_lost_record_ranges(table, parts) + ends).truncate_at_record(start)
