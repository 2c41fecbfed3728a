"""The tables and the tests of sysbench, by default oltp_read_write. For PostgreSQL, MySQL and TiDB.

The property recordcount corresponds to sysbench's --table-size.
The other sysbench options keep their names, as in ``-p point_selects=10``.
"""
# ruff: noqa: S608  only checked table names and numbers are pasted into statements

import math
import random
import re
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from itertools import takewhile

from ycsbpy import Batch, Db, Draw, Scenario
from ycsbpy.errors import PropertyError, UsageError

SYSBENCH_TESTS = (
    *("read_write", "point_select", "read_only", "write_only", "update_index", "update_non_index"),
    *("insert", "delete", "select_random_points", "select_random_ranges"),
)
RAND_TYPES = ("uniform", "gaussian", "special", "pareto", "zipfian")
MAX_ROWS = 2_000_000_000
MAX_TABLES = 2000


def table_names(tables: int, table_prefix: str, prepared_by: str) -> list[str]:
    if prepared_by == "sysbench":
        table_prefix = table_prefix or "sbtest"
    if not table_prefix:
        return ["oltp_rows", *(f"oltp_rows{number}" for number in range(2, tables + 1))]
    if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]{0,59}", table_prefix):
        raise UsageError("table_prefix: write the name of the tables without their number, such as sbtest")
    return [f"{table_prefix}{number}" for number in range(1, tables + 1)]


oltp = Scenario("oltp", recordcount=10_000, tables=table_names)
oltp.parameter("tables", 1, "The tables, each with recordcount rows.", minimum=1, maximum=MAX_TABLES, subset=True)
oltp.parameter("point_selects", 10, "The reads of single rows in a transaction.", minimum=0)
oltp.parameter("range_size", 100, "The rows that a range query reads.", minimum=1, maximum=10**8)
oltp.parameter("test", "read_write", "The name of sysbench's test, such as read_write.", choices=SYSBENCH_TESTS)
oltp.parameter("table_prefix", "", "The name of sysbench's tables without their number; implies prepared_by.")
oltp.parameter("prepared_by", "ycsbpy", "The tool that has loaded the tables.", choices=("ycsbpy", "sysbench"))
oltp.derive("is_external", lambda table_prefix, prepared_by: bool(table_prefix) or prepared_by == "sysbench")
oltp.derive("names", table_names)


# ---- random values

oltp.parameter("rand_type", "uniform", "The distribution of keys in a run.", choices=RAND_TYPES)
oltp.parameter("rand_spec_iter", 12, "gaussian, special: the numbers in a mean.", minimum=1, maximum=1000)
oltp.parameter("rand_spec_pct", 1, "special: the percentage of keys that are hot.", minimum=0, maximum=100)
oltp.parameter("rand_spec_res", 75, "special: the percentage of draws for hot keys.", minimum=0, maximum=100)
oltp.parameter("rand_pareto_h", 0.2, "pareto: the first h of keys get 1 - h of draws.", minimum=0.001, maximum=0.999)
oltp.parameter("rand_zipfian_exp", 0.8, "zipfian: the exponent.", minimum=0, maximum=100)


@dataclass
class KeyGenerator:
    """Generates random primary keys and values for the indexed column k, with one of sysbench's distributions.

    The rand_ fields are sysbench's options:

    - ``rand_type``: the name of the distribution.
    - ``rand_spec_iter``: how many uniform samples are averaged to get a Gaussian one.
    - ``rand_spec_pct``, ``rand_spec_res``: the percentage of keys that are hot, and of accesses that go to them.
    - ``rand_pareto_h``: the Pareto skew; with 0.2, 20% of the keys get 80% of the accesses.
    """

    recordcount: int
    rand_type: str
    rand_spec_iter: int = 12
    rand_spec_pct: int = 1
    rand_spec_res: int = 75
    rand_pareto_h: float = 0.2
    rand_zipfian_exp: float = 0.8

    def __post_init__(self) -> None:
        if not 1 <= self.recordcount <= MAX_ROWS:
            raise UsageError(f"recordcount: must be from 1 to {MAX_ROWS:,}, because the ids have 32 bits")
        skewed = {
            "gaussian": self.sample_gaussian,
            "special": self.sample_with_hotspot,
            "pareto": self.sample_pareto,
            "zipfian": self.sample_zipfian,
        }
        self.sample: Callable[[Draw, int], int] = skewed.get(self.rand_type, Draw.uniform)
        """The sampler: returns a random number in ``range(count)``."""

    def next_key(self, draw: Draw) -> int:
        return 1 + self.sample(draw, self.recordcount)

    def key_in_client_range(self, draw: Draw, client: int, clients: int) -> int:
        """Return a random key from this client's slice of the table."""
        first, last = self.recordcount * client // clients, self.recordcount * (client + 1) // clients
        return first + self.sample(draw, last - first + 1)

    def sample_gaussian(self, draw: Draw, count: int) -> int:
        return int(count * sum(draw.random() for _ in range(self.rand_spec_iter)) / self.rand_spec_iter)

    def sample_with_hotspot(self, draw: Draw, count: int) -> int:
        """Sample sysbench's "special" distribution. By default, 75% of the samples fall in a hotspot near the middle of
        the key range, and the rest are Gaussian."""
        position, last = draw.random(), count - 1
        if position < 1 - self.rand_spec_res / 100:
            return self.sample_gaussian(draw, last)
        band = last * self.rand_spec_pct / 100
        return int((last - band) / 2 + position * (band + 1))

    def sample_pareto(self, draw: Draw, count: int) -> int:
        return int(count * draw.random() ** math.log(self.rand_pareto_h, 1 - self.rand_pareto_h))

    def sample_zipfian(self, draw: Draw, count: int) -> int:
        return draw.zipfian(count, self.rand_zipfian_exp)


