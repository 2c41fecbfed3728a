"""Calls the functions of ``after_load``. A continued load calls them again from their beginning."""
# ruff: noqa: SLF001  these parts of Db and Scenario are hidden from users

from __future__ import annotations

from typing import TYPE_CHECKING

from ycsbpy.measure.long_work import telling_time
from ycsbpy.scenario.unmeasured import call_step, unmeasured_db

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.load_config import LoadConfig

__all__ = ["call_after_load"]

_FIRST_PAUSE_S = 5.0
"""The pause before the first line that shows that a function still works."""


async def call_after_load(config: LoadConfig, driver: DriverBase, say: Callable[[str], None]) -> None:
    """Raises ``RunError`` for a mistake of the scenario, and ``ClusterError`` if the database fails."""
    scenario = config.scenario
    for name, step in scenario._after_load_steps.items():
        say(f"after the load: {name} …")
        with (
            telling_time(say, f"after the load: {name},", _FIRST_PAUSE_S),
            unmeasured_db(scenario, config, driver, only_reads=False) as db,
        ):
            await call_step(db, step, scenario, config)
