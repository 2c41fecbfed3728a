"""Keeps a load out of an application's table, and records whether a table may have had keys before its load.

``BenchmarkDataRecognizer`` says what is a benchmark's, for a load as for a drop.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from ycsbpy.drivers.columns import ColumnCatalog
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.drivers.registry import database_of
from ycsbpy.formats import VersionedFormat
from ycsbpy.tables.columns import are_all_columns_ours
from ycsbpy.tables.field_lists import recorded_fields
from ycsbpy.tables.metadata.manifest import CLAIM_METADATA_KEY, Manifest
from ycsbpy.tables.records.recognizer import BenchmarkDataRecognizer
from ycsbpy.tables.records.sample import sample_table
from ycsbpy.workload.base import Fields
from ycsbpy.workload.user_errors import is_defined_by_ycsbpy

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.catalog import TableSample
    from ycsbpy.tables.job_view import ProblemCallback, ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_CLAIM_FORMAT = VersionedFormat("claim of a table", version_key="format")


def is_claimed(table: BenchmarkTable) -> bool:
    """Return whether the metadata shows that a benchmark has taken this table."""
    if (manifest := table.dataset_manifest) is not None:
        # Where scenarios create their own tables, the manifest of one says nothing about a table of the same name.
        return not manifest.is_from_scenario or not database_of(table.driver).has_scenario_tables
    return CLAIM_METADATA_KEY in table.metadata or bool(recorded_fields(table))


def was_empty_before_first_load(table: BenchmarkTable) -> bool:
    """Return whether the metadata proves that. Only then does the shape of a key show whose it is."""
    if (manifest := table.dataset_manifest) is not None:
        return is_claimed(table) and not manifest.table_may_have_had_keys
    return (table.parse_metadata_entry(CLAIM_METADATA_KEY, _CLAIM_FORMAT) or {}).get("shared") is False


async def claim_table(table: BenchmarkTable) -> None:
    """Record that a benchmark has taken the table. Call this before writes that no manifest precedes."""
    if not is_claimed(table):
        claim = {**_CLAIM_FORMAT.version_field, "shared": not table.has_only_benchmark_keys}
        await table.write_metadata(CLAIM_METADATA_KEY, json.dumps(claim))


async def examine_table(
    job: ReadOnlyJobView, table: BenchmarkTable, report: ProblemCallback, *, writes_ycsb_rows: bool
) -> TableSample:
    """Sample a table before a load, and set its ``has_only_benchmark_keys``.

    Raises ``UsageError`` if no benchmark has taken the table, and it has rows that no benchmark wrote.
    """
    sample = await sample_table(table.driver, table.catalog, table.name, job.config.text("keyprefix"))
    if not sample.is_empty and not is_claimed(table):
        await table.refresh_metadata()  # another shard may have begun since
    table.has_only_benchmark_keys = sample.is_empty or was_empty_before_first_load(table)
    if is_claimed(table) or (not writes_ycsb_rows and _is_later_shard_without_metadata(job, table)):
        return sample
    if reason := await describe_foreign_row(table, job.config, job.workload, sample):
        danger = f"{table} has data that no benchmark is known to have written, and a load could replace them: {reason}"
        report(refuse_unless_forced(job.config, danger, "choose another table with --table"))
    return sample


def _is_later_shard_without_metadata(job: ReadOnlyJobView, table: BenchmarkTable) -> bool:
    """Return whether this is a later shard, which can know the other shards' rows only by YCSB's fields."""
    return job.settings.shard.index > 0 and not table.uses_metadata


async def describe_foreign_row(
    table: BenchmarkTable, config: Config, workload: Workload | type[Workload] | None, sample: TableSample
) -> str:
    """Describe the first row of a sample that is not a benchmark's. Return an empty string if there is none."""
    if not sample.rows:
        return ""
    recognizer = BenchmarkDataRecognizer(Manifest.from_config(config), table.dataset_manifest)
    recognizer.accept_fields(await find_fields_of_classes(table, workload))
    if isinstance(table.catalog, ColumnCatalog):
        columns = await table.catalog.read_columns(table.name)
        is_users_table = not (columns.is_created_by_ycsbpy or columns.has_legacy_definition)
        reasons = (recognizer.why_sql_row_is_foreign(*pair, by_key=is_users_table) for pair in sample.rows)
    else:
        has_field_names = not table.driver.needs_tikv
        reasons = (recognizer.why_record_is_foreign(*pair, has_field_names=has_field_names) for pair in sample.rows)
    return next(filter(None, reasons), "")


async def find_fields_of_classes(table: BenchmarkTable, workload: Workload | type[Workload] | None) -> list[str]:
    """Return the columns that users' ``Workload`` classes and traces have declared or written."""
    recorded = recorded_fields(table)
    if workload is None or is_defined_by_ycsbpy(workload.draw) or not isinstance(table.catalog, ColumnCatalog):
        return recorded
    declared = getattr(workload, "fields", None)  # on a class, it may be a property
    if isinstance(declared, Fields):
        return [*recorded, *declared.names]
    columns = await table.catalog.read_columns(table.name)
    return list(columns.lengths) if are_all_columns_ours(table, columns) else recorded
