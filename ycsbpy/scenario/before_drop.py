"""Drops a scripted workload's tables, and runs the user's cleanup functions (``before_drop``).

The cleanup functions drop SQL objects that ycsbpy does not track (see ``script_guard.py``). The order is:

1. Run the cleanup functions, ignoring "does not exist" errors. This removes objects that depend on the tables, such as
   stored functions.
2. Drop the tables.
3. Retry the statements that failed because an object was still in use, such as a column's type.
"""

import re
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from ycsbpy._native.channels import Rows
from ycsbpy.drivers.registry import database_of
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.errors import ClusterError, RunError
from ycsbpy.scenario.db import Db
from ycsbpy.scenario.hooks import call_hook_with_db, open_db_without_metrics

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine

    from ycsbpy.config import Config
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.definition import Scenario

_SESSION_SETTING_PATTERN = re.compile(r"set\b|use\b|select\s+(pg_catalog\.)?set_config\b", re.IGNORECASE)
_BEGIN_OR_COMMIT_PATTERN = re.compile(r"(begin|start\s+transaction|commit|end)\b", re.IGNORECASE)
_DEPENDENCY_ERROR = "dependent_objects_still_exist"
_MISSING_OBJECT_ERRORS = frozenset({
    "no_such_table", "undefined_object", "undefined_function", "invalid_schema_name",  # PostgreSQL
    "sp_does_not_exist", "trg_does_not_exist", "event_does_not_exist", "bad_table_error", "db_drop_exists",  # MySQL
    "mysql_1305", "mysql_1360", "mysql_1539", "mysql_4091", "mysql_4092",
    "namespace_not_found", "index_not_found",  # MongoDB
})  # fmt: skip
_REDIS_MISSING_LIBRARY_MESSAGE = "Library not found"


class _StatementToRetry(NamedTuple):
    """A ``DROP`` or similar statement to retry later, because other database objects still depend on its target."""

    text: str
    bind_values: tuple[object, ...]
    error_message: str


class _DbForBeforeDropHooks(Db):
    """The ``db`` passed to a scenario's ``before_drop`` cleanup hooks. It tolerates two errors:

    - If another object still depends on the object to drop, the statement is saved for a later retry.
    - If the object to drop does not exist, the statement is skipped.
    """

    def __init__(self, table: object, calls: object) -> None:
        """Start with empty lists of postponed and skipped ``DROP`` statements. The arguments are used only by the
        Cython base class."""
        self.blocked: list[_StatementToRetry] = []
        self.skipped: list[str] = []
        self.split_script: Callable[[tuple[object, ...]], list[str] | None] = lambda _: None

    def sql(self, text: str, /, *values: object) -> Coroutine[Any, Any, Rows]:
        return self._wrap_with_error_tracking(self._send_sql_statements(text, values), 0)

    def command(self, *words: object) -> Coroutine[Any, Any, Any]:
        return self._wrap_with_error_tracking(self._send_command(words), 0)

    async def _send_sql_statements(self, text: str, values: tuple[object, ...]) -> Rows:
        """Send the statements of an SQL script one by one, so that each can be retried alone.

        The script's earlier ``SET`` and ``USE`` statements are resent with each statement, so that a retry has the same
        session settings.
        """
        statements = self.split_script((text, values)) if hasattr(self._session, "sql") else None
        if statements is None:
            return await self._send_statement(text, values)
        settings: list[str] = []
        for statement in statements:
            if _SESSION_SETTING_PATTERN.match(statement):
                settings.append(statement)
            elif not _BEGIN_OR_COMMIT_PATTERN.match(statement):
                await self._send_statement(";\n".join([*settings, statement]), ())
        return Rows()

    async def _send_statement(self, text: str, values: tuple[object, ...]) -> Rows:
        try:
            return await super().sql(text, *values)
        except StatementError as error:
            if error.result.error == _DEPENDENCY_ERROR and self._non_txn_db is None:
                self.blocked.append(_StatementToRetry(text, values, error.result.detail))
            else:
                self._ignore_missing_object_error(error)
        self._unhandled_db_error = None
        return Rows()

    async def _send_command(self, args: tuple[object, ...]) -> Any:
        try:
            return await super().command(*args)
        except StatementError as error:
            self._ignore_missing_object_error(error)
        self._unhandled_db_error = None
        return None

    def _ignore_missing_object_error(self, error: StatementError) -> None:
        """Ignore an error about a missing database object, and re-raise any other.

        Inside a transaction every error is re-raised, because the transaction is already aborted.
        """
        is_missing = (
            error.result.error in _MISSING_OBJECT_ERRORS or _REDIS_MISSING_LIBRARY_MESSAGE in error.result.detail
        )
        if not is_missing or self._non_txn_db is not None:
            raise error
        self.skipped.append(error.result.detail)


async def _retry_failed_drop_statements(blocked: list[_StatementToRetry], db: Db) -> None:
    for statement in blocked:
        await db.sql(statement.text, *statement.bind_values)


async def drop_with_hooks(
    scenario: Scenario,
    config: Config,
    driver: DriverBase,
    drop_tables: Callable[[], Awaitable[None]],
    notify: Callable[[str], None],
) -> None:
    """Run the user's cleanup functions (``before_drop``), and drop the tables. Raises ``RunError`` if a cleanup
    function has a bug, and ``ClusterError`` if the database fails."""
    steps = scenario._drop_steps  # noqa: SLF001  hidden from users
    if not steps:
        await drop_tables()
        return
    with open_db_without_metrics(scenario, config, driver, only_reads=False, db_type=_DbForBeforeDropHooks) as plain:
        db = cast("_DbForBeforeDropHooks", plain)
        db.split_script = database_of(driver).validate_and_split_statements
        for name, step in steps.items():
            notify(f"before the drop: {name} …")
            await call_hook_with_db(db, step, scenario, config)

        async def retry_blocked() -> bool:
            """Retry the statements that a dependency blocked, and return whether any succeeded."""
            blocked, db.blocked = db.blocked, []
            again = replace(step, function=partial(_retry_failed_drop_statements, blocked), arguments=())
            skipped_before = len(db.skipped)
            await call_hook_with_db(db, again, scenario, config)
            del db.skipped[skipped_before:]  # the drop itself has removed those
            return len(db.blocked) < len(blocked)

        await _drop_with_retries(drop_tables, retry_blocked)
        for reason in db.skipped:
            notify(f"skipped in before_drop: {reason}")
        if db.blocked:
            raise RunError(
                f"the tables are dropped, but before_drop has failed: {db.blocked[0].error_message}; "
                "let before_drop remove those objects too, and repeat the drop"
            )


async def _drop_with_retries(
    drop_tables: Callable[[], Awaitable[None]], retry_blocked: Callable[[], Awaitable[bool]]
) -> None:
    """Drop the tables and the user's other database objects, retrying until their dependencies are resolved.

    ``retry_blocked`` tries to drop the remaining objects, and returns whether it made progress. Several rounds may be
    needed, because dependencies can form a chain: a view uses a function, which uses a table, which uses a type.
    """
    while True:
        try:
            await drop_tables()
            break
        except ClusterError:
            if not await retry_blocked():
                raise
    while await retry_blocked():
        pass
