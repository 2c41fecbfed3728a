"""Splits a table into Regions and distributes them over the stores, before records are loaded.

A new table is one Region on one store. Without splits, that store gets all writes until the Region has grown and PD has
moved its parts.
"""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from ycsbpy.drivers.rowcodec import record_key
from ycsbpy.drivers.tikv.tikv_python import TikvPythonDriver
from ycsbpy.errors import NotSupportedError
from ycsbpy.runner.blocking import to_its_end
from ycsbpy.wording import counted
from ycsbpy.workload.boundaries import region_boundaries, suggested_regions
from ycsbpy.workload.core import CoreWorkload

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.tikv.pd_directory import PdDirectory
    from ycsbpy.workload.base import Workload

__all__ = ["pre_split", "split_and_scatter"]

_WITHIN_S = 60.0
_PAUSE_S = 0.2


async def pre_split(workload: Workload, driver: DriverBase, regions: int) -> str:
    """Split the table of a workload. With 0 ``regions``, the number depends on the records and the stores.

    Return one line about the result. Raises ``NotSupportedError`` for other workloads and drivers.
    """
    if not isinstance(driver, TikvPythonDriver) or not isinstance(workload, CoreWorkload):
        raise NotSupportedError(f"presplit: needs the core workload and the driver native or python, not {driver.name}")
    directory = driver.directory()

    def split() -> str:
        keys = region_boundaries(workload, regions or suggested_regions(workload, len(directory.stores())))
        first, *boundaries = (driver.codec.key(record_key(workload.table, key)) for key in (b"", *keys))
        return split_and_scatter(directory, first, boundaries)

    try:
        return await to_its_end(split, cancel=directory.close)
    finally:
        directory.close()


def split_and_scatter(
    directory: PdDirectory,
    first_key: bytes,
    boundaries: Sequence[bytes],
    *,
    seconds: float = _WITHIN_S,
    sleep: Callable[[float], object] = time.sleep,
) -> str:
    """Split at the boundaries and let PD distribute the Regions. Wait until PD has finished, at most ``seconds``.

    The keys are those of requests. Return one line about the result, also if it is incomplete, because a load works
    with any distribution. Raises ``ClusterError`` if PD cannot be reached or refuses.
    """
    deadline = time.monotonic() + seconds
    starts = {key: region[1] for key in boundaries if (region := directory.region(key)) is not None}
    if missing := [key for key in boundaries if starts.get(key) != key]:
        directory.split_regions(missing, seconds)
    regions = {region[0] for key in (first_key, *boundaries) if (region := directory.region(key)) is not None}
    all_accepted = directory.scatter_regions(sorted(regions), seconds)
    moving = regions
    while moving := {region for region in moving if directory.is_changing(region)}:
        if time.monotonic() > deadline:
            return f"PD is still distributing {len(moving):,} of {counted(len(regions), 'Region')} of the table"
        sleep(_PAUSE_S)
    planned = len(boundaries) + 1
    only = f" instead of {planned:,} (PD does not split Regions that lack replicas)" if len(regions) < planned else ""
    result = "distributed over the stores" if all_accepted else "but PD refused to move some of them"
    return f"split the table into {counted(len(regions), 'Region')}{only}, {result}"
