"""Decides when to reconnect after an error such as "read only", for both Python and the native engine.

After a failover, a load balancer or DNS sends new connections to the new primary, while old connections stay with a
server that rejects writes. Such an error therefore starts a reconnect round: each connection to that address is
reopened once its calls have completed. The rejected call is not retried. If the errors continue, the pause between
rounds grows, so a server that stays read-only gets few logins. During a pause, single connections ask whether the
address leads to a primary again, which ends the pause.
"""

import asyncio
import threading
from contextlib import suppress
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.drivers.connection_log import current_connection_log

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from ycsbpy.ops import Result

_MIN_RECONNECT_COOLDOWN_S, _MAX_RECONNECT_COOLDOWN_S = 0.25, 4.0
_CHECK_INTERVAL_S, _CHECK_TIMEOUT_S = 0.2, 2.0


class _SuspectedFailover(NamedTuple):
    sequence_number: int
    detected_at_s: float
    reconnect_cooldown_s: float
    has_new_primary: bool = False


class ReconnectTracker:
    """Decides which connections must be reopened after a suspected failover. All connections of a driver share one
    tracker.

    A failover is suspected when a server returns one of ``failover_errors``, which are error names or whole messages.
    Servers are identified by labels such as ``redis at 127.0.0.1:6379``. ``reaches_primary`` opens one connection, and
    returns whether its server accepts writes.
    """

    def __init__(
        self,
        failover_errors: Iterable[str] = (),
        clock: Callable[[], float] = monotonic,
        *,
        reaches_primary: Callable[[], Awaitable[bool]] | None = None,
    ) -> None:
        self.rounds = 0
        """The number of reconnect rounds started, over all servers. Each new connection is tagged with this number."""
        self._failover_errors = frozenset(failover_errors)
        self._clock = clock
        self._last_rounds: dict[str, _SuspectedFailover] = {}
        self._lock = threading.Lock()
        self._reaches_primary = reaches_primary
        self._check: asyncio.Task[None] | None = None
        self._next_check_s = 0.0

    def is_failover_error(self, rejection: Result) -> bool:
        return rejection.error in self._failover_errors or rejection.detail in self._failover_errors

    def record_failover_error(self, server: str, message: str) -> None:
        """Mark all connections to a server for reopening after a failover error, such as "read only".

        Nothing happens if they were marked very recently. This method is not thread-safe, so call it on the event loop.
        """
        if self.try_mark_for_reconnect(server):
            current_connection_log().record_failover_reconnect(server, message)
        else:
            self.look_for_primary(server)

    def look_for_primary(self, server: str) -> None:
        """Check in the background whether a server's cooldown can end early. Call it on the event loop."""
        now_s, last = self._clock(), self._last_rounds[server]
        is_due = now_s >= max(self._next_check_s, last.detected_at_s + _CHECK_INTERVAL_S)
        is_long = last.reconnect_cooldown_s > _MIN_RECONNECT_COOLDOWN_S
        if self._reaches_primary and is_due and is_long and (self._check is None or self._check.done()):
            self._next_check_s = now_s + _CHECK_INTERVAL_S
            self._check = asyncio.create_task(self._end_cooldowns_if(self._reaches_primary))

    async def _end_cooldowns_if(self, reaches_primary: Callable[[], Awaitable[bool]]) -> None:
        with suppress(Exception):  # each library has its own, and the next round comes anyway
            if await asyncio.wait_for(reaches_primary(), _CHECK_TIMEOUT_S):
                self._next_check_s = self._clock() + _MAX_RECONNECT_COOLDOWN_S  # a proxy's answer may be wrong
                with self._lock:
                    for server, last in self._last_rounds.items():
                        self._last_rounds[server] = last._replace(has_new_primary=True)

    def try_mark_for_reconnect(self, server: str) -> bool:
        """Mark all current connections to a server for reopening, and return whether they were marked.

        Reconnects are rate-limited: nothing is marked during the cooldown after the previous reconnect. Thread-safe.
        """
        with self._lock:
            now_s, last, pause_s = self._clock(), self._last_rounds.get(server), _MIN_RECONNECT_COOLDOWN_S
            if last is not None and not last.has_new_primary and now_s < last.detected_at_s + last.reconnect_cooldown_s:
                return False
            if last is not None and now_s < last.detected_at_s + 2 * _MAX_RECONNECT_COOLDOWN_S:
                pause_s = min(2 * last.reconnect_cooldown_s, _MAX_RECONNECT_COOLDOWN_S)
            self._last_rounds[server] = _SuspectedFailover(self.rounds + 1, now_s, pause_s)
            self.rounds += 1
        return True

    def needs_reconnect(self, server: str, failover_count_at_connect: int) -> bool:
        """Return whether a connection must be reopened, because it predates the last suspected failover of its server.

        ``failover_count_at_connect`` is the number of suspected failovers (``self.rounds``), saved just before the
        connection was opened.
        """
        last = self._last_rounds.get(server)
        return last is not None and last.sequence_number > failover_count_at_connect
