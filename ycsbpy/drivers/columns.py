"""The catalog interface of the databases that store each field in a column."""

from __future__ import annotations

import sys
from abc import abstractmethod
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import Catalog
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

__all__ = [
    "UNLIMITED_LENGTH",
    "ColumnCatalog",
    "Emptying",
    "LockWaitError",
    "TableColumns",
    "WorkloadColumns",
    "describe_columns",
    "view_error",
]

UNLIMITED_LENGTH = sys.maxsize


class LockWaitError(DatabaseCallError):
    """A statement on a whole table has given up its wait for another session's lock."""

    def __init__(self, seconds: float) -> None:
        text = f"another session has held a lock on the table for {seconds:g} s, as an open transaction does"
        super().__init__(text, "table_locked")


class Emptying(Enum):
    """When ``dropdata`` deletes the rows of a table that the user has created. The load may add columns to it."""

    AT_ONCE = auto()
    AFTER_FIRST_OPERATIONS = auto()
    """The class declares no fields, so only its first operations show whether the table can hold its records."""


@dataclass(frozen=True, slots=True)
class WorkloadColumns:
    """What a user's ``Workload`` needs from a table, as far as that is known yet."""

    fields: Sequence[str]
    """The fields of the workload's records."""
    spare_fields: Sequence[str]
    """Further columns of a new table: those of the table that ``dropdata`` replaces, which a run may need."""
    length: int
    """The length of new columns, unless ``fieldlength`` is greater."""
    needed_lengths: Mapping[str, int]
    """The fields that the workload uses, each with the number of characters that its column must hold."""
    earlier_fields: Sequence[str]
    """The fields that earlier jobs have written. They belong to a record if the table still has them."""
    reads_other_columns: bool
    """Whether all text columns of an existing table belong to a record, so that an insert replaces them too."""
    reads_whole_rows: bool
    """Whether a read of all fields returns all text columns, also those that do not belong to a record."""
    may_grow: bool
    """Whether later operations may need more, because the class has not declared its fields."""
    report_missing: Callable[[Sequence[str]], None]
    """Gets the fields that a read names and the table lacks, on any thread. The read's result omits them."""
    emptying: Emptying | None = None
    """Is set if this is a load with ``dropdata`` into a table of the user's."""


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
    has_column_attributes: bool = False
    """Whether a column other than the key has a default, ``NOT NULL`` or the like."""


class ColumnCatalog(Catalog):
    """A catalog whose tables need a column for each field."""

    @abstractmethod
    def expect_columns(self, table: str, columns: WorkloadColumns) -> None:
        """Use these columns instead of YCSB's from now on, in statements, checks and new tables. Nothing is written."""

    @abstractmethod
    async def read_columns(self, table: str) -> TableColumns:
        """Read a table's current columns from the database."""

    async def may_correct_new_table(self, table: str, *, by_dropping: bool) -> bool:
        """Return false if a table is missing, and the user could not alter it after creating it. With
        ``by_dropping``, the privilege to drop it is enough too. Nothing is written."""
        return True

    @abstractmethod
    async def drop_if_unsuitable(self, table: str) -> Sequence[str]:
        """Drop an empty table of ycsbpy's that does not suit the expected columns, but only if this catalog has just
        created it, or has emptied it for ``dropdata``. Return warnings about what is lost with it."""

    @abstractmethod
    async def empty(self, table: str) -> Sequence[str]:
        """Delete all rows of a table, and keep its definition. Return remarks for the user."""

    @abstractmethod
    async def drop_if_just_created(self, table: str) -> None:
        """Drop an empty table if this catalog has created it, and nobody has changed its definition since."""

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
