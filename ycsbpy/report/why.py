"""The diagnosis of a phase in a few lines."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.masking import safe_text
from ycsbpy.measure.diagnosis import IN_STORES
from ycsbpy.ops import TOTAL
from ycsbpy.wording import duration, per_second

if TYPE_CHECKING:
    from ycsbpy.measure.summary import Summary

__all__ = ["where_time_went", "why_lines"]

_PLACES = {
    "waiting in the client": ("client",),
    "for timestamps": ("timestamps",),
    "in locks and retries": ("locks", "retries"),
    "in the stores": tuple(IN_STORES),
    "in the network or unexplained": ("rest",),
}
_SHOWN = 0.05


def why_lines(summary: Summary) -> list[tuple[str, str]]:
    """Pairs of a title and a text: where the time went, each finding, and what could not be measured."""
    diagnosis = summary.diagnosis
    if diagnosis is None:
        return []
    lines = [where_time_went(summary), *map(str, diagnosis.findings)]
    if diagnosis.gap:
        lines.append(f"Not measured: {diagnosis.gap}.")
    return [("Why", safe_text(line)) for line in lines if line]


def where_time_went(summary: Summary) -> str:
    """Sentences about the kind of operation that took the most time; empty if the phase was too short."""
    diagnosis = summary.diagnosis
    if diagnosis is None or diagnosis.is_short or not diagnosis.breakdowns:
        return ""
    most = max(diagnosis.breakdowns, key=lambda each: each.count * each.mean_ns)
    name = "An operation" if most.operation == TOTAL else most.operation
    text = f"{name} takes {duration(most.mean_ns)} on average"
    if diagnosis.rate != summary.throughput:  # a search for the capacity explains the step that was too much
        text += f" at {per_second(diagnosis.rate)} ops/s"
    if most.of("rest") < (1 - _SHOWN) * most.mean_ns or most.of(*IN_STORES):
        places = sorted(((most.of(*parts), place) for place, parts in _PLACES.items()), reverse=True)
        text += ": " + ", ".join(f"{duration(ns)} {place}" for ns, place in places if ns >= _SHOWN * most.mean_ns)
    sentences = (text, diagnosis.ruled_out, "" if diagnosis.findings else "No cause stands out")
    return " ".join(f"{sentence}." for sentence in sentences if sentence)
