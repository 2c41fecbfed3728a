"""Finds the database clusters for a series of benchmark runs (a sweep). Any local test cluster is started once, and
stays up for all runs."""

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from ycsbpy.config import Rank
from ycsbpy.drivers.abilities import HasAccessModes
from ycsbpy.drivers.registry import make_database
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.cost_checks import check_cost_can_be_counted
from ycsbpy.jobs.table_queries import is_table_empty
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import Sequence
    from contextlib import AsyncExitStack

    from ycsbpy.comparison.gate import Gate
    from ycsbpy.config import Config
    from ycsbpy.drivers.database import Database
    from ycsbpy.experiment.plan import SweepCase
    from ycsbpy.jobs.job import Notify


@runtime_checkable
class MayLackPreSplit(Protocol):
    async def check_pre_split_supported(self, notify: Notify) -> None:
        """Query the server, and raise ``UsageError`` if it does not support ``--pre-split``."""


class SweepClusterManager:
    """Finds or starts the database clusters for a series of benchmark runs.

    TiKV's raw and transactional APIs get separate test clusters. Clusters started here are stopped by the
    ``AsyncExitStack`` passed to the constructor.
    """

    def __init__(self, stack: AsyncExitStack, notify: Notify) -> None:
        self._stack, self._notify = stack, notify
        self._databases: dict[tuple[object, ...], Database] = {}
        self._has_tikv = False

    async def find_and_validate_clusters(self, cases: Sequence[SweepCase], gate: Gate, *, may_be_down: bool) -> None:
        """Find or start the database cluster for each benchmark configuration in ``cases``.

        Raises ``UsageError`` if a configuration is unsafe for its cluster, such as raw writes to a transactional TiKV
        cluster. Raises ``ClusterError`` if no cluster responds, unless ``may_be_down`` is set.
        """
        cases = [case for case in cases if not case.has_own_store]
        self._has_tikv = any(not case.driver_name_and_settings for case in cases)
        is_judged = bool(gate.conditions) or any(case.config.was_set("slo") for case in cases)
        case_by_cluster, errors = {_settings_that_identify_cluster(case): case for case in cases}, []
        for key, case in case_by_cluster.items():
            database = make_database(case.database, case.config)
            try:
                await self._stack.enter_async_context(database.find_or_start_cluster(self._notify, is_judged=is_judged))
                if case.driver_name_and_settings and case.can_load_and_drop_tables:
                    # Only checks that the server responds.
                    await asyncio.to_thread(is_table_empty, case.database, case.config)
            except ClusterError as error:
                if not database.has_address:
                    raise
                errors.append(error)
                continue
            check_cost_can_be_counted(case.job, database, gate)
            if isinstance(database, HasAccessModes):
                database.check_writes_are_safe(lambda _: None)  # each run prints these warnings
                await database.check_raw_or_txn_mode_is_safe(lambda _: None)
                database.check_compatible_with(self._databases.values())
            if case.job.settings.pre_split != 1 and isinstance(database, MayLackPreSplit):
                await database.check_pre_split_supported(lambda _: None)
            self._databases[key] = database
        if errors and len(errors) == len(case_by_cluster) and not may_be_down:
            raise errors[0]
        for reason in errors:
            self._notify(WarningLine(str(reason)))

    def config_with_cluster_address(self, case: SweepCase) -> Config:
        """Return the configuration of ``case``, with the database cluster's address filled in."""
        database = self._databases.get(_settings_that_identify_cluster(case))
        config = case.config if database is None else database.with_discovered_address(case.config)
        if case.driver_name_and_settings and self._has_tikv and config.rank("tikv.pd") > Rank.FILE:
            as_in_file = replace(config.settings["tikv.pd"], rank=Rank.FILE)  # avoids a warning: TiKV variants use it
            return replace(config, settings={**config.settings, "tikv.pd": as_in_file})
        return config

    def is_started_by_sweep(self, case: SweepCase) -> bool:
        """Return whether ycsbpy started the cluster for ``case`` itself, rather than finding one already running."""
        return (
            _settings_that_identify_cluster(case) in self._databases
            and self._databases[_settings_that_identify_cluster(case)].is_fresh
        )


def _settings_that_identify_cluster(case: SweepCase) -> tuple[object, ...]:
    return (
        *case.driver_name_and_settings,
        *map(case.config.value, ("tikv.pd", "tikv.type", "tikv.apiversion", "tikv.cf")),
    )
