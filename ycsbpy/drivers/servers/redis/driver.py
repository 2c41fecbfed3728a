"""The driver ``redis``. A record has the key ``TABLE/KEY``, and a batch is one pipeline for each server."""

from __future__ import annotations

import re
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Self

import hiredis

from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.data_limits import DataLimits
from ycsbpy.drivers.servers.calls import READS, WRITES
from ycsbpy.drivers.servers.records import DONE, MISSING, Fields
from ycsbpy.drivers.servers.redis.catalog import RedisCatalog
from ycsbpy.drivers.servers.redis.connection import packed
from ycsbpy.drivers.servers.redis.layouts import Hashes, Strings, record_key
from ycsbpy.drivers.servers.redis.properties import PROPERTIES, RedisSettings
from ycsbpy.drivers.servers.redis.router import Router
from ycsbpy.errors import ClusterError
from ycsbpy.ops import Outcome, Result

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.ops import Operation

__all__ = ["RedisDriver"]

_NO_SCANS = Result(Outcome.FAILED, error="no_scans", detail="Redis cannot read records in key order")
_NO_FIELDS = Result(Outcome.FAILED, error="no_fields", detail="a hash cannot be empty")


class RedisDriver(Driver):
    name = "redis"
    batches = True
    has_server = True
    data_limits = DataLimits(scans=False)
    properties = PROPERTIES

    def __init__(self, config: Config) -> None:
        self._settings = RedisSettings.from_config(config)
        self._router = Router(self._settings)
        # A call that is given up closes its connection. The catalog's must not take operations with them.
        self._for_catalog = Router(replace(self._settings, pool_size=0))
        fields = Fields(config)
        self._layout = Hashes(fields) if config.text("redis.datatype") == "hash" else Strings(fields)
        self._catalog = RedisCatalog(self._for_catalog, config.text("keyprefix"))
        self._server = "unknown"

    @classmethod
    def from_config(cls, config: Config) -> Self:
        return cls(config)

    async def open(self) -> None:
        await self._router.open()
        await self._for_catalog.open()
        with suppress(ClusterError):  # a proxy or an ACL may refuse INFO
            info = await self._router.demand(self._router.masters()[0], "INFO", "server")
            versions = dict(re.findall(r"^(\w+)_version:(\S+)", info.decode(errors="replace"), re.MULTILINE))
            for product in ("redis", "valkey", "dragonfly"):  # the others also claim a version of Redis
                if product in versions:
                    self._server = f"{product.title()} {versions[product]}"

    async def expect_clients(self, count: int) -> None:
        await self._router.expect_clients(count)

    async def close(self) -> None:
        await self._router.close()
        await self._for_catalog.close()

    def describe(self) -> Mapping[str, str]:
        size = self._settings.pool_size
        return {
            "client": f"hiredis {hiredis.__version__}",
            "server": self._server,
            "address": ",".join(master.connector.place.removeprefix("redis at ") for master in self._router.masters()),
            "connections": f"up to {size:,} to each server" if size else "one to each server, shared by all clients",
        }

    def catalog(self) -> RedisCatalog:
        return self._catalog

    async def read(self, table: str, key: bytes, fields: Sequence[str] | None) -> Result:
        key = record_key(table, key)
        reply = await self._router.send(READS, key, self._layout.read(key, fields))
        if type(reply) is Result:
            return reply
        return self._layout.result(reply, fields) or await self._without_fields(key)

    async def scan(self, table: str, start_key: bytes, count: int, fields: Sequence[str] | None) -> Result:
        return _NO_SCANS

    async def insert(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        if not values and isinstance(self._layout, Hashes):
            return _NO_FIELDS
        key = record_key(table, key)
        return _written(await self._router.send(WRITES, key, self._layout.insert(key, values)))

    async def update(self, table: str, key: bytes, values: Mapping[str, bytes]) -> Result:
        key = record_key(table, key)
        return _written(await self._router.send(WRITES, key, self._layout.update(key, values)))

    async def delete(self, table: str, key: bytes) -> Result:
        key = record_key(table, key)
        return _written(await self._router.send(WRITES, key, packed((b"DEL", key))))

    async def batch_read(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        replies = await self._send_all(READS, table, rows, lambda key, row: self._layout.read(key, row.fields))
        results = []
        for row, reply in zip(rows, replies, strict=True):
            result = reply if type(reply) is Result else self._layout.result(reply, row.fields)
            results.append(result or await self._without_fields(record_key(table, row.key)))
        return results

    async def batch_insert(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        if not all(row.values for row in rows):
            return [await self.insert(table, row.key, row.values or {}) for row in rows]
        return await self._write_all(table, rows, lambda key, row: self._layout.insert(key, row.values or {}))

    async def batch_update(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await self._write_all(table, rows, lambda key, row: self._layout.update(key, row.values or {}))

    async def batch_delete(self, table: str, rows: Sequence[Operation]) -> Sequence[Result]:
        return await self._write_all(table, rows, lambda key, _: packed((b"DEL", key)))

    async def _write_all(
        self, table: str, rows: Sequence[Operation], command: Callable[[bytes, Operation], bytes]
    ) -> list[Result]:
        return [_written(reply) for reply in await self._send_all(WRITES, table, rows, command)]

    async def _send_all(
        self, if_lost: Outcome, table: str, rows: Sequence[Operation], command: Callable[[bytes, Operation], bytes]
    ) -> list[Any]:
        keys = [record_key(table, row.key) for row in rows]
        commands = [(key, command(key, row)) for key, row in zip(keys, rows, strict=True)]
        return await self._router.send_all(if_lost, commands)

    async def _without_fields(self, key: bytes) -> Result:
        """The result of a read that has found none of its fields."""
        reply = await self._router.send(READS, key, packed((b"EXISTS", key)))
        if type(reply) is Result:
            return reply
        return Result(Outcome.OK, {}) if reply else MISSING


def _written(reply: Any) -> Result:
    if type(reply) is Result:
        return reply
    return DONE if reply else MISSING
