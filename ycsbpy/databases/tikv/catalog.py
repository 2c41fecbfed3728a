"""Manages tables in TiKV. A table is a key prefix, and its metadata is stored as records in ``METADATA_TABLE``."""

from __future__ import annotations

import asyncio
import re
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from ycsbpy.config import TikvSettings
from ycsbpy.config.values import printable
from ycsbpy.databases.tikv.client.data_kind import raw_txn_mismatch_error
from ycsbpy.databases.tikv.client.errors import Failure, WriteOutcome
from ycsbpy.databases.tikv.client.region_client import CallFailed
from ycsbpy.databases.tikv.client.storage_api import check_api_version
from ycsbpy.drivers.abilities import ttl_insert_function
from ycsbpy.drivers.base import SyncDriver
from ycsbpy.drivers.catalog import BuiltInCatalog
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.rowcodec import RowCodec
from ycsbpy.drivers.transient_errors import DatabaseCallError
from ycsbpy.errors import ClusterError, PropertyError
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import Driver
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.ops import Result, Row

METADATA_TABLE = "ycsbpy.tables"
"""The table in which ycsbpy stores metadata about its benchmark tables.

For a table named ``usertable``, the keys are:

- ``usertable``: the record count and record format (the manifest).
- ``usertable/load-…``: the checkpoint of a load.
- ``usertable:NAME``: any other entry. This is unambiguous, because table names contain no colon.
"""

_CHECKPOINT_NAME_PATTERN = re.compile(r"load-[0-9a-f]{16}")
_KEYS_PER_PAGE = 64
_VALUE_SIZE_SAMPLE_COUNT = 4
_ROW_CODEC = RowCodec(["first"], any_names=True)


class TikvCatalog(BuiltInCatalog):
    """Manages tables and their metadata in TiKV, using any TiKV driver.

    Metadata entries are normally listed with a scan. If the driver's scans do not return keys, the catalog instead
    reads the entries one by one, and gets their names from the callback ``known_names``.
    """

    def __init__(
        self, driver: Driver | SyncDriver, config: Config, known_names: Callable[[], Sequence[str]] = tuple
    ) -> None:
        self._driver = driver
        self._config = config
        self._known_metadata_names = known_names

    async def notes(self, table: str) -> dict[str, str]:
        """Return all metadata entries that ycsbpy has stored for a table, by name."""
        manifest, progress, others = await asyncio.gather(
            self._read_metadata(table, ""),
            self._scan_metadata(table, f"{table}/load-"),
            self._scan_metadata(table, f"{table}:"),
        )
        return {name: text for name, text in {"": manifest, **progress, **others}.items() if text}

    async def reread_notes(self, table: str, names: Collection[str]) -> dict[str, str]:
        """Read the entries one by one. A scan would pass the deleted heartbeats of all earlier commands, and the stores
        would count that in the cost of the run."""
        texts = await asyncio.gather(*(self._read_metadata(table, name) for name in names))
        return {name: text for name, text in zip(names, texts, strict=True) if text}

    async def _read_metadata(self, table: str, name: str) -> str:
        return _first_field_as_text(
            self._raise_on_failure(
                await self._call_driver(self._driver.read, METADATA_TABLE, _metadata_key(table, name), None)
            ).row
        )

    async def _scan_metadata(self, table: str, prefix: str) -> dict[str, str]:
        start, texts = _encode_utf8(prefix), {}
        while True:
            found = await self._call_driver(self._driver.scan, METADATA_TABLE, start, _KEYS_PER_PAGE, None)
            if self._raise_on_failure(found).keys is None:
                return {name: await self._read_metadata(table, name) for name in self._known_metadata_names()}
            keys = found.keys or ()
            for key, row in zip(keys, found.rows or (), strict=True):
                if name := _parse_metadata_key(table, key):
                    texts[name] = _first_field_as_text(row)
            if (
                len(keys) < _KEYS_PER_PAGE
                or not _parse_metadata_key(table, keys[-1])
                or not keys[-1].startswith(_encode_utf8(prefix))
            ):
                return texts
            start = keys[-1] + b"\0"

    async def write_note(self, table: str, name: str, text: str) -> None:
        """Store one named metadata entry for a table. It does not expire, whatever ``tikv.ttl`` says."""
        insert: Callable[..., Any] = self._driver.insert
        if self._settings().ttl and (insert_with_ttl := ttl_insert_function(database_of(self._driver.unwrapped))):
            insert = partial(insert_with_ttl, ttl=0)
        row = {self._first_field_name(): text.encode()}
        self._raise_on_failure(await self._call_driver(insert, METADATA_TABLE, _metadata_key(table, name), row))

    def _first_field_name(self) -> str:
        return f"{self._config.text('fieldnameprefix')}0"

    async def delete_note(self, table: str, name: str) -> None:
        """Delete one of a table's metadata entries."""
        self._raise_on_failure(await self._call_driver(self._driver.delete, METADATA_TABLE, _metadata_key(table, name)))

    async def forget(self, table: str) -> None:
        """Delete all metadata of a table. Uses range deletes, because transactional deletes leave old versions
        behind."""
        from ycsbpy.databases.tikv.tables.deletion import open_key_deleter

        skip, manifest = len(METADATA_TABLE) + 1, _full_metadata_key(table)

        async def select_entries(found: list[bytes]) -> list[bytes]:
            return [key for key in found if key == manifest or _parse_metadata_key(table, key[skip:])]

        with _reraise_as_cluster_error():
            async with open_key_deleter(self._settings()) as keys:
                await keys.delete(*_prefix_range(_full_metadata_key(f"{table}/load-")), select_entries)
                await keys.delete(manifest, manifest + b"\0", select_entries)
                await keys.delete(*_prefix_range(_full_metadata_key(f"{table}:")), select_entries)

    async def is_empty(self, table: str) -> bool:
        found = await self._call_driver(self._driver.scan, table, b"", 1, None)
        if found.error == "bad_row":
            return False
        return not self._raise_on_failure(found).rows

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        from ycsbpy.databases.tikv.tables.compaction import reclaim_space
        from ycsbpy.databases.tikv.tables.deletion import open_key_deleter

        settings, prefix, sizes = self._settings(), _encode_utf8(f"{table}:"), list[int]()
        with _reraise_as_cluster_error():
            async with open_key_deleter(settings) as keys:

                async def rows(wanted: Sequence[bytes]) -> Mapping[bytes, Row | None]:
                    values = await keys.read_values([prefix + key for key in wanted])
                    return {
                        key[len(prefix) :]: _row_if_ycsb_encoded(value, self._first_field_name())
                        for key, value in values.items()
                    }

                async def choose(page: list[bytes]) -> list[bytes]:
                    own = [key[len(prefix) :] for key in page if not keys.is_non_table_key(key)]
                    chosen = [prefix + key for key in await selection.choose(own, rows)]
                    if chosen and not sizes:
                        sizes.extend(map(len, (await keys.read_values(chosen[:_VALUE_SIZE_SAMPLE_COUNT])).values()))
                    return chosen

                deleted = await keys.delete(*_prefix_range(prefix + selection.start), choose, selection.say)
        if not deleted.deleted_key_count and not await self._read_metadata(table, ""):
            await _reject_mixing_raw_and_txn(table, settings, prefix + selection.start)
        return await reclaim_space(deleted, max(sizes, default=0), settings, selection.say)

    async def _call_driver(self, method: Callable[..., Any], *arguments: object) -> Result:
        if isinstance(self._driver, SyncDriver):
            method = partial(asyncio.to_thread, method)
        result: Result = await method(*arguments)
        return result

    def _raise_on_failure(self, result: Result) -> Result:
        """Return ``result``, or raise ``ClusterError`` if the call failed. A failed read must not be mistaken for a
        missing record."""
        if result.outcome in (Outcome.OK, Outcome.NOT_FOUND):
            return result
        # An API V2 cluster accepts V1 at open if the table's name begins like TiDB's keys, so check again here.
        check_api_version(Failure(result.error, WriteOutcome.MAYBE_APPLIED, result.detail), self._settings())
        raise DatabaseCallError(": ".join(filter(None, (result.error, result.detail))), result.error)

    def _settings(self) -> TikvSettings:
        settings = getattr(self._driver, "settings", None)
        return settings if isinstance(settings, TikvSettings) else TikvSettings.from_config(self._config)


