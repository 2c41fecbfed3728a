"""Clients of the drivers run random transactions while leaders move, Regions split and stores die. An independent check
finds that the answers are those of snapshot isolation (``snapshots``)."""

from __future__ import annotations

import asyncio
import random
from typing import TYPE_CHECKING

import pytest
from driverkit import made
from snapshots import History, violations
from unrest import CHANGES, Unrest

import ycsbpy
from ycsbpy.config import make_config
from ycsbpy.databases.tikv import driver as tikv_driver
from ycsbpy.minicluster import MiniCluster
from ycsbpy.ops import Operation, OpKind, Outcome, Phase
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from snapshots import Record

    from ycsbpy.drivers.base import Driver
    from ycsbpy.ops import Row

KEYS = [b"%d" % number for number in range(10)]
CLIENTS = 16
LARGEST = 4
"""Records of a transaction."""
AT_LEAST = 200
"""Transactions of a test."""
TWO_PHASES = {"tikv_one_pc": False, "tikv_async_commit": False}
"""All that tikv-client supports."""


@pytest.fixture(scope="module")
def cluster() -> Iterator[MiniCluster]:
    with MiniCluster(stores=4) as cluster:
        cluster.wait_replicated()
        yield cluster


async def transact(driver: Driver, table: str, record: Record, dice: random.Random) -> Outcome:
    """Read all records, read some of them, or replace some."""

    def seen(keys: Sequence[bytes], rows: Sequence[Row | None]) -> None:
        record.reads = [(key, int(row["field0"])) for key, row in zip(keys, rows, strict=True) if row]

    keys = dice.sample(KEYS, dice.randint(1, LARGEST))
    kind = dice.randrange(4)
    if kind == 0:
        scanned = await driver.scan(table, b"", len(KEYS), None)
        seen(KEYS, scanned.rows or [None] * len(KEYS))
        return scanned.outcome
    if kind == 1:
        results = await driver.batch_read(table, [Operation(0, OpKind.READ, key) for key in keys])
        seen(keys, [result.row for result in results])
        return results[0].outcome

    def change(rows: Sequence[Row]) -> Sequence[Row]:
        seen(keys, rows)
        return [{"field0": b"%d" % record.number}] * len(keys)

    record.writes = tuple(keys)
    return (await driver.change(table, keys, change)).outcome


async def history_of(driver: Driver, table: str, unrest: Unrest) -> History:
    history = History()

    async def work(dice: random.Random) -> None:
        while len(history.records) < AT_LEAST or unrest.changes < unrest.wanted:
            record = history.begin()
            history.end(record, await transact(driver, table, record, dice))

    await driver.open()
    try:
        for key in KEYS:
            assert (await driver.insert(table, key, {"field0": b"0"})).outcome is Outcome.OK
        with unrest:
            await asyncio.gather(*(work(random.Random(number)) for number in range(CLIENTS)))
    finally:
        await driver.close()
    return history


@pytest.mark.parametrize(
    ("name", "kind", "changes"),
    [
        ("python", "split", 6),
        ("native", "split", 6),
        *(
            pytest.param(name, kind, CHANGES, marks=pytest.mark.long)
            for name in ("native", "python", "tikv-client")
            for kind in ("split", "killed", "moved")
            if kind != "killed" or name != "tikv-client"  # it writes half a transaction if it cannot connect
        ),
    ],
)
@pytest.mark.each_value_once
@pytest.mark.in_ci_with(name=["native"], changes=[6])
def test_every_transaction_reads_one_snapshot(cluster: MiniCluster, name: str, kind: str, changes: int) -> None:
    table = f"{name}{kind}{changes}"
    properties = TWO_PHASES if name == "tikv-client" else {}
    driver = made(name, cluster.pd_address, 1, tikv_type="txn", **properties)
    unrest = Unrest(cluster, kind, [b"%s:%s" % (table.encode(), key) for key in KEYS[1:]], changes)
    history = asyncio.run(history_of(driver, table, unrest))
    assert violations(history.records) == []
    assert sum(record.outcome is Outcome.OK for record in history.records) > AT_LEAST / 4


def test_raw_calls_are_not_isolated(cluster: MiniCluster) -> None:
    driver = made("python", cluster.pd_address, 1)
    history = asyncio.run(history_of(driver, "raw", Unrest(cluster, "moved", wanted=0)))
    assert any(line.startswith("lost update") for line in violations(history.records))


@pytest.mark.release
@pytest.mark.parametrize("kind", ["split", pytest.param("killed", marks=pytest.mark.release)])
def test_a_batch_of_the_native_engine_appears_as_a_whole(
    cluster: MiniCluster, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each batch replaces all records, so every snapshot must have the values of one batch."""
    monkeypatch.setattr(tikv_driver, "OPEN_SECONDS", 60.0)  # drivers open while a store is dead
    monkeypatch.setattr(tikv_driver, "RETRY_SECONDS", 60.0)
    size, batches, table = len(KEYS), 100, f"whole{kind}"
    properties = {"tikv.pd": cluster.pd_address, "tikv.type": "txn", "tikv.driver": "native", "txn.retries": 100_000}
    properties |= {"table": table, "recordcount": size, "fieldcount": 1, "fieldlength": 16, "seed": 5}
    mix = {"readproportion": 0, "updateproportion": 1, "requestdistribution": "sequential"}
    mix |= {"batch.size": size, "operationcount": batches * size, "threadcount": 4, "valueseed": 0}
    workload = CoreWorkload.from_config(make_config(properties | mix), 5)
    writer = {}
    for number in range(batches * size):
        operation = workload.draw_as(OpKind.UPDATE, Phase.RUN, number)
        writer[(operation.values or {})["field0"]] = number // size
    seen: list[set[int]] = []

    async def test() -> None:
        await ycsbpy.load_async("workloada", properties=properties)
        driver = made("python", cluster.pd_address, 1, tikv_type="txn")
        await driver.open()
        try:
            with Unrest(cluster, kind, [f"{table}:user{digit}".encode() for digit in range(2, 9)]) as unrest:
                while not seen or unrest.changes < CHANGES:
                    may_be_degraded = kind == "killed"
                    job = ycsbpy.run_async("workloada", properties=properties | mix, force=may_be_degraded)
                    run = asyncio.create_task(job)
                    while not run.done():
                        rows = (await driver.scan(table, b"", size, None)).rows or ()
                        seen.append({writer.get(row["field0"], -1) for row in rows})
                    summary = await run
                    assert summary.accounting.ok == batches, summary.errors
        finally:
            await driver.close()

    asyncio.run(test())
    assert max(map(len, seen)) == 1
    assert len(set.union(*seen)) > batches / 10
