"""Runs the commands of a pgbench script, in a coroutine or for a plan of the native engine."""

import asyncio
import re
from contextlib import suppress
from decimal import Decimal
from functools import partial
from types import FunctionType
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from ycsbpy.drivers.access import AccessError
from ycsbpy.scenario.pgbench.commands import Assignment, Choice, Command, Sleep, Statement
from ycsbpy.scenario.pgbench.functions import PgbenchError, Value, format_value, to_integer

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Sequence

    from ycsbpy._native.channels import Rows
    from ycsbpy._native.workload import Draw
    from ycsbpy.scenario.db import Db
    from ycsbpy.scenario.pgbench.expressions import Evaluate, Variables

type Step = Callable[[Db, Draw, Variables], Awaitable[object] | None]
"""Carries out a command. If it has to wait, it returns what to await."""


def at_line[FunctionT: Callable[..., Any]](function: FunctionT, path: str, line: int) -> FunctionT:
    """Return a copy of a function whose body, which must be a single line, seems to be a line of a script.

    Results locate errors and statements by Python's stack, so they then name that line. The copy has no globals.
    """
    source = cast("FunctionType", function)
    header_lines = 0 if source.__name__ == "<lambda>" else 1
    code = source.__code__.replace(co_filename=path, co_firstlineno=line - header_lines)
    return cast("FunctionT", FunctionType(code, {}, None, source.__defaults__, source.__closure__))


async def run_steps(steps: Sequence[Step], db: Db, draw: Draw, variables: Variables) -> None:
    for step in steps:
        if (waiting := step(db, draw, variables)) is not None:
            await waiting


async def run_steps_or_roll_back(steps: Sequence[Step], db: Db, draw: Draw, variables: Variables) -> None:
    """Run a script that sends its own ``BEGIN``. After an error, a rollback lets the client keep its connection."""
    try:
        await run_steps(steps, db, draw, variables)
    except AccessError, PgbenchError:
        with suppress(AccessError):
            await db.sql("ROLLBACK")
        raise


def check_preparable(statement: Statement, defined: Collection[str]) -> None:
    """Raise ``PgbenchError`` if a statement has one of these variables where no placeholder can stand."""
    for use in statement.uses:
        if use.needs_text and use.name in defined:
            raise PgbenchError(
                f":{use.name} is part of a string, a comment or a name, so it cannot be a parameter; "
                "leave out protocol=prepared"
            )


class Compiler(NamedTuple):
    """Turns the commands of the script at ``path`` into steps."""

    path: str
    is_mysql: bool
    is_prepared: bool

    def compile(self, commands: Sequence[Command]) -> list[Step]:
        return [self._compile(command) for command in commands]

    def _compile(self, command: Command) -> Step:
        step: Step
        match command:
            case Statement():
                return self._compile_statement(command)
            case Assignment(_, name, (evaluate, _)):
                step = lambda _db, draw, variables: variables.__setitem__(name, evaluate(variables, draw))  # noqa: E731
            case Sleep(_, (evaluate, _), unit_s):
                sleep = partial(_sleep, evaluate, unit_s)
                step = lambda db, draw, variables: sleep(db, draw, variables)  # noqa: E731, PLW0108
            case Choice():
                then, otherwise = self.compile(command.then), self.compile(command.otherwise)
                choose = partial(_choose, command.expression.evaluate, then, otherwise)
                step = lambda db, draw, variables: choose(db, draw, variables)  # noqa: E731, PLW0108
        return at_line(step, self.path, command.line)

    def _compile_statement(self, statement: Statement) -> Step:
        send = self._prepared_sender(statement) if self.prepares(statement) else _text_sender(statement)
        store = partial(_store_row, statement, is_mysql=self.is_mysql)

        async def step(db: Db, _draw: Draw, variables: Variables) -> None:
            await send(db, variables)

        async def capturing_step(db: Db, _draw: Draw, variables: Variables) -> None:
            store(variables, await send(db, variables))

        return at_line(capturing_step if statement.capture else step, self.path, statement.line)

    def prepares(self, statement: Statement) -> bool:
        """MySQL cannot prepare all statements that begin or end a transaction."""
        return self.is_prepared and not (self.is_mysql and (statement.begins or statement.ends))

    def _prepared_sender(self, statement: Statement) -> Callable[[Db, Variables], Awaitable[Rows]]:
        name, text, names = statement.name, statement.pieces[0], []
        for use, piece in zip(statement.uses, statement.pieces[1:], strict=True):
            if use.needs_text:
                text += f":{use.name}{piece}"
            else:
                names.append(use.name)
                text += f"${len(names)}{piece}"
        convert = _mysql_parameter if self.is_mysql else _postgres_parameter
        has_quoted_names = len(names) < len(statement.uses)

        def send(db: Db, variables: Variables) -> Awaitable[Rows]:
            if has_quoted_names:  # \gset may have set one
                check_preparable(statement, variables)
            return db.sql_as(name, text, *[convert(variables.get(each)) for each in names], prepare=True)

        return send


def _text_sender(statement: Statement) -> Callable[[Db, Variables], Awaitable[Rows]]:
    """As in pgbench, a name that is no variable stays in the text, as in ``'HH24:MI'``."""
    name = statement.name
    template = "%s".join(piece.replace("%", "%%") for piece in statement.pieces)
    lookups = [(use.name, f":{use.name}") for use in statement.uses]

    def send(db: Db, variables: Variables) -> Awaitable[Rows]:
        return db.sql_as(name, template % tuple([format_value(variables.get(*lookup)) for lookup in lookups]))

    return send


def _postgres_parameter(value: Value | str) -> str | None:
    """Like pgbench, send a text, whose type the server infers."""
    return None if value is None else format_value(value)


def _mysql_parameter(value: Value | str) -> int | str | None:
    """MySQL infers no types, and ``LIMIT ?`` needs an integer."""
    if isinstance(value, int) or (isinstance(value, str) and re.fullmatch(r"0|-?[1-9][0-9]{0,17}", value)):
        return int(value)
    return _postgres_parameter(value)


def _choose(
    condition: Evaluate, then: Sequence[Step], otherwise: Sequence[Step], db: Db, draw: Draw, variables: Variables
) -> Awaitable[None]:
    return run_steps(then if condition(variables, draw) else otherwise, db, draw, variables)


def _sleep(amount: Evaluate, unit_s: float, db: Db, draw: Draw, variables: Variables) -> Awaitable[None] | None:
    seconds = to_integer(amount(variables, draw)) * unit_s
    return None if db._table.is_dry_run else asyncio.sleep(seconds)  # noqa: SLF001  ours


def _store_row(statement: Statement, variables: Variables, rows: Rows, *, is_mysql: bool) -> None:
    """Make variables of the columns of the last row."""
    if statement.capture == "gset" and len(rows) != 1:
        raise PgbenchError(rf"\gset needs one row, but the statement has returned {len(rows):,}")
    if rows:
        names = cast("bytes", rows._column_names).decode(errors="replace").split("\0")  # noqa: SLF001  ours
        for name, value in zip(names, rows[-1], strict=False):
            variables[statement.prefix + name] = _as_server_text(value, is_mysql=is_mysql)


def _as_server_text(value: object, *, is_mysql: bool) -> str | None:
    """Return a column's value as the server has written it, which is what pgbench keeps."""
    match value:
        case None:
            return None
        case bool():
            return ("01" if is_mysql else "ft")[value]
        case float():
            return repr(value).removesuffix(".0")
        case Decimal():
            return f"{value:f}"
        case bytes():
            return value.decode(errors="replace") if is_mysql else rf"\x{value.hex()}"
    return str(value)
