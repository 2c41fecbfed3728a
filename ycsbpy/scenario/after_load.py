"""Runs a scenario's ``after_load`` hooks. A resumed load runs them again from the start."""

from __future__ import annotations

# ruff: noqa: SLF001  these parts of Db and Scenario are hidden from users
from functools import partial
from typing import TYPE_CHECKING

from ycsbpy.measure.statement_progress import report_elapsed_time, run_concurrently
from ycsbpy.scenario.hooks import call_hook_with_db, open_db_without_metrics
from ycsbpy.scenario.traits import arguments_for_each_hook_call

if TYPE_CHECKING:
    from collections.abc import Callable

    from ycsbpy.drivers.base import DriverBase
    from ycsbpy.scenario.definition import RegisteredFunction
    from ycsbpy.scenario.load_config import DataLoadingConfig

_FIRST_PROGRESS_DELAY_S = 5.0
"""How long a user's ``after_load`` function, such as an index build, runs before the first progress message appears."""


async def run_post_load_hooks(config: DataLoadingConfig, driver: DriverBase, notify: Callable[[str], None]) -> None:
    """Run the scenario's ``after_load`` hooks. Raises ``RunError`` for a script error, and ``ClusterError`` if the
    database fails."""
    scenario = config.scenario

    async def call(step: RegisteredFunction, *item: object) -> None:
        with open_db_without_metrics(scenario, config, driver, only_reads=False) as db:
            await call_hook_with_db(db, step, scenario, config, *item)

    for name, step in scenario._after_load_steps.items():
        title = f"after the load: {name}"
        notify(f"{title} …")
        calls = [partial(call, step, *item) for item in arguments_for_each_hook_call(step, scenario, config)]
        with report_elapsed_time(notify, f"{title},", _FIRST_PROGRESS_DELAY_S):
            await run_concurrently(calls, config.integer("threadcount"), notify, title)
