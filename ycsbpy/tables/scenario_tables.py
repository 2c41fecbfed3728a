"""Creates and drops the tables and other objects of a scenario, and never touches those of somebody else.

The scenario's notes are those of its property ``table``, which need not exist. The note ``created`` has the identity of
all that the scenario's load has created. Only such a table is filled by a load, and only such objects are dropped.
"""

from __future__ import annotations

import asyncio
import time
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import Catalog
from ycsbpy.drivers.own_tables import GUARD, Purpose, Rights, ScriptRefusedError
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.tables.created_note import CreatedNote
from ycsbpy.tables.description import CREATED, DESCRIPTION, Description
from ycsbpy.wording import counted

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence

    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.drivers.own_tables import DatabaseObject, Guard, OwnTables

    Say = Callable[[str], None]
    DropWith = Callable[[Callable[[], Awaitable[None]], Say], Awaitable[None]]
    """Calls the scenario's ``before_drop`` together with a function that drops the tables; the other shows a line."""

__all__ = ["Ownership", "ScenarioKeys", "ScenarioTables"]

_WAIT_S, _PAUSE_S = 120.0, 0.1
"""How long a part of a load waits for the first part's schema, and how often it looks."""
_RESTART_S = 5.0
_NOTHING_TO_DROP = "the scenario has no data of its own to drop"
_ADVICE_TO_REPLACE = "; if it is only what an earlier version of ycsbpy has loaded, -p dropdata=true deletes it"
_ADVICE_TO_INSIST = "; --ignore-manifest sends it all the same"


@dataclass(frozen=True, slots=True)
class Ownership:
    """Which of a scenario's tables its load has created, by the note, and which exist in the database."""

    note: CreatedNote
    """An empty one if there is none."""
    has_note: bool
    is_described: bool
    """Whether a load of the scenario has come past its schema."""
    present: Mapping[str, str]
    """The identities of the scenario's tables that exist now."""
    ours: Sequence[str]
    """Those of them that are proven to be the created ones."""
    missing: Sequence[str]
    """The tables that must exist after the schema, and do not. A prefix of keys exists only with keys."""

    @property
    def foreign(self) -> list[str]:
        return [name for name in self.present if name not in self.ours]


