"""Shows the result of ``ycsbpy capacity`` as text: the highest rate, and the curve of latency over rate."""

import math
from typing import TYPE_CHECKING

from ycsbpy.measure.capacity import CapacityLimitReason
from ycsbpy.report.formatting.diagnosis import format_diagnosis
from ycsbpy.report.formatting.durability import describe_durability, get_server_settings, has_writes
from ycsbpy.report.formatting.text_table import format_titled_lines, wrap_text
from ycsbpy.wording import format_count, format_latency

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.capacity import CapacityPoint, CapacitySearchResult
    from ycsbpy.measure.summary import Summary
    from ycsbpy.report.document import Document

_BAR_WIDTH = 24


def capacity_report_lines(document: Document) -> list[str]:
    """Format the report of ``ycsbpy capacity`` as text, with a warning if it measured the embedded test cluster."""
    assert document.capacity is not None
    lines = format_capacity_result(document.capacity, document.phases)
    return ["The stores were embedded ones: this is not a benchmark.", *lines] if document.is_embedded else lines


def format_capacity_result(capacity: CapacitySearchResult, phases: Sequence[Summary] = ()) -> list[str]:
    """Format the result of a capacity search in lines of at most 80 characters.

    The lines show the highest sustainable rate with its confidence interval, a bar chart of latency by rate, and the
    bottlenecks diagnosed in ``phases``.
    """
    pairs = [("Writes", describe_durability(get_server_settings(phase))) for phase in phases if has_writes(phase)]
    pairs += [pair for phase in phases for pair in format_diagnosis(phase)]
    why = format_titled_lines([(title, text) for title, text in pairs if text])
    sentences = [
        line
        for text in (*describe_capacity(capacity), *explain_rejected_higher_rate(capacity))
        for line in wrap_text(text)
    ]
    lines = [*sentences, "", *_draw_latency_curve(capacity)]
    return [*lines, "", *why] if why else lines


def format_rounded_rate(rate: float) -> str:
    """Format a rate with three significant digits, to avoid false precision: ``15,400``, ``0.25``."""
    if not rate:
        return "0"
    digits = 2 - math.floor(math.log10(rate))
    return f"{round(rate, digits):,.{max(0, digits)}f}"


def describe_capacity(capacity: CapacitySearchResult) -> list[str]:
    """Return sentences that state the capacity, its SLOs and its uncertainty."""
    objectives = " and ".join(capacity.objectives)
    if not capacity.rate:
        return [
            f"No {'tested rate met' if capacity.limit is CapacityLimitReason.INTERRUPT else 'rate meets'} {objectives}."
        ]
    rate = f"{format_rounded_rate(capacity.rate)} operations per second"
    clients = format_count(capacity.clients, "client")
    if capacity.high is None:
        ended = "at --max-rate" if capacity.limit is CapacityLimitReason.MAX_RATE else "before it reached the limit"
        return [f"At least {rate} meet {objectives}.", f"The search ended {ended}; {clients}."]
    is_estimate = capacity.low < capacity.rate
    is_sure = capacity.held or not is_estimate
    sentence = f"{rate} meet {objectives}." if is_sure else f"About {rate} may meet {objectives}."
    if capacity.stalls:
        return [sentence, f"Measured with {clients}."]
    between = f"between {format_rounded_rate(capacity.low)} and {format_rounded_rate(capacity.high)}"
    certainty = " (95 % interval)" if is_estimate else ""
    return [sentence, f"The limit is {between}{certainty}; {clients}."]


def explain_rejected_higher_rate(capacity: CapacitySearchResult) -> list[str]:
    """Explain why the reported capacity is lower than a tested rate that met the SLOs; empty if it is not lower."""
    met = max((point for point in capacity.points if point.met), key=lambda point: point.rate, default=None)
    if met is None or met.rate <= capacity.rate or format_rounded_rate(met.rate) == format_rounded_rate(capacity.rate):
        return []
    text = f"{format_rounded_rate(met.rate)} per second met the SLOs for {met.seconds} s"
    missed = [point.rate for point in capacity.points if not point.met and point.rate <= met.rate]
    if not missed:
        return [f"{text}, which is too short to rely on so near the limit."]
    if format_rounded_rate(min(missed)) == format_rounded_rate(met.rate):
        return [f"{text}, but missed them in another step."]
    return [f"{text}, but is not reliable: the lower rate {format_rounded_rate(min(missed))} missed them."]


def _draw_latency_curve(capacity: CapacitySearchResult) -> list[str]:
    """Draw a bar chart of the latency at each rate, on a logarithmic scale with a marker at the SLO's limit."""
    objective = capacity.shown_objective
    percentile = float(objective.figure[1:])
    shown = [point for point in capacity.points if point.percentiles_ns[percentile]]
    if not shown:
        return []
    scale = _LogScale(shown, percentile, objective.limit)
    lines = [] if capacity.kind == "TOTAL" else [f"{'':13}latencies of {capacity.kind}"]
    lines.append(f"{'ops/s':>11}  {'p50':>7}  {objective.figure:>7}  {'late':>6}  {scale.title}")
    for point in shown:
        latencies = (format_latency(point.percentiles_ns[each]) for each in (50.0, percentile))
        p50, high = (f"{text:>7}" for text in latencies)
        missed = "" if point.met else "  missed"
        bar = scale.draw_bar(point.percentiles_ns[percentile])
        lines.append(
            f"{format_rounded_rate(point.rate):>11}  {p50}  {high}  "
            f"{_format_percent(point.late):>6}  {bar}{missed}".rstrip()
        )
        if point.reason:
            lines.append(f"{'':15}{point.reason}")
    return lines


class _LogScale:
    """A logarithmic scale from half the lowest latency to the highest, with a marker at the SLO's limit."""

    def __init__(self, points: Sequence[CapacityPoint], percentile: float, limit_ns: float) -> None:
        latencies = [point.percentiles_ns[percentile] for point in points]
        self._start = math.log(min(*latencies, limit_ns) / 2)
        self._width = math.log(max(*latencies, limit_ns)) - self._start
        self._limit = self._bar_length(limit_ns)
        self.title = f"{'':{self._limit}}│ {format_latency(limit_ns)}"

    def draw_bar(self, latency_ns: float) -> str:
        """Draw a latency as a text bar. If the bar ends before the SLO's limit, a ``│`` marks the limit."""
        length = self._bar_length(latency_ns)
        return "█" * length if length > self._limit else f"{'█' * length:{self._limit}}│"

    def _bar_length(self, latency_ns: float) -> int:
        return max(1, round(_BAR_WIDTH * (math.log(latency_ns) - self._start) / self._width))


def _format_percent(fraction: float) -> str:
    if not fraction:
        return "0%"
    return f"{100 * fraction:.2g}%" if fraction < 0.1 else f"{fraction:.0%}"
