"""Several load generators that share a load or run."""

from __future__ import annotations

import asyncio
import re
import time
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest
from concluding import run_phase
from phasekit import MS, OK, SECOND, Scripted, go, taking

from ycsbpy.config import RunSettings, make_config
from ycsbpy.config.shard import Shard, parse_start_time_ns
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.jobs.execute import run_job, run_job_async
from ycsbpy.jobs.job import Job
from ycsbpy.ops import Phase, Result
from ycsbpy.runner.common_start import PAUSE_AFTER_WARMUP_NS, PhaseStartBarrier
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.stop import StopSignal
from ycsbpy.testing import VirtualClock

if TYPE_CHECKING:
    from ycsbpy.clock import Clock
    from ycsbpy.measure.summary import Summary

VALUES: dict[str, Any] = {"recordcount": 300, "fieldcount": 1, "fieldlength": 3, "seed": 5, "threadcount": 4}
INSERTS: dict[str, Any] = {
    "readproportion": 0.5, "updateproportion": 0, "insertproportion": 0.5, "requestdistribution": "latest",
}  # fmt: skip


@pytest.mark.parametrize("count", [1, 2, 7])
@pytest.mark.parametrize("total", [0, 1, 6, 7, 8, 1000])
def test_shards_divide_all_numbers(total: int, count: int) -> None:
    shards = [Shard.parse(f"{index}/{count}") for index in range(count)]
    numbers = [shard.to_global_operation_numbers(0, shard.operations_in_shard(total)) for shard in shards]
    assert sorted(number for part in numbers for number in part) == list(range(total))


@pytest.mark.parametrize(
    ("properties", "problem"),
    [
        ({"shard": "3"}, "write for example 0/8"),
        ({"shard": "8/8"}, "the last one is 7/8"),
        ({"shard": "0/0"}, "1 to 1000 shards"),
        ({"shard": "0/2", "seed": None}, "the same --seed"),
        ({"shard": "0/2", "deleteproportion": 0.5}, "another has deleted"),
        ({"startat": "14:00"}, "is not a time"),
        ({"startat": "2027-01-31T14:00:00"}, "write 2027-01-31T14:00:00Z"),
        ({"startat": "1800000000000"}, "more than 30 days ahead"),
    ],
)
def test_invalid_shards_and_times(properties: dict[str, Any], problem: str) -> None:
    values = {name: value for name, value in {**VALUES, **properties}.items() if value is not None}
    with pytest.raises(UsageError, match=problem):
        RunSettings.from_config(make_config({"operationcount": 9, **values}), "run")


def test_start_times() -> None:
    assert parse_start_time_ns("1800000000") == 1_800_000_000 * SECOND
    assert (
        parse_start_time_ns("2027-01-15T09:00:00+01:00")
        == parse_start_time_ns("2027-01-15T08:00:00Z")
        == 1_800_000_000 * SECOND
    )


def test_operations_are_due_when_they_are_in_the_whole_run() -> None:
    """Ten operations in a second, of which the second of three shards has numbers 1, 4 and 7."""
    clock = VirtualClock()
    origin, begun = clock.now_ns(), []

    async def answer(number: int) -> Result:
        begun.append((number, clock.now_ns() - origin))
        return OK

    summary = go(clock, PhasePlan(Phase.RUN, 10, target_rate=10, shard=Shard(1, 3)), answer)
    assert begun == [(1, 100 * MS), (4, 400 * MS), (7, 700 * MS)]
    assert (summary.accounting.planned, summary.seconds, summary.target) == (3, 1.0, 10 / 3)


def test_dropped_operations_are_those_of_the_shard() -> None:
    clock = VirtualClock()
    plan = PhasePlan(Phase.RUN, None, target_rate=1000, time_limit_s=3, shard=Shard(0, 4))
    summary = go(clock, plan, taking(clock, 40 * MS))
    done = summary.accounting
    assert (done.planned, done.ok, done.dropped) == (750, 75, 675)


def _starting(clock: VirtualClock, start: PhaseStartBarrier, plan: PhasePlan) -> Summary:
    return clock.run(run_phase(plan, _reads(), Scripted(taking(clock, MS)), clock, start=start))


def _reads() -> Any:
    from phasekit import Numbered

    return Numbered()


