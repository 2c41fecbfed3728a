"""Measures what a long run on many workers costs their parent, with synthetic windows.

    python bench/scale_workers.py [WORKERS [HOURS [STORES]]]

The run has a target rate, two kinds of operations and an outage of 70 s near its end. The parent merges one second of
each kind from the ticks of all workers. Copies of the merged windows fill its time line and its journal. The clock
runs from the workers' results to the text of the summary.
"""

# ruff: noqa: SLF001  it stands in for the workers' messages

from __future__ import annotations

import json
import os
import random
import resource
import subprocess
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from ycsbpy._native.recording import LatencyCounts
from ycsbpy.clock import NS_PER_SECOND, SystemClock
from ycsbpy.config import make_config
from ycsbpy.fleet.combined_progress import CombinedProgress
from ycsbpy.fleet.messages import OneSecondLatencyHistograms, ProgressUpdate
from ycsbpy.fleet.packed_histograms import add_total_across_operations, pack_series
from ycsbpy.fleet.worker_pool import WorkerPool
from ycsbpy.fleet.worker_state import WorkerLink
from ycsbpy.jobs.finalize import finalize_report, with_report_files
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.running_job import RunningJob
from ycsbpy.measure.collector import make_time_series_entry
from ycsbpy.measure.count_types import Accounting, ErrorCount, Series
from ycsbpy.measure.phase_counts import PhaseCounts
from ycsbpy.measure.progress import NullObserver, PhaseProgress
from ycsbpy.measure.sinks import MeasurementSinks
from ycsbpy.measure.window_index import get_time_series_cache
from ycsbpy.measure.windows import StoreWindow, Window
from ycsbpy.ops import Phase
from ycsbpy.report.terminal.result_view import ResultView, as_text
from ycsbpy.runner.phase_runner import RunPhaseArguments
from ycsbpy.runner.stop import StopSignal

KINDS = ("READ", "UPDATE")
RATE = 1000
"""Of each kind of operation, in each worker."""
OUTAGE_S = 70


class Cost(NamedTuple):
    summary_s: float
    summary_cpu_s: float
    temporary_mb: float
    """The time line and the journal. Workers write no files."""
    parent_mb: float


def figures(scale: int) -> list[tuple[str, float, float]]:
    """The name, value and upper limit of each figure, for 64 workers and ``scale`` times 7.2 hours. It starts a new
    process, so that the peak of memory is the parent's alone."""
    hours = f"{7.2 * scale:g}"
    output = subprocess.run([sys.executable, __file__, "64", hours], stdout=subprocess.PIPE, check=True).stdout
    cost, size = Cost(**json.loads(output)), f"64 workers, {hours} h"
    return [
        (f"{size}: seconds until the summary", cost.summary_s, 10),
        (f"{size}: MB of temporary files", cost.temporary_mb, 1000),
        (f"{size}: MB of memory in the parent", cost.parent_mb, 300),
    ]


class _NoLink(WorkerLink):
    def send(self, data: bytes) -> None: ...
    def abort(self) -> None: ...


def _series(median_ns: float, count: int, repeats: int = 1) -> Series:
    counts = LatencyCounts()
    for _ in range(count):
        counts.record(round(median_ns * random.lognormvariate(0, 0.5)), repeats)
    return Series(counts, counts)


def _successes(seconds: int = 1) -> dict[str, Series]:
    return {kind: _series(2e6, RATE, seconds) for kind in KINDS}


def _timeouts(seconds: int = 1) -> dict[str, Series]:
    return {"READ-FAILED": _series(20e9, 1, seconds)}


