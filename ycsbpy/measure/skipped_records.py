"""Counts the records that a resumed data load skips because they were committed before the interruption.

Skipped records are not reported as loaded. They do count towards the target rate, because the rate limiter has already
reserved time for them.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.measure.call_counts import CallCounts

SKIPPED_RECORDS_COUNTER_NAME = "records that were there already"
"""The name of the counter for records that a resumed data load skips because they already exist."""


def count_already_loaded_records(calls: Mapping[str, CallCounts], steps: Iterable[str]) -> int:
    """Return how many records a resumed data load skipped because they already existed.

    ``steps`` names the scenario's load functions to include.
    """
    return sum(calls[step].events.get(SKIPPED_RECORDS_COUNTER_NAME, 0) for step in steps if step in calls)
