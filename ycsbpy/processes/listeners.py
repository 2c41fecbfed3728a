"""Finds the sockets that use a TCP port on this machine, without connecting to them. It needs Linux's ``/proc``."""

import random
from contextlib import suppress
from typing import TYPE_CHECKING

from ycsbpy.errors import ClusterError
from ycsbpy.processes.reaper import PROC

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

_PORTS_PER_SERVER = 10
_FIRST_PORTS = range(20_000, 32_000, _PORTS_PER_SERVER)
"""These are below the ports that Linux gives to outgoing connections, so none of those takes one meanwhile."""
_LISTENING_STATE = "0A"


def listener_inodes(port: int) -> set[int]:
    """Return the numbers of the sockets that listen on a port, at any address."""
    return {inode for local, state, inode in _sockets() if local == port and state == _LISTENING_STATE}


def choose_free_port(reserved: Collection[int] = ()) -> int:
    """Return a port that is free, as are the nine after it. Raises ``ClusterError`` if there is none."""
    used = {port - port % _PORTS_PER_SERVER for port, _, _ in _sockets()} | set(reserved)
    if not (free := [port for port in _FIRST_PORTS if port not in used]):
        raise ClusterError(f"no ten ports in a row are free from {_FIRST_PORTS.start} to {_FIRST_PORTS.stop}")
    return random.SystemRandom().choice(free)  # so that sweeps which start together choose different ones


def _sockets() -> Iterator[tuple[int, str, int]]:
    for table in ("tcp", "tcp6"):
        with suppress(FileNotFoundError):  # a system may lack IPv6
            for line in (PROC / "net" / table).read_text().splitlines()[1:]:
                fields = line.split()
                yield int(fields[1].rpartition(":")[2], 16), fields[3], int(fields[9])
