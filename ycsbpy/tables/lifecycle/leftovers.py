"""Refuses a load that would leave records of another shape in its table, because scans would measure the mixture."""

from contextlib import suppress
from typing import TYPE_CHECKING, cast

from ycsbpy.config.properties import MAX_RECORDS_OR_OPERATIONS
from ycsbpy.config.values import printable
from ycsbpy.drivers.columns import ColumnCatalog
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.tables.lifecycle.ownership import is_claimed
from ycsbpy.tables.metadata.load_parts import ShardLoadRange
from ycsbpy.tables.metadata.manifest import Manifest
from ycsbpy.tables.progress.checkpoints import checkpoint_values
from ycsbpy.tables.records.lookup import first_existing_record, make_key_generating_workload, records_exist
from ycsbpy.tables.records.recognizer import BenchmarkDataRecognizer
from ycsbpy.wording import format_command
from ycsbpy.workload.registry import declared_fields, settings_of

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.catalog import TableSample
    from ycsbpy.ops import Row
    from ycsbpy.tables.job_view import ProblemCallback, ReadOnlyJobView
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_KEYS_TO_COMPARE = 64


async def check_no_other_records_remain(
    job: ReadOnlyJobView, table: BenchmarkTable, sample: TableSample, report: ProblemCallback
) -> None:
    """Raise ``UsageError`` if the table has records with other keys or values, and the load would not replace all."""
    config = job.config
    if sample.is_empty or config.is_through_link or not job.config_matches_workload:
        return
    new = Manifest.from_config(config).spell_like(table.dataset_manifest, config)
    old = table.dataset_manifest if is_claimed(table) or new.is_from_scenario else None
    if old is not None and old.workload != new.workload and (old.is_from_scenario or new.is_from_scenario):
        difference, remains = f"from the workload {old.workload or 'core'}", True
    elif old is not None:
        difference = old.describe_other_shape(new) or ("in another layout" if sample.has_other_layout else "")
        remains = bool(difference) and await _leaves_described_records(job, table, old, new)
    elif new.is_from_scenario:
        difference, remains = "of YCSB", not is_claimed(table) and any(row for _, row in sample.rows)
    else:
        difference = _describe_other_rows(table, sample, config)
        remains = bool(difference) and await _leaves_undescribed_records(job, table)
    if not remains and (column := _find_column_that_stays(table, sample, job)):
        difference, remains = f"with the field {column}", True
    if remains and not (old is None and await _has_every_key(table, new)):
        danger = f"{table} has records {printable(difference, 400)}, and this load would leave some among its own"
        report(refuse_unless_forced(config, danger, _advise_deletion(job, old, new)))


def _find_column_that_stays(table: BenchmarkTable, sample: TableSample, job: ReadOnlyJobView) -> str:
    """Return a field of earlier loads that this load would leave in its rows, because an upsert names its columns."""
    settings = settings_of(job.workload)
    if not isinstance(table.catalog, ColumnCatalog) or not table.catalog.upsert_keeps_other_columns or not settings:
        return ""
    declared = declared_fields(job.workload)
    written = {name.lower() for name in (settings.fieldnames if declared is None else declared.names)}
    filled = {name.lower() for row in _list_benchmark_rows(table, sample, job.config) for name in row}
    return min(filled - written, default="")


def _list_benchmark_rows(table: BenchmarkTable, sample: TableSample, config: Config) -> list[Row]:
    """Return the sampled rows with only YCSB's fields, and not with columns such as ``created_at``."""
    is_ours = BenchmarkDataRecognizer(Manifest.from_config(config), table.dataset_manifest).is_benchmark_field
    rows = ({name: value for name, value in row.items() if is_ours(name)} for _, row in sample.rows if row)
    return list(filter(None, rows))


