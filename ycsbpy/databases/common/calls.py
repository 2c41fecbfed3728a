"""Runs database calls with a timeout on a working connection, and classifies their failures.

=========================================================  ==========  ====================
What happened                                              A read      A write
=========================================================  ==========  ====================
No connection before the timeout, so nothing was sent      ``FAILED``  ``FAILED``
The server responded with an error                         ``FAILED``  depends on the error
The connection was lost, or the response timed out         ``FAILED``  ``UNKNOWN``
=========================================================  ==========  ====================

Nothing is sent twice. While the server is down, a call keeps trying to connect until its timeout. After an error such
as "read only", later calls get new connections (``renewals.py``). A call without a response is cancelled on the server
(``cancellations.py``).
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING, Any, TypeVar

from ycsbpy.databases.common.connections import one_line
from ycsbpy.errors import ClusterError, YcsbpyError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from ycsbpy.databases.common.connections import Connections

__all__ = ["READS", "WRITES", "Calls", "take_connection"]

C = TypeVar("C")
T = TypeVar("T")

READS, WRITES = Outcome.FAILED, Outcome.UNKNOWN
"""The outcome of a read and of a write whose response is lost."""

_FIRST_PAUSE_S, _MAX_BACKOFF_S = 0.01, 0.5


class _WrongServerError(ClusterError):
    """The server rejected a call with an error such as "read only", so the call was not applied."""


async def take_connection(connections: Connections[C], seconds: float) -> C:
    """Acquire a connection, retrying while the server is down. Raises ``ClusterError`` after ``seconds``."""
    pause, reason = _FIRST_PAUSE_S, f"no connection within {seconds:g} s"
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            while True:
                try:
                    return await connections.take()
                except ClusterError as error:
                    reason = str(error)
                await asyncio.sleep(pause)
                pause = min(2 * pause, _MAX_BACKOFF_S)
    raise ClusterError(reason)


class Calls:
    """Runs one driver's calls with a timeout, on one event loop.

    The constructor's callback classifies a library exception. If the connection is still usable, as after an error
    response, it returns the result for a write: ``FAILED``, or ``UNKNOWN`` if the server itself is unsure. Otherwise it
    returns ``None``.

    All calls have the same timeout, so they expire in starting order, and one timer for the oldest call is enough.
    """

    def __init__(self, seconds: float, classify_error: Callable[[Exception], Result | None]) -> None:
        self.seconds = seconds
        self._classify_error = classify_error
        self._begun: dict[asyncio.Task[Any], float] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._why_unconnected: dict[Connections[Any], str] = {}

    async def run(
        self, connections: Connections[C], if_lost: Outcome, work: Callable[..., Awaitable[T]], *arguments: Any
    ) -> T | Result:
        """Return ``await work(connection, *arguments)``, or the ``Result`` of its failure. ``if_lost`` is ``READS`` or
        ``WRITES``. ``work`` must not call ``run``."""
        task = asyncio.current_task()
        assert task is not None
        self._begun[task] = monotonic()
        if self._timer is None:
            self._timer = task.get_loop().call_later(self.seconds, self._expire)
        connection = connections.take_idle()
        try:
            if connection is None:
                connection = await self._connection(connections, task)
            response = await work(connection, *arguments)
        except asyncio.CancelledError:
            if connection is not None:
                connections.give_up(connection, is_lost=task not in self._begun)
            if task in self._begun or task.uncancel():  # cancelled from outside, not by the timeout
                raise
            return self._too_late(connections, if_lost, was_sent=connection is not None)
        except Exception as error:
            if connection is None:
                raise
            if task not in self._begun:  # the library has turned the cancellation into an error
                task.uncancel()
                connections.give_up(connection)
                return self._too_late(connections, if_lost, was_sent=True)
            return self._failure(connections, connection, error, if_lost)
        else:
            if task not in self._begun:  # the response came at the last moment
                task.uncancel()
            connections.give_back(connection)
            return response
        finally:
            self._begun.pop(task, None)

    async def run_admin(
        self, connections: Connections[C], work: Callable[..., Awaitable[T]], *arguments: Any, seconds: float = 0.0
    ) -> T:
        """Run an administrative call, such as a catalog query, and raise ``ClusterError`` if it fails.

        Unlike ``run``, this tries only once to connect. ``seconds`` overrides the timeout. ``work`` may raise ycsbpy's
        own errors. After a rejection such as "read only", the call is retried once on a new connection.
        """
        try:
            return await self._run_admin_once(connections, work, arguments, seconds or self.seconds)
        except _WrongServerError:
            return await self._run_admin_once(connections, work, arguments, seconds or self.seconds)

    async def _run_admin_once(
        self, connections: Connections[C], work: Callable[..., Awaitable[T]], arguments: Sequence[Any], seconds: float
    ) -> T:
        connector = connections.connector
        server_label, connection, is_usable, is_lost = connector.server_label, None, False, True
        try:
            async with asyncio.timeout(seconds):
                connection = await connections.take()
                server_label = connector.server_label_of(connection)
                response = await work(connection, *arguments)
            is_usable = True
        except YcsbpyError:
            is_usable = True
            raise
        except asyncio.CancelledError:
            is_lost = False
            raise
        except TimeoutError:
            raise ClusterError(f"{server_label}: no response within {seconds:g} s") from None
        except Exception as error:
            rejection = self._classify_error(error)
            if connection is not None and rejection is not None and connector.renewals.is_sign(rejection):
                connector.renewals.record_failover_error(server_label, rejection.detail)
                connections.retire(connection)
                connection = None
                kind = _WrongServerError if rejection.outcome is Outcome.FAILED else ClusterError
                raise kind(f"{server_label}: {rejection.detail}") from error
            is_usable = rejection is not None
            raise ClusterError(f"{server_label}: {(rejection and rejection.detail) or one_line(error)}") from error
        finally:
            if connection is not None and is_usable:
                connections.give_back(connection)
            elif connection is not None:
                connections.give_up(connection, is_lost=is_lost)
        return response

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    async def _connection(self, connections: Connections[C], task: asyncio.Task[Any]) -> C:
        """Acquire a connection, retrying until the task is cancelled.

        Libraries connect with ``wait_for``, which can swallow a cancellation in Python 3.11, so it is raised again
        here.
        """
        pause, cancellations = _FIRST_PAUSE_S, task.cancelling()
        while task.cancelling() == cancellations:
            try:
                connection = await connections.take()
            except ClusterError as error:
                self._why_unconnected[connections] = str(error)
                await asyncio.sleep(pause)
                pause = min(2 * pause, _MAX_BACKOFF_S)
            else:
                self._why_unconnected.pop(connections, None)
                if task.cancelling() == cancellations:
                    return connection
                connections.give_back(connection)
        raise asyncio.CancelledError

    def _failure(self, connections: Connections[C], connection: C, error: Exception, if_lost: Outcome) -> Result:
        rejection = self._classify_error(error)
        if rejection is None:
            connections.give_up(connection)
            return Result(if_lost, error="connection_lost", detail=one_line(error))
        connector = connections.connector
        if connector.renewals.is_sign(rejection):
            connector.renewals.record_failover_error(connector.server_label_of(connection), rejection.detail)
        connections.give_back(connection)
        return rejection._replace(outcome=min(rejection.outcome, if_lost))

    def _too_late(self, connections: Connections[C], if_lost: Outcome, *, was_sent: bool) -> Result:
        if was_sent:
            return Result(if_lost, error="timeout", detail=f"no response within {self.seconds:g} s")
        detail = self._why_unconnected.get(connections) or f"no connection within {self.seconds:g} s"
        return Result(Outcome.FAILED, error="no_connection", detail=detail)

    def _expire(self) -> None:
        self._timer = None
        now = monotonic()
        for task, begun in list(self._begun.items()):
            left = begun + self.seconds - now
            if left > 0:
                self._timer = task.get_loop().call_later(max(left, 0.001), self._expire)
                return
            del self._begun[task]
            task.cancel()
