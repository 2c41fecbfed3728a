"""A driver's missing features and size limits. Workloads that exceed them are rejected before they start."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class DataLimits:
    """A driver's restrictions on key size, record size, binary data, scans and updates. By default, there are none. The
    driver contract tests respect these restrictions."""

    scans: bool = True
    """Whether records can be read in key order. If not, ``scan`` returns ``FAILED``."""
    any_bytes: bool = True
    """Whether keys and values may be arbitrary bytes. If not, they must be UTF-8 without NUL, or the call may fail."""
    key_bytes: int | None = None
    """The maximum key length in bytes, excluding the table's name."""
    record_bytes: int | None = None
    """The maximum total size of a record's values, in bytes."""
    upserts: bool = False
    """Whether ``update`` creates a missing record and returns ``OK``, as in Cassandra, instead of ``NOT_FOUND``."""
