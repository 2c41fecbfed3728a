"""Playgrounds with every backend: start, scale, display and stop them. No processes or files are left behind, also
after errors."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any

import psutil
import pytest
from click.testing import CliRunner
from processes import port_is_open, until
from standins import free_port, make_binaries, make_tiup

from ycsbpy.cli.app import app
from ycsbpy.cluster import Playground
from ycsbpy.databases.tikv.playground import control, statedir
from ycsbpy.databases.tikv.playground.backends.tiup import tiup_home
from ycsbpy.databases.tikv.playground.cleanup import stop_and_remove_cluster
from ycsbpy.databases.tikv.playground.locate import ClusterSource, running_playground
from ycsbpy.databases.tikv.playground.topology import Topology
from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.processes import reaper
from ycsbpy.processes.child import python_environment

if TYPE_CHECKING:
    from collections.abc import Iterator

    from click.testing import Result

READY = "every Region has a leader"


@pytest.fixture
def state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A state folder for the test, and a TiUP folder for the stand-in. At the end no playground may run.

    A real TiUP uses its own folder, which contains the installed components.
    """
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    if not os.environ.get("YCSBPY_TIUP"):
        monkeypatch.setenv("TIUP_HOME", str(tmp_path / "tiup-home"))
    yield tmp_path
    alive = [home for home in statedir.list_playgrounds() if home.is_running()]
    for home in alive:  # of a test that failed
        stop_and_remove_cluster(home, print)
    assert not alive


@pytest.fixture(params=["minicluster", *(pytest.param(name, marks=pytest.mark.long) for name in ("binaries", "tiup"))])
def flags(request: pytest.FixtureRequest, state: Path) -> list[str]:
    """The flags for each backend. Variables can name real programs."""
    return backend_flags(request.param, state)


def backend_flags(name: str, folder: Path) -> list[str]:
    base = free_port()
    made = ["--backend", name, "--pd.port", str(base), "--kv.port", str(base + 4)]
    if name == "binaries":
        made += ["--bin-dir", str(make_binaries(folder / "bin"))]
        for flag, variable in (("--pd.binpath", "YCSBPY_PD_SERVER"), ("--kv.binpath", "YCSBPY_TIKV_SERVER")):
            made += [flag, os.environ[variable]] if os.environ.get(variable) else []
        return made
    if name == "tiup":
        return [*made, "--tiup", os.environ.get("YCSBPY_TIUP") or str(make_tiup(folder / "bin"))]
    return made


def ycsbpy(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "ycsbpy", *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, env=python_environment(), check=False)


def here(*arguments: str) -> Result:
    """Run a command in this process, which takes less time."""
    return CliRunner().invoke(app, arguments, prog_name="ycsbpy")


class Foreground:
    """Runs ``ycsbpy playground`` in the foreground and keeps its output."""

    def __init__(self, *arguments: str, under: str = "") -> None:
        command = [sys.executable, "-m", "ycsbpy", "playground", *arguments]
        if under:
            command = [sys.executable, "-c", under, *command]
        self.process = subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=python_environment()
        )
        self.said: list[str] = []

    def until(self, text: str) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.said.append(line.rstrip())
            if text in line:
                return
        raise AssertionError(f"{self.said} {self.process.communicate()[1]}")

    def end(self, number: int = signal.SIGINT) -> tuple[int, str]:
        self.process.send_signal(number)
        out, errors = self.process.communicate(timeout=60)
        self.said += out.splitlines()
        return self.process.returncode, errors


