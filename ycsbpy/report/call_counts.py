"""What the calls of a scenario did: a few lines for the terminal, and all of it as tables."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.report.why import shown_breakdowns
from ycsbpy.wording import counted, duration

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.measure.call_counts import CallCounts
    from ycsbpy.measure.summary import Summary

__all__ = ["call_lines", "call_rows", "event_rows"]

_NOTABLE_SHARE = 0.05
"""Fewer lost swaps or repeated transactions get no line."""
_NOTABLE_OWN_SHARE = 0.2
_NOTABLE_OWN_NS = 1_000_000
_SHOWN_EVENTS = 5


def call_lines(summary: Summary) -> list[tuple[str, str]]:
    """What matters, as pairs of a title and a sentence. Most healthy runs have none."""
    lines = []
    for name, counts in sorted(summary.calls.items()):
        if remarks := "; ".join(_remarks(summary, name, counts)):
            lines.append(("Calls", f"{name}: {remarks}"))
    for name, counts in sorted(summary.calls.items()):
        events = [f"{count:,} x {event}" for event, count in _most_first(counts)]
        if len(events) > _SHOWN_EVENTS:
            events[_SHOWN_EVENTS:] = [f"and {len(events) - _SHOWN_EVENTS} more"]
        if events:
            lines.append(("Events", f"{name}: {', '.join(events)}"))
    return lines


def call_rows(summary: Summary) -> list[list[str]]:
    """A table with its head, and a row for each operation. Columns that would have only zeros are left out."""
    names = sorted(summary.calls)
    counts = [summary.calls[name] for name in names]
    sums = {
        "calls": [one.calls for one in counts],
        "keys found": [one.keys_found for one in counts],
        "keys absent": [one.keys_absent for one in counts],
        "bytes read": [one.bytes_read for one in counts],
        "bytes written": [one.bytes_written for one in counts],
        "transactions": [one.transactions for one in counts],
        "repeated": [one.repeated_transactions for one in counts],
        "swaps": [one.swaps for one in counts],
        "lost swaps": [one.lost_swaps for one in counts],
    }
    columns = {"Operation": names}
    columns |= {title: [f"{number:,}" for number in numbers] for title, numbers in sums.items() if any(numbers)}
    columns["own time, mean"] = [duration(_mean_own_ns(summary, name)) for name in names]
    return [list(columns), *map(list, zip(*columns.values(), strict=True))]


def event_rows(summary: Summary) -> list[list[str]]:
    """The operation, the name and the count of each of the scenario's own events."""
    return [
        [name, event, f"{count:,}"]
        for name, counts in sorted(summary.calls.items())
        for event, count in _most_first(counts)
    ]


def _remarks(summary: Summary, name: str, counts: CallCounts) -> Iterator[str]:
    if counts.finds_nothing and counts.bytes_written and summary.phase != "load":  # without writes, it is a problem
        yield "no read found its key"
    if counts.lost_swaps > _NOTABLE_SHARE * counts.swaps > 0:
        yield f"{counts.lost_swaps / counts.swaps:.0%} of {counted(counts.swaps, 'swap')} found another value"
    if counts.repeated_transactions > _NOTABLE_SHARE * counts.transactions:
        repetitions = counted(counts.repeated_transactions, "repetition")
        yield f"{counted(counts.transactions, 'transaction')} needed {repetitions} after conflicts"
    service_ns = sum(one.service.sum_ns for key, one in summary.series.items() if key.partition("-")[0] == name)
    own_ns = _mean_own_ns(summary, name)
    is_explained = any(each.operation == name and each.of("scenario") for each in shown_breakdowns(summary))
    if own_ns >= _NOTABLE_OWN_NS and counts.own_ns >= _NOTABLE_OWN_SHARE * service_ns and not is_explained:
        yield f"{duration(own_ns)} of each are the scenario's own code or sleep"


def _mean_own_ns(summary: Summary, name: str) -> float:
    ended = summary.by_kind.get(name)
    return summary.calls[name].own_ns / ended.done if ended and ended.done else 0.0


def _most_first(counts: CallCounts) -> list[tuple[str, int]]:
    return sorted(counts.events.items(), key=lambda item: (-item[1], item[0]))
