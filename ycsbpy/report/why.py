"""The diagnosis of a phase in a few lines."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.masking import safe_text
from ycsbpy.measure.diagnosis import FEW_CLIENTS, IN_STORES, SHORTEST_S
from ycsbpy.measure.problems import EVENT_KINDS, Kind, has_problem
from ycsbpy.measure.silences import silent_ns
from ycsbpy.ops import TOTAL
from ycsbpy.wording import duration, per_second

if TYPE_CHECKING:
    from ycsbpy.measure.diagnosis import Breakdown, Finding
    from ycsbpy.measure.summary import Summary

__all__ = ["is_too_short", "shown_breakdowns", "shown_findings", "where_time_went", "why_lines"]

_PLACES = {
    "waiting in the client": ("client",),
    "in the scenario's own code or sleep": ("scenario",),
    "for timestamps": ("timestamps",),
    "in locks and retries": ("locks", "retries"),
    "in the stores": tuple(IN_STORES),
    "in the network or unexplained": ("rest",),
    "in the server and the network": ("server",),
    "waiting for its calls": ("calls",),
}
_LEAST_SHOWN_SHARE = 0.05


def why_lines(summary: Summary) -> list[tuple[str, str]]:
    """Pairs of a title and a text: where the time went, each finding, and what could not be measured."""
    diagnosis = summary.diagnosis
    if diagnosis is None:
        return []
    lines = [where_time_went(summary), *map(str, shown_findings(summary))]
    if diagnosis.gap:
        lines.append(f"Not measured: {diagnosis.gap}.")
    return [("Why", safe_text(line)) for line in lines if line]


def is_too_short(summary: Summary) -> bool:
    """Whether the phase was too short to show what limited it. While it starts, the client always looks busy."""
    return summary.seconds < SHORTEST_S or (summary.diagnosis is not None and summary.diagnosis.is_short)


def shown_findings(summary: Summary) -> list[Finding]:
    """The findings, without those that a headline has told: events, and the advice of more clients for a target."""
    told = {rule for rule, kind in EVENT_KINDS.items() if has_problem(summary.problems, kind)}
    if has_problem(summary.problems, Kind.TARGET_MISSED):
        told.add(FEW_CLIENTS)
    return [finding for finding in summary.findings if finding.rule not in told]


def shown_breakdowns(summary: Summary) -> list[Breakdown]:
    """The kinds of operations that missed an objective, or else the one that took the most time; none if the phase was
    too short."""
    diagnosis = summary.diagnosis
    if diagnosis is None or diagnosis.is_short or not diagnosis.breakdowns:
        return []
    shown = list(diagnosis.missed)
    if not shown or any(each.of("calls") > each.mean_ns / 2 for each in shown):  # only all calls together are divided
        shown.append(max(diagnosis.breakdowns, key=lambda each: each.count * each.mean_ns))
    return shown


def where_time_went(summary: Summary) -> str:
    """Say where the time of the ``shown_breakdowns`` went; empty if there are none."""
    diagnosis, shown = summary.diagnosis, shown_breakdowns(summary)
    if diagnosis is None or not shown:
        return ""
    # A search for the capacity explains the step that was too much.
    rate = "" if diagnosis.rate == summary.throughput else f" at {per_second(diagnosis.rate)} ops/s"
    sentences = [*(_sentence(each, rate) for each in shown), diagnosis.ruled_out]
    is_own_time = any(each.of("scenario") > each.mean_ns / 2 for each in shown)
    if not (diagnosis.findings or is_own_time or silent_ns(summary)):
        sentences.append("No cause stands out")
    return " ".join(f"{sentence}." for sentence in sentences if sentence)


def _sentence(time: Breakdown, rate: str) -> str:
    name = "An operation" if time.operation == TOTAL else time.operation
    text = f"{name} takes {duration(time.mean_ns)} on average{rate}"
    if time.of("rest", "server", "calls") >= (1 - _LEAST_SHOWN_SHARE) * time.mean_ns and not time.of(*IN_STORES):
        return text
    places = sorted(((time.of(*parts), place) for place, parts in _PLACES.items()), reverse=True)
    return f"{text}: " + ", ".join(
        f"{duration(ns)} {place}" for ns, place in places if ns >= _LEAST_SHOWN_SHARE * time.mean_ns
    )
