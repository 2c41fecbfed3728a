"""Detects stalls: periods in which operations were waiting for the server and none got a response.

Without this detection, a report could wrongly blame the resulting low throughput on too few clients.
"""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.window_index import FAILED_SERIES_SUFFIXES, get_time_series_cache
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_count, format_seconds

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.measure.server_info import LivenessProbe
    from ycsbpy.measure.summary import Summary
    from ycsbpy.measure.windows import Window

__all__ = ["find_stalls", "has_outage", "stall_warning", "total_stall_ns"]


_MIN_STALL_NS = 0.9 * NS_PER_SECOND
_CLIENT_PAUSE_THRESHOLD_NS = 1.5 * NS_PER_SECOND
"""The threshold for detecting that the client process was paused.

Measurements are collected once a second. A gap this long between two collections is blamed on the client, and not
reported as a server stall.
"""
_MIN_STALL_TO_LATENCY_RATIO = 10
"""A period without responses counts as a stall only if it lasts this many times the minimum operation latency.

This keeps slow operations from being mistaken for stalls. For example, if every operation takes at least 2 s, a stall
must last 20 s.
"""
_NO_RESPONSE_ERRORS = ("timeout", "no_connection")
_LIVENESS_PROBE_TIMEOUT_NS = 0.9 * NS_PER_SECOND
"""How long a liveness probe must have gone without a response for the server to count as unresponsive."""


class _ServerLiveness(Enum):
    """The server's state during a stall, according to the liveness probes."""

    UNKNOWN = auto()
    ALIVE = auto()
    STOPPED = auto()


class _Stall(NamedTuple):
    """A period in which no operation got a response. Times count from the phase's start, to about a second."""

    start_ns: int
    end_ns: int
    has_ended: bool

    @property
    def duration_ns(self) -> int:
        return self.end_ns - self.start_ns


def stall_warning(summary: Summary) -> Problem | None:
    """Return a warning about the phase's stalls, with their times and the server's state; ``None`` without stalls."""
    stalls = find_stalls(summary)
    if not stalls:
        return None
    states = {_infer_server_liveness(summary, stall) for stall in stalls} - {_ServerLiveness.UNKNOWN}
    if states == {_ServerLiveness.STOPPED}:
        probes = [probe for stall in stalls for probe in _liveness_probes_during(summary, stall)]
        return make_problem(ProblemKind.NO_ANSWERS, _describe_unresponsive_servers(probes, _format_stall_times(stalls)))
    text = f"operations got no response {_format_stall_times(stalls)}"
    if states == {_ServerLiveness.ALIVE}:
        text += f"; {_describe_stall_cause(summary)}"
    return make_problem(ProblemKind.NO_ANSWERS, text)


def _describe_stall_cause(summary: Summary) -> str:
    """Describe the likely cause of a stall during which the server still responded to pings.

    One such cause is a failover: the new leader or a router can respond to pings while operations still wait.
    """
    counters = get_server_counters(summary.diagnosis) if summary.diagnosis else None
    if counters is not None and counters.replaced:
        return "another server has taken over, so they probably waited for an election or a failover"
    return (
        "the server responded to other requests meanwhile, so they waited for something like a lock, a replica, an "
        "election or a pooler's connection"
    )


def _describe_unresponsive_servers(probes: Sequence[LivenessProbe], when: str) -> str:
    """Describe which servers stopped responding.

    One dead server of several can block all clients, because each client soon needs a key on that server.
    """
    servers = max(probe.servers for probe in probes)
    silent = sorted({address for probe in probes for address in probe.silent})
    if len(silent) >= servers or servers == 1:
        return f"the server stopped responding {when}"
    if not silent:
        return f"at least one of the {servers} servers stopped responding {when}"
    others = format_count(servers - len(silent), "other server")
    return f"operations got no response {when}; {', '.join(silent)} stopped responding, while {others} responded"


def _format_stall_times(stalls: Sequence[_Stall]) -> str:
    first, last = stalls[0], stalls[-1]
    if not first.start_ns:
        text = "from the start"
    elif first.start_ns > 2 * NS_PER_SECOND:
        text = f"about {_format_seconds(first.start_ns)} after the start"
    else:
        text = f"in the first {_format_seconds(first.start_ns)}"
    if first.has_ended:
        text += f", for at least {_format_seconds(first.duration_ns)}"
    if len(stalls) > 1:
        text += f", and {format_count(len(stalls) - 1, 'more time')}, last after about {_format_seconds(last.start_ns)}"
    if not last.has_ended:
        text += ", until the end"
    return text


