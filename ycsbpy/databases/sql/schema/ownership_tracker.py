"""Tracks whether the user or the scenario script created each database object, so that the user's objects are never
dropped.

Objects are recognised by the server's internal id, which survives a rename or a rollback. If there is no id (MySQL may
hide it), they are recognised by name.
"""

from __future__ import annotations

from enum import IntEnum, auto
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.schema.actions import SqlEffectKind
from ycsbpy.databases.sql.schema.objects import object_key
from ycsbpy.drivers.scenario_tables import DatabaseObject

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.databases.sql.schema.actions import SqlEffectOnObject
    from ycsbpy.databases.sql.schema.objects import SchemaObjectManager
    from ycsbpy.databases.sql.schema.script_analyzer import AnalyzedStatement


class ObjectOwnership(IntEnum):
    """The creator of a database object: the user or the scenario script.

    The members are ordered from most to least protected against being dropped. If several creators are plausible, the
    most protected of them is assumed.
    """

    USER = auto()
    SCENARIO_MAY_RECREATE = auto()
    """An object, such as a scratch table, that the scenario script may recreate. ycsbpy's automatic cleanup skips
    it."""
    JUST_CREATED_BY_SCENARIO = auto()
    """The object was just created by the scenario script, in the function that is still running."""
    SCENARIO = auto()


class ObjectReference(NamedTuple):
    """A mention of a database object in an SQL statement.

    - ``action``: the object's name, and what the statement does to the object.
    - ``search_path``: the schemas in which to look up the name; ``None`` if unknown.
    """

    action: SqlEffectOnObject
    search_path: tuple[str, ...] | None

    def to_database_object(self) -> DatabaseObject:
        """Return a ``DatabaseObject`` built only from the name in the statement, for looking up the real object on the
        server."""
        action, schema = self.action, self.action.schema
        if not schema and self.search_path is not None and len(self.search_path) == 1:
            schema = self.search_path[0]
        return DatabaseObject(action.object_type, schema, action.name, action.name, "", action.table)


def object_references(
    statement: AnalyzedStatement, action_kinds: Iterable[SqlEffectKind] = SqlEffectKind
) -> list[ObjectReference]:
    return [
        ObjectReference(action, statement.search_path)
        for action in statement.actions
        if action.action_kind in action_kinds
    ]


