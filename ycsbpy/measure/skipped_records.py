"""Counts the records that a resumed data load skips because they were committed before the interruption.

Skipped records are not reported as loaded. Rate limiting, however, treats them like written records.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ycsbpy.measure.call_counts import CallCounts

__all__ = ["SKIPPED_RECORDS_EVENT", "skipped_records"]

SKIPPED_RECORDS_EVENT = "records that were there already"
"""The name of the event that counts the skipped records."""


def skipped_records(calls: Mapping[str, CallCounts], steps: Iterable[str]) -> int:
    """Return how many records a resumed data load skipped in these steps, because they already existed."""
    return sum(calls[step].events.get(SKIPPED_RECORDS_EVENT, 0) for step in steps if step in calls)
