"""Splits TiDB tables into Regions before a load, and lets PD scatter the Regions over the stores.

Each table gets the requested number of Regions. With a NONCLUSTERED primary key, the index and the rows are stored
separately, and each gets that number.

For the YCSB table, the split points are computed from the workload's keys. A scenario script with its own tables, such
as ``tpcc``, declares their primary key ranges (``key_ranges``).
"""

import asyncio
import math
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.config.properties import MAX_PRE_SPLIT_REGIONS
from ycsbpy.databases.mysql.table_design import NONCLUSTERED_KEY_LABEL
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.wording import format_count
from ycsbpy.workload.region_boundaries import (
    DEFAULT_STORE_COUNT,
    SCATTER_TIMEOUT_S,
    check_supports_presplit,
    region_boundaries,
    region_count_for_table_size,
    suggested_region_count,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.databases.mysql.driver import MysqlDriver
    from ycsbpy.databases.sql.layout import TableLayout
    from ycsbpy.jobs.job import Job, Notify

_STORE_COUNT_QUERY = (
    "SELECT COUNT(*) FROM information_schema.tikv_store_status "
    "WHERE store_state_name = 'Up' AND COALESCE(CAST(label AS CHAR), '') NOT LIKE '%tiflash%'"
)
_QUERY_TIMEOUT_S = 15.0
"""The query timeout, in addition to the time that TiDB waits for PD to scatter Regions."""
_ROW_ID_RANGE = 2**63
"""The range over which ``SHARD_ROW_ID_BITS`` spreads the hidden row ids."""
_ESTIMATED_ROW_BYTES = 300
"""The assumed row size of tables other than the YCSB table. ``--pre-split auto`` uses it to estimate how many Regions a
table needs."""


class _Region(NamedTuple):
    leader_store_id: int
    """The id of the store that has the Region's leader."""
    is_being_scattered: bool


def check_job_supports_pre_split(job: Job) -> None:
    """Raise ``NotSupportedError`` for a workload whose table cannot be split."""
    if not job.adapter.tables.are_record_keys_unknown:
        check_supports_presplit(job.workload)
        return
    if not (tables := job.adapter.tables.max_primary_key_by_table()):
        raise NotSupportedError("presplit: needs a scenario that loads its tables and declares traits(key_ranges=…)")
    if job.settings.pre_split * len(tables) > MAX_PRE_SPLIT_REGIONS:
        raise job.config.error(
            "presplit", f"counts for each table, and all together can have {MAX_PRE_SPLIT_REGIONS:,} Regions"
        )


def check_server_can_split_regions(driver: MysqlDriver) -> None:
    if not driver.is_tidb:
        server = driver.describe()["server"]
        raise NotSupportedError(f"a pre-split needs TiKV or TiDB, and the server is {server}; leave it out")


async def pre_split(job: Job, driver: MysqlDriver, warn: Notify) -> str:
    """Split the load's table into Regions, and return a one-line summary. An incomplete split is not an error, because
    the load works regardless."""
    if tables := job.adapter.tables.max_primary_key_by_table():
        return await _split_scenario_tables(job, driver, tables)
    layout = await driver.catalog().refresh_table_definition(job.workload.table)
    if not layout.key_index.is_primary:
        return "the table is not split, because its primary key does not begin with YCSB_KEY"
    wanted = job.settings.pre_split or suggested_region_count(job.workload, await _count_stores(driver))
    keys = region_boundaries(job.workload, wanted)
    table, splits = (
        driver.dialect.qualified_name(layout.name),
        _build_split_clauses(layout, keys, job.config.integer("recordcount")),
    )
    if len(splits) > 1 and not _has_sharded_row_ids(layout):
        warn(
            f"with {NONCLUSTERED_KEY_LABEL} and without SHARD_ROW_ID_BITS, "
            "a load still writes its rows to one Region at a time"
        )
    return await _run_split_statements(driver, {table: splits}, planned_regions=len(splits) * len(keys) + 1)


async def _split_scenario_tables(job: Job, driver: MysqlDriver, key_ranges: Mapping[str, Sequence[int]]) -> str:
    """Split each table evenly by its primary key."""
    splits, planned_regions, stores = {}, 0, await _count_stores(driver)
    for table, limits in key_ranges.items():
        keys = math.prod(limits)
        suggested = min(
            region_count_for_table_size(keys * _ESTIMATED_ROW_BYTES, stores), MAX_PRE_SPLIT_REGIONS // len(key_ranges)
        )
        parts = min(job.settings.pre_split or suggested, keys)
        points = ", ".join(_format_composite_split_key(part * keys // parts, limits) for part in range(1, parts))
        splits[table] = [f"BY {points}"] if points else []
        planned_regions += parts
    return await _run_split_statements(driver, splits, planned_regions)


def _format_composite_split_key(index: int, max_value_per_column: Sequence[int]) -> str:
    """Return the composite primary key at position ``index`` in key order, as an SQL tuple.

    ``max_value_per_column`` has the maximum value of each key column; the minimum is 1. For example, with the limits
    ``(5, 10)``, index 0 gives ``(1, 1)`` and index 10 gives ``(2, 1)``.
    """
    values: list[str] = []
    for limit in reversed(max_value_per_column):
        index, value = divmod(index, limit)
        values.insert(0, str(value + 1))
    return f"({', '.join(values)})"


async def _run_split_statements(
    driver: MysqlDriver, splits_by_table: Mapping[str, Sequence[str]], planned_regions: int
) -> str:
    """Run the ``SPLIT TABLE`` statements, and return a one-line summary.

    After a split, PD scatters the new Regions over the stores. This function waits for the scattering only at the last
    table, so that PD can work on all tables concurrently.
    """
    tables, statements = list(splits_by_table), []
    what = "the table" if len(tables) == 1 else f"the {len(tables)} tables"
    for table, splits in splits_by_table.items():
        seconds = SCATTER_TIMEOUT_S // max(1, len(splits))
        waits = int(table == tables[-1])
        statements += [f"SET tidb_wait_split_region_finish = {waits}, tidb_wait_split_region_timeout = {seconds:.0f}"]
        statements += [f"SPLIT TABLE {table} {split}" for split in splits]
    try:
        async with asyncio.timeout(SCATTER_TIMEOUT_S + _QUERY_TIMEOUT_S):
            rows = [*await driver.execute_then_query(statements, f"SHOW TABLE {tables[0]} REGIONS")]
            for table in tables[1:]:
                rows += await driver.execute_then_query([], f"SHOW TABLE {table} REGIONS")
    except TimeoutError:
        return (
            f"TiDB has not split {what} within {SCATTER_TIMEOUT_S + _QUERY_TIMEOUT_S:g} s, "
            "so the load begins without waiting"
        )
    except ClusterError as error:
        return f"{what} may not be split: {error}"
    regions = {number: _Region(store, bool(moves)) for number, _, _, _, store, _, moves, *_ in rows}
    return _describe_split(list(regions.values()), planned_regions, what)


async def _count_stores(driver: MysqlDriver) -> int:
    try:
        async with asyncio.timeout(_QUERY_TIMEOUT_S):
            ((count,),) = await driver.execute_then_query([], _STORE_COUNT_QUERY)
    except ClusterError, TimeoutError:
        return DEFAULT_STORE_COUNT
    return int(count) or DEFAULT_STORE_COUNT


def _has_sharded_row_ids(layout: TableLayout) -> bool:
    return any("SHARD_ROW_ID_BITS" in trait for trait in layout.ddl_options.non_default_options)


def _build_split_clauses(layout: TableLayout, keys: Sequence[bytes], records: int) -> list[str]:
    """Build the ``BY (…)`` clauses of the ``SPLIT TABLE`` statements that split a table at ``keys``.

    A table with a NONCLUSTERED primary key needs two: one for the index, and one for the rows.
    """
    if not keys:
        return []
    by_keys = "BY " + ", ".join(f"(x'{key.hex()}')" for key in keys)
    if NONCLUSTERED_KEY_LABEL not in layout.ddl_options.non_default_options:
        return [by_keys]
    row_ids, parts = _ROW_ID_RANGE if _has_sharded_row_ids(layout) else records, len(keys) + 1
    return [f"INDEX `PRIMARY` {by_keys}", "BY " + ", ".join(f"({part * row_ids // parts})" for part in range(1, parts))]


def _describe_split(regions: Sequence[_Region], planned_regions: int, what: str = "the table") -> str:
    """Describe the Regions that exist after the split, in one line."""
    made = format_count(len(regions), "Region") + (
        f" instead of {planned_regions:,}" if len(regions) < planned_regions else ""
    )
    if moving := sum(region.is_being_scattered for region in regions):
        return f"split {what} into {made}; PD is still distributing {moving:,} of them"
    return (
        f"split {what} into {made}, "
        f"with leaders on {format_count(len({each.leader_store_id for each in regions}), 'store')}"
    )
