"""Refuses a table that has data of the other kind: raw data for transactions, or the other way round.

Neither kind sees the other in a cluster with API V1, so a command would find no record, or write a second set of them.
API V2 keeps the two apart by prefixes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.tikv.region_calls import CallFailed
from ycsbpy.drivers.rowcodec import table_range
from ycsbpy.errors import PropertyError
from ycsbpy.proto.memcomparable import from_memcomparable, memcomparable

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.raw_calls import RawCalls

__all__ = ["check_data_kind", "is_version", "other_kind"]

_TIMESTAMP_BYTES = 8


async def check_data_kind(calls: RawCalls, table: str, deadline: float, *, is_txn: bool) -> None:
    """Raise ``PropertyError`` if the first Region of the table shows data of the other kind. ``calls`` must use API V1
    and the default column family. If the store does not answer, the table is accepted."""
    start, end = table_range(table, b"")
    try:
        if is_txn:
            key = await calls.first_key(start, end, deadline)
            if key is not None and not is_version(key):
                raise other_kind(table, "raw")
        elif await calls.first_key(memcomparable(start), memcomparable(end), deadline, family="write") is not None:
            raise other_kind(table, "txn")
    except CallFailed:
        return


def other_kind(table: str, kind: str) -> PropertyError:
    """The error for a table that has data of this kind."""
    how = "with" if kind == "txn" else "without"
    reason = f"the table {printable(table)} was written {how} transactions; write tikv.type={kind} or use another table"
    if kind == "raw":
        reason += " (--table) if the workload needs transactions"
    return PropertyError("tikv.type", reason)


def is_version(key: bytes) -> bool:
    """Whether a key belongs to a long value of a transaction: an encoded key and a timestamp. The keys of a table with
    a short name can look like this in the range of its raw data."""
    if key.isascii():  # an encoded key never is, and decoding is slow
        return False
    try:
        from_memcomparable(key[:-_TIMESTAMP_BYTES])
    except ValueError:
        return False
    return True
