"""Declares the scenario of some pgbench scripts: an operation for each, and a parameter for each variable they need."""

from __future__ import annotations

import inspect
import keyword
import re
from collections import defaultdict
from functools import cache
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from ycsbpy.config.properties import find_property
from ycsbpy.config.values import printable
from ycsbpy.drivers.named_text import NamedText, TransactionTexts
from ycsbpy.errors import NotSupportedError, UsageError
from ycsbpy.scenario.definition import Scenario
from ycsbpy.scenario.pgbench.commands import Assignment, Choice, Command, Sleep, Statement, walk
from ycsbpy.scenario.pgbench.functions import PgbenchError
from ycsbpy.scenario.pgbench.interpreter import (
    Compiler,
    at_line,
    check_preparable,
    run_steps,
    run_steps_or_roll_back,
)
from ycsbpy.scenario.pgbench.variables import Variables

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence

    from ycsbpy._native.workload import Draw
    from ycsbpy.scenario.db import Db

_PROTOCOLS = ("simple", "prepared")
_DEFAULTS = {"scale": "1", "default_seed": "0", "random_seed": "0"}
_RESERVED_NAMES = ("protocol", "workers", "draw", "initial_variables", "by_client")
_MAX_NAME_LENGTH = 35


class Script(NamedTuple):
    path: str
    weight: int
    commands: Sequence[Command]

    @property
    def statements(self) -> list[Statement]:
        return [command for command in walk(self.commands) if isinstance(command, Statement)]

    def error(self, line: int, message: object) -> UsageError:
        return UsageError(printable(f"{Path(self.path).name}:{line}: {message}", 400))


class _Input(NamedTuple):
    """A use of a variable that the script may not have set before. It ``is_required`` if only a parameter can."""

    name: str
    script: Script
    line: int
    is_required: bool


def make_scenario(scripts: Sequence[Script], dialect: str) -> Scenario:
    """``dialect`` is ``pg`` or ``mysql``, or empty for a database without SQL. Raises ``UsageError``."""
    name = " and ".join(Path(script.path).name for script in scripts)
    scenario = Scenario(printable(name, 200), properties={"table": "pgbench"})
    commands = [command for script in scripts for command in walk(script.commands)]
    assigned = {command.name for command in commands if isinstance(command, Assignment)}
    inputs = [each for script in scripts for each in _find_inputs(script, script.commands, set())]
    parameters = _declare_parameters(scenario, inputs)

    def initial_variables(**values: str) -> Variables:
        variables = Variables()
        for name, parameter in parameters.items():
            if values[parameter]:
                variables.set_text(name, values[parameter])
        return variables

    def validate(_command: str, protocol: str, initial_variables: Variables) -> None:
        if not dialect:
            raise NotSupportedError(f"{scenario.name}: write the URL of PostgreSQL, MySQL or TiDB after the command")
        _check_inputs(inputs, {*initial_variables, "client_id"}, parameters)
        if protocol == "prepared":
            _check_preparable(scripts, {*initial_variables, *assigned, "client_id"})

    async def by_client(_db: Db, initial_variables: Variables) -> dict[int, Variables]:
        """Return the variables of each client, which all its operations share."""
        return defaultdict(lambda: Variables(initial_variables))

    scenario.derive("initial_variables", _with_arguments(initial_variables, parameters.values()))
    captures = any(isinstance(command, Statement) and command.capture for command in commands)
    if captures or any(each.name in assigned for each in inputs):  # a value may reach the client's next operation
        scenario.before_run(by_client)
    for script in scripts:
        uses_client_id = any(each.name == "client_id" and each.script is script for each in inputs)
        _declare_operation(scenario, script, is_mysql=dialect == "mysql", uses_client_id=uses_client_id)
    scenario.traits(stateless=True, validate=validate)
    return scenario


# -- variables


def _find_inputs(script: Script, commands: Sequence[Command], known: set[str]) -> Iterator[_Input]:
    """Yield the inputs of some commands, and add to ``known`` the variables that they set on every path."""
    for command in commands:
        if isinstance(command, Statement):
            uses = [(use.name, not use.needs_text) for use in command.uses]
        else:
            uses = [(name, True) for name in command.expression.variables]
        for name, is_needed in uses:
            if name not in known:
                is_required = is_needed and not _may_be_set_before(script, command, name)
                yield _Input(name, script, command.line, is_required)
        if isinstance(command, Assignment):
            known.add(command.name)
        elif isinstance(command, Choice):
            after_then, after_otherwise = set(known), set(known)
            yield from _find_inputs(script, command.then, after_then)
            yield from _find_inputs(script, command.otherwise, after_otherwise)
            known |= after_then & after_otherwise


def _may_be_set_before(script: Script, user: Command, name: str) -> bool:
    earlier = takewhile(lambda command: command is not user, walk(script.commands))
    return any(
        (isinstance(command, Assignment) and command.name == name)
        or (isinstance(command, Statement) and command.capture and name.startswith(command.prefix))
        for command in earlier
    )