async def _reject_mixing_raw_and_txn(table: str, tikv: TikvSettings, prefix: bytes) -> None:
    """Raise ``PropertyError`` if the table has raw data but ``tikv.type`` is ``txn``, or the reverse.

    The check scans the table through the TiKV API that is not configured. A failed scan is ignored, because not every
    cluster allows both APIs.
    """
    from ycsbpy.databases.tikv.tables.deletion import open_key_deleter

    other, is_there = "raw" if tikv.type == "txn" else "txn", False
    with suppress(CallFailed, ClusterError, PropertyError):
        async with open_key_deleter(replace(tikv, type=other, cf="default")) as keys:
            async for _, _, page in keys.scan_key_pages(*_prefix_range(prefix)):
                if page:
                    is_there = any(b":" not in key[len(prefix) :] and not keys.is_non_table_key(key) for key in page)
                    break
    if is_there:
        raise raw_txn_mismatch_error(table, other)


@contextmanager
def _reraise_as_cluster_error() -> Iterator[None]:
    try:
        yield
    except CallFailed as error:
        failure = error.failures[0]
        raise ClusterError(": ".join(filter(None, (failure.name, printable(failure.detail))))) from None


def _metadata_key(table: str, name: str) -> bytes:
    if not name:
        return _encode_utf8(table)
    return _encode_utf8(f"{table}/{name}" if _CHECKPOINT_NAME_PATTERN.fullmatch(name) else f"{table}:{name}")


def _parse_metadata_key(table: str, key: bytes) -> str:
    """Extract the name of a metadata entry from its key, such as ``NAME`` from ``usertable:NAME``.

    Return an empty string if the key is only the table's name, or belongs to another table.
    """
    name = key[len(_encode_utf8(table)) + 1 :].decode(errors="replace")
    return name if _metadata_key(table, name) == key else ""


def _first_field_as_text(row: Row | None) -> str:
    return next(iter((row or {}).values()), b"").decode(errors="replace")


def _row_if_ycsb_encoded(value: bytes, first_field: str) -> Row | None:
    """Return ``{first_field: value}`` if ``value`` is an encoded YCSB record, otherwise ``None``.

    This is used before dropping a table, to make sure that it holds benchmark data and not an application's. The caller
    expects a row, but TiKV stores no field names, so the whole value is returned as one field.

    An empty record gives ``None``: it is a single zero byte, which any application could have written.
    """
    try:
        _ROW_CODEC.decode(value)
    except ValueError:
        return None
    return {first_field: value} if len(value) > 1 else None


def _prefix_range(prefix: bytes) -> tuple[bytes, bytes]:
    return prefix, prefix[:-1] + bytes([prefix[-1] + 1])


def _full_metadata_key(name: str) -> bytes:
    return _encode_utf8(f"{METADATA_TABLE}:{name}")


def _encode_utf8(text: str) -> bytes:
    return text.encode(errors="surrogateescape")
