"""Starts and stops a mini-cluster: one PD process and several store processes.

::

    with MiniCluster() as cluster:
        client = tikv.RawClient(cluster.endpoints)

All processes start at the same time. This process creates PD's socket and passes it on, so PD's address is known at
once and a port conflict is detected immediately. A store that is ready before PD simply waits for the connection. The
cluster is ready when all stores are registered and PD knows the leader of every Region.
"""

import asyncio
import atexit
import signal
import socket
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.store.engine_choice import check_data_folder
from ycsbpy.processes.child import (
    PARENT_PIPE_FD_PLACEHOLDER,
    READINESS_PIPE_FD_PLACEHOLDER,
    Child,
    ProcessSupervisor,
    python_environment,
)
from ycsbpy.processes.folders import ensure_writable_folder
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import TracebackType

DEFAULT_STORES = 3
HOST = "127.0.0.1"
START_TIMEOUT_S = 60.0

_POLL_S = 0.02
CALL_TIMEOUT_S = 3.0


@dataclass(frozen=True)
class RunningStore:
    id: int
    address: str
    status_address: str
    process: Child
    name: str


class MiniCluster:
    """A mini-cluster, as a context manager (``with`` or ``async with``).

    ``pd_port`` and ``store_ports``: 0 or missing means a free port. ``data_dir``: folder for the data, which can be
    used again for the next start; by default a temporary folder. ``split_keys``: split the first Region at these keys
    at the start. ``region_heartbeat_s``: interval at which Region sizes are reported to PD (TiKV: 60). ``ttl``: TiKV's
    ``storage.enable-ttl``. ``region_split_size`` and ``region_max_size``: in bytes; 0 means TiKV's defaults of 256 MiB
    and 1.5 times that. ``election_s``: election timeout (TiKV: 10). ``max_replicas``: PD's setting. ``store_flags``:
    additional flags for the stores.

    All methods raise ``ClusterError`` if they fail.
    """

    def __init__(
        self,
        *,
        stores: int = DEFAULT_STORES,
        pd_port: int = 0,
        store_ports: Sequence[int] = (),
        data_dir: Path | None = None,
        split_keys: Sequence[bytes] = (),
        region_heartbeat_s: float = 10.0,
        region_split_size: int = 0,
        region_max_size: int = 0,
        split_check_s: float = 1.0,
        election_s: float = 0.7,
        max_replicas: int = 3,
        ttl: bool = True,
        store_flags: Sequence[str] = (),
    ) -> None:
        if stores < 1:
            raise ClusterError(f"an embedded cluster needs at least one store, not {stores}")
        self._pd_port = pd_port
        self._store_ports = [*store_ports, *[0] * stores][:stores]
        self._data_dir = data_dir
        self._split_keys = list(split_keys)
        self._max_replicas = max_replicas
        self._store_flags = [f"--region-heartbeat={region_heartbeat_s}", f"--split-check={split_check_s}"]
        self._store_flags += [f"--election={election_s}"]
        self._store_flags += [f"--region-split-size={region_split_size}"] if region_split_size else []
        self._store_flags += [f"--region-max-size={region_max_size}"] if region_max_size else []
        self._store_flags += ([] if ttl else ["--no-ttl"]) + list(store_flags)
        self._supervisor: ProcessSupervisor | None = None
        self._reserved: list[socket.socket] = []
        self._stores_started = 0
        self.folder = Path()
        self.pd_address = ""
        self.cluster_id = 0
        self.pd: Child | None = None
        self.stores: list[RunningStore] = []

    @property
    def endpoints(self) -> list[str]:
        """PD's addresses, for clients."""
        return [self.pd_address]

    def describe(self) -> str:
        """A short description for the user."""
        count = len(self.stores)
        return f"an embedded cluster of {count} store{'s' * (count > 1)} with PD at {self.pd_address}"

    # ---- context managers ----

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_exc: object) -> None:
        self.stop()

    async def __aenter__(self) -> Self:
        starting = asyncio.ensure_future(asyncio.to_thread(self.start))
        try:
            await asyncio.wait([starting])
        except asyncio.CancelledError:
            # The thread cannot be cancelled, so wait for it and then stop what it started.
            await asyncio.gather(starting, return_exceptions=True)
            await asyncio.to_thread(self.stop)
            raise
        starting.result()
        return self

    async def __aexit__(
        self, _kind: type[BaseException] | None, _value: BaseException | None, _trace: TracebackType | None
    ) -> None:
        await asyncio.shield(asyncio.to_thread(self.stop))  # noqa: TID251  nobody else would report an error

    # ---- start and stop ----

    def start(self) -> None:
        """Start the processes and wait until the cluster is ready."""
        if self._supervisor is not None:
            raise ClusterError("this embedded cluster is already running")
        self._supervisor = ProcessSupervisor()
        atexit.register(self.stop)
        try:
            self._start(self._supervisor)
        except BaseException:  # Ctrl-C included
            self.stop()
            raise

    def stop(self) -> None:
        """Stop the processes and remove the temporary folder. Calling this again has no effect."""
        supervisor, self._supervisor = self._supervisor, None
        atexit.unregister(self.stop)
        if supervisor is not None:
            supervisor.close()
        while self._reserved:
            self._reserved.pop().close()

    def _start(self, supervisor: ProcessSupervisor) -> None:
        self.folder = self._make_folder(supervisor)
        check_data_folder(self.folder)
        listener = self._listen()
        with listener:
            self.pd_address = "{}:{}".format(*listener.getsockname()[:2])
            self.pd = self._start_pd(supervisor, listener)
        self.add_stores(len(self._store_ports), ports=self._store_ports)

    def _start_pd(self, supervisor: ProcessSupervisor, listener: socket.socket) -> Child:
        return supervisor.start(
            "PD",
            self._command("pd", "pd-0", "--listen-fd", str(listener.fileno()), f"--max-replicas={self._max_replicas}"),
            self.folder / "pd-0.log",
            environment=python_environment(),
            pass_fds=[listener.fileno()],
        )

    # ---- adding, killing and restarting processes ----

    def add_stores(self, count: int, *, ports: Sequence[int] = ()) -> list[RunningStore]:
        """Start ``count`` more stores, wait until they are registered, and return them."""
        supervisor, pd = self._require_running()
        names = [f"store-{self._stores_started + index}" for index in range(count)]
        started = [
            self._start_store(supervisor, name, port) for name, port in zip(names, [*ports, *[0] * count], strict=False)
        ]
        self._stores_started += count
        if not self.cluster_id:
            self.cluster_id = int(pd.wait_ready(START_TIMEOUT_S)["cluster_id"])
        added = [self._wait_until_registered(child) for child in started]
        self.stores += added
        return added

    def kill_store(self, index: int, number: int = signal.SIGKILL) -> None:
        """Kill a store like a crash would, and wait until it has ended. Its files remain."""
        self.stores[index].process.kill(number)

    def restart_store(self, index: int, *, port: int = 0) -> RunningStore:
        """Stop a store if it is running, and start it again with the same files, on the same or another port."""
        supervisor, _ = self._require_running()
        old = self.stores[index]
        old.process.stop()
        supervisor.untrack(old.process)
        child = self._start_store(supervisor, old.name, port or int(old.address.rpartition(":")[2]))
        self.stores[index] = self._wait_until_registered(child)
        return self.stores[index]

    def restart_pd(self) -> None:
        """Kill PD if it is running, and start it again with the same files and address."""
        supervisor, pd = self._require_running()
        pd.kill()
        supervisor.untrack(pd)
        self._pd_port = int(self.pd_address.rpartition(":")[2])
        with self._listen() as listener:
            self.pd = self._start_pd(supervisor, listener)
        self.pd.wait_ready(START_TIMEOUT_S)

    def wait_replicated(self, timeout_s: float = START_TIMEOUT_S) -> None:
        """Wait until every Region has all its voters, and they are up to date.

        The number of voters is ``max_replicas``, or the number of stores if there are fewer. Raises ``ClusterError``
        after ``timeout_s``.
        """
        wait_replicated(self.pd_address, self.cluster_id, min(self._max_replicas, len(self.stores)), timeout_s)

    def _require_running(self) -> tuple[ProcessSupervisor, Child]:
        if self._supervisor is None or self.pd is None:
            raise ClusterError("this embedded cluster is not running")
        return self._supervisor, self.pd

    def _wait_until_registered(self, child: Child) -> RunningStore:
        ready = child.wait_ready(START_TIMEOUT_S)
        return RunningStore(
            int(ready["store_id"]), str(ready["address"]), str(ready["status_address"]), child, child.name
        )

    def _start_store(self, supervisor: ProcessSupervisor, name: str, port: int) -> Child:
        # All stores get the keys; the one that creates the first Region splits it.
        splits = [f"--split-key={key.hex()}" for key in self._split_keys]
        command = self._command(
            "store",
            name,
            "--pd",
            self.pd_address,
            "--addr",
            f"{HOST}:{port or self._free_port()}",
            *self._store_flags,
            *splits,
        )
        return supervisor.start(name, command, self.folder / f"{name}.log", environment=python_environment())

    def _command(self, role: str, name: str, *more: str) -> list[str]:
        folder = self.folder / name
        folder.mkdir(exist_ok=True, mode=0o700)
        pipes = ["--owner-fd", PARENT_PIPE_FD_PLACEHOLDER, "--ready-fd", READINESS_PIPE_FD_PLACEHOLDER]
        return [sys.executable, "-P", "-m", "ycsbpy.minicluster", role, "--dir", str(folder), *pipes, *more]

    def _make_folder(self, supervisor: ProcessSupervisor) -> Path:
        if self._data_dir is None:
            return supervisor.create_temp_folder()
        ensure_writable_folder(self._data_dir)
        return self._data_dir.resolve()

    def _free_port(self) -> int:
        """Reserve a port until the cluster stops. Otherwise, another program could take it while a store is down."""
        if sys.platform != "linux":  # other systems would not let the store listen on it
            return 0
        reserved = socket.socket()
        self._reserved.append(reserved)
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind((HOST, 0))
        return int(reserved.getsockname()[1])

    def _listen(self) -> socket.socket:
        try:
            return socket.create_server((HOST, self._pd_port or self._free_port()), backlog=1024)
        except OSError as error:
            raise ClusterError(f"PD cannot listen on {HOST}:{self._pd_port}: {error.strerror or error}") from None


