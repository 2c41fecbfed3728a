"""The optional driver interface for creating and dropping tables, and for storing metadata such as a load's progress.

A driver implements it by returning a ``Catalog`` from ``catalog()``. The commands ``drop``, ``sweep`` and ``load
--resume`` need a catalog. Plain loads and runs do not.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import TYPE_CHECKING, ClassVar, Protocol

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence

    from ycsbpy.ops import Row

UNMEASURED_S = 7 * 24 * 3600.0
"""The timeout for unmeasured calls that may process a whole table, such as schema changes, checks and drops."""
NOTES = "ycsbpy_notes"
"""The name of the SQL table that stores ycsbpy's metadata about all other tables."""
ROWS_AT_EACH_END = 32
"""The keys of a benchmark have one prefix, so those of an application are mostly at the ends of a sorted table."""


@dataclass(frozen=True, slots=True)
class TableSample:
    """A bounded sample of a table. If it has no rows and ``is_empty`` is false, nothing is known.

    - ``rows``: keys with their rows. A key is empty if it is unknown, and a row is ``None`` if the value is no record.
    - ``is_empty``: whether the table is known to have no keys.
    - ``has_other_layout``: whether a record is stored in another way than the driver is configured to store it.
    """

    rows: Sequence[tuple[bytes, Row | None]] = ()
    is_empty: bool = False
    has_other_layout: bool = False

    @classmethod
    def from_sql_rows(cls, fields: Sequence[str], rows: Iterable[Sequence[bytes | None]]) -> TableSample:
        """Convert rows that have the key and then these ``fields``. A ``NULL`` counts as a missing field."""
        records: list[tuple[bytes, Row | None]] = []
        for key, *values in rows:
            row = {name: value for name, value in zip(fields, values, strict=True) if value is not None}
            records.append(((key or b"").rstrip(b" "), row))  # CHAR pads a key with spaces
        return cls(records)


class Selection(Protocol):
    """Selects and counts the records that ``Catalog.drop`` deletes. Keys do not include the table's name."""

    all_keys: bool
    """Whether to delete the whole table, even data that no benchmark wrote (``--all-keys``)."""
    start: bytes
    """The key prefix to which the deletion is limited. It is normally empty, which means the whole table.

    If the property ``keyprefix`` contains a colon, the text up to its last colon is a namespace within the table. For
    example, with ``keyprefix=b:user``, only keys that begin with ``b:`` are deleted.
    """

    async def choose(
        self, keys: Sequence[bytes], rows: Callable[[Sequence[bytes]], Awaitable[Mapping[bytes, Row | None]]]
    ) -> list[bytes]:
        """Return those of ``keys`` that hold benchmark records, and so may be deleted. Call this for each page of a
        table scan.

        The callback ``rows`` reads the records for given keys. The callback must omit missing keys, and map undecodable
        values to ``None``.
        """

    def check_fields(self, names: Iterable[str]) -> None:
        """Raise ``UsageError`` unless the column names are those of a benchmark table. Call this before dropping a
        whole table, to protect application data. The flag ``--all-keys`` disables the check."""

    async def check_records(
        self, keys: Sequence[bytes], rows: Callable[[Sequence[bytes]], Awaitable[Mapping[bytes, Row | None]]]
    ) -> None:
        """Protect application data from a drop: raise ``UsageError`` if these records were not written by a benchmark.

        Call this before dropping a whole schemaless table. ``rows`` is a callback that reads the records for given
        keys. ``--all-keys`` disables the check.
        """

    def refuse(self, reason: str) -> None:
        """Abort the drop with ``UsageError``, because the table holds application data. Do nothing if the user has
        forced the drop with ``--all-keys``."""

    def say(self, line: str) -> None:
        """Show the user a progress message about the deletion."""

    def dropped_whole(self) -> None:
        """Record that the table was dropped in one step, rather than key by key."""

    def emptied_whole(self) -> None:
        """Record that the table was truncated: all records were deleted in one step, and the table remains."""


class Catalog(ABC):
    """Manages an open driver's tables, and stores ycsbpy's metadata about them, such as a load's progress.

    Each metadata entry is a named text of a few kB; the methods call it a "note". A name has 0 to 32 ASCII letters,
    digits and hyphens. Implementations must store the entries outside the benchmark table, where other ycsbpy processes
    can read them.

    Each method has a timeout, and raises ``ClusterError`` with a one-line message if the database fails.
    """

    separator: ClassVar[str] = ":"
    """The separator between the table name and the record key, for messages that show a stored key."""

    @abstractmethod
    async def notes(self, table: str) -> dict[str, str]:
        """Return a table's metadata entries by name. This must create nothing, because the user may have read-only
        access."""

    @abstractmethod
    async def write_note(self, table: str, name: str, text: str) -> None:
        """Create or replace a metadata entry."""

    @abstractmethod
    async def delete_note(self, table: str, name: str) -> None:
        """Delete a metadata entry, if it exists."""

    async def forget(self, table: str) -> None:
        """Delete all metadata entries of a dropped table. The main entry, which has the record count and format, is
        deleted last."""
        for name in sorted(await self.notes(table), reverse=True):
            await self.delete_note(table, name)

    @abstractmethod
    async def is_empty(self, table: str) -> bool:
        """Return whether the table is missing or has no keys."""

    async def create(self, table: str) -> None:  # noqa: B027  optional
        """Create the table unless it exists. This is called before a command writes to it."""

    async def analyze(self, table: str) -> None:  # noqa: B027  optional
        """Update the database's statistics after a load. The time is not measured."""

    @abstractmethod
    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        """Delete the data that a benchmark wrote. Return messages for the user, for example about disk space that is
        not freed yet.

        ``selection`` is a safety filter that distinguishes benchmark records from application data. An implementation
        must use it in one of two ways.

        If the database stores a table as a key prefix, scan the keys in pages. Pass each page to ``selection.choose``,
        and delete the keys that it returns.

        If the database has real tables:

        1. Pass the column names to ``selection.check_fields``, or all keys to ``selection.check_records``. Both raise
           an error if they find application data.
        2. Drop the table.
        3. Report the drop by calling ``selection.dropped_whole``.
        """


class BuiltInCatalog(Catalog):
    """A catalog with members that are not part of the public interface, where they could clash with a plugin's."""

    is_drop_atomic: ClassVar[bool] = False
    """Whether ``drop`` is all or nothing."""

    async def sample(self, table: str) -> TableSample | None:
        """Return some rows of a table, or ``None`` if the driver's scans can show every row."""
        return None

    async def reread_notes(self, table: str, names: Collection[str]) -> dict[str, str]:
        """Return at least those of these metadata entries that exist, for a caller that needs no new ones."""
        return await self.notes(table)


async def reread_notes(catalog: Catalog, table: str, names: Collection[str]) -> dict[str, str]:
    """Return at least these metadata entries, as far as they exist. A plugin's catalog returns all."""
    return await (catalog.reread_notes(table, names) if isinstance(catalog, BuiltInCatalog) else catalog.notes(table))
