"""Interleaved sweeps against planted costs. The server ends if it is ever suspended while a read waits."""

import math
import os
import shlex
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from statistics import fmean, stdev

import planted_server
import pytest
from processes import until

import ycsbpy
from ycsbpy.experiment import plan
from ycsbpy.report.sweep.turn_totals import TurnTotals

pytestmark = [
    pytest.mark.skipif(sys.platform != "linux", reason="it needs Linux"),
    pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not in PATH"),
    pytest.mark.long,
]

URL = "redis://127.0.0.1:${SWEEP_PORT}"
REDIS = 'exec redis-server --bind 127.0.0.1 --port $SWEEP_PORT --dir "$SWEEP_DATA" --save ""'
PLANTED = {"database": URL, "server": f'{planted_server.COMMAND} "$SWEEP_COST"'}
SLOW_SIDES = {**PLANTED, "vary": {"env.cost": ["wait=70", "wait=140"]}}
ONE_FIELD = {"readallfields": False}


def sweep(files="workloadc", **more):
    given = {"recordcount": 20, "threadcount": 4, "interleave": True, "repeat": 5, "duration": 0.4, "quiet": True}
    result = ycsbpy.sweep(files, out="out", **given | more)
    assert result.exit_code == 0, str(result)
    return result


def totals(result):
    return [TurnTotals.read(ycsbpy.read_document(point.file)) for point in result.points]


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def one_pair(monkeypatch):
    monkeypatch.setattr(plan, "MIN_PAIRS", 1)
    return {"repeat": 1}


@pytest.mark.parametrize(
    ("old", "new"),
    [
        pytest.param("wait=55", "wait=165", id="waits"),
        pytest.param("cpu=1", "cpu=10", id="cpu"),
        pytest.param("wait=1,every=10,stall=60", "wait=1,every=10,stall=240", id="stalls"),
        pytest.param("wait=1,every=10,slow=60", "wait=1,every=10,slow=300", id="rare slow requests"),
    ],
)
def test_a_planted_cost_is_slower(old, new):
    [comparison] = sweep(**PLANTED, **ONE_FIELD, vary={"env.cost": [old, new]}).comparisons
    rate = comparison.rows[0].change
    assert (rate.speed.name, rate.change < -0.5) == ("SLOWER", True)


CLASS = """
from ycsbpy import Operation, OpKind, Phase, Workload

class Reads(Workload):
    def draw(self, phase, number):
        if phase == Phase.LOAD:
            return Operation(number, OpKind.INSERT, f"user{number}", values={"field0": "x"})
        return Operation(number, OpKind.READ, f"user{number % 20}", fields=("field0",))
"""
SCENARIO = """
from ycsbpy import Scenario

twice = Scenario("twice")

@twice.operation
async def read_twice(db, draw):
    await db.command("HMGET", "usertable/user1", "field0")
    await db.command("HMGET", "usertable/user2", "field0")
"""
PLUGINS = """
import asyncio, time
from ycsbpy import Driver, Outcome, Property, Result, SyncDriver
from ycsbpy.config import Kind

class Settings:
    properties = [Property("slow.dir", Kind.TEXT, ".", "Unused."), Property("slow.ms", Kind.INT, "0", "The wait.")]
    update = delete = None

    @classmethod
    def from_config(cls, config):
        driver = cls()
        driver.wait_s = config.integer("slow.ms") / 1000
        return driver

class Blocking(Settings, SyncDriver):
    def insert(self, table, key, values):
        return Result(Outcome.OK)

    def read(self, table, key, fields):
        time.sleep(self.wait_s)
        return Result(Outcome.OK, {"field0": b""})

class Awaiting(Settings, Driver):
    async def insert(self, table, key, values):
        return Result(Outcome.OK)

    async def read(self, table, key, fields):
        await asyncio.sleep(self.wait_s + 0.002)  # the event loop's timers may be a little early
        return Result(Outcome.OK, {"field0": b""})
"""
EMBEDDED = {"slow.dir": "${SWEEP_DATA}", "vary": {"slow.ms": [70, 140]}}


@pytest.mark.parametrize(
    ("arguments", "waits"),
    [
        pytest.param({**SLOW_SIDES, **ONE_FIELD, "native.threads": 2, "warmuptime": 1}, 1, id="engine"),
        pytest.param({**SLOW_SIDES, **ONE_FIELD, "engine": "python"}, 1, id="python"),
        pytest.param({**SLOW_SIDES, "files": "reads.py"}, 1, id="class"),
        pytest.param({**SLOW_SIDES, "files": "twice.py"}, 2, id="scenario"),
        pytest.param({**EMBEDDED, "database": "slow_stores:Blocking"}, 1, id="blocking plugin"),
        pytest.param({**EMBEDDED, "database": "slow_stores:Awaiting"}, 1, id="async plugin"),
    ],
)
def test_no_wait_passes_during_a_suspension(arguments, waits, one_pair):
    """A busy machine can only make a side slower, so neither may beat what its waits allow."""
    for name, source in (("reads.py", CLASS), ("twice.py", SCENARIO), ("slow_stores.py", PLUGINS)):
        Path(name).write_text(source)
    for side, wait_s in zip(totals(sweep(**arguments, **one_pair)), (0.07 * waits, 0.14 * waits), strict=True):
        [latencies] = side.latencies.values()
        assert side.metrics["rate"] <= 4 / wait_s
        assert latencies.p50_ns >= 0.999 * wait_s * 1e9
        assert (side.whole_seconds >= 0.4, side.whole_seconds >= side.seconds) == (True, True)


