"""A bank in the style of TPC-B, with the tables and statements of pgbench's default test. For PostgreSQL and MySQL.

recordcount is the number of accounts. Each 100,000 of them have a branch with 10 tellers, so pgbench's -s 10 is
-p recordcount=1000000. Every payment updates a branch: with fewer branches than clients, they wait for each other.
"""

import math

from ycsbpy import Db, Draw, Scenario

TABLES = ["tpcb_branches", "tpcb_tellers", "tpcb_accounts", "tpcb_history"]
tpcb = Scenario("tpcb", recordcount=100_000, tables=TABLES, properties={"batch.size": 10_000})
tpcb.parameter("test", "tpcb_like", "The name of pgbench's script.", choices=("tpcb_like", "select_only"))

ACCOUNTS_OF_BRANCH = 100_000
TELLERS_OF_BRANCH = 10


@tpcb.schema
async def create_tables(db: Db) -> None:
    await db.sql("""
        CREATE TABLE tpcb_branches (bid int PRIMARY KEY, bbalance int, filler char(88));
        CREATE TABLE tpcb_tellers (tid int PRIMARY KEY, bid int, tbalance int, filler char(84));
        CREATE TABLE tpcb_accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
        CREATE TABLE tpcb_history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22));
    """)


@tpcb.load
async def open_account(db: Db, draw: Draw) -> None:
    """A branch is opened with its first account, because --shard cannot divide a load with several steps."""
    branch = draw.number // ACCOUNTS_OF_BRANCH + 1
    if draw.number % ACCOUNTS_OF_BRANCH == 0:
        await db.sql("INSERT INTO tpcb_branches (bid, bbalance) VALUES ($1, 0)", branch)
        for teller in range((branch - 1) * TELLERS_OF_BRANCH, branch * TELLERS_OF_BRANCH):
            await db.sql("INSERT INTO tpcb_tellers (tid, bid, tbalance) VALUES ($1, $2, 0)", teller + 1, branch)
    await db.sql("INSERT INTO tpcb_accounts VALUES ($1, $2, 0, '')", draw.number + 1, branch)


@tpcb.operation(weight=lambda test: test == "tpcb_like", transaction=True)
async def pay(db: Db, draw: Draw, recordcount: int) -> None:
    branches = math.ceil(recordcount / ACCOUNTS_OF_BRANCH)
    account, branch = draw.between(1, recordcount), draw.between(1, branches)
    teller, amount = draw.between(1, branches * TELLERS_OF_BRANCH), draw.between(-5000, 5000)
    await db.sql("UPDATE tpcb_accounts SET abalance = abalance + $1 WHERE aid = $2", amount, account)
    balance = await db.sql("SELECT abalance FROM tpcb_accounts WHERE aid = $1", account)
    assert balance, "an account is missing"
    await db.sql("UPDATE tpcb_tellers SET tbalance = tbalance + $1 WHERE tid = $2", amount, teller)
    await db.sql("UPDATE tpcb_branches SET bbalance = bbalance + $1 WHERE bid = $2", amount, branch)
    await db.sql(
        "INSERT INTO tpcb_history (tid, bid, aid, delta, mtime) VALUES ($1, $2, $3, $4, CURRENT_TIMESTAMP)",
        *(teller, branch, account, amount),
    )


@tpcb.operation(weight=lambda test: test == "select_only")
async def select_only(db: Db, draw: Draw, recordcount: int) -> None:
    balance = await db.sql("SELECT abalance FROM tpcb_accounts WHERE aid = $1", draw.between(1, recordcount))
    assert balance, "an account is missing"


@tpcb.check
async def books_agree(db: Db, recordcount: int) -> str:
    """One statement sees one moment, so this holds during a run too."""
    [(accounts, payments, paid, in_accounts, at_tellers, in_branches)] = await db.sql(
        """SELECT (SELECT COUNT(*) FROM tpcb_accounts WHERE aid <= $1), (SELECT COUNT(*) FROM tpcb_history),
            (SELECT COALESCE(SUM(delta), 0) FROM tpcb_history), (SELECT SUM(abalance) FROM tpcb_accounts),
            (SELECT SUM(tbalance) FROM tpcb_tellers), (SELECT SUM(bbalance) FROM tpcb_branches)""",
        recordcount,
    )
    assert accounts == recordcount, f"there are {accounts:,} accounts instead of {recordcount:,}"
    for holders, total in (("accounts", in_accounts), ("tellers", at_tellers), ("branches", in_branches)):
        assert total == paid, f"the {holders} have {total}, but the history has {paid}"
    return f"accounts, tellers and branches agree with {payments:,} payments"
