"""Checks before a scenario's load whose tables it would fill, and calls the scenario's schema."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.errors import YcsbpyError
from ycsbpy.scenario.workload import ScenarioWorkload
from ycsbpy.tables.description import CREATED
from ycsbpy.tables.scenario_tables import ScenarioKeys, ScenarioTables

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.job import Job, Say
    from ycsbpy.tables.table import Table

__all__ = ["check_tables", "create_schema", "restore_note"]


async def check_tables(job: Job, table: Table | None) -> None:
    """Raises ``UsageError``. ``--resume`` sets ``insertstart``, and so does a user who adds records."""
    if table is not None and isinstance(table.catalog, ScenarioTables) and job.command == "load":
        is_new_load = not job.drops and not job.config.was_set("insertstart")
        await table.catalog.check_load(table.name, is_first=_is_first(job), is_new_load=is_new_load)
        if not is_new_load and not job.drops and table.description is not None:
            table.description.check_same_schema(job.config)


async def create_schema(job: Job, driver: DriverBase, table: Table | None, say: Say) -> None:
    """Do this before a load. Of several load generators, the first one calls the schema, and the others wait."""
    if not isinstance(job.workload, ScenarioWorkload):
        return
    if table is not None and isinstance(table.catalog, ScenarioKeys) and job.workload.loads_keys:
        await table.catalog.own.create_key_table(table.name)
    if table is not None and job.workload.scenario.schema_steps:
        table.was_empty = bool(job.workload.scenario.tables) or await table.is_empty()
    schema = partial(job.workload.create_schema, driver, say)
    if table is None or not isinstance(table.catalog, ScenarioTables):
        if _is_first(job):
            await schema()
    elif _is_first(job):
        is_alone = job.settings.shard.is_whole and not job.config.was_set("insertcount")
        await table.catalog.create_with(table.name, schema, is_alone=is_alone)
    else:
        await table.catalog.wait_until_created(table.name, say)
    if table is not None and job.workload.scenario.tables:
        await table.refresh()  # for restore_note


async def restore_note(table: Table) -> None:
    """Do this after a job that has written, so that its data can be dropped even if the database has lost the notes."""
    if isinstance(table.catalog, ScenarioTables) and CREATED in table.known and CREATED not in table.notes:
        with suppress(YcsbpyError):
            await table.catalog.restore_note(table.name, table.known[CREATED])


def _is_first(job: Job) -> bool:
    return job.settings.shard.index == 0 and job.config.integer("insertstart") == 0
