"""The gate of an interleaved sweep's turns, and the stopwatch that runs while it is open."""

import select

from ycsbpy._native.engine import TurnGate
from ycsbpy.runner import python_delays


def has_drained(gate):
    return bool(select.select([gate.drained_fd()], [], [], 0)[0])


def test_a_turn_drains_with_its_last_response_and_sums_the_overtime():
    gate = TurnGate()
    assert not gate.try_begin(0)
    gate.open(100, 50)
    assert [gate.try_begin(now) for now in (100, 120, 149, 150)] == [True, True, True, False]
    gate.finish(140)
    gate.close()
    gate.finish(160)
    assert not has_drained(gate)
    gate.finish(180)
    assert (has_drained(gate), gate.take_overtime(), has_drained(gate)) == (True, (40, 30), False)


def test_a_time_from_before_a_suspension_begins_no_operation():
    gate = TurnGate()
    gate.open(100, 50)
    gate.close()
    assert (has_drained(gate), gate.try_begin(149), gate.take_overtime()) == (True, False, (0, 0))
    gate.open(300, 50)
    assert (gate.try_begin(149), has_drained(gate), gate.try_begin(300)) == (False, False, True)


def test_the_stopwatch_leaves_out_its_pauses(monkeypatch):
    times = [(0, 0, 0)]
    monkeypatch.setattr(python_delays, "_read_wall_cpu_and_queue_ns", lambda: times[-1])
    stopwatch = python_delays.ThreadStopwatch()
    for now, step in (
        ((50, 45, 5), "pause"),
        ((200, 60, 6), "resume"),
        ((250, 70, 7), "pause"),
        ((400, 80, 9), "read"),
    ):
        times.append(now)
        getattr(stopwatch, step)()
    assert stopwatch.read() == (100, 55, 6)
