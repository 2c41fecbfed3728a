"""The sessions and feeds of a social site, with hot users that drift and a daily wave. The day takes two minutes.

ycsbpy load tikv -P feeds.py
ycsbpy run tikv -P feeds.py --report day.html

It runs on PostgreSQL, MySQL and etcd too: write the database's URL instead of tikv.
"""

import math

import ycsbpy

HOUR_S = 5
RATES = [round(600 - 400 * math.cos(2 * math.pi * hour / 24)) for hour in range(25)]  # per second; highest at noon
WAVE = [(0, RATES[0]), *((HOUR_S, rate) for rate in RATES[1:])]
DEFAULTS = {"stages": WAVE, "arrivals": "poisson", "threadcount": 32}

site = ycsbpy.Scenario("feeds", recordcount=10_000, properties=DEFAULTS)


def active_user(draw: ycsbpy.Draw, users: int) -> int:
    """Choose a user. One in a hundred is hot for six hours, and then hands over to the next, each at another time."""
    user = draw.hotspot(users, data=0.01, operations=0.8, scattered=True)
    handovers = int(draw.seconds / (6 * HOUR_S) + user / users)
    return (user + handovers) % users


@site.load
async def sign_up(db: ycsbpy.Db, draw: ycsbpy.Draw) -> None:
    await db.put(b"session/%08d" % draw.number, draw.bytes(200))


@site.operation(weight=70)
async def read_feed(db: ycsbpy.Db, draw: ycsbpy.Draw, recordcount: int) -> None:
    user = active_user(draw, recordcount)
    assert await db.get(b"session/%08d" % user), "a session is missing"
    await db.scan(prefix=b"feed/%08d/" % user, limit=10, reverse=True)


@site.operation(weight=20)
async def renew_session(db: ycsbpy.Db, draw: ycsbpy.Draw, recordcount: int) -> None:
    await db.put(b"session/%08d" % active_user(draw, recordcount), draw.bytes(200))


@site.operation(weight=10)
async def post(db: ycsbpy.Db, draw: ycsbpy.Draw, recordcount: int) -> None:
    key = b"feed/%08d/%016.6f" % (active_user(draw, recordcount), draw.seconds)
    await db.put(key, draw.bytes(math.ceil(draw.lognormal(median=300, sigma=1))))