def test_phases_begin_at_the_common_start() -> None:
    clock = VirtualClock()
    start_ns = clock.wall_ns() + 5 * SECOND
    start = PhaseStartBarrier.at_wall_time(start_ns)
    warmup = _starting(clock, start, PhasePlan(Phase.WARMUP, None, time_limit_s=2))
    measured = _starting(clock, start, PhasePlan(Phase.RUN, 10))
    assert (warmup.started_wall_ns, warmup.problems) == (start_ns, ())
    assert measured.started_wall_ns == start_ns + 2 * SECOND + PAUSE_AFTER_WARMUP_NS


def test_a_load_generator_that_misses_the_start_says_so() -> None:
    clock = VirtualClock()
    start = PhaseStartBarrier.at_wall_time(clock.wall_ns() - 5 * SECOND)
    summary = _starting(clock, start, PhasePlan(Phase.RUN, 10, target_rate=10))
    assert [problem.title for problem in summary.problems] == ["Started late"]
    assert "5.0 s after the common start" in summary.problems[0].text
    assert start.late_ns == 5 * SECOND
    assert summary.seconds == 1.0


class Together:
    """A start for jobs on one event loop: the moment at which the last of them is ready."""

    def __init__(self, count: int) -> None:
        self._barrier = asyncio.Barrier(count)

    async def ready(self, clock: Clock) -> int:
        await self._barrier.wait()
        return clock.now_ns()


def perform_shards(command: Any, driver: MemoryDriver, count: int, **properties: Any) -> list[Summary]:
    async def perform_all() -> list[Summary]:
        together = Together(count)
        jobs = []
        for index in range(count):
            config = make_config({**VALUES, **properties, "shard": f"{index}/{count}"})
            job = Job.from_config(command, "memory", config, driver=driver)
            jobs.append(run_job_async(job, start=PhaseStartBarrier(together.ready)))
        return [document.phases[-1] for document in await asyncio.gather(*jobs)]

    return asyncio.run(perform_all())


def test_shards_insert_and_read_the_right_records() -> None:
    driver = MemoryDriver(MemoryTables(["field0"]))
    loaded = perform_shards("load", driver, 3)
    rows = driver.tables._table("usertable").rows
    assert len(rows) == sum(summary.accounting.ok for summary in loaded) == 300
    assert [summary.clients for summary in loaded] == [2, 1, 1]
    for seed, shards in enumerate([3, 8, 1, 2]):
        before = len(rows)
        parts = perform_shards("run", driver, shards, seed=seed, operationcount=1000, **INSERTS)
        assert sum(part.accounting.ok for part in parts) == 1000
        assert len(rows) - before == sum(part.by_kind["INSERT"].ok for part in parts)
    key = Job.from_config("run", "memory", make_config({**VALUES, "operationcount": 1})).workload.key  # type: ignore[attr-defined]
    assert {key(number) for number in range(len(rows))} == set(rows)


def _job(**properties: Any) -> Job:
    values = {**VALUES, **INSERTS, "operationcount": 9, "shard": "0/2", **properties}
    driver = MemoryDriver(MemoryTables(["field0"]))
    return Job.from_config("run", "memory", make_config(values), driver=driver)


def test_shards_that_insert_need_a_common_start() -> None:
    """Otherwise one of them could insert while another one looks for the first free number."""
    with pytest.raises(UsageError, match="need --start-at TIME"):
        asyncio.run(run_job_async(_job()))
    with pytest.raises(ClusterError, match="too late for --start-at"):
        asyncio.run(run_job_async(_job(startat="1000")))
    assert asyncio.run(run_job_async(_job(insertfrom="recordcount"))).phases[-1].accounting.planned == 5


def test_a_user_who_waits_for_the_start_is_told_so() -> None:
    stop, lines = StopSignal(), []

    def say(line: str) -> None:
        lines.append(line)
        stop.request()

    run_job(_job(startat=str(int(time.time()) + 7200)), notify=say, stop=stop)
    assert re.fullmatch(r"begins at \d{4}-\d\d-\d\d \d\d:\d\d:\d\d \S+, in [12] h \d\d min", lines[0])


def test_shards_do_not_start_a_cluster_each() -> None:
    job = replace(_job(insertfrom="recordcount"), database="tikv", driver=None)
    with pytest.raises(ClusterError, match="name yours with --pd"):
        asyncio.run(run_job_async(job))
