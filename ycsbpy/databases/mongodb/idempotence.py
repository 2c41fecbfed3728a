"""Decides which commands of a scenario's load are idempotent, so that ``--resume`` may send them again."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from ycsbpy.databases.mongodb.scenario_commands import ReadWriteKind, parse_command

_IDEMPOTENT_OPERATORS = frozenset({"$set", "$setOnInsert", "$unset", "$addToSet", "$min", "$max"})


def is_command_idempotent(time_series: Collection[str], arguments: Any) -> bool:
    """Return whether a resumed load can safely repeat the ``db.command`` call with these arguments.

    An insert is safe if every document has an ``_id``, because duplicates can then be skipped. Writes to the
    collections in ``time_series`` are never safe, because MongoDB does not enforce a unique ``_id`` there.
    """
    command = parse_command(arguments)
    document = command.document
    if command.read_write_kind is ReadWriteKind.READS or command.name == "createIndexes":
        return True
    if document[command.name] in time_series:
        return False
    if command.name == "insert":
        return all("_id" in one for one in document.get("documents", ()))
    return command.name == "update" and all(_is_idempotent_update(one.get("u")) for one in document.get("updates", ()))


def _is_idempotent_update(update: object) -> bool:
    """Return whether an update replaces its document or uses only idempotent operators, such as ``$set``."""
    return isinstance(update, Mapping) and all(name in _IDEMPOTENT_OPERATORS for name in update if name.startswith("$"))
