"""Finds the statements in a scenario's source code, and the objects that they name, without sending them."""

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
    from collections.abc import Iterator, Sequence

    from ycsbpy.databases.sql.schema.actions import Action
    from ycsbpy.databases.sql.schema.objects import Objects, SessionState
    from ycsbpy.databases.sql.schema.script_reader import Statement
    from ycsbpy.databases.sql.statements.parsing import Syntax
    from ycsbpy.drivers.own_tables import DatabaseObject

__all__ = ["find_definitions", "statements_in"]

_FORMAT_FIELD = re.compile(r"\{\w*\}|%[sd]")


def statements_in(texts: Sequence[str], syntax: Syntax, state: SessionState) -> Iterator[Statement]:
    """Parse strings from source code as SQL. A string that is not SQL becomes a statement without actions."""
    for template in texts:
        text = _FORMAT_FIELD.sub(COMPUTED, template)
        with suppress(UsageError):  # such as a quote without an end
            yield from map(ScriptReader(syntax, state, {}).read, split_script(text, syntax) or [Step(text, 1)])


async def find_definitions(texts: Sequence[str], objects: Objects) -> Definitions:
    """Find the existing objects that the SQL in ``texts`` creates or renames. A name computed at run time is matched
    against all strings in ``texts``."""
    state = await objects.session_state()
    statements = list(statements_in(texts, objects.dialect.syntax, state))
    actions = [action for each in statements for action in each.actions]
    schemas = {*state.path, *(schema for each in statements for schema in each.path or ())}
    creations = [each for each in actions if each.verb in CREATING]
    new_names = _new_names(actions)
    if not (named := [*creations, *new_names]):
        return Definitions()

    def is_named(found: DatabaseObject, action: Action) -> bool:
        is_all_computed = COMPUTED in action.name and not action.name.replace(COMPUTED, "")
        if is_all_computed and action.verb is not Verb.RENAMES_TO and found.name not in texts:
            return False
        if family_of(found.kind) != action.family or (
            found.schema and not action.schema and found.schema not in schemas
        ):
            return False
        return all(map(_matches, (action.name, action.table, action.schema), (found.name, found.table, found.schema)))

    all_schemas = schemas | {each.name if each.family == "schema" else each.schema for each in named}
    existing = await objects.find({each.family for each in named}, [""], all_schemas - {""})
    return Definitions(
        created=[found for found in existing if any(is_named(found, each) for each in creations)],
        renamed=[found for found in existing if any(is_named(found, each) for each in new_names)],
    )


def _new_names(actions: Sequence[Action]) -> list[Action]:
    """Return the targets of all renames, or nothing if the statements certainly created each renamed object
    themselves."""
    created = set()
    for action, following in pairwise(actions):
        if action.verb in (Verb.CREATES, Verb.RENAMES_TO) and COMPUTED not in action.name:
            created.add((action.schema, action.name))
        if following.verb is Verb.RENAMES_TO and (action.schema, action.name) not in created:
            return [each for each in actions if each.verb is Verb.RENAMES_TO]
    return []


def _matches(written: str, name: str) -> bool:
    return not written or re.fullmatch(re.escape(written).replace(COMPUTED, ".*"), name, re.IGNORECASE) is not None
