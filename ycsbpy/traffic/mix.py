"""Groups a log's statements into transactions, counts these by shape, and keeps a bounded random sample of each."""

import math
import random
import re
from collections import Counter
from dataclasses import dataclass, field
from functools import lru_cache
from typing import TYPE_CHECKING

from ycsbpy.config.input_files import MIB
from ycsbpy.databases.sql.statements.scripts import split_sql
from ycsbpy.errors import UsageError
from ycsbpy.traffic.log_format import BadLogError, Entry, LogFormat, Omission
from ycsbpy.traffic.redis_logs import shape_of_command
from ycsbpy.traffic.shapes import MAX_SHAPES, TOO_MANY_SHAPES, Role, Shape, SqlShapes

if TYPE_CHECKING:
    from collections.abc import Iterable

type Statement = tuple[Shape, str, str | None, LogFormat]
"""A statement's shape, its text and values as in an ``Entry``, and the format that can decode them."""

MAX_SAMPLES_PER_SHAPE = 10_000
_MAX_SAMPLE_BYTES, _MAX_OPEN_BYTES = 48 * MIB, 32 * MIB
_MAX_UNCONFIRMED_BYTES = 2 * MIB
_MAX_TRANSACTION_BYTES, _MAX_SHAPES_PER_TRANSACTION = MIB, 100
_BYTES_PER_STATEMENT = 240
"""The memory of a statement without its strings. Their ``__sizeof__`` is much faster than ``sys.getsizeof``."""
_MAX_SESSIONS = 20_000
_AUTOCOMMIT_OFF_PATTERN = re.compile(r"autocommit\s*=\s*'?(0|off|false)", re.IGNORECASE)
_READ_WRITE_PATTERN = re.compile(r",?\s*read\s+write", re.IGNORECASE)
_READ, _WRITE = Role.READ, Role.WRITE


@dataclass(slots=True)
class Group:
    """The transactions of one shape: how many there were, how many statements they had, and a uniform sample."""

    count: int = 0
    statements: int = 0
    samples: list[list[Statement]] = field(default_factory=list)


@dataclass(slots=True)
class _Transaction:
    """A session's statements that are not counted yet."""

    database: str
    statements: list[Statement]
    has_begun: bool = False
    """Whether it had a ``BEGIN``. Otherwise, its statements stand alone unless a ``COMMIT`` follows."""
    has_work: bool = False
    """Whether it reads or writes."""
    size: int = 0
    omission: Omission | None = None


