"""Cancels statements on the server after the client has stopped waiting for them.

Closing the connection is not enough, because a server does not notice that during a statement. The statement would keep
its locks and connection, and distort this run and the next.

Each database subclasses ``StatementToCancel`` to send a cancel request. ``CallCanceller`` retries that request until
the statement has ended.
"""

import asyncio
import itertools
import os
import random
import socket
from abc import ABC, abstractmethod
from collections import defaultdict
from contextlib import closing
from typing import ClassVar

from ycsbpy.measure.problems import Problem, ProblemKind, make_problem
from ycsbpy.wording import format_count

_MAX_CONCURRENT_CANCELS = 8
"""The maximum number of concurrent cancel attempts per server."""
_MAX_CANCEL_ATTEMPTS = 20
"""The maximum number of cancel requests for one statement. Only requests that reach a server count. Several may be
needed, because a load balancer can send a request to the wrong server."""
_ATTEMPT_TIMEOUT_S = 5.0
_INITIAL_BACKOFF_S, _MAX_BACKOFF_S = 0.05, 0.5
_MIN_CANCEL_RETRY_DELAY_S = 0.005
_PENDING_CANCELS_TIMEOUT_S = 3.0
"""How long to wait for the server to cancel abandoned statements. The timer restarts each time a cancellation
finishes."""


class CannotCancelError(Exception):
    """The call cannot be cancelled, and retrying would not help. The message gives the reason."""


class StatementToCancel(ABC):
    """A statement or transaction that the client has stopped waiting for, but that may still run on the server."""

    manual_kill_advice: ClassVar[str]
    """Instructions for the user to find and kill the call manually."""
    server_label: str
    """The server's label, such as ``mysql at 127.0.0.1:3306``."""
    cancel_failure_reason = "the server has not confirmed its end"
    is_server_gone = False
    """Whether the address no longer leads to the statement's server, as when that has died behind a proxy."""

    @abstractmethod
    async def cancel(self) -> bool:
        """Try once to cancel the call, and return whether it is known to have ended.

        An implementation must never affect other clients, even if the address now leads to another server. It raises:

        - ``CannotCancelError`` if further attempts are pointless;
        - ``ConnectionRefusedError`` if the server is gone;
        - any other exception if the server was not reached, so that the caller tries again.
        """

    async def wait_until_statement_ends(self) -> None:
        """Wait for the server to signal that the statement has ended. The caller applies a timeout.

        Override this if the server sends such a signal. By default, it simply waits until that timeout.
        """
        await asyncio.Event().wait()

    def close(self) -> None:  # noqa: B027  optional
        """Release the resources held for cancel attempts."""


