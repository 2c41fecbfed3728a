"""The scenario of ``bench_own_commands.py``. A weight selects one operation."""

from ycsbpy import Db, Draw, Scenario

commands = Scenario("commands")

KEYS = 10_000
PIPELINE = 16
SCRIPT = "return redis.call('INCR', KEYS[1])"


@commands.operation(weight=0)
async def get(db: Db, draw: Draw) -> None:
    await db.command("GET", b"key:%d" % draw.uniform(KEYS))


@commands.operation(weight=0)
async def top_ten(db: Db, _draw: Draw) -> None:
    await db.command("ZREVRANGE", "ranking", 0, 9, "WITHSCORES")


@commands.operation(weight=0)
async def script(db: Db, draw: Draw) -> None:
    await db.command("EVAL", SCRIPT, 1, b"count:%d" % draw.uniform(KEYS))


@commands.operation(weight=0)
async def gets(db: Db, draw: Draw) -> None:
    await db.command([("GET", b"key:%d" % draw.uniform(KEYS)) for _ in range(PIPELINE)])


@commands.operation(weight=0)
async def increment(db: Db, draw: Draw) -> None:
    await db.command("HINCRBY", f"post:{draw.uniform(KEYS)}", "views", 1)


@commands.operation(weight=0)
async def increments(db: Db, draw: Draw) -> None:
    await db.command([("HINCRBY", f"post:{draw.uniform(KEYS)}", "views", 1) for _ in range(PIPELINE)])
