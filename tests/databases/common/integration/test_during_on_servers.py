"""``--during`` on real servers. The figures themselves are tested on simulated time lines."""

import time

import pytest
from serverkit import invoke
from servers import PostgreSQL, Redis
from shared_servers import on

import ycsbpy


def run(server, table, **arguments):
    invoke(server, "load", table=table, recordcount=100)
    common = {"database": server.database, "properties": server.properties, "table": table}
    return ycsbpy.run("workloada", threads=4, target=50, **common, **arguments)


@pytest.mark.long
@pytest.mark.in_ci_with(server=[Redis])
def test_a_command_runs_once_with_workers(server, table, tmp_path):
    summary = run(server, table, during=f"echo >> {tmp_path}/calls", steady=2, workers=2, slo="during.time<1h")
    assert (tmp_path / "calls").read_text() == "\n"
    assert [list(impact.periods) for impact in summary.impacts] == [["before", "during", "after"]]
    assert [verdict.met for verdict in summary.objectives] == [True]
    assert not any(problem.exit_code for problem in summary.problems)


@pytest.mark.long
@on(PostgreSQL)
def test_a_lock_is_found_in_its_period(server, table):
    def lock():
        server.sql(f"BEGIN; LOCK {table}; SELECT pg_sleep(3); COMMIT")

    summary = run(server, table, during=lock, steady=5, slo="during.max<2s")
    [impact] = summary.impacts
    assert impact.recovered_s >= 3
    assert [problem.kind for problem in summary.problems if problem.exit_code] == ["objective_missed"]


@pytest.mark.release
@on(PostgreSQL)
def test_the_run_outlasts_a_restart(server, table):
    def restart():
        with server.killed():
            time.sleep(3)

    summary = run(server, table, during=restart, steady=5, giveupafter=1, slo="during.errors<100%")
    assert summary.impacts[0].recovered_s >= 3
    assert not any(problem.exit_code for problem in summary.problems)
