"""The processes of ``--workers N``. Dask cannot be imported in them, or in their parent."""

import json
import os
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress

import psutil
import pytest
from processes import until

pytestmark = pytest.mark.long

WITHIN_S = 60
PIPES = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
NOTEBOOK = """
import asyncio, os, ycsbpy

shop, PARENT = ycsbpy.Scenario("shop"), os.getpid()

class Start:
    pass

@shop.before_run(writes=True)
async def start(db):
    return Start()

@shop.operation
async def visit(db, draw, start):
    db.count(f"{os.getpid() != PARENT and isinstance(start, Start)}")

class Reads(ycsbpy.Workload):
    def draw(self, phase, number):
        return ycsbpy.Operation(number, ycsbpy.OpKind.READ, b"key")

    @classmethod
    def from_config(cls, config, seed):
        return cls()

async def cell():
    small = {"database": "memory", "operationcount": 10, "recordcount": 1, "workers": 2}
    print(ycsbpy.run(shop, **small).calls["visit"].events)
    print(len(ycsbpy.run(properties={"workload": "__main__:Reads"}, **small).load_generators))

asyncio.run(cell())
"""
BLOCKS = """
import os, time, ycsbpy

shop = ycsbpy.Scenario("shop")

@shop.operation
async def block(db, draw):
    if os.path.exists("block"):
        open(f"in-{os.getpid()}", "w").close()
        time.sleep(600)
"""


@pytest.fixture(autouse=True)
def _without_dask(tmp_path, monkeypatch):
    for name in ("dask", "distributed"):
        (tmp_path / f"{name}.py").write_text("raise ImportError")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.chdir(tmp_path)


@pytest.mark.release
def test_they_run_the_code_of_a_notebook():
    done = subprocess.run([sys.executable, "-c", NOTEBOOK], check=False, timeout=WITHIN_S, **PIPES)
    assert (done.stdout, done.stderr) == ("{'True': 10}\n2\n", "")


def test_a_module_that_starts_workers_does_not_start_them_again(tmp_path):
    (tmp_path / "app.py").write_text(
        NOTEBOOK.replace("asyncio.run(cell())", "ycsbpy.run(shop, database='memory', workers=2)")
    )
    done = subprocess.run([sys.executable, "-c", "import app"], check=False, timeout=WITHIN_S, **PIPES)
    assert 'if __name__ == "__main__":' in done.stderr.splitlines()[-1]


def is_gone(process):
    with suppress(psutil.NoSuchProcess):
        return not process.is_running() or process.status() == psutil.STATUS_ZOMBIE
    return True


@contextmanager
def running(files="workloada"):
    """A run on three workers that has shown progress, and these workers. They must end with the block."""
    line = f"run memory -P {files} --duration 600 --threads 3 --target 300 --interval 1 --workers 3 --json report.json"
    with subprocess.Popen([sys.executable, "-m", "ycsbpy", *line.split()], start_new_session=True, **PIPES) as process:
        try:
            next(line for line in process.stderr if "ops/s" in line)
            workers = psutil.Process(process.pid).children(recursive=True)
            assert len(workers) == 3
            yield process, workers
            assert until(lambda: all(map(is_gone, workers)), WITHIN_S)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def result_of(process, folder):
    process.communicate(timeout=WITHIN_S)
    phase = json.loads((folder / "report.json").read_text())["phases"][0]
    return process.returncode, {problem["kind"] for problem in phase["problems"] if problem["exit_code"]}, phase


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_to_all_gives_a_complete_report(number, tmp_path):
    with running() as (process, _):
        os.killpg(process.pid, number)
        code, problems, phase = result_of(process, tmp_path)
    assert (code, problems, phase["accounting"]["unknown"]) == (130, {"interrupted"}, 0)
    assert phase["accounting"]["ok"] > 0


def test_a_killed_worker_is_accounted_for(tmp_path):
    """Also the first one, which has forked the others."""
    with running() as (process, workers):
        workers[0].kill()
        next(line for line in process.stderr if "Worker lost" in line)
        next(line for line in process.stderr if "ops/s" in line)
        process.send_signal(signal.SIGINT)
        _, problems, phase = result_of(process, tmp_path)
    assert "worker_lost" in problems
    assert phase["accounting"]["dropped"] > 0
    assert [generator["shard"] for generator in phase["load_generators"]] == ["0/3 (lost)", "1/3", "2/3"]


def test_they_end_with_their_parent_even_if_they_block(tmp_path):
    (tmp_path / "shop.py").write_text(BLOCKS)
    with running("shop.py") as (process, _):
        (tmp_path / "block").touch()
        assert until(lambda: len([*tmp_path.glob("in-*")]) == 3, WITHIN_S)
        process.kill()
