"""Loads a scenario's initial data by calling its ``@scenario.load`` functions (load steps). Each operation writes one
record or one batch, and each step is measured separately."""

from __future__ import annotations

import asyncio
import itertools
import math
from bisect import bisect_right
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.config.origins import Origin
from ycsbpy.config.shard import UNSHARDED, Shard
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS
from ycsbpy.errors import ClusterError
from ycsbpy.measure.load_steps import DataLoadStepPlan, batch_count_to_record_count, record_count_to_batch_count
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.ops import Operation, Outcome, Phase
from ycsbpy.scenario.batch_loader import BatchLoader
from ycsbpy.scenario.idempotent_db import RetrySafeTableHandle
from ycsbpy.scenario.repetition import StepRepeater
from ycsbpy.scenario.step_executor import ScriptedOperationExecutor, bind_parameters, make_table_handle
from ycsbpy.scenario.step_order import LoadStepBarrier
from ycsbpy.scenario.workload import ScenarioWorkload
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.scenario_tables import CommittedBatchLog, ScenarioTableManager
    from ycsbpy.ops import Result
    from ycsbpy.scenario.definition import RegisteredFunction, Scenario
    from ycsbpy.scenario.load_config import DataLoadingConfig

_COMPACT_PROGRESS_EVERY_N_BATCHES = 1000
_PROGRESS_LOG_COMPACTION_TIMEOUT_S = 30.0
_POLL_INTERVAL_S, _FIRST_PROGRESS_DELAY_S = 0.05, 5.0

_MAX_KEY_SPACE_PARTITIONS = 512
_GOLDEN_RATIO = 0.618


@dataclass(slots=True)
class _LoadStepTask:
    """The records that one load step still has to write, and its progress."""

    step: RegisteredFunction
    operation_kind: int
    record_number_offset: int
    """The offset of this step's records within the whole load. For example, it is 100 if the earlier steps load 100
    records."""
    records_to_load: range
    batch_size: int
    operation_numbers: range
    """The sequence numbers of this task's write operations, counted from the start of the whole load."""
    loaded_records: int = 0
    batch_order: RoundRobinOverKeyRanges | None = None
    """The order in which batches are sent; ``None`` for key order."""


