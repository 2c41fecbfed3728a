"""The file with an import's values, and the class ``Recording``, through which the imported scenario sends them."""

from __future__ import annotations

import json
import os
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy._native.channels import is_key_found
from ycsbpy.config.input_files import MIB, numbered_lines, parse_json, path_for_display
from ycsbpy.databases.redis.scenario_commands import CommandInfo
from ycsbpy.drivers.access import AccessError
from ycsbpy.errors import UsageError
from ycsbpy.formats import VersionedFormat
from ycsbpy.measure.call_counts import EMPTY_READS_EVENT, READS_WITH_DATA_EVENT

if TYPE_CHECKING:
    from ycsbpy._native.workload import Draw
    from ycsbpy.scenario.db import Db

_FORMAT = VersionedFormat("file of recorded values")
_MAX_LINE_CHARS = 128 * MIB
_MAX_EVENT_CHARS = 60
_EMPTY_AGGREGATES = ([(0,)], [(None,)])
"""What ``count``, ``exists`` and ``max`` return if they find no row."""


class RecordedStatement(NamedTuple):
    """A statement to send, under its ``name`` in results. ``role`` is a ``Role`` in lower case, such as ``read``."""

    shape: str
    role: str
    name: str
    text: str
    values: list[Any] | None


type Samples = Mapping[str, Sequence[Sequence[RecordedStatement]]]
"""The sampled transactions, by the name of their operation."""


def format_recording(dialect: str, samples: Samples) -> Iterator[str]:
    """Yield the lines of the file: a header with the shapes, and then each transaction."""
    shapes = dict.fromkeys(each[:3] for group in samples.values() for transaction in group for each in transaction)
    numbers = {shape: number for number, shape in enumerate(shapes)}
    yield json.dumps({**_FORMAT.version_field, "dialect": dialect, "shapes": list(shapes)}) + "\n"
    for name, group in samples.items():
        for transaction in group:
            statements = [(numbers[each[:3]], each.text, each.values) for each in transaction]
            yield json.dumps({"operation": name, "statements": statements}) + "\n"


class Recording:
    """The transactions that ``ycsbpy import`` has sampled from a log, read from the file ``path``."""

    EXPECTED = (
        *("duplicate_key", "foreign_key_violation", "check_violation", "not_null_violation", "exclusion_violation"),
        *("restrict_violation", "no_referenced_row_2", "row_is_referenced_2", "bad_null_error", "constraint_failed"),
        *("mysql_3819", "deadlock", "write_conflict"),
    )
    """The errors that recorded writes meet, because they are repeated and lose their order. Pass it as ``expect=``."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self._name = path_for_display(os.path.basename(path))  # noqa: PTH119
        self._samples: defaultdict[str, list[list[RecordedStatement]]] = defaultdict(list)
        self._checked_calls: set[tuple[str, ...]] = set()
        number = 1
        try:
            with closing(numbered_lines(path, _MAX_LINE_CHARS)) as lines:
                header = parse_json(next(lines)[1])
                _FORMAT.check_version(header, self._name)
                self._dialect = header["dialect"]
                shapes = header["shapes"]
                for number, line in lines:  # noqa: B007  for the message
                    record = parse_json(line)
                    rows = (shapes[shape] + call for shape, *call in record["statements"])
                    transaction = list(map(RecordedStatement._make, rows))
                    self._samples[record["operation"]].append(transaction)
        except ValueError, LookupError, TypeError, AttributeError, StopIteration:
            raise UsageError(f"{self._name}:{number}: the file is damaged; import the log again") from None

    async def make_read_only(self, db: Db) -> None:
        """Have an SQL server refuse all writes of this session, also those of functions. TiDB has no such setting."""
        if self._dialect == "postgres":
            await db.sql("SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY")
        elif "TiDB" not in str(await db.sql("SELECT VERSION()")):
            await db.sql("SET SESSION TRANSACTION READ ONLY")

    async def send(self, db: Db, draw: Draw, name: str, *shapes: str, writes: bool = False) -> None:
        """Send a random transaction of the operation ``name``: those of its statements that have one of the ``shapes``,
        in their recorded order. Statements that write or lock are sent only with ``writes``."""
        if (name, *shapes) not in self._checked_calls:
            self._check_call(name, shapes)
        statements = [
            statement
            for statement in draw.choice(self._samples[name])
            if statement.shape in shapes and (writes or statement.role != "write")
        ]
        await (_send_commands if self._dialect == "redis" else _send_statements)(db, statements)

    def _check_call(self, name: str, shapes: Sequence[str]) -> None:
        if name not in self._samples:
            raise UsageError(f"{self._name} has no operation {name!r:.50}; it may be from another import")
        recorded = {statement.shape for statement in self._samples[name][0]}
        if unknown := [shape for shape in shapes if shape not in recorded]:
            raise UsageError(f"{name} has no recorded statement {unknown[0]!r:.80}; send your own SQL with db.sql")
        self._checked_calls.add((name, *shapes))


async def _send_statements(db: Db, statements: Sequence[RecordedStatement]) -> None:
    for shape, role, name, text, values in statements:
        try:
            rows = await db.sql_as(name, text, *(values or ()), prepare=values is not None, secret=True)
        except AccessError as error:
            if error.is_already_counted_in_stats and not error.is_conflict:  # so it is expected
                db.count(f"violations in {shape}"[:_MAX_EVENT_CHARS])
            if statements[0].role == "begin":
                with suppress(AccessError):
                    await db.sql("ROLLBACK")
            raise
        if role == "read":
            db.count(READS_WITH_DATA_EVENT if rows and rows not in _EMPTY_AGGREGATES else EMPTY_READS_EVENT)


async def _send_commands(db: Db, statements: Sequence[RecordedStatement]) -> None:
    if db._table.is_dry_run:  # noqa: SLF001  a dry run would print the arguments
        await db.command([statement.shape.split() for statement in statements])
        return
    commands = [(each.text, *[value.encode("latin-1") for value in each.values or ()]) for each in statements]
    try:
        replies = [await db.command(*commands[0])] if len(commands) == 1 else await db.command(commands)
    except AccessError as error:
        if error.result.error not in ("timeout", "connection_lost", "no_connection"):
            detail = f"{error.result.error} (the server's message may quote a secret)"
            error.result, error.args = error.result._replace(detail=detail), ()
        raise
    if replies and statements[0].role == "begin":
        statements, replies = statements[1:-1], replies[-1]
    for statement, reply in zip(statements, replies or (), strict=False):
        if statement.role == "read":
            is_found = is_key_found(reply, CommandInfo(statement.text.upper()).returns_position)
            db.count(READS_WITH_DATA_EVENT if is_found else EMPTY_READS_EVENT)
