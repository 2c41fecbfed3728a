"""The rules for the work that a statement or command makes the server do.

No rule sends ``EXPLAIN``: planning can run a user's functions, which may write, and it takes locks. The counters of
scans include other clients, so a statement is blamed only if its count, its time and the samples fit them.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.calls import Blame
from ycsbpy.diagnosis.causes import NOTABLE
from ycsbpy.diagnosis.server_figures import FEWEST
from ycsbpy.measure.diagnosis import Finding
from ycsbpy.measure.waits import Activity
from ycsbpy.wording import duration

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.diagnosis.calls import Call
    from ycsbpy.diagnosis.server_figures import ServerFigures

__all__ = ["slow_command", "statement_work", "unsampled_work"]

_WORKING = (Activity.RUNNING, Activity.SCAN, Activity.DISK_READ, Activity.TEMPORARY_FILE)
_MOSTLY = 0.5
_MANY_ROWS = 500
"""For one call. Fewer take less time than the call itself."""
_WASTEFUL = 10
"""Rows that are read for each one that is returned or changed."""
_LEAST_SCANNED_NS, _LEAST_ROW_NS = 15, 40
"""No server is faster with a row: in a scan, and by an index or in InnoDB."""
_HIDDEN_BY_FULL_MACHINE = 10
"""A sample gets a core mostly when our sessions have none, and their answers then wait for the client's turn."""
_MOST_ROW_NS = 5000
_SLOW_NS = 5_000_000
_ROUND_TRIPS = 5
_SLOW_COMMAND_NS = 250_000
_NOTABLE_LOAD = 0.1
"""If a command fills this share of a Redis server's time, the other commands wait for it."""
_QUERY = re.compile(r"\W*(SELECT|WITH)\b", re.IGNORECASE)
_FILTERS = re.compile(r"\b(WHERE|JOIN)\b|\$(match|lookup)\b|^\w+ \S+ by ", re.IGNORECASE)
_SLEEPS = re.compile(r"(SELECT|DO) SLEEP\(", re.IGNORECASE)
_SORTS = re.compile(r"\b(ORDER|GROUP) BY\b|\$sort\b", re.IGNORECASE)
_INSTEAD_OF = {
    "KEYS": "Use SCAN, or keep the names in a set",
    "SMEMBERS": "Use SSCAN or SISMEMBER, or keep the sets smaller",
    "HGETALL": "Use HMGET or HSCAN, or keep the hashes smaller",
    **dict.fromkeys(("LRANGE", "ZRANGE", "ZREVRANGE", "ZRANGEBYSCORE", "XRANGE"), "Ask for a smaller range"),
    **dict.fromkeys(("EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO"), "Let the script do less"),
    "DEL": "Use UNLINK",
}


class _Reads(NamedTuple):
    """The ``rows`` that the server has read in full scans of a ``table``, or by indexes. ``table`` is empty if it is
    not known, and ``scans`` is ``None`` for indexes."""

    rows: float
    scans: float | None
    table: str = ""


def statement_work(server: ServerFigures) -> Blame | None:
    """The server works long on a statement. The finding says why, as far as that is measured."""
    calls = [call for call in server.run.notable_calls if _working_ns(server, call) >= NOTABLE * call.operation_ns]
    for reads in _reads(server):
        fitting = [call for call in calls if _fits(server, call, reads)]
        fitting.sort(key=lambda call: -server.sampled_ns(call, *_WORKING))
        named = [call for call in fitting if reads.table and _names(call, reads.table)]
        if fitting and (blame := _wasteful_reads(server, (named or fitting)[0], reads)):
            return blame
    for call in calls:
        if blame := _sampled_scan(server, call) or _slow_statement(server, call):
            return blame
    return next(filter(None, (_sleep(server, call) for call in server.run.notable_calls)), None)


def unsampled_work(server: ServerFigures) -> str:
    """What is not known about a slow statement that the samples have hardly met; empty if there is none."""
    slow_calls = [call for call in server.run.notable_calls if call.text and call.mean_ns >= _SLOW_NS]
    missed = next(filter(server.is_seldom_sampled, slow_calls), None)
    if missed is None:
        return ""
    return f"what the server does for {missed.operation} (too few samples; run longer, or at a higher rate)"


def _working_ns(server: ServerFigures, call: Call) -> float:
    """How long the server has worked on all these calls. Without samples, that is what nothing else explains."""
    if server.waits.samples:
        most_ns = server.sampled_ns(call, *_WORKING) * (_HIDDEN_BY_FULL_MACHINE if server.is_machine_full else 1)
        return min(most_ns, call.ns - server.sampled_ns(call, *(set(Activity) - {*_WORKING, Activity.IN_TRANSACTION})))
    counters = server.counters
    if not counters.round_trip_s or call.takes_a_lock or _SLEEPS.search(call.text):
        return 0.0
    round_trips_ns = counters.round_trip_s * NS_PER_SECOND * call.counts.count
    return max(0.0, call.ns - round_trips_ns - counters.of("lock_s") * NS_PER_SECOND)


