"""Waits until all Regions of a cluster have all their replicas, by asking PD."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from ycsbpy.errors import ClusterError
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Sequence

POLL_S = 0.02
CALL_TIMEOUT_S = 3.0


def replication_problem(regions: Sequence[pdpb.Region], replicas: int) -> str:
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
                problem = replication_problem(answer.regions, replicas)
            except grpc.RpcError as error:
                problem = f"PD does not respond: {error.details()}"
            if not problem:
                return
            if time.monotonic() >= deadline:
                raise ClusterError(f"not replicated within {timeout_s:g} s: {problem}")
            time.sleep(POLL_S)
