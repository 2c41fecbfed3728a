"""Decides where to resume a scenario script's interrupted data load.

ycsbpy does not know the script's keys, so it cannot check which records exist. Where possible, it reads a log table
that lists the committed batches.

Without that log, it uses the last checkpoint. Records may then be written twice, so only idempotent calls are allowed.
"""

from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.drivers.transient_errors import NOT_IDEMPOTENT_ERROR_NAME, READ_MODIFY_WRITE_ERROR_NAME
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.measure.progress import NullObserver
from ycsbpy.runner.stop import REFUSED_CALL
from ycsbpy.tables.metadata.load_parts import ShardLoadRange, first_unwritten_record
from ycsbpy.tables.progress.checkpoints import (
    CHECKPOINT_FORMAT,
    checkpoint_values,
    read_checkpoints,
    read_possibly_lost_record_ranges,
)
from ycsbpy.tables.scenarios.catalog import ScenarioTableGroup

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.drivers.scenario_tables import CommittedBatchLog
    from ycsbpy.measure.count_types import ErrorCount
    from ycsbpy.measure.progress import PhaseProgress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.runner.stop import StopSignal
    from ycsbpy.scenario.config import ScenarioConfig
    from ycsbpy.scenario.load_config import DataLoadingConfig
    from ycsbpy.scenario.load_steps import LoaderRecordRange
    from ycsbpy.tables.metadata.load_parts import ShardLoadRange
    from ycsbpy.tables.table import BenchmarkTable


class ResumePoint(NamedTuple):
    """The record at which a load resumes, and whether it may rewrite existing records."""

    start_record: int
    may_write_records_twice: bool = False


def reload_advice(table: BenchmarkTable | None, *, has_only_keys: bool = False) -> str:
    """Return advice for the user on how to delete partly loaded data and start over.

    ycsbpy can delete declared tables and key-value data itself. Other data must be removed by hand.
    """
    if has_only_keys or (table is not None and not isinstance(table.catalog, ScenarioTableGroup)):
        return "to start over, delete its keys with ycsbpy drop, and load without --resume"
    if table is not None and isinstance(table.catalog, ScenarioTableGroup) and table.catalog.table_names:
        return "start over with load -p dropdata=true, without --resume"
    return "to start over, remove what the load has written, and load without --resume"


def resume_advice(table: BenchmarkTable) -> str:
    """Return advice on how to complete the table's unfinished load."""
    return reload_advice(table) if any(checkpoint_values(table, "restart")) else "load --resume continues it"


def why_log_forbids_resume(log: CommittedBatchLog, config: DataLoadingConfig) -> str:
    """Return why writing the missing batches may not complete a load, or an empty string."""
    from ycsbpy.scenario.builtin_identity import builtin_scenario_version

    if log.has_partly_committed_batch:
        return "a statement of the load has committed a part of a batch"
    # The steps of the built-in scenarios read nothing.
    allows_any_order = builtin_scenario_version(config.source) is not None or config.boolean("force")
    if not allows_any_order and _did_load_steps_run_out_of_order(log, config.assign_records_to_load_steps()):
        return (
            "the database has lost records of a step, and a later step has run without them "
            "(--force continues, if the steps do not depend on each other, and skips the safety checks)"
        )
    return ""


async def why_load_progress_is_unreliable(table: BenchmarkTable) -> str:
    """Return why the log of committed batches may disagree with the tables after a crash, or an empty string if it is
    reliable."""
    assert isinstance(table.catalog, ScenarioTableGroup)
    return await table.catalog.table_manager.why_not_durable(table.catalog.table_names)


async def scenario_resume_point(
    table: BenchmarkTable, config: ScenarioConfig, this_part: ShardLoadRange, start: int
) -> ResumePoint:
    """Return where a scenario's load resumes, given a checkpoint at ``start``. Raises ``UsageError`` if it cannot."""
    parts = {name: part for name, part in read_checkpoints(table, config).items() if part is not None}
    log = await table.read_log_of_loaded_batches()
    was_disturbed = any(
        span.stop > this_part.first + 1
        for span in read_possibly_lost_record_ranges(table, parts).written_during_outages
    )
    if was_disturbed and (log is None or await why_load_progress_is_unreliable(table)):
        start = this_part.first  # version 0.4.0 kept the progress of such a load
    if log is not None:
        return ResumePoint(await _find_record_to_resume_from(table, config, log, this_part, start))
    if await table.is_empty():
        return ResumePoint(this_part.first)
    if start == this_part.end:
        return ResumePoint(start)
    if isinstance(table.catalog, ScenarioTableGroup) and await table.catalog.table_manager.is_sharded():
        # One server can lose writes while the metadata's server does not.
        return ResumePoint(this_part.first, may_write_records_twice=True)
    return ResumePoint(
        start, may_write_records_twice=not _did_previous_load_stop_cleanly(table, parts, this_part, start)
    )


async def check_tables_not_emptied(table: BenchmarkTable, config: ScenarioConfig) -> None:
    """Raise ``UsageError`` if someone has emptied the scenario's tables since they were loaded.

    The metadata still lists the records as loaded, so another load would skip them and leave the tables empty.
    """
    log = await table.read_log_of_loaded_batches()
    if log is None or not log.loaded_ranges or not config.scenario._loads_records:  # noqa: SLF001  hidden from users
        return
    if await table.is_empty() and await _scenario_tables_exist(table):
        raise UsageError("the tables were emptied since their load; -p dropdata=true, without --resume, reloads them")