def _reads(server: ServerFigures) -> Iterator[_Reads]:
    counters = server.counters
    if not server.run.is_whole:
        return
    scans = counters.by_name("full_scans")
    for table, rows in sorted(counters.by_name("scanned_rows").items(), key=lambda item: -item[1]):
        yield _Reads(rows, scans.get(table, 0.0), table)
    yield _Reads(counters.of("indexed_rows"), None)


def _names(call: Call, table: str) -> bool:
    return re.search(rf"\b{re.escape(table)}\b", call.text, re.IGNORECASE) is not None


def _fits(server: ServerFigures, call: Call, reads: _Reads) -> bool:
    """Whether this call can have read the rows."""
    count = call.counts.count
    if call.is_commit or reads.rows < _MANY_ROWS * count:
        return False
    if server.waits.samples:
        working_ns = server.sampled_ns(call, *_WORKING) * (2 if server.is_machine_full else 1)
        if reads.scans is None:
            return working_ns >= reads.rows * _LEAST_ROW_NS
        return reads.scans >= _MOSTLY * count and working_ns >= reads.rows * count / reads.scans * _LEAST_SCANNED_NS
    if reads.scans is None:  # nothing counts the calls, so even the fastest one must have had the time
        least_ns = server.counters.round_trip_s * NS_PER_SECOND / 2 + reads.rows / call.operations * _LEAST_ROW_NS
        return call.fastest_operation_ns >= least_ns
    if call.mean_ns < reads.rows / max(count, reads.scans) * _LEAST_ROW_NS:
        return False
    # MySQL counts the scans of queries only. If there are hardly any, the rows were read by other statements.
    is_uncounted = not _QUERY.match(call.text) and reads.scans <= FEWEST + 2 * server.counters.seconds
    return reads.scans >= _MOSTLY * count or is_uncounted


def _wasteful_reads(server: ServerFigures, call: Call, reads: _Reads) -> Blame | None:
    run = server.run
    rows = reads.rows
    if reads.scans is not None and reads.scans > 2 * call.counts.count and not reads.table:
        rows *= call.counts.count / reads.scans  # the other scans may be those of other statements
    used = _rows_used(server, call)
    if rows < max(_WASTEFUL * used, _MANY_ROWS * call.counts.count):
        return None
    source = f" of {reads.table}" if reads.table else ""
    if used >= call.operations / 2:
        amount = f"{_about(rows / used)} rows{source} for each row that {call.operation} returns or changes"
    else:
        amount = f"{_about(rows / call.counts.count)} rows{source} for each call, and most calls find none"
    rule, title, remedy = "full_scan", "Full scan", _index_advice(call)
    if reads.scans is None:
        rule, title, remedy = "wide_reads", "Many rows read", "narrow its range, or add an index that covers all of it"
    evidence = f"the server reads about {amount}{_spills(server, call)}"
    ns = min(_working_ns(server, call), rows * _MOST_ROW_NS * max(1.0, run.in_flight))
    if ns < NOTABLE * call.operation_ns:
        return None
    return Blame(Finding(rule, title, evidence, _advice(call, remedy), ns / run.operations), call)


def _rows_used(server: ServerFigures, call: Call) -> float:
    """The most rows that the operations of a call have returned or changed."""
    counts = server.run.summary.calls.get(call.operation)
    if counts is None:
        return call.operations * server.run.summary.batch * (_MANY_ROWS if call.operation == "SCAN" else 1)
    return counts.keys_found + (server.counters.of("changed_rows") if counts.bytes_written else 0.0)


def _sampled_scan(server: ServerFigures, call: Call) -> Blame | None:
    """MongoDB shows each user the plans of its operations, but its counters only to some."""
    ns = server.sampled_ns(call, Activity.SCAN)
    counts = server.run.summary.calls.get(call.operation)
    if ns < NOTABLE * call.operation_ns or server.counters.by_name("scanned_rows"):
        return None
    if counts is not None and counts.keys_found >= _MANY_ROWS * call.counts.count:  # it may need all that it reads
        return None
    evidence = f"{call.name} reads the whole collection, which takes {duration(ns / call.counts.count)}"
    advice = _advice(call, _index_advice(call))
    return Blame(Finding("full_scan", "Full scan", evidence, advice, ns / server.run.operations), call)


