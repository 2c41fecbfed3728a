"""Decides whether more clients would help, and how many. The early warning, the reason of a missed target and the
diagnosis all ask here.

That all clients are busy is no evidence: they are whenever anything else is the limit. More of them help only if
operations would not get slower by it, which means that they neither compete for keys nor queue in the cluster.

By Little's law, ``rate * service time`` clients are busy on average. A few more are needed for random arrivals: with
the number that ``needed`` returns, all clients are busy for at most 0.15 % of Poisson arrivals (Erlang's C formula).
Service times grow with the load, so the number is a lower bound."""

from __future__ import annotations

import math
from itertools import islice
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.call_counts import CallCounts
from ycsbpy.measure.diagnosis import FEW_CLIENTS, Finding
from ycsbpy.measure.problems import (
    TOO_FEW_CLIENTS,
    Kind,
    Problem,
    has_problem,
    make_problem,
)
from ycsbpy.measure.silences import silent_ns
from ycsbpy.measure.skipped_records import skipped_records
from ycsbpy.ops import READING_KINDS, TOTAL
from ycsbpy.runner.contention import contention
from ycsbpy.wording import counted, duration, per_second

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy._native.recording import LatencyCounts
    from ycsbpy.measure.progress import Observer
    from ycsbpy.measure.summary import Summary
    from ycsbpy.measure.windows import Window
    from ycsbpy.runner.plan import PhasePlan

__all__ = ["ClientEstimate", "has_slow_writes", "is_unsteady", "needed", "records_per_call", "too_few_clients"]

_ENOUGH = 20
"""Operations in a window from which its mean service time is used."""
_EARLY_WINDOWS = 60
_STALL_NS = NS_PER_SECOND
"""With an operation that took this long, the mean says little about the usual time."""
_SLOWER = 1.5
"""If the mean service time is above this multiple of that at the start, the cluster has become slower."""
_FAILURES = ("-FAILED", "-UNKNOWN")
_ALL_BUSY = 0.8
_NOTABLE_SILENCE = 0.1
"""If the server did not answer for this share of the time, the mean says nothing about the clients."""
_MOSTLY_OWN = 0.75
"""If a scenario's own code or sleep has this share of the time, its clients hardly load the cluster."""
_SLOW_WRITE_NS = 4_000_000
"""A write that takes this much longer than a read may wait for a slow sync."""
_NOTABLE_WRITES = 0.4
"""If slow writes take this share of all time, more clients are advised only if the cause was measured."""
_MANY_CALLS = 20
"""Calls or keys in one operation."""
_BEHIND_NS = 100_000_000
_SPREAD, _SPREAD_WITH_ROOM = 2, 6
"""Operations queue if the usual one takes this multiple of the fastest. The second is for stores that show no queue."""
_WITHOUT_TARGET = 4
"""The multiple of the clients that is advised if there is no rate to compute their number from."""


def needed(rate: float, service_ns: float) -> int:
    """The number of clients that a rate needs."""
    busy = rate * service_ns / NS_PER_SECOND
    return math.ceil(busy + 3 * math.sqrt(busy) + 2)


def records_per_call(summary: Summary) -> float:
    """The size of a batch. The steps of a scenario's load have blocks of different sizes, so there it is their mean."""
    records = sum(summary.records_by_kind.values()) + skipped_records(summary.calls, summary.records_by_kind)
    return records / summary.accounting.ok if records and summary.accounting.ok else summary.batch


