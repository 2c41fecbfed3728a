"""Reads what a load has stored about its table, before a command begins, and says how to continue a load."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.commands.connection import connected
from ycsbpy.commands.job import Job
from ycsbpy.commands.load_progress import load_name, rest_after
from ycsbpy.commands.table_description import completed, read_stored
from ycsbpy.drivers.base import Driver, DriverBase
from ycsbpy.drivers.registry import DATABASE_TIKV
from ycsbpy.errors import ClusterError, DriverError, NoClusterError, NotSupportedError
from ycsbpy.workload.registry import CLOSED_ECONOMY, CORE_NAMES

if TYPE_CHECKING:
    from ycsbpy.config import Command, Config
    from ycsbpy.report.document import Document
    from ycsbpy.workload.base import Workload

__all__ = ["described", "job_for", "rest_of_load", "with_advice"]

_ADVICE = "Load can continue: --resume starts at the first missing record"


def job_for(
    command: Command,
    database: str,
    config: Config,
    *,
    driver: DriverBase | None = None,
    workload: Workload | None = None,
    on_workers: bool = False,
) -> Job:
    """Like ``Job.of``, with what the database knows about the table. The command line and the library begin here."""
    if command == "run" and workload is None:
        config = described(database, config, on_workers=on_workers)
    return Job.of(command, database, config, driver=driver, workload=workload)


def described(database: str, config: Config, *, on_workers: bool = False) -> Config:
    """Complete the configuration by the description of the table, if the database has one.

    Raises ``PropertyError`` if the user has set a value that contradicts it, and ``ClusterError`` or ``DriverError`` if
    the cluster does not answer. Without a cluster, nothing changes. With ``on_workers``, only they need to reach it.
    """
    if not _is_described(database, config):
        return config
    try:
        text = _read(database, config, config.text("table"))
    except (ClusterError, DriverError) as error:
        if not on_workers:
            raise
        reason = f"this machine cannot read the description of the table ({error})"
        return config.with_warning(f"{reason}, so set recordcount as for the load")
    return completed(config, text)


def rest_of_load(database: str, config: Config) -> Config | None:
    """Return the configuration for the rest of an interrupted load; ``None`` if the load is complete.

    If the database knows no such load, the configuration is returned unchanged. Raises ``NotSupportedError`` if the
    progress of this load is not stored.
    """
    if not _is_described(database, config):
        raise NotSupportedError("--resume: needs TiKV and the core workload, without --ignore-manifest")
    return rest_after(config, _read(database, config, load_name(config)))


def with_advice(job: Job, document: Document) -> Document:
    """Say in the document of a load that it can be continued, if records are missing and the cluster still runs."""
    is_complete = all(phase.accounting.ok == phase.accounting.planned for phase in document.phases)
    is_gone = document.cluster.get("kind") == "embedded"  # it was started for this load
    if is_complete or is_gone or not _is_described(job.database, job.config):
        return document
    return replace(document, warnings=(*document.warnings, _ADVICE))


def _is_described(database: str, config: Config) -> bool:
    is_known = config.text("workload") in (*CORE_NAMES, CLOSED_ECONOMY)
    return database == DATABASE_TIKV and is_known and not config.boolean("ignoremanifest")


def _read(database: str, config: Config, name: str) -> str:
    """Read a stored text from the cluster; empty if there is none, or no cluster."""

    async def read() -> str:
        async with AsyncExitStack() as stack:
            try:
                opened = connected(database, config, lambda _: None, may_start=False)
                driver = await stack.enter_async_context(opened)
            except NoClusterError:
                return ""
            return await read_stored(driver, name, needed=True) if isinstance(driver, Driver) else ""

    with ThreadPoolExecutor(1) as pool:  # this thread may run an event loop already
        return pool.submit(asyncio.run, read()).result()