oltp.derive("keys", KeyGenerator)

BYTE_TO_DIGIT_TABLE = (b"0123456789" * 26)[:256]


def random_byte_to_digit_table(valueseed: int | None) -> bytes:
    """Return a randomly shuffled ``bytes.translate`` table that maps bytes to ASCII digits.

    Each run gets a new table, so runs that generate the same bytes still write different text. This matters because
    MySQL skips updates that change nothing, which would make a repeated run look faster.
    """
    return BYTE_TO_DIGIT_TABLE if valueseed == 0 else bytes(random.Random(valueseed).sample(BYTE_TO_DIGIT_TABLE, 256))  # noqa: S311


oltp.derive("to_digits", random_byte_to_digit_table)


def random_row_values(draw: Draw, keys: KeyGenerator) -> tuple[int, str, str]:
    """Generate the columns k, c and pad of a new row."""
    k, digits = 1 + keys.sample(draw, keys.recordcount), draw.bytes(179).translate(BYTE_TO_DIGIT_TABLE).decode()
    return k, digits[:119], digits[120:]


@cache
def insert_statement(table: str) -> str:
    return f"INSERT INTO {table} (id, k, c, pad) VALUES ($1, $2, $3, $4)"


# ---- the load

oltp.parameter("auto_inc", default=True, meaning="Whether the server chooses the ids in the test insert.")
oltp.parameter("index_first", default=False, meaning="Whether a load creates the index on k before the rows.")
oltp.parameter("parallel_tables", default=True, meaning="Whether a load fills all tables at the same time.")
oltp.parameter("load_rand_type", "uniform", "The distribution of k in a load.", choices=RAND_TYPES)
oltp.derive("load_keys", lambda recordcount, load_rand_type: KeyGenerator(recordcount, rand_type=load_rand_type))
oltp.parameter("rows_in_turn", 10_000, "parallel_tables: the rows that a table gets before the next one.", minimum=1)
oltp.derive("turn", lambda recordcount, parallel_tables, rows_in_turn: rows_in_turn if parallel_tables else recordcount)

NON_KEY_COLUMNS_DDL = "k int NOT NULL, c char(120) NOT NULL, pad char(60) NOT NULL"


@oltp.schema
async def create_tables(db: Db, names: list[str], recordcount: int, *, auto_inc: bool, index_first: bool) -> None:
    """Create the sysbench tables, with auto-increment ids that start after the loaded rows.

    SQL inside /*! … */ runs only on MySQL and TiDB. PostgreSQL treats it as a comment.
    """
    next_id = recordcount + 1
    definition = f"(id int PRIMARY KEY, {NON_KEY_COLUMNS_DDL})"
    if auto_inc:
        definition = (
            f"(id int /*! AUTO_INCREMENT */ PRIMARY KEY, {NON_KEY_COLUMNS_DDL}) /*! AUTO_INCREMENT = {next_id} */"
        )
    for table in names:
        await db.sql(f"CREATE TABLE {table} {definition}")
        if index_first:
            await add_indexes(db, table)
    if auto_inc and await dialect(db) == "postgres":
        for table in names:
            await db.sql(f"ALTER TABLE {table} ALTER id ADD GENERATED BY DEFAULT AS IDENTITY (START WITH {next_id})")


