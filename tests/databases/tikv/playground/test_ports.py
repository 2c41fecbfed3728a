"""Each port is given out once. Playgrounds get the same ports as before, and ports of ended processes are free."""

from __future__ import annotations

import json
import socket
from typing import TYPE_CHECKING

import pytest
from processes import reserved_port

from ycsbpy.databases.tikv.playground.ports import PortRegistry, is_port_free
from ycsbpy.errors import ClusterError

if TYPE_CHECKING:
    from pathlib import Path

HOST = "127.0.0.1"


def test_the_next_free_one(tmp_path: Path) -> None:
    book = PortRegistry(tmp_path / "deep" / "ports.json")
    with socket.create_server((HOST, 0)) as taken:
        port = taken.getsockname()[1]
        assert not is_port_free(HOST, port)
        first = book.reserve("a", HOST, port)
        second = PortRegistry(tmp_path / "deep" / "ports.json").reserve("b", HOST, port)
    assert len({port, first, second}) == 3


def test_a_port_that_was_asked_for_is_given_or_refused(tmp_path: Path) -> None:
    book = PortRegistry(tmp_path / "ports.json")
    with reserved_port() as port:
        with socket.create_server((HOST, port)):
            with pytest.raises(ClusterError, match=f"PD cannot listen on {HOST}:{port}: the port is in use"):
                book.reserve("PD", HOST, 1, requested=port)
            with pytest.raises(ClusterError, match="the port of its last start: the port is in use"):
                book.reserve("PD", HOST, 1, previous=port)
        assert book.reserve("PD", HOST, 1, requested=port) == port
        with pytest.raises(ClusterError, match="in use"):
            book.reserve("PD", HOST, 1, previous=port)
        book.release()
        assert book.reserve("PD", HOST, 1, previous=port) == port


def test_entries_of_ended_processes_and_invalid_files(tmp_path: Path) -> None:
    file = tmp_path / "ports.json"
    with reserved_port() as port:
        file.write_text(json.dumps({port: [2**22 + 1, "long ago"]}))
        assert PortRegistry(file).reserve("PD", HOST, 1, requested=port) == port
        file.write_text("[not a book")
        assert PortRegistry(file).reserve("PD", HOST, 1, requested=port) == port


def test_a_book_that_cannot_be_written(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(ClusterError, match="cannot write"):
        PortRegistry(tmp_path / "file" / "ports.json").reserve("PD", HOST, 1)
