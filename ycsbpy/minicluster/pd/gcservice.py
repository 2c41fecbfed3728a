"""PD's calls about garbage collection, and the calls of etcd that transactional clients use.

Clients ask for the safe point every ten seconds, because reads before it fail. Older clients read it from a key in
etcd, which a real PD serves on the same port.
"""

from typing import TYPE_CHECKING, Any

from ycsbpy.minicluster.pd.calls import CallError, CallFactory, parse
from ycsbpy.minicluster.pd.gcpoints import GcPointsError
from ycsbpy.proto import etcdpb_pb2 as etcdpb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from ycsbpy.minicluster.pd.state import ClusterState
    from ycsbpy.minicluster.rpc import Context, UnaryHandler

SAFE_POINT_KEY = b"/tidb/store/gcworker/saved_safe_point"


class GcService:
    """The handlers by path."""

    def __init__(self, calls: CallFactory, state: ClusterState, member: pdpb.Member) -> None:
        self._calls = calls
        self._state = state
        self._member = member

    def unary(self) -> dict[str, UnaryHandler]:
        """Path → handler of a unary call."""
        call = self._calls.call
        return {
            "/pdpb.PD/GetGCSafePoint": call(
                pdpb.GetGCSafePointRequest, pdpb.GetGCSafePointResponse, self._get_gc_safe_point
            ),
            "/pdpb.PD/UpdateGCSafePoint": call(
                pdpb.UpdateGCSafePointRequest, pdpb.UpdateGCSafePointResponse, self._update_gc_safe_point
            ),
            "/pdpb.PD/GetGCState": call(pdpb.GetGCStateRequest, pdpb.GetGCStateResponse, self._get_gc_state),
            "/pdpb.PD/UpdateServiceGCSafePoint": call(
                pdpb.UpdateServiceGCSafePointRequest, pdpb.UpdateServiceGCSafePointResponse, self._update_service
            ),
            "/pdpb.PD/GetMinTS": call(pdpb.GetMinTSRequest, pdpb.GetMinTSResponse, self._min_timestamp),
            "/etcdserverpb.Cluster/MemberList": self._list_members,
            "/etcdserverpb.KV/Range": self._read_range,
        }

    def _get_gc_safe_point(self, _request: Any, response: pdpb.GetGCSafePointResponse) -> None:
        self._state.require_bootstrapped()
        response.safe_point = self._state.gc.safe_point

    def _update_gc_safe_point(
        self, request: pdpb.UpdateGCSafePointRequest, response: pdpb.UpdateGCSafePointResponse
    ) -> None:
        self._state.require_bootstrapped()
        response.new_safe_point = self._state.gc.advance(request.safe_point)

    def _get_gc_state(self, request: pdpb.GetGCStateRequest, response: pdpb.GetGCStateResponse) -> None:
        self._state.require_bootstrapped()
        response.gc_state.keyspace_scope.CopyFrom(request.keyspace_scope)
        response.gc_state.txn_safe_point = response.gc_state.gc_safe_point = self._state.gc.safe_point

    def _update_service(
        self, request: pdpb.UpdateServiceGCSafePointRequest, response: pdpb.UpdateServiceGCSafePointResponse
    ) -> None:
        self._state.require_bootstrapped()
        service_id = request.service_id.decode(errors="surrogateescape")
        try:
            lowest = self._state.gc.update(service_id, request.TTL, request.safe_point)
        except GcPointsError as error:
            raise CallError(str(error)) from None
        response.service_id = lowest.service_id.encode(errors="surrogateescape")
        response.TTL = lowest.expires_s - self._state.gc.now_s()
        response.min_safe_point = lowest.safe_point

    def _min_timestamp(self, _request: Any, response: pdpb.GetMinTSResponse) -> None:
        response.timestamp.physical, response.timestamp.logical = self._state.tso.take(1)

    async def _list_members(self, _data: bytes, _context: Context) -> bytes:
        member = self._member
        response = etcdpb.MemberListResponse(header=self._etcd_header())
        response.members.add(
            id=member.member_id, name=member.name, peer_urls=member.peer_urls, client_urls=member.client_urls
        )
        return response.SerializeToString()

    async def _read_range(self, data: bytes, context: Context) -> bytes:
        """Read from etcd. It contains only the safe point, which is missing before the first garbage collection."""
        request = await parse(etcdpb.RangeRequest, data, context)
        response = etcdpb.RangeResponse(header=self._etcd_header())
        end = request.range_end or request.key + b"\0"
        if self._state.gc.safe_point and request.key <= SAFE_POINT_KEY < end:
            response.kvs.add(key=SAFE_POINT_KEY, value=str(self._state.gc.safe_point).encode(), version=1)
            response.count = 1
        return response.SerializeToString()

    def _etcd_header(self) -> etcdpb.ResponseHeader:
        return etcdpb.ResponseHeader(
            cluster_id=self._state.cluster_id, member_id=self._member.member_id, revision=1, raft_term=1
        )
