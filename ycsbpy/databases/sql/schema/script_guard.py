"""Checks a script as a whole before its first statement is sent, and learns what its statements create.

A script may not leave the URL's database, and may not drop, empty or replace an object that exists and is not proven to
be the scenario's. An object becomes the scenario's if a statement of the scenario has named it in a ``CREATE``, the
server has not refused that statement, and the object did not exist before.
"""

from __future__ import annotations

import asyncio
import hashlib
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.databases.sql.schema.actions import Verb, family_of
from ycsbpy.databases.sql.schema.objects import key_of, name_parts
from ycsbpy.databases.sql.schema.script_reader import REMOVING, ScriptReader
from ycsbpy.drivers.own_tables import Guard, Purpose, ScriptRefusedError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ycsbpy.databases.sql.schema.actions import Action
    from ycsbpy.databases.sql.schema.objects import Objects, SessionState
    from ycsbpy.databases.sql.schema.script_reader import Statement
    from ycsbpy.databases.sql.statements.scripts import Step
    from ycsbpy.drivers.own_tables import DatabaseObject, Rights

    Targets = Sequence[tuple[Action, Statement]]

__all__ = ["ScriptGuard"]

_CREATING = frozenset({Verb.CREATES, Verb.MAY_CREATE, Verb.REPLACES})
_ENDING = frozenset({Verb.DROPS, Verb.REPLACES, Verb.EMPTIES})
"""After these, nothing is left of what the object held."""
_WITH_TABLES = frozenset({"database", "schema", "owned"})
"""To drop one of these drops tables too."""
_NOT_OURS = "which exists and is not proven to be this scenario's"


