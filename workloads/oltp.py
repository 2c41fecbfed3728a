"""The table and the transaction of sysbench's test oltp_read_write. For PostgreSQL and MySQL.

recordcount is sysbench's --table-size. Rows are chosen as with its --rand-type=uniform.
"""

from ycsbpy import Db, Draw, Scenario

oltp = Scenario("oltp", recordcount=10_000, tables=["oltp_rows"])
oltp.parameter("point_selects", 10, "The reads of single rows in a transaction.", minimum=0)
oltp.parameter("range_size", 100, "The rows in each of the four ranges that a transaction reads.", minimum=1)

TO_DIGITS = (b"0123456789" * 26)[:256]
RANGE_QUERIES = (
    "SELECT c FROM oltp_rows WHERE id BETWEEN $1 AND $2",
    "SELECT SUM(k) FROM oltp_rows WHERE id BETWEEN $1 AND $2",
    "SELECT c FROM oltp_rows WHERE id BETWEEN $1 AND $2 ORDER BY c",
    "SELECT DISTINCT c FROM oltp_rows WHERE id BETWEEN $1 AND $2 ORDER BY c",
)


def digits(draw: Draw, count: int) -> str:
    return draw.bytes(count).translate(TO_DIGITS).decode()


async def insert(db: Db, draw: Draw, row: int, rows: int) -> None:
    k, c, pad = draw.between(1, rows), digits(draw, 119), digits(draw, 59)
    await db.sql("INSERT INTO oltp_rows (id, k, c, pad) VALUES ($1, $2, $3, $4)", row, k, c, pad)


@oltp.schema
async def create_table(db: Db) -> None:
    await db.sql(
        "CREATE TABLE oltp_rows (id int PRIMARY KEY, k int NOT NULL, c char(120) NOT NULL, pad char(60) NOT NULL)"
    )
    await db.sql("CREATE INDEX oltp_rows_k ON oltp_rows (k)")


@oltp.load
async def add_row(db: Db, draw: Draw, recordcount: int) -> None:
    await insert(db, draw, draw.number + 1, recordcount)


@oltp.operation(transaction=True)
async def read_write(db: Db, draw: Draw, recordcount: int, point_selects: int, range_size: int) -> None:
    for _ in range(point_selects):
        await db.sql("SELECT c FROM oltp_rows WHERE id = $1", draw.between(1, recordcount))
    for query in RANGE_QUERIES:
        first = draw.between(1, recordcount)
        await db.sql(query, first, first + range_size - 1)
    await db.sql("UPDATE oltp_rows SET k = k + 1 WHERE id = $1", draw.between(1, recordcount))
    await db.sql("UPDATE oltp_rows SET c = $1 WHERE id = $2", digits(draw, 119), draw.between(1, recordcount))
    row = draw.between(1, recordcount)
    deleted = await db.sql("DELETE FROM oltp_rows WHERE id = $1", row)
    if deleted.changed:  # in PostgreSQL it is not, if another transaction has just replaced the row
        await insert(db, draw, row, recordcount)


@oltp.check
async def rows_and_index_are_whole(db: Db, recordcount: int) -> str:
    [(by_key, by_index)] = await db.sql(
        """SELECT (SELECT COUNT(c) FROM oltp_rows WHERE id BETWEEN 1 AND $1),
            (SELECT COUNT(*) FROM oltp_rows WHERE k >= 1 AND id + 0 <= $1)""",
        recordcount,
    )
    assert by_key == recordcount, f"there are {by_key:,} rows instead of {recordcount:,}"
    assert by_index == recordcount, f"the column k finds {by_index:,} of {recordcount:,} rows"
    return f"all {recordcount:,} rows are there"
