"""Wait statistics of the benchmark's server sessions, from samples taken during a phase."""

from __future__ import annotations

from collections.abc import Mapping  # noqa: TC003  reports are read by their annotations
from dataclasses import dataclass, field
from enum import StrEnum

__all__ = ["ACTIVITY_LABELS", "LATENCY_COMPONENT_BY_ACTIVITY", "LOCK_ACTIVITIES", "Activity", "Wait", "Waits"]


class Activity(StrEnum):
    """What a server session was doing when it was sampled, such as running or waiting for a row lock.

    Reports store the values. A report from a newer ycsbpy may contain values that are not listed here.
    """

    RUNNING = "running"
    SCAN = "scan"
    ROW_LOCK = "row_lock"
    TABLE_LOCK = "table_lock"
    GLOBAL_LOCK = "global_lock"
    ADVISORY_LOCK = "advisory_lock"
    LATCH = "latch"
    SYNC = "sync"
    LOG = "log"
    REPLICA = "replica"
    DISK_READ = "disk_read"
    TEMPORARY_FILE = "temporary_file"
    SLEEP = "sleep"
    SENDING = "sending"
    OTHER = "other"
    TIMESTAMP = "timestamp"
    STORE_READ = "store_read"
    STORE_WRITE = "store_write"
    BACKOFF = "backoff"
    QUOTA = "quota"
    IN_TRANSACTION = "in_transaction"
    IDLE = "idle"
    FOREIGN = "foreign"
    """Marks a session outside the benchmark that holds a lock which the benchmark is waiting for."""


LOCK_ACTIVITIES = (Activity.ROW_LOCK, Activity.TABLE_LOCK, Activity.GLOBAL_LOCK, Activity.ADVISORY_LOCK)

ACTIVITY_LABELS: Mapping[str, str] = {
    Activity.RUNNING: "running or waiting for a core",
    Activity.SCAN: "full scans",
    Activity.ROW_LOCK: "locks on rows",
    Activity.TABLE_LOCK: "locks on tables",
    Activity.GLOBAL_LOCK: "the lock on the whole server",
    Activity.ADVISORY_LOCK: "advisory locks",
    Activity.LATCH: "the server's inner locks and queues",
    Activity.SYNC: "syncing the log",
    Activity.LOG: "waiting for the log",
    Activity.REPLICA: "waiting for replicas",
    Activity.DISK_READ: "reading from disk",
    Activity.TEMPORARY_FILE: "temporary files",
    Activity.SLEEP: "sleeping",
    Activity.SENDING: "sending results",
    Activity.OTHER: "other waits",
    Activity.IN_TRANSACTION: "idle in a transaction",
}
"""The display name of each session activity, in chart order."""

LATENCY_COMPONENT_BY_ACTIVITY: Mapping[str, str] = {
    **dict.fromkeys((Activity.RUNNING, Activity.SCAN, Activity.TEMPORARY_FILE), "running"),
    **dict.fromkeys(LOCK_ACTIVITIES, "lock_waits"),
    **dict.fromkeys((Activity.SYNC, Activity.LOG), "log"),
    Activity.REPLICA: "replicas",
    Activity.DISK_READ: "disk",
    Activity.LATCH: "queues",
    Activity.SLEEP: "sleep",
    **dict.fromkeys((Activity.SENDING, Activity.OTHER), "other_waits"),
    Activity.TIMESTAMP: "timestamps",
    Activity.STORE_READ: "store_reads",
    Activity.STORE_WRITE: "store_writes",
    Activity.BACKOFF: "retries",
    Activity.QUOTA: "quota",
}
"""The component of the latency breakdown that each session activity counts towards.

Activities in which the session executes no statement, such as ``IDLE``, are not listed.
"""


@dataclass(frozen=True, slots=True)
class Wait:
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
class Waits:
    """Statistics on what the benchmark's database sessions were doing, from periodic samples during a phase.

    An *activity* is a session's state in a sample, such as running or waiting for a row lock.

    - ``sessions``: the maximum number of sessions in one sample.
    - ``holders``: what the lock holders that blocked other sessions were doing, as a count for each activity.
    - ``over_time``: for each activity, a time series of the mean number of sessions.
    - ``times_s``: the time axis of ``over_time``, with the midpoint of each period.
    - ``foreign_session``: the last lock holder that did not belong to the benchmark.
    """

    samples: int = 0
    sessions: int = 0
    has_pooler: bool = False
    waits: tuple[Wait, ...] = ()
    holders: Mapping[str, int] = field(default_factory=dict)
    times_s: tuple[float, ...] = ()
    over_time: Mapping[str, tuple[float, ...]] = field(default_factory=dict)
    foreign_session: str = ""

    def seconds_in_activities(self, *activities: str) -> float:
        return sum(wait.seconds for wait in self.waits if wait.activity in activities)

    def lock_holder_fraction(self, part: str) -> float:
        """Return the fraction of sampled lock-holding sessions that were themselves in the given kind of wait.

        For example, ``"log"`` gives the fraction that held a lock while they waited for the transaction log.
        """
        found = sum(
            count for activity, count in self.holders.items() if LATENCY_COMPONENT_BY_ACTIVITY.get(activity) == part
        )
        return found / (sum(self.holders.values()) or 1)
