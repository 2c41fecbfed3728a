"""``ycsbpy verify data`` without data to verify, and the settings of its reads."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest
from click.testing import CliRunner

import ycsbpy.databases.tikv.playground.locate as locating
import ycsbpy.jobs.execute
import ycsbpy.minicluster
from ycsbpy.cli.app import app
from ycsbpy.commands.verify_batches import plan_fast_reads
from ycsbpy.config import load_config
from ycsbpy.databases.tikv.playground.locate import ClusterSource, LocatedCluster
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.runner.plan import AUTOMATIC_READS_PER_BATCH

if TYPE_CHECKING:
    from ycsbpy.jobs.job import Job
    from ycsbpy.report.document import Document


@pytest.mark.parametrize("flags", [[], ["-P", "workloada"]])
def test_it_does_not_verify_a_cluster_that_it_would_have_to_start(
    monkeypatch: pytest.MonkeyPatch, flags: list[str]
) -> None:
    async def nothing(*_: Any, **__: Any) -> LocatedCluster:
        return LocatedCluster(ClusterSource.EMBEDDED, (), "no cluster was found")

    def started() -> None:
        raise AssertionError("a cluster was started")

    monkeypatch.setattr(locating, "find_tikv_cluster", nothing)
    monkeypatch.setattr(ycsbpy.minicluster, "MiniCluster", started)
    result = CliRunner().invoke(app, ["verify", "data", *flags])
    assert result.exit_code == 4, result.output
    [line] = result.stderr.splitlines()
    assert line.startswith("ycsbpy: no cluster was found; name yours with --pd HOST:PORT")
    assert line.endswith("ycsbpy playground -d")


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
    assert (plan.max_operations, plan.time_limit_s, plan.slo_abort_after_s, plan.catch_up) == (
        1000,
        None,
        0,
        "burst",
    )


@pytest.mark.parametrize(
    ("database", "properties", "clients", "reads_per_batch", "is_named"),
    [
        ("tikv", {}, 16, AUTOMATIC_READS_PER_BATCH, False),
        ("tikv", {"threadcount": 1, "batch.size": 1}, 1, 1, False),
        ("tikv", {"threadcount": 64, "batch.size": 7, "target": 100}, 64, 7, False),
        ("tikv", {"target": 100}, 16, 1, False),
        ("tikv", {"engine": "python", "batch.size": 7}, 16, 1, True),
        ("tikv", {"tikv.driver": "python", "batch.size": 7}, 16, 1, True),
        ("memory", {}, 1, 1, False),
        ("memory", {"batch.size": 7}, 1, 1, True),
    ],
)
def test_the_users_settings_are_used_or_named(database, properties, clients, reads_per_batch, is_named):
    config, reads = plan_fast_reads(database, load_config(("workloada",), arguments=properties))
    assert (config.integer("threadcount"), reads) == (clients, reads_per_batch)
    assert any("batch.size" in warning for warning in config.warnings) == is_named