class Left:
    """The processes, ports and folders of all playgrounds, to check later that they are gone."""

    def __init__(self) -> None:
        found = [home.read_topology() for home in statedir.list_playgrounds()]
        self.topologies = [one for one in found if isinstance(one, Topology)]
        self.pids = {one.pid: one.start for top in self.topologies for one in top.instances}
        self.pids |= {top.pid: top.start for top in self.topologies}
        self.addresses = [one.address for top in self.topologies for one in top.instances]
        self.folders = [home.path for home in statedir.list_playgrounds()]
        assert all(reaper.start_time(pid) == start for pid, start in self.pids.items())

    def anything(self, *, folders: bool = True) -> list[str]:
        found = [f"process {pid}" for pid, start in self.pids.items() if reaper.start_time(pid) == start]
        found += [f"port {address}" for address in self.addresses if port_is_open(address)]
        found += [f"socket {folder}" for folder in self.folders if (folder / "control.sock").exists()]
        if folders:
            found += [f"folder {folder}" for folder in self.folders if folder.exists()]
            found += [f"folder {path}" for path in (tiup_home() / "data").glob("ycsbpy-*")]
        return found


def test_the_whole_life_over_every_backend(flags: list[str]) -> None:
    started = ycsbpy("playground", *flags, "--kv", "2", "-d")
    assert started.returncode == 0, started.stderr
    assert READY in started.stdout
    assert sum(line.startswith("Start pd instance: ") for line in started.stdout.splitlines()) == 1
    assert sum(line.startswith("Start tikv instance: ") for line in started.stdout.splitlines()) == 2
    assert started.stdout.count("PD Endpoints:") == 1
    assert "PD Endpoints:   127.0.0.1:" in started.stdout
    left = Left()
    assert len(left.pids) == 4

    added = ycsbpy("playground", "scale-out", "--kv", "1")
    assert added.returncode == 0, added.stderr
    left = Left()
    assert len(left.pids) == 5
    shown = json.loads(here("playground", "display", "--json").stdout)
    assert [row["role"] for row in shown["rows"]] == ["pd", "tikv", "tikv", "tikv"]
    assert [row["state"] for row in shown["rows"]] == ["", "Up", "Up", "Up"]
    assert sum(row["leaders"] for row in shown["rows"][1:]) >= 1
    table = here("playground", "display").stdout.splitlines()
    assert table[0].split() == ["Pid", "Role", "Uptime"]
    assert table[1].split() == ["---", "----", "------"]
    assert [line.split()[1] for line in table[2:]] == ["pd", "tikv", "tikv", "tikv"]
    assert "Regions" in here("playground", "display", "-v").stdout

    found = running_playground()
    assert found is not None
    assert (found.kind, found.endpoints) == (ClusterSource.PLAYGROUND, tuple(shown["topology"]["endpoints"]))
    loaded = here("load", "-P", "workloada", "-p", "recordcount=50")
    assert loaded.exit_code == 0, loaded.stderr
    assert "using the playground" in loaded.stderr

    wrong = here("playground", "scale-in", "--pid", "1")
    assert (wrong.exit_code, wrong.stderr) == (2, "ycsbpy: no instance with id: 1\n")
    stopped = ycsbpy("playground", "stop")
    tag, pid = shown["topology"]["tag"], shown["topology"]["pid"]
    assert (stopped.returncode, stopped.stdout) == (
        0,
        f"Stop playground {tag}, pid: {pid}\nThe playground {tag} has stopped\n",
    )
    assert left.anything() == []
    assert running_playground() is None


@pytest.mark.release
def test_ctrl_c_ends_it(flags: list[str]) -> None:
    running = Foreground(*flags, "--kv", "1")
    running.until("PD Endpoints:")
    assert until(lambda: len(Left().pids) == 3)
    left = Left()
    status, errors = running.end()
    assert (status, errors) == (0, "")
    assert "Playground received signal: interrupt" in running.said
    assert left.anything() == []


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM])
@pytest.mark.release
def test_it_is_cleaned_up_after_when_killed(flags: list[str], number: int) -> None:
    running = Foreground(*flags, "--kv", "1")
    running.until("PD Endpoints:")
    assert until(lambda: len(Left().pids) == 3)
    left = Left()
    assert running.end(number)[0] in (0, -signal.SIGKILL)
    assert until(lambda: left.anything() == [], 60), left.anything()


PARENT = "import subprocess, sys; sys.exit(subprocess.run(sys.argv[1:]).returncode)"


