"""Checks whether the server is still alive when operations get no responses.

This distinguishes an outage from operations that are only blocked, by a lock or by a full connection pool.
"""

import asyncio
import time
from contextlib import suppress
from contextvars import copy_context
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.drivers.connection_log import ConnectionLog, current_connection_log, use_connection_log
from ycsbpy.errors import YcsbpyError
from ycsbpy.jobs.driver_context import open_driver
from ycsbpy.measure.progress import NullObserver
from ycsbpy.measure.server_info import LivenessProbe
from ycsbpy.measure.window_index import has_non_error_responses

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.drivers.base import Driver, SyncDriver
    from ycsbpy.drivers.database import ServerStatsWatcher
    from ycsbpy.measure.progress import PhaseProgress

_PROBE_TIMEOUT_S = 3.0
_PROBE_INTERVAL_NS = 5 * NS_PER_SECOND
"""The minimum time between two checks of whether the server is alive, while operations get no responses."""
_MAX_LIVENESS_PROBES = 20


class LivenessProber(NullObserver):
    """Checks whether the server is alive whenever operations get no response for a whole measurement interval.

    The server counts as alive if it responds on either of two connections:

    - the existing connection that collects server statistics, which works even if a connection pooler is full;
    - a new connection, which works even if a lock blocks the existing one.

    No new connection can be opened if the user supplied a driver object.
    """

    def __init__(self, watcher: ServerStatsWatcher, new_driver: Callable[[], Driver | SyncDriver] | None) -> None:
        self._watcher = watcher
        self._new_driver = new_driver
        self._context = copy_context()
        self._probes: list[LivenessProbe] = []
        self._tasks: list[asyncio.Task[None]] = []
        self._next_probe_ns = 0

    def progress(self, progress: PhaseProgress) -> None:
        if progress.window is None or progress.begun <= progress.ended or has_non_error_responses(progress.window):
            self._next_probe_ns = 0
        elif progress.elapsed_ns >= self._next_probe_ns and len(self._tasks) < _MAX_LIVENESS_PROBES:
            self._next_probe_ns = progress.elapsed_ns + _PROBE_INTERVAL_NS
            self._tasks.append(asyncio.create_task(self._probe(), context=self._context.copy()))

    async def finish(self) -> tuple[LivenessProbe, ...]:
        """Cancel the pending probes, and return the results of all probes."""
        await _cancel_tasks(self._tasks)
        return tuple(self._probes)

    async def _probe(self) -> None:
        sent_wall_ns, has_response = time.time_ns(), False
        servers, silent = self._watcher.server_count, list[str]()

        async def all_answer() -> bool:
            silent.extend(await self._watcher.unresponsive_servers())
            return servers > 0 and not silent

        log = ConnectionLog()  # keep the probes out of the phase's connection log
        log.listeners = current_connection_log().listeners  # but a load must hear if a borrowed connection has broken
        with use_connection_log(log):
            requests = [asyncio.create_task(all_answer())]
        with use_connection_log(ConnectionLog()):
            if self._new_driver is not None and servers <= 1:
                requests.append(asyncio.create_task(_can_connect(self._new_driver)))
        try:
            with suppress(TimeoutError):
                for request in asyncio.as_completed(requests, timeout=_PROBE_TIMEOUT_S):
                    if has_response := await request:
                        break
        finally:
            if has_response or self._new_driver is not None:
                known_silent = () if has_response else tuple(silent)
                self._probes.append(
                    LivenessProbe(sent_wall_ns, time.time_ns(), has_response, max(servers, 1), known_silent)
                )
            await _cancel_tasks(requests)


async def _can_connect(new_driver: Callable[[], Driver | SyncDriver]) -> bool:
    """Return whether a new driver can connect and gets a response to its first request."""
    try:
        async with open_driver(new_driver(), notify=lambda _: None):
            return True
    except YcsbpyError, OSError:
        return False


async def _cancel_tasks(tasks: list[asyncio.Task[None]] | list[asyncio.Task[bool]]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
