"""Tables in MongoDB are collections. The notes about them are documents in the collection ``ycsbpy.tables``."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, TypeVar

from pymongo.errors import OperationFailure

from ycsbpy.drivers.catalog import Catalog
from ycsbpy.drivers.servers.mongodb.sessions import UNAUTHORIZED, on_primary, reason_of
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from pymongo.asynchronous.client_session import AsyncClientSession
    from pymongo.asynchronous.database import AsyncDatabase

    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.drivers.servers.calls import Calls
    from ycsbpy.drivers.servers.connections import Pool
    from ycsbpy.drivers.servers.mongodb.sessions import Document
    from ycsbpy.ops import Row

__all__ = ["MongoCatalog", "fields_of"]

T = TypeVar("T")

_PAGE = 10_000
_OF_APPLICATIONS = ("validator", "viewOn", "timeseries", "encryptedFields")
_DROP_S = 600.0


class _NotAllowedError(UsageError):
    pass


class MongoCatalog(Catalog):
    _ycsbpy_drops_whole = True

    def __init__(self, database: AsyncDatabase[Document], calls: Calls, sessions: Pool[AsyncClientSession]) -> None:
        self._database = on_primary(database)
        self._as_workload = database
        self._notes = self._database["ycsbpy.tables"]
        self._calls, self._sessions = calls, sessions

    async def notes(self, table: str) -> dict[str, str]:
        try:
            notes = await self._ask(self._notes.find({"_id.table": table}).to_list)
        except _NotAllowedError:  # go-ycsb needs rights only on the table
            return {}
        return {str(note["_id"].get("name")): str(note.get("text")) for note in notes}

    async def write_note(self, table: str, name: str, text: str) -> None:
        note = _note(table, name)
        await self._calls.ask(self._sessions, lambda _: self._notes.replace_one(note, {"text": text}, upsert=True))

    async def delete_note(self, table: str, name: str) -> None:
        await self._calls.ask(self._sessions, lambda _: self._notes.delete_one(_note(table, name)))

    async def is_empty(self, table: str) -> bool:
        try:
            return await self._ask(partial(self._database[table].find_one, {}, ["_id"])) is None
        except _NotAllowedError:  # a load needs only the privilege to insert
            return False

    async def check_access(self, table: str) -> None:
        """Raise ``UsageError`` unless the workload can read the table. That may need no primary."""
        try:
            await self._ask(partial(self._as_workload[table].find_one, {}, ["_id"]))
        except _NotAllowedError as error:
            raise UsageError(f"{error}; name a user with a role in mongodb.username and mongodb.password") from None

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        listing: Document = {"listCollections": 1, "filter": {"name": table}}
        listing |= {"nameOnly": selection.all_keys, "authorizedCollections": selection.all_keys}  # needs no privilege
        found = (await self._ask(lambda: self._database.command(listing)))["cursor"]["firstBatch"]
        if not found:
            return ()
        if not selection.all_keys:
            await self._check(table, found[0], selection)
        await self._ask(lambda: self._database.drop_collection(table), _DROP_S)
        selection.dropped_whole()
        return ()

    async def _check(self, table: str, description: Document, selection: Selection) -> None:
        """Even an empty collection is an application's if it has rules or indexes for its documents."""
        collection = self._database[table]
        for option in _OF_APPLICATIONS:
            if description.get("options", {}).get(option):
                selection.refuse(f"it has the option {option}")
        indexes = await self._ask(collection.index_information)
        selection.check_fields(field for index in indexes.values() for field, _ in index["key"] if field != "_id")
        for direction in (1, -1):  # other types than strings are at the ends of the index
            end = await self._ask(partial(collection.find_one, {}, ["_id"], sort=[("_id", direction)]))
            if end is not None and type(end["_id"]) is not str:
                selection.refuse("it has an _id that is no string")
        after: Document = {"$gte": ""}
        while page := await self._ask(collection.find({"_id": after}, ["_id"], sort=["_id"], limit=_PAGE).to_list):
            await selection.check_records([document["_id"].encode() for document in page], partial(self._rows, table))
            after = {"$gt": page[-1]["_id"]}

    async def _rows(self, table: str, keys: Sequence[bytes]) -> Mapping[bytes, Row | None]:
        documents = await self._ask(
            self._database[table].find({"_id": {"$in": [key.decode() for key in keys]}}).to_list
        )
        return {document["_id"].encode(): fields_of(document) for document in documents}

    async def _ask(self, work: Callable[[], Awaitable[T]], seconds: float = 0.0) -> T:
        """A missing privilege is a ``UsageError``, because nothing was changed and repeating does not help."""

        async def attempt(_session: AsyncClientSession) -> T:
            try:
                return await work()
            except OperationFailure as error:
                if error.code != UNAUTHORIZED:
                    raise
                raise _NotAllowedError(f"mongodb: {reason_of(error)}") from None

        return await self._calls.ask(self._sessions, attempt, seconds=seconds)


def fields_of(document: Document) -> dict[str, bytes] | None:
    """The fields of a document; ``None`` unless all are binary."""
    values = dict(document)
    del values["_id"]
    return values if set(map(type, values.values())) <= {bytes} else None


def _note(table: str, name: str) -> Document:
    return {"_id": {"table": table, "name": name}}