async def _scenario_tables_exist(table: BenchmarkTable) -> bool:
    assert isinstance(table.catalog, ScenarioTableGroup)
    return bool(await table.catalog.table_manager.fetch_unique_table_ids(table.catalog.table_names))


async def _find_record_to_resume_from(
    table: BenchmarkTable, config: ScenarioConfig, log: CommittedBatchLog, this_part: ShardLoadRange, start: int
) -> int:
    if not await _scenario_tables_exist(table):
        return this_part.first  # the load creates the tables again, and empties the log
    with suppress(ClusterError):  # before each worker reads it; the log of an earlier release has a row for each batch
        await log.merge_adjacent_entries()
    await check_tables_not_emptied(table, config)
    steps = config.assign_records_to_load_steps()
    if missing := log.unloaded_ranges(range(this_part.first, min(start, steps[-1].record_numbers.stop))):
        start = missing[0].start
    reason = why_log_forbids_resume(log, config)
    if not reason and start < this_part.end and not await table.is_empty():
        reason = await why_load_progress_is_unreliable(table)
    if reason:
        raise UsageError(f"--resume cannot tell which records are there: {reason}; {reload_advice(table)}")
    return start


def _did_load_steps_run_out_of_order(log: CommittedBatchLog, steps: Sequence[LoaderRecordRange]) -> bool:
    """Return whether a later stage of a data load has committed rows while an earlier stage is incomplete. For example,
    ``orders`` has rows, but ``customers`` is only half loaded."""
    begun = [
        step.record_numbers.start
        for step in steps
        if log.unloaded_ranges(step.record_numbers) != [step.record_numbers] and step.record_numbers
    ]
    return bool(begun and log.unloaded_ranges(range(begun[-1])))


def _did_previous_load_stop_cleanly(
    table: BenchmarkTable, parts: dict[str, ShardLoadRange], this_part: ShardLoadRange, start: int
) -> bool:
    """Return whether the previous load stopped exactly at its checkpoint, ``start``, without writing any later record.

    This is so after an orderly stop, such as Ctrl-C. Resuming then writes no record twice.
    """
    if this_part.shards > 1:
        parts = {
            name: part
            for name, part in parts.items()
            if part.shards != this_part.shards or part.shard == this_part.shard
        }
    furthest = {name: part for name, part in parts.items() if part.next >= start}
    for name, part in furthest.items():
        is_exact = part.next == part.end or (table.parse_metadata_entry(name, CHECKPOINT_FORMAT) or {}).get("exact")
        if part.next > start or not is_exact:
            return False
    return bool(furthest)


class NonIdempotentWriteGuard(NullObserver):
    """Stops a resumed load when it attempts a call that is not idempotent."""

    def __init__(self, table: BenchmarkTable | None, stop: StopSignal) -> None:
        self._table, self._stop = table, stop

    def progress(self, progress: PhaseProgress) -> None:
        """Check a periodic progress report, and stop the resumed load if a write was rejected as non-idempotent.
        Repeating such a write could duplicate data."""
        if _find_not_idempotent_error(progress.error_counts) is not None and not self._stop.reason:
            self._stop.request(REFUSED_CALL)

    def raise_if_violated(self, summary: Summary) -> None:
        """Raise ``UsageError`` if the resumed load attempted a call that is not idempotent."""
        if (rejection := _find_not_idempotent_error(summary.errors)) is not None:
            advice = reload_advice(self._table, has_only_keys=rejection.error == READ_MODIFY_WRITE_ERROR_NAME)
            raise UsageError(
                "--resume would repeat records that may be there: "
                f"{rejection.example}; {advice} (--force continues, if "
                "you know that a repeated record changes nothing)"
            )


def _find_not_idempotent_error(errors: Iterable[ErrorCount]) -> ErrorCount | None:
    return next((one for one in errors if one.error in (NOT_IDEMPOTENT_ERROR_NAME, READ_MODIFY_WRITE_ERROR_NAME)), None)


def checkpointed_load_steps(table: BenchmarkTable) -> list[Any] | None:
    """Return the name and record count of each load step, as stored in the table's checkpoint, or ``None`` if it lists
    no steps."""
    return next(filter(None, checkpoint_values(table, "steps")), None)


def describe_unfinished_load(table: BenchmarkTable, parts: list[ShardLoadRange]) -> str:
    """Return a message that names the step and record at which a multi-step load was interrupted. Return an empty
    string if the load is complete or has no steps."""
    steps, number = checkpointed_load_steps(table), first_unwritten_record(parts, 0)
    if steps is None or number >= max(part.end for part in parts):
        return ""
    location = "before the end of after_load"
    with suppress(TypeError, ValueError):  # the checkpoint is corrupt
        for name, count in steps:
            if number < count:
                position = f"at record {number:,} of {count:,} of" if number else "in"
                location = f"{position} the step {printable(str(name))}"
                break
            number -= count
    return f"the load is unfinished: it has stopped {location}; {resume_advice(table)}"
