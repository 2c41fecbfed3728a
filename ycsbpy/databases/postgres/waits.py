"""Samples the activity of the benchmark's sessions in PostgreSQL. Users need no privilege to see their own sessions."""

from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.sampler import ActivitySample, SessionActivitySampler, SessionsInSameState
from ycsbpy.databases.sql.sampler_connection import MonitoringConnection
from ycsbpy.drivers.catalog import NOTES
from ycsbpy.measure.waits import LOCK_ACTIVITIES, SessionActivity

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.common.calls import DatabaseCallRunner
    from ycsbpy.databases.common.connections import Pool
    from ycsbpy.databases.sql.dialect import SqlConnection

_SAMPLE_INTERVAL_S = 0.25

ACTIVITY_QUERY = f"""WITH RECURSIVE ours AS (
SELECT pid, state, wait_event_type, wait_event, query, query_start FROM pg_catalog.pg_stat_get_activity(NULL)
WHERE application_name = current_setting('application_name') AND pg_get_userbyid(usesysid) = session_user
AND datid = (SELECT datid FROM pg_catalog.pg_stat_get_activity(pg_backend_pid()))
AND backend_type = 'client backend' AND pid <> pg_backend_pid()
), queue (pid, depth) AS (
(SELECT pid, 0 FROM ours WHERE wait_event_type = 'Lock' ORDER BY query_start LIMIT 1)
UNION ALL SELECT (pg_blocking_pids(pid))[1], depth + 1 FROM queue WHERE pid IS NOT NULL AND depth < 8
)
SELECT state, wait_event_type, wait_event, CASE WHEN state = 'active' THEN left(query, 300) END, count(*)
FROM ours WHERE state <> 'active' OR strpos(query, '{NOTES}') = 0 GROUP BY 1, 2, 3, 4
UNION ALL (SELECT state, wait_event_type, wait_event, pid::text, 0 FROM queue LEFT JOIN ours USING (pid)
WHERE depth > 0 AND pid IS NOT NULL ORDER BY depth DESC LIMIT 1)"""  # noqa: S608  our own name
"""The query that counts the benchmark's sessions by state, wait event and statement.

It also follows the chain of blockers from the longest lock wait. The session at the head of the chain is returned as an
extra row: (state, wait type, wait event, pid, 0).

For speed, only one wait is traced (``pg_blocking_pids`` stalls the lock manager), and the view ``pg_stat_activity`` is
avoided (it is slow to plan).
"""

_ACTIVITY_BY_WAIT_EVENT = {
    "lock:transactionid": SessionActivity.ROW_LOCK,
    "lock:tuple": SessionActivity.ROW_LOCK,
    "lock:spectoken": SessionActivity.ROW_LOCK,
    "lock:relation": SessionActivity.TABLE_LOCK,
    "lock:object": SessionActivity.TABLE_LOCK,
    "lock:advisory": SessionActivity.ADVISORY_LOCK,
    "io:walsync": SessionActivity.LOG_FSYNC,
    "io:walwrite": SessionActivity.LOG_WRITE_WAIT,
    "lwlock:walwrite": SessionActivity.LOG_WRITE_WAIT,
    "lwlock:walwritelock": SessionActivity.LOG_WRITE_WAIT,
    "io:xactsync": SessionActivity.LOG_WRITE_WAIT,  # Aurora
    "timeout:commitdelay": SessionActivity.LOG_WRITE_WAIT,  # it waits for other commits to share its flush
    "ipc:syncrep": SessionActivity.REPLICATION_WAIT,
    "io:datafileread": SessionActivity.DISK_READ,
    "io:aioiocompletion": SessionActivity.DISK_READ,
    "io:aioiouringexecution": SessionActivity.DISK_READ,
    "lwlock:aiouringcompletion": SessionActivity.DISK_READ,
    "ipc:bufferio": SessionActivity.DISK_READ,
    "io:buffileread": SessionActivity.TEMPORARY_FILE,
    "io:buffilewrite": SessionActivity.TEMPORARY_FILE,
    "timeout:pgsleep": SessionActivity.SLEEP,
    "client:clientwrite": SessionActivity.SENDING_RESULTS,
    "client:clientread": SessionActivity.IDLE,
    # The session waits for its parallel workers.
    "ipc:executegather": SessionActivity.RUNNING,
    "ipc:messagequeuereceive": SessionActivity.RUNNING,
    "ipc:messagequeueinternal": SessionActivity.RUNNING,
    "ipc:parallelfinish": SessionActivity.RUNNING,
    "ipc:bgworkershutdown": SessionActivity.RUNNING,
}
"""Maps PostgreSQL wait events to the report's wait categories, such as row lock or disk read. The keys are in lower
case, because the case varies between versions."""
_ACTIVITY_BY_WAIT_TYPE = {
    "": SessionActivity.RUNNING,
    "lwlock": SessionActivity.LATCH,
    "bufferpin": SessionActivity.LATCH,
    "buffer": SessionActivity.LATCH,  # since PostgreSQL 19, for pins and for the locks on a page's content
    "lock": SessionActivity.LATCH,
}


def create_postgres_wait_sampler(
    calls: DatabaseCallRunner, admin_pool: Pool[SqlConnection], *, has_pooler: bool
) -> SessionActivitySampler:
    connection = MonitoringConnection(calls, admin_pool, has_pooler=has_pooler)

    async def poll() -> ActivitySample:
        return _parse_activity_sample(await connection.fetch_rows(ACTIVITY_QUERY))

    return SessionActivitySampler(poll, _SAMPLE_INTERVAL_S, has_pooler=has_pooler, close=connection.close)


def _parse_activity_sample(rows: Sequence[Sequence[Any]]) -> ActivitySample:
    """Build an activity sample from the rows of ``ACTIVITY_QUERY``."""
    seen, holder = [], None
    for *texts, sessions in rows:
        state, kind, event, query = ((text or b"").decode(errors="replace") for text in texts)
        activity = _classify_activity(state, kind.lower(), event.lower())
        if sessions:
            seen.append(SessionsInSameState(activity, query, sessions))
        elif not state:
            return ActivitySample(seen, SessionActivity.EXTERNAL_LOCK_HOLDER, f"pid {query} in pg_stat_activity")
        elif activity not in LOCK_ACTIVITIES:  # else it has got the lock during this sample
            holder = activity
    return ActivitySample(seen, holder)


def _classify_activity(state: str, kind: str, event: str) -> SessionActivity:
    if state.startswith("idle in transaction"):
        return SessionActivity.IN_TRANSACTION
    if state != "active":
        return SessionActivity.IDLE
    return _ACTIVITY_BY_WAIT_EVENT.get(f"{kind}:{event}") or _ACTIVITY_BY_WAIT_TYPE.get(kind, SessionActivity.OTHER)
