"""Converts TiDB's statement summary into wait time counters for the workload's statements. Reading the summary needs no
privilege.

The summary has a row per node, half-hour window, statement and plan. Most columns are means, which are multiplied by
the execution count to get totals.

The total commit time can come out too high: TiDB's mean covers only the executions that committed a write, and their
number is not shown. So a statement's wait times are capped at its total latency.
"""

import re
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.config.values import printable
from ycsbpy.databases.sql.settings import KEY_COLUMN
from ycsbpy.drivers.catalog import NOTES
from ycsbpy.measure.call_counts import OTHER_STATEMENTS
from ycsbpy.measure.cost import CALLS, ROUNDING, ROWS, TIME_NS
from ycsbpy.measure.statement_names import TRUNCATION_SUFFIX, normalize_statement
from ycsbpy.measure.waits import SessionActivity

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

_COLUMNS_WITH_AVERAGES = {
    "reading_ns": "avg_process_time + avg_wait_time",
    "writing_ns": "avg_prewrite_time + avg_commit_time",
    "timestamp_ns": "avg_pd_time",
    "backoff_ns": "avg_backoff_time",
    "commit_backoff_ns": "avg_commit_backoff_time",
    "resolving_ns": "avg_resolve_lock_time",
    "quota_ns": "avg_queued_rc_time",
    "read_rows": "avg_processed_keys",
    "versions": "avg_total_keys",
    "changed_rows": "avg_affected_rows",
    "written_keys": "avg_write_keys",
    "conflicts": "avg_txn_retry",
    "written_bytes": "avg_write_size",
    "most_rows": "max_processed_keys",
}
_COLUMNS_WITH_TOTALS = {
    "executions": "exec_count",
    "errors": "sum_errors",
    "ns": "sum_latency",
    "retry_ns": "sum_exec_retry_time",
}
_PLAN_CACHE_COLUMNS = {"plan_misses": "exec_count - plan_cache_hits", "uncacheable": "plan_cache_unqualified"}
_UNCACHEABLE_REASON_COLUMN = "plan_cache_unqualified_last_reason"
_VERSION_DEPENDENT_COLUMNS = ("avg_queued_rc_time", "plan_cache_unqualified", _UNCACHEABLE_REASON_COLUMN)
_RECENT_STATEMENTS_FROM_CLAUSE = (
    "FROM information_schema.cluster_statements_summary_history "
    "WHERE summary_end_time > NOW() - INTERVAL {seconds:.0f} SECOND AND summary_begin_time < NOW() + INTERVAL 1 DAY"
)
"""The FROM and WHERE clauses that select the last ``{seconds}`` of TiDB's statement summary history.

The condition on ``summary_begin_time`` works around a TiDB quirk: if the time range has no end, TiDB reads only one
hour of its on-disk history.
"""
_TRUNCATION_SUFFIX_PATTERN = re.compile(r"\(len:\d+\)$")
_ESTIMATED_PLANS_BY_SQL_REGEX = {r" in [( ]+\.\.\.": 16, r" limit [?.]": 100, "": 1}
"""Maps SQL patterns to the estimated number of plan cache entries that a matching statement needs. TiDB caches a
separate plan for each ``IN`` list length and ``LIMIT`` value."""

_MIN_ROWS_FOR_FULL_SCAN_CHECK = 200
_FULL_SCAN_PATTERN = re.compile(r"(?:Table|Index)FullScan.*?\btable:([^,\s]+)")
_INTERNAL_TABLE_PATTERN = re.compile(f"^$|information_schema|{NOTES}")
_WRITE_KEYWORDS = ("insert", "replace", "update", "delete")
_BEGIN_KEYWORDS = ("begin", "start")
_WAIT_TYPE_BY_SQL_FUNCTION = {"sleep (": SessionActivity.SLEEP, "get_lock (": SessionActivity.ADVISORY_LOCK}
_MIN_COMMITS_FOR_MEAN = 3
_LOCK_WAIT_DETECTION_FACTOR, _MIN_LOCK_WAIT_NS = 2, 20_000_000


class SummaryRow(NamedTuple):
    """A row of TiDB's statement summary: the statistics of one statement with one plan. ``metric_totals`` has sums over
    all executions, such as latency and rows read."""

    digest: str
    plan_digest: str
    text: str
    tables: str
    is_in_our_database: bool
    backoff_types: str
    why_uncacheable: str
    metric_totals: Counter[str]

    @property
    def first_keyword(self) -> str:
        return self.text.lstrip("( ").partition(" ")[0]

    @property
    def accesses_user_tables(self) -> bool:
        return self.first_keyword in ("select", "with", *_WRITE_KEYWORDS) and not _INTERNAL_TABLE_PATTERN.search(
            self.tables
        )


