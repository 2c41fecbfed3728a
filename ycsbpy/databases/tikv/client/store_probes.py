"""Finds out which TiKV stores respond, so that a failure to connect gets the right wait and the right message.

An open port proves nothing: a forwarded port or a proxy accepts connections with no store behind it, and so does the
kernel for a suspended process. So each store is sent a request.
"""

import asyncio
from contextlib import closing
from typing import TYPE_CHECKING, Any, NamedTuple

import grpc

from ycsbpy.databases.tikv.client.pd_client import credentials
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory, accepts_connections
from ycsbpy.databases.tikv.client.region_client import connect
from ycsbpy.errors import ClusterError
from ycsbpy.proto import metapb_pb2 as metapb
from ycsbpy.wording import format_truncated_list

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.client.pd_directory import RegionRoute

_RESPONSE_TIMEOUT_S = 2.0
_PATIENT_TIMEOUT_S = 5.0
"""The timeout for a decision that refuses a job, because a store that is only busy must not cause that."""
_NO_RESPONSE_CODES = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED)


class StoreSurvey(NamedTuple):
    """The number of a cluster's stores, and the advertised addresses of those that did not respond."""

    store_count: int = 0
    silent_addresses: tuple[str, ...] = ()

    @property
    def are_all_silent(self) -> bool:
        return 0 < self.store_count == len(self.silent_addresses)

    def describe_silent_stores(self) -> str:
        addresses = format_truncated_list(self.silent_addresses)
        if self.are_all_silent:
            return f"no TiKV store can be reached from here at its advertised address ({addresses})"
        count = f"{len(self.silent_addresses):,} of {self.store_count:,}"
        return f"{count} stores did not respond at their advertised address ({addresses})"


async def survey_stores(settings: TikvSettings) -> StoreSurvey:
    """Send a request to each store that PD lists. The survey is empty if PD does not respond."""
    try:
        with closing(PdDirectory(settings)) as directory:
            stores = await asyncio.to_thread(directory.stores)
    except ClusterError:
        return StoreSurvey()
    addresses = {store.id: store.address for store in stores}
    silent = addresses.keys() - await _responding_stores(addresses, settings)
    return StoreSurvey(len(addresses), tuple(addresses[store] for store in sorted(silent)))


async def find_unavailable_stores(directory: PdDirectory, settings: TikvSettings) -> list[str]:
    """Describe each store that should serve requests, but does not respond. Stores that are leaving do not count."""
    try:
        stores = await asyncio.to_thread(directory.stores)
    except ClusterError:  # the job itself reports what is wrong with PD
        return []
    addresses = {store.id: store.address for store in stores if store.state == metapb.Up}
    silent = addresses.keys() - await _responding_stores(addresses, settings, _PATIENT_TIMEOUT_S)
    return [f"store {store} at {addresses[store]} does not respond" for store in sorted(silent)]


async def can_elect_new_leader(region: RegionRoute, settings: TikvSettings, *, must_be_gone: bool) -> bool:
    """Return whether the voters other than a Region's leader respond in numbers that form a quorum.

    With ``must_be_gone``, the leader's port must also be closed.
    """
    leader = region.leader.store
    voters = {peer.store for peer in region.peers if peer.role != metapb.Learner}
    others = {store: address for store, address in region.addresses.items() if store in voters - {leader}}
    if len(await _responding_stores(others, settings)) <= len(voters) // 2:
        return False
    return not (must_be_gone and await asyncio.to_thread(accepts_connections, region.addresses[leader]))


async def _responding_stores(
    addresses: Mapping[int, str], settings: TikvSettings, timeout_s: float = _RESPONSE_TIMEOUT_S
) -> set[int]:
    tls = credentials(settings)

    async def responds(address: str) -> bool:
        async with connect(address, tls) as channel:
            check: Any = channel.unary_unary("/grpc.health.v1.Health/Check")
            try:
                await check(b"", timeout=timeout_s)
            except grpc.aio.AioRpcError as error:
                return error.code() not in _NO_RESPONSE_CODES
        return True

    results = await asyncio.gather(*map(responds, addresses.values()))
    return {store for store, has_responded in zip(addresses, results, strict=True) if has_responded}
