"""A plugin that returns no records does other work than one that does, and passes no gate against it."""

import sys

import pytest

import ycsbpy
from ycsbpy import Outcome, Result
from ycsbpy.config import Kind, Property

FULL = Result(Outcome.OK, {"field0": b""}, [{"field0": b""}])
SMALL = {"recordcount": 20, "operationcount": 200, "allowmisses": "100%"}
GATE = {"fail_on": "rate -99%", "fail_inconclusive": True}


class Full(ycsbpy.SyncDriver):
    keeps_data = False
    batches = True
    properties = (Property("kv.dir", Kind.TEXT, "", "The folder."),)
    found = FULL

    def read(self, *_):
        return self.found

    scan = read

    def insert(self, *_):
        return Result(Outcome.OK)

    update = delete = insert

    def batch_read(self, _table, rows):
        return [self.found] + [FULL] * (len(rows) - 1)

    def batch_insert(self, _table, rows):
        return [Result(Outcome.OK)] * len(rows)

    batch_update = batch_insert


class Empty(Full):
    found = Result(Outcome.OK, {}, [{}])


class WithoutRow(Full):
    found = Result(Outcome.OK)


class Missing(Full):
    found = Result(Outcome.NOT_FOUND)


class AsyncEmpty(ycsbpy.MemoryDriver):
    async def read(self, *_):
        return Empty.found


@pytest.mark.parametrize(
    ("workload", "batch"), [("workloadc", 1), ("workloade", 1), ("workloadf", 1), ("workloadc", 4), ("workloadf", 4)]
)
@pytest.mark.parametrize("driver", [Full, Empty, WithoutRow])
def test_each_kind_of_empty_read_is_counted(driver, workload, batch):
    summary = ycsbpy.run(workload, database=driver, threadcount=3, properties={"batch.size": batch}, **SMALL)
    reads = sum(ended.ok for kind, ended in summary.by_kind.items() if kind != "INSERT")
    assert reads >= 50
    assert summary.empty_reads == (0 if driver is Full else reads)


def test_the_empty_reads_of_an_async_driver_are_counted():
    assert ycsbpy.run("workloadc", database=AsyncEmpty, **SMALL).empty_reads == 200


def speeds(comparison):
    return {row.change.speed.value for row in comparison.rows}


def test_compare_and_a_baseline_call_it_different_work(tmp_path):
    old, new = tmp_path / "old.json", tmp_path / "new.json"
    ycsbpy.run("workloadc", database=Full, save=old, **SMALL)
    ycsbpy.run("workloadc", database=Empty, save=new, baseline=old, check=False, **GATE, **SMALL)
    comparison = ycsbpy.compare(old, new, **GATE)
    assert (speeds(comparison), comparison.exit_code) == ({"different work"}, 5)
    assert ycsbpy.read_document(str(new)).exit_code == 5


def test_a_sweep_calls_it_different_work():
    result = ycsbpy.sweep("workloadc", vary={"database": [Full, Empty]}, repeat=1, quiet=True, **GATE, **SMALL)
    assert (speeds(*result.comparisons), result.exit_code, result.best) == ({"different work"}, 5, [])


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="it needs Linux")
@pytest.mark.parametrize("new", [Empty, Missing])
def test_an_interleaved_sweep_calls_it_different_work(new):
    turns = {"kv.dir": "${SWEEP_DATA}", "interleave": True, "repeat": 5, "duration": 0.2}
    result = ycsbpy.sweep("workloadc", vary={"database": [Full, new]}, **turns, quiet=True, **GATE, **SMALL)
    assert (speeds(*result.comparisons), result.exit_code, result.best) == ({"different work"}, 5, [])
