"""Finds the data that a server has before a sweep loads any."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.drivers.registry import database_of
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.jobs.table_queries import fetch_dataset_manifest, fetch_table_config, is_table_empty, query_table
from ycsbpy.tables.actions.table_config import can_find_table_size
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle
from ycsbpy.tables.metadata.created_objects import CreatedObjects
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY, Manifest, is_set_by_user

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.experiment.plan import SweepCase
    from ycsbpy.report.sweep.state import SweepState
    from ycsbpy.tables.table import BenchmarkTable


class PreloadedTableInfo(NamedTuple):
    """Information about the tables that the user has already loaded, including whether a benchmark run can reuse
    them."""

    dataset_properties: dict[str, str] | None = None
    """The properties that describe the existing data, such as ``recordcount``; ``None`` if unknown.

    They come from the settings saved when the tables were loaded, or from measuring the tables' size.
    """
    has_needed_records: bool = False
    """Whether the existing tables have the records that the benchmark run needs."""
    has_hardcoded_table_names: bool = False
    """Whether the scenario script hard-codes its table names, so that fresh data cannot be loaded under other
    names."""


def find_existing_data(case: SweepCase, config: Config, state: SweepState) -> PreloadedTableInfo:
    """Look for already loaded tables on a benchmark configuration's database server. Raises ``YcsbpyError`` on
    failure."""
    database = case.database
    if case.uses_user_managed_tables:
        return PreloadedTableInfo(
            _changed_properties(config, fetch_table_config(database, config)),
            has_needed_records=True,
            has_hardcoded_table_names=True,
        )
    stored, properties = fetch_dataset_manifest(database, config), None
    if stored is not None and stored.matches_workload(config):
        completed, fits = _fill_config_and_check_data_match(stored, config)
        properties, fits = _changed_properties(config, completed), fits and not is_table_empty(database, completed)
    else:
        fits = (
            stored is None
            and _may_use_externally_loaded_tables(case, config, state)
            and not is_table_empty(database, config)
        )
        if fits and case.hardcoded_table_names:
            properties = _changed_properties(config, fetch_table_config(database, config))
    return PreloadedTableInfo(
        properties, fits, bool(case.hardcoded_table_names) or _has_tables_not_listed_in_script(case, config)
    )


def check_table_names_unused(case: SweepCase, config: Config) -> None:
    """Raise ``UsageError`` if the table names that a scenario script hard-codes are already taken in the database."""
    existing = "the tables" if _has_tables_not_listed_in_script(case, config) else ""
    if case.hardcoded_table_names:
        existing = query_table(
            case.database,
            config,
            None,
            lambda _, table: make_data_lifecycle(config).format_loaded_table_names(table),
            "",
        )
    if existing:
        raise UsageError(
            f"the sweep has to load data of its own, and does not replace {existing} of your load; run ycsbpy drop "
            "with this scenario first, or use another database"
        )


def _fill_config_and_check_data_match(stored: Manifest, config: Config) -> tuple[Config, bool]:
    """Use the settings that an existing table was loaded with (``stored``) as defaults for ``config``.

    Return the completed configuration, and whether the table has the records that this configuration needs.
    """
    given = {name: text for name, text in config.everything().items() if is_set_by_user(config, name)}
    config = stored.apply_stored_properties(
        config, {**stored.properties, **stored.properties_for_load_phase, **given}, ""
    )
    wanted = Manifest.from_config(config).spell_like(stored, config)
    unknown = [name for name in stored.ddl_params_with_unknown_values(config) if not is_set_by_user(config, name)]
    known = {name: text for name, text in wanted.properties.items() if name not in unknown}
    has_records = known == {**stored.properties, **stored.size_params_reduced_since_load(config)}
    return (
        config,
        has_records
        and stored.properties_for_load_phase.items() <= wanted.properties_for_load_phase.items()
        and (stored.is_ingested or not config.boolean("load.ingest"))
        and not config.was_set("presplit"),
    )


def _may_use_externally_loaded_tables(case: SweepCase, config: Config, state: SweepState) -> bool:
    """Return whether the benchmark may run on existing tables that ycsbpy did not load, such as a restored backup.

    The user must have asked for those tables, for example with ``--table``. Tables left over from a parameter sweep do
    not qualify.
    """
    if not case.hardcoded_table_names:
        return config.was_set("table") or config.boolean("ignoremanifest")
    if config.boolean("ignoremanifest"):
        return not any(has_table_metadata(case, config, state.table_name(table)) for table in state.tables.values())

    async def have_no_owner(driver: DriverBase, table: BenchmarkTable) -> bool:
        if not (database := database_of(driver)).has_scenario_tables:
            return False
        metadata = {}
        with suppress(ClusterError):  # a backup may lack the metadata table
            own_tables = database.create_table_manager()
            metadata = await own_tables.metadata_of_all_tables_except(table.name, CREATED_TABLES_METADATA_KEY)
        parsed = (CreatedObjects.parse(text, name) for name, text in metadata.items())
        return not any(entry and case.hardcoded_table_names & entry.table_ids_by_name.keys() for entry in parsed)

    return can_find_table_size(config) and query_table(case.database, config, None, have_no_owner, False)


def has_table_metadata(case: SweepCase, config: Config, name: str) -> bool:
    """Return whether the database holds any ycsbpy metadata for the table ``name``."""
    return bool(query_table(case.database, config, None, lambda _, table: table.catalog.notes(name), None))


def _has_tables_not_listed_in_script(case: SweepCase, config: Config) -> bool:
    if not case.may_create_undeclared_tables:
        return False
    return query_table(
        case.database,
        config,
        None,
        lambda _, table: make_data_lifecycle(config).has_tables_not_listed_in_script(table),
        False,
    )


def _changed_properties(before: Config, after: Config) -> dict[str, str]:
    return {name: text for name, text in after.everything().items() if after.origin(name) != before.origin(name)}
