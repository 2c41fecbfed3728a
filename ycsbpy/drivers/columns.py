"""The catalog interface of the databases that store each field in a column."""

from __future__ import annotations

import sys
from abc import abstractmethod
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import BuiltInCatalog
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

UNLIMITED_LENGTH = sys.maxsize


class LockWaitError(DatabaseCallError):
    """A statement on a whole table has given up its wait for another session's lock."""

    def __init__(self, seconds: float) -> None:
        text = f"another session has held a lock on the table for {seconds:g} s, as an open transaction does"
        super().__init__(text, "table_locked")


@dataclass(frozen=True, slots=True)
class WorkloadColumns:
    """What a user's ``Workload`` or a trace needs from a table."""

    fields: Sequence[str]
    """The columns of a new table."""
    needed_lengths: Mapping[str, int]
    """The declared fields, each with the number of characters that its column must hold."""
    optional_fields: Sequence[str]
    """Further fields that belong to a record if the table has them."""
    reads_other_columns: bool
    """Whether all text columns of an existing table belong to a record, so that an insert replaces them too."""
    reads_whole_rows: bool
    """Whether a read of all fields returns all text columns, also those that do not belong to a record."""
    is_trace: bool
    """A trace needs no load, because it may insert the records that it reads."""

    @property
    def length(self) -> int:
        """The length of new columns, unless ``fieldlength`` is greater."""
        return max(self.needed_lengths.values(), default=0)


@dataclass(frozen=True, slots=True)
class TableColumns:
    """The columns of a table, without its key."""

    lengths: Mapping[str, int]
    """The number of characters that each column holds, by its name in lower case. Empty if the table is missing, or
    the user may not see its columns."""
    fields: Sequence[str] = ()
    """The names of the columns that can hold a field, as a read returns them if no workload spells them otherwise."""
    is_created_by_ycsbpy: bool = False
    has_legacy_definition: bool = False
    """Whether the columns are defined as by the releases that stored no list of a table's fields."""
    belongs_to_user: bool = False
    """Whether ``dropdata`` must keep the table's definition, because nothing shows that ycsbpy has written it."""


class ColumnCatalog(BuiltInCatalog):
    """A catalog whose tables need a column for each field."""

    upsert_keeps_other_columns = True
    """Whether an insert over an existing row leaves the columns that it does not name as they were."""

    @abstractmethod
    def expect_columns(self, table: str, columns: WorkloadColumns) -> None:
        """Use these columns instead of YCSB's from now on, in statements, checks and new tables. Nothing is written."""

    @abstractmethod
    async def read_columns(self, table: str) -> TableColumns:
        """Read a table's current columns from the database."""

    @abstractmethod
    async def add_columns(self, table: str, names: Sequence[str]) -> None:
        """Add columns of the expected length. This may fail if another process adds one of them first."""

    async def widen_columns(self, table: str, names: Sequence[str]) -> None:
        """Give columns at least the expected length. This must never undo a greater widening by another process."""


def describe_columns(names: Sequence[str]) -> str:
    noun = "column" if len(names) == 1 else "columns"
    return f"the {noun} {printable(', '.join(names), 200)}"


def view_error(name: str) -> UsageError:
    """Return the refusal to drop or empty a view."""
    return UsageError(f"{printable(name)} is a view, so it stays; name its table with --table, or drop it with SQL")
