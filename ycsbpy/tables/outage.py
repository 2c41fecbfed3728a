"""Lets the work around a load, such as its last checkpoint, survive an outage of the database."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

from ycsbpy.config.outages import load_backoff, max_load_outage
from ycsbpy.errors import ClusterError
from ycsbpy.measure.long_work import telling_time

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Config
    from ycsbpy.tables.table import Table

__all__ = ["retry_after_outage"]

T = TypeVar("T")

_RETRIES = 2
_POLL_S, _QUIET_S = 0.5, 5.0


async def retry_after_outage(
    call: Callable[[], Awaitable[T]], table: Table, config: Config, say: Callable[[str], None]
) -> T:
    """Await an idempotent call. After a ``ClusterError``, wait until the table's metadata can be read, and call again.
    An error that recurs although the database responds is permanent, and is raised."""
    for _ in range(_RETRIES if load_backoff(config) else 0):
        try:
            return await call()
        except ClusterError as error:
            with telling_time(say, f"waiting for the database ({error}):", _QUIET_S):
                if not await _responds_within(table, max_load_outage(config) or None):
                    raise
    return await call()


async def _responds_within(table: Table, seconds: float | None) -> bool:
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            while True:
                with suppress(ClusterError):
                    await table.refresh()
                    return True
                await asyncio.sleep(_POLL_S)
    return False
