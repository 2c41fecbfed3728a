"""Invalid settings are rejected with a message that names them."""

from __future__ import annotations

from typing import Any

import pytest

from ycsbpy.minicluster.raft import Config, RaftConfigError

REFUSED: list[tuple[dict[str, Any], str]] = [
    ({"id": 0}, "id must be positive, not 0"),
    ({"heartbeat_tick": 0}, "heartbeat_tick must be at least 1, not 0"),
    ({"max_inflight_msgs": 0}, "max_inflight_msgs must be at least 1, not 0"),
    ({"tick_ns": -1}, "tick_ns must not be negative, but is -1"),
    ({"election_tick": 2}, r"election_tick \(2\) must be greater than heartbeat_tick \(2\)"),
    ({"tick_ns": 1, "check_quorum": False}, "needs check_quorum"),
]


@pytest.mark.parametrize(("settings", "message"), REFUSED, ids=[next(iter(one)) for one, _ in REFUSED])
def test_refused(settings: dict[str, Any], message: str) -> None:
    with pytest.raises(RaftConfigError, match=message):
        Config(**{"id": 1, **settings})


def test_a_lease_is_shorter_than_the_voters_promise() -> None:
    config = Config(1, tick_ns=100)
    assert config.lease_duration_ns == 810
    assert Config(1).lease_duration_ns == 0
