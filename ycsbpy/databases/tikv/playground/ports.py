"""Chooses free ports for the processes of playgrounds, starting from the default ports as TiUP does.

A port is chosen before the process that uses it binds it, so two playgrounds that start together could choose the same
one. To avoid this, all playgrounds of a user record their ports in a small, locked file. Entries of processes that have
ended are ignored.
"""

import contextlib
import fcntl
import json
import os
import socket
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError, UsageError
from ycsbpy.processes import reaper

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

PORT_OFFSET_ENV_VAR = "YCSBPY_PORT_OFFSET"

MAX_PORT_ATTEMPTS = 200
"""How many ports above the default are tried before the system chooses any free port."""


def with_port_offset(port: int) -> int:
    """Return a program's default ``port`` plus ``YCSBPY_PORT_OFFSET``, if that is set.

    With different offsets, several users or test runs on one machine do not use each other's clusters.
    """
    text = os.environ.get(PORT_OFFSET_ENV_VAR) or "0"
    if not text.isdecimal() or port + int(text) > 65535:
        raise UsageError(f'{PORT_OFFSET_ENV_VAR}: "{text}" cannot be added to port {port}')
    return port + int(text)


def is_port_free(host: str, port: int) -> bool:
    """Return whether this process could listen on the port now."""
    try:
        socket.create_server((host, port)).close()
    except OSError, OverflowError:
        return False
    return True


class PortRegistry:
    """Reserves TCP ports in a per-user file, so that local clusters which start at the same time get different
    ports."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._pid = os.getpid()
        self._process_start_time = reaper.start_time(self._pid)

    def reserve(
        self, server_name: str, host: str, default: int, *, requested: int | None = None, previous: int = 0
    ) -> int:
        """Reserve a port for the server named ``server_name``.

        The port is ``requested`` if given, else ``previous`` (the port of the last start), else the first free port
        starting at ``default``. Raises ``ClusterError`` if a requested or previous port is in use.
        """
        fixed = requested or previous
        with self._edit_reserved_ports() as reservations:
            if fixed:
                if fixed in reservations or not is_port_free(host, fixed):
                    why = "" if requested else ", the port of its last start"
                    raise ClusterError(f"{server_name} cannot listen on {host}:{fixed}{why}: the port is in use")
                port = fixed
            else:
                port = self._find_free_port(host, default, reservations)
            reservations[port] = (self._pid, self._process_start_time)
            return port

    def release(self) -> None:
        """Release all ports of this process."""
        with contextlib.suppress(ClusterError), self._edit_reserved_ports() as reservations:
            for port in [
                port for port, owner in reservations.items() if owner == (self._pid, self._process_start_time)
            ]:
                del reservations[port]

    @staticmethod
    def _find_free_port(host: str, default: int, reservations: dict[int, tuple[int, str]]) -> int:
        for port in range(default, min(default + MAX_PORT_ATTEMPTS, 65536)):
            if port not in reservations and is_port_free(host, port):
                return port
        with contextlib.suppress(OSError), socket.create_server((host, 0)) as found:
            return int(found.getsockname()[1])
        raise ClusterError(f"there is no free port on {host}")

    @contextlib.contextmanager
    def _edit_reserved_ports(self) -> Iterator[dict[int, tuple[int, str]]]:
        try:
            self._file.parent.mkdir(parents=True, exist_ok=True, mode=0o700)
            handle = os.open(self._file, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        except OSError as error:
            raise ClusterError(f"cannot write {self._file}: {error.strerror}") from None
        with os.fdopen(handle, "r+") as file:
            fcntl.flock(file, fcntl.LOCK_EX)  # held for milliseconds only
            reservations = _parse_active_reservations(file.read())
            yield reservations
            file.seek(0)
            file.truncate()
            json.dump({str(port): owner for port, owner in reservations.items()}, file)


def _parse_active_reservations(text: str) -> dict[int, tuple[int, str]]:
    """Parse the port reservations, keeping those of running processes. An invalid file counts as empty."""
    reservations: dict[int, tuple[int, str]] = {}
    with contextlib.suppress(ValueError, TypeError, AttributeError):
        for port, (pid, start) in json.loads(text or "{}").items():
            if start and reaper.start_time(pid) == start:
                reservations[int(port)] = (pid, start)
    return reservations
