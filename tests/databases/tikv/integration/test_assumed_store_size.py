"""A result says if its threads and connections were chosen without knowing the stores' size."""

import pytest

import ycsbpy
from ycsbpy.config.values import Latency
from ycsbpy.databases.tikv.native.client_size import StoreSize
from ycsbpy.report.formatting.details import phase_details


@pytest.mark.parametrize("is_assumed", [True, False])
def test_the_result_says_that_the_size_was_assumed(is_assumed, tikv_clusters, monkeypatch):
    monkeypatch.setattr(
        "ycsbpy.databases.tikv.native.store_size.fetch_store_size", lambda _: StoreSize(is_assumed=is_assumed)
    )
    with tikv_clusters.own(stores=1) as cluster:
        summary = ycsbpy.load("workloada", pd=cluster.pd_address, recordcount=64, threads=32)
    assert summary.is_store_size_assumed == is_assumed
    assert ("assumed" in dict(phase_details(summary, Latency.OP))["Client"]) == is_assumed
