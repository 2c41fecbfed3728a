"""Whatever interrupts a load, the command that its message names completes it.

Each seed chooses a fault, the place where it strikes, and the numbers of workers. The servers lose their latest writes
in a crash. The data have no keys that would hide a record that is written twice.
"""

import os
import random
import re
import signal
import subprocess
import sys
import time
import uuid
from contextlib import ExitStack, suppress

import pytest
from click.testing import CliRunner
from processes import until
from serverkit import arguments, invoke
from servers import Etcd, MariaDB, MongoDB, PostgreSQL, Redis

from ycsbpy.cli.app import app
from ycsbpy.processes.child import python_environment

SHOP = """
import asyncio, os, pathlib, ycsbpy

is_sql = KIND in ("pg", "mysql")
a, b = NAME + "_a", NAME + "_b"
shop = ycsbpy.Scenario(NAME, recordcount=5, tables={"etcd": [], "redis": [NAME + "_"]}.get(KIND, [a, b]))

async def reach(db, place):
    if "simulation" in type(db._session).__module__:  # a dry run
        return
    hold = pathlib.Path(__file__).with_name("hold " + place)
    if hold.exists():
        hold.with_name("pid").write_text(str(os.getpid()))
        hold.with_name("pid").rename(hold.with_name("reached " + place))
    while hold.exists():
        await asyncio.sleep(0.02)

async def write(db, name, number):
    if is_sql:
        await db.sql(f"INSERT INTO {name} VALUES ($1)", number)
    elif KIND == "redis":
        await db.command("RPUSH" if APPENDS and name == b else "SADD", name, number)
    elif KIND == "mongodb":
        await db.command({"insert": name, "documents": [{"n" if APPENDS and name == b else "_id": number}]})
    else:
        await db.put(b"%s/%d" % (name.encode(), number), b"v")

async def count(db, name):
    if is_sql:
        return (await db.sql(f"SELECT COUNT(*) FROM {name}"))[0][0]
    if KIND == "redis":
        return await db.command("LLEN" if APPENDS and name == b else "SCARD", name)
    if KIND == "mongodb":
        return len((await db.command({"find": name, "batchSize": 1000}))["cursor"]["firstBatch"])
    return len(await db.scan(prefix=name.encode()))

if is_sql:
    @shop.schema
    async def create(db):
        await db.sql(f"CREATE TABLE {a} (id int)")
        await reach(db, "schema")
        await db.sql(f"CREATE TABLE {b} (id int)")

if STAGED:
    @shop.load
    async def parent(db, draw):
        await reach(db, f"parent {draw.number}")
        await write(db, a, draw.number)

@shop.load
async def child(db, draw):
    await reach(db, f"child {draw.number}")
    await write(db, b, draw.number)

if STAGED:
    @shop.after_load
    async def finish(db):
        await reach(db, "after_load")
        await count(db, b)
        if is_sql:
            await db.sql(f"CREATE UNIQUE INDEX {b}_i ON {b} (id)")

@shop.operation
async def look(db, draw):
    pass

@shop.check
async def whole(db):
    counts = await count(db, a), await count(db, b)
    assert counts == (RECORDS * STAGED, RECORDS), counts
"""
RECORDS = 60
SIGNALS = {"Ctrl-C": signal.SIGINT, "SIGTERM": signal.SIGTERM, "SIGHUP": signal.SIGHUP, "kill": signal.SIGKILL}
FAULTS = [*SIGNALS, "Ctrl-C twice", "kill one process", "crash while idle", *["crash"] * 3]


class LossyPostgreSQL(PostgreSQL):
    def commands(self):
        return [[*words, "--synchronous_commit=off", "--wal_writer_delay=10s"] for words in super().commands()]

    def flush(self):
        self.sql("CHECKPOINT")


class LossyRedis(Redis):
    def command(self, port):
        return [*super().command(port), "--appendonly", "no"]

    def flush(self):
        self.cli("save")


@pytest.fixture(scope="module")
def own_server():
    """A function that returns a server of a class, which the tests of this module may crash."""
    with ExitStack() as stack:
        servers = {}
        yield lambda kind: servers.get(kind) or servers.setdefault(kind, stack.enter_context(kind()))


@pytest.fixture(autouse=True)
def short_wait_for_killed_commands(monkeypatch):
    monkeypatch.setattr("ycsbpy.tables.heartbeat.HEARTBEAT_TIMEOUT_S", 1.5)


