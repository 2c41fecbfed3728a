"""Retries a load's bookkeeping, such as its final checkpoint, after a database outage."""

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.config.outages import outage_timeout_s_for_load, retry_delays_for_load
from ycsbpy.drivers.transient_errors import TRANSIENT_ERRORS, database_error_name
from ycsbpy.errors import ClusterError
from ycsbpy.measure.statement_progress import report_elapsed_time

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Config
    from ycsbpy.tables.table import BenchmarkTable


_MAX_UNCLASSIFIED_ERROR_RETRIES = 2
"""The maximum number of retries after errors that are not known to be either transient or permanent."""
_INITIAL_RETRY_DELAY_S, _MAX_RETRY_DELAY_S = 0.1, 60.0
_POLL_INTERVAL_S, _PROGRESS_MESSAGE_DELAY_S = 0.5, 5.0


async def retry_after_outage[T](
    call: Callable[[], Awaitable[T]],
    table: BenchmarkTable,
    config: Config,
    notify: Callable[[str], None],
    is_safe_after: Callable[[ClusterError], bool] = lambda _: True,
) -> T:
    """Await an idempotent ``call``, retrying transient database errors with exponential backoff.

    Give up if the outage lasts longer than the configured timeout, or if ``is_safe_after`` is false for the error.
    """
    max_outage_s = outage_timeout_s_for_load(config) or None
    pause_s, paused_s, unclassified = _INITIAL_RETRY_DELAY_S, 0.0, 0
    while True:
        try:
            return await call()
        except ClusterError as error:
            if not is_safe_after(error):
                raise
            name = database_error_name(error)
            is_transient = name in TRANSIENT_ERRORS
            # Before the first successful write, such an error can also mean a wrong address.
            if not name or (is_transient and table.uses_metadata and not table.has_accepted_write):
                unclassified += 1
                is_transient = unclassified <= _MAX_UNCLASSIFIED_ERROR_RETRIES
            if not (is_transient and retry_delays_for_load(config)) or (max_outage_s and paused_s > max_outage_s):
                raise
            notify(f"retrying after an error: {error}")
            await asyncio.sleep(pause_s)
            pause_s, paused_s = min(2 * pause_s, _MAX_RETRY_DELAY_S), paused_s + pause_s
            with report_elapsed_time(notify, "waiting for the database:", _PROGRESS_MESSAGE_DELAY_S):
                if not await _database_responds_within(table, max_outage_s):
                    raise


async def _database_responds_within(table: BenchmarkTable, seconds: float | None) -> bool:
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            while True:
                with suppress(ClusterError):
                    await table.refresh_metadata()
                    return True
                await asyncio.sleep(_POLL_INTERVAL_S)
    return False
