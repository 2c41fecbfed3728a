"""The workload of a scenario's load. Each step is a kind of operation, and an operation is a record or a block."""

from __future__ import annotations

import math
from bisect import bisect_right
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.config.resumed import REPEATS
from ycsbpy.config.shard import WHOLE, Shard
from ycsbpy.drivers.capabilities import capabilities_of
from ycsbpy.measure.load_steps import StepSize, records_in
from ycsbpy.ops import Operation, Phase
from ycsbpy.scenario.blocks import Blocks, block_size
from ycsbpy.scenario.repeating import RepeatingTable
from ycsbpy.scenario.step_order import StepOrder
from ycsbpy.scenario.steps import Performer, table_of, with_parameters
from ycsbpy.scenario.workload import ScenarioWorkload

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.own_tables import LoadLog
    from ycsbpy.ops import Result
    from ycsbpy.scenario.definition import Scenario, Step
    from ycsbpy.scenario.load_config import LoadConfig

__all__ = ["ScenarioLoad"]


@dataclass(slots=True)
class _Task:
    """What is left to write of one step."""

    step: Step
    kind: int
    offset: int
    """The number of the step's record 0 in the whole load."""
    records: range
    block: int
    operations: range
    """Their numbers in the phase."""
    loaded: int = 0
    """The records that its successful operations have written."""


class ScenarioLoad(ScenarioWorkload):
    """An operation has the number of its first record, as its step counts them."""

    _log: LoadLog | None = None
    _can_repeat: Callable[[object], bool] | None = None

    def __init__(self, scenario: Scenario, config: LoadConfig, seed: int) -> None:
        super().__init__(scenario, config, seed)
        self._tasks = self._plan_tasks()
        self._first_operations = [task.operations.start for task in self._tasks]
        self._by_kind = {task.kind: task for task in self._tasks}
        self.sizes = self._ycsbpy_steps = tuple(
            StepSize(task.step.name, len(task.records), task.block) for task in self._tasks
        )
        self._shard = shard = Shard.parse(config.text("shard")) if config.value("shard") else WHOLE
        self._in_flight: set[int] = set()
        self._next_operation = shard.index
        self._first_failed = math.inf
        self.order: StepOrder | None = None
        if len(self._tasks) > 1:
            shares = {
                task.kind: shard.share(task.operations.stop) - shard.share(task.operations.start)
                for task in self._tasks
            }
            self.key_order = self.order = StepOrder(shares)

    def _plan_tasks(self) -> list[_Task]:
        """Unless the user has chosen the size of blocks, a step with few records gets smaller ones than the others."""
        steps, most = self.config.numbered_steps(), self.config.integer("batch.size")
        adapts_blocks = len(steps) > 1 and not self.config.has_chosen_blocks()
        tasks, first_operation = [], 0
        for kind, numbered in enumerate(steps, len(self.kind_names) - len(steps)):
            if records := numbered.own_numbers(self.records):
                block = min(most, block_size(len(numbered.numbers))) if adapts_blocks else most
                operations = range(first_operation, first_operation + len(records[::block]))
                tasks.append(_Task(numbered.step, kind, numbered.numbers.start, records, block, operations))
                first_operation = operations.stop
        return tasks

    @property
    def kinds(self) -> list[int]:
        """The kinds of operation of ``sizes``."""
        return list(self._by_kind)

    @property
    def has_written_all(self) -> bool:
        """Whether all operations of this load generator have ended with success."""
        return self._whole_turns() == self._shard.share(sum(len(task.operations) for task in self._tasks))

    def draw(self, phase: int, number: int) -> Operation:
        if phase != Phase.LOAD:  # explain shows a run too
            return super().draw(phase, number)
        task = self._tasks[bisect_right(self._first_operations, number) - 1]
        self._in_flight.add(number)
        self._next_operation = number + self._shard.count
        return Operation(task.records.start + (number - task.operations.start) * task.block, task.kind, b"")

    def completed(self, phase: int, operation: Operation, result: Result) -> None:
        task, first_record = self._by_kind[operation.kind], operation.number
        number = task.operations.start + (first_record - task.records.start) // task.block
        self._in_flight.discard(number)
        if result.outcome:
            self._first_failed = min(self._first_failed, number)
        else:
            task.loaded += self._count_new_records(task, first_record)
        if self.order is not None:
            self.order.note_end(task.kind, is_ok=not result.outcome)

    def _count_new_records(self, task: _Task, first_record: int) -> int:
        """The records of a block, without those that an earlier load has committed."""
        end = min(first_record + task.block, task.records.stop)
        if self._log is None:
            return end - first_record
        return sum(map(len, self._log.missing(range(task.offset + first_record, task.offset + end))))

    def loaded_operations(self) -> int:
        return self._whole_turns() * self.config.integer("batch.size")

    def loaded_until(self) -> int:
        """The number in the whole load before which this load generator has written all of its records."""
        return self.records.start + records_in(self.sizes, self._whole_turns() * self._shard.count)

    def _whole_turns(self) -> int:
        """How many of its first operations this load generator has ended with success."""
        return self._shard.share(int(min(self._in_flight | {self._next_operation, self._first_failed})))

    def _ycsbpy_records_by_kind(self) -> Mapping[str, int]:
        if self.config.integer("batch.size") == 1:
            return {}
        return {task.step.name: task.loaded for task in self._tasks}

    async def _ycsbpy_connect(self, driver: DriverBase, phase: Phase, clients: int) -> bool:
        own_tables = capabilities_of(driver).own_tables
        if self.scenario.loads_in_blocks and own_tables is not None and not self.config.boolean("ignoremanifest"):
            self._log = await own_tables(driver).load_log(self.table)
        if self.config.origin("insertcount") == REPEATS:
            self._can_repeat = await own_tables(driver).repeatable_calls() if own_tables else lambda _: False
        return await super()._ycsbpy_connect(driver, phase, clients)

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        table = table_of(self.scenario, self.config, driver)
        if self._can_repeat is not None:
            table = RepeatingTable.of(table, self._can_repeat)
        calls = {}
        for task in self._tasks:
            counted = replace(table, access=table.access.counted_as(task.kind))
            function = with_parameters(task.step, self.scenario, self.config)
            seed = self.scenario._seed_of(task.step, self.seed)  # noqa: SLF001  hidden from users
            if self.scenario.loads_in_blocks:
                blocks = Blocks(task.records, task.block, seed, task.offset, self._log)
                calls[task.kind] = blocks.performer(task.step, function, counted).perform
            else:
                calls[task.kind] = Performer(task.step, function, counted, seed, Phase.LOAD).perform
        return calls
