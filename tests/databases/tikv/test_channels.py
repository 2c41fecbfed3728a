"""The connections of the TiKV drivers: how many files may be open, and how soon gRPC tries to connect again."""

from __future__ import annotations

import resource
from typing import Any

import pytest

from ycsbpy.config import TikvSettings
from ycsbpy.databases.tikv.client.pd_client import PdClient
from ycsbpy.databases.tikv.client.region_client import connect
from ycsbpy.processes.open_files import raise_file_limit

NO_LIMIT = resource.RLIM_INFINITY


def test_a_server_that_comes_back_is_reached_soon(monkeypatch: pytest.MonkeyPatch) -> None:
    """gRPC pauses for up to two minutes by default, and all calls fail during a pause."""
    opened: list[dict[str, Any]] = []
    for module in ("grpc", "grpc.aio"):
        monkeypatch.setattr(f"{module}.insecure_channel", lambda _address, options: opened.append(dict(options)))
    PdClient(TikvSettings(("pd:1",), "auto", "raw", "V1", 1, 20.0))._channel("pd:1")
    connect("store:1", None)
    assert [options["grpc.max_reconnect_backoff_ms"] for options in opened] == [1000, 1000]


@pytest.mark.parametrize(
    ("soft", "hard", "most", "then"),
    [
        (256, 4096, None, 4096),
        (256, NO_LIMIT, None, 10_240),
        (256, 4096, 1024, 1024),
        (256, NO_LIMIT, 1024, 1024),
        (2048, 4096, 1024, 2048),
        (NO_LIMIT, NO_LIMIT, 1024, NO_LIMIT),
    ],
)
def test_the_limit_on_open_files(
    soft: int, hard: int, most: int | None, then: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    limits = [(soft, hard)]
    monkeypatch.setattr("resource.getrlimit", lambda _which: limits[-1])
    monkeypatch.setattr("resource.setrlimit", lambda _which, both: limits.append(both))
    raise_file_limit(most)
    assert limits[-1] == (then, hard)
