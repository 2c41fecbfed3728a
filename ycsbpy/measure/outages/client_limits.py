"""Finds out whether a downtime describes the benchmark's own clients rather than the database.

A fixed number of clients soon all wait for the one part of a cluster that hangs. And a client that waits for a frozen
server notices a failover only when its request times out.
"""

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.diagnosis import get_server_counters
from ycsbpy.measure.impacts import MIN_DELAY_NS
from ycsbpy.measure.outages.period_metrics import windows_of_period
from ycsbpy.measure.window_index import get_time_series_cache

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.measure.impacts import Impact, Period
    from ycsbpy.measure.summary import Summary

_MIN_BUSY_SHARE = 0.8
"""All clients were waiting if their operations fill this share of the downtime."""
_MIN_FAILURE_SHARE = 0.1
"""A store with a smaller share of the failed requests has only redirected some."""
_MIN_MEAN_WAIT_NS = 10_000_000
_TIMEOUT_TOLERANCE_S = 0.3
_TIMEOUT_TOLERANCE_SHARE = 0.02


def with_client_limits(summary: Summary, timeouts: Mapping[str, float]) -> Summary:
    """Return the summary with ``Impact.client_limit``.

    ``timeouts`` has seconds by property: first those of a request, and then those of connecting, if they can be set.
    """
    impacts = (replace(one, client_limit=_describe_limit(summary, one, timeouts)) for one in summary.impacts)
    return replace(summary, impacts=tuple(impacts))


def _describe_limit(summary: Summary, impact: Impact, timeouts: Mapping[str, float]) -> str:
    during = impact.during
    if during is None or not during.downtime_s:
        return ""
    index = get_time_series_cache(summary.windows)
    span = windows_of_period(index, during)
    if span.stop == index.sending_window_count:  # the last waits have ended after the run
        span = range(span.start, len(index.ends_ns))
    hung = [one for one in span if index.max_service_ns[one] >= MIN_DELAY_NS]
    waited_s = sum(index.total_service_ns[one] for one in hung) / NS_PER_SECOND
    have_all_waited = waited_s >= _MIN_BUSY_SHARE * summary.clients * during.downtime_s
    if summary.target:  # a few long waits add up to as much, so operations must also have lacked a client
        have_all_waited = have_all_waited and _were_clients_exhausted(summary, during, span)
    clients = "the only client was" if summary.clients == 1 else f"all {summary.clients:,} clients were"
    remedy = _describe_remedy(summary, timeouts)
    if have_all_waited:
        if stores := _describe_hung_stores(summary, impact, span):
            return f"{clients} waiting for {stores}, so they sent nothing to the rest of the cluster; {remedy}"
        if servers := _describe_live_servers(summary, during):
            return f"{clients} waiting while {servers} responded, so the database may have been back earlier; {remedy}"
    expired = _find_expired_timeouts(summary, during.downtime_s, timeouts) if during.errors and hung else []
    if expired and impact.has_ended:
        waits = " and then ".join(f"{name} ({timeouts[name]:g} s)" for name in expired)
        evidence = "while probes succeeded" if impact.probes_succeeded else "so the database may have been back earlier"
        return f"the clients spent the downtime waiting for {waits}, {evidence}; try a shorter timeout"
    if not impact.probes_succeeded:
        return ""
    text = "probes succeeded during the downtime, so the database was not down for everyone"
    return f"{text}, but {clients} waiting; {remedy}" if have_all_waited else text


def _were_clients_exhausted(summary: Summary, during: Period, span: range) -> bool:
    """Whether an open loop's operations were sent late, and enough of them were due at once to occupy all clients."""
    waits_ns = get_time_series_cache(summary.windows).mean_waits_ns[span.start : span.stop]
    rate = max((rate for _, rate in summary.targets), default=summary.target or 0) / summary.batch
    return max(waits_ns) >= _MIN_MEAN_WAIT_NS and rate * during.max_ns / NS_PER_SECOND >= summary.clients


def _describe_remedy(summary: Summary, timeouts: Mapping[str, float]) -> str:
    shorter = f"a shorter {next(iter(timeouts), 'timeout')}"
    if summary.has_auto_clients:
        return f"try {shorter}"
    if summary.stores:
        return "try --threads auto" if summary.target else "try --target with --threads auto"
    return f"try more --threads with --target, or {shorter}"


def _describe_hung_stores(summary: Summary, impact: Impact, span: range) -> str:
    """Name the TiKV stores that failed or held requests during a downtime, unless all that had requests did."""
    if not impact.requests or impact.during is None:
        return ""
    has_responses = get_time_series_cache(summary.windows).has_responses
    long_ns = max(MIN_DELAY_NS, (impact.during.downtime_s or 0) / 2 * NS_PER_SECOND)
    failures: Counter[int] = Counter()
    hung = set()
    for number in span:
        for store, requests in summary.windows[number].stores.items():
            if not has_responses[number]:
                failures[store] += requests.failed
            if requests.service.max_ns >= long_ns:
                hung.add(store)
    hung |= {store for store, count in failures.items() if count > _MIN_FAILURE_SHARE * failures.total()}
    shares = {store: before for store, (before, _) in impact.requests.items() if before}
    if not hung or shares.keys() <= hung:
        return ""
    names = " and ".join(f"store {store}" for store in sorted(hung))
    return f"{names}, which had {sum(shares.get(store, 0) for store in hung):.0%} of the requests"


def _describe_live_servers(summary: Summary, during: Period) -> str:
    """Count the servers that answered our pings during a downtime, if others did not.

    That does not show for which of them the clients waited: the live members of a group can wait for an election.
    """
    counters = get_server_counters(summary.diagnosis) if summary.diagnosis else None
    for probe in counters.probes if counters else ():
        asked_s = (probe.asked_wall_ns - summary.started_wall_ns) / NS_PER_SECOND
        if during.start_s <= asked_s <= during.end_s and 0 < len(probe.silent) < probe.servers:
            return f"{probe.servers - len(probe.silent)} of {probe.servers} servers"
    return ""


def _find_expired_timeouts(summary: Summary, downtime_s: float, timeouts: Mapping[str, float]) -> list[str]:
    """Return the timeouts that add up to a downtime: that of some requests in a row, and perhaps that of connecting."""
    if not timeouts or not any(error.error == "timeout" for error in summary.errors):
        return []
    request, *connecting = timeouts
    tolerance_s = _TIMEOUT_TOLERANCE_S + _TIMEOUT_TOLERANCE_SHARE * timeouts[request]
    if timeouts[request] < 4 * tolerance_s:  # so short a timeout adds little, and would match by chance
        return []
    for later in ([], connecting):
        rest_s = downtime_s - sum(timeouts[name] for name in later)
        requests = round(rest_s / timeouts[request])
        if requests >= 1 and abs(rest_s - requests * timeouts[request]) <= tolerance_s:
            return [request, *later]
    return []
