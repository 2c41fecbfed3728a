"""Generates the SQL for YCSB operations. The texts are cached, because connections look up prepared statements by
text."""
# ruff: noqa: S608  the dialect quotes all names, and data are parameters

from functools import lru_cache
from typing import TYPE_CHECKING

from ycsbpy.databases.sql.layout import TableLayout, TableName
from ycsbpy.databases.sql.settings import KEY_COLUMN, MAX_KEY_LENGTH
from ycsbpy.databases.sql.statements.sent import SentText

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.databases.sql.dialect import Dialect

FieldNames = tuple[str, ...]

_PARAMETER_OVERHEAD_BYTES = 12
"""The protocol overhead for a parameter's type and length."""


class YcsbSqlBuilder:
    """Generates and caches the SQL for each YCSB operation.

    Queries are returned with the names of their result fields, in the configured order. ``fields=None`` means all
    fields.
    """

    def __init__(self, dialect: Dialect, fields: Sequence[str]) -> None:
        self.set_fields(fields)
        self._dialect = dialect
        self.row_fields: dict[str, FieldNames] = {}
        """For each table, what a read of all fields returns, if that is more than ``fields``."""
        self._layouts: dict[str, TableLayout] = {}
        cached = lru_cache(maxsize=4096)
        self.read, self.read_many, self.scan = (
            cached(self._build_read_sql),
            cached(self._build_read_many_sql),
            cached(self._build_scan_sql),
        )
        self.insert, self.update, self.delete = (
            cached(self._build_insert_sql),
            cached(self._build_update_sql),
            cached(self._build_delete_sql),
        )

    def set_fields(self, fields: Sequence[str]) -> None:
        """Set the fields of a record. Call it before any statement is cached, or before ``set_layout``."""
        self.fields: FieldNames = tuple(fields)
        self._position = {name: position for position, name in enumerate(fields)}

    def layout(self, table: str) -> TableLayout:
        return self._layouts.get(table) or TableLayout(TableName(table))

    def set_layout(self, table: str, layout: TableLayout) -> None:
        """Set a table's layout, and discard the cached statements."""
        self._layouts[table] = layout
        for written in (self.read, self.read_many, self.scan, self.insert, self.update, self.delete):
            written.cache_clear()

    def estimate_insert_bytes(self, value_bytes: int) -> int:
        """Estimate the size of an INSERT's parameters for one record, given the total bytes of its values."""
        return value_bytes + MAX_KEY_LENGTH + (1 + len(self.fields)) * _PARAMETER_OVERHEAD_BYTES

    def sort_fields(self, fields: Iterable[str]) -> FieldNames:
        """Sort field names into the configured order. Unconfigured names come last, and are left for the server to
        validate."""
        return tuple(sorted(dict.fromkeys(fields), key=lambda name: self._position.get(name, len(self.fields))))

    def _build_read_sql(self, table: str, fields: FieldNames | None) -> tuple[str, FieldNames]:
        """Build the SELECT for one record. Its parameter is the key."""
        select, names = self._build_select_from(table, fields, with_key=fields == ())
        return self._note("READ", f"{select} WHERE {KEY_COLUMN} = {self._dialect.placeholder(1)}"), names

    def _build_read_many_sql(self, table: str, fields: FieldNames | None, count: int) -> tuple[str, FieldNames]:
        """Build the SELECT for ``count`` keys, which are its parameters. The last result column is the key."""
        select, names = self._build_select_from(table, fields, with_key=True)
        return self._note("READ", f"{select} WHERE {KEY_COLUMN} IN ({self._dialect.placeholders(count)})"), names

    def _build_scan_sql(self, table: str, fields: FieldNames | None) -> tuple[str, FieldNames]:
        """Build the SELECT for a scan. Its parameters are the start key and the row limit. The last result column is
        the key."""
        select, names = self._build_select_from(table, fields, with_key=True)
        placeholder = self._dialect.placeholder
        scan = f"{select} WHERE {KEY_COLUMN} >= {placeholder(1)} ORDER BY {KEY_COLUMN} LIMIT {placeholder(2)}"
        return self._note("SCAN", scan), names

    def insert_sql_without_upsert(self, table: str, fields: FieldNames, count: int) -> str:
        """Build an INSERT without an upsert clause, which fails if a record exists."""
        dialect, width = self._dialect, 1 + len(fields)
        rows = ", ".join(f"({dialect.placeholders(width, 1 + row * width)})" for row in range(count))
        return (
            f"INSERT INTO {self._qualified_name(table)} "
            f"({', '.join([KEY_COLUMN, *map(dialect.quoted, fields)])}) VALUES {rows}"
        )

    def _build_insert_sql(self, table: str, fields: FieldNames, count: int) -> str:
        """Build an INSERT for ``count`` rows, as an upsert if possible. Its parameters are each row's key and
        fields."""
        dialect, insert = self._dialect, self.insert_sql_without_upsert(table, fields, count)
        if self.layout(table).can_upsert:
            insert += f" {dialect.upsert_clause([KEY_COLUMN], [dialect.quoted(name) for name in fields])}"
        return self._note("INSERT", insert)

    def _build_update_sql(self, table: str, fields: FieldNames) -> str:
        """Build the UPDATE for one record. Its parameters are the fields, then the key."""
        quoted, placeholder = self._dialect.quoted, self._dialect.placeholder
        changes = ", ".join(f"{quoted(name)} = {placeholder(number)}" for number, name in enumerate(fields, 1))
        update = (
            f"UPDATE {self._qualified_name(table)} SET {changes or f'{KEY_COLUMN} = {KEY_COLUMN}'} "
            f"WHERE {KEY_COLUMN} = {placeholder(len(fields) + 1)}"
        )
        return self._note("UPDATE", update)

    def _build_delete_sql(self, table: str, count: int) -> str:
        """Build the DELETE for ``count`` keys, which are its parameters."""
        placeholders = self._dialect.placeholders(count)
        condition = f"= {placeholders}" if count == 1 else f"IN ({placeholders})"
        return self._note("DELETE", f"DELETE FROM {self._qualified_name(table)} WHERE {KEY_COLUMN} {condition}")

    def _note(self, operation: str, text: str) -> str:
        """Remember a text as one of an operation's, and return it."""
        self._dialect.sent_statements.add(operation, SentText(text))
        return text

    def _build_select_from(self, table: str, fields: FieldNames | None, *, with_key: bool) -> tuple[str, FieldNames]:
        dialect, layout = self._dialect, self.layout(table)
        names = self.row_fields.get(table, self.fields) if fields is None else self.sort_fields(fields)
        columns = [self._select_expression_for_column(layout, name, dialect.quoted(name)) for name in names]
        if with_key:
            columns.append(self._select_expression_for_column(layout, KEY_COLUMN, KEY_COLUMN))
        hint = dialect.index_hint if layout.key_index.is_primary else ""
        return f"SELECT {', '.join(columns)} FROM {self._qualified_name(table)}{hint}", names

    def _select_expression_for_column(self, layout: TableLayout, name: str, quoted_name: str) -> str:
        column = layout.columns.get(self._dialect.fold_column_case(name))
        if column and column.is_padded:
            return self._dialect.sql_to_trim_padding(quoted_name)
        return quoted_name

    def _qualified_name(self, table: str) -> str:
        return self._dialect.qualified_name(self.layout(table).name)
