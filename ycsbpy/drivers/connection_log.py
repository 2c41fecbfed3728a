"""Records a job's connection losses and reconnects. The log is in a context variable, so drivers need not pass it to
their pools."""

import time
from collections import Counter
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

from ycsbpy.clock import NS_PER_SECOND
from ycsbpy.measure.facts import ConnectionBreak
from ycsbpy.measure.problems import Problem, ProblemKind, make_problem

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

_SAME_BREAK_NS = 2 * NS_PER_SECOND


class LoginRejectedError(ConnectionError):
    """A server has answered a login with an error, such as "too many connections", and is not just starting up."""


class ConnectionLog:
    """Counts the connections that were lost, reopened or replaced during a phase, and builds warnings from the counts.

    Servers are identified by labels such as ``mysql at 127.0.0.1:3306``.
    """

    def __init__(self) -> None:
        self.listeners: list[Callable[[], None]] = []
        """Callbacks for any sign of a restart or failover, after which the server may have lost writes."""
        self.no_reconnect_reason = ""
        self.setting_before_run = ""
        """A statement with which the ``before_run`` hook changed a session setting. The report warns about it, because
        the clients use other connections."""
        self.parameter_warning = ""
        """A warning about a statement's parameter that is probably not what the user meant."""
        self.cache_warning: Problem | None = None
        """A warning that the run's statements will not fit the prepared statement cache. Set while the clients
        connect."""
        self.clear()

    def clear(self) -> None:
        """Reset the counts for a new phase."""
        self._lost: Counter[str] = Counter()
        self._reopened: Counter[str] = Counter()
        self._rejections: Counter[str] = Counter()
        self._excluded_servers: dict[str, str] = {}
        self._reconnect_rounds: Counter[str] = Counter()
        self._failover_messages: dict[str, str] = {}
        self._evicted_statements: Counter[tuple[str, str]] = Counter()
        self._timed_out: dict[int, object] = {}
        """The connections that are being closed after a timeout, by their ``id``."""
        self._breaks: dict[tuple[str, bool], list[ConnectionBreak]] = {}
        self.closing_ns = 0
        """How long the native engine has taken to close its connections."""

    def notify_failover(self) -> None:
        """Notify the listeners of a possible failover. Drivers call this on their event loop when a server changes its
        role."""
        for listener in self.listeners:
            listener()

    def record_timeout(self, connection: object) -> None:
        """Record that a call on this connection has timed out, so that its loss will be no sign of a restart."""
        self._timed_out[id(connection)] = connection

    def pop_timeout(self, connection: object) -> bool:
        """Return whether a lost connection was closed after a timeout. Native connections know that themselves."""
        return self._timed_out.pop(id(connection), None) is not None or getattr(connection, "has_timed_out", False)

    def record_lost_connection(self, server: str, *, has_timed_out: bool = False) -> None:
        self._lost[server] += 1
        if not has_timed_out:
            self._record_break(server, is_failover=False)
        self.notify_failover()

    def record_failed_connect(self, server: str, error: BaseException) -> None:
        """Record that a server has rejected a login, or that nothing listens at its address.

        If timeouts have closed all connections, the latter is the only sign of a restart.
        """
        if _is_caused_by(error, LoginRejectedError):
            self._rejections[str(error)] += 1
        elif _is_caused_by(error, ConnectionRefusedError):
            self._record_break(server, is_failover=False)

    def _record_break(self, server: str, *, is_failover: bool) -> None:
        now_ns = first_ns = time.time_ns()
        breaks = self._breaks.setdefault((server, is_failover), [])
        if breaks and now_ns - breaks[-1].last_wall_ns < _SAME_BREAK_NS:
            first_ns = breaks.pop().first_wall_ns
        breaks.append(ConnectionBreak(server, first_ns, now_ns, is_failover))

    @property
    def breaks(self) -> tuple[ConnectionBreak, ...]:
        """The times at which a server has ended or refused connections, or has asked for new ones."""
        return tuple(one for breaks in self._breaks.values() for one in breaks)

    def record_connect(self, server: str) -> None:
        if self._reopened[server] < self._lost[server]:
            self._reopened[server] += 1

    def record_failover_reconnect(self, server: str, message: str) -> None:
        """Record that all connections to a server are being reopened after an error such as "read only"."""
        self._failover_messages.setdefault(server, message)
        self._reconnect_rounds[server] += 1
        if not self.no_reconnect_reason:
            self._record_break(server, is_failover=True)
        self.notify_failover()

    @property
    def has_failover_reconnects(self) -> bool:
        """Whether connections were reopened after an error such as "read only"."""
        return bool(self._reconnect_rounds)

    def record_excluded_server(self, server: str, reason: str) -> None:
        """Record that the benchmark continues without this server, because connecting failed or all connections to it
        were lost."""
        self._excluded_servers.setdefault(server, reason)
        self.notify_failover()

    def record_statement_evictions(self, server: str, count: int, advice: str) -> None:
        """Record that prepared statements were evicted from a full cache."""
        if self.cache_warning is None:
            self._evicted_statements[server, advice] += count

    def warnings_for_report(self) -> Iterator[Problem]:
        if count := self._lost.total():
            places, again = ", ".join(sorted(self._lost)), self._reopened.total()
            made = {0: "none was", 1: "1 was"}.get(again, f"{again:,} were")
            text = f"{count:,} to {places} broke or timed out, and {made} reopened"
            yield make_problem(ProblemKind.CONNECTIONS_LOST, text, subject=places)
        if self._rejections:
            [(message, _)] = self._rejections.most_common(1)
            text = f"{self._rejections.total():,}; the most frequent error: {message}"
            yield make_problem(ProblemKind.LOGINS_REJECTED, text)
        for server, rounds in self._reconnect_rounds.items():
            times = "once" if rounds == 1 else f"{rounds:,} times"
            text = (
                f"{times}, in case the address leads to another server now; "
                f'{server} returned "{self._failover_messages[server]}"'
            )
            if self.no_reconnect_reason:
                text += f"; but {self.no_reconnect_reason}"
            yield make_problem(ProblemKind.CONNECTIONS_RENEWED, text, subject=server)
        for server, reason in self._excluded_servers.items():
            text = f"{server}: {reason}; the other servers got its load"
            yield make_problem(ProblemKind.SERVER_LEFT_OUT, text, subject=server)
        for (server, advice), count in self._evicted_statements.items():
            text = f"{count:,} evicted on {server}, and preparing is part of the latency; {advice}"
            yield make_problem(ProblemKind.STATEMENTS_NOT_KEPT, text)
        if self.cache_warning is not None:
            yield self.cache_warning
        if self.parameter_warning:
            yield make_problem(ProblemKind.WARNING, self.parameter_warning)
        if self.setting_before_run:
            yield make_problem(
                ProblemKind.SETTINGS_NOT_KEPT,
                f'"{self.setting_before_run}" is for the connection of before_run, and the clients have others; '
                "send it in on_connect if the operations need it",
            )


def _is_caused_by(error: BaseException | None, kind: type[BaseException]) -> bool:
    while error is not None and not isinstance(error, kind):
        error = error.__cause__
    return error is not None


_CURRENT_CONNECTION_LOG: ContextVar[ConnectionLog | None] = ContextVar("connection log", default=None)


def current_connection_log() -> ConnectionLog:
    """Return the current context's connection log, or a throwaway log if there is none."""
    return _CURRENT_CONNECTION_LOG.get() or ConnectionLog()


@contextmanager
def use_connection_log(log: ConnectionLog) -> Iterator[ConnectionLog]:
    """Record lost connections and reconnects in ``log`` during the ``with`` block. Tasks started in the block use
    ``log`` too."""
    token = _CURRENT_CONNECTION_LOG.set(log)
    try:
        yield log
    finally:
        _CURRENT_CONNECTION_LOG.reset(token)
