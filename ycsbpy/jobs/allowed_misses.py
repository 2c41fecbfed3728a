"""Finds out how many records a run may miss if the user has not set ``allowmisses``.

A phase's plan allows 1 %, unless the workload declares its misses. None may be missing if a complete load of ours has
written all that the run asks for, and nothing can have deleted, expired, evicted or not yet replicated them. The
database is asked only after a phase that had misses.
"""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.config.settings import allowed_misses
from ycsbpy.config.values import AllowedErrors
from ycsbpy.drivers.abilities import count_evictions
from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.participant import Participant
from ycsbpy.measure.call_counts import count_missing_rows, sends_deletes
from ycsbpy.measure.count_types import Accounting
from ycsbpy.measure.facts import count_misses, facts_of, has_misses, with_facts, with_observed
from ycsbpy.measure.problems import ProblemKind, make_problem
from ycsbpy.ops import OpKind, Phase
from ycsbpy.tables.checks.loaded_records import are_all_records_loaded, has_known_keys
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.progress.deletes import record_untracked_deletes
from ycsbpy.workload.base import declares_finds_all, hooks_of

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.phase_runner import PhaseRunner, RunPhaseArguments
    from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
    from ycsbpy.workload.trace import ReplayWorkload

_TIMEOUT_S = 5.0
_DELETES = {OpKind.DELETE.name, OpKind.BATCH_DELETE.name}
_INSERTS = {OpKind.INSERT.name, OpKind.BATCH_INSERT.name}
_READS = {OpKind.READ.name, OpKind.READ_MODIFY_WRITE.name, OpKind.SCAN.name}
_ADVICE_FOR_CLASSES = (
    "load the table first, with a recordcount that covers all keys; if the workload is meant to miss, "
    "give its class finds_all = False, or write -p allowmisses=100%"
)


