"""A run in which no operation finds its record ends early."""

import pytest
from phasekit import MS, OK, Numbered, go

from ycsbpy.config import load_config
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.ops import OpKind, Outcome, Result
from ycsbpy.runner.client_estimate import diagnose_too_few_clients
from ycsbpy.runner.stop import MISSING_RECORDS
from ycsbpy.testing import VirtualClock


def run(*properties, succeeding=(), as_go_ycsb=False):
    """Run for 6 s. Even numbers are reads, and odd ones updates."""
    given = ["maxexecutiontime=6", "operationcount=100000", "threadcount=1", *properties]
    job = Job.from_config("run", "tikv", load_config(["workloada"], given, as_go_ycsb=as_go_ycsb))
    clock = VirtualClock()

    async def answer(number):
        await clock.sleep_ns(8 * MS)
        return OK if number in succeeding else Result(Outcome.NOT_FOUND)

    workload = Numbered(lambda number: OpKind.UPDATE if number % 2 else OpKind.READ)
    return go(clock, phase_plans(job, load_first=False)[-1], answer, workload)


@pytest.mark.parametrize(
    ("properties", "succeeding", "seconds"),
    [([], (), 1), (["allowmisses=0"], (), 1), (["target=5"], (), 3), (["blindupdates=true"], range(1, 999, 2), 2)],
)
def test_it_stops_and_advises_a_load(properties, succeeding, seconds):
    summary = run(*properties, succeeding=succeeding)
    assert (summary.stopped_by, round(summary.seconds)) == (MISSING_RECORDS, seconds)
    [problem] = summary.problems
    assert (problem.kind, problem.exit_code) == ("records_not_found", 1)
    assert "load the table first" in problem.text
    assert diagnose_too_few_clients(summary) is None


@pytest.mark.parametrize("allowed", ["100%", "20%", "5000"])
def test_it_goes_on_if_misses_are_allowed(allowed):
    assert run(f"allowmisses={allowed}").stopped_by == "time limit"


def test_it_goes_on_as_go_ycsb_and_after_a_hit():
    assert run(as_go_ycsb=True).stopped_by == run(succeeding=[4]).stopped_by == "time limit"