def too_few_clients(
    summary: Summary, stores: int = 1, *, has_room: bool | None = None, knows_writes: bool = False
) -> Finding | None:
    """The advice of more clients, if there is evidence that they would help. ``has_room`` says whether the metrics of
    the ``stores`` show that requests do not queue there; ``None`` if there are none. ``knows_writes`` says
    that the server has measured what its writes wait for. The caller has ruled out the client's CPU, and that the phase
    kept its target."""
    mean_ns, rate = _mean_ns(summary), _highest_rate(summary)
    is_worthless = not summary.accounting.ok or has_problem(summary.problems, Kind.RECORDS_NOT_FOUND)
    if not mean_ns or is_worthless or contention(summary):
        return None
    busy = rate * mean_ns / NS_PER_SECOND if rate else _in_flight(summary)
    if busy < _ALL_BUSY * summary.clients:
        return None
    if not _is_mostly_own(summary) and (is_unsteady(summary) or _may_queue(summary, stores, has_room=has_room)):
        return None
    if has_slow_writes(summary) and not knows_writes:
        return None
    if silent_ns(summary) >= _NOTABLE_SILENCE * summary.elapsed_ns > 0:
        return None
    enough = max(needed(rate, mean_ns), summary.clients + 1) if rate else _WITHOUT_TARGET * summary.clients
    evidence = _reach(summary.clients, mean_ns, records_per_call(summary))
    return Finding(FEW_CLIENTS, TOO_FEW_CLIENTS, evidence, f"Try --threads {enough}")


def has_slow_writes(summary: Summary) -> bool:
    """Whether much of the time went into writes that may have waited for a slow disk or replica. Reads show how much of
    a write's time is the network's."""
    answered = {kind: summary.series[kind].service for kind in summary.by_kind if kind in summary.series}
    usual_ns = {kind: counts.value_at_percentile(50) for kind, counts in answered.items() if counts.total}
    writes = [kind for kind in usual_ns if _is_write(summary, kind)]
    read_ns = min((ns for kind, ns in usual_ns.items() if kind not in writes), default=0)
    slow = [kind for kind in writes if usual_ns[kind] - read_ns >= _SLOW_WRITE_NS]
    waited_ns = sum((usual_ns[kind] - read_ns) * answered[kind].total for kind in slow)
    return not _is_mostly_own(summary) and waited_ns > _NOTABLE_WRITES * _service_ns(summary)


def _is_write(summary: Summary, kind: str) -> bool:
    if kind in summary.calls:
        return summary.calls[kind].bytes_written > 0
    return kind not in READING_KINDS


def is_unsteady(summary: Summary) -> bool:
    """Whether the clients would have been enough for the target, had the cluster not stalled or become slower."""
    rate, mean_ns, latencies = _highest_rate(summary), _mean_ns(summary), _service_times(summary)
    if not rate or not mean_ns:
        return False
    answered = [part.service for name, part in summary.series.items() if name != TOTAL and not name.endswith(_FAILURES)]
    count = max(1, sum(counts.total for counts in answered))
    usual_ns = sum(counts.value_at_percentile(50) * counts.total for counts in answered) / count
    if rate * usual_ns / NS_PER_SECOND < _ALL_BUSY * summary.clients:
        return True
    if max(counts.max_ns for counts in latencies) >= _STALL_NS and mean_ns > 2 * usual_ns:
        return True
    if summary.phase == "load" and len(summary.by_kind) > 1:  # a later step does other work than the first
        return False
    early_ns = next(filter(None, map(_steady_mean_ns, islice(summary.windows, _EARLY_WINDOWS))), math.inf)
    return mean_ns > _SLOWER * early_ns


