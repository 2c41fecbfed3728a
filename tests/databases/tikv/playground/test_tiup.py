"""The output and the arguments of TiUP, for its releases of 2023 and 2025."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, cast

import pytest
from processes import until

from ycsbpy.databases.tikv.observe.pd_http import StoreView
from ycsbpy.databases.tikv.playground import statedir
from ycsbpy.databases.tikv.playground.backends import tiup
from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
from ycsbpy.databases.tikv.playground.backends.tiup import (
    TiupBackend,
    _guess_store_addresses,
    _read_command_line_flags,
    build_tiup_request_body,
    extract_unread_output_lines,
    parse_endpoints,
    parse_process_table,
)
from ycsbpy.databases.tikv.playground.ports import PortRegistry
from ycsbpy.databases.tikv.playground.topology import Instance, Role, Spec
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.processes import reaper
from ycsbpy.processes.child import ProcessSupervisor

if TYPE_CHECKING:
    from pathlib import Path


def test_endpoints() -> None:
    assert parse_endpoints("Start pd instance:v7.1.0\nStart tikv instance:v7.1.0\n") == ()
    assert parse_endpoints("x\nPD Endpoints:   127.0.0.1:2379\nGrafana: …\n") == ("127.0.0.1:2379",)
    assert parse_endpoints("\x1b]0;TiUP Playground: t\x07\x1b[1mPD Endpoints:   \x1b[0ma:1,b:2\n") == ("a:1", "b:2")


def test_what_tiup_says_is_passed_on_line_by_line() -> None:
    said = "\x1b]0;TiUP Playground: t\x07Start pd instance: v9\r\ndownload 1 %\rdownload 100 %\n\nGrafana: x\nStart ti"
    lines, read_to = extract_unread_output_lines(said, 0)
    assert lines == ["Start pd instance: v9", "download 100 %"]
    assert extract_unread_output_lines(said, read_to) == ([], read_to)
    whole = said + "kv instance: v9\nPD Endpoints:   127.0.0.1:1\nreceive command: display\n"
    assert extract_unread_output_lines(whole, read_to) == (["Start tikv instance: v9"], len(whole))


def test_display() -> None:
    text = "Pid    Role  Uptime\n---    ----  ------\n84518  pd    35m22.929404512s\n84519  tikv  exit status 1\n"
    assert parse_process_table(text) == [(84518, "pd", "35m22.929404512s"), (84519, "tikv", "exit status 1")]
    assert parse_process_table("no playground running") == []


def test_commands() -> None:
    assert build_tiup_request_body("scale-out", ComponentID="tikv", Num=1) == {
        "CommandType": "scale-out", "PID": 0, "ComponentID": "tikv", "Num": 1,
    }  # fmt: skip


def test_stores_without_a_command_line_are_matched_in_order() -> None:
    found = {pid: Instance(f"tikv-{pid}", Role.TIKV, pid) for pid in (5, 6)} | {
        4: Instance("tikv-0", Role.TIKV, 4, address="a:1", store_id=1)
    }
    views = [
        StoreView(9, "c:1", "", "Up", 0, 0),
        StoreView(1, "a:1", "", "Up", 0, 0),
        StoreView(4, "b:1", "", "Up", 0, 0),
    ]
    matched = _guess_store_addresses(found, views)
    assert {pid: one.store_id for pid, one in matched.items()} == {5: 4, 6: 9, 4: 1}


@pytest.mark.parametrize("proc", [True, False])
@pytest.mark.skipif(shutil.which("ps") is None, reason="needs ps (Debian has it in procps)")
def test_flags_of_a_process(proc: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    if not proc:  # as on macOS
        monkeypatch.setattr(reaper, "PROC", tmp_path)
    command = [sys.executable, "-c", "input()", "--addr=127.0.0.1:20160", "--data-dir=/a b/tikv-0/data"]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as child:
        assert until(
            lambda: bool(_read_command_line_flags(child.pid))
        )  # the system shows them a moment after the start
        assert _read_command_line_flags(child.pid) == {"--addr": "127.0.0.1:20160", "--data-dir": "/a b/tikv-0/data"}
        child.kill()
    assert _read_command_line_flags(child.pid) == {}


@pytest.fixture
def backend(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> TiupBackend:
    """The backend of a playground with a tag. TiUP does not run."""
    monkeypatch.setenv("TIUP_HOME", str(tmp_path / "tiup"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    statedir.create_playground_dir(Spec(tag="t1"))
    monkeypatch.setattr(statedir, "LOCK_TRIES", 1)
    spec = Spec(tag="t1", tiup=sys.executable)
    return TiupBackend(
        ClusterLaunchContext(spec, ProcessSupervisor(), tmp_path, print, PortRegistry(tmp_path / "ports.json"))
    )


@pytest.mark.parametrize("session", [12, 0])  # in a container, it is 0 for processes that were started outside
def test_the_processes_of_another_tiup_are_not_taken_over(
    session: int, backend: TiupBackend, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "getsid", lambda _pid: session)
    monkeypatch.setattr(backend, "_child", SimpleNamespace(pid=13))
    monkeypatch.setattr(tiup, "PdHttp", lambda _endpoints: SimpleNamespace(stores=list))
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as other:
        table = f"Pid  Role  Uptime\n---  ----  ------\n{other.pid}  tikv  1m2.5s\n"
        monkeypatch.setattr(backend, "_post_command", lambda _body: table)
        with pytest.raises(ClusterError, match="port for commands is used by another TiUP playground"):
            backend._refresh_instances()
        other.kill()
    assert backend._watched_pids == set()
    assert cast("Any", backend)._instances == {}


def test_the_start_ends_when_a_store_has_ended(backend: TiupBackend, tmp_path: Path) -> None:
    log = tmp_path / "output.log"
    log.write_text(
        "PD Endpoints:   127.0.0.1:1\n\x1b[31mtikv-0 quit: exit status 1\n\x1b[0m[INFO] starting\n"
        "[FATAL] can't disable ttl\n\x1b[33m...\ncheck detail log from: /data/tikv-0/tikv.log\n\x1b[0m"
    )
    cast("Any", backend)._child = SimpleNamespace(log=log, returncode=None)
    with pytest.raises(ClusterError, match=r"^tikv-0 ended \(exit status 1\).* \[FATAL\] can't disable ttl$"):
        backend._wait_until(lambda: False, float("inf"), "")
    backend._command_output_offset = len(log.read_text())
    with pytest.raises(ClusterError, match="too late"):
        backend._wait_until(lambda: False, 0, "too late")


def test_only_one_starts_at_a_time(backend: TiupBackend) -> None:
    with tiup._startup_lock(), pytest.raises(ClusterError, match="start this one when the other is ready"):
        backend.start()


def test_all_stores_that_have_data_start_again(backend: TiupBackend, tmp_path: Path) -> None:
    for number in range(5):
        (tmp_path / "tiup" / "data" / "ycsbpy-t1" / f"tikv-{number}").mkdir(parents=True)
    command = backend._build_command_line(tmp_path)
    assert command[command.index("--kv") + 1] == "5"


def test_stores_stay_if_the_playground_could_not_start_again_without_them(backend: TiupBackend) -> None:
    with pytest.raises(NotSupportedError, match="only be removed from a TiUP playground without --tag"):
        backend.scale_in(Instance("tikv-0", Role.TIKV, 1))
