"""How long loads and runs wait for a database that fails, and what a load retries."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest
from concluding import run_phase

from ycsbpy.conclusion.phase import with_recovery_stats
from ycsbpy.config import make_config
from ycsbpy.drivers.memory import MemoryDriver, MemoryTables
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.job import Job
from ycsbpy.jobs.plans import phase_plans
from ycsbpy.measure.count_types import Accounting, Attempts, ErrorCount
from ycsbpy.measure.events import ClusterEvent
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.runner.plan import PhasePlan
from ycsbpy.runner.run_monitor import PhaseMonitor
from ycsbpy.runner.stop import NO_PROGRESS, StopSignal
from ycsbpy.tables.progress import outage
from ycsbpy.testing import VirtualClock

SECOND = 10**9
INSERTS = {"recordcount": 200, "readproportion": 0, "updateproportion": 0, "insertproportion": 1}
TIMED = {"maxexecutiontime": 150}


def through_outage(command, error, start_s, end_s, *, wait_s=1, as_go_ycsb=False, **properties):
    """Inserts take half a second. Between the two times, they fail after ``wait_s``."""
    clock = VirtualClock()
    origin_ns = clock.now_ns()

    class Failing(MemoryDriver):
        async def insert(self, table, key, values):
            fails = start_s <= (clock.now_ns() - origin_ns) / SECOND < end_s
            await clock.sleep_until_ns(clock.now_ns() + (wait_s * SECOND if fails else SECOND // 2))
            return Result(Outcome.UNKNOWN, error=error, detail="it said no") if fails else Result(Outcome.OK)

    job = Job.from_config(command, "memory", replace(make_config({**INSERTS, **properties}), as_go_ycsb=as_go_ycsb))
    plan = phase_plans(job, load_first=False)[-1]
    return clock.run(run_phase(plan, job.workload, Failing(MemoryTables()), clock))


@pytest.mark.parametrize(("error", "start_s", "end_s"), [("no_connection", 5, 590), ("region_unavailable", 0, 40)])
def test_a_load_outlasts_a_transient_error(error, start_s, end_s):
    summary = through_outage("load", error, start_s, end_s)
    assert (summary.records, summary.errors) == (200, ())
    assert summary.attempts.failed == {error: summary.attempts.requests - 200}


@pytest.mark.parametrize(
    ("error", "start_s", "properties", "seconds", "retries"),
    [
        ("timeout", 5, {}, 600, True),
        ("timeout", 5, {"giveupafter": 60}, 60, True),
        ("timeout", 5, {"core_workload_insertion_retry_limit": 0}, 60, False),
        ("timeout", 5, {"as_go_ycsb": True}, 60, False),
        ("timeout", 0, {}, 60, True),
        ("no_connection", 0, {}, 60, False),
        ("disk_full", 5, {}, 3, False),
        ("raised_TypeError", 0, {}, 3, False),
        ("disk_full", 5, {"giveupafter": 60}, 60, False),
        ("disk_full", 5, {"allowerrors": "1%"}, 60, False),
        ("disk_full", 5, {"core_workload_insertion_retry_limit": 0}, 60, False),
        ("disk_full", 5, {"as_go_ycsb": True}, 60, False),
    ],
)
def test_when_a_load_gives_up(error, start_s, properties, seconds, retries):
    summary = through_outage("load", error, start_s, 10**6, **properties)
    assert (summary.stopped_by, bool(summary.attempts)) == (NO_PROGRESS, retries)
    assert summary.seconds == pytest.approx(start_s + seconds, abs=3)
    assert f"for {seconds} s" in summary.problems[0].text


def test_a_load_quotes_the_permanent_error_that_stops_it():
    gave_up, *others = through_outage("load", "disk_full", 5, 10**6).problems
    assert (gave_up.kind, gave_up.exit_code) == ("gave_up", 1)
    assert gave_up.text.endswith("disk_full: it said no")
    assert not [one for one in others if "reserve-space" in one.text or one.kind == "gave_up"]


@pytest.mark.parametrize(
    ("seconds", "stops"),
    [("SPPPP", True), ("P....P", True), ("RRRR", True), ("P......", False), ("PPPSPPP", False), ("PPPTPPP", False)],
)
def test_only_unbroken_permanent_errors_stop_a_load(seconds, stops):
    """Each second has a Success, a Permanent error, a Retry of it, a retry of a Transient error, or nothing."""
    stop, plan = StopSignal(), PhasePlan(Phase.LOAD, 100, stops_on_permanent_errors=True)
    monitor = PhaseMonitor(plan, stop, SimpleNamespace(problem=print), 0)
    for end in range(1, len(seconds) + 1):
        count = seconds[:end].count
        by_kind = {"INSERT": Accounting(ok=count("S"), failed=count("P"))}
        errors = [ErrorCount("INSERT", "FAILED", "disk_full", count("P"))]
        attempts = Attempts(end, {"timeout": count("T"), "disk_full": count("R")})
        monitor.check_for_stalls_and_errors(end * SECOND, by_kind, 100, errors, (), attempts)
    assert bool(stop.reason) == stops


def test_the_time_limit_of_a_load_ends_its_retries():
    assert through_outage("load", "timeout", 5, 10**6, maxexecutiontime=20).seconds < 23


@pytest.mark.parametrize(
    ("start_s", "properties", "gives_up"),
    [
        (10, {**TIMED, "allowerrors": "100%"}, False),
        (10, {"stages": "150s:2", "allowerrors": "100%"}, False),
        (10, {**TIMED, "as_go_ycsb": True}, False),
        (10, {**TIMED, "allowerrors": "100%", "giveupafter": 60}, True),
        (10, {**TIMED, "allowerrors": "100%", "wait_s": 10**6}, True),
        (10, {**TIMED, "allowerrors": "99%"}, True),
        (10, {"operationcount": 200, "allowerrors": "100%"}, True),
        (10, {"operationcount": 200, "as_go_ycsb": True}, False),
        (10, {"operationcount": 200, "as_go_ycsb": True, "giveupafter": 60}, True),
        (0, {**TIMED, "allowerrors": "100%"}, True),
    ],
)
def test_which_runs_outlast_an_outage(start_s, properties, gives_up):
    summary = through_outage("run", "timeout", start_s, 90, **properties)
    assert (summary.stopped_by == NO_PROGRESS) == gives_up


def test_the_recovery_counts_from_when_the_failed_operations_began_to_wait():
    summary = through_outage("run", "no_connection", 10, 90, wait_s=20, allowerrors="100%", **TIMED)
    recovery = with_recovery_stats(summary, ()).recovery
    assert recovery.rate_before == 2
    assert (recovery.first_error_ns / SECOND, recovery.back_ns / SECOND) == pytest.approx((10, 80), abs=1)


def test_the_recovery_does_not_count_from_when_a_lost_store_was_noticed():
    summary = through_outage("load", "timeout", 10, 90)
    noticed = ClusterEvent(summary.started_wall_ns + 40 * SECOND, "lost", "store 1 does not respond")
    # After the outage's 80 s, the last failure takes up to 1 s, the pause up to 0.96 s, and the insert 0.5 s.
    assert 80 <= with_recovery_stats(summary, [noticed]).recovery.back_ns / SECOND <= 83


def failing(times):
    errors = iter(range(times))

    async def call():
        if next(errors, None) is not None:
            raise ClusterError("no")
        return "done"

    return call


def test_work_around_a_load_waits_for_an_outage_but_not_for_a_permanent_error(monkeypatch):
    def retry(call, refresh, **properties):
        table = SimpleNamespace(refresh_metadata=refresh)
        return asyncio.run(outage.retry_after_outage(call, table, make_config(properties), print))

    monkeypatch.setattr(outage, "_POLL_INTERVAL_S", 0)
    away = failing(50)
    assert retry(away, away) == "done"
    with pytest.raises(ClusterError):
        retry(failing(3), failing(0))
    with pytest.raises(ClusterError):
        retry(failing(1), failing(10**9), giveupafter="10ms")
