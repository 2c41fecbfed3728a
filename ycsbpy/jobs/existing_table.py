"""Makes jobs with what a load has stored about its table. The command line and the library both begin here."""

from __future__ import annotations

from contextlib import AsyncExitStack
from dataclasses import replace
from typing import TYPE_CHECKING, TypeVar

from ycsbpy.config import make_config
from ycsbpy.drivers.registry import DATABASE_TIKV, driver_class, has_catalog
from ycsbpy.errors import ClusterError, DriverError, NoClusterError, NotSupportedError, PropertyError
from ycsbpy.jobs.connection import connected, settings_of
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.jobs.job import Job
from ycsbpy.tables.description import DELETES, DESCRIPTION, Description, completed, is_explicit
from ycsbpy.tables.extent import Undeleted, end_of_records, undeleted_records
from ycsbpy.tables.insert_position import exist
from ycsbpy.tables.resume import rest_of_load
from ycsbpy.tables.table import Table
from ycsbpy.tables.users import LOST_TABLE
from ycsbpy.workload.registry import CORE_NAMES, make_workload

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Command, Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.report.document import Document
    from ycsbpy.workload.base import Workload

__all__ = [
    "described",
    "is_empty",
    "job_for",
    "resumed_job",
    "stored_description",
    "undeleted",
    "with_advice",
]

Answer = TypeVar("Answer")
Other = TypeVar("Other")

_SAMPLE = 16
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
        raise NotSupportedError(
            "--resume: needs a database that keeps the progress of loads, without --ignore-manifest"
        )
    rest = _ask(database, config, driver, lambda opened, table: rest_of_load(opened, table, config), config)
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
        return _ask(database, config, driver, lambda opened, table: _unless_replaced(opened, table, config), config)
    except (ClusterError, DriverError) as error:
        if not on_workers:
            raise
        reason = f"this machine cannot read the description of the table ({error})"
        return config.with_warning(f"{reason}, so set recordcount as for the load")


async def _unless_replaced(driver: Driver | SyncDriver, table: Table, config: Config) -> Config:
    """The notes stay if go-ycsb drops a table and loads it anew. They do not count then, because the records with the
    user's keys are there, and the described ones are not."""
    try:
        return await _as_it_is(driver, table, config)
    except PropertyError:
        if (stored := table.description) is None or not driver.has_server:
            raise
        first = range(min(_SAMPLE, stored.all_records, config.integer("recordcount") or _SAMPLE))
        wanted = await exist(driver, _keys_of(Description.of(config), table.name), first)
        if not all(wanted) or all(await exist(driver, _keys_of(stored, table.name), first)):
            raise
    config = config.with_warning(f"another tool has loaded {table} anew, so its description is not used")
    return config.with_value("ignoremanifest", "true", f"the records of {table}")


async def _as_it_is(driver: Driver | SyncDriver, table: Table, config: Config) -> Config:
    """Complete the configuration. Records that were added after the load count if the user asks for them."""
    text, stored = table.notes.get(DESCRIPTION, ""), table.description
    if stored is None or not stored.applies_to(config) or config.text("workload") not in CORE_NAMES:
        return completed(config, text)
    has_count = is_explicit(config, "recordcount")
    if has_count and config.integer("recordcount") <= stored.all_records:
        return completed(config, text)
    records = await end_of_records(driver, _keys_of(stored, table.name), stored.all_records)
    config = completed(config, text, records)
    if records > stored.all_records and not has_count and DELETES not in table.notes:
        used = f"the first {config.integer('recordcount'):,} are used, and all with -p recordcount={records}"
        return config.with_warning(f"{table} has grown to {records:,} records since its load; {used}")
    return config


def _keys_of(stored: Description, table: str) -> Workload:
    """A workload that knows the keys of a described table, whatever the command asks for."""
    names = (
        "profile",
        "keyprefix",
        "zeropadding",
        "insertorder",
        "minkeylength",
        "maxkeylength",
        "keylengthdistribution",
    )
    values = {name: stored.properties[name] for name in names if name in stored.properties}
    return make_workload(make_config({**values, "table": table, "recordcount": 1}), 0)


def undeleted(database: str, config: Config, *, driver: DriverBase | None = None) -> Undeleted:
    """The records of a described configuration, without those that runs have deleted. Raises the errors of
    ``described``, and ``RunError`` if no record is left."""
    everything = Undeleted([config])
    if not _is_described(database, config, driver):
        return everything
    return _ask(database, config, driver, lambda opened, table: undeleted_records(opened, table, config), everything)


def stored_description(database: str, config: Config) -> Description | None:
    """The description of the table, if it has one. Raises the errors of ``described``."""

    async def ask(_: Driver | SyncDriver, table: Table) -> Description | None:
        return table.description

    return _ask(database, config, None, ask, None) if _is_described(database, config, None) else None


def is_empty(database: str, config: Config) -> bool:
    """Whether a table has no keys. Raises ``ClusterError`` if it cannot be read."""
    return _ask(database, config, None, lambda _, table: table.is_empty(), otherwise=True)


def with_advice(job: Job, document: Document) -> Document:
    """Say in the document of a load that it can be continued, if records are missing and the cluster still runs."""
    is_complete = all(phase.accounting.ok == phase.accounting.planned for phase in document.phases)
    is_gone = document.cluster.get("kind") == "embedded"  # it was started for this load
    if job.command != "load" or is_complete or is_gone or not job.follows_properties:
        return document
    is_lost = any(problem.title == LOST_TABLE for problem in document.problems)
    if is_lost or not _is_described(job.database, job.config, job.driver):
        return document
    return replace(document, warnings=(*document.warnings, _ADVICE))


def _is_described(database: str, config: Config, driver: DriverBase | None) -> bool:
    if config.boolean("ignoremanifest"):
        return False
    if driver is not None:
        return settings_of(driver) is not None
    return database == DATABASE_TIKV or has_catalog(driver_class(database))


def _ask(
    database: str,
    config: Config,
    driver: DriverBase | None,
    question: Callable[[Driver | SyncDriver, Table], Awaitable[Answer]],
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
            if (table := Table.of(opened, config)) is None:
                return otherwise
            await table.refresh()
            return await question(opened, table)

    return run_blocking(ask())
