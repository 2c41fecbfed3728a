"""Runs database calls with a timeout on a working connection, and classifies their failures.

=========================================================  ==========  ====================
What happened                                              A read      A write
=========================================================  ==========  ====================
No connection before the timeout, so nothing was sent      ``FAILED``  ``FAILED``
The server responded with an error                         ``FAILED``  depends on the error
The connection was lost, or the response timed out         ``FAILED``  ``UNKNOWN``
The client raised an exception that is not an I/O error    ``FAILED``  ``UNKNOWN``
=========================================================  ==========  ====================

Nothing is sent twice. While the server is down, a call keeps trying to connect until its timeout. After an error such
as "read only", later calls get new connections (``reconnects.py``). A call without a response is cancelled on the
server (``cancellations.py``).
"""

import asyncio
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING, Any

from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.errors import ClusterError, YcsbpyError
from ycsbpy.ops import Outcome, Result, error_name_for_exception

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from ycsbpy.databases.common.connections import ConnectionSource, Connector


READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE = Outcome.FAILED, Outcome.UNKNOWN
"""The outcome of a read and of a write whose response is lost."""

_INITIAL_BACKOFF_S, _MAX_BACKOFF_S = 0.01, 0.35


class _RejectedDuringFailoverError(DatabaseCallError):
    """The server rejected a call with an error such as "read only", so the call was not applied."""


async def take_connection[ConnectionT](connections: ConnectionSource[ConnectionT], seconds: float) -> ConnectionT:
    """Acquire a connection, retrying while the server is down. Raises ``ClusterError`` after ``seconds``."""
    pause, reason = _INITIAL_BACKOFF_S, f"no connection within {seconds:g} s"
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            while True:
                try:
                    return await connections.take()
                except ClusterError as error:
                    current_connection_log().record_failed_connect(connections.connector.server_label, error)
                    reason = str(error)
                await asyncio.sleep(pause)
                pause = min(2 * pause, _MAX_BACKOFF_S)
    raise ClusterError(reason)


def _is_connection_loss[ConnectionT](
    connector: Connector[ConnectionT], connection: ConnectionT, error: Exception
) -> bool:
    # Libraries raise all sorts of exceptions when they use a connection that has just broken.
    return isinstance(error, (OSError, EOFError, *connector.connection_errors)) or not connector.is_open(connection)


