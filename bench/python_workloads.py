"""The workloads of ``bench_python.py`` and ``bench_latency_truth.py``. A weight selects one operation."""

import ycsbpy
from ycsbpy import Db, Draw, Operation, OpKind, Phase

calls = ycsbpy.Scenario("usertable")


@calls.operation(weight=0)
async def get(db: Db, draw: Draw) -> None:
    await db.get(b"user%d" % draw.zipfian(100_000))


@calls.operation(weight=0)
async def put(db: Db, draw: Draw) -> None:
    await db.put(b"user%d" % draw.zipfian(100_000), draw.bytes(1000))


@calls.operation(weight=0, transaction=True)
async def change(db: Db, draw: Draw) -> None:
    first, second = b"user%d" % draw.uniform(100_000), b"user%d" % draw.uniform(100_000)
    await db.get_many([first, second])
    await db.put_many({first: draw.bytes(72), second: draw.bytes(72), b"user%d/log" % draw.number: first})


class Reads(ycsbpy.Workload):
    def draw(self, phase: Phase, number: int) -> Operation:
        return Operation(number, OpKind.READ, b"user%d" % (number % 100_000))


class Inserts(ycsbpy.Workload):
    fields = ycsbpy.Fields("user", "cart", length=1000)

    def draw(self, phase: Phase, number: int) -> Operation:
        return Operation(number, OpKind.INSERT, b"user%d" % number, values={"user": b"u1", "cart": b"x" * 1000})
