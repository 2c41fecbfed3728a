"""``ycsbpy clean``: stops a local TiKV cluster, kills its leftover processes and removes its folders.

Two rules protect unrelated processes and files:

- A process is killed only if its pid, start time and boot id all match the cluster's state file.
- A ``--data-dir`` folder is touched only if this cluster created the data in it. Only the servers' subfolders are then
  removed, followed by the folder itself if it is empty.
"""

import contextlib
import shutil
import time
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.playground import control, statedir
from ycsbpy.databases.tikv.playground.host import DATA_LOCK
from ycsbpy.databases.tikv.playground.marker_file import TOPOLOGY_FILE_NAME, read_data_dir_topology
from ycsbpy.errors import ClusterError, YcsbpyError
from ycsbpy.processes import reaper

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.databases.tikv.playground.topology import Instance, Topology

STOP_TIMEOUT_S = 60.0
KILL_TIMEOUT_S = 30.0


def stop_and_remove_cluster(
    home: statedir.PlaygroundDir, notify: Callable[[str], None], *, stop_timeout_s: float = STOP_TIMEOUT_S
) -> None:
    """Stop a playground if it is running, kill its remaining processes, and remove its folders.

    Raises ``ClusterError`` if it cannot be stopped.
    """
    home.reject_newer_format()
    topology = home.read_topology()
    if home.is_running():
        notify(f"Stop playground {home.tag}" + (f", pid: {topology.pid}" if topology is not None else ""))
        _stop_or_kill_playground(home, topology, stop_timeout_s)
        topology = home.read_topology() or topology
    if not home.path.exists():  # a playground without a tag removes its own folder when it stops
        notify(f"Clean playground {home.tag}, directory: {home.path}")
        return
    with home.lock():
        if topology is not None:
            for instance in surviving_processes(topology):
                notify(f"Kill instance of `{instance.role}`, pid: {instance.pid}")
                reaper.signal_process(instance.pid, instance.start)
            _remove_backend_files(topology, notify)
            _remove_external_data_dir(home, topology, notify)
        home.remove()
        notify(f"Clean playground {home.tag}, directory: {home.path}")


def surviving_processes(topology: Topology) -> list[Instance]:
    """Return the local cluster's processes that are still running."""
    if topology.boot_id != statedir.boot_id():
        return []
    return [
        instance
        for instance in topology.instances
        if instance.start and reaper.start_time(instance.pid) == instance.start
    ]


def _stop_or_kill_playground(home: statedir.PlaygroundDir, topology: Topology | None, stop_timeout_s: float) -> None:
    try:
        control.stop(home, stop_timeout_s)
    except ClusterError:
        if topology is None or topology.boot_id != statedir.boot_id():
            raise
        reaper.signal_process(topology.pid, topology.start)
        deadline = time.monotonic() + KILL_TIMEOUT_S  # its reaper now kills the other processes
        while home.is_running() or surviving_processes(topology):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def _remove_backend_files(topology: Topology, notify: Callable[[str], None]) -> None:
    if topology.backend == "tiup":
        from ycsbpy.databases.tikv.playground.backends.tiup import remove_tiup_data

        remove_tiup_data(topology, notify)


def _remove_external_data_dir(home: statedir.PlaygroundDir, topology: Topology, notify: Callable[[str], None]) -> None:
    data = Path(topology.data_dir)
    if not topology.data_dir or data == home.data_dir or not data.exists():
        return
    try:
        stored = read_data_dir_topology(data)
    except YcsbpyError as error:
        notify(f"Data in {data} were kept: {error}")
        return
    if stored is None:
        return
    if not topology.owns_data or not stored.data_id or stored.data_id != topology.data_id:
        notify(f"Data in {data} were kept: playground {home.tag} did not create them")
        return
    try:
        with statedir.PlaygroundDir(data, DATA_LOCK).lock():
            for name in {instance.name for instance in (*stored.instances, *topology.instances)}:
                shutil.rmtree(data / name, ignore_errors=True)  # rmtree does not follow symbolic links
            for name in (TOPOLOGY_FILE_NAME, DATA_LOCK):
                (data / name).unlink(missing_ok=True)
    except statedir.AlreadyRunningError:
        notify(f"Data in {data} were kept: another playground uses them")
        return
    with contextlib.suppress(OSError):
        data.rmdir()
