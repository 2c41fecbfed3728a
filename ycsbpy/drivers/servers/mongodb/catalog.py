"""Tables in MongoDB are collections. The notes about them are documents in the collection ``ycsbpy.tables``."""

from __future__ import annotations

from typing import TYPE_CHECKING

from pymongo import ReadPreference

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import Catalog
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from pymongo.asynchronous.client_session import AsyncClientSession
    from pymongo.asynchronous.database import AsyncDatabase

    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.drivers.servers.calls import Calls
    from ycsbpy.drivers.servers.connections import Pool
    from ycsbpy.drivers.servers.mongodb.sessions import Document

__all__ = ["MongoCatalog"]

_SAMPLE = 100
_DROP_S = 600.0


class MongoCatalog(Catalog):
    def __init__(self, database: AsyncDatabase[Document], calls: Calls, sessions: Pool[AsyncClientSession]) -> None:
        self._database = database.with_options(read_preference=ReadPreference.PRIMARY_PREFERRED)
        self._notes = self._database["ycsbpy.tables"]
        self._calls, self._sessions = calls, sessions

    async def notes(self, table: str) -> dict[str, str]:
        notes = await self._calls.ask(self._sessions, lambda _: self._notes.find({"_id.table": table}).to_list())
        return {str(note["_id"].get("name")): str(note.get("text")) for note in notes}

    async def write_note(self, table: str, name: str, text: str) -> None:
        note = _note(table, name)
        await self._calls.ask(self._sessions, lambda _: self._notes.replace_one(note, {"text": text}, upsert=True))

    async def delete_note(self, table: str, name: str) -> None:
        await self._calls.ask(self._sessions, lambda _: self._notes.delete_one(_note(table, name)))

    async def is_empty(self, table: str) -> bool:
        return await self._calls.ask(self._sessions, lambda _: self._database[table].find_one({}, ["_id"])) is None

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        if not await self._calls.ask(
            self._sessions, lambda _: self._database.list_collection_names(filter={"name": table})
        ):
            return ()
        if not selection.all_keys and not await self._calls.ask(self._sessions, lambda _: self._has_layout(table)):
            raise UsageError(
                f"the collection {printable(table)} does not look like a table of YCSB, so it stays; "
                "drop --all-keys deletes it"
            )
        await self._calls.ask(self._sessions, lambda _: self._database.drop_collection(table), seconds=_DROP_S)
        selection.dropped_whole()
        return ()

    async def _has_layout(self, table: str) -> bool:
        """Look at both ends of the index, where keys of other types than strings are. An empty collection with
        indexes of fields is an application's."""
        collection, documents = self._database[table], []
        for direction in (1, -1):
            documents += await collection.find(sort=[("_id", direction)], limit=_SAMPLE).to_list()
        if documents:
            return all(map(_is_record, documents))
        indexes = await collection.index_information()
        return all(field == "_id" for index in indexes.values() for field, _ in index["key"])


def _is_record(document: Document) -> bool:
    kinds = {type(value) for name, value in document.items() if name != "_id"}
    return isinstance(document["_id"], str) and kinds == {bytes}


def _note(table: str, name: str) -> Document:
    return {"_id": {"table": table, "name": name}}