def summary_query(seconds: float, columns: Collection[str]) -> str:
    """Build the query for the last ``seconds`` of TiDB's statement summary. ``columns`` lists the columns that this
    TiDB version has."""
    wanted = (
        *_COLUMNS_WITH_TOTALS.values(),
        *_COLUMNS_WITH_AVERAGES.values(),
        *_PLAN_CACHE_COLUMNS.values(),
        _UNCACHEABLE_REASON_COLUMN,
    )
    cells = ("NULL" if name in _VERSION_DEPENDENT_COLUMNS and name not in columns else name for name in wanted)
    return (
        "SELECT CONCAT_WS(' ', instance, summary_begin_time, first_seen, schema_name, digest, plan_digest), "
        "digest, plan_digest, LEFT(digest_text, 12000), table_names, schema_name <=> LOWER(DATABASE()), "
        f"backoff_types, {', '.join(cells)} {_RECENT_STATEMENTS_FROM_CLAUSE.format(seconds=seconds)} AND digest <> ''"
    )


def sql_to_fetch_execution_plans(seconds: float, digests: str) -> str:
    return (
        "SELECT digest, plan_digest, "
        f"plan {_RECENT_STATEMENTS_FROM_CLAUSE.format(seconds=seconds)} AND digest IN ({digests})"
    )


def parse_rows(response: Iterable[Sequence[Any]]) -> dict[str, SummaryRow]:
    """Parse the rows of TiDB's statement summary into a dictionary, so that two readings can be subtracted row by row.

    Each key combines the node, time window, schema, statement, plan and ``first_seen`` time. So if an eviction or a
    restart resets a row's counts, the row gets a new key.
    """
    rows: dict[str, SummaryRow] = {}
    for key, digest, plan, text, tables, is_ours, backoffs, *cells, reason in response:
        sums = dict(
            zip(
                (*_COLUMNS_WITH_TOTALS, *_COLUMNS_WITH_AVERAGES, *_PLAN_CACHE_COLUMNS),
                (float(cell or 0) for cell in cells),
                strict=True,
            )
        )
        sums |= {name: sums[name] * sums["executions"] for name in _COLUMNS_WITH_AVERAGES}
        empty = SummaryRow(
            digest, plan or "", text, tables or "", bool(is_ours), backoffs or "", reason or "", Counter()
        )
        # A commit has a row for each statement that came before it.
        rows.setdefault(key, empty).metric_totals.update(sums)
    return rows


def row_deltas(first: Mapping[str, SummaryRow], last: Mapping[str, SummaryRow]) -> list[SummaryRow]:
    """Subtract the ``first`` reading of TiDB's statement summary from the ``last``. Statements that did not run in
    between are omitted."""
    rows = (
        row._replace(metric_totals=row.metric_totals - first[key].metric_totals) if key in first else row
        for key, row in last.items()
    )
    return [row for row in rows if row.metric_totals["executions"]]


def sum_costs_by_digest(first: Mapping[str, SummaryRow], last: Mapping[str, SummaryRow]) -> dict[str, Counter[str]]:
    """Return what each statement of our database has cost between two readings.

    TiDB rounds a row's mean down to whole keys, so its total may lack one for each execution, also of earlier runs.
    """
    costs: defaultdict[str, Counter[str]] = defaultdict(Counter)
    for key, row in last.items():
        sums = row.metric_totals
        grown = sums - first[key].metric_totals if key in first else sums
        if row.is_in_our_database and grown["executions"]:
            rounding = 0 if sums["read_rows"] == sums["most_rows"] else sums["executions"]
            totals = {CALLS: grown["executions"], ROWS: grown["read_rows"], TIME_NS: grown["ns"], ROUNDING: rounding}
            costs[row.digest].update(totals)
    return costs


def reads_many_rows(row: SummaryRow) -> bool:
    """Return whether a statement reads so many rows per execution that it may be doing a full table scan."""
    return row.metric_totals["read_rows"] >= _MIN_ROWS_FOR_FULL_SCAN_CHECK * row.metric_totals["executions"]


def fully_scanned_table(plan: str, tables: str) -> str:
    """Return the name or alias of the table that an execution plan scans in full, or an empty string if there is no
    full scan."""
    names = [name.partition(".")[2] for name in tables.split(",")]
    if (found := _FULL_SCAN_PATTERN.search(plan)) is None:
        return ""
    return names[0] if len(names) == 1 else found[1]


