"""The library interface: load and run workloads from Python, also with your own drivers and workloads.

    import ycsbpy

    driver = ycsbpy.MemoryDriver()
    ycsbpy.load("workloada", driver=driver, recordcount=10_000)
    summary = ycsbpy.run("workloada", driver=driver, recordcount=10_000, operationcount=100_000, threadcount=16)
    print(ycsbpy.table(summary))

Pass properties as keyword arguments, or in ``properties={"tikv.pd": "10.0.1.5:2379"}`` if their name contains a dot.
Values can be Python values (``target=1000``) or text; ``None`` sets nothing. Invalid settings raise the
exceptions of ``ycsbpy.errors``. Failed operations raise nothing; they are in the summary. Its ``problems`` tell what
limits the figures.
"""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import uvloop

from ycsbpy.commands.bench import perform, perform_async
from ycsbpy.commands.conclusion import concluded, with_reports
from ycsbpy.commands.event_loop import run_and_close
from ycsbpy.commands.job import Job
from ycsbpy.config import load_config
from ycsbpy.drivers.base import Driver, SyncDriver
from ycsbpy.drivers.registry import DATABASE_TIKV, driver_class
from ycsbpy.errors import Interrupted, UsageError
from ycsbpy.measure.problems import Problem
from ycsbpy.runner.stop import StopSignal
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import Any

    from ycsbpy.commands.job import Perform
    from ycsbpy.config import Command
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

__all__ = ["load", "load_async", "run", "run_async", "table"]


def load(
    files: str | Path | Sequence[str | Path] = (),
    *,
    database: str = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    **more: Any,
) -> Summary:
    """Load the records of a workload and return a summary.

    ``files`` are property files or names of shipped workloads; later ones override earlier ones. ``driver`` is an open
    driver, which stays open; if you had to open it on an event loop, use ``load_async`` there. Without it, ``database``
    names the driver as on the command line. ``workload`` replaces the property of that name. ``workers`` is the address
    of a Dask scheduler, whose workers all take part, or a number of local processes to start. ``save`` is a file for
    the complete result: a web page if its name ends with ``.html``, otherwise a JSON document, for ``ycsbpy compare``,
    ``ycsbpy report`` and ``read_document``. Raises ``UsageError``, ``DriverError`` or ``ClusterError`` if the load
    cannot start.

    On the main thread, Ctrl-C, SIGTERM and SIGHUP end the load instead of your program, and you get the results until
    then. The summary's ``stopped_by`` is then ``interrupt``.
    """
    job = _job("load", files, database, driver, workload, {**(properties or {}), **more}, save)
    return _summary(_concluded(job, _perform(job, _how(workers))))


def run(
    files: str | Path | Sequence[str | Path] = (),
    *,
    database: str = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    **more: Any,
) -> Summary:
    """Run the operations of a workload and return a summary. The arguments are those of ``load``."""
    job = _job("run", files, database, driver, workload, {**(properties or {}), **more}, save)
    return _summary(_concluded(job, _perform(job, _how(workers))))


async def load_async(
    files: str | Path | Sequence[str | Path] = (),
    *,
    database: str = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    stop: StopSignal | None = None,
    **more: Any,
) -> Summary:
    """Load the records of a workload on the running event loop. Use it with a ``Driver`` that was opened there.

    ``stop.request()`` ends the load, and you get the results until then. The other arguments are those of ``load``."""
    job = _job("load", files, database, driver, workload, {**(properties or {}), **more}, save)
    return _summary(_concluded(job, await _how(workers)(job, stop=stop)))


async def run_async(
    files: str | Path | Sequence[str | Path] = (),
    *,
    database: str = DATABASE_TIKV,
    driver: Driver | SyncDriver | None = None,
    workload: Workload | None = None,
    properties: Mapping[str, object] | None = None,
    workers: str | int | None = None,
    save: str | Path | None = None,
    stop: StopSignal | None = None,
    **more: Any,
) -> Summary:
    """Run the operations of a workload on the running event loop. The arguments are those of ``load_async``."""
    job = _job("run", files, database, driver, workload, {**(properties or {}), **more}, save)
    return _summary(_concluded(job, await _how(workers)(job, stop=stop)))


def _perform(job: Job, how: Perform) -> Document:
    """Do a job and wait until it ends. In a notebook, where an event loop is running already, use another thread.
    Ctrl-C stops the job; the results until then are returned."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return perform(job, how=how)
    if isinstance(job.driver, Driver) and not job.driver.any_loop:
        raise UsageError(f"this driver belongs to the running event loop: write await ycsbpy.{job.command}_async(...)")
    loop, stop = uvloop.new_event_loop(), StopSignal()
    with ThreadPoolExecutor(1, "ycsbpy") as thread:
        done = thread.submit(run_and_close, loop, how(job, stop=stop))
        while True:
            try:
                return done.result()
            except KeyboardInterrupt:
                with suppress(RuntimeError):  # the event loop is closed, so the job has ended
                    loop.call_soon_threadsafe(stop.request)


def _how(workers: str | int | None) -> Perform:
    if workers is None:
        return perform_async
    from ycsbpy.fleet.workers import on_workers

    return on_workers(str(workers))


def _concluded(job: Job, document: Document) -> Document:
    own = {**document.environment, "arguments": []}  # sys.argv belongs to the program that uses the library
    return concluded(job, replace(document, environment=own))[0]


def _summary(document: Document) -> Summary:
    """Return the last phase of a document with all its problems and warnings."""
    if not document.phases:
        raise Interrupted("interrupted before the first operation")
    problems = list(document.headlines)
    if document.is_embedded:
        problems.append(Problem("Not a benchmark", "the stores were embedded ones"))
    known = set(map(str, problems))
    problems += [Problem("Warning", text) for text in document.warnings if text not in known]
    return replace(document.phases[-1], problems=tuple(problems))


def table(summary: Summary) -> str:
    """Format a summary as on the command line, without colours."""
    from ycsbpy.report.screen import Result, as_text

    return as_text(Result(summary, summary.problems))


def _job(
    command: Command,
    files: str | Path | Sequence[str | Path],
    database: str,
    driver: Driver | SyncDriver | None,
    workload: Workload | None,
    values: Mapping[str, object],
    save: str | Path | None,
) -> Job:
    if driver is not None and not isinstance(driver, Driver | SyncDriver):
        raise UsageError(f'driver: pass an open driver, not {driver!r:.80}; to name one, write database="memory"')
    if workload is not None and not isinstance(workload, Workload):
        to_name = 'write properties={"workload": "closedeconomy"}'
        raise UsageError(f"workload: pass a Workload object, not {workload!r:.80}; to name one, {to_name}")
    names = [str(file) for file in ((files,) if isinstance(files, str | Path) else files)]
    if driver is not None:
        extra = type(driver).properties
    else:
        extra = driver_class(database).properties if database != DATABASE_TIKV else ()
    config = load_config(names, arguments=values, extra=extra)
    job = Job.of(command, database if driver is None else driver.name, config, driver=driver, workload=workload)
    file = "" if save is None else str(save)
    return with_reports(job, html_file=file) if file.endswith(".html") else with_reports(job, file)
