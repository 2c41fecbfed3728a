"""Reads the acknowledged probes back, and counts those that are gone.

A replica may lack probes that the primary has, and a former primary may have probes that its successor lacks. So one
marker is written through the writer's old connections, and then one through new connections. Only reads on new
connections that find the new marker count. If they never find the old marker, two servers accept writes.
"""

import asyncio
import math
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.drivers.abilities import ReplicatesSelectively
from ycsbpy.errors import ClusterError
from ycsbpy.jobs.write_probes.client import probe_key

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.jobs.write_probes.client import ProbeClient

_MAX_SPANS = 20
_SAME_SPAN_S = 3.0
"""Missing probes form one span if they are this close, because a shard loses only its own share of them."""
_OLD_MARKER = b"last"
_OLD_MARKER_TIMEOUT_S = 10.0
_OLD_MARKER_WAIT_S = 10.0
_LAG_PAUSE_S = 0.5


class ProbeReader:
    """Reads the probes in order. After a failure, it can continue on another connection."""

    def __init__(self, acknowledged_s: Sequence[float]) -> None:
        self.acknowledged = sum(not math.isnan(time_s) for time_s in acknowledged_s)
        self.unread = self.acknowledged
        self.missing = 0
        self.missing_spans_s: list[tuple[float, float]] = []
        """The first and the last acknowledgement of each series of missing probes. The last span takes any excess."""
        self.markers = [_OLD_MARKER]
        self.lacks_old_marker = False
        """Whether the old marker was acknowledged, but no new connection has shown it."""
        self._has_new_marker = False
        self._acknowledged_s = acknowledged_s
        self._position = 0
        self._is_in_span = False

    async def write_old_marker(self, writing_client: ProbeClient) -> None:
        """Try a last write through the writer's connections. A former primary should refuse it, or be gone."""
        with suppress(ClusterError, TimeoutError):
            async with asyncio.timeout(_OLD_MARKER_TIMEOUT_S):
                await writing_client.insert(_OLD_MARKER)
            self.lacks_old_marker = True

    async def write_marker(self, client: ProbeClient) -> None:
        """Write the new marker once. If the table has vanished, create it, so that its probes are found missing."""
        if not self._has_new_marker:
            self.markers.append(b"marker%d" % len(self.markers))
            if isinstance(client.database, ReplicatesSelectively):
                await client.database.protect_replication(client.table)
            await client.create_table()
            await client.insert(self.markers[-1])
            self._has_new_marker = True

    async def read_rest(self, client: ProbeClient, on_progress: Callable[[], object]) -> None:
        """Wait for the markers, and read the remaining probes. Raises ``ClusterError``."""
        if self.lacks_old_marker and not self._position:
            await self._wait_for_old_marker(client, on_progress)
        times_s = self._acknowledged_s
        while self.unread:
            end = min(len(times_s), self._position + client.keys_per_read - 1)
            numbers = [number for number in range(self._position, end) if not math.isnan(times_s[number])]
            keys = list(map(probe_key, numbers))
            found = await self._find(client, keys)
            if not all(found):  # their replica may have been behind the marker's
                await asyncio.sleep(0 if self.missing else _LAG_PAUSE_S)
                found = await self._find(client, keys)
            for number, exists in zip(numbers, found, strict=True):
                if not exists:
                    self._add_missing(times_s[number])
                self._is_in_span = not exists
            self._position = end
            self.unread -= len(numbers)
            on_progress()

    async def confirm_second_server(self, writing_client: ProbeClient) -> None:
        """Rule out one server that has lost the old marker with the probes, as by a restart between the markers."""
        if self.lacks_old_marker and self.missing:
            with suppress(ClusterError, TimeoutError):
                async with asyncio.timeout(_OLD_MARKER_TIMEOUT_S):
                    has_old, has_new = await writing_client.find([_OLD_MARKER, self.markers[-1]])
                self.lacks_old_marker = has_old or not has_new

    async def _wait_for_old_marker(self, client: ProbeClient, on_progress: Callable[[], object]) -> None:
        now = asyncio.get_running_loop().time
        deadline_s = now() + _OLD_MARKER_WAIT_S
        while not all(await self._find(client, [_OLD_MARKER])):
            if now() >= deadline_s:
                return
            on_progress()
            await asyncio.sleep(_LAG_PAUSE_S)
        self.lacks_old_marker = False

    async def _find(self, client: ProbeClient, keys: Sequence[bytes]) -> list[bool]:
        is_current, *found = await client.find([self.markers[-1], *keys])
        if not is_current:
            raise ClusterError("reads do not see the latest write, as on a replica")
        return found

    def _add_missing(self, time_s: float) -> None:
        self.missing += 1
        spans = self.missing_spans_s
        if self._is_in_span or len(spans) == _MAX_SPANS or (spans and time_s - spans[-1][1] < _SAME_SPAN_S):
            first_s, last_s = spans[-1]
            spans[-1] = min(first_s, time_s), max(last_s, time_s)
        else:
            spans.append((time_s, time_s))