def sum_benchmark_statement_stats(
    rows: Sequence[SummaryRow], statements: Collection[str], table: str, plans: Mapping[tuple[str, str], str]
) -> dict[str, float]:
    """Sum the benchmark's rows of TiDB's statement summary into counters, such as executions and wait times.

    - ``statements``: the SQL texts that the benchmark has sent. If empty, YCSB statements on ``table`` are counted
      instead.
    - ``plans``: the execution plans, keyed by (statement digest, plan digest). They reveal full table scans.
    """
    counters: defaultdict[str, float] = defaultdict(float)
    for row in rows:
        if row.accesses_user_tables:
            counters["requests"] += row.metric_totals["executions"]
            counters["writes"] += row.metric_totals["executions"] * (row.first_keyword in _WRITE_KEYWORDS)
    ours = _filter_benchmark_statements(rows, statements, table)
    if not ours:
        return {}
    for statement_key, row in ours:
        _add_row_to_counters(
            counters, statement_key, row, fully_scanned_table(plans.get((row.digest, row.plan_digest), ""), row.tables)
        )
    for statement_key, text in {(statement_key, row.text) for statement_key, row in ours if row.accesses_user_tables}:
        counters[f"plans:{statement_key}"] += max(
            count for form, count in _ESTIMATED_PLANS_BY_SQL_REGEX.items() if re.search(form, text)
        )
    commit_ns = sum(row.metric_totals["writing_ns"] + row.metric_totals["timestamp_ns"] for _, row in ours) / (
        counters["commits"] or 1
    )
    for statement_key, row in ours:
        for activity, ns in _latency_by_activity(
            row, commit_ns if counters["commits"] >= _MIN_COMMITS_FOR_MEAN else None
        ).items():
            counters[f"{activity}_s:{statement_key}"] += ns / NS_PER_SECOND
    # In transactions, a statement fails by a deadlock and a commit by a write conflict.
    has_transactions = any(row.first_keyword in _BEGIN_KEYWORDS for _, row in ours)
    lost = sum(row.metric_totals["errors"] for _, row in ours if row.first_keyword == "commit" or not has_transactions)
    return {name: round(value, 6) for name, value in counters.items() if value} | {"serialization_failures": lost}


def uncacheable_plan_reasons(rows: Sequence[SummaryRow], statements: Collection[str], table: str) -> dict[str, str]:
    """Return why TiDB cannot cache the plans of benchmark statements, keyed by statement. Quoted values are
    redacted."""
    ours = [
        (statement_key, row)
        for statement_key, row in _filter_benchmark_statements(rows, statements, table)
        if row.metric_totals["uncacheable"]
    ]
    return {statement_key: printable(re.sub(r"^'.*'", "a value", row.why_uncacheable)) for statement_key, row in ours}


def _filter_benchmark_statements(
    rows: Sequence[SummaryRow], statements: Collection[str], table: str
) -> list[tuple[str, SummaryRow]]:
    """Return the rows of TiDB's statement summary that come from the benchmark rather than from other applications.
    Each is paired with its statement's normalised text."""
    known = set(map(normalize_statement, statements))
    truncated = {normalize_statement(text) for text in statements if text.endswith(TRUNCATION_SUFFIX)}
    rows, ours = [row for row in rows if row.is_in_our_database], []
    for row in rows:
        words = _match_workload_statement(row.text, known, truncated)
        if row.first_keyword in _BEGIN_KEYWORDS:
            ours += [("begin", row)] * ("commit" in known or "rollback" in known)
        elif words in known:
            ours.append((words, row))
        elif row.accesses_user_tables and (
            OTHER_STATEMENTS in statements if statements else _is_ycsb_statement(row, table)
        ):
            ours.append((row.first_keyword, row))
    if not statements and any(row.text.endswith("for update") for _, row in ours):
        ours += [(row.first_keyword, row) for row in rows if row.first_keyword in ("begin", "commit")]
    return ours


def _match_workload_statement(text: str, known: Collection[str], truncated: Collection[str]) -> str:
    """Find an SQL text from TiDB's statement summary among the benchmark's statements (``known``). Return the match, or
    the normalised ``text`` if there is no unique match.

    A text that was cut off for length is matched by prefix. ``truncated`` lists the benchmark statements that were cut
    off.
    """
    words = normalize_statement(_TRUNCATION_SUFFIX_PATTERN.sub("", text))
    fitting = {ours for ours in truncated if " " in ours and words.startswith(ours.rpartition(" ")[0])}
    if _TRUNCATION_SUFFIX_PATTERN.search(text):
        fitting |= {ours for ours in known if ours.startswith(words.rpartition(" ")[0])}
    return fitting.pop() if len(fitting) == 1 and words not in known else words


