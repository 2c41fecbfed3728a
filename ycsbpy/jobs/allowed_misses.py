"""Finds out how many records a run may miss if the user has not set ``allowmisses``.

None may be missing if a complete load of ours has written all that the run asks for, and nothing can have deleted,
expired, evicted or not yet replicated them. The database is asked only after a phase that had misses.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.config.settings import allowed_misses
from ycsbpy.config.values import AllowedErrors
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import ClusterError
from ycsbpy.measure.call_counts import sends_deletes
from ycsbpy.measure.facts import facts_of, has_misses, with_facts
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.ops import OpKind, Phase
from ycsbpy.scenario.load_config import DataLoadingConfig
from ycsbpy.tables.metadata.load_parts import ShardLoadRange, first_unwritten_record
from ycsbpy.tables.metadata.manifest import DELETES_METADATA_KEY
from ycsbpy.tables.progress.checkpoints import read_checkpoints
from ycsbpy.tables.progress.deletes import record_untracked_deletes
from ycsbpy.tables.state import LoadStatus, read_table_state
from ycsbpy.workload.core import CoreWorkload, initial_record_range

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.tables.metadata.manifest import Manifest
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_TIMEOUT_S = 5.0
_DELETES = {OpKind.DELETE.name, OpKind.BATCH_DELETE.name}
_INSERTS = {OpKind.INSERT.name, OpKind.BATCH_INSERT.name}
_DISTRIBUTIONS_OF_LOADED_RECORDS = ("uniform", "hotspot", "sequential")
"""These never ask for a record that the run has inserted."""
_DISTRIBUTIONS_FROM_THE_END = ("latest", "exponential")


@dataclass(frozen=True, slots=True)
class MissWatcher:
    """Attaches the allowed misses to a run's summary. ``is_preloaded`` says that the job has filled a new database."""

    running: RunningJob
    driver: DriverBase
    table: BenchmarkTable | None
    is_preloaded: bool

    async def run(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        summary = await run(request)
        if self.running.job.command == "load" or self.running.job.needs_existing_data:  # they check their records
            return summary
        config, limits = self.running.job.config, facts_of(summary).limits
        has_deleted = sends_deletes(summary.calls) or not _DELETES.isdisjoint(summary.by_kind)
        if has_deleted or (config.integer("tikv.ttl") and self.running.job.may_write):
            await self._tell_later_runs()
            return summary
        found, sampled = getattr(request.workload, "_ycsbpy_records_left", ()) or (0, 0)
        if not has_misses(summary) and found == sampled:
            return summary
        if isinstance(config, DataLoadingConfig) and self._must_find_rows(config):
            limits = replace(limits, allowed_misses=allowed_misses(config))
        is_default = limits.allowed_misses is not None and config.value("allowmisses") is None
        if is_default and await self._must_all_exist(request.workload, summary):
            limits = replace(limits, allowed_misses=AllowedErrors())
        if not limits.allows_misses(sampled - found, sampled):
            text = f"{sampled - found:,} of {sampled:,} sampled rows are missing; load the table again"
            self.running.problems.append(make_problem(ProblemKind.ROWS_NOT_FOUND, text))
        return with_facts(summary, limits=limits)

    async def _tell_later_runs(self) -> None:
        """Record that records of the load may be gone through this run."""
        if self.table is not None and _has_known_keys(self.table.dataset_manifest):
            await record_untracked_deletes(self.table)

    def _must_find_rows(self, config: DataLoadingConfig) -> bool:
        """Whether a scenario's missing rows count. Another tool's tables can have gaps."""
        from ycsbpy.scenario.traits import param_selecting_existing_tables

        job, scenario = self.running.job, config.scenario
        shrinking = scenario._traits.operations_that_delete_rows  # noqa: SLF001  ours
        if any(name in shrinking for name in job.workload.operation_names(Phase.RUN)):
            return False
        if config.value("allowmisses") is not None:
            return True
        lacks_load = self.table is not None and self.table.uses_metadata and self.table.dataset_manifest is None
        return job.workload.needs_load and not (lacks_load or param_selecting_existing_tables(scenario, config))

    async def _must_all_exist(self, workload: Workload, summary: Summary) -> bool:
        if not _INSERTS.isdisjoint(summary.by_kind) and _may_ask_for_own_inserts(workload):
            return False
        try:
            async with asyncio.timeout(_TIMEOUT_S):
                return await self._are_all_loaded(workload) and not await self._may_server_lack_records()
        except (ClusterError, TimeoutError):
            return False

    async def _are_all_loaded(self, workload: Workload) -> bool:
        """Whether a load has written all records of the run, and no run has deleted any, not even meanwhile."""
        job, table = self.running.job, self.table
        if table is None:
            return self.is_preloaded and workload.finds_all
        manifest = table.dataset_manifest
        if manifest is None or manifest.ttl or not _has_known_keys(manifest):
            return False
        if not (job.config_matches_workload and manifest.matches_workload(job.config)):
            return False
        with force_leader_reads():
            if DELETES_METADATA_KEY in await table.catalog.notes(table.name):
                return False
        if manifest.is_from_scenario:
            return (await read_table_state(table, job.config, inspect_tables=False)).status is LoadStatus.COMPLETE
        parts = read_checkpoints(table, job.config, manifest.data_generation_properties).values()
        records = self._requested_records(workload)
        return first_unwritten_record(filter(None, parts), records.start) >= records.stop

    def _requested_records(self, workload: Workload) -> range:
        config = self.running.job.config
        if not isinstance(workload, CoreWorkload):
            wanted = ShardLoadRange.from_config(config)
            return range(wanted.first, wanted.end)
        if workload.settings.requestdistribution in _DISTRIBUTIONS_FROM_THE_END:
            return range(workload.settings.recordcount)
        return initial_record_range(workload)

    async def _may_server_lack_records(self) -> bool:
        """Whether the server may have evicted records, or a replica may not have got them yet."""
        database = database_of(self.driver)
        return await database.count_evictions() != {} or await database.may_read_stale_data()


def _has_known_keys(manifest: Manifest | None) -> bool:
    """Whether runs ask only for keys of this load. Among the scenarios that count missing rows, ``oltp`` does."""
    return manifest is not None and (not manifest.is_from_scenario or manifest.workload == "scenario oltp")


def _may_ask_for_own_inserts(workload: Workload) -> bool:
    if not isinstance(workload, CoreWorkload) or workload.native_source is None:
        return True
    return workload.settings.requestdistribution not in _DISTRIBUTIONS_OF_LOADED_RECORDS