class CallCanceller:
    """Cancels, in the background, the statements that a driver has stopped waiting for. It retries while a server does
    not respond."""

    def __init__(self) -> None:
        self._pending: dict[StatementToCancel, asyncio.Task[None]] = {}
        self._backoff_timers: dict[StatementToCancel, asyncio.Timeout] = {}
        """The backoff timer of each call that is waiting for its next cancel attempt."""
        self._ended_count = self._failed_count = 0
        self._last_failed: StatementToCancel | None = None
        self._server_semaphores: defaultdict[str, asyncio.Semaphore] = defaultdict(
            lambda: asyncio.Semaphore(_MAX_CONCURRENT_CANCELS)
        )

    def add(self, call: StatementToCancel) -> None:
        if call not in self._pending:
            self._pending[call] = asyncio.get_running_loop().create_task(self._run_cancellation(call))

    async def wait_for_cancellations(self) -> Problem | None:
        """Wait until all pending statements are cancelled. Give up if no cancellation finishes for 3 s.

        Return a warning about any statements that could not be cancelled since this method last ran.
        """
        try:
            while self._pending:
                ended, _ = await asyncio.wait(
                    self._pending.values(), timeout=_PENDING_CANCELS_TIMEOUT_S, return_when=asyncio.FIRST_COMPLETED
                )
                if not ended:
                    break
        finally:
            await self._stop_pending_cancels()
        count, example, self._failed_count, self._last_failed = self._failed_count, self._last_failed, 0, None
        if example is None:
            return None
        if example.is_server_gone:
            text = (
                f"{example.server_label} no longer leads to the server of {format_count(count, 'abandoned call')}; "
                "that matters only if this server is still running"
            )
            return make_problem(ProblemKind.NOT_CANCELLED, text)
        what = (
            f"{format_count(count, 'call')} that ycsbpy has given up may still run, "
            f"or hold locks, on {example.server_label}"
        )
        return make_problem(
            ProblemKind.NOT_CANCELLED, f"{what}: {example.cancel_failure_reason}; {example.manual_kill_advice}"
        )

    async def _stop_pending_cancels(self) -> None:
        pending, self._pending = self._pending, {}
        for call, task in pending.items():
            task.cancel()
            self._record_failure(call)
        try:
            await asyncio.gather(*pending.values(), return_exceptions=True)
        finally:
            for call in pending:  # a task that has not begun closes nothing
                call.close()

    def _record_failure(self, call: StatementToCancel) -> None:
        self._failed_count += 1
        if self._last_failed is None or not call.is_server_gone:
            self._last_failed = call

    async def _run_cancellation(self, call: StatementToCancel) -> None:
        with closing(call):
            try:
                has_ended = await self._cancel_repeatedly(call)
            except ConnectionRefusedError:
                has_ended = True
            except CannotCancelError as error:
                has_ended, call.cancel_failure_reason = False, str(error)
        if self._pending.pop(call, None) is None:
            return
        if has_ended:
            self._ended_count += 1
            self._shorten_retry_delays()
        else:
            self._record_failure(call)

    def _shorten_retry_delays(self) -> None:
        """Make the oldest pending cancel requests retry almost at once.

        Call this when a statement has ended. A connection pooler then starts its next queued statement, and only a
        running statement can be cancelled.
        """
        soon = asyncio.get_running_loop().time() + _MIN_CANCEL_RETRY_DELAY_S
        for call in itertools.islice(self._pending, _MAX_CONCURRENT_CANCELS):
            pause = self._backoff_timers.pop(call, None)
            if pause is not None and not pause.expired():
                pause.reschedule(soon)

    async def _cancel_repeatedly(self, call: StatementToCancel) -> bool:
        attempts, seconds = 0, _INITIAL_BACKOFF_S
        while attempts < _MAX_CANCEL_ATTEMPTS:
            ended_before = self._ended_count
            # The attempt count restarts whenever another statement ends: this statement may be queued behind it in a
            # pooler, where cancelling has no effect. Without jitter, a round-robin balancer would send each retry to
            # the same wrong server.
            pause_s = seconds * random.uniform(0.5, 1.5)  # noqa: S311  not for secrets
            if await self._cancel_when_reachable(call) or await self._wait_for_call_end(call, pause_s):
                return True
            attempts = attempts + 1 if self._ended_count == ended_before else 0
            is_next = attempts == 0 and call in itertools.islice(self._pending, _MAX_CONCURRENT_CANCELS)
            seconds = _INITIAL_BACKOFF_S if is_next else min(2 * seconds, _MAX_BACKOFF_S)
        return False

    async def _wait_for_call_end(self, call: StatementToCancel, seconds: float) -> bool:
        try:
            async with asyncio.timeout(seconds) as self._backoff_timers[call]:
                await call.wait_until_statement_ends()
        except TimeoutError:
            return False
        finally:
            self._backoff_timers.pop(call, None)
        return True

    async def _cancel_when_reachable(self, call: StatementToCancel) -> bool:
        """Retry until one cancel request reaches the server, and return whether the statement has ended.

        Only a few requests per server may be in progress or waiting to retry, to avoid flooding an overloaded server.
        """
        call.cancel_failure_reason = "it does not respond"
        while call in self._pending:  # a library can swallow the cancellation of this task
            async with self._server_semaphores[call.server_label]:
                try:
                    async with asyncio.timeout(_ATTEMPT_TIMEOUT_S):
                        has_ended = await call.cancel()
                except CannotCancelError, ConnectionRefusedError:
                    raise
                except Exception as error:  # noqa: BLE001  each library has its own
                    call.is_server_gone = isinstance(error, ConnectionResetError | EOFError)
                    call.cancel_failure_reason = " ".join(str(error).split()) or "it does not respond"
                    await asyncio.sleep(_MAX_BACKOFF_S)
                else:
                    call.cancel_failure_reason = StatementToCancel.cancel_failure_reason
                    return has_ended
        raise asyncio.CancelledError


def duplicate_socket(fd: int) -> socket.socket | None:
    """Duplicate a socket, to keep its connection open after the owner closes it. Return ``None`` if file descriptors
    run out."""
    try:
        return socket.socket(fileno=os.dup(fd))
    except OSError:
        return None
