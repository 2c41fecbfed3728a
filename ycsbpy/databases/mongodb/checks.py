"""Refuses what cannot work in MongoDB, before anything is written."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.mongodb.databases import granted_actions
from ycsbpy.databases.mongodb.write_concern import is_router
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ycsbpy.databases.mongodb.layout import Layout
    from ycsbpy.databases.mongodb.sessions import Document
    from ycsbpy.drivers.capabilities import Intent

__all__ = [
    "COMMAND_BYTES",
    "check_isolation",
    "check_privileges",
    "check_record_size",
    "check_room",
    "check_writable",
    "check_write_concern",
    "empty_write",
    "statement_bytes",
    "waits_for_others",
]

COMMAND_BYTES = 16 * 2**20
"""The size of the largest document, and so of all statements of a command."""
_FIELD_BYTES = 7
"""What BSON adds to the name and the value of a binary field."""
_FRAME_BYTES = 64
"""The most that a statement adds to its key and fields."""
_DIGITS = 20
_SNAPSHOT = "repeatable read"
_IMPOSSIBLE_CONCERNS = {
    79: "the replica set has no write concern of that name",
    100: "the replica set has fewer members with data",
}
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


def check_isolation(isolation: str) -> None:
    """``isolation`` is what a scenario has named for a transaction; empty if it has named nothing."""
    if isolation not in ("", _SNAPSHOT):
        raise NotSupportedError(
            f'MongoDB has no transaction="{isolation}"; write True, or "{_SNAPSHOT}" for one snapshot of all shards'
        )


def check_room(intent: Intent, layout: Layout) -> None:
    """Refuse a load that a capped collection cannot hold. A capped collection acknowledges each insert, and deletes its
    oldest records to make room."""
    if not layout.cap:
        return
    config, problem = intent.config, f"the table {printable(intent.table)} is {layout.cap}"
    records = config.integer("insertcount" if config.value("insertcount") else "recordcount")
    is_constant = config.text("fieldlengthdistribution") == "constant"
    has_too_many = 0 < layout.options.get("max", 0) < records
    has_too_much = is_constant and layout.options.get("size", 0) < records * intent.largest_record
    if intent.loads and intent.largest_record and (has_too_many or has_too_much):
        raise UsageError(f"{problem}, so it cannot hold {counted(records, 'record')}; choose another with --table")
    if "INSERT" in intent.operations:
        intent.warn(f"{problem}: when it is full, MongoDB deletes the oldest records")


def check_writable(hello: Document, copies: object, collections: Iterable[Document]) -> None:
    """Refuse a server or a collection that cannot take our writes. ``hello`` is what the server says about itself, and
    ``copies`` the ``w`` of the write concern."""
    if hello.get("ismaster") is False:
        raise UsageError("mongodb.url names a member that is not the primary; name its replicaSet, or the primary")
    if waits_for_others(copies) and "setName" not in hello and not is_router(hello):
        raise UsageError(
            f"mongodb.url has w={printable(str(copies))}, but the server is not in a replica set; write w=1"
        )
    for collection in collections:
        if (kind := collection.get("type", "collection")) != "collection":
            name = printable(collection["name"])
            raise UsageError(
                f"the table {name} is a {printable(kind)}, not a plain collection; choose another with --table"
            )


def waits_for_others(copies: object) -> bool:
    """Whether this ``w`` asks for members that a server need not have."""
    return copies not in (None, 1, "majority")


def empty_write(table: str, copies: object) -> Document:
    """A command that changes nothing, but lets the server judge ``w``. Only the server knows its hidden members and
    the members of its shards."""
    nothing = {"q": {"_id": {"$in": []}}, "u": {"$set": {"nothing": 0}}}
    return {"update": table, "updates": [nothing], "writeConcern": {"w": copies, "wtimeout": 1}}


def check_write_concern(copies: object, answer: Document) -> None:
    """Refuse a ``w`` that the replica set can never satisfy. ``answer`` is that to ``empty_write``."""
    if reason := _IMPOSSIBLE_CONCERNS.get(answer.get("writeConcernError", {}).get("code")):
        raise UsageError(f"mongodb.url has w={printable(str(copies))}, but {reason}; write w=majority")


def check_privileges(intent: Intent, database: str, privileges: Iterable[Document], remark: str) -> None:
    """Refuse a job for which the user lacks a privilege. ``privileges`` are those of the user, as ``connectionStatus``
    lists them."""
    granted = granted_actions(privileges, database, intent.table)
    needed = _actions(intent)
    if "anyAction" not in granted and (missing := sorted(needed - granted)):
        place = printable(f"{database}.{intent.table}")
        advice = remark or "grant it, for example with the role readWrite, or choose another mongodb.db"
        raise UsageError(f"the user lacks the privilege to {', '.join(missing)} in {place}; {advice}")


def _actions(intent: Intent) -> set[str]:
    """The privileges that a job needs on its table. A workload that does not name its operations may need fewer than
    all."""
    actions = set()
    if not intent.operations.issuperset(_ACTIONS):
        actions = {action for name in intent.operations for action in _ACTIONS.get(name, ())}
    if intent.drops:
        actions |= {"find", "listIndexes", "dropCollection"}
    return actions
