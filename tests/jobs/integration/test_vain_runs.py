"""Runs without a result, with each runner: cancelled runs, and runs on an empty table."""

from __future__ import annotations

import asyncio
import signal
from typing import TYPE_CHECKING

import pytest

import ycsbpy

if TYPE_CHECKING:
    from ycsbpy.minicluster import MiniCluster


@pytest.mark.parametrize("driver", ["native", "python"])
def test_a_run_that_is_cancelled_ends(cluster: MiniCluster, driver: str) -> None:
    properties = {"tikv.pd": cluster.pd_address, "tikv.driver": driver}
    before = signal.getsignal(signal.SIGTERM)

    async def main() -> None:
        run = ycsbpy.run_async("workloadc", properties=properties, recordcount=1, threadcount=16, operationcount=10**12)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(run, timeout=0.5)
        assert signal.getsignal(signal.SIGTERM) == before

    asyncio.run(main())


@pytest.mark.parametrize("driver", ["native", "python"])
@pytest.mark.parametrize("workload", ["workloadc", "workloade", "workloadf"])
def test_a_run_on_an_empty_table_has_failed(cluster: MiniCluster, driver: str, workload: str) -> None:
    """This also applies to scans, because the first record of a scan should exist."""
    properties = {"tikv.pd": cluster.pd_address, "tikv.driver": driver, "insertproportion": 0}
    summary = ycsbpy.run(workload, properties=properties, table="nosuch", recordcount=100, operationcount=50)
    assert summary.accounting.not_found == 50
    titles = [problem.title for problem in summary.problems]
    assert titles[:2] == ["Records not found", "Not a benchmark"]
