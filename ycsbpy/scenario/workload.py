"""A scenario with its properties and a seed, as the ``Workload`` that the runner runs."""

from __future__ import annotations

import random
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from ycsbpy._native.workload import StepSource
from ycsbpy.config.shard import WHOLE, Shard
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.capabilities import capabilities_of
from ycsbpy.errors import NotSupportedError
from ycsbpy.ops import KIND_NAMES, Phase
from ycsbpy.scenario.checks import run_checks
from ycsbpy.scenario.dry_run import dry_run_lines
from ycsbpy.scenario.rehearsal import Rehearsal
from ycsbpy.scenario.steps import Performer, table_of, with_parameters
from ycsbpy.workload.base import Workload

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
    from typing import Self

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.ops import Operation, Result
    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.rehearsal import Rehearsed
    from ycsbpy.scenario.script import Script

__all__ = ["ScenarioWorkload"]

_FIRST_KIND = len(KIND_NAMES)
_SAMPLE_FOR_KEYS = 20_000
_SAMPLE_FOR_SIZE = 200


class ScenarioWorkload(StepSource, Workload):
    """Each step is a kind of operation. The load step is the last one."""

    describes_table = True
    seed: int

    def __init__(self, scenario: Scenario, config: Config, seed: int, script: Script | None = None) -> None:
        self.scenario, self.config, self.seed, self.script = scenario, config, seed, script
        self.table = config.text("table")
        self.weights = {name: config.number(f"weight.{name}") for name in scenario.operations}
        self._steps = [step for step in (*scenario.operations.values(), scenario.load_step) if step]
        self.kind_names = (*KIND_NAMES, *(step.name for step in self._steps))
        weights = list(self.weights.values()) if any(self.weights.values()) else [1]
        self._first = config.integer("insertstart")
        super().__init__(seed, weights, _FIRST_KIND, len(self.kind_names) - 1, self._first)
        self.needs_load = scenario.load_step is not None
        self.checks_table = bool(scenario.checks)

    def loaded_operations(self) -> int:
        shard = Shard.parse(self.config.text("shard")) if self.config.value("shard") else WHOLE
        return shard.share(self._loaded_records())

    def operation_names(self, phase: Phase) -> Sequence[str]:
        if phase == Phase.LOAD:
            return [self.scenario.load_step.name] if self.scenario.load_step else []
        return [name for name, weight in self.weights.items() if weight]

    def own_calls(self, driver: DriverBase, phase: Phase) -> Mapping[int, Callable[[Operation], Awaitable[Result]]]:
        table = table_of(self.scenario, self.config, driver)
        calls = {}
        for kind, step in enumerate(self._steps, _FIRST_KIND):
            counted = replace(table, access=table.access.counted_as(kind))
            function = with_parameters(step, self.scenario, self.config)
            calls[kind] = Performer(step, function, counted, self.seed, phase).perform
        return calls

    def _ycsbpy_check_driver(self, driver: DriverBase) -> None:
        if not isinstance(driver, Driver) or not capabilities_of(driver).has_access:
            raise NotSupportedError(f"the driver {driver.name} has no calls on keys and values, which scenarios need")
        for step in self._steps:
            with_parameters(step, self.scenario, self.config)

    async def check_table(self, driver: DriverBase, say: Callable[[str], None]) -> str:
        return await run_checks(self.scenario, self.config, driver, say)

    def dry_run(self, commands: Collection[str]) -> Iterable[str]:
        yield f"scenario {self.script.path if self.script else self.scenario.name}"
        yield from dry_run_lines(self.scenario, self.config, self, self.records, commands)

    def with_seed(self, seed: int) -> Self:
        return type(self)(self.scenario, self.config, seed, self.script)

    @property
    def records(self) -> range:
        """The numbers for which a load calls the load step."""
        count = self.config.optional_integer("insertcount")
        return range(self._first, self._first + count if count else self.config.integer("recordcount"))

    def load_keys(self) -> Sequence[bytes]:
        return list({key for operation in self._sample(_SAMPLE_FOR_KEYS) for key in operation.written})

    def load_bytes(self) -> int:
        sample = self._small_sample
        pairs = {key: value for operation in sample for key, value in operation.written.items()}
        size = sum(len(self.table) + 1 + len(key) + len(value) for key, value in pairs.items())
        return size * len(self.records) // max(1, len(sample))

    def sets_ttl(self, phase: Phase) -> bool:
        return phase is Phase.LOAD and any(
            call.options.get("ttl") for each in self._small_sample for call in each.calls
        )

    @cached_property
    def _small_sample(self) -> list[Rehearsed]:
        return self._sample(_SAMPLE_FOR_SIZE) if self.script else []  # see _stand_in

    @cached_property
    def _stand_in(self) -> Scenario:
        """The scenario for samples. A load step may have state, such as a file that it reads, so a script is run a
        second time. A scenario without a script is sampled only if the user asks for splits."""
        return self.script.run() if self.script else self.scenario

    def _sample(self, most: int) -> list[Rehearsed]:
        """What the load step does for some records."""
        step = self._stand_in.load_step
        numbers = random.Random(0).sample(self.records, min(most, len(self.records)))  # noqa: S311  no secret
        return Rehearsal(self._stand_in, self.config, self.seed).perform(step, Phase.LOAD, numbers) if step else []
