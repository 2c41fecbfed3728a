"""A socket that is left open fails the test that opened it, and no other."""

import asyncio
import os
import socket
import ssl
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from ycsbpy.jobs.event_loop import run_blocking

TESTS = """
import gc
import socket

import pytest

def in_a_cycle():
    cycle = [socket.socket()]
    cycle.append(cycle)
    return cycle

@pytest.fixture
def careless():
    return in_a_cycle()

def test_that_leaves_a_socket():
    in_a_cycle()

def test_whose_fixture_leaves_a_socket(careless): ...

def test_that_is_innocent():
    gc.collect()
"""


def test_the_test_that_left_a_socket_open_is_blamed(tmp_path):
    (tmp_path / "test_some.py").write_text(TESTS)
    variables = {"PYTHONPATH": str(Path(__file__).parents[1] / "support"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    variables |= {"PYTEST_ADDOPTS": ""}
    command = [sys.executable, "-m", "pytest", "-q", "-p", "left_open", "-W", "error"]
    ran = subprocess.run(command, cwd=tmp_path, env=os.environ | variables, capture_output=True, text=True, check=False)
    blamed = [line.split()[1] for line in ran.stdout.splitlines() if line.startswith(("FAILED ", "ERROR "))]
    assert sorted(blamed) == [
        "test_some.py::test_that_leaves_a_socket",
        "test_some.py::test_whose_fixture_leaves_a_socket",
    ]


def test_a_client_of_pymongo_that_is_closed_while_it_connects_leaves_no_socket():
    pymongo = pytest.importorskip("pymongo")

    async def socket_of_a_closed_client():
        connecting = asyncio.Queue()

        async def never_connect(opened, _address):
            connecting.put_nowait(opened)
            await asyncio.Event().wait()

        asyncio.get_running_loop().sock_connect = never_connect
        async with pymongo.AsyncMongoClient("127.0.0.1", 1) as client:
            await client.aconnect()
            return await connecting.get()

    with asyncio.run(socket_of_a_closed_client()) as opened:
        assert opened.fileno() == -1


def test_pymongo_leaves_no_connection_if_it_is_cancelled_as_its_handshake_ends(certificates, monkeypatch, recwarn):
    pymongo = pytest.importorskip("pymongo")
    protocol = pymongo.network_layer.PyMongoProtocol
    of_server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    of_server.load_cert_chain(certificates / "server.pem", certificates / "server-key.pem")

    async def close_after_the_handshake(port):
        has_connected, own_task = asyncio.Event(), asyncio.current_task()

        def cancel_other_tasks(*_):
            for task in asyncio.all_tasks() - {own_task}:
                task.cancel()
            has_connected.set()

        monkeypatch.setattr(protocol, "connection_made", cancel_other_tasks)
        async with pymongo.AsyncMongoClient("127.0.0.1", port, tlsCAFile=str(certificates / "ca.pem")) as client:
            await client.aconnect()
            await has_connected.wait()

    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as thread:
        listener.settimeout(60)
        of_server.maximum_version = ssl.TLSVersion.TLSv1_2  # with 1.3, the client may go before its last message
        accepted = thread.submit(lambda: of_server.wrap_socket(listener.accept()[0], server_side=True))
        run_blocking(close_after_the_handshake(listener.getsockname()[1]))
        accepted.result().close()
    assert not recwarn.list
