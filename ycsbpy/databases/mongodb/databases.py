"""Determines which MongoDB database contains a table.

Normally, the property ``mongodb.db`` names the database. A URL that ends in ``/admin`` only says where to log in.

However, an earlier release also stored the tables in ``admin`` when given such a URL. For compatibility, this still
happens in either of two cases:

- The table already exists in ``admin``.
- The user has privileges for the table only in ``admin``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from pymongo import ReadPreference
from pymongo.errors import InvalidName, OperationFailure

from ycsbpy.config.origins import Origin
from ycsbpy.config.values import printable
from ycsbpy.databases.common.connections import one_line_message
from ycsbpy.databases.mongodb.connector import LOCAL_READ_CONCERN
from ycsbpy.wording import format_command

if TYPE_CHECKING:
    from collections.abc import Iterable

    from pymongo import AsyncMongoClient
    from pymongo.asynchronous.database import AsyncDatabase

    from ycsbpy.config import Config
    from ycsbpy.databases.mongodb.connector import Document

ADMIN_DB = "admin"
METADATA_COLLECTION = "ycsbpy.tables"
"""The collection that stores the metadata of all tables in its database."""


class MongoDatabaseHandles(NamedTuple):
    """The MongoDB database that contains a table, with one PyMongo handle for the workload and one that always reads
    from the primary."""

    name: str
    db_for_workload: AsyncDatabase[Document]
    """The database handle with the URL's read preference and read concern."""
    primary_handle: AsyncDatabase[Document]
    """The database handle for reads that must see every acknowledged write, regardless of the URL's options."""


class TableToDatabaseMap:
    """Determines which MongoDB database contains each table.

    This is normally the database in the property ``mongodb.db``; an invalid name raises ``PropertyError``. Older ycsbpy
    versions may have put a table in the ``admin`` database instead.
    """

    def __init__(self, config: Config, client: AsyncMongoClient[Document]) -> None:
        try:
            self.default = _open_database(client, config.text("mongodb.db"))
        except InvalidName as error:
            raise config.error("mongodb.db", one_line_message(error)) from None
        self._admin = _open_database(client, ADMIN_DB)
        self._url_database = client.get_default_database(self.default.name).name
        self._db_was_set = config.was_set("mongodb.db")
        self.must_search_admin_db = (
            self._url_database == ADMIN_DB != self.default.name and config.origin("mongodb.url") is Origin.URL
        )
        self._tables_in_admin: set[str] = set()
        self._privileges: list[Document] = []
        self._by_table: dict[str, MongoDatabaseHandles] = {}

    async def cache_admin_db_table_names(self) -> None:
        """Find and cache the tables in the ``admin`` database, where older ycsbpy versions sometimes stored them.

        This includes tables that have ycsbpy metadata but no collection, because loading them was interrupted. If
        ``must_search_admin_db`` is true, call this method before looking up any table.
        """
        listing = await self._run_admin_command({"listCollections": 1, "nameOnly": True, "authorizedCollections": True})
        names = {collection["name"] for collection in first_cursor_batch(listing)}
        if METADATA_COLLECTION in names:
            recorded = await self._run_admin_command({"distinct": METADATA_COLLECTION, "key": "_id.table"})
            names.update(map(str, recorded.get("values", ())))
        self._tables_in_admin = {name for name in names if not name.startswith("system.")}
        self._privileges = parse_privileges(
            await self._run_admin_command({"connectionStatus": 1, "showPrivileges": True})
        )
        self._by_table.clear()

    async def _run_admin_command(self, command: Document) -> Document:
        try:
            return await self._admin.db_for_workload.command(command, read_preference=ReadPreference.PRIMARY_PREFERRED)
        except OperationFailure:  # the user may not use admin, and so has no table there
            return {}

    def database_of(self, table: str) -> MongoDatabaseHandles:
        if table not in self._by_table:
            is_in_admin = table in self._tables_in_admin or self._can_insert_only_in_admin_db(table)
            self._by_table[table] = self._admin if is_in_admin else self.default
        return self._by_table[table]

    def _can_insert_only_in_admin_db(self, table: str) -> bool:
        may_insert_in_admin = "insert" in granted_actions(self._privileges, ADMIN_DB, table)
        return may_insert_in_admin and "insert" not in granted_actions(self._privileges, self.default.name, table)

    def unused_database_warning(self) -> str:
        """Return a warning if the URL names a database that is not used, otherwise an empty string."""
        if self._db_was_set or self._url_database in (self.default.name, ADMIN_DB):
            return ""
        flag = format_command("-p", f"mongodb.db={self._url_database}")
        return f"as in go-ycsb, the table is in the database {self.default.name}; for that of mongodb.url, write {flag}"

    def warning_if_in_admin_db(self, table: str) -> str:
        """Return a warning if the table is in ``admin`` instead of ``mongodb.db``, otherwise an empty string."""
        if self.database_of(table) is self.default:
            return ""
        warning = f"the table {printable(table)} is in the database admin, which MongoDB never shards"
        if self._can_insert_only_in_admin_db(table):
            return f"{warning}, because the user may not write to {self.default.name}"
        return f"{warning}; for one in {self.default.name}, write /{self.default.name}?authSource=admin in the URL"


def _open_database(client: AsyncMongoClient[Document], name: str) -> MongoDatabaseHandles:
    database = client[name]
    return MongoDatabaseHandles(
        name, database, database.with_options(read_preference=ReadPreference.PRIMARY, read_concern=LOCAL_READ_CONCERN)
    )


def first_cursor_batch(response: Document) -> list[Document]:
    """Return the documents in the first batch of a cursor response."""
    return list(response.get("cursor", {}).get("firstBatch", ()))


def parse_privileges(connection_status: Document) -> list[Document]:
    """Return the user's privileges. The list is empty if access control is off or the user has no role."""
    return list(connection_status.get("authInfo", {}).get("authenticatedUserPrivileges", ()))


def granted_actions(privileges: Iterable[Document], database: str, table: str) -> set[str]:
    """Return the actions, such as ``find``, that the privileges allow on a table."""
    granted = set()
    for privilege in privileges:
        resource = privilege["resource"]
        is_about_table = resource.get("db") in ("", database) and resource.get("collection") in ("", table)
        if is_about_table or resource.get("anyResource"):
            granted.update(privilege["actions"])
    return granted
