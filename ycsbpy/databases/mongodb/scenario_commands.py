"""Validates a scenario's MongoDB commands, labels them for reports, and classifies their errors."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.values import printable
from ycsbpy.databases.mongodb.connector import NOT_READY_CODES, UNAVAILABLE_CODES, classify_server_error
from ycsbpy.drivers.access import WRITE_CONFLICT
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.errors import UsageError
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.mongodb.connector import Document


class ReadWriteKind(Enum):
    """Whether a command reads or writes."""

    READS = auto()
    WRITES = auto()
    UNKNOWN = auto()


_CURSOR_COMMANDS = frozenset({"find", "aggregate", "listCollections", "listIndexes"})
_READ_CONCERN_COMMANDS = frozenset({"find", "aggregate", "count", "distinct"})
_READ_COMMANDS = (
    *_CURSOR_COMMANDS,
    *_READ_CONCERN_COMMANDS,
    "explain",
    "ping",
    "hello",
    "buildInfo",
    "collStats",
    "dbStats",
)
_WRITE_COMMANDS = (
    *("insert", "update", "delete", "findAndModify", "findandmodify"),
    *("create", "createIndexes", "collMod", "renameCollection", "drop", "dropIndexes", "dropDatabase"),
)
_READ_WRITE_KIND_BY_COMMAND = dict.fromkeys(_READ_COMMANDS, ReadWriteKind.READS) | dict.fromkeys(
    _WRITE_COMMANDS, ReadWriteKind.WRITES
)

_CURSOR_ADVICE, _TRANSACTION_ADVICE = (
    "each response already contains all documents of its cursor",
    "write transaction=True instead",
)
_ADVICE_BY_FORBIDDEN_COMMAND = {
    **dict.fromkeys(("getMore", "killCursors"), _CURSOR_ADVICE),
    **dict.fromkeys(("commitTransaction", "abortTransaction"), _TRANSACTION_ADVICE),
    **dict.fromkeys(("authenticate", "saslStart", "logout"), "later operations get the same connection"),
    "bulkWrite": "write insert, update or delete, which take several statements too",
}
_ADVICE_BY_FORBIDDEN_FIELD = {
    **dict.fromkeys(("lsid", "txnNumber", "startTransaction", "autocommit"), _TRANSACTION_ADVICE),
    "tailable": "its cursor would never end",
    "$readPreference": "write readPreference in mongodb.url",
}

_CONFLICT_CODES = {24: "LockTimeout", 112: "WriteConflict", 239: "MigrationConflict", 246: "SnapshotUnavailable"}
_TRANSIENT_CODES = {
    **UNAVAILABLE_CODES,
    **NOT_READY_CODES,
    1: "InternalError",
    43: "CursorNotFound",
    50: "MaxTimeMSExpired",
    251: "NoSuchTransaction",
    290: "TransactionExceededLifetimeLimitSeconds",
    11601: "Interrupted",
    14031: "OutOfDiskSpace",
}
"""The codes of errors that are caused by the server's state, not by an invalid command."""
_INVALID_COMMAND_CODES = {
    9: "FailedToParse",
    13: "Unauthorized",
    26: "NamespaceNotFound",
    40: "ConflictingUpdateOperators",
    48: "NamespaceExists",
    59: "CommandNotFound",
    72: "InvalidOptions",
    85: "IndexOptionsConflict",
    86: "IndexKeySpecsConflict",
    40324: "an unknown stage",
    40414: "IDLFailedToParse",
    40415: "IDLUnknownField",
}
"""The codes of errors that the server returns before it has changed any document."""


class Command(NamedTuple):
    """A MongoDB command from a scenario script, validated and ready to send."""

    name: str
    document: Document
    """A mutable copy of the command document, without ``$db``."""
    database: str
    """The target database. Empty means ``mongodb.db``."""
    read_write_kind: ReadWriteKind

    @property
    def has_cursor(self) -> bool:
        """Whether the command's results must be read through a cursor, as for ``find``.

        False for an aggregation that writes (``$out`` or ``$merge``), because a cursor would hide its write errors.
        """
        return (
            self.name in _CURSOR_COMMANDS
            and self.read_write_kind is ReadWriteKind.READS
            and not self.document.get("explain")
        )

    @property
    def takes_read_concern(self) -> bool:
        return self.name in _READ_CONCERN_COMMANDS

    @property
    def is_multi_write(self) -> bool:
        """Whether the command may write many documents. If it fails midway, the server does not report how many it
        changed."""
        if self.name == "update":
            return any(statement.get("multi") for statement in _documents_in_field(self.document, "updates"))
        if self.name == "delete":
            return any(not statement.get("limit") for statement in _documents_in_field(self.document, "deletes"))
        return self.name == "aggregate" or self.read_write_kind is ReadWriteKind.UNKNOWN

    @property
    def text(self) -> str:
        """The command's label in reports, such as ``find account by _id``. The label contains no values."""
        document, subject = self.document, self.document[self.name]
        text = f"{self.name} {subject}" if isinstance(subject, str) else self.name
        if stages := [str(name) for stage in _documents_in_field(document, "pipeline") for name in stage]:
            return f"{text}: {', '.join(stages)}"
        statements = _documents_in_field(document, "updates") or _documents_in_field(document, "deletes")
        condition = statements[0].get("q") if statements else document.get("filter") or document.get("query")
        return f"{text} by {', '.join(map(str, condition))}" if condition and isinstance(condition, Mapping) else text


