"""Provides a loaded database table for each run of a parameter sweep, and drops the tables that were created for it."""

import asyncio
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.commands.drop import drop
from ycsbpy.config.origins import Origin
from ycsbpy.config.values import printable
from ycsbpy.drivers.user_drivers import IsolatedPlugin
from ycsbpy.errors import UsageError
from ycsbpy.experiment.data_plan import SweepDatasetPlanner, config_for_load, config_with_writes_enabled
from ycsbpy.experiment.existing_data import check_table_names_unused, has_table_metadata
from ycsbpy.jobs.build import LoadAlreadyComplete, build_resume_job
from ycsbpy.jobs.execute import most_severe_error
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.jobs.plugin_process import call_where_driver_runs
from ycsbpy.jobs.table_queries import fetch_dataset_manifest, is_table_empty
from ycsbpy.measure.script_errors import ScriptError, select_user_script_errors
from ycsbpy.ops import Phase
from ycsbpy.report.sweep.state import SweepOwnedTable
from ycsbpy.report.sweep.variants import variant_name
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle
from ycsbpy.wording import WarningLine
from ycsbpy.workload.registry import make_workload
from ycsbpy.workload.table_override import with_default_table

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Config
    from ycsbpy.experiment.folder import SweepFolder
    from ycsbpy.experiment.plan import SweepCase, SweepPlan
    from ycsbpy.jobs.job import Notify
    from ycsbpy.report.document import Document

_SWEEP_NAME_IN_MESSAGES = "the sweep"


