"""The Python API for a playground, a TiKV cluster on this machine: start, scale, inspect and stop it.

    from ycsbpy.cluster import Playground

    with Playground(kv=3) as playground:
        print(playground.endpoints)
        playground.scale_out(2)
        for row in playground.display().rows:
            print(row.name, row.regions, row.leaders)

The servers run under a separate supervisor process (``host.py``), which a ``Playground`` object controls.
If your program ends in any way, even by SIGKILL, the supervisor stops the cluster. Call ``Playground.keep`` to leave it
running instead. ``Playground.attach`` connects to a playground that is already running.

Calls block and are safe from any thread. In an asyncio program, use ``asyncio.to_thread``.
"""

from __future__ import annotations

import dataclasses
import sys
from typing import TYPE_CHECKING, Any, Self

from ycsbpy.databases.tikv.playground import control, statedir
from ycsbpy.databases.tikv.playground.topology import Display, Instance, Spec, Topology, has_default_store_count
from ycsbpy.errors import ClusterError
from ycsbpy.processes.child import PARENT_PIPE_FD_PLACEHOLDER, READINESS_PIPE_FD_PLACEHOLDER, Child, python_environment

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from ycsbpy.report.storage.overwrite_checks import PathWithDescription

STOP_TIMEOUT_S = 60.0


