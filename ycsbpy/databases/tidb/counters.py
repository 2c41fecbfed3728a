"""Reads TiDB's settings, statement times and lock waits through SQL."""

import math
import re
from dataclasses import replace
from time import monotonic
from typing import TYPE_CHECKING

from ycsbpy.databases.common.sampler import ActivitySample, SessionActivitySampler
from ycsbpy.databases.common.watcher import (
    CounterSample,
    ServerStatsSnapshot,
    format_settings_for_report,
    normalize_server_counters,
)
from ycsbpy.databases.mysql.counters import fetch_variables
from ycsbpy.databases.mysql.statement_costs import TidbStatementTable
from ycsbpy.databases.mysql.waits import SESSIONS_QUERY, SQL_TO_DETECT_BENCHMARK_SESSION, parse_activity_sample
from ycsbpy.databases.tidb import statement_summary
from ycsbpy.databases.tidb.ddl_jobs import DdlJobCollector
from ycsbpy.errors import ClusterError
from ycsbpy.measure.server_info import TIDB_STORAGE_ENGINE_SETTING, DatabaseSetup
from ycsbpy.measure.waits import SessionActivity

if TYPE_CHECKING:
    from ycsbpy.databases.common.watcher import StatsCollector
    from ycsbpy.databases.mysql.counters import Query
    from ycsbpy.databases.sql.sampler_connection import MonitoringConnection
    from ycsbpy.databases.sql.statements.sent import SentStatements
    from ycsbpy.measure.server_info import ServerCounters
    from ycsbpy.measure.summary import Summary

_REPORTED_SETTINGS = (
    *("tidb_txn_mode", "tidb_enable_async_commit", "tidb_enable_1pc", "tidb_enable_prepared_plan_cache"),
    *("tidb_session_plan_cache_size", "tidb_replica_read", "transaction_isolation"),
)
_SUMMARY_COLUMNS_QUERY = (
    "SELECT LOWER(column_name) FROM information_schema.columns WHERE table_schema = 'INFORMATION_SCHEMA' "
    "AND table_name = 'STATEMENTS_SUMMARY'"
)
_MIN_RECORDED_EXECUTION_FRACTION = 0.9
_EXTRA_HISTORY_LOOKBACK_S = 5.0
_MAX_PLANS_TO_FETCH = 20
_SAMPLE_INTERVAL_S, _MAX_SAMPLE_INTERVAL_S = 0.5, 2.0
"""The minimum and maximum interval for sampling lock waits. The query goes to all stores and is expensive, so the
interval grows while there are no waits."""
_LOCK_WAITS_QUERY = "SELECT trx_id, current_holding_trx_id FROM information_schema.data_lock_waits"
_TRANSACTIONS_QUERY = "SELECT id, session_id FROM information_schema.cluster_tidb_trx ORDER BY id"


async def read_tidb_stats(
    query: Query, strict_query: Query, address: str, table: str, connection: MonitoringConnection, sent: SentStatements
) -> ServerStatsSnapshot:
    """Read TiDB's settings and uptime, and set up the collection of statement times, lock waits and DDL jobs.

    The callbacks ``query`` and ``strict_query`` both run SQL. If the server rejects the SQL, ``query`` returns no rows,
    whereas ``strict_query`` raises ``ClusterError``.

    All TiDB nodes behind ``address`` count as one server, because they serve the same data.
    """
    status = await fetch_variables(query, "GLOBAL STATUS", ["Uptime"])
    settings = format_settings_for_report(
        _REPORTED_SETTINGS, await fetch_variables(query, "VARIABLES", _REPORTED_SETTINGS)
    )
    for (about,) in await query("SELECT TIDB_VERSION()"):
        if found := re.search(r"^Store: (\w+)", about, re.MULTILINE):
            settings[TIDB_STORAGE_ENGINE_SETTING] = found[1]
    # TiKV always syncs; the other stores are inside of TiDB's process.
    store = settings.get(TIDB_STORAGE_ENGINE_SETTING)
    setup = DatabaseSetup(
        syncs=True if store == "tikv" else None, copies=int(store not in ("tikv", None)), settings=settings
    )
    sample = CounterSample(normalize_server_counters({"Uptime": ("uptime_s", 1)}, status))
    digests = TidbStatementTable(sent, query)
    collectors: dict[str, StatsCollector] = {
        "the times of our statements": _StatementSummaryCollector(strict_query, table.lower(), digests),
        "schema changes": DdlJobCollector(strict_query, table.lower()),
    }
    return ServerStatsSnapshot(
        {address: sample},
        setup,
        sampler=_create_lock_wait_sampler(connection),
        extra_stats_collectors=collectors,
        is_tidb=True,
        cost_basis="TiDB" if store == "tikv" else "",  # the other stores count no keys
    )