@pytest.mark.long
@pytest.mark.parametrize("stage", ["Start", "PD Endpoints:"])
def test_it_ends_with_its_parent(state: Path, stage: str) -> None:
    running = Foreground(*backend_flags("minicluster", state), "--kv", "1", under=PARENT)
    running.until(stage)
    left = Left()
    running.process.kill()
    running.process.wait()
    assert until(lambda: left.anything() == [], 60), left.anything()
    running.process.communicate()


@pytest.mark.long
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
@pytest.mark.parametrize("stage", ["uses", "Start pd", "Start tikv"])
@pytest.mark.each_value_once
def test_a_signal_while_it_starts(flags: list[str], state: Path, stage: str, number: int) -> None:
    running = Foreground(*flags, "--kv", "2", "-T", "t1")
    running.until(stage if "tiup" not in flags or stage == "uses" else "Start tiup")
    status, errors = running.end(number)
    if status not in (0, -signal.SIGKILL):
        assert (status, errors) == (130, "ycsbpy: stopped before the playground was ready\n")
    homes = state / "state" / "ycsbpy" / "playgrounds"
    assert until(lambda: status == 0 or not list(homes.iterdir()), 60)
    ours = str(state).encode()
    assert until(lambda: not [path for path in Path("/proc").glob("[0-9]*/cmdline") if ours in _read(path)], 60)
    if status and stage != "uses":
        assert until(lambda: not list((tiup_home() / "data").glob("ycsbpy-*")), 60)
    if status == 0:
        assert ycsbpy("clean", "t1").returncode == 0


@pytest.mark.release
@pytest.mark.parametrize("stage", ["uses", "Start tikv"])
def test_ctrl_c_while_it_starts_in_the_background(state: Path, stage: str) -> None:
    running = Foreground(*backend_flags("minicluster", state), "--kv", "2", "-T", "t1", "-d")
    running.until(stage)
    status, errors = running.end()
    if status == 0:  # it was quicker
        assert ycsbpy("clean", "t1").returncode == 0
    else:
        assert (status, errors) == (130, "ycsbpy: interrupted\n")
    assert statedir.list_playgrounds() == []


@pytest.mark.release
def test_a_second_ctrl_c_does_not_wait(state: Path) -> None:
    running = Foreground(*backend_flags("minicluster", state), "--kv", "2")
    running.until("Prometheus:")
    left = Left()
    running.process.send_signal(signal.SIGINT)
    assert running.end()[0] == 0
    assert left.anything() == []


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError:
        return b""


