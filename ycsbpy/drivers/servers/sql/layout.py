"""What is known about a table in the server. Somebody else may have made it."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["Column", "KeyIndex", "Layout", "TableName"]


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
class Layout:
    """The defaults are those of a table that ycsbpy creates."""

    name: TableName
    exists: bool = False
    columns: Mapping[str, Column] = field(default_factory=dict)
    """By ``Dialect.column_name``. There are none if the user may not see them."""
    key: KeyIndex = field(default_factory=KeyIndex)
    replaces: bool = True
    """Whether an insert can replace a record. That needs a unique key, and the right to update."""
