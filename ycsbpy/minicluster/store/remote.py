"""Transactional calls from a store to the leaders of other Regions, on any store."""

import asyncio
from typing import TYPE_CHECKING, Any

from grpc import aio

from ycsbpy.errors import ClusterError
from ycsbpy.minicluster.rpc import channel_options
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto import pdpb_pb2 as pdpb

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.minicluster.store.pdlink import PdLink
    from ycsbpy.proto import metapb_pb2 as metapb

ATTEMPTS = 10
RETRY_S = 0.5
CALL_TIMEOUT_S = 10.0


class RemoteCalls:
    """``find_address`` returns the address of a store, or raises ``LookupError``."""

    def __init__(self, link: PdLink, find_address: Callable[[int], Awaitable[str]]) -> None:
        self._link = link
        self._find_address = find_address
        self._channels: dict[str, aio.Channel] = {}

    async def call(self, name: str, key: bytes, /, **fields: Any) -> tuple[Any, metapb.Region]:
        """Send a command to the Region of a stored key. Returns the response and the Region.

        Raises ``ClusterError`` if the command fails, or if the Region cannot be reached for some seconds.
        """
        reason = ""
        for attempt in range(ATTEMPTS):
            if attempt:
                await asyncio.sleep(RETRY_S)
            found = await self._link.call("GetRegion", pdpb.GetRegionRequest(region_key=key), pdpb.GetRegionResponse)
            region = found.region
            context = kvrpcpb.Context(region_id=region.id, region_epoch=region.region_epoch, peer=found.leader)
            request = getattr(kvrpcpb, f"{name}Request")(context=context, **fields)
            try:
                data = await self._send(name, found.leader.store_id, request.SerializeToString())
            except (LookupError, aio.AioRpcError) as error:
                reason = str(error)
                continue
            response = getattr(kvrpcpb, f"{name}Response").FromString(data)
            if response.HasField("region_error"):
                reason = response.region_error.message
                continue
            errors = response.errors if name == "PessimisticRollback" else response.HasField("error")
            if errors:
                raise ClusterError(f"{name} failed in region {region.id}: {response}")
            return response, region
        raise ClusterError(f"region {region.id} does not execute {name}: {reason}")

    async def _send(self, name: str, store_id: int, data: bytes) -> bytes:
        address = await self._find_address(store_id)
        if address not in self._channels:
            self._channels[address] = aio.insecure_channel(address, channel_options())
        method = "KVPessimisticRollback" if name == "PessimisticRollback" else f"Kv{name}"
        call: Any = self._channels[address].unary_unary(f"/tikvpb.Tikv/{method}")
        response: bytes = await call(data, timeout=CALL_TIMEOUT_S)
        return response

    async def close(self) -> None:
        """Close the connections. The next call opens them again."""
        channels, self._channels = self._channels, {}
        for channel in channels.values():
            await channel.close()
