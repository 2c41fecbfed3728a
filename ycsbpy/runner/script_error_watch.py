"""Decides whether to abort a benchmark because of a bug in the user's scenario script.

To avoid false alarms, operations that are still running are assumed to succeed. Failures tend to finish first, so
counting only finished operations would overstate the failure rate.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from ycsbpy.measure.script_errors import SCRIPT_ERROR_RATE_TO_ABORT_RUN

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    InFlightOperationsGetter = Callable[[], Mapping[object, str]]


class UserScriptBugDetector:
    """Decides whether to abort a phase because a bug in the user's script makes operations fail. The callback
    ``in_flight`` returns the running operations and their names."""

    def __init__(self, in_flight: InFlightOperationsGetter, *, is_load: bool) -> None:
        self._in_flight = in_flight
        self._is_load = is_load
        self._calls_to_wait_for: dict[str, set[object]] = {}
        """For each always-failing operation, the calls that were in flight when its failures were first seen. These
        calls could still succeed, so they must finish before the phase is stopped."""

    def should_stop(self, failures: Mapping[str, int], begun: int, min_failures: int) -> bool:
        """Whether to abort the phase because of bugs in the user's script.

        Aborting takes at least ``min_failures`` failures. Except during data loading, the failures must also be a
        significant fraction of all operations.

        - ``failures``: the failure count of each script function that has never succeeded.
        - ``begun``: the number of operations started.
        """
        in_flight, failed = self._in_flight(), 0
        for name, count in failures.items():
            running = {operation for operation, its_name in in_flight.items() if its_name == name}
            if running.isdisjoint(self._calls_to_wait_for.setdefault(name, running)):
                failed += count
        if self._is_load:
            return failed >= min_failures
        # In a small sample, a rare operation can exceed the threshold by chance. The margin is over 4 standard
        # deviations.
        beyond_chance = SCRIPT_ERROR_RATE_TO_ABORT_RUN / 2 * begun + math.sqrt(begun)
        return failed >= max(min_failures, SCRIPT_ERROR_RATE_TO_ABORT_RUN * begun, beyond_chance)