class Trial:
    """One interrupted load. ``staged`` adds a step before and a hook after; ``appends`` makes a step unrepeatable."""

    def __init__(self, server, folder, *, staged=True, appends=False):
        self.server, self.folder, self.flag = server, folder, f"-P {folder}/shop.py"
        values = f"t{uuid.uuid4().hex[:8]}", server.database, RECORDS, staged, appends
        (folder / "shop.py").write_text(f"NAME, KIND, RECORDS, STAGED, APPENDS = {values}\n{SHOP}")

    def interrupt(self, fault, place, workers, durable_until=""):
        """Return the exit code and the output of a load. A crash loses what follows the place ``durable_until``."""
        for name in (durable_until, place):
            (self.folder / f"hold {name}").touch()
        command = f"load {self.flag} --workers {workers} --threads {workers}"
        words = [sys.executable, "-P", "-m", "ycsbpy", *arguments(self.server, command, {"recordcount": RECORDS})]
        options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True, "process_group": 0}
        with subprocess.Popen(words, env=python_environment(), **options) as load:
            try:
                for name in filter(None, (durable_until, place)):
                    reached = self.folder / f"reached {name}"
                    until(lambda reached=reached: reached.exists() or load.poll() is not None, 120)
                    assert load.poll() is None, load.stdout.read()
                    if name == place:
                        self._strike(fault, load, int(reached.read_text()))
                    else:
                        self.server.flush()
                    (self.folder / f"hold {name}").unlink()
                output = load.communicate(timeout=120)[0]
            finally:
                load.kill()
        print(output)
        assert "Traceback" not in output
        return load.returncode, " ".join(output.split())

    def _strike(self, fault, load, pid):
        if fault.startswith("crash"):
            self.server.kill()
            self.server.start()
            time.sleep(3 * (fault == "crash while idle"))  # so that the probes are the first to notice
        elif fault == "kill one process":
            os.kill(pid, signal.SIGKILL)
        else:
            os.killpg(load.pid, SIGNALS.get(fault, signal.SIGINT))
            if fault == "Ctrl-C twice" and any("stopping" in line for line in load.stdout):
                with suppress(ProcessLookupError):
                    os.killpg(load.pid, signal.SIGINT)

    def attempt(self, command):
        result = CliRunner().invoke(app, arguments(self.server, f"{command} {self.flag}", {}), catch_exceptions=False)
        print(f"$ {command}\n{result.output}")
        return result.exit_code, " ".join(result.output.split())

    def complete(self, exit_code, output, workers=1):
        """Follow the advice, check the data, and drop them. Return what was needed: nothing, resume, reload or SQL."""
        needed = "nothing"
        if exit_code:
            output += self.attempt("run -p operationcount=1")[1]
            statement = re.search(r"delete them with: (.*)", output)
            if "--resume" in output.replace("without --resume", ""):
                needed = "resume"
            elif "dropdata=true" in output:
                needed = "reload"
            if statement:
                self.server.sql(statement[1])
            flags = f"-p dropdata=true -p recordcount={RECORDS}" if needed == "reload" else "--resume"
            assert self.attempt(f"load {flags} --workers {workers} --threads {workers}")[0] == 0
            needed = "SQL" if statement else needed
        assert self.attempt("verify data")[0] == 0
        invoke(self.server, f"drop --yes {self.flag}")
        return needed


SERVERS = [LossyPostgreSQL, LossyRedis, LossyPostgreSQL, LossyRedis, MariaDB, Etcd, MongoDB]
SEEDS = [pytest.param(seed, marks=pytest.mark.long if seed < 2 else pytest.mark.release) for seed in range(56)]


@pytest.mark.parametrize("seed", SEEDS)
def test_the_advice_completes_an_interrupted_load(own_server, tmp_path, seed):
    draw, server = random.Random(seed), own_server(SERVERS[seed % len(SERVERS)])
    staged, appends = draw.random() < 0.7, server.database in ("redis", "mongodb") and draw.random() < 0.4
    places = [f"{step} {number}" for step in ["parent"] * staged + ["child"] for number in (0, 30, RECORDS - 1)]
    places = ["schema"] * (server.database in ("pg", "mysql")) + places + ["after_load"] * staged
    fault, place, workers = draw.choice(FAULTS), draw.choice(places), draw.choice([1, 1, 2, 3])
    durable_until = draw.choice(["", *places[: places.index(place)]]) if hasattr(server, "flush") else ""
    print(f"{fault=} {place=} {workers=} {durable_until=} {staged=} {appends=}")
    trial = Trial(server, tmp_path, staged=staged, appends=appends)
    needed = trial.complete(*trial.interrupt(fault, place, workers, durable_until), workers=draw.choice([1, 1, 2]))
    if needed == "reload":
        assert appends
        assert not place.startswith("parent")
    elif needed == "SQL":
        assert (place, fault[:4]) == ("schema", "kill")


@pytest.mark.parametrize(
    ("durable_until", "place", "workers"),
    [
        pytest.param("parent 9", "child 0", 1, marks=pytest.mark.long),
        pytest.param("parent 9", "parent 50", 1, marks=pytest.mark.release),
        pytest.param("child 0", "child 59", 4, marks=pytest.mark.release),
        pytest.param("child 9", "after_load", 1, marks=pytest.mark.release),
        pytest.param("schema", "parent 9", 2, marks=pytest.mark.release),
        pytest.param("", "schema", 1, marks=pytest.mark.release),
    ],
)
def test_no_step_builds_on_lost_batches(own_server, tmp_path, durable_until, place, workers):
    trial = Trial(own_server(LossyPostgreSQL), tmp_path)
    assert trial.complete(*trial.interrupt("crash while idle", place, workers, durable_until)) in ("nothing", "resume")


@pytest.mark.parametrize(
    ("kind", "durable_until", "workers"),
    [
        pytest.param(LossyRedis, "child 9", 1, marks=pytest.mark.long),
        pytest.param(LossyRedis, "", 2, marks=pytest.mark.release),
        pytest.param(Etcd, "", 1, marks=pytest.mark.release),
        pytest.param(MongoDB, "", 2, marks=pytest.mark.release),
    ],
)
def test_a_repeatable_load_outlasts_a_crash(own_server, tmp_path, kind, durable_until, workers):
    trial = Trial(own_server(kind), tmp_path, staged=False)
    exit_code, output = trial.interrupt("crash", "child 50", workers, durable_until)
    assert (exit_code, trial.complete(exit_code, output)) == (0, "nothing")


@pytest.mark.release
@pytest.mark.parametrize(("place", "needed"), [("parent 30", "resume"), ("child 50", "reload")])
def test_only_a_step_that_has_begun_must_be_repeatable(own_server, tmp_path, place, needed):
    trial = Trial(own_server(LossyRedis), tmp_path, appends=True)
    assert trial.complete(*trial.interrupt("kill", place, 1)) == needed
