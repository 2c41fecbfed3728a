"""PD's gRPC calls for splitting and scattering Regions, and for the state of an operator."""

from typing import TYPE_CHECKING

from ycsbpy.minicluster.pd.calls import CallError, CallFactory
from ycsbpy.minicluster.pd.regionjobs import JobError, RegionJobs, ScatterResult
from ycsbpy.minicluster.pd.state import ClusterState, ErrorType, PdError
from ycsbpy.minicluster.placement.operators import ImpossibleError, Status
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.minicluster.rpc import UnaryHandler

STATUSES = {
    Status.RUNNING: pdpb.RUNNING,
    Status.SUCCESS: pdpb.SUCCESS,
    Status.CANCEL: pdpb.CANCEL,
    Status.REPLACE: pdpb.REPLACE,
    Status.TIMEOUT: pdpb.TIMEOUT,
}


class JobService:
    """The handlers by method name."""

    def __init__(self, calls: CallFactory, state: ClusterState, jobs: RegionJobs) -> None:
        self._calls = calls
        self._state = state
        self._jobs = jobs

    def unary(self) -> dict[str, UnaryHandler]:
        """Method name → handler of a unary call."""
        call = self._calls.call
        return {
            "SplitRegions": call(pdpb.SplitRegionsRequest, pdpb.SplitRegionsResponse, self._split),
            "ScatterRegion": call(pdpb.ScatterRegionRequest, pdpb.ScatterRegionResponse, self._scatter),
            "SplitAndScatterRegions": call(
                pdpb.SplitAndScatterRegionsRequest, pdpb.SplitAndScatterRegionsResponse, self._split_and_scatter
            ),
            "GetOperator": call(pdpb.GetOperatorRequest, pdpb.GetOperatorResponse, self._get_operator),
        }

    async def _split(self, request: pdpb.SplitRegionsRequest, response: pdpb.SplitRegionsResponse) -> None:
        self._state.require_bootstrapped()
        result = await self._jobs.split(request.split_keys, request.retry_limit)
        response.finished_percentage = result.percentage
        response.regions_id.extend(result.region_ids)

    async def _scatter(self, request: pdpb.ScatterRegionRequest, response: pdpb.ScatterRegionResponse) -> None:
        self._state.require_bootstrapped()
        if request.regions_id:
            result = await self._scatter_regions(request.regions_id, request.group, request.retry_limit)
            response.finished_percentage = result.percentage
            response.failed_regions_id.extend(sorted(result.failed))
            return
        region_id = request.region_id or request.region.id
        if self._state.regions.get(region_id) is None:
            # PD would build an operator for a Region that only the request describes, but never execute it.
            kind = ErrorType.UNKNOWN if request.HasField("region") else ErrorType.REGION_NOT_FOUND
            raise PdError(kind, f"region {region_id} not found")
        try:
            self._jobs.scatter_one(region_id, request.group)
        except ImpossibleError as error:
            raise CallError(str(error)) from None
        except JobError as error:
            raise PdError(ErrorType.UNKNOWN, str(error)) from None
        response.finished_percentage = 100

    async def _split_and_scatter(
        self, request: pdpb.SplitAndScatterRegionsRequest, response: pdpb.SplitAndScatterRegionsResponse
    ) -> None:
        self._state.require_bootstrapped()
        result = await self._jobs.split(request.split_keys, request.retry_limit)
        scattered = await self._scatter_regions(result.region_ids, request.group, request.retry_limit)
        response.split_finished_percentage = result.percentage
        response.scatter_finished_percentage = scattered.percentage
        response.regions_id.extend(result.region_ids)

    async def _scatter_regions(self, region_ids: Sequence[int], group: str, retry_limit: int) -> ScatterResult:
        try:
            return await self._jobs.scatter(list(region_ids), group, retry_limit)
        except JobError as error:
            raise CallError(str(error)) from None

    def _get_operator(self, request: pdpb.GetOperatorRequest, response: pdpb.GetOperatorResponse) -> None:
        self._state.require_bootstrapped()
        operator = self._jobs.find_operator(request.region_id)
        if operator is None:
            raise PdError(ErrorType.REGION_NOT_FOUND, "Not Found")
        response.region_id = request.region_id
        response.desc = operator.desc.encode()
        response.kind = operator.kind_text().encode()
        response.status = STATUSES[operator.status]
