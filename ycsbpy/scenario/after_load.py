"""Calls the functions of ``after_load``. A continued load calls them again from their beginning."""
# ruff: noqa: SLF001  these parts of Db and Scenario are hidden from users

from __future__ import annotations

import asyncio
import re
import time
from typing import TYPE_CHECKING

from ycsbpy._native.channels import Rows
from ycsbpy.drivers.sessions import StatementError
from ycsbpy.scenario.db import Db
from ycsbpy.scenario.unmeasured import call_step, unmeasured_db

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.config import ScenarioConfig

__all__ = ["call_after_load"]

_FIRST_PAUSE_S, _LONGEST_PAUSE_S = 5.0, 60.0
"""The pauses between the lines that show that a function still works."""
_ONE_DEFINITION = re.compile(r"\s*(?:create|alter)\b(?![^;]*\bconcurrently\b)[^;]*[;\s]*", re.IGNORECASE)
"""A statement that is done wholly or not at all. ``CONCURRENTLY`` can leave an index that does not work."""
_EXISTS_IN_POSTGRES = {f"duplicate_{thing}" for thing in ("table", "object", "column", "function", "schema")}
_EXISTS_IN_MYSQL = {
    "table_exists_error",
    "dup_keyname",
    "dup_fieldname",
    "multiple_pri_key",
    "mysql_1826",
    "fk_dup_name",
}
_EXISTS = {*_EXISTS_IN_POSTGRES, *_EXISTS_IN_MYSQL, "sp_already_exists", "trg_already_exists"}


class _RepeatedDb(Db):
    """Passes over a ``CREATE`` or ``ALTER`` whose work an interrupted load has done already."""

    say: Callable[[str], None]

    async def sql(self, text: str, /, *values: object) -> Rows:
        failure_before = self._failure
        try:
            return await super().sql(text, *values)
        except StatementError as error:
            result = error.result
            exists = result.error in _EXISTS or result.detail.startswith("multiple primary keys")
            if not (exists and _ONE_DEFINITION.fullmatch(text)):
                raise
        self.say(f"passed over a statement: {result.detail}")
        self._failure = failure_before
        return Rows()


async def call_after_load(config: ScenarioConfig, driver: DriverBase, say: Callable[[str], None]) -> None:
    """Raises ``RunError`` for a mistake of the scenario, and ``ClusterError`` if the database fails."""
    scenario = config.scenario
    for name, step in scenario._after_load_steps.items():
        say(f"after the load: {name} …")
        telling = asyncio.create_task(_tell_time(name, say))
        try:
            with unmeasured_db(scenario, config, driver, only_reads=False) as db:
                repeated = _RepeatedDb(db._table, db._calls)
                repeated.say = say
                await call_step(repeated if config.continues_load() else db, step, scenario, config)
        finally:
            telling.cancel()


async def _tell_time(name: str, say: Callable[[str], None]) -> None:
    began_s, pause_s = time.monotonic(), _FIRST_PAUSE_S
    while True:
        await asyncio.sleep(pause_s)
        say(f"after the load: {name}, {time.monotonic() - began_s:.0f} s so far …")
        pause_s = min(2 * pause_s, _LONGEST_PAUSE_S)
