"""Manages tables in MongoDB. A table is a collection, and its metadata is in the collection ``ycsbpy.tables``."""

from __future__ import annotations

from contextlib import nullcontext
from functools import partial
from typing import TYPE_CHECKING

from pymongo.errors import OperationFailure

from ycsbpy.config.values import printable
from ycsbpy.databases.mongodb.connector import UNAUTHORIZED_ERROR_CODE, short_error_message
from ycsbpy.databases.mongodb.databases import ADMIN_DB, METADATA_COLLECTION, first_cursor_batch
from ycsbpy.databases.mongodb.layout import CollectionLayout, read_collection_layout
from ycsbpy.databases.mongodb.write_concern import is_mongos
from ycsbpy.drivers.catalog import ROWS_AT_EACH_END, UNMEASURED_S, BuiltInCatalog, TableSample
from ycsbpy.errors import UsageError
from ycsbpy.tables.metadata.manifest import MANIFEST_METADATA_KEY
from ycsbpy.wording import WarningLine

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence

    from pymongo.asynchronous.client_session import AsyncClientSession
    from pymongo.asynchronous.collection import AsyncCollection

    from ycsbpy.databases.common.calls import DatabaseCallRunner
    from ycsbpy.databases.common.connections import Pool
    from ycsbpy.databases.mongodb.connector import Document
    from ycsbpy.databases.mongodb.databases import TableToDatabaseMap
    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.ops import Row


_KEYS_PER_PAGE = 10_000
_OPTIONS_THAT_BLOCK_DROP = ("validator", "viewOn", "timeseries", "encryptedFields")
_ILLEGAL_OPERATION_CODE = 20


class _NotAllowedError(UsageError):
    """The MongoDB user lacks the privilege to run a command."""


