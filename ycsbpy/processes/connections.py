"""Cuts the TCP connections of another process, as a failing network does."""

import ctypes
import errno
import os
import socket
import sys
from pathlib import Path

from ycsbpy.errors import NotSupportedError

_LIBC = ctypes.CDLL(None, use_errno=True)
_PIDFD_OPEN, _PIDFD_GETFD = 434, 438
"""Linux's system call numbers for ``pidfd_open`` and ``pidfd_getfd``, on all processors. Python does not wrap
``pidfd_getfd``, and many of its builds lack ``pidfd_open``."""


def cut_connections(pid: int) -> int:
    """Shut down all TCP connections of a process, in both directions, and return their number. Sockets that listen stay
    open, so new connections are possible at once.

    Raises ``NotSupportedError`` if the system does not allow it. It needs Linux 5.6, and the right to debug the
    process.
    """
    if sys.platform != "linux":
        raise NotSupportedError("only Linux can do this")
    try:
        process = _system_call(_PIDFD_OPEN, pid, 0)
        try:
            return sum(_shut_down_connection(copy) for copy in _duplicate_fds_of_process(process, pid))
        finally:
            os.close(process)
    except OSError as error:
        raise NotSupportedError(f"the system does not allow it: {error.strerror}") from error


def _system_call(number: int, *arguments: int) -> int:
    result: int = _LIBC.syscall(number, *arguments)
    if result < 0:
        code = ctypes.get_errno()
        raise OSError(code, os.strerror(code))
    return result


def _duplicate_fds_of_process(pidfd: int, pid: int) -> list[int]:
    """Copy all file descriptors of a process."""
    copies = []
    for number in list(Path(f"/proc/{pid}/fd").iterdir()):
        try:
            copies.append(_system_call(_PIDFD_GETFD, pidfd, int(number.name), 0))
        except OSError as error:
            if error.errno != errno.EBADF:  # otherwise the process has closed this one meanwhile
                raise
    return copies


def _shut_down_connection(descriptor: int) -> bool:
    """Shut down a TCP connection and close its descriptor. Return False if the descriptor is not a TCP connection."""
    try:
        connection = socket.socket(fileno=descriptor)
    except OSError:
        os.close(descriptor)
        return False
    with connection:
        try:
            if connection.family in (socket.AF_INET, socket.AF_INET6) and connection.getpeername():
                connection.shutdown(socket.SHUT_RDWR)
                return True
        except OSError:  # it listens, or its peer has closed it
            pass
        return False
