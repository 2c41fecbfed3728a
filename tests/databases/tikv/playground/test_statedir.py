"""The folders of playgrounds: locks, contents and invalid names."""

from __future__ import annotations

from pathlib import Path

import pytest

from ycsbpy.databases.tikv.playground import statedir
from ycsbpy.databases.tikv.playground.topology import Spec, Topology
from ycsbpy.errors import ClusterError, UsageError


@pytest.fixture(autouse=True)
def state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


def test_where_xdg_says(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert statedir.playgrounds_root() == tmp_path / "ycsbpy" / "playgrounds"
    monkeypatch.setenv("XDG_STATE_HOME", "not/absolute")
    assert statedir.playgrounds_root() == Path.home() / ".local" / "state" / "ycsbpy" / "playgrounds"


def test_an_owner_is_the_only_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(statedir, "LOCK_TRIES", 2)
    home = statedir.create_playground_dir(Spec(tag="t1"))
    assert home.path.stat().st_mode & 0o777 == 0o700
    assert not home.is_running()
    with home.lock():
        assert home.is_running()
        assert statedir.find_running_playground() == statedir.find_running_playground("t1") == home
        home.write_topology(statedir.with_current_process_identity(Topology("t1", "minicluster")))
        assert (home.path / "state.json").stat().st_mode & 0o777 == 0o600
        with pytest.raises(statedir.AlreadyRunningError):
            statedir.create_playground_dir(Spec(tag="t1"))
        home.remove_if_dead()
        assert home.path.exists()
    assert not home.is_running()
    found = home.read_topology()
    assert found is not None
    assert found.boot_id == statedir.boot_id()
    home.remove_if_dead()
    assert statedir.list_playgrounds() == []


def test_which_one() -> None:
    with pytest.raises(ClusterError, match="no playground is running"):
        statedir.find_running_playground()
    with pytest.raises(ClusterError, match="playground t1 is not running"):
        statedir.find_running_playground("t1")
    statedir.create_playground_dir(Spec(tag="killed"))
    with pytest.raises(
        ClusterError, match=r"playground killed is not running; its data exist \(see ycsbpy playground ps\)"
    ):
        statedir.find_running_playground("killed")
    with pytest.raises(ClusterError, match=r"no playground is running; data exist for killed \(see ycsbpy play"):
        statedir.find_running_playground()
    one, two = statedir.create_playground_dir(Spec(tag="a")), statedir.create_playground_dir(Spec())
    assert len(two.tag) == 7
    with one.lock(), two.lock(), pytest.raises(UsageError, match=r"several playgrounds are running \("):
        statedir.find_running_playground()


@pytest.mark.parametrize("tag", ["..", "a/b", ".hidden", "a b", "x" * 65, "-d", "a\n"])
def test_invalid_names(tag: str) -> None:
    with pytest.raises(UsageError, match="a tag has"):
        statedir.create_playground_dir(Spec(tag=tag))
    assert not statedir.playgrounds_root().exists()


@pytest.mark.parametrize("text", ["", "{", "[]", "null", '{"tag": 1}'])
def test_an_unreadable_state_is_ignored(text: str) -> None:
    home = statedir.create_playground_dir(Spec(tag="t1"))
    (home.path / "state.json").write_text(text)
    assert home.read_topology() is None


def test_a_file_is_replaced_or_left(tmp_path: Path) -> None:
    path = tmp_path / "f"
    statedir.write_state_file(path, "1")
    with pytest.raises(TypeError):
        statedir.write_state_file(path, 2)  # type: ignore[arg-type]
    assert path.read_text() == "1"
    assert [one.name for one in tmp_path.iterdir()] == ["f"]
