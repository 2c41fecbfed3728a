"""Routes each Redis command to the server that owns its key, following slot migrations and failovers in a cluster."""

import asyncio
import re
from binascii import crc_hqx
from contextlib import suppress
from itertools import groupby
from typing import TYPE_CHECKING, Any, NamedTuple

from hiredis import ReplyError

from ycsbpy.databases.common.calls import DatabaseCallRunner
from ycsbpy.databases.common.connections import ConnectionSource, Pool, SharedConnection, one_line_message
from ycsbpy.databases.redis.connection import Connection, RedisConnector, encode_command
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ycsbpy.databases.common.reconnects import ReconnectTracker
    from ycsbpy.databases.redis.properties import Address, RedisSettings

ServerConnections = ConnectionSource[Connection]

KeyAndEncodedCommand = tuple[bytes, bytes]
"""A routing key and a RESP-encoded command."""

NOT_MASTER_ERROR_CODES = ("readonly", "masterdown")
"""The error codes which show that the server is a replica."""

_SLOT_COUNT = 16384
_SLOT_REFRESH_PAUSE_S = 0.25
_MIN_POOL_SIZE = 8
"""The initial size limit of each Redis server's connection pool. A load or run raises the limit to its number of
clients."""
_ASKING_COMMAND = encode_command(("ASKING",))
_FAILED_REPLY_TYPES = (ReplyError, Result)
_REDIRECT_PATTERN = re.compile(r"(?P<kind>MOVED|ASK) (?P<slot>[0-9]{1,5}) (?P<node>\S+)")
_NODE_ADDRESS_PATTERN = re.compile(r"\[?(?P<host>\S*?)\]?:(?P<port>[1-9][0-9]{0,4})")
_WRITE_REJECTED_ERROR_PATTERN = re.compile(r"(?!ERR )[A-Z]+ |ERR .*(unknown command|Protocol error)")
"""Matches the error replies which prove that Redis did not execute a write. Any other error may come from a proxy that
lost Redis's reply, so the outcome is unknown."""
_HINT_BY_ERROR = {
    "MOVED": "for a cluster, set redis.mode=cluster, or a higher redis.max_redirects",
    "WRONGTYPE": "was the table loaded with another redis.datatype?",
}


def slot_of(key: bytes) -> int:
    """Return a key's cluster hash slot. If the key has a hash tag in braces, only the tag is hashed."""
    if (begin := key.find(b"{") + 1) and (end := key.find(b"}", begin)) > begin:
        key = key[begin:end]
    return crc_hqx(key, 0) % _SLOT_COUNT


def parse_node_address(text: str, reported_by: Address) -> Address | None:
    """Parse a ``HOST:PORT`` from a node's reply, or return ``None``. An empty host means the replying node's host."""
    node = _NODE_ADDRESS_PATTERN.fullmatch(text)
    if node is None or int(node["port"]) >= 2**16:
        return None
    default_host, _ = reported_by
    return node["host"] or default_host, int(node["port"])


def classify_error(error: Exception) -> Result | None:
    if not isinstance(error, ReplyError):
        return None
    text = one_line_message(error)
    code = text.partition(" ")[0]
    outcome = Outcome.FAILED if _WRITE_REJECTED_ERROR_PATTERN.match(text) else Outcome.UNKNOWN
    name = code.lower() if code.isalpha() and code.isupper() else "err"
    return Result(outcome, error=name, detail=f"{text} ({_HINT_BY_ERROR[code]})" if code in _HINT_BY_ERROR else text)


class Redirect(NamedTuple):
    server: ServerConnections
    needs_asking: bool
    """Whether ``ASKING`` must precede the command, because the slot is still migrating."""


