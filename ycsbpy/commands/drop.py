"""Deletes one table with its description and its progress, and no other key.

The keys of the table ``a`` begin with ``a:``. So do those of go-ycsb's table ``a:b``, and perhaps those of an
application. Therefore a key is deleted only if it also looks like one of the table (``_Table.choose``).
"""

from __future__ import annotations

import re
import time
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.registry import checked_driver
from ycsbpy.drivers.rowcodec import RowCodec
from ycsbpy.drivers.tikv.data_kind import other_kind
from ycsbpy.drivers.tikv.deletion import Keys, keys_of
from ycsbpy.drivers.tikv.region_calls import CallFailed
from ycsbpy.errors import ClusterError, NotSupportedError, PropertyError
from ycsbpy.jobs.event_loop import run_blocking
from ycsbpy.jobs.find_cluster import cluster_for
from ycsbpy.jobs.guard import Guard
from ycsbpy.tables.description import NOTES, Description, text_of
from ycsbpy.tables.load_progress import is_progress, progress_prefix
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config, TikvSettings
    from ycsbpy.jobs.find_cluster import Cluster
    from ycsbpy.jobs.job import Say
    from ycsbpy.ops import Row

__all__ = ["Dropped", "drop"]

_VALUES = 256
_PROGRESS_S = 2.0
_ROWS = RowCodec(["first"])


@dataclass(slots=True)
class Dropped:
    """The result of ``drop``. ``kept`` keys begin like those of the table, but seem to belong to somebody else;
    ``example`` is the first one."""

    table: str
    deleted: int = 0
    kept: int = 0
    example: bytes = b""
    was_described: bool = False

    def __str__(self) -> str:
        table = printable(self.table)
        line = f"there is no table {table}; nothing was deleted"
        if self.deleted or self.was_described:
            line = f"dropped the table {table}: {counted(self.deleted, 'key')}"
            line += " and its description" * self.was_described
        if self.kept:
            line += f"\nkept {counted(self.kept, 'key')} of another table or application (--all-keys deletes them)"
            line += f"\nthe first: {repr(self.example[:60])[1:]}"
        return line


def drop(
    database: str,
    config: Config,
    *,
    all_keys: bool = False,
    say: Say = lambda _: None,
    confirm: Callable[[str], None] = lambda _: None,
) -> Dropped:
    """Delete the table of a configuration; with ``all_keys``, every key that begins with its name and a colon.

    ``confirm`` gets the question whether to go on, and may raise an exception. Raises ``UsageError`` before anything is
    deleted, and ``ClusterError`` if there is no cluster or it fails. The same call then deletes the rest.
    """
    _, tikv = checked_driver(database, config)
    table = config.text("table")
    if tikv is None:
        raise NotSupportedError(f"drop: deletes tables in TiKV, not in {database}")
    if table.partition(":")[0] == NOTES:
        raise config.error("table", "has the descriptions of all tables; drop these tables instead")
    cluster = run_blocking(_found(config, tikv, say))
    Guard(cluster, lambda problem: say(f"warning: {problem}")).check_writes()
    takes_any = all_keys or Description.of(config).is_scenario
    what = f'all keys that begin with "{printable(table)}:"' if takes_any else f"the table {printable(table)}"
    confirm(f"Delete {what} from the cluster at {cluster.facts['pd']}?")
    try:
        return run_blocking(_drop(cluster, say, all_keys=all_keys))
    except CallFailed as error:
        reason = ": ".join(filter(None, (error.failures[0].name, printable(error.failures[0].detail))))
        raise ClusterError(f"the table {printable(table)} is not dropped yet ({reason}); repeat the command") from None


async def _found(config: Config, tikv: TikvSettings, say: Say) -> Cluster:
    async with cluster_for(config, tikv, say, may_start=False) as cluster:
        return cluster


