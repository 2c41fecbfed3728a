"""Describes the structure of an SQL table, which may have been created by the user rather than by ycsbpy."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.settings import KEY_COLUMN, MAX_KEY_LENGTH

if TYPE_CHECKING:
    from collections.abc import Mapping

OWNER_COMMENT = "created by ycsbpy"
"""The comment on the key column of a table of records. It proves that ycsbpy may alter the table."""
VERSION_COLUMN = "ycsbpy_version"
"""The name of the row version column in a scenario's key-value table (``key_value_table.py``)."""

_DEFAULT_COLUMN_TYPES = frozenset({"varchar", "character varying", "longtext"})


class TableName(NamedTuple):
    name: str
    schema: str = ""
    """The table's schema, or its database in MySQL. Empty means the connection's default."""


class Column(NamedTuple):
    type: str
    """The column's type, as reported by the server."""
    holds_text: bool
    """Whether the column has a text or binary type."""
    max_length: int | None
    is_padded: bool
    """Whether the server pads shorter values to ``max_length``."""
    is_required: bool
    """Whether an INSERT must supply a value for this column."""
    spelling: str = ""
    """The column's name in mixed case, if the server keeps that."""


class KeyIndexInfo(NamedTuple):
    is_unique: bool = True
    is_primary: bool = True


@dataclass(frozen=True, slots=True)
class TableDdlOptions:
    """A table's customisations, such as partitions, indexes and grants. A table that ycsbpy has created has none."""

    non_default_options: tuple[str, ...] = ()
    """The customisations that can affect performance, such as ``4 partitions by key``. Reports list them."""
    privileges_and_comments: tuple[str, ...] = ()
    """The customisations that do not affect performance, but would be lost if the table were dropped, such as
    ``grants``."""
    storage_engine: str = ""
    """MySQL's storage engine; empty if it is not known."""
    why_table_must_be_recreated: str = ""
    """The reason why ``dropdata`` must recreate the table rather than truncate it, regardless of its columns."""
    reports_inserted_rows_reliably: bool = True
    """Whether an INSERT's affected row count is reliable. It is not if triggers may route rows to child tables."""
    default_options_to_report: tuple[str, ...] = ()
    """Table features to list in the report even though the user did not customise them, such as TiDB's clustered
    primary key."""
    has_owner_comment: bool = False
    has_bytewise_key: bool = False
    """Whether the key column has the collation that ycsbpy gives it."""
    can_be_emptied: bool = True
    has_column_attributes: bool = False
    """Whether a column other than the key has a default, ``NOT NULL``, a comment or a collation of its own."""


@dataclass(frozen=True, slots=True)
class TableLayout:
    """A table's columns, key and customisations, as read from the server. The defaults describe a table created by
    ycsbpy."""

    name: TableName
    exists: bool = False
    columns: Mapping[str, Column] = field(default_factory=dict)
    """The columns, keyed by ``Dialect.fold_column_case``; empty if the user may not see them."""
    key_index: KeyIndexInfo = field(default_factory=KeyIndexInfo)
    can_upsert: bool = True
    """Whether inserts can be upserts, which requires a unique key and the UPDATE privilege."""
    ddl_options: TableDdlOptions = field(default_factory=TableDdlOptions)

    @property
    def is_key_value_table(self) -> bool:
        """Whether ycsbpy created this table to store the data of key-value calls, such as ``db.put``."""
        return self.columns.keys() == {"k", "v", VERSION_COLUMN}

    @property
    def has_legacy_definition(self) -> bool:
        """Whether the columns are defined as by the releases that did not mark their tables."""
        fields = dict(self.columns)
        key = fields.pop(KEY_COLUMN.lower(), None)
        options = self.ddl_options
        if key is None or key.max_length != MAX_KEY_LENGTH or not options.has_bytewise_key or options.has_owner_comment:
            return False
        are_optional_texts = all(column.holds_text and not column.is_required for column in fields.values())
        return are_optional_texts and len({column.type for column in fields.values()}) == 1

    @property
    def customisations(self) -> tuple[str, ...]:
        """Descriptions of all that a new table of ycsbpy's would lack."""
        found = (*self.non_default_ddl_options, *self.ddl_options.privileges_and_comments)
        if self.ddl_options.has_column_attributes and not self.is_key_value_table:
            return (*found, "the attributes of its columns")
        return found

    @property
    def belongs_to_user(self) -> bool:
        """Whether the table exists, and nothing shows that ycsbpy has created it."""
        if not self.exists or self.ddl_options.has_owner_comment or self.is_key_value_table:
            return False
        return not self.has_legacy_definition or bool(self.customisations)

    @property
    def non_default_ddl_options(self) -> tuple[str, ...]:
        """Descriptions of the table's customisations that can affect performance, such as extra indexes or unusual
        column types."""
        types = {column.type.partition("(")[0] for column in self.columns.values()} - _DEFAULT_COLUMN_TYPES
        if self.is_key_value_table:
            return self.ddl_options.non_default_options
        features = list(self.ddl_options.non_default_options)
        if not self.key_index.is_primary:
            features.append("another primary key, or none")
        if types:
            features.append(f"columns of the type {' and '.join(sorted(types))}")
        return tuple(features)