@oltp.load(count=lambda recordcount, tables: recordcount * tables)
async def add_row(db: Db, draw: Draw, names: list[str], recordcount: int, turn: int, load_keys: KeyGenerator) -> None:
    """Insert consecutive rows of one table.

    Tables are filled round-robin, ``turn`` rows at a time, so that concurrent clients write to different tables.
    """
    number, round_size = draw.number, turn * len(names)
    earlier_rows, index = number // round_size * turn, number % round_size
    if earlier_rows + turn > recordcount:  # the last round is shorter
        turn = recordcount - earlier_rows
    batch, first_id = Batch(draw, limit=turn - index % turn), earlier_rows + index % turn + 1
    k = batch.between(1, recordcount) if load_keys.rand_type == "uniform" else list(map(load_keys.next_key, batch))
    c, pad = batch.text(119, BYTE_TO_DIGIT_TABLE), batch.text(59, BYTE_TO_DIGIT_TABLE)
    await batch.sql(db, insert_statement(names[index // turn]), range(first_id, first_id + len(batch)), k, c, pad)


@oltp.after_load(for_each=lambda names, index_first: [] if index_first else names)
async def add_indexes(db: Db, table: str) -> None:
    await db.sql(f"CREATE INDEX {table}_k ON {table} (k)")


# ---- before a run


@oltp.before_run
async def dialect(db: Db) -> str:
    """Return "mysql" if the server's version string starts with a digit (MySQL, MariaDB, TiDB), else "postgres"."""
    [(version,)] = await db.sql("SELECT version()")
    return "mysql" if version[0].isdigit() else "postgres"


@oltp.before_run
async def loaded_rows_left(db: Db, names: list[str], recordcount: int, test: str) -> tuple[int, int] | None:
    """Look up a fixed sample of the ids, for the tests that may not notice deleted rows, or that insert them again.
    Comparisons use the result."""
    if test in ("select_random_points", "select_random_ranges"):
        names = names[:1]
    elif test not in ("read_only", "read_write", "write_only"):
        return None
    per_table, found = min(recordcount, math.ceil(900 / len(names))), 0
    ids = ", ".join(map(str, random.Random(0).sample(range(1, recordcount + 1), per_table)))  # noqa: S311
    for table in names:
        [(count,)] = await db.sql(f"SELECT COUNT(*) FROM {table} AS sampled WHERE id IN ({ids})")
        found += count
    return found, per_table * len(names)


async def count_tables(db: Db, names: list[str]) -> int:
    """Count the tables in ``names`` that exist, stopping at the first missing one."""
    schema = "DATABASE()" if await dialect(db) == "mysql" else "ANY (current_schemas(false))"
    rows = await db.sql(f"SELECT LOWER(table_name) FROM information_schema.tables WHERE table_schema = {schema}")
    existing = {name for (name,) in rows}
    return len(list(takewhile(lambda name: name.lower() in existing, names)))


async def detect_table_sizes(
    db: Db,
    given: set[str],
    tables: int,
    recordcount: int,
    table_prefix: str,
    prepared_by: str,
    test: str,
    is_external: bool,
) -> dict[str, int]:
    """Detect the number and size of existing tables. The size is the smallest MAX(id) among the tables."""
    if "tables" not in given:
        tables = max(1, await count_tables(db, table_names(MAX_TABLES, table_prefix, prepared_by)))
    names, last_ids = table_names(tables, table_prefix, prepared_by), list[int]()
    for first in range(0, tables, 50):
        queries = (f"(SELECT COALESCE(MAX(id), 0) FROM {table})" for table in names[first : first + 50])
        last_ids += (await db.sql(f"SELECT {', '.join(queries)}"))[0]
    last_id, table = min(zip(last_ids, names, strict=True))
    needs_rows = is_external and test not in ("insert", "delete")
    if needs_rows and last_id < 1:
        raise UsageError(f"{table} is empty")
    if "recordcount" not in given and last_id > 0:
        [(neighbours,)] = await db.sql(f"SELECT COUNT(*) FROM {table} WHERE id > $1", last_id - 1000)
        if neighbours < min(last_id, 1000) / 10:  # the last id is an outlier, such as a random one from the test insert
            [(last_id,)] = await db.sql(f"SELECT COUNT(*) FROM {table} WHERE id > 0")
        return {"tables": tables, "recordcount": last_id} | ({"check_row_count": False} if is_external else {})
    if needs_rows and last_id < 0.9 * recordcount:  # an earlier test may have deleted the last rows
        raise UsageError(f"recordcount is {recordcount}, but the ids of {table} end at {last_id}")
    return {"tables": tables}


# ---- the tests

oltp.parameter("skip_trx", default=False, meaning="Whether to leave out BEGIN and COMMIT.")
oltp.parameter("range_selects", default=True, meaning="Whether a transaction has range queries.")
oltp.parameter("simple_ranges", 1, "The plain range queries in a transaction.", minimum=0)
oltp.parameter("sum_ranges", 1, "The range queries with SUM.", minimum=0)
oltp.parameter("order_ranges", 1, "The range queries with ORDER BY.", minimum=0)
oltp.parameter("distinct_ranges", 1, "The range queries with DISTINCT.", minimum=0)
oltp.parameter("index_updates", 1, "The updates of the indexed column k.", minimum=0)
oltp.parameter("non_index_updates", 1, "The updates of the column c.", minimum=0)
oltp.parameter("delete_inserts", 1, "The rows that a transaction deletes and inserts again.", minimum=0)
oltp.parameter("random_points", 10, "select_random_points: the keys of a query.", minimum=1, maximum=10_000)
oltp.parameter("number_of_ranges", 10, "select_random_ranges: the ranges of a query.", minimum=1, maximum=1000)
oltp.parameter("delta", 5, "select_random_ranges: the width of a range.", minimum=0, maximum=10**8)

MISSING_ROWS_COUNTER = "missing rows"


@dataclass
class SelectStatements:
    """The point and range SELECTs of a sysbench transaction.

    - ``names``: the table names. Each type of query reads from a randomly chosen table.
    - ``range_selects``: whether to run range queries at all.
    - ``simple_ranges``: the number of plain range queries per transaction.
    - ``sum_ranges``, ``order_ranges``, ``distinct_ranges``: the number with SUM, ORDER BY and DISTINCT.
    """

    names: list[str]
    keys: KeyGenerator
    point_selects: int
    range_selects: bool
    range_size: int
    simple_ranges: int
    sum_ranges: int
    order_ranges: int
    distinct_ranges: int

    def __post_init__(self) -> None:
        self.point_queries = [f"SELECT c FROM {table} WHERE id = $1" for table in self.names]
        self.ranges = [
            (self.simple_ranges, self.range_queries("c")),
            (self.sum_ranges, self.range_queries("SUM(k)")),
            (self.order_ranges, self.range_queries("c", " ORDER BY c")),
            (self.distinct_ranges, self.range_queries("DISTINCT c", " ORDER BY c")),
        ]

    def range_queries(self, columns: str, order: str = "") -> list[str]:
        """Return the SQL text of a range query for each table."""
        return [f"SELECT {columns} FROM {table} WHERE id BETWEEN $1 AND $2{order}" for table in self.names]

    async def execute(self, db: Db, draw: Draw) -> None:
        query = draw.choice(self.point_queries)
        for _ in range(self.point_selects):
            if not await db.sql(query, self.keys.next_key(draw)):
                db.count(MISSING_ROWS_COUNTER)
        if self.range_selects:
            for count, queries in self.ranges:
                starts = [self.keys.next_key(draw) for _ in range(count)]
                query = draw.choice(queries)
                for start in starts:
                    await db.sql(query, start, start + self.range_size - 1)


@dataclass
class WriteStatements:
    """The UPDATE, DELETE and INSERT statements of a sysbench transaction.

    - ``names``: the table names.
    - ``index_updates``: how many UPDATEs change the indexed column.
    - ``delete_inserts``: how many rows are deleted and inserted again.
    - ``skip_trx``: whether the statements run without BEGIN and COMMIT.
    - ``to_digits``: a ``bytes.translate`` table that turns random bytes into digits for the text column.
    """

    names: list[str]
    keys: KeyGenerator
    index_updates: int
    non_index_updates: int
    delete_inserts: int
    skip_trx: bool
    to_digits: bytes

    async def execute(self, db: Db, draw: Draw, dialect: str) -> None:
        await update_index(db, draw, self.names, self.keys, self.index_updates)
        await update_non_index(db, draw, self.names, self.keys, self.non_index_updates, self.to_digits)
        table = draw.choice(self.names)
        for _ in range(self.delete_inserts):
            row, statement = self.keys.next_key(draw), insert_statement(table)
            deleted = await db.sql(f"DELETE FROM {table} WHERE id = $1", row)
            if not deleted.changed:
                db.count(MISSING_ROWS_COUNTER)
                if self.skip_trx:  # another client may be about to insert the row again
                    continue
                if dialect == "postgres":  # another transaction may have just replaced the row
                    statement += " ON CONFLICT DO NOTHING"
            await db.sql(statement, row, *random_row_values(draw, self.keys))


oltp.derive("reads", SelectStatements)
oltp.derive("writes", WriteStatements)


def when_sysbench_test_is(name: str) -> Callable[[str], bool]:
    """Return a predicate that enables an operation only if the user selected the sysbench test ``name``."""
    return lambda test: test == name


@oltp.operation(
    weight=when_sysbench_test_is("read_write"), transaction=lambda skip_trx: not skip_trx, reads_values=False
)
async def read_write(db: Db, draw: Draw, reads: SelectStatements, writes: WriteStatements, dialect: str) -> None:
    await reads.execute(db, draw)
    await writes.execute(db, draw, dialect)


@oltp.operation(weight=when_sysbench_test_is("point_select"), reads_values=False)
async def point_select(db: Db, draw: Draw, names: list[str], keys: KeyGenerator) -> None:
    if not await db.sql(f"SELECT c FROM {draw.choice(names)} WHERE id = $1", keys.next_key(draw)):
        db.count(MISSING_ROWS_COUNTER)


@oltp.operation(
    weight=when_sysbench_test_is("read_only"), transaction=lambda skip_trx: not skip_trx, reads_values=False
)
async def read_only(db: Db, draw: Draw, reads: SelectStatements) -> None:
    """Run one transaction of sysbench's oltp_read_only test."""
    await reads.execute(db, draw)


@oltp.operation(
    weight=when_sysbench_test_is("write_only"), transaction=lambda skip_trx: not skip_trx, reads_values=False
)
async def write_only(db: Db, draw: Draw, writes: WriteStatements, dialect: str) -> None:
    """Run one transaction of sysbench's oltp_write_only test."""
    await writes.execute(db, draw, dialect)


@oltp.operation(weight=when_sysbench_test_is("update_index"), reads_values=False)
async def update_index(db: Db, draw: Draw, names: list[str], keys: KeyGenerator, index_updates: int) -> None:
    """Increment the indexed column k in random rows."""
    table = draw.choice(names)
    for _ in range(index_updates):
        updated = await db.sql(f"UPDATE {table} SET k = k + 1 WHERE id = $1", keys.next_key(draw))
        if not updated.changed:
            db.count(MISSING_ROWS_COUNTER)


@oltp.operation(weight=when_sysbench_test_is("update_non_index"), reads_values=False)
async def update_non_index(
    db: Db, draw: Draw, names: list[str], keys: KeyGenerator, non_index_updates: int, to_digits: bytes
) -> None:
    table = draw.choice(names)
    for _ in range(non_index_updates):
        row, text = keys.next_key(draw), draw.bytes(119).translate(to_digits).decode()
        updated = await db.sql(f"UPDATE {table} SET c = $1 WHERE id = $2", text, row)
        if not updated.changed:
            db.count(MISSING_ROWS_COUNTER)


@oltp.operation(weight=when_sysbench_test_is("insert"), expect=["duplicate_key"], reads_values=False)
async def insert(db: Db, draw: Draw, names: list[str], keys: KeyGenerator, dialect: str, *, auto_inc: bool) -> None:
    table, values = draw.choice(names), random_row_values(draw, keys)
    if not auto_inc:
        row = random.randrange(-(2**31), 0)  # noqa: S311  not from draw: a second run with the same seed needs new ids
        await db.sql(insert_statement(table), row, *values)
        return
    try:
        if dialect == "mysql":
            await db.sql(insert_statement(table), 0, *values)
        else:
            await db.sql(f"INSERT INTO {table} (k, c, pad) VALUES ($1, $2, $3)", *values)
    except Exception as error:  # only random ids are expected to collide
        raise UsageError(f"the server chose no new id for {table}; try auto_inc=false") from error


@oltp.operation(weight=when_sysbench_test_is("delete"), reads_values=False)
async def delete(db: Db, draw: Draw, names: list[str], keys: KeyGenerator) -> None:
    deleted = await db.sql(f"DELETE FROM {draw.choice(names)} WHERE id = $1", keys.next_key(draw))
    if not deleted.changed:
        db.count(MISSING_ROWS_COUNTER)


@cache
def random_points_query(table: str, points: int) -> str:
    placeholders = ", ".join(f"${number}" for number in range(1, points + 1))
    return f"SELECT id, k, c, pad FROM {table} WHERE k IN ({placeholders})"


@oltp.operation(weight=when_sysbench_test_is("select_random_points"), reads_values=False)
async def select_random_points(
    db: Db, draw: Draw, names: list[str], keys: KeyGenerator, random_points: int, threadcount: int
) -> None:
    points = [keys.key_in_client_range(draw, db.client, threadcount) for _ in range(random_points)]
    await db.sql(random_points_query(names[0], random_points), *points)


@cache
def random_ranges_query(table: str, ranges: int) -> str:
    conditions = " OR ".join(f"k BETWEEN ${number} AND ${number + 1}" for number in range(1, 2 * ranges, 2))
    return f"SELECT count(k) FROM {table} WHERE {conditions}"


@oltp.operation(weight=when_sysbench_test_is("select_random_ranges"), reads_values=False)
async def select_random_ranges(
    db: Db, draw: Draw, names: list[str], keys: KeyGenerator, number_of_ranges: int, delta: int, threadcount: int
) -> None:
    starts = [keys.key_in_client_range(draw, db.client, threadcount) for _ in range(number_of_ranges)]
    bounds = [bound for start in starts for bound in (start, start + delta)]
    await db.sql(random_ranges_query(names[0], number_of_ranges), *bounds)


# ---- the check

oltp.parameter("check_row_count", default=True, meaning="Whether the check expects recordcount rows in each table.")


@oltp.check
async def rows_and_index_are_whole(
    db: Db, names: list[str], recordcount: int, test: str, *, is_external: bool, check_row_count: bool
) -> str:
    """Check that each table has all its rows, and that the index on column k finds every row.

    Normally only the ids 1 to recordcount are counted. Tables loaded by sysbench can have gaps in their ids, and so end
    at a higher id. In those tables, all ids are counted.
    """
    found, expects_all = 0, check_row_count and test != "delete"
    for table in names:
        [(by_key, by_index)] = await db.sql(
            f"""SELECT (SELECT COUNT(c) FROM {table} WHERE id BETWEEN 1 AND $1),
                (SELECT COUNT(*) FROM {table} WHERE k >= 1 AND id + 0 BETWEEN 1 AND $1)""",
            2**31 - 1 if is_external else recordcount,
        )
        assert by_index == by_key, f"the column k of {table} finds {by_index:,} of {by_key:,} rows"
        assert by_key >= recordcount or not expects_all, (
            f"{table} has {by_key:,} rows instead of {recordcount:,} (after the test delete, add -p test=delete)"
        )
        found += by_key
    if test == "delete":
        return f"the index finds the {found:,} rows that are left"
    if not check_row_count:
        return f"the index finds all {found:,} rows; whether rows are missing is unknown without recordcount"
    return f"all {found:,} rows are there"


# ---- the traits


def validate(
    command: str, test: str, reads: SelectStatements, writes: WriteStatements, rand_type: str, load_rand_type: str
) -> list[str]:
    """Reject a test that would send no statements, and warn if rand_type is set for a load, which ignores it."""
    if command == "load":
        if rand_type in ("uniform", load_rand_type):
            return []
        return ["rand_type: is for runs; load_rand_type sets the distribution of k in a load"]
    queries = reads.point_selects + reads.range_selects * sum(count for count, _ in reads.ranges)
    changes = writes.index_updates + writes.non_index_updates + writes.delete_inserts
    parameter, statements = {
        "read_only": ("point_selects", queries),
        "write_only": ("index_updates", changes),
        "read_write": ("point_selects", queries + changes),
        "update_index": ("index_updates", writes.index_updates),
        "update_non_index": ("non_index_updates", writes.non_index_updates),
    }.get(test, ("", 1))
    if not statements:
        raise PropertyError(parameter, f"is 0, and so the test {test} would send no query")
    return []


oltp.traits(
    stateless=True,  # remove this if your copy keeps state in variables
    external=["prepared_by", "table_prefix"],
    find_size=detect_table_sizes,
    key_ranges=lambda names, recordcount: {table: [recordcount] for table in names},
    batch_sizes={"add_row": 10_000},
    # Defaults for loading a range of records: another range may have another recordcount, or an earlier release.
    partial_load={"auto_inc": False, "index_first": True, "parallel_tables": False, "rows_in_turn": 1000},
    growing=["insert"],
    shrinking=["delete"],
    validate=validate,
)
