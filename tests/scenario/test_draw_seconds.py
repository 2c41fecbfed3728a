"""``draw.seconds`` is when an operation was due, or without a target rate when it began."""

import asyncio
from dataclasses import replace

import pytest
from concluding import run_phase
from phasekit import MS

import ycsbpy
from ycsbpy.config.shard import Shard
from ycsbpy.config.stages import parse_stages
from ycsbpy.jobs.command_config import read_command_config
from ycsbpy.ops import Phase
from ycsbpy.runner.common_start import PhaseStartBarrier
from ycsbpy.runner.pacing import make_send_schedule
from ycsbpy.runner.phase_turns import PhaseTurns
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.testing import VirtualClock


def workload_of(scenario, **properties):
    return read_command_config("memory", [scenario], arguments=properties).make_workload(1)


class SlowScenario:
    """An operation that takes 10 ms of virtual time, and notes its time at the end."""

    def __init__(self):
        self.clock, self.times = VirtualClock(), {}
        self.scenario = ycsbpy.Scenario("slow")

        @self.scenario.operation
        async def wait(db, draw):
            await self.clock.sleep_ns(10 * MS)
            self.times[draw.number] = draw.seconds

    def phase(self, plan, **options):
        return run_phase(plan, workload_of(self.scenario), ycsbpy.MemoryDriver(), self.clock, **options)

    def run(self, plan):
        self.times.clear()
        self.clock.run(self.phase(plan))
        return self.times


def test_without_a_target_each_phase_counts_from_its_start():
    slow = SlowScenario()
    for phase in (Phase.WARMUP, Phase.RUN):
        assert slow.run(PhasePlan(phase, 4, clients=2)) == {0: 0, 1: 0, 2: 0.01, 3: 0.01}


@pytest.mark.parametrize("catch_up", ["burst", "paced", "none"])
def test_a_late_operation_has_the_time_at_which_it_was_due(catch_up):
    times = SlowScenario().run(PhasePlan(Phase.RUN, 50, target_rate=1000, catch_up=catch_up))
    assert len(times) > 3
    assert times == {number: number / 1000 for number in times}


@pytest.mark.parametrize("arrival_seed", [None, 7])
def test_shards_share_the_times_of_the_stages(arrival_seed):
    stages = parse_stages(["1s:40", "0s:0", "2s:0", "1s:40"])
    plan = PhasePlan(Phase.RUN, 25, stages=stages, arrival_seed=arrival_seed)
    times = {}
    for index in range(2):
        times |= SlowScenario().run(replace(plan, shard=Shard(index, 2)))
    assert times == {number: make_send_schedule(plan).due_ns(number) / 1e9 for number in range(25)}
    assert times[24] > 3


def test_the_time_stands_still_between_turns():
    slow = SlowScenario()

    async def now(clock):
        return clock.now_ns()

    async def take_turns():
        start = PhaseStartBarrier(now)
        start.turns = PhaseTurns()
        phase = asyncio.create_task(slow.phase(PhasePlan(Phase.RUN, 4), start=start))
        for _ in range(2):
            await slow.clock.sleep_ns(500 * MS)
            await start.turns.take_turn(15 * MS)
        await phase

    slow.clock.run(take_turns())
    assert slow.times == {0: 0, 1: 0.01, 2: 0.02, 3: 0.03}


def test_a_retried_transaction_keeps_its_time():
    scenario, times = ycsbpy.Scenario("retried"), {}

    @scenario.operation(transaction=True)
    async def add(db, draw):
        times.setdefault(draw.number, []).append(draw.seconds)
        old = await db.get(b"key")
        await asyncio.sleep(0)
        await db.put(b"key", (old or b"") + b"x")

    ycsbpy.run(scenario, database="memory", operationcount=8, threads=4)
    assert max(map(len, times.values())) > 1
    assert all(len(set(attempts)) == 1 for attempts in times.values())


def test_a_load_has_the_time_too():
    scenario, times = ycsbpy.Scenario("loaded", recordcount=3), []

    @scenario.load
    async def record(db, draw):
        times.append(draw.seconds)

    scenario.operation(name="again")(record)
    ycsbpy.load(scenario, database="memory", target=1000)
    assert times == [0, 0.001, 0.002]


@pytest.mark.parametrize(
    ("rate", "expected"),
    [({}, [0, 0, 0]), ({"target": 2}, [0, 0.5, 1]), ({"stages": [(5, 0), (0, 4), (9, 4)]}, [5, 5.25, 5.5])],
)
def test_a_dry_run_shows_the_times_of_the_schedule(rate, expected):
    scenario, times = ycsbpy.Scenario("dry"), []

    @scenario.operation
    async def note(db, draw):
        times.append(draw.seconds)

    list(workload_of(scenario, **rate).dry_run(["run"]))
    assert times == expected


@pytest.mark.parametrize(("rate", "count"), [({}, 10), ({"target": 0}, 1000), ({"stages": [(0.01, 1000)]}, 5)])
def test_a_rate_of_the_user_replaces_the_stages_of_a_scenario(rate, count):
    scenario = ycsbpy.Scenario("wave", properties={"stages": [(0, 1000), (0.01, 1000)]})

    @scenario.operation
    async def nothing(db, draw):
        pass

    assert ycsbpy.run(scenario, database="memory", **rate).accounting.planned == count
