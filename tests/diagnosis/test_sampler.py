"""Samples of our sessions are added up, keep nothing of others, and never disturb a run."""

import asyncio
import random
from dataclasses import replace

import pytest
from planted_causes import recorded

from ycsbpy.databases.common.sampler import ActivitySample, SessionActivitySampler, SessionsInSameState
from ycsbpy.databases.common.watcher import CounterSample, ServerStatsMonitor, ServerStatsSnapshot
from ycsbpy.measure.dataclass_json import to_json_value
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.waits import SessionActivity, SessionActivityTime

TELLERS = "UPDATE tpcb_tellers SET tbalance = tbalance + $1 WHERE tid = $2"


@pytest.fixture
def summary():
    return replace(recorded("one_branch-postgresql-untimed"), diagnosis=None)


def result_of(summary, *looks, apart_s=0.1):
    sampler = SessionActivitySampler(None, 0.1)
    for number, look in enumerate(looks):
        sampler.add(look, apart_s, summary.started_wall_ns / 1e9 + number * apart_s)
    return sampler.summarize_waits(summary)


@pytest.mark.parametrize(
    "shown",
    [
        TELLERS,
        TELLERS.replace(" SET", "\n  SET"),
        TELLERS[:30],
        f"{TELLERS[:-4]}= ANY($2)",
        TELLERS.replace("$1", "-4711.5").replace("$2", "'it\\'s'"),
    ],
)
def test_a_statement_is_recognised_although_it_is_cut_or_rewritten(summary, shown):
    look = ActivitySample(
        [SessionsInSameState(SessionActivity.ROW_LOCK, shown, 3), SessionsInSameState(SessionActivity.IDLE, "", 5)],
        lock_holder_activity=SessionActivity.LOG_FSYNC,
    )
    waits = result_of(summary, look, look)
    assert waits.waits == (SessionActivityTime("row_lock", TELLERS, hits=6, seconds=0.6),)
    assert (waits.samples, waits.sessions, waits.holders) == (2, 8, {"sync": 2})


def test_no_text_is_kept_that_is_not_the_scenarios(summary):
    looks = (
        ActivitySample([SessionsInSameState(SessionActivity.RUNNING, f"SELECT 'secret {number}'", 1)])
        for number in range(3000)
    )
    waits = result_of(summary, *looks)
    assert [(wait.statement, wait.hits) for wait in waits.waits] == [("", 3000)]
    assert "secret" not in str(to_json_value(waits))


def test_the_time_line_of_a_long_run_stays_small(summary):
    an_hour = replace(summary, elapsed_ns=3600 * 10**9)
    waits = result_of(an_hour, *[ActivitySample([SessionsInSameState(SessionActivity.LOG_WRITE_WAIT, "", 4)])] * 36_000)
    assert 120 <= len(waits.times_s) <= 240
    assert set(waits.over_time["log"]) == {4.0}


@pytest.mark.parametrize("hangs", [False, True])
def test_a_server_that_refuses_or_hangs_costs_only_the_samples(summary, hangs):
    async def watch():
        asked, closed = asyncio.Event(), []

        async def look():
            asked.set()
            if hangs:
                await asyncio.Event().wait()
            raise OSError("refused")

        async def read():
            return ServerStatsSnapshot(
                {"db:1": CounterSample({})},
                sampler=SessionActivitySampler(look, 0.001, close=lambda: closed.append(True)),
            )

        watcher = ServerStatsMonitor(read)
        await watcher.read_baseline_stats(reads=True)
        await asked.wait()
        await watcher.stop()
        assert closed == [True]
        assert asyncio.all_tasks() == {asyncio.current_task()}
        return (await watcher.add_stats_to_summary(summary)).diagnosis

    diagnosis = asyncio.run(watch())
    assert get_server_counters(diagnosis).waits.samples == 0
    assert hangs or diagnosis.gap == "what the clients waited for (refused)"


def test_only_large_tables_that_our_statements_can_have_scanned_are_named(summary):
    scans = {"tpcb_accounts": (10, 20_000), "tpcb_tellers": (900, 9000), "payroll": (2, 5000), "child": (900, 10**6)}
    last = {"commands:KEYS": 3, "command_s:KEYS": 0.5, "commands:SET": 0, "command_s:SET": 0}
    for table, (count, rows) in scans.items():
        last |= {f"full_scans:{table}": count, f"scanned_rows:{table}": rows}
    readings = iter([{name: 0 for name in last if "KEYS" not in name}, last])

    async def watch():
        async def read():
            return ServerStatsSnapshot({"db:1": CounterSample(next(readings))})

        watcher = ServerStatsMonitor(read)
        await watcher.read_baseline_stats(reads=True)
        return get_server_counters((await watcher.add_stats_to_summary(summary)).diagnosis)

    counters = asyncio.run(watch())
    assert counters.counter_increase_by_label("scanned_rows") == {"tpcb_accounts": 20_000, "": 5000, "child": 10**6}
    assert counters.counter_increase_by_label("command_s") == {"KEYS": 0.5}


@pytest.mark.parametrize(("min_pause_s", "shortest_s"), [(0, 0.05), (0.105, 0.105), (0.5, 0.5)])
def test_no_pause_is_shorter_than_the_minimum(monkeypatch, min_pause_s, shortest_s):
    pauses = []

    async def sample():
        enough, sleep = asyncio.Event(), asyncio.sleep
        monkeypatch.setattr(asyncio, "sleep", lambda seconds: pauses.append(seconds) or sleep(0))
        monkeypatch.setattr(random, "uniform", min)

        async def look():
            if len(pauses) == 30:  # the quick first samples, and as many later ones
                enough.set()
            return ActivitySample([])

        sampler = SessionActivitySampler(look, 0.25, min_pause_s=min_pause_s)
        sampler.start()
        await enough.wait()
        await sampler.stop()

    asyncio.run(sample())
    assert min(pauses) == shortest_s
