"""Diagnosis rules for expensive statements and commands, such as full scans.

No rule sends ``EXPLAIN``, because planning takes locks and can run user functions that write. The scan counters include
other clients, so a statement is blamed only if its count and duration match them.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.call_rules import MANY_BYTES
from ycsbpy.diagnosis.calls import Blame
from ycsbpy.diagnosis.causes import NOTABLE, suspects
from ycsbpy.diagnosis.figures import stalled_ns
from ycsbpy.diagnosis.server_figures import MIN_EVENTS
from ycsbpy.diagnosis.server_time import call_of_command, calls_matching, is_of_driver
from ycsbpy.measure.call_counts import OTHER_STATEMENTS
from ycsbpy.measure.diagnosis import UNDIVIDED, UNEXPLAINED_TIME, Finding
from ycsbpy.measure.silences import has_outage, total_stall_ns
from ycsbpy.measure.statement_groups import numbered_like
from ycsbpy.measure.statement_words import CUT, normalize_statement
from ycsbpy.measure.waits import Activity
from ycsbpy.ops import READING_KINDS
from ycsbpy.wording import duration

if TYPE_CHECKING:
    from ycsbpy.diagnosis.calls import Call
    from ycsbpy.diagnosis.server_figures import ServerMetrics
    from ycsbpy.measure.diagnosis import Breakdown

__all__ = ["is_slow", "rows_per_call", "scans", "sleep", "slow_command", "slow_statement", "unexplained_time"]

_WORKING = (
    *(Activity.RUNNING, Activity.SCAN, Activity.DISK_READ, Activity.TEMPORARY_FILE, Activity.OTHER),
    Activity.STORE_READ,
)
_MOSTLY, _STALLED = 0.5, 0.4
_MANY_ROWS = 3000
"""The minimum rows per call for reporting a scan. Fewer cost about as much as the call, and are rightly scanned."""
_WASTEFUL = 10
"""The ratio of rows read to rows returned or changed from which a statement counts as wasteful."""
_MIN_ROW_NS, _MAX_ROW_NS = 15, 20_000
_MIN_INNODB_ROW_NS, _MIN_LOCKED_ROW_NS = 40, 100
_SLOW_NS = 5_000_000
_SLOW_COMMAND_NS = 250_000
_NOTABLE_LOAD = 0.1
"""The fraction of a Redis server's time from which one command noticeably delays the others."""
_QUERY = re.compile(
    r"(?:(?:--|#)[^↵]*↵|/\*.*?\*/|[^\w#/-])*(SELECT|WITH|find|aggregate|count|distinct)\b", re.IGNORECASE
)
_PLAIN_INSERT = re.compile(r"(INSERT|REPLACE)\b(?!.*\bSELECT\b)", re.IGNORECASE)
_SOURCES = re.compile(r"\b(?:FROM|JOIN) +[`\"]?([\w.*]+)[`\"]?(?: +\w+)?(,?)", re.IGNORECASE)
_FILTERS = re.compile(r"\bWHERE\b|\$match\b|^\w+ \S+ by ", re.IGNORECASE)
_JOINS = re.compile(r"\bJOIN\b|\$lookup\b", re.IGNORECASE)
_SORTS = re.compile(r"\b(ORDER|GROUP) BY\b|\$sort\b", re.IGNORECASE)
_SEE_SCHEMA = "See the table's triggers, constraints and indexes"
_INSTEAD_OF = {
    "KEYS": "Use SCAN, or keep the names in a set",
    "SMEMBERS": "Use SSCAN or SISMEMBER, or keep the sets smaller",
    "HGETALL": "Use HMGET or HSCAN, or keep the hashes smaller",
    **dict.fromkeys(("LRANGE", "ZRANGE", "ZREVRANGE", "ZRANGEBYSCORE", "XRANGE"), "Ask for a smaller range"),
    **dict.fromkeys(("EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO"), "Let the script do less"),
    "DEL": "Use UNLINK",
}


class _Reads(NamedTuple):
    """The number of rows that the server read in full scans of a table, or through indexes.

    ``table`` is empty if unknown. ``scans`` is ``None`` for index reads.
    """

    rows: float
    scans: float | None
    table: str = ""


# ---- scans


