"""Rejects transactions on a table with raw data, and raw access to a table with transactional data.

With API V1, neither mode sees the other's data, so a command would find no records or write a second set. API V2
separates the two modes by key prefixes.
"""

from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.drivers.rowcodec import table_range
from ycsbpy.errors import PropertyError
from ycsbpy.proto.memcomparable import from_memcomparable, memcomparable

if TYPE_CHECKING:
    from ycsbpy.databases.tikv.client.raw_client import RawKvClient

_TIMESTAMP_BYTES = 8


async def reject_mixing_raw_and_txn(client: RawKvClient, table: str, deadline: float, *, is_txn: bool) -> None:
    """Raise ``PropertyError`` if the job uses transactions on a table with raw data, or the raw API on transactional
    data.

    Only the table's first Region is checked, and the check passes if the store does not respond. The client must use
    API V1 and the default column family.
    """
    start, end = table_range(table, b"")
    try:
        if is_txn:
            key = await client.first_key(start, end, deadline)
            if key is not None and not is_mvcc_key(key):
                raise raw_txn_mismatch_error(table, "raw")
        elif await client.first_key(memcomparable(start), memcomparable(end), deadline, family="write") is not None:
            raise raw_txn_mismatch_error(table, "txn")
    except CallFailed:
        return


def raw_txn_mismatch_error(table: str, stored_mode: str) -> PropertyError:
    """Build the error for a table whose data mode, ``raw`` or ``txn``, differs from ``tikv.type``."""
    how = "with" if stored_mode == "txn" else "without"
    reason = (
        f"the table {printable(table)} was written {how} transactions; "
        f"write tikv.type={stored_mode} or use another table"
    )
    if stored_mode == "raw":
        reason += " (--table) if the workload needs transactions"
    return PropertyError("tikv.type", reason)


def is_mvcc_key(key: bytes) -> bool:
    """Return whether a key has the format of transactional (MVCC) data: a memcomparable key followed by a timestamp.

    Raw and transactional data share a column family, so a raw scan for a short prefix can return MVCC keys too. This
    function is used to filter them out.
    """
    if key.isascii():  # an encoded key never is, and decoding is slow
        return False
    try:
        from_memcomparable(key[:-_TIMESTAMP_BYTES])
    except ValueError:
        return False
    return True
