"""Decides when to connect again after an answer such as "read only", on every database and on both paths.

After a failover, a balancer or the DNS leads new connections to the new primary, while the old ones stay with a server
that refuses writes. So such an answer begins a round, in which all connections to that address are made again, each
when its calls have their answers. The refused call is not repeated. If the answers go on, the pause between two rounds
grows, so a server that stays read-only gets few logins.
"""

from __future__ import annotations

import threading
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.drivers.connection_log import connection_log

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ycsbpy.ops import Result

__all__ = ["Renewals"]

_FIRST_PAUSE_S, _LONGEST_PAUSE_S = 0.25, 4.0


class _Round(NamedTuple):
    number: int
    began_s: float
    pause_s: float


class Renewals:
    """Counts the rounds in which the connections to a server are made again. All connections of a driver share one
    object, so those for notes and checks follow the clients'. A ``server`` is a text such as ``redis at
    127.0.0.1:6379``.

    ``signs`` are the database's answers that show the wrong server: names of errors, or whole messages.
    """

    def __init__(self, signs: Iterable[str] = (), clock: Callable[[], float] = monotonic) -> None:
        self.rounds = 0
        """How many have begun, for all servers. Whoever makes a connection remembers this number."""
        self._signs = frozenset(signs)
        self._clock = clock
        self._last: dict[str, _Round] = {}
        self._lock = threading.Lock()

    def is_sign(self, refusal: Result) -> bool:
        return refusal.error in self._signs or refusal.detail in self._signs

    def note_sign(self, server: str, message: str) -> None:
        """A server has given such an answer. Call this on the event loop, because it writes to the connection log."""
        if self.begin_round(server):
            connection_log().renewed(server, message)

    def begin_round(self, server: str) -> bool:
        """Begin a round for a server. Returns false, and does nothing, if the server's last round is too recent. Any
        thread may call this."""
        with self._lock:
            now_s, last, pause_s = self._clock(), self._last.get(server), _FIRST_PAUSE_S
            if last is not None and now_s < last.began_s + last.pause_s:
                return False
            if last is not None and now_s < last.began_s + 2 * _LONGEST_PAUSE_S:
                pause_s = min(2 * last.pause_s, _LONGEST_PAUSE_S)
            self._last[server] = _Round(self.rounds + 1, now_s, pause_s)
            self.rounds += 1
        return True

    def is_outdated(self, server: str, rounds_before: int) -> bool:
        """Whether a connection must be replaced. ``rounds_before`` is what ``rounds`` was when it began to connect."""
        last = self._last.get(server)
        return last is not None and last.number > rounds_before
