"""Calls that are cancelled while they wait for a dead server leave the driver usable."""

import asyncio

import pytest

pytest.importorskip("pymongo")

from processes import reserved_port
from serverkit import config_of

from ycsbpy.databases.mongodb.driver import MongoDriver

TURNS_UNTIL_WAITING = 50


async def cancel_pings_and_close(url, count):
    """Cancel in every turn of the loop, which includes the turns in which PyMongo's own wait is ending."""
    driver = MongoDriver(config_of("mongodb", {"mongodb.url": url}))
    pings = [asyncio.create_task(driver.ping()) for _ in range(count)]
    for _ in range(TURNS_UNTIL_WAITING):
        await asyncio.sleep(0)
    while not all(ping.done() for ping in pings):
        for ping in pings:
            ping.cancel()
        await asyncio.sleep(0)
    await asyncio.wait_for(driver.close(), 10)
    return pings


@pytest.mark.parametrize("count", [1, 2, 3, 8])
def test_cancelled_calls_end_and_the_driver_closes(count):
    with reserved_port() as port:
        pings = asyncio.run(cancel_pings_and_close(f"mongodb://127.0.0.1:{port}", count))
    assert [ping.cancelled() for ping in pings] == [True] * count
