"""What a database server offers to scenarios. Each operation has a session, which may keep a connection for it.

``Driver.access`` of such a database returns a ``Sessions``. A database overrides the calls that it has; the others say
what to write instead.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Self

from ycsbpy._native.channels import Statement
from ycsbpy.config.masking import safe_data
from ycsbpy.drivers.access import Access, AccessError
from ycsbpy.drivers.catalog import UNMEASURED_S
from ycsbpy.drivers.places import PLACED_CALLS, note_place
from ycsbpy.measure.call_counts import OTHER_STATEMENTS
from ycsbpy.measure.statement_groups import group_key
from ycsbpy.measure.statement_words import name_of
from ycsbpy.ops import Outcome

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Mapping

    from ycsbpy.drivers.access import Pair, Transaction
    from ycsbpy.errors import NotSupportedError

__all__ = [
    "CANNOT_WRITE",
    "MOST_RESULT_BYTES",
    "NO_KEYS_BESIDE_TABLES",
    "UNMEASURED_S",
    "Example",
    "Session",
    "Sessions",
    "StatementError",
    "StatementTally",
]

Example = tuple[str, tuple[object, ...]]
"""A statement with values for its parameters."""

CANNOT_WRITE = "a check cannot write, and neither can a function of before_run without writes=True"
NO_KEYS_BESIDE_TABLES = "a scenario with tables= cannot use the key-value API; write db.sql(…), or leave out tables="
MOST_RESULT_BYTES = 256 << 20
"""In the answer to one call."""

_MOST_GROUPS, _MOST_STATEMENTS = 200, 25_000


class StatementError(AccessError):
    """A user's own statement or command has failed. With ``is_mistake``, the server has refused it for a reason that
    the user must correct, so the result shows the line of the scenario."""

    is_autocommit_conflict = False
    """Whether a statement outside of a transaction has had a conflict, so that it can be retried alone."""

    def __init__(self, outcome: int, error: str, detail: str = "", *, is_mistake: bool = False) -> None:
        super().__init__(outcome, error, detail)
        self.is_mistake = is_mistake
        self.line: tuple[str, int] | None = None
        """The user's file and line, if the traceback does not have them."""
        self.may_have_written = outcome == Outcome.UNKNOWN


class StatementTally(dict[str, Statement]):
    """The counts of the statements of one kind of operation, by their texts. All beyond the first 200 share one.
    For this limit, the same statement on numbered tables counts once."""

    def __init__(self) -> None:
        super().__init__()
        self.places: dict[str, set[str]] = {}
        """The lines of the scenario that have sent each text."""
        self._groups: set[str] = set()

    def counts_of(self, text: str) -> Statement:
        name = safe_data(name_of(text))
        if name not in self:
            if OTHER_STATEMENTS not in self:  # a scenario with ever new texts must not pay for their keys
                self._groups.add(group_key(name))
            if len(self._groups) > _MOST_GROUPS or len(self) >= _MOST_STATEMENTS:
                name = OTHER_STATEMENTS
        counts = self.setdefault(name, Statement())
        if counts.count < PLACED_CALLS:
            note_place(self.places.setdefault(name, set()))
        return counts


