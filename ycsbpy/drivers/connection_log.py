"""Records a job's connection losses and reconnects. The log is in a context variable, so drivers need not pass it to
their pools."""

from __future__ import annotations

from collections import Counter
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

from ycsbpy.measure.problems import (
    Kind,
    Problem,
    make_problem,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

__all__ = ["ConnectionLog", "connection_log", "logging_to"]


class ConnectionLog:
    """Counts the connections that were lost, reopened or replaced during a phase, and builds warnings from the counts.

    Servers are identified by labels such as ``mysql at 127.0.0.1:3306``.
    """

    def __init__(self) -> None:
        self.listeners: list[Callable[[], None]] = []
        """Callbacks for any sign of a restart or failover, after which the server may have lost writes."""
        self.why_not_renewed = ""
        self.pooler_with_settings = ""
        """The label of a connection pooler through which a scenario's ``on_connect`` has changed session settings."""
        self.setting_before_run = ""
        """A statement sent by ``before_run`` that changes a session setting, and therefore does not affect the
        clients."""
        self.cache_warning: Problem | None = None
        """A warning that the run's statements will not fit the prepared statement cache. Set while the clients
        connect."""
        self.clear()

    def clear(self) -> None:
        """Reset the counts for a new phase."""
        self._lost: Counter[str] = Counter()
        self._reopened: Counter[str] = Counter()
        self._left_out: dict[str, str] = {}
        self._renewed: Counter[str] = Counter()
        self._signs: dict[str, str] = {}
        self._displaced: Counter[tuple[str, str]] = Counter()

    def disturbed(self) -> None:
        """Notify the listeners of a possible failover. Drivers call this on their event loop when a server changes its
        role."""
        for listener in self.listeners:
            listener()

    def lost(self, server: str) -> None:
        self._lost[server] += 1
        self.disturbed()

    def made(self, server: str) -> None:
        if self._reopened[server] < self._lost[server]:
            self._reopened[server] += 1

    def renewed(self, server: str, message: str) -> None:
        """Record that all connections to a server are being reopened after an error such as "read only"."""
        self._signs.setdefault(server, message)
        self._renewed[server] += 1
        self.disturbed()

    @property
    def has_renewed(self) -> bool:
        """Whether connections were reopened after an error such as "read only"."""
        return bool(self._renewed)

    def left_out(self, server: str, reason: str) -> None:
        """Record that one of several servers gets no load, because it rejected a connection or lost its last one."""
        self._left_out.setdefault(server, reason)
        self.disturbed()

    def displaced(self, server: str, count: int, advice: str) -> None:
        """Record that prepared statements were evicted from a full cache."""
        if self.cache_warning is None:
            self._displaced[server, advice] += count

    def problems(self) -> Iterator[Problem]:
        if count := self._lost.total():
            places, again = ", ".join(sorted(self._lost)), self._reopened.total()
            made = {0: "none was", 1: "1 was"}.get(again, f"{again:,} were")
            yield make_problem(Kind.CONNECTIONS_LOST, f"{count:,} to {places} broke or timed out, and {made} reopened")
        for server, rounds in self._renewed.items():
            times = "once" if rounds == 1 else f"{rounds:,} times"
            text = (
                f'{times}, in case the address leads to another server now; {server} returned "{self._signs[server]}"'
            )
            if self.why_not_renewed:
                text += f"; but {self.why_not_renewed}"
            yield make_problem(Kind.CONNECTIONS_RENEWED, text)
        for server, reason in self._left_out.items():
            yield make_problem(Kind.SERVER_LEFT_OUT, f"{server}: {reason}; the other servers got its load")
        for (server, advice), count in self._displaced.items():
            text = f"{count:,} evicted on {server}, and preparing is part of the latency; {advice}"
            yield make_problem(Kind.STATEMENTS_NOT_KEPT, text)
        if self.cache_warning is not None:
            yield self.cache_warning
        if self.pooler_with_settings:
            yield make_problem(
                Kind.SETTINGS_NOT_KEPT,
                f"{self.pooler_with_settings} is a pooler; in transaction mode, what on_connect sets reaches only some "
                "calls, and other applications too; write SET LOCAL in each transaction, or use session mode",
            )
        if self.setting_before_run:
            yield make_problem(
                Kind.SETTINGS_NOT_KEPT,
                f'"{self.setting_before_run}" is for the connection of before_run, and the clients have others; '
                "send it in on_connect if the operations need it",
            )


_LOG: ContextVar[ConnectionLog | None] = ContextVar("connection log", default=None)


def connection_log() -> ConnectionLog:
    """Return the current context's connection log, or a throwaway log if there is none."""
    return _LOG.get() or ConnectionLog()


@contextmanager
def logging_to(log: ConnectionLog) -> Iterator[ConnectionLog]:
    """Make ``log`` the connection log within the ``with`` block and the tasks that it starts."""
    token = _LOG.set(log)
    try:
        yield log
    finally:
        _LOG.reset(token)
