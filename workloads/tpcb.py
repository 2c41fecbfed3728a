"""A TPC-B-like banking benchmark for PostgreSQL and MySQL, with the tables and statements of pgbench's default test.

recordcount is the number of accounts. There is one branch with 10 tellers per 100,000 accounts, so pgbench's -s 10 is
-p recordcount=1000000. Every payment updates a branch row, so clients wait for locks if there are fewer branches than
clients.
"""
# ruff: noqa: S608  only constants are pasted into statements

import math

from ycsbpy import Batch, Db, Draw, Scenario
from ycsbpy.errors import UsageError

TABLES = ["branches", "tellers", "accounts", "history"]
TESTS = ("tpcb_like", "select_only", "simple_update")
TABLE_PREFIX_BY_TOOL = {"ycsbpy": "tpcb_", "pgbench": "pgbench_"}

tpcb = Scenario(
    "tpcb",
    recordcount=100_000,
    tables=lambda prefix: [prefix + table for table in TABLES],
    properties={"batch.size": 10_000},
)
tpcb.parameter("test", "tpcb_like", "The name of pgbench's script.", choices=TESTS)
tpcb.parameter("prepared_by", "ycsbpy", "The tool that has loaded the tables.", choices=list(TABLE_PREFIX_BY_TOOL))
tpcb.parameter("index_first", default=False, meaning="PostgreSQL: whether the accounts get their key before the load.")
tpcb.derive("prefix", lambda prepared_by: TABLE_PREFIX_BY_TOOL[prepared_by])

ACCOUNTS_PER_BRANCH = 100_000
TELLERS_PER_BRANCH = 10


@tpcb.schema
async def create_tables(db: Db, prefix: str, *, index_first: bool) -> None:
    """Create the four pgbench tables.

    On PostgreSQL, the accounts table gets its primary key after the rows are loaded. Set ``index_first`` to create the
    key now instead.

    MySQL and TiDB always need the key now, because they store rows in key order. They get it from a /*! … */ comment,
    which PostgreSQL ignores.
    """
    key = "PRIMARY KEY" if index_first else "NOT NULL /*! PRIMARY KEY */"
    await db.sql(f"""
        CREATE TABLE {prefix}branches (bid int PRIMARY KEY, bbalance int, filler char(88));
        CREATE TABLE {prefix}tellers (tid int PRIMARY KEY, bid int, tbalance int, filler char(84));
        CREATE TABLE {prefix}accounts (aid int {key}, bid int, abalance int, filler char(84));
        CREATE TABLE {prefix}history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22));
    """)


TABLE_PREFIX = TABLE_PREFIX_BY_TOOL["ycsbpy"]
INSERT_ACCOUNT = f"INSERT INTO {TABLE_PREFIX}accounts (aid, bid, abalance, filler) VALUES ($1, $2, 0, '')"


@tpcb.load
async def open_account(db: Db, draw: Draw) -> None:
    """Insert consecutive accounts of one branch and, with its first account, the branch and its tellers.

    All three tables are filled here, because loading from several machines (--shard) works only if a single function
    inserts all rows.
    """
    number = draw.number
    branch = number // ACCOUNTS_PER_BRANCH + 1
    if number % ACCOUNTS_PER_BRANCH == 0:
        await db.sql(f"INSERT INTO {TABLE_PREFIX}branches (bid, bbalance) VALUES ($1, 0)", branch)
        for teller in range((branch - 1) * TELLERS_PER_BRANCH, branch * TELLERS_PER_BRANCH):
            await db.sql(
                f"INSERT INTO {TABLE_PREFIX}tellers (tid, bid, tbalance) VALUES ($1, $2, 0)", teller + 1, branch
            )
    batch = Batch(draw, limit=branch * ACCOUNTS_PER_BRANCH - number)
    await batch.sql(db, INSERT_ACCOUNT, range(number + 1, number + 1 + len(batch)), branch)


@tpcb.after_load(for_each=lambda prefix, index_first: [] if index_first else [f"{prefix}accounts"])
async def add_primary_key(db: Db, table: str) -> None:
    """Add the primary key on PostgreSQL after all rows are loaded, as pgbench does.

    This is faster than updating the index for each row, and gives a smaller index.
    """
    [(version,)] = await db.sql("SELECT version()")
    is_mysql = version[0].isdigit()
    if not is_mysql:
        await db.sql(f"ALTER TABLE {table} ADD PRIMARY KEY (aid)")


