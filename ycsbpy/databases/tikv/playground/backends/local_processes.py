"""Runs a local cluster by starting PD and each TiKV store as a child process.

The servers are either the real programs (``--backend binaries``) or ycsbpy's own small implementation (``--backend
minicluster``). Only their command lines differ.

PD is polled over HTTP until the cluster is ready: PD has a leader, every store is Up, and every Region has a leader.
The last check is needed because a store is Up before its Regions have elected leaders.
"""

from __future__ import annotations

import contextlib
import os
import signal
import time
from abc import ABC, abstractmethod
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.observe.pd_http import PdHttp, answer_or
from ycsbpy.databases.tikv.playground import marker_file
from ycsbpy.databases.tikv.playground.ports import with_port_offset
from ycsbpy.databases.tikv.playground.server_config import ServerFolderAndPorts
from ycsbpy.databases.tikv.playground.topology import Instance, Role
from ycsbpy.errors import ClusterError
from ycsbpy.processes import reaper
from ycsbpy.processes.child import log_tail

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
    from ycsbpy.processes.child import Child

POLL_INTERVAL_S = 0.1
DEFAULT_PD_PORT, DEFAULT_TIKV_PORT = 2379, 20160
STATUS_PORT_OFFSET = 20
"""Difference between TiKV's status port (20180) and its main port (20160)."""

LOG_TAIL_CHARACTERS = 300


@dataclass(frozen=True)
class LaunchSpec:
    """The command, log file, environment and stop signal of a PD or TiKV process."""

    command: list[str]
    log_path: str
    environment: dict[str, str]
    stop_signal: int = 0


@dataclass
class _ServerProcess:
    """A PD or store process that this backend has started."""

    server_info: Instance
    layout: ServerFolderAndPorts
    process_handle: Child
    exit_reported: bool = False


def format_exit_message(name: str, exit_status: str, last_line: str) -> str:
    """Format the error message for a required process that has exited, including the last line of its log."""
    ending = f"; its log ends: {' '.join(last_line.split())[-LOG_TAIL_CHARACTERS:]}" if last_line.strip() else ""
    return f"{name} ended ({exit_status}){ending}"


def describe_exit_status(status: int) -> str:
    """Format a process's return code as text, such as "exit status 1" or "signal 9"."""
    return f"signal {-status}" if status < 0 else f"exit status {status}"


def environment_without_proxies() -> dict[str, str]:
    """Return this process's environment without proxy settings, because all the servers are local."""
    return {
        name: value
        for name, value in os.environ.items()
        if name.lower() not in ("http_proxy", "https_proxy", "all_proxy")
    }


