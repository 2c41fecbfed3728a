"""Stores load checkpoints, so that ``--resume`` can continue after Ctrl-C, ``kill -9`` or a reboot.

Once a second, each load generator writes a checkpoint to the table's metadata. It holds the number of the first
unacknowledged record, and the earlier ranges in which the database may have lost records (``Suspects``).
"""

from __future__ import annotations

import asyncio
import json
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ycsbpy.config.resumed import set_by_resume
from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError
from ycsbpy.formats import Format
from ycsbpy.measure.progress import NullObserver
from ycsbpy.scenario.load_config import LoadConfig
from ycsbpy.tables.description import DELETES, DROPPING, MANIFEST_ENTRY, Manifest, as_in_releases
from ycsbpy.tables.disturbances import FailoverWatch
from ycsbpy.tables.load_parts import PREFIX, Part, first_missing
from ycsbpy.tables.outage import retry_after_outage
from ycsbpy.tables.suspects import Suspects
from ycsbpy.tables.users import HEARTBEAT_TIMEOUT_S

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ycsbpy.config import Config
    from ycsbpy.measure.progress import Progress
    from ycsbpy.measure.summary import Summary
    from ycsbpy.tables.table import Table
    from ycsbpy.workload.base import Workload

__all__ = ["Checkpointer", "stored_parts", "stored_suspects", "suspects_of_resume"]

FORMAT = Format("load progress", 2, key="format")
"""The checkpoint format. Version 1 is the list ``[first, next]``, identified only by the hash in the entry's name."""


_LAST_S = 3.0


def stored_parts(table: Table, config: Config, loaded_with: Mapping[str, str] | None = None) -> dict[str, Part | None]:
    """Return the table's load checkpoints by entry name.

    The value is ``None`` for a load with another record format, and for a version 1 checkpoint with other properties.
    Raises ``NotSupportedError`` for a newer version.
    """
    entries = {name: text for name, text in table.metadata.items() if name.startswith(PREFIX)}
    return {name: _parse_part(config, name, text, loaded_with) for name, text in entries.items()}


def _parse_part(config: Config, name: str, text: str, loaded_with: Mapping[str, str] | None) -> Part | None:
    try:
        stored = json.loads(text)
        if isinstance(stored, list):
            first, behind = map(int, stored)
            own = Part.from_config(config)._replace(first=first, next=behind)
            possible = [own, own._replace(end=own.recordcount, shard=0, shards=1, batch=1)]
        else:
            FORMAT.version_of(stored, f"table {printable(config.text('table'))}")
            possible = [Part(*(int(stored[field]) for field in Part._fields))]
            if (
                stored.get("after")
                and isinstance(config, LoadConfig)
                and {*config.after_load_names} - {*stored["after"]}
            ):
                possible = [part._replace(next=min(part.next, part.end - 1)) for part in possible]  # rerun after_load
    except (AttributeError, KeyError, TypeError, ValueError, OverflowError, RecursionError):
        return None
    return next((part for part in possible if part.name(config, loaded_with) == name), None)


def stored_suspects(table: Table, names: Iterable[str]) -> Suspects:
    """Return the record ranges that the named checkpoints mark as possibly lost."""
    return sum((Suspects.from_checkpoint(table.parse_entry(name, FORMAT) or {}) for name in names), Suspects())


def suspects_of_resume(table: Table, config: Config, start: int) -> Suspects:
    """Return the ranges to check for lost records before a load resumes at ``start``.

    The end of each earlier part is included: its process may have died with the server, and its checkpoint may have
    survived while its last records did not.
    """
    parts = {name: part for name, part in stored_parts(table, config).items() if part is not None}
    ends = Suspects.at(start - 1, *(part.next - 1 for part in parts.values() if part.next > part.first))
    return (stored_suspects(table, parts) + ends).before(start)