def _merged_window(crew: WorkerPool, order: RunPhaseArguments, stores: int, *, is_outage: bool) -> Window:
    live = CombinedProgress(order, crew._workers)
    for member in crew._workers:
        series = _timeouts() if is_outage else _successes()
        served = {store + 1: StoreWindow(_series(2e6, 2 * RATE // stores).service.coarse()) for store in range(stores)}
        progress = PhaseProgress(
            Phase.RUN, window=make_time_series_entry(0, NS_PER_SECOND, series, {} if is_outage else served)
        )
        live.add_worker_measurements(
            member,
            ProgressUpdate(
                progress, OneSecondLatencyHistograms(pack_series(series), {}, NS_PER_SECOND, 0, is_final_window=True)
            ),
        )
    live.publish_final_window()
    return live.windows[0]


def _counts_of_worker(seconds: int) -> PhaseCounts:
    ok = RATE * (seconds - OUTAGE_S)
    by_kind = {"READ": Accounting(ok + OUTAGE_S, ok, failed=OUTAGE_S), "UPDATE": Accounting(ok, ok)}
    return PhaseCounts(
        elapsed_ns=seconds * NS_PER_SECOND,
        accounting=sum(by_kind.values(), Accounting()),
        by_kind=by_kind,
        errors=(ErrorCount("READ", "FAILED", "timeout", OUTAGE_S, ""),),
        series=add_total_across_operations(_successes(seconds - OUTAGE_S) | _timeouts(OUTAGE_S)),
    )


def _bytes_in_open_files(folder: str) -> int:
    """This includes temporary files, which have no name."""
    links = [link for link in Path("/proc/self/fd").iterdir() if os.path.realpath(link).startswith(folder)]
    return sum({(status := link.stat()).st_ino: status.st_size for link in links}.values())


def _simulate(folder: str, workers: int, seconds: int, stores: int) -> Cost:
    values = {"recordcount": 10**9, "maxexecutiontime": seconds, "target": 2 * RATE * workers, "allowerrors": "100%"}
    job = with_report_files(Job.from_config("run", "tikv", make_config({**values, "threadcount": 16 * workers})))
    running, plan = RunningJob(job, NullObserver(), print, StopSignal()), phase_plans(job, load_first=False)[-1]
    crew = WorkerPool([_NoLink("worker", "host") for _ in range(workers)], running, print)
    order = RunPhaseArguments(plan, job.workload, None, SystemClock())
    usual, failing = (_merged_window(crew, order, stores, is_outage=is_outage) for is_outage in (False, True))
    live = crew._progress = CombinedProgress(order, crew._workers)
    job.recovery_journal.attach_to_phase(MeasurementSinks(), plan, running.build_report(), print)
    job.recovery_journal.on_phase_start(time.time_ns())
    for second in range(seconds):
        window = failing if 0 <= second - seconds * 0.9 < OUTAGE_S else usual
        window = replace(window, start_ns=second * NS_PER_SECOND, end_ns=(second + 1) * NS_PER_SECOND)
        live.windows.append(window)
        get_time_series_cache(live.windows)
        job.recovery_journal.progress(PhaseProgress(Phase.RUN, elapsed_ns=window.end_ns, window=window))
        if second % 1000 == 0 and job.recovery_journal._pending_save is not None:  # in a real run, its thread has time
            job.recovery_journal._pending_save.result()
    for member in crew._workers:
        summary = crew._plan_for_worker(plan, member.shard).build_summary(_counts_of_worker(seconds))
        member.result_report = job.build_report([summary], cluster={"pd": "simulated"})

    began_s, began_cpu_s = time.monotonic(), time.process_time()
    running.phase_summaries += crew._merge_results(plan).phases
    document, _ = finalize_report(job, running.build_report(), is_printed_later=True)
    assert "Outage at" in as_text(ResultView(document.phases[0], document.headlines))
    times_s = time.monotonic() - began_s, time.process_time() - began_cpu_s
    cost = Cost(*times_s, _bytes_in_open_files(folder) / 1e6, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1e3)
    job.recovery_journal.remove()
    return cost


def main(workers: str = "64", hours: str = "72", stores: str = "3") -> None:
    random.seed(1)
    with tempfile.TemporaryDirectory() as folder:
        tempfile.tempdir = os.environ["XDG_STATE_HOME"] = folder
        print(json.dumps(_simulate(folder, int(workers), round(float(hours) * 3600), int(stores))._asdict()))


if __name__ == "__main__":
    main(*sys.argv[1:])
