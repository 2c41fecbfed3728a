"""Removing stores: PD moves their Regions, then their processes are stopped and their folders deleted."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING, Any, cast

import pytest

from ycsbpy.databases.tikv.observe.pd_http import StoreView
from ycsbpy.databases.tikv.playground.backends import local_processes
from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
from ycsbpy.databases.tikv.playground.backends.local_processes import (
    LaunchSpec,
    ProcessBackend,
    describe_exit_status,
    environment_without_proxies,
)
from ycsbpy.databases.tikv.playground.marker_file import read_data_dir_topology, write_data_dir_topology
from ycsbpy.databases.tikv.playground.topology import Role, Spec, Topology
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from ycsbpy.databases.tikv.playground.server_config import ServerFolderAndPorts


class Pd:
    """A PD that answers the calls of a backend."""

    views: dict[int, StoreView]
    refuses = ""

    def __init__(self, _endpoints: object) -> None:
        pass

    def healthy(self) -> bool:
        return True

    def leaderless(self) -> int:
        return 0

    def stores(self) -> list[StoreView]:
        return [view for view in self.views.values() if view.state != "Tombstone"]

    def store(self, store_id: int) -> StoreView:
        return self.views[store_id]

    def delete_store(self, store_id: int) -> None:
        if self.refuses:
            raise ClusterError(self.refuses)
        self._state(store_id, "Offline")

    @classmethod
    def _state(cls, store_id: int, state: str) -> None:
        cls.views[store_id] = replace(cls.views[store_id], state=state)


class FakeChild:
    """A process that runs until it is stopped."""

    def __init__(self, pid: int, log: Path) -> None:
        self.pid, self.log, self.returncode = pid, log, cast("int | None", None)

    def request_stop(self) -> None:
        pass

    def stop(self, _grace_s: float = 5.0) -> int:
        self.returncode = self.returncode or 0
        return self.returncode

    def kill(self) -> int:
        return self.stop()


class FakeSupervisor:
    """Creates children without processes."""

    def __init__(self) -> None:
        self.children: dict[str, FakeChild] = {}
        self.removed_on_exit: set[str] = set()
        self.at_start: Callable[[], object] = lambda: None

    def start(self, name: str, _command: object, log: Path, **_more: object) -> FakeChild:
        self.at_start()
        self.children[name] = FakeChild(2**22 + len(self.children) + 1, log)
        return self.children[name]

    def remove_on_exit(self, path: Path) -> None:
        self.removed_on_exit.add(path.name)

    def untrack(self, _child: object) -> None:
        pass


class Ports:
    """The usual ports, in order."""

    def __init__(self) -> None:
        self.given = 0

    def reserve(self, _what: str, _host: str, usual: int, *, previous: int = 0, **_more: object) -> int:
        self.given += 1
        return previous or usual + self.given


class Backend(ProcessBackend):
    name = "test"
    new_store_is = "Up"

    def _pd_launch_spec(self, layout: ServerFolderAndPorts) -> LaunchSpec:
        return LaunchSpec(["pd"], "", {})

    def _tikv_launch_spec(self, layout: ServerFolderAndPorts) -> LaunchSpec:
        if self.new_store_is:
            known = next((view for view in Pd.views.values() if view.address == layout.address), None)
            new = StoreView(len(Pd.views) + 1, layout.address, "", self.new_store_is, 0, 0)
            Pd.views[(known or new).id] = replace(known or new, started_at=int(time.time()) + 60)
        return LaunchSpec(["store"], "", {})


@pytest.fixture
def made(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[Backend, FakeSupervisor, list[str]]:
    monkeypatch.setattr(local_processes, "PdHttp", Pd)
    Pd.views, Pd.refuses = {}, ""
    said: list[str] = []
    supervisor: Any = FakeSupervisor()
    ports: Any = Ports()
    backend = Backend(ClusterLaunchContext(Spec(kv=2), supervisor, tmp_path, said.append, ports))
    backend.start()
    return backend, supervisor, said


def test_scale_in(made: tuple[Backend, FakeSupervisor, list[str]], tmp_path: Path) -> None:
    backend, supervisor, said = made
    leaving = backend.instances()[1]
    assert backend.scale_in(leaving) == "tikv will be stop when tombstone"
    backend.handle_process_exits()
    assert len(backend.instances()) == 3
    Pd._state(leaving.store_id, "Tombstone")
    backend.handle_process_exits()
    assert [one.name for one in backend.instances()] == ["pd-0", "tikv-1"]
    assert said[-1] == f"stop tombstone tikv {leaving.address}"
    assert supervisor.children["tikv-0"].returncode == 0
    assert sorted(path.name for path in tmp_path.iterdir()) == ["pd-0", "tikv-1"]
    assert backend.scale_out(1)[0].name == "tikv-2"  # a name is never used again


def started(data: Path, backend: Backend) -> Topology:
    """The playground after its first start, as its host writes it."""
    topology = Topology("t1", "test", instances=tuple(backend.instances()))
    write_data_dir_topology(data, topology)
    return topology


def names(data: Path) -> list[str]:
    topology = read_data_dir_topology(data)
    assert topology is not None
    return [instance.name for instance in topology.instances]


def start_again(data: Path, before: Topology, kv: int) -> tuple[Backend, FakeSupervisor, list[str]]:
    supervisor: Any = FakeSupervisor()
    ports: Any = Ports()
    said: list[str] = []
    backend = Backend(ClusterLaunchContext(Spec(kv=kv, wait_s=0), supervisor, data, said.append, ports, before))
    backend.start()
    return backend, supervisor, said


def test_a_restart_goes_on_removing_a_store(made: tuple[Backend, FakeSupervisor, list[str]], tmp_path: Path) -> None:
    leaving = made[0].instances()[1]
    made[0].scale_in(leaving)
    before = started(tmp_path, made[0])

    backend, supervisor, said = start_again(tmp_path, before, kv=1)
    assert "tikv-0 is still being removed" in said
    assert [one.leaving for one in backend.instances()] == [False, True, False]
    backend.handle_process_exits()
    assert [one.name for one in backend.instances()] == ["pd-0", "tikv-0", "tikv-1"]  # PD still moves its Regions
    assert supervisor.children["tikv-0"].returncode is None
    Pd._state(leaving.store_id, "Tombstone")

    backend, supervisor, said = start_again(tmp_path, started(tmp_path, backend), kv=2)
    assert [one.name for one in backend.instances()] == ["pd-0", "tikv-1", "tikv-2"]
    assert "tikv-0 has left the cluster" in said
    assert sorted(path.name for path in tmp_path.glob("*-*")) == ["pd-0", "tikv-1", "tikv-2"]


def test_a_restarted_store_must_join_again(made: tuple[Backend, FakeSupervisor, list[str]]) -> None:
    backend, _, _ = made
    store = backend.instances()[1]
    Pd.views[store.store_id] = replace(Pd.views[store.store_id], started_at=1)  # it has run for a while
    backend._context = replace(backend._context, cluster_spec=Spec(wait_s=0))
    backend.new_store_is = ""
    with pytest.raises(ClusterError, match="not every store is Up"):
        backend.restart_store(store, 0.0)
    backend.new_store_is = "Up"
    assert backend.restart_store(store, 0.0).store_id == store.store_id


def test_only_a_first_start_removes_its_folders(
    made: tuple[Backend, FakeSupervisor, list[str]], tmp_path: Path
) -> None:
    backend, first, _ = made
    assert first.removed_on_exit == {"pd-0", "tikv-0", "tikv-1"}
    before = started(tmp_path, backend)
    supervisor: Any = FakeSupervisor()
    ports: Any = Ports()
    context = ClusterLaunchContext(Spec(kv=3, wait_s=0), supervisor, tmp_path, print, ports, before)
    again = Backend(context)
    again.new_store_is = "Disconnected"
    with pytest.raises(ClusterError, match="not every store is Up"):
        again.start()
    assert supervisor.removed_on_exit == set()
    assert names(tmp_path) == ["pd-0", "tikv-0", "tikv-1", "tikv-2"]  # the next start includes the new store


@pytest.mark.parametrize(
    ("state", "stopping", "kept"), [("", False, False), ("Disconnected", False, True), ("", True, True)]
)
def test_a_new_store_that_may_have_joined_is_kept(
    made: tuple[Backend, FakeSupervisor, list[str]], tmp_path: Path, state: str, stopping: bool, kept: bool
) -> None:
    backend, supervisor, _ = made
    started(tmp_path, backend)
    backend._context = replace(backend._context, cluster_spec=Spec(wait_s=0))
    backend.new_store_is = state
    if stopping:
        supervisor.at_start = backend._context.stopping.set
    with pytest.raises(ClusterError, match="only 0 of 1 new stores joined"):
        backend.scale_out(1)
    assert (tmp_path / "tikv-2").exists() == kept
    assert "tikv-2" not in supervisor.removed_on_exit
    assert names(tmp_path)[-1] == "tikv-2"


def test_pd_refuses(made: tuple[Backend, FakeSupervisor, list[str]]) -> None:
    backend, _, _ = made
    Pd.refuses = "PD at x: too few stores"
    with pytest.raises(ClusterError, match="too few stores"):
        backend.scale_in(backend.instances()[1])
    with pytest.raises(ClusterError, match="pd-0 is not a store"):
        backend.scale_in(backend.instances()[0])


def test_what_ends_is_reported_once(made: tuple[Backend, FakeSupervisor, list[str]]) -> None:
    backend, supervisor, said = made
    supervisor.children["tikv-1"].returncode = -9
    backend.handle_process_exits()
    backend.handle_process_exits()
    assert said.count("tikv-1 quit: signal 9") == 1
    assert [one.ended for one in backend.instances() if one.role is Role.TIKV] == ["", "signal 9"]


def test_words_and_environments(monkeypatch: pytest.MonkeyPatch) -> None:
    assert (describe_exit_status(-9), describe_exit_status(3)) == ("signal 9", "exit status 3")
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy:1")
    monkeypatch.setenv("http_proxy", "http://proxy:1")
    assert not {"HTTPS_PROXY", "http_proxy"} & set(environment_without_proxies())