class DatabaseCallRunner:
    """Runs one driver's calls with a timeout, on one event loop.

    The callback ``classify_error`` takes an exception from the client library, and returns:

    - a ``FAILED`` result if the server rejected the call;
    - an ``UNKNOWN`` result if the server reported an error after which a write may have been applied;
    - ``None`` for any other exception, after which the connection is closed.

    All calls have the same timeout, so they expire in starting order, and one timer for the oldest call is enough.
    """

    def __init__(self, seconds: float, classify_error: Callable[[Exception], Result | None]) -> None:
        self.timeout_s = seconds
        self._classify_error = classify_error
        self._start_times: dict[asyncio.Task[Any], float] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._connect_errors: dict[ConnectionSource[Any], str] = {}

    async def run[ConnectionT, T](
        self,
        connections: ConnectionSource[ConnectionT],
        outcome_if_lost: Outcome,
        work: Callable[..., Awaitable[T]],
        *arguments: Any,
    ) -> T | Result:
        """Run one database call, ``work(connection, *arguments)``, with the timeout. Return the call's value, or a
        ``Result`` if the call fails.

        ``outcome_if_lost`` is the outcome to report if the response never arrives: ``FAILED`` for a read, or
        ``UNKNOWN`` for a write. Calls cannot be nested, so ``work`` must not call ``run``.
        """
        task = asyncio.current_task()
        assert task is not None
        self._start_times[task] = monotonic()
        if self._timer is None:
            self._timer = task.get_loop().call_later(self.timeout_s, self._cancel_expired_calls)
        connection = connections.take_idle()
        try:
            if connection is None:
                connection = await self._acquire_connection(connections, task)
            response = await work(connection, *arguments)
        except asyncio.CancelledError:
            if connection is not None:
                has_timed_out = task not in self._start_times
                if has_timed_out:
                    current_connection_log().record_timeout(connection)
                connections.cancel_and_discard(connection, is_lost=has_timed_out)
            if task in self._start_times or task.uncancel():  # cancelled from outside, not by the timeout
                raise
            return self._timeout_result(connections, outcome_if_lost, was_sent=connection is not None)
        except Exception as error:
            if connection is None:
                raise
            if task not in self._start_times:  # the library has turned the cancellation into an error
                task.uncancel()
                current_connection_log().record_timeout(connection)
                connections.cancel_and_discard(connection)
                return self._timeout_result(connections, outcome_if_lost, was_sent=True)
            return self._handle_failure(connections, connection, error, outcome_if_lost)
        else:
            if task not in self._start_times:  # the response came at the last moment
                task.uncancel()
            connections.give_back(connection)
            return response
        finally:
            self._start_times.pop(task, None)

    async def run_admin_call[ConnectionT, T](
        self,
        connections: ConnectionSource[ConnectionT],
        work: Callable[..., Awaitable[T]],
        *arguments: Any,
        seconds: float = 0.0,
    ) -> T:
        """Run an administrative call, such as a catalog query, and raise ``ClusterError`` if it fails.

        The call is ``work(connection, *arguments)``. A ``YcsbpyError`` that it raises propagates unchanged. ``seconds``
        overrides the timeout.

        A failure to connect is not retried. An error that indicates a failover, such as "read only", is retried once on
        a new connection.
        """
        try:
            return await self._attempt_admin_call(connections, work, arguments, seconds or self.timeout_s)
        except _RejectedDuringFailoverError:
            return await self._attempt_admin_call(connections, work, arguments, seconds or self.timeout_s)

    async def _attempt_admin_call[ConnectionT, T](
        self,
        connections: ConnectionSource[ConnectionT],
        work: Callable[..., Awaitable[T]],
        arguments: Sequence[Any],
        seconds: float,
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
            current_connection_log().record_timeout(connection)
            raise ClusterError(f"{server_label}: no response within {seconds:g} s") from None
        except Exception as error:
            rejection = self._classify_error(error)
            if (
                connection is not None
                and rejection is not None
                and connector.reconnect_tracker.is_failover_error(rejection)
            ):
                connector.reconnect_tracker.record_failover_error(server_label, rejection.detail)
                connections.close_after_failover(connection)
                connection = None
                kind = _RejectedDuringFailoverError if rejection.outcome is Outcome.FAILED else DatabaseCallError
                raise kind(f"{server_label}: {rejection.detail}", rejection.error) from error
            is_usable = rejection is not None
            is_lost = connection is not None and _is_connection_loss(connector, connection, error)
            text = f"{server_label}: {(rejection and rejection.detail) or one_line_message(error)}"
            raise DatabaseCallError(text, rejection.error if rejection else "") from error
        finally:
            if connection is not None and is_usable:
                connections.give_back(connection)
            elif connection is not None:
                connections.cancel_and_discard(connection, is_lost=is_lost)
        return response

    def close(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    async def _acquire_connection[ConnectionT](
        self, connections: ConnectionSource[ConnectionT], task: asyncio.Task[Any]
    ) -> ConnectionT:
        """Acquire a connection, retrying until the task is cancelled.

        A client library can swallow a cancellation while it connects. This method detects that case, and raises
        ``CancelledError`` itself.
        """
        pause, cancellations = _INITIAL_BACKOFF_S, task.cancelling()
        while task.cancelling() == cancellations:
            try:
                connection = await connections.take()
            except ClusterError as error:
                current_connection_log().record_failed_connect(connections.connector.server_label, error)
                self._connect_errors[connections] = str(error)
                await asyncio.sleep(pause)
                pause = min(2 * pause, _MAX_BACKOFF_S)
            else:
                self._connect_errors.pop(connections, None)
                if task.cancelling() == cancellations:
                    return connection
                connections.give_back(connection)
        raise asyncio.CancelledError

    def _handle_failure[ConnectionT](
        self,
        connections: ConnectionSource[ConnectionT],
        connection: ConnectionT,
        error: Exception,
        outcome_if_lost: Outcome,
    ) -> Result:
        rejection, connector = self._classify_error(error), connections.connector
        if rejection is None:
            is_lost = _is_connection_loss(connector, connection, error)
            connections.cancel_and_discard(connection, is_lost=is_lost)
            name = "connection_lost" if is_lost else error_name_for_exception(type(error).__name__)
            return Result(outcome_if_lost, error=name, detail=one_line_message(error))
        if connector.reconnect_tracker.is_failover_error(rejection):
            connector.reconnect_tracker.record_failover_error(connector.server_label_of(connection), rejection.detail)
        connections.give_back(connection)
        return rejection._replace(outcome=min(rejection.outcome, outcome_if_lost))

    def _timeout_result[ConnectionT](
        self, connections: ConnectionSource[ConnectionT], outcome_if_lost: Outcome, *, was_sent: bool
    ) -> Result:
        if was_sent:
            return Result(outcome_if_lost, error="timeout", detail=f"no response within {self.timeout_s:g} s")
        detail = self._connect_errors.get(connections) or f"no connection within {self.timeout_s:g} s"
        return Result(Outcome.FAILED, error="no_connection", detail=detail)

    def _cancel_expired_calls(self) -> None:
        self._timer = None
        now = monotonic()
        for task, begun in list(self._start_times.items()):
            left = begun + self.timeout_s - now
            if left > 0:
                self._timer = task.get_loop().call_later(max(left, 0.001), self._cancel_expired_calls)
                return
            del self._start_times[task]
            task.cancel()