class _StatementSummaryCollector:
    """Reads the statement summary before and after a phase."""

    def __init__(self, query: Query, table: str, digests: TidbStatementTable) -> None:
        self._query, self._table = query, table
        self._digests = digests
        self._first: dict[str, statement_summary.SummaryRow] = {}
        self._began_s = 0.0
        self._columns: set[str] = set()

    async def read_baseline_stats(self) -> None:
        self._columns = {name for (name,) in await self._query(_SUMMARY_COLUMNS_QUERY)}
        self._began_s = monotonic()
        # Covers every window of the final reading.
        self._first = await self._fetch_summary_rows(10 * _EXTRA_HISTORY_LOOKBACK_S)

    async def collect_phase_stats(self, phase: Summary, counters: ServerCounters) -> tuple[ServerCounters, str]:
        seconds = monotonic() - self._began_s + _EXTRA_HISTORY_LOOKBACK_S
        last = await self._fetch_summary_rows(seconds)
        rows = statement_summary.row_deltas(self._first, last)
        if counters.cost_basis:
            costs = statement_summary.sum_costs_by_digest(self._first, last)
            counters = await self._digests.add_statements(phase, counters, costs)
        scans = sorted(filter(statement_summary.reads_many_rows, rows), key=lambda row: -row.metric_totals["ns"])[
            :_MAX_PLANS_TO_FETCH
        ]
        digests = ", ".join(f"'{row.digest}'" for row in scans if row.digest.isalnum())
        response = (
            await self._query(statement_summary.sql_to_fetch_execution_plans(seconds, digests)) if digests else ()
        )
        plans = {(digest, plan_digest or ""): plan or "" for digest, plan_digest, plan in response}
        statements = {text for counts in phase.calls.values() for text in counts.statements}
        growth = statement_summary.sum_benchmark_statement_stats(rows, statements, self._table, plans)
        if not growth:
            return counters, "TiDB's summary has none of them; see tidb_enable_stmt_summary"
        reasons = statement_summary.uncacheable_plan_reasons(rows, statements, self._table)
        counters = replace(counters, growth={**counters.growth, **growth}, why_uncacheable=reasons)
        return counters, _missing_statement_stats_warning(phase, counters)

    async def _fetch_summary_rows(self, seconds: float) -> dict[str, statement_summary.SummaryRow]:
        return statement_summary.parse_rows(await self._query(statement_summary.summary_query(seconds, self._columns)))


def _missing_statement_stats_warning(phase: Summary, counters: ServerCounters) -> str:
    """Return a warning if the statement summary lacks many of the workload's executions, as after an eviction or
    restart; otherwise an empty string."""
    sent = phase.accounting.ok
    if phase.calls:
        statements = (each for counts in phase.calls.values() for each in counts.statements.values())
        sent = sum(each.count - each.failed for each in statements) if phase.phase != "load" else 0  # a load merges
    found = sum(counters.counter_increase_by_label("executions").values())
    if found >= _MIN_RECORDED_EXECUTION_FRACTION * sent:
        return ""
    settings = "tidb_stmt_summary_history_size and tidb_stmt_summary_max_stmt_count"
    return f"TiDB's summary has only {found / sent:.0%} of their executions; see {settings}"


def _create_lock_wait_sampler(connection: MonitoringConnection) -> SessionActivitySampler:
    """Create a sampler for lock waits and the sessions that cause them, which TiDB's statement summary does not show.

    The samples are empty unless the user has the ``PROCESS`` privilege.
    """
    ours: set[int] = set()
    next_query_s = pause_s = 0.0

    async def poll() -> ActivitySample:
        nonlocal next_query_s, pause_s
        if monotonic() < next_query_s:
            return ActivitySample(())
        try:
            holders = dict(map(tuple, await connection.fetch_rows(_LOCK_WAITS_QUERY)))
        except ClusterError as error:
            if "PROCESS" not in str(error):
                raise
            next_query_s = math.inf
            return ActivitySample(())
        pause_s = 0.0 if holders else min(pause_s + _SAMPLE_INTERVAL_S, _MAX_SAMPLE_INTERVAL_S)
        next_query_s = monotonic() + pause_s
        if not holders:
            return ActivitySample(())
        involved = {*holders, *holders.values()}
        locks = [
            (session, trx in holders)
            for trx, session in await connection.fetch_rows(_TRANSACTIONS_QUERY)
            if trx in involved
        ]
        query = SESSIONS_QUERY.replace("processlist", "cluster_processlist").replace(
            SQL_TO_DETECT_BENCHMARK_SESSION, ""
        )
        sessions = await connection.fetch_rows(query)
        found = parse_activity_sample(
            [(number, command, b"", text) for number, command, _, text in sessions], locks, ours
        )
        holder = (
            SessionActivity.TIKV_WRITE_WAIT
            if found.lock_holder_activity is SessionActivity.LOG_WRITE_WAIT
            else found.lock_holder_activity
        )
        waiting = [seen for seen in found.session_groups if seen.activity is SessionActivity.ROW_LOCK]
        return ActivitySample(waiting, holder, found.lock_holder_in_other_app)

    return SessionActivitySampler(poll, _SAMPLE_INTERVAL_S, close=connection.close)
