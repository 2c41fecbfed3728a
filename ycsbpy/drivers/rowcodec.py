"""Encodes records for TiKV in go-ycsb's layout, so both tools can read each other's data.

A key is the table's name, a colon, and the key of the record. A value is a row in the native row codec
(``encode_row``), with one column per field, numbered in field order.

The table's name ends at the first colon of a stored key, so it must not contain a colon itself. Otherwise the rows of a
table ``a:b`` would be inside table ``a``, and scans of ``a`` would return them. The keys of records may contain colons.
(To read data that go-ycsb wrote with ``table=a:b``, use ``table=a`` and ``keyprefix=b:user``. The bytes are the same.)
"""

from __future__ import annotations

from functools import lru_cache
from typing import TYPE_CHECKING

from ycsbpy._native.workload import decode_row, encode_row
from ycsbpy.errors import DriverError, PropertyError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config import Config

_MAX_COLUMNS_BEYOND_FIELD_COUNT = 1024
"""The maximum number of columns beyond ``fieldcount`` that an update preserves in a stored row. Such columns exist if
the data was loaded with a larger ``fieldcount``."""


def field_names(config: Config) -> list[str]:
    """Return a record's field names in order: ``fieldnameprefix`` followed by 0, 1, 2 and so on."""
    prefix = config.text("fieldnameprefix")
    return [f"{prefix}{number}" for number in range(config.integer("fieldcount"))]


@lru_cache(maxsize=256)
def table_prefix(table: str) -> bytes:
    """Return a table's key prefix. Raises ``PropertyError`` if the name contains a colon or cannot be encoded as
    UTF-8."""
    if ":" in table:
        inside, _, rest = table.partition(":")
        raise PropertyError(
            "table",
            f'"{table}" contains a colon, which ends the name of a table in its keys; '
            f'for the same keys set table to "{inside}" and begin keyprefix with "{rest}:"',
        )
    try:
        return f"{table}:".encode()
    except UnicodeEncodeError:
        raise PropertyError("table", f"{table!a} cannot be written as UTF-8") from None


def record_key(table: str, key: bytes) -> bytes:
    return table_prefix(table) + key


def table_range(table: str, start_key: bytes) -> tuple[bytes, bytes]:
    """Return the stored key range from ``start_key`` (inclusive) to the end of the table (exclusive)."""
    prefix = table_prefix(table)
    return prefix + start_key, prefix[:-1] + b";"  # the byte that follows the colon


class RowCodec:
    """Encodes and decodes records with the given fields.

    ``decode`` and ``merge`` raise ``ValueError`` if the bytes are not a valid row.
    """

    def __init__(self, fields: Sequence[str], *, any_names: bool = False) -> None:
        """Create a codec for ``fields``. Raises ``DriverError`` if a name occurs twice.

        With ``any_names``, a record may also have fields that are not listed in ``fields``. go-ycsb can still read such
        a record, but does not see the extra fields.
        """
        self._any_names = any_names
        self._names = list(fields)
        self._columns = {name: column for column, name in enumerate(fields)}
        if len(self._columns) != len(self._names):
            raise DriverError("two fields have the same name")
        first_spare = len(self._names)
        # The names of unknown columns contain a NUL, which properties files cannot contain, so they never equal a
        # field's name.
        self._all_names = [
            *self._names,
            *(f"\0{column}" for column in range(first_spare, first_spare + _MAX_COLUMNS_BEYOND_FIELD_COUNT)),
        ]
        self._all_columns = {name: column for column, name in enumerate(self._all_names)}

    def encode(self, values: Mapping[str, bytes]) -> bytes:
        """Encode ``values`` as a row. Raises ``DriverError`` for an unknown field."""
        try:
            return encode_row(values, self._columns, self._any_names)
        except KeyError as error:
            raise DriverError(f"field {error} is not one of the {len(self._names)} fields of a record") from None

    def decode(self, data: bytes, fields: Sequence[str] | None = None) -> dict[str, bytes]:
        """Return the fields of a row in field order; only those in ``fields`` if it is not ``None``."""
        return decode_row(data, self._names, fields, self._any_names)

    def merge(self, data: bytes, values: Mapping[str, bytes]) -> bytes:
        """Update the encoded row ``data`` with ``values``, and return the new encoding. All other columns are
        preserved, even if the row has more columns than this codec has fields."""
        row = decode_row(data, self._all_names, None, self._any_names)
        if len(encode_row(row, self._all_columns, self._any_names)) != len(data):  # some columns were not decoded
            raise ValueError(f"the row has a column above {len(self._all_names)}, or a column twice")
        row.update(values)
        try:
            return encode_row(row, self._all_columns, self._any_names)
        except KeyError as error:
            raise DriverError(f"field {error} is not one of the {len(self._names)} fields of a record") from None