def _slow_statement(server: ServerFigures, call: Call) -> Blame | None:
    """A statement is slow by itself: even the fastest operation is, which has hardly waited for a core."""
    ns = server.sampled_ns(call, *_WORKING) if server.waits.samples else _working_ns(server, call)
    if server.run.summary.phase == "load":  # a statement inserts a whole block
        return None
    slow_ns = max(_SLOW_NS, _ROUND_TRIPS * server.counters.round_trip_s * NS_PER_SECOND)
    if not call.text or ns < _MOSTLY * call.operation_ns or ns / call.counts.count < slow_ns:
        return None
    own_ns = server.run.summary.calls[call.operation].own_ns / call.operations
    if call.fastest_operation_ns - own_ns < slow_ns * max(1.0, call.per_operation):
        return None
    evidence = f"the server works on each call for {duration(ns / call.counts.count)}, or waits for a core"
    if not server.waits.samples:
        if not _QUERY.match(call.text) and not (server.setup.syncs is False and server.setup.copies == 1):
            return None  # it may wait for the log
        evidence = f"each call spends {duration(ns / call.counts.count)} in the server"
    evidence += _spills(server, call)
    advice = _advice(call, "make it do less")
    if call.is_commit:
        advice = "Look for deferred triggers and constraints"
    return Blame(Finding("slow_statement", "Slow statement", evidence, advice, ns / server.run.operations), call)


def _sleep(server: ServerFigures, call: Call) -> Blame | None:
    ns = server.sampled_ns(call, Activity.SLEEP)
    if server.counters.round_trip_s and _SLEEPS.search(call.text) and call.mean_ns >= _SLOW_NS:
        ns = call.ns
    if ns < _MOSTLY * call.operation_ns:
        return None
    evidence = f"{call.name} sleeps in the server for {duration(ns / call.counts.count)}"
    advice = "Remove the sleep; if it is meant, more clients raise the rate"
    return Blame(Finding("slow_statement", "Slow statement", evidence, advice, ns / server.run.operations), call)


def _spills(server: ServerFigures, call: Call) -> str:
    megabytes = server.counters.of("temporary_bytes") / call.counts.count / 1e6
    return f", and writes {megabytes:.2g} MB of temporary files for each call (work_mem)" if megabytes >= 0.5 else ""


def _index_advice(call: Call) -> str:
    parts = [name for name, pattern in (("condition", _FILTERS), ("order", _SORTS)) if pattern.search(call.text)]
    if not parts:
        return "let it read less, or keep its result in a table of its own"
    return f"add an index that its {' and '.join(parts)} can use"


def _advice(call: Call, remedy: str) -> str:
    if not call.text:
        return "Check that the table has an index on its key"
    return f"Run EXPLAIN on {call.name}, and {remedy}"


def _about(number: float) -> str:
    return f"{float(f'{number:.2g}'):,.0f}"


def slow_command(server: ServerFigures) -> Blame | None:
    """Redis does one command at a time, so the clients' times name the victims. Its own times name the cause."""
    run, counters = server.run, server.counters
    seconds, counts = counters.by_name("command_s"), counters.by_name("commands")
    seconds.pop("EXEC", None)  # it includes the commands of its transaction
    name = max(seconds, key=seconds.__getitem__, default="")
    if not counts.get(name) or not counters.seconds:
        return None
    mean_ns = seconds[name] / counts[name] * NS_PER_SECOND
    load = min(1.0, seconds[name] / (min(counters.seconds, run.summary.seconds) * counters.servers))
    own_share = seconds[name] * NS_PER_SECOND / (run.service_ns * run.operations)
    call = next((call for call in run.calls if _first_word(call.text) == _first_word(name)), None)
    is_notable = load >= _NOTABLE_LOAD or (call is not None and own_share >= NOTABLE)
    if not is_notable or mean_ns < (_SLOW_COMMAND_NS / 2 if load >= _MOSTLY else _SLOW_COMMAND_NS):
        return None
    evidence = f"{name} takes Redis {duration(mean_ns)} each time, and all other commands wait meanwhile"
    advice = _INSTEAD_OF.get(name, "Let it handle less at a time")
    if call is None:
        evidence = f"{name} takes Redis {duration(mean_ns)} each time, and fills {load:.0%} of its time"
        if run.summary.calls:
            advice = "This run does not send it; find the client that does with SLOWLOG GET"
    # Each call that arrives during the command waits for it, so the command explains its share of the time or more.
    ns = run.time_in("server").ns * max(load, _MOSTLY)
    return Blame(
        Finding("slow_command", "Slow command", evidence, advice, ns), call, load if load >= _NOTABLE_LOAD else 0.0
    )


def _first_word(command: str) -> str:
    return re.split(r"[ |]", command.upper())[0]