class Mix:
    """The traffic of a log. ``database`` is the only one to count, or empty for all."""

    def __init__(self, dialect: str, database: str) -> None:
        self.dialect = dialect
        self.shape_of = lru_cache(1000)(shape_of_command) if dialect == "redis" else SqlShapes(dialect).shape_of
        self.groups: dict[tuple[str, tuple[Shape, ...]], Group] = {}
        """The groups by their database and their distinct shapes, so the length of a loop makes no new group."""
        self.omitted: Counter[Omission] = Counter()
        self.fastest_s = math.inf
        self._database = database
        self._open: dict[str, _Transaction] = {}
        self._unconfirmed: dict[str, tuple[str, tuple[Shape], list[Statement]]] = {}
        """Each session's last statement, if PostgreSQL has logged it before running it. An error may follow."""
        self._without_autocommit: set[str] = set()
        self._capacity = MAX_SAMPLES_PER_SHAPE
        self._sample_bytes = 0
        self._random = random.Random(0)  # noqa: S311  the same log gives the same files

    def add(self, entries: Iterable[Entry], log_format: LogFormat) -> None:
        """Count the entries of a chunk. Raises ``BadLogError`` beyond the limits."""
        may_fail_later = self.dialect == "postgres"
        for _, session, database, text, values, seconds, omission in entries:
            if omission:
                self._omit(session, omission)
                continue
            if self._database and database and database != self._database:
                self.omitted[Omission.OTHER_DATABASE] += 1
                continue
            if (seconds or 0) < self.fastest_s:  # noqa: PLR1730  faster than min
                self.fastest_s = seconds or 0
            shape = self.shape_of(text)
            statement = shape, text, values, log_format
            if self._unconfirmed and (earlier := self._unconfirmed.pop(session, None)):
                self._count(*earlier)
            if shape.role is not _READ and shape.role is not _WRITE:
                self._control(session, database, statement)
            elif session in self._open or session in self._without_autocommit:
                self._append(session, database, statement)
            elif seconds is None and may_fail_later:
                self._unconfirmed[session] = database, (shape,), [statement]
            else:
                self._count(database, (shape,), [statement])

    def forget_old_sessions(self) -> None:
        """Keep the open transactions within their memory. Call this every few megabytes."""
        while len(self._open) > _MAX_SESSIONS or sum(each.size for each in self._open.values()) > _MAX_OPEN_BYTES:
            for session in list(self._open)[: len(self._open) // 2 + 1]:  # the oldest
                self._abandon(session)
        if len(self._without_autocommit) > _MAX_SESSIONS:
            self._without_autocommit.clear()
        held_bytes = sum(_size_of(statements) for _, _, statements in self._unconfirmed.values())
        if held_bytes > _MAX_UNCONFIRMED_BYTES:
            self._confirm_all()

    def finish(self) -> None:
        """Count what is still open at the end of the log."""
        for session in list(self._open):
            self._abandon(session)
        self._confirm_all()

    def _confirm_all(self) -> None:
        while self._unconfirmed:
            self._count(*self._unconfirmed.popitem()[1])

    def _omit(self, session: str, omission: Omission) -> None:
        """Leave out a statement, and its transaction."""
        transaction = self._open.get(session)
        if transaction and transaction.has_begun:
            transaction.omission = omission
        elif omission is Omission.FAILED:
            self._unconfirmed.pop(session, None)
        self.omitted[omission] += 1

    def _append(self, session: str, database: str, statement: Statement) -> None:
        transaction = self._open.get(session)
        if transaction is None:
            transaction = self._open[session] = _Transaction(database, [])
        if transaction.omission:
            self.omitted[transaction.omission] += 1
            return
        transaction.statements.append(statement)
        transaction.has_work = True
        transaction.size += _BYTES_PER_STATEMENT + statement[1].__sizeof__() + statement[2].__sizeof__()
        if transaction.size > _MAX_TRANSACTION_BYTES and transaction.has_begun:
            transaction.omission = Omission.TOO_LONG
        elif transaction.size > _MAX_TRANSACTION_BYTES:
            self._abandon(session)

    def _control(self, session: str, database: str, statement: Statement) -> None:
        """Follow a statement that neither reads nor writes."""
        shape, text, values, log_format = statement
        transaction = self._open.get(session)
        if shape.role is Role.BEGIN:
            self._abandon(session)
            self._without_autocommit.discard(session)
            if "WRITE" in shape.template.upper():  # it would override the session's READ ONLY
                text = _READ_WRITE_PATTERN.sub("", shape.template)
                statement = self.shape_of(text), text, values, log_format
            self._open[session] = _Transaction(database, [statement], has_begun=True)
        elif shape.role is Role.END:
            self._end(session, statement)
        elif shape.role is Role.SAVEPOINT and transaction:
            transaction.statements.append(statement)
            transaction.size += _BYTES_PER_STATEMENT + text.__sizeof__()
        elif shape.role is Role.SEVERAL:
            self._add_several(session, database, statement)
        elif shape.role is Role.AUTOCOMMIT:
            self.omitted[Omission.EMPTY] += 1
            self._without_autocommit.discard(session)
            if _AUTOCOMMIT_OFF_PATTERN.search(text):
                self._without_autocommit.add(session)
            elif transaction and not transaction.has_begun:
                self._abandon(session)
        else:
            self.omitted[shape.role if isinstance(shape.role, Omission) else Omission.EMPTY] += 1

    def _add_several(self, session: str, database: str, statement: Statement) -> None:
        _, text, values, log_format = statement
        try:
            parts = split_sql(text, self.dialect)
        except UsageError:
            parts = []
        if values is not None or len(parts) < 2:  # such as the definition of a procedure
            self.omitted[Omission.ADMINISTRATION] += 1
        else:
            self.add([("", session, database, part, None, self.fastest_s, None) for part in parts], log_format)

    def _end(self, session: str, end: Statement) -> None:
        transaction = self._open.pop(session, None)
        if transaction is None:
            self.omitted[Omission.EMPTY] += 1
            if self.dialect == "mysql":  # it may have turned autocommit off before the log began
                self._without_autocommit.add(session)
            return
        statements = transaction.statements
        if not transaction.has_begun:
            statements.insert(0, (self.shape_of("BEGIN"), "BEGIN", None, end[3]))
        statements.append(end)
        shapes = tuple(dict.fromkeys([statement[0] for statement in statements]))
        if transaction.omission or len(shapes) > _MAX_SHAPES_PER_TRANSACTION:
            self.omitted[transaction.omission or Omission.TOO_LONG] += len(statements)
        elif transaction.has_work:
            self._count(transaction.database, shapes, statements)
        else:
            self.omitted[Omission.EMPTY] += len(statements)

    def _abandon(self, session: str) -> None:
        """Stop waiting for the end of a session's transaction."""
        transaction = self._open.pop(session, None)
        if transaction and transaction.has_begun:
            self.omitted[transaction.omission or Omission.INCOMPLETE] += len(transaction.statements)
        elif transaction:
            for statement in transaction.statements:
                if statement[0].role is Role.SAVEPOINT:
                    self.omitted[Omission.EMPTY] += 1
                else:
                    self._count(transaction.database, (statement[0],), [statement])

    def _count(self, database: str, shapes: tuple[Shape, ...], statements: list[Statement]) -> None:
        group = self.groups.get((database, shapes))
        if group is None:
            group = self.groups[database, shapes] = Group()
            if len(self.groups) > MAX_SHAPES:
                raise BadLogError(TOO_MANY_SHAPES)
        group.count += 1
        group.statements += len(statements)
        place = self._random.random() * group.count  # reservoir sampling
        if place < self._capacity:
            self._keep(group.samples, int(place), statements)

    def _keep(self, samples: list[list[Statement]], place: int, statements: list[Statement]) -> None:
        if len(samples) < self._capacity:
            samples.append(statements)
        else:
            self._sample_bytes -= _size_of(samples[place])
            samples[place] = statements
        self._sample_bytes += _size_of(statements)
        while self._sample_bytes > _MAX_SAMPLE_BYTES:
            if self._capacity == 1:
                raise BadLogError(TOO_MANY_SHAPES)
            self._capacity = self._capacity * 3 // 4
            for group in self.groups.values():
                while len(group.samples) > self._capacity:
                    self._sample_bytes -= _size_of(group.samples.pop(self._random.randrange(len(group.samples))))


def _size_of(statements: list[Statement]) -> int:
    return sum(_BYTES_PER_STATEMENT + text.__sizeof__() + values.__sizeof__() for _, text, values, _ in statements)
