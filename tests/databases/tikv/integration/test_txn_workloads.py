"""YCSB's workloads as transactions in the native engine: no operation fails, and no record is missing."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import pytest
from driverkit import made

import ycsbpy

if TYPE_CHECKING:
    from collections.abc import Iterator

    from realcluster import RealCluster

    from ycsbpy.minicluster import MiniCluster

MARKS = {"a": pytest.mark.real, "b": pytest.mark.long, "c": pytest.mark.long, "e": pytest.mark.real}
"""B and C are much like A."""
CASES = [
    pytest.param(workload, clients, batch, marks=MARKS.get(workload, ()))
    for workload in "abcdef"
    for clients, batch in ((1, 1), (256, 1), (16, 20))
    if workload != "e" or batch == 1  # scans have no batches
]
RECORDS = 320
MANY = 10_000


@pytest.fixture(scope="module")
def cluster(tikv_clusters) -> Iterator[MiniCluster | RealCluster]:
    with tikv_clusters.shared("txn", max_replicas=1) as cluster:
        yield cluster


def table_of(workload: str, clients: int, batch: int) -> str:
    return f"{workload}_{clients}_{batch}"


async def stored(cluster: MiniCluster | RealCluster, table: str) -> int:
    """Count the records with the Python driver, which shares no code with the engine."""
    driver = made("python", cluster.pd_address, 2, tikv_type="txn")
    await driver.open()
    try:
        return len((await driver.scan(table, b"", MANY, None)).rows or ())
    finally:
        await driver.close()


@pytest.mark.parametrize(("workload", "clients", "batch"), CASES)
@pytest.mark.each_value_once
def test_no_operation_fails_and_no_record_is_missing(
    cluster: MiniCluster | RealCluster, workload: str, clients: int, batch: int
) -> None:
    table = table_of(workload, clients, batch)
    records = RECORDS if clients > 1 else 100  # one client writes them one after another
    properties = {"tikv.pd": cluster.pd_address, "tikv.type": "txn", "tikv.driver": "native", "txn.retries": 100_000}
    properties |= {"table": table, "threadcount": clients, "batch.size": batch, "fieldcount": 2, "fieldlength": 10}
    properties |= {"recordcount": records, "operationcount": records, "presplit": 2}
    for command in (ycsbpy.load, ycsbpy.run):
        summary = command(f"workload{workload}", properties=properties)
        assert summary.accounting.ok == summary.accounting.planned, summary.errors
    inserted = sum(series.count for name, series in summary.series.items() if "INSERT" in name)
    assert asyncio.run(stored(cluster, table)) == records + batch * inserted