class ProcessBackend(ABC):
    """The base class for running a local cluster whose PD and TiKV servers are child processes."""

    name = ""

    def __init__(self, context: ClusterLaunchContext) -> None:
        self._context = context
        self._pd: _ServerProcess | None = None
        self._stores: list[_ServerProcess] = []
        self._next_store_number = 0

    # ---- implemented by each backend ----

    @abstractmethod
    def _pd_launch_spec(self, layout: ServerFolderAndPorts) -> LaunchSpec: ...

    @abstractmethod
    def _tikv_launch_spec(self, layout: ServerFolderAndPorts) -> LaunchSpec: ...

    def _program_display_name(self, role: Role) -> str:
        """Return the program's name for the message ``Start tikv instance: …``."""
        return self.name

    # ---- the interface of Backend ----

    @property
    def endpoints(self) -> tuple[str, ...]:
        return (self._pd.server_info.address,) if self._pd is not None else ()

    def start(self) -> None:
        deadline = time.monotonic() + self._context.cluster_spec.wait_s
        previous = (
            {instance.name: instance for instance in self._context.previous_topology.instances}
            if self._context.previous_topology is not None
            else {}
        )
        self._pd = self._start_server(self._allocate_pd_folder_and_ports(previous.get("pd-0")), Role.PD)
        pd = PdHttp(self.endpoints)
        self._wait_until(pd.healthy, [self._pd], deadline, "PD has no leader")
        self._restart_previous_stores([instance for instance in previous.values() if instance.role is Role.TIKV], pd)
        staying = [running for running in self._stores if not running.server_info.leaving]
        while len(staying) < self._context.cluster_spec.kv:
            staying.append(self._start_server(self._allocate_tikv_folder_and_ports(None), Role.TIKV))
            self._stores.append(staying[-1])
        self._wait_for_stores_up(staying, deadline)
        self._wait_until(
            lambda: answer_or(pd.leaderless, 1) == 0,
            [self._pd, *staying],
            deadline,
            "some Regions have no leader",
        )

    def scale_out(self, store_count: int) -> Sequence[Instance]:
        deadline = time.monotonic() + self._context.cluster_spec.wait_s
        PdHttp(self.endpoints).stores()  # fails early if PD does not answer
        new: list[_ServerProcess] = []
        try:
            for _ in range(store_count):
                running = self._start_server(self._allocate_tikv_folder_and_ports(None), Role.TIKV)
                new.append(running)
                self._stores.append(running)
            self._wait_for_stores_up(new, deadline)
        except ClusterError as error:
            up = sum(running.server_info.store_id != 0 for running in new)
            for running in new:
                if not running.server_info.store_id and self._is_absent_from_pd(running):
                    self._stop_and_delete_store(running)
            raise ClusterError(f"only {up} of {store_count} new stores joined: {error}") from None
        return [running.server_info for running in new]

    def scale_in(self, instance: Instance) -> str:
        running = next((store for store in self._stores if store.server_info.name == instance.name), None)
        if running is None or not running.server_info.store_id:
            raise ClusterError(f"{instance.name} is not a store of this cluster")
        PdHttp(self.endpoints).delete_store(running.server_info.store_id)
        running.server_info = replace(running.server_info, leaving=True)
        return "tikv will be stop when tombstone"

    def restart_store(self, instance: Instance, down_s: float) -> Instance:
        index = next((at for at, store in enumerate(self._stores) if store.server_info.name == instance.name), None)
        if index is None:
            raise ClusterError(f"{instance.name} is not a store of this cluster")
        killed = self._stores[index]
        killed.exit_reported = True
        killed.process_handle.kill()
        self._context.supervisor.untrack(killed.process_handle)
        self._context.stopping.wait(down_s)
        self._stores[index] = running = self._start_server(killed.layout, Role.TIKV)
        self._wait_for_stores_up([running], time.monotonic() + self._context.cluster_spec.wait_s)
        return running.server_info

    def instances(self) -> Sequence[Instance]:
        return [_server_info_with_exit_status(running) for running in self._processes()]

    def handle_process_exits(self) -> None:
        for running in self._processes():
            status = running.process_handle.returncode
            if status is not None and not running.exit_reported:
                running.exit_reported = True
                self._context.notify(f"{running.server_info.name} quit: {describe_exit_status(status)}")
                for line in log_tail(running.process_handle.log).splitlines():
                    self._context.notify(f"  {line}")
                self._context.notify(f"check detail log from: {running.server_info.log}")
        for running in [store for store in self._stores if store.server_info.leaving]:
            with contextlib.suppress(ClusterError):  # tried again at the next call
                if running.server_info.store_id not in {view.id for view in PdHttp(self.endpoints).stores()}:
                    self._context.notify(f"stop tombstone tikv {running.server_info.address}")
                    self._stop_and_delete_store(running)

    def stop(self, grace_s: float) -> None:
        """Stop the stores in parallel, then PD, which the stores need until they end."""
        for group in ([*self._stores], [self._pd] if self._pd is not None else []):
            deadline = time.monotonic() + grace_s
            here = [running for running in group if running.process_handle.returncode is None]
            for running in here:
                self._context.notify(f"Wait {running.server_info.role}({running.process_handle.pid}) to quit...")
                running.process_handle.request_stop()
            for running in group:
                running.process_handle.stop(max(0.0, deadline - time.monotonic()))
                self._context.supervisor.untrack(running.process_handle)
            for running in here:
                self._context.notify(f"{running.server_info.name} quit")

    # ---- internals ----

    def _processes(self) -> list[_ServerProcess]:
        return [*([self._pd] if self._pd is not None else []), *self._stores]

    def _restart_previous_stores(self, stores: Sequence[Instance], pd: PdHttp) -> None:
        """Restart the stores of the previous run, except those whose removal from the cluster has completed."""
        self._next_store_number = max((int(instance.name.rpartition("-")[2]) + 1 for instance in stores), default=0)
        for instance in stores:
            view = answer_or(partial(pd.store, instance.store_id), None) if instance.store_id else None
            state = view.state if view is not None and view.address == instance.address else ""
            if state == "Tombstone":
                self._context.notify(f"{instance.name} has left the cluster")
                self._context.remove_store_folder(self._context.data_dir / instance.name)
                continue
            running = self._start_server(self._allocate_tikv_folder_and_ports(instance), Role.TIKV)
            if state == "Offline":
                self._context.notify(f"{instance.name} is still being removed")
                running.server_info = replace(running.server_info, store_id=instance.store_id, leaving=True)
            self._stores.append(running)

    def _allocate_pd_folder_and_ports(self, previous: Instance | None) -> ServerFolderAndPorts:
        spec, ports = self._context.cluster_spec, self._context.ports
        old_port, old_peer = (
            (_parse_port(previous.address), _parse_port(previous.peer_address)) if previous is not None else (0, 0)
        )
        port = ports.reserve(
            "PD", spec.host, with_port_offset(DEFAULT_PD_PORT), requested=spec.pd_port, previous=old_port
        )
        peer = ports.reserve("PD", spec.host, port + 1, previous=old_peer)
        return ServerFolderAndPorts("pd-0", self._context.create_folder("pd-0"), spec.host, port, peer)

    def _allocate_tikv_folder_and_ports(self, previous: Instance | None) -> ServerFolderAndPorts:
        spec, ports = self._context.cluster_spec, self._context.ports
        if previous is None:
            while (self._context.data_dir / f"tikv-{self._next_store_number}").exists():  # kept from a removed store
                self._next_store_number += 1
            name, requested, old_port, old_status = (
                f"tikv-{self._next_store_number}",
                spec.kv_port if self._next_store_number == 0 else None,
                0,
                0,
            )
            self._next_store_number += 1
        else:
            name, requested, old_port, old_status = (
                previous.name,
                None,
                _parse_port(previous.address),
                _parse_port(previous.status_address),
            )
        usual = spec.kv_port or with_port_offset(DEFAULT_TIKV_PORT)
        port = ports.reserve(name, spec.host, usual, requested=requested, previous=old_port)
        status = ports.reserve(name, spec.host, usual + STATUS_PORT_OFFSET, previous=old_status)
        layout = ServerFolderAndPorts(name, self._context.data_dir / name, spec.host, port, status)
        if previous is None:
            marker_file.record_new_store(self._context.data_dir, _server_info_before_start(layout, Role.TIKV))
        self._context.create_folder(name)
        return layout

    def _start_server(self, layout: ServerFolderAndPorts, role: Role) -> _ServerProcess:
        self._raise_if_stopping()
        self._context.notify(f"Start {role} instance: {self._program_display_name(role)}")
        launch = self._pd_launch_spec(layout) if role is Role.PD else self._tikv_launch_spec(layout)
        started_at = time.time()
        child = self._context.supervisor.start(
            layout.name,
            launch.command,
            layout.folder / "output.log",
            environment=launch.environment,
            stop_signal=launch.stop_signal,
        )
        instance = replace(
            _server_info_before_start(layout, role),
            pid=child.pid,
            start=reaper.start_time(child.pid),
            started_at=started_at,
            log=launch.log_path,
        )
        return _ServerProcess(instance, layout, child)

    def _wait_for_stores_up(self, stores: list[_ServerProcess], deadline: float) -> None:
        """Wait until PD reports the stores as Up.

        After a restart, PD's "Up" can still refer to the store's old process for a few seconds. So this also waits
        until PD reports the start time of the new process.
        """
        pd = PdHttp(self.endpoints)

        def up() -> bool:
            views = {view.address: view for view in answer_or(pd.stores, ())}
            for running in stores:
                view = views.get(running.server_info.address)
                if view is not None and view.state == "Up" and view.started_at >= int(running.server_info.started_at):
                    running.server_info = replace(running.server_info, store_id=view.id)
            return all(running.server_info.store_id for running in stores)

        for running in stores:
            running.server_info = replace(running.server_info, store_id=0)
        assert self._pd is not None
        self._wait_until(up, [self._pd, *stores], deadline, "not every store is Up")

    def _wait_until(
        self, condition: Callable[[], bool], needed: Sequence[_ServerProcess], deadline: float, timeout_message: str
    ) -> None:
        """Wait until ``condition()`` is true. Raises ``ClusterError`` at the deadline or if a ``needed`` process has
        ended."""
        while True:
            self._raise_if_stopping()
            for running in needed:
                status = running.process_handle.returncode
                if status is not None:
                    raise ClusterError(self._exit_reason(running, status))
            if condition():
                return
            if time.monotonic() > deadline:
                raise ClusterError(f"{timeout_message} after {self._context.cluster_spec.wait_s:g} s")
            self._context.stopping.wait(POLL_INTERVAL_S)

    def _raise_if_stopping(self) -> None:
        if self._context.stopping.is_set():
            raise ClusterError("the start was cancelled before the cluster was ready")

    def _exit_reason(self, running: _ServerProcess, status: int) -> str:
        """Describe why a process exited, in one line, using its error message or the end of its log."""
        running.exit_reported = True
        reason = self._startup_error(running.process_handle)
        if reason:
            return f"{running.server_info.name}: {reason}"
        tail = log_tail(running.process_handle.log, 1) or log_tail(
            running.layout.folder / f"{running.server_info.role}.log", 1
        )
        return format_exit_message(running.server_info.name, describe_exit_status(status), tail)

    def _startup_error(self, child: Child) -> str:
        """Return the error message of a server process that failed to start, or "" if none is available."""
        return ""

    def _is_absent_from_pd(self, running: _ServerProcess) -> bool:
        """Return whether PD confirms that the store is not registered, so that its data are safe to delete."""
        if self._context.stopping.is_set():
            return False
        views = answer_or(PdHttp(self.endpoints).stores, None)
        return views is not None and running.server_info.address not in {view.address for view in views}

    def _stop_and_delete_store(self, running: _ServerProcess) -> None:
        """Stop a TiKV process that failed to join the cluster or has been removed from it.

        Its data are deleted only if PD confirms that the store is not registered.
        """
        running.process_handle.stop()
        self._context.supervisor.untrack(running.process_handle)
        if self._is_absent_from_pd(running):  # it may have joined just before it ended
            self._stores.remove(running)
            self._context.remove_store_folder(running.layout.folder)


def _parse_port(address: str) -> int:
    return int(address.rpartition(":")[2]) if address else 0


def _server_info_before_start(layout: ServerFolderAndPorts, role: Role) -> Instance:
    return Instance(
        name=layout.name,
        role=role,
        pid=0,
        address=layout.address,
        status_address=layout.address if role is Role.PD else layout.peer_or_status_address,
        peer_address=layout.peer_or_status_address if role is Role.PD else layout.address,
    )


def _server_info_with_exit_status(running: _ServerProcess) -> Instance:
    status = running.process_handle.returncode
    return running.server_info if status is None else replace(running.server_info, ended=describe_exit_status(status))


SHUTDOWN_SIGNAL = signal.SIGTERM
"""The signal that makes pd-server and tikv-server shut down cleanly."""
