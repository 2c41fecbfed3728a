"""Calls the functions of a scenario with their parameters, and turns what happens into results."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from ycsbpy._native.workload import DrawSource, StepCall
from ycsbpy.drivers.access import AccessError
from ycsbpy.drivers.base import Driver
from ycsbpy.errors import NotSupportedError, UsageError, did_you_mean
from ycsbpy.ops import Outcome, Phase, Result
from ycsbpy.scenario.awaits import CLIENT
from ycsbpy.scenario.db import Db, MissingAwaitError, Table, database_failure
from ycsbpy.scenario.script import file_of, located, place_of
from ycsbpy.scenario.unawaited import unawaited_line

if TYPE_CHECKING:
    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.definition import Function, Scenario, Step

__all__ = ["Performer", "exception_text", "table_of", "with_parameters"]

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


class Performer(StepCall):
    """Does the operations of a step, and counts their calls. ``function`` is that of ``with_parameters``."""

    def __init__(self, step: Step, function: Function, table: Table, seed: int, phase: Phase) -> None:
        self._step = step
        self._is_transaction = bool(step.transaction) and not table.is_raw
        pessimistic = None
        if self._is_transaction:
            pessimistic = table.pessimistic if step.transaction is True else step.transaction == "pessimistic"
        super().__init__(function, table, DrawSource(seed, phase), pessimistic, db_type=Db, client=CLIENT, done=_DONE)

    def _failed(self, db: Db, error: BaseException) -> Result:
        if self._is_transaction and isinstance(error, AccessError):
            return error.result
        return database_failure(db) or Result(
            Outcome.FAILED, error=f"raised_{type(error).__name__}", detail=exception_text(self._step, error)
        )


def exception_text(step: Step, error: BaseException) -> str:
    """An exception of a step in one line, with the user's file and line."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    if isinstance(error, MissingAwaitError):
        line = (unawaited_line(step.function) if error.is_of_db else None) or error.line
        place = f"{Path(line[0]).name}:{line[1]}" if line else place_of(step.function)
        return f"{place}: in {step.name}, {error}"
    return located(error, file_of(step.function))
