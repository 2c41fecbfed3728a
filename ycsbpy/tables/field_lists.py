"""Records which fields ``Workload`` classes and traces have declared for an SQL table.

A run learns from this how the load has spelt the fields, and ``drop`` which columns are the benchmark's. Each list of
fields has its own metadata entry, so that processes cannot overwrite each other's.
"""

import json
import zlib
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.formats import VersionedFormat

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.tables.table import BenchmarkTable

_FORMAT = VersionedFormat("list of fields", version_key="format")
_KEY_PREFIX = "fields-"


def recorded_fields(table: BenchmarkTable) -> list[str]:
    """Return the names in the metadata that has been read.

    Some releases have also listed the ``columns`` that a table took over from the one that it replaced. These come
    first, because a later name decides the spelling, and theirs is only the server's.
    """
    keys = (key for key in sorted(table.metadata) if key.startswith(_KEY_PREFIX))
    entries = [table.parse_metadata_entry(key, _FORMAT) or {} for key in keys]
    lists = (entry.get(member) for member in ("columns", "fields") for entry in entries)
    return [str(name) for names in lists if isinstance(names, list) for name in names]


async def record_fields(table: BenchmarkTable, fields: Iterable[str]) -> None:
    """Store those names that the metadata lacks. A job can go on without them, so errors are ignored."""
    spellings = {name.lower(): name for name in fields}
    new = sorted(set(spellings.values()) - set(recorded_fields(table)))
    if not new or not table.uses_metadata or table.is_read_only or table.is_lost:
        return
    text = json.dumps({**_FORMAT.version_field, "fields": new})
    key = f"{_KEY_PREFIX}{zlib.crc32(text.encode()):08x}"
    with suppress(ClusterError):
        await table.catalog.write_note(table.name, key, text)
        table.metadata[key] = text