def parse_command(args: Sequence[object]) -> Command:
    """Parse and validate the arguments of ``db.command``. Raises ``UsageError``."""
    if len(args) != 1 or not isinstance(args[0], Mapping) or not isinstance(next(iter(args[0]), None), str):
        raise UsageError('on MongoDB, db.command takes one document, such as {"find": "account", "filter": {"_id": 1}}')
    document = dict(args[0])
    database = document.pop("$db", "")
    name = next(iter(document), "")
    if not name or not isinstance(database, str):
        raise UsageError("db.command: the document must begin with the command, and $db must be a name")
    if name in _ADVICE_BY_FORBIDDEN_COMMAND:
        raise UsageError(f"db.command cannot send {name}: {_ADVICE_BY_FORBIDDEN_COMMAND[name]}")
    for field in document.keys() & _ADVICE_BY_FORBIDDEN_FIELD.keys():
        raise UsageError(f"db.command cannot send {printable(field)}: {_ADVICE_BY_FORBIDDEN_FIELD[field]}")
    if isinstance(concern := document.get("writeConcern"), Mapping) and concern.get("w") == 0:
        raise UsageError("db.command: with w=0, writes are not acknowledged; use w=1")
    effect = _READ_WRITE_KIND_BY_COMMAND.get(name, ReadWriteKind.UNKNOWN)
    if name == "aggregate":
        if not document.get("explain"):
            document.setdefault("cursor", {})
        stages = {key for stage in _documents_in_field(document, "pipeline") for key in stage}
        if "$changeStream" in stages:
            raise UsageError("db.command cannot send $changeStream: its cursor would never end")
        if stages & {"$out", "$merge"}:
            effect = ReadWriteKind.WRITES
    return Command(name, document, database, effect)


def _documents_in_field(document: Document, field: str) -> list[Mapping[str, Any]]:
    """Return the documents in a list field. Other values are skipped, and left for the server to reject."""
    parts = document.get(field)
    return [part for part in parts if isinstance(part, Mapping)] if isinstance(parts, list | tuple) else []


def to_statement_error(command: Command, error: Mapping[str, Any], *, in_transaction: bool) -> StatementError:
    """Convert a server error to a ``StatementError``."""
    code, result = error.get("code", 0), classify_server_error(error)
    if code in _CONFLICT_CODES and in_transaction:
        return StatementError(Outcome.FAILED, WRITE_CONFLICT, result.detail)
    outcome = Outcome.UNKNOWN if command.is_multi_write else result.outcome
    if in_transaction or command.read_write_kind is ReadWriteKind.READS or code in _INVALID_COMMAND_CODES:
        outcome = Outcome.FAILED
    is_script_error = code not in _TRANSIENT_CODES and code not in _CONFLICT_CODES
    return StatementError(outcome, result.error, result.detail, is_script_error=is_script_error)


def error_in_response(command: Command, response: Document, *, in_transaction: bool) -> StatementError | None:
    """Return an exception for a write error or write concern error in a response, or ``None``.

    MongoDB responds with ``ok: 1`` even if single statements failed, or too few members acknowledged the write.
    """
    if errors := response.get("writeErrors"):
        error = to_statement_error(command, errors[0], in_transaction=in_transaction)
        others = (to_statement_error(command, other, in_transaction=False) for other in errors[1:])
        if in_transaction or not (response.get("n") or any(other.may_have_written for other in others)):
            return error
        return StatementError(
            Outcome.UNKNOWN, error.result.error, error.result.detail, is_script_error=error.is_script_error
        )
    if "writeConcernError" in response:
        result = classify_server_error(response["writeConcernError"])
        return StatementError(Outcome.UNKNOWN, result.error, result.detail)
    return None
