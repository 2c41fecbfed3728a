"""Decides which commands of a scenario's load are idempotent, so that ``--resume`` may send them again."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from ycsbpy.databases.mongodb.scenario_commands import Effect, command_of

__all__ = ["is_idempotent"]

_SETTING = frozenset({"$set", "$setOnInsert", "$unset", "$addToSet", "$min", "$max"})


def is_idempotent(time_series: Collection[str], arguments: Any) -> bool:
    """Return whether a resumed load can safely repeat the ``db.command`` call with these arguments.

    A resumed load skips documents whose ``_id`` exists. That fails in the ``time_series`` collections, where ``_id`` is
    not unique.
    """
    command = command_of(arguments)
    document = command.document
    if command.effect is Effect.READS or command.name == "createIndexes":
        return True
    if document[command.name] in time_series:
        return False
    if command.name == "insert":
        return all("_id" in one for one in document.get("documents", ()))
    return command.name == "update" and all(_only_sets(one.get("u")) for one in document.get("updates", ()))


def _only_sets(update: object) -> bool:
    """Return whether an update replaces its document or uses only idempotent operators, such as ``$set``."""
    return isinstance(update, Mapping) and all(name in _SETTING for name in update if name.startswith("$"))
