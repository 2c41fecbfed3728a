"""What a database can do with the tables that a scenario names with ``tables=``.

They are collections on MongoDB, and prefixes of keys on Redis. ``tables/ownership.py`` decides which of them a
load may fill and a drop may delete. Each method has a time limit, and raises ``ClusterError`` if the database fails.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_right
from contextvars import ContextVar
from dataclasses import dataclass, field
from enum import StrEnum, auto
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from ycsbpy.errors import NotSupportedError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence

    from ycsbpy.drivers.sessions import Sessions

__all__ = [
    "COMPUTED",
    "GUARD",
    "DatabaseObject",
    "Definitions",
    "Guard",
    "Holdings",
    "LoadLog",
    "OwnTables",
    "Purpose",
    "Rights",
    "ScriptRefusedError",
]

COMPUTED = "__computed__"
"""In a text from a scenario's source code, this replaces each part that is known only at run time."""


class ScriptRefusedError(NotSupportedError):
    """A statement or a command was not sent, because it would or might do harm."""


class DatabaseObject(NamedTuple):
    """Something that a statement can create and drop, such as a view, a type or a trigger. Notes store these fields."""

    kind: str
    """The words after ``DROP``, in lower case."""
    schema: str
    name: str
    reference: str
    """How ``DROP`` names it."""
    identity: str
    """Tells it from a later object of the same name."""
    table: str = ""
    """The name of the table or extension with which it is dropped, as an index is."""
    parent: str = ""
    """The ``reference`` of that."""

    def __str__(self) -> str:
        return f"the {self.kind} {self.reference}"


class Definitions(NamedTuple):
    """The existing objects that some statements name."""

    created: Sequence[DatabaseObject] = ()
    renamed: Sequence[DatabaseObject] = ()
    """The objects that may be the user's, because the statements rename an existing object to their name."""


class Holdings(NamedTuple):
    """What exists after a function of a scenario has run."""

    tables: Sequence[str]
    """Those of ``tables=`` that cannot be somebody else's."""
    objects: Sequence[DatabaseObject]
    """What else the scenario owns."""
    replaceable: Sequence[DatabaseObject]
    """What is left of ``Rights.replaceable``."""
    of_before_run: Sequence[DatabaseObject] = ()
    """What this call of ``before_run`` has created for the user."""


class Purpose(StrEnum):
    """The functions of a scenario that may change the schema."""

    SCHEMA = auto()
    AFTER_LOAD = auto()
    BEFORE_RUN = auto()
    BEFORE_DROP = auto()

    @property
    def is_of_load(self) -> bool:
        return self in (Purpose.SCHEMA, Purpose.AFTER_LOAD)


@dataclass(slots=True)
class Rights:
    """What the statements of such a function may drop, empty or replace."""

    purpose: Purpose
    names: Sequence[str]
    """All that ``tables=`` names."""
    tables: Sequence[str]
    """Those of them that are proven to be the scenario's."""
    objects: Sequence[DatabaseObject]
    """What else the scenario has created, by its note."""
    replaceable: Sequence[DatabaseObject]
    """What the scenario has created, but does not own. Only its own statements may remove these objects."""
    say: Callable[[str], None]
    foreign_serials: Collection[str] = ()
    """The serial numbers of all tables that existed before the function, and were not the scenario's."""
    mistaken: set[str] = field(default_factory=set)
    """The references of the user's tables that the scenario has tried to create, and so mistakes for its own."""
    is_trusted: bool = False
    """Whether the statements may also remove the user's objects. This is never true in a load."""
    advice: str = ""
    """The end of a refusal, which says how the user can allow the statement."""
    is_ready: bool = False
    """Whether the schema has ended without an error."""
    sent_before: frozenset[str] | None = frozenset()
    """Checksums of the definitions that an earlier call of ``after_load`` has sent, and that the server did not refuse.
    Such a definition may meet its own object. ``None`` if the release of that call has not noted them."""
    sent: set[str] = field(default_factory=set)
    """The same for this call."""
    note_sent: Callable[[], Awaitable[None]] | None = None
    """Stores ``sent``. Only ``after_load`` has it."""
    note_planned: Callable[[Sequence[DatabaseObject]], Awaitable[None]] | None = None
    """Stores the names that statements are about to create, in case the command is killed. Only a load has it."""


class Guard:
    """Checks the statements of one function, and learns what they create. This base class is for the databases
    without scripts, which create nothing but ``tables=``."""

    may_be_at_work = True
    """After a failure: whether the server may still work on a statement that was given up."""
    is_repeatable = False
    """Whether the function has only read and defined objects so far, so that a second call writes nothing twice."""

    def __init__(self, rights: Rights) -> None:
        self.rights = rights

    async def find_mistaken_write(self, texts: Sequence[str], *, only_removals: bool = False) -> str:
        """Describe a write to a table of ``Rights.mistaken`` in these texts from source code; empty if none writes."""
        return ""

    async def holdings(self, *, has_failed: bool) -> Holdings:
        """Return what the scenario owns after the function has ended."""
        return Holdings(self.rights.names, self.rights.objects, self.rights.replaceable)


GUARD: ContextVar[Guard | None] = ContextVar("guard", default=None)
"""The guard of the function that runs. Sessions find it here."""


