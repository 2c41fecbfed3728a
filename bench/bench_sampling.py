"""What it costs a server that the diagnosis samples the waits of 32 clients.

All clients wait for one lock, so the server has nothing else to do, and each sample has to look for the lock's holder.
The cost is the server's CPU time with the diagnosis, minus that without. It takes about 90 s.
"""

from __future__ import annotations

import asyncio
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TYPE_CHECKING

sys.path.insert(0, str(Path(__file__).parents[1] / "tests" / "support"))

import pymongo
from harness import machine
from servers import MongoDB, PostgreSQL

import ycsbpy

if TYPE_CHECKING:
    from servers import Server

CLIENTS, SECONDS, MEASURED_S = 32, 18, 15
LIMIT = 0.01


async def hold_a_lock(db: ycsbpy.Db, _draw: ycsbpy.Draw) -> None:
    await db.sql("SELECT pg_advisory_xact_lock(1)")
    await asyncio.sleep(0.1)


async def wait_in_the_server(db: ycsbpy.Db, _draw: ycsbpy.Draw) -> None:
    await db.command({"find": "blocked"})


def _cpu_s(server: Server) -> float:
    return sum(sum(process.cpu_times()[:2]) for process in server.processes())


def _share_of_a_core(server: Server, scenario: ycsbpy.Scenario, *, diagnosis: bool) -> float:
    def measure() -> float:
        time.sleep(2.5)
        before = _cpu_s(server)
        time.sleep(MEASURED_S)
        return (_cpu_s(server) - before) / MEASURED_S

    given = {**server.properties, "threadcount": CLIENTS, "operationcount": 0, "duration": SECONDS}
    with ThreadPoolExecutor(1) as pool:
        share = pool.submit(measure)
        ycsbpy.run(workload=scenario, database=server.database, properties=given, diagnosis=diagnosis)
        return share.result()


def _compare(server: Server, scenario: ycsbpy.Scenario) -> bool:
    without, sampled = (_share_of_a_core(server, scenario, diagnosis=wanted) for wanted in (False, True))
    cost = sampled - without
    print(f"{server.name}: {sampled:.2%} of a core with samples, {without:.2%} without; they cost {cost:.2%}")
    return cost < LIMIT


class BlockingMongoDB(MongoDB):
    """Each ``find`` waits for three seconds."""

    def commands(self) -> list[list[object]]:
        return [[*command, "--setParameter", "enableTestCommands=1"] for command in super().commands()]

    def set_up(self) -> None:
        data = {"failCommands": ["find"], "namespace": "ycsb.blocked", "blockConnection": True, "blockTimeMS": 3000}
        with pymongo.MongoClient[dict[str, object]](self.address) as client:
            client.admin.command("configureFailPoint", "failCommand", mode="alwaysOn", data=data)


def main() -> int:
    print("\n".join(machine()))
    locks, finds = ycsbpy.Scenario("locks"), ycsbpy.Scenario("finds")
    locks.operation(transaction=True)(hold_a_lock)
    finds.operation(wait_in_the_server)
    results = []
    for kind, scenario in ((PostgreSQL, locks), (BlockingMongoDB, finds)):
        with kind() as server:
            results.append(_compare(server, scenario))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