class MissWatcher(Participant):
    """Attaches the allowed misses to a run's summary."""

    async def surround_phase(self, run: PhaseRunner, request: RunPhaseArguments) -> Summary:
        summary = await run(request)
        job = self.running.job
        if job.needs_existing_data:  # it checks its records
            return summary
        adapter = adapt(request.workload)
        found, sampled = hooks_of(adapter.workload).records_left or (0, 0)
        has_deleted = sends_deletes(summary.calls) or not _DELETES.isdisjoint(summary.by_kind)
        if not has_misses(summary) and found == sampled:
            summary = _with_limits(summary, allowed_misses=None)  # so the limit of the shards that missed decides
        elif adapter.trace is not None:
            summary = await self._judge_replay(adapter.trace, summary)
        else:
            summary = await self._judge_run(adapter, summary, has_deleted=has_deleted)
        if has_deleted or (job.config.integer("tikv.ttl") and job.may_write):
            await self._tell_later_runs()
        return summary

    @property
    def _has_default_limit(self) -> bool:
        return self.running.job.config.value("allowmisses") is None

    async def _judge_run(self, adapter: WorkloadAdapter, summary: Summary, *, has_deleted: bool) -> Summary:
        if facts_of(summary).limits.allowed_misses is None:
            return summary
        if not declares_finds_all(adapter.workload):
            summary = _with_limits(summary, miss_advice=_ADVICE_FOR_CLASSES)
        if self._has_default_limit and await self._must_all_exist(adapter, summary):
            summary = _with_limits(summary, allowed_misses=AllowedErrors())
        found, sampled = hooks_of(adapter.workload).records_left or (0, 0)
        limits = facts_of(summary).limits
        if not limits.allows_misses(sampled - found, sampled):
            if not limits.allows_misses(*count_missing_rows(summary.calls)):  # the run's own count says enough
                return summary
            advice = "load the table again with -p dropdata=true"
            text = f"{sampled - found:,} of {sampled:,} sampled rows are missing; {advice}"
            return with_observed(summary, make_problem(ProblemKind.ROWS_NOT_FOUND, text))
        if self._has_default_limit and has_deleted and sampled and await self._have_clients_raced(adapter, summary):
            return _with_limits(summary, allowed_misses=None)
        return summary

    async def _have_clients_raced(self, adapter: WorkloadAdapter, summary: Summary) -> bool:
        """Whether a scenario has only missed rows that another client had deleted, and was about to insert again."""
        if summary.clients == 1 and self.running.job.settings.shard.is_unsharded:
            return False
        try:
            found, sampled = await hooks_of(adapter.workload).sample_loaded_rows(self.running.driver)
        except ClusterError:
            return False
        return allowed_misses(self.running.job.config).allows(sampled - found, sampled)

    async def _judge_replay(self, trace: ReplayWorkload, summary: Summary) -> Summary:
        explanation = advice = trace.explain_misses()
        if self._has_default_limit:
            summary = _with_limits(summary, allowed_misses=await self._find_limit_of_replay(trace, summary))
        limits = facts_of(summary).limits
        if limits.has_too_many_misses(summary.by_kind):
            if trace.is_preloaded:
                advice = f"the limit is {limits.allowed_misses}; the table may have lost preloaded records"
            return _with_limits(summary, miss_advice=f"{advice}; -p allowmisses=100% accepts any misses")
        if not summary.accounting.not_found:
            return summary
        text = f"{summary.accounting.not_found:,} of {summary.accounting.done:,} operations; {explanation}"
        return with_observed(summary, make_problem(ProblemKind.RECORDS_NOT_FOUND, text, is_warning=True))

    async def _find_limit_of_replay(self, trace: ReplayWorkload, summary: Summary) -> AllowedErrors:
        """Allow the misses that the trace explains. If it is unknown which records exist, allow any but all."""
        job, ended = self.running.job, summary.accounting
        is_predictable = trace.is_preloaded and _has_followed_trace(job, summary)
        if job.config.integer("tikv.ttl") or (not is_predictable and _has_found_records(summary)):
            return AllowedErrors(percent=100)
        operations = (ended.done + ended.dropped) * job.settings.shard.count
        is_repeated = bool(job.settings.warmup_seconds)
        explained = await asyncio.to_thread(trace.count_possible_misses, operations, is_repeated=is_repeated)
        has_skipped = explained and summary.stopped_by  # the operations that still waited for their key
        if is_predictable and (has_skipped or await self._may_server_lack_records()):
            explained += count_misses(summary.by_kind)[1] // 100
        return AllowedErrors(explained)

    async def _tell_later_runs(self) -> None:
        """Record that records of the load may be gone through this run."""
        table = self.running.table
        if table is not None and has_known_keys(table, self.running.job.workload):
            await record_untracked_deletes(table)

    async def _must_all_exist(self, adapter: WorkloadAdapter, summary: Summary) -> bool:
        workload, kinds = adapter.workload, summary.by_kind.keys()
        if not (declares_finds_all(workload) or hooks_of(workload).samples_loaded_rows):
            return False
        # Only the native generator waits for the response to an insert before it asks for the record.
        if kinds & _DELETES or (kinds & _INSERTS and workload.native_source is None):
            return False
        try:
            async with asyncio.timeout(_TIMEOUT_S):
                are_all_loaded = await self._are_all_loaded(adapter)
        except ClusterError, TimeoutError:
            return False
        return are_all_loaded and not await self._may_server_lack_records()

    async def _are_all_loaded(self, adapter: WorkloadAdapter) -> bool:
        table = self.running.table
        if table is None:
            return self.running.is_database_new
        return await are_all_records_loaded(self.running.job, table, adapter)

    async def _may_server_lack_records(self) -> bool:
        """Whether the server may have evicted records, or a replica may not have got them yet."""
        database = database_of(self.running.driver)
        try:
            async with asyncio.timeout(_TIMEOUT_S):
                return await count_evictions(database) != {} or await database.may_read_stale_data()
        except ClusterError, TimeoutError:
            return True


def _with_limits(summary: Summary, **limits: Any) -> Summary:
    return with_facts(summary, limits=replace(facts_of(summary).limits, **limits))


def _has_followed_trace(job: Job, summary: Summary) -> bool:
    """Whether all records were inserted and deleted as in the trace. Shards do not keep its order."""
    inserts = summary.by_kind.get(OpKind.INSERT.name, Accounting())
    has_skipped = summary.accounting.dropped and job.settings.catch_up != "burst"
    if has_skipped or inserts.failed or inserts.unknown or not job.settings.shard.is_unsharded:
        return (_INSERTS | _DELETES).isdisjoint(job.workload.operation_names(Phase.RUN))
    return True


def _has_found_records(summary: Summary) -> bool:
    """Whether a replay has found any record. Reads tell best, because many databases update or delete blindly."""
    kinds = summary.by_kind.keys()
    telling = kinds & _READS or kinds - _INSERTS - _DELETES
    return not telling or sum(summary.by_kind[kind].ok for kind in telling) > summary.empty_reads