def _replication_problem(regions: Sequence[pdpb.Region], replicas: int) -> str:
    """Why the first incomplete Region is incomplete; empty if all are complete."""
    if not regions:
        return "PD does not know any region"
    for each in regions:
        peers = each.region.peers
        voters = sum(peer.role == metapb.Voter for peer in peers)
        if len(peers) != voters or voters != replicas:
            return f"region {each.region.id} has {voters} voters of {len(peers)} peers and should have {replicas}"
        if not each.leader.id:
            return f"region {each.region.id} has no leader"
        if each.pending_peers or each.down_peers:
            return f"region {each.region.id} has pending or down peers"
    return ""


def wait_replicated(pd_address: str, cluster_id: int, replicas: int, timeout_s: float) -> None:
    """Wait until all Regions have ``replicas`` voters that are up to date. Raises ``ClusterError`` after
    ``timeout_s``."""
    import grpc

    from ycsbpy.minicluster.rpc import channel_options

    deadline = time.monotonic() + timeout_s
    request = pdpb.ScanRegionsRequest(header=pdpb.RequestHeader(cluster_id=cluster_id))
    with grpc.insecure_channel(pd_address, channel_options()) as channel:
        call: Any = channel.unary_unary("/pdpb.PD/ScanRegions")
        while True:
            try:
                answer = pdpb.ScanRegionsResponse.FromString(call(request.SerializeToString(), timeout=CALL_TIMEOUT_S))
                problem = _replication_problem(answer.regions, replicas)
            except grpc.RpcError as error:
                problem = f"PD does not respond: {error.details()}"
            if not problem:
                return
            if time.monotonic() >= deadline:
                raise ClusterError(f"not replicated within {timeout_s:g} s: {problem}")
            time.sleep(_POLL_S)