def _infer_server_liveness(summary: Summary, stall: _Stall) -> _ServerLiveness:
    """Infer from the liveness probes whether the server was responsive during a stall.

    A response that arrived after the stall does not count, because the server may have recovered by then.
    """
    end_ns, state = summary.started_wall_ns + stall.end_ns, _ServerLiveness.UNKNOWN
    for probe in _liveness_probes_during(summary, stall):
        is_within = probe.ended_wall_ns <= end_ns
        if probe.is_answered and is_within:
            state = _ServerLiveness.ALIVE
        elif is_within or end_ns - probe.asked_wall_ns >= _LIVENESS_PROBE_TIMEOUT_NS:
            return _ServerLiveness.STOPPED
    return state


def _liveness_probes_during(summary: Summary, stall: _Stall) -> list[LivenessProbe]:
    counters = get_server_counters(summary.diagnosis) if summary.diagnosis else None
    start_ns, end_ns = summary.started_wall_ns + stall.start_ns, summary.started_wall_ns + stall.end_ns
    return [probe for probe in counters.probes if start_ns <= probe.asked_wall_ns <= end_ns] if counters else []


def has_outage(summary: Summary) -> bool:
    """Whether the phase had timeouts, connection errors or stalls.

    If so, low throughput should not be blamed on CPU load or on too few clients.
    """
    return (
        any(error.error in (*_NO_RESPONSE_ERRORS, "connection_lost") for error in summary.errors)
        or total_stall_ns(summary) > 0
    )


def total_stall_ns(summary: Summary) -> int:
    return sum(stall.duration_ns for stall in find_stalls(summary))


def _format_seconds(ns: int) -> str:
    whole = round(ns / NS_PER_SECOND)
    return f"{whole} s" if whole < 60 else format_seconds(whole)


def find_stalls(summary: Summary) -> list[_Stall]:
    """Return the periods in which operations waited and none got a response."""
    min_wait_ns = 0.0 if any(error.error in _NO_RESPONSE_ERRORS for error in summary.errors) else _MIN_STALL_NS
    waiting = {name: part.service for name, part in summary.series.items() if name != TOTAL}
    waiting = {name: service for name, service in waiting.items() if service.max_ns >= min_wait_ns}
    if not waiting:  # avoids scanning the many windows of a long run
        return []
    fastest_ns = min(
        0 if name.endswith(FAILED_SERIES_SUFFIXES) else service.min_ns for name, service in waiting.items()
    )
    min_stall_ns = max(_MIN_STALL_NS, _MIN_STALL_TO_LATENCY_RATIO * fastest_ns)
    scenario_ns = sum(counts.own_ns for name, counts in summary.calls.items() if _has_slow_scenario_code(summary, name))
    stalls = [
        stall
        for stall, waited_ns, max_wait_ns in _find_periods_without_responses(summary.windows)
        if stall.duration_ns >= min_stall_ns and waited_ns >= stall.duration_ns / 2 and max_wait_ns >= min_wait_ns
    ]
    if scenario_ns >= sum(stall.duration_ns for stall in stalls) / 2:  # the scenario itself has slept
        return []
    return stalls


def _has_slow_scenario_code(summary: Summary, operation: str) -> bool:
    """Whether an operation spends most of its time in the scenario's code, and is slow enough to look like a stall."""
    parts = [part.service for name, part in summary.series.items() if operation_name_of(name) == operation]
    is_mostly_scenario = summary.calls[operation].own_ns >= sum(each.sum_ns for each in parts) / 2
    return is_mostly_scenario and any(each.max_ns >= _MIN_STALL_NS for each in parts)


def _find_periods_without_responses(windows: Sequence[Window]) -> Iterator[tuple[_Stall, int, int]]:
    """Yield each period in which no operation got a response.

    Such a period is not always a server stall: the clients may have been idle, or have failed immediately. Only a stall
    causes high latencies.

    Each item is therefore (period, total latency, maximum latency), for the operations that ended during or just after
    the period.
    """
    start_ns, end_ns, waited_ns, max_wait_ns = None, 0, 0, 0
    index = get_time_series_cache(windows)
    for number, has_responses in enumerate(index.has_responses):
        is_stalled = not has_responses and index.ends_ns[number] - index.starts_ns[number] < _CLIENT_PAUSE_THRESHOLD_NS
        if start_ns is None and not is_stalled:
            continue
        window = windows[number]
        if start_ns is None:
            start_ns, waited_ns, max_wait_ns = window.start_ns, 0, 0
        waited_ns += sum(part.service.sum_ns for part in window.series.values())
        max_wait_ns = max([max_wait_ns, *(part.service.max_ns for part in window.series.values())])
        if is_stalled:
            end_ns = window.end_ns
        else:
            yield _Stall(start_ns, end_ns, has_ended=True), waited_ns, max_wait_ns
            start_ns = None
    if start_ns is not None:
        yield _Stall(start_ns, end_ns, has_ended=False), waited_ns, max_wait_ns
