"""The choice of a backend: ``auto`` prefers real servers, and never runs ``tiup playground``.

If the user names one, no other is used.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ycsbpy.databases.tikv.playground.backends import choose_backend
from ycsbpy.databases.tikv.playground.topology import Spec
from ycsbpy.errors import ClusterError, UsageError

TIUP = ("tiup",)
SERVERS = ("pd-server", "tikv-server")


@pytest.fixture
def programs(tmp_path: Path) -> Path:
    """A folder with the three programs. They only print a version."""
    folder = tmp_path / "programs"
    folder.mkdir()
    for name in (*TIUP, *SERVERS):
        path = folder / name
        path.write_text("#!/bin/sh\necho 1.16.5 tiup\n")
        path.chmod(0o755)
    return folder


@pytest.mark.parametrize(
    ("in_path", "flags", "taken"),
    [
        ((), {}, "minicluster"),
        (SERVERS, {}, "binaries"),
        (("pd-server",), {}, "minicluster"),
        (TIUP, {}, "binaries"),
        ((*TIUP, *SERVERS), {}, "binaries"),
        (TIUP, {"version": "v8.5.0", "data_dir": "data"}, "binaries"),
        ((*TIUP, *SERVERS), {"version": "v8.5.0"}, "binaries"),
        ((*TIUP, *SERVERS), {"bin_dir": ""}, "binaries"),
        ((), {"bin_dir": ""}, "binaries"),
        ((), {"tiup": "tiup"}, "binaries"),
        ((), {"pd_binpath": "pd-server", "kv_binpath": "tikv-server"}, "binaries"),
        (TIUP, {"pd_binpath": "pd-server", "kv_binpath": "tikv-server"}, "binaries"),
        (TIUP, {"kv_binpath": "tikv-server"}, "binaries"),
        (SERVERS, {"kv_binpath": "tikv-server"}, "binaries"),
        ((*TIUP, *SERVERS), {"version": "v8.5.0", "kv_binpath": "tikv-server"}, "binaries"),
    ],
)
def test_what_auto_takes(
    in_path: tuple[str, ...], flags: dict[str, str], taken: str, programs: Path, tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:  # fmt: skip
    name, why = choose_backend(spec(in_path, flags, programs, tmp_path, monkeypatch))
    assert name == taken
    assert why


@pytest.mark.parametrize(
    ("in_path", "flags", "message"),
    [
        (SERVERS, {"version": "v8.5.0"}, "--version: .*: no tiup in PATH"),
        ((*TIUP, *SERVERS), {"bin_dir": "elsewhere"}, "--bin-dir: .*: no pd-server and no tikv-server in .*/elsewhere"),
        ((), {"kv_binpath": "tikv-server"}, "--kv.binpath: .*: no pd-server and no tiup in PATH"),
    ],
)
def test_a_real_one_that_was_asked_for_is_not_replaced_by_the_embedded_one(
    in_path: tuple[str, ...], flags: dict[str, str], message: str, programs: Path, tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:  # fmt: skip
    with pytest.raises(ClusterError, match=message):
        choose_backend(spec(in_path, flags, programs, tmp_path, monkeypatch))


@pytest.mark.parametrize("flags", [{"backend": "minicluster"}, {"bin_dir": Path("bin")}])
def test_a_version_is_not_ignored(flags) -> None:
    with pytest.raises(UsageError, match="version"):
        choose_backend(Spec(version="v8.5.0", **flags))


def test_tiups_playground_runs_only_on_request(programs, tmp_path, monkeypatch) -> None:
    assert choose_backend(replace(spec(TIUP, {}, programs, tmp_path, monkeypatch), backend="tiup"))[0] == "tiup"


def spec(
    in_path: tuple[str, ...], flags: dict[str, str], programs: Path, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> Spec:
    """The flags, with files in ``programs``, and a PATH that contains only ``in_path``."""
    path = folder / "path"
    path.mkdir()
    for name in in_path:
        (path / name).symlink_to(programs / name)
    monkeypatch.setenv("PATH", str(path))
    given: dict[str, Any] = {
        name: value if name == "version" else str(programs / value) if name == "tiup" else programs / value
        for name, value in flags.items()
    }
    return Spec(**given)
