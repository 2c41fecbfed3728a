"""The columns that a user's ``Workload`` needs in an SQL table. ``workload/own_fields.py`` finds them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["WorkloadColumns"]


@dataclass(frozen=True, slots=True)
class WorkloadColumns:
    """What a workload needs from a new table, and from an existing one."""

    names: tuple[str, ...]
    """The fields of a new table; empty if it gets YCSB's, ``field0`` and so on."""
    length: int
    """The length of a new table's columns, unless ``fieldlength`` is greater."""
    needed_lengths: Mapping[str, int]
    """The fields that the workload writes, each with the number of characters that an existing column must hold."""
    reads_other_columns: bool = False
    """Whether a read of all fields includes the further columns of an existing table, which the workload never
    writes."""
    is_declared: bool = False
    """Whether the class has declared its fields. If not, they come from a sample, which may be incomplete."""
