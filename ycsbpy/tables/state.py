"""Determines whether a table is ready for a benchmark: fully loaded, partly loaded, not loaded, damaged by data loss,
or created by someone else.

The state is derived from ycsbpy's metadata and the database's catalog. ``tables/checks/before_run.py`` additionally
reads sample records.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.scenario.load_config import DataLoadingConfig
from ycsbpy.tables.metadata.load_parts import CHECKPOINT_PREFIX, first_unwritten_record
from ycsbpy.tables.metadata.manifest import TABLES_EMPTIED_METADATA_KEY
from ycsbpy.tables.progress.checkpoints import read_checkpoints
from ycsbpy.tables.scenarios.catalog import ScenarioTableGroup
from ycsbpy.tables.scenarios.resume_point import describe_unfinished_load, reload_advice, resume_advice

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.tables.scenarios.ownership import TableOwnership
    from ycsbpy.tables.table import BenchmarkTable


class LoadStatus(Enum):
    NOT_LOADED = auto()
    """No load is recorded. The table may still have records, for example from go-ycsb."""
    CREATED_BY_SOMEONE_ELSE = auto()
    """One of the tables that the scenario declares already exists, but someone else may have created it."""
    DATA_LOST = auto()
    """Tables, rows or checkpoints that a load wrote have disappeared."""
    PARTLY_LOADED = auto()
    USABLE_PART = auto()
    """The load is unfinished, but it has written the records that the command needs."""
    COMPLETE = auto()
    EMPTIED_BY_WORKLOAD = auto()
    """The load completed, but the scenario's runs may have deleted all rows, as queue consumers do."""


class TableLoadState(NamedTuple):
    status: LoadStatus
    problem_message: str = ""
    """A message that explains what is wrong with the table's data. Empty if the table is fully loaded or was never
    loaded."""
    unwritten_records: range = range(0)
    """The record numbers that an interrupted load has not written yet.

    Left empty if a run cannot use the partial data anyway, as after an unfinished load with several steps.
    """
    ownership: TableOwnership | None = None
    """The benchmark's tables, classified as created by ycsbpy, created by someone else, or missing. ``None`` unless the
    workload is a script that lists its tables."""


async def read_table_state(
    table: BenchmarkTable, config: Config, records: range | None = None, *, inspect_tables: bool = True
) -> TableLoadState:
    """Determine whether the table is completely loaded, or at least the given range of ``records``.

    The result is based on ``table.metadata``, which the caller must have read. With ``inspect_tables``, a scenario's
    tables are also queried, which can raise ``ClusterError``.
    """
    state = _load_state_from_checkpoints(table, config, records)
    catalog = table.catalog
    if not isinstance(catalog, ScenarioTableGroup) or not catalog.table_names or not inspect_tables:
        return state
    assert isinstance(config, DataLoadingConfig)
    ownership = await catalog.inventory.classify_tables_by_creator()
    if ownership.unowned_tables:
        reason = await catalog.inventory.explain_tables_created_by_others(ownership)
        if state.status is not LoadStatus.PARTLY_LOADED:  # a copy of incomplete tables is incomplete too
            state = TableLoadState(LoadStatus.CREATED_BY_SOMEONE_ELSE, reason)
    elif ownership.has_ownership_metadata and config.scenario.load_step is not None and not table.is_evictable:
        state = await _detect_lost_tables(table, config, ownership, state) or state
    return state._replace(ownership=ownership)


def _load_state_from_checkpoints(table: BenchmarkTable, config: Config, records: range | None) -> TableLoadState:
    stored = table.dataset_manifest
    is_of_scenario = stored is not None and stored.is_from_scenario and stored.matches_workload(config)
    # Parameters may have changed.
    loaded_with = stored.data_generation_properties if stored is not None and is_of_scenario else None
    parts = [part for part in read_checkpoints(table, config, loaded_with).values() if part is not None]
    if not parts:
        if (
            is_of_scenario
            and not table.is_evictable
            and not any(name.startswith(CHECKPOINT_PREFIX) for name in table.metadata)
        ):
            return _make_data_loss_status(
                table, f"a command has lost {table}, or the database has lost its load checkpoint"
            )
        return TableLoadState(LoadStatus.NOT_LOADED)
    if text := describe_unfinished_load(table, parts):
        is_usable = isinstance(config, DataLoadingConfig) and config.can_run_on_first_records
        is_usable &= config.integer("recordcount") < first_unwritten_record(parts, 0)
        return TableLoadState(LoadStatus.USABLE_PART if is_usable else LoadStatus.PARTLY_LOADED, text)
    if records is None:
        records = range(min(part.first for part in parts), max(part.end for part in parts))
    elif isinstance(config, DataLoadingConfig) and config.params_selecting_data_subset():
        # A subset has records all over the load.
        records = range(max(part.recordcount for part in parts))
    planned = min(records.stop, max(part.recordcount for part in parts))  # runs have inserted the later records
    if rest := range(first_unwritten_record(parts, records.start), planned):
        return _make_unfinished_status(table, rest)
    if is_of_scenario and isinstance(config, DataLoadingConfig):
        from ycsbpy.tables.scenarios.step_checkpoints import describe_steps_added_since_load

        if text := describe_steps_added_since_load(table, config, parts):
            return TableLoadState(LoadStatus.PARTLY_LOADED, text)
    return TableLoadState(LoadStatus.COMPLETE)


