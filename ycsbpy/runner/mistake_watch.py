"""Decides during a phase that a mistake in the scenario makes the rest of the phase worthless.

An operation that fails often ends sooner than one that succeeds, so the operations that have ended are a biased sample.
Each operation in flight therefore counts as a success until it has ended.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from ycsbpy.measure.mistakes import RARE_SHARE

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    InFlight = Callable[[], Mapping[object, str]]

__all__ = ["MistakeWatch"]


class MistakeWatch:
    """``in_flight`` returns an object for each operation in flight, with the name of the operation."""

    def __init__(self, in_flight: InFlight, *, is_load: bool) -> None:
        self._in_flight = in_flight
        self._is_load = is_load
        self._awaited: dict[str, set[object]] = {}
        """For each suspected name, the operations that were in flight when the suspicion arose."""

    def is_certain(self, failures: Mapping[str, int], begun: int, enough: int) -> bool:
        """Whether the phase should stop. ``failures`` counts the operations that have never succeeded, by name.
        ``begun`` counts all operations, and ``enough`` is the least number of failures."""
        in_flight, failed = self._in_flight(), 0
        for name, count in failures.items():
            running = {operation for operation, its_name in in_flight.items() if its_name == name}
            if running.isdisjoint(self._awaited.setdefault(name, running)):
                failed += count
        if self._is_load:
            return failed >= enough
        # Among few operations, a rare one can exceed the share by chance. The margin is over 4 standard deviations.
        beyond_chance = RARE_SHARE / 2 * begun + math.sqrt(begun)
        return failed >= max(enough, RARE_SHARE * begun, beyond_chance)