@pytest.mark.parametrize(
    "arguments",
    [
        {"database": "sqlite", "sqlite.db": "${SWEEP_DATA}/db", "vary": {"fieldlength": [10, 20]}},
        {"database": URL, "server": REDIS, "vary": {"env.build": "old,new"}, "batch.size": 5},
    ],
    ids=["sqlite", "batches"],
)
def test_each_kind_of_operation_has_its_latencies(arguments, one_pair):
    batch = arguments.get("batch.size", 1)
    for side in totals(sweep("workloada", **arguments, **one_pair)):
        assert [kind.removeprefix("BATCH_") for kind in side.latencies] == ["READ", "UPDATE"]
        assert side.operations == batch * sum(each.count for each in side.latencies.values())


@pytest.mark.skipif(not shutil.which("initdb"), reason="initdb is not in PATH")
def test_a_suspension_does_not_cut_the_commit_delay_of_postgresql(one_pair):
    """A signal ends the sleep of some versions early."""
    as_user = "exec setpriv --reuid nobody --regid 65534 --clear-groups "
    start = 'initdb -U bench -A trust --no-sync -D "$TMPDIR/pg" && exec postgres -D "$TMPDIR/pg" -h 127.0.0.1'
    start += ' -p $SWEEP_PORT -k "" -c commit_delay=80000 -c commit_siblings=0'
    server = f"{as_user if os.geteuid() == 0 else ''}sh -c 'cd / && {start}'"
    given = {"database": "postgres://bench@127.0.0.1:${SWEEP_PORT}/postgres", "vary": {"env.build": "old,new"}}
    updates = {"readproportion": 0, "updateproportion": 1, "threadcount": 1, "recordcount": 2}
    for side in totals(sweep("workloada", server=server, **given, **updates, **one_pair)):
        assert (side.metrics["rate"] <= 12.5, side.latencies["UPDATE"].p50_ns >= 80e6) == (True, True)


def test_with_unequal_clients_on_a_saturated_redis_the_turns_whole_length_must_agree():
    """Each command keeps Redis busy for 2 ms, so it serves at most 500 a second to any number of clients.

    Which of the two measures is higher depends on how Redis happens to group its responses.
    """
    Path("busy.py").write_text(
        SCENARIO[: SCENARIO.index("    await")] + '    await db.command("DEBUG", "SLEEP", 0.002)'
    )
    given = {"database": URL, "server": f"{REDIS} --enable-debug-command local", "redis.pool_size": 64}
    result = sweep("busy.py", vary={"threadcount": [4, 64]}, **given)
    sides = totals(result)
    assert max(side.whole_rate for side in sides) <= 500
    ends = [
        *interval_of_change([side.operations / side.seconds for side in sides]),
        *interval_of_change([side.operations / side.whole_seconds for side in sides]),
    ]
    [comparison] = result.comparisons
    rate = comparison.rows[0].change
    assert (rate.low, rate.high) == pytest.approx((min(ends), max(ends)), rel=0.001, abs=0.0001)


def interval_of_change(rates):
    """Return the paired t-interval of five old and five new rates. 3.9608 is Student's t for a third of 5 %."""
    changes = [math.log(new / old) for old, new in zip(rates[:5], rates[5:], strict=True)]
    half_width = 3.9608 * stdev(changes) / math.sqrt(5)
    return [math.expm1(fmean(changes) + sign * half_width) for sign in (-1, 1)]


def test_a_stall_of_seconds_is_measured(one_pair):
    old, new = totals(
        sweep(**PLANTED, **ONE_FIELD, vary={"env.cost": ["wait=1", "wait=1500"]}, duration=1.2, **one_pair)
    )
    assert (new.operations, new.whole_seconds >= 1.5, old.whole_seconds >= 1.2) == (4, True, True)


def test_the_loads_begin_when_both_servers_respond(one_pair):
    """The late server starts only after the early one has responded for a while, and notes how many keys that had."""
    early = f"echo $SWEEP_PORT > port; {REDIS}"
    cli = 'redis-cli -h 127.0.0.1 -p "$(cat port)"'
    late = f"until [ -s port ] && {cli} ping; do sleep 0.1; done; sleep 3; {cli} dbsize > keys; {REDIS}"
    server = f"if [ $SWEEP_BUILD = old ]; then {early}; else {late}; fi"
    result = sweep(database=URL, server=server, vary={"env.build": "old,new"}, **one_pair)
    assert Path("keys").read_text().split() == ["0"]
    assert sum("longer to start" in note for note in result.notes) == 1


def test_a_pair_is_repeated_after_ctrl_z():
    flags = f"sweep {URL} -P workloadc -p recordcount=20 --vary env.build=old,new --interleave --duration 5m --out out"
    server = f"echo $$ >> servers; {REDIS}"
    command = [sys.executable, "-m", "ycsbpy", *shlex.split(flags), "--server", server]

    def servers():
        return Path("servers").read_text().split() if Path("servers").exists() else []

    def stand_still_for_a_while():
        os.killpg(process.pid, signal.SIGSTOP)
        until(lambda: False, within_s=0.5)
        os.killpg(process.pid, signal.SIGCONT)
        return until(lambda: len(servers()) > 2, within_s=2)

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, process_group=0) as process:
        try:
            assert until(stand_still_for_a_while)
        finally:
            process.send_signal(signal.SIGINT)
        assert b"repeats this pair" in b" ".join(process.communicate(timeout=50)[1].split())
