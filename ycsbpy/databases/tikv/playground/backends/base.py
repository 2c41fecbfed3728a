"""The interface of backends: classes that start, scale and stop a local TiKV cluster, for example with TiUP.

- A backend's methods block, and are called one at a time. Only ``stop`` may be called during another method, which may
  then fail.
- A backend must start servers with ``ClusterLaunchContext.supervisor``. That object tracks child processes, and kills
  any that are left at shutdown.
- A backend does not check the cluster's health. Health checks query PD, so they work for any cluster.
"""

from __future__ import annotations

import shutil
import threading
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Protocol

from ycsbpy.databases.tikv.playground.marker_file import TOPOLOGY_FILE_NAME
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from ycsbpy.databases.tikv.playground.ports import PortRegistry
    from ycsbpy.databases.tikv.playground.topology import Instance, Spec, Topology
    from ycsbpy.processes.child import ProcessSupervisor


@dataclass(frozen=True, slots=True)
class BackendAvailability:
    """Whether a backend can be used on this machine, and the reason in one line."""

    available: bool
    reason: str


@dataclass(frozen=True)
class ClusterLaunchContext:
    """The settings and services that a backend needs to launch a local TiKV cluster (a playground).

    - ``data_dir``: the existing folder for the servers' files.
    - ``notify``: shows a message to the user.
    - ``previous_topology``: the servers of the last start, whose ports are reused; ``None`` at the first start.
    - ``may_delete_store_data``: whether this playground created the data, and so may delete a store's folder.
    - ``stopping``: set when shutdown is requested. Code that waits must check it.
    """

    cluster_spec: Spec
    supervisor: ProcessSupervisor
    data_dir: Path
    notify: Callable[[str], None]
    ports: PortRegistry
    previous_topology: Topology | None = None
    may_delete_store_data: bool = True
    stopping: threading.Event = field(default_factory=threading.Event)

    def create_folder(self, name: str) -> Path:
        """Create a subfolder such as ``tikv-0`` in the local cluster's data folder, and return its path.

        The subfolder is removed if the cluster's first start fails. Raises ``ClusterError`` if it cannot be created, is
        a symbolic link, or does not belong to this cluster.
        """
        path = self.data_dir / name
        previous = self.previous_topology
        known = previous is not None and name in {previous.backend, *(instance.name for instance in previous.instances)}
        try:
            path.mkdir(mode=0o700)
        except FileExistsError:
            if not known:
                raise ClusterError(f"{path} already exists and does not belong to this playground") from None
            if path.is_symlink() or (
                not self.may_delete_store_data and any(entry.is_symlink() for entry in path.rglob("*"))
            ):
                raise ClusterError(
                    f"{path} contains symbolic links, which could point outside the data folder"
                ) from None
        except OSError as error:
            raise ClusterError(f"cannot write in {self.data_dir}: {error.strerror}") from None
        else:
            if not (self.data_dir / TOPOLOGY_FILE_NAME).exists():
                self.supervisor.remove_on_exit(path)
        return path

    def remove_store_folder(self, folder: Path) -> None:
        """Remove the folder of a TiKV store that has left the local cluster. Data that this cluster did not create are
        kept."""
        if self.may_delete_store_data:
            shutil.rmtree(folder, ignore_errors=True)
        else:
            self.notify(f"{folder} was kept: this playground did not create the data in {self.data_dir}")


class Backend(Protocol):
    """The interface for running a local TiKV cluster. All methods except ``stop`` raise ``ClusterError`` if they
    fail."""

    name: str

    @property
    def endpoints(self) -> tuple[str, ...]:
        """PD's addresses (host:port), available after ``start``."""

    def start(self) -> None:
        """Start PD and the stores, and return when every store is Up and every Region has a leader.

        If it fails, the caller must still call ``stop``.
        """

    def scale_out(self, store_count: int) -> Sequence[Instance]:
        """Add ``store_count`` TiKV stores to the cluster, and return them when they are Up.

        Raises ``ClusterError`` if not all of them join; the message says how many did. Stores that PD has registered
        stay in the cluster. The unregistered stores are removed, unless the cluster is already stopping.
        """

    def scale_in(self, instance: Instance) -> str:
        """Begin removing a TiKV store, and return a status message in TiUP's wording. PD first moves the store's
        Regions away.

        Raises ``ClusterError`` if PD refuses, for example because too few stores would remain. Raises
        ``NotSupportedError`` for a persistent TiUP cluster, because TiUP cannot restart a cluster from which a store
        was removed.
        """

    def restart_store(self, instance: Instance, down_s: float) -> Instance:
        """Kill a store to simulate a crash, restart it with its data after ``down_s`` seconds, and wait until it is Up.

        Raises ``NotSupportedError`` if the backend cannot restart stores.
        """

    def instances(self) -> Sequence[Instance]:
        """Return the cluster's current processes, PD first."""

    def handle_process_exits(self) -> None:
        """Report processes that have exited, and stop stores that PD has removed (Tombstone). Called about once a
        second."""

    def stop(self, grace_s: float) -> None:
        """Stop all processes. Kill those that have not ended after ``grace_s`` seconds. Never raises."""
