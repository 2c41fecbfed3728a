"""The limit of ``--threads auto`` follows from the rate and the timeout."""

import pytest
from click.testing import CliRunner

import ycsbpy
from ycsbpy.cli.app import app
from ycsbpy.commands.find_capacity import max_rate_search_from_config
from ycsbpy.errors import UsageError
from ycsbpy.jobs import auto_clients
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans


def config(**values):
    return ycsbpy.make_config({"recordcount": 10, "maxexecutiontime": 100, "threadcount": "auto", **values})


@pytest.mark.parametrize(
    ("values", "limit", "expected"),
    [
        ({"target": 500}, 30_000, 16),
        ({"target": 5000, "tikv.timeout": 2}, 10_000, 16),
        ({"target": 5000, "batch.size": 10}, 30_000, 1),
        ({"stages": "10s:100,10s:1000"}, 60_000, 16),
        ({"target": 400_000}, 100_000, 400),
        ({"target": 400_000, "shard": "1/2", "seed": 1}, 50_000, 200),
        ({"target": 500, "fieldcount": 1, "fieldlength": 2**20}, 1024, 16),
    ],
)
def test_the_limit_and_the_clients_that_size_the_engine(values, limit, expected, monkeypatch):
    monkeypatch.setattr(auto_clients, "memory_limit", lambda: 8 * 2**30)
    job = Job.from_config("run", "tikv", config(**values))
    preload, run = phase_plans(job, load_first=True)
    assert (run.clients, run.expected_client_count) == (pytest.approx(limit, rel=0.04), expected)
    assert (preload.clients, job.non_default_properties()["threadcount"]) == (64, "auto")


def test_a_capacity_search_chooses_as_without_it():
    job = max_rate_search_from_config("redis", config(slo="p99<5ms"), 1)
    assert (job.has_auto_clients, job.settings.clients) == (False, 1)


@pytest.mark.parametrize(
    ("database", "target", "reason"),
    [("tikv", 0, "--target"), ("sqlite", 9, "only on TiKV"), ("pg", 9, "only on TiKV"), ("pg", 0, "only on TiKV")],
)
def test_it_is_refused_where_it_cannot_work(database, target, reason):
    with pytest.raises(UsageError, match=reason):
        ycsbpy.load("workloada", database=database, threads="auto", target=target)


@pytest.mark.parametrize(("line", "reason"), [("explain", "--target"), ("run pg --dry-run", "only on TiKV")])
def test_a_plan_without_a_rate_is_refused_too(line, reason):
    result = CliRunner().invoke(app, [*line.split(), "-P", "workloada", "--threads", "auto"])
    assert (result.exit_code, reason in result.stderr) == (2, True)
