"""Tracks the owner of each database object while a scenario's hook sends its statements.

The first of these sources that covers an object determines its owner:

1. The server's internal id, which survives a rename and a rollback. MySQL does not always expose one.
2. The name, if a user's object had it. Such a name never becomes the scenario's.
3. The last statement that created an object under this name, or renamed an object to it.
4. The scenario's metadata.
"""

from __future__ import annotations

from enum import IntEnum, auto
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy.databases.sql.schema.actions import Verb
from ycsbpy.databases.sql.schema.objects import key_of
from ycsbpy.drivers.own_tables import DatabaseObject

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.databases.sql.schema.actions import Action
    from ycsbpy.databases.sql.schema.objects import Objects
    from ycsbpy.databases.sql.schema.script_reader import Statement

__all__ = ["Ledger", "Mention", "Owner", "mentions_of"]


class Owner(IntEnum):
    """The owner of a database object. If two owners are possible, the lower value wins."""

    USER = auto()
    KEPT = auto()
    """The object is the user's, but the scenario's statements may replace it (``Rights.replaceable``)."""
    NEW = auto()
    """The running hook has created the object."""
    SCENARIO = auto()


class Mention(NamedTuple):
    """A statement's action on a named object, with the search path that resolves the name (``None`` if unknown)."""

    action: Action
    path: tuple[str, ...] | None

    def placeholder(self) -> DatabaseObject:
        """Return a stub ``DatabaseObject`` with the referenced name and no identity."""
        action, schema = self.action, self.action.schema
        if not schema and self.path is not None and len(self.path) == 1:
            schema = self.path[0]
        return DatabaseObject(action.family, schema, action.name, action.name, "", action.table)


def mentions_of(statement: Statement, verbs: Iterable[Verb] = Verb) -> list[Mention]:
    return [Mention(action, statement.path) for action in statement.actions if action.verb in verbs]


class Ledger:
    def __init__(self, objects: Objects, database: str, foreign_serials: Iterable[str]) -> None:
        self._objects, self._database = objects, database
        self._by_serial = dict.fromkeys(foreign_serials, Owner.USER)
        self._known: dict[tuple[str, str], tuple[DatabaseObject, Owner]] = {}
        """The owners of the objects recorded in the metadata, and of other objects found to exist already."""
        self._history: list[tuple[Mention, Owner | None]] = []
        """The ownership changes of names, in statement order. ``None`` means that the name became free."""
        self.has_altered_users_table = False
        """Whether an ``ALTER`` has changed a user's table. It may also have renamed the table, in a clause that
        ``actions.py`` does not parse."""

    def assign(self, objects: Iterable[DatabaseObject], owner: Owner) -> None:
        for each in objects:
            self._known[key_of(each)] = each, owner
            self._remember_serial(each, owner)

    def _remember_serial(self, found: DatabaseObject, owner: Owner) -> None:
        if serial := self._objects.serial_of(found.identity):
            self._by_serial[serial] = owner

    async def look_up(self, mentions: Sequence[Mention]) -> list[DatabaseObject]:
        """Fetch the referenced objects from the server. Objects of unknown origin are assigned to the user."""
        found = await self._objects.find_by_names([mention.placeholder() for mention in mentions], self._database)
        for each in found:
            owner = self.owner_of(each)
            if owner in (None, Owner.USER):
                self.assign([each], Owner.USER)
            else:
                self._remember_serial(each, owner)
        return found

    def owner_of(self, found: DatabaseObject) -> Owner | None:
        """Return an object's owner, or ``None`` if its origin is unknown."""
        if owner := self._by_serial.get(self._objects.serial_of(found.identity)):
            return owner
        _, owner = self._known.get(key_of(found), (None, None))
        if owner is Owner.USER:
            return owner
        return self._owner_by_history(found, owner)

    def _owner_by_history(self, found: DatabaseObject, at_start: Owner | None) -> Owner | None:
        return next((owner for mention, owner in reversed(self._history) if self.may_mean(mention, found)), at_start)

    def may_change(self, found: DatabaseObject) -> bool:
        """Return whether the scenario may remove an object. Indexes and triggers inherit the permission from their
        table."""
        owners = {self.owner_of(found)}
        if found.parent:
            owners |= {owner for each, owner in self._known.values() if each.reference == found.parent}
            owners.add(self.owner_of(DatabaseObject("table", found.schema, found.table, found.parent, "")))
        return bool(owners - {None, Owner.USER})

    def record(self, mentions: Sequence[Mention], *, is_certain: bool) -> None:
        """Update ownership from one statement's actions.

        Without ``is_certain``, any of the actions may have happened, in any order. All names except those of a certain
        ``CREATE`` must have been looked up before the statement ran.
        """
        changed = [self._owner_of_name(each) for each in mentions if each.action.verb is Verb.CHANGES]
        for position, mention in enumerate(mentions):
            verb, is_table = mention.action.verb, mention.action.family == "table"
            if verb is Verb.CREATES and is_certain:
                self._history.append((mention, Owner.NEW))
            elif verb in (Verb.CREATES, Verb.MAY_CREATE, Verb.REPLACES):
                self._history.append((mention, self._tracked_owner(mention) or Owner.NEW))
            elif verb is Verb.RENAMES_TO:
                source = mentions[position - 1]
                owners = [self._owner_of_name(source), self._tracked_owner(mention)]
                if is_certain:
                    self._history.append((source, None))
                else:
                    owners += changed
                self._history.append((mention, min(filter(None, owners), default=Owner.NEW)))
            elif verb is Verb.DROPS and is_table and is_certain:
                self._history.append((mention, None))
            elif verb is Verb.CHANGES and is_table and Owner.USER in changed:
                self.has_altered_users_table = True

    def _owner_of_name(self, mention: Mention) -> Owner | None:
        return Owner.USER if self.names_users_object(mention) else self._tracked_owner(mention)

    def names_users_object(self, mention: Mention) -> bool:
        return Owner.USER in self._known_owners(mention)

    def _tracked_owner(self, mention: Mention) -> Owner | None:
        """Return the owner of a name, based only on the metadata and the statements sent."""
        at_start = min(self._known_owners(mention) - {Owner.USER}, default=None)
        return self._owner_by_history(mention.placeholder(), at_start)

    def _known_owners(self, mention: Mention) -> set[Owner]:
        return {owner for each, owner in self._known.values() if self.may_mean(mention, each)}

    async def present(self) -> dict[DatabaseObject, Owner]:
        """Fetch the existing objects that the scenario may change, with their current names, identities and owners."""
        names = [each for each, owner in self._known.values() if owner is not Owner.USER]
        names += [mention.placeholder() for mention, _ in self._history]
        owners = {each: self.owner_of(each) for each in await self._objects.find_by_names(names, self._database)}
        return {each: owner for each, owner in owners.items() if owner is not None and owner is not Owner.USER}

    def targets(self, mention: Mention, found: Iterable[DatabaseObject]) -> list[DatabaseObject]:
        return [each for each in found if self.may_mean(mention, each)]

    def may_mean(self, mention: Mention, found: DatabaseObject) -> bool:
        return self._objects.may_mean(mention.action, found, mention.path)
