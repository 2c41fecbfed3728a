"""Splits the mean latency of each operation type into the components that the client can measure.

Only sums and means are used, because percentiles do not add up.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.measure.diagnosis import PARTS, Breakdown
from ycsbpy.measure.windows import added
from ycsbpy.ops import TOTAL, Outcome

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.measure.count_types import Series
    from ycsbpy.measure.summary import Summary

LatencyByComponent = dict[str, float]
_OUTCOME_SUFFIXES = ["" if outcome is Outcome.OK else f"-{outcome.name}" for outcome in Outcome]


def compute_latency_breakdowns(summary: Summary) -> tuple[Breakdown, ...]:
    """Return a breakdown for each operation type, whose component ``rest`` is all the time in the database."""
    series = latencies_by_operation(summary)
    return tuple(compute_latency_breakdown(summary, name, each) for name, each in series.items() if each)


def latencies_by_operation(summary: Summary) -> dict[str, list[Series]]:
    return {
        name: _success_and_failure_latencies(summary, name)
        for name, ended in sorted(summary.by_kind.items())
        if ended.done
    }


def compute_latency_breakdown(
    summary: Summary,
    name: str,
    series: Sequence[Series],
    driver_waits: Mapping[str, float] | None = None,
    split_request_time: Callable[[float], LatencyByComponent] = lambda _: {},
) -> Breakdown:
    """Split the mean latency of one operation type into components.

    ``driver_waits`` has the total time that the driver waited between requests, such as for retries.
    ``split_request_time`` gets the total time that is left for the requests, and returns its known components.
    """
    count, service = sum(one.count for one in series), sum(one.service.sum_ns for one in series)
    response = count * sum(one.latencies().sum_ns for one in series) / sum(one.latencies().total for one in series)
    outside = _scale_down_latencies_to_total(_time_in_script_and_backoff(summary, name), service)
    waits = added([outside, _scale_down_latencies_to_total(driver_waits or {}, service - sum(outside.values()))])
    left = service - sum(waits.values())
    # The requests of a batch overlap, so their sum can exceed the time of the operation.
    parts = {"client": response - service, **waits, **fit_latencies_to_total(split_request_time(left), left, "rest")}
    return Breakdown(name, count, {part: round(parts[part] / count) for part in PARTS if parts.get(part, 0) >= count})


def latency_breakdown_of(summary: Summary, name: str, known: Sequence[Breakdown]) -> Breakdown:
    """Return the mean latency of the operation type ``name``, split into components such as network and fsync time.

    ``known`` has the breakdowns that were already computed. If this type is not among them, all of its database time is
    reported as one component.
    """
    if found := next((each for each in known if each.operation == name), None):
        return found
    whole = compute_latency_breakdown(summary, name, _success_and_failure_latencies(summary, name))
    return replace(whole, parts_ns={"calls" if part == "rest" else part: ns for part, ns in whole.parts_ns.items()})


def _success_and_failure_latencies(summary: Summary, name: str) -> list[Series]:
    return [summary.series[name + end] for end in _OUTCOME_SUFFIXES if name + end in summary.series]


def _time_in_script_and_backoff(summary: Summary, name: str) -> LatencyByComponent:
    """Return the time that a scenario spent in its own code, and in backoff after conflicts."""
    counts = [each for operation, each in summary.calls.items() if name in (operation, TOTAL)]
    return {"scenario": sum(each.own_ns for each in counts), "locks": sum(each.paused_ns for each in counts)}


def scale_latencies(parts: Mapping[str, float], factor: float) -> LatencyByComponent:
    return {name: ns * factor for name, ns in parts.items() if ns > 0}


def _scale_down_latencies_to_total(parts: Mapping[str, float], whole: float) -> LatencyByComponent:
    """Scale latency components down proportionally, so that their sum does not exceed ``whole``."""
    return scale_latencies(parts, min(1.0, whole / (sum(ns for ns in parts.values() if ns > 0) or 1)))


def fit_latencies_to_total(parts: Mapping[str, float], whole: float, remainder_key: str) -> LatencyByComponent:
    """Return a copy of the latencies in ``parts``, adjusted so that their sum equals ``whole``.

    If the sum is too large, all values are scaled down. If it is too small, the difference is added under the key
    ``remainder_key``.
    """
    fitted = _scale_down_latencies_to_total(parts, whole)
    return fitted | {remainder_key: fitted.get(remainder_key, 0.0) + max(0.0, whole - sum(fitted.values()))}