@tpcb.operation(weight=lambda test: test == "tpcb_like", transaction=True, reads_values=False)
async def pay(db: Db, draw: Draw, prefix: str, recordcount: int) -> None:
    branches = math.ceil(recordcount / ACCOUNTS_PER_BRANCH)
    account, branch = draw.between(1, recordcount), draw.between(1, branches)
    teller, amount = draw.between(1, branches * TELLERS_PER_BRANCH), draw.between(-5000, 5000)
    await db.sql(f"UPDATE {prefix}accounts SET abalance = abalance + $1 WHERE aid = $2", amount, account)
    balance = await db.sql(f"SELECT abalance FROM {prefix}accounts WHERE aid = $1", account)
    assert balance, "an account is missing"
    await db.sql(f"UPDATE {prefix}tellers SET tbalance = tbalance + $1 WHERE tid = $2", amount, teller)
    await db.sql(f"UPDATE {prefix}branches SET bbalance = bbalance + $1 WHERE bid = $2", amount, branch)
    await db.sql(
        f"INSERT INTO {prefix}history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP)",
        *(teller, branch, account, amount),
    )


@tpcb.operation(weight=lambda test: test == "select_only", reads_values=False)
async def select_only(db: Db, draw: Draw, prefix: str, recordcount: int) -> None:
    balance = await db.sql(f"SELECT abalance FROM {prefix}accounts WHERE aid = $1", draw.between(1, recordcount))
    assert balance, "an account is missing"


@tpcb.operation(weight=lambda test: test == "simple_update", transaction=True, reads_values=False)
async def simple_update(db: Db, draw: Draw, prefix: str, recordcount: int) -> None:
    """A payment that updates no teller and no branch. Its history row names no teller, so the check can tell."""
    branch = draw.between(1, math.ceil(recordcount / ACCOUNTS_PER_BRANCH))
    account, amount = draw.between(1, recordcount), draw.between(-5000, 5000)
    await db.sql(f"UPDATE {prefix}accounts SET abalance = abalance + $1 WHERE aid = $2", amount, account)
    balance = await db.sql(f"SELECT abalance FROM {prefix}accounts WHERE aid = $1", account)
    assert balance, "an account is missing"
    await db.sql(
        f"INSERT INTO {prefix}history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP)",
        *(None, branch, account, amount),
    )


@tpcb.check
async def books_agree(db: Db, prefix: str, recordcount: int, prepared_by: str, test: str) -> str:
    """Check that the total balances of accounts, tellers and branches agree with each other and with the history.

    A single SELECT reads all totals from a consistent snapshot, so the check works while a benchmark is running.
    """
    [(accounts, payments, paid, paid_directly, in_accounts, at_tellers, in_branches)] = await db.sql(
        f"""SELECT (SELECT COUNT(*) FROM {prefix}accounts WHERE aid <= $1), (SELECT COUNT(*) FROM {prefix}history),
            (SELECT COALESCE(SUM(delta), 0) FROM {prefix}history),
            (SELECT COALESCE(SUM(delta), 0) FROM {prefix}history WHERE tid IS NULL),
            (SELECT SUM(abalance) FROM {prefix}accounts),
            (SELECT SUM(tbalance) FROM {prefix}tellers), (SELECT SUM(bbalance) FROM {prefix}branches)""",
        recordcount,
    )
    assert accounts == recordcount, f"there are {accounts:,} accounts instead of {recordcount:,}"
    if prepared_by == "pgbench":  # pgbench empties the history before each of its runs
        assert at_tellers == in_branches, f"the tellers have {at_tellers}, but the branches {in_branches}"
        if in_accounts == at_tellers + paid_directly:
            return "accounts, tellers and branches agree"
        assert test == "simple_update", (
            f"the accounts have {in_accounts}, but the tellers and the branches {at_tellers} "
            "(simple updates cause that too; -p test=simple_update allows it)"
        )
        return "tellers and branches agree; the accounts cannot be checked after pgbench's simple updates"
    assert in_accounts == paid, f"the accounts have {in_accounts}, but the history has {paid}"
    for holders, total in (("tellers", at_tellers), ("branches", in_branches)):
        assert total == paid - paid_directly, f"the {holders} have {total}, but the history has {paid - paid_directly}"
    return f"accounts, tellers and branches agree with {payments:,} payments"


async def detect_account_count(db: Db, given: set[str], prefix: str, recordcount: int) -> dict[str, int]:
    [(accounts,)] = await db.sql(f"SELECT COALESCE(MAX(aid), 0) FROM {prefix}accounts")
    if accounts < (recordcount if "recordcount" in given else 1):
        raise UsageError(f"{prefix}accounts has only {accounts:,} accounts")
    return {"recordcount": accounts}


tpcb.traits(
    stateless=True,  # remove this if your copy keeps state in variables
    external=["prepared_by"],
    find_size=detect_account_count,
    key_ranges=lambda prefix, recordcount: {f"{prefix}accounts": [recordcount]},
    partial_load={"index_first": True},
    growing=["pay", "simple_update"],
)
