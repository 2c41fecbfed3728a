"""Words what ``dataintegrity`` has found in a phase."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary


def describe_wrong_data(summary: Summary) -> str:
    """Say how many reads found a wrong record, and how many found none. Empty if all were right."""
    counts = {"returned wrong data": summary.integrity_violations, "found no record": summary.integrity_missing}
    parts = [f"{format_count(count, 'read')} {what}" for what, count in counts.items() if count]
    return f"{', and '.join(parts)}; the first: {summary.integrity_example}" if parts else ""
