"""Sweeps that start their stores, with and without turns, and that leave no process behind."""

import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from browser import needs_browser, visit
from processes import until
from realcluster import PD_SERVER, TIKV_SERVER
from tiny_checkout import CHECKOUT, needs_go

import ycsbpy
from ycsbpy.experiment import own_store
from ycsbpy.processes import reaper
from ycsbpy.report.sweep.turn_totals import TurnTotals

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="it needs Linux")
needs_redis = pytest.mark.skipif(not shutil.which("redis-server"), reason="redis-server is not in PATH")

URL = "redis://127.0.0.1:${SWEEP_PORT}"
REDIS = 'redis-server --bind 127.0.0.1 --port $SWEEP_PORT --dir "$SWEEP_DATA" --save ""'


def sweep(folder, server, **more):
    given = {"vary": {"env.build": "old,new"}, "recordcount": 50, "operationcount": 100, "quiet": True}
    return ycsbpy.sweep("workloada", database=URL, server=server, out=folder, **given | more)


def processes_in(folder):
    """Return the state of each process that works in a folder, by its id."""
    states = {}
    for entry in Path("/proc").glob("[0-9]*"):
        try:
            if str((entry / "cwd").readlink()).startswith(str(folder)):
                states[int(entry.name)] = (entry / "stat").read_text().rpartition(")")[2].split()[0]
        except OSError:
            continue
    return states


@needs_redis
@pytest.mark.parametrize("flags", ["", "--daemonize yes --pidfile pid"])
def test_each_run_loads_a_new_server_that_ends_with_it(tmp_path, flags):
    (tmp_path / "mine").mkdir()
    result = sweep(tmp_path, f"{REDIS} {flags}", fail_on="rate -99%", repeat=1)
    assert (result.exit_code, len(result.points), len(result.comparisons)) == (0, 2, 1)
    assert "unequal_runs" not in [problem.kind for problem in result.problems]
    assert (tmp_path / "sweep.html").read_text().count("<dt>Server</dt>") == 1
    assert ([path.name for path in tmp_path.iterdir() if path.is_dir()], processes_in(tmp_path)) == (["mine"], {})


@needs_redis
def test_a_server_that_has_the_table_is_not_loaded(tmp_path):
    load = f"{sys.executable} -m ycsbpy load redis://127.0.0.1:$((SWEEP_PORT + 1)) -P workloada -p recordcount=7"
    first = REDIS.replace("$SWEEP_PORT", "$((SWEEP_PORT + 1))")
    cli = "redis-cli -h 127.0.0.1 -p $((SWEEP_PORT + 1))"
    server = f"{first} & until {cli} ping; do sleep 0.05; done; {load}; {cli} shutdown save; {REDIS}"
    given = {"vary": {"env.build": "one"}, "operationcount": 10, "quiet": True}
    [point] = ycsbpy.sweep("workloadc", database=URL, server=server, out=tmp_path, **given).points
    assert (point.failure, ycsbpy.read_document(point.file).everything["recordcount"]) == (None, "7")


@pytest.mark.parametrize(
    ("server", "timeout_s", "named"),
    [("echo no such flag; exit 3", 60, ("exit code 3",)), ("sleep 600", 0.2, ("--server-timeout",))],
)
def test_a_server_that_ends_or_never_responds_fails_the_run(tmp_path, server, timeout_s, named):
    result = sweep(tmp_path, f'cd "$SWEEP_DATA"; {server}', server_timeout=timeout_s)
    assert (result.exit_code, processes_in(tmp_path)) == (4, {})
    assert all(text in str(point.failure) for point in result.points for text in named)
    assert "no such flag" not in str(result.points[0].failure)  # only the private log has a command's output


