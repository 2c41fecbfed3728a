"""PD's gRPC service: translates requests into calls of ``ClusterState`` and the results into responses.

``calls`` has what all calls have in common. ``jobservice`` has splits, scatters and operators, ``gcservice`` garbage
collection and etcd.
"""

import asyncio
import logging
from typing import TYPE_CHECKING, Any

import grpc

from ycsbpy.minicluster import wire
from ycsbpy.minicluster.model import NodeState
from ycsbpy.minicluster.pd import responses
from ycsbpy.minicluster.pd.calls import CallFactory, convert_known, parse
from ycsbpy.minicluster.pd.coordinator import Coordinator
from ycsbpy.minicluster.pd.gcservice import GcService
from ycsbpy.minicluster.pd.jobservice import JobService
from ycsbpy.minicluster.pd.regionjobs import RegionJobs
from ycsbpy.minicluster.pd.state import ClusterState, ErrorType, PdError
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from ycsbpy.minicluster.pd.streams import HeartbeatStreams
    from ycsbpy.minicluster.rpc import Context, StreamHandler, UnaryHandler

log = logging.getLogger(__name__)

MAX_SPLIT_COUNT = 1 << 16


async def _list_no_keys(_request: bytes, _context: Context) -> bytes:
    """Respond to client-go, which looks for PD's microservices at its start and once a minute. There are none."""
    return b""


