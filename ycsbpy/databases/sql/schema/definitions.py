"""Finds the objects that the statements in a scenario's source code name, for the notes of earlier releases."""

from __future__ import annotations

import re
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING

from ycsbpy.databases.sql.schema.actions import Verb, family_of
from ycsbpy.databases.sql.schema.script_reader import CREATING, ScriptReader
from ycsbpy.databases.sql.statements.scripts import Step, split_script
from ycsbpy.drivers.own_tables import COMPUTED, Definitions
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ycsbpy.databases.sql.schema.actions import Action
    from ycsbpy.databases.sql.schema.objects import Objects
    from ycsbpy.drivers.own_tables import DatabaseObject

__all__ = ["find_definitions"]

_FORMAT_FIELD = re.compile(r"\{\w*\}|%[sd]")


async def find_definitions(texts: Sequence[str], objects: Objects) -> Definitions:
    """Most of the ``texts`` are no statements. A name that is wholly computed may be any of those."""
    syntax, state = objects.dialect.syntax, await objects.session_state()
    actions: list[Action] = []
    schemas = set(state.path)
    for template in texts:
        text = _FORMAT_FIELD.sub(COMPUTED, template)
        reader = ScriptReader(syntax, state, {})
        with suppress(UsageError):  # such as a quote without an end
            for statement in map(reader.read, split_script(text, syntax) or [Step(text, 1)]):
                actions += statement.actions
                schemas.update(statement.path or ())
    creations = [each for each in actions if each.verb in CREATING]
    new_names = _new_names(actions)
    if not (named := [*creations, *new_names]):
        return Definitions()

    def is_named(found: DatabaseObject, action: Action) -> bool:
        if action.name == COMPUTED and action.verb is not Verb.RENAMES_TO and found.name not in texts:
            return False
        if family_of(found.kind) != action.family or (
            found.schema and not action.schema and found.schema not in schemas
        ):
            return False
        return all(map(_matches, (action.name, action.table, action.schema), (found.name, found.table, found.schema)))

    places = schemas | {each.name if each.family == "schema" else each.schema for each in named}
    existing = await objects.find({each.family for each in named}, [""], places - {""})
    return Definitions(
        created=[found for found in existing if any(is_named(found, each) for each in creations)],
        renamed=[found for found in existing if any(is_named(found, each) for each in new_names)],
    )


def _new_names(actions: Sequence[Action]) -> list[Action]:
    """The targets of all renames, unless the statements have surely created each object before they rename it."""
    created = set()
    for action, following in pairwise(actions):
        if action.verb in (Verb.CREATES, Verb.RENAMES_TO) and COMPUTED not in action.name:
            created.add((action.schema, action.name))
        if following.verb is Verb.RENAMES_TO and (action.schema, action.name) not in created:
            return [each for each in actions if each.verb is Verb.RENAMES_TO]
    return []


def _matches(written: str, name: str) -> bool:
    return not written or re.fullmatch(re.escape(written).replace(COMPUTED, ".*"), name, re.IGNORECASE) is not None
