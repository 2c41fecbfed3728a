"""Keeps every job that may write out of an application's table.

A table is judged by a sample of its rows, because metadata can outlive the table that it describes.
"""

from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.drivers.catalog import TableSample
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import ClusterError
from ycsbpy.tables.lifecycle.factory import adapt
from ycsbpy.tables.lifecycle.ownership import (
    describe_foreign_row,
    is_claimed,
    read_claimed_fields,
    was_empty_before_first_load,
    write_claim,
)
from ycsbpy.tables.records.sample import sample_table
from ycsbpy.tables.scenarios.catalog import ScenarioTableGroup
from ycsbpy.tables.table import BenchmarkTable
from ycsbpy.workload.base import Fields
from ycsbpy.workload.user_errors import is_defined_by_ycsbpy

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.measure.problems import Problem
    from ycsbpy.tables.job_view import ReadOnlyJobView


async def examine_table(job: ReadOnlyJobView, table: BenchmarkTable) -> TableSample:
    """Sample a table before a job's first write, and set its ``foreign_row``, ``claimed_fields`` and
    ``has_only_benchmark_keys``."""
    if isinstance(table.catalog, ScenarioTableGroup):  # a scenario's own SQL and commands may use any table
        return TableSample()
    sample = await sample_table(table.driver, table.catalog, table.name, job.config.text("keyprefix"))
    table.claimed_fields = read_claimed_fields(table)
    table.foreign_row = await find_foreign_row(job, table, sample)
    if table.foreign_row or (sample.rows and not is_claimed(table)):
        await table.refresh_metadata()  # another shard may have begun since
        table.claimed_fields = read_claimed_fields(table)
        table.foreign_row = await find_foreign_row(job, table, sample)
    if table.foreign_row and not table.uses_metadata:  # --ignore-manifest does not make a benchmark's rows foreign
        described = BenchmarkTable(table.driver, table.catalog, table.name, is_evictable=table.is_evictable)
        with suppress(ClusterError):
            await described.refresh_metadata()
        table.claimed_fields = described.claimed_fields = read_claimed_fields(described)
        table.foreign_row = await find_foreign_row(job, described, sample)
    table.has_only_benchmark_keys = sample.is_empty or (was_empty_before_first_load(table) and not table.foreign_row)
    return sample


async def find_foreign_row(job: ReadOnlyJobView, table: BenchmarkTable, sample: TableSample) -> str:
    """Describe a row that neither YCSB nor a workload that has claimed the table has written; empty if none is."""
    fields = table.claimed_fields
    if job.settings.shard.index > 0 and not table.uses_metadata:  # the other shards may have written already
        fields = _unite(fields, _find_written_fields(job))
    elif table.is_evictable and not is_claimed(table):  # the cache may have evicted the claim
        fields = _unite(fields, _find_written_fields(job) or [])
    return "" if fields is None else await describe_foreign_row(table, job.config, job.workload, sample, fields)


def refuse_foreign_row(config: Config, table: BenchmarkTable) -> Problem:
    """Refuse a job because of the table's ``foreign_row``. With ``--force``, return the warning instead."""
    danger = f"{table} has data that no benchmark is known to have written, and this command could change them"
    return refuse_unless_forced(config, f"{danger}: {table.foreign_row}", "choose another table with --table")


async def claim_table(job: ReadOnlyJobView, table: BenchmarkTable) -> None:
    """Record how to know the rows that a job is about to write, unless they are YCSB's.

    A job on a table with a foreign row vouches for no rows, so that the next one is refused too.
    """
    written = _find_written_fields(job)
    if isinstance(table.catalog, ScenarioTableGroup) or written == table.claimed_fields == []:
        return
    await write_claim(table, table.claimed_fields if table.foreign_row else _unite(table.claimed_fields, written))


def _find_written_fields(job: ReadOnlyJobView) -> list[str] | None:
    """Return the fields by which later jobs can know this job's rows, or ``None`` if it has not declared them.

    The list is empty for YCSB's own records, which need no claim.
    """
    adapter = adapt(job.workload)
    if adapter.trace is not None:
        return None if adapter.trace.is_streamed else [*field_names(job.config), *adapter.trace.find_field_lengths()]
    if isinstance(declared := getattr(job.workload, "fields", None), Fields):
        return list(declared.names)
    if adapter.core is None or not adapter.writes_ycsb_rows:
        return None
    is_plain = is_defined_by_ycsbpy(type(job.workload)) and job.config_matches_workload
    return [] if is_plain else list(adapter.core.settings.fieldnames)


def _unite(first: list[str] | None, second: list[str] | None) -> list[str] | None:
    return None if first is None or second is None else sorted({*first, *second})
