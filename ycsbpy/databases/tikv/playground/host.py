"""The host process of a playground: starts the cluster, serves commands, monitors the processes and stops them.

    python -m ycsbpy.databases.tikv.playground.host --tag TAG --spec JSON --owner-fd N --ready-fd M

``ycsbpy playground`` runs the host in the foreground. ``--background`` and the class ``Playground`` run the host as a
child process in its own Unix session.

The host stops the cluster, removes temporary folders and exits on any of these events, even during startup:

- It receives a signal or the ``stop`` command.
- Its parent exits without having detached it.
- All cluster processes have exited.

If the host is killed, a separate reaper process does this cleanup.

Backend calls run in a thread, one at a time, so that the event loop can keep serving commands.
"""

import argparse
import asyncio
import contextlib
import json
import math
import os
import secrets
import signal
import sys
import threading
import time
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.observe.benchmarks import BenchmarkMetrics
from ycsbpy.databases.tikv.observe.pd_http import PdHttp, StoreView
from ycsbpy.databases.tikv.playground import backends, monitor, statedir
from ycsbpy.databases.tikv.playground.backends.base import ClusterLaunchContext
from ycsbpy.databases.tikv.playground.control import ControlServer, to_json_line
from ycsbpy.databases.tikv.playground.logs import save_logs
from ycsbpy.databases.tikv.playground.marker_file import read_data_dir_topology, write_data_dir_topology
from ycsbpy.databases.tikv.playground.ports import PortRegistry, with_port_offset
from ycsbpy.databases.tikv.playground.topology import (
    Display,
    Instance,
    Phase,
    Role,
    Row,
    Spec,
    Topology,
    has_default_store_count,
)
from ycsbpy.errors import ClusterError, Interrupted, UsageError, YcsbpyError
from ycsbpy.processes.child import ProcessSupervisor
from ycsbpy.processes.folders import ensure_writable_folder
from ycsbpy.processes.open_files import raise_file_limit
from ycsbpy.wording import format_command, format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ycsbpy.databases.tikv.playground.backends.base import Backend

PROCESS_CHECK_INTERVAL_S = 1.0
_PARENT_POLL_S = 0.2
STOP_GRACE_S = 10.0
REAPER_GRACE_S = 15.0
DASHBOARD_PORT = 9528
DATA_LOCK = "playground.lock"

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT)


@dataclass
class PipesToParentProcess:
    """The pipes between a local cluster's background supervisor and the process that started it.

    ``liveness_pipe_fd`` closes when the parent exits. ``startup_message_fd`` carries startup messages to the parent.
    Both are None if the supervisor runs in the foreground.
    """

    liveness_pipe_fd: int | None = None
    startup_message_fd: int | None = None
    failure_log_dir: Path | None = None
    """The folder in which the servers' logs are saved if the local cluster fails."""

    def send(self, line: Mapping[str, Any]) -> None:
        """Send a startup message to the parent process as JSON. Does nothing if there is no parent.

        A message with the key ``ready`` is the last one that the parent reads. The pipe is then closed, so that later
        messages cannot fill it and block this process.
        """
        if self.startup_message_fd is None:
            return
        with contextlib.suppress(OSError):  # the owner has ended
            os.write(self.startup_message_fd, to_json_line(line).encode() + b"\n")
        if "ready" in line:
            os.close(self.startup_message_fd)
            self.startup_message_fd = None


def run(
    spec: Spec,
    notify: Callable[[str], None],
    home: statedir.PlaygroundDir | None = None,
    owner: PipesToParentProcess | None = None,
) -> None:
    """Run a local TiKV cluster until it is stopped.

    Raises ``UsageError`` or ``ClusterError`` if the cluster cannot start or exits unexpectedly, and ``Interrupted`` if
    it is stopped before it is ready.
    """
    raise_file_limit()  # TiKV needs many files, and inherits the limit
    home = home or statedir.create_playground_dir(spec)
    try:
        with home.lock():
            asyncio.run(Host(spec, home, notify, owner or PipesToParentProcess()).run())
    finally:
        if not spec.tag:
            home.remove_if_dead()


