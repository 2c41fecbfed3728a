"""A simulated cluster whose capacity is known exactly: a queue with a constant service time and Poisson arrivals.

``CAPACITIES`` has the rates at which 1 % of the operations take longer than a limit, as a share of the highest rate
that the servers can do. They come from the exact solution of this queue (M/D/c).
"""

from __future__ import annotations

import random
from collections import deque
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.statistics.capacity_search import CapacitySearch, SearchResult

CAPACITIES = {(8, 2): 0.7733, (8, 20): 0.9851}
"""(servers, limit in service times) → utilisation."""


class SimulatedQueue:
    """``servers`` servers that need ``service`` seconds for each operation. An operation is late if it takes longer
    than ``limit`` service times, waiting included."""

    def __init__(self, servers: int, limit: int, *, service: float = 0.001, seed: int = 1) -> None:
        self.capacity = CAPACITIES[servers, limit] * servers / service
        self.seconds = 0
        self._servers, self._service, self._limit = servers, service, limit * service
        self._random = random.Random(seed)

    def search(self, search: CapacitySearch) -> SearchResult:
        """Do what a search wants until it ends."""
        while (step := search.next_step()) is not None:
            seconds = self._run(step.rate)
            for _ in range(step.warmup_seconds):
                next(seconds)
            while not search.add_one_second_sample([next(seconds)]):
                pass
        return search.result()

    def _run(self, rate: float) -> Iterator[tuple[int, int]]:
        """Serve operations at a rate, and yield the number of operations and of late ones in each second."""
        done = deque([0.0] * self._servers, self._servers)
        service, limit, draw = self._service, self._limit, self._random.expovariate
        due, operations, late, second = draw(rate), 0, 0, 1
        while True:
            while due < second:
                earliest = done[0]  # when the next server is free; all take equally long, so they finish in order
                end = max(due, earliest) + service
                done.append(end)
                operations += 1
                late += end - due > limit
                due += draw(rate)
            self.seconds += 1
            yield operations, late
            operations, late, second = 0, 0, second + 1
