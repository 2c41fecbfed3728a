"""``ycsbpy verify data`` without data to verify."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest
from click.testing import CliRunner

import ycsbpy.cluster.locate as locating
import ycsbpy.jobs.execute
import ycsbpy.minicluster
from ycsbpy.cli.app import app
from ycsbpy.cluster.locate import ClusterSource, LocatedCluster
from ycsbpy.jobs.plans import phase_plans

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job
    from ycsbpy.report.document import Document


def test_it_does_not_verify_a_cluster_that_it_would_have_to_start(monkeypatch: pytest.MonkeyPatch) -> None:
    async def nothing(*_: Any, **__: Any) -> LocatedCluster:
        return LocatedCluster(ClusterSource.EMBEDDED, (), "no cluster was found")

    def started() -> None:
        raise AssertionError("a cluster was started")

    monkeypatch.setattr(locating, "find_tikv_cluster", nothing)
    monkeypatch.setattr(ycsbpy.minicluster, "MiniCluster", started)
    result = CliRunner().invoke(app, ["verify", "data", "-P", "workloada"])
    assert result.exit_code == 4, result.output
    assert result.stderr.splitlines() == ["ycsbpy: no cluster was found; name yours with --pd HOST:PORT"]


def test_it_does_not_load_what_it_verifies() -> None:
    result = CliRunner().invoke(app, ["verify", "data", "memory", "-P", "workloada"])
    assert result.exit_code == 4, result.output
    assert "memory keeps no data between commands" in result.stderr


@pytest.mark.parametrize(
    "limit",
    [("stages=10s:100",), ("maxexecutiontime=1",), ("target=100", "catchup=none"), ("slo=p99<1ms", "slo.abort=1s")],
)
def test_it_reads_every_record_also_with_the_properties_of_a_shorter_run(
    limit: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    jobs = []

    def performed(job: Job, **_: Any) -> Document:
        jobs.append(job)
        raise KeyboardInterrupt

    monkeypatch.setattr(ycsbpy.jobs.execute, "run_job", performed)
    properties = [word for text in limit for word in ("-p", text)]
    CliRunner().invoke(app, ["verify", "data", "memory", "-P", "workloada", *properties])
    (job,) = jobs
    (plan,) = phase_plans(job, load_first=False)
    assert (plan.max_operations, plan.time_limit_s, plan.slo_abort_after_s, plan.late_operation_policy) == (
        1000,
        None,
        0,
        "burst",
    )
