"""Chooses the TiKV cluster that a command uses, and gives a one-line reason for the choice.

In order of preference:

1. the cluster that the user specifies;
2. a local cluster that is already running (``ycsbpy playground``);
3. a PD at go-ycsb's default address;
4. ycsbpy's own small TiKV implementation, started just for this command.
"""

import asyncio
import dataclasses
import enum
import os
import socket
import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.observe.grpc_channel import describe_rpc_error, open_channel
from ycsbpy.databases.tikv.playground.ports import with_port_offset
from ycsbpy.errors import ClusterError, UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.config.tls import TlsFiles

DEFAULT_PD_PORT = 2379
"""The port where go-ycsb and TiKV's tools expect PD."""

CONNECT_TIMEOUT_S = 0.2
RESPONSE_TIMEOUT_S = 5.0


class _NotReadyError(ClusterError):
    """The server is PD, but it cannot be used now, for example because it has no leader."""


class ClusterSource(enum.Enum):
    """How the TiKV cluster for a command was chosen."""

    USER_SPECIFIED = "given"
    PLAYGROUND = "playground"
    FOUND_AT_DEFAULT_ADDRESS = "found"
    EMBEDDED = "embedded"


@dataclass(frozen=True)
class PdInfo:
    """Information reported by PD: the cluster id, and the address (host:port) and version of the PD leader."""

    cluster_id: int
    leader: str
    version: str


@dataclass(frozen=True)
class LocatedCluster:
    """The TiKV cluster that a command will use.

    - ``endpoints``: PD's addresses; empty for an embedded cluster that has yet to be started.
    - ``selection_reason``: one line that explains why this cluster was chosen.
    - ``details_for_report``: details for the report, with ``cluster_id`` and ``version`` if PD was queried.
    """

    kind: ClusterSource
    endpoints: tuple[str, ...]
    selection_reason: str
    details_for_report: dict[str, Any] = field(default_factory=dict)


def running_playground() -> LocatedCluster | None:
    """Return the running local cluster that this user started with ``ycsbpy playground``, or ``None``.

    Raises ``UsageError`` if several are running, because the choice would be arbitrary, and ``ClusterError`` if the
    cluster's PD does not respond.
    """
    from ycsbpy.databases.tikv.playground import statedir
    from ycsbpy.databases.tikv.playground.topology import Phase

    alive = [(home, home.read_topology()) for home in statedir.list_playgrounds() if home.is_running()]
    running = [(home.tag, topology) for home, topology in alive if topology is not None and topology.endpoints]
    if len(running) > 1:
        names = ", ".join(f"{tag}: {','.join(topology.endpoints)}" for tag, topology in running)
        raise UsageError(f"several playgrounds are running ({names}): choose one with --pd")
    if not running:
        starting = [home.tag for home, topology in alive if topology is None or topology.phase is Phase.STARTING]
        if starting:
            raise ClusterError(f"the playground {starting[0]} is still starting; name another cluster with --pd")
        return None
    tag, topology = running[0]
    try:
        info = probe_pd(topology.endpoints, RESPONSE_TIMEOUT_S)
    except ClusterError as error:
        raise ClusterError(f"the playground {tag} ({topology.backend}) is running, but {error}") from None
    located = _cluster_from_pd_info(
        ClusterSource.PLAYGROUND, topology.endpoints, info, f"using the playground {tag} (PD {info.leader})"
    )
    return dataclasses.replace(
        located, details_for_report={**located.details_for_report, "playground": tag, "backend": topology.backend}
    )


