"""What a job reports about itself."""

import asyncio
import threading

import pytest
from blocking import BlockingMemoryDriver

import ycsbpy
from ycsbpy.drivers.database import Database
from ycsbpy.drivers.memory import MemoryTables
from ycsbpy.jobs import driver_context
from ycsbpy.jobs.job import Job
from ycsbpy.report.formatting.details import phase_details


@pytest.mark.parametrize("how", ["waits", "waits for a thread", "blocks", "raises"])
def test_a_driver_that_cannot_close_does_not_cost_the_result(how, monkeypatch):
    released = threading.Event()

    class Blocking(BlockingMemoryDriver):
        def close(self):
            released.wait()

    class Waiting(ycsbpy.MemoryDriver):
        async def close(self):
            if how == "raises":
                raise OSError
            await (asyncio.Event().wait() if how == "waits" else asyncio.to_thread(released.wait))

    driver = Blocking(MemoryTables()) if how == "blocks" else Waiting()
    monkeypatch.setattr(Database, "_new_driver", lambda *_: driver)
    monkeypatch.setattr(driver_context, "CLOSE_TIMEOUT_S", 0.01)
    try:
        summary = ycsbpy.load(database="memory", recordcount=10)
    finally:
        released.set()
    assert summary.accounting.ok == 10
    assert "close()" in str(summary.problems)


def test_a_random_seed_survives_tools_that_read_numbers_as_floats():
    config = ycsbpy.make_config({"recordcount": 1})
    assert all(Job.from_config("load", "memory", config).seed < 2**53 for _ in range(20))


def test_the_operations_are_those_that_ran():
    summary = ycsbpy.run("workloadc", database="memory", operationcount=2**31 - 1, duration="20ms")
    assert dict(phase_details(summary))["Operations"].startswith(
        f"2,147,483,647 planned, {summary.accounting.done:,} ended "
    )