class ScenarioTables(Catalog):
    """Takes the place of the database's catalog, so that all commands treat a scenario's tables as one table."""

    _ycsbpy_drops_whole = True

    def __init__(
        self,
        catalog: Catalog,
        own: OwnTables,
        names: Sequence[str],
        drop_with: DropWith | None,
        *,
        keeps_notes: bool,
        has_load: bool,
        has_after_load: bool,
        names_vary: bool = False,
        reloads: bool = False,
    ) -> None:
        self._drop_with = drop_with
        self._catalog = catalog
        self.own = own
        self.names = names
        self._names_vary = names_vary
        """Whether parameters choose the names. The tables of a load with other parameters then count as named too."""
        self._keeps_notes = keeps_notes
        self._has_load, self._has_after_load = has_load, has_after_load
        self._reloads = reloads
        """Whether the command is a load with ``dropdata``."""
        self._absent: Sequence[str] = ()
        """The tables that did not exist when a run without a load began."""
        self._last_note = ""
        """The note of the created tables, as this command has last read or written it."""
        self._unstored: CreatedNote | None = None
        """With ``--ignore-manifest``, only this command knows what its schema has created."""
        self._has_called_unchecked = False
        """Whether ``before_drop`` may have removed something."""
        self._after_drop = CreatedNote()
        """What has to be known after a drop, such as the tables that it has kept."""

    async def notes(self, table: str) -> dict[str, str]:
        notes = await self._catalog.notes(table)
        self._last_note = notes.get(CREATED, self._last_note)
        return notes

    async def write_note(self, table: str, name: str, text: str) -> None:
        await self._catalog.write_note(table, name, text)

    async def delete_note(self, table: str, name: str) -> None:
        await self._catalog.delete_note(table, name)

    async def forget(self, table: str) -> None:
        await self._catalog.forget(table)
        if self._after_drop != CreatedNote():
            await self._write(table, self._after_drop)

    async def is_empty(self, table: str) -> bool:
        """Whether all of the scenario's tables are empty. False if it names none, because its data are then unknown."""
        return bool(self.names) and await self.own.are_empty(self.names)

    async def analyze(self, table: str) -> None:
        await self.own.analyze(self.names)

    # -- whose the tables are

    async def ownership(self, table: str) -> Ownership:
        notes = await self.notes(table)
        description = Description.parse(notes.get(DESCRIPTION, ""), table)
        if description is not None and not description.is_scenario:
            raise UsageError(f"the table {printable(table)} is that of another workload; name another with --table")
        stored = self._unstored or CreatedNote.parse(notes.get(CREATED, ""), table)
        return await self._ownership_by(stored, description is not None)

    async def _ownership_by(self, stored: CreatedNote | None, is_described: bool) -> Ownership:
        note = stored or CreatedNote(
            is_ready=is_described, lacks_objects=is_described, sent=None if is_described else frozenset()
        )
        present = await self.own.identities(self.names)
        if self._names_vary:
            present |= await self._proven_others(note.tables)
        unnamed = {each.identity for each in note.objects}  # tables= may name them only now
        noted = {**{name: identity for name, identity in present.items() if identity in unnamed}, **note.tables}
        missing = [name for name in self.names if name not in present and noted.get(name) != ""]
        return Ownership(
            note, stored is not None, is_described, present, await self.own.proven(noted, present), missing
        )

    async def _proven_others(self, created: Mapping[str, str]) -> dict[str, str]:
        """The identities of the created tables that still exist, and are not among ``names``."""
        others = await self.own.identities([name for name in created if name not in self.names])
        return {name: others[name] for name in await self.own.proven(created, others)}

    async def why_foreign(self, table: str, state: Ownership) -> str:
        """Say that some tables are not proven to be ours."""
        names = self.names_text(state.foreign)
        if state.note.is_unfinished:
            return f"a load has ended during its schema, and it is not known whether it has created {names}"
        if other := await self._other_owner(table, state):
            return f"a load or a sweep with --table {other} has created {names}"
        copy = (
            " (a copy, a restore or a rebuild counts as another one)"
            if state.note.tables.keys() & state.foreign
            else ""
        )
        return f"by its notes, this scenario's load has not created {names}{copy}"

    async def refusal(self, table: str, state: Ownership, consequence: str) -> UsageError:
        """The error for such tables. It has the command or the statement that clears the way."""
        if other := await self._other_owner(table, state):
            way = f"delete them with ycsbpy drop, the scenario of that load, and --table {other}"
        else:
            way = f"delete them with: {printable(await self.own.drop_statement(list(state.present)), 4000)}"
        return UsageError(f"{await self.why_foreign(table, state)}, {consequence}; if nobody needs the data, {way}")

    async def _other_owner(self, table: str, state: Ownership) -> str:
        """The value of ``table`` whose note proves the foreign tables; empty if there is none."""
        foreign = {name: state.present[name] for name in state.foreign}
        with suppress(ClusterError, UsageError):  # the user may not read the notes
            for other, text in (await self.own.other_notes(table, CREATED)).items():
                note = CreatedNote.parse(text, other)
                if note is not None and len(await self.own.proven(note.tables, foreign)) == len(foreign):
                    return printable(other)
        return ""

    def names_text(self, names: Sequence[str]) -> str:
        noun = self.own.noun
        plural = f"{noun}es" if noun.endswith("x") else f"{noun}s"
        return f"the {noun if len(names) == 1 else plural} {printable(', '.join(names), 400)}"

    # -- drop

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        """Drop what the scenario's load has created. Not even ``--all-keys`` drops something of somebody else."""
        state = await self.ownership(table)
        if state.foreign:
            raise await self.refusal(table, state, "so nothing is dropped")
        objects = await self.own.proven_objects(state.note.objects)
        try:
            await self._drop_ours(state, selection.say)
        except ClusterError as error:
            gone = await self._gone(state.ours, objects)
            if self._has_called_unchecked:
                gone.append("what before_drop removes")
            if not gone:
                raise
            selection.dropped_whole()
            raise ClusterError(f"{error}; gone already: {printable(', '.join(gone), 1000)}") from error
        await self.own.clear_load_log(table)
        shared = await self.own.proven_objects(objects)
        kept = {} if self._names_vary else await self._proven_others(state.note.tables)
        may_replace = self._reloads and (self._may_be_of_a_release(state.note) or not self._keeps_notes)
        self._after_drop = CreatedNote(kept, tuple(shared), lacks_objects=may_replace, may_replace=may_replace)
        dropped = self._objects_text(state.ours, [each for each in objects if each not in shared])
        lines = [f"dropped {dropped}" if dropped else _NOTHING_TO_DROP]
        if kept:
            lines.append(f"kept {self.names_text(list(kept))}, which tables= does not name any more")
        return lines + [f"kept {printable(str(each))}, which others use" for each in shared]

    async def _drop_ours(self, state: Ownership, say: Say) -> None:
        """Where the note does not list all objects, nothing can check ``before_drop``. It is then called only if the
        schema has ended, because the objects that it names may otherwise be somebody else's."""
        note = state.note
        drop = partial(self.own.drop, state.ours, await self.own.proven_objects(note.objects), say)
        is_trusted = note.lacks_objects or not self._has_load
        guard = self.own.guard(self._rights(Purpose.BEFORE_DROP, state, say, is_trusted=is_trusted))
        is_checked = guard.checks_statements and not is_trusted
        has_written = note.is_ready or (state.has_note and is_checked) or not (self.names or self._has_load)
        if self._drop_with is None or not has_written:
            await drop(at_once=True)
            return
        self._has_called_unchecked = not is_checked
        with _guarded(guard):
            await self._drop_with(partial(drop, at_once=is_checked), say)

    async def _gone(self, tables: Sequence[str], objects: Sequence[DatabaseObject]) -> list[str]:
        """The names of what a failed drop has deleted, if the database answers."""
        with suppress(ClusterError):
            present, left = await self.own.identities(tables), await self.own.proven_objects(objects)
            return [name for name in tables if name not in present] + [
                each.name for each in objects if each not in left
            ]
        return []

    def _objects_text(self, tables: Sequence[str], objects: Sequence[DatabaseObject]) -> str:
        """Such as ``the tables a, b, and 2 views, 1 type``."""
        kinds = [each.kind for each in objects]
        counts = ", ".join(counted(kinds.count(kind), kind).replace("dexs", "dexes") for kind in dict.fromkeys(kinds))
        return ", and ".join(filter(None, (self.names_text(tables) if tables else "", counts)))

    # -- for a run without a load, such as that of a cache

    async def watch_absent_tables(self, table: str) -> None:
        if self._keeps_notes and self.names:
            present = (await self.ownership(table)).present
            self._absent = [name for name in self.names if name not in present]

    async def claim_appeared(self, table: str) -> None:
        """Note the tables that have come into being since ``watch_absent_tables``, so that they can be dropped."""
        if appeared := await self.own.claim(list(await self.own.identities(self._absent))):
            note = (await self.ownership(table)).note
            await self._write(table, replace(note, tables={**note.tables, **appeared}, is_ready=True))

    # -- for a load

    async def create_with(self, table: str, schema: Callable[[], Awaitable[None]], say: Say, *, is_alone: bool) -> None:
        """Call the ``schema`` unless its tables are ready, and note what it has created, also if it fails. A load that
        ``is_alone`` replaces empty tables, because the schema may have changed. Without ``tables=``, each load calls
        the schema, and finds what earlier loads have written."""
        state = await self.ownership(table)
        note = state.note
        if note.is_ready and state.ours and not (is_alone and await self.is_empty(table)):
            return
        if self.names or (state.has_note and not note.is_ready):
            await self._write(table, replace(note, is_ready=False))  # so notes can be written
            await self._drop_ours(state, say)
            kept = {} if self._names_vary else await self._proven_others(note.tables)
            note = replace(
                note, tables=kept, objects=await self.own.proven_objects(note.objects), is_ready=False, sent=frozenset()
            )
            await self._write(table, replace(note, is_unfinished=True))
            await self.own.clear_load_log(table)
        state = replace(state, note=note, ours=())
        may_replace = note.may_replace or self._after_drop.may_replace
        guard = self.own.guard(self._rights(Purpose.SCHEMA, state, say, is_trusted=may_replace))
        try:
            with _guarded(guard):
                await schema()
        except BaseException as error:
            await self._note_leftovers(table, state, guard, _RESTART_S if isinstance(error, ClusterError) else 0)
            raise
        if missing := await asyncio.shield(self._note_schema(table, state, guard, has_failed=False)):
            raise RunError(
                f"tables= names {self.names_text(missing)}, which the scenario's schema does not create; "
                "write each name as in the schema, also with its quotes"
            )

    async def _note_schema(self, table: str, before: Ownership, guard: Guard, *, has_failed: bool) -> list[str]:
        """Note what the schema has created, and return the tables that it has not."""
        note, objects = before.note, await guard.objects()
        created = await self.own.claim(await guard.claimable_tables(has_failed=has_failed))
        missing = [name for name in self.names if name not in created]
        note = replace(note, tables={**note.tables, **created}, objects=objects)
        if has_failed:
            note = replace(note, is_unfinished=bool(missing) and guard.may_be_at_work)
        else:
            has_kept_unnoted = note.is_ready and note.lacks_objects
            note = replace(note, is_ready=not missing, is_unfinished=False, lacks_objects=has_kept_unnoted)
            note = replace(note, may_replace=guard.rights.is_trusted and self._has_after_load)
        await self._write(table, note)
        return missing

    async def _note_leftovers(self, table: str, before: Ownership, guard: Guard, patience_s: float) -> None:
        """Note what a failed schema has created, if the database answers. It may be restarting after a crash."""
        deadline_s = time.monotonic() + patience_s
        while True:
            with suppress(ClusterError):  # the error of the schema says more
                await asyncio.shield(self._note_schema(table, before, guard, has_failed=True))
                return
            if time.monotonic() >= deadline_s:
                return
            await asyncio.sleep(_PAUSE_S)

    async def wait_until_created(self, table: str, say: Say) -> None:
        """Wait until the first part of the load has created the tables. The other parts call this."""
        if not self._keeps_notes or not self.names:
            return
        for turn in range(round(_WAIT_S / _PAUSE_S)):
            state = await self.ownership(table)
            if state.has_note and state.note.is_ready and not state.foreign and not state.missing:
                return
            if turn == round(2 / _PAUSE_S):
                say("waiting for the part of the load that begins with record 0, which creates the tables …")
            await asyncio.sleep(_PAUSE_S)
        raise ClusterError(f"no part of the load has created its tables within {_WAIT_S:.0f} s; start the first one")

    async def note_emptiness(self, table: str) -> None:
        """Call this at the end of a load."""
        note = CreatedNote.parse((await self.notes(table)).get(CREATED, ""), table)
        if note is not None and note.is_ready and note.was_left_empty != await self.is_empty(table):
            await self._write(table, replace(note, was_left_empty=not note.was_left_empty))

    async def restore_note(self, table: str) -> None:
        """Store the note of the created tables again if the database has lost it, as Redis does in a restart. What
        a command has written since then can be dropped, and the next load replaces it."""
        if not self._last_note or CREATED in await self.notes(table):
            return
        state = await self._ownership_by(CreatedNote.parse(self._last_note, table), is_described=False)
        if state.ours:
            await self._write(table, replace(state.note, is_ready=False))

    # -- for after_load and before_run

    @asynccontextmanager
    async def altering(
        self, table: str, purpose: Purpose, say: Say, *, is_continued: bool = False
    ) -> AsyncIterator[None]:
        """Guard the scenario's own code in the block. The tables stay ours if it rebuilds them or creates them anew,
        and what else it creates becomes ours."""
        before = await self.ownership(table)
        lasting = self.own.lasting_identity
        note = replace(
            before.note,
            tables={**before.note.tables, **{name: lasting(before.present[name]) for name in before.ours}},
            objects=tuple(
                each._replace(identity=lasting(each.identity))
                for each in await self.own.proven_objects(before.note.objects)
            ),
        )
        if note != before.note:  # the command may be killed in the block
            await self._write(table, note)
        before = replace(before, note=note)
        is_allowed = note.may_replace if purpose is Purpose.AFTER_LOAD else not self._keeps_notes
        rights = self._rights(purpose, before, say, is_trusted=is_allowed or (note.lacks_objects and not self.names))
        if purpose is Purpose.AFTER_LOAD:
            rights.sent_before = note.sent if is_continued else frozenset()
            rights.note_sent = lambda: self._write(table, _with_sent(note, rights))
        guard = self.own.guard(rights)
        try:
            with _guarded(guard):
                yield
        except BaseException:
            with suppress(ClusterError):
                await asyncio.shield(self._note_changes(table, before, guard, has_failed=True))
            raise
        await asyncio.shield(self._note_changes(table, before, guard, has_failed=False))

    async def _note_changes(self, table: str, before: Ownership, guard: Guard, *, has_failed: bool) -> None:
        note, objects = before.note, tuple(await guard.objects())
        names = [name for name in await guard.claimable_tables(has_failed=has_failed) if name in note.tables]
        present = await self.own.identities([name for name in names if name not in before.foreign])
        same = await self.own.proven(note.tables, present)
        present |= await self.own.claim([name for name in present if name not in same])
        changed = _with_sent(replace(note, tables={**note.tables, **present}, objects=objects), guard.rights)
        if guard.rights.purpose is Purpose.AFTER_LOAD:
            await self._write(table, replace(changed, may_replace=note.may_replace and has_failed))
        elif changed != note:
            await self._write(table, changed)

    def _rights(self, purpose: Purpose, state: Ownership, say: Say, *, is_trusted: bool) -> Rights:
        advice = ""
        if purpose is Purpose.BEFORE_RUN:
            advice = _ADVICE_TO_INSIST
        elif self._may_be_of_a_release(state.note):
            advice = _ADVICE_TO_REPLACE
        note = state.note
        return Rights(purpose, self.names, state.ours, note.objects, say, is_trusted, advice, note.is_ready)

    def _may_be_of_a_release(self, note: CreatedNote) -> bool:
        """Whether a release before 0.6.0 may have left objects that no note lists. Its drop left all tables of a
        scenario without ``tables=``."""
        return note.lacks_objects or not (self.names or note.is_ready or note.objects)

    async def _write(self, table: str, note: CreatedNote) -> None:
        if self._keeps_notes:
            self._last_note = note.text()
            await self.write_note(table, CREATED, self._last_note)
        else:
            self._unstored = note


