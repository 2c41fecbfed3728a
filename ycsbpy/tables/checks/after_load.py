"""Checks at the end of a load that the database still has the records that it acknowledged.

Normally only a small sample is read. After signs of a restart or failover, or if a sampled record is missing, the lost
records are located, counted, and recorded for ``--resume``.
"""

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.runner.run_problems import CACHE_MISSES_HINT
from ycsbpy.tables.checks.before_run import are_missing_records_allowed
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.metadata.manifest import is_set_by_user
from ycsbpy.tables.progress.outage import retry_after_outage
from ycsbpy.tables.progress.repair import records_have_ttl
from ycsbpy.tables.records.lookup import estimate_missing_fraction
from ycsbpy.tables.records.lost_records import (
    AcknowledgedRecords,
    DataLossScanner,
    LostRecords,
    can_map_record_number_to_key,
    intact_records_needed_to_end_scan,
)

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.measure.summary import Summary
    from ycsbpy.tables.heartbeat import Heartbeat
    from ycsbpy.tables.job_view import ReadOnlyJobView
    from ycsbpy.tables.progress.checkpointer import Checkpointer
    from ycsbpy.tables.table import BenchmarkTable


_RECORD_SPOT_CHECK_TIMEOUT_S = 10.0
_MAX_LOST_RECORD_SEARCHES = 2
_REPLICA_LAG_RETRY_DELAYS_S = (0.0, 0.5, 2.0)
"""The delay before each attempt to read back a sample of the loaded records. Several attempts are needed, because a
proxy may send reads to a lagging replica."""


