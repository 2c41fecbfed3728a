"""Builds load and run jobs from the user's configuration.

A run or a resumed load takes unset properties from the table's manifest: the record count and format that the original
load stored in the database. The job is first built without the manifest, so that it can be validated offline, and is
rebuilt after connecting.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError, DriverError, NotSupportedError, UsageError
from ycsbpy.jobs.connection import is_bound_to_event_loop
from ycsbpy.jobs.job import IncompleteJobConfig, Job
from ycsbpy.jobs.table_queries import is_dataset_metadata_enabled, needs_settings_from_database, query_table
from ycsbpy.tables.actions.table_config import fill_config_from_interrupted_load, fill_config_from_table_metadata
from ycsbpy.tables.metadata.manifest import is_error_about_unset_property
from ycsbpy.wording import format_command
from ycsbpy.workload.registry import ConfigWithWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ycsbpy.config import Command, Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.jobs.during_plan import DuringPlan
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_DUMMY_RECORDCOUNT_SETTING = {"recordcount": "1000"}
_DUMMY_RECORDCOUNT_AND_SEED = {**_DUMMY_RECORDCOUNT_SETTING, "seed": "0"}
"""Dummy values for required properties, so that a resumed load can be validated before it has read the real values from
the database."""


class LoadAlreadyComplete(Exception):  # noqa: N818  no error
    """Raised by ``--resume`` if the load is already complete."""


def build_job(
    command: Command,
    database: str,
    config: Config,
    *,
    driver: DriverBase | None = None,
    workload: Workload | None = None,
    during: DuringPlan | None = None,
) -> Job:
    """Build a load or run job. In a run, settings such as ``recordcount`` default to the values that the load stored in
    the database."""
    if during is not None:
        job = build_job(command, database, during.configure(config), driver=driver, workload=workload)
        return replace(job, during=during.with_patience(config))
    make = partial(Job.from_config, command, database, driver=driver, workload=workload)
    return (
        build_job_for_run_command(make, database, config, driver)
        if command == "run" and workload is None
        else make(config)
    )


def build_job_for_run_command(
    make_job: Callable[[Config], Job], database: str, config: Config, driver: DriverBase | None
) -> Job:
    """Build a run job with ``make_job``. Unset properties, such as ``recordcount``, default to the values that the load
    stored in the database."""
    if not needs_settings_from_database(database, config, driver):
        return make_job(config)
    return _build_job_for_early_validation(
        IncompleteJobConfig(config, fill_config_from_table_metadata, make_job),
        _DUMMY_RECORDCOUNT_SETTING,
        database,
        driver,
    )


def build_resume_job(database: str, config: Config, *, driver: DriverBase | None = None) -> Job:
    """Build a job that resumes an interrupted load from its checkpoint in the database.

    The checkpoint is usually read only when the job connects. So either this call or running the job can raise:

    - ``LoadAlreadyComplete``: nothing is left to load.
    - ``UsageError``: there is no checkpoint, or the configuration contradicts the original load.
    """
    if not is_dataset_metadata_enabled(database, config, driver):
        if isinstance(config, ConfigWithWorkload):
            config.with_load_or_run_defaults("load")  # may raise a more specific error
        raise NotSupportedError("--resume: needs a database that stores load checkpoints, without --ignore-manifest")

    def make(rest: Config) -> Job:
        job = Job.from_config("load", database, rest, driver=driver)
        if not job.config_matches_workload:
            name, flag = type(job.workload).__name__, format_command("--table", job.workload.table)
            reason = "stores no checkpoints (describes_table)"
            if job.workload.describes_table:
                reason = f"stores checkpoints only if the load and --resume both have {flag}"
            raise NotSupportedError(f"--resume: {name} {reason}; without --resume, a load writes over its records")
        return job

    return _build_job_for_early_validation(
        IncompleteJobConfig(config.without("dropdata"), _read_resume_config, make),
        _DUMMY_RECORDCOUNT_AND_SEED,
        database,
        driver,
    )


async def _read_resume_config(driver: Driver | SyncDriver, table: BenchmarkTable, config: Config) -> Config:
    from ycsbpy.tables.actions.resume import build_config_to_resume_load

    if table.dataset_manifest is None:
        config = fill_config_from_interrupted_load(table, config)
    if (rest := await build_config_to_resume_load(driver, table, config)) is None:
        raise LoadAlreadyComplete
    return rest


def _build_job_for_early_validation(
    deferred: IncompleteJobConfig, placeholders: Mapping[str, str], database: str, driver: DriverBase | None
) -> Job:
    """Build a preliminary job in order to validate the user's settings, if possible without connecting.

    Some required settings, such as ``recordcount``, may be stored only in the database. The dummy values in
    ``placeholders`` are tried for them first. The real values are fetched only if validation fails with the dummy ones.
    """
    config = deferred.user_supplied_config
    try:
        return replace(deferred.build_job(config), config_to_complete_from_db=deferred)
    except UsageError as error:
        if not is_error_about_unset_property(config, error, *placeholders):
            raise
        original_error = error
    filled = config
    for name, text in placeholders.items():
        if not config.value(name):
            filled = filled.with_value(name, text, "the table")
    with suppress(UsageError):
        return replace(
            deferred.build_job(filled),
            config_to_complete_from_db=replace(deferred, error_if_still_incomplete=original_error),
        )
    # The job cannot be built without the manifest, so read it on a separate connection.
    if driver is not None and is_bound_to_event_loop(driver):
        raise original_error
    try:
        config = query_table(
            database,
            config,
            driver,
            lambda opened, table: deferred.complete_from_database(opened, table, config),
            config,
        )
    except ClusterError, DriverError:
        raise original_error from None
    return deferred.build_job(config)