def _with_sent(note: CreatedNote, rights: Rights) -> CreatedNote:
    return note if note.sent is None else replace(note, sent=note.sent | rights.sent)


@contextmanager
def _guarded(guard: Guard) -> Iterator[None]:
    """Let the sessions in the block ask this guard. Its refusal is no failure of the scenario's function."""
    token = GUARD.set(guard)
    try:
        yield
    except RunError as error:
        if isinstance(error.__cause__, ScriptRefusedError):
            raise UsageError(str(error)) from None
        raise
    finally:
        GUARD.reset(token)


class ScenarioKeys(ScenarioTables):
    """The catalog of a scenario without ``tables=``, on a database that gives it a table at its first call on keys."""

    async def is_empty(self, table: str) -> bool:
        """Whether the scenario has no data. A load that has left no table of keys has written its data elsewhere."""
        if await self.own.has_key_table(table):
            return await self._catalog.is_empty(table)
        return self._keeps_notes and DESCRIPTION not in await self.notes(table)

    async def analyze(self, table: str) -> None:
        if await self.own.has_key_table(table):
            await self._catalog.analyze(table)

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        lines = await super().drop(table, selection)
        if not await self.own.has_key_table(table):
            return lines
        await self.own.drop_key_table(table)
        return [f"dropped {self.names_text([table])}", *(line for line in lines if line != _NOTHING_TO_DROP)]
