"""A connection to one Redis server, on which many commands can be in flight. hiredis parses the replies."""

import asyncio
from collections import deque
from typing import TYPE_CHECKING, Any, ClassVar, cast

import hiredis

from ycsbpy.databases.common.connections import Connector, one_line_message
from ycsbpy.databases.common.settings import format_address
from ycsbpy.databases.common.tls import describe_tls_failure
from ycsbpy.drivers.connection_log import LoginRejectedError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ycsbpy.databases.common.reconnects import ReconnectTracker
    from ycsbpy.databases.redis.properties import Address, RedisSettings

encode_command = cast("Callable[[tuple[object, ...]], bytes]", hiredis.pack_command)
_PING_COMMAND = encode_command(("PING",))


def check_login_reply(command: bytes, reply: object) -> None:
    """Raise an error if a login command failed. A missing permission for ``PING`` is tolerated."""
    if not isinstance(reply, hiredis.ReplyError) or (command == _PING_COMMAND and str(reply).startswith("NOPERM")):
        return
    if str(reply).startswith(("LOADING", "MASTERDOWN")):
        raise reply
    raise LoginRejectedError(str(reply)) from reply


class Connection(asyncio.Protocol):
    """A pipelined connection to one Redis server.

    Commands from one iteration of the event loop are sent together. Error replies are returned as ``ReplyError``
    objects, not raised.
    """

    def __init__(self) -> None:
        self.is_open = True
        self._loop = asyncio.get_running_loop()
        self._reader = hiredis.Reader()
        self._unsent: list[bytes] = []
        self._pending_replies: deque[asyncio.Future[Any]] = deque()

    def request(self, command: bytes) -> asyncio.Future[Any]:
        if not self.is_open:
            raise ConnectionError("the server has closed the connection")
        if not self._unsent:
            self._loop.call_soon(self._flush)
        self._unsent.append(command)
        reply = self._loop.create_future()
        self._pending_replies.append(reply)
        return reply

    def send_pipeline(self, commands: Sequence[bytes]) -> asyncio.Future[list[Any]]:
        return asyncio.gather(*map(self.request, commands))

    async def execute(self, *args: bytes | str | int) -> Any:
        """Send one command and return the reply. An error reply is raised."""
        reply = await self.request(encode_command(args))
        if isinstance(reply, hiredis.ReplyError):
            raise reply
        return reply

    def abort(self, reason: str = "the connection was closed, because another call on it got no response") -> None:
        self.is_open = False
        self._transport.abort()
        while self._pending_replies:
            if not (reply := self._pending_replies.popleft()).done():
                reply.set_exception(ConnectionError(reason))

    def close_when_idle(self) -> None:
        asyncio.gather(*self._pending_replies, return_exceptions=True).add_done_callback(lambda _: self.abort())

    def _flush(self) -> None:
        if self.is_open:
            self._transport.write(b"".join(self._unsent))
        self._unsent.clear()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast("asyncio.Transport", transport)

    def data_received(self, data: bytes) -> None:
        self._reader.feed(data)
        next_reply, waiting = self._reader.gets, self._pending_replies
        try:
            while (reply := next_reply()) is not False:
                if not waiting:  # for example, it has too many clients
                    self.abort(f"the server sent an unsolicited response: {reply}")
                    return
                if not (future := waiting.popleft()).done():
                    future.set_result(reply)
        except hiredis.ProtocolError:
            self.abort("it does not speak the protocol of Redis")

    def connection_lost(self, exc: Exception | None) -> None:
        if self.is_open:
            self.abort(
                (describe_tls_failure(exc) or one_line_message(exc)) if exc else "the server has closed the connection"
            )


class RedisConnector(Connector[Connection]):
    _reached: ClassVar[set[tuple[Address, bool]]] = set()
    """The addresses at which this process has logged in, and whether with TLS. Their later failures are outages."""

    def __init__(self, settings: RedisSettings, address: Address, renewals: ReconnectTracker) -> None:
        self._settings = settings
        self.reconnect_tracker = renewals
        self.node, self.tls = address, settings.tls
        self.host, self._port = address
        self.address = format_address(*address) if self._port else self.host
        self.server_label = f"redis at {self.address}"
        self.connect_timeout_s = settings.connect_timeout_s

    async def connect_without_login(self) -> Connection:
        """Connect without a login."""
        loop, settings = asyncio.get_running_loop(), self._settings
        if self._port:
            _, connection = await loop.create_connection(Connection, self.host, self._port, ssl=settings.tls)
        else:
            _, connection = await loop.create_unix_connection(Connection, self.host)
        return connection

    async def connect(self) -> Connection:
        connection = await self.connect_without_login()
        try:
            for command in self.login_commands():
                check_login_reply(command, await connection.request(command))
        except BaseException:
            connection.abort()
            raise
        self._reached.add((self.node, bool(self.tls)))
        return connection

    async def is_primary(self) -> bool:
        """Ask on a new connection whether the server accepts writes."""
        connection = await self.connect()
        try:
            return "role:master" in str(await connection.request(encode_command(("INFO", "replication"))))
        finally:
            connection.abort()

    def login_commands(self) -> list[bytes]:
        """Return the commands that initialise a connection.

        The final ``PING`` fails if a login is missing, or while the server is loading its data.
        """
        settings, commands = self._settings, []
        if settings.password:
            commands.append(encode_command(("AUTH", *filter(None, [settings.username]), settings.password)))
        if settings.db:
            commands.append(encode_command(("SELECT", settings.db)))
        return [*commands, _PING_COMMAND]

    def abort(self, connection: Connection) -> None:
        connection.abort()

    def close_when_idle(self, connection: Connection) -> None:
        connection.close_when_idle()

    def is_open(self, connection: Connection) -> bool:
        return connection.is_open

    def explain_connect_error(self, error: Exception) -> str:
        reason = describe_tls_failure(error) or one_line_message(error)
        if reason.startswith("NOAUTH"):
            return "it needs a password (redis.password)"
        if "SELECT is not allowed in cluster mode" in reason:
            return "this cluster has only the database 0; leave out redis.db"
        if "max number of clients" in reason:
            return "it has too many connections; raise its maxclients, or set redis.pool_size"
        is_refused = isinstance(error, ConnectionRefusedError | LoginRejectedError)
        has_hung_up = isinstance(error, ConnectionError) and not is_refused
        if has_hung_up and (self.node, bool(self.tls)) not in self._reached:
            needed = "a client certificate (redis.tls_cert)" if self._settings.tls else "TLS (redis.tls, redis.tls_ca)"
            return f"{reason}; either it is down behind a proxy, or it needs {needed}"
        return reason
