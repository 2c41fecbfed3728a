"""Ctrl-C must end a wait even if it arrives just before the wait begins, when it wakes no thread.

``interrupt_main`` has the effect of such a signal at any moment: Python notes it, and no system call is interrupted.
"""

import subprocess
import sys

import pytest

from ycsbpy.processes.child import python_environment

PROGRAM = """
import _thread, asyncio, os, signal, threading
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.processes.writing_thread import WritingThread

unread = open(os.pipe()[1], "wb", buffering=0)
signal.signal(signal.SIGINT, signal.default_int_handler)
try:
    threading.Timer(0.2, _thread.interrupt_main).start()
    {wait}
except KeyboardInterrupt:
    print("interrupted")
"""


@pytest.mark.parametrize(
    "wait",
    [
        pytest.param("WritingThread([bytes(10_000_000)], unread).try_join()", id="for a reader"),
        pytest.param("run_blocking(asyncio.sleep(600))", id="for a job"),
    ],
)
def test_the_signal_ends_the_wait(wait):
    command = [sys.executable, "-c", PROGRAM.format(wait=wait)]
    ended = subprocess.run(command, capture_output=True, text=True, check=True, timeout=60, env=python_environment())
    assert ended.stdout == "interrupted\n"
