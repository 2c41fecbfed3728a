"""A phase holds only operations that it will send, in bounded memory, and hands out those same operations."""

import asyncio
import itertools
from types import SimpleNamespace

import pytest

from ycsbpy import Operation, OpKind, Phase, Workload
from ycsbpy.config.shard import Shard
from ycsbpy.runner import first_operations
from ycsbpy.runner.first_operations import HeldWorkload
from ycsbpy.runner.plan import PhasePlan


class Counting(Workload):
    def __init__(self, *, inserts_at=None, size=1):
        self.inserts_at = inserts_at
        self.size = size
        self.numbers = []

    def draw(self, phase, number):
        return self.draw_as(OpKind.INSERT if number == self.inserts_at else OpKind.UPDATE, phase, number)

    def draw_as(self, kind, phase, number):
        self.numbers.append(number)
        return Operation(number, kind, "k", values={"a": b"x" * self.size})


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 1.0)
    monkeypatch.setattr(first_operations, "time", clock)
    return clock


def hold(workload, count, **plan):
    held = HeldWorkload(workload, SimpleNamespace(observe=lambda _: None))
    asyncio.run(held.hold_first_operations(PhasePlan(Phase.RUN, count, **plan)))
    return held


@pytest.mark.parametrize(
    ("arguments", "count", "plan", "expected"),
    [
        ({}, 0, {}, []),
        ({"inserts_at": 3}, 20, {}, range(20)),
        ({}, 10**9, {}, range(1000)),
        ({}, 10**9, {"batch_size": 300}, range(1000)),
        ({}, 7, {"batch_size": 2, "shard": Shard(1, 2)}, [2, 3, 6]),
        ({"size": 1 << 20}, 1000, {}, range(16)),
        ({}, None, {"time_limit_s": 2, "target_rate": 5}, range(10)),
        ({"inserts_at": 3}, 20, {"time_limit_s": 9}, range(4)),
        ({"inserts_at": 3}, None, {}, range(4)),
    ],
)
def test_which_operations_are_held(arguments, count, plan, expected):
    workload = Counting(**arguments)
    held = hold(workload, count, **plan)
    assert workload.numbers == list(expected)
    assert [held.draw(Phase.RUN, number).number for number in expected] == workload.numbers == list(expected)


def test_a_slow_draw_does_not_delay_the_start_for_long(clock):
    clock.monotonic = itertools.count(1.0, 0.125).__next__
    assert len(hold(Counting(), 1000).numbers) == 5


@pytest.mark.parametrize("value", [bytes, lambda buffer: buffer])
def test_a_workload_may_reuse_its_objects(value):
    operation = Operation(0, OpKind.UPDATE, "k", values={})
    buffer = bytearray(1)

    class Reuses(Workload):
        def draw(self, phase, number):
            buffer[0] = number
            operation.values["a"] = value(buffer)
            return operation

    held = hold(Reuses(), 3)
    assert [held.draw(Phase.RUN, number).values["a"][0] for number in range(3)] == [0, 1, 2]


def test_an_error_waits_until_its_operation_is_due():
    keys = ["a", "b"]

    class RunsOut(Workload):
        def draw(self, phase, number):
            return Operation(number, OpKind.READ, keys.pop(0))

    held = hold(RunsOut(), 9)
    assert [held.draw(Phase.RUN, number).key for number in range(2)] == [b"a", b"b"]
    keys.append("c")
    with pytest.raises(IndexError):
        held.draw(Phase.RUN, 2)
