"""Calls the functions of a scenario with their parameters, and turns what happens into results."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ycsbpy._native.workload import DrawSource
from ycsbpy.drivers.access import AccessError
from ycsbpy.drivers.base import Driver
from ycsbpy.errors import NotSupportedError, UsageError, did_you_mean
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.scenario.db import Db, MissingAwaitError, Table, check_calls, committed, database_failure
from ycsbpy.scenario.script import file_of, located, place_of

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.ops import Operation
    from ycsbpy.scenario.definition import Function, Scenario, Step

__all__ = ["exception_text", "performer", "table_of", "with_parameters"]

_DONE = Result(Outcome.OK)


def table_of(scenario: Scenario, config: Config, driver: DriverBase) -> Table:
    """Raises ``NotSupportedError`` if the driver has no calls on keys."""
    if not isinstance(driver, Driver):
        raise NotSupportedError(f"{driver.name} has no calls on keys and values, which a scenario needs")
    timestamps = config.boolean("scenario.readtimestamps")
    return Table(
        driver.access(config.text("table"), atomic=scenario.atomic, read_timestamps=timestamps),
        is_raw=config.text("tikv.type") == "raw",
        has_transactions=scenario.has_transactions,
        pessimistic=config.boolean("tikv.pessimistic"),
        retries=config.integer("txn.retries"),
        seconds=config.number("tikv.timeout"),
    )


def with_parameters(step: Step, scenario: Scenario, config: Config) -> Function:
    """The function of a step, with the values of its parameters. Raises ``UsageError`` for an unknown one."""
    values = {}
    for argument in step.arguments:
        name = argument.name
        if name not in scenario.parameters and argument.default is not argument.empty:
            continue
        if name not in config.settings:
            hint = (
                did_you_mean(name, [*scenario.parameters, "recordcount"]) or f'; declare .parameter("{name}", DEFAULT)'
            )
            raise UsageError(f"{place_of(step.function)}: {step.name}: there is no parameter {name}{hint}")
        values[name] = config.value(name)
    return partial(step.function, **values) if values else step.function


def performer(
    step: Step, function: Function, table: Table, seed: int, phase: Phase
) -> Callable[[Operation], Awaitable[Result]]:
    """Return what does one operation of a step. ``function`` is that of ``with_parameters``."""
    access, draw = table.access, DrawSource(seed, phase).draw
    pessimistic = table.pessimistic if step.transaction is True else step.transaction == "pessimistic"

    def raised(error: BaseException) -> Result:
        return Result(Outcome.FAILED, error=f"raised_{type(error).__name__}", detail=exception_text(step, error))

    async def perform(operation: Operation) -> Result:
        db = Db(table, access)
        try:
            await function(db, draw(operation.number))
            check_calls(db)
        except (Exception, SystemExit) as error:  # noqa: BLE001  it is counted, and the run continues
            return database_failure(db) or raised(error)
        return _DONE

    def attempt(db: Db, number: int) -> Awaitable[object]:
        return function(db, draw(number))

    async def transact(operation: Operation) -> Result:
        try:
            await committed(table, attempt, (operation.number,), pessimistic)
        except AccessError as error:
            return error.result
        except (Exception, SystemExit) as error:  # noqa: BLE001  as above
            return raised(error)
        return _DONE

    return transact if step.transaction and not table.is_raw else perform


def exception_text(step: Step, error: BaseException) -> str:
    """An exception of a step in one line, with the user's file and line."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    if isinstance(error, MissingAwaitError):
        return f"{place_of(step.function)}: in {step.name}, {error}"
    return located(error, file_of(step.function))
