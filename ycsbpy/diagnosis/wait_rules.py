"""The rules for what our sessions wait for in a server: locks, the log, replicas and a pooler.

Samples tell this on PostgreSQL and MongoDB, and counters a part of it on the other servers. A large share of the time
does not prove a slow disk or replica, because a commit has little else to do. So these rules also need a long wait.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.calls import Blame
from ycsbpy.diagnosis.causes import FEWER_WRITERS, NOTABLE, share_text, slow_disk
from ycsbpy.diagnosis.server_figures import FEWEST, TOLERANCE, is_write
from ycsbpy.measure.diagnosis import Finding
from ycsbpy.measure.waits import LOCKS, NAMES, Activity
from ycsbpy.runner.contention import lost_attempts
from ycsbpy.wording import counted, duration

if TYPE_CHECKING:
    from ycsbpy.diagnosis.calls import Call
    from ycsbpy.diagnosis.figures import Time
    from ycsbpy.diagnosis.server_figures import ServerFigures
    from ycsbpy.measure.diagnosis import Breakdown

__all__ = ["conflicts", "full_pooler", "inner_locks", "slow_commits", "slow_replicas", "slow_syncs", "unseen"]

_MOSTLY = 0.5
_LONG_OWN_NS = 1_000_000
"""Python needs less than this between the calls of a transaction, unless the scenario computes or sleeps."""
_SLOWER_THAN_OTHERS = 5
_LOCKED = {
    Activity.ROW_LOCK: ("rows that {holder}", "Spread the writes over more rows, or use fewer clients"),
    Activity.TABLE_LOCK: ("a table's lock that {holder}", "Lock single rows instead of the table"),
    Activity.ADVISORY_LOCK: ("an advisory lock that {holder}", "Use more different locks, or fewer clients"),
}
"""For each kind of lock: what the clients wait for, and the advice if they hold it themselves."""


# ---- the log and the replicas


def slow_syncs(server: ServerFigures) -> Blame | None:
    """Writes wait for syncs that take long."""
    if server.setup.syncs is False or not server.writes:
        return None
    finding = _timed_syncs(server) if "sync_s" in server.counters.growth else _sampled_syncs(server)
    return None if finding is None else Blame(finding)


def _timed_syncs(server: ServerFigures) -> Finding | None:
    """A write waits for the sync in progress, if there is one, and then for its own."""
    counters = server.counters
    count = counters.of("syncs")
    if "syncs" not in counters.growth and server.run.is_whole:
        count = min(counters.of("most_syncs"), server.writes + server.others("requests"))
    if count < FEWEST:
        return None
    sync_ns = counters.of("sync_s") / count * NS_PER_SECOND
    busy = min(1.0, counters.of("sync_s") / (counters.seconds * counters.servers or 1))

    def waited(each: Breakdown) -> float:
        if not is_write(each) or sync_ns > TOLERANCE * each.of("server"):
            return 0.0
        return min(each.of("server"), (1 + busy) * sync_ns)

    time = server.sampled(Activity.SYNC, Activity.LOG, with_their_locks=True) or server.run.time(waited)
    if sync_ns < server.slow_sync_ns or time.share < NOTABLE:
        return None
    return slow_disk("log", sync_ns, "" if "syncs" in counters.growth else "or more", time)


def _sampled_syncs(server: ServerFigures) -> Finding | None:
    """The server does not time its syncs. If it does not count them either, a commit waits for at most two."""
    time = server.sampled(Activity.SYNC, Activity.LOG, with_their_locks=True)
    if time is None or time.share < NOTABLE:
        return None
    waits, syncs = server.waits, server.counters.of("syncs")
    if syncs and waits.seconds_in(Activity.SYNC):
        sync_ns = waits.seconds_in(Activity.SYNC) * NS_PER_SECOND / syncs
        return slow_disk("log", sync_ns, "", time) if sync_ns >= server.slow_sync_ns else None
    wait_ns = waits.seconds_in(Activity.SYNC, Activity.LOG) * NS_PER_SECOND / server.commits
    if wait_ns < 2 * server.slow_sync_ns:
        return None
    evidence = f"a commit waits {duration(wait_ns)} for the log, which explains {share_text(time)}"
    return replace(slow_disk("log", wait_ns, "", time), evidence=evidence)


def slow_replicas(server: ServerFigures) -> Blame | None:
    """Commits wait long for synchronous replicas."""
    time = server.sampled(Activity.REPLICA, with_their_locks=True)
    if time is None or time.share < NOTABLE or not server.writes:
        return None
    wait_ns = server.waits.seconds_in(Activity.REPLICA) * NS_PER_SECOND / server.commits
    if wait_ns < 2 * server.slow_sync_ns:  # a replica has to receive the write, and to sync it
        return None
    whom = "a replica" if server.setup.copies > 1 else "a replica or the log"
    evidence = f"a commit waits {duration(wait_ns)} for {whom}, which explains {share_text(time)}"
    advice = "Check the replicas' disks and the network to them, or wait for fewer replicas"
    return Blame(Finding("slow_replicas", "Slow replica", evidence, advice, time.ns))


def slow_commits(server: ServerFigures) -> Blame | None:
    """Commits take far longer than other statements, on a server that does not tell what they wait for."""
    run = server.run
    call = next((call for call in run.notable_calls if call.is_commit and call.share >= NOTABLE), None)
    if call is None or server.waits.samples or server.knows_writes:
        return None
    others = [each.mean_ns for each in run.calls if each.operation == call.operation and not each.is_commit]
    if call.mean_ns < max(2 * server.slow_sync_ns, _SLOWER_THAN_OTHERS * min(others, default=call.mean_ns)):
        return None
    evidence = f"a commit takes {duration(call.mean_ns)}, and the fastest statement {duration(min(others))}"
    advice = "Check the disk of the log, and any replicas that a commit waits for"
    return Blame(Finding("slow_commits", "Slow commits", evidence, advice, call.ns / run.operations), call)


# ---- locks


def conflicts(server: ServerFigures) -> Blame | None:
    """Operations wait for locks, or have to be repeated."""
    run, counters = server.run, server.counters
    lost = [each for each in lost_attempts(run.summary) if not run.focus or each.operation in run.focus]
    facts, ns = [each.text for each in lost[:1]], sum(each.wasted_ns for each in lost) / run.operations
    title, advice = "Contention" if lost else "Locks and conflicts", FEWER_WRITERS
    time = _time_in_locks(server)
    if time is not None and time.share >= NOTABLE:
        fact, advice = _waits_for_locks(server, time)
        facts.append(fact)
        title, ns = "Contention" if lost else "Locks", max(ns, time.ns)
    repeated = counters.of("conflicts") * server.own_share
    if server.writes and repeated >= max(FEWEST, NOTABLE * server.writes * server.records / run.operations):
        facts.append(f"{counted(server.writes, 'write')} met {repeated:,.0f} conflicts")
    if not facts:
        return None
    if holding := _own_time_with_locks(server):
        facts.append(holding)
        advice = "Move that out of the transaction, or before its first lock"
    return Blame(Finding("conflicts", title, "; ".join(facts), advice, min(ns, run.service_ns)))


def _time_in_locks(server: ServerFigures) -> Time | None:
    sampled = server.sampled(*LOCKS)
    if sampled is not None:
        return sampled
    if call := _locking_call(server):
        return server.run.time(lambda each: call.ns / each.count if each.operation == call.operation else 0.0)
    return server.spread("lock_s", is_write) or server.spread("lock_s", lambda _: True)


def _locking_call(server: ServerFigures) -> Call | None:
    """A statement that only takes a lock, and is too slow to have got it at once."""
    least_ns = _SLOWER_THAN_OTHERS * server.counters.round_trip_s * NS_PER_SECOND
    calls = (call for call in server.run.notable_calls if call.takes_a_lock and call.share >= _MOSTLY)
    return next((call for call in calls if call.mean_ns >= least_ns > 0), None)


def _waits_for_locks(server: ServerFigures, time: Time) -> tuple[str, str]:
    """The evidence and the advice."""
    waits = server.waits
    kind = max(LOCKS, key=waits.seconds_in)
    locked, advice = _LOCKED[kind]
    who = _clients_that_wait(server, time)
    if call := _locking_call(server):
        return f"{who} for the lock that {call.name} takes", "Lock less, or for a shorter time, or use fewer clients"
    if not waits.holders:  # the server does not tell them
        if kind is Activity.TABLE_LOCK:
            return f"{who} for a table's lock", "Look for a command that changes or locks a whole table or the server"
        return f"{who} for {'an advisory lock' if kind is Activity.ADVISORY_LOCK else 'locked rows'}", advice
    if waits.share_of_holders(Activity.FOREIGN) >= _MOSTLY:
        advice = "Find its session with pg_blocking_pids(), and end its transaction"
        return f"{who} for {locked.format(holder='another program holds')}", advice
    evidence = f"{who} for {locked.format(holder='other clients hold')}"
    if waits.share_of_holders(Activity.SYNC, Activity.LOG, Activity.REPLICA) >= _MOSTLY:
        evidence += " while they commit"
    if waits.share_of_holders(Activity.SLEEP) >= _MOSTLY:
        return f"{evidence}; the holder mostly sleeps in the server", "Move the sleep out of the transaction"
    return evidence, advice


def _clients_that_wait(server: ServerFigures, time: Time) -> str:
    """``27 of 32 clients wait``, or the share of the time if a target leaves clients idle."""
    run = server.run
    clients, waiting = run.summary.clients, round(time.ns * run.operations / run.summary.elapsed_ns)
    if waiting >= max(2, NOTABLE * clients):
        return f"{min(waiting, clients):,} of {clients:,} clients wait"
    return f"{share_text(time)} is spent waiting"


def _own_time_with_locks(server: ServerFigures) -> str:
    """The evidence that the scenario's own code or sleep keeps the locks held; empty if it does not."""
    summary, waits = server.run.summary, server.waits
    if not summary.calls or (waits.holders and waits.share_of_holders(Activity.IN_TRANSACTION) < _MOSTLY):
        return ""
    name, counts = max(summary.calls.items(), key=lambda item: item[1].own_in_transactions_ns)
    attempts = max(1, counts.transactions + counts.repeated_transactions)
    own_ns = counts.own_in_transactions_ns / max(1, counts.transactions)
    calls = [call for call in server.run.calls if call.operation == name]
    fastest_ns = min((call.fastest_operation_ns for call in calls), default=0)
    if own_ns < max(_LONG_OWN_NS, _MOSTLY * fastest_ns) or counts.own_in_transactions_ns < attempts * _LONG_OWN_NS / 4:
        return ""
    quickest_call_ns = min((call.mean_ns for call in calls), default=0)
    calls_of_attempt = sum(call.counts.count for call in calls) / attempts
    if own_ns < calls_of_attempt * quickest_call_ns:  # its calls hold the locks for longer than its own code
        return ""
    return f"{name} keeps its transaction open for {duration(own_ns)} of its own code or sleep"


