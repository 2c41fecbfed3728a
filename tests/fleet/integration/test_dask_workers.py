"""Load from the workers of a Dask cluster, against servers that keep nothing."""

from __future__ import annotations

import json
import subprocess
import sys
import threading
import time
from typing import TYPE_CHECKING, Any

import pytest
from hdrh.histogram import HdrHistogram
from processes import until

import ycsbpy
from ycsbpy.config import make_config
from ycsbpy.jobs.execute import run_job
from ycsbpy.jobs.job import Job
from ycsbpy.measure.progress import NullObserver
from ycsbpy.minicluster import NullCluster

pytestmark = pytest.mark.long

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.report.document import Document

WITHIN_S = 60


@pytest.fixture(scope="module", autouse=True)
def _dask() -> None:
    pytest.importorskip("distributed")  # not when the tests are collected, because the import takes a second


@pytest.fixture(scope="module")
def stores() -> Iterator[NullCluster]:
    with NullCluster() as cluster:
        yield cluster


class DaskCluster:
    """A scheduler and three workers, as processes on loopback."""

    def __init__(self, folder: Path) -> None:
        file = folder / "scheduler.json"
        local = ("--host", "127.0.0.1", "--dashboard-address", "127.0.0.1:0", "--scheduler-file", str(file))
        self.scheduler = self._start("scheduler", "--port", "0", *local)
        while not file.exists() or not file.read_text().endswith("}"):
            assert self.scheduler.poll() is None
            time.sleep(0.05)
        self.address = json.loads(file.read_text())["address"]
        options = ("--no-nanny", "--nthreads", "1", "--memory-limit", "0", "--local-directory", str(folder), *local[:4])
        self.workers = [self._start("worker", self.address, *options) for _ in range(3)]

    @staticmethod
    def _start(*arguments: str) -> subprocess.Popen[bytes]:
        command = [sys.executable, "-m", "dask", *arguments]
        return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def stop(self) -> None:
        for process in (*self.workers, self.scheduler):
            process.kill()
            process.wait()


@pytest.fixture
def dask(tmp_path: Path) -> Iterator[DaskCluster]:
    cluster = DaskCluster(tmp_path)
    try:
        from distributed import Client

        with Client(cluster.address, set_as_default=False) as client:
            client.wait_for_workers(3, timeout=WITHIN_S)
        yield cluster
    finally:
        cluster.stop()


class When(NullObserver):
    """Does something once, when the workers have done a number of operations."""

    def __init__(self, ended: int, act: Callable[[], object]) -> None:
        self._ended = ended
        self._act = act
        self.acted = False

    def progress(self, progress: PhaseProgress) -> None:
        if progress.ended >= self._ended and not self.acted:
            self.acted = True
            threading.Thread(target=self._act).start()


def run(stores: NullCluster, workers: str, observer: Any = None, **properties: Any) -> Document:
    from ycsbpy.fleet.launcher import make_worker_executor

    values = {"recordcount": 1000, "operationcount": 9000, "threadcount": 12, "target": 3000}
    config = make_config({**values, "tikv.pd": stores.endpoint, **properties})
    return run_job(Job.from_config("run", "tikv", config), observer=observer, executor=make_worker_executor(workers))


@pytest.mark.release
def test_workers_share_a_run(stores: NullCluster, dask: DaskCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    with monkeypatch.context() as later:
        later.setattr("ycsbpy.fleet.dask_workers.__version__", "99.0")
        with pytest.raises(ycsbpy.errors.ClusterError, match=f"has ycsbpy {ycsbpy.__version__}, and this is 99"):
            run(stores, dask.address)
    for _ in range(3):  # a busy machine may delay a worker
        document = run(stores, dask.address)
        if "Started late" not in [problem.title for problem in document.headlines]:
            break
    phase = document.phases[0]
    assert (phase.accounting.ok, phase.clients, phase.target, document.exit_code) == (9000, 12, 3000, 0)
    assert [generator.shard for generator in phase.load_generators] == ["0/3", "1/3", "2/3"]
    assert "Started late" not in [problem.title for problem in document.headlines]


@pytest.mark.release
def test_a_log_has_all_operations(stores: NullCluster, dask: DaskCluster, tmp_path: Path) -> None:
    """Also those after the last full second, and those of a run that has no full second."""
    for count in (300, 4500):
        file = tmp_path / f"{count}.hlog"
        document = run(stores, dask.address, operationcount=count, **{"measurement.hlog": str(file)})
        assert document.phases[0].accounting.ok == count
        lines = [line.split(",") for line in file.read_text().splitlines()]
        logged = [HdrHistogram.decode(line[-1]) for line in lines if line[0] in ("Tag=READ", "Tag=UPDATE")]
        assert sum(histogram.get_total_count() for histogram in logged) == count


@pytest.mark.release
def test_the_others_continue_if_a_worker_dies(stores: NullCluster, dask: DaskCluster) -> None:
    document = run(stores, dask.address, When(2000, dask.workers[0].kill), operationcount=30_000)
    phase = document.phases[0]
    assert phase.accounting.adds_up
    assert 20_000 <= phase.accounting.ok < 30_000
    assert document.exit_code == 1
    assert "Worker lost" in [problem.title for problem in document.headlines]


def test_the_due_operations_of_a_dead_worker_count_as_dropped(stores: NullCluster, dask: DaskCluster) -> None:
    document = run(stores, dask.address, When(2000, dask.workers[0].kill), operationcount=0, maxexecutiontime=5)
    ended = document.phases[0].accounting
    assert (ended.planned, ended.not_started, ended.adds_up) == (15_000, 0, True)
    assert ended.dropped >= 1000
    missed = next(problem for problem in document.headlines if problem.title == "Target missed")
    assert missed.text.endswith("a lost worker did not send its share")


@pytest.mark.release
def test_the_workers_are_free_again_after_their_client_is_killed(stores, dask):
    """A worker has one thread, so the second run can begin only when the tasks of the first have ended."""
    words = f"run -P workloadc --pd {stores.endpoint} --duration 1h --target 3000 --threads 12 --workers {dask.address}"
    before = stores.counts()["commands"]
    with subprocess.Popen([sys.executable, "-m", "ycsbpy", *words.split()], stdout=subprocess.DEVNULL) as client:
        has_begun = until(lambda: stores.counts()["commands"] > before + 2000, WITHIN_S)
        client.kill()
    assert has_begun
    assert run(stores, dask.address, operationcount=300).phases[0].accounting.ok == 300


@pytest.mark.release
def test_what_was_measured_is_reported_if_the_scheduler_dies(stores: NullCluster, dask: DaskCluster) -> None:
    document = run(stores, dask.address, When(2000, dask.scheduler.kill), operationcount=0, maxexecutiontime=600)
    phase = document.phases[0]
    assert phase.accounting.ok >= 2000
    assert document.exit_code == 1
    for worker in dask.workers:
        worker.wait(WITHIN_S)
