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
from ycsbpy.ops import OpKind
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.metadata.load_parts import first_unwritten_record
from ycsbpy.tables.metadata.manifest import DELETES_METADATA_KEY
from ycsbpy.tables.progress.checkpoints import read_checkpoints
from ycsbpy.tables.progress.deletes import record_untracked_deletes
from ycsbpy.tables.state import LoadStatus, read_table_state

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.jobs.running_job import RunningJob
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
    from ycsbpy.tables.metadata.manifest import Manifest
    from ycsbpy.tables.table import BenchmarkTable

_TIMEOUT_S = 5.0
_DELETES = {OpKind.DELETE.name, OpKind.BATCH_DELETE.name}
_INSERTS = {OpKind.INSERT.name, OpKind.BATCH_INSERT.name}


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
        adapter = adapt(request.workload)
        found, sampled = adapter.records_left or (0, 0)
        if not has_misses(summary) and found == sampled:
            return summary
        if adapter.must_find_rows(config, self.table):
            limits = replace(limits, allowed_misses=allowed_misses(config))
        is_default = limits.allowed_misses is not None and config.value("allowmisses") is None
        if is_default and await self._must_all_exist(adapter, summary):
            limits = replace(limits, allowed_misses=AllowedErrors())
        if not limits.allows_misses(sampled - found, sampled):
            text = f"{sampled - found:,} of {sampled:,} sampled rows are missing; load the table again"
            self.running.problems.append(make_problem(ProblemKind.ROWS_NOT_FOUND, text))
        return with_facts(summary, limits=limits)

    async def _tell_later_runs(self) -> None:
        """Record that records of the load may be gone through this run."""
        if self.table is not None and self._has_known_keys(self.table.dataset_manifest):
            await record_untracked_deletes(self.table)

    def _has_known_keys(self, manifest: Manifest | None) -> bool:
        """Whether runs ask only for keys of this load."""
        if manifest is None:
            return False
        return not manifest.is_from_scenario or self.running.job.adapter.asks_only_for_loaded_rows

    async def _must_all_exist(self, adapter: WorkloadAdapter, summary: Summary) -> bool:
        if not _INSERTS.isdisjoint(summary.by_kind) and adapter.may_ask_for_own_inserts:
            return False
        try:
            async with asyncio.timeout(_TIMEOUT_S):
                return await self._are_all_loaded(adapter) and not await self._may_server_lack_records()
        except ClusterError, TimeoutError:
            return False

    async def _are_all_loaded(self, adapter: WorkloadAdapter) -> bool:
        """Whether a load has written all records of the run, and no run has deleted any, not even meanwhile."""
        job, table = self.running.job, self.table
        if table is None:
            return self.is_preloaded and adapter.workload.finds_all
        manifest = table.dataset_manifest
        if manifest is None or manifest.ttl or not self._has_known_keys(manifest):
            return False
        if not (job.config_matches_workload and manifest.matches_workload(job.config)):
            return False
        with force_leader_reads():
            if DELETES_METADATA_KEY in await table.catalog.notes(table.name):
                return False
        if manifest.is_from_scenario:
            return (await read_table_state(table, job.config, inspect_tables=False)).status is LoadStatus.COMPLETE
        parts = read_checkpoints(table, job.config, manifest.data_generation_properties).values()
        records = adapter.requested_records(job.config)
        return first_unwritten_record(filter(None, parts), records.start) >= records.stop

    async def _may_server_lack_records(self) -> bool:
        """Whether the server may have evicted records, or a replica may not have got them yet."""
        database = database_of(self.driver)
        return await database.count_evictions() != {} or await database.may_read_stale_data()
