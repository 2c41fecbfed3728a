"""When a busy thread of Python is a problem of the result."""

from types import SimpleNamespace

import pytest

import ycsbpy
from ycsbpy.measure.count_types import ClientLoad
from ycsbpy.runner import python_delays
from ycsbpy.runner.python_delays import detect_thread_saturation


@pytest.mark.parametrize(
    ("cpu", "waiting", "answers_waited", "is_problem"),
    [
        pytest.param(0.9, 0.0, 0.0, True, id="no time left"),
        pytest.param(0.6, 0.0, 0.55, True, id="answers mostly wait in bursts"),
        pytest.param(0.41, 0.0, 0.3, False, id="bursts of a busy cluster"),
        pytest.param(0.41, 0.25, 0.6, False, id="bursts of a busy cluster on the same machine"),
        pytest.param(0.8, 0.0, 0.02, False, id="the cluster takes far longer"),
        pytest.param(0.1, 0.0, 0.3, False, id="waking up for a very fast cluster"),
        pytest.param(0.15, 0.7, 0.6, False, id="other programs have the CPUs"),
    ],
)
def test_a_busy_thread(cpu, waiting, answers_waited, is_problem):
    assert ("--workers" in str(detect_thread_saturation(ClientLoad(1, cpu, waiting), answers_waited))) == is_problem


@pytest.mark.parametrize("has_server", [True, False])
def test_the_thread_is_watched_if_the_database_works_elsewhere(has_server):
    driver = type("Driver", (ycsbpy.MemoryDriver,), {"has_server": has_server})()
    assert (ycsbpy.load("workloada", driver=driver, recordcount=10).client_load is not None) == has_server


ELSEWHERE = ("", 1, 0)
"""A sample of 100 ms: the line of user code, the operations begun, and the ms of waits for a core that have ended."""


@pytest.mark.parametrize("has_server", [True, False])
@pytest.mark.parametrize(
    ("samples", "blamed"),
    [
        pytest.param([("a.py:1", 1, 0), ELSEWHERE] * 20, "a.py:1", id="blocks often"),
        pytest.param([("a.py:1", 1, 30)] * 40, "a.py:1", id="blocks on a busy machine"),
        pytest.param([("a.py:1", 0, 0)] * 6 + [("", 1, 60)] * 40, "a.py:1", id="blocks once on a busy machine"),
        pytest.param([("a.py:1", 1, 60), ("", 1, 60)] * 20, "machine", id="often loses its core"),
        pytest.param([("a.py:1", 0, 0)] * 9 + [("", 1, 900)] + [ELSEWHERE] * 9, "machine", id="loses its core once"),
    ],
)
def test_waits_for_a_core_are_not_blamed_on_user_code(samples, blamed, has_server, monkeypatch):
    left = list(samples)
    now = SimpleNamespace(ns=0, queue_ns=0, begun=0, line="")

    def wait(_seconds):
        if not left:
            return True
        now.line, begun, queue_ms = left.pop(0)
        now.ns += 10**8
        now.begun += begun
        now.queue_ns += queue_ms * 10**6
        return False

    monkeypatch.setattr(python_delays, "time", SimpleNamespace(monotonic_ns=lambda: now.ns, thread_time_ns=lambda: 0))
    monkeypatch.setattr(python_delays, "_read_queue_ns", lambda _: now.queue_ns)
    monkeypatch.setattr(python_delays, "_user_code_location", lambda _: now.line)
    driver = type("Driver", (ycsbpy.MemoryDriver,), {"has_server": has_server})()
    detector = python_delays.EventLoopDelayDetector(lambda: now.begun, driver)
    detector._stopped.wait = wait
    with detector:
        detector._thread.join()
    text = detector.detect_client_bottleneck(0, "").text
    assert [word for word in ("a.py:1", "machine") if word in text] == [blamed]
