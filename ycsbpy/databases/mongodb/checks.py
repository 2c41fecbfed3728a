"""Checks that a job can work on MongoDB, before anything is written."""

from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.mongodb.databases import granted_actions
from ycsbpy.databases.mongodb.write_concern import is_mongos
from ycsbpy.drivers.rowcodec import field_names
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.wording import format_count

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ycsbpy.databases.mongodb.connector import Document
    from ycsbpy.databases.mongodb.layout import CollectionLayout
    from ycsbpy.drivers.database import JobToValidate

MAX_COMMAND_BYTES = 16 * 2**20
"""MongoDB's maximum document size, which also limits the total size of a command's statements."""
_FIELD_OVERHEAD_BYTES = 7
"""BSON's overhead for a binary field, in addition to the name and value."""
_STATEMENT_OVERHEAD_BYTES = 64
"""The maximum overhead of a write statement, in addition to the key and fields."""
_MAX_KEY_DIGITS = 20
_SNAPSHOT_ISOLATION = "repeatable read"
_UNSATISFIABLE_CONCERN_CODES = {
    79: "the replica set has no write concern of that name",
    100: "the replica set has fewer members with data",
}
_PRIVILEGES_BY_OPERATION = {
    "READ": ("find",),
    "SCAN": ("find",),
    "INSERT": ("insert",),
    "UPDATE": ("update",),
    "READ_MODIFY_WRITE": ("find", "update"),
    "DELETE": ("remove",),
}


def max_write_statement_bytes(key_bytes: int, fields: Collection[str], value_bytes: int) -> int:
    """Return an upper bound for the size of the statement that writes one record."""
    return (
        _STATEMENT_OVERHEAD_BYTES
        + key_bytes
        + len("".join(fields).encode())
        + _FIELD_OVERHEAD_BYTES * len(fields)
        + value_bytes
    )


def check_record_size(intent: JobToValidate) -> None:
    config = intent.config
    numbered = len(config.text("keyprefix").encode(errors="replace")) + max(
        config.integer("zeropadding"), _MAX_KEY_DIGITS
    )
    size = max_write_statement_bytes(
        max(numbered, config.integer("maxkeylength")), field_names(config), intent.max_record_bytes
    )
    if intent.max_record_bytes and size > MAX_COMMAND_BYTES:
        raise NotSupportedError(
            f"with their keys and the names of their fields, records have up to {size:,} bytes, and mongodb holds "
            f"{MAX_COMMAND_BYTES:,}; lower fieldcount or fieldlength"
        )


def check_isolation(isolation: str) -> None:
    """Raise ``NotSupportedError`` if MongoDB lacks this isolation level. An empty string means the default level."""
    if isolation not in ("", _SNAPSHOT_ISOLATION):
        raise NotSupportedError(
            f'MongoDB has no transaction="{isolation}"; write True, '
            f'or "{_SNAPSHOT_ISOLATION}" for one snapshot of all shards'
        )


def check_capped_size(intent: JobToValidate, layout: CollectionLayout) -> None:
    """Raise ``UsageError`` if a capped collection is too small for the load.

    A full capped collection acknowledges each insert, and silently deletes its oldest records.
    """
    if not layout.size_limit_text:
        return
    config, problem = intent.config, f"the table {printable(intent.table)} is {layout.size_limit_text}"
    records = config.integer("insertcount" if config.value("insertcount") else "recordcount")
    is_constant = config.text("fieldlengthdistribution") == "constant"
    has_too_many = 0 < layout.options.get("max", 0) < records
    has_too_much = is_constant and layout.options.get("size", 0) < records * intent.max_record_bytes
    if intent.loads_records and intent.max_record_bytes and (has_too_many or has_too_much):
        raise UsageError(f"{problem}, so it cannot hold {format_count(records, 'record')}; choose another with --table")
    if "INSERT" in intent.operations:
        intent.warn(f"{problem}: when it is full, MongoDB deletes the oldest records")


def check_writable(hello: Document, write_concern_w: object, collections: Iterable[Document]) -> None:
    """Raise ``UsageError`` if the server or a collection cannot accept the job's writes.

    ``hello`` is the server's ``isMaster`` response, and ``write_concern_w`` is the write concern's ``w``.
    """
    if hello.get("ismaster") is False:
        raise UsageError("mongodb.url names a member that is not the primary; name its replicaSet, or the primary")
    if requires_secondaries(write_concern_w) and "setName" not in hello and not is_mongos(hello):
        raise UsageError(
            f"mongodb.url has w={printable(str(write_concern_w))}, but the server is not in a replica set; write w=1"
        )
    for collection in collections:
        if (kind := collection.get("type", "collection")) != "collection":
            name = printable(collection["name"])
            raise UsageError(
                f"the table {name} is a {printable(kind)}, not a plain collection; choose another with --table"
            )


def requires_secondaries(write_concern_w: object) -> bool:
    """Return whether a write concern's ``w`` needs more than one server, as ``w=2`` does.

    A custom name is assumed to need several servers too. ``w=majority`` does not, because a single server is its own
    majority.
    """
    return write_concern_w not in (None, 1, "majority")


def noop_write_command(table: str, write_concern_w: object) -> Document:
    """Build a no-op update that makes the server validate the write concern's ``w``.

    The client cannot validate ``w``, because it sees neither hidden members nor the members of shards.
    """
    nothing = {"q": {"_id": {"$in": []}}, "u": {"$set": {"nothing": 0}}}
    return {"update": table, "updates": [nothing], "writeConcern": {"w": write_concern_w, "wtimeout": 1}}


def check_write_concern(write_concern_w: object, response: Document) -> None:
    """Raise ``UsageError`` if the replica set can never satisfy the write concern, for example ``w=5`` with three
    members.

    ``response`` is the server's response to a no-op test write with that write concern.
    """
    if reason := _UNSATISFIABLE_CONCERN_CODES.get(response.get("writeConcernError", {}).get("code")):
        raise UsageError(f"mongodb.url has w={printable(str(write_concern_w))}, but {reason}; write w=majority")


def check_privileges(intent: JobToValidate, database: str, privileges: Iterable[Document], hint: str) -> None:
    """Raise ``UsageError`` if the user lacks a privilege for the job. ``privileges`` come from ``connectionStatus``."""
    granted = granted_actions(privileges, database, intent.table)
    needed = _required_privileges(intent)
    if "anyAction" not in granted and (missing := sorted(needed - granted)):
        namespace = printable(f"{database}.{intent.table}")
        advice = hint or "grant it, for example with the role readWrite, or choose another mongodb.db"
        raise UsageError(f"the user lacks the privilege to {', '.join(missing)} in {namespace}; {advice}")


def _required_privileges(intent: JobToValidate) -> set[str]:
    """Return the MongoDB privileges, such as ``find``, that a job needs on its table.

    A workload whose operations are not known in advance lists all operation types. Such a list is ignored, because
    demanding every privilege could reject a valid job.
    """
    actions = set()
    if not intent.operations.issuperset(_PRIVILEGES_BY_OPERATION):
        actions = {action for name in intent.operations for action in _PRIVILEGES_BY_OPERATION.get(name, ())}
    if intent.drops_table:
        actions |= {"find", "listIndexes", "dropCollection"}
    return actions
