"""A PD process: its state, the gRPC server on a unix socket, and the TCP port for gRPC and HTTP."""

import asyncio
import contextlib
import os
import secrets
import socket
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from grpc import aio

from ycsbpy.clock import SystemClock
from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.ondemand import serving_on_demand
from ycsbpy.minicluster.pd.components import Pd
from ycsbpy.minicluster.pd.configuration import Configuration
from ycsbpy.minicluster.pd.coordinator import Coordinator
from ycsbpy.minicluster.pd.members import only_member
from ycsbpy.minicluster.pd.multiplexer import PortMultiplexer
from ycsbpy.minicluster.pd.pdservice import PdService
from ycsbpy.minicluster.pd.regionjobs import RegionJobs
from ycsbpy.minicluster.pd.state import ClusterState
from ycsbpy.minicluster.pd.storage import Storage
from ycsbpy.minicluster.pd.streams import HeartbeatStreams
from ycsbpy.minicluster.placement.settings import PLAYGROUND, Schedule
from ycsbpy.minicluster.rpc import Router, health_routes, server_options

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

GRPC_SOCKET = "pd-grpc.sock"
HTTP_SOCKET = "pd-http.sock"
BACKLOG = 1024
STOP_GRACE_S = 0.2


@dataclass(frozen=True)
class PdOptions:
    """``listen_fd``: a listening socket from the owner. Without it, the process listens on ``host:port``."""

    folder: Path
    host: str = "127.0.0.1"
    port: int = 0
    listen_fd: int | None = None
    name: str = "pd-0"
    max_replicas: int = 3
    release: str = "0"
    faithful: bool = False


def new_cluster_id(wall_ns: int) -> int:
    """A new id in PD's format: the current seconds in the upper half, random bits in the lower half."""
    return (wall_ns // 1_000_000_000 << 32) | secrets.randbits(32)


@contextlib.asynccontextmanager
async def serve(options: PdOptions) -> AsyncIterator[dict[str, Any]]:
    """Run a PD. Yields its address and cluster id. Raises ``ClusterError`` if the port is in use."""
    clock = SystemClock()
    listener = _listen(options)
    address = "{}:{}".format(*listener.getsockname()[:2])
    os.chdir(options.folder)  # the path of a unix socket is limited to about 100 bytes, so use a relative one
    storage = Storage(options.folder)
    cluster_id, member_id = _identity(storage, clock.wall_ns())
    schedule = Schedule() if options.faithful else PLAYGROUND
    configuration = Configuration(storage, replace(schedule, max_replicas=options.max_replicas))
    state = ClusterState(
        cluster_id,
        clock,
        max_replicas=configuration.schedule.max_replicas,
        sink=storage,
        restored=storage.restore(),
    )
    member = only_member(options.name, member_id, address, str(options.folder), options.release)
    streams = HeartbeatStreams(state.cluster_id)
    coordinator = Coordinator(state, streams, schedule=configuration.schedule)
    jobs = RegionJobs(coordinator)
    service = PdService(state, member, streams, coordinator, jobs)
    grpc_server = aio.server(options=server_options())
    grpc_server.add_generic_rpc_handlers((Router({**service.unary(), **health_routes()}, service.streams()),))
    _remove_sockets()
    grpc_server.add_insecure_port(f"unix:{GRPC_SOCKET}")
    await grpc_server.start()
    http_listener = socket.socket(socket.AF_UNIX)
    http_listener.bind(HTTP_SOCKET)
    http_listener.listen(BACKLOG)
    parts = Pd(state, member, coordinator, configuration, jobs)
    multiplexer = PortMultiplexer(GRPC_SOCKET, HTTP_SOCKET)
    tcp = await asyncio.get_running_loop().create_server(multiplexer, sock=listener, backlog=BACKLOG)
    scheduling = asyncio.ensure_future(coordinator.run())
    try:
        async with serving_on_demand(http_listener, options.host, "ycsbpy.minicluster.pd.httpapi", parts):
            yield {"address": address, "cluster_id": state.cluster_id}
    finally:
        scheduling.cancel()
        await asyncio.gather(scheduling, return_exceptions=True)
        tcp.close()
        await multiplexer.close()
        await grpc_server.stop(STOP_GRACE_S)
        _remove_sockets()
        storage.close()


def _identity(storage: Storage, wall_ns: int) -> tuple[int, int]:
    """The ids of the cluster and of this member: the stored ones, or new ones."""
    stored = storage.load("identity")
    if stored is None:
        stored = [str(new_cluster_id(wall_ns)), str(secrets.randbits(63) | 1)]
        storage.save("identity", stored)
    return int(stored[0]), int(stored[1])


def _remove_sockets() -> None:
    for path in (GRPC_SOCKET, HTTP_SOCKET):
        Path(path).unlink(missing_ok=True)


def _listen(options: PdOptions) -> socket.socket:
    if options.listen_fd is not None:
        return socket.socket(fileno=options.listen_fd)
    try:
        listener = socket.create_server((options.host, options.port), backlog=BACKLOG)
    except OSError as error:
        raise ClusterError(f"cannot listen on {options.host}:{options.port}: {error.strerror or error}") from None
    return listener
