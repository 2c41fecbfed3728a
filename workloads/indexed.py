"""A key-value benchmark that imitates how TiDB runs sysbench: rows with a secondary index, updated under pessimistic
locks.

Each row has an indexed integer column k and 178 bytes of text. sysbench's range queries are not modelled: TiDB
evaluates them inside TiKV, which a plain scan cannot imitate. The operation mix is only an example.
"""

import random
import struct

from ycsbpy import Db, Draw, Scenario

indexed = Scenario("indexed", recordcount=1000, read_timestamps=False)
indexed.parameter("skew", 0.0, "The Zipf exponent of the rows; 0 is uniform.", minimum=0)

ROW_KEY = b"r%010d"
INDEX_PREFIX = b"i%010d/"  # k; the key of the row follows
INDEXED_COLUMN_STRUCT = struct.Struct(">Q")
ROW_TEXT_BYTES = 178


def random_byte_permutation(valueseed: int | None) -> bytes | None:
    """Return a random ``bytes.translate`` table that scrambles the generated values, so that they differ between runs.

    MySQL and MongoDB skip writes that change nothing, so repeated values would make a run look faster.
    """
    return None if valueseed == 0 else bytes(random.Random(valueseed).sample(range(256), 256))  # noqa: S311


indexed.derive("alphabet", random_byte_permutation)


def index_key(key: bytes, row: bytes) -> bytes:
    return INDEX_PREFIX % INDEXED_COLUMN_STRUCT.unpack_from(row) + key


async def write_row_and_index(db: Db, key: bytes, old: bytes | None, new: bytes) -> None:
    """Write a row and update its index entry."""
    if old is not None:
        await db.delete(index_key(key, old))
    await db.put_many({key: new, index_key(key, new): b"0"})


async def read_for_update(db: Db, key: bytes) -> bytes:
    row = await db.get(key)
    assert row is not None, "a row is missing; load the table first"
    return row


@indexed.load(transaction="optimistic")
async def insert(db: Db, draw: Draw, recordcount: int) -> None:
    key = ROW_KEY % draw.number
    await write_row_and_index(
        db, key, await db.get(key), INDEXED_COLUMN_STRUCT.pack(draw.uniform(recordcount)) + draw.bytes(ROW_TEXT_BYTES)
    )


@indexed.operation(weight=70)
async def select(db: Db, draw: Draw, recordcount: int, skew: float) -> None:
    """Read one row by its primary key."""
    await db.get(ROW_KEY % draw.zipfian(recordcount, skew))


@indexed.operation(weight=10, transaction="optimistic")
async def select_by_k(db: Db, draw: Draw, recordcount: int) -> None:
    """Read up to ten rows through the secondary index on column k."""
    entries = await db.scan(INDEX_PREFIX % draw.uniform(recordcount), prefix=b"i", limit=10, keys_only=True)
    await db.get_many([entry.partition(b"/")[2] for entry, _ in entries])


@indexed.operation(weight=20, transaction="pessimistic")
async def update(db: Db, draw: Draw, recordcount: int, skew: float, alphabet: bytes | None) -> None:
    """Run three writes in one transaction: change an indexed column, change a text column, and replace a row.

    The three rows are locked in random order, so transactions can deadlock.
    """
    first, second, third = (ROW_KEY % draw.zipfian(recordcount, skew) for _ in range(3))
    row = await read_for_update(db, first)
    await write_row_and_index(
        db,
        first,
        row,
        INDEXED_COLUMN_STRUCT.pack(INDEXED_COLUMN_STRUCT.unpack_from(row)[0] + 1) + row[INDEXED_COLUMN_STRUCT.size :],
    )
    row = await read_for_update(db, second)
    await db.put(second, row[: INDEXED_COLUMN_STRUCT.size] + draw.bytes(ROW_TEXT_BYTES).translate(alphabet))
    await write_row_and_index(
        db,
        third,
        await read_for_update(db, third),
        INDEXED_COLUMN_STRUCT.pack(draw.uniform(recordcount)) + draw.bytes(ROW_TEXT_BYTES).translate(alphabet),
    )


@indexed.check
async def index_matches_rows(db: Db, recordcount: int) -> str:
    """Check that the secondary index matches the rows. Return a summary for the user."""
    wanted = {index_key(key, row) async for key, row in db.iterate(prefix=b"r")}
    entries = {key async for key, _ in db.iterate(prefix=b"i", keys_only=True)}
    assert not entries - wanted, f"the index entry {min(entries - wanted)!r} matches no row"
    assert not wanted - entries, f"the index entry {min(wanted - entries)!r} is missing"
    assert len(wanted) >= recordcount, f"there are {len(wanted):,} rows instead of {recordcount:,}"
    return f"{len(wanted):,} rows have one index entry each"


indexed.traits(stateless=True)  # remove this if your copy keeps state in variables
