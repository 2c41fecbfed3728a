"""Tracks the collections and views that a scenario creates on MongoDB, and which commands ``--resume`` may repeat.

A collection's UUID distinguishes it from an earlier collection with the same name.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any

from pymongo.errors import InvalidName

from ycsbpy.config.values import printable
from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.databases.mongodb.databases import METADATA_COLLECTION, first_cursor_batch
from ycsbpy.databases.mongodb.scenario_commands import ReadWriteKind, parse_command
from ycsbpy.databases.mongodb.write_concern import is_mongos
from ycsbpy.drivers.catalog import UNMEASURED_S
from ycsbpy.drivers.scenario_tables import ScenarioTableManager
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from pymongo.asynchronous.collection import AsyncCollection

    from ycsbpy.databases.mongodb.catalog import MongoCatalog
    from ycsbpy.databases.mongodb.connector import Document
    from ycsbpy.databases.mongodb.databases import MongoDatabaseHandles
    from ycsbpy.drivers.scenario_tables import DatabaseObject

_ID_PREFIX_FOR_VIEWS = "view "
_TIME_SERIES_BUCKETS_PREFIX = "system.buckets."

_IDEMPOTENT_OPERATORS = frozenset({"$set", "$setOnInsert", "$unset", "$addToSet", "$min", "$max"})


class MongoTableManager(ScenarioTableManager):
    word_for_table = "collection"

    def __init__(self, catalog: MongoCatalog, table_database: MongoDatabaseHandles) -> None:
        self._catalog, self._database = catalog, table_database.primary_handle

    async def fetch_unique_table_ids(self, names: Sequence[str]) -> dict[str, str]:
        """Return the UUID of each existing collection.

        A view has no UUID, so a hash of its definition is used. A time series uses the UUID of its buckets.
        """
        listed = await self._list_collections_by_name([self._collection(name).name for name in names])
        buckets = await self._list_collections_by_name(
            [_TIME_SERIES_BUCKETS_PREFIX + name for name, found in listed.items() if not _uuid_of(found)]
        )
        return {
            name: _collection_uuid_or_hash(listed[name], buckets.get(_TIME_SERIES_BUCKETS_PREFIX + name, {}))
            for name in names
            if name in listed
        }

    async def tables_with_unchanged_id(self, recorded: Mapping[str, str], present: Mapping[str, str]) -> list[str]:
        """Return the names of the collections that have not been replaced since the scenario created them.

        - ``recorded``: each collection's UUID at its creation, by name.
        - ``present``: each collection's current UUID, by name.

        ycsbpy 0.4.0 recorded an empty string for views and time series, so those are matched by name alone.
        """
        return [
            name
            for name, identity in present.items()
            if recorded.get(name) == identity
            or (recorded.get(name) == "" and identity.startswith(_ID_PREFIX_FOR_VIEWS))
        ]

    async def table_ids(self) -> set[str]:
        return set(map(_uuid_of, (await self._list_collections({})).values()))

    def extract_internal_table_id(self, identity: str) -> str:
        return identity

    async def database_name(self) -> str:
        return self._database.name

    async def mark_tables_as_created_by_ycsbpy(self, names: Sequence[str]) -> dict[str, str]:
        """Create any of the named collections that are missing, and return the UUID of each.

        MongoDB would create a collection at the first insert, but the caller must save the UUIDs before that. They
        later prove that a collection is still the scenario's, and not another one with the same name.
        """
        present = await self.fetch_unique_table_ids(names)
        for name in names:
            if name not in present:
                await self._catalog.run_in_session(partial(self._database.command, {"create": name}))
        return await self.fetch_unique_table_ids(names)

    async def metadata_of_all_tables_except(self, table: str, metadata_key: str) -> dict[str, str]:
        entries = await self._catalog.run_in_session(
            self._database[METADATA_COLLECTION].find({"_id.name": metadata_key}).to_list
        )
        return {
            str(entry["_id"]["table"]): str(entry.get("text")) for entry in entries if entry["_id"]["table"] != table
        }

    async def are_empty(self, names: Sequence[str]) -> bool:
        for name in names:
            if await self._catalog.run_in_session(partial(self._collection(name).find_one, {}, ["_id"])) is not None:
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
        for name in names:
            await self._catalog.run_in_session(self._collection(name).drop, UNMEASURED_S)

    async def manual_drop_statement(self, names: Sequence[str]) -> str:
        database = f"db.getSiblingDB({json.dumps(self._database.name)})"
        return "; ".join(f"{database}.getCollection({json.dumps(name)}).drop()" for name in names)

    async def _list_collections_by_name(self, names: Sequence[str]) -> dict[str, Document]:
        if not names:
            return {}
        return await self._list_collections({"name": {"$in": list(names)}})

    async def _list_collections(self, condition: Document) -> dict[str, Document]:
        async def list_all() -> list[Document]:
            cursor = await self._database.list_collections(filter=condition)
            return [dict(found) async for found in cursor]

        return {found["name"]: found for found in await self._catalog.run_in_session(list_all)}

    async def is_sharded(self) -> bool:
        return is_mongos(await self._catalog.run_in_session(partial(self._database.command, {"hello": 1})))

    async def make_is_idempotent_predicate(self) -> Callable[[Any], bool]:
        listing = {
            "listCollections": 1,
            "filter": {"type": "timeseries"},
            "nameOnly": True,
            "authorizedCollections": True,
        }
        time_series = first_cursor_batch(await self._catalog.run_in_session(partial(self._database.command, listing)))
        return partial(_is_command_idempotent, [found["name"] for found in time_series])

    def _collection(self, name: str) -> AsyncCollection[Document]:
        if name == METADATA_COLLECTION or name.startswith("system."):
            raise UsageError(f"tables: the name {printable(name)} is reserved")
        try:
            return self._database[name]
        except InvalidName as error:
            raise UsageError(f"tables: {printable(name)}: {one_line_message(error)}") from None


def _collection_uuid_or_hash(collection_info: Document, time_series_buckets_info: Document) -> str:
    definition = hashlib.sha256(repr(collection_info.get("options")).encode()).hexdigest()
    return _uuid_of(collection_info) or _ID_PREFIX_FOR_VIEWS + (_uuid_of(time_series_buckets_info) or definition)


def _uuid_of(collection_info: Document) -> str:
    return bytes(collection_info.get("info", {}).get("uuid", b"")).hex()


def _is_command_idempotent(time_series: Collection[str], arguments: Any) -> bool:
    """Return whether a resumed load can safely repeat the ``db.command`` call with these arguments.

    An insert is safe if every document has an ``_id``, because duplicates can then be skipped. Writes to the
    collections in ``time_series`` are never safe, because MongoDB does not enforce a unique ``_id`` there.
    """
    command = parse_command(arguments)
    document = command.document
    if command.read_write_kind is ReadWriteKind.READS or command.name == "createIndexes":
        return True
    if document[command.name] in time_series:
        return False
    if command.name == "insert":
        return all("_id" in one for one in document.get("documents", ()))
    return command.name == "update" and all(_is_idempotent_update(one.get("u")) for one in document.get("updates", ()))


def _is_idempotent_update(update: object) -> bool:
    """Return whether an update replaces its document or uses only idempotent operators, such as ``$set``."""
    return isinstance(update, Mapping) and all(name in _IDEMPOTENT_OPERATORS for name in update if name.startswith("$"))
