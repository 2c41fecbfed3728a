"""A socket that is left open fails the test that opened it, and no other."""

import asyncio
import os
import subprocess
import sys
from pathlib import Path

import pytest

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
