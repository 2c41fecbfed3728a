"""Splits a table into Regions and distributes them over the stores, before records are loaded.

A new table is one Region on one store. Without splits, that store gets all writes until the Region has grown and PD has
moved its parts.
"""

import time
from collections import defaultdict, deque
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.databases.tikv.observe.pd_http import PdHttp, answer_or
from ycsbpy.databases.tikv.observe.snapshot import wanted_voters
from ycsbpy.databases.tikv.python_driver import TikvPythonDriver
from ycsbpy.drivers.rowcodec import record_key
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.runner.blocking import run_in_thread_until_done
from ycsbpy.wording import format_count
from ycsbpy.workload.region_boundaries import (
    SCATTER_TIMEOUT_S,
    check_supports_presplit,
    region_boundaries,
    suggested_region_count,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.config import TikvSettings
    from ycsbpy.databases.tikv.client.keyspace import KeyCodec
    from ycsbpy.databases.tikv.client.pd_directory import PdDirectory, RegionRoute
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.workload.base import Workload

_PD_SPLIT_OPERATOR_TIMEOUT_S = 10.0
_POLL_INTERVAL_S = 0.2
_SCATTER_RETRIES = 6


def check_pre_split_supported(workload: Workload, driver: type[DriverBase]) -> None:
    """Raise ``NotSupportedError`` if the workload or the driver does not support pre-splitting."""
    if not issubclass(driver, TikvPythonDriver):
        raise NotSupportedError(f"presplit: needs the driver native or python, not {driver.name}")
    check_supports_presplit(workload)


async def pre_split(workload: Workload, driver: TikvPythonDriver, regions: int) -> str:
    """Split a workload's table into Regions, and return a one-line summary.

    If ``regions`` is 0, the count is chosen from the numbers of records and stores.
    """
    directory = driver.directory()

    def split() -> str:
        keys = region_boundaries(workload, regions or suggested_region_count(workload, len(directory.stores())))
        first, *boundaries = (driver.codec.add_prefix(record_key(workload.table, key)) for key in (b"", *keys))
        return split_at_keys(directory, driver.settings, driver.codec, first, boundaries)

    try:
        return await run_in_thread_until_done(split, cancel=directory.close)
    finally:
        directory.close()


def split_at_keys(
    directory: PdDirectory,
    settings: TikvSettings,
    codec: KeyCodec,
    first_key: bytes,
    boundaries: Sequence[bytes],
    subject: str = "the table",
) -> str:
    """Split and scatter like ``split_and_scatter``, or only split if there are fewer stores than replicas."""
    pd, stores = PdHttp(settings.pd, tls=settings.tls_files), len(directory.stores())
    replicas = answer_or(lambda: wanted_voters(pd), 0)
    if stores >= replicas:
        return split_and_scatter(directory, first_key, boundaries, subject=subject)
    made = format_count(_split_regions_via_pd_operators(directory, pd, codec, boundaries) + 1, "Region")
    return f"split {subject} into {made}; PD moves none, with {format_count(stores, 'store')} for {replicas} replicas"


def _regions_of_keys(directory: PdDirectory, keys: Sequence[bytes]) -> Iterator[tuple[bytes, RegionRoute | None]]:
    """Yield each key with its Region, or with ``None`` if the Region has no leader. Regions are fetched in pages."""
    page: deque[RegionRoute] = deque()
    for key in sorted(keys):
        while page and b"" < page[0].end <= key:
            page.popleft()
        page = page or deque(directory.regions(key, max(keys) + b"\0"))
        yield key, page[0] if page and page[0].start <= key else None


def _split_regions_via_pd_operators(
    directory: PdDirectory, pd: PdHttp, codec: KeyCodec, boundaries: Sequence[bytes]
) -> int:
    """Split Regions at the keys in ``boundaries`` with PD's ``split-region`` operator. Return how many of the keys now
    start a Region.

    Used if the cluster has fewer stores than its replication factor. PD's usual ``SplitRegions`` call would then wait a
    minute and give up.
    """
    deadline, requested = time.monotonic() + _PD_SPLIT_OPERATOR_TIMEOUT_S, set[int]()
    while True:
        missing = defaultdict(list)
        for key, region in _regions_of_keys(directory, boundaries):
            if region is None or region.start != key:
                missing[0 if region is None else region.id].append(codec.to_pd_key(key).hex())
        if not missing or time.monotonic() > deadline:
            return len(boundaries) - sum(map(len, missing.values()))
        for region_id in missing.keys() - requested - {0}:
            with suppress(ClusterError):  # the Region has another operator
                pd.start_operator("split-region", region_id, policy="usekey", keys=missing[region_id])
                requested.add(region_id)
        time.sleep(_POLL_INTERVAL_S)


def split_and_scatter(
    directory: PdDirectory,
    first_key: bytes,
    boundaries: Sequence[bytes],
    *,
    subject: str = "the table",
    seconds: float = SCATTER_TIMEOUT_S,
    sleep: Callable[[float], object] = time.sleep,
) -> str:
    """Split Regions at the keys in ``boundaries``, and have PD spread them over the stores. Return a one-line summary.

    This waits up to ``seconds``. Unfinished splits or moves are not an error, because the table can be loaded anyway.

    Keys include the keyspace prefix. Raises ``ClusterError`` if PD is unreachable or rejects the request.
    """
    deadline = time.monotonic() + seconds
    if missing := [
        key for key, region in _regions_of_keys(directory, boundaries) if region is None or region.start != key
    ]:
        directory.split_regions(missing, seconds)
    regions = sorted(
        {region.id for _, region in _regions_of_keys(directory, [first_key, *boundaries]) if region is not None}
    )
    refused = directory.scatter_regions(regions, seconds)
    for attempt in range(_SCATTER_RETRIES):  # PD refuses a new Region until its replicas have caught up
        if not refused or time.monotonic() > deadline:
            break
        sleep(_POLL_INTERVAL_S * 2**attempt)
        refused = directory.scatter_regions(refused, seconds)
    moving = regions
    while moving := directory.changing(moving):
        if time.monotonic() > deadline:
            return f"PD is still distributing {len(moving):,} of {format_count(len(regions), 'Region')} of {subject}"
        sleep(_POLL_INTERVAL_S)
    planned = len(boundaries) + 1
    only = f" instead of {planned:,} (PD does not split Regions that lack replicas)" if len(regions) < planned else ""
    result = "but PD refused to move some of them" if refused else "distributed over the stores"
    return f"split {subject} into {format_count(len(regions), 'Region')}{only}, {result}"
