"""Whose turn it is, and who is suspended meanwhile, with scripted sides on a virtual clock."""

import asyncio
from types import SimpleNamespace

import pytest

from ycsbpy.experiment import turns
from ycsbpy.processes.process_tree import ResourceUsage
from ycsbpy.runner.phase_turns import TurnTimes
from ycsbpy.runner.stop import StopSignal

STEP_S = 0.05


class ScriptedSide:
    """A job, its phase and its processes in one. ``drains_s`` has the overtime of its turns, by their number."""

    is_measured, supervisor, server = True, None, None

    def __init__(self, clock, seconds, drains_s=None, stands_still_s=0):
        self.clock, self.drains_s, self.stands_still_s = clock, drains_s or {}, stands_still_s
        self.config, self.worker_pid = SimpleNamespace(number=lambda _: seconds), self
        self.has_finished, self.other = asyncio.Event(), None
        self.turns, self.suspended_at, self.suspensions_s, self.shared_s = 0, None, [], 0

    async def run(self, on_ready, stop):
        on_ready(self)
        with stop.listening(self.finish):
            await self.has_finished.wait()
        return SimpleNamespace(phases=[self])

    def begin(self, *, has_turns):
        assert has_turns

    async def take_turn(self, length_ns):
        if not length_ns:
            return TurnTimes(0, 0)
        self.turns += 1
        drain_s = self.drains_s.get(self.turns, 0)
        self.clock.now += self.stands_still_s
        for _ in range(round((length_ns / 1e9 + drain_s) / STEP_S)):
            assert self.suspended_at is None
            self.clock.now += STEP_S
            self.shared_s += STEP_S * (self.other.suspended_at is None)
            for _ in range(9):  # the sweep polls meanwhile
                await asyncio.sleep(0)
        return TurnTimes(length_ns, length_ns + round(drain_s * 1e9))

    def finish(self):
        self.has_finished.set()

    def suspend(self):
        self.suspended_at = self.clock.now

    def resume(self):
        self.suspensions_s.append(self.clock.now - self.suspended_at)
        self.suspended_at = None

    def usage(self):
        return ResourceUsage(0, 0)

    def running_descendants(self):
        return []

    def has_server_ended(self):
        return False


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now=0.0)
    monkeypatch.setattr(turns, "time", SimpleNamespace(monotonic=lambda: clock.now))
    monkeypatch.setattr(turns, "_POLL_INTERVAL_S", 0)
    monkeypatch.setattr(turns, "ProcessTree", lambda side, _: side)
    monkeypatch.setattr(
        turns, "make_worker_executor", lambda _, on_ready: lambda side, notify, stop: side.run(on_ready, stop)
    )
    return clock


def take_turns(first, second, *, may_repeat=True):
    first.other, second.other = second, first
    sides = [first, second]
    return asyncio.run(turns.run_in_turns(sides, sides, StopSignal(), print, may_repeat=may_repeat))


def test_each_side_gets_its_own_time_alone(clock):
    sides = ScriptedSide(clock, 3, dict.fromkeys(range(99), 0.1)), ScriptedSide(clock, 3)
    assert [result.times for result in take_turns(*sides)] == [(10**9, 3 * 10**9), (3 * 10**9, 3 * 10**9)]
    assert [(side.shared_s, side.suspended_at) for side in sides] == [(0, None)] * 2
    assert max(sides[0].suspensions_s + sides[1].suspensions_s) < 0.25


def test_a_long_stall_is_measured_and_costs_neither_side_its_leases(clock):
    stalling, other = ScriptedSide(clock, 6, {2: 5}), ScriptedSide(clock, 6)
    results = take_turns(stalling, other)
    assert [(result.times.whole_ns, result.was_sweep_late) for result in results] == [(6 * 10**9, False)] * 2
    assert max(stalling.suspensions_s + other.suspensions_s) < 1.2
    assert (stalling.shared_s, other.shared_s, other.turns) == (pytest.approx(4, abs=0.2), 0, 120)


def test_a_sweep_that_stood_still_asks_for_a_repeat_and_leaves_nothing_suspended(clock):
    sides = ScriptedSide(clock, 1), ScriptedSide(clock, 1, stands_still_s=0.5)
    with pytest.raises(turns.LateSweepError):
        take_turns(*sides)
    assert [(side.turns, side.suspended_at) for side in sides] == [(1, None)] * 2
    results = take_turns(ScriptedSide(clock, 1), ScriptedSide(clock, 1, stands_still_s=0.5), may_repeat=False)
    assert [result.was_sweep_late for result in results] == [True, True]
