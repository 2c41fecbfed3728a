"""Lets the commands that write to a table notice each other.

Each keeps a note about itself, and rewrites it once a second. A command whose note does not change for a few seconds
was killed. Nobody is refused or admitted by a clock's time, because the clocks of machines differ.
"""

from __future__ import annotations

import asyncio
import json
import os
import secrets
import socket
import time
from contextlib import asynccontextmanager, suppress
from dataclasses import asdict, dataclass, field, fields, replace
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError, RunError, UsageError
from ycsbpy.formats import Format
from ycsbpy.measure.problems import Problem
from ycsbpy.tables.description import DROPPING

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable, Callable

    from ycsbpy.tables.table import Table
    from ycsbpy.tables.work import Report

__all__ = ["User", "check_not_dropped", "using"]

FORMAT = Format("user of a table", key="format")

BEAT_S = 1.0
SILENT_S = 3.5
"""A command whose note stays the same for this long counts as killed."""
_LOOK_S = 0.2
_OLD_S = 600.0
_PREFIX = "user-"


@dataclass(frozen=True, slots=True)
class User:
    """A command that writes to a table."""

    command: str
    records: dict[str, str] = field(default_factory=dict)
    """The properties that say what its records look like; empty if it does not know."""
    numbers: bool = False
    """Whether it inserts after the last record or deletes the first one. It then assumes that nobody else does."""
    shard: int = 0
    group: str = ""
    """Equal for the shards of one run."""
    host: str = field(default_factory=socket.gethostname)
    pid: int = field(default_factory=os.getpid)
    is_admitted: bool = False
    """False while it waits to see whether another command is alive."""
    written_s: float = 0.0

    def __str__(self) -> str:
        return printable(f"ycsbpy {self.command} (process {self.pid} on {self.host})", 200)

    def contradicts(self, other: User) -> str:
        """What ``other`` does that this command cannot run beside; empty if it can."""
        if other.command == "drop":
            return "is dropping it"
        doing = "is loading it" if other.command == "load" else "is writing to it"
        if self.command == "drop":
            return doing
        if "load" in (self.command, other.command):
            for name in sorted(self.records.keys() & other.records.keys()):
                if self.records[name] != other.records[name]:
                    return printable(f"{doing} with {name}={other.records[name]}", 200)
        return ""

    def collides(self, other: User) -> bool:
        """Whether both would take the same numbers of records."""
        are_shards = self.group == other.group and self.shard != other.shard
        return self.numbers and other.numbers and not are_shards


def _users(table: Table) -> dict[str, User]:
    """The users in the table's notes, by the names of these. Some may have been killed."""
    users, usual = {}, User("")
    for name in table.notes:
        stored = table.note(name, FORMAT) if name.startswith(_PREFIX) else None
        if stored is not None:
            values = {each.name: stored.get(each.name) for each in fields(User)}
            if all(type(value) is type(getattr(usual, member)) for member, value in values.items()):
                users[name] = User(**values)  # type: ignore[arg-type]  # the types were just checked
    return users


async def _first_alive(table: Table, matters: Callable[[str, User], bool], own: str = "") -> User | None:
    """Watch the users that matter, and return the first one that proves to be alive. Delete the notes of killed ones.

    Of two commands that wait for each other, the one whose note has the smaller name goes on.
    """
    first_seen: dict[str, User] = {}
    deadline = time.monotonic() + SILENT_S
    while users := {name: user for name, user in _users(table).items() if name != own and matters(name, user)}:
        alive = {name: user for name, user in users.items() if first_seen.setdefault(name, user) != user}
        for name, user in alive.items():
            if user.is_admitted or name < own or time.monotonic() > deadline + SILENT_S:
                return user
        if not alive and time.monotonic() > deadline:
            await table.delete(*users)
            return None
        await asyncio.sleep(_LOOK_S)
        await table.refresh()
    return None


async def check_not_dropped(table: Table) -> None:
    """Raise ``UsageError`` if a command is dropping the table, and ``RunError`` if one was interrupted at that."""
    if DROPPING not in table.notes:
        return
    if (other := await _first_alive(table, lambda _, user: user.command == "drop")) is not None:
        raise _refusal(table, other, "is dropping it")
    if DROPPING in table.notes:
        raise RunError(
            f"the drop of {table} was interrupted, so records are missing; repeat it, or load the table anew"
        )


def _refusal(table: Table, other: User, doing: str) -> UsageError:
    return UsageError(f"{table} is in use: {other} {doing}; wait for it or stop it, or use another --table")


class _Presence:
    """The note of this command."""

    def __init__(self, table: Table, user: User, report: Report) -> None:
        self.name = _PREFIX + secrets.token_hex(8)
        self._table, self._user, self._report = table, user, report
        self._seen: dict[str, User] = {}
        self._has_warned = False

    async def write(self) -> None:
        self._user = replace(self._user, written_s=time.time())
        await self._table.write(self.name, json.dumps({**FORMAT.marker, **asdict(self._user)}))

    async def enter(self) -> None:
        """Raises ``UsageError`` if a living command contradicts this one."""
        table, user = self._table, self._user
        await table.refresh()  # after writing, so that at least one of two commands sees the other
        other = await _first_alive(table, lambda _, other: bool(user.contradicts(other)), self.name)
        if other is not None:
            raise _refusal(table, other, user.contradicts(other))
        self._user = replace(self._user, is_admitted=True)
        await table.delete(*(name for name, old in _users(table).items() if old.written_s < time.time() - _OLD_S))
        self._warn_of_collision()

    async def beat(self) -> None:
        await self.write()
        if self._user.is_admitted and self._user.numbers and not self._user.shard and not self._has_warned:
            with suppress(ClusterError):
                await self._table.refresh()
                self._warn_of_collision()

    def _warn_of_collision(self) -> None:
        for name, other in _users(self._table).items():
            is_alive = self._seen.setdefault(name, other) != other or abs(time.time() - other.written_s) < 1.5 * BEAT_S
            if name != self.name and is_alive and self._user.collides(other) and not self._has_warned:
                self._has_warned = True
                text = (
                    f"{other} also inserts into or deletes from {self._table}, so both use the same records; "
                    "divide one run with --shard or --workers instead"
                )
                self._report(Problem("Shared table", text))


@asynccontextmanager
async def using(
    table: Table, user: User, report: Report, each_second: Callable[[], Awaitable[None]] | None = None
) -> AsyncIterator[None]:
    """Let other commands see this one while the block runs. Raises ``UsageError`` if one of them contradicts it."""
    if not table.keeps_notes:
        yield
        return
    presence, ended = _Presence(table, user, report), asyncio.Event()

    async def beat() -> None:
        while not await _is_set_within(ended, BEAT_S):
            await presence.beat()
            if each_second is not None:
                await each_second()

    beating = asyncio.create_task(beat())
    try:
        await presence.write()
        await presence.enter()
        yield
    finally:
        ended.set()
        await asyncio.wait([beating], timeout=BEAT_S)  # a write in flight could bring the note back
        beating.cancel()
        await table.delete(presence.name)


async def _is_set_within(event: asyncio.Event, seconds: float) -> bool:
    with suppress(TimeoutError):
        await asyncio.wait_for(event.wait(), seconds)
    return event.is_set()
