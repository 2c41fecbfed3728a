"""Creates and drops the tables that a scenario names with ``tables=``, and never touches one of somebody else.

The scenario's notes are those of its property ``table``, which need not exist. The note ``created`` has the identity of
each table that the scenario's load has created. Only such a table is filled by a load, and deleted by a drop.
"""

from __future__ import annotations

import asyncio
import json
import time
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.drivers.catalog import Catalog
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.formats import Format
from ycsbpy.scenario.before_drop import met_existing_object
from ycsbpy.tables.description import CREATED, DESCRIPTION, Description

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence

    from ycsbpy.drivers.catalog import Selection
    from ycsbpy.drivers.own_tables import OwnTables

    DropWith = Callable[[Callable[[], Awaitable[None]], Callable[[str], None]], Awaitable[None]]
    """Calls the scenario's ``before_drop`` together with a function that drops the tables; the other shows a line."""

__all__ = ["ScenarioKeys", "ScenarioTables"]

FORMAT = Format("note of a scenario's tables", key="format")

_WAIT_S, _PAUSE_S = 120.0, 0.1
"""How long a part of a load waits for the first part's schema, and how often it looks."""
_RESTART_S = 5.0


@dataclass(frozen=True, slots=True)
class _State:
    """Which of a scenario's tables its load has created, by the note, and which exist in the database."""

    created: Mapping[str, str]
    """The identities in the note."""
    is_ready: bool
    """Whether the schema has ended without an error."""
    is_unfinished: bool
    """Whether a schema has begun, and its load has not lived to note what it has created."""
    owns_objects: bool
    """Whether a schema has begun, and has not failed at a type or a procedure that was there before."""
    present: Mapping[str, str]
    """The identities of the scenario's tables that exist now."""
    ours: Sequence[str]
    """Those of them that are proven to be the created ones."""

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
        drop_with: DropWith,
        *,
        keeps_notes: bool,
        names_vary: bool = False,
    ) -> None:
        self._drop_with = drop_with
        self._catalog = catalog
        self.own = own
        self.names = names
        self._names_vary = names_vary
        """Whether parameters choose the names. The tables of a load with other parameters then count as named too."""
        self._keeps_notes = keeps_notes
        self._absent: Sequence[str] = ()
        """The tables that did not exist when a run without a load began."""
        self._owns_objects = True
        self._last_note = ""
        """The note of the created tables, as this command has last read or written it."""
        self._kept: dict[str, str] = {}
        """After a drop: the tables that the load has created, and that the scenario does not name any more."""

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
        if self._kept:
            await self._write_created_note(table, self._kept, is_ready=False)

    async def is_empty(self, table: str) -> bool:
        """Whether all of the scenario's tables are empty. False if it names none, because its data are then unknown."""
        for name in self.names:
            if not await self.own.is_empty(name):
                return False
        return bool(self.names)

    async def analyze(self, table: str) -> None:
        for name in self.names:
            await self.own.analyze(name)

    async def drop(self, table: str, selection: Selection) -> Sequence[str]:
        """Drop the tables that the scenario's load has created. Not even ``--all-keys`` drops one of somebody else."""
        state = await self._read_state(table)
        if state.foreign:
            raise await self._refusal(state, "so nothing is dropped")
        self._owns_objects = state.owns_objects  # for the note about the tables that are kept
        await self._drop_ours(state, selection.say)
        await self.own.clear_load_log(table)
        self._kept = await self._tables_no_longer_named(state)
        lines = [
            f"dropped {self._names_text(state.ours)}" if state.ours else "the scenario has no data of its own to drop"
        ]
        if self._kept:
            lines.append(f"kept {self._names_text(list(self._kept))}, which tables= does not name any more")
        return lines

    async def _drop_ours(self, state: _State, say: Callable[[str], None]) -> None:
        drop_tables = partial(self.own.drop, state.ours, say)
        await (self._drop_with(drop_tables, say) if state.owns_objects else drop_tables())

    # -- for a run without a load, such as that of a cache

    async def watch_absent_tables(self, table: str) -> None:
        if self._keeps_notes and self.names:
            present = (await self._read_state(table)).present
            self._absent = [name for name in self.names if name not in present]

    async def claim_appeared(self, table: str) -> None:
        """Note the tables that have come into being since ``watch_absent_tables``, so that they can be dropped."""
        appeared = {name: await self.own.claim(name) or "" for name in await self._identities(self._absent)}
        if appeared:
            state = await self._read_state(table)
            await self._write_created_note(table, {**state.created, **appeared}, is_ready=True)

    # -- for a load

    async def check_load(self, table: str, *, is_first: bool, is_new_load: bool) -> None:
        """Raise ``UsageError`` if the load would write to a table of somebody else, or repeat an earlier load. Only the
        part that ``is_first`` can tell, because the others may see its schema half done."""
        if not is_first:
            return
        state = await self._read_state(table)
        if state.foreign:
            raise await self._refusal(state, "so nothing is loaded; use another database, or run without a load")
        if is_new_load and state.is_ready and state.ours and not await self.is_empty(table):
            raise UsageError(
                f"an earlier load has filled {self._names_text(state.ours)}; -p dropdata=true loads anew, and --resume "
                "continues that load"
            )

    async def create_with(
        self, table: str, schema: Callable[[], Awaitable[None]], say: Callable[[str], None], *, is_alone: bool
    ) -> None:
        """Call the ``schema`` unless its tables are ready, and note what it has created, also if it fails. A load that
        ``is_alone`` replaces empty tables, because the schema may have changed."""
        state = await self._read_state(table)
        if state.is_ready and state.ours and not (is_alone and await self.is_empty(table)):
            return
        kept = await self._tables_no_longer_named(state)
        self._owns_objects = state.owns_objects
        await self._write_created_note(table, {**kept, **state.created}, is_ready=False)  # so notes can be written
        await self._drop_ours(state, say)
        self._owns_objects = True
        await self._write_created_note(table, kept, is_ready=False, is_unfinished=True)
        await self.own.clear_load_log(table)
        try:
            await schema()
        except BaseException as error:
            self._owns_objects = not met_existing_object(error)
            await self._claim_leftovers(table, kept, _RESTART_S if isinstance(error, ClusterError) else 0)
            raise
        if missing := await asyncio.shield(self._claim(table, kept, is_ready=True)):
            raise RunError(
                f"tables= names {self._names_text(missing)}, which the scenario's schema does not create; "
                "write each name as in the schema, also with its quotes"
            )

    async def wait_until_created(self, table: str, say: Callable[[str], None]) -> None:
        """Wait until the first part of the load has created the tables. The other parts call this."""
        if not self._keeps_notes or not self.names:
            return
        for turn in range(round(_WAIT_S / _PAUSE_S)):
            state = await self._read_state(table)
            if (
                state.is_ready
                and not state.foreign
                and all(name in state.present for name in self._expected_tables(state))
            ):
                return
            if turn == round(2 / _PAUSE_S):
                say("waiting for the part of the load that begins with record 0, which creates the tables …")
            await asyncio.sleep(_PAUSE_S)
        raise ClusterError(f"no part of the load has created its tables within {_WAIT_S:.0f} s; start the first one")

    async def restore_note(self, table: str) -> None:
        """Store the note of the created tables again if the database has lost it, as Redis does in a restart. What
        a command has written since then can be dropped, and the next load replaces it."""
        if not self._last_note or CREATED in await self.notes(table):
            return
        state = await self._state_by(self._last_note, table)
        if state.ours:
            await self._write_created_note(table, state.created, is_ready=False)

    async def existing_text(self, table: str) -> str:
        """Name the tables that a load of this scenario has created; empty if there are none. Raises ``UsageError`` if
        a table of somebody else has one of their names."""
        await self.check_load(table, is_first=True, is_new_load=False)
        state = await self._read_state(table)
        return self._names_text(state.ours) if state.ours else ""

    @asynccontextmanager
    async def altering(self, table: str) -> AsyncIterator[None]:
        """Keep the tables ours while the scenario's own code rebuilds them in the block, or creates them anew."""
        before = await self._read_state(table)
        self._owns_objects = before.owns_objects
        lasting = {name: self.own.lasting_identity(before.created[name]) for name in before.ours}
        if (created := {**before.created, **lasting}) != before.created:  # the command may be killed in the block
            await self._write_created_note(table, created, is_ready=before.is_ready)
            before = replace(before, created=created)
        try:
            yield
        except BaseException:
            with suppress(ClusterError):
                await asyncio.shield(self._claim_again(table, before))
            raise
        await asyncio.shield(self._claim_again(table, before))

    async def _claim_again(self, table: str, before: _State) -> None:
        present = await self._identities(name for name in before.created if name not in before.foreign)
        same = await self._proven(before.created, present)
        for name in present:
            if name in self.names and name not in same:
                present[name] = await self.own.claim(name) or ""
        created = {**before.created, **{name: present[name] for name in present if name in self.names}}
        if created != before.created:
            await self._write_created_note(table, created, is_ready=before.is_ready)

    def _expected_tables(self, state: _State) -> list[str]:
        """The tables that must exist after the schema. A prefix of keys has no identity, and exists only with keys."""
        return [name for name in self.names if state.created.get(name) != ""]

    async def _claim(self, table: str, kept: Mapping[str, str], *, is_ready: bool) -> list[str]:
        """Note the tables that exist after the schema, and return the others."""
        created = {name: identity for name in self.names if (identity := await self.own.claim(name)) is not None}
        missing = [name for name in self.names if name not in created]
        is_unfinished = bool(missing) and not is_ready  # the server may still work on a statement that was given up
        await self._write_created_note(
            table, {**kept, **created}, is_ready=is_ready and not missing, is_unfinished=is_unfinished
        )
        return missing

    async def _claim_leftovers(self, table: str, kept: Mapping[str, str], patience_s: float) -> None:
        """Note what a failed schema has created, if the database answers. It may be restarting after a crash."""
        deadline_s = time.monotonic() + patience_s
        while True:
            with suppress(ClusterError):  # the error of the schema says more
                await asyncio.shield(self._claim(table, kept, is_ready=False))
                return
            if time.monotonic() >= deadline_s:
                return
            await asyncio.sleep(_PAUSE_S)

    async def _write_created_note(
        self, table: str, created: Mapping[str, str], *, is_ready: bool, is_unfinished: bool = False
    ) -> None:
        if self._keeps_notes and self.names:
            note = {**FORMAT.marker, "tables": created, "ready": is_ready, "unfinished": is_unfinished}
            note["others"] = not self._owns_objects
            self._last_note = json.dumps(note)
            await self.write_note(table, CREATED, self._last_note)

    async def _read_state(self, table: str) -> _State:
        notes = await self.notes(table)
        description = Description.parse(notes.get(DESCRIPTION, ""), table)
        if description is not None and not description.is_scenario:
            raise UsageError(f"the table {printable(table)} is that of another workload; name another with --table")
        return await self._state_by(notes.get(CREATED, ""), table)

    async def _state_by(self, note: str, table: str) -> _State:
        try:
            stored = json.loads(note)
            FORMAT.version_of(stored, f"table {printable(table)}")
            created = {name: str(identity) for name, identity in stored["tables"].items()}
        except (AttributeError, KeyError, TypeError, ValueError, RecursionError):
            stored, created = {}, {}
        present = await self._identities(self.names)
        if self._names_vary:
            present |= await self._proven_others(created)
        ours = await self._proven(created, present)
        owns_objects = bool(stored) and not stored.get("others")
        return _State(created, bool(stored.get("ready")), bool(stored.get("unfinished")), owns_objects, present, ours)

    async def _identities(self, names: Iterable[str]) -> dict[str, str]:
        """The identities of those of the tables that exist."""
        return {name: identity for name in names if (identity := await self.own.identity(name)) is not None}

    async def _proven(self, created: Mapping[str, str], present: Mapping[str, str]) -> list[str]:
        """The present tables that are the created ones."""
        noted = (name for name in present if name in created)
        return [name for name in noted if await self.own.is_same(created[name], present[name])]

    async def _tables_no_longer_named(self, state: _State) -> dict[str, str]:
        """The tables that an earlier form of the scenario has created, and that still exist."""
        return {} if self._names_vary else await self._proven_others(state.created)

    async def _proven_others(self, created: Mapping[str, str]) -> dict[str, str]:
        """The identities of the created tables that still exist, and are not among ``names``."""
        others = await self._identities(name for name in created if name not in self.names)
        return {name: others[name] for name in await self._proven(created, others)}

    async def _refusal(self, state: _State, consequence: str) -> UsageError:
        """The error for tables that are not proven to be ours. It has the statement that clears the way."""
        names = self._names_text(state.foreign)
        reason = f"by its notes, this scenario's load has not created {names}"
        if state.is_unfinished:
            reason = f"a load has ended during its schema, and it is not known whether it has created {names}"
        elif state.created.keys() & state.foreign:
            reason += " (a copy, a restore or a rebuild counts as another one)"
        statement = printable(await self.own.drop_statement(list(state.present)), 4000)
        return UsageError(f"{reason}, {consequence}; if nobody needs the data, delete them with: {statement}")

    def _names_text(self, names: Sequence[str]) -> str:
        noun = self.own.noun
        plural = f"{noun}es" if noun.endswith("x") else f"{noun}s"
        return f"the {noun if len(names) == 1 else plural} {printable(', '.join(names), 400)}"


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
        return [f"dropped {self._names_text([table])}", *lines[1:]]
