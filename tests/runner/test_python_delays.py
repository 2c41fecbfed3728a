"""When a busy thread of Python is a problem of the result."""

import pytest

import ycsbpy
from ycsbpy.measure.summary import ClientLoad
from ycsbpy.runner.python_delays import detect_thread_saturation


@pytest.mark.parametrize(
    ("cpu", "waiting", "answers_waited", "is_problem"),
    [
        pytest.param(0.9, 0.0, 0.0, True, id="no time left"),
        pytest.param(0.5, 0.0, 0.3, True, id="answers come in bursts"),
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
