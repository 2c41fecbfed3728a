"""The findings for the databases whose counters are read before and after a phase. A rule without its counters or
samples finds nothing."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.diagnosis import wait_rules
from ycsbpy.diagnosis.call_rules import large_results, round_trips
from ycsbpy.diagnosis.calls import Blame
from ycsbpy.diagnosis.causes import NOTABLE, misses_in_cache, other_clients
from ycsbpy.diagnosis.rules import client_cpu, few_clients, most_important
from ycsbpy.diagnosis.server_figures import FEWEST
from ycsbpy.diagnosis.work_rules import slow_command, statement_work
from ycsbpy.measure.diagnosis import EVICTIONS, FEW_CLIENTS, RESTART, Finding
from ycsbpy.measure.problems import BUSY_MACHINE, Kind, has_problem
from ycsbpy.measure.waits import Activity
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from ycsbpy.diagnosis.server_figures import ServerFigures
    from ycsbpy.measure.server_facts import Counters

__all__ = ["events", "server_causes"]

_COLD_PAGES = 500
"""A server reads about so many pages of its own after a start, or for new connections."""
_BLAMING = (
    wait_rules.slow_syncs,
    wait_rules.slow_replicas,
    wait_rules.slow_commits,
    wait_rules.conflicts,
    wait_rules.inner_locks,
    wait_rules.full_pooler,
    slow_command,
    statement_work,
)
"""Of two findings that explain the same time, the earlier one is the cause of the other."""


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


def server_causes(server: ServerFigures) -> list[Blame]:
    """The causes, by the time that they explain."""
    run = server.run
    blames = [*(rule(server) for rule in _BLAMING), large_results(run), round_trips(run)]
    last = busy_machine(server) or few_clients(run, knows_writes=server.knows_writes)
    findings = [cache_misses(server), other_traffic(server), client_cpu(run), last]
    causes = [*filter(None, blames), *map(Blame, filter(None, findings))]
    if any(cause.finding.rule in ("conflicts", "other_traffic") for cause in causes):
        causes = [cause for cause in causes if cause.finding.rule != FEW_CLIENTS]
    return most_important(causes, run)


def cache_misses(server: ServerFigures) -> Finding | None:
    """Pages are not in the cache. If nothing measures their time, every fourth record must have missed one."""
    counters = server.counters
    misses, time = counters.of("misses"), server.sampled(Activity.DISK_READ)
    missed = misses / max(1.0, misses, counters.of("pages"))
    if time is None:
        if misses < FEWEST or missed < 0.01:
            return None
        if "miss_s" in counters.growth:
            time = server.spread("miss_s", lambda _: True)
        elif counters.waits is None and misses * server.own_share >= max(_COLD_PAGES, NOTABLE * server.records):
            return misses_in_cache("Cache misses", "pages", missed, None, counters.cache_setting)
    if time is None or time.share < NOTABLE:
        return None
    return misses_in_cache("Cache misses", "pages", missed if missed >= 0.01 else 0.0, time, counters.cache_setting)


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
    if has_its_rate or not server.is_machine_full or server.run.in_flight <= 2:
        return None
    evidence = f"the server shares this machine with the client, and it is {server.machine_busy:.0%} busy"
    return Finding("other_programs", BUSY_MACHINE, evidence, "Give the server a machine of its own")