class Session(Access):
    """The calls of one operation. After the operation, ``check_ended`` is called unless it has failed, and then
    ``release``. A database with SQL adds ``sql(text, values)``, and one with commands ``command(words)``."""

    uses_keys = False
    """Whether the operation has made a call on keys and values."""

    def _key_calls(self) -> Access:
        """What answers the calls on keys and values."""
        raise self._refuse_keys()

    def _refuse_keys(self) -> NotSupportedError:
        """The error for a call on keys and values that the database does not have."""
        raise NotImplementedError

    @property
    def has_committed(self) -> bool:
        """Whether one of its statements or commands may have changed something for good."""
        return False

    def check_ended(self) -> None:
        """Raise ``UsageError`` if the operation has left something unfinished, such as a transaction."""

    def give_up(self) -> None:
        """The operation no longer waits for one of its calls, which should end in the server too."""

    def release(self) -> None:
        """Give the connection back, or close it if another operation could not use it."""

    def begin(self, *, pessimistic: bool = False, isolation: str = "") -> Transaction:
        """``isolation`` is what the user has named: a level of SQL, ``optimistic`` or ``pessimistic``."""
        raise self._refuse_keys()

    def get(self, key: bytes, *, to_write: bool = False) -> Awaitable[bytes | None]:
        return self._key_calls().get(key, to_write=to_write)

    def get_many(self, keys: Iterable[bytes], *, to_write: bool = False) -> Awaitable[dict[bytes, bytes]]:
        return self._key_calls().get_many(keys, to_write=to_write)

    def scan(
        self, start: bytes, end: bytes, count: int, *, reverse: bool = False, keys_only: bool = False
    ) -> Awaitable[list[Pair]]:
        return self._key_calls().scan(start, end, count, reverse=reverse, keys_only=keys_only)

    def put(self, key: bytes, value: bytes, *, ttl: int | None = None) -> Awaitable[None]:
        return self._key_calls().put(key, value, ttl=ttl)

    def put_many(self, pairs: Mapping[bytes, bytes], *, ttl: int | None = None) -> Awaitable[None]:
        return self._key_calls().put_many(pairs, ttl=ttl)

    def delete(self, key: bytes) -> Awaitable[None]:
        return self._key_calls().delete(key)

    def delete_many(self, keys: Iterable[bytes]) -> Awaitable[None]:
        return self._key_calls().delete_many(keys)

    def compare_and_swap(
        self, key: bytes, expected: bytes | None, value: bytes, *, ttl: int | None = None
    ) -> Awaitable[tuple[bool, bytes | None]]:
        return self._key_calls().compare_and_swap(key, expected, value, ttl=ttl)


class Sessions(ABC):
    """Makes the sessions of a scenario's operations, and counts their statements."""

    seconds: float
    """The time limit of a call, and of all attempts of a transaction."""
    statements: StatementTally
    has_own_tables = False
    """Whether the scenario has ``tables=``. Its notes then describe those, so it cannot have a table of keys too."""
    only_counts_rows = False
    """Whether the operations read no values of SQL results, so that each row may be an empty tuple."""
    survives_refusals = False
    """Whether ``begin(is_expected=…)`` returns a transaction that can go on after an expected refusal."""
    merges_inserts = False
    """Whether ``begin(is_block=True)`` returns the transaction for a block of a load (``scenario/blocks.py``)."""

    @abstractmethod
    def session(self) -> Session: ...

    def check_transaction(self, isolation: str) -> None:  # noqa: B027  optional
        """Raise ``NotSupportedError`` if the server has no transactions, or none of this kind. This is called before a
        job writes anything, and ``isolation`` is that of ``Session.begin``."""

    @abstractmethod
    def counted_as(self, kind: int) -> Self:
        """A copy with the same connections, and with ``statements`` of its own."""

    @abstractmethod
    def unmeasured(self, *, only_reads: bool) -> Self:
        """A copy for a schema or a check, whose calls may take days. With ``only_reads``, a call that is known to
        write raises ``UsageError``, and reads see every acknowledged write."""

    def set_up_with(self, function: Callable[[Session], Awaitable[None]] | None) -> None:  # noqa: B027  only for SQL
        """From now on, call a function on each new connection of the clients. No connection may be in use. Those that
        an unequal function has set up, or none, are closed."""

    async def prepare(self, find_examples: Callable[[], Awaitable[list[Example]]]) -> None:  # noqa: B027  only for SQL
        """Prepare statements on each idle connection that has not done so yet, without executing them. A connection
        stops at its first error, which the operations then get and report."""

    @abstractmethod
    async def connect(self, clients: int) -> None:
        """Make the connections of a phase before its clock starts. Raises ``ClusterError``."""
