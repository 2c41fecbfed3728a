"""Distinguishes benchmark records from an application's data, on any database. Jobs and drops both use this rule."""

import re
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy.ops import Row
    from ycsbpy.tables.metadata.manifest import Manifest

_MIN_NUMBER_IN_HASHED_KEY = 10**12
"""The threshold for recognising hashed YCSB keys, such as ``user6284781860667377211``. Almost all hashes are above it,
while an application's sequential ids, as in ``user42``, are below it."""
_KEY_NUMBER_PATTERN = re.compile(rb"(?P<prefix>.*?)-?(?P<number>[0-9]+)[A-Za-z]*", re.DOTALL)
"""Splits a generated key. ``maxkeylength`` adds the letters."""


class BenchmarkDataRecognizer:
    """Recognises benchmark data by its key and field names, such as ``user123`` and ``field0``. It accepts YCSB's
    field names, the configured name prefixes, and those that the table was loaded with."""

    def __init__(self, configured: Manifest, stored: Manifest | None) -> None:
        self._class_fields: set[str] = set()
        loads = (stored or configured, configured)
        key_starts = [load.properties["keyprefix"].encode(errors="surrogateescape") for load in loads]
        self._numbered_key_pattern = re.compile(b"(?:%s)-?(?P<number>[0-9]+)" % b"|".join(map(re.escape, key_starts)))
        field_starts = ["field", *(load.properties["fieldnameprefix"].lower() for load in loads)]
        self._field_pattern = re.compile(f"(?:{'|'.join(map(re.escape, field_starts))})[0-9]+")
        self._first_fields = {f"{start}0" for start in field_starts}
        self._field_lengths = {load.properties["fieldlength"] for load in loads}
        self._loaded_key_numbers = range(0)
        if stored is not None and not stored.is_from_scenario and not stored.table_may_have_had_keys:
            self._loaded_key_numbers = range(_MIN_NUMBER_IN_HASHED_KEY, 2**63 + 1)
            if stored.properties["insertorder"] == "ordered":
                self._loaded_key_numbers = range(stored.total_records)

    def accept_fields(self, names: Iterable[str]) -> None:
        """Count these columns of a user's class as a benchmark's too."""
        self._class_fields |= {name.lower() for name in names}

    def has_ycsb_key_format(self, key: bytes) -> bool:
        """Return whether a key consists of ``keyprefix`` and a number."""
        return self._numbered_key_pattern.fullmatch(key) is not None

    def matches_loaded_keys(self, key: bytes) -> bool:
        """Return whether the key has the prefix and number range of the keys loaded into this table, which had no
        others then. Such a key counts as benchmark data, whatever its value."""
        found = self._numbered_key_pattern.fullmatch(key)
        return found is not None and int(found["number"][-30:]) in self._loaded_key_numbers

    def is_benchmark_field(self, name: str) -> bool:
        """Return whether a name consists of ``fieldnameprefix`` and a number. Case is ignored, as SQL changes it."""
        return self._field_pattern.fullmatch(name.lower()) is not None

    def is_benchmark_record(self, key: bytes, row: Row | None) -> bool:
        """Return whether a key and its row look like a YCSB record.

        All fields must have names like ``field1``. An application could use such names too, so one more sign is
        required: a key like ``user123``, or field numbers that start at 0, as YCSB's do.
        """
        if not row or not all(map(self.is_benchmark_field, row)):
            return False
        return self._is_generated_key(key) or any(name.lower() in self._first_fields for name in row)

    def why_fields_are_foreign(self, names: Iterable[str]) -> str:
        """Describe the first field that neither YCSB nor a user's class writes; empty if there is none."""
        for name in names:
            if name.lower() not in self._class_fields and not self.is_benchmark_field(name):
                return f'it has the field "{printable(name)}", which is not fieldnameprefix and a number'
        return ""

    def why_record_is_foreign(self, key: bytes, row: Row | None, *, has_field_names: bool = True) -> str:
        """Say why a key and its value are no benchmark's; empty if they are. TiKV's rows have no field names."""
        if self.is_benchmark_record(key, row) or (row and not has_field_names):
            return ""
        if row and not self.why_fields_are_foreign(row):
            has_field_of_class = not self._class_fields.isdisjoint(map(str.lower, row))
            if has_field_of_class or self._is_generated_row(key, row):  # go-ycsb's updates on etcd leave one field
                return ""
        return f"its record {_show(key)} has other fields" if key else "one of its values is not a record"

    def why_sql_row_is_foreign(self, key: bytes, row: Row | None, *, by_key: bool) -> str:
        """Say why a row is no benchmark's; empty if it is. ``row`` has the columns that are not ``NULL``.

        Whoever writes to a table must use its columns. So in a table of the user's, keys count too (``by_key``).
        """
        if self._is_generated_row(key, row or {}):
            return ""
        if reason := self.why_fields_are_foreign(row or ()):
            return reason
        if by_key and not self._is_generated_key(key):
            return f"its key {_show(key)} is not keyprefix and a number"
        return ""

    def _is_generated_row(self, key: bytes, row: Row) -> bool:
        """Return whether a row has a numbered key and generated fields. The prefix of its key may then be any, and
        the server may have filled its other columns, such as ``created_at``."""
        found = _KEY_NUMBER_PATTERN.fullmatch(key)
        lengths = {str(len(value)) for name, value in row.items() if self.is_benchmark_field(name)}
        if found is None or not lengths:
            return False
        return int(found["number"][-30:]) >= _MIN_NUMBER_IN_HASHED_KEY or lengths <= self._field_lengths

    def _is_generated_key(self, key: bytes) -> bool:
        if (found := _KEY_NUMBER_PATTERN.fullmatch(key)) is None:
            return False
        is_hashed = int(found["number"][-30:]) >= _MIN_NUMBER_IN_HASHED_KEY
        return is_hashed or found["prefix"] == b"user" or self.has_ycsb_key_format(key[: found.end("number")])


def _show(key: bytes) -> str:
    return repr(key[:60])[1:]
