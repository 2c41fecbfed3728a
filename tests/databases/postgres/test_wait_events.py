"""The wait events that only PostgreSQL 19 has, which the tests' server cannot show."""

import pytest

from ycsbpy.databases.postgres.waits import _parse_activity_sample
from ycsbpy.measure.waits import SessionActivity


@pytest.mark.parametrize(
    ("kind", "event", "activity"),
    [
        (b"Buffer", b"BufferExclusive", SessionActivity.LATCH),
        (b"Buffer", b"BufferCleanup", SessionActivity.LATCH),
        (b"Timeout", b"CommitDelay", SessionActivity.LOG_WRITE_WAIT),
        (b"Timeout", b"VacuumDelay", SessionActivity.OTHER),
    ],
)
def test_the_events_of_postgresql_19(kind, event, activity):
    [sessions] = _parse_activity_sample([(b"active", kind, event, b"COMMIT", 3)]).session_groups
    assert sessions.activity == activity