def inner_locks(server: ServerFigures) -> Blame | None:
    """Sessions wait for each other inside the server. On a full machine, they do because the holder lacks a core."""
    time = server.sampled(Activity.LATCH)
    if time is None or time.share < _MOSTLY or server.is_machine_full:
        return None
    evidence = f"{_clients_that_wait(server, time)} for {NAMES[Activity.LATCH]}"
    return Blame(Finding("inner_locks", "Crowded server", evidence, "Use fewer clients", time.ns))


# ---- a pooler


def full_pooler(server: ServerFigures) -> Blame | None:
    """A pooler has far fewer sessions in the server than we have calls in flight."""
    run, waits = server.run, server.waits
    sessions = waits.sessions + 1  # the sample itself takes one
    if not waits.has_pooler or not waits.samples or sessions > _MOSTLY * run.in_flight:
        return None
    queued = min(run.summary.clients, round(run.in_flight)) - sessions
    evidence = f"about {queued:,} of {run.summary.clients:,} clients wait for its {counted(sessions, 'session')}"
    advice = "Give it more sessions (default_pool_size) if the server has room, or use fewer clients"
    if waits.seconds_in(*LOCKS) >= NOTABLE * sessions * run.summary.seconds:
        evidence += ", which wait for each other's locks"
        advice = "More sessions would only wait too; spread the writes over more rows, or use fewer clients"
    ns = run.time_in("server").ns * (1 - sessions / run.in_flight)
    return Blame(Finding("full_pooler", "Full pooler", evidence, advice, ns))


def unseen(server: ServerFigures) -> str:
    """What the samples could not see behind a pooler; empty if that is little."""
    run, waits = server.run, server.waits
    if not waits.has_pooler or not waits.samples or run.in_flight < 1:
        return ""
    share = 1 - waits.seconds_in(*Activity) / (run.in_flight * run.summary.seconds)
    if share < _MOSTLY:
        return ""
    return f"what the calls waited for in {share:.0%} of their time (samples do not see into the pooler)"
