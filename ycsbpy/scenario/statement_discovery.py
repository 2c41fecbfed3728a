"""Finds the SQL statements that a scenario script sends, so that they can be prepared before the measurement starts.

The script runs against a fake database, which records each statement and returns made-up rows. This extra run happens
only if the script declares that it has no side effects (``stateless``).
"""

import re
from contextlib import suppress
from decimal import Decimal
from typing import TYPE_CHECKING

from ycsbpy._native.channels import Rows
from ycsbpy._native.workload import OperationRngFactory
from ycsbpy.drivers.named_text import NamedText, is_literal, text_of
from ycsbpy.ops import Phase
from ycsbpy.scenario.db import Db
from ycsbpy.scenario.expected import Rollback
from ycsbpy.scenario.fake_session import FakeSqlSession

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ycsbpy._native.workload import Draw
    from ycsbpy.drivers.sessions import ExampleStatement
    from ycsbpy.scenario.definition import AsyncUserFunction

_SIMULATED_CALLS_PER_STATEMENT = 40
"""Determines how long a script runs against a fake database to discover its SQL statements.

For example, with 3 statements found so far, discovery ends after 3 * 40 consecutive queries without a new one.
"""
_MAX_SIMULATED_SQL_CALLS, _MAX_STATEMENTS = 100_000, 20_000
"""Hard limits on running a script against a fake database to discover its SQL: 100,000 consecutive queries without a
new statement, or 20,000 distinct statements."""
_FROM_PATTERN = re.compile(r"\bFROM\b", re.IGNORECASE)
_FAKE_COLUMN_VALUES: dict[str, tuple[object, ...]] = {
    "c_credit": ("GC", "BC"),
    "i_price": (Decimal("1.00"), Decimal("1.01")),
    "SUM(ol_amount)": (Decimal("1.00"),),
    **{f"s_dist_{district:02}": ("text",) for district in range(1, 11)},
}
"""Made-up query results for certain TPC-C columns, used when TPC-C runs without a database to list its SQL statements.

Other columns get the value 1. These need realistic values, because they determine TPC-C's next statement or its
parameter types.
"""


async def find_statements(operations: Iterable[AsyncUserFunction]) -> list[ExampleStatement]:
    """Discover the SQL statements to prepare, by running the operations against a fake database.

    Returns each statement with example bind values. A statement appears more than once if its bind values vary in type
    or list length.
    """
    examples: dict[object, ExampleStatement] = {}
    source = OperationRngFactory(0, Phase.RUN)
    for operation in operations:
        session = _RecordingSession(OperationRngFactory(1, Phase.RUN).rng_for_operation(0))
        db = session.make_db(Db)
        with suppress(Exception):  # it may not cope with made-up rows, or may ask for the time
            for number in range(_MAX_SIMULATED_SQL_CALLS):
                with suppress(Rollback):
                    await operation(db, source.rng_for_operation(number))
                if session.calls_since_new_statement >= _SIMULATED_CALLS_PER_STATEMENT * len(session.examples):
                    break
        examples |= session.examples
    return list(examples.values())


class _RecordingSession(FakeSqlSession):
    def __init__(self, draw: Draw) -> None:
        self._draw = draw
        self.examples: dict[object, ExampleStatement] = {}
        self.calls_since_new_statement = 0

    async def sql(self, statement: str | NamedText, values: tuple[object, ...]) -> Rows:
        self.calls_since_new_statement += 1
        text = text_of(statement)
        if self.calls_since_new_statement > _MAX_SIMULATED_SQL_CALLS or len(self.examples) == _MAX_STATEMENTS:
            raise OverflowError("the search for statements has ended")
        if not is_literal(statement) and (key := (text, *map(_bind_value_shape, values))) not in self.examples:
            self.examples[key], self.calls_since_new_statement = (text, values), 0
        rows = Rows()
        if text.lstrip().upper().startswith("SELECT"):
            rows.extend(self._make_fake_rows(text, values[0] if values else None))
        else:
            rows.changed = 1
        return rows

    def _make_fake_rows(self, query: str, keys: object) -> list[tuple[object, ...]]:
        """Make up result rows for a ``SELECT``, so that the calling script can continue without a real database.

        ``keys`` is the query's first bind value. A list such as ``[7, 8]`` gives the rows ``(7, …)`` and ``(8, …)``.
        Any other value gives one row.
        """
        columns = _FROM_PATTERN.split(query.lstrip()[len("SELECT") :])[0].split(",")
        row = tuple(self._draw.choice(_FAKE_COLUMN_VALUES.get(column.strip(), (1,))) for column in columns)
        if not isinstance(keys, list | tuple):
            return [row]
        starts = [key[: len(row) - 1] if isinstance(key, tuple) else (key,) for key in keys]
        return [start + row[len(start) :] for start in starts]


def _bind_value_shape(value: object) -> object:
    """Return a bind value's type, or its length if it is a list or a tuple. The same SQL may have to be prepared
    separately for each type or length."""
    if isinstance(value, list | tuple):
        return len(value)
    if isinstance(value, float):
        return float, value.is_integer()
    return type(value)
