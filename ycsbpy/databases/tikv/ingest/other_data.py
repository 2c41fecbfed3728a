"""Finds out whether an ingest could corrupt other data in the cluster.

Some versions of TiKV let an ingest race with any write on the same store, which can move RocksDB's sequence number back
(tikv/tikv#19891). That is rare, but the victim can be any table.
"""

import asyncio
import re
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.tikv.catalog import METADATA_TABLE
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.pd_client import credentials
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.raw_client import RawKvClient
from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.drivers.rowcodec import table_range

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.config import TikvSettings
    from ycsbpy.proto import metapb_pb2 as metapb

_RACING_VERSIONS = re.compile(r"v?(7\.5\.6-|7\.5\.7\b|8\.5\.[3-7]\b|9\.0\.0-)")
"""Besides these releases, some hotfixes of 7.5.6 and the previews of 9.0 have the race."""
_AFTER_ALL_KEYS = b"\xff" * 64


def ingests_race_with_writes(version: str) -> bool:
    """Return whether an ingest can corrupt other tables on a store with this version of TiKV."""
    return _RACING_VERSIONS.match(version) is not None


async def describe_danger_to_other_data(settings: TikvSettings, stores: Sequence[metapb.Store], table: str) -> str:
    """Return why an ingest into ``table`` endangers other data, or an empty string. Raises ``ClusterError``."""
    racing = [store.version for store in stores if ingests_race_with_writes(store.version)]
    if not racing:
        return ""
    try:
        if not await _has_other_keys(settings, table):
            return ""
        finding = "has"
    except CallFailed:
        finding = "may have"
    return f"this cluster {finding} other data, which an ingest can corrupt on TiKV {printable(racing[0])}"


async def _has_other_keys(settings: TikvSettings, table: str) -> bool:
    """Search the stored keys, raw and transactional, around the table and ycsbpy's metadata."""
    codec = KeyCodec(is_txn=settings.type == "txn")
    own_bounds = sorted(codec.to_pd_key(key) for name in (table, METADATA_TABLE) for key in table_range(name, b""))
    bounds = [b"", *own_bounds, _AFTER_ALL_KEYS]
    gaps = list(zip(bounds[::2], bounds[1::2], strict=True))
    deadline = asyncio.get_running_loop().time() + settings.timeout_seconds
    for family in ("write", "default"):
        client = RawKvClient(PdDirectory(settings), KeyCodec(), credentials(settings), column_family=family)
        try:
            for start, end in gaps:
                if await client.scan(start, end, 1, deadline, keys_only=True):
                    return True
        finally:
            await client.close()
    return False
