"""Reads a bounded sample of a table, on any database."""

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, cast

from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.catalog import ROWS_AT_EACH_END, BuiltInCatalog, TableSample
from ycsbpy.drivers.leader_reads import force_leader_reads
from ycsbpy.errors import YcsbpyError
from ycsbpy.runner.blocking import run_in_thread_until_done

if TYPE_CHECKING:
    from ycsbpy.drivers.base import DriverBase, SyncDriver
    from ycsbpy.drivers.catalog import Catalog
    from ycsbpy.ops import Row

_TIMEOUT_S = 30.0


async def sample_table(driver: DriverBase, catalog: Catalog, table: str, keyprefix: str) -> TableSample:
    """Return some rows of a table. Nothing is known if they cannot be read, as without the privilege."""
    with suppress(YcsbpyError, TimeoutError), force_leader_reads():
        async with asyncio.timeout(_TIMEOUT_S):
            if isinstance(catalog, BuiltInCatalog) and (sample := await catalog.sample(table)) is not None:
                return sample
            if await catalog.is_empty(table):
                return TableSample(is_empty=True)
            behind_records = keyprefix.encode(errors="surrogateescape") + b":"  # the byte that follows the digits
            return TableSample([*await _scan(driver, table, b""), *await _scan(driver, table, behind_records)])
    return TableSample()


async def _scan(driver: DriverBase, table: str, start: bytes) -> list[tuple[bytes, Row | None]]:
    if isinstance(driver, Driver):
        found = await driver.scan(table, start, ROWS_AT_EACH_END, None)
    else:
        scan = cast("SyncDriver", driver).scan
        found = await run_in_thread_until_done(lambda: scan(table, start, ROWS_AT_EACH_END, None), cancel=lambda: None)
    if found.error == "bad_row":
        return [(b"", None)]
    rows = found.rows or ()
    return list(zip(found.keys or [b""] * len(rows), rows, strict=False))
