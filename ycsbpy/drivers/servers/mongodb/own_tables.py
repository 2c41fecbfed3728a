"""The collections and views that a scenario creates on MongoDB. A collection's UUID tells it from an earlier one."""

from __future__ import annotations

import hashlib
import json
from functools import partial
from typing import TYPE_CHECKING, Any

from pymongo.errors import InvalidName

from ycsbpy.config.values import printable
from ycsbpy.drivers.own_tables import OwnTables
from ycsbpy.drivers.servers.connections import one_line
from ycsbpy.drivers.servers.mongodb.catalog import WHOLE_TABLE_S
from ycsbpy.drivers.servers.mongodb.databases import NOTES, documents_of
from ycsbpy.drivers.servers.mongodb.repeatable import can_repeat
from ycsbpy.drivers.servers.mongodb.write_concern import is_router
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from pymongo.asynchronous.collection import AsyncCollection

    from ycsbpy.drivers.servers.mongodb.catalog import MongoCatalog
    from ycsbpy.drivers.servers.mongodb.databases import Home
    from ycsbpy.drivers.servers.mongodb.sessions import Document

__all__ = ["MongoTables"]

_WITHOUT_UUID = "view "


class MongoTables(OwnTables):
    noun = "collection"

    def __init__(self, catalog: MongoCatalog, home: Home) -> None:
        self._catalog, self._database = catalog, home.on_primary

    async def identity(self, name: str) -> str | None:
        """A view has no UUID, so its definition stands in. A time series takes the UUID of its buckets."""
        if (found := await self._listed(self._collection(name).name)) is None:
            return None
        if uuid := _uuid_of(found):
            return uuid
        buckets = await self._listed(f"system.buckets.{name}") or {}
        return _WITHOUT_UUID + (_uuid_of(buckets) or hashlib.sha256(repr(found.get("options")).encode()).hexdigest())

    async def is_same(self, noted: str, present: str) -> bool:
        """Version 0.4.0 has noted an empty identity for a view and for a time series."""
        return present == noted or (not noted and present.startswith(_WITHOUT_UUID))

    async def claim(self, name: str) -> str | None:
        """MongoDB would create the collection at the first insert, when nobody notes that any more."""
        if await self.identity(name) is None:
            await self._catalog.ask(partial(self._database.command, {"create": name}))
        return await self.identity(name)

    async def is_empty(self, name: str) -> bool:
        return await self._catalog.ask(partial(self._collection(name).find_one, {}, ["_id"])) is None

    async def drop(self, names: Sequence[str], say: Callable[[str], None]) -> None:
        for name in names:
            await self._catalog.ask(self._collection(name).drop, WHOLE_TABLE_S)

    async def drop_statement(self, names: Sequence[str]) -> str:
        database = f"db.getSiblingDB({json.dumps(self._database.name)})"
        return "; ".join(f"{database}.getCollection({json.dumps(name)}).drop()" for name in names)

    async def _listed(self, name: str) -> Document | None:
        listing = {"listCollections": 1, "filter": {"name": name}}
        return next(iter(documents_of(await self._catalog.ask(partial(self._database.command, listing)))), None)

    async def is_spread(self) -> bool:
        return is_router(await self._catalog.ask(partial(self._database.command, {"hello": 1})))

    async def repeatable_calls(self) -> Callable[[Any], bool]:
        listing = {
            "listCollections": 1,
            "filter": {"type": "timeseries"},
            "nameOnly": True,
            "authorizedCollections": True,
        }
        time_series = documents_of(await self._catalog.ask(partial(self._database.command, listing)))
        return partial(can_repeat, [found["name"] for found in time_series])

    def _collection(self, name: str) -> AsyncCollection[Document]:
        if name == NOTES or name.startswith("system."):
            raise UsageError(f"tables: the name {printable(name)} is reserved")
        try:
            return self._database[name]
        except InvalidName as error:
            raise UsageError(f"tables: {printable(name)}: {one_line(error)}") from None


def _uuid_of(listed: Document) -> str:
    return bytes(listed.get("info", {}).get("uuid", b"")).hex()
