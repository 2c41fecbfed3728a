"""A plugin of pytest that finds the expensive tests: ``--cpu-times FILE`` lists the CPU time of each test.

The time includes the test's fixtures, and all processes that run below pytest, such as shared servers. Unlike the
elapsed time, it hardly depends on what else the machine does.
"""

import contextlib
from pathlib import Path

import psutil
import pytest


def cpu_seconds():
    """The CPU time of this process and of its descendants, including those that have ended."""
    seconds = 0.0
    for process in (psutil.Process(), *psutil.Process().children(recursive=True)):
        with contextlib.suppress(psutil.NoSuchProcess):
            times = process.cpu_times()
            seconds += times.user + times.system + times.children_user + times.children_system
    return seconds


def pytest_configure(config):
    if not hasattr(config, "workerinput"):
        Path(config.getoption("cpu_times")).write_text("")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    before = cpu_seconds()
    result = yield
    with (item.config.invocation_params.dir / item.config.getoption("cpu_times")).open("a") as file:
        file.write(f"{max(0.0, cpu_seconds() - before):.2f}\t{item.nodeid}\n")
    return result
