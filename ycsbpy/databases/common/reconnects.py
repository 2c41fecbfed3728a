"""Decides when to reconnect after an error such as "read only", for both Python and the native engine.

After a failover, a load balancer or DNS sends new connections to the new primary, while old connections stay with a
server that rejects writes. Such an error therefore starts a reconnect round: each connection to that address is
reopened once its calls have completed. The rejected call is not retried. If the errors continue, the pause between
rounds grows, so a server that stays read-only gets few logins.
"""

from __future__ import annotations

import threading
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.drivers.connection_log import current_connection_log

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ycsbpy.ops import Result

__all__ = ["ReconnectTracker"]

_MIN_RECONNECT_COOLDOWN_S, _MAX_RECONNECT_COOLDOWN_S = 0.25, 4.0


class _SuspectedFailover(NamedTuple):
    sequence_number: int
    detected_at_s: float
    reconnect_cooldown_s: float


class ReconnectTracker:
    """Decides which connections must be reopened after a suspected failover. All connections of a driver share one
    tracker.

    A failover is suspected when a server returns one of ``failover_errors``, which are error names or whole messages.
    Servers are identified by labels such as ``redis at 127.0.0.1:6379``.
    """

    def __init__(self, failover_errors: Iterable[str] = (), clock: Callable[[], float] = monotonic) -> None:
        self.rounds = 0
        """The number of reconnect rounds started, over all servers. Each new connection is tagged with this number."""
        self._failover_errors = frozenset(failover_errors)
        self._clock = clock
        self._last_rounds: dict[str, _SuspectedFailover] = {}
        self._lock = threading.Lock()

    def is_failover_error(self, rejection: Result) -> bool:
        return rejection.error in self._failover_errors or rejection.detail in self._failover_errors

    def record_failover_error(self, server: str, message: str) -> None:
        """Mark all connections to a server for reopening after a failover error, such as "read only".

        Nothing happens if they were marked very recently. This method is not thread-safe, so call it on the event loop.
        """
        if self.try_mark_for_reconnect(server):
            current_connection_log().record_failover_reconnect(server, message)

    def try_mark_for_reconnect(self, server: str) -> bool:
        """Mark all current connections to a server for reopening, and return whether they were marked.

        Reconnects are rate-limited: nothing is marked during the cooldown after the previous reconnect. Thread-safe.
        """
        with self._lock:
            now_s, last, pause_s = self._clock(), self._last_rounds.get(server), _MIN_RECONNECT_COOLDOWN_S
            if last is not None and now_s < last.detected_at_s + last.reconnect_cooldown_s:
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