@dataclass(frozen=True, slots=True)
class LoadLog:
    """The blocks of records that an SQL server has committed. The transaction of a block adds the block's entry, so
    the log is true even after a crash."""

    loaded: Sequence[range]
    """In order; no two of them touch."""
    is_torn: bool
    """Whether an entry was begun and not finished, because a statement of the load has committed within a block."""
    begin_entry: Callable[[int], tuple[str, Sequence[object]]]
    finish_entry: Callable[[range], tuple[str, Sequence[object]]]
    """The first and the last statement of a block, with their values."""
    read_again: Callable[[], Awaitable[LoadLog]]
    compact: Callable[[], Awaitable[None]]
    """Merges adjacent entries in the database, which keeps the log small."""

    def missing(self, records: range) -> list[range]:
        """The runs of these records that are in no block."""
        runs, first = [], records.start
        for place in range(bisect_right(self.loaded, first, key=lambda run: run.stop), len(self.loaded)):
            if self.loaded[place].start >= records.stop:
                break
            runs.append(range(first, self.loaded[place].start))
            first = self.loaded[place].stop
        return [run for run in (*runs, range(first, records.stop)) if run]


class OwnTables(ABC):
    """Finds, marks and drops the tables of a scenario in one database."""

    noun: ClassVar[str] = "table"
    """What the database calls one of them."""
    has_objects: ClassVar[bool] = False
    """Whether a scenario can own more than ``tables=`` in this database."""
    stores_in_key_order: ClassVar[bool] = False
    """Whether the layout of a table is the same for any order of its inserts. In PostgreSQL's heap it is not, and the
    planner reads ranges differently if the rows were not inserted in key order."""

    @abstractmethod
    async def identities(self, names: Sequence[str]) -> dict[str, str]:
        """For each of these tables that exists, a text that tells it from an earlier one of the same name. The text is
        empty in a database that cannot tell. Raises ``UsageError`` for a name that the database cannot have."""

    async def proven(self, noted: Mapping[str, str], present: Mapping[str, str]) -> list[str]:
        """The tables with a ``present`` identity that are proven to be those that had the ``noted`` one."""
        return [name for name, identity in present.items() if noted.get(name) == identity]

    def lasting_identity(self, identity: str) -> str:
        """The part of an identity that stays when the table is rebuilt. ``proven`` accepts it as the noted one."""
        return identity

    async def serials(self) -> set[str]:
        """The serial numbers of all tables, as far as the database shows them."""
        return set()

    def serial_of(self, identity: str) -> str:
        """The part of an identity that stays when the table is renamed, and that no copy has; empty if unknown."""
        return ""

    async def database_name(self) -> str:
        """Empty if databases have no names."""
        return ""

    async def claim(self, names: Sequence[str]) -> dict[str, str]:
        """Return the identities of tables that did not exist before the scenario's schema was called. A database that
        needs no schema creates the tables here, or returns the identities that they will have."""
        return await self.identities(names)

    def guard(self, rights: Rights) -> Guard:
        return Guard(rights)

    async def proven_objects(self, noted: Sequence[DatabaseObject]) -> list[DatabaseObject]:
        """Those of the noted objects that still exist."""
        return []

    async def objects_named_like(self, objects: Sequence[DatabaseObject]) -> list[DatabaseObject]:
        """The objects that have the names of these now, whoever has created them."""
        return []

    async def dependent_views(
        self, candidates: Sequence[DatabaseObject], names: Sequence[str], objects: Sequence[DatabaseObject]
    ) -> list[DatabaseObject]:
        """The views among the ``candidates`` that cannot exist without these tables and objects."""
        return []

    async def definitions_in(self, texts: Sequence[str]) -> Definitions:
        """Find what the statements among these texts create or rename, without sending them."""
        return Definitions()

    async def other_notes(self, table: str, name: str) -> dict[str, str]:
        """The notes of this name that other tables have beside those of ``table``, if they can be listed."""
        return {}

    async def names_with_other_meaning(self, names: Sequence[str], clients: Sessions) -> list[str]:
        """The names by which the connections of the clients find other tables than all other connections."""
        return []

    @abstractmethod
    async def are_empty(self, names: Sequence[str]) -> bool:
        """Whether it is certain that none of these tables has data. Some may not exist."""

    @abstractmethod
    async def drop(
        self, names: Sequence[str], objects: Sequence[DatabaseObject], say: Callable[[str], None], *, at_once: bool
    ) -> None:
        """Delete these tables and objects, and nothing else; ``say`` shows progress. If something of somebody else
        needs one of them, a drop ``at_once`` deletes nothing, and raises ``UsageError``. A schema or an extension that
        others use just stays."""

    @abstractmethod
    async def drop_statement(self, names: Sequence[str]) -> str:
        """What users can send themselves to delete these tables, if ycsbpy must not."""

    async def analyze(self, names: Sequence[str], clients: int, say: Callable[[str], None]) -> None:  # noqa: B027  optional
        """Update the database's statistics after a load, for up to ``clients`` tables at a time."""

    async def create_key_table(self, table: str) -> None:  # noqa: B027  optional
        """Create the table for a scenario's calls on keys, so that its first call need not. Raises ``UsageError`` if
        another table has that name."""

    async def has_key_table(self, table: str) -> bool:
        """Whether that table exists. One with other columns does not count."""
        return False

    async def drop_key_table(self, table: str) -> None:  # noqa: B027  optional
        """Delete that table, after ``has_key_table`` has found it."""

    async def why_not_durable(self, names: Sequence[str]) -> str:
        """Why a crash or a rollback can leave other rows in these tables than the log of the load says; empty if it
        cannot."""
        return ""

    async def is_spread(self) -> bool:
        """Whether the records are on several servers, so that a crash can take them without the notes."""
        return False

    @abstractmethod
    async def repeatable_calls(self) -> Callable[[Any], bool]:
        """Return a test whether a statement's text, or a command's words, change nothing when they are sent again."""

    async def load_log(self, table: str) -> LoadLog | None:
        """The log of the scenario whose notes are those of ``table``; ``None`` if the database keeps no such logs."""
        return None

    async def clear_load_log(self, table: str) -> None:  # noqa: B027  optional
        """Forget all blocks, because their tables are gone."""