class PdService:
    """The handlers of the service by path."""

    def __init__(
        self,
        state: ClusterState,
        member: pdpb.Member,
        heartbeats: HeartbeatStreams,
        coordinator: Coordinator | None = None,
        jobs: RegionJobs | None = None,
    ) -> None:
        self._state = state
        self._coordinator = coordinator or Coordinator(state, heartbeats)
        self._member = member
        self._heartbeats = heartbeats
        self._calls = CallFactory(state.cluster_id)
        self._gc_calls = GcService(self._calls, state, member)
        self._job_calls = JobService(self._calls, state, jobs or RegionJobs(self._coordinator))

    def unary(self) -> dict[str, UnaryHandler]:
        """Path → handler of a unary call."""
        call = self._calls.call
        table = {
            "GetMembers": call(pdpb.GetMembersRequest, pdpb.GetMembersResponse, self._get_members, any_cluster=True),
            "GetClusterInfo": call(
                pdpb.GetClusterInfoRequest, pdpb.GetClusterInfoResponse, self._get_cluster_info, any_cluster=True
            ),
            "Bootstrap": call(pdpb.BootstrapRequest, pdpb.BootstrapResponse, self._bootstrap),
            "IsBootstrapped": call(pdpb.IsBootstrappedRequest, pdpb.IsBootstrappedResponse, self._is_bootstrapped),
            "AllocID": call(pdpb.AllocIDRequest, pdpb.AllocIDResponse, self._alloc_id),
            "GetStore": call(pdpb.GetStoreRequest, pdpb.GetStoreResponse, self._get_store),
            "PutStore": call(pdpb.PutStoreRequest, pdpb.PutStoreResponse, self._put_store),
            "GetAllStores": call(pdpb.GetAllStoresRequest, pdpb.GetAllStoresResponse, self._get_all_stores),
            "StoreHeartbeat": call(pdpb.StoreHeartbeatRequest, pdpb.StoreHeartbeatResponse, self._store_heartbeat),
            "GetRegion": call(pdpb.GetRegionRequest, pdpb.GetRegionResponse, self._get_region),
            "GetPrevRegion": call(pdpb.GetRegionRequest, pdpb.GetRegionResponse, self._get_prev_region),
            "GetRegionByID": call(pdpb.GetRegionByIDRequest, pdpb.GetRegionResponse, self._get_region_by_id),
            "ScanRegions": call(pdpb.ScanRegionsRequest, pdpb.ScanRegionsResponse, self._scan_regions),
            "BatchScanRegions": call(
                pdpb.BatchScanRegionsRequest, pdpb.BatchScanRegionsResponse, self._batch_scan_regions
            ),
            "AskBatchSplit": call(pdpb.AskBatchSplitRequest, pdpb.AskBatchSplitResponse, self._ask_batch_split),
            "ReportBatchSplit": call(
                pdpb.ReportBatchSplitRequest, pdpb.ReportBatchSplitResponse, self._report_batch_split
            ),
            "GetClusterConfig": call(
                pdpb.GetClusterConfigRequest, pdpb.GetClusterConfigResponse, self._get_cluster_config
            ),
            "IsSnapshotRecovering": call(
                pdpb.IsSnapshotRecoveringRequest,
                pdpb.IsSnapshotRecoveringResponse,
                self._is_snapshot_recovering,
                any_cluster=True,
            ),
            **self._job_calls.unary(),
        }
        return {
            **{f"/pdpb.PD/{name}": handler for name, handler in table.items()},
            **self._gc_calls.unary(),
            "/meta_storagepb.MetaStorage/Get": _list_no_keys,
        }

    def streams(self) -> dict[str, StreamHandler]:
        """Path → handler of a stream."""
        table = {
            "Tso": self._tso,
            "QueryRegion": self._query_region,
            "RegionHeartbeat": self._region_heartbeat,
            "ReportBuckets": self._report_buckets,
        }
        return {f"/pdpb.PD/{name}": handler for name, handler in table.items()}

    # ---- members, ids ----

    def _get_members(self, _request: pdpb.GetMembersRequest, response: pdpb.GetMembersResponse) -> None:
        response.members.append(self._member)
        response.leader.CopyFrom(self._member)
        response.etcd_leader.CopyFrom(self._member)

    def _get_cluster_info(self, _request: Any, response: pdpb.GetClusterInfoResponse) -> None:
        response.service_modes.append(pdpb.PD_SVC_MODE)

    def _get_cluster_config(self, _request: Any, response: pdpb.GetClusterConfigResponse) -> None:
        self._state.require_bootstrapped()
        response.cluster.id = self._state.cluster_id
        response.cluster.max_peer_count = self._state.max_replicas

    def _is_snapshot_recovering(self, _request: Any, response: pdpb.IsSnapshotRecoveringResponse) -> None:
        response.marked = False  # nothing here restores a cluster; a store asks before it opens its data

    def _alloc_id(self, request: pdpb.AllocIDRequest, response: pdpb.AllocIDResponse) -> None:
        count = request.count or 1
        response.id = self._state.alloc_ids(count)
        if count > 1:
            response.count = count

    # ---- bootstrap and stores ----

    def _bootstrap(self, request: pdpb.BootstrapRequest, _response: pdpb.BootstrapResponse) -> None:
        if not request.HasField("store") or not request.HasField("region"):
            raise PdError(ErrorType.UNKNOWN, f"missing store or region meta for bootstrap {self._state.cluster_id}")
        self._state.bootstrap(
            convert_known(wire.store_from_pb, request.store), convert_known(wire.region_from_pb, request.region)
        )

    def _is_bootstrapped(self, _request: Any, response: pdpb.IsBootstrappedResponse) -> None:
        response.bootstrapped = self._state.bootstrapped

    def _get_store(self, request: pdpb.GetStoreRequest, response: pdpb.GetStoreResponse) -> None:
        info = self._state.store(request.store_id)
        response.store.CopyFrom(wire.store_to_pb(info.meta))
        if info.stats is not None:
            response.stats.CopyFrom(info.stats)

    def _put_store(self, request: pdpb.PutStoreRequest, _response: pdpb.PutStoreResponse) -> None:
        self._state.put_store(convert_known(wire.store_from_pb, request.store))
        self._coordinator.mark_changed()

    def _get_all_stores(self, request: pdpb.GetAllStoresRequest, response: pdpb.GetAllStoresResponse) -> None:
        self._state.require_bootstrapped()
        for info in self._state.stores.values():
            if not (request.exclude_tombstone_stores and info.meta.node_state is NodeState.REMOVED):
                response.stores.append(wire.store_to_pb(info.meta))

    def _store_heartbeat(self, request: pdpb.StoreHeartbeatRequest, response: pdpb.StoreHeartbeatResponse) -> None:
        if not request.HasField("stats"):
            raise PdError(ErrorType.UNKNOWN, "invalid store heartbeat command, its stats are missing")
        info = self._state.store_heartbeat(request.stats)
        response.cluster_version = self._state.cluster_version
        response.state = int(info.meta.node_state)  # type: ignore[assignment]

    # ---- Regions ----

    def _get_region(self, request: pdpb.GetRegionRequest, response: pdpb.GetRegionResponse) -> None:
        self._state.require_bootstrapped()
        responses.fill_region(response, self._state.regions.find(request.region_key))

    def _get_prev_region(self, request: pdpb.GetRegionRequest, response: pdpb.GetRegionResponse) -> None:
        self._state.require_bootstrapped()
        responses.fill_region(response, self._state.regions.find_previous(request.region_key))

    def _get_region_by_id(self, request: pdpb.GetRegionByIDRequest, response: pdpb.GetRegionResponse) -> None:
        self._state.require_bootstrapped()
        responses.fill_region(response, self._state.regions.get(request.region_id))

    def _scan_regions(self, request: pdpb.ScanRegionsRequest, response: pdpb.ScanRegionsResponse) -> None:
        self._state.require_bootstrapped()
        for info in self._state.regions.scan(request.start_key, request.end_key, request.limit):
            entry = response.regions.add()
            responses.fill_scanned(entry, info)
            response.region_metas.append(entry.region)
            response.leaders.append(entry.leader)

    def _batch_scan_regions(
        self, request: pdpb.BatchScanRegionsRequest, response: pdpb.BatchScanRegionsResponse
    ) -> None:
        ranges = [(each.start_key, each.end_key) for each in request.ranges]
        for info in self._state.batch_scan(ranges, request.limit, contain_all=request.contain_all_key_range):
            responses.fill_scanned(response.regions.add(), info)

    def _ask_batch_split(self, request: pdpb.AskBatchSplitRequest, response: pdpb.AskBatchSplitResponse) -> None:
        if not request.HasField("region"):
            raise PdError(ErrorType.REGION_NOT_FOUND, "missing region for split")
        if request.split_count > MAX_SPLIT_COUNT:
            raise PdError(ErrorType.UNKNOWN, f"split count {request.split_count} is too large")
        region = convert_known(wire.region_from_pb, request.region)
        for ids in self._state.ask_split(region, request.split_count):
            response.ids.add(new_region_id=ids.region_id, new_peer_ids=ids.peer_ids)

    def _report_batch_split(
        self, request: pdpb.ReportBatchSplitRequest, _response: pdpb.ReportBatchSplitResponse
    ) -> None:
        self._state.report_split(convert_known(wire.region_from_pb, region) for region in request.regions)

    # ---- streams ----

    async def _tso(self, requests: AsyncIterator[bytes], context: Context) -> None:
        async for data in requests:
            request = await parse(pdpb.TsoRequest, data, context)
            await self._calls.check_cluster(request.header.cluster_id, context)
            try:
                stamp = self._state.tso.take(request.count)
            except ValueError as error:
                await context.abort(grpc.StatusCode.UNKNOWN, str(error))
            response = pdpb.TsoResponse(header=self._calls.header, count=request.count)
            response.timestamp.physical, response.timestamp.logical = stamp
            await context.write(response.SerializeToString())

    async def _query_region(self, requests: AsyncIterator[bytes], context: Context) -> None:
        async for data in requests:
            request = await parse(pdpb.QueryRegionRequest, data, context)
            await self._calls.check_cluster(request.header.cluster_id, context)
            try:
                self._state.require_bootstrapped()
                response = responses.query_regions(self._state.regions, request)
                response.header.CopyFrom(self._calls.header)
            except PdError as error:
                response = pdpb.QueryRegionResponse(header=self._calls.error_header(error))
            await context.write(response.SerializeToString())

    async def _region_heartbeat(self, requests: AsyncIterator[bytes], context: Context) -> None:
        stream = self._heartbeats.open()
        sender = asyncio.ensure_future(stream.send_to(context.write))
        try:
            async for data in requests:
                request = await parse(pdpb.RegionHeartbeatRequest, data, context)
                if not self._state.bootstrapped:
                    error = PdError(ErrorType.NOT_BOOTSTRAPPED, "cluster is not bootstrapped")
                    await context.write(
                        pdpb.RegionHeartbeatResponse(header=self._calls.error_header(error)).SerializeToString()
                    )
                    return
                await self._calls.check_cluster(request.header.cluster_id, context)
                store = self._state.stores.get(request.leader.store_id)
                if store is None:
                    await context.abort(
                        grpc.StatusCode.UNKNOWN, f"invalid store ID {request.leader.store_id}, not found"
                    )
                elif store.meta.node_state is not NodeState.REMOVED:
                    reconnected = self._heartbeats.bind(store.meta.id, stream)
                    self._handle_report(request, stream.put)
                    if reconnected:
                        self._coordinator.store_reconnected(store.meta.id, request.region.id)
        finally:
            self._heartbeats.close(stream)
            sender.cancel()
            await asyncio.gather(sender, return_exceptions=True)

    async def _report_buckets(self, requests: AsyncIterator[bytes], context: Context) -> None:
        """Accept and ignore them, because a store whose stream is refused connects again and again."""
        async for data in requests:
            request = await parse(pdpb.ReportBucketsRequest, data, context)
            await self._calls.check_cluster(request.header.cluster_id, context)
        await context.write(pdpb.ReportBucketsResponse(header=self._calls.header).SerializeToString())

    def _handle_report(self, request: pdpb.RegionHeartbeatRequest, send: Callable[[bytes], None]) -> None:
        before = self._state.regions.get(request.region.id)
        try:
            info = convert_known(responses.report_from_pb, request)
            self._state.region_heartbeat(info)
        except PdError as error:
            log.warning("rejected a heartbeat of region %d: %s", request.region.id, error)
            response = pdpb.RegionHeartbeatResponse(header=self._calls.error_header(error))
            response.region_id = request.region.id
            response.target_peer.CopyFrom(request.leader)
            send(response.SerializeToString())
            return
        self._coordinator.region_reported(info, before)
