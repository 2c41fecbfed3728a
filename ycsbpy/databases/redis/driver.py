"""The driver ``redis``. A record has the key ``TABLE/KEY``, and a batch is one pipeline for each server."""

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Self

import hiredis

from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE
from ycsbpy.databases.common.reconnects import ReconnectTracker
from ycsbpy.databases.common.records import NOT_FOUND_RESULT, OK_RESULT, RecordFieldSorter
from ycsbpy.databases.redis.catalog import RedisCatalog
from ycsbpy.databases.redis.connection import RedisConnector, encode_command
from ycsbpy.databases.redis.counters import fetch_info
from ycsbpy.databases.redis.hashes import HashLayout
from ycsbpy.databases.redis.layouts import parse_count_reply, record_key
from ycsbpy.databases.redis.properties import PROPERTIES, RedisSettings
from ycsbpy.databases.redis.roles import check_not_sentinel, fetch_info_ignoring_login_errors, master_address_of_replica
from ycsbpy.databases.redis.router import NOT_MASTER_ERROR_CODES, Router
from ycsbpy.databases.redis.strings import JsonStringLayout
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.connection_log import LoginRejectedError
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.databases.redis.layouts import RecordWrite
    from ycsbpy.databases.redis.sessions import RedisSessionFactory
    from ycsbpy.ops import Operation

_SCAN_UNSUPPORTED_RESULT = Result(Outcome.FAILED, error="no_scans", detail="Redis cannot read records in key order")


