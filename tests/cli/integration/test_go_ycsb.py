"""go-ycsb on the mini-cluster, with the same data as ycsbpy. ``GO_YCSB_PROGRAM`` must contain the path of its
program."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from go_ycsb import go_ycsb as run_go_ycsb
from go_ycsb import needs_go_ycsb

import ycsbpy

if TYPE_CHECKING:
    from ycsbpy.minicluster import MiniCluster

RECORDS = 2_000

pytestmark = needs_go_ycsb


def go_ycsb(command: str, cluster: MiniCluster, workload: str, **properties: object) -> dict[str, int]:
    """Run go-ycsb and return the number of operations of each series."""
    values = {"tikv.pd": cluster.pd_address, "recordcount": RECORDS, "operationcount": RECORDS, "threadcount": 8}
    return run_go_ycsb(command, "tikv", workload, values | properties)


def test_what_go_ycsb_loads_is_read_here(cluster: MiniCluster) -> None:
    assert go_ycsb("load", cluster, "workloada", table="theirs", dataintegrity="true")["INSERT"] == RECORDS
    summary = ycsbpy.run(
        "workloadc", profile="go-ycsb", table="theirs", recordcount=RECORDS, operationcount=RECORDS,
        requestdistribution="sequential", dataintegrity="true", properties={"tikv.pd": cluster.pd_address},
    )  # fmt: skip
    assert summary.accounting.ok == RECORDS


@pytest.mark.parametrize("workload", ["workloada", "workloadb", "workloadc", "workloadd", "workloade", "workloadf"])
def test_its_workloads_run_on_what_is_loaded_here(cluster: MiniCluster, workload: str) -> None:
    summary = ycsbpy.load(
        "workloada", profile="go-ycsb", table=workload, recordcount=RECORDS, dataintegrity="true",
        properties={"tikv.pd": cluster.pd_address},
    )  # fmt: skip
    assert summary.accounting.ok == RECORDS
    counts = go_ycsb("run", cluster, workload, table=workload, operationcount=500, dataintegrity="true")
    assert not [series for series in counts if "ERROR" in series]
    assert counts["TOTAL"] >= 500