class PostLoadCheck:
    """Checks after a load that the database still has the records that it acknowledged.

    Call ``run``, and then ``data_loss_problem`` for the result. If ``run`` was cancelled, the result covers the losses
    found so far.
    """

    def __init__(
        self,
        job: ReadOnlyJobView,
        driver: Driver | SyncDriver,
        table: BenchmarkTable,
        checkpointer: Checkpointer,
        summary: Summary,
    ) -> None:
        self._job, self._driver, self._table, self._checkpointer = job, driver, table, checkpointer
        self._is_complete = summary.accounting.ok == summary.accounting.planned
        self._has_errors = bool(summary.errors or (summary.attempts and "timeout" in summary.attempts.failed))
        self._missing_fraction = 0.0
        self._lost_records = LostRecords()
        self._why_unchecked = "the command was stopped"

    async def run(self, heartbeat: Heartbeat, notify: Callable[[str], None]) -> None:
        job, table = self._job, self._table
        if self._checkpointer.is_unverifiable:
            await heartbeat.check_table_metadata_is_intact()
            if self._is_complete:
                await self._checkpointer.recover()
            return
        if self._checkpointer.is_multi_step_load:  # the batch log is read when all workers have finished
            self._why_unchecked = ""
            return
        if table.is_lost or records_have_ttl(job.config, job.workload):
            return
        if self._is_complete:
            with suppress(ClusterError, TimeoutError):  # the phase itself reports what is wrong with the database
                async with asyncio.timeout(_RECORD_SPOT_CHECK_TIMEOUT_S):
                    await self._sample_loaded_records()
        if table.failover_watch is None:
            return
        await heartbeat.check_table_metadata_is_intact()
        try:
            if not table.is_lost and (
                self._missing_fraction or self._has_errors or table.failover_watch.possibly_lost_ranges
            ):
                await self._search_lost_records(notify)
            self._why_unchecked = ""
        except ClusterError as error:
            self._why_unchecked = str(error)
        finally:
            if not self._checkpointer.has_batch_log:
                table.failover_watch = None

    async def _sample_loaded_records(self) -> None:
        part = self._checkpointer.load_range
        written = range(part.record_at_offset(0), part.end, part.shards * part.batch)
        for pause_s in _REPLICA_LAG_RETRY_DELAYS_S:
            await asyncio.sleep(pause_s)
            self._missing_fraction = await estimate_missing_fraction(self._driver, self._job.workload, written) or 0.0
            if not self._missing_fraction or self._are_missing_records_tolerated(
                self._missing_fraction * len(written), len(written)
            ):
                self._missing_fraction = 0.0
                return

    async def _search_lost_records(self, notify: Callable[[str], None]) -> None:
        job, checkpointer, failover_watch = self._job, self._checkpointer, self._checkpointer.failover_watch
        earlier = await adapt(job.workload).undeleted_ranges(self._driver, self._table, checkpointer.previously_loaded)
        records = AcknowledgedRecords(checkpointer.load_range, [*earlier, *failover_watch.inserted_record_ranges()])
        if checkpointer.has_batch_log:
            await self._detect_lost_insert_batches(records, notify)
            return

        async def find_holes() -> None:
            search = DataLossScanner(
                self._driver, job.workload, records, intact_records_needed_to_end_scan(job.settings), notify
            )
            self._lost_records = search.lost
            await search.find_all(failover_watch.possibly_lost_ranges)

        for _ in range(_MAX_LOST_RECORD_SEARCHES):  # a failover during the search can lose records that were just read
            servers_lost = failover_watch.server_loss_count
            await self._run_verification_query(find_holes, notify)
            if servers_lost == failover_watch.server_loss_count:
                break
        await checkpointer.save_lost_record_ranges(self._lost_records.ranges)

    async def _run_verification_query[T](self, call: Callable[[], Awaitable[T]], notify: Callable[[str], None]) -> T:
        """Run a query that verifies the loaded data, and return its result.

        The query is retried after a database outage only if all inserts of the load succeeded.
        """
        return await (retry_after_outage(call, self._table, self._job.config, notify) if self._is_complete else call())

    async def _detect_lost_insert_batches(self, records: AcknowledgedRecords, notify: Callable[[str], None]) -> None:
        """Find acknowledged records that the database has lost, and rewind the load's saved progress to the first one.

        Each batch of records commits together with a row in a log table, so a missing log row reveals a lost batch. If
        that table cannot be read, rewind to the start.
        """
        checkpointer = self._checkpointer
        proven_until = checkpointer.load_range.first
        try:
            log = await self._run_verification_query(self._table.read_log_of_loaded_batches, notify)
            assert log is not None
            for hole in filter(
                None,
                map(
                    records.positions_among_acked_records,
                    log.unloaded_ranges(range(checkpointer.previously_loaded.start, checkpointer.load_range.end)),
                ),
            ):
                self._lost_records.ranges.append(
                    range(records.index_to_record_number(hole[0]), records.index_to_record_number(hole[-1]) + 1)
                )
                self._lost_records.missing_count += len(hole)
            proven_until = self._lost_records.ranges[0].start if self._lost_records else checkpointer.load_range.end
        finally:
            if proven_until < checkpointer.load_range.end:
                await checkpointer.rewind_to(proven_until)

    def _are_missing_records_tolerated(self, missing: float, count: int) -> bool:
        return is_set_by_user(self._job.config, "allowmisses") and are_missing_records_allowed(
            self._job, missing, count
        )

    def data_loss_problem(self) -> Problem | None:
        """Return the problem to report if records were lost or could not be checked, or ``None``."""
        job, table, part = self._job, self._table, self._checkpointer.load_range
        if self._checkpointer.is_unverifiable:
            if table.is_lost or not self._checkpointer.is_data_loss_suspected:
                return None
            text = "connections broke, so acknowledged records may be gone, and this load cannot prove that none is"
            remedy = self._checkpointer.advice("repeats them")
            return make_problem(ProblemKind.LOAD_NOT_CHECKED, f"{text}; {remedy}")
        if table.is_lost or records_have_ttl(job.config, job.workload):
            return None
        failover_watch = self._checkpointer.failover_watch
        is_disturbed = failover_watch.server_loss_count > 0 or failover_watch.has_lost_metadata
        if self._lost_records:
            self._lost_records.is_count_exact &= not self._why_unchecked
            text = f"{self._lost_records}; {self._checkpointer.advice('writes what is missing')}"
            is_allowed = self._are_missing_records_tolerated(
                self._lost_records.missing_count, part.offset_of_record(part.end)
            )
            return make_problem(
                ProblemKind.RECORDS_LOST,
                text if is_disturbed else f"{text}; {CACHE_MISSES_HINT}",
                is_warning=is_allowed,
            )
        if self._missing_fraction and (table.is_evictable or (self._why_unchecked and not is_disturbed)):
            text = (
                f"{self._missing_fraction:.0%} of a sample of the acknowledged records are gone; load the table again"
            )
            return make_problem(ProblemKind.RECORDS_LOST, f"{text}, or {CACHE_MISSES_HINT}")
        return self._problem_if_data_not_verified() if is_disturbed and not table.is_evictable else None

    def _problem_if_data_not_verified(self) -> Problem | None:
        """Return the error to report if connections broke during the load and ycsbpy could not verify that no records
        were lost; otherwise ``None``."""
        text = "connections broke, so acknowledged records may be gone"
        has_load_failed = not self._is_complete
        if not can_map_record_number_to_key(self._job.workload) and not self._checkpointer.has_batch_log:
            first = self._checkpointer.load_range.record_at_offset(0)
            if all(
                span.stop <= first + 1
                for span in self._checkpointer.failover_watch.possibly_lost_ranges.written_during_outages
            ):
                return None  # nothing had been acknowledged yet
            remedy = self._checkpointer.advice("repeats the steps from there")
            return make_problem(
                ProblemKind.LOAD_NOT_CHECKED,
                f"{text}, and this workload cannot look them up; {remedy}",
                is_warning=has_load_failed,
            )
        if not self._why_unchecked or self._checkpointer.is_data_loss_suspected:  # the load has said why it stops
            return None
        text = f"{text}, and they were not read ({self._why_unchecked}); {self._checkpointer.advice('looks for them')}"
        return make_problem(ProblemKind.LOAD_NOT_CHECKED, text, is_warning=has_load_failed)
