"""The transaction that loads a block of records. It sends their plain ``INSERT`` statements with many rows at a time.

A plain ``INSERT`` has one row of marks and constants, and nothing after it. Its answer is known beforehand: it changes
one row, or the transaction fails. The statements of a record keep their order. Before any other statement, the
record's own inserts are sent one by one, so that ``LAST_INSERT_ID()`` and ``lastval()`` are those of this record.
"""

from __future__ import annotations

import re
import sys
from dataclasses import dataclass, field
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from ycsbpy._native.channels import Rows
from ycsbpy.drivers.servers.sql.preparation import Preparation
from ycsbpy.drivers.servers.sql.sessions import SqlTransaction
from ycsbpy.drivers.sessions import StatementError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Sequence

    from ycsbpy._native.channels import SqlStatement
    from ycsbpy.drivers.servers.sql.sessions import SqlSession

__all__ = ["BlockTransaction"]

_PLAIN_INSERT = re.compile(
    r"""(?P<head> \s* insert \s+ into \s+ [\w."`]+ \s* (?: \( [\w\s,"`]* \) )? \s* values \s* )
        (?P<row> \( (?: [\w\s,.:$+] | -(?!-) | '[^'\\$]*' | now\(\) )*+ \) ) \s* ;? \s*""",
    re.IGNORECASE | re.VERBOSE,
)
_MARK = re.compile(r"\$([0-9]+)")
_MOST_ROWS = 256
_MOST_BYTES = 1 << 20
"""That wait to be sent. It is well below each server's limit for a statement."""
_NUMBER_BYTES = 8


class _PlainInsert(NamedTuple):
    head: str
    row: str
    marks: int


@dataclass(slots=True)
class _Waiting:
    """The rows of one statement that were not sent yet."""

    place: int
    """Among the statements that wait."""
    rows: list[Sequence[object]] = field(default_factory=list)


@lru_cache(maxsize=1000)
def _plain_insert(text: str) -> _PlainInsert | None:
    if (found := _PLAIN_INSERT.fullmatch(text)) is None:
        return None
    return _PlainInsert(found["head"], found["row"], len(set(_MARK.findall(found["row"]))))


def _with_rows(insert: _PlainInsert, count: int) -> str:
    def row(number: int) -> str:
        return _MARK.sub(lambda mark: f"${int(mark[1]) + number * insert.marks}", insert.row)

    return insert.head + ",".join(map(row, range(count)))


class BlockTransaction(SqlTransaction):
    """Call ``end_record`` after each record, and ``send_rest`` before the commit."""

    def __init__(self, outer: SqlSession, isolation: str) -> None:
        super().__init__(outer, isolation)
        self._of_record: list[tuple[str, Sequence[object]]] = []
        self._merged: dict[str, _Waiting] = {}
        self._bytes = 0
        self._callers: dict[str, tuple[str, int]] = {}
        """The file and the line that has first used each text."""
        self._texts: dict[SqlStatement, str] = {}
        self._last_sent: Awaitable[Rows] | None = None

    def sql(self, text: str, values: Sequence[object] = ()) -> Awaitable[Rows]:
        insert = _plain_insert(text) if isinstance(text, str) else None
        if insert is None or insert.marks != len(values) or self.has_ended:
            self._send_all()
            return super().sql(text, values)
        if text not in self._callers:
            caller = sys._getframe(1)  # noqa: SLF001  the error comes when the caller has long returned
            self._callers[text] = caller.f_code.co_filename, caller.f_lineno
        answer = Rows()
        answer.changed = 1
        answer._bytes_written = size = sum(  # noqa: SLF001  hidden from users
            len(value) if isinstance(value, str | bytes) else _NUMBER_BYTES for value in values
        )
        self._of_record.append((text, values))
        self._bytes += size + len(insert.row)
        return self._answer(answer)

    async def _answer(self, answer: Rows) -> Rows:
        if self._bytes >= _MOST_BYTES:
            last_of_record = self._of_record[-1:]
            del self._of_record[-1:]
            await self.send_rest()
            self._of_record[:0] = last_of_record
        return answer

    def end_record(self) -> None:
        """Let the inserts of this record wait with those of earlier records."""
        if len(self._of_record) > 1 and not self._fits_order():
            self._send_merged()
        place = 0
        for text, values in self._of_record:
            waiting = self._merged.get(text)
            if waiting is not None and waiting.place < place:  # the record alternates between statements
                self._send_merged()
                waiting = None
            if waiting is None:
                waiting = self._merged[text] = _Waiting(len(self._merged))
            waiting.rows.append(values)
            place = waiting.place
        self._of_record.clear()

    def _fits_order(self) -> bool:
        """Whether no insert of this record would overtake an earlier one, in the order of the waiting statements."""
        merged = self._merged
        places = [merged[text].place if text in merged else len(merged) for text, _ in self._of_record]
        return places == sorted(places)

    async def send_rest(self) -> None:
        """Send all inserts, and wait for their answers."""
        self.end_record()
        self._send_merged()
        last_sent, self._last_sent = self._last_sent, None
        if last_sent is not None:
            await last_sent

    def name_caller(self, error: BaseException) -> None:
        """If an insert that had waited has caused this error, add the user's line to the error."""
        guard = self.guard
        if isinstance(error, StatementError) and guard is not None and guard.statement in self._texts:
            error.line = self._callers[self._texts[guard.statement]]

    def _send_all(self) -> None:
        self._send_merged()
        for text, values in self._of_record:
            self._send(text, [values])
        self._of_record.clear()

    def _send_merged(self) -> None:
        """The numbers of rows are powers of two, so that few statements are prepared."""
        for text, waiting in self._merged.items():
            most = min(_MOST_ROWS, self.sessions.dialect.most_parameters // max(1, len(waiting.rows[0])))
            sent = 0
            while sent < len(waiting.rows):
                count = 1 << (max(1, min(most, len(waiting.rows) - sent)).bit_length() - 1)
                self._send(text, waiting.rows[sent : sent + count])
                sent += count
        self._merged.clear()
        self._bytes = 0

    def _statement_for(self, text: str, rows: int) -> SqlStatement:
        sessions, insert = self.sessions, _plain_insert(text)
        assert insert is not None
        if (text, rows) not in sessions.merged:
            sessions.statement(text)  # refuses wrong marks
            single = self._statement_for(text, 1) if rows > 1 else None
            preparation = Preparation(sessions.dialect.syntax, sessions.statements.counts_of(text), only_stores=True)
            sessions.merged[text, rows] = preparation.insert(_with_rows(insert, rows), rows, single)
        return sessions.merged[text, rows]

    def _send(self, text: str, rows: Sequence[Sequence[object]]) -> None:
        """Nobody needs to wait for it: if it fails, so do the statements after it."""
        statement = self._statement_for(text, len(rows))
        self._texts[statement] = text
        self._last_sent = self.submit(statement, [value for row in rows for value in row])