async def find_tikv_cluster(
    pd: Sequence[str],
    *,
    tls: TlsFiles | None = None,
    playground: Callable[[], LocatedCluster | None] = running_playground,
    default: str | None = None,
) -> LocatedCluster:
    """Choose the TiKV cluster that a command uses. The first of these that exists is chosen:

    1. The cluster at ``pd``, the PD addresses (host:port) that the user gave.
    2. The running local cluster that ``playground()`` returns. Errors from that function propagate.
    3. A PD at the address ``default`` (127.0.0.1:2379).
    4. An embedded cluster, which the caller must start.

    Raises ``ClusterError`` if ``pd`` does not respond, or if the PD at ``default`` is not ready. Falling back to the
    next choice would put data in an unexpected cluster.

    Raises ``UsageError`` if ``tls`` is given without ``pd``, because local clusters do not use TLS.
    """
    if pd:
        info = await asyncio.to_thread(probe_pd, pd, RESPONSE_TIMEOUT_S, tls)
        return _cluster_from_pd_info(ClusterSource.USER_SPECIFIED, pd, info, f"PD at {','.join(pd)}")
    if tls is not None:
        raise UsageError("TLS needs the address of a cluster: add --pd HOST:PORT")
    located = await asyncio.to_thread(playground)
    if located is not None:
        return located
    default = default or f"127.0.0.1:{with_port_offset(DEFAULT_PD_PORT)}"
    reason = f"no --pd given and nothing at {default}"
    if await asyncio.to_thread(_is_listening, default, CONNECT_TIMEOUT_S):
        try:
            info = await asyncio.to_thread(probe_pd, [default], RESPONSE_TIMEOUT_S)
        except _NotReadyError:
            raise
        except ClusterError:
            reason = f"no --pd given and no PD responds at {default}"
        else:
            return _cluster_from_pd_info(
                ClusterSource.FOUND_AT_DEFAULT_ADDRESS, [default], info, f"using the PD at {default}"
            )
    return LocatedCluster(ClusterSource.EMBEDDED, (), reason)


def _cluster_from_pd_info(kind: ClusterSource, endpoints: Sequence[str], info: PdInfo, reason: str) -> LocatedCluster:
    facts = {"cluster_id": info.cluster_id, "version": info.version}
    return LocatedCluster(kind, tuple(endpoints), reason, facts)


def probe_pd(endpoints: Sequence[str], timeout_s: float, tls: TlsFiles | None = None) -> PdInfo:
    """Fetch the cluster id and PD's leader from the first endpoint that responds.

    Raises ``ClusterError`` if no endpoint responds within ``timeout_s``, or if the server is not PD.
    """
    os.environ.setdefault("GRPC_VERBOSITY", "NONE")  # otherwise gRPC writes to the user's terminal
    deadline = time.monotonic() + timeout_s
    problems: list[ClusterError] = []
    for index, endpoint in enumerate(endpoints):
        budget_s = (deadline - time.monotonic()) / (len(endpoints) - index)
        try:
            return _query_pd(endpoint, max(0.05, budget_s), tls)
        except ClusterError as error:
            problems.append(error)
    kind = _NotReadyError if any(isinstance(error, _NotReadyError) for error in problems) else ClusterError
    raise kind("no PD responds: " + "; ".join(map(str, problems)))


def _query_pd(endpoint: str, timeout_s: float, tls: TlsFiles | None) -> PdInfo:
    import grpc

    from ycsbpy.proto import pdpb_pb2 as pdpb

    with open_channel(endpoint, tls) as channel:
        get_members = channel.unary_unary(
            "/pdpb.PD/GetMembers",
            request_serializer=pdpb.GetMembersRequest.SerializeToString,
            response_deserializer=pdpb.GetMembersResponse.FromString,
        )
        try:
            members = get_members(pdpb.GetMembersRequest(), timeout=timeout_s)
        except grpc.RpcError as error:
            kind = _NotReadyError if error.details() == "server not started" else ClusterError  # PD's message
            raise kind(f"{endpoint}: {describe_rpc_error(error, timeout_s, tls=tls is not None)}") from None
    if members.header.HasField("error"):
        raise _NotReadyError(f"{endpoint}: {members.header.error.message}")
    if not members.header.cluster_id or not members.leader.client_urls:
        raise _NotReadyError(f"{endpoint}: PD has no leader")
    leader = members.leader.client_urls[0].partition("://")[2]
    return PdInfo(members.header.cluster_id, leader, members.leader.binary_version or _fetch_pd_version(endpoint, tls))


def _fetch_pd_version(endpoint: str, tls: TlsFiles | None) -> str:
    """Fetch PD's version from its HTTP API. Return an empty string on failure."""
    from ycsbpy.databases.tikv.observe.pd_http import PdHttp, answer_or

    response = answer_or(lambda: PdHttp([endpoint], 1.0, tls).get("/version"), None)
    return str(response.get("version", "")) if isinstance(response, dict) else ""


def _is_listening(endpoint: str, timeout_s: float) -> bool:
    """Return whether a server accepts TCP connections. This quick check avoids importing gRPC if none does."""
    host, _, port = endpoint.rpartition(":")
    try:
        socket.create_connection((host, int(port)), timeout_s).close()
    except OSError:
        return False
    return True