class Router:
    """Routes commands to the master of each hash slot, and owns the connections to all servers.

    ``send`` and ``send_all`` return the server's reply, or a ``Result`` on failure.
    """

    def __init__(self, settings: RedisSettings, renewals: ReconnectTracker) -> None:
        self.renewals = renewals
        self._settings = settings
        self._calls = DatabaseCallRunner(settings.call_timeout_s, classify_error)
        self._clients = _MIN_POOL_SIZE
        self._servers: dict[Address, ServerConnections] = {}
        seeds = [self._get_or_add_server(address) for address in settings.addresses]
        self._slot_owners = [seeds[0]] * _SLOT_COUNT
        self._slot_refresh_task: asyncio.Task[None] | None = None

    async def open(self) -> None:
        """Discover the masters and connect to them. Raises ``ClusterError``."""
        if self._settings.is_cluster:
            await self._load_slot_map()
        for master in self.masters():
            await master.open()

    async def open_connections_for_clients(self, count: int) -> None:
        self._clients = max(self._clients, count)
        for server in self._servers.values():
            if isinstance(server, Pool) and self._settings.pool_size is None:
                server.size = self._clients
        masters = self.masters()
        for master in masters:
            if isinstance(master, Pool):
                await master.fill(self._settings.connections_per_master(count, len(masters)))
            else:
                await master.open()

    async def close(self) -> None:
        if self._slot_refresh_task is not None:
            self._slot_refresh_task.cancel()
            await asyncio.wait([self._slot_refresh_task])
        self._calls.close()
        for server in self._servers.values():
            server.close()

    def close_idle_connections(self) -> None:
        """Close the idle connections, so that the next call to each master reconnects."""
        for master in self.masters():
            while (connection := master.take_idle()) is not None:
                master.close_after_failover(connection)

    @property
    def is_cluster(self) -> bool:
        return self._settings.is_cluster

    def masters(self) -> list[ServerConnections]:
        return list(dict.fromkeys(self._slot_owners))

    def slot_ranges(self) -> Iterator[tuple[int, int, Address]]:
        """Yield the first slot, the exclusive end and the master's address for each range of hash slots."""
        end = 0
        for master, slots in groupby(self._slot_owners):
            first, end = end, end + len(list(slots))
            yield first, end, _address_of(master)

    async def execute(self, server: ServerConnections, *args: bytes | str | int) -> Any:
        """Send a keyless command to one server and return the reply. Raises ``ClusterError``."""
        return await self._calls.run_admin_call(server, Connection.execute, *args)

    async def send(self, if_lost: Outcome, key: bytes, command: bytes) -> Any:
        server = self.master_for_key(key)
        reply = await self._calls.run(server, if_lost, Connection.request, command)
        if type(reply) in _FAILED_REPLY_TYPES:
            return await self._follow_redirects(if_lost, (key, command), server, reply)
        return reply

    async def send_all(self, if_lost: Outcome, commands: Sequence[KeyAndEncodedCommand]) -> list[Any]:
        """Send commands in one pipeline per server. Commands for the same key keep their order."""
        if len(commands) == 1:
            return [await self.send(if_lost, *commands[0])]
        replies: list[Any] = [None] * len(commands)
        indexes: dict[ServerConnections, list[int]] = {}
        for index, (key, _) in enumerate(commands):
            indexes.setdefault(self.master_for_key(key), []).append(index)

        async def send_to(server: ServerConnections) -> None:
            pipeline = [commands[index][1] for index in indexes[server]]
            response = await self._calls.run(server, if_lost, Connection.send_pipeline, pipeline)
            for number, index in enumerate(indexes[server]):
                replies[index] = response if isinstance(response, Result) else response[number]
                if type(replies[index]) in _FAILED_REPLY_TYPES:
                    replies[index] = await self._follow_redirects(if_lost, commands[index], server, replies[index])

        if len(indexes) == 1:
            await send_to(*indexes)
        else:
            await asyncio.gather(*map(send_to, indexes))
        return replies

    def master_for_key(self, key: bytes) -> ServerConnections:
        return self._slot_owners[slot_of(key) if self._settings.is_cluster else 0]

    def resolve_redirect(self, server: ServerConnections, reply: object) -> Redirect | None:
        """Parse a ``MOVED`` or ``ASK`` reply, or return ``None`` for other replies. ``MOVED`` also updates the slot
        map."""
        if not isinstance(reply, ReplyError) or not (redirect := _REDIRECT_PATTERN.fullmatch(str(reply))):
            return None
        address, slot = parse_node_address(redirect["node"], _address_of(server)), int(redirect["slot"])
        if address is None or slot >= _SLOT_COUNT:
            return None
        target = self._get_or_add_server(address)
        if redirect["kind"] == "MOVED" and self._slot_owners[slot] is not target:
            self._slot_owners[slot] = target
            current_connection_log().notify_failover()
            self.schedule_slot_refresh()
        return Redirect(target, needs_asking=redirect["kind"] == "ASK")

    def refresh_slots_after_failure(self) -> None:
        """Refresh a cluster's slot map after a node failed to respond, because a replica may have taken over."""
        if self._settings.is_cluster:
            self.schedule_slot_refresh()

    def _get_or_add_server(self, address: Address) -> ServerConnections:
        if address not in self._servers:
            connector, size = RedisConnector(self._settings, address, self.renewals), self._settings.pool_size
            self._servers[address] = (
                SharedConnection(connector) if size == 0 else Pool(connector, size or self._clients)
            )
        return self._servers[address]

    def _resolve_node(self, server: ServerConnections, host: str, port: int) -> ServerConnections:
        """Return the node at an address that ``server`` reported. An empty host means the host of ``server``."""
        default_host, _ = _address_of(server)
        return self._get_or_add_server((host or default_host, port))

    async def _follow_redirects(
        self, if_lost: Outcome, command: KeyAndEncodedCommand, server: ServerConnections, reply: Any
    ) -> Any:
        """Resend a command until it is no longer redirected. This is safe: a redirecting node has not executed it."""
        _, data = command
        for _ in range(self._settings.max_redirects if self._settings.is_cluster else 0):
            if (redirect := self.resolve_redirect(server, reply)) is None:
                break
            server = redirect.server
            pipeline = [_ASKING_COMMAND, data] if redirect.needs_asking else [data]
            response = await self._calls.run(server, if_lost, Connection.send_pipeline, pipeline)
            reply = response if isinstance(response, Result) else response[-1]
        if isinstance(reply, ReplyError) and (failure := classify_error(reply)):
            if self.renewals.is_failover_error(failure):
                self.renewals.record_failover_error(server.connector.server_label, failure.detail)
            return failure._replace(outcome=min(failure.outcome, if_lost))
        if isinstance(reply, Result):
            self.refresh_slots_after_failure()
        return reply

    def schedule_slot_refresh(self, on_refreshed: Callable[[], None] = lambda: None) -> None:
        """Reload the slot map in the background, unless it was just reloaded."""

        async def refresh() -> None:
            with suppress(ClusterError):  # the next failure triggers another refresh
                owners = list(self._slot_owners)
                await self._load_slot_map()
                if self._slot_owners != owners:
                    current_connection_log().notify_failover()
                on_refreshed()
            await asyncio.sleep(_SLOT_REFRESH_PAUSE_S)

        if self._slot_refresh_task is None or self._slot_refresh_task.done():
            self._slot_refresh_task = asyncio.create_task(refresh())

    async def _load_slot_map(self) -> None:
        """Load the slot map from the first node that provides it, trying connected nodes first.

        If all nodes fail, raise the first ``ClusterError``.
        """
        errors = []
        for server in sorted(self._servers.values(), key=_is_unconnected):
            try:
                ranges = await self.execute(server, "CLUSTER", "SLOTS")
            except ClusterError as error:
                errors.append(error)
                continue
            if not ranges:
                errors.append(ClusterError(f"{server.connector.server_label}: its cluster has no slots yet"))
                continue
            for first, last, master, *replicas in ranges:
                nodes = [
                    self._resolve_node(server, (host or b"").decode(), port) for host, port, *_ in (master, *replicas)
                ]
                self._slot_owners[first : last + 1] = [nodes[0]] * (last + 1 - first)
            return
        raise errors[0]


def _address_of(server: ServerConnections) -> Address:
    assert isinstance(server.connector, RedisConnector)
    return server.connector.node


def _is_unconnected(server: ServerConnections) -> bool:
    connection = server.take_idle()
    if connection is not None:
        server.give_back(connection)
    return connection is None
