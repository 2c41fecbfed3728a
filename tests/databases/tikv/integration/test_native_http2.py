"""The native engine with a store that resets streams, closes connections, or sends incomplete frames."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import pytest
from enginekit import run_engine, source_of
from h2store import FAULTS, H2Store
from scripted_cluster import ScriptedCluster

from ycsbpy._native.workload import PHASE_LOAD, PHASE_RUN, Schedule
from ycsbpy.clock import SystemClock
from ycsbpy.config import make_config
from ycsbpy.databases.tikv.native_driver import TikvNativeDriver
from ycsbpy.ops import OpKind, Outcome, Phase
from ycsbpy.runner.common_start import PhaseStartBarrier
from ycsbpy.runner.phases import run_phase
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from enginekit import Ended

COUNT, CLIENTS = 200, 8
OK, UNKNOWN = (OpKind.INSERT, Outcome.OK), (OpKind.INSERT, Outcome.UNKNOWN)


def inserts(fault: str, **arguments: Any) -> tuple[Ended, H2Store]:
    async def test() -> tuple[Ended, H2Store]:
        async with ScriptedCluster() as cluster, asyncio.timeout(60):
            store = H2Store(fault)
            await store.start()
            await cluster.relays[1].stop()
            cluster.relays[1] = store  # type: ignore[assignment]  # PD names it from now on
            arguments.update(max_operations=COUNT, clients=CLIENTS, timeout_ns=30_000_000_000)
            ended = await asyncio.to_thread(run_engine, cluster.pd, source_of(insertproportion=1), **arguments)
            return ended, store

    return asyncio.run(test())


@pytest.mark.parametrize("fault", FAULTS)
def test_a_load_writes_again_what_was_lost(fault: str) -> None:
    ended, store = inserts(fault, phase=PHASE_LOAD, retries_inserts=True)
    assert ended.counts == {OK: COUNT}
    assert ended.errors == []
    assert store.connections == 2
    assert ended.totals["requests"] == COUNT + sum(ended.attempts.values())


@pytest.mark.parametrize("fault", FAULTS)
def test_a_run_does_not_and_says_what_is_unknown(fault: str) -> None:
    """The number of unknown writes is at most the number of operations in flight. Answered operations are not
    unknown."""
    ended, store = inserts(fault, phase=PHASE_RUN)
    assert sum(ended.counts.values()) == COUNT
    assert set(ended.counts) <= {OK, UNKNOWN}
    assert ended.counts[UNKNOWN] <= CLIENTS
    assert ended.counts[OK] >= store.done
    if fault.startswith("GOAWAY, answered"):
        assert ended.counts[OK] == COUNT
        assert ended.attempts == {}
    else:
        assert ended.counts[UNKNOWN] > 0
        assert sum(ended.attempts.values()) == ended.counts[UNKNOWN]


def test_a_connection_that_the_store_asks_to_leave_is_closed() -> None:
    """The run continues with another connection."""
    ended, store = inserts("GOAWAY, answered and left open", phase=PHASE_RUN, schedule=Schedule(period=(10_000_000, 1)))
    assert ended.counts == {OK: COUNT}
    assert len(store.ends) == 2
    assert store.ends[0] < COUNT


def test_pings_are_answered_while_the_phase_waits_for_its_start() -> None:
    """A store closes connections that do not answer, so the first operations would fail."""

    async def test() -> None:
        given = {"insertproportion": 1, "readproportion": 0, "updateproportion": 0, "fieldcount": 1}
        async with ScriptedCluster() as cluster, asyncio.timeout(60):
            config = make_config({"tikv.pd": cluster.pd, **given})
            driver, clock, store = TikvNativeDriver.from_config(config), SystemClock(), H2Store()
            await driver.open()
            await store.start()
            await cluster.relays[1].stop()
            cluster.relays[1] = store  # type: ignore[assignment]  # PD names it from now on
            start = PhaseStartBarrier.at_wall_time(clock.wall_ns() + 3_000_000_000)
            plan = PhasePlan(phase=Phase.RUN, max_operations=COUNT, clients=CLIENTS)
            summary = await run_phase(plan, CoreWorkload.from_config(config, 7), driver, clock, start=start)
            await driver.close()
            clock.close()
            assert summary.accounting.ok == COUNT
            assert store.early_pongs == store.connections

    asyncio.run(test())
