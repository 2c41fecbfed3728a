"""Performs one ``load`` or ``run``: finds or starts a cluster, connects a driver, runs the phases, and returns the
report's document.

The drivers, the clusters, the runner and the reports do not know each other. This module connects them.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

import uvloop

from ycsbpy.jobs.connection import chosen_for, driver_for
from ycsbpy.jobs.event_loop import run_and_close, stopped_by_signals
from ycsbpy.jobs.find_cluster import cluster_for
from ycsbpy.jobs.job_phases import run_phases
from ycsbpy.jobs.memory_check import check_memory
from ycsbpy.jobs.prepare_table import check_inserts_of_shard, guarded, prepared_table
from ycsbpy.jobs.running_job import RunningJob
from ycsbpy.jobs.watchers import watched, with_metrics
from ycsbpy.measure.progress import Observer, Observers, Silent
from ycsbpy.processes.memory_limit import memory_errors_in_one_line
from ycsbpy.report.recording import check_outputs
from ycsbpy.runner.common_start import CommonStart, start_text
from ycsbpy.runner.stop import StopSignal

if TYPE_CHECKING:
    from ycsbpy.errors import (
        YcsbpyError,
    )
    from ycsbpy.jobs.job import Job, Perform, Say
    from ycsbpy.report.document import Document

__all__ = ["perform", "perform_async", "verdict"]


def perform(
    job: Job,
    *,
    observer: Observer | None = None,
    say: Say = lambda _: None,
    stop: StopSignal | None = None,
    how: Perform | None = None,
) -> Document:
    """Do a job on uvloop, from a thread without an event loop.

    On the main thread, Ctrl-C, SIGTERM and SIGHUP stop the job; on other threads, ``stop`` does. The document then has
    the results until the stop. ``how`` does the job, by default ``perform_async``. Raises ``YcsbpyError`` if the job
    cannot start.
    """
    stop, loop = stop or StopSignal(), uvloop.new_event_loop()
    if (start_ns := job.settings.start_at_ns) is not None and start_ns > time.time_ns():
        say(start_text(start_ns))
    with stopped_by_signals(loop, stop, say):
        return run_and_close(loop, (how or perform_async)(job, observer=observer, say=say, stop=stop))


async def perform_async(
    job: Job,
    *,
    observer: Observer | None = None,
    say: Say = lambda _: None,
    stop: StopSignal | None = None,
    start: CommonStart | None = None,
) -> Document:
    """Do a job on the running event loop. Signals are not handled here: stop the job by ``stop`` or by cancelling it.
    With ``start``, its phases begin together with those of other load generators, and their client shows the
    progress."""
    observers = Observers(observer or Silent(), job.journal)
    running = RunningJob(job, observers, say, stop or StopSignal(), start or _own_start(job))
    with memory_errors_in_one_line():
        return await _performed(running, has_client=start is not None)


async def _performed(running: RunningJob, *, has_client: bool) -> Document:
    job, say = running.job, running.say
    choice, tikv = chosen_for(job)
    check_memory(job, choice)
    check_outputs(job.outputs)
    async with (
        with_metrics(running.observer, job, say) as running.observer,
        cluster_for(job.config, tikv, say, may_start=job.settings.shard.is_whole and not job.existing_data) as cluster,
        driver_for(running, choice, cluster) as driver,
        guarded(running, cluster, driver),
        watched(running, cluster, has_client=has_client) as files,
    ):
        is_new = job.driver is None and (cluster.fresh or not driver.keeps_data)
        async with prepared_table(running, driver, is_new=is_new) as (workload, table):
            await run_phases(running, workload, driver, table, files, is_new=is_new)
    return running.document()


def _own_start(job: Job) -> CommonStart | None:
    if job.settings.start_at_ns is not None:
        return CommonStart.at(job.settings.start_at_ns)
    check_inserts_of_shard(job)
    return None


def verdict(document: Document) -> YcsbpyError | None:
    """The error of a finished job, which has the exit code of the command; ``None`` if all went well."""
    return document.headlines[0].error() if document.headlines else None