class ClientEstimate:
    """Warns once, early in a phase, if its clients are too few for its highest rate."""

    def __init__(self, plan: PhasePlan, observer: Observer, so_far: Callable[[], Summary]) -> None:
        """``so_far`` returns the figures of the phase up to now."""
        self._plan = plan
        self._observer = observer
        self._so_far = so_far
        self._is_decided = False

    def look(self, window: Window) -> None:
        """Decide with the first window whose mean service time is known."""
        if self._is_decided or not (service_ns := _steady_mean_ns(window)):
            return
        self._is_decided = True
        problem = self._problem(service_ns)
        if problem is not None and self._would_help(window):
            self._observer.problem(problem)

    def _problem(self, service_ns: float) -> Problem | None:
        plan, shards = self._plan, self._plan.shard.count  # the user sets the clients of all load generators
        highest = max([rate for _, rate in plan.target_points], default=plan.own_target or 0.0)
        batch = records_per_call(self._so_far()) if plan.steps else plan.batch
        rate = highest / batch
        enough = f"{per_second(highest * shards)} per second need {needed(rate, service_ns) * shards:,} (--threads)"
        if rate * service_ns > plan.clients * NS_PER_SECOND:
            reach = _reach(plan.clients * shards, service_ns, batch)
            return make_problem(Kind.TOO_FEW_CLIENTS, f"{reach}; {enough}")
        if plan.arrival_seed is not None and plan.clients < needed(rate, service_ns):
            text = (
                f"at {duration(service_ns)} per operation, there will not always be a free client for random arrivals"
            )
            return make_problem(Kind.FEW_CLIENTS, f"{text}; {enough}")
        return None

    def _would_help(self, window: Window) -> bool:
        so_far = self._so_far()
        if _needs_diagnosis(so_far):
            return False
        service_ns = sum(part.service.sum_ns for part in window.series.values())
        if service_ns >= _ALL_BUSY * self._plan.clients * (window.end_ns - window.start_ns):
            return too_few_clients(so_far) is not None
        # With free clients, the cluster is not full yet. If operations wait all the same, the client lacks CPU time.
        waited_ns = sum(part.latencies().sum_ns for part in window.series.values()) - service_ns
        return waited_ns < _BEHIND_NS * sum(part.count for part in window.series.values()) and not contention(so_far)


def _needs_diagnosis(summary: Summary) -> bool:
    """Whether a scenario's calls may wait for locks, scan or be too many. Only the end of a phase shows that."""
    counts = sum(summary.calls.values(), CallCounts())
    if counts.own_ns - counts.own_in_transactions_ns >= _MOSTLY_OWN * _service_ns(summary):
        return False
    has_own_statements = bool(counts.statements) and not counts.key_calls
    return has_own_statements or max(counts.calls, counts.keys_found) >= _MANY_CALLS * summary.accounting.done


def _reach(clients: int, service_ns: float, batch: float) -> str:
    most = per_second(clients * batch * NS_PER_SECOND / service_ns)
    unit = "per operation" if batch == 1 else f"per batch of {batch:,.0f}"
    return f"{counted(clients, 'client')} at {duration(service_ns)} {unit} can reach {most} per second"


def _may_queue(summary: Summary, stores: int, *, has_room: bool | None) -> bool:
    """Whether the operations may wait for each other in the cluster. The first ones of a phase meet no queue."""
    if summary.clients <= max(1, stores):
        return False
    successful = [summary.series[name].service for name in summary.by_kind if name in summary.series]
    if not successful or has_room is False:
        return True
    spread = _SPREAD_WITH_ROOM if has_room else _SPREAD
    return any(counts.value_at_percentile(50) >= spread * counts.min_ns for counts in successful if counts.total)


def _steady_mean_ns(window: Window) -> float:
    """The mean service time; 0 for a window with few operations or a stall, and for the very first, which includes the
    warm-up of caches."""
    total = window.get() if window.start_ns and window.has_histograms else None
    if total is None or total.count < _ENOUGH or total.service.max_ns >= _STALL_NS:
        return 0.0
    return max(1.0, total.service.sum_ns / total.count)


def _service_times(summary: Summary) -> list[LatencyCounts]:
    return [part.service for name, part in summary.series.items() if name != TOTAL]


def _service_ns(summary: Summary) -> int:
    return sum(counts.sum_ns for counts in _service_times(summary))


def _mean_ns(summary: Summary) -> float:
    return _service_ns(summary) / max(1, sum(counts.total for counts in _service_times(summary)))


def _in_flight(summary: Summary) -> float:
    return _service_ns(summary) / max(1, summary.elapsed_ns)


def _is_mostly_own(summary: Summary) -> bool:
    return sum(counts.own_ns for counts in summary.calls.values()) >= _MOSTLY_OWN * _service_ns(summary)


def _highest_rate(summary: Summary) -> float:
    """The most calls that were due in a second; 0 without a target."""
    return max((rate for _, rate in summary.targets), default=summary.target or 0.0) / records_per_call(summary)