def _is_ycsb_statement(row: SummaryRow, table: str) -> bool:
    return KEY_COLUMN.lower() in row.text and row.tables.endswith(f".{table}")


def _add_row_to_counters(counters: defaultdict[str, float], statement_key: str, row: SummaryRow, scanned: str) -> None:
    sums = row.metric_totals
    counters[f"executions:{statement_key}"] += sums["executions"]
    counters["changed_rows"] += sums["changed_rows"]
    counters["conflicts"] += sums["conflicts"]
    counters["inserts"] += sums["executions"] * (row.first_keyword in ("insert", "replace"))
    for name in _PLAN_CACHE_COLUMNS if row.accesses_user_tables else ():
        counters[f"{name}:{statement_key}"] += sums[name]
    if sums["writing_ns"]:
        counters["commits"] += sums["executions"]
        counters["written_keys"] += sums["written_keys"]
        counters["cost:log_bytes"] += sums["written_bytes"]
    if row.first_keyword in _BEGIN_KEYWORDS or sums["timestamp_ns"]:
        counters["timestamps"] += sums["executions"]
    if sums["versions"] - sums["read_rows"] >= _MIN_ROWS_FOR_FULL_SCAN_CHECK * sums["executions"]:
        counters[f"skipped_rows:{statement_key}"] += sums["versions"] - sums["read_rows"]
    if reads_many_rows(row):
        counters[f"read_rows:{statement_key}"] += sums["read_rows"]
        counters[f"scanned_rows:{scanned}" if scanned else "indexed_rows"] += sums["read_rows"]
        counters[f"full_scans:{scanned}"] += sums["executions"] * bool(scanned)


def _latency_by_activity(row: SummaryRow, commit_ns: float | None) -> Mapping[SessionActivity, float]:
    """Divide a statement's total latency into activities, such as lock waits and TiKV reads, in nanoseconds.

    ``commit_ns`` is the mean commit time, if known. It serves as a baseline for estimating the lock waits that TiDB
    does not report.
    """
    sums = row.metric_totals
    met_locks = "txnLock" in row.backoff_types
    repeated = sums["conflicts"] / (sums["conflicts"] + sums["executions"])
    claims = [
        (SessionActivity.QUOTA_WAIT, sums["quota_ns"]),
        (SessionActivity.ROW_LOCK, sums["retry_ns"] + repeated * sums["ns"] + sums["resolving_ns"]),
        (SessionActivity.ROW_LOCK if met_locks else SessionActivity.BACKOFF, sums["commit_backoff_ns"]),
        (SessionActivity.TIMESTAMP_WAIT, sums["ns"] if row.first_keyword in _BEGIN_KEYWORDS else sums["timestamp_ns"]),
        (
            SessionActivity.TIKV_WRITE_WAIT,
            max(0.0, sums["writing_ns"] - sums["commit_backoff_ns"] - sums["resolving_ns"]),
        ),
        (SessionActivity.BACKOFF, sums["backoff_ns"]),
        (SessionActivity.TIKV_READ_WAIT, sums["reading_ns"]),
        *(
            (activity, sums["ns"])
            for call, activity in _WAIT_TYPE_BY_SQL_FUNCTION.items()
            if call in row.text.replace("`", "")
        ),
    ]
    times: defaultdict[SessionActivity, float] = defaultdict(float)
    for activity, ns in claims:
        times[activity] += min(ns, sums["ns"] - sum(times.values()))
    left_ns = sums["ns"] - sum(times.values())
    # TiDB counts a lock wait only if the blocker has committed, so estimate the other waits. Taking a free lock is
    # faster than a commit. Unexplained time far above the mean commit time is therefore a lock wait.
    takes_locks = not sums["writing_ns"] and (row.first_keyword in _WRITE_KEYWORDS or " for update" in row.text)
    if takes_locks and commit_ns is not None:
        usual_ns = commit_ns * sums["executions"]
        locked_rows = max(sums["executions"], sums["changed_rows"])  # a bulk write is slow without any wait
        if left_ns >= max(_LOCK_WAIT_DETECTION_FACTOR * usual_ns, _MIN_LOCK_WAIT_NS * locked_rows):
            times[SessionActivity.ROW_LOCK] += left_ns - usual_ns
            left_ns = usual_ns
    times[SessionActivity.RUNNING] += left_ns
    return times
