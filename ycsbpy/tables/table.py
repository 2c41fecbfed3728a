"""A table in an open database, with the metadata that commands have stored about it."""

import asyncio
import json
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import reread_notes
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.drivers.transient_errors import DatabaseCallError, database_error_name
from ycsbpy.errors import ClusterError
from ycsbpy.tables.metadata.manifest import MANIFEST_METADATA_KEY, Manifest

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.drivers.scenario_tables import CommittedBatchLog
    from ycsbpy.formats import VersionedFormat
    from ycsbpy.tables.records.failover_watch import FailoverWatch

_WRITE_TIMEOUT_S, _DELETE_TIMEOUT_S = 5.0, 2.0


class BenchmarkTable:
    """A handle for a benchmark table, mainly for reading and writing its metadata: load settings, load progress, and
    which processes are using it.

    ``metadata`` caches the entries from the last ``refresh_metadata``. With ``--ignore-manifest``, no metadata is read
    or written.
    """

    def __init__(
        self, driver: DriverBase, catalog: Catalog, name: str, *, uses_metadata: bool = True, is_evictable: bool = False
    ) -> None:
        self.driver = driver
        self.catalog = catalog
        self.name = name
        self.uses_metadata = uses_metadata
        self.is_evictable = is_evictable
        """Whether the database is a cache, which may evict the table's records and metadata."""
        self.metadata: dict[str, str] = {}
        self.last_known_metadata: dict[str, str] = {}
        """The latest value of each metadata entry that this command has read or stored."""
        self.written_metadata: dict[str, str] = {}
        """The metadata entries that this command has written or tried to write."""
        self.stale_heartbeats: dict[str, str] = {}
        """The last heartbeats of commands that appear dead. If a heartbeat changes, its command is alive after all."""
        self.is_lost = False
        """Whether the table was dropped or replaced while this command used it. If so, no more metadata is written."""
        self.is_read_only = False
        """Whether a run has found the server to be read-only. Metadata writes are then skipped, because their errors
        would be mistaken for a failover."""
        self.why_metadata_may_vanish = ""
        """Why a replica may lack the metadata by design, so that its absence after a switchover proves no loss."""
        self.has_accepted_write = False
        """Whether the database has accepted a write of this command's metadata, so that the address is no replica's."""
        self.batch_log_reader: Callable[[str], Awaitable[CommittedBatchLog | None]] | None = None
        """The function that reads the log of committed load batches. Set only for scenarios that keep such a log."""
        self.has_only_benchmark_keys = False
        """Whether a job has found the table empty, or knows that the table's first load has."""
        self.foreign_row = ""
        """Describes a row that no benchmark is known to have written, if a job has found one before its writes."""
        self.claimed_fields: list[str] | None = []
        """The fields that users' workloads had written when the job began, or ``None`` if any row may be theirs."""
        self.check_metadata: Callable[[], Awaitable[None]] = self.refresh_metadata
        """Looks for lost metadata now, instead of at the next heartbeat."""
        self.failover_watch: FailoverWatch | None = None
        """Tracks failovers during a load. If it is set, metadata lost in a failover does not stop the load, which
        checks for lost records at its end."""

    def __str__(self) -> str:
        return f"the table {printable(self.name)}"

    async def refresh_metadata(self, names: Collection[str] = ()) -> None:
        """Read the table's metadata into ``metadata``. With ``names``, other entries may be left out.

        A failed read raises ``ClusterError``, so that it is not mistaken for absent metadata.
        """
        if not self.uses_metadata:
            return
        try:
            with force_leader_reads():
                reading = reread_notes(self.catalog, self.name, names) if names else self.catalog.notes(self.name)
                self.metadata = await reading
            self.last_known_metadata |= self.metadata
        except ClusterError as error:
            reason = f"the table's metadata cannot be read: {error} (--ignore-manifest skips it)"
            raise DatabaseCallError(reason, database_error_name(error)) from None

    @property
    def dataset_manifest(self) -> Manifest | None:
        """The settings that the last load stored for this table, or ``None``. Raises ``NotSupportedError`` if they have
        a newer format version."""
        return Manifest.parse(self.metadata.get(MANIFEST_METADATA_KEY, ""), self.name)

    def parse_metadata_entry(self, name: str, kind: VersionedFormat) -> dict[str, Any] | None:
        """Parse a metadata entry as a JSON object. Return ``None`` if the entry is missing or invalid.

        Raises ``NotSupportedError`` if it has a newer format version.
        """
        try:
            stored = json.loads(self.metadata.get(name, ""))
        except ValueError, RecursionError:
            return None
        if not isinstance(stored, dict):
            return None
        kind.check_version(stored, f"table {printable(self.name)}")
        return stored

    async def write_metadata(self, name: str, text: str) -> str:
        """Store a metadata entry with a short timeout. Return the error message, or an empty string."""
        try:
            await self.write_metadata_or_raise(name, text)
        except ClusterError as error:
            return str(error)
        return ""

    async def write_metadata_or_raise(self, name: str, text: str) -> None:
        """Store a metadata entry with a short timeout. Raises ``ClusterError``."""
        if self.is_read_only:
            raise ClusterError("the server is read-only")
        if not self.uses_metadata or self.is_lost:
            return
        self.written_metadata[name] = text
        try:
            async with asyncio.timeout(_WRITE_TIMEOUT_S):
                await self.catalog.write_note(self.name, name, text)
        except TimeoutError:
            raise ClusterError("timeout") from None
        self.last_known_metadata[name] = text
        self.has_accepted_write = True

    async def delete_metadata(self, *names: str) -> None:
        """Delete metadata entries with a short timeout, ignoring failures."""
        if self.is_read_only:
            return
        with suppress(TimeoutError):
            async with asyncio.timeout(_DELETE_TIMEOUT_S):
                await asyncio.gather(*map(self._delete_metadata_entry, names))

    async def _delete_metadata_entry(self, name: str) -> None:
        self.metadata.pop(name, None)
        self.written_metadata.pop(name, None)
        self.last_known_metadata.pop(name, None)
        with suppress(ClusterError):
            await self.catalog.delete_note(self.name, name)

    async def read_log_of_loaded_batches(self) -> CommittedBatchLog | None:
        """Read the log of committed load batches, or return ``None`` if there is none. Raises ``ClusterError``."""
        return (
            await self.batch_log_reader(self.name) if self.batch_log_reader is not None and self.uses_metadata else None
        )

    async def is_empty(self) -> bool:
        """Return whether the table has no records. Raises ``ClusterError`` if it cannot be read."""
        try:
            with force_leader_reads():
                return await self.catalog.is_empty(self.name)
        except ClusterError as error:
            raise DatabaseCallError(f"{self} cannot be read: {error}", database_error_name(error)) from None