def test_a_stranger_on_the_port_gets_no_connection(tmp_path, monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as stranger:
        monkeypatch.setattr(own_store, "choose_free_port", lambda _: stranger.getsockname()[1])
        result = sweep(tmp_path, "sleep 600")
        stranger.setblocking(False)
        with pytest.raises(BlockingIOError):
            stranger.accept()
    assert (result.exit_code, "nothing was written" in result.problems[0].text) == (4, True)


@needs_redis
@needs_browser
@pytest.mark.long
def test_turns_count_the_whole_servers_cpu(tmp_path):
    """The new side has a helper in a session of its own, which burns CPU. No client waits for it."""
    waste = "while :; do :; done"
    server = f'cd "$SWEEP_DATA"; [ $SWEEP_BUILD = old ] || setsid -f sh -c {shlex.quote(waste)}; exec {REDIS}'
    result = sweep(tmp_path / "out", server, interleave=True, repeat=5, duration=0.4, operationcount=0)
    assert (result.exit_code, processes_in(tmp_path)) == (0, {})
    old, new = ([ycsbpy.read_document(point.file) for point in side.points] for side in result.variants)
    for before, after in zip(old, new, strict=True):
        totals = TurnTotals.read(before), TurnTotals.read(after)
        assert (before.config["seed"], totals[0].was_first) == (after.config["seed"], not totals[1].was_first)
    assert len({document.config["seed"] for document in old}) == 5
    old_cpu, new_cpu = (sum(TurnTotals.read(one).metrics["cpu"] for one in side) for side in (old, new))
    assert new_cpu > 1.2 * old_cpu
    page = visit((tmp_path / "out" / "sweep.html").as_uri(), tmp_path)
    assert (page.console, "Change in each pair" in page.dom) == ([], True)


@needs_redis
@pytest.mark.long
@pytest.mark.parametrize(("victim", "number", "code"), [("sweep", 9, -9), ("sweep", 2, 130), ("server", 9, 4)])
def test_nothing_stays_suspended_or_running(tmp_path, victim, number, code):
    server = f'cd "$SWEEP_DATA"; setsid -f env -i sleep 600; exec {REDIS}'
    flags = f"sweep {URL} -P workloada --vary env.build=old,new --interleave --duration 5m --out out --server"
    command = [sys.executable, "-m", "ycsbpy", *flags.split(), server]
    with ExitStack() as stack:
        process = stack.enter_context(subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.DEVNULL))
        stack.callback(lambda: [reaper.signal_process(pid, reaper.start_time(pid)) for pid in processes_in(tmp_path)])
        assert until(lambda: "T" in processes_in(tmp_path / "out").values())
        servers = [pid for pid in processes_in(tmp_path) if "redis" in Path(f"/proc/{pid}/comm").read_text()]
        os.kill(process.pid if victim == "sweep" else servers[0], signal.Signals(number))
        assert process.wait(50) == code
        assert until(lambda: not processes_in(tmp_path))
        assert until(lambda: not any(path.is_dir() for path in (tmp_path / "out").iterdir()))


PLUGIN = """
from pathlib import Path
from ycsbpy import Outcome, Result, SyncDriver
from ycsbpy.config import Kind, Property

class FilePerRecord(SyncDriver):
    properties = [Property("files.dir", Kind.TEXT, ".", "The folder.")]

    @classmethod
    def from_config(cls, config):
        driver = cls()
        driver.folder = Path(config.text("files.dir"))
        return driver

    def insert(self, table, key, values):
        (self.folder / key.hex()).touch(exist_ok=False)
        return Result(Outcome.OK)

    def read(self, table, key, fields):
        return Result(Outcome.OK, {"field0": (self.folder / key.hex()).read_bytes()})

    update = delete = None
"""


def test_a_plugin_is_loaded_into_each_new_folder(tmp_path, monkeypatch):
    (tmp_path / "file_per_record.py").write_text(PLUGIN)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    given = {"database": "file_per_record:FilePerRecord", "files.dir": "${SWEEP_DATA}", "recordcount": 10}
    result = ycsbpy.sweep("workloadc", repeat=2, operationcount=50, quiet=True, **given)
    assert (result.exit_code, len(result.points), sum(point.errors for point in result.points)) == (0, 2, 0)


@needs_go
@pytest.mark.long
def test_two_checkouts_are_each_built_and_compared(tmp_path):
    changed = shutil.copytree(CHECKOUT, tmp_path / "pr")
    source = changed / "db" / "tiny" / "tiny.go"
    source.write_text(source.read_text().replace("\twork()\n", "\twork()\n\ttime.Sleep(20 * time.Millisecond)\n"))
    given = {"database": "tiny", "tiny.file": "${SWEEP_DATA}/tiny.json", "recordcount": 10, "quiet": True}
    gate = {"interleave": True, "repeat": 5, "duration": 0.2, "fail_on": "rate -50%"}
    result = ycsbpy.sweep("workloadc", vary={"go-ycsb": [CHECKOUT, changed]}, out=tmp_path / "out", **given, **gate)
    [old], [new] = ({ycsbpy.read_document(one.file).driver["build"] for one in side.points} for side in result.variants)
    assert (result.exit_code, result.problems[0].kind) == (5, "got_slower")
    assert old != new
    assert result.variants[1].figures["rate"].value <= 1 / 0.02
    assert all(build[:12] in result.to_markdown() for build in (old, new))


@pytest.mark.real(only=True)
@pytest.mark.long
def test_the_guides_recipe_for_tikv(tmp_path, monkeypatch):
    guide = (Path(__file__).parents[3] / "docs" / "guide" / "regressions.md").read_text()
    (tmp_path / "tikv.sh").write_text(re.search(r"<<'END'\n(.*)^END$", guide, re.DOTALL | re.MULTILINE)[1])
    for name, variable in (
        ("pd-server", PD_SERVER),
        ("old/tikv-server", TIKV_SERVER),
        ("new/tikv-server", TIKV_SERVER),
    ):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).symlink_to(os.environ[variable])
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    given = {"pd": "127.0.0.1:${SWEEP_PORT}", "server": "sh tikv.sh", "repeat": 5, "duration": 0.4, "threadcount": 8}
    result = ycsbpy.sweep("workloada", vary={"env.build": "old,new"}, interleave=True, quiet=True, **given)
    assert (result.exit_code, [row.name for row in result.comparisons[0].rows][:2]) == (0, ["rate", "cpu"])
    assert len(re.findall(r"^(?:old|new): TiKV \d", str(result), re.MULTILINE)) == 2
    assert list(processes_in(tmp_path)) == [os.getpid()]
