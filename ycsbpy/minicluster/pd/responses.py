"""Conversion between PD's data about Regions and protobuf messages."""

from typing import TYPE_CHECKING

from ycsbpy.minicluster import wire
from ycsbpy.minicluster.placement.view import DownPeer, RegionInfo
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from ycsbpy.minicluster.pd.regiontree import RegionTree

type RegionMessage = pdpb.GetRegionResponse | pdpb.RegionResponse | pdpb.Region


def fill_region(response: RegionMessage, info: RegionInfo | None) -> None:
    """Write a Region into ``response``. If ``info`` is ``None``, nothing is written."""
    if info is None:
        return
    response.region.CopyFrom(wire.region_to_pb(info.region))
    if info.leader is not None:
        response.leader.CopyFrom(wire.peer_to_pb(info.leader))
    for down in info.down_peers:
        response.down_peers.add(peer=wire.peer_to_pb(down.peer), down_seconds=down.down_seconds)
    for peer in info.pending_peers:
        response.pending_peers.append(wire.peer_to_pb(peer))


def fill_scanned(response: pdpb.Region, info: RegionInfo) -> None:
    """Like ``fill_region``, for lists. An unknown leader becomes an empty peer, so that the lists stay aligned."""
    fill_region(response, info)
    if info.leader is None:
        response.leader.CopyFrom(metapb.Peer())


def query_regions(regions: RegionTree, request: pdpb.QueryRegionRequest) -> pdpb.QueryRegionResponse:
    """Look up many Regions: by key, by the key after them, and by id. The caller sets the header.

    The response has a Region id for each key, in order, or 0. It describes each Region once. Unknown ids get an empty
    description.
    """
    response = pdpb.QueryRegionResponse()
    regions_by_id: dict[int, RegionInfo] = {}
    for keys, find, ids in (
        (request.keys, regions.find, response.key_id_map),
        (request.prev_keys, regions.find_previous, response.prev_key_id_map),
    ):
        for key in keys:
            info = find(key)
            ids.append(info.region.id if info is not None else 0)
            if info is not None:
                regions_by_id[info.region.id] = info
    for region_id in request.ids:
        info = regions.get(region_id)
        if info is not None:
            regions_by_id[region_id] = info
        elif region_id:
            response.regions_by_id[region_id].SetInParent()
    for region_id, info in regions_by_id.items():
        fill_region(response.regions_by_id[region_id], info)
    return response


def report_from_pb(request: pdpb.RegionHeartbeatRequest) -> RegionInfo:
    """Convert a leader's heartbeat. Raises ``ValueError`` if a role is unknown."""
    return RegionInfo(
        region=wire.region_from_pb(request.region),
        leader=wire.peer_from_pb(request.leader) if request.HasField("leader") else None,
        term=request.term,
        down_peers=tuple(
            sorted(
                (DownPeer(wire.peer_from_pb(down.peer), down.down_seconds) for down in request.down_peers),
                key=lambda down: down.peer.id,
            )
        ),
        pending_peers=tuple(
            sorted((wire.peer_from_pb(peer) for peer in request.pending_peers), key=lambda peer: peer.id)
        ),
        approximate_size=request.approximate_size,
        approximate_keys=request.approximate_keys,
        bytes_written=request.bytes_written,
        keys_written=request.keys_written,
        bytes_read=request.bytes_read,
        keys_read=request.keys_read,
    )
