"""Manages a scenario's ``tables`` on Redis, and decides which commands ``--resume`` may send again.

A table is a key prefix, and exists while any key has that prefix.
"""

import json
import re
from contextlib import aclosing
from functools import partial
from time import monotonic
from typing import TYPE_CHECKING, Any

from ycsbpy._native.channels import encode_argument
from ycsbpy.config.values import printable
from ycsbpy.databases.redis.catalog import PROGRESS_INTERVAL_S
from ycsbpy.databases.redis.layouts import metadata_key
from ycsbpy.databases.redis.scenario_commands import CommandArgs, CommandTable, check_command_args
from ycsbpy.drivers.scenario_tables import ScenarioTableManager
from ycsbpy.errors import UsageError
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Sequence

    from ycsbpy.databases.redis.catalog import RedisCatalog
    from ycsbpy.drivers.scenario_tables import DatabaseObject

_METADATA_PREFIX = metadata_key("")
_DELETE_MATCHING_KEYS_LUA = (
    "for _, p in ipairs(ARGV) do for _, k in ipairs(redis.call('KEYS', p)) do redis.call('UNLINK', k) end end"
)

_IDEMPOTENT_WRITES = frozenset(
    """SET SETEX PSETEX SETNX MSET MSETNX SETBIT SETRANGE HSET HMSET HSETNX SADD ZADD GEOADD PFADD JSON.SET BF.ADD
    DEL UNLINK HDEL SREM ZREM EXPIRE PEXPIRE EXPIREAT PEXPIREAT HEXPIRE PERSIST MULTI EXEC""".split()  # noqa: SIM905  shorter
)


class RedisTableManager(ScenarioTableManager):
    word_for_table = "prefix"

    def __init__(self, catalog: RedisCatalog) -> None:
        self._catalog = catalog

    async def fetch_unique_table_ids(self, names: Sequence[str]) -> dict[str, str]:
        return {name: "" for name in names if not await self.are_empty([name])}

    async def mark_tables_as_created_by_ycsbpy(self, names: Sequence[str]) -> dict[str, str]:
        return dict.fromkeys(names, "")

    async def are_empty(self, names: Sequence[str]) -> bool:
        for name in names:
            if not await self._catalog.has_no_keys(self._scan_key_pages(name), f"the prefix {printable(name)}"):
                return False
        return True

    async def drop(
        self,
        names: Sequence[str],
        objects: Sequence[DatabaseObject],
        notify: Callable[[str], None],
        *,
        all_or_nothing: bool,
    ) -> None:
        deleted, notified_s = 0, monotonic()
        for name in names:
            async for keys in self._scan_key_pages(name):
                await self._catalog.unlink(keys)
                deleted += len(keys)
                if monotonic() - notified_s >= PROGRESS_INTERVAL_S:
                    notified_s = monotonic()
                    notify(f"deleted {format_count(deleted, 'key')} so far, now with the prefix {printable(name)} …")

    async def drop_if_empty(
        self, names: Sequence[str], objects: Sequence[DatabaseObject], notify: Callable[[str], None]
    ) -> None:
        """Do nothing, because a prefix without keys does not exist."""

    async def manual_drop_statement(self, names: Sequence[str]) -> str:
        patterns = (json.dumps(re.sub(r"([][*?\\])", r"\\\1", name) + "*", ensure_ascii=False) for name in names)
        return f'(on each master) EVAL "{_DELETE_MATCHING_KEYS_LUA}" 0 {" ".join(patterns)}'

    async def is_sharded(self) -> bool:
        return self._catalog.is_cluster

    async def make_is_idempotent_predicate(self) -> Callable[[Any], bool]:
        return partial(is_idempotent, await self._catalog.fetch_command_table())

    async def _scan_key_pages(self, name: str) -> AsyncGenerator[list[bytes]]:
        """Yield pages of the keys that start with ``name``.

        ycsbpy's metadata keys (``ycsbpy.tables/…``) are skipped, even if a short prefix such as ``y`` matches them.
        """
        prefix = name.encode(errors="surrogateescape")
        if prefix.startswith(_METADATA_PREFIX):
            raise UsageError(f"tables= cannot name {printable(name)}, because ycsbpy keeps its metadata there")
        async with aclosing(self._catalog.scan_key_pages(prefix)) as pages:
            async for keys in pages:
                yield [key for key in keys if not key.startswith(_METADATA_PREFIX)]


def is_idempotent(commands: CommandTable, arguments: Any) -> bool:
    """Return whether the command or pipeline in the arguments of ``db.command`` is idempotent."""
    pipeline = arguments[0] if len(arguments) == 1 and isinstance(arguments[0], list) else [arguments]
    return all(_is_idempotent_command(commands, args) for args in pipeline)


def _is_idempotent_command(commands: CommandTable, args: CommandArgs) -> bool:
    check_command_args(args)
    info = commands.find(args)
    if info.name == "ZADD":
        return all(encode_argument(arg).upper() != b"INCR" for arg in args[2:-2])
    return info.only_reads or info.name in _IDEMPOTENT_WRITES