class SweepTableManager:
    """Loads, reuses and drops the database tables for a series of benchmark runs. Runs that need the same data on the
    same server share a table."""

    def __init__(
        self, plan: SweepPlan, folder: SweepFolder, run_job: Callable[[Job], Awaitable[Document]], notify: Notify
    ) -> None:
        self._options = plan.options
        self._folder, self._state = folder, folder.state
        self._run_job, self._notify = run_job, notify
        self.data_plan = SweepDatasetPlanner(plan, folder.state)
        self.table_key = dict(self.data_plan.table_key)
        self.case_by_table = {key: case for case, key in self.table_key.items()}
        """For each table key, one variant that uses the table."""
        self._announced_tables: set[str] = set()

    async def drop_tables_of_legacy_release(self, config_of: Callable[[SweepCase], Config]) -> None:
        """Drop the leftover tables when resuming a parameter sweep that an older ycsbpy release started.

        Tables are matched to runs by a hash of their settings. The hash differs between releases, so these tables
        cannot be reused.
        """
        if not self._folder.has_same_variants:
            return
        for key in sorted(self._state.tables.keys() - self.case_by_table.keys()):
            for case in self.case_by_table.values():
                config = self._config_with_table(config_of(case), self._state.tables[key])
                if (
                    case.can_load_and_drop_tables
                    and await asyncio.to_thread(fetch_dataset_manifest, case.database, config) is not None
                ):
                    await self._drop_table_on_server(case, config)
            del self._state.tables[key]

    async def prepare_table(self, case: SweepCase, config: Config) -> Config:
        """Load a run's table if necessary, and return the configuration that selects it. Raises ``YcsbpyError``."""
        await asyncio.to_thread(self.data_plan.discover_existing_tables, case, config)
        config = self.data_plan.fill_config_from_existing_tables(case, config)
        if self.data_plan.uses_existing_tables(case):
            self._announce_existing_tables(case, config)
            if case.hardcoded_table_names and not case.uses_user_managed_tables:
                # The user may have replaced the sweep's tables.
                self.untrack_table(case)
            return config
        if self._has_hardcoded_table_name(config):
            await self._load_table_with_hardcoded_name(case, config)
            return config
        if case.hardcoded_table_names or case.may_create_undeclared_tables:
            # Only their metadata prove that the sweep may drop them.
            config = config.without("ignoremanifest")
        await self._resolve_table_name_collisions(case, config)
        database, key = case.database, self.table_key[case]
        table = self._state.tables.get(key)
        if table and (
            table.state == "changed"
            or await asyncio.to_thread(is_table_empty, database, self._config_with_table(config, table))
        ):
            await self.drop(case, config)
        if key not in self._state.tables:
            await asyncio.to_thread(check_table_names_unused, case, config)
        if key not in self._state.tables or self._state.tables[key].state == "loading":
            await self._start_or_resume_load(case, config)
        return self._config_with_table(
            config,
            self._save_table_state(
                key, "changed" if case.must_reload_table_after_run(self._options.reload) else "ready"
            ),
        )

    def _announce_existing_tables(self, case: SweepCase, config: Config) -> None:
        if self.table_key[case] in self._announced_tables:
            return
        self._announced_tables.add(self.table_key[case])
        names = sorted(make_data_lifecycle(config).tables_listed_in_script)
        line = f"using your {printable(', '.join(names), 400) or _describe_tables(case, config.text('table'))}"
        if size := {
            name: text
            for name, text in config.everything().items()
            if config.origin(name) is Origin.TABLES_LOADED_BY_USER
        }:
            line += f" with {printable(variant_name(size), 400)}"
        self._notify(
            f"{line}; each run finds the changes of those before it" if names or case.may_change_row_count else line
        )
        if self._options.reload == "always":
            self._notify(WarningLine("--reload always has no effect on tables that the sweep has not loaded"))

    async def _resolve_table_name_collisions(self, case: SweepCase, config: Config) -> None:
        """Reuse or drop an earlier run's tables if the next run needs the same table names.

        They are reused if their records and storage settings match. Runs with different server addresses can collide
        too, because a proxy may lead to the same database.
        """
        own = self._state.tables.get(self.table_key[case])
        if own is not None and own.state == "ready":
            return
        for key, table in list(self._state.tables.items()):
            other = self.case_by_table.get(key)
            if key == self.table_key[case] or other is None or not case.may_share_table_names(other):
                continue
            if not await asyncio.to_thread(has_table_metadata, case, config, self._state.table_name(table)):
                continue
            if (
                own is None
                and self.data_plan.dataset_key[other] == self.data_plan.dataset_key[case]
                and other.table_storage_settings == case.table_storage_settings
            ):
                self._notify("another address of this database has the scenario's tables already, so both share them")
                self.table_key |= {each: key for each in self.table_key if self.table_key[each] == self.table_key[case]}
            else:
                await self.drop(other, other.config)

    async def drop(self, case: SweepCase, config: Config) -> None:
        """Drop the table that was created for the benchmark configuration ``case``, if any. Raises ``YcsbpyError``."""
        if (key := self.table_key[case]) in self._state.tables:
            await self._drop_table_on_server(
                case, self._config_with_table(config, self._save_table_state(key, "changed"))
            )
            self.untrack_table(case)

    async def _drop_table_on_server(self, case: SweepCase, config: Config) -> None:
        if self._has_hardcoded_table_name(config):  # an earlier release recorded a table that it never created
            return
        table = make_workload(config, 0).table  # a class may add a suffix to the name
        config = with_default_table(config_with_writes_enabled(config), table, _SWEEP_NAME_IN_MESSAGES)
        if not (_may_never_create_table(case) and await asyncio.to_thread(is_table_empty, case.database, config)):
            self._notify(f"dropping the {_describe_tables(case, table)}")
        has_any_keys = case.job.adapter.core is None
        notify = (lambda _: None) if isinstance(case.database, IsolatedPlugin) else self._notify
        dropping = partial(drop, case.database, config, all_keys=has_any_keys, notify=notify)
        dropped = await asyncio.to_thread(call_where_driver_runs, case.database, dropping)
        lines = str(dropped).splitlines()
        for remark in lines if case.hardcoded_table_names or case.may_create_undeclared_tables else lines[1:]:
            self._notify(remark)

    def untrack_table(self, case: SweepCase) -> None:
        """Remove a benchmark configuration's table from the saved list of tables to clean up, without dropping the
        table."""
        if self._state.tables.pop(self.table_key[case], None):
            self._folder.save()

    def _has_hardcoded_table_name(self, config: Config) -> bool:
        """Whether the workload class hard-codes its table name, ignoring the name that the sweep sets.

        The sweep treats such a table as the user's, and never drops it.
        """
        named = self._config_with_table(config, SweepOwnedTable(0, "loading"))
        return named.text("table") not in make_workload(named, 0).table

    async def _load_table_with_hardcoded_name(self, case: SweepCase, config: Config) -> None:
        """Load the table of a workload class that hard-codes its table name.

        The table is never dropped, because it may also hold other rows. Instead, the benchmark's records are rewritten
        before each run.
        """
        workload = case.job.workload
        name = f"{type(workload).__name__} keeps its own table {printable(workload.table)}"
        if name not in self._announced_tables:
            self._announced_tables.add(name)
            self._notify(f"{name}, which the sweep does not drop")
        if workload.operation_names(Phase.LOAD):
            await self._populate_table(case, Job.from_config("load", case.database, config_for_load(config)))

    async def _start_or_resume_load(self, case: SweepCase, config: Config) -> None:
        database, key = case.database, self.table_key[case]
        can_resume = (
            key in self._state.tables and case.job.config_matches_workload and not config.boolean("ignoremanifest")
        )
        if key not in self._state.tables:
            self._state.loads += 1
            self._state.tables[key] = SweepOwnedTable(self._state.loads, "loading")
        config = config_for_load(self._config_with_table(config, self._save_table_state(key, "loading")))
        if not case.job.workload.operation_names(Phase.LOAD):
            return
        if can_resume and isinstance(database, IsolatedPlugin):  # only this process could read the load's progress
            await self._drop_table_on_server(case, config)
        elif can_resume:
            try:
                with suppress(LoadAlreadyComplete):
                    await self._populate_table(case, await asyncio.to_thread(build_resume_job, database, config))
            except UsageError as error:  # the sweep owns the table, so it may drop it
                self._notify(f"its load cannot be continued, so it begins again ({error})")
                await self._drop_table_on_server(case, config)
            else:
                return
        await self._populate_table(case, Job.from_config("load", database, config))

    async def _populate_table(self, case: SweepCase, job: Job) -> None:
        records = phase_plans(job, load_first=False)[-1].max_operations or 0
        place = "" if _may_never_create_table(case) else f" into the {_describe_tables(case, job.workload.table)}"
        self._notify(f"loading {records:,} records{place}")
        document = await self._run_job(job)
        if script_errors := select_user_script_errors(document.headlines):
            raise ScriptError(script_errors, job.config.files)
        if (error := most_severe_error(document)) is not None:
            raise type(error)(f"its table was not loaded: {error}")

    def _save_table_state(self, key: str, state: str) -> SweepOwnedTable:
        """Save a table's state (``loading``, ``ready`` or ``changed``) in the progress file, ``sweep.json``.

        Call this before modifying the table, so that the file never lists a modified table as ``ready`` after a crash.
        """
        table = self._state.tables[key] = SweepOwnedTable(self._state.tables[key].number, state)
        self._folder.save()
        return table

    def _config_with_table(self, config: Config, table: SweepOwnedTable) -> Config:
        return with_default_table(config, self._state.table_name(table), _SWEEP_NAME_IN_MESSAGES)


def _may_never_create_table(case: SweepCase) -> bool:
    """Whether this is a scenario without tables of its own. Only its key-value calls would use the sweep's table."""
    has_own_tables = case.hardcoded_table_names or case.may_create_undeclared_tables
    return make_data_lifecycle(case.config).are_record_keys_unknown and not has_own_tables


def _describe_tables(case: SweepCase, table: str) -> str:
    """Return the words for a run's tables in a progress message, such as "table sweep_1" in "dropping the table
    sweep_1".

    If a scenario script creates its own tables, ``table`` is not their name, so return "scenario's tables".
    """
    return (
        "scenario's tables"
        if case.hardcoded_table_names or case.may_create_undeclared_tables
        else f"table {printable(table)}"
    )
