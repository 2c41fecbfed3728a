"""A plugin of pytest that blames the right test for a socket or a file that was left open.

Python warns of such an object when the garbage collector finds it, and a warning fails the test that is running.
Without this plugin, that can be any later test of the same process.
"""

import asyncio
import contextlib
import gc
import socket
import traceback

import pytest


@pytest.fixture(autouse=True)
def _garbage(request):
    """Collect a test's garbage before the next test begins."""
    yield
    if request.node.funcargs:  # None after Ctrl-C
        request.node.funcargs.clear()  # pytest would keep the values of the fixtures a little longer
    gc.collect()
    gc.freeze()  # the next collection then visits only the objects of the next test


def pytest_configure():
    with contextlib.suppress(ImportError):
        _close_cancelled_connections_of_pymongo()


def _close_cancelled_connections_of_pymongo():
    """PyMongo leaves a connection open if its client is closed while it connects.

    This can happen in any test with MongoDB, because PyMongo connects in the background. A filter for the warning would
    also hide the sockets that ycsbpy leaves open, so end just this connection.
    """
    from pymongo.asynchronous import pool

    connect = pool._configured_protocol_interface

    async def connect_or_close(*arguments, **options):
        try:
            return await connect(*arguments, **options)
        except asyncio.CancelledError as cancellation:
            for frame, _line in traceback.walk_tb(cancellation.__traceback__):
                if frame.f_globals["__name__"] == "pymongo.pool_shared" and "sock" in frame.f_locals:
                    _end(frame.f_locals["sock"], has_transport=frame.f_code is connect.__code__)
            raise

    pool._configured_protocol_interface = connect_or_close


def _end(connection, *, has_transport):
    if has_transport:  # the transport closes the socket, but with TLS it would first wait for the server's goodbye
        with contextlib.suppress(OSError):
            connection.shutdown(socket.SHUT_RDWR)
    else:
        connection.close()