def scans(server: ServerMetrics, operation: Breakdown) -> Blame | None:
    """Detect a statement for which the server reads far more rows than the operation needs."""
    counters = server.counters
    calls = sorted(server.calls_of(operation), key=lambda call: -server.spent_ns(call, *_WORKING))
    calls = [call for call in calls if _unblocked_ns(server, call) >= NOTABLE * _unblocked_ns(server, *calls)]
    if counters.is_tidb:
        return next(filter(None, (_counted_scan(server, call) for call in calls)), None)
    counts, rows_by_table = _by_table(server, "full_scans"), _by_table(server, "scanned_rows")
    scanned = [_Reads(rows, counts.get(table, 0.0), table) for table, rows in rows_by_table.items()]
    for reads in (*sorted(scanned, reverse=True), _Reads(counters.of("indexed_rows"), None)):
        fitting = [call for call in calls if server.run.is_whole and _fits(server, call, reads)]
        if call := next((call for call in fitting if _names(call, reads.table)), next(iter(fitting), None)):
            return _wasteful_reads(server, call, reads)
    return next(filter(None, (_sampled_scan(server, call) for call in calls)), None)


def _by_table(server: ServerMetrics, counter: str) -> dict[str, float]:
    """Return a counter's value for each table. Numbered tables are summed if the statements name them as a group."""
    sums: dict[str, float] = {}
    for table, value in server.counters.by_name(counter).items():
        names = (name for name in (table, numbered_like(table)) for call in server.run.calls if _names(call, name))
        name = next(names, table) if table else ""
        sums[name] = sums.get(name, 0.0) + value
    return sums


def rows_per_call(server: ServerMetrics, call: Call, counter: str) -> float:
    """Return the mean per execution of one of the server's per-statement row counters."""
    counters, calls = server.counters, server.run.calls
    ours = {
        fingerprint: rows
        for fingerprint, rows in counters.by_name(counter).items()
        if call in calls_matching(calls, fingerprint)
    }
    if len(call.texts) > 1:
        return sum(ours.values()) / (
            sum(counters.of(f"executions:{normalize_statement(text)}") for text in call.texts) or 1
        )
    return max(
        (rows / (counters.of(f"executions:{fingerprint}") or 1) for fingerprint, rows in ours.items()), default=0.0
    )


def _counted_scan(server: ServerMetrics, call: Call) -> Blame | None:
    """Detect a wasteful scan from TiDB's per-statement row counts and plans."""
    rows = rows_per_call(server, call, "read_rows") * call.counts.count
    if rows < max(_MANY_ROWS * call.counts.count, _WASTEFUL * _rows_used(server, call)):
        return None
    scanned = _by_table(server, "scanned_rows")
    tables = [table for table in scanned if scanned[table] >= _MOSTLY * rows and (_names(call, table) or not call.text)]
    table = max(tables, key=scanned.__getitem__, default="")
    return _wasteful_reads(server, call, _Reads(rows, call.counts.count if table else None, table))


def _unblocked_ns(server: ServerMetrics, *calls: Call) -> float:
    """Return the time of these calls minus their known waits, which bounds the server's work on them."""
    return sum(call.ns - server.spent_ns(call, *(set(Activity) - set(_WORKING))) for call in calls)


def _names(call: Call, table: str) -> bool:
    """Return whether a statement mentions a table. A truncated statement matches any table."""
    is_named = re.search(rf"\b{re.escape(table)}(?![\w*])", call.text, re.IGNORECASE) is not None
    return bool(table) and (is_named or call.text.endswith(CUT))


def _fits(server: ServerMetrics, call: Call, reads: _Reads) -> bool:
    """Return whether this statement plausibly read the counted rows needlessly, given its count and duration."""
    if not reads.table and _reads_no_rows(server, call):  # the counter is that of the whole server
        return False
    count, rows = call.counts.count, _rows_of(call, reads)
    if rows < max(_MANY_ROWS * count, _WASTEFUL * _rows_used(server, call)):
        return False
    # On a full machine, samples miss short statements. But the fastest operation has hardly waited for a core.
    fastest_ns = call.fastest_operation_ns * call.time_fraction / call.per_operation - server.round_trip_ns
    worked_ns = max(server.spent_ns(call, *_WORKING) / count, fastest_ns if fastest_ns >= _SLOW_NS / 5 else 0.0)
    if worked_ns < rows / count * _MIN_ROW_NS or fastest_ns > rows / count * _MAX_ROW_NS:
        return False
    if "innodb_buffer_pool_size" in server.setup.settings and not _is_scan_by_call(
        server, call, rows / count, fastest_ns
    ):
        return False
    # MySQL counts the scans of queries only. Those of our samples are among them.
    is_uncounted = not reads.table and not _QUERY.match(call.text)
    return reads.scans is None or reads.scans >= _MOSTLY * count or is_uncounted


