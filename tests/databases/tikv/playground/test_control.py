"""What a playground's process, the program that started it, and its clients send each other."""

from __future__ import annotations

import os
import socket
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.tikv.playground import control
from ycsbpy.databases.tikv.playground.host import PipesToParentProcess
from ycsbpy.databases.tikv.playground.statedir import PlaygroundDir

if TYPE_CHECKING:
    from pathlib import Path

    import pytest


def test_nothing_is_written_after_ready_because_nobody_reads_it() -> None:
    read, write = os.pipe()
    owner = PipesToParentProcess(startup_message_fd=write)
    lines: list[dict[str, Any]] = [{"message": "Start"}, {"ready": {}}, {"message": "tikv-0 quit"}]
    for line in lines:
        owner.send(line)
    os.set_blocking(read, False)  # so that a pipe that is still open is an error
    assert os.read(read, 1000) == b'{"message":"Start"}\n{"ready":{}}\n'
    assert os.read(read, 1000) == b""
    os.close(read)


def test_a_command_may_take_as_long_as_the_playground_needs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    client, owner = socket.socketpair()
    monkeypatch.setattr(control, "_connect", lambda _home: client)
    with owner:
        owner.sendall(b'{"message":"removing"}\n{"ok":"removed"}\n')
        assert control.send_command(PlaygroundDir(tmp_path), "scale-in", {"wait_s": 3600}) == "removed"
    assert client.gettimeout() is None
