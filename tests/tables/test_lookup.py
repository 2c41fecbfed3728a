"""The inserts of a run start after the existing records."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

import ycsbpy
from ycsbpy.config import make_config
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.tables.records.lookup import (
    MAX_CONSECUTIVE_MISSING_RECORDS,
    PROBE_OFFSETS_PAST_LAST_RECORD,
    first_unused_record,
)
from ycsbpy.workload.core import CoreWorkload

VALUES: dict[str, Any] = {"recordcount": 100, "fieldcount": 1, "fieldlength": 3}


def workload(**properties: Any) -> CoreWorkload:
    return CoreWorkload.from_config(make_config({**VALUES, **properties}), 1)


class Counting(MemoryDriver):
    def __init__(self) -> None:
        super().__init__(MemoryTables())
        self.reads = 0

    async def read(self, *arguments: Any) -> Result:
        self.reads += 1
        return await super().read(*arguments)


def with_records(*numbers: int) -> Counting:
    driver, key = Counting(), workload().key
    for number in numbers:
        driver.tables.insert("usertable", key(number), {"field0": b"abc"})
    return driver


@pytest.mark.parametrize("there", [0, 1, 2, 3, 64, 65, 1000, 4095, 4096])
@pytest.mark.parametrize("start", [0, 100])
def test_the_first_free_number(there: int, start: int) -> None:
    driver = with_records(*range(start, start + there))
    assert asyncio.run(first_unused_record(driver, workload(), start)) == start + there
    assert driver.reads <= len(PROBE_OFFSETS_PAST_LAST_RECORD) + 2 * max(1, there).bit_length() + 3


def test_gaps_of_inserts_that_failed_are_looked_over() -> None:
    driver = with_records(*(number for number in range(100, 400) if number % 7))
    assert asyncio.run(first_unused_record(driver, workload(), 100)) == 399
    driver = with_records(*range(100, 110), *range(110 + MAX_CONSECUTIVE_MISSING_RECORDS - 1, 300))
    assert asyncio.run(first_unused_record(driver, workload(), 100)) == 300


def test_numbers_that_a_slow_shard_left_free_are_looked_over() -> None:
    """One of two shards ended early. The other one has inserted blocks of 256 records."""
    blocks = [number for number in range(1000, 50_000) if number % 512 < 256]
    free = asyncio.run(first_unused_record(with_records(*range(100, 1000), *blocks), workload(), 100))
    assert free > blocks[-1]


def test_a_database_that_has_everything_is_not_searched() -> None:
    class Endless(Counting):
        async def read(self, *_arguments: Any) -> Result:
            self.reads += 1
            return Result(Outcome.OK, row={"field0": b"abc"})

    driver = Endless()
    assert asyncio.run(first_unused_record(driver, workload(), 100)) == 100
    assert driver.reads == 1


def test_reads_that_fail_are_told() -> None:
    class Failing(Counting):
        async def read(self, *_arguments: Any) -> Result:
            return Result(Outcome.FAILED, error="server_is_busy", detail="later")

    with pytest.raises(ClusterError, match="cannot find the existing records: server_is_busy: later"):
        asyncio.run(first_unused_record(Failing(), workload(), 0))


@pytest.mark.parametrize(("inserts", "first"), [(50, 100), (900, 100), (901, 1100)])
def test_inserts_use_free_numbers_before_another_range_if_they_fit(inserts: int, first: int) -> None:
    loaded = {*range(100), *range(1000, 1100)}
    driver, key = with_records(*loaded), workload().key
    mix = {"readproportion": 0, "updateproportion": 0, "insertproportion": 1}
    summary = ycsbpy.run(driver=driver, operationcount=inserts, **VALUES, **mix)
    assert set(driver.tables._table("usertable").rows) == set(map(key, loaded | {*range(first, first + inserts)}))
    assert any("inserts begin at" in text for text in summary._report.warnings) == (first != 100)


def test_a_second_run_inserts_behind_the_first() -> None:
    """It also reads the records that the first run inserted."""
    driver = MemoryDriver(MemoryTables(["field0"]))
    mix: dict[str, Any] = {
        "readproportion": 0.5,
        "updateproportion": 0,
        "insertproportion": 0.5,
        "requestdistribution": "latest",
    }
    ycsbpy.load(driver=driver, **VALUES)
    rows = driver.tables._table("usertable").rows
    inserted = []
    for seed in range(3):
        before = len(rows)
        summary = ycsbpy.run(driver=driver, seed=seed, operationcount=200, **VALUES, **mix)
        inserted.append(len(rows) - before)
        assert inserted[-1] == summary.by_kind["INSERT"].ok
        assert summary.accounting.not_found == 0
    again = ycsbpy.run(driver=driver, seed=0, operationcount=200, insertfrom="recordcount", **VALUES, **mix)
    assert again.by_kind["INSERT"].ok == inserted[0]
    assert len(rows) == 100 + sum(inserted)  # YCSB's way: it wrote over the first run's


@pytest.mark.parametrize("law", ["zipfian", "uniform", "latest"])
def test_a_repeated_run_asks_for_the_same_records(law: str) -> None:
    """Only the keys of the newly inserted records differ."""
    first = workload(requestdistribution=law, insertproportion=0.2, operationcount=1000)
    assert _asked(first, 100) == _asked(first.with_inserts_from(150), 150)


def _asked(run: CoreWorkload, first_insert: int) -> list[int]:
    """The records that a run uses. Records that it inserted itself are numbered from 100."""
    numbers = []
    for number in range(1000):
        operation = run.draw(Phase.RUN, number)
        run.completed(Phase.RUN, operation, Result(Outcome.OK))
        record = operation.key_number
        assert record < 100 or record >= first_insert
        numbers.append(record if record < 100 else record - first_insert + 100)
    return numbers
