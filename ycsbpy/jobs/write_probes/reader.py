"""Reads the acknowledged probes back, and counts those that are gone.

A replica may lack probes that the primary has, and a former primary may have probes that its successor lacks. So the
reader first writes a marker, and believes only the reads that also find this marker.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.jobs.write_probes.client import probe_key

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.jobs.write_probes.client import ProbeClient

__all__ = ["ProbeReader"]

_MAX_SPANS = 20


class ProbeReader:
    """Reads the probes in order. After a failure, it can continue on another connection."""

    def __init__(self, acknowledged_s: Sequence[float]) -> None:
        self.acknowledged = sum(not math.isnan(time_s) for time_s in acknowledged_s)
        self.unread = self.acknowledged
        self.missing = 0
        self.missing_spans_s: list[tuple[float, float]] = []
        """The first and the last acknowledgement of each series of missing probes. The last span takes any excess."""
        self.markers: list[bytes] = []
        self._acknowledged_s = acknowledged_s
        self._position = 0
        self._is_in_span = False

    async def write_marker(self, client: ProbeClient) -> None:
        """Write a new marker. If the table has vanished, create it again, so that its probes are found missing."""
        self.markers.append(b"marker%d" % len(self.markers))
        await client.create_table()
        await client.insert(self.markers[-1])

    async def read_rest(self, client: ProbeClient, on_progress: Callable[[], object]) -> None:
        """Read the remaining probes, after ``write_marker``. Raises ``ClusterError``."""
        times_s = self._acknowledged_s
        while self.unread:
            end = min(len(times_s), self._position + client.keys_per_read - 1)
            numbers = [number for number in range(self._position, end) if not math.isnan(times_s[number])]
            is_current, *found = await client.find([self.markers[-1], *map(probe_key, numbers)])
            if not is_current:
                raise ClusterError("reads do not see the latest write, as on a replica")
            if not all(found):  # the keys may have been read before the marker, while a replica was catching up
                is_current, *found = await client.find([self.markers[-1], *map(probe_key, numbers)])
                if not is_current:
                    raise ClusterError("some reads do not see the latest write, as on a replica")
            for number, exists in zip(numbers, found, strict=True):
                if not exists:
                    self._add_missing(times_s[number])
                self._is_in_span = not exists
            self._position = end
            self.unread -= len(numbers)
            on_progress()

    def _add_missing(self, time_s: float) -> None:
        self.missing += 1
        spans = self.missing_spans_s
        if self._is_in_span or len(spans) == _MAX_SPANS:
            first_s, last_s = spans[-1]
            spans[-1] = min(first_s, time_s), max(last_s, time_s)
        else:
            spans.append((time_s, time_s))
