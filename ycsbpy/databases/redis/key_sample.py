"""Finds out whose keys a Redis database holds. ``SCAN`` returns keys in the order of their hashes, so its first pages
are a random sample."""

import re
from contextlib import suppress
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.redis.counters import fetch_info
from ycsbpy.databases.redis.layouts import metadata_key, record_key
from ycsbpy.errors import ClusterError, NotSupportedError
from ycsbpy.tables.metadata.created_objects import CreatedObjects
from ycsbpy.tables.metadata.manifest import CREATED_TABLES_METADATA_KEY, Manifest
from ycsbpy.tables.records.recognizer import BenchmarkDataRecognizer

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.databases.redis.driver import RedisDriver
    from ycsbpy.databases.redis.router import Router, ServerConnections
    from ycsbpy.drivers.database import JobToValidate

_MAX_KEYS_PER_MASTER, _KEYS_PER_SCAN = 200_000, 2000
_KEYS_TO_MEASURE = 20
_METADATA_PREFIX, _PROBES_PREFIX = metadata_key(""), b"ycsbpy_probes_"


class TableSize(NamedTuple):
    keys: float
    bytes: float


async def describe_foreign_keys(driver: RedisDriver, intent: JobToValidate) -> str:
    """Describe keys on any master that no benchmark is known to have written; empty if there are none."""
    router, keys = driver.catalog_router, list[bytes]()
    try:
        for master in router.masters():
            databases = [name for name in await fetch_info(router, master, "keyspace") if re.fullmatch(r"db\d+", name)]
            if others := [name for name in databases if name != f"db{driver.settings.db}"]:
                return f"the keys in {others[0]}"
            if databases:
                keys += await _sample_keys(router, master)
        stranger = await _find_foreign_key(driver, intent, keys)
    except ClusterError, NotSupportedError:
        return "keys that the user may not list or read"
    return "" if stranger is None else f"others' keys, such as {repr(stranger[:60])[1:]}"


async def measure_table(router: Router, table: str) -> TableSize:
    """Estimate the size of a table on all masters. What the user may not list or measure is left out."""
    prefix, total = record_key(table, b""), TableSize(0, 0)
    for master in router.masters():
        with suppress(ClusterError):
            sample = await _sample_keys(router, master)
            if keys := [key for key in sample if key.startswith(prefix)]:
                count = await router.execute(master, "DBSIZE") * len(keys) / len(sample)
                sizes = [await router.execute(master, "MEMORY", "USAGE", key) or 0 for key in keys[:_KEYS_TO_MEASURE]]
                total = TableSize(total.keys + count, total.bytes + count * fmean(sizes))
    return total


async def _sample_keys(router: Router, master: ServerConnections) -> list[bytes]:
    keys, cursor = list[bytes](), None
    while cursor != b"0" and len(keys) < _MAX_KEYS_PER_MASTER:
        cursor, page = await router.execute(master, "SCAN", cursor or 0, "COUNT", _KEYS_PER_SCAN)
        keys += page
    return keys


async def _find_foreign_key(driver: RedisDriver, intent: JobToValidate, keys: Sequence[bytes]) -> bytes | None:
    """Return a key that belongs neither to the job, nor to a table with metadata, nor to one with YCSB's records."""
    catalog = driver.catalog()
    ours = [_METADATA_PREFIX, _PROBES_PREFIX, record_key(intent.table, b""), *_encode(intent.scenario_tables)]
    for key in keys:
        if key.startswith(_METADATA_PREFIX):
            table = key.removeprefix(_METADATA_PREFIX).decode(errors="surrogateescape")
            created = CreatedObjects.parse((await catalog.notes(table)).get(CREATED_TABLES_METADATA_KEY, ""), table)
            ours += [record_key(table, b"")] if created is None else _encode(created.table_ids_by_name)
    recognizer = BenchmarkDataRecognizer(Manifest.from_config(intent.config), None)
    prefixes = tuple(ours)
    for key in keys:
        if not key.startswith(prefixes):
            table = key.rpartition(b"/")[0].decode(errors="surrogateescape")
            rows = (await catalog.sample(table)).rows if table else ()
            if not rows or not all(recognizer.is_benchmark_record(*pair) for pair in rows):
                return key
            prefixes += (record_key(table, b""),)  # a cache has evicted the table's metadata
    return None


def _encode(names: Iterable[str]) -> list[bytes]:
    return [name.encode(errors="surrogateescape") for name in names]