class Playground:
    """A local cluster. Use it as a context manager, or call ``start`` and ``stop``.

    Pass a ``Spec`` or its fields as keywords (``kv``, ``backend``, ``tag``, ``region_split_size``, …). ``notify``
    receives the progress lines that the ``playground`` command prints. All methods raise ``ClusterError`` if they fail
    and ``UsageError`` for invalid arguments.
    """

    def __init__(self, spec: Spec | None = None, *, notify: Callable[[str], None] | None = None, **wanted: Any) -> None:
        self.spec = dataclasses.replace(spec or Spec(), **wanted)
        self._notify = notify or (lambda _line: None)
        self._host: Child | None = None
        self._home: statedir.PlaygroundDir | None = None
        self._topology: Topology | None = None
        self._failure_logs: Path | None = None

    @classmethod
    def attach(cls, tag: str = "", *, notify: Callable[[str], None] | None = None) -> Self:
        """Connect to the running playground ``tag``, or to the only one that is running.

        Leaving a ``with`` block does not stop an attached playground.
        """
        home = statedir.find_running_playground(tag)
        playground = cls(Spec(tag=home.tag), notify=notify)
        playground._home = home
        playground._refresh_topology()
        return playground

    def __enter__(self) -> Self:
        return self if self._home is not None else self.start()

    def __exit__(self, *_exc: object) -> None:
        if self._host is not None:
            self.stop()

    # ---- state ----

    @property
    def topology(self) -> Topology:
        """The cluster's processes and addresses, as of the last method call."""
        if self._topology is None:
            raise ClusterError("this playground is not running")
        return self._topology

    @property
    def tag(self) -> str:
        """The name of this local cluster."""
        return self.topology.tag

    @property
    def endpoints(self) -> tuple[str, ...]:
        """PD's addresses for clients (host:port)."""
        return self.topology.endpoints

    # ---- actions ----

    def start(self) -> Self:
        """Start the cluster, and wait until every store is Up and every Region has a leader."""
        if self._home is not None:
            raise ClusterError("this playground is already running")
        spec = self.spec
        settings = spec.to_json()
        if has_default_store_count(spec):
            del settings["kv"]
        home = statedir.create_playground_dir(spec)
        command = [
            *[sys.executable, "-P", "-m", "ycsbpy.databases.tikv.playground.host", "--tag", home.tag],
            *["--owner-fd", PARENT_PIPE_FD_PLACEHOLDER, "--ready-fd", READINESS_PIPE_FD_PLACEHOLDER],
            *["--spec", control.to_json_line(settings)],
            *(["--failure-logs", str(self._failure_logs)] if self._failure_logs else []),
        ]
        try:
            self._host = Child("playground", command, home.log_path, environment=python_environment())
            self._home = home
            ready = self._host.wait_ready(spec.wait_s + 30.0, on_message=self._notify)
        except BaseException:  # Ctrl-C included
            self._abort_start(home, keeps_data=bool(spec.tag))
            raise
        self._topology = Topology.from_json(ready)
        return self

    def scale_out(self, kv: int = 1) -> list[Instance]:
        """Add ``kv`` stores and return them when they are Up. PD then moves Regions to them."""
        response = self._send_command("scale-out", kv=kv)
        return [Instance.from_json(value) for value in response]

    def scale_in(self, *, pid: int = 0, store: int = 0, wait_s: float = 0.0) -> str:
        """Remove a TiKV store, identified by its process id (``pid``) or its store id (``store``).

        The removal takes time, because PD first moves the store's Regions to other stores. By default, this method does
        not wait. With ``wait_s``, it waits up to that many seconds until the store is removed (Tombstone) and its
        process has exited, and raises ``ClusterError`` on timeout.

        Returns a status message in TiUP's exact wording: ``tikv will be stop when tombstone``.
        """
        return str(self._send_command("scale-in", pid=pid, store=store, wait_s=wait_s))

    def restart_store(self, store: int, *, down_s: float = 0.0) -> Instance:
        """Kill a store to simulate a crash, and restart it with its data after ``down_s`` seconds.

        The TiUP backend does not support this.
        """
        return Instance.from_json(self._send_command("restart-store", store=store, down_s=down_s))

    def display(self) -> Display:
        """Return the cluster's processes, and the current state of each store according to PD."""
        shown = Display.from_json(self._send_command("display"))
        self._topology = shown.topology
        return shown

    def keep(self) -> None:
        """Keep the playground running after this program ends or leaves ``with``."""
        host, self._host = self._host, None
        if host is not None:
            host.detach()

    def stop(self) -> None:
        """Stop the local cluster. Can be called more than once.

        The data are deleted, unless the cluster was started with a name (``tag``) or a ``data_dir``.
        """
        home, self._home = self._home, None
        host, self._host = self._host, None
        self._topology = None
        if host is not None:
            host.stop(STOP_TIMEOUT_S)
        if home is not None:
            control.stop(home, STOP_TIMEOUT_S)

    # ---- internals ----

    def _send_command(self, command: str, **arguments: Any) -> Any:
        if self._home is None:
            raise ClusterError("this playground is not running")
        response = control.send_command(self._home, command, arguments, notify=self._notify)
        if command != "display":
            self._refresh_topology()
        return response

    def _refresh_topology(self) -> None:
        if self._home is not None:
            self._topology = Topology.from_json(control.send_command(self._home, "topology", {}))

    def _abort_start(self, home: statedir.PlaygroundDir, *, keeps_data: bool) -> None:
        host, self._host, self._home = self._host, None, None
        if host is not None:
            host.stop(STOP_TIMEOUT_S)
        if not keeps_data:
            home.remove_if_dead()


def playground_files(spec: Spec) -> list[PathWithDescription]:
    """Return the files that a local TiKV test cluster uses: its executables, configuration files and state file."""
    from ycsbpy.databases.tikv.playground.marker_file import TOPOLOGY_FILE_NAME
    from ycsbpy.report.storage.overwrite_checks import attach_description_to_paths

    programs = attach_description_to_paths("a program", spec.pd_binpath, spec.kv_binpath, spec.tiup)
    if spec.bin_dir:
        programs += attach_description_to_paths("a program", spec.bin_dir / "pd-server", spec.bin_dir / "tikv-server")
    state = attach_description_to_paths(
        "the state of the playground", spec.data_dir and spec.data_dir / TOPOLOGY_FILE_NAME
    )
    return [*attach_description_to_paths("a server's configuration", spec.pd_config, spec.kv_config), *programs, *state]
