"""Polls the process list of MySQL or MariaDB to find out what the benchmark's sessions wait for. This needs no
privilege.

The list has no application names, and a worker process does not have the session ids of other workers. So each
benchmark session marks itself by taking a named lock (``GET_LOCK``). That lock is missing with proxies and Galera. As a
fallback, any session of the same user and database that executes prepared statements is assumed to be the benchmark's.
Interactive shells and most scripts do not use them.

Row lock waits are read from InnoDB, because the process list shows them as running. This requires the ``PROCESS``
privilege. Without it, only the total lock wait time is known.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.sampler import ActivitySample, SessionActivitySampler, SessionsInSameState, mask_literals
from ycsbpy.databases.sql.sampler_connection import MonitoringConnection
from ycsbpy.drivers.catalog import NOTES
from ycsbpy.errors import ClusterError
from ycsbpy.measure.waits import LOCK_ACTIVITIES, SessionActivity

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.common.calls import DatabaseCallRunner
    from ycsbpy.databases.common.connections import Pool
    from ycsbpy.databases.sql.dialect import SqlConnection

_SAMPLE_INTERVAL_S = 0.25
_MIN_SAMPLE_INTERVAL_S = 0.105
"""The minimum sampling interval. InnoDB caches its transaction and lock tables, and refreshes them only after 0.1 s
without a read."""
_MAX_SESSIONS_FOR_LOCK_SAMPLING = 64
"""The number of active sessions above which row lock waits are not sampled. InnoDB grants no locks while it lists the
waits, so with more sessions the query would slow down the benchmark."""
SQL_TO_DETECT_BENCHMARK_SESSION = ", IS_USED_LOCK(CONCAT('ycsbpy ', id))"
SESSIONS_QUERY = f"""SELECT id, command, state, LEFT(info, 300){SQL_TO_DETECT_BENCHMARK_SESSION}
FROM information_schema.processlist
WHERE user = SUBSTRING_INDEX(USER(), '@', 1) AND db <=> DATABASE() AND id <> CONNECTION_ID()"""  # noqa: S608  constants
_ROW_LOCKS_QUERY = """SELECT trx_mysql_thread_id, trx_state = 'LOCK WAIT' FROM information_schema.innodb_trx
WHERE trx_state = 'LOCK WAIT' OR trx_id IN ({blocking}) ORDER BY trx_started"""
_LOCK_HOLDER_QUERIES = (
    "SELECT blocking_trx_id FROM information_schema.innodb_lock_waits",
    "SELECT blocking_engine_transaction_id FROM performance_schema.data_lock_waits",  # since MySQL 8
)
_ACTIVITY_BY_STATE = {
    "global read lock|backup lock|commit lock": SessionActivity.GLOBAL_LOCK,
    "metadata lock|table level lock|table flush": SessionActivity.TABLE_LOCK,
    "user lock": SessionActivity.ADVISORY_LOCK,
    "user sleep": SessionActivity.SLEEP,
    "semi-sync": SessionActivity.REPLICATION_WAIT,
    "commit|updating status": SessionActivity.LOG_WRITE_WAIT,
    "sending to client|writing to net": SessionActivity.SENDING_RESULTS,
}
_ENGINE_TABLE_LOCK_STATE = b"table level lock"
"""The process state for the table lock that engines such as MyISAM take for each statement."""
_COMMIT_OR_LOCK_TABLE_PATTERN = re.compile(r"COMMIT|LOCK TABLE", re.IGNORECASE)


def create_mysql_wait_sampler(calls: DatabaseCallRunner, admin_pool: Pool[SqlConnection]) -> SessionActivitySampler:
    connection = MonitoringConnection(calls, admin_pool)
    benchmark_sessions: set[int] = set()
    lock_queries = [_ROW_LOCKS_QUERY.format(blocking=blocking) for blocking in _LOCK_HOLDER_QUERIES]

    async def row_locks() -> Sequence[Sequence[Any]]:
        while lock_queries:
            try:
                return await connection.fetch_rows(lock_queries[0])
            except ClusterError:  # the server lacks this table, or the user the privilege
                del lock_queries[0]
        return ()

    async def poll() -> ActivitySample:
        rows = await connection.fetch_rows(SESSIONS_QUERY)
        benchmark_sessions.update(number for number, *_, is_marked in rows if is_marked)
        sessions = [row[:-1] for row in rows]
        active = sum(text is not None for *_, text in sessions)
        return parse_activity_sample(
            sessions, await row_locks() if 0 < active <= _MAX_SESSIONS_FOR_LOCK_SAMPLING else (), benchmark_sessions
        )

    return SessionActivitySampler(poll, _SAMPLE_INTERVAL_S, min_pause_s=_MIN_SAMPLE_INTERVAL_S, close=connection.close)


def parse_activity_sample(
    sessions: Sequence[Sequence[Any]], row_locks: Sequence[Sequence[Any]], benchmark_sessions: set[int]
) -> ActivitySample:
    """Summarise what the benchmark's sessions are doing or waiting for.

    - ``sessions``: process list rows of (id, command, state, SQL).
    - ``row_locks``: (id, is waiting) for each session that waits for a row lock or blocks another session.
    - ``benchmark_sessions``: the ids of the benchmark's sessions. Newly recognised ids are added.
    """
    waiting = {number for number, waits in row_locks if waits}
    activities: dict[int, SessionActivity] = {}
    found: Counter[tuple[SessionActivity, str]] = Counter()
    for number, *texts in sessions:
        command, state, text = ((each or b"").decode(errors="replace") for each in texts)
        if command == "Execute":
            benchmark_sessions.add(number)
        if (number in benchmark_sessions or _COMMIT_OR_LOCK_TABLE_PATTERN.match(text)) and NOTES not in text:
            activities[number] = _classify_activity(state.lower(), text, waits_for_row=number in waiting)
            found[activities[number], mask_literals(text)] += 1
    seen = [SessionsInSameState(activity, text, count) for (activity, text), count in found.items()]
    holder = next((number for number, waits in row_locks if not waits), None)
    if SessionActivity.RUNNING in activities.values() and any(
        _ENGINE_TABLE_LOCK_STATE in (state or b"") for _, _, state, _ in sessions
    ):
        return ActivitySample(seen, SessionActivity.RUNNING)
    if holder is None or waiting.isdisjoint(activities):
        return ActivitySample(seen)
    if holder not in activities:
        return ActivitySample(seen, SessionActivity.EXTERNAL_LOCK_HOLDER, f"id {holder} in SHOW PROCESSLIST")
    activity = SessionActivity.IN_TRANSACTION if activities[holder] is SessionActivity.IDLE else activities[holder]
    return ActivitySample(seen, None if activity in LOCK_ACTIVITIES else activity)


def _classify_activity(state: str, text: str, *, waits_for_row: bool) -> SessionActivity:
    if not text:
        return SessionActivity.IDLE
    known = next((activity for pattern, activity in _ACTIVITY_BY_STATE.items() if re.search(pattern, state)), None)
    if known and not (known is SessionActivity.LOG_WRITE_WAIT and text.upper().startswith("SELECT")):
        # Queries pass these states too.
        return known
    if text.upper() == "COMMIT":
        return SessionActivity.LOG_WRITE_WAIT
    return SessionActivity.ROW_LOCK if waits_for_row else SessionActivity.RUNNING
