"""What is known about a table in the server. Somebody else may have made it."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["VERSION", "Column", "Design", "KeyIndex", "Layout", "TableName"]

VERSION = "ycsbpy_version"
"""The third column in a table of a scenario's keys and values (``key_table.py``)."""

_OWN_TYPES = frozenset({"varchar", "character varying", "longtext"})


class TableName(NamedTuple):
    name: str
    schema: str = ""
    """In MySQL, a database. Without one, the server looks in the connection's."""


class Column(NamedTuple):
    type: str
    """In the server's words."""
    holds_text: bool
    """Whether it holds text or bytes, and not numbers or the like."""
    length: int | None
    is_padded: bool
    """Whether the server returns shorter values filled up to ``length``."""
    is_required: bool
    """Whether an insert fails without a value for it."""


class KeyIndex(NamedTuple):
    is_unique: bool = True
    is_primary: bool = True


@dataclass(frozen=True, slots=True)
class Design:
    """What the owner has given a table. The defaults are those of a table that ycsbpy creates."""

    traits: tuple[str, ...] = ()
    """What can change the figures, such as ``4 partitions by key``. A report names these."""
    belongings: tuple[str, ...] = ()
    """What else would be lost with the table, such as ``grants``."""
    engine: str = ""
    """MySQL's storage engine; empty if it is not known."""
    why_not_emptied: str = ""
    """Why ``dropdata`` cannot keep the table, whatever its columns are."""
    counts_inserts: bool = True
    """False if triggers may pass rows on to child tables. The server does not count those rows as inserted."""
    usual_traits: tuple[str, ...] = ()
    """What a report names too, although a new table would also have it."""


@dataclass(frozen=True, slots=True)
class Layout:
    """A table as the server has described it: its columns, its key and its design. The defaults are those of a table
    that ycsbpy creates."""

    name: TableName
    exists: bool = False
    columns: Mapping[str, Column] = field(default_factory=dict)
    """By ``Dialect.column_name``. There are none if the user may not see them."""
    key: KeyIndex = field(default_factory=KeyIndex)
    replaces: bool = True
    """Whether an insert can replace a record. That needs a unique key, and the right to update."""
    design: Design = field(default_factory=Design)

    @property
    def holds_keys(self) -> bool:
        """Whether ycsbpy has created it for a scenario's keys and values."""
        return self.columns.keys() == {"k", "v", VERSION}

    @property
    def traits(self) -> tuple[str, ...]:
        """In what the table differs from one that ycsbpy creates, as far as that can change the figures."""
        types = {column.type.partition("(")[0] for column in self.columns.values()} - _OWN_TYPES
        if self.holds_keys:
            return self.design.traits
        traits = list(self.design.traits)
        if not self.key.is_primary:
            traits.append("another primary key, or none")
        if types:
            traits.append(f"columns of the type {' and '.join(sorted(types))}")
        return tuple(traits)