def _declare_parameters(scenario: Scenario, inputs: Iterable[_Input]) -> dict[str, str]:
    """Declare the scenario's parameters, and return the one of each variable. The case of their names is ignored."""
    scenario.parameter("protocol", "simple", "Whether variables are pasted or bound.", choices=_PROTOCOLS)
    scenario.parameter("scale", _DEFAULTS["scale"], "The variable :scale.")
    parameters = {}
    for name in dict.fromkeys(each.name for each in inputs if each.name.isascii() and each.name != "client_id"):
        parameter = name.lower()[:_MAX_NAME_LENGTH]
        if parameter in _RESERVED_NAMES or keyword.iskeyword(parameter) or find_property(parameter) is not None:
            parameter = f"var_{parameter}"
        scenario.parameter(parameter, _DEFAULTS.get(parameter, ""), f"The variable :{name}.")
        parameters[name] = parameter
    return parameters


def _with_arguments(function: Callable[..., object], names: Iterable[str]) -> Callable[..., object]:
    """Declare which parameters a function with ``**values`` receives."""
    arguments = [inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY) for name in dict.fromkeys(names)]
    vars(function)["__signature__"] = inspect.Signature(arguments)
    return function


def _check_inputs(inputs: Iterable[_Input], defined: set[str], parameters: Mapping[str, str]) -> None:
    for name, script, line, is_required in inputs:
        if is_required and name not in defined:
            advice = f"add -p {parameters[name]}=VALUE" if name in parameters else r"write \set before this line"
            raise script.error(line, f":{name} is not set; {advice}")


def _check_preparable(scripts: Iterable[Script], defined: set[str]) -> None:
    for script in scripts:
        for statement in script.statements:
            try:
                check_preparable(statement, defined)
            except PgbenchError as error:
                raise script.error(statement.line, error) from None


# -- operations


def _declare_operation(scenario: Scenario, script: Script, *, is_mysql: bool, uses_client_id: bool) -> None:
    ends = _find_only_transaction(script)
    body = [command for command in script.commands if not any(command is end for end in ends)]
    run = run_steps_or_roll_back if not ends and any(each.begins for each in script.statements) else run_steps

    def compiler(protocol: str, is_simulated: bool = False) -> Compiler:
        return Compiler(script.path, is_mysql, protocol == "prepared", is_simulated)

    compile_steps = cache(lambda *options: compiler(*options).compile(body))

    def start(
        db: Db, draw: Draw, protocol: str, initial: Variables, by_client: Mapping[int, Variables] | None
    ) -> Awaitable[None]:
        variables = Variables(initial) if by_client is None else by_client[db.client]
        if uses_client_id:
            variables.setdefault("client_id", db.client)
        return run(compile_steps(protocol, db._table.is_dry_run), db, draw, variables)  # noqa: SLF001  ours

    async def operation(db: Db, draw: Draw, protocol: str, initial_variables: Any, by_client: Any = None) -> None:
        await start(db, draw, protocol, initial_variables, by_client)

    def transaction(protocol: str) -> Any:
        prepares = compiler(protocol).prepares
        return TransactionTexts(*(NamedText(end.name, end.text, prepares(end), is_secret=False) for end in ends))

    needs_python = any(
        isinstance(command, Sleep) or (isinstance(command, Statement) and command.capture) for command in walk(body)
    )
    declare = scenario.operation(
        name=_operation_name(script, scenario),
        weight=script.weight,
        transaction=transaction if ends else False,
        reads_values=needs_python,
    )
    declare(at_line(operation, script.path, 1))


def _find_only_transaction(script: Script) -> Sequence[Statement]:
    """Return the first and the last statement if the whole script is one transaction, which ycsbpy can then retry.

    ycsbpy sends ``BEGIN`` only with the next statement, so nothing but ``\\set`` may come between them.
    """
    controls = [statement for statement in script.statements if statement.begins or statement.ends]
    if controls and controls[-1].begins:
        raise script.error(controls[-1].line, "this transaction has no end; add COMMIT")
    match [command for command in script.commands if not isinstance(command, Assignment)]:
        case [Statement(begins=True, uses=[]) as begin, Statement(), *_, Statement(ends=True, uses=[]) as end]:
            return controls if controls == [begin, end] else ()
    return ()


def _operation_name(script: Script, scenario: Scenario) -> str:
    """Make a valid and unique name of the file's name."""
    stem = re.sub(r"[^A-Za-z0-9]", "_", Path(script.path).stem)[:_MAX_NAME_LENGTH]
    name = stem = f"_{stem}" if stem[0].isdigit() else stem
    taken = {"total", *(each.lower() for each in scenario.operations)}
    for number in range(2, len(taken) + 2):
        if name.lower() in taken:
            name = f"{stem}_{number}"
    return name
