"""Names, registers and removes the tables into which ``--check-writes`` inserts its probes.

Each job has a table with a random name. A metadata entry records that ycsbpy owns it, and for which workload's table it
was made. The job rewrites the entry once a second, so that ``drop`` can tell it from the entry of a killed run.
"""

import asyncio
import json
import re
import secrets
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.formats import VersionedFormat
from ycsbpy.tables.heartbeat import HEARTBEAT_TIMEOUT_S
from ycsbpy.tables.table import BenchmarkTable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.catalog import Catalog

_ENTRY_FORMAT = VersionedFormat("note of a table of probes", version_key="format")
_ID_PATTERN = re.compile(r"[0-9a-f]{12}")


@dataclass(frozen=True, slots=True)
class ProbeTable:
    """The table of one job's probes. It is in the same schema as the workload's table."""

    workload_table: str
    id: str = field(default_factory=lambda: secrets.token_hex(6))

    @property
    def name(self) -> str:
        return f"{_registry_of(self.workload_table)}_{self.id}"

    async def register(self, catalog: Catalog) -> None:
        """Record that the table is ycsbpy's, and still in use."""
        entry = {**_ENTRY_FORMAT.version_field, "table": self.workload_table, "written_s": time.time()}
        await catalog.write_note(_registry_of(self.workload_table), self.id, json.dumps(entry))

    async def drop(self, catalog: Catalog, on_progress: Callable[[], object] = lambda: None) -> None:
        """Delete the table, and then its entry."""
        await catalog.drop(self.name, _WholeTable(on_progress))
        await catalog.delete_note(_registry_of(self.workload_table), self.id)


async def drop_abandoned_probe_tables(table: BenchmarkTable, config: Config) -> list[str]:
    """Drop the probes that killed runs on ``table`` have left, and return a message for each table of them."""
    # The catalog of a scenario's table would drop the scenario's tables.
    catalog = database_of(table.driver).get_catalog(config)
    assert catalog is not None
    registry = BenchmarkTable(table.driver, catalog, _registry_of(table.name))
    try:
        await registry.refresh_metadata()
    except ClusterError, UsageError:  # the user may have rights only for the workload's table
        return ["did not look for probes of --check-writes, because their metadata cannot be read"]
    found = []
    for name in filter(_ID_PATTERN.fullmatch, registry.metadata):
        probes = ProbeTable(table.name, name)
        entry = registry.parse_metadata_entry(name, _ENTRY_FORMAT) or {}
        if table.name in (entry.get("table"), probes.name):
            found.append(probes)
    if not found:
        return []
    earlier = registry.metadata
    await asyncio.sleep(HEARTBEAT_TIMEOUT_S)
    await registry.refresh_metadata()
    messages = []
    for probes in found:
        if registry.metadata.get(probes.id) == earlier[probes.id]:
            await probes.drop(catalog)
            messages.append(f"dropped {printable(probes.name)}, which a run with --check-writes had left")
    return messages


def _registry_of(table: str) -> str:
    """Return the name under which the entries are stored. No table has this name."""
    schema, dot, _ = table.rpartition(".")
    return f"{schema}{dot}ycsbpy_probes"


class _WholeTable:
    """The ``Selection`` for a table that only ycsbpy has written."""

    all_keys = True
    start = b""

    def __init__(self, on_progress: Callable[[], object]) -> None:
        self._on_progress = on_progress

    async def choose(self, keys: Sequence[bytes], rows: object) -> list[bytes]:
        self._on_progress()
        return list(keys)

    def say(self, line: str) -> None:
        self._on_progress()

    async def check_records(self, keys: Sequence[bytes], rows: object) -> None: ...

    def check_fields(self, names: Iterable[str]) -> None: ...

    def refuse(self, reason: str) -> None: ...

    def dropped_whole(self) -> None: ...

    def emptied_whole(self) -> None: ...