class Checkpointer(NullObserver):
    """Observes a load, and periodically stores its checkpoint in the table's metadata."""

    has_order = False
    """Whether the load has ordered stages: several steps, or ``after_load``."""

    def __init__(self, table: Table, config: Config, workload: Workload) -> None:
        self._table = table
        self._config = config
        self._workload = workload
        self.part = Part.from_config(config)
        """The records that this command has to write."""
        self.failover_watch = FailoverWatch(self.part, workload, HEARTBEAT_TIMEOUT_S)
        self.earlier = range(self.part.first, self.part.first)
        """With ``--resume``: the records before ``part`` that earlier commands have loaded."""
        self._first = self._next = self.part.first
        """The bounds of the records that have been acknowledged, in this command or earlier ones."""
        self._end_of_records = self.part.end
        self._name = self.part.name(config)
        self._writing: asyncio.Task[None] | None = None
        self.has_log = False
        """Whether a batch log, committed together with the records, proves which records exist."""
        self.needs_quiet = False
        """Whether the records cannot be verified, so that the load counts as complete only if no failover occurred."""
        self._proven_until: int | None = None
        self._is_exact = False
        """Whether the load has ended cleanly, without writing any record beyond its checkpoint."""

    @property
    def is_in_doubt(self) -> bool:
        """Whether a possible failover may have lost acknowledged records that cannot be verified."""
        failover_watch = self.failover_watch
        if not self.needs_quiet or not (failover_watch.servers_lost or failover_watch.has_lost_metadata):
            return False
        return bool(self.earlier) or any(
            span.stop > self.part.first + 1 for span in failover_watch.suspects.interruptions
        )

    async def begin(self, seed: int, notify: Callable[[str], None], warn: Callable[[str], None]) -> None:
        """Store the manifest and the first checkpoint, and delete outdated metadata."""
        table, config, part = self._table, self._config, self.part
        old, new, parts = table.manifest, Manifest.from_config(config, seed), stored_parts(table, config)
        if set_by_resume(config, "insertstart"):
            self.earlier = range(_first_written([each for each in parts.values() if each], part.first), part.first)
        if self.earlier and old is not None and old.of_schema is None:  # the values of its schema are not known
            new = replace(new, properties=new.of_records, of_schema=None)
        outdated = [name for name in (DROPPING, DELETES) if name in table.metadata and not self.earlier]
        if DROPPING in outdated:
            warn(f"the drop of {table} was interrupted; records that this load does not replace may remain")
        shapes = (new.shape, as_in_releases(new.shape))
        if old is not None and old.shape in shapes and not outdated:  # the later records are still there
            new = replace(new, all_records=max(new.all_records, old.all_records))
        else:
            outdated += [name for name, each in parts.items() if each is None or DROPPING in outdated]
            parts = {name: each for name, each in parts.items() if name not in outdated}
        if self.needs_quiet and not self.earlier:  # this load rewrites the suspect records of earlier loads
            outdated += [name for name in parts if name != self._name and stored_suspects(table, [name]).interruptions]
        if new.is_scenario and await self._is_shared(old, new):
            new = replace(new, is_shared=True)
            warn(f"{table} has keys that this scenario is not known to have written; it may overwrite them")
        await table.delete(*outdated)
        if reason := await self._write_despite_outage(MANIFEST_ENTRY, new.text(), notify):
            warn(f"the manifest of {table} was not stored ({reason}), so later commands need its properties")
        self._first = self._checkpoint_start(parts)
        if not self.earlier:
            self.failover_watch.suspects += stored_suspects(table, parts.keys() & {self._name}).before(part.first)
        elif table.load is not None and not new.is_scenario:  # which means that the holes will be searched
            self.failover_watch.suspects += suspects_of_resume(table, config, part.first)
        await self._write()
        if new.all_records > (loaded := config.integer("recordcount")):
            notify(
                f"the table has {new.all_records:,} records from an earlier load; later commands use the first "
                f"{loaded:,}, and all with -p recordcount={new.all_records}"
            )

    def _checkpoint_start(self, parts: dict[str, Part | None]) -> int:
        """Return the start of the contiguous loaded range that this command extends."""
        part = self.part
        earlier = [each for each in parts.values() if each is not None and each.end == part.end]
        firsts = [each.first for each in earlier if first_missing(earlier, each.first) >= part.first]
        if (own := parts.get(self._name)) is not None and own.next >= part.first:
            firsts.append(own.first)
        return min([part.first, *firsts])

    def _extra_fields(self) -> dict[str, Any]:
        return {}

    async def _is_shared(self, old: Manifest | None, new: Manifest) -> bool:
        """Return whether the table has keys that this scenario is not known to have written."""
        if old is not None and old.workload == new.workload:
            return old.is_shared
        if self._table.was_empty or await self._table.is_empty():
            return False
        await self._table.refresh()  # another shard may have stored the manifest and started loading
        now = self._table.manifest
        return now is None or now.workload != new.workload or now.is_shared

    def progress(self, progress: Progress) -> None:
        self.failover_watch.window_ended(progress.window)
        if self._writing is None or self._writing.done():
            self._advance()
            self._writing = asyncio.create_task(self._write())

    async def end(self, summary: Summary) -> None:
        """Store the final checkpoint after the last operation."""
        self.failover_watch.window_ended(summary.windows[-1] if summary.windows else None)
        self._advance()
        if summary.accounting.ok == summary.accounting.planned:
            self._next = self._end_of_records
        ended = summary.accounting
        self._is_exact = ended.done == ended.ok and ended.ok * self.part.batch == self._workload.loaded_operations()
        await self._write_soon()

    async def ensure_stored(self, notify: Callable[[str], None], warn: Callable[[str], None]) -> None:
        """Write the last checkpoint again if an outage has kept it from being stored."""
        text = await self._build_checkpoint()
        is_outdated = self._table.known.get(self._name, text) != text
        if is_outdated and (reason := await self._write_despite_outage(self._name, text, notify)):
            warn(f"the last checkpoint of {self._table} was not stored ({reason}); load --resume stores it")

    async def _write_despite_outage(self, name: str, text: str, notify: Callable[[str], None]) -> str:
        """Write a metadata entry, retrying after an outage. Return the error message, or an empty string."""

        async def write() -> None:
            if reason := await self._table.write(name, text):
                raise ClusterError(reason)

        try:
            await retry_after_outage(write, self._table, self._config, notify)
        except ClusterError as error:
            return str(error)
        return ""

    async def take_back(self, record: int) -> None:
        """Rewind the checkpoint to ``record``, overriding any progress stored by this or an earlier command."""
        self._proven_until = record
        await self._write_soon()

    async def replace_suspects(self, holes: list[range]) -> None:
        """Replace the checkpoint's suspect ranges with the ranges in which a search found lost records."""
        self.failover_watch.suspects = self.failover_watch.suspects.before(self.earlier.start) + Suspects(holes)
        await self._write_soon()

    def _advance(self) -> None:
        part = self.part
        whole_turns = self._workload.loaded_operations() // part.batch
        self._next = min(part.end, part.first + whole_turns * part.batch * part.shards)

    async def _write_soon(self) -> None:
        """Store the checkpoint, giving up after a few seconds if the database is unavailable."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_LAST_S):
                if self._writing is not None and not self._writing.done():
                    await self._writing
                await self._write()

    async def _write(self) -> None:
        await self._table.write(self._name, await self._build_checkpoint())

    async def _build_checkpoint(self) -> str:
        part = self.part._replace(first=self._first, next=self._next)
        if (end := self._first if self.is_in_doubt else self._proven_until) is not None:
            part = part._replace(next=min(part.next, end))
            await self._forget_progress_beyond(end)
        suspects = self.failover_watch.suspects.before(part.next)  # --resume writes the later records anyway
        checkpoint = {**FORMAT.marker, **part._asdict(), **suspects.to_checkpoint(), **self._extra_fields()}
        if self.needs_quiet and self._is_exact and end is None:
            checkpoint["exact"] = True
        return json.dumps(checkpoint)

    async def _forget_progress_beyond(self, record: int) -> None:
        """Delete this load's checkpoints from other shards or earlier commands that are ahead of ``record``."""
        others = {name: part for name, part in stored_parts(self._table, self._config).items() if name != self._name}
        await self._table.delete(
            *(name for name, part in others.items() if part and part.end == self.part.end and part.next > record)
        )


def _first_written(parts: list[Part], end: int) -> int:
    """Return the start of the contiguous written range that reaches ``end``. A shard counts only its own records."""
    return min([end, *(part.first for part in parts if part.next >= end or first_missing(parts, part.first) >= end)])
