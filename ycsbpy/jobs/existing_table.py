"""Makes jobs with what a load has stored about its table. The command line and the library both begin here."""

from __future__ import annotations

from contextlib import AsyncExitStack
from dataclasses import replace
from typing import TYPE_CHECKING, TypeVar

from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.registry import DATABASE_TIKV, driver_class
from ycsbpy.errors import ClusterError, DriverError, NoClusterError, NotSupportedError
from ycsbpy.jobs.connection import connected, settings_of
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.jobs.job import Job
from ycsbpy.tables.description import Description, completed, read_stored
from ycsbpy.tables.loaded_records import has_no_keys
from ycsbpy.tables.resume import rest_of_load

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Command, Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.report.document import Document
    from ycsbpy.workload.base import Workload

__all__ = ["described", "is_empty", "job_for", "resumed_job", "stored_description", "with_advice"]

Answer = TypeVar("Answer")
Other = TypeVar("Other")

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
    """Like ``Job.of``, but a run uses the description of its table. Raises the errors of ``described`` too."""
    if command == "run" and workload is None:
        config = described(database, config, driver=driver, on_workers=on_workers)
    return Job.of(command, database, config, driver=driver, workload=workload)


def resumed_job(database: str, config: Config, *, driver: DriverBase | None = None) -> Job | None:
    """Return the job that continues the table's load; ``None`` if that is complete. Raises ``UsageError`` if the
    progress is not stored, or if the configuration contradicts that load."""
    if not _is_described(database, config, driver):
        raise NotSupportedError("--resume: needs TiKV, without --ignore-manifest")
    rest = _ask(database, config, driver, lambda opened: rest_of_load(opened, config), config)
    job = None if rest is None else Job.of("load", database, rest, driver=driver)
    if job is not None and not job.follows_properties:
        raise NotSupportedError(f"--resume: {type(job.workload).__name__} stores no progress (describes_table)")
    return job


def described(database: str, config: Config, *, driver: DriverBase | None = None, on_workers: bool = False) -> Config:
    """Complete the configuration by the description of the table, if the database has one.

    Raises ``PropertyError`` if the user has set a value that contradicts it, and ``ClusterError`` or ``DriverError`` if
    the cluster does not answer. Without a cluster, nothing changes. With ``on_workers``, only they need to reach it.
    """
    if not _is_described(database, config, driver):
        return config
    try:
        text = _ask(database, config, driver, lambda opened: read_stored(opened, config.text("table")), "")
    except (ClusterError, DriverError) as error:
        if not on_workers:
            raise
        reason = f"this machine cannot read the description of the table ({error})"
        return config.with_warning(f"{reason}, so set recordcount as for the load")
    return completed(config, text)


def stored_description(database: str, config: Config) -> Description | None:
    """The description of the table, if it has one. Raises the errors of ``described``."""
    if not _is_described(database, config, None):
        return None
    table = config.text("table")
    return Description.parse(_ask(database, config, None, lambda opened: read_stored(opened, table), ""), table)


def is_empty(database: str, config: Config) -> bool:
    """Whether a table in TiKV has no keys. Raises ``ClusterError`` if it cannot be read."""
    return _ask(database, config, None, lambda opened: has_no_keys(opened, config.text("table")), otherwise=True)


def with_advice(job: Job, document: Document) -> Document:
    """Say in the document of a load that it can be continued, if records are missing and the cluster still runs."""
    is_complete = all(phase.accounting.ok == phase.accounting.planned for phase in document.phases)
    is_gone = document.cluster.get("kind") == "embedded"  # it was started for this load
    if job.command != "load" or is_complete or is_gone or not job.follows_properties:
        return document
    if not _is_described(job.database, job.config, job.driver):
        return document
    return replace(document, warnings=(*document.warnings, _ADVICE))


def _is_described(database: str, config: Config, driver: DriverBase | None) -> bool:
    if config.boolean("ignoremanifest"):
        return False
    if driver is not None:
        return settings_of(driver) is not None
    return database == DATABASE_TIKV or driver_class(database).needs_tikv


def _ask(
    database: str,
    config: Config,
    driver: DriverBase | None,
    question: Callable[[Driver], Awaitable[Answer]],
    otherwise: Other,
) -> Answer | Other:
    """Read from the cluster, on a connection of its own. Return ``otherwise`` if there is no cluster."""

    async def ask() -> Answer | Other:
        async with AsyncExitStack() as stack:
            try:
                connection = connected(database, config, lambda _: None, may_start=False, guarded=False, like=driver)
                opened = await stack.enter_async_context(connection)
            except NoClusterError:
                return otherwise
            return await question(opened) if isinstance(opened, Driver) else otherwise

    return run_blocking(ask())
