"""Deletes one table: ``ycsbpy drop`` and ``ycsbpy.drop``."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.registry import DATABASE_TIKV, checked_driver, has_catalog
from ycsbpy.errors import NotSupportedError
from ycsbpy.jobs.connection import connected
from ycsbpy.jobs.disk_space import check_room_to_write
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.jobs.find_cluster import cluster_for
from ycsbpy.jobs.guard import Guard
from ycsbpy.tables.deletion import Deletion, Dropped
from ycsbpy.tables.table import Table

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config, TikvSettings
    from ycsbpy.jobs.find_cluster import Cluster
    from ycsbpy.jobs.job import Say

__all__ = ["Dropped", "drop"]

_NOTES = "ycsbpy.tables"


def drop(
    database: str,
    config: Config,
    *,
    all_keys: bool = False,
    say: Say = lambda _: None,
    confirm: Callable[[str], None] = lambda _: None,
) -> Dropped:
    """Delete the table of a configuration; with ``all_keys``, also what no benchmark seems to have written.

    ``confirm`` gets the question whether to go on, and may raise an exception. Raises ``UsageError`` before anything is
    deleted, and ``ClusterError`` if there is no cluster or it fails. The same call then deletes the rest.
    """
    choice, tikv = checked_driver(database, config)
    if not has_catalog(choice.driver_class):
        raise NotSupportedError(f"drop: the driver {choice.name} cannot delete tables")
    if config.text("table").partition(":")[0] == _NOTES:
        raise config.error("table", "has the descriptions of all tables; drop these tables instead")
    config, place = config.without("ignoremanifest"), database
    if tikv is not None:
        cluster = run_blocking(_guarded(config, tikv, say))
        config, place = cluster.config, f"the cluster at {cluster.facts['pd']}"
    table = printable(config.text("table"))
    if all_keys and tikv is not None:
        confirm(f'Delete all keys that begin with "{table}:" from {place}?')
    elif all_keys:
        confirm(f"Delete the table {table} from {place}, also if no benchmark wrote it?")
    else:
        confirm(f"Delete the table {table} from {place}?")
    if tikv is None:
        return run_blocking(_drop(database, config, config, say, all_keys=all_keys))
    # The driver would refuse a table that has both raw and transactional data, so it is opened for another one.
    for_driver = config.without("tikv.replica_read").with_value("tikv.driver", "python", "drop")
    for_driver = for_driver.with_value("table", "ycsbpy.none", "drop")
    return run_blocking(_drop(DATABASE_TIKV, for_driver, _without_colon(config), say, all_keys=all_keys))


async def _guarded(config: Config, tikv: TikvSettings, say: Say) -> Cluster:
    async with cluster_for(config, tikv, say, may_start=False) as cluster:
        assert cluster.tikv is not None
        guard = Guard(cluster, lambda problem: say(f"warning: {problem}"))
        guard.check_writes()
        await check_room_to_write(guard, replace(cluster.tikv, type="raw"))  # stores take deletions like raw writes
        return cluster


def _without_colon(config: Config) -> Config:
    """In TiKV, go-ycsb's table ``a:b`` has the keys of the table ``a`` with a ``keyprefix`` that begins with ``b:``."""
    outer, colon, inner = config.text("table").partition(":")
    if not colon:
        return config
    config = config.with_value("keyprefix", f"{inner}:{config.text('keyprefix')}", "drop")
    return config.with_value("table", outer, "drop")


async def _drop(database: str, for_driver: Config, config: Config, say: Say, *, all_keys: bool) -> Dropped:
    async with connected(database, for_driver, say, may_start=False, guarded=False) as driver:
        if use_reserve := getattr(driver, "use_reserve", None):
            use_reserve()
        table = Table.of(driver, config)
        assert table is not None
        await table.refresh()
        return await Deletion(table, config, say, all_keys=all_keys).perform()
