"""Makes the jobs that take properties from their table: a run, and a load that is continued.

Such a job is first made without the table, so that it can be checked without a server. Its second step then completes
it, on the driver that it runs with.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError, DriverError, NotSupportedError, UsageError
from ycsbpy.jobs.existing_table import ask, is_described, reads_properties
from ycsbpy.jobs.job import Completion, Job
from ycsbpy.tables.as_loaded import as_loaded, as_planned
from ycsbpy.tables.description import may_be_cured
from ycsbpy.tables.resume import rest_of_load
from ycsbpy.workload.registry import ConfigWithWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.config import Command, Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.tables.table import Table
    from ycsbpy.workload.base import Workload

__all__ = ["LoadComplete", "described_job", "job_for", "resumed_job"]

_STAND_INS_OF_RUNS = {"recordcount": "1000"}
_STAND_INS_OF_LOADS = {**_STAND_INS_OF_RUNS, "seed": "0"}
"""Values that stand in for those which the user has left to the table."""


class LoadComplete(Exception):  # noqa: N818  no error
    """The load that a job was to continue has nothing left to write."""


def job_for(
    command: Command,
    database: str,
    config: Config,
    *,
    driver: DriverBase | None = None,
    workload: Workload | None = None,
) -> Job:
    """Like ``Job.of``, but a run uses the description of its table."""
    make = partial(Job.of, command, database, driver=driver, workload=workload)
    return described_job(make, database, config, driver) if command == "run" and workload is None else make(config)


def described_job(make: Callable[[Config], Job], database: str, config: Config, driver: DriverBase | None) -> Job:
    """The run that ``make`` returns for the configuration, once the description of the table has completed that."""
    if not reads_properties(database, config, driver):
        return make(config)
    return _job_to_complete(Completion(config, as_loaded, make), _STAND_INS_OF_RUNS, database, driver)


def resumed_job(database: str, config: Config, *, driver: DriverBase | None = None) -> Job:
    """The job that continues the table's load. This or the job raises ``LoadComplete``; and ``UsageError`` if the
    progress is not stored, or if the configuration contradicts that load."""
    if not is_described(database, config, driver):
        if isinstance(config, ConfigWithWorkload):
            config.for_command("load")  # its refusal says more
        raise NotSupportedError("--resume: needs a database that stores load checkpoints, without --ignore-manifest")

    def make(rest: Config) -> Job:
        job = Job.of("load", database, rest, driver=driver)
        if not job.follows_properties:
            raise NotSupportedError(f"--resume: {type(job.workload).__name__} stores no checkpoints (describes_table)")
        return job

    return _job_to_complete(
        Completion(config.without("dropdata"), _config_for_rest_of_load, make), _STAND_INS_OF_LOADS, database, driver
    )


async def _config_for_rest_of_load(driver: Driver | SyncDriver, table: Table, config: Config) -> Config:
    if table.description is None:
        config = as_planned(table, config)
    if (rest := await rest_of_load(driver, table, config)) is None:
        raise LoadComplete
    return rest


def _job_to_complete(
    completion: Completion, stand_ins: Mapping[str, str], database: str, driver: DriverBase | None
) -> Job:
    """Make a job that its table will complete. If the user's properties are not enough for a job, try them with the
    ``stand_ins``, and at last read the table now."""
    config = completion.config
    try:
        return replace(completion.make(config), completion=completion)
    except UsageError as error:
        if not may_be_cured(config, error, *stand_ins):
            raise
        refusal = error
    filled = config
    for name, text in stand_ins.items():
        if not config.value(name):
            filled = filled.with_value(name, text, "the table")
    with suppress(UsageError):
        return replace(completion.make(filled), completion=replace(completion, otherwise=refusal))
    # No job can be made before the table is known, so that is read on a connection of its own.
    if driver is not None and not driver.needs_tikv:  # it may belong to another event loop
        raise refusal
    try:
        config = ask(database, config, driver, lambda opened, table: completion.read(opened, table, config), config)
    except (ClusterError, DriverError):
        raise refusal from None
    return completion.make(config)
