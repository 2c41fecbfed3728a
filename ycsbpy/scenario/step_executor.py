"""Binds parameters to a scenario's functions, calls them, and converts their exceptions to results."""

from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ycsbpy._native.workload import Draw, OperationRngFactory, ScenarioFunctionCaller
from ycsbpy.config.property_class import AUTO_CLIENTS, MAX_CLIENTS
from ycsbpy.config.user_code import format_error_with_location
from ycsbpy.drivers.access import AccessError
from ycsbpy.drivers.base import Driver
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.sessions import SessionFactory, StatementError
from ycsbpy.errors import NotSupportedError, UsageError, did_you_mean
from ycsbpy.measure.script_errors import ScriptErrorResult
from ycsbpy.ops import Outcome, Phase, Result, error_name_for_exception
from ycsbpy.scenario.cancellation import as_operation_error, fail_if_awaited_task_cancelled
from ycsbpy.scenario.client_count import TOTAL_CLIENT_COUNT
from ycsbpy.scenario.db import (
    Db,
    TableHandle,
    db_error_as_operation_result,
    exception_counts_as_success,
    is_bug_in_user_script,
)
from ycsbpy.scenario.definition import validate_table_names
from ycsbpy.scenario.expected import NOTHING_TO_ROLL_BACK_MESSAGE, ROLLBACK_COUNTER_NAME, Rollback
from ycsbpy.scenario.idempotent_db import RetrySafeTableHandle
from ycsbpy.scenario.missing_awaits import CURRENT_CLIENT, MissingAwaitError
from ycsbpy.scenario.script import source_file_of, source_location_of
from ycsbpy.scenario.settings import DatabaseCallSettings
from ycsbpy.scenario.unawaited import find_missing_await_location

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.definition import AsyncUserFunction, RegisteredFunction, Scenario

_OK_RESULT = Result(Outcome.OK)


def make_table_handle(scenario: Scenario, config: Config, driver: DriverBase) -> TableHandle:
    """Create the handle through which a user's scenario script accesses the database, with the configured transaction
    settings. Raises ``NotSupportedError`` if the driver has no key-value API."""
    if not isinstance(driver, Driver):
        raise NotSupportedError(f"{driver.name} has no key-value API, which a scenario needs")
    settings = DatabaseCallSettings.from_config(config, database_of(driver))
    access = driver.access(
        config.text("table"), atomic=scenario.atomic, read_timestamps=settings.needs_timestamp_for_each_read
    )
    table = TableHandle(
        access,
        is_raw_kv_mode=settings.is_raw_kv_mode,
        has_transactions=scenario.has_transactions,
        pessimistic=settings.pessimistic,
        max_retries=settings.retries,
        timeout_s=getattr(access, "call_seconds", None) or settings.timeout_s,
        database="TiKV" if driver.needs_tikv else driver.name,
    )
    if not isinstance(access, SessionFactory):
        return table
    access.script_declares_own_tables = scenario._has_tables  # noqa: SLF001  ours
    return replace(table, timeout_s=access.call_timeout_s, has_session_per_client=True)


def bind_parameters(
    step: RegisteredFunction, scenario: Scenario, config: Config, before_run_results: Mapping[str, object] | None = None
) -> AsyncUserFunction:
    """Return a user's function with the configured values bound to its named arguments, such as ``recordcount``.

    ``before_run_results`` has the return values of the ``before_run`` functions, if they have run. Raises
    ``UsageError`` for an unknown argument name.
    """
    values = {}
    for argument in step.arguments:
        name = argument.name
        if name in scenario.lookups:
            if step not in scenario.operations.values():
                raise UsageError(
                    f"{source_location_of(step.function)}: {step.name}: only operations get the result of {name}"
                )
            values[name] = (before_run_results or {}).get(name)
            continue
        if derived := scenario._derived.get(name):  # noqa: SLF001  ours
            values[name] = call_with_scenario_parameters(derived, scenario, config)
            continue
        if name not in scenario.parameters and argument.default is not argument.empty:
            continue
        if name not in config.settings:
            hint = (
                did_you_mean(name, [*scenario.parameters, "recordcount"]) or f'; declare .parameter("{name}", DEFAULT)'
            )
            raise UsageError(f"{source_location_of(step.function)}: {step.name}: there is no parameter {name}{hint}")
        values[name] = config.value(name)
        if name == "threadcount" and TOTAL_CLIENT_COUNT.get():
            values[name] = TOTAL_CLIENT_COUNT.get()
        elif name == "threadcount" and values[name] == AUTO_CLIENTS:
            values[name] = MAX_CLIENTS  # outside of a phase; no client's index reaches it
    return partial(step.function, **values) if values else step.function