def _is_scan_by_call(server: ServerMetrics, call: Call, rows: float, fastest_ns: float) -> bool:
    """Return whether a statement, rather than another session, caused the scans in MySQL's global counters.

    CPU waits look like work in the samples. So even the fastest call must have had time to read ``rows``, unless the
    calls are clearly slow.
    """
    if not call.text and call.operation in ("READ", "UPDATE", "READ_MODIFY_WRITE") and not server.setup.layout:
        return False  # it uses the primary key of a table without triggers
    working_ns = server.spent_ns(call, *_WORKING)
    if _writes(call) and server.waits.samples:  # the fastest write has also waited for locks and syncs
        fastest_ns *= working_ns / (call.ns or 1)
    ns = max(fastest_ns, working_ns / call.counts.count) if is_slow(server, call, working_ns) else fastest_ns
    return ns >= rows * (_MIN_LOCKED_ROW_NS if _writes(call) else _MIN_INNODB_ROW_NS)


def _reads_no_rows(server: ServerMetrics, call: Call) -> bool:
    """Return whether a statement only inserts values or commits, with no known trigger."""
    is_insert = _PLAIN_INSERT.match(call.text) if call.text else call.operation.endswith("INSERT")
    return bool(is_insert or call.is_commit) and not _triggers(server, call)


def _rows_of(call: Call, reads: _Reads) -> float:
    """Estimate the rows that a statement read. If the table is unknown, excess scans count for other statements."""
    if reads.scans and not reads.table and reads.scans > 2 * call.counts.count + MIN_EVENTS**2:
        return reads.rows * call.counts.count / reads.scans
    return reads.rows


def _rows_used(server: ServerMetrics, call: Call) -> float:
    """Return an upper bound for the rows that a statement's operations returned or changed."""
    counts = server.run.summary.calls.get(call.operation)
    if counts is None:
        return call.operations * server.run.summary.batch * (500 if call.operation == "SCAN" else 1)
    return counts.keys_found + (server.counters.of("changed_rows") if counts.bytes_written else 0.0)


def _wasteful_reads(server: ServerMetrics, call: Call, reads: _Reads) -> Blame:
    rows = f"{float(f'{_rows_of(call, reads) / call.counts.count:.2g}'):,.0f}"
    if reads.scans is None:
        evidence = f"the server reads about {rows} rows by an index for each call{_spills(server, call)}"
        advice = suspects("a wide range", "an OFFSET", "an index for only a part of the condition", test=_explain(call))
        return Blame(Finding("wide_reads", "Many rows read", evidence, advice), call)
    table = reads.table or _only_source(call)
    evidence = f"the server scans about {rows} rows{f' of {table}' * bool(table)} for each call{_spills(server, call)}"
    if not call.text or (table and call.text != OTHER_STATEMENTS and not _names(call, table)):
        evidence += f", although {call.name} does not name that table" if call.text else _triggers(server, call)
        foreign_key = f"a foreign key{f' in {table}' * bool(table)} without an index"
        causes = [foreign_key, "a trigger"] if _writes(call) else ["a view"]
        causes.append("a function" if call.text else "no index on the key")
        advice = suspects(*causes, test=_SEE_SCHEMA if _writes(call) else _explain(call))
        return Blame(Finding("full_scan", "Full scan", evidence, advice), call)
    return Blame(Finding("full_scan", "Full scan", evidence, _why_it_scans(call)), call)


def _sampled_scan(server: ServerMetrics, call: Call) -> Blame | None:
    """Detect a MongoDB collection scan from sampled query plans.

    Every user can see their own plans, whereas the counters need a privilege and cover only the primary.
    """
    ns, counts = server.spent_ns(call, Activity.SCAN), server.run.summary.calls.get(call.operation)
    if ns < max(_SLOW_NS / 5 * call.counts.count, _MOSTLY * server.spent_ns(call, *_WORKING)):
        return None
    if server.counters.of("full_scans:") >= _MOSTLY * call.counts.count:  # the counters show no waste
        return None
    if counts is not None and _WASTEFUL * counts.keys_found >= _MANY_ROWS * call.counts.count:  # it may need them all
        return None
    evidence = f"the server scans the whole collection {_only_source(call)}".strip()
    evidence += f" for each call, which takes {duration(ns / call.counts.count)}"
    return Blame(Finding("full_scan", "Full scan", evidence, _why_it_scans(call)), call)


