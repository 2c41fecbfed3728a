"""Local workers stop if Dask opens a port, as it would if it no longer called the method that we override."""

import asyncio
import socket

import psutil
import pytest

from ycsbpy.errors import ClusterError

local = pytest.importorskip("ycsbpy.fleet.local")


async def start():
    async with local.local_workers(1) as address:
        return address


def work_with_a_port(*arguments):
    with socket.create_server(("127.0.0.1", 0)):
        local._work(*arguments)


def test_a_port_of_the_program_does_not_count():
    with socket.create_server(("127.0.0.1", 0)):
        assert asyncio.run(start()).startswith("local://")


def test_a_port_of_the_scheduler_stops_them(monkeypatch):
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        monkeypatch.setattr(local._Scheduler, "start_http_server", lambda *_, **__: port.listen())
        with pytest.raises(ClusterError, match=f"the port {port.getsockname()[1]} was opened"):
            asyncio.run(start())


def test_a_port_of_a_worker_stops_them(monkeypatch, request):
    started, start_worker = [], local._start
    monkeypatch.syspath_prepend(request.path.parent)  # the worker imports this module
    monkeypatch.setattr(local, "_work", work_with_a_port)
    monkeypatch.setattr(local, "_start", lambda *arguments: started.append(start_worker(*arguments)) or started[0])
    with pytest.raises(ClusterError, match="was opened"):
        asyncio.run(start())
    assert not psutil.pid_exists(started[0].pid)
