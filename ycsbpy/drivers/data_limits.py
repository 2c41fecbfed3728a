"""What a driver lacks, or its database cannot hold. Workloads that need more are refused before they begin."""

from __future__ import annotations

from dataclasses import dataclass

__all__ = ["DataLimits"]


@dataclass(frozen=True, slots=True, kw_only=True)
class DataLimits:
    """The default has no limits. The tests of the contract stay within those that a driver declares."""

    scans: bool = True
    """Whether records can be read in key order. If not, ``scan`` returns ``FAILED``."""
    any_bytes: bool = True
    """Whether keys and values can be any bytes. If not, they are UTF-8 without NUL, and others may be ``FAILED``."""
    key_bytes: int | None = None
    """The length of the longest key, without the table's name."""
    record_bytes: int | None = None
    """The most bytes in all values of a record together."""
