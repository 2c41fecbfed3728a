"""Detects whether an API V1 cluster contains transactional data, which raw access could damage.

The search takes about a second, and looks for two signs:

- Region boundaries that are encoded like transactional keys.
- MVCC keys inside Regions. In a large cluster, only a few Regions are sampled for each key prefix.

Leftovers of earlier ycsbpy runs do not count: ycsbpy's metadata, and the empty Regions of dropped tables.
"""

import asyncio
import re
from contextlib import suppress
from os.path import commonprefix
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.tikv.catalog import METADATA_TABLE
from ycsbpy.databases.tikv.client.errors import classify_store_error
from ycsbpy.databases.tikv.client.keyspace import KeyCodec
from ycsbpy.databases.tikv.client.pd_client import UnimplementedError
from ycsbpy.databases.tikv.client.pd_directory import PdDirectory
from ycsbpy.databases.tikv.client.region_client import CallFailed, StoreRpc
from ycsbpy.databases.tikv.python_driver import new_calls
from ycsbpy.errors import ClusterError
from ycsbpy.proto import kvrpcpb_pb2 as kvrpcpb
from ycsbpy.proto.memcomparable import from_memcomparable, memcomparable

if TYPE_CHECKING:
    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.client.region_client import RegionClient

_TXN_DATA_SEARCH_TIMEOUT_S = 0.7
_MAX_REGIONS_IN_FIRST_PD_QUERY, _REGIONS_PER_PAGE, _MAX_SAMPLED_KEY_PREFIXES = 1024, 8, 24
_KEY_PREFIX_LENGTHS_TO_SAMPLE = (1, 8)
"""The key prefix lengths, in bytes, by which Regions are grouped when there are too many to check them all.

A few Regions are sampled from each group. Without grouping, nearly all samples could come from one large table.
"""
_MAX_REGIONS_TO_SPOT_CHECK, _MAX_CONCURRENT_SCANS = 128, 16
_MIN_REGIONS_IN_TXN_DATA_SEARCH = 8
"""The number of Regions that are always checked for transactional data, even if a busy machine has already used up the
search's time limit."""
_KEYSPACE_PREFIX_BYTES = 4
_TIMESTAMP_BYTES = 8
_METADATA_RANGE = (memcomparable(f"{METADATA_TABLE}:".encode()), memcomparable(f"{METADATA_TABLE};".encode()))
_TIDB_KEY_PATTERN = re.compile(rb"m.{8}[\xf7-\xff]|t[\x7f\x80]", re.DOTALL)
"""Matches the start of TiDB's table keys and encoded metadata keys, such as ``mDB:1``."""
_TABLE_KEY_PATTERN = re.compile(rb"[^\0-\x1f:]+:")

RegionBounds = tuple[bytes, bytes]


class TxnDataSearchResult(NamedTuple):
    """The result of searching a TiKV cluster for transactional data. Both fields are empty if there is none.

    - ``description``: what was found, as text for the user.
    - ``inconclusive_reason``: why the search could not be completed.
    """

    description: str = ""
    inconclusive_reason: str = ""


async def detect_txn_data(
    settings: TikvSettings,
    table_key: bytes,
    seconds: float,
    *,
    check_gc_safe_point: bool = True,
    directory: PdDirectory | None = None,
) -> TxnDataSearchResult:
    """Search a TiKV cluster for transactional data, without writing anything.

    - ``table_key``: a key whose Region is always included, even if a large cluster is only sampled.
    - ``seconds``: the timeout for scanning the Regions that are most likely to hold such data.
    - ``check_gc_safe_point``: whether a nonzero GC safe point in PD counts as evidence.
    - ``directory``: the PD client to use. This function closes it.
    """
    began = asyncio.get_running_loop().time()
    directory = directory or PdDirectory(settings)
    calls = new_calls(settings, KeyCodec(), directory=directory)
    try:
        regions = await asyncio.to_thread(_sample_regions, directory, table_key)
        if bound := next(
            (bound for region in regions for bound in region if _region_bound_implies_txn_data(bound)), None
        ):
            return TxnDataSearchResult(f"a Region begins at the encoded key {_format_key(bound)}")
        regions.sort(key=_region_sort_key)
        to_scan = [
            region
            for index, region in enumerate(regions)
            if index < _MAX_REGIONS_TO_SPOT_CHECK or _may_hold_txn_data(region)
        ]
        evidence = await _scan_regions_for_mvcc_keys(
            calls, to_scan, began + _TXN_DATA_SEARCH_TIMEOUT_S, began + seconds
        )
        with suppress(UnimplementedError):
            if (
                check_gc_safe_point
                and not evidence.description
                and (safe_point := await asyncio.to_thread(directory.gc_safe_point))
            ):
                return TxnDataSearchResult(f"its GC safe point is {safe_point}")
    except ClusterError as error:
        return TxnDataSearchResult(inconclusive_reason=str(error))
    finally:
        await calls.close()
    return evidence


def _sample_regions(directory: PdDirectory, table_key: bytes) -> list[RegionBounds]:
    """Return the bounds of the Regions to search: all Regions of a small cluster, or a sample of a large one."""
    first = directory.bounds(b"", _MAX_REGIONS_IN_FIRST_PD_QUERY)
    if not (first_end := _next_page_start(first)):
        return first
    regions = dict(first)
    for key in (table_key, b"m", b"t", b"x", b"\xff" * 16):  # TiDB has its keys below m and t
        regions.update(directory.bounds(key, _REGIONS_PER_PAGE))
    for length in _KEY_PREFIX_LENGTHS_TO_SAMPLE:
        end = first_end
        for _ in range(_MAX_SAMPLED_KEY_PREFIXES):
            page = directory.bounds(end[:length] + b"\xff" * 16, _REGIONS_PER_PAGE)
            regions.update(page)
            if not (end := _next_page_start(page)):
                break
    return sorted(regions.items())