def _only_source(call: Call) -> str:
    """Return the table of a query or MongoDB command if there is exactly one, otherwise an empty string."""
    if call.is_on_documents:
        return "" if _JOINS.search(call.text) else call.text.split()[1].removesuffix(":")
    sources = set(_SOURCES.findall(call.text))
    table, comma = sources.pop() if len(sources) == 1 else ("", "")
    return "" if comma or _writes(call) else table


def _writes(call: Call) -> bool:
    return not _QUERY.match(call.text) and call.operation not in READING_KINDS


def _why_it_scans(call: Call) -> str:
    patterns = {"condition": _FILTERS, "join": _JOINS, "order": _SORTS}
    parts = [name for name, pattern in patterns.items() if pattern.search(call.text)]
    if not parts and not _writes(call):
        return "Let it read less, or keep its result in a table of its own"
    causes = [
        f"no index fits its {' or '.join(parts) or 'condition'}",
        "a function or cast keeps an index from being used",
    ]
    may_have_triggers = _writes(call) and not call.is_on_documents and call.text != OTHER_STATEMENTS
    return suspects(*causes, *["a trigger"] * may_have_triggers, test=_explain(call))


def _explain(call: Call) -> str:
    if not call.text:
        return _SEE_SCHEMA
    return f"Its {'explain' if call.is_on_documents else 'EXPLAIN'} shows which"


def _triggers(server: ServerMetrics, call: Call) -> str:
    return ", and the table has triggers" if _writes(call) and "triggers" in (server.setup.layout or "") else ""


def _spills(server: ServerMetrics, call: Call) -> str:
    megabytes = server.counters.of("temporary_bytes") / call.counts.count / 1e6
    return f", and writes {megabytes:.2g} MB of temporary files (work_mem)" if megabytes >= 0.5 else ""


# ---- slow calls


def is_slow(server: ServerMetrics, call: Call, ns: float) -> bool:
    """Return whether a statement with total time ``ns`` is inherently slow, not merely queued.

    That holds if even the fastest operation is slow, or if the calls would be slow had they all shared one core.
    """
    summary = server.run.summary
    if summary.phase == "load" and summary.calls:  # a statement inserts a whole batch
        return False
    count, elapsed_ns = call.counts.count * summary.batch, summary.elapsed_ns
    if ns < _SLOW_NS * count:
        return False
    fastest_ns = call.fastest_operation_ns * call.operations * ns / call.operation_ns
    doubt = 4 if server.is_machine_full else 1
    min_ns = _SLOW_NS * count
    return fastest_ns >= min_ns * min(doubt, max(1, ns / elapsed_ns / 4)) or min(ns, elapsed_ns) >= min_ns * max(
        2, doubt
    )


def slow_statement(server: ServerMetrics, operation: Breakdown) -> Blame | None:
    """Detect a statement that runs long in the server for a reason that no counter shows."""
    call = max(server.calls_of(operation), key=lambda call: server.spent_ns(call, *_WORKING))
    ns = server.spent_ns(call, *_WORKING)
    if server.commands or not is_slow(server, call, ns):
        return None
    each = duration(ns / call.counts.count)
    evidence = f"the server works on {call.name} for {each}{_spills(server, call)}{_triggers(server, call)}"
    causes, test = ["a costly function or expression", "a large sort or join"], _explain(call)
    if call.is_commit:
        causes, test = ["a deferred trigger or constraint", "a wait that the server does not show"], _SEE_SCHEMA
    elif _writes(call):
        causes, test = ["a constraint", "many indexes or rows to change", "a costly expression"], _SEE_SCHEMA
        causes = causes if call.is_on_documents else ["a trigger", *causes]
    if call.fastest_operation_ns < ns / call.operations / 4:
        causes.append("too few cores in the server")
    return Blame(Finding("slow_statement", "Slow statement", evidence, suspects(*causes, test=test)), call)


