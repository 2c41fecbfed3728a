"""The load-related part of a scenario's configuration: its steps, record counts, batch sizes and the range to write."""

from __future__ import annotations

from abc import abstractmethod
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ycsbpy.config.origins import Origin, is_setting_from_resumed_load
from ycsbpy.errors import UsageError
from ycsbpy.workload.registry import ConfigWithWorkload

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.scenario.definition import Scenario
    from ycsbpy.scenario.load_steps import LoaderRecordRange
    from ycsbpy.scenario.script import ScenarioSourceFile

_SHRINK_BATCHES_ABOVE_N_CLIENTS = 16
"""The highest client count at which a load uses the scenario's declared batch sizes.

With more clients, full-size batches would take gigabytes of memory and time out. So the batches shrink in proportion,
down to a tenth of their size.
"""


@dataclass(frozen=True, kw_only=True)
class DataLoadingConfig(ConfigWithWorkload):
    """The part of a scenario's configuration that describes its load: steps, record counts and batch sizes.

    It is separate from its subclass ``ScenarioConfig`` so that it can be imported without the rest of the scenario
    package.
    """

    source: ScenarioSourceFile | Scenario
    is_load_command: bool = False

    @property
    @abstractmethod
    def scenario(self) -> Scenario: ...

    @abstractmethod
    def adapt_scenario_to_this_config(self, scenario: Scenario) -> Scenario:
        """Return the user's scenario script, specialized for this configuration.

        For example, the settings may turn off an operation's transaction, or remove the step that creates the tables.
        """

    def assign_records_to_load_steps(self) -> list[LoaderRecordRange]:
        """Return each ``@scenario.load`` function with the range of record numbers that it writes. Raises
        ``UsageError`` if a user's callback for a record count fails."""
        from ycsbpy.scenario.load_steps import assign_records_to_load_steps

        return assign_records_to_load_steps(self.scenario, self)

    @property
    def has_after_load_hooks(self) -> bool:
        return bool(self.scenario._after_load_steps)  # noqa: SLF001  ours

    @property
    def after_load_hook_names(self) -> list[str]:
        return list(self.scenario._after_load_steps)  # noqa: SLF001  ours

    @property
    def loads_data_in_stages(self) -> bool:
        """Whether the load has stages that must run in sequence: several steps, or an ``after_load`` hook."""
        return len(self.scenario.load_steps) > 1 or self.has_after_load_hooks

    @property
    def can_run_on_first_records(self) -> bool:
        """Whether a run with a lower ``recordcount`` needs only the load's first records, and no ``after_load``."""
        scenario = self.scenario
        is_hook_optional = not self.has_after_load_hooks or bool(scenario._traits.overrides_when_loading_subset)  # noqa: SLF001  ours
        return is_hook_optional and [step.count for step in scenario.load_steps] == [None]

    @property
    def loads_usable_prefix(self) -> bool:
        """Whether the load has a time limit, and a run can use the records that are loaded by then."""
        return self.can_run_on_first_records and bool(self.value("maxexecutiontime"))

    def has_explicit_batch_size(self) -> bool:
        """Whether ``batch.size`` was set explicitly, by the user or the scenario script, rather than chosen
        automatically."""
        return self.origin("batch.size") is not Origin.AUTOMATIC_BATCH_SIZE and not is_setting_from_resumed_load(
            self.origin("batch.size")
        )

    def default_batch_size(self) -> int:
        """Return the default ``batch.size``: the largest batch size that any of the script's data-loading functions
        will use."""
        largest = max(map(self._preferred_batch_size, self.assign_records_to_load_steps()))
        if not self._declared_batch_sizes():
            return largest
        clients = min(
            max(self.integer("threadcount"), _SHRINK_BATCHES_ABOVE_N_CLIENTS), 10 * _SHRINK_BATCHES_ABOVE_N_CLIENTS
        )
        return max(1, largest * _SHRINK_BATCHES_ABOVE_N_CLIENTS // clients)

    def batch_size_for_step(self, load_step: LoaderRecordRange) -> int:
        """Return the number of records per batch for one of the script's data-loading functions.

        An explicit ``batch.size`` applies to all functions. Otherwise each function has its own default, which is
        scaled down to save memory if there are many clients.
        """
        size = self.integer("batch.size")
        if self.has_explicit_batch_size():
            return size
        largest = max(map(self._preferred_batch_size, self.assign_records_to_load_steps()))
        return max(1, self._preferred_batch_size(load_step) * size // largest)

    def _preferred_batch_size(self, load_step: LoaderRecordRange) -> int:
        from ycsbpy.scenario.batch_loader import default_records_per_batch

        return self._declared_batch_sizes().get(load_step.load_function.name) or default_records_per_batch(
            len(load_step.record_numbers)
        )

    def _declared_batch_sizes(self) -> Mapping[str, int]:
        """Return the batch sizes that the scenario script recommends, keyed by data-loading function.

        A partial load (such as ``--shard``) gets an empty mapping, and so uses the standard sizes. The batch size
        decides which records each shard loads, and that must stay as in earlier ycsbpy releases.
        """
        return {} if self.setting_that_limits_load_range() else self.scenario._traits.batch_size_by_load_function  # noqa: SLF001  ours

    @property
    def has_table_size_callback(self) -> bool:
        """Whether the scenario has a ``find_size`` function, which queries the size of existing tables when ycsbpy has
        no metadata for them."""
        return self.scenario._traits.table_size_callback is not None  # noqa: SLF001  ours

    def was_table_size_read_from_db(self) -> bool:
        return any(self.origin(name) is Origin.DETECTED_FROM_TABLES for name in self.settings)

    def is_resumed_load(self) -> bool:
        return is_setting_from_resumed_load(self.origin("insertstart"))

    def _format_record_number(self, number: int) -> str:
        if not self.loads_data_in_stages:
            return super()._format_record_number(number)
        for step, numbers in self.assign_records_to_load_steps():
            if number in numbers:
                index = number - numbers.start
                return f"record {index:,} of {step.name}" if index else f"the first missing record of {step.name}"
        return "after_load"

    def _total_records_to_load(self) -> int:
        if not (steps := self.assign_records_to_load_steps()):
            return super()._total_records_to_load()
        return steps[-1].record_numbers.stop + int(self.has_after_load_hooks)

    def validate_load_settings(self) -> None:
        """Raise ``UsageError`` if the data cannot be loaded with these settings:

        - There are no records to load.
        - The load has ordered stages, such as inserting and then indexing, but is split over independent processes
          (``--shard``). Those processes cannot wait for each other.
        """
        if self.integer("recordcount") and not self._total_records_to_load():
            raise UsageError("each load step has the count 0, so there is nothing to load")
        if self.loads_data_in_stages and (name := self.setting_that_limits_load_range()):
            reason = "the parts of this load would not wait for each other, which its steps and after_load need"
            advice = "use --workers" if name == "shard" else "load all of it, or use --resume"
            raise self.error(name, f"{reason}; {advice}")

    def setting_that_limits_load_range(self) -> str:
        """Return the name of the setting that restricts this load to a subset of the records: ``shard``,
        ``insertstart`` or ``insertcount``. Return an empty string if the user set none of them."""
        if self.value("shard") not in (None, "0/1") and self.origin("shard") is not Origin.WORKERS_FLAG:
            return "shard"
        names = ("insertstart", "insertcount")
        return next(
            (
                name
                for name in names
                if not self.is_default(name) and not is_setting_from_resumed_load(self.origin(name))
            ),
            "",
        )
