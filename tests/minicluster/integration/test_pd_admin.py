"""PD's gRPC calls for the safe points of services."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import grpc
import pytest
from pdkit import STORE, lone_region, running_pd
from rawclient import RawClient

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

FOR_EVER = (1 << 63) - 1


@pytest.fixture
def client(tmp_path: Path) -> Iterator[RawClient]:
    """A client of a PD whose only store is this test."""
    with running_pd(tmp_path) as address, RawClient(address) as made:
        assert not made.pd("Bootstrap", store=STORE, region=lone_region()).header.HasField("error")
        yield made


def refused(client: RawClient, method: str, **fields: Any) -> tuple[grpc.StatusCode, str]:
    with pytest.raises(grpc.RpcError) as caught:
        client.pd(method, **fields)
    return caught.value.code(), caught.value.details() or ""


# ---- on stores ----


def test_safe_points_of_services(client: RawClient) -> None:
    def update(service: bytes, ttl: int, safe_point: int) -> tuple[bytes, int]:
        answer = client.pd("UpdateServiceGCSafePoint", service_id=service, TTL=ttl, safe_point=safe_point)
        assert answer.TTL > 0
        return answer.service_id, answer.min_safe_point

    assert update(b"br", 600, 100) == (b"gc_worker", 0)
    assert update(b"gc_worker", FOR_EVER, 200) == (b"br", 100)
    assert update(b"\xff", 600, 150) == (b"br", 100)
    assert update(b"br", 0, 0) == (b"\xff", 150)
    code, text = refused(client, "UpdateServiceGCSafePoint", service_id=b"gc_worker", TTL=5, safe_point=300)
    assert (code, text) == (grpc.StatusCode.UNKNOWN, "TTL of gc_worker's service safe point must be infinity")
    assert [client.pd("UpdateGCSafePoint", safe_point=each).new_safe_point for each in (9, 5)] == [9, 9]
    assert client.pd("GetGCSafePoint").safe_point == 9


# ---- and after a restart ----


def test_it_outlives_pd(tmp_path: Path) -> None:
    with running_pd(tmp_path) as address, RawClient(address) as client:
        client.pd("Bootstrap", store=STORE, region=lone_region())
        client.pd("UpdateServiceGCSafePoint", service_id=b"gc_worker", TTL=FOR_EVER, safe_point=200)
        client.pd("UpdateServiceGCSafePoint", service_id=b"br", TTL=600, safe_point=300)
        client.pd("UpdateGCSafePoint", safe_point=9)
    with running_pd(tmp_path) as address, RawClient(address) as client:
        assert client.pd("GetGCSafePoint").safe_point == 9
        lowest = client.pd("UpdateServiceGCSafePoint", service_id=b"x", TTL=0)
        assert (lowest.service_id, lowest.min_safe_point) == (b"gc_worker", 200)