class Host:
    """Supervises a local TiKV cluster: starts its servers, serves control commands, and stops the servers."""

    def __init__(
        self, spec: Spec, home: statedir.PlaygroundDir, notify: Callable[[str], None], owner: PipesToParentProcess
    ) -> None:
        self._spec = spec
        self._home = home
        self._notify = notify
        self._owner = owner
        self._keeps_data = bool(spec.tag) or spec.data_dir is not None
        self._backend: Backend | None = None
        self._stopping = threading.Event()
        self._stop_requested = asyncio.Event()
        self._kill_requested = asyncio.Event()
        self._backend_lock = asyncio.Lock()
        self._benchmarks = BenchmarkMetrics()
        self._topology = statedir.with_current_process_identity(
            Topology(tag=home.tag, backend=spec.backend, keeps_data=self._keeps_data)
        )

    async def run(self) -> None:
        """Start the cluster, serve commands until a stop is requested, and shut down."""
        with (
            _watch_stop_requests(self._on_signal, self._on_parent_exit, self._owner),
            ProcessSupervisor(reaper_grace_s=REAPER_GRACE_S) as supervisor,
        ):
            self._supervisor = supervisor
            self._home.socket_path.unlink(missing_ok=True)
            previous_topology, data_dir = self._prepare_data_dir(supervisor)
            async with ControlServer(self._home, self._handle_command):
                if self._keeps_data:
                    supervisor.remove_on_exit(self._home.socket_path)
                await self._run_cluster(supervisor, previous_topology, data_dir)
            self._write_final_state()

    # ---- the stages ----

    def _prepare_data_dir(self, supervisor: ProcessSupervisor) -> tuple[Topology | None, Path]:
        """Create or reuse the playground's data folder. Return the previous run's topology (or None) and the folder.

        Newly created folders are removed if the start fails.
        """
        last = self._home.read_topology()
        if not self._keeps_data or (last is None and not self._home.data_dir.exists()):
            supervisor.remove_on_exit(self._home.path)
        elsewhere = (
            Path(last.data_dir) if last is not None and last.keeps_data and last.data_dir else self._home.data_dir
        )
        data_dir = (self._spec.data_dir or elsewhere).absolute()
        previous_topology = read_data_dir_topology(data_dir)
        new = not data_dir.exists()
        ensure_writable_folder(data_dir)
        if (
            previous_topology is None
            and data_dir == self._home.data_dir
            and any(path.is_dir() for path in data_dir.iterdir())
        ):
            raise ClusterError(
                f"playground {self._home.tag} was never ready, and an interrupted start left files in {data_dir}; "
                f"remove them with: {format_command('ycsbpy', 'clean', self._home.tag)}"
            )
        if new:
            supervisor.remove_on_exit(data_dir)
        data_id = previous_topology.data_id if previous_topology is not None else secrets.token_hex(16)
        is_same = last is not None and last.owns_data and last.data_id == data_id
        owns = previous_topology is None or data_dir == self._home.data_dir or is_same
        # Kept if the start fails.
        backend = previous_topology.backend if previous_topology is not None else self._spec.backend
        self._topology = replace(
            self._topology, backend=backend, data_dir=str(data_dir), data_id=data_id, owns_data=owns
        )
        self._home.write_topology(self._topology)
        return previous_topology, data_dir

    async def _run_cluster(
        self, supervisor: ProcessSupervisor, previous_topology: Topology | None, data_dir: Path
    ) -> None:
        with _lock_data_dir(data_dir):
            if previous_topology is None:
                supervisor.remove_on_exit(data_dir / DATA_LOCK)
            ports = PortRegistry(self._home.path.parent.with_name("ports.json"))
            async with contextlib.AsyncExitStack() as stack:
                stack.callback(ports.release)
                stack.push_async_callback(self._stop_cluster, supervisor)  # before another playground can use the data
                try:
                    await self._start_cluster(supervisor, previous_topology, data_dir, ports, stack)
                    await self._monitor_processes(data_dir)
                except YcsbpyError:
                    if self._stopping.is_set() and self._topology.phase is not Phase.RUNNING:
                        raise Interrupted("stopped before the playground was ready") from None
                    if self._owner.failure_log_dir is not None:
                        save_logs(data_dir, self._topology.instances, self._owner.failure_log_dir)
                    raise

    async def _start_cluster(
        self,
        supervisor: ProcessSupervisor,
        previous_topology: Topology | None,
        data_dir: Path,
        ports: PortRegistry,
        stack: contextlib.AsyncExitStack,
    ) -> None:
        name, why = await asyncio.to_thread(backends.choose_backend, self._spec)
        if previous_topology is not None and previous_topology.backend != name:
            raise ClusterError(
                f"the data in {data_dir} belong to a playground with backend {previous_topology.backend}, not {name}; "
                f"use --backend {previous_topology.backend} or another folder"
            )
        self._notify(f"Playground {self._home.tag} uses {name}: {why}")
        if previous_topology is not None and has_default_store_count(self._spec):
            self._spec = replace(self._spec, kv=1)  # a minimum: each backend restarts all stores that have data
        owns = self._topology.owns_data
        context = ClusterLaunchContext(
            self._spec, supervisor, data_dir, self._notify, ports, previous_topology, owns, self._stopping
        )
        self._backend = backends.create_backend(name, context)
        self._topology = replace(self._topology, backend=name, why=why)
        port = 0
        if self._spec.monitor and previous_topology is not None and previous_topology.dashboard:
            # If it is in use, nothing is started.
            previous = int(previous_topology.dashboard.rpartition(":")[2].partition("/")[0])
            port = ports.reserve("the dashboard", self._spec.host, with_port_offset(DASHBOARD_PORT), previous=previous)
        began = time.monotonic()
        async with self._backend_lock:
            if not self._stopping.is_set():
                await asyncio.to_thread(self._backend.start)
        if self._stopping.is_set():
            raise ClusterError("stopped")
        self._topology = replace(self._topology, endpoints=tuple(self._backend.endpoints))
        if self._spec.monitor:
            port = port or ports.reserve("the dashboard", self._spec.host, with_port_offset(DASHBOARD_PORT))
            site_address = await stack.enter_async_context(
                monitor.serve_dashboard(self._spec.host, port, lambda: self._topology, self._benchmarks)
            )
            self._topology = replace(self._topology, dashboard=site_address)
        self._topology = replace(self._topology, phase=Phase.RUNNING)
        self._save_topology(data_dir)
        self._cancel_data_cleanup()  # before announcing that the playground is ready
        self._print_ready_message(time.monotonic() - began)
        self._owner.send({"ready": self._topology.to_json()})

    async def _monitor_processes(self, data_dir: Path) -> None:
        """Monitor the processes until the playground is stopped. Raises ``ClusterError`` when all have ended."""
        assert self._backend is not None
        while not self._stop_requested.is_set():
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._stop_requested.wait(), PROCESS_CHECK_INTERVAL_S)
                return
            if self._backend_lock.locked():
                continue
            async with self._backend_lock:
                await asyncio.to_thread(self._backend.handle_process_exits)
                try:
                    self._save_topology(data_dir)
                except ClusterError as error:  # for example a full disk; the cluster itself is not affected
                    self._notify(str(error))
            if self._topology.instances and all(instance.ended for instance in self._topology.instances):
                raise ClusterError("all processes of the playground have ended")

    async def _stop_cluster(self, supervisor: ProcessSupervisor) -> None:
        """Stop the cluster; kill it if a second request to stop arrives."""
        self._stopping.set()
        with contextlib.suppress(ClusterError):
            self._home.write_topology(replace(self._topology, phase=Phase.STOPPING))

        def stop() -> None:
            if self._backend is not None:
                self._backend.stop(STOP_GRACE_S)
            supervisor.close()

        stopping = asyncio.ensure_future(asyncio.to_thread(stop))
        forced = asyncio.ensure_future(self._kill_requested.wait())
        await asyncio.wait({stopping, forced}, return_when=asyncio.FIRST_COMPLETED)
        if not stopping.done():
            await asyncio.to_thread(supervisor.kill)
        forced.cancel()
        await stopping

    def _write_final_state(self) -> None:
        """Save the stopped cluster's topology for a restart. If the cluster is temporary, remove its state folder
        instead."""
        if not self._keeps_data or not self._home.path.exists():
            self._home.remove()
            return
        last = statedir.mark_stopped(self._topology)
        with contextlib.suppress(ClusterError):
            self._home.write_topology(last)
        if not self._spec.tag:  # its data are in the user's folder, with a marker file
            self._home.remove()

    # ---- commands ----

    async def _handle_command(self, command: str, arguments: Mapping[str, Any], notify: Callable[[str], None]) -> Any:
        if command == "topology":
            return self._topology.to_json()
        if command == "stop":
            self._notify("Playground received the command to stop")
            self._request_stop()
            return None
        if command == "benchmark":
            return self._benchmarks.add_one_second_sample(arguments)
        if command == "display":
            return (await self._fetch_cluster_status()).to_json()
        if self._topology.phase is not Phase.RUNNING or self._backend is None:
            raise ClusterError(f"the playground {self._home.tag} is {self._topology.phase}")
        changes = {"scale-out": self._scale_out, "scale-in": self._scale_in, "restart-store": self._restart_store}
        if command in changes:
            return await changes[command](arguments, notify)
        raise UsageError(f"unknown playground command {command!r}")

    async def _scale_out(self, arguments: Mapping[str, Any], notify: Callable[[str], None]) -> list[dict[str, Any]]:
        assert self._backend is not None
        kv = _get_integer_argument(arguments, "kv")
        if kv < 1:
            raise UsageError(f"the number of stores to add must be at least 1, not {kv}")
        async with self._backend_lock:
            notify(f"Adding {format_count(kv, 'store')}")
            try:
                added = await asyncio.to_thread(self._backend.scale_out, kv)
            finally:
                if not self._stopping.is_set():
                    self._save_topology(Path(self._topology.data_dir))
                    self._cancel_data_cleanup()
        return [instance.to_json() for instance in added]

    async def _scale_in(self, arguments: Mapping[str, Any], notify: Callable[[str], None]) -> str:
        assert self._backend is not None
        instance = self._find_instance(
            _get_integer_argument(arguments, "pid"), _get_integer_argument(arguments, "store")
        )
        async with self._backend_lock:
            reply = await asyncio.to_thread(self._backend.scale_in, instance)
        wait_s = _get_number_argument(arguments, "wait_s")
        deadline = time.monotonic() + wait_s
        if wait_s:
            notify(reply)
        while wait_s and any(other.name == instance.name for other in self._topology.instances):
            if time.monotonic() > deadline or self._stop_requested.is_set():
                raise ClusterError(f"{instance.name} did not become Tombstone within {wait_s:g} s")
            await asyncio.sleep(PROCESS_CHECK_INTERVAL_S / 4)
        return f"{instance.name} has left the cluster" if wait_s else reply

    async def _restart_store(self, arguments: Mapping[str, Any], _notify: Callable[[str], None]) -> dict[str, Any]:
        assert self._backend is not None
        instance, down_s = (
            self._find_instance(0, _get_integer_argument(arguments, "store")),
            _get_number_argument(arguments, "down_s"),
        )
        async with self._backend_lock:
            started = await asyncio.to_thread(self._backend.restart_store, instance, down_s)
            self._save_topology(Path(self._topology.data_dir))
        return started.to_json()

    def _find_instance(self, pid: int, store: int) -> Instance:
        for instance in self._topology.instances:
            if (pid and instance.pid == pid) or (store and instance.store_id == store):
                if instance.role is not Role.TIKV:
                    raise UsageError(f"{instance.name} is the only PD and cannot be removed")
                return instance
        raise UsageError(f"no instance with {'id' if pid else 'store id'}: {pid or store}")

    async def _fetch_cluster_status(self) -> Display:
        instances = list(self._backend.instances()) if self._backend is not None else []
        topology = replace(self._topology, instances=tuple(instances))
        problem, views = "", list[StoreView]()
        if topology.endpoints:
            try:
                views = await asyncio.to_thread(PdHttp(topology.endpoints, 2.0).stores)
            except ClusterError as error:
                problem = str(error)
        return Display(topology, tuple(_build_process_rows(instances, views, time.time())), problem)

    # ---- internals ----

    def _cancel_data_cleanup(self) -> None:
        """Keep the data files after exit, if the playground is persistent (``--tag`` or ``--data-dir``).

        New files are initially scheduled for deletion at exit, so that a failed start leaves nothing behind. This
        method cancels that deletion once the servers have started.
        """
        if self._keeps_data:
            self._supervisor.cancel_temp_file_cleanup()
            self._supervisor.remove_on_exit(self._home.socket_path)

    def _save_topology(self, data_dir: Path) -> None:
        """Save the current list of processes to the state file and the data folder, if the list has changed."""
        assert self._backend is not None
        topology = replace(self._topology, instances=tuple(self._backend.instances()))
        if self._spec.monitor:
            config = monitor.write_prometheus_config(self._home.path / "prometheus", topology)
            topology = replace(topology, prometheus=str(config))
        if topology == self._topology and read_data_dir_topology(data_dir) == topology:
            return
        self._topology = topology
        self._home.write_topology(topology)
        write_data_dir_topology(data_dir, topology)

    def _print_ready_message(self, seconds: float) -> None:
        count = sum(not store.leaving for store in self._topology.stores)
        self._notify(f"{format_count(count, 'store')} Up, every Region has a leader ({seconds:.1f} s)")
        self._notify(f"PD Endpoints:   {','.join(self._topology.endpoints)}")
        if self._topology.dashboard:
            self._notify(f"Dashboard:      {self._topology.dashboard}")
        if self._topology.prometheus:
            self._notify(f"Prometheus:     --config.file {self._topology.prometheus}")

    def _request_stop(self) -> None:
        if self._stop_requested.is_set():
            self._kill_requested.set()
        self._stopping.set()
        self._stop_requested.set()

    def _on_signal(self, number: int) -> None:
        again = self._stop_requested.is_set()
        name = signal.strsignal(number) or str(number)
        self._notify(f"Playground received signal: {name.lower()}" if not again else "Killing the remaining processes")
        self._request_stop()

    def _on_parent_exit(self) -> None:
        if not self._stop_requested.is_set():
            self._notify("The process that started this playground has ended")
            self._request_stop()


