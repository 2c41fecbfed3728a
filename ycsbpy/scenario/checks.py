"""Runs a scenario's data consistency checks."""

import asyncio
import sys
from typing import TYPE_CHECKING

from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError, DataIntegrityError, RunError, YcsbpyError
from ycsbpy.measure.statement_progress import report_elapsed_time
from ycsbpy.scenario.db import Db, db_error_as_operation_result, is_bug_in_user_script
from ycsbpy.scenario.hooks import call_and_check_db_errors, open_db_without_metrics
from ycsbpy.scenario.step_executor import bind_parameters, exception_text

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.definition import AsyncUserFunction, Scenario

_FIRST_PROGRESS_DELAY_S = 10.0


async def run_checks(scenario: Scenario, config: Config, driver: DriverBase, notify: Callable[[str], None]) -> str:
    """Run the data consistency checks in a user's scenario script, and return a one-line summary.

    Raises:

    - ``DataIntegrityError`` if a check fails, or if there is no data to check.
    - ``ClusterError`` if the data cannot be read.
    - ``RunError`` if a check has a bug.
    """
    passed: list[str] = []
    errors: list[YcsbpyError] = []
    for name, step in scenario.checks.items():
        notify(f"checking {name} …")
        try:
            with (
                report_elapsed_time(notify, f"checking {name},", _FIRST_PROGRESS_DELAY_S),
                open_db_without_metrics(scenario, config, driver, only_reads=True) as db,
            ):
                returned = await _run_check_on_nonempty_table(db, bind_parameters(step, scenario, config))
        except _EmptyTableError:
            errors.append(DataIntegrityError(f"the table {printable(config.text('table'))} is empty; load it first"))
            break
        except (Exception, SystemExit) as error:  # noqa: BLE001  the other checks still run
            if (failure := db_error_as_operation_result(db)) and not is_bug_in_user_script(db):
                errors.append(ClusterError(f"{name} could not read the data: {failure.detail or failure.error}"))
            elif isinstance(error, AssertionError):
                errors.append(DataIntegrityError(f"{name} does not hold: {exception_text(step, error)}"))
            else:
                errors.append(RunError(f"{name} could not be checked: {exception_text(step, error)}"))
        else:
            if isinstance(returned, str) and returned:
                passed.append(f"{name} holds: {printable(returned, 400)}")
            elif returned is None or returned is True or isinstance(returned, str):
                passed.append(f"{name} holds")
            elif returned is False:
                errors.append(DataIntegrityError(f"{name} does not hold: it returned False"))
            else:
                errors.append(
                    RunError(f"{name} returned {returned!r:.80}; assert what must hold, and return a str or None")
                )
    if errors:
        errors.sort(key=lambda error: not isinstance(error, DataIntegrityError))
        raise type(errors[0])("; ".join(map(str, errors)))
    return "; ".join(passed)


class _EmptyTableError(Exception):
    """The scenario's table has no keys."""


async def _run_check_on_nonempty_table(db: Db, check: AsyncUserFunction) -> object:
    """Run a user-defined consistency check and return its result.

    Raises ``_EmptyTableError`` if the key-value table is empty, because a pass would prove nothing. If the database
    also accepts SQL or commands, the check may not need that table. Emptiness is then tested afterwards, and only if
    the check made key-value calls.
    """
    if not db._table.has_session_per_client:  # noqa: SLF001  hidden from users
        await _raise_if_table_empty(db)
        return await call_and_check_db_errors(db, check)
    try:
        return await call_and_check_db_errors(db, check)
    finally:
        is_cancelled = isinstance(sys.exception(), asyncio.CancelledError)
        if db._session.has_used_key_value_api and not is_cancelled and not db_error_as_operation_result(db):  # noqa: SLF001
            await _raise_if_table_empty(db)


async def _raise_if_table_empty(db: Db) -> None:
    if not await db.scan(limit=1, keys_only=True):
        raise _EmptyTableError
