"""A scenario's calls fail at once if their connection is reset, whatever the server has sent just before."""

import asyncio
import select
import socket
import struct
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

from ycsbpy._native.channels import (
    NativeRedisConnection,
    NativeSqlConnection,
    PerStatementStats,
    SqlSender,
    SqlStatement,
)
from ycsbpy._native.engine import NonBlockingSocket
from ycsbpy.databases.sql.statements.parsing import SqlStatementCategory
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.ops import Outcome

ERRORS = SimpleNamespace(make_connection_lost_error=lambda name, text, _: StatementError(Outcome.FAILED, name, text))
WARNING = b"SWARNING\0C57P01\0Mterminating connection due to immediate shutdown command\0\0"
SHUTDOWN_NOTICE = b"N" + struct.pack(">I", 4 + len(WARNING)) + WARNING
MYSQL_OK = b"\7\0\0\1\0\0\0\3\0\0\0"


@contextmanager
def connection():
    """Yields the client's socket and descriptor, and a function that sends the server's last bytes and a reset."""
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()) as client:
        server, _ = listener.accept()
        client.setblocking(False)
        fd = client.detach()

    def reset_after(last_bytes):
        server.sendall(last_bytes)
        server.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        server.close()
        poll = select.poll()  # the event loop must find both at once
        poll.register(fd, select.POLLERR | select.POLLHUP)
        assert poll.poll(60_000)

    with server:
        yield NonBlockingSocket(fd), fd, reset_after


async def outcome_without_waiting(call):
    """Give the event loop a few iterations, but no time. Return the call's result, or the name of its error."""

    async def outcome():
        try:
            return await call
        except StatementError as error:
            return error.result.error

    task = asyncio.create_task(outcome())
    for _ in range(20):
        await asyncio.sleep(0)
    task.cancel()
    return task.result() if task.done() else "still waiting"


def send(channel, text):
    statement = SqlStatement(
        text=text,
        id=0,
        effect=SqlStatementCategory.CONTROLS_TRANSACTION,
        parameter_order=(),
        returns_modified_rows=False,
        plain_value=str,
        counts=PerStatementStats(),
    )
    factory = SimpleNamespace(known={}, call_timeout_s=600.0)
    sender = SqlSender(factory)
    sender._channel = channel
    return sender.submit(statement, ())


def sql_channel(wire, fd, codec):
    login = ["s"] if codec == "postgres" else [1 << 20]
    return NativeSqlConnection(wire, fd, "", codec=codec, login=login, max_prepared=0, max_bytes=1 << 20, errors=ERRORS)


@pytest.mark.parametrize(
    ("codec", "last_bytes", "first_outcome"),
    [
        ("postgres", b"", "connection_lost"),
        ("postgres", SHUTDOWN_NOTICE, "connection_lost"),
        ("postgres", SHUTDOWN_NOTICE[:9], "connection_lost"),
        ("mysql", MYSQL_OK[:6], "connection_lost"),
        ("mysql", MYSQL_OK, []),
    ],
    ids=["nothing", "a notice", "half a notice", "half a reply", "a reply"],
)
def test_a_statement_and_the_one_behind_it(codec, last_bytes, first_outcome):
    async def run():
        with connection() as (wire, fd, reset_after):
            channel = sql_channel(wire, fd, codec)
            calls = [send(channel, b"BEGIN"), send(channel, b"SELECT 1")]
            reset_after(last_bytes)
            return [await outcome_without_waiting(call) for call in calls]

    assert run_blocking(run()) == [first_outcome, "connection_lost"]


def test_an_idle_connection_closes_so_that_the_pool_replaces_it():
    async def run():
        with connection() as (wire, fd, reset_after):
            channel = sql_channel(wire, fd, "postgres")
            reset_after(SHUTDOWN_NOTICE)
            for _ in range(20):
                await asyncio.sleep(0)
            return channel.is_open

    assert not run_blocking(run())


@pytest.mark.parametrize(("last_bytes", "first_outcome"), [(b":1\r\n", [1]), (b"$5\r\nab", "connection_lost")])
def test_redis_commands_in_a_pipeline(last_bytes, first_outcome):
    async def run():
        with connection() as (wire, fd, reset_after):
            channel = NativeRedisConnection(wire, fd, "", seconds=600.0, max_bytes=1 << 20, errors=ERRORS)
            calls = [channel.send_commands(b"PING\r\n", 1) for _ in range(2)]
            channel._send_now()
            reset_after(last_bytes)
            return [await outcome_without_waiting(call) for call in calls]

    assert run_blocking(run()) == [first_outcome, "connection_lost"]
