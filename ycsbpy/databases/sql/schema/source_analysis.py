"""Finds the statements in a scenario's source code, and the objects that they name, without sending them."""

from __future__ import annotations

import re
from contextlib import suppress
from itertools import pairwise
from typing import TYPE_CHECKING

from ycsbpy.databases.sql.schema.actions import SqlEffectKind, normalize_object_type
from ycsbpy.databases.sql.schema.script_analyzer import CREATING_ACTIONS, ScriptAnalyzer
from ycsbpy.databases.sql.statements.scripts import ScriptStatement, split_script
from ycsbpy.drivers.scenario_tables import FSTRING_FIELD_PLACEHOLDER, ObjectsNamedInDdl
from ycsbpy.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ycsbpy.databases.sql.schema.actions import SqlEffectOnObject
    from ycsbpy.databases.sql.schema.objects import SchemaObjectManager, SqlSessionSettings
    from ycsbpy.databases.sql.schema.script_analyzer import AnalyzedStatement
    from ycsbpy.databases.sql.statements.parsing import Syntax
    from ycsbpy.drivers.scenario_tables import DatabaseObject

_FORMAT_FIELD_PATTERN = re.compile(r"\{\w*\}|%[sd]")


def parse_string_literals_as_sql(
    texts: Sequence[str], syntax: Syntax, state: SqlSessionSettings
) -> Iterator[AnalyzedStatement]:
    """Parse the string literals of a scenario's source code as SQL, to find the objects that they affect. A string that
    is not SQL affects none."""
    for template in texts:
        text = _FORMAT_FIELD_PATTERN.sub(FSTRING_FIELD_PLACEHOLDER, template)
        with suppress(UsageError):  # such as a quote without an end
            yield from map(
                ScriptAnalyzer(syntax, state, {}).analyze, split_script(text, syntax) or [ScriptStatement(text, 1)]
            )


async def find_objects_named_in_ddl(texts: Sequence[str], objects: SchemaObjectManager) -> ObjectsNamedInDdl:
    """Return the existing database objects named by the ``CREATE`` and ``RENAME`` statements in ``texts``.

    ``texts`` are string literals from a benchmark's Python source; nothing is executed. A variable name, as in
    ``f"CREATE TABLE {name}"``, is assumed to hold one of the other literals.
    """
    state = await objects.session_state()
    statements = list(parse_string_literals_as_sql(texts, objects.dialect.syntax, state))
    actions = [action for each in statements for action in each.actions]
    schemas = {*state.search_path, *(schema for each in statements for schema in each.search_path or ())}
    creations = [each for each in actions if each.action_kind in CREATING_ACTIONS]
    new_names = _find_renames_of_user_objects(actions)
    if not (named := [*creations, *new_names]):
        return ObjectsNamedInDdl()

    def is_named(found: DatabaseObject, action: SqlEffectOnObject) -> bool:
        is_all_computed = FSTRING_FIELD_PLACEHOLDER in action.name and not action.name.replace(
            FSTRING_FIELD_PLACEHOLDER, ""
        )
        if is_all_computed and action.action_kind is not SqlEffectKind.ASSIGNS_NEW_NAME and found.name not in texts:
            return False
        if normalize_object_type(found.kind) != action.object_type or (
            found.schema and not action.schema and found.schema not in schemas
        ):
            return False
        return all(
            map(
                _matches_name_template,
                (action.name, action.table, action.schema),
                (found.name, found.table, found.schema),
                strict=True,
            )
        )

    all_schemas = schemas | {each.name if each.object_type == "schema" else each.schema for each in named}
    existing = await objects.find({each.object_type for each in named}, [""], all_schemas - {""})
    return ObjectsNamedInDdl(
        created=[found for found in existing if any(is_named(found, each) for each in creations)],
        rename_destinations=[found for found in existing if any(is_named(found, each) for each in new_names)],
    )


def _find_renames_of_user_objects(actions: Sequence[SqlEffectOnObject]) -> list[SqlEffectOnObject]:
    """Return all renames in an SQL script if it renames any object that it did not create; otherwise an empty list.

    All are returned because a user's table can be renamed repeatedly: from ``a`` to ``b``, and then from ``b`` to
    ``c``.
    """
    created = set()
    for action, following in pairwise(actions):
        if (
            action.action_kind in (SqlEffectKind.CREATES, SqlEffectKind.ASSIGNS_NEW_NAME)
            and FSTRING_FIELD_PLACEHOLDER not in action.name
        ):
            created.add((action.schema, action.name))
        if following.action_kind is SqlEffectKind.ASSIGNS_NEW_NAME and (action.schema, action.name) not in created:
            return [each for each in actions if each.action_kind is SqlEffectKind.ASSIGNS_NEW_NAME]
    return []


def _matches_name_template(written: str, name: str) -> bool:
    return (
        not written
        or re.fullmatch(re.escape(written).replace(FSTRING_FIELD_PLACEHOLDER, ".*"), name, re.IGNORECASE) is not None
    )
