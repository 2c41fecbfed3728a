"""Transactions that sleep, as a cause that ``planted_statements.py`` plants. ``kind`` chooses one."""

import asyncio

from ycsbpy import Scenario

sleeping = Scenario("sleeping")
sleeping.parameter("kind", "row", "What the transaction holds while it sleeps: row, nothing, name or document.")


@sleeping.operation(transaction=True)
async def reserve(db, draw, kind):
    if kind == "row":
        await db.sql("UPDATE item SET stock = stock + 1 WHERE id = 1")
    elif kind == "nothing":
        await db.sql("SELECT name FROM item WHERE id = 1")
    elif kind == "name":
        await db.sql("SELECT GET_LOCK('stock', 5)")
    else:
        await db.command({"update": "item", "updates": [{"q": {"_id": 1}, "u": {"$inc": {"stock": 1}}}]})
    await asyncio.sleep(0.1)  # longer than its calls take on a busy machine
    if kind == "name":
        await db.sql("SELECT RELEASE_LOCK('stock')")
