"""Connection management: a pool, or one connection shared by all calls. Both replace lost connections."""

import asyncio
from abc import ABC, abstractmethod
from collections import deque

from ycsbpy.config.masking import sanitize_for_output
from ycsbpy.databases.common.reconnects import ReconnectTracker
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.engine_adapter import UnsupportedByNativeEngineError
from ycsbpy.errors import ClusterError
from ycsbpy.processes.shared_limits import max_concurrent_logins

_MIN_POOL_SIZE = 8
"""The minimum capacity of a connection pool. It applies when no benchmark clients run, as in ``verify data``."""


def one_line_message(error: BaseException) -> str:
    """Return an exception's message on one line, with secrets redacted."""
    return sanitize_for_output(" ".join(str(error).split())) or type(error).__name__


class Connector[ConnectionT](ABC):
    """Opens and closes connections to one database through its client library."""

    address: str
    server_label: str
    """The server's label in messages, such as ``mysql at 127.0.0.1:3306``."""
    connect_timeout_s: float = 10.0
    connection_errors: tuple[type[Exception], ...] = ()
    """The exceptions, besides ``OSError`` and ``EOFError``, with which the library reports a lost connection."""
    reconnect_tracker = ReconnectTracker()
    """Decides which connections to reopen after a failover. Subclasses replace this default with a tracker configured
    with their database's failover errors, such as "read only"."""

    @abstractmethod
    async def connect(self) -> ConnectionT:
        """Connect and log in. If this fails or is cancelled, it leaves nothing open."""

    @abstractmethod
    def abort(self, connection: ConnectionT) -> None:
        """Close a connection at once, without waiting for the server. It may be closed already."""

    def cancel_call(self, connection: ConnectionT) -> None:  # noqa: B027  optional
        """Ask the server to cancel the statement that still runs on this connection. The caller then closes the
        connection with ``abort``."""

    def close_when_idle(self, connection: ConnectionT) -> None:
        """Close a shared connection as soon as the calls on it have ended."""
        self.abort(connection)

    def is_open(self, connection: ConnectionT) -> bool:
        """Return false if the server has closed the connection, so that a call can take a new one instead of
        failing."""
        return True

    def server_label_of(self, connection: ConnectionT) -> str:
        """Return the label of this connection's server. The connector's own label may list several servers."""
        return self.server_label

    def disconnected_server_name(self, connection: ConnectionT) -> str:
        """Return the server name to show in the warning about a lost connection. Override this if the client library
        selects servers itself."""
        return self.server_label_of(connection)

    def explain_connect_error(self, error: Exception) -> str:
        """Return the message for the user about an exception from ``connect``."""
        return one_line_message(error)

    async def connect_with_timeout(self) -> ConnectionT:
        """Call ``connect`` with a timeout. Raises ``ClusterError`` on any failure."""
        try:
            async with asyncio.timeout(self.connect_timeout_s):
                return await self.connect()
        except UnsupportedByNativeEngineError as error:  # only scenarios connect through the engine here
            reason = f"a scenario needs the native engine, but {error}" + (f"; {error.remedy}" if error.remedy else "")
            raise ClusterError(f"cannot connect to {self.server_label}: {reason}") from error
        except TimeoutError:
            raise ClusterError(
                f"cannot connect to {self.server_label}: no response within {self.connect_timeout_s:g} s"
            ) from None
        except ClusterError:
            raise
        except Exception as error:
            raise ClusterError(f"cannot connect to {self.server_label}: {self.explain_connect_error(error)}") from error