def _build_process_rows(instances: Sequence[Instance], views: Sequence[StoreView], now: float) -> Iterator[Row]:
    by_address = {view.address: view for view in views}
    for instance in instances:
        view = by_address.get(instance.address) if instance.role is Role.TIKV else None
        yield Row(
            name=instance.name,
            role=instance.role,
            pid=instance.pid,
            uptime_s=max(0.0, now - instance.started_at),
            ended=instance.ended,
            address=instance.address,
            status_address=instance.status_address,
            store_id=view.id if view is not None else instance.store_id,
            state=view.state if view is not None else "",
            regions=view.regions if view is not None else None,
            leaders=view.leaders if view is not None else None,
        )


def _get_number_argument(arguments: Mapping[str, Any], name: str) -> float:
    value = arguments.get(name, 0)
    if not isinstance(value, int | float) or not math.isfinite(value):
        raise UsageError(f"{name} must be a number, not {value!r}")
    return value


def _get_integer_argument(arguments: Mapping[str, Any], name: str) -> int:
    value = _get_number_argument(arguments, name)
    if value != int(value):
        raise UsageError(f"{name} must be a whole number, not {value}")
    return int(value)


@contextlib.contextmanager
def _lock_data_dir(data_dir: Path) -> Iterator[None]:
    """Lock a data folder, so that two local clusters cannot use it at once."""
    try:
        with statedir.PlaygroundDir(data_dir, DATA_LOCK).lock():
            yield
    except statedir.AlreadyRunningError:
        raise ClusterError(f"the data in {data_dir} are in use by another playground") from None


