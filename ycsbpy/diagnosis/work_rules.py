"""Rules that detect expensive statements and commands, such as full table scans.

No rule sends ``EXPLAIN``, because planning takes locks and can run user functions that write.

The rules use the server's counters of scanned rows instead. Other programs raise these counters too, so the rules check
plausibility: a statement that takes 1 ms cannot have scanned a million rows.
"""

import re
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.diagnosis.call_profiles import BottleneckCause
from ycsbpy.diagnosis.call_rules import LARGE_RESULT_BYTES
from ycsbpy.diagnosis.common_findings import MIN_BOTTLENECK_TIME_FRACTION, format_possible_causes
from ycsbpy.diagnosis.phase_metrics import sum_stall_latencies_ns
from ycsbpy.diagnosis.server_metrics import MIN_EVENTS_TO_DIAGNOSE
from ycsbpy.diagnosis.server_time import (
    find_profile_of_redis_command,
    is_generated_by_redis_driver,
    statements_matching_fingerprint,
)
from ycsbpy.measure.call_counts import OTHER_STATEMENTS
from ycsbpy.measure.diagnosis import UNEXPLAINED_LATENCY_COMPONENTS, UNEXPLAINED_TIME_RULE_ID, Finding
from ycsbpy.measure.outages.stalls import has_outage, total_stall_ns
from ycsbpy.measure.statement_groups import replace_table_number_with_star
from ycsbpy.measure.statement_names import TRUNCATION_SUFFIX, normalize_statement
from ycsbpy.measure.waits import SessionActivity
from ycsbpy.ops import READING_KINDS
from ycsbpy.wording import format_latency

if TYPE_CHECKING:
    from ycsbpy.diagnosis.call_profiles import StatementProfile
    from ycsbpy.diagnosis.server_metrics import ServerMetrics
    from ycsbpy.measure.diagnosis import Breakdown

_QUERY_EXECUTION_ACTIVITIES = (
    *(
        SessionActivity.RUNNING,
        SessionActivity.SCAN,
        SessionActivity.DISK_READ,
        SessionActivity.TEMPORARY_FILE,
        SessionActivity.OTHER,
    ),
    SessionActivity.TIKV_READ_WAIT,
)
_MIN_WORK_FRACTION_TO_BLAME, _MIN_STALL_FRACTION = 0.5, 0.4
_MIN_ROWS_FOR_WASTEFUL_SCAN = 3000
"""The minimum rows read per call for reporting a wasteful scan. A smaller scan costs about as much as the call's
overhead, and needs no index."""
_MAX_ROWS_READ_PER_ROW_RETURNED = 10
"""A statement counts as wasteful if it reads at least this many rows for each row that it returns or changes."""
_MIN_SCAN_NS_PER_ROW, _MAX_SCAN_NS_PER_ROW = 15, 20_000
_FASTEST_INNODB_SCAN_NS_PER_ROW, _MIN_NS_PER_LOCKED_ROW = 40, 100
_SLOW_STATEMENT_NS = 5_000_000
_SLOW_COMMAND_NS = 250_000
_MIN_REDIS_UTILIZATION_TO_REPORT = 0.1
"""The fraction of Redis's time that one command type must use to be reported as delaying all other commands."""
_READ_QUERY_PATTERN = re.compile(
    r"(?:(?:--|#)[^↵]*↵|/\*.*?\*/|[^\w#/-])*(SELECT|WITH|find|aggregate|count|distinct)\b", re.IGNORECASE
)
_PLAIN_INSERT_PATTERN = re.compile(r"(INSERT|REPLACE)\b(?!.*\bSELECT\b)", re.IGNORECASE)
_FROM_CLAUSE_PATTERN = re.compile(r"\b(?:FROM|JOIN) +[`\"]?([\w.*]+)[`\"]?(?: +\w+)?(,?)", re.IGNORECASE)
_WHERE_CLAUSE_PATTERN = re.compile(r"\bWHERE\b|\$match\b|^\w+ \S+ by ", re.IGNORECASE)
_JOIN_PATTERN = re.compile(r"\bJOIN\b|\$lookup\b", re.IGNORECASE)
_SORT_PATTERN = re.compile(r"\b(ORDER|GROUP) BY\b|\$sort\b", re.IGNORECASE)
_CHECK_SCHEMA_ADVICE = "See the table's triggers, constraints and indexes"
_ADVICE_BY_COMMAND = {
    "KEYS": "Use SCAN, or keep the names in a set",
    "SMEMBERS": "Use SSCAN or SISMEMBER, or keep the sets smaller",
    "HGETALL": "Use HMGET or HSCAN, or keep the hashes smaller",
    **dict.fromkeys(("LRANGE", "ZRANGE", "ZREVRANGE", "ZRANGEBYSCORE", "XRANGE"), "Ask for a smaller range"),
    **dict.fromkeys(("EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO"), "Let the script do less"),
    "DEL": "Use UNLINK",
}


