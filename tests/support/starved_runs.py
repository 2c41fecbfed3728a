"""Runs on a real Redis in which the client, the server or neither is starved of CPU time.

The starved side is pinned to one core, at a low priority, beside programs that never wait. So the operating system
sets the truth. To record the runs again, run ``python tests/support/starved_runs.py`` as root, on two cores or more:
the other side then gets a real-time priority, so that no other program starves it too.
"""

import contextlib
import io
import json
import os
import socket
import subprocess
import sys
import tarfile
import tempfile
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from typing import NamedTuple

from servers import Redis

import ycsbpy

RECORDINGS = Path(__file__).parents[1] / "samples" / "starved-runs.tar.xz"
_LOW_PRIORITY = 12


class StarvedRun(NamedTuple):
    """``starved`` is ``client``, ``server`` or ``neither``. A ``target`` of 0 is a closed loop."""

    starved: str
    engine: str
    target: int

    @property
    def name(self):
        return f"{self.starved}-{self.engine}-{self.target}"


RUNS = [
    StarvedRun(starved, *load)
    for starved in ("client", "server", "neither")
    for load in (
        *(("native", target) for target in (0, 50_000, 8000, 1000, 100, 20)),
        *(("python", target) for target in (1000, 100)),
    )
    if starved != "neither" or 0 < load[1] < 50_000  # faster runs always find some limit
]


def _schedule(task_id, side, run):
    """Linux applies these calls to one thread, and to the threads and processes that it starts later."""
    if side == run.starved:
        os.sched_setaffinity(task_id, {min(os.sched_getaffinity(0))})
        os.setpriority(os.PRIO_PROCESS, task_id, _LOW_PRIORITY)
    else:
        os.sched_setscheduler(task_id, os.SCHED_RR, os.sched_param(1))


@contextlib.contextmanager
def _occupied_core():
    with contextlib.ExitStack() as stack:
        for _ in range(2):
            rival = stack.enter_context(subprocess.Popen([sys.executable, "-c", "while True: pass"]))
            stack.callback(rival.kill)
            os.sched_setaffinity(rival.pid, {min(os.sched_getaffinity(0))})
        yield


def perform(run, report, command=ycsbpy.run, **properties):
    """Make one run on a new server, and save its report."""
    with Redis() as server, contextlib.ExitStack() as stack:
        table = {"database": "redis", **server.properties, "recordcount": 200}
        ycsbpy.load("workloada", **table)
        if run.starved != "neither":
            stack.enter_context(_occupied_core())
        for process in server.processes():
            _schedule(process.pid, "server", run)

        def client():
            _schedule(0, "client", run)
            given = {"engine": run.engine, "target": run.target, "threadcount": 64}
            given |= {"operationcount": 0, "duration": 3, "slo": "p99 < 5ms", "save": report}
            return command("workloada", **table, **given | properties)

        with ThreadPoolExecutor(1) as pool:  # the priority ends with the thread
            return pool.submit(client).result()


@cache
def _archived():
    with tarfile.open(RECORDINGS) as archive:
        return {member.name.removesuffix(".json"): archive.extractfile(member).read() for member in archive}


def recorded_json(run):
    """The report of a recorded run, as it was saved then."""
    return json.loads(_archived()[run.name])


def keep(folder):
    """Make the archive from the reports in a folder, without what tells about the machine."""
    with tarfile.open(RECORDINGS, "w:xz") as archive:
        for run in RUNS:
            text = Path(folder, f"{run.name}.json").read_text().replace(f'"{socket.gethostname()}', '"bench-1')
            data = json.dumps(json.loads(text) | {"environment": {}, "config": {}}).encode()
            member = tarfile.TarInfo(f"{run.name}.json")
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as reports:
        for each in RUNS:
            perform(each, Path(reports, f"{each.name}.json"))
        keep(reports)
