"""The tables and the tests of sysbench, by default oltp_read_write. For PostgreSQL and MySQL.

recordcount is sysbench's --table-size, and tables its --tables. Rows are chosen as with its --rand-type=uniform.
"""
# ruff: noqa: S608  only the names of our tables are pasted into statements

from collections.abc import Callable
from functools import cache

from ycsbpy import Db, Draw, Scenario


@cache
def table_names(tables: int) -> list[str]:
    return ["oltp_rows", *(f"oltp_rows{number}" for number in range(2, tables + 1))]


oltp = Scenario("oltp", recordcount=10_000, tables=table_names)
oltp.parameter("tables", 1, "The number of tables, each with recordcount rows.", minimum=1, maximum=200)
oltp.parameter("point_selects", 10, "The reads of single rows in a transaction.", minimum=0)
oltp.parameter("range_size", 100, "The rows in each of the four ranges that a transaction reads.", minimum=1)
TESTS = ("read_write", "point_select", "read_only", "write_only", "update_index", "update_non_index")
oltp.parameter("test", "read_write", "The name of sysbench's test, without oltp_.", choices=TESTS)

TO_DIGITS = (b"0123456789" * 26)[:256]
RANGE_QUERIES = (
    "SELECT c FROM {} WHERE id BETWEEN $1 AND $2",
    "SELECT SUM(k) FROM {} WHERE id BETWEEN $1 AND $2",
    "SELECT c FROM {} WHERE id BETWEEN $1 AND $2 ORDER BY c",
    "SELECT DISTINCT c FROM {} WHERE id BETWEEN $1 AND $2 ORDER BY c",
)


def digits(draw: Draw, count: int) -> str:
    return draw.bytes(count).translate(TO_DIGITS).decode()


async def insert(db: Db, draw: Draw, table: str, row: int, rows: int) -> None:
    k, c, pad = draw.between(1, rows), digits(draw, 119), digits(draw, 59)
    await db.sql(f"INSERT INTO {table} (id, k, c, pad) VALUES ($1, $2, $3, $4)", row, k, c, pad)


@oltp.schema
async def create_tables(db: Db, tables: int) -> None:
    for table in table_names(tables):
        await db.sql(
            f"CREATE TABLE {table} (id int PRIMARY KEY, k int NOT NULL, c char(120) NOT NULL, pad char(60) NOT NULL)"
        )
        await db.sql(f"CREATE INDEX {table}_k ON {table} (k)")


@oltp.load(count=lambda recordcount, tables: recordcount * tables)
async def add_row(db: Db, draw: Draw, recordcount: int) -> None:
    earlier_tables, earlier_rows = divmod(draw.number, recordcount)
    await insert(db, draw, table_names(earlier_tables + 1)[-1], earlier_rows + 1, recordcount)


def if_chosen(name: str) -> Callable[[str], bool]:
    return lambda test: test == name


@oltp.operation(weight=if_chosen("read_write"), transaction=True)
async def read_write(db: Db, draw: Draw, recordcount: int, tables: int, point_selects: int, range_size: int) -> None:
    await read_only(db, draw, recordcount, tables, point_selects, range_size)
    await write_only(db, draw, recordcount, tables)


@oltp.operation(weight=if_chosen("point_select"))
async def point_select(db: Db, draw: Draw, recordcount: int, tables: int) -> None:
    await db.sql(f"SELECT c FROM {draw.choice(table_names(tables))} WHERE id = $1", draw.between(1, recordcount))


@oltp.operation(weight=if_chosen("read_only"), transaction=True)
async def read_only(db: Db, draw: Draw, recordcount: int, tables: int, point_selects: int, range_size: int) -> None:
    names = table_names(tables)
    point_query = f"SELECT c FROM {draw.choice(names)} WHERE id = $1"
    for _ in range(point_selects):
        await db.sql(point_query, draw.between(1, recordcount))
    for query in RANGE_QUERIES:
        first = draw.between(1, recordcount)
        await db.sql(query.format(draw.choice(names)), first, first + range_size - 1)


@oltp.operation(weight=if_chosen("write_only"), transaction=True)
async def write_only(db: Db, draw: Draw, recordcount: int, tables: int) -> None:
    await update_index(db, draw, recordcount, tables)
    await update_non_index(db, draw, recordcount, tables)
    table, row = draw.choice(table_names(tables)), draw.between(1, recordcount)
    deleted = await db.sql(f"DELETE FROM {table} WHERE id = $1", row)
    if deleted.changed:  # in PostgreSQL it is not, if another transaction has just replaced the row
        await insert(db, draw, table, row, recordcount)


@oltp.operation(weight=if_chosen("update_index"))
async def update_index(db: Db, draw: Draw, recordcount: int, tables: int) -> None:
    await db.sql(f"UPDATE {draw.choice(table_names(tables))} SET k = k + 1 WHERE id = $1", draw.between(1, recordcount))


@oltp.operation(weight=if_chosen("update_non_index"))
async def update_non_index(db: Db, draw: Draw, recordcount: int, tables: int) -> None:
    table, row = draw.choice(table_names(tables)), draw.between(1, recordcount)
    await db.sql(f"UPDATE {table} SET c = $1 WHERE id = $2", digits(draw, 119), row)


@oltp.check
async def rows_and_index_are_whole(db: Db, recordcount: int, tables: int) -> str:
    for table in table_names(tables):
        [(by_key, by_index)] = await db.sql(
            f"""SELECT (SELECT COUNT(c) FROM {table} WHERE id BETWEEN 1 AND $1),
                (SELECT COUNT(*) FROM {table} WHERE k >= 1 AND id + 0 <= $1)""",
            recordcount,
        )
        assert by_key == recordcount, f"{table} has {by_key:,} rows instead of {recordcount:,}"
        assert by_index == recordcount, f"the column k of {table} finds {by_index:,} of {recordcount:,} rows"
    return f"all {recordcount * tables:,} rows are there"
