"""Fills in settings that the user omitted, such as ``recordcount``, from the table's saved metadata and current
contents."""

from typing import TYPE_CHECKING

from ycsbpy.errors import PropertyError
from ycsbpy.scenario.load_config import DataLoadingConfig
from ycsbpy.tables.actions.key_profile import with_profile_of_table
from ycsbpy.tables.actions.record_range import find_end_of_records
from ycsbpy.tables.lifecycle.factory import make_data_lifecycle
from ycsbpy.tables.metadata.manifest import (
    CREATED_TABLES_METADATA_KEY,
    DELETES_METADATA_KEY,
    MANIFEST_METADATA_KEY,
    Manifest,
    fill_config_from_dataset_manifest,
    is_set_by_user,
)
from ycsbpy.tables.progress.inserts import find_end_of_inserted_range
from ycsbpy.tables.records.lookup import make_key_generating_workload, records_exist
from ycsbpy.workload.registry import CORE_WORKLOAD_NAMES, ConfigWithWorkload

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.tables.table import BenchmarkTable

_KEY_SAMPLE_SIZE = 16


def can_find_table_size(config: Config) -> bool:
    """Return whether the workload finds its table's size by a query of its own, and so needs no manifest."""
    return isinstance(config, DataLoadingConfig) and config.has_table_size_callback


async def fill_config_from_table_metadata(driver: Driver | SyncDriver, table: BenchmarkTable, config: Config) -> Config:
    """Return ``config`` with the properties that the table was loaded with, according to its manifest.

    If a user's value contradicts the manifest, a few records are read to see which is right:

    - If their keys match only the user's settings, another tool such as go-ycsb has reloaded the table. The stale
      manifest is ignored with a warning.
    - In any other case, ``PropertyError`` is raised.
    """
    if table.dataset_manifest is None:
        config = await make_data_lifecycle(config).infer_config_from_table_contents(table, config)
        config = await with_profile_of_table(driver, table, config)
    try:
        return await _apply_table_metadata_to_config(driver, table, config)
    except PropertyError:
        if (manifest := table.dataset_manifest) is None or manifest.is_from_scenario or not driver.has_server:
            raise
        first = range(min(_KEY_SAMPLE_SIZE, manifest.total_records, config.integer("recordcount") or _KEY_SAMPLE_SIZE))
        wanted = await records_exist(
            driver, make_key_generating_workload(Manifest.from_config(config), table.name), first
        )
        if not all(wanted) or all(
            await records_exist(driver, make_key_generating_workload(manifest, table.name), first)
        ):
            raise
    config = config.with_warning(f"another tool has reloaded {table}, so its manifest is not used")
    return config.with_value("ignoremanifest", "true", f"the records of {table}")


def fill_config_from_interrupted_load(table: BenchmarkTable, config: Config) -> Config:
    """Fill in ``config`` for resuming a load that was interrupted while creating its tables. The settings are read from
    the metadata that the load saved before it ran any DDL."""
    from ycsbpy.tables.metadata.created_objects import CreatedObjects

    created = CreatedObjects.parse(table.metadata.get(CREATED_TABLES_METADATA_KEY, ""), table.name)
    if created is None or not isinstance(config, ConfigWithWorkload):
        return config
    known = {"recordcount", *config.params_affecting_loaded_data()}  # a database must not set other properties
    for name, text in created.properties_for_resume.items():
        if name in known and not is_set_by_user(config, name):
            config = config.with_value(name, text, "the interrupted load")
    return config


async def _apply_table_metadata_to_config(driver: Driver | SyncDriver, table: BenchmarkTable, config: Config) -> Config:
    """Fill in the configuration from the settings that were saved when the table was loaded.

    Raises ``PropertyError`` if a user's setting conflicts with them. A larger ``recordcount`` is accepted if the table
    has since grown to that size, or has all records of the user's ``insertstart`` and ``insertcount``.
    """
    text, manifest = table.metadata.get(MANIFEST_METADATA_KEY, ""), table.dataset_manifest
    if manifest is None or not manifest.matches_workload(config) or config.text("workload") not in CORE_WORKLOAD_NAMES:
        return fill_config_from_dataset_manifest(config, text)
    has_count = is_set_by_user(config, "recordcount")
    if has_count and config.integer("recordcount") <= manifest.total_records:
        return fill_config_from_dataset_manifest(config, text)
    keys = make_key_generating_workload(manifest, table.name)
    known = max(manifest.total_records, await find_end_of_inserted_range(driver, table, keys, manifest.total_records))
    records = await find_end_of_records(driver, keys, known)
    if has_count and _is_range_within(config, records):
        wanted = config.integer("recordcount")
        if wanted > records and config.number("insertproportion"):
            config = config.with_warning(f"{table} has {records:,} records, so inserts from {wanted:,} on leave a gap")
        return fill_config_from_dataset_manifest(config, text, wanted)
    config = fill_config_from_dataset_manifest(config, text, records)
    if records > manifest.total_records and not has_count and DELETES_METADATA_KEY not in table.metadata:
        used = f"the first {config.integer('recordcount'):,} are used, and all with -p recordcount={records}"
        return config.with_warning(f"{table} has grown to {records:,} records since its load; {used}")
    return config


def _is_range_within(config: Config, records: int) -> bool:
    """Return whether the user confines a command to a range among the first ``records`` records."""
    count = config.optional_integer("insertcount")
    return count is not None and config.integer("insertstart") + count <= records
