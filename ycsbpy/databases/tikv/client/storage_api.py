"""Detects store settings that conflict with a job: a different API version, or disabled TTL support."""

import asyncio
import re
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.client.region_client import CallFailed, StoreRpc
from ycsbpy.errors import PropertyError
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb

if TYPE_CHECKING:
    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.client.errors import Failure
    from ycsbpy.databases.tikv.client.region_client import RegionClient

_API_VERSION_PATTERN = re.compile(r"storage(?:_api_version)?: (V\w+)")
"""Extracts the store's API version from the error message of a raw or transactional call."""
_NONEXISTENT_CF = "ycsbpy-asks-about-ttl"


def check_api_version(failure: Failure, settings: TikvSettings) -> None:
    """Raise ``PropertyError`` if a call has failed because the stores have another version of the API."""
    found = _API_VERSION_PATTERN.search(failure.detail)
    if found is None or failure.name not in ("api_version_not_matched", "invalid_key_mode"):
        return
    version = found[1].upper()
    if version == "V1TTL" and settings.type == "txn":
        reason = "this cluster has API V1 with storage.enable-ttl, so it rejects transactions"
        advice = "use another cluster, or tikv.type=raw if the workload needs no transactions"
        raise PropertyError("tikv.type", f"{reason}; {advice}")
    if (version == "V2") != (settings.apiversion == "V2"):
        reason = f"this cluster has API {version}, not {settings.apiversion} (storage.api-version)"
        raise PropertyError("tikv.apiversion", f"{reason}; write -p tikv.apiversion={version}")


async def probe_whether_ttl_disabled(calls: RegionClient, key: bytes, seconds: float) -> bool:
    """Return whether TTL support is disabled on the store that holds ``key``.

    The test sends a put with a TTL to a nonexistent column family. The put always fails, but a store without TTL
    support rejects the TTL first. ``RawGetKeyTTL`` cannot be used as the test, because it would crash such a store.
    """

    def request() -> kvrpcpb.RawPutRequest:
        return kvrpcpb.RawPutRequest(key=key, value=b"?", ttl=1, cf=_NONEXISTENT_CF)

    try:
        await calls.run(
            StoreRpc("RawPut", kvrpcpb.RawPutResponse, request), key, asyncio.get_running_loop().time() + seconds
        )
    except CallFailed as error:
        return error.failures[-1].name == "ttl_not_enabled"
    return False