def sleep(server: ServerMetrics, operation: Breakdown) -> Blame:
    """Report a statement that sleeps in the server, directly or in a trigger or function."""
    call = max(server.calls_of(operation), key=lambda call: server.spent_ns(call, Activity.SLEEP))
    each_ns = server.spent_ns(call, Activity.SLEEP) / call.counts.count
    evidence = f"{call.name} sleeps in the server for {duration(each_ns)}"
    advice = "Remove the sleep, unless it is intended"
    if "sleep" not in call.text.lower():
        advice = "Look for the sleep in the triggers and functions that it runs"
    return Blame(Finding("slow_statement", "Slow statement", evidence, advice), call)


def unexplained_time(server: ServerMetrics, operation: Breakdown) -> Blame | None:
    """Detect slow calls that no measurement explains."""
    summary, calls = server.run.summary, server.calls_of(operation)
    call = max(calls, key=lambda call: call.ns - server.spent_ns(call, *Activity))
    ns = min(call.ns, operation.of(*UNDIVIDED) * operation.count)
    if total_stall_ns(summary) or has_outage(summary):  # already shown in the report's headline
        return None
    if stalls := _stalls(server, operation):
        causes = ["a pause of the server (checkpoint, snapshot)", "throttling", "lost packets"]
        advice = suspects(*causes, test="Compare the times of the stalls (--report) with the server's log")
        return Blame(Finding(UNEXPLAINED_TIME, "Stalls", stalls, advice))
    if not is_slow(server, call, ns):
        return None
    causes = ["large requests or responses", "a proxy", "a server that pauses or lacks a core"]
    if "server" in operation.parts_ns:
        causes = ["the server's own work", *["its disk or replicas"] * _writes(call), "locks", *causes[::2]]
    evidence = (
        f"{call.name} takes {duration(ns / call.counts.count)} more than the round trip and all that was measured"
    )
    advice = suspects(*causes, test="Compare with --threads 1, and with a run on the server's machine")
    return Blame(Finding(UNEXPLAINED_TIME, "Unexplained time", evidence, advice), call)


def _stalls(server: ServerMetrics, operation: Breakdown) -> str:
    """Return evidence that stalls take much of an operation type's time, or an empty string."""
    series = server.run.summary.series.get(operation.operation)
    if series is None:
        return ""
    share = stalled_ns(series.service.coarse(), series.service.value_at_percentile(10)) / series.service.sum_ns
    text = (
        f"{operation.operation} stalls for up to {duration(series.service.max_ns)}, which takes {share:.0%} of its time"
    )
    return text if share >= _STALLED else ""


def slow_command(server: ServerMetrics, operation: Breakdown) -> Blame | None:
    """Detect a slow Redis command from the server's command statistics.

    Client timings cannot identify it, because Redis runs one command at a time and all others wait.
    """
    run, counters, commands = server.run, server.counters, server.commands
    if counters.record_bytes >= MANY_BYTES:  # `large_results` reports this
        return None
    slow = {name: seconds for name, (count, seconds) in commands.items() if seconds / count >= _SLOW_COMMAND_NS / 2e9}
    if not slow or not counters.seconds:
        return None
    name = max(slow, key=slow.__getitem__)
    count, seconds = commands[name]
    mean_ns = seconds / count * NS_PER_SECOND
    load = min(1.0, seconds / (min(counters.seconds, run.summary.seconds) * counters.servers))
    call = call_of_command(run.calls, name)
    is_own_time = call in server.calls_of(operation) and operation.of("running") >= NOTABLE * operation.service_ns
    if not (load >= _NOTABLE_LOAD or is_own_time) or (mean_ns < _SLOW_COMMAND_NS and load < _MOSTLY):
        return None
    evidence = f"{name} takes Redis {duration(mean_ns)} each time, and all other commands wait meanwhile"
    advice = _INSTEAD_OF.get(name, "Let it handle less at a time")
    if call is None and is_of_driver(server, name):
        advice = "Use smaller values, or fewer fields (fieldlength, fieldcount)"
    elif call is None:
        evidence = f"{name} takes Redis {duration(mean_ns)} each time, and fills {load:.0%} of its time"
        advice = "No operation of this run sends it; find the client or script that does with SLOWLOG GET"
    return Blame(
        Finding("slow_command", "Slow command", evidence, advice), call, load if load >= _NOTABLE_LOAD else 0.0
    )
