"""Inserts the probes at a steady rate, and remembers when each was acknowledged."""

import asyncio
import math
from array import array
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.jobs.write_probes.client import probe_key

if TYPE_CHECKING:
    from ycsbpy.jobs.write_probes.client import ProbeClient

MAX_IN_FLIGHT = 8
"""Each probe in flight may hold a connection, so their number must not grow with the length of a stall."""
_INTERVAL_S = 0.05
_REPLACE_AFTER_S = 0.2


class ProbeWriter:
    """Sends each probe once, without waiting for the earlier ones. Times are those of the event loop's clock."""

    def __init__(self, client: ProbeClient) -> None:
        self.sent_s = array("d")
        self.acknowledged_s = array("d")
        """The time of the acknowledgement by the probe's number; NaN if there was none."""
        self.longest_gap_s = 0.0
        self._client = client
        self._now = asyncio.get_running_loop().time
        self._last_acknowledged_s = self._now()

    async def write_until_cancelled(self) -> None:
        in_flight: list[asyncio.Task[None]] = []
        try:
            async with asyncio.TaskGroup() as tasks:
                while True:
                    in_flight = [task for task in in_flight if not task.done()]
                    if len(in_flight) >= MAX_IN_FLIGHT:
                        # The newest gives way, so that the others can still succeed on a database that is only slow.
                        await asyncio.wait(in_flight, timeout=_REPLACE_AFTER_S, return_when=asyncio.FIRST_COMPLETED)
                        if not any(task.done() for task in in_flight):
                            in_flight.pop().cancel()
                    self.sent_s.append(self._now())
                    self.acknowledged_s.append(math.nan)
                    in_flight.append(tasks.create_task(self._write(len(self.acknowledged_s) - 1)))
                    await asyncio.sleep(_INTERVAL_S)
        finally:
            self._end_gap()

    async def _write(self, number: int) -> None:
        try:
            await self._client.insert(probe_key(number))
        except ClusterError:
            return
        self.acknowledged_s[number] = self._now()
        self._end_gap()

    def _end_gap(self) -> None:
        now_s = self._now()
        self.longest_gap_s = max(self.longest_gap_s, now_s - self._last_acknowledged_s)
        self._last_acknowledged_s = now_s