class _RowReadCounters(NamedTuple):
    """A server's count of the rows that it read, either in full table scans or through indexes.

    - ``full_scan_count``: the number of full scans, or ``None`` if the rows were read through indexes.
    - ``table``: the table that was read, or empty if the count is for the whole server.
    """

    total_row_count: float
    full_scan_count: float | None
    table: str = ""


# ---- scans


def detect_wasteful_scans(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect a statement for which the server reads far more rows than the operation needs."""
    counters = server.counters
    calls = sorted(
        server.statement_profiles_of(operation),
        key=lambda call: -server.time_in_session_states_ns(call, *_QUERY_EXECUTION_ACTIVITIES),
    )
    calls = [
        call
        for call in calls
        if _time_excluding_waits_ns(server, call)
        >= MIN_BOTTLENECK_TIME_FRACTION * _time_excluding_waits_ns(server, *calls)
    ]
    if counters.is_tidb:
        return next(filter(None, (_detect_wasteful_tidb_scan(server, call) for call in calls)), None)
    counts, rows_by_table = _counter_by_table(server, "full_scans"), _counter_by_table(server, "scanned_rows")
    scanned = [_RowReadCounters(rows, counts.get(table, 0.0), table) for table, rows in rows_by_table.items()]
    for reads in (*sorted(scanned, reverse=True), _RowReadCounters(counters.counter_delta("indexed_rows"), None)):
        fitting = [
            call
            for call in calls
            if server.phase_metrics.covers_all_shards and _is_source_of_excess_row_reads(server, call, reads)
        ]
        if call := next((call for call in fitting if _mentions_table(call, reads.table)), next(iter(fitting), None)):
            return _diagnose_wasteful_reads(server, call, reads)
    return next(filter(None, (_detect_collection_scan(server, call) for call in calls)), None)


def _counter_by_table(server: ServerMetrics, counter: str) -> dict[str, float]:
    """Return how much a per-table server counter, such as ``scanned_rows``, grew for each table.

    Tables are grouped as in the benchmark's report. If the report shows ``sbtest1`` and ``sbtest2`` together as
    ``sbtest*``, their values are summed under that name.
    """
    sums: dict[str, float] = {}
    for table, value in server.counters.counter_increase_by_label(counter).items():
        names = (
            name
            for name in (table, replace_table_number_with_star(table))
            for call in server.phase_metrics.statement_profiles
            if _mentions_table(call, name)
        )
        name = next(names, table) if table else ""
        sums[name] = sums.get(name, 0.0) + value
    return sums


def rows_per_call(server: ServerMetrics, call: StatementProfile, counter: str) -> float:
    """Return a statement's mean rows per execution, according to a server counter such as ``read_rows``."""
    counters, calls = server.counters, server.phase_metrics.statement_profiles
    ours = {
        fingerprint: rows
        for fingerprint, rows in counters.counter_increase_by_label(counter).items()
        if call in statements_matching_fingerprint(calls, fingerprint)
    }
    if len(call.statement_texts) > 1:
        return sum(ours.values()) / (
            sum(counters.counter_delta(f"executions:{normalize_statement(text)}") for text in call.statement_texts) or 1
        )
    return max(
        (rows / (counters.counter_delta(f"executions:{fingerprint}") or 1) for fingerprint, rows in ours.items()),
        default=0.0,
    )


def _detect_wasteful_tidb_scan(server: ServerMetrics, call: StatementProfile) -> BottleneckCause | None:
    """Detect a wasteful scan from TiDB's per-statement row counts and plans."""
    rows = rows_per_call(server, call, "read_rows") * call.call_stats.count
    if rows < max(
        _MIN_ROWS_FOR_WASTEFUL_SCAN * call.call_stats.count,
        _MAX_ROWS_READ_PER_ROW_RETURNED * _rows_returned_or_changed(server, call),
    ):
        return None
    scanned = _counter_by_table(server, "scanned_rows")
    tables = [
        table
        for table in scanned
        if scanned[table] >= _MIN_WORK_FRACTION_TO_BLAME * rows and (_mentions_table(call, table) or not call.statement)
    ]
    table = max(tables, key=scanned.__getitem__, default="")
    return _diagnose_wasteful_reads(
        server, call, _RowReadCounters(rows, call.call_stats.count if table else None, table)
    )


def _time_excluding_waits_ns(server: ServerMetrics, *calls: StatementProfile) -> float:
    """Return an upper bound for the time that the server worked on these calls: their total time minus known waits."""
    return sum(
        call.time_in_statement_ns
        - server.time_in_session_states_ns(call, *(set(SessionActivity) - set(_QUERY_EXECUTION_ACTIVITIES)))
        for call in calls
    )


def _mentions_table(call: StatementProfile, table: str) -> bool:
    """Return whether a statement mentions a table. A truncated statement matches any table."""
    is_named = re.search(rf"\b{re.escape(table)}(?![\w*])", call.statement, re.IGNORECASE) is not None
    return bool(table) and (is_named or call.statement.endswith(TRUNCATION_SUFFIX))


def _is_source_of_excess_row_reads(server: ServerMetrics, call: StatementProfile, reads: _RowReadCounters) -> bool:
    """Return whether ``call`` is the likely source of the excessive row reads that the server counted (``reads``).

    The server must have read far more rows than the statement returned or changed. The statement must also have run
    often and long enough to read that many rows.
    """
    if not reads.table and _reads_no_rows(server, call):  # the counter is that of the whole server
        return False
    count, rows = call.call_stats.count, _estimate_rows_read(call, reads)
    if rows < max(
        _MIN_ROWS_FOR_WASTEFUL_SCAN * count, _MAX_ROWS_READ_PER_ROW_RETURNED * _rows_returned_or_changed(server, call)
    ):
        return False
    # On a full machine, samples miss short statements. But the fastest operation has hardly waited for a core.
    fastest_ns = (
        call.parent_operation_min_ns * call.fraction_of_operation_time / call.calls_per_operation - server.round_trip_ns
    )
    worked_ns = max(
        server.time_in_session_states_ns(call, *_QUERY_EXECUTION_ACTIVITIES) / count,
        fastest_ns if fastest_ns >= _SLOW_STATEMENT_NS / 5 else 0.0,
    )
    if worked_ns < rows / count * _MIN_SCAN_NS_PER_ROW or fastest_ns > rows / count * _MAX_SCAN_NS_PER_ROW:
        return False
    if "innodb_buffer_pool_size" in server.database_setup.settings and not _ran_long_enough_to_scan_rows(
        server, call, rows / count, fastest_ns
    ):
        return False
    # MySQL counts the scans of queries only. Those of our samples are among them.
    is_uncounted = not reads.table and not _READ_QUERY_PATTERN.match(call.statement)
    return reads.full_scan_count is None or reads.full_scan_count >= _MIN_WORK_FRACTION_TO_BLAME * count or is_uncounted


def _ran_long_enough_to_scan_rows(
    server: ServerMetrics, call: StatementProfile, rows: float, min_latency_ns: float
) -> bool:
    """Return whether a statement ran long enough to have scanned ``rows`` rows per execution on MySQL.

    MySQL's scan counters include all sessions. This check avoids blaming a quick statement for another session's scans.

    The statement is judged by its fastest execution (``min_latency_ns``), because the mean can include queueing. The
    mean is used only for statements already diagnosed as slow to execute.
    """
    if (
        not call.statement
        and call.operation in ("READ", "UPDATE", "READ_MODIFY_WRITE")
        and not server.database_setup.layout
    ):
        return False  # it uses the primary key of a table without triggers
    working_ns = server.time_in_session_states_ns(call, *_QUERY_EXECUTION_ACTIVITIES)
    if _is_write(call) and server.sampled_waits.samples:  # the fastest write has also waited for locks and syncs
        min_latency_ns *= working_ns / (call.time_in_statement_ns or 1)
    ns = (
        max(min_latency_ns, working_ns / call.call_stats.count)
        if is_slow_statement(server, call, working_ns)
        else min_latency_ns
    )
    return ns >= rows * (_MIN_NS_PER_LOCKED_ROW if _is_write(call) else _FASTEST_INNODB_SCAN_NS_PER_ROW)


def _reads_no_rows(server: ServerMetrics, call: StatementProfile) -> bool:
    """Return whether a statement is a plain ``INSERT`` or a commit, with no known trigger. Such a statement scans no
    rows."""
    is_insert = _PLAIN_INSERT_PATTERN.match(call.statement) if call.statement else call.operation.endswith("INSERT")
    return bool(is_insert or call.is_commit) and not _describe_triggers(server, call)


def _estimate_rows_read(call: StatementProfile, reads: _RowReadCounters) -> float:
    """Estimate the total number of rows that a statement read, from the server's counters in ``reads``.

    Normally, all counted rows are attributed to the statement. But if it ran 100 times and a server-wide counter shows
    1000 scans, other statements must have scanned too. It then gets only a tenth of the rows.
    """
    if (
        reads.full_scan_count
        and not reads.table
        and reads.full_scan_count > 2 * call.call_stats.count + MIN_EVENTS_TO_DIAGNOSE**2
    ):
        return reads.total_row_count * call.call_stats.count / reads.full_scan_count
    return reads.total_row_count


def _rows_returned_or_changed(server: ServerMetrics, call: StatementProfile) -> float:
    """Return an upper bound for the number of rows that a statement returned or changed.

    ycsbpy counts rows per benchmark operation, and an operation can run several statements. So the bound includes the
    rows of the operation's other statements.
    """
    counts = server.phase_metrics.summary.calls.get(call.operation)
    if counts is None:
        return (
            call.parent_operation_count * server.phase_metrics.summary.batch * (500 if call.operation == "SCAN" else 1)
        )
    return counts.keys_found + (server.counters.counter_delta("changed_rows") if counts.bytes_written else 0.0)


def _diagnose_wasteful_reads(server: ServerMetrics, call: StatementProfile, reads: _RowReadCounters) -> BottleneckCause:
    rows = f"{float(f'{_estimate_rows_read(call, reads) / call.call_stats.count:.2g}'):,.0f}"
    if reads.full_scan_count is None:
        evidence = (
            f"the server reads about {rows} rows by an index for each call{_describe_temp_file_spills(server, call)}"
        )
        advice = format_possible_causes(
            "a wide range", "an OFFSET", "an index for only a part of the condition", test=_advice_to_run_explain(call)
        )
        return BottleneckCause(Finding("wide_reads", "Many rows read", evidence, advice), call)
    table = reads.table or _sole_table_name(call)
    evidence = (
        f"the server scans about {rows} rows{f' of {table}' * bool(table)} "
        f"for each call{_describe_temp_file_spills(server, call)}"
    )
    if not call.statement or (table and call.statement != OTHER_STATEMENTS and not _mentions_table(call, table)):
        evidence += (
            f", although {call.name} does not name that table" if call.statement else _describe_triggers(server, call)
        )
        foreign_key = f"a foreign key{f' in {table}' * bool(table)} without an index"
        causes = [foreign_key, "a trigger"] if _is_write(call) else ["a view"]
        causes.append("a function" if call.statement else "no index on the key")
        advice = format_possible_causes(
            *causes, test=_CHECK_SCHEMA_ADVICE if _is_write(call) else _advice_to_run_explain(call)
        )
        return BottleneckCause(Finding("full_scan", "Full scan", evidence, advice), call)
    return BottleneckCause(Finding("full_scan", "Full scan", evidence, _full_scan_advice(call)), call)


def _detect_collection_scan(server: ServerMetrics, call: StatementProfile) -> BottleneckCause | None:
    """Detect a MongoDB command that scans a whole collection, from the query plans in ``$currentOp`` samples.

    This works without privileges. In contrast, the scan counters of ``serverStatus`` need a privilege, and cover only
    the primary.
    """
    ns, counts = (
        server.time_in_session_states_ns(call, SessionActivity.SCAN),
        server.phase_metrics.summary.calls.get(call.operation),
    )
    if ns < max(
        _SLOW_STATEMENT_NS / 5 * call.call_stats.count,
        _MIN_WORK_FRACTION_TO_BLAME * server.time_in_session_states_ns(call, *_QUERY_EXECUTION_ACTIVITIES),
    ):
        return None
    if server.counters.counter_delta("full_scans:") >= _MIN_WORK_FRACTION_TO_BLAME * call.call_stats.count:
        # The counters show no waste.
        return None
    if (
        counts is not None
        and _MAX_ROWS_READ_PER_ROW_RETURNED * counts.keys_found >= _MIN_ROWS_FOR_WASTEFUL_SCAN * call.call_stats.count
    ):
        # It may need them all.
        return None
    evidence = f"the server scans the whole collection {_sole_table_name(call)}".strip()
    evidence += f" for each call, which takes {format_latency(ns / call.call_stats.count)}"
    return BottleneckCause(Finding("full_scan", "Full scan", evidence, _full_scan_advice(call)), call)


def _sole_table_name(call: StatementProfile) -> str:
    """Return the table of a query or MongoDB command if there is exactly one, otherwise an empty string."""
    if call.is_mongodb_command:
        return "" if _JOIN_PATTERN.search(call.statement) else call.statement.split()[1].removesuffix(":")
    sources = set(_FROM_CLAUSE_PATTERN.findall(call.statement))
    table, comma = sources.pop() if len(sources) == 1 else ("", "")
    return "" if comma or _is_write(call) else table


def _is_write(call: StatementProfile) -> bool:
    return not _READ_QUERY_PATTERN.match(call.statement) and call.operation not in READING_KINDS


def _full_scan_advice(call: StatementProfile) -> str:
    patterns = {"condition": _WHERE_CLAUSE_PATTERN, "join": _JOIN_PATTERN, "order": _SORT_PATTERN}
    parts = [name for name, pattern in patterns.items() if pattern.search(call.statement)]
    if not parts and not _is_write(call):
        return "Let it read less, or keep its result in a table of its own"
    causes = [
        f"no index fits its {' or '.join(parts) or 'condition'}",
        "a function or cast keeps an index from being used",
    ]
    may_have_triggers = _is_write(call) and not call.is_mongodb_command and call.statement != OTHER_STATEMENTS
    return format_possible_causes(*causes, *["a trigger"] * may_have_triggers, test=_advice_to_run_explain(call))


def _advice_to_run_explain(call: StatementProfile) -> str:
    if not call.statement:
        return _CHECK_SCHEMA_ADVICE
    return f"Its {'explain' if call.is_mongodb_command else 'EXPLAIN'} shows which"


def _describe_triggers(server: ServerMetrics, call: StatementProfile) -> str:
    return (
        ", and the table has triggers" if _is_write(call) and "triggers" in (server.database_setup.layout or "") else ""
    )


def _describe_temp_file_spills(server: ServerMetrics, call: StatementProfile) -> str:
    megabytes = server.counters.counter_delta("temporary_bytes") / call.call_stats.count / 1e6
    return f", and writes {megabytes:.2g} MB of temporary files (work_mem)" if megabytes >= 0.5 else ""


# ---- slow calls


def is_slow_statement(server: ServerMetrics, call: StatementProfile, ns: float) -> bool:
    """Return whether a statement is slow to execute, as opposed to merely queueing behind other clients.

    ``ns`` is the total time of all its executions. The mean must be at least 5 ms, and one of these must hold:

    - Even the fastest execution is estimated to be slow.
    - At most 100 executions finish per second. A server working through a queue of fast statements would finish many
      more.
    """
    summary = server.phase_metrics.summary
    if summary.phase == "load" and summary.calls:  # a statement inserts a whole batch
        return False
    count, elapsed_ns = call.call_stats.count * summary.batch, summary.elapsed_ns
    if ns < _SLOW_STATEMENT_NS * count:
        return False
    fastest_ns = call.parent_operation_min_ns * call.parent_operation_count * ns / call.parent_operation_total_ns
    margin = 4 if server.is_machine_saturated else 1
    min_ns = _SLOW_STATEMENT_NS * count
    return fastest_ns >= min_ns * min(margin, max(1, ns / elapsed_ns / 4)) or min(ns, elapsed_ns) >= min_ns * max(
        2, margin
    )


def detect_slow_statement(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect a statement that takes long to execute in the server. This is the fallback if no specific cause, such as a
    full scan, was found."""
    call = max(
        server.statement_profiles_of(operation),
        key=lambda call: server.time_in_session_states_ns(call, *_QUERY_EXECUTION_ACTIVITIES),
    )
    ns = server.time_in_session_states_ns(call, *_QUERY_EXECUTION_ACTIVITIES)
    if server.redis_command_stats or not is_slow_statement(server, call, ns):
        return None
    each = format_latency(ns / call.call_stats.count)
    evidence = (
        f"the server works on {call.name} for "
        f"{each}{_describe_temp_file_spills(server, call)}{_describe_triggers(server, call)}"
    )
    causes, test = ["a costly function or expression", "a large sort or join"], _advice_to_run_explain(call)
    if call.is_commit:
        causes, test = (
            ["a deferred trigger or constraint", "a wait that the server does not show"],
            _CHECK_SCHEMA_ADVICE,
        )
    elif _is_write(call):
        causes, test = ["a constraint", "many indexes or rows to change", "a costly expression"], _CHECK_SCHEMA_ADVICE
        causes = causes if call.is_mongodb_command else ["a trigger", *causes]
    if call.parent_operation_min_ns < ns / call.parent_operation_count / 4:
        causes.append("too few cores in the server")
    return BottleneckCause(
        Finding("slow_statement", "Slow statement", evidence, format_possible_causes(*causes, test=test)), call
    )


def diagnose_sleep_call_in_sql(server: ServerMetrics, operation: Breakdown) -> BottleneckCause:
    """Report a statement that sleeps in the server, directly or in a trigger or function."""
    call = max(
        server.statement_profiles_of(operation),
        key=lambda call: server.time_in_session_states_ns(call, SessionActivity.SLEEP),
    )
    each_ns = server.time_in_session_states_ns(call, SessionActivity.SLEEP) / call.call_stats.count
    evidence = f"{call.name} sleeps in the server for {format_latency(each_ns)}"
    advice = "Remove the sleep, unless it is intended"
    if "sleep" not in call.statement.lower():
        advice = "Look for the sleep in the triggers and functions that it runs"
    return BottleneckCause(Finding("slow_statement", "Slow statement", evidence, advice), call)


def detect_latency_of_unknown_cause(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect slow calls that no measurement explains."""
    summary, calls = server.phase_metrics.summary, server.statement_profiles_of(operation)
    call = max(
        calls, key=lambda call: call.time_in_statement_ns - server.time_in_session_states_ns(call, *SessionActivity)
    )
    ns = min(call.time_in_statement_ns, operation.of(*UNEXPLAINED_LATENCY_COMPONENTS) * operation.count)
    if total_stall_ns(summary) or has_outage(summary):  # already shown in the report's headline
        return None
    if stalls := _describe_stalls(server, operation):
        causes = ["a pause of the server (checkpoint, snapshot)", "throttling", "lost packets"]
        advice = format_possible_causes(
            *causes, test="Compare the times of the stalls (--report) with the server's log"
        )
        return BottleneckCause(Finding(UNEXPLAINED_TIME_RULE_ID, "Stalls", stalls, advice))
    if not is_slow_statement(server, call, ns):
        return None
    causes = ["large requests or responses", "a proxy", "a server that pauses or lacks a core"]
    if "server" in operation.parts_ns:
        causes = ["the server's own work", *["its disk or replicas"] * _is_write(call), "locks", *causes[::2]]
    evidence = (
        f"{call.name} takes {format_latency(ns / call.call_stats.count)} "
        "more than the round trip and all that was measured"
    )
    advice = format_possible_causes(*causes, test="Compare with --threads 1, and with a run on the server's machine")
    return BottleneckCause(Finding(UNEXPLAINED_TIME_RULE_ID, "Unexplained time", evidence, advice), call)


def _describe_stalls(server: ServerMetrics, operation: Breakdown) -> str:
    """Describe an operation type's stalls (extreme latency outliers) for a finding. Return an empty string if stalls
    account for little of its total time."""
    summary = server.phase_metrics.summary
    series = summary.series.get(operation.operation)
    if series is None:
        return ""
    stalled_ns = sum_stall_latencies_ns(series.service.coarse(), series.service.value_at_percentile(10))
    if summary.windows and stalled_ns >= _MIN_STALL_FRACTION * series.service.sum_ns:
        # In a queue, the other requests of the same second are slow too.
        parts = filter(None, (window.get(operation.operation) for window in summary.windows))
        stalled_ns = sum(sum_stall_latencies_ns(one.service, one.service.value_at_percentile(10)) for one in parts)
    share = stalled_ns / series.service.sum_ns
    text = (
        f"{operation.operation} stalls for up to {format_latency(series.service.max_ns)}, "
        f"which takes {share:.0%} of its time"
    )
    return text if share >= _MIN_STALL_FRACTION else ""


def detect_slow_command(server: ServerMetrics, operation: Breakdown) -> BottleneckCause | None:
    """Detect a slow Redis command from the server's command statistics.

    Client timings cannot identify it, because Redis runs one command at a time and all others wait.
    """
    run, counters, commands = server.phase_metrics, server.counters, server.redis_command_stats
    if counters.record_bytes >= LARGE_RESULT_BYTES:  # `detect_large_results` reports this
        return None
    slow = {name: seconds for name, (count, seconds) in commands.items() if seconds / count >= _SLOW_COMMAND_NS / 2e9}
    if not slow or not counters.seconds:
        return None
    name = max(slow, key=slow.__getitem__)
    count, seconds = commands[name]
    mean_ns = seconds / count * NS_PER_SECOND
    load = min(1.0, seconds / (min(counters.seconds, run.summary.seconds) * counters.servers))
    call = find_profile_of_redis_command(run.statement_profiles, name)
    is_own_time = (
        call in server.statement_profiles_of(operation)
        and operation.of("running") >= MIN_BOTTLENECK_TIME_FRACTION * operation.service_ns
    )
    if not (load >= _MIN_REDIS_UTILIZATION_TO_REPORT or is_own_time) or (
        mean_ns < _SLOW_COMMAND_NS and load < _MIN_WORK_FRACTION_TO_BLAME
    ):
        return None
    evidence = f"{name} takes Redis {format_latency(mean_ns)} each time, and all other commands wait meanwhile"
    advice = _ADVICE_BY_COMMAND.get(name, "Let it handle less at a time")
    if call is None and is_generated_by_redis_driver(server, name):
        advice = "Use smaller values, or fewer fields (fieldlength, fieldcount)"
    elif call is None:
        evidence = f"{name} takes Redis {format_latency(mean_ns)} each time, and fills {load:.0%} of its time"
        advice = "No operation of this run sends it; find the client or script that does with SLOWLOG GET"
    return BottleneckCause(
        Finding("slow_command", "Slow command", evidence, advice),
        call,
        load if load >= _MIN_REDIS_UTILIZATION_TO_REPORT else 0.0,
    )
