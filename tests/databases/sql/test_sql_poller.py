"""The SQL connections of an event loop share a poller, without disturbing each other or the loop."""

import asyncio
import socket
from contextlib import ExitStack, closing, suppress
from contextvars import ContextVar
from types import SimpleNamespace

import psutil

from ycsbpy._native.channels import NativeSqlConnection, PerStatementStats, SqlSender
from ycsbpy._native.engine import NonBlockingSocket
from ycsbpy.databases.sql.statements.builder import StatementBuilder
from ycsbpy.databases.sql.statements.parsing import MYSQL_SYNTAX
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.ops import Outcome

JOB = ContextVar("JOB", default="")
ERRORS = SimpleNamespace(make_connection_lost_error=lambda name, *_: StatementError(Outcome.FAILED, name, JOB.get()))
OK = b"\7\0\0\1\0\0\0\3\0\0\0"


class Connection:
    """A channel, and the server's end of its socket."""

    def __init__(self):
        client, self.server = socket.socketpair()
        client.setblocking(False)
        self.server.setblocking(False)
        fd = client.detach()
        self.channel = NativeSqlConnection(
            NonBlockingSocket(fd), fd, "", codec="mysql", login=[1000], max_prepared=0, max_bytes=1000, errors=ERRORS
        )
        self.sender = SqlSender(SimpleNamespace(known={}, call_timeout_s=600.0))
        self.sender._channel = self.channel

    async def query(self, response=OK):
        """Send a statement whose response is there at once."""
        with suppress(BlockingIOError):
            self.server.recv(1000)
        self.server.sendall(response)
        statement = StatementBuilder(MYSQL_SYNTAX, PerStatementStats()).build_from_sql("BEGIN")
        return await self.sender.submit(statement, ())

    def close(self):
        self.channel.close()
        self.server.close()


def test_endless_responses_do_not_starve_other_tasks():
    async def run():
        with closing(Connection()) as connection:
            await connection.query()
            other_task = asyncio.create_task(asyncio.sleep(0))
            for _ in range(100_000):
                await connection.query()
                if other_task.done():
                    return True
        return False

    assert run_blocking(run())


def test_a_response_may_close_all_connections_and_open_another():
    async def run():
        errors = []
        asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context))
        descriptors = psutil.Process().num_fds()
        connections = [Connection() for _ in range(3)]

        async def replace_all_after_query(connection):
            await connection.query()
            for each in connections:
                each.close()
            with closing(Connection()) as another:
                return await another.query()

        results = await asyncio.gather(*map(replace_all_after_query, connections), return_exceptions=True)
        assert results.count([]) == 1
        assert [each.result.error for each in results if each] == ["interrupted"] * 2
        assert errors == []
        assert psutil.Process().num_fds() <= descriptors

    run_blocking(run())


def test_an_error_is_handled_in_the_context_of_the_connections_job():
    async def run():
        with ExitStack() as stack:
            queries = []
            for job in ("first", "second"):
                JOB.set(job)
                queries.append(stack.enter_context(closing(Connection())).query(response=OK + OK))
            return [error.result.detail for error in await asyncio.gather(*queries, return_exceptions=True)]

    assert run_blocking(run()) == ["first", "second"]
