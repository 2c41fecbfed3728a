"""The columns that a user's ``Workload`` needs in an SQL table. ``workload/own_fields.py`` finds them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

__all__ = ["WorkloadColumns"]

_COLUMN_ERRORS = {
    "undefined_column",
    "string_data_right_truncation",
    "bad_field_error",
    "data_too_long",
    "sqlite_error",
}
"""The errors for a missing or a short column, on PostgreSQL, MySQL and SQLite."""
_ADVICE_TO_DECLARE_FIELDS = (
    "the table's columns come from a sample of the workload, which may have missed a field or a long value; declare "
    'them in the class, as in fields = ycsbpy.Fields("owner", "items", length=200), and load with -p dropdata=true'
)


@dataclass(frozen=True, slots=True)
class WorkloadColumns:
    """What a workload needs from a new table, and from an existing one."""

    has_own_names: bool
    """Whether a new table gets the fields of ``needed_lengths``, instead of YCSB's ``field0`` and so on."""
    length: int
    """The length of a new table's columns, unless ``fieldlength`` is greater."""
    needed_lengths: Mapping[str, int]
    """The fields that the workload writes, each with the number of characters that an existing column must hold."""
    reads_other_columns: bool = False
    """Whether a read of all fields includes the further columns of an existing table, which the workload never
    writes."""
    is_declared: bool = False
    """Whether the class has declared its fields. If not, they come from a sample, which may be incomplete."""

    def advice_after(self, errors: Iterable[str]) -> tuple[str, ...]:
        """Return a warning if a job's errors show that the sample has missed a field or a long value."""
        if self.is_declared or _COLUMN_ERRORS.isdisjoint(errors):
            return ()
        return (_ADVICE_TO_DECLARE_FIELDS,)
