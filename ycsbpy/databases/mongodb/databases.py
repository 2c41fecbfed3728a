"""Decides which of MongoDB's databases has a table.

That is ``mongodb.db``, with one exception. A URL that ends in ``/admin`` names only the database of the login, but an
earlier release took it for that of the tables. So with such a URL, a table stays in ``admin`` if it is there already,
or if the user may use it only there.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from pymongo import ReadPreference
from pymongo.errors import InvalidName, OperationFailure

from ycsbpy.config.config import IN_URL
from ycsbpy.config.values import printable
from ycsbpy.databases.common.connections import one_line
from ycsbpy.databases.mongodb.sessions import LATEST

if TYPE_CHECKING:
    from collections.abc import Iterable

    from pymongo import AsyncMongoClient
    from pymongo.asynchronous.database import AsyncDatabase

    from ycsbpy.config import Config
    from ycsbpy.databases.mongodb.sessions import Document

__all__ = ["ADMIN", "NOTES", "Databases", "Home", "documents_of", "granted_actions", "privileges_of"]

ADMIN = "admin"
NOTES = "ycsbpy.tables"
"""The collection with the notes about the tables of its database."""


class Home(NamedTuple):
    """The database of a table."""

    name: str
    as_workload: AsyncDatabase[Document]
    """With the read preference and the read concern of the URL."""
    on_primary: AsyncDatabase[Document]
    """For reads that must see every acknowledged write, whatever the URL says."""


class Databases:
    """Knows the database of each table. Raises ``PropertyError``. If it ``must_search``, ``search_admin`` must be
    called before ``home_of``."""

    def __init__(self, config: Config, client: AsyncMongoClient[Document]) -> None:
        try:
            self.usual = _home(client, config.text("mongodb.db"))
        except InvalidName as error:
            raise config.error("mongodb.db", one_line(error)) from None
        self._admin = _home(client, ADMIN)
        self._of_url = client.get_default_database(self.usual.name).name
        self._was_chosen = config.was_set("mongodb.db")
        self.must_search = self._of_url == ADMIN != self.usual.name and config.origin("mongodb.url") == IN_URL
        self._tables_in_admin: set[str] = set()
        self._privileges: list[Document] = []
        self._homes: dict[str, Home] = {}

    async def search_admin(self) -> None:
        """Find the tables in ``admin``, also those of which a killed load has left only the notes."""
        listing = await self._ask_admin({"listCollections": 1, "nameOnly": True, "authorizedCollections": True})
        names = {collection["name"] for collection in documents_of(listing)}
        if NOTES in names:
            noted = await self._ask_admin({"distinct": NOTES, "key": "_id.table"})
            names.update(map(str, noted.get("values", ())))
        self._tables_in_admin = {name for name in names if not name.startswith("system.")}
        self._privileges = privileges_of(await self._ask_admin({"connectionStatus": 1, "showPrivileges": True}))
        self._homes.clear()

    async def _ask_admin(self, command: Document) -> Document:
        try:
            return await self._admin.as_workload.command(command, read_preference=ReadPreference.PRIMARY_PREFERRED)
        except OperationFailure:  # the user may not use admin, and so has no table there
            return {}

    def home_of(self, table: str) -> Home:
        if table not in self._homes:
            is_in_admin = table in self._tables_in_admin or self._is_allowed_only_in_admin(table)
            self._homes[table] = self._admin if is_in_admin else self.usual
        return self._homes[table]

    def _is_allowed_only_in_admin(self, table: str) -> bool:
        may_insert_in_admin = "insert" in granted_actions(self._privileges, ADMIN, table)
        return may_insert_in_admin and "insert" not in granted_actions(self._privileges, self.usual.name, table)

    def unused_database(self) -> str:
        """A remark if the URL names a database that is not used; otherwise an empty string."""
        if self._was_chosen or self._of_url in (self.usual.name, ADMIN):
            return ""
        return (
            f"as in go-ycsb, the table is in the database {self.usual.name}; "
            f"for that of mongodb.url, write -p mongodb.db={printable(self._of_url)}"
        )

    def why_in_admin(self, table: str) -> str:
        """A remark if the table is in ``admin`` although ``mongodb.db`` is another database; otherwise empty."""
        if self.home_of(table) is self.usual:
            return ""
        remark = f"the table {printable(table)} is in the database admin, which MongoDB never shards"
        if self._is_allowed_only_in_admin(table):
            return f"{remark}, because the user may not write to {self.usual.name}"
        return f"{remark}; for one in {self.usual.name}, write /{self.usual.name}?authSource=admin in the URL"


def _home(client: AsyncMongoClient[Document], name: str) -> Home:
    database = client[name]
    return Home(name, database, database.with_options(read_preference=ReadPreference.PRIMARY, read_concern=LATEST))


def documents_of(answer: Document) -> list[Document]:
    """The first batch of the answer to a listing or a query."""
    return list(answer.get("cursor", {}).get("firstBatch", ()))


def privileges_of(connection_status: Document) -> list[Document]:
    """The user's privileges. There are none if the server has no access control, or the user no role."""
    return list(connection_status.get("authInfo", {}).get("authenticatedUserPrivileges", ()))


def granted_actions(privileges: Iterable[Document], database: str, table: str) -> set[str]:
    """What these privileges allow on a table, such as ``find``."""
    granted = set()
    for privilege in privileges:
        resource = privilege["resource"]
        is_about_table = resource.get("db") in ("", database) and resource.get("collection") in ("", table)
        if is_about_table or resource.get("anyResource"):
            granted.update(privilege["actions"])
    return granted
