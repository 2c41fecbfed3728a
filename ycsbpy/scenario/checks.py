"""Runs the checks that a scenario has for its data."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, cast

from ycsbpy.config.values import printable
from ycsbpy.errors import ClusterError, DataIntegrityError, RunError, UsageError, YcsbpyError
from ycsbpy.scenario.awaits import noticing_awaits
from ycsbpy.scenario.db import Db, check_calls, database_failure
from ycsbpy.scenario.steps import exception_text, table_of, with_parameters

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.config import Config
    from ycsbpy.drivers.access import Access
    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.definition import Scenario

__all__ = ["run_checks"]


async def run_checks(scenario: Scenario, config: Config, driver: DriverBase, say: Callable[[str], None]) -> str:
    """Run all checks, and return one line about them.

    Raises ``DataIntegrityError`` if one does not hold, ``ClusterError`` if the data cannot be read, and ``RunError`` if
    a check raises another exception. An empty table proves nothing, so it fails too.
    """
    table = table_of(scenario, config, driver)
    table = replace(table, access=cast("Access", _ReadOnly(table.access)), pessimistic=False)
    passed: list[str] = []
    errors: list[YcsbpyError] = []
    for name, step in scenario.checks.items():
        say(f"checking {name} …")
        db = Db(table, table.access)
        try:
            if not await db.scan(limit=1, keys_only=True):
                errors.append(
                    DataIntegrityError(f"the table {printable(config.text('table'))} is empty; load it first")
                )
                break
            with noticing_awaits() as client:
                client.db = db
                seen = await with_parameters(step, scenario, config)(db)
            check_calls(db)
        except (Exception, SystemExit) as error:  # noqa: BLE001  the other checks still run
            if failure := database_failure(db):
                errors.append(ClusterError(f"{name} could not read the data: {failure.detail or failure.error}"))
            elif isinstance(error, AssertionError):
                errors.append(DataIntegrityError(f"{name} does not hold: {exception_text(step, error)}"))
            else:
                errors.append(RunError(f"{name} could not be checked: {exception_text(step, error)}"))
        else:
            if seen is None or seen is True or isinstance(seen, str):
                passed.append(f"{name} holds" + (f": {printable(seen, 400)}" if seen and seen is not True else ""))
            elif seen is False:
                errors.append(DataIntegrityError(f"{name} does not hold: it returned False"))
            else:
                errors.append(
                    RunError(f"{name} returned {seen!r:.80}; assert what must hold, and return a str or None")
                )
    if errors:
        errors.sort(key=lambda error: not isinstance(error, DataIntegrityError))
        raise type(errors[0])("; ".join(map(str, errors)))
    return "; ".join(passed)


@dataclass
class _ReadOnly:
    """Passes on all calls but writes."""

    target: Any

    def begin(self, *, pessimistic: bool) -> _ReadOnly:
        return _ReadOnly(self.target.begin())

    def __getattr__(self, name: str) -> Any:
        if name.startswith(("put", "delete", "compare")):
            raise UsageError("a check cannot write")
        return getattr(self.target, name)
