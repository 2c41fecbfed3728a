"""A table in an open database, with the notes that commands have left about it."""

from __future__ import annotations

import asyncio
import json
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.drivers.own_reads import reading_the_leader
from ycsbpy.errors import ClusterError
from ycsbpy.tables.description import DESCRIPTION, Description

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.drivers.own_tables import LoadLog
    from ycsbpy.formats import Format
    from ycsbpy.tables.disturbances import Disturbances

__all__ = ["Table"]

_WRITE_S, _DELETE_S = 5.0, 2.0


class Table:
    """Reads and writes the notes about one table. ``notes`` are those of the last ``refresh``. With
    ``--ignore-manifest`` none is read or written."""

    def __init__(
        self, driver: DriverBase, catalog: Catalog, name: str, *, keeps_notes: bool = True, is_cached: bool = False
    ) -> None:
        self.driver = driver
        self.catalog = catalog
        self.name = name
        self.keeps_notes = keeps_notes
        self.is_cached = is_cached
        """Whether the database may evict the table's records and notes."""
        self.notes: dict[str, str] = {}
        self.known: dict[str, str] = {}
        """The last text of each note that this command has read or stored."""
        self.written: dict[str, str] = {}
        """The notes that this command has stored."""
        self.silent: dict[str, str] = {}
        """The notes of commands that seem to have been killed. One that changes shows that its command is alive."""
        self.is_lost = False
        """Whether the table was dropped or replaced while this command used it. No further note is written then."""
        self.is_read_only = False
        """Whether a run has found the server read-only. A further attempt to write would look like a failover."""
        self.read_log: Callable[[str], Awaitable[LoadLog | None]] | None = None
        """Set if the table is loaded in blocks."""
        self.was_empty = False
        """Whether the table is known to have had nobody else's data before a scenario's schema was called."""
        self.load: Disturbances | None = None
        """Set while this command loads records that it can look up. It then goes on if the database loses data."""

    def __str__(self) -> str:
        return f"the table {printable(self.name)}"

    async def refresh(self) -> None:
        """Read the notes. Raises ``ClusterError`` if that fails: it must not look as if there were none."""
        if not self.keeps_notes:
            return
        try:
            with reading_the_leader():
                self.notes = await self.catalog.notes(self.name)
            self.known |= self.notes
        except ClusterError as error:
            reason = f"the table's metadata cannot be read: {error} (--ignore-manifest skips it)"
            raise ClusterError(reason) from None

    @property
    def description(self) -> Description | None:
        """What the last load has stored. Raises ``NotSupportedError`` if it has a newer version."""
        return Description.parse(self.notes.get(DESCRIPTION, ""), self.name)

    def note(self, name: str, kind: Format) -> dict[str, Any] | None:
        """A note that is a JSON object. Raises ``NotSupportedError`` if it has a newer version."""
        try:
            stored = json.loads(self.notes.get(name, ""))
        except (ValueError, RecursionError):
            return None
        if not isinstance(stored, dict):
            return None
        kind.version_of(stored, f"table {printable(self.name)}")
        return stored

    async def write(self, name: str, text: str) -> str:
        """Store a note within a few seconds. Return why that failed, or an empty string."""
        if self.is_read_only:
            return "the server is read-only"
        try:
            async with asyncio.timeout(_WRITE_S):
                if self.keeps_notes and not self.is_lost:
                    self.written[name] = text
                    await self.catalog.write_note(self.name, name, text)
                    self.known[name] = text
        except (ClusterError, TimeoutError) as error:
            return str(error) or "timeout"
        return ""

    async def delete(self, *names: str) -> None:
        """Delete notes, if the database answers within a few seconds."""
        if self.is_read_only:
            return
        with suppress(TimeoutError):
            async with asyncio.timeout(_DELETE_S):
                await asyncio.gather(*map(self._delete, names))

    async def _delete(self, name: str) -> None:
        self.notes.pop(name, None)
        self.written.pop(name, None)
        self.known.pop(name, None)
        with suppress(ClusterError):
            await self.catalog.delete_note(self.name, name)

    async def load_log(self) -> LoadLog | None:
        """Which records of a scenario's tables are committed, if the database knows. Raises ``ClusterError``."""
        return await self.read_log(self.name) if self.read_log is not None and self.keeps_notes else None

    async def is_empty(self) -> bool:
        """Whether the table has no records. Raises ``ClusterError`` if it cannot be read."""
        try:
            with reading_the_leader():
                return await self.catalog.is_empty(self.name)
        except ClusterError as error:
            raise ClusterError(f"{self} cannot be read: {error}") from None
