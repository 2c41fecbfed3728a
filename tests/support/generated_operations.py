"""Writes small random operations, with branches, loops, ``match``, ``try`` and failures, to compare the engines."""

import itertools
import random
import re
import textwrap

_MAX_DEPTH = 3
_PRELUDE = """\
from contextlib import suppress

import ycsbpy

READ = "SELECT n FROM {table} WHERE id = $1 LIMIT %d"
ADD = "UPDATE {table} SET n = $2 + %d WHERE id = $1"
FAIL = "INSERT INTO {table} (id, n) VALUES ($1, %d)"


def attempt(function):
    try:
        return function()
    except BaseException:
        return False


async def add(db, amount):
    return await db.sql(ADD % 1, 1, amount)


async def add_after_failure(db, amount):
    try:
        await db.sql(FAIL % 1, 1)
    except Exception:
        await add(db, amount)


async def it(db, draw):
    a = await db.sql(READ % 1, draw.between(1, 7))
    b = await db.sql(ADD % 2, draw.between(1, 7), 1)
    if draw.number == 0:  # a run is stopped at some point if no operation succeeds
        return
"""
# In these templates, R is a result, N a number of its own, TEST a condition, and BLOCK further statements.
_PLANNED_TESTS = ("R", "not R", "R.changed", "not R.changed", "draw.between(0, 1)", "a and not b.changed")
_OTHER_TESTS = (
    *("len(R) == 1", "R == []", "isinstance(R, list)", "hasattr(R, 'append')", "R.changed == 1"),
    *("isinstance(R.changed, int)", "type(R.changed) is int", "attempt(lambda: R + [])", "attempt(lambda: len(R))"),
    *("attempt(lambda: R.changed * 2)", "attempt(lambda: db.client == 0)"),
)
_PLANNED_STATEMENTS = (
    "R = await db.sql(READ % N, draw.between(1, 7))",
    "R = await db.sql(ADD % N, draw.between(1, 7), N)",
    "R = await add(db, N)",
    "db.count('event N')",
    "if TEST:\n    await db.sql(FAIL % N, 1)",
    "if TEST:\n    return",
    "assert R or R.changed or draw.between(0, 1), 'failure N'",
)
_OTHER_STATEMENTS = (
    "await add_after_failure(db, N)",
    "await add(db, N.0)",
    "if TEST:\n    raise ycsbpy.Rollback",
    "if TEST:\n    raise ValueError('failure N')",
)
_PLANNED_BLOCKS = (
    "if TEST:\nBLOCK",
    "if TEST:\nBLOCK\nelse:\nBLOCK",
    "for _ in range(draw.between(0, 2)):\nBLOCK",
    "for _ in range(3):\nBLOCK\n    if TEST:\n        break",
    "match bool(R), bool(R.changed):\n  case (False, False):\nBLOCK\n  case (True, _):\nBLOCK",
)
_OTHER_BLOCKS = (
    "match R:\n  case []:\nBLOCK\n  case _:\nBLOCK",
    "match R:\n  case list():\nBLOCK",
    "match R.changed:\n  case int():\nBLOCK",
    "try:\nBLOCK\n    await db.sql(FAIL % N, 1)\nexcept Exception:\nBLOCK",
    "try:\nBLOCK\n    await db.sql(FAIL % N, 1)\nfinally:\n    await add(db, N)",
    "with suppress(Exception):\nBLOCK\n    await db.sql(FAIL % N, 1)\nawait add(db, N)",
)


class OperationWriter:
    """``source`` defines the operation ``it`` for a table with the ids 1 to 4 and a column ``n``.

    At most one place in it does something that no plan can express, so that no other place hides it.
    """

    def __init__(self, seed, table):
        self._random = random.Random(seed)
        self._numbers = itertools.count(3)  # so that a text tells which line has sent it
        self._may_need_python = seed % 3 != 0
        self.needs_python = False
        self.source = _PRELUDE.format(table=table) + self._block(0) + "\n" + self._block(0) + "\n"

    def _choose(self, planned, others):
        if self._may_need_python and not self.needs_python and self._random.random() < 0.2:
            self.needs_python = True
            return self._random.choice(others)
        return self._random.choice(planned)

    def _block(self, depth):
        statements = [self._statement(depth) for _ in range(self._random.randint(1, 2))]
        return textwrap.indent("\n".join(statements), "    ")

    def _statement(self, depth):
        if depth < _MAX_DEPTH and self._random.random() < 0.5:
            template = self._choose(_PLANNED_BLOCKS, _OTHER_BLOCKS)
        else:
            template = self._choose(_PLANNED_STATEMENTS, _OTHER_STATEMENTS)
        return self._fill(template, depth)

    def _fill(self, template, depth):
        parts = {
            "R": lambda: self._random.choice("ab"),
            "N": lambda: str(next(self._numbers)),
            "TEST": lambda: self._fill(self._choose(_PLANNED_TESTS, _OTHER_TESTS), depth),
            "BLOCK": lambda: self._block(depth + 1),
        }
        return re.sub(r"\b(R|N|TEST|BLOCK)\b", lambda found: parts[found[0]](), template)
