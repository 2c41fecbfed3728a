"""Manages tables and their metadata in Redis.

A table consists of the keys that begin with ``TABLE/``. Its metadata is the hash ``ycsbpy.tables/TABLE``.
"""

import re
from contextlib import aclosing
from functools import partial
from time import monotonic
from typing import TYPE_CHECKING, Any

from ycsbpy.config.values import printable
from ycsbpy.databases.common.calls import READ_OUTCOME_IF_NO_RESPONSE, WRITE_OUTCOME_IF_NO_RESPONSE
from ycsbpy.databases.common.records import from_json
from ycsbpy.databases.redis.checks import check_can_drop, check_can_list_keys
from ycsbpy.databases.redis.connection import encode_command
from ycsbpy.databases.redis.hashes import parse_hash_reply
from ycsbpy.databases.redis.layouts import metadata_key, record_key
from ycsbpy.drivers.catalog import ROWS_AT_EACH_END, BuiltInCatalog, TableSample
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.ops import Result

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Mapping, Sequence

    from ycsbpy.databases.redis.router import Router
    from ycsbpy.databases.redis.scenario_commands import CommandTable
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.ops import Outcome, Row

PROGRESS_INTERVAL_S = 2.0
_KEYS_PER_SCAN = 2000
"""The number of keys that one ``SCAN`` visits. This blocks the server for about a millisecond."""
_SCANS_PER_SAMPLE = 50
_DIGITS_TO_ZERO = bytes.maketrans(b"123456789", b"000000000")


