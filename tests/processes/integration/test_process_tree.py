"""A process tree is suspended, counted and ended whole, also across sessions."""

import resource
import signal
import sys
from pathlib import Path

import pytest
from processes import until

from ycsbpy.processes import reaper, subreaper
from ycsbpy.processes.child import ProcessSupervisor
from ycsbpy.processes.process_tree import ProcessTree

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it needs Linux")

DAEMON = """
import os, resource, signal, sys, time
if os.fork():
    sys.exit()
os.setsid()
signal.signal(signal.SIGTERM, signal.SIG_IGN)
with open(sys.argv[1], "wb") as file:
    file.write(bytes(2**20))
while time.process_time() < 0.2:
    pass
print(os.getpid(), resource.getrusage(resource.RUSAGE_SELF).ru_oublock * 512, flush=True)
time.sleep(600)
"""


def state_of(pid):
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]


def test_a_daemon_is_suspended_counted_and_ended(tmp_path):
    (tmp_path / "daemon.py").write_text(DAEMON)
    log, command = tmp_path / "log", f"{sys.executable} -I -S {tmp_path}/daemon.py {tmp_path}/data"
    with ProcessSupervisor() as supervisor:
        words = [sys.executable, "-I", "-S", subreaper.__file__, command]
        tree = ProcessTree(supervisor.start("it", words, log, stop_signal=signal.SIGTERM, group=True).pid, supervisor)
        assert until(lambda: log.read_text().endswith("\n"))
        pid, written_bytes = map(int, log.read_text().split())
        tree.suspend()
        assert until(lambda: state_of(pid) == "T")
        usage = tree.usage()
        assert usage.cpu_ns >= 0.2e9
        assert written_bytes <= usage.written_bytes <= written_bytes + 16 * resource.getpagesize()
        tree.resume()
        assert until(lambda: state_of(pid) != "T")
        tree.suspend()
        tree.end(0.1)
        assert until(lambda: not reaper.start_time(pid))


MANY_PROCESSES = """
import os, time
for _ in range(60):
    if not os.fork():
        while time.process_time() < 0.008:
            sum(range(10_000))
        break
print(flush=True)
time.sleep(600)
"""


def test_the_user_time_of_many_short_processes_adds_up(tmp_path):
    """Each computes for less than the 10 ms in which ``/proc`` counts."""
    log = tmp_path / "log"
    with ProcessSupervisor() as supervisor:
        child = supervisor.start("it", [sys.executable, "-I", "-S", "-c", MANY_PROCESSES], log, group=True)
        tree = ProcessTree(child.pid, supervisor)
        assert until(lambda: log.read_text().count("\n") == 61)
        tree.suspend()
        usage = tree.usage()
        tree.end(0.1)
    assert 0.6 * 60 * 8e6 < usage.user_ns <= usage.cpu_ns
