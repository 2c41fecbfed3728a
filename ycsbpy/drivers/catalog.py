"""What a driver can do with whole tables. ycsbpy needs it for descriptions, ``--resume``, ``drop`` and sweeps.

A driver offers this by returning a ``Catalog`` from ``catalog()``. Without one it loads and runs all the same.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, ClassVar, Protocol

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence

    from ycsbpy.ops import Row

__all__ = ["NOTES", "UNMEASURED_S", "Catalog", "Selection"]

UNMEASURED_S = 7 * 24 * 3600.0
"""The timeout of a call that may work on a whole table, as in a schema, a check or a drop."""
NOTES = "ycsbpy_notes"
"""In an SQL database, the table with the notes about all others."""


class Selection(Protocol):
    """Decides what ``Catalog.drop`` deletes, and counts it. Keys are those of records, without the table's name."""

    all_keys: bool
    """Whether the user wants the whole table deleted, also if no benchmark wrote it (``--all-keys``)."""
    start: bytes
    """Only keys that begin with this are offered. It is empty unless ``keyprefix`` contains a colon."""

    async def choose(
        self, keys: Sequence[bytes], rows: Callable[[Sequence[bytes]], Awaitable[Mapping[bytes, Row | None]]]
    ) -> list[bytes]:
        """Return those keys of a page that must be deleted. ``rows`` reads some of them; it returns ``None`` for a
        value that has no fields in the driver's layout, and leaves out keys that are gone."""

    def check_fields(self, names: Iterable[str]) -> None:
        """Before a table is dropped in one step: ``refuse`` unless these are the names of a benchmark's fields."""

    async def check_records(
        self, keys: Sequence[bytes], rows: Callable[[Sequence[bytes]], Awaitable[Mapping[bytes, Row | None]]]
    ) -> None:
        """The same for a page of a table without a schema. The arguments are those of ``choose``."""

    def refuse(self, reason: str) -> None:
        """Raise ``UsageError`` because the table is an application's, unless ``all_keys`` is set."""

    def say(self, line: str) -> None:
        """Tell the user what the deletion is waiting for."""

    def dropped_whole(self) -> None:
        """The database has dropped the table in one step, without offering its keys."""

    def emptied_whole(self) -> None:
        """The database has deleted all records in one step, and has kept the table."""


class Catalog(ABC):
    """The tables of an open driver, and ycsbpy's notes about them.

    A note is a text of a few kB. Its name is empty, or has up to 32 ASCII letters, digits and hyphens. Notes are
    stored outside their table, where all commands see them. Each method has a time limit, and raises ``ClusterError``
    with one line if the database fails.
    """

    separator: ClassVar[str] = ":"
    """What stands between a table's name and a record's key, for messages that show a stored key."""
    _ycsbpy_drops_whole: ClassVar[bool] = False
    """Whether ``drop`` either refuses a table, or drops it in one step."""

    @abstractmethod
    async def notes(self, table: str) -> dict[str, str]:
        """All notes about a table, by name. This creates nothing, because the user may only be allowed to read."""

    @abstractmethod
    async def write_note(self, table: str, name: str, text: str) -> None:
        """Store a note, or replace it."""

    @abstractmethod
    async def delete_note(self, table: str, name: str) -> None:
        """Delete a note, if it exists."""

    async def forget(self, table: str) -> None:
        """Delete all notes about a table that was dropped, the one with the empty name last."""
        for name in sorted(await self.notes(table), reverse=True):
            await self.delete_note(table, name)

    @abstractmethod
    async def is_empty(self, table: str) -> bool:
        """Whether the table does not exist, or has no keys at all."""

    async def create(self, table: str) -> None:  # noqa: B027  optional
        """Create the table unless it exists. This is called before a command writes to it."""

    async def analyze(self, table: str) -> None:  # noqa: B027  optional
        """Update the database's statistics after a load. The time is not measured."""

    @abstractmethod
    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        """Delete what a benchmark wrote. Return lines for the user about what stays, such as space on disks.

        Where a table is a prefix of keys, pass all its keys to ``selection.choose`` in pages, and delete the chosen
        ones. Where it is an object of the database, pass its columns to ``selection.check_fields`` or all its keys to
        ``selection.check_records``; then drop it and call ``selection.dropped_whole``.
        """
