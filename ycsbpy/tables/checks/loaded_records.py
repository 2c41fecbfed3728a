"""Finds out from a table's metadata whether every record that a run asks for must exist."""

from typing import TYPE_CHECKING

from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.tables.metadata.load_parts import first_unwritten_record
from ycsbpy.tables.metadata.manifest import DELETES_METADATA_KEY
from ycsbpy.tables.progress.checkpoints import read_checkpoints
from ycsbpy.tables.state import LoadStatus, read_table_state
from ycsbpy.workload.base import hooks_of

if TYPE_CHECKING:
    from ycsbpy.tables.job_view import ReadOnlyJobView
    from ycsbpy.tables.lifecycle.adapter import WorkloadAdapter
    from ycsbpy.tables.table import BenchmarkTable
    from ycsbpy.workload.base import Workload

_DISTRIBUTIONS_FROM_THE_END = ("latest", "exponential")


def has_known_keys(table: BenchmarkTable, workload: Workload) -> bool:
    """Return whether the workload requests only keys that the table's load has written."""
    manifest = table.dataset_manifest
    if manifest is None:
        return False
    return not manifest.is_from_scenario or hooks_of(workload).samples_loaded_rows


async def are_all_records_loaded(job: ReadOnlyJobView, table: BenchmarkTable, adapter: WorkloadAdapter) -> bool:
    """Return whether all records of the run were loaded, and no earlier or concurrent run has deleted any."""
    manifest = table.dataset_manifest
    if manifest is None or manifest.ttl or not has_known_keys(table, job.workload):
        return False
    if not (job.config_matches_workload and manifest.matches_workload(job.config)):
        return False
    with force_leader_reads():
        if DELETES_METADATA_KEY in await table.catalog.notes(table.name):
            return False
    if manifest.is_from_scenario:
        return (await read_table_state(table, job.config, inspect_tables=False)).status is LoadStatus.COMPLETE
    parts = read_checkpoints(table, job.config, manifest.data_generation_properties).values()
    records = adapter.initial_records(job.config)
    if adapter.core is not None and adapter.core.settings.requestdistribution in _DISTRIBUTIONS_FROM_THE_END:
        records = range(adapter.core.settings.recordcount)
    return first_unwritten_record(filter(None, parts), records.start) >= records.stop