async def _detect_lost_tables(
    table: BenchmarkTable, config: DataLoadingConfig, ownership: TableOwnership, state: TableLoadState
) -> TableLoadState | None:
    """Check that the tables and rows loaded by a scenario script still exist. Return a status with a message about
    what is missing, or ``None`` if nothing is."""
    assert isinstance(table.catalog, ScenarioTableGroup)
    if not ownership.created_objects.is_schema_ready:
        text = "the last load has not finished its schema, or has lost its tables"
        advice = "load --resume continues it" if await table.is_empty() else reload_advice(table)
        return TableLoadState(LoadStatus.DATA_LOST, f"{text}; {advice}") if ownership.owned_tables else None
    if ownership.missing_tables:
        are_new = not ownership.created_objects.table_ids_by_name.keys() & ownership.missing_tables
        detail = "the load was made without" if are_new else "the load has created, and somebody has dropped,"
        return _make_data_loss_status(
            table, f"{detail} {table.catalog.inventory.format_table_names(ownership.missing_tables)}"
        )
    if state.status is LoadStatus.NOT_LOADED and not ownership.has_saved_load_settings:
        return TableLoadState(
            LoadStatus.PARTLY_LOADED,
            "the load is unfinished: it has stopped after its schema; load --resume continues it",
        )
    return await _detect_lost_records(table, config, ownership) if state.status is LoadStatus.COMPLETE else None


async def _detect_lost_records(
    table: BenchmarkTable, config: DataLoadingConfig, ownership: TableOwnership
) -> TableLoadState | None:
    """Check whether rows have disappeared since the load completed. Return a state that describes the loss, or
    ``None``.

    Empty tables do not count as a loss if the scenario script has a setup function that may refill them before each
    run.
    """
    scenario, created, log = config.scenario, ownership.created_objects, await table.read_log_of_loaded_batches()
    # Earlier releases did not record this.
    was_filled = not (created.load_wrote_no_rows or created.is_incomplete_legacy_list)
    if was_filled and not scenario._before_run_hooks_that_write and await table.is_empty():  # noqa: SLF001  ours
        if TABLES_EMPTIED_METADATA_KEY in table.metadata or ownership.has_legacy_metadata:
            # Earlier releases wrote no such marker.
            reason = f"the tables are empty, probably because of an earlier run; {reload_advice(table)}"
            return TableLoadState(LoadStatus.EMPTIED_BY_WORKLOAD, reason)
        return _make_data_loss_status(table, "the tables were emptied since their load")
    written = range(0) if log is None or not log.loaded_ranges else _record_range_already_loaded(table, config)
    if log is not None and (gone := sum(map(len, log.unloaded_ranges(written)))):
        return TableLoadState(
            LoadStatus.PARTLY_LOADED, f"the database has lost {gone:,} records of the load; load --resume writes them"
        )
    return None


def _record_range_already_loaded(table: BenchmarkTable, config: DataLoadingConfig) -> range:
    """Return the range of record numbers that a completed load has written.

    Checkpoints count post-load work, such as index creation, as one dummy record, which is excluded here.
    """
    parts = [part for part in read_checkpoints(table, config).values() if part is not None]
    first = min((part.first for part in parts), default=0)
    return range(
        first, min(first_unwritten_record(parts, first), config.assign_records_to_load_steps()[-1].record_numbers.stop)
    )


def _make_unfinished_status(table: BenchmarkTable, rest: range) -> TableLoadState:
    if (stored := table.dataset_manifest) is not None and stored.is_ingested:
        from ycsbpy.tables.progress.ingested_ranges import IngestedRanges

        # Whole key ranges are missing, which a sample of the records can overlook.
        done = f"{IngestedRanges.read(table).records:,} of {stored.total_records:,} records"
        text = f"the load is unfinished: it has ingested {done} into {table}; {resume_advice(table)}"
        return TableLoadState(LoadStatus.PARTLY_LOADED, text)
    text = (
        f"the load is unfinished: the table {printable(table.name)} is complete only up to record {rest.start:,} "
        f"of {rest.stop:,}; {resume_advice(table)}"
    )
    return TableLoadState(LoadStatus.PARTLY_LOADED, text, rest)


def _make_data_loss_status(table: BenchmarkTable, detail: str) -> TableLoadState:
    return TableLoadState(LoadStatus.DATA_LOST, f"{detail}; {reload_advice(table)}")
