"""What a database can do with the tables that a scenario names with ``tables=``.

They are collections on MongoDB, and prefixes of keys on Redis. ``tables/scenario_tables.py`` decides which of them a
load may fill and a drop may delete. Each method has a time limit, and raises ``ClusterError`` if the database fails.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_right
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

__all__ = ["LoadLog", "OwnTables"]


@dataclass(frozen=True, slots=True)
class LoadLog:
    """The blocks of records that an SQL server has committed. The transaction of a block adds the block's entry, so
    the log is true even after a crash."""

    loaded: Sequence[range]
    """In order; no two of them touch."""
    is_torn: bool
    """Whether an entry was begun and not finished, because a statement of the load has committed within a block."""
    begin_entry: Callable[[int], tuple[str, Sequence[object]]]
    finish_entry: Callable[[range], tuple[str, Sequence[object]]]
    """The first and the last statement of a block, with their values."""

    def missing(self, records: range) -> list[range]:
        """The runs of these records that are in no block."""
        runs, first = [], records.start
        for place in range(bisect_right(self.loaded, first, key=lambda run: run.stop), len(self.loaded)):
            if self.loaded[place].start >= records.stop:
                break
            runs.append(range(first, self.loaded[place].start))
            first = self.loaded[place].stop
        return [run for run in (*runs, range(first, records.stop)) if run]


class OwnTables(ABC):
    """Finds, marks and drops the tables of a scenario in one database."""

    noun: ClassVar[str] = "table"
    """What the database calls one of them."""

    @abstractmethod
    async def identity(self, name: str) -> str | None:
        """A text that tells this table from an earlier one of the same name; ``None`` if there is no such table. It is
        empty in a database that cannot tell. Raises ``UsageError`` for a name that the database cannot have."""

    async def is_same(self, noted: str, present: str) -> bool:
        """Whether the table with the ``present`` identity is proven to be the one that had the ``noted`` identity."""
        return present == noted

    def lasting_identity(self, identity: str) -> str:
        """The part of an identity that stays when the table is rebuilt. ``is_same`` accepts it as the noted one."""
        return identity

    async def claim(self, name: str) -> str | None:
        """Return the identity of a table that did not exist before the scenario's schema was called. A database that
        needs no schema creates the table here, or returns the identity that the table will have."""
        return await self.identity(name)

    @abstractmethod
    async def is_empty(self, name: str) -> bool:
        """Whether the table has no data, or does not exist."""

    @abstractmethod
    async def drop(self, names: Sequence[str], say: Callable[[str], None]) -> None:
        """Delete these tables, and nothing else. ``say`` shows progress."""

    @abstractmethod
    async def drop_statement(self, names: Sequence[str]) -> str:
        """What users can send themselves to delete these tables, if ycsbpy must not."""

    async def analyze(self, name: str) -> None:  # noqa: B027  optional
        """Update the database's statistics after a load."""

    async def create_key_table(self, table: str) -> None:  # noqa: B027  optional
        """Create the table for a scenario's calls on keys, so that its first call need not. Raises ``UsageError`` if
        another table has that name."""

    async def has_key_table(self, table: str) -> bool:
        """Whether that table exists. One with other columns does not count."""
        return False

    async def drop_key_table(self, table: str) -> None:  # noqa: B027  optional
        """Delete that table, after ``has_key_table`` has found it."""

    async def why_not_durable(self, name: str) -> str:
        """Why a crash or a rollback can leave other rows in this table than the log of the load says; empty if it
        cannot."""
        return ""

    async def is_spread(self) -> bool:
        """Whether the records are on several servers, so that a crash can take them without the notes."""
        return False

    @abstractmethod
    async def repeatable_calls(self) -> Callable[[Any], bool]:
        """Return a test whether a statement's text, or a command's words, change nothing when they are sent again."""

    async def load_log(self, table: str) -> LoadLog | None:
        """The log of the scenario whose notes are those of ``table``; ``None`` if the database keeps no such logs."""
        return None

    async def clear_load_log(self, table: str) -> None:  # noqa: B027  optional
        """Forget all blocks, because their tables are gone."""
