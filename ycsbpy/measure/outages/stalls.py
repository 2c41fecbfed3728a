"""Explains stalls: the part of the downtime in which operations waited for the server and none got a response.

Without this, a report could wrongly blame the resulting low throughput on too few clients.
"""

from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.facts import facts_of
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.measure.series_names import operation_name_of
from ycsbpy.measure.success_gaps import MIN_GAP_NS
from ycsbpy.measure.target_rate.stage_metrics import mean_target_rate
from ycsbpy.measure.window_index import FAILED_SERIES_SUFFIXES, get_time_series_cache
from ycsbpy.ops import TOTAL
from ycsbpy.wording import format_count, format_seconds

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.measure.server_info import LivenessProbe
    from ycsbpy.measure.summary import Summary


_MIN_STALL_NS = 0.9 * NS_PER_SECOND
_MIN_STALL_TO_LATENCY_RATIO = 10
"""A period without responses counts as a stall only if it lasts this many times the minimum operation latency.

This keeps slow operations from being mistaken for stalls. For example, if every operation takes at least 2 s, a stall
must last 20 s.
"""
_NO_RESPONSE_ERRORS = ("timeout", "no_connection")
_LIVENESS_PROBE_TIMEOUT_NS = 0.9 * NS_PER_SECOND
"""How long a liveness probe must have gone without a response for the server to count as unresponsive."""
_RESUMPTION_NS = 0.5 * NS_PER_SECOND
"""A server that is back may answer a probe this long before the clients have reconnected."""


class _ServerLiveness(Enum):
    """The server's state during a stall, according to the liveness probes."""

    UNKNOWN = auto()
    ALIVE = auto()
    STOPPED = auto()


class _Stall(NamedTuple):
    """A period in which no operation got a response. Times count from the phase's start."""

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
    when = _format_stall_times(summary, stalls)
    if servers := describe_servers_in_stalls(summary, stalls):
        return make_problem(ProblemKind.NO_ANSWERS, f"operations got no response {when}; {servers}")
    return make_problem(ProblemKind.NO_ANSWERS, f"operations got no response {when}")


def describe_servers_in_stalls(summary: Summary, stalls: Sequence[_Stall], server: str = "the server") -> str:
    """Say what the liveness probes have found during these stalls; empty if nothing, or if they disagree."""
    states = {_infer_server_liveness(summary, stall) for stall in stalls} - {_ServerLiveness.UNKNOWN}
    if states == {_ServerLiveness.STOPPED}:
        probes = [probe for stall in stalls for probe in _liveness_probes_during(summary, stall)]
        return _describe_unresponsive_servers(probes, server)
    return _describe_stall_cause(summary) if states == {_ServerLiveness.ALIVE} else ""


def _describe_stall_cause(summary: Summary) -> str:
    """Describe the likely cause of a stall during which the server still responded to pings.

    One such cause is a failover: the new leader or a router can respond to pings while operations still wait.
    """
    counters = get_server_counters(summary.diagnosis) if summary.diagnosis else None
    if counters is not None and counters.replaced:
        return "another server has taken over, so operations probably waited for an election or a failover"
    return (
        "the server responded to other requests meanwhile, so operations waited for something like a lock, a replica, "
        "an election or a pooler's connection"
    )


def _describe_unresponsive_servers(probes: Sequence[LivenessProbe], server: str) -> str:
    """Describe which servers stopped responding.

    One dead server of several can block all clients, because each client soon needs a key on that server.
    """
    servers = max(probe.servers for probe in probes)
    silent = sorted({address for probe in probes for address in probe.silent})
    if len(silent) >= servers or servers == 1:
        return f"{server} stopped responding"
    if not silent:
        return f"at least one of the {servers} servers stopped responding"
    others = format_count(servers - len(silent), "other server")
    return f"{', '.join(silent)} stopped responding, while {others} responded"


def _format_stall_times(summary: Summary, stalls: Sequence[_Stall]) -> str:
    """Say when the stalls began. Their length is left to the account of the outage, if that has a downtime."""
    first, last = stalls[0], stalls[-1]
    text = f"about {_format_seconds(first.start_ns)} after the start" if first.start_ns else "from the start"
    periods = (one.during for one in summary.impacts if one.during and one.during.downtime_s)
    if first.has_ended and not any(one.start_s * NS_PER_SECOND < first.end_ns for one in periods):
        text += f", for about {_format_seconds(first.duration_ns)}"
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
        has_failed = not probe.is_answered and probe.ended_wall_ns <= end_ns
        if probe.is_answered and probe.ended_wall_ns <= end_ns - _RESUMPTION_NS:
            state = _ServerLiveness.ALIVE
        elif has_failed or end_ns - probe.asked_wall_ns >= _LIVENESS_PROBE_TIMEOUT_NS:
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
    return format_seconds(ns / NS_PER_SECOND)


def find_stalls(summary: Summary) -> list[_Stall]:
    """Return the periods in which operations waited and none got a response."""
    min_wait_ns = 0.0 if any(error.error in _NO_RESPONSE_ERRORS for error in summary.errors) else _MIN_STALL_NS
    waiting = {name: part.service for name, part in summary.series.items() if name != TOTAL}
    waiting = {name: service for name, service in waiting.items() if service.max_ns >= min_wait_ns}
    if not waiting or not summary.windows:  # avoids scanning the many windows of a long run
        return []
    fastest_ns = min(
        0 if name.endswith(FAILED_SERIES_SUFFIXES) else service.min_ns for name, service in waiting.items()
    )
    min_stall_ns = max(_MIN_STALL_NS, _MIN_STALL_TO_LATENCY_RATIO * fastest_ns)
    scenario_ns = sum(counts.own_ns for name, counts in summary.calls.items() if has_slow_scenario_code(summary, name))
    was_stopped = summary.stopped_by or facts_of(summary).commands
    index, stalls = get_time_series_cache(summary.windows), []
    for start_ns, end_ns in index.response_gaps.overlapping(0, index.ends_ns[-1]):
        is_after_sending = start_ns > index.ends_ns[index.sending_window_count - 1] - MIN_GAP_NS and start_ns > 0
        if end_ns - start_ns < min_stall_ns or (is_after_sending and was_stopped):  # it only waited for a few
            continue
        if mean_target_rate(summary.targets, start_ns + MIN_GAP_NS, end_ns - MIN_GAP_NS) == 0:  # a planned pause
            continue
        # Idle clients and immediate errors leave gaps too, but no long latencies.
        span = index.windows_between(start_ns, end_ns + MIN_GAP_NS)
        waited_ns = sum(index.total_service_ns[span.start : span.stop])
        if waited_ns >= (end_ns - start_ns) / 2 and max(index.max_service_ns[span.start : span.stop]) >= min_wait_ns:
            stalls.append(_Stall(start_ns, end_ns, has_ended=end_ns <= index.response_gaps.last_success_ns))
    if scenario_ns >= sum(stall.duration_ns for stall in stalls) / 2:  # the scenario itself has slept
        return []
    return stalls


def has_slow_scenario_code(summary: Summary, operation: str) -> bool:
    """Whether an operation spends most of its time in the scenario's code, and is slow enough to look like a stall."""
    parts = [part.service for name, part in summary.series.items() if operation_name_of(name) == operation]
    is_mostly_scenario = summary.calls[operation].own_ns >= sum(each.sum_ns for each in parts) / 2
    return is_mostly_scenario and any(each.max_ns >= _MIN_STALL_NS for each in parts)
