"""Transactions use TLS and the keyspaces of API V2 like raw calls."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import grpc
import pytest
from one_phase_cluster import OnePhaseCluster
from scripted_cluster import run

import ycsbpy
from ycsbpy._native.engine import HAS_TLS

if TYPE_CHECKING:
    from pathlib import Path

RECORDS = 30
DRIVERS = [
    "python",
    pytest.param("native", marks=pytest.mark.skipif(not HAS_TLS, reason="there is no engine with TLS")),
]


async def used(cluster: OnePhaseCluster, driver: str, **properties: Any) -> None:
    """Load a table, read its records and scan them."""
    values = {
        "tikv.pd": cluster.pd,
        "tikv.type": "txn",
        "tikv.driver": driver,
        "recordcount": RECORDS,
        "threadcount": 4,
        "fieldcount": 2,
    }
    values |= {f"tikv.{name}": str(value) for name, value in properties.items()}
    for command, mix in ((ycsbpy.load_async, "a"), (ycsbpy.run_async, "c"), (ycsbpy.run_async, "e")):
        summary = await command(f"workload{mix}", properties={**values, "operationcount": RECORDS})
        assert summary.accounting.ok == RECORDS, summary.errors


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.in_ci_with(driver=["native"])
def test_tls(certificates: Path, driver: str) -> None:
    files = {name: certificates / f"{name}.pem" for name in ("ca", "server", "server-key", "client", "client-key")}

    async def test() -> None:
        pair = [(files["server-key"].read_bytes(), files["server"].read_bytes())]
        credentials = grpc.ssl_server_credentials(pair, files["ca"].read_bytes(), require_client_auth=True)
        async with OnePhaseCluster(tls=credentials) as cluster:
            await used(cluster, driver, ca=files["ca"], cert=files["client"], key=files["client-key"])

    run(test())


@pytest.mark.parametrize("driver", DRIVERS)
@pytest.mark.in_ci_with(driver=["native"])
def test_keyspaces(driver: str) -> None:
    prefix, number = b"x\x01\x02\x03", 0x010203

    async def test() -> None:
        splits = (prefix, prefix + b"usertable:user5", b"x\x01\x02\x04")
        async with OnePhaseCluster(keyspaces={"DEFAULT": 0, "mine": number}, splits=splits) as cluster:
            await used(cluster, driver, apiversion="V2", keyspace="mine")
            assert all(key.startswith(prefix) for key in cluster.rows)
            contexts = [request.context for request in cluster.seen]
            assert {(context.api_version, context.keyspace_id) for context in contexts} == {(2, number)}

    run(test())
