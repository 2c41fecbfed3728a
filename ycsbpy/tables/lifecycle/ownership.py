"""Says which rows of a table are a benchmark's, from the table's manifest and its claim.

``BenchmarkDataRecognizer`` knows YCSB's rows, for a job as for a drop. The claim says how to know those of a user's
workload, and whether the table may have had keys before.
"""

import json
from typing import TYPE_CHECKING

from ycsbpy.drivers.columns import ColumnCatalog
from ycsbpy.drivers.registry import database_of
from ycsbpy.formats import VersionedFormat
from ycsbpy.tables.field_lists import recorded_fields
from ycsbpy.tables.metadata.manifest import CLAIM_METADATA_KEY, Manifest
from ycsbpy.tables.records.recognizer import BenchmarkDataRecognizer
from ycsbpy.workload.base import Fields
from ycsbpy.workload.user_errors import is_defined_by_ycsbpy

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.catalog import TableSample
    from ycsbpy.drivers.columns import TableColumns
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


def read_claimed_fields(table: BenchmarkTable) -> list[str] | None:
    """Return the fields that workloads have written besides the manifest's, or ``None`` if any row may be theirs."""
    claim, manifest = table.parse_metadata_entry(CLAIM_METADATA_KEY, _CLAIM_FORMAT), table.dataset_manifest
    if claim is not None and "fields" in claim:
        return [str(name) for name in claim["fields"]] if isinstance(claim["fields"], list) else None
    # Earlier releases stored only that a user's workload had been there.
    if manifest is None or not manifest.is_from_built_in_workload:
        return None if is_claimed(table) else []
    return None if recorded_fields(table) or (claim is not None and not claim.get("shared")) else []


async def write_claim(table: BenchmarkTable, fields: list[str] | None) -> None:
    """Store the claim, with the result for ``read_claimed_fields``."""
    claim = {**_CLAIM_FORMAT.version_field, "shared": not table.has_only_benchmark_keys, "fields": fields}
    if (text := json.dumps(claim)) != table.metadata.get(CLAIM_METADATA_KEY):
        await table.write_metadata(CLAIM_METADATA_KEY, text)


async def describe_foreign_row(
    table: BenchmarkTable,
    config: Config,
    workload: Workload | type[Workload] | None,
    sample: TableSample,
    claimed_fields: Sequence[str] = (),
) -> str:
    """Describe the first row of a sample that is not a benchmark's. Return an empty string if there is none."""
    if not sample.rows:
        return ""
    recognizer = BenchmarkDataRecognizer(Manifest.from_config(config), table.dataset_manifest)
    recognizer.accept_fields(claimed_fields)
    if isinstance(table.catalog, ColumnCatalog):
        recognizer.accept_fields(await find_fields_of_classes(table, workload))
        columns = await table.catalog.read_columns(table.name)
        has_known_keys = not (columns.is_created_by_ycsbpy or columns.has_legacy_definition or claimed_fields)
        reasons = [recognizer.why_sql_row_is_foreign(*pair, by_key=has_known_keys) for pair in sample.rows]
    else:
        has_field_names = not table.driver.needs_tikv
        reasons = [recognizer.why_record_is_foreign(*pair, has_field_names=has_field_names) for pair in sample.rows]
    is_manifest_current = not all(reasons)
    for (key, _), reason in zip(sample.rows, reasons, strict=True):
        is_damaged_record = is_manifest_current and recognizer.matches_loaded_keys(key)
        if reason and not is_damaged_record:
            return reason
    return ""


async def find_fields_of_classes(table: BenchmarkTable, workload: Workload | type[Workload] | None) -> list[str]:
    """Return the columns that users' ``Workload`` classes and traces have declared or written."""
    recorded = recorded_fields(table)
    if workload is None or is_defined_by_ycsbpy(workload.draw) or not isinstance(table.catalog, ColumnCatalog):
        return recorded
    declared = getattr(workload, "fields", None)  # on a class, it may be a property
    if isinstance(declared, Fields):
        return [*recorded, *declared.names]
    columns = await table.catalog.read_columns(table.name)
    return list(columns.lengths) if _are_all_columns_ours(table, columns) else recorded


def _are_all_columns_ours(table: BenchmarkTable, columns: TableColumns) -> bool:
    """Return whether ycsbpy has created a table without listing its fields, so that all count as a workload's."""
    has_only_later_claim = table.metadata.keys() == {CLAIM_METADATA_KEY} and not was_empty_before_first_load(table)
    is_undescribed = not table.metadata or has_only_later_claim
    return columns.has_legacy_definition or (columns.is_created_by_ycsbpy and is_undescribed)
