"""Which folders a playground creates, reuses and deletes."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
from ycsbpy.databases.tikv.playground.ports import PortRegistry
from ycsbpy.databases.tikv.playground.topology import Instance, Role, Spec, Topology
from ycsbpy.errors import ClusterError
from ycsbpy.processes.child import ProcessSupervisor

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

BEFORE = Topology("t1", "tiup", instances=(Instance("tikv-0", Role.TIKV, 1),))


@pytest.fixture
def supervisor() -> Iterator[ProcessSupervisor]:
    with ProcessSupervisor() as supervisor:
        yield supervisor


def context(
    data: Path, supervisor: ProcessSupervisor, before: Topology | None = None, *, owns_data: bool = True
) -> ClusterLaunchContext:
    return ClusterLaunchContext(Spec(), supervisor, data, print, PortRegistry(data / "ports"), before, owns_data)


def test_a_first_start_takes_over_nothing(tmp_path: Path, supervisor: ProcessSupervisor) -> None:
    (tmp_path / "tikv-0").mkdir()
    with pytest.raises(ClusterError, match="already exists"):
        context(tmp_path, supervisor).create_folder("tikv-0")
    made = context(tmp_path, supervisor).create_folder("tikv-1")
    supervisor.close()
    assert not made.exists()


def test_a_second_start_finds_its_folders(tmp_path: Path, supervisor: ProcessSupervisor) -> None:
    for name in ("tikv-0", "tiup"):
        (tmp_path / name).mkdir()
        assert context(tmp_path, supervisor, BEFORE).create_folder(name) == tmp_path / name


def test_links_could_lead_out_of_the_data_folder(tmp_path: Path, supervisor: ProcessSupervisor) -> None:
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "tikv-0").symlink_to(tmp_path / "elsewhere")
    with pytest.raises(ClusterError, match="contains symbolic links"):
        context(tmp_path, supervisor, BEFORE).create_folder("tikv-0")
    (tmp_path / "tikv-0").unlink()
    (tmp_path / "tikv-0").mkdir()
    (tmp_path / "tikv-0" / "output.log").symlink_to(tmp_path / "file")
    with pytest.raises(ClusterError, match="contains symbolic links"):
        context(tmp_path, supervisor, BEFORE, owns_data=False).create_folder("tikv-0")


def test_a_store_that_leaves_loses_only_data_of_this_playground(tmp_path: Path, supervisor: ProcessSupervisor) -> None:
    store = tmp_path / "tikv-0"
    store.mkdir()
    context(tmp_path, supervisor, BEFORE, owns_data=False).remove_store_folder(store)
    assert store.exists()
    context(tmp_path, supervisor, BEFORE).remove_store_folder(store)
    assert not store.exists()


def test_a_folder_that_was_replaced_is_not_removed(tmp_path: Path, supervisor: ProcessSupervisor) -> None:
    made = context(tmp_path, supervisor).create_folder("tikv-0")
    made.rename(tmp_path / "old")
    made.mkdir()
    supervisor.close()
    assert made.exists()
