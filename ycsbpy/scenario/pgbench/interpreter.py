"""Runs the commands of a pgbench script, in a coroutine or for a plan of the native engine."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from decimal import Decimal
from functools import partial
from types import FunctionType
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from ycsbpy.drivers.access import AccessError
from ycsbpy.scenario.pgbench.commands import Assignment, Choice, Command, Sleep, Statement
from ycsbpy.scenario.pgbench.functions import PgbenchError, to_integer
from ycsbpy.scenario.pgbench.variables import NULL, Variables

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Sequence

    from ycsbpy._native.channels import Rows
    from ycsbpy._native.workload import Draw
    from ycsbpy.scenario.db import Db
    from ycsbpy.scenario.pgbench.expressions import Evaluate

type Step = Callable[[Db, Draw, Variables], Awaitable[object] | None]
"""Carries out a command. If it has to wait, it returns what to await."""
type Send = Callable[[Db, Draw, Variables], Awaitable[Rows]]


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
    is_simulated: bool
    """Whether the steps are for a plan or a dry run. They then neither sleep nor spend a coroutine on each statement,
    which a server's error needs to get its line."""

    def compile(self, commands: Sequence[Command]) -> list[Step]:
        return [self._compile(command) for command in commands]

    def _compile(self, command: Command) -> Step:
        step: Step
        match command:
            case Statement():
                return self._compile_statement(command)
            case Assignment(_, name, (evaluate, _)):
                step = lambda _db, draw, variables: variables.set_value(name, evaluate(variables, draw))  # noqa: E731
            case Sleep(_, (evaluate, _), unit_s):
                sleep = partial(_sleep, evaluate, 0 if self.is_simulated else unit_s)
                step = lambda _db, draw, variables: sleep(draw, variables)  # noqa: E731
            case Choice():
                then, otherwise = self.compile(command.then), self.compile(command.otherwise)
                choose = partial(_choose, command.expression.evaluate, then, otherwise)
                step = lambda db, draw, variables: choose(db, draw, variables)  # noqa: E731, PLW0108
        return at_line(step, self.path, command.line)

    def _compile_statement(self, statement: Statement) -> Step:
        send = self._prepared_sender(statement) if self.prepares(statement) else self._text_sender(statement)
        store = partial(_store_row, statement, is_mysql=self.is_mysql)

        async def step(db: Db, draw: Draw, variables: Variables) -> None:
            store(variables, await send(db, draw, variables))

        return send if self.is_simulated and not statement.capture else at_line(step, self.path, statement.line)

    def prepares(self, statement: Statement) -> bool:
        """MySQL cannot prepare all statements that begin or end a transaction."""
        return self.is_prepared and not (self.is_mysql and (statement.begins or statement.ends))

    def _text_sender(self, statement: Statement) -> Send:
        template, *pieces = (piece.replace("%", "%%") for piece in statement.pieces)
        template += "".join(f"%({use.name})s{piece}" for use, piece in zip(statement.uses, pieces, strict=True))
        name = statement.name
        return at_line(lambda db, _draw, variables: db.sql_as(name, template % variables), self.path, statement.line)

    def _prepared_sender(self, statement: Statement) -> Send:
        name = statement.name
        text = statement.pieces[0]
        names = []
        for use, piece in zip(statement.uses, statement.pieces[1:], strict=True):
            if use.needs_text:
                text += f":{use.name}{piece}"
            else:
                names.append(use.name)
                text += f"${len(names)}{piece}"
        keeps_integers = self.is_mysql  # for LIMIT. PostgreSQL gets texts and infers their types, as with pgbench.
        has_quoted_names = len(names) < len(statement.uses)

        def bind(variables: Variables) -> list[int | str | None]:
            if has_quoted_names:  # \gset may have set one
                check_preparable(statement, variables)
            values: list[int | str | None] = []
            for each in names:
                value = variables.get(each, NULL)
                if value is NULL:
                    values.append(None)
                elif keeps_integers and type(value) is int:
                    values.append(value)
                else:
                    values.append(str(value))
            return values

        send: Send = lambda db, _draw, variables: db.sql_as(name, text, *bind(variables), prepare=True)  # noqa: E731
        return at_line(send, self.path, statement.line)


def _choose(
    condition: Evaluate, then: Sequence[Step], otherwise: Sequence[Step], db: Db, draw: Draw, variables: Variables
) -> Awaitable[None]:
    return run_steps(then if condition(variables, draw) else otherwise, db, draw, variables)


def _sleep(amount: Evaluate, unit_s: float, draw: Draw, variables: Variables) -> Awaitable[None]:
    return asyncio.sleep(to_integer(amount(variables, draw)) * unit_s)


def _store_row(statement: Statement, variables: Variables, rows: Rows, *, is_mysql: bool) -> None:
    """Make variables of the columns of the last row, if the script asks for that."""
    if statement.capture == "gset" and len(rows) != 1:
        raise PgbenchError(rf"\gset needs one row, but the statement has returned {len(rows):,}")
    if statement.capture and rows:
        names = cast("bytes", rows._column_names).decode(errors="replace").split("\0")  # noqa: SLF001  ours
        for name, value in zip(names, rows[-1], strict=False):
            text = NULL if value is None else _as_server_text(value, is_mysql=is_mysql)
            variables.set_text(statement.prefix + name, text)


def _as_server_text(value: object, *, is_mysql: bool) -> str:
    """Return a column's value as the server has written it, which is what pgbench keeps."""
    match value:
        case bool():
            return ("01" if is_mysql else "ft")[value]
        case float():
            return repr(value).removesuffix(".0")
        case Decimal():
            return f"{value:f}"
        case bytes():
            return value.decode(errors="replace") if is_mysql else rf"\x{value.hex()}"
    return str(value)