class ConnectionSource[ConnectionT](ABC):
    """A source of connections. Each acquired connection must be passed to ``give_back``, ``cancel_and_discard`` or
    ``discard``."""

    def __init__(self, connector: Connector[ConnectionT]) -> None:
        self.connector = connector

    @abstractmethod
    def take_idle(self) -> ConnectionT | None:
        """Return a connection if one is available immediately, otherwise ``None``."""

    @abstractmethod
    async def take(self) -> ConnectionT:
        """Wait for a connection, or try once to make one. Raises ``ClusterError``."""

    @abstractmethod
    def give_back(self, connection: ConnectionT) -> None:
        """Release a connection for reuse after its call has completed."""

    @abstractmethod
    def discard(self, connection: ConnectionT, *, is_lost: bool = True) -> None:
        """Close an unusable connection. The report counts it as a lost connection, unless ``is_lost`` is false."""

    def cancel_and_discard(self, connection: ConnectionT, *, is_lost: bool = True) -> None:
        """Cancel the connection's call on the server, then discard the connection."""
        self.connector.cancel_call(connection)
        self.discard(connection, is_lost=is_lost)

    def close_after_failover(self, connection: ConnectionT) -> None:
        """Close a connection to a former primary after a failover. Other calls in flight on the connection still get
        their responses."""
        self.discard(connection, is_lost=False)

    @abstractmethod
    def close(self) -> None:
        """Close all connections."""

    async def open(self) -> None:
        """Make the first connection. Raises ``ClusterError``."""
        self.give_back(await self.take())


class Pool[ConnectionT](ConnectionSource[ConnectionT]):
    """A connection pool that connects on demand. When ``size`` calls are in flight, further calls queue.

    Idle connections are used round-robin, which spreads the load evenly over connections and servers at any rate.
    """

    def __init__(self, connector: Connector[ConnectionT], size: int = _MIN_POOL_SIZE) -> None:
        super().__init__(connector)
        self.size = size
        self._idle: deque[ConnectionT] = deque()
        self._connections: dict[int, ConnectionT] = {}
        self._round_at_connect: dict[int, int] = {}
        """The number of failover reconnect rounds that had started when each connection was opened, by connection
        id."""
        self._unreplaced_losses: list[str] = []
        """The server label of each lost connection that has not been replaced yet."""
        self._connecting = 0
        self._login_semaphore = asyncio.Semaphore(max_concurrent_logins())
        self._waiting: deque[asyncio.Future[ConnectionT | None]] = deque()
        """The queue of waiting calls. Each receives a connection, or ``None`` with a slot reserved in ``_connecting``,
        so later calls cannot overtake it."""

    def __len__(self) -> int:
        return len(self._connections)

    async def fill(self, count: int) -> None:
        """Grow the pool to ``count`` open connections, so that no operation waits for a login.

        Raises ``ClusterError`` if a connection fails. The pool then shrinks to its previous size, so that it does not
        use up the server's connection limit.
        """
        size, before = self.size, len(self)
        self.size = max(size, count)
        while (missing := count - len(self) - self._connecting) > 0:
            some = min(missing, max_concurrent_logins())
            errors = await asyncio.gather(*(self._add_connection() for _ in range(some)), return_exceptions=True)
            if error := next(filter(None, errors), None):
                reason = str(error)
                if len(self):  # otherwise the number of clients is not the cause
                    reason += f" ({count:,} clients need a connection each, and {len(self):,} got one)"
                self.size = size
                while self._idle and len(self) > before:
                    self.discard(self._idle.pop(), is_lost=False)
                raise ClusterError(reason) from error

    async def _add_connection(self) -> None:
        self._connecting += 1
        self.give_back(await self._connect())

    def take_idle(self) -> ConnectionT | None:
        while self._idle:
            connection = self._idle.popleft()
            if self.connector.reconnect_tracker.rounds and self._needs_reconnect(connection):
                self.close_after_failover(connection)
            elif self.connector.is_open(connection):
                return connection
            else:
                self.discard(connection)
        return None

    def _needs_reconnect(self, connection: ConnectionT) -> bool:
        connector = self.connector
        return connector.reconnect_tracker.needs_reconnect(
            connector.server_label_of(connection), self._round_at_connect.get(id(connection), 0)
        )

    async def take(self) -> ConnectionT:
        if (connection := self.take_idle()) is not None:
            return connection
        if len(self._connections) + self._connecting < self.size:
            self._connecting += 1
        elif (connection := await self._wait_for_connection()) is not None:
            return connection
        return await self._connect()

    async def _wait_for_connection(self) -> ConnectionT | None:
        waiter: asyncio.Future[ConnectionT | None] = asyncio.get_running_loop().create_future()
        self._waiting.append(waiter)
        try:
            return await waiter
        except asyncio.CancelledError:
            if not waiter.cancelled():  # its turn came at the same moment
                if (connection := waiter.result()) is not None:
                    self.give_back(connection)
                else:
                    self._connecting -= 1
                    self._wake_waiter_to_connect()
            raise

    async def _connect(self) -> ConnectionT:
        """Open a connection for the pool. The caller must already have counted it in ``_connecting``, so that the pool
        cannot exceed its size."""
        rounds_before = self.connector.reconnect_tracker.rounds
        try:
            async with self._login_semaphore:
                connection = await self.connector.connect_with_timeout()
        except BaseException:
            self._connecting -= 1
            self._wake_waiter_to_connect()
            raise
        self._connecting -= 1
        self._connections[id(connection)] = connection
        self._round_at_connect[id(connection)] = rounds_before
        if self._unreplaced_losses:
            current_connection_log().record_connect(self._unreplaced_losses.pop())
        return connection

    def give_back(self, connection: ConnectionT) -> None:
        if self.connector.reconnect_tracker.rounds and self._needs_reconnect(connection):
            self.close_after_failover(connection)
        elif not (self._waiting and self._pass_to_waiter(connection)):
            self._idle.append(connection)

    def discard(self, connection: ConnectionT, *, is_lost: bool = True) -> None:
        self.connector.abort(connection)
        if self._connections.pop(id(connection), None) is not None:
            del self._round_at_connect[id(connection)]
            if is_lost:
                self._log_lost_connection(connection)
            self._wake_waiter_to_connect()

    def _log_lost_connection(self, connection: ConnectionT) -> None:
        """Log a lost connection for the report.

        If one of several servers loses its last connection, also log that the benchmark continues without that server.
        At a low request rate, the outage might otherwise go unnoticed.
        """
        log, lost_server = current_connection_log(), self.connector.disconnected_server_name(connection)
        log.record_lost_connection(lost_server, has_timed_out=log.pop_timeout(connection))
        self._unreplaced_losses.append(lost_server)
        server = self.connector.server_label_of(connection)
        if self._connections and all(
            self.connector.server_label_of(other) != server for other in self._connections.values()
        ):
            log.record_excluded_server(server, "its last connection broke or timed out")

    def _wake_waiter_to_connect(self) -> None:
        if self._pass_to_waiter(None):
            self._connecting += 1

    def _pass_to_waiter(self, connection: ConnectionT | None) -> bool:
        while self._waiting:
            waiter = self._waiting.popleft()
            if not waiter.done():
                waiter.set_result(connection)
                return True
        return False

    def close(self) -> None:
        self._idle.clear()
        for connection in list(self._connections.values()):
            self.discard(connection, is_lost=False)


