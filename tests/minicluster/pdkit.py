"""A PD process without stores, a first store that the test simulates, and PD's HTTP API."""

from __future__ import annotations

import contextlib
import http.client
import json
import sys
from typing import TYPE_CHECKING, Any

from ycsbpy.processes.child import (
    PARENT_PIPE_FD_PLACEHOLDER,
    READINESS_PIPE_FD_PLACEHOLDER,
    ProcessSupervisor,
    python_environment,
)
from ycsbpy.proto import metapb_pb2 as metapb

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

__all__ = ["STORE", "asked", "lone_region", "running_pd", "told"]

STORE = metapb.Store(id=1, address="127.0.0.1:20160", version="8.5.0")


def lone_region(region_id: int = 2, store: int = 1, **fields: Any) -> metapb.Region:
    """A Region with one peer."""
    return metapb.Region(
        id=region_id,
        region_epoch=metapb.RegionEpoch(conf_ver=1, version=1),
        peers=[metapb.Peer(id=region_id + 1, store_id=store)],
        **fields,
    )


@contextlib.contextmanager
def running_pd(folder: Path) -> Iterator[str]:
    """Run a PD with its state in ``folder``, and yield its address. Its log is next to the folder."""
    folder.mkdir(exist_ok=True)
    with ProcessSupervisor() as supervisor:
        command = [sys.executable, "-m", "ycsbpy.minicluster", "pd", "--dir", str(folder)]
        command += ["--owner-fd", PARENT_PIPE_FD_PLACEHOLDER, "--ready-fd", READINESS_PIPE_FD_PLACEHOLDER]
        child = supervisor.start("PD", command, folder / "log", environment=python_environment())
        yield child.wait_ready(20.0)["address"]


def asked(address: str, path: str, method: str = "GET", body: Any = None) -> tuple[int, bytes]:
    """The status and the answer of a path below ``/pd/api/v1``, or below the root if it starts with ``//``. ``body`` is
    sent as JSON, or unchanged if it is bytes."""
    connection = http.client.HTTPConnection(address, timeout=30)
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    try:
        connection.request(method, "/pd/api/v1" + path if not path.startswith("//") else path[1:], data)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()


def told(address: str, path: str, method: str = "GET", body: Any = None) -> tuple[int, Any]:
    """Like ``asked``, with the answer parsed as JSON."""
    status, data = asked(address, path, method, body)
    return status, json.loads(data)
