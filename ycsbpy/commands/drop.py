"""Deletes one table: ``ycsbpy drop`` and ``ycsbpy.drop``."""

from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext, suppress
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from ycsbpy.config.values import printable
from ycsbpy.drivers.registry import make_database
from ycsbpy.errors import NotSupportedError, YcsbpyError
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.tables.actions.drop import Dropped, TableDropper
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle, open_table
from ycsbpy.tables.probe_tables import drop_abandoned_probe_tables
from ycsbpy.workload.registry import ConfigWithWorkload, find_user_workload_class

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, DriverBase, SyncDriver
    from ycsbpy.drivers.database import Database
    from ycsbpy.jobs.job import Notify

_METADATA_TABLE = "ycsbpy.tables"


@runtime_checkable
class DropsByPrefix(Protocol):
    """A ``Database`` in which a table is only a prefix of keys, among those of others."""

    async def check_drop_is_safe(self, notify: Notify) -> None:
        """Raise ``UsageError`` if it is not, for example because a disk has too little space to log the deletions."""

    def format_drop_table_prompt(self, *, all_keys: bool) -> str: ...

    def open_driver_for_drop(self, notify: Notify) -> AbstractAsyncContextManager[tuple[Driver, Config]]:
        """Open the driver that drops the table. The configuration determines which keys belong to the table."""


def drop(
    name: str,
    config: Config,
    *,
    all_keys: bool = False,
    driver: DriverBase | None = None,
    notify: Notify = lambda _: None,
    confirm: Callable[[str], None] | None = None,
) -> Dropped:
    """Delete the configured table.

    - ``all_keys``: delete every key with the table's prefix, even keys that do not look like benchmark records.
    - ``confirm``: called first with a question for the user. It can cancel the deletion by raising an exception.

    If ``UsageError`` is raised, nothing has been deleted. ``ClusterError`` means that the cluster is missing or has
    failed. The table may then be partly deleted; call this function again to delete the rest.
    """
    database = make_database(name, config.without("ignoremanifest"), driver)
    if not database.can_manage_tables:
        raise _make_cannot_drop_error(database)
    if config.text("table").partition(":")[0] == _METADATA_TABLE:
        raise config.error("table", "is reserved for ycsbpy's metadata; drop the tables that it describes")
    if isinstance(config, ConfigWithWorkload):
        config.check_drop_allowed()
    run_blocking(_check_can_drop(database, notify))
    if confirm is not None:
        confirm(run_blocking(_confirmation_prompt(database, notify, all_keys=all_keys)))
    return run_blocking(_drop_table(database, notify, all_keys=all_keys))


async def _check_can_drop(database: Database, notify: Notify) -> None:
    async with database.find_or_start_cluster(notify, may_start=False):
        if isinstance(database, DropsByPrefix):
            await database.check_drop_is_safe(notify)


async def _confirmation_prompt(database: Database, notify: Notify, *, all_keys: bool) -> str:
    """Build the question that asks the user to confirm ``ycsbpy drop``.

    For a scripted workload (a scenario), this connects to the database to find out which tables would be dropped.
    """
    lifecycle = make_data_lifecycle(database.config)
    if lifecycle.are_record_keys_unknown and database.has_scenario_tables:
        async with _open_driver_for_drop(database, notify) as (driver, config):
            if (table := lifecycle.open_table(driver, config)) is not None:
                return await lifecycle.build_drop_confirmation_prompt(table)
    if isinstance(database, DropsByPrefix):
        return database.format_drop_table_prompt(all_keys=all_keys)
    question = f"Delete the table {printable(database.config.text('table'))} from {database.choice.name}"
    return f"{question}, even if no benchmark wrote it?" if all_keys else f"{question}?"


async def _drop_table(database: Database, notify: Notify, *, all_keys: bool) -> Dropped:
    async with _open_driver_for_drop(database, notify) as (driver, config):
        if (table := open_table(driver, config)) is None:
            raise _make_cannot_drop_error(database)
        await table.refresh_metadata()
        workload_class = None
        with suppress(YcsbpyError):  # the table's metadata is usually enough
            workload_class = find_user_workload_class(config)
        dropped = await TableDropper(table, config, notify, all_keys=all_keys).run(workload_class)
        if remarks := await drop_abandoned_probe_tables(table, config):
            dropped.remarks = [*dropped.remarks, *remarks]
        return dropped


@asynccontextmanager
async def _open_driver_for_drop(
    database: Database, notify: Notify
) -> AsyncIterator[tuple[Driver | SyncDriver, Config]]:
    if isinstance(database, DropsByPrefix):
        async with database.open_driver_for_drop(notify) as opened:
            yield opened
    else:
        async with open_driver(database.driver, notify) if database.user_driver is None else nullcontext():
            yield database.driver, database.config


def _make_cannot_drop_error(database: Database) -> NotSupportedError:
    return NotSupportedError(f"drop: the driver {database.choice.name} cannot delete tables")