class SchemaObjectCreatorTracker:
    def __init__(self, objects: SchemaObjectManager, database: str, unowned_table_ids: Iterable[str]) -> None:
        self._objects, self._database = objects, database
        self._owner_by_table_id = dict.fromkeys(unowned_table_ids, ObjectOwnership.USER)
        self._known_objects: dict[tuple[str, str], tuple[DatabaseObject, ObjectOwnership]] = {}
        """The owners of the objects recorded in the metadata, and of other objects found to exist already."""
        self._history: list[tuple[ObjectReference, ObjectOwnership | None]] = []
        """The ownership changes of names, in statement order. ``None`` means that the name became free."""
        self.has_altered_user_table = False
        """Whether an ``ALTER`` has changed a user's table. It may also have renamed the table, in a clause that
        ``actions.py`` does not parse."""

    def set_creator(self, objects: Iterable[DatabaseObject], owner: ObjectOwnership) -> None:
        for each in objects:
            self._known_objects[object_key(each)] = each, owner
            self._remember_table_id(each, owner)

    def _remember_table_id(self, found: DatabaseObject, owner: ObjectOwnership) -> None:
        if serial := self._objects.extract_internal_table_id(found.identity):
            self._owner_by_table_id[serial] = owner

    async def fetch_referenced_objects(self, references: Sequence[ObjectReference]) -> list[DatabaseObject]:
        """Query the system catalog for the objects that some SQL statements mention, and return those that exist.

        Any object that the benchmark is not known to have created is marked as the user's, so that it is never dropped.
        """
        found = await self._objects.find_by_names(
            [reference.to_database_object() for reference in references], self._database
        )
        for each in found:
            owner = self.creator_of(each)
            if owner in (None, ObjectOwnership.USER):
                self.set_creator([each], ObjectOwnership.USER)
            else:
                self._remember_table_id(each, owner)
        return found

    def creator_of(self, found: DatabaseObject) -> ObjectOwnership | None:
        """Return whether the user or the scenario script created a database object, or ``None`` if unknown.

        The first rule that applies decides:

        1. An object whose internal id was seen before keeps its creator.
        2. If a user's object had the same name before, the object is the user's.
        3. The last DDL statement that assigned the name decides: ``CREATE`` means the script, and ``RENAME`` keeps the
           creator.
        4. An object listed in the script's saved metadata is the script's.
        """
        if owner := self._owner_by_table_id.get(self._objects.extract_internal_table_id(found.identity)):
            return owner
        _, owner = self._known_objects.get(object_key(found), (None, None))
        if owner is ObjectOwnership.USER:
            return owner
        return self._creator_from_ddl_history(found, owner)

    def _creator_from_ddl_history(
        self, found: DatabaseObject, at_start: ObjectOwnership | None
    ) -> ObjectOwnership | None:
        return next(
            (owner for reference, owner in reversed(self._history) if self.may_refer_to(reference, found)), at_start
        )

    def is_modifiable_by_scenario(self, found: DatabaseObject) -> bool:
        """Return whether the scenario script may alter or drop a database object. If it may change a table, it may
        also change that table's indexes and triggers."""
        owners = {self.creator_of(found)}
        if found.parent:
            owners |= {owner for each, owner in self._known_objects.values() if each.reference == found.parent}
            owners.add(self.creator_of(DatabaseObject("table", found.schema, found.table, found.parent, "")))
        return bool(owners - {None, ObjectOwnership.USER})

    def record_effects_of_ddl(self, references: Sequence[ObjectReference], *, is_certain: bool) -> None:
        """Record which database objects a DDL statement has created, altered, renamed or dropped.

        Pass ``is_certain=False`` if it is unknown which changes took effect, or in which order, as after a timeout or a
        ``DO`` block.

        Call ``fetch_referenced_objects`` before sending the statement, so that existing objects are not mistaken for
        new ones. A plain ``CREATE`` is exempt, because its success proves that the object is new.
        """
        changed = [
            self._creator_of_named_object(each)
            for each in references
            if each.action.action_kind is SqlEffectKind.ALTERS
        ]
        for position, reference in enumerate(references):
            verb, is_table = reference.action.action_kind, reference.action.object_type == "table"
            if verb is SqlEffectKind.CREATES and is_certain:
                self._history.append((reference, ObjectOwnership.JUST_CREATED_BY_SCENARIO))
            elif verb in (SqlEffectKind.CREATES, SqlEffectKind.MAY_CREATE, SqlEffectKind.CREATES_OR_REPLACES):
                self._history.append(
                    (
                        reference,
                        self._infer_object_creator(reference) or ObjectOwnership.JUST_CREATED_BY_SCENARIO,
                    )
                )
            elif verb is SqlEffectKind.ASSIGNS_NEW_NAME:
                source = references[position - 1]
                owners = [self._creator_of_named_object(source), self._infer_object_creator(reference)]
                if is_certain:
                    self._history.append((source, None))
                else:
                    owners += changed
                self._history.append(
                    (reference, min(filter(None, owners), default=ObjectOwnership.JUST_CREATED_BY_SCENARIO))
                )
            elif verb is SqlEffectKind.DROPS and is_table and is_certain:
                self._history.append((reference, None))
            elif verb is SqlEffectKind.ALTERS and is_table and ObjectOwnership.USER in changed:
                self.has_altered_user_table = True

    def _creator_of_named_object(self, reference: ObjectReference) -> ObjectOwnership | None:
        return (
            ObjectOwnership.USER
            if self.refers_to_preexisting_object(reference)
            else self._infer_object_creator(reference)
        )

    def refers_to_preexisting_object(self, reference: ObjectReference) -> bool:
        return ObjectOwnership.USER in self._creators_of_matching_objects(reference)

    def _infer_object_creator(self, reference: ObjectReference) -> ObjectOwnership | None:
        """Return whether the user or the scenario script created the named database object, or ``None`` if unknown.

        The server is not queried. The result comes from the DDL sent so far, or else from the saved list of objects
        that the script has created.
        """
        at_start = min(self._creators_of_matching_objects(reference) - {ObjectOwnership.USER}, default=None)
        return self._creator_from_ddl_history(reference.to_database_object(), at_start)

    def _creators_of_matching_objects(self, reference: ObjectReference) -> set[ObjectOwnership]:
        return {owner for each, owner in self._known_objects.values() if self.may_refer_to(reference, each)}

    async def fetch_objects_with_ownership(self) -> dict[DatabaseObject, ObjectOwnership]:
        """Return the existing database objects that the scenario script is allowed to alter or drop, each with its
        ownership status."""
        names = [each for each, owner in self._known_objects.values() if owner is not ObjectOwnership.USER]
        names += [reference.to_database_object() for reference, _ in self._history]
        owners = {each: self.creator_of(each) for each in await self._objects.find_by_names(names, self._database)}
        return {
            each: owner for each, owner in owners.items() if owner is not None and owner is not ObjectOwnership.USER
        }

    def matching_objects(self, reference: ObjectReference, found: Iterable[DatabaseObject]) -> list[DatabaseObject]:
        return [each for each in found if self.may_refer_to(reference, each)]

    def may_refer_to(self, reference: ObjectReference, found: DatabaseObject) -> bool:
        return self._objects.statement_may_target_object(reference.action, found, reference.search_path)
