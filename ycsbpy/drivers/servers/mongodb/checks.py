"""Refuses what cannot work in MongoDB, before anything is written."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import NotSupportedError, UsageError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ycsbpy.config import Config
    from ycsbpy.drivers.capabilities import Intent
    from ycsbpy.drivers.servers.mongodb.sessions import Document

__all__ = [
    "COMMAND_BYTES",
    "check_privileges",
    "check_record_size",
    "check_writable",
    "other_database",
    "statement_bytes",
]

COMMAND_BYTES = 16 * 2**20
"""The size of the largest document, and so of all statements of a command."""
_FIELD_BYTES = 7
"""What BSON adds to the name and the value of a binary field."""
_FRAME_BYTES = 64
"""The most that a statement adds to its key and fields."""
_DIGITS = 20
_ACTIONS = {
    "READ": ("find",),
    "SCAN": ("find",),
    "INSERT": ("insert",),
    "UPDATE": ("update",),
    "READ_MODIFY_WRITE": ("find", "update"),
    "DELETE": ("remove",),
}


def statement_bytes(key_bytes: int, fields: Collection[str], value_bytes: int) -> int:
    """The most bytes of a statement that writes such a record."""
    return _FRAME_BYTES + key_bytes + len("".join(fields).encode()) + _FIELD_BYTES * len(fields) + value_bytes


def check_record_size(intent: Intent) -> None:
    config = intent.config
    numbered = len(config.text("keyprefix").encode(errors="replace")) + max(config.integer("zeropadding"), _DIGITS)
    size = statement_bytes(max(numbered, config.integer("maxkeylength")), field_names(config), intent.largest_record)
    if intent.largest_record and size > COMMAND_BYTES:
        raise NotSupportedError(
            f"with their keys and the names of their fields, records have up to {size:,} bytes, and mongodb holds "
            f"{COMMAND_BYTES:,}; lower fieldcount or fieldlength"
        )


def other_database(config: Config, of_url: str) -> str:
    """A remark if the URL names a database that is not used; otherwise an empty string."""
    if config.was_set("mongodb.db") or of_url in (config.text("mongodb.db"), "admin"):
        return ""
    return (
        f"as in go-ycsb, the table is in the database {config.text('mongodb.db')}; "
        f"for that of mongodb.url, write -p mongodb.db={printable(of_url)}"
    )


def check_writable(hello: Document, copies: object, collections: Iterable[Document]) -> None:
    """``hello`` is what the server says about itself, and ``copies`` the ``w`` of the write concern."""
    if hello.get("ismaster") is False:
        raise UsageError("mongodb.url names a member that is not the primary; name its replicaSet, or the primary")
    if isinstance(copies, int) and copies > 1 and "setName" not in hello and hello.get("msg") != "isdbgrid":
        raise UsageError(f"mongodb.url has w={copies}, but the server is not in a replica set; write w=1")
    for collection in collections:
        if (kind := collection.get("type", "collection")) != "collection":
            name = printable(collection["name"])
            raise UsageError(
                f"the table {name} is a {printable(kind)}, not a plain collection; take another with --table"
            )


def check_privileges(intent: Intent, privileges: Iterable[Document], remark: str) -> None:
    """``privileges`` are those of the user, as ``connectionStatus`` lists them."""
    database, granted = intent.config.text("mongodb.db"), set()
    for privilege in privileges:
        resource = privilege["resource"]
        is_about_table = resource.get("db") in ("", database) and resource.get("collection") in ("", intent.table)
        if is_about_table or resource.get("anyResource"):
            granted.update(privilege["actions"])
    needed = _actions(intent)
    if "anyAction" not in granted and (missing := sorted(needed - granted)):
        place = printable(f"{database}.{intent.table}")
        advice = remark or "grant it, for example with the role readWrite, or choose another mongodb.db"
        raise UsageError(f"the user lacks the privilege to {', '.join(missing)} in {place}; {advice}")


def _actions(intent: Intent) -> set[str]:
    """A workload that does not name its operations may need fewer than all."""
    actions = set()
    if not intent.operations.issuperset(_ACTIONS):
        actions = {action for name in intent.operations for action in _ACTIONS.get(name, ())}
    if intent.drops:
        actions |= {"find", "listIndexes", "dropCollection"}
    return actions
