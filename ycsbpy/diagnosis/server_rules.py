"""The rules for the databases whose counters are read before and after a phase. A rule without its counters finds
nothing. The counters include other clients, so they are used only as far as the client's own times leave room."""

from __future__ import annotations

import math
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.causes import FEWER_WRITERS, NOTABLE, misses_in_cache, other_clients, share_text, slow_disk
from ycsbpy.diagnosis.metrics import SLOW_SYNC_S
from ycsbpy.diagnosis.rules import client_cpu, few_clients, most_important
from ycsbpy.measure.diagnosis import EVICTIONS, FEW_CLIENTS, RESTART, Finding
from ycsbpy.measure.problems import BUSY_MACHINE, Kind, has_problem
from ycsbpy.ops import READING_KINDS
from ycsbpy.runner.contention import lost_attempts
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.diagnosis.figures import Figures, Time
    from ycsbpy.measure.diagnosis import Breakdown
    from ycsbpy.measure.server_facts import Counters, Setup

__all__ = ["ServerFigures", "events", "server_findings"]

_TOLERANCE = 1.25
_FEWEST = 10
_COLD_PAGES = 500
"""A server reads about so many pages of its own after a start, or for new connections."""
_FULL_MACHINE = 0.95
_SLOW_SYNC_WITHOUT_CORES_S = 0.01
_FOR_A_CLIENT, _FOR_A_FAILURE = 8, 4
"""The most requests beside the operations: to set up a connection, and after an error or a missing record."""
_NOTES_A_SECOND = 6
_FOR_A_GENERATOR = 50
"""The most requests of a load generator for the notes about its table, and for its checks."""


@dataclass(frozen=True)
class ServerFigures:
    """What the rules for servers work with."""

    run: Figures
    counters: Counters
    setup: Setup

    @property
    def knows_writes(self) -> bool:
        """Whether the counters cover all that a write waits for. No server times its wait for replicas."""
        return self.setup.copies == 1 and (self.setup.syncs is False or "sync_s" in self.counters.growth)

    @cached_property
    def records(self) -> int:
        return self.run.operations * self.run.summary.batch

    @cached_property
    def writes(self) -> int:
        return sum(each.count for each in self.run.breakdowns if _writes(each))

    @cached_property
    def own_share(self) -> float:
        """The share of the server's work that is that of this phase or shard; 0 if that is not known."""
        requests = self.counters.of("requests")
        if self.run.is_whole:
            return 1 - self.others("requests") / (requests or 1)
        return min(1.0, self.run.operations / requests) if requests else 0.0

    def others(self, counter: str) -> float:
        """How many of the ``requests`` or ``writes`` at least were not ours."""
        summary, counters = self.run.summary, self.counters
        factors = counters.requests_per_record
        ours = 0.0
        for each in self.run.breakdowns:
            factor = factors.get(each.operation.removeprefix("BATCH_"), math.inf)
            if counter == "requests" or _writes(each):
                ours += each.count * summary.batch * factor
        troubles = summary.accounting.done - summary.accounting.ok
        if summary.attempts is not None:
            troubles += sum(summary.attempts.failed.values())
        ours += _FOR_A_FAILURE * troubles * summary.batch
        ours *= 1 + 2 * counters.lag_s / summary.seconds  # the step before this one may have had twice the rate
        ours += _FOR_A_CLIENT * summary.clients * max(1, counters.servers)
        ours += (_FOR_A_GENERATOR + _NOTES_A_SECOND * counters.seconds) * max(1, len(summary.load_generators))
        return max(0.0, counters.of(counter) - ours)

    def spread(self, counter: str, has_part: Callable[[Breakdown], bool]) -> Time | None:
        """Our share of a server's time, spread over the operations that can have a part in it. ``None`` if these took
        less than that, so it must be the time of others."""
        ns = self.counters.of(counter) * NS_PER_SECOND * self.own_share
        whole_ns = sum(each.of("server") * each.count for each in self.run.breakdowns if has_part(each))
        if not whole_ns or ns > _TOLERANCE * whole_ns:
            return None
        return self.run.time(lambda each: each.of("server") * min(1.0, ns / whole_ns) if has_part(each) else 0.0)


def events(counters: Counters) -> tuple[Finding, ...]:
    """What has happened to the records. It counts in a phase of any length."""
    found = []
    if counters.restarted:
        evidence = f"{', '.join(counters.restarted)} has restarted during this phase"
        advice = "It has lost its caches, and perhaps records; see its log, and repeat the run"
        found.append(Finding(RESTART, "Server restarted", evidence, advice))
    if evicted := round(counters.of("evictions")):
        evidence = f"the server evicted {counted(evicted, 'key')} to stay below its limit of memory"
        found.append(Finding(EVICTIONS, "Keys evicted", evidence, "Unless it is meant to, give it more memory"))
    return tuple(found)


