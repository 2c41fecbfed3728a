"""YCSB+T's closed economy benchmark: clients transfer money between accounts, and a consistency check verifies that the
total is unchanged.

With -p tikv.type=raw there are no transactions, so the check finds that money was lost or created.
"""

from ycsbpy import Db, Draw, Scenario

economy = Scenario("economy", recordcount=1000)
economy.parameter("balance", 1000, "What each account has at the start.", minimum=0)
economy.parameter("skew", 0.99, "The Zipf exponent of the accounts that are used.", minimum=0)

ACCOUNT_KEY = b"account%010d"


@economy.load
async def open_account(db: Db, draw: Draw, balance: int) -> None:
    await db.put(ACCOUNT_KEY % draw.number, b"%d" % balance)


@economy.operation(weight=50)
async def show(db: Db, draw: Draw, recordcount: int, skew: float) -> None:
    """Read the balance of one account."""
    await db.get(ACCOUNT_KEY % draw.zipfian(recordcount, skew))


@economy.operation(weight=50, transaction=True)
async def transfer(db: Db, draw: Draw, recordcount: int, skew: float) -> None:
    number = draw.zipfian(recordcount, skew)
    giver, taker = ACCOUNT_KEY % number, ACCOUNT_KEY % ((number + draw.between(1, recordcount - 1)) % recordcount)
    balances = await db.get_many([giver, taker])
    assert len(balances) == 2, "an account is missing; load the table first"
    paid = min(int(balances[giver]), draw.between(1, 100))
    await db.put_many({giver: b"%d" % (int(balances[giver]) - paid), taker: b"%d" % (int(balances[taker]) + paid)})


@economy.check
async def total_is_unchanged(db: Db, recordcount: int, balance: int) -> str:
    """Check that the sum of all account balances is unchanged. Return a summary for the user."""
    accounts = total = 0
    async for _, value in db.iterate(end=ACCOUNT_KEY % recordcount):
        accounts += 1
        total += int(value)
    assert accounts == recordcount, f"there are {accounts:,} accounts instead of {recordcount:,}"
    assert total == accounts * balance, f"the accounts have {total:,} instead of {accounts * balance:,}"
    return f"{accounts:,} accounts have {total:,} together"


economy.traits(stateless=True)  # remove this if your copy keeps state in variables