async def _drop(cluster: Cluster, say: Say, *, all_keys: bool) -> Dropped:
    config, tikv = cluster.config, cluster.tikv
    assert tikv is not None
    async with keys_of(tikv) as keys:
        table = _Table(keys, config, await _description(keys, config), say, all_keys=all_keys)
        progress, name = _note(progress_prefix(config.text("table"))), _note(config.text("table"))

        async def notes(found: list[bytes]) -> list[bytes]:
            return [key for key in found if key == name or is_progress(key[len(progress) :])]

        # If this is interrupted, the rest must not count as loaded, and the description still tells its keys.
        if table.has_notes:
            await keys.delete(*_range(progress), notes)
        await keys.delete(*_range(table.prefix), table.choose)
        if table.has_notes:
            await keys.delete(name, name + b"\0", notes)
    if not table.result.deleted and not table.result.was_described:
        await _check_other_kind(config, tikv, table.prefix)
    return table.result


class _Table:
    """Tells the keys of a table from others with its prefix, and counts both."""

    def __init__(self, keys: Keys, config: Config, stored: Description | None, say: Say, *, all_keys: bool) -> None:
        whole, keyprefix = _bytes(f"{config.text('table')}:"), config.text("keyprefix")
        inner = keyprefix[: keyprefix.rfind(":") + 1]  # table=a with keyprefix=b:user names the table a:b
        self.prefix = whole + _bytes(inner)
        self.has_notes = stored is None or stored.properties["keyprefix"].startswith(inner)
        stored = stored if self.has_notes else None
        self.result = Dropped(f"{config.text('table')}:{inner}"[:-1], was_described=stored is not None)
        loads = [load for load in (stored, Description.of(config)) if load is not None]
        starts = b"|".join(re.escape(whole + _bytes(load.properties["keyprefix"])) for load in loads)
        self._is_numbered = re.compile(b"(?:%s)-?[0-9]+" % starts).fullmatch
        self._is_loaded = stored is not None
        self._has_any_values = loads[0].is_scenario
        self._keys = keys
        self._all_keys = all_keys
        self._say = say
        self._told = time.monotonic()

    async def choose(self, page: list[bytes]) -> list[bytes]:
        """The table's keys in a page. The numbered ones of a described table need no look at their values."""
        result, chosen, others = self.result, list[bytes](), list[bytes]()
        if time.monotonic() > self._told + _PROGRESS_S:
            self._told = time.monotonic()
            self._say(f"deleted {counted(result.deleted, 'key')} …")
        for key in page:
            if self._is_loaded and self._is_numbered(key):
                chosen.append(key)
            elif not self._keys.is_other_kind(key):
                is_plain = self._has_any_values and b":" not in key[len(self.prefix) :]
                (chosen if self._all_keys or is_plain else others).append(key)
        for at in range(0, len(others), _VALUES):
            for key, value in (await self._keys.values(others[at : at + _VALUES])).items():
                if self._owns(key, value):
                    chosen.append(key)
                else:
                    result.kept, result.example = result.kept + 1, result.example or key
        result.deleted += len(chosen)
        return chosen

    def _owns(self, key: bytes, value: bytes) -> bool:
        """A row belongs to the table unless its key has a further colon. Only scenarios write other values."""
        if _row(value) is None:
            return self._has_any_values
        return b":" not in key[len(self.prefix) :] or self._is_numbered(key) is not None


async def _description(keys: Keys, config: Config) -> Description | None:
    table = config.text("table")
    value = (await keys.values([_note(table)])).get(_note(table), b"")
    return Description.parse(text_of(_row(value)), table)


async def _check_other_kind(config: Config, tikv: TikvSettings, prefix: bytes) -> None:
    """Raise ``PropertyError`` if the table has data of the other kind. Not every cluster allows both."""
    other, is_there = "raw" if tikv.type == "txn" else "txn", False
    with suppress(CallFailed, ClusterError, PropertyError):
        async with keys_of(replace(tikv, type=other, cf="default")) as keys:
            async for _, _, page in keys.pages(*_range(prefix)):
                if page:
                    is_there = any(b":" not in key[len(prefix) :] and not keys.is_other_kind(key) for key in page)
                    break
    if is_there:
        raise other_kind(config.text("table"), other)


def _row(value: bytes) -> Row | None:
    try:
        return _ROWS.decode(value) if value else None
    except ValueError:
        return None


def _range(prefix: bytes) -> tuple[bytes, bytes]:
    return prefix, prefix[:-1] + bytes([prefix[-1] + 1])


def _note(name: str) -> bytes:
    return _bytes(f"{NOTES}:{name}")


def _bytes(text: str) -> bytes:
    return text.encode(errors="surrogateescape")