def server_findings(server: ServerFigures) -> tuple[Finding, ...]:
    """The events, and then the causes by the time that they explain."""
    happened = events(server.counters)
    if server.counters.restarted:
        return happened
    found = [rule(server) for rule in (slow_syncs, cache_misses, conflicts, other_traffic)]
    found += [client_cpu(server.run), busy_machine(server) or few_clients(server.run, knows_writes=server.knows_writes)]
    causes = [finding for finding in found if finding is not None]
    if any(finding.rule in ("conflicts", "other_traffic") for finding in causes):
        causes = [finding for finding in causes if finding.rule != FEW_CLIENTS]
    return (*happened, *most_important(causes, server.run))[:3]


def slow_syncs(server: ServerFigures) -> Finding | None:
    """A write waits for the sync in progress, if there is one, and then for its own."""
    counters = server.counters
    count = counters.of("syncs")
    if "syncs" not in counters.growth and server.run.is_whole:
        count = min(counters.of("most_syncs"), server.writes + server.others("requests"))
    if server.setup.syncs is False or count < _FEWEST or not server.writes:
        return None
    sync_ns = counters.of("sync_s") / count * NS_PER_SECOND
    busy = min(1.0, counters.of("sync_s") / (counters.seconds * counters.servers or 1))

    def waited(each: Breakdown) -> float:
        if not _writes(each) or sync_ns > _TOLERANCE * each.of("server"):
            return 0.0
        return min(each.of("server"), (1 + busy) * sync_ns)

    time = server.run.time(waited)
    slow_s = SLOW_SYNC_S
    if _is_machine_full(counters):  # a thread then also waits for a core after each sync
        slow_s = _SLOW_SYNC_WITHOUT_CORES_S
    if sync_ns < slow_s * NS_PER_SECOND or time.share < NOTABLE:
        return None
    return slow_disk("log", sync_ns, "" if "syncs" in counters.growth else "or more", time)


def cache_misses(server: ServerFigures) -> Finding | None:
    """Pages are not in the cache. If the server does not time them, every fourth record must have missed one."""
    counters = server.counters
    misses, time = counters.of("misses"), None
    if "miss_s" in counters.growth:
        time = server.spread("miss_s", lambda _: True)
        if time is None or time.share < NOTABLE:
            return None
    elif misses * server.own_share < max(_COLD_PAGES, NOTABLE * server.records):
        return None
    missed = misses / max(1.0, misses, counters.of("pages"))
    if misses < _FEWEST or missed < 0.01:
        return None
    return misses_in_cache("Cache misses", "pages", missed, time, counters.cache_setting)


def conflicts(server: ServerFigures) -> Finding | None:
    """Writes wait for locks, or have to be repeated."""
    run, counters = server.run, server.counters
    lost = [each for each in lost_attempts(run.summary) if not run.focus or each.operation in run.focus]
    facts, ns = [each.text for each in lost[:1]], sum(each.wasted_ns for each in lost) / run.operations
    time = server.spread("lock_s", _writes) or server.spread("lock_s", lambda _: True)
    if time is not None and time.share >= NOTABLE:
        facts.append(f"{counted(round(counters.of('lock_waits')), 'wait')} for locks explain {share_text(time)}")
        ns = max(ns, time.ns)
    repeated = counters.of("conflicts") * server.own_share
    if server.writes and repeated >= max(_FEWEST, NOTABLE * server.writes * run.summary.batch):
        facts.append(f"{counted(server.writes, 'write')} met {repeated:,.0f} conflicts")
    if not facts:
        return None
    title = "Contention" if lost else "Locks and conflicts"
    return Finding("conflicts", title, "; ".join(facts), FEWER_WRITERS, min(ns, run.service_ns))


def other_traffic(server: ServerFigures) -> Finding | None:
    """The server receives more requests than we send."""
    counters, run = server.counters, server.run
    for counter in ("requests", "writes") if run.is_whole and counters.seconds else ():
        others, received = server.others(counter) / counters.seconds, counters.of(counter) / counters.seconds
        if found := other_clients(others, received, f"{counter} a second to the server", run.time_in("server").ns / 2):
            return found
    return None


def busy_machine(server: ServerFigures) -> Finding | None:
    """The server shares the client's machine, which has no core left. More clients would not help."""
    counters, summary = server.counters, server.run.summary
    has_its_rate = summary.target and not has_problem(summary.problems, Kind.TARGET_MISSED)
    if not counters.servers:  # it has not answered at the end
        return None
    if has_its_rate or not _is_machine_full(counters) or server.run.in_flight <= 2:
        return None
    evidence = f"the server shares this machine with the client, and it is {_machine_busy(counters):.0%} busy"
    return Finding("other_programs", BUSY_MACHINE, evidence, "Give the server a machine of its own")


def _writes(operation: Breakdown) -> bool:
    return operation.operation not in READING_KINDS


def _machine_busy(counters: Counters) -> float:
    return counters.of("machine_busy_ticks") / (counters.of("machine_ticks") or 1)


def _is_machine_full(counters: Counters) -> bool:
    return _machine_busy(counters) >= _FULL_MACHINE
