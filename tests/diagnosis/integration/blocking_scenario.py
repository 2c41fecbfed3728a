"""An operation that blocks Python's thread, as a cause that ``planted_textbook.py`` plants."""

import time

from ycsbpy import Scenario

blocking = Scenario("blocking")


@blocking.operation
async def render(db, draw):
    await db.sql("SELECT name FROM item WHERE id = $1", draw.between(1, 1000))
    time.sleep(0.02)  # noqa: ASYNC251  the cause
