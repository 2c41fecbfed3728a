"""Checkpoints for a data load with several steps, such as filling two tables and then building indexes.

Records are numbered consecutively across the steps. Changing the steps changes what the numbers mean, so each
checkpoint lists the steps and their record counts.
"""

from typing import TYPE_CHECKING, Any, cast

from ycsbpy.config.values import printable
from ycsbpy.errors import UsageError
from ycsbpy.tables.progress.checkpoints import CHECKPOINT_FORMAT, read_checkpoints
from ycsbpy.tables.scenarios.recovery import ScenarioCheckpointer
from ycsbpy.tables.scenarios.resume_point import checkpointed_load_steps, reload_advice

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.scenario.load import ScenarioDataLoader
    from ycsbpy.scenario.load_config import DataLoadingConfig
    from ycsbpy.tables.metadata.load_parts import ShardLoadRange
    from ycsbpy.tables.table import BenchmarkTable


class MultiStepLoadCheckpointer(ScenarioCheckpointer):
    """Saves the progress of a data load with several steps, such as filling two tables and then building indexes. Call
    ``mark_load_complete`` after the last step."""

    is_multi_step_load = True

    def __init__(self, table: BenchmarkTable, load: ScenarioDataLoader) -> None:
        super().__init__(table, load)
        self._end_of_records = load.config.assign_records_to_load_steps()[-1].record_numbers.stop

    async def store_initial_checkpoint(
        self, seed: int, notify: Callable[[str], None], warn: Callable[[str], None]
    ) -> None:
        """Save the load's settings and starting position in the table's metadata.

        Also delete the checkpoints of earlier loads with a different record count, which could be mistaken for this
        load's progress.
        """
        others = read_checkpoints(self._table, self._config)
        await super().store_initial_checkpoint(seed, notify, warn)
        await self._table.delete_metadata(
            *(name for name, part in others.items() if part and part.end != self.load_range.end)
        )

    async def mark_load_complete(self) -> None:
        """Store the checkpoint that marks the load as complete."""
        self._next = self.load_range.end
        await self._write_checkpoint_with_timeout()

    def _advance_checkpoint_position(self) -> None:
        self._next = self._load.first_unloaded_record()

    def _start_of_loaded_range(self, parts: dict[str, ShardLoadRange | None]) -> int:
        return 0

    def _load_step_info_for_checkpoint(self) -> dict[str, Any]:
        return {
            **super()._load_step_info_for_checkpoint(),
            "steps": _count_records_per_load_step(self._load.config),
            "after": self._load.config.after_load_hook_names,
        }


def _count_records_per_load_step(config: DataLoadingConfig) -> list[list[str | int]]:
    return [
        [numbered.load_function.name, len(numbered.record_numbers)]
        for numbered in config.assign_records_to_load_steps()
    ]


def check_load_steps_unchanged(table: BenchmarkTable, config: DataLoadingConfig) -> None:
    """Raise ``UsageError`` if a load cannot resume because edits to the scenario script have invalidated its
    checkpoint.

    Examples are reordering the data-loading functions, or changing their record counts. If the script had only one such
    function, appending more is allowed.
    """
    counts = _count_records_per_load_step(config)
    parts = {name: part for name, part in read_checkpoints(table, config).items() if part is not None}
    was_extended = not config.loads_data_in_stages and any(part.recordcount == counts[0][1] for part in parts.values())
    for name, part in parts.items():
        if was_extended and part.next == part.end:  # a later load has added records to this complete one
            continue
        stored = (table.parse_metadata_entry(name, CHECKPOINT_FORMAT) or {}).get("steps")
        if stored is None and (not config.loads_data_in_stages or part.recordcount == counts[0][1]):
            continue
        if stored != counts or not config.loads_data_in_stages:
            raise UsageError(
                f"--resume: the load of {table} has begun with other steps or counts than the scenario has now "
                f"({printable(str(stored or part.recordcount), 300)}); {reload_advice(table)}"
            )


def describe_steps_added_since_load(
    table: BenchmarkTable, config: DataLoadingConfig, parts: list[ShardLoadRange]
) -> str:
    """Return a message if the scenario script was edited to load more than the table has; otherwise an empty string.

    This detects a new data-loading function, a higher record count, and new post-load DDL. Renamed and removed
    functions are ignored.
    """
    assert table.dataset_manifest is not None
    as_loaded = config.with_value("recordcount", table.dataset_manifest.properties["recordcount"], "")
    now = _count_records_per_load_step(cast("DataLoadingConfig", as_loaded))
    end = max(part.recordcount for part in parts)
    stored = checkpointed_load_steps(table)
    if not stored or (len(stored) == 1 and not config.loads_data_in_stages and now[0][1] == end):
        # A later load has added records.
        stored = [["", end]]
    then = {str(step[0]): step[1] for step in stored}
    renamed = [count for name, count in then.items() if name not in {step[0] for step in now}]
    advice = reload_advice(table)
    if list(then) == [""] or stored == now:
        advice = "load --resume continues it"
    for name, count in now:
        loaded = then[str(name)] if name in then else renamed.pop(0) if renamed else 0
        if int(count) > loaded:
            advice = reload_advice(table) if loaded else advice
            written = f"{loaded:,} of the {count:,} records of the step {name}"
            return f"the load is unfinished: it has written {written}; {advice}"
    if config.has_after_load_hooks and end == sum(then.values()):
        return f"the load is unfinished: it was made without after_load; {advice}"
    return ""
