"""What the configuration of a scenario says about its load: the steps, their records, and which part is to write."""

from __future__ import annotations

from abc import abstractmethod
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.resumed import set_by_resume
from ycsbpy.errors import UsageError
from ycsbpy.workload.registry import ConfigWithWorkload

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.load_steps import NumberedStep
    from ycsbpy.scenario.script import Script

__all__ = ["DEFAULT_BLOCKS", "FOUND_IN_TABLES", "LoadConfig"]

DEFAULT_BLOCKS = "the size of the load"
"""The origin of a ``batch.size`` that nobody has chosen."""
FOUND_IN_TABLES = "the contents of the tables"
"""The origin of the values that the trait ``find_size`` has returned."""
_CLIENTS_WITH_FULL_BATCHES = 16
"""More clients get smaller batches than the scenario declares, down to a tenth. Otherwise the rows in flight would
take gigabytes, and the batches would time out."""


@dataclass(frozen=True, kw_only=True)
class LoadConfig(ConfigWithWorkload):
    """The part of ``ScenarioConfig`` that its workloads and tables read. It imports no other code of scenarios."""

    source: Script | Scenario
    is_of_load: bool = False

    @property
    @abstractmethod
    def scenario(self) -> Scenario: ...

    @abstractmethod
    def adapted(self, scenario: Scenario) -> Scenario:
        """A declared scenario with the steps that these parameters give it."""

    def numbered_steps(self) -> list[NumberedStep]:
        """The load steps in their order. Raises ``UsageError`` if the function of a ``count`` fails."""
        from ycsbpy.scenario.load_steps import numbered_steps

        return numbered_steps(self.scenario, self)

    @property
    def has_after_load(self) -> bool:
        return bool(self.scenario._after_load_steps)  # noqa: SLF001  ours

    @property
    def after_load_names(self) -> list[str]:
        return list(self.scenario._after_load_steps)  # noqa: SLF001  ours

    @property
    def has_order(self) -> bool:
        """Whether a part of the load has to wait for another."""
        return len(self.scenario.load_steps) > 1 or self.has_after_load

    def has_chosen_blocks(self) -> bool:
        """Whether the user or the scenario's properties have set ``batch.size``."""
        return self.origin("batch.size") != DEFAULT_BLOCKS and not set_by_resume(self, "batch.size")

    def default_batch_size(self) -> int:
        """The records per batch of the step with the largest batches, unless the user sets ``batch.size``."""
        largest = max(map(self._full_batch_size, self.numbered_steps()))
        if not self._declared_batch_sizes():
            return largest
        clients = min(max(self.integer("threadcount"), _CLIENTS_WITH_FULL_BATCHES), 10 * _CLIENTS_WITH_FULL_BATCHES)
        return max(1, largest * _CLIENTS_WITH_FULL_BATCHES // clients)

    def batch_size_of(self, numbered: NumberedStep) -> int:
        """The records per batch of a step. Unless the user has set ``batch.size``, that is the size of the largest
        batches, and the other steps keep their proportions."""
        size = self.integer("batch.size")
        if self.has_chosen_blocks():
            return size
        largest = max(map(self._full_batch_size, self.numbered_steps()))
        return max(1, self._full_batch_size(numbered) * size // largest)

    def _full_batch_size(self, numbered: NumberedStep) -> int:
        from ycsbpy.scenario.blocks import block_size

        return self._declared_batch_sizes().get(numbered.step.name) or block_size(len(numbered.numbers))

    def _declared_batch_sizes(self) -> Mapping[str, int]:
        """All releases must divide a load into the same parts, so a divided load ignores the trait."""
        return {} if self.dividing_property() else self.scenario._traits.batch_sizes  # noqa: SLF001  ours

    @property
    def can_find_size(self) -> bool:
        """Whether the scenario can read the size of tables that have no manifest."""
        return self.scenario._traits.find_size is not None  # noqa: SLF001  ours

    def has_found_size(self) -> bool:
        return any(self.origin(name) == FOUND_IN_TABLES for name in self.settings)

    def continues_load(self) -> bool:
        return set_by_resume(self, "insertstart")

    def _place_in_load(self, number: int) -> str:
        if not self.has_order:
            return super()._place_in_load(number)
        for step, numbers in self.numbered_steps():
            if number in numbers:
                index = number - numbers.start
                return f"record {index:,} of {step.name}" if index else f"the first missing record of {step.name}"
        return "after_load"

    def _end_of_load(self) -> int:
        if not (steps := self.numbered_steps()):
            return super()._end_of_load()
        return steps[-1].numbers.stop + int(self.has_after_load)

    def check_load(self) -> None:
        """Raise ``UsageError`` for a part of a load that has an order. Only workers can wait for each other."""
        if self.integer("recordcount") and not self._end_of_load():
            raise UsageError("each load step has the count 0, so there is nothing to load")
        if self.has_order and (name := self.dividing_property()):
            reason = "the parts of this load would not wait for each other, which its steps and after_load need"
            advice = "use --workers" if name == "shard" else "load all of it, or use --resume"
            raise self.error(name, f"{reason}; {advice}")

    def dividing_property(self) -> str:
        """The property with which the user has made this load a part of a larger one; empty if there is none."""
        if self.value("shard") not in (None, "0/1") and self.origin("shard") != "--workers":
            return "shard"
        names = ("insertstart", "insertcount")
        return next((name for name in names if not self.is_default(name) and not set_by_resume(self, name)), "")