class RedisDriver(Driver):
    name = "redis"
    properties = PROPERTIES
    has_server = True
    batches = True
    data_limits = DataLimits(scans=False)

    def __init__(self, config: Config) -> None:
        self.config = config
        self.settings = RedisSettings.from_config(config)
        renewals = ReconnectTracker(NOT_MASTER_ERROR_CODES, reaches_primary=self._reaches_primary)
        self.router = Router(self.settings, renewals)
        # The catalog has separate connections: an abandoned call closes its connection, which must not fail operations.
        self.catalog_router = Router(replace(self.settings, pool_size=0), renewals)
        fields = RecordFieldSorter(config)
        self._catalog = RedisCatalog(self.catalog_router, config.text("keyprefix"), config.text("redis.datatype"))
        layout = HashLayout if config.text("redis.datatype") == "hash" else JsonStringLayout
        self.layout = layout(self.router, fields, field_names(config))
        self.server_version = "unknown"
        self.server_info: Mapping[str, str] = {}
        self._sessions: RedisSessionFactory | None = None
        self.runs_scenario = False

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(config)

    async def _reaches_primary(self) -> bool:
        return await RedisConnector(self.settings, self.settings.addresses[0], self.router.renewals).is_primary()

    async def open(self) -> None:
        try:
            await self.router.open()
        except ClusterError as error:
            if isinstance(error.__cause__, hiredis.ReplyError | LoginRejectedError):
                await self._explain_refused_login(error)
            raise
        await self.catalog_router.open()
        master = self.catalog_router.masters()[0]
        info = await fetch_info(self.catalog_router, master)
        check_not_sentinel(master.connector.server_label, info)
        self.server_info = info
        for product in ("redis", "valkey", "dragonfly"):  # the others also claim a version of Redis
            if version := info.get(f"{product}_version"):
                self.server_version = f"{product.title()} {version}"

    async def _explain_refused_login(self, error: ClusterError) -> None:
        """After a failed login, raise a more specific error if the server is a Sentinel or a replica."""
        connector = RedisConnector(self.settings, self.settings.addresses[0], self.router.renewals)
        info = await fetch_info_ignoring_login_errors(connector)
        check_not_sentinel(connector.server_label, info)
        if master := master_address_of_replica(info):
            raise ClusterError(f"{error} (it is a replica of {master})") from error

    async def expect_clients(self, count: int) -> None:
        """Open the connections for ``count`` clients in advance."""
        await self.router.open_connections_for_clients(count)

    async def close(self) -> None:
        if self._sessions is not None:
            self._sessions.close()
        await self.router.close()
        await self.catalog_router.close()

    def describe(self) -> Mapping[str, str]:
        size = self.settings.pool_size
        info = {
            "client": f"hiredis {hiredis.__version__}",
            "server": self.server_version,
            "address": self.address(),
            "tls": "off" if self.settings.tls is None else "on",
            "connections": "one for each client",
            "writes": "plain commands",
        }
        if self.runs_scenario:
            info["connections"] = f"{size or 1:,} to each server, shared by the clients"
            del info["writes"]
        elif size == 0:
            info["connections"] = "shared by all clients"
            info["remark"] = "all clients share one pipeline (redis.pool_size=0), which is less work for Redis"
        elif size is not None:
            info["connections"] = f"up to {size:,} to each server"
        return info

    def access(self, table: str, *, atomic: bool = False, read_timestamps: bool = True) -> Any:
        """Return the object through which scenarios send Redis commands. The commands use the native engine's
        connections."""
        from ycsbpy.databases.redis.sessions import RedisSessionFactory

        if self._sessions is None:
            self._sessions = RedisSessionFactory(self.settings, self.router)
        return self._sessions

    def catalog(self) -> RedisCatalog:
        """Return the object that manages tables and their metadata."""
        return self._catalog

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        key = record_key(table, key)
        reply = await self.router.send(READ_OUTCOME_IF_NO_RESPONSE, key, self.layout.encode_read_command(key, fields))
        if type(reply) is Result:
            return reply
        return self.layout.parse_read_reply(reply, fields) or await self._check_key_exists(key)

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return _SCAN_UNSUPPORTED_RESULT

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        return (await self.layout.insert([(record_key(table, key), values)]))[0]

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        key = record_key(table, key)
        if not values:
            return (await self._check_key_exists(key))._replace(row=None)
        return (await self.layout.update([(key, values)]))[0]

    async def delete(self, table: str, key: bytes) -> Result:
        key = record_key(table, key)
        return _parse_delete_reply(
            await self.router.send(WRITE_OUTCOME_IF_NO_RESPONSE, key, encode_command((b"DEL", key)))
        )

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        keys = [record_key(table, row.key) for row in rows]
        commands = [
            (key, self.layout.encode_read_command(key, row.fields)) for key, row in zip(keys, rows, strict=True)
        ]
        results = []
        for key, row, reply in zip(
            keys, rows, await self.router.send_all(READ_OUTCOME_IF_NO_RESPONSE, commands), strict=True
        ):
            result = reply if type(reply) is Result else self.layout.parse_read_reply(reply, row.fields)
            results.append(result or await self._check_key_exists(key))
        return results

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await self.layout.insert(_to_record_writes(table, rows))

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        if not all(row.values for row in rows):
            return [await self.update(table, row.key, row.values or {}) for row in rows]
        return await self.layout.update(_to_record_writes(table, rows))

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        commands = [(key, encode_command((b"DEL", key))) for key, _ in _to_record_writes(table, rows)]
        return [
            _parse_delete_reply(reply) for reply in await self.router.send_all(WRITE_OUTCOME_IF_NO_RESPONSE, commands)
        ]

    async def _check_key_exists(self, key: bytes) -> Result:
        """Send ``EXISTS``, and return a successful result with no fields if the key exists, or "not found" otherwise.

        Reads need this because ``HMGET`` gives the same reply for a missing key as for a hash that lacks the requested
        fields.
        """
        reply = await self.router.send(READ_OUTCOME_IF_NO_RESPONSE, key, encode_command((b"EXISTS", key)))
        if type(reply) is Result:
            return reply
        return Result(Outcome.OK, {}) if reply else NOT_FOUND_RESULT

    def address(self) -> str:
        return ",".join(master.connector.address for master in self.router.masters())


def _parse_delete_reply(reply: object) -> Result:
    count = parse_count_reply(reply)
    if isinstance(count, Result):
        return count
    return OK_RESULT if count else NOT_FOUND_RESULT


def _to_record_writes(table: str, rows: Sequence[Operation]) -> list[RecordWrite]:
    return [(record_key(table, row.key), row.values or {}) for row in rows]