@pytest.mark.parametrize(
    ("arguments", "status", "text"),
    [
        (["--backend", "binaries", "--bin-dir", "{}/nothing"], 4, "no pd-server and no tikv-server in"),
        (["--backend", "binaries", "--kv.binpath", "{}/nothing"], 2, "is not an executable program"),
        (["--backend", "tiup", "--tiup", "{}/nothing"], 2, "is not an executable program"),
        (["--backend", "tiup", "--data-dir", "{}/d"], 4, "tiup does not support --data-dir"),
        (["--backend", "minikluster"], 2, 'did you mean "minicluster"?'),
        (["--bin-dir", "{}/nothing"], 4, "--bin-dir: need a real TiKV, and none is available"),
        (["v8.5.0", "--backend", "minicluster"], 2, "the backend minicluster cannot choose a version"),
        (["--backend", "minicluster", "--pd.port", "{port}"], 4, "the port is in use"),
        (["--backend", "minicluster", "--kv.port", "{port}"], 4, "the port is in use"),
        (["--backend", "minicluster", "--data-dir", "/proc/nothing"], 4, "cannot write in /proc/nothing"),
        (["--backend", "minicluster", "--kv.config", "{}/nothing"], 2, "cannot be read"),
        (["--backend", "minicluster", "-T", "../x"], 2, "a tag has 1 to 64 letters"),
        (["--region-split-size", "many"], 2, "expected a size such as 16MB"),
    ],
)
def test_what_cannot_be_started(state: Path, arguments: list[str], status: int, text: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        given = [argument.format(state, port=port) for argument in arguments]
        if "--pd.port" not in given:
            given += ["--pd.port", str(free_port())]
        done = CliRunner().invoke(app, ["playground", *given], prog_name="ycsbpy")
    assert (done.exit_code, text in done.stderr) == (status, True), done.stderr
    assert done.stderr.startswith("ycsbpy: ")
    assert done.stderr.count("\n") == 1
    homes = state / "state" / "ycsbpy" / "playgrounds"
    assert not homes.exists() or not list(homes.iterdir())


@pytest.mark.release
def test_a_port_in_use_with_a_playground_in_the_background(flags: list[str]) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        done = ycsbpy("playground", *flags, "--pd.port", str(taken.getsockname()[1]), "-d")
    assert done.returncode == 4
    assert "the port is in use" in done.stderr
    assert done.stderr.count("\n") == 1
    assert not statedir.list_playgrounds()


def test_a_state_folder_that_cannot_be_written(state: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (state / "file").touch()
    monkeypatch.setenv("XDG_STATE_HOME", str(state / "file"))
    done = ycsbpy("playground", "--backend", "minicluster")
    assert done.returncode == 4
    assert "cannot write in" in done.stderr
    assert done.stderr.count("\n") == 1


@pytest.mark.release
def test_stores_that_do_not_come(state: Path) -> None:
    flags = backend_flags("binaries", state)
    if "--kv.binpath" in flags:
        pytest.skip("the real ones do come")
    folder = Path(flags[flags.index("--bin-dir") + 1])
    (folder / "no-more-stores").touch()
    done = ycsbpy("playground", *flags, "--kv", "2")
    assert done.returncode == 4
    assert "ended (exit status 1); its log ends: [FATAL] failed to open the engine" in done.stderr
    assert done.stderr.count("\n") == 1
    assert not statedir.list_playgrounds()

    (folder / "no-more-stores").unlink()
    assert ycsbpy("playground", *flags, "--kv", "1", "-d").returncode == 0
    (folder / "no-more-stores").touch()
    done = ycsbpy("playground", "scale-out", "--kv", "2")
    assert done.returncode == 4
    assert "only 0 of 2 new stores joined: tikv-" in done.stderr
    left = Left()
    assert len(left.pids) == 3
    data = Path(left.topologies[0].data_dir)
    assert sorted(path.name for path in data.glob("*-*")) == ["pd-0", "tikv-0"]
    assert ycsbpy("playground", "stop").returncode == 0
    assert left.anything() == []


@pytest.mark.release
def test_processes_that_die_are_reported_and_a_dead_pd_is_named(state: Path) -> None:
    running = Foreground(*backend_flags("minicluster", state), "--kv", "2")
    running.until("PD Endpoints:")
    with Playground.attach() as playground:
        pd, first, second = playground.display().rows
        os.kill(first.pid, signal.SIGKILL)
        running.until("tikv-0 quit: signal 9")
        assert [row.ended for row in playground.display().rows] == ["", "signal 9", ""]
        os.kill(pd.pid, signal.SIGKILL)
        running.until("pd-0 quit: signal 9")
        with pytest.raises(ClusterError, match="PD does not respond"):
            playground.scale_out(1)
        assert "PD does not respond" in playground.display().problem
        with pytest.raises(ClusterError, match="is running, but no PD responds"):
            running_playground()
        left = Left_of_living([second.pid])
        os.kill(second.pid, signal.SIGKILL)
    running.process.wait(60)
    assert running.process.returncode == 4
    assert running.process.communicate()[1] == "ycsbpy: all processes of the playground have ended\n"
    assert left() == []
    assert not statedir.list_playgrounds()


@pytest.mark.long
@pytest.mark.parametrize(
    ("installed", "version", "used"),
    [
        ((), [], "v8.5.0"),
        (("tikv:v7.5.1", "pd:v8.1.0"), [], "v7.5.1"),
        (("tikv:v7.5.1",), ["--version=8.1.0"], "v8.1.0"),
    ],
)
def test_auto_runs_tiups_servers_without_its_playground(state, monkeypatch, installed, version, used) -> None:
    monkeypatch.setenv("TIUP_HOME", str(state / "tiup-home"))
    tiup = make_tiup(state / "stand-ins")
    (state / "path").mkdir()
    (state / "path" / "tiup").write_text(f'#!/bin/sh\nexec "{tiup}" "$@"\n')
    (state / "path" / "tiup").chmod(0o755)
    monkeypatch.setenv("PATH", str(state / "path"), prepend=os.pathsep)
    for component in installed:
        subprocess.run([tiup, "install", component], check=True)
    ports = backend_flags("auto", state)[2:]
    failed = ycsbpy("playground", "v0.0.0", *ports)
    assert (failed.returncode, "unknown version" in failed.stderr) == (4, True), failed.stderr
    started = ycsbpy("playground", *version, *ports, "--kv", "1", "-d")
    assert started.returncode == 0, started.stderr
    with Playground.attach() as playground:
        topology = playground.topology
        programs = [psutil.Process(instance.pid).cmdline()[1] for instance in topology.instances]
    assert ycsbpy("playground", "stop").returncode == 0
    assert topology.backend == "binaries"
    assert programs == [str(tiup_home() / "components" / name / used / f"{name}-server") for name in ("pd", "tikv")]
    assert not (tiup_home() / "data").exists()  # where each of TiUP's playgrounds has a folder


@pytest.mark.release
def test_stores_that_leave_or_die_with_tiup(state: Path) -> None:
    running = Foreground(*backend_flags("tiup", state), "--kv", "4")
    running.until("PD Endpoints:")
    with Playground.attach() as playground:
        leaving, dying, *_ = playground.topology.stores
        assert playground.scale_in(store=leaving.store_id, wait_s=100) == f"{leaving.name} has left the cluster"
        os.kill(dying.pid, signal.SIGKILL)
        running.until(f"{dying.name} quit: signal: killed")
        assert until(lambda: [row.name for row in playground.display().rows if row.ended] == [dying.name])
        left = Left_of_living([row.pid for row in playground.display().rows if not row.ended])
    assert len(left()) == 3
    assert running.end() == (0, "")
    assert left() == []
    assert not [line for line in running.said if "receive command" in line]


@pytest.mark.release
def test_a_playground_with_tiup_starts_again(state: Path) -> None:
    flags = backend_flags("tiup", state)
    failed = ycsbpy("playground", "v0.0.0", *flags, "-T", "t1")
    assert (failed.returncode, "v0.0.0" in failed.stderr) == (4, True), failed.stderr
    assert list((tiup_home() / "data").glob("ycsbpy-*")) == []
    assert ycsbpy("playground", *flags, "--kv", "1", "-T", "t1", "-d").returncode == 0
    assert ycsbpy("playground", "scale-out").returncode == 0
    before = Left().addresses
    assert ycsbpy("playground", "stop").returncode == 0
    without_ports = flags[:2] + flags[6:]
    assert ycsbpy("playground", *without_ports, "--kv", "1", "-T", "t1", "-d").returncode == 0
    after = Left().addresses
    assert (after[0], len(after)) == (before[0], 3)
    assert ycsbpy("clean", "t1").returncode == 0
    assert list((tiup_home() / "data").glob("ycsbpy-*")) == []


def Left_of_living(pids: list[int]) -> Any:  # noqa: N802
    starts = {pid: reaper.start_time(pid) for pid in pids}
    return lambda: [pid for pid, start in starts.items() if reaper.start_time(pid) == start]


@pytest.mark.release
def test_two_at_once_and_which_is_meant(state: Path) -> None:
    one, two = Foreground("--backend", "minicluster", "--kv", "1", "--pd.port", str(free_port())), None
    one.until("PD Endpoints:")
    with Playground(kv=1, backend="minicluster", tag="second", pd_port=free_port()) as second:
        assert len({one.address for top in Left().topologies for one in top.instances}) == 4
        done = ycsbpy("playground", "display")
        assert done.returncode == 2
        assert "several playgrounds are running" in done.stderr
        assert ycsbpy("playground", "display", "-T", "second").returncode == 0
        with pytest.raises(UsageError, match="several playgrounds are running"):
            running_playground()
        with pytest.raises(ClusterError, match="the playground second is already running"):
            Playground(kv=1, tag="second", backend="minicluster").start()
        tags = [line.split()[0] for line in ycsbpy("playground", "ps").stdout.splitlines()[2:]]
        assert second.tag in tags
        assert len(tags) == 2
    assert one.end()[0] == 0
    assert two is None
    assert [home.tag for home in statedir.list_playgrounds()] == ["second"]
    assert "stopped" in ycsbpy("playground", "ps").stdout
    assert ycsbpy("clean", "--all").returncode == 0
    assert statedir.list_playgrounds() == []
    assert ycsbpy("clean", "second").returncode == 4


@pytest.mark.long
def test_one_that_was_killed_is_stale_and_can_be_cleaned(state: Path) -> None:
    data = state / "data"
    running = Foreground(*backend_flags("minicluster", state), "--kv", "1", "-T", "t1", "--data-dir", str(data))
    running.until("PD Endpoints:")
    (data / "own").write_text("the user's")
    left = Left()
    running.end(signal.SIGKILL)
    assert until(lambda: left.anything(folders=False) == [], 60)
    assert "stale" in ycsbpy("playground", "ps").stdout
    assert ycsbpy("playground", "display", "-T", "t1").stderr == (
        "ycsbpy: playground t1 is not running; its data exist (see ycsbpy playground ps)\n"
    )
    assert running_playground() is None
    assert ycsbpy("clean", "t1").returncode == 0
    assert [path.name for path in data.iterdir()] == ["own"]
    assert statedir.list_playgrounds() == []


@pytest.mark.release
@pytest.mark.parametrize("where", ["tag", "data-dir"])
def test_ports_and_stores_are_the_same_after_a_restart(state: Path, where: str) -> None:
    flags = backend_flags("binaries", state)
    own = ["-T", "t1"] if where == "tag" else ["--data-dir", str(state / "data")]
    assert ycsbpy("playground", *flags, *own, "--kv", "1", "-d").returncode == 0
    assert ycsbpy("playground", "scale-out").returncode == 0
    before = Left()
    assert ycsbpy("playground", "stop").returncode == 0
    assert before.anything(folders=False) == []
    without_ports = flags[:2] + flags[6:]
    with socket.create_server(("127.0.0.1", int(before.addresses[2].rpartition(":")[2]))):
        done = ycsbpy("playground", *without_ports, *own, "-d")
        assert (done.returncode, "the port of its last start: the port is in use" in done.stderr) == (4, True), (
            done.stderr
        )
    assert ycsbpy("playground", *without_ports, *own, "--kv", "1", "-d").returncode == 0
    after = Left()
    assert after.addresses == before.addresses
    assert len(after.addresses) == 3
    assert not set(after.pids) & set(before.pids)
    done = ycsbpy("playground", "--backend", "minicluster", *own)
    assert done.returncode == 4
    assert ycsbpy("playground", "stop").returncode == 0
    done = ycsbpy("playground", "--backend", "minicluster", *own)
    assert (done.returncode, "belong to a playground with backend binaries" in done.stderr) == (4, True), done.stderr
    names = {one.name for one in after.topologies[0].instances}
    assert names == {path.name for path in Path(after.topologies[0].data_dir).glob("*-*")}


@pytest.mark.release
def test_a_store_is_taken_out_and_the_rest_starts_again_with_its_data(state: Path) -> None:
    flags = backend_flags("minicluster", state)
    assert ycsbpy("playground", *flags, "-T", "t1", "--region-split-size", "64KB", "-d").returncode == 0
    load = ycsbpy("load", "-P", "workloada", "-p", "recordcount=300")
    assert load.returncode == 0, load.stderr
    with Playground.attach("t1") as playground:
        added = playground.scale_out(1)[0]
        leaving = playground.topology.stores[0]
        assert playground.scale_in(store=leaving.store_id, wait_s=100) == "tikv-0 has left the cluster"
        left = {one.name: (one.address, one.store_id) for one in playground.topology.stores}
        assert set(left) == {"tikv-1", "tikv-2", added.name}
        assert reaper.start_time(leaving.pid) != leaving.start
        assert not port_is_open(leaving.address)
        data = Path(playground.topology.data_dir)
    assert ycsbpy("playground", "stop").returncode == 0
    assert {path.name for path in data.glob("tikv-*")} == set(left)
    assert ycsbpy("playground", "--backend", "minicluster", "-T", "t1", "-d").returncode == 0
    with Playground.attach("t1") as playground:
        assert {one.name: (one.address, one.store_id) for one in playground.topology.stores} == left
    run = ycsbpy("run", "-P", "workloadc", "-p", "recordcount=300", "-p", "operationcount=300")
    assert run.returncode == 0, run.stderr
    assert "all successful" in run.stderr
    assert ycsbpy("clean", "t1").returncode == 0


@pytest.mark.long
def test_a_restart_adds_stores_only_if_asked(state: Path) -> None:
    flags = [*backend_flags("minicluster", state), "-T", "t1", "-d"]
    for more in (["--kv", "1"], []):
        assert ycsbpy("playground", *flags, *more).returncode == 0
        assert len(Playground.attach("t1").topology.stores) == 1
        assert ycsbpy("playground", "stop").returncode == 0
    for wanted, stores in (({}, 1), ({"kv": 3}, 3)):
        with Playground(backend="minicluster", tag="t1", **wanted) as playground:
            assert len(playground.topology.stores) == stores


def test_clean_ends_one_that_runs(state: Path) -> None:
    with contextlib.suppress(ClusterError):
        Playground(kv=1, backend="minicluster", tag="t1", pd_port=free_port()).start().keep()
    left = Left()
    done = ycsbpy("clean", "t1")
    assert (done.returncode, done.stderr) == (0, "")
    assert left.anything() == []


def test_from_a_program_it_goes_when_the_program_does(state: Path) -> None:
    source = (
        "import sys; from ycsbpy.cluster import Playground\n"
        f"p = Playground(kv=1, backend='minicluster', pd_port={free_port()}).start()\n"
        "print(p.tag, flush=True); sys.stdin.read()"
    )
    program = subprocess.Popen(
        [sys.executable, "-c", source], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=python_environment()
    )
    assert program.stdout is not None
    assert program.stdout.readline().strip().decode() == statedir.find_running_playground().tag
    left = Left()
    program.kill()
    program.communicate()
    assert until(lambda: left.anything() == [], 60), left.anything()


@pytest.mark.release
def test_invalid_calls(state: Path) -> None:
    with Playground(kv=1, backend="minicluster", pd_port=free_port()) as playground:
        home = statedir.find_running_playground(playground.tag)
        assert home.socket_path.stat().st_mode & 0o777 == 0o600
        with pytest.raises(UsageError, match="unknown playground command 'dance'"):
            playground._send_command("dance")
        with pytest.raises(UsageError, match="kv must be a number"):
            playground._send_command("scale-out", kv="x")
        with pytest.raises(UsageError, match="the number of stores to add must be at least 1, not 0"):
            playground.scale_out(0)

        with control._connect(home) as line:
            line.sendall(b"[]\n")
            assert b"invalid command" in line.recv(1000)
        targets = json.loads((home.path / "prometheus" / "targets.json").read_text())
        assert [one["labels"]["job"] for one in targets] == ["pd", "tikv"]
        assert targets[0]["targets"] == list(playground.endpoints)
    with pytest.raises(ClusterError, match="is not running"):
        playground.scale_out(1)
