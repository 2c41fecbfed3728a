"""Finds the routers, or the members of a replica set, that should share a job's load but are down."""

import asyncio
import time
from contextlib import suppress
from typing import TYPE_CHECKING

from pymongo import ReadPreference
from pymongo.errors import PyMongoError

from ycsbpy.databases.common.settings import format_address

if TYPE_CHECKING:
    from pymongo import AsyncMongoClient
    from pymongo.server_description import ServerDescription

    from ycsbpy.databases.mongodb.connector import Document

_DISCOVERY_TIMEOUT_S = 5.0
_POLL_INTERVAL_S = 0.02
_MODES_FOR_PRIMARY = (ReadPreference.PRIMARY.mode, ReadPreference.PRIMARY_PREFERRED.mode)


async def find_unavailable_servers(client: AsyncMongoClient[Document]) -> list[str]:
    """Describe the servers that do not respond. Secondaries count only if the read preference sends reads to them."""
    is_sharded = client.topology_description.topology_type_name == "Sharded"
    if not is_sharded and client.read_preference.mode in _MODES_FOR_PRIMARY:
        return []
    deadline_s = time.monotonic() + _DISCOVERY_TIMEOUT_S
    while any(server.error is None for server in _unknown_servers(client)) and time.monotonic() < deadline_s:  # noqa: ASYNC110  PyMongo has no event
        await asyncio.sleep(_POLL_INTERVAL_S)
    addresses = sorted(format_address(server.address[0], server.address[1] or 0) for server in _unknown_servers(client))
    if addresses and not is_sharded:
        with suppress(PyMongoError):
            hello = await client.admin.command("ismaster", read_preference=client.read_preference)
            addresses = [address for address in addresses if address not in hello.get("arbiters", ())]
    return [f"mongodb at {address} does not respond" for address in addresses]


def _unknown_servers(client: AsyncMongoClient[Document]) -> list[ServerDescription]:
    servers = client.topology_description.server_descriptions().values()
    return [server for server in servers if not server.is_server_type_known]