class RedisCatalog(BuiltInCatalog):
    """Manages the benchmark's tables (key prefixes) and their metadata in Redis."""

    separator = "/"

    def __init__(self, router: Router, keyprefix: str, datatype: str) -> None:
        self._router = router
        self._datatype = datatype.encode()
        self._keyprefix = keyprefix
        self.is_cluster = router.is_cluster
        self._notify: Callable[[str], None] = lambda _: None

    def set_scan_progress_callback(self, notify: Callable[[str], None]) -> None:
        self._notify = notify

    async def fetch_command_table(self) -> CommandTable:
        """Fetch the server's information about its commands, such as which are read-only."""
        from ycsbpy.databases.redis.scenario_commands import CommandTable

        commands = CommandTable()
        await commands.load_from_server(self._router.masters())
        return commands

    async def notes(self, table: str) -> dict[str, str]:
        """Return all metadata entries that ycsbpy has stored for a table, by name."""
        key = metadata_key(table)
        reply = await self._router.send(READ_OUTCOME_IF_NO_RESPONSE, key, encode_command(("HGETALL", key)))
        if isinstance(reply, Result):
            if reply.error == "noperm":  # the job's checks warn about this
                return {}
            raise DatabaseCallError(f"redis: {reply.detail}", reply.error)
        return {name: text.decode(errors="replace") for name, text in (parse_hash_reply(reply) or {}).items()}

    async def write_note(self, table: str, name: str, text: str) -> None:
        """Store one named metadata entry for a table."""
        await self._send_for_each_key(WRITE_OUTCOME_IF_NO_RESPONSE, "HSET", [metadata_key(table)], name, text)

    async def delete_note(self, table: str, name: str) -> None:
        """Delete one of a table's metadata entries."""
        await self._send_for_each_key(WRITE_OUTCOME_IF_NO_RESPONSE, "HDEL", [metadata_key(table)], name)

    async def is_empty(self, table: str) -> bool:
        return await self.has_no_keys(self.scan_key_pages(record_key(table, b"")), f"the table {printable(table)}")

    async def sample(self, table: str) -> TableSample:
        """Read one key of each shape that a limited scan finds. On a large server, that may be none of the table's."""
        prefix, key_by_shape, scans = record_key(table, b""), dict[bytes, bytes](), 0
        await check_can_list_keys(self._router)
        async with aclosing(self.scan_key_pages(prefix)) as pages:
            async for page in pages:
                key_by_shape |= {key.translate(_DIGITS_TO_ZERO): key[len(prefix) :] for key in page}
                scans += 1
                if scans == _SCANS_PER_SAMPLE:
                    break
        keys = sorted(key_by_shape.values())
        keys = list(dict.fromkeys([*keys[:ROWS_AT_EACH_END], *keys[-ROWS_AT_EACH_END:]]))
        rows = await self._read_rows(prefix, keys)
        records = [prefix + key for key, row in rows.items() if row]
        types = await self._send_for_each_key(READ_OUTCOME_IF_NO_RESPONSE, "TYPE", records)
        return TableSample(
            list(rows.items()),
            is_empty=not keys and scans < _SCANS_PER_SAMPLE,
            has_other_layout=bool(set(types) - {self._datatype, b"none"}),
        )

    async def has_no_keys(self, pages: AsyncGenerator[list[bytes]], subject: str) -> bool:
        """Return whether a key scan finds nothing. Reports progress, because scanning a large database is slow."""
        visited, notified_s = 0, monotonic()
        async with aclosing(pages):
            await check_can_list_keys(self._router)
            async for page in pages:
                if page:
                    return False
                visited += _KEYS_PER_SCAN
                if monotonic() - notified_s >= PROGRESS_INTERVAL_S:
                    notified_s = monotonic()
                    self._notify(f"looking for keys of {subject} (none among about {visited:,} so far) …")
        return True

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        await check_can_drop(self._router, table, self._keyprefix)
        prefix = record_key(table, b"")
        async for page in self.scan_key_pages(prefix + selection.start):
            chosen = await selection.choose([key[len(prefix) :] for key in page], partial(self._read_rows, prefix))
            await self._send_for_each_key(WRITE_OUTCOME_IF_NO_RESPONSE, "DEL", [prefix + key for key in chosen])
        return ()

    async def unlink(self, keys: Sequence[bytes]) -> None:
        """Delete keys that may be large. The server frees their memory in the background."""
        await self._send_for_each_key(WRITE_OUTCOME_IF_NO_RESPONSE, "UNLINK", keys)

    async def scan_key_pages(self, prefix: bytes) -> AsyncGenerator[list[bytes]]:
        """Yield the keys with a prefix, page by page.

        Redis has no prefix index, so this scans all keys of all masters. Many pages may be empty.
        """
        pattern = re.sub(rb"([][*?\\])", rb"\\\1", prefix) + b"*"
        for master in self._router.masters():
            cursor = None
            while cursor != b"0":
                cursor, keys = await self._router.execute(
                    master, "SCAN", cursor or 0, "MATCH", pattern, "COUNT", _KEYS_PER_SCAN
                )
                yield list(dict.fromkeys(keys))

    async def _read_rows(self, prefix: bytes, keys: Sequence[bytes]) -> Mapping[bytes, Row | None]:
        """Read the given keys, and decode each hash or JSON string as a record.

        A key maps to ``None`` if its value has another format, or if it belongs to another table. For example,
        ``a/b/user1`` starts with the prefix of table ``a``, but belongs to table ``a/b``.
        """
        rows: dict[bytes, Row | None] = {}
        keyprefix = self._keyprefix.encode(errors="surrogateescape")
        kinds = dict(
            zip(
                keys,
                await self._send_for_each_key(READ_OUTCOME_IF_NO_RESPONSE, "TYPE", [prefix + key for key in keys]),
                strict=True,
            )
        )
        rows.update((key, None) for key, kind in kinds.items() if kind != b"none")
        for kind, command, decode in ((b"hash", "HGETALL", parse_hash_reply), (b"string", "GET", from_json)):
            some = [key for key in keys if kinds[key] == kind and b"/" not in key.removeprefix(keyprefix)]
            for key, reply in zip(
                some,
                await self._send_for_each_key(READ_OUTCOME_IF_NO_RESPONSE, command, [prefix + key for key in some]),
                strict=True,
            ):
                rows[key] = decode(reply) if reply else None
        return rows

    async def _send_for_each_key(
        self, if_lost: Outcome, command: str, keys: Sequence[bytes], *arguments: str
    ) -> list[Any]:
        router, commands = self._router, [(key, encode_command((command, key, *arguments))) for key in keys]
        replies = await router.send_all(if_lost, commands)
        if any(isinstance(reply, Result) and router.renewals.is_failover_error(reply) for reply in replies):
            router.close_idle_connections()
            replies = await router.send_all(if_lost, commands)
        for reply in replies:
            if isinstance(reply, Result):
                raise DatabaseCallError(f"redis: {reply.detail}", reply.error)
        return replies
