"""Loads a scripted workload's tables in batches of ``batch.size`` records. Each batch is measured as one operation.

On an SQL server, a batch is one transaction with multi-row inserts. After conflicts, it is split into smaller
transactions.

Each transaction also saves its record range in a progress table, the *batch log*. Retries and ``--resume`` read that
table to skip committed records. This prevents duplicates even in tables without a unique key.
"""
# ruff: noqa: SLF001  these parts of Db are hidden from users

from __future__ import annotations

import itertools
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import OperationRngFactory, RecordRangeLoader
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.measure.skipped_records import SKIPPED_RECORDS_COUNTER_NAME
from ycsbpy.ops import Outcome, Phase
from ycsbpy.scenario.db import raise_unhandled_errors
from ycsbpy.scenario.expected import match_expected_error
from ycsbpy.scenario.step_executor import ScriptedOperationExecutor

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator

    from ycsbpy._native.workload import Draw
    from ycsbpy.drivers.scenario_tables import CommittedBatchLog
    from ycsbpy.scenario.db import Db, TableHandle
    from ycsbpy.scenario.definition import AsyncUserFunction, RegisteredFunction

_MAX_BATCH_RECORDS = 1000
_MIN_BATCHES_PER_LOAD = 256
_TXN_SHRINK_FACTOR_ON_CONFLICT = 8
_COMMITS_BEFORE_TXN_SIZE_DOUBLES = 100
"""A load makes its transactions smaller after a conflict. After this many conflict-free transactions, it doubles their
size again."""
_MAX_TXN_SIZE_HALVINGS = 4
"""Each retry of a failed batch halves the records per transaction, up to this many times. Smaller transactions are less
likely to time out."""