def _next_page_start(page: list[RegionBounds]) -> bytes:
    """Return the start key of the next page of Regions, or an empty key after the last page."""
    if not page:
        return b""
    _, end = page[-1]
    return end


def _region_sort_key(region: RegionBounds) -> tuple[bool, int]:
    """Return a sort key that puts the Regions most likely to hold transactional data first.

    Regions are ordered by whether their boundary keys look transactional, and then by the width of their key range,
    widest first.
    """
    return not _may_hold_txn_data(region), len(commonprefix(region))  # noqa: RUF071  these are no paths


async def _scan_regions_for_mvcc_keys(
    calls: RegionClient, regions: list[RegionBounds], soft_deadline: float, hard_deadline: float
) -> TxnDataSearchResult:
    loop, slots = asyncio.get_running_loop(), asyncio.Semaphore(_MAX_CONCURRENT_SCANS)

    async def scan(index: int, region: RegionBounds) -> TxnDataSearchResult:
        async with slots:
            deadline = hard_deadline if _may_hold_txn_data(region) else soft_deadline
            if index < _MIN_REGIONS_IN_TXN_DATA_SEARCH:
                deadline = max(deadline, loop.time() + 3 * _TXN_DATA_SEARCH_TIMEOUT_S)
            try:
                if loop.time() < deadline:
                    key = await _first_mvcc_key(calls, region, deadline)
                    return TxnDataSearchResult(
                        "" if key is None else f"the column family write has the key {_format_key(key)}"
                    )
                unknown = "not all Regions were read in time"
            except CallFailed as error:
                unknown = f"a Region cannot be read ({error.failures[0].name})"
        return TxnDataSearchResult(inconclusive_reason=unknown) if _may_hold_txn_data(region) else TxnDataSearchResult()

    scans, unknown = [asyncio.create_task(scan(*each)) for each in enumerate(regions)], ""
    try:
        for done in asyncio.as_completed(scans):
            if (evidence := await done).description:
                return evidence
            unknown = unknown or evidence.inconclusive_reason
        return TxnDataSearchResult(inconclusive_reason=unknown)
    finally:
        for task in scans:
            task.cancel()
        await asyncio.gather(*scans, return_exceptions=True)


async def _first_mvcc_key(calls: RegionClient, region: RegionBounds, deadline: float) -> bytes | None:
    """Return the first MVCC key in a Region, skipping ycsbpy's own metadata."""
    (start, end), (metadata_start, metadata_end) = region, _METADATA_RANGE
    key = await _first_write_cf_key(calls, start, deadline)
    if key is None or not metadata_start <= key < metadata_end:
        return key
    if end and end <= metadata_end:
        return None
    return await _first_write_cf_key(calls, metadata_end, deadline)


async def _first_write_cf_key(calls: RegionClient, start: bytes, deadline: float) -> bytes | None:
    """Return the first key of the ``write`` column family between ``start`` and the end of its Region."""

    def request() -> kvrpcpb.RawScanRequest:
        return kvrpcpb.RawScanRequest(start_key=start, limit=1, key_only=True, cf="write")

    for pair in (await calls.run(StoreRpc("RawScan", kvrpcpb.RawScanResponse, request), start, deadline)).kvs:
        if pair.HasField("error"):
            raise CallFailed([classify_store_error(pair.error.abort)])
        return pair.key
    return None


def _decode_key(key: bytes) -> bytes | None:
    try:
        return from_memcomparable(key)
    except ValueError:
        return None


def _may_hold_txn_data(region: RegionBounds) -> bool:
    """Return whether a Region could contain transactional data, judging by its start and end keys.

    Transactional keys are stored in memcomparable encoding. A Region is ruled out if one boundary violates that
    encoding and the other is not a transactional data key either.
    """
    is_usable = all(not bound or _decode_key(bound) is not None for bound in region)
    return is_usable or any(map(_is_encoded_txn_key, region))


def _region_bound_implies_txn_data(bound: bytes) -> bool:
    """Return whether a Region boundary shows that an application, such as TiDB, stores transactional data in the
    cluster.

    Boundaries that look like benchmark keys (``usertable:user1``) do not count, because they remain after the
    benchmark's table is dropped.
    """
    key = _decode_key(bound) or b""
    return _is_encoded_txn_key(bound) and (
        _TIDB_KEY_PATTERN.match(key) is not None or _TABLE_KEY_PATTERN.match(key) is None
    )


def _is_encoded_txn_key(bound: bytes) -> bool:
    """Return whether a Region boundary is an encoded transactional key.

    Return ``False`` for a bare keyspace prefix (``x`` or ``r``, followed by a 3-byte ID). PD creates those boundaries
    even in an empty cluster.
    """
    key = _decode_key(bound)
    if not key or key in (b"s\0\0\0", b"y\0\0\0"):  # the ends of the last keyspace
        return False
    return len(key) != _KEYSPACE_PREFIX_BYTES or key[:1] not in (b"x", b"r")


def _format_key(key: bytes) -> str:
    return repr((_decode_key(key) or _decode_key(key[:-_TIMESTAMP_BYTES]) or key)[:32])[1:]
