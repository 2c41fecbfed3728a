"""Connections of another process are cut, and its listening socket stays open."""

from __future__ import annotations

import socket
import subprocess
import sys

import pytest

from ycsbpy.errors import NotSupportedError
from ycsbpy.processes.connections import cut_connections

ECHO = """
import socket
with socket.create_server(("127.0.0.1", 0)) as server:
    print(server.getsockname()[1], flush=True)
    while True:
        with server.accept()[0] as client:
            while received := client.recv(100):
                client.sendall(received)
"""


def test_connections_are_cut_and_new_ones_are_accepted(monkeypatch) -> None:
    monkeypatch.delattr("os.pidfd_open", raising=False)  # as in conda's Python
    with subprocess.Popen([sys.executable, "-c", ECHO], stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout is not None
            address = ("127.0.0.1", int(server.stdout.readline()))
            for _ in range(2):
                with socket.create_connection(address, timeout=20) as client:
                    client.sendall(b"x")
                    assert client.recv(1) == b"x"
                    try:
                        assert cut_connections(server.pid) == 1
                    except NotSupportedError as error:
                        if sys.platform == "linux" and "does not allow" not in str(error):
                            raise
                        pytest.skip(str(error))
                    assert client.recv(1) == b""
        finally:
            server.kill()


def test_another_process_is_needed() -> None:
    with pytest.raises(NotSupportedError):
        cut_connections(2**22 + 1)  # no process has this number
