"""Counts the records that a resumed load skips because an earlier load committed them.

These records do not count as loaded. A load with a target rate still waits as long as if it wrote them.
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
    """Return the number of records that these load steps skipped."""
    return sum(calls[step].events.get(SKIPPED_RECORDS_EVENT, 0) for step in steps if step in calls)