@contextlib.contextmanager
def _watch_stop_requests(
    on_signal: Callable[[int], None], on_parent_exit: Callable[[], None], parent_process: PipesToParentProcess
) -> Iterator[None]:
    loop = asyncio.get_running_loop()
    parent = os.getppid()

    async def watch_parent() -> None:
        """Poll for the end of the parent, because many builds of Python have no ``os.pidfd_open``."""
        while os.getppid() == parent:  # noqa: ASYNC110
            await asyncio.sleep(_PARENT_POLL_S)
        await asyncio.sleep(_PARENT_POLL_S)  # first read what the parent wrote just before it exited
        on_parent_exit()

    def on_parent_pipe(fd: int) -> None:
        """Called when the parent's pipe is readable. EOF means that the parent exited; a byte means "keep running
        without the parent"."""
        loop.remove_reader(fd)
        if os.read(fd, 1):
            watching.cancel()
        else:
            on_parent_exit()

    watching = loop.create_task(watch_parent())
    if parent_process.liveness_pipe_fd is not None:
        loop.add_reader(parent_process.liveness_pipe_fd, on_parent_pipe, parent_process.liveness_pipe_fd)
    for number in STOP_SIGNALS:
        loop.add_signal_handler(number, on_signal, number)
    try:
        yield
    finally:
        for number in STOP_SIGNALS:
            loop.remove_signal_handler(number)
            signal.signal(number, signal.SIG_IGN)  # the remaining steps are short and must not be interrupted
        watching.cancel()
        if parent_process.liveness_pipe_fd is not None:
            loop.remove_reader(parent_process.liveness_pipe_fd)
            os.close(parent_process.liveness_pipe_fd)


def main(argv: Sequence[str] | None = None) -> int:
    """Run a playground as a child process, and return the exit status."""
    parser = argparse.ArgumentParser(prog="python -m ycsbpy.databases.tikv.playground.host")
    parser.add_argument("--tag", required=True)
    parser.add_argument("--spec", required=True)
    parser.add_argument("--owner-fd", type=int, required=True)
    parser.add_argument("--ready-fd", type=int, required=True)
    parser.add_argument("--failure-logs", type=Path)
    arguments = parser.parse_args(argv)
    parent_process = PipesToParentProcess(arguments.owner_fd, arguments.ready_fd, arguments.failure_logs)

    def notify(line: str) -> None:
        print(line, flush=True)
        parent_process.send({"message": line})

    try:
        run(
            Spec.from_json(json.loads(arguments.spec)),
            notify,
            statedir.PlaygroundDir(statedir.playgrounds_root() / arguments.tag),
            parent_process,
        )
    except YcsbpyError as error:
        print(error, file=sys.stderr)
        parent_process.send({"error": str(error), "exit_code": error.exit_code})
        return error.exit_code
    return 0


if __name__ == "__main__":
    sys.exit(main())
