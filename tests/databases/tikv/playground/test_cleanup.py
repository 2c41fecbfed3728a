"""``stop_and_remove_cluster`` removes what a playground created, and nothing else."""

from __future__ import annotations

import asyncio
import json
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from ycsbpy.databases.tikv.playground import statedir
from ycsbpy.databases.tikv.playground.cleanup import stop_and_remove_cluster
from ycsbpy.databases.tikv.playground.host import DATA_LOCK, Host, PipesToParentProcess, _lock_data_dir
from ycsbpy.databases.tikv.playground.marker_file import TOPOLOGY_FILE_NAME, read_data_dir_topology
from ycsbpy.databases.tikv.playground.topology import Instance, Phase, Role, Spec, Topology
from ycsbpy.errors import ClusterError
from ycsbpy.processes.child import ProcessSupervisor

if TYPE_CHECKING:
    from pathlib import Path

STOPPED = Topology(
    "t1",
    "minicluster",
    Phase.STOPPED,
    keeps_data=True,
    data_id="4711",
    owns_data=True,
    instances=(Instance("pd-0", Role.PD, 1), Instance("tikv-0", Role.TIKV, 2)),
)


@pytest.fixture
def data(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A project folder that contains a playground's data folder. Both also contain files of the user."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    data = tmp_path / "project" / "data"
    for name in ("pd-0", "tikv-0", "tikv-9", "../lib-2"):
        (data / name).mkdir(parents=True)
        (data / name / "file").touch()
    return data


def stopped(data: Path, state: Topology = STOPPED, marker: object = STOPPED.to_json()) -> statedir.PlaygroundDir:
    """A playground that has stopped, with its data in ``data``."""
    home = statedir.create_playground_dir(Spec(tag="t1"))
    home.write_topology(replace(state, data_dir=str(data)))
    (data / TOPOLOGY_FILE_NAME).write_text(json.dumps(marker))
    return home


def files(folder: Path) -> set[str]:
    return {str(path.relative_to(folder)) for path in folder.rglob("file")}


def test_its_own_folders_go_and_others_stay(data: Path) -> None:
    stop_and_remove_cluster(stopped(data), print)
    assert files(data.parent) == {"data/tikv-9/file", "lib-2/file"}
    assert not (data / TOPOLOGY_FILE_NAME).exists()
    assert statedir.list_playgrounds() == []


@pytest.mark.parametrize("name", ["../lib-2", "..", "/tmp", "store", "tikv-", "pd-0", "tikv-0/..", ""])
def test_a_name_that_no_process_has_is_refused(name: str, data: Path) -> None:
    marker = STOPPED.to_json()
    marker["instances"][1]["name"] = name
    home = stopped(data, marker=marker)
    with pytest.raises(ClusterError, match=r"playground\.json cannot be used: .* is not the name of a tikv process"):
        read_data_dir_topology(data)
    said: list[str] = []
    stop_and_remove_cluster(home, said.append)
    assert files(data.parent) == {f"data/{one}/file" for one in ("pd-0", "tikv-0", "tikv-9")} | {"lib-2/file"}
    assert any("were kept" in line for line in said)


@pytest.mark.parametrize(
    "state", [replace(STOPPED, owns_data=False), replace(STOPPED, data_id="12"), replace(STOPPED, data_id="")]
)
def test_data_of_another_playground_are_kept(state: Topology, data: Path) -> None:
    said: list[str] = []
    stop_and_remove_cluster(stopped(data, state), said.append)
    assert len(files(data)) == 3
    assert f"Data in {data} were kept: playground t1 did not create them" in said


def test_data_that_another_playground_uses_are_kept(data: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.databases.tikv.playground.statedir.LOCK_TRIES", 1)
    said: list[str] = []
    with _lock_data_dir(data):
        stop_and_remove_cluster(stopped(data), said.append)
    assert len(files(data)) == 3
    assert (data / TOPOLOGY_FILE_NAME).exists()
    assert f"Data in {data} were kept: another playground uses them" in said


def test_links_are_not_followed(data: Path) -> None:
    elsewhere = data.parent / "lib-2"
    (data / "tikv-0" / "file").unlink()
    (data / "tikv-0").rmdir()
    (data / "tikv-0").symlink_to(elsewhere)
    (data / "pd-0" / "link").symlink_to(elsewhere)
    stop_and_remove_cluster(stopped(data), print)
    assert files(data.parent) == {"data/tikv-9/file", "lib-2/file"}


@pytest.mark.parametrize("text", ["{", "[]", "null", "// the user's own\n{}"])
def test_a_file_of_the_same_name_that_is_not_ours_is_left(text: str, data: Path) -> None:
    (data / TOPOLOGY_FILE_NAME).write_text(text)
    with pytest.raises(ClusterError, match=r"playground\.json cannot be used"):
        read_data_dir_topology(data)
    assert (data / TOPOLOGY_FILE_NAME).read_text() == text


def test_a_start_that_fails_keeps_data_whose_state_is_lost(data: Path) -> None:
    home = statedir.create_playground_dir(Spec(tag="t1"))
    home.data_dir.mkdir()
    (home.data_dir / TOPOLOGY_FILE_NAME).write_text(json.dumps(STOPPED.to_json()))
    (home.path / "state.json").write_text("{")
    with ProcessSupervisor() as supervisor:
        Host(Spec(tag="t1"), home, print, PipesToParentProcess())._prepare_data_dir(supervisor)
    assert (home.data_dir / TOPOLOGY_FILE_NAME).exists()


def test_files_of_an_interrupted_first_start_are_named_and_kept(data: Path) -> None:
    home = statedir.create_playground_dir(Spec(tag="t1"))
    (home.data_dir / "pd-0").mkdir(parents=True)
    with ProcessSupervisor() as supervisor, pytest.raises(ClusterError, match="remove them with: ycsbpy clean t1"):
        Host(Spec(tag="t1"), home, print, PipesToParentProcess())._prepare_data_dir(supervisor)
    assert (home.data_dir / "pd-0").exists()


def test_data_are_locked_until_the_processes_have_ended(data: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    locked = []

    async def start(*_: object) -> None:
        raise ClusterError("no start")

    async def end(*_: object) -> None:
        locked.append(statedir.PlaygroundDir(data, DATA_LOCK).is_running())

    monkeypatch.setattr(Host, "_start_cluster", start)
    monkeypatch.setattr(Host, "_stop_cluster", end)
    host = Host(Spec(tag="t1"), statedir.create_playground_dir(Spec(tag="t1")), print, PipesToParentProcess())
    with ProcessSupervisor() as supervisor, pytest.raises(ClusterError, match="no start"):
        asyncio.run(host._run_cluster(supervisor, None, data))
    assert locked == [True]


def test_two_playgrounds_cannot_share_a_data_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ycsbpy.databases.tikv.playground.statedir.LOCK_TRIES", 1)
    second = _lock_data_dir(tmp_path)
    with _lock_data_dir(tmp_path), pytest.raises(ClusterError, match="in use by another playground"):
        second.__enter__()