def default_records_per_batch(recordcount: int) -> int:
    """Return the default number of records per batch for a load of ``recordcount`` records.

    A load with few records gets small batches, for two reasons: every client should have work, and one "record" may be
    a lot of data, such as a whole TPC-C warehouse.
    """
    return max(1, min(_MAX_BATCH_RECORDS, recordcount // _MIN_BATCHES_PER_LOAD))


def _with_insert_buffering(load_batch: AsyncUserFunction) -> AsyncUserFunction:
    """Wrap a batch-loading function so that its inserts are combined, if the session can do so, as MongoDB's can."""

    async def with_merged_inserts(db: Db, draw: Draw) -> None:
        session = db._session
        if not hasattr(session, "start_buffering_inserts"):
            await load_batch(db, draw)
            return
        session.start_buffering_inserts()
        await load_batch(db, draw)
        await db._measure_db_request(session.flush_buffered_inserts())

    return with_merged_inserts


@dataclass(slots=True)
class _BatchRetryState:
    """The retry state of a batch that has not succeeded yet."""

    first_record_of_last_txn: int
    """The record number at which the most recent transaction started. A batch may be split into several
    transactions."""
    attempt_count: int = 0


@dataclass(slots=True)
class BatchLoader:
    """Loads records in batches, by calling a user's data-loading function for each record. Each batch is measured as
    one operation, and is identified by its first record number."""

    record_range: range
    batch_size: int
    seed: int
    record_number_offset: int
    """The number of records that the script's earlier data-loading functions write. It is added to record numbers when
    progress is saved, to keep them unique across functions."""
    committed_batch_log: CommittedBatchLog | None
    before_batch: Callable[[], Awaitable[None]]
    check_prerequisites: Callable[[], Awaitable[None] | None] = lambda: None
    """Returns a check that must pass before a transaction begins or commits, if one is due."""
    _retry_state_by_batch: dict[int, _BatchRetryState] = field(default_factory=dict)
    _txns_since_conflict: int = 0
    max_transaction_records: int = field(init=False)
    """The current limit on records per transaction, shared by all clients.

    Each conflict lowers the limit, because transactions that load fewer records are less likely to deadlock on shared
    rows.
    """

    def __post_init__(self) -> None:
        self.max_transaction_records = self.batch_size

    def make_batch_insert_executor(
        self, step: RegisteredFunction, function: AsyncUserFunction, table: TableHandle
    ) -> ScriptedOperationExecutor:
        """Return an executor that loads one batch per operation. It calls the user's ``function`` once for each record
        in the batch."""
        source = OperationRngFactory(self.seed, Phase.LOAD)

        async def load_record(db: Db, number: int, batch_draw: Draw) -> None:
            await function(db, source.rng_for_operation(number, same_time_as=batch_draw))

        async def in_transactions(db: Db, draw: Draw) -> None:
            await self.before_batch()
            if check := self.check_prerequisites():
                await db._measure_db_request(check)
            attempts = self._retry_state_by_batch.setdefault(draw.number, _BatchRetryState(draw.number))
            retries, attempts.attempt_count = attempts.attempt_count, attempts.attempt_count + 1
            batch, log, max_records = (
                self._records_in_batch(draw.number),
                self.committed_batch_log,
                self.batch_size,
            )
            if retries and log is not None:
                log = await db._measure_db_request(
                    self._reread_progress_after_txn_ends(db._session, log, attempts.first_record_of_last_txn)
                )
                max_records = max(1, self.batch_size >> min(retries, _MAX_TXN_SIZE_HALVINGS))
            for missing in self._uncommitted_ranges(batch, log):
                rest = missing
                while rest:
                    attempts.first_record_of_last_txn = rest.start
                    attempt = partial(self._attempt_transaction, function, draw, rest[:max_records], itertools.count())
                    rest = rest[await db._wrap_with_error_tracking(db._run_transaction(attempt, (), mode), 1) :]
            del self._retry_state_by_batch[draw.number]
            if skipped := len(batch) - sum(map(len, self._uncommitted_ranges(batch, self.committed_batch_log))):
                db.count(SKIPPED_RECORDS_COUNTER_NAME, skipped)

        async def one_by_one(db: Db, draw: Draw) -> None:
            is_transaction = bool(step.transaction) and not table.is_raw_kv_mode
            for number in self._records_in_batch(draw.number):
                if is_transaction:
                    options = table.transaction_options(step.transaction)
                    await db._wrap_with_error_tracking(db._run_transaction(load_record, (number, draw), options), 1)
                else:
                    await load_record(db, number, draw)
                raise_unhandled_errors(db)

        if table.has_session_per_client and table.backend.supports_multi_row_inserts:
            mode = {**table.transaction_options(step.transaction or True), "is_bulk_load": True}
            load_batch: AsyncUserFunction = in_transactions
        else:
            load_batch = _with_insert_buffering(one_by_one)
        return ScriptedOperationExecutor(replace(step, transaction=False), load_batch, table, self.seed, Phase.LOAD)

    async def _attempt_transaction(
        self,
        function: AsyncUserFunction,
        batch_draw: Draw,
        records: range,
        earlier_attempts: Iterator[int],
        db: Db,
    ) -> int:
        """Load as many of ``records`` as fit in the current transaction, and return their number."""
        self._txns_since_conflict += 1
        if next(earlier_attempts):
            self._txns_since_conflict = 0
            self.max_transaction_records = max(1, self.max_transaction_records // _TXN_SHRINK_FACTOR_ON_CONFLICT)
        elif self._txns_since_conflict % _COMMITS_BEFORE_TXN_SIZE_DOUBLES == 0:
            self.max_transaction_records = min(self.batch_size, 2 * self.max_transaction_records)
        transaction = db._session
        try:
            if self.committed_batch_log is not None:
                transaction.sql(
                    *self.committed_batch_log.sql_to_mark_batch_started(self.record_number_offset + records.start)
                ).close()
                transaction.end_record()
            count = await RecordRangeLoader(db, function, batch_draw, records, self)
            await db._measure_db_request(
                self._flush_and_save_progress(transaction, _shift_range(records[:count], self.record_number_offset))
            )
        except Exception as error:
            transaction.attach_source_line(db._unhandled_db_error or error)
            raise
        return count

    async def _flush_and_save_progress(self, transaction: Any, records: range) -> None:
        """Send the buffered inserts, and log in the same transaction which records they cover, so that a resumed load
        can skip those records."""
        await transaction.flush_inserts()
        if check := self.check_prerequisites():
            await check
        if (
            self.committed_batch_log is not None
            and not (await transaction.sql(*self.committed_batch_log.sql_to_mark_batch_done(records))).changed
        ):
            raise UsageError("a statement has rolled back a batch of the load; leave transactions to ycsbpy")

    def _records_in_batch(self, first_record: int) -> range:
        return range(first_record, min(first_record + self.batch_size, self.record_range.stop))

    async def _reread_progress_after_txn_ends(
        self, session: Any, log: CommittedBatchLog, first_record: int
    ) -> CommittedBatchLog:
        """Wait for a failed transaction to end on the server, and then read which batches are committed.

        The wait is needed because a transaction can still commit after the client has timed out. The failed transaction
        inserted a row for ``first_record`` into the progress table. This method inserts the same row, which blocks on
        the row lock, and then rolls back.
        """
        transaction = session.begin()
        try:
            await transaction.sql(*log.sql_to_mark_batch_started(self.record_number_offset + first_record))
        except StatementError as error:
            if not match_expected_error(error, frozenset({"duplicate_key"})):
                raise
        finally:
            await transaction.rollback()
        try:
            log = await log.reload()
        except ClusterError as error:
            raise StatementError(Outcome.FAILED, "connection_lost", str(error)) from error
        if log.has_partly_committed_batch:
            raise UsageError("a statement has committed a part of a batch, so the batch cannot be retried")
        return log

    def _uncommitted_ranges(self, batch: range, log: CommittedBatchLog | None) -> list[range]:
        """Return the record ranges of ``batch`` that still have to be written. ``log`` lists the records already
        committed; without it, the whole batch is returned."""
        if log is None:
            return [batch]
        return [
            _shift_range(run, -self.record_number_offset)
            for run in log.unloaded_ranges(_shift_range(batch, self.record_number_offset))
        ]


def _shift_range(numbers: range, offset: int) -> range:
    return range(numbers.start + offset, numbers.stop + offset)
