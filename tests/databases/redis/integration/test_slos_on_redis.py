"""The native engine, also in workers, misses a latency SLO whose figure leaves out unsent operations."""

import pytest
from scenariokit import load
from servers import Redis
from shared_servers import on

import ycsbpy


@pytest.fixture
def loaded(server, table):
    load(server, "workloada", table=table, recordcount=100)
    return table


@on(Redis)
@pytest.mark.long
@pytest.mark.parametrize("workers", [1, 2])
def test_an_overload_misses_a_latency_slo_unless_a_rate_slo_allows_it(server, loaded, workers):
    overload = {"target": 10**6, "catchup": "none", "operationcount": 0, "duration": 1, "threadcount": 2}
    place = {"database": server.database, "properties": server.properties, "table": loaded}
    for slos, verdicts in (("p50<20s", [False]), ("p50<20s,rate>=1", [True, True])):
        summary = ycsbpy.run("workloadc", **place, workers=workers, slo=slos, **overload)
        assert [verdict.met for verdict in summary.objectives] == verdicts