def call_with_scenario_parameters(step: RegisteredFunction, scenario: Scenario, config: Config) -> object:
    """Call a scenario's synchronous callback with the configured parameter values, and return its result. An example is
    ``count=lambda warehouses: 10 * warehouses``. Raises ``UsageError`` if the callback fails."""
    function = bind_parameters(step, scenario, config)
    try:
        return function()
    except UsageError:
        raise
    except Exception as error:
        raise UsageError(
            f"{step.name} has failed: {format_error_with_location(error, source_file_of(step.function))}"
        ) from error


def table_names(scenario: Scenario, config: Config) -> tuple[str, ...]:
    """Return the scenario's table names. Raises ``UsageError`` if its ``tables=`` function fails."""
    function = scenario._tables_function  # noqa: SLF001  ours
    if function is None:
        return scenario.tables
    if not (names := validate_table_names(call_with_scenario_parameters(function, scenario, config))):
        raise UsageError(f"{source_location_of(function.function)}: the function of tables= returns no name")
    return names


class ScriptedOperationExecutor(ScenarioFunctionCaller):
    """Runs a function from the user's scenario script as a benchmark operation, and counts its database calls."""

    def __init__(
        self, step: RegisteredFunction, function: AsyncUserFunction, table: TableHandle, seed: int, phase: Phase
    ) -> None:
        """Prepare to run the user's ``function``. Any settings that it takes as arguments must already be bound."""
        self._step = step
        if phase != Phase.LOAD:
            table = replace(table, expected_errors=step.expected | {ROLLBACK_COUNTER_NAME})
        self._is_transaction = bool(step.transaction) and not table.is_raw_kv_mode
        mode = table.transaction_options(step.transaction) if self._is_transaction else None
        db_type: Any = table.make_db if isinstance(table, RetrySafeTableHandle) else Db
        if self._is_transaction:  # it decides on a retry before `_result_of_error` sees the error
            function = fail_if_awaited_task_cancelled(function)
        super().__init__(
            function,
            table,
            OperationRngFactory(seed, phase),
            mode,
            db_type=db_type,
            client=CURRENT_CLIENT,
            done=_OK_RESULT,
        )
        if table.has_session_per_client:
            self.call_counters.statements = table.backend.statement_counters

    def _result_of_error(self, db: Db, error: BaseException) -> Result:
        """Convert an exception from a scenario's function to the operation's result. Called from Cython."""
        error = as_operation_error(error)
        if not isinstance(error, Exception | SystemExit):
            raise error
        if exception_counts_as_success(db, error):
            return _OK_RESULT
        transaction_error = error if self._is_transaction and isinstance(error, AccessError) else None
        failure = db_error_as_operation_result(db, transaction_error)
        if failure is None:
            return result_of_exception(self._step, error)
        if is_bug_in_user_script(db, transaction_error):
            detail = exception_text(self._step, transaction_error or db._unhandled_db_error or error)  # noqa: SLF001
            return ScriptErrorResult(failure.outcome, error=failure.error, detail=detail)
        return failure


def result_of_exception(step: RegisteredFunction, error: BaseException) -> Result:
    """Convert an exception from the user's code to a failed result, marked as a bug in the script rather than a
    database error."""
    return ScriptErrorResult(
        Outcome.FAILED, error=error_name_for_exception(type(error).__name__), detail=exception_text(step, error)
    )


def exception_text(step: RegisteredFunction, error: BaseException) -> str:
    """Format an exception from a user's function on one line, with the file name and line number."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    if isinstance(error, MissingAwaitError):
        line = error.line
        if error.is_db_call:
            line = find_missing_await_location(step.function) or line
        location = _format_location(*line) if line else source_location_of(step.function)
        return f"{location}: in {step.name}, {error}"
    if isinstance(error, Rollback):
        return format_error_with_location(error, source_file_of(step.function), NOTHING_TO_ROLL_BACK_MESSAGE)
    if isinstance(error, StatementError) and error.line is not None:
        return f"{_format_location(*error.line)}: {error.result.detail}"
    if isinstance(error, AccessError):
        return format_error_with_location(error, source_file_of(step.function), error.result.detail)
    return format_error_with_location(error, source_file_of(step.function), _unknown_method_message(error))


def _unknown_method_message(error: BaseException) -> str:
    """If the user's script called a nonexistent API method, such as ``db.execute``, return a message that lists the
    valid methods. Return an empty string for other errors."""
    if not isinstance(error, AttributeError) or not isinstance(error.obj, Db | Draw):
        return ""
    name, kind = ("db", Db) if isinstance(error.obj, Db) else ("draw", Draw)
    return f"{name} has no {error.name}; it has {', '.join(each for each in dir(kind) if not each.startswith('_'))}"


def _format_location(file: str, number: int) -> str:
    return f"{Path(file).name}:{number}"
