"""Wait statistics of the benchmark's server sessions, from samples taken during a phase."""

from collections.abc import Mapping  # noqa: TC003  reports are read by their annotations
from dataclasses import dataclass, field
from enum import StrEnum


class SessionActivity(StrEnum):
    """The state of a server session when it was sampled, such as running or waiting for a row lock.

    The strings are part of the JSON report format. A report from a newer ycsbpy may contain additional ones.
    """

    RUNNING = "running"
    SCAN = "scan"
    ROW_LOCK = "row_lock"
    TABLE_LOCK = "table_lock"
    GLOBAL_LOCK = "global_lock"
    ADVISORY_LOCK = "advisory_lock"
    LATCH = "latch"
    LOG_FSYNC = "sync"
    LOG_WRITE_WAIT = "log"
    REPLICATION_WAIT = "replica"
    DISK_READ = "disk_read"
    TEMPORARY_FILE = "temporary_file"
    SLEEP = "sleep"
    SENDING_RESULTS = "sending"
    OTHER = "other"
    TIMESTAMP_WAIT = "timestamp"
    TIKV_READ_WAIT = "store_read"
    TIKV_WRITE_WAIT = "store_write"
    BACKOFF = "backoff"
    QUOTA_WAIT = "quota"
    IN_TRANSACTION = "in_transaction"
    IDLE = "idle"
    EXTERNAL_LOCK_HOLDER = "foreign"
    """Marks a session outside the benchmark that holds a lock which the benchmark is waiting for."""


LOCK_ACTIVITIES = (
    SessionActivity.ROW_LOCK,
    SessionActivity.TABLE_LOCK,
    SessionActivity.GLOBAL_LOCK,
    SessionActivity.ADVISORY_LOCK,
)

ACTIVITY_LABELS: Mapping[str, str] = {
    SessionActivity.RUNNING: "running or waiting for a core",
    SessionActivity.SCAN: "full scans",
    SessionActivity.ROW_LOCK: "locks on rows",
    SessionActivity.TABLE_LOCK: "locks on tables",
    SessionActivity.GLOBAL_LOCK: "the lock on the whole server",
    SessionActivity.ADVISORY_LOCK: "advisory locks",
    SessionActivity.LATCH: "the server's inner locks and queues",
    SessionActivity.LOG_FSYNC: "syncing the log",
    SessionActivity.LOG_WRITE_WAIT: "waiting for the log",
    SessionActivity.REPLICATION_WAIT: "waiting for replicas",
    SessionActivity.DISK_READ: "reading from disk",
    SessionActivity.TEMPORARY_FILE: "temporary files",
    SessionActivity.SLEEP: "sleeping",
    SessionActivity.SENDING_RESULTS: "sending results",
    SessionActivity.OTHER: "other waits",
    SessionActivity.IN_TRANSACTION: "idle in a transaction",
}
"""The display name of each session activity, in chart order."""

WAIT_CATEGORY_BY_ACTIVITY: Mapping[str, str] = {
    **dict.fromkeys((SessionActivity.RUNNING, SessionActivity.SCAN, SessionActivity.TEMPORARY_FILE), "running"),
    **dict.fromkeys(LOCK_ACTIVITIES, "lock_waits"),
    **dict.fromkeys((SessionActivity.LOG_FSYNC, SessionActivity.LOG_WRITE_WAIT), "log"),
    SessionActivity.REPLICATION_WAIT: "replicas",
    SessionActivity.DISK_READ: "disk",
    SessionActivity.LATCH: "queues",
    SessionActivity.SLEEP: "sleep",
    **dict.fromkeys((SessionActivity.SENDING_RESULTS, SessionActivity.OTHER), "other_waits"),
    SessionActivity.TIMESTAMP_WAIT: "timestamps",
    SessionActivity.TIKV_READ_WAIT: "store_reads",
    SessionActivity.TIKV_WRITE_WAIT: "store_writes",
    SessionActivity.BACKOFF: "retries",
    SessionActivity.QUOTA_WAIT: "quota",
}
"""The component of the latency breakdown that each session activity counts towards.

Activities in which the session executes no statement, such as ``IDLE``, are not listed.
"""


@dataclass(frozen=True, slots=True)
class SessionActivityTime:
    """The time that server sessions spent in one activity, such as a lock wait, while running one statement.

    - ``statement``: the statement's text; empty if it is not one of the scenario's statements.
    - ``hits``: how often periodic sampling found a session in this activity and statement.
    - ``seconds``: the total time of all sessions, estimated from ``hits``.
    """

    activity: str
    statement: str
    hits: int
    seconds: float


@dataclass(frozen=True, slots=True)
class SessionWaitStats:
    """Statistics on what the benchmark's database sessions were doing, from periodic samples during a phase.

    An *activity* is a session's state in a sample, such as running or waiting for a row lock.

    - ``sessions``: the maximum number of sessions in one sample.
    - ``holders``: the activities of sessions that blocked others. For example, ``{"sync": 7}`` means that lock holders
      were seen syncing the log seven times.
    - ``over_time``: for each activity, the mean number of sessions in successive time intervals.
    - ``times_s``: the midpoints of those intervals, in seconds.
    - ``foreign_session``: the last lock holder that did not belong to the benchmark.
    """

    samples: int = 0
    sessions: int = 0
    has_pooler: bool = False
    waits: tuple[SessionActivityTime, ...] = ()
    holders: Mapping[str, int] = field(default_factory=dict)
    times_s: tuple[float, ...] = ()
    over_time: Mapping[str, tuple[float, ...]] = field(default_factory=dict)
    foreign_session: str = ""

    def seconds_in_activities(self, *activities: str) -> float:
        return sum(wait.seconds for wait in self.waits if wait.activity in activities)

    def fraction_of_lock_holders_waiting(self, wait_category: str) -> float:
        """Return the fraction of sampled lock-holding sessions that were themselves in the given kind of wait.

        For example, ``"log"`` gives the fraction that held a lock while they waited for the transaction log.
        """
        found = sum(
            count
            for activity, count in self.holders.items()
            if WAIT_CATEGORY_BY_ACTIVITY.get(activity) == wait_category
        )
        return found / (sum(self.holders.values()) or 1)
