"""Calls the scenario functions that are not measured: the schema, ``before_run`` and ``on_connect`` hooks, and
checks."""

from __future__ import annotations

import re
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NoReturn

from ycsbpy.config.masking import make_record_text_printable
from ycsbpy.config.values import printable
from ycsbpy.drivers.connection_log import current_connection_log
from ycsbpy.drivers.force import refuse_unless_forced
from ycsbpy.drivers.sessions import READ_ONLY_HOOK_MESSAGE
from ycsbpy.errors import ClusterError, NotSupportedError, RunError, UsageError
from ycsbpy.scenario.cancellation import fail_if_awaited_task_cancelled
from ycsbpy.scenario.db import (
    Db,
    TableHandle,
    db_error_as_operation_result,
    is_bug_in_user_script,
    raise_unhandled_errors,
)
from ycsbpy.scenario.missing_awaits import detect_missing_awaits
from ycsbpy.scenario.read_only_keys import ReadOnlyKeys
from ycsbpy.scenario.source_literals import collect_literals
from ycsbpy.scenario.step_executor import bind_parameters, exception_text, make_table_handle

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.drivers.sessions import Session
    from ycsbpy.scenario.definition import AsyncUserFunction, RegisteredFunction, Scenario

_SESSION_OBJECT_PATTERN = re.compile(r"(create|prepare)\b", re.IGNORECASE)
_SETTING_NAME_PATTERN = re.compile(r"\b(?:set|set_config|use)\W+(?:(?:session|local)\W+)?(\w+)", re.IGNORECASE)


@contextmanager
def open_db_without_metrics(
    scenario: Scenario, config: Config, driver: DriverBase, *, only_reads: bool, db_type: type[Db] = Db
) -> Iterator[Db]:
    """Provide a database handle for setup and verification code. Its calls are excluded from the benchmark's
    statistics."""
    table = replace(make_table_handle(scenario, config, driver), pessimistic=False)
    if not table.has_session_per_client:
        access = ReadOnlyKeys(table.backend, _refuse_write_of_hook, may_lock=False) if only_reads else table.backend
        yield db_type(replace(table, backend=access), access)
        return
    sessions = table.backend.clone_with_long_timeout(only_reads=only_reads)
    session = sessions.session()
    try:
        yield db_type(replace(table, backend=sessions, timeout_s=sessions.call_timeout_s), session)
    finally:
        session.release()


async def call_and_check_db_errors(db: Db, function: AsyncUserFunction, *arguments: object) -> Any:
    """Call ``function(db, *arguments)`` and return its result. Raises an error if the function swallowed a failed
    database call or did not await a call."""
    with detect_missing_awaits() as client:
        client.db = db
        result = await fail_if_awaited_task_cancelled(function)(db, *arguments)
    raise_unhandled_errors(db)
    if db._table.has_session_per_client:  # noqa: SLF001  hidden from users
        db._session.raise_if_transaction_open()  # noqa: SLF001
    return result


async def call_hook(
    step: RegisteredFunction, scenario: Scenario, config: Config, driver: DriverBase, *, only_reads: bool
) -> Any:
    """Call a user's setup function, such as the one that creates the tables, and return its result. The function gets
    its own database handle, whose calls are not measured.

    Raises ``ClusterError`` if the database fails, and ``RunError`` for a bug in the function.
    """
    with open_db_without_metrics(scenario, config, driver, only_reads=only_reads) as db:
        result = await call_hook_with_db(db, step, scenario, config)
    setting = getattr(db._table.backend, "first_session_change", "")  # noqa: SLF001  only SQL servers have it
    if setting and step in scenario.lookups.values():
        _check_clients_get_setting(" ".join(setting.split()), scenario, config)
    return result


def _check_clients_get_setting(statement: str, scenario: Scenario, config: Config) -> None:
    """Refuse a run whose ``before_run`` has changed a setting of its own session, which the clients would lack.

    A temporary table or a prepared statement causes only a warning, because an operation that needs it fails.
    """
    shown = printable(make_record_text_printable(statement), 80)
    if not _SESSION_OBJECT_PATTERN.match(statement):
        connect_steps = scenario._connect_steps.values()  # noqa: SLF001  hidden from users
        named = _SETTING_NAME_PATTERN.search(statement)
        if named and re.search(rf"\b{named[1]}\b", " ".join(collect_literals(connect_steps)), re.IGNORECASE):
            return
        danger = f'"{shown}" is for the connection of before_run, so the clients would run without it'
        refuse_unless_forced(config, danger, "send it in a function with @on_connect, unless only before_run needs it")
    current_connection_log().setting_before_run = shown


async def call_hook_with_db(
    db: Db, step: RegisteredFunction, scenario: Scenario, config: Config, *arguments: object
) -> Any:
    """Call a user's setup or cleanup function with the database handle ``db``, and return its result.

    Raises ``ClusterError`` if the database fails, and ``RunError`` for a bug in the function.
    """
    try:
        return await call_and_check_db_errors(db, bind_parameters(step, scenario, config), *arguments)
    except ClusterError as error:  # a query of the guard has failed
        raise ClusterError(f"{step.name} has failed: {error}") from error
    except (Exception, SystemExit) as error:
        if (failure := db_error_as_operation_result(db)) and not is_bug_in_user_script(db):
            raise ClusterError(f"{step.name} has failed: {failure.detail or failure.error}") from error
        raise RunError(f"{step.name} has failed: {exception_text(step, error)}") from error


async def connect_clients(scenario: Scenario, config: Config, table: TableHandle, clients: int) -> None:
    """Open a session for each client of a phase, and run the ``on_connect`` hooks on it.

    Raises ``ClusterError`` if the database fails, ``NotSupportedError`` if a statement is refused, and ``RunError``
    for a script error.
    """
    steps = tuple(scenario._connect_steps.values())  # noqa: SLF001  hidden from users
    table.backend.set_on_connect(_OnConnectHookRunner(steps, scenario, config, table) if steps else None)
    try:
        await table.backend.connect(clients)
    except ClusterError as error:
        cause = error.__cause__
        while isinstance(cause, ClusterError):
            cause = cause.__cause__
        if isinstance(cause, RunError) and isinstance(cause.__cause__, NotSupportedError):
            raise NotSupportedError(str(cause)) from None
        if isinstance(cause, RunError):
            raise cause from None
        raise


@dataclass(frozen=True, slots=True)
class _OnConnectHookRunner:
    """Runs a scenario's ``on_connect`` hooks on a new database session.

    Instances with the same hooks and configuration compare equal. This lets a later phase reuse connections that are
    already set up.
    """

    hooks: tuple[RegisteredFunction, ...]
    scenario: Scenario
    config: Config
    table: TableHandle = field(compare=False)

    async def __call__(self, session: Session) -> None:
        for step in self.hooks:
            await call_hook_with_db(Db(self.table, session), step, self.scenario, self.config)


def _refuse_write_of_hook() -> NoReturn:
    raise UsageError(READ_ONLY_HOOK_MESSAGE)