class ScriptGuard(Guard):
    """The guard of one function on an SQL server. ``ScriptSession`` asks it about each text."""

    checks_statements, may_be_at_work = True, False
    _state: SessionState

    def __init__(self, rights: Rights, objects: Objects) -> None:
        super().__init__(rights)
        self.turn = asyncio.Lock()
        """Keeps the texts in the order of their calls, while one of them is checked."""
        self._objects = objects
        self._is_mysql = objects.dialect.syntax.is_mysql
        self._single_reader: ScriptReader | None = None
        """For the statements outside of scripts, which share a connection."""
        self._routines: dict[str, Sequence[str]] = {}
        self._ours: dict[tuple[str, str], DatabaseObject] = {}
        self._others: set[tuple[str, str]] = set()
        self._creations: list[tuple[Action, Statement]] = []
        self._refused_creations: list[tuple[Action, Statement]] = []
        self._has_run_code = False

    # -- before a text is sent

    async def allowed(self, steps: Sequence[Step], *, is_script: bool) -> list[Statement]:
        """The statements of a text that are to be sent. Raises ``ScriptRefusedError`` if none may be sent."""
        syntax = self._objects.dialect.syntax
        if self._single_reader is None:
            self._state = await self._objects.session_state()
            tables = (await self._objects.tables(self.rights.tables)).values()
            noted = await self._objects.still_there(self.rights.objects)
            self._ours = {key_of(each): each for each in (*noted, *tables)}
            self._single_reader = ScriptReader(syntax, self._state, self._routines)
        reader = ScriptReader(syntax, self._state, self._routines) if is_script else self._single_reader
        statements = [each for each in map(reader.read, steps) if not (is_script and each.is_about_notes)]
        is_strict = is_script and self.rights.purpose is not Purpose.BEFORE_DROP
        for statement in statements:
            if reason := (is_script and statement.objection) or self._way_out(statement, is_strict=is_strict):
                raise _refusal(statement, f"{reason}; take that statement out", is_script=is_script)
        targets = [(action, each) for each in statements for action in each.actions if action.verb is not Verb.WRITES]
        found = await self._look([each for each in targets if is_script or _needs_look(*each)])
        if self.rights.purpose is Purpose.BEFORE_DROP:
            return [each for each in statements if await self._is_needed_before_drop(each, found)]
        for statement in statements if is_script or self.rights.purpose is not Purpose.BEFORE_RUN else ():
            if reason := await self._harm(statement, found, is_strict=is_strict):
                advice = "take that statement out, or drop the object yourself if nobody needs it" + self.rights.advice
                raise _refusal(statement, f"{reason}; {advice}", is_script=is_script)
            self._adopt(statement, found)
        return statements

    def _way_out(self, statement: Statement, *, is_strict: bool) -> str:
        """How a statement leaves the URL's database; empty if it does not. A single statement may name another one,
        and so may a script if ``tables=`` does."""
        home = self._folded(self._state.database)
        named = {self._folded(parts[0].strip('"`')) for parts in map(name_parts, self.rights.names) if len(parts) > 1}
        for action in statement.actions:
            is_database = action.family == ("schema" if self._is_mysql else "database")
            database = self._folded(action.name if is_database else action.schema if self._is_mysql else "") or home
            if database == home and is_database and action.verb in (Verb.DROPS, Verb.REPLACES):
                return f"{action.verb.value} the database {action.name}, with all that is in it"
            if database != home and (action.verb is Verb.ENTERS or (is_strict and database not in named)):
                what = f"the database {database}" if is_database else f"{database}.{action.table or action.name}"
                return f"{action.verb.value} {what}, but the URL names the database {self._state.database}"
        return ""

    def _folded(self, database: str) -> str:
        return self._objects.dialect.folded(database) if self._is_mysql else database

    async def _harm(self, statement: Statement, found: Sequence[DatabaseObject], *, is_strict: bool) -> str:
        """What a statement may take from somebody else. Unless it ``is_strict``, users may delete some rows of a table,
        and drop what ycsbpy cannot list, such as a role."""
        is_trusted = self.rights.is_trusted
        if statement.builds_removal and not is_trusted:
            return "builds a statement that removes something, and ycsbpy cannot tell what"
        for action in statement.actions:
            if action.verb not in REMOVING or (action.verb is Verb.DELETES and not is_strict):
                continue
            if action.family not in self._objects.families:
                if (is_strict or action.family in _WITH_TABLES) and not is_trusted and action.verb in _ENDING:
                    return f"{action.verb.value} the {action.family} {action.name}, whose origin ycsbpy cannot tell"
                continue
            for target in self._targets(action, statement, found):
                if not self._is_ours(target) and not (is_trusted and target.kind != "schema"):
                    return f"{action.verb.value} {target}, {_NOT_OURS}"
                if not is_trusted and (victim := await self._taken_along(action, target)):
                    return f"{action.verb.value} {target}, and with it {victim}, {_NOT_OURS}"
        return ""

    async def _taken_along(self, action: Action, target: DatabaseObject) -> str:
        """Something of somebody else that a cascade may reach."""
        if not action.cascades and not (self._is_mysql and target.kind == "schema" and action.verb in _ENDING):
            return ""
        await self._look(self._creations)
        ours = (await self._objects.find_again(self._ours.values())).values()
        dependents = await self._objects.dependents(list(ours))
        return next((each.text for each in dependents if each.is_foreign_key or action.verb is not Verb.EMPTIES), "")

    async def _is_needed_before_drop(self, statement: Statement, found: Sequence[DatabaseObject]) -> bool:
        """What only removes the scenario's objects is left to the drop, which removes all of them or none."""
        rights = self.rights
        removals = [action for action in statement.actions if action.verb in REMOVING]
        targets = [target for action in removals for target in self._targets(action, statement, found)]
        if rights.is_trusted:
            return True
        if targets and all(map(self._is_ours, targets)) and not statement.runs_code:
            return False
        if rights.is_ready:  # it may take back what the schema has done to a table of somebody else
            statement = statement._replace(actions=[each for each in removals if each.verb in _ENDING])
            statement = statement._replace(builds_removal=False)
        if reason := await self._harm(statement, found, is_strict=not rights.is_ready):
            rights.say(f"skipped in before_drop: a statement that {printable(reason, 300)}")
        return not reason

    def _adopt(self, statement: Statement, found: Sequence[DatabaseObject]) -> None:
        """With ``dropdata``, a schema replaces what an earlier release has loaded without a note."""
        if self.rights.purpose is not Purpose.BEFORE_RUN:
            for action in statement.actions:
                if action.verb in (Verb.DROPS, Verb.REPLACES):
                    self._others -= set(map(key_of, self._targets(action, statement, found)))

    # -- while its statements are sent

    async def sending(self, statement: Statement) -> None:
        """Call this before a statement is sent. The server may finish it although the command is killed."""
        self._has_run_code |= statement.runs_code
        if self.rights.note_sent is not None and statement.verb in ("create", "alter"):
            self.rights.sent.add(_checksum(statement))
            await self.rights.note_sent()

    def succeeded(self, statement: Statement) -> None:
        self._creations += _creations_of(statement)

    def failed(self, statement: Statement, *, is_certain: bool, is_script: bool) -> None:
        """Unless it ``is_certain`` that the statement has done nothing, it has created those of its objects that are
        known to have been absent before it."""
        if is_certain and not statement.runs_code:
            self.rights.sent.discard(_checksum(statement))
            self._refused_creations += _creations_of(statement)
        else:
            self._creations += [each for each in _creations_of(statement) if is_script or _needs_look(*each)]
            self._has_run_code = True
        self.may_be_at_work |= not is_certain

    def may_be_repeated(self, statement: Statement) -> bool:
        """Whether an earlier call of ``after_load`` may have done this statement."""
        return self.rights.sent_before is None or _checksum(statement) in self.rights.sent_before

    async def meets_own_work(self, statement: Statement) -> bool:
        """Whether the object that such a statement has met is the one that it has created then."""
        creations = _creations_of(statement)
        found = await self._look(creations)
        if self.rights.sent_before is None:  # then at least an index must be on the table that the statement names
            return all(self._targets(action, statement, found) for action, _ in creations if action.family == "index")
        if len(targets := [target for each in creations for target in self._targets(*each, found)]) == 1:
            self._ours[key_of(targets[0])] = targets[0]  # that call may have been killed before it could note it
        return True

    # -- after the function

    async def objects(self) -> Sequence[DatabaseObject]:
        if self._single_reader is None:
            return self.rights.objects
        await self.claimable_tables(has_failed=True)
        tables = {each.name for each in self._ours.values() if each.name}  # their indexes and triggers go with them
        await self._look([(action, each) for action, each in self._creations if action.table not in tables])
        named = {key_of(each) for each in (await self._objects.tables(self.rights.names)).values()}
        references = {each.reference for each in self._ours.values()}
        alone = (each for each in self._ours.values() if each.kind == "table" or each.parent not in references)
        ours = [each for each in alone if key_of(each) not in named]
        old = set(map(key_of, await self._objects.still_there(self.rights.objects)))
        present = await self._objects.find_again(ours)
        if await self._objects.add_marks(each for key, each in present.items() if key not in old):
            present = await self._objects.find_again(ours)
        return [present[key_of(each)] for each in ours if key_of(each) in present]

    async def claimable_tables(self, *, has_failed: bool) -> Sequence[str]:
        """Code can create a table without naming it. So a table counts unless another is known to have made it."""
        if self._single_reader is None:
            return self.rights.names
        claimable = []
        for name, table in (await self._objects.tables(self.rights.names)).items():
            is_known = key_of(table) in self._ours
            is_created = self._is_named_by(self._creations, table) and key_of(table) not in self._others
            is_foreign = key_of(table) in self._others or self._is_named_by(self._refused_creations, table)
            if is_known or is_created or (not is_foreign and (self._has_run_code or not has_failed)):
                self._ours[key_of(table)] = table
                claimable.append(name)
        return claimable

    # -- whose an object is

    async def _look(self, targets: Targets) -> list[DatabaseObject]:
        """Find the objects that these actions name, and decide whose those are that were not seen before."""
        if not targets:
            return []
        actions = [action for action, _ in targets]
        schemas = {each.name if each.family == "schema" else each.schema or self._state.database for each in actions}
        found = await self._objects.find({each.family for each in actions}, {each.name for each in actions}, schemas)
        for each in found:
            if key_of(each) not in self._ours and key_of(each) not in self._others:
                if self._is_named_by(self._creations, each):
                    self._ours[key_of(each)] = each
                else:
                    self._others.add(key_of(each))
        return found

    def _is_ours(self, found: DatabaseObject) -> bool:
        if key_of(found) in self._ours:
            return True
        if not found.parent:
            return False
        parent = found._replace(kind="table", name=found.table, reference=found.parent, table="")
        is_new = key_of(parent) not in self._others and self._is_named_by(self._creations, parent)
        return is_new or any(each.reference == found.parent for each in self._ours.values())

    def _is_named_by(self, targets: Targets, found: DatabaseObject) -> bool:
        return any(self._targets(action, statement, [found]) for action, statement in targets)

    def _targets(self, action: Action, statement: Statement, found: Iterable[DatabaseObject]) -> list[DatabaseObject]:
        """Those of the objects that an action may mean."""
        schemas = (action.schema,) if action.schema else statement.path if action.name or action.table else None
        return [
            each
            for each in found
            if self._may_mean(action.name, each.name)
            and self._may_mean(action.table, each.table)
            and family_of(each.kind) == action.family
            and (not each.schema or schemas is None or any(self._may_mean(one, each.schema) for one in schemas if one))
        ]

    def _may_mean(self, written: str, name: str) -> bool:
        return not written or (written.lower() == name.lower() if self._is_mysql else written == name)


def _creations_of(statement: Statement) -> list[tuple[Action, Statement]]:
    return [(action, statement) for action in statement.actions if action.verb in _CREATING]


def _needs_look(action: Action, statement: Statement) -> bool:
    """Whether it matters what exists before a statement. The success of a plain ``CREATE`` proves that its object is
    new, unless its name can also mean another object."""
    if action.verb is not Verb.CREATES:
        return action.verb in REMOVING or action.verb is Verb.MAY_CREATE
    has_one_schema = bool(action.schema) or len(statement.path or ()) == 1
    return action.family == "function" or not action.name or not has_one_schema


def _checksum(statement: Statement) -> str:
    return hashlib.sha256(" ".join(statement.step.text.split()).encode()).hexdigest()[:10]


def _refusal(statement: Statement, reason: str, *, is_script: bool) -> ScriptRefusedError:
    place = f"nothing of the script was sent, because its line {statement.step.line}" if is_script else "a statement"
    return ScriptRefusedError(printable(f"{place} {reason}", 600))
