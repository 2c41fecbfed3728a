"""Records which fields ``Workload`` classes have written to an SQL table.

A run learns from this how the load has spelt the fields, and ``drop`` which columns are the benchmark's. Each list of
fields has its own metadata entry, so that processes cannot overwrite each other's.
"""

from __future__ import annotations

import json
import zlib
from contextlib import suppress
from typing import TYPE_CHECKING, Literal

from ycsbpy.errors import ClusterError
from ycsbpy.formats import VersionedFormat

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.tables.table import BenchmarkTable

__all__ = ["record_fields", "recorded_fields"]

_FORMAT = VersionedFormat("list of fields", version_key="format")
_KEY_PREFIX = "fields-"


def recorded_fields(table: BenchmarkTable, member: Literal["fields", "columns"] = "fields") -> list[str]:
    """Return the names in the metadata that has been read: the ``fields`` that classes have written, or the ``columns``
    that were taken over from a table without such a list, and whose spelling in the class is unknown."""
    fields: list[str] = []
    for key in sorted(table.metadata):
        entry = table.parse_metadata_entry(key, _FORMAT) if key.startswith(_KEY_PREFIX) else None
        if entry is not None and isinstance(entry.get(member), list):
            fields += map(str, entry[member])
    return fields


async def record_fields(
    table: BenchmarkTable, fields: Iterable[str], member: Literal["fields", "columns"] = "fields"
) -> None:
    """Store those names that the metadata lacks. A job can go on without them, so errors are ignored."""
    new = sorted(set(fields) - set(recorded_fields(table)) - set(recorded_fields(table, member)))
    if not new or not table.uses_metadata or table.is_read_only or table.is_lost:
        return
    text = json.dumps({**_FORMAT.version_field, member: new})
    key = f"{_KEY_PREFIX}{zlib.crc32(text.encode()):08x}"
    with suppress(ClusterError):
        await table.catalog.write_note(table.name, key, text)
        table.metadata[key] = text
