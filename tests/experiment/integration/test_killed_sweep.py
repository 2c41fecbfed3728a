"""The command of ``--before`` does not outlive a sweep that is killed."""

import subprocess
import sys

import pytest
from processes import until

from ycsbpy.processes import reaper

# The second child leaves the process group, as timeout(1) does.
OTHER_GROUP = (
    f"{sys.executable} -c 'import os, time; os.setpgid(0, 0); print(os.getpid(), flush=True); time.sleep(600)'"
)
BEFORE = f"trap '' TERM HUP; echo $$; sleep 600 & echo $!; {OTHER_GROUP}; true"


@pytest.mark.long
@pytest.mark.parametrize("end", ["kill", "terminate"])
def test_the_command_ends_with_the_sweep(tmp_path, end):
    command = [sys.executable, "-m", "ycsbpy", "sweep", "memory", "-P", "workloada", "--repeat", "2"]
    pipes = {"stderr": subprocess.PIPE, "stdout": subprocess.DEVNULL, "text": True}
    started = {}
    with subprocess.Popen([*command, "--before", BEFORE], cwd=tmp_path, **pipes) as sweep:
        try:
            pids = (int(line) for line in sweep.stderr if line.strip().isdigit())
            started = {pid: reaper.start_time(pid) for pid in (next(pids), next(pids), next(pids))}
            assert all(started.values())
            getattr(sweep, end)()
            assert until(lambda: all(reaper.start_time(pid) != start for pid, start in started.items()))
        finally:
            sweep.kill()
            for pid, start in started.items():
                reaper.signal_process(pid, start)