async def _has_every_key(table: BenchmarkTable, new: Manifest) -> bool:
    """Return whether the database is a stub, such as the null cluster, which makes up a row for each key."""
    driver, keys = cast("Driver | SyncDriver", table.driver), make_key_generating_workload(new, table.name)
    unused = MAX_RECORDS_OR_OPERATIONS - 1  # a round number has the key of a small one in the other profile
    with suppress(ClusterError, NotSupportedError):
        return all(await records_exist(driver, keys, [unused]))
    return False


def _advise_deletion(job: ReadOnlyJobView, old: Manifest | None, new: Manifest) -> str:
    drop = format_command("ycsbpy", "drop", "--table", job.workload.table)
    if new.is_from_scenario and (old is None or (old.is_from_scenario and old.workload != new.workload)):
        return f"delete them first with {drop}"  # a scenario's dropdata spares what it does not know
    if not job.settings.shard.is_unsharded or job.config.integer("insertstart"):
        return f"delete them first with {drop}, or with -p dropdata=true in one command for all records"
    return "-p dropdata=true deletes them first"


def _describe_other_rows(table: BenchmarkTable, sample: TableSample, config: Config) -> str:
    """Describe how the rows that another tool has loaded differ from those of this load; empty if they do not."""
    if sample.has_other_layout:
        return "in another layout"
    count, length = config.integer("fieldcount"), config.integer("fieldlength")
    distribution = config.text("fieldlengthdistribution")
    for row in _list_benchmark_rows(table, sample, config):
        longest = max(map(len, row.values()))
        has_other_length = longest != length if distribution == "constant" else longest > length
        if len(row) != count or (has_other_length and distribution != "histogram"):
            return f"with fieldcount={len(row)} and fieldlength={longest}"
    return ""


async def _leaves_described_records(job: ReadOnlyJobView, table: BenchmarkTable, old: Manifest, new: Manifest) -> bool:
    wanted = ShardLoadRange.from_config(job.config)
    if new.is_from_scenario:  # its keys are unknown, so only the calls of its load steps can be counted
        counts = [count for count in checkpoint_values(table, "recordcount") if isinstance(count, int)]
        return wanted.first > 0 or wanted.end < max(counts, default=0) or new.total_records < old.total_records
    old_keys, new_keys = (make_key_generating_workload(manifest, table.name) for manifest in (old, new))
    if any(old_keys.key(number) != new_keys.key(number) for number in range(_KEYS_TO_COMPARE)):
        return await _has_records(table, old_keys, range(1, old.total_records))  # both profiles have the same record 0
    return await _has_records_outside(table, job.workload, wanted, old.total_records)


async def _leaves_undescribed_records(job: ReadOnlyJobView, table: BenchmarkTable) -> bool:
    wanted = ShardLoadRange.from_config(job.config)
    if await _has_records_outside(table, job.workload, wanted, wanted.end):
        return True
    first = min(wanted.first + 1, wanted.end - 1)  # both profiles have the same record 0
    return not await _has_records(table, job.workload, range(first, wanted.end))  # so they have other keys


async def _has_records_outside(table: BenchmarkTable, keys: Workload, wanted: ShardLoadRange, known_end: int) -> bool:
    """Return whether records exist before or after those of a load. Runs may have inserted beyond ``known_end``."""
    if wanted.first and await _has_records(table, keys, range(wanted.first)):
        return True
    later = range(wanted.end, max(known_end, 2 * wanted.end))
    return await _has_records(table, keys, later, search_beyond=True)


async def _has_records(table: BenchmarkTable, keys: Workload, numbers: range, *, search_beyond: bool = False) -> bool:
    """Return whether probing finds one of these records. A record that cannot be read counts as found."""
    driver = cast("Driver | SyncDriver", table.driver)
    try:
        found = await first_existing_record(
            driver, keys, numbers.start, max(1, len(numbers)), search_beyond=search_beyond
        )
    except NotSupportedError:  # a user's class need not number its records
        return False
    except ClusterError:
        return True
    return found is not None
