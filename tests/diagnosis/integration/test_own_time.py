"""Time that a scenario spends by itself is not blamed on the cluster."""

import asyncio
from dataclasses import replace

import pytest
from explaining import explained, why
from phasekit import MS

import ycsbpy
from ycsbpy.ops import TOTAL
from ycsbpy.report.formatting.call_counts import describe_database_call_outcomes


def test_a_scenarios_sleep_is_its_own_time():
    scenario = ycsbpy.Scenario("s")

    @scenario.operation
    async def think(db, draw):
        await db.put(b"k", b"v")
        await asyncio.sleep(0.05)

    @scenario.operation
    async def look(db, draw):
        await db.get(b"k")

    summary = ycsbpy.run(scenario, database="memory", operationcount=80, threadcount=40, seed=1)
    summary = replace(summary, elapsed_ns=1000 * MS, times={TOTAL: {}})  # the calls of all operations together
    (whole,) = explained(summary).diagnosis.breakdowns
    assert whole.of("scenario") > 0.9 * whole.mean_ns
    assert "in the scenario's own code or sleep" in why(explained(summary))
    assert "No bottleneck" not in why(explained(summary))
    assert why(explained(summary, "look.max < 1ns")).startswith("look takes")
    (remark,) = describe_database_call_outcomes(explained(summary))
    assert remark[1].startswith("think: ")
    about_think = explained(summary, "think.max < 1ns")
    assert "own code or sleep" in why(about_think).partition(". ")[0]
    assert describe_database_call_outcomes(about_think) == []


@pytest.mark.parametrize("sleeps_first", [False, True])
def test_a_transaction_is_open_from_its_first_call(sleeps_first):
    scenario = ycsbpy.Scenario("s")

    @scenario.operation(transaction=True)
    async def write(db, draw):
        await asyncio.sleep(0.005 if sleeps_first else 0)
        await db.put(b"a", b"1")
        await asyncio.sleep(0 if sleeps_first else 0.005)

    counts = ycsbpy.run(scenario, driver=ycsbpy.MemoryDriver(), operationcount=1).calls["write"]
    slept_ns = counts.own_ns - counts.own_in_transactions_ns if sleeps_first else counts.own_in_transactions_ns
    assert slept_ns >= 4_000_000