class ScenarioDataLoader(ScenarioWorkload):
    """The workload that writes the initial data, by calling the ``@scenario.load`` functions in the user's script."""

    load_step_sizes: tuple[DataLoadStepPlan, ...]
    _committed_batch_log: CommittedBatchLog | None = None
    _can_roll_back = True
    """False if a failed transaction may leave rows behind, as it does in MyISAM."""
    _started_batches = 0

    def __init__(self, scenario: Scenario, config: DataLoadingConfig, seed: int) -> None:
        super().__init__(scenario, config, seed)
        self._tasks = self._plan_load_steps()
        self._first_operations = [task.operation_numbers.start for task in self._tasks]
        self._by_kind = {task.operation_kind: task for task in self._tasks}
        self.load_step_sizes = tuple(
            DataLoadStepPlan(task.step.name, len(task.records_to_load), task.batch_size) for task in self._tasks
        )
        self._shard = shard = Shard.parse(config.text("shard")) if config.value("shard") else UNSHARDED
        self._in_flight: dict[tuple[int, int], int] = {}
        """The phase-wide number of each running operation, keyed by its kind and first record."""
        self._repeaters: dict[int, StepRepeater] = {}
        self._is_statement_idempotent: Callable[[object], bool] = lambda _: False
        self.begun_until = self.records_to_load.stop
        """Earlier commands have begun no step that starts at or after this record."""
        self.on_unrepeatable: Callable[[], None] = lambda: None
        """Called when a step without a batch log makes a call that is not idempotent."""
        self.check_prerequisites: Callable[[], Awaitable[None] | None] = lambda: None
        """Returns a check that must pass before an SQL batch begins or commits, if one is due."""
        self._next_operation = shard.index
        self._first_failed = math.inf
        self.order: LoadStepBarrier | None = None
        if len(self._tasks) > 1:
            shares = {
                task.operation_kind: shard.operations_in_shard(task.operation_numbers.stop)
                - shard.operations_in_shard(task.operation_numbers.start)
                for task in self._tasks
            }
            self.key_order = self.order = LoadStepBarrier(shares)

    def _plan_load_steps(self) -> list[_LoadStepTask]:
        steps = self.config.assign_records_to_load_steps()
        tasks, first_operation = [], 0
        for kind, numbered in enumerate(steps, len(self.kind_names) - len(steps)):
            if records := numbered.overlap_as_local_indexes(self.records_to_load):
                batch_size = self.config.batch_size_for_step(numbered)
                operations = range(first_operation, first_operation + len(records[::batch_size]))
                tasks.append(
                    _LoadStepTask(
                        numbered.load_function, kind, numbered.record_numbers.start, records, batch_size, operations
                    )
                )
                first_operation = operations.stop
        return tasks

    @property
    def operation_type_ids(self) -> list[int]:
        """The operation type id (``Operation.kind``) of each ``@scenario.load`` function that has records to write, in
        execution order."""
        return list(self._by_kind)

    @property
    def step_ranges(self) -> list[range]:
        """For each step that has records to write, the numbers of its records up to the last of those."""
        return [
            range(task.record_number_offset, task.record_number_offset + task.records_to_load.stop)
            for task in self._tasks
        ]

    @property
    def has_loaded_all_records(self) -> bool:
        """Whether all operations of this shard have succeeded."""
        return self._count_leading_successful_operations() == self._shard.operations_in_shard(
            sum(len(task.operation_numbers) for task in self._tasks)
        )

    def draw(self, phase: int, number: int) -> Operation:
        """Return the operation that loads the next record or batch. Its ``number`` attribute is the first record to
        write."""
        if phase != Phase.LOAD:  # explain shows a run too
            return super().draw(phase, number)
        task = self._tasks[bisect_right(self._first_operations, number) - 1]
        index = number - task.operation_numbers.start
        first_record = (
            task.records_to_load.start
            + (task.batch_order.batch_at(index) if task.batch_order else index) * task.batch_size
        )
        self._in_flight[task.operation_kind, first_record] = number
        self._next_operation = number + self._shard.count
        return Operation(first_record, task.operation_kind, b"")

    def completed(self, phase: int, operation: Operation, result: Result) -> None:
        """Update the load's progress after an operation has finished."""
        task, first_record = self._by_kind[operation.kind], operation.number
        number = self._in_flight.pop((task.operation_kind, first_record))
        if result.outcome:
            self._first_failed = min(self._first_failed, number)
        else:
            task.loaded_records += self._count_records_written_by_batch(task, first_record)
        if self.order is not None:
            self.order.record_completion(task.operation_kind, is_ok=not result.outcome)

    def is_safe_to_retry(self, operation: Operation, result: Result) -> bool:
        """Whether a failed load operation can be retried without writing records twice.

        If it is unknown whether the write took effect:

        - An SQL batch can be retried only if the load logs its commits, so that the retry can skip committed records.
        - Any other operation can be retried only if its writes are idempotent.
        """
        if (loader := self._repeaters.get(operation.kind)) is None:
            return self._can_roll_back and (self._committed_batch_log is not None or result.outcome is Outcome.FAILED)
        if result.outcome is Outcome.UNKNOWN:
            loader.unknown_results.setdefault(operation.number, result)
        return operation.number not in loader.non_idempotent_records

    async def repeat_records(self, start: int, notify: Callable[[str], None]) -> bool:
        """Write this process's records from ``start`` on again, while the clients go on with new ones.

        Return False if that is not safe, or fails for good. Raises ``ClusterError`` after a transient error.
        """
        if start < self.records_to_load.start or len(self._repeaters) < len(self._tasks):
            return False
        first = record_count_to_batch_count(self.load_step_sizes, start - self.records_to_load.start)
        shard = self._shard
        begun = [task for task in self._tasks if self._repeaters[task.operation_kind].first_operation is not None]
        for task in begun:
            end = min(task.operation_numbers.stop, self._next_operation)
            while min(self._in_flight.values(), default=end) < end:  # noqa: ASYNC110  rare; an event would slow each record
                await asyncio.sleep(_POLL_INTERVAL_S)
            numbers = range(max(first, task.operation_numbers.start), int(min(end, self._first_failed)))
            if numbers := numbers[(shard.index - numbers.start) % shard.count :: shard.count]:
                is_needed_by_other_workers = shard.count > 1 and task is not begun[-1]
                if is_needed_by_other_workers or not await self._repeat_operations(task, numbers, notify):
                    return False
        return True

    async def _repeat_operations(self, task: _LoadStepTask, numbers: range, notify: Callable[[str], None]) -> bool:
        repeater, waiting = self._repeaters[task.operation_kind], iter(numbers)
        clients, target = self.config.integer("threadcount"), self.config.number("target")
        last = await repeater.repeat_first_operation()

        async def client() -> None:
            nonlocal last
            while not last.outcome and (number := next(waiting, None)) is not None:
                record = task.records_to_load[(number - task.operation_numbers.start) * task.batch_size]
                if (result := await repeater.repeat(Operation(record, task.operation_kind, b""))).outcome:
                    last = result
                await asyncio.sleep(clients * task.batch_size / target if target else 0)

        if not last.outcome:
            title = f"repeating {format_count(len(numbers) * task.batch_size, 'record')} in case of a failover"
            notify(f"{title} …")
            with report_elapsed_time(notify, f"{title},", _FIRST_PROGRESS_DELAY_S):
                await asyncio.gather(*(client() for _ in range(max(1, clients // self._shard.count))))
        if last.error in TRANSIENT_ERRORS:
            raise ClusterError(last.detail or last.error)
        return not last.outcome

    async def _compact_progress_log_if_due(self) -> None:
        self._started_batches += 1
        if self._started_batches % max(1, _COMPACT_PROGRESS_EVERY_N_BATCHES // self._shard.count) == 0:
            await self.compact_progress_log()

    async def compact_progress_log(self) -> None:
        """Shrink the table that tracks the load's progress, by merging adjacent record ranges.

        If several processes share the load, only the first does this. Compaction is optional, so database errors and
        timeouts are ignored.
        """
        if self._committed_batch_log is not None and self._shard.index == 0:
            with suppress(ClusterError, TimeoutError):
                async with asyncio.timeout(_PROGRESS_LOG_COMPACTION_TIMEOUT_S):
                    await self._committed_batch_log.merge_adjacent_entries()

    def _count_records_written_by_batch(self, task: _LoadStepTask, first_record: int) -> int:
        """Count the records of a batch, excluding those that an earlier load committed."""
        end = min(first_record + task.batch_size, task.records_to_load.stop)
        if self._committed_batch_log is None:
            return end - first_record
        return sum(
            map(
                len,
                self._committed_batch_log.unloaded_ranges(
                    range(task.record_number_offset + first_record, task.record_number_offset + end)
                ),
            )
        )

    def loaded_operations(self) -> int:
        """Return how many of this process's records a resumed load could skip. Every batch counts as ``batch.size``
        records, even if it is smaller."""
        return self._count_leading_successful_operations() * self.config.integer("batch.size")

    def first_unloaded_record(self) -> int:
        """Return the record number from which an interrupted load could resume.

        Every lower-numbered record that is assigned to this process has been written. Records are numbered
        consecutively across all ``@scenario.load`` functions.
        """
        return self.records_to_load.start + batch_count_to_record_count(
            self.load_step_sizes, self._ops_to_skip_on_resume(self._first_unfinished_operation() - self._shard.index)
        )

    def _count_leading_successful_operations(self) -> int:
        """Count this process's successful writes in key order, up to the first failed or unfinished one. An interrupted
        load can resume from there."""
        return self._shard.operations_in_shard(self._ops_to_skip_on_resume(self._first_unfinished_operation()))

    def _first_unfinished_operation(self) -> int:
        return int(min(*self._in_flight.values(), self._next_operation, self._first_failed))

    def _ops_to_skip_on_resume(self, operations: int) -> int:
        """Return how many writes a resumed load can skip, given that the first ``operations`` writes have succeeded.

        Writes that were sent in key order can all be skipped. If an unfinished loading function wrote out of order, a
        count cannot describe which records exist. That function must start over, and look up the missing batches in the
        database.
        """
        striped = (task.operation_numbers for task in self._tasks if task.batch_order is not None)
        return next((numbers.start for numbers in striped if operations in numbers), operations)

    def loaded_record_counts(self) -> Mapping[str, int]:
        if self.config.integer("batch.size") == 1:
            return {}
        return {task.step.name: task.loaded_records for task in self._tasks}

    async def try_open_client_sessions(self, driver: DriverBase, phase: Phase, clients: int) -> bool:
        if (database := database_of(driver)).has_scenario_tables:
            if self.scenario.loads_in_blocks:
                await self._read_progress_and_order_batches(database.create_table_manager())
            with suppress(ClusterError):  # then no statement is repeated
                self._is_statement_idempotent = await database.create_table_manager().make_is_idempotent_predicate()
        return await super().try_open_client_sessions(driver, phase, clients)

    async def _read_progress_and_order_batches(self, scenario_tables: ScenarioTableManager) -> None:
        """Read the log of already committed batches, and choose the order in which to send the batches."""
        self._can_roll_back = not await scenario_tables.why_not_durable(self.tables)
        if not self.config.boolean("ignoremanifest"):
            self._committed_batch_log = await scenario_tables.read_committed_batch_log(self.table)
        has_key_ranges = self.scenario._traits.primary_key_bounds_callback is not None  # noqa: SLF001  hidden from users
        if (
            has_key_ranges
            and scenario_tables.keeps_rows_in_key_order
            and self._committed_batch_log is not None
            and self._can_roll_back
            and not self.config.loads_usable_prefix
        ):
            # Each shard of such a load checks and resumes its own batches.
            keeps_shards = not self.config.loads_data_in_stages
            for task in self._tasks:
                task.batch_order = RoundRobinOverKeyRanges(
                    len(task.operation_numbers), self._shard.count, keeps_shards=keeps_shards
                )

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        """Return the async functions that write the records, keyed by operation type."""
        table = make_table_handle(self.scenario, self.config, driver)
        repeats_records = self.config.origin("insertcount") is Origin.RESUME_WITH_REPEATED_INSERTS
        calls: dict[int, Callable[[Operation], Awaitable[Result]]] = {}
        for task in self._tasks:
            counted = replace(table, backend=table.backend.counted_as(task.operation_kind))
            function = bind_parameters(task.step, self.scenario, self.config)
            seed = self.scenario._step_seed(task.step, self.seed)  # noqa: SLF001  hidden from users
            make_executor = partial(ScriptedOperationExecutor, task.step, function, seed=seed, phase=Phase.LOAD)
            if self.scenario.loads_in_blocks:
                loader = BatchLoader(
                    task.records_to_load,
                    task.batch_size,
                    seed,
                    task.record_number_offset,
                    self._committed_batch_log,
                    self._compact_progress_log_if_due,
                    self.check_prerequisites,
                )
                make_executor = partial(loader.make_batch_insert_executor, task.step, function)
                if table.has_session_per_client and table.backend.supports_multi_row_inserts:
                    calls[task.operation_kind] = make_executor(counted).execute
                    continue
            repeater = self._repeaters[task.operation_kind] = StepRepeater(
                make_executor,
                RetrySafeTableHandle.from_table(counted, self._is_statement_idempotent),
                task.batch_size,
                self.on_unrepeatable,
                may_have_run=repeats_records and task.record_number_offset < self.begun_until,
            )
            calls[task.operation_kind] = repeater.load
        return calls


class RoundRobinOverKeyRanges:
    """Reorders the ``count`` batches of a data load, so that concurrent writes are spread over the key space.

    In key order, all clients would write to the same Region. Instead, the key space is cut into contiguous ranges
    (stripes), and batches are taken from them round-robin. Each stripe is filled in key order, so the progress saved
    for ``--resume`` is just one range per stripe.

    ``shards`` is the number of processes that share the load. ``keeps_shards`` selects how they divide the batches:

    - True: each process sends the same batches as without reordering. This is needed if each process resumes its own
      batches after an interruption.
    - False: each process gets whole key ranges, so that a slow process leaves no holes in the ranges of the others.
    """

    def __init__(self, count: int, shards: int, *, keeps_shards: bool) -> None:
        self._group = shards if keeps_shards else 1
        """The number of consecutive batches that stay together."""
        groups, owners = count // self._group, shards // self._group
        self._stripes = owners * max(1, min(_MAX_KEY_SPACE_PARTITIONS, math.isqrt(groups)) // owners)
        self._stripe_length = groups // self._stripes
        # With this step, even the first few batches are spread over the whole key space.
        steps = itertools.count(round(self._stripes * _GOLDEN_RATIO))
        self._step = next(step for step in steps if math.gcd(step, self._stripes) == 1)

    def batch_at(self, position: int) -> int:
        """Return which batch to send n-th, where n is ``position``. Batch 0 has the lowest keys."""
        group, index_in_group = divmod(position, self._group)
        index_in_stripe, turn = divmod(group, self._stripes)
        if index_in_stripe < self._stripe_length:  # the few batches after the last stripe keep their positions
            group = turn * self._step % self._stripes * self._stripe_length + index_in_stripe
        return group * self._group + index_in_group