class SharedConnection[ConnectionT](ConnectionSource[ConnectionT]):
    """A single connection shared by all concurrent calls. If one call discards it, the others lose it too."""

    def __init__(self, connector: Connector[ConnectionT]) -> None:
        super().__init__(connector)
        self._current: ConnectionT | None = None
        self._round_at_connect = 0
        self._connecting = asyncio.Lock()

    def take_idle(self) -> ConnectionT | None:
        connection, connector = self._current, self.connector
        if connection is None:
            return None
        if connector.reconnect_tracker.rounds and connector.reconnect_tracker.needs_reconnect(
            connector.server_label, self._round_at_connect
        ):
            self.close_after_failover(connection)
        elif not connector.is_open(connection):
            self.discard(connection)
        return self._current

    async def take(self) -> ConnectionT:
        async with self._connecting:
            connection = self.take_idle()
            if connection is None:
                self._round_at_connect = self.connector.reconnect_tracker.rounds
                connection = self._current = await self.connector.connect_with_timeout()
                current_connection_log().record_connect(self.connector.server_label)
            return connection

    def give_back(self, connection: ConnectionT) -> None:
        pass

    def discard(self, connection: ConnectionT, *, is_lost: bool = True) -> None:
        if connection is self._current:
            self._current = None
            self.connector.abort(connection)
            if is_lost:
                log = current_connection_log()
                log.record_lost_connection(self.connector.server_label, has_timed_out=log.pop_timeout(connection))

    def close_after_failover(self, connection: ConnectionT) -> None:
        if connection is self._current:
            self._current = None
            self.connector.close_when_idle(connection)

    def close(self) -> None:
        if self._current is not None:
            self.discard(self._current, is_lost=False)
