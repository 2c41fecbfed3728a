"""The scenario of ``bench_scenario_gap.py``. ``api`` names the database, and a weight selects one operation."""

from ycsbpy import Db, Draw, Scenario

points = Scenario("points")
points.parameter("api", "etcd")

VALUE_BYTES = 100


async def store(db: Db, api: str, number: int, value: bytes) -> None:
    if api == "mongodb":
        change = {"q": {"_id": number}, "u": {"$set": {"value": value}}, "upsert": True}
        await db.command({"update": "points", "updates": [change]})
    elif api == "redis":
        await db.command("HSET", f"points/{number}", "value", value)
    else:
        await db.put(b"%d" % number, value)


@points.load
async def fill(db: Db, draw: Draw, api: str) -> None:
    await store(db, api, draw.number, draw.bytes(VALUE_BYTES))


@points.operation(weight=0)
async def read(db: Db, draw: Draw, api: str, recordcount: int) -> None:
    number = draw.uniform(recordcount)
    if api == "mongodb":
        await db.command({"find": "points", "filter": {"_id": number}})
    elif api == "redis":
        await db.command("HGETALL", f"points/{number}")
    else:
        await db.get(b"%d" % number)


@points.operation(weight=0)
async def write(db: Db, draw: Draw, api: str, recordcount: int) -> None:
    await store(db, api, draw.uniform(recordcount), draw.bytes(VALUE_BYTES))