class MongoCatalog(BuiltInCatalog):
    """Manages the benchmark's collections and their metadata."""

    is_drop_atomic = True

    def __init__(
        self, databases: TableToDatabaseMap, calls: DatabaseCallRunner, sessions: Pool[AsyncClientSession]
    ) -> None:
        self._databases = databases
        self._calls, self._sessions = calls, sessions
        self._tables_to_reload: set[str] = set()

    def _collection(self, table: str) -> AsyncCollection[Document]:
        return self._databases.database_of(table).primary_handle[table]

    def _metadata_collection(self, table: str) -> AsyncCollection[Document]:
        return self._databases.database_of(table).primary_handle[METADATA_COLLECTION]

    async def notes(self, table: str) -> dict[str, str]:
        """Return all metadata entries that ycsbpy has stored for a table, by name."""
        try:
            entries = await self.run_in_session(self._metadata_collection(table).find({"_id.table": table}).to_list)
        except _NotAllowedError:  # go-ycsb needs rights only on the table
            return {}
        return {str(entry["_id"].get("name")): str(entry.get("text")) for entry in entries}

    async def write_note(self, table: str, name: str, text: str) -> None:
        """Store one named metadata entry for a table."""
        entries, entry = self._metadata_collection(table), _metadata_filter(table, name)
        await self._calls.run_admin_call(
            self._sessions, lambda session: entries.replace_one(entry, {"text": text}, upsert=True, session=session)
        )

    async def delete_note(self, table: str, name: str) -> None:
        """Delete one of a table's metadata entries."""
        await self._calls.run_admin_call(
            self._sessions,
            lambda session: self._metadata_collection(table).delete_one(_metadata_filter(table, name), session=session),
        )

    async def is_empty(self, table: str) -> bool:
        try:
            return await self.run_in_session(partial(self._collection(table).find_one, {}, ["_id"])) is None
        except _NotAllowedError:  # a load needs only the privilege to insert
            return False

    async def sample(self, table: str) -> TableSample:
        rows: list[tuple[bytes, Row | None]] = []
        for direction in (1, -1):
            cursor = self._collection(table).find(sort=[("_id", direction)], limit=ROWS_AT_EACH_END)
            for document in await self.run_in_session(cursor.to_list):
                key = document["_id"]
                rows.append((str(key).encode(), extract_binary_fields(document) if type(key) is str else None))
            if len(rows) < ROWS_AT_EACH_END:
                break
        return TableSample(rows, is_empty=not rows)

    async def check_access(self, table: str) -> None:
        """Raise ``UsageError`` if the user may not read the table. The test read uses the workload's read
        preference."""
        try:
            await self.run_in_session(
                partial(self._databases.database_of(table).db_for_workload[table].find_one, {}, ["_id"])
            )
        except _NotAllowedError as error:
            raise UsageError(f"{error}; name a user with a role in mongodb.username and mongodb.password") from None

    async def fetch_collection_layout(self, table: str) -> CollectionLayout:
        return await read_collection_layout(self.run_command_if_allowed, self._databases.database_of(table).name, table)

    async def fetch_collection_info(self, table: str) -> list[Document]:
        """Return a collection's name and type, as reported by ``listCollections``.

        The list is empty if the collection does not exist, or the user has no permission to see it.
        """
        return first_cursor_batch(
            await self.run_command_if_allowed(
                self._databases.database_of(table).name, _build_collection_info_command(table)
            )
        )

    def mark_table_for_reload(self, table: str) -> None:
        """Record that a table will be loaded again right after it is dropped (the ``dropdata`` property).

        ``drop`` may then delete only the documents, so that the collection keeps its sharding, indexes and options.
        """
        self._tables_to_reload.add(table)

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        home = self._databases.database_of(table)
        listing = (
            _build_collection_info_command(table)
            if selection.all_keys
            else {"listCollections": 1, "filter": {"name": table}}
        )
        found = first_cursor_batch(await self.run_in_session(lambda: home.primary_handle.command(listing)))
        if not found:
            return ()
        if not selection.all_keys:
            await self._check_options_and_indexes(table, found[0], selection)
            await self._check_records_droppable(table, selection)
        notices: list[str] = []
        if table in self._tables_to_reload:
            layout = await self.fetch_collection_layout(table)
            if not layout.is_default or home.name == ADMIN_DB:
                # Workers look for the table in admin only while it exists.
                reason = await self._why_deletes_are_rejected(table)
                if not reason:
                    await self._delete_records(table, selection)
                    return [] if layout.is_default else [f"it keeps its layout: {layout}"]
                if not layout.is_default:
                    if MANIFEST_METADATA_KEY not in await self.notes(table):  # no load has created it
                        raise UsageError(
                            f"the collection {printable(table)} cannot be emptied, because {reason}; "
                            f"ycsbpy drop deletes it with its layout ({layout})"
                        )
                    notices = [WarningLine(f"lost with the table: {layout}; it could not stay, because {reason}")]
        if home.name == ADMIN_DB and is_mongos(await self.run_command_if_allowed(ADMIN_DB, {"isMaster": 1})):
            await self.run_in_session(partial(self._collection(table).delete_many, {}), UNMEASURED_S)
            selection.emptied_whole()
            return ["a sharded cluster cannot drop a collection in admin"]
        await self.run_in_session(lambda: home.primary_handle.drop_collection(table), UNMEASURED_S)
        selection.dropped_whole()
        return notices

    async def _why_deletes_are_rejected(self, table: str) -> str:
        """Return the reason why the server rejects deleting single records, or an empty string if it allows that."""

        async def delete_nothing() -> str:
            try:
                await self._collection(table).delete_many({"_id": {"$in": []}})
            except OperationFailure as error:
                if error.code == UNAUTHORIZED_ERROR_CODE:
                    return "the user lacks the privilege to remove"
                if error.code != _ILLEGAL_OPERATION_CODE:  # before MongoDB 5.0, for a capped collection
                    raise
                return short_error_message(error)
            return ""

        return await self.run_in_session(delete_nothing)

    async def _delete_records(self, table: str, selection: Selection) -> None:
        """Empty a collection by deleting its records in batches.

        MongoDB has no truncate command. Dropping and recreating the collection would lose its sharding chunks and
        zones.
        """
        async for page in self._iter_key_pages(table):
            chosen = [key.decode() for key in await selection.choose(page, partial(self._read_rows, table))]
            await self.run_in_session(
                partial(self._collection(table).delete_many, {"_id": {"$in": chosen}}), UNMEASURED_S
            )
        selection.emptied_whole()

    async def _check_options_and_indexes(self, table: str, description: Document, selection: Selection) -> None:
        """Refuse to drop a collection that appears to belong to an application, because it has options (such as a
        validator) or indexes on unknown fields. This also applies to an empty collection."""
        for option in _OPTIONS_THAT_BLOCK_DROP:
            if description.get("options", {}).get(option):
                selection.refuse(f"it has the option {option}")
        indexes = await self.run_in_session(self._collection(table).index_information)
        selection.check_fields(field for index in indexes.values() for field, _ in index["key"] if field != "_id")

    async def _check_records_droppable(self, table: str, selection: Selection) -> None:
        for direction in (1, -1):  # other types than strings are at the ends of the index
            end = await self.run_in_session(
                partial(self._collection(table).find_one, {}, ["_id"], sort=[("_id", direction)])
            )
            if end is not None and type(end["_id"]) is not str:
                selection.refuse("it has an _id that is not a string")
        async for page in self._iter_key_pages(table):
            await selection.check_records(page, partial(self._read_rows, table))

    async def _iter_key_pages(self, table: str) -> AsyncIterator[list[bytes]]:
        """Yield all string keys in sorted order, one page at a time."""
        collection = self._collection(table)
        after: Document = {"$gte": ""}
        while page := await self.run_in_session(
            collection.find({"_id": after}, ["_id"], sort=["_id"], limit=_KEYS_PER_PAGE).to_list
        ):
            yield [document["_id"].encode() for document in page]
            after = {"$gt": page[-1]["_id"]}

    async def _read_rows(self, table: str, keys: Sequence[bytes]) -> Mapping[bytes, Row | None]:
        documents = await self.run_in_session(
            self._collection(table).find({"_id": {"$in": [key.decode() for key in keys]}}).to_list
        )
        return {document["_id"].encode(): extract_binary_fields(document) for document in documents}

    async def run_command_if_allowed(self, database: str, command: Document) -> Document:
        """Run a command on the primary. Return an empty response if the command is forbidden or unsupported."""

        async def send() -> Document:
            try:
                return await self._databases.default.primary_handle.client[database].command(command)
            except OperationFailure:
                return {}

        return await self.run_in_session(send)

    async def run_in_session[T](self, work: Callable[[], Awaitable[T]], timeout_s: float = 0.0) -> T:
        """Run the callback ``work`` on a pooled session, with a timeout.

        A missing privilege raises ``UsageError``, because nothing was changed and a retry cannot help.
        """

        async def attempt(session: AsyncClientSession) -> T:
            can_bind = hasattr(session, "bind")  # since PyMongo 4.17; the work is cancelled by its session
            try:
                async with session.bind(end_session=False) if can_bind else nullcontext():
                    return await work()
            except OperationFailure as error:
                if error.code != UNAUTHORIZED_ERROR_CODE:
                    raise
                raise _NotAllowedError(f"mongodb: {short_error_message(error)}") from None

        return await self._calls.run_admin_call(self._sessions, attempt, seconds=timeout_s)


def extract_binary_fields(document: Document) -> dict[str, bytes] | None:
    """Return a document's fields without ``_id``, or ``None`` if any value is not binary."""
    values = dict(document)
    del values["_id"]
    return values if set(map(type, values.values())) <= {bytes} else None


def _build_collection_info_command(table: str) -> Document:
    """Build a ``listCollections`` command for only the table's name and type, which needs no privilege."""
    return {"listCollections": 1, "filter": {"name": table}, "nameOnly": True, "authorizedCollections": True}


def _metadata_filter(table: str, name: str) -> Document:
    return {"_id": {"table": table, "name": name}}
